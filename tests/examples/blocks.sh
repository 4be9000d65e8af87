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

# Clients must use neither the user's AWS settings nor the instance metadata service.
unset AWS_PROFILE AWS_DEFAULT_PROFILE AWS_SESSION_TOKEN
export AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null
export AWS_EC2_METADATA_DISABLED=true

is_built_with()
{
    grep -q "define HAVE_$1 1" "$build/config.h"
}

# start_store s3|ceph: runs that server until the page ends. $store_env has its variables.
start_store()
{
    [ "$store" != "$1" ] || return 0
    stop_store
    store=$1
    run env builddir="$build" sh "$top/build-aux/test-servers.sh" start "$1" "$work/stores"
    store_env=$out reason=$err
    [ "$status" -ne 77 ] && is "$status" 0 "the $1 server starts" && return
    stop_store
    return 1
}

stop_store()
{
    [ -z "$store" ] || sh "$top/build-aux/test-servers.sh" stop "$store" "$work/stores"
    store='' store_env=''
}

store='' store_env=''
trap 'stop_store; tap_end' EXIT

# can_embed_with COMMAND SOURCE_FOLDER...
can_embed_with()
{
    has amalgamation || return
    reason="$1 or its packages are missing; ./bootstrap deps all installs them"
    command -v "$1" >/dev/null && shift && ls -d . "$@" >/dev/null 2>&1
}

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
    aws) has server && is_built_with EXPAT && aws --version >/dev/null 2>&1 ;;
    graphql) has server && /usr/bin/python3 -c 'import graphql' 2>/dev/null ;;
    grpc)
        has server && is_built_with NGHTTP2 && command -v protoc >/dev/null &&
            /usr/bin/python3 -c 'import grpc, google.protobuf' 2>/dev/null
        ;;
    minio) has server && is_built_with CURL && is_built_with EXPAT && start_store s3 ;;
    ceph)
        reason="it runs only with SDB_TEST_FULL=1, in a build with librados"
        [ "${SDB_TEST_FULL:-}" = 1 ] && is_built_with RADOS && start_store ceph
        ;;
    amalgamation) reason="make check-drivers runs it" && [ -n "${amalgamation:-}" ] ;;
    cmake) can_embed_with cmake ;;
    go) can_embed_with go /usr/share/gocode/src/github.com/mattn/go-sqlite3 ;;
    cargo)
        set -- /usr/share/cargo/registry
        can_embed_with cargo "$1"/rusqlite-* "$1"/bencher-* "$1"/doc-comment-* "$1"/tempfile-*
        ;;
    lmdb) command -v mdb_load >/dev/null ;;
    ldb) command -v ldb >/dev/null ;;
    sqlite) grep -q 'define HAVE_SQLITE_FILES 1' "$build/config.h" ;;
    sqlite3) has cc && has sqlite && command -v sqlite3 >/dev/null ;;
    esac
}

# run_page FILE: makes claims about each block. Leaves their output in $printed and their error
# output in $warned.
run_page()
{
    page=$(basename "$1" .md)
    blocks=$(mktemp -d "$work/$page.XXXXXX") || exit 1
    printed=
    warned=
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
        reason=
        if [ -n "$needs" ] && ! has "$needs"; then
            skip "$page: block $number needs $needs${reason:+: $reason}"
            continue
        fi
        printf '%s\n' "$store_env" | cat - "$block" >"$block.run"
        run timeout "${block_seconds:-120}" sh -e "$block.run"
        [ "$status" -eq 0 ] || tap_show stderr "$err"
        is "$status" 0 "$page: block $number runs"
        printed=$printed$out
        warned=$warned$err
        [ -e "$blocks/$number.out" ] || continue
        pattern=$(sed 's/[][*?\\]/\\&/g; s/…/*/g' "$blocks/$number.out")
        like "$out" "$pattern" "$page: block $number prints what the page says"
    done
    stop_store
}
