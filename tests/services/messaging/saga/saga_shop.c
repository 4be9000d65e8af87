/* SPDX-License-Identifier: Apache-2.0 */
/* saga_shop.c: scripted steps, and a payment provider that checks its idempotency keys. */
#include "tests/services/messaging/saga/saga_shop.h"

#include "engine/base/bytes.h"
#include "engine/base/clock.h"

struct shop shop;

static struct shop_payment *payment_of(const char *id)
{
    return &shop.payments[strtoul(id, NULL, 10) % SHOP_ORDERS];
}

static sdb_slice effect_key(char key[32], const char *id, unsigned step)
{
    return (sdb_slice){key, (size_t)snprintf(key, 32, "%s/%u", id, step)};
}

static void call_provider(const sdb_saga_call *call, bool is_action)
{
    struct shop_payment *payment = payment_of(call->saga->id);

    if (!*payment->key) (void)snprintf(payment->key, sizeof payment->key, "%s", call->action_key);
    ck_assert_str_eq(payment->key, call->action_key);
    ck_assert(is_action == (strcmp(call->idempotency_key, call->action_key) == 0));
    ck_assert_msg(!is_action || !payment->is_refunded, "a charge follows its refund");
    payment->is_charged = is_action;
    payment->is_refunded = !is_action;
}

/* A local step is not idempotent, and writes even if it then fails. */
static sdb_status run_step(sdb_saga_call *call, bool is_action)
{
    const sdb_saga_info *saga = call->saga;
    const unsigned step = (unsigned)strcspn("ops", (char[]){*saga->steps[saga->step].name, 0});
    const char letter = ((const char *)saga->input.data)[step + (is_action ? 0 : SHOP_STEPS + 1)];
    const bool rejects = letter == 'r' || (letter == 'x' && call->attempt > 1);
    void (*const during)(sdb_saga_call *) = shop.during[step];
    sdb_status status = SDB_OK;
    uint8_t amount[8];
    char key[32];

    if (strcmp(saga->id, "0") == 0)
        shop.trace[strlen(shop.trace)] = (is_action ? "OPS" : "ops")[step];
    put_u64(amount, is_action ? 1 : UINT64_MAX);
    if (call->txn)
        status = sdb_merge(call->txn, shop.effects, SDB_MERGE_ADD, effect_key(key, saga->id, step),
                           (sdb_slice){amount, sizeof amount});
    else if (!rejects)
        call_provider(call, is_action);
    if (during) {
        shop.during[step] = NULL;
        during(call);
    }
    if (status != SDB_OK) return status;
    if (rejects) return sdb_saga_fail(SDB_CONSTRAINT, "declined");
    if (letter == 'u' || (letter != '.' && call->attempt == 1)) return SDB_PEER;
    return sdb_saga_set_result(call, kv_slice(call->idempotency_key));
}

static sdb_status act(sdb_saga_call *call)
{
    return run_step(call, true);
}

static sdb_status compensate(sdb_saga_call *call)
{
    const sdb_saga_step_info *step = &call->saga->steps[call->saga->step];

    ck_assert(kv_is(step->result, step->state == SDB_SAGA_STEP_DONE ? call->action_key : ""));
    return run_step(call, false);
}

void shop_init(void)
{
    static const char *const names[] = {"order", "payment", "stock"};

    shop = (struct shop){.io = kv_disk(1), .options = kv_options(4096)};
    kv_clock_ms = sdb__clock_unix_ms(); /* recovery expires values by the real clock */
    shop.types[0] = (sdb_saga_type){sizeof *shop.types, "checkout", shop.steps, .step_count = 3};
    for (int i = 0; i < SHOP_STEPS; i++) {
        shop.steps[i] = (sdb_saga_step){names[i], act, compensate, .is_external = i == 1,
                                        .timeout_ms = SHOP_TIMEOUT_MS, .attempts = 3,
                                        .compensation_attempts = 2};
        shop.types[i + 1] =
            (sdb_saga_type){sizeof *shop.types, names[i], &shop.steps[i], .step_count = 1};
    }
    shop.types[1].start_on = "placed";
    shop.types[1].completed_event = shop.types[2].start_on = "created";
    shop.types[2].completed_event = shop.types[3].start_on = "paid";
    shop.types[3].compensated_event = shop.types[2].abort_on = "unavailable";
    shop.types[2].compensated_event = shop.types[1].abort_on = "unpaid";
}

sdb_saga_runner *shop_runner(void)
{
    const sdb_saga_runner_options options = {sizeof options, shop.types, .type_count = SHOP_TYPES};
    sdb_saga_runner *runner;

    OK(sdb_saga_runner_open(shop.db, &options, &runner));
    return runner;
}

void shop_define(void)
{
    for (int i = 0; i < SHOP_TYPES; i++) OK(sdb_saga_define(shop.db, NULL, &shop.types[i]));
}

void shop_attach(void)
{
    shop.effects = kv_keyspace(shop.db, "effects");
    shop_define();
    shop.runner = shop_runner();
}

void shop_open(void)
{
    shop.db = kv_open(shop.io, &shop.options);
    sdb__db_set_clock(shop.db, kv_tell_time);
    shop_attach();
}

void shop_close(void)
{
    sdb_saga_runner_close(shop.runner);
    (void)!sdb_close(shop.db); /* it fails after a crash */
}

void shop_done(void)
{
    shop_close();
    sdb__io_free(shop.io);
}

sdb_status shop_run(sdb_saga_runner *runner)
{
    sdb_status status = SDB_OK;

    for (int turns = 0; status == SDB_OK || status == SDB_TIMEOUT; turns++) {
        ck_assert_int_lt(turns, 10000);
        if (status == SDB_TIMEOUT) kv_clock_ms += SHOP_TIMEOUT_MS;
        status = sdb_saga_run(runner, 0);
    }
    return status;
}

sdb_saga_state shop_state(const char *type, const char *id)
{
    sdb_saga_info *saga;
    const sdb_status status = sdb_saga_get(shop.db, NULL, type, id, &saga);
    sdb_saga_state state;

    if (status == SDB_NOTFOUND) return SDB_SAGA_ANY;
    OK(status);
    state = saga->state;
    sdb_saga_free(saga);
    return state;
}

const char *shop_effects(const char *id)
{
    static char counts[SHOP_STEPS + 1];

    for (unsigned step = 0; step < SHOP_STEPS; step++) {
        uint8_t count[8] = {0};
        char key[32];
        size_t size;

        ck_assert(sdb_get_copy(shop.effects, effect_key(key, id, step), count, 8, &size) >= SDB_OK);
        counts[step] = (char)('0' + (step == 1 ? payment_of(id)->is_charged : count[0]));
    }
    return counts;
}

struct event_trace {
    const char *id;
    uint64_t position;
    char topics[256];
};

static int trace_event(void *context, const sdb_saga_event *event)
{
    struct event_trace *trace = context;
    const size_t size = strlen(trace->topics);

    ck_assert_uint_eq(event->position, ++trace->position);
    if (strcmp(event->id, trace->id) == 0)
        (void)snprintf(trace->topics + size, sizeof trace->topics - size, "%s ", event->topic);
    return 0;
}

const char *shop_events(const char *id)
{
    static struct event_trace trace;

    trace = (struct event_trace){.id = id};
    OK(sdb_saga_events(shop.db, 0, trace_event, &trace));
    return trace.topics;
}
