#!/bin/sh
# Runs a command on Linux as it would run on macOS: in a copy of the source tree that has the *_other.go files in place of the
# *_linux.go ones, and with a /proc that shows no other process. /proc/self stays, because os.Executable and /dev/fd need it on Linux.
# kv/platform/guard follows that link to the process table, which macOS gives through sysctl.
#
#   sh tests/portable/run.sh make test
set -eu
if [ "${1:?usage: run.sh COMMAND...}" = --inside ]; then
  work=$2 user=$3 group=$4
  shift 4
  mount --rbind /proc "$work/proc"
  mount -t tmpfs none /proc
  ln -s "$work/proc/self" /proc/self
  cd "$work/raftkv"
  [ "$user" = 0 ] || exec unshare --map-user="$user" --map-group="$group" "$@"
  exec "$@"
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
mkdir "$work/proc" "$work/raftkv"
tar -C "$(dirname "$0")/../.." -c --exclude=./.git --exclude=./.build --exclude=./raftkv-data . | tar -C "$work/raftkv" -x
find "$work/raftkv" \( -name '*_linux.go' -o -name '*_linux_test.go' \) -exec sed -i -e '1i //go:build ignore\n' -e '/^..go:build/d' {} +
find "$work/raftkv" \( -name '*_other.go' -o -name '*_other_test.go' \) -exec sed -i '1s/!linux/!windows/' {} +
unset RAFTKV_TEST_PROGRAMS MAKEFLAGS
as_root=--map-root-user
[ "$(id -u)" != 0 ] || as_root=
unshare $as_root --mount sh "$0" --inside "$work" "$(id -u)" "$(id -g)" "$@"
