/* SPDX-License-Identifier: Apache-2.0 */
/*
 * few_groups.c: groups a few rows by comparing each with the groups so far.
 *
 * The accumulators are the grouper's, and get the same batches and ranks, so their results are too.
 */
#include <assert.h>
#include <string.h>

#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/execution.h"
#include "sql-lite-frontend/batch/few_rows.h"
#include "sql-lite-frontend/batch/grouper.h"

enum { FEW_ARGS_MAX = 4 };

struct few_grouper {
    const struct group_plan *plan;
    struct accumulator_context context;
    struct few_rows *groups;                /* keys, results, and the other kept values */
    uint8_t *states[2 * FEW_ROWS_MAX];      /* by group */
    uint8_t *row_states[FEW_ROWS_MAX];      /* by position in the batch */
    struct vector_buffer *buffers;          /* for the arguments of one accumulator */
};

/* The rows of a batch. */
struct few_batch {
    const struct few_rows *few;
    unsigned first, count, channel;
    uint64_t rank;
};

bool sdb__few_rows_can_group(const struct group_plan *plan)
{
    for (unsigned i = 0; i < plan->channel_count; i++)
        if (plan->channels[i].source) return false;
    for (unsigned i = 0; i < plan->input_count; i++)
        if (plan->inputs[i].arg_count > FEW_ARGS_MAX) return false;
    return plan->layout.key_count && !plan->set_count && plan->position_column == NO_COLUMN;
}

static bool has_equal_keys(const struct group_layout *layout, const struct value *a,
                           const struct value *b)
{
    for (unsigned i = 0; i < layout->key_count; i++)
        if (sdb__value_compare(&a[i], &b[i], (enum ordered_text)layout->collations[i]) != 0)
            return false;
    return true;
}

static void set_group_values(const struct group_plan *plan, struct value *group,
                             const struct value *row, unsigned channel)
{
    const unsigned keys = plan->layout.key_count;

    for (unsigned i = 0; i < keys; i++) group[i] = row[i];
    for (unsigned i = keys; i < plan->layout.value_count; i++)
        group[plan->result_count + i] = channel ? value_null() : row[i];
}

static sdb_status find_few_group(struct few_grouper *g, const struct value *row, unsigned channel,
                                 uint8_t **out_state)
{
    const struct group_layout *layout = &g->plan->layout;
    struct few_rows *groups = g->groups;
    unsigned number = 0;

    while (number < groups->count && !has_equal_keys(layout, groups->rows[number], row)) number++;
    const bool is_new = number == groups->count;

    if (is_new) {
        struct value *group =
            sdb__arena_alloc(g->context.arena, groups->width * sizeof *group + layout->state_size);

        if (!group) return SDB_NOMEM;
        groups->rows[groups->count++] = group;
        g->states[number] = memset(group + groups->width, 0, layout->state_size);
    }
    if (is_new || layout->keeps_last) set_group_values(g->plan, groups->rows[number], row, channel);
    *out_state = g->states[number];
    return SDB_OK;
}

static sdb_status accumulate_few(struct few_grouper *g, const struct group_input *input,
                                 const struct few_batch *b)
{
    const struct accumulator *a = &input->accumulator;
    const struct selection all = {sdb__vector_all, b->count};
    struct vector args[FEW_ARGS_MAX];
    struct accumulator_input in = {g->context, args, all, b->rank};
    uint16_t rows[FEW_ROWS_MAX];

    assert(g->buffers || (input->filter == NO_COLUMN && !input->arg_count));
    if (input->filter != NO_COLUMN) {
        few_rows_gather(b->few, b->first, (unsigned)input->filter, all, g->buffers, args);
        sdb__vector_filter_truth(args, true, &in.selection, rows);
    }
    for (unsigned i = 0; i < input->arg_count && in.selection.count; i++) {
        few_rows_gather(b->few, b->first, input->args[i], all, &g->buffers[i], &args[i]);
        if (i < a->kind->required_args)
            in.selection = sdb__vector_drop_nulls(&args[i], in.selection, rows);
    }
    if (!in.selection.count) return SDB_OK;
    if (a->kind->add_all && g->groups->count == 1) return a->kind->add_all(a, &in, g->states[0]);
    return a->kind->add_each(a, &in, g->row_states);
}

static sdb_status add_few_batch(struct few_grouper *g, const struct few_batch *b)
{
    const struct group_plan *plan = g->plan;

    assert(b->count <= FEW_ROWS_MAX);
    for (unsigned i = 0; i < b->count; i++)
        TRY(find_few_group(g, b->few->rows[b->first + i], b->channel, &g->row_states[i]));
    for (unsigned i = 0; i < plan->input_count; i++)
        if (plan->inputs[i].channel == b->channel) TRY(accumulate_few(g, &plan->inputs[i], b));
    return SDB_OK;
}

/* Removes the groups that the plan does not return, and computes the results of the others. */
static sdb_status finish_few_groups(struct few_grouper *g)
{
    const struct group_plan *plan = g->plan;
    struct few_rows *groups = g->groups;
    uint8_t text[VECTOR_TEXT_MAX];
    unsigned kept = 0;

    for (unsigned i = 0; i < groups->count; i++) {
        groups->rows[kept] = groups->rows[i];
        g->states[kept] = g->states[i];
        kept += !plan->keeps || plan->keeps(g->states[i]);
    }
    groups->count = kept;
    for (unsigned column = 0; column < plan->result_count; column++) {
        const struct accumulator *a = &plan->results[column];

        for (unsigned i = 0; i < kept; i++) {
            struct value cell, *result = &groups->rows[i][plan->layout.key_count + column];

            TRY(a->kind->finish(a, &g->context, g->states[i], &cell));
            *result = cell_value(&cell, text);
            if (cell.type >= CELL_SHORT) TRY(sdb__value_keep(g->context.arena, result));
        }
    }
    return SDB_OK;
}

static unsigned count_buffers(const struct group_plan *plan)
{
    unsigned count = 0;

    for (const struct group_input *in = plan->inputs; in < plan->inputs + plan->input_count; in++) {
        if (!count && in->filter != NO_COLUMN) count = 1;
        if (count < in->arg_count) count = in->arg_count;
    }
    return count;
}

sdb_status sdb__few_rows_group(const struct group_plan *plan, const struct few_rows *inputs,
                               unsigned input_count, struct eval *eval, struct few_rows *out,
                               struct vector_stream *out_stream)
{
    const unsigned buffer_count = count_buffers(plan);
    HEAP_LOCAL(struct vector_buffer, buffers, buffer_count, eval->run->allocator);
    struct few_grouper g;

    assert(sdb__few_rows_can_group(plan) && input_count <= 2);
    if (buffer_count && !buffers) return SDB_NOMEM;
    g.plan = plan;
    g.context = (struct accumulator_context){&eval->texts, eval->run};
    g.groups = out;
    g.buffers = buffers;
    few_rows_init(out, plan->layout.value_count + plan->result_count, eval->run->allocator);
    for (unsigned i = 0; i < input_count; i++) {
        struct few_batch b = {&inputs[i], 0, 0, i % plan->channel_count, UINT64_C(2) * i};

        for (; b.first < b.few->count; b.first += b.count) {
            b.count = few_rows_batch_end(b.few, b.first) - b.first;
            TRY(add_few_batch(&g, &b));
        }
    }
    /* Joins choose their order by `rows`, so this is what a grouper would report. */
    *out_stream = (struct vector_stream){&sdb__few_rows_source, out, {1, out->count, true}, false};
    return finish_few_groups(&g);
}
