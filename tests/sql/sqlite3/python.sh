#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# python.sh: Python's sqlite3 on libsdb-sqlite3: a program, and where they are installed (Debian:
# libpython3.11-testsuite) CPython's own tests of that module.
#
# Which of those fail, and why, stands in docs/compatibility.md: no other may, and none of them may
# pass.
. "${srcdir:-.}/tests/lib/tap.sh"
. "$top/tests/sql/sqlite3/shim.sh"

if ! python3 -c 'import _sqlite3' 2>/dev/null; then
    skip "there is no Python with sqlite3"
    done_testing
    exit
fi

# says LINE: the program has printed it.
says()
{
    like "
$out
" "*
$1
*" "$2"
}

run python3 "$top/tests/sql/sqlite3/python.py" app.db
is "$status" 0 "a program runs to its end"
[ "$status" -eq 0 ] || tap_show error "$err"
says "join: [[]('Ann', 2), ('Bob', 1)]" "joins and groups"
says "json: 400" "reads JSON"
says "window: [[]1, 3, 2]" "numbers rows over a window"
says "types: date" "knows the types that columns were declared with"
says "error: FOREIGN KEY constraint failed" "is told of a foreign key that does not hold"
says "rolled back: 0" "rolls back"
says "function: ONE!" "calls its own functions"
says "collation: [[]True, True, True]" "orders by its own collation, however the texts come"
says "changed: [[]11, 12, 13]" "commits while it reads"
says "progress: True" "progress is told as seldom as was asked for"
run "$sdb" app.db "SELECT count(*) FROM book"
is "$out" 3 "leaves a database that sdb reads"

# Other versions have other tests.
if ! python3 -c 'import sys, test.test_sqlite3; sys.exit(sys.version_info[:2] != (3, 11))' \
    2>/dev/null; then
    skip "the tests of CPython 3.11 are not installed"
    done_testing
    exit
fi
run timeout 300 python3 -m unittest test.test_sqlite3
printf '%s\n' "$err" | sed -n 's/^\(FAIL\|ERROR\): \([a-z0-9_]*\) .*/\2/p' | sort -u >failed
sed -n 's/^- `\(test_[a-z0-9_]*\)`: .*/\1/p' "$top/docs/compatibility.md" | sort -u >known
printf '%s\n' "$err" | grep -E '^(Ran|OK|FAILED)' | sed 's/^/# /'
is "$(comm -23 failed known)" "" "CPython's tests: none fails that is not known to"
is "$(comm -13 failed known)" "" "CPython's tests: none passes that is said to fail"
done_testing
