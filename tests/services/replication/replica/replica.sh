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
    check modes "sync and semi-sync wait for replicas"
    check switchover "promoting beside a running primary loses nothing"
    check failover "an old primary is fenced when it returns, and its extra commits are kept"
    check kills "a promoted synchronous replica has every acknowledged write"
    if [ "${SDB_TEST_FULL:-}" = 1 ]; then
        check pause "a primary that was paused acknowledges nothing after a promotion"
    fi
else
    skip "read replicas: /usr/bin/python3 is not installed"
fi
done_testing
