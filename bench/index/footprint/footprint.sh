#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# footprint.sh BUILD_FOLDER: the cost of a small database beside SQLite's, then random reads with 32
# in flight beside the disk's own rate, as in peers.sh. NUM sets the entries for those reads.
set -eu
build=$(cd "$1" && pwd)
num=${NUM:-1000000}
reads=$((num / 10))
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

LD_LIBRARY_PATH=$build/.libs "$build/bench/index/footprint/footprint_bench" "$folder" \
    "$build/.libs/libsdb-sqlite3.so" libsqlite3.so.0

# rate WORKLOAD OPTION...: operations a second with 32 in flight; empty if that cannot be measured.
rate()
{
    workload=$1
    shift
    "$build/bench/sdb_bench" --db="$folder" --num="$num" --reads="$reads" "$@" |
        sed -n "/workload=$workload .*inflight=32/s/.* ops_per_sec=\([0-9]*\).*/\1/p"
}

disk=$(rate diskread --disk --syncs=1)
ours=$(rate readrandom --engine=sdb --benchmarks=readrandom --direct=1 --inflight=32 \
    --cache_mb=$((num * 116 / 4 / 1048576 + 1)))
printf '\n| reads a second, data 4x the cache | sdb | disk | ratio | goal |\n'
echo '|---|--:|--:|--:|---|'
if [ -z "$disk" ]; then
    echo '| 32 in flight | skipped: needs io_uring and direct I/O | | | target 0.8 |'
    exit 0
fi
[ -n "$ours" ] || { echo 'footprint.sh: readrandom failed' >&2; exit 1; }
awk -v ours="$ours" -v disk="$disk" \
    'BEGIN { printf "| 32 in flight | %d | %d | %.2f | target 0.8 |\n", ours, disk, ours / disk }'
