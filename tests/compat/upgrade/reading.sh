#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# An earlier release writes a file. This one reads it and writes to it, and the earlier one still
# opens it. SDB_PREVIOUS is that release's sdb program, and SDB_PREVIOUS_VERSION its version.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

old=${SDB_PREVIOUS:?}
version=${SDB_PREVIOUS_VERSION:?}
files=old.sdb

# still_opens FILE WHAT
still_opens()
{
    run "$old" "$1" "PRAGMA integrity_check"
    is "$status:$out$err" 0:ok "$version checks $1 after $2"
}

# succeeds ARGUMENT...
succeeds()
{
    run "$sdb" "$@"
    is "$status" 0 "$(printf 'sdb %.70s' "$*" | head -n 1)"
    [ "$status" = 0 ] || echo "# $err"
}

"$old" old.sdb <"$top/tests/compat/schema.sql" >/dev/null
run "$old" old.sdb "
    CREATE TABLE reading(at TIMESTAMP PRIMARY KEY, v REAL, active BOOLEAN) STRICT;
    CREATE TABLE tick(at TIMESTAMP, n INT, PRIMARY KEY (at, n)) STRICT, WITHOUT ROWID;
    CREATE TABLE note(body TEXT);
    INSERT INTO reading VALUES ('2024-05-01 10:00:00.000', 1, 1), ('2024-05-01 11:00:00', 2, 0);
    INSERT INTO tick SELECT at, 1 FROM reading;
    CREATE TABLE chosen(a TIMESTAMP, b TIMESTAMP, same INT AS (nullif(a, b) IS NULL)) STRICT;
    CREATE INDEX chosen_same ON chosen(nullif(a, b));
    INSERT INTO chosen VALUES ('2024-05-01 10:00:00', '2024-05-01 10:00:00.0');
    CREATE TABLE member(name TEXT, active BOOLEAN) STRICT;
    CREATE UNIQUE INDEX member_active ON member(lower(name)) WHERE active = 1;
    INSERT INTO member VALUES ('Ann', 1)"
is "$status:$err" 0: "$version writes the tables"
ok "and a keyspace" "$old" kv put old.sdb plain key value
case $version in
0.1.0 | 0.2.0) ;;
*)
    files="$files models.sdb"
    cp "$top/tests/compat/models.sql" models.sql
    sed '/violates a stored constraint/,$d' "$top/tests/compat/models_change.sql" >change.sql
    if [ "$version" = 0.3.0 ]; then
        sed -i '/From 0.4.0 on/,$d' models.sql
        sed -i '/^UPDATE readings/,$d' change.sql
    elif [ "$version" = 0.4.0 ]; then
        sed -i '/From 0.5.0 on/,$d' models.sql
        sed -i '/^INSERT INTO waves/,$d' change.sql
    fi
    run "$old" models.sdb ".read models.sql"
    is "$status:$err" 0: "$version writes the data models"
    ;;
esac

for file in $files; do
    before=$("$old" "$file" "PRAGMA schema_version")
    succeeds "$file" "SELECT 1" .tables .schema .dump "PRAGMA integrity_check"
    succeeds check "$file"
    succeeds stat "$file"
    succeeds kinds "$file"
    succeeds upgrade --dry-run "$file"
    succeeds export "$file" "$file.dump"
    succeeds backup "$file" "$file.copy"
    is "$("$sdb" "$file" "PRAGMA schema_version")" "$before" "reads leave the schema of $file alone"
    still_opens "$file" reads
    still_opens "$file.copy" "a backup"
done

run "$sdb" old.sdb "SELECT v FROM reading WHERE at = '2024-05-01 10:00:00'" \
    "SELECT count(*) FROM chosen WHERE nullif(a, b) IS NULL" \
    "SELECT name FROM member WHERE active = 1 AND lower(name) = 'ann'"
is "$(echo "$out$err" | tr '\n' ' ')" "1.0 1 Ann " "queries have the current results"
run "$sdb" old.sdb "EXPLAIN QUERY PLAN SELECT * FROM tick WHERE at = '2024-05-01 10:00:00'" \
    "EXPLAIN QUERY PLAN SELECT * FROM member WHERE active = 1 AND lower(name) = 'ann'"
like "$out" "*SEARCH tick*SEARCH member*member_active*" "and search the old keys"

succeeds old.sdb "INSERT INTO note VALUES ('x');
    INSERT INTO tick VALUES ('2024-05-02 00:00:00.0', 1);
    INSERT INTO reading VALUES ('2024-05-01 10:00:00', 3, 1) ON CONFLICT DO UPDATE SET v = 3;
    DELETE FROM tick WHERE at = '2024-05-01 10:00:00'; CREATE INDEX reading_v ON reading(v, at);
    ALTER TABLE tick ADD more TEXT; ALTER TABLE reading RENAME TO readings"
succeeds kv put old.sdb plain other value
case $version in
0.1.0 | 0.2.0) ;; # they computed expressions on typed columns differently
*)
    succeeds old.sdb "INSERT INTO member VALUES ('Bob', 1); UPDATE people SET age = age + 1;
        ALTER TABLE chosen RENAME TO choices"
    succeeds models.sdb ".read change.sql"
    still_opens models.sdb writes
    ;;
esac
still_opens old.sdb writes
is "$("$old" old.sdb "SELECT sum(v), (SELECT count(*) FROM tick) FROM readings")" "5.0|2" \
    "$version reads the new rows"

succeeds upgrade old.sdb
run "$sdb" upgrade --dry-run --json old.sdb
is "$out" '{"upgraded":false,"tables":[]}' "nothing is pending after an upgrade"
run "$sdb" old.sdb "PRAGMA integrity_check"
is "$out$err" ok "and the file is sound"
done_testing
