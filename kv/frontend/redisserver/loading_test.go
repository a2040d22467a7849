package redisserver_test

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/frontend/redisserver"
)

// Clients of a node that is starting are answered at once, and served over the same connection
// when it does.
func TestLoadingResponder(t *testing.T) {
	const loading = "LOADING 1 of 2"
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	responder := redisserver.NewLoadingResponder(t.Context(), l, true, func() kv.ReplyError { return "LOADING 1 of 2" })
	t.Cleanup(responder.Wait)
	w := &world{addr: l.Addr().String()}
	idle, busy := w.dial(t), w.dial(t)
	fmt.Fprint(idle, "PING\r\n*2\r\n$3\r\nGET\r\n$1\r\na\r\n")
	idle.want(loading)
	idle.want(loading)
	idle.send("INFO")
	if got := idle.get(); !strings.Contains(got, "loading:1") {
		t.Errorf("INFO is answered %q", got)
	}
	for _, handshake := range [][]string{{"AUTH", "app", "x"}, {"HELLO", "3"}, {"SENTINEL", "masters"}} {
		p := w.dial(t)
		p.send(handshake...)
		p.wantEnd()
	}
	fmt.Fprint(busy, "*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nPI")
	busy.want(loading)
	serve(t, responder, redisserver.Options{})
	idle.send("PING")
	for idle.get() == loading { // until the server has begun
		idle.send("PING")
	}
	fmt.Fprint(busy, "NG\r\n") // of a command that the responder has begun to read
	busy.want(loading)
	for _, p := range []*peer{idle, busy, w.dial(t)} {
		p.ping()
	}
}
