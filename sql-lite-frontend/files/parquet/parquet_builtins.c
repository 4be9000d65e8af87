/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_builtins.c: what Parquet adds to SQL: read_parquet(), and a format of COPY TO. */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/files/import/output_file.h"
#include "sql-lite-frontend/files/parquet/parquet_export.h"
#include "sql-lite-frontend/files/parquet/parquet_scan.h"

static const struct method *const parquet_methods[] = {&sdb__read_parquet, NULL};

static sdb_status write_parquet_file(sdb_stmt *query, const char *path, const char *compression,
                                     unsigned flags, uint64_t *out_rows)
{
    static const char *const codecs[] = {"zstd", "none", "snappy", "gzip", "lz4", "brotli"};
    sdb_parquet_options options = SDB_PARQUET_OPTIONS_INIT;
    struct output_file file;
    sdb_status status;

    if (flags & SDB_IMPORT_GEOMETRY) options.flags |= SDB_PARQUET_GEOMETRY;
    while (compression && ascii_casecmp(codecs[options.codec], compression) != 0)
        if (options.codec++ == SDB_PARQUET_BROTLI)
            return FAIL(SDB_INVALID, "COMPRESSION must be none, snappy, lz4, gzip, zstd or brotli");
    status = sdb__output_open(&file, query, path, SDB_IMPORT_UNCOMPRESSED);
    if (status == SDB_OK)
        status = sdb__parquet_export(query, &options, sdb__output_write, &file, out_rows);
    return sdb__output_close(&file, status);
}

const struct sql_feature sdb__feature_parquet = {
    .methods = parquet_methods,
    .write_file = write_parquet_file,
    .file_format = "parquet",
};
