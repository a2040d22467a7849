package clustersecret

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"fmt"
	"sync"
	"sync/atomic"
)

// Keys is what a node can prove to others, and asks of them. Methods may be called from any
// goroutine.
type Keys struct {
	dir       string
	passwords func() []string
	cluster   func() string
	raised    func() bool

	mu        sync.Mutex
	held      *Held
	receiving *ephemeral // for an offer
	era       atomic.Uint64

	stretching sync.Mutex
	stretched  map[string][]byte // by password, for the cluster salt
	salt       string
}

// Options are a node's.
type Options struct {
	Dir string // the data folder
	// Passwords returns the valid passwords, newest first. Each allows a node without a token to join. If there are
	// none, any node that can connect may join.
	Passwords func() []string
	// Cluster returns the id of the node's cluster, or "" until it has joined one.
	Cluster func() string
	// Raised tells whether the cluster has reached the feature level from which its nodes
	// have to prove its secret. It must not block.
	Raised func() bool
}

// Open reads what the data folder keeps. What is of another cluster does not count.
func Open(o Options) (*Keys, error) {
	held, err := Read(o.Dir)
	if err != nil {
		return nil, err
	}
	if own := o.Cluster(); held != nil && own != "" && own != held.Cluster {
		held = nil
	}
	return &Keys{dir: o.Dir, passwords: o.Passwords, cluster: o.Cluster, raised: o.Raised, held: held}, nil
}

// Held returns the secret that the node keeps, or nil.
func (k *Keys) Held() *Held {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.held
}

// Required tells whether other nodes have to prove the secret now. A node that has none
// cannot ask for it: it gets one as soon as it dials a node that has.
func (k *Keys) Required() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.required()
}

// required must be called with mu held.
func (k *Keys) required() bool { return k.held != nil && (k.held.Required || k.raised()) }

// Certified tells whether nodes have to show certificates that were made for nodes, now.
func (k *Keys) Certified() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.required() && k.held.Certified
}

// PersistRequired records on disk that the secret is required, because a starting node does not know the level yet.
func (k *Keys) PersistRequired() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.required() || k.held.Required {
		return nil
	}
	h := *k.held
	h.Required = true
	return k.keep(h)
}

// Fingerprint returns the fingerprint of the node's secret, or "" if it has none.
func (k *Keys) Fingerprint() string {
	if h := k.Held(); h != nil {
		return h.Secret.fingerprint()
	}
	return ""
}

// Create creates the secret of a new cluster, unless the node has it already. It is required at once.
func (k *Keys) Create(certified bool) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.held != nil && k.held.Cluster == k.cluster() {
		return nil
	}
	return k.keep(Held{Cluster: k.cluster(), Secret: New(), Required: true, Certified: certified})
}

// Generate creates the secret of a cluster that has none. It becomes required once the feature level has risen.
func (k *Keys) Generate(certified bool) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.held != nil {
		return nil
	}
	return k.keep(Held{Cluster: k.cluster(), Secret: New(), Certified: certified})
}

// Drop forgets a secret that is not required yet, so that the node takes the one that the
// next node has which it dials.
func (k *Keys) Drop() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.required() {
		k.held = nil
	}
}

// take keeps the secret that another node has handed over.
func (k *Keys) take(h Held) error {
	own := k.cluster()
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case h.Cluster == "" || own != "" && own != h.Cluster:
		return fmt.Errorf("cluster ID mismatch: received the secret of cluster %q, but this node belongs to cluster %s", h.Cluster, own)
	case k.held != nil && k.held.Cluster == h.Cluster:
		return nil // another connection was faster
	}
	return k.keep(h)
}

// keep must be called with mu held.
func (k *Keys) keep(h Held) error {
	if err := Write(k.dir, h); err != nil {
		return fmt.Errorf("cannot save the cluster's secret: %w", err)
	}
	k.held = &h
	return nil
}

// rounds slows down offline guessing from a recorded handshake to 20 to 100 ms per password.
const rounds = 100_000

// stretch makes a key of each password, for a cluster, in their order. It remembers those of
// the last one.
func (k *Keys) stretch(cluster string) (keys [][]byte, err error) {
	k.stretching.Lock()
	defer k.stretching.Unlock()
	known := k.stretched
	if k.salt != cluster {
		known = nil
	}
	k.stretched, k.salt = make(map[string][]byte), cluster
	for _, text := range k.passwords() {
		key := known[text]
		if key == nil {
			if key, err = pbkdf2.Key(sha256.New, text, []byte("raftkv join "+cluster), rounds, sha256.Size); err != nil {
				return nil, err
			}
		}
		k.stretched[text] = key
		keys = append(keys, key)
	}
	return keys, nil
}
