/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_admin.c: the calls that the owner runs as a whole for a guest.
 *
 * None of them names a file, so a guest cannot make the owner use its rights on another one.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/commit_request.h"
#include "index/kv/core/format_level.h"
#include "index/kv/core/keyspace_settings.h"
#include "index/kv/core/packing.h"
#include "index/kv/core/replicating.h"
#include "index/kv/share/share_host.h"

static const struct {
    bool only_reads;
    size_t result_size;
} admin_ops[ADMIN_OPS] = {
    [ADMIN_SYNC] = {true, 0},
    [ADMIN_STAT] = {true, sizeof(sdb_stats)},
    [ADMIN_CONTENT_PAGES] = {true, sizeof(uint64_t)},
    [ADMIN_NEED_FEATURE] = {false, sizeof(uint64_t)},
    [ADMIN_NEXT_SCHEMA] = {false, sizeof(uint64_t)},
    [ADMIN_EXPIRE] = {false, sizeof(uint64_t)},
    [ADMIN_SNAPSHOT_NEXT] = {true, sizeof(sdb_snapshot_info)},
    [ADMIN_PREPARED_NEXT] = {true, sizeof(sdb_prepared_info)},
    [ADMIN_LOG_STATE] = {true, sizeof(struct log_state)},
    [ADMIN_KEYSPACE_STAT] = {true, sizeof(sdb_keyspace_stats)},
    [ADMIN_LEVEL] = {true, sizeof(sdb_level)},
    [ADMIN_TRAIN] = {false, sizeof(sdb_train_result)},
    [ADMIN_SURVEY] = {true, sizeof(struct page_survey)},
    [ADMIN_ERASE] = {false, sizeof(uint64_t)},
};

size_t sdb__admin_result_size(enum admin_op op)
{
    return admin_ops[op].result_size;
}

static int stops(void *context, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return sdb__request_is_abandoned(context);
}

static sdb_status make_keyspace(sdb_db *db, const struct admin *call)
{
    sdb_keyspace *keyspace;

    if (call->a > UINT32_MAX || !sdb__packing_is_known((uint32_t)call->a)) return sdb__wire_fail();
    TRY(sdb__keyspace_create_held(db, call->name, (uint32_t)call->a, call->b, call->durability,
                                  &keyspace));
    sdb__keyspace_release(keyspace);
    return SDB_OK;
}

/*
 * A stopped owner's last sync may have failed, and another one would then succeed without writing.
 * The refusal makes a writable guest wait for that owner, or for the next (guest_bypass.c).
 */
static sdb_status sync_for_guest(const struct host *host)
{
    if (host->ignored_token && !host->member->db->readonly)
        return FAIL(SDB_READONLY, "only the owner of %s can sync its log", host->db->path);
    return sdb_sync(host->db);
}

static bool file_has_feature(sdb_db *db, uint32_t feature)
{
    struct superblock superblock;

    sdb__pager_pin(db->pager, &superblock);
    sdb__pager_unpin(db->pager);
    return !(feature & ~superblock.features);
}

/*
 * A leader forgets a feature that no entry has stated when its term or its process ends. A guest's
 * batch outlasts both, so an empty commit states the feature first.
 */
static sdb_status grant_feature(sdb_db *db, uint32_t feature)
{
    struct write_set empty;

    TRY(sdb__db_need_feature(db, feature));
    if (!db_is_replicated(db) || file_has_feature(db, feature)) return SDB_OK;
    sdb__writes_init(&empty, db->allocator, false);
    const sdb_status status = sdb__commit(db, &empty, NULL, NULL, SDB_DURABILITY_NONE);

    sdb__writes_done(&empty);
    if (status != SDB_IN_DOUBT) TRY(status); /* no data of the guest is in doubt */
    if (file_has_feature(db, feature)) return SDB_OK;
    return FAIL(SDB_BUSY, "not committed: this needs a new storage format, which a majority of the "
                          "members has not stored yet; try again");
}

static sdb_status run_on_database(struct request *r, const struct admin *call,
                                  union admin_result *result)
{
    enum erasure_delay delay; /* of an erasure that this guest has not asked for */
    sdb_db *db = r->db;

    switch (call->op) {
    case ADMIN_SYNC: return sync_for_guest(r->session->host);
    case ADMIN_CHECKPOINT:
        return db->readonly ? sdb_checkpoint(db) : sdb__erasure_checkpoint(db, &delay);
    case ADMIN_ERASE:
        if (call->a > RUN_PENDING) return sdb__wire_fail();
        return sdb__erasure_serve(db, (enum erasure_run)call->a, call->b != 0, &result->number);
    case ADMIN_STAT: return sdb_stat(db, &result->stats);
    case ADMIN_CONTENT_PAGES: result->number = sdb__db_content_pages(db, call->a); return SDB_OK;
    case ADMIN_TIDY: return sdb__db_tidy(db);
    case ADMIN_NEED_FEATURE:
        if (call->a & ADMIN_FEATURE_QUERY) {
            result->number = call->a & ~(ADMIN_FEATURE_QUERY | SUPERBLOCK_FEATURES) ||
                             !sdb__db_may_use_feature(db, (uint32_t)call->a);
            return SDB_OK;
        }
        if (call->a % FEATURE_SQL_KEYS) return sdb__wire_fail(); /* those are the engine's */
        return call->a & ~(uint64_t)SUPERBLOCK_FEATURES
                   ? FAIL(SDB_INVALID, "the process that owns %s runs an older version of sdb, "
                          "which lacks a feature that this statement needs", db->path)
                   : grant_feature(db, (uint32_t)call->a);
    case ADMIN_NEXT_SCHEMA:
        if (call->a >= INT64_MAX) return sdb__wire_fail();
        result->number = sdb__db_next_schema(db, call->a);
        return SDB_OK;
    case ADMIN_VACUUM: return sdb_vacuum(db, (unsigned)call->a, stops, r);
    case ADMIN_EXPIRE: return sdb_expire(db, call->a, &result->number);
    case ADMIN_SNAPSHOT_MAKE: return sdb_snapshot_make(db, call->name);
    case ADMIN_SNAPSHOT_DROP: return sdb_snapshot_drop(db, call->name);
    case ADMIN_SNAPSHOT_NEXT: return sdb_snapshot_next(db, call->name, &result->snapshot);
    case ADMIN_PREPARED_NEXT: return sdb_prepared_next(db, call->name, &result->prepared);
    case ADMIN_LOG_STATE:
        TRY(sdb__log_state(db, call->a != 0, &result->log));
        /* A stream that begins at the end of the log must find that end under the next owner. */
        return call->a ? SDB_OK : sdb__host_flush_log(db);
    default: return make_keyspace(db, call);
    }
}

/* This owner may not know which keyspaces were changed before it recovered the file. */
static sdb_status drop_for_guest(sdb_keyspace *keyspace, uint64_t seen_commit,
                                 sdb_durability durability)
{
    if (seen_commit < keyspace->db->host->recovered_commit && !MUTANT(drop_trusts_earlier_owner))
        return FAIL(SDB_BUSY, "keyspace \"%s\" was not dropped: another transaction may have "
                    "written to it before the file changed its owner", keyspace->name);
    return sdb__keyspace_drop_unchanged(keyspace, seen_commit, durability);
}

static sdb_status run_on_keyspace(struct request *r, const struct admin *call, uint64_t id,
                                  union admin_result *result)
{
    sdb_keyspace *keyspace;

    TRY(sdb__request_find(r, id, &keyspace));
    switch (call->op) {
    case ADMIN_DROP: return drop_for_guest(keyspace, call->a - 1, call->durability);
    case ADMIN_SET_TTL: return sdb_keyspace_set_ttl(keyspace, call->a);
    case ADMIN_SET_ENGINE: return sdb_keyspace_set_engine(keyspace, (sdb_engine)(call->a & 0xff));
    case ADMIN_KEYSPACE_STAT:
        return call->a ? sdb__keyspace_brief(keyspace, &result->keyspace)
                       : sdb_keyspace_stat(keyspace, &result->keyspace);
    case ADMIN_LEVEL: return sdb_keyspace_level(keyspace, (unsigned)call->a, &result->level);
    case ADMIN_SURVEY:
        return sdb__keyspace_survey(keyspace, call->a, call->name ? call->name : "",
                                    (unsigned)call->b, &result->page);
    case ADMIN_COMPACT: return sdb_compact(keyspace, (unsigned)call->a, stops, r);
    default:
        return sdb_keyspace_train(keyspace, (size_t)call->a, (unsigned)call->b, stops, r,
                                  &result->train);
    }
}

sdb_status sdb__serve_admin(struct request *r)
{
    struct admin call = {.op = (enum admin_op)sdb__wire_get(&r->in, ADMIN_OPS - 1)};
    const uint64_t id = sdb__wire_get(&r->in, UINT32_MAX);
    const bool has_name = sdb__wire_get(&r->in, 1);
    const struct bytes name = sdb__wire_get_bytes(&r->in, ADMIN_NAME_MAX);
    const size_t size = admin_ops[call.op].result_size;
    char text[ADMIN_NAME_MAX + 1] = {0};
    union admin_result result;
    sdb_status status;

    call.a = sdb__wire_get(&r->in, UINT64_MAX);
    call.b = sdb__wire_get(&r->in, UINT64_MAX);
    call.durability = (sdb_durability)sdb__wire_get(&r->in, SDB_DURABILITY_NONE);
    TRY(sdb__wire_finish(&r->in));
    if (!admin_ops[call.op].only_reads && !r->session->may_write)
        return FAIL(SDB_READONLY, "%s is open read-only", r->db->path);
    sdb__host_drop_orphans(r->session->host, ORPHANS_ENDED);
    memcpy(text, name.data, name.size);
    call.name = has_name ? text : NULL;
    memset(&result, 0, sizeof result);
    if (size > sizeof result.number) result.size = size;
    status = call.op >= ADMIN_DROP && call.op != ADMIN_ERASE
                 ? run_on_keyspace(r, &call, id, &result) : run_on_database(r, &call, &result);
    r->is_deferred = status == SDB_CANCELLED; /* the next owner continues the work */
    sdb__wire_raw(r->out, &result, size);
    return status;
}

/* For a backup or a check, so a guest that only reads may ask for it. */
sdb_status sdb__serve_flush(struct request *r)
{
    TRY(sdb__wire_finish(&r->in));
    /* The guest reads the file, which lacks a recovery that is only in this process's memory. */
    if (db_is_deferred(r->db) && !MUTANT(guest_reads_the_file_before_recovery))
        TRY(sdb__recover_store(r->db));
    return sdb__db_checkpoint(r->db, false);
}
