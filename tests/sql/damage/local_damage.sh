#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# local_damage.sh: runs local_damage.py, which prints TAP.
command -v python3 >/dev/null || { printf 'ok 1 # SKIP needs python3\n1..1\n'; exit 0; }
exec python3 -B "${srcdir:-.}/tests/sql/damage/local_damage.py" "${builddir:-.}/tests/lib/sdb"
