#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# record_corpus.sh VERSION FOLDER: records what a release answers to the scripts that
# releases/VERSION lacks. build_release.sh has built it in FOLDER. See README.md.
set -eu
[ $# -eq 2 ] || { echo "usage: record_corpus.sh VERSION FOLDER" >&2; exit 2; }
version=$1
compat=$(cd "$(dirname "$0")" && pwd)
top=$compat/../..
folder=$(cd "$2" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

"${CC:-cc}" -include config.h -DSDB_BUILDING -I"$folder/src" -I"$folder/src/build" \
    -I"$folder/src/include" -o "$work/sql_runner" "$compat/sql_runner.c" \
    -L"$folder/prefix/lib" -Wl,-rpath,"$folder/prefix/lib" -lsdb
"${CC:-cc}" -I"$top" -I"$top/include" -o "$work/driver" "$top/tests/sql/writes/write_driver.c" \
    "$top"/tests/sql/writes/driver_*.c -L"$folder/prefix/lib" -Wl,-rpath,"$folder/prefix/lib" \
    -lsdb-sqlite3 -lxxhash

# record LANGUAGE PATH
record()
{
    python3 -B "$compat/corpus/corpus.py" --record "$version" --sdb "$folder/sdb" "$@"
}

record sql "$work/sql_runner"
record sqlite3 "$work/driver"
record python "$folder/python"
record node "$folder/node_modules"
