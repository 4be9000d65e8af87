#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# discovery_dig.sh: `sdb serve --dns` with dig and with raw sockets.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/cluster/discovery/discovery_dig.py
python_check "TCP takes pipelined and split queries" $script tcp
if command -v dig >/dev/null; then
    python_check "dig resolves services over UDP and TCP" $script dig
else
    skip "needs dig"
fi
run "$sdb" serve :memory: --listen 127.0.0.1:0 --no-auth --dns 127.0.0.1:0 --set dns.domain=a..b
is "$status" 1 "a malformed domain is refused"
run "$sdb" serve :memory: --listen 127.0.0.1:0 --no-auth --set outbound.allow=all
is "$status" 1 "a malformed allow list is refused"
done_testing
