#!/bin/sh
# Runs redis-benchmark against the cluster of `make up` and against one with a single group, by turns, and prints one row for each run.
# Besides the rate, a row shows what a request costs, from the nodes' metrics. The default ports must be free.
#
#	make build && sh tests/bench/redisbenchmark.sh
set -eu
raftkv=${RAFTKV:-.build/raftkv}
runs=${RUNS:-3}
work=$(mktemp -d)
trap '"$raftkv" down --data "$work/data" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

# counters prints four sums over all nodes: proposed log entries, processor seconds, and requests and batches of two-phase commit.
counters() {
	curl -fsS http://127.0.0.1:8001/metrics http://127.0.0.1:8002/metrics http://127.0.0.1:8003/metrics >"$work/metrics"
	awk '
		/^raftkv_entry_commands_count/ { entries += $NF }
		/^process_cpu_seconds_total/ { cpu += $NF }
		/^raftkv_transactions_total.*event="job"/ { jobs += $NF }
		/^raftkv_transactions_total.*event="commit"/ { batches += $NF }
		END { print entries + 0, cpu + 0, jobs + 0, batches + 0 }' "$work/metrics"
}

# measure takes the title of a row and the arguments of redis-benchmark, which sends 100,000 requests.
measure() {
	title=$1
	shift
	before=$(counters)
	redis-benchmark -r 100000 --csv "$@" >"$work/csv"
	after=$(counters)
	result=$(tail -1 "$work/csv" | tr -d '"' | awk -F, '{ print $2, $5 }')
	echo "$before $after $result" | awk -v row="| $run | $groups | $title" -v requests=100000 '{
		entries = $5 > $1 ? sprintf("%.1f", requests / ($5 - $1)) : "-"
		batches = $8 > $4 ? sprintf("%.1f", ($7 - $3) / ($8 - $4)) : "-"
		printf "%s | %.0f | %.2f | %.0f | %s | %s |\n", row, $9, $10, ($6 - $2) * 1e6 / requests, entries, batches
	}'
}

"$raftkv" version
echo
echo '| run | groups | command | requests/s | p50, ms | processor time, us | requests per entry | requests per two-phase commit |'
echo '|---|---|---|---|---|---|---|---|'
for run in $(seq "$runs"); do
	for groups in 3 1; do
		# With an explicit port, `up` fails if another server has it.
		"$raftkv" up --detach --groups "$groups" --standalone-port 6001 --data "$work/data" >/dev/null
		measure SET -p 6001 -t set
		measure MSET -p 6001 -t mset
		measure GET -p 6001 -t get
		# shellcheck disable=SC2046 # ten keys and their values, as separate words
		measure 'MSET with one {tag}' -p 6001 mset $(for _ in $(seq 10); do echo '{a}:__rand_int__ xxx'; done)
		"$raftkv" down --data "$work/data" >/dev/null
		rm -rf "$work/data"
	done
done
