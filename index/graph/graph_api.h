/* SPDX-License-Identifier: Apache-2.0 */
/* graph_api.h: what the files that implement sdb/graph.h share. */
#ifndef SDB_INDEX_GRAPH_GRAPH_API_H
#define SDB_INDEX_GRAPH_GRAPH_API_H

#include "index/graph/algo/graph_algorithm.h"
#include "index/graph/store/graph_store.h"

struct sdb_graph {
    sdb_db *db;
    sdb_keyspace *keyspace;
};

/* Checks the two common arguments, and that the others are valid. Empties graph->arguments. */
SDB_MUST_USE sdb_status sdb__graph_enter(const char *function, sdb_txn *txn, sdb_graph *handle,
                                         bool has_arguments, struct graph **out);

static inline uint32_t find_c_name(struct graph *graph, const char *text)
{
    return graph_query_name(graph, text, text ? strlen(text) : 0);
}

/* Returns false if the description is incomplete. */
static inline bool is_index(const sdb_graph_index *index)
{
    return index && index->key && (unsigned)index->kind <= SDB_GRAPH_EDGE;
}

static inline struct graph_index find_c_index(struct graph *graph, const sdb_graph_index *index)
{
    return (struct graph_index){.on_edges = index->kind == SDB_GRAPH_EDGE,
                                .label = find_c_name(graph, index->label),
                                .key = find_c_name(graph, index->key)};
}

/* These number the names of an element, in graph->arguments. */
SDB_MUST_USE sdb_status sdb__graph_convert_node(struct graph *graph, const sdb_graph_element *given,
                                                struct graph_node *out);
SDB_MUST_USE sdb_status sdb__graph_convert_properties(struct graph *graph,
                                                      const sdb_graph_property *properties,
                                                      size_t count, struct graph_node *out);
SDB_MUST_USE sdb_status sdb__graph_convert_name(struct graph *graph, const char *text,
                                                uint32_t *out);

/* The time limit and cancellation that options ask for. */
struct graph_watch {
    uint64_t deadline_ns; /* 0: none */
    int (*cancel)(void *context);
    void *context;
};

/* Copies options, which may be NULL, and starts `watch`, which the guard refers to. */
SDB_MUST_USE sdb_status sdb__graph_read_options(const sdb_graph_options *given,
                                                sdb_graph_options *out, struct graph_watch *watch,
                                                struct graph_guard *out_guard);

#endif
