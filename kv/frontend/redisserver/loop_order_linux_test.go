package redisserver_test

import (
	"fmt"
	"testing"

	"raftkv/kv/frontend/redisserver"
)

// A message reaches a subscriber whose SUBSCRIBE was sent before it, although that is not answered yet.
func TestPublishBehindUnansweredSubscribe(t *testing.T) {
	w := undividedWith(t, redisserver.Options{SubscribeWait: patience})
	publisher, listeners := w.dial(t), []*peer{w.dial(t), w.dial(t)} // of different loops, if there are several
	for _, p := range listeners {
		p.ping()
	}
	for i := range 300 {
		name, listener := fmt.Sprint("c", i), listeners[i%2]
		listener.send("SUBSCRIBE", name)
		publisher.send("PUBLISH", name, "x")
		publisher.want("1")
		listener.get()
		listener.get()
	}
}
