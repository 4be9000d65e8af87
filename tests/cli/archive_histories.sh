#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# archive_histories.sh: the archive that a file remembers, restores across restores, what a restore
# says is missing, and incremental backups.
. "${srcdir:-.}/tests/lib/tap.sh"

put()
{
    put_file=$1 put_key=$2
    shift 2
    run "$sdb" kv put "$put_file" k "$put_key" x "$@"
}

# restore OPTION...: $keys is what the result has.
restore()
{
    rm -f r.sdb
    run "$sdb" restore base.sdb r.sdb "$@"
    keys=$(test ! -e r.sdb || "$sdb" kv scan r.sdb k | cut -f1 | xargs)
}

# put_unarchived FILE KEY: commits without the archive, as an earlier release did.
put_unarchived()
{
    "$sdb" archive forget "$1" >/dev/null && put "$1" "$2"
}

history_of()
{
    echo "$out" | sed 's/.*"history":"\([0-9a-f]*\)".*/\1/'
}

# ---- the file remembers -------------------------------------------------------------------------
put app.sdb a
cp app.sdb before.sdb
"$sdb" app.sdb --archive archive "SELECT 1" >/dev/null
ok "a read with --archive does not change the file" cmp app.sdb before.sdb
put app.sdb a --archive archive
"$sdb" backup app.sdb base.sdb >/dev/null
mkdir elsewhere
(cd elsewhere && "$sdb" kv put ../app.sdb k b x)
echo "put k c x" | "$sdb" app.sdb
restore --archive archive --json
is "$status:$keys" "0:a b c" "writers without the option use the archive, from any directory"
first=$(history_of)
run "$sdb" stat app.sdb --json
like "$out" '*"log_archive":"/*/archive","log_archive_warning":""*' "stat shows it"

cp app.sdb copy.sdb
put copy.sdb copied
like "$status:$err" "1:*not be archived*a copy, or has been moved*forget*" "a copy takes no commit"
put r.sdb tested
like "$status:$err" "1:*not be archived*" "nor does a restored one"
run "$sdb" copy.sdb "SELECT 1" </dev/null
is "$status:$err" 0: "a shell can read it"
run "$sdb" copy.sdb "CREATE TABLE t(a)" </dev/null
like "$status:$err" "1:*not be archived*" "but not write"
run "$sdb" --no-log copy.sdb "CREATE TABLE t(a)" </dev/null
like "$status:$err" "1:*not be archived*" "not even without a log"
restore --archive archive
is "$status:$keys" "0:a b c" "the copies have not reached the archive"
run "$sdb" archive forget copy.sdb
put copy.sdb quiet
is "$status:$err" "0:" "a file that has forgotten its archive takes commits"

# ---- histories ----------------------------------------------------------------------------------
rm app.sdb
"$sdb" restore base.sdb app.sdb --archive archive --until commit:4 >/dev/null
put app.sdb d
restore --archive archive
like "$status:$keys:$out" "0:a b d:*followed history*1 more*" "the latest history is followed"
restore --archive archive --history "$first"
is "$status:$keys" "0:a b c" "the abandoned one can be chosen"
restore --archive archive --until commit:5
like "$status:$keys:$err" "1::*two histories*--history $first*" "a commit of both is ambiguous"
restore --archive archive --history 0123456789abcdef
like "$status:$err" "1:*no history 0123456789abcdef*" "an unknown history is refused"
restore --archive archive --history 12
is "$status" 2 "and a malformed one"
"$sdb" restore base.sdb app.sdb --force >/dev/null
put app.sdb e
restore --archive archive --json
is "$status:$keys" "0:a e" "a restore of the backup alone starts a history too"

"$sdb" restore base.sdb test.sdb --archive archive >/dev/null
put test.sdb test1 --archive archive
put app.sdb f
restore --archive archive --json
is "$status:$keys" "0:a e f" "a test copy in the archive does not replace a database that goes on"
put test.sdb test2
restore --archive archive
like "$status:$err" "1:*two histories*at the same time*" "but if both go on, there is no default"
put app.sdb g

# ---- what is missing ----------------------------------------------------------------------------
restore --archive archive --json
latest=archive/$(history_of)
segment=$latest/0000000000000001.log
cp "$segment" whole
truncate -s -8 "$segment"
restore --archive archive
like "$status:$keys:$err" "1::*after commit 5*missing or corrupt*--until commit:5 --history*" \
    "a truncated last segment is noticed"
rm "$segment"
restore --archive archive
like "$status:$keys:$err" "1::*after commit 5*missing or corrupt*" "and a missing one"
restore --archive archive --partial
like "$status:$keys:$err" "0:a e f:*warning*" "--partial gives what there is"
cp whole "$segment"
restore --until 2999-01-01T00:00:00Z
like "$status:$keys:$err" "1::*no archive was given*" "a later time needs an archive"
restore --until commit:5
like "$status:$keys:$err" "1::*no archive was given*" "and so does a later commit"
mkdir empty
put other.sdb a --archive wrong
for folder in empty wrong; do
    restore --archive $folder
    like "$status:$keys:$err" "1::*has no log for the backup*" "the $folder archive is refused"
done
mv archive unmounted
put app.sdb h
like "$status:$err" "1:*missing or not writable*" "a writer without its archive is refused"
ok "and does not create it" test ! -e archive
put_unarchived app.sdb h
mv unmounted archive
for target in "" "--until=2999-01-01T00:00:00Z" "--until=commit:7"; do
    restore --archive archive ${target:+"$target"}
    like "$status:$keys:$err" "1::*gap after commit 6*not archived*" "its commit is missed $target"
done
ok "no unfinished file is left" test -z "$(ls ./*.part 2>/dev/null)"

# ---- a restored copy beside its original --------------------------------------------------------
mkdir clone && cd clone || exit 1
put app.sdb a --archive archive
"$sdb" backup app.sdb base.sdb >/dev/null
"$sdb" restore base.sdb clone.sdb --archive archive >/dev/null
"$sdb" backup clone.sdb clone-base.sdb >/dev/null
put app.sdb b
put clone.sdb cloned --archive archive
restore --archive archive
like "$status:$keys:$err" "1::*two histories*" "a commit after the restore is not taken as undone"
put app.sdb c
restore --archive archive
is "$status:$keys" "0:a b c" "the original is followed if it goes on"
mv clone-base.sdb base.sdb
restore --archive archive
like "$status:$keys:$err" "1::*cannot reach*later history*" "a backup of the copy cannot reach it"
restore --archive archive --partial
is "$status:$keys" "0:a cloned" "and gives the copy's history on request"
cd .. || exit 1

# scene NAME: continues in a new folder. Commit 2 is in the backup, and commit 3 in the archive.
scene()
{
    mkdir "$work/$1" && cd "$work/$1" || exit 1
    put app.sdb a --archive archive
    "$sdb" backup app.sdb base.sdb >/dev/null
    put app.sdb b
}

# ---- a rewritten file in the place of the original ----------------------------------------------
scene recovered
"$sdb" recover app.sdb new.sdb >/dev/null
rm app.sdb-archref && mv new.sdb app.sdb
restore --archive archive
is "$status:$keys:$err" "0:a b:" "a recovered file without a new commit hides nothing"
put app.sdb c
like "$status:$err" "1:*not be archived*recovered*new backup*" "its writer is refused"
put_unarchived app.sdb c
restore --archive archive
like "$status:$keys:$err" "1::*after commit 3*rewritten or replaced*new backup*" "and a restore"
restore --archive archive --until commit:3
is "$status:$keys:$err" "0:a b:" "an earlier target is still reached"
put app.sdb d --archive archive
rm base.sdb && "$sdb" backup app.sdb base.sdb >/dev/null
put app.sdb e
restore --archive archive
is "$status:$keys:$err" "0:a b c d e:" "a new backup is rolled forward"

scene recovered-and-lost
"$sdb" recover app.sdb new.sdb >/dev/null
put new.sdb c --archive archive
put new.sdb d
rm app.sdb new.sdb
restore --archive archive
like "$status:$keys:$err" "1::*recovered*--history*" "a recovered file may lack data of the backup"
history=$(printf '%s\n' "$err" | grep -o -- '--history [0-9a-f]*' | head -n 1)
# shellcheck disable=SC2086 # an option and its value
restore --archive archive $history
is "$status:$keys" "0:a b c d" "so its commits are replayed only on request"

scene dumped
"$sdb" app.sdb .dump 2>/dev/null | "$sdb" new.sdb
mv new.sdb app.sdb
put app.sdb c
like "$status:$err" "1:*not be archived*replaced*" "the writer of a loaded dump is refused"
put_unarchived app.sdb c
restore --archive archive
like "$status:$keys:$err" "1::*another database now*--partial*" "a restore is refused"
restore --archive archive --partial
is "$status:$keys" "0:a b" "unless it may be partial"
rm app.sdb
put app.sdb z --archive archive
restore --archive archive
like "$status:$keys:$err" "1::*another database now*" \
    "a new database that is archived from its start has that effect too"

# ---- a backup of an abandoned history -----------------------------------------------------------
scene abandoned
put app.sdb undone
"$sdb" backup app.sdb late.sdb >/dev/null
rm app.sdb && "$sdb" restore base.sdb app.sdb --archive archive --until commit:3 >/dev/null
put app.sdb c
restore --archive archive
is "$status:$keys:$err" "0:a b c:" "a backup from before the fork reaches the later history"
mv late.sdb base.sdb
restore --archive archive
like "$status:$keys:$err" '1::*cannot reach*later history*--until commit:4*--partial' \
    "one from after it is refused"
restore --archive archive --json --partial
like "$keys:$out:$err" 'a b undone:*"log_ends_early":true*warning*cannot reach*later history*' \
    "or restored with --partial and a warning"
restore --archive archive --until commit:4
is "$status:$keys:$err" "0:a b undone:" "or without one if its commit is asked for"
rm base.sdb && "$sdb" backup app.sdb base.sdb >/dev/null
restore --archive archive
is "$status:$keys:$err" "0:a b c:" "a backup of the later history is restored"

scene unknown-fork
put app.sdb undone
"$sdb" restore base.sdb live.sdb --archive archive --until commit:3 >/dev/null
put_unarchived live.sdb c
put live.sdb d --archive archive
restore --archive archive
like "$status:$err" "1:*may have undone*new backup*--until commit:4*" \
    "advice that may lead to undone commits says so"
restore --archive archive --partial
like "$status:$err" "0:*warning*may have undone*" "and so does --partial"

# ---- a moved folder -----------------------------------------------------------------------------
scene before-move
cd "$work" && mv before-move after-move && cd after-move || exit 1
restore --archive archive
is "$status:$keys:$err" "0:a b:" "a moved archive is restored"
put_unarchived app.sdb c
restore --archive archive/
like "$status:$keys:$err" "1::*after-move/app.sdb has later commits*" \
    "an original that has moved with it is found"

# ---- a crash that is recovered without the archive ----------------------------------------------
scene crashed
# shellcheck disable=SC2016 # the shell of .shell expands it
(printf 'put k c x\n.shell kill -9 $PPID\n' | "$sdb" app.sdb) 2>/dev/null
restore --archive archive
like "$status:$err" "1:*has crashed*--log*" "a log that still exists is asked for"
mv archive unmounted
run "$sdb" checkpoint app.sdb
like "$status:$err" "1:*missing or not writable*" "recovery keeps the log for a missing archive"
run "$sdb" app.sdb "get k c"
is "$status:$out" 0:x "while its commits can be read"
"$sdb" archive forget app.sdb >/dev/null
mv unmounted archive
restore --archive archive
like "$status:$err" "1:*recovered without the archive*new backup*" "one that is gone is not"
put app.sdb d --archive archive
rm app.sdb
restore --archive archive
like "$status:$err" "1:*recovered without the archive*" "which a later log shows too"
cd "$work" || exit 1

# ---- an archive that needs a shipper ------------------------------------------------------------
url=file://$work/shipped
"$sdb" s.sdb "CREATE TABLE t(a)"
if "$sdb" s.sdb --archive "$url" "SELECT 1" >/dev/null 2>&1; then
    run "$sdb" s.sdb "INSERT INTO t VALUES (1)"
    like "$status:$err" "1:*not be archived in $url*--archive URL*" "a script must name it"
    run "$sdb" s.sdb "PRAGMA secure_delete = ON"
    like "$status:$err" "1:*archives its log*" "secure_delete is refused while no shipper runs"
    put s.sdb a
    like "$status:$err" "1:*not be archived in $url*" "a command must name it too"
    # shellcheck disable=SC2016 # the shell of .shell expands it
    (printf 'INSERT INTO t VALUES (2);\n.shell kill -9 $PPID\n' |
        "$sdb" s.sdb --archive "$url") 2>/dev/null
    is "$("$sdb" s.sdb "SELECT * FROM t")" 2 "a reader recovers the file of a killed shipper"
    run "$sdb" s.sdb --archive "$url" "INSERT INTO t VALUES (3)"
    is "$status:$err" 0: "and leaves no gap"
    "$sdb" restore "$url" s-copy.sdb >/dev/null
    is "$("$sdb" s-copy.sdb "SELECT sum(a) FROM t")" 5 "so the archive has every commit"
else
    skip "this build has no archives with a URL"
fi

# ---- encryption ---------------------------------------------------------------------------------
mkdir secret && cd secret || exit 1
echo "a long passphrase for the test" >key
put app.sdb a --archive archive
"$sdb" backup app.sdb base.sdb >/dev/null
put app.sdb b
run "$sdb" encrypt app.sdb --key-file key
if [ "$status" = 0 ]; then
    like "$err" "*warning: make a new backup*" "encrypt asks for a new backup"
    restore --archive archive
    is "$status:$keys:$err" "0:a b:" "the old one has everything until the next commit"
    put app.sdb c --key-file key
    restore --archive archive
    like "$status:$err" "1:*after commit 3*another encryption key*new backup*" \
        "a plain backup ends there"
    export SDB_KEY_FILE=key
    rm base.sdb && "$sdb" backup app.sdb base.sdb >/dev/null
    put app.sdb d
    rm app.sdb && "$sdb" restore base.sdb app.sdb --archive archive >/dev/null
    put app.sdb e
    restore --archive archive
    is "$status:$keys" "0:a b c d e" "an encrypted database remembers, and is followed"
    run "$sdb" rekey app.sdb --new-key-file key
    is "$status:$err" "0:" "a new passphrase needs no new backup"
    run "$sdb" rekey app.sdb --new-key-file key --data-key
    like "$status:$err" "0:*warning: make a new backup*" "a new data key does"
    run "$sdb" decrypt app.sdb
    like "$status:$err" "0:*warning: make a new backup*--archive*" "and so does decrypt"
    unset SDB_KEY_FILE
    put app.sdb plaintext
    like "$status:$err" "1:*not be archived*decrypted*" "a decrypted one takes no commit"
    is "$(grep -rl plaintext archive)" "" "and puts no plain text into the archive"
    put app.sdb f --archive archive
    put app.sdb g
    is "$status:$err" "0:" "until it is told to"
else
    skip "this build has no encryption"
fi
cd .. || exit 1

# ---- incremental backup -------------------------------------------------------------------------
seq 20000 >numbers.txt
"$sdb" import big.sdb numbers numbers.txt >/dev/null
run "$sdb" backup big.sdb nightly.sdb --incremental --json
like "$status:$out" '0:{"commit":*,"copied_bytes":*,"reused_bytes":0,*' "the first one copies all"
mkfifo typed
"$sdb" big.sdb <typed >said &
writer=$!
exec 5>typed
printf 'put numbers new 1\n.shell touch written\n' >&5
while [ ! -e written ] && kill -0 "$writer"; do sleep 0.05; done
run "$sdb" backup big.sdb nightly.sdb --incremental --json
exec 5>&-
wait "$writer"
like "$status:$out" '0:*"reused_bytes":[1-9]*' "the next, beside a writer, reuses pages"
is "$("$sdb" kv get nightly.sdb numbers new)" 1 "and has its commit"
run "$sdb" backup app.sdb nightly.sdb --incremental
like "$status:$err" "1:*is not a backup of*" "another database's backup is not updated"
run "$sdb" backup http://127.0.0.1:1 nightly.sdb --incremental
is "$status" 2 "a server's URL is refused"
done_testing
