#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# random_writes.sh: a fixed sample of random programs that write, compared with the system's SQLite.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! [ -x "$build/tests/sql/writes/driver_sqlite" ] ||
    ! python3 -c 'import sqlite3, sys; sys.exit(sys.version_info < (3, 10))' 2>/dev/null; then
    skip "needs libsqlite3, and Python 3.10 with sqlite3"
    done_testing
fi
statements=12000
if grep -q '^MODE_CFLAGS = .*-fsanitize=' "$build/Makefile"; then
    statements=$(test_count 3000 $statements)
fi
run python3 -B "$top/tests/sql/writes/random_writes.py" --build "$build" \
    --statements "$statements" --failures 1
printf '%s\n' "$out" | sed 's/^/# /'
is "$status" 0 "$statements statements do what they do in SQLite" || tap_show error "$err"
done_testing
