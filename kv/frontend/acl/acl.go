// Package acl checks the permissions of commands, keeps the log of denials, and serves the ACL command.
package acl

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/security/access"
)

// aclCategories are those of Redis, in its order.
var aclCategories = []string{"keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap", "hyperloglog", "geo", "stream", "pubsub", "admin", "fast", "slow", "blocking", "dangerous", "connection", "transaction", "scripting"}

// maxPasswordBits bounds what ACL GENPASS makes.
const maxPasswordBits = 4096

// List is the access control list of a server. Its methods may be called from any goroutine.
type List struct {
	gate    *access.Authenticator
	now     func() time.Time
	denials denials
}

// New returns the list of those whom gate lets in, by a clock.
func New(gate *access.Authenticator, now func() time.Time) *List { return &List{gate: gate, now: now} }

// WrongPassword notes that a client gave a wrong password, or the name of nobody.
func (l *List) WrongPassword(name, client string) {
	l.denials.add(denial{origin: TopLevel, reason: "auth", object: "AUTH", user: l.gate.NameOf(name), client: client}, l.now())
}

// Denied notes what Denies has returned for a client, and words it as Redis does.
func (l *List) Denied(u *access.User, origin Origin, reason, object, client string) kv.ReplyError {
	l.denials.add(denial{origin: origin, reason: reason, object: access.ShownName(object), user: u.Name, client: client}, l.now())
	return kv.ReplyError("NOPERM " + denialMessage(u, reason, object))
}

// Answer answers ACL to a user. The context bounds changes of the users.
func (l *List) Answer(ctx context.Context, self *access.User, a [][]byte) kv.Reply {
	switch strings.ToLower(string(a[1])) {
	case "whoami":
		return kv.BulkString(self.Name)
	case "users":
		out := kv.ArrayReply(kv.BulkString(access.DefaultName))
		for _, u := range l.gate.Users() {
			out.Elems = append(out.Elems, kv.BulkString(u.Name))
		}
		return out
	case "list":
		secret := "nopass"
		if hashes := l.defaultHashes(); len(hashes) > 0 {
			secret = "#" + strings.Join(hashes, " #")
		}
		out := kv.ArrayReply(kv.BulkString("user default on " + secret + " ~* &* +@all"))
		for _, u := range l.gate.Users() {
			out.Elems = append(out.Elems, kv.BulkString(u.Line()))
		}
		return out
	case "getuser":
		return l.describeUser(string(a[2]))
	case "setuser":
		return l.setUser(ctx, string(a[2]), a[3:])
	case "deluser":
		return l.deleteUsers(ctx, a[2:])
	case "log":
		return l.denials.log(a, l.now())
	case "cat":
		return categories(a)
	case "genpass":
		return newPassword(a)
	case "dryrun":
		return l.dryRun(a)
	}
	return command.UnknownSubcommand(a).Reply()
}

// defaultHashes are the passwords of the user default as Redis shows them.
func (l *List) defaultHashes() (out []string) {
	for _, valid := range l.gate.Passwords.Valid() {
		sum := sha256.Sum256([]byte(valid))
		out = append(out, hex.EncodeToString(sum[:]))
	}
	return out
}

// describeUser returns what ACL GETUSER tells, or nothing if there is no such user.
func (l *List) describeUser(name string) kv.Reply {
	flag, keys, channels, commands, hashes := "on", "~*", "&*", "+@all", l.defaultHashes()
	flags := kv.Reply{Kind: kv.Set}
	if name != access.DefaultName {
		u := l.gate.Users().Get(name)
		if u == nil {
			return kv.Reply{}
		}
		if !u.On {
			flag = "off"
		}
		if u.NoChannels {
			channels = ""
		}
		keys, commands, hashes = "", u.Commands(), nil
		for _, k := range u.Keys {
			keys = strings.TrimSpace(keys + " ~" + k)
		}
		for _, h := range u.Passwords {
			hashes = append(hashes, string(h))
		}
	}
	flags.Elems = append(flags.Elems, kv.BulkString(flag))
	if name == access.DefaultName && len(hashes) == 0 {
		flags.Elems = append(flags.Elems, kv.BulkString("nopass"))
	}
	passwords := kv.ArrayReply()
	for _, h := range hashes {
		passwords.Elems = append(passwords.Elems, kv.BulkString(h))
	}
	return kv.Reply{Kind: kv.Map, Elems: []kv.Reply{
		kv.BulkString("flags"), flags,
		kv.BulkString("passwords"), passwords,
		kv.BulkString("commands"), kv.BulkString(commands),
		kv.BulkString("keys"), kv.BulkString(keys),
		kv.BulkString("channels"), kv.BulkString(channels),
		kv.BulkString("selectors"), kv.ArrayReply(),
	}}
}

// setUser serves ACL SETUSER name [rule ...]. Nothing is changed unless all rules are right.
func (l *List) setUser(ctx context.Context, name string, rules [][]byte) kv.Reply {
	if name == access.DefaultName {
		return kv.ErrorReply("ERR ACL cannot change the user 'default': set its password with RAFTKV_PASSWORD or --password-file on the nodes")
	}
	words := make([]string, len(rules))
	for i, rule := range rules {
		words[i] = string(rule)
	}
	return l.changeUsers(ctx, func(old access.Users) (access.Users, error) {
		u := access.User{Name: name}
		if known := old.Get(name); known != nil {
			u = *known
		}
		u, err := u.Change(words)
		return old.With(u), err
	})
}

// deleteUsers serves ACL DELUSER name [name ...].
func (l *List) deleteUsers(ctx context.Context, names [][]byte) kv.Reply {
	gone := 0
	reply := l.changeUsers(ctx, func(old access.Users) (access.Users, error) {
		words := make([]string, len(names))
		for i, name := range names {
			if words[i] = string(name); words[i] == access.DefaultName {
				return nil, errors.New("The 'default' user cannot be removed") //nolint:staticcheck // as Redis words it
			}
		}
		rest := old.Without(words...)
		gone = max(gone, len(old)-len(rest)) // a try whose answer was lost may have done it
		return rest, nil
	})
	if reply.Kind == kv.Error {
		return reply
	}
	return kv.IntReply(int64(gone))
}

func (l *List) changeUsers(ctx context.Context, change func(access.Users) (access.Users, error)) kv.Reply {
	if l.gate.Change == nil {
		return kv.ErrorReply("ERR users cannot be changed here")
	}
	err := l.gate.Change(ctx, change)
	var known kv.ReplyError
	switch {
	case errors.As(err, &known):
		return known.Reply()
	case err != nil:
		return kv.ErrorReply("ERR " + err.Error())
	}
	return kv.OK
}

// categories lists all, or the commands of one.
func categories(a [][]byte) kv.Reply {
	out := kv.ArrayReply()
	switch len(a) {
	case 2:
		for _, name := range aclCategories {
			out.Elems = append(out.Elems, kv.BulkString(name))
		}
		return out
	case 3:
		wanted := strings.ToLower(string(a[2]))
		if !slices.Contains(aclCategories, wanted) {
			return kv.ErrorReply(fmt.Sprintf("ERR Unknown category '%s'", a[2]))
		}
		return command.Names(func(s *command.Spec) bool { return slices.Contains(s.Categories, "@"+wanted) })
	}
	return command.WrongSubArity(a).Reply()
}

func newPassword(a [][]byte) kv.Reply {
	bits := int64(256)
	switch len(a) {
	case 2:
	case 3:
		var err error
		if bits, err = strconv.ParseInt(string(a[2]), 10, 64); err != nil {
			return command.ErrNotInteger.Reply()
		}
		if bits <= 0 || bits > maxPasswordBits {
			return kv.ErrorReply("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096")
		}
	default:
		return command.WrongSubArity(a).Reply()
	}
	random := make([]byte, maxPasswordBits/8)
	rand.Read(random)
	return kv.BulkString(hex.EncodeToString(random)[:(bits+3)/4])
}

// dryRun tells whether a user would be let run a command.
func (l *List) dryRun(a [][]byte) kv.Reply {
	u := access.Default()
	if name := string(a[2]); name != access.DefaultName {
		if u = l.gate.Users().Get(name); u == nil {
			return kv.ErrorReply(fmt.Sprintf("ERR User '%s' not found", a[2]))
		}
	}
	spec := command.Lookup(a[3])
	if spec == nil {
		return kv.ErrorReply(fmt.Sprintf("ERR Command '%s' not found", a[3]))
	}
	if err := spec.Check(a[3:]); err != nil {
		return kv.ErrorReply(err.Error())
	}
	if reason, object := Denies(u, spec.Parse(a[3:])); reason != "" {
		return kv.BulkString(denialMessage(u, reason, object))
	}
	return kv.OK
}
