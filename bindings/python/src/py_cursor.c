/* SPDX-License-Identifier: Apache-2.0 */
/*
 * py_cursor.c: sdb.Cursor.
 *
 * A cursor reads one row ahead, so that its statement ends as soon as the last row is fetched.
 */
#include "bindings/python/src/binding.h"
#include "sql-lite-frontend/api/front_end.h"

static struct statement *statement_of(const Cursor *self)
{
    return (struct statement *)self->statement;
}

static bool check_initialized(const Cursor *self)
{
    return self->connection || misuse("Base Cursor.__init__ not called.");
}

static bool check_idle(const Cursor *self)
{
    return !self->is_busy || misuse("Recursive use of cursors not allowed.");
}

static bool cursor_enter(Cursor *self)
{
    if (!check_initialized(self)) return false;
    if (self->is_closed) return misuse("Cannot operate on a closed cursor.");
    if (!connection_enter(self->connection)) return false;
    if (check_idle(self)) return self->is_busy = true;
    connection_leave(self->connection);
    return false;
}

/* Returns `result`, which may be NULL. A warning that is raised instead ends the statement. */
static PyObject *cursor_leave(Cursor *self, PyObject *result)
{
    if (!connection_warn(self->connection)) {
        Py_CLEAR(result);
        Py_CLEAR(self->exported);
        resource_release(self->statement);
    }
    self->is_busy = false;
    connection_leave(self->connection);
    return result;
}

/* ---- life cycle ---------------------------------------------------------------------------- */

static void attach(Cursor *self, Connection *c)
{
    self->connection = (Connection *)Py_NewRef((PyObject *)c);
    self->rowcount = -1;
    self->arraysize = 1;
}

PyObject *cursor_new(Connection *c)
{
    Cursor *self = (Cursor *)PyType_GenericAlloc(module.cursor_type, 0);

    if (!self) return NULL;
    attach(self, c);
    self->row_factory = Py_XNewRef(c->row_factory);
    return (PyObject *)self;
}

static int cursor_init(Cursor *self, PyObject *args, PyObject *Py_UNUSED(keywords))
{
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&:Cursor", as_connection, &c) || !check_idle(self)) return -1;
    if (!self->connection) attach(self, c);
    return self->connection == c || misuse("a cursor cannot change its connection") ? 0 : -1;
}

static PyObject *cursor_close(Cursor *self, PyObject *Py_UNUSED(args))
{
    bool ok;

    if (!check_initialized(self)) return NULL;
    if (connection_is_inherited(self->connection)) return Py_NewRef(Py_None);
    if (!connection_lock(self->connection)) return NULL;
    ok = connection_check_open(self->connection) && check_idle(self);
    if (ok) {
        self->is_closed = true;
        Py_CLEAR(self->exported);
        resource_release(self->statement);
    }
    connection_leave(self->connection);
    return none_if(ok);
}

static int cursor_traverse(Cursor *self, visitproc visit, void *arg)
{
    Py_VISIT(Py_TYPE((PyObject *)self));
    Py_VISIT(self->connection);
    Py_VISIT(self->converters);
    Py_VISIT(self->row_factory);
    return 0;
}

static int cursor_clear(Cursor *self)
{
    Py_CLEAR(self->converters);
    Py_CLEAR(self->row_factory);
    return 0;
}

static void cursor_dealloc(Cursor *self)
{
    PyObject_GC_UnTrack(self);
    if (self->weak_references) PyObject_ClearWeakRefs((PyObject *)self);
    resource_abandon(self->connection, self->statement);
    cursor_clear(self);
    Py_CLEAR(self->sql);
    Py_CLEAR(self->exported);
    Py_CLEAR(self->description);
    Py_CLEAR(self->connection);
    object_free(self);
}

/* ---- executing ----------------------------------------------------------------------------- */

static bool check_arguments(const char *signature, PyObject *const *args, Py_ssize_t count,
                            Py_ssize_t min, Py_ssize_t max)
{
    if (count < min || count > max)
        PyErr_Format(PyExc_TypeError, "%s was given %zd arguments", signature, count);
    else if (!PyUnicode_Check(args[0]))
        PyErr_Format(PyExc_TypeError, "argument 1 of %s must be str, not %R", signature,
                     Py_TYPE(args[0]));
    else
        return true;
    return false;
}

static struct statement *start(Cursor *self, PyObject *sql)
{
    resource_release(self->statement);
    Py_CLEAR(self->description);
    Py_CLEAR(self->converters);
    Py_CLEAR(self->exported);
    self->rowcount = -1;
    replace_reference(&self->sql, Py_NewRef(sql));
    return statement_take(self->connection, sql, &self->statement);
}

static bool begin_implicitly(Connection *c, const struct statement *s)
{
    PyObject *begin = c->begin;
    bool ok;

    if (s->is_query && !sqlite3_stmt_readonly(s->stmt)) return connection_join(c);
    if (c->has_provisional && !(sqlite3_stmt_readonly(s->stmt) && sqlite3_column_count(s->stmt)) &&
        !connection_share(c, s->is_dml))
        return false;
    if (s->is_dml && !c->blocks) c->join_until = 0;
    if (!s->is_dml || !begin || begin == Py_None || connection_in_transaction(c)) return true;
    Py_INCREF(begin);
    ok = statement_run(c, begin);
    Py_DECREF(begin);
    return ok;
}

PyObject *cursor_execute(Cursor *self, PyObject *const *args, Py_ssize_t count)
{
    Connection *c = self->connection;
    int code = SQLITE_ERROR;
    bool ok, was_in_transaction;
    struct statement *s;

    if (!check_arguments("execute(sql, parameters=())", args, count, 1, 2) || !cursor_enter(self))
        return NULL;
    was_in_transaction = connection_in_transaction(c);
    s = start(self, args[0]);
    if (s && bind_parameters(c, s->stmt, count > 1 ? args[1] : NULL) && begin_implicitly(c, s) &&
        (!s->is_commit || connection_check_commit(c)))
        code = statement_step(c, s->stmt, true);
    ok = code != SQLITE_ERROR && statement_describe(c, s);
    if (ok && !c->owner && (!was_in_transaction || !sqlite3_stmt_readonly(s->stmt)))
        ok = connection_claim(c, !was_in_transaction && !s->is_dml && !s->is_query);
    if (ok) {
        self->description = Py_XNewRef(s->description);
        self->converters = Py_XNewRef(s->converters);
        if (s->is_dml) self->rowcount = sqlite3_changes64(c->db);
        self->lastrowid = sqlite3_last_insert_rowid(c->db);
        self->has_lastrowid = true;
        self->takes_messages = s->stmt && sdb__stmt_takes_messages(bridge_stmt(s->stmt));
    }
    if (!ok || code == SQLITE_DONE) resource_release(self->statement);
    return cursor_leave(self, ok ? Py_NewRef((PyObject *)self) : NULL);
}

static bool execute_row(Cursor *self, PyObject *parameters, bool is_first,
                        struct warning_list *warnings)
{
    Connection *c = self->connection;
    const struct statement *s;
    int code = SQLITE_ERROR;

    if (!connection_enter(c)) return false;
    s = statement_of(self);
    if (!s) misuse("the connection was reopened during executemany()");
    else if (bind_parameters(c, s->stmt, parameters) && begin_implicitly(c, s) &&
             connection_claim(c, false))
        code = statement_step(c, s->stmt, is_first || !bridge_writing_txn(c->db));
    while (code == SQLITE_ROW) code = statement_step(c, s->stmt, false);
    if (code == SQLITE_DONE && s->is_dml) self->rowcount += sqlite3_changes64(c->db);
    move_warnings(c, warnings);
    connection_leave(c);
    return code == SQLITE_DONE;
}

PyObject *cursor_executemany(Cursor *self, PyObject *const *args, Py_ssize_t count)
{
    struct warning_list warnings = {.allocator = &sdb__mem_default};
    const struct statement *s;
    PyObject *rows, *row;
    bool ok;

    if (!check_arguments("executemany(sql, rows)", args, count, 2, 2) || !cursor_enter(self))
        return NULL;
    s = start(self, args[0]);
    ok = s && (!sqlite3_stmt_readonly(s->stmt) ||
               misuse("executemany() can only execute DML statements.")) &&
         statement_may_drop_rows(self->connection, s->stmt, "executemany()");
    if (ok && s->is_dml) self->rowcount = 0;
    move_warnings(self->connection, &warnings);
    connection_leave(self->connection); /* the iterator may wait for a thread that needs it */
    rows = ok ? PyObject_GetIter(args[1]) : NULL;
    for (bool is_first = true; ok && rows && (row = PyIter_Next(rows)); is_first = false) {
        ok = execute_row(self, row, is_first, &warnings);
        Py_DECREF(row);
    }
    Py_XDECREF(rows);
    resource_abandon(self->connection, self->statement);
    self->is_busy = false;
    if (!PyErr_Occurred()) {
        ok = warnings_are_empty(&warnings) || report_warnings(&warnings);
        return ok ? Py_NewRef((PyObject *)self) : NULL;
    }
    if (!warnings_are_empty(&warnings)) (void)report_warnings(&warnings);
    self->rowcount = -1;
    return NULL;
}

PyObject *cursor_executescript(Cursor *self, PyObject *const *args, Py_ssize_t count)
{
    PyObject *ready;
    const char *text;
    bool ok;

    if (!check_arguments("executescript(script)", args, count, 1, 1) ||
        !PyArg_Parse(args[0], "s", &text) || !cursor_enter(self))
        return NULL;
    resource_release(self->statement);
    ready = PyObject_CallMethod((PyObject *)self->connection, "_before_script", NULL);
    ok = ready != NULL;
    if (ok) {
        const bool was_in_transaction = connection_in_transaction(self->connection);

        ok = script_run(self->connection, text) &&
             connection_claim(self->connection, !was_in_transaction);
    }
    Py_XDECREF(ready);
    return cursor_leave(self, ok ? Py_NewRef((PyObject *)self) : NULL);
}

/* ---- fetching ------------------------------------------------------------------------------ */

static PyObject *apply_row_factory(Cursor *self, PyObject *values)
{
    if (!values || !self->row_factory || self->row_factory == Py_None) return values;
    PyObject *factory = Py_NewRef(self->row_factory);
    PyObject *row = factory == (PyObject *)module.row_type
                        ? row_new(module.row_type, self, values)
                        : PyObject_CallFunctionObjArgs(factory, self, values, NULL);

    Py_DECREF(factory);
    Py_DECREF(values);
    return row;
}

/* Messages can go back only until the last step, so their rows are finished before the step. */
static PyObject *take_row(Cursor *self)
{
    sqlite3_stmt *stmt = statement_of(self)->stmt;
    PyObject *row = row_values(self->connection, bridge_stmt(stmt), self->converters);
    int code;

    if (self->takes_messages) row = apply_row_factory(self, row);
    if (!row || !self->statement) return row;
    code = statement_step(self->connection, stmt, false);
    if (code != SQLITE_ROW) resource_release(self->statement);
    if (code == SQLITE_ERROR) Py_CLEAR(row);
    return self->takes_messages ? row : apply_row_factory(self, row);
}

/* A fetch has failed after reading so many rows. Their messages go back, with the unread ones. */
static void give_back_messages(Cursor *self, Py_ssize_t rows)
{
    if (!self->takes_messages || !self->statement) return;
    sdb__stmt_withhold_rows(bridge_stmt(statement_of(self)->stmt), (uint64_t)rows);
    resource_release(self->statement);
}

static PyObject *cursor_next(Cursor *self)
{
    if (!cursor_enter(self)) return NULL;
    PyObject *row = self->statement ? take_row(self) : NULL;

    if (!row) give_back_messages(self, 1);
    return cursor_leave(self, row);
}

static PyObject *cursor_fetchone(Cursor *self, PyObject *Py_UNUSED(args))
{
    PyObject *row = cursor_next(self);

    return row ? row : none_if(!PyErr_Occurred());
}

static PyObject *fetch_rows(Cursor *self, Py_ssize_t limit)
{
    PyObject *rows;

    if (!cursor_enter(self)) return NULL;
    rows = PyList_New(0);
    for (Py_ssize_t i = 0; rows && self->statement && i != limit; i++) {
        if (append_new(rows, take_row(self))) continue;
        Py_CLEAR(rows);
        give_back_messages(self, i + 1);
    }
    return cursor_leave(self, rows);
}

static PyObject *cursor_fetchmany(Cursor *self, PyObject *args, PyObject *keywords)
{
    static const char *names[] = {"size", NULL};
    Py_ssize_t size = self->arraysize;

    if (!PyArg_ParseTupleAndKeywords(args, keywords, "|n:fetchmany", (char **)names, &size))
        return NULL;
    return fetch_rows(self, size);
}

static PyObject *cursor_fetchall(Cursor *self, PyObject *Py_UNUSED(args))
{
    return fetch_rows(self, -1);
}

/* A statement that has ended is taken again, for the types of its columns. */
static bool take_result(Cursor *self)
{
    if (!self->description) return misuse("the cursor has no result: execute a query first");
    return self->statement || statement_take(self->connection, self->sql, &self->statement);
}

/*
 * The interface allows a producer to ignore the requested schema. Some consumers request one stream
 * for the schema and another for the rows, so the cursor keeps the batches until they are read.
 */
static PyObject *cursor_arrow_stream(Cursor *self, PyObject *args, PyObject *keywords)
{
    static const char *names[] = {"requested_schema", NULL};
    PyObject *schema, *capsule = NULL;

    if (!PyArg_ParseTupleAndKeywords(args, keywords, "|O", (char **)names, &schema) ||
        !cursor_enter(self))
        return NULL;
    if (!self->exported && take_result(self))
        self->exported = arrow_export(self->connection, statement_of(self)->stmt);
    if (self->exported) capsule = arrow_share(self->exported);
    resource_release(self->statement);
    return cursor_leave(self, capsule);
}

static PyObject *to_frame(PyObject *self, const char *function)
{
    PyObject *frames = PyImport_ImportModule("sdb._frames");
    PyObject *result = frames ? PyObject_CallMethod(frames, function, "O", self) : NULL;

    Py_XDECREF(frames);
    return result;
}

static PyObject *cursor_to_arrow(PyObject *self, PyObject *Py_UNUSED(args))
{
    return to_frame(self, "to_arrow");
}

static PyObject *cursor_to_pandas(PyObject *self, PyObject *Py_UNUSED(args))
{
    return to_frame(self, "to_pandas");
}

static PyObject *cursor_to_polars(PyObject *self, PyObject *Py_UNUSED(args))
{
    return to_frame(self, "to_polars");
}

static PyObject *read_in_batches(Cursor *self, PyObject *args, PyObject *keywords,
                                 const char *function)
{
    enum { DEFAULT_ROWS = 65536 };
    static const char *names[] = {"size", NULL};
    PyObject *reader = NULL, *result;
    int size = DEFAULT_ROWS;

    if (!PyArg_ParseTupleAndKeywords(args, keywords, "|i", (char **)names, &size)) return NULL;
    if (size < 1) return PyErr_Format(PyExc_ValueError, "size must be positive, got %d", size);
    if (!cursor_enter(self)) return NULL;
    if (take_result(self))
        reader = arrow_open_reader(self->connection, &self->statement, (uint64_t)size);
    resource_release(self->statement);
    reader = cursor_leave(self, reader);
    result = reader ? to_frame(reader, function) : NULL;
    Py_XDECREF(reader);
    return result;
}

static PyObject *cursor_batches(Cursor *self, PyObject *args, PyObject *keywords)
{
    return read_in_batches(self, args, keywords, "batches");
}

static PyObject *cursor_to_arrow_reader(Cursor *self, PyObject *args, PyObject *keywords)
{
    return read_in_batches(self, args, keywords, "to_arrow_reader");
}

static PyObject *ignore_hint(PyObject *Py_UNUSED(self), PyObject *Py_UNUSED(args))
{
    return Py_NewRef(Py_None);
}

static PyObject *get_lastrowid(Cursor *self, void *Py_UNUSED(closure))
{
    return self->has_lastrowid ? PyLong_FromLongLong(self->lastrowid) : Py_NewRef(Py_None);
}

/* Whether a fetch would return no row and raise nothing. It does not wait for the connection. */
static PyObject *get_is_exhausted(Cursor *self, void *Py_UNUSED(closure))
{
    return PyBool_FromLong(!self->statement && !self->exported && !self->is_busy &&
                           !self->is_closed && self->connection && self->connection->db);
}

static bool has_row_callbacks(const Cursor *self)
{
    const PyObject *factory = self->row_factory;

    return self->converters || self->connection->text_factory != (PyObject *)&PyUnicode_Type ||
           (factory && factory != Py_None && factory != (PyObject *)module.row_type);
}

/* Whether a fetch would only copy the last row, with no I/O, wait or call of Python code. */
static PyObject *get_has_last_row(Cursor *self, void *Py_UNUSED(closure))
{
    return PyBool_FromLong(self->statement && !self->connection->depth &&
                           !has_row_callbacks(self) &&
                           sdb__stmt_is_on_only_row(bridge_stmt(statement_of(self)->stmt)));
}

/* Whether reading a row ahead of the program could lose a message. */
static PyObject *get_takes_messages(Cursor *self, void *Py_UNUSED(closure))
{
    return PyBool_FromLong(self->takes_messages);
}

static PyMethodDef cursor_methods[] = {
    {"execute", METHOD(cursor_execute), METH_FASTCALL,
     "execute($self, sql, parameters=(), /)\n--\n\n"
     "Run one statement. A sequence binds ? placeholders, and a dict binds :name."},
    {"executemany", METHOD(cursor_executemany), METH_FASTCALL,
     "executemany($self, sql, rows, /)\n--\n\nRun a statement once for each set of parameters."},
    {"executescript", METHOD(cursor_executescript), METH_FASTCALL,
     "executescript($self, script, /)\n--\n\n"
     "Commit an implicit transaction, and then run several statements."},
    {"fetchone", METHOD(cursor_fetchone), METH_NOARGS, "Return the next row, or None."},
    {"fetchmany", METHOD(cursor_fetchmany), METH_VARARGS | METH_KEYWORDS,
     "Return a list of up to `size` rows. The default is `arraysize`."},
    {"fetchall", METHOD(cursor_fetchall), METH_NOARGS, "Return a list of the remaining rows."},
    {"__arrow_c_stream__", METHOD(cursor_arrow_stream), METH_VARARGS | METH_KEYWORDS,
     "Export the remaining rows through the Arrow PyCapsule interface."},
    {"to_arrow", cursor_to_arrow, METH_NOARGS, "Return the remaining rows as a pyarrow.Table."},
    {"to_pandas", cursor_to_pandas, METH_NOARGS,
     "Return the remaining rows as a pandas.DataFrame. This needs pyarrow."},
    {"to_polars", cursor_to_polars, METH_NOARGS,
     "Return the remaining rows as a polars.DataFrame."},
    {"df", cursor_to_pandas, METH_NOARGS, "The same as to_pandas()."},
    {"pl", cursor_to_polars, METH_NOARGS, "The same as to_polars()."},
    {"batches", METHOD(cursor_batches), METH_VARARGS | METH_KEYWORDS,
     "batches($self, /, size=65536)\n--\n\n"
     "Iterate over the remaining rows as sdb.Batch objects, which are computed on demand."},
    {"to_arrow_reader", METHOD(cursor_to_arrow_reader), METH_VARARGS | METH_KEYWORDS,
     "to_arrow_reader($self, /, size=65536)\n--\n\n"
     "Return the same batches as a pyarrow.RecordBatchReader."},
    {"close", METHOD(cursor_close), METH_NOARGS, "End the statement and close the cursor."},
    {"setinputsizes", ignore_hint, METH_O, "Do nothing, as DB-API allows."},
    {"setoutputsize", ignore_hint, METH_VARARGS, "Do nothing, as DB-API allows."},
    {0},
};

static PyMemberDef cursor_members[] = {
    {"connection", T_OBJECT, offsetof(Cursor, connection), READONLY, "The cursor's connection."},
    {"description", T_OBJECT, offsetof(Cursor, description), READONLY,
     "For each column of the result, its name followed by six Nones."},
    {"rowcount", T_LONGLONG, offsetof(Cursor, rowcount), READONLY,
     "The number of rows that an INSERT, UPDATE or DELETE changed, or -1."},
    {"arraysize", T_INT, offsetof(Cursor, arraysize), 0, "The default size of fetchmany()."},
    {"row_factory", T_OBJECT, offsetof(Cursor, row_factory), 0,
     "None, or a callable such as Row that receives the cursor and a tuple."},
    {"_is_closed", T_BOOL, offsetof(Cursor, is_closed), 0, NULL},
    {"__weaklistoffset__", T_PYSSIZET, offsetof(Cursor, weak_references), READONLY, NULL},
    {0},
};

static PyGetSetDef cursor_properties[] = {
    {"lastrowid", (getter)get_lastrowid, NULL, "The rowid of the last inserted row.", NULL},
    {"_takes_messages", (getter)get_takes_messages, NULL, NULL, NULL},
    {"_has_last_row", (getter)get_has_last_row, NULL, NULL, NULL},
    {"_is_exhausted", (getter)get_is_exhausted, NULL, NULL, NULL},
    {0},
};

static PyType_Slot cursor_slots[] = {
    {Py_tp_doc, (void *)"Runs SQL statements, and iterates over their rows."},
    {Py_tp_init, cursor_init},         {Py_tp_dealloc, cursor_dealloc},
    {Py_tp_traverse, cursor_traverse}, {Py_tp_clear, cursor_clear},
    {Py_tp_iter, PyObject_SelfIter},   {Py_tp_iternext, cursor_next},
    {Py_tp_methods, cursor_methods},   {Py_tp_members, cursor_members},
    {Py_tp_getset, cursor_properties}, {0},
};

PyType_Spec cursor_spec = {"sdb.Cursor", sizeof(Cursor), 0, BASE_TYPE_FLAGS, cursor_slots};
