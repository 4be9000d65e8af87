#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# prepare.sh: builds bindings/node/sdb.node. npm runs it to install from a git URL or a folder.
set -eu
cd "$(dirname "$0")/../.."
top=$PWD
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
trap 'exit 1' INT TERM

fail()
{
    tail -n 20 "$build/log" >&2
    echo 'sdb: the build failed; "./bootstrap deps node" in a checkout installs what it needs' >&2
    exit 1
}

{
    sh build-aux/binding-cflags.sh node &&
        { [ -f configure ] || autoreconf -i; } &&
        cd "$build" &&
        "$top/configure" --disable-tests &&
        make -j"$(nproc)" node-addon
} >"$build/log" 2>&1 || fail
cp bindings/node/sdb.node "$top/bindings/node/"
