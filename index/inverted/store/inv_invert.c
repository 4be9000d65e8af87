/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_invert.c: turning the token log of a buffer into a segment.
 *
 * The first pass over the documents counts the tokens of each term and column. The terms are then
 * sorted, and each gets a range of one array. The second pass stores each token's ordinal and
 * position in its term's range. Both passes go in rowid order, so every range comes out sorted.
 */
#include "index/inverted/store/inv_buffer.h"

enum { INSERTION_RUN = 8 };

/* ---- sorting ------------------------------------------------------------------------------ */

/* `terms` breaks ties by the whole term. Without it the sort is stable. */
static inline bool is_before(const struct inv_buffer *terms, struct inv_sorted a,
                             struct inv_sorted b)
{
    if (a.key != b.key || !terms) return a.key < b.key;
    return inv_term_compare(inv_buffer_term(terms, a.number), inv_buffer_term(terms, b.number)) < 0;
}

static void merge_runs(const struct inv_buffer *terms, const struct inv_sorted *from, size_t middle,
                       size_t end, struct inv_sorted *to)
{
    size_t left = 0, right = middle;

    while (left < middle && right < end) {
        const bool takes_right = is_before(terms, from[right], from[left]);

        *to++ = from[takes_right ? right : left];
        right += takes_right;
        left += !takes_right;
    }
    while (left < middle) *to++ = from[left++];
    while (right < end) *to++ = from[right++];
}

/* A merge sort. The array has room for twice `count`. */
static void sort(const struct inv_buffer *terms, struct inv_sorted *items, size_t count)
{
    struct inv_sorted *from = items, *to = items + count;

    for (size_t i = 1; i < count; i++) {
        const struct inv_sorted item = items[i];
        size_t at = i;

        for (; at % INSERTION_RUN && is_before(terms, item, items[at - 1]); at--)
            items[at] = items[at - 1];
        items[at] = item;
    }
    for (size_t run = INSERTION_RUN; run < count; run *= 2) {
        struct inv_sorted *merged = to;

        for (size_t i = 0; i < count; i += 2 * run) {
            const size_t left = count - i;

            merge_runs(terms, from + i, left < run ? left : run, left < 2 * run ? left : 2 * run,
                       to + i);
        }
        to = from;
        from = merged;
    }
    if (from != items) memcpy(items, from, count * sizeof *items);
}

sdb_status sdb__inv_buffer_sort(const struct inv_buffer *b, struct inv_sorted **out_ops,
                                size_t *out_count)
{
    struct inv_sorted *ops = sdb__mem_alloc(b->allocator, (2 * b->op_count + 1) * sizeof *ops);
    bool is_sorted = true;
    size_t count = 0;

    if (!ops) return SDB_NOMEM;
    for (size_t i = 0; i < b->op_count; i++) {
        ops[i] = (struct inv_sorted){(uint64_t)b->ops[i].rowid ^ UINT64_C(1) << 63, (uint32_t)i};
        is_sorted &= b->ops[i].rowid == b->ops[i].max_rowid;
    }
    if (!is_sorted) sort(NULL, ops, b->op_count);
    for (size_t i = 0; i < b->op_count; i++)
        if (i + 1 == b->op_count || ops[i + 1].key != ops[i].key) ops[count++] = ops[i];
    *out_ops = ops;
    *out_count = count;
    return SDB_OK;
}

/* ---- the two passes ----------------------------------------------------------------------- */

struct occurrence {
    uint32_t doc, position;
};

struct inversion {
    const struct inv_buffer *buffer;
    struct inv_builder *builder;
    const struct inv_sorted *docs;
    uint32_t doc_count;
    uint32_t *cursors; /* for each term: its count, then the next free place in its range */
    uint32_t *lengths;
    uint32_t *tokens, *gaps; /* of one block of documents, column by column */
    struct inv_sorted *terms;
    size_t term_count;
    struct occurrence *occurrences;
};

static const uint32_t *log_of(const struct inversion *v, uint32_t doc, const uint32_t **out_end)
{
    const struct inv_buffer *b = v->buffer;
    const uint32_t number = v->docs[doc].number;

    *out_end = NULL;
    if (!b->log) return NULL;
    *out_end = b->log + b->ops[number].log_end;
    return b->log + (number ? b->ops[number - 1].log_end : 0);
}

/* `i` is the document's index in its block of `n`. */
static void count_document(const struct inversion *v, uint32_t doc, uint32_t i, uint32_t n)
{
    const uint32_t *end, *at = log_of(v, doc, &end);
    uint32_t column = 0, offset = 0, gaps = 0, length = 0;

    for (;;) {
        for (; at != end && *at != INV_LOG_MOVE; at++, offset++) v->cursors[*at]++;
        if (at == end || at[1] != column) {
            v->tokens[column * n + i] = offset - gaps;
            if (v->builder->index.detail == INV_DETAIL_FULL) v->gaps[column * n + i] = gaps;
            length += offset - gaps;
            offset = gaps = 0;
        }
        if (at == end) break;
        if (at[2] > offset) gaps += at[2] - offset;
        column = at[1];
        offset = at[2];
        at += 3;
    }
    v->lengths[doc] = length;
}

static sdb_status write_documents(const struct inversion *v)
{
    const unsigned columns = v->builder->index.column_count;
    int64_t rowids[INV_BLOCK];

    for (uint32_t first = 0; first < v->doc_count; first += INV_BLOCK) {
        const uint32_t n = inv_block_size(v->doc_count, first);

        memset(v->tokens, 0, (size_t)columns * n * sizeof *v->tokens);
        memset(v->gaps, 0, (size_t)columns * n * sizeof *v->gaps);
        for (uint32_t i = 0; i < n; i++) {
            rowids[i] = v->buffer->ops[v->docs[first + i].number].rowid;
            count_document(v, first + i, i, n);
        }
        TRY(sdb__inv_builder_rowids(v->builder, INV_ROWIDS, rowids, n));
        for (unsigned c = 0; c < columns; c++)
            TRY(sdb__inv_builder_column(v->builder, c, v->tokens + (size_t)c * n,
                                        v->gaps + (size_t)c * n, n));
    }
    return SDB_OK;
}

static void assign_ranges(struct inversion *v)
{
    uint32_t next = 0;

    for (uint32_t number = 0; number < v->buffer->term_count; number++)
        if (v->cursors[number])
            v->terms[v->term_count++] =
                (struct inv_sorted){inv_term_key(inv_buffer_term(v->buffer, number)), number};
    sort(v->buffer, v->terms, v->term_count);
    for (size_t i = 0; i < v->term_count; i++) {
        uint32_t *cursor = &v->cursors[v->terms[i].number];
        const uint32_t count = *cursor;

        *cursor = next;
        next += count;
    }
}

/* With full detail a position is an offset into the whole document; otherwise it is the column. */
static void scatter_document(const struct inversion *v, uint32_t doc)
{
    const uint32_t step = v->builder->index.detail == INV_DETAIL_FULL;
    const uint32_t *end, *at = log_of(v, doc, &end);
    uint32_t column = 0, column_start = 0, position = 0;
    struct occurrence *occurrences = v->occurrences;
    uint32_t *cursors = v->cursors;

    for (;; at += 3) {
        for (; at != end && *at != INV_LOG_MOVE; at++, position += step)
            occurrences[cursors[*at]++] = (struct occurrence){doc, position};
        if (at == end) break;
        if (at[1] != column) column_start = position;
        column = at[1];
        position = step ? column_start + at[2] : column;
    }
}

static sdb_status write_postings(const struct inversion *v, const struct occurrence *at,
                                 const struct occurrence *end)
{
    struct inv_builder *builder = v->builder;
    const bool has_positions = builder->index.detail != INV_DETAIL_NONE;

    while (at < end) {
        const struct occurrence *first = at;
        const uint32_t doc = at->doc;
        uint32_t previous = 0;

        TRY(inv_builder_posting(builder, doc, 0, v->lengths[doc]));
        do {
            if (has_positions) TRY(inv_builder_delta(builder, at->position - previous));
            previous = at->position;
        } while (++at < end && at->doc == doc);
        builder->freqs[builder->count - 1] = (uint32_t)(at - first);
    }
    return SDB_OK;
}

static sdb_status run(struct inversion *v)
{
    uint32_t start = 0;

    TRY(write_documents(v));
    assign_ranges(v);
    for (uint32_t doc = 0; doc < v->doc_count; doc++) scatter_document(v, doc);
    for (size_t i = 0; i < v->term_count; i++) {
        const uint32_t number = v->terms[i].number, end = v->cursors[number];

        TRY(write_postings(v, v->occurrences + start, v->occurrences + end));
        TRY(sdb__inv_builder_term(v->builder, inv_buffer_term(v->buffer, number)));
        start = end;
    }
    return SDB_OK;
}

sdb_status sdb__inv_buffer_invert(const struct inv_buffer *b, const struct inv_sorted *docs,
                                  size_t count, struct inv_builder *builder)
{
    const size_t cells = builder->index.column_count * (size_t)inv_block_size(count, 0);
    struct inversion v = {.buffer = b, .builder = builder, .docs = docs,
                          .doc_count = (uint32_t)count};
    sdb_status status = SDB_NOMEM;

    if (count == 0) return SDB_OK;
    v.cursors = sdb__mem_zalloc(b->allocator, b->term_count + count + 2 * cells, sizeof(uint32_t));
    v.terms = sdb__mem_alloc(b->allocator, (2 * b->term_count + 1) * sizeof *v.terms);
    v.occurrences = sdb__mem_alloc(b->allocator, (b->log_size + 1) * sizeof *v.occurrences);
    if (v.cursors && v.terms && v.occurrences) {
        v.lengths = v.cursors + b->term_count;
        v.tokens = v.lengths + count;
        v.gaps = v.tokens + cells;
        status = run(&v);
    }
    sdb__mem_free(b->allocator, v.occurrences);
    sdb__mem_free(b->allocator, v.terms);
    sdb__mem_free(b->allocator, v.cursors);
    return status;
}
