/* SPDX-License-Identifier: Apache-2.0 */
/* output_file.h: the file or S3 object that COPY TO writes. It gets its name only when complete. */
#ifndef SDB_SQL_FILES_IMPORT_OUTPUT_FILE_H
#define SDB_SQL_FILES_IMPORT_OUTPUT_FILE_H

#include <limits.h>
#include <sdb/import.h>
#include <sdb/s3.h>

#include "engine/base/mem.h"

struct output_file {
    sdb_sql *sql;
    sdb_import_codec codec;
    int fd;
    sdb_s3_writer *object;
    struct buffer compressed;
    char path[PATH_MAX];
    char temporary[PATH_MAX + 16]; /* empty for a device or a pipe, which is written directly */
};

/* sdb__output_close follows, also after a failure. */
SDB_MUST_USE sdb_status sdb__output_open(struct output_file *out, const sdb_stmt *query,
                                         const char *path, sdb_import_codec codec);
SDB_MUST_USE sdb_status sdb__output_write(void *output_file, const void *data, size_t size);
/* Publishes the file if `status` is SDB_OK, and otherwise discards it. Returns the first error. */
SDB_MUST_USE sdb_status sdb__output_close(struct output_file *out, sdb_status status);

#endif
