/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/lock_table.h: leased locks with FIFO queues and fencing tokens, as a step function. Works
 * without a database. `sdb serve` runs it; its clients use sdb/lock_client.h.
 *
 * The table has no clock, socket, file, thread or random source. For each event, the host:
 *
 *     calls sdb_lock_table_step;
 *     stores output->writes atomically and durably, after those of earlier steps;
 *     then sends output->replies;
 *     steps with SDB_LOCK_TICK for as long as sdb_lock_table_deadline has been reached.
 *
 * After a restart, a failover or a failed write, the host creates a new table and restores the
 * stored records. They hold no times, so every lease starts again in full and none ends early. The
 * host must ensure that a table which has been replaced can neither write nor reply.
 *
 * Times are milliseconds on a monotonic clock; a time earlier than the previous one counts as the
 * previous one. One thread at a time may use a table.
 */
#ifndef SDB_LOCK_TABLE_H
#define SDB_LOCK_TABLE_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    SDB_LOCK_NAME_MAX = 200,  /* bytes */
    SDB_LOCK_OWNER_MAX = 128, /* bytes */
    SDB_LOCK_ID_MAX = 64,     /* bytes */
    SDB_LOCK_KEY_MAX = SDB_LOCK_NAME_MAX + 10,
    SDB_LOCK_MS_MAX = 86400000 /* of ttl_ms, wait_ms and keep_ms: one day */
};

/* Tokens stay exact in a double. `min_token` may be at most half of this. */
#define SDB_LOCK_TOKEN_MAX ((UINT64_C(1) << 53) - 1)

typedef struct sdb_lock_table sdb_lock_table;

/* Zero in a field selects its default. Set `size` to sizeof(sdb_lock_table_options). */
typedef struct sdb_lock_table_options {
    size_t size;
    const sdb_allocator *allocator; /* malloc */
    size_t max_entries;             /* holders and waiters of all locks: 100,000 */
    size_t max_waiters;             /* of one lock: 1,024 */
} sdb_lock_table_options;

/* `options` may be NULL. Errors: SDB_INVALID, SDB_NOMEM. */
SDB_API SDB_MUST_USE sdb_status sdb_lock_table_new(const sdb_lock_table_options *options,
                                                   sdb_lock_table **out_table);
/* Accepts NULL. */
SDB_API void sdb_lock_table_free(sdb_lock_table *table);

/*
 * Adds a stored record to a table that has not stepped yet, in any order. Of several records of
 * the last token, the highest counts. Errors: SDB_CORRUPT, SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_lock_table_restore(sdb_lock_table *table, uint64_t now_ms,
                                                       sdb_slice key, sdb_slice value);

typedef enum sdb_lock_event_type {
    /* Ends at most one lease or wait whose time is up. Nothing expires without it. No reply. */
    SDB_LOCK_TICK,
    /*
     * Replies SDB_OK with a token when the lock is granted, or SDB_BUSY after wait_ms. If `id`
     * already holds the lock, its lease is renewed. If `id` is already waiting, this request takes
     * over its place, and the earlier request gets SDB_CANCELLED.
     */
    SDB_LOCK_ACQUIRE,
    /* Starts the lease of `token` again. Replies SDB_OK, or SDB_NOTFOUND if it has ended. */
    SDB_LOCK_RENEW,
    /* Ends the lease of `token`, or the lease or wait of `id`. Replies SDB_OK or SDB_NOTFOUND. */
    SDB_LOCK_RELEASE,
    /*
     * The client of a queued ACQUIRE with this `request` has left. It loses its place, or the lock
     * if that was granted to it and no other request has renewed it. No reply.
     */
    SDB_LOCK_ABANDON
} sdb_lock_event_type;

/* Zero it, and set `size` to sizeof(sdb_lock_event). Strings have no ASCII control characters. */
typedef struct sdb_lock_event {
    size_t size;
    sdb_lock_event_type type;
    uint64_t request; /* identifies the reply; not 0, and never reused */
    const char *name;
    const char *id;    /* optional: unique to one acquisition, so that a retry is recognized */
    const char *owner; /* optional: a label for people */
    uint64_t ttl_ms, wait_ms;
    /*
     * With an id: how long the place in the queue is kept after wait_ms, or after a restore, for
     * the client to ask again. The lock is not granted to it or to anyone behind it meanwhile.
     */
    uint64_t keep_ms;
    uint64_t token;
    uint64_t min_token; /* for RENEW: all later grants get a token above this */
} sdb_lock_event;

typedef struct sdb_lock_write {
    sdb_slice key;   /* starts with a letter */
    sdb_slice value; /* empty: delete the key */
} sdb_lock_write;

typedef struct sdb_lock_reply {
    uint64_t request;
    sdb_status status;
    uint64_t token, ttl_ms; /* of a lease that was granted or renewed */
} sdb_lock_reply;

typedef struct sdb_lock_output {
    const sdb_lock_write *writes;
    size_t write_count;
    const sdb_lock_reply *replies;
    size_t reply_count;
} sdb_lock_output;

/*
 * Applies one event. *out_output is valid until the next step. After an error nothing has changed
 * and there will be no reply. Errors: SDB_INVALID, SDB_LIMIT, SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_lock_table_step(sdb_lock_table *table, uint64_t now_ms,
                                                    const sdb_lock_event *event,
                                                    const sdb_lock_output **out_output);
/* When the next tick is due, or UINT64_MAX. */
SDB_API uint64_t sdb_lock_table_deadline(const sdb_lock_table *table);

/* ---- Fencing ---- */

/* Writes the key of the record of a lock's holder. Errors: SDB_INVALID for a bad name. */
SDB_API SDB_MUST_USE sdb_status sdb_lock_holder_key(const char *name,
                                                    char out_key[SDB_LOCK_KEY_MAX],
                                                    size_t *out_size);
/*
 * Checks a token against that record, which is empty if the key is absent. A store calls it
 * atomically with the write that it protects. Errors: SDB_DENIED, SDB_CORRUPT.
 */
SDB_API SDB_MUST_USE sdb_status sdb_lock_holder_check(sdb_slice record, uint64_t token);

/* ---- Inspection ---- */

/* The strings are valid until the next step. */
typedef struct sdb_lock_info {
    const char *name, *owner;
    uint64_t token; /* 0 if the lock has waiters but no holder */
    uint64_t ttl_ms, deadline_ms;
    size_t waiters;
} sdb_lock_info;

/*
 * Finds the first lock in use whose name is at least `name`, or greater if `is_after` is not 0.
 * Returns SDB_OK or SDB_END.
 */
SDB_API SDB_MUST_USE sdb_status sdb_lock_table_seek(const sdb_lock_table *table, const char *name,
                                                    int is_after, sdb_lock_info *out_info);

typedef struct sdb_lock_counts {
    size_t holders, waiters;
    uint64_t grants, expiries; /* since the table was created */
} sdb_lock_counts;

SDB_API sdb_lock_counts sdb_lock_table_counts(const sdb_lock_table *table);

#ifdef __cplusplus
}
#endif
#endif
