#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: the request cases of llhttp, through the HTTP parser. Prints TAP.
if ! command -v python3 >/dev/null; then
    echo "1..0 # SKIP python3 is missing"
    exit 0
fi
exec python3 "$(dirname "$0")/llhttp_cases.py" "$1/tests/engine/net/parse_http" \
    "$2/blocks/http/llhttp/request"
