/* SPDX-License-Identifier: Apache-2.0 */
/* memory_limit.c: cgroup and resource limits on memory. */
#include "engine/base/memory_limit.h"

#include <stdatomic.h>
#include <sys/resource.h>

#include "engine/base/cgroup.h"
#include "engine/base/clock.h"
#include "engine/platform/os.h"

enum { DEFAULT_MIN_BYTES = 1024 * 1024 };

static const uint64_t refresh_ns = 1000000000;

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t memory_limit_in(const char *folder, bool is_v2)
{
    if (!is_v2) return sdb__cgroup_number(folder, "memory.limit_in_bytes", 0);
    return lower(sdb__cgroup_number(folder, "memory.max", 0),
                 sdb__cgroup_number(folder, "memory.high", 0));
}

uint64_t sdb__cgroup_memory_limit(const char *root)
{
    return sdb__cgroup_lowest(root, "memory", memory_limit_in);
}

static uint64_t cached_cgroup_limit(void)
{
    static _Atomic uint64_t limit, valid_until_ns;
    const uint64_t now = sdb__clock_now_ns();

    if (now >= atomic_load(&valid_until_ns)) {
        atomic_store(&limit, sdb__cgroup_memory_limit(""));
        atomic_store(&valid_until_ns, now + refresh_ns);
    }
    return atomic_load(&limit);
}

uint64_t sdb__memory_address_limit(void)
{
    uint64_t limit = UINT64_MAX;
    struct rlimit resource;

    if (getrlimit(RLIMIT_AS, &resource) == 0 && resource.rlim_cur != RLIM_INFINITY)
        limit = lower(limit, resource.rlim_cur);
    if (getrlimit(RLIMIT_DATA, &resource) == 0 && resource.rlim_cur != RLIM_INFINITY)
        limit = lower(limit, resource.rlim_cur);
    return limit;
}

uint64_t sdb__memory_limit(void)
{
    return lower(OS_HAS_CONTAINERS ? cached_cgroup_limit() : UINT64_MAX,
                 sdb__memory_address_limit());
}

uint64_t sdb__memory_share(uint64_t limit, uint64_t usual, unsigned share)
{
    const uint64_t bytes = lower(usual, limit / share);

    return bytes < DEFAULT_MIN_BYTES ? DEFAULT_MIN_BYTES : bytes;
}

uint64_t sdb__memory_default(uint64_t usual, unsigned share)
{
    return sdb__memory_share(sdb__memory_limit(), usual, share);
}
