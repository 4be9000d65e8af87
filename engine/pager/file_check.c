/* SPDX-License-Identifier: Apache-2.0 */
/* file_check.c: see file_check.h. */
#include "engine/pager/file_check.h"

#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/file_state.h"
#include "engine/io/overlay.h"
#include "engine/pager/pool.h"

enum { INTERVAL_NS = 1000 * 1000, DIRECT_INTERVAL_NS = 100 * INTERVAL_NS };
enum { PAUSE_NS = 20 * 1000 }; /* many times as long as the system call that follows it */

sdb_status sdb__fail_overwritten(const char *path)
{
    return FAIL(SDB_IO, "%s was overwritten or truncated while it was open: close it and open it "
                "again", path);
}

void sdb__pager_watch_file(struct pager *p)
{
    if (!sdb__io_is_native(p->options.io)) return;
    sdb__io_track_size(p->options.file);
    atomic_store(&p->watch.is_on, true);
}

/* A slot that is unreadable or damaged is no sign of another database: a checkpoint repairs it. */
static bool has_lost_superblock(struct pager *p)
{
    struct superblock_head own, found;
    sdb_status status;
    unsigned slot;

    (void)pthread_mutex_lock(&p->map_lock);
    own = (struct superblock_head){.sequence = p->superblock.sequence,
                                   .log_id = p->superblock.log_id,
                                   .written_ms = p->superblock.written_ms};
    memcpy(own.database_id, p->superblock.database_id, sizeof own.database_id);
    slot = p->slot;
    (void)pthread_mutex_unlock(&p->map_lock);
    status = sdb__superblock_peek(p->options.file, slot, &found);
    const bool is_own_slot = status != SDB_END;

    if (!is_own_slot) status = sdb__superblock_peek(p->options.file, slot ^ 1, &found);
    if (status == SDB_IO || atomic_load(&p->watch.next_sequence) > own.sequence) return false;
    if (status == SDB_END ||
        memcmp(found.database_id, own.database_id, sizeof own.database_id) != 0)
        return true;
    return is_own_slot && (found.sequence != own.sequence || found.log_id != own.log_id ||
                           found.written_ms != own.written_ms);
}

sdb_status sdb__pager_check_file(struct pager *p)
{
    struct io_file *file = p->options.file;

    if (!atomic_load(&p->watch.is_on) || (file->overlay && sdb__overlay_is_active(file)) ||
        MUTANT(overwritten_file_not_noticed))
        return SDB_OK;
    const struct file_state state = sdb__io_file_state(file);

    atomic_store(&p->watch.is_deleted, state.is_deleted);
    /* The successor of a deposed owner writes superblocks of its own. */
    if ((state.is_truncated || has_lost_superblock(p) ||
         sdb__io_has_lost_write(file, UINT64_C(2) * SUPERBLOCK_SIZE)) &&
        !lease_is_revoked(&file->io->lease))
        atomic_store(&p->watch.is_overwritten, true);
    return atomic_load(&p->watch.is_overwritten) ? sdb__fail_overwritten(file->path) : SDB_OK;
}

sdb_status sdb__pager_check_file_if_due(struct pager *p)
{
    if (!atomic_load(&p->watch.is_on)) return SDB_OK;
    const uint64_t now_ns = sdb__clock_now_ns();

    if (now_ns < atomic_load(&p->watch.due_ns) && !atomic_load(&p->watch.is_overwritten))
        return SDB_OK;
    TRY(sdb__pager_check_file(p));
    atomic_store(&p->watch.due_ns,
                 now_ns + (sdb__io_is_direct(p->options.file) ? DIRECT_INTERVAL_NS : INTERVAL_NS));
    return SDB_OK;
}

void sdb__pager_check_path(struct pager *p)
{
    if (!atomic_load(&p->watch.is_on)) return;
    atomic_store(&p->watch.is_displaced, sdb__io_is_displaced(p->options.file));
    if (sdb__io_is_direct(p->options.file)) /* its other checks are rare */
        atomic_store(&p->watch.is_deleted, sdb__io_file_state(p->options.file).is_deleted);
    p->watch.last_commit_ns = sdb__clock_now_ns();
}

void sdb__pager_check_links_after_pause(struct pager *p, void (*also)(void *), void *context)
{
    if (!atomic_load(&p->watch.is_on)) return;
    uint64_t now_ns = sdb__clock_now_ns();

    if (now_ns - p->watch.last_commit_ns >= PAUSE_NS) {
        atomic_store(&p->watch.is_deleted, sdb__io_file_state(p->options.file).is_deleted);
        also(context);
        now_ns = sdb__clock_now_ns(); /* or a slow system call would count as the next pause */
    }
    p->watch.last_commit_ns = now_ns;
}

bool sdb__pager_has_lost_path(const struct pager *p)
{
    return atomic_load(&p->watch.is_deleted) || atomic_load(&p->watch.is_displaced);
}
