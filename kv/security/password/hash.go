package password

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"raftkv/shard/agreed"
)

// Hash is a stored password: scheme$iterations$salt$key, the last two in hex. Checking a password takes about 70 ms,
// which slows down guessing from a leaked hash.
type Hash string

const (
	scheme = "pbkdf2-sha256"
	// mostIterations bounds what a hash from elsewhere may cost.
	saltBytes = 16
)

// NewHash returns a hash of text, with a salt of its own.
func NewHash(text string) Hash {
	salt := make([]byte, saltBytes)
	rand.Read(salt) // never fails (crypto/rand)
	return Hash(fmt.Sprintf("%s$%d$%x$%x", scheme, iterations, salt, derive(text, salt, iterations)))
}

// Matches reports whether text is the password.
func (h Hash) Matches(text string) bool {
	salt, key, rounds, err := h.parse()
	return err == nil && subtle.ConstantTimeCompare(derive(text, salt, rounds), key) == 1
}

// Check returns what is wrong with a hash that came from elsewhere.
func (h Hash) Check() error {
	_, _, _, err := h.parse()
	return err
}

func (h Hash) parse() (salt, key []byte, rounds int, err error) {
	parts := strings.Split(string(h), "$")
	if len(parts) != 4 || parts[0] != scheme {
		return nil, nil, 0, fmt.Errorf("invalid password hash: expected the format %s$ITERATIONS$SALT$KEY", scheme)
	}
	rounds, err = strconv.Atoi(parts[1])
	if err != nil || rounds < 1 || rounds > agreed.MaxPasswordWork {
		return nil, nil, 0, fmt.Errorf("invalid password hash: the iteration count must be between 1 and %d", agreed.MaxPasswordWork)
	}
	if salt, err = hex.DecodeString(parts[2]); err == nil {
		key, err = hex.DecodeString(parts[3])
	}
	if err != nil || len(salt) < 8 || len(key) != sha256.Size {
		return nil, nil, 0, fmt.Errorf("invalid password hash: expected a hex salt of at least 8 bytes and a %d-byte hex key", sha256.Size)
	}
	return salt, key, rounds, nil
}

func derive(text string, salt []byte, rounds int) []byte {
	key, err := pbkdf2.Key(sha256.New, text, salt, rounds, sha256.Size)
	if err != nil {
		panic(err) // only for lengths that no caller has
	}
	return key
}

// AnyMatches reports whether one of the hashes is of one of the texts.
func AnyMatches(hashes []Hash, texts []string) bool {
	return slices.ContainsFunc(hashes, func(h Hash) bool { return slices.ContainsFunc(texts, h.Matches) })
}
