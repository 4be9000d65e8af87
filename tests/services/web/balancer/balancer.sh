#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# balancer.sh: the load balancer of real servers, in front of mock back ends on loopback.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/web/balancer/balancer.py
python_check "proxying, algorithms, health checks, draining, TLS and the routes" $script alone
python_check "back ends are killed under load, and no idempotent request fails" $script kills
if has_ipv6_loopback; then
    python_check "localhost reaches a back end on ::1, if that is allowed" $script ipv6
else
    skip "this machine has no IPv6 loopback address"
fi
if grep -q 'define HAVE_NGHTTP2' "${build:?}/config.h" && command -v openssl >/dev/null &&
    /usr/bin/python3 -c 'import h2' 2>/dev/null; then
    clients=tests/services/web/balancer/http2_clients.py
    python_check "HTTP/2: bodies, flow control, refusals and a shutdown" $clients plain
    python_check "HTTP/2 is chosen by ALPN" $clients tls
else
    skip "HTTP/2 needs nghttp2, openssl and python3-h2"
fi
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    python_check "the same features on epoll" $script epoll
    python_check "every node applies a change, and proxies without a quorum" $script cluster
fi
done_testing
