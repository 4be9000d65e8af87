/* SPDX-License-Identifier: Apache-2.0 */
/* py_keyspace.c: the base class of sdb.Keyspace, with the operations on single keys. */
#include "bindings/python/src/binding.h"

#include <sdb/function.h>
#include <sdb/kinds.h>
#include <sdb/txn.h>

enum { SMALL_VALUE_BYTES = 4096 };

struct entry {
    sdb_keyspace *keyspace;
    sdb_slice key, value;
    unsigned long long time_ms;
    unsigned merge_operator;
    char *small, *large; /* buffers for a value that is read without a transaction */
};

struct opening {
    const char *name;
    unsigned flags;
    sdb_keyspace *keyspace;
};

static sdb_status open_by_name(const struct bridge_scope *scope, void *context)
{
    struct opening *opening = context;

    return sdb_keyspace_open(scope->db, opening->name, opening->flags, &opening->keyspace);
}

static bool open_again(Keyspace *self)
{
    PyObject *name = PyObject_GetAttrString((PyObject *)self, "name");
    struct opening opening = {.flags = SDB_KEYSPACE_MUST_EXIST};
    sdb_status status = SDB_INVALID;

    if (name && PyArg_Parse(name, "s", &opening.name))
        status = connection_call(self->connection, BRIDGE_READ, open_by_name, &opening);
    Py_XDECREF(name);
    if (status > 0) PyErr_SetString(module.operational_error, "the keyspace has been dropped");
    if (status != SDB_OK) return false;
    self->keyspace = opening.keyspace;
    self->handle_id = bridge_handle_id(self->connection->db);
    return true;
}

bool keyspace_enter(Keyspace *self)
{
    Connection *c = self->connection;

    if (!c) return misuse("use Connection.keyspace() to open a keyspace");
    if (!connection_enter(c)) return false;
    if (self->epoch != c->epoch)
        misuse("the database of this keyspace has been replaced: open the keyspace again");
    else if (self->snapshot || self->handle_id == bridge_handle_id(c->db) || open_again(self))
        return true;
    connection_leave(c);
    return false;
}

struct checked_call {
    sdb_keyspace *keyspace;
    bridge_fn fn;
    void *context;
    bool txn_has_drops;
};

/* Returns SDB_NOTFOUND if the open transaction has dropped the keyspace. */
static sdb_status find_in_txn(const struct bridge_scope *scope, void *keyspace)
{
    sdb_cursor *cursor = NULL;
    const sdb_status status =
        scope->txn ? sdb_cursor_open(scope->txn, keyspace, NULL, &cursor) : SDB_OK;

    if (cursor) sdb_cursor_close(cursor);
    return status;
}

static sdb_status call_checked(const struct bridge_scope *scope, void *context)
{
    const struct checked_call *call = context;
    sdb_status status = call->txn_has_drops ? find_in_txn(scope, call->keyspace) : SDB_OK;
    uint64_t ttl_ms;

    if (status == SDB_OK) {
        status = call->fn(scope, call->context);
        if (status == SDB_NOTFOUND && sdb_keyspace_ttl(call->keyspace, &ttl_ms) != SDB_NOTFOUND)
            return status;
    }
    if (status != SDB_NOTFOUND) return status;
    return sdb_call_fail(NULL, SDB_INVALID, "the keyspace has been dropped");
}

sdb_status keyspace_call(const Keyspace *self, enum bridge_use use, bridge_fn fn, void *context)
{
    struct checked_call call = {self->keyspace, fn, context,
                                self->connection->txn_serial < self->connection->drops_until};

    if (self->snapshot) return snapshot_call(self->snapshot, use, call_checked, &call);
    if (use == BRIDGE_WRITE) return connection_define(self->connection, use, call_checked, &call);
    return connection_call(self->connection, use, call_checked, &call);
}

/* `key` and `value` may be NULL. */
static sdb_status call_on_entry(Keyspace *self, enum bridge_use use, bridge_fn fn,
                                PyObject *key, PyObject *value, struct entry *entry)
{
    struct byte_view key_view = {0}, value_view = {0};
    sdb_status status = SDB_INVALID;

    if ((!key || view_init(&key_view, key)) && (!value || view_init(&value_view, value)) &&
        keyspace_enter(self)) {
        entry->keyspace = self->keyspace;
        entry->key = key_view.bytes;
        entry->value = value_view.bytes;
        status = keyspace_call(self, use, fn, entry);
        connection_leave(self->connection);
    }
    view_done(&key_view);
    view_done(&value_view);
    return status;
}

static PyObject *was_found(sdb_status status)
{
    return status < 0 ? NULL : PyBool_FromLong(status == SDB_OK);
}

/* ---- life cycle ---------------------------------------------------------------------------- */

bool keyspace_check_name(const char *name)
{
    if (!sdb_keyspace_is_internal(name)) return true;
    PyErr_Format(module.programming_error, "the keyspace name '%s' is reserved", name);
    return false;
}

static int keyspace_init(Keyspace *self, PyObject *args, PyObject *Py_UNUSED(keywords))
{
    struct opening opening = {.flags = SDB_KEYSPACE_MUST_EXIST};
    Handle *snapshot = NULL;
    int creates, is_text;
    sdb_status status;
    Connection *c;

    if (!PyArg_ParseTuple(args, "O&spp|O!:keyspace", as_connection, &c, &opening.name, &creates,
                          &is_text, module.handle_type, &snapshot) ||
        !keyspace_check_name(opening.name) || !connection_enter(c))
        return -1;
    status = snapshot ? snapshot_call(snapshot, BRIDGE_READ, open_by_name, &opening)
                      : connection_call(c, BRIDGE_READ, open_by_name, &opening);
    if (status == SDB_NOTFOUND && creates && !snapshot) {
        opening.flags = 0;
        status = connection_define(c, BRIDGE_WRITE, open_by_name, &opening);
    }
    if (status > 0) PyErr_Format(module.operational_error, "no such keyspace: %s", opening.name);
    if (status == SDB_OK && (!self->connection || misuse("the keyspace is already open"))) {
        self->connection = (Connection *)Py_NewRef((PyObject *)c);
        self->keyspace = opening.keyspace;
        self->snapshot = (Handle *)Py_XNewRef((PyObject *)snapshot);
        self->handle_id = bridge_handle_id(c->db);
        self->epoch = c->epoch;
        self->is_text = is_text;
    }
    connection_leave(c);
    return PyErr_Occurred() ? -1 : 0;
}

static int keyspace_traverse(Keyspace *self, visitproc visit, void *arg)
{
    Py_VISIT(Py_TYPE((PyObject *)self));
    Py_VISIT(self->snapshot);
    Py_VISIT(self->connection);
    return 0;
}

static void keyspace_dealloc(Keyspace *self)
{
    PyObject_GC_UnTrack(self);
    Py_CLEAR(self->snapshot);
    Py_CLEAR(self->connection);
    object_free(self);
}

static sdb_status drop(const struct bridge_scope *scope, void *context)
{
    sdb_keyspace *keyspace = ((struct entry *)context)->keyspace;

    return scope->txn ? sdb_txn_keyspace_drop(scope->txn, keyspace) : sdb_keyspace_drop(keyspace);
}

static PyObject *keyspace_drop(Keyspace *self, PyObject *Py_UNUSED(args))
{
    Connection *c = self->connection;
    bool ok;

    if (!keyspace_enter(self)) return NULL;
    ok = connection_claim(c, false) &&
         call_on_entry(self, BRIDGE_WRITE, drop, NULL, NULL, &(struct entry){0}) >= 0;
    if (ok && connection_in_transaction(c)) c->drops_until = c->txn_serial + 1;
    connection_leave(c);
    return none_if(ok);
}

static PyObject *keyspace_is_dropped(Keyspace *self, PyObject *Py_UNUSED(args))
{
    sdb_status status;

    if (!keyspace_enter(self)) return NULL;
    status = connection_call(self->connection, BRIDGE_READ, find_in_txn, self->keyspace);
    connection_leave(self->connection);
    return status < 0 ? NULL : PyBool_FromLong(status == SDB_NOTFOUND);
}

/* ---- reading ------------------------------------------------------------------------------- */

static sdb_status get_value(const struct bridge_scope *scope, void *context)
{
    struct entry *e = context;
    size_t capacity = SMALL_VALUE_BYTES;

    if (scope->txn) return sdb_get(scope->txn, e->keyspace, e->key, &e->value);
    for (char *buffer = e->small; buffer; buffer = e->large) {
        const sdb_status status =
            sdb_get_copy(e->keyspace, e->key, buffer, capacity, &e->value.size);

        e->value.data = buffer;
        if (status != SDB_LIMIT || e->value.size <= capacity) return status;
        capacity = e->value.size;
        free(e->large);
        e->large = malloc(capacity);
    }
    return sdb_call_fail(NULL, SDB_NOMEM, "out of memory");
}

/* A missing key gives `fallback`, or KeyError if that is NULL. */
static PyObject *look_up(Keyspace *self, PyObject *key, PyObject *fallback)
{
    char small[SMALL_VALUE_BYTES];
    struct byte_view view;
    PyObject *value = NULL;

    if (view_init(&view, key) && keyspace_enter(self)) {
        struct entry entry = {self->keyspace, view.bytes, .small = small};
        const sdb_status status = keyspace_call(self, BRIDGE_READ, get_value, &entry);

        if (status == SDB_OK) value = slice_to_python(entry.value, self->is_text);
        else if (status > 0 && fallback) value = Py_NewRef(fallback);
        else if (status > 0) PyErr_SetObject(PyExc_KeyError, key);
        free(entry.large);
        connection_leave(self->connection);
    }
    view_done(&view);
    return value;
}

static PyObject *keyspace_subscript(Keyspace *self, PyObject *key)
{
    return look_up(self, key, NULL);
}

/* Whether the arguments are `required` positional ones and perhaps the one named `optional`. */
static bool parse_optional(PyObject *const *args, Py_ssize_t count, PyObject *names,
                           Py_ssize_t required, const char *optional, PyObject **out_optional)
{
    const Py_ssize_t total = count + (names ? PyTuple_Size(names) : 0);

    *out_optional = total > required ? args[required] : Py_None;
    if (count >= required && total <= required + 1 &&
        (total == count || !PyUnicode_CompareWithASCIIString(PyTuple_GetItem(names, 0), optional)))
        return true;
    PyErr_Format(PyExc_TypeError, "expected %zd positional argument(s) and an optional '%s'",
                 required, optional);
    return false;
}

static PyObject *keyspace_get(Keyspace *self, PyObject *const *args, Py_ssize_t count,
                              PyObject *names)
{
    PyObject *fallback;

    if (!parse_optional(args, count, names, 1, "default", &fallback)) return NULL;
    return look_up(self, args[0], fallback);
}

struct lookups {
    sdb_keyspace *keyspace;
    sdb_slice *keys;
    Py_ssize_t count;
    struct slice_list values;
    char *is_found; /* by key */
};

static sdb_status get_values(const struct bridge_scope *scope, void *context)
{
    struct lookups *l = context;
    sdb_slice values[BRIDGE_KEYS_MAX];
    sdb_status statuses[BRIDGE_KEYS_MAX];
    size_t limit = BRIDGE_KEYS_FIRST;
    uint64_t ttl_ms;

    for (size_t first = 0, count; first < (size_t)l->count; first += count) {
        count = (size_t)l->count - first < limit ? (size_t)l->count - first : limit;
        sdb_status status =
            sdb_get_many(scope->txn, l->keyspace, l->keys + first, count, values, statuses);

        for (size_t i = 0; i < count && status == SDB_OK; i++) {
            l->is_found[first + i] = (char)(statuses[i] == SDB_OK);
            if (statuses[i] == SDB_OK) status = slices_add(&l->values, values[i]);
        }
        if (status != SDB_OK) return status;
        limit = bridge_next_key_count(values, count);
    }
    const sdb_status released = sdb_get_many(scope->txn, l->keyspace, NULL, 0, NULL, NULL);

    if (released != SDB_OK) return released;
    return l->values.size ? SDB_OK : sdb_keyspace_ttl(l->keyspace, &ttl_ms); /* is it dropped? */
}

/* Takes a tuple of bytes. Returns the values that exist, and for each key a byte of 1 or 0. */
static PyObject *keyspace_get_many(Keyspace *self, PyObject *keys)
{
    struct lookups l = {.count = PyTuple_Size(keys)};
    sdb_status status = SDB_INVALID;
    PyObject *result;
    bool ok = true;

    l.keys = l.count < 0 ? NULL : allocate((size_t)l.count * (sizeof *l.keys + 1));
    if (!l.keys) return NULL;
    l.is_found = (char *)(l.keys + l.count);
    for (Py_ssize_t i = 0; ok && i < l.count; i++) {
        Py_ssize_t size = 0;
        char *data = NULL;

        ok = PyBytes_AsStringAndSize(PyTuple_GetItem(keys, i), &data, &size) == 0;
        l.keys[i] = (sdb_slice){data, (size_t)size};
    }
    if (ok && keyspace_enter(self)) {
        l.keyspace = self->keyspace;
        status = keyspace_call(self, BRIDGE_READ_TXN, get_values, &l);
        connection_leave(self->connection);
    }
    result = Py_BuildValue("Ny#", slices_finish(&l.values, status, false), l.is_found, l.count);
    PyMem_Free(l.keys);
    return result;
}

static sdb_status get_expiry(const struct bridge_scope *scope, void *context)
{
    struct entry *e = context;
    uint64_t expiry_ms = 0;
    const sdb_status status = sdb_expiry_get(scope->txn, e->keyspace, e->key, &expiry_ms);

    e->time_ms = expiry_ms;
    return status;
}

static PyObject *keyspace_expiry(Keyspace *self, PyObject *key)
{
    struct entry entry = {0};
    const sdb_status status = call_on_entry(self, BRIDGE_READ_TXN, get_expiry, key, NULL, &entry);

    return status == SDB_OK ? PyLong_FromUnsignedLongLong(entry.time_ms) : none_if(status > 0);
}

/* ---- writing ------------------------------------------------------------------------------- */

static sdb_status put_value(const struct bridge_scope *scope, void *context)
{
    const struct entry *e = context;

    return e->time_ms ? sdb_put_expiring(scope->txn, e->keyspace, e->key, e->value, e->time_ms)
                      : sdb_put(scope->txn, e->keyspace, e->key, e->value);
}

static sdb_status delete_key(const struct bridge_scope *scope, void *context)
{
    const struct entry *e = context;

    return sdb_del(scope->txn, e->keyspace, e->key);
}

static int keyspace_assign(Keyspace *self, PyObject *key, PyObject *value)
{
    const sdb_status status = call_on_entry(self, BRIDGE_WRITE_TXN, value ? put_value : delete_key,
                                            key, value, &(struct entry){0});

    if (status > 0) PyErr_SetObject(PyExc_KeyError, key);
    return status == SDB_OK ? 0 : -1;
}

static PyObject *keyspace_put(Keyspace *self, PyObject *const *args, Py_ssize_t count,
                              PyObject *names)
{
    struct entry entry = {0};
    PyObject *ttl;

    if (!parse_optional(args, count, names, 2, "ttl", &ttl)) return NULL;
    if (ttl != Py_None) {
        PyObject *expiry = PyObject_CallFunctionObjArgs(module.expiry_after, ttl, NULL);
        const bool ok = expiry && PyArg_Parse(expiry, "K", &entry.time_ms);

        Py_XDECREF(expiry);
        if (!ok) return NULL;
    }
    return none_if(call_on_entry(self, BRIDGE_WRITE_TXN, put_value, args[0], args[1], &entry) >= 0);
}

static PyObject *keyspace_delete(Keyspace *self, PyObject *key)
{
    struct entry entry = {0};

    return was_found(call_on_entry(self, BRIDGE_WRITE_TXN, delete_key, key, NULL, &entry));
}

static sdb_status merge_value(const struct bridge_scope *scope, void *context)
{
    const struct entry *e = context;

    return sdb_merge(scope->txn, e->keyspace, e->merge_operator, e->key, e->value);
}

static PyObject *keyspace_merge(Keyspace *self, PyObject *args)
{
    struct entry entry = {0};
    PyObject *key, *operand;

    if (!PyArg_ParseTuple(args, "IOO", &entry.merge_operator, &key, &operand)) return NULL;
    return none_if(call_on_entry(self, BRIDGE_WRITE_TXN, merge_value, key, operand, &entry) >= 0);
}

static sdb_status set_expiry(const struct bridge_scope *scope, void *context)
{
    const struct entry *e = context;

    return sdb_expiry_set(scope->txn, e->keyspace, e->key, e->time_ms);
}

static PyObject *keyspace_set_expiry(Keyspace *self, PyObject *args)
{
    struct entry entry = {0};
    PyObject *key;

    if (!PyArg_ParseTuple(args, "OK", &key, &entry.time_ms)) return NULL;
    return was_found(call_on_entry(self, BRIDGE_WRITE_TXN, set_expiry, key, NULL, &entry));
}

static sdb_status has_ttl(const struct bridge_scope *Py_UNUSED(scope), void *context)
{
    const struct entry *e = context;
    uint64_t ttl_ms;
    const sdb_status status = sdb_keyspace_ttl(e->keyspace, &ttl_ms);

    return status == SDB_OK && ttl_ms != e->time_ms ? SDB_END : status;
}

static sdb_status set_ttl(const struct bridge_scope *Py_UNUSED(scope), void *context)
{
    const struct entry *e = context;

    return sdb_keyspace_set_ttl(e->keyspace, e->time_ms);
}

static PyObject *keyspace_set_default_ttl(Keyspace *self, PyObject *ttl_ms)
{
    struct entry entry = {0};
    sdb_status status;

    if (!PyArg_Parse(ttl_ms, "K", &entry.time_ms)) return NULL;
    status = call_on_entry(self, BRIDGE_READ, has_ttl, NULL, NULL, &entry);
    if (status == SDB_END) status = call_on_entry(self, BRIDGE_WRITE, set_ttl, NULL, NULL, &entry);
    return none_if(status >= 0);
}

static PyMethodDef keyspace_methods[] = {
    {"get", METHOD(keyspace_get), METH_FASTCALL | METH_KEYWORDS,
     "get($self, key, /, default=None)\n--\n\nReturn the value of a key, or `default`."},
    {"put", METHOD(keyspace_put), METH_FASTCALL | METH_KEYWORDS,
     "put($self, key, value, /, ttl=None)\n--\n\n"
     "Store a value. It expires after `ttl` seconds, or else after the keyspace's TTL."},
    {"delete", METHOD(keyspace_delete), METH_O, "Delete a key, and return whether it existed."},
    {"drop", METHOD(keyspace_drop), METH_NOARGS,
     "Delete the keyspace itself, as part of the open transaction if there is one."},
    {"_is_dropped", METHOD(keyspace_is_dropped), METH_NOARGS, NULL},
    {"_get_many", METHOD(keyspace_get_many), METH_O, NULL},
    {"_merge", METHOD(keyspace_merge), METH_VARARGS, NULL},
    {"_expiry", METHOD(keyspace_expiry), METH_O, NULL},
    {"_set_expiry", METHOD(keyspace_set_expiry), METH_VARARGS, NULL},
    {"_set_default_ttl", METHOD(keyspace_set_default_ttl), METH_O, NULL},
    {0},
};

static PyType_Slot keyspace_slots[] = {
    {Py_tp_init, keyspace_init},           {Py_tp_dealloc, keyspace_dealloc},
    {Py_tp_traverse, keyspace_traverse},   {Py_tp_methods, keyspace_methods},
    {Py_mp_subscript, keyspace_subscript}, {Py_mp_ass_subscript, keyspace_assign},
    {0},
};

PyType_Spec keyspace_spec = {"sdb._native.Keyspace", sizeof(Keyspace), 0, BASE_TYPE_FLAGS,
                             keyspace_slots};
