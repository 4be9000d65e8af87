/* SPDX-License-Identifier: Apache-2.0 */
/*
 * py_arrow.c: the Arrow PyCapsule interface, in both directions.
 *
 * An exported stream holds all its batches and does not refer to the connection. A consumer can
 * therefore read it in any thread, with or without the GIL, and after the connection has closed.
 * A reader keeps its statement running, and exports one batch at a time in such a stream.
 */
#include "bindings/python/src/binding.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <sdb/arrow_resume.h>
#include <sdb/function.h>

#include "bindings/python/src/frame_table.h"
#include "sql-lite-frontend/files/parquet/arrow_column.h"
#include "sql-lite-frontend/schema/read_mark.h"

static const char capsule_name[] = "arrow_array_stream";

struct batch {
    struct batch *next;
    struct ArrowArray array;
};

struct result {
    struct ArrowSchema schema;
    atomic_uint streams;   /* that share it */
    pthread_mutex_t mutex; /* protects `batches` */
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
    free((char *)schema->metadata);
    schema->release = NULL;
}

/* Metadata is the number of entries, then each key and value after its size. */
static char *copy_metadata(const char *metadata)
{
    size_t size = sizeof(int32_t);
    int32_t count, bytes;
    char *copy;

    memcpy(&count, metadata, sizeof count);
    for (int32_t i = 0; i < 2 * count; i++) {
        memcpy(&bytes, metadata + size, sizeof bytes);
        size += sizeof bytes + (size_t)bytes;
    }
    copy = malloc(size);
    return copy ? memcpy(copy, metadata, size) : NULL;
}

/* The library's schemas have no dictionaries. */
static bool copy_schema(const struct ArrowSchema *from, struct ArrowSchema *to)
{
    const size_t slots = (size_t)from->n_children + 1;
    struct ArrowSchema *children = calloc(slots, sizeof *children);
    bool ok;

    *to = (struct ArrowSchema){.format = strdup(from->format), .name = strdup(from->name),
                               .children = calloc(slots, sizeof(struct ArrowSchema *)),
                               .flags = from->flags, .release = release_schema_copy,
                               .private_data = children};
    if (from->metadata) to->metadata = copy_metadata(from->metadata);
    ok = children && to->format && to->name && to->children && !to->metadata == !from->metadata;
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
    struct batch *batch;

    (void)pthread_mutex_lock(&result->mutex);
    batch = result->batches;
    if (batch) result->batches = batch->next;
    (void)pthread_mutex_unlock(&result->mutex);
    *out = batch ? batch->array : (struct ArrowArray){0};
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

    stream->release = NULL;
    if (--result->streams) return;
    while (result_next(stream, &array) == 0 && array.release) array.release(&array);
    if (result->schema.release) result->schema.release(&result->schema);
    (void)pthread_mutex_destroy(&result->mutex);
    free(result);
}

static void free_stream(PyObject *capsule)
{
    struct ArrowArrayStream *stream = PyCapsule_GetPointer(capsule, capsule_name);

    if (stream->release) stream->release(stream);
    free(stream);
}

/* ---- export -------------------------------------------------------------------------------- */

/* Returns the capsule of a new stream over `result`. */
static PyObject *open_stream(struct result *result)
{
    struct ArrowArrayStream own = {result_schema, result_next, result_error, result_release,
                                   result};
    struct ArrowArrayStream *stream = malloc(sizeof *stream);
    PyObject *capsule = NULL;

    result->streams++;
    if (stream) {
        *stream = own;
        capsule = PyCapsule_New(stream, capsule_name, free_stream);
    }
    if (capsule) return capsule;
    result_release(&own);
    free(stream);
    return PyErr_NoMemory();
}

static struct result *result_of(PyObject *capsule)
{
    const struct ArrowArrayStream *stream = PyCapsule_GetPointer(capsule, capsule_name);

    if (!stream) return NULL;
    if (stream->release == result_release) return stream->private_data;
    PyErr_SetString(PyExc_ValueError, "expected an unread Arrow stream of a cursor");
    return NULL;
}

PyObject *arrow_share(PyObject *capsule)
{
    struct result *result = result_of(capsule);

    return result ? open_stream(result) : NULL;
}

/* A running statement as a source of batches. */
struct export {
    sdb_stmt *stmt;
    uint64_t batch_rows;
    unsigned flags;
    struct ArrowArrayStream source; /* opened by the first read */
    /* Of one read. */
    size_t max_batches;
    struct result *result;
    long long rows;
};

/* Returns an errno value. The last batch in the list may be the end marker, without `release`. */
static int drain(struct export *export)
{
    struct ArrowArrayStream *source = &export->source;
    struct batch **link = &export->result->batches;
    int error = source->get_schema(source, &export->result->schema);

    for (size_t i = 0; !error && i < export->max_batches; i++, link = &(*link)->next) {
        *link = calloc(1, sizeof **link);
        if (!*link) return ENOMEM;
        error = source->get_next(source, &(*link)->array);
        if (!(*link)->array.release) break;
        export->rows += (*link)->array.length;
    }
    return error;
}

static sdb_status read_result(const struct bridge_scope *Py_UNUSED(scope), void *context)
{
    struct export *export = context;
    struct ArrowArrayStream *source = &export->source;
    sdb_status status = SDB_OK;
    int error;

    if (!source->release)
        status = sdb_stmt_arrow_resume(export->stmt, export->batch_rows,
                                       export->flags | SDB_ARROW_INTERVALS_AS_DURATIONS, source);
    if (status != SDB_OK) return status;
    error = drain(export);
    if (error == ENOMEM) return sdb_call_fail(NULL, SDB_NOMEM, "out of memory");
    return error ? sdb_call_fail(NULL, SDB_INVALID, source->get_last_error(source)) : SDB_OK;
}

static PyObject *export_batches(Connection *c, struct export *export, size_t max_batches)
{
    PyObject *capsule;

    export->max_batches = max_batches;
    export->rows = 0;
    export->result = calloc(1, sizeof *export->result);
    if (!export->result) return PyErr_NoMemory();
    (void)pthread_mutex_init(&export->result->mutex, NULL);
    capsule = open_stream(export->result);
    if (capsule && connection_call(c, BRIDGE_READ, read_result, export) < 0) Py_CLEAR(capsule);
    return capsule;
}

PyObject *arrow_export(Connection *c, sqlite3_stmt *stmt)
{
    struct export export = {.stmt = bridge_stmt(stmt), .flags = SDB_ARROW_INFER_FROM_ALL};
    PyObject *capsule = export_batches(c, &export, SIZE_MAX);

    if (export.source.release) export.source.release(&export.source);
    return capsule;
}

/* A connection releases its newest resource first, so a reader goes before its statement. */
struct reader {
    struct resource resource, *statement;
    sdb_sql *reader_of; /* the statement ends before the program has used the last batch */
    struct export export;
    bool *is_untyped; /* by column, from the first batch on */
};

static void release_reader(struct resource *resource)
{
    struct reader *reader = (struct reader *)resource;

    assert(reader->statement);
    if (reader->export.source.release) reader->export.source.release(&reader->export.source);
    resource_release(reader->statement);
    sdb__reader_remove(reader->reader_of);
    PyMem_Free(reader->is_untyped);
    PyMem_Free(reader);
}

PyObject *arrow_open_reader(Connection *c, struct resource **statement, uint64_t rows)
{
    PyObject *handle = NULL;
    struct reader *reader = handle_new(c, sizeof *reader, release_reader, &handle);

    if (!reader) return NULL;
    reader->export.stmt = bridge_stmt(((struct statement *)*statement)->stmt);
    reader->export.batch_rows = rows;
    reader->reader_of = bridge_sql(c->db);
    sdb__reader_add(reader->reader_of);
    reader->statement = *statement;
    reader->statement->owner = &reader->statement;
    *statement = NULL;
    return handle;
}

/* A column that has neither a type nor a value becomes utf8, which makes later numbers text. */
static bool check_types(struct reader *reader, const struct ArrowArray *batch)
{
    const struct arrow_column *columns = sdb__arrow_columns(&reader->export.source);
    const bool is_first = !reader->is_untyped;

    if (is_first) reader->is_untyped = allocate((size_t)batch->n_children * sizeof(bool));
    for (int64_t i = 0; reader->is_untyped && i < batch->n_children; i++) {
        const bool has_values = batch->children[i]->null_count < batch->length;

        if (is_first)
            reader->is_untyped[i] = !has_values && !columns[i].is_declared && !columns[i].expected;
        if (!has_values || !reader->is_untyped[i]) continue;
        PyErr_Format(module.operational_error, "column \"%s\" has no type, and only NULLs in its "
                     "first batch; use CAST", columns[i].name);
        return false;
    }
    return reader->is_untyped != NULL;
}

/* Returns a stream of 0 or 1 batches, and its number of rows. Calls must not overlap. */
static PyObject *arrow_read(PyObject *Py_UNUSED(self), PyObject *args)
{
    PyObject *capsule, *result = NULL;
    struct reader *reader;
    unsigned count;
    Handle *handle;

    if (!PyArg_ParseTuple(args, "O!I", module.handle_type, &handle, &count)) return NULL;
    reader = handle_enter(handle, release_reader);
    if (!reader) return NULL;
    capsule = export_batches(handle->connection, &reader->export, count);
    if (capsule && reader->export.rows &&
        !check_types(reader, &reader->export.result->batches->array))
        Py_CLEAR(capsule);
    if (capsule) result = Py_BuildValue("NL", capsule, reader->export.rows);
    if (!connection_warn(handle->connection)) Py_CLEAR(result);
    if (!result || (count && !reader->export.rows)) resource_release(handle->resource);
    connection_leave(handle->connection);
    return result;
}

/* Returns a stream that shares the batches of an export, or None if they have all been read. */
static PyObject *arrow_unread(PyObject *Py_UNUSED(self), PyObject *capsule)
{
    struct result *result = result_of(capsule);
    bool has_batches;

    if (!result) return NULL;
    (void)pthread_mutex_lock(&result->mutex);
    has_batches = result->batches != NULL;
    (void)pthread_mutex_unlock(&result->mutex);
    return has_batches ? open_stream(result) : Py_NewRef(Py_None);
}

/* Returns the name of the first month_day_nano column of an exported stream, or None. */
static PyObject *arrow_calendar_column(PyObject *Py_UNUSED(self), PyObject *capsule)
{
    const struct result *result = result_of(capsule);

    if (!result) return NULL;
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

static bool import_stream(struct import *import, PyObject *capsule, enum bridge_use use,
                          bridge_fn fn)
{
    struct ArrowArrayStream *stream = PyCapsule_GetPointer(capsule, capsule_name);
    sdb_status status;

    if (!stream) return false;
    if (!stream->release) {
        PyErr_SetString(PyExc_ValueError, "the Arrow stream was consumed");
        return false;
    }
    import->stream = *stream;
    stream->release = NULL; /* no other thread may read it meanwhile */
    status = connection_call(import->connection, use, fn, import);
    *stream = import->stream;
    return status >= 0;
}

static PyObject *arrow_insert(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct import import = {.flags = SDB_ARROW_DURATIONS_AS_INTERVALS};
    int creates, is_columnar;
    PyObject *capsule;

    if (!PyArg_ParseTuple(args, "O&sOpp", as_connection, &import.connection, &import.table,
                          &capsule, &creates, &is_columnar))
        return NULL;
    if (creates) import.flags |= is_columnar ? SDB_ARROW_CREATE_COLUMN : SDB_ARROW_CREATE;
    if (!import_stream(&import, capsule, BRIDGE_WRITE, insert_stream)) return NULL;
    return PyLong_FromUnsignedLongLong(import.rows);
}

static sdb_status register_stream(const struct bridge_scope *scope, void *context)
{
    struct import *import = context;
    sdb_status status;

    import->connection->is_restricted = true;
    status = import->stream.release
                 ? frame_table_register(scope->sql, import->table, &import->stream)
                 : frame_table_unregister(scope->sql, import->table);
    import->connection->is_restricted = false;
    return status;
}

/* A stream of None removes the name. */
static PyObject *arrow_register(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct import import = {0};
    PyObject *capsule;

    if (!PyArg_ParseTuple(args, "O&sO", as_connection, &import.connection, &import.table, &capsule))
        return NULL;
    if (capsule == Py_None)
        return none_if(
            connection_call(import.connection, BRIDGE_READ, register_stream, &import) >= 0);
    return none_if(import_stream(&import, capsule, BRIDGE_READ, register_stream));
}

static sdb_status hide_frame(const struct bridge_scope *scope, void *name)
{
    return frame_table_hide(scope->sql, name);
}

static PyObject *arrow_hide(PyObject *Py_UNUSED(self), PyObject *args)
{
    Connection *c;
    char *name;

    return none_if(PyArg_ParseTuple(args, "O&s", as_connection, &c, &name) &&
                   connection_call(c, BRIDGE_READ, hide_frame, name) >= 0);
}

PyMethodDef arrow_functions[] = {
    {"arrow_calendar_column", arrow_calendar_column, METH_O, NULL},
    {"arrow_hide", arrow_hide, METH_VARARGS, NULL},
    {"arrow_insert", arrow_insert, METH_VARARGS, NULL},
    {"arrow_read", arrow_read, METH_VARARGS, NULL},
    {"arrow_register", arrow_register, METH_VARARGS, NULL},
    {"arrow_unread", arrow_unread, METH_O, NULL},
    {0},
};
