#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# format_levels.sh: a cluster or a primary uses only the formats that its readers have confirmed.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! [ -x /usr/bin/python3 ]; then
    skip "needs python3"
    done_testing
fi

script=tests/services/cluster/operations/format_scenarios.py
python_check "a primary waits for its oldest replica, also after a restart" $script primary
python_check "a leader waits for the replica of a follower" $script follower_with_replica
python_check "a member that is down keeps its level" $script member_is_down
done_testing
