package compare

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/lockrecord"
)

// none is the type of a key that is not there.
const none = "none"

// value is the digest of a key.
type value struct {
	server    *Server
	key, kind string
	expires   time.Time // by this machine's clock; zero: never
	// fieldExpires has the deadlines of those fields of a hash that have one.
	fieldExpires map[string]time.Time
	// elementHashes has a hash of each element, with its index where order matters. It is a set because scans may
	// return an element twice.
	elementHashes map[[16]byte]struct{}
	unreadable    bool // it has a type of a module, or has changed its type meanwhile
}

// read returns the values of keys.
func (s *Server) read(db int, keys []string) ([]*value, error) {
	out := make([]*value, len(keys))
	var all []query
	for i, key := range keys {
		v := &value{server: s, key: key, kind: none}
		out[i], all = v, append(all, v.newQuery(v.onType, "TYPE", key), v.newQuery(v.onTTL, "PTTL", key))
	}
	return out, s.runQueries(db, all)
}

func (v *value) newQuery(take func(kv.Reply) []query, command ...string) query {
	return query{key: v.key, command: command, onReply: func(r kv.Reply) []query {
		if r.Kind == kv.Error {
			v.unreadable = true
			return nil
		}
		return take(r)
	}}
}

// add notes an element.
func (v *value) add(words ...[]byte) {
	var all []byte
	for _, w := range words {
		all = append(append(strconv.AppendInt(all, int64(len(w)), 10), ':'), w...)
	}
	if v.elementHashes == nil {
		v.elementHashes = make(map[[16]byte]struct{})
	}
	sum := sha256.Sum256(all)
	v.elementHashes[[16]byte(sum[:])] = struct{}{}
}

func (v *value) onTTL(r kv.Reply) []query {
	if r.Int >= 0 {
		v.expires = deadlineIn(r.Int)
	}
	return nil
}

func deadlineIn(ms int64) time.Time { return time.UnixMilli(time.Now().UnixMilli() + ms) }

func (v *value) onType(r kv.Reply) []query {
	switch v.kind = string(r.Str); v.kind {
	case none:
	case "string":
		return []query{v.newQuery(v.onString, "GET", v.key)}
	case "list":
		return v.list(0)
	case "hash":
		return v.scan("HSCAN", "0", 2)
	case "set":
		return v.scan("SSCAN", "0", 1)
	case "zset":
		return v.scan("ZSCAN", "0", 2)
	case "stream":
		return append(v.entries(), v.newQuery(v.onStreamInfo, "XINFO", "STREAM", v.key), v.newQuery(v.onGroups, "XINFO", "GROUPS", v.key))
	default:
		v.unreadable = true
	}
	return nil
}

func (v *value) onString(r kv.Reply) []query {
	if len(r.Str) >= 16 && bytes.HasPrefix(r.Str, []byte("HYLL")) { // PFCOUNT of Redis leaves its result in bytes 8 to 15
		v.add(r.Str[:8], r.Str[16:])
	} else {
		v.add(lockrecord.Revoke([]byte(v.key), r.Str)) // as a restore does
	}
	return nil
}

func (v *value) list(from int) []query {
	return []query{v.newQuery(func(r kv.Reply) []query {
		for i, e := range r.Elems {
			v.add(strconv.AppendInt(nil, int64(from+i), 10), e.Str)
		}
		if len(r.Elems) < pageSize {
			return nil
		}
		return v.list(from + pageSize)
	}, "LRANGE", v.key, strconv.Itoa(from), strconv.Itoa(from+pageSize-1))}
}

// scan reads elements that have one word or two.
func (v *value) scan(name, cursor string, words int) []query {
	return []query{v.newQuery(func(r kv.Reply) (more []query) {
		if len(r.Elems) != 2 {
			v.unreadable = true
			return nil
		}
		for all := r.Elems[1].Elems; len(all) >= words; all = all[words:] {
			last := all[words-1].Str
			if name == "ZSCAN" { // releases print the same score differently; adding 0 makes 0 of -0
				score, _ := strconv.ParseFloat(string(last), 64)
				last = fmt.Append(nil, score+0)
			}
			v.add(all[0].Str, last)
		}
		if name == "HSCAN" {
			more = v.fieldDeadlines(r.Elems[1].Elems)
		}
		if next := string(r.Elems[0].Str); next != "0" {
			more = append(more, v.scan(name, next, words)...)
		}
		return more
	}, name, v.key, cursor, "COUNT", strconv.Itoa(pageSize))}
}

// entries reads those of a stream.
func (v *value) entries() []query {
	return v.byID(func(from string) []string {
		return []string{"XRANGE", v.key, from, "+", "COUNT", strconv.Itoa(pageSize)}
	}, "-", 2, func(entry []kv.Reply) {
		words := [][]byte{[]byte("entry"), entry[0].Str}
		for _, w := range entry[1].Elems {
			words = append(words, w.Str)
		}
		v.add(words...)
	})
}

// byID reads rows that begin with the id of an entry and have some columns.
func (v *value) byID(command func(from string) []string, from string, columns int, take func([]kv.Reply)) []query {
	return []query{v.newQuery(func(r kv.Reply) []query {
		for _, row := range r.Elems {
			if v.unreadable = v.unreadable || len(row.Elems) < columns; v.unreadable {
				return nil
			}
			take(row.Elems)
		}
		if len(r.Elems) < pageSize {
			return nil
		}
		return v.byID(command, "("+string(r.Elems[len(r.Elems)-1].Elems[0].Str), columns, take)
	}, command(from)...)}
}

func (v *value) onStreamInfo(r kv.Reply) []query {
	v.add([]byte("last"), field(r, "last-generated-id"))
	return nil
}

// onGroups records the position of each consumer group, and queries its pending entries with their owners.
func (v *value) onGroups(r kv.Reply) (more []query) {
	for _, g := range r.Elems {
		name := field(g, "name")
		v.add([]byte("group"), name, field(g, "last-delivered-id"))
		pending := func(from string) []string {
			return []string{"XPENDING", v.key, string(name), from, "+", strconv.Itoa(pageSize)}
		}
		more = append(more, v.byID(pending, "-", 2, func(row []kv.Reply) { v.add([]byte("pending"), name, row[0].Str, row[1].Str) })...)
	}
	return more
}

// field returns the text behind a name in a flat map.
func field(r kv.Reply, name string) []byte {
	for i := 0; i+1 < len(r.Elems); i += 2 {
		if string(r.Elems[i].Str) == name {
			return r.Elems[i+1].Str
		}
	}
	return nil
}
