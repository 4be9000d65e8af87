/* SPDX-License-Identifier: Apache-2.0 */
/* py_queue.c: the calls behind sdb.Queue, which checks the ranges of their numbers. */
#include "bindings/python/src/binding.h"

#include <sdb/message_queue.h>

/* These match _Change in ../sdb/_queue.py. */
enum { CHANGE_ACK, CHANGE_NACK, CHANGE_REJECT, CHANGE_EXTEND, CHANGE_REDRIVE, CHANGE_PURGE,
       CHANGE_DROP };

struct queue_call {
    Connection *connection;
    const char *queue, *receipt, *error;
    sdb_mq_options options;
    sdb_mq_send_options sending;
    sdb_slice body;
    int change, is_dead;
    uint64_t number, max, result; /* `number` is a duration, an id or flags */
    sdb_mq_batch *batch;
    sdb_mq_info info;
};

static bool call_queue(struct queue_call *q, enum bridge_use use, bridge_fn fn)
{
    const sdb_status status = connection_call(q->connection, use, fn, q);

    if (status != SDB_NOTFOUND) return status >= 0;
    PyErr_Format(module.operational_error,
                 q->receipt ? "stale receipt: the message in queue %s was already settled, has "
                              "expired or was delivered again"
                            : "no such queue: %s", q->queue);
    return false;
}

static sdb_status create(const struct bridge_scope *scope, void *context)
{
    const struct queue_call *q = context;

    return sdb_mq_create(scope->db, scope->txn, q->queue, q->options.size ? &q->options : NULL);
}

/* SDB_NOTFOUND if the queue does not exist. Unlike sdb_mq_list, it counts no messages. */
static sdb_status probe(const struct bridge_scope *scope, void *context)
{
    const struct queue_call *q = context;
    sdb_mq_batch *batch = NULL;
    const sdb_status status = sdb_mq_peek(scope->db, scope->txn, q->queue, 0, INT64_MAX, 1, &batch);

    sdb_mq_batch_free(batch);
    return status;
}

static PyObject *queue_create(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct queue_call q = {0};
    sdb_mq_options *o = &q.options;
    sdb_status status = SDB_NOTFOUND;

    if (!PyArg_ParseTuple(args, "O&s|(KKKKKK)", as_connection, &q.connection, &q.queue,
                          &o->max_attempts, &o->visibility_ms, &o->retry_ms, &o->max_retry_ms,
                          &o->ttl_ms, &o->dedupe_ms))
        return NULL;
    if (PyTuple_Size(args) > 2) o->size = sizeof *o;
    else status = connection_call(q.connection, BRIDGE_READ, probe, &q);
    if (status > 0) status = connection_define(q.connection, BRIDGE_WRITE_TXN, create, &q);
    return none_if(status >= 0);
}

static sdb_status send_message(const struct bridge_scope *scope, void *context)
{
    struct queue_call *q = context;

    return sdb_mq_send(scope->db, scope->txn, q->queue, q->body, &q->sending, &q->result);
}

static PyObject *queue_send(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct queue_call q = {.sending.size = sizeof q.sending};
    struct byte_view view;
    PyObject *body;
    bool ok;

    if (!PyArg_ParseTuple(args, "O&sOIKKz", as_connection, &q.connection, &q.queue, &body,
                          &q.sending.priority, &q.sending.delay_ms, &q.sending.ttl_ms,
                          &q.sending.dedupe_key) ||
        !view_init(&view, body))
        return NULL;
    q.body = view.bytes;
    ok = call_queue(&q, BRIDGE_WRITE_TXN, send_message);
    view_done(&view);
    return ok ? PyLong_FromUnsignedLongLong(q.result) : NULL;
}

/* ---- reading messages ---------------------------------------------------------------------- */

static PyObject *read_messages(PyObject *args, enum bridge_use use, bridge_fn fn)
{
    struct queue_call q = {0};
    const sdb_mq_message *m;
    PyObject *list;

    if (!PyArg_ParseTuple(args, "O&sKK|p", as_connection, &q.connection, &q.queue, &q.max,
                          &q.number, &q.is_dead) ||
        !connection_enter(q.connection))
        return NULL;
    list = call_queue(&q, use, fn) ? PyList_New(0) : NULL;
    for (size_t i = 0; list && (m = sdb_mq_batch_at(q.batch, i)); i++) {
        PyObject *error = PyUnicode_DecodeUTF8(m->error, (Py_ssize_t)strlen(m->error), "replace");

        if (!append_new(list, Py_BuildValue("Ky#sIINs", m->id, m->body.data,
                                            (Py_ssize_t)m->body.size, sdb_mq_state_name(m->state),
                                            m->priority, m->attempts, error, m->receipt)))
            Py_CLEAR(list);
    }
    sdb_mq_batch_free(q.batch);
    connection_leave(q.connection);
    return list;
}

static sdb_status receive(const struct bridge_scope *scope, void *context)
{
    struct queue_call *q = context;

    sdb_mq_batch_free(q->batch); /* of an attempt that conflicted */
    q->batch = NULL;
    return sdb_mq_receive(scope->db, scope->txn, q->queue, q->max, q->number, &q->batch);
}

static PyObject *queue_receive(PyObject *Py_UNUSED(self), PyObject *args)
{
    return read_messages(args, BRIDGE_WRITE_TXN, receive);
}

static sdb_status peek(const struct bridge_scope *scope, void *context)
{
    struct queue_call *q = context;

    return sdb_mq_peek(scope->db, scope->txn, q->queue, q->is_dead ? SDB_MQ_DEAD_ONLY : 0,
                       q->number, q->max, &q->batch);
}

static PyObject *queue_peek(PyObject *Py_UNUSED(self), PyObject *args)
{
    return read_messages(args, BRIDGE_READ, peek);
}

/* ---- settling and administration ----------------------------------------------------------- */

static sdb_status change(const struct bridge_scope *scope, void *context)
{
    struct queue_call *q = context;
    sdb_txn *txn = scope->txn;
    sdb_db *db = scope->db;

    switch (q->change) {
    case CHANGE_ACK: return sdb_mq_ack(db, txn, q->queue, q->receipt);
    case CHANGE_NACK: return sdb_mq_nack(db, txn, q->queue, q->receipt, q->number, q->error);
    case CHANGE_REJECT: return sdb_mq_reject(db, txn, q->queue, q->receipt, q->error);
    case CHANGE_EXTEND: return sdb_mq_extend(db, txn, q->queue, q->receipt, q->number);
    case CHANGE_REDRIVE: return sdb_mq_redrive(db, txn, q->queue, 0, q->number, &q->result);
    case CHANGE_PURGE: return sdb_mq_purge(db, txn, q->queue, q->number ? SDB_MQ_DEAD_ONLY : 0);
    default: return sdb_mq_drop(db, txn, q->queue);
    }
}

static PyObject *queue_change(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct queue_call q = {0};

    if (!PyArg_ParseTuple(args, "O&siK|sz", as_connection, &q.connection, &q.queue, &q.change,
                          &q.number, &q.receipt, &q.error) ||
        !call_queue(&q, BRIDGE_WRITE_TXN, change))
        return NULL;
    return PyLong_FromUnsignedLongLong(q.result);
}

static sdb_status keep_counts(void *out_info, const sdb_mq_info *info)
{
    *(sdb_mq_info *)out_info = *info;
    return SDB_OK;
}

static sdb_status count_messages(const struct bridge_scope *scope, void *context)
{
    struct queue_call *q = context;

    return sdb_mq_list(scope->db, scope->txn, q->queue, keep_counts, &q->info);
}

static PyObject *queue_stats(PyObject *Py_UNUSED(self), PyObject *args)
{
    struct queue_call q = {0};

    if (!PyArg_ParseTuple(args, "O&s", as_connection, &q.connection, &q.queue) ||
        !call_queue(&q, BRIDGE_READ, count_messages))
        return NULL;
    return Py_BuildValue("KKKKN", q.info.ready, q.info.delayed, q.info.leased, q.info.dead,
                         PyBool_FromLong(q.info.is_estimate));
}

PyMethodDef queue_functions[] = {
    {"queue_create", queue_create, METH_VARARGS, NULL},
    {"queue_send", queue_send, METH_VARARGS, NULL},
    {"queue_receive", queue_receive, METH_VARARGS, NULL},
    {"queue_peek", queue_peek, METH_VARARGS, NULL},
    {"queue_change", queue_change, METH_VARARGS, NULL},
    {"queue_stats", queue_stats, METH_VARARGS, NULL},
    {0},
};
