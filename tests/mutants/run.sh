#!/bin/sh
# Measures the simulator: run.sh SECONDS PATCH...
#
# Each patch plants a bug in a copy of the tree. The default search then gets so many seconds of processor time, without the
# build. A bug counts as found only at a seed that is correct without it. Exit codes: 0 all were found, 1 some were not,
# 2 there is no result.
set -eu
limit=$1
shift
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$root/.build/mutants
tree=$work/tree

# prepare NAME [PATCH] builds the module of a copy of the tree, beside the unchanged program.
prepare() {
  rm -rf "$tree" "${work:?}/$1"
  mkdir -p "$tree" "$work/$1"
  (cd "$root" && tar -cf - Makefile go.mod go.sum kv shard snapshot) | tar -xf - -C "$tree"
  cp "$root/.build/raftkv" "$work/$1/"
  { [ $# = 1 ] || patch -d "$tree" -p1 <"$2"; } >"$work/$1/build.log" 2>&1 &&
    make -C "$tree" sim-module WORK="$work/$1" >>"$work/$1/build.log" 2>&1 || return 1
  rm "$work/$1/unoptimized.wasm"
}

# search NAME FLAG... is `raftkv sim` with the module of NAME.
search() {
  name=$1
  shift
  XDG_CACHE_HOME=$work/cache "$work/$name/raftkv" sim --jobs 1 --shrink 0 --out "$work/$name" "$@"
}

# measure sets spent to the processor seconds of all commands so far. Unlike elapsed time, they do not depend on the machine's load.
measure() {
  times >"$work/times" # in a subshell it would count from 0
  spent=$(awk -F '[ms ]+' 'NR == 2 { printf "%d", ($1 + $3) * 60 + $2 + $4 }' "$work/times")
}

prepare unchanged || { cat "$work/unchanged/build.log" && exit 2; }
correct=' ' found=0 broken=0
for patch; do
  mutant=$(basename "$patch" .patch)
  printf '%-28s ' "$mutant"
  if ! prepare "$mutant" "$patch"; then
    echo "does not apply or build: see $work/$mutant/build.log"
    broken=1
    continue
  fi
  search "$mutant" --for 1s --workloads counter --faults pause >/dev/null 2>&1 || true # fills the cache of machine code
  measure
  began=$spent seed=0 code=0 took=0
  while [ $code != 1 ] && [ $took -lt "$limit" ]; do
    seed=$((seed + 1)) code=0
    search "$mutant" --seed $seed >"$work/$mutant/search.log" 2>&1 || code=$?
    measure
    took=$((spent - began))
    [ $code = 1 ] || rm -rf "$work/$mutant/seed-$seed"
  done
  check=$(sed -n 's/^ *VIOLATED //p' "$work/$mutant/search.log" | head -n 1 | cut -c 1-100)
  if [ $code != 1 ] || [ $took -gt "$limit" ]; then
    echo "not found in $seed seeds"
  elif [ -z "$check" ]; then
    echo "the search has failed: see $work/$mutant/search.log"
    broken=1
  elif [ "${correct#* $seed }" != "$correct" ] || search unchanged --seed $seed >"$work/unchanged/search.log" 2>&1; then
    echo "found after $took s, seed $seed: $check"
    correct="$correct$seed " found=$((found + 1))
  else
    echo "seed $seed also fails without the patch: see $work/unchanged/seed-$seed"
    broken=1
  fi
done
rm -rf "$tree" "$work/cache"
echo "$found of $# found, within $limit s each"
[ $broken = 0 ] || exit 2
[ $found = $# ]
