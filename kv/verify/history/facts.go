package history

import (
	"iter"
	"sort"
	"strconv"
	"strings"
)

// facts are the conclusions from a whole history, by key. They let the search leave a wrong order at its first wrong step,
// and not only at the reply that contradicts it. Omitting a fact other than due changes no verdict.
type facts map[string]*keyFacts

// keyFacts concern the elements of one key. An element is a token such as "[7]", or the whole value of a register.
type keyFacts struct {
	register bool // the key is only written as a whole
	tokens   bool // each write adds at most one token
	counter  bool // it is only incremented
	pops     bool
	compared bool // a write other than Delete depends on its value
	counted  bool // a trim without a read, or a pop in a transaction, may depend on entries that are never shown

	writes   map[string]int    // by element
	visible  map[string]bool   // the values in replies and conditions
	lastSeen map[string]int64  // by element: the latest call whose reply shows it
	lastTail map[string]int64  // likewise, for reads that end with it
	lastHead map[string]int64  // likewise, for reads that show it as the next one to be popped
	returned map[string]bool   // the replies to increments and pops
	previous map[string]string // by token: its neighbours in a read
	next     map[string]string

	longest int64      // the greatest length of a string that a reply shows
	reads   []use      // answered, in the order of their calls
	resets  []interval // writes other than appends, in that order, each with the latest return so far

	// due has the return of a value's Expire. A deadline follows the write of its value, however early its call is. So it is an
	// optional write, and no operation that is called later than this may meet the value.
	due map[string]int64
}

type interval struct{ call, end int64 }

// filler replaces values that no reply shows. JSON cannot contain it.
const filler = "\xff"

// gatherFacts takes operations in the order of their calls. It draws conclusions from the replies before a time.
func gatherFacts(ops []Operation, start contents, before int64) facts {
	uses := make(map[string][]use)
	for i := range ops {
		o := &ops[i]
		for j := range o.Steps {
			uses[o.Steps[j].Key] = append(uses[o.Steps[j].Key], use{o, &o.Steps[j]})
		}
	}
	f := make(facts)
	for key, list := range uses {
		k := newKeyFacts(list)
		if value, ok := start[key]; ok {
			k.addStart(value, list[0].onStream())
		}
		for _, u := range list {
			k.addStep(u)
			if !u.op.Unknown && u.op.Return < before {
				k.addReply(u)
			}
		}
		k.addDeadlines(list)
		f[key] = k
	}
	return f
}

func newKeyFacts(uses []use) *keyFacts {
	k := &keyFacts{
		register: true, tokens: true, counter: true, writes: map[string]int{}, visible: map[string]bool{}, lastSeen: map[string]int64{},
		returned: map[string]bool{}, previous: map[string]string{}, next: map[string]string{}, due: map[string]int64{},
		lastTail: map[string]int64{}, lastHead: map[string]int64{},
	}
	for _, u := range uses {
		k.register = k.register && !u.onStream() && u.Kind != Append && u.Kind != Pop && u.Kind != Incr
		k.tokens = k.tokens && u.Kind != Incr && (!u.stores() || isToken(u.Value))
		k.counter = k.counter && (u.Kind == Get || u.Kind == Incr)
		k.pops = k.pops || u.Kind == Pop
		k.compared = k.compared || k.pops || u.Kind == Swap || u.Kind == Expire
		steps := u.op.Steps
		afterRead := len(steps) == 2 && steps[0].Kind == Get && steps[0].Key == u.Key
		k.counted = k.counted || u.Kind == Trim && !afterRead || u.Kind == Pop && len(steps) > 1
	}
	return k
}

// stores reports whether the step may put its Value into its key.
func (s *Step) stores() bool { return s.Kind == Set || s.Kind == Swap || s.Kind == Append }

// onTokens reports whether the key is a collection of tokens.
func (s *Step) onTokens() bool {
	return s.collection() == InList || s.collection() == InSet || s.onStream()
}

func isToken(value string) bool {
	return len(value) > 2 && value[0] == '[' && value[len(value)-1] == ']' && !strings.ContainsAny(value[1:len(value)-1], "[]|*")
}

// elements returns the elements of a value, or none if the key's values cannot be split.
func (k *keyFacts) elements(value string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if k.register && value != "" {
			yield(value)
		} else if k.tokens {
			for part := range strings.SplitAfterSeq(value, "]") {
				if at := strings.IndexByte(part, '['); at >= 0 && !yield(part[at:]) {
					return
				}
			}
		}
	}
}

func (k *keyFacts) addStart(value string, stream bool) {
	if stream {
		value = strings.NewReplacer(cursorMark, "", pending, "").Replace(value)
	}
	for part := range strings.SplitAfterSeq(value, "]") {
		k.tokens = k.tokens && (part == "" || isToken(part))
	}
	for element := range k.elements(value) {
		k.writes[element]++
	}
}

func (k *keyFacts) addStep(u use) {
	k.visible[u.Old] = true
	if !u.op.Unknown {
		k.visible[u.Got] = true
		k.longest = max(k.longest, int64(len(u.Got)), u.Number)
	}
	switch {
	case u.stores():
		k.writes[u.Value]++
	case u.Kind == Expire:
		k.visible[u.Value] = true
	case u.Kind == Incr: // its reply depends on the value, so no value may be replaced
		k.visible[filler] = true
	}
	if u.Writes() && u.Kind != Append {
		end := u.op.Return
		if n := len(k.resets); n > 0 {
			end = max(end, k.resets[n-1].end)
		}
		k.resets = append(k.resets, interval{u.op.Call, end})
	}
}

func (k *keyFacts) addReply(u use) {
	shown := u.Got
	switch {
	case u.Kind == Get:
		k.reads = append(k.reads, u)
	case u.Kind == Pop:
		k.returned[u.Got] = true
	case u.Kind == Swap && u.Found:
		shown = u.Old
	case u.Kind == Incr:
		k.returned[strconv.FormatInt(u.Number, 10)] = true
		return
	default:
		return
	}
	previous := ""
	for element := range k.elements(shown) {
		k.lastSeen[element] = u.op.Call
		if previous != "" {
			k.previous[element], k.next[previous] = previous, element
		}
		previous = element
	}
	if u.Kind == Get {
		k.lastTail[previous], k.lastHead[u.nextPopped(u.Got)] = u.op.Call, u.op.Call
	}
}

// addDeadlines fills due. An Expire stays an ordinary operation unless exactly one Set, or no step, writes its value.
func (k *keyFacts) addDeadlines(uses []use) {
	written, deadlines := make(map[string]int64), make(map[string]int)
	for _, u := range uses {
		switch u.Kind {
		case Set:
			written[u.Value] = u.op.Return
		case Expire:
			deadlines[u.Value]++
		}
	}
	for _, u := range uses {
		at, found := written[u.Value]
		unique := found && k.writes[u.Value] == 1 && at <= u.op.Return
		unwritten := u.Value != "" && k.writes[u.Value] == 0
		if u.Kind == Expire && k.register && (unique || unwritten) && deadlines[u.Value] == 1 && len(u.op.Steps) == 1 {
			k.due[u.Value] = u.op.Return
		}
	}
}

func (f facts) isDeadline(o *Operation) bool {
	s := &o.Steps[0]
	_, found := f[s.Key].due[s.Value]
	return found && s.Kind == Expire
}

// overdue reports whether a value of the state must have expired before a call.
func (f facts) overdue(c contents, call int64) bool {
	for key, k := range f {
		if value, found := c[key]; found {
			if due, expires := k.due[value]; expires && call > due {
				return true
			}
		}
	}
	return false
}

// anonymize returns the steps of an optional write without their replies, and with a filler for each value that is never shown.
func (f facts) anonymize(steps []Step) (out []Step) {
	for _, s := range steps {
		k := f[s.Key]
		s.Found, s.Got, s.Number = false, "", 0
		switch {
		case !s.stores() || k.shows(s.Value):
		case k.register:
			s.Value = filler
		case s.onTokens():
			if k.tokens && (s.collection() != InSet || !k.pops) { // the text of a member decides when it is popped
				s.Value = "[" + filler + "]"
			}
		case !k.pops:
			s.Value = strings.Repeat(filler, len(s.Value)) // APPEND returns the length
		}
		out = append(out, s)
	}
	return out
}

// shows reports whether a reply or a condition can distinguish a written value from a filler.
func (k *keyFacts) shows(value string) bool {
	for text := range k.visible {
		if text == value || !k.register && strings.Contains(text, value) || strings.Contains(text, filler) {
			return true
		}
	}
	return false
}

// exclude reports whether the search can skip the change of state that an operation makes. latest is the latest call in the order
// so far: all operations with a later call are still to come, and all with an earlier return are in the order.
func (f facts) exclude(o *Operation, before, after contents, latest int64) bool {
	for i := range o.Steps {
		s := &o.Steps[i]
		k := f[s.Key]
		switch {
		case !s.Writes():
		case k.losesElement(before[s.Key], after[s.Key], latest),
			s.Kind == Append && s.collection() != InSet && !s.onStream() && k.contradictsNextRead(after[s.Key], latest),
			i == 0 && o.Unknown && k.excludesOptional(s, before[s.Key], len(o.Steps) == 1, latest):
			return true
		}
	}
	return false
}

// losesElement reports whether a change removes an element for good that a later reply shows.
func (k *keyFacts) losesElement(before, after string, latest int64) bool {
	for element := range k.elements(before) {
		if element == after || !k.register && strings.Contains(after, element) {
			break // writes remove elements from the front
		}
		if k.shownLater(k.lastSeen, element, latest) {
			return true
		}
	}
	return false
}

// contradictsNextRead reports whether only appends can precede the next read, and its reply does not begin with the value.
func (k *keyFacts) contradictsNextRead(value string, latest int64) bool {
	at := sort.Search(len(k.reads), func(i int) bool { return k.reads[i].op.Call > latest })
	if at == len(k.reads) {
		return false
	}
	read := k.reads[at]
	n := sort.Search(len(k.resets), func(i int) bool { return k.resets[i].call > read.op.Return })
	return (n == 0 || k.resets[n-1].end < latest) && !strings.HasPrefix(read.Got, value)
}

// excludesOptional judges the first step of an optional write to a key that holds a value.
func (k *keyFacts) excludesOptional(s *Step, held string, onlyStep bool, latest int64) bool {
	switch {
	case s.Kind == Incr: // another increment has returned the number
		n, _ := strconv.ParseInt(held, 10, 64) // a missing counter is 0
		return k.counter && k.returned[strconv.FormatInt(n+1, 10)]
	case s.Kind == Append && onlyStep && len(k.resets) == 0 && !s.onTokens() && int64(len(held)+len(s.Value)) > k.longest:
		return true // no reply can follow
	case !k.tokens:
		return false
	case s.Kind == Pop: // another pop has returned the token, or a later read shows it in its place
		token := s.nextPopped(held)
		return k.writes[token] == 1 && k.returned[token] || k.shownLater(k.lastHead, token, latest)
	case s.Kind != Append:
		return false
	case s.collection() == InSet: // a member that is never shown matters only if it creates the key
		return onlyStep && !k.compared && held != "" && k.writes[s.Value] == 0
	case s.onStream() && held == cursorMark: // such an entry matters only if a trim keeps it instead of an older one
		return onlyStep && !k.counted && k.writes[s.Value] == 0
	}
	last := strings.TrimSuffix(held[max(strings.LastIndexByte(held, '['), 0):], cursorMark)
	differs := func(neighbours map[string]string, token, neighbour string) bool {
		return k.writes[token] == 1 && neighbours[token] != "" && neighbours[token] != neighbour
	}
	return differs(k.previous, s.Value, last) || differs(k.next, last, s.Value) || k.shownLater(k.lastTail, last, latest)
}

// shownLater reports whether an element is written only once, and has a call after latest.
func (k *keyFacts) shownLater(calls map[string]int64, element string, latest int64) bool {
	call, ok := calls[element]
	return ok && call > latest && k.writes[element] == 1
}

// nextPopped returns the token that a pop takes from a value of the step's key, or "".
func (s *Step) nextPopped(value string) string {
	if s.onStream() {
		_, value, _ = strings.Cut(value, cursorMark)
	}
	return value[:strings.IndexByte(value, ']')+1]
}
