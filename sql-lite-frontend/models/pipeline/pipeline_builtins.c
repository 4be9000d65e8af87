/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pipeline_builtins.c: the SQL functions that generated pipeline queries call.
 *
 * The first argument of each is a pointer to its stage, so they cannot be called from other SQL.
 * The second is a row, and the third, if any, the variables of the enclosing $lookup.
 */
#include "index/document/value/doc_key.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/models/pipeline/pipeline_graph.h"
#include "sql-lite-frontend/models/pipeline/pipeline_query.h"

struct stage_call {
    const struct doc_stage *stage;
    struct doc_host host;
    struct doc_env env;
};

static sdb_status begin_call(struct stage_call *s, const struct call *call,
                             const struct value *const *args, unsigned count)
{
    struct doc_stage *stage = pointer_of(args[0]);

    if (!stage || args[1]->type != VALUE_BLOB)
        return FAIL(SDB_INVALID, "%s() is for internal use", call->function->name);
    s->stage = stage;
    s->host = sdb__doc_host(call->run);
    s->env = (struct doc_env){.arena = stage->scratch, .host = &s->host, .root = args[1]->data};
    if (count > 2 && args[2]->type == VALUE_BLOB) s->env.variables = args[2]->data;
    memcpy(&s->env.meta, s->env.root + doc_size(s->env.root), sizeof s->env.meta);
    sdb__arena_reset(stage->scratch);
    return SDB_OK;
}

/* A batch holds many results, which count towards the memory budget. */
static sdb_status return_row(const struct call *call, const struct stage_call *s, doc_ref document,
                             struct value *out)
{
    *out = value_null();
    TRY(s->env.status);
    if (call->arena->used_bytes > DOC_SIZE_MAX)
        TRY(s->host.poll(s->host.context, call->arena->used_bytes));
    return document ? sdb__doc_row(call->arena, document, &s->env.meta, out) : SDB_OK;
}

static sdb_status call_map(const struct call *call, const struct value *const *args, unsigned count,
                           struct value *out)
{
    struct stage_call s;

    TRY(begin_call(&s, call, args, count));
    return return_row(call, &s, sdb__doc_map(s.stage, s.env.root, &s.env), out);
}

/* The key of $sort, $group or a partition. A missing group key is null. */
static sdb_status call_key(const struct call *call, const struct value *const *args, unsigned count,
                           struct value *out)
{
    struct stage_call s;
    struct doc_builder key = {.max_size = DOC_KEY_BYTES_MAX};

    TRY(begin_call(&s, call, args, count));
    key.arena = s.env.arena;
    if (s.stage->kind == STAGE_SORT) {
        sdb__doc_shared_order_key(&s.stage->order, &s.env, &key);
    } else if (s.stage->kind == STAGE_GROUP) {
        sdb__doc_group_key(s.stage->group.key, &s.env, &key);
    } else {
        const doc_ref v = sdb__doc_eval(s.stage->partition.key, &s.env);

        if (doc_is_array(v)) return FAIL(SDB_INVALID, "partitionBy cannot be an array");
        sdb__doc_add_sort_key(&key, v ? v : sdb__doc_null);
    }
    TRY(s.env.status);
    TRY(key.status);
    *out = value_blob(key.data, key.size);
    return sdb__value_keep(call->arena, out);
}

/* ---- aggregates --------------------------------------------------------------------------- */

struct group_state {
    const struct doc_stage *stage;
    struct doc_accumulator *accumulators;
};

static sdb_status begin_group(struct group_state *state, const struct call *call,
                              const struct doc_stage *stage)
{
    const size_t size = (stage->kind == STAGE_GROUP ? stage->group.count : 1) *
                        sizeof *state->accumulators;

    if (state->stage) return SDB_OK;
    state->accumulators = sdb__arena_alloc(call->arena, size);
    if (!state->accumulators) return FAIL(SDB_NOMEM, "out of memory in a pipeline");
    memset(state->accumulators, 0, size);
    state->stage = stage;
    return SDB_OK;
}

/* For $group, and for the array of documents that a $lookup finds. */
static sdb_status step_group(const struct call *call, void *self, const struct value *const *args,
                             unsigned count)
{
    struct group_state *state = self;
    struct stage_call s;

    TRY(begin_call(&s, call, args, count));
    TRY(begin_group(state, call, s.stage));
    if (s.stage->kind == STAGE_GROUP)
        sdb__doc_group_add(s.stage, state->accumulators, call->arena, &s.env);
    else
        sdb__doc_accumulate(state->accumulators, ACC_PUSH, s.env.root, call->arena, &s.env);
    return s.env.status;
}

static sdb_status finish_group(const struct call *call, void *self, struct value *out)
{
    const struct group_state *state = self;
    struct stage_call s = {.stage = state->stage, .host = sdb__doc_host(call->run)};

    *out = value_null();
    if (!s.stage) return SDB_OK;
    s.env = (struct doc_env){.arena = s.stage->scratch, .host = &s.host};
    sdb__arena_reset(s.env.arena);
    return return_row(call, &s, s.stage->kind == STAGE_GROUP
                                    ? sdb__doc_group_result(s.stage, state->accumulators, &s.env)
                                    : sdb__doc_accumulated(state->accumulators, ACC_PUSH, &s.env),
                      out);
}

/* All rows of a partition. The result is a blob of rows too, which sdb_doc_unwind splits. */
struct partition_state {
    const struct doc_stage *stage;
    struct grown rows;
    struct kept_value variables;
    size_t count;
};

static sdb_status step_partition(const struct call *call, void *self,
                                 const struct value *const *args, unsigned count)
{
    struct partition_state *state = self;
    struct stage_call s;

    TRY(begin_call(&s, call, args, count));
    if (!state->count++) TRY(sdb__kept_value_set(call, &state->variables, args[2]));
    state->stage = s.stage;
    TRY(sdb__grown_add(call, &state->rows, args[1]->data, args[1]->size));
    return state->rows.size > DOC_SIZE_MAX ? s.host.poll(s.host.context, state->rows.size) : SDB_OK;
}

static sdb_status finish_partition(const struct call *call, void *self, struct value *out)
{
    const struct partition_state *state = self;
    const struct doc_host host = sdb__doc_host(call->run);
    struct doc_builder results = {.max_size = DOC_PARTITION_BYTES_MAX};
    struct doc_env env = {.host = &host};
    doc_ref *rows, at = state->rows.data;

    *out = value_null();
    if (!state->stage) return SDB_OK;
    results.arena = env.arena = state->stage->scratch;
    if (state->variables.value.type == VALUE_BLOB) env.variables = state->variables.value.data;
    sdb__arena_reset(env.arena);
    rows = (doc_ref *)sdb__arena_alloc(env.arena, state->count * sizeof *rows);
    if (!rows) return FAIL(SDB_NOMEM, "out of memory in a pipeline");
    for (size_t i = 0; i < state->count; i++, at += doc_size(at) + sizeof(struct doc_meta))
        rows[i] = at;
    state->stage->partition.run(state->stage->partition.plan, rows, state->count, &results, &env);
    TRY(env.status);
    TRY(results.status);
    *out = value_blob(results.data, results.size);
    return sdb__value_keep(call->arena, out);
}

/* ---- $lookup ------------------------------------------------------------------------------ */

/* With two arguments, the values to join on; with three, the variables. */
static sdb_status call_lookup_input(const struct call *call, const struct value *const *args,
                                    unsigned count, struct value *out)
{
    struct stage_call s;
    doc_ref v;

    TRY(begin_call(&s, call, args, count));
    v = count == 2 ? sdb__doc_lookup_values(s.stage, &s.env)
                   : sdb__doc_lookup_variables(s.stage, &s.env);
    TRY(s.env.status);
    *out = value_blob(v, doc_size(v));
    return sdb__value_keep(call->arena, out);
}

/* The third argument is the array that was found, or NULL. */
static sdb_status call_join(const struct call *call, const struct value *const *args,
                            unsigned count, struct value *out)
{
    struct stage_call s;

    (void)count;
    TRY(begin_call(&s, call, args, 2));
    return return_row(call, &s,
                      sdb__doc_lookup_result(s.stage, args[2]->type == VALUE_BLOB
                                                          ? args[2]->data : sdb__doc_empty_array,
                                             &s.env),
                      out);
}

/* The fourth argument identifies the execution. */
static sdb_status call_graph(const struct call *call, const struct value *const *args,
                             unsigned count, struct value *out)
{
    struct stage_call s;

    TRY(begin_call(&s, call, args, count));
    return return_row(call, &s,
                      sdb__graph_lookup_run(pointer_of(args[0]), call->run, args[3]->i, &s.env),
                      out);
}

static const struct method *const pipeline_methods[] = {
    &sdb__doc_unwind_method, &sdb__doc_keys_method, &sdb__doc_aggregate_method, NULL};

/* They are impure so that the planner neither repeats a call nor moves it to another thread. */
static const struct function pipeline_functions[] = {
    {"sdb_doc_map", 3, 3, IMPURE, .scalar = call_map},
    {"sdb_doc_key", 3, 3, IMPURE, .scalar = call_key},
    {"sdb_doc_values", 2, 2, IMPURE, .scalar = call_lookup_input},
    {"sdb_doc_variables", 3, 3, IMPURE, .scalar = call_lookup_input},
    {"sdb_doc_join", 3, 3, IMPURE, .scalar = call_join},
    {"sdb_doc_graph", 4, 4, IMPURE, .scalar = call_graph},
    {"sdb_doc_partition", 3, 3, IMPURE, NULL, step_partition, finish_partition,
     .state = sizeof(struct partition_state)},
    {"sdb_doc_group", 3, 3, IMPURE, NULL, step_group, finish_group,
     .state = sizeof(struct group_state)},
    {"sdb_doc_array", 2, 2, IMPURE, NULL, step_group, finish_group,
     .state = sizeof(struct group_state)},
    {.name = NULL}};

const struct sql_feature sdb__feature_pipeline = {
    .methods = pipeline_methods,
    .functions = pipeline_functions,
};
