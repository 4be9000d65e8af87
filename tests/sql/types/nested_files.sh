#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# nested_files.sh: lists and structs survive Parquet, JSON, CSV, a dump and a backup.
. "${srcdir:-.}/tests/lib/tap.sh"

gives() { # database, SQL, expected, what
    run "$sdb" "$1" "$2"
    is "$out$err" "$3" "$4"
}

gives t.sdb "PRAGMA dialect = standard;
    CREATE TABLE t(k INT, l INT[][], s STRUCT(a TEXT[], b BLOB, d DECIMAL(5, 2), z TIMESTAMPTZ));
    CREATE INDEX by_s ON t(s);
    INSERT INTO t VALUES (1, [[1, NULL], [], NULL], (['it''s', ''], x'0061', 1.5, '2024-03-01')),
        (2, [], (NULL, NULL, NULL, NULL)), (3, NULL, NULL), (4, [range(25000)], NULL)" "" "a table"
rows=$("$sdb" t.sdb "SELECT * FROM t")
same="SELECT count(*) FROM (SELECT * FROM t INTERSECT SELECT * FROM"

for format in parquet jsonl csv; do
    "$sdb" t.sdb "COPY t TO 't.$format'; CREATE OR REPLACE TABLE u AS FROM t LIMIT 0;
        COPY u FROM 't.$format'" >/dev/null
    gives t.sdb "$same u)" 4 "$format loads into nested columns"
done
is "$(sed -n 2p t.jsonl)" '{"k":2,"l":[],"s":{"a":null,"b":null,"d":null,"z":null}}' "JSON nests"
gives t.sdb "$same 't.parquet')" 4 "read_parquet returns equal values"
gives t.sdb "SELECT l[1][1], s.d + 1 FROM 't.parquet' LIMIT 1" "1|2.50" "with their types"
gives :memory: "SELECT length(l) FROM 't.parquet' LIMIT 1" 18 "the default dialect reads text"
gives :memory: "SELECT length(l) FROM read_parquet('t.parquet', nested=true) LIMIT 1" 3 \
    "unless it asks for types"

"$sdb" t.sdb .dump | "$sdb" dumped.sdb
"$sdb" backup t.sdb copied.sdb >/dev/null 2>&1
for copy in dumped copied; do
    gives $copy.sdb "SELECT * FROM t" "$rows" "$copy rows are equal"
    gives $copy.sdb "SELECT list(k ORDER BY l) FROM t" "[2,4,1,3]" "and keep their order"
done

"$sdb" plain.sdb "CREATE TABLE p(l INT[], s STRUCT(a INT)) STRICT;
    INSERT INTO p VALUES ('[1]', {a: 2})"
"$sdb" plain.sdb .dump | "$sdb" reloaded.sdb
gives reloaded.sdb "SELECT list_sum(l) + s.a FROM p" 3 "a dump in the default dialect keeps types"

cat >lists.sql <<'END'
CREATE TABLE d(l TEXT[] DEFAULT ['a]', ';'], b BLOB[]);
ALTER TABLE d ADD m TEXT[] DEFAULT ['b]'];
ALTER TABLE d ALTER m SET DEFAULT ['c]'];
.print one
/* sdb:sqlite */ SELECT 2 AS [it's];
.print three
END
"$sdb" script.sdb "PRAGMA dialect = standard"
is "$("$sdb" script.sdb <lists.sql 2>&1 | xargs)" "one 2 three" "a script is split by its dialect"
"$sdb" script.sdb .dump | "$sdb" again.sdb
gives again.sdb "INSERT INTO d DEFAULT VALUES RETURNING l || m" '["a]",";","c]"]' "and so is a dump"
is "$("$sdb" -json t.sdb "SELECT [1] AS l, {a: 2} AS s")" '[{"l":[1],"s":{"a":2}}]' "-json nests"
if "$sdb" :memory: "SELECT l2_distance('[1]', '[1]')" >/dev/null 2>&1; then
    gives t.sdb "SELECT [0, 0] <-> [3, 4]" 5.0 "<-> is the distance of two lists"
fi
done_testing
