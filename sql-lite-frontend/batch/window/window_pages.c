/* SPDX-License-Identifier: Apache-2.0 */
/* window_pages.c: writes sorted rows as pages, and reads them by position or as a stream. */
#include "sql-lite-frontend/batch/window/window_pages.h"

#include "engine/base/status.h"
#include "engine/batch/vector_block.h"
#include "index/kv/extras/spill_file.h"

enum { PAGE_TEXT_SHARE = 256, PAGE_TEXT_BYTES_MIN = 16 << 10, PAGES_PER_MORSEL = 16 };

/* ---- writing ------------------------------------------------------------------------------ */

sdb_status sdb__window_pages_write(struct window_pages *p, size_t page, unsigned column,
                                   const struct vector *v)
{
    struct window_page *to = window_page_at(p, page);

    p->written.size = 0;
    TRY(sdb__vector_block_write(&p->sorter->pool.allocator, &p->written, v, 1,
                                (struct selection){sdb__vector_all, to->end - to->first}));
    return sdb__spill_file_write(p->sorter->file, p->written.data, p->written.size,
                                 &to->blocks[column]);
}

/* Makes `count` positions of the current slice, from `first` on, the next page. */
static sdb_status add_window_page(struct window_pages *p, uint32_t first, uint32_t count,
                                  struct vector_buffer *buffer)
{
    const struct sorted_rows *slice = &p->sorter->slice;
    const size_t size = sizeof(struct window_page) + p->width * sizeof(uint64_t);
    const size_t number = p->page_count;
    struct vector v;

    TRY(sdb__buffer_reserve(&p->sorter->pool.allocator, &p->pages, p->pages.size + size));
    p->pages.size += size;
    *window_page_at(p, p->page_count++) = (struct window_page){
        p->rows, p->rows + count, memchr(slice->breaks + first, BREAK_PARTITION, count) != NULL};
    p->rows += count;
    for (unsigned i = 0; i < p->break_column; i++) {
        sdb__row_table_gather(&slice->table.columns[i], slice->rows + first,
                              (struct selection){sdb__vector_all, count}, buffer, &v);
        TRY(sdb__window_pages_write(p, number, i, &v));
    }
    for (uint32_t i = 0; i < count; i++) buffer->ints[i] = slice->breaks[first + i];
    v = (struct vector){.type = VECTOR_INT, .ints = buffer->ints};
    return sdb__window_pages_write(p, number, p->break_column, &v);
}

sdb_status sdb__window_pages_load(struct window_pages *p, struct vector_sorter *sorter,
                                  unsigned call_count)
{
    const sdb_allocator *a = &sorter->pool.allocator;
    const uint64_t most = sorter->max_bytes / PAGE_TEXT_SHARE + PAGE_TEXT_BYTES_MIN;
    struct vector_buffer *buffer = sdb__mem_alloc(a, sizeof *buffer);
    struct window_split split = {.behind = 1}; /* that row gives the next one its break */

    *p = (struct window_pages){.sorter = sorter, .break_column = sorter->plan->width,
                               .width = sorter->plan->width + 1 + call_count};
    p->caches = sdb__mem_zalloc(a, p->width, sizeof *p->caches);
    if (!buffer || !p->caches) return SDB_NOMEM;
    if (sorter->rows > ROW_TABLE_ROWS_MAX)
        return FAIL(SDB_LIMIT, "a window with a partition that exceeds the memory budget has more "
                    "than %u rows", ROW_TABLE_ROWS_MAX);
    for (size_t number = 0; number < sorter->slice_count; number++) {
        TRY(sdb__window_read_slice(&split, sorter, number));
        for (uint32_t first = split.first, end = first; first < split.end; first = end) {
            for (uint64_t bytes = 0; end < split.end && end - first < VECTOR_ROWS && bytes < most;)
                bytes += sdb__sorted_text_bytes(&sorter->slice, end++);
            TRY(add_window_page(p, first, end - first, buffer));
        }
    }
    assert(p->rows == sorter->rows);
    sdb__sorted_rows_done(&sorter->slice);
    sdb__mem_free(a, buffer);
    return SDB_OK;
}

/* ---- reading by position ------------------------------------------------------------------ */

static size_t page_of_position(const struct window_pages *p, uint32_t position)
{
    size_t low = 0, high = p->page_count - 1;

    assert(position < p->rows);
    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (window_page_at(p, middle)->end <= position)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static sdb_status read_page_block(const struct window_pages *p, const struct window_page *page,
                                  unsigned column, const sdb_allocator *a, struct buffer *bytes,
                                  struct vector *out)
{
    unsigned count;

    TRY(sdb__spill_file_read(p->sorter->file, page->blocks[column], a, bytes));
    (void)sdb__vector_block_read(bytes->data, 1, out, &count);
    assert(count == page->end - page->first);
    return SDB_OK;
}

static inline bool page_holds(const struct cached_page *slot, uint32_t position)
{
    return position >= slot->first && position < slot->end;
}

/* NULL: p->status has a failure. */
static const struct cached_page *find_cached_page(struct window_pages *p, unsigned column,
                                                  uint32_t position)
{
    struct page_cache *cache = &p->caches[column];
    struct cached_page *slot = cache->slots;
    const struct window_page *page;

    if (p->status != SDB_OK) return NULL;
    if (cache->last && page_holds(cache->last, position)) return cache->last;
    for (unsigned i = 1; i < CACHED_PAGES && !page_holds(slot, position); i++)
        if (page_holds(&cache->slots[i], position) || cache->slots[i].last_use < slot->last_use)
            slot = &cache->slots[i];
    slot->last_use = ++p->uses;
    cache->last = slot;
    if (page_holds(slot, position)) return slot;
    page = window_page_at(p, page_of_position(p, position));
    slot->first = page->first;
    slot->end = page->end;
    p->status = run_check(p->sorter->run);
    if (p->status == SDB_OK)
        p->status = read_page_block(p, page, column, &p->sorter->pool.allocator, &slot->bytes,
                                    &slot->vector);
    return p->status == SDB_OK ? slot : NULL;
}

struct value sdb__window_pages_value(struct window_pages *p, unsigned column, uint32_t position,
                                     uint8_t text[VECTOR_TEXT_MAX])
{
    const struct cached_page *slot = find_cached_page(p, column, position);

    return slot ? sdb__vector_get(&slot->vector, position - slot->first, text) : value_null();
}

uint8_t sdb__window_pages_break(struct window_pages *p, uint32_t position)
{
    const struct cached_page *slot = find_cached_page(p, p->break_column, position);

    return (uint8_t)(slot ? slot->vector.ints[position - slot->first] : BREAK_PARTITION);
}

uint32_t sdb__window_pages_next_partition(struct window_pages *p, uint32_t at)
{
    for (size_t number = at < p->rows ? page_of_position(p, at) : p->page_count;
         number < p->page_count; number++) {
        const struct window_page *page = window_page_at(p, number);

        for (; page->has_start && at < page->end; at++)
            if (sdb__window_pages_break(p, at) == BREAK_PARTITION) return at;
        at = page->end;
    }
    return p->rows;
}

void sdb__window_pages_forget(struct window_pages *p)
{
    for (struct page_cache *cache = p->caches; cache < p->caches + p->width; cache++) {
        for (unsigned i = 0; i < CACHED_PAGES; i++)
            sdb__buffer_done(&p->sorter->pool.allocator, &cache->slots[i].bytes);
        *cache = (struct page_cache){.last = NULL};
    }
}

/* ---- the stream --------------------------------------------------------------------------- */

struct page_reader {
    const struct window_pages *pages;
    const sdb_allocator *allocator;
    size_t next, end;      /* pages of the morsel */
    struct buffer bytes[]; /* by column */
};

static sdb_status pages_open_reader(void *scan, sdb_txn *txn, void **out_reader)
{
    const struct window_pages *p = scan;
    struct page_reader *r = sdb__mem_zalloc(p->sorter->run->allocator, 1,
                                            sizeof *r + p->width * sizeof *r->bytes);

    (void)txn;
    if (!r) return SDB_NOMEM;
    r->pages = p;
    r->allocator = p->sorter->run->allocator;
    *out_reader = r;
    return SDB_OK;
}

static void pages_close_reader(void *reader)
{
    struct page_reader *r = reader;
    const sdb_allocator *a = r->allocator;

    for (unsigned i = 0; i < r->pages->width; i++) sdb__buffer_done(a, &r->bytes[i]);
    sdb__mem_free(a, r);
}

static sdb_status pages_seek(void *reader, uint64_t morsel)
{
    struct page_reader *r = reader;

    r->next = (size_t)morsel * PAGES_PER_MORSEL;
    r->end = r->next + PAGES_PER_MORSEL;
    if (r->end > r->pages->page_count) r->end = r->pages->page_count;
    return SDB_OK;
}

static sdb_status pages_next(void *reader, struct selection *out)
{
    struct page_reader *r = reader;
    const struct window_page *page;

    if (r->next >= r->end) return SDB_END;
    page = window_page_at(r->pages, r->next++);
    *out = (struct selection){sdb__vector_all, page->end - page->first};
    return SDB_OK;
}

static sdb_status pages_read(void *reader, int column, struct selection s,
                             struct vector_buffer *buffer, struct vector *out)
{
    struct page_reader *r = reader;
    const struct window_pages *p = r->pages;
    const unsigned own = (unsigned)column + ((unsigned)column >= p->break_column);

    TRY(read_page_block(p, window_page_at(p, r->next - 1), own, r->allocator, &r->bytes[own], out));
    if (out->type == VECTOR_MIXED) sdb__vector_from_values(out->values, s, buffer, out);
    return SDB_OK;
}

struct vector_stream sdb__window_pages_stream(struct window_pages *p)
{
    static const struct vector_source source = {
        .open_reader = pages_open_reader, .close_reader = pages_close_reader,
        .seek = pages_seek,               .next = pages_next,  .read = pages_read};

    return (struct vector_stream){
        &source, p, {(p->page_count + PAGES_PER_MORSEL - 1) / PAGES_PER_MORSEL, p->rows, true},
        true};
}
