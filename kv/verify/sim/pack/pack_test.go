package pack

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestFilterIsReversible(t *testing.T) {
	parts := []string{"\x42", "\x42", "\x80", "\xc2\xff", "\x91\xa2\xb3", "\x01", "\x37\x03\x00", "\x05\x37\x03\x00"}
	chance := rand.New(rand.NewPCG(1, 2))
	var code []byte
	for range 100_000 {
		code = append(code, parts[chance.IntN(len(parts))]...)
	}
	filtered := filter(bytes.Clone(code), false)
	if bytes.Equal(filtered, code) {
		t.Fatal("the filter has found no constant")
	}
	if !bytes.Equal(filter(filtered, true), code) {
		t.Error("the code differs after both directions")
	}
}
