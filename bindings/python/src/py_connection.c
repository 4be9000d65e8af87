/* SPDX-License-Identifier: Apache-2.0 */
/* py_connection.c: the base class of sdb.Connection. */
#include "bindings/python/src/binding.h"

#include <sdb/connection.h>
#include <stdio.h>
#include <unistd.h>

int as_connection(PyObject *object, void *out_connection)
{
    *(PyObject **)out_connection = object;
    if (PyObject_TypeCheck(object, module.connection_type)) return 1;
    PyErr_Format(PyExc_TypeError, "expected an sdb.Connection, got %R", Py_TYPE(object));
    return 0;
}

/* ---- opening and closing ------------------------------------------------------------------- */

static PyObject *connection_new(PyTypeObject *type, PyObject *Py_UNUSED(args),
                                PyObject *Py_UNUSED(keywords))
{
    Connection *self = (Connection *)PyType_GenericAlloc(type, 0);

    if (!self) return NULL;
    self->next = module.connections;
    if (self->next) self->next->link = &self->next;
    self->link = &module.connections;
    module.connections = self;
    self->forks = module.forks;
    self->statements = PyDict_New();
    if (!self->statements) Py_CLEAR(self);
    return (PyObject *)self;
}

/* A finalizer cannot raise, and at the exit sys.stderr may be gone. */
static void close_or_warn(sqlite3 *db)
{
    if (bridge_sync_before_close(db) != SQLITE_OK)
        (void)fprintf(stderr, BRIDGE_UNSAVED_COMMITS, sqlite3_errmsg(db));
    (void)sqlite3_close_v2(db);
}

void connection_close_database(Connection *self)
{
    sqlite3 *db = self->db;

    self->db = NULL;
    self->txn_serial++;
    if (!db) return;
    while (self->opening_readers) WITHOUT_GIL((void)usleep(1000));
    while (self->resources) resource_release(self->resources);
    PyDict_Clear(self->statements);
    WITHOUT_GIL(close_or_warn(db));
}

static void note_rollback(void *connection)
{
    ((Connection *)connection)->has_rolled_back = true;
}

void connection_set_database(Connection *self, sqlite3 *db)
{
    self->db = db;
    self->warnings = bridge_warnings(db);
    self->epoch++;
    (void)sqlite3_rollback_hook(db, note_rollback, self);
    watch_progress(self);
}

void connection_set_copy(Connection *self, const Connection *original, sqlite3 *db)
{
    self->cache_size = original->cache_size;
    self->detect_types = original->detect_types;
    self->native_types = original->native_types;
    self->timeout_ms = original->timeout_ms;
    connection_set_database(self, db);
}

static bool lock_and_close(Connection *self)
{
    int code;

    if (!connection_lock(self)) return false;
    if (self->depth > 1) {
        connection_leave(self);
        return misuse("cannot close a connection from within one of its calls");
    }
    WITHOUT_GIL(code = bridge_sync_before_close(self->db));
    if (code != SQLITE_OK) {
        raise_error(sqlite3_extended_errcode(self->db), sqlite3_errmsg(self->db));
        connection_leave(self);
        return false;
    }
    connection_close_database(self);
    return true;
}

static PyObject *connection_open(Connection *self, PyObject *args)
{
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE;
    int is_uri, timeout_ms, checks_thread, file_access, skips_log, code;
    const char *path, *backend;
    sqlite3 *db;

    if (!PyArg_ParseTuple(args, "ypipiipisp:connect", &path, &is_uri, &timeout_ms, &checks_thread,
                          &self->cache_size, &self->detect_types, &self->native_types,
                          &file_access, &backend, &skips_log) ||
        !lock_and_close(self))
        return NULL;
    if (is_uri) flags |= SQLITE_OPEN_URI;
    if (skips_log) flags |= BRIDGE_OPEN_NO_LOG;
    WITHOUT_GIL(code = bridge_open(path, &db, flags, NULL, backend));
    if (code == SQLITE_OK) {
        connection_set_database(self, db);
        self->timeout_ms = timeout_ms;
        self->creator = checks_thread ? PyThread_get_thread_ident() : 0;
        (void)sqlite3_busy_timeout(db, timeout_ms);
        bridge_set_file_access(db, file_access);
    } else {
        raise_error(sqlite3_extended_errcode(db), sqlite3_errmsg(db));
        WITHOUT_GIL((void)sqlite3_close_v2(db));
    }
    return connection_return(self, none_if(code == SQLITE_OK));
}

static PyObject *connection_close(Connection *self, PyObject *Py_UNUSED(args))
{
    if (!self->epoch) return none_if(connection_check_open(self));
    if (connection_is_inherited(self)) return Py_NewRef(Py_None);
    if (!lock_and_close(self)) return NULL;
    connection_leave(self);
    return Py_NewRef(Py_None);
}

static int connection_traverse(Connection *self, visitproc visit, void *arg)
{
    Py_VISIT(Py_TYPE((PyObject *)self));
    Py_VISIT(self->owner);
    Py_VISIT(self->row_factory);
    Py_VISIT(self->text_factory);
    Py_VISIT(self->authorizer);
    Py_VISIT(self->tracer);
    Py_VISIT(self->progress);
    for (const struct callback *callback = self->callbacks; callback; callback = callback->next)
        Py_VISIT(callback->callable);
    return 0;
}

static int connection_clear(Connection *self)
{
    Py_CLEAR(self->owner);
    Py_CLEAR(self->row_factory);
    Py_CLEAR(self->text_factory);
    Py_CLEAR(self->authorizer);
    Py_CLEAR(self->tracer);
    Py_CLEAR(self->progress);
    for (struct callback *callback = self->callbacks; callback; callback = callback->next)
        replace_reference(&callback->callable, Py_NewRef(Py_None));
    return 0;
}

static void connection_dealloc(Connection *self)
{
    PyObject_GC_UnTrack(self);
    *self->link = self->next;
    if (self->next) self->next->link = self->link;
    if (!connection_is_inherited(self)) { /* otherwise its state may be half-updated */
        connection_close_database(self);
        Py_CLEAR(self->statements);
    }
    connection_clear(self);
    Py_CLEAR(self->begin);
    Py_CLEAR(self->on_delay);
    Py_CLEAR(self->callback_error);
    object_free(self);
}

/* ---- statements ---------------------------------------------------------------------------- */

static PyObject *connection_cursor(Connection *self, PyObject *args, PyObject *keywords)
{
    static const char *names[] = {"factory", NULL};
    PyObject *factory = NULL, *cursor;

    if (!PyArg_ParseTupleAndKeywords(args, keywords, "|O:cursor", (char **)names, &factory) ||
        !connection_enter(self))
        return NULL;
    connection_leave(self);
    if (!factory) return cursor_new(self);
    cursor = PyObject_CallFunctionObjArgs(factory, self, NULL);
    if (cursor && !PyObject_TypeCheck(cursor, module.cursor_type)) {
        PyErr_Format(PyExc_TypeError, "factory must return a cursor, not %R", Py_TYPE(cursor));
        Py_CLEAR(cursor);
    }
    if (cursor && self->row_factory && self->row_factory != Py_None)
        replace_reference(&((Cursor *)cursor)->row_factory, Py_NewRef(self->row_factory));
    return cursor;
}

static PyObject *on_new_cursor(Connection *self,
                               PyObject *(*method)(Cursor *, PyObject *const *, Py_ssize_t),
                               PyObject *const *args, Py_ssize_t count)
{
    PyObject *cursor = cursor_new(self);
    PyObject *result = cursor ? method((Cursor *)cursor, args, count) : NULL;

    Py_XDECREF(cursor);
    return result;
}

static PyObject *connection_execute(Connection *self, PyObject *const *args, Py_ssize_t count)
{
    return on_new_cursor(self, cursor_execute, args, count);
}

static PyObject *connection_executemany(Connection *self, PyObject *const *args, Py_ssize_t count)
{
    return on_new_cursor(self, cursor_executemany, args, count);
}

static PyObject *connection_executescript(Connection *self, PyObject *const *args, Py_ssize_t count)
{
    return on_new_cursor(self, cursor_executescript, args, count);
}

/* Runs `sql` if a transaction is open. */
static PyObject *connection_end(Connection *self, PyObject *sql)
{
    bool ok;

    if (!connection_lock(self)) return NULL;
    ok = connection_check_open(self) &&
         (!connection_in_transaction(self) || statement_run(self, sql));
    connection_leave(self);
    return none_if(ok);
}

static PyObject *connection_begin_concurrent(Connection *self, PyObject *is_serializable)
{
    int code;
    bool ok;

    if (!connection_enter(self)) return NULL;
    WITHOUT_GIL(code = bridge_begin_concurrent(self->db, is_serializable == Py_True));
    ok = connection_check(self, code) && connection_claim(self, true);
    connection_leave(self);
    return none_if(ok);
}

static PyObject *connection_request_priority(Connection *Py_UNUSED(self), PyObject *args)
{
    unsigned conflicts = 0, longest_ms = 0;

    if (!PyArg_ParseTuple(args, "II", &conflicts, &longest_ms)) return NULL;
    bridge_request_priority(conflicts, longest_ms);
    return none_if(true);
}

static PyObject *connection_reserve(Connection *self, PyObject *Py_UNUSED(args))
{
    if (!connection_enter(self)) return NULL;
    self->reservations++;
    connection_leave(self);
    return Py_NewRef(Py_None);
}

/* A generator can leave its block in another thread than it entered it. */
static PyObject *connection_adopt(Connection *self, PyObject *Py_UNUSED(args))
{
    if (self->reservations && !self->depth && !self->creator) {
        self->holder = PyThread_get_thread_ident();
        if (self->pooled_reservations == self->reservations) self->pooled_reservations--;
    }
    return Py_NewRef(Py_None);
}

static PyObject *connection_end_reservation(Connection *self, PyObject *Py_UNUSED(args))
{
    if (!connection_is_inherited(self)) connection_unreserve(self);
    return Py_NewRef(Py_None);
}

static PyObject *connection_interrupt(Connection *self, PyObject *Py_UNUSED(args))
{
    if (!connection_check_open(self)) return NULL;
    sqlite3_interrupt(self->db);
    return Py_NewRef(Py_None);
}

/* Unlike interrupt(), this leaves the connection's idle cursors usable. Any thread may call it. */
static PyObject *connection_set_cancelled(Connection *self, PyObject *flag)
{
    self->is_cancelled = flag == Py_True;
    return Py_NewRef(Py_None);
}

/* Only the thread that makes the next call may set this. */
static PyObject *connection_watch_delays(Connection *self, PyObject *args)
{
    PyObject *callable;
    int is_read;

    if (!PyArg_ParseTuple(args, "Op", &callable, &is_read)) return NULL;
    self->reports_long_reads = is_read;
    self->read_polls = 0;
    replace_reference(&self->on_delay, callable == Py_None ? NULL : Py_NewRef(callable));
    return Py_NewRef(Py_None);
}

/* ---- settings ------------------------------------------------------------------------------ */

static PyObject *connection_setlimit(Connection *self, PyObject *args)
{
    int category, limit;

    if (!PyArg_ParseTuple(args, "ii:setlimit", &category, &limit) || !connection_enter(self))
        return NULL;
    limit = sqlite3_limit(self->db, category, limit);
    connection_leave(self);
    return limit < 0 ? none_if(misuse("'category' is out of bounds")) : PyLong_FromLong(limit);
}

static PyObject *connection_enable_extensions(Connection *self, PyObject *flag)
{
    const int is_on = PyObject_IsTrue(flag);
    bool ok;

    if (is_on < 0 || !connection_enter(self)) return NULL;
    ok = connection_check(self, sqlite3_enable_load_extension(self->db, is_on));
    connection_leave(self);
    return none_if(ok);
}

static PyObject *connection_load_extension(Connection *self, PyObject *args, PyObject *keywords)
{
    static const char *names[] = {"", "entrypoint", NULL};
    const char *path, *entry = NULL;
    char *message = NULL;
    int code;

    if (!PyArg_ParseTupleAndKeywords(args, keywords, "s|$z:load_extension", (char **)names, &path,
                                     &entry) ||
        !connection_enter(self))
        return NULL;
    WITHOUT_GIL(code = sqlite3_load_extension(self->db, path, entry, &message));
    if (code != SQLITE_OK) raise_error(code, message ? message : sqlite3_errstr(code));
    sqlite3_free(message);
    connection_leave(self);
    return none_if(code == SQLITE_OK);
}

static PyObject *get_in_transaction(Connection *self, void *Py_UNUSED(closure))
{
    return connection_check_open(self) ? PyBool_FromLong(connection_in_transaction(self)) : NULL;
}

static PyObject *get_is_usable(Connection *self, void *Py_UNUSED(closure))
{
    return PyBool_FromLong(self->db && !connection_is_inherited(self));
}

static PyObject *get_total_changes(Connection *self, void *Py_UNUSED(closure))
{
    if (!connection_check_open(self)) return NULL;
    return PyLong_FromLongLong(sqlite3_total_changes64(self->db));
}

static PyMethodDef connection_methods[] = {
    {"_open", METHOD(connection_open), METH_VARARGS, NULL},
    {"_end", METHOD(connection_end), METH_O, NULL},
    {"_begin_concurrent", METHOD(connection_begin_concurrent), METH_O, NULL},
    {"_request_priority", METHOD(connection_request_priority), METH_VARARGS, NULL},
    {"_reserve", METHOD(connection_reserve), METH_NOARGS, NULL},
    {"_adopt", METHOD(connection_adopt), METH_NOARGS, NULL},
    {"_unreserve", METHOD(connection_end_reservation), METH_NOARGS, NULL},
    {"_set_cancelled", METHOD(connection_set_cancelled), METH_O, NULL},
    {"_watch_delays", METHOD(connection_watch_delays), METH_VARARGS, NULL},
    {"close", METHOD(connection_close), METH_NOARGS,
     "Close the connection. An open transaction is rolled back."},
    {"cursor", METHOD(connection_cursor), METH_VARARGS | METH_KEYWORDS,
     "Return a new Cursor, or the result of factory(connection)."},
    {"execute", METHOD(connection_execute), METH_FASTCALL,
     "execute($self, sql, parameters=(), /)\n--\n\nCall Cursor.execute on a new cursor."},
    {"executemany", METHOD(connection_executemany), METH_FASTCALL,
     "executemany($self, sql, rows, /)\n--\n\nCall Cursor.executemany on a new cursor."},
    {"executescript", METHOD(connection_executescript), METH_FASTCALL,
     "executescript($self, script, /)\n--\n\nCall Cursor.executescript on a new cursor."},
    {"interrupt", METHOD(connection_interrupt), METH_NOARGS,
     "Make the running statement raise OperationalError. Any thread may call this."},
    {"setlimit", METHOD(connection_setlimit), METH_VARARGS,
     "setlimit($self, category, limit, /)\n--\n\nSet an SQLITE_LIMIT_*, and return its old value."},
    {"enable_load_extension", METHOD(connection_enable_extensions), METH_O,
     "Allow or forbid the loading of SQLite extensions."},
    {"load_extension", METHOD(connection_load_extension), METH_VARARGS | METH_KEYWORDS,
     "load_extension($self, path, /, *, entrypoint=None)\n--\n\nLoad an SQLite extension."},
    {0},
};

static PyMemberDef connection_members[] = {
    {"row_factory", T_OBJECT, offsetof(Connection, row_factory), 0,
     "The row_factory of new cursors."},
    {"text_factory", T_OBJECT, offsetof(Connection, text_factory), 0,
     "Converts the bytes of a TEXT value. The default is str."},
    {"_begin", T_OBJECT, offsetof(Connection, begin), 0, NULL},
    {"_blocks", T_UINT, offsetof(Connection, blocks), 0, NULL},
    {"_pooled_reservations", T_UINT, offsetof(Connection, pooled_reservations), 0, NULL},
    {"_joins_models", T_BOOL, offsetof(Connection, joins_models), 0, NULL},
    {"_has_provisional", T_BOOL, offsetof(Connection, has_provisional), 0, NULL},
    {"_has_task_writers", T_BOOL, offsetof(Connection, has_task_writers), 0, NULL},
    {"_has_refused_tasks", T_BOOL, offsetof(Connection, has_refused_tasks), 0, NULL},
    {"_join_until", T_ULONG, offsetof(Connection, join_until), 0, NULL},
    {"_drops_until", T_ULONG, offsetof(Connection, drops_until), READONLY, NULL},
    {"_owner", T_OBJECT, offsetof(Connection, owner), 0, NULL},
    {"_txn_serial", T_ULONG, offsetof(Connection, txn_serial), READONLY, NULL},
    {0},
};

static PyGetSetDef connection_properties[] = {
    {"in_transaction", (getter)get_in_transaction, NULL, "Whether a transaction is open.", NULL},
    {"_is_usable", (getter)get_is_usable, NULL, NULL, NULL},
    {"total_changes", (getter)get_total_changes, NULL,
     "The number of rows that this connection has changed.", NULL},
    {0},
};

static PyType_Slot connection_slots[] = {
    {Py_tp_new, connection_new},           {Py_tp_dealloc, connection_dealloc},
    {Py_tp_traverse, connection_traverse}, {Py_tp_clear, connection_clear},
    {Py_tp_methods, connection_methods},   {Py_tp_members, connection_members},
    {Py_tp_getset, connection_properties}, {0},
};

PyType_Spec connection_spec = {"sdb._native.Connection", sizeof(Connection), 0, BASE_TYPE_FLAGS,
                               connection_slots};
