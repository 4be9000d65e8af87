#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# semantics7.sh: the marks of semantics version 7, and the full-text data of a file from before it.
. "${srcdir:-.}/tests/lib/tap.sh"

copy() { # NAME
    rm -rf t.sdb*
    cat "$top/tests/golden/$1.sdb" >t.sdb
}

gives() { # ROWS DESCRIPTION ARGUMENT...
    rows=$1 description=$2
    shift 2
    run "$sdb" t.sdb "$@"
    is "$status:$(printf '%s' "$out$err" | tr '\n' ' ')" "0:$rows" "$description"
}

search() { # TABLE QUERY
    case $1 in c) column=c_text ;; *) column=$1 ;; esac
    echo "SELECT coalesce(group_concat(rowid), 'none') FROM $1 WHERE $column MATCH '$2'"
}

day="SELECT rowid FROM event WHERE date(at, shift) = '2024-05-02'"
local_time="INSERT INTO event VALUES ('2024-05-01 10:00', 'localtime')"
version="SELECT quote(version) FROM fts5_unicode('stored')"

copy semantics7
for table in stored stored4; do
    gives "none 3 3" "$table has SQLite's terms" "$(search $table great)" \
        "$(search $table 'great*')" "$(search $table 30000000000000004)"
done
gives "'6.1' 1 ok" "the file is sound" "$version" "$day" "PRAGMA integrity_check"
like "$("$sdb" t.sdb "EXPLAIN QUERY PLAN $day")" "*event_day*" "a query reads a marked index"
run "$sdb" t.sdb "$local_time"
like "$status:$err" "1:*non-deterministic*CHECK*" "a marked table refuses local time"
run "$sdb" t.sdb "PRAGMA ignore_check_constraints = ON; $local_time"
like "$status:$err" "1:*non-deterministic*index*" "and so does a marked index"
run "$sdb" upgrade --dry-run t.sdb
is "$out" "all tables have the current format" "nothing awaits a migration"

copy semantics6
for table in c stored stored4 external; do
    gives 2 "$table can be searched before the migration" --readonly "$(search $table clock)"
    run "$sdb" t.sdb --readonly "$(search $table 123456)"
    like "$status:$err" "1:*could miss row 1*REINDEX*" "but not for digits"
done
gives "3 3" "unless no real has changed" --readonly "$(search exact 5)" "$(search orphan 5)"
gives ok "old terms are no damage" --readonly "PRAGMA integrity_check"
ok "and the file is unchanged" cmp t.sdb "$top/tests/golden/semantics6.sdb"

for table in c stored stored4 external; do
    gives "2 none 4" "$table has the current terms after it" "$(search $table 123456)" \
        "$(search $table 12346)" "$(search $table 1000000000000000)"
done
gives "1 none" "content that was not indexed stays so" "$(search external 30000000000000004)" \
    "$(search external omitted)"
gives "NULL 3 1 ok" "the migration keeps the version of Unicode" "$version" \
    "$(search stored great)" "$day" "PRAGMA integrity_check"
gives "" "an unmarked index accepts local time" "$local_time"
run "$sdb" upgrade --dry-run t.sdb
is "$out" "all tables have the current format" "nothing is left"

for table in external contentless; do
    gives none "the delete command removes a row with a real from $table" \
        "INSERT INTO $table($table, rowid, note, x) SELECT 'delete', * FROM c WHERE id < 5" \
        "$(search $table '0 OR 1* OR 3* OR 5')"
done

copy semantics6
gives "2 2" "a migration in a transaction can be rolled back" "PRAGMA query_only = ON" BEGIN \
    "PRAGMA query_only = OFF" "DELETE FROM event" "$(search stored 123456)" ROLLBACK \
    "$(search stored 123456)"
done_testing
