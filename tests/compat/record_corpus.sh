#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# record_corpus.sh VERSION FOLDER: records what a release answers to the corpus, in
# releases/VERSION. build_release.sh has built it in FOLDER. See README.md.
set -eu
[ $# -eq 2 ] || { echo "usage: record_corpus.sh VERSION FOLDER" >&2; exit 2; }
version=$1
compat=$(cd "$(dirname "$0")" && pwd)
folder=$(cd "$2" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

"${CC:-cc}" -include config.h -DSDB_BUILDING -I"$folder/src" -I"$folder/src/build" \
    -I"$folder/src/include" -o "$work/sql_runner" "$compat/sql_runner.c" \
    -L"$folder/prefix/lib" -Wl,-rpath,"$folder/prefix/lib" -lsdb
python3 -B "$compat/corpus/corpus.py" --record "$version" sql "$work/sql_runner"
python3 -B "$compat/corpus/corpus.py" --record "$version" python "$folder/python"
python3 -B "$compat/corpus/corpus.py" --record "$version" node "$folder/node_modules"
