#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# responsive.sh: the threads of the event loop, and work that must leave it.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/server/responsive.py
python_check "threads share the connections" $script threads
python_check "threads share the connections, with epoll" $script threads_with_epoll
python_check "data that left the system's cache is read and written" $script evicted_data
python_check "a huge value is not fetched again and again, nor charged twice" \
    $script uncacheable_value
if getconf GNU_LIBC_VERSION >/dev/null 2>&1; then
    export COLD_DISK="${work:?}/cold_disk.so"
    ok "the preloaded library compiles" cc -D_GNU_SOURCE -shared -fPIC -o "$COLD_DISK" \
        "${top:?}/tests/services/server/cold_disk.c"
    python_check "reads and writes that need the disk are postponed" $script cold_data
    python_check "so are WATCH, a read-only MULTI and a blocking read" $script cold_sessions
    python_check "so are the look-ups of tokens, for HTTP and AUTH" $script cold_routes
    if grep -q "define HAVE_EXPAT 1" "${build:?}/config.h"; then
        python_check "a postponed S3 request has its CORS headers once" $script cold_bucket_policy
    else
        skip "built without expat"
    fi
    python_check "a postponed read does not disable a gateway route" $script cold_gateway_pool
else
    skip "preloading needs glibc"
fi
python_check "commits on the loop are neither lost nor repeated" $script quick_commits
python_check "a long Redis read runs on a worker" $script long_read
python_check "so does a long read-only MULTI block" $script long_block
python_check "PUBLISH, PUBSUB and INFO reply alike in short and long blocks" $script long_pubsub
python_check "a long block sees one state of the subscriptions" $script changing_subscriptions
python_check "WATCH notices a long write that stores the same value" $script long_watched_write
python_check "a command with many arguments runs on a worker" $script many_arguments
python_check "PUBLISH and PUBSUB match many long patterns" $script many_patterns
python_check "a large block can create many keyspaces" $script many_new_keyspaces
if grep -q "define HAVE_LUA 1" "$build/config.h"; then
    python_check "a long script gets the result of PUBLISH" $script long_script
    python_check "a script continues a client's scan" $script script_with_cursor
fi
python_check "a worker matches a costly pattern, and its cursor stays valid" $script long_scan
python_check "a worker reads a large commit for CLIENT TRACKING" $script long_tracking
python_check "a long write invalidates a tracked key before its reply" $script early_invalidation
python_check "a callback that blocks the loop is logged" $script slow_callback
python_check "after --become-owner, a stopped first process delays nothing" $script take_over
done_testing
