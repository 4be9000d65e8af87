/* SPDX-License-Identifier: Apache-2.0 */
/* erasure_fixture.h: a database for the tests of secure delete, and checks of its files. */
#ifndef SDB_TESTS_INDEX_KV_ADMIN_ERASURE_FIXTURE_H
#define SDB_TESTS_INDEX_KV_ADMIN_ERASURE_FIXTURE_H

#include "index/kv/core/database.h"
#include "tests/index/kv/admin/byte_search.h"

static struct kv_folder folder;
static sdb_options options;

static inline void make_folder(void)
{
    kv_folder_make(&folder);
    options = (sdb_options){.size = sizeof options, .flags = SDB_OPEN_NO_THREADS, .page_size = 4096,
                            .cache_bytes = MIB, .durability = SDB_DURABILITY_NONE,
                            .lsm_memory_bytes = UINT64_C(256) * KIB};
}

static inline void remove_folder(void)
{
    kv_folder_remove(&folder);
}

static inline sdb_db *open_database(bool erases)
{
    sdb_db *db;

    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    if (erases) OK(sdb__erasure_acquire(db));
    return db;
}

static inline bool is_in_files(unsigned marker)
{
    read_folder(&folder);
    return folder_has_marker(marker);
}

static inline void put_marker(sdb_keyspace *keyspace, unsigned number)
{
    char marker[MARKER_SIZE + 1];

    make_marker(number, marker);
    kv_put_text(keyspace, "key", marker);
}

static inline void expect_delay(sdb_db *db, const char *cause)
{
    SAYS(sdb_checkpoint(db), SDB_BUSY, cause);
    ck_assert(is_in_files(1));
}

static inline void expect_erasure(sdb_db *db, unsigned marker)
{
    OK(sdb_checkpoint(db));
    ck_assert(!is_in_files(marker));
}

#endif
