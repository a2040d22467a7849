package node

import (
	"testing"

	"raftkv/kv/redis/execute"
)

func TestLimitsFollowMemory(t *testing.T) {
	const mb = 1 << 20
	for _, c := range []struct {
		name                    string
		maxMemory, system, used int64
		evicts                  bool
		want                    execute.Usage
	}{
		{"the room below the flag", 600 * mb, 64000 * mb, 100 * mb, false, execute.Usage{Data: 500 * mb, Reply: 150 * mb}},
		{"a full node lets consumers work", 64 * mb, 0, 70 * mb, false, execute.Usage{Data: 16 * mb, Reply: 64 * mb}},
		{"a full cache makes room", 8000 * mb, 0, 7990 * mb, true, execute.Usage{Data: 1000 * mb, Reply: 512 * mb}},
		{"no flag", 0, 64000 * mb, 100 * mb, false, execute.Usage{Data: 1056 * mb, Reply: 512 * mb}},
		{"no flag in a small container", 0, 300 * mb, 50 * mb, false, execute.Usage{Data: 150 * mb, Reply: 64 * mb}},
		{"no flag, unknown memory", 0, 0, 0, false, execute.Usage{Data: 256 * mb, Reply: 512 * mb}},
	} {
		if got := limitsFor(c.maxMemory, c.system, c.used, c.evicts); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestClientMemoryFollowsTheNodesMemory(t *testing.T) {
	const mb = 1 << 20
	for _, c := range []struct {
		name                    string
		maxMemory, system, want int64
		maxValue                int
	}{
		{"unknown memory", 0, 0, 256 * mb, mb},
		{"a large machine", 0, 64000 * mb, 256 * mb, mb},
		{"a container", 0, 1024 * mb, 128 * mb, mb},
		{"a small container", 0, 256 * mb, 32 * mb, mb},
		{"a tiny container", 0, 64 * mb, 16 * mb, mb},
		{"the flag", 800 * mb, 64000 * mb, 150 * mb, mb},
		{"a small flag", 100 * mb, 64000 * mb, 64 * mb, mb},
		{"a small flag in a small container", 100 * mb, 160 * mb, 20 * mb, mb},
		{"large values", 100 * mb, 0, 400 * mb, 100 * mb},
	} {
		if got := defaultClientMemory(c.maxMemory, c.system, c.maxValue); got != c.want {
			t.Errorf("%s: %d MiB, want %d", c.name, got/mb, c.want/mb)
		}
	}
}
