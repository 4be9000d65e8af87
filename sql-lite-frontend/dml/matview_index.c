/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_index.c: the indexes of a view, each of which is a store of its own (matview_store.h).
 *
 * An entry has the indexed values, and then the identity of the row. A writer subtracts the entry
 * before it changes the row, and adds it afterwards.
 *
 * If the indexed values follow from the identity, the entry counts the row's input rows. Changes
 * then commute, as they do in the view. Otherwise the entry depends on all input rows of its group,
 * so the writer locks the group, and concurrent writers of one group conflict.
 *
 * A group may pass through a state in which an indexed value fails, as by an overflow. It is then
 * listed under MATVIEW_FAILED, so that the error goes to readers, as it does without the index.
 *
 * An index whose values may drift (method/drift.h) records the key of each group's entry, under
 * MATVIEW_INPUT and the group. A writer subtracts that key, and not the one that it would compute.
 */
#include "sql-lite-frontend/dml/matview_index.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/model/model.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/dml/matview/matview_inputs.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/method/drift.h"

struct index_plan {
    struct index_plan *next;
    const struct matview_key *key;
    struct code **parts, *having; /* a group that HAVING rejects has no entry; may be NULL */
    bool *reads;                  /* by column of the store */
    bool may_drift;
};

/* ---- planning ----------------------------------------------------------------------------- */

static bool note_column_read(void *reads, struct expr *x)
{
    if (x->kind == EXPR_COLUMN) ((bool *)reads)[x->column] = true;
    return true;
}

static sdb_status plan_index(struct planner *planner, const struct scope *scope,
                             struct expr *having, struct index_plan *plan)
{
    const struct matview_key *key = plan->key;

    plan->parts = (struct code **)sdb__plan_alloc(planner, key->count, sizeof(struct code *));
    plan->reads = sdb__plan_alloc(planner, scope->count, sizeof *plan->reads);
    TRY(planner->p->status);
    for (unsigned i = 0; i < key->count; i++) {
        (void)sdb__expr_walk(key->parts[i].expr, note_column_read, plan->reads);
        plan->may_drift |= sdb__expr_may_drift(planner->run->sql, key->parts[i].expr);
        TRY(sdb__compile(planner, key->parts[i].expr, scope, &plan->parts[i]));
    }
    assert(key->locks_groups || !plan->may_drift);
    if (!key->locks_groups || !having) return SDB_OK;
    plan->may_drift |= sdb__expr_may_drift(planner->run->sql, having);
    (void)sdb__expr_walk(having, note_column_read, plan->reads);
    return sdb__compile(planner, having, scope, &plan->having);
}

sdb_status sdb__matview_indexer_plan(struct planner *planner, const struct table *view,
                                     const struct matview_query *query, const struct index *only,
                                     struct matview_indexer *out)
{
    const unsigned width = matview_column_count(&query->layout);
    const struct matview_key *keys;
    struct binding *bindings;

    *out = (struct matview_indexer){
        .view = view, .layout = query->layout,
        .eval = {planner->run, {.allocator = planner->run->allocator}},
        .store.allocator = sdb__db_allocator(planner->run->sql->databases[view->database].db)};
    if (!view->indexes) return SDB_OK;
    keys = sdb__matview_index_keys(planner->p, view, query);
    out->columns = sdb__plan_alloc(planner, width + 1, sizeof *out->columns);
    bindings = sdb__plan_alloc(planner, width + 1, sizeof *bindings);
    TRY(planner->p->status);
    for (unsigned i = 0; i < width; i++)
        bindings[i] = (struct binding){query->store, (int)i, &out->columns[i], 0, false};
    for (; keys; keys = keys->next) {
        struct index_plan *plan;

        if (only && keys->index != only) continue;
        plan = sdb__plan_alloc(planner, 1, sizeof *plan);
        TRY(planner->p->status);
        *plan = (struct index_plan){.next = out->plans, .key = keys};
        TRY(plan_index(planner, &(struct scope){bindings, width, NULL}, query->output->where,
                       plan));
        out->plans = plan;
        out->may_drift |= plan->may_drift;
    }
    return SDB_OK;
}

/* ---- the entry of a row ------------------------------------------------------------------- */

/* Appends the indexed values to x->key. SDB_END: HAVING rejects the row. */
static sdb_status append_values(struct matview_indexer *x, const struct index_plan *plan,
                                bool *out_has_null)
{
    const struct value *value;

    for (unsigned i = 0; i < matview_column_count(&x->layout); i++)
        if (plan->reads[i])
            TRY(sdb__matview_rows_column(&x->rows, i, &x->eval.texts, &x->columns[i]));
    if (plan->having) {
        TRY(sdb__code_value(plan->having, &x->eval, &value));
        if (sdb__value_truth(value) != 1) return SDB_END;
    }
    for (unsigned i = 0; i < plan->key->count; i++) {
        TRY(sdb__code_value(plan->parts[i], &x->eval, &value));
        TRY(sdb__value_ordered(x->store.allocator, &x->key, value,
                               (enum ordered_text)plan->key->parts[i].collation));
        *out_has_null |= value->type == VALUE_NULL;
    }
    return SDB_OK;
}

/* The values must not depend on the connection or on the time, or they could not be removed. */
static sdb_status append_stable_values(struct matview_indexer *x, const struct index_plan *plan,
                                       bool *out_has_null)
{
    struct run *run = x->eval.run;
    const uint32_t *own_limits = run->limits;
    const bool exact_like = run->exact_like;
    const int64_t now_ms = run->now_ms;
    uint32_t limits[LIMITS];
    sdb_status status;

    sdb__limits_init(limits);
    sdb__arena_reset(&x->eval.texts);
    run->limits = limits;
    run->exact_like = false;
    run->now_ms = 0;
    status = append_values(x, plan, out_has_null);
    if (status >= SDB_OK && run->now_ms)
        status = FAIL(SDB_INVALID, "a row makes a date or time function read the current time");
    run->limits = own_limits;
    run->exact_like = exact_like;
    run->now_ms = now_ms;
    return status;
}

/*
 * Computes the entry of the current row. *out_unique is the prefix that no other entry of a UNIQUE
 * index may have, or is empty. SDB_END: the row has no entry.
 */
static sdb_status compute_entry(struct matview_indexer *x, const struct index_plan *plan, int sign,
                                struct matview_entry *out, size_t *out_unique)
{
    static const uint8_t tag = MATVIEW_GROUP;
    const sdb_allocator *allocator = x->store.allocator;
    bool has_null = false;
    sdb_status status;

    x->key.size = x->counters.size = 0;
    TRY(sdb__buffer_append(allocator, &x->key, &tag, 1));
    status = append_stable_values(x, plan, &has_null);
    *out_unique = status == SDB_OK && !has_null ? x->key.size : 0;
    if (matview_is_row_error(status) && plan->key->locks_groups) {
        x->key.data[0] = MATVIEW_FAILED;
        x->key.size = 1;
    } else {
        TRY(status);
    }
    TRY(sdb__buffer_append(allocator, &x->key, x->rows.identity.data, x->rows.identity.size));
    if (x->key.size > MATVIEW_KEY_MAX)
        return FAIL(SDB_LIMIT, "a key of index %s, with the key of its row, exceeds the limit of "
                    "%d bytes", plan->key->index->name, MATVIEW_KEY_MAX);
    TRY(sdb__counters_put(allocator, &x->counters, ROW_COUNT_SLOT,
                          plan->key->locks_groups ? sign : sign * x->rows.inputs));
    *out = (struct matview_entry){matview_slice(&x->key), {"", 0}, matview_slice(&x->counters)};
    return SDB_OK;
}

static sdb_txn *indexer_txn(const struct matview_indexer *x)
{
    return table_txn(x->eval.run, x->view);
}

/* Starts to read the rows with a prefix, and in an on-demand view from a position. */
static sdb_status start_rows(struct matview_indexer *x, sdb_slice prefix, int64_t position)
{
    struct matview_range *range = &x->rows.walk.range;
    const struct value first = value_int(position);

    if (!x->rows.keyspace)
        TRY(sdb__matview_rows_init(&x->rows, x->eval.run->allocator, &x->layout,
                                   x->view->keyspace));
    range->is_shortened = true;
    TRY(sdb__matview_range_begin(range, prefix));
    if (position) TRY(sdb__matview_range_bound(range, &first, ORDERED_BYTES, false, true));
    return sdb__matview_rows_start(&x->rows, x->eval.run, indexer_txn(x), NULL, NULL);
}

/* ---- recorded entries --------------------------------------------------------------------- */

static sdb_status records_entries(const struct matview_indexer *x, const struct index_plan *plan,
                                  bool *out)
{
    *out = false;
    if (!plan->may_drift) return SDB_OK;
    return sdb__matview_is_recorded(indexer_txn(x), plan->key->index->keyspace, out);
}

sdb_status sdb__matview_indexer_lacks_records(const struct matview_indexer *x, bool *out)
{
    *out = false;
    for (const struct index_plan *plan = x->plans; plan && !*out; plan = plan->next) {
        bool is_recorded;

        TRY(records_entries(x, plan, &is_recorded));
        *out = plan->may_drift && !is_recorded;
    }
    return SDB_OK;
}

/* Sets x->input_key for the current row. */
static sdb_status make_input_key(struct matview_indexer *x)
{
    x->input_key.size = 0;
    TRY(sdb__buffer_append(x->store.allocator, &x->input_key, x->rows.identity.data,
                           x->rows.identity.size));
    x->input_key.data[0] = MATVIEW_INPUT;
    return SDB_OK;
}

static sdb_status record_entry(struct matview_indexer *x, const struct index *index, sdb_slice key)
{
    TRY(make_input_key(x));
    return sdb_put(indexer_txn(x), index->keyspace, matview_slice(&x->input_key), key);
}

static sdb_status entry_of_key(struct matview_indexer *x, sdb_slice key, int sign,
                               struct matview_entry *out)
{
    if (!key.size) return sdb__matview_corrupt();
    x->counters.size = 0;
    TRY(sdb__counters_put(x->store.allocator, &x->counters, ROW_COUNT_SLOT, sign));
    *out = (struct matview_entry){key, {"", 0}, matview_slice(&x->counters)};
    return SDB_OK;
}

/* Deletes the current row's record, and returns the entry that cancels it. SDB_END: it has none. */
static sdb_status take_recorded_entry(struct matview_indexer *x, const struct index *index,
                                      struct matview_entry *out)
{
    TRY(make_input_key(x));
    const sdb_status status =
        sdb__model_get(indexer_txn(x), index->keyspace, matview_slice(&x->input_key), &x->key);

    TRY(status == SDB_NOTFOUND ? SDB_END : status);
    TRY(sdb__del_known(indexer_txn(x), index->keyspace, matview_slice(&x->input_key)));
    return entry_of_key(x, matview_slice(&x->key), -1, out);
}

static sdb_status sum_recorded_entries(struct matview_indexer *x, const struct index *index,
                                       uint64_t *checksum)
{
    static const uint8_t tag = MATVIEW_INPUT;
    struct matview_entry entry;
    sdb_slice group, key;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(indexer_txn(x), index->keyspace, &(sdb_range){.prefix = {&tag, 1}},
                        &cursor));
    do {
        status = sdb_cursor_next(cursor, &group, &key);
        if (status == SDB_OK) status = entry_of_key(x, key, 1, &entry);
        if (status == SDB_OK) status = sdb__matview_add_to_checksum(checksum, &entry);
    } while (status == SDB_OK);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- single rows -------------------------------------------------------------------------- */

static sdb_status lock_group(struct matview_indexer *x, const struct index *index,
                             sdb_slice identity)
{
    x->key.size = 0;
    TRY(sdb__buffer_append(x->store.allocator, &x->key, identity.data, identity.size));
    x->key.data[0] = MATVIEW_LOCK;
    return sdb__model_lock_key(indexer_txn(x), index->keyspace, matview_slice(&x->key));
}

static sdb_status apply_row(struct matview_indexer *x, sdb_slice identity, int sign)
{
    TRY(start_rows(x, identity, 0));
    x->rows.is_locked = true; /* for an index that reads an aggregate */
    TRY(sdb__matview_rows_next(&x->rows));
    for (const struct index_plan *plan = x->plans; plan; plan = plan->next) {
        struct matview_entry entry;
        size_t unique;
        bool is_recorded;

        TRY(records_entries(x, plan, &is_recorded));
        const sdb_status status = is_recorded && sign < 0
                                      ? take_recorded_entry(x, plan->key->index, &entry)
                                      : compute_entry(x, plan, sign, &entry, &unique);

        if (status == SDB_END) continue;
        TRY(status);
        if (is_recorded && sign > 0) TRY(record_entry(x, plan->key->index, entry.key));
        TRY(sdb__matview_writer_begin(&x->store, indexer_txn(x), plan->key->index->keyspace));
        TRY(sdb__matview_writer_add(&x->store, &entry));
    }
    return SDB_OK;
}

sdb_status sdb__matview_indexer_apply(struct matview_indexer *x, sdb_slice identity, int sign)
{
    unsigned tracking;
    sdb_status status;

    assert(x->plans && !x->store.writes_bases && (sign == 1 || sign == -1));
    for (const struct index_plan *plan = x->plans; plan && sign < 0; plan = plan->next)
        if (plan->key->locks_groups && !MUTANT(indexed_group_not_locked))
            TRY(lock_group(x, plan->key->index, identity));
    tracking = sdb__model_untracked_begin(indexer_txn(x));
    status = apply_row(x, identity, sign);
    sdb__matview_reader_stop(&x->rows.walk.reader);
    sdb__matview_reader_stop(&x->rows.extremes);
    sdb__model_untracked_end(indexer_txn(x), tracking);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- all rows ----------------------------------------------------------------------------- */

static sdb_status require_unique(struct matview_indexer *x, const struct index *index,
                                 sdb_slice values)
{
    struct matview_reader reader = {.allocator = x->eval.run->allocator};
    sdb_status status = sdb__matview_reader_start(&reader, indexer_txn(x), index->keyspace,
                                                  &(sdb_range){.prefix = values}, false);

    if (status == SDB_OK && reader.has_next)
        status = FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: index '%s'", index->name);
    sdb__matview_reader_done(&reader);
    return status;
}

/* Adds the entries to `checksum`, or if that is NULL to x->store. */
static sdb_status index_rows(struct matview_indexer *x, const struct index_plan *plan,
                             int64_t position, uint64_t *checksum)
{
    static const uint8_t tag = MATVIEW_GROUP;
    const struct index *index = plan->key->index;
    const bool records = !checksum && plan->may_drift;
    sdb_status status;

    if (records) TRY(sdb__matview_begin_recording(indexer_txn(x), index->keyspace));
    TRY(start_rows(x, (sdb_slice){&tag, 1}, position));
    while ((status = sdb__matview_rows_next(&x->rows)) == SDB_OK) {
        struct matview_entry entry;
        size_t unique;

        TRY(run_check(x->eval.run));
        status = compute_entry(x, plan, 1, &entry, &unique);
        if (status == SDB_END) continue;
        TRY(status);
        if (!checksum && index->unique && unique && *x->layout.shape == MATVIEW_SNAPSHOT)
            TRY(require_unique(x, index, (sdb_slice){entry.key.data, unique}));
        if (records) TRY(record_entry(x, index, entry.key));
        TRY(checksum ? sdb__matview_add_to_checksum(checksum, &entry)
                     : sdb__matview_writer_add(&x->store, &entry));
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__matview_indexer_fill(struct matview_indexer *x, int64_t position)
{
    for (const struct index_plan *plan = x->plans; plan; plan = plan->next) {
        TRY(sdb__matview_writer_begin(&x->store, indexer_txn(x), plan->key->index->keyspace));
        if (!position) TRY(sdb__matview_writer_clear(&x->store));
        x->store.writes_bases = true;
        TRY(index_rows(x, plan, position, NULL));
    }
    return SDB_OK;
}

sdb_status sdb__matview_indexer_check(struct matview_indexer *x)
{
    for (const struct index_plan *plan = x->plans; plan; plan = plan->next) {
        const struct index *index = plan->key->index;
        uint64_t stored = 0, computed = 0, recorded = 0;
        sdb_status status;
        bool is_recorded;

        TRY(index_rows(x, plan, 0, &computed));
        TRY(records_entries(x, plan, &is_recorded));
        status = sdb__matview_checksum(x->eval.run, indexer_txn(x), index->keyspace, &stored);
        if (status == SDB_OK && is_recorded) status = sum_recorded_entries(x, index, &recorded);
        if (status != SDB_CORRUPT) TRY(status);
        if (status != SDB_OK || (is_recorded && stored != recorded) ||
            (stored != computed && !plan->may_drift))
            return FAIL(SDB_CORRUPT, "index %s differs from its rows; run REINDEX", index->name);
        if (stored != computed) return sdb__drift_fail_index(index);
    }
    return SDB_OK;
}

void sdb__matview_indexer_done(struct matview_indexer *x)
{
    if (!x->plans) return;
    sdb__matview_rows_done(&x->rows);
    sdb__matview_writer_done(&x->store);
    sdb__buffer_done(x->store.allocator, &x->key);
    sdb__buffer_done(x->store.allocator, &x->counters);
    sdb__buffer_done(x->store.allocator, &x->input_key);
    sdb__arena_done(&x->eval.texts);
    x->eval.texts = (struct arena){.allocator = x->eval.run->allocator};
}
