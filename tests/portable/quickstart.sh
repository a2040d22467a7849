#!/bin/sh
# Runs the README's experiments with the programs in .build, and needs nothing else. Its arguments are flags of `raftkv up`.
set -eux
PATH=$PWD/.build:$PATH
work=$(mktemp -d)
cd "$work"
trap 'raftkv down; rm -rf "$work"' EXIT

# Logs are written a moment after the reply.
prints() {
  want=$1
  shift
  for _ in $(seq 20); do
    if "$@" | grep "$want"; then return; fi
    sleep 1
  done
  return 1
}

raftkv up --detach "$@"
raftkv set greeting hello
prints 'writes it to its disk' logfilter --trace greeting

raftkv node kill n3 | grep 'n3 killed'
prints hello raftkv get greeting

for i in $(seq 200); do raftkv set greeting "$i"; done >/dev/null 2>&1
raftkv fault compact n1
raftkv fault compact n2
raftkv node start n3
prints 'Installed remote snapshot' logfilter --node n3 --topic snapshot
logfilter --timeline --group 3

raftkv run -v hot-writes
raftkv check --for 5s
raftkv down | grep 'stopped 3 nodes'
