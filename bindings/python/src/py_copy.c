/* SPDX-License-Identifier: Apache-2.0 */
/* py_copy.c: backup(), backup_incremental(), serialize(), deserialize(), the log archive. */
#include "bindings/python/src/binding.h"

#include <sdb/backup.h>

struct backup_request {
    Connection *source, *target;
    const char *schema;
    PyObject *progress;
    int pages, sleep_ms;
};

static bool report_progress(PyObject *progress, sqlite3_backup *backup, int code)
{
    if (PyErr_CheckSignals() < 0) return false;
    if (progress != Py_None)
        Py_XDECREF(PyObject_CallFunction(progress, "iii", code, sqlite3_backup_remaining(backup),
                                         sqlite3_backup_pagecount(backup)));
    return !PyErr_Occurred();
}

static bool run_backup(const struct backup_request *r)
{
    sqlite3_backup *backup;
    bool ok, is_busy;
    int code;

    WITHOUT_GIL(backup = sqlite3_backup_init(r->target->db, "main", r->source->db, r->schema));
    if (!backup) return connection_check(r->target, SQLITE_ERROR);
    do {
        WITHOUT_GIL(code = sqlite3_backup_step(backup, r->pages));
        r->target->is_restricted = true;
        ok = report_progress(r->progress, backup, code);
        r->target->is_restricted = false;
        is_busy = code == SQLITE_BUSY || code == SQLITE_LOCKED;
        if (ok && is_busy) WITHOUT_GIL((void)sqlite3_sleep(r->sleep_ms));
    } while (ok && (code == SQLITE_OK || is_busy));
    WITHOUT_GIL(code = sqlite3_backup_finish(backup));
    return ok && connection_check(r->target, code);
}

static PyObject *backup(PyObject *Py_UNUSED(self), PyObject *args)
{
    Connection *first, *second;
    struct backup_request r;
    bool ok = false;

    if (!PyArg_ParseTuple(args, "O&O&sOii", as_connection, &r.source, as_connection, &r.target,
                          &r.schema, &r.progress, &r.pages, &r.sleep_ms))
        return NULL;
    if (r.source == r.target)
        return PyErr_Format(PyExc_ValueError, "target cannot be the same connection instance");
    /* A fixed order keeps two opposite backups from deadlocking. */
    first = (uintptr_t)r.source < (uintptr_t)r.target ? r.source : r.target;
    second = first == r.source ? r.target : r.source;
    if (!connection_enter(first)) return NULL;
    if (connection_enter(second)) {
        ok = run_backup(&r);
        ok = connection_warn(r.target) && ok;
        connection_leave(second);
    }
    connection_leave(first);
    return none_if(ok);
}

struct backup_update {
    Connection *connection;
    const char *path;
    PyObject *progress;
    sdb_backup_result result;
};

/* An exception of a signal handler or of `progress` cancels the update, and reaches the caller. */
static int report_update(void *context, uint64_t done, uint64_t total)
{
    const struct backup_update *u = context;
    const struct callback_frame frame = callback_enter(u->connection, u->progress, true);
    bool has_raised;

    if (PyErr_CheckSignals() == 0 && u->progress != Py_None)
        Py_XDECREF(PyObject_CallFunction(u->progress, "KK", (unsigned long long)done,
                                         (unsigned long long)total));
    has_raised = PyErr_Occurred() != NULL;
    if (has_raised) callback_keep_error(&frame, true);
    callback_leave(&frame);
    report_long_read(u->connection);
    return has_raised || u->connection->is_cancelled;
}

static sdb_status update_backup(const struct bridge_scope *scope, void *context)
{
    struct backup_update *u = context;

    return sdb_backup_incremental(scope->db, u->path, report_update, u, &u->result);
}

static PyObject *backup_incremental(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct backup_update u = {.result.size = sizeof u.result};

    if (!PyArg_ParseTuple(args, "O&yO", as_connection, &u.connection, &u.path, &u.progress) ||
        connection_call(u.connection, BRIDGE_READ, update_backup, &u) < 0)
        return NULL;
    return Py_BuildValue("KKK", (unsigned long long)u.result.commit,
                         (unsigned long long)u.result.copied_bytes,
                         (unsigned long long)u.result.reused_bytes);
}

static PyObject *serialize(PyObject *Py_UNUSED(self), PyObject *args)
{
    PyObject *result = NULL;
    unsigned char *data;
    sqlite3_int64 size;
    const char *schema;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&s", as_connection, &c, &schema) || !connection_enter(c))
        return NULL;
    WITHOUT_GIL(data = sqlite3_serialize(c->db, schema, &size, 0));
    if (data) result = slice_to_python((sdb_slice){data, (size_t)size}, false);
    else PyErr_Format(module.operational_error, "unable to serialize '%s': %s", schema,
                      sqlite3_db_filename(c->db, schema) ? sqlite3_errmsg(c->db)
                                                         : "unknown database");
    sqlite3_free(data);
    connection_leave(c);
    return result;
}

static bool load_image(Connection *c, const char *schema, const Py_buffer *image)
{
    int code;

    if (c->resources || c->depth > 1) {
        raise_error(SQLITE_BUSY, "database is locked: a cursor, range or blob is open");
        return false;
    }
    WITHOUT_GIL(code = sqlite3_deserialize(c->db, schema, image->buf, image->len, image->len, 0));
    if (code == SQLITE_OK && sqlite3_stricmp(schema, "main") == 0) c->epoch++;
    return connection_check(c, code);
}

static PyObject *deserialize(PyObject *Py_UNUSED(self), PyObject *args)
{
    const char *schema;
    Py_buffer image;
    bool ok = false;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&sy*", as_connection, &c, &schema, &image)) return NULL;
    if (connection_enter(c)) {
        ok = load_image(c, schema, &image);
        connection_leave(c);
    }
    PyBuffer_Release(&image);
    return none_if(ok);
}

PyMethodDef copy_functions[] = {
    {"backup", backup, METH_VARARGS, NULL},
    {"backup_incremental", backup_incremental, METH_VARARGS, NULL},
    {"serialize", serialize, METH_VARARGS, NULL},
    {"deserialize", deserialize, METH_VARARGS, NULL},
    {0},
};
