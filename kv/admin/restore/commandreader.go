package restore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
)

// maxArgument bounds a value, an element and a line. It is far above any --max-value, and two of them fit into a
// record of the store.
const maxArgument = 120 << 20

// errTruncated: the file ends inside a command.
var errTruncated = errors.New("unexpected end of file in a command")

// isAppendOnly reports whether Redis has written a file of commands: it begins each with SELECT or a timestamp.
func isAppendOnly(start []byte) bool {
	return bytes.HasPrefix(start, []byte("*2\r\n$6\r\nSELECT\r\n")) || bytes.HasPrefix(start, []byte("#TS:"))
}

// commandReader reads commands, each as RESP or as a line with the quoting of redis-cli.
type commandReader struct {
	in       io.Reader
	respOnly bool // lines are damage, except comments

	buf   []byte // unread; its bytes are never overwritten, so arguments stay valid
	eof   bool   // in has no more
	line  int    // where the latest command began, from 1
	lines int    // line ends before buf
}

// next returns the next command, or io.EOF.
func (r *commandReader) next() ([][]byte, error) {
	for {
		r.line = r.lines + 1
		r.buf = bytes.TrimPrefix(r.buf, []byte("\xef\xbb\xbf")) // a byte order mark; joined files have several
		args, n, err := r.parse()
		switch {
		case err == nil:
			r.lines += max(bytes.Count(r.buf[:n], []byte("\n")), 1)
			if r.buf = r.buf[n:]; len(args) > 0 {
				return args, nil
			}
		case !errors.Is(err, resp.ErrIncomplete):
			return nil, err
		case !r.eof:
			if err := r.fill(); err != nil {
				return nil, err
			}
		case len(r.buf) == 0:
			return nil, io.EOF
		default:
			return nil, errTruncated
		}
	}
}

// fill reads at least as much as is buffered, so that a long command is parsed only a few times.
func (r *commandReader) fill() error {
	buf := make([]byte, len(r.buf)+max(len(r.buf), 256<<10))
	kept := copy(buf, r.buf)
	n, err := io.ReadFull(r.in, buf[kept:])
	r.buf = buf[:kept+n]
	if r.eof = errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF); r.eof {
		return nil
	}
	return err
}

// parse returns the command at the start of buf and its length. An empty line or a comment has no arguments.
func (r *commandReader) parse() (args [][]byte, n int, err error) {
	if len(r.buf) == 0 {
		return nil, 0, resp.ErrIncomplete
	}
	if r.buf[0] == '*' {
		if end := bytes.IndexAny(r.buf, "\r\n"); end >= 0 && r.buf[end] == '\n' {
			return nil, 0, errors.New("invalid RESP line ending: expected CR LF, got LF; the file's line endings may have been converted")
		}
		return resp.ParseCommand(r.buf, nil, maxArgument)
	}
	end := bytes.IndexAny(r.buf, "\r\n")
	switch {
	case end < 0 && len(r.buf) > maxArgument:
		return nil, 0, fmt.Errorf("the line is longer than %d MiB", maxArgument>>20)
	case !r.eof && (end < 0 || end == len(r.buf)-1): // LF may follow CR
		return nil, 0, resp.ErrIncomplete
	case end < 0:
		end, n = len(r.buf), len(r.buf)
	case bytes.HasPrefix(r.buf[end:], []byte("\r\n")):
		n = end + 2
	default:
		n = end + 1
	}
	args, err = r.parseLine(bytes.TrimLeft(r.buf[:end], " \t"))
	return args, n, err
}

func (r *commandReader) parseLine(line []byte) ([][]byte, error) {
	if len(line) == 0 || line[0] == '#' || bytes.HasPrefix(line, []byte("//")) || bytes.HasPrefix(line, []byte("--")) {
		return nil, nil
	}
	if r.respOnly {
		return nil, fmt.Errorf("%.20q is not a RESP command: check the file with redis-check-aof", line)
	}
	if bytes.IndexByte(line, 0) >= 0 {
		return nil, errors.New("unrecognized binary data (NUL byte): expected a raftkv backup, an RDB file or commands in UTF-8 text")
	}
	args, _, err := resp.ParseInline(append(line[:len(line):len(line)], '\n'), nil)
	if err != nil {
		return nil, errors.New("unbalanced quotes: expected a closing quote followed by a space or the end of the line " +
			"(escape inner quotes with a backslash)")
	}
	// Redis would take a comment after a command for more arguments, and RPUSH would store its words.
	if i := slices.IndexFunc(args, func(a []byte) bool { return string(a) == "#" }); i > 0 && i < len(args)-1 && !command.Is(args[i-1], "get") &&
		(bytes.Contains(line, []byte(" # ")) || bytes.Contains(line, []byte("\t# "))) {
		return nil, errors.New(`a comment cannot follow a command: put it on a line of its own, or quote "#" if it is a value`)
	}
	return args, nil
}
