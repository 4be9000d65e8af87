#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite_reports.sh: a missing outside suite is skipped, and known failures are compared by name.
. "${srcdir:-.}/tests/lib/tap.sh"

run env SDB_SUITES=absent sh "$top/build-aux/check-suites.sh" "$top" "$build"
like "$status:$out" "0:*ok # SKIP absent/sql/tpch is missing*" "a missing suite is named"
is "$(printf '%s\n' "$out" | grep -v '^#\|^ok # SKIP')" "" "and nothing counts as passed"

echo "a.test $(printf 'SELECT\n1' | md5sum | cut -c1-6) a reason" >known

# compare VALUE...: the report on a file of 9 records, in which each SELECT VALUE has failed.
# shellcheck disable=SC2317 # called through run
compare()
{
    {
        printf '# in/a.test: SELECT\n%s\n#   wrong rows\n' "$@"
        echo "not ok 1 - in/a.test: $((9 - $#)) of 9"
    } | perl "$top/tests/sql/known_records.pl" in/ known
}

run compare 1
like "$status:$out" "0:ok - a.test: 8 of 9, known: a reason*" "a known failure passes"
run compare 2
like "$status:$out" "1:*fails: SELECT 2*not ok - a.test*but passing*" "another in its place fails"
run compare 1 1
like "$status:$out" "1:*not ok - a.test: 7 of 9*" "one name excuses one record"
done_testing
