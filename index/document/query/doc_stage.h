/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_stage.h: the stages of an aggregation pipeline.
 *
 * This compiles them, and provides what each does to one document or one group. It does not run a
 * pipeline: sql-lite-frontend/models/pipeline turns the list into a SQL query that calls these
 * functions.
 */
#ifndef SDB_INDEX_DOCUMENT_DOC_STAGE_H
#define SDB_INDEX_DOCUMENT_DOC_STAGE_H

#include "index/document/query/doc_expr.h"
#include "index/document/query/doc_filter.h"
#include "index/document/query/doc_project.h"

enum { DOC_STAGES_MAX = 1000, DOC_LOOKUP_DEPTH_MAX = 20, DOC_FACETS_MAX = 64 };
enum { DOC_PARTITION_BYTES_MAX = 900 * 1024 * 1024 }; /* less than an SQL value may have */

enum stage_kind {
    STAGE_MATCH, STAGE_SCORE, STAGE_PROJECT, STAGE_REPLACE, /* a document gives at most one */
    STAGE_UNWIND, STAGE_GROUP, STAGE_SORT, STAGE_SKIP, STAGE_LIMIT,
    STAGE_LOOKUP, STAGE_UNION, STAGE_GRAPH, /* these use `lookup` */
    STAGE_FACET,     /* lookup.pipeline has a STAGE_LOOKUP for each facet */
    STAGE_PARTITION, /* needs all documents with the same key at once */
    STAGE_WRITE      /* $out and $merge */
};

/* The rest of $graphLookup, whose connectFromField and connectToField are `local` and `foreign`. */
struct doc_traversal {
    const struct doc_expr *start;
    struct doc_filter *restriction;
    struct doc_path depth_path; /* may have no parts */
    int64_t max_depth;
};

enum merge_action {
    MERGE_FIELDS, MERGE_REPLACE, MERGE_KEEP, MERGE_INSERT, MERGE_DISCARD, MERGE_FAIL, MERGE_PIPELINE
};

struct doc_merge {
    const char *stage, *into;
    bool replaces_all; /* $out, which uses none of the rest */
    struct doc_path keys[DOC_ORDER_FIELDS_MAX];
    unsigned key_count;
    enum merge_action when_matched, when_not_matched;
    const struct doc_expr *variables; /* an object, or NULL */
    struct doc_stage *pipeline;
};

struct doc_output {
    sdb_slice name;
    enum accumulator_kind kind;
    const struct doc_expr *expr;
};

struct doc_stage {
    enum stage_kind kind;
    bool is_implicit; /* the user did not write it: it only resolves references to shared values */
    struct doc_stage *next;
    struct arena *scratch; /* the program's */
    union {
        struct doc_filter *filter;
        const struct doc_scorer *scorer;
        struct doc_projection projection;
        struct {
            const struct doc_expr *new_root;
            struct doc_program *program; /* not NULL: it may pass references on (doc_replace.c) */
            const struct doc_read *reads, *earlier_reads; /* without `reads`, it passes none */
        } replace;
        struct doc_order order; /* without fields, it is random */
        struct doc_merge *merge;
        int64_t count; /* of $skip and $limit */
        struct {
            struct doc_path path, index_path;
            bool keeps_empty, keeps_unread_fields;
            struct doc_program *program;
            const struct doc_read *reads, *earlier_reads; /* without `reads`, all fields count */
        } unwind;
        struct {
            const struct doc_expr *key; /* NULL for $count, whose result has no _id */
            struct doc_output *outputs; /* the first is _id, if there is a key */
            unsigned count;
        } group;
        struct {
            const char *from;
            struct doc_path local, foreign, as; /* the first two may have no parts */
            const struct doc_expr *variables;   /* an object, or NULL */
            const struct doc_expr *key; /* not NULL: its value takes the place of `local` */
            struct doc_program *program;        /* which shares the large variables */
            struct doc_stage *pipeline;
            const struct doc_traversal *traversal;
        } lookup;
        struct {
            const struct doc_expr *key; /* may be NULL */
            /* A row is a document and then its struct doc_meta. Results are appended to `out`. */
            void (*run)(const void *plan, doc_ref *rows, size_t count, struct doc_builder *out,
                        struct doc_env *env);
            const void *plan;
        } partition;
    };
};

/* An empty pipeline is NULL. */
SDB_MUST_USE sdb_status sdb__doc_pipeline(struct doc_program *p, doc_ref spec,
                                          struct doc_stage **out_first);
/* SDB_INVALID unless each stage only reshapes a document. */
SDB_MUST_USE sdb_status sdb__doc_check_update_pipeline(const struct doc_stage *first);
/* Appends a zeroed stage to a list, and moves *end past it. Returns NULL if there is no memory. */
struct doc_stage *sdb__doc_add_stage(struct doc_program *p, struct doc_stage ***end,
                                     enum stage_kind kind);

static inline bool stage_is_map(const struct doc_stage *stage)
{
    return stage && stage->kind <= STAGE_REPLACE;
}

/* Returns a computed value, or NULL after an error, such as being nested too deeply. */
doc_ref sdb__doc_checked(doc_ref document, struct doc_env *env);
/* Sets the score of env->root for $vectorSearch. False: it has no vector, or env has failed. */
bool sdb__doc_score(const struct doc_scorer *scorer, struct doc_env *env);
/* Applies `stage` and the mapping stages after it. Returns NULL if one drops the document. */
doc_ref sdb__doc_map(const struct doc_stage *stage, doc_ref document, struct doc_env *env);

/* Produces the documents of $unwind for one input, which must stay valid. */
struct doc_unwinder {
    const struct doc_stage *stage;
    doc_ref document, value;
    struct doc_iter elements;
    int64_t position;
};

/* The input without the fields that no later stage reads, and with large ones shared. */
doc_ref sdb__doc_unwind_input(const struct doc_stage *stage, doc_ref document, struct doc_env *env);
struct doc_unwinder sdb__doc_unwind(const struct doc_stage *stage, doc_ref document);
/* Returns NULL after the last. */
doc_ref sdb__doc_unwind_next(struct doc_unwinder *u, struct doc_env *env);

/* `accumulators` has stage->group.count entries, and keeps its values in `arena`. */
void sdb__doc_group_add(const struct doc_stage *stage, struct doc_accumulator *accumulators,
                        struct arena *arena, struct doc_env *env);
doc_ref sdb__doc_group_result(const struct doc_stage *stage,
                              const struct doc_accumulator *accumulators, struct doc_env *env);

/* For $lookup from env->root: the values that the foreign field must equal, as an array. */
doc_ref sdb__doc_lookup_values(const struct doc_stage *stage, struct doc_env *env);
/* From the other side: the values that env->root has in the foreign field. */
doc_ref sdb__doc_lookup_targets(const struct doc_stage *stage, struct doc_env *env);
/* The variables of its pipeline, as an object. */
doc_ref sdb__doc_lookup_variables(const struct doc_stage *stage, struct doc_env *env);
/* env->root with the array of documents that were found. */
doc_ref sdb__doc_lookup_result(const struct doc_stage *stage, doc_ref found, struct doc_env *env);

#endif
