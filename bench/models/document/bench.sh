#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# bench.sh PROGRAM COUNT: runs doc_bench in a temporary folder. MongoDB takes part if mongod is on
# PATH and pkg-config finds libmongoc; it listens only on a socket in that folder.
here=$(dirname "$0")
temp=$(mktemp -d) || exit 1
server=
trap '[ -z "$server" ] || { kill "$server"; wait "$server"; }; rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM

if command -v mongod >/dev/null &&
    flags=$(pkg-config --cflags --libs libmongoc-1.0 2>/dev/null); then
    # shellcheck disable=SC2086
    ${CC:-cc} -O2 -fPIC -shared -I"$here/../../.." -o "$temp/mongodb.so" \
        "$here/doc_engine_mongodb.c" $flags || exit 1
    mkdir "$temp/data"
    mongod --dbpath "$temp/data" --bind_ip "$temp/mongodb.sock" --nounixsocket \
        --setParameter diagnosticDataCollectionEnabled=false >"$temp/log" 2>&1 &
    server=$!
    for _ in $(seq 60); do
        grep -q 'Waiting for connections' "$temp/log" && break
        sleep 0.5
    done
    "$1" "$temp" "$2" "$temp/mongodb.so"
else
    "$1" "$temp" "$2"
fi
