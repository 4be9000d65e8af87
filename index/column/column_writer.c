/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_writer.c: one transaction's changes to a column table.
 *
 * Inserted rows are buffered. A flush writes them as a row group, or as deltas if they are few.
 * Updates and deletes are written as deltas at once, each with the lock key of its row.
 *
 * Row groups must not overlap, so the buffer holds consecutive rowids. The writer reserves them in
 * blocks that double in size, and returns unused ones unless another writer has reserved more.
 */
#include "engine/base/mutant.h"
#include "index/column/column_store.h"
#include "index/kv/core/small_disk.h"

/* A group that is not full adds as much to the backlog as this many deltas. */
enum { SMALL_GROUP_BACKLOG = 1024 };

struct column_writer {
    struct model *model;
    unsigned column_count;
    struct value *row;
    uint8_t (*dates)[VECTOR_TEXT_MAX];
    struct output record;

    /* The transaction. */
    bool has_begun;
    struct arena layout_memory;
    struct column_layout layout;
    uint64_t version;  /* of its deltas */
    uint64_t inserted;
    uint64_t backlog;  /* that it has not reported yet */
    int64_t next_rowid, rowid_limit;
    uint64_t epoch;    /* in which those were reserved */
    struct group_builder buffer;
    bool has_barrier;  /* the buffer may be written as a group */

    /* The mark. */
    bool is_marked, was_flushed;
    uint32_t marked_rows;
    struct group_builder saved; /* if it was flushed: the buffer at the first flush */
    bool saved_barrier;
};

sdb_status sdb__column_writer_new(struct model *model, unsigned columns, struct column_writer **out)
{
    struct column_writer *w = sdb__mem_zalloc(
        model->allocator, 1, sizeof *w + columns * (sizeof *w->row + sizeof *w->dates));

    if (!w) return SDB_NOMEM;
    w->model = model;
    w->column_count = columns;
    w->row = (struct value *)(w + 1);
    w->dates = (void *)(w->row + columns);
    w->record.allocator = w->layout_memory.allocator = model->allocator;
    *out = w;
    return SDB_OK;
}

void sdb__column_writer_free(struct column_writer *writer)
{
    if (!writer) return;
    sdb__column_release(writer);
    sdb__column_discard(writer);
    sdb__group_builder_done(writer->model->allocator, &writer->buffer);
    sdb__arena_done(&writer->layout_memory);
    sdb__mem_free(writer->model->allocator, writer);
}

uint64_t sdb__column_inserted(const struct column_writer *writer) { return writer->inserted; }

/*
 * The version is drawn after the snapshot. It is therefore higher than that of every delta which
 * the transaction can replace without a write conflict.
 */
static sdb_status begin(struct column_writer *w, sdb_txn *txn)
{
    if (w->has_begun) return SDB_OK;
    TRY(sdb__model_may_write(w->model, txn));
    TRY(sdb__column_prepare(w->model));
    sdb__arena_reset(&w->layout_memory);
    TRY(sdb__column_read_layout(w->model, txn, &w->layout_memory, &w->layout));
    if (w->layout.count != w->column_count) return sdb__column_corrupt("layout");
    w->version = sdb__model_next_id(w->model);
    w->has_begun = true;
    return SDB_OK;
}

/* ---- deltas and flushes ------------------------------------------------------------------- */

static sdb_status report_backlog(struct column_writer *w, sdb_txn *txn)
{
    struct column_state *state = lock_state(w->model);
    const uint64_t backlog = state->backlog += w->backlog;

    unlock_state(w->model);
    w->backlog = 0;
    if (backlog < BACKLOG_DUE) return SDB_OK;
    return sdb__model_schedule(w->model, txn, backlog < BACKLOG_OVERDUE ? MODEL_DUE
                                                                        : MODEL_OVERDUE);
}

static sdb_status put_delta(struct column_writer *w, sdb_txn *txn, int64_t rowid,
                            const struct value *row)
{
    struct column_key key = rowid_key(KEY_DELTA, rowid);

    key_put(&key, ~w->version, sizeof w->version);
    output_reset(&w->record);
    if (row) sdb__column_write_delta(&w->record, &w->layout, row);
    TRY(w->record.status);
    w->backlog++;
    return sdb_put(txn, w->model->keyspace, key_slice(&key), output_slice(&w->record));
}

sdb_status sdb__column_replace(struct column_writer *writer, sdb_txn *txn, int64_t rowid,
                               const struct value *row)
{
    const struct column_key lock = rowid_key(KEY_ROW_LOCK, rowid);

    TRY(begin(writer, txn));
    if (!MUTANT(column_row_not_locked))
        TRY(sdb__model_lock_key(txn, writer->model->keyspace, key_slice(&lock)));
    return put_delta(writer, txn, rowid, row);
}

static sdb_status write_as_deltas(struct column_writer *w, sdb_txn *txn)
{
    struct value *row = sdb__mem_alloc(w->model->allocator, w->column_count * sizeof *row);
    sdb_status status = row ? SDB_OK : SDB_NOMEM;

    for (uint32_t r = 0; r < w->buffer.rows && status == SDB_OK; r++) {
        for (unsigned i = 0; i < w->column_count; i++)
            row[i] = segment_builder_value(&w->buffer.columns[i], r);
        status = put_delta(w, txn, group_rowid(&w->buffer, r), row);
    }
    sdb__mem_free(w->model->allocator, row);
    return status;
}

static sdb_status write_buffer(struct column_writer *w, sdb_txn *txn)
{
    const struct column_key lock = rowid_key(KEY_INSERT_LOCK, group_rowid(&w->buffer, 0));

    TRY(begin(w, txn));
    TRY(sdb__model_lock_key(txn, w->model->keyspace, key_slice(&lock)));
    if (!w->has_barrier || w->buffer.rows < GROUP_ROWS_MIN) return write_as_deltas(w, txn);
    TRY(sdb__group_write(w->model, txn, &w->layout, &w->buffer));
    if (!group_is_full(&w->buffer)) w->backlog += SMALL_GROUP_BACKLOG;
    return sdb__model_schedule(w->model, txn, MODEL_DUE); /* a step removes the barrier */
}

sdb_status sdb__column_flush(struct column_writer *writer, sdb_txn *txn)
{
    if (writer->buffer.rows) {
        TRY(write_buffer(writer, txn));
        if (writer->is_marked && !writer->was_flushed && writer->marked_rows) {
            writer->saved = writer->buffer;
            writer->saved_barrier = writer->has_barrier;
            writer->buffer = (struct group_builder){0};
        }
        writer->was_flushed = true;
        writer->has_barrier = false;
        sdb__group_truncate(&writer->buffer, 0);
    }
    return writer->backlog ? report_backlog(writer, txn) : SDB_OK;
}

/* ---- inserts ------------------------------------------------------------------------------ */

static sdb_status reserve_rowids(struct column_writer *w)
{
    const int64_t count = w->inserted > GROUP_ROWS_MAX ? GROUP_ROWS_MAX
                          : w->inserted                ? (int64_t)w->inserted : 1;
    uint64_t last;

    w->epoch = sdb__model_epoch(w->model);
    last = sdb__model_counter_add(w->model, COUNTER_LAST_ROWID, (uint64_t)count);
    if (last >= (uint64_t)(COLUMN_ROWID_MAX - count))
        return FAIL(SDB_FULL, "a column table has run out of rowids");
    w->next_rowid = (int64_t)last + 1;
    w->rowid_limit = w->next_rowid + count;
    return SDB_OK;
}

static int64_t rowid_after_buffer(const struct column_writer *w)
{
    return group_rowid(&w->buffer, 0) + w->buffer.rows;
}

sdb_status sdb__column_insert(struct column_writer *writer, sdb_txn *txn, const struct value *row,
                              int64_t *out_rowid)
{
    struct group_builder *buffer = &writer->buffer;

    TRY(begin(writer, txn));
    if (writer->next_rowid == writer->rowid_limit) TRY(reserve_rowids(writer));
    if (buffer->rows >= GROUP_ROWS_MIN - 1 && !writer->has_barrier) {
        buffer->bytes_limit = sdb__disk_room_limit_unit(writer->model->db, GROUP_BYTES_MAX);
        TRY(sdb__column_set_barrier(writer->model, txn, group_rowid(buffer, 0),
                                    &writer->has_barrier));
        if (!writer->has_barrier) TRY(sdb__column_flush(writer, txn));
    }
    if (buffer->rows && (group_is_full(buffer) || rowid_after_buffer(writer) != writer->next_rowid))
        TRY(sdb__column_flush(writer, txn));
    if (!buffer->columns)
        TRY(sdb__group_builder_init(writer->model->allocator, buffer, writer->column_count));
    TRY(sdb__group_add_row(writer->model->allocator, buffer, writer->next_rowid, row));
    *out_rowid = writer->next_rowid++;
    writer->inserted++;
    return SDB_OK;
}

/* How many rows can follow the one just inserted, with no rowids to reserve and no flush. */
static unsigned room_after_insert(const struct column_writer *w, unsigned wanted)
{
    const int64_t reserved = w->rowid_limit - w->next_rowid;
    const unsigned room = w->has_barrier ? GROUP_ROWS_MAX - w->buffer.rows : 0;

    if (wanted > room) wanted = room;
    return wanted < reserved ? wanted : (unsigned)reserved;
}

sdb_status sdb__column_append(struct column_writer *writer, sdb_txn *txn,
                              const struct vector *columns, unsigned count, int64_t *out_last_rowid)
{
    sdb_status status = SDB_OK;

    for (unsigned r = 0, more; r < count; r++) {
        for (unsigned i = 0; i < writer->column_count; i++)
            writer->row[i] = sdb__vector_get(&columns[i], r, writer->dates[i]);
        TRY(sdb__column_insert(writer, txn, writer->row, out_last_rowid));
        more = status == SDB_OK ? room_after_insert(writer, count - r - 1) : 0;
        if (!more) continue;
        status = sdb__group_add_vectors(writer->model->allocator, &writer->buffer,
                                        writer->next_rowid, columns, r + 1, more);
        if (status == SDB_END) continue; /* the rest goes row by row, across the end of the group */
        TRY(status);
        r += more;
        writer->inserted += more;
        writer->next_rowid += more;
        *out_last_rowid += more;
    }
    return SDB_OK;
}

/* ---- statements and rollbacks ------------------------------------------------------------- */

/* Removes rows from the end of the buffer. Their rowids are used again if they were the last. */
static void drop_rows(struct column_writer *w, uint32_t keep)
{
    if (w->buffer.rows <= keep) return;
    if (rowid_after_buffer(w) == w->next_rowid) w->next_rowid -= w->buffer.rows - keep;
    sdb__group_truncate(&w->buffer, keep);
    if (!keep) w->has_barrier = false;
}

void sdb__column_mark(struct column_writer *writer)
{
    writer->is_marked = true;
    writer->was_flushed = false;
    writer->marked_rows = writer->buffer.rows;
}

void sdb__column_rollback_to_mark(struct column_writer *writer)
{
    if (writer->was_flushed) {
        drop_rows(writer, 0);
        sdb__group_builder_done(writer->model->allocator, &writer->buffer);
        writer->buffer = writer->saved;
        writer->has_barrier = writer->saved.rows && writer->saved_barrier;
        writer->saved = (struct group_builder){0};
    }
    drop_rows(writer, writer->marked_rows);
    writer->is_marked = writer->has_begun = false;
}

void sdb__column_release(struct column_writer *writer)
{
    sdb__group_builder_done(writer->model->allocator, &writer->saved);
    writer->is_marked = false;
}

void sdb__column_discard(struct column_writer *writer)
{
    drop_rows(writer, 0);
    sdb__model_counter_return(writer->model, COUNTER_LAST_ROWID, writer->epoch,
                              (uint64_t)writer->rowid_limit - 1, (uint64_t)writer->next_rowid - 1);
    /* A small buffer is kept, for a series of short transactions. */
    if (writer->inserted > 8 || writer->record.buffer.capacity > 4096)
        sdb__group_builder_done(writer->model->allocator, &writer->buffer);
    sdb__buffer_done(writer->model->allocator, &writer->record.buffer);
    writer->next_rowid = writer->rowid_limit = 0;
    writer->inserted = writer->backlog = 0;
    writer->has_begun = false;
}
