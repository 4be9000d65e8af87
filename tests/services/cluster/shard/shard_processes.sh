#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# shard_processes.sh: sharded keyspaces on real processes, also under kills, partitions and moves.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! [ -x /usr/bin/python3 ]; then
    skip "needs python3"
    done_testing
fi

script=tests/services/cluster/shard/shard_scenarios.py
python_check "sharded keyspaces answer like local ones, and a bank keeps its total" $script \
    service "$(test_count 1 8)"
python_check "sharding hides no Redis key" $script redis_keys
if [ "$(test_count 0 1)" = 1 ]; then
    python_check "groups spread to new nodes, and replace lost ones" $script nodes
fi
done_testing
