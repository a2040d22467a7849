package operate

import (
	"strings"
	"testing"

	"raftkv/kv/wire"
)

func TestHotKeyIsShownAtItsLeader(t *testing.T) {
	h := wire.HotStatus{
		Slots: []wire.HotSlot{{Slot: 7, Node: "n3"}},
		Keys:  []wire.HotKey{{Key: "a", Slot: 7, Node: "n1", Ops: 90}, {Key: "b", Slot: 8, Node: "n2", Ops: 10}},
	}
	h.Fill()
	var out strings.Builder
	if err := WriteHot(&out, h, "keys"); err != nil {
		t.Fatal(err)
	}
	const want = `KEY SLOT NODE OPS/S MOSTLY SENT TO "a" 7 n3 90 n1 "b" 8 ? 10 n2`
	if got := strings.Join(strings.Fields(out.String()), " "); got != want {
		t.Errorf("got %s", got)
	}
}
