#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# recorded.sh: random programs in the standard dialect give the answers recorded from DuckDB.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! python3 -c 'import sys; sys.exit(sys.version_info < (3, 10))' 2>/dev/null; then
    skip "needs Python 3.10"
    done_testing
fi
for feature in HAVE_PCRE2 HAVE_UTF8PROC; do
    is_configured $feature && continue
    skip "this build lacks $feature"
    done_testing
done
run python3 -B "$top/tests/sql/standard/random_standard.py" --build "$build"
printf '%s\n' "$out" | sed 's/^/# /'
is "$status" 0 "the standard dialect gives DuckDB's recorded answers" || tap_show error "$err"
done_testing
