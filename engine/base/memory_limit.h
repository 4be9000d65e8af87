/* SPDX-License-Identifier: Apache-2.0 */
/* memory_limit.h: the limits that the system puts on this process's memory. Any thread. */
#ifndef SDB_ENGINE_BASE_MEMORY_LIMIT_H
#define SDB_ENGINE_BASE_MEMORY_LIMIT_H

#include <stdint.h>
#include <sdb/db.h>

/*
 * The lowest of the cgroup limit, `ulimit -v` and `ulimit -d`, in bytes; UINT64_MAX if none is set.
 * The cgroup limit is read at most once a second.
 */
uint64_t sdb__memory_limit(void);
/* The lower of those two `ulimit` values, which also count mappings that are not in use. */
uint64_t sdb__memory_address_limit(void);

/* `usual` bytes, or 1/`share` of sdb__memory_limit if that is less; at least 1 MiB. */
uint64_t sdb__memory_default(uint64_t usual, unsigned share);
/* The same for a caller that has the result of sdb__memory_limit already. */
uint64_t sdb__memory_share(uint64_t limit, uint64_t usual, unsigned share);

/*
 * The lowest memory limit of the process's cgroup and its ancestors, v1 or v2; UINT64_MAX if there
 * is none. Reads ROOT/proc/self/cgroup and the standard mount points below ROOT/sys/fs/cgroup.
 * `root` is "" except in tests.
 */
uint64_t sdb__cgroup_memory_limit(const char *root);

/* After very many small frees: has the default allocator return its free pages to the system. */
void sdb__mem_trim(const sdb_allocator *a);
/*
 * Announces that all `size` bytes of new memory will soon be written. If they are many, their pages
 * are faulted in by one system call, which takes half the time of a fault for each.
 */
void sdb__mem_populate(const sdb_allocator *a, void *memory, size_t size);

#endif
