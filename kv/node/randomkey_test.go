package node

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestRandomKeyFindsAKeyAmongExpiredOnes(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 1, 1)
		c, end := s.dial(s.list[0]), time.Now().Add(time.Minute)
		for part := range 6 {
			var line strings.Builder
			for i := range 10_000 {
				fmt.Fprintf(&line, " {a}%d.%d 1", part, i)
			}
			c.want(fmt.Sprint("MSETEX 10000", line.String(), " PXAT ", end.UnixMilli()), ":1")
		}
		c.want("SET {a}stays 1", "+OK")
		time.Sleep(time.Until(end))
		for range 3 {
			c.want("RANDOMKEY", "$8 {a}stays")
		}
	})
}
