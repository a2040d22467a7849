// Package message parses the trace lines of RPCs between nodes. Each RPC has up to four lines: sent, received, answered
// and returned.
package message

import (
	"strconv"
	"strings"

	"raftkv/kv/logs/event"
)

// Key identifies a message. A node never reuses a number.
type Key struct {
	From   string
	Number uint64
}

// Line is one trace line of a message.
type Line struct {
	Key
	To    string
	Phase string // sent, received, answered or returned
	// Failed says that the call has returned with Error instead of an answer.
	Failed bool
	Error  string
}

// Parse parses a line, and returns false if it is not about a message.
func Parse(e *event.Event) (l Line, ok bool) {
	var way, peer, number, failure string
	failed := false
	e.Attrs(func(name string, v event.Value) bool { // each Event.Attr would parse the line again, and most of a trace is such lines
		switch name {
		case "way":
			way = v.Text
		case "peer":
			peer = v.Text
		case "message":
			number = v.Text
		case "error":
			failure, failed = v.Text, true
		}
		return true
	})
	from, to := e.Node, peer
	switch way {
	case "sent", "returned":
	case "received", "answered":
		from, to = to, from
	default:
		return l, false
	}
	l.From, l.To, l.Phase = strings.Clone(from), strings.Clone(to), strings.Clone(way)
	l.Number, _ = strconv.ParseUint(number, 10, 64)
	if failed && way == "returned" {
		l.Failed, l.Error = true, strings.Clone(failure)
	}
	return l, true
}

// Times are the times of a message's four phases in Unix ns; 0 if no line records one.
type Times struct{ Sent, Received, Answered, Returned int64 }

// Set records the time of a phase.
func (t *Times) Set(way string, at int64) {
	switch way {
	case "sent":
		t.Sent = at
	case "received":
		t.Received = at
	case "answered":
		t.Answered = at
	case "returned":
		t.Returned = at
	}
}
