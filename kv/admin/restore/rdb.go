package restore

import (
	"bufio"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"raftkv/kv/redis/database"
	"raftkv/kv/redis/rdb"
	"raftkv/kv/redis/store"
)

// openRDB reads a file that begins as an RDB file. If no commands follow, only one key at a time is in memory.
func (f *File) openRDB(path string) error {
	commands := false
	err := withReader(path, func(in *bufio.Reader) (err error) {
		commands, err = f.readRDB(in, func(rdb.Entry) { f.Keys++ })
		return err
	})
	if err != nil {
		return err
	}
	if commands {
		f.Keys, f.Unsupported = 0, nil
		s := newEmulator(f)
		if err := s.load(path, true, true); err != nil {
			return err
		}
		return s.finish()
	}
	f.Source = func(fn func(Record) error) error {
		c := newDatabase(0) // at time 0 nothing is due: the cluster decides that
		return withReader(path, func(in *bufio.Reader) error {
			return rdb.ReadFile(in, func(e rdb.Entry) error {
				if unsupportedReason(&e) != "" || isEmpty(&e) {
					return nil
				}
				if e.Type == "string" {
					return fn(Record{Key: storedKey(e.Database, e.Key), Value: e.Value, ExpireAt: e.ExpireAt})
				}
				key := []byte("x")
				c.Load(key, store.KindOf(e.Type), e.Elements, 0)
				it, _ := c.Store.Get(key)
				it.ExpireAt = e.ExpireAt
				err := eachRecord(storedKey(e.Database, e.Key), it, c.Chunks(key, it, 0, collectionChunkBytes), fn)
				if c.Store.Delete(key); c.Store.Bytes() > 4<<20 { // the B-tree nodes of deleted collections
					c = newDatabase(0)
				}
				return err
			}, func(string) {})
		})
	}
	return nil
}

// replicationMark is what `redis-cli --rdb -` leaves after the file if the server sends it without using its disk.
var replicationMark = regexp.MustCompile(`^[0-9a-f]{40}$`)

// readRDB passes on the keys that can be restored, notes all else, and reports whether commands follow.
func (f *File) readRDB(in *bufio.Reader, fn func(rdb.Entry)) (commands bool, err error) {
	err = rdb.ReadFile(in, func(e rdb.Entry) error {
		if why := unsupportedReason(&e); why != "" {
			f.noteUnsupported(why, append([]byte{}, e.Key...))
		} else if !isEmpty(&e) {
			fn(e)
		}
		return checkName(e.Database, e.Key)
	}, func(what string) { f.noteUnsupported(what, nil) })
	if err != nil {
		return false, err
	}
	next, err := peek(in, 41)
	switch {
	case err != nil || len(next) == 0 || replicationMark.Match(next):
		return false, err
	case next[0] != '*' && next[0] != '#':
		return false, errors.New("invalid data after the RDB preamble: expected AOF commands; check the file with redis-check-aof")
	}
	return true, nil
}

// unsupportedReason describes a key that raftkv cannot hold, or returns "".
func unsupportedReason(e *rdb.Entry) string {
	switch {
	case e.Database >= database.Count:
		return missingDatabase(e.Database)
	case store.KindOf(e.Type).String() != e.Type:
		return e.Type
	case len(e.Key)+len(e.Value) > maxArgument, slices.ContainsFunc(e.Elements, func(x rdb.Element) bool { return len(x.Name)+len(x.Value) > maxArgument }):
		return fmt.Sprintf("values above %d MiB", maxArgument>>20)
	}
	return ""
}

func missingDatabase(db int) string { return fmt.Sprintf("keys of database %d", db) }

// isEmpty reports a collection without elements, which Redis skips when it loads a file.
func isEmpty(e *rdb.Entry) bool { return e.Type != "string" && len(e.Elements) == 0 }

// checkName refuses a name that would be taken for a key of another database.
func checkName(db int, key []byte) error {
	if db == 0 && database.IsReserved(key) {
		return fmt.Errorf("%.40q is not a valid key in database 0: "+
			"its prefix is reserved for internal use", key)
	}
	return nil
}

// storedKey returns the name that a cluster stores for a key of a database.
func storedKey(db int, key []byte) []byte { return append([]byte(database.Prefix(db)), key...) }
