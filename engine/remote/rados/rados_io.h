/* SPDX-License-Identifier: Apache-2.0 */
/* rados_io.h: chooses the I/O back end for a database's path. */
#ifndef SDB_ENGINE_REMOTE_RADOS_RADOS_IO_H
#define SDB_ENGINE_REMOTE_RADOS_RADOS_IO_H

#include <sdb/rados.h>

#include "engine/io/io.h"

enum io_access { IO_ACCESS_READ, IO_ACCESS_WRITE, IO_ACCESS_CREATE };

/*
 * For a local path this is sdb__io_new. For a rados:// URL it connects, and locks the database for
 * `access` until sdb__io_free; sdb/rados.h lists the errors, and SDB_NOTFOUND is one more. On that
 * back end, a path that begins with the URL names a file in the pool, and one that is no URL names
 * a local file. sdb__io_resolve removes the URL's options. `allocator` may be NULL.
 */
SDB_MUST_USE sdb_status sdb__io_new_for_path(const char *path, enum io_access access,
                                             sdb_backend backend, const sdb_allocator *allocator,
                                             struct io **out_io);

#endif
