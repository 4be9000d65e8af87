#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# corrections.sh: stored results of an earlier release stay writable where they are right.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

case ${SDB_PREVIOUS_VERSION:?} in
0.[123].*)
    skip "only 0.4.0 and later have materialized views"
    done_testing
    ;;
0.4.*)
    ok "what counts as unaffected by version 5 has the current results" /usr/bin/python3 -B \
        "$top/tests/compat/upgrade/corrections.py" \
        "$sdb" "${SDB_PREVIOUS:?}" "$(test_count 150 900)"
    ;;
esac
python_check "tables with views and expression indexes stay writable in a mixed cluster" \
    tests/services/cluster/operations/upgrade_scenarios.py results
done_testing
