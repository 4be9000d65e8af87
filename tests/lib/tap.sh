# SPDX-License-Identifier: Apache-2.0
# tap.sh: shell tests that count themselves. Source it, make claims, end with `done_testing`.
#
#   . "${srcdir:-.}/tests/lib/tap.sh"
#   run "$sdb" kv get t.sdb users alice     runs a command: $status, $out and $err hold what came
#   is "$status" 0 "finds what was put"     equal
#   like "$err" "*not a database*" "says why"   matches a shell pattern
#   ok "leaves one file" test ! -e t.sdb-wal    the command succeeds
#   skip "why"                              counts as skipped, not as passed
#   $(test_count 100 5000)                  the second number if SDB_TEST_FULL=1, else the first
#   is_configured WITH_SERVER               config.h defines this macro
#   need_terminal                           for those that type into the shell
#   done_testing
#
# Each test starts in an empty folder of its own, $work, which goes away when all claims held.
# $top is the source tree, $build the build tree, $sdb the shell that was built; all absolute.
# A script that dies before done_testing prints no plan; that is a failure, here and in .ci/run.

top=$(cd "${srcdir:-.}" && pwd)
build=$(cd "${builddir:-.}" && pwd)
sdb=$build/tests/lib/sdb
[ -x "$sdb" ] || sdb=$build/sdb
work=$(mktemp -d "${TMPDIR:-/tmp}/sdb-test.XXXXXX") || exit 1
claims=0
broken=0
planned=no
LC_ALL=C
export LC_ALL
# A test must not ask a cloud's services for credentials.
export AWS_EC2_METADATA_DISABLED=true
unset AWS_CONTAINER_CREDENTIALS_FULL_URI AWS_CONTAINER_CREDENTIALS_RELATIVE_URI
unset AWS_WEB_IDENTITY_TOKEN_FILE
cd "$work" || exit 1

tap_end()
{
    tap_status=$?
    cd / || exit 1
    if [ "$planned" = yes ] && [ "$broken" -eq 0 ]; then
        rm -rf "$work"
        exit 0
    fi
    [ "$planned" = yes ] || echo "# ended early, status $tap_status"
    echo "# what it left is in $work"
    exit 1
}
trap tap_end EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
# The mutant runner stops reading at the first failure; the servers of a test must still be stopped.
trap 'exit 141' PIPE

# tap_claim HELD(0/1) NAME
tap_claim()
{
    claims=$((claims + 1))
    if [ "$1" -eq 0 ]; then
        echo "ok $claims - $2"
    else
        broken=$((broken + 1))
        echo "not ok $claims - $2"
    fi
    return "$1"
}

# tap_show LABEL TEXT: a diagnostic, each line behind "# "; of a long text the last lines
tap_show()
{
    printf '%s\n' "$2" | tail -n 30 | sed "s/^/#   $1: /"
}

is_configured()
{
    grep -q "^#define $1 1" "$build/config.h"
}

run()
{
    status=0
    "$@" >"$work/.out" 2>"$work/.err" </dev/null || status=$?
    out='' err=''
    [ ! -s "$work/.out" ] || out=$(cat "$work/.out")
    [ ! -s "$work/.err" ] || err=$(cat "$work/.err")
}

ok()
{
    tap_name=$1
    shift
    if "$@"; then
        tap_claim 0 "$tap_name"
    else
        tap_claim 1 "$tap_name" || tap_show failed "$*"
    fi
}

is()
{
    if [ "$1" = "$2" ]; then
        tap_claim 0 "$3"
    else
        tap_claim 1 "$3" || { tap_show got "$1"; tap_show want "$2"; }
    fi
}

like()
{
    # shellcheck disable=SC2254
    case $1 in
    $2) tap_claim 0 "$3" ;;
    *) tap_claim 1 "$3" || { tap_show got "$1"; tap_show want "$2"; } ;;
    esac
}

unlike()
{
    # shellcheck disable=SC2254
    case $1 in
    $2) tap_claim 1 "$3" || { tap_show got "$1"; tap_show 'want not' "$2"; } ;;
    *) tap_claim 0 "$3" ;;
    esac
}

skip()
{
    claims=$((claims + 1))
    echo "ok $claims # SKIP $1"
}

test_count()
{
    if [ "${SDB_TEST_FULL:-}" = 1 ]; then echo "$2"; else echo "$1"; fi
}

# slow_under_sanitizers: ends the test as skipped in a sanitizer build, unless SDB_TEST_FULL=1. For
# long tests whose code other tests run there too.
slow_under_sanitizers()
{
    [ "${SDB_TEST_FULL:-}" != 1 ] || return 0
    grep -q '^MODE_CFLAGS = .*-fsanitize=' "$build/Makefile" || return 0
    skip "needs SDB_TEST_FULL=1 in a sanitizer build"
    done_testing
}

# python_check NAME SCRIPT CHECK [ARGUMENT...]: claims that `SCRIPT $sdb CHECK...` succeeds in a new
# folder. It runs on the system's Python, which has Debian's modules, and can import from tests/lib.
python_check()
{
    python_name=$1 python_script=$2
    shift 2
    mkdir "$work/$1" || exit 1
    ok "$python_name" env -C "$work/$1" PYTHONPATH="$top/tests/lib" /usr/bin/python3 -B \
        "$top/$python_script" "$sdb" "$@"
}

has_ipv6_loopback()
{
    grep -q '^0*1 ' /proc/net/if_inet6 2>/dev/null
}

done_testing()
{
    echo "1..$claims"
    planned=yes
    exit "$((broken != 0))"
}

# need_terminal: readies all for the shell under script(1); without that the test ends, skipped.
need_terminal()
{
    if ! script -qec true /dev/null >/dev/null 2>&1 </dev/null; then
        skip "there is no script(1) to make a terminal with"
        done_testing
    fi
    HOME=$work
    TERM=xterm
    export HOME TERM
    unset XDG_STATE_HOME
    # libedit forgets to free the names of functions that were added to it.
    echo 'leak:wcsdup' >suppressions
    LSAN_OPTIONS=suppressions=$work/suppressions:print_suppressions=0
    export LSAN_OPTIONS
}
