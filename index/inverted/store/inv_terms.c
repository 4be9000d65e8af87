/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_terms.c: the cursor over a segment's term dictionary.
 *
 * A lookup is a binary search of the in-memory term index, then a scan of one front-coded block.
 * An entry has only the sizes of its data; the offsets are running sums from the block's start.
 */
#include "index/inverted/store/inv_stored.h"

/* Short suffixes are copied with one fixed-size move, which the padding of a stream allows. */
enum { SHORT_COPY = 16 };

/* The last block whose separator is at most `text`. The first separator is empty. */
static size_t find_block(const struct inv_term_index *index, size_t count, sdb_slice text)
{
    const uint64_t key = inv_term_key(text);
    size_t low = 0;

    while (count > 1) {
        const size_t half = count / 2, middle = low + half;
        bool is_before = index->keys[middle] < key;

        if (index->keys[middle] == key)
            is_before = inv_term_compare(index->blocks[middle].separator, text) <= 0;
        low = is_before ? middle : low;
        count -= half;
    }
    return low;
}

static sdb_status enter_block(struct inv_terms *t, size_t number)
{
    const struct inv_stored *s = t->segment->stored;
    const struct inv_term_index *index = inv_table(s, INV_TABLE_TERMS);
    const struct inv_term_block *block = &index->blocks[number];
    struct inv_input in;

    t->at = t->end = NULL;
    TRY(sdb__inv_stored_read(s, t->segment->txn, &t->window, INV_TERMS, block->terms_at,
                             block[1].terms_at - block->terms_at, &in));
    t->block = number;
    t->at = in.at;
    t->end = in.end;
    t->term = (struct inv_term){.skip_at = block->skip_at,
                                .postings_at = block->postings_at,
                                .positions_at = block->positions_at};
    return SDB_OK;
}

/* Replaces the current text, which the new one must follow unless it is the first of a seek. */
static sdb_status decode_text(struct inv_terms *t, struct inv_input *in, bool has_previous)
{
    const bool starts_block = t->term.doc_count == 0;
    const unsigned sizes = inv_read_byte(in);
    size_t shared = sizes >> 4, size = sizes & INV_NIBBLE_MAX;
    struct buffer *text = &t->text_buffer;
    const uint8_t *suffix;

    if (shared == INV_NIBBLE_MAX) shared += (size_t)inv_read_max(in, INV_TERM_MAX);
    if (size == INV_NIBBLE_MAX) size += (size_t)inv_read_max(in, INV_TERM_MAX);
    suffix = inv_read_bytes(in, size);
    if (!suffix || shared + size > INV_TERM_MAX || shared > (starts_block ? 0 : text->size))
        return inv_stored_corrupt(t->segment->stored, "invalid term");
    if (starts_block ? has_previous && compare_bytes(text->data, text->size, suffix, size) >= 0
                     : size == 0 || (shared < text->size && suffix[0] <= text->data[shared]))
        return inv_stored_corrupt(t->segment->stored, "terms out of order");
    TRY(sdb__buffer_reserve(t->allocator, text, shared + size + SHORT_COPY));
    if (size <= SHORT_COPY)
        memcpy(text->data + shared, suffix, SHORT_COPY);
    else
        memcpy(text->data + shared, suffix, size);
    text->size = shared + size;
    t->text = (sdb_slice){text->data, text->size};
    return SDB_OK;
}

static sdb_status decode_entry(struct inv_terms *t, bool has_previous)
{
    const struct inv_stored *s = t->segment->stored;
    struct inv_input in = {t->at, t->end, false};
    struct inv_term *term = &t->term;
    uint32_t code;

    TRY(decode_text(t, &in, has_previous));
    term->skip_at += term->skip_size;
    term->postings_at += term->postings_size;
    term->positions_at += term->positions_size;
    code = (uint32_t)inv_read_max(&in, UINT32_MAX);
    if (code & 1) {
        term->doc_count = 1;
        term->only_freq = code >> 1;
        term->only_doc = (uint32_t)inv_read_max(&in, s->doc_count - 1);
        term->postings_size = 0;
    } else {
        term->doc_count = code >> 1;
        term->postings_size = inv_read(&in);
    }
    term->positions_size = s->index.detail == INV_DETAIL_NONE ? 0 : inv_read(&in);
    term->skip_size = term->doc_count > INV_BLOCK ? inv_read(&in) : 0;
    if (in.bad || code < 3 || term->doc_count > s->doc_count)
        return inv_stored_corrupt(s, "invalid dictionary entry");
    t->at = in.at;
    return SDB_OK;
}

sdb_status sdb__inv_terms_next(struct inv_terms *terms)
{
    if (terms->at == terms->end) {
        if (terms->block + 1 >= terms->segment->stored->term_blocks) return SDB_END;
        TRY(enter_block(terms, terms->block + 1));
    }
    return decode_entry(terms, true);
}

/* Scans the one block that can have `text`. *out_order is negative if all its terms are smaller. */
static sdb_status scan_block(struct inv_terms *t, const struct inv_segment *segment, sdb_slice text,
                             int *out_order)
{
    struct inv_stored *s = segment->stored;

    t->allocator = s->allocator;
    t->segment = segment;
    t->at = t->end = NULL;
    t->block = 0;
    *out_order = -1;
    if (s->term_blocks == 0) return SDB_OK;
    TRY(inv_table_need(s, segment->txn, INV_TABLE_TERMS));
    TRY(enter_block(t, find_block(inv_table(s, INV_TABLE_TERMS), (size_t)s->term_blocks, text)));
    do {
        TRY(decode_entry(t, false));
        *out_order = inv_term_compare(t->text, text);
    } while (*out_order < 0 && t->at < t->end);
    return SDB_OK;
}

sdb_status sdb__inv_terms_seek(struct inv_terms *terms, const struct inv_segment *segment,
                               sdb_slice text)
{
    int order;

    TRY(scan_block(terms, segment, text, &order));
    if (order >= 0) return SDB_OK;
    TRY(sdb__inv_terms_next(terms));
    if (inv_term_compare(terms->text, text) < 0)
        return inv_stored_corrupt(segment->stored, "the term index disagrees with the terms");
    return SDB_OK;
}

sdb_status sdb__inv_terms_find(struct inv_terms *terms, const struct inv_segment *segment,
                               sdb_slice text)
{
    int order;

    TRY(scan_block(terms, segment, text, &order));
    return order == 0 ? SDB_OK : SDB_NOTFOUND;
}

void sdb__inv_terms_done(struct inv_terms *terms)
{
    sdb__inv_window_done(terms->allocator, &terms->window);
    sdb__buffer_done(terms->allocator, &terms->text_buffer);
}
