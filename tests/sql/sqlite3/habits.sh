#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# habits.sh: what programs expect of SQLite's files, collations, authorizer and metadata.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"
SYSTEM_LIBRARY_PATH=${LD_LIBRARY_PATH:-}
export SYSTEM_LIBRARY_PATH
# shellcheck source=tests/sql/sqlite3/shim.sh
. "$top/tests/sql/sqlite3/shim.sh"

if ! python3 -c 'import sqlite3; sqlite3.Blob' 2>/dev/null; then
    skip "there is no Python 3.11 with sqlite3"
    done_testing
fi
for part in files shadow sql; do
    run env SDB="$sdb" python3 "$top/tests/sql/sqlite3/habits_$part.py"
    is "$status" 0 "habits_$part.py"
    [ "$status" -eq 0 ] || tap_show error "$err"
done
done_testing
