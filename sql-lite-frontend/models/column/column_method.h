/* SPDX-License-Identifier: Apache-2.0 */
/* column_method.h: ENGINE = COLUMN, the table engine over index/column. */
#ifndef SDB_SQL_MODELS_COLUMN_COLUMN_METHOD_H
#define SDB_SQL_MODELS_COLUMN_COLUMN_METHOD_H

#include "index/column/column_table.h"
#include "sql-lite-frontend/method/method.h"

/* instance->self. */
struct column_instance {
    struct model *model;
    struct column_writer *writer;
    /* For the planner, which has no transaction: the table as of a recent commit. */
    struct column_view recent;
    uint64_t recent_commits; /* 1 + sdb__keyspace_commits at that time; 0: it was never read */
};

extern const struct method sdb__column_method, sdb__column_stats_method;
extern const struct vector_source sdb__column_vectors;

static inline bool table_is_columnar(const struct table *table)
{
    return table_has_engine(table) && sdb__name_compare(table->spec->name, "column") == 0;
}

/* sdb__column_view_open, which also checks that the stored columns are those of the instance. */
SDB_MUST_USE sdb_status sdb__column_instance_view(const struct instance *instance, sdb_txn *txn,
                                                  int64_t first, int64_t last,
                                                  struct column_view *view);

/* The callbacks of struct method that plan and scan (column_plan.c, column_scan.c). */
uint64_t sdb__column_estimate(struct instance *instance);
bool sdb__column_statistics(struct instance *instance, int column, struct vector_bounds *out);
sdb_status sdb__column_plan(struct instance *instance, struct method_path *path);
sdb_status sdb__column_start(struct instance *instance, const struct method_scan *scan,
                             void **cursor);
sdb_status sdb__column_next(void *cursor, struct method_batch *batch);
void sdb__column_close_cursor(void *cursor);

/* VACUUM: merges every column table of a database (column_api.c). */
SDB_MUST_USE sdb_status sdb__column_vacuum(struct sdb_sql *sql, int database);

#endif
