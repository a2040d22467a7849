package command

import (
	"crypto/sha1" //nolint:gosec // names scripts as Redis does, and protects nothing
	"encoding/hex"
	"math"
	"strconv"
	"strings"

	"raftkv/kv"
)

// ScriptSHA returns the digest in hex by which EVALSHA knows a script.
func ScriptSHA(text string) string {
	sum := sha1.Sum([]byte(text)) //nolint:gosec // as above
	return hex.EncodeToString(sum[:])
}

// countAt is where commands say how many keys follow.
var countAt = map[string]int{
	"msetex": 1,
	"eval":   2, "eval_ro": 2, "evalsha": 2, "evalsha_ro": 2, "fcall": 2, "fcall_ro": 2,
	"blmpop": 2, "bzmpop": 2, "lmpop": 1, "sintercard": 1, "zdiff": 1, "zdiffstore": 2, "zinter": 1, "zintercard": 1, "zinterstore": 2,
	"zmpop": 1, "zunion": 1, "zunionstore": 2,
}

// ScriptKeys splits the arguments of EVAL and its kin, name included, behind the number of
// keys: EVAL script numkeys key... arg...
func ScriptKeys(args [][]byte) (keys, rest [][]byte, err kv.ReplyError) {
	if len(args) < 3 { // a log may hold anything
		return nil, nil, WrongArity("eval")
	}
	n, bad := strconv.ParseInt(string(args[2]), 10, 64)
	switch {
	case bad != nil:
		return nil, nil, ErrNotInteger
	case n > int64(len(args)-3):
		return nil, nil, "ERR Number of keys can't be greater than number of args"
	case n < 0:
		return nil, nil, "ERR Number of keys can't be negative"
	}
	return args[3 : 3+n], args[3+n:], ""
}

// CountedKeys splits the arguments of a command behind its keys, whose number stands at a place. Errors are
// worded as by Redis, command by command.
func CountedKeys(args [][]byte, at int) (keys, rest [][]byte, err kv.ReplyError) {
	spec := Lookup(args[0])
	switch {
	case len(args) <= at || spec == nil:
		return nil, nil, ErrSyntax
	case spec.Scripts():
		return ScriptKeys(args)
	}
	n, bad := strconv.ParseInt(string(args[at]), 10, 64)
	combines := strings.HasPrefix(spec.Name, "z") && spec.Name != "zmpop"
	switch {
	case combines && bad != nil:
		return nil, nil, ErrNotInteger
	case combines && n < 1:
		return nil, nil, kv.ReplyError("ERR at least 1 input key is needed for '" + spec.Name + "' command")
	case bad != nil || n < 1:
		return nil, nil, "ERR numkeys should be greater than 0"
	case n > int64(len(args)-at-1) && spec.Name == "sintercard":
		return nil, nil, "ERR Number of keys can't be greater than number of args"
	case n > int64(len(args)-at-1):
		return nil, nil, ErrSyntax
	}
	return args[at+1 : at+1+int(n)], args[at+1+int(n):], ""
}

// CountedPairs splits the arguments of MSETEX into its keys with their values, and its options.
func CountedPairs(args [][]byte) (pairs, options [][]byte, err kv.ReplyError) {
	switch n, ok := ParseInt(args[1]); {
	case !ok || n < 1 || n > math.MaxInt32:
		return nil, nil, "ERR invalid numkeys value"
	case n > int64(len(args)-2)/2:
		return nil, nil, "ERR wrong number of key-value pairs"
	default:
		return args[2 : 2+2*n], args[2+2*n:], ""
	}
}

// countsPairs reports whether CountAt counts pairs of a key and a value.
func (s *Spec) countsPairs() bool { return s.CountAt > 0 && s.Step == 2 }

// rangeEnd returns the number of arguments without the options that follow counted pairs. If the count is invalid, the
// first key remains, and its group returns the error.
func (s *Spec) rangeEnd(args [][]byte) int {
	if !s.countsPairs() || len(args) <= s.FirstKey {
		return len(args)
	}
	pairs, _, _ := CountedPairs(args)
	return s.FirstKey + max(len(pairs), 1)
}

// storesPlaces tells whether the command is a search for places that may name a key to write to.
func (s *Spec) storesPlaces() bool { return s.Name == "georadius" || s.Name == "georadiusbymember" }

// placesStoreOf returns that key: the last one that is named.
func (s *Spec) placesStoreOf(args [][]byte) (key [][]byte) {
	for i := -s.Arity; i+1 < len(args); i++ {
		if IsOption(args[i], "store") || IsOption(args[i], "storedist") {
			i++
			key = args[i : i+1]
		}
	}
	return key
}

// Scripts tells whether the command runs a script.
func (s *Spec) Scripts() bool { return s.Group == "scripting" && s.CountAt > 0 }
