/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_reader.c: reads a morsel in batches, merging a row group with its deltas by rowid.
 *
 * A batch is either a block of the group, or inserted rows that the group does not hold. In a
 * block, a tombstone takes its row out of the selection, and an update is kept as a patch that is
 * applied after decoding. An inserted row that falls inside a block ends the batch early.
 *
 * A segment is pinned in the cache when it is first read, and unpinned at the next seek.
 */
#include "engine/base/mutant.h"
#include "index/column/column_store.h"

/* A batch ends once its deltas take this much memory. */
enum { BATCH_BYTES_MAX = 4 * 1024 * 1024, NO_BLOCK = GROUP_ROWS_MAX };

struct reader_column {
    sdb_cached *pinned;
    struct output texts;
    int slot; /* its place in a delta row of the batch; -1: it is not needed */
};

struct column_reader {
    const struct column_view *view;
    sdb_txn *txn;
    sdb_cache *cache;
    struct arena own;              /* for the arrays below */
    struct reader_column *columns; /* columns[COLUMN_ROWID] is valid */
    unsigned slot_count;
    struct value *parsed;          /* a whole row */

    /* The morsel. */
    const struct row_group *group; /* NULL: only deltas are read */
    uint32_t position, end;        /* the rows of the group that are left */
    int64_t last_rowid;
    unsigned rowid_block;          /* that `rowids` holds, if the group has gaps */
    int64_t rowids[VECTOR_ROWS];

    /* The newest version of the next row that has deltas. */
    sdb_cursor *cursor;
    bool has_delta;
    int64_t delta_rowid;
    struct buffer delta;

    /* The batch. */
    unsigned block; /* NO_BLOCK: it consists of the delta rows */
    struct arena batch_memory;
    unsigned row_count;
    struct delta_row {
        int64_t rowid;
        unsigned position;
        struct value *values; /* by slot */
    } rows[VECTOR_ROWS];
    uint16_t selected[VECTOR_ROWS];
};

/* ---- segments ----------------------------------------------------------------------------- */

struct segment_request {
    struct column_reader *reader;
    int column;
};

static sdb_status load_segment(void *context, sdb_slice key, void **out_value, uint64_t *out_bytes)
{
    const struct segment_request *request = context;
    const struct column_reader *r = request->reader;
    struct segment *segment;
    sdb_status status;

    (void)key;
    TRY(sdb__group_load_segment(r->view, r->txn, r->group, request->column, &segment));
    status = sdb__segment_recode(r->view->model->allocator, &segment);
    if (status != SDB_OK) {
        sdb__mem_free(r->view->model->allocator, segment);
        return status;
    }
    *out_value = segment;
    *out_bytes = segment->memory_bytes;
    return SDB_OK;
}

static sdb_status pin_segment(struct column_reader *r, int column, const struct segment **out)
{
    sdb_cached **pinned = &r->columns[column].pinned;

    if (!*pinned) {
        const uint64_t key[] = {sdb__model_cache_id(r->view->model), r->group->id,
                                column_id(&r->view->layout, column), r->group->rows};

        TRY(sdb_cache_load(r->cache, (sdb_slice){key, sizeof key}, load_segment,
                           &(struct segment_request){r, column}, pinned));
    }
    *out = (*pinned)->value;
    return SDB_OK;
}

static void unpin_segments(struct column_reader *r)
{
    for (int i = COLUMN_ROWID; i < (int)r->view->layout.count; i++) {
        if (r->columns[i].pinned) sdb_cache_unpin(r->cache, r->columns[i].pinned);
        r->columns[i].pinned = NULL;
    }
}

static sdb_status rowid_at(struct column_reader *r, uint32_t position, int64_t *out_rowid)
{
    const unsigned block = position / VECTOR_ROWS;
    const struct segment *segment;

    *out_rowid = r->group->first + position;
    if (!r->group->segments[COLUMN_ROWID].size) return SDB_OK;
    if (block != r->rowid_block) {
        TRY(pin_segment(r, COLUMN_ROWID, &segment));
        if (segment->kind != SEGMENT_INT) return sdb__column_corrupt("rowid segment");
        sdb__ints_read(&segment->reals.ints, block, select_first(block_rows(segment->rows, block)),
                       r->rowids);
        r->rowid_block = block;
    }
    *out_rowid = r->rowids[position % VECTOR_ROWS];
    return SDB_OK;
}

/* The first position from `low` to `high` whose rowid is at least `rowid`. */
static sdb_status find_position(struct column_reader *r, int64_t rowid, uint32_t low, uint32_t high,
                                uint32_t *out_position)
{
    while (low < high) {
        const uint32_t middle = (low + high) / 2;
        int64_t found;

        TRY(rowid_at(r, middle, &found));
        if (found < rowid)
            low = middle + 1;
        else
            high = middle;
    }
    *out_position = low;
    return SDB_OK;
}

/* ---- deltas ------------------------------------------------------------------------------- */

/* Moves to the next row that has deltas. `start`: seek to that key first. */
static sdb_status advance_delta(struct column_reader *r, const struct column_key *start)
{
    const unsigned tracking = sdb__model_untracked_begin(r->txn);
    const int64_t previous = start ? 0 : r->delta_rowid;
    sdb_slice key, record;
    sdb_status status;

    do {
        status = start ? sdb_cursor_seek(r->cursor, key_slice(start), &key, &record)
                       : sdb_cursor_next(r->cursor, &key, &record);
        if (status == SDB_OK) status = sdb__column_delta_rowid(key, &r->delta_rowid);
    } while (status == SDB_OK && r->delta_rowid == previous && !MUTANT(column_old_delta_read));
    sdb__model_untracked_end(r->txn, tracking);
    r->has_delta = status == SDB_OK && r->delta_rowid <= r->last_rowid;
    if (!r->has_delta) return status < SDB_OK ? status : SDB_OK;
    r->delta.size = 0;
    return sdb__buffer_append(r->view->model->allocator, &r->delta, record.data, record.size);
}

/* Adds the needed columns of the present delta to the batch. */
static sdb_status keep_delta(struct column_reader *r, unsigned position)
{
    struct value *values = sdb__arena_alloc(&r->batch_memory, (r->slot_count + 1) * sizeof *values);

    if (!values) return SDB_NOMEM;
    TRY(sdb__column_parse_delta((sdb_slice){r->delta.data, r->delta.size}, &r->view->layout,
                                r->parsed));
    for (unsigned i = 0; i < r->view->layout.count; i++) {
        if (r->columns[i].slot < 0) continue;
        values[r->columns[i].slot] = r->parsed[i];
        TRY(sdb__value_keep(&r->batch_memory, &values[r->columns[i].slot]));
    }
    r->rows[r->row_count++] = (struct delta_row){r->delta_rowid, position, values};
    return SDB_OK;
}

static bool batch_is_full(const struct column_reader *r)
{
    return r->row_count && r->batch_memory.used_bytes >= BATCH_BYTES_MAX;
}

/* ---- batches ------------------------------------------------------------------------------ */

/* Tombstones count towards the limit, so that the caller can check for cancellation. */
static sdb_status next_inserted(struct column_reader *r, int64_t below, struct selection *out)
{
    r->block = NO_BLOCK;
    for (unsigned n = 0; n < VECTOR_ROWS && r->has_delta && r->delta_rowid < below; n++) {
        if (batch_is_full(r)) break;
        if (r->delta.size) TRY(keep_delta(r, r->row_count));
        TRY(advance_delta(r, NULL));
    }
    *out = select_first(r->row_count);
    return SDB_OK;
}

/* Applies the deltas of the rows before *end, which it may lower, and selects rows up to there. */
static sdb_status apply_deltas(struct column_reader *r, uint32_t *end, unsigned *count)
{
    while (r->has_delta) {
        uint32_t found;
        int64_t rowid;

        TRY(find_position(r, r->delta_rowid, r->position, *end, &found));
        if (found == *end) break;
        TRY(rowid_at(r, found, &rowid));
        if (batch_is_full(r) || (rowid != r->delta_rowid && r->delta.size)) {
            *end = found;
            break;
        }
        if (rowid == r->delta_rowid) {
            const uint32_t kept = r->delta.size ? found + 1 : found;

            if (r->delta.size) TRY(keep_delta(r, found % VECTOR_ROWS));
            while (r->position < kept) r->selected[(*count)++] = r->position++ % VECTOR_ROWS;
            r->position = found + 1;
        }
        TRY(advance_delta(r, NULL));
    }
    return SDB_OK;
}

static sdb_status next_block(struct column_reader *r, struct selection *out)
{
    const uint32_t start = r->position;
    uint32_t end = (start / VECTOR_ROWS + 1) * VECTOR_ROWS;
    unsigned count = 0;

    r->block = start / VECTOR_ROWS;
    if (end > r->end) end = r->end;
    TRY(apply_deltas(r, &end, &count));
    if (r->position == start) {
        *out = (struct selection){sdb__vector_all + start % VECTOR_ROWS, end - start};
        r->position = end;
        return SDB_OK;
    }
    while (r->position < end) r->selected[count++] = r->position++ % VECTOR_ROWS;
    *out = (struct selection){r->selected, count};
    return SDB_OK;
}

sdb_status sdb__column_reader_next(struct column_reader *reader, struct selection *out)
{
    int64_t rowid;

    reader->row_count = 0;
    sdb__arena_reset(&reader->batch_memory);
    if (reader->position >= reader->end)
        return reader->has_delta ? next_inserted(reader, INT64_MAX, out) : SDB_END;
    if (!reader->has_delta) return next_block(reader, out);
    TRY(rowid_at(reader, reader->position, &rowid));
    return reader->delta_rowid < rowid ? next_inserted(reader, rowid, out)
                                       : next_block(reader, out);
}

sdb_status sdb__column_reader_seek(struct column_reader *reader, size_t morsel, bool only_deltas)
{
    const struct column_view *view = reader->view;
    const struct row_group *group = morsel < view->group_count ? &view->groups[morsel] : NULL;
    const int64_t first = morsel ? view->groups[morsel - 1].last + 1 : view->first;
    const struct column_key start = rowid_key(KEY_DELTA, first);

    unpin_segments(reader);
    reader->group = only_deltas ? NULL : group;
    reader->position = reader->end = 0;
    reader->has_delta = false;
    reader->rowid_block = NO_BLOCK;
    reader->last_rowid = group && group->last < view->last ? group->last : view->last;
    if (first > reader->last_rowid) return SDB_OK;
    if (reader->group) {
        reader->end = group->rows;
        if (first > group->first)
            TRY(find_position(reader, first, 0, group->rows, &reader->position));
        if (view->last < group->last)
            TRY(find_position(reader, view->last + 1, reader->position, group->rows, &reader->end));
    }
    return advance_delta(reader, &start);
}

/* ---- columns ------------------------------------------------------------------------------ */

static sdb_status read_rowids(struct column_reader *r, struct selection s, int64_t *out)
{
    const uint32_t start = r->block * VECTOR_ROWS;

    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];

        if (r->block == NO_BLOCK)
            out[row] = r->rows[row].rowid;
        else
            TRY(rowid_at(r, start + row, &out[row]));
    }
    return SDB_OK;
}

static bool is_identical(const struct value *a, const struct value *b)
{
    if (a->type != b->type) return false;
    if (value_is_bytes(a)) return compare_bytes(a->data, a->size, b->data, b->size) == 0;
    return a->type == VALUE_NULL || a->i == b->i;
}

/* An update leaves most columns as they were, and those keep their fast vector types. */
static bool is_patched(const struct column_reader *r, int slot, struct selection s,
                       const struct vector *stored)
{
    uint8_t date[VECTOR_TEXT_MAX];

    for (unsigned p = 0, i = 0; p < r->row_count; p++) {
        struct value old;

        while (i < s.count && s.rows[i] < r->rows[p].position) i++;
        if (i == s.count || s.rows[i] != r->rows[p].position) continue;
        old = sdb__vector_get(stored, s.rows[i], date);
        if (!is_identical(&old, &r->rows[p].values[slot])) return true;
    }
    return false;
}

/* Makes a vector of the values at the selected positions, after patching them. */
static void patch_values(const struct column_reader *r, int column, struct selection s,
                         struct vector_buffer *buffer, struct vector *out)
{
    const unsigned kind = r->view->layout.columns[column].coded_kind;
    const int slot = r->columns[column].slot;

    for (unsigned p = 0; p < r->row_count; p++)
        buffer->values[r->rows[p].position] = r->rows[p].values[slot];
    sdb__vector_from_values(buffer->values, s, buffer, out);
    if (kind) (void)sdb__vector_pack(out, s, segment_coded_type(kind), buffer, out);
}

sdb_status sdb__column_reader_read(struct column_reader *reader, int column, struct selection s,
                                   struct vector_buffer *buffer, struct vector *out)
{
    struct reader_column *own = &reader->columns[column];
    const struct segment *segment;
    struct value *values;

    if (column == COLUMN_ROWID) {
        *out = (struct vector){.type = VECTOR_INT, .ints = buffer->ints};
        return read_rowids(reader, s, buffer->ints);
    }
    if (reader->block == NO_BLOCK || !reader->group->segments[column].size) {
        for (unsigned i = 0; i < s.count; i++)
            buffer->values[s.rows[i]] = reader->view->layout.columns[column].missing;
        patch_values(reader, column, s, buffer, out);
        return SDB_OK;
    }
    TRY(pin_segment(reader, column, &segment));
    TRY(sdb__segment_read(segment, reader->block, s, buffer, &own->texts, out));
    if (!reader->row_count || !is_patched(reader, own->slot, s, out)) return SDB_OK;
    values = sdb__arena_alloc(&reader->batch_memory, s.count * sizeof *values);
    if (!values) return SDB_NOMEM;
    TRY(sdb__vector_to_values(out, s, &reader->batch_memory, values));
    for (unsigned i = 0; i < s.count; i++) buffer->values[s.rows[i]] = values[i];
    patch_values(reader, column, s, buffer, out);
    return SDB_OK;
}

/* ---- opening ------------------------------------------------------------------------------ */

static sdb_status prepare_reader(struct column_reader *r, const bool *needed)
{
    struct model *model = r->view->model;
    const unsigned count = r->view->layout.count;
    struct reader_column *all = sdb__arena_alloc(&r->own, (count + 1) * sizeof *all);

    r->parsed = sdb__arena_alloc(&r->own, count * sizeof *r->parsed);
    if (!all || !r->parsed) return SDB_NOMEM;
    r->columns = all + 1;
    for (int i = COLUMN_ROWID; i < (int)count; i++) {
        r->columns[i] = (struct reader_column){.texts.allocator = model->allocator, .slot = -1};
        if (i != COLUMN_ROWID && (!needed || needed[i])) r->columns[i].slot = (int)r->slot_count++;
    }
    TRY(sdb__model_segment_cache(model, &r->cache));
    return sdb__column_cursor(model, r->txn, KEY_DELTA, &r->cursor);
}

sdb_status sdb__column_reader_open(const struct column_view *view, sdb_txn *txn, const bool *needed,
                                   struct column_reader **out)
{
    const sdb_allocator *allocator = view->model->allocator;
    struct column_reader *reader = sdb__mem_zalloc(allocator, 1, sizeof *reader);
    sdb_status status;

    if (!reader) return SDB_NOMEM;
    reader->view = view;
    reader->txn = txn;
    reader->own.allocator = reader->batch_memory.allocator = allocator;
    status = prepare_reader(reader, needed);
    if (status == SDB_OK)
        *out = reader;
    else
        sdb__column_reader_close(reader);
    return status;
}

void sdb__column_reader_close(struct column_reader *reader)
{
    const sdb_allocator *allocator;

    if (!reader) return;
    allocator = reader->own.allocator;
    if (reader->columns) {
        unpin_segments(reader);
        for (unsigned i = 0; i < reader->view->layout.count; i++)
            sdb__buffer_done(allocator, &reader->columns[i].texts.buffer);
    }
    sdb_cursor_close(reader->cursor);
    sdb__buffer_done(allocator, &reader->delta);
    sdb__arena_done(&reader->batch_memory);
    sdb__arena_done(&reader->own);
    sdb__mem_free(allocator, reader);
}
