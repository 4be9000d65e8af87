/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_sort_spill.c: writes sorted runs to the database file, and reads them back in slices.
 *
 * The last key of each block stays in memory. Those keys, in order, are the possible ends of a
 * slice. A slice takes the blocks up to its end, and from each run the first rows of one more.
 */
#include <stdlib.h>

#include "engine/base/status.h"
#include "engine/batch/vector_block.h"
#include "index/kv/extras/spill_file.h"
#include "sql-lite-frontend/batch/vector_sorter.h"

enum { BLOCKS_PER_RUN_MIN = 64, BLOCK_BYTES_MIN = 4096, SLICE_BYTES_MIN = 256 << 10 };

/* ---- writing ------------------------------------------------------------------------------ */

size_t sdb__sorted_text_bytes(const struct sorted_rows *sorted, uint32_t position)
{
    size_t bytes = 0;

    for (unsigned i = 0; i < sorted->table.width; i++) {
        const struct row_column *column = &sorted->table.columns[i];
        const struct value *entry;

        if (!column->row_bytes) continue;
        entry = &column->dictionary.entries[column->vector.codes[sorted->rows[position]]];
        bytes += value_is_bytes(entry) ? entry->size : 0;
    }
    return bytes;
}

/* What a row of a block takes in a slice, apart from its text. */
static size_t slice_row_bytes(const struct vector_sorter *sorter, const struct row_table *table)
{
    size_t arrays = 0, work = 18 + sorter->plan->extra_row_bytes;

    for (unsigned i = 0; i < table->width; i++) {
        const bool has_words = vector_has_words(&table->columns[i].vector);

        arrays += has_words ? 10 : 20;
        work += has_words ? 0 : 8;
    }
    return arrays + (arrays > work ? arrays : work);
}

static sdb_status write_blocks(struct vector_sorter *sorter, struct sorter_seat *seat,
                               const struct sorted_rows *sorted, struct vector_buffer *buffers,
                               struct buffer *bytes)
{
    const size_t row_bytes = slice_row_bytes(sorter, &sorted->table);
    const size_t size =
        sizeof(struct run_block) + (sorter->plan->order.count + 1) * sizeof(struct value);
    uint64_t most = sorter->max_bytes / sorter->seat_count / BLOCKS_PER_RUN_MIN;
    struct run_block **link = &seat->runs->block;

    if (most < BLOCK_BYTES_MIN) most = BLOCK_BYTES_MIN;
    for (uint32_t first = 0, end = 0; first < sorted->count; first = end) {
        struct run_block *block = sdb__arena_alloc(&seat->arena, size);

        if (!block) return SDB_NOMEM;
        *block = (struct run_block){.sorter = sorter};
        while (end < sorted->count && end - first < VECTOR_ROWS && block->bytes < most)
            block->bytes += row_bytes + sdb__sorted_text_bytes(sorted, end++);
        sdb__sorted_gather(sorted, first, end - first, buffers, seat->vectors);
        bytes->size = 0;
        TRY(sdb__vector_block_write(&sorter->pool.allocator, bytes, seat->vectors,
                                    sorted->table.width,
                                    (struct selection){sdb__vector_all, end - first}));
        TRY(sdb__spill_file_write(sorter->file, bytes->data, bytes->size, &block->id));
        TRY(sdb__sorted_key(sorter->plan, sorted, end - 1, &seat->arena, block->last));
        *link = block;
        link = &block->next;
        seat->block_count++;
    }
    return SDB_OK;
}

sdb_status sdb__sorter_write_run(struct vector_sorter *sorter, unsigned number)
{
    const sdb_allocator *a = &sorter->pool.allocator;
    struct sorter_seat *seat = sorter->seats[number];
    struct row_buffer *buffer = &seat->buffer;
    struct vector_buffer *buffers;
    struct buffer bytes = {0};
    struct sorted_rows sorted;
    struct sorted_run *run;

    if (!buffer->rows) return SDB_OK;
    run = sdb__arena_alloc(&seat->arena, sizeof *run);
    buffers = sdb__mem_alloc(a, (buffer->width + 1) * sizeof *buffers);
    if (!run || !buffers) return SDB_NOMEM;
    *run = (struct sorted_run){.next = seat->runs};
    seat->runs = run;
    TRY(sdb__sort_buffers(sorter, &buffer, 1, true, NULL, &sorted));
    TRY(write_blocks(sorter, seat, &sorted, buffers, &bytes));
    run->first = run->block;
    sdb__sorted_rows_done(&sorted);
    sdb__buffer_done(a, &bytes);
    sdb__mem_free(a, buffers);
    return SDB_OK;
}

/* ---- slices ------------------------------------------------------------------------------- */

static int compare_last_keys(const struct run_block *a, const struct run_block *b)
{
    const struct sort_plan *plan = a->sorter->plan;
    int order = 0;

    for (unsigned i = 0; !order && i < a->sorter->cut_count; i++)
        order = sort_term_compare(&plan->order.terms[i], &a->last[i], &b->last[i]);
    return order;
}

static int compare_blocks(const void *a, const void *b)
{
    return compare_last_keys(*(const struct run_block *const *)a,
                             *(const struct run_block *const *)b);
}

/* Moves *at past the blocks whose last keys tie with its own, and returns their size. */
static uint64_t pass_ties(const struct run_block *const *blocks, size_t count, size_t *at)
{
    const struct run_block *first = blocks[*at];
    uint64_t bytes = 0;

    while (*at < count && !compare_last_keys(first, blocks[*at])) bytes += blocks[(*at)++]->bytes;
    return bytes;
}

static uint64_t largest_tie_bytes(const struct run_block *const *blocks, size_t count)
{
    uint64_t largest = 0;

    for (size_t at = 0; at < count;) {
        const uint64_t bytes = pass_ties(blocks, count, &at);

        if (bytes > largest) largest = bytes;
    }
    return largest;
}

/* Whether the rows that a window needs at once are too many for a slice of `target` bytes. */
static bool needs_pages(const struct vector_sorter *sorter, const struct run_block *const *blocks,
                        size_t count, uint64_t target)
{
    uint64_t bytes = 0;

    if (largest_tie_bytes(blocks, count) > target / 2 * 3) return true;
    for (size_t i = 0; i < count; i++) bytes += blocks[i]->bytes;
    return sorter->is_split && bytes / sorter->rows * sorter->plan->overlap_rows > target / 2;
}

sdb_status sdb__sorter_plan_slices(struct vector_sorter *sorter)
{
    const struct sort_plan *plan = sorter->plan;
    const struct run *run = sorter->run;
    const uint64_t others = run->memory - sorter->counted;
    const uint64_t left = others < run->memory_most ? run->memory_most - others : 0;
    const uint64_t share = sdb__sorter_spill_bytes(sorter, left / 3);
    const uint64_t target = share > SLICE_BYTES_MIN ? share : SLICE_BYTES_MIN;
    const struct run_block **blocks;
    uint64_t bytes = 0;
    size_t count = 0;

    sorter->max_bytes = left / 3; /* the operators that read the slices need the rest */
    for (unsigned i = 0; i < sorter->seat_count; i++) count += sorter->seats[i]->block_count;
    blocks = (const struct run_block **)sdb__mem_alloc(&sorter->pool.allocator,
                                                       count * sizeof(struct run_block *));
    if (!blocks) return SDB_NOMEM;
    count = 0;
    for (unsigned i = 0; i < sorter->seat_count; i++)
        for (const struct sorted_run *r = sorter->seats[i]->runs; r; r = r->next)
            for (const struct run_block *b = r->block; b; b = b->next) blocks[count++] = b;
    sorter->cut_count = plan->order.count + 1;
    qsort((void *)blocks, count, sizeof(struct run_block *), compare_blocks);
    if (plan->has_partitions) sorter->cut_count = plan->order.partition_count;
    sorter->is_split = plan->split_count && largest_tie_bytes(blocks, count) > target;
    if (sorter->is_split) sorter->cut_count = plan->split_count;
    sorter->needs_pages = plan->has_partitions && needs_pages(sorter, blocks, count, target);
    if (sorter->needs_pages) sorter->cut_count = plan->order.count + 1;
    sorter->slice_ends = blocks; /* the list of ends overwrites entries that have been passed */
    for (size_t first = 0, end = 0; first < count; first = end) {
        const uint64_t tied_bytes = pass_ties(blocks, count, &end);

        if (bytes && bytes + tied_bytes > target) {
            blocks[sorter->slice_count++] = blocks[first - 1];
            bytes = 0;
        }
        bytes += tied_bytes;
    }
    blocks[sorter->slice_count++] = blocks[count - 1];
    return SDB_OK;
}

/* The first row from `low` on that is after the end of a slice, or else `count`. */
static unsigned find_cut(const struct sort_plan *plan, const struct vector *vectors, unsigned low,
                         unsigned count, const struct run_block *end)
{
    uint8_t text[VECTOR_TEXT_MAX];

    while (low < count) {
        const unsigned middle = (low + count) / 2;
        int order = 0;

        for (unsigned i = 0; !order && i < end->sorter->cut_count; i++) {
            const struct sort_term *term = &plan->order.terms[i];
            const struct value value = sdb__vector_get(&vectors[term->column], middle, text);

            order = sort_term_compare(term, &value, &end->last[i]);
        }
        if (order > 0)
            count = middle;
        else
            low = middle + 1;
    }
    return low;
}

static sdb_status read_run(struct vector_sorter *sorter, struct sorter_seat *seat,
                           struct sorted_run *run, const struct run_block *end,
                           struct buffer *bytes)
{
    const unsigned width = sorter->plan->width;

    while (run->block) {
        unsigned count, cut;

        TRY(sdb__spill_file_read(sorter->file, run->block->id, &sorter->pool.allocator, bytes));
        (void)sdb__vector_block_read(bytes->data, width + 1, seat->vectors, &count);
        cut = compare_last_keys(run->block, end) <= 0
                  ? count
                  : find_cut(sorter->plan, seat->vectors, run->row, count, end);
        if (cut > run->row)
            TRY(sdb__row_buffer_append(
                &seat->buffer, seat->vectors,
                (struct selection){sdb__vector_all + run->row, cut - run->row}, 0,
                seat->vectors[width].ints));
        run->row = cut;
        if (cut < count) break;
        if (!sorter->keeps_blocks) sdb__spill_file_discard(sorter->file, run->block->id);
        run->block = run->block->next;
        run->row = 0;
    }
    return SDB_OK;
}

struct slice_reading {
    struct vector_sorter *sorter;
    const struct run_block *end;
};

static sdb_status read_runs_of_seat(void *context, size_t number, unsigned thread)
{
    const struct slice_reading *reading = context;
    struct sorter_seat *seat = reading->sorter->seats[number];
    struct buffer bytes = {0};

    (void)thread;
    for (struct sorted_run *run = seat->runs; run; run = run->next)
        TRY(read_run(reading->sorter, seat, run, reading->end, &bytes));
    sdb__buffer_done(&reading->sorter->pool.allocator, &bytes);
    return SDB_OK;
}

sdb_status sdb__sorter_read_slice(struct vector_sorter *sorter, size_t number)
{
    struct slice_reading reading = {sorter, sorter->slice_ends[number]};
    struct row_buffer *buffers[STREAM_SEATS_MAX];
    sdb_fan fan = SDB_FAN_INIT;

    assert(number < sorter->slice_count);
    sdb__sorted_rows_done(&sorter->slice);
    TRY(run_check(sorter->run));
    fan.count = sorter->seat_count;
    fan.part = read_runs_of_seat;
    fan.context = &reading;
    TRY(sdb_fan_run(sorter->threads, &fan));
    for (unsigned i = 0; i < sorter->seat_count; i++) buffers[i] = &sorter->seats[i]->buffer;
    return sdb__sort_buffers(sorter, buffers, sorter->seat_count, true, sorter->threads,
                             &sorter->slice);
}

void sdb__sorter_rewind(struct vector_sorter *sorter)
{
    assert(sorter->keeps_blocks);
    sorter->keeps_blocks = false;
    for (unsigned i = 0; i < sorter->seat_count; i++)
        for (struct sorted_run *run = sorter->seats[i]->runs; run; run = run->next)
            *run = (struct sorted_run){run->next, run->first, run->first, 0};
}
