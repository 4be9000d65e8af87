#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# locking.sh: SQLite's locking rules in the drop-in library, the shell and the subcommands.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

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
