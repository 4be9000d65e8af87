/* SPDX-License-Identifier: Apache-2.0 */
/*
 * py_arrow.c: the Arrow PyCapsule interface, in both directions.
 *
 * An exported stream holds all its batches and does not refer to the connection. A consumer can
 * therefore read it in any thread, with or without the GIL, and after the connection has closed.
 */
#include "bindings/python/src/binding.h"

#include <errno.h>
#include <sdb/arrow_resume.h>
#include <sdb/function.h>

static const char capsule_name[] = "arrow_array_stream";

struct batch {
    struct batch *next;
    struct ArrowArray array;
};

struct result {
    struct ArrowSchema schema;
    struct batch *batches;
};

/* ---- the exported stream ------------------------------------------------------------------- */

static void release_schema_copy(struct ArrowSchema *schema)
{
    struct ArrowSchema *children = schema->private_data;

    for (int64_t i = 0; children && i < schema->n_children; i++)
        if (children[i].release) children[i].release(&children[i]);
    free(children);
    free(schema->children);
    free((char *)schema->format);
    free((char *)schema->name);
    schema->release = NULL;
}

/* The library's schemas have no metadata and no dictionaries. */
static bool copy_schema(const struct ArrowSchema *from, struct ArrowSchema *to)
{
    const size_t slots = (size_t)from->n_children + 1;
    struct ArrowSchema *children = calloc(slots, sizeof *children);
    bool ok;

    *to = (struct ArrowSchema){.format = strdup(from->format), .name = strdup(from->name),
                               .children = calloc(slots, sizeof(struct ArrowSchema *)),
                               .flags = from->flags, .release = release_schema_copy,
                               .private_data = children};
    ok = children && to->format && to->name && to->children;
    for (int64_t i = 0; ok && i < from->n_children; i++) {
        to->children[to->n_children++] = &children[i];
        ok = copy_schema(from->children[i], &children[i]);
    }
    if (!ok) release_schema_copy(to);
    return ok;
}

static int result_schema(struct ArrowArrayStream *stream, struct ArrowSchema *out)
{
    const struct result *result = stream->private_data;

    return copy_schema(&result->schema, out) ? 0 : ENOMEM;
}

static int result_next(struct ArrowArrayStream *stream, struct ArrowArray *out)
{
    struct result *result = stream->private_data;
    struct batch *batch = result->batches;

    *out = batch ? batch->array : (struct ArrowArray){0};
    if (batch) result->batches = batch->next;
    free(batch);
    return 0;
}

static const char *result_error(struct ArrowArrayStream *Py_UNUSED(stream))
{
    return "out of memory";
}

static void result_release(struct ArrowArrayStream *stream)
{
    struct result *result = stream->private_data;
    struct ArrowArray array;

    while (result_next(stream, &array) == 0 && array.release) array.release(&array);
    if (result->schema.release) result->schema.release(&result->schema);
    free(result);
    stream->release = NULL;
}

static void free_stream(PyObject *capsule)
{
    struct ArrowArrayStream *stream = PyCapsule_GetPointer(capsule, capsule_name);

    if (stream->release) stream->release(stream);
    free(stream);
}

/* ---- export -------------------------------------------------------------------------------- */

struct export {
    sdb_stmt *stmt;
    struct result *result;
};

/* Returns an errno value. The last batch in the list is the end marker, without `release`. */
static int drain(struct ArrowArrayStream *source, struct result *result)
{
    int error = source->get_schema(source, &result->schema);

    for (struct batch **link = &result->batches; !error; link = &(*link)->next) {
        *link = calloc(1, sizeof **link);
        if (!*link) return ENOMEM;
        error = source->get_next(source, &(*link)->array);
        if (!(*link)->array.release) break;
    }
    return error;
}

static sdb_status read_result(const struct bridge_scope *Py_UNUSED(scope), void *context)
{
    const struct export *export = context;
    const unsigned flags = SDB_ARROW_INFER_FROM_ALL | SDB_ARROW_INTERVALS_AS_DURATIONS;
    struct ArrowArrayStream source;
    sdb_status status = sdb_stmt_arrow_resume(export->stmt, 0, flags, &source);
    int error;

    if (status != SDB_OK) return status;
    error = drain(&source, export->result);
    if (error == ENOMEM) status = sdb_call_fail(NULL, SDB_NOMEM, "out of memory");
    else if (error) status = sdb_call_fail(NULL, SDB_INVALID, source.get_last_error(&source));
    source.release(&source);
    return status;
}

PyObject *arrow_export(Connection *c, sqlite3_stmt *stmt)
{
    struct export export = {bridge_stmt(stmt), calloc(1, sizeof(struct result))};
    struct ArrowArrayStream *stream = malloc(sizeof *stream);
    PyObject *capsule = NULL;

    if (stream && export.result) {
        *stream = (struct ArrowArrayStream){result_schema, result_next, result_error,
                                            result_release, export.result};
        capsule = PyCapsule_New(stream, capsule_name, free_stream);
    }
    if (!capsule) {
        free(export.result);
        free(stream);
        return PyErr_NoMemory();
    }
    if (connection_call(c, BRIDGE_READ, read_result, &export) < 0) Py_CLEAR(capsule);
    return capsule;
}

/* Returns the name of the first month_day_nano column of an exported stream, or None. */
static PyObject *arrow_calendar_column(PyObject *Py_UNUSED(self), PyObject *capsule)
{
    const struct ArrowArrayStream *stream = PyCapsule_GetPointer(capsule, capsule_name);
    const struct result *result;

    if (!stream) return NULL;
    if (stream->release != result_release)
        return PyErr_Format(PyExc_ValueError, "expected an unread Arrow stream of a cursor");
    result = stream->private_data;
    for (int64_t i = 0; i < result->schema.n_children; i++)
        if (strcmp(result->schema.children[i]->format, "tin") == 0)
            return PyUnicode_FromString(result->schema.children[i]->name);
    Py_RETURN_NONE;
}

/* ---- import -------------------------------------------------------------------------------- */

struct import {
    Connection *connection;
    const char *table;
    struct ArrowArrayStream stream;
    unsigned flags;
    uint64_t rows;
};

static sdb_status insert_stream(const struct bridge_scope *scope, void *context)
{
    struct import *import = context;
    sdb_status status;

    import->connection->is_restricted = true; /* the producer can be Python code */
    status = sdb_arrow_insert(scope->sql, import->table, &import->stream, import->flags,
                              &import->rows);
    import->connection->is_restricted = false;
    return status > SDB_OK ? SDB_INVALID : status;
}

static PyObject *arrow_insert(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct ArrowArrayStream *stream;
    struct import import = {.flags = SDB_ARROW_DURATIONS_AS_INTERVALS};
    int creates, is_columnar;
    PyObject *capsule;
    sdb_status status;

    if (!PyArg_ParseTuple(args, "O&sOpp", as_connection, &import.connection, &import.table,
                          &capsule, &creates, &is_columnar))
        return NULL;
    stream = PyCapsule_GetPointer(capsule, capsule_name);
    if (!stream) return NULL;
    if (!stream->release) return PyErr_Format(PyExc_ValueError, "the Arrow stream was consumed");
    if (creates) import.flags |= is_columnar ? SDB_ARROW_CREATE_COLUMN : SDB_ARROW_CREATE;
    import.stream = *stream;
    stream->release = NULL; /* no other thread may read it meanwhile */
    status = connection_call(import.connection, BRIDGE_WRITE, insert_stream, &import);
    *stream = import.stream;
    return status < 0 ? NULL : PyLong_FromUnsignedLongLong(import.rows);
}

PyMethodDef arrow_functions[] = {
    {"arrow_calendar_column", arrow_calendar_column, METH_O, NULL},
    {"arrow_insert", arrow_insert, METH_VARARGS, NULL},
    {0},
};
