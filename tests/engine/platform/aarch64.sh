#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# aarch64.sh: builds sdb for aarch64 Linux, and runs the C tests of storage, SQL and vectors under
# qemu. The dependencies are in $SDB_AARCH64_SYSROOT (see build-aux/aarch64-sysroot.sh).
. "${srcdir:-.}/tests/engine/platform/variant.sh"
. "${top:?}/tests/engine/platform/interchange.sh"
require aarch64-linux-gnu-gcc qemu-aarch64-static
root=${SDB_AARCH64_SYSROOT:-$top/build/aarch64-sysroot}
if [ ! -f "$root/usr/include/check.h" ]; then
    skip "$root is missing; ./bootstrap deps all creates it"
    done_testing
fi
enter_variant aarch64
libraries=$root/usr/lib/aarch64-linux-gnu
export PKG_CONFIG_SYSROOT_DIR="$root"
# A processor without pointer authentication is emulated several times as fast.
export QEMU_CPU=neoverse-n1 QEMU_LD_PREFIX=/usr/aarch64-linux-gnu
export QEMU_SET_ENV="LD_LIBRARY_PATH=$libraries:$root/lib/aarch64-linux-gnu"

build_variant --build="$(gcc -print-multiarch)" --host=aarch64-linux-gnu --enable-tests \
    --disable-shared CFLAGS=-O1 TEST_CFLAGS=-O0 PKG_CONFIG_LIBDIR="$libraries/pkgconfig" \
    CPPFLAGS="-isystem $root/usr/include -isystem $root/usr/include/aarch64-linux-gnu" \
    LDFLAGS="-L$libraries -Wl,-rpath-link,$libraries:$root/lib/aarch64-linux-gnu"
check_interchange qemu-aarch64-static
check_interchange qemu-aarch64-static -p 16384 # the page size of Apple processors
folders='engine/(platform|pager|batch)|wal|golden|index/(btree|lsm|kv)|sql|models/vector'
# test_kv_budget measures resident memory, which here includes the emulator's.
selected=$(make -s list-tests | tr ' ' '\n' | grep -E "^tests/($folders)/[^.]*\$" |
    grep -v test_kv_budget | xargs)
check_variant "$selected" check-TESTS check_PROGRAMS= check_LTLIBRARIES= check_SCRIPTS= \
    EMULATOR=qemu-aarch64-static TEST_PATIENCE=100
done_testing
