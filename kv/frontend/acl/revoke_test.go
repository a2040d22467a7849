package acl

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv/security/access"
)

// rightsOf lists a user's roles, which HTTP routes check, and the permitted commands of a sample.
func rightsOf(u *access.User) (rights []string) {
	if u.On {
		rights = append(rights, "login")
	}
	for _, role := range []access.Role{access.Read, access.Write, access.Admin} {
		if u.May(role) {
			rights = append(rights, string(role))
		}
	}
	for _, line := range []string{
		"PING", "GET a1", "GET b", "GET c", "SET a1 x", "SET c x", "SORT a1", "KEYS a*", "KEYS *", "INFO", "LASTSAVE",
		"SUBSCRIBE a1", "PSUBSCRIBE *", "PUBLISH b x", "SCRIPT FLUSH", "FLUSHALL", "ACL LIST", "MONITOR",
	} {
		if denied(u, line) == "" {
			rights = append(rights, line)
		}
	}
	return rights
}

func TestRemovingRulesAddNoRight(t *testing.T) {
	removing := strings.Fields("off reset resetkeys resetpass resetchannels nocommands -@all -@read -@write -@admin -@dangerous")
	rapid.Check(t, func(t *rapid.T) {
		u := access.User{
			Name:       "u",
			On:         rapid.Bool().Draw(t, "on"),
			Role:       rapid.SampledFrom([]access.Role{access.Admin, access.Write, access.Read, access.None}).Draw(t, "role"),
			Keys:       rapid.SliceOfN(rapid.SampledFrom([]string{"a*", "b", "*"}), 0, 2).Draw(t, "keys"),
			Denied:     rapid.SampledFrom([]string{"", "@admin", "@dangerous"}).Draw(t, "denied"),
			NoChannels: rapid.Bool().Draw(t, "no channels"),
		}
		before, first := rightsOf(&u), rapid.SliceOfN(rapid.SampledFrom(removing), 0, 3).Draw(t, "rules")
		for _, last := range removing {
			rules := append(slices.Clone(first), last)
			changed, err := u.Change(rules)
			if err != nil {
				t.Fatal(err)
			}
			for _, right := range rightsOf(&changed) {
				if !slices.Contains(before, right) {
					t.Fatalf("%q gains %q by %q", u.Line(), right, rules)
				}
			}
		}
	})
}

func TestAdminWithoutKeys(t *testing.T) {
	for _, test := range []struct {
		before, rules string
		stored        access.Role
	}{
		{"~a* +@all", "resetkeys", access.Write},
		{"~a* +@all", "RESETKEYS +@read", access.Write},
		{"~a* +@all", "allkeys resetkeys", access.Write},
		{"~a* +@all", "resetkeys ~b*", access.Admin},
		{"~a* +@all", "resetkeys allkeys", access.Admin},
		{"~a* +@all", "resetkeys +@all", access.Admin},
		{"~a* +@all", "ALLCOMMANDS resetkeys", access.Admin},
		{"allkeys +@all", "resetkeys", access.Admin},
		{"+@all", "on resetkeys", access.Admin},
	} {
		u, err := userWith(t, test.before).Change(strings.Fields(test.rules))
		if err != nil || u.Role != test.stored {
			t.Errorf("%s, then %s: %s, %v; want the role %s", test.before, test.rules, u.Line(), err, test.stored)
		}
	}
}
