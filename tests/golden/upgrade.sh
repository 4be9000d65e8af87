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
cat "$top/tests/golden/nocase1.sdb" >nocase.sdb
cat "$top/tests/sql/func/semantics0.db" >equal.sdb
"$sdb" upgrade equal.sdb >/dev/null 2>&1
for name in times3 nocase kept equal; do "$sdb" upgrade --dry-run --explain "$name.sdb"; done |
    awk -F': ' '/^[^ ].* \(.*\)$/ { sub(/.*\(/, ""); sub(/\)/, ""); row = $0 }
        /^  / { row = row " | " $2 } /^  migrated/ { print row }' | sort -u >explained
is "$(cat explained)" "$(tr -d '`' <"$top/docs/format/versions.md" |
    sed -n 's/^| [^|]* | \([a-z]*_[a-z]* | .*\) |$/\1/p' | sort)" \
    "explains each format as the manual does"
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
is "$status:$out" 0:2 "an import migrates the tables of its triggers"
run sh -c 'cat rows.csv | "$0" piped.sdb "$1"' "$sdb" \
    "INSERT INTO price(x) SELECT a FROM read_csv('/dev/stdin'); SELECT count(*) FROM price"
is "$status:$out" 0:5 "a pipe is read once"
is "$("$sdb" upgrade --dry-run piped.sdb | grep -c price)" 0 "and its table is migrated afterwards"

for name in times1 times2; do
    "$sdb" "$name.sdb" .dump >"$name.sql"
    run "$sdb" "loaded-$name.sdb" ".read $name.sql"
    like "$status:$err" "0:*is loaded as part of a dump*" "the dump of $name loads, with a warning"
    is "$("$sdb" "loaded-$name.sdb" .dump | sort)" "$(sort "$name.sql")" "with all its rows"
done

run "$sdb" upgrade times1.sdb
like "$status:$err" "1:*'clash' has equal primary keys*" "names keys that are now equal"
run "$sdb" upgrade --dry-run times1.sdb
like "$out" 'table "twice": duplicate keys?table "clash": TIMESTAMP keys?would upgrade 2 tables' \
    "and migrates the other tables"
"$sdb" times1.sdb .dump | "$sdb" again.sdb
is "$("$sdb" again.sdb .dump | sort)" "$(sort times1.sql)" "a dump loads after that too"
done_testing
