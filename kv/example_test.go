package kv_test

import (
	"errors"
	"fmt"

	"raftkv/kv"
)

// An error reply is either definite or uncertain.
func Example() {
	for _, err := range []error{kv.ErrNoLeader, fmt.Errorf("INCR: %w", kv.ErrUncertain)} {
		var reply kv.ReplyError
		if errors.As(err, &reply) {
			fmt.Println(reply.Code(), reply.Uncertain())
		}
	}
	// Output:
	// CLUSTERDOWN false
	// UNCERTAIN true
}
