# SPDX-License-Identifier: Apache-2.0
# graph_table.awk: turns the lines of the graph benchmark into a table. It fails if answers differ.
{
    cost[$1, $2] = $3
    question = $2
    sub(/_(c|key|20)$/, "", question)
    if (question in answer && answer[question] != $4) {
        print $1, $2, "answers", $4, "instead of", answer[question] >"/dev/stderr"
        failed = 1
    }
    answer[question] = $4
}

# A peer's cell has its cost, and that divided by sdb's.
function cell(peer, measure, scale,    own) {
    own = cost["sdb", measure]
    sub(/_c$/, "", measure)
    if (!((peer, measure) in cost)) return "skipped"
    return sprintf("%.3g (%.2fx)", cost[peer, measure] * scale, cost[peer, measure] / own)
}

function row(title, measure, scale, peers) {
    printf "| %s | %.3g | %s | %s | %s |\n", title, cost["sdb", measure] * scale,
        peers ~ /S/ ? cell("sqlite", measure, scale) : "",
        peers ~ /K/ ? cell("kuzu", measure, scale) : "",
        peers ~ /I/ ? cell("igraph", measure, scale) : ""
}

END {
    printf "%d nodes, %d edges. CPU time; in parentheses, the peer's figure divided by sdb's.\n\n",
        nodes, edges
    print "| | sdb | SQLite | Kuzu | igraph |"
    print "|---|--:|--:|--:|--:|"
    row("one hop, C API, µs", "one_hop_c", 1e6, "S")
    row("two hops, C API, µs", "two_hops_c", 1e6, "S")
    row("one hop, Cypher, µs", "one_hop", 1e6, "S")
    row("two hops, Cypher, µs", "two_hops", 1e6, "S")
    row("one hop from key to keys, Cypher, µs", "one_hop_key", 1e6, "S")
    row("full BFS, s", "bfs", 1, "KI")
    row("PageRank to convergence, s", "pagerank", 1, "I")
    row("PageRank, 20 iterations, s", "pagerank_20", 1, "K")
    row("triangles, s", "triangles", 1, "KI")
    row("import from CSV, s", "import", 1, "K")
    row("file size, bytes an edge", "size", 1 / edges, "K")
    exit failed
}
