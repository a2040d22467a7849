package compare

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/redis/clusterreply"
	"raftkv/kv/redis/resp"
	"raftkv/shard"
)

const (
	// pageSize is how many keys, or elements of a key, are asked for at a time.
	pageSize       = 1000
	requestTimeout = time.Minute
)

// Server is one server, or all masters of a Redis Cluster. It is for one goroutine at a time.
type Server struct {
	Addr    string
	masters []*master
	owner   [shard.Slots]int16 // index in masters

	lacksFieldDeadlines bool // it has no HPTTL, like Redis before 7.4
}

type master struct {
	*nodeclient.Conn
	db int // that is selected
}

// Dial connects to a server, and if that is a node of a cluster, to its masters. What it returns must be closed.
func Dial(how nodeclient.Redis, addr string) (*Server, error) {
	first, err := how.Dial(addr)
	if err != nil {
		return nil, err
	}
	s := &Server{Addr: addr, masters: []*master{{Conn: first}}}
	info, err := s.masters[0].do(0, "INFO", "cluster")
	if err == nil && strings.Contains(string(info.Str), "cluster_enabled:1") {
		err = s.findMasters(how)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Server) findMasters(how nodeclient.Redis) error {
	ranges, err := s.masters[0].do(0, "CLUSTER", "SLOTS")
	if err != nil {
		return err
	}
	table, err := clusterreply.ParseSlots(ranges, s.Addr)
	if err != nil {
		return fmt.Errorf("%s: %w", s.Addr, err)
	}
	s.Close()
	s.masters, s.owner = nil, table.Owner
	for _, addr := range table.Addrs {
		c, err := how.Dial(addr)
		if err != nil {
			return err
		}
		s.masters = append(s.masters, &master{Conn: c})
	}
	covered := len(slices.DeleteFunc(table.Owner[:], func(at int16) bool { return at < 0 }))
	if covered != shard.Slots {
		return fmt.Errorf("cannot compare all keys: the cluster at %s serves only %d of %d slots", s.Addr, covered, shard.Slots)
	}
	return nil
}

// Close closes all connections.
func (s *Server) Close() {
	for _, m := range s.masters {
		m.Close()
	}
}

// selectDB selects a database. False: the server has no such one, as in a cluster.
func (m *master) selectDB(db int) (bool, error) {
	if db == m.db {
		return true, nil
	}
	r, err := m.Do(requestTimeout, []string{"SELECT", strconv.Itoa(db)})
	if err != nil {
		return false, fmt.Errorf("%s: %w", m.Addr, err)
	}
	if r.Kind != kv.Error {
		m.db = db
	}
	return db == m.db, nil
}

// do sends one command. An error reply fails the comparison.
func (m *master) do(db int, command ...string) (r kv.Reply, err error) {
	switch selected, err := m.selectDB(db); {
	case err != nil:
		return r, err
	case !selected:
		return r, fmt.Errorf("cannot compare database %d: %s refuses SELECT; "+
			"connect to a standalone (non-cluster) port as a user with access to that database",
			db, m.Addr)
	}
	if r, err = m.Do(requestTimeout, command); err == nil && r.Kind == kv.Error {
		err = kv.ReplyError(r.Str)
	}
	if err != nil {
		return r, fmt.Errorf("%s: %s: %w", m.Addr, command[0], err)
	}
	return r, nil
}

var databaseLine = regexp.MustCompile(`(?m)^db(\d+):`)

// scan calls fn with all keys of all databases, a page at a time.
func (s *Server) scan(ctx context.Context, fn func(db int, keys []string) error) error {
	for _, m := range s.masters {
		info, err := m.do(m.db, "INFO", "keyspace")
		if err != nil {
			return err
		}
		dbs := []int{0}
		for _, line := range databaseLine.FindAllSubmatch(info.Str, -1) {
			if db, _ := strconv.Atoi(string(line[1])); db > 0 {
				dbs = append(dbs, db)
			}
		}
		for _, db := range dbs {
			if err := m.scan(ctx, db, fn); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *master) scan(ctx context.Context, db int, fn func(db int, keys []string) error) error {
	for cursor := "0"; ctx.Err() == nil; {
		r, err := m.do(db, "SCAN", cursor, "COUNT", strconv.Itoa(pageSize))
		if err != nil {
			return err
		}
		if len(r.Elems) != 2 {
			return fmt.Errorf("%s: SCAN returned a malformed reply", m.Addr)
		}
		var keys []string
		for _, key := range r.Elems[1].Elems {
			keys = append(keys, string(key.Str))
		}
		if cursor = string(r.Elems[0].Str); len(keys) > 0 {
			err = fn(db, keys)
		}
		if err != nil || cursor == "0" {
			return err
		}
	}
	return ctx.Err()
}

// query is a command about a key, with a handler for its reply that may return further queries.
type query struct {
	key     string
	command []string
	onReply func(kv.Reply) []query
	// onUnsupported, if set, is called instead if the server lacks the command.
	onUnsupported func()
}

// runQueries pipelines queries, and those that their handlers return. If the server lacks the database, no handler is
// called.
func (s *Server) runQueries(db int, all []query) error {
	for len(all) > 0 {
		byMaster := make([][]query, len(s.masters))
		for _, q := range all {
			at := s.owner[shard.Slot([]byte(q.key))]
			byMaster[at] = append(byMaster[at], q)
		}
		all = nil
		for at, some := range byMaster {
			more, err := s.masters[at].pipeline(db, some)
			if err != nil {
				return err
			}
			all = append(all, more...)
		}
	}
	return nil
}

func (m *master) pipeline(db int, some []query) (more []query, failed error) {
	if has, err := m.selectDB(db); !has || len(some) == 0 {
		return nil, err
	}
	var wire []byte
	for _, q := range some {
		wire = resp.AppendCommand(wire, q.command...)
	}
	err := m.Pipeline(requestTimeout, wire, len(some), func(i int, r kv.Reply) {
		if r.Kind == kv.Error && some[i].onUnsupported != nil && isUnsupported(kv.ReplyError(r.Str)) {
			some[i].onUnsupported()
			return
		}
		if r.Kind == kv.Error && !isConcurrentChange(kv.ReplyError(r.Str)) {
			failed = fmt.Errorf("%s: %s failed for key %q: %w", m.Addr, some[i].command[0], some[i].key, kv.ReplyError(r.Str))
			return
		}
		more = append(more, some[i].onReply(r)...)
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m.Addr, err)
	}
	return more, failed
}

// isConcurrentChange reports whether an error means that the key has changed since its TYPE was read.
func isConcurrentChange(err kv.ReplyError) bool {
	return err.Code() == "WRONGTYPE" || err.Code() == "NOGROUP" || err == "ERR no such key"
}

// missing returns those keys that the server lacks.
func (s *Server) missing(db int, keys []string) ([]string, error) {
	there := make(map[string]bool, len(keys))
	var all []query
	for _, key := range keys {
		note := func(r kv.Reply) []query { there[key] = r.Int > 0; return nil }
		all = append(all, query{key: key, command: []string{"EXISTS", key}, onReply: note})
	}
	err := s.runQueries(db, all)
	return slices.DeleteFunc(keys, func(key string) bool { return there[key] }), err
}
