#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# small_disk.sh: the shell fills a small disk with data, and a deletion makes it usable again.
. "${srcdir:-.}/tests/lib/tap.sh"

mkdir small
if ! unshare -rm mount -t tmpfs tmpfs small 2>/dev/null; then
    skip "cannot mount a small file system"
    done_testing
fi
{
    echo ".bail off"
    echo "CREATE TABLE t(a);"
    yes "INSERT INTO t SELECT hex(randomblob(150)) FROM generate_series(1, 200);" | head -n 600
    echo "SELECT count(*) * 300 > 24e6 FROM t;"
    echo "DELETE FROM t;"
    echo "VACUUM;"
    echo "INSERT INTO t VALUES (zeroblob(5000000));"
    echo "SELECT count(*) FROM t;"
} >fill.sql
# shellcheck disable=SC2016 # the inner shell expands it
run unshare -rm sh -c 'mount -t tmpfs -o size=32m tmpfs small &&
    "$1" small/t.sdb <fill.sql' sh "$sdb"
like "$err" "*No space left*" "the rows do not all fit"
is "$(echo "$out" | sed -n 1p)" 1 "most of the disk holds data"
is "$(echo "$out" | sed -n 2p)" 1 "after a deletion, the same connection writes again"

head -n 602 fill.sql >first.sql
{
    echo "DELETE FROM t WHERE rowid < 10000;"
    tail -n 4 fill.sql
} >second.sql
# shellcheck disable=SC2016 # the inner shell expands it
run unshare -rm sh -c 'mount -t tmpfs -o size=32m tmpfs small &&
    "$1" small/t.sdb <first.sql 2>/dev/null; "$1" small/t.sdb <second.sql' sh "$sdb"
is "$status:$out$err" 0:1 "so does the next process"

# An index on random text makes a page dirty for nearly each row.
add="INSERT INTO t(k, v) SELECT hex(randomblob(24)), randomblob(300) FROM generate_series"
# recovers ENGINE MIB RESTARTS REMEDY: fills a disk, and then runs the lines of REMEDY.
recovers()
{
    {
        echo ".bail off"
        echo "CREATE TABLE t(id INTEGER PRIMARY KEY, k, v) $1; CREATE INDEX i ON t(k);"
        yes "$add(1, 100);" | head -n $(($2 * 30))
        yes "$add(1, 3);" | head -n 100
    } >first.sql
    printf '.bail on\n%s\n%s\n' "$4" "$add(1, 100); SELECT 'freed';" >second.sql
    if [ "$3" = no ]; then
        cat second.sql >>first.sql
        : >second.sql
    fi
    # shellcheck disable=SC2016 # the inner shell expands it
    run unshare -rm sh -c 'mount -t tmpfs -o "size=$2m" tmpfs small &&
        "$1" small/t.sdb <first.sql; "$1" small/t.sdb <second.sql' sh "$sdb" "$2"
    like "$out:$err" "freed:*No space left*" \
        "$(echo "$4" | head -n 1 | cut -c 1-25) frees $2 MiB (${1:-B+tree}, restart: $3)"
}
batches=$(yes "DELETE FROM t WHERE id IN (SELECT id FROM t ORDER BY id LIMIT 20);" | head -n 100)
for engine in "" "ENGINE = LSM"; do
    for restarts in no yes; do
        recovers "$engine" 9 $restarts "$batches"
        recovers "$engine" 4 $restarts "DELETE FROM t;"
        recovers "$engine" 5 $restarts "DROP TABLE t; CREATE TABLE t(k, v);"
        recovers "$engine" 7 $restarts "DROP INDEX i; VACUUM;"
    done
done

# on_disk MIB SQL...: runs each argument in a process of its own.
on_disk()
{
    # shellcheck disable=SC2016 # the inner shell expands it
    run unshare -rm sh -c 'mount -t tmpfs -o "size=$2m" tmpfs small && sdb=$1 && shift 2 &&
        for sql; do echo "$sql" | "$sdb" small/t.sdb; done' sh "$sdb" "$@"
}
rows="CREATE TABLE t(id INTEGER PRIMARY KEY, n, x);
    INSERT INTO t SELECT value, 1, hex(randomblob(50)) FROM generate_series(1, 85000);"
on_disk 32 "$rows" "UPDATE t SET x = lower(x);" "ALTER TABLE t DROP COLUMN n;" \
    "SELECT count(*) FROM t WHERE x = lower(x);"
is "$out$err" 85000 "9 MiB are inserted, updated and altered on a disk of 32 MiB"
on_disk 36 "$rows" "CREATE INDEX i ON t(x);" "SELECT count(*) FROM t INDEXED BY i WHERE x > '';"
is "$out$err" 85000 "and indexed on one of 36 MiB"

# both ROWS: a transaction that adds to two files.
both()
{
    printf 'BEGIN;'
    for file in main u; do
        printf 'INSERT INTO %s.t SELECT hex(randomblob(60)) FROM generate_series(1, %s);' $file "$1"
    done
    echo "COMMIT;"
}
attach="ATTACH 'small/u.sdb' AS u;"
for disk in 5:60 6:60 8:60 16:3000; do
    on_disk "${disk%:*}" "$attach CREATE TABLE t(k); CREATE INDEX i ON t(k);
        CREATE TABLE u.t(k); CREATE INDEX u.i ON t(k);" \
        "$(printf '.bail off\n%s\n' "$attach"; yes "$(both "${disk#*:}")" | head -n $((
            ${disk%:*} * 2000 / ${disk#*:})))
        SELECT count(*) > 0 AND count(*) = (SELECT count(*) FROM u.t) FROM main.t;" \
        "$attach DROP TABLE main.t; DROP TABLE u.t; SELECT 'dropped';"
    like "$(echo "$out" | tr '\n' ' '):$err" "1 dropped :*No space left*" \
        "attached files fill the disk together, and stay equal (MiB:rows $disk)"
    is "$(echo "$err" | grep -vc 'this change needs')" 0 "each refusal precedes the decision"
done
done_testing
