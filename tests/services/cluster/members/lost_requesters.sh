#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# lost_requesters.sh: nothing is given to a request whose client, follower or stream is gone.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! [ -x /usr/bin/python3 ]; then
    skip "needs python3"
    done_testing
fi

script=tests/services/cluster/members/lost_requesters.py
python_check "waits on dead streams take nothing, and end on both nodes" $script dead_streams
python_check "what a client took as it left is given back" $script leaving_clients
python_check "a give-back undoes no poll, seek, purge or drop" $script overtaken_takes
if [ "$(test_count 0 1)" = 1 ]; then
    python_check "two lost polls of a group are both given back" $script two_lost_polls
    python_check "also those of one commit, across a gap in the offsets" $script polls_of_one_commit
    python_check "a deleted message does not keep the others from returning" $script deleted_message
    python_check "a prompt request needs no confirmation, and a late one does" $script confirmations
    python_check "a path that drops large replies loses no message" $script large_replies
    python_check "a cut-off follower ends blocked commands, but no write" $script cut_off_follower
    python_check "a stale read replica goes on waiting in XREAD" $script stale_replica
    python_check "a blocking pop does not run after its client has left" $script leaving_pop
    python_check "a stopped follower's waits take nothing" $script stopped_follower
    python_check "a follower reports a path that drops large packets" $script probe
fi
done_testing
