/* SPDX-License-Identifier: Apache-2.0 */
/* vector_model.h: what the SQL functions, the index method and the table functions share. */
#ifndef SDB_SQL_MODELS_VECTOR_VECTOR_MODEL_H
#define SDB_SQL_MODELS_VECTOR_VECTOR_MODEL_H

#include "index/ann/ann.h"
#include "sql-lite-frontend/method/method.h"

/* ---- functions (vector_functions.c) ------------------------------------------------------- */

struct distance_function {
    const char *name;
    enum ann_metric metric;
    bool is_negated;     /* it returns minus the distance, so the nearest row has the greatest */
    bool also_for_bits;  /* of two bit vectors it returns the Hamming distance */
};

extern const struct function sdb__vector_sql_functions[];
/* NULL: there is none of that name, which is in lower case. */
const struct distance_function *sdb__vector_find_distance(const char *name);
/* A NULL value leaves *out unchanged. */
SDB_MUST_USE sdb_status sdb__vector_read_effort(const struct value *value, double *out);

/* ---- the index (vector_index.c) ----------------------------------------------------------- */

struct vector_index {
    struct ann *ann;
    struct ann_shape shape;
    enum ann_metric metric; /* of vector_top_k */
    double effort;
    bool derives_codes;
    struct arena texts;     /* for the key that was read last */
    uint64_t changes;       /* in the open transaction */
};

extern const struct method sdb__method_vector, sdb__method_vector_top_k,
    sdb__method_vector_index_stat;

extern const struct ann_table_reader sdb__vector_table_reader; /* vector_table_reader.c */

/* Interprets a key, which lasts until the next call. For NULL, out->data is NULL. */
SDB_MUST_USE sdb_status sdb__vector_index_read(const struct instance *instance, int64_t rowid,
                                               const struct value *key, struct embedding *out);
/* run_check, for a `struct ann_poll`. */
sdb_status sdb__vector_poll(void *run);

/* ---- searches (vector_index_scan.c) ------------------------------------------------------- */

/* A search of an index that measures the rows of its table. Zero it. */
struct nearest_rows {
    struct instance *instance;
    struct run *run;
    struct ann_search *search;
    enum ann_metric metric;
    struct arena texts;
    struct embedding query;
    uint64_t counted_bytes;
};

/* `query` is not NULL, and must outlive the search. The rest is as in `struct ann_query`. */
SDB_MUST_USE sdb_status sdb__nearest_start(struct nearest_rows *rows, struct instance *instance,
                                           struct run *run, const struct value *query,
                                           struct ann_query settings);
/* SDB_NOTFOUND: this transaction has removed the row or its vector. */
SDB_MUST_USE sdb_status sdb__nearest_measure(void *rows, int64_t rowid, double *out_distance);
void sdb__nearest_done(struct nearest_rows *rows);

sdb_status sdb__vector_index_plan(struct instance *instance, struct method_path *path);
sdb_status sdb__vector_index_start(struct instance *instance, const struct method_scan *scan,
                                   void **cursor);
sdb_status sdb__vector_index_next(void *cursor, struct method_batch *batch);
void sdb__vector_index_close_cursor(void *cursor);

/* ---- vector_rewrite.c --------------------------------------------------------------------- */

struct planner;
struct select;

/* The `rewrite` of the feature. */
bool sdb__vector_rewrite_select(struct planner *planner, struct select *core);

/* ---- libSQL's syntax (vector_libsql.c) ---------------------------------------------------- */

sdb_status sdb__vector_adopt_index(struct sdb_stmt *stmt, const struct definition *definition);

/* ---- pgvector's syntax (vector_pgvector.c) ------------------------------------------------ */

struct resolver;

/* The `expand` of the feature: rewrites <-> between vectors, and casts to vector types. */
void sdb__pgvector_expand(struct resolver *r, struct expr *x, const struct select *core);
/* Creates a vector index for USING hnsw or ivfflat. SDB_END: the index is another. */
sdb_status sdb__pgvector_adopt_index(struct sdb_stmt *stmt, const struct definition *d);

#endif
