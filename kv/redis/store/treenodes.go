package store

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv/redis/collection"
	"raftkv/shard"
)

// DEL removes only the root of a large collection. The other records then expire like keys, a bounded number in each log entry.

// Kind is the type of a value.
type Kind uint8

// Kinds. Their numbers are in records, snapshots and migrations.
const (
	String Kind = iota
	Hash
	List
	Set
	SortedSet
	Stream

	treeNode Kind = 15 // a B+ tree node of a collection
)

// String returns the name that TYPE replies with.
func (k Kind) String() string {
	names := [...]string{"string", "hash", "list", "set", "zset", "stream"}
	if int(k) < len(names) {
		return names[k]
	}
	return "none"
}

// KindOf is the inverse of Kind.String. It returns String for an unknown name.
func KindOf(name string) Kind {
	for k := String; k <= Stream; k++ {
		if k.String() == name {
			return k
		}
	}
	return String
}

// Order returns how the elements of a collection are sorted.
func (k Kind) Order() collection.Order {
	switch k {
	case List:
		return collection.Listed
	case SortedSet, Stream:
		return collection.Sorted
	}
	return collection.Hashed
}

// Collections returns the number of keys that hold anything but a string.
func (s *Store) Collections() int { return s.collections }

// TreeNodeSlots is the offset of the internal slots that hold the B+ tree nodes of large collections (package
// collection). The nodes of slot s are records in slot s+TreeNodeSlots, to which no key hashes. So listing, counting
// and scanning keys never sees them, while copying, migrating or removing a slot covers both.
//
// The key of a node is its slot (2 bytes), the collection ID (8) and the node number (8).
const TreeNodeSlots = shard.Slots

const treeNodeKeyLen = 2 + 8 + 8

// positionOf is position for the keys of all kinds of records.
func positionOf(kind Kind, key []byte) (slot uint16, pos uint64) {
	if kind != treeNode {
		return position(key)
	}
	slot = binary.BigEndian.Uint16(key)
	return slot, uint64(slot)<<hashBits | xxhash.Sum64(key)>>(64-hashBits)
}

// IsTreeNodeKey reports whether slot is an internal slot and key is a well-formed node key for it.
func IsTreeNodeKey(slot uint16, key []byte) bool {
	return slot >= TreeNodeSlots && len(key) == treeNodeKeyLen && binary.BigEndian.Uint16(key) == slot
}

// kindAt returns the kind of a record in a slot.
func kindAt(slot uint16, kind Kind) Kind {
	if slot >= TreeNodeSlots {
		return treeNode
	}
	return kind
}

// TreeNodes is the collection.Storage of one collection.
type TreeNodes struct {
	store *Store
	slot  uint16 // of its key
	id    uint64
}

var _ collection.NodeStore = (*TreeNodes)(nil)

// TreeNodes returns the storage of the collection with an ID in a slot. ID 0 stands for a new collection.
func (s *Store) TreeNodes(slot uint16, id uint64) *TreeNodes { return &TreeNodes{s, slot, id} }

// ID returns the collection's ID, and allocates it on first use. IDs are never reused within a slot.
func (p *TreeNodes) ID() uint64 {
	if p.id == 0 {
		if p.id = p.store.nextVersion(p.slot); p.store.loadMissing != nil {
			p.id |= 1 << 63 // must not collide with IDs in the store that missing nodes are loaded from
		}
	}
	return p.id
}

// appendKey appends the key of a node.
func (p *TreeNodes) appendKey(dst []byte, number uint64) []byte {
	dst = binary.BigEndian.AppendUint16(dst, p.slot+TreeNodeSlots)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, p.ID()), number)
}

// record returns the record of a node, or "".
func (p *TreeNodes) record(trees *[allTrees]*tree, number uint64) record {
	key := p.appendKey(make([]byte, 0, treeNodeKeyLen), number)
	slot, pos := positionOf(treeNode, key)
	c := trees[treeOf(slot)].get(pos)
	prefetchBytes(string(c[:min(len(c), maxDirtyNodeBytes)]))
	return c.find(key)
}

// Node implements collection.NodeStore.
func (p *TreeNodes) Node(number uint64) []byte {
	node, _ := p.IndexedNode(number)
	return node
}

// IndexedNode implements collection.Storage. Only branches in the write-back cache have an index.
func (p *TreeNodes) IndexedNode(number uint64) ([]byte, *collection.SkipIndex) {
	if g := p.store.dirty[p.nodeID(number)]; g != nil {
		return g.node, g.skips
	}
	return p.storedNode(number), nil
}

func (p *TreeNodes) storedNode(number uint64) []byte {
	if r := p.record(&p.store.trees, number); r != "" {
		return bytesOf(r.value())
	}
	if p.store.loadMissing != nil {
		key := p.appendKey(nil, number)
		if b := p.store.loadMissing(key); b != nil {
			p.store.WithoutUndo(func() { p.store.InstallTreeNode(key, b, 0, 0) })
			return p.Node(number)
		}
	}
	return nil
}

// OnMissingNode sets a callback that loads absent tree nodes on demand; see kv/frontend/txn.
func (s *Store) OnMissingNode(fn func(key []byte) []byte) { s.loadMissing = fn }

// TreeNodeAt returns a copy of the node with a key, or nil.
func (s *Store) TreeNodeAt(key []byte) []byte {
	p := s.TreeNodes(binary.BigEndian.Uint16(key)-TreeNodeSlots, binary.BigEndian.Uint64(key[2:]))
	return bytes.Clone(p.Node(binary.BigEndian.Uint64(key[10:])))
}

// SetNode implements collection.NodeStore.
func (p *TreeNodes) SetNode(number uint64, node []byte) {
	if !p.cacheWrite(number, node, false) {
		p.put(number, node, 0)
	}
}

// SetCounts implements collection.Storage.
func (p *TreeNodes) SetCounts(number uint64, branch []byte) {
	if !p.cacheWrite(number, branch, true) {
		p.put(number, branch, 0)
	}
}

func (p *TreeNodes) put(number uint64, node []byte, expireAt int64) {
	p.discardDirty(number)
	key := p.appendKey(make([]byte, 0, treeNodeKeyLen), number)
	slot, pos := positionOf(treeNode, key)
	p.store.put(slot, pos, key, node, treeNode, expireAt, p.store.index)
}

// DropNode implements collection.NodeStore. A subtree is freed lazily, by later entries.
func (p *TreeNodes) DropNode(number uint64) {
	if node := p.Node(number); collection.IsBranch(node) {
		p.put(number, node, garbageDeadline)
		return
	}
	p.remove(number)
}

// remove removes a node but not its children.
func (p *TreeNodes) remove(number uint64) {
	p.discardDirty(number)
	p.store.remove(treeNode, p.appendKey(make([]byte, 0, treeNodeKeyLen), number))
}

// garbageDeadline is the deadline, long past, of unreferenced nodes. Advance removes them like expired keys, and gives
// their children the same deadline. So deleting a large collection takes bounded work per entry.
const garbageDeadline = 1

// dropChildren schedules the removal of the nodes that a removed record referred to.
func (s *Store) dropChildren(slot uint16, r record) (dropped int) {
	switch r.kind() {
	case String:
	case treeNode:
		key := bytesOf(r.key())
		p := &TreeNodes{s, slot - TreeNodeSlots, binary.BigEndian.Uint64(key[2:])}
		collection.EachChild(bytesOf(r.value()), func(number uint64) {
			p.DropNode(number)
			dropped++
		})
	default:
		id, last, tops := collection.Roots(bytesOf(r.value()))
		p := &TreeNodes{s, TreeSlot(slot, bytesOf(r.value())), id}
		for i, top := range tops {
			p.put(last+uint64(i)+1, top, garbageDeadline)
			dropped++
		}
	}
	return dropped
}

// Open returns the collection of a key, for reading.
func (v *View) Open(key []byte, it Item) *collection.Collection {
	slot := TreeSlot(shard.Slot(key), it.Value)
	return collection.Open(it.Value, it.Kind.Order(), func(id uint64) collection.Storage { return viewNodes{&TreeNodes{slot: slot, id: id}, v} })
}

// viewNodes reads the nodes of a collection from a View.
type viewNodes struct {
	*TreeNodes
	view *View
}

func (p viewNodes) IndexedNode(number uint64) ([]byte, *collection.SkipIndex) {
	return p.Node(number), nil
}

func (p viewNodes) Node(number uint64) []byte {
	if r := p.record(&p.view.trees, number); r != "" {
		return bytesOf(r.value())
	}
	return nil
}
