// Package stored opens data folders that earlier versions wrote. Each sample is the folder of a stopped cluster, named
// by the commit that wrote it or by its feature level. Add a sample with every change of a stored format.
package stored

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/tests/cluster"
	"raftkv/tests/long"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// releases wrote their samples without bitmaps, HyperLogLogs and scripts.
var releases = []string{
	"a1cf2dd", "0e222fc", "6cb232b8", "cfd38775", "c680caf9", "67b85b9e", "ee0e3052", "4897d6bd", "f5e84b6d", "70cd55c9", "a82de442",
}

// collections are what some samples hold besides strings: commands and their replies.
var collections = map[string]map[string]string{
	"f163d4e-wal.tar.gz": {
		"LRANGE small:list 0 -1": "[a b c]", "HGET small:hash g": "w", "SISMEMBER small:set y": "1", "ZSCORE small:zset n": "-2",
		"LLEN large:list": "2999", "LINDEX large:list 2998": "element 2999", "HLEN large:hash": "2999", "HSTRLEN large:hash field": "0",
		"SCARD large:set": "2999", "ZCARD large:zset": "2999", "ZRANGE large:zset 1000 1000": "[member 1001]", "EXISTS going:set": "0", "LINDEX late:list 0": "after the snapshot",
	},
	levelNinePrepared: {"EXPIRETIME {a}late": "2799476061", "EXPIRETIME {b}late": "2799476061"},
	"7c3eccf-wal.tar.gz": {
		"XPENDING small:stream g": "[1 1-1 1-1 [[ann 1]]]", "XPENDING large:stream g": "[299 2-0 300-0 [[ann 298] [bob 1]]]", "XLEN large:stream": "399",
		"XREVRANGE large:stream + - COUNT 1": "[[399-0 [n entry-399]]]", "XRANGE late:stream - +": "[[7-7 [f late]]]", "GEODIST places Oslo Bergen km": "305.2213",
		"HEXPIRETIME small:hash FIELDS 2 a b": "[4102444800 -1]", "HEXPIRETIME large:hash FIELDS 2 field-2 field-400": "[-1 4102445200]", "HLEN large:hash": "400",
	},
}

// TestEarlierVersionsOpen starts each sample as a user does who has stopped all nodes for an upgrade, and wants
// all that it holds: from snapshots, from the log behind them, and what was deleted gone.
func TestEarlierVersionsOpen(t *testing.T) {
	samples, err := filepath.Glob("*.tar.gz")
	if err != nil || len(samples) < 2 {
		t.Fatalf("the samples are %q, %v", samples, err)
	}
	if !long.Run { // each is 200 MB when it is unpacked
		samples = []string{"a1cf2dd-boltdb.tar.gz", "a82de442-wal.tar.gz"}
	}
	for _, sample := range samples {
		t.Run(strings.TrimSuffix(sample, ".tar.gz"), func(t *testing.T) {
			dir := cluster.UnpackSample(t, sample)
			if sample == levelEightSample {
				wantLevelEightFiles(t, dir)
			}
			t.Cleanup(func() { run(t, cluster.Binary(t), "down", "--data", dir) })
			run(t, cluster.Binary(t), "up", "--detach", "--data", dir)
			client := cluster.ClientOf("127.0.0.1:7301", "127.0.0.1:7302", "127.0.0.1:7303") // where it was made
			defer client.Close()
			want := map[string]string{"empty": "", "once": "1", "ключ ü": "naïve", "bin\x00key\xff": "\x00\x01\r\n\xfe"}
			for i := range 100 {
				want[fmt.Sprint("key:", 4*i+1)] = fmt.Sprint("value-", 4*i+1)
				want[fmt.Sprint("after:", i+1)] = fmt.Sprint("a", i+1)
				want[fmt.Sprint("gone:", i+1)] = ""
				if i < 50 {
					want[fmt.Sprint("ttl:", i+1)] = fmt.Sprint("later-", i+1)
					want[fmt.Sprint("count:", i+1)] = fmt.Sprint(i + 1)
				}
			}
			if commit, _, _ := strings.Cut(sample, "-"); !slices.Contains(releases, commit) {
				want["bits"], want["by-script"] = "\x01\x40\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x08", "yes"
				if reply, err := client.Must("PFCOUNT", "visitors"); err != nil || reply.Int != 5 {
					t.Errorf("%d visitors, %v", reply.Int, err)
				}
				if reply, err := client.Must("EVALSHA", "831718c21eb8cace8e6f31e7782a9d8e38ed5600", "0"); err != nil || string(reply.Str) != "kept" {
					t.Errorf("a kept script answers %q, %v", reply.Str, err)
				}
			}
			if strings.HasPrefix(sample, "685bf82") {
				for key, version := range map[string]int64{"key:1": 1797780542752000, "after:1": 1797780561990000} {
					if reply, err := client.Must("RAFTKV.VERSION", key); err != nil || reply.Int != version {
						t.Errorf("%s has version %d, want %d; %v", key, reply.Int, version, err)
					}
				}
			}
			for command, value := range collections[sample] {
				if reply, err := client.Must(strings.Fields(command)...); err != nil || strings.ReplaceAll(reply.String(), `"`, "") != value {
					t.Errorf("%s: %s, want %s; %v", command, reply, value, err)
				}
			}
			for key, value := range want {
				reply, err := client.Must("GET", key)
				if err != nil || string(reply.Str) != value {
					t.Errorf("%q is %q, want %q; %v", key, reply.Str, value, err)
				}
				there, err := client.Must("EXISTS", key)
				if gone := strings.HasPrefix(key, "gone:"); err != nil || (there.Int == 0) != gone {
					t.Errorf("EXISTS %q: %d, %v", key, there.Int, err)
				}
			}
			if reply, err := client.Must("EXPIRETIME", "ttl:7"); err != nil || reply.Int != 2208988800 {
				t.Errorf("ttl:7 expires at %d, %v", reply.Int, err)
			}
			if db, has := allTypesIn[sample]; has {
				wantAllTypes(t, db)
			}
			if sample == levelEightSample {
				wantLevelEight(t, client)
			}
			if sample == levelNineSample || sample == levelNinePrepared {
				wantLevelNine(t)
			}
			if _, err := client.Must("SET", "key:1", "new"); err != nil {
				t.Error(err)
			}
			cluster.Must(t, "upgrade", "--finish", "--data", dir)
			if reply, err := client.Must("GET", "key:5"); err != nil || string(reply.Str) != "value-5" {
				t.Errorf("key:5 is %q after the upgrade; %v", reply.Str, err)
			}
			if info, err := os.Stat(filepath.Join(dir, "n1")); err != nil || info.Mode().Perm() != 0o700 {
				t.Errorf("others may read n1's files: %v, %v", info.Mode(), err)
			}
		})
	}
}

func run(t *testing.T, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), "RAFTKV_DATA=")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
