package scenario

import (
	"fmt"
	"strings"
	"testing"
)

// Most of these would pass without checking anything.
func TestTyposNameTheLineAndTheFix(t *testing.T) {
	for line, want := range map[string]string{
		"assert leader != old":           "write $old",
		"wait until old != leader":       "write $old",
		"assert log(n1) lacks old":       "write $old",
		"assert log(n1) lacks $Old":      "write $old",
		"assert log(n1) lacks $(old)":    "write $old",
		"repeat 2: assert $n != i":       "write $i",
		"when leader != old: GET x":      "write $old",
		"assert 1 == 1":                  "two constants",
		"assert '$old' != n1":            "two constants",
		"assert $5 != 5":                 "two constants",
		"assert leader != odl":           "did you mean $old",
		"assert leader != N1":            "expected a node name",
		"assert Leader != $old":          "did you mean leader",
		"assert leadr != $old":           "did you mean leader",
		"assert Term(n1) != $n":          "did you mean term",
		"assert Events lacks $old":       "did you mean events",
		"assert term(n1) != t0":          "a number",
		"assert folower != role(n1)":     "did you mean follower",
		`assert owner("a") == 1`:         "quoted strings are not supported",
		"assert owner(“a”) == 1":         "quoted strings are not supported",
		"assert log(leader) lacks “SET”": "straight quotes",
		"SET x ‘a’":                      "straight quotes",
		"GET x -> [„a“]":                 "straight quotes",
		"SET x «a»":                      "straight quotes",
		"RPUSH l a ->7":                  "mistyped `->`",
		`RPUSH l "a"->7`:                 "mistyped `->`",
		"RPUSH l a → 7":                  "mistyped `->`",
		"RPUSH l a ⇒ 7":                  "mistyped `->`",
		"RPUSH l a ➔ 7":                  "mistyped `->`",
		"RPUSH l a --> 7":                "mistyped `->`",
		"RPUSH l a –> 7":                 "mistyped `->`",
		"RPUSH l a —> 7":                 "mistyped `->`",
		"RPUSH l a =>7":                  "mistyped `->`",
		"RPUSH l a=> 7":                  "mistyped `->`",
		"RPUSH l a -&gt; 7":              "mistyped `->`",
		"RPUSH l a 🡒 7":                  "mistyped `->`",
		"assert log(leader) lacks $X":    "unknown variable $X: put quotes",
		"assert $Odl != $old":            "did you mean $old",
		"assert leader != 1":             "expected a node name",
		"RPUSH l a - > 7":                "mistyped `->`",
		"RPUSH l a-> 7":                  "mistyped `->`",
		"RPUSH l a→ 7":                   "mistyped `->`",
		"RPUSH l a\u00a0-> 7":            "U+00A0",
		"RPUSH l a ->\u202f7":            "U+202F",
		"RPUSH l a \u200b-> 7":           "U+200B",
		"GET x -> (nil)":                 "reply like `-> nil`",
		"RPUSH l a (integer) 7":          "reply like `-> 7`",
		"INCR x -> (error) ERR":          "reply like `-> error ERR`",
		"KEYS * -> (empty array)":        "reply like `-> []`",
		`KEYS * -> 1) "a"`:               "a list in brackets",
		`KEYS * -> ["a", "b"]`:           "unexpected comma",
		"KEYS * -> [a, b]":               "unexpected comma",
		"127.0.0.1:6379> GET x":          "prompt",
		"KILL leader":                    "write `kill`",
		"Sleep 1s":                       "write `sleep`",
		"WAIT until GET x -> 1":          "write `wait`",
		"CLUSTER --nodes 5":              "write `cluster`",
		"New = leader":                   "lower-case letters",
		"new=leader":                     "new = leader",
	} {
		_, err := Parse("f", "old = leader\nn = INCR n\n"+line)
		if err == nil || !strings.HasPrefix(err.Error(), "f:3: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}

func TestNewFunctionsTakeOverNoWord(t *testing.T) {
	const reserved = " leader follower others voters role term first last commit applied keys log events slot owner migrations busiest "
	for name := range functions {
		if strings.Contains(reserved, " "+name+" ") {
			continue
		}
		if v, err := new(parser).parseValue(word{text: name}, 0); err != nil || !v.constant() {
			t.Errorf("%s is text in 1.0.0, so add it to needParentheses: %v", name, err)
		}
	}
}

func TestTextThatLooksLikeATypoStaysText(t *testing.T) {
	for line, want := range map[string][]string{
		"SORT l BY w_*->f":                 {"SORT", "l", "BY", "w_*->f"},
		"SET old it’s":                     {"SET", "old", "it’s"},
		"XRANGE s - +":                     {"XRANGE", "s", "-", "+"},
		"XREADGROUP GROUP g c STREAMS s >": {"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"},
		"ZCOUNT z (1 -1 # → “\u00a0”":      {"ZCOUNT", "z", "(1", "-1"},
		"set X Nil -> ok":                  {"set", "X", "Nil"},
		"WAIT 1 0":                         {"WAIT", "1", "0"},
		"\u00a0GET x\u00a0":                {"GET", "x"},
		"RPUSH l '→' \"a\u00a0->\" '“a\rb”' '(nil)'": {"RPUSH", "l", "→", "a\u00a0->", "“a\rb”", "(nil)"},
	} {
		c, _ := parse(t, "old = leader\n"+line).Statements[1].action.(*redisCommand)
		var got []string
		for _, w := range c.words {
			got = append(got, w.text)
		}
		if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
	parse(t, `old = leader
		follower = follower
		candidate = GET x
		r = role(n1)
		assert leader != "old" and owner(old) == 1 and follower != $follower and voters == n1,n2,n3 and leader != none
		assert role(n1) != candidate and leader == role(n1) and $r == leader and $candidate == word and busiest < 0.5
		assert events lacks Leader and log(n1) has x$old and $r != ""`)
}

func TestVariantsOfAFileHaveTheSameCode(t *testing.T) {
	for _, name := range BuiltinNames() {
		s, err := Builtin(name)
		if err != nil {
			t.Fatal(err)
		}
		for variant, text := range map[string]string{
			"CRLF":             strings.ReplaceAll(s.Text, "\n", "\r\n"),
			"CR":               strings.ReplaceAll(s.Text, "\n", "\r"),
			"CR, and one LF":   strings.ReplaceAll(s.Text, "\n", "\r") + "\n",
			"line separators":  strings.ReplaceAll(s.Text, "\n", "\u2028"),
			"byte order mark":  "\ufeff" + s.Text,
			"no last line end": strings.TrimSpace(s.Text),
			"indented":         strings.ReplaceAll(s.Text, "\n", " \t\n\t\u00a0 "),
			"tabs":             strings.ReplaceAll(s.Text, " -> ", "\t->\t\t"),
			"comments":         strings.ReplaceAll(s.Text, "\n", " # it’s “a” → b\n\n# c\n"),
		} {
			got := parse(t, text)
			if got.Code() != s.Code() || got.Setup != s.Setup {
				t.Errorf("%s, %s:\n%s", name, variant, got.Code())
			}
			if last := len(s.Statements) - 1; variant != "comments" && got.Statements[last].Line != s.Statements[last].Line {
				t.Errorf("%s, %s: the last line is %d", name, variant, got.Statements[last].Line)
			}
		}
		if again := parse(t, s.Code()); again.Code() != s.Code() {
			t.Errorf("%s: the code changes when it is read:\n%s", name, again.Code())
		}
	}
}

func TestTheMostStatementsMayHaveAFinalComment(t *testing.T) {
	if s := parse(t, strings.Repeat("join\n", maxStatements)+"\n# the end\n"); len(s.Statements) != maxStatements {
		t.Errorf("%d statements", len(s.Statements))
	}
}
