#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# duckdb.sh: all pairs of types, and random typed expressions, agree with DuckDB or are refused.
# SEED=n gives other expressions.
. "${srcdir:-.}/tests/lib/tap.sh"

PATH=$PATH:$build/duckdb/bin:$top/build/duckdb/bin
if [ "${SDB_TEST_FULL:-}" != 1 ]; then
    skip "the comparison with DuckDB needs SDB_TEST_FULL=1"
elif ! command -v duckdb >/dev/null || ! command -v python3 >/dev/null; then
    skip "duckdb or python3 is missing; run ./bootstrap deps all"
else
    run python3 "$top/tests/sql/types/differential.py" "$sdb" "${SEED:-1}" 3000
    printf '%s\n' "$out$err" | sed 's/^/# /'
    is "$status" 0 "no statement differs silently"
    run python3 "$top/tests/sql/types/pairs.py" "$sdb" .
    printf '%s\n' "$out$err" | sed 's/^/# /'
    is "$status" 0 "each pair of types compares as in DuckDB, or is refused"
fi
done_testing
