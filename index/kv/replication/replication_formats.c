/* SPDX-License-Identifier: Apache-2.0 */
/* replication_formats.c: the format limits of a database. See index/kv/core/format_level.h. */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/extent_batch.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/value_packing.h"
#include "index/kv/replication/replication_state.h"
#include "index/kv/txn/commit.h"
#include "index/kv/writeset/spill.h"

void sdb__db_set_format_limit(sdb_db *db, enum format_readers readers,
                              const struct format_limit *limit)
{
    sdb_replication *r = atomic_load(&db->replication_memory);

    if (!r) return;
    (void)pthread_mutex_lock(&r->lock);
    r->limits[readers] = limit ? *limit : (struct format_limit){0};
    if (r->limits[readers].level < FORMAT_LEVEL_OLDEST)
        r->limits[readers].level = FORMAT_LEVEL_OLDEST;
    (void)pthread_mutex_unlock(&r->lock);
}

/* Under r->lock. */
static void lower_to(struct format_limit *lowest, const struct format_limit *limit)
{
    if (*limit->reader && limit->level < lowest->level) *lowest = *limit;
}

struct format_limit sdb__db_format_limit(sdb_db *db, enum format_readers readers)
{
    sdb_replication *r = atomic_load(&db->replication);
    struct format_limit lowest = {.level = sdb__format_level_own()};

    if (!r) return lowest;
    (void)pthread_mutex_lock(&r->lock);
    lower_to(&lowest, &r->limits[readers]);
    (void)pthread_mutex_unlock(&r->lock);
    return lowest;
}

unsigned sdb__db_format_level_in_use(const sdb_db *db)
{
    return sdb__format_level_of(atomic_load(&db->needed_features));
}

/* Under r->lock. */
static struct format_limit find_version(const sdb_replication *r)
{
    const unsigned in_use = sdb__db_format_level_in_use(r->db);
    struct format_limit version = {.level = sdb__format_level_own()};

    for (size_t i = 0; i < READERS_END && !MUTANT(format_ignores_old_reader); i++)
        lower_to(&version, &r->limits[i]);
    /* A reader below that level has stopped already, so waiting for it would protect nothing. */
    if (version.level < in_use) version.level = in_use;
    if (version.level >= sdb__format_level_own()) *version.reader = '\0';
    return version;
}

struct format_limit sdb__db_format_version(sdb_db *db)
{
    sdb_replication *r = atomic_load(&db->replication);
    struct format_limit version = {.level = sdb__format_level_own()};

    if (!r) return version;
    (void)pthread_mutex_lock(&r->lock);
    version = find_version(r);
    (void)pthread_mutex_unlock(&r->lock);
    return version;
}

static sdb_status refuse_level(unsigned level, const struct format_limit *version)
{
    return FAIL(SDB_INVALID, "this needs the storage format of sdb %s, but %s has not confirmed "
                "it: upgrade, start or remove it, and try again", sdb__format_level_release(level),
                *version->reader ? version->reader : "this server");
}

static sdb_status check_feature(sdb_db *db, sdb_replication *r, uint32_t feature, bool will_use)
{
    const unsigned level = sdb__format_level_of(feature);
    struct format_limit version;

    TRY(sdb__share_check_feature(db, feature, will_use));
    if (!r || !(feature & REPLICATED_FEATURES & ~atomic_load(&db->needed_features))) return SDB_OK;
    /* The write would fail, but the feature would stay, and be stated after a promotion. */
    if (db_is_follower(db)) return sdb__replication_refuse(db);
    (void)pthread_mutex_lock(&r->lock);
    version = find_version(r);
    if (will_use && level <= version.level) {
        const uint32_t added = feature & ~atomic_fetch_or(&db->needed_features, feature);

        if (r->role != SDB_ROLE_PRIMARY) r->proposed_features |= added;
    }
    (void)pthread_mutex_unlock(&r->lock);
    return level <= version.level ? SDB_OK : refuse_level(level, &version);
}

sdb_status sdb__db_check_feature(sdb_db *db, uint32_t feature, bool will_use)
{
    return check_feature(db, atomic_load(&db->replication), feature, will_use);
}

/*
 * A leader stores a replicated feature when it applies an entry that states it, as its
 * followers do. If it lost its term first, only its own file would have the feature, and the next
 * leader could admit a member that cannot read that file's snapshots.
 */
sdb_status sdb__db_need_feature(sdb_db *db, uint32_t feature)
{
    sdb_replication *r = db_is_guest(db) ? NULL : atomic_load(&db->replication);

    if (!feature) return SDB_OK;
    TRY(check_feature(db, r, feature, true));
    if (!r || r->role == SDB_ROLE_PRIMARY) return sdb__db_mark_feature(db, feature);
    feature &= ~(uint32_t)REPLICATED_FEATURES; /* which no entry states */
    return feature ? sdb__db_mark_feature(db, feature) : SDB_OK;
}

/* ---- compressed values -------------------------------------------------------------------- */

struct compression_search {
    sdb_db *db;
    bool is_found;
};

static sdb_status find_compressible_value(void *context, const struct kv_op *op)
{
    struct compression_search *search = context;
    struct pager *pager = search->db->pager;
    struct packing how;

    if (search->is_found || op->code != OP_PUT || op->superseded ||
        sdb__op_is_inline(sdb__pager_page_size(pager), op) ||
        !sdb__keyspace_value_packing(search->db, op->keyspace, &how) || !how.algorithm)
        return SDB_OK;
    const sdb_status status = sdb__extent_try_compression(pager, how, op->value.data,
                                                          op->value.size);

    search->is_found = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

/* A maintenance step must not wait for the checkpoint that stores a feature. */
sdb_status sdb__replication_request_compression(sdb_db *db, const struct write_set *writes)
{
    const struct spill *spill = writes->spill;
    struct compression_search search = {db, false};

    if ((atomic_load(&db->needed_features) & FEATURE_COMPRESSED_VALUES) ||
        maintenance_in_step(&db->maintenance) ||
        (spill && spill->pager == db->pager && !spill->has_raw_values))
        return SDB_OK;
    TRY(sdb__commit_each_op(writes, find_compressible_value, &search));
    return search.is_found ? sdb__db_need_feature(db, FEATURE_COMPRESSED_VALUES) : SDB_OK;
}
