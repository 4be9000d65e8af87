#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sqlite_utils.sh: the full-text commands of sqlite-utils, on libsdb-sqlite3.
. "${srcdir:-.}/tests/lib/tap.sh"
. "$top/tests/sql/sqlite3/shim.sh"

if ! command -v sqlite-utils >/dev/null; then
    skip "sqlite-utils is not installed"
    done_testing
fi

# utils ARGUMENT…: a command of sqlite-utils succeeds.
utils()
{
    run sqlite-utils "$@"
    is "$status:$err" "0:" "$*"
}

# finds TABLE QUERY IDS: a search returns these ids, best first.
finds()
{
    run sqlite-utils search app.db "$1" "$2" -c id --csv --no-headers
    is "$(printf '%s' "$out$err" | tr -d '\r' | tr '\n' ' ')" "$3" "search $1 '$2'"
}

run "$sdb" app.db "CREATE TABLE books(id INTEGER PRIMARY KEY, title TEXT, blurb TEXT);
    INSERT INTO books VALUES(1, 'Moby Dick', 'a captain hunts a white whale across the sea'),
        (2, 'Whales', 'whale songs'), (3, 'Emma', 'a matchmaker'), (4, 'Dracula', 'a count'),
        (5, 'Ulysses', 'a day in Dublin');
    CREATE TABLE notes(id INTEGER PRIMARY KEY, body TEXT); INSERT INTO notes VALUES(1, 'first')"
is "$status" 0 "sdb creates the tables"

utils enable-fts app.db books title blurb --create-triggers --tokenize porter
utils enable-fts app.db notes body
finds books whales "2 1"
run "$sdb" app.db "UPDATE books SET blurb = 'a captain' WHERE id = 1;
    INSERT INTO books VALUES(6, 'Leviathan', 'a whale'); INSERT INTO notes VALUES(2, 'second')"
finds books whale "2 6"
finds notes 'first OR second' 1
utils populate-fts app.db notes body
finds notes 'first OR second' "1 2"
run "$sdb" app.db "UPDATE notes SET body = 'third' WHERE id = 1"
utils rebuild-fts app.db
utils optimize app.db
finds notes 'third NOT first' 1
run sqlite-utils search app.db books '"whale'
like "$err" "*unterminated string*" "a malformed query is reported"
utils disable-fts app.db books
run "$sdb" app.db "SELECT group_concat(name) FROM (SELECT name FROM sqlite_schema ORDER BY 1);
    PRAGMA integrity_check"
is "$out" "books,notes,notes_fts
ok" "disable-fts drops the table and its triggers"
done_testing
