package redisserver_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"raftkv/kv/frontend/redisserver"
)

func TestBusyOnlyAfterTheAdmissionTimeout(t *testing.T) {
	for wait, want := range map[time.Duration][2]string{
		redisserver.AdmissionTimeout:     {"1", "[q v]"},
		redisserver.AdmissionTimeout + 1: {"BUSY", "(nil)"},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		w := serve(t, plainListener{l}, redisserver.Options{})
		w.SetAdmissionWait(wait)
		p := w.dial(t)
		p.send("RPUSH", "q", "v")
		if got := p.get(); !strings.HasPrefix(got, want[0]) {
			t.Errorf("after %v: %s", wait, got)
		}
		p.sees("BLPOP q 0.001", want[1])
		p.ping()
	}
}
