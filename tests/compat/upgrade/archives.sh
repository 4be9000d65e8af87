#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# archives.sh: log archives that this build and the release $SDB_PREVIOUS write and read.
. "${srcdir:-.}/tests/lib/tap.sh"

old=${SDB_PREVIOUS:?the sdb program of a release}
version=${SDB_PREVIOUS_VERSION:?its version}

case $version in 0.[12].*)
    skip "files.sh restores the archives of $version, and this script starts at 0.3.0"
    done_testing
    ;;
esac

# scene NAME: continues in an empty folder.
scene()
{
    mkdir "$work/$1" && cd "$work/$1" || exit 1
}

# put PROGRAM KEY [OPTION...]
put()
{
    put_program=$1 put_key=$2
    shift 2
    "$put_program" kv put app.sdb k "$put_key" x "$@"
}

# replace PROGRAM OPTION...: the database is lost, and is restored.
replace()
{
    replace_program=$1
    shift
    rm app.sdb && "$replace_program" restore base.sdb app.sdb "$@" >/dev/null
}

# restore PROGRAM OPTION...: $keys is what the result has.
restore()
{
    restore_program=$1
    shift
    rm -f r.sdb
    run "$restore_program" restore base.sdb r.sdb --archive archive "$@"
    keys=$(test ! -e r.sdb || "$sdb" kv scan r.sdb k | cut -f1 | xargs)
}

# restore_last: also follows a restore whose writer the archive does not prove to be the original.
restore_last()
{
    restore "$sdb"
    case $err in *"written by a copy"*)
        restore "$sdb" --history "$(echo "$err" | sed -n 's/.* or --history \([0-9a-f]*\).*/\1/p')"
        ;;
    esac
}

# start PROGRAM: commit 2 is in the backup, and commits 3 and 4 are in the archive.
start()
{
    put "$1" a --archive archive
    "$1" backup app.sdb base.sdb >/dev/null
    put "$1" b --archive archive
    put "$1" c --archive archive
}

scene old-archive
start "$old"
restore "$sdb"
is "$status:$keys" "0:a b c" "an archive of $version is restored"
replace "$old" --archive archive
put "$old" d --archive archive
put "$old" e --archive archive
restore_last
is "$status:$keys" "0:a b c d e" "and across a restore by $version"
put "$sdb" f --archive archive
restore_last
mv r.sdb app.sdb
put "$old" g --archive archive
restore_last
is "$status:$keys" "0:a b c d e f g" "and across one by this build, with both as writers"

scene old-branch
start "$old"
replace "$old" --archive archive --until commit:3
put "$old" d --archive archive
restore_last
is "$status:$keys" "0:a b d" "a point-in-time restore by $version is followed"
restore "$sdb" --until commit:4
like "$status:$err" "1:*two histories*--history*" "and a commit of both branches is ambiguous"

scene old-branch-inside-a-log
put "$old" a --archive archive
"$old" backup app.sdb base.sdb >/dev/null
printf 'put k b x\nput k c x\n' | "$old" app.sdb --archive archive
replace "$old" --archive archive --until commit:3
put "$old" d --archive archive
restore_last
if [ "$status" != 0 ]; then
    like "$err" "*cannot prove*--history*" "an origin that $version did not record is explained"
    restore "$sdb" --history "$(echo "$err" | sed -n 's/.*choose --history \([0-9a-f]*\).*/\1/p')"
fi
is "$status:$keys" "0:a b d" "a branch of $version that starts inside a log is restored"

scene staging
start "$old"
"$old" restore base.sdb staging.sdb --archive archive >/dev/null
"$old" kv put staging.sdb k s x --archive archive
restore "$sdb"
like "$status:$keys:$err" "1::*written by a copy*" "a staging copy of $version is not followed"
restore "$sdb" --compatibility 0.4.0
is "$status:$keys" "0:a b c" "and lenient_restore gives its original"
run "$sdb" archive list archive
like "$status:$out" "0:* 1-4 * 5-5 *" "both are listed"

scene upgraded
start "$old"
put "$sdb" d --archive archive
replace "$sdb" --archive archive --until commit:3
put "$sdb" e --archive archive
rm app.sdb
restore "$sdb"
is "$status:$keys" "0:a b e" "after an upgrade, a restore into the logs of $version is followed"

scene two-databases
start "$old"
for key in u v w; do "$old" kv put other.sdb k "$key" x --archive archive; done
"$old" backup other.sdb other-base.sdb >/dev/null
"$old" restore other-base.sdb other2.sdb --archive archive >/dev/null
"$old" kv put other2.sdb k z x --archive archive
restore "$sdb"
if [ "$status" != 0 ]; then
    restore "$sdb" --history \
        "$(echo "$err" | sed -n 's/.*otherwise --history \([0-9a-f]*\).*/\1/p')"
fi
is "$status:$keys" "0:a b c" "another database that was restored to the same commit is not followed"

scene new-archive
start "$sdb"
restore "$old"
is "$status:$keys" "0:a b c" "$version restores an archive that needs nothing new"
put "$old" d
is "$("$old" kv count app.sdb k)" 4 "and writes to a file that remembers its archive"

# The rest needs a release that does not use the remembered archive.
case $version in
0.[34].*) ;;
*)
    restore "$sdb"
    is "$status:$keys" "0:a b c d" "which gets that write"
    done_testing
    ;;
esac
restore "$sdb"
like "$status:$keys:$err" "1::*gap after commit 4*not archived*" "that write is missed at the end"
put "$sdb" e
rm app.sdb
restore "$sdb"
like "$status:$keys:$err" "1::*gap after commit 4*commit 6*" "and before a later writer"

scene recovered-by-the-release
start "$sdb"
# shellcheck disable=SC2016 # the shell of .shell expands it
(printf 'put k d x\n.shell kill -9 $PPID\n' | "$sdb" app.sdb) 2>/dev/null
restore "$sdb"
like "$status:$err" "1:*has crashed*" "the log of a crashed writer is missed"
"$old" checkpoint app.sdb --archive archive >/dev/null 2>&1
rm app.sdb
restore "$sdb"
is "$status:$keys" "0:a b c d" "until $version has recovered it"

scene recovered-without-the-archive
start "$sdb"
# shellcheck disable=SC2016 # the shell of .shell expands it
(printf 'put k d x\n.shell kill -9 $PPID\n' | "$sdb" app.sdb) 2>/dev/null
"$old" checkpoint app.sdb >/dev/null 2>&1
restore "$sdb"
like "$status:$err" "1:*without the archive*new backup*" "a log that $version has dropped is lost"

scene unarchived-branch
start "$sdb"
replace "$sdb" --archive archive --until commit:3
put "$old" d
put "$old" e
restore "$sdb"
like "$status:$err" "1:*may have undone*" "a branch that only $version has written is reported"

scene features
"$sdb" app.sdb --archive archive "CREATE TABLE t(a)"
"$sdb" backup app.sdb base.sdb >/dev/null
"$sdb" app.sdb "CREATE TABLE e(at TIMESTAMP) STRICT; CREATE INDEX e_at ON e(at);
    INSERT INTO e VALUES ('2026-01-02 03:04:05')"
run "$old" restore base.sdb r.sdb --archive archive
like "$status:$err" "1:*newer log format*" "$version refuses a log that adds a feature"
"$sdb" restore base.sdb r.sdb --archive archive >/dev/null
run "$old" app.sdb --readonly "SELECT count(*) FROM e"
original=$status
run "$old" r.sdb --readonly "SELECT count(*) FROM e"
is "$status" "$original" "and opens the restored file only if it opens the original"
done_testing
