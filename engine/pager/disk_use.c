/* SPDX-License-Identifier: Apache-2.0 */
/* disk_use.c: see disk_use.h. */
#include "engine/pager/disk_use.h"

#include "engine/base/status.h"
#include "engine/pager/file_check.h"
#include "engine/pager/pool.h"

struct disk_use sdb__pager_disk_use(struct pager *p)
{
    const uint64_t page_size = p->at.page_size;
    uint64_t pages = p->dirty_count;
    struct disk_use use = {0};

    pages += p->leaving_count; /* a page is dirty before it is leaving, so none is missed */
    (void)pthread_mutex_lock(&p->dirty_extents.lock);
    use.unwritten_bytes = p->dirty_extents.bytes;
    (void)pthread_mutex_unlock(&p->dirty_extents.lock);
    (void)pthread_mutex_lock(&p->map_lock);
    pages += p->changes.used_cells < p->next_id ? p->changes.used_cells : p->next_id;
    use.map_bytes = (p->next_id / p->map.per_chunk + 2) *
                    (map_chunk_bytes(p->map.per_chunk, p->map.has_seals) + SPACE_BLOCK);
    use.frees_replaced = !p->map.space.held.end && !p->map.space.floor && !p->pins &&
                         !p->map.packed;
    if (p->map.space.fills_gaps && !p->map.space.keeps_zeros && !p->map.space.append)
        use.gap_bytes = sdb__space_count_gaps(&p->map.space, page_size / SPACE_BLOCK) * page_size;
    (void)pthread_mutex_unlock(&p->map_lock);
    use.unwritten_bytes += pages * page_size;
    return use;
}

/* Punches the next gap from block *at on. SDB_END: there is none. */
static sdb_status punch_next_gap(struct pager *p, struct io_queue *queue, uint64_t *at)
{
    struct space *space = &p->map.space;
    uint64_t first = 0, count = 0;

    TRY(sdb__pager_check_file_if_due(p));
    (void)pthread_mutex_lock(&p->map_lock);
    sdb_status status =
        space->fills_gaps ? SDB_END : sdb__space_take_unpunched(space, *at, &first, &count);

    (void)pthread_mutex_unlock(&p->map_lock);
    TRY(status);
    struct io_op op = {.file = p->options.file, .kind = IO_PUNCH, .offset = first * SPACE_BLOCK,
                       .size = (size_t)(count * SPACE_BLOCK)};

    status = sdb__io_run(queue, &op, 1);
    (void)pthread_mutex_lock(&p->map_lock);
    if (status == SDB_OK) sdb__space_give_punched(space, first, count);
    else sdb__space_give(space, first, count);
    space->fills_gaps |= status == SDB_INVALID;
    (void)pthread_mutex_unlock(&p->map_lock);
    *at = first + count;
    return status == SDB_INVALID ? SDB_END : status;
}

sdb_status sdb__pager_release_gaps(struct pager *p)
{
    struct io_queue *queue;
    uint64_t at = 0;
    sdb_status status;

    TRY(sdb__pager_shrink_file(p));
    TRY(sdb__pool_queue_get(p, &queue));
    do status = punch_next_gap(p, queue, &at);
    while (status == SDB_OK);
    sdb__pool_queue_put(p, queue);
    return status == SDB_END ? SDB_OK : status;
}
