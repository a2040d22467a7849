// Package retryhook lets a caller learn of a client's retries through a context, outside the client's public API.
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
