#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# applications.sh: Subversion, NSS and beets on the drop-in library, with new files and with files
# that they wrote under SQLite. It runs only with SDB_TEST_FULL=1, and uses no network.
# shellcheck disable=SC2317 # `run` calls some of the functions
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if [ "$(test_count no yes)" = no ]; then
    skip "real applications run with SDB_TEST_FULL=1"
    done_testing
fi
system_path=${LD_LIBRARY_PATH:-}
# shellcheck source=tests/sql/sqlite3/shim.sh
. "$top/tests/sql/sqlite3/shim.sh"
HOME=$work SDB_SQLITE_CONVERT=1 LC_ALL=C.UTF-8
export HOME SDB_SQLITE_CONVERT

# first COMMAND...: on SQLite or on the drop-in library, as $creator says
first()
{
    if [ "$creator" = SQLite ]; then LD_LIBRARY_PATH=$system_path "$@"; else "$@"; fi
}

# is_sdb FILE NAME
is_sdb()
{
    run "$sdb" check "$1"
    like "$status:$out" "0:*sound*" "$2"
}

edit_and_commit()
{
    mkdir work/src && echo one >work/src/a && echo two >work/src/b && svn -q add work/src &&
        svn -q propset colour red work/src/a && svn -q commit -m first work &&
        svn -q update work && svn -q move work/src work/lib && echo three >>work/lib/a &&
        svn -q commit -m second work && svn -q checkout "$url" again &&
        echo four >again/lib/b && svn -q revert -R again && svn -q update -r 1 again &&
        svn -q cleanup again && svnadmin -q verify repository
}

subversion()
{
    url=file://$PWD/repository
    first svnadmin create repository
    first svn -q checkout "$url" work
    run edit_and_commit
    is "$status:$err" 0: "Subversion checks out, commits, moves and updates ($creator)"
    is "$(svn cat "$url/lib/a" | xargs) $(svn propget colour again/src/a)$(svn status work)" \
        "one three red" "and has the right content"
    is_sdb work/.svn/wc.db "its working copy is in sdb's format"
}

add_certificate()
{
    "$@" -S -d sql:store -z noise -k ec -q nistp256 -x -t CT,, 2>/dev/null
}

nss()
{
    mkdir store
    head -c 64 /dev/urandom >noise
    first certutil -N -d sql:store --empty-password
    add_certificate first certutil -n one -s CN=one -m 1
    add_certificate certutil -n two -s CN=two -m 2
    certutil -M -d sql:store -n two -t P,,
    is "$(certutil -L -d sql:store | sed -n 's/^\(one\|two\) */\1 /p' | sort | xargs)" \
        "one CTu,u,u two Pu,u,u" "certutil creates, changes and lists certificates ($creator)"
    certutil -F -d sql:store -n one
    is "$(certutil -K -d sql:store | grep -c '^< *[0-9]')" 1 "and deletes a key"
    is_sdb store/cert9.db "its store is in sdb's format"
}

beets()
{
    BEETSDIR=$PWD
    export BEETSDIR
    printf '%s\n' "directory: $PWD/music" "library: $PWD/library.db" "plugins: []" \
        "import: {autotag: no, quiet: yes, write: no}" >config.yaml
    for album in one two; do
        mkdir $album
        python3 -c 'import sys, wave
with wave.open(sys.argv[1], "wb") as w:
    w.setparams((1, 2, 8000, 0, "NONE", "")); w.writeframes(bytes(16000))' $album/track.wav
    done
    first beet import -A --set album=One --set title=First one >/dev/null 2>&1
    run beet import -A --set album=Two --set title=Second two
    is "$status" 0 "beets imports ($creator)"
    beet modify -y -W -M title:First year=1999 mood=calm >/dev/null
    # shellcheck disable=SC2016 # these are beets' own variables
    is "$(beet ls -f '$title $year $mood' year:1990..2000)" "First 1999 calm" "changes and queries"
    beet remove -f title:Second >/dev/null
    like "$(beet stats)" "Tracks: 1*" "and removes"
    is_sdb library.db "its library is in sdb's format"
}

for application in subversion:svnadmin nss:certutil beets:beet; do
    if ! command -v "${application#*:}" >/dev/null; then
        skip "there is no ${application#*:}"
        continue
    fi
    for creator in sdb SQLite; do
        mkdir "$work/${application%:*}-$creator" && cd "$work/${application%:*}-$creator" || exit 1
        case $application in
        subversion:*) subversion ;;
        nss:*) nss ;;
        *) beets ;;
        esac
    done
done
done_testing
