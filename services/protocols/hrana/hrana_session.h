/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hrana_session.h: what the leader keeps of a stream while it runs a call, or has a transaction,
 * a cursor or stored SQL.
 *
 * The functions for workers return SDB_END when they suspend: to wait for the write lock, or
 * because a part of a cursor is full. They are then called again with the same arguments.
 */
#ifndef SDB_SERVICES_PROTOCOLS_HRANA_HRANA_SESSION_H
#define SDB_SERVICES_PROTOCOLS_HRANA_HRANA_SESSION_H

#include "index/kv/core/retry_policy.h"
#include "services/protocols/hrana/hrana_stored.h"

enum { HRANA_PART_BYTES = 128 * 1024 };

enum hrana_interruption {
    HRANA_UNINTERRUPTED,
    HRANA_ABANDONED,
    HRANA_REVOKED,
    HRANA_DEPOSED, /* this node is no longer the leader */
    HRANA_STOPPING
};

enum hrana_verb {
    HRANA_OTHER,
    HRANA_INSERT,
    HRANA_UPDATE_OR_DELETE,
    HRANA_EXPLAIN,
    HRANA_ROLLBACK,
    HRANA_BEGIN,
    HRANA_BEGIN_READONLY
};

/* The statement in progress. */
struct hrana_statement {
    sdb_stmt *stmt;
    enum hrana_verb verb;
    size_t size; /* of its text */
    uint64_t rows;
    bool writes;
    bool must_lock; /* it looks like a query, but has tried to commit */
    struct running_statement *listing; /* while it is with a worker */
};

/* What it takes to run a batch again after a conflict. */
struct hrana_retry {
    bool is_possible; /* all steps so far belong to one transaction, which the first one began */
    struct contention contention;
    size_t output_size; /* before the first result */
    int64_t last_rowid;
};

/* The requests of a call, and how far they have run. A cursor's program outlives its call. */
struct hrana_program {
    struct hrana_body body;
    size_t request, step;
    size_t offset;                  /* in the text of a sequence */
    bool has_begun_batch;           /* the head of its response has been written */
    struct text_writer step_errors; /* of a batch */
    struct hrana_retry retry;       /* of a batch */
    const char *error_code;         /* overrides that of the failure's status */
    uint64_t timeout_ms, deadline_ns;
    size_t max_result;
};

struct hrana_session {
    /* For the loop. A worker reads only `service`, `credential`, `call` and `interruption`. */
    struct list_link link, lock_link;
    struct hrana_service *service;
    struct credential credential;
    struct hrana_ticket ticket;
    struct hrana_call *call; /* NULL between calls */
    atomic_int interruption; /* never cleared */
    bool is_ending, has_cursor;
    uint64_t idle_since_ns;
    struct net_timer timer;
    struct job job;
    struct durable_wait sync;

    /* For the worker, while `job` is queued or running. */
    struct sql_connection *connection; /* NULL if `state` is current */
    struct sql_session_state state;
    struct hrana_stored stored;
    struct hrana_program program;
    struct hrana_statement statement;
    bool is_closed, is_read_only;
    bool is_writing;  /* the transaction has the write lock and the newest snapshot */
    bool awaits_lock; /* the reason for the suspension */
    /* These three describe the current call. */
    bool may_have_committed, was_deposed, has_lost_state;
};

static inline bool hrana_in_transaction(const struct hrana_session *session)
{
    return session->connection && sdb_sql_txn(session->connection->sql);
}

static inline bool hrana_program_is_done(const struct hrana_program *program)
{
    return program->request == program->body.request_count;
}

/* hrana_session.c, for the loop */

void sdb__hrana_sessions_init(struct hrana_service *service);
/* Finds or creates the session and takes the call's body. After SDB_OK it finishes the call. */
sdb_status sdb__hrana_session_run(struct hrana_call *call);
/* The session ends after its call, or if it has none, in a later turn. */
void sdb__hrana_session_interrupt(struct hrana_session *session, enum hrana_interruption reason);
void sdb__hrana_session_abandon(struct hrana_service *service, struct credential credential,
                                const struct hrana_ticket *ticket);

/* hrana_session.c, for workers */

/* Never waits. Returns true if the session now has the write lock. */
bool sdb__hrana_lock_try(struct hrana_session *session);
/* Does nothing unless the session has it. */
void sdb__hrana_lock_release(struct hrana_session *session);
/* Rolls back, and frees the statement, the connection, the stored SQL and the lock. */
void sdb__hrana_session_close(struct hrana_session *session);

/* hrana_program.c and hrana_statement.c, for workers */

/* Runs the program until it is done or suspends, and writes to the call's `out`. */
void sdb__hrana_program_run(struct hrana_session *session);
/*
 * Runs or describes the first statement of `sql`, as the current request asks, and writes its
 * result. The caller discards that output after a failure, or if it waits for the lock.
 */
sdb_status sdb__hrana_statement_run(struct hrana_session *session, const struct hrana_step *step,
                                    sdb_slice sql);
void sdb__hrana_statement_free(struct hrana_session *session);
/* Returns the text from its first token that is not a semicolon. */
sdb_slice sdb__hrana_skip_separators(sdb_slice sql);

#endif
