#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# dump_exceptions.sh: the exceptions for a dump need a pragma, which a new dump has where needed.
. "${srcdir:-.}/tests/lib/tap.sh"

declared='PRAGMA loading_dump=ON;'
ten="'2024-01-31 10:00:00"

# check NAME WARNING STATEMENTS: they load only after the pragma, which their dump then has.
check()
{
    rm -f a.sdb* b.sdb*
    run "$sdb" a.sdb "BEGIN; $3; COMMIT"
    is "$status" 1 "$1: refused outside a dump"
    run "$sdb" a.sdb "pragma foreign_keys = no; begin; $3; COMMIT"
    like "$status:$err" "1:*run PRAGMA loading_dump = ON*" "$1: an old dump fails, with advice"
    run "$sdb" a.sdb "PRAGMA loading_dump = ON" "PRAGMA foreign_keys = OFF; BEGIN; $3; COMMIT"
    like "$status:$err" "0:*\"t\" is loaded as part of a dump*$2*" "$1: that advice works"
    "$sdb" a.sdb .dump >a.sql
    is "$(grep -c "^$declared" a.sql)" 1 "$1: a new dump states its need"
    grep -v foreign_keys a.sql >declared.sql
    run "$sdb" b.sdb ".read declared.sql"
    like "$status:$err" "0:*\"t\" is loaded as part of a dump*$2*" "$1: that alone suffices"
    is "$("$sdb" b.sdb .dump)" "$(cat a.sql)" "$1: the copy is equal"
}

check "equal keys" "two rows are equal" "CREATE TABLE t(at TIMESTAMP PRIMARY KEY) STRICT;
    INSERT INTO t VALUES($ten.5'); INSERT INTO t VALUES($ten.50')"
check "a changed CHECK" "fails a CHECK" "CREATE TABLE t(a TIMESTAMP, b TIMESTAMP,
    CHECK (nullif(a, b) IS NOT NULL)) STRICT; INSERT INTO t VALUES($ten.5', $ten.50')"
check "a time as a number" "writes to it will fail" \
    "CREATE TABLE t(a TIMESTAMP, b TIMESTAMP, CHECK (b - a < 3600)) STRICT"
check "a vector" "vector column" "CREATE TABLE t(v VECTOR(3)); INSERT INTO t VALUES('hello')"
check "a missing number" "SERIAL column" "CREATE TABLE t(n SERIAL); INSERT INTO t VALUES(NULL)"
check "a geography" "spatial column" "CREATE TABLE t(g geography); INSERT INTO t VALUES('here')"
check "an untyped interval" "orders intervals as text" "/* sdb:standard */ CREATE TABLE
    t(a TIMESTAMP, g AS (a - TIMESTAMP '2024-01-01')); INSERT INTO t VALUES($ten')"
check "gap filling" "fill gaps" "CREATE TABLE m(at TIMESTAMP) STRICT; CREATE MATERIALIZED VIEW t AS
    SELECT time_bucket_gapfill('1h', at, $ten', $ten') AS hour, count(*) FROM m GROUP BY 1"

last="date(a, 'end of month')"
days="INSERT INTO t VALUES('2024-01-01'); INSERT INTO t VALUES('2024-01-02')"
check "a difference of times" "fails a CHECK" "CREATE TABLE t(a TIMESTAMP, b TIMESTAMP,
    CHECK (b - a >= 0)) STRICT; INSERT INTO t VALUES($ten', '2024-01-02 10:00:00')"
check "a time of day beside a date" "fails a CHECK" "/* sdb:standard */ CREATE TABLE
    t(day DATE, CHECK (day < $ten')); INSERT INTO t VALUES('2024-01-31')"
check "a new modifier" "fails a CHECK" "CREATE TABLE t(a, CHECK (a = $last)); $days"
check "a CHECK of its result" "fails a CHECK" \
    "CREATE TABLE t(a, g AS ($last), CHECK (a = g)); $days"
check "a result that is NULL" "is NULL" \
    "CREATE TABLE t(a, g NOT NULL AS (nullif(a, $last))); INSERT INTO t VALUES('2024-01-31')"
check "an index of it" "two rows are equal" \
    "CREATE TABLE t(a); $days; CREATE UNIQUE INDEX i ON t($last)"
check "a key of its result" "two rows are equal" "CREATE TABLE t(a, g AS ($last) UNIQUE); $days"
check "a copied vector column" "vector column" "CREATE TABLE old(v); INSERT INTO old VALUES
    ('hello'), ('[1]'); CREATE TABLE t(v VECTOR(3)); INSERT INTO t(v) SELECT v FROM old"

check "a corrected function" "fails a CHECK" \
    "CREATE TABLE t(a, CHECK (round(a, 1) = 1.2)); INSERT INTO t VALUES(1.25)"
check "NOCASE keys with a NUL" "two rows are equal" \
    "CREATE TABLE t(k TEXT COLLATE NOCASE PRIMARY KEY, v) WITHOUT ROWID;
    INSERT INTO t VALUES(CAST(x'610062' AS TEXT), 1);
    INSERT INTO t VALUES(CAST(x'610063' AS TEXT), 2)"
for script in "t(a CHECK (length(a) > 1)); INSERT INTO t VALUES('a')" \
    "t(a COLLATE NOCASE UNIQUE); INSERT INTO t VALUES('a'); INSERT INTO t VALUES('A')" \
    "t(a); INSERT INTO t VALUES('a'); INSERT INTO t VALUES('A');
     CREATE UNIQUE INDEX i ON t(lower(a))"
do
    run "$sdb" :memory: "PRAGMA foreign_keys=OFF; BEGIN; CREATE TABLE $script"
    like "$status:$err" "1:*constraint failed*" "no release accepted this: $script"
    is "$(echo "$err" | grep -c loading_dump)" 0 "so the error has no advice"
done

run "$sdb" keys.sdb "$declared BEGIN; CREATE TABLE t(a TIMESTAMP UNIQUE) STRICT;
    INSERT INTO t VALUES($ten.5'); INSERT INTO t VALUES($ten.50'); INSERT INTO t VALUES($ten.6');
    INSERT INTO t VALUES($ten.60'); COMMIT"
is "$(echo "$err" | grep -c 'two rows are equal')" 2 "each row that needs an exception warns"

"$sdb" words.sdb "$declared BEGIN; CREATE TABLE t(p DECIMAL(5, 2), s TEXT, CHECK (p > s OR p > 0))
    STRICT; INSERT INTO t VALUES(1.5, 'abc'); COMMIT"
"$sdb" words.sdb .dump >words.sql
run "$sdb" words_copy.sdb ".read words.sql" "SELECT * FROM t"
is "$status:$out" "0:1.50|abc" "a row loads although its CHECK now refuses to compare it"

"$sdb" names.sdb "$declared BEGIN; CREATE TABLE a(k); CREATE TABLE b(k); INSERT INTO a VALUES(5);
    INSERT INTO b VALUES(6); CREATE MATERIALIZED VIEW m AS SELECT rowid AS r FROM a, b;
    CREATE DEFERRED MATERIALIZED VIEW d REFRESH ON DEMAND AS SELECT k FROM (a, b) AS j;
    REFRESH MATERIALIZED VIEW d INSERT VALUES (7); COMMIT"
"$sdb" names.sdb .dump >names.sql
run "$sdb" names_copy.sdb ".read names.sql" "SELECT * FROM m, d"
is "$status:$out:$err" "0:1|7:" "materialized views with ambiguous names keep their rows"

run "$sdb" plain.sdb "PRAGMA foreign_keys=OFF; BEGIN;
    CREATE TABLE t(a TIMESTAMP PRIMARY KEY, b TIMESTAMP, CHECK (nullif(a, b) IS NOT NULL)) STRICT;
    CREATE TABLE e(v VECTOR(2)); INSERT INTO t VALUES($ten.5', $ten.6');
    INSERT INTO e VALUES('[1,2]'); CREATE MATERIALIZED VIEW n AS SELECT count(*) FROM t; COMMIT"
is "$status:$err" 0: "a dump that needs no exception gets no warning"
is "$("$sdb" plain.sdb .dump | grep -c loading_dump)" 0 "and does not ask for one"

run "$sdb" dialect.sdb "PRAGMA foreign_keys=OFF; BEGIN; PRAGMA dialect=standard; COMMIT;
    PRAGMA foreign_keys"
is "$out" 0 "a script that changes the dialect keeps its setting of foreign keys"

run "$sdb" fts.sdb "begin; pragma writable_schema = 1;
    insert into \"sqlite_master\" ( type, name, tbl_name, rootpage, sql ) values ( 'table', 'f',
        'f', 0, 'CREATE VIRTUAL TABLE f USING fts5(a)');
    CREATE TABLE f_content(id INTEGER PRIMARY KEY, c0); INSERT INTO f_content VALUES(1, 'word');
    CREATE TABLE f_config(k PRIMARY KEY, v); CREATE TABLE f_data(id, block);
    CREATE TABLE f_idx(segid, term, pgno); CREATE TABLE f_docsize(id, sz);
    pragma writable_schema = false; SELECT rowid FROM f('word'); commit"
is "$status:$out" 0:1 "a virtual table of SQLite's dump loads in any spelling"

done_testing
