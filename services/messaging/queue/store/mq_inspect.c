/* SPDX-License-Identifier: Apache-2.0 */
/* mq_inspect.c: scans of a queue's indexes: due messages, counts, and dead letters. */
#include <inttypes.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/model/model.h"
#include "index/model/signal_subjects.h"
#include "services/messaging/queue/store/mq.h"

enum { LANES = (SDB_MQ_PRIORITY_MAX + 1) * MQ_LANE_STATES, LANE_ENTRY_BYTES = 1 + 8 + 8 };

struct lane_entry {
    unsigned lane;
    uint64_t time_ms, id;
};

static sdb_status open_table(struct mq *mq, enum mq_table table, sdb_cursor **out_cursor)
{
    struct mq_key key;
    const sdb_range range = {.prefix = mq_key(&key, mq, table)};

    return sdb_cursor_open(mq->txn, mq->keyspace, &range, out_cursor);
}

/* Moves like sdb__mq_move. The key must have `size` bytes after the table's prefix. */
static sdb_status next_key(struct mq *mq, sdb_cursor *cursor, const sdb_slice *from, size_t size,
                           const uint8_t **out_rest)
{
    sdb_slice key;

    TRY(sdb__mq_move(mq->txn, cursor, from, &key));
    *out_rest = (const uint8_t *)key.data + mq->name_size + 2;
    return key.size == mq->name_size + 2 + size ? SDB_OK : sdb__mq_fail_damaged(mq);
}

static sdb_status next_entry(struct mq *mq, sdb_cursor *cursor, bool skips_lane,
                             struct lane_entry *entry)
{
    struct mq_key key;
    const sdb_slice from = skips_lane ? mq_lane_key(&key, mq, entry->lane + 1, 0) : (sdb_slice){0};
    const uint8_t *rest;

    TRY(next_key(mq, cursor, skips_lane ? &from : NULL, LANE_ENTRY_BYTES, &rest));
    *entry = (struct lane_entry){rest[0], __builtin_bswap64(get_u64(rest + 1)),
                                 __builtin_bswap64(get_u64(rest + 9))};
    return entry->lane < LANES ? SDB_OK : sdb__mq_fail_damaged(mq);
}

static uint64_t lane_time_ms(const struct mq *mq, unsigned lane)
{
    return mq_time_ms(mq, SDB_MQ_LEASED - lane % MQ_LANE_STATES);
}

/* For an entry that is not due. */
static uint64_t wait_for_entry_ms(const struct mq *mq, const struct lane_entry *entry)
{
    if (entry->lane % MQ_LANE_STATES) return entry->time_ms - mq->now_ms;
    const uint64_t wait_ms = sdb__expiry_remaining_ms(&mq->db->expiry, entry->time_ms);

    return wait_ms ? wait_ms : 1;
}

sdb_status sdb__mq_find_due(struct mq *mq, void *due)
{
    struct mq_due *found = due;
    struct lane_entry entry = {0};
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;
    bool is_due = true;

    found->count = 0;
    found->wait_ms = UINT64_MAX;
    TRY(open_table(mq, MQ_LANES, &cursor));
    while (found->count < found->max &&
           (status = next_entry(mq, cursor, !is_due, &entry)) == SDB_OK) {
        is_due = entry.time_ms <= lane_time_ms(mq, entry.lane);
        if (is_due) {
            if (found->ids) found->ids[found->count] = entry.id;
            found->count++;
        } else {
            const uint64_t wait_ms = wait_for_entry_ms(mq, &entry);

            if (wait_ms < found->wait_ms) found->wait_ms = wait_ms;
        }
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- counts ------------------------------------------------------------------------------- */

struct counter {
    struct mq *mq;
    uint64_t exact_limit;
    sdb_mq_info *info;
};

static sdb_status count_range(const struct counter *counter, sdb_range range, uint64_t *total)
{
    const struct mq *mq = counter->mq;
    uint64_t count = 0, estimate = 0;
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice key;

    TRY(sdb_cursor_open(mq->txn, mq->keyspace, &range, &cursor));
    while ((status = sdb__mq_move(mq->txn, cursor, NULL, &key)) == SDB_OK &&
           ++count <= counter->exact_limit)
        continue;
    sdb_cursor_close(cursor);
    if (status == SDB_OK) {
        counter->info->is_estimate = 1;
        status = sdb_count_approx(mq->keyspace, &range, &estimate);
    }
    *total += estimate > count ? estimate : count;
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status count_lane(const struct counter *counter, unsigned lane)
{
    const struct mq *mq = counter->mq;
    struct mq_key key;
    const sdb_slice later = mq_lane_key(&key, mq, lane, lane_time_ms(mq, lane) + 1);
    const sdb_slice prefix = {later.data, later.size - sizeof mq->now_ms};
    sdb_mq_info *info = counter->info;

    TRY(count_range(counter, (sdb_range){prefix, NULL, &later}, &info->ready));
    return count_range(counter, (sdb_range){prefix, &later, NULL},
                       lane % MQ_LANE_STATES ? &info->delayed : &info->leased);
}

sdb_status sdb__mq_count(struct mq *mq, uint64_t exact_limit, sdb_mq_info *out_info)
{
    const struct counter counter = {mq, exact_limit, out_info};
    struct lane_entry entry = {0};
    struct mq_key key;
    sdb_cursor *cursor;
    sdb_status status;

    *out_info = (sdb_mq_info){.name = mq->name, .options = &mq->options};
    TRY(open_table(mq, MQ_LANES, &cursor));
    status = next_entry(mq, cursor, false, &entry);
    while (status == SDB_OK && (status = count_lane(&counter, entry.lane)) == SDB_OK)
        status = next_entry(mq, cursor, true, &entry);
    sdb_cursor_close(cursor);
    if (status != SDB_END) return status;
    return count_range(&counter, (sdb_range){.prefix = mq_key(&key, mq, MQ_DEAD)}, &out_info->dead);
}

/* ---- messages by id ----------------------------------------------------------------------- */

sdb_status sdb__mq_find_last(struct mq *mq, void *out_id)
{
    sdb_cursor *cursor;
    sdb_status status;
    unsigned tracking;
    sdb_slice key;

    TRY(open_table(mq, MQ_RECORDS, &cursor));
    tracking = sdb__model_untracked_begin(mq->txn);
    status = sdb_cursor_last(cursor, &key, NULL);
    sdb__model_untracked_end(mq->txn, tracking);
    if (status == SDB_OK && key.size != mq->name_size + 2 + 8) status = sdb__mq_fail_damaged(mq);
    if (status == SDB_OK)
        *(uint64_t *)out_id = __builtin_bswap64(get_u64((const uint8_t *)key.data + key.size - 8));
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* Replaces *record with the message of the table that has the next higher id. */
static sdb_status next_record(struct mq *mq, enum mq_table table, struct mq_record *record)
{
    struct mq_key key;
    const uint8_t *rest;
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice from;

    if (record->id == UINT64_MAX) return SDB_END;
    (void)mq_key(&key, mq, table);
    from = mq_key_add_number(&key, record->id + 1);
    TRY(open_table(mq, table, &cursor));
    status = next_key(mq, cursor, &from, sizeof record->id, &rest);
    if (status == SDB_OK) status = sdb__mq_load(mq, __builtin_bswap64(get_u64(rest)), record);
    sdb_cursor_close(cursor);
    return status == SDB_NOTFOUND ? sdb__mq_fail_damaged(mq) : status;
}

sdb_status sdb__mq_peek(struct mq *mq, unsigned flags, uint64_t after_id, size_t max,
                        sdb_mq_batch *batch)
{
    struct mq_record record = {.id = after_id};
    sdb_status status = SDB_OK;

    while (status == SDB_OK && batch->count < max && batch->bytes < SDB_MQ_BATCH_BYTES) {
        status = next_record(mq, flags & SDB_MQ_DEAD_ONLY ? MQ_DEAD : MQ_RECORDS, &record);
        if (mq_is_outbox(mq->name)) record.body.size = 0; /* it may hold a service's secrets */
        if (status == SDB_OK) status = sdb__mq_batch_add(mq, &record, false, batch);
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status redrive_record(struct mq *mq, struct mq_record *record, uint64_t *count)
{
    if (record->state != SDB_MQ_DEAD)
        return FAIL(SDB_NOTFOUND, "message %" PRIu64 " is not a dead letter", record->id);
    TRY(sdb__mq_unlink(mq, record));
    record->state = SDB_MQ_READY;
    record->attempts = record->expires_ms = 0;
    record->visible_ms = mq->now_ms;
    ++*count;
    TRY(sdb__signal_subject_on_commit(mq->txn, MQ_KEYSPACE, mq->name));
    return sdb__mq_store(mq, record);
}

sdb_status sdb__mq_redrive(struct mq *mq, uint64_t id, uint64_t max, uint64_t *out_count)
{
    struct mq_record record = {0};
    sdb_status status = SDB_OK;

    *out_count = 0;
    if (id) {
        TRY(sdb__mq_load(mq, id, &record));
        return redrive_record(mq, &record, out_count);
    }
    while (*out_count < max && (status = next_record(mq, MQ_DEAD, &record)) == SDB_OK)
        TRY(redrive_record(mq, &record, out_count));
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__mq_delete(struct mq *mq, void *id)
{
    struct mq_record record;

    TRY(sdb__mq_load(mq, *(const uint64_t *)id, &record));
    if (mq_is_outbox(mq->name) && record.state != SDB_MQ_DEAD)
        return FAIL(SDB_INVALID, "only dead letters can be deleted from the outbox");
    return sdb__mq_remove(mq, &record);
}

sdb_status sdb__mq_purge(struct mq *mq, unsigned flags)
{
    struct mq_key key;
    const sdb_slice first = mq_key(&key, mq, MQ_LANES); /* the records and dead letters follow */
    const sdb_range all = {{mq->name, mq->name_size + 1}, &first, NULL};
    struct mq_record record = {0};
    sdb_status status;

    if (!(flags & SDB_MQ_DEAD_ONLY)) {
        TRY(sdb_del_range(mq->txn, mq->keyspace, &all));
        status = sdb_del(mq->txn, mq->keyspace, mq_epoch_key(&key, mq));
        return status == SDB_NOTFOUND ? SDB_OK : status;
    }
    while ((status = next_record(mq, MQ_DEAD, &record)) == SDB_OK) TRY(sdb__mq_remove(mq, &record));
    return status == SDB_END ? SDB_OK : status;
}
