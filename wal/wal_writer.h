/* SPDX-License-Identifier: Apache-2.0 */
/* wal_writer.h: which database file wrote a log, as its archive records it in the file "begin". */
#ifndef SDB_WAL_WAL_WRITER_H
#define SDB_WAL_WAL_WRITER_H

#include <stdbool.h>
#include <stdint.h>

enum { WAL_HOST_BYTES = 256, WAL_WRITER_PATH_BYTES = 1024 };

/* What a writer found out about the writer of the log before its own. The values are stored. */
enum wal_succession {
    WAL_SUCCESSION_UNKNOWN = 0,
    WAL_SUCCEEDS_WRITER = 1, /* that file is gone, or is this file */
    WAL_STARTS_ARCHIVE = 2   /* the archive had no log of the database */
};

struct wal_writer {
    uint64_t reference; /* identifies the file NAME-archref; 0: there is none */
    enum wal_succession succession;
    char host[WAL_HOST_BYTES];        /* empty: unknown, or the file belongs to no host */
    char path[WAL_WRITER_PATH_BYTES]; /* empty: the writer is not recorded */
};

/* Where a writer's file is, with digests in place of the texts. A field is 0 if it is unknown. */
struct wal_place {
    uint64_t host, path, reference;
};

struct wal_place sdb__wal_place(const char *host, const char *path, uint64_t reference);

/* A container gets a new host name at each start, but its volume keeps NAME-archref. */
static inline bool wal_same_place(const struct wal_place *a, const struct wal_place *b)
{
    return a->path == b->path && (!a->host || !b->host || a->host == b->host ||
                                  (a->reference && a->reference == b->reference));
}

#endif
