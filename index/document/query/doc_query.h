/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_query.h: what filters, expressions, projections and updates have in common.
 *
 * Each is compiled once from its specification, which is an encoded value, and then applied to one
 * document at a time. The compiled form lies in a `doc_program` and points into the specification,
 * which must outlive it. Nothing in this folder touches storage.
 */
#ifndef SDB_INDEX_DOCUMENT_DOC_QUERY_H
#define SDB_INDEX_DOCUMENT_DOC_QUERY_H

#include "engine/base/status.h"
#include "engine/text/regex.h"
#include "index/document/value/doc_json.h"

enum {
    DOC_PATH_PARTS_MAX = 100,
    DOC_PATH_NUMBERS_MAX = 10, /* each may be a position or a name, which doubles the search */
    DOC_REGEXES_MAX = 1000,    /* in one program */
    DOC_TREE_NODES_MAX = 4096  /* names in one projection or update */
};

/* For "%.*s" in a message. */
#define SLICE_ARGS(s) (int)((s).size < 100 ? (s).size : 100), (const char *)(s).data

static inline bool slice_is_operator(sdb_slice s) { return s.size && *(const char *)s.data == '$'; }

/* The name of an object's first field; empty if there is none. */
sdb_slice sdb__doc_first_name(doc_ref v);
/* Whether `name` is among `names`, which are separated by spaces. */
bool sdb__doc_is_listed(sdb_slice name, const char *names);
/* SDB_INVALID unless `spec` is an object whose names are all in `names`, separated by spaces. */
SDB_MUST_USE sdb_status sdb__doc_check_names(doc_ref spec, const char *what, const char *names);
/* MongoDB's truth: all but false, zero, null, undefined and missing. */
bool sdb__doc_is_true(doc_ref v);

/* ---- compiling ---------------------------------------------------------------------------- */

/* A variable that is in scope. */
struct doc_binding {
    const struct doc_binding *outer;
    sdb_slice name;
    doc_ref value; /* unused while compiling */
    struct doc_view *view; /* if it is not NULL, it has the value */
};

/* Set arena.allocator, and zero the rest. */
struct doc_program {
    struct arena arena;
    struct arena scratch; /* for its stages, while one of them works on a document */
    struct doc_cleanup *cleanups;
    struct doc_loaded_zone *zones;
    const struct doc_binding *scope;
    unsigned tree_nodes, regex_count;
    struct doc_read *reads; /* the latest; see doc_reads.c */
    struct doc_shared *shared; /* see doc_shared.c */
    bool notes_reads;
};

/* Notes that what is being compiled reads this path, or with NULL, the whole document. */
struct doc_path;
SDB_MUST_USE sdb_status sdb__doc_note_read(struct doc_program *p, const struct doc_path *path);
/* Notes that a read can do with a reference to a shared value. `read` may be NULL. */
void sdb__doc_allow_reference(struct doc_read *read);

/* Frees all that was compiled. `reset` keeps some memory for the next use. */
void sdb__doc_program_reset(struct doc_program *p);
void sdb__doc_program_done(struct doc_program *p);
/* Zeroed memory, or NULL with a message. */
void *sdb__doc_alloc(struct doc_program *p, size_t size);
/* Arranges for fn(context) to be called when the program is reset. */
SDB_MUST_USE sdb_status sdb__doc_on_reset(struct doc_program *p, void (*fn)(void *context),
                                          void *context);
/* Parses Extended JSON into the program. An error begins with `what`. NULL text is missing. */
SDB_MUST_USE sdb_status sdb__doc_program_parse(struct doc_program *p, const char *what,
                                               sdb_slice text, doc_ref *out);
/* Compiles a DOC_REGEX or a string. `options` is a string, or NULL. */
SDB_MUST_USE sdb_status sdb__doc_regex(struct doc_program *p, doc_ref pattern, doc_ref options,
                                       struct regex **out);

/* ---- evaluating --------------------------------------------------------------------------- */

/* What a collection knows about a document besides its content. All 0 for a computed one. */
struct doc_meta {
    uint64_t version;
    int64_t created_ms, updated_ms;
    double text_score; /* of $text (positive) or $vectorSearch, or minus the distance of $near */
};

/* The statement that does the work. */
struct doc_host {
    /* Called in long loops, to cancel them or to refuse so many bytes of working memory. */
    sdb_status (*poll)(void *context, size_t memory_bytes);
    void *context;
    int64_t now_ms;
};

/* The first error stays in `status`; results mean nothing after that. */
struct doc_env {
    struct arena *arena; /* for results, until the caller resets it */
    const struct doc_host *host;
    doc_ref root;        /* $$ROOT */
    doc_ref variables;   /* an object with those of enclosing $lookup stages, or NULL */
    const struct doc_binding *scope;
    struct doc_meta meta;
    unsigned steps;
    sdb_status status;
};

/* Records an error unless there is one. Returns NULL. */
doc_ref sdb__doc_fail(struct doc_env *env, sdb_status status);
#define EVAL_FAIL(env, ...)                                                                        \
    ((env)->status == SDB_OK ? sdb__doc_fail((env), FAIL(SDB_INVALID, __VA_ARGS__)) : NULL)

/* Counts a step of a loop. Returns false if the loop must end. */
static inline bool doc_env_step(struct doc_env *env)
{
    if (!(++env->steps & 63) || env->arena->used_bytes > DOC_SIZE_MAX)
        sdb__doc_fail(env, env->host->poll(env->host->context, env->arena->used_bytes));
    return env->status == SDB_OK;
}

/* Searches from byte offset `start`, and polls the host meanwhile. False also after an error. */
bool sdb__doc_search_regex(struct doc_env *env, struct regex *regex, sdb_slice text, size_t start);

static inline struct doc_builder doc_env_builder(const struct doc_env *env)
{
    return (struct doc_builder){.arena = env->arena};
}

/* The value that a builder holds. */
static inline doc_ref doc_env_finish(struct doc_env *env, const struct doc_builder *b)
{
    return b->status != SDB_OK ? sdb__doc_fail(env, b->status) : b->size ? b->data : NULL;
}

/* The same, after closing the container or string with which it begins. */
static inline doc_ref doc_env_close(struct doc_env *env, struct doc_builder *b)
{
    sdb__doc_close(b, 0);
    return doc_env_finish(env, b);
}

/* Copies a value into the arena. */
doc_ref sdb__doc_keep(struct doc_env *env, doc_ref v);

/* ---- dotted paths ------------------------------------------------------------------------- */

struct doc_part {
    sdb_slice name;
    int32_t position; /* the name as an array index, or -1 */
};

struct doc_path {
    sdb_slice text;
    struct doc_part *parts;
    unsigned count;
    bool has_position;
};

enum path_rule {
    PATH_ANY,   /* in a filter */
    PATH_FIELD, /* no part is empty or begins with $ */
    PATH_UPDATE /* the same, but $, $[] and $[name] are allowed after the first part */
};

static inline bool part_is_array_filter(sdb_slice name)
{
    return name.size > 3 && memcmp(name.data, "$[", 2) == 0 &&
           ((const char *)name.data)[name.size - 1] == ']';
}

SDB_MUST_USE sdb_status sdb__doc_path(struct doc_program *p, sdb_slice text, enum path_rule rule,
                                      struct doc_path *out);

/* Gets NULL where a field is missing. Returns true to stop. */
typedef bool (*doc_visit_fn)(void *context, doc_ref v, bool is_element);
/*
 * Visits all that a path reaches in a filter: it continues in each object of an array, and a number
 * also selects an element (`is_element`, if the path ends there). An array at the end of the path
 * is visited as a whole. Returns true if it was stopped.
 */
bool sdb__doc_walk(doc_ref v, const struct doc_path *path, unsigned from, doc_visit_fn visit,
                   void *context);
/* Follows a path through objects only. */
doc_ref sdb__doc_follow(doc_ref v, const struct doc_path *path);
/* Appends a copy of `v` in which the path, through objects, leads to `value`. NULL removes it. */
void sdb__doc_add_with(struct doc_builder *b, doc_ref v, const struct doc_path *path, unsigned from,
                       doc_ref value);

/* The paths of a projection or an update, merged into a tree. Only leaves have an operation. */
struct doc_tree {
    struct doc_tree *first, *last, *next;
    struct doc_tree **slots; /* a hash table of the children, if there are many; or NULL */
    unsigned child_count, slot_mask;
    bool is_sorted;
    struct doc_part part;
    int operation; /* 0: none */
    doc_ref operand;
    void *compiled;
    bool creates;  /* this node or one below it can add a field */
    bool needs_value, is_read_whole; /* by a stage after the projection (doc_reads.c) */
    bool was_seen; /* scratch, while one container is rewritten */
};

/*
 * Adds a path below `root`, and returns its last node. SDB_INVALID if it is there, or passes
 * through a leaf. Children are in insertion order. With `is_sorted`, finishing sorts them by name.
 */
SDB_MUST_USE sdb_status sdb__doc_tree_add(struct doc_program *p, struct doc_tree *root,
                                          const struct doc_path *path, bool is_sorted,
                                          struct doc_tree **out_leaf);
/* Sets `creates` in each node that has it in a descendant. */
void sdb__doc_tree_finish(struct doc_tree *node);

/* The slot of the child with that name, or else an empty one. */
struct doc_tree **sdb__doc_tree_slot(const struct doc_tree *node, sdb_slice name);

static inline struct doc_tree *doc_tree_child(const struct doc_tree *node, sdb_slice name)
{
    struct doc_tree *child = node->first;

    if (node->slots) return *sdb__doc_tree_slot(node, name);
    while (child && !slice_equals(child->part.name, name)) child = child->next;
    return child;
}

/* ---- sort orders -------------------------------------------------------------------------- */

enum { DOC_ORDER_FIELDS_MAX = 32 };

struct doc_order_field {
    struct doc_path path;
    bool is_descending, is_text_score;
};

struct doc_order {
    struct doc_order_field *fields;
    unsigned count;
    const struct doc_program *program; /* of a $sort, whose paths may meet a shared value */
};

SDB_MUST_USE sdb_status sdb__doc_order(struct doc_program *p, doc_ref spec, struct doc_order *out);
/* Appends a document's sort key. An array sorts by its first element in the field's direction. */
void sdb__doc_order_key(const struct doc_order *order, doc_ref document, double text_score,
                        struct doc_builder *key);
/* Returns an array sorted by `order`, or by whole elements if that has no fields. */
doc_ref sdb__doc_sort_array(struct doc_env *env, doc_ref array, const struct doc_order *order,
                            bool is_descending);

#endif
