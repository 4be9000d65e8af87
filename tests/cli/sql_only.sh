#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sql_only.sh: a build with --with-features=sql keeps the data of the other features, and refuses
# by name what it cannot do. $SDB_SQL_ONLY is the absolute path of that build's folder.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if [ -z "${SDB_SQL_ONLY:-}" ]; then
    skip "SDB_SQL_ONLY is not set"
    done_testing
fi
small=$SDB_SQL_ONLY/sdb

refused() # FEATURE ARGUMENT...
{
    feature=$1
    shift
    run "$small" "$@"
    like "$status:$err" "1:*lacks the feature \"$feature\"*" "$* needs $feature"
}

is "$("$small" version | sed 1d)" "features: sql" "version lists one feature"
printf 'a,b\n1,2\n' >t.csv
is "$("$small" t.sdb '.import --csv t.csv t' 'SELECT b FROM t')" 2 ".import needs no feature"
refused server serve t.sdb
refused server replica status
refused queues queue list t.sdb
refused document help doc find
refused graph t.sdb 'MATCH (n) RETURN n'
refused import import t.sdb t.csv --table u
refused document import t.sdb t.csv --collection c
refused series import t.sdb t.lp.gz
refused graph export t.sdb t.graphml
refused parquet export t.sdb t.out --table t --format parquet

mkdir lib
ln -s "$SDB_SQL_ONLY/.libs/libsdb-sqlite3.so" lib/libsqlite3.so.0

keeps() # FEATURE SQL, which creates the table x
{
    file=$1.sdb
    ok "$1: create" "$sdb" "$file" "CREATE TABLE t(a); INSERT INTO t VALUES (7); $2"
    is "$("$small" "$file" 'SELECT a FROM t')" 7 "$1: other tables are usable"
    run "$small" check "$file"
    like "$status:$err" "0:*table x was not fully checked*\"$1\"" "$1: check says what it skipped"
    for command in stat kinds vacuum; do
        run "$small" "$command" "$file"
        is "$status" 0 "$1: $command"
    done
    ok "$1: backup" "$small" backup "$file" "backup-$file"
    ok "$1: binary dump" "$small" export "$file" "$1.dump"
    ok "$1: its import" "$sdb" import "dump-$file" "$1.dump"
    ok "$1: recover" "$small" recover "$file" "recovery-$file"
    for copy in backup dump recovery; do
        is "$("$sdb" "$copy-$file" 'SELECT count(*) FROM x')" 1 "$1: the $copy has the row"
    done
    refused "$1" "$file" 'SELECT * FROM x'
    refused "$1" "$file" .dump
    refused "$1" export "$file" "$1.csv" --table x
    refused "$1" export "$file" "$1.sqlite"
    run env LD_LIBRARY_PATH="$PWD/lib:$SDB_SQL_ONLY/.libs" python3 -c 'import sqlite3, sys
sqlite3.connect(sys.argv[1]).backup(sqlite3.connect(":memory:"))' "$file"
    like "$status:$err" "1:*lacks the feature \"$1\"*" "$1: sqlite3_backup fails"
}
keeps document "CREATE VIRTUAL TABLE x USING collection; INSERT INTO x(doc) VALUES ('{}')"
keeps graph "CREATE VIRTUAL TABLE x USING graph; CYPHER graph=x CREATE (:A)"
keeps text "CREATE VIRTUAL TABLE x USING fts5(a); INSERT INTO x VALUES ('a')"
keeps geo "CREATE VIRTUAL TABLE x USING rtree(id, a, b); INSERT INTO x VALUES (1, 2, 3)"
keeps column "CREATE TABLE x(a INT) ENGINE = column; INSERT INTO x VALUES (1)"
keeps series "CREATE TABLE x(time TIMESTAMP, v REAL) ENGINE = series;
    INSERT INTO x VALUES ('2024-01-01', 2)"

ok "a queue is created" "$sdb" queue create q.sdb q
ok "a message is sent" "$sdb" queue send q.sdb q hello
"$small" q.sdb .dump | "$sdb" loaded.sdb
like "$("$sdb" queue peek loaded.sdb q)" "*hello*" ".dump keeps the keyspaces of missing features"
done_testing
