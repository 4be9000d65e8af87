#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# rados.sh: databases in a Ceph pool. What needs a cluster runs only with SDB_TEST_FULL=1.
# RADOS_CHECKS='fence damage' selects some of those checks.
. "${srcdir:-.}/tests/lib/tap.sh"

# shellcheck disable=SC2317 # called through run and trap
servers()
{
    sh "$top/build-aux/test-servers.sh" "$1" ceph "$work/servers"
}

is_selected()
{
    case " ${RADOS_CHECKS:-$1} " in *" $1 "*) ;; *) return 1 ;; esac
}

files()
{
    is_selected "$2" || return 0
    ok "$1" "$build/tests/engine/rados/rados_files_check" "$2" \
        "rados://$SDB_TEST_RADOS_POOL/files" "$seed"
    is "$(rados -p "$SDB_TEST_RADOS_POOL" ls | grep -c '^files')" 0 "no object is left"
}

check()
{
    ! is_selected "$2" || python_check "$1" tests/engine/rados/rados_checks.py "$2"
}

# An empty configuration keeps these from any cluster that this machine may know.
: >empty.conf
unset CEPH_ARGS
export CEPH_CONF="$work/empty.conf"

if ! grep -q 'define HAVE_RADOS 1' "$build/config.h"; then
    run "$sdb" rados://pool/db "SELECT 1"
    like "$status $err" "1 *this build of sdb was made without it*" "reports a missing Ceph"
    done_testing
fi
run "$sdb" rados://pool "SELECT 1"
like "$status $err" "1 *has the form rados://POOL/NAME*" "a URL needs a pool and a name"
run "$sdb" "rados://pool/db?lease=0" "SELECT 1"
like "$status $err" "1 *lease in a rados:// URL must be from 1 to 3600*" "options are checked"
run "$sdb" "rados://pool/db?namespace=a/b" "SELECT 1"
like "$status $err" "1 *namespace in a rados:// URL has 1 to 100*" "a namespace is checked"
run "$sdb" check "rados://pool/db?takeover=1"
like "$status $err" "1 *for reading only*" "a reader cannot take over"
run "$sdb" rados delete local.sdb
is "$status" 2 "rados delete takes no local path"
run "$sdb" rados://pool/db "SELECT 1"
like "$status $err" "1 *no Ceph monitor is configured*" "a cluster must be configured"
is "$(ls)" empty.conf "no local file is created"

if [ "${SDB_TEST_FULL:-}" != 1 ]; then
    skip "the checks on a Ceph cluster need SDB_TEST_FULL=1"
    done_testing
fi
run servers start
if [ "$status" -eq 77 ]; then
    skip "$err"
    done_testing
fi
is "$status$err" 0 "Ceph starts" || done_testing
trap 'servers stop; tap_end' EXIT
eval "$out"
seed=${SEED:-$$}
echo "# SEED=$seed"

files "random operations agree with the RAM disk" model
files "after a take-over every kind of write fails, also to a new object" fence
check "the subcommands, ATTACH and the server work without a local file" commands
check "a database of ten times its cache passes sdb check" larger_than_cache
check "a paused owner resumes and cannot write" paused_owner
check "a process that has lost its lease does not read, and is not ready" lost_lease
check "a killed owner loses no acknowledged commit" killed_owner
check "an owner that is taken over while it commits loses no acknowledged commit" running_owner
check "a missing or damaged object is named" damage
check "a missing pool, a wrong key and an unreachable cluster are named" access
check "a silent OSD ends in a timeout" silent_osd
check "an open database outlasts an OSD that is slower than the timeout" slow_osd
check "a blocklisted owner reconnects, unless it was taken over" blocklisted
check "namespaces keep databases of one name apart" namespaces
check "a full pool refuses growth, and loses nothing" full_pool
done_testing
