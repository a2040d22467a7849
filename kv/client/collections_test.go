package client

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
)

func TestCollections(t *testing.T) { synctest.Test(t, testCollections) }

func testCollections(t *testing.T) {
	c, ctx := newFake(t, 1).client(Options{}), t.Context()
	want := func(want string) func(got ...any) {
		return func(got ...any) {
			t.Helper()
			if text := strings.TrimSpace(fmt.Sprintln(got...)); !strings.HasPrefix(text, want) {
				t.Errorf("got %s, want %s", text, want)
			}
		}
	}
	want("true <nil>")(c.HSet(ctx, "h", "a", "1"))
	want("false <nil>")(c.HSet(ctx, "h", "a", "2"))
	want("2 true <nil>")(c.HGet(ctx, "h", "a"))
	want("map[a:2] <nil>")(c.HGetAll(ctx, "h"))
	want("1 <nil>")(c.HDel(ctx, "h", "a", "b"))
	want("false <nil>")(c.HGet(ctx, "h", "a"))

	want("3 <nil>")(c.RPush(ctx, "l", "a", "b", "c"))
	want("a true <nil>")(c.LPop(ctx, "l"))
	want("[b c] <nil>")(c.LRange(ctx, "l", 0, -1))
	want("false <nil>")(c.LPop(ctx, "none"))

	want("2 <nil>")(c.SAdd(ctx, "s", "a", "b", "a"))
	want("1 <nil>")(c.SRem(ctx, "s", "a"))
	want("[b] <nil>")(c.SMembers(ctx, "s"))
	want("[] WRONGTYPE")(c.SMembers(ctx, "l"))

	want("true <nil>")(c.ZAdd(ctx, "z", math.Inf(1), "a"))
	want("true <nil>")(c.ZAdd(ctx, "z", 0.5, "b"))
	want("[b a] <nil>")(c.ZRange(ctx, "z", 0, -1))
	want("1 <nil>")(c.ZRem(ctx, "z", "a"))

	if _, err := c.Do(ctx, "BLPOP", "l", "0"); err == nil || !strings.Contains(err.Error(), "keeps a connection busy") {
		t.Errorf("BLPOP: %v", err)
	}
}
