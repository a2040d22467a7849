package check

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv/verify/history"
	"raftkv/kv/wire"
	"raftkv/shard"
)

func digests(edit func(n1, n2 *wire.Digest)) map[uint32][]replica {
	make := func(node string) *wire.Digest {
		return &wire.Digest{Node: node, Groups: []wire.GroupDigest{
			{Group: 0, Index: 5, Sum: "0"},
			{Group: 1, Index: 7, Sum: "1", Serving: node == "n1", Slots: []wire.SlotDigest{{Range: shard.Range{0, 99}, State: "owned"}}},
			{Group: 2, Index: 9, Sum: "2", Serving: node == "n2", Slots: []wire.SlotDigest{{Range: shard.Range{100, shard.Slots - 1}, State: "owned"}}},
		}}
	}
	n1, n2 := make("n1"), make("n2")
	edit(n1, n2)
	return byGroup([]wire.Digest{*n1, *n2})
}

func TestInspection(t *testing.T) {
	for name, x := range map[string]struct {
		edit  func(n1, n2 *wire.Digest)
		later string // why nothing can be said yet
		wrong string // the check
	}{
		"equal":      {func(_, _ *wire.Digest) {}, "", ""},
		"behind":     {func(n1, _ *wire.Digest) { n1.Groups[2].Index = 8 }, "group 2", ""},
		"different":  {func(n1, _ *wire.Digest) { n1.Groups[1].Sum = "x" }, "", Replicas},
		"two owners": {func(n1, _ *wire.Digest) { n1.Groups[1].Slots[0].Range[1] = 100 }, "", Ownership},
		// The other group may be about to serve it.
		"frozen":           {func(n1, _ *wire.Digest) { n1.Groups[1].Slots[0].State = "frozen" }, "100 of 16384 slots", ""},
		"an old replica's": {func(_, n2 *wire.Digest) { n2.Groups[1].Slots[0].Range[1] = 100 }, "", ""},
		"nothing":          {func(n1, n2 *wire.Digest) { n1.Groups, n2.Groups = nil, nil }, "no group", ""},
	} {
		groups := digests(x.edit)
		r := &Report{Checks: newChecks()}
		err := aligned(groups)
		if err == nil {
			r.compare(groups)
			err = r.owners(groups)
		}
		if (err == nil) != (x.later == "") || err != nil && !strings.Contains(err.Error(), x.later) {
			t.Errorf("%s: %v, want %q", name, err, x.later)
		}
		for _, check := range []string{Replicas, Ownership} {
			if got := r.check(check).Result == history.Violated; got != (check == x.wrong) {
				t.Errorf("%s: %s is wrong: %v", name, check, got)
			}
		}
	}
}

// There is a verdict although somebody else goes on writing.
func TestInspectionWhileOthersWrite(t *testing.T) {
	var written atomic.Uint64
	c := &cluster{}
	for _, id := range []string{"n1", "n2", "n3"} {
		sum := func(index uint64) wire.Digest {
			return wire.Digest{Node: id, Groups: []wire.GroupDigest{
				{Group: 0, Index: 5},
				{Group: 1, Index: index, Sum: fmt.Sprint(index), Serving: id == "n1", Slots: []wire.SlotDigest{{Range: shard.All, State: "owned"}}},
			}}
		}
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			now, at := written.Add(30), uint64(0)
			switch fmt.Sscan(r.FormValue("index"), &at); {
			case r.URL.Path == "/v1/map":
				json.NewEncoder(w).Encode(shard.Map{})
			case at == 0:
				json.NewEncoder(w).Encode(sum(now))
			case at < now:
				http.Error(w, `{"error":"ERR it is gone"}`, http.StatusConflict)
			default:
				d := sum(at)
				d.Groups = d.Groups[1:]
				json.NewEncoder(w).Encode(d)
			}
		}))
		defer node.Close()
		c.http = append(c.http, node.Listener.Addr().String())
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	r := &Report{Checks: newChecks()}
	r.inspect(ctx, c)
	for _, name := range []string{Replicas, Ownership} {
		if got := r.check(name); got.Result != history.Correct {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestInspectionAsksANewNodeWithTheOnlyCopy(t *testing.T) {
	m := &shard.Map{Epoch: 2}
	for i, id := range []string{"n1", "n2"} {
		held := wire.GroupDigest{Group: uint32(i)}
		if held.Group != shard.Controller {
			held.Slots = []wire.SlotDigest{{Range: shard.All, State: "owned"}}
		}
		answers := map[string]any{"/v1/map": m, "/v1/digest": wire.Digest{Node: id, Groups: []wire.GroupDigest{held}}}
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_ = json.NewEncoder(w).Encode(answers[r.URL.Path])
		}))
		t.Cleanup(node.Close)
		m.Nodes = append(m.Nodes, shard.Node{ID: id, HTTP: node.Listener.Addr().String()})
		m.Groups = append(m.Groups, shard.Group{ID: held.Group, Founded: true, Replicas: []shard.Replica{{ID: id + ".1", Node: id}}})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	r := &Report{Checks: newChecks()}
	r.inspect(ctx, &cluster{http: []string{m.Nodes[0].HTTP}})
	if got := r.check(Ownership); got.Result != history.Correct {
		t.Errorf("%+v", got)
	}
}
