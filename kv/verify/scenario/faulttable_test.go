package scenario

import (
	"strings"
	"testing"

	"raftkv/kv/replication/faultinject"
)

func TestEveryFaultOfProcessesHasAnAction(t *testing.T) {
	for _, k := range faultinject.Kinds() {
		if !(&faultinject.Fault{Kind: k.Kind}).OfProcess() || processActions[k.Kind] != nil {
			continue
		}
		var words []word
		for text := range strings.FieldsSeq(k.Example) {
			words = append(words, word{text: text})
		}
		if _, err := new(parser).parseFault(words); err == nil {
			t.Errorf("scenarios cannot inject %s: add it to processActions (kv/verify/scenario/faulttable.go), "+
				"or refuse it in parseFault", k.Kind)
		}
	}
}

func TestUnknownFaultKillsNoNode(t *testing.T) {
	var untouched Cluster // any call panics
	if err := new(faultTable).strike(untouched, &activeFault{kind: "unknown", nodes: []string{"n1"}}); err == nil {
		t.Error("an unknown fault was accepted")
	}
}
