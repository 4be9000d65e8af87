#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# links_server.sh: the URL shortener on real servers. No redirect is followed.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/links/links_server.py
python_check "codes, changes, expiry, roles, rate limits and clicks across a restart" $script alone
python_check "every node redirects and counts, also across a change of the leader" $script cluster
done_testing
