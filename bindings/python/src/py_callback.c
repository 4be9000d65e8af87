/* SPDX-License-Identifier: Apache-2.0 */
/* py_callback.c: calls from a running statement to Python: signals, progress, access, tracing. */
#include "bindings/python/src/binding.h"
#include "engine/platform/os.h"

#include <time.h>

enum { POLL_STEPS = 400 };     /* about 500 rows */
enum { SIGNAL_CHECK_MS = 50 }; /* a check needs the GIL, for which it may wait 5 ms */
enum { LONG_READ_POLLS = 4 };
enum { ACCESS_DENIED = 1 };

struct callback_frame callback_enter(Connection *c, PyObject *callable, bool is_restricted)
{
    struct callback_frame frame = {c, callable, PyGILState_Ensure(), c->late_release,
                                   .was_restricted = c->is_restricted};

    PyErr_Fetch(&frame.type, &frame.value, &frame.traceback);
    Py_XINCREF(callable);
    c->late_release = NULL;
    c->is_restricted |= is_restricted;
    return frame;
}

/* KeyboardInterrupt and SystemExit always reach the caller unchanged. */
void callback_keep_error(const struct callback_frame *frame, bool must_raise)
{
    Connection *c = frame->connection;
    PyObject *type, *value, *traceback;

    must_raise |= !PyErr_ExceptionMatches(PyExc_Exception);
    PyErr_Fetch(&type, &value, &traceback);
    PyErr_NormalizeException(&type, &value, &traceback);
    if (traceback) PyException_SetTraceback(value, traceback);
    if (!c->callback_error || (must_raise && !c->raises_callback_error)) {
        c->raises_callback_error = must_raise;
        replace_reference(&c->callback_error, Py_NewRef(value));
    }
    PyErr_Restore(type, value, traceback);
    if (module.prints_callback_errors && !must_raise) PyErr_WriteUnraisable(frame->callable);
    PyErr_Clear();
}

void callback_leave(const struct callback_frame *frame)
{
    Connection *c = frame->connection;

    if (PyErr_Occurred()) callback_keep_error(frame, false);
    Py_XDECREF(frame->callable);
    c->is_restricted = frame->was_restricted;
    c->late_release = frame->late_release;
    PyErr_Restore(frame->type, frame->value, frame->traceback);
    PyGILState_Release(frame->gil);
}

/* ---- progress and signals ------------------------------------------------------------------ */

static bool signal_has_raised(Connection *c)
{
    struct callback_frame frame;
    struct timespec now;
    uint64_t now_ms;
    bool has_raised;

    (void)clock_gettime(OS_COARSE_CLOCK, &now);
    now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    if (now_ms < c->signal_check_ms) return false;
    c->signal_check_ms = now_ms + SIGNAL_CHECK_MS;
    frame = callback_enter(c, NULL, true);
    has_raised = PyErr_CheckSignals() < 0;
    if (has_raised) callback_keep_error(&frame, true);
    callback_leave(&frame);
    return has_raised;
}

static bool handler_cancels(Connection *c)
{
    const struct callback_frame frame = callback_enter(c, c->progress, true);
    PyObject *result = PyObject_CallNoArgs(c->progress);
    const bool cancels = !result || PyObject_IsTrue(result) != 0;

    Py_XDECREF(result);
    callback_leave(&frame);
    return cancels;
}

static void report_delay(Connection *c, bool waits_for_lock)
{
    if (!c->on_delay) return;
    const struct callback_frame frame = callback_enter(c, c->on_delay, true);

    Py_CLEAR(c->on_delay);
    if (frame.callable) Py_XDECREF(PyObject_CallFunction(frame.callable, "i", waits_for_lock));
    callback_leave(&frame);
}

void report_long_read(Connection *c)
{
    if (c->reports_long_reads) report_delay(c, false);
}

static bool must_stop(Connection *c)
{
    if (c->late_release) {
        *c->late_release = PyEval_SaveThread();
        c->late_release = NULL;
    }
    return c->is_cancelled || signal_has_raised(c);
}

static int on_wait(void *context)
{
    report_delay(context, true);
    return must_stop(context);
}

static int on_progress(void *context)
{
    Connection *c = context;

    if (c->on_delay && ++c->read_polls > LONG_READ_POLLS) report_long_read(c);
    if (must_stop(c)) return 1;
    if (!c->progress) return 0;
    c->progress_left -= POLL_STEPS;
    if (c->progress_left > 0) return 0;
    c->progress_left = c->progress_steps;
    return handler_cancels(c);
}

void watch_progress(Connection *c)
{
    const bool is_frequent = c->progress && c->progress_steps < POLL_STEPS;

    sqlite3_progress_handler(c->db, is_frequent ? c->progress_steps : POLL_STEPS, on_progress, c);
    bridge_on_wait(c->db, on_wait, c);
}

static void set_callable(PyObject **slot, PyObject *callable)
{
    replace_reference(slot, callable == Py_None ? NULL : Py_NewRef(callable));
}

static PyObject *set_progress_handler(PyObject *Py_UNUSED(self), PyObject *args)
{
    PyObject *callable;
    Connection *c;
    int steps;

    if (!PyArg_ParseTuple(args, "O&Oi", as_connection, &c, &callable, &steps) ||
        !connection_enter(c))
        return NULL;
    c->progress_left = c->progress_steps = steps;
    set_callable(&c->progress, steps > 0 ? callable : Py_None);
    watch_progress(c);
    connection_leave(c);
    return Py_NewRef(Py_None);
}

/* ---- the authorizer and tracing ------------------------------------------------------------ */

static int on_access(void *context, int action, const char *what, const char *detail,
                     const char *database, const char *within)
{
    Connection *c = context;
    const struct callback_frame frame = callback_enter(c, c->authorizer, true);
    PyObject *result = PyObject_CallFunction(c->authorizer, "izzzz", action, what, detail, database,
                                             within);
    int verdict;

    if (!result || !PyLong_Check(result) || !PyArg_Parse(result, "i", &verdict))
        verdict = ACCESS_DENIED;
    Py_XDECREF(result);
    callback_leave(&frame);
    return verdict;
}

static PyObject *set_authorizer(PyObject *Py_UNUSED(self), PyObject *args)
{
    PyObject *callable;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&O", as_connection, &c, &callable) || !connection_enter(c))
        return NULL;
    (void)sqlite3_set_authorizer(c->db, callable == Py_None ? NULL : on_access, c);
    set_callable(&c->authorizer, callable);
    connection_leave(c);
    return Py_NewRef(Py_None);
}

static int on_statement(unsigned Py_UNUSED(event), void *context, void *stmt, void *text)
{
    Connection *c = context;
    const struct callback_frame frame = callback_enter(c, c->tracer, true);
    char *expanded = sqlite3_expanded_sql(stmt);

    Py_XDECREF(PyObject_CallFunction(c->tracer, "s", expanded ? expanded : text));
    sqlite3_free(expanded);
    callback_leave(&frame);
    return 0;
}

static PyObject *set_trace_callback(PyObject *Py_UNUSED(self), PyObject *args)
{
    PyObject *callable;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&O", as_connection, &c, &callable) || !connection_enter(c))
        return NULL;
    (void)sqlite3_trace_v2(c->db, SQLITE_TRACE_STMT, callable == Py_None ? NULL : on_statement, c);
    set_callable(&c->tracer, callable);
    connection_leave(c);
    return Py_NewRef(Py_None);
}

PyMethodDef callback_functions[] = {
    {"set_progress_handler", set_progress_handler, METH_VARARGS, NULL},
    {"set_authorizer", set_authorizer, METH_VARARGS, NULL},
    {"set_trace_callback", set_trace_callback, METH_VARARGS, NULL},
    {0},
};
