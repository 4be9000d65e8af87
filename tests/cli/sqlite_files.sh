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
like "$status:$err" "1:*b.db: it is there already; --force replaces it" "no file is replaced"
run "$sdb" export a.sdb b.db --force
is "$status:$(ls)" "0:a.db
a.sdb
b.db" "unless that is asked for; nothing else is left"
run "$sdb" export --sqlite a.sdb plain
is "$status:$(sqlite3 plain .dump)" "0:$(sqlite3 b.db .dump)" "--sqlite says what no ending does"
rm -f plain
run "$sdb" export --sqlite --format csv a.sdb plain
like "$status:$err" "2:*both say the format*" "but not beside --format"
run "$sdb" export a.sdb a.sdb --format sqlite --force
like "$status:$err" "1:*is the database itself" "nor the database itself"

run "$sdb" import a.sdb a.db
like "$status:$err" "1:*there is already a table named \"goods\"" \
    "a table that is there stays as it is"
is "$("$sdb" a.sdb "SELECT count(*) FROM goods")" 2 "with its rows"
echo "this is no database, whatever its name says" >bad.db
run "$sdb" import new.sdb bad.db
like "$status:$err" "1:*bad.db: file is not a database" "what is no file of SQLite's is refused"
ok "and makes none" test ! -e new.sdb
run "$sdb" import new.sdb users a.db
is "$status" 2 "tables go into no keyspace"
sqlite3 v.db "CREATE TABLE t(a); INSERT INTO t VALUES(1);
    CREATE VIRTUAL TABLE words USING fts5(text)"
run "$sdb" import v.sdb v.db
like "$status:$err" "0:*the virtual table words is left out" "a virtual table is named and left out"
is "$("$sdb" v.sdb .tables)" "t" "with the tables behind it"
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
like "$status:$err" "1:*u.db-wal is there: *" "a file with a log beside it is not replaced"
rm u.db-wal
mkfifo pipe
run "$sdb" export u.sdb pipe --format sqlite --force
like "$status:$err" "1:*pipe is no file that could be replaced" "nor what is no file"
sqlite3 s.db "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT); DROP TABLE t;
    CREATE VIRTUAL TABLE mail USING fts5(body); CREATE TABLE mail_accounts(name);
    INSERT INTO mail_accounts VALUES('ada'); CREATE TABLE posts(t);
    CREATE TRIGGER note AFTER INSERT ON posts BEGIN INSERT INTO mail VALUES(new.t); END"
run "$sdb" import s.sdb s.db
like "$status:$err" "0:*the trigger note is left out: it needs mail" \
    "a trigger that needs a virtual table is left out, too"
is "$("$sdb" s.sdb "INSERT INTO posts VALUES(1)" "SELECT name FROM mail_accounts")" "ada" \
    "but no table that is only named like one of its own"
done_testing
