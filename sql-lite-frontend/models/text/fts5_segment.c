/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts5_segment.c: encodes an index in the format of sqlite.org/fts5.html, "FTS5 Data Structures".
 *
 * A *key* is '0' and a term, or '0' + n and the start of a term for the n-th prefix index. A page
 * has the u16 offsets of its first continued rowid and of its footer, then keys with their rowids
 * and position lists, and the offsets of its keys as the footer. Doclist indexes are optional, and
 * left out.
 *
 * Cost: the index is encoded twice, because the number of pages comes first. The occurrences of
 * one key are held in memory.
 */
#include "sql-lite-frontend/models/text/fts5_segment.h"

#include <assert.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/inverted/store/inv_scan.h"
#include "sql-lite-frontend/exec/op.h"

enum { SEGMENT_PAGE_BYTES = 4050, SEGMENT_PAGE_HEADER = 4, SEGMENT_VARINT_MAX = 9 };

struct occurrence {
    int64_t rowid;
    uint64_t position;
};

struct fts5_segment {
    struct run *run;
    const sdb_allocator *allocator;
    const struct fts_config *config;
    const struct inv_reader *reader;

    unsigned index; /* 0, or the number of a prefix index */
    struct inv_vocab *terms;
    struct inv_scan *postings;
    struct buffer key, written_key;
    struct occurrence *hits; /* of `key` */
    size_t hit_count, hit_capacity;

    struct buffer page, footer, positions, separator;
    size_t key_offset; /* of the page's last key; 0: it has none */
    bool has_rowid;    /* on this page */
    uint32_t page_count;

    struct arena arena; /* of the finished pages */
    struct fts5_block *ready;
    size_t ready_count, ready_capacity, returned;
};

/* ---- pages -------------------------------------------------------------------------------- */

/* SQLite's varint: big-endian groups of 7 bits, but 8 bits in a ninth byte. */
static sdb_status add_segment_varint(struct fts5_segment *s, struct buffer *to, uint64_t number)
{
    const unsigned last_bits = number >> 56 ? 8 : 7;
    uint8_t bytes[SEGMENT_VARINT_MAX];
    size_t at = sizeof bytes;

    bytes[--at] = (uint8_t)(number & ((1u << last_bits) - 1));
    for (number >>= last_bits; at && (number || last_bits == 8); number >>= 7)
        bytes[--at] = (uint8_t)(number | 0x80);
    return sdb__buffer_append(s->allocator, to, bytes + at, sizeof bytes - at);
}

static void note_page_offset(struct fts5_segment *s, size_t field)
{
    assert(s->page.size <= UINT16_MAX);
    s->page.data[field] = (uint8_t)(s->page.size >> 8);
    s->page.data[field + 1] = (uint8_t)s->page.size;
}

static sdb_status begin_segment_page(struct fts5_segment *s)
{
    s->page.size = s->footer.size = s->separator.size = s->key_offset = 0;
    s->has_rowid = false;
    return sdb__buffer_append(s->allocator, &s->page, "\0\0\0", SEGMENT_PAGE_HEADER);
}

static sdb_status queue_block(struct fts5_segment *s, int64_t id)
{
    struct fts5_block block = {id, value_blob(s->page.data, s->page.size), value_null()};

    if (s->key_offset)
        block.separator = value_blob(s->separator.data, s->page_count > 1 ? s->separator.size : 0);
    TRY(sdb__value_keep(&s->arena, &block.data));
    TRY(sdb__value_keep(&s->arena, &block.separator));
    TRY(sdb__mem_reserve(s->allocator, (void *)&s->ready, &s->ready_capacity, s->ready_count + 1,
                         sizeof *s->ready));
    s->ready[s->ready_count++] = block;
    return begin_segment_page(s);
}

/* Finishes the page, unless it is empty or has room for `size` more bytes. */
static sdb_status need_page_room(struct fts5_segment *s, size_t size)
{
    if (s->page.size == SEGMENT_PAGE_HEADER ||
        s->page.size + s->footer.size + size < SEGMENT_PAGE_BYTES)
        return SDB_OK;
    note_page_offset(s, 2);
    TRY(sdb__buffer_append(s->allocator, &s->page, s->footer.data, s->footer.size));
    return queue_block(s, FTS5_SEGMENT_BLOCKS + ++s->page_count);
}

/* ---- one key ------------------------------------------------------------------------------ */

static sdb_status write_segment_key(struct fts5_segment *s)
{
    const struct buffer *key = &s->key;
    struct buffer *last = &s->written_key;
    size_t shared = 0, before;

    if (last->size && compare_bytes(last->data, last->size, key->data, key->size) >= 0)
        return FAIL(SDB_INVALID, "cannot list an FTS5 prefix index of terms that are not UTF-8");
    while (shared < last->size && last->data[shared] == key->data[shared]) shared++;
    TRY(need_page_room(s, key->size));
    before = s->key_offset;
    s->key_offset = s->page.size;
    TRY(add_segment_varint(s, &s->footer, s->key_offset - before));
    if (before) {
        TRY(add_segment_varint(s, &s->page, shared));
    } else {
        TRY(sdb__buffer_append(s->allocator, &s->separator, key->data, shared + 1));
        shared = 0;
    }
    TRY(add_segment_varint(s, &s->page, key->size - shared));
    TRY(sdb__buffer_append(s->allocator, &s->page, key->data + shared, key->size - shared));
    last->size = 0;
    return sdb__buffer_append(s->allocator, last, key->data, key->size);
}

/* Writes the position list of one row. It may continue on the next page, after a whole varint. */
static sdb_status write_position_list(struct fts5_segment *s, const struct occurrence *hits,
                                      size_t count)
{
    enum { NEXT_COLUMN = 1, DELTA_BIAS = 2 };
    const bool has_offsets = s->config->detail == TEXT_QUERY_DETAIL_FULL;
    struct buffer *list = &s->positions;
    uint64_t last = 0;

    list->size = 0;
    for (size_t i = 0; i < count; i++) {
        const uint32_t column = inv_position_column(hits[i].position);
        const uint64_t position = has_offsets ? hits[i].position : column;

        if (i && position == last) continue;
        if (has_offsets && column != inv_position_column(last)) {
            TRY(add_segment_varint(s, list, NEXT_COLUMN));
            TRY(add_segment_varint(s, list, column));
            last = position - inv_position_offset(position);
        }
        TRY(add_segment_varint(s, list, position - last + DELTA_BIAS));
        last = position;
    }
    TRY(add_segment_varint(s, &s->page, 2 * (uint64_t)list->size));
    for (size_t i = 0; i < list->size; i++) {
        if (i && list->data[i - 1] < 0x80) TRY(need_page_room(s, 0));
        TRY(sdb__buffer_append(s->allocator, &s->page, &list->data[i], 1));
    }
    return SDB_OK;
}

static int compare_occurrences(const void *left, const void *right)
{
    const struct occurrence *a = left, *b = right;

    if (a->rowid != b->rowid) return a->rowid < b->rowid ? -1 : 1;
    return (a->position > b->position) - (a->position < b->position);
}

static sdb_status write_doclist(struct fts5_segment *s)
{
    if (!s->hit_count) return SDB_OK;
    if (s->index) qsort(s->hits, s->hit_count, sizeof *s->hits, compare_occurrences);
    TRY(write_segment_key(s));
    for (size_t i = 0, end = 0; i < s->hit_count; i = end) {
        uint64_t rowid = (uint64_t)s->hits[i].rowid;

        while (end < s->hit_count && s->hits[end].rowid == s->hits[i].rowid) end++;
        if (i) {
            TRY(need_page_room(s, 0));
            if (s->has_rowid) rowid -= (uint64_t)s->hits[i - 1].rowid;
            else note_page_offset(s, 0);
        }
        s->has_rowid = true;
        TRY(add_segment_varint(s, &s->page, rowid));
        if (s->config->detail != TEXT_QUERY_DETAIL_NONE)
            TRY(write_position_list(s, &s->hits[i], end - i));
    }
    s->hit_count = 0;
    return SDB_OK;
}

/* ---- all terms ---------------------------------------------------------------------------- */

/* The size of a term's first characters, or 0 if it has fewer. */
static size_t size_of_characters(sdb_slice term, unsigned count)
{
    const uint8_t *text = term.data;
    size_t at = 0;

    for (; count && at < term.size; count--)
        if (text[at++] >= 0xc0)
            while (at < term.size && (text[at] & 0xc0) == 0x80) at++;
    return count ? 0 : at;
}

static sdb_status collect_occurrences(struct fts5_segment *s, sdb_slice term)
{
    const uint64_t *positions;
    sdb_status status;
    uint32_t count;
    int64_t rowid;

    TRY(sdb__inv_scan_start(s->postings, term));
    while ((status = sdb__inv_scan_next(s->postings, &rowid, &count)) == SDB_OK) {
        TRY(sdb__inv_scan_positions(s->postings, &positions, &count));
        TRY(sdb__mem_reserve(s->allocator, (void *)&s->hits, &s->hit_capacity,
                             s->hit_count + count, sizeof *s->hits));
        for (uint32_t i = 0; i < count; i++)
            s->hits[s->hit_count++] = (struct occurrence){rowid, positions[i]};
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status add_segment_term(struct fts5_segment *s, sdb_slice term)
{
    const size_t size =
        s->index ? size_of_characters(term, s->config->prefix_lengths[s->index - 1]) : term.size;

    if (!size) return SDB_OK;
    if (!s->hit_count || compare_bytes(s->key.data + 1, s->key.size - 1, term.data, size) != 0) {
        TRY(write_doclist(s));
        s->key.size = 0;
        TRY(sdb__buffer_append(s->allocator, &s->key, &(uint8_t){(uint8_t)('0' + s->index)}, 1));
        TRY(sdb__buffer_append(s->allocator, &s->key, term.data, size));
    }
    return collect_occurrences(s, term);
}

/* Discards the finished pages, and reads one term or ends one index. SDB_END: all are done. */
static sdb_status advance_segment(struct fts5_segment *s)
{
    uint64_t documents;
    sdb_status status;
    sdb_slice term;

    sdb__arena_reset(&s->arena);
    s->ready_count = s->returned = 0;
    if (s->index > s->config->prefix_count) return SDB_END;
    TRY(run_check(s->run));
    if (!s->terms) TRY(sdb__inv_vocab_open(s->reader, (sdb_slice){"", 0}, &s->terms));
    status = sdb__inv_vocab_next(s->terms, &term, &documents);
    if (status != SDB_END) return status == SDB_OK ? add_segment_term(s, term) : status;
    sdb__inv_vocab_close(s->terms);
    s->terms = NULL;
    TRY(write_doclist(s));
    return s->index++ < s->config->prefix_count ? SDB_OK : need_page_room(s, SEGMENT_PAGE_BYTES);
}

/*
 * The header of an empty page serves as the configuration cookie. Programs compare this record to
 * detect changes, so a digest of the pages stands in for the write counter, which may be anything.
 */
static sdb_status queue_structure(struct fts5_segment *s, uint32_t pages, uint64_t digest)
{
    /* Levels, segments and the counter; the level's merging and total segments; the segment. */
    const uint64_t fields[] = {pages > 0, pages > 0, digest >> 8, 0, 1, 1, 1, pages};

    for (size_t i = 0; i < (pages ? sizeof fields / sizeof *fields : 3); i++)
        TRY(add_segment_varint(s, &s->page, fields[i]));
    return queue_block(s, FTS5_STRUCTURE_BLOCK);
}

/* Encodes everything to count the pages, and starts over. */
static sdb_status measure_segment(struct fts5_segment *s)
{
    sdb_status status = begin_segment_page(s);
    uint64_t digest = 0;

    if (status == SDB_OK) status = sdb__inv_scan_open(s->reader, false, &s->postings);
    while (status == SDB_OK) {
        status = advance_segment(s);
        for (size_t i = 0; i < s->ready_count; i++)
            digest = sdb__digest(s->ready[i].data.data, s->ready[i].data.size, digest);
    }
    if (status != SDB_END) return status;
    TRY(queue_structure(s, s->page_count, digest));
    s->written_key.size = s->page_count = s->index = 0;
    return SDB_OK;
}

sdb_status sdb__fts5_segment_open(struct run *run, const struct fts_config *config,
                                  const struct inv_reader *reader, struct fts5_segment **out)
{
    struct fts5_segment *s;
    sdb_status status;

    if (config->fts3_version) return FAIL(SDB_INVALID, "fts5_blocks() needs an fts5 table");
    s = sdb__mem_zalloc(run->allocator, 1, sizeof *s);
    if (!s) return SDB_NOMEM;
    *s = (struct fts5_segment){.run = run, .allocator = run->allocator, .config = config,
                               .reader = reader, .arena.allocator = run->allocator};
    status = measure_segment(s);
    if (status == SDB_OK) *out = s;
    else sdb__fts5_segment_close(s);
    return status;
}

sdb_status sdb__fts5_segment_next(struct fts5_segment *s, struct fts5_block *out)
{
    while (s->returned == s->ready_count) TRY(advance_segment(s));
    *out = s->ready[s->returned++];
    return SDB_OK;
}

void sdb__fts5_segment_close(struct fts5_segment *s)
{
    if (!s) return;
    sdb__inv_scan_close(s->postings);
    sdb__inv_vocab_close(s->terms);
    sdb__buffer_done(s->allocator, &s->key);
    sdb__buffer_done(s->allocator, &s->written_key);
    sdb__buffer_done(s->allocator, &s->page);
    sdb__buffer_done(s->allocator, &s->footer);
    sdb__buffer_done(s->allocator, &s->positions);
    sdb__buffer_done(s->allocator, &s->separator);
    sdb__arena_done(&s->arena);
    sdb__mem_free(s->allocator, s->hits);
    sdb__mem_free(s->allocator, s->ready);
    sdb__mem_free(s->allocator, s);
}
