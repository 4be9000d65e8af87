/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/base/processors.h"

#include <stdatomic.h>
#include <unistd.h>

#include "engine/base/cgroup.h"
#include "engine/base/clock.h"
#include "engine/platform/os.h"

enum { QUOTA_REFRESH_NS = 1000000000 };

static uint64_t quota_in(const char *folder, bool is_v2)
{
    const uint64_t quota = sdb__cgroup_number(folder, is_v2 ? "cpu.max" : "cpu.cfs_quota_us", 0);
    uint64_t period;

    if (quota == UINT64_MAX) return quota;
    period = sdb__cgroup_number(folder, is_v2 ? "cpu.max" : "cpu.cfs_period_us", is_v2);
    return period == UINT64_MAX ? period : (quota + period - 1) / period;
}

uint64_t sdb__cgroup_processor_limit(const char *root)
{
    return sdb__cgroup_lowest(root, "cpu", quota_in);
}

unsigned sdb__processor_count(void)
{
    static _Atomic uint64_t cached_quota, quota_valid_until_ns;
    const uint64_t now = sdb__clock_now_ns();
    const long count = sdb__os_processor_count(getpid());
    uint64_t quota;

    if (!OS_HAS_CONTAINERS) return count < 1 ? 1 : (unsigned)count;
    if (now >= atomic_load(&quota_valid_until_ns)) {
        atomic_store(&cached_quota, sdb__cgroup_processor_limit(""));
        atomic_store(&quota_valid_until_ns, now + QUOTA_REFRESH_NS);
    }
    quota = atomic_load(&cached_quota);
    if (count < 1) return 1;
    return (unsigned)(quota < (uint64_t)count ? quota : (uint64_t)count);
}
