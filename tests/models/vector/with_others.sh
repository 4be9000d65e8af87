#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# with_others.sh: vector indexes in copies, imports, other processes, the server and a cluster.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/models/vector/with_others.py
PATH=$PATH:$build/duckdb/bin:$top/build/duckdb/bin

python_check "backups and dumps hold vectors and their indexes" $script copies
python_check "they hold an index with derived codes" $script copies-derived
python_check "copies keep rows that are not valid vectors" $script invalid_rows
python_check "CSV and JSON arrays are imported as vectors" $script imports
python_check "INT8VEC and FLOAT32 columns are exported and imported" $script number_like_types
python_check "a CSV file can mix arrays, blobs and strings of bits" $script mixed_cells
python_check "a pipeline finds the nearest documents" $script documents
if command -v duckdb >/dev/null; then
    python_check "Parquet lists are imported as vectors" $script parquet
else
    skip "there is no DuckDB to write a Parquet list with"
fi
if "$sdb" help serve >/dev/null 2>&1; then
    python_check "two processes and HTTP clients share an index" $script processes
    python_check "they share one with derived codes" $script processes-derived
    python_check "the search engine ranks by vectors and words" $script search
    python_check "every member of a cluster answers from the index" $script cluster
    if test "${SDB_TEST_FULL-}" = 1; then
        python_check "also with derived codes" $script cluster-derived
    fi
fi
# shellcheck source=tests/sql/sqlite3/shim.sh
. "$top/tests/sql/sqlite3/shim.sh"
if /usr/bin/python3 -c 'import sqlite3; sqlite3.connect(":memory:")' 2>/dev/null; then
    python_check "a program written for SQLite can search" $script drop_in
fi
done_testing
