#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# resp_migration.sh: the data and the scripts of an application that moves from Redis.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! /usr/bin/python3 -c 'import redis' 2>/dev/null || ! command -v redis-server >/dev/null; then
    skip "needs python3-redis and redis-server"
    done_testing
fi

script=tests/services/protocols/resp/resp_import.py
python_check "an import keeps the state of streams, with any rights" $script streams
python_check "it keeps the expiry times of fields" $script fields
python_check "it skips named keys, and names what it cannot copy" $script skipping
python_check "it notices a key that changes between pages" $script changes
if grep -q 'define HAVE_LUA 1' "$build/config.h"; then
    script=tests/services/protocols/resp/resp_lua.py
    python_check "Lua's libraries give the results of Redis" $script libraries
    python_check "a script's settings end with it, and keep to the limits" $script isolation
fi
done_testing
