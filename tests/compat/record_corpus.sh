#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# record_corpus.sh FOLDER: records the latest release's answers to the corpus, and the databases
# that it writes for it. build_release.sh has built it in FOLDER. See README.md.
# shellcheck disable=SC1091
set -eu
[ $# -eq 1 ] || { echo "usage: record_corpus.sh FOLDER" >&2; exit 2; }
compat=$(cd "$(dirname "$0")" && pwd)
top=$compat/../..
folder=$(cd "$1" && pwd)
sdb=$folder/sdb
. "$compat/release_lib.sh"
target=$compat/releases/$(latest_release)
. "$compat/files_lib.sh"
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
    python3 -B "$compat/corpus/corpus.py" --record --sdb "$sdb" "$@"
}

record sql "$work/sql_runner"
(cd "$work" && record_tables "$target/corpus-sql.jsonl.xz" "$target/tables.tar.xz")
record sqlite3 "$work/driver"
record python "$folder/python"
record node "$folder/node_modules"
