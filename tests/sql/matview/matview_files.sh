#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# matview_files.sh: materialized views in imports, dumps, attached files and recovery.
. "${srcdir:-.}/tests/lib/tap.sh"

"$sdb" t.sdb "CREATE TABLE t(k TEXT, x INT, note);
    CREATE MATERIALIZED VIEW z AS SELECT k, sum(x) AS s FROM t GROUP BY k;
    CREATE VIEW y AS SELECT max(s) FROM z;
    CREATE MATERIALIZED VIEW a REFRESH ON DEMAND AS SELECT * FROM y"
is "$((($(od -An -tu1 -j14 -N1 t.sdb) | $(od -An -tu1 -j4110 -N1 t.sdb)) & 1))" 1 \
    "a materialized view sets feature bit 16"
printf 'k,x\na,1\na,2\n' >rows.csv
"$sdb" import t.sdb --table t rows.csv >import.log 2>&1
run "$sdb" t.sdb "SELECT * FROM z, a"
is "$out" "a|3|" "an import maintains the current view only"

run "$sdb" other.sdb "ATTACH 't.sdb' AS d; CREATE TABLE t(k, x); INSERT INTO t VALUES ('b', 9);
    INSERT INTO d.t(k, x) VALUES ('a', 4); REFRESH MATERIALIZED VIEW d.a; SELECT * FROM d.z, a"
is "$out" "a|7|7" "views follow the tables of their own file"

run "$sdb" other.sdb "ATTACH 't.sdb' AS d; CREATE INDEX d.z_s ON z(s)"
is "$((($(od -An -tu1 -j14 -N1 t.sdb) | $(od -An -tu1 -j4110 -N1 t.sdb)) & 2))" 2 \
    "an index on a view sets feature bit 17"
"$sdb" t.sdb .dump | "$sdb" copy.sdb
run "$sdb" copy.sdb "DELETE FROM t WHERE x = 1; SELECT * FROM z INDEXED BY z_s, a"
is "$out" "a|6|7" "a dump creates views and their indexes in the order of their dependencies"
"$sdb" t.sdb '.dump --sqlite' 2>dump.log >dump.sql
is "$(grep -c z_s dump.sql):$(grep -c '^CREATE TABLE "*z"*(' dump.sql)" 0:1 \
    "a dump for SQLite has a table, without the index"

cat t.sdb >standard.sdb
run "$sdb" standard.sdb "DROP VIEW a; DROP VIEW y; ALTER DATABASE SET DIALECT standard" \
    "INSERT INTO t(k, x) VALUES ('b', 1); SELECT k FROM z INDEXED BY z_s; PRAGMA integrity_check"
is "$status:$(echo "$out" | tail -n 3 | xargs)" "0:b a ok" "a conversion keeps the index of a view"

"$sdb" stale.sdb "PRAGMA dialect = standard" "CREATE TABLE t(x TEXT); INSERT INTO t VALUES ('1');
    CREATE MATERIALIZED VIEW \"o n\" REFRESH ON DEMAND AS SELECT json(x), x, x, -value, value > 1,
        [x, 'it''s'], {a: value}, 1.50::DECIMAL(5, 2), value / 3, INTERVAL 1 DAY, x'41', NULL,
        TIMESTAMPTZ '2000-01-02 03:04:05+01' FROM t, generate_series(1, 300) g(value) -- end" \
    "UPDATE t SET x = 'bad'" >stale.log
"$sdb" stale.sdb .dump | "$sdb" loaded.sdb >loaded.log
run "$sdb" loaded.sdb 'SELECT * FROM "o n"; SELECT sql FROM sqlite_schema'
is "$status:$out" "0:$("$sdb" stale.sdb 'SELECT * FROM "o n"; SELECT sql FROM sqlite_schema')" \
    "a dump has the stored rows of an on-demand view, and does not run its query"

run "$sdb" copy.sdb "create materialized view n as select count(*) from t" \
    "refresh materialized view a" "select * from n, a" "drop materialized view n"
is "$status:$out" "0:2|6" "the shell takes the statements in lower case"

"$sdb" t.sdb "INSERT INTO t SELECT 'a', 1, 'row' || value || '.' FROM generate_series(1, 2000)"
grep -abo 'row1000\.' t.sdb | while IFS=: read -r offset _; do
    printf 'damaged!' | dd of=t.sdb bs=1 seek="$offset" conv=notrunc 2>dd.log
done
run "$sdb" recover t.sdb recovered.sdb
run "$sdb" recovered.sdb "SELECT s < 2007, s = (SELECT sum(x) FROM t), a.*
    FROM z INDEXED BY z_s, a"
is "$out" "1|1|7" "recovery removes lost rows from the current view"

# The views of release 0.4.0 (semantics4.sql).
old=$top/tests/sql/matview/semantics4.sdb
views="SELECT * FROM january, (SELECT group_concat(id) FROM listed), large, snapshot, missing,
    (SELECT count(*) FROM doubled); PRAGMA integrity_check"
pending() { "$sdb" upgrade --dry-run "$1" | sed -n 's/^table "\([a-z]*\)".*/\1/p' | xargs; }
cat "$old" >old.sdb
run "$sdb" --readonly old.sdb "$views" "EXPLAIN QUERY PLAN SELECT * FROM large"
is "$(echo "$out" | xargs)" \
    "1|1,2|2|2|1|2 ok QUERY PLAN \`--SCAN large VIRTUAL TABLE INDEX materialized" \
    "an outdated view gives current results, from its stored rows if they are right"
is "$(cmp "$old" old.sdb; pending old.sdb)" "january listed large stock missing doubled total" \
    "a read-only connection does not change the file"

run "$sdb" old.sdb "$views"
is "$(echo "$out" | xargs): $(pending old.sdb)" "1|1,2|2|2|1|2 ok: " \
    "the first statement recomputes the views, after their tables"
run "$sdb" old.sdb "INSERT INTO shelf VALUES (2); DELETE FROM part WHERE id = 1;
    DELETE FROM item WHERE id = 1; UPDATE stock SET sold = false WHERE id = 1; $views"
is "$(echo "$out" | xargs)" "1|2|2|2|1|1 ok" "they are then maintained"

cat "$old" >upgraded.sdb
run "$sdb" upgrade upgraded.sdb
is "$status:$(pending upgraded.sdb)" 0: "so does an upgrade"

cat "$old" >indexed.sdb
run "$sdb" indexed.sdb "CREATE INDEX listed_id ON listed(id); DELETE FROM item WHERE id = 1;
    SELECT id FROM listed INDEXED BY listed_id; PRAGMA integrity_check"
is "$(echo "$out" | xargs)" "2 ok" "a new index has the current rows"

cat "$old" >upgraded.sdb
run "$sdb" upgraded.sdb "REINDEX; $views"
is "$(echo "$out" | xargs): $(pending upgraded.sdb)" "1|1,2|2|2|1|2 ok: " "REINDEX recomputes all"
done_testing
