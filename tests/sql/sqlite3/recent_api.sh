#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# recent_api.sh: the C interfaces that SQLite has added after 3.40 behave as in SQLite.
# recent_api.txt is the output of the same program on SQLite 3.54.1. To check or renew it, build
# recent_*.c with -I at the top of the tree and that SQLite's library, and run it in a new folder.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

run "$build/tests/sql/sqlite3/recent_api"
is "$status:$err" 0: "the program runs"
is "$(printf '%s\n' "$out" | diff "$top/tests/sql/sqlite3/recent_api.txt" -)" "" \
    "it prints what it prints on SQLite"
done_testing
