/* SPDX-License-Identifier: Apache-2.0 */
/* blob_value.c: reads, patches and stores the value of blob handles, chunk by chunk. */
#include "sql-lite-frontend/exec/blob_value.h"

#include <assert.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"

/* The part of a range that lies in its first chunk. */
struct chunk_span {
    uint32_t number;
    size_t offset, size;
    bool is_whole;
};

static struct chunk_span first_span(const struct blob_value *v, size_t offset, size_t size)
{
    struct chunk_span span = {(uint32_t)(offset / CHUNK_BYTES), offset % CHUNK_BYTES, size, false};
    const size_t whole = chunk_size(v->size, span.number);

    assert(size && offset + size <= v->size);
    if (span.size > whole - span.offset) span.size = whole - span.offset;
    span.is_whole = span.size == whole;
    return span;
}

/* ---- the chunks in memory ----------------------------------------------------------------- */

/* The position that a chunk has, or would have. */
static size_t held_position(const struct blob_value *v, uint32_t number)
{
    size_t low = 0, high = v->held_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (v->held[middle].number < number) low = middle + 1;
        else high = middle;
    }
    return low;
}

static struct held_chunk *find_held(const struct blob_value *v, uint32_t number)
{
    const size_t at = held_position(v, number);

    return at < v->held_count && v->held[at].number == number ? &v->held[at] : NULL;
}

/* Adds a chunk with a copy of `bytes`, or uninitialized if that is NULL. */
static sdb_status hold_chunk(struct blob_value *v, uint32_t number, const void *bytes)
{
    const size_t at = held_position(v, number), size = chunk_size(v->size, number);
    uint8_t *data;

    assert(!find_held(v, number));
    TRY(sdb__mem_reserve(v->allocator, (void *)&v->held, &v->held_capacity, v->held_count + 1,
                         sizeof *v->held));
    data = sdb__mem_alloc(v->allocator, size);
    if (!data) return SDB_NOMEM;
    if (bytes) memcpy(data, bytes, size);
    memmove(&v->held[at + 1], &v->held[at], (v->held_count++ - at) * sizeof *v->held);
    v->held[at] = (struct held_chunk){number, 0, data};
    return SDB_OK;
}

static void free_unwritten_chunks(struct blob_value *v)
{
    size_t kept = 0;

    for (size_t i = 0; i < v->held_count; i++) {
        if (v->held[i].written) v->held[kept++] = v->held[i];
        else sdb__mem_free(v->allocator, v->held[i].data);
    }
    v->held_count = kept;
    v->is_resident = false;
}

/* ---- the source --------------------------------------------------------------------------- */

static struct blob_value *allocate_blob_value(const sdb_allocator *allocator,
                                              const struct blob_row *row)
{
    struct blob_value *v = sdb__mem_alloc(allocator, sizeof *v);

    if (!v) return NULL;
    sdb__keyspace_borrow(row->stored.table->keyspace); /* a handle may outlive its schema */
    *v = (struct blob_value){.allocator = allocator, .rows = row->stored.table->keyspace};
    memcpy(v->key, row->key, sizeof v->key);
    return v;
}

sdb_status sdb__blob_value_new(const sdb_allocator *allocator, const struct blob_row *row,
                               struct blob_value **out)
{
    struct blob_value *v = allocate_blob_value(allocator, row);

    if (!v) return SDB_NOMEM;
    v->size = row->values[row->column].size;
    v->digest = row->digest;
    *out = v;
    return SDB_OK;
}

void sdb__blob_value_free(struct blob_value *v)
{
    sdb__blob_value_detach(v);
    sdb_txn_abort(v->lazy.txn);
    for (size_t i = 0; i < v->held_count; i++) sdb__mem_free(v->allocator, v->held[i].data);
    sdb__mem_free(v->allocator, v->held);
    sdb__buffer_done(v->allocator, &v->last_read);
    sdb__mem_free(v->allocator, v);
}

bool sdb__blob_value_matches(const struct blob_value *v, const struct blob_row *row)
{
    return v->rows == row->stored.table->keyspace && memcmp(v->key, row->key, sizeof v->key) == 0 &&
           !v->lazy.txn && v->size == row->values[row->column].size &&
           (v->digest == row->digest || MUTANT(blob_overwrites_another));
}

void sdb__blob_value_detach(struct blob_value *v)
{
    if (v->owns_source) sdb_txn_abort(v->source.txn);
    v->source.txn = NULL;
    v->owns_source = false;
}

/* Makes the value resident, with a copy of the chunks of `bytes` that it does not hold. */
static sdb_status hold_all_chunks(struct blob_value *v, const uint8_t *bytes)
{
    for (uint32_t i = 0; i < chunk_count(v->size); i++)
        if (!find_held(v, i)) TRY(hold_chunk(v, i, bytes + (size_t)i * CHUNK_BYTES));
    v->is_resident = true;
    return SDB_OK;
}

sdb_status sdb__blob_value_attach(struct blob_value *v, struct blob_row *row)
{
    const struct value *stored = &row->values[row->column];

    assert(sdb__blob_value_matches(v, row));
    sdb__blob_value_detach(v);
    if (v->is_resident) return SDB_OK;
    if (value_is_reference(stored)) {
        sdb_keyspace *chunks = sdb__chunk_keyspace(row->stored.txn, v->rows);

        if (!chunks)
            return FAIL(SDB_CORRUPT, "table \"%s\" has lost its large values; run sdb check",
                        row->stored.table->name);
        v->source = (struct chunked_row){.txn = row->stored.txn, .key = {v->key, sizeof v->key},
                                         .chunks = chunks};
        v->reference = *stored;
        return SDB_OK;
    }
    return hold_all_chunks(v, stored->data);
}

/* The result is valid until the next call, or until the source's transaction is used. */
static sdb_status view_stored_chunk(struct blob_value *v, uint32_t number, const uint8_t **out)
{
    sdb_slice chunk = {v->last_read.data, v->last_read.size};

    assert(!v->is_resident);
    if (!chunk.size || v->last_read_number != number) {
        if (!v->source.txn) return SDB_END;
        TRY(sdb__chunk_get(&v->source, &v->reference, number, &chunk));
    }
    *out = chunk.data;
    return SDB_OK;
}

static sdb_status hold_stored_chunk(struct blob_value *v, uint32_t number)
{
    const uint8_t *bytes;

    TRY(view_stored_chunk(v, number, &bytes));
    return hold_chunk(v, number, bytes);
}

sdb_status sdb__blob_value_make_resident(struct blob_value *v)
{
    for (uint32_t i = 0; i < chunk_count(v->size); i++)
        if (!find_held(v, i)) TRY(hold_stored_chunk(v, i));
    v->is_resident = true;
    sdb__blob_value_detach(v);
    return SDB_OK;
}

/* ---- lazy values -------------------------------------------------------------------------- */

static sdb_status find_lazy_value(struct blob_value *v, const struct blob_row *row,
                                  struct large_value seen)
{
    const uint16_t column = (uint16_t)row->column;
    struct value value, *at = &value;
    sdb_status status;
    unsigned found;

    /* This snapshot is newer than the caller's, so the row or its table may be gone. */
    ASIDE(status = sdb__large_row_open(&v->lazy));
    if (status == SDB_NOMEM) return status;
    if (status != SDB_OK || !v->lazy.has_checksums || !large_values_equal(v->lazy.stored, seen))
        return SDB_END;
    TRY(sdb__large_row_outline(&v->lazy, &(struct record_columns){&column, 1, NULL, &at}, &found));
    if (!found || !value_is_bytes(&value)) return SDB_END;
    v->lazy_offset = (uint64_t)value.i;
    v->size = value.size;
    return SDB_OK;
}

sdb_status sdb__blob_value_new_lazy(const sdb_allocator *allocator, const struct blob_row *row,
                                    struct large_value seen, struct blob_value **out)
{
    sdb_keyspace *rows = row->stored.table->keyspace;
    struct blob_value *v = allocate_blob_value(allocator, row);
    sdb_status status;

    if (!v) return SDB_NOMEM;
    v->lazy = (struct large_row){.keyspace = rows, .key = {v->key, sizeof v->key}};
    status = sdb_txn_begin(sdb__keyspace_db(rows), SDB_TXN_READ, &v->lazy.txn);
    if (status == SDB_OK) status = find_lazy_value(v, row, seen);
    if (status == SDB_OK) *out = v;
    else sdb__blob_value_free(v);
    return status;
}

sdb_status sdb__blob_value_end_lazy(struct blob_value *v)
{
    struct value whole;
    sdb_slice record;

    if (!v->lazy.txn) return SDB_OK;
    v->lazy.part.size = 0;
    TRY(sdb_get(v->lazy.txn, v->lazy.keyspace, v->lazy.key, &record));
    assert(v->lazy_offset + v->size <= record.size);
    whole = value_blob((const uint8_t *)record.data + v->lazy_offset, v->size);
    TRY(hold_all_chunks(v, whole.data));
    v->digest = sdb__blob_digest(&whole);
    sdb_txn_abort(v->lazy.txn);
    v->lazy.txn = NULL;
    return SDB_OK;
}

/* ---- reading and writing ------------------------------------------------------------------ */

/* Keeps a chunk, because the next small read is likely to continue in it. */
static sdb_status keep_last_read(struct blob_value *v, uint32_t number, const uint8_t *bytes)
{
    if (bytes == v->last_read.data) return SDB_OK;
    v->last_read.size = 0;
    v->last_read_number = number;
    return sdb__buffer_append(v->allocator, &v->last_read, bytes, chunk_size(v->size, number));
}

sdb_status sdb__blob_value_read(struct blob_value *v, size_t offset, uint8_t *to, size_t size)
{
    if (v->lazy.txn) {
        const sdb_status status = sdb__large_row_read(&v->lazy, v->lazy_offset + offset, to, size);

        if (status != SDB_END) return status;
        TRY(sdb__blob_value_end_lazy(v));
    }
    for (size_t done = 0; done < size;) {
        const struct chunk_span span = first_span(v, offset + done, size - done);
        const struct held_chunk *held = find_held(v, span.number);
        const uint8_t *bytes = held ? held->data : NULL;

        if (!held) TRY(view_stored_chunk(v, span.number, &bytes));
        memcpy(to + done, bytes + span.offset, span.size);
        if (!held && !span.is_whole) TRY(keep_last_read(v, span.number, bytes));
        done += span.size;
    }
    return SDB_OK;
}

static sdb_status hold_range(struct blob_value *v, size_t offset, size_t size)
{
    for (size_t done = 0; done < size;) {
        const struct chunk_span span = first_span(v, offset + done, size - done);

        if (!find_held(v, span.number))
            TRY(span.is_whole ? hold_chunk(v, span.number, NULL)
                              : hold_stored_chunk(v, span.number));
        done += span.size;
    }
    return SDB_OK;
}

sdb_status sdb__blob_value_write(struct blob_value *v, size_t offset, const uint8_t *from,
                                 size_t size)
{
    size_t held_before;
    sdb_status status;

    TRY(sdb__blob_value_end_lazy(v));
    held_before = v->held_count;
    status = hold_range(v, offset, size);
    if (status != SDB_OK && v->held_count != held_before) free_unwritten_chunks(v);
    TRY(status);
    for (size_t done = 0; done < size;) {
        const struct chunk_span span = first_span(v, offset + done, size - done);
        const size_t whole = chunk_size(v->size, span.number);
        struct held_chunk *held = find_held(v, span.number);

        assert(held);
        memcpy(held->data + span.offset, from + done, span.size);
        held->written =
            (uint32_t)(held->written + span.size < whole ? held->written + span.size : whole);
        done += span.size;
    }
    return SDB_OK;
}

/* ---- storing ------------------------------------------------------------------------------ */

static bool is_to_be_stored(const struct blob_value *v, const struct held_chunk *held,
                            enum blob_chunks which)
{
    return held->written >= (which == BLOB_ALL_CHUNKS ? 1 : chunk_size(v->size, held->number));
}

/* Patches the chunks of a reference, or a copy of a value that is stored in its row. */
static sdb_status apply_written_chunks(const struct blob_value *v, enum blob_chunks which,
                                       struct blob_row *row, struct value *value)
{
    uint8_t *copy = NULL;

    if (!value_is_reference(value)) {
        copy = sdb__arena_alloc(&row->arena, v->size);
        if (!copy) return SDB_NOMEM;
        value->data = memcpy(copy, value->data, v->size);
    }
    for (size_t i = 0; i < v->held_count; i++) {
        const struct held_chunk *held = &v->held[i];
        const size_t offset = (size_t)held->number * CHUNK_BYTES;
        const size_t size = chunk_size(v->size, held->number);

        if (!is_to_be_stored(v, held, which)) continue;
        if (copy) memcpy(copy + offset, held->data, size);
        else TRY(sdb__chunks_write(&row->stored, value, offset, held->data, size));
    }
    return SDB_OK;
}

sdb_status sdb__blob_value_put(const struct blob_value *v, enum blob_chunks which,
                               struct blob_row *row)
{
    const unsigned count = row->stored.table->column_count;
    struct value *values = sdb__arena_alloc(&row->arena, count * sizeof *values);
    struct buffer record = {0};
    sdb_status status;

    assert(sdb__blob_value_matches(v, row) && v->size);
    if (!values) return SDB_NOMEM;
    memcpy(values, row->values, count * sizeof *values);
    TRY(apply_written_chunks(v, which, row, &values[row->column]));
    status = sdb__row_store(&row->stored, row->values, values, count, &row->arena, &record);
    sdb__buffer_done(row->arena.allocator, &record);
    TRY(status);
    row->values = values;
    row->digest = sdb__blob_digest(&values[row->column]);
    return SDB_OK;
}

void sdb__blob_value_settle(struct blob_value *v, enum blob_chunks which,
                            const struct blob_row *row)
{
    for (size_t i = 0; i < v->held_count; i++)
        if (is_to_be_stored(v, &v->held[i], which)) v->held[i].written = 0;
    if (value_is_reference(&row->values[row->column])) free_unwritten_chunks(v);
    v->digest = row->digest;
    v->last_read.size = 0;
    sdb__blob_value_detach(v);
}

uint64_t sdb__blob_digest(const struct value *value)
{
    uint64_t digest = 0;

    if (value_is_reference(value)) return (uint64_t)value->i;
    for (uint32_t i = 0; i < chunk_count(value->size); i++)
        digest += sdb__chunk_digest(i, (sdb_slice){value->data + (size_t)i * CHUNK_BYTES,
                                                   chunk_size(value->size, i)});
    return digest;
}

/* ---- handles ------------------------------------------------------------------------------ */

void sdb__blob_value_release(struct sdb_blob *b)
{
    if (b->value && --b->value->handles == 0) sdb__blob_value_free(b->value);
    b->value = NULL;
}

void sdb__blob_expire(struct sdb_blob *b)
{
    const struct blob_value *v = b->value;

    if (!v) return;
    for (struct sdb_blob *other = b->sql->blobs; other; other = other->next) {
        if (other->value != v) continue;
        other->has_lost = other->has_lost || (v->is_dirty && other->writes);
        if (other != b) sdb__blob_value_release(other);
    }
    sdb__blob_value_release(b);
}

void sdb__blobs_undo(struct sdb_sql *sql)
{
    for (struct sdb_blob *b = sql->blobs; b; b = b->next) {
        if (b->value && b->value->is_dirty) sdb__blob_value_release(b);
        if (!b->value) continue;
        sdb__blob_value_detach(b->value);
        b->value->is_doubted = true;
        b->value->is_uncommitted = false;
    }
}

void sdb__blobs_expire(struct sdb_sql *sql, const struct table *table, const int64_t *row)
{
    for (struct sdb_blob *b = sql->blobs; b; b = b->next)
        if (b->value && b->value->rows == table->keyspace && (!row || b->place.rowid == *row))
            sdb__blob_expire(b);
}
