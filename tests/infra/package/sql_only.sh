#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sql_only.sh: builds with --with-features=sql, measures static programs, and uses that build on a
# file with the data of other features. Only SDB_TEST_FULL=1 optimizes the build and reports sizes.
. "${srcdir:-.}/tests/engine/platform/variant.sh"
: "${top:?}" "${work:?}" "${sdb:?}"

refused() # FEATURE ARGUMENT...
{
    feature=$1
    shift
    run "$small" "$@"
    like "$status:$err" "1:*lacks the feature \"$feature\"*" "$* needs $feature"
}

run "$top/configure" --with-features=sql,teleport
like "${status:?}:${err?}" '1:*unknown feature "teleport"*' "configure refuses an unknown feature"
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    enter_variant sql-only-full
    optimization=
else
    enter_variant sql-only
    optimization=CFLAGS=-O0
fi
prefix=${variant:?}/prefix
build_variant --with-features=sql --prefix="$prefix" --disable-tests $optimization
rm -rf "$prefix"
must "it installs" make install
small=$prefix/bin/sdb
cd "$work" || exit 1

system_libs=$(PKG_CONFIG_PATH=$prefix/lib/pkgconfig pkg-config --static --cflags --libs sdb)
check_examples static "-static -s $system_libs"
# Here only sdb is static, so the sizes do not depend on how the system's libraries were built.
check_examples sized "-s $prefix/lib/libsdb.a -Wl,--as-needed $system_libs"
for example in 01-hello 15-sql; do
    [ -z "$optimization" ] || break
    echo "# $example: $(wc -c <"sized-$example/program") bytes;" \
        "$(wc -c <"static-$example/program") with -static"
done
# shellcheck disable=SC2086 # a list
must "a key-value program links" "${CC:-cc}" -o layers "$top/examples/01-hello.c" \
    -I"$prefix/include" "$prefix/lib/libsdb.a" $system_libs
is "$(nm layers | grep -oE ' sdb_(sql_)?open$')" ' sdb_open' "it does not link SQL"

must "the full build writes a file" "$sdb" all.sdb "CREATE TABLE t(a); INSERT INTO t VALUES (1);
    CREATE TABLE c(a INT) ENGINE = COLUMN; INSERT INTO c VALUES (2);
    CREATE TABLE s(time TIMESTAMP, a INT) ENGINE = SERIES; INSERT INTO s VALUES ('2024-01-01', 3);
    CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('tea');
    CREATE TABLE p(a); CREATE INDEX p_at ON p USING spatial(ST_Point(a, a));
    SELECT queue_create('q'), queue_send('q', 'work')"
is "$("$small" all.sdb "CREATE INDEX i ON t(a); INSERT INTO t VALUES (4); VACUUM;
    SELECT sum(a) FROM t")" 5 "its ordinary tables are usable"
while IFS='|' read -r feature statement; do
    refused "$feature" all.sdb "$statement"
done <<'END'
column|SELECT * FROM c
column|CREATE TABLE d(a) ENGINE = COLUMN
series|DELETE FROM s
text|SELECT * FROM f
geo|INSERT INTO p VALUES (1)
geo|REINDEX p_at
queues|SELECT queue_send('q', 'more')
queues|SELECT * FROM queue_list()
column|.dump
END
must "it checks the file" "$small" check all.sdb
must "it backs the file up" "$small" backup all.sdb copy.sdb
is "$("$sdb" copy.sdb "SELECT c.a, s.a, f.a, body FROM c, s, f('tea'), queue_messages('q')")" \
    "2|3|tea|work" "the backup is whole"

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
refused series export t.sdb t.out -precision=s
refused parquet t.sdb "export --table t --row-group 5 t.out"
refused graph export t.sdb t.graphml
refused parquet export t.sdb t.out --table t --format parquet

mkdir lib
ln -s "$prefix/lib/libsdb-sqlite3.so" lib/libsqlite3.so.0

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
    run env LD_LIBRARY_PATH="$PWD/lib:$prefix/lib" /usr/bin/python3 -c 'import sqlite3, sys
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

ok "a full-text index is created" "$sdb" indexed.sdb "CREATE TABLE x(a); INSERT INTO x VALUES ('a');
    CREATE INDEX x_text ON x USING fulltext(a)"
run "$small" check indexed.sdb
like "$status:$err" '0:*table x was not fully checked*"text"' "a missing index method is not damage"

ok "a queue is created" "$sdb" queue create q.sdb q
ok "a message is sent" "$sdb" queue send q.sdb q hello
"$small" q.sdb .dump | "$sdb" loaded.sdb
like "$("$sdb" queue peek loaded.sdb q)" "*hello*" ".dump keeps the keyspaces of missing features"
done_testing
