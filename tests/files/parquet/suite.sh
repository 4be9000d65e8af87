#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: reads the Parquet files of SUITES/models, and compares sdb with DuckDB and
# pyarrow in both directions (see peers.py). SUITES may also be a folder of Parquet files. It finds
# duckdb on PATH, and pyarrow in $PYTHON (default python3). Prints TAP.
files=$2
python=${PYTHON:-python3}
command -v "$python" >/dev/null || { echo "1..0 # SKIP needs python3"; exit 0; }
scratch=$(mktemp -d "${TMPDIR:-/tmp}/sdb-parquet.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM
if [ -f "$2/models/parquet-dev.tar.zst" ]; then
    zstd -dc --long=27 "$2/models/parquet-dev.tar.zst" | tar x -C "$scratch" || exit 1
    files=$scratch
fi
timeout 900 "$python" "$(dirname "$0")/peers.py" "$1" "$files" "$scratch"
