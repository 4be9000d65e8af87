/* SPDX-License-Identifier: Apache-2.0 */
/* graph_store.h: the keys of a graph (docs/format/graph.md), and its state in memory. */
#ifndef SDB_INDEX_GRAPH_STORE_GRAPH_STORE_H
#define SDB_INDEX_GRAPH_STORE_GRAPH_STORE_H

#include <stdatomic.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/graph/store/graph.h"
#include "index/kv/core/txn_hook.h"
#include "index/model/model.h"

/* A graph has the first version until it gets a temporal value or a composite index. */
enum { GRAPH_FORMAT_FIRST = 1, GRAPH_FORMAT_VERSION = 2 };

/*
 * The first byte of a key. Lock keys come first because a cursor steps over a transaction's
 * deletions one at a time, and no seek can run into them there. The header follows the deltas, so
 * that a seek past the last delta stops at once.
 */
enum graph_prefix {
    PREFIX_LINK_LOCK = 0x01,    /* node, edge: an edge of the node was added or deleted */
    PREFIX_NODE_LOCK = 0x02,    /* node: it was deleted */
    PREFIX_LOAD_LOCK = 0x03,    /* edges were loaded in bulk */
    PREFIX_NODE = 0x10,         /* these three are the high 4 bits of an 8-byte id */
    PREFIX_EDGE = 0x20,
    PREFIX_EDGE_SOURCES = 0x30,
    PREFIX_BLOCK = 0x41,        /* plus the direction */
    PREFIX_DELTA = 0x43,        /* plus the direction */
    PREFIX_HEADER = 0x48,
    PREFIX_INDEXES = 0x49,
    PREFIX_LABEL = 0x4c,
    PREFIX_NAME = 0x4e,
    PREFIX_INDEX_ENTRY = 0x56
};

enum { KEY_NUMBER_MAX = 9 }; /* bytes */

/* A key of a prefix and up to five numbers. */
struct short_key {
    uint8_t data[2 + 5 * KEY_NUMBER_MAX + sizeof(uint64_t)];
    size_t size;
};

static inline void key_init(struct short_key *key, unsigned prefix)
{
    key->data[0] = (uint8_t)prefix;
    key->size = 1;
}

/* Appends a number so that keys sort as numbers do: its size, then its bytes, highest first. */
static inline void key_add_number(struct short_key *key, uint64_t number)
{
    const unsigned size = number ? 8 - (unsigned)__builtin_clzll(number) / 8 : 0;
    const uint64_t bytes = size ? htobe64(number << (64 - 8 * size)) : 0;

    key->data[key->size] = (uint8_t)size;
    memcpy(key->data + key->size + 1, &bytes, sizeof bytes);
    key->size += 1 + size;
}

/* Reads such a number and advances *at. Returns false if it is malformed. */
static inline bool key_read_number(const uint8_t **at, const uint8_t *end, uint64_t *out)
{
    const uint8_t *p = *at;

    if (p >= end || *p > 8 || *p >= end - p || (*p && !p[1])) return false;
    *out = 0;
    for (unsigned i = 1; i <= *p; i++) *out = *out << 8 | p[i];
    *at = p + 1 + *p;
    return true;
}

static inline void key_init_id(struct short_key *key, enum graph_prefix prefix, uint64_t id)
{
    const uint64_t bytes = htobe64((uint64_t)prefix << 56 | id);

    memcpy(key->data, &bytes, sizeof bytes);
    key->size = sizeof bytes;
}

/* Reads a key of key_init_id. Returns false if it is another kind of key. */
static inline bool key_read_id(sdb_slice key, enum graph_prefix prefix, uint64_t *out_id)
{
    uint64_t bytes;

    if (key.size != sizeof bytes) return false;
    memcpy(&bytes, key.data, sizeof bytes);
    *out_id = be64toh(bytes) ^ (uint64_t)prefix << 56;
    return *out_id <= GRAPH_ID_MAX;
}

static inline void label_key(struct short_key *key, uint32_t label, uint64_t node)
{
    key_init(key, PREFIX_LABEL);
    key_add_number(key, label);
    key_add_number(key, node);
}

static inline sdb_slice key_slice(const struct short_key *key)
{
    return (sdb_slice){key->data, key->size};
}

static inline sdb_slice buffer_slice(const struct buffer *buffer)
{
    return (sdb_slice){buffer->data, buffer->size};
}

/* ---- state -------------------------------------------------------------------------------- */

struct graph_names;

enum { CACHED_ESTIMATES = 61 };

/* The highest ids that are stored or were handed out. */
#define COUNTER_NODES MODEL_COUNTER_A
#define COUNTER_EDGES MODEL_COUNTER_B

/* What all transactions on a graph share. It is counted, since they may outlive a dropped graph. */
struct graph_shared {
    atomic_uint references;
    struct graph_names *names;
    uint64_t identity, epoch;              /* of this copy; in which it was loaded */
    _Atomic uint64_t deltas;               /* written since the last pass of folding began */
    _Atomic uint64_t fold_threshold;       /* folding starts at so many */
    _Atomic uint64_t folded_at;            /* 1 + a commit number that has no deltas; or 0 */
    _Atomic uint64_t changes;              /* of nodes and edges, committed since it was loaded */
    struct graph_estimate {
        uint64_t subject; /* 0: unused */
        uint64_t count, changes;
    } estimates[CACHED_ESTIMATES]; /* under model->lock */
    /* Only maintenance steps use these. */
    bool is_folding;
    struct short_key fold_position;
};

struct graph {
    struct txn_hook hook;
    sdb_txn *txn;  /* NULL: it has ended, but the struct is still pinned */
    unsigned pins; /* by public cursors and loaders */
    sdb_keyspace *keyspace;
    struct model *model;
    struct graph_shared *shared;
    const sdb_allocator *allocator;

    bool has_written;
    uint32_t highest_name;   /* that it has written; the commit stores all up to it */
    uint64_t changes, deltas_written;
    uint64_t highest_delta_edge; /* no delta has a higher edge id, if has_surveyed */
    bool has_surveyed, has_loaded;
    enum { DELTAS_UNKNOWN, DELTAS_NONE, DELTAS_SOME } deltas;

    uint64_t cached_node;    /* whose record is in `node_record`; GRAPH_NEW_ID: none */
    struct buffer node_record, edge_record;

    bool has_indexes; /* the next three are loaded */
    struct graph_index *indexes;
    size_t index_count;
    uint64_t index_version;

    /* Working memory of a single call. */
    struct arena scratch, arguments;
    struct buffer value, key, other_key;
    struct arena result; /* of sdb_graph_get */
};

/* Returns SDB_CORRUPT with a message that ends with `problem`. */
sdb_status sdb__graph_corrupt(const struct graph *graph, const char *problem);
#ifdef __clang_analyzer__ /* which cannot see the result */
#define sdb__graph_corrupt(graph, problem) (sdb__graph_corrupt(graph, problem), SDB_CORRUPT)
#endif

/* SDB_NOTFOUND: the keyspace is empty. SDB_INVALID: it holds something else, or a later format. */
SDB_MUST_USE sdb_status sdb__graph_read_header(sdb_txn *txn, sdb_keyspace *keyspace);
/* Gives up a pin, which was taken by incrementing graph->pins. NULL is allowed. */
void sdb__graph_unpin(struct graph *graph);
/* Every change begins with this. */
SDB_MUST_USE sdb_status sdb__graph_begin_write(struct graph *graph);
/* Forgets what was cached from the transaction, after a rollback. */
void sdb__graph_forget(struct graph *graph);
/* Reads a key into `value`, and adds it to a serializable read set. */
SDB_MUST_USE sdb_status sdb__graph_get(struct graph *graph, sdb_slice key, struct buffer *value);
/* If *id is GRAPH_NEW_ID, takes `count` new ids and sets it to the first. Else reserves *id. */
SDB_MUST_USE sdb_status sdb__graph_take_ids(struct graph *graph, enum model_counter counter,
                                            uint64_t count, uint64_t *id);
/* False if nothing can have this id yet. */
bool sdb__graph_may_have_id(struct graph *graph, enum model_counter counter, uint64_t id);
/* Calls `fn` with each key that has the prefix. The reads are tracked. */
typedef sdb_status (*graph_entry_fn)(void *context, sdb_slice key, sdb_slice value);
SDB_MUST_USE sdb_status sdb__graph_each(sdb_txn *txn, sdb_keyspace *keyspace,
                                        enum graph_prefix prefix, const struct graph_guard *guard,
                                        graph_entry_fn fn, void *context);
/* The number of committed keys with a prefix, roughly. */
uint64_t sdb__graph_estimate_keys(sdb_keyspace *keyspace, enum graph_prefix prefix);

static inline sdb_status guard_check(const struct graph_guard *guard)
{
    return guard && guard->check ? guard->check(guard->context) : SDB_OK;
}

/* The same for a tight loop, which passes its iteration count. */
static inline sdb_status guard_tick(const struct graph_guard *guard, uint64_t iteration)
{
    return iteration % 1024 ? SDB_OK : guard_check(guard);
}

/* ---- the dictionary (graph_names.c) ------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__graph_names_load(sdb_txn *txn, const struct model *model,
                                              struct graph_names **out);
/* Whether the transaction sees names in storage that this copy does not know to be stored. */
SDB_MUST_USE sdb_status sdb__graph_names_are_old(sdb_txn *txn, const struct model *model,
                                                 const struct graph_names *names, bool *out_old);
void sdb__graph_names_free(struct graph_names *names);
/* Has the commit store a name that a record refers to. SDB_INVALID: there is no such name. */
SDB_MUST_USE sdb_status sdb__graph_use_name(struct graph *graph, uint32_t name);
/* Called before and after a commit. */
SDB_MUST_USE sdb_status sdb__graph_names_store(struct graph *graph);
void sdb__graph_names_committed(struct graph *graph);
/* model_type.replace_unused_names (graph_unused_names.c). */
SDB_MUST_USE sdb_status sdb__graph_replace_unused_names(struct model *model, sdb_txn *txn,
                                                        model_put_fn put, void *context);

/* ---- index entries (graph_index.c) -------------------------------------------------------- */

enum { INDEX_KEY_BYTES = 256 }; /* a longer prefix and value is cut, and followed by its hash */

/* The first byte of an indexed value. Those of numbers and strings are from ordered.h. */
enum { INDEX_TAG_FALSE = 0x08, INDEX_TAG_NUMBER = 0x11, INDEX_TAG_LIST = 0x60 };
enum { INDEX_TAG_TEMPORAL = 0x70 /* plus the enum temporal_kind */ };

/*
 * Updates the indexes for a node, or for an edge given as a node with its type as the only label.
 * `before` or `after` is NULL for a creation or a deletion. SDB_CONSTRAINT changes nothing.
 */
SDB_MUST_USE sdb_status sdb__graph_update_indexes(struct graph *graph, bool is_edge,
                                                  const struct graph_node *before,
                                                  const struct graph_node *after);
/* The entry that `element` has in an index. The key is empty if it has none. */
SDB_MUST_USE sdb_status sdb__graph_index_key(struct graph *graph, const struct graph_index *index,
                                             const struct graph_node *element, struct buffer *key);
/* Sets `key` to the prefix of an index, followed by `value` unless that is NULL. */
SDB_MUST_USE sdb_status sdb__graph_index_prefix(struct graph *graph,
                                                const struct graph_index *index,
                                                const sdb_graph_value *value, struct buffer *key);
/* The stored index with the identity of `index`. SDB_NOTFOUND. */
SDB_MUST_USE sdb_status sdb__graph_find_index(struct graph *graph, const struct graph_index *index,
                                              const struct graph_index **out);

/* Calls `fn` with each node, or each edge that has a record. It may write index entries. */
typedef sdb_status (*graph_element_fn)(void *context, const struct graph_node *element);
SDB_MUST_USE sdb_status sdb__graph_each_element(struct graph *graph, bool edges,
                                                const struct graph_guard *guard,
                                                graph_element_fn fn, void *context);

#endif
