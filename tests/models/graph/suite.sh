#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: the validation graphs of LDBC Graphalytics, and the known answers for the
# dependency graph of Debian's packages. SUITES may also be an unpacked folder of the graph data.
# Prints TAP. The Debian graph needs SDB_TEST_FULL=1.
builddir=$1
data=$(cd "$2" && pwd) || exit 1
srcdir=$(dirname "$0")/../../..
. "$srcdir/tests/lib/tap.sh"

if ! [ -d "$data/graphalytics-validation" ]; then
    zstd -dc --long=27 "$data/models/models-dev.tar.zst" |
        tar x --wildcards '*/graph/graphalytics-validation/*' '*/graph/*debian*' || exit 1
    data=$(dirname "$(find "$work" -type d -name graphalytics-validation)")
fi
cases=$data/graphalytics-validation

# load INPUT DIRECTION: imports INPUT.v and INPUT.e, or else the adjacency lists in INPUT, which
# have each undirected edge twice.
load()
{
    if [ -f "$1.e" ]; then
        cp "$1.v" nodes && cp "$1.e" edges
    else
        awk '{ for (i = 1; i <= NF; i++) if (!seen[$i]++) print $i }' "$1" >nodes
        awk -v direction="$2" '{ for (i = 2; i <= NF; i++) {
            if (direction == "out" || !(($i, $1) in seen)) print $1, $i
            seen[$1, $i] } }' "$1" >edges
    fi
    rm -rf g.sdb g.sdb-wal
    "$sdb" import g.sdb --durability none --no-header --nodes nodes --edges edges >log 2>&1 ||
        cat log
}

# validate ALGORITHM EXPECTED DIRECTION START ITERATIONS
# Real numbers must agree within 0.01 %, as the specification asks.
validate()
{
    case $1 in
    bfs) query="SELECT id, coalesce(depth, 9223372036854775807) FROM graph_nodes
                LEFT JOIN graph_bfs(NULL, $4, '$3') ON node = id" ;;
    sssp) query="SELECT id, coalesce(distance, 'Infinity') FROM graph_nodes
                 LEFT JOIN graph_dijkstra(NULL, $4, 'weight', '$3') ON node = id" ;;
    pr) query="SELECT * FROM graph_pagerank(NULL, '$3') WHERE iterations = $5" ;;
    cdlp) query="SELECT * FROM graph_label_propagation WHERE iterations = $5" ;;
    wcc) query="SELECT * FROM graph_components" ;;
    lcc) query="SELECT node, clustering FROM graph_triangles(NULL, '$3')" ;;
    esac
    "$sdb" g.sdb "$query" | tr '|' ' ' >actual
    is "$(awk 'NR == FNR { got[$1] = $2; rows++; next }
        NF { rows--; error = got[$1] - $2
             if (tolower($2 got[$1]) ~ /inf/) wrong = tolower($2) != tolower(got[$1])
             else wrong = $2 ~ /[.]/ ? error * error > 1e-8 * $2 * $2 : error != 0
             if (wrong || got[$1] == "") print $0, "but", got[$1] }
        END { print rows }' actual "$2")" 0 "Graphalytics ${2#"$cases"/}"
}

# The parameters are those of the benchmark's validation tests and example data sets.
for kind in dir:out:14 undir:both:26; do
    direction=$(echo "$kind" | cut -d: -f2)
    for algorithm in bfs cdlp lcc pr sssp wcc; do
        load "$cases/$algorithm/${kind%%:*}-input" "$direction"
        iterations=5
        [ $algorithm = pr ] && iterations=${kind##*:}
        validate $algorithm "$cases/$algorithm/${kind%%:*}-output" "$direction" 1 "$iterations"
    done
done
for kind in directed:out:1 undirected:both:2; do
    direction=$(echo "$kind" | cut -d: -f2)
    load "$cases/example/example-${kind%%:*}" "$direction"
    for algorithm in BFS CDLP LCC PR SSSP WCC; do
        validate "$(echo $algorithm | tr '[:upper:]' '[:lower:]')" \
            "$cases/example/example-${kind%%:*}-$algorithm" "$direction" "${kind##*:}" 2
    done
done

if [ "$(test_count sample full)" = sample ]; then
    done_testing
fi

# golden NAME SQL: the query must return the value of that member of the golden file.
golden()
{
    is "$("$sdb" debian.sdb "$2" 2>&1)" \
        "$("$sdb" :memory: "SELECT CAST(readfile('golden.json') AS TEXT) ->> '$1'")" "Debian: $1"
}

cp "$data/golden-debian-deps.json" golden.json
# The answers are those for the graph without self-loops and parallel edges.
awk '$1 != $2 && !seen[$1, $2]++ { print $1, $2 }' "$data/debian-deps.tsv" >edges
"$sdb" import debian.sdb --durability none --edges edges \
    --nodes "Package(id,name,section)=$data/debian-nodes.tsv" >log 2>&1 || cat log
golden nodes "SELECT count(*) FROM graph_nodes"
golden edges_simple "SELECT count(*) FROM graph_edges"
golden wcc "SELECT count(DISTINCT component) FROM graph_components"
golden scc "SELECT count(DISTINCT component) FROM graph_strong_components"
golden triangles "SELECT sum(triangles) / 3 FROM graph_triangles"
is "$("$sdb" debian.sdb "SELECT count(*) FROM graph_pagerank JOIN
    json_each(CAST(readfile('golden.json') AS TEXT), '\$.pagerank_top20') ON node = value ->> 0
    WHERE abs(score - (value ->> 1)) < 1e-8" 2>&1)" 20 "Debian: the 20 highest PageRanks"
for start in 0 100; do
    golden "\$.bfs.\"$start\"" "SELECT json_group_object(CAST(depth AS TEXT), n) FROM
        (SELECT depth, count(*) AS n FROM graph_bfs(NULL, $start) GROUP BY 1 ORDER BY 1)"
done
ok "Debian: the graph passes the check" "$sdb" check debian.sdb
done_testing
