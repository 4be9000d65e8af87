#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# prepared_processes.sh: two-phase commit with real shells and servers.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/cluster/prepared/prepared_processes.py
python_check "the shell takes the statements in lower case" $script commands
python_check "attached files agree after their writer is killed" $script attached
if [ -e "$build/libsdb-server.la" ]; then
    python_check "a server keeps prepared transactions across a kill" $script server
    if [ "${SDB_TEST_FULL:-}" = 1 ]; then
        python_check "a cluster keeps them across a failover" $script failover
    fi
else
    skip "built without the server"
fi
done_testing
