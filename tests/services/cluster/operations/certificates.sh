#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# certificates.sh: which certificates nodes accept from each other, and at a reload.
. "${srcdir:-.}/tests/lib/tap.sh"

if [ -x /usr/bin/python3 ] && command -v openssl >/dev/null; then
    script=tests/services/cluster/operations/certificate_scenarios.py
    python_check "certificates for host names and for addresses form a cluster" $script host_names
    python_check "a certificate for another name is refused, also on a relay" $script wrong_names
    python_check "leaderless members verify their listed names" $script leaderless
    python_check "a reload keeps the old certificate if the new one is faulty" $script renewals
else
    skip "needs python3 and openssl"
fi
done_testing
