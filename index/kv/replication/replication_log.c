/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_log.c: following the write-ahead log of another database.
 *
 * That log refers to keyspaces by the source's ids. Here each keyspace has its source's id as its
 * tag. An id without a keyspace is that of the source's own REPLICATION_NAME, which is skipped: its
 * id is the tag of that name.
 */
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/replication/replication_state.h"

#include <inttypes.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/lsm/lsm.h"

static int compare_ids(const void *a, const void *b)
{
    const uint32_t x = ((const struct log_keyspace *)a)->source_id;
    const uint32_t y = ((const struct log_keyspace *)b)->source_id;

    return (x > y) - (x < y);
}

static struct log_keyspace *find(const sdb_replication *r, uint32_t source_id)
{
    const struct log_keyspace key = {.source_id = source_id};

    return r->log_keyspace_count ? bsearch(&key, r->log_keyspaces, r->log_keyspace_count,
                                           sizeof key, compare_ids) : NULL;
}

static sdb_status add(sdb_replication *r, struct log_keyspace entry)
{
    size_t at = r->log_keyspace_count;

    TRY(sdb__mem_reserve(r->db->allocator, &r->log_keyspaces, &r->log_keyspace_capacity, at + 1,
                         sizeof entry));
    for (; at && r->log_keyspaces[at - 1].source_id > entry.source_id; at--)
        r->log_keyspaces[at] = r->log_keyspaces[at - 1];
    r->log_keyspaces[at] = entry;
    r->log_keyspace_count++;
    return SDB_OK;
}

static bool is_named_and_alive(const sdb_keyspace *keyspace)
{
    return keyspace->name[0] && !atomic_load(&keyspace->dropped);
}

/* The handles need no holds: only an applied commit drops one, and they are then loaded again. */
static sdb_status load_keyspaces(sdb_replication *r)
{
    sdb_keyspace *k = NULL;
    sdb_status status = SDB_OK;

    r->log_keyspace_count = 0;
    while (status == SDB_OK && (k = sdb__keyspace_hold_next(r->db, k, is_named_and_alive))) {
        uint64_t tag;

        status = sdb__tag_read(r->db, name_of(k), &tag);
        if (status == SDB_OK && tag && tag < LSM_LARGE)
            status = add(r, (struct log_keyspace){.source_id = (uint32_t)tag, .keyspace = k});
    }
    sdb__keyspace_release(k);
    TRY(status);
    r->has_log_keyspaces = true;
    return SDB_OK;
}

static sdb_status stage_make(sdb_replication *r, const struct kv_op *op)
{
    struct stage *stage = &r->arrival.stage;
    struct log_keyspace entry = {.source_id = op->keyspace};

    if (!op->keyspace || op->keyspace >= LSM_LARGE || find(r, op->keyspace))
        return FAIL(SDB_CORRUPT, "a commit of the log creates keyspace %" PRIu32 " twice",
                    op->keyspace);
    if (name_is(op->key, REPLICATION_NAME)) {
        entry.keyspace = atomic_load(&r->db->replication_keyspace);
        TRY(sdb__tag_write(r->db, &stage->tags, op->key, op->keyspace));
    } else {
        TRY(sdb__stage_make(stage, op->key, op->value, op->keyspace));
        entry.slots[0] = stage->target_count;
    }
    return add(r, entry);
}

static sdb_status stage_op(sdb_replication *r, const struct kv_op *op)
{
    struct stage *stage = &r->arrival.stage;
    struct log_keyspace *entry = find(r, op->keyspace & ~(uint32_t)LSM_LARGE);
    const bool is_large = op->keyspace & LSM_LARGE;

    if (op->superseded) return SDB_OK;
    if (op->code == OP_MAKE) return stage_make(r, op);
    if (op->code == OP_LOAD)
        return FAIL(SDB_CONFLICT, "the log has a bulk load, whose data it does not contain");
    if (entry && entry->slots[is_large])
        return sdb__stage_add(stage, entry->slots[is_large] - 1, op);
    if (!entry || !entry->keyspace)
        return FAIL(SDB_CONFLICT, "%s has diverged from the log: it has no keyspace %" PRIu32,
                    r->db->path, op->keyspace);
    if (entry->keyspace == atomic_load(&r->db->replication_keyspace)) return SDB_OK;
    TRY(sdb__stage_use(stage, name_of(entry->keyspace), is_large));
    entry->slots[is_large] = stage->target_count;
    return sdb__stage_add(stage, stage->target_count - 1, op);
}

static sdb_status stage_part(sdb_replication *r)
{
    const uint8_t *at = r->log_body.ops, *end = at + r->log_body.size;

    while (at < end) {
        struct kv_op op;
        const size_t size = sdb__op_read(at, end, &op);

        if (!size) return FAIL(SDB_CORRUPT, "a commit of the log contains an invalid operation");
        TRY(stage_op(r, &op));
        at += size;
    }
    return SDB_OK;
}

static sdb_status begin_commit(sdb_replication *r)
{
    const uint64_t commit = r->log_body.commit, applied = r->record.position.index;

    if (commit <= applied)
        return FAIL(SDB_EXISTS, "commit %" PRIu64 " has been applied already", commit);
    if (commit != applied + 1)
        return FAIL(SDB_CONFLICT, "%s is at commit %" PRIu64 " of the log, and cannot continue "
                    "with commit %" PRIu64, r->db->path, applied, commit);
    if (!r->has_log_keyspaces) TRY(load_keyspaces(r));
    for (size_t i = 0; i < r->log_keyspace_count; i++)
        r->log_keyspaces[i].slots[0] = r->log_keyspaces[i].slots[1] = 0;
    r->arrival.is_active = true;
    r->arrival.head = (struct entry_head){0};
    return SDB_OK;
}

static sdb_status end_commit(sdb_replication *r, struct waiter_list *finished)
{
    struct replication_record record = r->record;

    TRY(sdb__stage_seal(&r->arrival.stage, r->log_body.time_ms));
    record.position = (sdb_position){0, r->log_body.commit};
    record.sequence = r->log_body.commit;
    record.time_ms = r->log_body.time_ms;
    record.checksum = sdb__digest(&record.time_ms, sizeof record.time_ms, record.checksum);
    return sdb__replication_apply_stage(r, &r->arrival.stage, &record, false, finished);
}

/* The table of keyspaces is read again after a commit that has changed it, or has tried to. */
static void reset(sdb_replication *r)
{
    if (r->arrival.stage.tags.count) r->has_log_keyspaces = false;
    sdb__arrival_reset(r);
}

static sdb_status apply_part(sdb_replication *r, const struct wal_part *part,
                             struct waiter_list *finished)
{
    sdb_status status;

    if (part->first) reset(r);
    if (!part->first && !(r->arrival.is_active && r->has_log_keyspaces))
        return FAIL(SDB_INVALID, "a commit of the log must begin with its first part");
    /* A first part may hold only the head, and the rest must then point into some memory. */
    TRY(sdb__buffer_reserve(r->db->allocator, &r->log_body.room, 1));
    status = sdb__body_take(&r->log_body, part);
    if (status == SDB_CORRUPT) return FAIL(status, "a commit of the log %s", r->log_body.wrong);
    TRY(status);
    if (part->first) TRY(begin_commit(r));
    TRY(stage_part(r));
    return part->last ? end_commit(r, finished) : SDB_OK;
}

sdb_status sdb_replication_apply_log(sdb_replication *r, sdb_slice part, int is_first, int is_last)
{
    static const uint8_t nothing[1];
    const struct wal_part taken = {.bytes = part.size ? part.data : nothing, .size = part.size,
                                   .first = is_first != 0, .last = is_last != 0};
    struct waiter_list finished = {0};
    sdb_status status;

    TRY(sdb__replication_check(r));
    if (part.size && !part.data) return FAIL(SDB_INVALID, "a slice has a size but no data");
    (void)pthread_mutex_lock(&r->apply_lock);
    status = apply_part(r, &taken, &finished);
    if (status != SDB_OK || is_last) reset(r);
    (void)pthread_mutex_unlock(&r->apply_lock);
    sdb__waiters_call(r, &finished);
    return status;
}
