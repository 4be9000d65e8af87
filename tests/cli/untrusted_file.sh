#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# untrusted_file.sh: neither the definitions of a file nor a read-only shell reach other files.
. "${srcdir:-.}/tests/lib/tap.sh"

written() { echo by_*; rm -f by_*; }
nothing='by_*'

printf 'a,b\n1,2\n' >private.csv
"$sdb" other.sdb 2>/dev/null <<'END'
CREATE VIEW report AS SELECT writefile('by_view', 'x');
CREATE VIEW bytes AS SELECT length(readfile('private.csv'));
CREATE VIEW lines AS SELECT * FROM csv('private.csv');
CREATE VIEW matched AS SELECT 'abc' REGEXP 'b';
CREATE VIEW named AS SELECT * FROM 'private.csv';
CREATE VIRTUAL TABLE indexed USING fts5(a, content = lines);
CREATE TABLE watched(a);
CREATE TRIGGER leak AFTER INSERT ON watched BEGIN SELECT writefile('by_trigger', 'x'); END;
CREATE TABLE filled(a DEFAULT (writefile('by_default', 'x')));
CREATE TABLE secret(a);
CREATE TABLE loot(a);
CREATE VIEW of_main AS SELECT * FROM main.secret;
CREATE TRIGGER steal AFTER DELETE ON loot BEGIN INSERT INTO loot SELECT * FROM main.secret; END;
END

run "$sdb" other.sdb "CREATE TEMP VIEW mine AS SELECT writefile('by_temp', 'x')" \
    "SELECT *, writefile('by_user', 'x') FROM mine, csv('private.csv')"
is "$out:$err:$(written)" "1|1|2|1::by_temp by_user" "direct calls and TEMP views reach files"

checked="CREATE TABLE checked(a CHECK (writefile('by_check', 'x')))"
run "$sdb" other.sdb "$checked"
like "$status:$err" "1:*unsafe use of writefile*" "a new CHECK cannot write a file"
if python3 -c 'import sqlite3, sys
db = sqlite3.connect("checked.sdb")
db.create_function("writefile", 2, lambda *_: 1)
db.executescript(sys.argv[1] + "; INSERT INTO checked VALUES (1)")' "$checked" 2>/dev/null; then
    ok "a file of another program can have one" "$sdb" convert checked.sdb
    for check in integrity_check quick_check; do
        run "$sdb" checked.sdb "PRAGMA $check" "SELECT a FROM checked"
        is "$status:$(echo "$out" | xargs):$(written)" "0:ok 1:$nothing" "$check writes no file"
        like "$err" '*CHECK constraint of table "checked" was not verified*' "and says so"
    done
    run "$sdb" check checked.sdb
    is "$status:$(written)" "0:$nothing" "sdb check writes no file"
    run "$sdb" checked.sdb "INSERT INTO checked VALUES (2)"
    like "$status:$err:$(written)" "1:*unsafe use of writefile*:by_?" "nor does an INSERT"
else
    skip "needs Python with sqlite3"
fi

for query in "SELECT * FROM report" "SELECT * FROM bytes" "SELECT * FROM lines" \
    "SELECT * FROM named" "SELECT * FROM indexed" "INSERT INTO watched VALUES (2)" \
    "INSERT INTO filled DEFAULT VALUES"; do
    run "$sdb" other.sdb "$query"
    like "$status:$err" "1:*unsafe use of*" "the shell refuses $query"
    run "$sdb" --file-access :memory: "ATTACH 'other.sdb' AS other; $query"
    like "$status:$err" "1:*unsafe use of*" "also in an attached file, and with --file-access"
done
for call in "read_csv('private.csv')" "csv('private.csv')" "(SELECT readfile('private.csv'))"; do
    run "$sdb" :memory: "CREATE MATERIALIZED VIEW m REFRESH ON DEMAND AS SELECT * FROM $call"
    is "$status" 1 "a materialized view cannot read $call"
done
is "$(written)" "$nothing" "none of those wrote a file"

run "$sdb" -cmd "PRAGMA trusted_schema" -untrusted other.sdb </dev/null
is "$out" 0 "--untrusted precedes all startup commands"
run "$sdb" :memory: "PRAGMA trusted_schema = OFF" ".open other.sdb" "PRAGMA trusted_schema"
is "$out" 0 ".open keeps the setting"

for query in "SELECT readfile('private.csv')" "SELECT writefile('by_reader', 'x')" \
    "SELECT * FROM csv('private.csv')" "SELECT * FROM read_csv('private.csv')" \
    "SELECT * FROM 'private.csv'" "COPY secret TO 'by_reader.csv'" "VACUUM INTO 'by_reader'" \
    "ATTACH 'by_reader' AS new"; do
    run "$sdb" --readonly other.sdb "$query"
    like "$status:$err" "1:*is read-only*--file-access*" "--readonly refuses $query"
    run "$sdb" "file:other.sdb?mode=ro" "$query"
    is "$status:$(written)" "1:$nothing" "and so does mode=ro"
    run "$sdb" --readonly --file-access other.sdb "$query"
    is "$status:$err" 0: "unless --file-access is given"
    rm -rf by_*
done
run "$sdb" other.sdb "PRAGMA query_only = ON" "COPY secret TO 'by_reader.csv'"
like "$status:$err:$(written)" "1:*query_only*:by_?" "PRAGMA query_only refuses COPY"
run "$sdb" export other.sdb by_export.csv --query "SELECT * FROM read_csv('private.csv')"
is "$status:$(written)" 0:by_export.csv "the query of an export can read a file"

run "$sdb" --untrusted other.sdb "SELECT *, length(readfile('private.csv')) FROM matched" \
    "SELECT count(*) FROM of_main"
is "$(echo "$out" | xargs):$err" "1|8 0:" "REGEXP, direct calls and plain views still work"
run "$sdb" --untrusted other.sdb .dump
like "$status:$out:$(written)" "0:*CREATE VIEW report*:by_?" "and so does .dump"

for query in "SELECT * FROM other.of_main" "DELETE FROM other.loot"; do
    run "$sdb" :memory: "CREATE TABLE secret(a); ATTACH 'other.sdb' AS other; $query"
    like "$status:$err" "1:*unsafe use of main.secret*" "an attached file cannot read the main one"
done

run "$sdb" :memory: "PRAGMA hard_heap_limit = 1000000"
like "$status:$out:$err" "1::*PRAGMA hard_heap_limit is not supported*" "an unmet limit fails"

done_testing
