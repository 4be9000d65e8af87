/* SPDX-License-Identifier: Apache-2.0 */
/* entries.c: what indexes have of a row (writer.h). */
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/dml/entry_drift.h"
#include "sql-lite-frontend/dml/method_write.h"
#include "sql-lite-frontend/legacy/dml/equal_keys.h"
#include "sql-lite-frontend/resolve/failed_values.h"
#include "sql-lite-frontend/schema/row_name.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/exec/stored_key.h"

static sdb_slice slice(const struct buffer *b)
{
    return (sdb_slice){b->data, b->size};
}

/* Has expressions see a row, whose number is given, or again the one that they saw before. */
static void show_row(struct writer *w, const struct value *row, int64_t number, bool again)
{
    size_t size = w->table->column_count * sizeof *w->row;

    if (row == w->row) return;
    memcpy(again ? w->row : w->seen, again ? w->seen : w->row, size);
    if (again) return;
    memcpy(w->row, row, size);
    *w->number_at = value_int(number);
}

/* What an index has of a row must stay the same: so the clock has no say in it. */
static sdb_status compute(struct writer *w, const struct index *index, struct code *code,
                          const struct value **out)
{
    struct run *run = w->eval.run;
    int64_t now = run->now_ms;
    sdb_status status;

    run->now_ms = 0;
    status = sdb__code_value(code, &w->eval, out);
    if (status == SDB_OK && run->now_ms)
        status = FAIL(SDB_INVALID,
                      "non-deterministic use of a date or time function in index \"%s\"",
                      index->name);
    run->now_ms = now;
    return status;
}

static unsigned number_of(const struct writer *w, const struct index *index)
{
    unsigned at = 0;

    for (const struct index *i = w->table->indexes; i != index; i = i->next) at++;
    return at;
}

static unsigned drift_of(const struct writer *w, const struct index *index)
{
    return w->drifts ? w->drifts[number_of(w, index)].parts : 0;
}

static bool seeks_locators(const struct writer *w, const struct index *index)
{
    return w->drifts && w->drifts[number_of(w, index)].seeks_locators;
}

/* Adds a part that is computed to w->entry. */
static sdb_status add_expression(struct writer *w, const struct index *index, unsigned part,
                                 bool *out_alone)
{
    const struct value *value;

    TRY(compute(w, index, w->parts[number_of(w, index)][part], &value));
    *out_alone = *out_alone && value->type != VALUE_NULL;
    return stored_key_add(w->eval.run, w->table, index->keyspace, &w->entry, &index->parts[part],
                          value);
}

static sdb_status add_parts(struct writer *w, const struct index *index, const struct value *row,
                            int64_t number, bool *out_alone)
{
    for (unsigned i = 0; i < index->count; i++) {
        const struct part *part = &index->parts[i];
        struct value v;

        if (part->expr) {
            TRY(add_expression(w, index, i, out_alone));
            continue;
        }
        v = part->column == ROWID || part->column == w->table->rowid ? value_int(number)
                                                                     : row[part->column];
        *out_alone = *out_alone && v.type != VALUE_NULL;
        TRY(stored_key_add(w->eval.run, w->table, index->keyspace, &w->entry, part, &v));
    }
    return SDB_OK;
}

/* Builds the key in w->entry. *out_alone: the index is UNIQUE and no part is NULL. */
static sdb_status make_key(struct writer *w, const struct index *index, const struct value *row,
                           int64_t number, bool *out_alone)
{
    struct value shown = *w->number_at;
    sdb_status status;

    w->entry.size = 0;
    *out_alone = index->unique;
    if (!index->has_expressions) return add_parts(w, index, row, number, out_alone);
    show_row(w, row, number, false);
    status = add_parts(w, index, row, number, out_alone);
    show_row(w, row, number, true);
    *w->number_at = shown;
    return status;
}

sdb_status sdb__entry_key(struct writer *w, const struct index *index, const struct value *row,
                          int64_t number, bool *out_alone)
{
    TRY(make_key(w, index, row, number, out_alone));
    *out_alone = *out_alone && index->state != INDEX_DUPLICATES;
    return SDB_OK;
}

sdb_status sdb__entry_has(struct writer *w, const struct index *index, unsigned at, bool *out)
{
    const struct value *value;

    *out = index->state != INDEX_STALE &&
           !(w->eval.run->sql->is_converting && index_has_labels(index));
    if (!*out || !w->wheres[at]) return SDB_OK;
    TRY(compute(w, index, w->wheres[at], &value));
    *out = sdb__value_truth(value) == 1;
    return SDB_OK;
}

/* Computes the keys of w->row in w->method_keys. */
static sdb_status method_keys(struct writer *w, const struct index *index, unsigned at,
                              int64_t number)
{
    for (unsigned i = 0; i < index->count; i++) {
        const int column = index->parts[i].column;
        const struct value *value = column >= 0 ? &w->row[column] : NULL;

        if (!value) TRY(compute(w, index, w->parts[at][i], &value));
        w->method_keys[i] = column >= 0 && column == w->table->rowid ? value_int(number) : *value;
    }
    return SDB_OK;
}

static sdb_status write_method_entry(struct writer *w, const struct index *index,
                                     enum change_kind kind, const struct value *row, int64_t number)
{
    const unsigned at = number_of(w, index);
    const struct value shown = *w->number_at;
    const struct value *keys = w->method_keys;
    sdb_status status;
    bool has;

    show_row(w, row, number, false);
    status = sdb__entry_has(w, index, at, &has);
    const bool writes =
        status == SDB_OK && (has || (kind == CHANGE_DELETE && drift_of(w, index) & DRIFT_FILTER));

    if (writes) status = method_keys(w, index, at, number);
    show_row(w, row, number, true);
    *w->number_at = shown;
    if (writes && !has && status_is_failed_value(status)) keys = NULL;
    else if (status != SDB_OK || !writes) return status;
    return sdb__method_write_entry(w->eval.run, &w->method_refs[at], kind, number, keys, !has);
}

sdb_status sdb__entry_put(struct writer *w, const struct index *index, const struct value *row,
                            int64_t number, sdb_slice key)
{
    const sdb_allocator *a = w->eval.run->allocator;
    sdb_slice value = key;
    bool alone;

    if (index->spec) return write_method_entry(w, index, CHANGE_INSERT, row, number);
    TRY(sdb__entry_key(w, index, row, number, &alone));
    if (!alone) {
        TRY(sdb__buffer_append(a, &w->entry, key.data, key.size));
        if (!w->table->without_rowid) value = (sdb_slice){NULL, 0};
    }
    if (seeks_locators(w, index)) TRY(sdb__drift_put_locator(w, index, drift_of(w, index), key));
    if (index_has_labels(index)) TRY(sdb__key_lock_labels(writer_txn(w), index->keyspace));
    return sdb_put(writer_txn(w), index->keyspace, slice(&w->entry), value);
}

/* A key with labels is not found if the program has changed what its collation does. */
static sdb_status expect_key(struct writer *w, sdb_keyspace *keyspace, const struct buffer *key,
                             const char *name)
{
    sdb_slice ignored;
    const sdb_status status = sdb_get(writer_txn(w), keyspace, slice(key), &ignored);

    if (status != SDB_NOTFOUND) return status;
    return FAIL(SDB_CORRUPT, "the keys of %s are not in the order of their collation", name);
}

static sdb_status old_row_has_entry(struct writer *w, const struct index *index,
                                    const struct value *row, int64_t number, bool *out)
{
    const struct value shown = *w->number_at;
    sdb_status status;

    show_row(w, row, number, false);
    status = sdb__entry_has(w, index, number_of(w, index), out);
    show_row(w, row, number, true);
    *w->number_at = shown;
    return status;
}

/* The key of a row that the filter excludes may fail, and then it was never stored. */
static APART sdb_status del_drifting_entry(struct writer *w, const struct index *index,
                                           const struct value *row, int64_t number, sdb_slice key)
{
    const unsigned drift = drift_of(w, index);
    bool alone, has;

    TRY(old_row_has_entry(w, index, row, number, &has));
    if (has) {
        TRY(sdb__entry_key(w, index, row, number, &alone));
    } else {
        if (!(drift & DRIFT_FILTER)) return SDB_OK;
        const sdb_status status = sdb__entry_key(w, index, row, number, &alone);

        if (status != SDB_OK) return status_is_failed_value(status) ? SDB_OK : status;
    }
    if (!alone) TRY(sdb__buffer_append(w->eval.run->allocator, &w->entry, key.data, key.size));
    if (!(drift & DRIFT_KEYS)) return sdb__drift_delete_entry(w, index, key, 0);
    /* An index that may have locators gets here only while it has an old time key. */
    return sdb__drift_delete_entry(
        w, index, key, has || !index_may_have_locators(index) ? UINT64_MAX : SEARCH_NEARBY);
}

sdb_status sdb__entry_del(struct writer *w, const struct index *index, const struct value *row,
                            int64_t number, sdb_slice key)
{
    sdb_txn *txn = writer_txn(w);
    sdb_slice value;
    sdb_status status;
    bool alone, has;

    if (index->state == INDEX_STALE) return SDB_OK;
    if (index->spec) return write_method_entry(w, index, CHANGE_DELETE, row, number);
    if (seeks_locators(w, index)) {
        status = sdb__drift_delete_located(w, index, drift_of(w, index), key);
        if (status != SDB_END) return status;
    }
    if (index->has_expressions && drift_of(w, index))
        return del_drifting_entry(w, index, row, number, key);
    if (index->where && index->has_expressions) { /* which may fail for rows that it has not */
        status = old_row_has_entry(w, index, row, number, &has);
        if (status != SDB_OK || !has) return status;
    }
    TRY(sdb__entry_key(w, index, row, number, &alone));
    if (!alone) {
        TRY(sdb__buffer_append(w->eval.run->allocator, &w->entry, key.data, key.size));
    } else if (index->where) {
        status = sdb_get(txn, index->keyspace, slice(&w->entry), &value);
        if (status == SDB_NOTFOUND) return SDB_OK;
        TRY(status);
        if (value.size != key.size || memcmp(value.data, key.data, key.size) != 0) return SDB_OK;
    }
    if (!index->where && index_has_labels(index))
        TRY(expect_key(w, index->keyspace, &w->entry, index->name));
    if (!index->where) return sdb__del_known(txn, index->keyspace, slice(&w->entry));
    status = sdb_del(txn, index->keyspace, slice(&w->entry)); /* there may be none of the row */
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* In an INDEX_DUPLICATES index, finds a row other than `own` with the key in w->entry. */
static sdb_status find_duplicate(struct writer *w, const struct index *index, sdb_slice own,
                                 bool *out_found)
{
    const sdb_slice prefix = slice(&w->entry);
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    *out_found = false;
    TRY(sdb_cursor_open(writer_txn(w), index->keyspace, NULL, &cursor));
    status = sdb_cursor_seek(cursor, prefix, &key, &value);
    while (status == SDB_OK && key.size > prefix.size &&
           memcmp(key.data, prefix.data, prefix.size) == 0) {
        const sdb_slice row = {(const uint8_t *)key.data + prefix.size, key.size - prefix.size};

        if (row.size != own.size || memcmp(row.data, own.data, own.size) != 0) {
            *out_found = true;
            w->other_key.size = 0;
            status = sdb__buffer_append(w->eval.run->allocator, &w->other_key, row.data, row.size);
            break;
        }
        status = sdb_cursor_next(cursor, &key, &value);
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__entry_collides(struct writer *w, const struct trial *t, int64_t number,
                               sdb_slice own, bool *out)
{
    const struct index *index = t->index;
    sdb_txn *txn = writer_txn(w);
    bool has, must_be_unique = false;

    *out = false;
    TRY(sdb__collate_judge_key(w->eval.run->sql->schema, index->parts, index->count));
    if (index->state == INDEX_STALE)
        return FAIL(SDB_INVALID, "UNIQUE index \"%s\" cannot be enforced until it is rebuilt: run "
                    "REINDEX", index->name);
    TRY(sdb__entry_has(w, index, t->at, &has));
    if (has) TRY(make_key(w, index, w->row, number, &must_be_unique));
    if (!must_be_unique) return SDB_OK;
    if (own.size) { /* a row that keeps its key adds no duplicate */
        sdb_slice ignored;
        sdb_status status;

        TRY(sdb__buffer_append(w->eval.run->allocator, &w->entry, own.data, own.size));
        status = sdb_get(txn, index->keyspace, slice(&w->entry), &ignored);
        if (status != SDB_NOTFOUND) return status;
        w->entry.size -= own.size;
    }
    TRY(find_duplicate(w, index, own, out));
    if (*out) return SDB_OK;
    /* Write the bare key too, so that two transactions that add it conflict. */
    TRY(sdb_put(txn, index->keyspace, slice(&w->entry), (sdb_slice){NULL, 0}));
    return sdb_del(txn, index->keyspace, slice(&w->entry));
}

sdb_status sdb__entry_find_equal(struct writer *w, const struct index *index, int64_t number,
                                 sdb_slice own, bool *out_found)
{
    bool must_be_unique;

    *out_found = false;
    TRY(make_key(w, index, w->row, number, &must_be_unique));
    return must_be_unique ? find_duplicate(w, index, own, out_found) : SDB_OK;
}

static sdb_status verify_no_duplicate(struct writer *w, const struct index *index, int64_t number)
{
    struct row_name names[2];
    bool found;

    TRY(sdb__entry_find_equal(w, index, number, slice(&w->key), &found));
    if (!found) return SDB_OK;
    TRY(sdb__row_name(writer_txn(w), w->table, slice(&w->key), &names[0]));
    TRY(sdb__row_name(writer_txn(w), w->table, slice(&w->other_key), &names[1]));
    return FAIL(SDB_CORRUPT, "non-unique entry in index %s: rows %s and %s of table %s have equal "
                "keys; change or delete such rows, then run REINDEX", index->name, names[0].text,
                names[1].text, w->table->name);
}

sdb_status sdb__entry_verify(struct writer *w, const struct index *index, unsigned at,
                               int64_t number)
{
    struct index_drift *drift = w->drifts && w->drifts[at].parts ? &w->drifts[at] : NULL;
    sdb_slice value;
    sdb_status status;
    bool has, alone;

    if (index->spec && w->eval.run->sql->running_checks) return SDB_OK; /* see sdb__method_check */
    TRY(sdb__entry_has(w, index, at, &has));
    if (!has) return SDB_OK;
    if (index->spec) return method_keys(w, index, at, number); /* which fail or not */
    w->entries[at]++;
    if (index->state == INDEX_DUPLICATES) TRY(verify_no_duplicate(w, index, number));
    TRY(sdb__entry_key(w, index, w->row, number, &alone));
    if (!alone)
        TRY(sdb__buffer_append(w->eval.run->allocator, &w->entry, w->key.data, w->key.size));
    if (drift) sdb__drift_expect_entry(w, index, drift);
    status = sdb_get(writer_txn(w), index->keyspace, slice(&w->entry), &value);
    if (status == SDB_OK && alone &&
        (value.size != w->key.size || memcmp(value.data, w->key.data, value.size) != 0))
        status = SDB_NOTFOUND; /* it is another row's */
    if (status == SDB_NOTFOUND && drift) {
        drift->has_mismatch = true;
        return SDB_OK;
    }
    return status != SDB_NOTFOUND
               ? status : FAIL(SDB_CORRUPT, "row %lld missing from index %s", (long long)number,
                               index->name);
}

/* Stricter than equality, under which 1 and 1.0 would be one value. */
static bool has_same_bytes(const struct value *a, const struct value *b)
{
    if (a->type != b->type) return false;
    if (!value_is_bytes(a)) return a->type == VALUE_NULL || a->i == b->i;
    return a->size == b->size && (a->data == b->data || !a->size ||
                                  memcmp(a->data, b->data, a->size) == 0);
}

bool sdb__entry_stays(const struct writer *w, const struct index *index, const struct value *old)
{
    if (index->where || index->has_expressions)
        return w->is_updating && w->drifts && index->state == INDEX_READY &&
               w->drifts[number_of(w, index)].is_untouched;
    for (unsigned i = 0; i < index->count; i++) {
        int column = index->parts[i].column;

        if (column != ROWID && column != w->table->rowid &&
            !has_same_bytes(&old[column], &w->row[column]))
            return false;
    }
    return true;
}

/* ---- verifying ---------------------------------------------------------------------------- */

static sdb_status verify_checks(struct writer *w)
{
    struct code **code = w->checks;
    const struct value *value;

    for (const struct check *check = w->table->checks; check; check = check->next, code++) {
        if (!*code) continue;
        TRY(sdb__code_value(*code, &w->eval, &value));
        if (sdb__value_truth(value) == 0)
            return FAIL(SDB_CORRUPT, "CHECK constraint failed in %s", w->table->name);
    }
    return SDB_OK;
}

static bool checks_only_drift(const struct writer *w)
{
    return w->eval.run->sql->drift_check == DRIFT_CHECK_ONLY;
}

static bool is_verified(const struct writer *w, unsigned index)
{
    return !checks_only_drift(w) || (w->drifts && w->drifts[index].parts);
}

static sdb_status verify_entries(struct writer *w, int64_t number)
{
    unsigned at = 0;

    for (const struct index *i = w->table->indexes; i; i = i->next, at++)
        if (is_verified(w, at)) TRY(sdb__entry_verify(w, i, at, number));
    return SDB_OK;
}

sdb_status sdb__writer_verify(struct writer *w)
{
    int64_t number = w->table->without_rowid ? 0 : w->number.i;

    TRY(sdb__writer_key(w, w->row, number, &w->key));
    if (checks_only_drift(w)) return verify_entries(w, number);
    if (w->table->has_exact_key) TRY(sdb__equal_key_verify(w));
    if (parts_have_labels(w->table->key, w->table->key_count))
        TRY(expect_key(w, w->table->keyspace, &w->key, w->table->name));
    for (unsigned i = 0; i < w->table->column_count; i++)
        if (w->table->columns[i].not_null && w->row[i].type == VALUE_NULL)
            return FAIL(SDB_CORRUPT, "NULL value in %s.%s", w->table->name,
                        w->table->columns[i].name);
    TRY(verify_entries(w, number));
    return verify_checks(w);
}

sdb_status sdb__writer_verified(struct writer *w)
{
    unsigned at = 0;
    uint64_t count;

    for (const struct index *i = w->table->indexes; i; i = i->next, at++) {
        if (i->state == INDEX_STALE || i->spec || !is_verified(w, at)) continue;
        TRY(sdb__drift_check_locators(w, i));
        TRY(sdb_count(writer_txn(w), i->keyspace, &(sdb_range){.upper = entries_end(i)}, &count));
        if (w->drifts && (w->drifts[at].parts & DRIFT_FILTER || count == w->entries[at]) &&
            (w->drifts[at].has_mismatch || count != w->entries[at]))
            TRY(sdb__drift_judge_index(w, i, &w->drifts[at]));
        else if (count != w->entries[at])
            return FAIL(SDB_CORRUPT, "wrong # of entries in index %s: found %llu, expected %llu",
                        i->name,
                        (unsigned long long)count, (unsigned long long)w->entries[at]);
    }
    return SDB_OK;
}
