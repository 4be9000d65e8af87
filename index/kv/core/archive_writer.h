/* SPDX-License-Identifier: Apache-2.0 */
/* archive_writer.h: the evidence by which a restore tells a database from a copy of it. */
#ifndef SDB_INDEX_KV_CORE_ARCHIVE_WRITER_H
#define SDB_INDEX_KV_CORE_ARCHIVE_WRITER_H

#include <sdb/db.h>

#include "engine/pager/superblock.h"
#include "wal/wal_writer.h"

#define REFERENCE_SUFFIX "-archref"

enum { REFERENCE_PATH_BYTES = ARCHIVE_LINK_PATH_BYTES + sizeof REFERENCE_SUFFIX };

/*
 * Examines the writer of the log that the handle's next one follows. It must run before the file
 * remembers its own path; `link` is what it has remembered so far. What cannot be read proves
 * nothing, so the only error is SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__archive_writer_succession(sdb_db *db, const struct archive_link *link,
                                                       enum wal_succession *out_succession);

/* Describes the handle's file, except for `succession`. */
SDB_MUST_USE sdb_status sdb__archive_writer_describe(sdb_db *db, struct wal_writer *out_writer);

#endif
