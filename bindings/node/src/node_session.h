/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_session.h: a connection as a server of requests.
 *
 * Each operation reads its arguments from a message and writes its results to another. None uses
 * Node-API, so any of them can run on JavaScript's thread or on a background thread. SQL goes
 * through the drop-in library, which supplies SQLite's locking, error codes and extensions.
 *
 * JavaScript holds no pointers. It names statements and cursors by slot numbers, and the session
 * frees them all when it closes, so the order of garbage collection does not matter.
 *
 * An operation's comment gives its arguments, and after "->" its results.
 */
#ifndef SDB_NODE_SESSION_H
#define SDB_NODE_SESSION_H

#include <sdb/function.h>

#include "bindings/node/src/node_wire.h"
#include "sql-lite-frontend/sqlite3/bridge.h"
#include "sql-lite-frontend/schema/read_mark.h"

#define PROPAGATE(call)                                                                            \
    do {                                                                                           \
        const sdb_status status_ = (call);                                                         \
        if (status_ != SDB_OK) return status_;                                                     \
    } while (0)

/* In the order of `Callback` in lib/callbacks.js. */
enum callback {
    CALLBACK_LOG, CALLBACK_PROGRESS, CALLBACK_SCALAR, CALLBACK_STEP, CALLBACK_INVERSE,
    CALLBACK_VALUE, CALLBACK_FINISH, CALLBACK_OPEN_TABLE, CALLBACK_START_SCAN, CALLBACK_NEXT_ROW,
    CALLBACK_RELEASE, CALLBACK_WARN
};

enum { SESSION_WRITE_REFUSED = SQLITE_ERROR | 101 << 8 }; /* as in lib/errors.js */

typedef void (*destroy_fn)(void *object);

struct slot {
    void *object;
    destroy_fn destroy; /* also identifies the type of the object */
    bool is_pinned;
};

struct session {
    sqlite3 *db; /* NULL before it is opened and after it is closed */
    sdb_sql *sql;
    sdb_txn *txn; /* during an operation with ACCESS_READ or ACCESS_WRITE */
    sdb_db *snapshot; /* if set, this named snapshot replaces the database for all but SQL */
    struct slot *slots;
    size_t slot_count, pinned_count;
    struct read_mark pinned_mark; /* of a reader's pinned read, which its BEGIN would forget */
    bool is_verbose, is_closing, has_failed;
    uint64_t callback_count;
    bool is_in_background;
    bool is_reader;      /* it was opened by bridge_open_reader */
    bool runs_jobs;      /* the main thread makes synchronous calls beside its requests */
    bool is_published;   /* session_publish has been called */
    bool refuses_writes; /* the request has the kind WIRE_READ_ONLY */
    bool may_need_main;  /* later calls must not overtake the request yet */
    bool is_brief;       /* the request is interrupted when it turns out to be slow */
    bool was_cut_short;  /* that has happened */
    bool is_polled;      /* it has no thread, so a request must not wait for another commit */
    bool must_repeat;    /* the request would have waited, and has changed nothing */
    struct queue_watch *watch;
    struct wire_writer reply, callback;
    /* Delivers `callback`. The answer lasts until the next callback; it is empty on a failure. */
    sdb_slice (*call_javascript)(struct session *session);
    int (*is_cancelled)(void *session);
    int (*on_lock_wait)(void *session); /* also returns whether the request is cancelled */
};

enum access {
    ACCESS_NO_DATABASE = -2,       /* the link need not be open */
    ACCESS_NONE = -1,              /* the operation takes its own locks */
    ACCESS_READ = BRIDGE_READ_TXN, /* it gets the open transaction, or else one of its own */
    ACCESS_WRITE = BRIDGE_WRITE_TXN,
    ACCESS_SQL_READ = BRIDGE_READ, /* it needs only the locks, as a statement does */
    ACCESS_SQL_WRITE = BRIDGE_WRITE
};

struct operation {
    const char *name; /* NULL ends a list */
    sdb_status (*run)(struct session *s, struct wire_reader *in);
    enum access access;
};

extern const struct operation database_operations[], statement_operations[],
    function_operations[], table_operations[], keyspace_operations[], document_operations[],
    cypher_operations[], queue_operations[], history_operations[], topic_operations[],
    bucket_operations[], tuple_operations[], job_operations[], archive_operations[];

/* Makes the session ready for requests, once `db` is open. */
void session_attach(struct session *s);
/* Lets readers follow the session from now on. The first call needs it to be idle. */
void session_publish(struct session *s);
/* Runs an operation, and leaves its results or its error in s->reply. */
void session_serve(struct session *s, const struct operation *operation, struct wire_reader *in);
/* Rolls back and frees everything but the message buffers. Calls no JavaScript. */
void session_close(struct session *s);
sdb_db *session_database(const struct session *s);

/* These put an error into the reply, unless it has one, and return the status to pass on. */
sdb_status session_check(struct session *s, int sqlite_code);
sdb_status session_note(struct session *s, sdb_status status);
sdb_status session_check_may_write(struct session *s);
sdb_status session_fail(struct session *s, int sqlite_code);
sdb_status session_fail_with(struct session *s, int sqlite_code, const char *message);
/* The connection's own error. `position` is an index in the UTF-16 form of the SQL, or -1. */
sdb_status session_fail_at(struct session *s, int64_t position);
/* Empties the reply, for another attempt. */
void session_begin_reply(struct session *s);

/* These only set sdb_errmsg(). */
sdb_status out_of_memory(void);
sdb_status fail_missing(const char *kind, const char *name);

/* Replies with `value`, or with NULL if `status` is SDB_NOTFOUND. Returns any other failure. */
sdb_status put_if_found(struct session *s, sdb_status status, uint64_t value);
/* Takes a slot. Returns the transaction that openSnapshot has put there, or else s->txn. */
sdb_txn *take_reading_txn(const struct session *s, struct wire_reader *in);

/* Whether a request that has found nothing may wait. If not, the link repeats it later. */
bool session_may_wait(struct session *s);

/* Whether a list of results should end here, and continue in the next reply. */
bool session_reply_is_full(const struct session *s);

/* Replaces the object in a slot. The slot owns the new one; a failure destroys it. */
sdb_status slot_set(struct session *s, uint64_t number, void *object, destroy_fn destroy);
/* NULL if the slot has no object of this type. */
void *slot_get(const struct session *s, uint64_t number, destroy_fn destroy);
void slot_clear(struct session *s, uint64_t number);
/* As slot_set, for an object that uses the database outside any statement. */
sdb_status slot_set_pinned(struct session *s, uint64_t number, void *object, destroy_fn destroy);

/* Begins a call of the JavaScript object `target`, and returns the writer for its arguments. */
struct wire_writer *callback_begin(struct session *s, enum callback kind, uint64_t target);
/* Makes the call. `out_answer` may be NULL. */
sdb_status callback_send(struct session *s, struct wire_reader *out_answer);

/* An object of JavaScript that SQL refers to: a function, a module or a table. */
struct target {
    struct session *session;
    uint64_t id;
};

struct target *target_new(struct session *s, uint64_t id);
/* Also lets JavaScript forget the object. */
void target_free(void *target);
void put_arguments(struct wire_writer *out, sdb_call *call);
void give_value(sdb_call *call, struct wire_value value);

#endif
