/* SPDX-License-Identifier: Apache-2.0 */
/*
 * binding.h: the extension module sdb._native, on Python's stable ABI.
 *
 * SQL runs on a connection of the drop-in library, and the other models through its bridge. The
 * module holds what must be fast or must call C; the rest is Python, in ../sdb.
 *
 * Invariants:
 *   I1 The library is called only between connection_enter and connection_leave. One thread at a
 *      time is inside, and the connection cannot close meanwhile. py_watcher.c is the exception.
 *   I2 Every library object that outlives a call is a `struct resource` of its connection. Closing
 *      the connection releases it and clears its owner's pointer.
 *   I3 The owner of a resource keeps the Connection object alive, even while a cycle is collected.
 *   I4 The GIL is released around every call that can wait for another connection.
 *
 * A function that returns false or NULL has set an exception, unless it says otherwise.
 */
#ifndef SDB_PYTHON_BINDING_H
#define SDB_PYTHON_BINDING_H

#define PY_SSIZE_T_CLEAN
#define Py_LIMITED_API 0x030b0000
#include <Python.h>

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <structmember.h>

#include "sql-lite-frontend/sqlite3/bridge.h"
#include "engine/platform/futex.h"

#define METHOD(function) ((PyCFunction)(void (*)(void))(function))
#define BASE_TYPE_FLAGS (Py_TPFLAGS_DEFAULT | Py_TPFLAGS_HAVE_GC | Py_TPFLAGS_BASETYPE)
#define WITHOUT_GIL(statement)                                                                     \
    do {                                                                                           \
        PyThreadState *saved_thread = PyEval_SaveThread();                                         \
        statement;                                                                                 \
        PyEval_RestoreThread(saved_thread);                                                        \
    } while (0)

/* ---- the module (py_module.c) -------------------------------------------------------------- */

extern struct module_state {
    PyTypeObject *connection_type, *cursor_type, *handle_type, *keyspace_type, *row_type;
    PyObject *programming_error, *operational_error, *make_error; /* of sdb._errors */
    PyObject *report_warnings;                                    /* of sdb._warnings */
    PyObject *adapt_parameter, *adapt_result, *describe, *expiry_after; /* of sdb._values */
    struct connection *connections; /* all that exist */
    unsigned long exiting_thread;   /* 0 until the program has ended (py_exit.c) */
    bool adapts_base_types, prints_callback_errors;
    unsigned forks;
} module;

extern PyType_Spec connection_spec, cursor_spec, handle_spec, keyspace_spec, row_spec;
extern PyMethodDef arrow_functions[], blob_functions[], callback_functions[], copy_functions[],
    cypher_functions[], document_functions[], exit_functions[], function_functions[],
    queue_functions[], range_functions[], reader_functions[], snapshot_functions[],
    storage_functions[], tuple_functions[], watcher_functions[], job_functions[],
    archive_functions[];

/* The last step of every tp_dealloc. */
void object_free(void *object);
/* Zeroed memory, for PyMem_Free. */
void *allocate(size_t size);
/* Appends `item`, which may be NULL after a failure, and drops the reference to it. */
bool append_new(PyObject *list, PyObject *item);

/* Stores a new reference, and then drops the old one, which can run any code. */
static inline void replace_reference(PyObject **slot, PyObject *value)
{
    PyObject *old = *slot;

    *slot = value;
    Py_XDECREF(old);
}

static inline PyObject *none_if(bool succeeded)
{
    return succeeded ? Py_NewRef(Py_None) : NULL;
}

/* ---- connections (py_connection.c, py_guard.c) --------------------------------------------- */

struct resource {
    struct resource *next, **link;
    struct resource **owner; /* NULL once the owner has been deallocated */
    void (*release)(struct resource *);
};

/* The context of an SQL function or a collation. */
struct callback {
    struct callback *next;
    struct connection *connection;
    PyObject *callable;
};

typedef struct connection {
    PyObject_HEAD
    struct connection *next, **link; /* in module.connections */
    sqlite3 *db;    /* NULL if it is closed */
    struct warning_list *warnings; /* those of `db` */
    unsigned epoch; /* changes when the main database is replaced; 0 before __init__ */
    unsigned forks; /* module.forks when is_inherited was determined */
    unsigned long creator; /* the only thread that may use it, or 0 */
    bool is_inherited;
    bool has_orphans;
    unsigned watchers; /* threads that wait for an event, without the lock */
    unsigned opening_readers; /* threads that use `db` without the lock (py_reader.c) */
    long long last_rowid;     /* for the cursors of its readers */

    /* The recursive lock of I1. The GIL protects it; a waiter receives it through `handoff`. */
    unsigned long holder;
    unsigned depth, waiters;
    unsigned reservations; /* the holder keeps the lock between calls, for a transaction block */
    unsigned pooled_reservations; /* those of them that belong to a request, not to a thread */
    bool is_restricted; /* a callback is running that must not use the connection */
    futex handoff; /* 1 from a handoff until a waiter takes it */

    struct resource *resources;
    PyObject *statements; /* the cache: SQL text to the capsule of a `struct statement` */
    int cache_size, detect_types, native_types, timeout_ms;
    PyObject *row_factory, *text_factory;

    PyObject *begin;     /* the SQL that opens an implicit transaction, or None */
    unsigned blocks;     /* open `with transaction()` blocks */
    bool joins_models;   /* a write to another model first calls Connection._join */
    /* Of the transaction: a _tasks.Owner, None for no task, NULL if unknown or shared by tasks. */
    PyObject *owner;
    unsigned long txn_serial; /* changes after a transaction ends, and when the connection closes */
    unsigned long drops_until; /* exceeds txn_serial if the transaction has dropped a keyspace */
    /* Exceeds txn_serial if _join began the transaction, and no DML ran outside transaction(). */
    unsigned long join_until;
    bool has_provisional;      /* the transaction may be provisional; see _provisional.py */
    bool has_task_writers;     /* Connection._writers has tasks that wrote in the transaction */
    bool has_rolled_back;      /* the transaction, during the current call */
    bool has_refused_tasks;    /* tasks of a rolled-back transaction may still be running */

    struct callback *callbacks;
    PyObject *authorizer, *tracer, *progress;
    int progress_steps, progress_left;
    uint64_t signal_check_ms;
    PyThreadState **late_release; /* see statement_step */
    PyObject *on_delay;           /* called once (../sdb/_scheduler.py); may be NULL */
    PyObject *callback_error;     /* the cause of the next error */
    bool raises_callback_error;   /* it replaces that error instead */
    atomic_bool is_cancelled;     /* interrupts running statements until it is cleared */
    bool reports_long_reads;      /* to on_delay, and not only waits for a lock */
    unsigned read_polls;          /* calls of the progress handler since on_delay was set */
} Connection;

/* Raises ProgrammingError. */
static inline bool misuse(const char *message)
{
    PyErr_SetString(module.programming_error, message);
    return false;
}

/* An "O&" converter. */
int as_connection(PyObject *object, void *out_connection);
bool connection_check_open(Connection *c);
/* These two do not raise. */
bool connection_is_inherited(Connection *c);
bool connection_in_transaction(const Connection *c);
/* Enters a connection that may be closed, or whose transaction block has failed. */
bool connection_lock(Connection *c);
bool connection_enter(Connection *c);
void connection_leave(Connection *c);
/* After the caller's own BEGIN or for a write, calls Connection._claim unless there is an owner. */
bool connection_claim(Connection *c, bool is_explicit_begin);
/* Before anything but a read, keeps the caller out of another's provisional transaction. */
bool connection_share(Connection *c, bool is_dml);
/* Before a write, begins the transaction of the caller's `with db:`, if there is one. */
bool connection_join(Connection *c);
/* Before a COMMIT statement, raises if another task has rolled back writes of the caller. */
bool connection_check_commit(Connection *c);
/* Takes over a library connection that has just been opened. */
void connection_set_database(Connection *self, sqlite3 *db);
/* The same for a reader or a clone, which gets the options of its original. */
void connection_set_copy(Connection *self, const Connection *original, sqlite3 *db);
/* No other thread may be inside the connection. */
void connection_close_database(Connection *self);
/* Never returns in a daemon thread once the program has ended (py_exit.c). */
void stop_if_exiting(void);
/* Ends a reservation, from any thread. */
void connection_unreserve(Connection *c);
/* Raises the connection's last error unless `code` is SQLITE_OK. */
bool connection_check(Connection *c, int code);
void raise_error(int code, const char *message);
/* bridge_call without the GIL. It enters the connection. A negative result has raised. */
sdb_status connection_call(Connection *c, enum bridge_use use, bridge_fn fn, void *context);
/* The same for a definition, which like CREATE TABLE begins no implicit transaction. */
sdb_status connection_define(Connection *c, enum bridge_use use, bridge_fn fn, void *context);

void resource_add(Connection *c, struct resource *resource, struct resource **owner);
void resource_release(struct resource *resource); /* accepts NULL */
/* For tp_dealloc, which must not wait: a connection that is in use releases it later. */
void resource_abandon(Connection *c, struct resource *resource);

/* An opaque Python object that owns a resource. */
typedef struct {
    PyObject_HEAD
    Connection *connection;
    struct resource *resource;
} Handle;

/* Returns a zeroed struct of `size` bytes that begins with a resource, which `release` frees. */
void *handle_new(Connection *c, size_t size, void (*release)(struct resource *),
                 PyObject **out_handle);
/* Enters the connection and returns the resource, whose kind is told by its `release`. */
void *handle_enter(Handle *handle, void (*release)(struct resource *));

/* ---- warnings (py_warning.c) --------------------------------------------------------------- */

/* Clears the list. False: a filter has raised one. An exception that is already set stays. */
bool report_warnings(struct warning_list *warnings);
/* For a call that leaves the connection several times, and reports once. */
void move_warnings(Connection *c, struct warning_list *to);

/* Only the outermost call reports them, so that no filter interrupts sdb's own Python code. */
static inline bool connection_has_warnings(const Connection *c)
{
    return c->db && !warnings_are_empty(c->warnings) && c->depth == 1;
}

/* Call it before leaving a connection on which a statement may have run. */
static inline bool connection_warn(Connection *c)
{
    return !connection_has_warnings(c) || report_warnings(c->warnings);
}

/* Reports the warnings, and leaves. Returns `result`, which may be NULL, unless one is raised. */
static inline PyObject *connection_return(Connection *c, PyObject *result)
{
    if (!connection_warn(c)) Py_CLEAR(result);
    connection_leave(c);
    return result;
}

/* ---- calls from the library to Python (py_callback.c) -------------------------------------- */

struct callback_frame {
    Connection *connection;
    PyObject *callable;
    PyGILState_STATE gil;
    PyThreadState **late_release;
    bool was_restricted;
    PyObject *type, *value, *traceback; /* an exception that was already being raised */
};

struct callback_frame callback_enter(Connection *c, PyObject *callable, bool is_restricted);
/* Moves the current exception to callback_error. Leaving does that too. */
void callback_keep_error(const struct callback_frame *frame, bool must_raise);
void callback_leave(const struct callback_frame *frame);
/* Has statements and lock waits check for signals, and statements call the progress handler. */
void watch_progress(Connection *c);
/* Tells an async connection that a call has its snapshot, and may take long. It needs no GIL. */
void report_long_read(Connection *c);

/* ---- values (py_value.c) ------------------------------------------------------------------- */

/* The bytes of a str, as UTF-8, or of a bytes-like object. */
struct byte_view {
    sdb_slice bytes;
    PyObject *copy; /* of a buffer, which another thread could change */
};

/* `object` must outlive the view. */
bool view_init(struct byte_view *view, PyObject *object);
static inline void view_done(struct byte_view *view)
{
    Py_XDECREF(view->copy);
}

PyObject *slice_to_python(sdb_slice bytes, bool is_text);

/* Copies of byte strings, collected without the GIL. */
struct slice_list {
    char *data;
    size_t size, capacity;
};

sdb_status slices_add(struct slice_list *slices, sdb_slice bytes);
bool slices_are_full(const struct slice_list *slices);
/* Frees them. Unless `status` is negative, it returns (list, whether `status` is SDB_OK). */
PyObject *slices_finish(struct slice_list *slices, sdb_status status, bool is_text);

/* Whether a value can be bound without an adapter. */
static inline bool is_base_type(PyObject *value)
{
    return PyLong_CheckExact(value) || PyUnicode_CheckExact(value) || PyFloat_CheckExact(value) ||
           value == Py_None || PyBytes_CheckExact(value) || PyBool_Check(value);
}

/* `parameters` is a sequence, a mapping or NULL. */
bool bind_parameters(Connection *c, sqlite3_stmt *stmt, PyObject *parameters);
/* `text_factory` may be NULL for str. */
PyObject *column_value(sdb_stmt *stmt, unsigned column, PyObject *text_factory);
/* The current row as a tuple. `converters` is NULL or comes from sdb._values.describe. */
PyObject *row_values(const Connection *c, sdb_stmt *stmt, PyObject *converters);

/* ---- statements and cursors (py_statement.c, py_cursor.c, py_row.c, py_arrow.c) ------------ */

struct statement {
    struct resource resource; /* while it is in use */
    PyObject *capsule;        /* owns this struct; the cache and the user each hold a reference */
    sqlite3_stmt *stmt;       /* NULL for empty SQL */
    bool is_dml, is_query, is_commit, is_in_use;
    PyObject *description, *converters;
    struct column_key *columns; /* from which those two were computed */
    unsigned column_count;
};

/* Takes a statement from the cache, or prepares it. resource_release returns it. */
struct statement *statement_take(Connection *c, PyObject *sql, struct resource **owner);
/*
 * Returns SQLITE_ROW or SQLITE_DONE, or raises and returns SQLITE_ERROR. Unless the step `may_wait`
 * for a lock, the GIL is released only once it has done a few hundred rows' worth of work.
 */
int statement_step(Connection *c, sqlite3_stmt *stmt, bool may_wait);
/* Brings `description` and `converters` up to date. */
bool statement_describe(const Connection *c, struct statement *s);
bool statement_run(Connection *c, PyObject *sql);
/* Raises an error for a query that takes messages. `method` discards its rows. */
bool statement_may_drop_rows(Connection *c, sqlite3_stmt *stmt, const char *method);
bool script_run(Connection *c, const char *text);

typedef struct {
    PyObject_HEAD
    Connection *connection;
    struct resource *statement; /* between calls: on the next row to return, or NULL */
    PyObject *sql, *description, *converters, *row_factory, *weak_references;
    PyObject *exported; /* the capsule of arrow_export, which has the remaining rows */
    long long rowcount, lastrowid;
    int arraysize;
    bool has_lastrowid, is_closed, is_busy, takes_messages;
} Cursor;

PyObject *cursor_new(Connection *c);
PyObject *cursor_execute(Cursor *self, PyObject *const *args, Py_ssize_t count);
PyObject *cursor_executemany(Cursor *self, PyObject *const *args, Py_ssize_t count);
PyObject *cursor_executescript(Cursor *self, PyObject *const *args, Py_ssize_t count);
PyObject *row_new(PyTypeObject *type, const Cursor *cursor, PyObject *values);
/* Reads the remaining rows into an "arrow_array_stream" capsule. */
PyObject *arrow_export(Connection *c, sqlite3_stmt *stmt);
/* Returns another stream of an export. Each batch goes to the stream that reads it first. */
PyObject *arrow_share(PyObject *capsule);
/* Moves *statement into a new handle, from which arrow_read takes up to `rows` rows at a time. */
PyObject *arrow_open_reader(Connection *c, struct resource **statement, uint64_t rows);

/* ---- keyspaces (py_keyspace.c, py_snapshot.c) ---------------------------------------------- */

typedef struct {
    PyObject_HEAD
    Connection *connection;
    sdb_keyspace *keyspace;
    uint64_t handle_id; /* of the database handle that owns `keyspace` */
    Handle *snapshot; /* the named snapshot that it belongs to, or NULL */
    unsigned epoch; /* the connection's, for which `keyspace` is valid */
    bool is_text;
} Keyspace;

bool keyspace_enter(Keyspace *self);
/* connection_call that also raises if SDB_NOTFOUND is due to a dropped keyspace. */
sdb_status keyspace_call(const Keyspace *self, enum bridge_use use, bridge_fn fn, void *context);
/* connection_call on an open named snapshot. The scope has no `sql`, and writes are refused. */
sdb_status snapshot_call(Handle *snapshot, enum bridge_use use, bridge_fn fn, void *context);
/* Raises if sdb uses the name itself. */
bool keyspace_check_name(const char *name);

#endif
