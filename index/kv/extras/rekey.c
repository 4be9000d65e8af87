/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rekey.c: encrypts a database, decrypts it, or changes its key.
 *
 * A new passphrase is a checkpoint whose superblocks have a new key header. Everything else is a
 * backup under the new key, which is verified and then renamed over the file. The database stays
 * open, and under the lock of sdb/replace.h, from before the copy until after the rename.
 *
 * The shards of a cluster's member get a new passphrase after its main database. They open through
 * the shared data key, so those that a crash leaves out are changed when they are next opened.
 */
#include "index/kv/extras/rekey.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <sdb/rados.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/crypto/user_key.h"
#include "engine/io/backend.h"
#include "engine/io/descriptor.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/unlock.h"
#include "index/kv/core/replace_lock.h"
#include "index/kv/recovery/backup.h"
#include "index/kv/verify/verify.h"

int sdb_is_encrypted(const sdb_db *db)
{
    return db && db->options.encryption_key;
}

int sdb_file_is_encrypted(const char *path)
{
    struct superblock_pair pair;
    struct io_file *file = NULL;
    struct stat facts;
    struct io *io;
    bool is_encrypted;

    if (!path || stat(path, &facts) != 0 || !S_ISREG(facts.st_mode) ||
        sdb__io_new(SDB_BACKEND_POSIX, NULL, &io) != SDB_OK)
        return 0;
    is_encrypted = sdb__io_open(io, path, 0, &file) == SDB_OK &&
                   sdb__superblock_look(io, file, &pair) == SDB_OK &&
                   (pair.slot[pair.newest].features & FEATURE_ENCRYPTED);
    sdb__io_close(file);
    sdb__io_free(io);
    return is_encrypted;
}

sdb_status sdb_encryption_key_check(const sdb_db *db, const sdb_encryption_key *key)
{
    const struct cipher *own;
    struct cipher *opened;

    if (!db) return FAIL(SDB_INVALID, "sdb_encryption_key_check: db is NULL");
    own = sdb__db_cipher(db);
    if (!own || !key) return own || key ? sdb__cipher_fail_mismatch(db->path, own) : SDB_OK;
    TRY(key->open(key, own->header, &opened));
    opened->close(opened);
    return SDB_OK;
}

/* Whether the header has the cipher's data key, but was wrapped before or after its own. */
static bool is_rewrapped(const struct cipher *cipher, const uint8_t *header)
{
    return memcmp(cipher->header + KEY_ID_AT, header + KEY_ID_AT, KEY_ID_BYTES) == 0 &&
           memcmp(cipher->header, header, KEY_HEADER_BYTES) != 0;
}

sdb_status sdb__rekey_check_header(const sdb_db *db, const uint8_t *header)
{
    const struct cipher *own = sdb__db_cipher(db);
    struct cipher *opened;

    if (!own && !header) return SDB_OK;
    if (!own || !header || is_rewrapped(own, header))
        return FAIL(SDB_WRONG_KEY, "%s has another encryption key", db->path);
    TRY(own->key.open(&own->key, header, &opened));
    opened->close(opened);
    return SDB_OK;
}

/* ---- what stands in the way --------------------------------------------------------------- */

static sdb_status stop_at_first_name(void *context, const char *name)
{
    (void)context;
    (void)name;
    return SDB_EXISTS;
}

/* Fails if the folder with this suffix beside the database has any file. */
static sdb_status expect_no_folder(const sdb_db *db, const char *suffix, const char *contents)
{
    char path[PATH_MAX + 32];
    sdb_status status;

    (void)snprintf(path, sizeof path, "%s%s", db->real_path, suffix);
    status = sdb__io_folder_list(db->io, path, stop_at_first_name, NULL);
    if (status == SDB_EXISTS)
        return FAIL(SDB_INVALID, "cannot change the key of %s: %s holds %s, which would keep the "
                    "old one; back up the database, and change the key of the backup (after a "
                    "leak, with 'sdb rekey --data-key')", db->path, path, contents);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status check_copy_is_complete(sdb_db *db)
{
    if (sdb__pager_superblock(db->pager)->kept_count)
        return FAIL(SDB_INVALID, "%s has named snapshots, which rewriting it would lose: back them "
                    "up if you need them, and drop them", db->path);
    if (db->prepared.count)
        return FAIL(SDB_INVALID, "%s has prepared transactions: commit them or roll them back",
                    db->path);
    return SDB_OK;
}

static sdb_status check_rewritable(sdb_db *db)
{
    const sdb_status sharded = expect_no_folder(db, "-shards", "its shards");
    struct stat facts;

    if (sdb_rados_is_url(db->path))
        return FAIL(SDB_INVALID, "a database in Ceph cannot be rewritten in place: back it up to a "
                    "file, change that, and restore it");
    TRY(check_copy_is_complete(db));
    if (sdb__io_is_native(db->io) && fstat(posix_fd(db->file), &facts) == 0 && facts.st_nlink > 1)
        return FAIL(SDB_INVALID, "%s has hard links, which would keep the old contents", db->path);
    if (sharded == SDB_INVALID)
        return FAIL(SDB_INVALID, "%s has shards, and cannot be rewritten in place: back up the "
                    "cluster, and use 'sdb cluster restore --new-key-file'", db->path);
    TRY(sharded);
    TRY(expect_no_folder(db, "-raft", "its Raft log"));
    TRY(expect_no_folder(db, "-transfer", "a snapshot for replication"));
    TRY(expect_no_folder(db, "-changes", "the log of a change stream"));
    return expect_no_folder(db, "-archive", "the state of its archive");
}

/* ---- changing the key --------------------------------------------------------------------- */

static sdb_status store_key_header(sdb_db *db)
{
    db->changed = true;
    return sdb__db_checkpoint(db, true);
}

sdb_status sdb__rekey_shard(const sdb_db *main_db, const char *path)
{
    const struct cipher *wanted = sdb__db_cipher(main_db);
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status;
    sdb_db *db;

    assert(wanted);
    options.flags = SDB_OPEN_MUST_EXIST | SDB_OPEN_NO_THREADS;
    options.encryption_key = &wanted->key;
    status = sdb__db_open(main_db->owns_io ? NULL : main_db->io, path, &options, &db);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (db_is_deferred(db)) status = sdb__recover_store(db);
    if (status == SDB_OK && is_rewrapped(wanted, sdb__db_cipher(db)->header)) {
        memcpy(sdb__db_cipher(db)->header, wanted->header, KEY_HEADER_BYTES);
        status = store_key_header(db);
    }
    sdb__db_free(db);
    return status;
}

bool sdb__rekey_is_pending(const sdb_db *main_db, const sdb_db *shard)
{
    const struct cipher *wanted = sdb__db_cipher(main_db);

    return wanted && is_rewrapped(wanted, sdb__db_cipher(shard)->header);
}

static sdb_status rekey_listed_shard(void *context, const char *name)
{
    const sdb_db *db = context;
    char path[PATH_MAX + NAME_MAX + 32];

    if (strchr(name, '.')) return SDB_OK; /* a marker file */
    (void)snprintf(path, sizeof path, "%s-shards/%s/data.sdb", db->real_path, name);
    return sdb__rekey_shard(db, path);
}

static sdb_status rewrap_data_key(sdb_db *db, const sdb_encryption_key *new_key)
{
    char folder[PATH_MAX + 32];
    sdb_status status;

    TRY(sdb__user_key_rewrap(new_key, sdb__io_cipher(db->file)));
    TRY(store_key_header(db));
    (void)snprintf(folder, sizeof folder, "%s-shards", db->real_path);
    status = sdb__io_folder_list(db->io, folder, rekey_listed_shard, db);
    if (status == SDB_OK || status == SDB_NOTFOUND) return SDB_OK;
    return sdb__status_add(status, "%s has the new key, but not all of its shards", db->path);
}

static sdb_status write_copy(sdb_db *db, const char *path, const sdb_encryption_key *key,
                             sdb_progress_fn progress, void *context)
{
    const struct verify what = {.allocator = db->allocator, .io = db->io, .key = key,
                                .alone = !db->owns_io};
    const sdb_status status = sdb__io_remove(db->io, path); /* a crash may have left it */

    if (status != SDB_NOTFOUND) TRY(status);
    TRY(sdb__backup_with_key(db, path, true, key, progress, context));
    return sdb__check_path(what, path, NULL);
}

/*
 * A process of version 0.3 that opened the old file before the rename may be waiting for its lock.
 * It must not find a database there, because whatever it wrote would be lost.
 */
static sdb_status retire_old_file(sdb_db *db)
{
    static const uint8_t zeros[SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE];
    struct io_queue *queue;
    sdb_status status;

    TRY(sdb__io_queue_new(db->io, 1, &queue));
    status = sdb__io_write(queue, db->file, zeros, sizeof zeros, 0);
    sdb__io_queue_free(queue);
    return status;
}

/* FAT on Windows cannot replace an open file. An unused plain one has nothing to lose in a gap. */
static sdb_status replace_file(sdb_db *db, const char *copy)
{
    const sdb_status status = sdb__io_rename(db->io, copy, db->real_path);

    if (status != SDB_BUSY || !sdb__io_is_native(db->io) || !sdb__db_is_unused(db) ||
        sdb_is_encrypted(db))
        return status;
    TRY(sdb__io_remove(db->io, db->real_path));
    if (sdb__rename_new(copy, db->real_path) == 0) return SDB_OK;
    return sdb__posix_fail("create", db->path, errno);
}

static sdb_status rewrite(sdb_db *db, const sdb_encryption_key *key, sdb_progress_fn progress,
                          void *context)
{
    char path[PATH_MAX + 32];
    sdb_status status;

    TRY(check_rewritable(db));
    (void)snprintf(path, sizeof path, "%s.rekeying", db->real_path);
    status = write_copy(db, path, key, progress, context);
    if (status == SDB_OK) status = replace_file(db, path);
    if (status != SDB_OK) {
        ASIDE(sdb__io_remove(db->io, path));
        return status;
    }
    if (!MUTANT(rekey_rename_not_synced)) TRY(sdb__io_parent_sync(db->io, db->real_path));
    ASIDE(retire_old_file(db));
    return SDB_OK;
}

static sdb_status change_key(sdb_db *db, const sdb_encryption_key *new_key, unsigned flags,
                             sdb_progress_fn progress, void *context)
{
    if (db_is_deferred(db)) TRY(sdb__recover_store(db));
    if ((flags & SDB_REKEY_IF_UNUSED) && !sdb__db_is_unused(db))
        return FAIL(SDB_EXISTS, "%s has been written to", db->path);
    return sdb_is_encrypted(db) && new_key && !(flags & SDB_REKEY_DATA_KEY)
               ? rewrap_data_key(db, new_key) : rewrite(db, new_key, progress, context);
}

sdb_status sdb__rekey(struct io *io, const char *path, const sdb_options *options,
                      const sdb_encryption_key *new_key, unsigned flags, sdb_progress_fn progress,
                      void *context)
{
    const unsigned known_flags = SDB_REKEY_DATA_KEY | SDB_REKEY_IF_UNUSED;
    sdb_replace_lock *lock = NULL;
    sdb_options opening;
    sdb_status status;
    sdb_db *db;

    TRY(sdb__options_fill(options, &opening));
    if (!path || !*path || strcmp(path, ":memory:") == 0 || (flags & ~known_flags))
        return FAIL(SDB_INVALID, "sdb_rekey: the path or the flags are invalid");
    if (!opening.encryption_key && !new_key)
        return FAIL(SDB_INVALID, "sdb_rekey: neither an old key nor a new one was given");
    if (opening.flags & SDB_OPEN_READONLY)
        return FAIL(SDB_READONLY, "cannot change the key of %s while it is read-only", path);
    opening.flags = SDB_OPEN_MUST_EXIST | SDB_OPEN_NO_THREADS |
                    (opening.flags & (SDB_OPEN_SQLITE_NAMES | SDB_OPEN_EMPTY_OK));
    if (io ? sdb__io_is_native(io) : !sdb_rados_is_url(path))
        TRY(sdb__replace_lock_out_sharers(opening.allocator, path, &lock));
    status = sdb__db_open(io, path, &opening, &db);
    if (status == SDB_OK) {
        status = change_key(db, new_key, flags, progress, context);
        /* The file is durable as it is. Closing would write to one that may have been replaced. */
        sdb__db_free(db);
    }
    sdb_replace_lock_free(lock);
    return status;
}

sdb_status sdb_rekey(const char *path, const sdb_options *options,
                     const sdb_encryption_key *new_key, unsigned flags, sdb_progress_fn progress,
                     void *context)
{
    return sdb__rekey(NULL, path, options, new_key, flags, progress, context);
}

sdb_status sdb_backup_with_key(sdb_db *db, const char *path, const sdb_encryption_key *key,
                               sdb_progress_fn progress, void *context)
{
    sdb_status status;

    if (!db || !key) return FAIL(SDB_INVALID, "sdb_backup_with_key: an argument is NULL");
    TRY(sdb__db_alive(db));
    if (!sdb__share_stay_local(db))
        return FAIL(SDB_INVALID, "only the process that owns %s can copy it with another key",
                    db->path);
    status = check_copy_is_complete(db);
    if (status == SDB_OK) status = sdb__backup_with_key(db, path, true, key, progress, context);
    db_leave(db);
    return status;
}
