package command

import (
	"slices"

	"raftkv/shard"
)

// Parsed is a command whose keys have been located. A server parses each command once, after it has added the database
// prefixes, and passes the result to access control, admission, routing, key locks, cost estimates and tracking.
//
// Keys and KeyRange usually alias Args, so none of them may be modified, and they are valid only as long as Args is.
// Code that rewrites or copies the arguments must parse the result.
type Parsed struct {
	Spec *Spec
	Args [][]byte // including the name
	// Keys are the keys, as from Spec.AppendKeys. RAFTKV.ONCE has only the key of its session: see TouchedKeys.
	Keys [][]byte
	// KeyRange are the arguments from Spec.FirstKey to Spec.LastKey, on which size limits and cost estimates are
	// defined. They are the same as Keys unless the command has movable keys: the range of XREAD includes the IDs, and
	// that of ZUNIONSTORE is only the destination.
	KeyRange [][]byte
	// Slot is the slot of the keys, as from Spec.Home.
	Slot uint16
	// Inner is the command inside a RAFTKV.ONCE, if its name is known, and otherwise nil. ParseOnce validates it.
	Inner *Parsed
}

// Parse locates the keys in args, which may be invalid. It allocates only for RAFTKV.ONCE, and for keys that are not
// adjacent, as in MSET.
func (s *Spec) Parse(args [][]byte) Parsed {
	p := s.locateKeys(args)
	if s.Name == Once && len(args) > 4 {
		if inner := Lookup(args[4]); inner != nil {
			p.Inner = new(inner.locateKeys(args[4:]))
		}
	}
	return p
}

// Parse is Spec.Parse for a command whose name is known to be in the table.
func Parse(args [][]byte) Parsed { return Lookup(args[0]).Parse(args) }

func (s *Spec) locateKeys(args [][]byte) Parsed {
	p := Parsed{Spec: s, Args: args, KeyRange: s.keyRange(args)}
	switch movable := s.movableKeys(args); {
	case !s.rangeHasOnlyKeys():
		p.Keys = slices.Clip(movable)
	case len(movable) > 0:
		p.Keys = slices.Concat(p.KeyRange, movable)
	default:
		p.Keys = p.KeyRange
	}
	p.Slot, _ = HomeOf(p.Keys)
	for _, pattern := range s.Patterns(args) {
		if mayCrossSlots(pattern, p.Slot) {
			p.Slot |= shard.Several
		}
	}
	return p
}

func (s *Spec) keyRange(args [][]byte) [][]byte {
	n := s.KeyCount(s.rangeEnd(args))
	if n == 0 {
		return nil
	}
	if s.Step == 1 {
		return slices.Clip(args[s.FirstKey : s.FirstKey+n])
	}
	keys := make([][]byte, n)
	for i := range keys {
		keys[i] = args[s.FirstKey+i*s.Step]
	}
	return keys
}

// IsData reports whether a group executes the command, rather than the client's connection. XGROUP HELP, for example,
// is not a data command, because its arguments end before the key.
func (s *Spec) IsData(args [][]byte) bool {
	return (s.OnStore || s.Name == Once) && 0 < s.FirstKey && s.FirstKey < len(args)
}

// Key returns the first key of a data command. With invalid arguments it may be any argument.
func (p Parsed) Key() []byte {
	if len(p.Keys) > 0 {
		return p.Keys[0]
	}
	return p.Args[p.Spec.FirstKey]
}

// Unwrap returns the command inside a RAFTKV.ONCE, or else p.
func (p Parsed) Unwrap() Parsed {
	if p.Inner != nil {
		return *p.Inner
	}
	return p
}

// TouchedKeys returns Keys, followed by the keys of the command inside a RAFTKV.ONCE.
func (p Parsed) TouchedKeys() [][]byte {
	if p.Inner == nil {
		return p.Keys
	}
	return slices.Concat(p.Keys, p.Inner.Keys)
}

// Moves reports whether the command hands existing elements to a worker. It adds little data, although it is DenyOOM.
func (s *Spec) Moves() bool {
	switch s.Name {
	case "lmove", "blmove", "rpoplpush", "brpoplpush":
		return true
	}
	return false
}
