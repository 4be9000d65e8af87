/* SPDX-License-Identifier: Apache-2.0 */
/* vector_sorter.c: collects the rows of a stream, and sorts them in memory. */
#include "sql-lite-frontend/batch/vector_sorter.h"

#include "index/kv/core/cache_size.h"
#include "index/kv/extras/spill_file.h"
#include "sql-lite-frontend/batch/execution.h"
#include "sql-lite-frontend/batch/grouper.h"
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/schema/connection.h"

enum {
    SORT_ROW_BYTES = 18,   /* what the radix sort needs for a row */
    SORT_ENTRY_BYTES = 22, /* and for ranking a dictionary entry */
    SEAT_BYTES_MIN = 256 << 10,
    SORTER_SLACK_BYTES = 32 << 20, /* beyond the budget, for buffers and for rows that are large */
    SORTER_FIXED_BYTES = 64 << 10, /* for the smallest buffers, which are not counted */
    TOP_SPARE_ROWS = 512
};

void sdb__sorted_rows_done(struct sorted_rows *sorted)
{
    if (sorted->table.allocator) {
        sdb__mem_free(sorted->table.allocator, sorted->rows);
        sdb__mem_free(sorted->table.allocator, sorted->breaks);
    }
    sdb__row_table_done(&sorted->table);
    *sorted = (struct sorted_rows){.count = 0};
}

sdb_status sdb__sort_buffers(const struct vector_sorter *sorter, struct row_buffer *const *buffers,
                             unsigned count, bool is_numbered, sdb_workers *threads,
                             struct sorted_rows *out)
{
    struct sort_order order = sorter->plan->order;

    *out = (struct sorted_rows){.count = 0};
    order.count += is_numbered;
    TRY(sdb__row_table_make(buffers, count, is_numbered, threads, &out->table));
    if (sorter->plan->has_partitions &&
        !(out->breaks = sdb__mem_alloc(out->table.allocator, (size_t)out->table.rows + 1)))
        return SDB_NOMEM;
    TRY(sdb__table_sort(&out->table, &order, threads, out->breaks, &out->rows));
    out->count = sorter->most && sorter->most < out->table.rows ? (uint32_t)sorter->most
                                                                : out->table.rows;
    return SDB_OK;
}

sdb_status sdb__sorted_key(const struct sort_plan *plan, const struct sorted_rows *sorted,
                           uint32_t position, struct arena *texts, struct value *key)
{
    uint8_t text[VECTOR_TEXT_MAX];

    for (unsigned i = 0; i <= plan->order.count; i++) {
        key[i] = sdb__vector_get(&sorted->table.columns[plan->order.terms[i].column].vector,
                                 sorted->rows[position], text);
        TRY(sdb__value_keep(texts, &key[i]));
    }
    return SDB_OK;
}

void sdb__sorted_gather(const struct sorted_rows *sorted, uint32_t first, unsigned count,
                        struct vector_buffer *buffers, struct vector *out)
{
    for (unsigned i = 0; i < sorted->table.width; i++) {
        const struct row_column *column = &sorted->table.columns[i];

        sdb__row_table_gather(column, sorted->rows + first,
                              (struct selection){sdb__vector_all, count}, &buffers[i], &out[i]);
    }
}

sdb_status sdb__sorted_append(const struct sorted_rows *sorted, uint32_t first, uint32_t end,
                              struct sorter_seat *seat)
{
    const sdb_allocator *a = seat->arena.allocator;
    const unsigned width = seat->buffer.width;
    struct vector_buffer *buffers = sdb__mem_alloc(a, (width + 1) * sizeof *buffers);
    sdb_status status = buffers ? SDB_OK : SDB_NOMEM;

    for (; first < end && status == SDB_OK; first += VECTOR_ROWS) {
        const uint32_t count = end - first < VECTOR_ROWS ? end - first : VECTOR_ROWS;

        sdb__sorted_gather(sorted, first, count, buffers, seat->vectors);
        status = sdb__row_buffer_append(&seat->buffer, seat->vectors,
                                        (struct selection){sdb__vector_all, count}, 0,
                                        seat->vectors[width].ints);
    }
    sdb__mem_free(a, buffers);
    return status;
}

/* ---- collecting --------------------------------------------------------------------------- */

void sdb__vector_sorter_count(struct vector_sorter *sorter)
{
    uint64_t counted = sorter->pool.used_bytes;

    /* A sorter that can spill leaves half of the memory to the other operators. */
    if (sorter->file && counted > sorter->max_bytes / 5 * 4) counted = sorter->max_bytes / 5 * 4;
    counted = counted > SORTER_FIXED_BYTES ? counted - SORTER_FIXED_BYTES : 0;
    sorter->run->memory += counted - sorter->counted;
    sorter->counted = counted;
}

/* The most that a buffer's rows take while they become a table, are sorted, and are used. */
static uint64_t peak_bytes(const struct vector_sorter *sorter, const struct row_buffer *b)
{
    const uint64_t extra = sorter->plan->extra_row_bytes;
    const uint64_t work = b->rows * (extra > SORT_ROW_BYTES - 5 ? extra + 5 : SORT_ROW_BYTES) +
                          b->entries * SORT_ENTRY_BYTES;

    return b->texts.bytes + b->arrays.bytes + b->rows * sizeof(int64_t) +
           (work > b->arrays.bytes ? work : b->arrays.bytes);
}

static sdb_status begin_seats(void *context, unsigned count)
{
    struct vector_sorter *sorter = context;
    const sdb_allocator *a = &sorter->pool.allocator;
    const unsigned width = sorter->plan->width;

    for (; sorter->seat_count < count; sorter->seat_count++) {
        struct sorter_seat *seat = sdb__mem_zalloc(a, 1, sizeof *seat);

        if (!seat) return SDB_NOMEM;
        sorter->seats[sorter->seat_count] = seat;
        sdb__row_buffer_init(&seat->buffer, a, width);
        seat->arena.allocator = seat->threshold_texts.allocator = a;
        seat->vectors = sdb__mem_zalloc(a, width + 1, sizeof *seat->vectors);
        seat->is_read = sdb__mem_zalloc(a, width + 1, sizeof *seat->is_read);
        if (!seat->vectors || !seat->is_read) return SDB_NOMEM;
    }
    return SDB_OK;
}

static bool is_seat_full(const struct vector_sorter *sorter, const struct row_buffer *buffer)
{
    const uint64_t bytes = peak_bytes(sorter, buffer);

    return (bytes > SEAT_BYTES_MIN && bytes > sorter->max_bytes / sorter->seat_count) ||
           buffer->rows + VECTOR_ROWS > ROW_TABLE_ROWS_MAX / sorter->seat_count;
}

static sdb_status take_batch(void *context, struct stream_batch *batch)
{
    struct vector_sorter *sorter = context;
    struct sorter_seat *seat = sorter->seats[batch->seat];
    const uint64_t first = batch->morsel << SEQUENCE_ROW_BITS | seat->rows_read;
    const unsigned width = sorter->plan->width;

    seat->rows_read += batch->selection.count;
    memset(seat->is_read, 0, width * sizeof *seat->is_read);
    if (sorter->most) TRY(sdb__top_narrow(sorter, batch, first));
    if (!batch->selection.count) return SDB_OK;
    for (unsigned i = 0; i < width; i++)
        if (!seat->is_read[i]) TRY(stream_read(batch, i, &seat->vectors[i]));
    TRY(sdb__row_buffer_append(&seat->buffer, seat->vectors, batch->selection, first, NULL));
    if (sorter->most && seat->buffer.rows >= sorter->most &&
        (seat->threshold ? seat->buffer.rows - sorter->most >= sorter->most + TOP_SPARE_ROWS
                         : seat->rows_read >= ROWS))
        TRY(sdb__top_compact(sorter, batch->seat));
    if (sorter->file && is_seat_full(sorter, &seat->buffer))
        TRY(sdb__sorter_write_run(sorter, batch->seat));
    if (sorter->seat_count == 1) sdb__vector_sorter_count(sorter); /* row operators may need it */
    return SDB_OK;
}

static uint64_t memory_left(const struct vector_sorter *sorter)
{
    const struct run *run = sorter->run;
    const uint64_t others = run->memory - sorter->counted;

    return others < run->memory_most ? run->memory_most - others : 0;
}

uint64_t sdb__sorter_spill_bytes(const struct vector_sorter *sorter, uint64_t usual)
{
    const struct sdb_sql *sql = sorter->run->sql;
    const struct database *d = &sql->databases[DATABASE_MAIN];

    /* Window functions become much slower once a partition no longer fits. */
    if (sorter->plan->has_partitions || sql->options.file_bytes / 2 < usual) return usual;
    return sdb__cache_spill_bytes(d->db, d->cache_bytes, usual);
}

static sdb_status collect_rows(struct vector_sorter *sorter, const struct vector_stream *input,
                               uint64_t left)
{
    const struct sdb_sql *sql = sorter->run->sql;
    const struct sort_plan *plan = sorter->plan;
    struct stream_sink sink = {sorter, plan->width, take_batch, begin_seats, NULL, NULL};
    uint64_t *morsels = NULL;

    if (input->info.morsel_count >> (63 - SEQUENCE_ROW_BITS))
        return FAIL(SDB_LIMIT, "a sort cannot read more than 2^%d morsels", 63 - SEQUENCE_ROW_BITS);
    sorter->input = input;
    sorter->max_bytes = left / 8 * 5;
    sorter->pool.max_bytes = left;
    if (sdb__run_has_file(sorter->run)) {
        TRY(sdb__spill_file_new(sql->databases[DATABASE_MAIN].db, sql->options.file_bytes,
                                &sorter->file));
        sorter->max_bytes = sdb__sorter_spill_bytes(sorter, sorter->max_bytes);
        if (left < UINT64_MAX - SORTER_SLACK_BYTES) sorter->pool.max_bytes += SORTER_SLACK_BYTES;
    } else if (left < UINT64_MAX - SEAT_BYTES_MIN) {
        sorter->pool.max_bytes += sorter->most ? SEAT_BYTES_MIN : SORTER_FIXED_BYTES;
    }
    if (sorter->most && plan->order.count && input->source->bounds) {
        TRY(sdb__top_order_morsels(sorter, &morsels));
        sink.morsels = morsels;
        sink.skips = sdb__top_skips;
    }
    return sdb__stream_drain(sorter->run, input, &sink);
}

static sdb_status write_last_run(void *context, size_t seat, unsigned thread)
{
    (void)thread;
    return sdb__sorter_write_run(context, (unsigned)seat);
}

static sdb_status sort_collected(struct vector_sorter *sorter)
{
    struct row_buffer *buffers[STREAM_SEATS_MAX];
    sdb_fan fan = SDB_FAN_INIT;
    uint64_t buffered = 0;
    bool has_runs = false;

    for (unsigned i = 0; i < sorter->seat_count; i++) {
        buffers[i] = &sorter->seats[i]->buffer;
        buffered += buffers[i]->rows;
        sorter->rows += sorter->seats[i]->rows_read;
        has_runs |= sorter->seats[i]->runs != NULL;
    }
    TRY(run_check(sorter->run));
    TRY(sdb__stream_threads(sorter->run, has_runs ? sorter->rows : buffered, &sorter->threads));
    if (!has_runs)
        return sdb__sort_buffers(sorter, buffers, sorter->seat_count, sorter->most != 0,
                                 sorter->threads, &sorter->slice);
    fan.count = sorter->seat_count;
    fan.part = write_last_run;
    fan.context = sorter;
    TRY(sdb_fan_run(sorter->threads, &fan));
    return sdb__sorter_plan_slices(sorter);
}

sdb_status sdb__vector_sorter_load(struct vector_sorter *sorter, const struct sort_plan *plan,
                                   struct op *child, uint64_t most, struct few_rows *few,
                                   struct arena *arena)
{
    struct run *run = child->eval.run;
    struct vector_stream input;
    sdb_status status = sdb__open_stream(child, &input);
    const uint64_t left = run_memory_left(run);

    if (status == SDB_OK && few) {
        status = sdb__few_rows_read(few, &input, plan->width, arena);
        if (status == SDB_OK) {
            close_stream(child);
            if (run->measures && op_is_stream(child)) child->measures.rows += few->count;
            return SDB_END;
        }
        if (status == SDB_END) status = SDB_OK;
    }
    *sorter = (struct vector_sorter){.plan = plan, .run = run, .most = most};
    sdb__memory_pool_init(&sorter->pool, run->allocator, 0);
    sorter->pool.spares = &run->sql->spares;
    if (status == SDB_OK) status = collect_rows(sorter, &input, left);
    sorter->input = NULL;
    close_stream(child);
    if (status != SDB_OK) return status;
    if (!sorter->file && memory_left(sorter) > sorter->pool.max_bytes)
        sorter->pool.max_bytes = memory_left(sorter);
    status = sort_collected(sorter);
    if (sorter->run->measures && op_is_stream(child)) child->measures.rows += sorter->rows;
    return status;
}

void sdb__vector_sorter_done(struct vector_sorter *sorter)
{
    if (!sorter->run) return;
    sdb__spill_file_free(sorter->file);
    sorter->run->memory -= sorter->counted;
    sdb__memory_pool_done(&sorter->pool);
    sorter->run = NULL;
}
