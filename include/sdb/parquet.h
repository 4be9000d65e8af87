/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/parquet.h: writes the rows of a statement as an Apache Parquet file.
 *
 *     sdb_stmt_prepare(sql, "SELECT * FROM sales", SDB_SQL_WHOLE, &stmt, NULL);
 *     sdb_parquet_export(stmt, NULL, write_to_file, file, &rows);
 *
 * Reading needs no call of its own: SELECT * FROM read_parquet('sales.parquet').
 * docs/files/parquet.md describes both directions, their types and their limits.
 */
#ifndef SDB_PARQUET_H
#define SDB_PARQUET_H

#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum sdb_parquet_codec {
    SDB_PARQUET_ZSTD, /* the default */
    SDB_PARQUET_UNCOMPRESSED,
    SDB_PARQUET_SNAPPY,
    SDB_PARQUET_GZIP,
    SDB_PARQUET_LZ4,  /* LZ4_RAW */
    SDB_PARQUET_BROTLI
} sdb_parquet_codec;

enum {
    /* Write geometries as GEOMETRY or GEOGRAPHY, and as GeoParquet, instead of as plain binary. */
    SDB_PARQUET_GEOMETRY = 1 << 0
};

/* Zero in a field selects its default. Begin with SDB_PARQUET_OPTIONS_INIT. */
typedef struct sdb_parquet_options {
    size_t size;             /* sizeof(sdb_parquet_options) */
    sdb_parquet_codec codec;
    int level;               /* zstd 1 to 22, gzip 1 to 9, Brotli 1 to 11; the others have none */
    /* 1 (default): the encodings that all readers know. 2: version 2 pages and delta encodings. */
    unsigned version;
    /* Default 122,880; at most 2^24. Fewer are written if they would need over about 64 MiB. */
    uint64_t row_group_rows;
    /* Nonzero: all times are in nanoseconds, which limits timestamps to the years 1678 to 2261. */
    unsigned nanoseconds;
    uint64_t flags; /* SDB_PARQUET_GEOMETRY */
} sdb_parquet_options;

#ifdef __cplusplus
#define SDB_PARQUET_OPTIONS_INIT                                                                   \
    sdb_parquet_options{sizeof(sdb_parquet_options), SDB_PARQUET_ZSTD, 0, 0, 0, 0, 0}
#else
#define SDB_PARQUET_OPTIONS_INIT ((sdb_parquet_options){.size = sizeof(sdb_parquet_options)})
#endif

/* Appends bytes to the output. Returns 0, or anything else to stop the export. */
typedef int (*sdb_parquet_write_fn)(void *context, const void *data, size_t size);

/*
 * Runs `stmt` from its start, on the calling thread, and passes the file to `write` in order.
 * Memory holds one row group. Types are chosen as sdb/arrow.h describes, and no value is rounded.
 * `options` and `out_rows` may be NULL. The statement is reset afterwards, and stays the caller's.
 * After a failure the output has no footer, and should be discarded.
 *
 * SDB_INVALID: an option is wrong, the codec's library is missing, or a value does not fit its
 * column's type. SDB_CANCELLED: `write` failed. The statement's own errors apply as well.
 */
SDB_API SDB_MUST_USE sdb_status sdb_parquet_export(sdb_stmt *stmt,
                                                   const sdb_parquet_options *options,
                                                   sdb_parquet_write_fn write, void *context,
                                                   uint64_t *out_rows);

#ifdef __cplusplus
}
#endif
#endif
