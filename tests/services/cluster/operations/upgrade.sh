#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# upgrade.sh: upgrades a cluster from an earlier release: one node at a time from the previous one,
# and with all nodes stopped from any. SDB_PREVIOUS names that release's sdb program, by its
# absolute path. `make check-upgrade` runs this test for each release.
. "${srcdir:-.}/tests/lib/tap.sh"

if ! [ -x /usr/bin/python3 ]; then
    skip "needs python3"
    done_testing
elif [ -z "${SDB_PREVIOUS:-}" ]; then
    skip "needs SDB_PREVIOUS, the sdb program of an earlier release"
    done_testing
fi

folder=tests/services/cluster/operations
script=$folder/old_release_scenarios.py
python_check "a cluster is stopped, and started with this build" $script stopped
# Release 0.2.0 lacks casts, and several of these kinds of data.
if "$SDB_PREVIOUS" :memory: 'SELECT 1::INT' >/dev/null 2>&1; then
    python_check "and so is one with every kind of data" $script stopped_with_all_kinds
fi
case $("$SDB_PREVIOUS" --version) in
"sdb 0."[1-5].*)
    python_check "old members are refused, and no write is lost" $script mixed
    python_check "an old node cannot join" $script old_joiner
    python_check "this build cannot join an old cluster, and does it no harm" $script new_joiner
    ;;
*)
    script=$folder/upgrade_scenarios.py
    python_check "nodes are upgraded one by one" $folder/change_scenarios.py upgrade
    python_check "old and new members lead in turn, with every kind of data" $script rolling
    python_check "they write to tables with stored results" $script results
    python_check "nodes of either release join a cluster of the other" $script joins
    python_check "a primary is upgraded before its replica" $script primary
    ;;
esac
done_testing
