#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# resp_state.sh: field expiry, stream counters, DUMP, WAIT and the reply and tracking modes.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! /usr/bin/python3 -c 'import redis' 2>/dev/null || ! command -v redis-server >/dev/null; then
    skip "needs python3-redis and redis-server"
    done_testing
fi

script=tests/services/protocols/resp/resp_state.py
python_check "fields of a hash expire, and are then removed" $script field_expiry
python_check "reads skip expired fields before their removal" $script unremoved_fields
python_check "the counters of a stream can be set, and go on" $script stream_counters
python_check "DUMP and RESTORE exchange every type with Redis" $script dump
python_check "a range of names can span several scores" $script name_ranges
python_check "RESTORE reads the streams of Redis 8" $script released_entry
python_check "RESTORE reads Valkey, and keeps the old key after damage" $script damaged_payloads
python_check "WAIT counts the copies in a cluster, and DUMP keeps to a scope" $script cluster
python_check "WAIT counts read replicas" $script replica_wait
python_check "CLIENT REPLY drops replies, and CLIENT UNBLOCK can fail a wait" $script reply_modes
python_check "BCAST groups keys by prefix, and reports their expiry" $script broadcast
python_check "a follower reports new streams and expired fields" $script follower_tracking
done_testing
