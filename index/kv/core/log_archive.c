/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_archive.c: see log_archive.h.
 *
 * The superblock has the paths of the archive and of the database (struct archive_link). They are
 * stored when a log begins, so a read changes nothing. Only a file that is at the stored path uses
 * the archive by itself, which keeps copies out of it. A handle that cannot use it does not commit.
 *
 * An archive with a URL needs a shipper, which has settings and credentials that the file lacks,
 * and which fences the previous writer. So no handle starts one by itself.
 *
 * Releases up to 0.4.0 write those fields as zeros. NAME-archref has a copy of the superblock, from
 * which the next writer takes them back. It archives again, and a restore finds the gap.
 * It also keeps another database that takes the file's place from committing without the archive.
 */
#include "index/kv/core/log_archive.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/inline.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/archive_mark.h"
#include "engine/remote/rados/rados_io.h"
#include "index/kv/core/archive_writer.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/database.h"
#include "index/kv/core/log_shipper.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/shipping_owner.h"
#include "wal/wal_archive.h"

/* ---- NAME-archref ------------------------------------------------------------------------- */

/* False if the database has no such file. */
static bool reference_path(const sdb_db *db, char out[REFERENCE_PATH_BYTES])
{
    return !db->is_memory && !sdb_rados_is_url(db->path) &&
           snprintf(out, REFERENCE_PATH_BYTES, "%s" REFERENCE_SUFFIX, db->real_path) <
               REFERENCE_PATH_BYTES;
}

static sdb_status move_reference(sdb_db *db, bool writes, uint8_t bytes[SUPERBLOCK_SIZE])
{
    char path[REFERENCE_PATH_BYTES];
    struct io_queue *queue = NULL;
    struct io_file *file;

    if (!reference_path(db, path)) return SDB_END;
    TRY(sdb__io_open(db->io, path, writes ? IO_OPEN_WRITE | IO_OPEN_CREATE : 0, &file));
    sdb_status status = sdb__io_queue_new(db->io, 1, &queue);

    if (status == SDB_OK)
        status = writes ? sdb__io_write(queue, file, bytes, SUPERBLOCK_SIZE, 0)
                        : sdb__io_read(queue, file, bytes, SUPERBLOCK_SIZE, 0);
    if (status == SDB_OK && writes) status = sdb__io_sync(queue, file);
    sdb__io_queue_free(queue);
    sdb__io_close(file);
    return status == SDB_OK && writes ? sdb__io_parent_sync(db->io, path) : status;
}

/* *out_link is empty unless the file is intact. It names no database if it is that of another. */
static sdb_status read_reference(sdb_db *db, const struct superblock *superblock,
                                 struct archive_link *out_link)
{
    uint8_t bytes[SUPERBLOCK_SIZE];
    struct superblock copy;
    sdb__status_aside_begin();
    sdb_status status = move_reference(db, false, bytes);

    if (status == SDB_OK) status = sdb__superblock_decode(bytes, &copy);
    sdb__status_aside_end();
    *out_link = (struct archive_link){0};
    if (status != SDB_OK) return status == SDB_NOMEM ? status : SDB_OK;
    *out_link = copy.archive;
    if (memcmp(copy.database_id, superblock->database_id, sizeof copy.database_id) != 0)
        memset(out_link->database, 0, sizeof out_link->database);
    return SDB_OK;
}

static sdb_status write_reference(sdb_db *db)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);
    uint8_t bytes[SUPERBLOCK_SIZE];
    struct archive_link old;

    TRY(read_reference(db, superblock, &old));
    if (strcmp(old.location, superblock->archive.location) == 0 &&
        strcmp(old.database, superblock->archive.database) == 0)
        return SDB_OK;
    sdb__superblock_encode(superblock, bytes);
    const sdb_status status = move_reference(db, true, bytes);

    return status == SDB_END ? SDB_OK : status;
}

/* ---- the remembered archive --------------------------------------------------------------- */

static sdb_status find_link(sdb_db *db, const struct superblock *superblock,
                            struct archive_link *out_link)
{
    *out_link = superblock->archive;
    return out_link->location[0] ? SDB_OK : read_reference(db, superblock, out_link);
}

static sdb_status stop_listing(void *context, const char *name)
{
    (void)context;
    (void)name;
    return SDB_END;
}

/* A folder that is gone may be on a disk that is not mounted, so it is not created again. */
static bool is_writable_folder(struct io *io, const char *path)
{
    if (sdb__io_is_native(io)) return access(path, W_OK | X_OK) == 0;
    sdb__status_aside_begin();
    const sdb_status status = sdb__io_folder_list(io, path, stop_listing, NULL);

    sdb__status_aside_end();
    return status == SDB_OK || status == SDB_END;
}

static bool needs_shipper(const char *location)
{
    return is_folder_url(location) || strncmp(location, "s3://", strlen("s3://")) == 0;
}

/* False for a copy, which only remembers the archive of its original. */
static bool is_own_link(const sdb_db *db, const struct archive_link *link)
{
    return link->location[0] && strcmp(link->database, db->real_path) == 0;
}

bool sdb__log_archive_is_unavailable(sdb_db *db)
{
    return db->archive_is_adopted && !is_writable_folder(db->io, db->archive);
}

sdb_status sdb__log_archive_adopt(sdb_db *db)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);
    struct archive_link link;

    if (db->archive || (db->options.flags & SDB_OPEN_READONLY) || MUTANT(archive_not_remembered))
        return SDB_OK;
    TRY(find_link(db, superblock, &link));
    if (db_skips_log(db) && is_own_link(db, &link))
        return FAIL(SDB_INVALID, "%s cannot be opened without a log, because it archives its log "
                    "in %.400s: run 'sdb archive forget' first", db->path, link.location);
    if (!is_own_link(db, &link) || needs_shipper(link.location)) return SDB_OK;
    db->archive = sdb__mem_strdup(db->allocator, link.location);
    db->archive_is_adopted = db->archive != NULL;
    return db->archive ? SDB_OK : SDB_NOMEM;
}

/* False for the folder in which log waits for a shipper (log_shipper.h, shipping_owner.h). */
static bool has_own_archive(const sdb_db *db)
{
    return !db->shipper && (db->options.archive_folder || db->archive_is_adopted);
}

/* The archive that this handle's commits go to, as the file should remember it, or NULL. */
static const char *location_in_use(const sdb_db *db)
{
    if (db->shipper) return db->shipper->url;
    return has_own_archive(db) ? db->archive : NULL;
}

static bool fits_link(const sdb_db *db, const char *location)
{
    return strlen(location) < ARCHIVE_LINK_PATH_BYTES &&
           strlen(db->real_path) < ARCHIVE_LINK_PATH_BYTES;
}

sdb_status sdb__log_archive_find_own_in(sdb_db *db, const struct superblock *superblock)
{
    struct archive_link link;

    if (!db->readonly && location_in_use(db)) return SDB_OK;
    TRY(find_link(db, superblock, &link));
    return is_own_link(db, &link) ? SDB_OK : SDB_END;
}

/* Whether the log of a handle without an archive of its own is kept for a shipper that runs. */
static bool reaches_shipper(sdb_db *db)
{
    if (db->readonly) return false;
    return db->guest ? db->owner_archives : db->archive && sdb__shipping_is_elsewhere(db);
}

/* Why commits would not reach the remembered archive, and what to do about it; or NULL. */
static const char *find_obstacle(sdb_db *db, const struct archive_link *link)
{
    const bool is_shipped = needs_shipper(link->location);

    if (is_shipped && reaches_shipper(db)) return NULL;
    if (!link->database[0])
        return "the file has been decrypted, recovered or replaced, as its -archref file shows: "
               "write once with --archive and make a new backup";
    if (!is_own_link(db, link))
        return "the file is a copy, or has been moved: if it is the real database now, name its "
               "archive (--archive) and make a new backup";
    if (is_shipped)
        return "no process has that archive open: open it first (--archive URL, open_archive or "
               "openArchive)";
    if (!is_writable_folder(db->io, link->location))
        return "that directory is missing or not writable: repair it";
    return db->readonly || (db->guest ? db->owner_archives : db->archive != NULL)
               ? NULL : "the file was opened without it: open the file again";
}

sdb_status sdb__log_archive_describe(sdb_db *db, const struct superblock *superblock,
                                     sdb_log_archive_info *out_info)
{
    const char *named = db->readonly || db->archive_is_adopted ? NULL : location_in_use(db);
    struct archive_link link;

    *out_info = (sdb_log_archive_info){.size = sizeof *out_info};
    /* A guest's commits go to the archive of the owner's log. */
    if (named && db->guest && superblock->log_id && superblock->archive.location[0])
        named = superblock->archive.location;
    if (named) {
        (void)snprintf(out_info->location, sizeof out_info->location, "%s", named);
        if (!fits_link(db, named))
            (void)snprintf(out_info->warning, sizeof out_info->warning, "the database cannot "
                           "remember its archive, because a path is longer than %d bytes: use "
                           "shorter paths", ARCHIVE_LINK_PATH_BYTES - 1);
        return SDB_OK;
    }
    TRY(find_link(db, superblock, &link));
    if (!link.location[0]) return SDB_OK;
    (void)snprintf(out_info->location, sizeof out_info->location, "%s", link.location);
    const char *obstacle = find_obstacle(db, &link);

    if (obstacle)
        (void)snprintf(out_info->warning, sizeof out_info->warning, "commits to %.120s "
                       NOT_ARCHIVED_TEXT " %.120s, because %s; or run 'sdb archive forget' on the "
                       "file to stop archiving it", db->path, link.location, obstacle);
    return SDB_OK;
}

static APART sdb_status refuse_if_unarchived(sdb_db *db, const struct superblock *superblock)
{
    sdb_log_archive_info info;

    TRY(sdb__log_archive_describe(db, superblock, &info));
    return info.warning[0] ? FAIL(SDB_READONLY, "%s", info.warning) : SDB_OK;
}

sdb_status sdb__log_archive_admit(sdb_db *db)
{
    /* A follower only repeats the commits of a primary or a cluster, which archives them. */
    if (db->is_private_copy || (db_is_follower(db) && !db->archive)) return SDB_OK;
    return refuse_if_unarchived(db, sdb__pager_superblock(db->pager));
}

void sdb__log_archive_ignore(sdb_db *db)
{
    db->is_private_copy = true;
    if (!sdb__log_archive_is_unavailable(db)) return;
    sdb__mem_free(db->allocator, db->archive); /* so that recovery does not wait for it */
    db->archive = NULL;
    db->archive_is_adopted = false;
}

static APART sdb_status refuse_without_shipper(sdb_db *db)
{
    struct superblock superblock;

    sdb__pager_pin(db->pager, &superblock);
    sdb__pager_unpin(db->pager);
    return refuse_if_unarchived(db, &superblock);
}

sdb_status sdb__log_archive_check_shipper(sdb_db *db)
{
    if (!db->archive || location_in_use(db) || sdb__shipping_is_elsewhere(db)) return SDB_OK;
    return refuse_without_shipper(db);
}

static APART void set_link(sdb_db *db, const char *location)
{
    struct archive_link link = {0};

    memcpy(link.location, location, strlen(location));
    memcpy(link.database, db->real_path, strlen(db->real_path));
    sdb__pager_set_archive(db->pager, &link);
}

static sdb_status store_link(sdb_db *db)
{
    const char *location = location_in_use(db);

    if (!location || !fits_link(db, location)) return SDB_OK;
    set_link(db, location);
    return write_reference(db);
}

static sdb_status store_link_durably(sdb_db *db)
{
    const struct archive_link *link = &sdb__pager_superblock(db->pager)->archive;

    TRY(sdb__db_alive(db));
    TRY(sdb__log_archive_admit(db));
    if (is_own_link(db, link) && strcmp(link->location, location_in_use(db)) == 0) return SDB_OK;
    TRY(store_link(db));
    const sdb_status status = sdb__pager_store_archive(db->pager);

    return status == SDB_IO ? sdb__db_kill(db, status) : status;
}

sdb_status sdb__log_archive_store(sdb_db *db)
{
    assert(location_in_use(db));
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    (void)pthread_mutex_lock(&db->commit_lock);
    const sdb_status status = store_link_durably(db);

    (void)pthread_mutex_unlock(&db->commit_lock);
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    return status;
}

static APART sdb_status find_succession(sdb_db *db, enum wal_succession *out_succession)
{
    struct archive_link link;

    TRY(find_link(db, sdb__pager_superblock(db->pager), &link));
    return sdb__archive_writer_succession(db, &link, out_succession);
}

enum wal_succession sdb__log_archive_remember(sdb_db *db)
{
    enum wal_succession succession = WAL_SUCCESSION_UNKNOWN;

    ASSERT_HELD(&db->checkpoint_lock);
    ASSERT_HELD(&db->commit_lock);
    const sdb_status found = has_own_archive(db) ? find_succession(db, &succession) : SDB_OK;
    const sdb_status stored = store_link(db);

    (void)sdb__background_result(db, SDB_BACKGROUND_ARCHIVE, stored != SDB_OK ? stored : found);
    return succession;
}

sdb_status sdb__log_archive_clear(sdb_db *db)
{
    char path[REFERENCE_PATH_BYTES];
    const sdb_status status = reference_path(db, path) ? sdb__io_remove(db->io, path)
                                                       : SDB_NOTFOUND;

    assert(db->options.flags & SDB_OPEN_NO_THREADS);
    if (status != SDB_NOTFOUND) TRY(status == SDB_OK ? sdb__io_parent_sync(db->io, path) : status);
    if (!sdb__pager_superblock(db->pager)->archive.location[0]) return SDB_OK;
    sdb__pager_set_archive(db->pager, &(struct archive_link){0});
    return sdb__pager_store_archive(db->pager);
}

/* ---- the start and the end of a log ------------------------------------------------------- */

static struct wal_statement make_statement(const sdb_db *db)
{
    const uint32_t features =
        sdb__pager_superblock(db->pager)->features & ~(uint32_t)FILE_LOCAL_FEATURES;

    return (struct wal_statement){.features = features, .time_ms = sdb__pager_now_ms()};
}

void sdb__log_archive_begin(sdb_db *db, struct wal *wal, enum wal_succession succession)
{
    if (!has_own_archive(db)) return;
    const struct superblock *superblock = sdb__pager_superblock(db->pager);
    const uint64_t restored_ms = superblock->lsn_skipped ? superblock->restored_ms : 0;
    const struct wal_statement statement = make_statement(db);
    struct wal_writer writer;
    sdb_status status = sdb__archive_writer_describe(db, &writer);

    writer.succession = succession;
    if (status == SDB_OK) status = sdb__wal_archive_begin(wal, restored_ms, &statement, &writer);
    (void)sdb__background_result(db, SDB_BACKGROUND_ARCHIVE, status);
}

void sdb__log_archive_prepare_trim(sdb_db *db)
{
    ASSERT_HELD(&db->checkpoint_lock);
    if (!has_own_archive(db)) return;
    const struct wal_statement statement = make_statement(db);

    sdb__wal_archive_state(atomic_load(&db->wal), &statement);
}

static sdb_status archive_rest(sdb_db *db, const char *folder, uint64_t log_id, uint64_t end_lsn,
                               const char *archive)
{
    const struct wal_statement statement = make_statement(db);
    struct wal_identity identity = {.log_id = log_id};

    memcpy(identity.database_id, sdb__pager_superblock(db->pager)->database_id,
           sizeof identity.database_id);
    return sdb__wal_archive_rest(db->io, db->allocator, folder, &identity, end_lsn, archive,
                                 has_own_archive(db) ? &statement : NULL);
}

/* The log of a shipper that has crashed may have commits that only its successor can upload. */
static APART sdb_status keep_for_shipper(sdb_db *db, const char *folder, uint64_t log_id,
                                         uint64_t end_lsn)
{
    char backlog[ARCHIVE_LINK_PATH_BYTES + sizeof SHIPPER_FOLDER_SUFFIX];
    struct archive_link link;

    TRY(find_link(db, sdb__pager_superblock(db->pager), &link));
    if (!is_own_link(db, &link) || !needs_shipper(link.location) || db->replication_keyspace)
        return SDB_OK;
    (void)snprintf(backlog, sizeof backlog, "%s" SHIPPER_FOLDER_SUFFIX, link.database);
    return archive_rest(db, folder, log_id, end_lsn, backlog);
}

sdb_status sdb__log_archive_end(sdb_db *db, const char *folder, uint64_t log_id, uint64_t end_lsn)
{
    if (!log_id || log_is_shipped(db->shipper, end_lsn)) return SDB_OK;
    return db->archive ? archive_rest(db, folder, log_id, end_lsn, db->archive)
                       : keep_for_shipper(db, folder, log_id, end_lsn);
}

sdb_status sdb__log_archive_close(sdb_db *db)
{
    struct wal *wal = atomic_load(&db->wal);

    if (!db->archive || !wal || log_is_shipped(db->shipper, sdb__wal_end(wal))) return SDB_OK;
    sdb__wal_check_start(wal, atomic_load(&db->checkpoint_lsn));
    if (sdb__wal_is_missing(wal))
        return FAIL(SDB_CORRUPT, "the log %s was deleted or moved, so the archive lacks the last "
                    "commits: the database has them, so take a new backup", db->wal_folder);
    if (sdb__wal_sync(wal, sdb__wal_end(wal)) != SDB_OK) return sdb__db_kill(db, SDB_IO);
    return sdb__log_archive_end(db, db->wal_folder, db->log_id, sdb__wal_end(wal));
}
