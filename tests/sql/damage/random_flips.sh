#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# random_flips.sh: runs random_flips.py, which prints TAP.
command -v python3 >/dev/null || { printf 'ok 1 # SKIP needs python3\n1..1\n'; exit 0; }
grep -q 'define WITH_SERVER 1' "${builddir:-.}/config.h" ||
    { printf 'ok 1 # SKIP needs the server to create every kind of data\n1..1\n'; exit 0; }
exec python3 -B "${srcdir:-.}/tests/sql/damage/random_flips.py" "${builddir:-.}/tests/lib/sdb"
