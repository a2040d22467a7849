package probe

// Event is a step of a replica that is allowed only if certain data is on disks. The simulator checks that against the
// disks' contents (kv/verify/sim/audit).
type Event struct {
	Kind  EventKind
	Group uint32
	Index uint64 `json:",omitempty"`
	Term  uint64 `json:",omitempty"`
	Text  string `json:",omitempty"`
	Read  uint64 `json:",omitempty"` // identifies a read in its process
}

// EventKind says which fields of an Event are set.
type EventKind string

// The kinds.
const (
	Applied      EventKind = "applied"       // the entry with Index and Term; Text is set if readers can see its effect
	ReadBegins   EventKind = "read begins"   // a linearizable one
	ReadServed   EventKind = "read served"   // from the state after Index
	Committed    EventKind = "committed"     // the replica announces, or acts on, the commit of Index
	Voted        EventKind = "voted"         // it grants a vote in Term, or leads in it
	UsesVoters   EventKind = "uses voters"   // Text has their sorted ids, separated by spaces
	ServesSlots  EventKind = "serves slots"  // after Index; Text has the ranges as JSON
	HasState     EventKind = "has state"     // after Index; Text describes all of it
	SentSnapshot EventKind = "sent snapshot" // the member in Text has confirmed the snapshot at Index to the leader of Term
	CalledEmpty  EventKind = "called empty"  // an operator was told that the node in Text may be stopped
	RuleBroken   EventKind = "rule broken"   // see Assert
)

// Audited reports whether events are checked. Callers ask before they compute an expensive one.
func Audited() bool { return Enabled && simulator.Audited() }

// Observe reports an event.
func Observe(e Event) {
	if Audited() {
		simulator.Observe(e)
	}
}

// Assert fails an audited run unless a rule holds that the replica can check by itself.
func Assert(holds bool, group uint32, rule string) {
	if !holds {
		Observe(Event{Kind: RuleBroken, Group: group, Text: rule})
	}
}
