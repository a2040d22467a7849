package command

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"raftkv/kv"
	"raftkv/shard"
)

// Spec describes one command as COMMAND does.
type Spec struct {
	Name   string // lower case
	Number int    // in All; -1 for what a container holds
	Arity  int    // with the name; negative: at least
	Flags  []string
	// FirstKey, LastKey and Step tell where keys stand; LastKey -1 is the last
	// argument. FirstKey 0: no keys.
	FirstKey, LastKey, Step int
	// CountAt is where the number of keys stands that follow, for commands such as EVAL and ZUNION; 0: nowhere.
	CountAt               int
	Categories            []string // of ACLs, with @
	Group, Since, Summary string   // for COMMAND DOCS
	Arguments             []Argument
	Subcommands           []*Spec  // of a container such as CLIENT; their names are such as client|list
	Tips                  []string // for clients that send one command to several nodes
	Differs               string   // what is not as in Redis, for people; "": nothing
	// Level is the feature level from which on a group's log may hold the command
	// (shard/agreed/levels.go).
	Level int
	// Long says that the command may take milliseconds on values of a usual size.
	Long bool
	// Rewrites says that the command writes whole values anew, however little of them changes.
	Rewrites bool

	// OnStore says that the command runs on a store, by execute.Run.
	OnStore bool

	write, denyOOM, readsStreams bool
}

// Write tells whether the command may change data. Writes go through the log.
func (s *Spec) Write() bool { return s.write }

// Reads tells whether the command does nothing but read keys. Scripts that may write do not.
func (s *Spec) Reads() bool { return slices.Contains(s.Flags, "readonly") }

// DenyOOM tells whether the command is refused when memory is full.
func (s *Spec) DenyOOM() bool { return s.denyOOM }

// NoScript tells whether scripts must not use the command.
func (s *Spec) NoScript() bool { return slices.Contains(s.Flags, "noscript") }

// Anybody reports whether the command is for those, too, who have not logged in.
func (s *Spec) Anybody() bool { return slices.Contains(s.Flags, "no_auth") }

// container tells whether the command does nothing but what it holds.
func (s *Spec) container() bool { return len(s.Subcommands) > 0 && s.Arity != -1 }

// word is the name by which a container knows what it holds.
func (s *Spec) word() string {
	_, word, _ := strings.Cut(s.Name, "|")
	return word
}

// Syntax shows how the command is typed.
func (s *Spec) Syntax() string {
	name := strings.ToUpper(strings.ReplaceAll(s.Name, "|", " "))
	return strings.TrimSpace(name + " " + plainSyntax(s.Arguments))
}

// Check returns an error if the arguments, name included, do not fit: their number, or
// what a container holds.
func (s *Spec) Check(args [][]byte) error {
	if err := s.CheckArity(len(args)); err != nil {
		return err
	}
	if len(s.Subcommands) == 0 || len(args) == 1 {
		return nil
	}
	if sub := s.Held(args[1]); sub != nil {
		return sub.CheckArity(len(args))
	}
	return UnknownSubcommand(args)
}

// Held returns what a container holds by that name, in any case, or nil.
func (s *Spec) Held(word []byte) *Spec {
	for _, sub := range s.Subcommands {
		if strings.EqualFold(sub.word(), string(word)) {
			return sub
		}
	}
	return nil
}

// Meant returns what arguments ask for: what a container holds by the first of them, or the
// command itself.
func (s *Spec) Meant(args [][]byte) *Spec {
	if len(args) > 1 {
		if sub := s.Held(args[1]); sub != nil {
			return sub
		}
	}
	return s
}

// CheckArity returns an error if n arguments, name included, do not fit.
func (s *Spec) CheckArity(n int) error {
	if n == s.Arity || s.Arity < 0 && n >= -s.Arity {
		return nil
	}
	return WrongArity(s.Name)
}

// WrongArity is Redis's error for a command with too few or many arguments.
func WrongArity(name string) kv.ReplyError {
	return kv.ReplyError(fmt.Sprintf("ERR wrong number of arguments for '%s' command", name))
}

// AppendKeys appends the command's keys to dst.
func (s *Spec) AppendKeys(dst, args [][]byte) [][]byte {
	s.EachKey(args, func(key *[]byte) { dst = append(dst, *key) })
	return dst
}

// EachKey calls fn with each place of args where a key stands.
func (s *Spec) EachKey(args [][]byte, fn func(key *[]byte)) {
	if s.rangeHasOnlyKeys() {
		for i, last := s.FirstKey, s.lastKey(s.rangeEnd(args)); i > 0 && i <= last; i += s.Step {
			fn(&args[i])
		}
	}
	more := s.movableKeys(args)
	for i := range more {
		fn(&more[i])
	}
}

// rangeHasOnlyKeys reports whether all arguments from FirstKey to LastKey are keys. Otherwise that range only bounds
// the movable keys.
func (s *Spec) rangeHasOnlyKeys() bool {
	return s.FirstKey > 0 && s.FirstKey <= s.CountAt || s.CountAt == 0 && !s.readsStreams || s.countsPairs()
}

// movableKeys returns the keys whose position depends on other arguments, as a part of args.
func (s *Spec) movableKeys(args [][]byte) (more [][]byte) {
	switch {
	case s.CountAt > 0 && !s.countsPairs():
		more, _, _ = CountedKeys(args, s.CountAt)
	case s.Name == "sort":
		more = storeOf(args)
	case s.storesPlaces():
		more = s.placesStoreOf(args)
	case s.readsStreams:
		read, _ := ParseStreamRead(args)
		more = read.Keys
	}
	return more
}

// KeyCount returns how many keys the command has if there are n arguments, name included. Those
// of scripts do not count.
func (s *Spec) KeyCount(n int) int {
	if s.FirstKey == 0 || s.FirstKey > s.lastKey(n) {
		return 0
	}
	return (s.lastKey(n)-s.FirstKey)/s.Step + 1
}

func (s *Spec) lastKey(n int) int {
	last := s.LastKey
	if last < 0 {
		last += n
	}
	return min(last, n-1)
}

// Home returns the slot that all keys of the command share, and whether it has keys. If they are in
// several slots, it is that of the first one with the mark shard.Several.
func (s *Spec) Home(args [][]byte) (slot uint16, hasKeys bool) {
	if s.CountAt > 0 || s.Group == "generic" && (s.Name == "sort" || s.Name == "sort_ro") || s.storesPlaces() || s.readsStreams {
		p := s.locateKeys(args)
		return p.Slot, len(p.Keys) > 0
	}
	if s.FirstKey == 0 || s.FirstKey >= len(args) {
		return 0, false
	}
	slot = shard.Slot(args[s.FirstKey])
	for i := s.FirstKey + s.Step; i <= s.lastKey(len(args)); i += s.Step {
		if shard.Slot(args[i]) != slot {
			return slot | shard.Several, true
		}
	}
	return slot, true
}

// HomeOf returns for keys what Home does for those of a command.
func HomeOf(keys [][]byte) (slot uint16, any bool) {
	for i, key := range keys {
		s := shard.Slot(key)
		if i > 0 && s != slot {
			return slot | shard.Several, true
		}
		slot = s
	}
	return slot, len(keys) > 0
}

// Slot is Home where keys of several slots are refused: the error, if not empty, is CROSSSLOT, and the
// slot 0.
func (s *Spec) Slot(args [][]byte) (slot uint16, hasKeys bool, err kv.ReplyError) {
	if slot, hasKeys = s.Home(args); slot >= shard.Slots {
		return 0, true, kv.ErrCrossSlot
	}
	return slot, hasKeys, ""
}

// Lookup finds a command by its name in any case, or returns nil.
func Lookup(name []byte) *Spec {
	var buf [32]byte
	if len(name) > len(buf) {
		return nil
	}
	for i, c := range name {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		buf[i] = c
	}
	return byName[string(buf[:len(name)])]
}

// Find returns a command as Lookup does, or what a container holds by a name such as
// client|list.
func Find(name []byte) *Spec { return byFullName[strings.ToLower(string(name))] }

// All returns the whole table in order of names. It must not be changed.
func All() []*Spec { return table }

// UnknownCommand is Redis's error for a command that does not exist.
func UnknownCommand(args [][]byte) kv.ReplyError {
	var b strings.Builder
	for _, a := range args[1:] {
		if b.Len() >= 128 {
			break
		}
		fmt.Fprintf(&b, "'%s' ", shown(a, 128-b.Len()))
	}
	return kv.ReplyError(fmt.Sprintf("ERR unknown command '%s', with args beginning with: %s", shown(args[0], 128), b.String()))
}

// UnknownSubcommand is Redis's error for a sub-command that does not exist.
func UnknownSubcommand(args [][]byte) kv.ReplyError {
	return kv.ReplyError(fmt.Sprintf("ERR unknown subcommand '%s'. Try %s HELP.", shown(args[1], 128), strings.ToUpper(string(args[0]))))
}

// WrongSubArity is Redis's error where a sub-command takes several numbers of arguments.
func WrongSubArity(args [][]byte) kv.ReplyError {
	return kv.ReplyError(fmt.Sprintf("ERR unknown subcommand or wrong number of arguments for '%s'. Try %s HELP.", args[1], strings.ToUpper(string(args[0]))))
}

// shown cuts an argument to n bytes, and as Redis does at a zero byte.
func shown(arg []byte, n int) []byte {
	arg, _, _ = bytes.Cut(arg, []byte{0})
	return arg[:min(len(arg), n)]
}
