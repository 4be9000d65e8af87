#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# balancer.sh: the load balancer of real servers, in front of mock back ends on loopback.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/web/balancer/balancer.py
python_check "proxying, algorithms, health checks, draining, TLS and the routes" $script alone
python_check "back ends are killed under load, and no idempotent request fails" $script kills
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    python_check "the same features on epoll" $script epoll
    python_check "every node applies a change, and proxies without a quorum" $script cluster
fi
done_testing
