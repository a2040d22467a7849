//go:build !linux

package guard

// awaitHandlers cannot wait for other threads here.
func awaitHandlers() {}
