/* SPDX-License-Identifier: Apache-2.0 */
/* py_reader.c: the readers of an async connection (bridge.h, ../sdb/_readers.py). */
#include "bindings/python/src/binding.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/schema/read_mark.h"

/* Opens a new Connection object as a reader of `parent`, which another thread may be using. */
static PyObject *reader_open(PyObject *Py_UNUSED(self), PyObject *args)
{
    Connection *reader, *parent;
    sqlite3 *db = NULL;
    int code;

    if (!PyArg_ParseTuple(args, "O&O&", as_connection, &reader, as_connection, &parent) ||
        !connection_check_open(parent))
        return NULL;
    if (reader->epoch) return none_if(misuse("the connection is already open"));
    sqlite3 *source = parent->db;

    parent->opening_readers++;
    WITHOUT_GIL(code = bridge_open_reader(source, &db));
    parent->opening_readers--;
    if (code != SQLITE_OK) {
        raise_error(code, sqlite3_errstr(code));
        return NULL;
    }
    connection_set_copy(reader, parent, db);
    return Py_NewRef(Py_None);
}

/* Copies the settings that the library does not know. False: the reader has to be replaced. */
static PyObject *reader_follow(PyObject *Py_UNUSED(self), PyObject *args)
{
    Connection *reader, *parent;

    if (!PyArg_ParseTuple(args, "O&O&", as_connection, &reader, as_connection, &parent) ||
        !connection_check_open(parent) || !connection_check_open(reader))
        return NULL;
    if (parent->progress) {
        raise_error(BRIDGE_NEEDS_MAIN, "the main connection has a progress handler");
        return NULL;
    }
    if (bridge_reader_is_stale(reader->db)) return Py_NewRef(Py_False);
    bridge_reader_follow(reader->db);
    reader->epoch = parent->epoch;
    sqlite3_set_last_insert_rowid(reader->db, parent->last_rowid);
    replace_reference(&reader->row_factory, Py_XNewRef(parent->row_factory));
    replace_reference(&reader->text_factory, Py_XNewRef(parent->text_factory));
    return Py_NewRef(Py_True);
}

static PyObject *publish_settings(PyObject *Py_UNUSED(self), PyObject *connection)
{
    Connection *c;

    if (!as_connection(connection, &c) || !connection_lock(c)) return NULL;
    if (c->db) {
        bridge_publish(c->db);
        c->last_rowid = sqlite3_last_insert_rowid(c->db);
    }
    connection_leave(c);
    return Py_NewRef(Py_None);
}

/* Returns the mark of a connection's unfinished reads, or None. The caller has it to itself. */
static PyObject *read_mark(PyObject *Py_UNUSED(self), PyObject *connection)
{
    Connection *reader;

    if (!as_connection(connection, &reader) || !connection_check_open(reader)) return NULL;
    if (!sdb__sql_has_readers(bridge_sql(reader->db))) return Py_NewRef(Py_None);
    const struct read_mark mark = sdb__read_mark_get(bridge_sql(reader->db));

    return mark.is_set ? Py_BuildValue("KK", (unsigned long long)mark.commits,
                                       (unsigned long long)mark.snapshot)
                       : Py_NewRef(Py_None);
}

/* Takes a connection and the two numbers of a mark. Without those, it removes the mark. */
static PyObject *set_read_mark(PyObject *Py_UNUSED(self), PyObject *args)
{
    unsigned long long commits = 0, snapshot = 0;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&|KK", as_connection, &c, &commits, &snapshot) ||
        !connection_lock(c))
        return NULL;
    if (c->db)
        sdb__read_mark_set(bridge_sql(c->db),
                           (struct read_mark){PyTuple_Size(args) > 1, commits, snapshot});
    connection_leave(c);
    return Py_NewRef(Py_None);
}

/* Returns a keyspace for another connection of its pool. They agree on epochs. */
static PyObject *keyspace_copy(PyObject *Py_UNUSED(self), PyObject *args)
{
    Keyspace *original, *copy;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O!O&", module.keyspace_type, &original, as_connection, &c))
        return NULL;
    if (original->snapshot) {
        raise_error(BRIDGE_NEEDS_MAIN, "a named snapshot belongs to the main connection");
        return NULL;
    }
    copy = (Keyspace *)PyType_GenericAlloc(Py_TYPE((PyObject *)original), 0);
    if (!copy) return NULL;
    copy->connection = (Connection *)Py_NewRef((PyObject *)c);
    copy->keyspace = original->keyspace;
    copy->handle_id = original->handle_id;
    copy->epoch = original->epoch;
    copy->is_text = original->is_text;
    return (PyObject *)copy;
}

PyMethodDef reader_functions[] = {
    {"reader_open", reader_open, METH_VARARGS, NULL},
    {"reader_follow", reader_follow, METH_VARARGS, NULL},
    {"publish_settings", publish_settings, METH_O, NULL},
    {"read_mark", read_mark, METH_O, NULL},
    {"set_read_mark", set_read_mark, METH_VARARGS, NULL},
    {"keyspace_copy", keyspace_copy, METH_VARARGS, NULL},
    {0},
};
