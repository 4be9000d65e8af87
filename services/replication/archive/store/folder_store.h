/* SPDX-License-Identifier: Apache-2.0 */
/* folder_store.h: an object store in a local folder, for archives at file:///PATH. */
#ifndef SDB_SERVICES_REPLICATION_ARCHIVE_STORE_FOLDER_STORE_H
#define SDB_SERVICES_REPLICATION_ARCHIVE_STORE_FOLDER_STORE_H

#include "engine/io/io.h"
#include "engine/remote/s3/object_store.h"

/*
 * Opens the store of an archive, in S3 or in a folder. `s3` may be NULL. With `writer_io`, which is
 * borrowed, a missing folder is created, and files get the access rights that it hands on.
 */
SDB_MUST_USE sdb_status sdb__archive_store_open(const char *url, const sdb_s3_options *s3,
                                                struct io *writer_io,
                                                struct object_store **out_store);

/*
 * A writer's store is opened before its database. This makes what the open has created in a folder
 * as private as that file. A top folder that existed before keeps its permissions.
 */
SDB_MUST_USE sdb_status sdb__archive_store_narrow(struct object_store *base,
                                                  const struct io_file *database);
/*
 * Makes a local file or folder as private as the archive at `url`. A folder's checkpoints have the
 * permissions of their database. Those of a bucket are unknown, so it counts as private.
 */
SDB_MUST_USE sdb_status sdb__archive_narrow_download(const char *url, const char *path);

#endif
