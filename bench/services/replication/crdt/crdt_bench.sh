#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# crdt_bench.sh SRCDIR BUILDDIR: replays the automerge-paper trace and prints a Markdown table.
# The trace comes from the outside suites ($SDB_SUITES). bench/README.md describes the method.
set -eu
traces=${SDB_SUITES:-$1/../shared/suites}/distributed/crdt/editing-traces
trace=$traces/sequential_traces__automerge-paper.json.gz
if [ ! -f "$trace" ]; then
    echo "bench-crdt: skipped, $trace is missing"
    exit 0
fi

echo '| automerge-paper | one transaction, CPU ms | one for each edit, CPU ms | saved bytes |'
echo '|---|--:|--:|--:|'
gzip -dc "$trace" | "$2/bench/services/replication/crdt/replay_trace" --time
export NODE_PATH="$2/crdt-peers/node_modules${NODE_PATH:+:$NODE_PATH}"
for peer in Yjs Loro Automerge; do
    if command -v node >/dev/null; then
        node "$1/bench/services/replication/crdt/replay_peer.js" $peer "$trace"
    else
        echo "| $peer | skipped: needs node | | |"
    fi
done
