#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Each TLS client follows the environment. minimal-root.sh tests the paths of other systems.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if [ -x /usr/bin/python3 ] && command -v openssl >/dev/null && is_configured HAVE_CURL &&
    is_configured HAVE_EXPAT; then
    for client in s3 crawler shell redis; do
        python_check "$client: SSL_CERT_FILE and SSL_CERT_DIR choose the trusted certificates" \
            tests/engine/net/trust_checks.py $client
    done
else
    skip "needs python3, openssl, libcurl and expat"
fi
done_testing
