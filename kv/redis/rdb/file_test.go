package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// sampleFile was written by redis-server 7.0.15, with a key of each type and encoding.
func sampleFile(t testing.TB) []byte {
	b, err := os.ReadFile("testdata/redis-7.0.rdb")
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestReadFile(t *testing.T) {
	values, types, others := map[string]string{}, map[string]int{}, []string{}
	err := ReadFile(bytes.NewReader(sampleFile(t)), func(e Entry) error {
		types[e.Type]++
		if e.Type == "string" && string(e.Key) != "volatile" {
			values[fmt.Sprint(e.Database, " ", string(e.Key))] = fmt.Sprint(string(e.Value), " ", e.ExpireAt)
		}
		return nil
	}, func(what string) { others = append(others, what) })
	if err != nil {
		t.Fatal(err)
	}
	if want := map[string]string{
		"0 text": "hello 0", "0 number": "12345 0", "0 negative": "-7 0", "0 big": "3000000000 0", "0 empty": " 0",
		"0 repeated": strings.Repeat("ab", 300) + " 0", "0 later": "x 4102444800123", "0 seconds": "y 4102444800000", "3 other": "db 0",
	}; !maps.Equal(values, want) {
		t.Errorf("the strings are %q, want %q", values, want)
	}
	if want := map[string]int{"string": 10, "list": 1, "set": 3, "zset": 2, "hash": 2, "stream": 1}; !maps.Equal(types, want) {
		t.Errorf("there are %v, want %v", types, want)
	}
	if !slices.Equal(others, []string{"functions"}) {
		t.Errorf("beside keys there are %q", others)
	}
}

// Files of newer servers, made by hand: strings are read, and all else is passed over and named.
func TestReadNewerFiles(t *testing.T) {
	const (
		database = "\xfe\x00"
		text     = "\x00\x01a\x011" // a = 1
		end      = "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
		id       = "0123456789abcdef"
		group    = "\x01\x01g\x01\x01\x01\x01" + id + "12345678\x01\x01\x01c12345678" + "12345678\x01" + id
		stream   = "\x01s\x00\x00\x01\x01\x01\x01\x01\x01\x01"
		produced = "\x01\x01\x01\x01p\x01\x01i\x01\x01\x01\x01"
	)
	for name, test := range map[string]struct{ file, want string }{
		"Redis 8.6":          {"REDIS0013" + database + "\x1a" + stream + group + produced + text + end, "stream s, string a"},
		"metadata of a key":  {"REDIS0013" + database + "\xf3\x01meta\x02\x05\x00" + text + end, "data of modules beside a key, string a"},
		"Redis 8.8":          {"REDIS0014" + database + "\x1b" + "\x01s" + streamOf88 + text + end, "stream s, string a"},
		"an array":           {"REDIS0014" + database + "\x1c\x01r\x02\x01\x05\x01\x00\x01x\x02\x0112345678" + text + end, "array r, string a"},
		"Valkey 9":           {"VALKEY080" + database + "\x16\x01h\x01\x01f\x01v12345678" + text + end, "hash h, string a"},
		"an import of slots": {"VALKEY080\xf3\x01j\x01\x01\x02" + database + text + end, "slots that were on their way to the node, string a"},
		"a later version":    {"REDIS0020" + database + text + end, "string a"},
		"what nobody can know": {"REDIS0020" + database + text + "\x50\x01k" + end, "string a, " +
			"RDB version 20 is not fully supported: cannot decode a value of type 80 near byte 19"},
	} {
		var got []string
		err := ReadFile(strings.NewReader(test.file), func(e Entry) error {
			got = append(got, e.Type+" "+string(e.Key))
			return nil
		}, func(what string) { got = append(got, what) })
		if err != nil {
			got = append(got, err.Error())
		}
		if got := strings.Join(got, ", "); got != test.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestReadFileFindsDamage(t *testing.T) {
	whole := sampleFile(t)
	read := func(b []byte) error {
		return ReadFile(bytes.NewReader(b), func(Entry) error { return nil }, func(string) {})
	}
	for i := 0; i < len(whole); i += 131 {
		if err := read(whole[:i]); !errors.Is(err, ErrDamaged) {
			t.Errorf("%d of %d bytes: %v", i, len(whole), err)
		}
		bad := bytes.Clone(whole)
		if bad[i] ^= 1; read(bad) == nil {
			t.Errorf("byte %d is wrong, and nobody notices", i)
		}
	}
}

func FuzzReadFile(f *testing.F) {
	f.Add(sampleFile(f))
	f.Fuzz(func(_ *testing.T, b []byte) {
		_ = ReadFile(bytes.NewReader(b), func(Entry) error { return nil }, func(string) {}) // it must not panic
	})
}
