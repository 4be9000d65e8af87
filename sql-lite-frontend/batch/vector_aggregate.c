/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_aggregate.c: hash aggregation, with a table of groups for each worker.
 *
 * While there are few groups, a batch is split into one selection for each, and summed in
 * registers. Otherwise each row updates its group's state in memory. The tables are merged at the
 * end.
 *
 * A DISTINCT aggregate first collects its values in a second table, keyed by group and value. Each
 * entry points to the state of its group, which gets the value once those tables are merged.
 */
#include "sql-lite-frontend/batch/execution.h"

enum { FEW_GROUPS = 12, ROWS_PER_FEW_GROUP = 16 };

struct worker_groups {
    struct group_table table;
    struct group_table *distinct; /* by input */
    bool is_split;                /* the batch is in `parts`; otherwise it has `states` */
    bool is_partial;              /* `parts` lacks the rows that an input has left out */
    struct selection parts[FEW_GROUPS];
    uint32_t numbers[VECTOR_ROWS], distinct_numbers[VECTOR_ROWS];
    uint8_t *states[VECTOR_ROWS];
    uint16_t part_rows[FEW_GROUPS][VECTOR_ROWS], rows[VECTOR_ROWS];
};

static sdb_status new_groups(struct worker *w, const struct aggregation *a)
{
    const sdb_allocator *allocator = w->arena.allocator;
    struct worker_groups *g = sdb__mem_zalloc(allocator, 1, sizeof *g);

    if (!g) return SDB_NOMEM;
    TRY(sdb__group_table_init(&g->table, allocator, &a->layout));
    g->distinct = sdb__mem_zalloc(allocator, a->input_count, sizeof *g->distinct);
    if (!g->distinct) return SDB_NOMEM;
    for (unsigned i = 0; i < a->input_count; i++)
        if (a->inputs[i].is_distinct)
            TRY(sdb__group_table_init(&g->distinct[i], allocator, &a->inputs[i].distinct));
    w->groups = g;
    return SDB_OK;
}

static uint8_t *state_at(struct worker_groups *g, uint32_t number)
{
    return group_state(&g->table.layout, group_at(&g->table, number));
}

static void split(struct worker_groups *g, struct selection s)
{
    unsigned counts[FEW_GROUPS] = {0};

    if (g->table.count == 1) {
        g->parts[0] = s;
        return;
    }
    for (unsigned i = 0; i < s.count; i++) {
        const uint32_t number = g->numbers[s.rows[i]];

        g->part_rows[number][counts[number]++] = s.rows[i];
    }
    for (uint32_t i = 0; i < g->table.count; i++)
        g->parts[i] = (struct selection){g->part_rows[i], counts[i]};
}

static sdb_status find_groups(struct worker *w, const struct aggregation *a, struct selection s)
{
    struct worker_groups *g = w->groups;

    /* Without keys, only the first row is looked up, and the numbers of all rows stay 0. */
    if (a->layout.key_count || !g->table.count) {
        const struct selection some = {s.rows, a->layout.key_count ? s.count : 1};

        for (unsigned i = 0; i < a->layout.value_count; i++)
            TRY(sdb__vector_eval(w, a->values[i], some, &w->vectors[i]));
        TRY(sdb__group_table_find(&g->table, w->vectors, some, w->morsel, g->numbers));
    }
    g->is_split = g->table.count == 1 ||
                  (g->table.count <= FEW_GROUPS && s.count >= g->table.count * ROWS_PER_FEW_GROUP);
    g->is_partial = false;
    if (g->is_split) split(g, s);
    for (unsigned i = 0; !g->is_split && i < s.count; i++)
        g->states[s.rows[i]] = state_at(g, g->numbers[s.rows[i]]);
    return SDB_OK;
}

static sdb_status collect_distinct(struct worker *w, struct group_table *table,
                                   const struct vector *arg, struct selection s)
{
    struct worker_groups *g = w->groups;
    const uint32_t known = table->count;

    w->vectors[table->layout.key_count - 1] = *arg;
    TRY(sdb__group_table_find(table, w->vectors, s, w->morsel, g->distinct_numbers));
    for (unsigned i = 0; i < s.count; i++) {
        const uint32_t number = g->distinct_numbers[s.rows[i]];
        uint8_t *state;

        if (number < known) continue;
        state = state_at(g, g->numbers[s.rows[i]]);
        memcpy(group_state(&table->layout, group_at(table, number)), (void *)&state, sizeof state);
    }
    return SDB_OK;
}

static sdb_status add_input(struct worker *w, const struct aggregation *a, unsigned number)
{
    const struct aggregation_input *input = &a->inputs[number];
    struct worker_groups *g = w->groups;
    const struct selection all = w->batch->selection;
    struct vector arg;
    struct accumulator_input in = {input->arg ? &arg : NULL, all, w->morsel, &g->table.arena};
    struct selection *s = &in.selection;

    if (input->filter) TRY(sdb__vector_filter(w, input->filter, true, s, g->rows));
    if (input->arg && s->count) {
        TRY(sdb__vector_eval(w, input->arg, *s, &arg));
        *s = sdb__vector_drop_nulls(&arg, *s, g->rows);
    }
    if (!s->count) return SDB_OK;
    if (input->is_distinct) return collect_distinct(w, &g->distinct[number], &arg, *s);
    if (!g->is_split) return sdb__accumulate_each(&input->accumulator, &in, g->states);
    if (s->count < all.count || g->is_partial) split(g, *s);
    g->is_partial = s->count < all.count;
    for (uint32_t i = 0; i < g->table.count; i++) {
        *s = g->parts[i];
        TRY(sdb__accumulate(&input->accumulator, &in, state_at(g, i)));
    }
    return SDB_OK;
}

static sdb_status add_batch(struct worker *w)
{
    const struct aggregation *a = w->execution->query->aggregation;

    if (!w->groups) TRY(new_groups(w, a));
    TRY(find_groups(w, a, w->batch->selection));
    for (unsigned i = 0; i < a->input_count; i++) TRY(add_input(w, a, i));
    return SDB_OK;
}

/* ---- merging ------------------------------------------------------------------------------ */

struct table_merge {
    struct group_table *tables;
    unsigned count, last;
    const struct aggregation *aggregation; /* NULL: the states are not combined */
};

static void combine_states(const void *context, uint8_t *into, const uint8_t *from)
{
    const struct aggregation *a = context;

    for (unsigned i = 0; i < a->input_count; i++)
        sdb__accumulator_combine(&a->inputs[i].accumulator, into, from);
}

static sdb_status merge_part(void *context, size_t part, unsigned seat)
{
    const struct table_merge *m = context;

    (void)seat;
    sdb__group_table_merge(m->tables, m->last, part, m->aggregation ? combine_states : NULL,
                           m->aggregation);
    return SDB_OK;
}

/* Merges the workers' tables of a DISTINCT input, or their main tables if `input` is negative. */
static sdb_status merge_tables(struct execution *e, int input, struct table_merge *m)
{
    *m = (struct table_merge){.tables = execution_alloc(e, e->worker_count, sizeof *m->tables),
                              .aggregation = input < 0 ? e->query->aggregation : NULL};
    if (!m->tables) return SDB_NOMEM;
    for (unsigned i = 0; i < e->worker_count; i++) {
        const struct worker_groups *g = e->workers[i]->groups;

        if (g) m->tables[m->count++] = input < 0 ? g->table : g->distinct[input];
    }
    TRY(sdb__group_tables_align(m->tables, m->count));
    for (m->last = 1; m->last < m->count; m->last++)
        TRY(sdb__vector_run_tasks(e, sdb__group_table_parts(&m->tables[m->last]), merge_part, m));
    for (unsigned i = 0; i < m->count; i++) sdb__mem_free(&e->pool.allocator, m->tables[i].slots);
    return SDB_OK;
}

static sdb_status add_distinct_values(struct execution *e, unsigned number)
{
    const struct aggregation_input *input = &e->query->aggregation->inputs[number];
    const struct group_layout *layout = &input->distinct;
    struct vector one = {.type = VECTOR_MIXED};
    const struct accumulator_input in = {&one, {sdb__vector_all, 1}, 0, &e->arena};
    struct table_merge m;

    TRY(merge_tables(e, (int)number, &m));
    for (const struct group_table *table = m.tables; table < m.tables + m.count; table++)
        for (uint32_t i = 0; i < table->count; i++) {
            struct group_record *entry = group_at(table, i);
            uint8_t *state;

            if (i % (64 * VECTOR_ROWS) == 0) TRY(run_check(e->run));
            if (entry->morsel == GROUP_MERGED) continue;
            memcpy((void *)&state, group_state(layout, entry), sizeof state);
            one.values = &entry->values[layout->key_count - 1];
            TRY(sdb__accumulate(&input->accumulator, &in, state));
        }
    return SDB_OK;
}

sdb_status sdb__vector_aggregate(struct execution *e, struct group_record ***out, size_t *out_count)
{
    const struct aggregation *a = e->query->aggregation;
    struct group_record **list;
    struct table_merge m;
    size_t count = 1;

    e->main.sink = add_batch;
    TRY(sdb__vector_run(&e->main));
    for (unsigned i = 0; i < a->input_count; i++)
        if (a->inputs[i].is_distinct) TRY(add_distinct_values(e, i));
    TRY(merge_tables(e, -1, &m));
    for (unsigned i = 0; i < m.count; i++) count += m.tables[i].count;
    *out = list = sdb__mem_alloc(&e->pool.allocator, count * sizeof(struct group_record *));
    if (!list) return SDB_NOMEM;
    count = 0;
    for (const struct group_table *table = m.tables; table < m.tables + m.count; table++)
        for (uint32_t i = 0; i < table->count; i++)
            if (group_at(table, i)->morsel != GROUP_MERGED) list[count++] = group_at(table, i);
    if (!count && !a->layout.key_count) { /* the one group exists without rows, all NULL */
        list[count++] = execution_alloc(e, 1, sizeof **list + a->layout.state_size +
                                                  a->layout.value_count * sizeof(struct value));
        if (!*list) return SDB_NOMEM;
    }
    *out_count = count;
    return SDB_OK;
}
