package execute

import (
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// put executes RAFTKV.PUT key serialized-value [options]: SET for a value of any type.
func put(c *Ctx, a [][]byte) kv.Reply {
	o, err := c.parseSet(a[3:], "set")
	switch {
	case err != "":
		return err.Reply()
	case o.get || o.keepTTL || o.ifEqual != nil:
		return command.ErrSyntax.Reply()
	case o.withVersion && c.Tentative:
		return errTentative.Reply()
	case !o.allows(c.Store.Get(a[1])):
		return kv.Reply{}
	}
	reply := restore(c, [][]byte{a[0], a[1], strconv.AppendInt(nil, o.expireAt, 10), a[2], []byte("REPLACE"), []byte("ABSTTL")})
	if reply.Kind == kv.Error || !o.withVersion {
		return reply
	}
	is, _ := c.Store.Get(a[1])
	return kv.IntReply(int64(is.Version))
}
