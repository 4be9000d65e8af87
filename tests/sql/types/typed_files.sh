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
run "$sdb" --readonly t.sdb "SELECT g.due, year, c.due FROM g, c"
is "$out$err" "2024-03-01|2024|2024-03-01" "and computes columns"
gives "REINDEX; $lookups" "2|2|2" "indexes are migrated"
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
"$sdb" t.sdb "INSERT INTO back(a, b) VALUES ('total', 1.125)" ".dump back" >back.sql
"$sdb" loaded.sdb <back.sql
run "$sdb" loaded.sdb "SELECT b FROM back WHERE a = 'total'"
is "$out$err" 1.125 "a dump keeps values that do not fit a derived type"

"$sdb" t.sdb "CREATE TABLE e(ts TIMESTAMP PRIMARY KEY) STRICT;
    INSERT INTO e VALUES ('2024-01-31 10:00:00.120'), ('2024-01-31 11:00:00.000');
    COPY e TO 'e.parquet'; COPY e TO 'e.csv'"
for rows in "e JOIN 'e.parquet' f USING (ts)" "'e.parquet' f JOIN 'e.csv' USING (ts)" \
    "'e.parquet' f SEMI JOIN e USING (ts)" "'e.parquet' f ASOF JOIN e USING (ts)" \
    "e WHERE ts IN (FROM 'e.parquet')" "(FROM e INTERSECT FROM 'e.parquet')"; do
    gives "SELECT count(*) FROM $rows" 2 "trailing zeros do not count in $rows"
done
run "$sdb" t.sdb "EXPLAIN SELECT (SELECT 1 FROM e WHERE e.ts = s.ts + INTERVAL 1 HOUR) FROM s"
like "$out" "*SEARCH e*ts=*" "a computed timestamp is looked up in an index"
for join in "s LEFT JOIN e ON s.ts = e.ts" "s LEFT JOIN e ON s.ts < e.ts"; do
    run "$sdb" t.sdb "EXPLAIN SELECT * FROM $join"
    like "$out" "*SEARCH e*" "as is a stored one in $join"
done
run "$sdb" t.sdb "CREATE TABLE days AS FROM range('2024-01-01', '2025-01-01', INTERVAL 1 DAY) r(ts);
    COPY days TO 'days.parquet'; EXPLAIN SELECT * FROM 'days.parquet' f ANTI JOIN days USING (ts)"
like "$out" "*HASH*" "or in a hash table"

gives "COPY (SELECT TIMESTAMPTZ '2024-06-01 12:00+02' ts) TO 'z.parquet';
    COPY (FROM 'z.parquet') TO 'e2.parquet';
    SELECT ts, ts AT TIME ZONE 'Asia/Tokyo' FROM 'e2.parquet' WHERE ts = '2024-06-01 10:00'" \
    "2024-06-01 10:00:00+00|2024-06-01 19:00:00" "Parquet keeps an instant"
gives "SELECT max(ts) FROM 'e*.parquet'" "2024-06-01 10:00:00" "but not beside local times"
for format in csv json parquet; do
    gives "CREATE TEMP TABLE b(n INT, twice AS (n * 2), x BLOB);
        INSERT INTO b VALUES (1, x'00ff'), (2, x'41'), (3, x'');
        COPY temp.b TO 'b.$format'; DELETE FROM b; COPY b FROM 'b.$format';
        SELECT group_concat(twice || quote(x)) FROM b" "2X'00FF',4X'41',6X''" \
        "blobs and generated columns survive COPY as $format"
done
done_testing
