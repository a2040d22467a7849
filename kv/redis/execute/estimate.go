package execute

import (
	"math"
	"strings"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/shard/agreed"
)

// Front ends estimate the Usage of commands before they propose them, so that the commands of an entry do not use up
// each other's limits, and so that a transaction is refused as a whole. Replicas need not agree on estimates.

// output describes a command that accounts for its output (budget.go), or that gives a collection another name.
type output struct {
	// reply is how many elements the reply has for each element of a collection.
	reply int
	// stores says that the command builds a collection of the elements; copies, that it copies a value as it is.
	stores, copies bool
	// ranged says that a read costs little if its reply is small, so that it can be tried.
	ranged bool
	// count returns how many elements the command takes at most, going by its arguments: maxCount for all. Below zero it
	// repeats elements. Nil: none.
	count func(a [][]byte) int
}

func allElements([][]byte) int { return maxCount }

// countArgument is the count of LPOP and SRANDMEMBER.
func countArgument(a [][]byte) int {
	if len(a) < 3 {
		return 1
	}
	n, _ := parseInt(a[2])
	return int(max(min(n, maxCount), -maxCount))
}

// countOption returns the count of commands that take COUNT n or LIMIT offset n, and so many elements without it.
func countOption(otherwise int) func(a [][]byte) int {
	return func(a [][]byte) int {
		for i := 1; i+1 < len(a); i++ {
			at := i + 1
			if command.IsOption(a[i], "limit") && i+2 < len(a) {
				at++
			} else if !command.IsOption(a[i], "count") {
				continue
			}
			if n, ok := parseInt(a[at]); ok && n > 0 {
				return int(min(n, maxCount))
			} else if ok {
				return maxCount
			}
		}
		return otherwise
	}
}

// countSpan is the count of LRANGE and ZRANGE.
func countSpan(a [][]byte) int {
	if start, stop, err := parseSpan(a[2:]); err == "" && len(a) == 4 || len(a) == 5 && command.IsOption(a[4], "withscores") {
		if (start < 0) == (stop < 0) && stop >= start {
			return int(min(stop-start, maxCount)) + 1
		}
	}
	return countOption(maxCount)(a)
}

// outputs has the commands by their numbers.
var outputs = func() []*output {
	const ofEntry = 16 // a guess: streams' entries have any number of fields
	table := make([]*output, len(command.All()))
	for names, o := range map[string]output{
		"hkeys hvals smembers sunion sinter sdiff sort_ro": {reply: 1, count: allElements},
		"hgetall zunion zinter zdiff":                      {reply: 2, count: allElements},
		"lrange":                                           {reply: 1, count: countSpan},
		"zrange zrevrange":                                 {reply: 2, ranged: true, count: countSpan},
		"zrangebyscore zrevrangebyscore zrangebylex zrevrangebylex": {reply: 2, ranged: true, count: countOption(maxCount)},
		"lpop rpop spop srandmember":                                {reply: 1, count: countArgument},
		"zpopmin zpopmax hrandfield zrandmember":                    {reply: 3, count: countArgument},
		"lmpop blmpop zmpop bzmpop lpos":                            {reply: 3, count: countOption(1)},
		"hscan sscan zscan":                                         {reply: 2, count: countOption(10)},
		"geosearch georadius_ro georadiusbymember_ro":               {reply: 7, ranged: true, count: allElements},
		"xrange xrevrange xread xreadgroup xpending xinfo":          {reply: ofEntry, ranged: true, count: countOption(maxCount)},
		"xautoclaim":                       {reply: ofEntry, count: countOption(100)},
		"xclaim":                           {reply: ofEntry, count: func(a [][]byte) int { return len(a) }},
		"sort georadius georadiusbymember": {reply: 1, stores: true, count: allElements},
		"sunionstore sinterstore sdiffstore geosearchstore": {stores: true, count: allElements},
		"zunionstore zinterstore zdiffstore zrangestore":    {stores: true, count: allElements},
		"copy":                        {copies: true, count: allElements},
		"rename renamenx raftkv.move": {count: allElements},
		"setrange setbit bitfield bitop pfadd pfmerge":   {},
		"restore restore-asking raftkv.put":              {},
		"hexpire hpexpire hexpireat hpexpireat hpersist": {},
		"hgetdel hgetex": {},
	} {
		for name := range strings.FieldsSeq(names) {
			table[command.Lookup([]byte(name)).Number] = &o
		}
	}
	return table
}()

// Amplifies reports whether the output of a command can be much larger than its arguments.
func Amplifies(spec *command.Spec) bool { return spec.Number >= 0 && outputs[spec.Number] != nil }

// Estimate adds up what a run of commands uses of collections. The zero value is that of none.
type Estimate struct {
	Usage
	// made is the largest collection that an earlier command may have stored or renamed. Any key may hold it by now.
	made size
	// added counts the arguments of the writes before, each of which may have become an element.
	added int
}

// AddWrite notes a write with so many arguments, be it one that Amplifies or not.
func (e *Estimate) AddWrite(arguments int) { e.added += arguments }

// size is that of a collection, or of several.
type size struct{ elements, bytes int }

const (
	// smallEstimate is the size of a reply that is not worth a closer look.
	smallEstimate = 256 << 10
	// maxSortLookups is the number of GET lookups of SORT up to which the worst case is assumed.
	maxSortLookups = 32 << 10
)

// readsStream reports whether a command reads a stream. COUNT does not bound its reply, since entries have any number
// of fields.
func readsStream(spec *command.Spec) bool { return spec.Group == "stream" && !spec.Write() }

// AddByArguments adds a command that Amplifies, if its arguments suffice for an estimate. Otherwise it returns false,
// and the caller must use Add.
func (e *Estimate) AddByArguments(spec *command.Spec, a [][]byte) bool {
	o := outputs[spec.Number]
	if o.count == nil {
		return true
	}
	n := o.count(a)
	reply := int64(max(n, -n) * o.reply * agreed.ElementSize)
	if n >= 0 && (o.reply == 0 || reply > smallEstimate) || readsStream(spec) {
		return false
	}
	e.Reply += reply
	e.addPending(spec, a, n)
	return true
}

// Add adds a command that Amplifies, by the collections that it names.
func (e *Estimate) Add(c *Ctx, spec *command.Spec, a [][]byte) {
	o := outputs[spec.Number]
	stores, patterns := o.stores, 1
	if o.reply > 0 && o.stores || spec.Name == "sort_ro" { // depends on the options
		stores, patterns = false, 0
		for _, option := range a[2:] {
			stores = stores || command.IsOption(option, "store") || command.IsOption(option, "storedist")
			if command.IsOption(option, "get") {
				patterns++
			}
		}
	}
	all := size{elements: e.added}
	for _, key := range spec.AppendKeys(nil, a) {
		s := c.sizeOf(key, e.made, o.copies)
		all = size{all.elements + s.elements, all.bytes + s.bytes}
	}
	n := min(all.elements, o.count(a)) * max(patterns, 1)
	switch {
	case stores:
		// Each GET may find a large value. A transaction that may not fit is tried in a workspace, which has few keys.
		if e.Data += int64(2*all.bytes + n*setOverhead); o.reply > 0 && patterns > 0 && n <= maxSortLookups {
			e.Data += int64(n) * int64(c.MaxValue)
		}
	case o.copies:
		e.Data += int64(all.bytes)
	case o.reply > 0:
		e.Reply += e.replyOf(c, spec, a, int64(n*o.reply*agreed.ElementSize))
		e.addPending(spec, a, n)
		return
	}
	e.made = size{max(e.made.elements, n), max(e.made.bytes, all.bytes)}
}

// addPending adds the pending entries that a command on streams may create for so many entries.
func (e *Estimate) addPending(spec *command.Spec, a [][]byte, entries int) {
	if spec.Group == "stream" && spec.Write() {
		e.Data += int64(entries * pendingSize(a[2], a[3]))
	}
}

// sizeOf returns that of a key's value, or least if that is more. Unless it is exact it looks at a sample.
func (c *Ctx) sizeOf(key []byte, least size, exact bool) size {
	it, found := c.Store.Get(key)
	if !found {
		return least
	}
	s := size{0, int(c.MemoryUsage(key, it))}
	if exact {
		s.bytes = int(c.Store.Size(key, it, math.MaxInt64) * 17 / 16) // mayCopy counts a little more per tree node
	}
	if it.Kind != store.String {
		s.elements = c.Len(key, it.Kind)
	}
	return size{max(s.elements, least.elements), max(s.bytes, least.bytes)}
}

// replyOf returns a bound for a reply, of which guess goes by the number of elements. It tries reads of ranges: most
// ranges of a large collection are small. For a read it must be an upper bound, because followers skip reads: a transaction in
// the log cannot stop at one that is refused.
func (e *Estimate) replyOf(c *Ctx, spec *command.Spec, a [][]byte, guess int64) int64 {
	if spec.Write() || !outputs[spec.Number].ranged || guess <= smallEstimate && !readsStream(spec) {
		return guess
	}
	if e.made == (size{}) {
		c.Limit.Reply = 4 * smallEstimate
		if Run(c, spec, a); c.Refusal == "" {
			return c.Used.Reply + int64(2*e.added*agreed.ElementSize)
		}
	}
	if readsStream(spec) {
		return agreed.MaxReplySize + 1 // it may exceed any limit
	}
	return guess
}
