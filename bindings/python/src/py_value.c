/* SPDX-License-Identifier: Apache-2.0 */
/* py_value.c: Python objects as parameters, and columns as Python objects. */
#include "bindings/python/src/binding.h"

#include <sdb/function.h>

enum { SLICE_LIST_FULL_BYTES = 1 << 20 };

bool view_init(struct byte_view *view, PyObject *object)
{
    Py_ssize_t size = 0;
    char *data = NULL;

    view->copy = NULL;
    if (PyBytes_CheckExact(object)) {
        (void)PyBytes_AsStringAndSize(object, &data, &size);
    } else if (PyUnicode_Check(object)) {
        data = (char *)PyUnicode_AsUTF8AndSize(object, &size);
    } else if (PyObject_CheckBuffer(object)) {
        view->copy = PyBytes_FromObject(object);
        if (view->copy) (void)PyBytes_AsStringAndSize(view->copy, &data, &size);
    } else {
        PyErr_Format(PyExc_TypeError, "expected str or a bytes-like object, got %R",
                     Py_TYPE(object));
    }
    view->bytes = (sdb_slice){data, (size_t)size};
    return data != NULL;
}

PyObject *slice_to_python(sdb_slice bytes, bool is_text)
{
    const char *data = bytes.size ? bytes.data : "";

    return is_text ? PyUnicode_DecodeUTF8(data, (Py_ssize_t)bytes.size, NULL)
                   : PyBytes_FromStringAndSize(data, (Py_ssize_t)bytes.size);
}

sdb_status slices_add(struct slice_list *slices, sdb_slice bytes)
{
    const size_t end = slices->size + sizeof bytes.size + bytes.size;

    if (end > slices->capacity) {
        char *data = realloc(slices->data, end + slices->capacity);

        if (!data) return sdb_call_fail(NULL, SDB_NOMEM, "out of memory");
        slices->data = data;
        slices->capacity += end;
    }
    memcpy(slices->data + slices->size, &bytes.size, sizeof bytes.size);
    if (bytes.size) memcpy(slices->data + end - bytes.size, bytes.data, bytes.size);
    slices->size = end;
    return SDB_OK;
}

bool slices_are_full(const struct slice_list *slices)
{
    return slices->size >= SLICE_LIST_FULL_BYTES;
}

PyObject *slices_finish(struct slice_list *slices, sdb_status status, bool is_text)
{
    PyObject *list = status < 0 ? NULL : PyList_New(0);
    sdb_slice bytes;

    for (size_t at = 0; list && at < slices->size; at += sizeof bytes.size + bytes.size) {
        memcpy(&bytes.size, slices->data + at, sizeof bytes.size);
        bytes.data = slices->data + at + sizeof bytes.size;
        if (!append_new(list, slice_to_python(bytes, is_text))) Py_CLEAR(list);
    }
    free(slices->data);
    return list ? Py_BuildValue("NO", list, status == SDB_OK ? Py_True : Py_False) : NULL;
}

/* ---- parameters ---------------------------------------------------------------------------- */

static bool bind_bytes(Connection *c, sqlite3_stmt *stmt, int number, PyObject *value)
{
    struct byte_view view;
    int code;

    if (!view_init(&view, value)) return false;
    /* The library always copies the bytes. */
    if (PyUnicode_Check(value))
        code = sqlite3_bind_text64(stmt, number, view.bytes.data, view.bytes.size, NULL,
                                   SQLITE_UTF8);
    else
        code = sqlite3_bind_blob64(stmt, number, view.bytes.data, view.bytes.size, NULL);
    view_done(&view);
    return connection_check(c, code);
}

static bool check_bound(Connection *c, sdb_status status)
{
    return status == SDB_OK || connection_check(c, bridge_note(c->db, status));
}

/* `pair` is an SQL type and text, or the type of a vector's elements and their bytes. */
static bool bind_pair(Connection *c, sdb_stmt *stmt, unsigned number, PyObject *pair)
{
    static const struct {
        const char *name;
        sdb_element element;
        size_t bytes;
    } vectors[] = {{"float32", SDB_ELEMENT_FLOAT32, 4}, {"float64", SDB_ELEMENT_FLOAT64, 8},
                   {"float16", SDB_ELEMENT_FLOAT16, 2}, {"int8", SDB_ELEMENT_INT8, 1}};
    const char *type, *data;
    Py_ssize_t size;

    if (!PyArg_ParseTuple(pair, "ss#", &type, &data, &size)) return false;
    for (size_t i = 0; i < sizeof vectors / sizeof *vectors; i++)
        if (strcmp(type, vectors[i].name) == 0)
            return check_bound(c, sdb_stmt_bind_vector(stmt, number, vectors[i].element, data,
                                                       (size_t)size / vectors[i].bytes));
    return check_bound(c, sdb_stmt_bind_typed(stmt, number, type, data, (size_t)size));
}

static bool bind_adapted(Connection *c, sqlite3_stmt *stmt, int number, PyObject *value)
{
    int code;

    if (PyUnicode_CheckExact(value)) return bind_bytes(c, stmt, number, value);
    if (value == Py_None) {
        code = sqlite3_bind_null(stmt, number);
    } else if (PyBool_Check(value)) {
        return check_bound(c, sdb_stmt_bind_typed(bridge_stmt(stmt), (unsigned)number, "BOOLEAN",
                                                  value == Py_True ? "1" : "0", 1));
    } else if (PyLong_CheckExact(value) || PyLong_Check(value)) {
        int overflow;
        const long long integer = PyLong_AsLongLongAndOverflow(value, &overflow);

        if (overflow) {
            PyErr_SetString(PyExc_OverflowError,
                            "Python int too large to convert to SQLite INTEGER");
            return false;
        }
        code = sqlite3_bind_int64(stmt, number, integer);
    } else if (PyFloat_Check(value)) {
        code = sqlite3_bind_double(stmt, number, PyFloat_AsDouble(value));
    } else if (PyTuple_Check(value)) {
        return bind_pair(c, bridge_stmt(stmt), (unsigned)number, value);
    } else {
        return bind_bytes(c, stmt, number, value);
    }
    return connection_check(c, code);
}

/* Takes the reference to `value`, which is NULL after a failure. */
static bool bind_new(Connection *c, sqlite3_stmt *stmt, int number, PyObject *value)
{
    bool ok;

    if (value && (module.adapts_base_types || !is_base_type(value)))
        value = PyObject_CallFunction(module.adapt_parameter, "Nii", value, number,
                                      sdb_stmt_is_standard(bridge_stmt(stmt)));
    ok = value && bind_adapted(c, stmt, number, value);
    Py_XDECREF(value);
    return ok;
}

static PyObject *named_parameter(sqlite3_stmt *stmt, int number, PyObject *mapping)
{
    const char *name = sqlite3_bind_parameter_name(stmt, number);
    PyObject *value;

    if (!name)
        return PyErr_Format(module.programming_error, "Binding %d has no name, but you supplied a "
                            "dictionary (which has only names).", number);
    value = PyMapping_GetItemString(mapping, name + 1);
    if (value || !PyErr_ExceptionMatches(PyExc_LookupError)) return value;
    return PyErr_Format(module.programming_error,
                        "You did not supply a value for binding parameter %s.", name);
}

bool bind_parameters(Connection *c, sqlite3_stmt *stmt, PyObject *parameters)
{
    const int count = stmt ? sqlite3_bind_parameter_count(stmt) : 0;
    const bool is_tuple = parameters && PyTuple_CheckExact(parameters);
    Py_ssize_t given = is_tuple ? Py_SIZE(parameters) : 0;
    bool ok = true;

    if (parameters && !is_tuple) {
        if (PyDict_Check(parameters)) {
            for (int i = 1; ok && i <= count; i++)
                ok = bind_new(c, stmt, i, named_parameter(stmt, i, parameters));
            return ok;
        }
        if (!PySequence_Check(parameters)) return misuse("parameters are of unsupported type");
        given = PySequence_Size(parameters);
        if (given < 0) return false;
    }
    if (given != count) {
        PyErr_Format(module.programming_error, "Incorrect number of bindings supplied. The current "
                     "statement uses %d, and there are %zd supplied.", count, given);
        return false;
    }
    for (int i = 0; ok && i < count; i++)
        ok = bind_new(c, stmt, i + 1, is_tuple ? Py_NewRef(PyTuple_GetItem(parameters, i))
                                               : PySequence_GetItem(parameters, i));
    return ok;
}

/* ---- columns ------------------------------------------------------------------------------- */

/* Takes the reference to `value`. The call may drop the last other reference to `function`. */
static PyObject *apply(PyObject *function, PyObject *value)
{
    PyObject *result;

    if (!value) return NULL;
    Py_INCREF(function);
    result = PyObject_CallFunctionObjArgs(function, value, NULL);
    Py_DECREF(function);
    Py_DECREF(value);
    return result;
}

static PyObject *column_text(sdb_stmt *stmt, unsigned column, PyObject *factory)
{
    const sdb_slice bytes = sdb_stmt_text(stmt, column);
    PyObject *text;

    if (factory && factory != (PyObject *)&PyUnicode_Type)
        return apply(factory, slice_to_python(bytes, false));
    text = slice_to_python(bytes, true);
    if (text || !PyErr_ExceptionMatches(PyExc_UnicodeDecodeError)) return text;
    return PyErr_Format(module.operational_error, "Could not decode to UTF-8 column '%s'; set "
                        "text_factory to read it", sdb_stmt_name(stmt, column));
}

PyObject *column_value(sdb_stmt *stmt, unsigned column, PyObject *text_factory)
{
    switch (sdb_stmt_type(stmt, column)) {
    case SDB_INTEGER: return PyLong_FromLongLong(sdb_stmt_int(stmt, column));
    case SDB_REAL: return PyFloat_FromDouble(sdb_stmt_real(stmt, column));
    case SDB_TEXT: return column_text(stmt, column, text_factory);
    case SDB_BLOB: return slice_to_python(sdb_stmt_text(stmt, column), false);
    default: return Py_NewRef(Py_None);
    }
}

/* `converter` is (function, whether it takes bytes). */
static PyObject *converted_value(sdb_stmt *stmt, unsigned column, PyObject *converter)
{
    PyObject *function = converter ? PyTuple_GetItem(converter, 0) : NULL;
    sdb_slice bytes;

    if (!function) return NULL;
    if (sdb_stmt_type(stmt, column) == SDB_NULL) return Py_NewRef(Py_None);
    if (PyTuple_GetItem(converter, 1) != Py_True)
        return apply(function, column_value(stmt, column, NULL));
    bytes = sdb_stmt_text(stmt, column);
    return bytes.size ? apply(function, slice_to_python(bytes, false)) : Py_NewRef(Py_None);
}

PyObject *row_values(const Connection *c, sdb_stmt *stmt, PyObject *converters)
{
    const unsigned count = sdb_stmt_columns(stmt);
    const bool is_plain = !converters && c->text_factory == (PyObject *)&PyUnicode_Type;
    PyObject *row = PyTuple_New(count);

    /* Plain values cannot form a cycle, so the collector need not visit such a row. */
    if (row && is_plain) PyObject_GC_UnTrack(row);
    for (unsigned i = 0; row && i < count; i++) {
        PyObject *converter = converters ? PyTuple_GetItem(converters, i) : Py_None;
        PyObject *value = converter == Py_None ? column_value(stmt, i, c->text_factory)
                                               : converted_value(stmt, i, converter);

        if (!value || PyTuple_SetItem(row, i, value) < 0) Py_CLEAR(row);
    }
    return row;
}
