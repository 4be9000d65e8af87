#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sqlite_files.sh: tables come out of SQLite's files and go into them, whole or not at all.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! command -v sqlite3 >/dev/null || ! grep -q 'define HAVE_SQLITE_FILES 1' "$build/config.h"; then
    skip "there is no sqlite3, or sdb was built without it"
    done_testing
fi
sqlite3 a.db <<'END'
CREATE TABLE goods(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, price REAL, picture,
    twice AS (price * 2), "it's" TEXT);
INSERT INTO goods(name, price, picture, "it's") VALUES('it''s', 0.1, x'00ff', 'a'),
    (NULL, 1e300, 'ä', ''), ('', 9007199254740993, zeroblob(3), NULL);
DELETE FROM goods WHERE id = 3;
CREATE INDEX by_name ON goods(name);
CREATE TABLE log(text);
CREATE TRIGGER told AFTER INSERT ON goods BEGIN INSERT INTO log VALUES(new.name); END;
CREATE VIEW few AS SELECT * FROM goods LIMIT 1;
CREATE TABLE k(a PRIMARY KEY, b) WITHOUT ROWID;
INSERT INTO k VALUES('x', -7), (2, 1.0);
PRAGMA user_version = 12;
END
run "$sdb" import a.sdb a.db
like "$status:$out" "0:imported 5 rows of 3 tables from a.db: *" "a file of SQLite's is read"
run "$sdb" a.sdb "SELECT id, name, price, quote(picture), twice FROM goods" "SELECT * FROM log" \
    "INSERT INTO goods(name) VALUES('next') RETURNING id" "SELECT * FROM log" "PRAGMA user_version"
is "$out" "1|it's|0.1|X'00FF'|0.2
2||1.0e+300|'ä'|2.0e+300
4
next
12" "with numbers that go on, triggers that did not fire, and its version"
run "$sdb" a.sdb "DELETE FROM goods WHERE id = 4; DELETE FROM log;
    UPDATE sqlite_sequence SET seq = 3"
run "$sdb" export a.sdb b.db --json
like "$status:$out" '0:{"tables":3,"rows":5,*' "and written"
is "$(sqlite3 b.db .dump | sort)" "$(sqlite3 a.db .dump | sort)" "the same again"
run "$sdb" export a.sdb b.db
like "$status:$err" "1:*b.db already exists; use --force to replace it" "no file is replaced"
run "$sdb" export a.sdb b.db --force
is "$status:$(ls)" "0:a.db
a.sdb
b.db" "unless that is asked for; nothing else is left"
run "$sdb" export --sqlite a.sdb plain
is "$status:$(sqlite3 plain .dump)" "0:$(sqlite3 b.db .dump)" "--sqlite says what no ending does"
rm -f plain
run "$sdb" export --sqlite --format csv a.sdb plain
like "$status:$err" "2:*--sqlite and --format cannot be used together*" "but not beside --format"
run "$sdb" export a.sdb a.sdb --format sqlite --force
like "$status:$err" "1:*is the database itself; choose another file" \
    "nor the database itself; choose another file"

run "$sdb" import a.sdb a.db
like "$status:$err" "1:*table goods already exists" \
    "a table that is there stays as it is"
is "$("$sdb" a.sdb "SELECT count(*) FROM goods")" 2 "with its rows"
echo "this is no database, whatever its name says" >bad.db
run "$sdb" import new.sdb bad.db
like "$status:$err" "1:*bad.db: file is not a database" "what is no file of SQLite's is refused"
ok "and makes none" test ! -e new.sdb
mkdir in.here
cp a.db in.here/app.1.sqlite
run "$sdb" import in.here/app.1.sqlite
is "$status:$("$sdb" in.here/app.1.sdb "SELECT count(*) FROM goods")" 0:2 \
    "a file that stands alone makes a database of its name"
run "$sdb" import in.here/app.1.sqlite
like "$status:$err" "1:*app.1.sdb already exists*" "but goes into none that is there"
run "$sdb" import list.csv
like "$status:$err" "2:*optional only if SOURCE is an SQLite file*" "other files want a database"
run "$sdb" import new.sdb users a.db
is "$status" 2 "tables go into no keyspace"
sqlite3 v.db "CREATE TABLE t(a); INSERT INTO t VALUES(1);
    CREATE VIRTUAL TABLE words USING fts4(text, compress=trim, uncompress=trim)"
run "$sdb" import v.sdb v.db
like "$status:$err:$("$sdb" v.sdb .tables)" "1:*cannot import virtual table words:*--keep-going*:" \
    "a table that sdb cannot hold fails the import"
run "$sdb" import v.sdb v.db --keep-going
like "$status:$err" "0:*skipped virtual table words:*" "--keep-going names it and leaves it out"
is "$("$sdb" v.sdb .tables | xargs)" "t words_content" "with its index, but not its text"
"$sdb" typed.sdb "CREATE TABLE t(j TEXT, day DATE, ok BOOLEAN) STRICT;
    INSERT INTO t VALUES ('[1]', '2024-01-31', true); CREATE INDEX i ON t(jsonb_extract(j, '\$'))"
run "$sdb" export typed.sdb typed.db --sqlite
is "$status:$(sqlite3 typed.db 'SELECT ok FROM t')" 0:1 "an export has the values of sdb's types"
is "$(sqlite3 typed.db 'SELECT day FROM t')" 2024-01-31 "an index on JSONB does not stop it"
sqlite3 c.db "CREATE TABLE t(a CHECK(a > 0)); PRAGMA ignore_check_constraints = on;
    INSERT INTO t VALUES(1), (-1)"
run "$sdb" import c.sdb c.db
like "$status:$err" "1:*CHECK*" "a row that breaks a rule is refused"
is "$("$sdb" c.sdb .tables)" "" "and all the others with it"

# What SQLite would take for changes of the new file, and what cannot be replaced.
run "$sdb" u.sdb "CREATE TABLE t(a); INSERT INTO t(rowid, a) VALUES(-7, 'x'), (100, 'y')"
run "$sdb" export u.sdb u.db
is "$(sqlite3 u.db "SELECT rowid, a FROM t")" "-7|x
100|y" "rows keep their numbers"
run "$sdb" import u2.sdb u.db
is "$("$sdb" u2.sdb "SELECT rowid, a FROM t")" "-7|x
100|y" "both ways"
echo "changes of another" >u.db-wal
run "$sdb" export u.sdb u.db --force
like "$status:$err" "1:*u.db-wal exists, so *" "a file with a log beside it is not replaced"
rm u.db-wal
mkfifo pipe
run "$sdb" export u.sdb pipe --format sqlite --force
like "$status:$err" "1:*cannot replace pipe: not a regular file" "nor what is no file"
sqlite3 s.db "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT); DROP TABLE t;
    CREATE VIRTUAL TABLE mail USING fts4(body, compress=trim, uncompress=trim);
    CREATE TABLE mail_accounts(name);
    INSERT INTO mail_accounts VALUES('ada'); CREATE TABLE posts(t);
    CREATE TRIGGER note AFTER INSERT ON posts BEGIN INSERT INTO mail VALUES(new.t); END"
run "$sdb" import s.sdb s.db --keep-going
like "$status:$err" "0:*skipped trigger note: it depends on mail" \
    "a trigger that needs a skipped table is left out, too"
is "$("$sdb" s.sdb "INSERT INTO posts VALUES(1)" "SELECT name FROM mail_accounts")" "ada" \
    "but no table that is only named like one of its own"
sqlite3 shadow.db "CREATE VIRTUAL TABLE mail USING fts4(body); CREATE TABLE t(mail_content);
    INSERT INTO t VALUES(5); CREATE VIEW v AS SELECT mail_content FROM t"
run "$sdb" import shadow.sdb shadow.db
is "$status:$("$sdb" shadow.sdb 'SELECT * FROM v')" 0:5 "a view may use the name of a shadow table"
sqlite3 shadow.db "CREATE INDEX by_body ON mail_content(c0body)"
run "$sdb" import indexed.sdb shadow.db
like "$status:$err" "1:*cannot import index by_body*mail_content*" "an index of one is refused"

"$sdb" views.sdb <<'END' >/dev/null
CREATE TABLE sale(shop TEXT, amount INT);
INSERT INTO sale VALUES ('a', 1), ('a', 2);
CREATE MATERIALIZED VIEW total(shop, n) AS SELECT shop, sum(amount) FROM sale GROUP BY shop;
CREATE INDEX by_total ON total(n);
CREATE MATERIALIZED VIEW "mon day" REFRESH ON DEMAND AS SELECT sum(amount) AS "n""" FROM sale;
CREATE VIEW growth AS SELECT n - "n""" FROM total, "mon day";
INSERT INTO sale VALUES ('a', 4);
END
"$sdb" export views.sdb views.db >/dev/null 2>&1
"$sdb" views.sdb .dump --sqlite 2>/dev/null | sqlite3 views_dumped.db
for file in views.db views_dumped.db; do
    run sqlite3 $file "SELECT * FROM total, [mon day], growth"
    is "$out" "a|7|3|4" "$file has materialized views, and the views that read them"
done
"$sdb" views.sdb "CREATE VIEW newer AS SELECT shop::TEXT FROM sale"
run "$sdb" export views.sdb newer.db
like "$status:$err" "1:*SQLite cannot create view newer*" "a view that SQLite refuses is named"

# What only sdb has; and what only looks like it.
"$sdb" own.sdb <<'END'
CREATE TABLE a(x DATE, engine DECIMAL(4, 2)) ENGINE = LSM;
CREATE TABLE "b("(ok BOOLEAN PRIMARY KEY, /* , x UUID) */ date date DEFAULT ', y UUID)',
    [a t] TIMESTAMP, "it""s" UUID DEFAULT (uuid()), -- it's (
    price DECIMAL (30, 21) CHECK([price] BETWEEN 2 AND 100),
    CONSTRAINT uuid CHECK(date(date) NOT NULL AND "b(".price < 10), CHECK('price' = 'price'))
    ENGINE = lsm_tiered, STRICT, WITHOUT ROWID;
CREATE TABLE c(ok BOOLEAN PRIMARY KEY) STRICT;
INSERT INTO "b(" VALUES(true, '2026-01-31', '2026-01-02T03:04',
    x'000000000000000000000000000000ab', '9.100000000000000000001');
INSERT INTO c VALUES(false);
END
run "$sdb" export --sqlite own.sdb own.db
is "$status:$err" "0:sdb: warning: the copy does not include the engine of the lsm-tables \
\"a\", \"b(\", only their rows; use 'sdb backup' to copy them" \
    "tables with an engine and types of sdb's are exported"
is "$(sqlite3 own.db "SELECT sql FROM sqlite_schema WHERE name = 'a'")" \
    "CREATE TABLE a(x DATE, engine DECIMAL(4, 2))" "without the engine; it keeps its types"
is "$(sqlite3 own.db "SELECT group_concat(type), max(dflt_value) FROM pragma_table_info('b(');
    SELECT wr, strict FROM pragma_table_list('b('); SELECT * FROM \"b(\"; PRAGMA quick_check")" \
    "INT,TEXT,TEXT,TEXT,TEXT|uuid()
1|1
1|2026-01-31|2026-01-02 03:04:00|00000000-0000-0000-0000-0000000000ab|9.100000000000000000001
ok" "a STRICT one has the types that its values are stored as, and all their digits"
run sqlite3 own.db 'UPDATE "b(" SET price = 10.5'
like "$err" "*CHECK constraint failed*" "a CHECK takes a decimal for a number there, too"
run sqlite3 own.db "INSERT INTO c VALUES(1); SELECT rowid, ok FROM c"
is "$out" "1|0
2|1" "a BOOLEAN key does not become the number of its row"
"$sdb" own.sdb .dump --sqlite | sqlite3 dumped.db
is "$(sqlite3 dumped.db "INSERT INTO c VALUES(1)" .dump)" "$(sqlite3 own.db .dump)" \
    ".dump --sqlite makes the same of them"
"$sdb" own.sdb .dump | "$sdb" again.sdb
like "$("$sdb" again.sdb .schema)" "*ENGINE = LSM;*ok BOOLEAN*DECIMAL (30, 21)*lsm_tiered*" \
    "a plain .dump loses nothing"

"$sdb" marked.sdb "CREATE TABLE p(a); CREATE TABLE s(g geography(Point, 4326)) STRICT;
    /* sdb:standard */ ALTER TABLE p ADD n NUMERIC(30, 2);
    INSERT INTO p VALUES (1, '1234567890123456789012.345'); INSERT INTO s VALUES ('POINT(1 2)')"
run "$sdb" export --sqlite marked.sdb marked.db
is "$status:$(sqlite3 marked.db 'SELECT * FROM p, s')" "0:1|1234567890123456789012.35|POINT(1 2)" \
    "a standard column of a plain table and a STRICT geography are exported as they are stored"
done_testing
