#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# tpch.sh BUILD FOLDER: the 22 queries of TPC-H, on sdb beside SQLite. `make bench-tpch` runs it.
#
# FOLDER has sf0.1.tar.zst (tables as dbgen writes them, in a folder sf0.1) and queries.tar.zst
# (schema_sqlite.sql, and q_sqlite/q01.sql …). By environment:
#   RUNS     of each query (3). 0: answers are compared, and nothing is timed: as TAP
#   ROUNDS   how often the two take turns at that; the medians of those are printed (3)
#   INDEXES  yes: both have nine indexes beside their keys; without, SQLite takes minutes (yes)
#   TABLES   a folder with other tables than those, of any scale: what `dbgen -s 1` has written
#   STRIDE   with RUNS=0, load only the orders whose key is a multiple of this (1)
#   SQLITE   its library (libsqlite3.so.0)
set -u
LC_ALL=C
export LC_ALL
build=$(cd "${1:?usage: tpch.sh BUILD FOLDER}" && pwd) || exit 1
folder=$(cd "${2:?usage: tpch.sh BUILD FOLDER}" && pwd) || exit 1
runs=${RUNS:-3}
rounds=${ROUNDS:-3}
indexes=${INDEXES:-yes}
sqlite=${SQLITE:-libsqlite3.so.0}
tables=${TABLES:+$(cd "$TABLES" && pwd)} || exit 1
names='region nation part supplier partsupp customer orders lineitem'
temp=$(mktemp -d "${DB:-${TMPDIR:-/tmp}}/sdb-tpch.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM
cd "$temp" || exit 1
zstd -dc "$folder/queries.tar.zst" | tar x || exit 1
if [ -n "$tables" ]; then # dbgen ends each line with a separator
    mkdir tables && for table in $names; do
        sed 's/|$//' "$tables/$table.tbl" >"tables/$table.tbl" || exit 1
    done
else
    zstd -dc "$folder/sf0.1.tar.zst" | tar x && mv sf0.1 tables || exit 1
fi
if [ "$runs" = 0 ] && [ "${STRIDE:-1}" -gt 1 ]; then
    for table in orders lineitem; do
        awk -F '|' -v stride="$STRIDE" '$1 % stride == 0' "tables/$table.tbl" >sample.tbl &&
            mv sample.tbl "tables/$table.tbl" || exit 1
    done
fi
scale=$(awk 'END { print NR / 10000 }' tables/supplier.tbl)

cat >indexes.sql <<'END'
CREATE INDEX l_part ON lineitem(l_partkey, l_suppkey);
CREATE INDEX l_supp ON lineitem(l_suppkey);
CREATE INDEX l_ship ON lineitem(l_shipdate);
CREATE INDEX o_cust ON orders(o_custkey);
CREATE INDEX o_date ON orders(o_orderdate);
CREATE INDEX ps_supp ON partsupp(ps_suppkey);
CREATE INDEX c_nation ON customer(c_nationkey);
CREATE INDEX s_nation ON supplier(s_nationkey);
CREATE INDEX n_region ON nation(n_regionkey);
END
{
    cat schema_sqlite.sql
    echo BEGIN\;
    for table in $names; do echo ".import tables/$table.tbl $table"; done
    echo COMMIT\;
} >load.sql

# run LIBRARY NAME DATABASE: the queries, into NAME.out; the library "" is sdb's
run()
{
    env ${1:+LD_PRELOAD="$1"} "$build/bench/sql_queries" "$3" "$runs" q_sqlite/*.sql >"$2.out" ||
        exit 1
}

sqlite3 lite.db <load.sql && "$build/sdb" t.sdb <load.sql || exit 1
if [ "$runs" = 0 ]; then # plans without indexes must give the same as those with them
    run "" keys t.sdb
    indexes=yes
fi
if [ "$indexes" = yes ]; then
    sqlite3 lite.db <indexes.sql && "$build/sdb" t.sdb <indexes.sql || exit 1
fi
sqlite3 lite.db ANALYZE || exit 1 # its best plans need that; sdb takes samples by itself
run "" sdb t.sdb
run "$sqlite" sqlite lite.db
if cmp -s sdb.out sqlite.out || [ "$(head -n 1 sdb.out)" = "$(head -n 1 sqlite.out)" ]; then
    echo "tpch.sh: $sqlite was not loaded: SQLITE names SQLite's library" >&2
    exit 1
fi

if [ "$runs" = 0 ]; then
    grep -v '^#' sqlite.out | while read -r name _ rows digest; do
        held=ok
        for ours in sdb.out keys.out; do
            grep -q "^$name	.*	$rows	$digest\$" "$ours" || held="not ok"
        done
        echo "$held - TPC-H $name: $rows rows"
    done
    echo "1..$(grep -vc '^#' sqlite.out)"
    exit 0
fi
# middle NAME: of each query's lines in NAME.all the one with the median time
middle()
{
    grep -v '^#' "$1.all" | sort -k1,1 -k2,2n |
        awk -v n="$rounds" '(NR - 1) % n == int((n - 1) / 2)'
}

cp sdb.out sdb.all && cp sqlite.out sqlite.all || exit 1
for _ in $(seq 2 "$rounds"); do # a slow spell of the machine meets both
    run "" sdb t.sdb
    run "$sqlite" sqlite lite.db
    cat sdb.out >>sdb.all
    cat sqlite.out >>sqlite.all
done
echo "# TPC-H, scale $scale, indexes: $indexes; ms, medians of $rounds rounds of $runs runs;" \
    "$(nproc) processors"
echo "| | sdb | SQLite | ratio | answers |"
echo "|---|--:|--:|--:|---|"
middle sqlite >theirs
middle sdb | paste - theirs | awk '{
    same = $3 == $7 && $4 == $8
    printf "| %s | %.1f | %.1f | %.2f | %s |\n", $1, $2, $6, $6 / $2, same ? "the same" : "DIFFER"
    product += log($6 / $2)
} END { printf "| geometric mean | | | %.2f | |\n", exp(product / NR) }'
