// Package retryhook lets a caller learn of a client's retries and sessions through a context, outside the client's public API.
package retryhook

import "context"

type key struct{}

// With returns a context with which a client calls hook, once, before it repeats a write whose outcome is unknown.
func With(ctx context.Context, hook func()) context.Context {
	return context.WithValue(ctx, key{}, hook)
}

// Call calls the context's hook, if it has one.
func Call(ctx context.Context) {
	if hook, ok := ctx.Value(key{}).(func()); ok {
		hook()
	}
}

type requestKey struct{}

// WithRequest returns a context with which a client passes a write's key, client id and sequence number to hook, on the caller's
// goroutine. These three words identify the write's log entries, also those of retries.
func WithRequest(ctx context.Context, hook func(key, client, seq string)) context.Context {
	return context.WithValue(ctx, requestKey{}, hook)
}

// Request returns the hook of WithRequest, or nil.
func Request(ctx context.Context) func(key, client, seq string) {
	hook, _ := ctx.Value(requestKey{}).(func(key, client, seq string))
	return hook
}
