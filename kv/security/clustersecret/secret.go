// Package clustersecret authenticates nodes to each other by a shared secret. The secret is stored in each data folder,
// proved by challenge and response when nodes connect, sent between nodes only encrypted, and given to new nodes in a
// join token.
package clustersecret

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"raftkv/kv/platform/diskfile"
)

// Secret is a cluster's.
type Secret [32]byte

// New makes one.
func New() (s Secret) {
	rand.Read(s[:]) // never fails (crypto/rand)
	return s
}

// String keeps secrets out of logs.
func (s Secret) String() string { return "(secret)" }

// MarshalText writes hexadecimal digits.
func (s Secret) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, s[:]), nil }

// UnmarshalText reads them.
func (s *Secret) UnmarshalText(b []byte) error {
	if len(b) != hex.EncodedLen(len(s)) {
		return fmt.Errorf("invalid cluster secret: expected %d hexadecimal digits, got %d characters", hex.EncodedLen(len(s)), len(b))
	}
	_, err := hex.Decode(s[:], b)
	return err
}

// fingerprint identifies a secret without revealing it.
func (s Secret) fingerprint() string {
	h := hmac.New(sha256.New, s[:])
	h.Write([]byte("raftkv mark"))
	return hex.EncodeToString(h.Sum(nil)[:8])
}

// Held is a secret as a node keeps it.
type Held struct {
	Cluster string `json:"cluster"` // whose it is
	Secret  Secret `json:"secret"`
	// Required tells that nodes have to prove it. In a cluster of an earlier version it
	// is known before it is required.
	Required bool `json:"required"`
	// Certified tells that nodes have to show certificates that were made for nodes. It is
	// so in clusters that were given such from the start.
	Certified bool `json:"certified,omitempty"`
	// Next is to follow, and proves as much meanwhile; see Offer. Zero: none is.
	Next Secret `json:"next,omitzero"`
}

const fileFormat = 1

type file struct {
	Format int `json:"format"`
	Held
}

func path(dir string) string { return filepath.Join(dir, "secret.json") }

// Read returns the secret that a data folder keeps, or nil.
func Read(dir string) (*Held, error) {
	b, err := os.ReadFile(path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var f file
	if err := json.Unmarshal(b, &f); err != nil {
		return nil, fmt.Errorf("cannot parse %s; copy the file from another node of the cluster: %w", path(dir), err)
	}
	if f.Format != fileFormat {
		return nil, fmt.Errorf("cannot read %s: unsupported format version %d (expected %d)", path(dir), f.Format, fileFormat)
	}
	return &f.Held, nil
}

// Write keeps a secret in a data folder.
func Write(dir string, h Held) error { return diskfile.WriteJSON(path(dir), file{fileFormat, h}) }
