/* SPDX-License-Identifier: Apache-2.0 */
/* py_module.c: the entry point of sdb._native, and the functions that need no connection. */
#include "bindings/python/src/binding.h"

#include "index/kv/core/retry_policy.h"

#include <pthread.h>

struct module_state module;

void object_free(void *object)
{
    PyObject *type = (PyObject *)Py_TYPE((PyObject *)object);

    PyObject_GC_Del(object);
    Py_DECREF(type);
}

void *allocate(size_t size)
{
    void *memory = PyMem_Calloc(1, size);

    if (!memory) PyErr_NoMemory();
    return memory;
}

bool append_new(PyObject *list, PyObject *item)
{
    const bool ok = item && PyList_Append(list, item) == 0;

    Py_XDECREF(item);
    return ok;
}

static PyObject *is_complete(PyObject *Py_UNUSED(self), PyObject *args)
{
    const char *text;

    return PyArg_ParseTuple(args, "s", &text) ? PyBool_FromLong(sqlite3_complete(text)) : NULL;
}

static PyObject *adapt_base_types(PyObject *Py_UNUSED(self), PyObject *Py_UNUSED(args))
{
    module.adapts_base_types = true;
    return Py_NewRef(Py_None);
}

static PyObject *enable_callback_tracebacks(PyObject *Py_UNUSED(self), PyObject *flag)
{
    const int is_on = PyObject_IsTrue(flag);

    module.prints_callback_errors = is_on > 0;
    return none_if(is_on >= 0);
}

/* With the limits that run_transaction documents. A negative timeout is the default. */
static PyObject *after_conflict(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct retry_limits limits = {RETRY_DEFAULT_TIMEOUT_MS, .attempts = 5, .lock_after = 3};
    struct contention contention = {0};
    long long elapsed_ns = 0, timeout_ms = 0;

    if (!PyArg_ParseTuple(args, "ILL", &contention.conflicts, &elapsed_ns, &timeout_ms))
        return NULL;
    if (timeout_ms >= 0)
        limits = (struct retry_limits){(uint64_t)timeout_ms, .lock_after = limits.lock_after};
    const struct retry_decision next =
        sdb__retry_decide(&limits, &contention, (uint64_t)elapsed_ns);

    if (next.action == RETRY_GIVE_UP) return Py_NewRef(Py_None);
    return Py_BuildValue("Nd", PyBool_FromLong(next.action == RETRY_LOCK),
                         (double)next.pause_ns / 1e9);
}

static PyMethodDef module_functions[] = {
    {"after_conflict", after_conflict, METH_VARARGS, NULL},
    {"is_complete", is_complete, METH_VARARGS, NULL},
    {"adapt_base_types", adapt_base_types, METH_NOARGS, NULL},
    {"enable_callback_tracebacks", enable_callback_tracebacks, METH_O,
     "Choose whether exceptions in callbacks also go to sys.unraisablehook."},
    {0},
};

static bool import_name(const char *from, const char *name, PyObject **out)
{
    PyObject *source = PyImport_ImportModule(from);

    *out = source ? PyObject_GetAttrString(source, name) : NULL;
    Py_XDECREF(source);
    return *out != NULL;
}

/* A second import keeps the types, because objects of the first may still exist. */
static bool add_type(PyObject *self, PyType_Spec *spec, PyTypeObject **type)
{
    if (!*type) *type = (PyTypeObject *)PyType_FromSpec(spec);
    return *type && PyModule_AddType(self, *type) == 0;
}

static void count_fork(void)
{
    module.forks++;
}

static bool fill_module(PyObject *self)
{
    PyMethodDef *const tables[] = {
        archive_functions,
        arrow_functions,    blob_functions,     callback_functions, copy_functions,
        cypher_functions,   document_functions, function_functions, queue_functions,
        range_functions,    exit_functions,     snapshot_functions, storage_functions,
        watcher_functions,  reader_functions,   tuple_functions,    job_functions,
        NULL};

    for (size_t i = 0; tables[i]; i++)
        if (PyModule_AddFunctions(self, tables[i]) < 0) return false;
    return import_name("sdb._errors", "ProgrammingError", &module.programming_error) &&
           import_name("sdb._errors", "OperationalError", &module.operational_error) &&
           import_name("sdb._errors", "make_error", &module.make_error) &&
           import_name("sdb._warnings", "report", &module.report_warnings) &&
           import_name("sdb._values", "adapt_parameter", &module.adapt_parameter) &&
           import_name("sdb._values", "adapt_result", &module.adapt_result) &&
           import_name("sdb._values", "describe", &module.describe) &&
           import_name("sdb._values", "expiry_after", &module.expiry_after) &&
           add_type(self, &connection_spec, &module.connection_type) &&
           add_type(self, &cursor_spec, &module.cursor_type) &&
           add_type(self, &handle_spec, &module.handle_type) &&
           add_type(self, &keyspace_spec, &module.keyspace_type) &&
           add_type(self, &row_spec, &module.row_type) &&
           PyModule_AddStringConstant(self, "version", sdb_version()) == 0 &&
           PyModule_AddStringConstant(self, "sqlite_version", sqlite3_libversion()) == 0;
}

static int exec_module(PyObject *self)
{
    /* Callbacks use PyGILState_Ensure, which knows only the main interpreter. */
    if (PyInterpreterState_GetID(PyInterpreterState_Get()) != 0) {
        PyErr_SetString(PyExc_ImportError, "sdb does not support subinterpreters; with mod_wsgi, "
                                           "set WSGIApplicationGroup %{GLOBAL}");
        return -1;
    }
    if (pthread_atfork(NULL, NULL, count_fork) != 0) {
        PyErr_NoMemory();
        return -1;
    }
    bridge_init();
    return fill_module(self) ? 0 : -1;
}

PyMODINIT_FUNC PyInit__native(void);

PyMODINIT_FUNC PyInit__native(void)
{
    static PyModuleDef_Slot slots[] = {{Py_mod_exec, exec_module}, {0}};
    static PyModuleDef definition = {PyModuleDef_HEAD_INIT, .m_name = "sdb._native",
                                     .m_methods = module_functions, .m_slots = slots};

    return PyModuleDef_Init(&definition);
}
