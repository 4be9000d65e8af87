#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# dbstat.sh: the virtual table dbstat accounts for all rows and bytes.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

# returns SQL WANTED NAME
returns()
{
    run "$sdb" a.db "$1"
    is "$out$err" "$2" "$3"
}

returns "CREATE TABLE t(a INTEGER PRIMARY KEY, b); CREATE INDEX i ON t(b);
    CREATE TABLE big(a); CREATE TABLE long(a PRIMARY KEY) WITHOUT ROWID;
    CREATE TABLE merged(a) ENGINE = lsm; CREATE VIEW v AS SELECT 1;
    INSERT INTO t SELECT value, 'row ' || value FROM generate_series(1, 5000);
    INSERT INTO merged SELECT b FROM t; INSERT INTO big VALUES(zeroblob(100000)), (1);
    INSERT INTO long SELECT printf('%.5000c', 'x') || value FROM generate_series(1, 9)" "" "tables"
returns "SELECT name, sum(ncell) FROM dbstat WHERE pagetype = 'leaf' AND name <> 'sqlite_schema'
    GROUP BY 1" "big|2
i|5000
long|9
merged|5000
t|5000" "the leaves have each row once"
returns "SELECT path, pagetype FROM dbstat WHERE name = 't' LIMIT 3" "/|internal
/000/|leaf
/001/|leaf" "pages come depth-first"
returns "SELECT min(path) FILTER (WHERE payload = 16384), sum(payload) / 1000 FROM dbstat
    WHERE pagetype = 'overflow' AND name = 'big'" "/000+000000|100" "a large value is overflow rows"
returns "SELECT count(*) FROM dbstat WHERE payload + unused > pgsize" 0 "no page is overfull"
returns "SELECT name, count(*), sum(ncell), sum(pgsize), max(mx_payload) FROM dbstat GROUP BY 1
    EXCEPT SELECT name, pageno, ncell, pgsize, mx_payload FROM dbstat('main', 1)" "" "aggregates"
returns "ATTACH ':memory:' AS aux; CREATE TABLE aux.x(a);
    CREATE VIRTUAL TABLE temp.s USING dbstat('aux');
    SELECT group_concat(name) FROM s; SELECT count(*) FROM dbstat WHERE schema = 'nowhere';
    SELECT d.name FROM pragma_database_list d, dbstat(d.name) s WHERE s.name = 'x'" "sqlite_schema,x
0
aux" "other databases"
printf '%s\n' 'INSERT INTO big VALUES(2);' \
    ".system $sdb a.db \"SELECT ncell FROM dbstat('main', 1) WHERE name = 'big'\"" |
    "$sdb" a.db >guest 2>&1
is "$(cat guest)" 3 "a second process sees the pages too"
done_testing
