#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# lock_cli.sh: `sdb lock` with real servers.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/cluster/locks/lock_cli.py
python_check "arguments, environment, signals and exit status" $script command
python_check "commands run one at a time, in the order of their arrival" $script queue
python_check "a lost lease stops the command and its descendants" $script lost
python_check "Redlock needs a majority, and its tokens increase" $script redlock
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    python_check "a paused holder's write is refused" $script paused
    python_check "a holder and its queue outlast a killed server" $script restart
    script=tests/services/cluster/locks/lock_cluster.py
    python_check "a holder and its queue outlast failovers" $script failover
    python_check "fencing loses no update under pauses and failovers" $script contention
    if command -v dig >/dev/null; then
        python_check "service discovery outlasts the leader" $script discovery
    else
        skip "needs dig"
    fi
else
    skip "pauses, restarts and failovers need SDB_TEST_FULL=1"
fi
done_testing
