package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"raftkv/kv/platform/diskfile"
)

// IdentityFormat is the format of node.json that this program writes and reads.
const IdentityFormat = 2

// Identity is what a data folder remembers of its node: node.json.
type Identity struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"` // id of the cluster; empty until the node has joined
	ID      string `json:"id"`
	// Incarnation was made with the folder. A node that comes back with another one
	// has lost its replicas: what they had voted for and acknowledged is forgotten.
	Incarnation string `json:"incarnation"`
	Redis       string `json:"redis"`
	HTTP        string `json:"http"`
	Peer        string `json:"peer"`
	// Bound is where the node listens, where that is elsewhere.
	Bound Bound `json:"bound,omitzero"`
	// Bootstrap tells that the node may begin the cluster: the controller's group
	// with itself as the only member. It ends once that group knows the node.
	Bootstrap bool `json:"bootstrap,omitempty"`
	// Initial is what the cluster shall begin with. Every node keeps it, since any
	// of them may lead the controller's group when it is time.
	Initial Initial `json:"initial"`
	// Peers are the peer addresses of the other nodes, for finding the cluster
	// again when the map cannot tell.
	Peers []string `json:"peers,omitempty"`
	// Replicas are the replicas that have a folder here, by group. One whose folder is
	// gone without a word here has lost what it had voted for and acknowledged; without
	// this it would look like one that is new.
	Replicas map[uint32]string `json:"replicas,omitempty"`
	// Protection is what the cluster asks of those who come to its ports; nil: no program
	// that knows of it has served from this folder yet.
	Protection *Protection `json:"protection,omitempty"`
}

// Bound are the addresses that a node listens at where it announces others; "": the announced one.
type Bound struct {
	Redis string `json:"redis,omitempty"`
	HTTP  string `json:"http,omitempty"`
	Peer  string `json:"peer,omitempty"`
}

// Initial says when a new cluster gets its first groups, and how many.
type Initial struct {
	Groups int `json:"groups"`           // 0: as many as nodes
	Nodes  int `json:"nodes"`            // how many nodes there must be
	Level  int `json:"level"`            // the feature level
	Copies int `json:"copies,omitempty"` // replicas of each group; 0: what the map says
}

// IdentityPath returns where a data folder has its node.json.
func IdentityPath(dir string) string { return filepath.Join(dir, "node.json") }

// ReadIdentity returns nil if the folder has never had a node.
func ReadIdentity(dir string) (*Identity, error) {
	path := IdentityPath(dir)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	id := new(Identity)
	if err := json.Unmarshal(b, id); err != nil {
		return nil, fmt.Errorf("%s does not parse: %w", path, err)
	}
	if id.Format != IdentityFormat {
		return nil, fmt.Errorf("%s has format %d, this program knows %d", path, id.Format, IdentityFormat)
	}
	if id.ID == "" || id.Incarnation == "" {
		return nil, fmt.Errorf("%s names no node", path)
	}
	return id, nil
}

// Write replaces node.json durably: a crash leaves the old or the new one.
func (id *Identity) Write(dir string) error { return diskfile.WriteJSON(IdentityPath(dir), id) }

// HasGroups tells whether a data folder has votes of replicas, which only a node with a node.json stores.
func HasGroups(dir string) bool {
	votes, _ := diskfile.Glob(dir, "groups/*/raft.db")
	return len(votes) > 0
}

// Begun tells whether a data folder has ever had a node.
func Begun(dir string) bool {
	id, err := ReadIdentity(dir)
	return id != nil || err != nil
}

// Whose returns the name and the HTTP address of the node whose data folder this is, or nothing if
// there is none.
func Whose(dir string) (id, http string) {
	if is, err := ReadIdentity(dir); is != nil && err == nil {
		return is.ID, is.HTTP
	}
	return "", ""
}
