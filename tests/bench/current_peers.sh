#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# current_peers.sh: the programs behind `make bench-rocksdb` and `make bench-headline`.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

script_jobs()
{
    run python3 -B "$top/bench/current/script_jobs.py" "$build/bench/sdb_bench" --cache-mb=1 \
        --sizes=cached --engines=sdb-lsm --rounds=1 "$@"
}

script_jobs --jobs=bulkload
like "$status:$(cat bench-rocksdb.dir/table.md)" \
    '0:Machine: *| bulkload | sdb-lsm | - | 1 | [0-9]*| bulkload | sdb-lsm | --disable_wal | 1 |*' \
    "a job has a row with the default options, and one with its own"
kept=$(grep bulkload bench-rocksdb.dir/table.md)
script_jobs --keep --jobs=fillseq
script_jobs --keep --jobs=fillseq
like "$status:$out" "0:*$kept*" "--keep leaves the rows of other jobs"
is "$(grep -c fillseq bench-rocksdb.dir/table.md)" 2 "and replaces those of its own"
script_jobs --resume --jobs bulkload overwrite
like "$status:$out" "0:*$kept*| overwrite | sdb-lsm | - | 1 | * | 12.0 |*" \
    "--resume adds a job, and cached data is overwritten 12 times"
unlike "$err" '*bulkload*' "and it skips the finished one"
script_jobs --keep --jobs=bulkload --cache-mb=2
like "$status:$err" '1:*--keep and --resume need*' "rows with different settings are not mixed"
script_jobs --keep --jobs=bulkload --out=fresh.dir
like "$status:$err" '1:*--keep and --resume need*docs/performance-jobs.md*' \
    "without an earlier run, --keep compares its settings with the published table"
script_jobs --jobs=readrandom --threads=999
like "$status:$out" '1:*| readrandom | sdb-lsm | - | 999 | - | - | - | FAILED |*' \
    "a failure is shown"
is "$(echo bench-rocksdb.dir/*/)" 'bench-rocksdb.dir/*/' "the databases are removed"
script_jobs --jobs=fillseq --previous="$top/README.md"
like "$status:$err" '2:*--previous*README.md*' "--previous must be a library"
if [ -e "$build/.libs/libsdb.so" ] &&
    ! grep -q '^MODE_CFLAGS = .*-fsanitize' "$build/Makefile"; then
    script_jobs --jobs=fillseq --previous="$build/.libs/libsdb.so"
    like "$status:$out" '0:*| previous sdb-lsm |*To the previous release*' "and is then compared"
else
    skip "there is no shared library that Python can load"
fi

run env PYTHONPATH="$top/bench/current" python3 -B "$top/tests/bench/headline_checks.py"
is "$status:$err" 0: "each headline benchmark rewrites its rows, and damaged output is refused"
done_testing
