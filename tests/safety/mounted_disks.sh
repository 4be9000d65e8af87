#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# mounted_disks.sh: real file systems that fill up or become read-only. It mounts them in a mount
# namespace of its own, which needs root.
if [ -z "${SDB_OWN_MOUNTS:-}" ] && unshare -m true 2>/dev/null; then
    SDB_OWN_MOUNTS=yes exec unshare -m sh "$0"
fi
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

mkdir disk
if [ -z "${SDB_OWN_MOUNTS:-}" ] || ! mount -t tmpfs -o size=4m tmpfs disk; then
    skip "cannot mount a file system"
    done_testing
fi

inserts()
{
    yes "INSERT INTO t SELECT randomblob(500) FROM generate_series(1, $2);" | head -n "$1"
}

# between COMMAND: has the shell run a command between two statements.
between()
{
    printf '.once "|cat >/dev/null; %s"\nSELECT 1;\n' "$1"
}

# Another program fills the disk, since a database that does so itself can still be closed.
"$sdb" disk/a.sdb "CREATE TABLE t(a)"
{
    inserts 3 100
    between "cat /dev/zero >disk/filler 2>&-; true"
    inserts 100 100
} | "$sdb" disk/a.sdb 2>errors
like "$(cat errors)" "*No space left on device*" "a full disk is named"
ok "the log could not be checkpointed" test -d disk/a.sdb-wal
run "$sdb" disk/a.sdb "SELECT count(*) FROM t"
rows=$out
ok "the database can be read" test "$status" -eq 0 -a "$rows" -ge 100
run "$sdb" backup disk/a.sdb copy.sdb
is "$status:$("$sdb" copy.sdb "SELECT count(*) FROM t")" "0:$rows" "and backed up"
run "$sdb" export disk/a.sdb all.dump
is "$status" 0 "and exported"
mount -o remount,ro disk
is "$("$sdb" --readonly disk/a.sdb "SELECT count(*) FROM t")" "$rows" "also on a read-only disk"
mount -o remount,rw,size=32m disk
is "$("$sdb" disk/a.sdb "INSERT INTO t VALUES(1); SELECT count(*) - 1 FROM t")" "$rows" \
    "with room it can be written again"
umount disk

truncate -s 32M ext4.image
if mkfs.ext4 -q -m 25 ext4.image >/dev/null 2>&1 && mount -o loop ext4.image disk 2>/dev/null; then
    "$sdb" disk/a.sdb "CREATE TABLE t(a); $(inserts 1 100)"
    fallocate -l "$(($(stat -f -c '%a * %S' disk) + 65536))" disk/filler
    is "$(stat -f -c %a disk)" 0 "ext4 has only root's reserve left"
    run "$sdb" disk/a.sdb "$(inserts 1 1000) DROP TABLE t; CREATE TABLE t(a)"
    is "$status:$err" 0: "root can use it"
    inserts 200 100 | "$sdb" disk/a.sdb 2>errors
    like "$(cat errors)" "*this change needs*" "until that is full too"
    run "$sdb" disk/a.sdb "DROP TABLE t"
    is "$status:$err" 0: "and can then free it"
    umount disk
else
    skip "cannot mount ext4"
fi

truncate -s 128M image
if ! mkfs.btrfs -q image >/dev/null 2>&1 || ! mount -o loop image disk 2>/dev/null; then
    skip "cannot mount btrfs"
    done_testing
fi
for level in $(test_count NORMAL 'NORMAL FULL'); do
    {
        echo ".bail off"
        echo "PRAGMA synchronous = $level; CREATE TABLE t(a);"
        inserts 20 1
        between "for i in 1 2 3; do sync -f disk; cat /dev/zero >>disk/filler; done 2>&-; true"
        inserts 3000 1
        between "rm disk/filler; sync -f disk"
        echo "INSERT INTO t VALUES('last');"
    } >script
    "$sdb" "disk/$level.sdb" <script 2>"$level.errors"
    refused=$(grep -c 'No space left on device' "$level.errors")
    ok "btrfs, $level: commits are refused when it is full" test "$refused" -gt 0
    is "$("$sdb" "disk/$level.sdb" "SELECT count(*), sum(a = 'last') FROM t" | tr '\t|' '  ')" \
        "$((3021 - refused)) 1" "btrfs, $level: the others are kept, and the handle carries on"
done
umount disk
done_testing
