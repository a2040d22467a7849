package clustersecret

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// The handshake is mutual challenge-response authentication; the key is never sent. The dialed node challenges, the
// dialer responds, and the dialed node proves itself in return:
//
//	challenge     JSON challenge: a nonce and the cluster's ID
//	response      32 bytes HMAC, JSON response: the proof method and a second nonce
//	counterproof  32 bytes HMAC; for a joining node also JSON Held, encrypted
//
// Each HMAC covers the whole transcript from the hello on, so none can be replayed. Its key is the cluster's secret. A
// node that joins without a token has no secret yet: it proves that it knows the nodes' password, if there is one, and
// receives the secret.

type challenge struct {
	Cluster  string `json:"cluster"`
	New      []byte `json:"new"`      // the public half of a key
	Password bool   `json:"password"` // it takes one to join
	Mark     string `json:"mark"`     // of the secret that is asked for; programs of before do not say it
}

type proofMethod string

const (
	bySecret   proofMethod = "secret"
	byPassword proofMethod = "password"
	byNothing  proofMethod = "" // there is no password
)

type response struct {
	By  proofMethod `json:"by"`
	New []byte      `json:"new"`
}

// keys returns what the other end may prove that it knows, any of them. A dialer takes the
// first.
func (k *Keys) keys(b proofMethod, cluster string) ([][]byte, error) {
	switch b {
	case bySecret:
		if h := k.Held(); h != nil && h.Cluster == cluster {
			if h.Next != (Secret{}) {
				return [][]byte{h.Secret[:], h.Next[:]}, nil
			}
			return [][]byte{h.Secret[:]}, nil
		}
	case byPassword:
		return k.stretch(cluster)
	case byNothing:
		return [][]byte{nil}, nil
	}
	return nil, nil
}

func sign(key []byte, who string, said ...[]byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(who))
	for _, text := range said {
		sum := sha256.Sum256(text)
		h.Write(sum[:])
	}
	return h.Sum(nil)
}

// Why a node may not join. Only the text reaches that node.
var (
	ErrNoPassword    = errors.New("to join, give the cluster's password or a join token")
	ErrOtherPassword = errors.New("the cluster's nodes have another password than this one")
)

// Names of the ends: neither's proof can be sent back as the other's.
const (
	dialer = "raftkv dialer"
	dialed = "raftkv dialed"
)

// cut takes the HMAC from before what follows it.
func cut(message []byte) (mac, rest []byte, err error) {
	if len(message) < sha256.Size {
		return nil, nil, fmt.Errorf("invalid peer authentication message: got %d bytes, expected at least %d", len(message), sha256.Size)
	}
	return message[:sha256.Size], message[sha256.Size:], nil
}

// Challenge begins a proof where another node has dialed; hello is what that said first. It
// returns the question, or nil if this node has no secret to ask for, and what judges the
// answer: with an error the connection must end, and unless proven is true the other node
// is a stranger, which it may be while the secret is not required.
func (k *Keys) Challenge(hello []byte) (asked []byte, verify func(answered []byte) (counter []byte, proven bool, err error), err error) {
	held := k.Held()
	if held == nil {
		return nil, nil, nil
	}
	own, err := newEphemeral()
	if err != nil {
		return nil, nil, err
	}
	asked, err = json.Marshal(challenge{Cluster: held.Cluster, New: own.public(), Password: len(k.passwords()) > 0, Mark: held.Secret.fingerprint()})
	return asked, func(answered []byte) ([]byte, bool, error) {
		counter, err := k.verify(*held, own, hello, asked, answered)
		if err != nil && !k.Required() {
			return nil, false, nil
		}
		return counter, err == nil, err
	}, err
}

func (k *Keys) verify(held Held, own ephemeral, hello, asked, answered []byte) ([]byte, error) {
	mac, body, err := cut(answered)
	if err != nil {
		return nil, err
	}
	var a response
	if err := json.Unmarshal(body, &a); err != nil {
		return nil, fmt.Errorf("invalid peer authentication message: %w", err)
	}
	if a.By == byNothing && len(k.passwords()) > 0 {
		return nil, ErrNoPassword
	}
	keys, err := k.keys(a.By, held.Cluster)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(keys, func(key []byte) bool { return hmac.Equal(mac, sign(key, dialer, hello, asked, body)) })
	if at < 0 {
		if a.By == byPassword {
			return nil, ErrOtherPassword
		}
		return nil, fmt.Errorf("the joining node's secret does not match that of cluster %s: "+
			"get a new join token with `raftkv node invite`, or copy secret.json from a cluster member", held.Cluster)
	}
	var sealed []byte
	if a.By != bySecret {
		held.Required = k.Required()
		text, err := json.Marshal(held)
		if err != nil {
			return nil, err
		}
		if sealed, err = own.seal(a.New, slices.Concat(asked, body), text); err != nil {
			return nil, err
		}
	}
	return append(sign(keys[at], dialed, hello, asked, answered, sealed), sealed...), nil
}

// Respond answers the question of a node that this one has dialed, and said hello to. judge
// takes the counterproof, and with it the cluster's secret if this node had none. Unless
// proven is true the other node is a stranger.
func (k *Keys) Respond(hello, asked []byte) (answered []byte, verify func(counter []byte) (proven bool, err error), err error) {
	var q challenge
	if err := json.Unmarshal(asked, &q); err != nil {
		return nil, nil, fmt.Errorf("invalid authentication challenge from the remote node: %w", err)
	}
	own, err := newEphemeral()
	if err != nil {
		return nil, nil, err
	}
	a := response{By: byNothing, New: own.public()}
	switch h := k.Held(); {
	case h != nil && h.Cluster == q.Cluster:
		a.By = bySecret
	case q.Password && len(k.passwords()) > 0:
		a.By = byPassword
	}
	keys, err := k.keys(a.By, q.Cluster)
	if err != nil {
		return nil, nil, err
	}
	if len(keys) == 0 {
		return nil, nil, errors.New("peer handshake aborted because this node's credentials changed; the connection will be retried")
	}
	key := keys[0]
	ahead := a.By == bySecret && len(keys) > 1 && Secret(keys[1]).fingerprint() == q.Mark
	if ahead {
		key = keys[1]
	}
	body, err := json.Marshal(a)
	if err != nil {
		return nil, nil, err
	}
	answered = append(sign(key, dialer, hello, asked, body), body...)
	return answered, func(counter []byte) (bool, error) {
		if len(counter) == 0 && !k.Required() {
			return false, nil
		}
		mac, sealed, err := cut(counter)
		if err != nil {
			return false, err
		}
		if !hmac.Equal(mac, sign(key, dialed, hello, asked, answered, sealed)) {
			return false, errors.New("the remote node failed authentication: it is not a member of this cluster")
		}
		if ahead { // the other node uses the next secret, so all know it, and this one has missed the word
			_ = k.Use(q.Mark) // on a full disk the next dial tries again; the other node is proven all the same
			return true, nil
		}
		if a.By == bySecret {
			return true, nil
		}
		text, err := own.open(q.New, slices.Concat(asked, body), sealed)
		if err != nil {
			return false, err
		}
		var h Held
		if err := json.Unmarshal(text, &h); err != nil {
			return false, fmt.Errorf("cannot decode the cluster's secret: %w", err)
		}
		return true, k.take(h)
	}, nil
}
