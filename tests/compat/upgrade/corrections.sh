#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# corrections.sh: random stored results of an earlier release are migrated, also in a cluster.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"
compat=$top/tests/compat
# shellcheck source=tests/compat/release_lib.sh
. "$compat/release_lib.sh"

case ${SDB_PREVIOUS_VERSION:?} in 0.[123].*)
    skip "only 0.4.0 and later have materialized views"
    done_testing ;;
esac
ok "they have the current results before and after the migration" /usr/bin/python3 -B \
    "$compat/upgrade/corrections.py" "$sdb" "${SDB_PREVIOUS:?}" "$(test_count 150 900)"
if [ "$SDB_PREVIOUS_VERSION" = "$(latest_release)" ]; then
    python_check "tables with views and expression indexes stay writable in a mixed cluster" \
        tests/services/cluster/operations/upgrade_scenarios.py results
fi
done_testing
