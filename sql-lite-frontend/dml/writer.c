/* SPDX-License-Identifier: Apache-2.0 */
/* writer.c */
#include "sql-lite-frontend/dml/writer.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/read/get.h"
#include "engine/value/record.h"
#include "sql-lite-frontend/dml/date_guard.h"
#include "sql-lite-frontend/legacy/dml/dump_rows.h"
#include "sql-lite-frontend/dml/entry_drift.h"
#include "sql-lite-frontend/dml/method_write.h"
#include "sql-lite-frontend/dml/references.h"
#include "sql-lite-frontend/dml/row_hook.h"
#include "sql-lite-frontend/dml/change_counters.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/exec/blob_value.h"
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/legacy/dml/equal_keys.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/resolve/generated_value.h"
#include "sql-lite-frontend/resolve/schema_trust.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/dml/trigger.h"
#include "sql-lite-frontend/exec/stored_key.h"

/* ---- making one --------------------------------------------------------------------------- */

struct code *sdb__writer_compile(struct writer *w, struct expr *x)
{
    const struct scope scope = {w->bindings, w->width, NULL};
    struct code *code = NULL;

    return x && sdb__compile(w->planner, x, &scope, &code) == SDB_OK ? code : NULL;
}

static void bind_row(struct writer *w, const struct source *source)
{
    for (unsigned i = 0; i < w->width; i++) {
        bool is_number = fact_is_rowid(&source->columns[i]) || (int)i == w->table->rowid;

        w->bindings[i] = (struct binding){source->number, (int)i,
                                          is_number ? w->number_at : &w->row[i], 0, false};
    }
}

static void bind_other(struct writer *w)
{
    const unsigned count = w->table->column_count;
    uint16_t *wanted = sdb__plan_alloc(w->planner, count, sizeof *wanted);
    struct value **out = sdb__plan_alloc(w->planner, count, sizeof *out);
    struct value *missing = sdb__plan_alloc(w->planner, count, sizeof *missing);

    w->other_columns = sdb__plan_alloc(w->planner, 1, sizeof *w->other_columns);
    if (!wanted || !out || !missing || !w->other_columns) return;
    for (unsigned i = 0; i < count; i++) {
        wanted[i] = (uint16_t)i;
        out[i] = &w->other[i];
        missing[i] = w->table->columns[i].missing;
    }
    *w->other_columns = (struct record_columns){wanted, count, missing, out};
}

static void compile_all(struct writer *w, struct resolver *r, struct select *over)
{
    unsigned at = 0;

    for (const struct check *c = w->table->checks; c; c = c->next, at++)
        if (!r->schema->sql->running_checks || !sdb__trust_skips_check(r->schema, w->table, c))
            w->checks[at] = sdb__writer_compile(
                w, sdb__guard_table_dates(w, r, NULL, sdb__resolve_definition(r, over, c->expr)));
    at = 0;
    for (const struct index *i = w->table->indexes; i; i = i->next, at++)
        if (i->where)
            w->wheres[at] = sdb__writer_compile(
                w, sdb__guard_index_dates(w, i, sdb__resolve_definition(r, over, i->where)));
    at = 0;
    for (const struct index *i = w->table->indexes; i; i = i->next, at++) {
        if (!i->has_expressions) continue;
        w->parts[at] = sdb__plan_alloc(w->planner, i->count, sizeof(struct code *));
        for (unsigned k = 0; w->parts[at] && k < i->count; k++)
            if (i->parts[k].expr)
                w->parts[at][k] = sdb__writer_compile(
                    w, sdb__guard_index_dates(w, i,
                                              sdb__resolve_definition(r, over, i->parts[k].expr)));
    }
}

struct writer *sdb__writer_new(struct planner *planner, struct resolver *r, struct select *over,
                               enum conflict conflict, struct upsert *upserts)
{
    const struct source *source = over->from.first;
    struct table *table = source->table;
    struct writer *w = sdb__plan_alloc(planner, 1, sizeof *w);
    unsigned checks = 0, indexes = 0;

    if (!w) return NULL;
    for (const struct check *c = table->checks; c; c = c->next) checks++;
    for (const struct index *i = table->indexes; i; i = i->next) indexes++;
    w->planner = planner;
    w->table = table;
    w->has_sqlite_order = planner->has_sqlite_order;
    planner->run->sql->locking.planned.writes |= 1u << table->database;
    planner->uses_counters |= table->autoincrement;
    if (table->autoincrement)
        w->sequences = schema_use(planner->p, r->schema, table->database, "sqlite_sequence");
    w->width = source->column_count;
    w->conflict = conflict;
    w->upserts = upserts;
    w->eval = (struct eval){planner->run, {.allocator = planner->run->allocator}};
    w->other_texts.allocator = planner->run->allocator;
    w->row = sdb__plan_alloc(planner, table->column_count, sizeof *w->row);
    w->other = sdb__plan_alloc(planner, table->column_count + 1, sizeof *w->other);
    w->number_at = sdb__plan_alloc(planner, 1, sizeof *w->number_at);
    w->bindings = sdb__plan_alloc(planner, w->width, sizeof *w->bindings);
    w->standards = sdb__plan_alloc(planner, table->column_count, sizeof *w->standards);
    w->checks = sdb__plan_alloc(planner, checks, sizeof *w->checks);
    w->wheres = sdb__plan_alloc(planner, indexes, sizeof *w->wheres);
    w->parts = sdb__plan_alloc(planner, indexes, sizeof *w->parts);
    w->seen = sdb__plan_alloc(planner, table->column_count, sizeof *w->seen);
    w->entries = sdb__plan_alloc(planner, indexes, sizeof *w->entries);
    w->stays = sdb__plan_alloc(planner, indexes, sizeof *w->stays);
    w->reads = sdb__plan_alloc(planner, table->column_count, sizeof *w->reads);
    if (planner->p->status != SDB_OK) return NULL;
    bind_row(w, source);
    bind_other(w);
    sdb__method_plan_writer(w, indexes);
    compile_all(w, r, over);
    sdb__drift_plan_writer(w, indexes);
    sdb__generated_plan(w, r, over);
    return planner->p->status == SDB_OK ? w : NULL;
}

void sdb__writer_rest(struct writer *w)
{
    sdb__arena_reset(&w->eval.texts);
    sdb__arena_reset(&w->other_texts);
    if (w->entered.arena.allocator) sdb__keyset_done(&w->entered, w->eval.run);
    w->has_more = false;
}

void sdb__writer_done(struct writer *w)
{
    const sdb_allocator *a;

    if (!w) return;
    if (w->views) sdb__matviews_done(w);
    a = w->eval.run->allocator;
    sdb__arena_done(&w->eval.texts);
    sdb__arena_done(&w->other_texts);
    w->eval.texts = w->other_texts = (struct arena){.allocator = a};
    sdb__buffer_done(a, &w->key);
    sdb__buffer_done(a, &w->record);
    sdb__buffer_done(a, &w->entry);
    sdb__buffer_done(a, &w->old_key);
    sdb__buffer_done(a, &w->other_key);
    sdb__buffer_done(a, &w->other_record);
}

/* ---- keys --------------------------------------------------------------------------------- */

static sdb_slice slice(const struct buffer *b)
{
    return (sdb_slice){b->data, b->size};
}

sdb_status sdb__writer_primary_key(struct writer *w, const struct value *row, struct buffer *out)
{
    out->size = 0;
    for (unsigned i = 0; i < w->table->key_count; i++)
        TRY(stored_key_add(w->eval.run, w->table, w->table->keyspace, out, &w->table->key[i],
                           &row[w->table->key[i].column]));
    return SDB_OK;
}

/* ---- rows in the way ---------------------------------------------------------------------- */

/* Reads the row with key other_key. `needs` is as in struct chunked_row. */
static sdb_status read_other(struct writer *w, const bool *needs)
{
    struct chunked_row row = {writer_txn(w), w->table, slice(&w->other_key), NULL, needs};
    const struct record_columns *all = w->other_columns;
    const unsigned count = all->count;
    sdb_slice record;

    if (!w->other_record.data)
        TRY(sdb__buffer_reserve(w->eval.run->allocator, &w->other_record, SMALL_RECORD_MAX));
    TRY(sdb__get_into(writer_txn(w), w->table->keyspace, slice(&w->other_key), false,
                      &w->other_record, &record));
    if (!sdb__record_get(record.data, record.size, all->wanted, count, all->missing, all->out))
        TRY(sdb__row_load(&row, record, all, &w->other_texts));
    else if (record.data != w->other_record.data)
        for (unsigned i = 0; i < count; i++) TRY(sdb__value_keep(&w->other_texts, &w->other[i]));
    w->other[count] = w->table->without_rowid ? value_null()
                                              : value_int(get_row_number(w->other_key.data));
    if (w->table->rowid >= 0) w->other[w->table->rowid] = w->other[count];
    return SDB_OK;
}

sdb_status sdb__writer_read_other(struct writer *w)
{
    return read_other(w, NULL);
}

sdb_status sdb__writer_keep_other(struct writer *w, const struct value **out)
{
    unsigned count = w->table->column_count + 1;
    struct value *row = sdb__arena_alloc(&w->eval.texts, count * sizeof *row);

    if (!row) return SDB_NOMEM;
    memcpy(row, w->other, count * sizeof *row);
    for (unsigned i = 0; i < count; i++)
        if (value_is_bytes(&row[i])) TRY(sdb__value_keep(&w->eval.texts, &row[i]));
    *out = row;
    return SDB_OK;
}

sdb_status sdb__writer_read(struct writer *w, const struct value **row)
{
    sdb__arena_reset(&w->other_texts);
    TRY(sdb__writer_key(w, *row, (*row)[w->table->column_count].i, &w->other_key));
    TRY(read_other(w, w->needs));
    return sdb__writer_keep_other(w, row);
}

/* An update may not need the keys of an index with a method, but a deletion does. */
static sdb_status read_replaced(struct writer *w)
{
    return read_other(w, w->method_refs ? NULL : w->needs);
}

/* The part of deleting a row that concerns neither its record nor its index entries. */
static sdb_status release_row(struct writer *w, sdb_slice key, int64_t number)
{
    sdb__blobs_expire(w->eval.run->sql, w->table, &number);
    if (number == w->table->last_number) w->table->knows_last = false;
    return sdb__writer_delete_chunks(w, key);
}

/* Whether the new row is certain to be put, and nothing looks at the table until then. */
static bool replaces_unobserved(const struct writer *w)
{
    return w->conflict == CONFLICT_REPLACE && !w->is_updating && !w->upserts && !w->references &&
           !w->removal && !w->views && !w->eval.run->sql->hooks.before_row;
}

/* Whether equal values always make the same entry, and no two rows share a unique one. */
static bool has_plain_entries(const struct index *index)
{
    return index->state == INDEX_READY && !index->spec && !index_has_labels(index) &&
           !index_may_have_locators(index);
}

/*
 * Deletes the row other_key, which collides in `index`, except for the keys that the new row puts
 * again. *is_key_taken: a row has the new row's key, which is w->key. That may end here.
 */
static sdb_status delete_unshared(struct writer *w, const struct index *index, bool *is_key_taken)
{
    const struct table *table = w->table;
    const sdb_slice key = slice(&w->other_key);
    const int64_t number = table->without_rowid ? 0 : get_row_number(key.data);
    const bool has_same_key = *is_key_taken && !parts_have_labels(table->key, table->key_count) &&
                              w->key.size == key.size &&
                              memcmp(w->key.data, key.data, key.size) == 0;
    sdb_status status = SDB_END; /* until the row is read, which only other indexes need */
    unsigned at = 0;

    for (const struct index *i = table->indexes; i; i = i->next, at++) {
        if (i == index && has_plain_entries(i)) {
            w->stays[at] = has_same_key;
            continue;
        }
        if (status == SDB_END) status = read_replaced(w);
        if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status; /* it is gone */
        if (has_same_key && has_plain_entries(i) && sdb__entry_stays(w, i, w->other))
            w->stays[at] = true;
        else
            TRY(sdb__entry_del(w, i, w->other, number, key));
    }
    TRY(release_row(w, key, number));
    if (has_same_key) *is_key_taken = false;
    return has_same_key ? SDB_OK : sdb__del_known(writer_txn(w), table->keyspace, key);
}

/*
 * The row with other_key is in the way of the new one. OK: it is gone. END: the new one is not to
 * be written.
 */
static sdb_status clear_way(struct writer *w, const struct trial *t, uint8_t own,
                            bool *is_key_taken, struct upsert **out_upsert)
{
    const struct index *index = t->index;
    enum conflict how = writer_policy(w, own);
    char columns[300];
    size_t size = 0;
    sdb_status status;
    bool skip;

    if (how == CONFLICT_REPLACE || how == CONFLICT_IGNORE) TRY(sdb__dump_guard_key(w, index));
    if (w->upserts && t->upsert) {
        *out_upsert = t->upsert;
        return SDB_END;
    }
    if (how == CONFLICT_IGNORE) return SDB_END;
    if (replaces_unobserved(w)) return delete_unshared(w, index, is_key_taken);
    if (how == CONFLICT_REPLACE) {
        w->has_replaced = true;
        status = read_replaced(w);
        if (status == SDB_OK && w->removal) {
            TRY(sdb__triggers_run(w->removal, TRIGGER_BEFORE, &skip));
            if (skip) return SDB_OK; /* RAISE(IGNORE) keeps the row, so look_again will fail */
            status = read_replaced(w); /* which they may have changed */
        }
        if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status; /* it is gone */
        TRY(row_hook(w, w->other, NULL));
        TRY(sdb__writer_delete(w, slice(&w->other_key), w->other));
        TRY(counted_actions(w, w->other, NULL));
        return sdb__triggers_run(w->removal, TRIGGER_AFTER, &skip);
    }
    if (!index || index->origin == ORIGIN_PRIMARY)
        w->eval.run->sql->violation = index || w->table->without_rowid || w->table->rowid >= 0
                                          ? SDB_VIOLATION_PRIMARY_KEY : SDB_VIOLATION_ROWID;
    if (!index && !w->table->without_rowid)
        return sdb__writer_violation(w, how, "UNIQUE", w->table->rowid < 0 ? "rowid"
                                     : w->table->columns[w->table->rowid].name);
    if (index && index->has_expressions) {
        w->eval.run->broken = (uint8_t)how;
        return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: index '%s'", index->name);
    }
    columns[0] = '\0';
    for (unsigned i = 0; i < (index ? index->count : w->table->key_count) && size < 200; i++) {
        int column = index ? index->parts[i].column : w->table->key[i].column;

        size += (size_t)snprintf(columns + size, sizeof columns - size, "%s%.90s%s%.90s",
                                 i ? ", " : "", i ? w->table->name : "", i ? "." : "",
                                 column >= 0 ? w->table->columns[column].name : "rowid");
    }
    return sdb__writer_violation(w, how, "UNIQUE", columns);
}

static sdb_status note_other(struct writer *w, sdb_slice key)
{
    sdb__arena_reset(&w->other_texts);
    w->other_key.size = 0;
    return sdb__buffer_append(w->eval.run->allocator, &w->other_key, key.data, key.size);
}

/* Has another row, not that with key `own`, an entry with the row's values in an index? */
static sdb_status look_for_other(struct writer *w, const struct trial *t, int64_t number,
                                 sdb_slice own, bool *out_found)
{
    sdb_slice value;
    sdb_status status;
    bool alone = false, has;

    *out_found = false;
    if (w->stays[t->at]) return SDB_OK;
    if (t->index->state != INDEX_READY) return sdb__entry_collides(w, t, number, own, out_found);
    TRY(sdb__entry_has(w, t->index, t->at, &has));
    if (has) TRY(sdb__entry_key(w, t->index, w->row, number, &alone));
    if (!alone) return SDB_OK;
    status = sdb_get(writer_txn(w), t->index->keyspace, slice(&w->entry), &value);
    if (status == SDB_NOTFOUND) return SDB_OK;
    TRY(status);
    if (own.size == value.size && own.size && memcmp(own.data, value.data, own.size) == 0)
        return SDB_OK;
    *out_found = true;
    return note_other(w, value);
}

static sdb_status try_keys(struct writer *w, int64_t number, sdb_slice own, bool taken,
                           struct upsert **out_upsert);

/* Looks once more: whatever is in the way now stays there. */
static sdb_status look_again(struct writer *w, int64_t number, sdb_slice own)
{
    enum conflict conflict = w->conflict;
    struct upsert *upserts = w->upserts, *ignored = NULL;
    bool taken = false;
    sdb_slice value;
    sdb_status status;

    TRY(sdb__writer_key(w, w->row, number, &w->key));
    if (own.size != w->key.size || memcmp(own.data, w->key.data, own.size) != 0) {
        status = sdb_get(writer_txn(w), w->table->keyspace, slice(&w->key), &value);
        if (status < SDB_OK) return status;
        taken = status == SDB_OK;
    }
    w->conflict = CONFLICT_ABORT;
    w->upserts = NULL;
    status = try_keys(w, number, own, taken, &ignored);
    w->conflict = conflict;
    w->upserts = upserts;
    return status;
}

static sdb_status try_keys(struct writer *w, int64_t number, sdb_slice own, bool taken,
                           struct upsert **out_upsert)
{
    for (unsigned i = 0; i < w->trial_count; i++) {
        const struct trial *t = &w->trials[i];
        bool found = taken;

        if (t->index) {
            TRY(look_for_other(w, t, number, own, &found));
        } else if (taken) {
            TRY(sdb__writer_key(w, w->row, number, &w->key));
            TRY(note_other(w, slice(&w->key)));
        } else if (w->table->has_exact_key) {
            TRY(sdb__equal_key_collides(w, own, &found));
        }
        if (found && dump_has_row_of(w)) TRY(sdb__dump_admit_key(w, t->index, &found));
        if (found)
            TRY(clear_way(w, t, t->index ? t->index->conflict : w->table->rowid_conflict, &taken,
                          out_upsert));
    }
    return SDB_OK;
}

/*
 * Looks for rows with the same unique values. `own`: the key of the row itself, if it is there;
 * `taken`: another has that which it gets. *out_has_effects: a REPLACE ran triggers or actions.
 */
static INLINE sdb_status look_for_others(struct writer *w, int64_t number, sdb_slice own,
                                         bool taken, struct upsert **out_upsert,
                                         bool *out_has_effects)
{
    const bool had = w->has_replaced;
    sdb_status status;

    *out_has_effects = false;
    if (!taken && w->trial_count == 1 && !w->table->has_exact_key) return SDB_OK;
    w->has_replaced = false;
    status = try_keys(w, number, own, taken, out_upsert);
    *out_has_effects = w->has_replaced && (w->references || w->removal);
    w->has_replaced |= had;
    /* who heard that others went may have put new ones in their place */
    if (status == SDB_OK && *out_has_effects) status = look_again(w, number, own);
    return status;
}

/* ---- writing ------------------------------------------------------------------------------ */

/* Puts the row and its entries, but for those that stay; nothing is in its way. */
static sdb_status put_row(struct writer *w, int64_t number, bool overwrites)
{
    const struct table *table = w->table;
    sdb_slice key;
    unsigned at = 0;
    bool has;

    TRY(sdb__writer_key(w, w->row, number, &w->key));
    key = slice(&w->key);
    if (table->has_exact_key || parts_have_labels(table->key, table->key_count))
        TRY(sdb__key_lock_labels(writer_txn(w), table->keyspace));
    if (table->rowid >= 0) w->row[table->rowid] = value_null();
    TRY(sdb__writer_put_record(w, table->column_count, overwrites));
    if (table->rowid >= 0) w->row[table->rowid] = value_int(number);
    for (const struct index *i = table->indexes; i; i = i->next, at++) {
        if (w->stays[at]) continue;
        TRY(sdb__entry_has(w, i, at, &has));
        if (has) TRY(sdb__entry_put(w, i, w->row, number, key));
    }
    if (w->table->knows_last && number > w->table->last_number) w->table->last_number = number;
    return SDB_OK;
}

/* Returns whether the entries of all indexes stay. */
static INLINE bool note_stays(struct writer *w, const struct value *old)
{
    unsigned at = 0;
    bool all = true;

    for (const struct index *i = w->table->indexes; i; i = i->next)
        all &= w->stays[at++] = old && sdb__entry_stays(w, i, old);
    return all;
}

sdb_status sdb__writer_insert(struct writer *w, enum written *out_written,
                              struct upsert **out_upsert)
{
    int64_t number = 0;
    bool taken = false, skip, is_last, has_effects;
    sdb_slice value;
    sdb_status status;

    *out_written = WRITTEN_NOTHING;
    *out_upsert = NULL;
    if (!w->table->without_rowid) {
        TRY(sdb__number_take(w, &number, &taken));
        *w->number_at = value_int(number);
        if (w->table->rowid >= 0) w->row[w->table->rowid] = value_int(number);
        if (w->table->autoincrement) TRY(sdb__number_use(w, number));
    }
    TRY(sdb__writer_validate(w, &skip));
    if (skip) return SDB_OK;
    if (w->table->without_rowid || taken) {
        TRY(sdb__writer_key(w, w->row, number, &w->key));
        status = taken ? SDB_OK : sdb_get(writer_txn(w), w->table->keyspace, slice(&w->key),
                                          &value);
        if (status < SDB_OK) return status;
        taken = status == SDB_OK;
    }
    is_last = w->table->knows_last && number >= w->table->last_number && !w->references &&
              !w->removal;
    status = look_for_others(w, number, (sdb_slice){NULL, 0}, taken, out_upsert, &has_effects);
    if (status == SDB_END) {
        if (*out_upsert && (*out_upsert)->sets.count) *out_written = WRITTEN_IN_THE_WAY;
        return *out_written == WRITTEN_IN_THE_WAY ? read_other(w, w->needs) : SDB_OK;
    }
    if (status == SDB_OK && is_last) w->table->knows_last = true; /* also if that was replaced */
    if (status == SDB_OK) status = row_hook(w, NULL, w->row);
    if (status == SDB_OK) status = put_row(w, number, false);
    if (w->conflict == CONFLICT_REPLACE) (void)note_stays(w, NULL);
    TRY(status);
    if (w->views) TRY(sdb__matviews_add(w, false));
    w->eval.run->last_rowid = w->table->without_rowid ? w->eval.run->last_rowid : number;
    *out_written = WRITTEN_ROW;
    return SDB_OK;
}

sdb_status sdb__writer_delete(struct writer *w, sdb_slice key, const struct value *old)
{
    int64_t number = w->table->without_rowid ? 0 : get_row_number(key.data);

    if (w->views) TRY(sdb__matviews_remove(w, key, false));
    for (const struct index *i = w->table->indexes; i; i = i->next)
        TRY(sdb__entry_del(w, i, old, number, key));
    TRY(release_row(w, key, number));
    return sdb__del_known(writer_txn(w), w->table->keyspace, key);
}

/* Will the row have another key? Then *out_taken says whether somebody has it. */
static sdb_status moves(struct writer *w, sdb_slice key, int64_t number, bool *out_moves,
                        bool *out_taken)
{
    sdb_slice value;
    sdb_status status;

    *out_taken = false;
    TRY(sdb__writer_key(w, w->row, number, &w->key));
    *out_moves = w->table->without_rowid
                     ? w->key.size != key.size || memcmp(w->key.data, key.data, key.size) != 0
                     : number != get_row_number(key.data);
    if (!*out_moves) return SDB_OK;
    status = sdb_get(writer_txn(w), w->table->keyspace, slice(&w->key), &value);
    *out_taken = status == SDB_OK;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* Writes a row anew whose values may be written. */
static sdb_status replace_row(struct writer *w, sdb_slice key, const struct value *old,
                              int64_t number, bool moved)
{
    unsigned at = 0;

    TRY(row_hook(w, old, w->row));
    if (moved) {
        TRY(sdb__writer_load_carried(w, key));
        TRY(sdb__writer_delete(w, key, old));
    } else {
        if (w->views) TRY(sdb__matviews_remove(w, key, true));
        for (const struct index *i = w->table->indexes; i; i = i->next, at++)
            if (!w->stays[at]) TRY(sdb__entry_del(w, i, old, number, key));
        sdb__blobs_expire(w->eval.run->sql, w->table, &number);
    }
    TRY(put_row(w, number, !moved));
    return w->views ? sdb__matviews_add(w, !moved) : SDB_OK;
}

/* The triggers of a REPLACE may not delete the row that is being updated. A cascade may. */
static sdb_status check_survives(struct writer *w, sdb_slice key)
{
    sdb_slice record;
    const sdb_status status = w->removal ? sdb_get(writer_txn(w), w->table->keyspace, key, &record)
                                         : SDB_OK;

    if (status != SDB_NOTFOUND) return status;
    w->eval.run->broken = CONFLICT_ABORT;
    return FAIL(SDB_CONSTRAINT, "constraint failed: a trigger or foreign key action run by "
                "REPLACE deleted the row being updated");
}

sdb_status sdb__writer_update(struct writer *w, sdb_slice key, const struct value *old,
                              enum written *out_written)
{
    struct value *given = w->table->rowid >= 0 ? &w->row[w->table->rowid] : &w->number;
    struct upsert *upserts = w->upserts, *ignored = NULL;
    int64_t number = 0;
    bool skip, moved, taken, has_effects = false;
    sdb_status status = SDB_OK;

    *out_written = WRITTEN_NOTHING;
    if (!w->table->without_rowid) {
        TRY(sdb__value_apply(&w->eval.texts, AFFINITY_INTEGER, given));
        if (given->type != VALUE_INT) return sdb__number_mismatch(w);
        number = given->i;
        *w->number_at = *given;
    }
    TRY(sdb__writer_validate(w, &skip));
    if (skip) return SDB_OK;
    TRY(moves(w, key, number, &moved, &taken));
    if (!note_stays(w, moved ? NULL : old) || moved) {
        w->upserts = NULL; /* what an upsert does is not upserted */
        status = look_for_others(w, number, key, taken, &ignored, &has_effects);
        w->upserts = upserts;
    }
    if (status == SDB_OK)
        status = has_effects ? check_survives(w, key) : replace_row(w, key, old, number, moved);
    (void)note_stays(w, NULL);
    if (status == SDB_OK) *out_written = has_effects ? WRITTEN_OUTDATED : WRITTEN_ROW;
    return status == SDB_END ? SDB_OK : status;
}

/*
 * Is there an entry with the key in w->entry? An own set of them is asked for as long as it may be
 * kept: the transaction would have to index all that it has written.
 */
static sdb_status is_entered(struct writer *w, const struct index *index, bool *out)
{
    struct run *run = w->eval.run;
    sdb_slice value;
    sdb_status status;

    if (!w->has_more && run_is_tight(run)) {
        sdb__keyset_done(&w->entered, run);
        w->has_more = true;
    }
    if (!w->has_more) {
        size_t number;

        if (!w->entered.arena.allocator) sdb__keyset_init(&w->entered, run);
        status = sdb__keyset_add(&w->entered, run, w->entry.data, w->entry.size, &number, out);
        *out = !*out;
        return status;
    }
    status = sdb_get(writer_txn(w), index->keyspace, slice(&w->entry), &value);
    *out = status == SDB_OK;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__writer_enter(struct writer *w, const struct index *index, unsigned at)
{
    int64_t number = w->table->without_rowid ? 0 : w->number.i;
    struct upsert *ignored;
    bool has, alone;

    TRY(sdb__entry_has(w, index, at, &has));
    if (!has) return SDB_OK;
    TRY(sdb__entry_key(w, index, w->row, number, &alone));
    TRY(sdb__writer_key(w, w->row, number, &w->key));
    has = false;
    if (alone) {
        TRY(is_entered(w, index, &has));
    } else if (index->state == INDEX_DUPLICATES && dump_has_row_of(w)) {
        TRY(sdb__entry_find_equal(w, index, number, slice(&w->key), &has));
        if (has) TRY(sdb__dump_admit_key(w, index, &has));
    }
    if (has)
        return clear_way(w, &(struct trial){.index = index, .at = at}, CONFLICT_ABORT,
                         &(bool){false}, &ignored);
    return sdb__entry_put(w, index, w->row, number, slice(&w->key));
}

sdb_status sdb__writer_shorten(struct writer *w, unsigned column)
{
    unsigned count = w->table->column_count - 1;

    TRY(sdb__writer_key(w, w->row, w->table->without_rowid ? 0 : w->number.i, &w->key));
    if (w->table->rowid >= 0) w->row[w->table->rowid] = value_null();
    memmove(&w->row[column], &w->row[column + 1], (count - column) * sizeof *w->row);
    return sdb__writer_put_record(w, count, true);
}

sdb_status sdb__writer_widen(struct writer *w)
{
    bool skip, changed = true;

    TRY(sdb__writer_key(w, w->row, w->table->without_rowid ? 0 : w->number.i, &w->key));
    TRY(w->eval.run->sql->is_migrating ? sdb__writer_regenerate(w, &changed)
                                       : sdb__writer_validate(w, &skip));
    if (!changed) return SDB_OK;
    if (w->table->spec) return sdb__engine_rewrite(w);
    if (w->table->rowid >= 0) w->row[w->table->rowid] = value_null();
    return sdb__writer_put_record(w, w->table->column_count, true);
}
