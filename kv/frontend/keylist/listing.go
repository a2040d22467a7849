package keylist

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/database"
	"raftkv/shard"
)

// Options say which keys are wanted.
type Options struct {
	Prefix string
	After  string                // only names behind this one
	May    func(key string) bool // further keys are left out, by their names in the database; nil: none
	// Seek returns the first name, from one on, that a key can have which May lets pass; false: there is none.
	// With it, names in between cost nothing. nil: all are looked at.
	Seek   func(from string) (first string, found bool)
	Values bool
	Limit  int // keys of a page, at most; 0: DefaultLimit
	// Position continues after an earlier page, from the same snapshots. Prefix must be the same as before.
	Position string
}

// ExpectedBytes returns about the memory that a page takes while it is collected and encoded.
func (o Options) ExpectedBytes() int64 {
	perKey := int64(256)
	if o.Values {
		perKey = 2 << 10
	}
	return int64(cmp.Or(o.Limit, DefaultLimit)) * perKey
}

// How many keys a page may have.
const (
	DefaultLimit = 1000
	MaxLimit     = 10000
)

// Cluster is the groups of a cluster.
type Cluster interface {
	Groups() []uint32
	// Hold keeps a group as it is now for a while. What it returns names that for Part, at any node.
	Hold(ctx context.Context, group uint32) (held string, slots []shard.Range, err error)
	// Part calls Snapshot.Part. It fails with kv.ErrGone if no snapshot is held under this name.
	Part(ctx context.Context, held string, q Query) ([]kv.Listed, bool, error)
	// Done releases a held snapshot.
	Done(held string)
}

// ErrPosition is wrapped by errors about a Position that none is.
var ErrPosition = errors.New("invalid pagination position")

// Refusal converts an error of Next to a reply.
func Refusal(err error) kv.ReplyError {
	switch {
	case errors.Is(err, ErrPosition):
		return kv.ReplyError("ERR " + err.Error())
	case errors.Is(err, kv.ErrGone):
		return kv.ErrGone
	}
	return kv.Down(err)
}

// position is where a page has ended.
type position struct {
	Prefix []byte            `json:"p,omitempty"`
	After  []byte            `json:"a,omitempty"`
	Held   map[uint32]string `json:"h"` // by group; of groups without further keys nothing is needed
}

func (p position) String() string {
	text, err := json.Marshal(p)
	if err != nil {
		panic(err) // strings always marshal
	}
	return base64.RawURLEncoding.EncodeToString(text)
}

func parsePosition(text string) (p position, err error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil || len(p.Held) == 0 {
		return p, fmt.Errorf("%w %.100q: use the position returned with the previous page of keys", ErrPosition, text)
	}
	return p, nil
}

// Next returns a page of keys in order. All pages of a listing read the same snapshot of each group.
func Next(ctx context.Context, w Cluster, o Options) (kv.ListPage, error) {
	if o.Limit <= 0 {
		o.Limit = DefaultLimit
	}
	o.Limit = min(o.Limit, MaxLimit)
	at := position{Prefix: []byte(o.Prefix), After: []byte(o.After)}
	var err error
	if o.Position != "" {
		if at, err = parsePosition(o.Position); err == nil && o.Prefix != "" && o.Prefix != string(at.Prefix) {
			err = fmt.Errorf("%w: the key prefix must be the same as for the previous page", ErrPosition)
		}
	} else {
		at.Held, err = hold(ctx, w)
	}
	if err != nil {
		return kv.ListPage{}, err
	}
	o.inDatabaseOf(at.Prefix)
	more := min(o.Limit, soughtNames) // the first ones tell whether there are keys from there on
	for names := o.Limit; ; names = more {
		if !at.seek(o.Seek) {
			if o.Position == "" {
				release(w, at.Held)
			}
			return kv.ListPage{Keys: []kv.Listed{}}, nil
		}
		keys, next, err := at.page(ctx, w, o, names)
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return kv.ListPage{}, err
		}
		if len(next.Held) == 0 {
			return kv.ListPage{Keys: keys}, nil
		}
		if len(keys) > 0 {
			return kv.ListPage{Keys: keys, Position: next.String()}, nil
		}
		at = next // it holds a name that the client must not learn
	}
}

// inDatabaseOf leaves out the keys of other databases than that of the prefix, and passes over them.
func (o *Options) inDatabaseOf(prefix []byte) {
	seek := o.Seek
	db, _ := database.Of(prefix)
	o.May = database.Within(string(prefix), o.May)
	o.Seek = func(from string) (string, bool) {
		its, name := database.Of(from)
		if its != db { // db is 0: no other goes on behind its prefix
			name = database.UpperBound(its)
		}
		if seek == nil {
			return database.Prefix(db) + name, true
		}
		first, found := seek(name)
		return database.Prefix(db) + first, found
	}
}

// soughtNames is how many names are looked at where Options.Seek has led to.
const soughtNames = 100

// seek goes on to where there may be keys that are wanted. It returns false if there is no such place.
func (p *position) seek(next func(string) (string, bool)) bool {
	from := string(p.Prefix)
	if len(p.After) > 0 {
		from = max(from, string(p.After)+"\x00")
	}
	first, found := next(from)
	if !found || !strings.HasPrefix(first, string(p.Prefix)) {
		return false
	}
	if before := justBefore(first); before > string(p.After) {
		p.After = []byte(before)
	}
	return true
}

// justBefore returns a name before another one. Hardly anybody has keys between them.
func justBefore(name string) string {
	last := len(name) - 1
	switch {
	case last < 0:
		return ""
	case name[last] == 0:
		return name[:last]
	}
	return name[:last] + string([]byte{name[last] - 1}) + strings.Repeat("\xff", 16)
}

const (
	// holdTimeout is how long is waited for all slots to be served, and for groups to put their
	// names in order.
	holdTimeout = 30 * time.Second
	// holdMinBackoff is how soon is looked again at first, and holdMaxBackoff at last: nodes keep what was held
	// in vain for a while, and only so much.
	holdMinBackoff = 10 * time.Millisecond
	holdMaxBackoff = time.Second
)

// hold keeps all groups as they are. Each slot is in one of them: one that is being handed over is
// waited for.
func hold(ctx context.Context, w Cluster) (map[uint32]string, error) {
	ctx, cancel := context.WithTimeout(ctx, holdTimeout)
	defer cancel()
	for pause := holdMinBackoff; ; pause = min(2*pause, holdMaxBackoff) {
		held, err := holdOnce(ctx, w)
		if err == nil {
			return held, nil
		}
		release(w, held)
		if timing.Pause(ctx, pause); ctx.Err() != nil {
			return nil, err
		}
	}
}

// holdOnce returns what it has held, if not all.
func holdOnce(ctx context.Context, w Cluster) (held map[uint32]string, err error) {
	held = make(map[uint32]string)
	var served []shard.Range
	for _, id := range w.Groups() {
		name, its, err := w.Hold(ctx, id)
		if err != nil {
			return held, err
		}
		held[id] = name
		served = append(served, its...)
	}
	if !shard.Whole(served) {
		return held, kv.ErrUnserved
	}
	return held, nil
}

// release releases all held snapshots.
func release(w Cluster, held map[uint32]string) {
	for _, name := range held {
		w.Done(name)
	}
}

// part is what one group has for a page.
type part struct {
	keys []kv.Listed
	more bool
	full bool // its keys are as many, or as large, as a page takes
	err  error
}

// gather asks the groups for the first names behind the position, and returns all that has come, in order. Most names are
// spread evenly. So each group is asked for its share and some more, and again while it may have others among the first.
func (p position) gather(ctx context.Context, w Cluster, values bool, names int) (map[uint32]*part, []kv.Listed, error) {
	parts := make(map[uint32]*part, len(p.Held))
	for id := range p.Held {
		parts[id] = &part{more: true}
	}
	var all []kv.Listed
	for share := names/max(len(parts), 1)*5/4 + 8; ; share *= 4 {
		var asking sync.WaitGroup
		asked := false
		for id, answer := range parts {
			q := Query{p.Prefix, p.After, min(share, names-len(answer.keys)), values}
			if n := len(answer.keys); n > 0 {
				q.After = []byte(answer.keys[n-1].Key)
			}
			if !answer.more || answer.full || len(all) >= names && string(q.After) >= all[names-1].Key {
				continue
			}
			asked = true
			asking.Go(func() {
				var keys []kv.Listed
				keys, answer.more, answer.err = w.Part(ctx, p.Held[id], q)
				answer.keys = append(answer.keys, keys...)
				answer.full = len(keys) < q.Limit || len(answer.keys) >= names
			})
		}
		if asking.Wait(); !asked {
			return parts, all, nil
		}
		all = all[:0]
		for _, answer := range parts {
			if answer.err != nil {
				return nil, nil, answer.err
			}
			all = append(all, answer.keys...)
		}
		slices.SortFunc(all, func(a, b kv.Listed) int { return strings.Compare(a.Key, b.Key) })
	}
}

// page merges what the groups have, and looks at so many names at most. What comes next begins behind the
// last key of the page: only if that is empty, behind a name that o.May leaves out.
func (p position) page(ctx context.Context, w Cluster, o Options, names int) ([]kv.Listed, position, error) {
	parts, all, err := p.gather(ctx, w, o.Values, names)
	if err != nil {
		return nil, p, err
	}
	var end *string // behind this name some group may have keys that have not come
	for _, answer := range parts {
		if n := len(answer.keys); answer.more && n > 0 && (end == nil || answer.keys[n-1].Key < *end) {
			end = &answer.keys[n-1].Key
		}
	}
	n := min(len(all), names)
	for end != nil && n > 0 && all[n-1].Key > *end {
		n--
	}
	next := position{Prefix: p.Prefix, Held: make(map[uint32]string)}
	if n > 0 {
		next.After = []byte(all[n-1].Key)
	}
	keys := []kv.Listed{}
	for _, l := range all[:n] {
		if len(keys) < o.Limit && (o.May == nil || o.May(l.Key)) {
			keys = append(keys, l)
		}
	}
	if len(keys) > 0 {
		next.After = []byte(keys[len(keys)-1].Key)
	}
	for id, answer := range parts {
		if k := len(answer.keys); answer.more || k > 0 && answer.keys[k-1].Key > string(next.After) {
			next.Held[id] = p.Held[id]
		} else if o.Position == "" { // a repeated request for a later page still needs the snapshots
			w.Done(p.Held[id])
		}
	}
	return keys, next, nil
}
