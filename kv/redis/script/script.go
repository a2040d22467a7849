package script

import (
	"errors"
	"fmt"
	"reflect"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// chunkName is what errors call a script.
const chunkName = "user_script"

// Script is a compiled script. It may be run by several goroutines at a time.
type Script struct {
	SHA   string // in hex, by which EVALSHA knows it
	Text  string
	Flags Flags

	proto *lua.FunctionProto
}

// Flags are what the first line of a script may say of it, as in "#!lua flags=no-writes".
type Flags struct {
	Declared  bool // there is such a line
	NoWrites  bool
	AllowOOM  bool
	NoCluster bool
	// AllowCrossSlot is accepted and does nothing: keys of other slots may be on other nodes.
	AllowCrossSlot bool
}

// Compile reads a script. The error, if not empty, is for the client.
func Compile(text string) (*Script, kv.ReplyError) {
	flags, body, err := shebang(text)
	if err != "" {
		return nil, err
	}
	proto, bad := compile(body, chunkName)
	if bad != nil {
		return nil, kv.ReplyError("ERR Error compiling script (new function): " + oneLine(bad.Error()))
	}
	return &Script{SHA: command.ScriptSHA(text), Text: text, Flags: flags, proto: proto}, ""
}

// MaxText bounds the text of a script: the time that gopher-lua takes grows with the square
// of how many constants there are.
const MaxText = 256 << 10

// compile makes a function of Lua text.
func compile(text, name string) (proto *lua.FunctionProto, err error) {
	if len(text) > MaxText {
		return nil, fmt.Errorf("script is too large: %d bytes, the limit is %d", len(text), MaxText)
	}
	defer func() {
		if r := recover(); r != nil { // the compiler has no errors for some texts
			err = fmt.Errorf("%s: %v", name, r)
		}
	}()
	chunk, gotoAlias, err := parseText(text, name)
	if err != nil {
		return nil, syntaxError(err, text, name)
	}
	(&rewriter{gotoAlias: gotoAlias}).walk(reflect.ValueOf(chunk), 0)
	if proto, err = lua.Compile(chunk, name); err == nil {
		proto.IsVarArg &^= lua.VarArgNeedsArg // Lua gives a chunk no table "arg", and it would take 3 KB in each run
	}
	return proto, err
}

// parseText parses a program. gopher-lua reserves the word "goto", and Lua 5.1 does not. If that may be why it fails, the
// program is parsed again with an alias in place of that word, which the caller must change back.
func parseText(text, name string) (chunk []ast.Stmt, gotoAlias string, err error) {
	chunk, err = parse.Parse(strings.NewReader(text), name)
	if err == nil || !strings.Contains(text, "goto") {
		return chunk, "", err
	}
	gotoAlias = "g" + command.ScriptSHA(text) // no text contains its own digest
	chunk, err = parse.Parse(strings.NewReader(strings.ReplaceAll(text, "goto", gotoAlias)), name)
	if bad, ok := errors.AsType[*parse.Error](err); ok {
		bad.Token = strings.ReplaceAll(bad.Token, gotoAlias, "goto")
	}
	return chunk, gotoAlias, err
}

// syntaxError words an error of the parser as Lua does.
func syntaxError(err error, text, name string) error {
	bad, ok := errors.AsType[*parse.Error](err)
	if !ok {
		return err
	}
	if bad.Pos.Line == parse.EOF {
		return fmt.Errorf("%s:%d: %s near '<eof>'", name, 1+strings.Count(text, "\n"), bad.Message)
	}
	return fmt.Errorf("%s:%d: %s near '%s'", name, bad.Pos.Line, bad.Message, bad.Token)
}

func oneLine(text string) string {
	return strings.TrimSpace(strings.NewReplacer("\r", " ", "\n", " ").Replace(text))
}

// shebang reads the first line if it begins with "#!". The line feed stays, so that lines
// keep their numbers.
func shebang(text string) (flags Flags, body string, err kv.ReplyError) {
	if !strings.HasPrefix(text, "#!") {
		return Flags{}, text, ""
	}
	line, _, found := strings.Cut(text, "\n")
	if !found {
		return Flags{}, "", "ERR Invalid script shebang"
	}
	words := strings.Fields(line)
	if words[0] != "#!lua" {
		return Flags{}, "", kv.ReplyError("ERR Unexpected engine in script shebang: " + words[0])
	}
	flags.Declared = true
	for _, word := range words[1:] {
		list, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return Flags{}, "", kv.ReplyError("ERR Unknown lua shebang option: " + word)
		}
		for _, flag := range strings.Split(list, ",") {
			if !flags.set(flag) {
				return Flags{}, "", kv.ReplyError("ERR Unexpected flag in script shebang: " + flag)
			}
		}
	}
	return flags, text[len(line):], ""
}

func (f *Flags) set(name string) bool {
	switch name {
	case "no-writes":
		f.NoWrites = true
	case "allow-oom":
		f.AllowOOM = true
	case "no-cluster":
		f.NoCluster = true
	case "allow-cross-slot-keys":
		f.AllowCrossSlot = true
	case "", "allow-stale": // reads are never stale
	default:
		return false
	}
	return true
}
