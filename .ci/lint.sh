#!/bin/sh
# Lints what is new since the commit named in .golangci.yml. The first run builds the
# linter, which takes some minutes. Arguments go to `golangci-lint run`.
set -u
cd "$(dirname "$0")/.."
since=$(sed -n 's/^ *new-from-rev: *//p' .golangci.yml)
if ! why=$(git cat-file -e "$since^{commit}" 2>&1); then
  echo "NOT LINTED: only lines newer than commit $since are, and git does not find it here:"
  echo "${why:-it is not in this clone}"
  echo "In a shallow clone, 'git fetch --unshallow' gets it; a source archive has no history, so make a clone instead."
  exit 1
fi
# The limit on the length of lines applies from this commit on.
lengths_since=9a7038993583511f585c641bf44ddce1d0a43aec
# Likewise the rule against actions in the head of an `if`.
heads_since=04450556d282deb309e5d76563196f2b365e7ec3
modfile=$PWD/.ci/lint/go.mod
export GOGC="${GOGC:-200}" # the linter and its compilation spend much time on garbage collection
# Beyond this limit git no longer follows moved files, and all their lines would count as new.
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=diff.renameLimit GIT_CONFIG_VALUE_0=10000
status=0
go run ./tests/ifheads "$heads_since" || status=1
# Each module is linted by itself.
for module in . tests/bench; do
  (cd "$module" && go tool -modfile="$modfile" golangci-lint run "$@") || status=1
  (cd "$module" && go tool -modfile="$modfile" golangci-lint run --enable-only lll --new-from-rev "$lengths_since") || status=1
done
# The linter sees only this machine's platform.
GOOS=wasip1 GOARCH=wasm go vet ./kv/verify/sim/guest ./kv/verify/sim/module ./kv/ui/playground/module ./kv/verify/sim/browser || status=1
sh .ci/lint/js/run.sh || status=1
exit $status
