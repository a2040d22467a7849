package rdb

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/redis/stream"
	"raftkv/shard/agreed"
)

// streamOf88 is what Redis 8.8 has dumped of two entries, the first added with IDMP. The consumer c of the group g has read
// both, and has given the first one back by XNACK.
const streamOf88 = "\x01\x10\x00\x00\x01\xa2\xae\x8a\x38\x31\x00\x00\x00\x00\x00\x00\x00\x00\x28\x28\x00\x00\x00\x0f\x00\x02\x01\x00\x01\x01\x01\x81\x66\x02\x00\x01\x02\x01\x00\x01" +
	"\x00\x01\x81\x76\x02\x04\x01\x02\x01\x32\x01\x00\x01\x81\x77\x02\x04\x01\xff\x02\x81\x00\x00\x01\xa2\xae\x8a\x38\x63\x00\x81\x00\x00\x01\xa2\xae\x8a\x38\x31\x00" +
	"\x00\x00\x02\x01\x01\x67\x81\x00\x00\x01\xa2\xae\x8a\x38\x63\x00\x02\x02\x00\x00\x01\xa2\xae\x8a\x38\x31\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x00\x00\x01\x00\x00\x01\xa2\xae\x8a\x38\x63\x00\x00\x00\x00\x00\x00\x00\x00\xc3\x38\x8a\xae\xa2\x01\x00\x00\x01\x01\x01\x63\xc3\x38\x8a\xae\xa2\x01\x00\x00\xc3" +
	"\x38\x8a\xae\xa2\x01\x00\x00\x01\x00\x00\x01\xa2\xae\x8a\x38\x63\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x01\xa2\xae\x8a\x38\x31\x00\x00\x00\x00\x00\x00\x00" +
	"\x00\x40\x64\x40\x64\x01\x01\x70\x01\x01\x69\x81\x00\x00\x01\xa2\xae\x8a\x38\x31\x00\x01\x00"

func TestStreamOfRedis88(t *testing.T) {
	kind, elements, err := RestoreElements(withTrailer(append([]byte{stream5}, streamOf88...)), agreed.NewestLevel)
	var got []string
	for _, e := range elements {
		switch p := stream.Read(e.Name, e.Value).(type) {
		case stream.Entry:
			got = append(got, fmt.Sprintf("%s", p.Fields()))
		case stream.Consumer:
			got = append(got, fmt.Sprintf("consumer %q", p.Name))
		case stream.Pending:
			got = append(got, fmt.Sprintf("%s has %s", p.Consumer, p.ID.Text()))
		}
	}
	if want := `[f v], [f w], consumer "c", c has 1798224623715-0,  has 1798224623665-0`; kind != "stream" || err != nil || strings.Join(got, ", ") != want {
		t.Errorf("%s %q, %v", kind, got, err)
	}
	if _, _, err := RestoreElements(DumpElements(kind, inOrder(elements)), agreed.StreamsLevel); err != nil {
		t.Errorf("the dump of an entry without a consumer: %v", err)
	}
}

// A short payload does not become gigabytes.
func TestStreamThatRepeatsTooMuch(t *testing.T) {
	const entries = 200
	var p packer
	p.numbers(entries, 0, 1)
	p.texts([][]byte{make([]byte, 1<<20)})
	p.numbers(0)
	for seq := range int64(entries) {
		p.numbers(flagSameFields, 0, seq, 7, 4)
	}
	payload := appendEncoded(appendEncoded([]byte{stream1, 1}, stream.ID{MS: 1}.Append(nil)), p.listpack())
	payload = append(appendID(appendLength(payload, entries), stream.MaxID), 0)
	_, _, err := RestoreElements(withTrailer(payload), agreed.NewestLevel)
	if err == nil || !strings.Contains(err.Error(), "repeated field names") {
		t.Error(err)
	}
}

// Whatever is taken for a stream can be dumped, and that is taken again.
func FuzzStream(f *testing.F) {
	for i := range len(streamOf88) {
		f.Add([]byte(streamOf88[:i] + "\x03" + streamOf88[i+1:]))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		kind, elements, err := RestoreElements(withTrailer(append([]byte{stream5}, body...)), agreed.NewestLevel)
		if err != nil {
			return
		}
		if _, _, err := RestoreElements(DumpElements(kind, inOrder(elements)), agreed.NewestLevel); err != nil {
			t.Error(err)
		}
	})
}

// inOrder returns elements as a tree has them.
func inOrder(elements []Element) []Element {
	slices.SortFunc(elements, func(a, b Element) int { return bytes.Compare(a.Name, b.Name) })
	return slices.CompactFunc(elements, func(a, b Element) bool { return bytes.Equal(a.Name, b.Name) })
}
