#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# lost_data.sh: the rules that accept other data than SQLite's report an sdb that loses a row.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! [ -x "$build/tests/sql/writes/driver_sqlite" ] ||
    ! python3 -c 'import sqlite3, sys; sys.exit(sys.version_info < (3, 10))' 2>/dev/null; then
    skip "needs libsqlite3, and Python 3.10 with sqlite3"
    done_testing
fi
run python3 -B "$top/tests/sql/writes/lost_data.py" --build "$build"
printf '%s\n' "$out" | sed 's/^/# /'
is "$status" 0 "each rule accepts its example, and reports lost data in it" || tap_show error "$err"
done_testing
