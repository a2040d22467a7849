#!/bin/sh
# Runs the tests and prints the events of `go test -json`: run.sh short|long GO [FLAG...].
#
# The short run has the tests without a build tag, in the packages chosen below. The long run has all tests. Processor time is
# its limit, and the race detector multiplies that by five. So packages fall into four classes:
#
#   processes   tests/...: the nodes are other processes, which the detector cannot see
#   simulator   it needs only processor time, and gets it at a lower priority
#   concurrent  code that starts goroutines or imports sync: with the detector, except files with the build tag !race
#   computing   all others, and those that call race.FewerChecks: the detector repeats only their concurrent tests
#
# Tests of processes mostly wait, so the first two classes run beside the others.
set -u
length=$1 go=$2
shift 2
flags=$*
cd "$(dirname "$0")/../.."

# The short run must end within four minutes on two cores, compilation included. Of tests/ it has only these packages,
short_tests='./tests/moves ./tests/views ./tests/stored ./tests/manual ./tests/reference'
# and it leaves out these, whose tests run whole clusters or wait in real time, and the packages of the page and the simulator.
long_only='./cmd/raftkv ./kv/admin/localcluster ./kv/admin/operate ./kv/node ./kv/verify/livecheck ./kv/verify/loadgen'
long_only_trees='^\./(tests|kv/ui|kv/verify/sim)(/|$)'

simulator=./tests/simulator
# Its tests that run nodes in real time.
real_time='^TestScenarios(OnProcesses|OnBoltDB|HaveLimits)$'
# This test of tests/limits needs half a core to meet the product's time limit for scripts, so it runs last and alone.
alone='^TestBulkWorkFitsTheDefaults$'
# Packages under tests/ that run concurrent code of kv/client in the test's own process.
clients='./tests/locks ./tests/watches'
# Packages that call race.FewerChecks, but whose tests all reach concurrent code.
threaded='./kv/replication/raftlog ./kv/logs/scan ./snapshot'
# Tests of computing packages that start no goroutine themselves, but call code that does.
indirect='./kv/replication/fsm/replay_test.go'
# These take longest, so they start first.
slowest='./tests/netns ./tests/page ./tests/packages ./tests/upgrade ./tests/clients ./tests/backup ./tests/faults ./tests/recovery ./tests/groups
  ./tests/check ./tests/moves ./tests/manual ./tests/program ./tests/limits ./tests/views ./tests/semantics
  ./cmd/raftkv ./kv/node ./kv/frontend/redisserver ./tests/locks ./kv/admin/operate ./kv/replication/fsm ./kv/verify/loadgen
  ./kv/replication/raftlog ./kv/replication/group'

goroutine='^[[:space:]]*go |\.Go\('
lines() { printf '%s\n' "$@"; }
files() { grep -rlE --include="$1" "$2" ./cmd ./kv ./shard ./snapshot ./tests; }
folders() { sed 's|/[^/]*$||' | sort -u; }
among() { grep -xF "$1"; }
except() { grep -vxF "$1"; }

tags=
if [ "$length" = long ]; then
  tags=-tags=long
  # wazero's cache depends on its version, which a test program does not know. It would compile the simulator again.
  wazero=github.com/tetratelabs/wazero
  flags="$flags -ldflags=-X=$wazero/internal/version.version=$($go list -m -f '{{.Version}}' $wazero)"
fi
all=$($go list -e $tags -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $slowest ./...) || exit 1
all=$(lines $all | sed 's|^raftkv|.|')
if [ "$length" = short ]; then
  all=$(lines $short_tests; lines $all | grep -vE "$long_only_trees" | except "$(lines $long_only)")
fi
processes=$(lines $all | grep '^\./tests/' | except "$(lines $clients)")
fewer=$(files '*_test.go' '\brace\.FewerChecks\(m' | folders | except "$(lines $threaded)")
synchronized=$(files '*.go' "$goroutine"'|AfterFunc\(|"sync(/atomic)?"' | folders)
concurrent=$(lines $all | among "$(lines $synchronized $threaded)" | except "$(lines $processes $fewer)")
computing=$(lines $all | except "$(lines $processes $concurrent)")

# selection PACKAGES FILE... prints the arguments of `go test` for the tests of those files that are in one of the packages.
selection() {
  packages=$1
  shift
  chosen= names=
  for package in $packages; do
    own=$(lines "$@" | grep "^$package/[^/]*\$") || continue
    chosen="$chosen $package"
    names="$names $(sed -nE 's/^func ((Test|Fuzz)[A-Za-z0-9_]*)\([a-z_]+ \*testing\.[TF]\).*/\1/p' $own)"
  done
  echo "-run ^($(lines $names | sort -u | paste -sd '|' -))\$$chosen"
}

# The compiler and the linker are a fifth faster with less garbage collection. Tests and their nodes keep the default.
# With -exec, Go would cache no results.
priority=
run() { $priority $go test -json -vet=off -toolexec 'env GOGC=400' $tags $flags "$@"; }
race() { (export CGO_ENABLED=1 && run -race -p 2 "$@"); }

# A package may run with and without the detector, but never twice at a time, because events name only the package.
unit_tests() {
  if [ "$length" = short ]; then
    run -p 4 $(lines $all | except "$(lines $processes)")
    return
  fi
  failed=0
  race $concurrent || failed=1
  race $(selection "$fewer" $indirect $(for package in $fewer; do grep -lE "$goroutine" "$package"/*_test.go; done)) || failed=1
  run -p 2 $computing || failed=1
  run -p 2 $(selection "$concurrent" $(files '*_test.go' '^//go:build .*!race')) || failed=1
  return $failed
}

simulator_tests() {
  [ "$length" = long ] || return 0
  failed=0
  run -run "$real_time" $simulator || failed=1
  priority='nice -n 3'
  run -skip "$real_time" $simulator || failed=1
  return $failed
}

# More packages at a time would not end sooner in the long run, which leaves no processor idle, and their nodes would time out.
process_tests() { run -skip "$alone" -p "$([ "$length" = long ] && echo 2 || echo 3)" $(lines $processes | except $simulator); }

# beside FUNCTION runs tests, and prints their exit status after the statuses on its input. Unlike background jobs, the
# commands of a pipeline receive Ctrl-C.
beside() {
  "$1" >&3 3>&- </dev/null
  own=$?
  cat
  echo $own
}

exec 3>&1
statuses=$(: | beside unit_tests | beside simulator_tests | beside process_tests)
if [ "$length" = long ]; then
  run -run "$alone" ./tests/limits || exit 1
fi
[ "$statuses" = "$(lines 0 0 0)" ]
