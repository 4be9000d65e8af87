#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# resp_clients.sh: real Redis clients, kills under load, and random commands beside a real Redis.
. "${srcdir:-.}/tests/lib/tap.sh"
: "${top:?}" "${sdb:?}"

if ! /usr/bin/python3 -c 'import redis' 2>/dev/null || ! command -v redis-server >/dev/null; then
    skip "needs python3-redis and redis-server"
    done_testing
fi

# check NAME CHECK [ARGUMENT]
check()
{
    name=$1
    shift
    mkdir "$1" || exit 1
    ok "$name" env -C "$1" /usr/bin/python3 "$top/tests/resp/resp_clients.py" "$sdb" "$@"
}

check "python3-redis and redis-cli work" clients
check "a kill loses no acknowledged write" kills "$(test_count 2 50)"
check "random commands reply as in Redis" against_redis "$(test_count 400 20000)"
done_testing
