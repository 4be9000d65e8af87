#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sdb upgrade, and text dumps of files whose rows collide under the current rules.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

for name in times1 times2 times3; do cat "$top/tests/golden/$name.sdb" >"$name.sdb"; done
cat "$top/tests/sql/func/semantics0_kept.db" >kept.sdb

run "$sdb" upgrade --dry-run times3.sdb
like "$status:$out" '0:table "r": TIMESTAMP keys*would upgrade 6 tables' "lists what is pending"
ok "and changes nothing" cmp times3.sdb "$top/tests/golden/times3.sdb"
run "$sdb" upgrade --dry-run --explain times3.sdb
like "$out" "*(timestamp_keys)*written by*(stored_results)*migrated by*" "explains each format"
run "$sdb" upgrade --json kept.sdb
like "$out" '{"upgraded":true,"tables":?{"table":"parent","changes":?"stored_results"?}*' \
    "reports in JSON"
run "$sdb" upgrade times3.sdb
like "$status:$out" '0:*upgraded 6 tables' "migrates"
run "$sdb" upgrade times3.sdb
is "$status:$out" "0:all tables have the current format" "once"
run "$sdb" upgrade missing.sdb
is "$status" 1 "refuses a missing file"

for name in copied piped; do cat "$top/tests/sql/func/semantics0.db" >"$name.sdb"; done
printf 'a\n8\n9\n' >rows.csv
run "$sdb" copied.sdb "CREATE TABLE other(a); CREATE TRIGGER copy AFTER INSERT ON other
    BEGIN INSERT INTO clash(x) VALUES (new.a); END" "COPY other FROM 'rows.csv' (HEADER)" \
    "SELECT count(*) FROM clash WHERE x > 7"
is "$status:$out" 0:2 "an import follows the migration"
run sh -c 'cat rows.csv | "$0" piped.sdb "$1"' "$sdb" \
    "INSERT INTO price(x) SELECT a FROM read_csv('/dev/stdin'); SELECT count(*) FROM price"
is "$status:$out" 0:5 "a pipe is read once"
is "$("$sdb" upgrade --dry-run piped.sdb | grep -c price)" 0 "and its table is migrated"

for name in times1 times2; do
    "$sdb" --readonly "$name.sdb" .dump >"$name.sql"
    run "$sdb" "loaded-$name.sdb" ".read $name.sql"
    like "$status:$err" "0:*is loaded as part of a dump*" "the dump of $name loads, with a warning"
    is "$("$sdb" "loaded-$name.sdb" .dump | sort)" "$(sort "$name.sql")" "with all its rows"
done

run "$sdb" upgrade times1.sdb
like "$status:$err" "1:*has duplicate keys*" "names keys that are now equal"
run "$sdb" upgrade --dry-run times1.sdb
like "$out" 'table "twice": duplicate keys?table "clash": duplicate keys?would upgrade 2 tables' \
    "and migrates the other tables"
"$sdb" times1.sdb .dump | "$sdb" again.sdb
is "$("$sdb" again.sdb .dump | sort)" "$(sort times1.sql)" "a dump loads after that too"
done_testing
