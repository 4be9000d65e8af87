/* SPDX-License-Identifier: Apache-2.0 */
/* column_store.c: the layout record of a column table, its deltas, and its counters. */
#include "index/column/column_store.h"

static const uint8_t layout_prefix = KEY_LAYOUT;
static const sdb_slice layout_key = {&layout_prefix, 1};

sdb_status sdb__column_open(sdb_keyspace *keyspace, struct model **out_model)
{
    static const struct model_type type = {.name = "column table",
                                           .state_size = sizeof(struct column_state),
                                           .clear = sdb__column_clear_barriers,
                                           .step = sdb__column_step, .purge = sdb__column_purge,
                                           .find_deleted = sdb__column_find_deleted};

    return sdb__model_open(keyspace, &type, out_model);
}

sdb_status sdb__column_corrupt(const char *part)
{
    return FAIL(SDB_CORRUPT, "a column table has a corrupt %s; run sdb check and restore a backup",
                part);
}

sdb_status sdb__column_cursor(struct model *model, sdb_txn *txn, enum key_prefix prefix,
                              sdb_cursor **out)
{
    const uint8_t byte = (uint8_t)prefix;

    return sdb_cursor_open(txn, model->keyspace, &(sdb_range){.prefix = {&byte, 1}}, out);
}

/* ---- the layout --------------------------------------------------------------------------- */

static sdb_status parse_layout(struct input in, struct arena *arena, struct column_layout *out)
{
    const unsigned format = input_byte(&in);

    if (format > COLUMN_FORMAT)
        return FAIL(SDB_INVALID, "a column table has format %u, and this release reads up to %d; "
                    "upgrade sdb", format, COLUMN_FORMAT);
    out->last_id = (unsigned)input_varint(&in, COLUMN_ID_MAX);
    out->count = (unsigned)input_varint(&in, out->last_id);
    out->columns = sdb__arena_alloc(arena, (out->count + 1) * sizeof *out->columns);
    if (!out->columns) return SDB_NOMEM;
    for (unsigned i = 0; i < out->count && !in.failed; i++) {
        unsigned kind;

        out->columns[i].id = (unsigned)input_varint(&in, out->last_id);
        out->columns[i].missing = input_value(&in);
        kind = format > COLUMN_FORMAT_FIRST ? input_byte(&in) : 0;
        out->columns[i].coded_kind = (uint8_t)kind;
        (void)input_require(&in, !kind || kind == SEGMENT_MICROS || kind == SEGMENT_DECIMAL);
        (void)input_require(&in, out->columns[i].id > (i ? out->columns[i - 1].id : 0));
        TRY(sdb__value_keep(arena, &out->columns[i].missing));
    }
    return format && out->count && input_is_finished(&in) ? SDB_OK : sdb__column_corrupt("layout");
}

/* There is room for one more column in the result. */
sdb_status sdb__column_read_layout(struct model *model, sdb_txn *txn, struct arena *arena,
                                   struct column_layout *out)
{
    struct buffer record = {0};
    sdb_status status = sdb__model_get(txn, model->keyspace, layout_key, &record);

    if (status == SDB_OK || status == SDB_NOTFOUND)
        status = parse_layout(input_of((sdb_slice){record.data, record.size}), arena, out);
    sdb__buffer_done(model->allocator, &record);
    return status;
}

static sdb_status write_layout(struct model *model, sdb_txn *txn,
                               const struct column_layout *layout)
{
    struct output out = {.allocator = model->allocator};

    output_byte(&out, COLUMN_FORMAT);
    output_varint(&out, layout->last_id);
    output_varint(&out, layout->count);
    for (unsigned i = 0; i < layout->count; i++) {
        output_varint(&out, layout->columns[i].id);
        output_value(&out, &layout->columns[i].missing);
        output_byte(&out, layout->columns[i].coded_kind);
    }
    if (out.status == SDB_OK)
        out.status = sdb_put(txn, model->keyspace, layout_key, output_slice(&out));
    sdb__buffer_done(model->allocator, &out.buffer);
    return out.status;
}

sdb_status sdb__column_create(struct model *model, sdb_txn *txn, const uint8_t *coded_kinds,
                              unsigned columns)
{
    struct column_layout layout = {columns, columns, NULL};
    sdb_status status;

    layout.columns = sdb__mem_zalloc(model->allocator, columns, sizeof *layout.columns);
    if (!layout.columns) return SDB_NOMEM;
    for (unsigned i = 0; i < columns; i++)
        layout.columns[i] = (struct stored_column){.id = i + 1, .coded_kind = coded_kinds[i]};
    status = write_layout(model, txn, &layout);
    sdb__mem_free(model->allocator, layout.columns);
    return status;
}

sdb_status sdb__column_add(struct model *model, sdb_txn *txn, const struct value *missing,
                           uint8_t coded_kind)
{
    struct arena arena = {.allocator = model->allocator};
    struct column_layout layout;
    sdb_status status = sdb__column_read_layout(model, txn, &arena, &layout);

    if (status == SDB_OK && layout.last_id == COLUMN_ID_MAX)
        status = FAIL(SDB_LIMIT, "a column table can have %d columns over its life, dropped ones "
                      "included; copy it to a new table", COLUMN_ID_MAX);
    if (status == SDB_OK) {
        layout.columns[layout.count++] =
            (struct stored_column){++layout.last_id, *missing, coded_kind};
        status = write_layout(model, txn, &layout);
    }
    sdb__arena_done(&arena);
    return status;
}

static sdb_status delete_prefix(struct model *model, sdb_txn *txn, const uint8_t *prefix,
                                size_t size)
{
    return sdb_del_range(txn, model->keyspace, &(sdb_range){.prefix = {prefix, size}});
}

/* Descriptors and deltas keep their part of the column, which readers skip, until a merge. */
sdb_status sdb__column_drop(struct model *model, sdb_txn *txn, unsigned column)
{
    struct arena arena = {.allocator = model->allocator};
    struct column_layout layout;
    sdb_status status = sdb__column_read_layout(model, txn, &arena, &layout);

    if (status == SDB_OK && column >= layout.count) status = sdb__column_corrupt("layout");
    if (status == SDB_OK) {
        const struct column_key key = segment_key(layout.columns[column].id, 0);

        layout.count--;
        memmove(layout.columns + column, layout.columns + column + 1,
                (layout.count - column) * sizeof *layout.columns);
        status = delete_prefix(model, txn, key.bytes, SEGMENT_KEY_SIZE - sizeof(uint64_t));
    }
    if (status == SDB_OK) status = write_layout(model, txn, &layout);
    sdb__arena_done(&arena);
    return status;
}

sdb_status sdb__column_truncate(struct model *model, sdb_txn *txn)
{
    static const uint8_t prefixes[] = {KEY_DELTA, KEY_GROUP, KEY_SEGMENT};
    const struct column_key lock = rowid_key(KEY_INSERT_LOCK, 0);

    TRY(sdb__column_prepare(model)); /* or cached segments could meet new ones with their ids */
    for (size_t i = 0; i < sizeof prefixes; i++) TRY(delete_prefix(model, txn, &prefixes[i], 1));
    return sdb__model_lock_key(txn, model->keyspace, key_slice(&lock));
}

/* ---- deltas ------------------------------------------------------------------------------- */

sdb_status sdb__column_delta_rowid(sdb_slice key, int64_t *out_rowid)
{
    if (key.size != DELTA_KEY_SIZE || key_number(key, 1) - 1 >= COLUMN_ROWID_MAX)
        return sdb__column_corrupt("delta key");
    *out_rowid = (int64_t)key_number(key, 1);
    return SDB_OK;
}

/* A value for each column id up to the last column's; NULL stands in for a dropped column. */
void sdb__column_write_delta(struct output *out, const struct column_layout *layout,
                             const struct value *row)
{
    for (unsigned i = 0, id = 1; i < layout->count; i++, id++) {
        for (; id < layout->columns[i].id; id++) output_byte(out, VALUE_NULL);
        output_value(out, &row[i]);
    }
}

sdb_status sdb__column_parse_delta(sdb_slice record, const struct column_layout *layout,
                                   struct value *out_row)
{
    struct input in = input_of(record);
    unsigned i = 0;

    for (unsigned id = 1; in.at < in.end && input_require(&in, id <= layout->last_id); id++) {
        const struct value value = input_value(&in);

        if (i < layout->count && layout->columns[i].id == id) out_row[i++] = value;
    }
    for (; i < layout->count; i++) out_row[i] = layout->columns[i].missing;
    return in.failed ? sdb__column_corrupt("delta") : SDB_OK;
}

sdb_status sdb__column_count_deltas(struct model *model, sdb_txn *txn, uint64_t *out_count,
                                    uint64_t *out_bytes)
{
    sdb_slice key, record;
    sdb_cursor *cursor;
    sdb_status status;
    unsigned tracking;

    *out_count = *out_bytes = 0;
    TRY(sdb__column_cursor(model, txn, KEY_DELTA, &cursor));
    tracking = sdb__model_untracked_begin(txn);
    while ((status = sdb_cursor_next(cursor, &key, &record)) == SDB_OK) {
        ++*out_count;
        *out_bytes += key.size + record.size;
    }
    sdb__model_untracked_end(txn, tracking);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- counters ----------------------------------------------------------------------------- */

struct counters {
    uint64_t last_id, last_rowid, deltas;
};

/* A descriptor begins with the id of its group. */
static sdb_status read_counters(struct model *model, sdb_txn *txn, enum key_prefix prefix,
                                struct counters *counters)
{
    const bool is_delta = prefix == KEY_DELTA;
    sdb_slice key, record = {0};
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb__column_cursor(model, txn, prefix, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, is_delta ? NULL : &record)) == SDB_OK) {
        struct input in = input_of(record);
        uint64_t id;

        if (key.size != (is_delta ? DELTA_KEY_SIZE : ROWID_KEY_SIZE)) break;
        id = is_delta ? ~key_number(key, ROWID_KEY_SIZE) : input_varint(&in, UINT64_MAX);
        if (id > COLUMN_ROWID_MAX || key_number(key, 1) > COLUMN_ROWID_MAX) break;
        if (id > counters->last_id) counters->last_id = id;
        if (key_number(key, 1) > counters->last_rowid) counters->last_rowid = key_number(key, 1);
        counters->deltas += is_delta;
    }
    sdb_cursor_close(cursor);
    return status == SDB_OK ? sdb__column_corrupt("key") : status == SDB_END ? SDB_OK : status;
}

/* Uses a transaction of its own: the caller's may be older than the last commit. */
sdb_status sdb__column_prepare(struct model *model)
{
    struct counters counters = {0};
    const uint64_t epoch = sdb__model_epoch(model);
    const bool is_ready = lock_state(model)->epoch == epoch;
    struct column_state *state;
    sdb_status status;
    sdb_txn *txn;

    unlock_state(model);
    if (is_ready) return SDB_OK;
    TRY(sdb_txn_begin(model->db, SDB_TXN_READ, &txn));
    status = read_counters(model, txn, KEY_GROUP, &counters);
    if (status == SDB_OK) status = read_counters(model, txn, KEY_DELTA, &counters);
    sdb_txn_abort(txn);
    if (status == SDB_NOTFOUND) status = SDB_OK; /* it was dropped, and the commit will fail */
    TRY(status);
    sdb__model_reserve_id(model, counters.last_id);
    (void)sdb__model_counter_raise(model, COUNTER_LAST_ROWID, counters.last_rowid);
    state = lock_state(model);
    if (state->epoch < epoch) {
        state->epoch = epoch;
        state->backlog = counters.deltas;
    }
    unlock_state(model);
    return SDB_OK;
}
