//go:build long

package clients

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// gets returns how many reads a node has served.
func gets(t *testing.T, c *cluster.Cluster, id string) (n int) {
	t.Helper()
	response, err := http.Get("http://" + c.At(id).HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if name, value, ok := strings.Cut(lines.Text(), "} "); ok && strings.HasPrefix(name, `raftkv_commands_total{command="get"`) && strings.Contains(name, `outcome="ok"`) {
			fmt.Sscan(value, &n)
		}
	}
	return n
}
