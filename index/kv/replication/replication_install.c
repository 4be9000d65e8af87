/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_install.c: giving an open database the content of a backup.
 *
 * Both are scanned side by side, and the differences become one ordinary commit, which may spill.
 * Atomicity, open readers, keyspace handles, guests and change streams then need nothing special.
 * A keyspace is dropped and created again only if its tag or its options differ.
 */
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/replication/replication_state.h"

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/packing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/read.h"
#include "index/kv/read/scan.h"
#include "index/kv/txn/commit.h"

enum { SOURCE_CACHE_BYTES = 16 * 1024 * 1024, READER_POLL_NS = 1000000 };

struct install {
    sdb_replication *r;
    sdb_db *source;
    bool follows_log;
    struct stage *stage;
    struct snapshot own_snapshot, source_snapshot; /* both see expired values too */
};

sdb_status sdb__replication_open_backup(sdb_db *db, const char *path, sdb_db **out_source)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.flags = SDB_OPEN_READONLY | SDB_OPEN_MUST_EXIST | SDB_OPEN_NO_THREADS;
    options.allocator = db->allocator;
    options.backend = SDB_BACKEND_POSIX;
    options.encryption_key = db->options.encryption_key;
    options.cache_bytes = db->options.cache_bytes < SOURCE_CACHE_BYTES ? db->options.cache_bytes
                                                                       : SOURCE_CACHE_BYTES;
    return db->owns_io ? sdb_open(path, &options, out_source)
                       : sdb__db_open(db->io, path, &options, out_source);
}

/* ---- entries ------------------------------------------------------------------------------ */

struct side {
    sdb_keyspace *keyspace;
    struct scan scan;
    struct gaps *gaps;
    struct buffer large;
    sdb_status status; /* SDB_END after the last entry */
};

static void open_side(struct side *side, sdb_keyspace *keyspace, const struct snapshot *snapshot)
{
    *side = (struct side){.keyspace = keyspace, .status = SDB_END};
    if (!keyspace) return;
    sdb__scan_init(&side->scan, keyspace, snapshot);
    side->scan.gaps = &side->gaps;
    side->status = sdb__scan_seek(&side->scan, (struct bytes){NULL, 0}, false);
}

static void close_side(struct side *side)
{
    if (!side->keyspace) return;
    sdb__scan_done(&side->scan);
    sdb__gaps_clear(&side->gaps);
    sdb__buffer_done(side->keyspace->db->allocator, &side->large);
}

/* The side's entry as a put. SDB_NOTFOUND: compaction has just removed it as expired. */
static sdb_status read_side(struct side *side, struct kv_op *out)
{
    *out = (struct kv_op){.code = OP_PUT, .key = {side->scan.key.data, side->scan.key.size}};
    if (atomic_load(&side->keyspace->state->expiring))
        TRY(sdb__read_entry(side->keyspace, out->key, side->scan.snapshot, 0, NULL, &out->time));
    return sdb__scan_value(&side->scan, &side->large, &out->value);
}

/* `own` is NULL if this database lacks the key. */
static sdb_status copy_entry(struct stage *stage, struct side *source, struct side *own)
{
    struct kv_op wanted, present;
    sdb_status status = read_side(source, &wanted);

    if (status == SDB_NOTFOUND) return FAIL(SDB_CORRUPT, "the snapshot's keys are out of order");
    TRY(status);
    status = own ? read_side(own, &present) : SDB_NOTFOUND;
    if (status == SDB_OK && present.time == wanted.time &&
        compare_keys(present.value, wanted.value) == 0)
        return SDB_OK;
    return status < SDB_OK ? status : sdb__stage_add(stage, stage->target_count - 1, &wanted);
}

static sdb_status compare_sides(struct stage *stage, struct side *source, struct side *own)
{
    while (source->status >= SDB_OK && own->status >= SDB_OK) {
        const struct bytes own_key = {own->scan.key.data, own->scan.key.size};
        int order;

        if (source->status != SDB_OK && own->status != SDB_OK) return SDB_OK;
        if (source->status != SDB_OK || own->status != SDB_OK)
            order = source->status == SDB_OK ? -1 : 1;
        else
            order = compare_bytes(source->scan.key.data, source->scan.key.size, own_key.data,
                                  own_key.size);
        if (order <= 0)
            TRY(copy_entry(stage, source, order == 0 ? own : NULL));
        else if (!MUTANT(install_keeps_extra_keys))
            TRY(sdb__stage_add(stage, stage->target_count - 1,
                               &(struct kv_op){.code = OP_DEL, .key = own_key}));
        if (order <= 0) source->status = sdb__scan_next(&source->scan);
        if (order >= 0 && source->status >= SDB_OK) own->status = sdb__scan_next(&own->scan);
    }
    return source->status < SDB_OK ? source->status : own->status;
}

/* Stages the differences for the last slot. `own` is NULL if that is a new keyspace. */
static sdb_status copy_entries(struct install *in, sdb_keyspace *source, sdb_keyspace *own)
{
    struct side sides[2];
    sdb_status status;

    open_side(&sides[0], source, &in->source_snapshot);
    open_side(&sides[1], own, &in->own_snapshot);
    status = compare_sides(in->stage, &sides[0], &sides[1]);
    close_side(&sides[0]);
    close_side(&sides[1]);
    return status;
}

/* ---- keyspaces ---------------------------------------------------------------------------- */

static bool is_content(const sdb_keyspace *keyspace)
{
    return keyspace->name[0] && !atomic_load(&keyspace->dropped) &&
           keyspace != atomic_load(&keyspace->db->replication_keyspace);
}

static uint32_t options_of(const sdb_keyspace *keyspace, bool with_strategy)
{
    const struct lsm *lsm = keyspace->lsm;

    if (!lsm) return keyspace->state->packing;
    return keyspace->state->packing | lsm->filter_prefix << PACKING_PREFIX |
           ((uint32_t)SDB_ENGINE_LSM + (with_strategy ? lsm->strategy : 0)) << PACKING_ENGINE;
}

static sdb_status drop(struct stage *stage, const sdb_keyspace *own)
{
    TRY(sdb__stage_use(stage, name_of(own), false));
    return sdb__stage_add(stage, stage->target_count - 1, &(struct kv_op){.code = OP_DROP});
}

static sdb_status set(struct stage *stage, enum op_code code, uint64_t value)
{
    return sdb__stage_add(stage, stage->target_count - 1,
                          &(struct kv_op){.code = code, .time = value});
}

static sdb_status copy_keyspace(struct install *in, sdb_keyspace *source)
{
    const struct bytes name = name_of(source);
    sdb_keyspace *own = sdb__stage_find(in->r->db, name);
    uint64_t tag = source->tree.id, own_tag = 0;
    uint8_t options[PACKING_SIZE];

    if (!in->follows_log) TRY(sdb__tag_read(in->source, name, &tag));
    if (own) TRY(sdb__tag_read(in->r->db, name, &own_tag));
    if (own && keyspace_is_internal(own)) {
        TRY(sdb__tag_write(in->r->db, &in->stage->tags, name, tag));
    } else if (own && (tag != own_tag || options_of(own, false) != options_of(source, false))) {
        TRY(drop(in->stage, own));
        own = NULL;
    }
    put_u32(options, options_of(source, true));
    TRY(own ? sdb__stage_use(in->stage, name, false)
            : sdb__stage_make(in->stage, name, (struct bytes){options, sizeof options}, tag));
    if (own && own->lsm && source->lsm && own->lsm->strategy != source->lsm->strategy)
        TRY(set(in->stage, OP_STRATEGY, source->lsm->strategy));
    if (atomic_load(&source->state->ttl_ms) != (own ? atomic_load(&own->state->ttl_ms) : 0))
        TRY(set(in->stage, OP_TTL, atomic_load(&source->state->ttl_ms)));
    return copy_entries(in, source, own);
}

/* Internal keyspaces cannot be dropped. A commit that creates one again only stores its tag. */
static sdb_status copy_keyspaces(struct install *in)
{
    sdb_db *db = in->r->db;
    const sdb_keyspace *state = atomic_load(&in->source->replication_keyspace);
    sdb_keyspace *prepared = atomic_load(&db->prepared.keyspace), *own = NULL;
    sdb_status status = SDB_OK;

    if (prepared && !atomic_load(&in->source->prepared.keyspace)) {
        TRY(sdb__stage_use(in->stage, name_of(prepared), false));
        TRY(copy_entries(in, NULL, prepared));
    }
    while (status == SDB_OK && (own = sdb__keyspace_hold_next(db, own, is_content)) != NULL)
        if (!keyspace_is_internal(own) && !sdb__stage_find(in->source, name_of(own)))
            status = drop(in->stage, own);
    sdb__keyspace_release(own);
    TRY(status);
    for (size_t i = 0; i < in->source->keyspace_count; i++)
        if (is_content(in->source->keyspaces[i]))
            TRY(copy_keyspace(in, in->source->keyspaces[i]));
    return sdb__tag_write(db, &in->stage->tags, name_of(atomic_load(&db->replication_keyspace)),
                          state && in->follows_log ? state->tree.id : 0);
}

/* ---- the commit --------------------------------------------------------------------------- */

static sdb_status read_record(const struct install *in, struct replication_record *out)
{
    const uint64_t commit = in->source->last_commit;
    const sdb_status status = in->follows_log ? SDB_OK : sdb__record_load(in->source, out);

    if (status == SDB_NOTFOUND || (status == SDB_OK && !in->follows_log &&
                                   out->local_commit != commit))
        return FAIL(SDB_INVALID, "%s is not a snapshot of a replicated database", in->source->path);
    TRY(status);
    if (in->follows_log)
        *out = (struct replication_record){
            .position = {0, commit}, .sequence = commit, .checksum = sdb__random_seed() | 1,
            .time_ms = sdb__pager_superblock(in->source->pager)->written_ms};
    out->flags = RECORD_PROTECTED;
    memcpy(out->label, in->r->record.label, LABEL_BYTES);
    return SDB_OK;
}

/* Without readers the commit needs no old versions, so it waits a while for a gap between them. */
static sdb_status commit(struct install *in, const struct replication_record *record,
                         struct waiter_list *finished)
{
    const uint64_t deadline_ns = sdb__replication_deadline(in->r);
    sdb_db *db = in->r->db;
    sdb_status status;

    sdb__commit_lock(db);
    sdb__pending_finish_all(in->r, SDB_IN_DOUBT, "this member was given a snapshot", finished);
    (void)pthread_mutex_unlock(&db->commit_lock);
    sdb__replication_new_epoch(db);
    do {
        status = sdb__replication_apply_stage(in->r, in->stage, record, false, finished);
        while (status == SDB_LIMIT && db->has_workers && atomic_load(&db->snapshot_count) &&
               sdb__clock_now_ns() < deadline_ns)
            sdb__clock_sleep_ns(READER_POLL_NS);
    } while (status == SDB_LIMIT && db->has_workers && sdb__clock_now_ns() < deadline_ns);
    TRY(status);
    sdb__replication_new_epoch(db);
    return sdb_sync(db);
}

static sdb_status install(struct install *in, struct waiter_list *finished)
{
    sdb_replication *r = in->r;
    const uint32_t features = sdb__pager_superblock(in->source->pager)->features;
    struct replication_record record;
    sdb_status status;

    if (!db_is_follower(r->db))
        return FAIL(SDB_INVALID, "only a follower can install a snapshot");
    TRY(read_record(in, &record));
    TRY(db_may_commit(r->db));
    TRY(sdb__commit_admit(r->db));
    sdb__snapshot_open(r->db, &in->own_snapshot);
    in->own_snapshot.now_ms = 0;
    in->source_snapshot = (struct snapshot){.commit = in->source->last_commit};
    status = copy_keyspaces(in);
    sdb__snapshot_close(r->db, &in->own_snapshot);
    TRY(status);
    if (r->arrival.stage.joined) sdb__arrival_reset(r);
    sdb__join_reset(&r->joined);
    TRY(sdb__pieces_clear(in->stage));
    if (!in->follows_log) TRY(sdb__pieces_copy(in->stage, in->source));
    TRY(sdb__stage_seal(in->stage, 0));
    TRY(sdb__replication_need_features(r, features & REPLICATED_FEATURES));
    TRY(commit(in, &record, finished));
    sdb__replication_announce(
        r, record.position,
        &(struct entry_head){.flags = ENTRY_FIRST | ENTRY_LAST, .sequence = record.sequence,
                             .checksum = record.checksum, .time_ms = record.time_ms},
        (sdb_slice){NULL, 0});
    return SDB_OK;
}

sdb_status sdb_replication_install(sdb_replication *r, const char *path, unsigned flags)
{
    struct install in = {.r = r, .follows_log = flags & SDB_INSTALL_LOG};
    struct waiter_list finished = {0};
    struct stage stage;
    sdb_status status;

    TRY(sdb__replication_check(r));
    if (!path || (flags & ~(unsigned)SDB_INSTALL_LOG))
        return FAIL(SDB_INVALID, "sdb_replication_install: the path is NULL, or a flag is unknown");
    TRY(sdb__replication_open_backup(r->db, path, &in.source));
    sdb__stage_init(&stage, r->db);
    stage.is_snapshot = true;
    in.stage = &stage;
    (void)pthread_mutex_lock(&r->apply_lock);
    status = install(&in, &finished);
    if (status == SDB_OK) {
        sdb__arrival_reset(r);
        r->has_log_keyspaces = false;
    }
    (void)pthread_mutex_unlock(&r->apply_lock);
    sdb__stage_done(&stage);
    ASIDE(sdb_close(in.source));
    sdb__waiters_call(r, &finished);
    return status;
}
