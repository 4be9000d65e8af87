/* SPDX-License-Identifier: Apache-2.0 */
/* grid.c */
#include "sql-lite-frontend/ops/grid.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"

enum { EDGE_WIDTH = 2 };

/* What begins with a row. */
enum edge { EDGE_NONE, EDGE_GROUP, EDGE_PARTITION };

static unsigned wide_width(const struct grid *s)
{
    return s->rows.width + s->by->call_count + 1;
}

static void choose_window(struct grid *s, unsigned number)
{
    const struct windowing *window = &s->by->windows[number];

    s->window = number;
    s->keys.orders = window->orders;
    s->keys.order_count = window->partition_count + window->order_count;
}

static sdb_status make_key(struct grid *s, struct value *row)
{
    for (unsigned i = 0; i < s->keys.order_count; i++)
        s->columns[s->keys.orders[i].column].values = &row[s->keys.orders[i].column];
    return sdb__sort_make(&s->keys, s->run, s->columns, 0);
}

static sdb_status find_edge(const struct grid *s, const struct value *a, const struct value *b,
                            enum edge *out)
{
    *out = EDGE_NONE;
    for (unsigned i = 0; i < s->keys.order_count && *out == EDGE_NONE; i++) {
        const struct order *o = &s->keys.orders[i];
        int order;

        TRY(collate_compare(s->run, &a[o->column], &b[o->column], o->collation, &order));
        if (order)
            *out = i < s->by->windows[s->window].partition_count ? EDGE_PARTITION : EDGE_GROUP;
    }
    return SDB_OK;
}

/* ---- in memory ---------------------------------------------------------------------------- */

/* What make_lists will take. */
static uint64_t list_bytes(const struct grid *s)
{
    return s->count * (s->by->call_count * sizeof *s->results + 3 * sizeof *s->order);
}

static sdb_status make_lists(struct grid *s)
{
    const sdb_allocator *a = s->run->allocator;
    size_t room = s->count + 1;

    TRY(sdb__run_hold(s->run, &s->counted, list_bytes(s)));
    s->order = sdb__mem_alloc(a, room * sizeof *s->order);
    s->starts = sdb__mem_alloc(a, 2 * room * sizeof *s->starts);
    s->results = sdb__mem_alloc(a, room * s->by->call_count * sizeof *s->results);
    if (!s->order || !s->starts || !s->results) return SDB_NOMEM;
    s->group = s->starts + room;
    for (size_t i = 0; i < s->count; i++) s->order[i] = (uint32_t)i;
    return SDB_OK;
}

static sdb_status order_in_memory(struct grid *s)
{
    if (!s->order) TRY(make_lists(s));
    if (!s->keys.order_count) return SDB_OK;
    for (size_t i = 0; i < s->count; i++) {
        TRY(make_key(s, s->rows.rows[s->order[i]]));
        TRY(sdb__sort_add(&s->keys, s->run, (uint32_t)i));
    }
    sdb__sort_all(&s->keys);
    for (size_t i = 0; i < s->count; i++) s->keys.keys[i].row = s->order[s->keys.keys[i].row];
    for (size_t i = 0; i < s->count; i++) s->order[i] = s->keys.keys[i].row;
    sdb__sort_done(&s->keys, s->run);
    return SDB_OK;
}

static sdb_status section_in_memory(struct grid *s, size_t from, struct section *out)
{
    size_t to, groups = 0;

    for (to = from; to < s->count; to++) {
        enum edge edge = EDGE_GROUP;

        if (to > from) TRY(find_edge(s, grid_row(s, to - 1), grid_row(s, to), &edge));
        if (edge == EDGE_PARTITION) break;
        if (edge == EDGE_GROUP) s->starts[groups++] = (uint32_t)to;
        s->group[to] = (uint32_t)groups - 1;
    }
    s->starts[groups] = (uint32_t)to;
    *out = (struct section){{from, to}, groups};
    return SDB_OK;
}

/* ---- in the file -------------------------------------------------------------------------- */

/* Has s->wide be sorted for the present window. */
static sdb_status sort_wide(struct grid *s)
{
    size_t bytes = wide_width(s) * sizeof *s->wide;

    for (unsigned i = 0; i < wide_width(s); i++)
        if (value_is_bytes(&s->wide[i])) bytes += s->wide[i].size;
    if (s->row_bytes < bytes) s->row_bytes = bytes;
    TRY(make_key(s, s->wide));
    s->sorting.sorts = true;
    return sdb__spool_add_values(&s->sorting, s->run,
                                 (sdb_slice){s->keys.made.data, s->keys.made.size}, s->wide,
                                 wide_width(s));
}

/* Has s->wide be the next row, with what the calls of a window have given for it. */
static sdb_status join_results(struct grid *s, unsigned window, size_t position)
{
    const struct value *values;
    sdb_slice key;

    TRY(sdb__rowfile_get(&s->placed, position, &values));
    memcpy(s->wide, values, wide_width(s) * sizeof *values);
    sdb__arena_reset(&s->texts);
    for (unsigned i = 0; i < s->by->call_count; i++) {
        if (s->by->calls[i].window != window) continue;
        TRY(sdb__spool_next(&s->made, &key, &values));
        s->wide[s->rows.width + i] = *values;
        TRY(sdb__value_keep(&s->texts, &s->wide[s->rows.width + i]));
    }
    return SDB_OK;
}

static sdb_status add_edge(struct grid *s, enum edge edge)
{
    const struct value row[EDGE_WIDTH] = {value_int((int64_t)s->placed.count),
                                          value_int(edge == EDGE_PARTITION)};

    return sdb__rowfile_add(&s->edges, row);
}

/* Lays out the next row that was sorted. s->wide: the one before, and then this one. */
static sdb_status place_row(struct grid *s, const struct value *row)
{
    enum edge edge = EDGE_PARTITION;
    struct value *group = &s->wide[wide_width(s) - 1];

    if (s->placed.count) TRY(find_edge(s, s->wide, row, &edge));
    if (edge != EDGE_NONE) {
        *group = value_int(edge == EDGE_GROUP ? group->i + 1 : 0);
        TRY(add_edge(s, edge));
    }
    memcpy(s->wide, row, (wide_width(s) - 1) * sizeof *row);
    sdb__arena_reset(&s->texts);
    for (unsigned i = 0; i < s->keys.order_count; i++)
        TRY(sdb__value_keep(&s->texts, &s->wide[s->keys.orders[i].column]));
    return sdb__rowfile_add(&s->placed, s->wide);
}

static void forget_places(struct grid *s)
{
    sdb__rowfile_done(&s->placed);
    sdb__rowfile_done(&s->edges);
    sdb__spool_done(&s->made);
    s->next_edge = 0;
}

static sdb_status order_in_file(struct grid *s)
{
    const struct value *row;
    sdb_slice key;

    for (size_t i = 0; s->made.sorter && i < s->count; i++) {
        TRY(join_results(s, s->window + 1, i));
        TRY(sort_wide(s));
    }
    forget_places(s);
    sdb__rowfile_init(&s->placed, s->run, wide_width(s), s->row_bytes);
    sdb__rowfile_init(&s->edges, s->run, EDGE_WIDTH, EDGE_WIDTH * sizeof *row);
    for (size_t i = 0; i < s->count; i++) {
        if (i % ROWS == 0) TRY(run_check(s->run));
        TRY(sdb__spool_next(&s->sorting, &key, &row));
        TRY(place_row(s, row));
    }
    sdb__spool_done(&s->sorting);
    return add_edge(s, EDGE_PARTITION);
}

const struct value *sdb__grid_read(struct grid *s, struct rowfile *from, size_t number)
{
    const struct value *row = s->nothing;

    if (s->status == SDB_OK) s->status = sdb__rowfile_get(from, number, &row);
    return row;
}

/* ---- in either ---------------------------------------------------------------------------- */

void sdb__grid_init(struct grid *s, struct planner *planner, const struct windows *by,
                    unsigned width)
{
    *s = (struct grid){.run = planner->run, .by = by, .texts.allocator = planner->run->allocator};
    sdb__rowset_init(&s->rows, s->run, width);
    sdb__sort_init(&s->keys, s->run, NULL, 0);
    s->columns = sdb__plan_alloc(planner, width, sizeof *s->columns);
    s->wide = sdb__plan_alloc(planner, wide_width(s), sizeof *s->wide);
    s->nothing = sdb__plan_alloc(planner, wide_width(s), sizeof *s->nothing);
}

void sdb__grid_done(struct grid *s)
{
    const sdb_allocator *a = s->run->allocator;

    forget_places(s);
    sdb__spool_done(&s->sorting);
    sdb__sort_done(&s->keys, s->run);
    sdb__rowset_done(&s->rows, s->run);
    sdb__arena_done(&s->texts);
    s->texts = (struct arena){.allocator = a};
    sdb__mem_free(a, s->order);
    sdb__mem_free(a, s->starts);
    sdb__mem_free(a, s->results);
    s->order = s->starts = s->group = NULL;
    s->results = NULL;
    s->run->memory -= s->counted;
    s->counted = s->count = s->row_bytes = 0;
    s->in_file = false;
    s->status = SDB_OK;
}

sdb_status sdb__grid_add(struct grid *s, const struct binding *bindings, unsigned row)
{
    s->count++;
    if (!s->in_file) return sdb__rowset_add(&s->rows, s->run, bindings, row);
    for (unsigned i = 0; i < s->rows.width; i++)
        s->wide[i] = bindings[i].values[row & bindings[i].mask];
    return sort_wide(s);
}

bool sdb__grid_is_short(const struct grid *s)
{
    const struct run *run = s->run;
    uint64_t to_come = list_bytes(s) + s->rows.counted; /* keys take about what rows do */

    if (s->in_file) return false;
    return run_is_short(run, s->rows.counted) ||
           (to_come > run->memory_most / 8 && run->memory + to_come > run->memory_most / 4 * 3 &&
            sdb__run_has_file(run));
}

sdb_status sdb__grid_spill(struct grid *s)
{
    s->in_file = true;
    choose_window(s, s->by->window_count - 1);
    memcpy(s->wide, s->nothing, wide_width(s) * sizeof *s->wide);
    for (size_t i = 0; i < s->count; i++) {
        memcpy(s->wide, s->rows.rows[i], s->rows.width * sizeof *s->wide);
        TRY(sort_wide(s));
    }
    sdb__rowset_done(&s->rows, s->run);
    return SDB_OK;
}

sdb_status sdb__grid_order(struct grid *s, unsigned window)
{
    choose_window(s, window);
    return s->in_file ? order_in_file(s) : order_in_memory(s);
}

sdb_status sdb__grid_section(struct grid *s, size_t from, struct section *out)
{
    const struct value *edge;

    if (!s->in_file) return section_in_memory(s, from, out);
    s->edge = s->next_edge;
    do {
        TRY(sdb__rowfile_get(&s->edges, ++s->next_edge, &edge));
    } while (!edge[1].i);
    *out = (struct section){{from, (size_t)edge[0].i}, s->next_edge - s->edge};
    return SDB_OK;
}

sdb_status sdb__grid_keep(struct grid *s, struct value *v)
{
    if (s->in_file) sdb__arena_reset(&s->texts);
    return sdb__value_keep(&s->texts, v);
}

static struct value *results_at(const struct grid *s, size_t position)
{
    return &s->results[s->order[position] * (size_t)s->by->call_count];
}

sdb_status sdb__grid_put(struct grid *s, size_t position, unsigned call, const struct value *v)
{
    uint64_t key = htobe64(position);

    TRY(s->status);
    if (s->in_file)
        return sdb__spool_add_values(&s->made, s->run, (sdb_slice){&key, sizeof key}, v, 1);
    results_at(s, position)[call] = *v;
    return SDB_OK;
}

sdb_status sdb__grid_take(struct grid *s, size_t position, const struct value **out_row,
                          const struct value **out_results)
{
    if (s->in_file) TRY(join_results(s, s->window, position));
    *out_row = s->in_file ? s->wide : grid_row(s, position);
    *out_results = s->in_file ? s->wide + s->rows.width : results_at(s, position);
    return SDB_OK;
}
