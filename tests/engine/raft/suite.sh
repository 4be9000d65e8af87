#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: the quorum, confchange and interaction tests of etcd-io/raft. Prints TAP,
# one line for each file. check_raft.c says what is compared.
set -u
count=0
failed=0

for file in "$2"/distributed/raft/*/*.txt; do
    count=$((count + 1))
    name=${file#"$2"/distributed/raft/}
    report=$("$1/tests/engine/raft/check_raft" "$file" 2>&1)
    case $? in
    0) echo "ok $count - $name: $report" ;;
    77) echo "ok $count - $name # SKIP $report" ;;
    *)
        failed=$((failed + 1))
        echo "not ok $count - $name"
        printf '%s\n' "$report" | sed 's/^/# /'
        ;;
    esac
done
echo "1..$count"
test $failed -eq 0
