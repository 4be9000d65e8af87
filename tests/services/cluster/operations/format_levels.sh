#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# format_levels.sh: the format levels of members and replicas are stored, and old ones are refused.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! [ -x /usr/bin/python3 ]; then
    skip "needs python3"
    done_testing
fi

script=tests/services/cluster/operations/format_scenarios.py
python_check "a primary stores a replica's level, and refuses an old one" $script old_replica
python_check "a replica refuses an old primary" $script old_primary
python_check "a member refuses an old replica" $script replica_of_follower
python_check "a member that is down keeps its level" $script member_is_down
done_testing
