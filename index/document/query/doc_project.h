/* SPDX-License-Identifier: Apache-2.0 */
/* doc_project.h: projections, as find, $project, $addFields and $unset use them. */
#ifndef SDB_INDEX_DOCUMENT_DOC_PROJECT_H
#define SDB_INDEX_DOCUMENT_DOC_PROJECT_H

#include "index/document/query/doc_query.h"

enum projection_syntax {
    PROJECTION_FIND,  /* as PROJECTION_STAGE, with $slice and $elemMatch */
    PROJECTION_STAGE, /* $project */
    PROJECTION_ADD,   /* $addFields: every value is an expression */
    PROJECTION_UNSET  /* a path, or an array of paths */
};

struct doc_projection {
    struct doc_tree root;
    bool keeps_others; /* fields that the tree does not name */
    uint64_t *runs; /* counts documents, if a nested field is computed; otherwise NULL */
    /* After $unwind (doc_reads.c): */
    struct doc_program *program; /* not NULL: the input may have references to shared values */
    const struct doc_read *earlier_reads; /* up to its own */
    bool shares_results;                  /* the output may have references too */
};

SDB_MUST_USE sdb_status sdb__doc_projection(struct doc_program *p, doc_ref spec,
                                            enum projection_syntax syntax,
                                            struct doc_projection *out);
/* Projects env->root. */
doc_ref sdb__doc_project(const struct doc_projection *projection, struct doc_env *env);

#endif
