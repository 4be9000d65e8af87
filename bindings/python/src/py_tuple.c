/* SPDX-License-Identifier: Apache-2.0 */
/* py_tuple.c: calls the tuple codec. A field crosses as the pair (value, descending). */
#include "bindings/python/src/binding.h"

#include <sdb/tuple.h>

static bool check_codec(sdb_status status)
{
    if (status != SDB_OK) PyErr_SetString(PyExc_ValueError, sdb_errmsg());
    return status == SDB_OK;
}

/* Text and bytes are borrowed from `pair`. */
static bool field_from_python(PyObject *pair, sdb_tuple_field *field)
{
    struct byte_view view;
    PyObject *value;
    int descending;

    if (!PyArg_ParseTuple(pair, "Op", &value, &descending)) return false;
    field->descending = descending;
    if (value == Py_None) {
        field->type = SDB_TUPLE_NULL;
    } else if (PyUnicode_Check(value) || PyBytes_CheckExact(value)) {
        if (!view_init(&view, value)) return false;
        assert(!view.copy);
        field->type = PyUnicode_Check(value) ? SDB_TUPLE_TEXT : SDB_TUPLE_BYTES;
        field->bytes = view.bytes;
    } else if (PyFloat_Check(value)) {
        field->type = SDB_TUPLE_REAL;
        field->real = PyFloat_AsDouble(value);
    } else if (PyIndex_Check(value)) {
        field->type = SDB_TUPLE_INTEGER;
        field->integer = PyLong_AsLongLong(value);
        if (PyErr_Occurred() && PyErr_ExceptionMatches(PyExc_OverflowError))
            PyErr_SetString(PyExc_OverflowError, "an int in a tuple must fit in 64 bits, signed");
    } else {
        PyErr_Format(PyExc_TypeError,
                     "a tuple field must be None, int, float, str or bytes, got %R",
                     Py_TYPE(value));
    }
    return !PyErr_Occurred();
}

static PyObject *encode_tuple(PyObject *Py_UNUSED(self), PyObject *pairs)
{
    const Py_ssize_t count = PyTuple_Size(pairs);
    sdb_tuple_field *fields = count < 0 ? NULL : allocate((size_t)count * sizeof *fields);
    PyObject *key = NULL;
    size_t size = 0;
    bool ok = fields != NULL;

    for (Py_ssize_t i = 0; ok && i < count; i++)
        ok = field_from_python(PyTuple_GetItem(pairs, i), &fields[i]);
    if (ok && check_codec(sdb_tuple_encode(fields, (size_t)count, NULL, 0, &size)))
        key = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)size);
    if (key &&
        !check_codec(sdb_tuple_encode(fields, (size_t)count, PyBytes_AsString(key), size, &size)))
        Py_CLEAR(key);
    PyMem_Free(fields);
    return key;
}

static PyObject *field_to_python(const sdb_tuple_field *field)
{
    PyObject *value;

    switch (field->type) {
    case SDB_TUPLE_NULL: value = Py_NewRef(Py_None); break;
    case SDB_TUPLE_INTEGER: value = PyLong_FromLongLong(field->integer); break;
    case SDB_TUPLE_REAL: value = PyFloat_FromDouble(field->real); break;
    default: value = slice_to_python(field->bytes, field->type == SDB_TUPLE_TEXT); break;
    }
    return value ? Py_BuildValue("NO", value, field->descending ? Py_True : Py_False) : NULL;
}

static PyObject *decode_key(sdb_slice key)
{
    sdb_tuple_field *fields;
    PyObject *pairs = NULL;
    size_t count = 0;

    if (!check_codec(sdb_tuple_decode(key, NULL, NULL, 0, &count))) return NULL;
    fields = allocate(count * sizeof *fields + key.size); /* their content follows them */
    if (fields && check_codec(sdb_tuple_decode(key, fields + count, fields, count, &count)))
        pairs = PyList_New(0);
    for (size_t i = 0; pairs && i < count; i++)
        if (!append_new(pairs, field_to_python(&fields[i]))) Py_CLEAR(pairs);
    PyMem_Free(fields);
    return pairs;
}

static PyObject *decode_tuple(PyObject *Py_UNUSED(self), PyObject *key)
{
    struct byte_view view;
    PyObject *pairs = view_init(&view, key) ? decode_key(view.bytes) : NULL;

    view_done(&view);
    return pairs;
}

PyMethodDef tuple_functions[] = {
    {"encode_tuple", encode_tuple, METH_O, NULL},
    {"decode_tuple", decode_tuple, METH_O, NULL},
    {0},
};
