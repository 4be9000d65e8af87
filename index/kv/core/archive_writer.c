/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_writer.c: see archive_writer.h.
 *
 * A staging copy and a replacement for a lost database write the same logs. They differ only in
 * whether the original still existed, and a restore runs too late to see that. So each log records
 * the host and path of its file, and a writer in a new place looks for the previous writer's file.
 * That it is missing counts only if this process can see that place.
 *
 * A *reference* is the digest of NAME-archref, seeded with its inode number. It identifies a volume
 * whose host name or mount point has changed, and differs in a copy of the folder.
 */
#include "index/kv/core/archive_writer.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/cipher.h"
#include "engine/remote/rados/rados_io.h"
#include "index/kv/core/database.h"
#include "wal/wal_archive.h"

static_assert((int)WAL_WRITER_PATH_BYTES == (int)ARCHIVE_LINK_PATH_BYTES, "both hold a path");

/* On the heap, because a commit may run on a small stack. */
struct inquiry {
    sdb_db *db;
    struct wal_writer own, previous;
    struct superblock superblock;
    uint8_t block[SUPERBLOCK_SIZE];
};

/* Reads a superblock's slot into q->block. SDB_CORRUPT if the file is too short. */
static sdb_status load_slot(struct inquiry *q, const char *path, unsigned slot, uint64_t *out_inode)
{
    struct io_queue *queue = NULL;
    struct io_file *file;

    TRY(sdb__io_open(q->db->io, path, 0, &file));
    sdb_status status = sdb__io_queue_new(q->db->io, 1, &queue);

    if (status == SDB_OK)
        status = sdb__io_read(queue, file, q->block, sizeof q->block, slot * sizeof q->block);
    *out_inode = sdb__io_inode(file);
    sdb__io_queue_free(queue);
    sdb__io_close(file);
    return status;
}

/* *out_reference is 0 unless the file beside `database` can be read. */
static sdb_status find_reference(struct inquiry *q, const char *database, uint64_t *out_reference)
{
    char path[REFERENCE_PATH_BYTES];
    uint64_t inode = 0;

    (void)snprintf(path, sizeof path, "%s" REFERENCE_SUFFIX, database);
    const sdb_status status = load_slot(q, path, 0, &inode);

    *out_reference = status == SDB_OK ? sdb__digest(q->block, sizeof q->block, inode) | 1 : 0;
    return status == SDB_NOMEM ? status : SDB_OK;
}

static sdb_status describe_own_file(struct inquiry *q)
{
    const sdb_db *db = q->db;

    if (strlen(db->real_path) >= sizeof q->own.path) return SDB_OK;
    memcpy(q->own.path, db->real_path, strlen(db->real_path) + 1);
    if (sdb_rados_is_url(db->path)) return SDB_OK; /* it is the same file on every host */
    if (gethostname(q->own.host, sizeof q->own.host - 1) != 0) q->own.host[0] = '\0';
    return find_reference(q, q->own.path, &q->own.reference);
}

/* A file counts as gone if it is missing, has no superblock, or is now a link to this one. */
static sdb_status check_previous_file(struct inquiry *q, enum wal_succession *out_succession)
{
    const bool is_own = sdb__io_is_same_file(q->db->file, q->previous.path) ||
                        MUTANT(copy_succeeds_original);
    uint64_t unused;

    for (unsigned slot = 0; slot < SUPERBLOCK_SLOTS && !is_own; slot++) {
        const sdb_status status = load_slot(q, q->previous.path, slot, &unused);

        if (status == SDB_NOTFOUND || status == SDB_CORRUPT) break;
        TRY(status);
        if (sdb__superblock_decode(q->block, &q->superblock) == SDB_OK ||
            sdb__superblock_is_foreign(q->block, &unused))
            return SDB_OK;
    }
    *out_succession = WAL_SUCCEEDS_WRITER;
    return SDB_OK;
}

static sdb_status compare_with_previous(struct inquiry *q, enum wal_succession *out_succession)
{
    const struct wal_writer *own = &q->own, *previous = &q->previous;
    uint64_t reference;

    if (own->reference && own->reference == previous->reference) {
        *out_succession = WAL_SUCCEEDS_WRITER;
        return SDB_OK;
    }
    if (!previous->path[0] || strcmp(previous->path, own->path) == 0 ||
        sdb_rados_is_url(previous->path) || sdb_rados_is_url(own->path))
        return SDB_OK;
    if (previous->host[0] && strcmp(previous->host, own->host) == 0)
        return check_previous_file(q, out_succession);
    TRY(find_reference(q, previous->path, &reference));
    return reference && (reference == previous->reference || !previous->host[0])
               ? check_previous_file(q, out_succession)
               : SDB_OK;
}

static sdb_status check_unused_archive(sdb_db *db, enum wal_succession *out_succession)
{
    struct wal_archived *logs = NULL;
    size_t count = 0;
    const sdb_status status =
        sdb__wal_archive_list(db->io, db->allocator, db->archive,
                              sdb__pager_superblock(db->pager)->database_id, &logs, &count);

    sdb__mem_free(db->allocator, logs);
    if (status != SDB_NOTFOUND) TRY(status);
    if (count == 0) *out_succession = WAL_STARTS_ARCHIVE;
    return SDB_OK;
}

static sdb_status inquire(struct inquiry *q, const struct archive_link *link,
                          enum wal_succession *out_succession)
{
    sdb_db *db = q->db;

    TRY(sdb__wal_archive_writer(db->io, db->allocator, db->archive, db->history,
                                sdb__io_cipher(db->file), &q->previous));
    if (!q->previous.path[0]) {
        if (strcmp(link->location, db->archive) != 0) TRY(check_unused_archive(db, out_succession));
        if (*out_succession) return SDB_OK;
        memcpy(q->previous.path, link->database, sizeof q->previous.path);
    }
    TRY(describe_own_file(q));
    return compare_with_previous(q, out_succession);
}

sdb_status sdb__archive_writer_succession(sdb_db *db, const struct archive_link *link,
                                          enum wal_succession *out_succession)
{
    *out_succession = WAL_SUCCESSION_UNKNOWN;
    if (!db->history && !db->restored_ms) return SDB_OK; /* it is a new database */
    struct inquiry *q = sdb__mem_zalloc(db->allocator, 1, sizeof *q);

    if (!q) return SDB_NOMEM;
    q->db = db;
    sdb__status_aside_begin();
    const sdb_status status = inquire(q, link, out_succession);

    sdb__status_aside_end();
    sdb__mem_free(db->allocator, q);
    return status == SDB_NOMEM ? status : SDB_OK;
}

sdb_status sdb__archive_writer_describe(sdb_db *db, struct wal_writer *out_writer)
{
    struct inquiry *q = sdb__mem_zalloc(db->allocator, 1, sizeof *q);

    if (!q) return SDB_NOMEM;
    q->db = db;
    sdb__status_aside_begin();
    const sdb_status status = describe_own_file(q);

    sdb__status_aside_end();
    *out_writer = q->own;
    sdb__mem_free(db->allocator, q);
    return status;
}
