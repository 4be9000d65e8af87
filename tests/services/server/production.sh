#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# production.sh: readiness, reloads, the service manager, and running statements.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/server/production.py
python_check "/ready follows the room on the disk" $script disk_space
python_check "/ready needs a quorum, and the data" $script quorum
python_check "SIGHUP reloads settings, and the service manager is told" $script settings
python_check "sdb statements lists and cancels a job" $script statements
if grep -q "define HAVE_PCRE2 1" "$build/config.h"; then
    python_check "a table that the shell made with REGEXP can be written" $script regexp
else
    skip "built without PCRE2"
fi
if command -v openssl >/dev/null; then
    python_check "certificates are chosen by name, and renewed" $script certificates
    python_check "nodes renew the certificates between them" $script peer_certificates
else
    skip "openssl is missing"
fi
done_testing
