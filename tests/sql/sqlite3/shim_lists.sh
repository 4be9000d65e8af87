#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# shim_lists.sh: lists that are kept by hand are true: the calls of libsdb-sqlite3 in
# docs/compatibility.md, and its keywords.
. "${srcdir:-.}/tests/lib/tap.sh"

# listed HEADING: the names in the table under it
listed()
{
    sed -n "/^## $1/,/^## /s/^|.*| \`\\(.*\\)\` |\$/\\1/p" "$top/docs/compatibility.md" |
        tr ' ' '\n' | sort
}

words()
{
    grep -o '"[A-Z_]*",' "$top/sql-lite-frontend/$1" | sort
}

words parse/token.c >grammar
is "$(words sqlite3/keyword_list.h | comm -3 - grammar | tr -d '",' | xargs)" \
    "ALWAYS GENERATED VIRTUAL" "its keywords are the grammar's, and three of SQLite's"

. "$top/tests/sql/sqlite3/shim.sh"
nm -D --defined-only "$library" | sed -n 's/.* sqlite3_//p' | sort >exported
is "$(listed 'Implemented functions' | diff - exported)" "" "it has the calls that are listed"
done_testing
