#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# archive_copies.sh: copies that write to their original's archive, and the listing of an archive.
. "${srcdir:-.}/tests/lib/tap.sh"

put()
{
    put_file=$1 put_key=$2
    shift 2
    "$sdb" kv put "$put_file" k "$put_key" x "$@"
}

# restore OPTION...: $keys is what the result has.
restore()
{
    rm -f r.sdb
    run "$sdb" restore base.sdb r.sdb --archive archive "$@"
    keys=$(test ! -e r.sdb || "$sdb" kv scan r.sdb k | cut -f1 | xargs)
}

restore_to()
{
    "$sdb" restore base.sdb "$@" --archive archive >/dev/null
}

# choice FILE: the history that the last refusal offers for the commits of that file.
choice()
{
    printf '%s\n' "$err" | sed -n "s|^  --history \\([0-9a-f]*\\) .*/$1 on .*|\\1|p"
}

# scene NAME: continues in a new folder. Commit 2 is in the backup, and commit 3 in the archive.
scene()
{
    mkdir "$work/$1" && cd "$work/$1" || exit 1
    put app.sdb a --archive archive
    "$sdb" backup app.sdb base.sdb >/dev/null
    put app.sdb b
}

refusal='1::*two histories*written by a copy*'

# ---- copies beside their original ---------------------------------------------------------------
for way in restored earlier copied backup; do
    scene $way
    case $way in
    restored) restore_to staging.sdb && expected="a b s t" ;;
    earlier) restore_to staging.sdb --until commit:2 && expected="a s t" ;;
    copied)
        cp app.sdb staging.sdb && cp app.sdb-archref staging.sdb-archref && expected="a b s t"
        ;;
    backup) cp base.sdb staging.sdb && expected="a s t" ;;
    esac
    put staging.sdb s --archive archive
    put staging.sdb t
    restore
    like "$status:$keys:$err" "$refusal" "$way: the copy's history is not followed"
    rm app.sdb staging.sdb
    restore --partial
    like "$status:$keys:$err" "$refusal" "$way: nor once both files are lost"
    original=$(choice app.sdb) copy=$(choice staging.sdb)
    restore --history "$original"
    is "$status:$keys" "0:a b" "$way: the original can be chosen"
    restore --history "$copy"
    is "$status:$keys" "0:$expected" "$way: and so can the copy"
done

cd "$work/copied" || exit 1
restore --until commit:4
like "$status:$keys:$err" "$refusal" "a commit that only the copy has is refused"
restore --until commit:3
is "$status:$keys" "0:a b" "one from before the copy is restored"
run "$sdb" archive list archive --commits --json
time_ms=$(printf '%s\n' "$out" | sed -n 's/.*"commit":3,"time_ms":\([0-9]*\).*/\1/p')
restore --until "$("$sdb" :memory: "SELECT strftime('%Y-%m-%dT%H:%M:%fZ', $time_ms / 1000.0,
    'unixepoch')")"
is "$status:$keys" "0:a b" "and so is the time that the listing gives for it"

scene goes-on
restore_to staging.sdb
put staging.sdb s --archive archive
put app.sdb c
restore
is "$status:$keys" "0:a b c" "an original that was written last is followed"
rm staging.sdb && restore_to staging.sdb
put staging.sdb s --archive archive
restore
like "$status:$keys:$err" "$refusal" "a refreshed copy is not"
is "$(printf '%s\n' "$err" | grep -c '^  --history')" 3 "and all histories are listed"

scene trial
mv app.sdb kept.sdb && restore_to app.sdb
put app.sdb s && put app.sdb t
mv kept.sdb app.sdb
restore
like "$status:$keys:$err" "$refusal" "a trial in the original's place is refused once that is back"
put app.sdb c
restore
is "$status:$keys" "0:a b c" "and the original goes on"

# ---- files that have replaced their original ----------------------------------------------------
scene lost
rm app.sdb app.sdb-archref && restore_to new.sdb
put new.sdb c --archive archive
restore
is "$status:$keys:$err" "0:a b c:" "a lost database is followed to another path"
: >new.sdb && restore_to third.sdb
put third.sdb d --archive archive
mv third.sdb moved.sdb
put moved.sdb e --archive archive
restore
is "$status:$keys" "0:a b c d e" "and so are a destroyed one and a moved one"
restore_to app.sdb
put app.sdb s
restore
like "$status:$keys:$err" "$refusal" "a copy at the path that it has left is not"

scene lost-twice
rm app.sdb && restore_to new.sdb
put new.sdb c --archive archive
restore_to staging.sdb --until commit:3
put staging.sdb s --archive archive
restore
like "$status:$keys:$err" "1::*two histories*different places*" "only one file replaces a lost one"

scene promoted
restore_to new.sdb --until commit:2
put new.sdb c --archive archive
mv new.sdb app.sdb
restore
is "$status:$keys" "0:a c" "a copy that was moved over its original is followed"
put app.sdb d --archive archive
rm app.sdb
restore
is "$status:$keys" "0:a c d" "also after it is lost"

scene folder
cp -R "$work/folder" "$work/folder-copy" && cd "$work/folder-copy" || exit 1
put app.sdb c --archive archive
restore
is "$status:$keys" "0:a b c" "a file that was copied with its archive is followed there"
restore_to staging.sdb
put staging.sdb s --archive archive
restore
like "$status:$keys:$err" "$refusal" "but its own copy is not"

scene linked
mkdir disk && cp app.sdb disk && rm app.sdb app.sdb-archref && ln -s disk/app.sdb app.sdb
put app.sdb c --archive archive
rm disk/app.sdb
restore
is "$status:$keys" "0:a b c" "a file that was moved and left a link behind is followed"

scene own-archive
"$sdb" restore base.sdb staging.sdb >/dev/null
mv archive other && put staging.sdb s --archive "$work/own" && mv "$work/own" archive
restore
is "$status:$keys" "0:a s" "a copy with an archive of its own is restored from that"

# ---- the archive of a crashed writer ------------------------------------------------------------
scene crashed
# shellcheck disable=SC2016 # the shell of .shell expands it
(printf 'put k c x\n.shell kill -9 $PPID\n' | "$sdb" app.sdb) 2>/dev/null
restore
like "$status:$keys:$err" "1::*has crashed*" "commits that are not archived yet fail a restore"
restore --partial
like "$status:$keys:$err" "0:a b:*warning*commits are missing*" "with --partial they warn"
restore --until commit:4
like "$status:$keys:$err" "1::*gap after commit 3*" "one of them cannot be the target"
run "$sdb" archive list archive
like "$status:$out" "0:*1-3*open*" "the listing shows the open log"
mv app.sdb moved.sdb && mv app.sdb-wal moved.sdb-wal # a moved file recovers without the archive
"$sdb" checkpoint moved.sdb >/dev/null && mv moved.sdb app.sdb
restore
like "$status:$keys:$err" "1::*recovered without the archive*" "lost commits still fail it"

# ---- the listing --------------------------------------------------------------------------------
cd "$work/restored" || exit 1
restore
original=$(choice app.sdb) copy=$(choice staging.sdb)
run "$sdb" archive list archive
like "$status:$out" "0:history*$original  - * 1-3 *complete*/app.sdb?$copy  $original * 4-5 *" \
    "the listing has each history with its parent, commits and writer"
put other.sdb a --archive archive
run "$sdb" archive list archive --json
is "$(printf '%s\n' "$out" | grep -c '^{"history":"[0-9a-f]\{16\}".*"path":"/.*"}$')" 3 \
    "it has all databases"
run "$sdb" archive list archive base.sdb --commits
is "$(printf '%s\n' "$out" | awk 'NR > 1 { print $1 ":" $2 }' | xargs)" \
    "$original:1 $original:2 $original:3 $copy:4 $copy:5" "or the commits of one"
truncate -s -8 "archive/$copy/0000000000000001.log"
run "$sdb" archive list archive
like "$status:$out:$err" "1:*4-4*damaged*:*cannot pass*" "a damaged log is shown, with status 1"
run "$sdb" archive list archive --commits
is "$status" 1 "also by the list of commits"
run "$sdb" archive list nowhere
like "$status:$err" "1:*no archive*" "a missing folder is an error"
run "$sdb" archive list .
like "$status:$err" "1:*has no log*" "and so is one without logs"

# Only the file "begin" records a writer.
scene unrecorded-original
rm archive/*/begin
cp app.sdb staging.sdb && put staging.sdb s --archive archive
restore
copy=$(choice staging.sdb)
original=$(printf '%s\n' "$err" | sed -n 's/^  --history \([0-9a-f]*\)  up to commit 3 .*/\1/p')
run "$sdb" archive list archive
like "$status:$out" "0:*?$original  - * 1-3 *complete   -?$copy  $original * 4-4 */staging.sdb" \
    "commits without a writer are not attributed to a later one"

scene unrecorded-copy
cp app.sdb staging.sdb && put staging.sdb s --archive archive
rm "$(grep -l staging.sdb archive/*/begin)"
run "$sdb" archive list archive
like "$status:$out" "0:* 1-3 */app.sdb?* 4-4 *complete   -" "nor do they hide an earlier one"

scene secret
echo "a long passphrase for the test" >key
if "$sdb" kv put e.sdb k a x --archive sealed --key-file key 2>/dev/null; then
    run "$sdb" archive list sealed
    like "$status:$out" "0:* - *encrypted  -" "an encrypted archive is listed without commits"
    is "$(cat sealed/*/begin | grep -ac 'e\.sdb')" 0 "and does not reveal its writer"
    run "$sdb" archive list sealed --commits
    like "$status:$err" "1:*is encrypted*" "which need its database"
    run "$sdb" archive list sealed e.sdb --key-file key
    like "$status:$out" "0:* 1-2 *complete*/e.sdb" "and key"
    rm -r app.sdb* base.sdb archive
    put app.sdb a --archive archive --key-file key
    "$sdb" backup app.sdb base.sdb --key-file key >/dev/null
    rm app.sdb && restore_to new.sdb --key-file key
    put new.sdb b --archive archive --key-file key
    restore_to staging.sdb --key-file key
    put staging.sdb s --archive archive --key-file key
    restore --key-file key
    like "$status:$keys:$err" "$refusal/new.sdb on *staging.sdb on *(may be a copy)" \
        "with the key, a restore tells a replacement from a copy"
else
    skip "this build has no encryption"
fi
done_testing
