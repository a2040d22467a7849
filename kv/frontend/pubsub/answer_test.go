package pubsub

import (
	"bytes"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
)

func TestMergeIgnoresInvalidParts(t *testing.T) {
	count := func(n int64) kv.Reply { return kv.ArrayReply(kv.BulkString("a"), kv.IntReply(n)) }
	refusal := kv.ErrorReply("ERR 'pubsub' cannot be forwarded from another node")
	for line, c := range map[string]struct {
		parts []kv.Reply
		want  string
	}{
		"PUBSUB NUMPAT":   {[]kv.Reply{listOf([]string{"a*"}), listOf([]string{"a*", "b*"}), refusal}, ":2\r\n"},
		"PUBSUB NUMSUB a": {[]kv.Reply{count(1), refusal, listOf([]string{"a"}), count(2)}, "*2\r\n$1\r\na\r\n:3\r\n"},
		"PUBSUB CHANNELS": {[]kv.Reply{listOf(nil), refusal, listOf([]string{"a"})}, "*1\r\n$1\r\na\r\n"},
	} {
		merged := Merge(bytes.Fields([]byte(line)), c.parts)
		if got := string(resp.AppendReply(nil, &merged, 2)); got != c.want {
			t.Errorf("%s: %q, want %q", line, got, c.want)
		}
	}
}
