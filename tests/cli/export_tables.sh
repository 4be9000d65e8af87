#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# export_tables.sh: sdb export --table and --query, and escaping in the shell's output modes.
. "${srcdir:-.}/tests/lib/tap.sh"

"$sdb" t.sdb <<'END'
CREATE TABLE t(id INTEGER, note TEXT, ok BOOLEAN, price REAL, tags JSON);
INSERT INTO t VALUES (1, '=1+2', 1, -0.1, '["a", 2]'), (-2, 'a,"b"', 0, 1e300, NULL),
    (3, '', NULL, 0.1 + 0.2, 'not json'), (4, NULL, 1, 2, NULL),
    (5, char(39, 64, 120), 1, NULL, NULL);
END
run "$sdb" export t.sdb out.csv --table t
like "$out" "exported 5 rows to out.csv*" "a table is exported"
like "$err" "*2 cells look like*--raw*" "guarded cells are reported"
is "$(cat out.csv)" "id,note,ok,price,tags
1,'=1+2,true,-0.1,\"[\"\"a\"\", 2]\"
-2,\"a,\"\"b\"\"\",false,1e+300,
3,\"\",,0.30000000000000004,not json
4,,true,2.0,
5,''@x,true,," "formulas are guarded, numbers are not, and NULL differs from empty text"
is "$("$sdb" export t.sdb - --raw --no-header --query "SELECT note FROM t WHERE id = 1")" "=1+2" \
    "--raw writes cells unchanged"
is "$("$sdb" export t.sdb - --format tsv --query "SELECT x'00ff' AS \"=h\", 'a'||char(9)" \
    2>/dev/null)" "$(printf '%s\t%s\n%s\t"a\t"' "'=h" "\"'a'||char(9)\"" '\x00ff')" \
    "headers are guarded, blobs are hex, and a tab is quoted"
is "$("$sdb" export t.sdb - --format jsonl --query "SELECT * FROM t WHERE id IN (1, 3)")" \
    '{"id":1,"note":"=1+2","ok":true,"price":-0.1,"tags":["a", 2]}
{"id":3,"note":"","ok":null,"price":0.30000000000000004,"tags":"not json"}' "JSON Lines"
"$sdb" export t.sdb out.json --table t >/dev/null
is "$("$sdb" :memory: "SELECT json_array_length(CAST(readfile('out.json') AS TEXT))")" 5 "JSON"
is "$("$sdb" export t.sdb - --format json --query "SELECT 1 WHERE 0")" "[]" "no rows as JSON"
run "$sdb" export t.sdb - --format jsonl --query "SELECT 1 AS a, 2 AS a, 3 AS a_2"
is "$out" '{"a":1,"a_3":2,"a_2":3}' "repeated names become unique in JSON"
like "$err" "*repeats the name a*" "with a notice"
run "$sdb" export t.sdb t again.csv
ok "a table may stand where a keyspace does" cmp out.csv again.csv

run "$sdb" export t.sdb out.csv --table t
like "$status $err" "1 *--force*" "an existing file is kept"
run "$sdb" export t.sdb x.csv --table nope
like "$status $err" "1 *no such table*nope*" "a missing table"
for query in "DELETE FROM t RETURNING id" "SELECT 1; SELECT 2" ""; do
    run "$sdb" export t.sdb x.csv --query "$query"
    like "$status $err" "2 *one read-only statement*" "refuses the query '$query'"
done
run "$sdb" export t.sdb x.csv --query "SELECT json(note) FROM t"
is "$status" 1 "a query that fails halfway"
ok "leaves no file" test -z "$(find . -name 'x.csv*')"
run "$sdb" export t.sdb x.ods --table t
like "$status $err" "2 *ods*--format*" "an unknown format"

"$sdb" kv put t.sdb k -- '=k' '+v,w'
is "$("$sdb" export t.sdb k - --format csv --no-header)" '=k,"+v,w"' "a keyspace is not guarded"
is "$("$sdb" export t.sdb k - --format csv --no-header --guard)" "'=k,\"'+v,w\"" "unless asked"
is "$("$sdb" -csv t.sdb "SELECT '=1', -1" | tr -d '\r')" "=1,-1" "nor is csv mode"
is "$("$sdb" -csv -guard t.sdb "SELECT '=1', -1" "scan k" | tr -d '\r')" "\"'=1\",-1
key,value
'=k,\"'+v,w\"" "unless asked"

is "$("$sdb" -json :memory: "SELECT x'ff' AS \"a\"\"b\"")" '[{"a\"b_base64":"/w=="}]' \
    "a JSON key is escaped"
is "$("$sdb" :memory: ".mode insert order" ".headers on" 'SELECT 1 AS "group", 2 AS b')" \
    'INSERT INTO "order"("group",b) VALUES(1,2);' "insert mode quotes keywords"
is "$("$sdb" -markdown :memory: "SELECT 'a|b' || char(10) || '<i>[x](y) *z* a_b_c' AS v" |
    tail -n 1)" '| a\|b<br>\<i>\[x](y) \*z\* a_b_c |' "a Markdown cell is text on one line"

is "$("$sdb" :memory: "SELECT char(27) || '[2J'")" "$(printf '\033[2J')" "a pipe gets exact bytes"
need_terminal
printf 'CREATE VIEW "t\033[2J" AS SELECT char(27, 155, 127, 13, 65) AS a;' | "$sdb" e.sdb
cat >show.sh <<'END'
for mode in list column box csv json line html markdown quote insert tabs; do
    "$1" e.sdb ".mode $mode" ".headers on" "SELECT a, name FROM $2, sqlite_schema"
done
"$1" e.sdb .tables .schema .dump "EXPLAIN QUERY PLAN SELECT * FROM $2" "SELECT nope FROM $2"
"$1" export e.sdb - --query "SELECT * FROM $2"
END
script -qec "sh show.sh '$sdb' '\"t$(printf '\033')[2J\"'" /dev/null </dev/null >shown
like "$(cat shown)" '*^\[\\x9b^?^MA|t^\[\[2J*' "a terminal gets control characters in visible form"
is "$(tr -cd '\033\233\177' <shown | wc -c)" 0 "in every mode, listing and message"
done_testing
