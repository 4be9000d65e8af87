# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2154
# corpus_lib.sh: what the tests that replay the corpus share, on top of tests/lib/tap.sh.

# skip_unless WHY COMMAND...: ends the test as skipped if the command fails.
skip_unless()
{
    why=$1
    shift
    "$@" >/dev/null 2>&1 && return
    skip "$why"
    done_testing
}

# replays LANGUAGE PATH: CORPUS_SCRIPTS can hold a pattern of the scripts to replay.
replays()
{
    unchanged=
    # PRAGMA mmap_size has no effect on that platform.
    ! is_configured SDB_PLATFORM_POSIX || unchanged=setting/mmap_size/values
    /usr/bin/python3 -B "$top/tests/compat/corpus/corpus.py" --only "${CORPUS_SCRIPTS:-**}" \
        --unchanged "$unchanged" --sdb "$sdb" "$1" "$2" >replay.log 2>&1
    is $? 0 "the $1 corpus gets the recorded answers"
    sed 's/^/# /' replay.log
}

# build_package LANGUAGE TARGET: the packages need both forms of the library, with every feature.
build_package()
{
    skip_unless "needs the headers for $1; see ./bootstrap deps $1" \
        sh "$top/build-aux/binding-cflags.sh" "$1"
    skip_unless "needs a build with shared and static libraries" \
        ls "$build/.libs/libsdb.so" "$build/.libs/libsdb.a"
    skip_unless "needs a build without sanitizers or coverage" \
        grep -qx 'MODE_LDFLAGS = *' "$build/Makefile"
    run env -u MAKEFLAGS -u MAKELEVEL make -C "$build" "$2"
    is "$status" 0 "the package is built" || { tap_show errors "$err"; done_testing; }
}

skip_unless "needs python3" test -x /usr/bin/python3
for feature in text geo vector import column parquet series document graph queues topics objects; do
    skip_unless "needs the feature $feature" grep -q "^FEATURES =.* $feature\\b" "$build/Makefile"
done
for library in GEOS PROJ UTF8PROC STEMMER PCRE2; do
    skip_unless "needs a build with $library" is_configured "HAVE_$library"
done
