/* SPDX-License-Identifier: Apache-2.0 */
/*
 * register_users.c: all clients read and overwrite a few keys, mostly without a transaction.
 *
 * The checker of tests/histories judges whether the history of each key is linearizable. An
 * operation counts as complete only once it is durable, since a crash can still undo it.
 */
#include <string.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/histories/linearizability.h"

/* A key is retired after a few operations, which bounds the checker's search. */
enum { HOT_KEYS = 2, OPS_PER_KEY = 24, KEYS_MAX = 1024 };

struct register_model {
    struct wgl_op ops[KEYS_MAX][OPS_PER_KEY + 1];
    uint32_t counts[KEYS_MAX], hot[HOT_KEYS], key_count, last_value;
};

struct access {
    struct client *client;
    sdb_keyspace *keyspace;
    sdb_slice key;
    struct wgl_op *op;
};

/* Makes `op` say nothing, as if it had not been called. */
static void cancel(struct wgl_op *op)
{
    op->call = 0;
}

static uint32_t value_of(sdb_status status, sdb_slice bytes)
{
    uint32_t value = LIN_NIL;

    if (status != SDB_OK) return value;
    if (bytes.size != sizeof value) sim_fail("a register has %zu bytes", bytes.size);
    memcpy(&value, bytes.data, sizeof value);
    return value;
}

static void finish_write(const struct access *a, sdb_status status)
{
    const uint64_t ended = next_moment();

    if (status != SDB_OK && !is_in_doubt(status)) cancel(a->op);
    if (status == SDB_OK && (!may_lose_commits() || SUCCEEDS(a->client, sdb_sync(a->client->db))))
        a->op->ret = ended;
}

static void read_register(const struct access *a)
{
    const uint64_t began = a->op->call;
    uint8_t bytes[8];
    size_t size = 0;

    cancel(a->op);
    const sdb_status status =
        READ(a->client, sdb_get_copy(a->keyspace, a->key, bytes, sizeof bytes, &size));
    const uint64_t ended = next_moment();

    if (status < 0 || !SUCCEEDS(a->client, sdb_sync(a->client->db))) return;
    /* A local read of a copy has no place in real time. */
    *a->op = (struct wgl_op){reads_may_lag ? 1 : began, ended, LIN_READ,
                             .out = value_of(status, slice_of(bytes, size)), .pure = true};
}

static void write_register(const struct access *a, uint32_t value)
{
    a->op->f = LIN_WRITE;
    a->op->a = value;
    finish_write(a, value == LIN_NIL ? CALL(a->client, sdb_del(NULL, a->keyspace, a->key))
                                     : CALL(a->client, sdb_put(NULL, a->keyspace, a->key,
                                                               slice_of(&value, sizeof value))));
}

static void swap_register(const struct access *a, uint32_t value)
{
    const uint64_t began = a->op->call;
    sdb_slice old = {0};
    sdb_txn *txn;

    cancel(a->op);
    if (!SUCCEEDS(a->client, sdb_txn_begin(a->client->db, SDB_TXN_WRITE, &txn))) return;
    const sdb_status status = CALL(a->client, sdb_get(txn, a->keyspace, a->key, &old));
    const uint32_t from = value_of(status, old);

    if (status < 0 ||
        !SUCCEEDS(a->client, sdb_put(txn, a->keyspace, a->key, slice_of(&value, sizeof value)))) {
        sdb_txn_abort(txn);
        return;
    }
    *a->op = (struct wgl_op){began, WGL_PENDS, LIN_CAS, from, .b = value};
    finish_write(a, CALL(a->client, sdb_txn_commit(txn)));
}

static void use_register(struct worker *worker)
{
    struct register_model *model = worker->model;
    struct access a = {worker->client, .keyspace = find_keyspace(worker->client, "registers")};
    uint32_t *hot = &model->hot[sim_below(HOT_KEYS)];

    if (model->counts[*hot] == OPS_PER_KEY && model->key_count < KEYS_MAX)
        *hot = model->key_count++;
    const uint32_t key = *hot;

    if (!a.keyspace || model->counts[key] == OPS_PER_KEY) return;
    a.key = slice_of(&key, sizeof key);
    a.op = &model->ops[key][model->counts[key]++];
    *a.op = (struct wgl_op){next_moment(), .ret = WGL_PENDS};
    if (sim_one_in(2)) read_register(&a);
    else if (sim_one_in(3)) swap_register(&a, ++model->last_value);
    else write_register(&a, sim_one_in(5) ? LIN_NIL : ++model->last_value);
}

static void judge_registers(void *context, struct client *client)
{
    struct register_model *model = context;
    const struct wgl_model rules = lin_register(LIN_ETCD);
    sdb_keyspace *keyspace = find_keyspace(client, "registers");

    for (uint32_t key = 0; key < model->key_count; key++) {
        struct wgl_op *ops = model->ops[key], *last = &ops[model->counts[key]];
        struct wgl_report report;
        size_t count = 0;

        last->call = next_moment();
        read_register(&(struct access){client, keyspace, slice_of(&key, sizeof key), last});
        if (!last->call) sim_fail("a register cannot be read: %s", sdb_errmsg());
        for (const struct wgl_op *op = ops; op <= last; op++)
            if (op->call) ops[count++] = *op;
        if (wgl_check(&rules, ops, count, &(struct wgl_limits){0}, &report) == WGL_LINEARIZABLE)
            continue;
        for (size_t i = 0; i < count; i++)
            sim_trace("operation %zu: from %ld to %ld, kind %u, values %d, %d, %d", i,
                      (long)ops[i].call, (long)ops[i].ret, ops[i].f, (int)ops[i].a, (int)ops[i].b,
                      (int)ops[i].out);
        sim_fail("the history of register %u is not linearizable at operation %zu", key,
                 report.stuck);
    }
    sim_count("judged histories");
}

static void *create_registers(struct client *client)
{
    struct register_model *model = sim_allocate(sizeof *model);

    for (; model->key_count < HOT_KEYS; model->key_count++)
        model->hot[model->key_count] = model->key_count;
    create_keyspace(client, "registers");
    return model;
}

static bool is_chosen(void)
{
    return sim_flag("registers", 35);
}

const struct activity register_users = {
    "register_users", 1, 2, .writes = true, .needs_writable = true, .is_chosen = is_chosen,
    .create = create_registers, .step = use_register, .conclude = judge_registers};
