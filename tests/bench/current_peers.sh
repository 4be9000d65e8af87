#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# current_peers.sh: the programs behind `make bench-rocksdb` and `make bench-headline`.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

script_jobs()
{
    run python3 -B "$top/bench/current/script_jobs.py" "$build/bench/sdb_bench" --cache-mb=1 \
        --sizes=cached --engines=sdb-lsm "$@"
}

script_jobs --jobs=bulkload
like "$status:$(cat bench-rocksdb.dir/table.md)" \
    '0:Machine: *1,248 keys*| bulkload | sdb-lsm | 1 | - | [1-9]*' "a job has a row"
kept=$(grep bulkload bench-rocksdb.dir/table.md)
script_jobs --keep --jobs=fillseq_enable_wal
script_jobs --keep --jobs=fillseq_enable_wal
like "$status:$out" "0:*$kept*" "--keep leaves the rows of other jobs"
is "$(grep -c fillseq bench-rocksdb.dir/table.md)" 1 "and replaces those of its own"
script_jobs --keep --jobs=bulkload --cache-mb=2
like "$status:$err" '1:*--keep needs*' "rows with different settings are not mixed"
script_jobs --keep --jobs=bulkload --out=fresh.dir
like "$status:$err" '1:*--keep needs*docs/performance-jobs.md*' \
    "without an earlier run, --keep compares its settings with the published table"
script_jobs --jobs=readrandom --threads=999
like "$status:$out" '1:*| filluniquerandom |*| readrandom | sdb-lsm | 999 | 120 | FAILED |*' \
    "a read gets its load, and a failure is shown"
is "$(echo bench-rocksdb.dir/*/)" 'bench-rocksdb.dir/*/' "the databases are removed"

run env PYTHONPATH="$top/bench/current" python3 -B "$top/tests/bench/headline_checks.py"
is "$status:$err" 0: "each headline benchmark rewrites its rows, and damaged output is refused"
done_testing
