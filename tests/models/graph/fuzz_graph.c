/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_graph.c: any bytes as the stored entries of a graph, or as the JSON of its rows.
 *
 * Input that starts with { or [ is JSON: what is accepted must read back as text that is stored
 * unchanged. Any other input is entries: a key size, a value size, the key and the value. Reads,
 * writes and a fold must then succeed or report an error, and must keep a sound graph sound.
 */
#include <stdbool.h>
#include <stdlib.h>
#include <sdb/graph.h>
#include <sdb/sql.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define REQUIRE(condition) ((condition) ? (void)0 : abort())

static void insert_json(sdb_db *db, const uint8_t *data, size_t size)
{
    static const char *const inserts[] = {
        "INSERT INTO graph(labels) VALUES (?1)", "INSERT INTO graph(properties) VALUES (?1)",
        "INSERT INTO graph(kind, properties) VALUES ('index', ?1)"};
    sdb_stmt *stmt;
    sdb_sql *sql;

    REQUIRE(sdb_sql_open(db, NULL, &sql) == SDB_OK);
    REQUIRE(sdb_sql_exec(sql, "CREATE VIRTUAL TABLE graph USING graph", NULL, NULL) == SDB_OK);
    for (unsigned i = 0; i < 3; i++) {
        REQUIRE(sdb_stmt_prepare(sql, inserts[i], SDB_SQL_WHOLE, &stmt, NULL) == SDB_OK);
        REQUIRE(sdb_stmt_bind_text(stmt, 1, (const char *)data, size) == SDB_OK);
        REQUIRE(sdb_stmt_step(stmt) != SDB_CORRUPT);
        sdb_stmt_free(stmt);
    }
    REQUIRE(sdb_sql_exec(sql, "REPLACE INTO graph SELECT kind, id + 9, labels, type, source, "
                         "target, properties FROM graph WHERE kind = 'node'", NULL, NULL) !=
            SDB_INVALID);
    REQUIRE(sdb_stmt_prepare(sql, "SELECT 1 FROM graph_nodes a, graph_nodes b WHERE b.id = a.id + 9"
                             " AND a.labels || a.properties <> b.labels || b.properties",
                             SDB_SQL_WHOLE, &stmt, NULL) == SDB_OK);
    REQUIRE(sdb_stmt_step(stmt) == SDB_END);
    sdb_stmt_free(stmt);
    sdb_sql_close(sql);
}

/* Reads a cursor that `status` started, and each node and edge that it returns. */
static void drain(sdb_txn *txn, sdb_graph *graph, sdb_status status, sdb_graph_cursor *cursor)
{
    sdb_graph_element element;
    sdb_graph_step step;

    for (unsigned i = 0; status == SDB_OK && sdb_graph_next(cursor, &step) == SDB_OK; i++) {
        if (i >= 8) continue;
        (void)!sdb_graph_get(txn, graph, SDB_GRAPH_NODE, step.node, &element);
        (void)!sdb_graph_get(txn, graph, SDB_GRAPH_EDGE, step.edge, &element);
    }
}

static void read_all(sdb_txn *txn, sdb_graph *graph)
{
    const sdb_graph_options options = {.size = sizeof options, .direction = SDB_GRAPH_BOTH,
                                       .start = 1, .goal = 3, .iterations = 2};
    const sdb_graph_value value = {.type = SDB_GRAPH_INTEGER, .integer = 7};
    sdb_graph_cursor *cursor = NULL;
    sdb_status status = sdb_graph_nodes(txn, graph, "L", &cursor);

    drain(txn, graph, status, cursor);
    status = sdb_graph_edges(txn, graph, NULL, &cursor);
    drain(txn, graph, status, cursor);
    status = sdb_graph_find(txn, graph, &(sdb_graph_index){SDB_GRAPH_EDGE, "E", "key", 0}, &value,
                            &cursor);
    drain(txn, graph, status, cursor);
    for (sdb_graph_algorithm a = SDB_GRAPH_BFS; a <= SDB_GRAPH_TRIANGLES; a++) {
        status = sdb_graph_run(txn, graph, a, &options, &cursor);
        drain(txn, graph, status, cursor);
    }
    sdb_graph_cursor_close(cursor);
}

static void use_graph(sdb_db *db, sdb_graph *graph)
{
    sdb_graph_element edge = {SDB_GRAPH_NEW_ID, .type = "E", .source = 2, .target = 3};
    bool is_sound;
    sdb_txn *txn;

    REQUIRE(sdb_txn_begin(db, SDB_TXN_WRITE, &txn) == SDB_OK);
    read_all(txn, graph);
    is_sound = sdb_graph_check(txn, graph, NULL, NULL) == SDB_OK;
    REQUIRE(sdb_graph_add_edge(txn, graph, &edge) != SDB_CORRUPT || !is_sound);
    REQUIRE(sdb_graph_delete(txn, graph, SDB_GRAPH_NODE, 1, SDB_GRAPH_DETACH) >= 0 || !is_sound);
    REQUIRE(sdb_txn_commit(txn) == SDB_OK);
    REQUIRE(sdb_graph_compact(graph) == SDB_OK || !is_sound);
    REQUIRE(sdb_txn_begin(db, SDB_TXN_READ, &txn) == SDB_OK);
    REQUIRE(sdb_graph_check(txn, graph, NULL, NULL) == SDB_OK || !is_sound);
    sdb_txn_abort(txn);
}

static void store_entries(sdb_db *db, const uint8_t *at, const uint8_t *end)
{
    sdb_keyspace *keyspace;
    sdb_graph *graph;

    REQUIRE(sdb_graph_open(db, "g", 0, &graph) == SDB_OK);
    REQUIRE(sdb_keyspace_open(db, "g", 0, &keyspace) == SDB_OK);
    for (; end - at >= 2 && end - at >= 2 + at[0] + at[1]; at += 2 + at[0] + at[1])
        REQUIRE(sdb_put(NULL, keyspace, (sdb_slice){at + 2, at[0]},
                        (sdb_slice){at + 2 + at[0], at[1]}) == SDB_OK);
    use_graph(db, graph);
    sdb_graph_close(graph);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    if (!size) return 0;
    options.flags = SDB_OPEN_NO_THREADS;
    options.cache_bytes = 1 << 20;
    REQUIRE(sdb_open(":memory:", &options, &db) == SDB_OK);
    if (*data == '{' || *data == '[') insert_json(db, data, size);
    else store_entries(db, data, data + size);
    REQUIRE(sdb_close(db) == SDB_OK);
    return 0;
}
