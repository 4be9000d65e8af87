/* SPDX-License-Identifier: Apache-2.0 */
/* py_document.c: the calls behind sdb.Collection. Documents cross as Extended JSON. */
#include "bindings/python/src/binding.h"

#include <sdb/doc.h>

#include "sql-lite-frontend/schema/read_mark.h"

/* These match _Write and _Read in ../sdb/_collection.py. */
enum {
    WRITE_INSERT, WRITE_UPDATE, WRITE_DELETE, WRITE_CREATE_INDEX, WRITE_DROP_INDEX, WRITE_PIPELINE
};
enum { READ_FIND, READ_AGGREGATE, READ_INDEXES };
enum { BATCH_DOCUMENTS = 128 };

struct document_cursor {
    struct resource resource;
    sdb_collection *collection;
    sdb_doc_cursor *cursor; /* NULL if the collection does not exist, or after the last batch */
    sdb_sql *reader_of;     /* it counts as unfinished until Python has used up the last batch */
};

struct request {
    const char *name, *json, *update;
    int operation;
    sdb_doc_options options;
    sdb_doc_result result;
    struct document_cursor *cursor;
    struct slice_list documents;
};

#define REQUEST_INIT \
    {.options.size = sizeof(sdb_doc_options), .result.size = sizeof(sdb_doc_result)}

/* ---- writing ------------------------------------------------------------------------------- */

static sdb_status write_documents(const struct bridge_scope *scope, void *context)
{
    struct request *r = context;
    const bool creates = r->operation == WRITE_INSERT || r->operation == WRITE_CREATE_INDEX ||
                         r->options.flags & SDB_DOC_UPSERT;
    const sdb_status status = sdb_collection_open(scope->sql, r->name, creates ? SDB_DOC_CREATE : 0,
                                                  &r->cursor->collection);
    sdb_collection *to = r->cursor->collection;

    if (status != SDB_OK) return status;
    switch (r->operation) {
    case WRITE_INSERT: return sdb_doc_insert(to, r->json, SDB_SQL_WHOLE, &r->result);
    case WRITE_UPDATE: return sdb_doc_update(to, r->json, r->update, &r->options, &r->result);
    case WRITE_DELETE: return sdb_doc_delete(to, r->json, &r->options, &r->result);
    case WRITE_CREATE_INDEX: return sdb_doc_create_index(to, r->json);
    case WRITE_PIPELINE:
        r->options.flags |= SDB_DOC_WRITE;
        return sdb_doc_aggregate(to, r->json, &r->options, &r->cursor->cursor);
    default: return sdb_doc_drop_index(to, r->json);
    }
}

static PyObject *document_write(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct document_cursor target = {0};
    struct request r = REQUEST_INIT;
    int is_many = 0, is_upsert = 0;
    PyObject *result = NULL;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&sis|zppz", as_connection, &c, &r.name, &r.operation, &r.json,
                          &r.update, &is_many, &is_upsert, &r.options.array_filters) ||
        !connection_enter(c))
        return NULL;
    r.cursor = &target;
    if (is_many) r.options.flags |= SDB_DOC_MANY;
    if (is_upsert) r.options.flags |= SDB_DOC_UPSERT;
    if (connection_call(c, BRIDGE_WRITE, write_documents, &r) >= 0)
        result = Py_BuildValue("KKz", r.result.matched, r.result.modified, r.result.id);
    sdb_doc_cursor_close(target.cursor);
    sdb_collection_close(target.collection);
    return connection_return(c, result);
}

/* ---- reading ------------------------------------------------------------------------------- */

static void end_query(struct document_cursor *cursor)
{
    sdb_doc_cursor_close(cursor->cursor);
    sdb_collection_close(cursor->collection);
    cursor->cursor = NULL;
    cursor->collection = NULL;
}

static void release_documents(struct resource *resource)
{
    struct document_cursor *cursor = (struct document_cursor *)resource;

    end_query(cursor);
    if (cursor->reader_of) sdb__reader_remove(cursor->reader_of);
    PyMem_Free(cursor);
}

static sdb_status open_documents(const struct bridge_scope *scope, void *context)
{
    const struct request *r = context;
    struct document_cursor *d = r->cursor;
    const sdb_status status = sdb_collection_open(scope->sql, r->name, 0, &d->collection);

    if (status != SDB_OK) return status;
    d->reader_of = scope->sql;
    sdb__reader_add(d->reader_of);
    switch (r->operation) {
    case READ_FIND: return sdb_doc_find(d->collection, r->json, &r->options, &d->cursor);
    case READ_AGGREGATE: return sdb_doc_aggregate(d->collection, r->json, &r->options, &d->cursor);
    default: return sdb_doc_list_indexes(d->collection, &d->cursor);
    }
}

static PyObject *document_query(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct request r = REQUEST_INIT;
    long long skip = 0, limit = 0;
    PyObject *handle = NULL;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&sis|zzzLL", as_connection, &c, &r.name, &r.operation, &r.json,
                          &r.options.projection, &r.options.sort, &r.options.hint, &skip, &limit) ||
        !connection_enter(c))
        return NULL;
    r.options.skip = (uint64_t)skip;
    r.options.limit = (uint64_t)limit;
    r.cursor = handle_new(c, sizeof *r.cursor, release_documents, &handle);
    if (r.cursor && connection_call(c, BRIDGE_READ, open_documents, &r) < 0) Py_CLEAR(handle);
    return connection_return(c, handle);
}

static sdb_status read_documents(const struct bridge_scope *Py_UNUSED(scope), void *context)
{
    struct request *r = context;
    sdb_status status = r->cursor->cursor ? SDB_OK : SDB_END;
    sdb_slice json;

    for (int i = 0; status == SDB_OK && i < BATCH_DOCUMENTS && !slices_are_full(&r->documents);
         i++) {
        status = sdb_doc_next(r->cursor->cursor, &json);
        if (status == SDB_OK) status = slices_add(&r->documents, json);
    }
    return status;
}

static PyObject *document_read(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct request r = REQUEST_INIT;
    sdb_status status;
    Handle *handle;

    if (!PyArg_ParseTuple(args, "O!", module.handle_type, &handle)) return NULL;
    r.cursor = handle_enter(handle, release_documents);
    if (!r.cursor) return NULL;
    status = connection_call(handle->connection, BRIDGE_READ, read_documents, &r);
    if (!connection_warn(handle->connection)) status = SDB_INVALID;
    if (status < 0) resource_release(handle->resource);
    else if (status != SDB_OK && handle->resource) end_query(r.cursor);
    connection_leave(handle->connection);
    return slices_finish(&r.documents, status, true);
}

PyMethodDef document_functions[] = {
    {"document_write", document_write, METH_VARARGS, NULL},
    {"document_query", document_query, METH_VARARGS, NULL},
    {"document_read", document_read, METH_VARARGS, NULL},
    {0},
};
