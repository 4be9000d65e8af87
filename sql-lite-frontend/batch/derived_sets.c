/* SPDX-License-Identifier: Apache-2.0 */
/*
 * derived_sets.c: derives the coarser grouping sets of a thread's table from the finer ones.
 *
 * A set's parent has all its keys, and as few others as possible. Only the sets without a parent
 * get rows. Each other set later combines the states of its parent's groups, in the same table.
 * That requires all those groups to be in the table. So a thread whose table grows too large
 * derives the sets at once, and from then on adds each row to each set.
 *
 * Groups are visited in the order of their first rows, so a derived group has the keys and bare
 * columns of its own first row.
 *
 * Source: Gray et al., Data Cube, ICDE 1996.
 */
#include "sql-lite-frontend/batch/grouper_state.h"

struct derivation {
    const struct group_plan *plan;
    struct group_updater *updater;
    struct arena texts;
    struct vector *vectors;
    struct vector_buffer *buffers;
    struct group_span {
        uint32_t first, end; /* the groups of a set are among these */
    } *spans;
    struct group_record *parents[VECTOR_ROWS]; /* all of one rank */
    const struct value *cells[VECTOR_ROWS];
    unsigned count;
};

static sdb_status read_parents(struct derivation *d, unsigned set, struct selection s)
{
    const unsigned terms = d->plan->layout.key_count - 1;
    const struct value null = value_null(), number = value_int(set);

    sdb__arena_reset(&d->texts);
    for (unsigned k = 0; k < d->plan->layout.value_count; k++) {
        const bool is_absent = k < terms && !d->plan->sets[(size_t)set * terms + k];

        for (unsigned i = 0; i < s.count; i++)
            d->cells[i] = is_absent ? &null : k == terms ? &number : &d->parents[i]->values[k];
        TRY(sdb__cells_to_vector(d->cells, s, &d->texts, &d->buffers[k], &d->vectors[k]));
    }
    return SDB_OK;
}

static sdb_status combine_parents(struct derivation *d, unsigned set)
{
    const struct group_combiner combiner = sdb__group_combiner(d->plan);
    const struct group_layout *layout = &d->plan->layout;
    struct group_table *table = &d->updater->table;
    const struct group_rows rows = {.vectors = d->vectors, .value_count = layout->value_count,
                                    .selection = {sdb__vector_all, d->count},
                                    .rank = d->parents[0]->rank};

    TRY(run_check(d->updater->run));
    TRY(read_parents(d, set, rows.selection));
    TRY(sdb__group_table_find(table, &rows, d->updater->numbers));
    for (unsigned i = 0; i < d->count; i++)
        TRY(combiner.combine(combiner.context, &table->arena,
                             group_state(layout, group_at(table, d->updater->numbers[i])),
                             group_state(layout, d->parents[i])));
    d->count = 0;
    return SDB_OK;
}

/* Derives a set after its parent, unless that has been done. */
static sdb_status derive_set(struct derivation *d, unsigned set)
{
    const struct group_table *table = &d->updater->table;
    const unsigned parent = d->plan->set_parents[set], terms = d->plan->layout.key_count - 1;

    if (d->spans[set].end) return SDB_OK;
    assert(parent != set);
    TRY(derive_set(d, parent));
    d->spans[set].first = table->count;
    for (uint32_t i = d->spans[parent].first; i < d->spans[parent].end; i++) {
        struct group_record *group = group_at(table, i);

        if (group->values[terms].i != parent) continue;
        if (d->count == VECTOR_ROWS || (d->count && d->parents[0]->rank != group->rank))
            TRY(combine_parents(d, set));
        d->parents[d->count++] = group;
    }
    if (d->count) TRY(combine_parents(d, set));
    d->spans[set].end = table->count;
    return SDB_OK;
}

sdb_status sdb__derive_grouping_sets(struct grouper *g, struct group_seat *seat)
{
    const struct group_plan *plan = g->plan;
    const sdb_allocator *a = &g->pool.allocator; /* which frees everything after a failure */
    struct derivation d = {
        .plan = plan, .updater = &seat->updater, .texts.allocator = a,
        .vectors = sdb__mem_alloc(a, plan->layout.value_count * sizeof *d.vectors),
        .buffers = sdb__mem_alloc(a, plan->layout.value_count * sizeof *d.buffers),
        .spans = sdb__mem_zalloc(a, plan->set_count, sizeof *d.spans)};

    assert(seat->defers_sets && seat->updater.table.count);
    assert(!seat->updater.table.is_frozen && !seat->partitioned_rows);
    if (!d.vectors || !d.buffers || !d.spans) return SDB_NOMEM;
    seat->defers_sets = false;
    for (unsigned set = 0; set < plan->set_count; set++)
        if (plan->set_parents[set] == set) d.spans[set].end = seat->updater.table.count;
    for (unsigned set = 0; set < plan->set_count; set++) TRY(derive_set(&d, set));
    sdb__arena_done(&d.texts);
    sdb__mem_free(a, d.vectors);
    sdb__mem_free(a, d.buffers);
    sdb__mem_free(a, d.spans);
    return SDB_OK;
}
