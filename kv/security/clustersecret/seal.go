package clustersecret

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
)

// ephemeral is one side's ECDH key pair. Its public key is the handshake's nonce, and both sides derive from the pairs
// a key that an eavesdropper cannot know.
type ephemeral struct{ private *ecdh.PrivateKey }

func newEphemeral() (ephemeral, error) {
	key, err := ecdh.X25519().GenerateKey(rand.Reader)
	return ephemeral{key}, err
}

func (e ephemeral) public() []byte { return e.private.PublicKey().Bytes() }

// cipher returns the AEAD shared with the owner of the public key other. It must encrypt only one message.
func (e ephemeral) cipher(other, about []byte) (cipher.AEAD, error) {
	public, err := ecdh.X25519().NewPublicKey(other)
	if err != nil {
		return nil, err
	}
	shared, err := e.private.ECDH(public)
	if err != nil {
		return nil, err
	}
	key, err := hkdf.Key(sha256.New, shared, about, "raftkv seal", 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// seal encrypts text for the other end of a proof; about is what both have said.
func (e ephemeral) seal(other, about, text []byte) ([]byte, error) {
	c, err := e.cipher(other, about)
	if err != nil {
		return nil, err
	}
	return c.Seal(nil, make([]byte, c.NonceSize()), text, nil), nil
}

// open is the reverse.
func (e ephemeral) open(other, about, sealed []byte) ([]byte, error) {
	c, err := e.cipher(other, about)
	if err != nil {
		return nil, err
	}
	text, err := c.Open(nil, make([]byte, c.NonceSize()), sealed, nil)
	if err != nil {
		return nil, errors.New("cannot decrypt the cluster secret received from the remote node")
	}
	return text, nil
}
