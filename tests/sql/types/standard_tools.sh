#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# standard_tools.sh: the shell, copies and other data models on a file in the standard dialect.
. "${srcdir:-.}/tests/lib/tap.sh"

"$sdb" t.sdb "CREATE TABLE plain(day DATE); INSERT INTO plain VALUES ('never');
    CREATE VIEW old AS SELECT 7 / 2"
run "$sdb" -dialect standard t.sdb "CREATE TABLE child(id INT REFERENCES parent, paid BOOLEAN);
    CREATE TABLE parent(id INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, price DECIMAL(5, 2));
    INSERT INTO parent(price) VALUES (1.005); INSERT INTO child VALUES (1, 'yes');
    CREATE VIEW new AS SELECT 7 / 2"
is "$status$out$err" 0 "the option sets the dialect"

query="SELECT *, 7 / 2 FROM plain, old, new, parent, child"
rows="never|3|3.5|1|1.01|1|true|3.5"
run "$sdb" t.sdb "$query"
is "$out$err" "$rows" "the file keeps it"
run "$sdb" t.sdb "/* sdb:sqlite */ SELECT 7 / 2"
is "$out$err" 3 "a comment overrides it"

"$sdb" t.sdb .dump >dump.sql
"$sdb" loaded.sdb <dump.sql
"$sdb" -dialect standard preset.sdb <dump.sql
"$sdb" backup t.sdb backup.sdb >/dev/null 2>&1
"$sdb" recover t.sdb recovered.sdb >/dev/null 2>&1
for copy in loaded preset backup recovered; do
    run "$sdb" $copy.sdb "$query"
    is "$out$err" "$rows" "$copy copy: the file and each definition keep their dialect"
done
"$sdb" t.sdb ".dump old new" | "$sdb" -dialect standard part.sdb
run "$sdb" part.sdb "FROM old, new"
is "$out$err" "3|3.5" "a partial dump names the dialects"
run "$sdb" t.sdb ".dump --sqlite"
like "$err" "*child is defined in the standard dialect*" "SQLite is not given another meaning"

printf 'n\n7\n' >a.csv
"$sdb" import t.sdb a.csv --table a >/dev/null 2>&1
"$sdb" t.sdb "INSERT INTO a VALUES (2.5); COPY (SELECT sum(n) / 4 AS n FROM a) TO 'b.csv'"
is "$(tail -n 1 b.csv | tr -d '\r')" 2.5 "an imported table and COPY are standard"
"$sdb" doc insert t.sdb posts '{"_id": 1, "n": 7}' >/dev/null 2>&1
run "$sdb" doc find t.sdb posts '{"n": 7}'
like "$out" '*"n":7*' "documents work as before"
ok "the file passes its check" "$sdb" check t.sdb

"$sdb" old.sdb "CREATE TABLE t(id INTEGER PRIMARY KEY, day DATE, body TEXT, v VECTOR(2));
    INSERT INTO t VALUES (4, 'never', 'red fox', '[1,0]'), (8, '2024-01-31', 'blue', '[0,1]');
    CREATE INDEX words ON t USING fulltext(body); CREATE INDEX near ON t USING vector(v);
    CREATE VIRTUAL TABLE f USING fts5(body, content = t, content_rowid = id);
    INSERT INTO f(f) VALUES ('rebuild');
    CREATE TABLE c(n INT CHECK (n > 0), p DECIMAL(5, 2)) ENGINE = COLUMN;
    INSERT INTO c VALUES (1, 2.5);
    CREATE TABLE s(time DATETIME, host VARCHAR(9), x DECIMAL) ENGINE = SERIES;
    INSERT INTO s VALUES ('2024-01-31 10:00', 'a', 0.5)"
before=$(cksum <old.sdb)
run "$sdb" standardize old.sdb --dry-run --json
like "$status $out" '1 *"key":"4","column":"day"*"converted":false}' "a dry run lists a row"
is "$(cksum <old.sdb)" "$before" "and leaves the file as it is"
"$sdb" old.sdb "UPDATE t SET day = NULL WHERE id = 4"
run "$sdb" standardize old.sdb
like "$status $out$err" "0 *converted" "standardize converts a file"
run "$sdb" old.sdb "alter database main set dialect standard"
is "$status$out$err" 0 "the shell takes the statement in lowercase, and a second run finds nothing"
run "$sdb" old.sdb "SELECT id, 7 / 2 FROM t WHERE body MATCH 'fox'; SELECT rowid FROM f('blue');
    SELECT id FROM t ORDER BY v <-> '[0,1]' LIMIT 1; FROM c, s; PRAGMA integrity_check"
is "$(echo "$out$err" | tr '\n' ' ')" "4|3.5 8 8 1|2.50|2024-01-31 10:00:00|a|0.5 ok " \
    "with the indexes and tables of other models"
done_testing
