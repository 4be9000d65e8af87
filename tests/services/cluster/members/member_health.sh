#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# member_health.sh: a node that cannot do its job says so, to operators and to waiting clients.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/cluster/members/member_health.py
python_check "the clients that wait on a node are told that it is cut off" $script waiting_clients
python_check "the feed of a replica is told that the primary is gone" $script replica_feed
if command -v openssl >/dev/null; then
    python_check "/ready and each status show an expired certificate" $script expired_certificate
else
    skip "openssl is missing"
fi
done_testing
