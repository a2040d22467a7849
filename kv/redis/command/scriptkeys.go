package command

import (
	"bytes"
	"crypto/sha1" //nolint:gosec // names scripts as Redis does, and protects nothing
	"encoding/hex"
	"strconv"
	"strings"

	"raftkv/kv"
	"raftkv/shard"
)

// ScriptSHA returns the digest in hex by which EVALSHA knows a script.
func ScriptSHA(text string) string {
	sum := sha1.Sum([]byte(text)) //nolint:gosec // as above
	return hex.EncodeToString(sum[:])
}

// countAt is where commands say how many keys follow.
var countAt = map[string]int{
	"eval": 2, "eval_ro": 2, "evalsha": 2, "evalsha_ro": 2, "fcall": 2, "fcall_ro": 2,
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

// storeOf returns the key that SORT writes to.
func storeOf(args [][]byte) [][]byte {
	for i := len(args) - 2; i > 1; i-- {
		if IsOption(args[i], "store") {
			return args[i+1 : i+2]
		}
	}
	return nil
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

// Patterns returns those by which SORT finds more keys, one for each element.
func (s *Spec) Patterns(args [][]byte) (out [][]byte) {
	s.EachPattern(args, func(pattern *[]byte) { out = append(out, *pattern) })
	return out
}

// EachPattern calls fn with the place of each of Patterns.
func (s *Spec) EachPattern(args [][]byte, fn func(pattern *[]byte)) {
	if s.Name != "sort" && s.Name != "sort_ro" {
		return
	}
	for i := 2; i+1 < len(args); i++ {
		switch {
		case IsOption(args[i], "limit"):
			i += 2
		case IsOption(args[i], "store"):
			i++
		case IsOption(args[i], "by"), IsOption(args[i], "get"):
			i++
			if bytes.IndexByte(args[i], '*') >= 0 {
				fn(&args[i])
			}
		}
	}
}

// strays tells whether a pattern of SORT may stand for keys of other slots: its hash tag comes before the *.
func strays(pattern []byte, slot uint16) bool {
	before, _, _ := bytes.Cut(pattern, []byte("*"))
	open := bytes.IndexByte(before, '{')
	return open < 0 || bytes.IndexByte(before[open+1:], '}') <= 0 || shard.Slot(before) != slot
}

// Scripts tells whether the command runs a script.
func (s *Spec) Scripts() bool { return s.Group == "scripting" && s.CountAt > 0 }
