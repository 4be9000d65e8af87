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
done_testing
