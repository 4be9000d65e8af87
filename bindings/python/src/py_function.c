/* SPDX-License-Identifier: Apache-2.0 */
/* py_function.c: SQL functions, aggregates, window functions and collations written in Python. */
#include "bindings/python/src/binding.h"

static struct callback *callback_new(Connection *c, PyObject *callable)
{
    struct callback *callback = allocate(sizeof *callback);

    if (!callback) return NULL;
    *callback = (struct callback){c->callbacks, c, Py_NewRef(callable)};
    return c->callbacks = callback;
}

static void callback_free(void *context)
{
    struct callback *callback = context, **link = &callback->connection->callbacks;
    const struct callback_frame frame = callback_enter(callback->connection, NULL, true);

    while (*link != callback) link = &(*link)->next;
    *link = callback->next;
    Py_DECREF(callback->callable);
    PyMem_Free(callback);
    callback_leave(&frame);
}

/* ---- arguments and results ----------------------------------------------------------------- */

static PyObject *argument_value(sqlite3_value *value)
{
    const int type = sqlite3_value_type(value);
    sdb_slice bytes;

    if (type == SQLITE_NULL) return Py_NewRef(Py_None);
    if (type == SQLITE_INTEGER) return PyLong_FromLongLong(sqlite3_value_int64(value));
    if (type == SQLITE_FLOAT) return PyFloat_FromDouble(sqlite3_value_double(value));
    bytes.data = sqlite3_value_blob(value);
    bytes.size = (size_t)sqlite3_value_bytes(value);
    if (bytes.size && !bytes.data) return PyErr_NoMemory();
    return slice_to_python(bytes, type == SQLITE_TEXT);
}

static PyObject *call_with(PyObject *callable, int count, sqlite3_value **values)
{
    PyObject *args = PyTuple_New(count), *result;

    for (int i = 0; args && i < count; i++) {
        PyObject *value = argument_value(values[i]);

        if (!value || PyTuple_SetItem(args, i, value) < 0) Py_CLEAR(args);
    }
    result = args ? PyObject_CallObject(callable, args) : NULL;
    Py_XDECREF(args);
    return result;
}

/* Takes the reference to `result`, which is NULL after a failure. The library copies bytes. */
static void give_result(sqlite3_context *context, PyObject *result)
{
    struct byte_view view;

    if (result && !is_base_type(result))
        result = PyObject_CallFunction(module.adapt_result, "(N)", result);
    if (!result) return;
    if (result == Py_None) {
        sqlite3_result_null(context);
    } else if (PyLong_Check(result)) {
        sqlite3_result_int64(context, PyLong_AsLongLong(result));
    } else if (PyFloat_Check(result)) {
        sqlite3_result_double(context, PyFloat_AsDouble(result));
    } else if (view_init(&view, result)) {
        if (PyUnicode_Check(result))
            sqlite3_result_text64(context, view.bytes.data, view.bytes.size, NULL, SQLITE_UTF8);
        else
            sqlite3_result_blob64(context, view.bytes.data, view.bytes.size, NULL);
        view_done(&view);
    }
    Py_DECREF(result);
}

/* Fails the SQL call if Python has raised. */
static void report_exception(sqlite3_context *context, const char *message)
{
    if (!PyErr_Occurred()) return;
    if (PyErr_ExceptionMatches(PyExc_MemoryError)) sqlite3_result_error_nomem(context);
    else if (PyErr_ExceptionMatches(PyExc_OverflowError)) sqlite3_result_error_toobig(context);
    else sqlite3_result_error(context, message, -1);
}

/* ---- functions ----------------------------------------------------------------------------- */

static struct callback_frame enter_function(sqlite3_context *context, bool is_restricted)
{
    const struct callback *callback = sqlite3_user_data(context);

    return callback_enter(callback->connection, callback->callable, is_restricted);
}

static void on_scalar(sqlite3_context *context, int count, sqlite3_value **values)
{
    const struct callback_frame frame = enter_function(context, false);

    give_result(context, call_with(frame.callable, count, values));
    report_exception(context, "user-defined function raised exception");
    callback_leave(&frame);
}

static void call_method(sqlite3_context *context, PyObject *instance, const char *name, int count,
                        sqlite3_value **values, bool gives_result)
{
    PyObject *method = PyObject_GetAttrString(instance, name);
    PyObject *result = method ? call_with(method, count, values) : NULL;
    char message[80];

    if (gives_result) give_result(context, result);
    else Py_XDECREF(result);
    if (PyErr_Occurred()) {
        PyOS_snprintf(message, sizeof message, "user-defined aggregate's '%s' method %s", name,
                      method ? "raised error" : "not defined");
        report_exception(context, message);
    }
    Py_XDECREF(method);
}

/* Calls a method of the group's instance, which the first call creates. */
static void call_aggregate(sqlite3_context *context, const char *name, int count,
                           sqlite3_value **values, bool gives_result)
{
    const struct callback_frame frame = enter_function(context, false);
    PyObject **instance = sqlite3_aggregate_context(context, sizeof(PyObject *));

    if (!instance) PyErr_NoMemory();
    else if (!*instance) *instance = PyObject_CallNoArgs(frame.callable);
    if (instance && *instance) call_method(context, *instance, name, count, values, gives_result);
    else report_exception(context, "user-defined aggregate's '__init__' method raised error");
    callback_leave(&frame);
}

static void on_step(sqlite3_context *context, int count, sqlite3_value **values)
{
    call_aggregate(context, "step", count, values, false);
}

static void on_inverse(sqlite3_context *context, int count, sqlite3_value **values)
{
    call_aggregate(context, "inverse", count, values, false);
}

static void on_value(sqlite3_context *context)
{
    call_aggregate(context, "value", 0, NULL, true);
}

/* It is restricted because it also runs while a statement is being reset. */
static void on_final(sqlite3_context *context)
{
    const struct callback_frame frame = enter_function(context, true);
    PyObject **instance = sqlite3_aggregate_context(context, 0);

    if (instance && *instance) {
        call_method(context, *instance, "finalize", 0, NULL, true);
        replace_reference(instance, NULL);
    }
    callback_leave(&frame);
}

static int define(sqlite3 *db, const char *kind, const char *name, int count, int flags,
                  struct callback *callback)
{
    const bool is_window = strcmp(kind, "window") == 0;

    if (!callback)
        return sqlite3_create_function_v2(db, name, count, flags, NULL, NULL, NULL, NULL, NULL);
    if (strcmp(kind, "scalar") == 0)
        return sqlite3_create_function_v2(db, name, count, flags, callback, on_scalar, NULL, NULL,
                                          callback_free);
    return sqlite3_create_window_function(db, name, count, flags, callback, on_step, on_final,
                                          is_window ? on_value : NULL,
                                          is_window ? on_inverse : NULL, callback_free);
}

static PyObject *create_function(PyObject *Py_UNUSED(self), PyObject *args)
{
    int count, is_deterministic, flags = SQLITE_UTF8, code;
    struct callback *callback = NULL;
    const char *kind, *name;
    PyObject *callable;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&ssiOp", as_connection, &c, &kind, &name, &count, &callable,
                          &is_deterministic) ||
        !connection_enter(c))
        return NULL;
    if (is_deterministic) flags |= SQLITE_DETERMINISTIC;
    if (callable != Py_None) callback = callback_new(c, callable);
    if (!PyErr_Occurred()) {
        code = define(c->db, kind, name, count, flags, callback);
        if (code == SQLITE_MISUSE) misuse("the function's name or number of arguments is invalid");
        else connection_check(c, code);
    }
    connection_leave(c);
    return none_if(!PyErr_Occurred());
}

/* ---- collations ---------------------------------------------------------------------------- */

/* A comparison cannot fail, so an exception interrupts the statement. */
static int on_compare(void *context, int left_size, const void *left, int right_size,
                      const void *right)
{
    const struct callback *callback = context;
    Connection *c = callback->connection;
    const struct callback_frame frame = callback_enter(c, callback->callable, true);
    PyObject *result = PyObject_CallFunction(frame.callable, "s#s#", left_size ? left : "",
                                             (Py_ssize_t)left_size, right_size ? right : "",
                                             (Py_ssize_t)right_size);
    int overflow = 0;
    const long order = result ? PyLong_AsLongAndOverflow(result, &overflow) : 0;

    if (PyErr_Occurred()) {
        callback_keep_error(&frame, true);
        if (c->db) sqlite3_interrupt(c->db);
    }
    Py_XDECREF(result);
    callback_leave(&frame);
    return overflow ? overflow : (order > 0) - (order < 0);
}

static PyObject *create_collation(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct callback *callback = NULL;
    PyObject *callable;
    const char *name;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&sO", as_connection, &c, &name, &callable)) return NULL;
    if (callable != Py_None && !PyCallable_Check(callable))
        return PyErr_Format(PyExc_TypeError, "parameter must be callable");
    if (!connection_enter(c)) return NULL;
    if (callable != Py_None) callback = callback_new(c, callable);
    if (!PyErr_Occurred()) {
        const int code = sqlite3_create_collation_v2(c->db, name, SQLITE_UTF8, callback,
                                                     callback ? on_compare : NULL,
                                                     callback ? callback_free : NULL);

        if (code != SQLITE_OK && callback) callback_free(callback);
        connection_check(c, code);
    }
    connection_leave(c);
    return none_if(!PyErr_Occurred());
}

PyMethodDef function_functions[] = {
    {"create_function", create_function, METH_VARARGS, NULL},
    {"create_collation", create_collation, METH_VARARGS, NULL},
    {0},
};
