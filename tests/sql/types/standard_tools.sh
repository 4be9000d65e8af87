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
done_testing
