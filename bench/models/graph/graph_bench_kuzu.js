// SPDX-License-Identifier: Apache-2.0
// graph_bench_kuzu.js: Kuzu's part of the graph benchmark, on one thread. See graph_bench.h.
const fs = require('fs');
const kuzu = require('kuzu');

const connection = new kuzu.Connection(new kuzu.Database('graph.kuzu', 2 ** 30), 1);
const run = (query) => connection.querySync(query).getAllSync();

function measure(name, work) {
    const before = process.cpuUsage();
    const answer = work();
    const used = process.cpuUsage(before);

    console.log('kuzu', name, (used.user + used.system) / 1e6, String(answer));
}

run('CREATE NODE TABLE N(id INT64, PRIMARY KEY (id))');
run('CREATE REL TABLE E(FROM N TO N)');
measure('import', () => {
    run("COPY N FROM 'nodes.csv' (header = false)");
    run("COPY E FROM 'edges.csv' (header = false)");
    run('CHECKPOINT');
    return 0;
});
console.log('kuzu size', fs.statSync('graph.kuzu').size, 0);
run('MATCH (a)-[:E]->(b) RETURN sum(b.id)');
measure('bfs', () => run('MATCH (a:N {id: 0})-[e:E* SHORTEST 1..30]->(b) WHERE b.id <> 0 ' +
                         'RETURN CAST(sum(length(e)) AS INT64) AS n')[0].n);

// PageRank is an extension, which is used only if it is built in or installed already.
try {
    run("CALL project_graph('G', ['N'], ['E'])");
    measure('pagerank_20', () => run("CALL page_rank('G', maxIterations := 20, tolerance := 0.0) " +
                                     'RETURN node.id AS n ORDER BY rank DESC LIMIT 1')[0].n);
} catch (error) {
    console.error('Kuzu has no PageRank here:', error.message.split('\n')[0]);
}

// Triangles are counted on a table with each pair of neighbours once, which is not timed.
run('CREATE REL TABLE U(FROM N TO N)');
run('COPY U FROM (MATCH (a)-[:E]-(b) WHERE a.id < b.id RETURN DISTINCT a.id, b.id)');
measure('triangles', () => run('MATCH (a)-[:U]->(b)-[:U]->(c), (a)-[:U]->(c) ' +
                               'RETURN count(*) AS n')[0].n);
