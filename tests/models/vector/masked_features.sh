#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# masked_features.sh: distances work on a virtual processor that has AVX2 but hides F16C.
. "${srcdir:-.}/tests/lib/tap.sh"

if [ "$(uname -m)" != x86_64 ] || ! command -v qemu-x86_64 >/dev/null ||
    grep -q '^[A-Z_]*CFLAGS = .*-fsanitize' "${build:?}/Makefile"; then
    skip "needs x86-64, qemu-user and a build without sanitizers"
    done_testing
fi
distance=$("$build/libtool" --mode=execute qemu-x86_64 -cpu Haswell,-f16c "$build/sdb" :memory: "
    SELECT l2_distance(json_group_array(value)::HALFVEC(16),
                       json_group_array(value + 1)::HALFVEC(16))
    FROM generate_series(1, 16)" 2>qemu.log)
ok "half-precision vectors need no F16C" test "$distance" = 4.0
done_testing
