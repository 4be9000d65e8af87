/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_mapping.c: private and shared memory.
 *
 * These are real mappings, so that their protection works. A process never gets an address twice,
 * so a use after munmap crashes.
 */
#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/inode.h"

#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_WRITE 23
#endif

struct mapping {
    struct mapping *next;
    char *memory;
    size_t size;
    struct open_file *file; /* or NULL; the mapping keeps it open, with its locks */
    uint64_t offset;
    bool is_writable;
    char *file_start, *file_end; /* of the part that replace_part has made the file's */
};

static size_t whole_pages(size_t size)
{
    return (size + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
}

static struct mapping **find_mapping(const void *address)
{
    struct mapping **link = &current->process->mappings;

    while (*link && (uintptr_t)address - (uintptr_t)(*link)->memory >= (*link)->size)
        link = &(*link)->next;
    return link;
}

static void remove_mapping(struct mapping **link)
{
    struct mapping *mapping = *link;

    *link = mapping->next;
    (void)munmap(mapping->memory, mapping->size);
    if (mapping->file && mapping->is_writable)
        inode_count_mapping(mapping->file->inode, mapping->offset, mapping->size, -1);
    if (mapping->file) file_release(mapping->file);
    free(mapping);
}

void mappings_remove_all(struct sim_process *process)
{
    while (process->mappings) remove_mapping(&process->mappings);
}

int sys_munmap(void *memory, size_t size)
{
    struct mapping **link;

    SWITCH_POINT();
    link = find_mapping(memory);
    if (!*link || (*link)->memory != memory || (*link)->size != whole_pages(size))
        sim_fail("munmap is given something other than one whole mapping");
    remove_mapping(link);
    return 0;
}

static void *refuse(int error)
{
    errno = error;
    return MAP_FAILED;
}

/* MAP_FIXED over a part of a read-only mapping. The whole then keeps the file open. */
static void *replace_part(struct mapping *whole, void *address, size_t size, int flags,
                          struct open_file *file, off_t offset)
{
    if ((char *)address + size > whole->memory + whole->size ||
        (file && whole->file && whole->file != file))
        sim_fail("MAP_FIXED reaches beyond a mapping, or brings a second file into it");
    if (mmap(address, size, PROT_READ, flags, file ? file->inode->memory : -1, offset) != address)
        sim_fail("the real system has refused a mapping of %zu bytes", size);
    if (file && !whole->file) {
        whole->file = file;
        whole->file_start = (char *)address - offset;
        file->references++;
    }
    if (whole->file) whole->file_end = (char *)address + (file ? size : 0);
    return address;
}

void mappings_check_truncation(const struct open_file *file, uint64_t size)
{
    for (const struct mapping *m = current->process->mappings; m; m = m->next)
        if (m->file == file && (size_t)(m->file_end - m->file_start) > whole_pages(size))
            sim_fail("a file is truncated under its mapping, whose readers could get SIGBUS");
}

void *sys_mmap(void *address, size_t size, int protection, int flags, int fd, off_t offset)
{
    struct sim_process *process = current->process;
    const bool is_writable = protection & PROT_WRITE;
    struct open_file *file = NULL;
    struct mapping *mapping;

    SWITCH_POINT();
    if (!(flags & MAP_ANONYMOUS)) {
        file = descriptor_get(fd);
        if (!file || !file->inode) return refuse(EBADF);
        if (is_writable && (file->flags & O_ACCMODE) != O_RDWR) return refuse(EACCES);
        if (is_writable && (file->inode->seals & F_SEAL_FUTURE_WRITE)) return refuse(EPERM);
    }
    if (is_fault_due(process->faults.allocation, "failed mappings")) return refuse(ENOMEM);
    size = whole_pages(size);
    mapping = flags & MAP_FIXED ? *find_mapping(address) : NULL;
    if (mapping && !mapping->is_writable && !is_writable && size < mapping->size)
        return replace_part(mapping, address, size, flags, file, offset);
    if (mapping) remove_mapping(find_mapping(address));
    if (!(flags & MAP_FIXED)) {
        address = (void *)process->next_mapping; /* NOLINT(performance-no-int-to-ptr) */
        process->next_mapping += size + PAGE_BYTES;
    }
    mapping = malloc(sizeof *mapping);
    if (!mapping || process->next_mapping > PROCESS_BASE(process->slot + 1) ||
        mmap(address, size, protection, (flags & ~MAP_FIXED) | MAP_FIXED_NOREPLACE,
             file ? file->inode->memory : -1, offset) != address)
        sim_fail("the real system has refused a mapping of %zu bytes", size);
    *mapping = (struct mapping){process->mappings, address, size, file, (uint64_t)offset,
                                .is_writable = is_writable};
    process->mappings = mapping;
    if (file) file->references++;
    if (file && is_writable) inode_count_mapping(file->inode, mapping->offset, size, 1);
    return address;
}

static int populate(const struct mapping *mapping, const char *memory, size_t size)
{
    struct inode *inode = mapping->file->inode;
    const uint64_t offset = mapping->offset + (uint64_t)(memory - mapping->memory);

    if (offset + size > whole_pages(inode->size)) return fail_with(EFAULT);
    if (offset + size > inode->size) size = inode->size - offset;
    if (is_fault_due(current->process->faults.read, "failed reads")) return fail_with(EFAULT);
    return inode_allocate(inode, offset, size) == 0 ? 0 : fail_with(EFAULT);
}

int sys_madvise(void *memory, size_t size, int advice)
{
    const struct mapping *mapping = *find_mapping(memory);

    if (advice == MADV_DONTNEED) return madvise(memory, size, advice);
    if (advice == MADV_POPULATE_WRITE && mapping && mapping->file)
        return populate(mapping, memory, size);
    return 0;
}

/* The engine uses it only to spread the work of a later sync. */
int sys_msync(void *memory, size_t size, int flags)
{
    (void)size;
    (void)flags;
    return *find_mapping(memory) ? 0 : fail_with(ENOMEM);
}

const void *mapping_key(const void *address)
{
    const struct mapping *mapping = *find_mapping(address);

    if (!mapping || !mapping->file) return address;
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): no real address has the highest bit */
    return (const void *)(UINT64_C(1) << 63 | (uint64_t)mapping->file->inode->number << 36 |
                          (mapping->offset + (uint64_t)((const char *)address - mapping->memory)));
}
