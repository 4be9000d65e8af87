#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: checks the ST_ functions against the geo data of SUITES/models (see
# suite.py). SUITES may also be an unpacked folder of that data. Prints TAP.
set -u
here=$(cd "$(dirname "$0")" && pwd)
sdb=$(cd "$1" && pwd)/sdb
data=$2
if ! command -v python3 >/dev/null; then
    echo "1..0 # SKIP needs python3"
    exit 0
fi
if ! [ -d "$data/golden" ]; then
    temp=$(mktemp -d "${TMPDIR:-/tmp}/sdb-geometry.XXXXXX") || exit 1
    trap 'rm -rf "$temp"' EXIT
    trap 'exit 130' INT TERM
    zstd -dc --long=27 "$2/models/models-dev.tar.zst" | tar x -C "$temp" --wildcards '*/geo/*' ||
        exit 1
    data=$(dirname "$(find "$temp" -type d -name golden)")
fi
timeout 600 python3 "$here/suite.py" "$sdb" "$data"
