package execute

import (
	"bytes"
	"fmt"
	"iter"
	"math"
	"slices"

	"raftkv/kv/redis/collection"
	"raftkv/kv/redis/rdb"
	"raftkv/kv/redis/store"
	"raftkv/kv/redis/stream"
	"raftkv/shard/agreed"
)

// builder fills a new collection with elements that come from outside the state machine. They may come in any
// order and more than once: as with HSET and ZADD, the last one wins. Elements have the form of the kind's tree.
type builder struct {
	handle
	tail      [][]byte // elements of a list that are not pushed yet
	tailBytes int
}

// pushBytes is how much of a list is pushed at once. It shapes the tree, so replicas must agree on it.
const pushBytes = 64 << 10

// add adds an element; at is the deadline of a hash field, or 0. The slices must stay valid until flush.
func (b *builder) add(element, value []byte, at int64) {
	switch b.kind {
	case store.List:
		b.tail = append(b.tail, element)
		if b.tailBytes += len(element) + 2; b.tailBytes >= pushBytes {
			b.flush()
		}
	case store.Set:
		b.Main.Add(element)
	case store.SortedSet:
		z, member := sortedSet{b.handle}, decodeMember(element)
		old, there := z.score(member)
		z.set(member, decodeScore(element), old, there)
	case store.Hash:
		if at == 0 || at > b.store.Clock() {
			b.SetDeadline(element, b.Deadline(element), at)
			b.Main.Put(element, value)
		}
	default:
		b.Main.Put(element, value)
	}
}

// addElement is add for an element of an RDB file or a dump. It returns true.
func (b *builder) addElement(e rdb.Element) bool {
	if b.kind == store.SortedSet {
		e.Name = entryOf(e.Score, e.Name)
	}
	b.add(e.Name, e.Value, e.ExpireAt)
	return true
}

// bulkLoad replaces addElement and flush for all count elements of a set, a sorted set or a hash without deadlines. Their trees are
// ordered by hash, so adding each element would rewrite a leaf for it.
func (b *builder) bulkLoad(elements iter.Seq[rdb.Element], count int) {
	type entry struct{ key, value []byte }
	entries, positions := make([]entry, 0, count), make(map[string]int, count)
	for e := range elements {
		next := entry{e.Name, e.Value}
		if b.kind == store.SortedSet {
			next = entry{key: entryOf(e.Score, e.Name)}
		}
		if at, repeated := positions[string(e.Name)]; repeated {
			entries[at] = next
		} else {
			positions[string(e.Name)], entries = len(entries), append(entries, next)
		}
	}
	if b.kind == store.SortedSet {
		slices.SortFunc(entries, func(x, y entry) int { return bytes.Compare(x.key, y.key) })
	}
	b.Main.Build(func(add func(key, value []byte)) {
		for _, e := range entries {
			add(e.key, e.value)
		}
	})
	if b.kind == store.SortedSet {
		(&sortedSet{b.handle}).index()
	}
}

// flush must follow the last add.
func (b *builder) flush() {
	b.Main.Insert(b.Main.Len(), b.tail...)
	b.tail, b.tailBytes = b.tail[:0], 0
}

func (b *builder) addChunk(chunk []byte) {
	collection.EachField(chunk, func(element, value []byte, at int64) bool {
		b.add(element, value, at)
		return true
	})
	b.flush()
}

// contains reports whether the collection has an element in the form of builder.add. The position matters only for
// lists.
func (h *hash) contains(pos int, element, value []byte, at int64) bool {
	switch h.kind {
	case store.List:
		if pos >= h.Main.Len() {
			return false
		}
		is, _ := h.Main.At(pos)
		return bytes.Equal(is, element)
	case store.SortedSet:
		score, found := (&sortedSet{h.handle}).score(decodeMember(element))
		return found && score == decodeScore(element)
	}
	is, until, found := h.get(element)
	return found && until == at && bytes.Equal(is, value)
}

// containsChunk is contains for all unexpired elements of a chunk, given the position of the first one.
func (h *hash) containsChunk(pos int, chunk []byte) bool {
	all := true
	collection.EachField(chunk, func(element, value []byte, at int64) bool {
		all = h.isExpired(at) || h.contains(pos, element, value, at)
		pos++
		return all
	})
	return all
}

// CheckChunk rejects a chunk with an element that no command could have written under the limit maxValue.
func CheckChunk(kind store.Kind, chunk []byte, maxValue int) (err error) {
	collection.EachField(chunk, func(element, value []byte, _ int64) bool {
		limit := maxValue
		switch kind {
		case store.SortedSet:
			if len(element) < scoreBytes || math.IsNaN(decodeScore(element)) {
				err = fmt.Errorf("member %.40q has no valid score", decodeMember(element))
				return false
			}
			element = decodeMember(element)
		case store.Stream:
			if _, entry := stream.Read(element, value).(stream.Entry); entry {
				element = nil // its id
			} else { // the names of a group and a consumer, with numbers
				limit = max(limit, 3*agreed.MaxConsumerName)
			}
		}
		if size := max(len(element), len(value)); size > limit {
			err = fmt.Errorf("an element has %d bytes, the limit is %d (flag --max-value)", size, maxValue)
		}
		return err == nil
	})
	return err
}
