package watches

import (
	"fmt"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

// With one copy of each group, most changes also travel between nodes.
func TestCollectionsHaveATypeAndNoValue(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 2, Groups: 2, Copies: 1, Flags: []string{cluster.Steady}})
	own, ctx := c.GoClient(t), cluster.Patient(t)
	types := map[string]string{"a": "hash", "b": "list", "c": "", "d": "zset"}
	write := func() {
		for _, args := range [][]string{{"HINCRBY", "a", "f", "1"}, {"RPUSH", "b", "x"}, {"SET", "c", ""}, {"ZINCRBY", "d", "1", "m"}} {
			if _, err := own.Do(ctx, args...); err != nil {
				t.Fatal(err)
			}
		}
	}
	write()
	sets := 0
	for change, err := range own.Watch(ctx, "", client.WatchOptions{State: true}) {
		if err != nil {
			t.Fatal(err)
		}
		if change.Kind == kv.ChangeCurrent {
			write()
		}
		if change.Kind != kv.ChangeSet {
			continue
		}
		text, _ := change.MarshalJSON()
		inJSON := change.Type == "" || strings.Contains(string(text), fmt.Sprintf(`"type":%q`, change.Type))
		if change.Type != types[change.Key] || change.Value != "" || change.Reason != "" || !inJSON {
			t.Errorf("%+v: %s", change, text)
		}
		sets++
		if sets == 2*len(types) {
			break
		}
	}
}
