//go:build long

package clients

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"raftkv/tests/cluster"
)

// A consumer waits at one node for what is added at another, in both protocols. Backups of both forms bring the stream
// back with what is pending, beside the other types.
func TestStreams(t *testing.T) {
	c, ctx := cluster.Start(t, cluster.Options{Standalone: true, Flags: []string{cluster.Steady}}), cluster.Patient(t)
	at := func(node, protocol int) *redis.Client {
		rdb := redis.NewClient(&redis.Options{Addr: c.At(c.IDs()[node]).Standalone, Protocol: protocol, ReadTimeout: -1})
		t.Cleanup(func() { _ = rdb.Close() })
		return rdb
	}
	must := func(cmd redis.Cmder) {
		t.Helper()
		if err := cmd.Err(); err != nil {
			t.Fatal(cmd.Name(), ": ", err)
		}
	}
	rdb := at(0, 3)
	must(rdb.XGroupCreateMkStream(ctx, "orders", "ship", "$"))
	for _, protocol := range []int{2, 3} {
		worker, got := at(protocol-1, protocol), make(chan string, 1)
		go func() {
			got <- fmt.Sprint(worker.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "ship", Consumer: "ann", Streams: []string{"orders", ">"}}).Result())
		}()
		c.Eventually("the consumer waits", func() error {
			if info := worker.Info(ctx, "clients").Val(); !strings.Contains(info, "blocked_clients:1") {
				return fmt.Errorf("%s", info)
			}
			return nil
		})
		must(rdb.XAdd(ctx, &redis.XAddArgs{Stream: "orders", ID: fmt.Sprint(protocol), Values: []string{"item", "tea"}}))
		if got, want := <-got, fmt.Sprintf("[{orders [{%d-0 map[item:tea]", protocol); !strings.HasPrefix(got, want) {
			t.Errorf("RESP%d: %s, want %s", protocol, got, want)
		}
	}
	answer, err := http.Get("http://" + c.At("n1").HTTP + "/v1/kv/orders")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if got, _ := io.ReadAll(answer.Body); string(got) != `[{"id":"2-0","fields":{"item":"tea"}},{"id":"3-0","fields":{"item":"tea"}}]`+"\n" {
		t.Errorf("over HTTP: %s", got)
	}

	for range 100 { // several chunks of a backup
		must(rdb.XAdd(ctx, &redis.XAddArgs{Stream: "orders", Values: []string{"note", strings.Repeat("n", 2000)}}))
	}
	must(rdb.XGroupCreateMkStream(ctx, "empty", "idle", "0"))
	must(rdb.RPush(ctx, "list", "a", "b"))
	must(rdb.ZAdd(ctx, "scores", redis.Z{Score: 1.5, Member: "a"}))
	state := func() string {
		return fmt.Sprint(rdb.XRange(ctx, "orders", "-", "+"), rdb.XPending(ctx, "orders", "ship"), rdb.XInfoGroups(ctx, "orders"), rdb.XInfoGroups(ctx, "empty"),
			rdb.LRange(ctx, "list", 0, -1), rdb.ZRangeWithScores(ctx, "scores", 0, -1))
	}
	before := state()
	for _, format := range [][]string{nil, {"--format", "resp"}} {
		file := filepath.Join(t.TempDir(), "backup")
		cluster.Must(t, append([]string{"backup", file, "--data", c.Dir()}, format...)...)
		must(rdb.XAck(ctx, "orders", "ship", "2-0"))
		must(rdb.Del(ctx, "empty", "list", "scores"))
		cluster.Must(t, "restore", file, "--data", c.Dir(), "--replace")
		if after := state(); after != before {
			t.Errorf("restored by %v: %.300s, was %.300s", format, after[max(len(after)-300, 0):], before[len(before)-300:])
		}
	}
}
