package node

import (
	"testing"

	"raftkv/kv/cluster/eviction"
	"raftkv/kv/platform/memory"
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
		if got := limitsFor(eviction.Limit{Bytes: c.maxMemory}, c.system, c.used, c.evicts); got != c.want {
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
		{"a tiny container", 0, 64 * mb, 16 * mb, 8 * mb},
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

func TestLimitForDataFollowsTheContainer(t *testing.T) {
	const mb = 1 << 20
	auto := Reloadable{DeriveMaxMemory: true}
	container := func(bytes int64) memory.Share { return memory.Share{Bytes: bytes, Enforced: true} }
	for _, c := range []struct {
		name     string
		settings Reloadable
		share    memory.Share
		wantMB   int64
		derived  bool
	}{
		{"a tiny container", auto, container(64 * mb), 8, true},
		{"a small container", auto, container(256 * mb), 93, true},
		{"a container", auto, container(1024 * mb), 512, true},
		{"a large container", auto, container(8192 * mb), 5120, true},
		{"one of three nodes", auto, container(1024 * mb).Among(3), 138, true},
		{"a machine", auto, memory.Share{Bytes: 1024 * mb}, 0, false},
		{"turned off", Reloadable{}, container(1024 * mb), 0, false},
		{"the flag", Reloadable{MaxMemory: 900 * mb}, container(1024 * mb), 900, false},
	} {
		n := &Node{config: Config{Reloadable: c.settings, Memory: c.share}}
		if got := n.memoryLimit(); (got.Bytes+mb/2)/mb != c.wantMB || got.Derived != c.derived {
			t.Errorf("%s: %+v, want %d MiB", c.name, got, c.wantMB)
		}
	}
}
