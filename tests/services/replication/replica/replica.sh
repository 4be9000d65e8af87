#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# replica.sh: read replicas as real processes: following, modes, promotion and fencing.
. "${srcdir:-.}/tests/lib/tap.sh"
unset SDB_TOKEN SDB_TOKEN_FILE

check()
{
    python_check "$2" tests/services/replication/replica/check_replica.py "$1"
}

if [ -x /usr/bin/python3 ]; then
    check follow "a replica copies, streams and resumes"
    check privacy "only its owner can read a new replica"
    check modes "sync and semi-sync wait for replicas"
    check switchover "promoting beside a running primary loses nothing"
    check failover "an old primary is fenced when it returns, and its extra commits are kept"
    check kills "a promoted synchronous replica has every acknowledged write"
    if getconf GNU_LIBC_VERSION >/dev/null 2>&1; then
        export WATCHED_DISK="${work:?}/watched_disk.so"
        ok "the preloaded library compiles" cc -D_GNU_SOURCE -shared -fPIC -o "$WATCHED_DISK" \
            "${top:?}/tests/services/cluster/members/watched_disk.c"
        check failed_sync "the replicas of a primary whose sync has failed report its loss"
        check failed_semi_sync "a semi-sync primary whose sync has failed does not degrade"
    else
        skip "failed syncs: preloading needs glibc"
    fi
    if [ "${SDB_TEST_FULL:-}" = 1 ]; then
        check pause "a primary that was paused acknowledges nothing after a promotion"
    fi
else
    skip "read replicas: /usr/bin/python3 is not installed"
fi
done_testing
