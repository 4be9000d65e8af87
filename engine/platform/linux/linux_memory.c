/* SPDX-License-Identifier: Apache-2.0 */
/* linux_memory.c: madvise, and shared memory from sealed memfds. */
#include <sys/mman.h>
#include <sys/stat.h>

#include "engine/platform/os_internal.h"

/* Older C libraries lack these. */
#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_READ 22
#define MADV_POPULATE_WRITE 23
#endif
#ifndef F_SEAL_FUTURE_WRITE
#define F_SEAL_FUTURE_WRITE 0x10
#endif

int sdb__os_advise(void *memory, size_t size, enum os_advice advice)
{
    static const int codes[] = {[OS_ADVISE_HUGE_PAGES] = MADV_HUGEPAGE,
                                [OS_ADVISE_DISCARD] = MADV_DONTNEED,
                                [OS_ADVISE_NO_FORK] = MADV_DONTFORK,
                                [OS_ADVISE_POPULATE_READ] = MADV_POPULATE_READ,
                                [OS_ADVISE_POPULATE_WRITE] = MADV_POPULATE_WRITE};

    return madvise(memory, size, codes[advice]);
}

void *sdb__os_map_private(size_t size)
{
    return mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1,
                0);
}

int sdb__os_memory_file(const char *label)
{
    return memfd_create(label, MFD_CLOEXEC);
}

static void *map_shared(int fd, size_t size, bool writes)
{
    void *memory = mmap(NULL, size, writes ? PROT_READ | PROT_WRITE : PROT_READ, MAP_SHARED, fd, 0);

    if (memory == MAP_FAILED) return NULL;
    (void)madvise(memory, size, MADV_DONTFORK);
    return memory;
}

/* The size is sealed, because a peer that truncated the memory would cause a SIGBUS here. */
int sdb__os_shared_create(const char *label, size_t size, bool peer_writes, void **out_memory)
{
    const int seals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL;
    const int fd = memfd_create(label, MFD_CLOEXEC | MFD_ALLOW_SEALING);

    if (fd < 0) return -1;
    *out_memory = ftruncate(fd, (off_t)size) == 0 ? map_shared(fd, size, true) : NULL;
    if (!*out_memory) return os_close_failed(fd);
    if (fcntl(fd, F_ADD_SEALS, peer_writes ? seals : seals | F_SEAL_FUTURE_WRITE) == 0) return fd;
    (void)munmap(*out_memory, size);
    return os_close_failed(fd);
}

void *sdb__os_shared_map(int fd, size_t size, bool writes)
{
    const int seals = fcntl(fd, F_GET_SEALS);
    struct stat about;

    if (seals >= 0 && (seals & F_SEAL_SHRINK) && fstat(fd, &about) == 0 &&
        about.st_size == (off_t)size)
        return map_shared(fd, size, writes);
    errno = EPROTO;
    return NULL;
}
