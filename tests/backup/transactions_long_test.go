//go:build long

package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/backup"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// httpSource is the cluster as a backup sees it. Its requests take time, in which transactions commit.
type httpSource struct{ addr string }

func (h httpSource) Fetch(ctx context.Context, path string, out any) ([]byte, error) {
	body, _, err := h.Open(ctx, h.addr, path)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return nil, json.NewDecoder(body).Decode(out)
}

func (httpSource) Open(ctx context.Context, addr, path string) (io.ReadCloser, bool, error) {
	time.Sleep(rand.N(8 * time.Millisecond))
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, false, err
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		return nil, response.StatusCode < 500, fmt.Errorf("%s: %s", path, text)
	}
	return response.Body, false, nil
}

// sumOfBackup returns the sum of all values in the backup that take writes.
func sumOfBackup(t *testing.T, take func(*backup.Writer) (backup.End, error)) (sum int) {
	t.Helper()
	var file bytes.Buffer
	w, err := backup.NewWriter(&file, backup.Head{})
	if err == nil {
		_, err = take(w)
	}
	if err != nil {
		t.Fatal(err)
	}
	contents, err := backup.Verify(bytes.NewReader(file.Bytes()))
	if err == nil {
		err = backup.Read(&file, contents, (*valueSum)(&sum))
	}
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

type valueSum int

func (s *valueSum) Key(_, value []byte, _ uint8, _ int64, _ bool) error {
	n, err := strconv.Atoi(string(value))
	*s += valueSum(n)
	return err
}

func (*valueSum) Session(uint16, []byte, uint64, int64, []byte) error { return nil }

// Clients transfer money within and between groups while slots move. Every backup of the present and of the past has
// the same total.
func TestBackupsHaveWholeTransactions(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 3, Standalone: true, Flags: []string{cluster.Steady}})
	const total, transfer = 600, "redis.call('decr', KEYS[1]) return redis.call('incr', KEYS[2])"
	accounts, source := []string{"a", "b", "c", "d", "e", "f"}, httpSource{c.At("n1").HTTP}
	c.Eventually("the accounts", func() error {
		r, err := cluster.DoAt(c.At("n1").Standalone, "MSET", "a", "100", "b", "100", "c", "100", "d", "100", "e", "100", "f", "100")
		if err != nil {
			return err
		}
		return r.Err()
	})
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	var transfers atomic.Int64
	for _, id := range c.IDs() {
		conn := cluster.MustDial(t, c.At(id).Standalone)
		clients.Go(func() {
			for ctx.Err() == nil {
				if r, _ := conn.Do("EVAL", transfer, "2", accounts[rand.N(len(accounts))], accounts[rand.N(len(accounts))]); r.Kind == kv.Int {
					transfers.Add(1)
				}
			}
		})
	}
	goesOn := func() {
		want := transfers.Load() + 30
		c.Eventually("more transfers", func() error {
			if n := transfers.Load(); n < want {
				return fmt.Errorf("%d of %d", n, want)
			}
			return nil
		})
	}
	for _, key := range accounts[:3] {
		goesOn()
		cluster.RunWithRetries(t, "slots", "move", "--slots", fmt.Sprint(shard.Slot([]byte(key))), "--to", "2", "--addr", source.addr)
		if sum := sumOfBackup(t, func(w *backup.Writer) (backup.End, error) { return backup.Take(t.Context(), source, w) }); sum != total {
			t.Errorf("a backup has the sum %d", sum)
		}
	}
	goesOn()
	began := time.Now()
	goesOn()
	var targets []backup.RecoveryTarget
	for i := range 8 {
		targets = append(targets, backup.RecoveryTarget{At: began.Add(time.Since(began) * time.Duration(i) / 8)})
	}
	var status wire.Status
	if _, err := source.Fetch(t.Context(), "/v1/status", &status); err != nil {
		t.Fatal(err)
	}
	for back := range uint64(4) { // prepare and resolve steps among them
		targets = append(targets, backup.RecoveryTarget{Group: 2, Before: status.Group(2).Replicas[0].Applied - back})
	}
	stop()
	clients.Wait()
	for _, target := range targets {
		take := func(w *backup.Writer) (backup.End, error) {
			return new(backup.PointInTime).Take(t.Context(), source, w, target)
		}
		if sum := sumOfBackup(t, take); sum != total {
			t.Errorf("the backup of %+v has the sum %d", target, sum)
		}
	}
}

// A transaction is acknowledged at its decision. Over slow links its groups then stay locked for a while, without its writes.
func TestAcknowledgedTransactionIsInBackupsAndSurvivesRecovery(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 3, Standalone: true, Flags: []string{cluster.Steady, "--enable-faults"}})
	status, err := c.Status()
	if err != nil {
		t.Fatal(err)
	}
	coordinator := c.At(status.Group(shard.Controller).Leader)
	source, written := httpSource{coordinator.HTTP}, 0
	cluster.Must(t, "fault", "delay", "60ms", "--addr", source.addr)
	write := func() (sum int) {
		written++
		c.Eventually("an acknowledged write", func() error {
			value := fmt.Sprint(written)
			r, err := cluster.DoAt(coordinator.Standalone, "MSET", "a", value, "b", value, "c", value)
			return cmp.Or(err, r.Err())
		})
		return 3 * written
	}
	for name, take := range map[string]func(*backup.Writer) (backup.End, error){
		"present": func(w *backup.Writer) (backup.End, error) { return backup.Take(t.Context(), source, w) },
		"past": func(w *backup.Writer) (backup.End, error) {
			return new(backup.PointInTime).Take(t.Context(), source, w, backup.RecoveryTarget{At: time.Now()})
		},
	} {
		if want, got := write(), sumOfBackup(t, take); got != want {
			t.Errorf("a backup of the %s has the sum %d, want %d", name, got, want)
		}
	}
	write()
	versions, _, err := backup.Versions(t.Context(), source, "b", 1)
	if err != nil || len(versions) != 1 || versions[0].Value != fmt.Sprint(written) {
		t.Errorf("the history ends with %+v, not with %d: %v", versions, written, err)
	}

	// The DEL follows the reply, so a backup without the transaction must not have it either.
	old, leader := keyLedByAnother(t, c, coordinator.ID) // the resolve step reaches it later than the DEL
	if _, err := cluster.DoAt(coordinator.Standalone, "SET", old, "1000"); err != nil {
		t.Fatal(err)
	}
	before := 3*written + 1000
	write()
	if _, err := cluster.DoAt(c.At(leader).Standalone, "DEL", old); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"a", "b", "c"} {
		versions, _, err := backup.Versions(t.Context(), source, key, 1)
		if err != nil {
			t.Fatal(err)
		}
		target := backup.RecoveryTarget{Group: versions[0].Group, Before: versions[0].Index}
		undo := func(w *backup.Writer) (backup.End, error) {
			return new(backup.PointInTime).Take(t.Context(), source, w, target)
		}
		if sum := sumOfBackup(t, undo); sum != before {
			t.Errorf("the backup before the last write of %s has the sum %d, want %d", key, sum, before)
		}
	}

	write()
	c.KillAll()
	cluster.Must(t, "recover", "--data", c.At("n1").Dir, "--also", c.At("n2").Dir+","+c.At("n3").Dir, "--yes")
	c.Launch("n1")
	c.Eventually("the recovered keys", func() error {
		r, err := cluster.DoAt(c.At("n1").Standalone, "MGET", "a", "b", "c")
		if want := fmt.Sprintf(`["%d" "%[1]d" "%[1]d"]`, written); err == nil && r.String() != want {
			return fmt.Errorf("got %s, want %s", r.String(), want)
		}
		return err
	})
}

// keyLedByAnother returns a key whose group has another leader than the given node, and that leader.
func keyLedByAnother(t *testing.T, c *cluster.Cluster, node string) (key, leader string) {
	status, err := c.Status()
	if err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		key = fmt.Sprint("old", i)
		for _, g := range status.Groups {
			if g.Leader != node && slices.ContainsFunc(g.Slots, func(r shard.Range) bool { return r.Contains(shard.Slot([]byte(key))) }) {
				return key, g.Leader
			}
		}
	}
	t.Fatalf("%s leads all groups", node)
	return "", ""
}
