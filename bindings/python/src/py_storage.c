/* SPDX-License-Identifier: Apache-2.0 */
/* py_storage.c: how a keyspace is stored: its engine, compression and compaction. */
#include "bindings/python/src/binding.h"

#include <sdb/kinds.h>

struct storage {
    const char *name;
    sdb_keyspace *keyspace;
    sdb_keyspace_options options;
    sdb_keyspace_stats stats;
};

static sdb_status read_settings(const struct bridge_scope *scope, void *context)
{
    struct storage *s = context;
    const sdb_status status =
        sdb_keyspace_open(scope->db, s->name, SDB_KEYSPACE_MUST_EXIST, &s->keyspace);

    return status == SDB_OK ? sdb_keyspace_settings(s->keyspace, &s->options) : status;
}

static sdb_status create_keyspace(const struct bridge_scope *scope, void *context)
{
    struct storage *s = context;
    const sdb_status status = sdb_keyspace_make(scope->db, s->name, &s->options, &s->keyspace);

    return status == SDB_OK || status == SDB_EXISTS ? read_settings(scope, s) : status;
}

/* Returns the settings of a keyspace. If it is missing, it may be created with the given ones. */
static PyObject *keyspace_settings(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct storage s = {.options = SDB_KEYSPACE_OPTIONS_INIT};
    unsigned engine, compression;
    sdb_status status;
    Connection *c;
    int creates;

    if (!PyArg_ParseTuple(args, "O&sp(IIII)", as_connection, &c, &s.name, &creates, &engine,
                          &compression, &s.options.level, &s.options.filter_prefix) ||
        !keyspace_check_name(s.name))
        return NULL;
    s.options.engine = (sdb_engine)engine;
    s.options.compression = (sdb_compression)compression;
    status = connection_call(c, BRIDGE_READ, read_settings, &s);
    if (status == SDB_NOTFOUND && creates)
        status = connection_define(c, BRIDGE_WRITE, create_keyspace, &s);
    if (status > SDB_OK) PyErr_Format(module.operational_error, "no such keyspace: %s", s.name);
    if (status != SDB_OK) return NULL;
    return Py_BuildValue("IIII", s.options.engine, s.options.compression, s.options.level,
                         s.options.filter_prefix);
}

static bool call_on_storage(PyObject *args, enum bridge_use use, bridge_fn fn, struct storage *s)
{
    Keyspace *keyspace;
    sdb_status status;

    if (!PyArg_ParseTuple(args, "O!", module.keyspace_type, &keyspace) || !keyspace_enter(keyspace))
        return false;
    s->keyspace = keyspace->keyspace;
    status = keyspace_call(keyspace, use, fn, s);
    connection_leave(keyspace->connection);
    return status >= SDB_OK;
}

static sdb_status read_stats(const struct bridge_scope *Py_UNUSED(scope), void *context)
{
    struct storage *s = context;

    return sdb_keyspace_stat(s->keyspace, &s->stats);
}

static PyObject *keyspace_stats(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct storage s = {.stats.size = sizeof s.stats};

    if (!call_on_storage(args, BRIDGE_READ, read_stats, &s)) return NULL;
    return Py_BuildValue("IIKKK", s.stats.engine, s.stats.compression, s.stats.page_bytes,
                         s.stats.stored_bytes, s.stats.merges);
}

static sdb_status compact(const struct bridge_scope *Py_UNUSED(scope), void *context)
{
    return sdb_compact(((struct storage *)context)->keyspace, 0, NULL, NULL);
}

static PyObject *keyspace_compact(PyObject *Py_UNUSED(self), PyObject *args)
{
    return none_if(call_on_storage(args, BRIDGE_WRITE, compact, &(struct storage){0}));
}

PyMethodDef storage_functions[] = {
    {"keyspace_settings", keyspace_settings, METH_VARARGS, NULL},
    {"keyspace_stats", keyspace_stats, METH_VARARGS, NULL},
    {"keyspace_compact", keyspace_compact, METH_VARARGS, NULL},
    {0},
};
