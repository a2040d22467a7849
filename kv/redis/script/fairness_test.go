package script

import (
	"context"
	"sync"
	"testing"
	"time"
)

// Endless scripts leave time to short ones.
func TestShortScriptsPass(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	var endless sync.WaitGroup
	forever, _ := Compile("while true do end")
	for range 50 {
		endless.Go(func() { Run(ctx, forever, nil, nil, newLocal()) })
	}
	start := time.Now()
	for range 20 {
		if result, err := runFor(t, "return 1", soon); err != nil || result.Reply.Int != 1 {
			t.Error(result, err)
		}
	}
	took := time.Since(start)
	cancel()
	endless.Wait()
	t.Log("20 short scripts next to 50 endless ones took", took)
	if took > soon {
		t.Error("short scripts took", took)
	}
}
