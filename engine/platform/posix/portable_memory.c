/* SPDX-License-Identifier: Apache-2.0 */
/*
 * portable_memory.c: mappings, and shared memory from shm_open.
 *
 * On macOS a shared memory object has a name of at most 31 bytes, gets its size only once, reports
 * it in whole pages, and can only be mapped.
 */
#include <inttypes.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "engine/platform/os_internal.h"

#ifdef __APPLE__
enum { SHARED_MEMORY_IS_FILE = 0, DISCARD_ADVICE = MADV_FREE };
#else
enum { SHARED_MEMORY_IS_FILE = 1, DISCARD_ADVICE = MADV_DONTNEED };
#endif

int sdb__os_advise(void *memory, size_t size, enum os_advice advice)
{
    return advice == OS_ADVISE_DISCARD ? madvise(memory, size, DISCARD_ADVICE) : os_fail(EINVAL);
}

void *sdb__os_map_private(size_t size)
{
    return mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
}

/* Returns an unnamed object. If `out_reader` is given, that gets a read-only descriptor of it. */
static int create_object(int *out_reader)
{
    char name[24];
    uint64_t id;
    int fd;

    if (sdb__os_random(&id, sizeof id) < 0) return -1;
    (void)snprintf(name, sizeof name, "/sdb-%016" PRIx64, id);
    fd = shm_open(name, O_RDWR | O_CREAT | O_EXCL, S_IRUSR | S_IWUSR);
    if (fd < 0) return -1;
    if (out_reader && (*out_reader = shm_open(name, O_RDONLY, 0)) < 0) fd = os_close_failed(fd);
    (void)shm_unlink(name);
    return fd;
}

int sdb__os_memory_file(const char *label)
{
    (void)label;
    return SHARED_MEMORY_IS_FILE ? create_object(NULL) : os_fail(EOPNOTSUPP);
}

int sdb__os_shared_create(const char *label, size_t size, bool peer_writes, void **out_memory)
{
    int reader = -1, sized;
    const int fd = create_object(peer_writes ? NULL : &reader);

    (void)label;
    if (fd < 0) return -1;
    sized = SHARED_MEMORY_IS_FILE ? sdb__os_reserve_for_mapping(fd, size)
                                  : ftruncate(fd, (off_t)size);
    *out_memory = sized == 0 ? sdb__os_shared_map(fd, size, true) : NULL;
    if (!*out_memory) {
        if (reader >= 0) (void)os_close_failed(reader);
        return os_close_failed(fd);
    }
    if (peer_writes) return fd;
    (void)close(fd);
    return reader;
}

void *sdb__os_shared_map(int fd, size_t size, bool writes)
{
    struct stat about;
    void *memory;

    if (fstat(fd, &about) != 0 || about.st_size < (off_t)size) {
        errno = EPROTO;
        return NULL;
    }
    memory = mmap(NULL, size, writes ? PROT_READ | PROT_WRITE : PROT_READ, MAP_SHARED, fd, 0);
    return memory == MAP_FAILED ? NULL : memory;
}
