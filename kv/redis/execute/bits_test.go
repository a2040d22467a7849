package execute

import (
	"bytes"
	"math"
	"slices"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/store"
)

// A short command that names a large value often is refused before it takes long.
func TestSourcesAreBounded(t *testing.T) {
	l := newLocal()
	l.doWords("SETRANGE", "{t}large", "1048575", "x")
	l.doWords("PFADD", "{t}sketch", "a")
	l.doWords("BITFIELD", "{t}sketch", "SET", "u8", "#4", "0") // dense
	l.doWords("SETRANGE", "{t}sketch", "12303", "\x00")
	for _, args := range [][]string{{"BITOP", "OR", "{t}to", "{t}large"}, {"PFCOUNT", "{t}sketch"}, {"PFMERGE", "{t}merged", "{t}sketch"}} {
		if r := l.doWords(args...); r.Kind == kv.Error {
			t.Errorf("%s: %s", args, r)
		}
		source := args[len(args)-1]
		for range 11_000 {
			args = append(args, source)
		}
		if r := l.doWords(args...); string(r.Str) != string(errSources) {
			t.Errorf("%s of 11,000 values: %s", args[0], r)
		}
	}
}

// BITOP takes time for the bytes of its sources, not for their number times the longest.
func TestBitOpOfManyShortSources(t *testing.T) {
	l := newLocal()
	l.doWords("SETRANGE", "{t}large", "1048575", "a")
	l.doWords("SETRANGE", "{t}large", "0", "c")
	l.doWords("SET", "{t}short", "a")
	for op, bits := range map[string]int64{"AND": 3, "OR": 7, "XOR": 7} {
		start := time.Now()
		l.doWords(append([]string{"BITOP", op, "{t}to", "{t}large"}, slices.Repeat([]string{"{t}short"}, 50_000)...)...)
		if took, r := time.Since(start), l.doWords("BITCOUNT", "{t}to"); r.Int != bits || took > 5*time.Second {
			t.Fatalf("%s sets %s bits in %v", op, r, took)
		}
	}
}

// BITFIELD's arguments are a language of their own.
func FuzzBitField(f *testing.F) {
	for _, args := range []string{"GET u8 0", "OVERFLOW SAT SET i5 #3 7 INCRBY u63 1 -1", "GET i64 4294967295 GET u0 #1", "OVERFLOW", "SET u8 x 1"} {
		f.Add([]byte(args))
	}
	f.Fuzz(func(t *testing.T, words []byte) {
		c := &Ctx{Store: store.New(), MaxValue: 1 << 10}
		args := append([][]byte{[]byte("bitfield"), []byte("a")}, bytes.Split(words, []byte(" "))...)
		for range 2 {
			bitField(c, args)
			bitFieldRO(c, args)
		}
		if it, _ := c.Store.Get(args[1]); len(it.Value) > c.MaxValue {
			t.Fatalf("%q made %d bytes", words, len(it.Value))
		}
	})
}

// What Redis takes for one of its own numbers does not overflow ours.
func TestFieldsAtTheirLimits(t *testing.T) {
	for _, f := range []fieldType{{true, 1}, {true, 64}, {false, 1}, {false, 63}} {
		lowest, highest := f.limits()
		for _, b := range []int64{math.MinInt64, -1, 0, 1, math.MaxInt64} {
			for _, a := range []int64{lowest, highest} {
				if sum, ok := f.add(a, b, saturates); !ok || sum < lowest || sum > highest {
					t.Errorf("%+v: %d and %d are %d", f, a, b, sum)
				}
			}
		}
	}
}
