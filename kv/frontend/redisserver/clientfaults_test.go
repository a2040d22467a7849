package redisserver_test

import (
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/faultinject"
)

// noRules is the part of a node that faults of clients need.
type noRules struct{ faultinject.Body }

func (noRules) Break([]string) {}

func TestClientFaults(t *testing.T) {
	faults := faultinject.New(faultinject.Options{Node: "n1", Body: noRules{}})
	defer faults.Close()
	eachWay(t, redisserver.Options{ClientFaults: faults}, func(t *testing.T, w *world) {
		for _, test := range []struct{ fault, pipeline, replies, value string }{
			{"lose-reply INCR once", "GET k; INCR k; INCR k", "0 end", "1"},
			{"lose-request INCR once", "GET k; INCR k; INCR k", "0 end", "0"},
			{"uncertain once", "GET k; INCR k; INCR k", "0 UNCERTAIN 2", "2"},
			{"uncertain-lost once", "GET k; INCR k; INCR k", "0 UNCERTAIN 1", "1"},
			{"uncertain", "PING; INCR k; INCR k", "PONG UNCERTAIN UNCERTAIN", "2"},
			{"delay-reply 1ms INCR once", "INCR k; GET k", "1 1", "1"},
			{"lose-reply key k*", "SET other 1; INCR k", "OK end", "1"},
			{"lose-reply client w*", "INCR k; CLIENT SETNAME worker; INCR k", "1 OK end", "2"},
			{"lose-reply INCRBY once", "INCRBY k x; INCRBY k 5", "ERR end", "5"},
			{"lose-reply INCR once", "MULTI; INCR k; EXEC", "OK QUEUED end", "1"},
			{"uncertain-lost INCR once", "MULTI; INCR k; EXEC; INCR k", "OK QUEUED UNCERTAIN 1", "1"},
		} {
			other, p, id := w.dial(t), w.dial(t), kv.RandomHex(8)
			other.send("SET", "k", "0")
			other.want("OK")
			if _, err := faults.Start(faultinject.Order{ID: id, Fault: test.fault}); err != nil {
				t.Fatal(err)
			}
			var pipeline []byte
			for line := range strings.SplitSeq(test.pipeline, ";") {
				pipeline = resp.AppendCommand(pipeline, strings.Fields(line)...)
			}
			p.Write(pipeline)
			for want := range strings.FieldsSeq(test.replies) {
				if want == "end" {
					p.wantEnd()
				} else if got := p.get(); strings.Fields(got)[0] != want {
					t.Fatalf("%s: %q instead of %q", test.fault, got, want)
				}
			}
			if active := len(faults.Heal(id)) > 0; active == strings.HasSuffix(test.fault, "once") {
				t.Errorf("%s: active afterwards: %v", test.fault, active)
			}
			other.send("GET", "k")
			if got := other.get(); got != test.value {
				t.Errorf("%s: k is %s, want %s", test.fault, got, test.value)
			}
		}
	})
}
