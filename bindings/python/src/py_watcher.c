/* SPDX-License-Identifier: Apache-2.0 */
/*
 * py_watcher.c: waits for a message or a commit without holding the connection.
 *
 * A watcher is a resource of its connection, but any thread can use it without the lock. The GIL
 * protects `is_busy`. Releasing a watcher waits for the call that is using it, so the callers wait
 * in short slices.
 */
#include "bindings/python/src/binding.h"

#include <sdb/changes.h>
#include <sdb/function.h>
#include <sdb/kinds.h>
#include <unistd.h>

#include "services/messaging/queue/store/queue_watch.h"

struct watcher {
    struct resource resource;
    sqlite3 *pin; /* keeps `db` open even if the connection switches to another database */
    sdb_db *db;
    sdb_changes *changes;
    struct queue_watch *queues; /* unless it follows changes */
    unsigned long long from_lsn, keep_bytes;
    bool follows_changes, is_busy;
};

static void release_watcher(struct resource *resource)
{
    struct watcher *w = (struct watcher *)resource;

    if (w->queues) sdb__queue_watch_stop(w->queues);
    while (w->is_busy) WITHOUT_GIL((void)usleep(1000));
    if (w->queues) sdb__queue_watch_close(w->queues);
    WITHOUT_GIL(sdb_changes_close(w->changes); (void)sqlite3_close_v2(w->pin));
    PyMem_Free(w);
}

static sdb_status attach_watcher(const struct bridge_scope *scope, void *context)
{
    struct watcher *w = context;
    sdb_status status;

    w->db = scope->db;
    if (w->follows_changes)
        status = sdb_changes_open(w->db, w->from_lsn, w->keep_bytes, &w->changes);
    else
        status = sdb__queue_watch_open(w->db, &w->queues);
    return status > SDB_OK ? SDB_INVALID : status;
}

/* With an LSN and a size, it opens a change stream. Returns the handle and the stream's LSN. */
static PyObject *watcher_open(PyObject *Py_UNUSED(self), PyObject *args)
{
    unsigned long long from_lsn = 0, keep_bytes = 0;
    PyObject *handle = NULL;
    struct watcher *w;
    Connection *c;
    int code;

    if (!PyArg_ParseTuple(args, "O&|KK", as_connection, &c, &from_lsn, &keep_bytes) ||
        !connection_enter(c))
        return NULL;
    w = handle_new(c, sizeof *w, release_watcher, &handle);
    if (w) {
        w->follows_changes = PyTuple_Size(args) > 1;
        w->from_lsn = from_lsn;
        w->keep_bytes = keep_bytes;
        WITHOUT_GIL(code = bridge_clone(c->db, "main", &w->pin));
        if (!connection_check(c, code) || connection_call(c, BRIDGE_READ, attach_watcher, w) < 0)
            Py_CLEAR(handle);
        else if (w->changes) from_lsn = sdb_changes_position(w->changes);
    }
    connection_leave(c);
    return handle ? Py_BuildValue("NK", handle, from_lsn) : NULL;
}

static struct watcher *watcher_of(const Handle *handle)
{
    struct watcher *w = (struct watcher *)handle->resource;

    stop_if_exiting();
    if (!connection_check_open(handle->connection)) return NULL;
    if (!w || w->resource.release != release_watcher) {
        misuse("Cannot operate on a closed handle.");
        return NULL;
    }
    return w;
}

static struct watcher *watcher_enter(const Handle *handle)
{
    struct watcher *w = watcher_of(handle);

    if (!w) return NULL;
    if (w->is_busy) {
        misuse("another thread is reading this change stream");
        return NULL;
    }
    w->is_busy = true;
    handle->connection->watchers++;
    return w;
}

/* Raises unless `status` is SDB_OK or SDB_TIMEOUT. */
static bool watcher_leave(const Handle *handle, struct watcher *w, sdb_status status)
{
    const bool ok = status == SDB_OK || status == SDB_TIMEOUT;

    if (!ok) {
        const int code = bridge_note(w->pin, status > SDB_OK ? SDB_INVALID : status);

        raise_error(code, sdb_errmsg());
    }
    w->is_busy = false;
    handle->connection->watchers--;
    return ok;
}

/* Adds a queue to those of queue_wait, or removes it, also while another thread waits. */
static PyObject *queue_watch(PyObject *Py_UNUSED(self), PyObject *args)
{
    const struct watcher *w;
    const char *queue;
    Handle *handle;
    int adds;

    if (!PyArg_ParseTuple(args, "O!sp", module.handle_type, &handle, &queue, &adds)) return NULL;
    if (!adds && (!handle->resource || !handle->connection->db)) return Py_NewRef(Py_None);
    w = watcher_of(handle);
    if (!w) return NULL;
    if (!adds) sdb__queue_watch_remove(w->queues, queue);
    else if (sdb__queue_watch_add(w->queues, queue) != SDB_OK) return PyErr_NoMemory();
    return Py_NewRef(Py_None);
}

/* Returns a queue that has a message and is no longer watched, or None after the timeout. */
static PyObject *queue_wait(PyObject *Py_UNUSED(self), PyObject *args)
{
    const char *queue = NULL;
    unsigned timeout_ms;
    struct watcher *w;
    sdb_status status;
    PyObject *result;
    Handle *handle;

    if (!PyArg_ParseTuple(args, "O!I", module.handle_type, &handle, &timeout_ms)) return NULL;
    w = watcher_enter(handle);
    if (!w) return NULL;
    WITHOUT_GIL(status = sdb__queue_watch_next(w->queues, timeout_ms, &queue));
    if (status == SDB_CANCELLED) status = SDB_TIMEOUT; /* the next call finds it closed */
    result = Py_BuildValue("z", status == SDB_OK ? queue : NULL);
    if (!watcher_leave(handle, w, status)) Py_CLEAR(result);
    return result;
}

/* Leaves out the keyspaces that sdb uses itself. */
static PyObject *describe_commit(const sdb_committed *commit)
{
    PyObject *list = PyList_New(0);

    for (size_t i = 0; list && i < commit->count; i++) {
        const sdb_change *change = &commit->changes[i];

        if (sdb_keyspace_is_internal(change->keyspace_name)) continue;
        if (!append_new(list, Py_BuildValue("isNNK", (int)change->kind, change->keyspace_name,
                                            slice_to_python(change->key, false),
                                            slice_to_python(change->value, false),
                                            change->time_ms)))
            Py_CLEAR(list);
    }
    return Py_BuildValue("KKKNN", commit->commit, commit->time_ms, commit->next_lsn,
                         PyBool_FromLong(commit->last), list);
}

/* Returns the next commit or part of one, or None after the timeout. */
static PyObject *changes_next(PyObject *Py_UNUSED(self), PyObject *args)
{
    PyObject *result = NULL;
    sdb_committed commit;
    unsigned timeout_ms;
    struct watcher *w;
    sdb_status status;
    Handle *handle;

    if (!PyArg_ParseTuple(args, "O!I", module.handle_type, &handle, &timeout_ms)) return NULL;
    w = watcher_enter(handle);
    if (!w) return NULL;
    WITHOUT_GIL(status = sdb_changes_next_part(w->changes, timeout_ms, &commit));
    if (status == SDB_OK) result = describe_commit(&commit);
    else if (status == SDB_TIMEOUT) result = Py_NewRef(Py_None);
    (void)watcher_leave(handle, w, status);
    return result;
}

PyMethodDef watcher_functions[] = {
    {"watcher_open", watcher_open, METH_VARARGS, NULL},
    {"queue_watch", queue_watch, METH_VARARGS, NULL},
    {"queue_wait", queue_wait, METH_VARARGS, NULL},
    {"changes_next", changes_next, METH_VARARGS, NULL},
    {0},
};
