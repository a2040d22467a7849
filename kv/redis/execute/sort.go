package execute

import (
	"bytes"
	"cmp"
	"slices"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/store"
)

// sorting is what SORT is asked for.
type sorting struct {
	by, to        []byte // nil: not given
	get           [][]byte
	offset, count int64
	limited       bool
	desc, alpha   bool
}

func parseSort(a [][]byte) (o sorting, err kv.ReplyError) {
	for i := 2; i < len(a); i++ {
		more := i+1 < len(a)
		switch {
		case command.IsOption(a[i], "asc"):
			o.desc = false
		case command.IsOption(a[i], "desc"):
			o.desc = true
		case command.IsOption(a[i], "alpha"):
			o.alpha = true
		case command.IsOption(a[i], "limit") && i+2 < len(a):
			if o.offset, o.count, err = parseSpan(a[i+1:]); err != "" {
				return o, err
			}
			o.limited = true
			i += 2
		case command.IsOption(a[i], "store") && more && command.IsOption(a[0], "sort"):
			i++
			o.to = a[i]
		case command.IsOption(a[i], "by") && more:
			i++
			o.by = a[i]
		case command.IsOption(a[i], "get") && more:
			i++
			o.get = append(o.get, a[i])
		default:
			return o, command.ErrSyntax
		}
	}
	return o, ""
}

// sortable is an element with what it is sorted by.
type sortable struct {
	element, by []byte
	number      float64
}

func sortKey(c *Ctx, a [][]byte) kv.Reply {
	o, err := parseSort(a)
	if err != "" {
		return err.Reply()
	}
	list, err := c.elements(a[1])
	if err != "" {
		return err.Reply()
	}
	as := o.by == nil || bytes.IndexByte(o.by, '*') >= 0
	switch it, _ := c.Store.Get(a[1]); {
	case as:
	case it.Kind == store.Set && o.to != nil: // what is kept has an order, as in Redis
		as, o.by, o.alpha = true, nil, true
	case it.Kind != store.Set && o.desc:
		slices.Reverse(list)
	}
	if as {
		if err := c.weigh(list, &o); err != "" {
			return err.Reply()
		}
		slices.SortStableFunc(list, func(x, y sortable) int {
			n := cmp.Compare(x.number, y.number)
			if o.alpha {
				n = bytes.Compare(x.by, y.by)
			}
			if n == 0 {
				n = bytes.Compare(x.element, y.element)
			}
			if o.desc {
				return -n
			}
			return n
		})
	}
	if o.limited {
		list = list[min(max(o.offset, 0), int64(len(list))):]
		if o.count >= 0 {
			list = list[:min(o.count, int64(len(list)))]
		}
	}
	out := kv.Reply{Kind: kv.Array, Elems: []kv.Reply{}}
	for _, x := range list {
		if o.get == nil {
			out.Elems = append(out.Elems, kv.BulkReply(x.element))
		}
		for _, pattern := range o.get {
			value, found := c.lookUp(pattern, x.element)
			if found {
				out.Elems = append(out.Elems, kv.BulkReply(value))
			} else {
				out.Elems = append(out.Elems, kv.Reply{})
			}
		}
	}
	if o.to == nil {
		return out
	}
	h := c.replace(o.to, store.List)
	elements := make([][]byte, len(out.Elems))
	for i, e := range out.Elems {
		elements[i] = e.Str
	}
	h.push(right, elements...)
	h.keep()
	return kv.IntReply(int64(len(out.Elems)))
}

// elements returns those of a list, a set or a sorted set.
func (c *Ctx) elements(key []byte) (out []sortable, err kv.ReplyError) {
	it, found := c.Store.Get(key)
	switch {
	case !found:
		return nil, ""
	case it.Kind != store.List && it.Kind != store.Set && it.Kind != store.SortedSet:
		return nil, ErrWrongType
	}
	h, err := c.hold(key, it.Kind)
	if err != "" {
		return nil, err
	}
	h.Main.From(0, func(element, _ []byte) bool {
		if it.Kind == store.SortedSet {
			element = memberIn(element)
		}
		out = append(out, sortable{element: element})
		return true
	})
	return out, ""
}

// weigh finds what each element is sorted by.
func (c *Ctx) weigh(list []sortable, o *sorting) kv.ReplyError {
	for i := range list {
		x := &list[i]
		if x.by = x.element; o.by != nil {
			x.by, _ = c.lookUp(o.by, x.element)
		}
		if o.alpha || len(x.by) == 0 {
			continue
		}
		text, _, _ := bytes.Cut(bytes.TrimLeft(x.by, spaces), []byte{0}) // as Redis reads it
		if len(text) == 0 {
			continue
		}
		var ok bool
		if x.number, ok = parseScore(text); !ok {
			return "ERR One or more scores can't be converted into double"
		}
	}
	return ""
}

// lookUp returns what a pattern such as weight_* or user_*->name stands for.
func (c *Ctx) lookUp(pattern, element []byte) ([]byte, bool) {
	if string(pattern) == "#" {
		return element, true
	}
	star := bytes.IndexByte(pattern, '*')
	if star < 0 {
		return nil, false
	}
	key, field, of := pattern, []byte(nil), false
	if arrow := bytes.Index(pattern[star:], []byte("->")); arrow >= 0 && star+arrow+2 < len(pattern) {
		key, field, of = pattern[:star+arrow], pattern[star+arrow+2:], true
	}
	key = slices.Concat(key[:star], element, key[star+1:])
	if of, _ := database.Of(pattern); database.Taken(key) && of == 0 { // an element may be anything
		return nil, false
	}
	if c.Fetch != nil {
		c.Fetch(key)
	}
	it, found := c.Store.Get(key)
	switch {
	case !found:
		return nil, false
	case !of:
		return it.Value, it.Kind == store.String
	case it.Kind != store.Hash:
		return nil, false
	}
	h, _ := c.hash(key)
	value, _, found := h.get(field)
	return value, found
}
