package execute

import (
	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
)

const (
	errNoVersions kv.ReplyError = "ERR versions need feature level 4: when all nodes run the new program, end the upgrade (raftkv upgrade --finish)"
	errTentative  kv.ReplyError = "ERR keys get their versions when the script or transaction has ended: ask then, or use SET with IFVERSION"
)

// version executes RAFTKV.VERSION key [WITHVALUE].
func version(c *Ctx, a [][]byte) kv.Reply {
	withValue := len(a) == 3 && command.IsOption(a[2], "withvalue")
	switch {
	case len(a) > 2 && !withValue:
		return command.ErrSyntax.Reply()
	case c.Tentative:
		return errTentative.Reply()
	case !c.Store.VersionsEnabled():
		return errNoVersions.Reply()
	}
	it, _ := c.Store.Get(a[1])
	if withValue && it.Kind != store.String {
		return ErrWrongType.Reply()
	}
	number := kv.IntReply(int64(it.Version))
	if !withValue {
		return number
	}
	return kv.ArrayReply(number, get(c, a))
}

// delIfVersion executes RAFTKV.DELIFVERSION key version.
func delIfVersion(c *Ctx, a [][]byte) kv.Reply {
	want, ok := parseVersion(a[2])
	if !ok {
		return command.ErrNotInteger.Reply()
	}
	if it, found := c.Store.Get(a[1]); !found || it.Version != want {
		return kv.IntReply(0)
	}
	c.Store.Delete(a[1])
	return kv.IntReply(1)
}

func parseVersion(arg []byte) (uint64, bool) {
	n, ok := parseInt(arg)
	return uint64(n), ok && n >= 0
}
