/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_scan.c: the access method that reads a view's store as a table.
 *
 * Its columns are the keys, STATE_RESULTS for each state, and a primary key. Its arguments are the
 * strings of the layout. Equalities on leading keys become a prefix search.
 */
#include <math.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/value/record.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/dml/matview_layout.h"
#include "sql-lite-frontend/method/method.h"

enum { SEARCH_COST = 10, ENTRY_COST = 3, ASSUMED_ENTRIES = 100 };

struct view_cursor {
    const struct instance *instance;
    struct matview_layout layout;
    sdb_txn *txn;
    struct matview_reader groups, extremes;
    struct matview_entry ahead; /* the first entry that is not part of the current row */
    bool has_ahead;
    int64_t copies;             /* of the current row that are still to be returned */
    struct buffer group, record, counters, spare;
    struct arena arena;
    struct value *keys, **key_places, *nulls;
    uint16_t *key_numbers;
};

static struct matview_layout layout_of_instance(const struct instance *instance)
{
    const char *const *args = instance->args;
    const unsigned states = (unsigned)strlen(args[2]);

    return (struct matview_layout){
        {*args[0]}, args[1], args[2], (unsigned)strlen(args[1]) - states, states};
}

static sdb_status open_view(struct instance *instance, bool is_new)
{
    const struct matview_layout layout = layout_of_instance(instance);
    struct sql_text text = {.allocator = instance->allocator};
    sdb_status status;
    char name[16];

    (void)is_new;
    sdb__text_add(&text, "CREATE TABLE stored(");
    for (unsigned i = 0; i < layout.key_count + layout.state_count * STATE_RESULTS; i++) {
        (void)snprintf(name, sizeof name, "c%u, ", i);
        sdb__text_add(&text, name);
    }
    sdb__text_add(&text, "id PRIMARY KEY) WITHOUT ROWID");
    sdb__text_add_bytes(&text, "", 1);
    status = text.status;
    if (status == SDB_OK) status = sdb__method_declare(instance, (const char *)text.buffer.data);
    sdb__buffer_done(text.allocator, &text.buffer);
    return status;
}

static void close_view(struct instance *instance)
{
    (void)instance;
}

/* ---- planning ----------------------------------------------------------------------------- */

static uint64_t estimate_view(struct instance *instance)
{
    static const uint8_t tag = MATVIEW_GROUP;
    const sdb_range range = {.prefix = {&tag, 1}};
    uint64_t count = 0;

    ASIDE(sdb_count_approx(instance->keyspaces[0], &range, &count));
    return count > ASSUMED_ENTRIES ? count : ASSUMED_ENTRIES;
}

static struct method_term *find_equality(const struct method_path *path,
                                         const struct matview_layout *layout, unsigned key)
{
    if (key == matview_key_parts(layout)) return NULL;
    for (struct method_term *t = path->terms; t < path->terms + path->term_count; t++)
        if (t->column == (int)key && (t->op == TERM_EQ || t->op == TERM_IS) && t->usable &&
            !t->converts_column && t->collation == matview_collation(layout, key))
            return t;
    return NULL;
}

static sdb_status plan_view_scan(struct instance *instance, struct method_path *path)
{
    const struct matview_layout layout = layout_of_instance(instance);
    unsigned known = 0;

    for (struct method_term *term; (term = find_equality(path, &layout, known)); known++)
        term->used = true;
    path->rows = known == layout.key_count ? 1 : pow(path->table_rows, 1.0 / (1 + 2 * known));
    path->cost = SEARCH_COST + path->rows * ENTRY_COST;
    path->description = known ? "materialized, by key" : "materialized";
    path->verdict = PATH_FOUND;
    return SDB_OK;
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status new_view_cursor(const struct instance *instance, void **out)
{
    struct view_cursor *c = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
    size_t count;

    *out = c;
    if (!c) return SDB_NOMEM;
    c->instance = instance;
    c->layout = layout_of_instance(instance);
    c->arena.allocator = c->groups.allocator = c->extremes.allocator = instance->allocator;
    count = c->layout.key_count + 1;
    c->keys = sdb__arena_alloc(&c->arena, count * sizeof *c->keys);
    c->nulls = sdb__arena_alloc(&c->arena, count * sizeof *c->nulls);
    c->key_places = sdb__arena_alloc(&c->arena, count * sizeof(struct value *));
    c->key_numbers = sdb__arena_alloc(&c->arena, count * sizeof *c->key_numbers);
    if (!c->keys || !c->nulls || !c->key_places || !c->key_numbers) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) {
        c->nulls[i] = value_null();
        c->key_places[i] = &c->keys[i];
        c->key_numbers[i] = (uint16_t)i;
    }
    return SDB_OK;
}

static sdb_status advance_entry(struct view_cursor *c)
{
    const sdb_status status = sdb__matview_reader_next(&c->groups, &c->ahead);

    c->has_ahead = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status start_view_scan(struct instance *instance, const struct method_scan *scan,
                                  void **cursor)
{
    struct view_cursor *c;
    unsigned known = 0;

    if (!*cursor) TRY(new_view_cursor(instance, cursor));
    c = *cursor;
    c->txn = scan->txn;
    for (const struct method_term *t; (t = find_equality(scan->path, &c->layout, known)); known++)
        c->keys[known] = *t->args[0];
    TRY(sdb__matview_group_prefix(instance->allocator, &c->layout, c->keys, known, &c->group));
    TRY(sdb__matview_reader_start(&c->groups, c->txn, instance->keyspaces[0],
                                  matview_slice(&c->group), false));
    TRY(advance_entry(c));
    c->counters.size = 0;
    c->copies = !c->has_ahead && !c->layout.key_count; /* aggregates of no rows */
    return SDB_OK;
}

/* Adds up the entries of a group, which differ in the spelling of its keys. */
static sdb_status sum_group(struct view_cursor *c)
{
    c->counters.size = 0;
    do {
        const struct buffer so_far = c->counters;

        c->counters = c->spare;
        c->counters.size = 0;
        c->spare = so_far;
        TRY(sdb__counters_add(c->arena.allocator, &c->counters, matview_slice(&so_far),
                              c->ahead.counters));
        TRY(advance_entry(c));
    } while (c->has_ahead && c->ahead.key.size > c->group.size &&
             memcmp(c->ahead.key.data, c->group.data, c->group.size) == 0);
    c->copies = 1;
    return SDB_OK;
}

static sdb_status load_row(struct view_cursor *c)
{
    const sdb_allocator *allocator = c->arena.allocator;
    const unsigned count = c->layout.key_count;

    c->record.size = c->group.size = 0;
    TRY(sdb__buffer_append(allocator, &c->record, c->ahead.record.data, c->ahead.record.size));
    if (count && (!c->record.size || !sdb__record_get(c->record.data, c->record.size,
                                                      c->key_numbers, count, c->nulls,
                                                      c->key_places)))
        return sdb__matview_corrupt();
    if (*c->layout.shape == MATVIEW_GROUPS) {
        TRY(sdb__matview_group_prefix(allocator, &c->layout, c->keys, count, &c->group));
        return sum_group(c);
    }
    TRY(sdb__buffer_append(allocator, &c->group, c->ahead.key.data, c->ahead.key.size));
    c->copies = sdb__counters_rows(c->ahead.counters);
    return advance_entry(c);
}

static sdb_status read_extreme(struct view_cursor *c, unsigned state, bool is_max,
                               struct value *out)
{
    struct matview_entry entry;
    sdb_status status;

    *out = value_null();
    TRY(sdb__matview_extreme_prefix(c->arena.allocator, matview_slice(&c->group), state,
                                    &c->spare));
    TRY(sdb__matview_reader_start(&c->extremes, c->txn, c->instance->keyspaces[0],
                                  matview_slice(&c->spare), is_max));
    status = sdb__matview_reader_next(&c->extremes, &entry);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    return sdb__record_get(entry.record.data, entry.record.size, c->key_numbers, 1, c->nulls, &out)
               ? SDB_OK : sdb__matview_corrupt();
}

static sdb_status read_primary_key(struct view_cursor *c, struct value *out)
{
    c->spare.size = 0;
    TRY(sdb__buffer_append(c->arena.allocator, &c->spare, c->group.data, c->group.size));
    TRY(sdb__ordered_int(c->arena.allocator, &c->spare, c->copies));
    *out = value_blob(c->spare.data, c->spare.size);
    return SDB_OK;
}

static sdb_status read_view_column(struct view_cursor *c, unsigned column, struct arena *texts,
                                   struct value *out)
{
    const unsigned state = (column - c->layout.key_count) / STATE_RESULTS;
    const unsigned result = (column - c->layout.key_count) % STATE_RESULTS;

    if (column < c->layout.key_count)
        *out = c->keys[column];
    else if (state == c->layout.state_count)
        TRY(read_primary_key(c, out));
    else if (c->layout.states[state] == STATE_EXTREME)
        TRY(read_extreme(c, state, result != 0, out));
    else
        return sdb__counters_result(texts, matview_slice(&c->counters),
                                    (enum state_kind)c->layout.states[state], state, result, out);
    return sdb__value_keep(texts, out);
}

static sdb_status next_view_rows(void *cursor, struct method_batch *batch)
{
    struct view_cursor *c = cursor;

    for (; batch->count < batch->want && (c->copies || c->has_ahead); batch->count++, c->copies--) {
        if (!c->copies) TRY(load_row(c));
        for (unsigned i = 0; i < c->instance->column_count; i++)
            if (batch->columns[i])
                TRY(read_view_column(c, i, batch->texts, &batch->columns[i][batch->count]));
    }
    return batch->count ? SDB_OK : SDB_END;
}

static void close_view_cursor(void *cursor)
{
    struct view_cursor *c = cursor;
    const sdb_allocator *allocator = c->arena.allocator;

    sdb__matview_reader_done(&c->groups);
    sdb__matview_reader_done(&c->extremes);
    sdb__buffer_done(allocator, &c->group);
    sdb__buffer_done(allocator, &c->record);
    sdb__buffer_done(allocator, &c->counters);
    sdb__buffer_done(allocator, &c->spare);
    sdb__arena_done(&c->arena);
    sdb__mem_free(allocator, c);
}

const struct method sdb__matview_method = {
    .name = "materialized view", .open = open_view, .close = close_view, .estimate = estimate_view,
    .plan = plan_view_scan, .start = start_view_scan, .next = next_view_rows,
    .close_cursor = close_view_cursor};
