#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# speedtest_table.sh: bench/speedtest.sh runs a program with both libraries and takes the medians
# of what it prints. The program here only says how long it took.
. "${srcdir:-.}/tests/lib/tap.sh"

run sh "$top/bench/speedtest.sh" "$build" ""
like "$status:$err" "1:*SPEEDTEST1 names*" "it says which source it wants"
if ! [ -f "$build/.libs/libsdb-sqlite3.so" ] || ! command -v cc >/dev/null ||
    ! grep -q 'define HAVE_SQLITE_FILES 1' "$build/config.h"; then
    skip "there is no shared library, no cc, or no SQLite"
    done_testing
fi
cat >says.c <<'END'
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sqlite3.h>

int main(void)
{
    static const double times[2][3] = {{9, 1, 10}, {3, 20, 2}};
    int is_sdb = strcmp(sqlite3_sourceid(), "sdb") == 0;
    FILE *runs = fopen(is_sdb ? "runs.sdb" : "runs.sqlite", "a");
    double time = times[is_sdb][ftell(runs) % 3];

    fputc('x', runs);
    printf(" 100 - 5 rows, 2.5 times...... %8.3fs\n 110 - none.... %8.3fs\n", time, 0.0);
    printf("       TOTAL........ %8.3fs\n", time + 3);
    return is_sdb && getenv("FAILS");
}
END
flags=$(pkg-config --cflags sqlite3) libs=$(pkg-config --libs sqlite3)
speedtest()
{
    run env CC=cc RUNS=3 SQLITE_CFLAGS="$flags" SQLITE_LIBS="$libs" "$@" \
        sh "$top/bench/speedtest.sh" "$build" says.c
}
speedtest SIZE=100
is "$(printf '%s\n' "$out" | tail -n 3)" "| 100 - 5 rows, 2.5 times | 3.000 | 9.000 | 3.00 |
| 110 - none | 0.000 | 0.000 | - |
| total | 6.000 | 12.000 | 2.00 |" "each test and the total have their medians, and a ratio"
ok "the flags are those that the documents name" \
    grep -qF "\`$(printf '%s\n' "$out" | sed -n '1s/^# //p')\`" "$top/bench/README.md"
speedtest FAILS=1
like "$status:$out:$err" "1::*failed with sdb*" "a run that fails gives no table"
done_testing
