#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# check.sh TEST...: tests the amalgamation with the programs in check-amalgamation.dir, which
# build-aux/amalgamation/local.am has linked. Each TEST is a C test.
. "${srcdir:-.}/tests/infra/package/common.sh"
: "${top:?}" "${build:?}" "${work:?}"
folder=$build/check-amalgamation.dir

check_suites()
{
    corpus=${SDB_SUITES:-$top/../shared/suites}/sql/slt-dev.tar.zst
    if [ -e "$corpus" ]; then
        run env STRIDE=16 sh "$top/tests/sql/suite.sh" "$folder/check_slt" "$corpus"
        is "${status:?}" 0 "sqllogictest's sample passes"
        printf '%s\n' "${out?}" | grep -v '^ok' | sed 's/^/# /'
    else
        skip "$corpus is missing"
    fi
    run env srcdir="$top" builddir="$build" SQL_RUNNER="$folder/sql_runner" \
        sh "$top/tests/compat/corpus.sh"
    if [ "$status" -eq 0 ] && [ -z "${out##*'# SKIP'*}" ]; then
        skip "the corpus${out#*'# SKIP'}"
    else
        is "$status" 0 "the corpus of earlier releases gets the recorded answers"
        printf '%s\n' "$out" | sed 's/^/# /'
    fi
}

# A macro that quotes a renamed identifier would change a message or an SQL name silently.
check_literals()
{
    must "the file is preprocessed" cc -E -P -DNDEBUG -o sdb.i "$folder/sdb.c"
    is "$(grep -oE '"[a-zA-Z]\w*[a-zA-Z0-9]__[a-z]\w*"' sdb.i | grep -v '^"sdb__')" "" \
        "no string is a renamed identifier"
}

# query SQL: runs it on the small amalgamation.
query()
{
    echo "s$1" | ./sql_runner 2>&1
}

check_small()
{
    compiler=clang
    command -v clang >/dev/null || { skip "clang is missing, so cc is used" && compiler=cc; }
    must "$compiler accepts the whole file without a warning" \
        $compiler -Wall -Wextra -Werror -fsyntax-only "$folder/sdb.c"
    set -- perl "$top/build-aux/amalgamation/generate.pl" "$top" "$build" small
    run "$@" teleport
    like "${err?}" '*unknown feature "teleport"*' "an unknown feature is refused"
    run "$@" redis
    like "$err" '*redis needs the server*' "so is one that needs the server"
    must "two features are chosen" "$@" text vector
    must "$compiler compiles them without a warning" $compiler -Werror -c small/sdb.c
    must "they link with three libraries" $compiler -o sql_runner \
        "$build/tests/compat/sql_runner.o" sdb.o -lzstd -llz4 -lxxhash -lm -pthread
    is "$(nm -g --defined-only sdb.o | grep -v ' sdb_[^_]')" "" "only sdb's API is exported"
    like "$(query "SELECT l2_distance('[0, 0]', '[3, 4]')")" '*R*5.0*' "a chosen feature works"
    like "$(query 'SELECT ST_Point(1, 2)')" '*lacks the feature*geo*' "a missing one is named"
    like "$(query "SELECT regexp_matches('a', 'a')")" '*without PCRE2*' "so is a missing library"
}

check_suites
check_literals
check_small
cd "$build" || exit 1
for test; do
    run timeout 1200 "$folder/$test"
    if [ "$status" -eq 77 ]; then
        skip "$test"
    else
        is "$status" 0 "$test"
        [ "$status" -eq 0 ] || tap_show output "$out$err"
    fi
done
done_testing
