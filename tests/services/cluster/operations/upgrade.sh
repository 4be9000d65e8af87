#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# upgrade.sh: a rolling upgrade under load. SDB_PREVIOUS names the sdb program of an earlier
# release, by its absolute path. `make check-upgrade` runs only this test.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! [ -x /usr/bin/python3 ]; then
    skip "needs python3"
elif [ -z "${SDB_PREVIOUS:-}" ]; then
    skip "needs SDB_PREVIOUS, the sdb program of an earlier release"
else
    python_check "nodes of an earlier release are upgraded one by one" \
        tests/services/cluster/operations/change_scenarios.py upgrade
    if "$SDB_PREVIOUS" :memory: 'SELECT 1::INT' >/dev/null 2>&1; then
        script=tests/services/cluster/operations/upgrade_scenarios.py
        python_check "old and new members lead in turn, with every kind of data" $script rolling
        python_check "a primary is upgraded before its replica" $script primary
    else
        skip "needs release 0.3.0 or later for its kinds of data"
    fi
fi
done_testing
