package command

import (
	"go/version"
	"iter"
	"maps"
	"slices"
	"testing"
)

// inRedis70 reports whether redis-server 7.0, with which the long tests compare, has a command.
func inRedis70(s *Spec) bool {
	return version.Compare("go"+s.Since, "go7.2.0") < 0 && s.Name != "sentinel"
}

func TestEveryCommandIsDescribed(t *testing.T) {
	for name, s := range byFullName {
		if s.container() {
			continue
		}
		if s.OnStore && s.Write() == s.Reads() {
			t.Errorf("%s needs either the flag write or readonly in its row (kv/redis/command/table.go)", name)
		}
		words := 1
		if s.word() != "" {
			words++
		}
		if max(s.Arity, -s.Arity) > words && len(s.Arguments) == 0 {
			t.Errorf("%s takes arguments: add them to syntaxOf (kv/redis/command/syntax.go)", name)
		}
		if s.Write() && s.OnKeys() && keyAccess[name] == "" && name != "xreadgroup" { // Redis calls its keys read-only
			t.Errorf("%s writes its keys: add it to keyAccess (kv/redis/command/keyspec.go)", name)
		}
		if slices.ContainsFunc(s.Arguments, func(a Argument) bool { return a.Name == "numkeys" }) && s.CountAt == 0 {
			t.Errorf("%s takes numkeys: add its position to countAt (kv/redis/command/scriptkeys.go)", name)
		}
	}
	for _, s := range All() {
		if !inRedis70(s) && s.Since != "7.4.0" && s.Differs == "" {
			t.Errorf("Redis 7 lacks %s: say so in differences (kv/redis/command/differences.go)", s.Name)
		}
	}
}

func TestEveryCommandOfAListHasARow(t *testing.T) {
	for list, names := range map[string]iter.Seq[string]{
		"countAt": maps.Keys(countAt), "differences": maps.Keys(differences), "keyAccess": maps.Keys(keyAccess),
		"levelOf": maps.Keys(levelOf), "long": maps.Keys(long), "otherCategories": maps.Keys(otherCategories),
		"rewrites": maps.Keys(rewrites), "syntaxOf": maps.Keys(syntaxOf), "tipsOf": maps.Keys(tipsOf),
	} {
		for name := range names {
			if byFullName[name] == nil {
				t.Errorf("%s has the unknown command %s: add it to rows (kv/redis/command/table.go)", list, name)
			}
		}
	}
}
