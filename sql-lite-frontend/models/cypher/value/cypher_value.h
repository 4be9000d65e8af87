/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_value.h: Cypher values, represented as the executor's `struct value`.
 *
 * Null, integers, floats (NaN included) and strings are SQL's own. The others have a subtype:
 *
 *     boolean, node     VALUE_INT: 0 or 1; the node's id
 *     relationship      VALUE_BLOB: a struct graph_edge
 *     temporal values   VALUE_BLOB: a struct temporal, up to the end of its zone
 *     list, map, path   VALUE_BLOB: a cy_header, a `struct value` per item, and then the bytes of
 *                       those items, which refer to them by offset; a large one ends with a stamp
 *
 * A map alternates keys and values, sorted by key. A path alternates nodes and relationships. No
 * value contains a pointer or needs alignment, so the SQL operators copy and spill all of them as
 * they do blobs. `spare` holds the nesting depth, which bounds every recursion over a value.
 */
#ifndef SDB_SQL_MODELS_CYPHER_VALUE_CYPHER_VALUE_H
#define SDB_SQL_MODELS_CYPHER_VALUE_CYPHER_VALUE_H

#include <sdb/cypher.h>

#include "engine/base/md.h"
#include "index/graph/store/graph.h"
#include "index/graph/store/graph_temporal.h"
#include "sql-lite-frontend/models/cypher/value/cypher_error.h"
#include "sql-lite-frontend/exec/op.h"

/* In the order of sdb_cypher_type, and then of enum temporal_kind. */
enum cy_type {
    CY_NULL, CY_BOOL, CY_INT, CY_FLOAT, CY_STRING, CY_LIST, CY_MAP, CY_NODE, CY_EDGE, CY_PATH,
    CY_DATETIME, CY_LOCAL_DATETIME, CY_DATE, CY_TIME, CY_LOCAL_TIME, CY_DURATION
};

/* Sets of types. Null belongs to every set, so the empty set is the type of null. */
enum {
    T_BOOL = 1 << CY_BOOL, T_INT = 1 << CY_INT, T_FLOAT = 1 << CY_FLOAT, T_STRING = 1 << CY_STRING,
    T_LIST = 1 << CY_LIST, T_MAP = 1 << CY_MAP, T_NODE = 1 << CY_NODE, T_EDGE = 1 << CY_EDGE,
    T_PATH = 1 << CY_PATH, T_DATETIME = 1 << CY_DATETIME, T_LOCAL_DATETIME = 1 << CY_LOCAL_DATETIME,
    T_DATE = 1 << CY_DATE, T_TIME = 1 << CY_TIME, T_LOCAL_TIME = 1 << CY_LOCAL_TIME,
    T_DURATION = 1 << CY_DURATION,
    T_POINT = T_DATETIME | T_LOCAL_DATETIME | T_DATE | T_TIME | T_LOCAL_TIME, /* in time */
    T_TEMPORAL = T_POINT | T_DURATION,
    T_NUMBER = T_INT | T_FLOAT, T_ENTITY = T_NODE | T_EDGE, T_KEYED = T_MAP | T_ENTITY,
    T_SCALAR = T_BOOL | T_NUMBER | T_STRING, T_CONTAINER = T_LIST | T_MAP | T_PATH,
    T_ANY = T_SCALAR | T_LIST | T_KEYED | T_PATH | T_TEMPORAL
};

enum { CY_SUBTYPE = 16 /* plus the type */, CY_VALUE_DEPTH_MAX = 200, CY_REGEX_CACHE = 4 };
enum { CY_LARGE_BYTES = 2048 };
enum { CY_ZONE_CACHE = 4, CY_LIST_CACHE = 8, CY_LARGE_COUNT = 32, CY_TYPES_TEXT_MAX = 224 };

/* What is known of a large list (eval/cypher_list_cache.c). */
struct cy_list_entry {
    uint64_t stamp, last_use, searches;
    struct keyset set;
    bool has_set, has_null, has_nested_unknown, has_digest;
    uint8_t digest[1 + SHA1_SIZE];
    uint64_t slice_searches, occurrence_bytes;
    uint64_t *occurrences; /* sorted: an item's number in the set << 32 | its position; or NULL */
};

/* Values that stay until the statement ends. Zeroed, it is empty. */
struct cy_value_cache {
    struct keyset keys;
    struct buffer values; /* a struct value for each key */
    struct arena arena;   /* which has an allocator once the cache is in use */
    uint64_t counted;
};

/* What all parts of a running statement share. */
struct cy_context {
    struct run *run;
    const struct parse *parse; /* for the position of an error */
    struct graph *graph;       /* NULL: the graph does not exist, and reads as empty */
    unsigned ticks;
    struct buffer scratch;     /* used by one function at a time */
    struct cy_regex {
        struct regex *compiled;
        struct buffer pattern;
    } regexes[CY_REGEX_CACHE];
    unsigned next_regex;
    struct cy_zone {
        struct time_zone *rules;
        char name[TIME_ZONE_NAME_MAX + 1];
    } zones[CY_ZONE_CACHE];
    unsigned next_zone;
    struct cy_list_entry lists[CY_LIST_CACHE];
    uint64_t list_uses;
    struct cy_value_cache properties; /* large lists, so that n.list[i] decodes one only once */
    struct cy_records *records;       /* see cypher_records.h; may be NULL */
    struct cy_decoded *decoded;       /* see cypher_decoded.h; may be NULL */
    unsigned update_depth;            /* of the updating clauses that are at work on a row */
    struct cy_value_cache shared;     /* by stamp (cypher_shared.c) */
    struct cy_value_cache sort_keys;  /* see cypher_sort_key.c */
    bool sort_keys_are_full;
    struct cy_memo *memos;            /* those that hold memory (eval/cypher_memo.c) */
    uint64_t memo_bytes;
    uint64_t property_updates;        /* by SET and REMOVE */
    struct buffer postponed;   /* deletions of nodes that still had relationships */
    uint64_t postponed_bytes;
    struct cy_value_cache blockers; /* relationships of those nodes (plan/cypher_write.c) */
    uint64_t counts[SDB_CYPHER_INDEXES_DROPPED + 1];
};

/* It grows with every change that the statement makes. */
static inline uint64_t cy_change_count(const struct cy_context *context)
{
    uint64_t count = 0;

    for (int i = 0; i <= SDB_CYPHER_INDEXES_DROPPED; i++) count += context->counts[i];
    return count;
}

/* One evaluation: the row of the batch, the arena for results, and the position for errors. */
struct cy_eval {
    struct cy_context *context;
    struct arena *arena;
    unsigned row;
    uint32_t at;
};

/* A label, a relationship type or a property key. */
struct cy_name {
    const char *text;
    uint32_t size;
    uint32_t number; /* in the graph's dictionary, once it was found there */
};

/* ---- scalars ------------------------------------------------------------------------------ */

static inline enum cy_type cy_type_of(const struct value *v)
{
    if (v->subtype >= CY_SUBTYPE) return (enum cy_type)(v->subtype - CY_SUBTYPE);
    return v->type == VALUE_NULL ? CY_NULL : (enum cy_type)(v->type + (CY_INT - VALUE_INT));
}

static inline bool cy_is(const struct value *v, unsigned types)
{
    return (types >> cy_type_of(v)) & 1;
}

static inline bool cy_is_null(const struct value *v) { return v->type == VALUE_NULL; }

static inline struct value cy_bool(bool b)
{
    return (struct value){.i = b, .type = VALUE_INT, .subtype = CY_SUBTYPE + CY_BOOL};
}

/* Three-valued logic uses 1, 0 and CY_UNKNOWN. */
enum { CY_UNKNOWN = -1 };
static inline struct value cy_truth(int truth) { return truth < 0 ? value_null() : cy_bool(truth); }

static inline struct value cy_float(double r) { return (struct value){.r = r, .type = VALUE_REAL}; }

static inline double cy_double(const struct value *v)
{
    return v->type == VALUE_INT ? (double)v->i : v->r;
}

static inline struct value cy_node(uint64_t id)
{
    return (struct value){.i = (int64_t)id, .type = VALUE_INT, .subtype = CY_SUBTYPE + CY_NODE};
}

/* The value borrows `edge`. */
static inline struct value cy_edge(const struct graph_edge *edge)
{
    return (struct value){.data = (const uint8_t *)edge, .size = sizeof *edge, .type = VALUE_BLOB,
                          .subtype = CY_SUBTYPE + CY_EDGE};
}

static inline struct graph_edge cy_edge_of(const struct value *v)
{
    struct graph_edge edge;

    memcpy(&edge, v->data, sizeof edge);
    return edge;
}

/* The id of a node or relationship. */
static inline uint64_t cy_id_of(const struct value *v)
{
    return v->type == VALUE_INT ? (uint64_t)v->i : cy_edge_of(v).id;
}

static inline struct temporal cy_temporal_of(const struct value *v)
{
    struct temporal t = {0};

    memcpy(&t, v->data, v->size);
    return t;
}

SDB_MUST_USE sdb_status sdb__cy_temporal(struct cy_eval *e, const struct temporal *t,
                                         struct value *out);

/* ---- lists, maps and paths (cypher_value.c) ----------------------------------------------- */

struct cy_header {
    uint32_t count;
    uint32_t first; /* the number of unused items before them (cypher_growing.h) */
};

static inline struct cy_header cy_header_of(const struct value *v)
{
    struct cy_header header;

    memcpy(&header, v->data, sizeof header);
    return header;
}

/* The number of items. A map has two for each entry. */
static inline size_t cy_count(const struct value *v) { return cy_header_of(v).count; }

/* The item borrows the bytes of `v`. */
static inline struct value cy_item(const struct value *v, size_t index)
{
    struct value item;

    index += cy_header_of(v).first;
    memcpy(&item, v->data + sizeof(struct cy_header) + index * sizeof item, sizeof item);
    if (value_is_bytes(&item)) item.data = v->data + item.i;
    return item;
}

/*
 * A list, map or path of at least CY_LARGE_COUNT items or CY_LARGE_BYTES gets a number that no
 * other in the process has, and keeps it when it is copied. Returns 0 for any other value.
 */
static inline uint64_t cy_stamp(const struct value *v)
{
    uint64_t stamp = 0;

    if (cy_is(v, T_CONTAINER) && (cy_count(v) >= CY_LARGE_COUNT || v->size >= CY_LARGE_BYTES))
        memcpy(&stamp, v->data + v->size - sizeof stamp, sizeof stamp);
    return stamp;
}

uint64_t sdb__cy_new_stamp(void);
/* Fails if a value of this depth may not become an item. */
SDB_MUST_USE sdb_status sdb__cy_check_nesting(const struct cy_eval *e, unsigned depth);

/* Items that are being collected. Zeroed, it is empty. It lives in the evaluation's arena. */
struct cy_array {
    struct value *items;
    size_t count, capacity;
};

/* SDB_LIMIT: the arena would exceed the statement's memory budget or the limit for a value. */
SDB_MUST_USE sdb_status sdb__cy_alloc(struct cy_eval *e, size_t count, size_t size, void *out);
/* Copies the bytes of a value to the arena. */
SDB_MUST_USE sdb_status sdb__cy_keep(struct cy_eval *e, struct value *v);
SDB_MUST_USE sdb_status sdb__cy_array_add(struct cy_eval *e, struct cy_array *array,
                                          struct value item);
/* Adds items `from` to `to` - 1 of a list. */
SDB_MUST_USE sdb_status sdb__cy_array_add_range(struct cy_eval *e, struct cy_array *array,
                                                const struct value *list, size_t from, size_t to);
/* Builds a list, map or path. A map's entries are sorted in place; the last with a key wins. */
SDB_MUST_USE sdb_status sdb__cy_pack(struct cy_eval *e, enum cy_type type, struct value *items,
                                     size_t count, struct value *out);
/* Returns null if the key is missing. */
struct value sdb__cy_map_get(const struct value *map, const void *key, size_t size);

/* "an integer", or for a set "a string or a list", written to `room`. */
const char *sdb__cy_type_name(const struct value *v);
const char *sdb__cy_types_name(unsigned types, char room[CY_TYPES_TEXT_MAX]);

sdb_status sdb__cy_fail(const struct cy_eval *e, enum cy_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4), cold));
#ifdef __clang_analyzer__ /* which cannot see that the call never returns SDB_OK */
#define CY_FAIL(...) ((void)sdb__cy_fail(__VA_ARGS__), SDB_INVALID)
#else
#define CY_FAIL(...) sdb__cy_fail(__VA_ARGS__)
#endif

/* Called in every loop that has no bound, for cancellation and the deadline. */
static inline sdb_status cy_tick(struct cy_context *context)
{
    return ++context->ticks % 256 ? SDB_OK : run_check(context->run);
}

/* ---- shared values (cypher_shared.c) ------------------------------------------------------ */

/* The last large value of a column, and the bytes of its repetitions. */
struct cy_repeats {
    uint64_t stamp, bytes;
};

/* May replace *v by a reference, which only sdb__cy_unshare can read. */
SDB_MUST_USE sdb_status sdb__cy_share(struct cy_context *context, struct cy_repeats *repeats,
                                      struct value *v);
/* Returns any other value as it is. */
struct value sdb__cy_unshare(const struct cy_context *context, struct value v);
/* Stores a copy under a new key. *v then borrows from the cache. */
SDB_MUST_USE sdb_status sdb__cy_cache_add(struct cy_context *context, struct cy_value_cache *cache,
                                          sdb_slice key, struct value *v);
/* Returns false if the key is missing. *out borrows from the cache. */
bool sdb__cy_cache_find(const struct cy_value_cache *cache, sdb_slice key, struct value *out);
void sdb__cy_cache_done(struct cy_context *context, struct cy_value_cache *cache);

/* ---- sort keys (cypher_sort_key.c) -------------------------------------------------------- */

/* Sets context->scratch to a key with the order of sdb__cy_key(), within one run of a statement. */
SDB_MUST_USE sdb_status sdb__cy_sort_key(struct cy_eval *e, const struct value *v);

/* ---- comparison (cypher_compare.c) -------------------------------------------------------- */

/* The = operator: 1, 0 or CY_UNKNOWN. */
int sdb__cy_equal(const struct value *a, const struct value *b);

/* The < operator and its relatives. With CY_UNORDERED, as for NaN, all of them are false. */
enum cy_relation { CY_LESS, CY_SAME, CY_GREATER, CY_UNORDERED, CY_INCOMPARABLE };
enum cy_relation sdb__cy_compare(const struct value *a, const struct value *b);

/*
 * Appends a key whose byte order is that of ORDER BY. Two values have the same key if DISTINCT and
 * grouping treat them as the same.
 */
SDB_MUST_USE sdb_status sdb__cy_key(const sdb_allocator *a, struct buffer *to,
                                    const struct value *v);

/* ---- the graph (cypher_entity.c) ---------------------------------------------------------- */

/* Returns 0 if nothing in the graph has the name. */
static inline uint32_t cy_find_name(const struct cy_context *context, struct cy_name *name)
{
    if (!name->number && context->graph)
        name->number = sdb__graph_find_name(context->graph, name->text, name->size);
    return name->number;
}

/* These take a map, node or relationship. Reading a deleted node or relationship is an error. */
SDB_MUST_USE sdb_status sdb__cy_property(struct cy_eval *e, const struct value *v,
                                         struct cy_name *key, struct value *out);
SDB_MUST_USE sdb_status sdb__cy_properties(struct cy_eval *e, const struct value *v,
                                           struct value *out_map);
/* Returns a node's labels as a list, and its properties as a map. Either output may be NULL. */
SDB_MUST_USE sdb_status sdb__cy_read_node(struct cy_eval *e, uint64_t id, struct value *out_labels,
                                          struct value *out_map);
/* Turns SDB_NOTFOUND from the graph into the error for a deleted entity. */
SDB_MUST_USE sdb_status sdb__cy_check_deleted(const struct cy_eval *e, sdb_status status);
/* A string borrows from `v`. */
SDB_MUST_USE sdb_status sdb__cy_from_stored(struct cy_eval *e, const sdb_graph_value *v,
                                            struct value *out);
/* Converts a value for storage. SDB_END: it is or contains a map, node, relationship or path. */
SDB_MUST_USE sdb_status sdb__cy_to_stored(struct cy_eval *e, const struct value *v,
                                          sdb_graph_value *out);

/* ---- text (cypher_format.c, cypher_json.c) ------------------------------------------------ */

/* Writes the shortest text that reads back as `r`. Returns its size. */
size_t sdb__cy_format_float(char to[NUMERAL_MOST], double r);
/* Returns a value as JSON or as a Cypher literal. Nodes and relationships are read in full. */
SDB_MUST_USE sdb_status sdb__cy_format(struct cy_eval *e, const struct value *v, bool as_json,
                                       struct value *out);
/* SDB_INVALID, with the offset: the text is not one JSON value. */
SDB_MUST_USE sdb_status sdb__cy_from_json(struct cy_eval *e, const char *text, size_t size,
                                          struct value *out);

#endif
