package command

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
)

// ExecName is the command under which a transaction stands in the log:
//
//	RAFTKV.EXEC watches {key mark}... {argc arg...}...
//
// It is flat, so that all that reads commands can read it. Clients send EXEC;
// this one they cannot.
const ExecName = "RAFTKV.EXEC"

// Watch is a watched key with its mark (store.Mark) when it was read.
type Watch struct {
	Key  []byte
	Mark uint64
	Of   byte // what Mark is instead; it stands before it in the log
}

// What scripts watch of hashes whose fields have deadlines, from feature level 7 on. Marks of those change all the time
// as fields expire, most of which a script has not looked at.
const (
	OfVersion = 'v' // the key's version, which only writes change
	OfClock   = 't' // a time in ms that the log's clock has not reached
)

// These make a watch a precondition, from feature level 8 on: unless the entry has Mark bytes left, the transaction is
// refused as a whole. The key is any key of the transaction.
const (
	OfBudget  = 'b' // for data
	OfReplies = 'r' // for replies
)

// AppendNeeds appends the preconditions for a transaction that needs so many bytes of data and of replies.
func AppendNeeds(watches []Watch, key []byte, data, replies int64) []Watch {
	if data > 0 {
		watches = append(watches, Watch{Key: key, Mark: uint64(data), Of: OfBudget})
	}
	if replies > agreed.SmallReply {
		watches = append(watches, Watch{Key: key, Mark: uint64(replies), Of: OfReplies})
	}
	return watches
}

// AppendExec appends a transaction as one RESP array to dst.
func AppendExec(dst []byte, watches []Watch, commands [][][]byte) []byte {
	args := AppendExecArgs([][]byte{[]byte(ExecName)}, watches, commands)
	const framing = len("$123\r\n\r\n")
	size := framing
	for _, arg := range args {
		size += framing + len(arg)
	}
	return resp.AppendCommand(slices.Grow(dst, size), args...)
}

// AppendExecArgs appends the arguments of a transaction that follow the name of its command.
func AppendExecArgs(args [][]byte, watches []Watch, commands [][][]byte) [][]byte {
	n := 1 + 2*len(watches)
	for _, c := range commands {
		n += 1 + len(c)
	}
	args = append(slices.Grow(args, n), strconv.AppendInt(nil, int64(len(watches)), 10))
	for _, w := range watches {
		var mark []byte
		if w.Of != 0 {
			mark = []byte{w.Of}
		}
		args = append(args, w.Key, strconv.AppendUint(mark, w.Mark, 10))
	}
	for _, c := range commands {
		args = append(append(args, strconv.AppendInt(nil, int64(len(c)), 10)), c...)
	}
	return args
}

// DecodeExec is the reverse of AppendExec. What it returns points into args.
func DecodeExec(args [][]byte) (watches []Watch, commands [][][]byte, err error) {
	if len(args) < 2 {
		return nil, nil, errors.New("malformed transaction entry: missing number of watched keys")
	}
	n, err := strconv.Atoi(string(args[1]))
	rest := args[2:]
	if err != nil || n < 0 || n > len(rest)/2 {
		return nil, nil, fmt.Errorf("malformed transaction entry: invalid number of watched keys %q", args[1])
	}
	for watches = slices.Grow(watches, n); n > 0; n-- {
		w, mark := Watch{Key: rest[0]}, rest[1]
		if len(mark) > 0 && (mark[0] == OfVersion || mark[0] == OfClock || mark[0] == OfBudget || mark[0] == OfReplies) {
			w.Of, mark = mark[0], mark[1:]
		}
		if w.Mark, err = strconv.ParseUint(string(mark), 10, 64); err != nil {
			return nil, nil, fmt.Errorf("malformed transaction entry: invalid version %q for a watched key", rest[1])
		}
		watches = append(watches, w)
		rest = rest[2:]
	}
	for len(rest) > 0 {
		argc, err := strconv.Atoi(string(rest[0]))
		if err != nil || argc < 1 || argc > len(rest)-1 {
			return nil, nil, fmt.Errorf("malformed transaction entry: invalid argument count %q", rest[0])
		}
		commands = append(commands, rest[1:1+argc])
		rest = rest[1+argc:]
	}
	return watches, commands, nil
}
