/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyspace_table_scan.c: reads a keyspace table.
 *
 * Terms on the key narrow a half-open range. Each batch opens a storage cursor on what is left of
 * it, so no cursor stays open while other statements write or roll back.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "index/kv/core/range.h"
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/models/keyspace/keyspace_table.h"
#include "sql-lite-frontend/plan/cost.h"

/* A batch ends after this many bytes, which bounds the memory for large values. */
enum { ENTRY_BATCH_BYTES = 1 << 20 };

struct entry_cursor {
    const struct instance *instance;
    const struct method_scan *scan;
    sdb_keyspace *keyspace; /* NULL: there are no more rows */
    bool has_upper, is_reversed;
    struct buffer lower, upper, bound; /* `bound` may replace one of the others */
};

/* ---- planning ----------------------------------------------------------------------------- */

static bool is_key_comparison(const struct method_term *term)
{
    return term->op <= TERM_IS && term->op != TERM_NE && term->collation == ORDERED_BYTES &&
           !term->converts_column;
}

static bool is_key_glob(const struct method_term *term)
{
    return term->op == TERM_CALL && !term->is_user_function && term->position == 1 &&
           term->arg_count == 1 && strcmp(term->function, "glob") == 0;
}

static sdb_status plan_keyspace_argument(const struct instance *instance, struct method_path *path)
{
    for (struct method_term *term = path->terms; term < path->terms + path->term_count; term++) {
        if (term->column != ENTRY_KEYSPACE || term->op != TERM_EQ) continue;
        path->verdict = term->usable ? PATH_FOUND : PATH_IMPOSSIBLE;
        term->used = term->exact = term->usable;
        if (term->usable) return SDB_OK;
    }
    if (path->verdict == PATH_IMPOSSIBLE) return SDB_OK;
    return FAIL(SDB_INVALID, "%s needs the name of a keyspace: %s('NAME')", instance->name,
                instance->name);
}

sdb_status sdb__keyspace_table_plan(struct instance *instance, struct method_path *path)
{
    /* Plans are cached, and the keyspace can grow without SQL, so it is assumed to be large. */
    enum { ASSUMED_ROWS = 1000000, ROWS_PER_MATCH = 10 };
    const struct keyspace_table *table = instance->self;
    const struct method_term *order = path->order_count ? path->orders : NULL;
    bool is_point = false;

    path->verdict = PATH_FOUND;
    if (!*table->name) TRY(plan_keyspace_argument(instance, path));
    path->rows = ASSUMED_ROWS;
    path->description = "all keys";
    for (struct method_term *term = path->terms; term < path->terms + path->term_count; term++) {
        if (term->column != ENTRY_KEY || !term->usable) continue;
        term->exact = is_key_comparison(term);
        term->used = term->exact || is_key_glob(term);
        if (!term->used) continue;
        is_point = is_point || term->op == TERM_EQ || term->op == TERM_IS;
        path->rows = is_point ? 1 : 1 + path->rows / ROWS_PER_MATCH;
        path->description = is_point ? "one key" : "key range";
    }
    path->sorted = order && order->op == TERM_COLUMN && order->column == ENTRY_KEY &&
                   order->collation == ORDERED_BYTES;
    path->cost = SEEK_COST + path->rows;
    return SDB_OK;
}

/* ---- the range ---------------------------------------------------------------------------- */

static int compare_entry_bounds(const struct buffer *a, const struct buffer *b)
{
    return compare_keys((struct bytes){a->data, a->size}, (struct bytes){b->data, b->size});
}

/* Moves c->lower or c->upper to c->bound, if that narrows the range. */
static void apply_entry_bound(struct entry_cursor *c, struct buffer *side)
{
    const int order = compare_entry_bounds(&c->bound, side);
    const struct buffer old = *side;

    if (side == &c->lower ? order <= 0 : c->has_upper && order >= 0) return;
    c->has_upper = c->has_upper || side == &c->upper;
    *side = c->bound;
    c->bound = old;
}

/* The bound lies just before or just after `key`, which may be longer than any stored key. */
static sdb_status narrow_entries(struct entry_cursor *c, struct buffer *side, sdb_slice key,
                                 bool is_after)
{
    const sdb_allocator *a = c->instance->allocator;
    const bool is_long = key.size > SDB_KEY_MAX;

    TRY(sdb__buffer_set(a, &c->bound, (struct bytes){key.data, is_long ? SDB_KEY_MAX : key.size}));
    if (is_after || is_long) TRY(sdb__buffer_append(a, &c->bound, "", 1));
    apply_entry_bound(c, side);
    return SDB_OK;
}

static sdb_status narrow_by_comparison(struct entry_cursor *c, enum term_op op,
                                       const struct value *v)
{
    const uint8_t type = ((const struct keyspace_table *)c->instance->self)->types[ENTRY_KEY];
    const bool has_lower = op != TERM_LT && op != TERM_LE;
    const bool has_upper = op != TERM_GT && op != TERM_GE;

    /* Numbers sort before all text, and text before all blobs. */
    if (v->type == VALUE_NULL || (v->type < type && has_upper) || (v->type > type && has_lower))
        return narrow_entries(c, &c->upper, (sdb_slice){"", 0}, false); /* no key is before it */
    if (v->type != type) return SDB_OK;
    if (has_lower) TRY(narrow_entries(c, &c->lower, (sdb_slice){v->data, v->size}, op == TERM_GT));
    if (has_upper) TRY(narrow_entries(c, &c->upper, (sdb_slice){v->data, v->size}, op != TERM_LT));
    return SDB_OK;
}

/* Uses the text before the first wildcard. It also ends before 0xff, which has no successor. */
static sdb_status narrow_by_glob(struct entry_cursor *c, const struct value *pattern)
{
    size_t size = 0;

    if (pattern->type != VALUE_TEXT) return SDB_OK;
    while (size < pattern->size && size < SDB_KEY_MAX && !strchr("*?[\xff", pattern->data[size]))
        size++;
    if (!size) return SDB_OK;
    TRY(narrow_entries(c, &c->lower, (sdb_slice){pattern->data, size}, false));
    TRY(sdb__buffer_set(c->instance->allocator, &c->bound, (struct bytes){pattern->data, size}));
    c->bound.data[size - 1]++;
    apply_entry_bound(c, &c->upper);
    return SDB_OK;
}

static bool scans_no_key(const struct entry_cursor *c)
{
    return c->has_upper && compare_entry_bounds(&c->lower, &c->upper) >= 0;
}

/* Returns a prefix of every key in the cursor's range. */
static sdb_slice scanned_prefix(const struct entry_cursor *c)
{
    const uint8_t *lower = c->lower.data, *upper = c->upper.data;
    size_t size = 0;

    if (!c->has_upper) return (sdb_slice){"", 0};
    while (size < c->lower.size && size < c->upper.size && lower[size] == upper[size]) size++;
    if (size < c->lower.size && size + 1 == c->upper.size && lower[size] + 1 == upper[size]) size++;
    return (sdb_slice){lower, size};
}

/* A table whose keyspace does not exist is empty. For a function, that is an error. */
static sdb_status find_scanned_keyspace(struct entry_cursor *c)
{
    const struct keyspace_table *table = c->instance->self;
    const struct method_term *term = c->scan->path->terms;
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_status status;

    if (!*table->name) {
        while (!term->used || term->column != ENTRY_KEYSPACE) term++;
        assert(term < c->scan->path->terms + c->scan->path->term_count);
        TRY(sdb__keyspace_table_name(term->args[0]->data,
                                     term->args[0]->type == VALUE_TEXT ? term->args[0]->size : 0,
                                     name));
    }
    TRY(sdb__use_check(c->instance->sql,
                       &(struct sql_use){SQL_USES_KEYS, *table->name ? table->name : name,
                                         .prefix = scanned_prefix(c),
                                         .is_empty = scans_no_key(c)}));
    status = sdb_keyspace_open(c->instance->db, *table->name ? table->name : name,
                               SDB_KEYSPACE_MUST_EXIST, &c->keyspace);
    if (status != SDB_NOTFOUND) return status;
    return *table->name ? SDB_OK : FAIL(SDB_INVALID, "no such keyspace: %s", name);
}

sdb_status sdb__keyspace_table_start(struct instance *instance, const struct method_scan *scan,
                                     void **cursor)
{
    const struct method_path *path = scan->path;
    struct entry_cursor *c = *cursor;

    if (!c) *cursor = c = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
    if (!c) return SDB_NOMEM;
    c->instance = instance;
    c->scan = scan;
    c->keyspace = NULL;
    c->lower.size = c->upper.size = 0;
    c->has_upper = false;
    c->is_reversed = path->sorted && path->orders[0].descending;
    for (unsigned i = 0; i < path->term_count; i++) {
        const struct method_term *term = &path->terms[i];

        if (!term->used || term->column != ENTRY_KEY) continue;
        if (term->op == TERM_CALL) TRY(narrow_by_glob(c, term->args[0]));
        else TRY(narrow_by_comparison(c, (enum term_op)term->op, term->args[0]));
    }
    return find_scanned_keyspace(c);
}

/* ---- rows --------------------------------------------------------------------------------- */

static sdb_status put_entry_bytes(const struct entry_cursor *c, enum entry_column column,
                                  sdb_slice bytes, struct method_batch *batch)
{
    const struct keyspace_table *table = c->instance->self;
    struct value *out;

    if (!batch->columns[column]) return SDB_OK;
    TRY(sdb__keyspace_table_validate(c->instance, column, bytes));
    out = &batch->columns[column][batch->count];
    *out = table->types[column] == VALUE_BLOB ? value_blob(bytes.data, bytes.size)
                                              : value_text(bytes.data, bytes.size);
    return sdb__value_keep(batch->texts, out);
}

static sdb_status put_entry_row(const struct entry_cursor *c, sdb_slice key, sdb_slice value,
                                struct method_batch *batch)
{
    TRY(put_entry_bytes(c, ENTRY_KEY, key, batch));
    TRY(put_entry_bytes(c, ENTRY_VALUE, value, batch));
    if (batch->columns[ENTRY_EXPIRY]) {
        uint64_t ms;

        TRY(sdb_expiry_get(c->scan->txn, c->keyspace, key, &ms));
        batch->columns[ENTRY_EXPIRY][batch->count] = entry_expiry_value(ms);
    }
    if (batch->columns[ENTRY_KEYSPACE]) {
        const char *name = sdb_keyspace_name(c->keyspace);

        batch->columns[ENTRY_KEYSPACE][batch->count] = value_text(name, strlen(name));
    }
    batch->count++;
    return SDB_OK;
}

/* Fills the batch and removes its keys from the range. SDB_END: the range has ended. */
static sdb_status read_entry_batch(struct entry_cursor *c, sdb_cursor *entries,
                                   struct method_batch *batch)
{
    sdb_slice key, value = {0}, *wanted = batch->columns[ENTRY_VALUE] ? &value : NULL;
    size_t bytes = 0;

    do {
        TRY(c->is_reversed ? sdb_cursor_prev(entries, &key, wanted)
                           : sdb_cursor_next(entries, &key, wanted));
        TRY(put_entry_row(c, key, value, batch));
        bytes += value.size;
    } while (batch->count < batch->want && bytes < ENTRY_BATCH_BYTES);
    return narrow_entries(c, c->is_reversed ? &c->upper : &c->lower, key, !c->is_reversed);
}

sdb_status sdb__keyspace_table_next(void *cursor, struct method_batch *batch)
{
    struct entry_cursor *c = cursor;
    const sdb_slice lower = {c->lower.data, c->lower.size}, upper = {c->upper.data, c->upper.size};
    const sdb_range range = {.lower = &lower, .upper = c->has_upper ? &upper : NULL};
    sdb_cursor *entries;
    sdb_status status;

    if (!c->keyspace || scans_no_key(c)) return SDB_END;
    TRY(run_check(c->scan->run));
    TRY(sdb_cursor_open(c->scan->txn, c->keyspace, &range, &entries));
    status = read_entry_batch(c, entries, batch);
    sdb_cursor_close(entries);
    if (status != SDB_END) return status;
    c->keyspace = NULL;
    return batch->count ? SDB_OK : SDB_END;
}

void sdb__keyspace_table_close_cursor(void *cursor)
{
    struct entry_cursor *c = cursor;

    sdb__buffer_done(c->instance->allocator, &c->lower);
    sdb__buffer_done(c->instance->allocator, &c->upper);
    sdb__buffer_done(c->instance->allocator, &c->bound);
    sdb__mem_free(c->instance->allocator, c);
}
