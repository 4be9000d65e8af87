#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# crdt_http.sh: the routes of CRDTs and logical clocks, with real servers.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! [ -x /usr/bin/python3 ]; then
    skip "needs python3"
    done_testing
fi

script=tests/services/replication/crdt/crdt_http.py
python_check "two servers converge, and refuse bad requests" $script servers
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    python_check "updates through any node of a cluster survive a failover" $script cluster
else
    skip "the cluster needs SDB_TEST_FULL=1"
fi
done_testing
