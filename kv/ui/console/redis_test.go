package console

import (
	"net"
	"strings"
	"testing"

	"raftkv/kv/client"
	"raftkv/kv/redis/command"
)

// The console names redis-cli for all that the client does not send.
func TestCommandsForOwnConnections(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := client.New(client.Options{Addrs: []string{l.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, words := range [][]string{{"MULTI"}, {"BLPOP", "jobs", "0"}} {
		_, err := c.Do(t.Context(), words...)
		if refused, ok := asReplyError(err); !ok || !needsOwnConnection(refused) {
			t.Errorf("%s: %v", words[0], err)
		}
	}
}

func TestOnlyCommandsOnSeveralSlotsNeedAStandalonePort(t *testing.T) {
	remote := &task{Console: New(Options{})}
	for line, want := range map[string]bool{
		"SET a 1": false, "MSET {a}1 1 {a}2 2": false, "MSET": false, "EVAL x 9 a": false, "CLUSTER INFO": false,
		"MSET a 1 b 2": true, "EVAL x 2 a b": true, "SORT a BY w*": true,
	} {
		words := strings.Fields(line)
		if got := remote.needsStandalone(command.Lookup([]byte(words[0])), words); got != want {
			t.Errorf("%s: %v", line, got)
		}
	}
	if got := onHostOf("192.0.2.1:7001", "127.0.0.1:6001"); got != "192.0.2.1:6001" {
		t.Errorf("the standalone port of a remote node is %s", got)
	}
}
