#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# shell_habits.sh: commands and options that users of the sqlite3 shell expect.
. "${srcdir:-.}/tests/lib/tap.sh"

"$sdb" t.sdb "CREATE TABLE a(x); CREATE TABLE b(x); CREATE TABLE c(x); INSERT INTO a VALUES (1)"

is "$(printf '.header yes\n.mode col\nSELECT x FROM a;\n.ta\n.sch c\n.q\nSELECT 2;\n' |
    "$sdb" t.sdb)" "x
-
1
a  b  c
CREATE TABLE c(x);" "commands and modes may be abbreviated"
run "$sdb" t.sdb .sa x y z
like "$status $err" "2 *.save*" "a unique prefix names its command"
run "$sdb" t.sdb .re
like "$status $err" "2 *ambiguous*.read, .restore*" "an ambiguous prefix lists the candidates"
is "$(echo "SELECT 1;" | "$sdb")" 1 "without a file, the database is in memory"
is "$(echo "SELECT 1 AS n;" | "$sdb" -batch -json --cache 8M)" '[{"n":1}]' "also with options"
is "$("$sdb" t.sdb .tables "SELECT 7" .q "SELECT 8")" "a  b  c
7" "several commands as arguments"
run "$sdb" t.sdb ".exit 7" "SELECT 1"
is "$status $out" "7 " ".exit sets the status"
is "$("$sdb" t.sdb .dump a c | grep -c "CREATE TABLE [ac]\|CREATE TABLE b")" 2 ".dump a c"
like "$("$sdb" :memory: "EXPLAIN QUERY PLAN SELECT 1")" "*SCAN CONSTANT ROW" "a plan without tables"

run "$sdb" "file:t.sdb?mode=ro" "SELECT x FROM a" "DELETE FROM a"
like "$status $out $err" "1 1 *read*only*" "mode=ro"
"$sdb" "file://localhost$work/new%20name.sdb?cache=shared" "CREATE TABLE n(x)"
ok "a URI is decoded" test -f "new name.sdb"
is "$("$sdb" "file:m?mode=memory" "CREATE TABLE m(x)" ".open file:t.sdb" "SELECT x FROM a")" 1 \
    "mode=memory, and a URI in .open"
for uri in "none.sdb?mode=rw" "t.sdb?mod=ro" "//host/t.sdb" "t.sdb%00x"; do
    run "$sdb" "file:$uri" "SELECT 1"
    is "$status" 1 "file:$uri is refused"
done
is "$(find . -name 'file*' -o -name 'none*' -o -name m)" "" "and no stray file appears"

is "$("$sdb" t.sdb <<'END'
.parameter init
.param set :n 6*7
.param set @s "it's"
.param set $z "'007'"
.param set ?4 -1.5
SELECT :n, @s, $z, ?4, :unset IS NULL;
.param unset @s
.param list
.param clear
SELECT :n IS NULL;
END
)" "42|it's|007|-1.5|1
\$z '007'
:n 42
?4 -1.5
1" ".parameter"
is "$("$sdb" t.sdb ".param set :x '1)) SELECT 1, 2; DROP TABLE a; --'" "SELECT :x FROM a")" \
    "1)) SELECT 1, 2; DROP TABLE a; --" "a value is one expression, or text"

mkdir sub
run "$sdb" t.sdb ".cd sub" ".once here" "SELECT 5" "INSERT INTO b VALUES (2)" ".output ../t.sdb"
is "$(cat sub/here) $("$sdb" t.sdb "SELECT x FROM b")" "5 2" ".cd"
like "$err" "*is the database itself*" "the database is still recognized after .cd"
run "$sdb" t.sdb ".shell printf '%s-' \"a  b\" \"it's\" | tr a A" ".system exit 3" "SELECT 1"
is "$status $out" "0 A  b-it's-1" ".shell keeps quoted arguments"
like "$err" "*status 3*" "and reports a failure"

"$sdb" :memory: "CREATE TABLE s(x); INSERT INTO s VALUES (1)" ".save s.sdb" \
    "UPDATE s SET x = 2" ".save main s.sdb"
is "$("$sdb" s.sdb "SELECT x FROM s")" 2 ".save replaces an earlier copy"
echo precious >notes.txt
run "$sdb" t.sdb ".save notes.txt"
is "$status $(cat notes.txt)" "1 precious" "but no other file"
run "$sdb" t.sdb ".restore notes.txt"
is "$status $("$sdb" t.sdb .tables)" "1 a  b  c" "a failed .restore changes nothing"
mkdir scratch
"$sdb" archived.sdb --archive logs "CREATE TABLE s(x)"
"$sdb" backup archived.sdb a.bak >/dev/null
is "$("$sdb" :memory: ".restore a.bak" "INSERT INTO s VALUES (4) RETURNING x" 2>&1 | tail -n 1)" 4 \
    "a backup of an archived database can be changed in memory"
is "$(TMPDIR=$work/scratch "$sdb" :memory: ".restore s.sdb" "UPDATE s SET x = 3" \
    ".restore s.sdb" "SELECT x FROM s")$(ls scratch)" 2 ".restore into memory"
cp t.sdb r.sdb
is "$("$sdb" r.sdb ".restore s.sdb" .tables) $("$sdb" r.sdb "SELECT x FROM s")" "s 2" \
    ".restore into a file"

# The holder keeps the write lock until the second shell has read its .timeout line.
"$sdb" t.sdb "BEGIN; UPDATE a SET x = 2" \
    ".shell touch held; until test -e go; do sleep 0.02; done" COMMIT &
holder=$!
until test -e held; do sleep 0.02; done
run "$sdb" t.sdb ".timeout 20" "UPDATE a SET x = 5"
like "$status $err" "1 *write lock*" "a timeout expires"
is "$({ printf '.echo on\n.timeout 60000\nUPDATE a SET x = x - 1 RETURNING x;\n'; } |
    "$sdb" t.sdb | {
    read -r _
    : >go
    tail -n 1
})" 1 ".timeout waits for the other process"
wait "$holder"
is "$("$sdb" t.sdb ".timeout 250" "PRAGMA busy_timeout")" 250 "it is the busy timeout"
for table in 'TABLE t(id SERIAL PRIMARY KEY, v)' 'table if not exists main."t"(id bigserial, v)' \
    'TEMP TABLE t(v); ALTER TABLE [t] ADD id serial4'; do
    run "$sdb" :memory: "CREATE $table; INSERT INTO t(v) VALUES (1); SELECT typeof(id) FROM t"
    like "$status:$out:$err" "1::*column t.id*INTEGER PRIMARY KEY*" "$table refuses NULL"
done
run "$sdb" :memory: "CREATE TABLE serial(serial TEXT, n SERIAL DEFAULT 1);
    CREATE TABLE g(id SERIAL PRIMARY KEY, at geometry(Point));
    INSERT INTO serial DEFAULT VALUES; INSERT INTO g DEFAULT VALUES"
is "$status:$err" 0: "a column that gets a value, or is only named serial, does not"
run "$sdb" semicolon.sdb "put s k 'v;'" 'put s k w;'
like "$status:$err" "[12]:*put takes no final semicolon*keep it*" \
    "a data command refuses a final semicolon"
is "$("$sdb" semicolon.sdb 'get s k')" "v;" "but keeps a quoted one"
"$sdb" semicolon.sdb put s '[' 'a;'
is "$("$sdb" semicolon.sdb get s '[')" "a;" "arguments of the program count as quoted"
done_testing
