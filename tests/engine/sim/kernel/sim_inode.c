/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_inode.c: the content of a file, its disk space, and what is left of it after power loss.
 *
 * Overwriting needs no space, as on ext4. At power loss each sector that was not synced is either
 * old or new, and so is the size.
 */
#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/inode.h"

enum { SECTOR_BYTES = 512, VIEW_BYTES = 1 << 28 };

#define FILE_BYTES_MAX (UINT64_C(1) << 36)

static uint8_t zeros[PAGE_BYTES];

static void require(bool has_worked)
{
    if (!has_worked) sim_fail("the real system has refused a call: %s", strerror(errno));
}

static size_t pages_for(uint64_t bytes)
{
    return (bytes + PAGE_BYTES - 1) / PAGE_BYTES;
}

struct inode *inode_new(struct machine *machine, mode_t mode, bool is_metered)
{
    static ino_t last_number;
    struct inode *inode = sim_allocate(sizeof *inode);

    *inode = (struct inode){machine, .number = ++last_number, .mode = mode, .memory = -1,
                            .is_metered = is_metered};
    if (S_ISREG(mode)) {
        inode->memory = memfd_create("simulated", MFD_CLOEXEC);
        require(inode->memory >= 0);
    }
    if (S_ISREG(mode) && machine) {
        inode->view = mmap(NULL, VIEW_BYTES, PROT_READ, MAP_SHARED, inode->memory, 0);
        require(inode->view != MAP_FAILED);
    }
    if (machine) {
        inode->next = machine->inodes;
        machine->inodes = inode;
    }
    return inode;
}

static void forget_durable(struct file_page *page)
{
    if (page->durable != zeros) free(page->durable);
    page->durable = NULL;
}

void inode_collect(struct inode *inode)
{
    if (inode->links || inode->opens || inode->pins || inode->memory < 0) return;
    for (size_t i = 0; i < inode->page_count; i++) forget_durable(&inode->pages[i]);
    free(inode->pages);
    (void)close(inode->memory);
    if (inode->view) (void)munmap(inode->view, VIEW_BYTES);
    inode->view = NULL;
    inode->pages = NULL;
    inode->page_count = inode->allocated_pages = 0;
    inode->memory = -1;
    for (struct inode **link = inode->machine ? &inode->machine->inodes : NULL; link && *link;
         link = &(*link)->next) {
        if (*link != inode) continue;
        *link = inode->next;
        break;
    }
}

/* ---- space ---- */

static uint64_t used_pages(const struct machine *machine)
{
    uint64_t pages = 0;

    for (const struct inode *inode = machine->inodes; inode; inode = inode->next)
        if (inode->is_metered && (inode->links || inode->opens)) pages += inode->allocated_pages;
    return pages;
}

uint64_t machine_free_pages(const struct machine *machine)
{
    const uint64_t used = machine->capacity_pages == SIM_FOREVER ? 0 : used_pages(machine);

    return machine->capacity_pages > used ? machine->capacity_pages - used : 0;
}

void sim_machine_limit_space(unsigned number, uint64_t free_bytes)
{
    struct machine *machine = machine_get(number);

    machine->capacity_pages =
        free_bytes == SIM_FOREVER ? SIM_FOREVER : used_pages(machine) + free_bytes / PAGE_BYTES;
}

static void reach(struct inode *inode, size_t count)
{
    if (count <= inode->page_count) return;
    count += count / 4;
    inode->pages = reallocarray(inode->pages, count, sizeof *inode->pages);
    require(inode->pages != NULL);
    memset(inode->pages + inode->page_count, 0, (count - inode->page_count) * sizeof *inode->pages);
    inode->page_count = count;
}

/* Returns the end of the part of the range that has space. */
static uint64_t take_space(struct inode *inode, uint64_t offset, uint64_t end)
{
    uint64_t left = inode->is_metered ? machine_free_pages(inode->machine) : SIM_FOREVER;

    reach(inode, pages_for(end));
    for (size_t i = offset / PAGE_BYTES; i < pages_for(end); i++) {
        if (inode->pages[i].is_allocated) continue;
        if (left-- == 0) {
            sim_count("calls on a full disk");
            return i * PAGE_BYTES > offset ? i * PAGE_BYTES : offset;
        }
        inode->pages[i].is_allocated = true;
        inode->allocated_pages++;
    }
    return end;
}

/* ---- changes ---- */

static bool is_tracked(const struct inode *inode)
{
    return inode->machine && inode->machine->tracks_syncs;
}

static void save_durable(struct inode *inode, size_t number)
{
    struct file_page *page = &inode->pages[number];
    uint8_t content[PAGE_BYTES] = {0};

    (void)inode_read(inode, content, PAGE_BYTES, number * PAGE_BYTES);
    page->durable = memcmp(content, zeros, PAGE_BYTES) == 0 ? zeros : malloc(PAGE_BYTES);
    require(page->durable != NULL);
    if (page->durable != zeros) memcpy(page->durable, content, PAGE_BYTES);
}

static void prepare_change(struct inode *inode, uint64_t offset, uint64_t end)
{
    reach(inode, pages_for(end));
    for (size_t i = offset / PAGE_BYTES; is_tracked(inode) && i < pages_for(end); i++) {
        if (!inode->pages[i].durable) save_durable(inode, i);
        inode->pages[i].is_dirty = true;
    }
}

static void set_size(struct inode *inode, uint64_t size)
{
    require(ftruncate(inode->memory, (off_t)size) == 0);
    inode->size = size;
}

size_t inode_read(const struct inode *inode, void *buffer, size_t size, uint64_t offset)
{
    if (inode->view && offset + size <= inode->size && offset + size <= VIEW_BYTES) {
        memcpy(buffer, inode->view + offset, size);
        return size;
    }
    const ssize_t done =
        offset < inode->size ? pread(inode->memory, buffer, size, (off_t)offset) : 0;

    require(done >= 0);
    return (size_t)done;
}

ssize_t inode_write(struct inode *inode, const void *data, size_t size, uint64_t offset)
{
    uint64_t end = offset + size;

    if (!size) return 0;
    if (end > FILE_BYTES_MAX) return -EFBIG;
    end = take_space(inode, offset, end);
    if (end == offset) return -ENOSPC;
    prepare_change(inode, offset, end);
    require(pwrite(inode->memory, data, end - offset, (off_t)offset) == (ssize_t)(end - offset));
    if (end > inode->size) inode->size = end;
    return (ssize_t)(end - offset);
}

int inode_allocate(struct inode *inode, uint64_t offset, uint64_t size)
{
    uint64_t end = offset + size;

    if (end > FILE_BYTES_MAX) return -EFBIG;
    end = take_space(inode, offset, end);
    if (end > inode->size && end > offset) set_size(inode, end);
    return end == offset + size ? 0 : -ENOSPC;
}

static void free_space(struct inode *inode, size_t first, size_t end)
{
    for (size_t i = first; i < end && i < inode->page_count; i++) {
        inode->allocated_pages -= inode->pages[i].is_allocated;
        inode->pages[i].is_allocated = false;
    }
}

void inode_punch(struct inode *inode, uint64_t offset, uint64_t size)
{
    const uint64_t end = offset + size < inode->size ? offset + size : inode->size;

    if (offset >= end) return;
    prepare_change(inode, offset, end);
    require(fallocate(inode->memory, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset,
                      (off_t)(end - offset)) == 0);
    free_space(inode, pages_for(offset), (offset + size) / PAGE_BYTES);
}

void inode_resize(struct inode *inode, uint64_t size)
{
    if (size < inode->size) prepare_change(inode, size, inode->size);
    free_space(inode, pages_for(size), inode->page_count);
    set_size(inode, size);
}

void inode_count_mapping(struct inode *inode, uint64_t offset, uint64_t size, int change)
{
    if (!is_tracked(inode)) return;
    if (change > 0) prepare_change(inode, offset, offset + size);
    for (size_t i = offset / PAGE_BYTES; i < pages_for(offset + size); i++)
        inode->pages[i].writable_mappings = (uint16_t)(inode->pages[i].writable_mappings + change);
}

/* ---- durability ---- */

void inode_sync(struct inode *inode, bool fails)
{
    const uint64_t written_percent = fails ? sim_below(100) : 100;

    if (!is_tracked(inode)) return;
    for (size_t i = 0; i < inode->page_count; i++) {
        struct file_page *page = &inode->pages[i];

        if (!page->is_dirty) continue;
        page->is_dirty = page->writable_mappings > 0;
        if (fails && sim_below(100) >= written_percent) continue;
        forget_durable(page);
        if (page->writable_mappings) save_durable(inode, i);
    }
    if (!fails) inode->durable_size = inode->size;
}

static void revert_sectors(struct inode *inode, size_t number, uint64_t kept_percent)
{
    const uint64_t start = number * PAGE_BYTES;
    uint8_t content[PAGE_BYTES] = {0};
    const size_t size = inode_read(inode, content, PAGE_BYTES, start);
    const bool is_torn = sim_one_in(8), keeps = sim_below(100) < kept_percent;

    for (size_t at = 0; at < PAGE_BYTES; at += SECTOR_BYTES)
        if (kept_percent == 0 || (is_torn ? sim_one_in(2) : !keeps))
            memcpy(content + at, inode->pages[number].durable + at, SECTOR_BYTES);
    require(pwrite(inode->memory, content, size, (off_t)start) == (ssize_t)size);
    if (size && !inode->pages[number].is_allocated && memcmp(content, zeros, size) != 0) {
        inode->pages[number].is_allocated = true;
        inode->allocated_pages++;
    }
}

void inode_lose_power(struct inode *inode)
{
    static const uint64_t kept_percents[] = {0, 10, 50, 90, 98};
    const uint64_t kept_percent = kept_percents[sim_below(5)], cached_size = inode->size;
    unsigned unsynced = 0;

    if (inode->memory < 0) return;
    if (sim_below(100) >= kept_percent) set_size(inode, inode->durable_size);
    free_space(inode, pages_for(inode->size), inode->page_count);
    for (size_t i = 0; i < inode->page_count; i++) {
        struct file_page *page = &inode->pages[i];
        const bool can_survive = page->is_dirty && i * PAGE_BYTES < cached_size;

        if (page->durable) revert_sectors(inode, i, can_survive ? kept_percent : 0);
        unsynced += page->durable != NULL;
        forget_durable(page);
        page->is_dirty = false;
    }
    if (unsynced || inode->size != cached_size)
        sim_trace("power loss: inode %u keeps %zu of %zu bytes, and about %u %% of %u unsynced "
                  "pages", (unsigned)inode->number, (size_t)inode->size, (size_t)cached_size,
                  (unsigned)kept_percent, unsynced);
    inode->durable_size = inode->size;
}

/* ---- damage ---- */

void inode_damage(struct inode *inode)
{
    enum { FLIPPED_BIT, ZEROS, RANDOM_BYTES, KINDS, TRIES = 1000 };
    const uint64_t kind = sim_below(KINDS);
    uint8_t sector[SECTOR_BYTES] = {0};
    uint64_t offset = 0;

    for (unsigned i = 0; i < TRIES && memcmp(sector, zeros, sizeof sector) == 0; i++) {
        offset = sim_below(inode->size / SECTOR_BYTES) * SECTOR_BYTES;
        (void)inode_read(inode, sector, sizeof sector, offset);
    }
    if (kind == FLIPPED_BIT) sector[sim_below(SECTOR_BYTES)] ^= (uint8_t)(1U << sim_below(8));
    for (size_t i = 0; kind != FLIPPED_BIT && i < SECTOR_BYTES; i++)
        sector[i] = kind == ZEROS ? 0 : (uint8_t)sim_below(256);
    sim_trace("damage of kind %u at %zu of inode %u", (unsigned)kind, (size_t)offset,
              (unsigned)inode->number);
    require(pwrite(inode->memory, sector, sizeof sector, (off_t)offset) == sizeof sector);
}

/* ---- searching ---- */

static bool has_text(unsigned number, const char *text, bool only_in_data)
{
    bool is_found = false;

    for (const struct inode *inode = machine_get(number)->inodes; inode && !is_found;
         inode = inode->next) {
        if (inode->memory < 0 || !inode->size) continue;
        if (only_in_data && (!inode->is_metered || !inode->links)) continue;
        void *content = mmap(NULL, inode->size, PROT_READ, MAP_SHARED, inode->memory, 0);

        require(content != MAP_FAILED);
        is_found = memmem(content, inode->size, text, strlen(text)) != NULL;
        (void)munmap(content, inode->size);
    }
    return is_found;
}

bool sim_machine_has_text(unsigned machine, const char *text)
{
    return has_text(machine, text, false);
}

bool sim_data_has_text(unsigned machine, const char *text)
{
    return has_text(machine, text, true);
}
