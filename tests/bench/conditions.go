package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// conditions are what numbers depend on beside the systems.
type conditions struct {
	CPU        string            `json:"cpu"`
	Cores      int               `json:"cores"`
	FileSystem string            `json:"file_system"`
	Sync       time.Duration     `json:"write_4k_and_fdatasync_ns"` // median
	Bandwidth  float64           `json:"disk_bytes_per_second"`     // of large durable writes
	Versions   map[string]string `json:"versions"`
}

// look finds out, and measures the disk of the lab.
func look(l *lab) (conditions, error) {
	dir := l.dir
	c := conditions{CPU: cpuName(), Cores: runtime.NumCPU(), FileSystem: fileSystem(dir), Versions: versions()}
	c.Versions[raftkvWAL] = l.version
	small, err := syncTimes(dir, 4<<10) // about what one small entry of a log has
	if err != nil {
		return c, err
	}
	const large = 2_000_000
	took, err := syncTimes(dir, large)
	if err != nil {
		return c, err
	}
	var all float64 // no median: a disk that is throttled lets some writes pass at once
	for _, one := range took {
		all += one
	}
	c.Sync, c.Bandwidth = time.Duration(spreadOf(small).median), float64(large*len(took))/time.Duration(all).Seconds()
	return c, nil
}

func (c conditions) String() string { return c.describe(allSystems) }

// describe names the machine, and the versions of raftkv, of its Raft library and of the given systems.
func (c conditions) describe(systems []string) string {
	warning := ""
	if c.FileSystem == "tmpfs" {
		warning = ", which is MEMORY: syncs cost nothing there; take a folder on a disk with -dir"
	}
	v, others := c.Versions, ""
	for _, name := range []string{dragonboatName, etcdName, natsName, redisName} {
		if slices.Contains(systems, name) {
			others += name + " " + v[name] + ", "
		}
	}
	return fmt.Sprintf("raftkv %s; %d cores (%s) shared by servers and generator; %s%s, 4 KiB write + fdatasync %s ms, "+
		"large writes %.0f MB/s; hashicorp/raft %s, %s%s\n",
		v[raftkvWAL], c.Cores, c.CPU, c.FileSystem, warning, ms(c.Sync), c.Bandwidth/1e6,
		v[minimalName], others, runtime.Version())
}

func cpuName() string {
	b, _ := os.ReadFile("/proc/cpuinfo")
	for line := range strings.Lines(string(b)) {
		if name, ok := strings.CutPrefix(line, "model name"); ok {
			return strings.TrimSpace(strings.TrimLeft(name, "\t :"))
		}
	}
	return runtime.GOARCH
}

func fileSystem(dir string) string {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil {
		return "unknown file system"
	}
	switch s.Type {
	case unix.EXT4_SUPER_MAGIC:
		return "ext4"
	case unix.XFS_SUPER_MAGIC:
		return "xfs"
	case unix.BTRFS_SUPER_MAGIC:
		return "btrfs"
	case unix.TMPFS_MAGIC:
		return "tmpfs"
	case unix.OVERLAYFS_SUPER_MAGIC:
		return "overlayfs"
	}
	return fmt.Sprintf("file system %#x", s.Type)
}

// syncTimes measures how many ns it takes to append so many bytes durably, some hundred times.
func syncTimes(dir string, size int) (took []float64, err error) {
	f, err := os.Create(filepath.Join(dir, "sync"))
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	block := make([]byte, size)
	for range 300 {
		start := time.Now()
		if _, err := f.Write(block); err != nil {
			return nil, err
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			return nil, err
		}
		took = append(took, float64(time.Since(start)))
	}
	return took, nil
}

// The machine is quiet if it works, or waits for a disk, for less than quietShare of one core during quietTime.
const (
	quietTime  = 200 * time.Millisecond
	quietShare = 0.2
	mostUnrest = 8 * time.Second
)

// awaitQuiet waits for the end of what servers do after a load, such as snapshots and compactions: it
// would count against whatever is measured next.
func awaitQuiet(ctx context.Context) error {
	unix.Sync()
	for start := time.Now(); time.Since(start) < mostUnrest; {
		before := busyTime()
		if err := sleep(ctx, quietTime); err != nil || (busyTime()-before).Seconds() < quietShare*quietTime.Seconds() {
			return err
		}
	}
	note("the machine is not quiet after %v", mostUnrest)
	return nil
}

// busyTime returns how long all cores have not been idle so far.
func busyTime() time.Duration {
	var user, nice, system, idle, disk, interrupts, soft int64
	stat, _ := os.ReadFile("/proc/stat") // without it the machine counts as quiet
	_, _ = fmt.Sscanf(string(stat), "cpu %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &disk, &interrupts, &soft)
	return time.Duration(user+nice+system+disk+interrupts+soft) * clockTick
}

func versions() map[string]string {
	v := map[string]string{redisName: "not installed"}
	names := map[string]string{"go.etcd.io/etcd/server/v3": etcdName, "github.com/lni/dragonboat/v4": dragonboatName, "github.com/hashicorp/raft": minimalName, "github.com/nats-io/nats-server/v2": natsName}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range info.Deps {
			if name := names[m.Path]; name != "" {
				v[name] = m.Version
			}
		}
	}
	if out, err := exec.Command("redis-server", "--version").Output(); err == nil {
		for _, word := range strings.Fields(string(out)) {
			if number, ok := strings.CutPrefix(word, "v="); ok {
				v["redis"] = number
			}
		}
	}
	return v
}
