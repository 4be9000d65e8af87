#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# resp_features.sh: what a comparison with Redis does not show: waits, limits, scopes and copies.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! /usr/bin/python3 -c 'import redis' 2>/dev/null || ! command -v redis-server >/dev/null; then
    skip "needs python3-redis and redis-server"
    done_testing
fi

script=tests/services/protocols/resp/resp_features.py
python_check "blocked pops are served in order, and once" $script blocking
python_check "random members are distinct and uniform" $script sampling
python_check "expiry reports its event and frees the members" $script expiry
python_check "large keys are freed in steps, also after a crash" $script lazy_free
python_check "a new leader finishes freeing a large key" $script lazy_free_failover
python_check "each new consumer of a stream is reported once" $script consumer_events
python_check "LTRIM keeps the size of a list exact" $script trimmed_size
python_check "the size limit evicts or refuses" $script eviction
python_check "a full database refuses all new data, until there is room" $script full
python_check "commands on long streams are complete" $script long_streams
python_check "so are those on long bitmaps" $script long_bitmaps
python_check "resp.chunk_strings moves long strings into chunks" $script chunked_strings
python_check "SORT and tracking keep to a token's scope" $script scope
python_check "tracking invalidates after every kind of change" $script tracking
python_check "and when a key that was read expires" $script tracked_expiry
python_check "a cached GET respects types, databases and expiry" $script repeated_gets
python_check "large and failing reads keep their places in a pipeline" $script pipelined_reads
python_check "clients can list and close connections" $script clients
python_check "a read replica does not call itself a master" $script replica
python_check "SQL reads the keys, also in a copy" $script sql
python_check "an import copies every type from Redis" $script import
if grep -q 'define HAVE_LUA 1' "$build/config.h"; then
    python_check "scripts are confined and bounded" $script scripts
    python_check "scripts and pops keep to a token's scope, in a cluster too" $script cluster
fi
done_testing
