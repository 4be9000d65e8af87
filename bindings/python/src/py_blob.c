/* SPDX-License-Identifier: Apache-2.0 */
/* py_blob.c: the calls behind sdb.Blob. */
#include "bindings/python/src/binding.h"

struct open_blob {
    struct resource resource;
    sqlite3_blob *blob;
    bool writes;
};

/* sqlite3_blob_close repeats the refusal of a write, which has already been raised. */
static int close_blob(struct open_blob *b)
{
    int code;

    WITHOUT_GIL(code = sqlite3_blob_close(b->blob));
    b->blob = NULL;
    return b->writes ? code : SQLITE_OK;
}

/* Closing stores what was written. Here no caller can receive an error, so it is printed. */
static void release_blob(struct resource *resource)
{
    PyObject *type, *value, *traceback;
    const int code = close_blob((struct open_blob *)resource);

    PyMem_Free(resource);
    if (code == SQLITE_OK) return;
    PyErr_Fetch(&type, &value, &traceback);
    raise_error(code, "the changes to an unclosed blob could not be stored");
    PyErr_WriteUnraisable(NULL);
    PyErr_Restore(type, value, traceback);
}

static PyObject *blob_open(PyObject *Py_UNUSED(self), PyObject *args)
{
    const char *schema, *table, *column;
    PyObject *handle = NULL;
    struct open_blob *b;
    int writes, code;
    long long row;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&sssLp", as_connection, &c, &schema, &table, &column, &row,
                          &writes) ||
        !connection_enter(c))
        return NULL;
    b = handle_new(c, sizeof *b, release_blob, &handle);
    if (b) {
        b->writes = writes;
        WITHOUT_GIL(code = sqlite3_blob_open(c->db, schema, table, column, row, writes, &b->blob));
        if (!connection_check(c, code)) Py_CLEAR(handle);
    }
    connection_leave(c);
    return handle;
}

static PyObject *blob_size(PyObject *Py_UNUSED(self), PyObject *args)
{
    const struct open_blob *b;
    Handle *handle;
    int size;

    if (!PyArg_ParseTuple(args, "O!", module.handle_type, &handle)) return NULL;
    b = handle_enter(handle, release_blob);
    if (!b) return NULL;
    size = sqlite3_blob_bytes(b->blob);
    connection_leave(handle->connection);
    return PyLong_FromLong(size);
}

static PyObject *blob_read(PyObject *Py_UNUSED(self), PyObject *args)
{
    const struct open_blob *b;
    int offset, size, code;
    PyObject *bytes;
    Handle *handle;

    if (!PyArg_ParseTuple(args, "O!ii", module.handle_type, &handle, &offset, &size)) return NULL;
    b = handle_enter(handle, release_blob);
    if (!b) return NULL;
    bytes = PyBytes_FromStringAndSize(NULL, size);
    if (bytes) {
        char *data = PyBytes_AsString(bytes);

        WITHOUT_GIL(code = sqlite3_blob_read(b->blob, data, size, offset));
        if (!connection_check(handle->connection, code)) Py_CLEAR(bytes);
    }
    connection_leave(handle->connection);
    return bytes;
}

static PyObject *blob_write(PyObject *Py_UNUSED(self), PyObject *args)
{
    const struct open_blob *b;
    int offset, code;
    const char *data;
    Py_ssize_t size;
    Handle *handle;
    bool ok;

    if (!PyArg_ParseTuple(args, "O!iy#", module.handle_type, &handle, &offset, &data, &size))
        return NULL;
    b = handle_enter(handle, release_blob);
    if (!b) return NULL;
    WITHOUT_GIL(code = sqlite3_blob_write(b->blob, data, (int)Py_MIN(size, INT_MAX), offset));
    ok = connection_check(handle->connection, code);
    connection_leave(handle->connection);
    return none_if(ok);
}

static PyObject *blob_close(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct open_blob *b;
    Handle *handle;
    int code;
    bool ok;

    if (!PyArg_ParseTuple(args, "O!", module.handle_type, &handle)) return NULL;
    b = handle_enter(handle, release_blob);
    if (!b) return NULL;
    code = close_blob(b);
    resource_release(&b->resource);
    ok = connection_check(handle->connection, code);
    connection_leave(handle->connection);
    return none_if(ok);
}

PyMethodDef blob_functions[] = {
    {"blob_open", blob_open, METH_VARARGS, NULL},   {"blob_size", blob_size, METH_VARARGS, NULL},
    {"blob_read", blob_read, METH_VARARGS, NULL},   {"blob_write", blob_write, METH_VARARGS, NULL},
    {"blob_close", blob_close, METH_VARARGS, NULL}, {0},
};
