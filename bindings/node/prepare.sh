#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# prepare.sh: builds bindings/node/sdb.node. npm runs it to install from a git URL or a folder.
# It does so twice for a git URL, so the build directory is kept for the second run.
set -eu
cd "$(dirname "$0")/../.."
top=$PWD
build=$top/build-npm
mkdir -p "$build"
MAKE=$(command -v gmake || echo make) # the make of macOS is too old
export MAKE

fail()
{
    tail -n 20 "$build/log" >&2
    echo 'sdb: the build failed; "./bootstrap deps node" in a checkout installs what it needs' >&2
    exit 1
}

if [ ! -f "$build/bindings/node/sdb.node" ]; then
    notice="sdb: compiling the library, which takes several minutes; the log is $build/log"
    # npm hides the output of scripts.
    (echo "$notice" >/dev/tty) 2>/dev/null || echo "$notice" >&2
fi
{
    sh build-aux/binding-cflags.sh node &&
        { [ -f configure ] || autoreconf -i; } &&
        cd "$build" &&
        { [ -f Makefile ] || ../configure --disable-tests --enable-unity-build=auto; } &&
        "$MAKE" -j"$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)" node-addon
} >"$build/log" 2>&1 || fail
cp bindings/node/sdb.node "$top/bindings/node/"
cp "$top/bindings/node/drizzle/index.d.ts" "$top/bindings/node/drizzle/index.d.mts"
# The root of this package is the root of the checkout, so sdb/drizzle must resolve there.
cd "$top"
echo "module.exports = require('./bindings/node/drizzle');" >drizzle.js
echo "export * from './bindings/node/drizzle';" >drizzle.d.ts
echo "export * from './bindings/node/drizzle/index.mjs';" | tee drizzle.d.mts >drizzle.mjs
