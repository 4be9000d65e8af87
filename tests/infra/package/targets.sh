#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# targets.sh: configure refuses unsupported targets and says what is supported.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

if [ -f "${top:?}/config.status" ]; then
    skip "configure cannot run elsewhere while the source tree is configured"
    done_testing
fi
for host in x86_64-apple-darwin i686-linux-gnu s390x-linux-gnu; do
    run "$top/configure" --host=$host
    like "${status:?}:${err?}" "1:*unsupported target*64-bit little-endian Linux*" "$host"
done
done_testing
