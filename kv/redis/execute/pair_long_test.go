//go:build long

package execute

import (
	"bufio"
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/tests/realredis"
)

// startRedis starts a redis-server with the limits of these tests.
func startRedis(t testing.TB) string {
	t.Helper()
	return realredis.Start(t, "--databases", "1", "--proto-max-bulk-len", strconv.Itoa(maxTestValue))
}

// tolerance is how far times may lie apart: two clocks are read one after the
// other, on a machine that may be busy. In ms, and for whole seconds in s.
const (
	toleranceMS      = 8000
	toleranceSeconds = 8
)

// pair executes commands on raftkv and on redis-server and compares.
type pair struct {
	local   *local
	redis   *realredis.Conn
	version int
}

func newPair(redis *realredis.Conn, version int) *pair {
	redis.DoWords("HELLO", strconv.Itoa(version))
	p := &pair{redis: redis, version: version}
	p.flush()
	return p
}

func (p *pair) flush() {
	p.redis.DoWords("FLUSHALL")
	p.local = newLocal()
}

// compare executes a command on both; about says that numbers may differ as
// times do.
func (p *pair) compare(t rapid.TB, about bool, args ...[]byte) {
	t.Helper()
	theirs := p.redis.Do(args...)
	reply := p.local.do(args...)
	if reply.Kind == kv.Error {
		reply.Str = bytes.TrimSuffix(reply.Str, []byte(valueLimitHint))
	}
	ours := resp.AppendReply(nil, &reply, p.version)
	if strings.EqualFold(string(args[0]), "keys") || strings.EqualFold(string(args[0]), "scan") {
		ours, theirs = sorted(t, ours, p.version), sorted(t, theirs, p.version)
	}
	if bytes.Equal(ours, theirs) || about && nearly(ours, theirs, strings.HasPrefix(strings.ToLower(string(args[0])), "p")) {
		return
	}
	t.Errorf("%q\n  raftkv %.300q\n  redis  %.300q", args, ours, theirs)
}

// nearly tells whether two replies are times that differ by the pause between
// two commands.
func nearly(ours, theirs []byte, milliseconds bool) bool {
	limit := float64(toleranceSeconds)
	if milliseconds {
		limit = toleranceMS
	}
	a, errA := strconv.ParseInt(strings.Trim(string(ours), ":\r\n"), 10, 64)
	b, errB := strconv.ParseInt(strings.Trim(string(theirs), ":\r\n"), 10, 64)
	return errA == nil && errB == nil && ours[0] == ':' && theirs[0] == ':' && a >= 0 && b >= 0 && math.Abs(float64(a-b)) <= limit
}

// sorted sorts the elements of arrays: the order of keys is nobody's promise.
func sorted(t rapid.TB, raw []byte, version int) []byte {
	t.Helper()
	r, err := resp.ReadReply(bufio.NewReader(bytes.NewReader(raw)))
	if err != nil {
		t.Fatalf("reply %q: %v", raw, err)
	}
	sortKeys(&r)
	return resp.AppendReply(nil, &r, version)
}

func sortKeys(r *kv.Reply) {
	if len(r.Elems) == 2 && r.Elems[1].Kind == kv.Array { // of SCAN
		sortKeys(&r.Elems[1])
		return
	}
	slices.SortFunc(r.Elems, func(a, b kv.Reply) int { return bytes.Compare(a.Str, b.Str) })
}

// compareState compares all keys with their values and times.
func (p *pair) compareState(t rapid.TB) {
	t.Helper()
	p.compare(t, false, []byte("DBSIZE"))
	p.compare(t, false, []byte("KEYS"), []byte("*"))
	all := p.local.doWords("KEYS", "*")
	for _, key := range all.Elems {
		p.compare(t, false, []byte("GET"), key.Str)
		p.compare(t, true, []byte("PEXPIRETIME"), key.Str)
	}
}
