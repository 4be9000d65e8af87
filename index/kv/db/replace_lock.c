/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replace_lock.c: the lock under which a database file is replaced.
 *
 * A handle that does not share the file locks its data range. Of those that share it, only an owner
 * or a reader has a lock there, so each of them also has a read lock on LOCKS_OPEN. A replacer
 * write-locks that byte before the data range. An attempt that fails therefore disturbs no handle.
 *
 * A handle may open the old file before the rename, and get its lock after it. So both sides check,
 * once they have their lock, that the path still leads to the file.
 */
#include "index/kv/core/replace_lock.h"

#include <errno.h>
#include <sdb/share.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/pager/superblock.h"
#include "engine/platform/os.h"
#include "index/kv/core/database.h"
#include "index/kv/share/file_locks.h"

/* The locks of a process that has died can outlast it for a moment (engine/io/posix_files.c). */
enum { EXIT_WAIT_MS = 1000, RETRY_PAUSE_NS = 2000000 };

struct sdb_replace_lock {
    sdb_allocator allocator;
    struct descriptor file;
    short type; /* F_RDLCK if the file cannot be opened for writing */
};

static void pause_before_retry(void)
{
    sdb__clock_sleep_ns(RETRY_PAUSE_NS + sdb__random_seed() % RETRY_PAUSE_NS);
}

/* ---- handles ------------------------------------------------------------------------------ */

sdb_status sdb__replace_check_current(const sdb_db *db)
{
    if (!sdb__io_is_native(db->io) || sdb__io_is_same_file(db->file, db->real_path) ||
        MUTANT(replaced_file_is_opened))
        return SDB_OK;
    (void)FAIL(SDB_BUSY, "%s was replaced while it was being opened", db->path);
    return sdb__status_system(ESTALE, SDB_BUSY);
}

/* If the file system has no locks, the handle's next lock reports that. */
sdb_status sdb__replace_mark_open(const sdb_db *db)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + SDB_SHARE_TIMEOUT_MS * SDB_MS_NS;

    while (sdb__file_lock_set(posix_fd(db->file), F_RDLCK, LOCKS_OPEN, 0) == EAGAIN) {
        if (sdb__clock_now_ns() >= deadline_ns)
            return FAIL(SDB_BUSY, "%s is being replaced, or is locked by another program",
                        db->path);
        pause_before_retry();
    }
    return sdb__replace_check_current(db);
}

/* ---- replacers ---------------------------------------------------------------------------- */

/* A damaged superblock counts, and so does one of a newer format. */
static bool has_magic(int fd, unsigned slot)
{
    uint8_t bytes[SUPERBLOCK_SIZE] = {0};
    struct superblock superblock;
    uint64_t sequence;

    return pread(fd, bytes, sizeof bytes, (off_t)slot * SUPERBLOCK_SIZE) > 0 &&
           (sdb__superblock_decode(bytes, &superblock) != SDB_INVALID ||
            sdb__superblock_is_foreign(bytes, &sequence));
}

bool sdb__replace_is_database(const char *path)
{
    const int fd = sdb__fd_open(AT_FDCWD, path, O_RDONLY | O_NONBLOCK, 0);
    bool found = false;

    if (fd < 0) return false;
    for (unsigned slot = 0; slot < SUPERBLOCK_SLOTS && !found; slot++) found = has_magic(fd, slot);
    (void)close(fd);
    return found;
}

static bool has_name(int fd, const char *path)
{
    struct stat opened, named;

    return fstat(fd, &opened) == 0 && stat(path, &named) == 0 && opened.st_dev == named.st_dev &&
           opened.st_ino == named.st_ino;
}

/* Returns 0 or an errno. After EAGAIN, *out_holder is a process that has the file open, or 0. */
static int try_lock(sdb_replace_lock *lock, const char *path, bool locks_data, pid_t *out_holder)
{
    int error = sdb__descriptor_open(&lock->file, AT_FDCWD, path, O_RDWR | O_NONBLOCK, 0);

    lock->type = error ? F_RDLCK : F_WRLCK;
    if (error) error = sdb__descriptor_open(&lock->file, AT_FDCWD, path, O_RDONLY | O_NONBLOCK, 0);
    if (error) return error;
    error = sdb__file_lock_set(lock->file.fd, lock->type, LOCKS_OPEN, 0);
    if (!error && sdb__file_lock_is_in_use(lock->file.fd)) error = EAGAIN;
    if (!error && locks_data) error = sdb__file_lock_data(lock->file.fd, lock->type);
    if (!error && !has_name(lock->file.fd, path)) error = EAGAIN;
    if (!error) return 0;
    *out_holder = sdb__file_lock_find_pid(lock->file.fd);
    sdb__descriptor_close(&lock->file);
    return error;
}

static sdb_status explain_failure(const char *path, int error, pid_t holder)
{
    if (error == ENOENT || error == ENOLCK || os_is_unsupported(error)) return SDB_OK;
    if (error != EAGAIN) return sdb__posix_fail("lock", path, error);
    if (holder)
        return FAIL(SDB_BUSY, "%s is open in process %ld: close it there first", path,
                    (long)holder);
    return FAIL(SDB_BUSY, "%s is open in another process or connection: close it there first",
                path);
}

static sdb_status take_replace_lock(const sdb_allocator *allocator, const char *path,
                                    bool locks_data, sdb_replace_lock **out_lock)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + EXIT_WAIT_MS * SDB_MS_NS;
    sdb_replace_lock *lock = sdb__mem_zalloc(allocator, 1, sizeof *lock);
    pid_t holder = 0;
    int error;

    *out_lock = NULL;
    if (!lock) return SDB_NOMEM;
    lock->allocator = *allocator;
    while ((error = try_lock(lock, path, locks_data, &holder)) == EAGAIN && !holder &&
           sdb__clock_now_ns() < deadline_ns)
        pause_before_retry();
    if (error) {
        sdb__mem_free(allocator, lock);
        return explain_failure(path, error, holder);
    }
    *out_lock = lock;
    return SDB_OK;
}

sdb_status sdb__replace_lock_out_sharers(const sdb_allocator *allocator, const char *path,
                                         sdb_replace_lock **out_lock)
{
    return take_replace_lock(allocator, path, false, out_lock);
}

sdb_status sdb_replace_lock_take(const char *path, sdb_replace_lock **out_lock)
{
    if (!path || !out_lock) return FAIL(SDB_INVALID, "sdb_replace_lock_take: an argument is NULL");
    return take_replace_lock(&sdb__mem_default, path, true, out_lock);
}

void sdb_replace_lock_free(sdb_replace_lock *lock)
{
    sdb_allocator allocator;

    if (!lock) return;
    allocator = lock->allocator;
    sdb__descriptor_close(&lock->file);
    sdb__mem_free(&allocator, lock);
}
