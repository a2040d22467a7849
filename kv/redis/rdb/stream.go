package rdb

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"raftkv/kv/redis/stream"
	"raftkv/shard/agreed"
)

// The elements of a stream are its parts as package stream writes them: Name is the key, Value the value.
//
// Redis keeps entries in nodes: the ID of the first one, and a listpack of
//
//	how many entries it has, how many more are deleted, how many fields the first one has, those fields, and 0;
//	for each entry: flags, its ID as two differences from the node's, then either values for the same fields, or
//	how many fields it has with each field and value; and how many of these there were.
//
// The head follows, and the groups with their pending entries and consumers.
const (
	stream1 = 15
	stream2 = 19 // Redis 7.0, and what DUMP writes here
	stream3 = 21 // Redis 7.2
	stream4 = 26 // Redis 8.6
	stream5 = 27 // Redis 8.8

	flagDeleted    = 1
	flagSameFields = 2

	nodeEntries = 100
	nodeBytes   = 4096
)

func isStream(kind byte) bool {
	return kind == stream1 || kind == stream2 || kind == stream3 || kind == stream4 || kind == stream5
}

func (f *file) id() stream.ID { return stream.ID{MS: f.length(), Seq: f.length()} }

func (f *file) rawID() stream.ID { return stream.EndOf(f.bytes(stream.IDBytes)) }

func (f *file) time() int64 { return int64(binary.LittleEndian.Uint64(f.bytes(8))) }

// times calls fn as often as a length says.
func (f *file) times(fn func()) {
	for n := f.length(); n > 0 && f.err == nil; n-- {
		fn()
	}
}

// stream reads a stream. It skips the data with which Redis 8.6 detects repeated XADDs.
func (f *file) stream(kind byte) {
	add := func(p stream.Part) {
		p.Write(func(key, value []byte) { f.emit(Element{Name: key, Value: value}) })
	}
	var first, top stream.ID
	var entries int64
	f.times(func() {
		base := f.string()
		if len(base) != stream.IDBytes {
			f.fail("invalid stream node")
		}
		f.node(stream.EndOf(base), f.listpack(), func(e stream.Entry) {
			if !top.Before(e.ID) {
				f.fail("stream entries out of order")
			}
			if entries++; entries == 1 {
				first = e.ID
			}
			top = e.ID
			add(e)
		})
	})
	head := stream.Head{Added: int64(f.length()), Last: f.id()}
	// Redis does not check the count, and some of its files have a wrong one.
	if head.Added != entries && f.level < agreed.BoundsLevel || head.Last.Before(top) {
		f.fail("a stream's entries do not match its metadata")
	}
	head.Added = max(head.Added, entries)
	if kind >= stream2 {
		f.id() // the first one
		head.MaxDeleted, head.Added = f.id(), int64(f.length())
	}
	add(head)
	names := make(map[string]bool)
	f.times(func() {
		g := stream.Group{Name: f.string(), Last: f.id(), Read: stream.Unknown}
		switch { // Redis 6 does not count; at both ends it is known
		case kind >= stream2:
			g.Read = int64(f.length())
		case g.Last == head.Last:
			g.Read = head.Added
		case g.Last == first && head.Added > 0:
			g.Read = 1
		case g.Last.Before(first) || head.Added == 0:
			g.Read = 0
		}
		if names[string(g.Name)] {
			f.fail("duplicate consumer group")
		}
		names[string(g.Name)] = true
		add(g)
		f.consumers(kind, g.Name, add)
	})
	if kind >= stream4 {
		f.skip("ll")
		f.times(func() {
			f.skip("s")
			f.skipRepeated("sll")
		})
		f.skip("ll")
	}
}

// node reads the entries of one node.
func (f *file) node(first stream.ID, list *packed, add func(stream.Entry)) {
	take := func(n int64) (out [][]byte) {
		if n < 0 || n > int64(len(list.rest)) {
			f.fail("invalid stream node")
		} else if wider := int(n) - f.widest; wider > 0 && f.reserve(wider*agreed.ElementSize) {
			f.widest += wider
		}
		for ; n > 0 && f.err == nil; n-- {
			out = append(out, list.next())
		}
		return out
	}
	number := func() int64 {
		n, err := strconv.ParseInt(string(list.next()), 10, 64)
		if err != nil {
			f.fail("invalid stream node")
		}
		return n
	}
	take(2)
	names := take(number())
	take(1)
	for list.more() {
		flags, id := number(), stream.ID{MS: first.MS + uint64(number()), Seq: first.Seq + uint64(number())}
		var fields [][]byte
		if flags&flagSameFields == 0 {
			fields = take(2 * number())
		} else {
			for i, value := range take(int64(len(names))) {
				fields = append(fields, names[i], value)
				f.repeated += len(names[i])
			}
			if f.mostRepeated > 0 && f.repeated > f.mostRepeated {
				f.fail("a stream's repeated field names exceed the size limit")
			}
		}
		if take(1); flags&flagDeleted == 0 && f.err == nil {
			add(stream.NewEntry(id, fields))
		}
	}
}

// consumers reads those of a group, behind its pending entries.
func (f *file) consumers(kind byte, group []byte, add func(stream.Part)) {
	pending := make(map[stream.ID]stream.Pending)
	f.times(func() {
		p := stream.Pending{Group: group, ID: f.rawID(), Time: f.time(), Count: int64(f.length())}
		pending[p.ID] = p
	})
	owns := func(consumer []byte) {
		p, found := pending[f.rawID()]
		if !found {
			f.fail("a consumer's entry is missing from its group's pending list")
		}
		delete(pending, p.ID)
		p.Consumer = consumer
		add(p)
	}
	f.times(func() {
		c := stream.Consumer{Group: group, Name: f.string(), Seen: f.time()}
		if c.Active = c.Seen; kind >= stream3 {
			c.Active = f.time()
		}
		add(c)
		f.times(func() { owns(c.Name) })
	})
	if kind >= stream5 { // entries that were given back by XNACK: their owner is the empty name
		nobody := stream.Consumer{Group: group, Active: stream.Unknown}
		f.times(func() {
			if f.level < agreed.BoundsLevel {
				add(nobody)
			}
			owns(nil)
		})
	}
	if len(pending) > 0 {
		f.fail("a pending entry without a consumer")
	}
}

// appendStream appends a stream whose elements are in order.
func appendStream(out []byte, elements []Element) []byte {
	var (
		entries   []stream.Entry
		head      stream.Head
		groups    []stream.Group
		consumers = make(map[string][]stream.Consumer)
		pending   = make(map[string][]stream.Pending)
	)
	for _, e := range elements {
		switch p := stream.Read(e.Name, e.Value).(type) {
		case stream.Entry:
			entries = append(entries, p)
		case stream.Head:
			head = p
		case stream.Group:
			groups = append(groups, p)
		case stream.Consumer:
			consumers[string(p.Group)] = append(consumers[string(p.Group)], p)
		case stream.Pending:
			pending[string(p.Group)] = append(pending[string(p.Group)], p)
		}
	}
	var first stream.ID
	if len(entries) > 0 {
		first = entries[0].ID
	}
	out = appendLength(appendNodes(out, entries), len(entries))
	out = appendNumber(appendID(appendID(appendID(out, head.Last), first), head.MaxDeleted), uint64(head.Added))
	out = appendLength(out, len(groups))
	for _, g := range groups {
		out = appendNumber(appendID(appendEncoded(out, g.Name), g.Last), uint64(g.Read))
		out = appendConsumers(out, consumers[string(g.Name)], pending[string(g.Name)])
	}
	return out
}

func appendID(out []byte, id stream.ID) []byte { return appendNumber(appendNumber(out, id.MS), id.Seq) }

// appendNumber is appendLength for all numbers of 64 bits.
func appendNumber(out []byte, n uint64) []byte {
	if n <= math.MaxInt32 {
		return appendLength(out, int(n))
	}
	return binary.BigEndian.AppendUint64(append(out, 0x81), n)
}

func appendConsumers(out []byte, consumers []stream.Consumer, pending []stream.Pending) []byte {
	owned := make(map[string][]byte)
	out = appendLength(out, len(pending))
	for _, p := range pending {
		out = appendNumber(binary.LittleEndian.AppendUint64(p.ID.Append(out), uint64(p.Time)), uint64(p.Count))
		owned[string(p.Consumer)] = p.ID.Append(owned[string(p.Consumer)])
	}
	// This format has no entries without a consumer, so those that XNACK has released need one.
	if len(owned[""]) > 0 && !slices.ContainsFunc(consumers, func(c stream.Consumer) bool { return len(c.Name) == 0 }) {
		consumers = append([]stream.Consumer{{}}, consumers...)
	}
	out = appendLength(out, len(consumers))
	for _, c := range consumers {
		ids := owned[string(c.Name)]
		out = binary.LittleEndian.AppendUint64(appendEncoded(out, c.Name), uint64(c.Seen))
		out = append(appendLength(out, len(ids)/stream.IDBytes), ids...)
	}
	return out
}

func appendNodes(out []byte, entries []stream.Entry) []byte {
	var nodes [][]stream.Entry
	for len(entries) > 0 {
		n := 1
		for size := entries[0].Size(); n < min(len(entries), nodeEntries) && size+entries[n].Size() < nodeBytes; n++ {
			size += entries[n].Size()
		}
		nodes, entries = append(nodes, entries[:n]), entries[n:]
	}
	out = appendLength(out, len(nodes))
	for _, node := range nodes {
		out = appendEncoded(appendEncoded(out, node[0].ID.Append(nil)), packNode(node))
	}
	return out
}

func packNode(entries []stream.Entry) []byte {
	split := func(fields [][]byte) (names, values [][]byte) {
		for pair := range slices.Chunk(fields, 2) {
			names, values = append(names, pair[0]), append(values, pair[1])
		}
		return names, values
	}
	var p packer
	first := entries[0].ID
	common, _ := split(entries[0].Fields())
	p.numbers(int64(len(entries)), 0, int64(len(common)))
	p.texts(common)
	p.numbers(0)
	for _, e := range entries {
		before, fields := p.count, e.Fields()
		ms, seq := int64(e.ID.MS-first.MS), int64(e.ID.Seq-first.Seq)
		if names, values := split(fields); slices.EqualFunc(names, common, slices.Equal) {
			p.numbers(flagSameFields, ms, seq)
			p.texts(values)
		} else {
			p.numbers(0, ms, seq, int64(len(names)))
			p.texts(fields)
		}
		p.numbers(int64(p.count - before))
	}
	return p.listpack()
}

// packer makes a listpack.
type packer struct {
	entries []byte
	count   int
}

func (p *packer) numbers(all ...int64) {
	for _, n := range all {
		if 0 <= n && n < 0x80 {
			p.add([]byte{byte(n)}, nil)
		} else {
			p.add(binary.LittleEndian.AppendUint64([]byte{0xf4}, uint64(n)), nil)
		}
	}
}

func (p *packer) texts(all [][]byte) {
	for _, text := range all {
		if len(text) < 0x40 {
			p.add([]byte{0x80 | byte(len(text))}, text)
		} else {
			p.add(binary.LittleEndian.AppendUint32([]byte{0xf0}, uint32(len(text))), text)
		}
	}
}

// add appends an entry, and its length in groups of seven bits for backward traversal.
func (p *packer) add(head, text []byte) {
	p.entries = append(append(p.entries, head...), text...)
	size, more := len(head)+len(text), byte(0)
	for i := backLength(size) - 1; i >= 0; i-- {
		p.entries, more = append(p.entries, more|byte(size>>(7*i))&0x7f), 0x80
	}
	p.count++
}

func (p *packer) listpack() []byte {
	out := binary.LittleEndian.AppendUint32(nil, uint32(6+len(p.entries)+1))
	out = binary.LittleEndian.AppendUint16(out, uint16(min(p.count, math.MaxUint16)))
	return append(append(out, p.entries...), 0xff)
}
