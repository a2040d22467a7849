package client

import (
	"context"
	"sync"

	"raftkv/kv"
)

// Result is the outcome of one command of DoAll, as Do would return it.
type Result struct {
	Reply kv.Reply
	Err   error
}

// DoAll executes commands concurrently, waits for all, and returns their results in the same order. The commands may
// execute in any order. If one depends on another, use separate calls or a script.
func (c *Client) DoAll(ctx context.Context, commands ...[]string) []Result {
	ctx, cancel := c.bound(ctx, reads) // one deadline for all
	defer cancel()
	results := make([]Result, len(commands))
	next := make(chan int)
	var workers sync.WaitGroup
	for range min(len(commands), c.routes.opts.PoolSize) {
		workers.Go(func() {
			for i := range next {
				results[i].Reply, results[i].Err = c.Do(ctx, commands[i]...)
			}
		})
	}
	for i := range commands {
		next <- i
	}
	close(next)
	workers.Wait()
	return results
}
