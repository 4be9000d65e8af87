#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# graph_bench.sh SOURCE BUILD NODES: runs the graph benchmark, and prints a Markdown table.
# Kuzu is the npm package, found through NODE_PATH. igraph is compiled here if it is installed.
set -eu
top=$(cd "$1" && pwd)
build=$(cd "$2" && pwd)
nodes=$3
bench=$build/bench/models/graph/graph_bench
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

"$bench" generate "$nodes"
"$build/sdb" --version >/dev/null # libtool may link the program at its first run
(
    "$build/sdb" import graph.sdb --no-header --nodes N=nodes.csv --edges E=edges.csv >log 2>&1 ||
        { cat log >&2; exit 1; }
    times >cpu
)
tail -n 1 cpu | awk -F '[ms ]+' '{ print "sdb import", 60 * ($1 + $3) + $2 + $4, 0 }' >results
{
    echo "sdb size $(wc -c <graph.sdb) 0"
    "$bench" sdb "$nodes"
    "$bench" sqlite "$nodes"
    if ${CC:-cc} -O2 -I"$top" -o igraph "$top/bench/models/graph/graph_bench_igraph.c" -ligraph \
        2>log; then
        OMP_NUM_THREADS=1 ./igraph "$nodes"
    fi
    if node -e "require('kuzu')" 2>log; then
        node "$top/bench/models/graph/graph_bench_kuzu.js"
    fi
} >>results
awk -v nodes="$nodes" -v edges="$(wc -l <edges.csv)" -f "$top/bench/models/graph/graph_table.awk" \
    results
