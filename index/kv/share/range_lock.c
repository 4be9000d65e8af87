/* SPDX-License-Identifier: Apache-2.0 */
/* range_lock.c: open-file-description locks on a shared database. See core/range_lock.h. */
#include "index/kv/core/range_lock.h"

#include <errno.h>

#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/platform/os.h"
#include "index/kv/core/database.h"
#include "index/kv/share/rendezvous.h"

struct range_lock {
    sdb_db *db;
    struct descriptor file;
};

sdb_status sdb__range_lock(sdb_db *db, struct range_lock **lock, short type, int64_t start,
                           int64_t size)
{
    struct flock range = {.l_type = type, .l_start = start, .l_len = size};

    if (!*lock) {
        struct range_lock *fresh;
        int error;

        if (!sdb__io_is_same_file(db->file, db->real_path))
            return FAIL(SDB_READONLY, "%s was deleted or replaced", db->path);
        fresh = sdb__mem_zalloc(db->allocator, 1, sizeof *fresh);
        if (!fresh) return SDB_NOMEM;
        error = sdb__descriptor_open(&fresh->file, AT_FDCWD, db->real_path,
                                     db->readonly ? O_RDONLY : O_RDWR, 0);
        if (error) {
            sdb__mem_free(db->allocator, fresh);
            return sdb__posix_fail("open", db->path, error);
        }
        fresh->db = db;
        *lock = fresh;
    }
    if (sdb__os_lock((*lock)->file.fd, &range) == 0) return SDB_OK;
    return errno == EAGAIN || errno == EACCES ? SDB_BUSY : sdb__posix_fail("lock", db->path, errno);
}

void sdb__range_lock_free(struct range_lock *lock)
{
    if (!lock) return;
    sdb__descriptor_close(&lock->file);
    if (!lock->db->guest) sdb__file_lock_show_pid(posix_fd(lock->db->file), F_WRLCK);
    sdb__mem_free(lock->db->allocator, lock);
}

sdb_status sdb__range_lock_find(sdb_db *db, int64_t start, int64_t size, struct flock *out_found)
{
    *out_found = (struct flock){.l_type = F_WRLCK, .l_start = start, .l_len = size};
    if (sdb__os_lock_find(posix_fd(db->file), out_found) == 0) return SDB_OK;
    if (errno != ENOLCK && !os_is_unsupported(errno) && errno != EINVAL)
        return sdb__posix_fail("test the locks of", db->path, errno);
    out_found->l_type = F_UNLCK; /* the file system has no such locks */
    return SDB_OK;
}
