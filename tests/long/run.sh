#!/bin/sh
# Runs the tests and prints the events of `go test -json`: run.sh short|long GO [FLAG...].
#
# The short run has the tests without a build tag, in the packages chosen below. The long run has all tests. Processor time is
# its limit, and the race detector multiplies that by five. So packages fall into three classes:
#
#   processes   tests/...: the nodes are other processes, which the detector cannot see
#   concurrent  code that starts goroutines or imports sync: with the detector
#   computing   all others, and those that call race.FewerChecks: the detector repeats only their concurrent tests
#
# Tests of processes mostly wait, so they run beside the other two classes.
set -u
length=$1 go=$2
shift 2
flags=$*
cd "$(dirname "$0")/../.."

# The short run must end within four minutes on two cores, compilation included. Of tests/ it has only these packages,
short_tests='./tests/moves ./tests/views ./tests/stored ./tests/manual ./tests/reference'
# and it leaves out these, whose tests start processes or wait in real time.
long_only='./cmd/raftkv ./kv/admin/localcluster ./kv/admin/operate ./kv/ui/console ./kv/verify/livecheck ./kv/verify/loadgen'

# Packages under tests/ that run concurrent code of kv/client in the test's own process.
clients='./tests/locks ./tests/watches'
# Packages that call race.FewerChecks, but whose tests all reach concurrent code.
threaded='./kv/replication/raftlog ./kv/logs/scan ./snapshot'
# Tests of computing packages that start no goroutine themselves, but call code that does.
indirect='./kv/replication/fsm/replay_test.go'
# These take longest, so they start first.
slowest='./tests/netns ./tests/simulator ./tests/backup ./tests/packages ./tests/page ./tests/clients ./tests/faults ./tests/recovery ./tests/groups
  ./tests/check ./tests/upgrade ./tests/moves ./tests/manual ./tests/program ./tests/limits ./tests/views ./tests/semantics
  ./cmd/raftkv ./kv/node ./kv/frontend/redisserver ./tests/locks ./kv/admin/operate ./kv/replication/fsm ./kv/verify/loadgen
  ./kv/replication/raftlog ./kv/replication/group'

goroutine='^[[:space:]]*go |\.Go\('
lines() { printf '%s\n' "$@"; }
files() { grep -rlE --include="$1" "$2" ./cmd ./kv ./shard ./snapshot ./tests; }
folders() { sed 's|/[^/]*$||' | sort -u; }
among() { grep -xF "$1"; }
except() { grep -vxF "$1"; }

tags=
[ "$length" = long ] && tags=-tags=long
all=$($go list -e $tags -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $slowest ./...) || exit 1
all=$(lines $all | sed 's|^raftkv|.|')
if [ "$length" = short ]; then
  all=$(lines $short_tests; lines $all | grep -v '^\./tests/' | except "$(lines $long_only)")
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
run() { $go test -json -vet=off -toolexec 'env GOGC=400' $tags $flags "$@"; }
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
  return $failed
}

process_tests() {
  run -p 3 $processes
  failed=$?
  read -r others && [ "$others" = 0 ] && return $failed
  return 1
}

# The pipe carries only the exit status. Unlike a background job, a pipeline receives Ctrl-C.
exec 3>&1
{ unit_tests >&3 3>&-; echo $?; } | process_tests 3>&-
