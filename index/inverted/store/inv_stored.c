/* SPDX-License-Identifier: Apache-2.0 */
/* inv_stored.c: parsing a segment's record, and reading its streams. */
#include "index/inverted/store/inv_stored.h"

#include <inttypes.h>

#include "index/model/model.h"

void sdb__inv_report_corrupt(const sdb_keyspace *keyspace, uint64_t id, const char *problem)
{
    const char *name = sdb_keyspace_name(keyspace);

    if (id)
        (void)FAIL(SDB_CORRUPT, "full-text index \"%s\" is corrupt: segment %" PRIu64 ": %s", name,
                   id, problem);
    else
        (void)FAIL(SDB_CORRUPT, "full-text index \"%s\" is corrupt: %s", name, problem);
}

/* Lets the bit-packing kernel read past the end of a buffer. */
static sdb_status pad(const sdb_allocator *allocator, struct buffer *buffer)
{
    TRY(sdb__buffer_reserve(allocator, buffer, buffer->size + BITPACK_PADDING));
    memset(buffer->data + buffer->size, 0, BITPACK_PADDING);
    return SDB_OK;
}

/* ---- the record --------------------------------------------------------------------------- */

static void parse_counts(struct inv_stored *s, struct inv_input *in)
{
    uint64_t span;

    s->index.detail = (enum inv_detail)inv_read_max(in, INV_DETAIL_NONE);
    s->index.column_count = (unsigned)inv_read_max(in, INV_COLUMNS_MAX);
    s->chunk_size = (uint32_t)inv_read_max(in, INV_CHUNK_MAX);
    s->doc_count = (uint32_t)inv_read_max(in, INV_DOCS_MAX);
    s->tombstone_count = (uint32_t)inv_read_max(in, INV_DOCS_MAX);
    s->first_rowid = (int64_t)inv_read(in);
    span = inv_read_max(in, (uint64_t)INT64_MAX - (uint64_t)s->first_rowid);
    s->last_rowid = (int64_t)((uint64_t)s->first_rowid + span);
    s->term_blocks = inv_read(in);
    for (unsigned i = 0; i < INV_STREAM_COUNT; i++)
        s->sizes[i] = inv_read_max(in, s->chunk_size ? (uint64_t)s->chunk_size * UINT32_MAX
                                                     : s->record.size);
    in->bad |= s->index.column_count == 0 || (s->chunk_size && s->chunk_size < INV_CHUNK_MIN) ||
               (s->doc_count && span < s->doc_count - 1) || (!s->doc_count && s->term_blocks);
}

static sdb_status parse_record(struct inv_stored *s)
{
    struct inv_input in = inv_input_of(s->record.data, s->record.size);
    const unsigned version = inv_read_byte(&in);

    if (version > INV_FORMAT_VERSION)
        return FAIL(SDB_INVALID,
                    "full-text index \"%s\" has format version %u, but this library supports only "
                    "version %d: upgrade sdb, or rebuild the index",
                    sdb_keyspace_name(s->index.keyspace), version, INV_FORMAT_VERSION);
    parse_counts(s, &in);
    if (in.bad || version == 0) return inv_stored_corrupt(s, "invalid header");
    s->column_tokens = sdb__mem_alloc(s->allocator, s->index.column_count * sizeof(uint64_t));
    if (!s->column_tokens) return SDB_NOMEM;
    for (unsigned i = 0; i < s->index.column_count; i++) s->column_tokens[i] = inv_read(&in);
    s->bytes = s->record.size;
    for (unsigned i = 0; i < INV_STREAM_COUNT; i++) {
        if (s->chunk_size)
            s->bytes += s->sizes[i];
        else
            s->streams[i] = inv_read_bytes(&in, (size_t)s->sizes[i]);
    }
    return inv_input_is_done(&in) ? SDB_OK : inv_stored_corrupt(s, "wrong record size");
}

sdb_status sdb__inv_stored_open(sdb_txn *txn, sdb_keyspace *keyspace,
                                const sdb_allocator *allocator, uint64_t rank, uint64_t id,
                                struct inv_stored **out_stored)
{
    const struct inv_key key = inv_segment_key(rank, id);
    struct inv_stored *s = sdb__mem_zalloc(allocator, 1, sizeof *s);
    sdb_status status;

    if (!s) return SDB_NOMEM;
    atomic_init(&s->refs, 1);
    s->allocator = allocator;
    s->index.keyspace = keyspace;
    s->rank = rank;
    s->id = id;
    status = sdb__model_get(txn, keyspace, inv_key_slice(&key), &s->record);
    if (status == SDB_NOTFOUND) status = inv_stored_corrupt(s, "missing record");
    if (status == SDB_OK) status = pad(allocator, &s->record);
    if (status == SDB_OK) status = parse_record(s);
    if (status == SDB_OK)
        *out_stored = s;
    else
        sdb__inv_stored_release(s);
    return status;
}

void sdb__inv_stored_release(struct inv_stored *stored)
{
    if (!stored || atomic_fetch_sub_explicit(&stored->refs, 1, memory_order_acq_rel) > 1) return;
    for (unsigned i = 0; i < INV_TABLE_COUNT; i++)
        sdb__mem_free(stored->allocator, atomic_load(&stored->tables[i]));
    sdb__buffer_done(stored->allocator, &stored->record);
    sdb__mem_free(stored->allocator, stored->column_tokens);
    sdb__mem_free(stored->allocator, stored);
}

/* ---- streams ------------------------------------------------------------------------------ */

/* A chunk is also missing if the transaction has written the segment and then removed it. */
static sdb_status explain_missing_chunk(const struct inv_stored *s, sdb_txn *txn,
                                        struct buffer *scratch)
{
    const struct inv_key key = inv_segment_key(s->rank, s->id);
    const sdb_status status =
        sdb__model_get_immutable(txn, s->index.keyspace, inv_key_slice(&key), scratch);

    if (status == SDB_OK) return inv_stored_corrupt(s, "missing chunk");
    if (status != SDB_NOTFOUND) return status;
    return FAIL(SDB_INVALID, "full-text index \"%s\" was rolled back, cleared or optimized during "
                "this query", sdb_keyspace_name(s->index.keyspace));
}

/* Appends the chunk that follows the window. */
static sdb_status append_chunk(const struct inv_stored *s, sdb_txn *txn, struct inv_window *window,
                               enum inv_stream stream)
{
    const uint64_t at = window->start + window->bytes.size, left = s->sizes[stream] - at;
    const struct inv_key key = inv_chunk_key(s->id, stream, (uint32_t)(at / s->chunk_size));
    struct buffer *to = window->bytes.size ? &window->chunk : &window->bytes;
    sdb_status status = sdb__model_get_immutable(txn, s->index.keyspace, inv_key_slice(&key), to);

    if (status == SDB_NOTFOUND) return explain_missing_chunk(s, txn, to);
    TRY(status);
    if (to->size != (left < s->chunk_size ? left : s->chunk_size))
        return inv_stored_corrupt(s, "wrong chunk size");
    if (to == &window->bytes) return SDB_OK;
    return sdb__buffer_append(s->allocator, &window->bytes, to->data, to->size);
}

/* A window always ends at the end of a chunk. It grows only by data that exists. */
static sdb_status move_window(const struct inv_stored *s, sdb_txn *txn, struct inv_window *window,
                              enum inv_stream stream, uint64_t at, uint64_t size)
{
    struct buffer *bytes = &window->bytes;

    if (window->segment_id == s->id && at >= window->start && at < window->start + bytes->size) {
        bytes->size -= (size_t)(at - window->start);
        memmove(bytes->data, bytes->data + (at - window->start), bytes->size);
        window->start = at;
    } else {
        bytes->size = 0;
        window->start = at - at % s->chunk_size;
    }
    window->segment_id = 0;
    TRY(sdb__buffer_reserve(s->allocator, bytes, s->chunk_size + BITPACK_PADDING));
    while (window->start + bytes->size < at + size) TRY(append_chunk(s, txn, window, stream));
    TRY(pad(s->allocator, bytes));
    window->segment_id = s->id;
    return SDB_OK;
}

sdb_status sdb__inv_stored_read(const struct inv_stored *stored, sdb_txn *txn,
                                struct inv_window *window, enum inv_stream stream, uint64_t at,
                                uint64_t size, struct inv_input *out)
{
    static const uint8_t empty[BITPACK_PADDING];
    const uint8_t *bytes = empty;

    if (at > stored->sizes[stream] || size > stored->sizes[stream] - at)
        return inv_stored_corrupt(stored, "offset past the end of a stream");
    if (!stored->chunk_size) {
        bytes = stored->streams[stream] + at;
    } else if (size) {
        if (window->segment_id != stored->id || at < window->start ||
            at + size > window->start + window->bytes.size)
            TRY(move_window(stored, txn, window, stream, at, size));
        bytes = window->bytes.data + (at - window->start);
    }
    *out = (struct inv_input){bytes, bytes + size, false};
    return SDB_OK;
}

void sdb__inv_window_done(const sdb_allocator *allocator, struct inv_window *window)
{
    sdb__buffer_done(allocator, &window->bytes);
    sdb__buffer_done(allocator, &window->chunk);
    window->segment_id = 0;
}
