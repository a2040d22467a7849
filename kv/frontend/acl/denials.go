package acl

import (
	"strconv"
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// Origin is the source of a denied command, which ACL LOG shows as its context.
type Origin string

// The origins.
const (
	TopLevel Origin = "toplevel"
	Script   Origin = "lua"
)

// denial is something that a client was not let do.
type denial struct {
	origin Origin
	reason string // auth, command, key or channel
	object string // the command's name, the key or the channel
	user   string
	client string // address
}

// denials are the latest of them, for ACL LOG.
type denials struct {
	mu   sync.Mutex
	next int64
	list []denialEntry // the newest last
}

type denialEntry struct {
	denial
	id, count       int64
	created, latest time.Time
}

const (
	maxDenials = 128
	// sameDenial is how long after the last one an equal denial counts as the same, as in Redis.
	sameDenial = time.Minute
)

// add notes one. Equal ones soon after each other count as the same.
func (d *denials) add(what denial, now time.Time) {
	host := func(addr string) string { return addr[:strings.LastIndexByte(addr, ':')+1] }
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range d.list {
		e := &d.list[i]
		if now.Sub(e.latest) < sameDenial && e.reason == what.reason && e.object == what.object &&
			e.origin == what.origin && e.user == what.user && host(e.client) == host(what.client) {
			e.count, e.latest, e.client = e.count+1, now, what.client
			return
		}
	}
	if len(d.list) >= maxDenials {
		d.list = append(d.list[:0], d.list[1:]...)
	}
	d.list = append(d.list, denialEntry{denial: what, id: d.next, count: 1, created: now, latest: now})
	d.next++
}

// log serves ACL LOG [count|RESET].
func (d *denials) log(a [][]byte, now time.Time) kv.Reply {
	most := 10
	switch {
	case len(a) > 3:
		return command.WrongSubArity(a).Reply()
	case len(a) == 3 && command.Is(a[2], "reset"):
		d.mu.Lock()
		defer d.mu.Unlock()
		d.list = nil
		return kv.OK
	case len(a) == 3:
		var err error
		if most, err = strconv.Atoi(string(a[2])); err != nil {
			return command.ErrNotInteger.Reply()
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	out := kv.ArrayReply()
	for i := len(d.list) - 1; i >= 0 && len(out.Elems) < most; i-- {
		out.Elems = append(out.Elems, d.list[i].reply(now))
	}
	return out
}

func (e *denialEntry) reply(now time.Time) kv.Reply {
	age := kv.Reply{Kind: kv.Double, Str: strconv.AppendFloat(nil, now.Sub(e.latest).Seconds(), 'f', 3, 64)}
	return kv.Reply{Kind: kv.Map, Elems: []kv.Reply{
		kv.BulkString("count"), kv.IntReply(e.count),
		kv.BulkString("reason"), kv.BulkString(e.reason),
		kv.BulkString("context"), kv.BulkString(string(e.origin)),
		kv.BulkString("object"), kv.BulkString(e.object),
		kv.BulkString("username"), kv.BulkString(e.user),
		kv.BulkString("age-seconds"), age,
		kv.BulkString("client-info"), kv.BulkString("addr=" + e.client),
		kv.BulkString("entry-id"), kv.IntReply(e.id),
		kv.BulkString("timestamp-created"), kv.IntReply(e.created.UnixMilli()),
		kv.BulkString("timestamp-last-updated"), kv.IntReply(e.latest.UnixMilli()),
	}}
}
