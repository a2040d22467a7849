#!/bin/sh
# Prints the arguments of `go test -tags long` for what `make test` has not done: the tests of each file
# that has the tag "long" or asks for it, and all of a package that has such a file without tests.
set -eu
cd "$(dirname "$0")/../.."
tests() { grep -hoE '^func (Test|Fuzz|Example)[A-Za-z0-9_]*\(\w+ \*testing\.[TF]\)' "$@"; }
files() { grep -rlE --include='*.go' "$1" cmd kv shard snapshot tests; }
{
  for file in $(files '^//go:build.* long\b'); do
    tests "$file" | sed "s|^|$(dirname "$file") |"
  done
  for file in $(files '"raftkv/tests/long"|\brace\.FewerChecks\(m'); do
    { tests "$file" || tests "$(dirname "$file")"/*_test.go; } 2>/dev/null | sed "s|^|$(dirname "$file") |"
  done
} | awk '{ sub(/\(.*/, "", $3); if (!dirs[$1]++) list = list " ./" $1; if (!names[$3]++) pattern = pattern "|" $3 }
  END { print "-run ^(" substr(pattern, 2) ")$ ./tests/check ./tests/backup ./tests/simulation ./tests/page ./tests/packages ./tests/upgrade" list }' # the slowest begin
