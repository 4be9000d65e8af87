/* SPDX-License-Identifier: Apache-2.0 */
/* graph_builtins.c: the access methods and SQL functions for graphs. */
#include "index/model/data_kind.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/models/graph/graph_methods.h"

static const struct method *const graph_methods[] = {
    &sdb__method_graph, &sdb__method_graph_nodes, &sdb__method_graph_edges,
    &sdb__graph_functions[FUNCTION_BFS],
    &sdb__graph_functions[FUNCTION_DFS],
    &sdb__graph_functions[FUNCTION_DIJKSTRA],
    &sdb__graph_functions[FUNCTION_SHORTEST_PATH],
    &sdb__graph_functions[FUNCTION_ASTAR],
    &sdb__graph_functions[FUNCTION_PAGERANK],
    &sdb__graph_functions[FUNCTION_BETWEENNESS],
    &sdb__graph_functions[FUNCTION_COMPONENTS],
    &sdb__graph_functions[FUNCTION_STRONG_COMPONENTS],
    &sdb__graph_functions[FUNCTION_LABEL_PROPAGATION],
    &sdb__graph_functions[FUNCTION_TRIANGLES],
    NULL};

extern const struct data_kind sdb__kind_graphs;

const struct sql_feature sdb__feature_graph = {
    .methods = graph_methods,
    .kinds = FEATURE_KINDS(&sdb__kind_graphs),
};
