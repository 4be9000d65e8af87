#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: each recorded editing trace must give its final text. Prints TAP.
count=0
status=0
for trace in "$2"/distributed/crdt/editing-traces/*.json.gz; do
    count=$((count + 1))
    if result=$(gzip -dc "$trace" | "$1/bench/services/replication/crdt/replay_trace" 2>&1); then
        echo "ok $count - ${trace##*/}: $result"
    else
        echo "not ok $count - ${trace##*/}: $result"
        status=1
    fi
done
echo "1..$count"
exit $status
