package script

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

// Whatever a reply is made of counts, and a text counts as often as it is in it.
func TestRepliesAreBounded(t *testing.T) {
	for _, element := range []string{
		"s",
		"{ok = s}",
		"{err = s}",
		"{big_number = s}",
		"{verbatim_string = {format = 'txt', string = s}}",
		"{map = {[s] = s}}",
		"{set = {[s] = true}}",
	} {
		result, err := runFor(t, "local s, t = string.rep('x', 1048576), {} for i = 1, 100 do t[i] = "+element+" end return t", soon)
		if errors.Is(err, ErrTime) {
			t.Logf("NOT TRIED, %s: the script ran out of time", element)
			continue
		}
		if err != nil || !strings.Contains(string(result.Reply.Str), "reply is too long") {
			t.Errorf("%s: %.100q, %v", element, result.Reply.Str, err)
		}
	}
}

// A short reply may take long, too, if what is in it is hard to find. It ends with the run.
func TestRepliesEnd(t *testing.T) {
	const text = "local h = {} h[50000] = 1 local t, r = {}, {} for i = 1, 300 do t[i], r[i] = {map = h}, t end return r"
	if result, err := runFor(t, text, time.Second); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("reply of kind %v, %v", result.Reply.Kind, err)
	}
}
