package command

import "bytes"

// PrepareName is the command under which a group's part of a transaction across groups stands in its log. It is a
// command of ExecName with PrepareArgs more arguments after the name, which package fsm defines.
const (
	PrepareName = "RAFTKV.PREPARE"
	PrepareArgs = 4
)

// AsExec returns the arguments to pass to DecodeExec, and false if the command carries no transaction.
func AsExec(args [][]byte) (exec [][]byte, ok bool) {
	if len(args) > PrepareArgs && bytes.Equal(args[0], []byte(PrepareName)) {
		return args[PrepareArgs:], true
	}
	return args, len(args) > 0 && Is(args[0], ExecName)
}
