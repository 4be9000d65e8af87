/* SPDX-License-Identifier: Apache-2.0 */
/* graph_tables.c: graphs in SQL: their table, and the table functions. */
#include "tests/models/graph/graph_fixture.h"

static sdb_db *db;
static sdb_sql *sql;

static void expect(const char *text, const char *wanted)
{
    ck_assert_msg(!strcmp(sql_rows(sql, text), wanted), "%s: %s", text, sql_rows(sql, text));
}

static void refuse(const char *text, const char *part)
{
    BALKS(text, part);
}

/* 1 -> 2 -> 3 -> 1 is a triangle, 3 -> 4 is a tail, and 5 is alone. */
static void open_example(void)
{
    MUST(sdb_open(":memory:", NULL, &db));
    MUST(sdb_sql_open(db, NULL, &sql));
    expect("CREATE VIRTUAL TABLE graph USING graph;"
           "INSERT INTO graph(labels, properties) VALUES ('[\"A\"]', '{\"x\":0,\"y\":0}'),"
           " ('[\"A\",\"B\"]', '{\"x\":1,\"y\":0}'), (NULL, '{\"x\":2,\"y\":0}'), (NULL, NULL),"
           " (NULL, NULL);"
           "INSERT INTO graph(type, source, target, properties) VALUES ('R', 1, 2, '{\"w\":1.5}'),"
           " ('R', 2, 3, '{\"w\":2}'), ('R', 3, 1, '{\"w\":9}'), ('S', 3, 4, NULL)", "");
}

static void close_example(void)
{
    expect("PRAGMA integrity_check", "ok");
    sdb_sql_close(sql);
    MUST(sdb_close(db));
}

START_TEST(nodes_and_edges_are_rows)
{
    open_example();
    expect("SELECT * FROM graph WHERE id = 2",
           "node|2|[\"A\",\"B\"]|NULL|NULL|NULL|{\"x\":1,\"y\":0};edge|2|NULL|R|2|3|{\"w\":2}");
    expect("SELECT id FROM graph_nodes('graph', 'B'); SELECT id FROM graph_nodes(NULL, 'C')", "2");
    expect("SELECT id FROM graph_edges WHERE source = 3 ORDER BY id", "3;4");
    expect("SELECT id FROM graph_edges WHERE target = '1' AND type = 'R'", "3");
    expect("SELECT id FROM graph_edges WHERE source = 3 AND target = 4.0", "4");
    expect("SELECT count(*) FROM graph WHERE id = 1.5 OR source = -1 OR kind = 'x'", "0");
    expect("SELECT count(*) FROM graph WHERE type = 'r' COLLATE NOCASE", "3");
    expect("SELECT n.properties ->> 'x' FROM graph_edges a JOIN graph_edges b "
           "ON b.source = a.target JOIN graph_nodes n ON n.id = b.target WHERE a.source = 1", "2");
    expect("UPDATE graph SET properties = json_set(properties, '$.w', 3), target = 5 "
           "WHERE kind = 'edge' AND id = 1; SELECT * FROM graph_edges WHERE target = 5",
           "1|R|1|5|{\"w\":3}");
    expect("INSERT OR IGNORE INTO graph(id) VALUES (1); REPLACE INTO graph(id) VALUES (2);"
           "SELECT labels FROM graph_nodes WHERE id < 3", "[\"A\"];[]");
    expect("DELETE FROM graph WHERE kind = 'node' AND id = 3; SELECT id FROM graph_edges", "1");
    expect("DELETE FROM graph; SELECT count(*) FROM graph", "0");
    close_example();
}
END_TEST

START_TEST(properties_survive_json)
{
    static const char properties[] =
        "{\"a\":[1,1.0,-0.0,0.1,0.30000000000000004,9e999,{\"$numberDouble\":\"NaN\"},null,[[]]],"
        "\"\":-9223372036854775808,\"q\\\"\":\"\\u0000\\n\xc3\xa9\",\"b\":false}";
    char text[400];

    open_example();
    (void)snprintf(text, sizeof text, "INSERT INTO graph(id, properties) VALUES (0, '%s');"
                   "SELECT properties FROM graph_nodes WHERE id = 0", properties);
    expect(text, properties);
    close_example();
}
END_TEST

START_TEST(bad_rows_are_refused)
{
    open_example();
    refuse("INSERT INTO graph(id) VALUES (1)", "node 1 exists");
    refuse("INSERT INTO graph(id) VALUES (-1)", "between 0 and 2^60 - 1");
    refuse("INSERT INTO graph(kind) VALUES ('vertex')", "'node', 'edge' or 'index'");
    refuse("INSERT INTO graph(labels) VALUES ('A')", "JSON array of strings");
    refuse("INSERT INTO graph(properties) VALUES ('{\"a\":{}}')", "cannot be a JSON object");
    refuse("INSERT INTO graph(source, target) VALUES (1, 2)", "needs a type");
    refuse("INSERT INTO graph(type, source, target) VALUES ('R', 1, 9)", "node 9, does not exist");
    refuse("UPDATE graph SET id = 9 WHERE id = 5", "cannot be changed");
    expect("UPDATE OR IGNORE graph SET target = 9 WHERE kind = 'edge';"
           "SELECT sum(target) FROM graph", "10");
    refuse("INSERT INTO graph(kind, properties) "
           "VALUES ('index', '{\"key\":\"y\",\"unique\":true}')", "UNIQUE constraint failed");
    refuse("INSERT INTO graph(kind, properties) VALUES ('index', '{}')", "with \"key\"");
    refuse("CREATE VIRTUAL TABLE h USING graph(x)", "no arguments");
    refuse("SELECT * FROM graph_nodes('h')", "no such graph: h");
    refuse("CREATE TABLE t(a); SELECT * FROM graph_pagerank('t')", "t is a table, not a graph");
    close_example();
}
END_TEST

START_TEST(a_graph_is_part_of_sql_transactions)
{
    sdb_graph *graph;

    open_example();
    expect("BEGIN; INSERT INTO graph(kind, properties) VALUES ('index', "
           "'{\"label\":\"A\",\"key\":\"x\",\"unique\":true}'); SAVEPOINT s;"
           "DELETE FROM graph; ROLLBACK TO s; SELECT count(*) FROM graph", "10");
    refuse("INSERT INTO graph(labels, properties) VALUES ('[\"A\"]', '{\"x\":7}'),"
           " ('[\"A\"]', '{\"x\":1}')", "with label A has the same value of property x");
    MUST(sdb_graph_open_sql(sql, NULL, SDB_KEYSPACE_MUST_EXIST, &graph));
    add_edge(sdb_sql_txn(sql), graph, 4, 5);
    sdb_graph_close(graph);
    expect("SELECT count(*) FROM graph; ROLLBACK; SELECT count(*) FROM graph", "11;9");
    IS(sdb_graph_open_sql(sql, "h", SDB_KEYSPACE_MUST_EXIST, &graph), SDB_NOTFOUND);
    expect("BEGIN", "");
    MUST(sdb_graph_open_sql(sql, "h", 0, &graph));
    sdb_graph_close(graph);
    expect("INSERT INTO h SELECT * FROM graph; ALTER TABLE h RENAME TO k;"
           "INSERT INTO graph(labels) VALUES ('[\"New\"]'); DROP TABLE graph; COMMIT; VACUUM;"
           "SELECT count(*) FROM graph_edges('k')", "4");
    close_example();
}
END_TEST

START_TEST(algorithms_are_table_functions)
{
    open_example();
    expect("SELECT * FROM graph_bfs('graph', 2)", "2|NULL|NULL|0;3|2|2|1;1|3|3|2;4|3|4|2");
    expect("SELECT node FROM graph_bfs(NULL, 4) WHERE direction = 'in' AND max_depth = 1", "4;3");
    expect("SELECT node FROM graph_dfs(NULL, 1, 'both', 'R')", "1;2;3");
    expect("SELECT n.id, (SELECT count(*) FROM graph_bfs(NULL, n.id)) FROM graph_nodes n",
           "1|4;2|4;3|4;4|1;5|1");
    expect("SELECT node, distance FROM graph_dijkstra(NULL, 1, 'w', 'both', 'R')",
           "1|0.0;2|1.5;3|3.5");
    expect("SELECT node FROM graph_shortest_path(NULL, 1, 4) WHERE direction = 'both'", "1;3;4");
    expect("SELECT node FROM graph_shortest_path(NULL, 1, 5)", "");
    expect("SELECT max(distance) FROM graph_astar(NULL, 1, 3, 'w', 'x', 'y')", "3.5");
    expect("SELECT round(sum(score), 6), count(*) FROM graph_pagerank", "1.0|5");
    expect("SELECT score FROM graph_betweenness(NULL, 'both') WHERE node = 3", "2.0");
    expect("SELECT group_concat(component) FROM graph_components", "1,1,1,1,5");
    expect("SELECT group_concat(component) FROM graph_strong_components", "1,1,1,4,5");
    expect("SELECT group_concat(community) FROM graph_label_propagation(NULL, 'R')", "1,1,1,4,5");
    expect("SELECT sum(triangles) FROM graph_triangles;"
           "SELECT count(*) FROM graph_triangles WHERE node_label = 'missing'", "3;0");
    refuse("SELECT * FROM graph_bfs('graph')", "start must be given");
    refuse("SELECT * FROM graph_bfs(NULL, 9)", "node 9, does not exist");
    refuse("SELECT * FROM graph_bfs(NULL, 1, 'up')", "'out', 'in' or 'both'");
    refuse("SELECT * FROM graph_dijkstra(NULL, 1, 'w')", "the weight of edge 4 is missing");
    refuse("SELECT * FROM graph_pagerank WHERE damping = 1", "above 0 and below 1");
    sdb_sql_close(sql);
    MUST(sdb_sql_open(db, &(sdb_sql_options){.size = sizeof(sdb_sql_options), .time_ms = 20,
                                             .memory_bytes = 1 << 20}, &sql));
    refuse("INSERT INTO graph(type, source, target) VALUES ('P', 4, 5), ('P', 5, 4), ('P', 1, 4);"
           "SELECT * FROM graph_label_propagation WHERE iterations = 1e15 AND edge_type = 'P'",
           "SDB_TIMEOUT");
    sdb_sql_close(sql);
    MUST(sdb_sql_open(db, NULL, &sql));
    close_example();
}
END_TEST

void add_sql_tests(TCase *cases)
{
    tcase_add_test(cases, nodes_and_edges_are_rows);
    tcase_add_test(cases, properties_survive_json);
    tcase_add_test(cases, bad_rows_are_refused);
    tcase_add_test(cases, a_graph_is_part_of_sql_transactions);
    tcase_add_test(cases, algorithms_are_table_functions);
}
