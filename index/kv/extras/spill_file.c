/* SPDX-License-Identifier: Apache-2.0 */
/* spill_file.c: a list of extents under a mutex. Reads and writes happen outside the mutex. */
#include "index/kv/extras/spill_file.h"

#include <assert.h>
#include <pthread.h>

#include "engine/base/status.h"
#include "engine/pager/pager.h"
#include "index/kv/core/database.h"
#include "index/kv/core/sharing.h"

#define SPILL_FILE_BLOCK_MAX (UINT64_C(1) << 31)

struct spill_file {
    sdb_db *db;
    struct pager *pager;
    pthread_mutex_t lock;
    struct extent *extents; /* by id; the size of a discarded one is 0 */
    size_t count, capacity;
    uint64_t bytes, max_bytes;
};

sdb_status sdb__spill_file_new(sdb_db *db, uint64_t max_bytes, struct spill_file **out)
{
    struct spill_file *file = sdb__mem_alloc(db->allocator, sizeof *file);

    if (!file) return SDB_NOMEM;
    *file = (struct spill_file){.db = db, .pager = sdb__share_spill_pager(db),
                                .lock = PTHREAD_MUTEX_INITIALIZER, .max_bytes = max_bytes};
    *out = file;
    return SDB_OK;
}

void sdb__spill_file_free(struct spill_file *file)
{
    if (!file) return;
    for (size_t id = 0; id < file->count; id++) sdb__spill_file_discard(file, id);
    (void)pthread_mutex_destroy(&file->lock);
    sdb__mem_free(file->db->allocator, file->extents);
    sdb__mem_free(file->db->allocator, file);
}

/* The caller holds the lock. */
static sdb_status add_extent(struct spill_file *file, const struct extent *extent, uint64_t *out_id)
{
    if (extent->size > file->max_bytes - file->bytes)
        return FAIL(SDB_LIMIT,
                    "the statement needs more than %llu bytes of temporary space in the database "
                    "file to sort, group or join: process fewer rows, or raise file_bytes",
                    (unsigned long long)file->max_bytes);
    TRY(sdb__mem_reserve(file->db->allocator, &file->extents, &file->capacity, file->count + 1,
                         sizeof *file->extents));
    file->bytes += extent->size;
    file->extents[file->count] = *extent;
    *out_id = file->count++;
    return SDB_OK;
}

sdb_status sdb__spill_file_write(struct spill_file *file, const void *data, size_t size,
                                 uint64_t *out_id)
{
    struct extent extent;
    sdb_status status;

    assert(size > 0);
    if (size > SPILL_FILE_BLOCK_MAX)
        return FAIL(SDB_LIMIT, "rows of %zu bytes are too large to sort or group on disk: raise "
                    "memory_bytes", size);
    TRY(sdb__pager_extent_write(file->pager, data, size, &extent));
    atomic_fetch_add_explicit(&file->db->spilled_bytes, size, memory_order_relaxed);
    (void)pthread_mutex_lock(&file->lock);
    status = add_extent(file, &extent, out_id);
    (void)pthread_mutex_unlock(&file->lock);
    if (status != SDB_OK) sdb__pager_extent_discard(file->pager, &extent);
    return status;
}

static struct extent find_extent(struct spill_file *file, uint64_t id, bool removes)
{
    struct extent extent;

    (void)pthread_mutex_lock(&file->lock);
    assert(id < file->count);
    extent = file->extents[id];
    if (removes) {
        file->extents[id].size = 0;
        file->bytes -= extent.size;
    }
    (void)pthread_mutex_unlock(&file->lock);
    return extent;
}

sdb_status sdb__spill_file_read(struct spill_file *file, uint64_t id, const sdb_allocator *a,
                                struct buffer *to)
{
    const struct extent extent = find_extent(file, id, false);

    assert(extent.size > 0);
    to->size = 0;
    TRY(sdb__buffer_reserve(a, to, (size_t)extent.size));
    TRY(sdb__pager_extent_read(file->pager, &extent, to->data));
    to->size = (size_t)extent.size;
    return SDB_OK;
}

void sdb__spill_file_discard(struct spill_file *file, uint64_t id)
{
    const struct extent extent = find_extent(file, id, true);

    if (extent.size) sdb__pager_extent_discard(file->pager, &extent);
}
