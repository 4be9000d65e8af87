#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# typed_files.sh: types in older databases, CSV and Parquet.
. "${srcdir:-.}/tests/lib/tap.sh"

gives() { # SQL, expected, what
    run "$sdb" t.sdb "$1"
    is "$out$err" "$2" "$3"
}

cat "$top/tests/sql/types/untyped.db" >t.sdb
lookups="SELECT (SELECT n FROM t INDEXED BY by_day WHERE CAST(ts AS DATE) = '2024-03-16'),
    (SELECT n FROM t INDEXED BY by_total WHERE p * n > 10),
    (SELECT n FROM t INDEXED BY late WHERE d > '2024-2-1')"
run "$sdb" --readonly t.sdb "$lookups"
is "$out$err" "2|2|2" "a read-only connection ignores the old indexes"
gives "$lookups" "2|2|2" "indexes are migrated"
gives "SELECT g.due, year, c.due FROM g, c" "2024-03-01|2024|2024-03-01" "and generated columns"
gives "ALTER TABLE t RENAME TO s; ALTER TABLE s RENAME p TO price" "" "renames"
run "$sdb" --readonly t.sdb "PRAGMA integrity_check"
is "$out$err" ok "nothing is stale afterwards"

printf 'day,paid\n2024-01-31,true\n' >a.csv
gives "SELECT day + 1 FROM 'a.csv' WHERE paid = 'true'" 2024-02-01 "CSV columns are typed"

query="SELECT d + 1 a, price * 2 b, ts - d c, CAST(ts AS TIME) e, price > 10 f FROM s"
"$sdb" export t.sdb a.parquet --query "$query" >/dev/null 2>&1
gives "CREATE TABLE back AS SELECT * FROM 'a.parquet';
    SELECT group_concat(type, ' ') FROM pragma_table_info('back')" \
    "DATE DECIMAL(19,2) INTERVAL TIME BOOLEAN" "Parquet keeps computed types"
gives "SELECT * FROM back" "$("$sdb" t.sdb "$query")" "and their values"
run "$sdb" export t.sdb b.parquet --query "SELECT d - ts FROM s"
like "$status:$err" "1:*Parquet cannot hold*" "a negative interval is refused"
run "$sdb" t.sdb ".dump --sqlite back"
like "$out" "*c TEXT*e TEXT*" "a dump for SQLite uses its types"
done_testing
