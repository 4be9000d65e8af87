#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# live_clients.sh: /v1/ws with python3-websockets and the ws module of Node.js.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! /usr/bin/python3 -c 'import websockets' 2>/dev/null; then
    skip "needs python3-websockets"
    done_testing
fi

script=tests/services/protocols/live/live_clients.py
python_check "rooms, roles and bad messages" $script rooms
python_check "a slow member is dropped, and the others receive everything" $script slow_member
python_check "the change feed filters, splits large commits and resumes" $script feed
python_check "a feed follows its table through schema changes, or ends" $script schema_changes
history=tests/services/protocols/live/live_history.py
python_check "positions of an undone history are refused" $history restore
python_check "a position is valid on every node, also after a failover" $history nodes
python_check "a cluster keeps the log without a feed, unless feeds are off" $history unkept
python_check "a restored cluster refuses the old one's positions" $history cluster_restore
NODE_PATH=${NODE_PATH:+$NODE_PATH:}/usr/share/nodejs
export NODE_PATH
if node -e 'require("ws")' 2>/dev/null; then
    python_check "ws joins a room with the token as a subprotocol" $script node
else
    skip "needs Node.js and its ws module"
fi
done_testing
