/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_accumulators.c: plans a hash aggregation, with an accumulator for each call.
 *
 * A call that needs the distinct values of its argument, such as count(DISTINCT x) or mode(x), gets
 * a channel of its own. Its source is a second grouping, by the keys and that argument.
 */
#include <math.h>
#include <string.h>

#include "sql-lite-frontend/ops/function_accumulators.h"
#include "sql-lite-frontend/func/analytics/moments.h"
#include "sql-lite-frontend/plan/select/plan_group.h"
#include "sql-lite-frontend/resolve/resolve.h"

struct aggregate_planner {
    struct planner *planner;
    struct hash_aggregation *aggregation;
    const struct expr **calls; /* by input; NULL without expressions */
};

static bool is_builtin(const struct aggregate *f, const char *name)
{
    bool exists;

    return strcmp(f->function->name, name) == 0 &&
           f->function == sdb__function_find(NULL, name, f->arg_count, &exists);
}

/* NULL: the function has no accumulator of its own. */
static const struct accumulator_kind *own_kind(const struct aggregate *f)
{
    static const struct {
        const char *name;
        unsigned arg_count;
        const struct accumulator_kind *kind;
    } kinds[] = {{"count", 0, &sdb__accumulate_rows},
                 {"count", 1, &sdb__accumulate_count},
                 {"sum", 1, &sdb__accumulate_sum},
                 {"total", 1, &sdb__accumulate_total},
                 {"avg", 1, &sdb__accumulate_avg},
                 {"decimal_sum", 1, &sdb__accumulate_decimal_sum},
                 {"min", 1, &sdb__accumulate_min},
                 {"max", 1, &sdb__accumulate_max},
                 {"arg_min", 2, &sdb__accumulate_arg_min},
                 {"min_by", 2, &sdb__accumulate_arg_min},
                 {"arg_max", 2, &sdb__accumulate_arg_max},
                 {"max_by", 2, &sdb__accumulate_arg_max},
                 {"first", 1, &sdb__accumulate_first},
                 {"last", 1, &sdb__accumulate_last},
                 {"any_value", 1, &sdb__accumulate_any_value},
                 {"mode", 1, &sdb__accumulate_mode}};

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (f->arg_count == kinds[i].arg_count && is_builtin(f, kinds[i].name))
            return kinds[i].kind;
    return NULL;
}

static bool is_extreme(const struct accumulator_kind *kind)
{
    return kind == &sdb__accumulate_min || kind == &sdb__accumulate_max;
}

static bool is_sum(const struct accumulator_kind *kind)
{
    return kind == &sdb__accumulate_sum || kind == &sdb__accumulate_total ||
           kind == &sdb__accumulate_avg;
}

static bool is_additive(const struct accumulator_kind *kind)
{
    return is_sum(kind) || kind == &sdb__accumulate_count || kind == &sdb__accumulate_rows ||
           kind == &sdb__accumulate_decimal_sum;
}

/* Whether a call collects the rows of its group in memory. */
static bool collects_rows(const struct aggregate *f)
{
    return f->order_count || (f->distinct && !is_extreme(own_kind(f)) && !is_additive(own_kind(f)));
}

const char *sdb__hash_aggregation_obstacle(const struct grouping *by, bool is_serial)
{
    bool is_collated = false;

    for (unsigned i = 0; i < by->key_count; i++) is_collated |= collation_is_own(by->collations[i]);
    for (const struct aggregate *f = by->aggregates; f < by->aggregates + by->count; f++) {
        if (f->function->drop || (!is_serial && f->function->purity != PURE))
            return "a user-defined aggregate";
        /* Their row cannot be combined between threads, so all rows would have to be kept. */
        if (!is_serial && by->bare_count && is_extreme(own_kind(f)))
            return "bare columns with min or max";
        /* The groups of a serial table could not spill those rows. */
        if (is_serial && f->order_count) return "ORDER BY in a call";
        is_collated |= collation_is_own(f->collation);
        for (unsigned i = 0; i < f->order_count; i++)
            is_collated |= collation_is_own(f->orders[i].collation);
    }
    return is_collated ? "a user-defined collation" : NULL;
}

/* ---- accumulators that call the function -------------------------------------------------- */

/* False: it is no quantile, or its fraction is not a literal from 0 to 1. */
static bool describe_quantile(const struct expr *call, struct function_call *out)
{
    const struct aggregate *f = out->aggregate;
    struct value fraction = value_real(0.5);
    bool exists;

    if (f->arg_count == 2 && call && sdb__expr_is_literal(call->list.last->expr))
        fraction = sdb__expr_literal(call->list.last->expr);
    else if (f->arg_count != 1)
        return false;
    if (!value_is_number(&fraction)) return false;
    out->fraction = sdb__value_double(&fraction) / (is_builtin(f, "percentile") ? 100 : 1);
    if (is_builtin(f, "median") || is_builtin(f, "percentile") ||
        is_builtin(f, "percentile_cont")) {
        out->interpolate = sdb__function_find(NULL, "percentile_cont", 2, &exists);
    } else if (strcmp(f->function->name, "quantile_cont") == 0) {
        out->rule = is_builtin(f, "quantile_cont") ? QUANTILE_REAL : QUANTILE_DECIMAL;
        out->interpolate = f->function;
    } else if (is_builtin(f, "percentile_disc")) {
        out->rule = QUANTILE_REAL_LOWER;
    } else if (is_builtin(f, "quantile") || is_builtin(f, "quantile_disc")) {
        out->rule = QUANTILE_DISCRETE;
    } else {
        return false;
    }
    return !signbit(out->fraction) && out->fraction <= 1;
}

static bool plan_function(struct aggregate_planner *p, const struct expr *call,
                          const struct aggregate *f, struct accumulator *out)
{
    struct function_call *own = sdb__plan_alloc(p->planner, 1, sizeof *own);

    if (!own) return false;
    own->aggregate = f;
    if (f->distinct || f->order_count) {
        own->kind = sdb__accumulate_collected;
        p->aggregation->needs_order = true;
    } else if (f->function->merge == sdb__moments_merge) {
        own->kind = sdb__accumulate_moments;
        own->kind.required_args = f->arg_count;
    } else if (f->function->merge) {
        own->kind = sdb__accumulate_merged_steps;
    } else if (describe_quantile(call, own)) {
        own->kind = sdb__accumulate_quantile;
    } else {
        own->kind = sdb__accumulate_steps;
        p->aggregation->needs_order = true;
    }
    own->kind.size += (f->function->state + 7u) & ~7u;
    out->kind = &own->kind;
    out->detail = own;
    return true;
}

/* ---- columns, channels and inputs --------------------------------------------------------- */

/* `x` is the expression of `code`, or NULL. */
static unsigned add_column(struct hash_aggregation *a, const struct expr *x, struct code *code,
                           bool is_filter)
{
    const unsigned column = a->plan.channels->width++;

    a->exprs[column] = x;
    a->codes[column] = code;
    a->is_filter[column] = is_filter;
    return column;
}

static unsigned find_column(struct hash_aggregation *a, const struct expr *x, struct code *code,
                            bool is_filter)
{
    /* The keys of grouping sets become NULL, but not as arguments. */
    const unsigned first = a->plan.set_count ? a->plan.layout.key_count : 0;

    for (unsigned i = first; i < a->plan.channels->width; i++)
        if (a->is_filter[i] == is_filter &&
            (a->codes[i] == code || (x && sdb__expr_same(a->exprs[i], x))))
            return i;
    return add_column(a, x, code, is_filter);
}

/* Moves an input to a new channel, whose rows are the distinct pairs of a group and a value. */
static bool plan_source(struct aggregate_planner *p, struct group_input *input, unsigned *args)
{
    struct planner *planner = p->planner;
    struct group_plan *plan = &p->aggregation->plan;
    const unsigned keys = plan->layout.key_count;
    const unsigned is_mode = input->accumulator.kind == &sdb__accumulate_mode;
    struct group_plan *source = sdb__plan_alloc(planner, 1, sizeof *source);
    struct group_channel *channel = sdb__plan_alloc(planner, 1, sizeof *channel);
    struct group_input *count = sdb__plan_alloc(planner, 1, sizeof *count);
    unsigned *columns = sdb__plan_alloc(planner, keys + 1, sizeof *columns);
    uint8_t *collations = sdb__plan_alloc(planner, keys + 1, 1);

    if (planner->p->status != SDB_OK) return false;
    for (unsigned i = 0; i <= keys; i++) {
        columns[i] = i < keys ? i : args[0];
        collations[i] = i < keys ? plan->layout.collations[i] : input->accumulator.collation;
    }
    *count = (struct group_input){{.kind = &sdb__accumulate_rows}, .filter = NO_COLUMN};
    channel->width = keys + 1 + is_mode;
    *source = (struct group_plan){
        .layout = {keys + 1, channel->width, collations, is_mode * sdb__accumulate_rows.size,
                   false},
        .channels = channel, .inputs = count, .results = &count->accumulator, .channel_count = 1,
        .input_count = is_mode, .result_count = is_mode,
        .position_column = is_mode ? (int)keys + 1 : NO_COLUMN};
    input->channel = plan->channel_count++;
    input->arg_count = is_mode ? 3 : 1;
    plan->channels[input->channel] =
        (struct group_channel){keys + input->arg_count, source, columns, input->filter};
    input->filter = NO_COLUMN;
    for (unsigned i = 0; i < input->arg_count; i++) args[i] = keys + i;
    return true;
}

/* sum, total and avg of one argument share their state. */
static const struct group_input *find_shared_sum(const struct aggregate_planner *p,
                                                 const struct expr *call)
{
    const struct group_plan *plan = &p->aggregation->plan;

    for (unsigned i = 0; call && i < plan->input_count; i++)
        if (is_sum(plan->inputs[i].accumulator.kind) && p->calls[i]->distinct == call->distinct &&
            sdb__expr_same(p->calls[i]->list.first->expr, call->list.first->expr) &&
            sdb__expr_same(p->calls[i]->filter, call->filter))
            return &plan->inputs[i];
    return NULL;
}

static bool plan_call(struct aggregate_planner *p, const struct expr *call,
                      const struct aggregate *f, struct accumulator *out)
{
    struct group_plan *plan = &p->aggregation->plan;
    const struct accumulator_kind *kind = own_kind(f);
    const struct group_input *shared = NULL;
    struct group_input *input = &plan->inputs[plan->input_count];
    unsigned *args = sdb__plan_alloc(p->planner, f->arg_count + f->order_count + 2, sizeof *args);
    const struct item *arg = call ? call->list.first : NULL;

    if (collects_rows(f)) kind = NULL;
    if (is_sum(kind)) shared = find_shared_sum(p, call);
    *out = (struct accumulator){kind, f->collation, plan->layout.state_size, NULL};
    if (shared) out->offset = shared->accumulator.offset;
    if (shared) return true;
    if (!args || (!kind && !plan_function(p, call, f, out))) return false;
    p->aggregation->needs_order |= kind && !is_extreme(kind) && !is_additive(kind);
    p->calls[plan->input_count++] = call;
    plan->layout.state_size += out->kind->size;
    *input = (struct group_input){*out, 0, args, f->arg_count + f->order_count, NO_COLUMN};
    if (f->filter) /* before the guards that read it */
        input->filter =
            (int)find_column(p->aggregation, call ? call->filter : NULL, f->filter, true);
    for (unsigned i = 0; i < input->arg_count; i++, arg = arg ? arg->next : NULL)
        args[i] = find_column(p->aggregation, arg ? arg->expr : NULL, f->args[i], false);
    if (kind == &sdb__accumulate_mode || (f->distinct && f->arg_count && is_additive(kind)))
        return plan_source(p, input, args);
    return true;
}

/* The call whose row supplies the bare columns: the last min or max. NULL: the first row does. */
static const struct aggregate *followed_call(const struct grouping *by)
{
    for (unsigned i = by->count; by->bare_count && i--;)
        if (is_extreme(own_kind(&by->aggregates[i]))) return &by->aggregates[i];
    return NULL;
}

/* Makes the bare columns, which follow the keys in channel 0, results after those of the calls. */
static bool plan_extreme_row(struct aggregate_planner *p, const struct grouping *by,
                             const struct aggregate *f)
{
    struct group_plan *plan = &p->aggregation->plan;
    struct extreme_row *own = sdb__plan_alloc(p->planner, 1, sizeof *own);
    unsigned *args = sdb__plan_alloc(p->planner, by->bare_count + 2, sizeof *args), count = 0;
    const size_t offset = plan->layout.state_size;

    if (!own || !args) return false;
    *own = (struct extreme_row){sdb__accumulate_extreme_row, by->bare_count,
                                own_kind(f) == &sdb__accumulate_min, f->filter != NULL};
    own->kind.size = (by->bare_count + 2) * sizeof(struct value);
    args[count++] = find_column(p->aggregation, NULL, f->args[0], false);
    for (unsigned i = 0; i < by->bare_count; i++) {
        args[count++] = by->key_count + i;
        plan->results[plan->result_count++] = (struct accumulator){
            .kind = &sdb__accumulate_kept_value, .offset = offset + i * sizeof(struct value)};
    }
    if (f->filter) args[count++] = find_column(p->aggregation, NULL, f->filter, true);
    plan->inputs[plan->input_count++] =
        (struct group_input){{&own->kind, f->collation, offset, own}, 0, args, count, NO_COLUMN};
    plan->layout.state_size += own->kind.size;
    plan->layout.value_count = by->key_count;
    return true;
}

/* The smallest set that has all keys of `set` and more, or else `set` itself. */
static unsigned find_parent_set(const struct group_plan *plan, unsigned set)
{
    const size_t terms = plan->layout.key_count - 1;
    const bool *own = &plan->sets[set * terms];
    size_t fewest = SIZE_MAX;
    unsigned parent = set;

    for (unsigned other = 0; other < plan->set_count; other++) {
        const bool *keys = &plan->sets[other * terms];
        size_t k = 0, extra = 0;

        for (; k < terms && (keys[k] || !own[k]); k++) extra += keys[k] != own[k];
        if (k < terms || !extra || extra >= fewest) continue;
        fewest = extra;
        parent = other;
    }
    return parent;
}

/* Sets are derived only for counts and sums, which ignore row order and share no memory. */
static bool plan_set_parents(struct planner *planner, struct group_plan *plan)
{
    enum { DERIVED_SETS_MAX = 256 }; /* finding the parents takes quadratic time */
    unsigned *parents;

    if (!plan->set_count || plan->set_count > DERIVED_SETS_MAX) return true;
    for (unsigned i = 0; i < plan->input_count; i++)
        if (plan->inputs[i].channel || !is_additive(plan->inputs[i].accumulator.kind)) return true;
    parents = sdb__plan_alloc(planner, plan->set_count, sizeof *parents);
    for (unsigned set = 0; parents && set < plan->set_count; set++) {
        parents[set] = find_parent_set(plan, set);
        if (parents[set] != set) plan->set_parents = parents;
    }
    return parents != NULL;
}

static bool allocate_aggregation(struct aggregate_planner *p, const struct grouping *by)
{
    struct planner *planner = p->planner;
    struct hash_aggregation *a = p->aggregation;
    const size_t columns = grouping_code_count(by) + 2; /* for plan_extreme_row */

    *a = (struct hash_aggregation){.needs_order = by->bare_count > 0};
    a->plan = (struct group_plan){
        .layout = {by->key_count, by->key_count + by->bare_count, by->collations, 0, false},
        .channels = sdb__plan_alloc(planner, by->count + 2, sizeof *a->plan.channels),
        .inputs = sdb__plan_alloc(planner, by->count + 1, sizeof *a->plan.inputs),
        .results = sdb__plan_alloc(planner, by->count + by->bare_count, sizeof *a->plan.results),
        .channel_count = 1, .result_count = by->count, .position_column = NO_COLUMN,
        .sets = by->sets, .set_count = by->set_count};
    a->exprs = sdb__plan_alloc(planner, columns, sizeof(struct expr *));
    a->codes = sdb__plan_alloc(planner, columns, sizeof(struct code *));
    a->is_filter = sdb__plan_alloc(planner, columns, sizeof *a->is_filter);
    p->calls = sdb__plan_alloc(planner, by->count, sizeof(struct expr *));
    return planner->p->status == SDB_OK;
}

bool sdb__plan_hash_aggregation(struct planner *planner, const struct grouping *by,
                                const struct group_exprs *exprs, struct hash_aggregation *out)
{
    struct aggregate_planner p = {.planner = planner, .aggregation = out};

    if (!allocate_aggregation(&p, by)) return false;
    for (unsigned i = 0; i < by->key_count; i++)
        (void)add_column(out, exprs ? exprs->keys[i] : NULL, by->keys[i], false);
    for (unsigned i = 0; i < by->bare_count; i++)
        (void)add_column(out, exprs ? exprs->bare[i] : NULL, by->bare[i], false);
    for (unsigned i = 0; i < by->count; i++)
        if (!plan_call(&p, exprs ? exprs->calls[i] : NULL, &by->aggregates[i],
                       &out->plan.results[i]))
            return false;
    if (by->set_count) out->plan.channels[out->plan.channel_count++].width = by->key_count;
    if (!plan_set_parents(planner, &out->plan)) return false;
    return !followed_call(by) || plan_extreme_row(&p, by, followed_call(by));
}
