#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# read_only.sh: a database that cannot be written can still be read, exported and backed up.
. "${srcdir:-.}/tests/lib/tap.sh"

# as_user COMMAND...: runs it subject to file permissions, which root otherwise overrides.
as_user()
{
    if [ "$(id -u)" -eq 0 ]; then
        setpriv --bounding-set -dac_override --inh-caps -dac_override "$@"
    else
        "$@"
    fi
}

# protected NAME: checks db/t.sdb, which cannot be written
protected()
{
    run as_user "$sdb" db/t.sdb "SELECT a FROM t" "get k x" .databases
    like "$status:$out:$err" "0:7*1*r/o:" "$1: the shell reads, without a notice"
    for command in "INSERT INTO t VALUES(8)" "put k y 2"; do
        run as_user "$sdb" db/t.sdb "$command"
        like "$status:$err" "1:*read*only*" "$1: refused: $command"
    done
    run as_user "$sdb" kv put db/t.sdb k y 2
    like "$status:$err" "1:*Permission denied*" "$1: a writing subcommand says why it fails"
    rm -f all.dump copy.sdb
    run as_user "$sdb" export db/t.sdb all.dump
    is "$status" 0 "$1: export"
    run as_user "$sdb" backup db/t.sdb copy.sdb
    is "$status:$("$sdb" kv get copy.sdb k x)" 0:1 "$1: backup"
}

mkdir db
"$sdb" db/t.sdb "CREATE TABLE t(a); INSERT INTO t VALUES(7)" "put k x 1"
chmod 444 db/t.sdb
if as_user test -r db/t.sdb 2>/dev/null && ! as_user sh -c ': >>db/t.sdb' 2>/dev/null; then
    protected "protected file"
    if script -qec true /dev/null >/dev/null 2>&1 </dev/null; then
        out=$(echo .quit | as_user env ASAN_OPTIONS=detect_leaks=0 HOME="$work" \
            XDG_STATE_HOME="$work" TERM=xterm script -qec "exec '$sdb' db/t.sdb" /dev/null)
        like "$out" "*db/t.sdb is not writable*read-only*" "a terminal gets a notice"
    else
        skip "there is no script(1) to make a terminal with"
    fi
    chmod 644 db/t.sdb
    chmod 555 db
    protected "protected folder"
    run as_user "$sdb" db/new.sdb "SELECT 1"
    like "$status:$err" "1:*Permission denied*" "a new database cannot be created there"
    chmod 755 db
else
    skip "file permissions do not apply here"
fi

mkdir full
if unshare -rm mount -t tmpfs tmpfs full 2>/dev/null; then
    cat >fill.sh <<'END'
mount -t tmpfs -o size=8m tmpfs full
"$1" full/t.sdb "CREATE TABLE t(a)"
yes "INSERT INTO t SELECT randomblob(5000) FROM generate_series(1, 20);" | "$1" full/t.sdb 2>filled
cat /dev/zero >full/rest 2>/dev/null
"$1" full/t.sdb "SELECT count(*) FROM t" >rows &&
    "$1" export full/t.sdb full.dump && "$1" backup full/t.sdb full.sdb &&
    "$1" full/t.sdb ".backup shell.sdb"
END
    run unshare -rm sh fill.sh "$sdb"
    is "$status:$err" 0: "a database that filled its disk is read, exported and backed up"
    ok "it has rows" test "$(cat rows)" -gt 0
    "$sdb" import dumped.sdb full.dump >/dev/null
    for copy in dumped.sdb full.sdb shell.sdb; do
        is "$("$sdb" "$copy" "SELECT count(*) FROM t")" "$(cat rows)" "$copy has all of them"
    done

    cat >crash.sh <<'END'
mount -t tmpfs -o size=8m tmpfs full
"$1" full/t.sdb "CREATE TABLE t(a)"
(printf '%s\n' "INSERT INTO t VALUES (1); BEGIN; INSERT INTO t VALUES (zeroblob(9000));" \
    '.shell kill -9 $PPID' | "$1" full/t.sdb) 2>/dev/null
cat /dev/zero >full/rest 2>/dev/null
"$1" full/t.sdb "SELECT count(*) FROM t"
rm full/rest
"$1" full/t.sdb "INSERT INTO t VALUES (zeroblob(9000)); SELECT sum(length(a)) FROM t"
END
    run unshare -rm sh crash.sh "$sdb"
    is "$status:$(echo "$out" | xargs):$err" "0:1 9001:" \
        "a full disk is read after a crash in the first large value"
else
    skip "cannot mount a small file system"
fi
done_testing
