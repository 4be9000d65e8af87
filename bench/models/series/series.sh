#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# series.sh PROGRAM HOSTS: ingest, size and two queries of sdb, VictoriaMetrics and DuckDB.
#
# PROGRAM is series_bench, which describes the data. Every system runs with its default threads and
# durability. A load ends when its data is on disk. Queries run warm, and include parsing and
# planning. VictoriaMetrics listens on 127.0.0.1, port SERIES_PORT.
set -eu
export LC_ALL=C
program=$(cd "$(dirname "$1")" && pwd)/$(basename "$1")
work=$(mktemp -d)
server=
trap '[ -z "$server" ] || { kill "$server"; wait "$server"; } || true; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
cd "$work"

fail() { echo "bench-series: $*" >&2; exit 1; }
value() { sed -n "s/^$1=//p" results; }

# agree WHAT GOT WANTED
agree()
{
    awk -v a="$2" -v b="$3" 'BEGIN { exit !(a - b < 1e-7 * b && b - a < 1e-7 * b) }' ||
        fail "$1 gives $2 instead of $3"
}

# timed NAME COMMAND...
timed()
{
    local TIMEFORMAT='%R %U %S' name=$1
    shift
    { time "$@" >out 2>&1; } 2>took || fail "$(cat out)"
    awk -v n="$name" '{ printf "%s=%s\n%s_cpu=%s\n", n, $1, n, $2 + $3 }' took >>results
}

request() { curl -sSf --noproxy '*' "http://127.0.0.1:${SERIES_PORT:-18428}/$1" "${@:2}"; }
server_cpu() { awk -v hz="$(getconf CLK_TCK)" '{ print ($14 + $15) / hz }' "/proc/$server/stat"; }
send_lines() { request write -X POST -T cpu.lp && request internal/force_flush; }

run_victoria()
{
    victoria-metrics -storageDataPath=victoria -retentionPeriod=100y -loggerLevel=ERROR \
        -httpListenAddr="127.0.0.1:${SERIES_PORT:-18428}" >server.log 2>&1 &
    server=$!
    for _ in $(seq 100); do
        sleep 0.2
        kill -0 "$server" 2>/dev/null || fail "VictoriaMetrics did not start: $(cat server.log)"
        # Only this server has made the folder, and it exits if the port is taken.
        if [ -d victoria/data ] && request health >/dev/null 2>&1; then break; fi
    done
    before=$(server_cpu)
    timed client send_lines
    echo "victoria=$(value client)" >>results
    awk -v a="$before" -v b="$(server_cpu)" 'BEGIN { print "victoria_cpu=" b - a }' >>results
    request internal/force_merge
    sleep 3
    request metrics | awk '/^vm_data_size_bytes/ { n += $2 } END { print "victoria_bytes=" n }' \
        >>results
    agree VictoriaMetrics "$(request api/v1/query -d time=1704153600 -d nocache=1 \
        --data-urlencode 'query=sum(sum_over_time({__name__=~"cpu_.*"}[2d]))' |
        sed 's/.*,"\([0-9.e+]*\)"\].*/\1/')" "$(value total)"
    kill "$server"
    wait "$server" || true
    server=
}

# duck_timed NAME RUNS: the mean time of the statements on standard input after the line TIMED.
duck_timed()
{
    local clock='.mode list\nSELECT epoch_us(get_current_timestamp());\n.mode trash'

    { echo .mode trash; sed "s/^TIMED\$/$clock/"; printf '%b\n' "$clock"; } >script.sql
    duckdb -bail -noheader "$3" <script.sql >out || fail "DuckDB failed: $(cat out)"
    awk -v n="$1" -v runs="$2" 'NR == 1 { start = $1 }
        NR == 2 { print n "=" ($1 - start) / 1e6 / runs }' out >>results
}

run_duckdb()
{
    timed duck_csv duckdb csv.duckdb "CREATE TABLE cpu AS FROM read_csv('cpu.csv')"
    duck_timed duck_copy 1 :memory: <<'END'
CREATE TABLE source AS FROM read_csv('cpu.csv');
TIMED
ATTACH 'copy.duckdb' AS target; CREATE TABLE target.cpu AS FROM source; DETACH target;
END
    echo "duck_bytes=$(wc -c <copy.duckdb)" >>results
    for query in hourly single; do
        agree "DuckDB's $query" "$(duckdb -bail -noheader -list copy.duckdb <$query.sql |
            awk -F'|' '{ for (i = 3; i <= NF; i++) sum += $i } END { printf "%.3f", sum }')" \
            "$(value "${query}_sum")"
        { cat $query.sql; echo TIMED; cat $query.sql; } |
            duck_timed "duck_$query" "$(wc -l <$query.sql)" copy.duckdb
    done
}

"$program" . "$2" >results
if command -v victoria-metrics >/dev/null && command -v curl >/dev/null; then
    run_victoria
else
    echo "VictoriaMetrics: skipped; victoria-metrics or curl is not on PATH"
fi
if command -v duckdb >/dev/null; then run_duckdb; else echo "DuckDB: skipped; it is not on PATH"; fi

awk -F= -v hosts="$2" '
function speed(seconds) { return seconds ? sprintf("%.2f", r["points"] / seconds / 1e6) : "-" }
function ratio(peer, own) { return peer ? sprintf("%.1fx", peer / own) : "-" }
function load(title, name, bytes, is_sdb, duck) {
    if (!r[name]) return
    printf "| %s | %s | %s | %.3f | %s | %s |\n", title, speed(r[name]), speed(r[name "_cpu"]),
        bytes / r["points"], is_sdb ? ratio(r["victoria"], r[name]) : "",
        duck ? ratio(r[duck], r[name]) : ""
}
function query(title, name) {
    printf "| %s | %.3f | %s | %s |\n", title, 1000 * r[name],
        r["duck_" name] ? sprintf("%.3f", 1000 * r["duck_" name]) : "-",
        ratio(r["duck_" name], r[name])
}
{ r[$1] = $2 }
END {
    printf "%d hosts, %d points. All answers were checked.\n\n", hosts, r["points"]
    print "| ingest | M points/s | M points/CPU s | bytes a point |",
        "vs VictoriaMetrics | vs DuckDB |"
    print "|---|--:|--:|--:|--:|--:|"
    load("sdb, line protocol file", "lines", r["lines_bytes"], 1, "duck_csv")
    load("sdb, arrays, 10,000 rows a commit", "append", r["append_bytes"], 1, "duck_copy")
    load("sdb, arrays, 1 row of each host a commit", "scrape", r["scrape_bytes"], 1)
    load("VictoriaMetrics, the same file over HTTP", "victoria", r["victoria_bytes"])
    load("DuckDB, CSV file", "duck_csv", r["duck_bytes"])
    load("DuckDB, from a table in memory", "duck_copy", r["duck_bytes"])
    print "\n| query | sdb, ms | DuckDB, ms | speed |\n|---|--:|--:|--:|"
    query("hourly average of all metrics by host, 12 hours", "hourly")
    query("maximum of all metrics by minute, one host, one hour", "single")
}' results
