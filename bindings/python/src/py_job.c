/* SPDX-License-Identifier: Apache-2.0 */
/* py_job.c: the calls behind sdb.JobRunner (../sdb/_job_runner.py). */
#include "bindings/python/src/binding.h"

#include "bindings/common/bridged_jobs.h"

/* Opens a new Connection object on the database of `original`, with the same settings. */
static PyObject *connection_clone(PyObject *Py_UNUSED(self), PyObject *args)
{
    Connection *clone, *original;
    sqlite3 *db = NULL;
    int code;

    if (!PyArg_ParseTuple(args, "O&O&", as_connection, &clone, as_connection, &original))
        return NULL;
    if (clone->epoch) return none_if(misuse("the connection is already open"));
    if (!connection_enter(original)) return NULL;
    WITHOUT_GIL(code = bridge_clone(original->db, "main", &db));
    const bool ok = connection_check(original, code);

    if (ok) {
        bridged_copy_settings(original->db, db);
        connection_set_copy(clone, original, db);
    }
    connection_leave(original);
    return none_if(ok);
}

struct job_runner {
    struct resource resource;
    struct bridged_runner *runner;
};

static void release_job_runner(struct resource *resource)
{
    bridged_runner_close(((struct job_runner *)resource)->runner);
    PyMem_Free(resource);
}

static bool check_status(const Connection *c, sdb_status status)
{
    if (status >= SDB_OK) return true;
    const int code = bridge_note(c->db, status);

    raise_error(code, sdb_errmsg());
    return false;
}

static int is_exiting(void *connection)
{
    return ((Connection *)connection)->is_cancelled;
}

static PyObject *job_runner_open(PyObject *Py_UNUSED(self), PyObject *args)
{
    PyObject *handle = NULL;
    struct job_runner *r;
    const char *names;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&s", as_connection, &c, &names) || !connection_enter(c))
        return NULL;
    r = handle_new(c, sizeof *r, release_job_runner, &handle);
    if (r && !check_status(c, bridged_runner_open(c->db, names, is_exiting, c, &r->runner)))
        Py_CLEAR(handle);
    connection_leave(c);
    return handle;
}

static PyObject *describe_reports(const struct warning_list *reports)
{
    PyObject *list = PyList_New(0);

    for (const char *line = NULL; list && (line = sdb__warnings_next(reports, line));)
        if (!append_new(list, PyUnicode_DecodeUTF8(line, (Py_ssize_t)strlen(line), "replace")))
            Py_CLEAR(list);
    return list;
}

static PyObject *describe_call(const struct bridged_step *step)
{
    const sdb_job_call *call = step->call;

    if (!call) return Py_NewRef(Py_None);
    return Py_BuildValue("sssssKKKK", step->lease, step->callback, call->name, call->payload,
                         call->key, (unsigned long long)call->scheduled_ms,
                         (unsigned long long)call->attempt, (unsigned long long)call->fence,
                         (unsigned long long)call->deadline_ms);
}

/* Returns whether a job is due. */
static PyObject *job_runner_wait(PyObject *Py_UNUSED(self), PyObject *args)
{
    const struct job_runner *r;
    sdb_status status;
    unsigned wait_ms;
    Handle *handle;

    if (!PyArg_ParseTuple(args, "O!I", module.handle_type, &handle, &wait_ms)) return NULL;
    r = handle_enter(handle, release_job_runner);
    if (!r) return NULL;
    WITHOUT_GIL(status = bridged_runner_wait(r->runner, wait_ms));
    const bool ok = status == SDB_TIMEOUT || check_status(handle->connection, status);

    connection_leave(handle->connection);
    return ok ? PyBool_FromLong(status == SDB_OK) : NULL;
}

/* Returns None if no job was due, or (leased attempt, reports, error of an SQL function). */
static PyObject *job_runner_step(PyObject *Py_UNUSED(self), PyObject *args)
{
    PyObject *result = NULL, *cause;
    const struct job_runner *r;
    struct bridged_step step;
    sdb_status status;
    Handle *handle;

    if (!PyArg_ParseTuple(args, "O!", module.handle_type, &handle)) return NULL;
    r = handle_enter(handle, release_job_runner);
    if (!r) return NULL;
    Connection *c = handle->connection;

    WITHOUT_GIL(status = bridged_runner_step(r->runner, &step));
    cause = c->callback_error;
    c->callback_error = NULL;
    if (status == SDB_TIMEOUT)
        result = Py_NewRef(Py_None);
    else if (check_status(c, status))
        result = Py_BuildValue("NNO", describe_call(&step), describe_reports(step.reports),
                               cause ? cause : Py_None);
    Py_XDECREF(cause);
    connection_leave(c);
    return result;
}

struct job_record {
    const char *lease, *message;
    int outcome;
};

static sdb_status record_in(const struct bridge_scope *scope, void *context)
{
    const struct job_record *record = context;

    return bridged_job_record(scope->db, scope->txn, record->lease,
                              (enum bridged_outcome)record->outcome, record->message);
}

/* Returns False if the attempt no longer has its lease. */
static PyObject *job_record(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct job_record record;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&sis", as_connection, &c, &record.lease, &record.outcome,
                          &record.message))
        return NULL;
    const sdb_status status = connection_call(c, BRIDGE_WRITE_TXN, record_in, &record);

    return status < 0 ? NULL : PyBool_FromLong(status == SDB_OK);
}

PyMethodDef job_functions[] = {
    {"connection_clone", connection_clone, METH_VARARGS, NULL},
    {"job_runner_open", job_runner_open, METH_VARARGS, NULL},
    {"job_runner_wait", job_runner_wait, METH_VARARGS, NULL},
    {"job_runner_step", job_runner_step, METH_VARARGS, NULL},
    {"job_record", job_record, METH_VARARGS, NULL},
    {0},
};
