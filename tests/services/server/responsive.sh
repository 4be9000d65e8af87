#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# responsive.sh: the threads of the event loop, and work that must leave it.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/server/responsive.py
python_check "threads share the connections" $script threads
python_check "threads share the connections, with epoll" $script threads_with_epoll
python_check "data that left the system's cache is read and written" $script evicted_data
python_check "a huge value can be watched, and its read is charged once" \
    $script uncacheable_value
if getconf GNU_LIBC_VERSION >/dev/null 2>&1; then
    export COLD_DISK="${work:?}/cold_disk.so"
    ok "the preloaded library compiles" cc -D_GNU_SOURCE -shared -fPIC -o "$COLD_DISK" \
        "${top:?}/tests/services/server/cold_disk.c"
    python_check "reads and writes that need the disk" $script cold_data
    python_check "WATCH, a read-only MULTI and a blocking read from the disk" $script cold_sessions
    python_check "tokens that are on the disk, for HTTP and AUTH" $script cold_routes
    if grep -q "define HAVE_EXPAT 1" "${build:?}/config.h"; then
        python_check "an S3 request that needs the disk has its CORS headers once" \
            $script cold_bucket_policy
    else
        skip "built without expat"
    fi
    python_check "a read from the disk does not disable a gateway route" $script cold_gateway_pool
else
    skip "preloading needs glibc"
fi
python_check "small writes beside SQL are neither lost nor repeated" $script quick_commits
python_check "a long Redis read keeps its place in a pipeline" $script long_read
python_check "a long read-only MULTI block" $script long_block
python_check "PUBLISH, PUBSUB and INFO reply in a block as outside of one" $script long_pubsub
python_check "a long block sees one state of the subscriptions" $script changing_subscriptions
python_check "WATCH notices a long write that stores the same value" $script long_watched_write
python_check "a command with many arguments" $script many_arguments
python_check "PUBLISH with many long patterns" $script many_patterns
python_check "a large block can create many keyspaces" $script many_new_keyspaces
if grep -q "define HAVE_LUA 1" "$build/config.h"; then
    python_check "a long script gets the result of PUBLISH" $script long_script
    python_check "a key expires for the commands behind a long script" $script expiry_after_script
    python_check "revoking a token ends its script, and does not wait for it" $script revoked_script
    python_check "a script can continue a client's cursor" $script script_with_cursor
fi
python_check "a cursor stays valid after a costly pattern" $script long_scan
python_check "CLIENT TRACKING reads a large commit" $script long_tracking
python_check "a long write invalidates a tracked key before its reply" $script early_invalidation
python_check "a callback that blocks the loop is logged" $script slow_callback
python_check "after --become-owner, a stopped first process delays nothing" $script take_over
done_testing
