#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# topic_server.sh: topics and Redis streams, with real servers and clients on loopback.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! /usr/bin/python3 -c 'import redis' 2>/dev/null; then
    skip "needs python3-redis"
    done_testing
fi

script=tests/services/messaging/topic/topic_server.py
python_check "routes, long polls, push and a python3-redis consumer group" $script alone
python_check "the same through a follower, and across a failover" $script cluster
done_testing
