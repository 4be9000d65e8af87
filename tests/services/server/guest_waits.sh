#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# guest_waits.sh: the event loop of a server that is a guest does not wait for the file's owner.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/server/guest_waits.py
export PRELOADED="${work:?}/preloaded.so"
if ! getconf GNU_LIBC_VERSION >/dev/null 2>&1; then
    skip "preloading needs glibc"
    done_testing
fi
ok "the preloaded library compiles" cc -D_GNU_SOURCE -shared -fPIC -o "$PRELOADED" \
    "${top:?}/tests/services/server/cold_disk.c" "$top/tests/services/server/slow_owner.c"
python_check "other keys and SQL are served while the owner reads the disk" $script slow_disk
python_check "a slow read sees each change and expiry" $script slow_reads
python_check "no request or timer waits on the loop for a silent owner" $script silent_owner
python_check "requests finish once if every call is slow, and leave nothing open" $script slow_owner
python_check "a tracked key is invalidated if every call is slow" $script late_invalidation
python_check "a revocation and a new listener take effect before their replies" $script own_changes
python_check "the loop neither deposes a stopped owner, nor recovers" $script stopped_owner
python_check "nor does it recover after a kill, or read the disk later" $script killed_owner
python_check "large writes succeed beside small ones after a takeover" $script large_writes
python_check "an acknowledged large write survives its owner, once" $script kill_after_large_write
python_check "a takeover that fails is reported, and tried again" $script failed_takeover
done_testing
