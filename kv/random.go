package kv

import (
	"crypto/rand"
	"encoding/hex"
)

// RandomHex returns n cryptographically random bytes in hexadecimal, for use as a unique id.
func RandomHex(n int) string {
	b := make([]byte, n)
	rand.Read(b) // never fails (crypto/rand)
	return hex.EncodeToString(b)
}
