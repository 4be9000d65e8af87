/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_object.h: an object in an S3 store as a source, read in few and large requests. */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_OBJECT_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_OBJECT_H

#include "engine/formats/parquet/parquet_source.h"
#include "engine/remote/s3/object_store.h"

/*
 * Sends no request. Every read fails with SDB_IO unless the object still matches `info`. The
 * arguments are borrowed until the source is closed. SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__parquet_object_open(struct parquet_env *env,
                                                 struct object_store *store, const char *key,
                                                 const struct object_info *info,
                                                 struct parquet_source **out);

#endif
