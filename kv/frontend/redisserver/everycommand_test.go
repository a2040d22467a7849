package redisserver_test

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/shard/agreed"
)

// sampleStore is a store on which the sample of one command runs.
type sampleStore struct{ execute.Ctx }

func (s *sampleStore) do(line string) kv.Reply {
	args := bytes.Fields([]byte(line))
	reply := execute.Run(&s.Ctx, command.Lookup(args[0]), args)
	return reply.Clone()
}

// contents returns the values and deadlines of the keys that samples use.
func (s *sampleStore) contents() (out string) {
	for key := range strings.FieldsSeq("a b c d e") {
		out += fmt.Sprintln(string(s.do("dump "+key).Str), s.do("pexpiretime "+key).Int)
	}
	return out
}

// eachSample calls test for each command on data, with its sample and an empty store.
func eachSample(t *testing.T, test func(spec *command.Spec, sample string, s *sampleStore)) {
	for _, spec := range command.All() {
		if !spec.OnStore || !spec.OnKeys() || slices.Contains(untried, spec.Name) {
			continue
		}
		s := &sampleStore{execute.Ctx{Store: store.New(), MaxValue: 1 << 20, Level: agreed.NewestLevel}}
		s.Store.Advance(1, 1)
		func() {
			defer func() {
				if cause := recover(); cause != nil {
					t.Errorf("%s panics: check its arity, and its entry in functions (kv/redis/execute/functions.go): %v", spec.Name, cause)
				}
			}()
			test(spec, strings.Join(sampleOf(spec), " "), s)
		}()
	}
}

func TestEveryCommandRefusesOtherTypes(t *testing.T) {
	anyType := []string{"mget", "mset", "msetex", "msetnx", "psetex", "set", "setex", "setnx"}
	eachSample(t, func(spec *command.Spec, sample string, s *sampleStore) {
		if spec.Group == "generic" || slices.Contains(anyType, spec.Name) {
			return
		}
		other := "hash"
		if spec.Group == other {
			other = "list"
		}
		for key := range strings.FieldsSeq("a b c d e") {
			s.do(fmt.Sprintf(filled[other], key, "5"))
		}
		before := s.contents()
		if reply := s.do(sample); !bytes.HasPrefix(reply.Str, []byte("WRONGTYPE")) || s.contents() != before {
			t.Errorf("%q on a %s must answer WRONGTYPE and change nothing, got %s: check its sample and the group in its row, "+
				"and open a collection with onKey (kv/redis/execute/functions.go)", sample, other, reply)
		}
	})
}

// largeCount is the number of elements or bytes that fillLarge adds to a value. It is above agreed.FreeData.
const largeCount = 300

func (s *sampleStore) fillLarge(group, key string) {
	s.do(fmt.Sprintf(cmp.Or(filled[group], "set %s %s"), key, "5"))
	add := map[string]string{
		"hash": "hset %s f%d v", "list": "rpush %s %d", "set": "sadd %s m%d", "sorted-set": "zadd %s 1 m%d", "geo": "zadd %s 1 m%d",
		"stream": "xadd %s 1-%d f v",
	}[group]
	if add == "" {
		s.do("append " + key + " " + strings.Repeat("abcde", largeCount/5))
		return
	}
	for i := range largeCount {
		s.do(fmt.Sprintf(add, key, i))
	}
}

func TestEveryCommandDeclaresItsWrites(t *testing.T) {
	eachSample(t, func(spec *command.Spec, sample string, s *sampleStore) {
		for _, key := range []string{"a", "b"} {
			s.do(fmt.Sprintf(cmp.Or(filled[spec.Group], "set %s %s"), key, "5"))
		}
		before := s.contents()
		if reply := s.do(sample); reply.Kind == kv.Error {
			t.Errorf("%q answers %s: add a valid call to samples (kv/frontend/redisserver/databases_test.go)", sample, reply)
		}
		if !spec.Write() && s.contents() != before {
			t.Errorf("%q changes data: give it the flag write in its row (kv/redis/command/table.go)", sample)
		}
	})
}

// eachLargeSample is eachSample on large values. It runs again with larger numbers, since an argument may decide the growth.
func eachLargeSample(t *testing.T, test func(spec *command.Spec, sample string, s *sampleStore)) {
	for _, number := range []string{" 1 ", " 5000 "} {
		eachSample(t, func(spec *command.Spec, sample string, s *sampleStore) {
			s.fillLarge(spec.Group, "a")
			s.fillLarge(spec.Group, "b")
			test(spec, strings.TrimSpace(strings.ReplaceAll(sample+" ", " 1 ", number)), s)
		})
	}
}

func TestEveryCommandLimitsItsStrings(t *testing.T) {
	eachLargeSample(t, func(_ *command.Spec, sample string, s *sampleStore) {
		s.MaxValue = max(len(s.do("get a").Str), largeCount)
		s.do(sample)
		if len(s.do("get a").Str) > s.MaxValue {
			t.Errorf("%q lengthens a string beyond Ctx.MaxValue: return tooLong instead (kv/redis/execute)", sample)
		}
	})
}

func TestEveryCommandDeclaresItsCost(t *testing.T) {
	eachLargeSample(t, func(spec *command.Spec, sample string, s *sampleStore) {
		size := func() (n int64) {
			for _, key := range bytes.Fields([]byte("a b c d e")) {
				if it, found := s.Store.Get(key); found {
					n += s.Store.Size(key, it, 1<<30)
				}
			}
			return n
		}
		sizeBefore, before := size(), s.do("get a")
		reply := s.do(sample)
		used := s.Used
		if len(reply.Elems) >= largeCount && used.Reply == 0 {
			t.Errorf("%q returns a whole collection: call reserve first (kv/redis/execute/budget.go)", sample)
		}
		if size()-sizeBefore >= largeCount && used.Data == 0 {
			t.Errorf("%q stores much more than its arguments: call charge first (kv/redis/execute/budget.go)", sample)
		}
		grows := size()-sizeBefore >= largeCount || before.Kind != kv.Error && len(s.do("get a").Str) > len(before.Str)
		if grows && !spec.DenyOOM() && spec.Name != "xreadgroup" { // as in Redis, consumers may go on when memory is full
			t.Errorf("%q adds data: give it the flag denyoom in its row (kv/redis/command/table.go)", sample)
		}
		if (used.Data > 0 || used.Reply >= largeCount*agreed.ElementSize) && !execute.Amplifies(spec) {
			t.Errorf("%q calls charge or reserve: add it to outputs (kv/redis/execute/estimate.go)", sample)
		}
		if after := s.do("get a"); len(after.Str) >= largeCount && !bytes.Equal(after.Str, before.Str) && !spec.Rewrites {
			t.Errorf("%q writes a whole string again: add it to rewrites (kv/redis/command/table.go)", sample)
		}
	})
}
