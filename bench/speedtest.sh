#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# speedtest.sh BUILD SOURCE: SQLite's own benchmark on sdb and on SQLite. SOURCE is its
# test/speedtest1.c, which is not part of sdb. `make bench-speedtest SPEEDTEST1=SOURCE` runs it.
#
# It is compiled once and linked with each. Both take turns, each run with a new file; medians of
# the runs are printed, in seconds, and their ratio: above 1 sdb is faster. The program counts
# milliseconds: a test that took none has no ratio. By environment:
#   SIZE  its --size (100)     RUNS  of each (3)     DB  folder for the files (a temporary one)
#   CC  the compiler           SQLITE_CFLAGS, SQLITE_LIBS  how to get at SQLite (-lsqlite3)
# shellcheck disable=SC2086
set -u
LC_ALL=C
export LC_ALL

fail()
{
    echo "speedtest.sh: $*" >&2
    exit 1
}

[ -f "${2:-}" ] || fail "SPEEDTEST1 names test/speedtest1.c of SQLite's sources"
[ -f "$1/.libs/libsdb-sqlite3.so" ] || fail "there is no shared library in this build"
libraries=$(cd "$1/.libs" && pwd)
runs=${RUNS:-3}
cc=${CC:-cc}
flags="--size ${SIZE:-100} --journal wal --cachesize -262144 --mmap 1000000000 --exclusive"
temp=$(mktemp -d "${DB:-${TMPDIR:-/tmp}}/sdb-speedtest.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM

LD_LIBRARY_PATH=$libraries${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
export LD_LIBRARY_PATH
{ $cc -O2 ${SQLITE_CFLAGS:-} -c -o "$temp/main.o" "$2" &&
    $cc -o "$temp/sdb" "$temp/main.o" -L"$libraries" -lsdb-sqlite3 &&
    $cc -o "$temp/sqlite" "$temp/main.o" ${SQLITE_LIBS:--lsqlite3}; } || fail "$2 cannot be built"

run=1
while [ "$run" -le "$runs" ]; do
    for name in sdb sqlite; do
        rm -rf "$temp/files" && mkdir "$temp/files" || exit 1
        "$temp/$name" $flags "$temp/files/db" >"$temp/out" && grep -q TOTAL "$temp/out" ||
            fail "it has failed with $name, behind: $(tail -n 1 "$temp/out")"
        sed -n "s/^ *\\(.*[^. ]\\)\\.* *  *\\([0-9]*\\.[0-9]*\\)s\$/$name	\\1	\\2/p" "$temp/out"
    done
    run=$((run + 1))
done >"$temp/results"

echo "# speedtest1 $flags"
echo "# seconds, medians of $runs runs, taking turns; $(nproc) processors"
echo "| | sdb | SQLite | ratio |"
echo "|---|--:|--:|--:|"
sort -t '	' -k 3,3n "$temp/results" | awk -F '\t' -v middle=$(((runs + 1) / 2)) '
    NR == FNR {
        if (++count[$1, $2] == middle) median[$1, $2] = $3
        next
    }
    !seen[$2]++ {
        a = median["sdb", $2] + 0
        b = median["sqlite", $2] + 0
        ratio = a && b ? sprintf("%.2f", b / a) : "-"
        printf "| %s | %.3f | %.3f | %s |\n", $2 == "TOTAL" ? "total" : $2, a, b, ratio
    }' - "$temp/results"
