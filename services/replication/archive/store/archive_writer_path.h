/* SPDX-License-Identifier: Apache-2.0 */
/* archive_writer_path.h: keeps a restored copy from replacing a writer that is still there. */
#ifndef SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_WRITER_PATH_H
#define SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_WRITER_PATH_H

#include "services/replication/archive/store/archive_handle.h"

/* True if the file that has this state wrote the archive's last object. */
static inline bool archive_wrote_head(const struct local_state *state,
                                      const struct archive_header *head)
{
    return state->role != LOCAL_NONE && state->archive_id == head->archive_id &&
           (head->writer == state->writers[0] || head->writer == state->writers[1]);
}

/* SDB_CONFLICT if another file on this host wrote `head`. */
SDB_MUST_USE sdb_status sdb__archive_expect_writer_gone(const struct archive *archive,
                                                        struct bucket *bucket,
                                                        const struct archive_header *head);

/* Stores the path of this file, which has become the writer, unless the archive has it already. */
SDB_MUST_USE sdb_status sdb__archive_record_writer_path(const struct archive *archive,
                                                        struct bucket *bucket);

#endif
