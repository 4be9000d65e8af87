#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# dump_drift.sh: a copy fails if its generated columns clash, even under an ON CONFLICT clause.
. "${srcdir:-.}/tests/lib/tap.sh"

# An edited definition stands in for a function that another build computes differently.
for policy in REPLACE IGNORE; do
    rm -rf ./*.sdb*
    "$sdb" a.sdb "CREATE TABLE t(x, y AS (x / 1) STORED UNIQUE ON CONFLICT $policy);
        INSERT INTO t VALUES (2), (3)" .dump >same.sql
    run "$sdb" same.sdb ".read same.sql" "SELECT count(*) FROM t"
    is "$status:$out" 0:2 "$policy: the dump loads where the results are the same"
    sed 's|/ 1|/ 2|' same.sql >other.sql
    run "$sdb" other.sdb ".read other.sql"
    like "$status:$err" "1:*UNIQUE constraint failed: t.y*" "$policy: a clash is an error"
done

# SQLite's dumps have no OR ABORT, and Python's have no pragma either.
for column in 'AS (round(x)) UNIQUE ON CONFLICT REPLACE' 'AS (round(x)) UNIQUE ON CONFLICT IGNORE' \
    'AS (nullif(x, 2.25)) NOT NULL ON CONFLICT IGNORE'; do
    script="BEGIN; CREATE TABLE t(x, s, y $column);
        INSERT INTO t VALUES(2, replace('a|b', '|', char(10)));
        INSERT INTO t VALUES(2.25, 'c'); COMMIT; SELECT count(*) FROM t"
    for head in 'PRAGMA foreign_keys=OFF;' ''; do
        run "$sdb" :memory: "$head $script"
        like "$status:$err" '1:*new table t*would drop a row*' "$column: $head the load fails"
    done
    run "$sdb" :memory: "PRAGMA loading_dump = ON; $script"
    is "$status:$out" 0:2 "$column: the pragma keeps both rows"
    run "$sdb" :memory: "$(echo "$script" | sed 's/INSERT/INSERT OR IGNORE/')"
    is "$status:$out$err" 0:1 "$column: the statement can ask to drop one"
    run "$sdb" :memory: "$(echo "$script" | sed 's/BEGIN;//; s/; COMMIT//')"
    is "$status:$out$err" 0:1 "$column: in a later transaction the clause acts"
done
run "$sdb" :memory: "BEGIN; CREATE TABLE t(id INTEGER PRIMARY KEY, x, note,
        y AS (trim(x)) UNIQUE ON CONFLICT REPLACE, z AS (lower(note)) UNIQUE ON CONFLICT IGNORE);
    INSERT INTO t VALUES (1, 'a', 'first'); INSERT INTO t VALUES (2, 'a', 'second');
    INSERT INTO t VALUES (3, 'b', 'SECOND'); SELECT note FROM t;
    INSERT INTO t VALUES (4, ' a', 'third'), (5, 'a ', 'fourth'); COMMIT; SELECT note FROM t"
is "$status:$(echo "$out$err" | xargs)" "0:second fourth" \
    "it also acts on equal inputs, on results that never changed, and in a list of rows"

# Two spellings of one time, which only an old key tells apart.
for key in "UNIQUE ON CONFLICT IGNORE) STRICT" \
    "PRIMARY KEY ON CONFLICT REPLACE) STRICT, WITHOUT ROWID"; do
    rm -rf ./*.sdb*
    "$sdb" a.sdb "PRAGMA loading_dump=ON; BEGIN; CREATE TABLE t(k TIMESTAMP $key;
        INSERT INTO t VALUES('2020-01-01 10:00:00');
        INSERT INTO t VALUES('2020-01-01 10:00:00.000'); COMMIT" .dump >times.sql 2>/dev/null
    run "$sdb" same.sdb ".read times.sql" "SELECT count(*) FROM t"
    is "$status:$out" 0:2 "$key: the dump loads whole"
    sed 's/loading_dump=ON/loading_dump=OFF/' times.sql >checked.sql
    run "$sdb" checked.sdb ".read checked.sql"
    like "$status:$err" "1:*UNIQUE constraint failed: t.k*" "$key: it fails without the exceptions"
    sed 's/ OR ABORT//' checked.sql >old.sql
    run "$sdb" old.sdb ".read old.sql"
    like "$status:$err" '1:*new table t*would drop a row*' "$key: so does an older dump"
done

"$sdb" plain.sdb "CREATE TABLE t(x UNIQUE ON CONFLICT REPLACE); CREATE TABLE u(x, y AS (x));
    INSERT INTO t VALUES (1); INSERT INTO u VALUES (1)"
is "$("$sdb" plain.sdb .dump | grep -c '^INSERT INTO')" 2 "other tables get a plain INSERT"
run "$sdb" plain.sdb "CREATE TEMP TABLE t(z); INSERT INTO t VALUES (7)" ".dump t"
like "$out" '*INSERT INTO "t" VALUES(1);*' "a temporary table does not hide the rows of another"

python3 - <<'PYTHON'
import sqlite3
db = sqlite3.connect("a.sqlite")
db.executescript("""CREATE TABLE t(x, y AS (x / 1) STORED UNIQUE ON CONFLICT REPLACE);
    INSERT INTO t VALUES (2), (3); PRAGMA writable_schema = ON;
    UPDATE sqlite_schema SET sql = replace(sql, '/ 1', '/ 2')""")
PYTHON
run "$sdb" import imported.sdb a.sqlite
like "$status:$err" "1:*UNIQUE constraint failed: t.y*" "a clash in an import is an error"
done_testing
