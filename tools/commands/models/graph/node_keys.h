/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_keys.h: finds the nodes that the keys in imported files stand for.
 *
 * Keys are unique within an id space, which is usually a label. A space knows the nodes of this
 * import, and finds older ones through a unique index.
 */
#ifndef SDB_TOOLS_COMMANDS_MODELS_GRAPH_NODE_KEYS_H
#define SDB_TOOLS_COMMANDS_MODELS_GRAPH_NODE_KEYS_H

#include <stdbool.h>
#include <sdb/graph.h>
#include <sdb/table.h>

struct id_space {
    struct id_space *next;
    char *name;        /* "" for nodes without a label */
    char *indexed_key; /* of a unique index on that label from before this import; may be NULL */
    uint8_t *same_ids; /* a bit for each small integer key that is the id of its node */
    size_t same_id_bytes;
    sdb_table *others;
};

struct node_keys {
    sdb_txn *txn;
    sdb_graph *graph;
    struct id_space *spaces;
    sdb_graph_cursor *cursor;
};

/* Names are compared without case. Returns NULL if there is no such space. */
struct id_space *node_keys_space(const struct node_keys *keys, const char *name);
/* Finds or adds a space. Returns NULL if there is no memory. */
struct id_space *node_keys_need_space(struct node_keys *keys, const char *name);
/* A key is an integer or a string. SDB_NOTFOUND. */
sdb_status node_keys_find(struct node_keys *keys, struct id_space *space,
                          const sdb_graph_value *key, uint64_t *out_id);
sdb_status node_keys_add(struct id_space *space, const sdb_graph_value *key, uint64_t id);
void node_keys_done(struct node_keys *keys);

#endif
