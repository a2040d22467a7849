package show

import (
	"strconv"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/platform/sanitize"
)

// appendWord appends the value of an attribute: quoted if it is not one word.
func appendWord(b []byte, v event.Value) []byte {
	if v.Kind != event.String {
		return sanitize.Append(b, v.Text)
	}
	for i := range len(v.Text) {
		if c := v.Text[i]; c <= ' ' || c == '"' || c == '=' {
			return append(sanitize.Append(append(b, '"'), v.Text), '"')
		}
	}
	if v.Text == "" {
		return append(b, '"', '"')
	}
	return sanitize.Append(b, v.Text)
}

// appendPlace appends group, term and index, those that there are: g1 t4 i100.
func appendPlace(b []byte, e *event.Event) []byte {
	for _, part := range [...]struct {
		letter byte
		event.Number
	}{{'g', e.Group}, {'t', e.Term}, {'i', e.Index}} {
		if part.Set {
			b = append(b, part.letter)
			b = strconv.AppendUint(b, part.Value, 10)
			b = append(b, ' ')
		}
	}
	return b
}

// objectField returns the name of the field that completes a message of hashicorp/raft, such as "failed to heartbeat to", or "".
func objectField(msg string) string {
	switch {
	case strings.HasSuffix(msg, " to"):
		return "peer"
	case strings.HasSuffix(msg, " from"):
		return "candidate"
	}
	return ""
}

// appendAttrs appends the other fields, each after a space.
func appendAttrs(b []byte, e *event.Event) []byte {
	if e.Index.Set && strings.HasSuffix(e.Msg, " up to") { // the index ends the sentence
		b = strconv.AppendUint(append(b, " index "...), e.Index.Value, 10)
	}
	if e.Rest == nil {
		return b
	}
	object := objectField(e.Msg)
	if object != "" {
		if v, there := e.Attr(object); there {
			b = appendWord(append(b, " "+object+" "...), v)
		}
	}
	e.Attrs(func(name string, v event.Value) bool {
		if object != "" && name == object {
			return true
		}
		b = append(b, ' ')
		b = sanitize.Append(b, name)
		b = append(b, '=')
		b = appendWord(b, v)
		return true
	})
	return b
}

// Text is the message of an event and its other fields, as a line shows them.
func Text(e *event.Event) string {
	return string(appendAttrs(sanitize.Append(nil, e.Msg), e))
}
