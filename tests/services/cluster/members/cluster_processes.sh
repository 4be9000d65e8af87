#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# cluster_processes.sh: clusters of real processes, also under kills, pauses and partitions.
. "${srcdir:-.}/tests/lib/tap.sh"

# refused PATTERN NAME OPTION...: sdb serve exits with status 1 and this message
refused()
{
    pattern=$1 name=$2
    shift 2
    run env XDG_CONFIG_HOME="$work" "$sdb" serve new.sdb --listen 127.0.0.1:0 "$@"
    like "$status:$err" "1:$pattern" "$name"
}

refused "*--bootstrap*--join*" "a new node must bootstrap or join" --cluster 127.0.0.1:0
refused "*need --cluster*" "a node needs a cluster address" --bootstrap
refused "*only one*" "a node cannot do both" --cluster 127.0.0.1:0 --bootstrap --join 127.0.0.1:1
refused "*not a URL*" "--join takes a cluster address" --cluster 127.0.0.1:0 --join http://a:1
echo short >short.secret
refused "*at least 16*" "a short secret is refused" --cluster 127.0.0.1:0 --bootstrap \
    --secret-file short.secret
refused "*cannot read*--secret-file*" "an unreadable secret names the option" \
    --cluster 127.0.0.1:0 --bootstrap --secret-file .
refused "*cannot create*--secret-file*" "so does one that cannot be created" \
    --cluster 127.0.0.1:0 --bootstrap --secret-file missing/new.secret
run "$sdb" new.sdb "CREATE TABLE t(a)"
is "$status:$err" "0:" "a refused start leaves an ordinary database"

if ! [ -x /usr/bin/python3 ]; then
    skip "needs python3"
    done_testing
fi

script=tests/services/cluster/members/cluster_scenarios.py
python_check "any node takes any request, and every model survives a failover" $script requests
python_check "without a quorum, requests fail and name their outcome" $script quorum
python_check "status, transfer, remove, restart, and foreign nodes" $script operation
python_check "a new cluster starts from a detached backup" $script restore
python_check "--bootstrap on a lost disk rejoins or stops" $script repeated_bootstrap
python_check "cluster.force_new can stay on" $script repeated_force
python_check "sdb cluster demo runs and cleans up" $script demo
if command -v openssl >/dev/null; then
    python_check "nodes use TLS" $script tls
else
    skip "needs openssl"
fi
python_check "a history under kills, pauses and partitions is linearizable" \
    tests/services/cluster/members/cluster_faults.py history \
    "$build/tests/histories/check_history" \
    "$(test_count 3 60)"
done_testing
