package restore

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"raftkv/kv/redis/database"
)

// opened lists what Open finds in a file.
func opened(t *testing.T, path, pattern string) (got []string, left []Unsupported, err error) {
	t.Helper()
	f, err := Open(path, pattern)
	if err != nil {
		return nil, nil, err
	}
	var mu sync.Mutex
	err = f.Source(func(r Record) error {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, fmt.Sprintf("%s=%s %d", r.Key, r.Value, r.ExpireAt))
		return nil
	})
	slices.Sort(got)
	return got, f.Unsupported, err
}

func TestOpenRDB(t *testing.T) {
	got, left, err := opened(t, "../../redis/rdb/testdata/redis-7.0.rdb", "*e*r*")
	if want := []string{"later=x 4102444800123", "number=12345 0", database.Prefix(3) + "other=db 0"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("it holds %q, %v; want %q", got, err, want)
	}
	var names []string
	for _, l := range left {
		names = append(names, fmt.Sprint(l.Count, " ", l.What))
	}
	if want := []string{"1 functions"}; !slices.Equal(names, want) {
		t.Errorf("it leaves out %q, want %q", names, want)
	}
}

func TestOpenBackup(t *testing.T) {
	got, _, err := opened(t, "../../../tests/stored/format-1.backup", "ttl:[12]")
	if want := []string{"ttl:1=later-1 2208988800000", "ttl:2=later-2 2208988800000"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("it holds %q, %v; want %q", got, err, want)
	}
}

// A file is read several times, which standard input cannot be.
func TestOpenStandardInput(t *testing.T) {
	if _, err := Open("-", ""); err == nil || !strings.Contains(err.Error(), "cannot restore from standard input") {
		t.Error(err)
	}
}
