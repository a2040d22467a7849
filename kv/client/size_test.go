package client

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestLargeValueWithAnUnknownLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 1)
		f.script(noMemory, hang) // the first command is CONFIG GET
		err := f.client(Options{}).Set(ended(t, time.Second), "k", strings.Repeat("v", alwaysRead+1))
		if err == nil || !strings.Contains(err.Error(), "may exceed the limit") {
			t.Errorf("the error is %v", err)
		}
	})
}
