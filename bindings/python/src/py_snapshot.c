/* SPDX-License-Identifier: Apache-2.0 */
/* py_snapshot.c: named snapshots, the calls behind sdb.Snapshot. */
#include "bindings/python/src/binding.h"

#include <sdb/function.h>
#include <sdb/snapshot.h>

struct named_snapshot {
    struct resource resource;
    sqlite3 *pin; /* keeps the parent database open */
    sdb_db *db;
    sdb_txn *txn;
};

struct snapshot_request {
    Connection *connection;
    const char *name;
    int creates;
    struct named_snapshot *snapshot;
    sdb_snapshot_info info;
    bridge_fn fn;
    void *context;
};

static bool call_by_name(struct snapshot_request *r, enum bridge_use use, bridge_fn fn)
{
    const sdb_status status = connection_define(r->connection, use, fn, r);

    if (status > SDB_OK)
        PyErr_Format(module.operational_error,
                     status == SDB_NOTFOUND ? "no such snapshot: %s" : "snapshot %s already exists",
                     r->name);
    return status == SDB_OK;
}

static sdb_status create_or_drop(const struct bridge_scope *scope, void *context)
{
    const struct snapshot_request *r = context;

    if (scope->txn)
        return sdb_call_fail(NULL, SDB_INVALID,
                             "cannot create or drop a snapshot within a transaction");
    return r->creates ? sdb_snapshot_make(scope->db, r->name)
                      : sdb_snapshot_drop(scope->db, r->name);
}

static PyObject *named_snapshot_set(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct snapshot_request r = {0};

    return none_if(
        PyArg_ParseTuple(args, "O&sp", as_connection, &r.connection, &r.name, &r.creates) &&
        call_by_name(&r, BRIDGE_WRITE, create_or_drop));
}

static sdb_status find_next(const struct bridge_scope *scope, void *context)
{
    struct snapshot_request *r = context;

    return sdb_snapshot_next(scope->db, r->name, &r->info);
}

static PyObject *named_snapshot_next(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct snapshot_request r = {.info.size = sizeof r.info};
    sdb_status status;

    if (!PyArg_ParseTuple(args, "O&z", as_connection, &r.connection, &r.name)) return NULL;
    status = connection_call(r.connection, BRIDGE_READ, find_next, &r);
    if (status != SDB_OK) return none_if(status > SDB_OK);
    return Py_BuildValue("sKK", r.info.name, r.info.commit, r.info.made_ms);
}

/* ---- open snapshots ------------------------------------------------------------------------ */

static void close_snapshot(const struct named_snapshot *snapshot)
{
    sdb_txn_abort(snapshot->txn);
    if (snapshot->db && sdb_close(snapshot->db) == SDB_BUSY) return; /* it needs its parent */
    (void)sqlite3_close_v2(snapshot->pin);
}

static void release_named(struct resource *resource)
{
    WITHOUT_GIL(close_snapshot((struct named_snapshot *)resource));
    PyMem_Free(resource);
}

static sdb_status open_named(const struct bridge_scope *scope, void *context)
{
    const struct snapshot_request *r = context;
    const sdb_status status = sdb_snapshot_open(scope->db, r->name, &r->snapshot->db);

    if (status != SDB_OK) return status;
    return sdb_txn_begin(r->snapshot->db, SDB_TXN_READ, &r->snapshot->txn);
}

static PyObject *named_snapshot_open(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct snapshot_request r = {0};
    PyObject *handle = NULL;
    int code;

    if (!PyArg_ParseTuple(args, "O&s", as_connection, &r.connection, &r.name) ||
        !connection_enter(r.connection))
        return NULL;
    r.snapshot = handle_new(r.connection, sizeof *r.snapshot, release_named, &handle);
    if (r.snapshot) {
        WITHOUT_GIL(code = bridge_clone(r.connection->db, "main", &r.snapshot->pin));
        if (!connection_check(r.connection, code) || !call_by_name(&r, BRIDGE_READ, open_named))
            Py_CLEAR(handle);
    }
    connection_leave(r.connection);
    return handle;
}

static sdb_status call_in_snapshot(const struct bridge_scope *Py_UNUSED(scope), void *context)
{
    const struct snapshot_request *r = context;

    return r->fn(&(struct bridge_scope){r->snapshot->db, NULL, r->snapshot->txn}, r->context);
}

sdb_status snapshot_call(Handle *snapshot, enum bridge_use use, bridge_fn fn, void *context)
{
    struct snapshot_request r = {.snapshot = handle_enter(snapshot, release_named), .fn = fn,
                                 .context = context};
    sdb_status status = SDB_INVALID;

    if (!r.snapshot) return status;
    if (use == BRIDGE_READ || use == BRIDGE_READ_TXN)
        status = connection_call(snapshot->connection, BRIDGE_READ, call_in_snapshot, &r);
    else raise_error(SQLITE_READONLY, "a snapshot is read-only");
    connection_leave(snapshot->connection);
    return status;
}

static sdb_status write_copy(const struct bridge_scope *scope, void *path)
{
    const sdb_status status = sdb_backup(scope->db, path, NULL, NULL);

    return status > SDB_OK ? SDB_INVALID : status;
}

static PyObject *named_snapshot_backup(PyObject *Py_UNUSED(self), PyObject *args)
{
    Handle *handle;
    char *path;

    return none_if(PyArg_ParseTuple(args, "O!y", module.handle_type, &handle, &path) &&
                   snapshot_call(handle, BRIDGE_READ, write_copy, path) == SDB_OK);
}

PyMethodDef snapshot_functions[] = {
    {"named_snapshot_set", named_snapshot_set, METH_VARARGS, NULL},
    {"named_snapshot_next", named_snapshot_next, METH_VARARGS, NULL},
    {"named_snapshot_open", named_snapshot_open, METH_VARARGS, NULL},
    {"named_snapshot_backup", named_snapshot_backup, METH_VARARGS, NULL},
    {0},
};
