//go:build long

package execute

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv/redis/resp"
	"raftkv/tests/realredis"
)

// ofStreams are the templates of commands on streams. Those that make something are there several times.
var ofStreams = []string{
	"XADD <skey> <newid> f <value>", "XADD <skey> <newid> f <value>", "XADD <skey> 5-* f <value> g <value>", "XADD <skey> 5-* f 1",
	"XADD <skey> 5-* f 1", "XADD <skey> <trim> <newid> f 1",
	"XADD <skey> NOMKSTREAM <newid> f <value>", "XADD <skey> <newid> f 1 g", "XADD <skey> <trim> <trim> 9-* f 1", "XTRIM <skey> <trim>",
	"XDEL <skey> <id> <id>", "XLEN <skey>",
	"XRANGE <skey> <edge> <edge>", "XRANGE <skey> - + COUNT <count>", "XREVRANGE <skey> <edge> <edge> COUNT <count>",
	"XREVRANGE <skey> + - BAD", "XSETID <skey> <highid>", "XSETID <skey> <highid> <setid>",
	"XREAD STREAMS <skey> <from>", "XREAD COUNT <count> STREAMS {t}a {t}b <from> <from>", "XREAD <readopt> STREAMS <skey> 0",
	"XGROUP CREATE <skey> <group> <from> MKSTREAM", "XGROUP CREATE <skey> <group> 0 MKSTREAM",
	"XGROUP CREATE <skey> <group> 0 <groupopt>", "XGROUP SETID <skey> <group> <from>", "XGROUP SETID <skey> <group> 0 <groupopt>",
	"XGROUP DESTROY <skey> <group>", "XGROUP DELCONSUMER <skey> <group> <consumer>", "XGROUP BAD <skey> <group>", "XGROUP DESTROY <skey>",
	"XREADGROUP GROUP <group> <consumer> STREAMS <skey> >", "XREADGROUP GROUP <group> <consumer> COUNT <count> STREAMS <skey> >",
	"XREADGROUP GROUP <group> <consumer> COUNT 1 STREAMS {t}a {t}a > >",
	"XREADGROUP GROUP <group> <consumer> <readopt> STREAMS <skey> <from>",
	"XREADGROUP GROUP <group> <consumer> COUNT 2 STREAMS {t}a {t}b 0 >", "XREADGROUP COUNT 1 COUNT 1 STREAMS <skey> >",
	"XACK <skey> <group> <id> <id>", "XPENDING <skey> <group>", "XPENDING <skey> <group> <edge> <edge> <count>",
	"XPENDING <skey> <group> IDLE <idle> - + 10 <consumer>", "XPENDING <skey> <group> - +",
	"XCLAIM <skey> <group> <consumer> <idle> <id> <id>", "XCLAIM <skey> <group> <consumer> <idle> 5-0 5-1 <claimopt> <claimopt>",
	"XAUTOCLAIM <skey> <group> <consumer> <idle> <edge>",
	"XAUTOCLAIM <skey> <group> <consumer> 0 - COUNT <count> JUSTID", "XINFO STREAM <skey>", "XINFO STREAM <skey> FULL COUNT <count>",
	"XINFO STREAM <skey> BAD", "XINFO GROUPS <skey>", "XINFO CONSUMERS <skey> <group>",
	"<other>",
}

func init() {
	for word, of := range map[string][]string{
		"skey": {"{t}a", "{t}a", "{t}a", "{t}b"}, "group": {"g", "g", "g", "h"}, "consumer": {"ann", "bob"},
		"idle":  {"0", "0", "-1", "5000000", "x"},
		"newid": {"1", "1-1", "2-*", "0-*", "5-*", "6-7", "0", "-", "1-2-3", "1-2-*", "x", "7-18446744073709551615"},
		"id":    {"1", "1-1", "5", "5-1", "5-2", "5-3", "6-7", "+"},
		"edge":  {"-", "-", "+", "+", "5", "5-1", "(5-1", "(5", "(0-0", "(-", "(18446744073709551615-18446744073709551615", "x", "("},
		"from":  {"0", "0", "5", "5-1", "$", ">", "9", "-", "x"},
		"trim": {"MAXLEN 2", "MAXLEN = 3", "MAXLEN 0", "MAXLEN -1", "MAXLEN x", "MINID 5-1", "MINID = 2", "MINID x", "MAXLEN ~ 50",
			"MAXLEN ~ 0", "MAXLEN 1 LIMIT 1", "MAXLEN ~ 1 LIMIT -1", "LIMIT 1"},
		"highid":   {"9-9", "9-9", "x"},
		"setid":    {"ENTRIESADDED 70", "ENTRIESADDED 1", "ENTRIESADDED -1", "MAXDELETEDID 5-1", "MAXDELETEDID 99", "BAD"},
		"readopt":  {"NOACK", "COUNT 1", "COUNT x", "GROUP g ann", "BLOCK x", "BLOCK -1", "BAD"},
		"groupopt": {"ENTRIESREAD 2", "ENTRIESREAD -1", "ENTRIESREAD -2", "ENTRIESREAD", "BAD"},
		"claimopt": {"FORCE", "FORCE", "JUSTID", "IDLE 9000000", "IDLE x", "TIME 1", "RETRYCOUNT 7", "LASTID 5-2", "LASTID x", "BAD"},
		"other": {"TYPE {t}a", "DEL {t}b", "SET {t}b 1", "COPY {t}a {t}b REPLACE", "RENAME {t}a {t}b", "GET {t}a", "LPUSH {t}b 1",
			"SORT {t}a", "SCAN 0 TYPE stream MATCH *a"},
	} {
		choices[word] = of
	}
}

func (p *pair) compareTimeless(t rapid.TB, args [][]byte) {
	t.Helper()
	again := func(raw []byte) string {
		r, err := resp.ReadReply(bufio.NewReader(bytes.NewReader(raw)))
		if err != nil {
			t.Fatalf("reply %q: %v", raw, err)
		}
		r = timeless(string(args[0]), r)
		return string(resp.AppendReply(nil, &r, p.version))
	}
	reply := p.local.do(args...)
	if ours, theirs := again(resp.AppendReply(nil, &reply, p.version)), again(p.redis.Do(args...)); ours != theirs {
		t.Fatalf("%q\n  raftkv %.1500q\n  redis  %.1500q", args, ours, theirs)
	}
}

func (p *pair) compareLine(t rapid.TB, format string, values ...any) {
	t.Helper()
	p.compareTimeless(t, bytes.Fields(fmt.Appendf(nil, format, values...)))
}

func TestRandomStreamsLikeRedis(t *testing.T) {
	socket := startRedis(t)
	for _, version := range []int{2, 3} {
		p := newPair(realredis.Dial(t, socket), version)
		rapid.Check(t, func(rt *rapid.T) {
			p.flush()
			if rapid.Bool().Draw(rt, "in use") {
				for _, line := range []string{"XGROUP CREATE {t}a g 0 MKSTREAM", "XADD {t}a 5-0 f 1", "XADD {t}a 5-1 f 1", "XADD {t}a 5-2 f 1",
					"XREADGROUP GROUP g ann COUNT 2 STREAMS {t}a >"} {
					p.compareLine(rt, "%s", line)
				}
			}
			for range rapid.IntRange(10, 60).Draw(rt, "commands") {
				p.compareTimeless(rt, drawFrom(rt, ofStreams))
			}
			p.compareLine(rt, "XINFO STREAM {t}a FULL COUNT 0")
			p.compareLine(rt, "XINFO STREAM {t}b FULL COUNT 0")
		})
	}
}

// A large stream lies in many nodes. It is the same as Redis's, also when each has restored what the other has dumped, and
// when commands make it again.
func TestLargeStreamLikeRedis(t *testing.T) {
	p := newPair(realredis.Dial(t, startRedis(t)), 3)
	numbers := rand.New(rand.NewPCG(1, 2))
	p.compareLine(t, "XGROUP CREATE s g 0 MKSTREAM")
	p.compareLine(t, "XGROUP CREATE s \xff\xff $")
	p.exchangeStream(t) // while it is empty
	for i := 1; i <= 700; i++ {
		p.compareLine(t, "XADD s %d-%d %s %s", i*i*i, numbers.Uint64(), []string{"a", "a", "b"}[i%3], strings.Repeat("v", 1+numbers.IntN(100)))
		if i%5 == 0 {
			p.compareLine(t, "XREADGROUP GROUP %s c%d COUNT 7 STREAMS s >", []string{"g", "\xff\xff"}[i%2], numbers.IntN(9))
			p.compareLine(t, "XAUTOCLAIM s g c%d 0 %d COUNT 3", numbers.IntN(9), numbers.IntN(i*i*i))
			p.compareLine(t, "XREVRANGE s %d - COUNT 3", numbers.IntN(i*i*i))
		}
	}
	p.compareLine(t, "XADD s 9999999999-0 a %s", strings.Repeat("v", 1<<14-6)) // its length in a listpack is an odd case
	p.compareLine(t, "XGROUP DELCONSUMER s g c3")
	p.compareLine(t, "XINFO STREAM s FULL COUNT 0")

	before := p.local.wholeStream()
	s, _ := p.local.ctx.stream([]byte("s"))
	other := newLocal()
	var chunks [][]byte
	s.Main.Chunks(4096, func(chunk []byte) bool {
		chunks = append(chunks, chunk)
		return true
	})
	AddStreamCommands([]byte("s"), chunks, func(words ...[]byte) { other.do(words...) })
	if other.wholeStream() != before {
		t.Error("commands make another stream of it")
	}

	p.compareLine(t, "XTRIM s MAXLEN 450")
	p.exchangeStream(t)
	p.compareLine(t, "XGROUP DESTROY s \xff\xff")
	p.compareLine(t, "XINFO STREAM s FULL COUNT 0")
	p.compareLine(t, "DEL s")
	for range 100 { // what it has left goes bit by bit
		p.local.doWords("DBSIZE")
	}
	if left := p.local.ctx.Store.Bytes(); left != 0 {
		t.Errorf("%d bytes are left of no key", left)
	}
}

func (p *pair) exchangeStream(t *testing.T) {
	t.Helper()
	before := p.local.wholeStream()
	p.exchange(t, "s")
	p.compareLine(t, "XINFO STREAM s FULL COUNT 0")
	if p.local.wholeStream() != before {
		t.Error("the stream has changed by DUMP and RESTORE")
	}
}
