#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# schema.sh: tables listed, defined and dumped as SQL, which SQLite's shell reads, and writes.
. "${srcdir:-.}/tests/lib/tap.sh"

run "$sdb" a.sdb "
    CREATE TABLE goods(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, \"a price\" REAL);
    INSERT INTO goods(name, \"a price\") VALUES('it''s', 1.5), (NULL, 1e300);
    CREATE INDEX by_name ON goods(name); CREATE VIEW few AS SELECT * FROM goods LIMIT 1;
    CREATE TABLE k(a PRIMARY KEY, b) WITHOUT ROWID; INSERT INTO k VALUES('x', -7);
    DELETE FROM goods WHERE id = 2; ANALYZE"
is "$status" 0 "tables are made"
run "$sdb" a.sdb .tables
is "$out" "few    goods  k" ".tables lists tables and views"
run "$sdb" a.sdb ".schema GOODS"
is "$out" "CREATE TABLE goods(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, \"a price\" REAL);
CREATE INDEX by_name ON goods(name);" ".schema has a table and its indexes"
run "$sdb" a.sdb .dump
dump=$out
like "$dump" "*INSERT INTO \"goods\" VALUES(1,'it''s',1.5);*" ".dump has rows as statements"
printf '%s\n' "$dump" >dump.sql
ok "a dump is read" sh -c '"$0" b.sdb <dump.sql' "$sdb"
run "$sdb" b.sdb .dump
is "$out" "$dump" "and gives the same again"
run "$sdb" b.sdb "INSERT INTO goods(name) VALUES('next') RETURNING id"
is "$out" 3 "numbers go on behind the highest that there was"
run "$sdb" b.sdb "SELECT idx, stat FROM sqlite_stat1"
is "$out" "k|1 1
by_name|1 1" "what ANALYZE wrote is dumped, too"
run "$sdb" b.sdb ".dump nothing"
is "$out" "PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
COMMIT;" "a table that is not there has nothing to dump"
run "$sdb" b.sdb "ALTER TABLE k RENAME TO l; VACUUM; EXPLAIN QUERY PLAN SELECT * FROM l"
like "$out" "*SCAN l*" "the shell knows all statements by their first words"

"$sdb" later.sdb "CREATE TABLE old(id INTEGER PRIMARY KEY AUTOINCREMENT); DROP TABLE old;
    CREATE TABLE plain(a); INSERT INTO plain VALUES(5)" .dump >unused.sql
run "$sdb" :memory: ".read unused.sql" "SELECT a, (SELECT count(*) FROM sqlite_sequence) FROM plain"
is "$status $out" "0 5|0" "a dump loads after the last AUTOINCREMENT table was dropped"
"$sdb" later.sdb "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES(9);
    DELETE FROM t" .dump >later.sql
run "$sdb" :memory: ".read later.sql" "INSERT INTO t DEFAULT VALUES RETURNING id"
is "$status $out" "0 10" "a dump loads if sqlite_sequence is older than its tables"

if command -v sqlite3 >/dev/null; then
    run sqlite3 :memory: ".read later.sql" "SELECT * FROM sqlite_sequence"
    is "$status $out" "0 t|9" "SQLite loads that dump too"
    sqlite3 c.db <dump.sql
    run sqlite3 c.db .dump
    theirs=$(printf '%s\n' "$out" | sed 's/INTO \([a-z_1]*\) /INTO "\1" /;s/1\.0e+300/1e300/')
    is "$(printf '%s\n' "$theirs" | sort)" "$(sort dump.sql)" \
        "SQLite's shell reads it, and dumps the same"
    printf '%s\n' "$out" >sqlite.sql
    "$sdb" d.sdb <sqlite.sql
    run "$sdb" d.sdb .dump
    is "$out" "$dump" "and back"
else
    skip "there is no sqlite3"
fi
done_testing
