package clustersecret

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
)

// Token has all that a new node needs to join a cluster. It is a bearer credential that gives access to all data.
type Token struct {
	Cluster string   `json:"c"`
	Secret  []byte   `json:"s"`
	Join    []string `json:"j"` // peer addresses of its nodes
	// Certified is Held's.
	Certified bool `json:"n,omitempty"`
}

// tokenPrefix tells people, and tools that look for secrets, what they see.
const tokenPrefix = "raftkv-join-"

// NewToken makes a token of what a node keeps.
func NewToken(h Held, join []string) Token {
	return Token{Cluster: h.Cluster, Secret: h.Secret[:], Join: join, Certified: h.Certified}
}

// String returns the token as one word of letters, digits, - and _.
func (t Token) String() string {
	b, err := json.Marshal(t)
	if err != nil {
		panic(err) // a struct of strings and bytes always marshals
	}
	b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(b)
}

// Held returns what a node keeps of the token.
func (t Token) Held() Held {
	return Held{Cluster: t.Cluster, Secret: Secret(t.Secret), Required: true, Certified: t.Certified}
}

// errToken does not show the token: it would end up in logs.
var errToken = errors.New("the join token is incomplete or invalid: copy the whole token that `raftkv node invite` prints")

// ParseToken reads a token; white space around it does not matter.
func ParseToken(text string) (t Token, err error) {
	word, found := strings.CutPrefix(strings.TrimSpace(text), tokenPrefix)
	b, err := base64.RawURLEncoding.DecodeString(word)
	if !found || err != nil || len(b) < 4 {
		return t, errToken
	}
	body, sum := b[:len(b)-4], b[len(b)-4:]
	if crc32.ChecksumIEEE(body) != binary.BigEndian.Uint32(sum) {
		return t, errToken
	}
	if err := json.Unmarshal(body, &t); err != nil {
		return t, fmt.Errorf("the join token is from an incompatible release: %w", err)
	}
	switch {
	case t.Cluster == "":
		return t, errors.New("the join token has no cluster ID: create a new token with `raftkv node invite`")
	case len(t.Secret) != len(Secret{}):
		return t, errors.New("the join token has no valid cluster secret: create a new token with `raftkv node invite`")
	case len(t.Join) == 0:
		return t, errors.New("the join token has no node addresses: create a new token with `raftkv node invite`")
	}
	return t, nil
}
