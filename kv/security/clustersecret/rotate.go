package clustersecret

import (
	"errors"
	"fmt"
)

// The secret is rotated in three steps. Each begins when all nodes have completed the one before:
//
//	offer    a node learns the next secret and accepts either
//	use      the next secret becomes current, and the old one is no longer accepted
//	new era  connections that were authenticated by the old secret are closed, one node at a time,
//	         so that no group loses its quorum
//
// So any two nodes always share a secret, and a dialer proves the one that it is asked for. Every step is idempotent.
// The coordinator encrypts the next secret for each node, so an eavesdropper with the old secret does not learn it.
//
// A node that was down at the second step, even the coordinator, completes it when it dials a node that has done so
// (Keys.Respond).

// Offer is the next secret on its way to a node.
type Offer struct {
	Mark   string `json:"mark"` // of the secret that is in use
	New    []byte `json:"new"`  // the public half of a key
	Sealed []byte `json:"sealed"`
}

// Key begins to take an offer: it returns the public half of a key, for which that is to be
// sealed.
func (k *Keys) Key() ([]byte, error) {
	own, err := newEphemeral()
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.receiving = &own
	return own.public(), nil
}

// Next returns the secret that is to follow: one that was offered and not used yet, or a new one.
func (k *Keys) Next() (next Secret, offered bool) {
	if h := k.Held(); h != nil && h.Next != (Secret{}) {
		return h.Next, true
	}
	return New(), false
}

// Offer seals the next secret for a node that has given a key.
func (k *Keys) Offer(next Secret, key []byte) (o Offer, err error) {
	own, err := newEphemeral()
	if err != nil {
		return o, err
	}
	o.Mark, o.New = k.Fingerprint(), own.public()
	o.Sealed, err = own.seal(key, []byte(o.Mark), next[:])
	return o, err
}

// Accept takes an offer.
func (k *Keys) Accept(o Offer) error {
	k.mu.Lock()
	own := k.receiving
	k.receiving = nil
	k.mu.Unlock()
	if own == nil {
		return errors.New("cannot accept the new cluster secret: the receiving node has no pending request for one")
	}
	text, err := own.open(o.New, []byte(o.Mark), o.Sealed)
	if err != nil {
		return err
	}
	if len(text) != len(Secret{}) {
		return fmt.Errorf("invalid cluster secret: got %d bytes, expected %d", len(text), len(Secret{}))
	}
	return k.SetNext(o.Mark, Secret(text))
}

// SetNext keeps the next secret beside the one that is in use, whose mark this is.
func (k *Keys) SetNext(mark string, next Secret) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.held == nil {
		return errors.New("cannot rotate the cluster secret: the node has no secret yet")
	}
	h := *k.held
	if err := h.promote(mark); err != nil { // that one came into use, and the node missed it
		return err
	}
	if next == h.Secret {
		return nil
	}
	h.Next = next
	return k.keep(h)
}

// Use begins to use the next secret, which has this mark, and forgets the one before.
func (k *Keys) Use(mark string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.held == nil {
		return errors.New("cannot rotate the cluster secret: the node has no secret yet")
	}
	h := *k.held
	if err := h.promote(mark); err != nil {
		return err
	}
	if h.Next = (Secret{}); h == *k.held {
		return nil
	}
	return k.keep(h)
}

// promote makes the secret with this mark the one in use.
func (h *Held) promote(mark string) error {
	switch {
	case h.Secret.fingerprint() == mark:
	case h.Next != (Secret{}) && h.Next.fingerprint() == mark:
		h.Secret = h.Next
	default:
		return errors.New("cannot activate the new cluster secret: this node has not received it")
	}
	return nil
}

// Era changes when all connections must authenticate again.
func (k *Keys) Era() uint64 { return k.era.Load() }

// NewEra lets proofs of before count no more.
func (k *Keys) NewEra() { k.era.Add(1) }

// FingerprintOf identifies a secret without revealing it.
func FingerprintOf(s Secret) string { return s.fingerprint() }
