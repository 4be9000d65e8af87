/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_builder.c: encoding the streams of a segment (docs/format/text.md).
 *
 * All streams are append-only, and their full chunks go to the transaction in batches. Memory
 * therefore does not depend on the size of the segment or of any posting list.
 */
#include "index/inverted/store/inv_builder.h"

#include "engine/base/mutant.h"

enum {
    DRAIN_BYTES = 128 * 1024, /* a stream's chunks are written when it has buffered this much */
    BLOCK_TERMS = 16,
    BLOCK_TERM_BYTES = 1024, /* ends a block of long terms early */
    ENTRY_VARINTS = 16,      /* at most, in a dictionary, index or skip entry */
    PROGRESS_FIELDS = sizeof(struct inv_progress) / sizeof(uint64_t)
};

sdb_status sdb__inv_builder_init(struct inv_builder *b, struct model *model, sdb_txn *txn,
                                 const struct inv_index *index, uint64_t rank, uint64_t id)
{
    const struct inv_tuning tuning = sdb__inv_tuning(model);

    sdb__model_expect_runs(model);
    memset(b, 0, offsetof(struct inv_builder, docs));
    b->allocator = model->allocator;
    b->txn = txn;
    b->index = *index;
    b->rank = rank;
    b->id = id;
    b->inline_bytes = tuning.inline_bytes;
    b->progress.chunk_size = tuning.chunk_bytes;
    b->column_tokens = sdb__mem_zalloc(b->allocator, index->column_count, sizeof(uint64_t));
    return b->column_tokens ? SDB_OK : SDB_NOMEM;
}

void sdb__inv_builder_done(struct inv_builder *b)
{
    for (unsigned i = 0; i < INV_STREAM_COUNT; i++) sdb__buffer_done(b->allocator, &b->streams[i]);
    sdb__buffer_done(b->allocator, &b->previous_term);
    sdb__mem_free(b->allocator, b->column_tokens);
    b->column_tokens = NULL;
}

/* ---- streams ------------------------------------------------------------------------------ */

static uint64_t stream_size(const struct inv_builder *b, enum inv_stream stream)
{
    return b->progress.chunks[stream] * b->progress.chunk_size + b->streams[stream].size;
}

static struct inv_offsets offsets_now(const struct inv_builder *b)
{
    return (struct inv_offsets){stream_size(b, INV_TERMS), stream_size(b, INV_SKIP),
                                stream_size(b, INV_POSTINGS), stream_size(b, INV_POSITIONS)};
}

/* Writes the full chunks of a stream, and with `all` the partial one too. */
static sdb_status drain(struct inv_builder *b, enum inv_stream stream, bool all)
{
    const size_t chunk = (size_t)b->progress.chunk_size;
    struct buffer *buffer = &b->streams[stream];
    size_t at = 0;

    while (buffer->size - at >= (all ? 1 : chunk)) {
        const sdb_slice value = {buffer->data + at,
                                 buffer->size - at < chunk ? buffer->size - at : chunk};
        const uint64_t number = b->progress.chunks[stream]++;
        const struct inv_key key = inv_chunk_key(b->id, stream, (uint32_t)number);

        if (number >= UINT32_MAX)
            return FAIL(SDB_LIMIT, "a stream of a full-text segment can have at most 2^32 chunks");
        TRY(sdb_put(b->txn, b->index.keyspace, inv_key_slice(&key), value));
        at += value.size;
    }
    buffer->size -= at;
    if (at) memmove(buffer->data, buffer->data + at, buffer->size);
    return SDB_OK;
}

/* Makes room for `size` more bytes. end_write takes the end of what was written there. */
static inline sdb_status begin_write(struct inv_builder *b, enum inv_stream stream, size_t size,
                                     uint8_t **out_at)
{
    struct buffer *buffer = &b->streams[stream];

    if (buffer->size >= DRAIN_BYTES) TRY(drain(b, stream, false));
    TRY(sdb__buffer_reserve(b->allocator, buffer, buffer->size + size + BITPACK_PADDING));
    *out_at = buffer->data + buffer->size;
    return SDB_OK;
}

static void end_write(struct inv_builder *b, enum inv_stream stream, const uint8_t *end)
{
    b->streams[stream].size = (size_t)(end - b->streams[stream].data);
}

/* ---- documents and tombstones ------------------------------------------------------------- */

sdb_status sdb__inv_builder_rowids(struct inv_builder *b, enum inv_stream stream,
                                   const int64_t *rowids, uint32_t count)
{
    struct inv_progress *p = &b->progress;
    uint64_t *total = stream == INV_ROWIDS ? &p->doc_count : &p->tombstone_count;
    uint64_t *last = stream == INV_ROWIDS ? &p->last_rowid : &p->last_tombstone;
    uint64_t gaps[INV_BLOCK] = {0}, all = 0;
    uint8_t *at;

    if (*total + count > INV_DOCS_MAX)
        return FAIL(SDB_LIMIT, "a full-text segment can have at most %d documents", INV_DOCS_MAX);
    if (stream == INV_ROWIDS && *total == 0) p->first_rowid = (uint64_t)rowids[0];
    for (uint32_t i = 0; i < count; i++) {
        if (*total + i > 0 && rowids[i] <= (int64_t)*last)
            return inv_corrupt(b->index.keyspace, 0, "a rowid is in two segments");
        gaps[i] = (uint64_t)rowids[i] - *last;
        *last = (uint64_t)rowids[i];
        if (i) all |= gaps[i] - 1;
    }
    *total += count;
    TRY(begin_write(b, stream, VARINT_MAX + 1 + count * sizeof *gaps, &at));
    at = inv_write(at, gaps[0]);
    *at++ = (uint8_t)bitpack_width(all);
    end_write(b, stream, at + sdb__bitpack_put64(at, gaps + 1, count - 1, 1, bitpack_width(all)));
    return SDB_OK;
}

sdb_status sdb__inv_builder_column(struct inv_builder *b, unsigned column, const uint32_t *tokens,
                                   const uint32_t *gaps, uint32_t count)
{
    uint32_t all_tokens = 0, all_gaps = 0;
    uint8_t *at;

    for (uint32_t i = 0; i < count; i++) {
        all_tokens |= tokens[i];
        all_gaps |= gaps[i];
        b->column_tokens[column] += tokens[i];
    }
    TRY(begin_write(b, INV_LENGTHS, 2 * (1 + count * sizeof *tokens), &at));
    *at++ = (uint8_t)(bitpack_width(all_tokens) | (all_gaps ? INV_HAS_GAPS : 0));
    at += sdb__bitpack_put32(at, tokens, count, 0, bitpack_width(all_tokens));
    if (all_gaps) {
        *at++ = (uint8_t)bitpack_width(all_gaps);
        at += sdb__bitpack_put32(at, gaps, count, 0, bitpack_width(all_gaps));
    }
    end_write(b, INV_LENGTHS, at);
    return SDB_OK;
}

/* ---- impacts ------------------------------------------------------------------------------ */

/* True if a's ratio freq / length is at least b's. */
static bool is_as_dense(struct inv_impact a, struct inv_impact b)
{
    return (uint64_t)a.freq * b.length >= (uint64_t)b.freq * a.length;
}

/*
 * Finds the postings that no other beats in both freq and ratio. In the result, freqs fall and
 * ratios rise. It rarely has more than three entries.
 */
static uint32_t find_frontier(const struct inv_builder *b, struct inv_impact *frontier)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < b->count; i++) {
        const struct inv_impact next = {b->freqs[i], b->lengths[i] ? b->lengths[i] : 1};
        uint32_t first = count, end;

        while (first > 0 && frontier[first - 1].freq < next.freq) first--;
        if (first > 0 && is_as_dense(frontier[first - 1], next)) continue;
        end = first;
        if (first > 0 && frontier[first - 1].freq == next.freq) first--;
        while (end < count && is_as_dense(next, frontier[end])) end++;
        memmove(frontier + first + 1, frontier + end, (count - end) * sizeof *frontier);
        frontier[first] = next;
        count = first + 1 + (count - end);
    }
    return count;
}

static uint8_t *write_impacts(const struct inv_builder *b, uint8_t *at)
{
    struct inv_impact frontier[INV_BLOCK + 1];
    uint32_t count = find_frontier(b, frontier);

    /* The two highest freqs are folded into one bound, since scores flatten as the freq grows. */
    for (; count > INV_IMPACTS_MAX; count--) {
        const uint64_t length = (uint64_t)frontier[0].freq * frontier[1].length / frontier[1].freq;

        frontier[0].length = (uint32_t)length;
        memmove(frontier + 1, frontier + 2, (count - 2) * sizeof *frontier);
    }
    if (MUTANT(impact_dropped) && count > 1) count--;
    at = inv_write(at, count - 1);
    for (uint32_t i = 0; i < count; i++)
        at = inv_write(inv_write(at, frontier[i].freq - 1), frontier[i].length - 1);
    return at;
}

/* ---- postings ----------------------------------------------------------------------------- */

sdb_status sdb__inv_builder_end_group(struct inv_builder *b)
{
    uint8_t *at;

    if (b->delta_count == 0) return SDB_OK;
    TRY(begin_write(b, INV_POSITIONS, BITPACK_PATCHED_MAX, &at));
    if (b->delta_count >= INV_SHORT)
        at += sdb__bitpack_patched_put(at, b->deltas, b->delta_count);
    else
        for (uint32_t i = 0; i < b->delta_count; i++) at = inv_write(at, b->deltas[i]);
    end_write(b, INV_POSITIONS, at);
    b->delta_count = 0;
    return SDB_OK;
}

/* Leaves gaps in b->docs. */
static sdb_status write_postings(struct inv_builder *b)
{
    uint32_t freqs[INV_BLOCK];
    uint8_t *at;

    TRY(begin_write(b, INV_POSTINGS, (size_t)2 * BITPACK_PATCHED_MAX, &at));
    sdb__bitpack_delta(b->docs, b->count, (uint32_t)b->progress.next_doc - 1, 1);
    if (b->count < INV_SHORT) {
        for (uint32_t i = 0; i < b->count; i++) {
            at = inv_write(at, (uint64_t)b->docs[i] << 1 | (b->freqs[i] == 1));
            if (b->freqs[i] != 1) at = inv_write(at, b->freqs[i] - 2);
        }
    } else {
        for (uint32_t i = 0; i < b->count; i++) freqs[i] = b->freqs[i] - 1;
        at += sdb__bitpack_patched_put(at, b->docs, b->count);
        at += sdb__bitpack_patched_put(at, freqs, b->count);
    }
    end_write(b, INV_POSTINGS, at);
    return SDB_OK;
}

sdb_status sdb__inv_builder_end_block(struct inv_builder *b)
{
    struct inv_progress *p = &b->progress;
    const uint64_t last = b->docs[b->count - 1];
    uint8_t *at;

    TRY(sdb__inv_builder_end_group(b));
    TRY(write_postings(b));
    TRY(begin_write(b, INV_SKIP, (size_t)ENTRY_VARINTS * VARINT_MAX, &at));
    at = inv_write(at, last - p->next_doc);
    at = inv_write(at, stream_size(b, INV_POSTINGS) - p->block.postings);
    if (b->index.detail != INV_DETAIL_NONE)
        at = inv_write(at, stream_size(b, INV_POSITIONS) - p->block.positions);
    end_write(b, INV_SKIP, write_impacts(b, at));
    p->block = offsets_now(b);
    p->term_docs += b->count;
    p->next_doc = last + 1;
    b->count = 0;
    return SDB_OK;
}

/* ---- terms -------------------------------------------------------------------------------- */

static sdb_status begin_term_block(struct inv_builder *b, sdb_slice separator)
{
    struct inv_progress *p = &b->progress;
    uint8_t *at;

    TRY(begin_write(b, INV_TERM_INDEX, separator.size + (size_t)ENTRY_VARINTS * VARINT_MAX, &at));
    at = inv_write(at, separator.size);
    if (separator.size) memcpy(at, separator.data, separator.size);
    at = inv_write(at + separator.size, p->term.terms - p->term_block.terms);
    at = inv_write(at, p->term.skip - p->term_block.skip);
    at = inv_write(at, p->term.postings - p->term_block.postings);
    end_write(b, INV_TERM_INDEX, inv_write(at, p->term.positions - p->term_block.positions));
    p->term_block = p->term;
    p->term_blocks++;
    p->block_terms = 0;
    return SDB_OK;
}

/* Begins a new block if the current one is full. Returns how many bytes front coding omits. */
static sdb_status place_term(struct inv_builder *b, sdb_slice text, size_t *out_shared)
{
    const struct inv_progress *p = &b->progress;
    const struct buffer *previous = &b->previous_term;
    const uint8_t *bytes = text.data;
    size_t shared = 0;

    *out_shared = 0;
    if (p->term_blocks == 0) return begin_term_block(b, (sdb_slice){NULL, 0});
    while (shared < text.size && shared < previous->size && bytes[shared] == previous->data[shared])
        shared++;
    if (shared == text.size || (shared < previous->size && bytes[shared] < previous->data[shared]))
        return inv_corrupt(b->index.keyspace, b->id, "terms out of order");
    if (p->block_terms >= BLOCK_TERMS || p->term.terms - p->term_block.terms >= BLOCK_TERM_BYTES)
        return begin_term_block(b, (sdb_slice){bytes, shared + 1});
    *out_shared = shared;
    return SDB_OK;
}

static uint8_t *write_text(uint8_t *at, sdb_slice text, size_t shared)
{
    const size_t size = text.size - shared;

    *at++ = (uint8_t)((shared < INV_NIBBLE_MAX ? shared : INV_NIBBLE_MAX) << 4 |
                      (size < INV_NIBBLE_MAX ? size : INV_NIBBLE_MAX));
    if (shared >= INV_NIBBLE_MAX) at = inv_write(at, shared - INV_NIBBLE_MAX);
    if (size >= INV_NIBBLE_MAX) at = inv_write(at, size - INV_NIBBLE_MAX);
    if (size) memcpy(at, (const uint8_t *)text.data + shared, size);
    return at + size;
}

sdb_status sdb__inv_builder_term(struct inv_builder *b, sdb_slice text)
{
    struct inv_progress *p = &b->progress;
    const uint64_t doc_count = p->term_docs + b->count;
    size_t shared;
    uint8_t *at;

    if (doc_count == 0) return SDB_OK;
    if (b->count == 0) return inv_corrupt(b->index.keyspace, b->id, "invalid merge state");
    TRY(sdb__inv_builder_end_group(b));
    if (doc_count > 1) TRY(p->term_docs ? sdb__inv_builder_end_block(b) : write_postings(b));
    TRY(place_term(b, text, &shared));
    TRY(begin_write(b, INV_TERMS, text.size + (size_t)ENTRY_VARINTS * VARINT_MAX, &at));
    at = write_text(at, text, shared);
    if (doc_count == 1)
        at = inv_write(inv_write(at, (uint64_t)b->freqs[0] << 1 | 1), b->docs[0]);
    else
        at = inv_write(inv_write(at, doc_count << 1),
                       stream_size(b, INV_POSTINGS) - p->term.postings);
    if (b->index.detail != INV_DETAIL_NONE)
        at = inv_write(at, stream_size(b, INV_POSITIONS) - p->term.positions);
    if (doc_count > INV_BLOCK) at = inv_write(at, stream_size(b, INV_SKIP) - p->term.skip);
    end_write(b, INV_TERMS, at);
    p->term = p->block = offsets_now(b);
    p->block_terms++;
    p->term_docs = p->next_doc = 0;
    b->count = 0;
    b->previous_term.size = 0;
    return sdb__buffer_append(b->allocator, &b->previous_term, text.data, text.size);
}

/* ---- the record --------------------------------------------------------------------------- */

static sdb_status encode_record(struct inv_builder *b, bool is_inline, struct buffer *to)
{
    const struct inv_progress *p = &b->progress;
    const uint64_t header[] = {INV_FORMAT_VERSION,
                               b->index.detail,
                               b->index.column_count,
                               is_inline ? 0 : p->chunk_size,
                               p->doc_count,
                               p->tombstone_count,
                               p->first_rowid,
                               p->last_rowid - p->first_rowid,
                               p->term_blocks};

    for (size_t i = 0; i < sizeof header / sizeof *header; i++)
        TRY(inv_append(b->allocator, to, header[i]));
    for (unsigned i = 0; i < INV_STREAM_COUNT; i++)
        TRY(inv_append(b->allocator, to, stream_size(b, (enum inv_stream)i)));
    for (unsigned i = 0; i < b->index.column_count; i++)
        TRY(inv_append(b->allocator, to, b->column_tokens[i]));
    for (unsigned i = 0; i < INV_STREAM_COUNT; i++)
        TRY(is_inline ? sdb__buffer_append(b->allocator, to, b->streams[i].data, b->streams[i].size)
                      : drain(b, (enum inv_stream)i, true));
    return SDB_OK;
}

sdb_status sdb__inv_builder_finish(struct inv_builder *b)
{
    const struct inv_key key = inv_segment_key(b->rank, b->id);
    struct buffer record = {0};
    uint64_t chunks = 0, size = 0;
    sdb_status status;

    if (inv_builder_is_empty(b)) return SDB_OK;
    for (unsigned i = 0; i < INV_STREAM_COUNT; i++) {
        chunks += b->progress.chunks[i];
        size += b->streams[i].size;
    }
    status = encode_record(b, chunks == 0 && size <= b->inline_bytes, &record);
    if (status == SDB_OK)
        status = sdb_put(b->txn, b->index.keyspace, inv_key_slice(&key),
                         (sdb_slice){record.data, record.size});
    sdb__buffer_done(b->allocator, &record);
    return status;
}

/* ---- saving and restoring ----------------------------------------------------------------- */

static sdb_status save_buffer(const struct inv_builder *b, const struct buffer *from,
                              struct buffer *to)
{
    TRY(inv_append(b->allocator, to, from->size));
    return sdb__buffer_append(b->allocator, to, from->data, from->size);
}

sdb_status sdb__inv_builder_save(struct inv_builder *b, struct buffer *to)
{
    uint64_t fields[PROGRESS_FIELDS];

    for (unsigned i = 0; i < INV_STREAM_COUNT; i++) TRY(drain(b, (enum inv_stream)i, false));
    memcpy(fields, &b->progress, sizeof fields);
    for (size_t i = 0; i < PROGRESS_FIELDS; i++) TRY(inv_append(b->allocator, to, fields[i]));
    for (unsigned i = 0; i < b->index.column_count; i++)
        TRY(inv_append(b->allocator, to, b->column_tokens[i]));
    for (unsigned i = 0; i < INV_STREAM_COUNT; i++) TRY(save_buffer(b, &b->streams[i], to));
    return save_buffer(b, &b->previous_term, to);
}

static sdb_status restore_buffer(const struct inv_builder *b, struct inv_input *in, size_t max,
                                 struct buffer *to)
{
    const size_t size = (size_t)inv_read_max(in, max);
    const uint8_t *bytes = inv_read_bytes(in, size);

    return bytes ? sdb__buffer_append(b->allocator, to, bytes, size) : SDB_OK;
}

sdb_status sdb__inv_builder_restore(struct inv_builder *b, struct inv_input *in)
{
    struct inv_progress *p = &b->progress;
    uint64_t fields[PROGRESS_FIELDS];

    for (size_t i = 0; i < PROGRESS_FIELDS; i++) fields[i] = inv_read(in);
    memcpy(p, fields, sizeof fields);
    in->bad |= p->chunk_size < INV_CHUNK_MIN || p->chunk_size > INV_CHUNK_MAX ||
               p->term_docs % INV_BLOCK || p->term_docs > p->next_doc || p->next_doc > p->doc_count;
    if (in->bad) return SDB_OK;
    for (unsigned i = 0; i < b->index.column_count; i++) b->column_tokens[i] = inv_read(in);
    for (unsigned i = 0; i < INV_STREAM_COUNT; i++) {
        in->bad |= p->chunks[i] > UINT32_MAX;
        TRY(restore_buffer(b, in, (size_t)p->chunk_size - 1, &b->streams[i]));
    }
    return restore_buffer(b, in, INV_TERM_MAX, &b->previous_term);
}
