/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/message_queue.h: durable work queues. See docs/messaging/queues.md.
 *
 * A consumer receives a message under a lease, which hides it from other consumers until the
 * visibility timeout, and then acknowledges it. Without that the message is delivered again, and
 * after its last attempt it becomes a dead letter.
 *
 * Each function works in `txn`, or in a transaction of its own if that is NULL, and changes nothing
 * unless it returns SDB_OK. A missing queue is SDB_NOTFOUND, and a bad argument is SDB_INVALID or
 * SDB_LIMIT. Any thread may call them. Times are Unix milliseconds.
 */
#ifndef SDB_MESSAGE_QUEUE_H
#define SDB_MESSAGE_QUEUE_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SDB_MQ_NAME_MAX 128 /* letters, digits and "-_.:"; the prefix "sdb." is the outbox's */
#define SDB_MQ_BODY_MAX 1048576
#define SDB_MQ_KEY_MAX 255
#define SDB_MQ_ERROR_MAX 255 /* a longer error is truncated */
#define SDB_MQ_URL_MAX 1024  /* also of push_authorization */
#define SDB_MQ_PRIORITY_MAX 9
#define SDB_MQ_ATTEMPTS_MAX 1000000
#define SDB_MQ_BATCH_MAX 1000
#define SDB_MQ_BATCH_BYTES 4194304             /* a batch ends when its bodies reach this size */
#define SDB_MQ_DURATION_MAX_MS 315360000000ull /* 10 years */
#define SDB_MQ_RECEIPT_SIZE 48

/* ---- queues ------------------------------------------------------------------------------- */

/* Zero in any field selects its default. */
typedef struct sdb_mq_options {
    size_t size;            /* sizeof(sdb_mq_options) */
    uint64_t visibility_ms; /* the length of a lease; 30 s */
    uint64_t max_attempts;  /* 5 */
    uint64_t retry_ms;      /* the delay after the first failure, which then doubles; 1 s */
    uint64_t max_retry_ms;  /* the longest such delay; 15 minutes, or retry_ms if that is more */
    uint64_t ttl_ms;        /* for messages that set none; no limit */
    uint64_t dedupe_ms;     /* how long a dedupe key is remembered; 24 hours */
    int at_most_once;       /* receiving a message deletes it */
    const char *push_url;   /* `sdb serve` posts each message to it */
    const char *push_authorization; /* the Authorization header of those requests */
    uint64_t push_concurrency;      /* requests in progress at a time; 8, at most 1,000 */
} sdb_mq_options;

/* Creates a queue, or replaces all its options. With NULL, an existing queue is unchanged. */
SDB_API SDB_MUST_USE sdb_status sdb_mq_create(sdb_db *db, sdb_txn *txn, const char *queue,
                                              const sdb_mq_options *options);
/* Deletes a queue with its messages and dedupe keys. */
SDB_API SDB_MUST_USE sdb_status sdb_mq_drop(sdb_db *db, sdb_txn *txn, const char *queue);

typedef struct sdb_mq_info {
    const char *name;
    const sdb_mq_options *options; /* with the defaults filled in; absent strings are "" */
    uint64_t ready, delayed, leased, dead;
    int is_estimate; /* counts of up to 10,000 are exact */
} sdb_mq_info;

/* `info` is valid during the call. A result other than SDB_OK ends the listing and is returned. */
typedef sdb_status (*sdb_mq_info_fn)(void *context, const sdb_mq_info *info);

/* Reports one queue, or all of them in the order of their names if `queue` is NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_mq_list(sdb_db *db, sdb_txn *txn, const char *queue,
                                            sdb_mq_info_fn fn, void *context);

/* ---- producers ---------------------------------------------------------------------------- */

typedef struct sdb_mq_send_options {
    size_t size;       /* sizeof(sdb_mq_send_options) */
    unsigned priority; /* 0 to 9; a higher one is delivered first */
    uint64_t delay_ms;
    uint64_t ttl_ms;        /* the message is deleted this long after its delay has ended */
    const char *dedupe_key; /* optional */
} sdb_mq_send_options;

/*
 * Adds a message. `options` and `out_id` may be NULL. Producers conflict only if they use the same
 * dedupe key. SDB_EXISTS: that key was used within dedupe_ms, by the message *out_id.
 */
SDB_API SDB_MUST_USE sdb_status sdb_mq_send(sdb_db *db, sdb_txn *txn, const char *queue,
                                            sdb_slice body, const sdb_mq_send_options *options,
                                            uint64_t *out_id);

/* ---- consumers ---------------------------------------------------------------------------- */

typedef enum sdb_mq_state {
    SDB_MQ_READY,
    SDB_MQ_DELAYED,
    SDB_MQ_LEASED,
    SDB_MQ_DEAD
} sdb_mq_state;

/* "ready", "delayed", "leased" or "dead". */
SDB_API const char *sdb_mq_state_name(sdb_mq_state state);

/* Only the library creates one. */
typedef struct sdb_mq_message {
    uint64_t id;    /* unique among the committed messages of the database, and never reused */
    sdb_slice body; /* followed by a NUL */
    sdb_mq_state state;
    unsigned priority;
    unsigned attempts; /* including the current one */
    uint64_t sent_ms;
    uint64_t visible_ms; /* the end of its delay or lease, or when it became a dead letter */
    uint64_t expires_ms; /* 0: never */
    const char *error;   /* of the last failed attempt, or "" */
    char receipt[SDB_MQ_RECEIPT_SIZE]; /* identifies this delivery; "" without a lease */
} sdb_mq_message;

/* Copies of messages. The caller frees a batch before it closes the database. */
typedef struct sdb_mq_batch sdb_mq_batch;

SDB_API size_t sdb_mq_batch_count(const sdb_mq_batch *batch);
/* Returns NULL past the end. The message is valid until the batch is freed. */
SDB_API const sdb_mq_message *sdb_mq_batch_at(const sdb_mq_batch *batch, size_t index);
/* Accepts NULL. */
SDB_API void sdb_mq_batch_free(sdb_mq_batch *batch);

/*
 * Leases up to `max` messages for visibility_ms (0: the queue's). The batch is empty if none is
 * ready. If `txn` rolls back, the attempt is not counted.
 */
SDB_API SDB_MUST_USE sdb_status sdb_mq_receive(sdb_db *db, sdb_txn *txn, const char *queue,
                                               size_t max, uint64_t visibility_ms,
                                               sdb_mq_batch **out_batch);
/* Blocks until a message is ready, or returns SDB_TIMEOUT. Another consumer may take it first. */
SDB_API SDB_MUST_USE sdb_status sdb_mq_wait(sdb_db *db, const char *queue, uint64_t timeout_ms);

/*
 * sdb_mq_ack, sdb_mq_nack, sdb_mq_reject and sdb_mq_extend return SDB_NOTFOUND for a stale receipt:
 * the delivery was already settled, or the message has expired or was delivered again.
 */

/*
 * Deletes the message. At most one transaction that acknowledges a message can commit, so the other
 * changes of `txn` happen exactly once, provided that the caller aborts unless this returns SDB_OK.
 */
SDB_API SDB_MUST_USE sdb_status sdb_mq_ack(sdb_db *db, sdb_txn *txn, const char *queue,
                                           const char *receipt);

#define SDB_MQ_BACKOFF UINT64_MAX /* as a delay: follow the queue's retry_ms */

/* Reports a failed attempt. Unless it was the last, the message returns after the delay. */
SDB_API SDB_MUST_USE sdb_status sdb_mq_nack(sdb_db *db, sdb_txn *txn, const char *queue,
                                            const char *receipt, uint64_t delay_ms,
                                            const char *error);
/* Makes the message a dead letter at once. Here and above, `error` may be NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_mq_reject(sdb_db *db, sdb_txn *txn, const char *queue,
                                              const char *receipt, const char *error);
/* Makes the lease end visibility_ms (0: the queue's) from now. The receipt stays valid. */
SDB_API SDB_MUST_USE sdb_status sdb_mq_extend(sdb_db *db, sdb_txn *txn, const char *queue,
                                              const char *receipt, uint64_t visibility_ms);

/* ---- operators ---------------------------------------------------------------------------- */

enum { SDB_MQ_DEAD_ONLY = 1 << 0 };

/* Copies up to `max` messages with ids above `after_id`, in that order, without leasing them. */
SDB_API SDB_MUST_USE sdb_status sdb_mq_peek(sdb_db *db, sdb_txn *txn, const char *queue,
                                            unsigned flags, uint64_t after_id, size_t max,
                                            sdb_mq_batch **out_batch);
/*
 * Makes the dead letter `id` ready, with no attempts and no TTL. With id 0 it does so for the
 * oldest `max` dead letters. `out_count` may be NULL. SDB_NOTFOUND: `id` is not a dead letter.
 */
SDB_API SDB_MUST_USE sdb_status sdb_mq_redrive(sdb_db *db, sdb_txn *txn, const char *queue,
                                               uint64_t id, uint64_t max, uint64_t *out_count);
/* Deletes a message in any state. SDB_NOTFOUND: there is none with this id. */
SDB_API SDB_MUST_USE sdb_status sdb_mq_delete(sdb_db *db, sdb_txn *txn, const char *queue,
                                              uint64_t id);
/* Deletes all messages, or with SDB_MQ_DEAD_ONLY all dead letters. */
SDB_API SDB_MUST_USE sdb_status sdb_mq_purge(sdb_db *db, sdb_txn *txn, const char *queue,
                                             unsigned flags);

#ifdef __cplusplus
}
#endif
#endif
