/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_exclusion.c: the lock of PRAGMA locking_mode = EXCLUSIVE. See core/turns.h.
 *
 * It is an open-file-description lock on a descriptor of its own. So it also holds against the
 * handle's other connections, outlives any owner, and ends with its process.
 */
#include <errno.h>
#include <fcntl.h>

#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/descriptor.h"
#include "index/kv/core/sharing.h"

struct exclusion {
    struct descriptor file;
    short type; /* F_UNLCK, F_RDLCK or F_WRLCK */
};

bool sdb__exclusion_is_possible(const sdb_db *db)
{
    return db->inode != 0;
}

static sdb_status new_exclusion(sdb_db *db, struct exclusion **out)
{
    struct exclusion *exclusion;
    int error;

    if (!sdb__io_is_same_file(db->file, db->real_path))
        return FAIL(SDB_READONLY, "%s was deleted or replaced", db->path);
    exclusion = sdb__mem_zalloc(db->allocator, 1, sizeof *exclusion);
    if (!exclusion) return SDB_NOMEM;
    error = sdb__descriptor_open(&exclusion->file, AT_FDCWD, db->real_path,
                                 db->readonly ? O_RDONLY : O_RDWR, 0);
    if (error) {
        sdb__mem_free(db->allocator, exclusion);
        return sdb__posix_fail("open", db->path, error);
    }
    exclusion->type = F_UNLCK;
    db->turns.exclusions++;
    *out = exclusion;
    return SDB_OK;
}

sdb_status sdb__exclusion_take(sdb_db *db, bool writes, struct exclusion **exclusion)
{
    struct flock lock = {.l_type = writes ? F_WRLCK : F_RDLCK, .l_start = EXCLUSION_BYTE,
                         .l_len = 1};
    int error;

    if (!*exclusion) {
        const sdb_status status = new_exclusion(db, exclusion);

        if (!*exclusion) return status;
    }
    if ((*exclusion)->type == F_WRLCK || (*exclusion)->type == lock.l_type) return SDB_OK;
    if (fcntl((*exclusion)->file.fd, F_OFD_SETLK, &lock) == 0) {
        (*exclusion)->type = lock.l_type;
        return SDB_OK;
    }
    error = errno;
    if ((*exclusion)->type == F_UNLCK) {
        sdb__exclusion_free(db, *exclusion);
        *exclusion = NULL;
    }
    if (error != EAGAIN && error != EACCES) return sdb__posix_fail("lock", db->path, error);
    return FAIL(SDB_BUSY, "database is locked; another connection has %s in exclusive locking mode",
                db->path);
}

void sdb__exclusion_free(sdb_db *db, struct exclusion *exclusion)
{
    if (!exclusion) return;
    sdb__descriptor_close(&exclusion->file);
    db->turns.exclusions--;
    sdb__mem_free(db->allocator, exclusion);
}
