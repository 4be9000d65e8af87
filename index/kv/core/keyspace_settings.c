/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace_settings.c: the settings and the list of keyspaces, for logical copies. */
#include "index/kv/core/keyspace_settings.h"

#include <sdb/kinds.h>
#include <stdlib.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/dict.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/lsm/lsm.h"

/* The caller has a hold. Snapshots from before a drop still ask for the settings. */
static sdb_status describe_keyspace(const sdb_keyspace *keyspace, sdb_keyspace_stats *out_stats)
{
    sdb_db *db = keyspace->db;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    const bool is_retired = keyspace->state->is_retired || keyspace_is_tombstone(keyspace);

    (void)pthread_mutex_unlock(&db->keyspace_lock);
    if (is_retired) return sdb__keyspace_gone(keyspace);
    out_stats->compression = (sdb_compression)(keyspace->state->packing & 0xff);
    out_stats->level = keyspace->state->packing >> 8 & 0xff;
    out_stats->dictionaries = sdb__dict_count(db, keyspace->tree.id);
    if (!keyspace->lsm) return SDB_OK;
    out_stats->engine = (sdb_engine)(SDB_ENGINE_LSM + keyspace->lsm->strategy);
    out_stats->level |= keyspace->lsm->filter_prefix << 8;
    return SDB_OK;
}

sdb_status sdb__keyspace_brief(sdb_keyspace *keyspace, sdb_keyspace_stats *out_stats)
{
    *out_stats = (sdb_keyspace_stats){.size = sizeof *out_stats};
    TRY(sdb__db_alive(keyspace->db));
    if (id_is_provisional(keyspace->tree.id)) return sdb__keyspace_gone(keyspace);
    if (db_reads_as_guest(keyspace->db))
        return GUEST_ADMIN(keyspace->db, ADMIN_KEYSPACE_STAT, .keyspace = keyspace, .a = 1,
                           .result = out_stats);
    sdb__keyspace_hold(keyspace);
    const sdb_status status = describe_keyspace(keyspace, out_stats);

    sdb__keyspace_release(keyspace);
    return status;
}

sdb_status sdb_keyspace_settings(sdb_keyspace *keyspace, sdb_keyspace_options *out_options)
{
    sdb_keyspace_options options = {0};
    sdb_keyspace_stats brief;

    if (!keyspace || !out_options || out_options->size < sizeof out_options->size)
        return FAIL(SDB_INVALID, "sdb_keyspace_settings: an argument is NULL, or has no size");
    TRY(sdb__keyspace_brief(keyspace, &brief));
    options.size = out_options->size;
    options.ttl_ms = atomic_load(&keyspace->state->ttl_ms);
    options.compression = brief.compression;
    options.level = brief.level & 0xff;
    options.engine = brief.engine;
    options.filter_prefix = brief.level >> 8;
    memcpy(out_options, &options, options.size < sizeof options ? options.size : sizeof options);
    return SDB_OK;
}

static int compare_keyspace_names(const void *a, const void *b)
{
    return strcmp((*(sdb_keyspace *const *)a)->name, (*(sdb_keyspace *const *)b)->name);
}

sdb_status sdb__keyspaces_seen(const sdb_txn *txn, sdb_keyspace ***out_list, size_t *out_count)
{
    sdb_db *db = txn->db;
    sdb_keyspace **list;
    size_t count = 0;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    list = sdb__mem_zalloc(db->allocator, db->keyspace_count + 1, sizeof(sdb_keyspace *));
    for (size_t i = 0; list && i < db->keyspace_count; i++) {
        const uint64_t dropped = atomic_load(&db->keyspaces[i]->dropped);

        if (!dropped || dropped > txn->snapshot.commit) list[count++] = db->keyspaces[i];
    }
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    if (!list) return SDB_NOMEM;
    *out_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (sdb__keyspace_find_seen(txn, list[i]->name) != list[i]) continue;
        sdb__keyspace_hold(list[i]);
        list[(*out_count)++] = list[i];
    }
    qsort(list, *out_count, sizeof(sdb_keyspace *), compare_keyspace_names);
    *out_list = list;
    return SDB_OK;
}

bool sdb__keyspace_has_model(sdb_keyspace *keyspace)
{
    for (unsigned i = 0; i < KEYSPACE_COUNTERS; i++)
        if (sdb__share_counter(keyspace, i, COUNTER_ADD, 0)) return true;
    return atomic_load(&keyspace->state->attachment) != NULL;
}
