/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_object.c: serves the page reader's small reads from ranged GETs.
 *
 * The column chunks that a scan announces are sorted, and neighbours are merged into spans. A span
 * is fetched only when it is first read, so a column that a filter makes unnecessary costs nothing.
 * A span of several chunks is fetched whole. A larger chunk is a span of its own; it is read front
 * to back through a sliding window, and no byte of it is fetched twice.
 */
#include "engine/formats/parquet/parquet_object.h"

#include <stdlib.h>

#include "engine/base/status.h"

enum {
    TAIL_SIZE = 8 << 10,     /* holds most footers, so that one request reads them */
    HEADER_SLACK = 256,      /* the page reader looks this far past the last page header */
    GAP_MAX = 4 << 10,       /* unneeded bytes between two chunks that are fetched together */
    WINDOW_MIN = 64 << 10,
    WINDOW_MAX = 8 << 20,
    BUDGET_SHARE = 32        /* a source's windows use at most this fraction of the budget */
};

struct span {
    uint64_t begin, end;
    bool is_whole;           /* it fits in a window */
    uint64_t window_offset;
    uint8_t *window;
    size_t window_size;
};

struct object_source {
    struct parquet_source source;
    struct parquet_env *env;
    struct object_store *store;
    const char *key;
    const struct object_info *info;
    struct span *spans; /* sorted by `begin` */
    size_t span_count, span_capacity;
    size_t window_max;
};

static sdb_status fetch_range(const struct object_source *s, uint64_t offset, void *to, size_t size)
{
    const struct object_cancel cancel = {s->env->check, s->env->context};
    struct object_read read = {.offset = offset, .size = size, .memory = to};
    const sdb_status status = sdb__object_read_exactly(s->store, s->key, s->info, &read, &cancel);

    return status == SDB_BUSY ? SDB_IO : status; /* to SQL, SDB_BUSY means a lock */
}

/* Moves the window so that it holds [offset, end), and keeps the bytes that it already has. */
static sdb_status slide(struct object_source *s, struct span *span, uint64_t offset, uint64_t end)
{
    const uint64_t old_end = span->window_offset + span->window_size;
    size_t kept;
    uint8_t *window;
    sdb_status status;

    if (span->is_whole) offset = span->begin;
    if (end - offset < s->window_max)
        end = span->end - offset < s->window_max ? span->end : offset + s->window_max;
    kept = offset >= span->window_offset && offset < old_end ? (size_t)(old_end - offset) : 0;
    window = sdb__mem_alloc(&s->env->allocator, (size_t)(end - offset));
    if (!window) return SDB_NOMEM;
    if (kept) memcpy(window, span->window + (offset - span->window_offset), kept);
    sdb__mem_free(&s->env->allocator, span->window);
    status = fetch_range(s, offset + kept, window + kept, (size_t)(end - offset) - kept);
    span->window = window;
    span->window_offset = offset;
    span->window_size = status == SDB_OK ? (size_t)(end - offset) : 0;
    return status;
}

/* Returns the last span that begins at or before `offset`, or NULL. */
static struct span *find_span(const struct object_source *s, uint64_t offset)
{
    size_t low = 0, high = s->span_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (s->spans[middle].begin <= offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low ? &s->spans[low - 1] : NULL;
}

static sdb_status read_object(struct parquet_source *source, uint64_t offset, void *to, size_t size)
{
    struct object_source *s = (struct object_source *)source;
    struct span *span = find_span(s, offset);

    if (!size) return SDB_OK;
    if (!span || offset + size > span->end) return fetch_range(s, offset, to, size);
    if (offset < span->window_offset || offset + size > span->window_offset + span->window_size)
        TRY(slide(s, span, offset, offset + size));
    memcpy(to, span->window + (offset - span->window_offset), size);
    return SDB_OK;
}

static void drop_spans(struct object_source *s)
{
    while (s->span_count) sdb__mem_free(&s->env->allocator, s->spans[--s->span_count].window);
}

static int compare_ranges(const void *a, const void *b)
{
    const struct parquet_range *x = a, *y = b;

    return (x->offset > y->offset) - (x->offset < y->offset);
}

static sdb_status expect_ranges(struct parquet_source *source, struct parquet_range *ranges,
                                size_t count)
{
    struct object_source *s = (struct object_source *)source;
    const uint64_t share = s->env->memory_max / BUDGET_SHARE / (count ? count : 1);

    drop_spans(s);
    TRY(sdb__mem_reserve(&s->env->allocator, (void *)&s->spans, &s->span_capacity, count,
                         sizeof *s->spans));
    s->window_max = share < WINDOW_MIN ? WINDOW_MIN : share > WINDOW_MAX ? WINDOW_MAX : share;
    if (count) qsort(ranges, count, sizeof *ranges, compare_ranges);
    for (size_t i = 0; i < count && ranges[i].offset < source->size; i++) {
        const uint64_t begin = ranges[i].offset, room = source->size - begin;
        const uint64_t size = ranges[i].size < room ? ranges[i].size + HEADER_SLACK : room;
        const uint64_t end = begin + (size < room ? size : room);
        struct span *last = s->span_count ? &s->spans[s->span_count - 1] : NULL;

        if (s->span_count && last->is_whole && begin <= last->end + GAP_MAX &&
            end - last->begin <= s->window_max)
            last->end = end > last->end ? end : last->end;
        else
            s->spans[s->span_count++] = (struct span){.begin = begin, .end = end,
                                                      .is_whole = end - begin <= s->window_max};
    }
    return SDB_OK;
}

static void close_object(struct parquet_source *source)
{
    struct object_source *s = (struct object_source *)source;

    drop_spans(s);
    sdb__mem_free(&s->env->allocator, s->spans);
    sdb__mem_free(&s->env->allocator, s);
}

sdb_status sdb__parquet_object_open(struct parquet_env *env, struct object_store *store,
                                    const char *key, const struct object_info *info,
                                    struct parquet_source **out)
{
    struct object_source *s = sdb__mem_alloc(&env->allocator, sizeof *s);
    struct parquet_range tail = {info->size > TAIL_SIZE ? info->size - TAIL_SIZE : 0, TAIL_SIZE};

    if (!s) return SDB_NOMEM;
    *s = (struct object_source){
        .source = {.read = read_object, .expect = expect_ranges, .close = close_object,
                   .size = info->size},
        .env = env, .store = store, .key = key, .info = info};
    if (expect_ranges(&s->source, &tail, 1) != SDB_OK) {
        close_object(&s->source);
        return SDB_NOMEM;
    }
    *out = &s->source;
    return SDB_OK;
}
