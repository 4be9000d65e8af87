#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# gossip_nodes.sh: gossip, the coordinator, rooms and pub/sub among real processes.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! /usr/bin/python3 -c 'import websockets' 2>/dev/null; then
    skip "needs python3-websockets"
    done_testing
fi

script=tests/services/cluster/gossip/gossip_nodes.py
python_check "a server that runs alone says so" $script alone
python_check "members, metadata, the coordinator and messages, with failures" $script cluster
done_testing
