package execute

import (
	"bufio"
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
)

// flat writes the lines of a reply in order.
func flat(t rapid.TB, raw []byte) []byte {
	t.Helper()
	if _, err := resp.ReadReply(bufio.NewReader(bytes.NewReader(raw))); err != nil {
		t.Fatalf("reply %q: %v", raw, err)
	}
	lines := bytes.Split(raw, []byte("\r\n"))
	slices.SortFunc(lines[1:], bytes.Compare)
	return bytes.Join(lines, []byte(" "))
}

// Whoever removes what a scan returns in the end has removed all.
func TestScanWhileItShrinks(t *testing.T) {
	for _, c := range []struct {
		add, remove, scan string
		more              int // words of each element beside its name
	}{{"SADD", "SREM", "SSCAN", 0}, {"HSET", "HDEL", "HSCAN", 1}, {"ZADD", "ZREM", "ZSCAN", 1}} {
		l := newLocal()
		const size = 1000
		for i := range size {
			words := []string{c.add, "k", strconv.Itoa(i)}
			if c.more > 0 {
				words = append(words, strconv.Itoa(i))
			}
			l.doWords(words...)
		}
		seen := 0
		for cursor := "0"; seen == 0 || cursor != "0"; {
			r := l.doWords(c.scan, "k", cursor, "COUNT", "10")
			cursor = string(r.Elems[0].Str)
			for i := 0; i < len(r.Elems[1].Elems); i += 1 + c.more {
				seen += int(l.do([]byte(c.remove), []byte("k"), r.Elems[1].Elems[i].Str).Int)
			}
		}
		if seen != size {
			t.Errorf("%s returned %d of %d elements", c.scan, seen, size)
		}
	}
}

// Whatever is written as a score is the same number when it is read again, and printed as by Redis 7.2.
func TestScoresKeepTheirValue(t *testing.T) {
	l := newLocal()
	score := func(text string) string {
		l.doWords("ZADD", "z", text, "m")
		return string(l.doWords("ZSCORE", "z", "m").Str)
	}
	rapid.Check(t, func(t *rapid.T) {
		x := rapid.Float64().Draw(t, "score")
		if got, err := strconv.ParseFloat(score(strconv.FormatFloat(x, 'g', -1, 64)), 64); err != nil || got != x {
			t.Errorf("%v became %v", x, got)
		}
	})
	for text, want := range map[string]string{
		"5.737954276309432": "5.737954276309432", "5470000000000000": "5470000000000000", "1700000000123456789": "1700000000123456768",
		"4611686018427387904": "4611686018427387904", "1e22": "1e+22",
	} {
		if got := score(text); got != want {
			t.Errorf("%s became %s, not %s", text, got, want)
		}
	}
}

// What Redis 7.0 says otherwise than 7.2.
func TestRepliesOfRedis72(t *testing.T) {
	l := newLocal()
	l.doWords("ZADD", "z", "1", "a", "2", "b")
	l.doWords("RPUSH", "l", "a")
	for command, want := range map[string]string{
		"ZRANK z b WITHSCORE": "*2\r\n:1\r\n,2\r\n", "ZREVRANK z b WITHSCORE": "*2\r\n:0\r\n,2\r\n", "ZRANK z x WITHSCORE": "_\r\n", "ZRANK z a BAD": "-ERR syntax error\r\n",
		"LPOS l a RANK -9223372036854775808": "-ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807\r\n",
	} {
		reply := l.doWords(strings.Fields(command)...)
		if got := string(resp.AppendReply(nil, &reply, 3)); got != want {
			t.Errorf("%s: %q, not %q", command, got, want)
		}
	}
}

// What a key holds is the same as JSON, whichever node has answered.
func TestJSON(t *testing.T) {
	l := newLocal()
	l.doWords("ZADD", "zset", "1.5", "a", "inf", "b")
	l.doWords("HSET", "hash", "a", "1", "b", "2")
	l.doWords("RPUSH", "list", "a", "b")
	for kind, want := range map[string]string{
		"zset": `[{"member":"a","score":1.5},{"member":"b","score":"inf"}]`, "hash": `{"a":"1","b":"2"}`, "list": `["a","b"]`,
	} {
		here := l.do(ReadCommand(kind, []byte(kind))...)
		there, err := resp.ReadReply(bufio.NewReader(bytes.NewReader(resp.AppendReply(nil, &here, 3))))
		if err != nil {
			t.Fatal(err)
		}
		for _, reply := range []kv.Reply{here, there} {
			if got, text := JSON(kind, &reply); string(got) != want || !text {
				t.Errorf("%s: %s, not %s", kind, got, want)
			}
		}
	}
}
