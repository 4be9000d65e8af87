/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_own.c: functions that a program defines (sdb/function.h).
 *
 * Idea: to the planner they are functions like others; what it calls are those below, which hand
 *   the call on with its arguments in a struct of the public interface.
 * Invariants: I1 a group that a function was told of is finished once, whatever becomes of the
 *   statement: `drop` does it for those that were not asked for.
 *   I2 nothing runs while a function is replaced, and what was planned before is planned anew: so
 *   it is changed in its place, and what still points to it finds one.
 */
#include "sql-lite-frontend/exec/own.h"

#include <stddef.h>
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/expr/run_meter.h"

/* ---- what the engine calls ---------------------------------------------------------------- */

static INLINE sdb_status run_own(struct sdb_call *call, sdb_call_fn fn)
{
    sdb_status status;

    call->call->run->sql->effects += call->call->function->purity == IMPURE;
    status = fn(call);
    if (status > 0)
        return FAIL(SDB_INVALID, "%s() returned %s; it must return SDB_OK or an error",
                    own_of(call->call)->name, sdb_status_name(status));
    return status != SDB_OK ? status : call->status;
}

static sdb_status own_each(const struct call *call, const struct value *const *args, unsigned count,
                           struct value *out)
{
    struct sdb_call own = {.call = call, .args = args, .count = count};
    sdb_status status = run_own(&own, own_of(call)->each);

    *out = own.out;
    return status;
}

static sdb_status own_step(const struct call *call, void *state, const struct value *const *args,
                           unsigned count)
{
    struct sdb_call own = {.call = call, .state = state, .args = args, .count = count};

    own.state->begun = true;
    own.state->steps++;
    return run_own(&own, own_of(call)->step);
}

static sdb_status own_inverse(const struct call *call, void *state, const struct value *const *args,
                              unsigned count)
{
    struct sdb_call own = {.call = call, .state = state, .args = args, .count = count};

    return run_own(&own, own_of(call)->inverse);
}

static sdb_status own_finish(const struct call *call, void *state, struct value *out)
{
    struct sdb_call own = {.call = call, .state = state};
    sdb_status status;

    own.state->finished = true;
    status = run_own(&own, own_of(call)->finish);
    *out = own.out;
    return status;
}

static sdb_status own_value(const struct call *call, void *state, struct value *out)
{
    struct sdb_call own = {.call = call, .state = state};
    sdb_status status = run_own(&own, own_of(call)->value);

    *out = own.out;
    return status;
}

static void own_drop(const struct call *call, void *state)
{
    const struct own_state *own = state;
    struct value ignored;

    if (own->begun && !own->finished) ASIDE(own_finish(call, state, &ignored));
}

/* ---- definitions -------------------------------------------------------------------------- */

static void done(const sdb_function *own)
{
    if (own->done) own->done(own->context);
}

void sdb__functions_free(struct sdb_sql *sql)
{
    while (sql->functions) {
        struct own_function *f = sql->functions;

        sql->functions = f->next;
        if (!f->removed) done(&f->own);
        sdb__mem_free(sql->allocator, (char *)f->own.columns);
        sdb__mem_free(sql->allocator, (char *)f->own.name);
        sdb__mem_free(sql->allocator, f);
    }
}

static bool is_removal(const sdb_function *f)
{
    return !f->each && !f->step && !f->rows;
}

/* What a definition takes the place of, in use or removed; NULL: it is the first. */
static struct own_function *find_own(const struct sdb_sql *sql, const sdb_function *function)
{
    struct own_function *f = sql->functions;

    while (f && (f->own.args != function->args ||
                 sdb__name_compare(f->own.name, function->name) != 0))
        f = f->next;
    return f;
}

static sdb_status judge(const struct sdb_sql *sql, const sdb_function *f)
{
    const struct own_function *there;

    TRY(session_check_process(sql));
    if (!f->name || !*f->name || f->args < SDB_ARGS_ANY || f->args > ARGS_MOST)
        return FAIL(SDB_INVALID,
                    "sdb_sql_define: a function must have a name and 0 to %d arguments",
                    ARGS_MOST);
    if (f->rows && (f->each || f->step || !f->columns == !f->head))
        return FAIL(SDB_INVALID, "sdb_sql_define: table-valued function %s() must set exactly one "
                    "of 'columns' and 'head', and neither 'each' nor 'step'", f->name);
    if ((f->each && f->step) || (!f->step != !f->finish && !f->rows) ||
        ((f->value || f->inverse) && !f->step) || (f->inverse && !f->value))
        return FAIL(SDB_INVALID, "sdb_sql_define: %s() must set either 'each' or both 'step' and "
                    "'finish'; 'value' requires 'step', and 'inverse' requires 'value'", f->name);
    there = find_own(sql, f); /* a statement may be using it */
    for (const struct sdb_stmt *s = sql->stmts; s; s = s->next)
        if (there && (sql->running || (s->state == STMT_ROWS && !there->removed)))
            return FAIL(SDB_BUSY, "unable to delete/modify user-function due to active statements; "
                        "finish or reset them before defining %s()", f->name);
    return SDB_OK;
}

/* Finds the one that a definition takes the place of, or makes a place. NULL: no memory. */
static struct own_function *place_for(struct sdb_sql *sql, const sdb_function *function)
{
    struct own_function *f = find_own(sql, function);

    if (f) return f;
    f = sdb__mem_zalloc(sql->allocator, 1, sizeof *f);
    if (!f) return NULL;
    f->own.name = sdb__mem_strdup(sql->allocator, function->name);
    if (!f->own.name) {
        sdb__mem_free(sql->allocator, f);
        return NULL;
    }
    f->removed = true;
    f->sql = sql;
    f->next = sql->functions;
    sql->functions = f;
    return f;
}

static struct function describe(const sdb_function *f)
{
    bool pure = f->flags & SDB_FUNCTION_PURE;

    return (struct function){
        .name = f->name,
        .least = (int16_t)(f->args == SDB_ARGS_ANY ? 0 : f->args),
        .most = (int16_t)(f->args == SDB_ARGS_ANY ? ARGS_MOST : f->args),
        .purity = (uint8_t)(pure ? PURE_IN_RUN : IMPURE),
        .scalar = f->each ? own_each : NULL,
        .step = f->step ? own_step : NULL,
        .finish = f->step ? own_finish : NULL,
        .value = f->value ? own_value : NULL,
        .inverse = f->inverse ? own_inverse : NULL,
        .drop = f->step ? own_drop : NULL,
        .state = f->step ? sizeof(struct own_state) : 0,
        .is_user_defined = true,
    };
}

sdb_status sdb_sql_define(sdb_sql *sql, const sdb_function *function)
{
    struct own_function *f = NULL;
    sdb_function own = {0};
    char *columns = NULL;
    sdb_status status;
    const char *name;

    if (!sql || !function || function->size < offsetof(sdb_function, rows))
        return FAIL(SDB_INVALID,
                    "sdb_sql_define: an argument is NULL or the 'size' field is not set");
    memcpy(&own, function, function->size < sizeof own ? function->size : sizeof own);
    function = &own;
    status = judge(sql, function);
    if (status == SDB_OK) {
        f = place_for(sql, function);
        if (f && function->columns) columns = sdb__mem_strdup(sql->allocator, function->columns);
        if (!f || (function->columns && !columns)) status = SDB_NOMEM;
    }
    if (status != SDB_OK) {
        done(function);
        return status;
    }
    if (!f->removed) done(&f->own);
    for (unsigned i = 0; i < sql->collations.count; i++) sql->collations.items[i].function = NULL;
    name = f->own.name;
    sdb__mem_free(sql->allocator, (char *)f->own.columns);
    f->own = *function;
    f->own.name = name;
    f->own.columns = columns;
    if (own.flags & SDB_FUNCTION_SIDE_EFFECTS)
        f->own.flags &= ~(unsigned)(SDB_FUNCTION_PURE | SDB_FUNCTION_INNOCUOUS);
    f->function = describe(&f->own);
    f->removed = is_removal(function);
    if (f->removed) done(function);
    session_expire_plans(sql); /* what was planned before had another one */
    return SDB_OK;
}

/* ---- what a function calls ---------------------------------------------------------------- */

void *sdb_call_context(const sdb_call *call)
{
    return own_of(call->call)->context;
}

sdb_sql *sdb_call_sql(const sdb_call *call)
{
    return call->call->run->sql;
}

void *sdb_call_state(sdb_call *call, size_t size)
{
    struct own_state *state = call->state;

    if (!state) return NULL;
    if (!state->memory && size) {
        state->memory = sdb__arena_alloc(call->call->arena, size);
        if (state->memory) memset(state->memory, 0, size);
    }
    return state->memory;
}

sdb_status sdb_call_check(const sdb_call *call)
{
    return call->call->run ? sdb__run_poll(call->call->run) : SDB_OK;
}

uint64_t sdb_call_steps(const sdb_call *call)
{
    return call->state ? call->state->steps : 0;
}

unsigned sdb_call_args(const sdb_call *call)
{
    return call->count;
}

static const struct value *arg_at(const sdb_call *call, unsigned arg)
{
    static const struct value nothing = {.type = VALUE_NULL};

    return arg < call->count ? call->args[arg] : &nothing;
}

sdb_type sdb_arg_type(const sdb_call *call, unsigned arg)
{
    return (sdb_type)arg_at(call, arg)->type;
}

int64_t sdb_arg_int(const sdb_call *call, unsigned arg)
{
    const struct value *value = arg_at(call, arg);

    return value->type == VALUE_INT ? value->i : sdb__value_integer(value);
}

double sdb_arg_real(const sdb_call *call, unsigned arg)
{
    return sdb__value_double(arg_at(call, arg));
}

sdb_slice sdb_arg_text(sdb_call *call, unsigned arg)
{
    return sdb__value_slice(call->call->arena, arg_at(call, arg));
}

static INLINE void give(sdb_call *call, struct value value)
{
    call->out = value;
    if (call->giving) sdb__own_take(call, &call->out);
}

static void give_bytes(sdb_call *call, struct value value, size_t size)
{
    struct arena *arena = call->giving ? &call->giving->texts : call->call->arena;
    const sdb_status judged = run_judge_size(call->call->run, size);
    const sdb_status status = judged == SDB_OK ? sdb__value_keep(arena, &value) : judged;

    if (call->status == SDB_OK || judged != SDB_OK) call->status = status;
    give(call, status == SDB_OK ? value : value_null());
}

void sdb_give_null(sdb_call *call)
{
    give(call, value_null());
}

void sdb_give_int(sdb_call *call, int64_t value)
{
    give(call, value_int(value));
}

void sdb_give_real(sdb_call *call, double value)
{
    give(call, value_real(value));
}

void sdb_give_text(sdb_call *call, const char *text, size_t size)
{
    give_bytes(call, value_text(text, size), size);
}

void sdb_give_blob(sdb_call *call, const void *data, size_t size)
{
    give_bytes(call, value_blob(data, size), size);
}

sdb_status sdb_call_fail(sdb_call *call, sdb_status status, const char *sentence)
{
    (void)call;
    return FAIL(status, "%s", sentence);
}
