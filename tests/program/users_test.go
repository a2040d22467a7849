package program

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

// Users with a name of their own use all that the user default does, as far as their role goes.
func TestUsersByName(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Flags: []string{"--password", "sesame"}})
	n := c.At("n1")
	conn := cluster.MustDial(t, n.Redis)
	defer conn.Close()
	for _, line := range []string{"AUTH sesame", "ACL SETUSER chief on >open allkeys +@all", "ACL SETUSER clerk on >shut allkeys +@write"} {
		if r, err := conn.Do(strings.Fields(line)...); err != nil || r.Err() != nil {
			t.Fatal(line, r.String(), err)
		}
	}

	t.Setenv("RAFTKV_PASSWORD", "open")
	if _, errs, code := run(t, "balance", "off", "--addr", n.HTTP); code != 1 || !strings.Contains(errs, "RAFTKV_USER") {
		t.Errorf("another's password: exit code %d, %s", code, errs)
	}
	t.Setenv("RAFTKV_USER", "chief")
	ok(t, "balance", "off", "--addr", n.HTTP)
	ok(t, "bench", "--addr", n.Redis, "--requests", "10", "--keys", "10", "--warmup", "0", "--quiet")
	t.Setenv("RAFTKV_PASSWORD", "shut")
	if _, errs, code := run(t, "balance", "on", "--addr", n.HTTP, "--user", "clerk"); code != 1 || !strings.Contains(errs, "admin role") {
		t.Errorf("an order of a writer: exit code %d, %s", code, errs)
	}

	clerk, err := client.New(client.Options{Addrs: []string{n.Redis}, User: "clerk", Password: "shut"})
	if err != nil {
		t.Fatal(err)
	}
	defer clerk.Close()
	if n, err := clerk.Incr(t.Context(), "visits"); n != 1 || err != nil {
		t.Errorf("Incr: %d, %v", n, err)
	}

	var codes []int
	for _, user := range []string{"chief:open", "clerk:shut", "clerk:open"} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.HTTP+"/", nil)
		if err != nil {
			t.Fatal(err)
		}
		name, word, _ := strings.Cut(user, ":")
		request.SetBasicAuth(name, word)
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		codes = append(codes, answer.StatusCode)
	}
	if !slices.Equal(codes, []int{200, 403, 401}) {
		t.Errorf("the page answers %v", codes)
	}
}
