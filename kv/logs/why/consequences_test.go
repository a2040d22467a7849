package why

import (
	"slices"
	"testing"

	"raftkv/kv/platform/logline"
)

func TestNodesThatAreDownReturnNoErrors(t *testing.T) {
	outage := &Incident{Kind: NoQuorum, Nodes: []string{"n1", "n3"}}
	new(Finder).addClientErrors(outage, []*condition{{what: logline.ClientErrors, node: "n3"}, {what: logline.ClientErrors, node: "n2"}})
	if !slices.Equal(outage.ClientImpact, []string{"meanwhile n2 answered with errors"}) {
		t.Errorf("the impact is %q", outage.ClientImpact)
	}
}
