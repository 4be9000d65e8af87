#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# queries.sh: the extended syntax gives DuckDB's results, in every place where a query can stand.
. "${srcdir:-.}/tests/lib/tap.sh"

for variant in rows indexes columns ctes renamed_views triggers; do
    python_check "$variant" tests/sql/syntax/queries.py "$variant"
done
done_testing
