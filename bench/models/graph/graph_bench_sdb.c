/* SPDX-License-Identifier: Apache-2.0 */
/* graph_bench_sdb.c: queries of the imported graph. Each runs in a transaction of its own. */
#include <stdlib.h>
#include <sdb/cypher.h>
#include <sdb/graph.h>

#include "bench/models/graph/graph_bench.h"

static sdb_db *db;
static sdb_sql *sql;
static sdb_graph *graph;

/* Returns whether there is a row. */
static int check(sdb_status status)
{
    if (status == SDB_OK || status == SDB_END) return status == SDB_OK;
    (void)fprintf(stderr, "graph_bench: %s\n", sdb_errmsg());
    exit(EXIT_FAILURE);
}

/* The sum of the nodes that are `hops` edges away. */
static uint64_t follow(sdb_txn *txn, sdb_graph_cursor **cursors, uint64_t node, unsigned hops)
{
    sdb_graph_step step;
    uint64_t sum = 0;

    check(sdb_graph_neighbors(txn, graph, node, SDB_GRAPH_OUT, "E", cursors));
    while (check(sdb_graph_next(*cursors, &step)))
        sum += hops == 1 ? step.node : follow(txn, cursors + 1, step.node, hops - 1);
    return sum;
}

static void hop_in_c(const char *measure, unsigned hops, unsigned queries, uint64_t nodes)
{
    const double start = cpu_seconds();
    uint64_t sum = 0;

    for (unsigned i = 0; i < queries; i++) {
        sdb_graph_cursor *cursors[2] = {NULL, NULL};
        sdb_txn *txn;

        check(sdb_txn_begin(db, SDB_TXN_READ, &txn));
        sum += follow(txn, cursors, query_node(i, nodes), hops);
        sdb_graph_cursor_close(cursors[0]);
        sdb_graph_cursor_close(cursors[1]);
        sdb_txn_abort(txn);
    }
    report("sdb", measure, (cpu_seconds() - start) / queries, sum);
}

static void hop_in_cypher(const char *measure, const char *query, unsigned queries, uint64_t nodes)
{
    uint64_t sum = 0;
    sdb_stmt *stmt;
    double start;

    check(sdb_cypher_prepare(sql, NULL, query, SDB_SQL_WHOLE, &stmt, NULL));
    start = cpu_seconds();
    for (unsigned i = 0; i < queries; i++) {
        check(sdb_stmt_bind_int(stmt, 1, (int64_t)query_node(i, nodes)));
        while (check(sdb_stmt_step(stmt))) sum += (uint64_t)sdb_stmt_int(stmt, 0);
        sdb_stmt_reset(stmt);
    }
    report("sdb", measure, (cpu_seconds() - start) / queries, sum);
    sdb_stmt_free(stmt);
}

static int keep_integer(void *out, sdb_stmt *row)
{
    *(uint64_t *)out = (uint64_t)sdb_stmt_int(row, 0);
    return 0;
}

static uint64_t query_integer(const char *query)
{
    uint64_t answer = 0;

    check(sdb_sql_exec(sql, query, keep_integer, &answer));
    return answer;
}

static void analyze(const char *measure, const char *query)
{
    const double start = cpu_seconds();
    const uint64_t answer = query_integer(query);

    report("sdb", measure, cpu_seconds() - start, answer);
}

void bench_sdb(uint64_t nodes)
{
    check(sdb_open("graph.sdb", NULL, &db));
    check(sdb_sql_open(db, NULL, &sql));
    check(sdb_graph_open_sql(sql, NULL, SDB_KEYSPACE_MUST_EXIST, &graph));
    query_integer("SELECT count(*) FROM graph"); /* warms the cache, as for the peers */
    hop_in_c("one_hop_c", 1, ONE_HOP_QUERIES, nodes);
    hop_in_c("two_hops_c", 2, TWO_HOP_QUERIES, nodes);
    hop_in_cypher("one_hop", "MATCH (a)-[:E]->(b) WHERE id(a) = $x RETURN id(b)", ONE_HOP_QUERIES,
                  nodes);
    hop_in_cypher("two_hops", "MATCH (a)-[:E]->()-[:E]->(c) WHERE id(a) = $x RETURN id(c)",
                  TWO_HOP_QUERIES, nodes);
    hop_in_cypher("one_hop_key", "MATCH (:N {id: $x})-[:E]->(b) RETURN b.id", ONE_HOP_QUERIES,
                  nodes);
    analyze("bfs", "SELECT sum(depth) FROM graph_bfs(NULL, 0)");
    analyze("pagerank", "SELECT node FROM graph_pagerank ORDER BY score DESC LIMIT 1");
    analyze("pagerank_20", "SELECT node FROM graph_pagerank WHERE iterations = 20 "
                           "ORDER BY score DESC LIMIT 1");
    analyze("triangles", "SELECT sum(triangles) / 3 FROM graph_triangles");
    sdb_graph_close(graph);
    sdb_sql_close(sql);
    check(sdb_close(db));
}
