#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: the series of the Numenta Anomaly Benchmark in SUITES/models, against the
# aggregates in nab-golden.json; and the cases of Prometheus's functions.test for rate() and
# increase() that have plain samples. SUITES may also be an unpacked ts folder. Prints TAP.
builddir=$1
data=$(cd "$2" && pwd) || exit 1
srcdir=$(dirname "$0")/../../..
. "$srcdir/tests/lib/tap.sh"

if ! [ -f "$data/nab-golden.json" ]; then
    zstd -dc --long=27 "$data/models/models-dev.tar.zst" | tar x --wildcards '*/ts/*' || exit 1
    data=$(dirname "$(find "$work" -name nab-golden.json)")
fi
cp "$data/nab-golden.json" golden.json
(cd "$data/nab" && find . -name '*.csv' | cut -c3- | sort) >files
files=$(wc -l <files)
while read -r file; do
    sed -e 1d -e 's/\r$//' -e "s|^|$file,|" "$data/nab/$file"
    echo
done <files | grep . >rows.csv

"$sdb" nab.sdb >out 2>&1 <<'END'
CREATE TABLE nab(file TEXT, time TIMESTAMP, value REAL) ENGINE = SERIES(duplicates = last);
CREATE VIRTUAL TABLE hours USING series_rollup(nab, '1h');
.import --csv rows.csv nab
CREATE TABLE golden AS SELECT key AS file, value AS g FROM json_each(readfile('golden.json') || '');
CREATE TABLE buckets AS SELECT file, datetime(b.value ->> 0 / 1000, 'unixepoch') AS hour,
    b.value ->> 1 AS n, b.value ->> 2 AS low, b.value ->> 3 AS high, b.value ->> 4 AS mean,
    b.value ->> 5 AS opening, b.value ->> 6 AS closing
    FROM golden, json_each(g) AS f, json_each(f.value) AS b WHERE f.key LIKE '%hour_buckets%';
END
is "$?:$(cat out)" "0:" "$files series are imported"
buckets=$("$sdb" nab.sdb "SELECT count(*) FROM buckets")
ok "there are golden buckets" test "$buckets" -ge "$files"

near() { echo "abs(($1) - ($2)) <= 1e-9 * (1 + abs($2))"; }

# expect_buckets STATE NAME QUERY: QUERY has the columns of `buckets`.
expect_buckets()
{
    run "$sdb" nab.sdb "WITH q(file, hour, n, low, high, mean, opening, closing) AS
        MATERIALIZED ($3)
        SELECT count(*) FROM buckets b JOIN q USING (file, hour, n) WHERE $(near q.low b.low)
        AND $(near q.high b.high) AND $(near q.mean b.mean) AND $(near q.opening b.opening)
        AND $(near q.closing b.closing)"
    is "$out$err" "$buckets" "$1: all $buckets hourly buckets agree, $2"
}

for state in imported compacted; do
    run "$sdb" nab.sdb "SELECT count(*) FROM golden JOIN (SELECT file, count(*) n, min(time) t0,
        max(time) t1, min(value) low, max(value) high, sum(value) total, avg(value) mean
        FROM nab GROUP BY file) USING (file) WHERE n = g ->> '\$.\"distinct(last wins)\"'
        AND epoch_ns(t0) / 1000000 = g ->> 't0' AND epoch_ns(t1) / 1000000 = g ->> 't1'
        AND $(near low "g ->> 'min'") AND $(near high "g ->> 'max'")
        AND $(near total "g ->> 'sum'") AND $(near mean "g ->> 'mean'")"
    is "$out$err" "$files" "$state: the totals of all $files series agree"
    run "$sdb" nab.sdb "SELECT count(*) FROM golden JOIN (SELECT file,
        sqrt(avg((value - (g ->> 'mean')) * (value - (g ->> 'mean')))) deviation
        FROM (SELECT file, json_object('mean', g ->> 'mean') g FROM golden LIMIT -1)
        CROSS JOIN nab USING (file) GROUP BY file) USING (file)
        WHERE $(near deviation "g ->> 'stddev_pop'")"
    is "$out$err" "$files" "$state: their standard deviations agree, row by row"
    expect_buckets $state "by time_bucket()" "SELECT file, time_bucket('1h', time), count(*),
        min(value), max(value), avg(value), first(value, time), last(value, time)
        FROM nab GROUP BY 1, 2"
    expect_buckets $state "in the rollup" "SELECT file, time, row_count, value_min, value_max,
        value_avg, value_first, value_last FROM hours"
    run "$sdb" nab.sdb "PRAGMA integrity_check; VACUUM"
    is "$out$err" ok "$state: the check passes"
done
echo "# bytes a point: $("$sdb" nab.sdb "SELECT round(1.0 * chunk_bytes / row_count, 2)
    FROM series_stat('nab')")"

# Each expected value of `eval instant at T f(metric[RANGE])` becomes a query that returns 1.
awk '
function seconds(text) { return text * (text ~ /h$/ ? 3600 : text ~ /m$/ ? 60 : 1) }
function labels(line) { return match(line, /\{[^}]*\}/) ? substr(line, RSTART, RLENGTH) : "{}" }
function add(value) { printf "INSERT INTO m VALUES (datetime(%d, \047unixepoch\047), \047%s\047, " \
    "\047%s\047, %s);\n", at, name, tags, value; at += step }
BEGIN { print "CREATE TABLE m(time TIMESTAMP, name TEXT, tags TEXT, v REAL) ENGINE = SERIES;" }
/^clear/ { print "DELETE FROM m;" }
/^[a-z]|^$/ { mode = "" }
/^load [0-9]+[smh]$/ { mode = "load"; step = seconds($2); next }
/^eval instant at [0-9]+[smh] (rate|increase)\([a-z_]+\[[0-9]+[smh]\]\)$/ {
    mode = "eval"; split($5, call, /[][()]/)
    end = seconds($4); start = end - seconds(call[3]); next
}
mode == "load" && $1 ~ /^[a-z]/ {
    name = $1; sub(/\{.*/, "", name); tags = labels($0); at = 0
    samples = $0; sub(/^[ \t]*[a-z_0-9]+(\{[^}]*\})?/, "", samples)
    if (samples !~ /^[-+.0-9x \t]+$/) { other[name] = 1; next }
    for (i = 1; i <= split(samples, word, " "); i++) {
        match(word[i], /^-?[.0-9]+/); first = substr(word[i], 1, RLENGTH)
        if (split(substr(word[i], RLENGTH + 1), run, "x") < 2) run[1] = run[2] = 0
        for (k = 0; k <= run[2]; k++) add(sprintf("%.17g", first + k * run[1]))
    }
}
mode == "eval" && $1 ~ /^\{/ && $NF ~ /^[-.0-9]+$/ && !(call[2] in other) {
    printf "SELECT abs(%s(v, time, %d, %d) - %s) < 1e-6 FROM m WHERE name = \047%s\047 AND " \
        "tags = \047%s\047 AND time > datetime(%d, \047unixepoch\047) AND " \
        "time <= datetime(%d, \047unixepoch\047);\n",
        call[1], start, end, $NF, call[2], labels($0), start, end
}' "$data/promqltest/functions.test" >promql.sql
cases=$(grep -c '^SELECT' promql.sql)
ok "there are PromQL cases" test "$cases" -gt 0
run "$sdb" :memory: ".read promql.sql"
is "$(echo "$out" | grep -cx 1)$err" "$cases" "all $cases values of rate() and increase() agree"
done_testing
