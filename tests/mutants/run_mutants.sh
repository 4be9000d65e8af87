#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# run_mutants.sh SRCDIR: checks that a test notices each bug of tests/mutants/*list. `make mutants`
# runs it in the build whose library contains them (engine/base/mutant.h).
#
# Each test must pass without a mutant, and one of its cases must fail with it; a timeout does not
# count. A mutant that survives the default counts gets three more runs with the full counts,
# because some bugs show only when two threads meet. With AREA set, only the mutants inside that
# folder, or with a test inside it, are run. Prints TAP; the last line is "# caught/all caught".
set -u
src=$1
srcdir=$src builddir=. CK_TIMEOUT_MULTIPLIER=5
export srcdir builddir CK_TIMEOUT_MULTIPLIER

# run TEST ENVIRONMENT
run()
{
    case $1 in
    *.sh) set -- "$2" sh "$src/$1" ;;
    *) set -- "$2" "./$1" ;;
    esac
    assignments=$1
    shift
    # shellcheck disable=SC2086 # a list
    env TMPDIR="$MUTANTS_TEMP" $assignments timeout -k 5 300 "$@" 2>&1 </dev/null
}

# passes TEST ENVIRONMENT: without a mutant.
passes()
{
    output=$(run "$1" "$2") && return
    printf 'not ok - %s %s fails without a mutant:\n%s\n' "$1" "$2" \
        "$(printf '%s\n' "$output" | tail -n 20 | sed 's/^/# /')"
    return 1
}

# first_failure TEST ENVIRONMENT: prints the name of the first case that fails. Check reports each
# case as it ends, so the closed pipe stops the test early. S marks a failure in the case's fixture.
first_failure()
{
    run "$1" "$2 CK_LOG_FILE_NAME=-" | sed -n '/timeout expired/d
        /^not ok /{p;q;}
        /:[FES]:/{s/.*:[FES]:[^:]*:\([^:]*\):.*/\1/p;q;}'
}

# try_mutant NAME BUG TEST ENVIRONMENT
try_mutant()
{
    for full in 0 1 1 1; do
        failure=$(first_failure "$3" "SDB_TEST_FULL=$full $4 SDB_MUTANT=$1")
        [ -n "$failure" ] || continue
        [ $full -eq 0 ] || passes "$3" "SDB_TEST_FULL=1 $4" || return
        echo "ok - $1 ($2): ${3##*/}: $failure"
        return
    done
    echo "not ok - $1 ($2): $3 did not notice"
}

# The parallel jobs: run_mutants.sh SRCDIR --clean|--mutant LINE.
if [ $# -eq 3 ]; then
    IFS='|' read -r name bug test environment <<END
$3
END
    if [ "$2" = --clean ]; then
        passes "$test" "SDB_TEST_FULL=0 $environment"
    else
        try_mutant "$name" "$bug" "$test" "$environment"
    fi
    exit
fi

temp=$(mktemp -d "${TMPDIR:-/tmp}/sdb-mutants.XXXXXX") || exit 1
chmod 755 "$temp" || exit 1 # some tests drop their privileges
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM
MUTANTS_TEMP=$temp
export MUTANTS_TEMP

# mutants_in FOLDER...
mutants_in()
{
    (cd "$src" && grep -rhoE --include='*.[ch]' 'MUTANT\([a-z0-9_]+\)' "$@") |
        sed 's/.*(\(.*\))/\1/' | grep -v '^name$' | sort -u
}

# in_parallel --clean|--mutant: one job for each line of the standard input.
in_parallel()
{
    xargs -r -d '\n' -n 1 -P $(($(nproc) + 1)) sh "$0" "$src" "$1"
}

sed "/^#/d;s/ *| */|/g" "$src"/tests/mutants/*list >"$temp/all"
sed 's/|.*//' "$temp/all" | sort >"$temp/listed"
mutants_in engine wal index sql-lite-frontend services >"$temp/present"
if ! diff "$temp/listed" "$temp/present" >"$temp/diff"; then
    echo "not ok - tests/mutants/list and the library name different mutants:"
    sed -n 's/^</# only in the list:/p;s/^>/# only in the library:/p' "$temp/diff"
    exit 1
fi
area=${AREA:-}
if [ -n "$area" ]; then
    { mutants_in "$area" | sed 's/.*/^&|/'; echo "|${area%/}/"; } >"$temp/patterns"
    grep -f "$temp/patterns" "$temp/all" >"$temp/list"
else
    cp "$temp/all" "$temp/list"
fi
count=$(wc -l <"$temp/list")
if [ "$count" -eq 0 ] && [ -n "$area" ]; then
    echo "1..0 # SKIP $area has no mutants"
    exit 0
fi

# A shell test may use any program.
targets=$(cut -d'|' -f3 "$temp/list" | sort -u)
case $targets in *.sh*) targets='check TESTS=' ;; esac
# shellcheck disable=SC2086 # one word per test
${MAKE:-make} -s $targets || exit 1
sort -u -t'|' -k3 "$temp/list" | in_parallel --clean || exit 1
in_parallel --mutant <"$temp/list" | tee "$temp/results"
caught=$(grep -c '^ok ' "$temp/results")
echo "1..$count"
echo "# $caught/$count caught"
[ "$count" -gt 0 ] && [ "$caught" -eq "$count" ]
