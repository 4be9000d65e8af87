#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: the JSONPath Compliance Test Suite of SUITES/models. SUITES may also be a
# folder that holds jsonpath-cts.json. Prints TAP.
command -v python3 >/dev/null || { echo "1..0 # SKIP needs python3"; exit 0; }
if [ -f "$2/jsonpath-cts.json" ]; then
    cat "$2/jsonpath-cts.json"
else
    zstd -dc --long=27 "$2/models/models-dev.tar.zst" | tar xO --wildcards '*/jsonpath-cts.json'
fi | timeout 600 python3 "$(dirname "$0")/compliance.py" "$1/tests/lib/sdb"
