/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mq.h: a work queue inside one transaction. docs/format/queues.md has the layout.
 *
 * Unlike the public API, these functions may leave partial changes after an error, so the caller
 * rolls back. Their reads stay out of a serializable read set: every change of a message writes its
 * record, and that detects the conflicts that matter.
 */
#ifndef SDB_SERVICES_MESSAGING_QUEUE_STORE_MQ_H
#define SDB_SERVICES_MESSAGING_QUEUE_STORE_MQ_H

#include "engine/base/bytes.h"
#include "engine/text/json_fields.h"
#include "services/messaging/queue/store/outbox.h"

enum {
    MQ_PUSH_QUEUES_MAX = 256,
    MQ_EXACT_COUNT = 10000,
    MQ_LANE_STATES = 3 /* a lane holds the messages of one priority and state, by time and id */
};

/* The byte that follows a queue's name in a key. */
enum mq_table { MQ_OPTIONS = 'c', MQ_DEDUPE = 'd', MQ_LANES = 'i', MQ_RECORDS = 'm',
                MQ_DEAD = 'x' };
/* The first byte of the keys that belong to no queue. */
enum { MQ_LAST_IDS = 1, MQ_PUSH_QUEUES = 2 };

/* It points into itself, so it must not be copied. */
struct mq {
    sdb_db *db;
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    const sdb_allocator *allocator;
    uint64_t now_ms;       /* for new deadlines, and for delays */
    uint64_t lease_now_ms; /* by the expiry clock, for leases */
    const char *name; /* borrowed */
    size_t name_size;
    sdb_mq_options options;
    struct mq_id_hook *ids;  /* set by the first send */
    struct buffer read, written; /* the last record of each kind */
    struct buffer *undo;         /* optional: a receive adds what sdb__mq_give_back needs */
    char strings[2 * (SDB_MQ_URL_MAX + 1)];
};

struct mq_key {
    size_t size;
    uint8_t bytes[SDB_MQ_NAME_MAX + 2 + SDB_MQ_KEY_MAX];
};

/* The slices point into mq.read, or to the caller's memory. */
struct mq_record {
    uint64_t id;
    uint8_t state, priority; /* the state is not updated when a delay or lease ends */
    uint64_t attempts;
    uint64_t deliveries; /* never reset, so that no receipt repeats */
    uint64_t sent_ms, visible_ms, expires_ms;
    sdb_slice error, body;
};

struct sdb_mq_batch {
    struct arena arena;
    sdb_mq_message *messages;
    size_t count, capacity, bytes;
};

static inline bool mq_is_outbox(const char *name)
{
    return strncmp(name, OUTBOX_PREFIX, strlen(OUTBOX_PREFIX)) == 0;
}

/* The time by which a message in this state is due or not. */
static inline uint64_t mq_time_ms(const struct mq *mq, unsigned state)
{
    return state == SDB_MQ_LEASED ? mq->lease_now_ms : mq->now_ms;
}

static inline sdb_slice mq_key_add(struct mq_key *key, const void *data, size_t size)
{
    memcpy(key->bytes + key->size, data, size);
    key->size += size;
    return (sdb_slice){key->bytes, key->size};
}

static inline sdb_slice mq_key_add_number(struct mq_key *key, uint64_t number)
{
    uint8_t bytes[sizeof number];

    put_u64(bytes, __builtin_bswap64(number));
    return mq_key_add(key, bytes, sizeof bytes);
}

static inline sdb_slice mq_key(struct mq_key *key, const struct mq *mq, enum mq_table table)
{
    key->size = 0;
    (void)mq_key_add(key, mq->name, mq->name_size + 1);
    return mq_key_add(key, &(uint8_t){(uint8_t)table}, 1);
}

/*
 * A queue's epoch is a number that lasts until a purge or drop. It is stored under the empty dedupe
 * key, which no message can have and which older releases accept.
 */
static inline sdb_slice mq_epoch_key(struct mq_key *key, const struct mq *mq)
{
    return mq_key(key, mq, MQ_DEDUPE);
}

static inline sdb_slice mq_lane_key(struct mq_key *key, const struct mq *mq, unsigned lane,
                                    uint64_t time_ms)
{
    (void)mq_key(key, mq, MQ_LANES);
    (void)mq_key_add(key, &(uint8_t){(uint8_t)lane}, 1);
    return mq_key_add_number(key, time_ms);
}

/* ---- mq_catalog.c ------------------------------------------------------------------------- */

enum {
    MQ_ALLOW_OUTBOX = 1 << 0,
    MQ_CREATE = 1 << 1 /* creates the keyspace if needed, and does not read the options */
};

typedef sdb_status mq_fn(struct mq *mq, void *context);

/* Calls `fn` with the open queue. If `txn` is NULL, it uses a read transaction. */
sdb_status sdb__mq_with(sdb_db *db, sdb_txn *txn, const char *name, unsigned flags, mq_fn *fn,
                        void *context);
void sdb__mq_fill_defaults(sdb_mq_options *options);
sdb_status sdb__mq_check_duration(const char *name, uint64_t duration_ms);
sdb_status sdb__mq_configure(struct mq *mq, sdb_mq_options options);
/* Creates the queue with the default options, unless it exists. */
sdb_status sdb__mq_ensure(struct mq *mq);
sdb_status sdb__mq_drop(struct mq *mq);
/* Replaces `name`, at first "", with that of the next queue or push queue, or returns SDB_END. */
sdb_status sdb__mq_next_name(sdb_db *db, sdb_txn *txn, bool push_only,
                             char name[SDB_MQ_NAME_MAX + 1]);

/* ---- mq_records.c ------------------------------------------------------------------------- */

sdb_status sdb__mq_fail_damaged(const struct mq *mq);
sdb_status sdb__mq_load(struct mq *mq, uint64_t id, struct mq_record *out_record);
/* Writes the record and its index entry. To change a stored message, unlink it first. */
sdb_status sdb__mq_store(struct mq *mq, const struct mq_record *record);
sdb_status sdb__mq_unlink(struct mq *mq, const struct mq_record *record);
sdb_status sdb__mq_remove(struct mq *mq, const struct mq_record *record);
sdb_status sdb__mq_batch_add(struct mq *mq, const struct mq_record *record, bool with_receipt,
                             sdb_mq_batch *batch);
/* Empties a batch. A new one is zeroed, apart from arena.allocator. */
void sdb__mq_batch_done(sdb_mq_batch *batch);

/* An untracked cursor move: a seek to `from`, or a step if that is NULL. */
sdb_status sdb__mq_move(sdb_txn *txn, sdb_cursor *cursor, const sdb_slice *from,
                        sdb_slice *out_key);

/* ---- mq_send.c, mq_consume.c and mq_inspect.c: see sdb/message_queue.h -------------------- */

sdb_status sdb__mq_send(struct mq *mq, sdb_slice body, const sdb_mq_send_options *options,
                        uint64_t *out_id);
/* Makes new messages get ids above one that was restored from a copy. */
sdb_status sdb__mq_reserve_id(sdb_keyspace *keyspace, uint64_t id);
sdb_status sdb__mq_receive(struct mq *mq, size_t max, uint64_t visibility_ms, sdb_mq_batch *batch);
/*
 * An mq_fn that undoes a committed receive whose messages nobody has seen. `undo` is an sdb_slice
 * of what that receive has added to mq.undo. SDB_CONSTRAINT: the queue is at_most_once, and has
 * been purged or dropped since.
 */
sdb_status sdb__mq_give_back(struct mq *mq, void *undo);
/* The part of such a slice that undoes the messages from number `first` on. */
sdb_slice sdb__mq_undo_from(sdb_slice undo, uint64_t first);

enum mq_verb { MQ_ACK, MQ_NACK, MQ_DEFER /* a nack that does not count */, MQ_REJECT, MQ_EXTEND };

struct mq_settlement {
    enum mq_verb verb;
    const char *receipt;
    uint64_t duration_ms; /* the delay, or the new lease */
    const char *error;
};

/* Changes nothing if it returns SDB_NOTFOUND. */
sdb_status sdb__mq_settle(struct mq *mq, const struct mq_settlement *settlement);

struct mq_due {
    size_t max, count; /* of ready messages; the caller sets `max` */
    uint64_t *ids;     /* optional: receives them in the order of delivery */
    uint64_t wait_ms;  /* if count < max: until the next one, or UINT64_MAX */
};

/* An mq_fn whose context is a struct mq_due. */
sdb_status sdb__mq_find_due(struct mq *mq, void *due);
/* An mq_fn that stores the highest id in the queue in a uint64_t, unless the queue is empty. */
sdb_status sdb__mq_find_last(struct mq *mq, void *out_id);
/* Counts above `exact_limit` are estimates. */
sdb_status sdb__mq_count(struct mq *mq, uint64_t exact_limit, sdb_mq_info *out_info);
sdb_status sdb__mq_peek(struct mq *mq, unsigned flags, uint64_t after_id, size_t max,
                        sdb_mq_batch *batch);
sdb_status sdb__mq_redrive(struct mq *mq, uint64_t id, uint64_t max, uint64_t *out_count);
sdb_status sdb__mq_purge(struct mq *mq, unsigned flags);
/* An mq_fn for clients, who may not delete pending work of the outbox. `id` is a uint64_t. */
sdb_status sdb__mq_delete(struct mq *mq, void *id);

/* ---- mq_json.c: the options that SQL and HTTP share --------------------------------------- */

sdb_status sdb__mq_parse_options(struct json object, struct arena *arena,
                                 sdb_mq_options *out_options);

#define MQ_SEND_FIELDS                                                                             \
    {.name = "priority"}, {.name = "delay_ms"}, {.name = "ttl_ms"}, {.name = "dedupe_key"}
enum { MQ_SEND_FIELD_COUNT = 4 };

/* `fields` begins with MQ_SEND_FIELDS. */
sdb_status sdb__mq_parse_send_options(const struct json_field *fields, struct arena *arena,
                                      sdb_mq_send_options *out_options);

#endif
