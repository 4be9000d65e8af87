#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# replicas.sh: a primary and its replica are upgraded. The previous release runs beside this build,
# and an older one is refused until both are upgraded.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/cluster/operations/old_release_scenarios.py
case ${SDB_PREVIOUS_VERSION:?the version of SDB_PREVIOUS} in
0.1.*)
    skip "this release has no replicas"
    done_testing
    ;;
0.[2-5].*)
    python_check "an old replica is refused, and catches up after its upgrade" \
        $script refused_replica
    python_check "an old primary is refused, and is followed after its upgrade" \
        $script refused_primary
    ;;
*)
    python_check "the primary is upgraded first" $script primary_first
    python_check "the replica is upgraded first" $script replica_first
    ;;
esac
python_check "both are stopped, and started with this build" $script stopped_pair
done_testing
