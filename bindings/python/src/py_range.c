/* SPDX-License-Identifier: Apache-2.0 */
/*
 * py_range.c: ranges of keys, and the list of keyspaces.
 *
 * A range is read in batches, each with a cursor of its own. No cursor is open between calls, so a
 * transaction can end at any time.
 */
#include "bindings/python/src/binding.h"

#include <sdb/kinds.h>

#include "sql-lite-frontend/schema/read_mark.h"

struct snapshot {
    struct resource resource;
    sdb_txn *txn;
    sdb_sql *reader_of; /* it counts as an unfinished statement */
};

struct key_range {
    Keyspace *keyspace;
    sdb_range range;
    sdb_slice lower, upper;
    uint64_t count;
};

struct scan {
    struct key_range keys;
    sdb_txn *snapshot; /* NULL: the connection's transaction */
    int is_reverse, has_values, limit;
    struct slice_list entries;
};

/* Converts (keyspace, prefix, lower, upper). */
static int as_range(PyObject *tuple, void *out_range)
{
    struct key_range *r = out_range;
    Py_ssize_t sizes[3];

    if (!PyArg_ParseTuple(tuple, "O!y#z#z#", module.keyspace_type, &r->keyspace,
                          &r->range.prefix.data, &sizes[0], &r->lower.data, &sizes[1],
                          &r->upper.data, &sizes[2]))
        return 0;
    r->range.prefix.size = (size_t)sizes[0];
    r->lower.size = (size_t)sizes[1];
    r->upper.size = (size_t)sizes[2];
    r->range.lower = r->lower.data ? &r->lower : NULL;
    r->range.upper = r->upper.data ? &r->upper : NULL;
    return 1;
}

/* ---- reading ------------------------------------------------------------------------------- */

static void release_snapshot(struct resource *resource)
{
    const struct snapshot *snapshot = (struct snapshot *)resource;

    if (snapshot->reader_of) sdb__reader_remove(snapshot->reader_of);
    WITHOUT_GIL(sdb_txn_abort(snapshot->txn));
    PyMem_Free(resource);
}

static sdb_status begin_snapshot(const struct bridge_scope *scope, void *context)
{
    struct snapshot *snapshot = context;

    snapshot->reader_of = scope->sql;
    sdb__reader_add(scope->sql);
    return sdb__reader_begin_snapshot(scope->sql, &snapshot->txn);
}

/* Returns None within a transaction. */
static PyObject *snapshot_open(PyObject *Py_UNUSED(self), PyObject *connection)
{
    struct snapshot *snapshot = NULL;
    PyObject *handle = NULL;
    Connection *c;

    if (!as_connection(connection, &c) || !connection_enter(c)) return NULL;
    if (connection_in_transaction(c)) handle = Py_NewRef(Py_None);
    else snapshot = handle_new(c, sizeof *snapshot, release_snapshot, &handle);
    if (snapshot && connection_call(c, BRIDGE_READ, begin_snapshot, snapshot) < 0)
        Py_CLEAR(handle);
    connection_leave(c);
    return handle;
}

static sdb_status read_entries(const struct bridge_scope *scope, void *context)
{
    struct scan *scan = context;
    sdb_slice key, value, *out_value = scan->has_values ? &value : NULL;
    sdb_cursor *cursor = NULL;
    sdb_status status = sdb_cursor_open(scan->snapshot ? scan->snapshot : scope->txn,
                                        scan->keys.keyspace->keyspace, &scan->keys.range, &cursor);

    for (int i = 0; status == SDB_OK && i < scan->limit && !slices_are_full(&scan->entries); i++) {
        status = scan->is_reverse ? sdb_cursor_prev(cursor, &key, out_value)
                                  : sdb_cursor_next(cursor, &key, out_value);
        if (status == SDB_OK) status = slices_add(&scan->entries, key);
        if (status == SDB_OK && out_value) status = slices_add(&scan->entries, value);
    }
    sdb_cursor_close(cursor);
    return status;
}

static bool use_snapshot(struct scan *scan, PyObject *object)
{
    const Handle *handle = (Handle *)object;

    if (object == Py_None) return true;
    if (!Py_IS_TYPE(object, module.handle_type) || !handle->resource ||
        handle->resource->release != release_snapshot ||
        handle->connection != scan->keys.keyspace->connection)
        return misuse("the snapshot of this range has ended");
    scan->snapshot = ((struct snapshot *)handle->resource)->txn;
    return true;
}

static PyObject *range_read(PyObject *Py_UNUSED(self), PyObject *args)
{
    sdb_status status = SDB_INVALID;
    struct scan scan = {0};
    PyObject *snapshot;

    if (!PyArg_ParseTuple(args, "O&Oppi", as_range, &scan.keys, &snapshot, &scan.is_reverse,
                          &scan.has_values, &scan.limit) ||
        !keyspace_enter(scan.keys.keyspace))
        return NULL;
    if (use_snapshot(&scan, snapshot))
        status = keyspace_call(scan.keys.keyspace, BRIDGE_READ, read_entries, &scan);
    connection_leave(scan.keys.keyspace->connection);
    return slices_finish(&scan.entries, status, scan.keys.keyspace->is_text);
}

/* ---- counting and deleting ----------------------------------------------------------------- */

static bool call_on_range(PyObject *tuple, enum bridge_use use, bridge_fn fn, struct key_range *r)
{
    sdb_status status;

    if (!as_range(tuple, r) || !keyspace_enter(r->keyspace)) return false;
    status = keyspace_call(r->keyspace, use, fn, r);
    connection_leave(r->keyspace->connection);
    return status >= 0;
}

static sdb_status count_keys(const struct bridge_scope *scope, void *context)
{
    struct key_range *r = context;

    report_long_read(r->keyspace->connection);
    return sdb_count(scope->txn, r->keyspace->keyspace, &r->range, &r->count);
}

static PyObject *range_count(PyObject *Py_UNUSED(self), PyObject *tuple)
{
    struct key_range r = {0};

    if (!call_on_range(tuple, BRIDGE_READ_TXN, count_keys, &r)) return NULL;
    return PyLong_FromUnsignedLongLong(r.count);
}

static sdb_status delete_keys(const struct bridge_scope *scope, void *context)
{
    const struct key_range *r = context;

    return sdb_del_range(scope->txn, r->keyspace->keyspace, &r->range);
}

static PyObject *range_delete(PyObject *Py_UNUSED(self), PyObject *tuple)
{
    return none_if(call_on_range(tuple, BRIDGE_WRITE_TXN, delete_keys, &(struct key_range){0}));
}

/* ---- keyspaces ----------------------------------------------------------------------------- */

static sdb_status list_names(const struct bridge_scope *scope, void *names)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_status status = sdb_keyspace_next(scope->db, NULL, name);

    while (status == SDB_OK) {
        if (!sdb_keyspace_is_internal(name))
            status = slices_add(names, (sdb_slice){name, strlen(name)});
        if (status == SDB_OK) status = sdb_keyspace_next(scope->db, name, name);
    }
    return status;
}

/* `source` is a connection, or the handle of a named snapshot. */
static PyObject *keyspace_names(PyObject *Py_UNUSED(self), PyObject *source)
{
    struct slice_list names = {0};
    Connection *c;

    if (Py_IS_TYPE(source, module.handle_type))
        return slices_finish(
            &names, snapshot_call((Handle *)source, BRIDGE_READ, list_names, &names), true);
    if (!as_connection(source, &c)) return NULL;
    return slices_finish(&names, connection_call(c, BRIDGE_READ, list_names, &names), true);
}

PyMethodDef range_functions[] = {
    {"snapshot_open", snapshot_open, METH_O, NULL},
    {"range_read", range_read, METH_VARARGS, NULL},
    {"range_count", range_count, METH_O, NULL},
    {"range_delete", range_delete, METH_O, NULL},
    {"keyspace_names", keyspace_names, METH_O, NULL},
    {0},
};
