#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# member_waits.sh: the event loop of a member or a primary neither reads nor syncs a file.
. "${srcdir:-.}/tests/lib/tap.sh"

folder=tests/services/cluster/members
script=$folder/member_waits.py
export WATCHED_DISK="${work:?}/watched_disk.so"
if ! getconf GNU_LIBC_VERSION >/dev/null 2>&1; then
    skip "preloading needs glibc"
    done_testing
fi
ok "the preloaded library compiles" \
    cc -D_GNU_SOURCE -shared -fPIC -o "$WATCHED_DISK" "${top:?}/$folder/watched_disk.c"
python_check "a follower that is far behind, and a backup" $script lagging_follower
python_check "a new leader's tokens and Redis configuration" $script new_leader
python_check "a large catalog, and replicas that start and stop" $script shard_replicas
python_check "a recovered cluster adopts its shards" $script adoption
python_check "the first read replica, its snapshot, and the fence" $script fence
python_check "a fence that cannot be synced is sent again" $script unsaved_fence
done_testing
