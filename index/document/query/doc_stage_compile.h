/* SPDX-License-Identifier: Apache-2.0 */
/* doc_stage_compile.h: what the files that compile pipeline stages share. */
#ifndef SDB_INDEX_DOCUMENT_DOC_STAGE_COMPILE_H
#define SDB_INDEX_DOCUMENT_DOC_STAGE_COMPILE_H

#include "index/document/query/doc_stage.h"

struct stage_compiler {
    struct doc_program *program;
    struct doc_stage **end;
    unsigned *stage_count, depth;
    bool is_in_facet; /* its input is no collection */
    bool inherits_references; /* the documents may have some from the pipeline around a facet */
    bool passes_references;   /* the current stage is a $facet whose input may have some */
};

/* Fills in `s`, and may append further stages. */
typedef sdb_status stage_compile_fn(struct stage_compiler *c, struct doc_stage *s, doc_ref spec,
                                    int variant);

/* Compiles a pipeline inside a stage of `c`. */
SDB_MUST_USE sdb_status sdb__doc_inner_pipeline(const struct stage_compiler *c, doc_ref spec,
                                                bool is_facet, struct doc_stage **out);
/* Reads a field of `spec` as a path. Leaves *out empty if it is omitted. */
SDB_MUST_USE sdb_status sdb__doc_path_argument(const struct stage_compiler *c, doc_ref spec,
                                               const char *name, struct doc_path *out);
/* Copies the name of a collection. `what` is the stage. */
SDB_MUST_USE sdb_status sdb__doc_collection_name(const struct stage_compiler *c, const char *what,
                                                 doc_ref name, const char **out);
/* Makes `s` a $group by `key`, which may be NULL. `outputs` has accumulators; _id is skipped. */
SDB_MUST_USE sdb_status sdb__doc_group_by(const struct stage_compiler *c, struct doc_stage *s,
                                          const struct doc_expr *key, doc_ref outputs);

stage_compile_fn sdb__doc_compile_bucket, sdb__doc_compile_bucket_auto; /* doc_bucket.c */
stage_compile_fn sdb__doc_compile_windows;                              /* doc_window.c */
stage_compile_fn sdb__doc_compile_vector_search;                        /* doc_vector.c */
/* doc_stage_sources.c */
stage_compile_fn sdb__doc_compile_facet, sdb__doc_compile_union, sdb__doc_compile_graph,
    sdb__doc_compile_geo_near, sdb__doc_compile_sample, sdb__doc_compile_out,
    sdb__doc_compile_merge;

/* ---- for the stages that read a whole partition (doc_bucket.c) ----------------------------- */

/* Makes a row the current document. */
static inline void doc_env_enter_row(struct doc_env *env, doc_ref row)
{
    env->root = row;
    memcpy(&env->meta, row + doc_size(row), sizeof env->meta);
}

/* Appends the key by which env->root sorts. */
typedef void (*doc_row_key_fn)(const void *context, struct doc_env *env, struct doc_builder *key);
/* Sorts rows, keeping the order of equal ones. Returns their keys as strings, or NULL. */
doc_ref *sdb__doc_sort_rows(doc_ref *rows, size_t count, doc_row_key_fn add_key,
                            const void *context, struct doc_env *env);

/* As sdb__doc_allow_reference, for all reads after `earlier`. */
void sdb__doc_allow_references(struct doc_program *p, const struct doc_read *earlier);
/* Notes that a read also resolves the references inside the object that it reads. */
void sdb__doc_allow_inner_references(struct doc_read *read);
/* The last stage so far builds new documents, which ends the reads of the stages from `first`. */
void sdb__doc_end_reads(const struct doc_program *p, struct doc_stage *first);
/* Whether the stages after a $replaceWith accept a reference as this field of its result. */
bool sdb__doc_accepts_reference(const struct doc_stage *replace, sdb_slice name);

/* ---- $replaceWith and $replaceRoot (doc_replace.c) ----------------------------------------- */

/* Whether a new root may have the fields of $$ROOT, as the result of $set does. */
bool sdb__doc_root_keeps_fields(const struct doc_expr *x);
/* Whether a new root has a form that can pass references on. */
bool sdb__doc_root_can_share(const struct doc_expr *x);
/* Lets a stage with such a root do so. It must be the last thing that `p` has compiled. */
void sdb__doc_share_root(struct doc_program *p, struct doc_stage *stage);
doc_ref sdb__doc_new_root(const struct doc_stage *stage, struct doc_env *env);

#endif
