package backup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/snapshot"
	"raftkv/tests/seeded"
)

// sample writes a backup of two parts whose frames are interleaved, and of one interrupted part.
func sample(t *testing.T) []byte {
	t.Helper()
	var file bytes.Buffer
	w, err := NewWriter(&file, Head{Cluster: "c"})
	if err != nil {
		t.Fatal(err)
	}
	half, _ := part(t, []byte("half"))
	if _, err := w.Part().Write(half[:len(half)/2]); err != nil {
		t.Fatal(err)
	}
	var end End
	var left [][]byte
	var to []*PartWriter
	for i, key := range []string{"a", "b"} {
		b, p := part(t, []byte(key))
		p.Group, p.Number = uint32(i+1), uint32(i+1)
		end.Parts = append(end.Parts, p)
		left, to = append(left, b), append(to, w.Part())
	}
	for len(left[0])+len(left[1]) > 0 {
		for i := range left {
			n := min(50, len(left[i]))
			if _, err := to[i].Write(left[i][:n]); err != nil {
				t.Fatal(err)
			}
			left[i] = left[i][n:]
		}
	}
	if _, err := w.Close(end); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func part(t *testing.T, key []byte) ([]byte, Part) {
	t.Helper()
	slot := shard.Slot(key)
	slots := []shard.Range{{slot, slot}}
	meta, err := json.Marshal(fsm.BackupMeta{Slots: slots})
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	w := snapshot.NewWriter(&b, snapshot.Header{}, meta, nil)
	w.Slot(slot, 0, 0)
	w.Key(key, []byte("of "+string(key)), 0, 7, 0, 0)
	w.Session("client", 3, 5, []byte("+OK\r\n"))
	if _, err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), Part{Slots: slots, Keys: 1, Sessions: 1}
}

// collector notes what it gets.
type collector struct {
	mu  sync.Mutex
	got []string
}

func (c *collector) Key(key, value []byte, _ uint8, expireAt int64, _ bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.got = append(c.got, fmt.Sprintf("%s=%s until %d", key, value, expireAt))
	return nil
}

func (c *collector) Session(_ uint16, id []byte, seq uint64, active int64, reply []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.got = append(c.got, fmt.Sprintf("%s at %d, %d: %q", id, seq, active, reply))
	return nil
}

func TestReadSkipsInterruptedParts(t *testing.T) {
	file := sample(t)
	contents, err := Verify(bytes.NewReader(file))
	if err != nil || contents.Keys != 2 || contents.Sessions != 2 || contents.Cluster != "c" {
		t.Fatalf("%+v, %v", contents, err)
	}
	var c collector
	if err := Read(bytes.NewReader(file), contents, &c); err != nil {
		t.Fatal(err)
	}
	slices.Sort(c.got)
	session := `client at 3, 5: "+OK\r\n"`
	if want := []string{"a=of a until 7", "b=of b until 7", session, session}; !slices.Equal(c.got, want) {
		t.Errorf("it holds %q, want %q", c.got, want)
	}
}

// Whatever byte is another one or missing, the file is refused. The seed selects the bytes.
func TestVerifyFindsAllDamage(t *testing.T) {
	const stride = 41
	file := sample(t)
	for i := seeded.Rand(t).IntN(stride); i < len(file); i += stride {
		bad := bytes.Clone(file)
		bad[i] ^= 1 << (i % 8)
		if _, err := Verify(bytes.NewReader(bad)); !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrForeign) {
			t.Fatalf("byte %d of %d is wrong: %v", i, len(file), err)
		}
		if _, err := Verify(bytes.NewReader(file[:i])); !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrForeign) {
			t.Fatalf("%d of %d bytes: %v", i, len(file), err)
		}
	}
	if _, err := Verify(bytes.NewReader(append(file, 0))); !errors.Is(err, ErrDamaged) {
		t.Errorf("with a byte more: %v", err)
	}
}

// An end that is whole, but claims what is not so, is refused as well.
func TestVerifyComparesPartsWithTheEnd(t *testing.T) {
	for name, spoil := range map[string]func(*Part){
		"fewer keys":    func(p *Part) { p.Keys++ },
		"a lacking one": func(p *Part) { p.Number = 9 },
		"no such slot":  func(p *Part) { p.Slots = []shard.Range{{5, 20000}} },
	} {
		var file bytes.Buffer
		w, err := NewWriter(&file, Head{})
		if err != nil {
			t.Fatal(err)
		}
		b, p := part(t, []byte("a"))
		if _, err := w.Part().Write(b); err != nil {
			t.Fatal(err)
		}
		spoil(&p)
		if _, err := w.Close(End{Parts: []Part{p}}); err != nil {
			t.Fatal(err)
		}
		if _, err := Verify(&file); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestVerifyRefusesNewerFormats(t *testing.T) {
	text := []byte(`{"format":2}`)
	file := append(frame{kind: kindHead}.append([]byte(magic), text), text...)
	if _, err := Verify(bytes.NewReader(file)); !errors.Is(err, ErrNewer) {
		t.Error(err)
	}
}

func FuzzVerify(f *testing.F) {
	f.Add([]byte(magic))
	f.Fuzz(func(_ *testing.T, b []byte) {
		_, _ = Verify(bytes.NewReader(b)) // it must not panic
	})
}
