#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# archives.sh: this build restores the log archives of the release $SDB_PREVIOUS, and shares an
# archive with the latest release.
. "${srcdir:-.}/tests/lib/tap.sh"
compat=$top/tests/compat
. "$compat/release_lib.sh"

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
is "$status:$keys" "0:a b c d e f" "and after a write by this build"
if [ "$version" = "$(latest_release)" ]; then
    mv r.sdb app.sdb
    put "$old" g --archive archive
    restore_last
    is "$status:$keys" "0:a b c d e f g" "and across a restore by this build, with both as writers"
fi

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
run "$sdb" archive list archive
like "$status:$out" "0:* 1-4 * 5-5 *" "it is listed with its original"
restore "$sdb" --history "$(echo "$out" | awk '/ 1-4 / { print $1 }')"
is "$status:$keys" "0:a b c" "which --history restores"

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

[ "$version" = "$(latest_release)" ] || done_testing

scene new-archive
start "$sdb"
restore "$old"
is "$status:$keys" "0:a b c" "$version restores an archive of this build"
put "$old" d
is "$("$old" kv count app.sdb k)" 4 "and writes to a file that remembers its archive"
restore "$sdb"
is "$status:$keys" "0:a b c d" "which gets that write"

scene recovered-by-the-release
start "$sdb"
# shellcheck disable=SC2016 # the shell of .shell expands it
(printf 'put k d x\n.shell kill -9 $PPID\n' | "$sdb" app.sdb) 2>/dev/null
restore "$sdb"
like "$status:$err" "1:*has crashed*" "the log of a crashed writer is missed"
restore "$sdb" --partial
is "$status:$keys" "0:a b c" "--partial restores the commits before it"
"$old" checkpoint app.sdb --archive archive >/dev/null 2>&1
rm app.sdb
restore "$sdb"
is "$status:$keys" "0:a b c d" "until $version has recovered it"
done_testing
