package command

import (
	"strings"

	"raftkv/kv"
)

// InfoReply describes a command as COMMAND does in Redis 7.
func InfoReply(s *Spec) kv.Reply {
	flags, first, last, step := s.Flags, s.FirstKey, s.LastKey, s.Step
	if s.CountAt > 0 && first > s.CountAt || s.readsStreams || s.container() {
		first, last, step = 0, 0, 0 // as Redis says of them
	}
	if s.container() && s.OnStore {
		flags = nil
	}
	return kv.ArrayReply(
		kv.BulkString(s.Name),
		kv.IntReply(int64(s.Arity)),
		words(flags),
		kv.IntReply(int64(first)),
		kv.IntReply(int64(last)),
		kv.IntReply(int64(step)),
		words(s.Categories),
		tips(s.Tips),
		s.keySpecs(),
		s.subcommands(),
	)
}

func tips(in []string) kv.Reply {
	out := kv.Reply{Kind: kv.Set}
	for _, t := range in {
		out.Elems = append(out.Elems, kv.BulkString(t))
	}
	return out
}

func words(in []string) kv.Reply {
	out := kv.Reply{Kind: kv.Set}
	for _, w := range in {
		out.Elems = append(out.Elems, kv.SimpleReply(w))
	}
	return out
}

func (s *Spec) subcommands() kv.Reply {
	out := kv.Reply{Kind: kv.Array}
	if len(s.Subcommands) == 0 {
		out.Kind = kv.Set // as in Redis
	}
	for _, sub := range s.Subcommands {
		out.Elems = append(out.Elems, InfoReply(sub))
	}
	return out
}

// HelpReply answers HELP of a container: what it holds, and what that is for.
func HelpReply(s *Spec) kv.Reply {
	out := kv.ArrayReply(kv.SimpleReply(strings.ToUpper(s.Name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"))
	for _, sub := range s.Subcommands {
		line := strings.ToUpper(sub.word())
		if len(sub.Arguments) > 0 {
			line += " " + plainSyntax(sub.Arguments)
		}
		out.Elems = append(out.Elems, kv.SimpleReply(line), kv.SimpleReply("    "+sub.Summary))
	}
	return out
}
