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

enum { DOC_STAGES_MAX = 1000, DOC_LOOKUP_DEPTH_MAX = 20 };

enum stage_kind {
    STAGE_MATCH, STAGE_PROJECT, STAGE_REPLACE, /* these map a document to at most one */
    STAGE_UNWIND, STAGE_GROUP, STAGE_SORT, STAGE_SKIP, STAGE_LIMIT, STAGE_LOOKUP
};

struct doc_output {
    sdb_slice name;
    enum accumulator_kind kind;
    const struct doc_expr *expr;
};

struct doc_stage {
    enum stage_kind kind;
    struct doc_stage *next;
    struct arena *scratch; /* the program's */
    union {
        struct doc_filter *filter;
        struct doc_projection projection;
        const struct doc_expr *new_root;
        struct doc_order order;
        int64_t count; /* of $skip and $limit */
        struct {
            struct doc_path path, index_path;
            bool keeps_empty;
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
            struct doc_stage *pipeline;
        } lookup;
    };
};

/* An empty pipeline is NULL. */
SDB_MUST_USE sdb_status sdb__doc_pipeline(struct doc_program *p, doc_ref spec,
                                          struct doc_stage **out_first);
/* Appends a zeroed stage to a list, and moves *end past it. Returns NULL if there is no memory. */
struct doc_stage *sdb__doc_add_stage(struct doc_program *p, struct doc_stage ***end,
                                     enum stage_kind kind);

static inline bool stage_is_map(const struct doc_stage *stage)
{
    return stage && stage->kind <= STAGE_REPLACE;
}

/* Applies `stage` and the mapping stages after it. Returns NULL if one drops the document. */
doc_ref sdb__doc_map(const struct doc_stage *stage, doc_ref document, struct doc_env *env);

/* Produces the documents of $unwind for one input, which must stay valid. */
struct doc_unwinder {
    const struct doc_stage *stage;
    doc_ref document, value;
    struct doc_iter elements;
    int64_t position;
};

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
