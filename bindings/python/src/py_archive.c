/* SPDX-License-Identifier: Apache-2.0 */
/*
 * py_archive.c: sdb/archive.h, for sdb/_archive.py.
 *
 * An open archive is a capsule with a hold on the file (bridge_archive.h). A running call has a
 * reference to it, so another thread can close the archive meanwhile.
 */
#include "bindings/python/src/binding.h"

#ifdef WITHOUT_ARCHIVE
PyMethodDef archive_functions[] = {{0}};
#else

#include <sdb/archive.h>
#include <sdb/backup.h>
#include <sdb/encryption.h>

#include "sql-lite-frontend/sqlite3/bridge_archive.h"

#define CAPSULE_NAME "sdb.archive"

typedef unsigned long long wide;

static bool check_status(sdb_status status)
{
    if (status != SDB_OK && !PyErr_Occurred())
        raise_error(bridge_archive_code(status), sdb_errmsg());
    return status == SDB_OK;
}

/* The strings are borrowed from the tuple. */
static int as_s3_options(PyObject *tuple, void *out)
{
    sdb_s3_options *s3 = out;

    *s3 = SDB_S3_OPTIONS_INIT;
    return PyArg_ParseTuple(tuple, "zzzzzzz:S3Options", &s3->endpoint, &s3->region,
                            &s3->access_key_id, &s3->secret_access_key, &s3->session_token,
                            &s3->profile, &s3->ca_bundle);
}

static int as_handle(PyObject *capsule, void *out)
{
    const struct database *hold = PyCapsule_GetPointer(capsule, CAPSULE_NAME);

    if (hold) *(sdb_db **)out = bridge_archive_handle(hold);
    return hold != NULL;
}

static void release_hold(PyObject *capsule)
{
    struct database *hold = PyCapsule_GetPointer(capsule, CAPSULE_NAME);

    WITHOUT_GIL(bridge_archive_release(hold));
}

static PyObject *archive_open(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct bridge_archive_request request = BRIDGE_ARCHIVE_REQUEST_INIT;
    sdb_archive_options *archive = &request.archive;
    wide checkpoint_ms, retention_ms, backlog_bytes;
    struct database *hold;
    sdb_s3_options s3;
    const char *key;
    int replaces, code;

    if (!PyArg_ParseTuple(args, "yyO&spIIKKK", &request.path, &archive->url, as_s3_options, &s3,
                          &key, &replaces, &archive->interval_ms, &archive->close_timeout_ms,
                          &checkpoint_ms, &retention_ms, &backlog_bytes))
        return NULL;
    request.key = (sdb_slice){key, strlen(key)};
    archive->s3 = &s3;
    archive->mode = replaces ? SDB_ARCHIVE_REPLACE : SDB_ARCHIVE_WRITE;
    archive->checkpoint_interval_ms = checkpoint_ms;
    archive->retention_ms = retention_ms;
    archive->backlog_bytes = backlog_bytes;
    WITHOUT_GIL(code = bridge_archive_hold(&request, &hold));
    if (code != SQLITE_OK) {
        raise_error(code, request.error);
        return NULL;
    }
    PyObject *capsule = PyCapsule_New(hold, CAPSULE_NAME, release_hold);

    if (!capsule) WITHOUT_GIL(bridge_archive_release(hold));
    return capsule;
}

static PyObject *archive_flush(PyObject *Py_UNUSED(self), PyObject *args)
{
    unsigned timeout_ms;
    sdb_status status;
    sdb_db *db;

    if (!PyArg_ParseTuple(args, "O&I", as_handle, &db, &timeout_ms)) return NULL;
    WITHOUT_GIL(status = sdb_archive_flush(db, timeout_ms));
    return none_if(check_status(status));
}

static PyObject *archive_checkpoint(PyObject *Py_UNUSED(self), PyObject *capsule)
{
    sdb_status status;
    sdb_db *db;

    if (!as_handle(capsule, (void *)&db)) return NULL;
    WITHOUT_GIL(status = sdb_archive_checkpoint(db));
    return none_if(check_status(status));
}

static PyObject *archive_status(PyObject *Py_UNUSED(self), PyObject *capsule)
{
    sdb_archive_status s = {.size = sizeof s};
    sdb_db *db;

    if (!as_handle(capsule, (void *)&db)) return NULL;
    WITHOUT_GIL(sdb_archive_stat(db, &s));
    return Py_BuildValue("syiKKKKKKK", sdb_archive_role_name(s.role), s.error, s.has_gap,
                         (wide)s.commit, (wide)s.commit_ms, (wide)s.lag_ms, (wide)s.backlog_bytes,
                         (wide)s.checkpoint_commit, (wide)s.checkpoint_ms, (wide)s.errors);
}

/* An exception of a signal handler or of the function cancels the restore, and is kept. */
static int report_restore(void *progress, sdb_phase Py_UNUSED(phase), uint64_t done, uint64_t total)
{
    const PyGILState_STATE state = PyGILState_Ensure();

    if (!PyErr_Occurred() && PyErr_CheckSignals() == 0 && progress != Py_None)
        Py_XDECREF(PyObject_CallFunction(progress, "KK", (wide)done, (wide)total));
    const bool has_raised = PyErr_Occurred() != NULL;

    PyGILState_Release(state);
    return has_raised;
}

static PyObject *archive_restore(PyObject *Py_UNUSED(self), PyObject *args)
{
    sdb_restore_options options = {.size = sizeof options, .progress = report_restore};
    sdb_restore_result result = {.size = sizeof result};
    const char *url, *path, *key_text;
    sdb_encryption_key *key = NULL;
    wide until_commit, until_ms;
    PyObject *progress;
    sdb_s3_options s3;
    sdb_status status;
    int is_partial;

    if (!PyArg_ParseTuple(args, "yyO&sKKpO", &url, &path, as_s3_options, &s3, &key_text,
                          &until_commit, &until_ms, &is_partial, &progress) ||
        (*key_text &&
         !check_status(sdb_encryption_key_from_text(key_text, strlen(key_text), &key))))
        return NULL;
    options.encryption_key = key;
    options.until_commit = until_commit;
    options.until_ms = until_ms;
    options.allows_partial = is_partial != 0;
    options.progress_context = progress;
    WITHOUT_GIL(status = sdb_archive_restore(url, &s3, path, &options, &result));
    sdb_encryption_key_free(key);
    if (!check_status(status) || PyErr_Occurred()) return NULL;
    return Py_BuildValue("KKK", (wide)result.commit, (wide)result.as_of_ms,
                         (wide)result.log_ends_early);
}

static PyObject *archive_forget(PyObject *Py_UNUSED(self), PyObject *args)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_encryption_key *key = NULL;
    const char *path, *key_text;
    sdb_status status;

    if (!PyArg_ParseTuple(args, "ys", &path, &key_text) ||
        (*key_text &&
         !check_status(sdb_encryption_key_from_text(key_text, strlen(key_text), &key))))
        return NULL;
    options.encryption_key = key;
    WITHOUT_GIL(status = sdb_log_archive_forget(path, &options));
    sdb_encryption_key_free(key);
    return none_if(check_status(status));
}

static int append_generation(void *list, const sdb_archive_generation *g)
{
    const PyGILState_STATE state = PyGILState_Ensure();
    const bool ok = append_new(
        list, Py_BuildValue("KKKKKi", (wide)g->first_commit, (wide)g->first_ms,
                            (wide)g->last_commit, (wide)g->last_ms, (wide)g->missing_objects,
                            g->starts_history));

    PyGILState_Release(state);
    return !ok;
}

static PyObject *archive_list(PyObject *Py_UNUSED(self), PyObject *args)
{
    sdb_s3_options s3;
    sdb_status status;
    const char *url;

    if (!PyArg_ParseTuple(args, "yO&", &url, as_s3_options, &s3)) return NULL;
    PyObject *list = PyList_New(0);

    if (!list) return NULL;
    WITHOUT_GIL(status = sdb_archive_list(url, &s3, append_generation, list));
    if (!check_status(status)) Py_CLEAR(list);
    return list;
}

PyMethodDef archive_functions[] = {
    {"archive_open", archive_open, METH_VARARGS, NULL},
    {"archive_flush", archive_flush, METH_VARARGS, NULL},
    {"archive_checkpoint", archive_checkpoint, METH_O, NULL},
    {"archive_status", archive_status, METH_O, NULL},
    {"archive_restore", archive_restore, METH_VARARGS, NULL},
    {"archive_forget", archive_forget, METH_VARARGS, NULL},
    {"archive_list", archive_list, METH_VARARGS, NULL},
    {0},
};
#endif
