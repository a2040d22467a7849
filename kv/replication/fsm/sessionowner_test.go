package fsm

import (
	"strings"
	"testing"

	"raftkv/shard"
	"raftkv/shard/agreed"
)

// incr sends INCR in a session, and wants a reply that begins with a text.
func (m *machine) incr(t *testing.T, id, seq, want string) {
	t.Helper()
	if got := text(m.do(0, "RAFTKV.ONCE", "n", id, seq, "INCR", "n")); !strings.HasPrefix(got, want) {
		t.Errorf("session %q, number %s: %q, want %q", id, seq, got, want)
	}
}

func TestUsersHaveSeparateSessions(t *testing.T) {
	long := strings.Repeat("u", 64)
	for _, id := range []string{"web-1", strings.Repeat("x", maxOwnedID), strings.Repeat("x", agreed.MaxClientID)} {
		m := newMachine()
		m.apply(Raise, 0, RaiseLevel(agreed.BoundsLevel))
		m.incr(t, id, "5@default", ":1")
		m.incr(t, id, "5@"+long, ":2")
		m.incr(t, id, "1@shop", ":3")
		m.incr(t, ownedPrefix([]byte(id))+"default", "5@shop", ":4") // the name of another's session is just an id
		m = restored(t, m.snapshot(t), m.index)
		m.incr(t, id, "5@default", ":1")
		m.incr(t, id, "5@"+long, ":2")
		m.incr(t, id, "4@default", "-SEQOUTDATED")
		for _, x := range m.state.sessions.bySlot() {
			if len(x.id) > agreed.MaxClientID {
				t.Errorf("session %q is too long to move with its slot", x.id)
			}
		}
	}
}

// A try and its retry may come through nodes of which only one has applied the level that tells users apart.
func TestRetriesAcrossTheUpgrade(t *testing.T) {
	m := newMachine()
	m.apply(Raise, 0, RaiseLevel(agreed.BoundsLevel-1))
	m.incr(t, "web-1", "1", ":1")
	m.incr(t, "web-1", "2@shop", "-ERR RAFTKV.ONCE seq must be")
	m.apply(Raise, 0, RaiseLevel(agreed.BoundsLevel))
	m.incr(t, "web-1", "1@shop", ":1")
	m.incr(t, "web-1", "2@shop", ":2")
	m.incr(t, "web-1", "2", ":2")
	m.incr(t, "web-1", "1@shop", "-SEQOUTDATED")
	m.incr(t, "web-1", "3", ":3")
	m.incr(t, "web-1", "3@shop", ":3")
	m.incr(t, "web", "1", ":4")
}

// Old entries are accepted and refused by the key that older releases took for the destination of SORT.
func TestDestinationOfSortByLevel(t *testing.T) {
	for level, want := range map[int][2]string{agreed.BoundsLevel - 1: {":1", "-CROSSSLOT"}, agreed.BoundsLevel: {"-CROSSSLOT", ":1"}} {
		m := newMachine()
		m.apply(Raise, 0, RaiseLevel(level))
		m.do(0, "RPUSH", "{ASC}l", "1")
		m.apply(Admin, 0, ExportSlots(shard.Migration{Epoch: 7, To: 2, Slots: []shard.Range{{0, 0}}}))
		m.apply(Admin, 0, FreezeSlots(7, 1))
		for i, sort := range []string{"SORT {ASC}l STORE store ASC", "SORT {ASC}l STORE {ASC}to BY store DESC"} {
			for _, line := range []string{sort, "RAFTKV.ONCE {ASC}l me " + string(rune('1'+i)) + " " + sort} {
				if got := text(m.do(0, strings.Fields(line)...)); !strings.HasPrefix(got, want[i]) {
					t.Errorf("level %d, %s: %q, want %q", level, line, got, want[i])
				}
			}
		}
	}
}

// The records of a restore are stored among the sessions, under names that a client may choose as its id.
func TestSessionsLeaveRestoresAlone(t *testing.T) {
	const key = "{06S}"
	if shard.Slot([]byte(key)) != DecisionSlot {
		t.Fatal("the key is in another slot")
	}
	m := newMachine()
	m.apply(Raise, 0, RaiseLevel(agreed.BoundsLevel))
	m.do(0, "RAFTKV.SHOW", key, "r", "decide", "replace", "0-9")
	for _, seq := range []string{"1", "1", "1@shop"} {
		if got := text(m.do(0, "RAFTKV.ONCE", key, decisionPrefix+"r", seq, "INCR", key)); !strings.HasPrefix(got, ":1") {
			t.Errorf("number %s: %q", seq, got)
		}
	}
	if got := m.Decisions(); len(got) != 1 || got[0].How != "replace" {
		t.Errorf("the decisions are %v", got)
	}
}
