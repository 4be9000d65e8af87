/* SPDX-License-Identifier: Apache-2.0 */
/* scratch.c: see scratch.h. */
#include "engine/pager/scratch.h"

#include "engine/base/mem.h"
#include "engine/pager/pool.h"

uint8_t *sdb__pager_scratch_take(struct pager *pager)
{
    const size_t page_size = pager->at.page_size, bytes = SCRATCH_PAGES * page_size + page_size / 8;
    uint8_t *scratch = atomic_exchange(&pager->scratch, NULL);

    if (scratch) return scratch;
    return sdb__mem_alloc(pager->allocator, bytes > SCRATCH_BYTES_MIN ? bytes : SCRATCH_BYTES_MIN);
}

void sdb__pager_scratch_return(struct pager *pager, uint8_t *scratch)
{
    uint8_t *surplus = scratch ? atomic_exchange(&pager->scratch, scratch) : NULL;

    if (surplus) sdb__mem_free(pager->allocator, surplus);
}

const sdb_allocator *sdb__pager_allocator(const struct pager *pager)
{
    return pager->allocator;
}
