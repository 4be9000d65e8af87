#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# resp_libraries.sh: job queues, locks and rate limiters work across a kill and a failover.
. "${srcdir:-.}/tests/lib/tap.sh"

if [ "${SDB_TEST_FULL:-}" != 1 ] || ! grep -q 'define HAVE_LUA 1' "$build/config.h"; then
    skip "runs only with SDB_TEST_FULL=1, in a build with Lua"
    done_testing
fi
NODE_PATH=$build/redis-clients/node_modules
export NODE_PATH

is_present()
{
    case $1 in
    celery | rq) /usr/bin/python3 -c "import $1" ;;
    sidekiq) command -v sidekiq ;;
    *) test -d "$NODE_PATH/bullmq" ;;
    esac >/dev/null 2>&1
}

for library in ${LIBRARIES:-celery rq sidekiq bullmq locks}; do
    if ! is_present "$library"; then
        skip "$library is missing; ./bootstrap deps all installs it"
        continue
    fi
    for fault in kill failover; do
        python_check "$library loses nothing in a $fault" \
            tests/services/protocols/resp/resp_libraries.py "$library-$fault"
    done
done
done_testing
