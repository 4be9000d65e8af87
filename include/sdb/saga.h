/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/saga.h: sagas, which run steps in order and compensate them in reverse if one fails.
 *
 *     sdb_saga_define(db, NULL, &checkout);
 *     sdb_saga_start(db, txn, "checkout", "order-17", input);      commits with txn
 *
 *     sdb_saga_runner_open(db, &options, &runner);
 *     while (sdb_saga_run(runner, 0) == SDB_OK) continue;
 *
 * All progress is in the database, so any runner continues after a crash or a failover. A runner
 * runs the steps that are callbacks, and a server (sdb/server.h) those that are HTTP calls.
 * docs/messaging/sagas.md has the guarantees, and the rules for writing a step.
 *
 * A function with a `txn` works in that transaction, and changes nothing if it fails. With NULL it
 * uses a transaction of its own. Any thread may call it. The names of types, steps and topics, and
 * ids, have 1 to SDB_SAGA_NAME_MAX ASCII letters, digits and "_-.:@", and do not start with a dot.
 * Other names are SDB_INVALID. Times are Unix milliseconds.
 */
#ifndef SDB_SAGA_H
#define SDB_SAGA_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    SDB_SAGA_NAME_MAX = 128,
    SDB_SAGA_TYPES_MAX = 256,
    SDB_SAGA_STEPS_MAX = 32,
    SDB_SAGA_URL_MAX = 2048,    /* also of `authorization` */
    SDB_SAGA_INPUT_MAX = 65536, /* also of an event's data */
    SDB_SAGA_RESULT_MAX = 16384,
    SDB_SAGA_MESSAGE_MAX = 512
};

/* ---- the state of a saga ------------------------------------------------------------------ */

typedef enum sdb_saga_state {
    SDB_SAGA_ANY = 0, /* only in a filter */
    SDB_SAGA_RUNNING,
    SDB_SAGA_COMPENSATING,
    SDB_SAGA_PARKED, /* a compensation has failed, and an operator must retry or resolve it */
    SDB_SAGA_COMPLETED,
    SDB_SAGA_COMPENSATED
} sdb_saga_state;

typedef enum sdb_saga_step_state {
    SDB_SAGA_STEP_PENDING = 0, /* no attempt has ended */
    SDB_SAGA_STEP_FAILED,      /* no attempt has taken effect */
    SDB_SAGA_STEP_UNKNOWN,     /* an attempt may have taken effect */
    SDB_SAGA_STEP_DONE,
    SDB_SAGA_STEP_COMPENSATED,
    SDB_SAGA_STEP_RESOLVED /* undone by an operator */
} sdb_saga_step_state;

/* Lower-case names, such as "parked", in static storage; NULL for SDB_SAGA_ANY or a bad value. */
SDB_API const char *sdb_saga_state_name(sdb_saga_state state);
SDB_API const char *sdb_saga_step_state_name(sdb_saga_step_state state);
/* Fails with SDB_INVALID and a list of the names. */
SDB_API SDB_MUST_USE sdb_status sdb_saga_state_parse(const char *name, sdb_saga_state *out_state);

typedef struct sdb_saga_step_info {
    const char *name;
    sdb_saga_step_state state;
    unsigned attempts, compensation_attempts;
    sdb_slice result;    /* of the action; empty unless it succeeded */
    const char *message; /* the last error, or an operator's note; may be "" */
} sdb_saga_step_info;

/* The input and the results are followed by a NUL byte. */
typedef struct sdb_saga_info {
    const char *type, *id;
    sdb_saga_state state;
    sdb_slice input;
    const char *reason; /* why it is compensated; otherwise "" */
    const char *key;    /* random; step N has the idempotency keys KEY-N and KEY-N-undo, from 1 */
    uint64_t created_ms, updated_ms;
    uint64_t due_ms; /* of the next attempt, or when the current one counts as lost; or 0 */
    unsigned step;   /* the index of the current step, unless it is completed or compensated */
    unsigned step_count;
    const sdb_saga_step_info *steps;
} sdb_saga_info;

/* ---- defining a type ---------------------------------------------------------------------- */

/* One attempt of an action or a compensation. It is valid until the callback returns. */
typedef struct sdb_saga_call {
    const sdb_saga_info *saga;
    void *context; /* of the runner */
    sdb_txn *txn;  /* of a local step, which must not end it; NULL for an external step */
    const char *idempotency_key; /* the same in every attempt */
    const char *action_key;      /* that of the step's action, also during its compensation */
    unsigned attempt;            /* from 1 */
    unsigned timeout_ms;         /* a callback is not interrupted, so it must limit its own waits */
} sdb_saga_call;

/*
 * Returns SDB_OK, or SDB_CONSTRAINT to reject the call without an effect and without a retry. Any
 * other status is retried, and for an external step means that the outcome is unknown. The text of
 * sdb_errmsg() is stored with a failure.
 */
typedef sdb_status (*sdb_saga_fn)(sdb_saga_call *call);

/* Copies an action's result, for later steps and its compensation. SDB_LIMIT if it is too large. */
SDB_API SDB_MUST_USE sdb_status sdb_saga_set_result(sdb_saga_call *call, sdb_slice result);
/* Sets the text of sdb_errmsg(), and returns `status`. */
SDB_API sdb_status sdb_saga_fail(sdb_status status, const char *message);

/* A step has either callbacks or URLs. The compensation is optional. Zero selects a default. */
typedef struct sdb_saga_step {
    const char *name;
    sdb_saga_fn action, compensation;
    /*
     * 0: the callbacks only use call->txn, so their writes commit exactly once, with the saga's
     * progress. 1: they have effects outside the database, and must be idempotent.
     */
    int is_external;
    const char *action_url, *compensation_url;
    const char *authorization;      /* the value of that header, for both URLs */
    unsigned timeout_ms;            /* of one attempt; 10,000 */
    unsigned attempts;              /* 5 */
    unsigned compensation_attempts; /* 10 */
    unsigned backoff_ms;            /* before the second attempt, and then doubled; 200 */
    unsigned max_backoff_ms;        /* 60,000, or backoff_ms if that is more */
} sdb_saga_step;

typedef struct sdb_saga_type {
    size_t size; /* sizeof(sdb_saga_type) */
    const char *name;
    const sdb_saga_step *steps;
    size_t step_count;
    uint64_t timeout_ms;   /* no action begins later than this after the start; 0: no limit */
    uint64_t retention_ms; /* of a completed or compensated saga; 30 days. Both: up to 100 years. */

    /* Optional topics, for choreography. The id and data of an event are a saga's id and input. */
    const char *start_on, *abort_on;
    const char *completed_event, *compensated_event;
} sdb_saga_type;

/*
 * Stores a type, or replaces it. A saga keeps the definition with which it started. The first call
 * creates the keyspace "sdb/sagas" in a commit of its own. Errors: SDB_INVALID, SDB_LIMIT.
 */
SDB_API SDB_MUST_USE sdb_status sdb_saga_define(sdb_db *db, sdb_txn *txn,
                                                const sdb_saga_type *type);
/* Removes a type and its subscriptions. Its sagas continue. SDB_NOTFOUND if there is none. */
SDB_API SDB_MUST_USE sdb_status sdb_saga_undefine(sdb_db *db, sdb_txn *txn, const char *type);

/* ---- starting and operating --------------------------------------------------------------- */

/*
 * Creates a saga. SDB_EXISTS: it was started before, with this input. SDB_CONSTRAINT: with another
 * input. SDB_NOTFOUND: the type is not defined. SDB_LIMIT: the input is too large.
 */
SDB_API SDB_MUST_USE sdb_status sdb_saga_start(sdb_db *db, sdb_txn *txn, const char *type,
                                               const char *id, sdb_slice input);

/*
 * These three return SDB_NOTFOUND if there is no such saga. A note may be NULL, and is SDB_LIMIT
 * above SDB_SAGA_MESSAGE_MAX bytes.
 *
 * Abort compensates a running or completed saga, after any attempt in progress, and leaves others
 * unchanged. Retry gives the failed compensation of a parked saga new attempts, with the URLs and
 * authorization that the type has now. Resolve records that an operator has undone that step; the
 * remaining compensations then run. Both return SDB_CONSTRAINT unless the saga is parked.
 */
SDB_API SDB_MUST_USE sdb_status sdb_saga_abort(sdb_db *db, sdb_txn *txn, const char *type,
                                               const char *id, const char *note);
SDB_API SDB_MUST_USE sdb_status sdb_saga_retry(sdb_db *db, sdb_txn *txn, const char *type,
                                               const char *id);
SDB_API SDB_MUST_USE sdb_status sdb_saga_resolve(sdb_db *db, sdb_txn *txn, const char *type,
                                                 const char *id, const char *note);

/* Returns a copy, or SDB_NOTFOUND. Free it before sdb_close; sdb_saga_free accepts NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_saga_get(sdb_db *db, sdb_txn *txn, const char *type,
                                             const char *id, sdb_saga_info **out_saga);
SDB_API void sdb_saga_free(sdb_saga_info *saga);

/*
 * Calls `fn` for the sagas in `state`, in the order of "TYPE/ID", until it returns other than 0.
 * `type` limits the list to one type, and `after` continues after a "TYPE/ID". Both may be NULL.
 */
SDB_API SDB_MUST_USE sdb_status sdb_saga_list(sdb_db *db, sdb_saga_state state, const char *type,
                                              const char *after,
                                              int (*fn)(void *context, const sdb_saga_info *saga),
                                              void *context);

/* ---- events ------------------------------------------------------------------------------- */

typedef struct sdb_saga_event {
    uint64_t position; /* from 1, without gaps; the same after a restart and on every node */
    uint64_t time_ms;
    const char *topic, *id;
    sdb_slice data;
} sdb_saga_event;

/*
 * Publishes an event. After the commit, a runner or server delivers it exactly once to each type
 * that subscribes to the topic. Publishers do not conflict with each other. SDB_NOTFOUND: no type
 * was ever defined. SDB_LIMIT: the data is too large.
 */
SDB_API SDB_MUST_USE sdb_status sdb_saga_publish(sdb_db *db, sdb_txn *txn, const char *topic,
                                                 const char *id, sdb_slice data);
/*
 * Calls `fn` for the delivered events after a position, until it returns other than 0. They are
 * durable, and are kept for 30 days. SDB_NOTFOUND: the next one has expired, and `after` is not 0.
 */
SDB_API SDB_MUST_USE sdb_status sdb_saga_events(sdb_db *db, uint64_t after,
                                                int (*fn)(void *context,
                                                          const sdb_saga_event *event),
                                                void *context);

/* ---- running callbacks -------------------------------------------------------------------- */

/* For one thread at a time. Any number of runners, in any processes, may share a database. */
typedef struct sdb_saga_runner sdb_saga_runner;

typedef struct sdb_saga_runner_options {
    size_t size;                /* sizeof(sdb_saga_runner_options) */
    const sdb_saga_type *types; /* borrowed; callbacks are found by the names of type and step */
    size_t type_count;
    void *context;
    /*
     * Optional: supplies the transactions of local steps, such as sdb_sql_txn after BEGIN. It calls
     * fn(txn, argument), commits after SDB_OK and otherwise rolls back, and returns the first
     * status that is not SDB_OK. By default a step gets a serializable transaction.
     */
    sdb_status (*transact)(void *context, sdb_txn_fn fn, void *argument);
} sdb_saga_runner_options;

/* It writes nothing and starts no thread. Close it before the database; closing accepts NULL. */
SDB_API SDB_MUST_USE sdb_status sdb_saga_runner_open(sdb_db *db,
                                                     const sdb_saga_runner_options *options,
                                                     sdb_saga_runner **out_runner);
SDB_API void sdb_saga_runner_close(sdb_saga_runner *runner);

/*
 * Delivers events and makes at most one attempt, in the calling thread. If nothing is due, it first
 * waits on the change feed for up to `wait_ms`.
 *
 * SDB_OK: it made progress, which includes recording a failed attempt. SDB_END: it has no work.
 * SDB_TIMEOUT: it has work that is due later. Other errors are the database's, such as SDB_READONLY
 * on a follower; nothing is lost, and the caller may pause and call it again.
 */
SDB_API SDB_MUST_USE sdb_status sdb_saga_run(sdb_saga_runner *runner, unsigned wait_ms);

#ifdef __cplusplus
}
#endif
#endif
