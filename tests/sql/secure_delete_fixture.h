/* SPDX-License-Identifier: Apache-2.0 */
/* secure_delete_fixture.h: a connection for the tests of PRAGMA secure_delete. */
#ifndef SDB_TESTS_SQL_SECURE_DELETE_FIXTURE_H
#define SDB_TESTS_SQL_SECURE_DELETE_FIXTURE_H

#include "engine/base/clock.h"
#include "index/kv/core/database.h"
#include "tests/index/kv/admin/byte_search.h"
#include "tests/sql/sql_fixture.h"

static struct kv_folder folder;
static sdb_db *db;
static sdb_sql *sql;

static inline void open_connection(void)
{
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_NO_THREADS,
                                 .page_size = 4096, .durability = SDB_DURABILITY_NONE,
                                 .txn_memory_bytes = MIB};

    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
}

static inline void close_connection(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

static inline void begin_case(void)
{
    kv_folder_make(&folder);
    open_connection();
}

static inline void end_case(void)
{
    close_connection();
    kv_folder_remove(&folder);
}

/* As if the last erasure had been long ago. */
static inline void make_erasure_due(sdb_db *engine)
{
    engine->erasure.schedule.duration_ns = 0;
    engine->erasure.schedule.ended_ns -= 60 * SDB_SECOND_NS;
}

#endif
