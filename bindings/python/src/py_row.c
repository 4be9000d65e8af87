/* SPDX-License-Identifier: Apache-2.0 */
/* py_row.c: sdb.Row, a tuple of values that can also be indexed by column name. */
#include "bindings/python/src/binding.h"

#include "engine/base/ascii.h"

typedef struct {
    PyObject_HEAD
    PyObject *description, *values; /* tuples */
} Row;

PyObject *row_new(PyTypeObject *type, const Cursor *cursor, PyObject *values)
{
    Row *self = (Row *)PyType_GenericAlloc(type, 0);

    if (!self) return NULL;
    self->description = cursor->description ? Py_NewRef(cursor->description) : PyTuple_New(0);
    self->values = Py_NewRef(values);
    if (type == module.row_type && !PyObject_GC_IsTracked(values)) PyObject_GC_UnTrack(self);
    return (PyObject *)self;
}

static PyObject *row_construct(PyTypeObject *type, PyObject *args, PyObject *Py_UNUSED(keywords))
{
    PyObject *values;
    Cursor *cursor;

    if (!PyArg_ParseTuple(args, "O!O!:Row", module.cursor_type, &cursor, &PyTuple_Type, &values))
        return NULL;
    return row_new(type, cursor, values);
}

static int row_traverse(Row *self, visitproc visit, void *arg)
{
    Py_VISIT(Py_TYPE((PyObject *)self));
    Py_VISIT(self->values);
    return 0;
}

static void row_dealloc(Row *self)
{
    PyObject_GC_UnTrack(self);
    Py_CLEAR(self->description);
    Py_CLEAR(self->values);
    object_free(self);
}

static PyObject *name_at(const Row *self, Py_ssize_t index)
{
    return PyTuple_GetItem(PyTuple_GetItem(self->description, index), 0);
}

static Py_ssize_t row_length(Row *self)
{
    return PyTuple_Size(self->values);
}

static PyObject *row_item(Row *self, Py_ssize_t index)
{
    return Py_XNewRef(PyTuple_GetItem(self->values, index));
}

static PyObject *row_subscript(Row *self, PyObject *key)
{
    Py_ssize_t size, name_size;
    const char *wanted;

    if (PyIndex_Check(key) || PySlice_Check(key)) return PyObject_GetItem(self->values, key);
    if (!PyUnicode_Check(key)) return PyErr_Format(PyExc_IndexError, "Index must be int or string");
    wanted = PyUnicode_AsUTF8AndSize(key, &size);
    if (!wanted) return NULL;
    for (Py_ssize_t i = 0; i < Py_SIZE(self->description); i++) {
        const char *name = PyUnicode_AsUTF8AndSize(name_at(self, i), &name_size);

        if (!name) return NULL;
        if (name_size == size && ascii_ncasecmp(name, wanted, (size_t)size) == 0)
            return row_item(self, i);
    }
    return PyErr_Format(PyExc_IndexError, "No item with key %R", key);
}

static PyObject *row_keys(Row *self, PyObject *Py_UNUSED(args))
{
    PyObject *names = PyList_New(0);

    for (Py_ssize_t i = 0; names && i < Py_SIZE(self->description); i++)
        if (PyList_Append(names, name_at(self, i)) < 0) Py_CLEAR(names);
    return names;
}

static PyObject *row_iterate(Row *self)
{
    return PyObject_GetIter(self->values);
}

static PyObject *row_repr(Row *self)
{
    return PyUnicode_FromFormat("<sdb.Row %R>", self->values);
}

static Py_hash_t row_hash(Row *self)
{
    PyObject *both = PyTuple_Pack(2, self->description, self->values);
    const Py_hash_t hash = both ? PyObject_Hash(both) : -1;

    Py_XDECREF(both);
    return hash;
}

static PyObject *row_compare(Row *self, PyObject *other, int op)
{
    int has_same_names;

    if ((op != Py_EQ && op != Py_NE) || !PyObject_TypeCheck(other, module.row_type))
        return Py_NewRef(Py_NotImplemented);
    has_same_names = PyObject_RichCompareBool(self->description, ((Row *)other)->description,
                                              Py_EQ);
    if (has_same_names < 0) return NULL;
    return has_same_names ? PyObject_RichCompare(self->values, ((Row *)other)->values, op)
                          : PyBool_FromLong(op == Py_NE);
}

static PyMethodDef row_methods[] = {
    {"keys", METHOD(row_keys), METH_NOARGS, "Return the names of the columns."}, {0}};

static PyType_Slot row_slots[] = {
    {Py_tp_doc, (void *)"A row_factory whose rows can be indexed by position or column name."},
    {Py_tp_new, row_construct},       {Py_tp_dealloc, row_dealloc},
    {Py_tp_traverse, row_traverse},   {Py_tp_iter, row_iterate},
    {Py_tp_repr, row_repr},           {Py_tp_hash, row_hash},
    {Py_tp_richcompare, row_compare}, {Py_tp_methods, row_methods},
    {Py_sq_length, row_length},       {Py_sq_item, row_item},
    {Py_mp_subscript, row_subscript}, {0},
};

PyType_Spec row_spec = {"sdb.Row", sizeof(Row), 0, BASE_TYPE_FLAGS, row_slots};
