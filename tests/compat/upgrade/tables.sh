#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# tables.sh: the tables of a release are read without a change, and migrated by the first statement
# that can write. The latest release refuses the result, whose indexes it could damage.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

old=${SDB_PREVIOUS:?}
version=${SDB_PREVIOUS_VERSION:?}
files=old.sdb
compat=$top/tests/compat
# shellcheck source=tests/compat/release_lib.sh
. "$compat/release_lib.sh"

# is_refused FILE WHAT
is_refused()
{
    [ "$version" = "$(latest_release)" ] || return 0
    run "$old" "$1" "PRAGMA integrity_check"
    like "$status:$out$err" "1:*use a newer sdb" "$version refuses $1 after $2"
}

# succeeds ARGUMENT...
succeeds()
{
    run "$sdb" "$@"
    is "$status" 0 "$(printf 'sdb %.70s' "$*" | head -n 1)"
    [ "$status" = 0 ] || echo "# $err"
}

# dumped_lines ARGUMENT...: a checksum of the dump. An outdated table may ask for exceptions.
dumped_lines()
{
    "$sdb" "$@" .dump | grep -v '^PRAGMA loading_dump' | sort | cksum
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
    # Each release ran the script up to the first part that needs the next one.
    next=$(awk -v version="$version" 'is_next { print $1; exit } { is_next = $1 == version }' \
        "$compat/releases.txt")
    sed "/From ${next:-none} on/,\$d" "$compat/models.sql" >models.sql
    run "$old" models.sdb ".read models.sql"
    is "$status:$err" 0: "$version writes the data models"
    ;;
esac

# expect_answers WHAT OPTION...
expect_answers()
{
    what=$1
    shift
    run "$sdb" "$@" old.sdb "SELECT v FROM reading WHERE at = '2024-05-01 10:00:00'" \
        "SELECT count(*) FROM chosen WHERE nullif(a, b) IS NULL AND same" \
        "SELECT name FROM member WHERE active = 1 AND lower(name) = 'ann'" \
        "SELECT count(*) FROM tick WHERE at = '2024-05-01 10:00:00'"
    is "$(echo "$out$err" | xargs)" "1.0 1 Ann 1" "queries have the current results $what"
}

before=$(cksum ./*.sdb)
expect_answers "without a migration" --readonly
for file in $files; do
    succeeds --readonly "$file" "SELECT 1" .tables .schema "PRAGMA integrity_check"
    dumped_lines --readonly "$file" >"$file.lines"
    succeeds check "$file"
    succeeds stat "$file"
    succeeds kinds "$file"
    succeeds upgrade --dry-run "$file"
    succeeds export "$file" "$file.dump"
done
is "$(cksum ./*.sdb)" "$before" "reading changes no byte"

for file in $files; do
    succeeds "$file" "SELECT 1"
    run "$sdb" upgrade --dry-run --json "$file"
    is "$out" '{"upgraded":false,"tables":[]}' "the first statement migrates $file"
    is "$(dumped_lines "$file")" "$(cat "$file.lines")" "and keeps its rows"
    run "$sdb" "$file" "PRAGMA integrity_check" # which can also free the blocks of old indexes
    is "$out$err" ok "it is sound"
    before=$(cksum "$file")
    succeeds "$file" "SELECT 1"
    is "$(cksum "$file")" "$before" "and is not written again"
    is_refused "$file" "the migration"
done
expect_answers "after the migration"
run "$sdb" old.sdb "EXPLAIN QUERY PLAN SELECT * FROM tick WHERE at = '2024-05-01 10:00:00'" \
    "EXPLAIN QUERY PLAN SELECT * FROM member WHERE active = 1 AND lower(name) = 'ann'"
like "$out" "*SEARCH tick*SEARCH member*member_active*" "and search the keys"

succeeds old.sdb "INSERT INTO note VALUES ('x');
    INSERT INTO tick VALUES ('2024-05-02 00:00:00.0', 1);
    INSERT INTO reading VALUES ('2024-05-01 10:00:00', 3, 1) ON CONFLICT DO UPDATE SET v = 3;
    DELETE FROM tick WHERE at = '2024-05-01 10:00:00'; CREATE INDEX reading_v ON reading(v, at);
    ALTER TABLE tick ADD more TEXT; ALTER TABLE reading RENAME TO readings"
succeeds kv put old.sdb plain other value
succeeds old.sdb "INSERT INTO member VALUES ('Bob', 1); UPDATE people SET age = age + 1;
    ALTER TABLE chosen RENAME TO choices"
is_refused old.sdb writes
run "$sdb" old.sdb "SELECT sum(v), (SELECT count(*) FROM tick) FROM readings" \
    "PRAGMA integrity_check"
is "$(echo "$out$err" | xargs)" "5.0|2 ok" "writes are stored, and the file is sound"
done_testing
