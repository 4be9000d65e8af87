/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_events.c: choreography, with a transactional outbox.
 *
 * A publisher adds its event to the outbox under a unique key. Delivery is one transaction: it
 * moves the event to the log, advances the position, and starts or aborts the subscribers' sagas.
 * Positions are assigned only then, so a publisher that commits late cannot be skipped.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "services/messaging/saga/store/saga_store.h"

#define EVENT_RETENTION_MS (30 * SAGA_DAY_MS)

/* A transaction takes no further event after this many events and reactions. */
enum { DELIVERY_BUDGET = 64 };

/* ---- publishing --------------------------------------------------------------------------- */

static sdb_status take_order(struct saga_store *store, void *out_order, sdb_slice rest,
                             sdb_slice value)
{
    (void)store;
    (void)value;
    TRY(sdb__saga_key_number(rest, out_order));
    return SDB_END;
}

/* The highest order in the outbox, or 0 if it is empty. */
static sdb_status last_order(struct saga_store *store, uint64_t *out_order)
{
    struct saga_key key;
    const struct saga_scan scan = {sdb__saga_key(&key, SAGA_OUTBOX, "", NULL), .is_reverse = true};

    *out_order = 0;
    return sdb__saga_scan(store, scan, take_order, out_order);
}

sdb_status sdb__saga_has_events(struct saga_store *store, bool *out_has_events)
{
    uint64_t order;

    TRY(last_order(store, &order));
    *out_has_events = order != 0;
    return SDB_OK;
}

/* The event sorts after all that its transaction can see, which keeps causes before effects. */
sdb_status sdb__saga_enqueue_event(struct saga_store *store, void *event)
{
    struct saga_key key;
    uint64_t order;

    if (!store->keyspace) return FAIL(SDB_NOTFOUND, "define a saga type before publishing events");
    TRY(last_order(store, &order));
    ((sdb_saga_event *)event)->time_ms = store->now_ms;
    (void)sdb__saga_key(&key, SAGA_OUTBOX, "", NULL);
    (void)sdb__saga_key_add_number(&key, order + 1);
    return sdb__saga_write(store, sdb__saga_key_add_number(&key, sdb__random_seed()),
                           SAGA_RECORD_EVENT, event, 0);
}

sdb_status sdb_saga_publish(sdb_db *db, sdb_txn *txn, const char *topic, const char *id,
                            sdb_slice data)
{
    sdb_saga_event event = {.topic = topic, .id = id, .data = data};

    TRY(sdb__saga_check_name("a topic", topic));
    TRY(sdb__saga_check_name("an event's id", id));
    TRY(sdb__saga_check_data("an event's data", data, SDB_SAGA_INPUT_MAX));
    return sdb__saga_transact(db, txn, SDB_TXN_WRITE, sdb__saga_enqueue_event, &event);
}

/* ---- delivering --------------------------------------------------------------------------- */

struct delivery {
    sdb_saga_event event;
    struct buffer record;
    unsigned work;
};

static sdb_slice event_key(struct saga_key *key, uint64_t position)
{
    (void)sdb__saga_key(key, SAGA_EVENTS, "", NULL);
    return sdb__saga_key_add_number(key, position);
}

static sdb_status read_position(struct saga_store *store, uint64_t *out_position)
{
    struct saga_key key;
    sdb_slice value;
    sdb_status status;

    *out_position = 0;
    if (!store->keyspace) return SDB_OK;
    status =
        sdb_get(store->txn, store->keyspace, sdb__saga_key(&key, SAGA_POSITION, "", NULL), &value);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    return sdb__saga_key_number(value, out_position);
}

/* An abort that precedes the start leaves a compensated saga, so that the start is ignored. */
static sdb_status react(struct saga_store *store, void *context, sdb_slice type, sdb_slice reaction)
{
    struct delivery *delivery = context;
    const sdb_saga_event *event = &delivery->event;
    const bool aborts = reaction.size && *(const char *)reaction.data == SAGA_ON_ABORT;
    struct stored_saga *stored = NULL;
    sdb_status status = sdb__saga_load(store, type.data, event->id, &stored);
    char reason[SDB_SAGA_MESSAGE_MAX];

    delivery->work++;
    (void)snprintf(reason, sizeof reason, "aborted by the event %s", event->topic);
    if (status == SDB_NOTFOUND) {
        if (aborts && MUTANT(saga_early_abort_is_lost)) return SDB_OK;
        return sdb__saga_create(store, type.data, event->id, event->data, aborts ? reason : NULL);
    }
    if (status == SDB_OK && aborts) {
        sdb__saga_request_abort(&stored->saga, reason, store->now_ms);
        status = sdb__saga_save(store, stored);
    }
    sdb__saga_release(stored);
    return status;
}

static sdb_status deliver_event(struct saga_store *store, void *context, sdb_slice rest,
                                sdb_slice value)
{
    struct delivery *delivery = context;
    sdb_saga_event *event = &delivery->event;
    struct saga_scan subscribers = {0};
    struct saga_key key;

    (void)value;
    *event = (sdb_saga_event){.position = event->position + 1};
    (void)sdb__saga_key(&key, SAGA_OUTBOX, "", NULL);
    TRY(sdb__saga_read(store, sdb__saga_key_add(&key, rest), SAGA_RECORD_EVENT, &delivery->record,
                       event));
    TRY(sdb__saga_delete(store, saga_key_slice(&key)));
    TRY(sdb__saga_write(store, event_key(&key, event->position), SAGA_RECORD_EVENT, event,
                        store->now_ms + EVENT_RETENTION_MS));
    subscribers.prefix = sdb__saga_key(&key, SAGA_SUBSCRIPTIONS, event->topic, "");
    TRY(sdb__saga_scan(store, subscribers, react, delivery));
    return ++delivery->work < DELIVERY_BUDGET ? SDB_OK : SDB_END;
}

sdb_status sdb__saga_deliver(struct saga_store *store, void *context)
{
    struct delivery delivery = {0};
    struct saga_key key, position = {0};
    const struct saga_scan outbox = {.prefix = sdb__saga_key(&key, SAGA_OUTBOX, "", NULL)};
    sdb_status status;

    (void)context;
    TRY(read_position(store, &delivery.event.position));
    status = sdb__saga_scan(store, outbox, deliver_event, &delivery);
    sdb__buffer_done(store->allocator, &delivery.record);
    if (status != SDB_OK || !delivery.work || MUTANT(saga_position_not_stored)) return status;
    return sdb_put(store->txn, store->keyspace, sdb__saga_key(&key, SAGA_POSITION, "", NULL),
                   sdb__saga_key_add_number(&position, delivery.event.position));
}

/* ---- reading the log ---------------------------------------------------------------------- */

struct event_listing {
    sdb_db *db;
    uint64_t after;
    int (*fn)(void *context, const sdb_saga_event *event);
    void *context;
};

static sdb_status list_event(struct saga_store *store, void *context, sdb_slice rest,
                             sdb_slice value)
{
    const struct event_listing *listing = context;
    sdb_saga_event event = {0};

    (void)store;
    TRY(sdb__saga_key_number(rest, &event.position));
    TRY(sdb__saga_decode(SAGA_RECORD_EVENT, value, &event));
    return listing->fn(listing->context, &event) ? SDB_END : SDB_OK;
}

static sdb_status list_events(struct saga_store *store, void *context)
{
    const struct event_listing *listing = context;
    struct saga_key prefix, after, next;
    const struct saga_scan scan = {sdb__saga_key(&prefix, SAGA_EVENTS, "", NULL),
                                   .after = event_key(&after, listing->after)};
    sdb_status status = SDB_OK;
    uint64_t last;
    sdb_slice value;

    TRY(read_position(store, &last));
    if (listing->after >= last) return SDB_OK;
    if (listing->after)
        status = sdb_get(store->txn, store->keyspace, event_key(&next, listing->after + 1), &value);
    if (status == SDB_NOTFOUND)
        return FAIL(status, "event %" PRIu64 " has expired; position 0 starts at the oldest event",
                    listing->after + 1);
    TRY(status);
    /* A power failure must not take back a position that a consumer has stored. */
    TRY(sdb_sync(listing->db));
    return sdb__saga_scan(store, scan, list_event, context);
}

sdb_status sdb_saga_events(sdb_db *db, uint64_t after,
                           int (*fn)(void *context, const sdb_saga_event *event), void *context)
{
    struct event_listing listing = {db, after, fn, context};

    if (!fn) return FAIL(SDB_INVALID, "sdb_saga_events: fn is NULL");
    return sdb__saga_transact(db, NULL, SDB_TXN_READ, list_events, &listing);
}
