package command

import (
	"testing"
)

// What a line of the table says is what COMMAND DOCS says.
func TestSyntax(t *testing.T) {
	for line, want := range map[string]string{
		"":                               "",
		"key value":                      "key value",
		"(key value) ...":                "key value [key value ...]",
		"[EX seconds|KEEPTTL] [GET]":     "[EX seconds|KEEPTTL] [GET]",
		"[ID client-id ...]":             "[ID client-id [client-id ...]]",
		"(LIST | HEAL [id] | a [b ...])": "LIST|HEAL [id]|a [b [b ...]]",
		"[p [AUTH (user password)]]":     "[p [AUTH user password]]",
		"n:double":                       "n",
	} {
		got, err := parseSyntax(line)
		if err != nil || plainSyntax(got) != want {
			t.Errorf("%q is shown as %q, %v; want %q", line, plainSyntax(got), err, want)
		}
	}
	for _, line := range []string{"a ]", "a | b", ")", "[a"} {
		if got, err := parseSyntax(line); err == nil {
			t.Errorf("%q is taken for %q", line, plainSyntax(got))
		}
	}
}
