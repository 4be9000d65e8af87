/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wal_archive.h: segments kept in another folder, so that a backup can be rolled forward.
 *
 *   ARCHIVE/0123456789abcdef/00000000000000a1.log     log id / segment number, as in the log
 *   ARCHIVE/0123456789abcdef/00000000000000a2.log     a log that is gone goes on in another one,
 *   ARCHIVE/fedcba9876543210/0000000000000001.log     which begins at the LSN where it ended
 *   ARCHIVE/fedcba9876543210/begin                    headers without records, which say that the
 *   ARCHIVE/fedcba9876543210/end                      log exists, and where it has ended
 *
 * What is kept is a segment as far as it holds records. A copy gets its name when it is whole and
 * durable, so whatever bears the name of a segment can be trusted; what ends in ".part" cannot. The
 * archive only grows: removing what is older than the oldest backup is its owner's business.
 */
#ifndef SDB_WAL_WAL_ARCHIVE_H
#define SDB_WAL_WAL_ARCHIVE_H

#include "wal/wal.h"
#include "wal/wal_writer.h"

/*
 * Records that a new log with an archive has begun, so that a restore notices if it is missing.
 * `restored_ms` is the time of the restore if this is the first log after one, and otherwise 0.
 */
SDB_MUST_USE sdb_status sdb__wal_archive_begin(struct wal *wal, uint64_t restored_ms,
                                               const struct wal_statement *statement,
                                               const struct wal_writer *writer);
/* Reads that writer back. Its path is empty if it is absent, damaged, or needs another cipher. */
SDB_MUST_USE sdb_status sdb__wal_archive_writer(struct io *io, const sdb_allocator *allocator,
                                                const char *archive, uint64_t log_id,
                                                struct cipher *cipher,
                                                struct wal_writer *out_writer);
/* Sets what the segments say that sdb__wal_trim archives from now on, in the same thread. */
void sdb__wal_archive_state(struct wal *wal, const struct wal_statement *statement);

/*
 * Archives the segments of a log that is not written any more, in order, as far as they hold
 * records; those that are there already are passed over. SDB_OK if there is no log. SDB_CORRUPT: it
 * cannot be read up to end_lsn; what comes before is archived. With a statement, the end of the log
 * is recorded too.
 */
SDB_MUST_USE sdb_status sdb__wal_archive_rest(struct io *io, const sdb_allocator *allocator,
                                              const char *folder,
                                              const struct wal_identity *identity,
                                              uint64_t end_lsn, const char *archive,
                                              const struct wal_statement *statement);

/* A log in an archive. */
struct wal_archived {
    struct wal_identity identity;
    uint64_t first_lsn; /* of its oldest segment there */
    uint64_t previous;  /* id of the log that it follows; 0: none, or not known */
    char name[17];      /* of its folder in the archive; empty: it is not from there */
    uint64_t skipped;   /* LSNs that a restore has left out before it */
    uint32_t features;  /* that its commits need */
    /* From the files "begin" and "end", which releases up to 0.4.0 do not write; otherwise 0. */
    uint64_t begun_ms, restored_ms, ended_ms, end_lsn;
    struct wal_place place; /* of its writer, which releases up to 0.5.0 do not record */
    enum wal_succession succession;
    bool has_ended;
    bool has_old_segment; /* one of those releases has archived a segment of it */
};

/* The LSN at which the log before it must end. */
static inline uint64_t wal_archived_continues_at(const struct wal_archived *log)
{
    return log->first_lsn - log->skipped;
}

/*
 * The logs of a database in an archive, in the order of their first LSNs. *out_logs is owned:
 * sdb__mem_free. SDB_NOTFOUND: there is no such folder. Damaged headers are passed over: reading
 * the log finds them.
 */
SDB_MUST_USE sdb_status sdb__wal_archive_list(struct io *io, const sdb_allocator *allocator,
                                              const char *archive, const uint8_t database_id[16],
                                              struct wal_archived **out_logs, size_t *out_count);
/*
 * The same with the logs of all other databases that this release can read, those of which only
 * the beginning or the end is recorded, and those of `database_id` with damaged headers only.
 */
SDB_MUST_USE sdb_status sdb__wal_archive_list_all(struct io *io, const sdb_allocator *allocator,
                                                  const char *archive,
                                                  const uint8_t database_id[16],
                                                  struct cipher *cipher,
                                                  struct wal_archived **out_logs,
                                                  size_t *out_count);
/* Whether a segment of an archived log begins with an encrypted record. */
SDB_MUST_USE sdb_status sdb__wal_archive_is_encrypted(struct io *io, const sdb_allocator *allocator,
                                                      const char *archive,
                                                      const struct wal_identity *identity,
                                                      bool *out_is_encrypted);
/* The log of a database in a log's own folder. SDB_NOTFOUND: there is none. */
SDB_MUST_USE sdb_status sdb__wal_archive_look(struct io *io, const sdb_allocator *allocator,
                                              const char *folder, const uint8_t database_id[16],
                                              struct wal_archived *out_log);

#endif
