/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph.h: a property graph, as one transaction reads and changes it.
 *
 * Nodes and edges have separate ids, from 0 to GRAPH_ID_MAX. Labels, edge types and property keys
 * are numbered by one dictionary of names. A transaction reads its own writes at once.
 *
 * A function that fails with SDB_CONSTRAINT, SDB_EXISTS or SDB_NOTFOUND has changed nothing. After
 * any other failure of a write, the caller must roll back to a savepoint, as a SQL statement does.
 * SDB_NOTFOUND and SDB_END have no message. Results are allocated in the arena that is passed.
 */
#ifndef SDB_INDEX_GRAPH_STORE_GRAPH_H
#define SDB_INDEX_GRAPH_STORE_GRAPH_H

#include <stdbool.h>
#include <string.h>
#include <sdb/graph.h>

#include "engine/base/mem.h"

#define GRAPH_ID_MAX SDB_GRAPH_ID_MAX
#define GRAPH_NEW_ID SDB_GRAPH_NEW_ID
#define GRAPH_NO_NAME UINT32_MAX /* a label or type that nothing has */

enum {
    GRAPH_NAME_BYTES_MAX = 4096,
    GRAPH_NAMES_MAX = 1 << 20,
    GRAPH_LIST_DEPTH_MAX = 32,
    GRAPH_INDEXES_MAX = 256,
    GRAPH_INDEX_KEYS_MAX = 8
};

/* One graph in one transaction. It belongs to the transaction, and is freed when that ends. */
struct graph;

struct graph_property {
    uint32_t key;
    sdb_graph_value value;
};

struct graph_node {
    uint64_t id;
    const uint32_t *labels;
    size_t label_count;
    const struct graph_property *properties;
    size_t property_count;
};

struct graph_edge {
    uint64_t id, source, target;
    uint32_t type;
};

/* Limits on a long operation. A NULL pointer to this, or a NULL member, sets no limit. */
struct graph_guard {
    sdb_status (*check)(void *context); /* called regularly; an error ends the operation */
    void *context;
    uint64_t memory_bytes; /* 0: no limit */
};

/* Writes the header of a new graph into an empty keyspace. */
SDB_MUST_USE sdb_status sdb__graph_create(sdb_txn *txn, sdb_keyspace *keyspace);
/* Returns the graph in `keyspace`. Later calls in the same transaction return the same pointer. */
SDB_MUST_USE sdb_status sdb__graph_attach(sdb_txn *txn, sdb_keyspace *keyspace, struct graph **out);
/* Opens only the graph's model, so that secure delete folds its deltas. */
SDB_MUST_USE sdb_status sdb__graph_open_model(sdb_keyspace *keyspace);
sdb_txn *sdb__graph_txn(const struct graph *graph);
/* A public handle for a keyspace that holds a graph. */
SDB_MUST_USE sdb_status sdb__graph_new_handle(sdb_db *db, sdb_keyspace *keyspace, sdb_graph **out);
/* Verifies everything. SDB_CORRUPT says what is wrong. */
SDB_MUST_USE sdb_status sdb__graph_check(struct graph *graph, const struct graph_guard *guard,
                                         uint64_t *out_nodes, uint64_t *out_edges);

/* ---- names -------------------------------------------------------------------------------- */

/*
 * Names are case-sensitive and numbered from 1. A number stays valid, also after a rollback and in
 * other transactions, for all graphs with the same identity, so a plan may keep it. The absence of
 * a name may not be kept.
 */
uint64_t sdb__graph_identity(const struct graph *graph);
/* It grows with every write of the transaction, and every rollback within it. */
uint64_t sdb__graph_change_count(const struct graph *graph);
/* Returns 0 if the name is unknown, so that nothing has it. */
uint32_t sdb__graph_find_name(struct graph *graph, const char *text, size_t size);
/* Finds or adds a name. SDB_LIMIT: it is too long, or there are too many. */
SDB_MUST_USE sdb_status sdb__graph_add_name(struct graph *graph, const char *text, size_t size,
                                            uint32_t *out_name);
/* The text of a name. It has a terminator, and lasts as `graph` does. */
sdb_slice sdb__graph_name(const struct graph *graph, uint32_t name);
/* The highest number of a name. */
uint32_t sdb__graph_name_count(const struct graph *graph);

/* ---- reading ------------------------------------------------------------------------------ */

/* These return SDB_NOTFOUND if there is no such node. The last node read is cached. */
SDB_MUST_USE sdb_status sdb__graph_node_exists(struct graph *graph, uint64_t node);
SDB_MUST_USE sdb_status sdb__graph_has_label(struct graph *graph, uint64_t node, uint32_t label,
                                             bool *out_has);
/* Labels and properties are sorted by the numbers of their names. */
SDB_MUST_USE sdb_status sdb__graph_read_node(struct graph *graph, uint64_t node,
                                             struct arena *arena, struct graph_node *out);
/* A missing property is NULL. */
SDB_MUST_USE sdb_status sdb__graph_node_property(struct graph *graph, uint64_t node, uint32_t key,
                                                 struct arena *arena, sdb_graph_value *out);

/* SDB_NOTFOUND: there is no such edge. For an imported edge this reads its source's edges. */
SDB_MUST_USE sdb_status sdb__graph_read_edge(struct graph *graph, uint64_t edge,
                                             struct graph_edge *out);
/* These two do not check that the edge exists: a deleted edge has no properties. */
SDB_MUST_USE sdb_status sdb__graph_edge_properties(struct graph *graph, uint64_t edge,
                                                   struct arena *arena,
                                                   const struct graph_property **out,
                                                   size_t *out_count);
SDB_MUST_USE sdb_status sdb__graph_edge_property(struct graph *graph, uint64_t edge, uint32_t key,
                                                 struct arena *arena, sdb_graph_value *out);

/* Estimates of the committed graph, for planning. Label 0 counts all nodes. */
uint64_t sdb__graph_estimate_nodes(struct graph *graph, uint32_t label);
uint64_t sdb__graph_estimate_edges(struct graph *graph);
/* Nodes and edges together, without a transaction. */
uint64_t sdb__graph_estimate_size(sdb_keyspace *keyspace);

/* ---- writing ------------------------------------------------------------------------------ */

/*
 * Labels and properties may be given in any order. Of two properties with one key the later wins,
 * and a NULL value removes the property. SDB_CONSTRAINT: a unique index has the value already.
 */

/* Sets node->id if it is GRAPH_NEW_ID. SDB_EXISTS: the given id is in use. */
SDB_MUST_USE sdb_status sdb__graph_create_node(struct graph *graph, struct graph_node *node);
/* Replaces all labels and properties. SDB_NOTFOUND. */
SDB_MUST_USE sdb_status sdb__graph_replace_node(struct graph *graph, const struct graph_node *node);
/* `replace` removes the properties that are not given. SDB_NOTFOUND. */
SDB_MUST_USE sdb_status sdb__graph_set_node_properties(struct graph *graph, uint64_t node,
                                                       const struct graph_property *properties,
                                                       size_t count, bool replace);
/* Adds or removes a label. `out_changed` may be NULL. SDB_NOTFOUND. */
SDB_MUST_USE sdb_status sdb__graph_set_label(struct graph *graph, uint64_t node, uint32_t label,
                                             bool present, bool *out_changed);
/* `detach` deletes its edges too; without it a node with edges is SDB_CONSTRAINT. SDB_NOTFOUND. */
SDB_MUST_USE sdb_status sdb__graph_delete_node(struct graph *graph, uint64_t node, bool detach,
                                               const struct graph_guard *guard);

/* Sets edge->id if it is GRAPH_NEW_ID. SDB_CONSTRAINT: an end does not exist. SDB_EXISTS. */
SDB_MUST_USE sdb_status sdb__graph_create_edge(struct graph *graph, struct graph_edge *edge,
                                               const struct graph_property *properties,
                                               size_t count);
/* These take an edge that this layer returned. SDB_NOTFOUND: it has been deleted. */
SDB_MUST_USE sdb_status sdb__graph_set_edge_properties(struct graph *graph,
                                                       const struct graph_edge *edge,
                                                       const struct graph_property *properties,
                                                       size_t count, bool replace);
/* Directly after changing the labels or properties of a node or edge: the size of its record. */
size_t sdb__graph_written_bytes(const struct graph *graph);
/* The size of the node record, or edge record, that was read last. */
size_t sdb__graph_read_bytes(const struct graph *graph, bool of_edge);
SDB_MUST_USE sdb_status sdb__graph_delete_edge(struct graph *graph, const struct graph_edge *edge);

/* ---- property indexes --------------------------------------------------------------------- */

struct graph_index {
    bool on_edges;
    bool is_unique;
    uint32_t label; /* or edge type; 0: all nodes or edges */
    uint32_t key;
    uint32_t name; /* the index's own name in the dictionary; 0: none */
    /* Of a composite index, up to the first 0. It covers the elements that have all its keys. */
    uint32_t more_keys[GRAPH_INDEX_KEYS_MAX - 1];
};

static inline unsigned graph_index_key_count(const struct graph_index *index)
{
    unsigned count = 1;

    while (count < GRAPH_INDEX_KEYS_MAX && index->more_keys[count - 1]) count++;
    return count;
}

static inline uint32_t graph_index_key(const struct graph_index *index, unsigned number)
{
    return number ? index->more_keys[number - 1] : index->key;
}

static inline void graph_index_set_key(struct graph_index *index, unsigned number, uint32_t key)
{
    *(number ? &index->more_keys[number - 1] : &index->key) = key;
}

static inline bool graph_index_is_same(const struct graph_index *a, const struct graph_index *b)
{
    return a->on_edges == b->on_edges && a->label == b->label && a->key == b->key &&
           memcmp(a->more_keys, b->more_keys, sizeof a->more_keys) == 0;
}

/* The indexes that the transaction sees. The array lasts until an index is created or dropped. */
SDB_MUST_USE sdb_status sdb__graph_indexes(struct graph *graph, const struct graph_index **out,
                                           size_t *out_count);
/* A number that differs for different sets of indexes, so that a plan can tell it is outdated. */
SDB_MUST_USE sdb_status sdb__graph_index_version(struct graph *graph, uint64_t *out_version);
/*
 * An index is identified by on_edges, label and keys. A unique index replaces a plain one.
 * Both calls conflict with every concurrent writer of the graph. SDB_EXISTS, SDB_NOTFOUND.
 */
SDB_MUST_USE sdb_status sdb__graph_create_index(struct graph *graph,
                                                const struct graph_index *index,
                                                const struct graph_guard *guard);
SDB_MUST_USE sdb_status sdb__graph_drop_index(struct graph *graph, const struct graph_index *index);

/* ---- cursors ------------------------------------------------------------------------------ */

/*
 * A function that starts a scan takes a pointer to NULL, or to a cursor of the same graph, which it
 * reuses; that is much faster than a new one. Close the cursor before the transaction ends, also
 * after a failure. A scan stays safe during writes, but may or may not see them.
 */
struct graph_ids;
struct graph_edges;

/* The nodes with a label, or all nodes for label 0, in id order. */
SDB_MUST_USE sdb_status sdb__graph_scan_nodes(struct graph *graph, uint32_t label,
                                              struct graph_ids **cursor);
/*
 * The nodes or edges whose property equals `value`; 1 equals 1.0. A composite index takes a list
 * with an item for each key. SDB_NOTFOUND: no such index.
 */
SDB_MUST_USE sdb_status sdb__graph_scan_equal(struct graph *graph, const struct graph_index *index,
                                              const sdb_graph_value *value,
                                              struct graph_ids **cursor);
/*
 * At least those whose property lies between two inclusive bounds, so the caller must test each.
 * One bound may be NULL, which extends the range to the end of the other bound's type.
 */
SDB_MUST_USE sdb_status sdb__graph_scan_range(struct graph *graph, const struct graph_index *index,
                                              const sdb_graph_value *low,
                                              const sdb_graph_value *high,
                                              struct graph_ids **cursor);
SDB_MUST_USE sdb_status sdb__graph_next_id(struct graph_ids *cursor, uint64_t *out_id);
void sdb__graph_close_ids(struct graph_ids *cursor);

/* The edges of a node, by direction, type, neighbour and id. Type 0 selects all types. */
SDB_MUST_USE sdb_status sdb__graph_scan_neighbors(struct graph *graph, uint64_t node,
                                                  sdb_graph_direction direction, uint32_t type,
                                                  struct graph_edges **cursor);
/* Those of them that lead to `other`. With a type this is a search; without, a filter. */
SDB_MUST_USE sdb_status sdb__graph_scan_between(struct graph *graph, uint64_t node, uint64_t other,
                                                sdb_graph_direction direction, uint32_t type,
                                                struct graph_edges **cursor);
/* All edges, or those of one type, in the order of their sources. */
SDB_MUST_USE sdb_status sdb__graph_scan_edges(struct graph *graph, uint32_t type,
                                              struct graph_edges **cursor);
SDB_MUST_USE sdb_status sdb__graph_next_edge(struct graph_edges *cursor, struct graph_edge *out);
void sdb__graph_close_edges(struct graph_edges *cursor);

/* The end of an edge that is not `node`. */
static inline uint64_t graph_other_end(const struct graph_edge *edge, uint64_t node)
{
    return edge->source == node ? edge->target : edge->source;
}

#endif
