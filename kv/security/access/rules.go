package access

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/security/password"
)

// What ACL SETUSER may say of commands, and the roles that are meant.
var roleRules = map[string]Role{
	"+@read": Read, "+@write": Write, "+@admin": Admin, "+@all": Admin, "allcommands": Admin,
	"-@all": None, "nocommands": None,
}

// lessRules are the rules that revoke a category, with the highest role that remains.
var lessRules = map[string]Role{"-@read": None, "-@write": Read, "-@admin": Write, "-@dangerous": Write}

// The categories that User.Denied may name.
const (
	adminCommands     = "@admin"
	dangerousCommands = "@dangerous"
)

// ignoredRules hold for every user: payloads are always checked, and there are no selectors.
var ignoredRules = []string{"sanitize-payload", "skip-sanitize-payload", "clearselectors"}

// Change carries out the rules of ACL SETUSER on a user, in their order. An error says what to
// give instead. It makes hashes, which takes time.
func (u User) Change(rules []string) (User, error) {
	before := u
	u.Keys, u.Passwords = slices.Clone(u.Keys), slices.Clone(u.Passwords)
	noReads := false // an earlier rule has taken reading away
	for _, rule := range rules {
		err := u.apply(rule, before.Passwords)
		switch word := strings.ToLower(rule); {
		case word == "-@read":
			noReads = true
		case word == "+@read", word == "+@all", word == "allcommands", word == "reset":
			noReads = false
		case noReads && u.Role != None:
			err = fmt.Errorf("write-only users are not supported: -@read cannot be combined with write or admin access")
		}
		if err != nil {
			return u, fmt.Errorf("Error in ACL SETUSER modifier '%s': %w", shown(rule), err) //nolint:staticcheck // as Redis words it
		}
	}
	// An admin with some keys is a writer, and one without keys is a full admin (see May). Removing keys must not promote it.
	if u.Role == Admin && len(u.Keys) == 0 && !before.May(Admin) && !slices.ContainsFunc(rules, grantsAdmin) {
		u.Role = Write
	}
	return u, nil
}

func grantsAdmin(rule string) bool { return roleRules[strings.ToLower(rule)] == Admin }

// shown keeps passwords out of errors.
func shown(rule string) string {
	if rule != "" && strings.ContainsAny(rule[:1], "><#!") {
		return rule[:1] + "(redacted)"
	}
	return rule
}

// apply carries out one rule. former has the user's passwords before the first rule.
func (u *User) apply(rule string, former []password.Hash) error {
	word := strings.ToLower(rule)
	if role, known := roleRules[word]; known {
		return u.grant(role, word)
	}
	if role, known := lessRules[word]; known {
		u.revoke(role, word[1:])
		return nil
	}
	switch {
	case slices.Contains(ignoredRules, word):
	case word == "on", word == "off":
		u.On = word == "on"
	case word == "reset":
		*u = User{Name: u.Name}
	case word == "resetpass":
		u.Passwords = nil
	case word == "allkeys":
		u.Keys = []string{AllKeys}
	case word == "resetkeys":
		u.Keys = nil
	case word == "allchannels", word == "&*", word == "resetchannels":
		u.NoChannels = word == "resetchannels"
	case word == "nopass":
		return fmt.Errorf("users without a password are not supported: set a password with >PASSWORD")
	case strings.HasPrefix(rule, "~"):
		return u.addKeys(rule[1:])
	case strings.HasPrefix(rule, ">") && len(rule) > 1:
		u.addPassword(rule[1:], former)
	case strings.HasPrefix(rule, "<"):
		return u.drop(func(h password.Hash) bool { return h.Matches(rule[1:]) })
	case strings.HasPrefix(rule, "#"):
		h := password.Hash(rule[1:])
		if err := h.Check(); err != nil {
			return err
		}
		if !slices.Contains(u.Passwords, h) {
			u.Passwords = append(u.Passwords, h)
		}
	case strings.HasPrefix(rule, "!"):
		return u.drop(func(h password.Hash) bool { return string(h) == rule[1:] })
	default:
		return fmt.Errorf("unsupported rule: use on, off, >PASSWORD, <PASSWORD, ~PREFIX*, resetkeys, reset, or the roles +@read, " +
			"+@write and +@all")
	}
	return nil
}

// grant carries out one of roleRules.
func (u *User) grant(role Role, rule string) error {
	if rule == "+"+adminCommands && u.Denied == dangerousCommands {
		return fmt.Errorf("+@admin after -@dangerous is not supported: use +@all instead of both rules")
	}
	if role == None || role == Admin {
		u.Denied = ""
	}
	if role == None || !u.Role.Includes(role) {
		u.Role = role
	}
	return nil
}

// revoke carries out one of lessRules: the user keeps at most a role, and loses a category.
func (u *User) revoke(most Role, category string) {
	if !most.Includes(u.Role) {
		u.Role = most
	}
	if category == dangerousCommands || category == adminCommands && u.Denied == "" {
		u.Denied = category
	}
}

func (u *User) addKeys(pattern string) error {
	if strings.ContainsAny(strings.TrimSuffix(pattern, "*"), `*?[]\`) {
		return fmt.Errorf("unsupported key pattern: use an exact key, or a prefix followed by *")
	}
	if !slices.Contains(u.Keys, pattern) {
		u.Keys = append(u.Keys, pattern)
	}
	return nil
}

// addPassword reuses a former hash of the same password: Revalidate compares hashes, so a new salt would end the user's logins.
func (u *User) addPassword(text string, former []password.Hash) {
	if password.AnyMatches(u.Passwords, []string{text}) {
		return
	}
	for _, h := range former {
		if !slices.Contains(u.Passwords, h) && h.Matches(text) {
			u.Passwords = append(u.Passwords, h)
			return
		}
	}
	u.Passwords = append(u.Passwords, password.NewHash(text))
}

func (u *User) drop(which func(password.Hash) bool) error {
	rest := slices.DeleteFunc(slices.Clone(u.Passwords), which)
	if len(rest) == len(u.Passwords) {
		return fmt.Errorf("cannot remove the password: it does not match any of the user's passwords")
	}
	u.Passwords = rest
	return nil
}

// Commands says what the user's role permits, as ACL SETUSER takes it.
func (u *User) Commands() string {
	rules := map[Role]string{None: "-@all", Read: "-@all +@read", Write: "-@all +@read +@write", Admin: "+@all"}[u.Role]
	if u.Denied != "" {
		rules += " -" + u.Denied
	}
	return rules
}

// Line describes the user as ACL LIST does.
func (u *User) Line() string {
	words := []string{"user", u.Name, "off"}
	if u.On {
		words[2] = "on"
	}
	for _, h := range u.Passwords {
		words = append(words, "#"+string(h))
	}
	for _, k := range u.Keys {
		words = append(words, "~"+k)
	}
	channels := "&*"
	if u.NoChannels {
		channels = "resetchannels"
	}
	return strings.Join(append(words, channels, u.Commands()), " ")
}
