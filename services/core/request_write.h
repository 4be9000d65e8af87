/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_write.h: what every HTTP write does in its transaction, on the writer or on a worker.
 *
 * With an Idempotency-Key header, the reply is stored in the same transaction as the changes. A
 * repeated request finds it there, changes nothing, and gets that reply.
 */
#ifndef SDB_SERVICES_CORE_REQUEST_WRITE_H
#define SDB_SERVICES_CORE_REQUEST_WRITE_H

#include "services/core/api.h"

enum { IDEMPOTENCY_KEY_MAX = 255 };

struct write_attempt {
    const struct api_request *request;
    struct text_writer *out; /* the body of the reply */
    int *http_status;        /* 0 means the route's usual one */
    bool is_replayed;        /* the reply is the stored one */
    bool is_prepared;        /* `run` sets it: the id, not a stored reply, detects a repetition */
    sdb_status (*run)(void *context);
    void *context;
};

/* Fails with SDB_INVALID if the request's Idempotency-Key is malformed. */
sdb_status sdb__idempotency_check_header(struct api_request *request);
/* A hash of the request's method, target and body. */
uint64_t sdb__idempotency_fingerprint(const struct api_request *request);
/* Worker thread, before the transaction begins: creates the table of replies if it is needed. */
sdb_status sdb__idempotency_prepare(const struct api_request *request);
/*
 * Loads the stored reply, and sets `is_replayed` if there is one. SDB_CONSTRAINT: the key was used
 * for a different request. With a NULL transaction it uses one of its own.
 */
sdb_status sdb__idempotency_replay(struct write_attempt *attempt, sdb_txn *txn);
/* On a reader. True if the request's Idempotency-Key already determines its reply or its error. */
bool sdb__idempotency_is_repeated(const struct api_request *request);

/* Empties the reply. Unless the request has committed, checks its fences and calls `run`. */
sdb_status sdb__api_attempt(struct write_attempt *attempt, sdb_txn *txn);

/* sdb__api_write, but if `fn` returns SDB_END, the optional `declined` takes the request over. */
void sdb__api_write_or_decline(struct api_request *request,
                               sdb_status (*fn)(struct api_request *request, sdb_txn *txn,
                                                struct text_writer *out),
                               void (*committed)(struct api_request *request),
                               void (*declined)(struct api_request *request));

/* A write whose reply hands something over, such as messages, that would be lost with the reply. */
struct api_take_type {
    /*
     * On the writer, as the `fn` of sdb__api_write. It takes nothing if request->must_take_nothing.
     * It adds what `give_back` needs to `taken`, which is empty and has the database's allocator.
     */
    sdb_status (*take)(struct api_request *request, sdb_txn *txn, struct text_writer *out,
                       struct buffer *taken);
    /* On the writer, in a later commit: undoes the whole take, or fails and says why. */
    sdb_status (*give_back)(struct api_request *request, sdb_txn *txn, sdb_slice taken);
    const char *empty_reply; /* replaces the reply after `give_back` */
};

/*
 * sdb__api_write for such a write. It first confirms that the client is still there, and gives back
 * what it took if the client has left by the end of the commit. With an Idempotency-Key it gives
 * nothing back, because a retry gets the stored reply. What cannot be given back stays in the
 * reply, and is logged.
 */
void sdb__api_take(struct api_request *request, const struct api_take_type *type);

/* Loop thread: marks the reply as a stored one. */
void sdb__api_mark_replayed(struct api_request *request);

#endif
