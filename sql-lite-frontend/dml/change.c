/* SPDX-License-Identifier: Apache-2.0 */
/*
 * change.c: rows are changed that a plan gives (plan_change.c).
 *
 * All are read before the first is written, unless they come of VALUES or of other tables: nothing
 *   meets what it has written itself. Those that find no room in memory wait in the database file.
 *   If others write meanwhile, a row is read again before it is changed. Who deletes all rows, of
 *   which nobody else is to hear, empties the keyspaces.
 */
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/small_disk.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/dml/method_write.h"
#include "sql-lite-frontend/legacy/dml/outdated_write.h"
#include "sql-lite-frontend/dml/quota.h"
#include "sql-lite-frontend/dml/row_hook.h"
#include "sql-lite-frontend/dml/change_counters.h"
#include "sql-lite-frontend/dml/set_values.h"
#include "sql-lite-frontend/exec/blob_value.h"
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/method/uncommitted_rows.h"

/* Tells whoever wants to know; `old`, `row`: as note_row has them. */
static void tell(const struct changer *c, const struct value *old, const struct value *row)
{
    const struct writer *w = c->writer;
    const struct table *table = w->table;
    const struct hooks *hooks = &w->eval.run->sql->hooks;

    if (!hooks->row || c->is_view || table->without_rowid || table_is_virtual(table)) return;
    hooks->row(hooks->row_context, !old ? SDB_INSERT : row ? SDB_UPDATE : SDB_DELETE, table->schema,
               table->name, row ? w->number_at->i : old[table->column_count].i);
}

/*
 * What subqueries of RETURNING have found of the table is void with each row, but not what those of
 * ON CONFLICT have. So they have runs of their own, which are counted from the top.
 */
static sdb_status return_row(struct changer *c, struct rowlist *returned)
{
    struct eval *e = &c->writer->eval;
    const uint64_t runs = e->run->runs;
    const struct value *value;
    sdb_status status = SDB_OK;

    if (c->returns_own) e->run->runs = UINT64_MAX - c->returns++;
    for (unsigned i = 0; status == SDB_OK && i < c->returning->result.count; i++)
        status = sdb__code_value(c->returned[i], e, &value);
    e->run->runs = runs;
    return status == SDB_OK ? sdb__rowlist_add(returned, e->run, c->result, 0) : status;
}

/*
 * Counts a row, keeps what RETURNING says of it, and does what triggers and foreign keys do after
 * it. `old`, `row`: as sdb__references_note has them.
 */
static sdb_status note_row(struct changer *c, const struct value *old, const struct value *row,
                           struct rowlist *returned)
{
    struct writer *w = c->writer;
    bool ignored;

    if (w->eval.run->quota) TRY(sdb__quota_judge(w->eval.run));
    w->eval.run->changes++;
    if (row && table_has_engine(w->table)) TRY(row_hook(w, old, row)); /* it has a rowid now */
    tell(c, old, row);
    if (w->references) TRY(counted_actions(w, old, row));
    if (c->returning) TRY(return_row(c, returned));
    return c->triggers ? sdb__triggers_run(c->triggers, TRIGGER_AFTER, &ignored) : SDB_OK;
}

/* What is done for a view's row: it does not count as a change. */
static sdb_status run_instead(struct changer *c, const struct value *old, const struct value *row,
                              struct rowlist *returned)
{
    struct run *run = c->writer->eval.run;
    bool skip;

    TRY(sdb__triggers_run(c->triggers, TRIGGER_INSTEAD, &skip));
    if (skip) return SDB_OK;
    TRY(note_row(c, old, row, returned));
    run->changes--;
    return SDB_OK;
}

static void set_target(struct writer *w, int target, const struct value *value)
{
    if (target == ROWID)
        w->number = *value;
    else
        w->row[target] = *value;
}

/* Has the writer hold a row as it is: its last value is its number. */
static void take_row(struct writer *w, const struct value *row)
{
    unsigned count = w->table->column_count;

    memcpy(w->row, row, count * sizeof *row);
    w->number = *w->number_at = row[count];
    if (w->table->rowid >= 0) w->row[w->table->rowid] = row[count];
}

/*
 * Notes that `c` writes now. Returns whether it was also the last to write its table.
 *
 * Tables remember their last writer and highest rowid for an epoch. A new one begins with a changer
 * that may write behind their backs: for an engine, for AUTOINCREMENT, or with an older schema.
 */
static bool take_turn(struct changer *c)
{
    struct sdb_sql *sql = c->writer->eval.run->sql;
    struct table *table = c->writer->table;
    bool was_last;

    if (sql->last_changer == c && c->has_written) return true;
    if (!sql->last_changer || table->spec || table->autoincrement || c->schema != sql->schema)
        sql->changer_epoch++;
    if (table->changer_epoch != sql->changer_epoch) {
        table->changer_epoch = sql->changer_epoch;
        table->last_changer = NULL;
        table->knows_last = false;
    }
    was_last = c->has_written &&
               (table->last_changer == c || MUTANT(other_writer_of_table_missed));
    sql->last_changer = table->last_changer = c;
    c->has_written = true;
    return was_last;
}

/* Called before each row is written: triggers, foreign keys or functions may have changed rows. */
static void look_around(struct changer *c)
{
    if (!take_turn(c)) c->is_stale = true;
}

/* Has the writer hold a row that was read, as it is by now. */
static sdb_status hold_row(struct changer *c, const struct value **row, bool *out_gone)
{
    struct writer *w = c->writer;
    sdb_status status;

    *out_gone = false;
    look_around(c);
    if ((c->is_stale || w->has_replaced) && !c->is_view) {
        status = w->table->method->fetch(w, row);
        *out_gone = status == SDB_NOTFOUND;
        if (status != SDB_OK) return *out_gone ? SDB_OK : status;
    }
    take_row(w, *row);
    return SDB_OK;
}

/* What triggers do before a change may change the row, or remove it. */
static sdb_status run_before(struct changer *c, const struct value **row, bool *out_skip)
{
    *out_skip = false;
    if (!c->triggers) return SDB_OK;
    TRY(sdb__triggers_run(c->triggers, TRIGGER_BEFORE, out_skip));
    return *out_skip ? SDB_OK : hold_row(c, row, out_skip);
}

static void set_targets(struct writer *w, const struct value *values, const int *targets,
                        unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        set_target(w, targets[i], &values[i]);
        if (targets[i] != ROWID && targets[i] != w->table->rowid) continue;
        *w->number_at = values[i];
        if (w->table->rowid >= 0) w->row[w->table->rowid] = values[i];
    }
}

/* The key of a row that was read: borrowed until the next one is asked for. */
static sdb_status key_of(struct writer *w, const struct value *old, sdb_slice *out)
{
    TRY(sdb__writer_key(w, old, old[w->table->column_count].i, &w->old_key));
    *out = (sdb_slice){w->old_key.data, w->old_key.size};
    return SDB_OK;
}

/* Converts the rowid that BEFORE triggers see. SQLite refuses a wrong one before it runs them. */
static sdb_status show_rowid(struct writer *w)
{
    TRY(sdb__value_apply(&w->eval.texts, AFFINITY_INTEGER, w->number_at));
    return w->number_at->type == VALUE_INT || w->table->without_rowid || !w->has_sqlite_order
               ? SDB_OK : sdb__number_mismatch(w);
}

/* Completes the new row for the triggers. */
static sdb_status show_row(struct changer *c)
{
    TRY(show_rowid(c->writer));
    TRY(sdb__writer_generate(c->writer));
    return sdb__triggers_include(c->triggers, TRIGGER_BEFORE)
               ? sdb__writer_check_types_early(c->writer) : SDB_OK;
}

static sdb_status update_row(struct changer *c, const struct value *old, const struct value *values,
                             const int *targets, unsigned count, struct rowlist *returned)
{
    struct writer *w = c->writer;
    enum written written;
    sdb_slice key;
    bool skip;

    TRY(hold_row(c, &old, &skip));
    if (skip) return SDB_OK;
    w->is_updating = true;
    if (w->changes && w->targets != targets) sdb__writer_note_targets(w, targets, count);
    if (c->set) TRY(sdb__set_evaluate(c->set, values, old, &values));
    memcpy(c->old, old, (w->table->column_count + 1) * sizeof *old);
    set_targets(w, values, targets, count);
    if (c->triggers) /* AFTER triggers see the row that the update completes */
        TRY(c->is_view || sdb__triggers_include(c->triggers, TRIGGER_BEFORE) ? show_row(c)
                                                                             : show_rowid(w));
    if (c->is_view) return run_instead(c, c->old, w->row, returned);
    TRY(run_before(c, &old, &skip));
    if (skip) return SDB_OK;
    if (c->triggers) set_targets(w, values, targets, count); /* on the row that they left */
    TRY(key_of(w, old, &key));
    TRY(w->table->method->update(w, key, old, &written));
    for (unsigned rounds = 1; written == WRITTEN_OUTDATED; rounds++) {
        TRY(limit_judge(w->eval.run->limits, SDB_LIMIT_TRIGGER_DEPTH, rounds));
        TRY(hold_row(c, &old, &skip));
        if (skip) return SDB_OK;
        set_targets(w, values, targets, count);
        TRY(w->table->method->update(w, key, old, &written));
    }
    return written == WRITTEN_ROW ? note_row(c, old, w->row, returned) : SDB_OK;
}

/* Another row is where this one was to go. */
static sdb_status upsert_row(struct changer *c, const struct upsert *upsert,
                             struct rowlist *returned)
{
    struct writer *w = c->writer;
    unsigned count = upsert->sets.count, columns = w->table->column_count;
    const struct upserting *u = c->upserts;
    struct triggers *triggers = c->triggers;
    struct trial *trials = w->trials;
    enum conflict conflict = w->conflict;
    const int64_t changes = w->eval.run->changes;
    struct value *values = sdb__arena_alloc(&w->eval.texts, count * sizeof *values);
    const struct value *value, *old;
    sdb_status status;

    while (u->upsert != upsert) u++;
    if (!values) return SDB_NOMEM;
    memcpy(c->excluded, w->row, columns * sizeof *w->row);
    c->excluded[columns] = *w->number_at;
    if (u->where) {
        TRY(sdb__code_value(u->where, &w->eval, &value));
        if (sdb__value_truth(value) != 1) return SDB_OK;
    }
    for (unsigned i = 0; i < count; i++) {
        TRY(sdb__code_value(u->codes[i], &w->eval, &value));
        values[i] = *value;
        /* It may point into the conflicting row, which is read again after a trigger's write. */
        if (value_is_bytes(value)) TRY(sdb__value_keep(&w->eval.texts, &values[i]));
    }
    TRY(sdb__writer_keep_other(w, &old));
    c->triggers = u->triggers;
    w->conflict = CONFLICT_ABORT; /* whatever the INSERT says, or a constraint */
    w->trials = w->update_trials;
    status = update_row(c, old, values, u->targets, count, returned);
    w->trials = trials;
    w->conflict = conflict;
    c->upserted += w->eval.run->changes - changes;
    c->triggers = triggers;
    return status;
}

/* SQLite applies no affinity to a row for a view, but reads integers in REAL columns as reals. */
static sdb_status insert_into_view(struct changer *c, struct rowlist *returned)
{
    struct writer *w = c->writer;

    for (unsigned i = 0; i < w->table->column_count; i++)
        if (w->table->columns[i].affinity == AFFINITY_REAL && w->row[i].type == VALUE_INT &&
            w->has_sqlite_order)
            w->row[i] = value_real((double)w->row[i].i);
    return run_instead(c, NULL, w->row, returned);
}

/* Has the writer hold a new row: the given values, and defaults for the others. */
static sdb_status set_inserted(const struct changer *c, const struct binding *from, unsigned row)
{
    struct writer *w = c->writer;
    const unsigned count = w->table->column_count;
    const int *const positions = c->positions, number = positions[count];
    struct value *const values = w->row;

    for (unsigned i = 0; i < count; i++) {
        const struct value *value;

        if (positions[i] >= 0) {
            values[i] = from[positions[i]].values[row & from[positions[i]].mask];
        } else if (w->standards[i]) {
            TRY(sdb__code_value(w->standards[i], &w->eval, &value));
            values[i] = *value;
        } else {
            values[i] = value_null();
        }
    }
    w->number = number >= 0 ? from[number].values[row & from[number].mask] : value_null();
    return SDB_OK;
}

static sdb_status insert_row(struct changer *c, const struct binding *from, unsigned row,
                             struct rowlist *returned)
{
    struct writer *w = c->writer;
    struct upsert *upsert;
    enum written written;
    bool skip;

    c->has_begun_row = true;
    sdb__arena_reset(&w->eval.texts);
    w->is_updating = false;
    TRY(set_inserted(c, from, row));
    if (c->is_view) return insert_into_view(c, returned);
    if (c->triggers) {
        const struct value *number = w->table->rowid >= 0 ? &w->row[w->table->rowid] : &w->number;

        *w->number_at = number->type == VALUE_NULL ? value_int(-1) : *number;
        TRY(show_row(c));
        TRY(sdb__triggers_run(c->triggers, TRIGGER_BEFORE, &skip));
        if (skip) return SDB_OK;
    }
    look_around(c);
    TRY(w->table->method->insert(w, &written, &upsert));
    if (written == WRITTEN_IN_THE_WAY) return upsert_row(c, upsert, returned);
    return written == WRITTEN_ROW ? note_row(c, NULL, w->row, returned) : SDB_OK;
}

sdb_status sdb__change_insert(struct changer *changer, const struct binding *from, unsigned row)
{
    return insert_row(changer, from, row, NULL);
}

/* A row of the SELECT: new values, then the old row, then its number. */
static sdb_status change_row(struct changer *c, const struct value *row, struct rowlist *returned)
{
    struct writer *w = c->writer;
    const struct value *old = row + c->target_count;
    sdb_slice key;
    bool skip;

    c->has_begun_row = true;
    sdb__arena_reset(&w->eval.texts);
    for (unsigned i = 0; i < c->found_count; i++) c->found[i] = old[w->table->column_count + 1 + i];
    if (c->kind == STATEMENT_UPDATE)
        return update_row(c, old, row, c->targets, c->target_count, returned);
    TRY(hold_row(c, &old, &skip));
    if (skip) return SDB_OK;
    memcpy(c->old, old, (w->table->column_count + 1) * sizeof *old);
    if (c->is_view) return run_instead(c, c->old, NULL, returned);
    TRY(run_before(c, &old, &skip));
    if (skip) return SDB_OK;
    TRY(key_of(w, old, &key));
    if (!table_is_virtual(w->table)) TRY(row_hook(w, old, NULL));
    TRY(w->table->method->remove(w, key, old));
    return note_row(c, old, NULL, returned);
}

/* SDB_CORRUPT: the table's one index, or else its generated columns, differ for the row. */
static sdb_status compare_results(struct writer *w)
{
    const int64_t number = w->table->without_rowid ? 0 : w->number.i;
    bool has_changed;

    w->drifts = NULL; /* any difference counts */
    if (w->table->indexes) {
        TRY(sdb__writer_key(w, w->row, number, &w->key));
        return sdb__entry_verify(w, w->table->indexes, 0, number);
    }
    TRY(sdb__writer_regenerate(w, &has_changed));
    return has_changed ? FAIL(SDB_CORRUPT, "table %s has old results", w->table->name) : SDB_OK;
}

/* CREATE INDEX: enters a row that is there. */
static sdb_status enter_row(struct changer *c, unsigned row)
{
    struct writer *w = c->writer;

    sdb__arena_reset(&w->eval.texts);
    for (unsigned i = 0; i <= w->table->column_count; i++) {
        const struct binding *b = &c->rows->bindings[i];

        w->other[i] = b->values[row & b->mask];
    }
    take_row(w, w->other);
    switch (c->kind) {
    case STATEMENT_VERIFY: return c->compares_results ? compare_results(w) : sdb__writer_verify(w);
    case STATEMENT_SHORTEN: return sdb__writer_shorten(w, c->index_number);
    case STATEMENT_WIDEN: w->is_adding_column = true; return sdb__writer_widen(w);
    default: return sdb__writer_enter(w, c->index, c->index_number);
    }
}

static APART sdb_status run_direct(struct changer *c, struct rowlist *returned)
{
    sdb_status status;

    TRY(op_open(c->rows));
    while ((status = op_next(c->rows, c->reads_singly ? 1 : ROWS)) == SDB_OK) {
        c->has_begun_row = true;
        for (unsigned row = 0; row < c->rows->count; row++)
            TRY(c->kind == STATEMENT_INSERT ? insert_row(c, c->rows->bindings, row, returned)
                                            : enter_row(c, row));
        if (c->kind == STATEMENT_INSERT && !c->reads_singly &&
            (status = sdb__bulk_drain(c)) != SDB_NOTFOUND)
            return status;
    }
    if (status != SDB_END) return status;
    return c->kind == STATEMENT_VERIFY ? sdb__writer_verified(c->writer) : SDB_OK;
}

static bool evaluates_ahead(const struct changer *c)
{
    return c->set && c->set->is_ahead;
}

static sdb_status list_row(struct changer *c, struct rowlist *list, const struct binding *from,
                           unsigned row)
{
    struct run *run = c->writer->eval.run;

    if (!evaluates_ahead(c)) return sdb__rowlist_add(list, run, from, row);
    TRY(sdb__set_evaluate_ahead(c->set, from + c->target_count, row));
    return sdb__rowlist_add(list, run, c->set->columns, 0);
}

/* The rows that a statement was to change when it began. */
static sdb_status read_rows(struct changer *c, struct rowlist *list)
{
    const struct op *from = c->rows;
    sdb_status status;

    TRY(op_open(c->rows));
    while ((status = op_next(c->rows, ROWS)) == SDB_OK)
        for (unsigned row = 0; row < from->count; row++)
            TRY(list_row(c, list, from->bindings, row));
    op_close(c->rows);
    return status == SDB_END ? SDB_OK : status;
}

bool sdb__change_is_other_row(const struct changer *c, const struct value *last, unsigned row)
{
    const struct table *table = c->writer->table;
    const struct binding *old = c->rows->bindings + c->target_count;

    last += c->target_count;
    for (unsigned i = 0; i < (table->without_rowid ? table->key_count : 1); i++) {
        unsigned k = table->without_rowid ? (unsigned)table->key[i].column : table->column_count;

        if (sdb__value_compare(&old[k].values[row], &last[k], ORDERED_BYTES) != 0) return true;
    }
    return false;
}

/* Changes a joined row at once, unless all must be evaluated first: then it goes into `list`. */
static sdb_status take_joined(struct changer *c, struct value *row, struct rowlist *list,
                              struct rowlist *returned)
{
    if (!evaluates_ahead(c)) return change_row(c, row, returned);
    for (unsigned i = 0; i < c->rows->width; i++) c->joined[i].values = &row[i];
    return list_row(c, list, c->joined, 0);
}

/*
 * UPDATE … FROM: of what a row could become, the last counts. They come sorted by its key, so all
 * have been read by then. `last`: has the one before.
 */
static sdb_status run_joined(struct changer *c, struct rowset *last, struct rowlist *list,
                             struct rowlist *returned)
{
    struct run *run = c->writer->eval.run;
    sdb_status status;

    TRY(op_open(c->rows));
    while ((status = op_next(c->rows, ROWS)) == SDB_OK)
        for (unsigned row = 0; row < c->rows->count; row++) {
            if (last->count && sdb__change_is_other_row(c, last->rows[0], row))
                TRY(take_joined(c, last->rows[0], list, returned));
            rowset_empty(last);
            TRY(sdb__rowset_add(last, run, c->rows->bindings, row));
        }
    op_close(c->rows);
    if (status != SDB_END) return status;
    return last->count ? take_joined(c, last->rows[0], list, returned) : SDB_OK;
}

sdb_status sdb__change_one(struct changer *c, const struct value *row, struct binding *from,
                           struct rowlist *returned)
{
    if (!from) return change_row(c, row, returned);
    for (unsigned i = 0; i < c->target_count; i++)
        from[i].values = (struct value *)(uintptr_t)&row[i]; /* it only reads them */
    return insert_row(c, from, 0, returned);
}

static sdb_status run_listed(struct changer *c, struct rowlist *list, struct rowlist *returned)
{
    const sdb_allocator *a = c->writer->eval.run->allocator;
    struct binding *from = NULL;
    const struct value *row;
    sdb_status status = SDB_OK;

    if (c->kind == STATEMENT_INSERT) {
        from = sdb__mem_zalloc(a, list->rows.width + 1, sizeof *from);
        if (!from) return SDB_NOMEM;
    }
    while (status == SDB_OK && (status = sdb__rowlist_next(list, &row)) == SDB_OK)
        status = sdb__change_one(c, row, from, returned);
    if (from) sdb__mem_free(a, from);
    return status == SDB_END ? SDB_OK : status;
}

static APART sdb_status delete_all(struct changer *c)
{
    const struct table *table = c->writer->table;
    struct run *run = c->writer->eval.run;
    sdb_txn *txn = table_txn(run, table);
    uint64_t count;

    if (table->spec) return sdb__engine_truncate(c->writer);
    TRY(sdb_count(txn, table->keyspace, NULL, &count));
    sdb__blobs_expire(run->sql, table, NULL);
    c->writer->table->knows_last = false;
    TRY(sdb_del_range(txn, table->keyspace, NULL));
    TRY(sdb__writer_delete_all_chunks(c->writer));
    for (const struct index *i = table->indexes; i; i = i->next)
        TRY(i->spec ? sdb__method_clear(run->sql, i) : sdb_del_range(txn, i->keyspace, NULL));
    run->changes = (int64_t)count;
    return SDB_OK;
}

/* Empties the list. Most executions change one row, so a little memory is kept for the next. */
static void empty_list(struct rowlist *list, struct run *run)
{
    enum { KEPT_BYTES_MAX = 2048 };

    if (list->rest.run || list->rows.arena.used_bytes > KEPT_BYTES_MAX) {
        sdb__rowlist_done(list, run);
        return;
    }
    run->memory -= list->rows.counted;
    list->rows.counted = list->at = 0;
    if (list->rows.arena.head) rowset_empty(&list->rows);
}

/* Those that have to be kept meanwhile. */
static APART sdb_status run_kept(struct changer *changer, struct rowlist *returned)
{
    struct run *run = changer->writer->eval.run;
    struct rowlist *list = &changer->list;
    struct rowset last;
    sdb_status status;

    assert(!list->rows.count); /* a trigger or action that recurses has a changer for each level */
    list->rows.arena.allocator = run->allocator;
    list->rows.width = changer->set ? changer->set->width : changer->rows->width;
    if (changer->is_joined) {
        sdb__rowset_init(&last, run, changer->rows->width);
        status = run_joined(changer, &last, list, returned);
        sdb__rowset_done(&last, run);
    } else {
        status = read_rows(changer, list);
    }
    if (status == SDB_OK && (list->rows.count || list->rest.run))
        status = run_listed(changer, list, returned);
    empty_list(list, run);
    return status;
}

/* The row of a lookup needs no list: nothing is read after it has been written. */
static INLINE sdb_status run_lookup(struct changer *c, struct rowlist *returned)
{
    struct op *from = c->rows;

    TRY(op_open(from));
    const sdb_status status = op_next(from, 1);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    assert(from->count == 1);
    if (c->kind == STATEMENT_INSERT) return insert_row(c, from->bindings, 0, returned);
    for (unsigned i = 0; i < from->width; i++) c->only_row[i] = from->bindings[i].values[0];
    return change_row(c, c->only_row, returned);
}

sdb_status sdb__change_begin(struct changer *changer)
{
    struct run *run = changer->writer->eval.run;
    struct table *table = changer->writer->table;
    const uint64_t rollbacks = sdb__txn_rollbacks(table_txn(run, table));
    bool again;

    if (run->schema->outdated_entries) TRY(sdb__outdated_admit_write(changer));
    if (table->rollbacks != rollbacks) run->sql->last_changer = NULL; /* through sdb/kv.h */
    table->rollbacks = rollbacks;
    again = take_turn(changer);
    run->changes = changer->upserted = 0;
    changer->epoch = run->runs;
    changer->is_stale = false;
    again = again && changer->kind == STATEMENT_INSERT && !changer->writer->table->spec;
    TRY(sdb__writer_begin(changer->writer, again));
    if (changer->kind == STATEMENT_INSERT && changer->writer->sequences) /* rows or none */
        TRY(sdb__number_use(changer->writer, INT64_MIN));
    return SDB_OK;
}

static sdb_status run_all(struct changer *changer, struct rowlist *returned)
{
    struct run *run = changer->writer->eval.run;

    changer->has_begun_row = changer->merge || run->sql->bulk || changer->is_all;
    if (changer->merge) return sdb__merge_run(changer, returned);
    TRY(sdb__change_begin(changer));
    if (run->sql->bulk && sdb__bulk_is_for(run->sql->bulk, changer))
        return sdb__bulk_run(run->sql->bulk, changer);
    if (changer->is_all) {
        const sdb_status status = sdb__references_need_rows(changer->writer->references);

        if (status != SDB_OK) return status == SDB_END ? delete_all(changer) : status;
        changer->has_begun_row = false;
    }
    if (changer->only_row) return run_lookup(changer, returned);
    return changer->is_direct ? run_direct(changer, returned) : run_kept(changer, returned);
}

/* About how many rows the statement has added. Each row of a REPLACE or MERGE counts as new. */
static int64_t growth(const struct changer *changer)
{
    const int64_t changes = changer->writer->eval.run->changes;

    if (changer->merge) return changes;
    if (changer->kind == STATEMENT_INSERT) return changes - (int64_t)changer->upserted;
    return changer->kind == STATEMENT_DELETE ? -changes : 0;
}

sdb_status sdb__change_run(struct changer *changer, struct rowlist *returned)
{
    struct run *run = changer->writer->eval.run;
    sdb_status status = run_all(changer, returned);

    run->total_changes += run->changes; /* not before: total_changes() is of those that ended */
    const int64_t added = growth(changer);

    if (status == SDB_OK && added) sdb__uncommitted_add(run->sql, changer->writer->table, added);
    if (status == SDB_OK && (added < 0 || changer->is_all))
        sdb__txn_note_row_deletion(table_txn(run, changer->writer->table));
    return status;
}

void sdb__change_close(struct changer *changer)
{
    if (changer && changer->merge) sdb__merge_each_action(changer->merge, sdb__change_close);
    if (!changer || changer->merge) return;
    sdb__writer_rest(changer->writer);
    if (!changer->writer->table->triggers) return;
    sdb__triggers_close(changer->triggers);
    sdb__triggers_close(changer->writer->removal);
    for (unsigned i = 0; i < changer->upsert_count; i++)
        sdb__triggers_close(changer->upserts[i].triggers);
}

void sdb__change_done(struct changer *changer)
{
    if (changer && changer->merge) sdb__merge_each_action(changer->merge, sdb__change_done);
    if (!changer || changer->merge) return;
    sdb__rowlist_done(&changer->list, changer->writer->eval.run);
    sdb__writer_done(changer->writer);
    sdb__references_done(changer->writer->references);
    sdb__triggers_done(changer->triggers);
    sdb__triggers_done(changer->writer->removal);
    for (unsigned i = 0; i < changer->upsert_count; i++)
        sdb__triggers_done(changer->upserts[i].triggers);
}
