/* SPDX-License-Identifier: Apache-2.0 */
/* py_statement.c: prepared statements, their cache, and the description of their columns. */
#include "bindings/python/src/binding.h"
#include "sql-lite-frontend/api/front_end.h"

#include "engine/base/ascii.h"
#include "sql-lite-frontend/parse/dialect.h"

struct column_key {
    char *name;
    const char *type; /* in the allocation of `name`; empty if there is no static type */
};

/* ---- preparing ----------------------------------------------------------------------------- */

static const char *skip_comments(const char *at)
{
    for (;;) {
        while (ascii_is_space(*at)) at++;
        if (strncmp(at, "--", 2) == 0) {
            at += strcspn(at, "\n");
        } else if (strncmp(at, "/*", 2) == 0) {
            const char *end = strstr(at + 2, "*/");

            at = end ? end + 2 : at + strlen(at);
        } else {
            return at;
        }
    }
}

/* As in sqlite3, these statements open a transaction and set `rowcount`. */
static const char *const dml_verbs[] = {"insert", "update", "delete", "replace", "merge",
                                        "truncate", NULL};
/* These can write too, as through queue_send(). */
static const char *const query_verbs[] = {"select", "with", "values", "from", "(", NULL};
static const char *const commit_verbs[] = {"commit", "end", NULL};

static bool starts_with_any(const char *text, const char *const *verbs)
{
    text = skip_comments(text);
    for (; *verbs; verbs++)
        if (ascii_ncasecmp(text, *verbs, strlen(*verbs)) == 0) return true;
    return false;
}

static void forget_columns(struct statement *s)
{
    while (s->column_count) free(s->columns[--s->column_count].name);
    PyMem_Free(s->columns);
    s->columns = NULL;
    Py_CLEAR(s->description);
    Py_CLEAR(s->converters);
}

static void free_statement(PyObject *capsule)
{
    struct statement *s = PyCapsule_GetPointer(capsule, NULL);

    (void)sqlite3_finalize(s->stmt);
    forget_columns(s);
    PyMem_Free(s);
}

/* Giving messages back may wait for the write lock, and run callbacks. */
static void reset_unfinished(sqlite3_stmt *stmt)
{
    PyObject *type, *value, *traceback;

    if (!sdb__stmt_takes_messages(bridge_stmt(stmt))) {
        (void)sqlite3_reset(stmt);
        return;
    }
    PyErr_Fetch(&type, &value, &traceback);
    WITHOUT_GIL((void)sqlite3_reset(stmt));
    PyErr_Restore(type, value, traceback);
}

static void release_statement(struct resource *resource)
{
    struct statement *s = (struct statement *)resource;

    if (sqlite3_stmt_busy(s->stmt)) reset_unfinished(s->stmt);
    s->is_in_use = false;
    Py_DECREF(s->capsule);
}

static bool check_length(const Connection *c, size_t size)
{
    enum { LIMIT_SQL_LENGTH = 1 };

    if (size <= (size_t)sqlite3_limit(c->db, LIMIT_SQL_LENGTH, -1)) return true;
    raise_error(SQLITE_TOOBIG, "query string is too large");
    return false;
}

static bool compile(Connection *c, PyObject *sql, struct statement *s)
{
    Py_ssize_t size;
    const char *text = PyUnicode_AsUTF8AndSize(sql, &size), *tail;
    int code;

    if (!text || !check_length(c, (size_t)size)) return false;
    if (strlen(text) != (size_t)size) return misuse("the query contains a null character");
    s->is_dml = starts_with_any(text, dml_verbs);
    s->is_query = starts_with_any(text, query_verbs);
    s->is_commit = starts_with_any(text, commit_verbs);
    WITHOUT_GIL(code = sqlite3_prepare_v2(c->db, text, -1, &s->stmt, &tail));
    return connection_check(c, code) &&
           (!*skip_comments(tail) || misuse("You can only execute one statement at a time."));
}

/* A full cache drops its oldest entry. The library's own plan cache makes a miss cheap. */
static bool add_to_cache(const Connection *c, PyObject *sql, PyObject *capsule)
{
    Py_ssize_t position = 0;
    PyObject *oldest;

    if (c->cache_size <= 0 || !PyUnicode_CheckExact(sql)) return true;
    if (PyDict_Size(c->statements) >= c->cache_size &&
        PyDict_Next(c->statements, &position, &oldest, NULL) &&
        PyDict_DelItem(c->statements, oldest) < 0)
        return false;
    return PyDict_SetItem(c->statements, sql, capsule) == 0;
}

static struct statement *prepare(Connection *c, PyObject *sql)
{
    struct statement *s = allocate(sizeof *s);

    if (!s) return NULL;
    s->resource.release = release_statement;
    s->capsule = PyCapsule_New(s, NULL, free_statement);
    if (!s->capsule) {
        PyMem_Free(s);
        return NULL;
    }
    if (compile(c, sql, s) && add_to_cache(c, sql, s->capsule)) return s;
    Py_DECREF(s->capsule);
    return NULL;
}

struct statement *statement_take(Connection *c, PyObject *sql, struct resource **owner)
{
    PyObject *cached = PyUnicode_CheckExact(sql) ? PyDict_GetItemWithError(c->statements, sql)
                                                 : NULL;
    struct statement *s = cached ? PyCapsule_GetPointer(cached, NULL) : NULL;

    if (s && !s->is_in_use) Py_INCREF(cached);
    else s = prepare(c, sql);
    if (!s) return NULL;
    s->is_in_use = true;
    resource_add(c, &s->resource, owner);
    return s;
}

/* ---- running ------------------------------------------------------------------------------- */

int statement_step(Connection *c, sqlite3_stmt *stmt, bool may_wait)
{
    PyThreadState *thread = NULL;
    int code;

    if (!stmt) return SQLITE_DONE;
    if (c->reports_long_reads && may_wait) c->reports_long_reads = sqlite3_stmt_readonly(stmt);
    if (may_wait) thread = PyEval_SaveThread();
    else c->late_release = &thread;
    code = sqlite3_step(stmt);
    c->late_release = NULL;
    if (thread) PyEval_RestoreThread(thread);
    if (code == SQLITE_ROW && !c->callback_error) return code;
    if (!connection_in_transaction(c)) c->txn_serial++;
    if (connection_check(c, code == SQLITE_ROW || code == SQLITE_DONE ? SQLITE_OK : code))
        return code;
    (void)sqlite3_reset(stmt);
    return SQLITE_ERROR;
}

bool statement_may_drop_rows(Connection *c, sqlite3_stmt *stmt, const char *method)
{
    const sdb_status status =
        stmt ? sdb__stmt_check_may_drop_rows(bridge_stmt(stmt), method) : SDB_OK;

    return status == SDB_OK || connection_check(c, bridge_note(c->db, status));
}

static bool run_to_end(Connection *c, sqlite3_stmt *stmt)
{
    int code = statement_step(c, stmt, true);

    while (code == SQLITE_ROW) code = statement_step(c, stmt, false);
    return code == SQLITE_DONE;
}

bool statement_run(Connection *c, PyObject *sql)
{
    struct resource *resource = NULL;
    const struct statement *s = statement_take(c, sql, &resource);
    const bool ok = s && run_to_end(c, s->stmt);

    resource_release(resource);
    return ok;
}

/*
 * Returns a length that covers the first statement in either dialect. sqlite3_prepare_v2 measures
 * all the text that it is given, which would take quadratic time over a long script.
 */
static int script_window(const char *text, size_t size)
{
    for (size_t least = 0; least < size;) {
        const char *end = memchr(text + least, ';', size - least);
        const size_t length = end ? (size_t)(end - text) + 1 : size;

        if (sdb_sql_is_whole(text, length) && sdb__sql_is_whole(text, length, true))
            return (int)length;
        least = 2 * length;
    }
    return (int)size;
}

bool script_run(Connection *c, const char *text)
{
    const char *end = text + strlen(text);
    bool ok = check_length(c, (size_t)(end - text));

    while (ok && *(text = skip_comments(text))) {
        const int size = script_window(text, (size_t)(end - text));
        sqlite3_stmt *stmt;
        int code;

        WITHOUT_GIL(code = sqlite3_prepare_v2(c->db, text, size, &stmt, &text));
        ok = connection_check(c, code) && statement_may_drop_rows(c, stmt, "executescript()") &&
             run_to_end(c, stmt);
        (void)sqlite3_finalize(stmt);
    }
    return ok;
}

/* ---- columns ------------------------------------------------------------------------------- */

static const char *static_type_name(const sdb_stmt *stmt, unsigned column)
{
    const char *name = sdb_stmt_result_type(stmt, column).name;

    return name ? name : "";
}

static bool has_same_columns(const struct statement *s, const sdb_stmt *stmt, unsigned count)
{
    if (count != s->column_count || !s->description) return false;
    for (unsigned i = 0; i < count; i++)
        if (strcmp(s->columns[i].type, static_type_name(stmt, i)) != 0 ||
            strcmp(s->columns[i].name, sqlite3_column_name(s->stmt, (int)i)) != 0)
            return false;
    return true;
}

/* Fills s->columns, and returns a list of (name, declared type, static type). */
static PyObject *list_columns(struct statement *s, const sdb_stmt *stmt, unsigned count)
{
    PyObject *list;

    s->columns = allocate(count * sizeof *s->columns);
    list = s->columns ? PyList_New(0) : NULL;
    for (unsigned i = 0; list && i < count; i++) {
        const char *type = static_type_name(stmt, i), *name = sqlite3_column_name(s->stmt, (int)i);
        const size_t type_size = strlen(type) + 1;
        const char *declared = sqlite3_column_decltype(s->stmt, (int)i);
        struct column_key *key = &s->columns[s->column_count++];

        key->name = malloc(strlen(name) + 1 + type_size);
        if (key->name) key->type = memcpy(stpcpy(key->name, name) + 1, type, type_size);
        if (!append_new(list, key->name ? Py_BuildValue("szz", name, declared, *type ? type : NULL)
                                        : PyErr_NoMemory()))
            Py_CLEAR(list);
    }
    return list;
}

bool statement_describe(const Connection *c, struct statement *s)
{
    const sdb_stmt *stmt = s->stmt ? bridge_stmt(s->stmt) : NULL;
    const unsigned count = stmt ? sdb_stmt_columns(stmt) : 0;
    PyObject *result, *description, *converters;
    bool ok;

    /* With detect_types, the registered converters may have changed. */
    if (!c->detect_types && has_same_columns(s, stmt, count)) return true;
    forget_columns(s);
    if (!count) return true;
    result = PyObject_CallFunction(module.describe, "Nii", list_columns(s, stmt, count),
                                   c->detect_types, c->native_types);
    ok = result && PyArg_ParseTuple(result, "OO", &description, &converters);
    if (ok) {
        s->description = Py_NewRef(description);
        s->converters = converters == Py_None ? NULL : Py_NewRef(converters);
    }
    Py_XDECREF(result);
    return ok;
}
