#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# bindings.sh: SQLite's shell, its Tcl binding and APSW's tests, on the drop-in library and on the
# system's SQLite. It runs only with SDB_TEST_FULL=1.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if [ "$(test_count no yes)" = no ]; then
    skip "these programs run with SDB_TEST_FULL=1"
    done_testing
fi
system_path=${LD_LIBRARY_PATH:-}
# shellcheck source=tests/sql/sqlite3/shim.sh
. "$top/tests/sql/sqlite3/shim.sh"
here=$top/tests/sql/sqlite3/ext
HOME=$work LC_ALL=C.UTF-8
export HOME LC_ALL
mkdir ours theirs apsw

# compare FILE INPUT COMMAND...: the command, which creates FILE, prints the same on both libraries
compare()
{
    file=$1 input=$2
    shift 2
    (cd ours && "$@") <"$input" >ours.out 2>&1 || echo "status $?" >>ours.out
    (cd theirs && LD_LIBRARY_PATH=$system_path "$@") <"$input" >theirs.out 2>&1 ||
        echo "status $?" >>theirs.out
    is "$(diff theirs.out ours.out)" "" "$1 prints the same as on SQLite"
    is "$(head -c 6 "ours/$file" | grep -ac SQLite):$(head -c 6 "theirs/$file")" 0:SQLite \
        "$1 used each library"
}

if LD_LIBRARY_PATH=$system_path sqlite3 --version 2>/dev/null | grep -q '^3\.40\.1 '; then
    compare shell.db "$here/shell_script.sql" sqlite3 shell.db
else
    skip "there is no sqlite3 3.40.1"
fi
if echo 'exit [catch {package require sqlite3}]' | LD_LIBRARY_PATH=$system_path tclsh; then
    compare tcl.db /dev/null tclsh "$here/program.tcl"
else
    skip "there is no Tcl with SQLite"
fi
if LD_LIBRARY_PATH=$system_path /usr/bin/python3 -c \
    'import apsw; assert apsw.apswversion() == "3.40.0.0"' 2>/dev/null; then
    (cd apsw && timeout 900 /usr/bin/python3 -m apsw.tests) >apsw.out 2>&1 </dev/null || :
    ok "APSW's tests run to their end" grep -q '^Ran 94 tests' apsw.out
    sed -n '/^### APSW/,/^## /p' "$top/docs/compatibility.md" | grep -o '\<test[A-Z][A-Za-z0-9]*' |
        sort -u >explained
    is "$(sed -En 's/^(ERROR|FAIL): (test[^ ]*).*/\2/p' apsw.out | sort -u | diff explained -)" "" \
        "those that fail are the ones that docs/compatibility.md explains"
else
    skip "there is no APSW 3.40"
fi
done_testing
