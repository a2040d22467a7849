package redisserver_test

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/resp"
	"raftkv/tests/cluster"
)

const smallBudget = 2 << 20

// withBudget runs a test on servers with a small budget, all of which must be free at the end.
func withBudget(t *testing.T, fn func(t *testing.T, w *world, memory *budget.Budget)) {
	for way, noLoops := range map[string]bool{"loops": false, "goroutines": true} {
		t.Run(way, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0") // unlike with eachWay, a goroutine sees that its client has left
			if err != nil {
				t.Fatal(err)
			}
			memory := budget.New(smallBudget)
			fn(t, serve(t, l, redisserver.Options{Memory: memory, NoEventLoops: noLoops}), memory)
			awaitUsage(t, memory, "no credit", func(u budget.Usage) bool { return u.Total() == 0 && u.Waiting == 0 })
		})
	}
}

func awaitUsage(t *testing.T, memory *budget.Budget, what string, holds func(budget.Usage) bool) {
	t.Helper()
	cluster.Eventually(t, what, func() error {
		if u := memory.Usage(); !holds(u) {
			return fmt.Errorf("the usage is %+v", u)
		}
		return nil
	})
}

func awaitWaiting(t *testing.T, memory *budget.Budget, clients int64) {
	t.Helper()
	awaitUsage(t, memory, "clients that wait", func(u budget.Usage) bool { return u.Waiting == clients })
}

// exhaust takes the share and the overdraft of a kind, as other clients would.
func exhaust(t *testing.T, memory *budget.Budget, kind budget.Kind) (release func()) {
	t.Helper()
	awaitUsage(t, memory, "the end of earlier commands", func(u budget.Usage) bool { return u.Used[kind] == 0 })
	overdraft, share := memory.Open(nil), memory.Open(nil)
	overdraft.Set(kind, smallBudget)
	share.Set(kind, smallBudget)
	return func() { overdraft.Close(); share.Close() }
}

// fillList gives the key {k}list 2,000 elements.
func (p *peer) fillList() {
	p.send(append([]string{"RPUSH", "{k}list"}, strings.Fields(strings.Repeat("element ", 2000))...)...)
	p.want("2000")
}

func TestLargeRepliesWaitForCreditAndSmallOnesDoNot(t *testing.T) {
	const script = "redis.call('INCR', KEYS[2]) return redis.call('LRANGE', KEYS[1], 0, -1)"
	withBudget(t, func(t *testing.T, w *world, memory *budget.Budget) {
		small := w.dial(t)
		small.fillList()
		small.send("SET", "{k}text", strings.Repeat("element ", 20_000))
		small.want("OK")
		for _, commands := range [][][]string{
			{{"LRANGE", "{k}list", "0", "-1"}},
			{{"GET", "{k}text"}},
			{{"MGET", "{k}text", "{k}none"}},
			{{"SET", "{k}x", "1"}, {"LRANGE", "{k}list", "0", "-1"}},
			{{"MULTI"}, {"LRANGE", "{k}list", "0", "-1"}, {"EXEC"}},
			{{"EVAL", script, "2", "{k}list", "{k}runs"}},
			{{"EVAL", "return 1", "1", "{k}list"}, {"EVAL", script, "2", "{k}list", "{k}runs"}},
			{{"LPOP", "{k}list", "2000"}},
		} {
			runs, p, release := small.text("GET", "{k}runs"), w.dial(t), exhaust(t, memory, budget.Replies)
			for _, command := range commands {
				p.send(command...)
			}
			awaitWaiting(t, memory, 1)
			small.says("SET {k}small 1", "+OK")
			if small.text("GET", "{k}runs") != runs || small.do("LLEN", "{k}list") != small.do("EVAL", "return 2000", "0") {
				t.Errorf("%v has had an effect without credit", commands)
			}
			release()
			var last string
			for range commands {
				last = p.get()
			}
			if strings.Count(last, "element") < 2000 {
				t.Errorf("%v: %.100s", commands, last)
			}
		}
		small.send("GET", "{k}runs")
		small.want("2")
	})
}

func TestPipelineOfSmallReadsNeedsNoCredit(t *testing.T) {
	withBudget(t, func(t *testing.T, w *world, memory *budget.Budget) {
		p, value := w.dial(t), strings.Repeat("v", 10_000)
		p.says("SET k "+value, "+OK")
		defer exhaust(t, memory, budget.Replies)()
		p.Write(bytes.Repeat(resp.AppendCommand(nil, "GET", "k"), 200))
		for range 200 {
			p.want(value)
		}
	})
}

func TestNothingIsPoppedForClientThatHasLeftWhileItWaited(t *testing.T) {
	withBudget(t, func(t *testing.T, w *world, memory *budget.Budget) {
		other := w.dial(t)
		other.fillList()
		for _, pipeline := range []string{
			"LPOP {k}list 2000\r\n", "BLMPOP 0 1 {k}list LEFT COUNT 0\r\n", "LRANGE {k}list 0 -1\r\nINCR {k}n\r\nLPOP {k}list\r\n",
		} {
			p, release := w.dial(t), exhaust(t, memory, budget.Replies)
			p.Write([]byte(pipeline))
			awaitWaiting(t, memory, 1)
			p.CloseWrite()
			other.ping()
			release()
			if strings.HasPrefix(pipeline, "LRANGE") {
				p.get()
				p.want("1") // the client may still read
			}
			if got := p.get(); !strings.HasPrefix(got, "BUSY") {
				t.Errorf("%q: %.100s", pipeline, got)
			}
			other.send("LLEN", "{k}list")
			other.want("2000")
		}
	})
}

func TestBlockedReadOutlastsTheTimeoutForCredit(t *testing.T) {
	memory := budget.New(smallBudget)
	eachWay(t, redisserver.Options{Memory: memory, WriteTimeout: patience / 200}, func(t *testing.T, w *world) {
		p, blocked := w.dial(t), w.dial(t)
		p.do("XADD", "s", "1", "f", strings.Repeat("v", 40_000))
		release := exhaust(t, memory, budget.Replies)
		blocked.send("XREAD", "BLOCK", "0", "STREAMS", "s", "0")
		awaitWaiting(t, memory, 1)
		p.says("XRANGE s - +", "-BUSY")
		release()
		if got := blocked.get(); len(got) < 40_000 {
			t.Errorf("XREAD: %.100s", got)
		}
	})
}

func TestLargeInputIsNotReadWithoutCredit(t *testing.T) {
	value := strings.Repeat("v", 1<<20)
	queued := bytes.Repeat(resp.AppendCommand(nil, "SET", "k", value[:1000]), 1000)
	withBudget(t, func(t *testing.T, w *world, memory *budget.Budget) {
		for replies, input := range map[int][]byte{
			1:    resp.AppendCommand(nil, "SET", "k", value),
			1002: []byte("MULTI\r\n" + string(queued) + "EXEC\r\n"),
		} {
			p, small, release, before := w.dial(t), w.dial(t), exhaust(t, memory, budget.Input), w.Stats.BytesIn.Load()
			var writer sync.WaitGroup
			writer.Go(func() { p.Write(input) })
			awaitWaiting(t, memory, 1)
			small.says("SET k 1", "+OK")
			if read := w.Stats.BytesIn.Load() - before; read > 2*budget.Free {
				t.Errorf("%d bytes were read", read)
			}
			release()
			for range replies - 1 {
				p.get()
			}
			if got := p.get(); !strings.Contains(got, "OK") {
				t.Errorf("the last reply is %.100s", got)
			}
			writer.Wait()
		}
	})
}

// Each client needs more than the whole budget, and reads nothing until it has sent everything.
func TestClientsThatExceedTheBudgetAllFinish(t *testing.T) {
	const n = 6000
	key, value := strings.Repeat("k", 1000), strings.Repeat("v", 1500)
	pipeline := bytes.Repeat(resp.AppendCommand(nil, "GET", key), n)
	withBudget(t, func(t *testing.T, w *world, _ *budget.Budget) {
		w.dial(t).says("SET "+key+" "+value, "+OK")
		var clients sync.WaitGroup
		for range 3 {
			p := w.dial(t)
			p.tcp.SetWriteBuffer(64 << 10)
			clients.Go(func() {
				if _, err := p.Write(pipeline); err != nil {
					t.Error(err)
					return
				}
				for range n {
					p.want(value)
				}
			})
		}
		clients.Wait()
	})
}

func TestBlockedClientHoldsNoCredit(t *testing.T) {
	withBudget(t, func(t *testing.T, w *world, _ *budget.Budget) {
		p := w.dial(t)
		p.Write(append(resp.AppendCommand(nil, "SET", "{k}x", strings.Repeat("v", 1<<20)), "BLPOP {k}none 0\r\n"...))
		p.want("OK")
	})
}

func TestIdleClientGivesItsBufferBack(t *testing.T) {
	withBudget(t, func(t *testing.T, w *world, _ *budget.Budget) {
		w.dial(t).says("SET k "+strings.Repeat("v", 50_000), "+OK")
	})
}

func TestSubscribersShareMessagesAndSlowThePublisher(t *testing.T) {
	const subscribers, messages = 10, 60
	message := strings.Repeat("m", 100_000)
	withBudget(t, func(t *testing.T, w *world, memory *budget.Budget) {
		all := make([]*peer, subscribers)
		for i := range all {
			all[i] = w.dial(t)
			all[i].tcp.SetReadBuffer(64 << 10)
			all[i].send("SUBSCRIBE", "news")
			all[i].want("[subscribe news 1]")
		}
		publisher := w.dial(t)
		var clients sync.WaitGroup
		clients.Go(func() {
			for range messages {
				publisher.send("PUBLISH", "news", message)
				publisher.want(fmt.Sprint(subscribers))
			}
		})
		awaitWaiting(t, memory, 1)
		if used := memory.Usage().Used[budget.Pushes]; used > memory.MaxPushes() {
			t.Errorf("the messages take %d bytes", used)
		}
		w.dial(t).says("PUBLISH other x", ":0")
		for _, p := range all {
			clients.Go(func() {
				for range messages {
					p.want("[message news " + message + "]")
				}
			})
		}
		clients.Wait()
	})
}

// The other node queues the messages of all channels until a batch is delivered.
func TestStalledSubscriberHoldsUpNoMessagesOfOtherNodes(t *testing.T) {
	batch := bytes.Repeat(resp.AppendCommand(nil, "PUBLISH", "news", strings.Repeat("m", 100_000)), 200)
	withBudget(t, func(t *testing.T, w *world, _ *budget.Budget) {
		stalled, healthy := w.dial(t), w.dial(t)
		stalled.tcp.SetReadBuffer(64 << 10)
		stalled.send("SUBSCRIBE", "news")
		stalled.want("[subscribe news 1]")
		healthy.send("SUBSCRIBE", "other")
		healthy.want("[subscribe other 1]")
		began := time.Now()
		if err := w.DeliverMessages(resp.AppendCommand(batch, "PUBLISH", "other", "x")); err != nil || time.Since(began) > 2*time.Second {
			t.Errorf("the batch took %v: %v", time.Since(began), err)
		}
		healthy.want("[message other x]")
		stalled.Close()
	})
}

// A client that is owed the reply of a write stays, though it stalls while others wait. An upload that stalls does not.
func TestOnlyStalledClientsWithoutPendingWritesAreClosed(t *testing.T) {
	withBudget(t, func(t *testing.T, w *world, memory *budget.Budget) {
		value := strings.Repeat("v", 1<<20)
		other, reader, uploader := w.dial(t), w.dial(t), w.dial(t)
		other.send("SET", "{k}big", value)
		other.want("OK")
		// The credit of that SET would pass for the upload's.
		awaitUsage(t, memory, "a trimmed buffer", func(u budget.Usage) bool { return u.Used[budget.Input] == 0 })
		reader.tcp.SetReadBuffer(64 << 10)
		counter := "n"
		for w.of(counter) == w.of("{k}big") { // another group executes the write before the reads are answered
			counter += "n"
		}
		reader.Write([]byte(strings.Repeat("GET {k}big\r\n", 20) + "INCR " + counter + "\r\n"))
		uploader.Write(resp.AppendCommand(nil, "SET", "k", value)[:100_000])
		awaitUsage(t, memory, "credit", func(u budget.Usage) bool { return u.Used[budget.Replies] >= 1<<20 && u.Used[budget.Input] > 1<<20 })
		writes, reads := memory.Open(nil), memory.Open(nil)
		input, replies := writes.Request(budget.Input, smallBudget, func() {}), reads.Request(budget.Replies, smallBudget, func() {})
		cluster.Eventually(t, "a closed upload", func() error {
			memory.CloseStalled(time.Now().Add(2 * budget.StallTimeout))
			if w.Clients() == 3 {
				return errors.New("all are connected")
			}
			return nil
		})
		input.End()
		replies.End()
		writes.Close()
		reads.Close()
		for range 20 {
			reader.want(value)
		}
		reader.want("1")
	})
}
