/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_merge.c: copying the documents, tombstones and terms of a planned merge.
 *
 * A merge can stop after any block of documents, tombstones or postings, and after any term. The
 * builder's counters and the current term say where to continue. So even the posting list of a
 * very frequent term is spread over several steps.
 */
#include "index/inverted/store/inv_merge.h"

/* The work that is counted for reading each of these. A posting or a position counts 1. */
enum { TERM_WORK = 16, COLUMN_WORK = 2, ROWID_WORK = 4 };

static bool is_dropped(uint32_t mapped)
{
    return mapped & (uint32_t)INV_DROPPED;
}

/* The first ordinal of an input that does not come before output ordinal `target`. */
static uint32_t first_ordinal_from(const struct inv_merge_input *input, uint64_t target)
{
    uint32_t low = 0, high = input->segment.doc_count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if ((inv_merge_map(input, middle) & INT32_MAX) < target)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- documents ---------------------------------------------------------------------------- */

static bool has_next_document(struct inv_merge_input *input, uint32_t target)
{
    while (input->next < input->segment.doc_count && is_dropped(inv_merge_map(input, input->next)))
        input->next++;
    return input->next < input->segment.doc_count && inv_merge_map(input, input->next) == target;
}

static sdb_status copy_document_block(struct inv_merge *m)
{
    struct inv_builder *b = &m->builder;
    const uint32_t first = (uint32_t)b->progress.doc_count, n = inv_block_size(m->doc_count, first);
    uint32_t ordinals[INV_BLOCK], tokens[INV_BLOCK], gaps[INV_BLOCK];
    const struct inv_stored *sources[INV_BLOCK];
    int64_t rowids[INV_BLOCK];
    size_t k = 0;

    for (uint32_t i = 0; i < n; i++) {
        /* The plan gives each output ordinal to exactly one input. */
        while (!has_next_document(&m->inputs[k], first + i)) k = k + 1 < m->input_count ? k + 1 : 0;
        sources[i] = m->inputs[k].segment.stored;
        ordinals[i] = m->inputs[k].next++;
        rowids[i] = inv_segment_rowid(&m->inputs[k].segment, ordinals[i]);
    }
    TRY(sdb__inv_builder_rowids(b, INV_ROWIDS, rowids, n));
    for (unsigned column = 0; column < b->index.column_count; column++) {
        for (uint32_t i = 0; i < n; i++) {
            const struct inv_extent extent = inv_column_extent(sources[i], ordinals[i], column);

            tokens[i] = extent.tokens;
            gaps[i] = extent.gaps;
        }
        TRY(sdb__inv_builder_column(b, column, tokens, gaps, n));
    }
    m->work += (uint64_t)n * (ROWID_WORK + COLUMN_WORK * b->index.column_count);
    return SDB_OK;
}

/* Here and below, SDB_END means that the work has reached its limit. */
static sdb_status copy_documents(struct inv_merge *m, uint64_t limit)
{
    const struct inv_progress *p = &m->builder.progress;

    for (size_t i = 0; i < m->input_count && p->doc_count < m->doc_count; i++)
        m->inputs[i].next = first_ordinal_from(&m->inputs[i], p->doc_count);
    while (p->doc_count < m->doc_count) {
        if (m->work > limit) return SDB_END;
        TRY(copy_document_block(m));
    }
    while (p->tombstone_count < m->tombstone_count) {
        const uint32_t n = inv_block_size(m->tombstone_count, p->tombstone_count);

        if (m->work > limit) return SDB_END;
        TRY(sdb__inv_builder_rowids(&m->builder, INV_TOMBSTONES, m->tombstones + p->tombstone_count,
                                    n));
        m->work += (uint64_t)n * ROWID_WORK;
    }
    return SDB_OK;
}

/* ---- postings ----------------------------------------------------------------------------- */

static sdb_status load_block(struct inv_merge *m, struct inv_merge_input *input, uint32_t block)
{
    TRY(sdb__inv_postings_load(&input->postings, block));
    TRY(sdb__inv_postings_starts(&input->postings));
    input->next = 0;
    m->work += input->postings.count + input->postings.starts[input->postings.count];
    return SDB_OK;
}

/* The output ordinal of the input's next posting. After the last one it is UINT32_MAX. */
static uint32_t next_ordinal(const struct inv_merge_input *input)
{
    if (input->next == input->postings.count) return UINT32_MAX;
    return inv_merge_map(input, input->postings.docs[input->next]);
}

/* Moves to the next posting that is kept, unless the input is on one. */
static sdb_status skip_dropped(struct inv_merge *m, struct inv_merge_input *input)
{
    const struct inv_postings *p = &input->postings;

    for (;;) {
        while (input->next < p->count && is_dropped(next_ordinal(input))) input->next++;
        if (input->next < p->count || p->block + 1 == p->block_count) return SDB_OK;
        TRY(load_block(m, input, p->block + 1));
    }
}

/* Opens the input's list, after the postings that earlier steps have written. */
static sdb_status open_postings(struct inv_merge *m, struct inv_merge_input *input)
{
    const uint64_t written = m->builder.progress.next_doc;
    const uint32_t first = written ? first_ordinal_from(input, written) : 0;
    struct inv_postings *p = &input->postings;
    uint32_t block;

    TRY(sdb__inv_postings_open(p, &input->segment, &input->terms.term));
    block = first ? sdb__inv_postings_find(p, 0, first) : 0;
    TRY(load_block(m, input, block < p->block_count ? block : block - 1));
    while (input->next < p->count && p->docs[input->next] < first) input->next++;
    m->work += TERM_WORK + input->terms.text.size;
    return skip_dropped(m, input);
}

static sdb_status copy_positions(struct inv_builder *b, struct inv_postings *p, uint64_t at,
                                 uint64_t end)
{
    while (at < end) {
        const uint64_t room = INV_BLOCK - b->delta_count;
        const uint32_t *deltas;
        uint32_t n;

        TRY(sdb__inv_postings_deltas(p, at, end - at < room ? end : at + room, &deltas, &n));
        memcpy(b->deltas + b->delta_count, deltas, n * sizeof *deltas);
        b->delta_count += n;
        if (b->delta_count == INV_BLOCK) TRY(sdb__inv_builder_end_group(b));
        at += n;
    }
    return SDB_OK;
}

/* Copies postings below output ordinal `bound`, up to a dropped one or the end of either block. */
static sdb_status copy_run(struct inv_merge *m, struct inv_merge_input *input, uint32_t bound)
{
    struct inv_builder *b = &m->builder;
    struct inv_postings *p = &input->postings;
    const uint32_t first = input->next;
    uint32_t i = first, count = b->count;

    for (; i < p->count && count < INV_BLOCK; i++, count++) {
        const uint32_t doc = inv_merge_map(input, p->docs[i]);

        if (doc >= bound) break;
        b->docs[count] = doc;
        b->freqs[count] = p->freqs[i];
        b->lengths[count] = m->lengths[doc];
    }
    b->count = count;
    input->next = i;
    if (b->index.detail != INV_DETAIL_NONE)
        TRY(copy_positions(b, p, p->starts[first], p->starts[i]));
    return skip_dropped(m, input);
}

static sdb_status copy_postings(struct inv_merge *m, size_t count, uint64_t limit)
{
    for (size_t i = 0; i < count; i++) TRY(open_postings(m, m->current[i]));
    for (;;) {
        uint32_t lowest = INV_DOCS_MAX, bound = INV_DOCS_MAX;
        struct inv_merge_input *best = NULL;

        for (size_t i = 0; i < count; i++) {
            const uint32_t doc = next_ordinal(m->current[i]);

            if (doc < lowest) {
                bound = lowest;
                lowest = doc;
                best = m->current[i];
            } else if (doc < bound) {
                bound = doc;
            }
        }
        if (!best) return SDB_OK;
        if (m->builder.count == INV_BLOCK) {
            TRY(sdb__inv_builder_end_block(&m->builder));
            if (m->work > limit) return SDB_END;
        }
        TRY(copy_run(m, best, bound));
    }
}

/* ---- terms -------------------------------------------------------------------------------- */

/* Takes the result of moving an input's term cursor. */
static sdb_status note_term(struct inv_merge_input *input, sdb_status status)
{
    input->has_term = status == SDB_OK;
    if (input->has_term) input->term_key = inv_term_key(input->terms.text);
    return status == SDB_END ? SDB_OK : status;
}

/* Collects the inputs that are on the smallest term. Returns their number. */
static size_t gather_inputs(struct inv_merge *m)
{
    size_t count = 0;

    for (size_t i = 0; i < m->input_count; i++) {
        struct inv_merge_input *input = &m->inputs[i];

        if (!input->has_term || (count && input->term_key > m->current[0]->term_key)) continue;
        if (count) {
            const int order = input->term_key < m->current[0]->term_key
                                  ? -1
                                  : inv_term_compare(input->terms.text, m->current[0]->terms.text);

            if (order > 0) continue;
            if (order < 0) count = 0;
        }
        m->current[count++] = input;
    }
    return count;
}

static sdb_status copy_terms(struct inv_merge *m, uint64_t limit)
{
    const sdb_slice from = {m->term.data, m->term.size};
    size_t count;

    for (size_t i = 0; i < m->input_count; i++) {
        struct inv_merge_input *input = &m->inputs[i];

        TRY(note_term(input, sdb__inv_terms_seek(&input->terms, &input->segment, from)));
    }
    while ((count = gather_inputs(m)) > 0) {
        const sdb_slice text = m->current[0]->terms.text;
        const sdb_status status = m->work > limit ? SDB_END : copy_postings(m, count, limit);

        if (status == SDB_END) {
            m->term.size = 0;
            TRY(sdb__buffer_append(m->model->allocator, &m->term, text.data, text.size));
        }
        TRY(status);
        TRY(sdb__inv_builder_term(&m->builder, text));
        for (size_t i = 0; i < count; i++)
            TRY(note_term(m->current[i], sdb__inv_terms_next(&m->current[i]->terms)));
    }
    return SDB_OK;
}

sdb_status sdb__inv_merge_run(struct inv_merge *merge, uint64_t limit)
{
    sdb_status status = copy_documents(merge, limit);

    if (status == SDB_OK && merge->doc_count) status = copy_terms(merge, limit);
    if (status == SDB_OK) status = sdb__inv_builder_finish(&merge->builder);
    merge->is_done = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

/* ---- saving and restoring ----------------------------------------------------------------- */

sdb_status sdb__inv_merge_save(struct inv_merge *merge, struct buffer *record)
{
    const sdb_allocator *allocator = merge->model->allocator;

    record->size = 0;
    TRY(inv_append(allocator, record, INV_FORMAT_VERSION));
    TRY(inv_append(allocator, record, merge->input_count));
    for (size_t i = 0; i < merge->input_count; i++)
        TRY(inv_append(allocator, record, merge->inputs[i].segment.stored->id));
    TRY(inv_append(allocator, record, merge->term.size));
    TRY(sdb__buffer_append(allocator, record, merge->term.data, merge->term.size));
    return sdb__inv_builder_save(&merge->builder, record);
}

/* True if `done` items are a possible stage in copying `count` of them. */
static bool is_stage(uint64_t done, uint64_t count)
{
    return done == count || (done < count && done % INV_BLOCK == 0);
}

static sdb_status parse_record(struct inv_merge *m, const struct buffer *record)
{
    const struct inv_progress *p = &m->builder.progress;
    struct inv_input in = inv_input_of(record->data, record->size);
    const uint8_t *term;
    size_t size;

    if (inv_read(&in) != INV_FORMAT_VERSION) in.bad = true;
    if (inv_read(&in) != m->input_count) in.bad = true;
    for (size_t i = 0; i < m->input_count; i++)
        if (inv_read(&in) != m->inputs[i].segment.stored->id) in.bad = true;
    size = (size_t)inv_read_max(&in, INV_TERM_MAX);
    term = inv_read_bytes(&in, size);
    if (term) TRY(sdb__buffer_append(m->model->allocator, &m->term, term, size));
    TRY(sdb__inv_builder_restore(&m->builder, &in));
    if (!inv_input_is_done(&in) || !is_stage(p->doc_count, m->doc_count) ||
        !is_stage(p->tombstone_count, m->tombstone_count))
        return inv_corrupt(m->model->keyspace, m->id, "invalid merge state");
    return SDB_OK;
}

sdb_status sdb__inv_merge_restore(struct inv_merge *merge, sdb_txn *txn,
                                  const struct buffer *record)
{
    const struct inv_stored *first = merge->inputs[0].segment.stored;

    for (size_t i = 0; i < merge->input_count; i++) merge->inputs[i].segment.txn = txn;
    merge->term.size = 0;
    merge->work = 0;
    merge->is_done = false;
    if (merge->builder.allocator) sdb__inv_builder_done(&merge->builder);
    TRY(sdb__inv_builder_init(&merge->builder, merge->model, txn, &first->index, first->rank,
                              merge->id));
    return record ? parse_record(merge, record) : SDB_OK;
}
