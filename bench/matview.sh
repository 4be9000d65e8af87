#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# matview.sh SDB [ROWS...]: microseconds for each insert into a table of ROWS rows, by kind of view.
# A figure is the wall time of a shell that inserts INSERTS rows without syncs, one in each
# transaction or all in one statement. It includes parsing, folding and the final checkpoint.
set -eu
sdb=${1:?usage: matview.sh SDB [ROWS...]}
shift
[ $# -gt 0 ] || set -- 100000 1000000
inserts=${INSERTS:-20000}
work=$(mktemp -d "${TMPDIR:-/tmp}/sdb-matview.XXXXXX")
trap 'rm -rf "$work"' EXIT
row='abs(random() % 1000), abs(random() % 100000) / 100.0'

query_of()
{
    case $1 in
    count,sum) echo 'SELECT shop, count(*), sum(price) FROM sale GROUP BY shop' ;;
    min,max) echo 'SELECT shop, min(price), max(price) FROM sale GROUP BY shop' ;;
    join) echo 'SELECT region, avg(price) FROM sale JOIN shop USING (shop) GROUP BY region' ;;
    esac
}

# measure SCRIPT: runs it on a copy of view.sdb.
measure()
{
    cp "$work/view.sdb" "$work/run.sdb"
    sync "$work/run.sdb"
    start=$(date +%s%N)
    { echo 'PRAGMA synchronous = OFF;'; cat "$work/$1"; } | "$sdb" "$work/run.sdb"
    awk -v ns=$(($(date +%s%N) - start)) -v n="$inserts" 'BEGIN { printf " %10.1f", ns / n / 1e3 }'
}

yes "INSERT INTO sale VALUES ($row);" | head -n "$inserts" >"$work/single"
echo "INSERT INTO sale SELECT $row FROM generate_series(1, $inserts);" >"$work/bulk"
printf '%8s %-10s %10s %10s\n' rows view autocommit bulk
for rows; do
    "$sdb" "$work/$rows.sdb" "
        CREATE TABLE shop(shop INTEGER PRIMARY KEY, region INT);
        CREATE TABLE sale(shop INT, price REAL);
        INSERT INTO shop SELECT value, value % 20 FROM generate_series(0, 999);
        INSERT INTO sale SELECT $row FROM generate_series(1, $rows);
        CREATE INDEX sale_shop ON sale(shop)"
    for view in none count,sum min,max join; do
        cp "$work/$rows.sdb" "$work/view.sdb"
        [ "$view" = none ] ||
            "$sdb" "$work/view.sdb" "CREATE MATERIALIZED VIEW v AS $(query_of "$view")"
        printf '%8s %-10s' "$rows" "$view"
        measure single
        measure bulk
        echo
    done
done
