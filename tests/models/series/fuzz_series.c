/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_series.c: any bytes as a chunk, a line of line protocol, a timestamp and a duration.
 *
 * A chunk that decodes must come back the same after it is encoded again, and a timestamp after it
 * is formatted. The first byte chooses the types of the chunk's metrics, and if it is a rollup.
 */
#include <stdlib.h>

#include "index/series/line_protocol.h"
#include "index/series/series_aliases.h"
#include "index/series/series_summary.h"
#include "sql-lite-frontend/types/typed_value.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { METRICS = 2 };

static void require(bool condition)
{
    if (!condition) abort();
}

static bool decode(struct buffer *bytes, const struct series_layout *layout,
                   struct series_rows *rows, struct series_form *forms)
{
    struct series_column_stats stats[ROLLUP_HEAD + ROLLUP_CELLS * METRICS];
    struct series_chunk chunk;
    sdb_status status = sdb__series_chunk_open(rows->allocator, bytes, &chunk);

    sdb__series_rows_reset(rows, layout_width(layout));
    if (status == SDB_OK) (void)sdb__series_chunk_stats(&chunk, layout, stats);
    if (status == SDB_OK) status = sdb__series_chunk_decode(&chunk, layout, rows, forms);
    require(status == SDB_OK || status == SDB_CORRUPT);
    return status == SDB_OK;
}

static void summarize(struct buffer *bytes, const struct series_layout *layout,
                      struct series_rows *rows)
{
    struct series_summary summaries[METRICS];
    struct series_bucket bucket = {.summaries = summaries};
    struct series_form forms[METRICS];

    require(decode(bytes, layout, rows, layout->is_rollup ? NULL : forms));
    sdb__bucket_reset(&bucket, layout, &(struct time_buckets){0}, 0);
    sdb__bucket_add_rows(&bucket, layout, rows, 0, rows->count, forms, NULL);
}

static bool is_same_cell(const struct series_rows *a, const struct series_rows *b, unsigned column,
                         size_t row)
{
    const union series_cell left = rows_cells(a, column)[row], right = rows_cells(b, column)[row];
    sdb_slice x, y;

    if (!rows_is_string(a, column)) return left.i == right.i;
    x = cell_string(&a->texts, left);
    y = cell_string(&b->texts, right);
    return x.size == y.size && memcmp(x.data, y.data, x.size) == 0;
}

static void try_chunk(const uint8_t *data, size_t size)
{
    const uint8_t kinds[METRICS] = {data[0] & 1, data[0] & 128 ? METRIC_STRING : data[0] >> 1 & 1};
    const struct series_layout layout = {kinds, NULL, METRICS, data[0] & 4,
                                         data[0] / 8 % DUPLICATES_COUNT, NULL};
    struct series_rows rows = {.allocator = &sdb__mem_default}, copy = rows, empty = rows;
    struct buffer bytes = {0};

    require(sdb__buffer_append(rows.allocator, &bytes, data + 1, size - 1) == SDB_OK);
    if (decode(&bytes, &layout, &rows, NULL)) {
        summarize(&bytes, &layout, &copy);
        require(sdb__series_rows_apply(&layout, &empty, &rows, 0, rows.count, &copy) == SDB_OK);
        require(sdb__series_chunk_encode(&layout, &rows, 0, rows.count, &bytes) == SDB_OK);
        require(decode(&bytes, &layout, &copy, NULL) && copy.count == rows.count);
        require(memcmp(rows.times, copy.times, rows.count * sizeof *rows.times) == 0);
        for (unsigned c = 0; c < rows.width; c++)
            for (size_t i = 0; i < rows.count; i++)
                require(is_same_cell(&rows, &copy, c, i));
    }
    sdb__series_rows_done(&rows);
    sdb__series_rows_done(&copy);
    sdb__buffer_done(rows.allocator, &bytes);
}

static void try_text(const uint8_t *data, size_t size)
{
    struct line line = {.allocator = &sdb__mem_default};
    int64_t time, again, first, last;
    struct time_buckets buckets;
    char text[TIME_TEXT_MAX];

    if (sdb__line_parse(&line, (sdb_slice){data, size}) == SDB_OK)
        for (size_t i = 0; i < line.count; i++)
            require(line.items[i].name.size &&
                    !memchr(line.items[i].name.data, 0, line.items[i].name.size));
    sdb__line_done(&line);
    if (sdb__time_parse(data, size, &time) == TIME_OK)
        require(sdb__time_parse(text, sdb__time_format(time, text), &again) == TIME_OK &&
                again == time);
    if (!sdb__time_parse_duration(data, size, &buckets)) return;
    sdb__time_bucket(&buckets, TIME_MIN, &first, &last);
    require(first <= TIME_MIN && last >= TIME_MIN);
    sdb__time_bucket(&buckets, TIME_MAX, &first, &last);
    require(first <= TIME_MAX && last >= TIME_MAX);
}

/* Every time that can be inserted is also a literal, with the same meaning. */
static void try_literal(const uint8_t *data, size_t size)
{
    struct value v = value_text(data, size);
    struct arena arena = {.allocator = &sdb__mem_default};
    const sdb_status status = sdb__time_literal_parse(&arena, true, &v);
    int64_t time, again;

    if (sdb__time_parse(data, size, &time) == TIME_OK)
        require(status == SDB_OK && sdb__time_parse(v.data, v.size, &again) == TIME_OK &&
                again == time);
    sdb__arena_done(&arena);
}

static void count_mark_entry(void *bytes, sdb_slice name, uint32_t spelling)
{
    *(size_t *)bytes += name.size + 1 + sizeof spelling;
}

static void try_mark(const uint8_t *data, size_t size)
{
    size_t used = 0;
    const sdb_status status =
        sdb__series_mark_parse((sdb_slice){data, size}, count_mark_entry, &used);

    require(status == SDB_OK ? used == size : used < size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    try_mark(data, size);
    if (size) try_chunk(data, size);
    try_text(data, size);
    try_literal(data, size);
    return 0;
}
