#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# duckdb_functions.sh: the analytic functions return DuckDB's results. SEED=n gives other rows.
. "${srcdir:-.}/tests/lib/tap.sh"

PATH=$PATH:${build:?}/duckdb/bin:${top:?}/build/duckdb/bin
if [ "$(test_count 0 1)" = 0 ]; then
    skip "the comparison with DuckDB needs SDB_TEST_FULL=1"
elif ! command -v duckdb >/dev/null || [ ! -e /usr/share/zoneinfo/Europe/Paris ]; then
    skip "duckdb or tzdata is missing; run ./bootstrap deps all"
else
    python_check "row and column tables agree with DuckDB" tests/sql/func/duckdb_functions.py rows
fi
done_testing
