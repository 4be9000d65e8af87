#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# import_bench.sh SDB ROWS: times loading a generated CSV file into a new database.
#
# Each figure is the median wall time of three runs of the whole program, with its default settings
# and a durable commit. sdb and DuckDB infer the types; sqlite3 is given a table that has them.
# After every run, a query must return the count and sums that the generator computed.
set -eu
sdb=$1
rows=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
cd "$work"

# A Lehmer generator, so that every awk writes the same file.
awk -v rows="$rows" '
function random(n) { state = state * 48271 % 2147483647; return state % n }
BEGIN {
    state = 1
    split("Berlin|Paris|Lisbon|New York|Tokyo|Oslo|Cairo|Lima", cities, "|")
    print "id,name,city,zip,price,qty,day,seen,active,note" >"data.csv"
    for (id = 1; id <= rows; id++) {
        cents = random(1000000); qty = random(2000); active = random(2); note = random(10)
        day = sprintf("%d-%02d-%02d", 2015 + random(10), 1 + random(12), 1 + random(28))
        printf "%d,user%d,%s,%05d,%d.%02d,%d,%s,%s %02d:%02d:%02d,%s,%s\n", id, random(100000),
            cities[1 + random(8)], random(100000), cents / 100, cents % 100, qty, day, day,
            random(24), random(60), random(60), active ? "true" : "false",
            note == 0 ? "\"late, said \"\"sorry\"\"\"" : note < 5 ? "delivered on time" : "" \
            >"data.csv"
        all_cents += cents; all_qty += qty
    }
    printf "%d|%.0f|%.0f|%d\n", rows, all_cents, all_qty, 5 * rows >"expected"
}'
check="SELECT count(*), sum(CAST(round(price * 100) AS BIGINT)), sum(qty), sum(length(zip)) FROM t"

sdb_rows() { "$sdb" import db data.csv --table t; }
sdb_existing() { "$sdb" ./db "CREATE TABLE other(a)" && sdb_rows; }
sdb_columns() { "$sdb" import db data.csv --table t --engine column; }
sdb_text() { "$sdb" ./db ".import --csv data.csv t"; }
sdb_query() { "$sdb" ./db "$check"; }
sqlite_load()
{
    sqlite3 db "CREATE TABLE t(id INTEGER, name TEXT, city TEXT, zip TEXT, price REAL, qty INTEGER,
                day TEXT, seen TEXT, active TEXT, note TEXT)" ".import --csv --skip 1 data.csv t"
}
sqlite_query() { sqlite3 db "$check"; }
duckdb_load() { duckdb db -c "CREATE TABLE t AS SELECT * FROM read_csv('data.csv')"; }
duckdb_query() { duckdb db -list -noheader -c "$check"; }

# measure LABEL LOAD QUERY: appends the label, the median in milliseconds and the size to `results`.
measure()
{
    : >elapsed
    for _ in 1 2 3; do
        rm -rf db db-* db.*
        start=$(date +%s%N)
        "$2" >log 2>&1 || { cat log >&2; exit 1; }
        echo $((($(date +%s%N) - start) / 1000000)) >>elapsed
        if [ "$("$3")" != "$(cat expected)" ]; then
            echo "$1: got $("$3"), expected $(cat expected)" >&2
            exit 1
        fi
    done
    echo "$1|$(sort -n elapsed | sed -n 2p)|$(wc -c <db)" >>results
}

measure "sdb import --table" sdb_rows sdb_query
measure "sdb import --table, existing database" sdb_existing sdb_query
measure "sdb import --table --engine column" sdb_columns sdb_query
measure "sdb .import (text)" sdb_text sdb_query
if command -v sqlite3 >/dev/null; then
    measure "sqlite3 $(sqlite3 --version | cut -d' ' -f1) .import" sqlite_load sqlite_query
else
    echo "sqlite3: skipped, not on PATH" >&2
fi
if command -v duckdb >/dev/null; then
    measure "DuckDB $(duckdb --version | cut -d' ' -f1) read_csv" duckdb_load duckdb_query
else
    echo "DuckDB: skipped, not on PATH" >&2
fi

echo "$rows rows of 10 columns, $(($(wc -c <data.csv) / 1000000)) MB, $(nproc) cores"
echo
awk -F'|' -v rows="$rows" '
function ratio(peer, own) { return peer ? sprintf("%.2fx", peer / own) : "skipped" }
{ label[NR] = $1; ms[NR] = $2 ? $2 : 1; bytes[NR] = $3 }
/^sqlite3/ { sqlite = ms[NR] }
/^DuckDB/ { duckdb = ms[NR] }
END {
    print "| | seconds | M rows/s | file, MB | speed / sqlite3 | speed / DuckDB |"
    print "|---|--:|--:|--:|--:|--:|"
    for (i = 1; i <= NR; i++)
        printf "| %s | %.2f | %.2f | %.0f | %s | %s |\n", label[i], ms[i] / 1000,
            rows / ms[i] / 1000, bytes[i] / 1e6, ratio(sqlite, ms[i]), ratio(duckdb, ms[i])
}' results
