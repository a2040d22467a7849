package limits

import (
	"bytes"
	"strings"
	"testing"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
)

// A refusal counts keys and their bytes as the client does.
func TestRefusalsCountAsClientsDo(t *testing.T) {
	streams := func(n int) string { return "XREAD BLOCK 0 STREAMS" + strings.Repeat(" s", n) + strings.Repeat(" 0", n) }
	for line, want := range map[string]string{
		streams(MaxKeys):     "",
		streams(MaxKeys + 1): "ERR 'xread' has 16385 keys, the limit is 16384: split it",
		"GET " + database.Prefix(3) + strings.Repeat("k", 100):   "ERR a key of 'get' has 100 bytes, the limit is 94",
		"SORT l STORE " + strings.Repeat("k", 100):               "",
		"SORT l STORE " + strings.Repeat("k", 101):               "ERR a key of 'sort' has 101 bytes, the limit is 100",
		"GEORADIUS g 0 0 1 km STORE " + strings.Repeat("k", 101): "ERR a key of 'georadius' has 101 bytes, the limit is 100",
	} {
		args := bytes.Fields([]byte(line))
		if got := (Sizes{MaxKey: 100, MaxValue: 1 << 20}).Check(command.Parse(args)); string(got) != want {
			t.Errorf("%.20q: %q, want %q", line, got, want)
		}
	}
}
