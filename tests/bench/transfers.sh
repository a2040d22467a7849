#!/bin/sh
# Measures transactions at the standalone port of three nodes: transfers.sh [RUNS]. It needs redis-benchmark.
# A transfer is a script on two of 100,000 accounts, which are in two groups or under one {tag}.
set -eu
raftkv=${RAFTKV:-.build/raftkv}
if [ -z "${RAFTKV_CLUSTER:-}" ]; then
  exec "$raftkv" exec --groups 3 -- sh "$0" "$@"
fi
runs=${1:-5}
transfer="redis.call('decrby', KEYS[1], 1) return redis.call('incrby', KEYS[2], 1)"
"$raftkv" balance off >/dev/null

# row NAME CLIENTS REQUESTS TAG TAG prints the median run, and the slowest and the fastest.
row() {
  for _ in $(seq "$runs"); do
    redis-benchmark -u "$REDIS_URL" -c "$2" -n "$3" -r 100000 --csv \
      EVAL "$transfer" 2 "{$4}:__rand_int__" "{$5}:__rand_int__" 2>/dev/null | tail -n 1 | awk -F'","' '{print $(NF-6), $(NF-3)}'
  done | sort -n | awk -v name="$1" -v clients="$2" '{rate[NR] = $1; p50[NR] = $2}
    END {m = int((NR + 1) / 2); printf "| %s | %d | %.0f (%.0f to %.0f) | %.2f |\n", name, clients, rate[m], rate[1], rate[NR], p50[m]}'
}

echo "| accounts | clients | transfers a second | p50, ms |"
echo "|---|---|---|---|"
row "in two groups" 64 20000 a b
row "under one tag" 64 20000 a a
row "in two groups" 1 1000 a b
row "under one tag" 1 1000 a a
