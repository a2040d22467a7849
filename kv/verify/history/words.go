package history

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv"
)

// Command returns the step as a client sends it. Nobody sends an Expire.
func (s *Step) Command() []string {
	if s.onStream() {
		return s.streamCommand()
	}
	if words := s.ofCollection(); words != nil {
		return words
	}
	switch s.Kind {
	case Set:
		if s.TTL > 0 {
			return []string{"SET", s.Key, s.Value, "PX", strconv.FormatInt(s.TTL, 10)}
		}
		return []string{"SET", s.Key, s.Value}
	case Append:
		return []string{"APPEND", s.Key, s.Value}
	case Swap:
		if s.Version != 0 {
			return []string{"SET", s.Key, s.Value, "IFVERSION", strconv.FormatInt(s.Version, 10)}
		}
		return []string{"SET", s.Key, s.Value, "IFEQ", s.Old}
	case Delete:
		return []string{"DEL", s.Key}
	case Incr:
		return []string{"INCR", s.Key}
	}
	if s.Versioned {
		return []string{"RAFTKV.VERSION", s.Key, "WITHVALUE"}
	}
	return []string{"GET", s.Key}
}

// collection returns the ending that tells the type of the step's key.
func (s *Step) collection() string {
	in := path.Ext(s.Key)
	if in == Ordered || in == Abandoned || in == TxnList {
		return InList
	}
	return in
}

// ofCollection returns the command for a key that holds a collection, and nil for one that strings have, too.
func (s *Step) ofCollection() []string {
	switch in := s.collection(); {
	case s.Kind == Pop:
		return []string{"LPOP", s.Key}
	case s.Kind == Get && in == InList:
		return []string{"LRANGE", s.Key, "0", "-1"}
	case s.Kind == Get && in == InSet:
		return []string{"SMEMBERS", s.Key}
	case s.Kind == Get && in == InHash:
		return []string{"HGET", s.Key, "n"}
	case s.Kind == Get && in == InSortedSet:
		return []string{"ZSCORE", s.Key, "n"}
	case s.Kind == Append && in == InList:
		return []string{"RPUSH", s.Key, s.Value}
	case s.Kind == Append && in == InSet:
		return []string{"SADD", s.Key, s.Value}
	case s.Kind == Incr && in == InHash:
		return []string{"HINCRBY", s.Key, "n", "1"}
	case s.Kind == Incr && in == InSortedSet:
		return []string{"ZINCRBY", s.Key, "1", "n"}
	}
	return nil
}

// Answered notes what was answered: the reply to the one step's command, or EXEC's.
func (o *Operation) Answered(reply *kv.Reply) {
	if len(o.Steps) == 1 {
		o.Steps[0].answered(reply)
		return
	}
	for i := range min(len(o.Steps), len(reply.Elems)) {
		o.Steps[i].answered(&reply.Elems[i])
	}
}

func (s *Step) answered(r *kv.Reply) {
	if s.onStream() {
		s.answeredOnStream(r)
		return
	}
	switch s.Kind {
	case Get, Pop:
		if in := s.collection(); s.Kind == Get && (in == InList || in == InSet) {
			s.Got = gathered(r, in == InSet)
			s.Found = s.Got != ""
			return
		}
		if s.Versioned && len(r.Elems) == 2 {
			s.Version, r = r.Elems[0].Int, &r.Elems[1]
		}
		s.Found, s.Got = r.Kind != kv.Nil, string(r.Str)
	case Append, Incr:
		if s.Number = r.Int; r.Kind == kv.Bulk || r.Kind == kv.Double { // a score
			s.Number, _ = strconv.ParseInt(string(r.Str), 10, 64)
		}
	case Take, Finish, Left:
		s.answeredOnQueue(r)
	case Swap:
		s.Found = r.Kind != kv.Nil
	case Delete:
		s.Found = r.Int == 1
	}
}

// gathered joins the tokens of a collection.
func gathered(r *kv.Reply, sorted bool) string {
	var tokens []string
	for i := range r.Elems {
		tokens = append(tokens, string(r.Elems[i].Str))
	}
	if sorted {
		slices.Sort(tokens)
	}
	return strings.Join(tokens, "")
}
