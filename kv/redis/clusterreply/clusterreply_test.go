package clusterreply

import (
	"errors"
	"slices"
	"testing"

	"raftkv/kv"
)

func TestClassify(t *testing.T) {
	for e, want := range map[kv.ReplyError]Class{
		kv.Moved(1, "h:1"):           Moved,
		kv.ErrNoLeader:               Unavailable,
		kv.ErrNoQuorum:               Unavailable,
		kv.ErrClosing:                Unavailable,
		kv.ErrBusy:                   Unavailable,
		tooManyClients:               TryAgain,
		kv.ErrOutOfMemory:            NoSpace,
		kv.ErrDiskFull:               NoSpace,
		kv.Uncertain(errors.New("")): Uncertain,
		kv.ErrCrossSlot:              CommandError,
		"ERR syntax error":           CommandError,
	} {
		if got := Classify(e); got != want || got.Retryable() != (want == Unavailable || want == TryAgain) {
			t.Errorf("%q is %d, want %d", e, got, want)
		}
	}
}

func TestParseSlots(t *testing.T) {
	entry := func(from, to int64, host string) kv.Reply {
		return kv.ArrayReply(kv.IntReply(from), kv.IntReply(to), kv.ArrayReply(kv.BulkString(host), kv.IntReply(7001)))
	}
	got, err := ParseSlots(kv.ArrayReply(entry(0, 0, ""), entry(2, 2, "::1"), entry(3, 16383, "?")), "asked:1")
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got.Addrs, []string{"asked:7001", "[::1]:7001"}) || [4]int16(got.Owner[:]) != [4]int16{0, -1, 1, 0} || got.Owner[16383] != 0 {
		t.Errorf("%q, %v", got.Addrs, got.Owner[:4])
	}
	for name, bad := range map[string]kv.Reply{
		"nothing":       kv.ArrayReply(),
		"short":         kv.ArrayReply(kv.ArrayReply(kv.IntReply(0), kv.IntReply(1))),
		"no such slots": kv.ArrayReply(entry(0, 16384, "h")),
		"backwards":     kv.ArrayReply(entry(2, 1, "h")),
		"a text":        kv.BulkString("x"),
	} {
		if _, err := ParseSlots(bad, "asked:1"); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestParseMoved(t *testing.T) {
	for e, want := range map[kv.ReplyError]string{
		"MOVED 7 h:1": "h:1", "MOVED 7 :1": "asked:1", "MOVED 7 ::1:2": "[::1]:2",
		"MOVED": "", "MOVED 1": "", "MOVED x h:1": "", "MOVED 16384 h:1": "", "MOVED 1 h": "", "MOVED 1 h:": "", "ASK 7 h:1": "",
	} {
		if slot, addr, ok := ParseMoved(e, "asked:9"); addr != want || ok != (want != "") || ok && slot != 7 {
			t.Errorf("%q: slot %d at %q, %v", e, slot, addr, ok)
		}
	}
}
