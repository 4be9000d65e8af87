/* SPDX-License-Identifier: Apache-2.0 */
/*
 * py_exit.c: closes the connections that are still open when the interpreter exits.
 *
 * Python frees no object that a daemon thread can reach, and ends such a thread wherever it next
 * needs the GIL. So there are two steps. After the atexit handlers, daemon threads are interrupted,
 * and stop as they leave their calls. The connections close when `sys` is cleared, which is after
 * the finalizers of the program's own objects.
 */
#include "bindings/python/src/binding.h"

#include <unistd.h>

enum { EXIT_WAIT_MAX_MS = 2000 }; /* a connection that is busy for longer is left to recovery */

void stop_if_exiting(void)
{
    if (!module.exiting_thread || module.exiting_thread == PyThread_get_thread_ident()) return;
    (void)PyEval_SaveThread();
    for (;;) (void)pause();
}

static Connection *find_idle(void)
{
    Connection *c = module.connections;

    while (c && (!c->db || c->depth || c->watchers || connection_is_inherited(c))) c = c->next;
    return c;
}

/* Closing one can free others, so each search starts over. */
static void close_all(PyObject *Py_UNUSED(capsule))
{
    for (Connection *c = find_idle(); c; c = find_idle()) {
        Py_INCREF((PyObject *)c);
        c->depth = 1;
        c->holder = module.exiting_thread;
        connection_close_database(c);
        connection_leave(c);
        Py_DECREF((PyObject *)c);
    }
}

/* Returns whether any connection is still in use. */
static bool cancel_calls(void)
{
    bool is_busy = false;

    for (Connection *c = module.connections; c; c = c->next) {
        if (connection_is_inherited(c)) continue;
        c->is_cancelled = c->depth > 0;
        is_busy |= c->depth || c->watchers;
    }
    return is_busy;
}

static PyObject *begin_exit(PyObject *Py_UNUSED(self), PyObject *Py_UNUSED(args))
{
    PyObject *closer;
    bool ok;

    if (module.exiting_thread) return Py_NewRef(Py_None);
    module.exiting_thread = PyThread_get_thread_ident();
    for (int ms = 0; cancel_calls() && ms < EXIT_WAIT_MAX_MS; ms++) WITHOUT_GIL((void)usleep(1000));
    closer = PyCapsule_New(&module, NULL, close_all);
    ok = closer && PySys_SetObject("_sdb_closer", closer) == 0;
    Py_XDECREF(closer);
    return none_if(ok);
}

static PyObject *expect_abrupt_exit(PyObject *Py_UNUSED(self), PyObject *Py_UNUSED(args))
{
    bridge_expect_abrupt_exit();
    return Py_NewRef(Py_None);
}

PyMethodDef exit_functions[] = {
    {"begin_exit", begin_exit, METH_NOARGS, NULL},
    {"expect_abrupt_exit", expect_abrupt_exit, METH_NOARGS, NULL},
    {0},
};
