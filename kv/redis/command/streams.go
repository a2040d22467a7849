package command

import (
	"fmt"
	"math"
	"time"

	"raftkv/kv"
)

// StreamRead is what XREAD or XREADGROUP asks for. It refers to the command's arguments.
type StreamRead struct {
	Keys, IDs       [][]byte
	Count           int64 // of entries of each key; 0: all
	Group, Consumer []byte
	Grouped, NoAck  bool
	Blocks          bool
	Timeout         time.Duration // if it blocks; 0: for ever
}

// ReadsStreams tells whether the command is XREAD or XREADGROUP: their keys stand behind the word STREAMS.
func (s *Spec) ReadsStreams() bool { return s.readsStreams }

// ParseStreamRead reads the arguments of XREAD or XREADGROUP, name included, but for the form of the IDs.
func ParseStreamRead(args [][]byte) (r StreamRead, err kv.ReplyError) {
	name, newest := "xread", '$'
	grouped := len(args[0]) > len(name)
	if grouped {
		name, newest = "xreadgroup", '>'
	}
	for i := 1; i < len(args) && r.Keys == nil && err == ""; i++ {
		switch word, rest := args[i], args[i+1:]; {
		case IsOption(word, "block") && len(rest) > 0:
			i++
			r.Blocks = true
			r.Timeout, err = milliseconds(rest[0])
		case IsOption(word, "count") && len(rest) > 0:
			i++
			n, ok := ParseInt(rest[0])
			if r.Count = max(n, 0); !ok {
				err = ErrNotInteger
			}
		case IsOption(word, "streams") && len(rest)%2 != 0:
			err = kv.ReplyError(fmt.Sprintf("ERR Unbalanced '%s' list of streams: for each stream key an ID or '%c' must be specified.", name, newest))
		case IsOption(word, "streams") && len(rest) > 0:
			r.Keys, r.IDs = rest[:len(rest)/2], rest[len(rest)/2:]
		case IsOption(word, "group") && len(rest) > 1:
			i += 2
			if r.Grouped, r.Group, r.Consumer = true, rest[0], rest[1]; !grouped {
				err = "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead."
			}
		case IsOption(word, "noack"):
			if r.NoAck = true; !grouped {
				err = "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead."
			}
		default:
			err = ErrSyntax
		}
	}
	switch {
	case err != "":
		return StreamRead{}, err
	case r.Keys == nil:
		return StreamRead{}, ErrSyntax
	case grouped && !r.Grouped:
		return StreamRead{}, "ERR Missing GROUP option for XREADGROUP"
	}
	return r, ""
}

// milliseconds reads how long to wait.
func milliseconds(arg []byte) (time.Duration, kv.ReplyError) {
	n, ok := ParseInt(arg)
	switch {
	case !ok:
		return 0, "ERR timeout is not an integer or out of range"
	case n < 0:
		return 0, "ERR timeout is negative"
	}
	return time.Duration(min(n, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond, ""
}

// OneStream returns the arguments of a valid XREAD or XREADGROUP for its stream number i alone.
func OneStream(cmd Parsed, i int) [][]byte {
	n := len(cmd.Keys)
	options, ids := cmd.Args[:len(cmd.Args)-2*n], cmd.Args[len(cmd.Args)-n:]
	return append(options[:len(options):len(options)], cmd.Keys[i], ids[i])
}
