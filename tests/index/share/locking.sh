#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# locking.sh: SQLite's locking rules in the drop-in library, the shell and the subcommands.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

# These need no shared library, which the build for mutants lacks.
"$sdb" static.db 'CREATE TABLE t(a)'
like "$(printf '%s\n' 'BEGIN; SELECT a FROM t;' \
    ".system $sdb static.db 'INSERT INTO t VALUES (1)'" 'INSERT INTO t VALUES (2);' |
    "$sdb" static.db 2>&1)" '*database is locked*' "a write after a stale read is refused"
printf 'a\n3\n' >static.csv
like "$(printf '%s\n' 'BEGIN IMMEDIATE;' ".system $sdb import static.db static.csv --table t" |
    "$sdb" static.db 2>&1)" '*holds the write lock*' "an import respects the shell's write lock"

rules=$top/tests/index/share/locking_rules.py
if python3 -c 'import _sqlite3' 2>/dev/null; then
    python3 "$rules" trace sqlite >expected
    # shellcheck source=tests/sql/sqlite3/shim.sh
    . "$top/tests/sql/sqlite3/shim.sh"
    python3 "$rules" trace sdb >actual
    is "$? $(diff expected actual | head -5)" "0 " "random statements lock as in SQLite"
    run python3 "$rules" rules "$sdb"
    is "$out$err" "done" "the shell, exclusive mode and subcommands follow the rules"
else
    skip "there is no Python with sqlite3"
fi
done_testing
