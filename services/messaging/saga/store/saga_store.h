/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_store.h: sagas, their types and their events in one keyspace (docs/format/saga.md).
 *
 * An executor is a runner or the server. It finds due sagas in a queue, claims an attempt, makes
 * the call, and records the outcome. After an error, the caller must undo the transaction's writes.
 */
#ifndef SDB_SERVICES_MESSAGING_SAGA_STORE_SAGA_STORE_H
#define SDB_SERVICES_MESSAGING_SAGA_STORE_SAGA_STORE_H

#include "engine/cluster/saga/saga_core.h"

#define SAGA_KEYSPACE "sdb/sagas"
/* The queue of all HTTP steps. Callbacks have one queue for each type, with the type's name. */
#define SAGA_HTTP_QUEUE ""

/* ---- transactions and keys (saga_store.c) ------------------------------------------------- */

struct saga_store {
    sdb_txn *txn;
    sdb_keyspace *keyspace; /* NULL until a type is defined; reads then find nothing */
    const sdb_allocator *allocator;
    uint64_t now_ms;
};

typedef sdb_status saga_store_fn(struct saga_store *store, void *context);

/*
 * Runs `fn` in `txn`, or in a transaction of its own if that is NULL. `flags` is SDB_TXN_READ or
 * SDB_TXN_WRITE. The writes are undone unless `fn` returns SDB_OK.
 */
sdb_status sdb__saga_transact(sdb_db *db, sdb_txn *txn, unsigned flags, saga_store_fn *fn,
                              void *context);

/* The first byte of a key. */
enum saga_table {
    SAGA_EVENTS = 'e',
    SAGA_OUTBOX = 'o',
    SAGA_POSITION = 'p',
    SAGA_QUEUES = 'q',
    SAGA_SAGAS = 's',
    SAGA_TYPES = 't',
    SAGA_SUBSCRIPTIONS = 'u',
    SAGA_STATES = '0' /* plus the state */
};

struct saga_key {
    size_t size;
    char bytes[3 * SDB_SAGA_NAME_MAX + 16];
};

/* The table's byte, then "FIRST", or "FIRST/SECOND" unless `second` is NULL. Returns the key. */
sdb_slice sdb__saga_key(struct saga_key *key, int table, const char *first, const char *second);
/* These append, as far as there is room, and return the key. A number is big-endian. */
sdb_slice sdb__saga_key_add(struct saga_key *key, sdb_slice bytes);
sdb_slice sdb__saga_key_add_number(struct saga_key *key, uint64_t number);
/* Reads the number at the start of `bytes`. Fails with SDB_CORRUPT. */
sdb_status sdb__saga_key_number(sdb_slice bytes, uint64_t *out_number);

static inline sdb_slice saga_key_slice(const struct saga_key *key)
{
    return (sdb_slice){key->bytes, key->size};
}

/* `rest` is a NUL-terminated copy of the key after the prefix. SDB_END ends the scan. */
typedef sdb_status saga_scan_fn(struct saga_store *store, void *context, sdb_slice rest,
                                sdb_slice value);

struct saga_scan {
    sdb_slice prefix;
    sdb_slice after; /* optional: a whole key */
    bool is_reverse;
};

/* The range stays out of a serializable read set. `fn` may write, which invalidates `value`. */
sdb_status sdb__saga_scan(struct saga_store *store, struct saga_scan scan, saga_scan_fn *fn,
                          void *context);
/* Decodes a record into `out_record`, which then points into `copy`. SDB_NOTFOUND. */
sdb_status sdb__saga_read(struct saga_store *store, sdb_slice key, enum saga_record kind,
                          struct buffer *copy, void *out_record);
sdb_status sdb__saga_write(struct saga_store *store, sdb_slice key, enum saga_record kind,
                           void *record, uint64_t expiry_ms);
/* A missing key is not an error. */
sdb_status sdb__saga_delete(struct saga_store *store, sdb_slice key);

/* ---- types (saga_types.c) ----------------------------------------------------------------- */

/* The value of a subscription. */
enum { SAGA_ON_START = 's', SAGA_ON_ABORT = 'a' };

/* Like sdb__saga_read, and checks the name. */
sdb_status sdb__saga_read_plan(struct saga_store *store, const char *type, struct buffer *copy,
                               struct saga_plan *out_plan);

/* ---- sagas (saga_instances.c) ------------------------------------------------------------- */

struct stored_saga {
    struct saga saga; /* first, because sdb_saga_free gets its `info` */
    const sdb_allocator *allocator;
    struct buffer record;
    sdb_saga_state stored_state; /* SDB_SAGA_ANY if it is new */
    struct saga_key queue_key;   /* as stored; empty unless it is active */
};

/* Both return SDB_NOTFOUND if there is none. `path` is "TYPE/ID". */
sdb_status sdb__saga_load(struct saga_store *store, const char *type, const char *id,
                          struct stored_saga **out_saga);
sdb_status sdb__saga_load_path(struct saga_store *store, const char *path,
                               struct stored_saga **out_saga);
void sdb__saga_release(struct stored_saga *stored); /* accepts NULL */
/* Writes the saga and its index entries, and publishes the event for a state that it entered. */
sdb_status sdb__saga_save(struct saga_store *store, struct stored_saga *stored);
/* Creates a saga that does not exist. With an `abort_reason`, it is compensated at once. */
sdb_status sdb__saga_create(struct saga_store *store, const char *type, const char *id,
                            sdb_slice input, const char *abort_reason);

struct saga_queue_entry {
    struct saga_key key;
    size_t path_offset; /* of "TYPE/ID" in the key */
    uint64_t due_ms;
};

/* Moves to the next entry of a queue by due time, or from a zeroed one to the first. SDB_END. */
sdb_status sdb__saga_queue_next(struct saga_store *store, const char *queue,
                                struct saga_queue_entry *entry);
/*
 * Begins an attempt of a saga that is due. *out_claim is NULL if there is no call to make, because
 * a timeout was handled instead or another executor was faster.
 */
sdb_status sdb__saga_claim(struct saga_store *store, const struct saga_queue_entry *entry,
                           struct stored_saga **out_claim);
/* Records the outcome of a claim. Does nothing if the attempt has one, or was given up as lost. */
sdb_status sdb__saga_record(struct saga_store *store, const struct saga *claim,
                            const struct saga_outcome *outcome);

/* ---- events (saga_events.c) --------------------------------------------------------------- */

/* `event` is an sdb_saga_event with valid names and data. */
sdb_status sdb__saga_enqueue_event(struct saga_store *store, void *event);
sdb_status sdb__saga_has_events(struct saga_store *store, bool *out_has_events);
/* Delivers a bounded number of events from the outbox. It ignores `context`. */
sdb_status sdb__saga_deliver(struct saga_store *store, void *context);

#endif
