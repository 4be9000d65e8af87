/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_scan.h: read_parquet() as a source of typed vectors. A morsel is a row group. */
#ifndef SDB_SQL_FILES_PARQUET_PARQUET_SCAN_H
#define SDB_SQL_FILES_PARQUET_PARQUET_SCAN_H

#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/files/parquet/parquet_files.h"
#include "sql-lite-frontend/batch/vector_source.h"

/* The state of an instance. The footers are read again for each scan. */
struct parquet_table {
    struct parquet_call call;
    char *declaration;
    uint64_t rows;
};

extern const struct method sdb__read_parquet;
extern const struct vector_source sdb__parquet_vectors;

/* Opens the files of an instance, within its connection's limits. Close the set in any case. */
SDB_MUST_USE sdb_status sdb__parquet_table_files(const struct instance *instance, struct run *run,
                                                 struct file_set *out);

/* As `bounds` of the source, but also for decimals. Sets *out_order to the order of the bounds. */
bool sdb__parquet_scan_bounds(void *scan, uint64_t morsel, int column, struct vector_bounds *out,
                              enum ordered_text *out_order);

#endif
