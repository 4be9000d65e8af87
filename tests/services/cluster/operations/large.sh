#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# large.sh: an insert of 24 MB into a cluster, or of 120 MB with SDB_TEST_FULL=1.
. "${srcdir:-.}/tests/lib/tap.sh"

if [ -x /usr/bin/python3 ]; then
    python_check "a large insert and the writes beside it succeed" \
        tests/services/cluster/operations/large_scenarios.py insert
else
    skip "needs python3"
fi
done_testing
