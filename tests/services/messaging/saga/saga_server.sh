#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# saga_server.sh: sagas of HTTP calls, with real servers and a mock shop on loopback.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/messaging/saga/saga_server.py
python_check "outcomes, refusals, and sdb saga on a URL and on a file" $script api
python_check "every saga ends after the server is killed in each call" $script restart
python_check "every saga ends after the leader is killed in each call" $script failover
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    python_check "every saga ends under random kills and pauses of the leader" $script chaos
else
    skip "random kills need SDB_TEST_FULL=1"
fi
done_testing
