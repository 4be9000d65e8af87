#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# queries.sh: the extended syntax gives DuckDB's results, in every place where a query can stand.
. "${srcdir:-.}/tests/lib/tap.sh"

for variant in rows indexes columns ctes renamed_views triggers; do
    python_check "$variant" tests/sql/syntax/queries.py "$variant"
done
is "$(printf '%s\n' 'create table t(k); insert into t values (1); truncate t;' 'truncate t;' \
    'merge into t using (select 2 n) on k = n when not matched then insert values (n);' \
    'MERGE INTO t' 'USING (SELECT 1) ON 1 WHEN MATCHED THEN UPDATE SET k = k + 1 RETURNING k;' |
    "$sdb" :memory:)" 3 "the shell takes MERGE and TRUNCATE for SQL"
done_testing
