#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sqlite_shell.sh: the shell does what SQLite's does: rows in its modes, its commands and options.
. "${srcdir:-.}/tests/lib/tap.sh"
LC_ALL=C.UTF-8

cat >rows.sql <<'END'
CREATE TABLE t(a INT, "b c" TEXT, d REAL, e);
INSERT INTO t VALUES(1, 'hello, world', 1.5, 'x|y'), (2, 'it''s "q"', NULL, NULL),
    (30000, '', -0.25, 'tä <&> x'), (4, 'two' || char(10) || 'lines' || char(9) || '.', 7,
    'more than sixty columns go on in the next line, which is why this is longer than need be');
END
# write_script MODE HEADERS: what each mode has to print
write_script()
{
    printf '.mode %s\n%s\n' "$1" "$2" | grep . >script
    echo "SELECT * FROM t; SELECT a FROM t WHERE 0; SELECT 1 AS a, 2.0;" >>script
}
"$sdb" t.sdb <rows.sql
modes="ascii box column csv html insert json line list markdown quote table tabs tcl"
for mode in $modes; do
    for headers in "" ".headers on" ".headers off"; do
        write_script "$mode" "$headers"
        "$sdb" t.sdb <script >"$mode$headers.ours" 2>&1
    done
done
if command -v sqlite3 >/dev/null && sqlite3 -version | grep -q '^3[.]40[.]'; then
    sqlite3 t.db <rows.sql
    # sqlite3 does not escape Markdown cells; export_tables.sh tests that.
    sed -i 1,6d markdown*.ours
    for mode in $modes; do
        for headers in "" ".headers on" ".headers off"; do
            write_script "$mode" "$headers"
            [ "$mode" != markdown ] || sed -i 's/SELECT [*] FROM t; //' script
            sqlite3 t.db <script >theirs 2>&1
            # its statements have no line ends within a text
            [ "$mode" = insert ] && sed -i "s/replace(\(.*\),'.n',char(10))/\1/" theirs &&
                sed -i 's/\\n/\n/' theirs
            ok "$mode $headers: as SQLite's" cmp "$mode$headers.ours" theirs
        done
    done
else
    skip "there is no sqlite3 3.40 to compare with"
fi
is "$(cat box.ours | tail -n 5)" "┌───┬─────┐
│ a │ 2.0 │
├───┼─────┤
│ 1 │ 2.0 │
└───┴─────┘" "a box"
is "$("$sdb" -csv -header t.sdb "SELECT a, e FROM t LIMIT 1" | tr -d '\r')" "a,e
1,x|y" "options choose how rows look"
run "$sdb" t.sdb -nullvalue - -separator " : " "SELECT d, 5 FROM t WHERE a = 2"
is "$out" "- : 5" "also behind the file, with values"
run "$sdb" -cmd "CREATE TABLE made(a)" --cache 64M t.sdb ".tables m%" "SELECT 1"
is "$out" "made
1" "-cmd comes first; each argument is a command"
run "$sdb" :memory: "CREATE TABLE t(a); CREATE TEMP TABLE u(a); ATTACH '' AS \"o x\";
    CREATE TABLE \"o x\".v(a); CREATE UNIQUE INDEX \"o x\".i ON v(a)" .tables .indexes .schema \
    ".tables temp.%" ".dump u"
is "$out" 'o x.v   t       temp.u
o x.i
CREATE TABLE t(a);
CREATE TABLE temp.u(a);
CREATE TABLE "o x".v(a);
CREATE UNIQUE INDEX "o x".i ON v(a);
temp.u
PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
COMMIT;' "what is temporary or attached is listed, too, and not dumped"
run "$sdb" -cmd
is "$status:$err" "2:sdb: missing argument to -cmd
Try 'sdb help'." "an option without its value is misuse"
run "$sdb" -json t.sdb "SELECT x'00ff' AS a, 1e999 AS b, 'ä' AS c"
is "$out" '[{"a_base64":"AP8=","b":9.0e+999,"c":"ä"}]' "JSON is JSON, whatever the value"

cat >script <<'END'
.width 3 -6
.mode column
SELECT 12345 AS a, 1 AS b;
.mode list
.headers off
.once once.txt
SELECT 'to a file';
SELECT 'here';
.output |tr a-z A-Z
SELECT 'loud';
.print "tab\tand" text
.output
.read more.sql
.separator ", " "\x01\n"
.nullvalue NO
.show
SELECT NULL, 1;
END
echo "SELECT 'read'" >more.sql
run "$sdb" t.sdb ".read script"
is "$(printf '%s' "$out" | sed 's/ *$//')" "a         b
---  ------
123       1
45
here
LOUD
TAB	AND TEXT
read
        echo: off
         eqp: off
     headers: off
        mode: list
   nullvalue: \"NO\"
colseparator: \", \"
rowseparator: \"\\x01\\n\"
       timer: off
       width: 3 -6
    filename: t.sdb
NO, 1$(printf '\001')" "commands for what is printed, and where"
is "$(cat once.txt)" "to a file" ".once writes to a file, once"
echo ".read loop.sql" >loop.sql
run "$sdb" t.sdb ".read loop.sql"
like "$status:$err" "1:*loop.sql, line 1: loop.sql: input nesting limit (25) reached; *.read" \
    "a script that reads itself ends"
run "$sdb" t.sdb ".read nothing.sql"
like "$status:$err" '1:*cannot open "nothing.sql"*' "a script that is not there is named"
run "$sdb" t.sdb ".output /nowhere/x"
like "$status:$err" '1:*cannot write "/nowhere/x"*' "and a file that cannot be written"

printf 'id,name\n1,"a ""q"""\n2,b"c\n3\n4,5,\n' >rows.csv
run "$sdb" t.sdb ".import --csv rows.csv u" "SELECT *, name IS NULL FROM u"
is "$out" '1|a "q"|0
2|b"c|0
3||1
4|5|0' ".import makes a table"
is "$err" "rows.csv:4: expected 2 columns but found 1 - filling the rest with NULL
rows.csv:5: expected 2 columns but found 3 - the extras are empty" "and reports uneven rows"
printf 'total\nsmith,john\ndoe,jane\n' >narrow.csv
run "$sdb" narrow.sdb ".import --csv narrow.csv t"
like "$status:$err:$("$sdb" narrow.sdb "SELECT name FROM pragma_table_info('t')")" \
    "1:narrow.csv:2: expected 1 columns but found 2*2 rows of narrow.csv could not*:total" \
    ".import takes no header for a title"
printf '5,a,b\n6,c\n' >long.csv
run "$sdb" t.sdb ".import --csv long.csv u"
like "$status:$err:$("$sdb" t.sdb "SELECT id FROM u WHERE id > '4'")" \
    "1:long.csv:1: expected 2 columns but found 3; *1 rows of long.csv could not be imported:6" \
    "a row with too many values is refused"
run "$sdb" t.sdb ".import --csv '|echo 7,d; exit 3' u"
like "$status:$err:$("$sdb" t.sdb "SELECT count(*) FROM u")" "1:*exited with status 3*:5" \
    "nothing is imported from a command that fails"
run "$sdb" t.sdb ".once '|cat >/dev/null; exit 4'" .dump
like "$status:$err" "1:*exited with status 4*" "a dump into a command that fails is an error"
run "$sdb" t.sdb ".read '|echo .print part; exit 5'"
like "$status:$out:$err" "1:part:*exited with status 5*" "so is a script from one"
printf '7|seven\n7|again\n8|eight\n' >rows.txt
run "$sdb" t.sdb "CREATE TABLE v(id INTEGER PRIMARY KEY, name)"
run "$sdb" t.sdb ".import rows.txt v"
like "$status:$err" "1:rows.txt:2: INSERT failed: *1 rows of rows.txt could not be imported" \
    "a row that is refused is named"
run "$sdb" t.sdb "SELECT * FROM v"
is "$out" "7|seven
8|eight" "and the others are kept"
run "$sdb" t.sdb ".import --skip 2 '|cat rows.txt' w" ".import --skip 1 rows.txt w" \
    "SELECT * FROM w"
is "$out" "7|again
8|eight" "what a program prints can be imported; lines can be passed over"

run "$sdb" t.sdb "CREATE INDEX by_name ON v(name)" ".indexes v" "EXPLAIN QUERY PLAN SELECT * FROM v"
is "$out" "by_name
QUERY PLAN
\`--SCAN v" "a plan is a tree"
run "$sdb" t.sdb ".explain off" .explain "EXPLAIN SELECT * FROM v" ".explain auto" \
    "EXPLAIN SELECT * FROM v"
is "$out" "off
1|0|0|SCAN v
QUERY PLAN
\`--SCAN v" "or, after .explain off, rows"
run "$sdb" t.sdb "CREATE VIRTUAL TABLE n USING geopoly(a)"
like "$status:$err" '1:*no such module: *' "an unknown module is refused as SQL"
"$sdb" o.sdb "CREATE TABLE n AS SELECT randomblob(999) FROM generate_series(1, 999)"
"$sdb" o.sdb "CREATE TABLE stays(a); DROP TABLE n"
run "$sdb" t.sdb "ATTACH 'o.sdb' AS o; VACUUM; VACUUM temp"
is "$status:$(($(wc -c <o.sdb) > 500000))" 0:1 "VACUUM is not of attached databases"
run "$sdb" t.sdb "ATTACH 'o.sdb' AS o; VACUUM o"
is "$status:$(($(wc -c <o.sdb) > 500000))" 0:0 "unless it names one"
run "$sdb" t.sdb "VACUUM o"
like "$status:$err" '1:*unknown database o*' "that is there"
run "$sdb" t.sdb ".eqp on" "SELECT count(*) FROM v"
like "$out" "QUERY PLAN
*SCAN v*
2" ".eqp prints it before a statement runs"

run "$sdb" x.sdb "CREATE TABLE goods(id INTEGER PRIMARY KEY, kind INT, price INT);
    CREATE TABLE \"order\"(good INT, day INT, pieces INT);
    INSERT INTO goods SELECT value, value % 50, value FROM generate_series(1, 9000);
    INSERT INTO \"order\" SELECT value % 900, value % 365, value FROM generate_series(1, 20000)"
run "$sdb" x.sdb .expert "SELECT sum(pieces) FROM goods g, \"order\" o
    WHERE o.good = g.id AND g.kind = 5 AND o.day > 300"
is "$(echo "$out" | sort | head -n 4)" "
CREATE INDEX goods_kind ON goods(kind);
CREATE INDEX order_good_day ON \"order\"(good, day);
QUERY PLAN" ".expert says which indexes would help"
printf '.expert\nSELECT * FROM goods WHERE id = 7;\n.indexes\nSELECT 8;\n' >expert.sql
run "$sdb" x.sdb ".read expert.sql"
like "$out" "(no new indexes)
*SEARCH goods USING INTEGER PRIMARY KEY*
8" "or that none would; it makes none, and the statement does not run"

# Scripts as others write them.
printf '\357\273\277SELECT 1;\n;\n/* a comment */\nCREATE\nTABLE n(a);\n' >odd.sql
echo "INSERT INTO n VALUES" >>odd.sql
i=0
while [ $i -lt 3000 ]; do
    echo "('a text; and
    more of it'),"
    i=$((i + 1))
done >>odd.sql
printf "('last'); -- done\n.mode tabs\nSELECT count(*), max(a) FROM n" >>odd.sql
run "$sdb" odd.sdb ".read odd.sql"
is "$status:$out:$err" "0:1
3001	last:" "marks, comments and statements of many lines are read"
run "$sdb" -cmd "SELECT 7" -cmd "SELECT 8" -quote odd.sdb "SELECT 9, 10"
is "$out" "7
8
9,10" "-cmd needs no semicolon"
run "$sdb" odd.sdb "CREATE TABLE z(a); INSERT INTO z VALUES('a' || char(0) || 'b'), (''), (NULL)"
"$sdb" odd.sdb ".dump z" | "$sdb" z.sdb
is "$("$sdb" z.sdb ".mode insert z" "SELECT * FROM z")" \
    "INSERT INTO z VALUES(CAST(X'610062' AS TEXT));
INSERT INTO z VALUES('');
INSERT INTO z VALUES(NULL);" "texts with a zero byte survive a dump"
printf 'x\n\ny\n' >blank.txt
run "$sdb" odd.sdb "CREATE TABLE b(a)" ".import blank.txt b" "SELECT count(*) FROM b" \
    ".import --skip 99999999999999 blank.txt b" "SELECT count(*) FROM b"
is "$out" "3
3" "a blank line is a row, and passing over lines ends with them"
run "$sdb" odd.sdb ".separator , ;;" ".import blank.txt b"
like "$status:$err" "2:*multi-character row separators*" "a long row separator is refused"

printf 'name,age\nann,3\n"b, ob",4\n' >people.csv
run "$sdb" odd.sdb "SELECT name FROM csv('people.csv') WHERE age > '3'" \
    "SELECT group_concat(name REGEXP '^a.*n$') FROM csv('people.csv')" \
    "SELECT writefile('copy', readfile('people.csv')), readfile('none') IS NULL"
is "$out" "b, ob
1,0
25|1" "the shell has functions that read files and know patterns"
ok "a file is written as it was read" cmp people.csv copy
printf 'age,name\n5,cy\n' >turned.csv
query="SELECT max(name) FROM csv('copy')"
run "$sdb" odd.sdb "$query" "$query" "SELECT writefile('copy', readfile('turned.csv'))" "$query"
like "$out" "*cy" "columns of a file are looked up each time, however often the query comes"
run "$sdb" odd.sdb "SELECT 'a' REGEXP '('"
like "$status:$err" "1:*invalid regular expression at offset 1: *" "a pattern that is none is told"
printf 'a,b\n"x' >open.csv
run "$sdb" odd.sdb "SELECT * FROM csv('open.csv')"
like "$status:$err" "1:*open.csv cannot be read as a table: line 2: *" \
    "what is no table is told with its line"
"$sdb" ends.sdb "CREATE VIEW a AS SELECT 1 -- one" "CREATE VIEW b AS SELECT 2 /* two" \
    "CREATE TABLE t AS SELECT char(13, 10) AS c" .dump >ends.sql
run "$sdb" ends-again.sdb ".read ends.sql" "SELECT *, (SELECT hex(c) FROM t) FROM a, b"
is "$out" "1|2|0D0A" "a dump is read although definitions end in comments"
like "$(cat ends.sql)" "*CAST(X'0D0A' AS TEXT)*" "no shell can take its CR LF for the end of a line"
printf 'a,b,A,\n1,2,3,4\n' >twice.csv
run "$sdb" -header odd.sdb ".import --csv twice.csv twice" "SELECT * FROM twice"
is "$out" "a_1|b|A_3|?
1|2|3|4" "columns that a file calls the same, or nothing, get names"
run "$sdb" :memory: "CREATE TABLE t(a)" \
    "EXPLAIN ANALYZE SELECT a FROM t WHERE a = (SELECT 1 FROM t)"
like "$out" "QUERY PLAN*--SCAN t*rows*" "EXPLAIN ANALYZE is a tree too"
done_testing
