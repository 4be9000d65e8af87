#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# output_files.sh: files that the program writes are as private as the database, and are whole or
# absent when a write fails.
. "${srcdir:-.}/tests/lib/tap.sh"

umask 022
"$sdb" t.sdb "CREATE TABLE t AS SELECT randomblob(500) AS a FROM generate_series(1, 1500)"
"$sdb" t.sdb "SELECT hex(a) FROM t" | "$sdb" import t.sdb k - --format lines >/dev/null
formats="csv tsv jsonl txt dump"
all=dump
if "$sdb" export t.sdb probe.sqlite >/dev/null 2>&1; then all="dump sqlite"; fi

# ---- permissions --------------------------------------------------------------------------------
# modes MODE: the distinct permissions of every kind of copy of a database with that mode
modes()
{
    chmod "$1" t.sdb
    mkdir "$1"
    "$sdb" export t.sdb k "$1/k.csv"
    for ending in $all; do "$sdb" export t.sdb "$1/all.$ending"; done
    "$sdb" t.sdb ".once $1/dump.sql" .dump ".output $1/rows" "SELECT 1" ".backup $1/backup.sdb"
    "$sdb" restore "$1/backup.sdb" "$1/restored.sdb"
    "$sdb" t.sdb "VACUUM INTO '$1/vacuumed.sdb'"
    for ending in $all; do "$sdb" import "$1/from-$ending.sdb" "$1/all.$ending"; done
    [ "$all" = dump ] || "$sdb" backup "$1/all.sqlite" "$1/converted.sdb"
    stat -c %a "$1"/* | sort -u >modes
}
for mode in 644 640 600; do
    modes "$mode" >/dev/null
    is "$(cat modes)" "$mode" "copies of a database of mode $mode"
done
run "$sdb" t.sdb ".once 644/dump.sql" .dump "export k 644/k.csv --force"
is "$(stat -c %a 644/dump.sql 644/k.csv | sort -u)" 600 "a public file is narrowed when replaced"
chmod 600 t.sdb
"$sdb" t.sdb "SELECT writefile('written.txt', 'text')" >/dev/null
is "$(stat -c %a written.txt)" 600 "writefile() creates a file as private as the database"
run "$sdb" t.sdb ".once 644/rows" "SELECT 1" ".save 644/vacuumed.sdb"
"$sdb" restore 600/backup.sdb 644/restored.sdb --force >/dev/null
"$sdb" backup t.sdb 644/backup.sdb --incremental >/dev/null
for file in rows vacuumed.sdb restored.sdb backup.sdb; do
    is "$(stat -c %a "644/$file")" 600 "and so is $file"
done
run "$sdb" import 644/from-dump.sdb more 600/k.csv
is "$status:$(stat -c %a 644/from-dump.sdb)" 0:644 "an import keeps the mode of a database in use"
"$sdb" public.sdb "CREATE TABLE p(a)" ".output early.txt" "ATTACH 't.sdb' AS a" \
    "SELECT count(*) FROM a.t" ".once late.txt" "SELECT writefile('late.bin', a) FROM a.t LIMIT 1"
is "$(stat -c %a early.txt late.txt late.bin | xargs)" "600 600 600" \
    "the shell's files are as private as an attached database"
"$sdb" t.sdb "ATTACH 'created.sdb' AS a; CREATE TABLE a.c AS SELECT 1; ATTACH 'public.sdb' AS b"
is "$(stat -c %a created.sdb public.sdb | xargs)" "600 644" "ATTACH narrows only a file it creates"
"$sdb" :memory: ".once rows.txt" "SELECT * FROM csv('600/k.csv')" ".once bytes.txt" \
    "SELECT length(readfile('600/k.csv'))" 2>/dev/null
is "$(stat -c %a rows.txt bytes.txt | xargs)" "600 600" "csv() and readfile() are sources too"
mkdir -m 755 directory
run "$sdb" t.sdb ".output directory"
run "$sdb" t.sdb "SELECT writefile('directory', 'x')"
is "$status:$(stat -c %a directory)" 1:755 "a directory is refused, and keeps its mode"
"$sdb" imported.sdb ".import --csv 600/k.csv k" 2>/dev/null
"$sdb" public.sdb ".import --csv 600/k.csv k" 2>/dev/null
is "$(stat -c %a imported.sdb public.sdb | xargs)" "600 644" ".import narrows only a new database"
if chgrp 54321 t.sdb 2>/dev/null; then
    chmod 640 t.sdb
    run "$sdb" export t.sdb group.dump
    is "$(stat -c %a:%g group.dump)" 640:54321 "a copy is in the database's group"
else
    skip "cannot change the group of a file"
fi
ln -s t.sdb link
run "$sdb" t.sdb ".output link"
like "$status:$err" "1:*link is the database itself; choose another file" \
    ".output does not truncate the database"

# ---- replacing a file that is not a database ----------------------------------------------------
"$sdb" export t.sdb k expected.csv >/dev/null
if command -v python3 >/dev/null; then
    echo old >locked.csv
    run python3 -c 'import fcntl, subprocess, sys
with open("locked.csv", "r+") as file:
    fcntl.lockf(file, fcntl.LOCK_EX)
    sys.exit(subprocess.call(sys.argv[1:]))' "$sdb" export t.sdb k locked.csv --force
    is "$status:$(cmp locked.csv expected.csv)" 0: "--force replaces a file that is locked"
else
    skip "locking a file needs python3"
fi
ln -s loop.csv loop.csv
run "$sdb" export t.sdb k loop.csv --force
is "$status:$(cmp loop.csv expected.csv)" 0: "--force replaces a symbolic link that loops"
echo old >unreadable.csv
chmod 0 unreadable.csv
# In a user namespace without a mapping, even root is subject to the permissions.
if unshare -U true 2>/dev/null; then enter="unshare -U"; else enter=; fi
# shellcheck disable=SC2086 # $enter is a command with its options, or nothing
run $enter "$sdb" export t.sdb k unreadable.csv --force
chmod 600 unreadable.csv
is "$status:$(cmp unreadable.csv expected.csv)" 0: "--force replaces a file that it cannot read"

# ---- failed writes ------------------------------------------------------------------------------
run "$sdb" t.sdb ".output /dev/full" ".print a" ".print b"
is "$status:$out:$err" "1::sdb: t.sdb: cannot write \"/dev/full\": No space left on device" \
    "a short output fails at its command"
run sh -c '"$0" t.sdb .dump >/dev/full' "$sdb"
like "$status:$err" "1:sdb: *cannot write to standard output: No space left on device" \
    "a dump to standard output"

# Each command runs in $limit, which lets it write 256 KiB into the folder "small".
mkdir small
if unshare -rm mount -t tmpfs tmpfs small 2>/dev/null; then
    limit='mount -t tmpfs -o size=256k tmpfs small'
    enter="unshare -rm"
    reason="No space left on device"
    chgrp "$(id -g)" t.sdb
else
    limit='ulimit -f 512'
    enter=
    reason="File too large"
fi

# fails FILE ARGUMENT...: the one message names FILE and the reason, and nothing is left.
fails()
{
    file=$1
    shift
    # shellcheck disable=SC2086 # $enter is a command with its options, or nothing
    run $enter sh -c "$limit"'; "$@"; echo "status $?"; ls -A small' sh "$sdb" "$@"
    like "$out:$(echo "$err" | wc -l):$err" "status 1:1:*$file*$reason*" "no space: $*"
}

fails small/o.sql --readonly t.sdb ".output small/o.sql" .dump
fails small/o.txt --readonly t.sdb ".once small/o.txt" "SELECT hex(a) FROM t"
fails small/o.txt --readonly t.sdb ".output small/o.txt" "scan k"
fails small/o.txt --readonly -box t.sdb ".once small/o.txt" "SELECT hex(a) FROM t"
for ending in $formats; do fails "small/k.$ending" export t.sdb k "small/k.$ending"; done
for ending in $all; do fails "small/all.$ending" export t.sdb "small/all.$ending"; done
fails small/b.sdb backup t.sdb small/b.sdb
fails small/r.sdb restore 600/backup.sdb small/r.sdb

# ---- closed descriptors -------------------------------------------------------------------------
"$sdb" t.sdb ".once closed.txt" "SELECT count(*) FROM t" "get k none" <&- >&- 2>&-
is "$(cat closed.txt)" 1500 "with descriptors 0 to 2 closed, a file gets only its own output"
run "$sdb" check t.sdb
like "$status:$out" "0:sound*" "and the database is intact"
done_testing
