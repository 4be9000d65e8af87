/* SPDX-License-Identifier: Apache-2.0 */
/* py_cypher.c: the call behind Connection.cypher(). */
#include "bindings/python/src/binding.h"

#include <sdb/cypher.h>
#include <sdb/function.h>

struct query {
    Connection *connection;
    sdb_cypher_options options;
    const char *text;
    PyObject *parameters; /* a dict of JSON texts */
    PyObject *decode;     /* parses JSON */
    sdb_stmt *stmt;
};

static sdb_status prepare_query(const struct bridge_scope *scope, void *context)
{
    struct query *q = context;
    sdb_status status = SDB_OK;
    size_t used = 0;

    for (const char *at = q->text; status == SDB_OK && *at; at += used) {
        sdb_stmt *stmt = NULL;

        used = 0;
        status = sdb_cypher_prepare(scope->sql, &q->options, at, SDB_SQL_WHOLE, &stmt, &used);
        if (stmt && q->stmt) {
            sdb_stmt_free(stmt);
            return sdb_call_fail(NULL, SDB_INVALID, "cypher() runs one statement at a time");
        }
        if (stmt) q->stmt = stmt;
    }
    if (status != SDB_OK) return status > SDB_OK ? SDB_INVALID : status;
    return q->stmt ? SDB_OK : sdb_call_fail(NULL, SDB_INVALID, "the Cypher statement is empty");
}

static bool bind_query(const struct query *q)
{
    for (unsigned i = 1; i <= sdb_stmt_params(q->stmt); i++) {
        const char *name = sdb_stmt_param_name(q->stmt, i), *json;
        PyObject *value = PyDict_GetItemString(q->parameters, name + 1);

        if (!value) {
            PyErr_Format(module.programming_error, "the parameter %s has no value", name);
            return false;
        }
        if (!PyArg_Parse(value, "s", &json)) return false;
        if (sdb_cypher_bind_json(q->stmt, i, json, strlen(json)) != SDB_OK) {
            raise_error(SQLITE_ERROR, sdb_errmsg());
            return false;
        }
    }
    return true;
}

static PyObject *cypher_value(const struct query *q, unsigned column)
{
    const sdb_cypher_type type = sdb_cypher_column_type(q->stmt, column);

    if (type == SDB_CYPHER_BOOLEAN) return PyBool_FromLong(sdb_stmt_int(q->stmt, column) != 0);
    return column_value(q->stmt, column, type >= SDB_CYPHER_LIST ? q->decode : NULL);
}

static PyObject *read_record(const struct query *q)
{
    PyObject *record = PyDict_New();

    for (unsigned i = 0; record && i < sdb_stmt_columns(q->stmt); i++) {
        PyObject *value = cypher_value(q, i);

        if (!value || PyDict_SetItemString(record, sdb_stmt_name(q->stmt, i), value) < 0)
            Py_CLEAR(record);
        Py_XDECREF(value);
    }
    return record;
}

static sdb_status step_query(const struct bridge_scope *Py_UNUSED(scope), void *stmt)
{
    return sdb_stmt_step(stmt);
}

/* A statement makes all its changes in its first step. */
static bool run_query(const struct query *q, PyObject *records, PyObject *counters)
{
    const enum bridge_use use = sdb_stmt_reads_only(q->stmt) ? BRIDGE_READ : BRIDGE_WRITE;
    sdb_status status = connection_call(q->connection, use, step_query, q->stmt);

    for (sdb_cypher_counter i = 0; status >= 0 && i <= SDB_CYPHER_INDEXES_DROPPED; i++)
        if (!append_new(counters, PyLong_FromUnsignedLongLong(sdb_cypher_count(q->stmt, i))))
            return false;
    while (status == SDB_OK && append_new(records, read_record(q)))
        status = connection_call(q->connection, BRIDGE_READ, step_query, q->stmt);
    return status == SDB_END;
}

static PyObject *cypher(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct query q = {.options = SDB_CYPHER_OPTIONS_INIT};
    PyObject *records, *counters;

    if (!PyArg_ParseTuple(args, "O&szO!OO!", as_connection, &q.connection, &q.text,
                          &q.options.graph, &PyDict_Type, &q.parameters, &q.decode, &PyList_Type,
                          &records) ||
        !connection_enter(q.connection))
        return NULL;
    counters = PyList_New(0);
    if (counters && (connection_call(q.connection, BRIDGE_READ, prepare_query, &q) < 0 ||
                     !bind_query(&q) || !run_query(&q, records, counters)))
        Py_CLEAR(counters);
    sdb_stmt_free(q.stmt);
    return connection_return(q.connection, counters);
}

PyMethodDef cypher_functions[] = {{"cypher", cypher, METH_VARARGS, NULL}, {0}};
