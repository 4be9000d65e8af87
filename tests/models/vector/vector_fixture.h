/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_fixture.h: a brute-force model of the table t(id, tag, v), with the index `near`.
 *
 * A row's vector follows from its seed. Its tag is id % 1000.
 */
#ifndef SDB_TESTS_MODELS_VECTOR_VECTOR_FIXTURE_H
#define SDB_TESTS_MODELS_VECTOR_VECTOR_FIXTURE_H

#include "tests/sql/sql_fixture.h"

enum { DIMS = 24, MODEL_ROWS = 6000, TOP = 10 };

#define CREATE_TABLE "CREATE TABLE t(id INTEGER PRIMARY KEY, tag INTEGER, v VECTOR(24)) STRICT;"
#define CREATE_INDEX "CREATE INDEX near ON t USING vector(v) WITH (codes = stored);"
#define CREATE_DERIVED_INDEX "CREATE INDEX near ON t USING vector(v) WITH (codes = derived);"
#define SERIES(count)                                                                              \
    "WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n LIMIT " #count ") "

struct vector_model {
    uint32_t seeds[MODEL_ROWS]; /* by id; 0: there is no such row */
};

/* Odd seeds lie in 40 clusters, and even ones in 40 others. */
void vector_of_seed(uint32_t seed, float out[DIMS]);
/* Inserts, replaces, or with seed 0 deletes a row. `model` may be NULL. */
sdb_status model_write(sdb_sql *sql, struct vector_model *model, int id, uint32_t seed);
/* Writes the rows from `first` to before `end` in one transaction, with seeds base + 2 * id. */
void model_fill(sdb_sql *sql, struct vector_model *model, int first, int end, uint32_t base);

/*
 * Runs a query of (id, L2 distance) with the vector of `seed` as ?1, which should give the `limit`
 * nearest rows with a tag below `tags`. It must return that many distinct such rows of the model,
 * in order and with their distances. Returns the recall.
 */
double model_query(sdb_sql *sql, const struct vector_model *model, const char *text, uint32_t seed,
                   int tags, int limit);
/* The mean over `queries` seeds, which begin at `base` and have its parity. */
double model_recall(sdb_sql *sql, const struct vector_model *model, const char *text, int tags,
                    uint32_t base, int queries);
/* The index returns exactly the model's rows, and at the highest effort its nearest ones. */
void model_verify(sdb_sql *sql, const struct vector_model *model, uint32_t seed);

/* The first value of a query. */
int64_t sql_number(sdb_sql *sql, const char *text);
bool plan_has(sdb_sql *sql, const char *query, const char *words);

/* vector_storage.c */
TCase *vector_storage_cases(void);
/* vector_derived.c */
TCase *vector_derived_cases(void);

#define NEAREST_WHERE(condition)                                                                   \
    "SELECT id, l2_distance(v, ?1) AS d FROM t " condition " ORDER BY d LIMIT 10"

#endif
