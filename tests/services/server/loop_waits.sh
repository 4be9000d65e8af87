#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# loop_waits.sh: the event loop does not read the disk, even if nothing stays cached.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/server/loop_waits.py
export COLD_DISK="${work:?}/cold_disk.so"
if ! getconf GNU_LIBC_VERSION >/dev/null 2>&1; then
    skip "preloading needs glibc"
    done_testing
fi
ok "the preloaded library compiles" \
    cc -D_GNU_SOURCE -shared -fPIC -o "$COLD_DISK" "${top:?}/tests/services/server/cold_disk.c"
python_check "large values, and more pages than the cache holds" $script uncached_data
python_check "WATCH and a read-only MULTI block" $script read_only_block
python_check "HSCAN and a blocking XREAD" $script cursors_and_streams
python_check "the writes of queues and topics" $script batched_writes
python_check "sharded transactions and scans" $script shard_batches
python_check "the members of a chat" $script chat_members
python_check "a key that a client tracks" $script tracked_key
python_check "the log, for a client that tracks" $script tracked_log
python_check "a page that another thread is reading" $script latched_page
python_check "tokens, for Redis, feeds and Hrana" $script tokens
python_check "the gateway, the balancer and push queues" $script configuration
if grep -q "define HAVE_EXPAT 1" "${build:?}/config.h"; then
    python_check "S3 requests and forms" $script s3_requests
else
    skip "built without expat"
fi
python_check "a shard group" $script shard_group
python_check "a leaderless backup" $script leaderless_backup
done_testing
