# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2154 # tap.sh sets $top, $build, $work, $status, $out and $err.
# blocks.sh: runs the shell blocks of a Markdown page. Source it after tests/lib/tap.sh.
#
# A block that opens with "```sh run" is run with sh -e in the current folder. "```sh run cc",
# or a word such as "server", names a prerequisite, and is skipped without it. An "```output"
# block that follows is the expected output, in which … matches anything.

# Point this build's sdb.pc at the build tree, laid out as if installed. examples.sh tests a real
# installation.
mkdir -p "$work/prefix/sdb"
for file in "$build"/.libs/libsdb*.so*; do
    [ ! -e "$file" ] || ln -s "$file" "$work/prefix/"
done
ln -s ../libsdb-sqlite3.so "$work/prefix/sdb/libsqlite3.so.0"
sed -e "s|^libdir=.*|libdir=$work/prefix|" -e "s|^includedir=.*|includedir=$top/include|" \
    "$build/sdb.pc" >"$work/prefix/sdb.pc"
PKG_CONFIG_PATH=$work/prefix:${PKG_CONFIG_PATH:-}
LD_LIBRARY_PATH=$work/prefix${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
export PKG_CONFIG_PATH LD_LIBRARY_PATH

# has PREREQUISITE. Instrumented libraries cannot be loaded by ordinary programs.
has()
{
    case $1 in
    cc) [ -e "$build/.libs/libsdb.so" ] && ! grep -q '^MODE_CFLAGS = *[^ ]' "$build/Makefile" ;;
    python) has cc && python3 -c 'import _sqlite3' 2>/dev/null ;;
    server) grep -q 'define WITH_SERVER 1' "$build/config.h" && command -v curl >/dev/null ;;
    redis) has server && command -v redis-cli >/dev/null ;;
    websockets) has server && /usr/bin/python3 -c 'import websockets' 2>/dev/null ;;
    libcurl) [ "$(grep -Ec 'define (WITH_SERVER|HAVE_CURL) 1' "$build/config.h")" = 2 ] ;;
    sqlite) grep -q 'define HAVE_SQLITE_FILES 1' "$build/config.h" ;;
    esac
}

# run_page FILE: makes claims about each block. Leaves their output in $printed and their error
# output in $warned.
run_page()
{
    page=$(basename "$1" .md)
    blocks=$work/$page.blocks
    printed=
    warned=
    mkdir "$blocks" || exit 1
    awk -v dir="$blocks" '
        /^```/ && to { close(to); to = ""; next }
        /^```sh run( |$)/ {
            to = sprintf("%s/%02d.sh", dir, ++n)
            printf "" >to
            print $3 >(to ".needs")
            next
        }
        /^```output$/ { to = sprintf("%s/%02d.out", dir, n); printf "" >to; next }
        /^```/ { to = "/dev/null"; next }
        to { print >to }' "$1"
    for block in "$blocks"/*.sh; do
        [ -e "$block" ] || break
        number=$(basename "$block" .sh)
        needs=$(cat "$block.needs")
        if [ -n "$needs" ] && ! has "$needs"; then
            skip "$page: block $number needs $needs"
            continue
        fi
        run timeout 120 sh -e "$block"
        [ "$status" -eq 0 ] || tap_show stderr "$err"
        is "$status" 0 "$page: block $number runs"
        printed=$printed$out
        warned=$warned$err
        [ -e "$blocks/$number.out" ] || continue
        pattern=$(sed 's/[][*?\\]/\\&/g; s/…/*/g' "$blocks/$number.out")
        like "$out" "$pattern" "$page: block $number prints what the page says"
    done
}
