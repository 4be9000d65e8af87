#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# copies.sh: every way of copying a database carries its virtual tables and method indexes.
. "${srcdir:-.}/tests/lib/tap.sh"
: "${sdb:?}" "${build:?}"

# sdb and SQLite both run these. Table `part` indexes only one row of its content table.
cat >rebuildable.sql <<'SQL'
BEGIN;
CREATE VIRTUAL TABLE "it's" USING fts5("a""b", /* c, */ [c d] UNINDEXED, prefix='2');
INSERT INTO "it's"("it's", rank) VALUES('rank', 'bm25(3.0)');
INSERT INTO "it's"(rowid, "a""b", "c d") VALUES(5, 'a cat', x'00'), (-2, 'Cat
cät', 2.5), (9, NULL, NULL);
CREATE TABLE whole_content(id INTEGER PRIMARY KEY, body);
INSERT INTO whole_content VALUES(4, 'running dogs'), (6, 'a dog'), (7, '');
CREATE VIEW bodies AS SELECT * FROM whole_content;
CREATE VIRTUAL TABLE whole USING fts5(body, content=bodies, content_rowid=id, tokenize=porter);
INSERT INTO whole(whole) VALUES('rebuild');
CREATE TRIGGER sync AFTER INSERT ON whole_content BEGIN
    INSERT INTO whole(rowid, body) VALUES(new.id, new.body);
END;
CREATE VIRTUAL TABLE words USING fts5vocab(whole, row);
CREATE VIRTUAL TABLE boxes USING rtree(id, x0, x1, y0, y1, +label);
WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)
    INSERT INTO boxes SELECT i - 3, i * 0.1, i * 0.1 + 1, -i, 1e10, 'box ' || i FROM n;
CREATE VIRTUAL TABLE cells USING rtree_i32(id, lo, hi);
INSERT INTO cells VALUES(1, -2147483648, 2147483647);
COMMIT;
SQL
cat >rebuildable.query <<'SQL'
SELECT rowid, round(rank, 9), "a""b", quote("c d") FROM "it's"('ca*') ORDER BY rank;
SELECT count(*) FROM "it's";
SELECT rowid, round(rank, 9), highlight(whole, 0, '[', ']') FROM whole('dog') ORDER BY rowid;
SELECT * FROM words;
SELECT count(*), sum(id), sum(x0 * 1e9 % 1000), max(y1), max(label) FROM boxes WHERE x1 < 19;
SELECT * FROM cells;
SELECT name FROM sqlite_schema WHERE type <> 'table' AND sql NOT NULL ORDER BY 1;
SQL
cat >tokens.sql <<'SQL'
BEGIN;
CREATE VIRTUAL TABLE bare USING fts5(a, u UNINDEXED, b, content='', tokenize=porter);
INSERT INTO bare(rowid, a, b) VALUES(1, 'big agreed cats', 'x'), (2, 'cat agreed big big', 'x'),
    (3, '', ''), (4, NULL, 'dogs'), (5, 'y', 'z');
CREATE VIRTUAL TABLE grams USING fts5(a, content='', columnsize=0, detail=none, tokenize=trigram);
INSERT INTO grams(rowid, a) VALUES(8, 'a: b c');
CREATE VIRTUAL TABLE part USING fts5(body, content=whole_content, content_rowid=id);
INSERT INTO part(rowid, body) VALUES(6, 'a dog');
COMMIT;
SQL
cat rebuildable.query - >all.query <<'SQL'
SELECT rowid, round(rank, 9) FROM bare('"agreed cat" OR b:dog') ORDER BY rank;
SELECT count(*) FROM bare;
SELECT rowid FROM grams('": b"');
SELECT rowid, body FROM part('dog*');
SQL
cat - all.query >indexes.query <<'SQL'
SELECT id FROM places WHERE places MATCH 'harbor';
SELECT id FROM places WHERE ST_DWithin(at, ST_Point(1, 1), 1);
SELECT name FROM sqlite_schema WHERE tbl_name = 'places' ORDER BY 1;
SQL

"$sdb" own.sdb <rebuildable.sql
rebuildable=$("$sdb" own.sdb <rebuildable.query)
like "$rebuildable" "*running ?dogs?*-2147483648*" "the queries have results"
"$sdb" own.sdb .dump --sqlite >for_sqlite.sql
"$sdb" own.sdb <tokens.sql
all=$("$sdb" own.sdb <all.query)
"$sdb" own.sdb <<'SQL'
CREATE TABLE places(id INTEGER PRIMARY KEY, name, at);
INSERT INTO places VALUES(1, 'old harbor', ST_Point(1, 1)), (2, 'hill', ST_Point(5, 5));
CREATE INDEX by_name ON places USING fulltext(name);
CREATE INDEX by_box ON places USING spatial(at);
CREATE INDEX by_cell ON places USING quadtree(at);
SQL
wanted=$("$sdb" own.sdb <indexes.query)

# same FILE DESCRIPTION
same()
{
    is "$("$sdb" "$1" <indexes.query)" "$wanted" "$2"
    ok "$2 passes the check" "$sdb" check "$1"
}

"$sdb" own.sdb .dump >own.sql
"$sdb" dumped.sdb <own.sql
same dumped.sdb ".dump"
is "$("$sdb" dumped.sdb .dump | sort)" "$(sort own.sql)" "the copy has the same dump"
"$sdb" own.sdb "VACUUM INTO 'vacuumed.sdb'"
same vacuumed.sdb "VACUUM INTO"
"$sdb" backup own.sdb backup.sdb >/dev/null
same backup.sdb "sdb backup"
"$sdb" export own.sdb all.dump >/dev/null
"$sdb" import loaded.sdb all.dump --force >/dev/null
same loaded.sdb "a binary dump"
is "$("$sdb" own.sdb .indexes | xargs)" "by_box by_cell by_name" ".indexes lists method indexes"
is "$("$sdb" own.sdb .tables b% | xargs)" "bare bodies boxes" ".tables has no shadow tables"
like "$("$sdb" own.sdb .schema cells)" "CREATE VIRTUAL TABLE cells USING rtree_i32(*);" ".schema"
run "$sdb" own.sdb .dump --sqlite
like "${status:?}:${err?}" "1:*table bare*use 'sdb export'*" "tokens cannot be dumped for SQLite"

"$sdb" locales.sdb "CREATE VIRTUAL TABLE t USING fts5(u UNINDEXED, a, locale = 1);
    INSERT INTO t VALUES(1, fts5_locale('de', 'guten Tag')), (2.5, 'day')"
"$sdb" locales.sdb .dump | "$sdb" locales_copy.sdb
is "$("$sdb" locales_copy.sdb "SELECT *, fts5_get_locale(t, 1) FROM t('tag OR day')" | xargs)" \
    "1|guten Tag|de 2.5|day|" ".dump keeps the locales of an fts5 table"

# The pages stay intact, but an index loses its entries.
for index in by_name by_box; do
    cp backup.sdb damaged.sdb
    keyspace=$("$sdb" damaged.sdb .keyspaces | grep -m 1 "^sql/$index/")
    "$sdb" damaged.sdb delrange "$keyspace" --from '' --force
    run "$sdb" check damaged.sdb
    like "$status:${out?}" "1:damaged: *" "sdb check verifies the contents of $index"
    rm damaged.sdb
done

if ! command -v sqlite3 >/dev/null || ! grep -q 'define HAVE_SQLITE_FILES 1' "$build/config.h"; then
    skip "there is no sqlite3, or sdb was built without it"
    done_testing
fi

sqlite3 lite.db <rebuildable.sql
is "$(sqlite3 lite.db <rebuildable.query)" "$rebuildable" "SQLite has the same results"
sqlite3 reloaded.db <for_sqlite.sql
is "$(sqlite3 reloaded.db <rebuildable.query)" "$rebuildable" "SQLite loads .dump --sqlite"
sqlite3 lite.db .dump | "$sdb" piped.sdb
is "$("$sdb" piped.sdb <rebuildable.query)" "$rebuildable" "a dump of sqlite3 loads"
is "$("$sdb" piped.sdb .tables | tr -s ' \n' '  ')" "$(
    "$sdb" fresh.sdb <rebuildable.sql && "$sdb" fresh.sdb .tables | tr -s ' \n' '  ')" \
    "and leaves no shadow table"

sqlite3 lite.db <tokens.sql
sqlite3 lite.db .dump >lite.sql
run "$sdb" refused.sdb ".read lite.sql"
like "$status:$err" "1:*contentless FTS5 table bare*sdb import*" "a contentless one is refused"
is "$("$sdb" refused.sdb .tables)" "" "and nothing is loaded"
run "$sdb" import imported.sdb lite.db
is "$status:$err:$("$sdb" imported.sdb <all.query)" "0::$all" "sdb import"
is "$("$sdb" imported.sdb .tables b% | xargs)" "bare bodies boxes" "it skips shadow tables"

run "$sdb" export own.sdb exported.db
like "$status:$err" "0:*skipped index by_name*by_box*by_cell*" "export names the indexes it skips"
is "$(sqlite3 exported.db <all.query)" "$all" "sdb export"
is "$(sqlite3 exported.db "SELECT sql FROM sqlite_schema WHERE name = 'part'");" \
    "$("$sdb" own.sdb .schema part)" "it keeps the definitions"
ok "SQLite accepts the index" sqlite3 exported.db "INSERT INTO bare(bare) VALUES('integrity-check')"

sqlite3 other.db <<'SQL'
CREATE VIRTUAL TABLE old USING fts4(body, compress=trim, uncompress=trim);
INSERT INTO old VALUES('kept text');
CREATE TABLE posts(body);
CREATE TRIGGER note AFTER INSERT ON posts BEGIN INSERT INTO old VALUES(new.body); END;
CREATE TABLE vectors_data(x);
INSERT INTO vectors_data VALUES(42);
PRAGMA writable_schema = ON;
INSERT INTO sqlite_schema VALUES('table', 'vectors', 'vectors', 0,
    'CREATE VIRTUAL TABLE vectors USING vec(a)');
SQL
run "$sdb" import other.sdb other.db --keep-going
like "$status:$err" "0:*skipped virtual table old*FTS4*old_content*module vec*trigger note*" \
    "import reports the modules that sdb lacks"
kept="SELECT c0body, x, sql FROM old_content, vectors_data, sqlite_schema WHERE name = 'vectors'"
wanted="kept text|42|CREATE VIRTUAL TABLE vectors USING vec(a)"
is "$("$sdb" other.sdb "$kept")" "$wanted" "and keeps their data"
ok "sdb check needs no module" "$sdb" check other.sdb
"$sdb" other.sdb .dump >other.sql
run "$sdb" again.sdb ".read other.sql" "SELECT * FROM vectors"
like "$status:$err" "1:*no such module: vec" "such a table does not read as empty"
is "$("$sdb" again.sdb "$kept")" "$wanted" ".dump needs no module"
"$sdb" other.sdb ".dump vectors" | "$sdb" one.sdb
is "$("$sdb" one.sdb "SELECT x FROM vectors_data" .tables | xargs)" "42 vectors vectors_data" \
    "a dump of that table has the tables with its rows"
"$sdb" export other.sdb back.db >/dev/null
is "$(sqlite3 back.db "$kept")" "$wanted" "export needs no module"
sqlite3 other.db .dump >other.sql
run "$sdb" refused.sdb ".read other.sql"
like "$status:$err" "1:*cannot load virtual table old*compress*" "a dump names what sdb lacks"
done_testing
