#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# removed_options.sh: a removed option is refused, and the behavior that it changed is the only one.
. "${srcdir:-.}/tests/lib/tap.sh"

refusal='*compatibility has been removed*changelog*'
for command in '' stat import export restore bench 'bench --benchmarks=fillseq'; do
    for option in '--compatibility 0.3' --compatibility=0.4.0; do
        # shellcheck disable=SC2086 # both have several words
        run "$sdb" $command $option t.sdb
        like "$status:$err" "2:$refusal" "sdb $command $option is refused"
    done
done
ok "and no file is created" test ! -e t.sdb

"$sdb" t.sdb "CREATE TABLE t(v VECTOR(1)) STRICT" "INSERT INTO t VALUES (x'41414141')"
run "$sdb" stat t.sdb
like "$out" "statistic*used space*" "stat has titles"
run "$sdb" -markdown t.sdb "SELECT v FROM t"
like "$out" "*12.07*" "Markdown shows a vector as numbers"

"$sdb" export --query "SELECT 100 AS n" t.sdb a.parquet 2>/dev/null
"$sdb" export --query "SELECT 1.5::DECIMAL(9, 2) AS n" t.sdb b.parquet 2>/dev/null
query="SELECT group_concat(n, ' ') FROM read_parquet('*.parquet'"
run "$sdb" t.sdb "$query)" "$query, mixed_types=true)"
is "$(echo "$out" | tr '\n' ';')" "100.00 1.50;100 1.50;" \
    "the files of read_parquet get a common type, unless mixed_types is set"

run sh -c 'printf "a,v\n1,n/a\n" | "$0" :memory: "$1"' "$sdb" \
    "CREATE TABLE k(a INTEGER) ENGINE = COLUMN; INSERT INTO k VALUES (1), (2);
     SELECT sum(n) FROM k
     JOIN (SELECT DISTINCT a, v::INTEGER n FROM read_csv('/dev/stdin')) USING (a)"
like "$status:$err" "1:*cannot convert 'n/a'*" "a failed query does not read its pipe again"

cp t.sdb kinds
is "$("$sdb" kinds t.sdb)" "$("$sdb" kinds ./kinds)" "a file does not hide the command of its name"
is "$("$sdb" ./kinds "SELECT count(*) FROM t")" 1 "and opens by its path"

done_testing
