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
done_testing
