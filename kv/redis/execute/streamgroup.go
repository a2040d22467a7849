package execute

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/stream"
	"raftkv/shard/agreed"
)

// checkName limits the length of group and consumer names, because each pending entry stores both.
func checkName(name []byte) kv.ReplyError {
	if len(name) <= agreed.MaxConsumerName {
		return ""
	}
	return kv.ReplyError(fmt.Sprintf("ERR the name of a consumer or of its group has %d bytes, the limit is %d", len(name), agreed.MaxConsumerName))
}

// quoted truncates a name for an error message. Sessions store replies, and can migrate only with short ones.
func quoted(name []byte) []byte { return name[:min(len(name), agreed.MaxConsumerName)] }

func errNoStreamOrGroup(key, group []byte) kv.ReplyError {
	return kv.ReplyError(fmt.Sprintf("NOGROUP No such key '%s' or consumer group '%s'", quoted(database.Name(key)), quoted(group)))
}

func errNoGroup(key, group []byte) kv.ReplyError {
	return kv.ReplyError(fmt.Sprintf("NOGROUP No such consumer group '%s' for key name '%s'", quoted(group), quoted(database.Name(key))))
}

// group returns a stream and one of its groups.
func (c *Ctx) group(key, name []byte) (s streamHandle, g stream.Group, err kv.ReplyError) {
	if s, err = c.stream(key); err != "" {
		return s, g, err
	}
	g, found := s.Group(name)
	if !found {
		err = errNoStreamOrGroup(key, name)
	}
	return s, g, err
}

// subcommand returns the full name of a subcommand, or "" and the reply. It validates the arguments, because the log
// may contain anything.
func subcommand(a [][]byte) (name string, r kv.Reply) {
	spec := command.Lookup(a[0])
	if err := spec.Check(a); err != nil {
		return "", kv.ErrorReply(err.Error())
	}
	if command.IsOption(a[1], "help") {
		return "", command.HelpReply(spec)
	}
	return spec.Meant(a).Name, r
}

// groupOptions are those of XGROUP CREATE and XGROUP SETID.
type groupOptions struct {
	mkStream bool // MKSTREAM
	read     int64
}

func parseGroupOptions(a [][]byte, creates bool) (o groupOptions, err kv.ReplyError) {
	o.read = stream.Unknown
	for i, ok := 5, false; i < len(a); i++ {
		switch {
		case creates && command.IsOption(a[i], "mkstream"):
			o.mkStream = true
		case command.IsOption(a[i], "entriesread") && i+1 < len(a):
			i++
			if o.read, ok = parseInt(a[i]); !ok {
				return o, command.ErrNotInteger
			} else if o.read < stream.Unknown {
				return o, "ERR value for ENTRIESREAD must be positive or -1"
			}
		default:
			return o, command.WrongSubArity(a)
		}
	}
	return o, ""
}

func xGroup(c *Ctx, a [][]byte) kv.Reply {
	name, r := subcommand(a)
	if name == "" {
		return r
	}
	o, err := parseGroupOptions(a, name == "xgroup|create")
	if err != "" {
		return err.Reply()
	}
	s, err := c.stream(a[2])
	if err != "" {
		return err.Reply()
	}
	if !s.exists && !o.mkStream {
		return kv.ErrorReply("ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.")
	}
	_, found := s.Group(a[3])
	switch {
	case name == "xgroup|create":
		return s.createGroup(a, o, found)
	case name == "xgroup|destroy":
		if s.DeleteGroup(a[3]) {
			s.save()
		}
		return kv.BoolInt(found)
	case !found:
		return errNoGroup(a[2], a[3]).Reply()
	case name == "xgroup|setid":
		return s.setGroup(a, o)
	case name == "xgroup|createconsumer":
		return s.createConsumer(a[3], a[4], c.Store.Clock())
	}
	who, found := s.Consumer(a[3], a[4])
	if !found {
		return kv.IntReply(0)
	}
	defer s.save()
	return kv.IntReply(int64(s.DeleteConsumer(who)))
}

func (s *streamHandle) createGroup(a [][]byte, o groupOptions, taken bool) kv.Reply {
	id, err := s.Last, checkName(a[3])
	if err == "" && string(a[4]) != "$" {
		id, err = parseID(a[4])
	}
	switch {
	case err != "":
		return err.Reply()
	case taken:
		return kv.ErrorReply("BUSYGROUP Consumer Group name already exists")
	}
	s.Put(stream.Group{Name: a[3], Last: id, Read: o.read})
	s.saveHead()
	return kv.OK
}

func (s *streamHandle) setGroup(a [][]byte, o groupOptions) kv.Reply {
	id, err := s.Last, kv.ReplyError("")
	if string(a[4]) != "$" {
		if id, err = parseEdge(a[4], 0); err != "" {
			return err.Reply()
		}
	}
	s.Put(stream.Group{Name: a[3], Last: id, Read: o.read})
	s.save()
	return kv.OK
}

func (s *streamHandle) createConsumer(group, name []byte, now int64) kv.Reply {
	if err := checkName(name); err != "" {
		return err.Reply()
	}
	who, found := s.Consumer(group, name)
	if who.Seen = now; !found {
		s.Put(who)
		s.save()
	}
	return kv.BoolInt(!found)
}

func xAck(c *Ctx, a [][]byte) kv.Reply {
	s, g, err := c.group(a[1], a[2])
	if err == ErrWrongType {
		return err.Reply()
	} else if err != "" {
		return kv.IntReply(0)
	}
	ids, err := parseIDs(a[3:])
	if err != "" {
		return err.Reply()
	}
	return changeEach(ids, func(id stream.ID) bool { return s.Ack(g.Name, id) }, s.save)
}

// claim is an XCLAIM or XAUTOCLAIM in progress: a consumer takes over pending entries.
type claim struct {
	streamHandle
	consumer      stream.Consumer
	now, minIdle  int64
	time, count   int64 // new delivery time and count; a negative count increments
	force, justID bool

	planned delivery
	taken   []kv.Reply
	deleted []kv.Reply // the IDs of those that were deleted from the stream
	changed [][]byte   // the IDs of both
}

// deliveryTime returns the time from which a pending entry is idle, so that a jump of the group's time lets nobody claim it early.
func (c *Ctx) deliveryTime() int64 { return max(c.Store.Clock(), c.Latest) }

func (c *Ctx) newClaim(a [][]byte) (x claim, err kv.ReplyError) {
	x = claim{now: c.Store.Clock(), time: c.deliveryTime(), count: -1}
	ok := false
	if x.minIdle, ok = parseInt(a[4]); !ok {
		return x, kv.ReplyError("ERR Invalid min-idle-time argument for " + map[bool]string{true: "XCLAIM", false: "XAUTOCLAIM"}[command.IsOption(a[0], "xclaim")])
	}
	return x, checkName(a[3])
}

// inspect returns the state of an entry, and whether the claim changes it.
func (x *claim) inspect(id stream.ID) (e stream.Entry, p stream.Pending, exists, pending, changes bool) {
	e, exists = x.Get(id)
	p, pending = x.Pending(x.consumer.Group, id)
	if !pending {
		return e, p, exists, false, exists && x.force
	}
	return e, p, exists, true, !exists || x.minIdle <= 0 || x.now-p.Time >= x.minIdle
}

// plan charges the budget for an entry before any is taken, and reports whether take would change it.
func (x *claim) plan(id stream.ID) bool {
	e, _, exists, _, changes := x.inspect(id)
	if x.justID {
		e = stream.Entry{}
	}
	if changes {
		x.planned.ctx, x.planned.group, x.planned.consumer = x.ctx, x.consumer.Group, x.consumer.Name
		x.planned.add(e, exists)
	}
	return changes
}

// take claims an entry if it has been idle for long enough. One that was deleted is no longer pending.
func (x *claim) take(id stream.ID) {
	e, p, exists, pending, changes := x.inspect(id)
	switch {
	case !changes:
		return
	case !exists:
		x.Ack(x.consumer.Group, id)
		x.deleted, x.changed = append(x.deleted, idReply(id)), append(x.changed, id.Text())
		return
	case !pending:
		p.Count = 1
	}
	if x.count >= 0 {
		p.Count = x.count
	} else if !x.justID {
		p.Count++
	}
	p.Consumer, p.Time, x.consumer.Active = x.consumer.Name, x.time, x.now
	x.Deliver(p)
	if x.changed = append(x.changed, id.Text()); x.justID {
		x.taken = append(x.taken, idReply(id))
	} else {
		x.taken = append(x.taken, entryReply(e))
	}
}

// finish saves the stream. A tentative claim is rewritten as an XCLAIM with the given options that does not depend on
// the clock.
func (x *claim) finish(c *Ctx, options [][]byte) {
	x.consumer.Seen = x.now
	x.Put(x.consumer)
	x.save()
	if c.Tentative { // XCLAIM needs at least one ID, and no entry has ID 0
		c.Rewritten = slices.Concat([][]byte{[]byte("XCLAIM"), x.key, x.consumer.Group, x.consumer.Name, []byte("0"), []byte("0")}, x.changed, options)
	}
}

// options parses the options of XCLAIM, and returns LASTID.
func (x *claim) options(a [][]byte) (last stream.ID, err kv.ReplyError) {
	latest := x.time
	number := func(arg []byte, name string) int64 {
		n, ok := parseInt(arg)
		if !ok {
			err = kv.ReplyError("ERR Invalid " + name + " option argument for XCLAIM")
		}
		return n
	}
	for i := 0; i < len(a) && err == ""; i++ {
		switch word, more := a[i], i+1 < len(a); {
		case command.IsOption(word, "force"):
			x.force = true
		case command.IsOption(word, "justid"):
			x.justID = true
		case command.IsOption(word, "idle") && more:
			i++
			x.time = x.now - number(a[i], "IDLE")
		case command.IsOption(word, "time") && more:
			i++
			x.time = number(a[i], "TIME")
		case command.IsOption(word, "retrycount") && more:
			i++
			x.count = number(a[i], "RETRYCOUNT")
		case command.IsOption(word, "lastid") && more:
			i++
			last, err = parseID(a[i])
		default:
			err = kv.ReplyError(fmt.Sprintf("ERR Unrecognized XCLAIM option '%s'", quoted(word)))
		}
	}
	if x.time < 0 || x.time > latest {
		x.time = latest
	}
	return last, err
}

func xClaim(c *Ctx, a [][]byte) kv.Reply {
	s, g, err := c.group(a[1], a[2])
	if err != "" {
		return err.Reply()
	}
	x, err := c.newClaim(a)
	if err != "" {
		return err.Reply()
	}
	var ids []stream.ID
	for _, arg := range a[5:] {
		id, ok := stream.ParseID(arg, 0)
		if !ok {
			break
		}
		ids = append(ids, id)
	}
	options := a[5+len(ids):]
	last, err := x.options(options)
	if err != "" {
		return err.Reply()
	}
	x.streamHandle = s
	x.consumer, _ = s.Consumer(g.Name, a[3])
	for _, id := range ids {
		if x.plan(id); c.Refusal != "" {
			return kv.Reply{}
		}
	}
	if g.Last.Before(last) {
		g.Last = last
		s.Put(g)
	}
	for _, id := range ids {
		x.take(id)
	}
	x.finish(c, slices.Concat(options, [][]byte{[]byte("TIME"), strconv.AppendInt(nil, x.time, 10)}))
	return kv.ArrayReply(x.taken...)
}

// autoOptions parses the options of XAUTOCLAIM, and returns COUNT.
func (x *claim) autoOptions(a [][]byte) (most int64, err kv.ReplyError) {
	most = 100
	for i, ok := 0, false; i < len(a); i++ {
		switch {
		case command.IsOption(a[i], "count") && i+1 < len(a):
			i++
			if most, ok = parseInt(a[i]); !ok || most < 1 || most > math.MaxInt64/stream.IDBytes {
				return 0, "ERR COUNT must be > 0"
			}
		case command.IsOption(a[i], "justid"):
			x.justID = true
		default:
			return 0, command.ErrSyntax
		}
	}
	return most, ""
}

func xAutoClaim(c *Ctx, a [][]byte) kv.Reply {
	x, err := c.newClaim(a)
	var next stream.ID
	var most int64
	if err == "" {
		next, err = parseFirst(a[5])
	}
	if err == "" {
		most, err = x.autoOptions(a[6:])
	}
	if err == "" {
		x.streamHandle, _, err = c.group(a[1], a[2])
	}
	if err != "" {
		return err.Reply()
	}
	x.consumer, _ = x.Consumer(a[2], a[3])
	const looks = 10 // for each entry that may be taken, as in Redis
	next, more := x.pendingFrom(next)
	var ids []stream.ID
	for left := most * looks; more && left > 0 && int64(len(ids)) < most; left-- {
		if x.plan(next) {
			ids = append(ids, next)
		}
		if c.Refusal != "" {
			return kv.Reply{}
		}
		if next, more = next.Next(); more {
			next, more = x.pendingFrom(next)
		}
	}
	for _, id := range ids {
		x.take(id)
	}
	var options [][]byte
	if x.justID {
		options = append(options, []byte("JUSTID"))
	}
	x.finish(c, options)
	return kv.ArrayReply(idReply(next), kv.ArrayReply(x.taken...), kv.ArrayReply(x.deleted...))
}

// pendingFrom returns the first pending entry from an ID on; 0-0 if there is none.
func (x *claim) pendingFrom(from stream.ID) (id stream.ID, found bool) {
	x.EachPending(x.consumer.Group, from, func(p stream.Pending) bool {
		id, found = p.ID, true
		return false
	})
	return id, found
}
