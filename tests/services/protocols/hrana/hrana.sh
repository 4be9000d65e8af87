#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# hrana.sh: the protocol of libSQL's clients; with SDB_TEST_FULL=1, also @libsql/client and Drizzle.
. "${srcdir:-.}/tests/lib/tap.sh"

folder=tests/services/protocols/hrana
script=$folder/hrana_protocol.py
python_check "values, arguments, counts and error codes" $script statements
python_check "batches, isolation and foreign keys" $script transactions
python_check "the reply to every kind of commit waits for a sync" $script durability
python_check "writers queue in order, and hold no worker" $script writers
python_check "a batch runs again after a conflict with /v1/sql" $script conflicts
python_check "cursors stream more than max_result" $script cursors
python_check "roles, revocation, and no access to files" $script access
python_check "a request beyond a limit changes nothing" $script limits
python_check "a WebSocket cannot pile up unfetched cursors" $script unfetched
python_check "query_timeout ends a query and a wait for the lock" $script timeouts
python_check "a running statement is listed, and can be cancelled" $script cancel
python_check "an idle writer gives way, and its stream stays dead" $script idle_writer
python_check "only a stream that holds something expires" $script idle_stream
python_check "shutdown lets a waiting writer finish" $script shutdown
python_check "batons, handshakes, Origin, stored SQL and token expiry" $script transport
script=$folder/hrana_cluster.py
python_check "any node serves a stream, also across a change of leader" $script any_node
python_check "a replica serves reads" $script replica
[ "${SDB_TEST_FULL:-}" = 1 ] || done_testing

python_check "each reported outcome is true while leaders fail" $script failover
modules=$build/libsql-clients/node_modules
[ -d "$modules" ] || modules=$top/build/libsql-clients/node_modules
if [ -d "$modules/drizzle-kit" ]; then
    python_check "Drizzle on one server" $folder/libsql_clients.py alone "$modules"
    python_check "Drizzle on three nodes" $folder/libsql_clients.py cluster "$modules"
else
    skip "needs @libsql/client and Drizzle, which ./bootstrap deps all installs"
fi
done_testing
