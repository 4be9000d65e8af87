/* SPDX-License-Identifier: Apache-2.0 */
/* accessors.c: what the layers above may know about a handle (core/above.h). */
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"

uint64_t sdb__db_pages(const sdb_db *db)
{
    return sdb__pager_asked(db->pager);
}

const sdb_allocator *sdb__db_allocator(const sdb_db *db)
{
    return db->allocator;
}

struct io *sdb__db_io(const sdb_db *db)
{
    return db->guest ? NULL : db->io;
}

const sdb_options *sdb__db_options(const sdb_db *db)
{
    return &db->options;
}

const char *sdb__db_path(const sdb_db *db)
{
    return sdb_path(db);
}

sdb_durability sdb__db_durability(const sdb_db *db)
{
    return db->options.durability;
}

bool sdb__db_is_readonly(const sdb_db *db)
{
    return db->readonly;
}

sdb_status sdb__db_scanners(sdb_db *db, sdb_workers **out)
{
    sdb_workers_options options = SDB_WORKERS_OPTIONS_INIT;
    sdb_workers *made, *there = atomic_load(&db->scanners);

    if (db->options.scan_threads < 2) return SDB_END;
    if (!there) {
        options.threads = db->options.scan_threads - 1;
        TRY(sdb_workers_new(db->allocator, &options, &made));
        if (atomic_compare_exchange_strong(&db->scanners, &there, made))
            there = made;
        else
            sdb_workers_free(made);
    }
    *out = there;
    return SDB_OK;
}

bool sdb__db_is_unused(const sdb_db *db)
{
    return sdb__snapshot_visible(db) == 0;
}

bool sdb__db_has_other_writers(sdb_db *db)
{
    return db_reads_as_guest(db) || db_is_replicated(db) ||
           (db->host && sdb__host_has_writers(db->host));
}

void sdb__db_raise_data_version(sdb_db *db)
{
    atomic_fetch_add_explicit(&db->data_version, 1, memory_order_release);
}

uint64_t sdb__db_data_version(const sdb_db *db)
{
    return atomic_load_explicit(&db->data_version, memory_order_acquire);
}
