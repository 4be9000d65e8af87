/* SPDX-License-Identifier: Apache-2.0 */
/* birth.h: whether a file is a database yet. */
#ifndef SDB_KV_BIRTH_H
#define SDB_KV_BIRTH_H

#include "engine/io/io.h"

/*
 * A new database is born under a marker, an empty file "PATH-new": until that has gone, what stands
 * in the file is no database, and who opens it begins again.
 */
enum birth {
    BIRTH_DONE,    /* there is no marker */
    BIRTH_CUT,     /* it was cut short, or has just begun: nothing was ever committed */
    BIRTH_OUTLIVED /* the marker of another file, in whose place a database was put since */
};

/* Judges an open file. SDB_IO, SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__birth_judge(struct io *io, const sdb_allocator *allocator,
                                         const char *path, struct io_file *file, enum birth *out);
/* Makes the marker, if it is not there, durable. */
SDB_MUST_USE sdb_status sdb__birth_begin(struct io *io, const sdb_allocator *allocator,
                                         const char *path);
/* Removes it, durably. SDB_OK if there is none. */
SDB_MUST_USE sdb_status sdb__birth_end(struct io *io, const sdb_allocator *allocator,
                                       const char *path);

#endif
