#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: checks the signer with AWS's vectors in SUITES/blocks/sigv4. Prints TAP.
command -v python3 >/dev/null || { echo "1..0 # SKIP needs python3"; exit 0; }
exec python3 "$(dirname "$0")/sigv4_vectors.py" "$1/tests/engine/s3/s3_tool" "$2/blocks/sigv4"
