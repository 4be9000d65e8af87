#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# large.sh: an insert of 24 MB into a cluster, or of 120 MB with SDB_TEST_FULL=1.
# ROW_BYTES sets the size of a row; the default is 1000.
. "${srcdir:-.}/tests/lib/tap.sh"

if [ -x /usr/bin/python3 ]; then
    script=tests/services/cluster/operations/large_scenarios.py
    python_check "a large insert and the writes beside it succeed" $script insert
    python_check "its outcome is true after a change of leader" $script change_of_leader
    python_check "writes inside and outside the span of a large MSET all count" $script redis_writes
else
    skip "needs python3"
fi
done_testing
