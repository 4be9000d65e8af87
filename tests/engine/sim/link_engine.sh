#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# link_engine.sh SRCDIR OUTPUT ARCHIVE...: links the libraries into one object, in which each call
# NAME of the platform interface, and each other switch point, has become a call of sys_NAME.
set -eu
src=$1 output=$2
shift 2
trap 'rm -f "$output.all" "$output.names"' EXIT

# shellcheck disable=SC2086 # CC may have arguments
$CC -r -nostdlib -o "$output.all" -Wl,--whole-archive "$@"
{
    grep -o 'X([A-Za-z0-9_]*)' "$src/engine/platform/platform.h" | sed 's/X(\(.*\))/\1/'
    $NM -u "$output.all" | grep -oE '\<(__atomic_[a-z0-9_]+|memcpy|memmove|memcmp)$'
} | sed 's/.*/& sys_&/' >"$output.names"
${OBJCOPY:-objcopy} --redefine-syms="$output.names" "$output.all" "$output"
