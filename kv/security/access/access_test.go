package access

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/security/password"
)

func TestRulesMakeUsers(t *testing.T) {
	for _, x := range []struct{ rules, want string }{
		{"", "user u off &* -@all"},
		{"on allkeys +@all", "user u on ~* &* +@all"},
		{"+@all -@dangerous ~a* ~b", "user u off ~a* ~b &* -@all +@read +@write -@dangerous"},
		{"+@all -@dangerous -@admin +@read resetchannels", "user u off resetchannels -@all +@read +@write -@dangerous"},
		{"+@all -@admin", "user u off &* -@all +@read +@write -@admin"},
		{"-@dangerous resetchannels +@all &*", "user u off &* +@all"},
		{"+@all -@read +@read", "user u off &* -@all +@read"},
		{"+@write +@read", "user u off &* -@all +@read +@write"},
		{"on ~a +@all -@write resetkeys allchannels", "user u on &* -@all +@read"},
		{"on ~a +@all reset", "user u off &* -@all"},
	} {
		u, err := User{Name: "u"}.Change(strings.Fields(x.rules))
		if err != nil || u.Line() != x.want {
			t.Errorf("%s: %s, %v", x.rules, u.Line(), err)
		}
		if again, err := (User{Name: "u"}).Change(strings.Fields(x.want)[2:]); err != nil || again.Line() != x.want {
			t.Errorf("%s is read as %s, %v", x.want, again.Line(), err)
		}
	}
	for _, contradiction := range []string{"-@read +@write", "+@all -@dangerous +@admin"} {
		if u, err := (User{Name: "u"}).Change(strings.Fields(contradiction)); err == nil {
			t.Errorf("%s is accepted, and gives %s", contradiction, u.Line())
		}
	}
	for _, bad := range []string{"+get", "~a?b", "nopass", "<none", "#5e884898da28", "%R~a", ">"} {
		if _, err := (User{Name: "u"}).Change([]string{bad}); err == nil || strings.Contains(err.Error(), "none") {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

// A user logs in with each of two passwords, and only as long as those are valid.
func TestPasswordsChange(t *testing.T) {
	list := Users{}
	g := &Authenticator{Passwords: password.Fixed("boss"), StoredUsers: func() *Users { return &list }}
	u, err := User{Name: "u"}.Change([]string{"on", ">old", ">new"})
	if err != nil {
		t.Fatal(err)
	}
	list = list.With(u)
	before, err := g.Login("127.0.0.1:1", "u", "old")
	if err != nil {
		t.Fatal(err)
	}
	again := func(u *User) error {
		_, err := g.Revalidate(u)
		return err
	}
	if u, err = u.Change([]string{"<old"}); err != nil {
		t.Fatal(err)
	}
	list = list.With(u)
	if _, err := g.Login("127.0.0.1:1", "u", "old"); err == nil {
		t.Error("a password that was taken away is valid")
	}
	if _, err := g.Login("127.0.0.1:1", "u", "new"); err != nil || again(before) != nil {
		t.Errorf("the other password: %v", err)
	}
	list = Users{}
	if _, err := g.Login("127.0.0.1:1", "u", "new"); err == nil || again(before) == nil {
		t.Error("a user who was removed goes on")
	}
	for _, x := range [][2]string{{"default", "new"}, {"default", ""}, {"", "boss"}} {
		if _, err := g.Login("127.0.0.1:1", x[0], x[1]); err == nil {
			t.Errorf("%q gets in", x)
		}
	}
}

func TestRulesAreIdempotent(t *testing.T) {
	for _, rules := range []string{"reset on >a", "resetpass >a >b", ">a <a >a", "#" + string(password.NewHash("a"))} {
		once, err := User{Name: "u"}.Change(strings.Fields(rules))
		if err != nil {
			t.Fatal(err)
		}
		if twice, err := once.Change(strings.Fields(rules)); err != nil || twice.Line() != once.Line() {
			t.Errorf("%s: first %s, then %s, %v", rules, once.Line(), twice.Line(), err)
		}
	}
}

// What is streamed to a user ends with the right to it.
func TestStreamsEndWithTheRight(t *testing.T) {
	u, err := User{Name: "u"}.Change([]string{"on", ">one", "allkeys", "+@read"})
	if err != nil {
		t.Fatal(err)
	}
	list, sure := Users{u}, true
	g := &Authenticator{Passwords: password.Fixed("boss"), StoredUsers: func() *Users { return &list }, Fresh: func() bool { return sure }}
	mayRead := func(now *User) bool { return now.May(Read) }
	for what, take := range map[string]func(){
		"the user":     func() { list = Users{} },
		"the role":     func() { list = Users{{Name: "u", On: true, Passwords: u.Passwords}} },
		"the password": func() { list = Users{{Name: "u", On: true, Role: Read}} },
		"certainty":    func() { sure = false },
	} {
		list, sure = Users{u}, true
		who, err := g.Login("127.0.0.1:1", "u", "one")
		if err != nil {
			t.Fatal(err)
		}
		ctx, end := g.While(t.Context(), who, mayRead)
		g.ReviewChanges()
		if ctx.Err() != nil {
			t.Errorf("a stream ends before %s is gone", what)
		}
		take()
		late, endLate := g.While(t.Context(), who, mayRead)
		g.Review()
		if ctx.Err() == nil || late.Err() == nil {
			t.Errorf("a stream goes on without %s", what)
		}
		end()
		endLate()
	}
	if len(g.reviews.all) > 0 {
		t.Errorf("%d streams are remembered", len(g.reviews.all))
	}
}

// A node hears of users later than the one that made them.
func TestNewUsersGetInEverywhere(t *testing.T) {
	u, err := User{Name: "u"}.Change([]string{"on", ">old"})
	if err != nil {
		t.Fatal(err)
	}
	other, err := u.Change([]string{">new", "<old"})
	if err != nil {
		t.Fatal(err)
	}
	here, there := Users{}, Users{u}
	g := &Authenticator{Passwords: password.Fixed("boss"), StoredUsers: func() *Users { return &here }, CatchUp: func() { here = there }}
	if _, err := g.Login("127.0.0.1:1", "u", "old"); err != nil {
		t.Error("a user who was just made:", err)
	}
	there = Users{other}
	if _, err := g.Login("127.0.0.1:1", "u", "new"); err != nil {
		t.Error("a password that was just given:", err)
	}
	if _, err := g.Login("127.0.0.1:1", "u", "old"); err == nil {
		t.Error("one that was taken away gets in")
	}
}

// FuzzUsers takes users as a log or a snapshot may hold them, and rules as clients may send them.
func FuzzUsers(f *testing.F) {
	f.Add([]byte(`[{"name":"a","role":"read","keys":["a*"],"on":true}]`), "on ~b* +@write", "ab")
	f.Add([]byte(`[{"name":"b"},{"name":"a"}]`), "reset %R~x #00", "")
	f.Fuzz(func(t *testing.T, text []byte, rules, key string) {
		list, err := ParseUsers(text)
		if err != nil {
			return
		}
		words := slices.DeleteFunc(strings.Fields(rules), func(w string) bool { return w[0] == '>' || w[0] == '<' }) // slow
		for _, u := range list {
			if found := list.Get(u.Name); found == nil || found.Line() != u.Line() {
				t.Errorf("%s is not found", u.Name)
			}
			if u.HasAllKeys() && !u.MayTouch([]byte(key)) {
				t.Errorf("%s may not touch %q", u.Name, key)
			}
			changed, err := u.Change(words)
			if err == nil && !changed.On && slices.Contains(words, "on") && !slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, "reset") || strings.EqualFold(w, "off") }) {
				t.Errorf("%q switches %s off", words, u.Name)
			}
			if with := list.With(changed); len(with) != len(list) {
				t.Errorf("%d users of %d", len(with), len(list))
			}
		}
	})
}

func TestUsersAreChecked(t *testing.T) {
	for _, bad := range []string{`{}`, `[{"name":"default"}]`, `[{"name":"a b"}]`, `[{"name":"b"},{"name":"a"}]`, `[{"name":"a","role":"king"}]`, `[{"name":"a","passwords":["x"]}]`} {
		if _, err := ParseUsers([]byte(bad)); err == nil {
			t.Errorf("%s passes", bad)
		}
	}
	list := Users{{Name: "a"}, {Name: "c"}}
	if got := list.With(User{Name: "b"}).Without("a", "x"); !slices.EqualFunc(got, []string{"b", "c"}, func(u User, n string) bool { return u.Name == n }) {
		t.Errorf("%+v", got)
	}
}

// Clients may read a new password before the node does.
func TestRefusedLoginReadsThePasswordsAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	write := func(secret string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(secret), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("old")
	source, err := password.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	write("new")
	gate := &Authenticator{Passwords: source}
	if _, err := gate.Login("127.0.0.1:1", DefaultName, "new"); err != nil {
		t.Error(err)
	}
	if _, err := gate.Login("127.0.0.1:1", DefaultName, "old"); err == nil {
		t.Error("the password of before is valid")
	}
}
