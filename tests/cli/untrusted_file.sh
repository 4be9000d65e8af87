#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# untrusted_file.sh: the shell on a file whose definitions read and write other files.
. "${srcdir:-.}/tests/lib/tap.sh"

written() { echo by_*; rm -f by_*; }
nothing='by_*'

printf 'a,b\n1,2\n' >private.csv
"$sdb" other.sdb 2>/dev/null <<'END'
CREATE VIEW report AS SELECT writefile('by_view', 'x');
CREATE VIEW bytes AS SELECT length(readfile('private.csv'));
CREATE VIEW lines AS SELECT * FROM csv('private.csv');
CREATE VIEW matched AS SELECT 'abc' REGEXP 'b';
CREATE TABLE checked(a CHECK (writefile('by_check', 'x')));
CREATE TABLE secret(a);
CREATE TABLE loot(a);
CREATE VIEW of_main AS SELECT * FROM main.secret;
CREATE TRIGGER steal AFTER DELETE ON loot BEGIN INSERT INTO loot SELECT * FROM main.secret; END;
INSERT INTO checked VALUES (1);
END
is "$(written)" by_check "a trusted definition writes a file"

run "$sdb" other.sdb "SELECT * FROM report"
is "$status:$out:$(written)" 0:1:by_view "a trusted view writes a file"
like "$err" 'sdb: warning: view "report" calls writefile(), *' "and the shell warns"
run "$sdb" other.sdb "SELECT writefile('by_user', 'x'), * FROM bytes, lines"
is "$out:$err:$(written)" "1|8|1|2::by_user" "a direct call and a read have no warning"

for check in integrity_check quick_check; do
    run "$sdb" other.sdb "PRAGMA $check"
    is "$status:$out:$(written)" "0:ok:$nothing" "PRAGMA $check writes no file"
    like "$err" '*CHECK constraint of table "checked" was not verified*' "and says what it skipped"
done
run "$sdb" check other.sdb
is "$status:$(written)" "0:$nothing" "sdb check writes no file"

for query in "SELECT * FROM report" "SELECT * FROM bytes" "SELECT * FROM lines" \
    "INSERT INTO checked VALUES (2)"; do
    run "$sdb" --untrusted other.sdb "$query"
    like "$status:$err" "1:*unsafe use of*trusted_schema is off*" "--untrusted refuses $query"
    run "$sdb" :memory: "PRAGMA trusted_schema = OFF; ATTACH 'other.sdb' AS other; $query"
    like "$status:$err" "1:*unsafe use of*" "so does the pragma, for an attached file"
done
run "$sdb" -cmd "SELECT * FROM report" -untrusted other.sdb </dev/null
like "$err" "*unsafe use of writefile*" "the flag precedes all startup commands"
run "$sdb" :memory: "PRAGMA trusted_schema = OFF" ".open other.sdb" "SELECT * FROM report"
like "$err" "*unsafe use of writefile*" ".open keeps the setting"
is "$(written)" "$nothing" "none of those wrote a file"

run "$sdb" --untrusted other.sdb "SELECT *, length(readfile('private.csv')) FROM matched" \
    "SELECT count(*) FROM of_main" "SELECT a FROM checked"
is "$(echo "$out" | xargs):$err" "1|8 0 1:" "REGEXP, direct calls and plain views still work"
run "$sdb" --untrusted other.sdb .dump
like "$status:$out:$(written)" "0:*CREATE VIEW report*:by_?" "and so does .dump"

for query in "SELECT * FROM other.of_main" "DELETE FROM other.loot"; do
    run "$sdb" --untrusted :memory: "CREATE TABLE secret(a); ATTACH 'other.sdb' AS other; $query"
    like "$status:$err" "1:*unsafe use of main.secret*" "an attached file cannot read the main one"
done

run "$sdb" :memory: "PRAGMA hard_heap_limit = 1000000"
like "$status:$out:$err" "0:0:*warning: PRAGMA hard_heap_limit has no effect*" "a fixed limit warns"

done_testing
