/* SPDX-License-Identifier: Apache-2.0 */
/* file_view.c: see file_view.h. */
#include "engine/io/file_view.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/overlay.h"
#include "engine/platform/os.h"
#include "engine/platform/tunable.h"

#define REGION_BYTES_MIN TUNABLE("view_region_bytes", 64 << 20, 64 << 10)

enum { START_ALIGNMENT = 2 * 1024 * 1024 }; /* lets the kernel map large folios as huge pages */

static size_t whole_os_pages(uint64_t bytes)
{
    const size_t unit = (size_t)sysconf(_SC_PAGESIZE);

    return (size_t)(bytes + unit - 1) / unit * unit;
}

static void *map_zeros(void *address, size_t size)
{
    const int flags = MAP_PRIVATE | MAP_ANONYMOUS | (address ? MAP_FIXED : 0);

    return mmap(address, size, PROT_READ, flags, -1, 0);
}

/* Only Linux keeps a mapping, and with it the file's locks, from a forked child. */
bool sdb__file_view_is_possible(const struct io_file *file)
{
    return OS_IS_LINUX_PLATFORM && sdb__io_is_native(file->io) && !sdb__io_is_direct(file) &&
           !file->cipher && sdb__os_is_local_file(posix_fd(file));
}

/* Maps the part of the first `bytes` that the region does not have yet. */
static bool map_file(struct view_region *region, const struct io_file *file, uint64_t bytes)
{
    const size_t from = region->mapped_bytes, to = whole_os_pages(bytes);
    uint8_t *const address = region->start + from;

    assert(to <= region->capacity);
    if (to <= from) return true;
    sdb__fork_block();
    const bool is_mapped = mmap(address, to - from, PROT_READ, MAP_SHARED | MAP_FIXED,
                                posix_fd(file), (off_t)from) != MAP_FAILED &&
                           sdb__os_advise(address, to - from, OS_ADVISE_NO_FORK) == 0;

    if (is_mapped) region->mapped_bytes = to;
    else (void)map_zeros(address, to - from); /* a failed MAP_FIXED may leave a gap */
    sdb__fork_unblock();
    return is_mapped;
}

static bool add_region(struct file_view *view, const struct io_file *file, uint64_t bytes)
{
    struct view_region region = {0};

    if (bytes > SIZE_MAX / 4 || view->region_count == FILE_VIEW_REGIONS_MAX) return false;
    if (!view->regions)
        ASIDE(view->regions = sdb__mem_zalloc(file->io->allocator, FILE_VIEW_REGIONS_MAX,
                                              sizeof region));
    if (!view->regions) return false;
    region.capacity = whole_os_pages(2 * bytes > REGION_BYTES_MIN ? 2 * bytes : REGION_BYTES_MIN);
    region.memory_bytes = region.capacity + (size_t)2 * FILE_VIEW_MARGIN + START_ALIGNMENT;
    region.memory = map_zeros(NULL, region.memory_bytes);
    if (region.memory == MAP_FAILED) return false;
    region.start = region.memory + FILE_VIEW_MARGIN;
    region.start += -(uintptr_t)region.start % START_ALIGNMENT;
    if (!map_file(&region, file, bytes)) {
        (void)munmap(region.memory, region.memory_bytes);
        return false;
    }
    sdb__file_view_release(view, 0);
    view->regions[view->region_count++] = region;
    return true;
}

bool sdb__file_view_extend(struct file_view *view, struct io_file *file, uint64_t needed,
                           uint64_t most)
{
    struct view_region *current = view->region_count ? &view->regions[view->region_count - 1]
                                                     : NULL;
    uint64_t bytes = 0;
    sdb_status status;

    if (needed <= view->bytes) return true;
    if ((file->overlay && sdb__overlay_is_active(file)) ||
        !sdb__write_lease_keep_limit(&file->io->lease))
        return false;
    ASIDE(status = sdb__io_size(file, &bytes));
    if (bytes > most) bytes = most;
    if (status != SDB_OK || bytes < needed) return false;
    if (current && bytes <= current->capacity ? !map_file(current, file, bytes)
                                              : !add_region(view, file, bytes))
        return false;
    view->bytes = bytes;
    return true;
}

sdb_status sdb__file_view_shorten(struct file_view *view, const struct io_file *file,
                                  uint64_t bytes)
{
    if (!view->region_count || MUTANT(truncated_range_stays_mapped)) return SDB_OK;
    const size_t kept = whole_os_pages(bytes);

    /* The current region comes last, so that a failure leaves it as it was. */
    for (unsigned i = 0; i < view->region_count; i++) {
        struct view_region *region = &view->regions[i];

        if (region->mapped_bytes <= kept) continue;
        if (map_zeros(region->start + kept, region->mapped_bytes - kept) == MAP_FAILED)
            return FAIL(SDB_NOMEM, "%s: cannot shorten its mapping: %s", file->path,
                        strerror(errno));
        region->mapped_bytes = kept;
    }
    if (view->bytes > bytes) view->bytes = bytes;
    return SDB_OK;
}

void sdb__file_view_release(const struct file_view *view, uint64_t from)
{
    if (from >= view->bytes) return;
    const struct view_region *region = &view->regions[view->region_count - 1];
    const size_t kept = whole_os_pages(from);

    if (kept < region->mapped_bytes)
        (void)sdb__os_advise(region->start + kept, region->mapped_bytes - kept, OS_ADVISE_DISCARD);
}

void sdb__file_view_done(struct file_view *view, const struct io_file *file)
{
    for (unsigned i = 0; i < view->region_count; i++)
        (void)munmap(view->regions[i].memory, view->regions[i].memory_bytes);
    if (view->regions) sdb__mem_free(file->io->allocator, view->regions);
    *view = (struct file_view){0};
}
