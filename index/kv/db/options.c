/* SPDX-License-Identifier: Apache-2.0 */
/* options.c: the defaults and the valid ranges of sdb_options. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include <sdb/share.h>

#include "engine/base/memory_limit.h"
#include "engine/base/processors.h"
#include "engine/base/status.h"
#include "engine/io/io_choice.h"
#include "engine/platform/os.h"
#include "engine/text/removed_settings.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/shared_budget.h"

static const uint64_t megabyte = UINT64_C(1) << 20;

enum { TXN_MEMORY_LEAST = 4096, SCAN_THREADS_MOST = 16 };

/* Four times what is written between checkpoints, within reason. */
static uint64_t default_log_limit(uint64_t checkpoint_bytes)
{
    if (checkpoint_bytes < megabyte / 4) return megabyte;
    return checkpoint_bytes < UINT64_MAX / 4 ? 4 * checkpoint_bytes : UINT64_MAX;
}

/* A sixth of the cache, for there may be two that are filled, and what is read needs the rest. */
static uint64_t default_lsm_memory(uint64_t cache_bytes)
{
    return cache_bytes / 6 < 64 * megabyte ? cache_bytes / 6 : 64 * megabyte;
}

static unsigned clamp_threads(long count, unsigned most)
{
    return count < 1 ? 1 : count > (long)most ? most : (unsigned)count;
}

/* Programs ask for more than there is, to say "all"; the kernel's cache of the file needs some. */
static uint64_t within_memory(uint64_t bytes, uint64_t limit)
{
    uint64_t half = (uint64_t)sysconf(_SC_PHYS_PAGES) / 2 * (uint64_t)sysconf(_SC_PAGESIZE);

    if (half > limit / 2) half = limit / 2;
    return bytes < half ? bytes : half;
}

/* Each of many databases may have a transaction, old versions, memtables and a log at once. */
static void fit_budget(sdb_options *o)
{
    const uint64_t bytes = sdb__budget_bytes(o->memory_budget);

    if (!o->cache_bytes) o->cache_bytes = bytes;
    if (!o->version_bytes) o->version_bytes = sdb__memory_share(bytes, 1024 * megabyte, 4);
    if (!o->txn_memory_bytes) o->txn_memory_bytes = sdb__memory_share(bytes, 64 * megabyte, 16);
    if (!o->checkpoint_bytes) o->checkpoint_bytes = sdb__memory_share(bytes, 256 * megabyte, 16);
    if (!o->lsm_memory_bytes)
        o->lsm_memory_bytes = sdb__memory_share(bytes, default_lsm_memory(o->cache_bytes), 64);
}

/* Fills in the defaults that depend on the machine. */
static void fit_machine(sdb_options *o)
{
    const unsigned sharing = SDB_OPEN_SHARED | SDB_OPEN_LAZY | SDB_OPEN_TAKE_TURNS;

    if (!OS_HAS_THREADS) o->flags = (o->flags & ~sharing) | SDB_OPEN_NO_THREADS;
    const long processors = o->flags & SDB_OPEN_NO_THREADS ? 1 : sdb__processor_count();
    const uint64_t limit = sdb__memory_limit();

    if (!o->cache_bytes) o->cache_bytes = sdb__memory_share(limit, 256 * megabyte, 4);
    if (o->cache_most_bytes) o->cache_most_bytes = within_memory(o->cache_most_bytes, limit);
    if (!o->version_bytes) o->version_bytes = sdb__memory_share(limit, 1024 * megabyte, 4);
    if (!o->txn_memory_bytes) o->txn_memory_bytes = sdb__memory_share(limit, 64 * megabyte, 16);
    if (!o->merge_threads) o->merge_threads = clamp_threads(processors / 2, LSM_PARTS_MOST);
    if (!o->scan_threads) o->scan_threads = clamp_threads(processors, SCAN_THREADS_MOST);
}

static sdb_status fill_no_log(sdb_options *o)
{
    if (o->flags & SDB_OPEN_READONLY) o->flags &= ~(unsigned)SDB_OPEN_NO_LOG;
    if (!(o->flags & SDB_OPEN_NO_LOG)) return SDB_OK;
    if (o->flags & SDB_OPEN_SHARED || o->archive_folder)
        return FAIL(SDB_INVALID, "options: %s needs a log, so the database cannot be opened "
                    "without one", o->archive_folder ? "an archive" : "sharing between processes");
    if (!o->durability) o->durability = SDB_DURABILITY_NONE;
    return SDB_OK;
}

sdb_status sdb__options_fill(const sdb_options *given, sdb_options *out)
{
    sdb_options o = {0};

    if (given) {
        if (given->size < sizeof(size_t) + sizeof(unsigned))
            return FAIL(SDB_INVALID, "options: size is not set: initialize with SDB_OPTIONS_INIT");
        memcpy(&o, given, given->size < sizeof o ? given->size : sizeof o);
    }
    o.size = sizeof o;
    if (o.compatibility) TRY(sdb__removed_setting_check("compatibility", o.compatibility));
    o.compatibility = NULL;
    if (!o.page_size) o.page_size = 8192;
    if (o.memory_budget) fit_budget(&o);
    fit_machine(&o);
    if (!o.checkpoint_bytes) o.checkpoint_bytes = 256 * megabyte;
    if (!o.log_limit_bytes) o.log_limit_bytes = default_log_limit(o.checkpoint_bytes);
    if (!o.lsm_memory_bytes) o.lsm_memory_bytes = default_lsm_memory(o.cache_bytes);
    if (o.flags & SDB_OPEN_NO_THREADS) o.scan_threads = 1;
    TRY(fill_no_log(&o));
    if (!o.durability) o.durability = SDB_DURABILITY_FULL;
    if (!o.group_interval_ms) o.group_interval_ms = 100;
    if (!o.allocator) o.allocator = &sdb__mem_default;
    if (o.page_size < PAGE_SIZE_LEAST || o.page_size > PAGE_SIZE_MOST ||
        (o.page_size & (o.page_size - 1)) != 0)
        return FAIL(SDB_INVALID,
                    "options: page size %u is invalid: it must be a power of two from %d to %d",
                    o.page_size, PAGE_SIZE_LEAST, PAGE_SIZE_MOST);
    if (o.cache_bytes < megabyte)
        return FAIL(SDB_INVALID,
                    "options: a cache of %" PRIu64 " bytes is too small: it must be at least 1 MiB",
                    o.cache_bytes);
    if (o.log_limit_bytes < megabyte)
        return FAIL(SDB_INVALID,
                    "options: a log limit of %" PRIu64
                    " bytes is too small: it must be at least 1 MiB",
                    o.log_limit_bytes);
    if (o.txn_memory_bytes < TXN_MEMORY_LEAST)
        return FAIL(SDB_INVALID,
                    "options: a transaction memory limit of %" PRIu64
                    " bytes is too small: it must be at least 4 KiB",
                    o.txn_memory_bytes);
    if (o.lsm_memory_bytes < TXN_MEMORY_LEAST)
        return FAIL(SDB_INVALID,
                    "options: a memtable limit of %" PRIu64
                    " bytes is too small: it must be at least 4 KiB",
                    o.lsm_memory_bytes);
    if (o.merge_threads > LSM_PARTS_MOST)
        return FAIL(SDB_INVALID, "options: %u compaction threads exceed the maximum of %d",
                    o.merge_threads, LSM_PARTS_MOST);
    if (o.scan_threads > SCAN_THREADS_MOST)
        return FAIL(SDB_INVALID, "options: %u read threads exceed the maximum of %d",
                    o.scan_threads, SCAN_THREADS_MOST);
    if (o.durability > SDB_DURABILITY_NONE || o.durability < SDB_DURABILITY_DEFAULT)
        return FAIL(SDB_INVALID, "options: unknown durability %d", (int)o.durability);
    if (o.cache_policy > SDB_CACHE_TINYLFU || o.cache_policy < SDB_CACHE_DEFAULT)
        return FAIL(SDB_INVALID, "options: unknown cache policy %d", (int)o.cache_policy);
    if (o.log_compression != SDB_COMPRESSION_NONE && o.log_compression != SDB_COMPRESSION_LZ4)
        return FAIL(SDB_INVALID, "options: log compression must be LZ4 or none, got %d",
                    (int)o.log_compression);
    if (o.archive_folder && !*o.archive_folder)
        return FAIL(SDB_INVALID, "options: the archive directory name is empty");
    if (o.archive_folder && strncmp(o.archive_folder, "s3://", 5) == 0)
        return FAIL(SDB_INVALID, "options: archive_folder is a URL: use sdb_archive_open");
    if (!o.allocator->resize)
        return FAIL(SDB_INVALID, "options: the allocator has no resize function");
    TRY(sdb__io_backend_from_environment(&o.backend));
    TRY(sdb__merge_judge_options(&o));
    *out = o;
    return SDB_OK;
}
