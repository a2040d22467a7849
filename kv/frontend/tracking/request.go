package tracking

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/security/access"
)

// Request is what a client asks for by CLIENT TRACKING ON.
type Request struct {
	Options
	OptIn, OptOut bool
	Redirect      uint64 // ID of the client that gets the invalidations, or 0
}

// ParseRequest reads the arguments of CLIENT TRACKING ON.
func ParseRequest(a [][]byte, connected func(id uint64) bool) (o Request, err kv.ReplyError) {
	for ; len(a) > 0; a = a[1:] {
		switch {
		case command.Is(a[0], "bcast"):
			o.Broadcast = true
		case command.Is(a[0], "optin"):
			o.OptIn = true
		case command.Is(a[0], "optout"):
			o.OptOut = true
		case command.Is(a[0], "noloop"):
			o.NoLoop = true
		case command.Is(a[0], "prefix") && len(a) > 1:
			a = a[1:]
			o.Prefixes = append(o.Prefixes, string(a[0]))
		case command.Is(a[0], "redirect") && len(a) > 1:
			a = a[1:]
			id, bad := strconv.ParseInt(string(a[0]), 10, 64)
			switch {
			case o.Redirect != 0:
				return o, "ERR A client can only redirect to a single other client"
			case bad != nil:
				return o, command.ErrNotInteger
			case !connected(uint64(id)):
				return o, "ERR The client ID you want redirect to does not exist"
			}
			o.Redirect = uint64(id)
		default:
			return o, command.ErrSyntax
		}
	}
	return o, ""
}

// MaxPrefixes bounds the prefixes of a client: each key that changes is compared with all of them.
const MaxPrefixes = 1000

var errPrefixes = kv.ReplyError(fmt.Sprintf("ERR too many tracking prefixes: the limit is %d per client", MaxPrefixes))

// Check refuses options that contradict each other, the user's permissions, or the client's earlier request, which may
// be nil. It adds the prefixes of the earlier request.
func (o *Request) Check(u *access.User, before *Request) kv.ReplyError {
	switch {
	case len(o.Prefixes) > MaxPrefixes:
		return errPrefixes
	case !o.Broadcast && len(o.Prefixes) > 0:
		return "ERR PREFIX option requires BCAST mode to be enabled"
	case before != nil && before.Broadcast != o.Broadcast:
		return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode."
	case o.Broadcast && (o.OptIn || o.OptOut):
		return "ERR OPTIN and OPTOUT are not compatible with BCAST"
	case o.OptIn && o.OptOut:
		return "ERR You can't specify both OPTIN mode and OPTOUT mode"
	case before != nil && (o.OptIn && before.OptOut || o.OptOut && before.OptIn):
		return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode."
	case !o.Broadcast:
		return ""
	case len(o.Prefixes) == 0:
		o.Prefixes = []string{""}
	}
	if !o.AllowedFor(u) {
		return "NOPERM No permissions to access a key"
	}
	for i, p := range o.Prefixes {
		for _, q := range o.Prefixes[i+1:] {
			if overlap(p, q) {
				return kv.ReplyError(fmt.Sprintf("ERR Prefix '%s' overlaps with another provided prefix '%s'. Prefixes for a single client must not overlap.", p, q))
			}
		}
	}
	if before == nil {
		return ""
	}
	for _, old := range before.Prefixes {
		known := false
		for _, p := range o.Prefixes {
			if known = known || p == old; p != old && overlap(p, old) {
				return kv.ReplyError(fmt.Sprintf("ERR Prefix '%s' overlaps with an existing prefix '%s'. Prefixes for a single client must not overlap.", p, old))
			}
		}
		if !known {
			o.Prefixes = append(o.Prefixes, old)
		}
	}
	if len(o.Prefixes) > MaxPrefixes {
		return errPrefixes
	}
	slices.Sort(o.Prefixes)
	return ""
}

// AllowedFor reports whether a user may read all keys with the request's prefixes.
func (o *Request) AllowedFor(u *access.User) bool {
	forbidden := func(prefix string) bool { return !u.MayTouchAll([]byte(plainPattern(prefix) + "*")) }
	return u.May(access.Read) && !slices.ContainsFunc(o.Prefixes, forbidden)
}

func overlap(p, q string) bool { return strings.HasPrefix(p, q) || strings.HasPrefix(q, p) }

// plainPattern writes a text as a pattern that matches it alone.
func plainPattern(text string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(text)
}
