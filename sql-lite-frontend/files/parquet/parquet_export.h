/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_export.h: sdb_parquet_export for a `write` whose status and message are kept. */
#ifndef SDB_SQL_FILES_PARQUET_PARQUET_EXPORT_H
#define SDB_SQL_FILES_PARQUET_PARQUET_EXPORT_H

#include <sdb/parquet.h>

SDB_MUST_USE
sdb_status sdb__parquet_export(sdb_stmt *stmt, const sdb_parquet_options *options,
                               sdb_status (*write)(void *context, const void *data, size_t size),
                               void *context, uint64_t *out_rows);

#endif
