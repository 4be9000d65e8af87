/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_instances.c: loads and saves sagas, and hands their attempts to executors.
 *
 * Every change of a saga writes its record, so concurrent changes conflict. An active saga has
 * exactly one queue entry. During an attempt, the entry's due time is the end of the lease.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/messaging/saga/store/saga_store.h"

static const sdb_slice no_value = {"", 0};

/* Notes the index entries that belong to the saga's current state. */
static void note_indexes(struct stored_saga *stored)
{
    const sdb_saga_info *info = &stored->saga.info;
    const bool is_http = saga_current_step(&stored->saga)->kind == SAGA_HTTP;
    struct saga_key *key = &stored->queue_key, record;

    stored->stored_state = info->state;
    key->size = 0;
    if (!saga_is_active(&stored->saga)) return;
    (void)sdb__saga_key(&record, SAGA_SAGAS, info->type, info->id);
    (void)sdb__saga_key(key, SAGA_QUEUES, is_http ? SAGA_HTTP_QUEUE : info->type, "");
    (void)sdb__saga_key_add_number(key, info->due_ms);
    (void)sdb__saga_key_add(key, (sdb_slice){record.bytes + 1, record.size - 1});
}

void sdb__saga_release(struct stored_saga *stored)
{
    if (!stored) return;
    sdb__buffer_done(stored->allocator, &stored->record);
    sdb__mem_free(stored->allocator, stored);
}

sdb_status sdb__saga_load_path(struct saga_store *store, const char *path,
                               struct stored_saga **out_saga)
{
    struct stored_saga *stored = sdb__mem_zalloc(store->allocator, 1, sizeof *stored);
    struct saga_key key;
    sdb_status status;

    if (!stored) return SDB_NOMEM;
    stored->allocator = store->allocator;
    status = sdb__saga_read(store, sdb__saga_key(&key, SAGA_SAGAS, path, NULL), SAGA_RECORD_SAGA,
                            &stored->record, &stored->saga);
    if (status != SDB_OK) {
        sdb__saga_release(stored);
        if (status == SDB_NOTFOUND) (void)FAIL(status, "there is no saga %s", path);
        return status;
    }
    note_indexes(stored);
    *out_saga = stored;
    return SDB_OK;
}

sdb_status sdb__saga_load(struct saga_store *store, const char *type, const char *id,
                          struct stored_saga **out_saga)
{
    struct saga_key key;

    TRY(sdb__saga_check_name("a saga type", type));
    TRY(sdb__saga_check_name("a saga id", id));
    (void)sdb__saga_key(&key, SAGA_SAGAS, type, id);
    return sdb__saga_load_path(store, key.bytes + 1, out_saga);
}

static sdb_status change_state(struct saga_store *store, const struct saga *saga,
                               sdb_saga_state previous, uint64_t expiry_ms)
{
    const sdb_saga_info *info = &saga->info;
    sdb_saga_event event = {.topic = "", .id = info->id, .data = info->input};
    struct saga_key key;

    (void)sdb__saga_key(&key, SAGA_STATES + (int)previous, info->type, info->id);
    if (previous != SDB_SAGA_ANY) TRY(sdb__saga_delete(store, saga_key_slice(&key)));
    (void)sdb__saga_key(&key, SAGA_STATES + (int)info->state, info->type, info->id);
    TRY(sdb_put_expiring(store->txn, store->keyspace, saga_key_slice(&key), no_value, expiry_ms));
    if (info->state == SDB_SAGA_COMPLETED) event.topic = saga->plan.type.completed_event;
    if (info->state == SDB_SAGA_COMPENSATED) event.topic = saga->plan.type.compensated_event;
    return *event.topic ? sdb__saga_enqueue_event(store, &event) : SDB_OK;
}

sdb_status sdb__saga_save(struct saga_store *store, struct stored_saga *stored)
{
    struct saga *saga = &stored->saga;
    const sdb_saga_info *info = &saga->info;
    const bool has_ended = !saga_is_active(saga) && info->state != SDB_SAGA_PARKED;
    const uint64_t expiry_ms = has_ended ? info->updated_ms + saga->plan.type.retention_ms : 0;
    struct saga_key key;

    if (info->state != stored->stored_state)
        TRY(change_state(store, saga, stored->stored_state, expiry_ms));
    if (stored->queue_key.size) TRY(sdb__saga_delete(store, saga_key_slice(&stored->queue_key)));
    note_indexes(stored);
    if (stored->queue_key.size)
        TRY(sdb_put(store->txn, store->keyspace, saga_key_slice(&stored->queue_key), no_value));
    return sdb__saga_write(store, sdb__saga_key(&key, SAGA_SAGAS, info->type, info->id),
                           SAGA_RECORD_SAGA, saga, expiry_ms);
}

sdb_status sdb__saga_create(struct saga_store *store, const char *type, const char *id,
                            sdb_slice input, const char *abort_reason)
{
    struct stored_saga stored = {0};
    sdb_status status = sdb__saga_read_plan(store, type, &stored.record, &stored.saga.plan);
    char key[SAGA_KEY_DIGITS + 1];
    uint64_t bits[2];

    if (status == SDB_OK) {
        sdb__random_fill(bits, sizeof bits);
        (void)snprintf(key, sizeof key, "%016" PRIx64 "%016" PRIx64, bits[0], bits[1]);
        sdb__saga_init(&stored.saga, id, key, input, store->now_ms);
        if (abort_reason) sdb__saga_request_abort(&stored.saga, abort_reason, store->now_ms);
        status = sdb__saga_save(store, &stored);
    }
    sdb__buffer_done(store->allocator, &stored.record);
    return status;
}

/* ---- attempts ----------------------------------------------------------------------------- */

static sdb_status take_entry(struct saga_store *store, void *context, sdb_slice rest,
                             sdb_slice value)
{
    struct saga_queue_entry *entry = context;

    (void)store;
    (void)value;
    TRY(sdb__saga_key_number(rest, &entry->due_ms));
    entry->path_offset = entry->key.size + sizeof entry->due_ms;
    (void)sdb__saga_key_add(&entry->key, rest);
    return SDB_END;
}

sdb_status sdb__saga_queue_next(struct saga_store *store, const char *queue,
                                struct saga_queue_entry *entry)
{
    struct saga_queue_entry next = {0};
    const struct saga_scan scan = {sdb__saga_key(&next.key, SAGA_QUEUES, queue, ""),
                                   .after = saga_key_slice(&entry->key)};

    TRY(sdb__saga_scan(store, scan, take_entry, &next));
    if (!next.path_offset) return SDB_END;
    *entry = next;
    return SDB_OK;
}

sdb_status sdb__saga_claim(struct saga_store *store, const struct saga_queue_entry *entry,
                           struct stored_saga **out_claim)
{
    struct stored_saga *stored = NULL;
    sdb_status status = sdb__saga_load_path(store, entry->key.bytes + entry->path_offset, &stored);
    bool has_begun = false;

    *out_claim = NULL;
    if (status < SDB_OK) return status;
    if (stored && !compare_bytes(entry->key.bytes, entry->key.size, stored->queue_key.bytes,
                                 stored->queue_key.size)) {
        has_begun = sdb__saga_begin_attempt(&stored->saga, store->now_ms);
        status = sdb__saga_save(store, stored);
    } else { /* the entry is gone too, unless an operator has deleted a damaged record */
        status = sdb__saga_delete(store, saga_key_slice(&entry->key));
    }
    if (status == SDB_OK && has_begun) *out_claim = stored;
    else sdb__saga_release(stored);
    return status;
}

sdb_status sdb__saga_record(struct saga_store *store, const struct saga *claim,
                            const struct saga_outcome *outcome)
{
    struct stored_saga *stored = NULL;
    sdb_status status = sdb__saga_load(store, claim->info.type, claim->info.id, &stored);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if ((stored->saga.is_calling && stored->saga.serial == claim->serial &&
         strcmp(stored->saga.info.key, claim->info.key) == 0) ||
        MUTANT(saga_records_stale_outcome)) {
        sdb__saga_end_attempt(&stored->saga, outcome, store->now_ms);
        status = sdb__saga_save(store, stored);
    }
    sdb__saga_release(stored);
    return status;
}
