#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# text.sh BUILD SUITES: full-text search in sdb, SQLite's FTS5, Xapian and Lucene, in one run.
# `make bench-text` runs it. It fails if the engines' answers disagree, not if a goal is missed.
#
# SUITES/models/models-dev.tar.zst has the passages and queries. Environment:
#   TEXT_DATA     a folder with passages-dev.tsv and queries.tsv, instead of that archive
#   TEXT_ENGINES  the engines to run (default: sdb api fts5 xapian lucene). `sdb` is an FTS5 table
#                 in sdb, with the same statements as `fts5`; `api` is <sdb/text.h>
#   TEXT_STEPS    the steps after indexing (default: query commit memory)
#   SQLITE        SQLite's library (default: libsqlite3.so.0)
#   JARS          the folder with Lucene 8 (default: /usr/share/java)
#   DB            the folder for the indexes (default: $TMPDIR or /tmp)
set -u
LC_ALL=C
export LC_ALL
usage='usage: text.sh BUILD SUITES'
here=$(cd "$(dirname "$0")" && pwd) || exit 1
programs=$(cd "${1:?$usage}/bench/models/text" && pwd) || exit 1
archive=${2:?$usage}/models/models-dev.tar.zst
steps=${TEXT_STEPS:-query commit memory}
sqlite=${SQLITE:-libsqlite3.so.0}
temp=$(mktemp -d "${DB:-${TMPDIR:-/tmp}}/sdb-text.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM

data=${TEXT_DATA:-$temp/dev/fts}
if [ -z "${TEXT_DATA:-}" ]; then
    [ -f "$archive" ] || { echo "text.sh: $archive is missing; set SDB_SUITES" >&2; exit 1; }
    zstd -dc "$archive" | tar x -C "$temp" dev/fts/passages-dev.tsv dev/fts/queries.tsv || exit 1
fi
classpath=$temp
for jar in "${JARS:-/usr/share/java}"/lucene-core-8*.jar \
    "${JARS:-/usr/share/java}"/lucene-analyzers-common-8*.jar; do
    classpath=$classpath:$jar
done

# prepare ENGINE: compiles its program if necessary. Returns 1 if the engine is not installed.
prepare()
{
    case $1 in
    fts5) [ -z "$(env LD_PRELOAD="$sqlite" true 2>&1)" ] ;;
    xapian)
        command -v "${CXX:-c++}" >/dev/null && pkg-config --exists xapian-core || return 1
        ${CC:-cc} -O2 -I"$here/../../.." -c "$here/text_driver.c" -o "$temp/driver.o" || exit 1
        # shellcheck disable=SC2046
        "${CXX:-c++}" -O2 -I"$here/../../.." "$here/text_xapian.cpp" "$temp/driver.o" \
            -o "$temp/text_xapian" $(pkg-config --cflags --libs xapian-core) || exit 1
        ;;
    lucene)
        command -v javac >/dev/null && [ -f "$jar" ] || return 1
        javac -cp "$classpath" -d "$temp" "$here/TextLucene.java" || exit 1
        ;;
    esac
}

# measure ENGINE STEP ARGUMENT...: runs its program, and records the figures under STEP.
measure()
{
    name=$1
    step=$2
    shift 2
    echo "text.sh: $name: $step" >&2
    case $name in
    sdb) "$programs/text_sql" "$@" ;;
    api) "$programs/text_api" "$@" ;;
    fts5) LD_PRELOAD=$sqlite "$programs/text_sql" "$@" ;;
    xapian) "$temp/text_xapian" "$@" ;;
    lucene) java -cp "$classpath" TextLucene "$@" ;;
    *) echo "text.sh: unknown engine $name" >&2; false ;;
    esac >"$temp/out" || exit 1
    sed "s/^/$name	$step	/" "$temp/out" >>"$temp/figures"
}

empty_folder()
{
    rm -rf "$temp/db" && mkdir "$temp/db" || exit 1
}

passages=$data/passages-dev.tsv
index=$temp/db/index
for engine in ${TEXT_ENGINES:-sdb api fts5 xapian lucene}; do
    prepare "$engine" || { echo "# $engine: skipped, it is not installed"; continue; }
    empty_folder
    measure "$engine" index index "$index" "$passages" 1
    # sdb leaves holes in its file for space that is free, so the two sizes can differ.
    find "$temp/db" -type f -exec stat -c '%b %B %s' {} + | awk -v engine="$engine" '
        { bytes += $1 * $2; total += $3 }
        END { printf "%s\tindex\tbytes\t%.0f\t%.0f\n", engine, bytes, total }' >>"$temp/figures"
    for task in $steps; do
        case $task:$engine in
        query:*)
            measure "$engine" query query "$index" "$data/queries.tsv" "$temp/answers"
            awk -v engine="$engine" '{ print engine "\tanswer\t" NR "\t" $0 }' "$temp/answers" \
                >>"$temp/figures"
            ;;
        commit:sdb | commit:api | commit:fts5)
            empty_folder
            measure "$engine" commit commit "$index" "$passages"
            ;;
        memory:sdb | memory:api)
            empty_folder
            measure "$engine" memory index "$index" "$passages" 10
            ;;
        commit:* | memory:*) ;;
        *) echo "text.sh: unknown step $task" >&2; exit 1 ;;
        esac
    done
done
awk -v processors="$(nproc)" -f "$here/text_table.awk" "$temp/figures"
