/* SPDX-License-Identifier: Apache-2.0 */
/* matview_store.c: writes deltas, folds them, and reads their sums. */
#include "sql-lite-frontend/dml/matview/matview_store.h"

#include <string.h>
#include <sdb/trie.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_hook.h"
#include "index/kv/writeset/forgetting.h"
#include "index/model/model.h"

enum {
    BASE_ID = 0,
    ID_BYTES = 8,
    PENDING_HEAD = 1 + ID_BYTES,
    /* Folding follows about one in this many transactions, and any with this many deltas. */
    FOLD_INTERVAL = 32,
    CANCELLED_UNNOTED = 8 /* passing so many entries is cheaper than remembering them */
};

/* ---- stored keys and values --------------------------------------------------------------- */

static sdb_status append_delta_id(const sdb_allocator *allocator, struct buffer *key, uint64_t id)
{
    const uint64_t ordered = htobe64(id);

    return sdb__buffer_append(allocator, key, &ordered, sizeof ordered);
}

static sdb_status copy_into(const sdb_allocator *allocator, struct buffer *to, sdb_slice from)
{
    to->size = 0;
    return sdb__buffer_append(allocator, to, from.data, from.size);
}

/* Sets the record and the counters. */
static sdb_status split_value(const struct buffer *value, struct matview_entry *out)
{
    uint64_t size = 0;
    const size_t head =
        value->size ? sdb__varint_get(value->data, value->data + value->size, &size) : 0;

    if (!head || size > value->size - head) return sdb__matview_corrupt();
    out->record = (sdb_slice){value->data + head, size};
    out->counters = (sdb_slice){value->data + head + size, value->size - head - size};
    return sdb__counters_are_valid(out->counters) ? SDB_OK : sdb__matview_corrupt();
}

/* Encodes the value of `entry` plus `more`. */
static sdb_status sum_value(const sdb_allocator *allocator, const struct matview_entry *entry,
                            sdb_slice more, struct buffer *out, bool *out_is_zero)
{
    uint8_t head[VARINT_MAX];
    const size_t head_size = sdb__varint_put(head, entry->record.size);

    TRY(copy_into(allocator, out, (sdb_slice){head, head_size}));
    TRY(sdb__buffer_append(allocator, out, entry->record.data, entry->record.size));
    TRY(sdb__counters_add(allocator, out, entry->counters, more));
    *out_is_zero = out->size == head_size + entry->record.size;
    return SDB_OK;
}

/* Adds to the base or to one delta. *out_growth: 1 if that created it, -1 if that deleted it. */
static sdb_status add_to_part(struct matview_writer *w, const struct matview_entry *entry,
                              uint64_t id, int *out_growth)
{
    sdb_keyspace *keyspace = w->model->keyspace;
    struct matview_entry old = {0};
    sdb_status status;
    bool is_zero;

    TRY(copy_into(w->allocator, &w->key, entry->key));
    TRY(append_delta_id(w->allocator, &w->key, id));
    status = sdb__model_get(w->txn, keyspace, matview_slice(&w->key), &w->old);
    if (status != SDB_NOTFOUND) {
        TRY(status);
        TRY(split_value(&w->old, &old));
    }
    TRY(sum_value(w->allocator, entry, old.counters, &w->value, &is_zero));
    *out_growth = !is_zero - (status == SDB_OK);
    if (w->key.data[0] == MATVIEW_GROUP) w->growth += *out_growth;
    return is_zero ? sdb__del_known(w->txn, keyspace, matview_slice(&w->key))
                   : sdb_put(w->txn, keyspace, matview_slice(&w->key), matview_slice(&w->value));
}

/* ---- folding ------------------------------------------------------------------------------ */

static sdb_status fold_delta(struct matview_writer *w, const struct buffer *pending,
                             struct buffer *value)
{
    sdb_keyspace *keyspace = w->model->keyspace;
    struct matview_entry delta = {0};
    sdb_status status;
    int growth;

    if (pending->size <= PENDING_HEAD) return sdb__matview_corrupt();
    delta.key = (sdb_slice){pending->data + PENDING_HEAD, pending->size - PENDING_HEAD};
    TRY(copy_into(w->allocator, &w->key, delta.key));
    TRY(sdb__buffer_append(w->allocator, &w->key, pending->data + 1, ID_BYTES));
    status = sdb__model_get(w->txn, keyspace, matview_slice(&w->key), value);
    TRY(status == SDB_NOTFOUND ? sdb__matview_corrupt() : status);
    TRY(split_value(value, &delta));
    TRY(sdb__del_known(w->txn, keyspace, matview_slice(&w->key)));
    TRY(sdb__del_known(w->txn, keyspace, matview_slice(pending)));
    return add_to_part(w, &delta, BASE_ID, &growth);
}

static sdb_status fold_step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog)
{
    static const uint8_t tag = MATVIEW_PENDING;
    struct matview_writer w = {.allocator = model->allocator, .txn = txn, .model = model};
    struct buffer pending = {0}, value = {0};
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;
    sdb_slice key;

    TRY(sdb_cursor_open(txn, model->keyspace, &(sdb_range){.prefix = {&tag, 1}}, &cursor));
    while (status == SDB_OK && sdb__txn_written_bytes(txn) < (uint64_t)MODEL_STEP_BYTES) {
        status = sdb_cursor_next(cursor, &key, NULL);
        if (status == SDB_OK) status = copy_into(w.allocator, &pending, key);
        if (status == SDB_OK) status = fold_delta(&w, &pending, &value);
    }
    sdb_cursor_close(cursor);
    sdb__buffer_done(w.allocator, &pending);
    sdb__buffer_done(w.allocator, &value);
    sdb__matview_writer_done(&w);
    *out_backlog = status == SDB_END ? MODEL_IDLE : MODEL_OVERDUE;
    return status == SDB_END ? SDB_OK : status;
}

/*
 * SDB_OK if a delta may subtract a row. One that adds more rows than it removes can do so only in
 * the state of an aggregate, and only if its entry has an earlier part.
 */
static sdb_status check_delta(struct matview_writer *w, sdb_cursor *parts, sdb_slice pending)
{
    struct matview_entry delta = {0};
    struct view_counter rows;
    sdb_slice first, value;

    if (pending.size <= PENDING_HEAD) return sdb__matview_corrupt();
    const uint8_t *bytes = pending.data;

    TRY(copy_into(w->allocator, &w->key,
                  (sdb_slice){bytes + PENDING_HEAD, pending.size - PENDING_HEAD}));
    sdb_status status = sdb_cursor_seek(parts, matview_slice(&w->key), &first, &value);

    TRY(status == SDB_END ? sdb__matview_corrupt() : status);
    TRY(sdb__buffer_append(w->allocator, &w->key, bytes + 1, ID_BYTES));
    const bool is_first = first.size == w->key.size && !memcmp(first.data, w->key.data, first.size);

    status = sdb__model_get(w->txn, w->model->keyspace, matview_slice(&w->key), &w->old);
    TRY(status == SDB_NOTFOUND ? sdb__matview_corrupt() : status);
    TRY(split_value(&w->old, &delta));
    if (sdb__counters_rows(delta.counters) <= 0) return SDB_OK;
    return is_first || (sdb__counters_next(&delta.counters, &rows) && !delta.counters.size)
               ? SDB_END : SDB_OK;
}

static sdb_status find_subtraction(struct model *model, sdb_txn *txn)
{
    static const uint8_t tag = MATVIEW_PENDING;
    struct matview_writer w = {.allocator = model->allocator, .txn = txn, .model = model};
    sdb_cursor *pending = NULL, *parts = NULL;
    sdb_status status = sdb_cursor_open(txn, model->keyspace, NULL, &parts);
    sdb_slice key;

    if (status == SDB_OK)
        status = sdb_cursor_open(txn, model->keyspace, &(sdb_range){.prefix = {&tag, 1}}, &pending);
    while (status == SDB_OK && (status = sdb_cursor_next(pending, &key, NULL)) == SDB_OK) {
        status = check_delta(&w, parts, key);
        if (status != SDB_END) break;
        status = SDB_OK;
    }
    sdb_cursor_close(pending);
    sdb_cursor_close(parts);
    sdb__matview_writer_done(&w);
    return status;
}

static sdb_status last_delta_id(sdb_txn *txn, sdb_keyspace *keyspace, uint64_t *out_id)
{
    return sdb__model_scan_ids(txn, keyspace, MATVIEW_PENDING, out_id);
}

static const struct model_type view_model = {"materialized view", .last_id = last_delta_id,
                                             .step = fold_step, .find_deleted = find_subtraction};

/* ---- writing ------------------------------------------------------------------------------ */

/* Of the entries with some prefix, those outside these bounds are cancelled. Empty: no bound. */
struct live_span {
    struct live_span *next;
    struct buffer lower, upper;
};

/* What one transaction has written to one view. */
struct own_deltas {
    struct txn_hook hook; /* its owner is the model */
    uint64_t id, count;
    sdb_trie *spans; /* by prefix; may be NULL */
    struct live_span *first_span;
    uint64_t rollbacks; /* sdb__txn_rollbacks for which the spans hold */
};

static void forget_spans(const sdb_allocator *allocator, struct own_deltas *own)
{
    for (struct live_span *span; (span = own->first_span);) {
        own->first_span = span->next;
        sdb__buffer_done(allocator, &span->lower);
        sdb__buffer_done(allocator, &span->upper);
        sdb__mem_free(allocator, span);
    }
    sdb_trie_free(own->spans);
    own->spans = NULL;
}

static sdb_status set_span_end(const sdb_allocator *allocator, struct live_span *span,
                               sdb_slice key, bool is_upper)
{
    static const uint8_t above_ids = UINT8_MAX;
    struct buffer *end = is_upper ? &span->upper : &span->lower;

    end->size = 0;
    TRY(sdb__buffer_reserve(allocator, end, key.size + 1));
    TRY(copy_into(allocator, end, key));
    return sdb__buffer_append(allocator, end, &above_ids, is_upper);
}

static sdb_status widen_span(const sdb_allocator *allocator, const struct own_deltas *own,
                             sdb_slice key)
{
    size_t size;
    struct live_span *s = own->spans ? sdb_trie_longest(own->spans, key, &size) : NULL;

    if (s && s->lower.size && compare_bytes(key.data, key.size, s->lower.data, s->lower.size) < 0)
        TRY(set_span_end(allocator, s, key, false));
    if (s && s->upper.size && compare_bytes(key.data, key.size, s->upper.data, s->upper.size) > 0)
        TRY(set_span_end(allocator, s, key, true));
    return SDB_OK;
}

static sdb_status free_own_deltas(struct txn_hook *hook, enum txn_hook_event event)
{
    const struct model *model = hook->owner;

    if (event != TXN_COMMITTED && event != TXN_ABORTED) return SDB_OK;
    forget_spans(model->allocator, (struct own_deltas *)hook);
    sdb__mem_free(model->allocator, hook);
    return SDB_OK;
}

static struct own_deltas *find_own_deltas(const struct matview_writer *w)
{
    struct own_deltas *own = (struct own_deltas *)sdb__txn_hook_find(w->txn, w->model);

    if (own) return own;
    own = sdb__mem_alloc(w->model->allocator, sizeof *own);
    if (!own) return NULL;
    *own = (struct own_deltas){.hook = {w->model, .notify = free_own_deltas},
                               .id = sdb__model_next_id(w->model)};
    sdb__txn_hook_add(w->txn, &own->hook);
    sdb__txn_keep_deletions(w->txn);
    return own;
}

/* The id is hashed, so that no regular pattern of rollbacks can skip every fold. */
static bool is_fold_due(const struct own_deltas *own)
{
    return own->count >= FOLD_INTERVAL ||
           own->id * UINT64_C(0x9e3779b97f4a7c15) < UINT64_MAX / FOLD_INTERVAL;
}

static sdb_status add_to_delta(struct matview_writer *w, const struct matview_entry *entry)
{
    static const uint8_t tag = MATVIEW_PENDING;
    struct own_deltas *own = find_own_deltas(w);
    int growth;

    if (!own) return SDB_NOMEM;
    if (sdb__counters_rows(entry->counters) > 0)
        TRY(widen_span(w->model->allocator, own, entry->key));
    TRY(add_to_part(w, entry, own->id, &growth));
    if (!growth) return SDB_OK;
    TRY(copy_into(w->allocator, &w->key, (sdb_slice){&tag, 1}));
    TRY(append_delta_id(w->allocator, &w->key, own->id));
    TRY(sdb__buffer_append(w->allocator, &w->key, entry->key.data, entry->key.size));
    if (growth < 0) return sdb__del_known(w->txn, w->model->keyspace, matview_slice(&w->key));
    TRY(sdb_put(w->txn, w->model->keyspace, matview_slice(&w->key), (sdb_slice){"", 0}));
    own->count++;
    return is_fold_due(own) ? sdb__model_schedule(w->model, w->txn, MODEL_OVERDUE) : SDB_OK;
}

sdb_status sdb__matview_open_model(sdb_keyspace *keyspace)
{
    struct model *model;

    return sdb__model_open(keyspace, &view_model, &model);
}

sdb_status sdb__matview_writer_begin(struct matview_writer *w, sdb_txn *txn, sdb_keyspace *keyspace)
{
    w->txn = txn;
    w->growth = 0;
    return sdb__model_open(keyspace, &view_model, &w->model);
}

sdb_status sdb__matview_writer_clear(struct matview_writer *w)
{
    struct own_deltas *own = (struct own_deltas *)sdb__txn_hook_find(w->txn, w->model);

    if (own) forget_spans(w->model->allocator, own);
    TRY(sdb__txn_claim(w->txn, w->model->keyspace));
    w->writes_bases = true;
    return sdb_del_range(w->txn, w->model->keyspace, NULL);
}

sdb_status sdb__matview_writer_add(void *writer, const struct matview_entry *entry)
{
    struct matview_writer *w = writer;
    int growth;

    assert(entry->counters.size && sdb__counters_are_valid(entry->counters));
    if (entry->key.size > MATVIEW_KEY_MAX)
        return FAIL(SDB_LIMIT, "a group's key, with the argument of any min() or max(), exceeds "
                               "the limit of %d bytes", MATVIEW_KEY_MAX);
    return w->writes_bases ? add_to_part(w, entry, BASE_ID, &growth) : add_to_delta(w, entry);
}

void sdb__matview_writer_done(struct matview_writer *w)
{
    sdb__buffer_done(w->allocator, &w->key);
    sdb__buffer_done(w->allocator, &w->old);
    sdb__buffer_done(w->allocator, &w->value);
}

/* ---- reading ------------------------------------------------------------------------------ */

/* Copies the next base or delta, because the transaction may write before it is used. */
static sdb_status read_ahead(struct matview_reader *r)
{
    sdb_slice key, value;
    const sdb_status status =
        (r->is_backward ? sdb_cursor_prev : sdb_cursor_next)(r->cursor, &key, &value);

    r->has_next = status == SDB_OK;
    if (!r->has_next) return status == SDB_END ? SDB_OK : status;
    if (key.size <= ID_BYTES) return sdb__matview_corrupt();
    TRY(copy_into(r->allocator, &r->next_key, (sdb_slice){key.data, key.size - ID_BYTES}));
    return copy_into(r->allocator, &r->next_value, value);
}

void sdb__matview_reader_stop(struct matview_reader *r)
{
    sdb_cursor_close(r->cursor);
    r->cursor = NULL;
    r->has_next = false;
}

sdb_status sdb__matview_reader_start(struct matview_reader *r, sdb_txn *txn, sdb_keyspace *keyspace,
                                     const sdb_range *range, bool is_backward)
{
    sdb__matview_reader_stop(r);
    r->is_backward = is_backward;
    r->cancelled = 0;
    TRY(sdb_cursor_open(txn, keyspace, range, &r->cursor));
    return read_ahead(r);
}

static void exchange_buffers(struct buffer *a, struct buffer *b)
{
    const struct buffer first = *a;

    *a = *b;
    *b = first;
}

static sdb_status sum_parts(struct matview_reader *r, struct matview_entry *out)
{
    exchange_buffers(&r->key, &r->next_key);
    exchange_buffers(&r->value, &r->next_value);
    *out = (struct matview_entry){.key = matview_slice(&r->key)};
    for (;;) {
        struct matview_entry delta = {0};
        bool is_zero;

        TRY(split_value(&r->value, out));
        TRY(read_ahead(r));
        if (!r->has_next || r->next_key.size != r->key.size ||
            memcmp(r->next_key.data, r->key.data, r->key.size) != 0)
            return SDB_OK;
        TRY(split_value(&r->next_value, &delta));
        TRY(sum_value(r->allocator, out, delta.counters, &r->spare, &is_zero));
        exchange_buffers(&r->value, &r->spare);
    }
}

sdb_status sdb__matview_reader_next(struct matview_reader *r, struct matview_entry *out)
{
    do {
        if (!r->has_next) return SDB_END;
        TRY(sum_parts(r, out));
        r->cancelled += !out->counters.size;
    } while (!out->counters.size);
    return sdb__counters_rows(out->counters) > 0 ? SDB_OK : sdb__matview_corrupt();
}

static sdb_status add_span(const sdb_allocator *allocator, struct own_deltas *own, sdb_slice prefix)
{
    struct live_span *span;

    if (!own->spans) TRY(sdb_trie_new(allocator, &own->spans));
    span = sdb__mem_alloc(allocator, sizeof *span);
    if (!span) return SDB_NOMEM;
    *span = (struct live_span){.next = own->first_span};
    own->first_span = span;
    return sdb_trie_put(own->spans, prefix, span, NULL);
}

sdb_status sdb__matview_read_locked_end(struct matview_reader *r, sdb_txn *txn,
                                        sdb_keyspace *keyspace, sdb_slice prefix, bool is_last,
                                        struct matview_entry *out)
{
    struct matview_writer w = {0};
    struct own_deltas *own;
    struct live_span *span;
    sdb_slice lower, upper;

    TRY(sdb__matview_writer_begin(&w, txn, keyspace));
    own = find_own_deltas(&w);
    if (!own) return SDB_NOMEM;
    if (own->rollbacks != sdb__txn_rollbacks(txn)) forget_spans(w.model->allocator, own);
    own->rollbacks = sdb__txn_rollbacks(txn);
    span = own->spans ? sdb_trie_get(own->spans, prefix) : NULL;
    lower = span ? matview_slice(&span->lower) : (sdb_slice){0};
    upper = span ? matview_slice(&span->upper) : (sdb_slice){0};
    TRY(sdb__matview_reader_start(
        r, txn, keyspace,
        &(sdb_range){prefix, lower.size ? &lower : NULL, upper.size ? &upper : NULL}, is_last));
    TRY(sdb__matview_reader_next(r, out));
    if (r->cancelled <= CANCELLED_UNNOTED) return SDB_OK;
    if (!span) TRY(add_span(w.model->allocator, own, prefix));
    return set_span_end(w.model->allocator, span ? span : own->first_span, out->key, is_last);
}

void sdb__matview_reader_done(struct matview_reader *r)
{
    sdb_cursor_close(r->cursor);
    sdb__buffer_done(r->allocator, &r->next_key);
    sdb__buffer_done(r->allocator, &r->next_value);
    sdb__buffer_done(r->allocator, &r->key);
    sdb__buffer_done(r->allocator, &r->value);
    sdb__buffer_done(r->allocator, &r->spare);
}
