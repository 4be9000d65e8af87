/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_postings.c: decoding posting lists and positions.
 *
 * Opening a list decodes all its skip data, about 11 bytes for each block. Blocks and positions
 * are read only on request. The positions of a block are one sequence of deltas in groups of 128;
 * a group that is not needed is skipped by its header.
 *
 * A stored position is an offset into the whole document, with its columns laid end to end. That
 * needs no column markers. The column is recovered from the document's token counts.
 */
#include "index/inverted/store/inv_stored.h"

enum { SAFE_GAP_WIDTH = 24 }; /* a block of such gaps cannot overflow 32 bits */

static sdb_status corrupt(const struct inv_postings *p, const char *problem)
{
    return inv_stored_corrupt(p->segment->stored, problem);
}

/* ---- blocks ------------------------------------------------------------------------------- */

/* In the decoders, `next` is the lowest ordinal that the block can have. */
static void decode_short(struct inv_postings *p, struct inv_input *in, uint64_t next)
{
    for (uint32_t i = 0; i < p->count; i++) {
        const uint64_t code = inv_read_max(in, UINT32_MAX);

        next += code >> 1;
        in->bad |= next >= INV_DOCS_MAX;
        p->docs[i] = (uint32_t)next++;
        p->freqs[i] = code & 1 ? 1 : 2 + (uint32_t)inv_read_max(in, INT32_MAX);
    }
    in->bad |= in->at != in->end;
    p->has_freqs = true;
}

static void decode_packed(struct inv_postings *p, struct inv_input *in, uint32_t next)
{
    const size_t size = sdb__bitpack_patched_get(in->at, in->end, p->count, 0, p->docs);

    in->bad |= size == 0;
    if (in->bad) return;
    if (bitpack_patched_width(in->at) > SAFE_GAP_WIDTH) {
        uint64_t sum = next;

        for (uint32_t i = 0; i < p->count; i++) sum += p->docs[i];
        in->bad |= sum >= INV_DOCS_MAX;
    }
    in->bad |= (uint64_t)next + p->count > INV_DOCS_MAX;
    sdb__bitpack_undelta(p->docs, p->count, next - 1, 1);
    p->freqs_at = in->at + size;
    p->freqs_end = in->end;
}

static sdb_status decode_block(struct inv_postings *p, uint32_t block)
{
    const uint64_t start = block ? p->blocks[block - 1].postings_end : 0;
    const uint32_t next = block ? p->blocks[block - 1].last + 1 : 0;
    struct inv_input in;

    p->block = UINT32_MAX;
    p->has_freqs = p->has_starts = false;
    p->count = inv_block_size(p->doc_count, (uint64_t)block * INV_BLOCK);
    if (p->doc_count == 1) {
        p->docs[0] = p->term.only_doc;
        p->freqs[0] = p->term.only_freq;
        p->has_freqs = true;
        return SDB_OK;
    }
    TRY(sdb__inv_stored_read(p->segment->stored, p->segment->txn, &p->postings_window, INV_POSTINGS,
                             p->term.postings_at + start, p->blocks[block].postings_end - start,
                             &in));
    if (p->count < INV_SHORT)
        decode_short(p, &in, next);
    else
        decode_packed(p, &in, next);
    return in.bad ? corrupt(p, "invalid block of postings") : SDB_OK;
}

sdb_status sdb__inv_postings_load(struct inv_postings *postings, uint32_t block)
{
    if (postings->block == block) return SDB_OK;
    TRY(decode_block(postings, block));
    if (postings->docs[postings->count - 1] != postings->blocks[block].last)
        return corrupt(postings, "postings disagree with their skip data");
    postings->block = block;
    return SDB_OK;
}

sdb_status sdb__inv_postings_freqs(struct inv_postings *postings)
{
    const uint8_t *at = postings->freqs_at, *end = postings->freqs_end;
    size_t size;

    if (postings->has_freqs) return SDB_OK;
    size = sdb__bitpack_patched_get(at, end, postings->count, 1, postings->freqs);
    if (size == 0 || at + size != end || bitpack_patched_width(at) > 31)
        return corrupt(postings, "invalid term frequencies");
    postings->has_freqs = true;
    return SDB_OK;
}

/* ---- opening ------------------------------------------------------------------------------ */

static sdb_status open_one_block(struct inv_postings *p)
{
    struct inv_block *block = &p->only_block;
    uint32_t max_freq = 0;

    p->blocks = block;
    block->postings_end = p->term.postings_size;
    block->positions_end = p->term.positions_size;
    TRY(decode_block(p, 0));
    TRY(sdb__inv_postings_freqs(p));
    for (uint32_t i = 0; i < p->count; i++)
        if (p->freqs[i] > max_freq) max_freq = p->freqs[i];
    block->last = p->docs[p->count - 1];
    block->impact_count = 1;
    block->impacts[0] = (struct inv_impact){max_freq, 1};
    if (block->last >= p->segment->doc_count) return corrupt(p, "ordinal out of range");
    p->block = 0;
    return SDB_OK;
}

static sdb_status open_many_blocks(struct inv_postings *p)
{
    const struct inv_stored *s = p->segment->stored;
    const bool has_positions = s->index.detail != INV_DETAIL_NONE;
    uint64_t next = 0, postings_end = 0, positions_end = 0;
    struct inv_input stream, in;

    TRY(sdb__inv_stored_read(s, p->segment->txn, &p->skip_window, INV_SKIP, p->term.skip_at,
                             p->term.skip_size, &stream));
    TRY(sdb__mem_reserve(p->allocator, &p->block_array, &p->block_capacity, p->block_count,
                         sizeof *p->block_array));
    p->blocks = p->block_array;
    in = stream; /* a copy whose address does not escape stays in registers */
    for (uint32_t b = 0; b < p->block_count; b++) {
        struct inv_block *block = &p->block_array[b];

        next += inv_read_max(&in, INV_DOCS_MAX) + 1;
        block->last = (uint32_t)(next - 1);
        block->postings_end = postings_end += inv_read_max(&in, UINT32_MAX);
        if (has_positions) positions_end += inv_read_max(&in, UINT64_MAX >> 24);
        block->positions_end = positions_end;
        block->impact_count = 1 + (uint32_t)inv_read_max(&in, INV_IMPACTS_MAX - 1);
        for (uint32_t i = 0; i < block->impact_count; i++) {
            block->impacts[i].freq = 1 + (uint32_t)inv_read_max(&in, INT32_MAX);
            block->impacts[i].length = 1 + (uint32_t)inv_read_max(&in, INT32_MAX);
        }
    }
    if (!inv_input_is_done(&in) || next > s->doc_count || postings_end != p->term.postings_size ||
        positions_end != p->term.positions_size)
        return corrupt(p, "invalid skip data");
    return SDB_OK;
}

sdb_status sdb__inv_postings_open(struct inv_postings *postings, const struct inv_segment *segment,
                                  const struct inv_term *term)
{
    postings->allocator = segment->stored->allocator;
    postings->segment = segment;
    postings->term = *term;
    postings->doc_count = term->doc_count;
    postings->block_count = (term->doc_count + INV_BLOCK - 1) / INV_BLOCK;
    postings->block = UINT32_MAX;
    postings->count = 0;
    return postings->block_count == 1 ? open_one_block(postings) : open_many_blocks(postings);
}

void sdb__inv_postings_done(struct inv_postings *postings)
{
    if (!postings->allocator) return;
    sdb__inv_window_done(postings->allocator, &postings->postings_window);
    sdb__inv_window_done(postings->allocator, &postings->positions_window);
    sdb__inv_window_done(postings->allocator, &postings->skip_window);
    sdb__mem_free(postings->allocator, postings->block_array);
    sdb__mem_free(postings->allocator, postings->positions);
    postings->block_array = NULL;
    postings->positions = NULL;
    postings->block_capacity = postings->position_capacity = 0;
}

/* Gallops, because the block is usually near. */
uint32_t sdb__inv_postings_find(const struct inv_postings *postings, uint32_t from,
                                uint32_t ordinal)
{
    uint32_t low = from, high = from;

    for (uint32_t step = 1; high < postings->block_count && postings->blocks[high].last < ordinal;
         step *= 2) {
        low = high + 1;
        high += step;
    }
    if (high > postings->block_count) high = postings->block_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (postings->blocks[middle].last < ordinal)
            low = middle + 1;
        else
            high = middle;
    }
    return high;
}

sdb_status sdb__inv_postings_live_count(struct inv_postings *postings, uint32_t *out_count)
{
    const struct inv_segment *segment = postings->segment;

    *out_count = postings->doc_count;
    for (uint32_t b = 0; segment->deleted && b < postings->block_count; b++) {
        const uint32_t last_word = postings->blocks[b].last / 64;
        uint32_t word = b ? postings->blocks[b - 1].last / 64 : 0;

        /* A loaded or sparse block is cheaper to test posting by posting. */
        if (postings->block != b && last_word - word < 4 * INV_BLOCK) {
            while (word <= last_word && segment->deleted[word] == 0) word++;
            if (word > last_word) continue;
        }
        TRY(sdb__inv_postings_load(postings, b));
        for (uint32_t i = 0; i < postings->count; i++)
            *out_count -= inv_segment_is_deleted(segment, postings->docs[i]);
    }
    return SDB_OK;
}

/* ---- positions ---------------------------------------------------------------------------- */

static void rewind_groups(struct inv_postings *p)
{
    p->next_group = 0;
    p->next_group_at = p->block ? p->blocks[p->block - 1].positions_end : 0;
}

sdb_status sdb__inv_postings_starts(struct inv_postings *postings)
{
    uint64_t sum = 0;

    if (postings->has_starts) return SDB_OK;
    TRY(sdb__inv_postings_freqs(postings));
    for (uint32_t i = 0; i < postings->count; i++) {
        postings->starts[i] = sum;
        sum += postings->freqs[i];
    }
    postings->starts[postings->count] = sum;
    rewind_groups(postings);
    postings->has_starts = true;
    return SDB_OK;
}

/* Passes the next group. Only the last one of a block can be short, and it is never skipped. */
static sdb_status pass_group(struct inv_postings *p, bool decode)
{
    const uint64_t total = p->starts[p->count], first = p->next_group * INV_BLOCK;
    const uint64_t left = p->blocks[p->block].positions_end - p->next_group_at;
    const uint32_t count = inv_block_size(total, first);
    struct inv_input in;
    size_t size;

    TRY(sdb__inv_stored_read(p->segment->stored, p->segment->txn, &p->positions_window,
                             INV_POSITIONS, p->term.positions_at + p->next_group_at,
                             left < BITPACK_PATCHED_MAX ? left : BITPACK_PATCHED_MAX, &in));
    if (count < INV_SHORT) {
        const uint8_t *start = in.at;

        for (uint32_t i = 0; i < count; i++) p->group[i] = (uint32_t)inv_read_max(&in, UINT32_MAX);
        size = in.bad ? 0 : (size_t)(in.at - start);
    } else {
        size = decode ? sdb__bitpack_patched_get(in.at, in.end, count, 0, p->group)
                      : sdb__bitpack_patched_size(in.at, in.end, count);
    }
    if (size == 0 || (first + count == total && size != left))
        return corrupt(p, "invalid positions");
    p->next_group++;
    p->next_group_at += size;
    return SDB_OK;
}

sdb_status sdb__inv_postings_deltas(struct inv_postings *postings, uint64_t at, uint64_t limit,
                                    const uint32_t **out_deltas, uint32_t *out_count)
{
    const uint64_t group = at / INV_BLOCK, room = INV_BLOCK - at % INV_BLOCK;

    if (postings->next_group > group + 1) rewind_groups(postings);
    while (postings->next_group <= group) {
        const sdb_status status = pass_group(postings, postings->next_group == group);

        if (status != SDB_OK) {
            rewind_groups(postings);
            return status;
        }
    }
    *out_deltas = postings->group + at % INV_BLOCK;
    *out_count = (uint32_t)(limit - at < room ? limit - at : room);
    return SDB_OK;
}

/* Turns offsets into the whole document into positions. The last column takes all that remain. */
static void assign_columns(const struct inv_stored *s, uint32_t ordinal, uint64_t *positions,
                           uint32_t count)
{
    uint64_t start = 0;
    uint32_t i = 0;

    for (uint32_t column = 0; i < count; column++) {
        uint64_t end = UINT64_MAX;

        if (column + 1 < s->index.column_count) {
            const struct inv_extent extent = inv_column_extent(s, ordinal, column);

            end = start + extent.tokens + extent.gaps;
        }
        for (; i < count && positions[i] < end; i++)
            positions[i] += inv_position(column, 0) - start;
        start = end;
    }
}

/* Decodes the stored positions of a posting. The array grows only with data that exists. */
static sdb_status sum_deltas(struct inv_postings *p, uint32_t i)
{
    const uint64_t end = p->starts[i + 1];
    uint64_t position = 0;
    size_t count = 0;

    for (uint64_t at = p->starts[i]; at < end;) {
        const uint32_t *deltas = p->group + at % INV_BLOCK;
        uint32_t n = (uint32_t)(end - at);

        if (at / INV_BLOCK + 1 != p->next_group || at % INV_BLOCK + n > INV_BLOCK)
            TRY(sdb__inv_postings_deltas(p, at, end, &deltas, &n));
        TRY(sdb__mem_reserve(p->allocator, &p->positions, &p->position_capacity, count + INV_BLOCK,
                             sizeof *p->positions));
        for (uint32_t k = 0; k < n; k++) p->positions[count++] = position += deltas[k];
        at += n;
    }
    return position < INT32_MAX ? SDB_OK : corrupt(p, "position out of range");
}

sdb_status sdb__inv_postings_positions(struct inv_postings *postings, uint32_t i,
                                       const uint64_t **out_positions, uint32_t *out_count)
{
    const struct inv_stored *s = postings->segment->stored;
    uint64_t *positions;
    uint32_t count;

    *out_positions = postings->positions;
    *out_count = 0;
    if (s->index.detail == INV_DETAIL_NONE) return SDB_OK;
    if (!postings->has_starts) TRY(sdb__inv_postings_starts(postings));
    TRY(sum_deltas(postings, i));
    positions = postings->positions;
    count = postings->freqs[i];
    if (s->index.detail == INV_DETAIL_FULL) {
        assign_columns(s, postings->docs[i], positions, count);
    } else {
        if (positions[count - 1] >= s->index.column_count)
            return corrupt(postings, "column out of range");
        for (uint32_t k = 0; k < count; k++) positions[k] = inv_position((uint32_t)positions[k], 0);
    }
    *out_positions = positions;
    *out_count = count;
    return SDB_OK;
}
