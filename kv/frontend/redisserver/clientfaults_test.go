package redisserver_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/faultinject"
	"raftkv/shard"
)

// noRules is the part of a node that faults of clients need.
type noRules struct{ faultinject.Body }

func (noRules) Break([]string) {}

var clientFaultCases = []struct{ fault, pipeline, replies, value string }{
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
}

func TestEveryFaultOfClientsHasACase(t *testing.T) {
	tested := make(map[string]bool)
	for _, test := range clientFaultCases {
		tested[strings.Fields(test.fault)[0]] = true
	}
	for _, k := range faultinject.Kinds() {
		if (&faultinject.Fault{Kind: k.Kind}).OfClients() && !tested[string(k.Kind)] {
			t.Errorf("%s: add its effect to kv/frontend/redisserver/clientfaults.go, and a row to clientFaultCases", k.Kind)
		}
	}
}

func TestEveryFaultOfClientsHasItsEffect(t *testing.T) {
	faults := faultinject.New(faultinject.Options{Node: "n1", Body: noRules{}})
	defer faults.Close()
	eachWay(t, redisserver.Options{ClientFaults: faults}, func(t *testing.T, w *world) {
		for _, test := range clientFaultCases {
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

// withFaults is blocks with a function that injects a fault.
func withFaults(t *testing.T, test func(t *testing.T, w *world, faults *faultinject.Set, inject func(line string))) {
	faults := faultinject.New(faultinject.Options{Node: "n1", Body: noRules{}})
	defer faults.Close()
	blocks(t, redisserver.Options{ClientFaults: faults}, func(t *testing.T, w *world) {
		defer faults.Heal("")
		test(t, w, faults, func(line string) {
			if _, err := faults.Start(faultinject.Order{ID: kv.RandomHex(8), Fault: line}); err != nil {
				t.Fatal(err)
			}
		})
	})
}

// eventually waits until a condition holds.
func eventually(t *testing.T, condition string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("never: %s", condition)
		}
	}
}

func TestFaultsHitCommandsThatWait(t *testing.T) {
	withFaults(t, func(t *testing.T, w *world, _ *faultinject.Set, inject func(string)) {
		worker, other := w.dial(t), w.dial(t)
		worker.waits(w, other, "BRPOP jobs 0")
		inject("lose-reply BRPOP once")
		other.send("BRPOP", "idle", "0.001")
		other.get() // a timeout does not spend the fault
		other.sees("LPUSH jobs one", "1")
		worker.wantEnd()
		other.sees("LLEN jobs", "0")

		worker = w.dial(t)
		other.sees("XGROUP CREATE s g $ MKSTREAM", "OK")
		worker.waits(w, other, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >")
		inject("uncertain XREADGROUP once")
		other.sees("XADD s 1-1 a b", "1-1")
		worker.want(string(kv.ErrUncertain) + " (injected fault)")

		g := w.node.Route(shard.Slot([]byte("k"))).Group.(*fakeGroup)
		proposed := g.proposed.Load()
		g.gate.Lock()
		worker.send("INCR", "k")
		eventually(t, "the write waits for its group", func() bool { return g.proposed.Load() > proposed })
		inject("lose-reply INCR once")
		g.gate.Unlock()
		worker.wantEnd()
		other.sees("GET k", "1")
	})
}

func TestDelayHoldsBackOnlyReplies(t *testing.T) {
	withFaults(t, func(t *testing.T, w *world, faults *faultinject.Set, inject func(string)) {
		const commands = 3000 // several turns
		for _, line := range []string{"delay-reply 1h INCR", "delay-reply 1h INCR once"} {
			p, other := w.dial(t), w.dial(t)
			other.sees("SET k 0", "OK")
			inject(line)
			p.Write(bytes.Repeat(resp.AppendCommand(resp.AppendCommand(nil, "PING"), "INCR", "k"), commands))
			p.want("PONG")
			eventually(t, "all commands are executed", func() bool { return other.do("GET", "k") == strconv.Itoa(commands) })
			p.send("INCR", "k")
			eventually(t, "a later command is executed", func() bool { return other.do("GET", "k") == strconv.Itoa(commands+1) })
			p.SetReadDeadline(time.Now().Add(time.Millisecond))
			if early, _ := p.r.Peek(1); len(early) > 0 {
				t.Fatalf("%s: a reply was not delayed", line)
			}
			p.SetReadDeadline(time.Now().Add(patience))
			faults.Heal("")
			for i := 1; i <= commands+1; i++ {
				if p.want(strconv.Itoa(i)); i < commands {
					p.want("PONG")
				}
			}
		}
	})
}

func TestDelaysCombineWithOtherFaults(t *testing.T) {
	withFaults(t, func(t *testing.T, w *world, _ *faultinject.Set, inject func(string)) {
		p := w.dial(t)
		inject("delay-reply 1ms")
		inject("delay-reply 30ms")
		for _, line := range []string{"uncertain once", "uncertain-lost once"} {
			inject(line)
			began := time.Now()
			p.sees("INCR k", string(kv.ErrUncertain)+" (injected fault)")
			if took := time.Since(began); took < 30*time.Millisecond {
				t.Errorf("%s: the reply came after %v", line, took)
			}
		}
		inject("lose-reply once")
		p.send("INCR", "k")
		p.wantEnd()
	})
}

func TestDelayedRepliesAreSentBeforeClosing(t *testing.T) {
	withFaults(t, func(t *testing.T, w *world, _ *faultinject.Set, inject func(string)) {
		p := w.dial(t)
		inject("delay-reply 5ms INCR")
		if got := p.pipeline("INCR|k", "INCR|k", "QUIT"); strings.Join(got, " ") != "1 2 OK" {
			t.Errorf("the replies are %q", got)
		}
		p.wantEnd()
	})
}
