#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# compatibility.sh: --compatibility 0.3 gives the output of that release.
. "${srcdir:-.}/tests/lib/tap.sh"

run "$sdb" t.sdb "CREATE TABLE t(a INTEGER, day DATE, v VECTOR(1)) STRICT" \
    "INSERT INTO t VALUES (3, NULL, x'41414141')" "PRAGMA compatibility"
is "$status:$out" "0:0.4" "the default is 0.4"
run "$sdb" --compatibility 0.3 t.sdb "PRAGMA compatibility"
is "$status:$out" "0:0.3" "the shell passes the option to its connection"
run "$sdb" --compatibility 0.2 t.sdb "SELECT 1"
like "$status:$err" "2:*must be one of 0.3|0.4*" "an unknown release is refused"
run "$sdb" --compatibility 0.3 http://127.0.0.1:1 "SELECT 1"
like "$status:$err" "2:*needs a file*" "and so is a server"

run "$sdb" stat t.sdb
like "$out" "statistic*used space*" "stat has the labels of 0.4.0"
run "$sdb" stat --compatibility 0.3 t.sdb
like "$out" "what*of it in use*hits in 1000*" "or those of 0.3.0"
run "$sdb" stat --compatibility 0.4.0,stat_labels t.sdb
like "$out" "what*of it in use*" "a tool takes one behavior"
"$sdb" kv put t.sdb users a b
run "$sdb" stat --compatibility 0.3 t.sdb users
like "$out" "what*in the file*" "also for a keyspace"

run "$sdb" -markdown t.sdb "SELECT v FROM t"
like "$out" "*12.07*" "Markdown shows a vector as numbers"
run "$sdb" -markdown --compatibility 0.3 t.sdb "SELECT v FROM t"
like "$out" "*| AAAA |*" "or as its bytes"

run "$sdb" export --compatibility 0.3 --format csv \
    --query "SELECT CAST(a AS DECIMAL(9, 2)) / 4 AS q FROM t" t.sdb -
is "$(echo "$out" | tr -d '\r' | tail -n 1)" 0 "export passes the option to its query"

"$sdb" export --query "SELECT 100 AS n" t.sdb a.parquet 2>/dev/null
"$sdb" export --query "SELECT 1.5::DECIMAL(9, 2) AS n" t.sdb b.parquet 2>/dev/null
query="SELECT group_concat(n, ' ') FROM read_parquet('*.parquet'"
run "$sdb" t.sdb "$query)" "PRAGMA compatibility = '0.3'" "$query)" "$query, mixed_types=false)"
is "$(echo "$out" | tr '\n' ';')" "100.00 1.50;100 1.50;100.00 1.50;" \
    "the option makes mixed_types the default of read_parquet"

run sh -c 'printf "a,v\n1,n/a\n" | "$0" :memory: "$1"' "$sdb" \
    "CREATE TABLE k(a INTEGER) ENGINE = COLUMN; INSERT INTO k VALUES (1), (2);
     SELECT sum(n) FROM k
     JOIN (SELECT DISTINCT a, v::INTEGER n FROM read_csv('/dev/stdin')) USING (a)"
like "$status:$err" "1:*cannot convert 'n/a'*" "a failed query does not read its pipe again"

run "$sdb" :memory: "SELECT name || ' ' || releases FROM pragma_legacy_behaviors ORDER BY name"
# shellcheck disable=SC2016
is "$out" "$(sed -n 's/^| `\([a-z0-9_]*\)` | \(0[0-9., ]*\) |.*/\1 \2/p' "$top/docs/upgrading.md" |
    sed 's/, /,/g' | LC_ALL=C sort)" "the manual lists each behavior with its releases"

done_testing
