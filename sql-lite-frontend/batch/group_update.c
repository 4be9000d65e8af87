/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_update.c: adds a batch of rows to the states of their groups.
 *
 * While there are few groups, a batch is split into one selection for each, and summed in
 * registers. Otherwise each row updates its group's state in memory.
 */
#include "sql-lite-frontend/batch/execution.h"
#include "sql-lite-frontend/batch/grouper_state.h"

enum { ROWS_PER_FEW_GROUP = 16, CACHED_STATE_BYTES = 256 << 10, ARENA_SLACK_BYTES = 1 << 20 };

/* What has been computed for the rows of the current batch. */
struct batch_progress {
    bool has_states, has_parts;
};

sdb_status sdb__updater_init(struct group_updater *u, struct grouper *g)
{
    unsigned arg_count = 1;

    memset(u, 0, offsetof(struct group_updater, numbers));
    if (!g->plan->layout.key_count) memset(u->numbers, 0, sizeof u->numbers);
    u->own_run = g->run_copy;
    u->own_run.watch = &u->watch;
    u->run = g->is_serial ? g->run : &u->own_run;
    for (unsigned i = 0; i < g->plan->input_count; i++)
        if (arg_count < g->plan->inputs[i].arg_count) arg_count = g->plan->inputs[i].arg_count;
    u->args = sdb__mem_alloc(&g->pool.allocator, arg_count * sizeof *u->args);
    if (!u->args) return SDB_NOMEM;
    return sdb__group_table_init(&u->table, &g->pool.allocator, &g->plan->layout);
}

sdb_status sdb__updater_find(struct group_updater *u, unsigned channel,
                             struct group_columns *columns, struct group_rows rows)
{
    const struct group_layout *layout = &u->table.layout;

    /* Without keys, only the first row is looked up, and the numbers of all rows stay 0. */
    if (!layout->key_count && u->table.count) return SDB_OK;
    if (!layout->key_count) rows.selection.count = 1;
    rows.vectors = columns->vectors;
    rows.value_count = channel ? layout->key_count : layout->value_count;
    for (unsigned i = 0; i < rows.value_count; i++) TRY(need_column(columns, i));
    return sdb__group_table_find(&u->table, &rows, u->numbers);
}

static inline uint8_t *state_at(const struct group_table *table, uint32_t number)
{
    return group_state(&table->layout, group_at(table, number));
}

static void split_by_group(struct group_updater *u, struct selection s)
{
    unsigned counts[FEW_GROUPS] = {0};

    if (u->table.count == 1) {
        u->parts[0] = s;
        return;
    }
    for (unsigned i = 0; i < s.count; i++) {
        const uint32_t number = u->numbers[s.rows[i]];

        u->part_rows[number][counts[number]++] = s.rows[i];
    }
    for (uint32_t i = 0; i < u->table.count; i++)
        u->parts[i] = (struct selection){u->part_rows[i], counts[i]};
}

static void find_states(struct group_updater *u, struct selection s)
{
    const struct group_table table = u->table;

    for (unsigned i = 0; i < s.count; i++)
        u->states[s.rows[i]] = state_at(&table, u->numbers[s.rows[i]]);
    for (unsigned i = 0; table.count * table.record_size > CACHED_STATE_BYTES && i < s.count; i++) {
        __builtin_prefetch(u->states[s.rows[i]], 1);
        __builtin_prefetch(u->states[s.rows[i]] + table.layout.state_size - 1, 1);
    }
}

/* Sets u->args, and narrows *s to the rows that the input takes. */
static sdb_status read_args(struct group_updater *u, const struct group_input *input,
                            struct group_columns *columns, struct selection *s)
{
    if (input->filter != NO_COLUMN) {
        TRY(need_column(columns, (unsigned)input->filter));
        sdb__vector_filter_truth(&columns->vectors[input->filter], true, s, u->rows);
    }
    for (unsigned i = 0; i < input->arg_count && s->count; i++) {
        TRY(need_column(columns, input->args[i]));
        u->args[i] = columns->vectors[input->args[i]];
        if (i < input->accumulator.kind->required_args)
            *s = sdb__vector_drop_nulls(&u->args[i], *s, u->rows);
    }
    return SDB_OK;
}

static sdb_status add_input(struct group_updater *u, const struct accumulator *a,
                            struct accumulator_input *in, struct selection all,
                            struct batch_progress *progress)
{
    const uint32_t groups = u->table.count;
    const bool is_whole = in->selection.count == all.count;

    if (!a->kind->add_all ||
        (groups > 1 && (groups > FEW_GROUPS || all.count < groups * ROWS_PER_FEW_GROUP))) {
        if (!progress->has_states) find_states(u, all);
        progress->has_states = true;
        return a->kind->add_each(a, in, u->states);
    }
    if (!is_whole || !progress->has_parts) split_by_group(u, in->selection);
    progress->has_parts = is_whole;
    for (uint32_t i = 0; i < groups; i++) {
        in->selection = u->parts[i];
        if (in->selection.count) TRY(a->kind->add_all(a, in, state_at(&u->table, i)));
    }
    return SDB_OK;
}

sdb_status sdb__updater_add(struct group_updater *u, const struct group_plan *plan,
                            unsigned channel, struct group_columns *columns,
                            const struct group_rows *rows)
{
    struct batch_progress progress = {0};

    for (const struct group_input *input = plan->inputs; input < plan->inputs + plan->input_count;
         input++) {
        struct accumulator_input in = {{&u->table.arena, u->run}, u->args, rows->selection,
                                       rows->rank};

        if (input->channel != channel) continue;
        TRY(read_args(u, input, columns, &in.selection));
        if (in.selection.count == rows->selection.count) in.selection = rows->selection;
        if (in.selection.count)
            TRY(add_input(u, &input->accumulator, &in, rows->selection, &progress));
    }
    /* The pool's slack is meant for the buffers of threads, not for a state that keeps growing. */
    if (u->run != &u->own_run && u->table.arena.used_bytes > ARENA_SLACK_BYTES &&
        u->table.arena.used_bytes - ARENA_SLACK_BYTES > u->run->memory_most)
        return sdb__run_fail_memory(u->run);
    return SDB_OK;
}

static sdb_status combine_states(const void *context, struct arena *arena, uint8_t *into,
                                 const uint8_t *from)
{
    const struct group_plan *plan = context;

    for (unsigned i = 0; i < plan->input_count; i++) {
        const struct accumulator *a = &plan->inputs[i].accumulator;

        TRY(a->kind->combine(a, arena, into, from));
    }
    return SDB_OK;
}

struct group_combiner sdb__group_combiner(const struct group_plan *plan)
{
    return (struct group_combiner){combine_states, plan};
}
