#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# column.sh BUILD FOLDER: TPC-H on column tables beside DuckDB. `make bench-column` runs it.
#
# Both load the same text files into tables without keys or indexes, and run each of the 22 queries
# once for its answer and then RUNS times for the median. sdb's answers are compared with DuckDB's,
# or with those of row tables if there is no `duckdb` on PATH. For dbgen's tables at scale 1, they
# are also compared with the published answers. Finally sdb runs the queries again within MEMORY.
#
# FOLDER has sf0.1.tar.zst, queries.tar.zst and answers-sf1.tar.zst. By environment:
#   TABLES   a folder with other tables, of any scale, as dbgen writes them
#   SCALE    generate tables of this scale with tpch_tables.c, which differs from dbgen
#   RUNS     of each query (5)
#   THREADS  for the queries of both (the number of processors)
#   DECIMAL  1: sdb's tables are STRICT, so prices are exact decimals as in DuckDB; 0: reals (1)
#   MEMORY   in MB, half for the page cache and half for each statement (256)
set -u
LC_ALL=C
export LC_ALL
build=$(cd "${1:?usage: column.sh BUILD FOLDER}" && pwd) || exit 1
folder=$(cd "${2:?usage: column.sh BUILD FOLDER}" && pwd) || exit 1
runs=${RUNS:-5}
threads=${THREADS:-$(nproc)}
memory=${MEMORY:-256}
options='STRICT, ENGINE = COLUMN' prices='DECIMAL on both sides'
[ "${DECIMAL:-1}" != 0 ] || options='ENGINE = COLUMN' prices='reals in sdb'
tables=${TABLES:+$(cd "$TABLES" && pwd)} || exit 1
names='region nation part supplier partsupp customer orders lineitem'
temp=$(mktemp -d "${DB:-${TMPDIR:-/tmp}}/sdb-column.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM
cd "$temp" && mkdir ours theirs limited || exit 1
zstd -dc "$folder/queries.tar.zst" | tar x || exit 1
if [ -n "${SCALE:-}" ]; then
    mkdir tables && "$build/bench/models/column/tpch_tables" "$SCALE" tables || exit 1
elif [ -n "$tables" ]; then # dbgen ends each line with a separator
    mkdir tables && for table in $names; do
        sed 's/|$//' "$tables/$table.tbl" >"tables/$table.tbl" || exit 1
    done
else
    zstd -dc "$folder/sf0.1.tar.zst" | tar x && mv sf0.1 tables || exit 1
fi
scale=$(awk 'END { print NR / 10000 }' tables/supplier.tbl)
is_published=false
[ "$scale" != 1 ] || [ -n "${SCALE:-}" ] || is_published=true

# seconds COMMAND...: runs it, and prints how long it took
seconds()
{
    begun=$(date +%s%N)
    "$@" >&2 || return 1
    awk -v ns="$(($(date +%s%N) - begun))" 'BEGIN { print ns / 1e9 }'
}

# imports: the shell commands that fill the tables
imports()
{
    echo 'BEGIN;'
    for table in $names; do echo ".import tables/$table.tbl $table"; done
    echo 'COMMIT;'
}

# queries DATABASE MEMORY RUNS FOLDER
queries()
{
    "$build/bench/models/column/column_queries" "$1" "$threads" "$2" "$2" "$3" "$4" q_sqlite/*.sql
}

# their_medians BY_CPU: prints each query's median milliseconds in DuckDB's log
their_medians()
{
    awk -v runs="$runs" -v by_cpu="$1" '/^Run Time/ {
        printf "q%02d %f\n", n / runs + 1, (by_cpu ? $7 + $9 : $5) * 1000; n++ }' theirs.log |
        sort -k1,1 -k2,2n | awk -v runs="$runs" '(NR - 1) % runs == int(runs / 2)'
}

# agree A B MARGIN: the files have the same rows; numbers may differ by MARGIN or in the 10th digit
agree()
{
    awk -F '|' -v other="$2" -v margin="$3" '
        function abs(x) { return x < 0 ? -x : x }
        function trim(s) { gsub(/^ +| +$/, "", s); return s }
        (getline line <other) <= 0 || split(line, theirs, "|") != NF { exit differs = 1 }
        {
            for (i = 1; i <= NF; i++) {
                a = trim($i); b = trim(theirs[i])
                if (a "" == b "") continue
                if ((a " " b) !~ /^-?[0-9.]+(e[-+0-9]+)? -?[0-9.]+(e[-+0-9]+)?$/ ||
                    abs(a - b) > margin + 1e-10 * abs(b)) exit differs = 1
            }
        }
        END { exit differs || (getline line <other) > 0 }' "$1"
}

{
    sed -e 's/ PRIMARY KEY,/ NOT NULL,/' -e 's/, PRIMARY KEY([a-z_,]*)//' \
        -e "s/);\$/) $options;/" schema_sqlite.sql
    imports
} >load.sql
load=$(seconds "$build/sdb" column.sdb <load.sql) || exit 1
size=$(du -sbc column.sdb* | awk 'END { print $1 }')
queries column.sdb 0 "$runs" ours >ours.times || exit 1

if command -v duckdb >/dev/null; then
    reference="DuckDB $(duckdb -version | cut -d ' ' -f 1)"
    {
        echo '.output /dev/null'
        cat schema_duckdb.sql
        for table in $names; do echo "COPY $table FROM 'tables/$table.tbl' (DELIMITER '|');"; done
        echo 'CHECKPOINT;'
    } >load.sql
    their_load=$(seconds duckdb -bail peer.duckdb <load.sql) || exit 1
    their_size=$(wc -c <peer.duckdb)
    {
        printf '%s\n' "SET threads = $threads;" '.mode list' '.headers off' '.nullvalue ""'
        for query in q_duckdb/*.sql; do
            printf '%s\n' '.timer off' ".output theirs/$(basename "$query" .sql).out" ".read $query"
            printf '%s\n' '.output /dev/null' '.timer on'
            for _ in $(seq "$runs"); do echo ".read $query"; done
        done
    } | duckdb -bail peer.duckdb >theirs.log || exit 1
    their_medians 0 >theirs.times
    their_medians 1 >theirs.cpu
else
    echo "DuckDB is skipped: there is no duckdb on PATH"
    reference='row tables' their_load=0 their_size=0
    { cat schema_sqlite.sql && imports; } | "$build/sdb" rows.sdb || exit 1
    queries rows.sdb 0 0 theirs >/dev/null || exit 1
    : >theirs.times
    : >theirs.cpu
fi
queries column.sdb "$((memory / 2))" 1 limited >limited.times || exit 1
if $is_published; then
    zstd -dc "$folder/answers-sf1.tar.zst" | tar x || exit 1
    reference="$reference and the published answers"
fi

for number in $(seq 22); do
    name=$(printf q%02d "$number") verdict=right
    agree "ours/$name.out" "theirs/$name.out" 0 || verdict=WRONG
    agree "limited/$name.out" "theirs/$name.out" 0 || verdict=WRONG
    if $is_published; then # the published numbers have two decimals
        margin=0.01
        # Query 17 is published as 348406.02, but the exact result is 348406.054.
        [ "$number" != 17 ] || margin=0.05
        sed 1d "answers/q$number.out" >published
        agree "ours/$name.out" published "$margin" || verdict=WRONG
    fi
    echo "$name $verdict"
done >verdicts

echo "TPC-H, scale $scale, no indexes, $prices, $threads threads; ms, medians of $runs runs."
echo "Answers are compared with $reference. Above 1, the ratio favours sdb."
echo
awk -v load="$load $their_load" -v size="$size $their_size" -v memory="$memory" '
    function row(name, a, b, digits, note, by_cpu) {
        printf "| %s | %." digits "f | %s | %s | %s | %s |\n", name, a,
            b ? sprintf("%." digits "f", b) : "skipped", b ? sprintf("%.2f", b / a) : "", note,
            by_cpu ? sprintf("%.2f", by_cpu) : ""
    }
    BEGIN {
        print "| | sdb | DuckDB | ratio | answer | ratio by CPU time |\n|---|--:|--:|--:|---|--:|"
    }
    FILENAME == "ours.times" { cpu[$1] = $3 }
    FILENAME != "verdicts" { time[FILENAME, $1] = $2; next }
    {
        row($1, time["ours.times", $1], time["theirs.times", $1], 1, $2,
            cpu[$1] ? time["theirs.cpu", $1] / cpu[$1] : 0)
        ours += time["ours.times", $1]; theirs += time["theirs.times", $1]
        limited += time["limited.times", $1]; right += $2 == "right"
    }
    END {
        row("sum of 22 queries", ours, theirs, 0, right " of 22 right")
        split(load, pair); row("load, s", pair[1], pair[2], 2, "")
        split(size, pair); row("file, MB", pair[1] / 1e6, pair[2] / 1e6, 1, "")
        printf "\nWithin %d MB the queries take %.0f ms, and the process peaks at %d MB.\n",
            memory, limited, time["limited.times", "peak"]
        exit right != 22
    }' ours.times theirs.times theirs.cpu limited.times verdicts
