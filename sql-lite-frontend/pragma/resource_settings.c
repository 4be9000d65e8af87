/* SPDX-License-Identifier: Apache-2.0 */
/* resource_settings.c: PRAGMA cache_size, mmap_size, shrink_memory and locking_mode. */
#include "engine/base/status.h"
#include "index/kv/core/cache_size.h"
#include "index/kv/core/turns.h"
#include "sql-lite-frontend/pragma/handlers.h"
#include "sql-lite-frontend/pragma/settings.h"
#include "sql-lite-frontend/schema/session_calls.h"

/* Connections share the cache, so this only makes a request (cache_size.h). */
sdb_status sdb__session_set_cache(struct sdb_sql *sql, int place, int64_t size)
{
    const bool is_valid = size <= INT32_MAX && size >= -INT32_MAX;

    if (place < DATABASES_MOST && sql->databases[place].has_cache_request) {
        struct database *d = &sql->databases[place];
        const uint64_t bytes = !is_valid ? CACHE_DEFAULT_SIZE
                               : size    ? cache_size_bytes(size) : CACHE_BYTES_LEAST;

        TRY(sdb__cache_request(d->db, bytes));
        sdb__cache_withdraw(d->db, d->cache_bytes);
        d->cache_bytes = bytes;
    }
    sql->cache_size = is_valid ? size : 0;
    return SDB_OK;
}

sdb_status sdb__session_set_mmap(struct sdb_sql *sql, int place, uint64_t bytes)
{
    if (place == DATABASE_ANY) {
        EACH_DATABASE(i) TRY(sdb__session_set_mmap(sql, i, bytes));
        sql->mmap_bytes = bytes;
    } else if (sql->databases[place].db) {
        TRY(sdb__mmap_request(sql->databases[place].db, sql->databases[place].mmap_bytes, bytes));
        sql->databases[place].mmap_bytes = bytes;
    }
    return SDB_OK;
}

sdb_status sdb__set_mmap(struct sdb_sql *sql, const struct statement *pragma)
{
    const int place = sdb__schema_database(sql->schema, pragma->schema);
    const int64_t bytes = number_of(pragma->expr, 0);

    if (place == DATABASES_MOST) return no_database(pragma);
    return sdb__session_set_mmap(sql, place, bytes > 0 ? (uint64_t)bytes : 0);
}

struct value sdb__tell_mmap(const struct asking *a)
{
    const sdb_db *db = a->database->db;
    const uint64_t bytes = db ? sdb__mmap_granted(db, a->database->mmap_bytes) : 0;

    return value_int(bytes < INT64_MAX ? (int64_t)bytes : INT64_MAX);
}

void sdb__session_release_memory(struct sdb_sql *sql)
{
    sdb__session_calls.free_plans(sql);
    sdb__spare_blocks_release(&sql->spares, sql->allocator);
    EACH_DATABASE(i)
        if (sql->databases[i].db) sdb__cache_release(sql->databases[i].db);
}

bool sdb__locking_is_exclusive(const struct database *d)
{
    return d->is_exclusive && d->db && sdb__exclusion_is_possible(d->db);
}

void sdb__locking_set_mode(struct sdb_sql *sql, int place, bool is_exclusive)
{
    if (!sql->locking.is_used) return;
    if (place == DATABASE_ANY) sql->locking.is_exclusive = is_exclusive;
    for (int i = 0; i < DATABASES_MOST; i++) {
        struct database *d = &sql->databases[i];

        if (place != DATABASE_ANY && place != i) continue;
        d->is_exclusive = is_exclusive;
        if (is_exclusive) continue;
        sdb__exclusion_free(d->db, d->exclusion);
        d->exclusion = NULL;
    }
}
