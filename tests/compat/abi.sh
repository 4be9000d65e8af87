#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# abi.sh: libsdb and libsdb-sqlite3 keep the symbols, types and constants of the latest release,
# and the comparison detects deliberate breaks. See README.md.
# shellcheck disable=SC1091,SC2154,SC2317
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers
compat=$top/tests/compat
cc=$(sed -n 's/^CC = //p' "$build/Makefile")
. "$compat/abi_lib.sh"
. "$compat/release_lib.sh"

if ! is_baseline_target; then
    types_skipped="the baselines describe x86-64 with glibc"
elif ! command -v abidiff >/dev/null || ! command -v abidw >/dev/null; then
    types_skipped="abidiff is not installed (Debian: abigail-tools)"
else
    types_skipped=
fi

release=$(latest_release)
baseline=$compat/releases/$release
grep -v '^#' "$compat/removed.txt" >removed

# kept FILE: prints the lines of a baseline that removed.txt does not name.
kept()
{
    awk 'FILENAME == "removed" { removed[$1] } FILENAME != "removed" && !($1 in removed)' \
        removed "$baseline/$1"
}

same_symbols()
{
    kept "$1.symbols" >expected && exported_symbols "$2" >symbols && none_missing expected symbols
}

same_types()
{
    sed "s/.*/'symbol_&'/" removed >removed_names
    sed "s/.*/<enumerator name='&'/" removed >>removed_names
    xz -dc "$baseline/$1.abi.xz" | grep -vFf removed_names >baseline.abi &&
        kept "$1.symbols" >expected && compare_types "$1" "$2" expected baseline.abi
}

same_constants()
{
    kept libsdb.constants >expected && describe_constants "$1" >values &&
        none_missing expected values
}

# holds NAME COMMAND...: like `ok`, and shows the command's report if it fails.
holds()
{
    name=$1
    shift
    run "$@"
    is "$status" 0 "$name"
    [ "$status" -eq 0 ] || printf '%s\n' "$out" "$err" | sed 's/^/#   /'
}

for library in libsdb libsdb-sqlite3; do
    if [ -f "$build/.libs/$library.so" ]; then
        holds "$library exports every symbol of $release" \
            same_symbols "$library" "$build/.libs/$library.so"
    else
        skip "symbols of $library: this build has no shared library"
    fi
    if [ -z "$types_skipped" ]; then
        holds "$library keeps the signatures and struct layouts of $release" \
            same_types "$library" "$top"
    else
        skip "types of $library: $types_skipped"
    fi
done
if $cc -dM -E -x c /dev/null | grep '__SIZEOF_SIZE_T__ 8' >/dev/null; then
    holds "libsdb keeps the constants of $release" same_constants "$top"
else
    skip "constants: the baselines assume a 64-bit size_t"
fi

while read -r name; do
    ok "$name was part of $release" grep -qw "^$name" "$baseline"/*.symbols "$baseline"/*.constants
    is "$(preprocess libsdb "$top" -dD | grep -w "$name")" "" "no header declares $name"
    ok "the changelog names $name" grep -qw "$name" "$top/CHANGELOG.md"
done <removed

# ---- the comparison detects breaks ---------------------------------------------------------------

# edit HEADER SED-SCRIPT: leaves a copy of the public headers, with one edit, in $work/edited.
edit()
{
    rm -rf edited && mkdir edited && cp -R "$top/include" edited && chmod -R u+w edited &&
        sed "$2" "$top/include/sdb/$1" >"edited/include/sdb/$1" || exit 1
    cmp -s "$top/include/sdb/$1" "edited/include/sdb/$1" || return 0
    echo "# this edit no longer matches $1: $2"
    exit 1
}

# rejects WHAT PATTERN COMMAND...: the command fails, and its report matches the pattern.
rejects()
{
    what=$1
    pattern=$2
    shift 2
    run "$@"
    like "$status:$out$err" "[1-9]*:*$pattern*" "rejects $what"
}

kept libsdb.symbols | grep -vx sdb_vacuum | sed 's/.*/void &(void) {}/' >stub.c
$cc -shared -fPIC -nostdlib -o stub.so stub.c || exit 1
rejects "a function that is no longer exported" sdb_vacuum same_symbols libsdb stub.so

edit db.h 's/SDB_OPEN_KEEP_SPACE = 1 << 8/SDB_OPEN_KEEP_SPACE = 1 << 30/'
rejects "a changed flag" SDB_OPEN_KEEP_SPACE same_constants "$work/edited"

if [ -n "$types_skipped" ]; then
    skip "changes of types: $types_skipped"
    done_testing
fi

edit db.h '/ sdb_sync(sdb_db/d'
rejects "a removed declaration" sdb_sync same_types libsdb "$work/edited"

edit db.h 's/ sdb_sync(sdb_db \*db/&, int more/'
rejects "an added parameter" sdb_sync same_types libsdb "$work/edited"

edit db.h '/^    uint64_t checkpoint_bytes;/d; s/^} sdb_options;/uint64_t checkpoint_bytes; &/'
rejects "a field moved to the end" checkpoint_bytes same_types libsdb "$work/edited"

edit db.h 's/uint64_t until_lsn;/uint64_t until_commit;/; t
s/uint64_t until_commit;/uint64_t until_lsn;/'
rejects "swapped fields" "offset changed" same_types libsdb "$work/edited"

edit db.h 's/unsigned direct_io;/unsigned direct;/'
rejects "a renamed field" sdb_options.direct_io same_types libsdb "$work/edited"

edit kv.h 's/^} sdb_slice;/uint64_t more; &/'
rejects "a field appended to a struct without a size prefix" sdb_slice \
    same_types libsdb "$work/edited"

edit db.h 's/^} sdb_options;/uint64_t more; & struct sdb_db { int a; }; int sdb_more(void);/
s/^} sdb_backend;/, SDB_BACKEND_MORE &/'
holds "accepts an appended option, a new function, a new enumerator and a changed opaque type" \
    same_types libsdb "$work/edited"
done_testing
