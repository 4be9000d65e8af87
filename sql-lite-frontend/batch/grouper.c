/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grouper.c: the first phase, in which threads aggregate or partition their rows.
 *
 * A row's rank is twice its morsel, plus 1 if it is partitioned: of one group and morsel, the rows
 * in a thread's table always come before those in its partitions.
 */
#include "sql-lite-frontend/batch/execution.h"
#include "sql-lite-frontend/batch/grouper_state.h"
#include "sql-lite-frontend/exec/spool.h"

enum {
    SLACK_BYTES = 32 << 20,       /* beyond the budget, for buffers of fixed size */
    SHARE_MIN = 256 << 10,
    SMALL_TABLE_BYTES = 1 << 19,  /* a thread's table may always have this size */
    LARGE_TABLE_BYTES = 4 << 20,  /* if it is likely to exceed this, partitioning is faster */
    JUDGED_ROWS = 4 * VECTOR_ROWS,
    POSITION_BITS = 36,           /* for the rows of one morsel */
    CACHE_ENTRIES_MAX = 1 << 21
};

/* Later than all rows of channel 0, so that a group keeps the values of those. */
#define SOURCE_MORSEL (UINT64_C(1) << 40)

sdb_status sdb__grouper_status(struct grouper *g, sdb_status status)
{
    return status == SDB_NOMEM ? sdb__vector_memory_failure(&g->run_copy, &g->pool) : status;
}

static sdb_status init_grouper(struct grouper *g, struct run *run, const struct group_plan *plan,
                               uint64_t left, uint64_t budget)
{
    g->plan = plan;
    g->run = run;
    g->run_copy = *run;
    run_forget_caches(&g->run_copy);
    g->budget = budget;
    g->can_combine = true;
    sdb__memory_pool_init(&g->pool, run->allocator,
                          left < UINT64_MAX - SLACK_BYTES ? left + SLACK_BYTES : left);
    g->pool.spares = &run->sql->spares;
    for (unsigned i = 0; i < plan->input_count; i++)
        g->can_combine &= plan->inputs[i].accumulator.kind->combine != NULL;
    if (sdb__run_has_file(run))
        TRY(sdb__spill_file_new(run->sql->databases[DATABASE_MAIN].db, run->sql->options.file_bytes,
                                &g->file));
    g->sources = sdb__mem_zalloc(&g->pool.allocator, plan->channel_count, sizeof(struct grouper *));
    if (!g->sources) return SDB_NOMEM;
    for (unsigned i = 0; i < plan->channel_count; i++) {
        if (g->max_width < plan->channels[i].width) g->max_width = plan->channels[i].width;
        if (!plan->channels[i].source) continue;
        g->sources[i] = sdb__mem_zalloc(run->allocator, 1, sizeof *g);
        if (!g->sources[i]) return SDB_NOMEM;
        g->sources[i]->is_serial = g->is_serial;
        g->sources[i]->keeps_table = g->keeps_table;
        TRY(init_grouper(g->sources[i], run, plan->channels[i].source, left, budget));
    }
    return SDB_OK;
}

sdb_status sdb__grouper_new(struct run *run, const struct group_plan *plan, uint64_t left,
                            struct grouper **out)
{
    struct grouper *g = sdb__mem_zalloc(run->allocator, 1, sizeof *g);
    unsigned channels = plan->channel_count;
    sdb_status status;

    if (!g) return SDB_NOMEM;
    assert(channels > 0);
    for (unsigned i = 0; i < plan->channel_count; i++) channels += plan->channels[i].source != NULL;
    g->is_serial = plan->is_serial;
    g->keeps_table = plan->keeps_table && !sdb__run_has_file(run);
    status = init_grouper(g, run, plan, left, left / 4 * 3 / channels);
    if (status == SDB_OK)
        *out = g;
    else
        sdb__grouper_free(g);
    return status;
}

void sdb__grouper_free(struct grouper *g)
{
    if (!g) return;
    assert(!g->open_readers);
    for (unsigned i = 0; g->sources && i < g->plan->channel_count; i++)
        sdb__grouper_free(g->sources[i]);
    for (unsigned i = 0; i < STREAM_SEATS_MAX; i++)
        if (g->seats[i]) run_free_caches(&g->seats[i]->updater.own_run);
    sdb__spill_file_free(g->file);
    sdb__memory_pool_done(&g->pool);
    g->run->memory -= g->counted;
    sdb__mem_free(g->run->allocator, g);
}

/* ---- adding rows -------------------------------------------------------------------------- */

/* The memory of one seat and channel: a quarter for its table, and five eighths for partitions. */
static uint64_t seat_share(struct grouper *g)
{
    const uint64_t share = g->budget / atomic_load_explicit(&g->seat_count, memory_order_relaxed);

    return share > SHARE_MIN ? share : SHARE_MIN;
}

static sdb_status new_seat(struct grouper *g, unsigned number)
{
    const sdb_allocator *a = &g->pool.allocator;
    struct group_seat *seat = sdb__mem_alloc(a, sizeof *seat);
    uint64_t entries;

    if (!seat) return SDB_NOMEM;
    memset(seat, 0, offsetof(struct group_seat, updater));
    atomic_fetch_add_explicit(&g->seat_count, 1, memory_order_relaxed);
    seat->columns.vectors = sdb__mem_zalloc(a, g->max_width + 1, sizeof(struct vector));
    seat->columns.is_read = sdb__mem_alloc(a, g->max_width + 1);
    seat->partitions = sdb__mem_zalloc(a, g->plan->channel_count, sizeof(struct row_partitions *));
    if (!seat->columns.vectors || !seat->columns.is_read || !seat->partitions) return SDB_NOMEM;
    TRY(sdb__updater_init(&seat->updater, g));
    entries = seat_share(g) / 16 / sizeof(uint32_t);
    seat->updater.table.cache.max_entries =
        entries < CACHE_ENTRIES_MAX ? entries : CACHE_ENTRIES_MAX;
    seat->skips_table = !g->can_combine && !g->is_serial;
    g->seats[number] = seat;
    return SDB_OK;
}

static void number_rows(struct group_seat *seat, const struct group_batch *batch, unsigned column)
{
    const struct selection s = batch->selection;
    const uint64_t first = batch->morsel << POSITION_BITS;

    if (seat->position < first) seat->position = first;
    for (unsigned i = 0; i < s.count; i++)
        seat->positions[s.rows[i]] = (int64_t)(seat->position + i);
    seat->position += s.count;
    seat->columns.vectors[column] = (struct vector){.type = VECTOR_INT, .ints = seat->positions};
    seat->columns.is_read[column] = true;
}

struct source_rows {
    struct group_columns *columns;
    const unsigned *map;
};

static sdb_status read_source_column(const void *context, unsigned column, struct vector *out)
{
    const struct source_rows *rows = context;

    TRY(need_column(rows->columns, rows->map[column]));
    *out = rows->columns->vectors[rows->map[column]];
    return SDB_OK;
}

static sdb_status feed_source(struct grouper *g, struct group_seat *seat, unsigned number)
{
    const struct group_channel *channel = &g->plan->channels[number];
    const struct source_rows rows = {&seat->columns, channel->source_columns};
    const unsigned last_key = rows.map[channel->source->layout.key_count - 1];
    struct group_batch batch = *seat->columns.batch;

    if (channel->source_filter != NO_COLUMN) {
        TRY(need_column(&seat->columns, (unsigned)channel->source_filter));
        sdb__vector_filter_truth(&seat->columns.vectors[channel->source_filter], true,
                                 &batch.selection, seat->hits);
    }
    TRY(need_column(&seat->columns, last_key));
    batch.selection =
        sdb__vector_drop_nulls(&seat->columns.vectors[last_key], batch.selection, seat->hits);
    batch.read = read_source_column;
    batch.context = &rows;
    return sdb__grouper_add(g->sources[number], &batch);
}

static sdb_status partition_rows(struct grouper *g, struct group_seat *seat, unsigned channel,
                                 struct group_rows rows)
{
    const unsigned width = g->plan->channels[channel].width;
    struct row_partitions **partitions = &seat->partitions[channel];

    for (unsigned i = 0; i < width; i++) TRY(need_column(&seat->columns, i));
    if (!*partitions)
        *partitions =
            sdb__row_partitions_new(&g->pool.allocator, width, seat_share(g) / 8 * 5, g->file);
    if (!*partitions) return SDB_NOMEM;
    if (seat->skips_table) TRY(sdb__group_table_hash(&seat->updater.table, &rows));
    seat->partitioned_rows += rows.selection.count;
    return sdb__row_partitions_add(*partitions, rows.vectors, rows.selection,
                                   seat->updater.table.hashes, rows.rank + 1);
}

/*
 * If a share h of the recent rows found their group, about 1/h times as many groups are to come.
 * A frozen table is worth probing only while it has the groups of many rows.
 */
static void judge_table(struct grouper *g, struct group_seat *seat, unsigned rows, unsigned hits)
{
    struct group_table *table = &seat->updater.table;
    const uint64_t bytes = group_table_bytes(table), limit = seat_share(g) / 4;

    if (!table->layout.key_count || seat->defers_sets || g->keeps_table) return;
    /* A group in the table must get all its rows, unless states can be combined. */
    if (!g->can_combine) {
        table->is_frozen |= g->file && bytes > limit;
        return;
    }
    seat->recent_rows += rows;
    seat->recent_hits += hits;
    if (bytes > limit) {
        seat->skips_table = table->is_ordered || bytes > limit / 2 * 3;
        table->is_frozen = true;
    }
    if (seat->recent_rows < JUDGED_ROWS) return;
    if (!table->is_ordered && !table->used_cache && bytes > SMALL_TABLE_BYTES &&
        bytes * seat->recent_rows > LARGE_TABLE_BYTES * seat->recent_hits)
        table->is_frozen = true;
    if (table->is_frozen && seat->recent_hits < seat->recent_rows / 4) seat->skips_table = true;
    seat->recent_rows = seat->recent_hits = 0;
}

static sdb_status add_to_table(struct grouper *g, struct group_seat *seat, unsigned channel,
                               struct group_rows rows)
{
    struct group_updater *u = &seat->updater;
    const struct selection all = rows.selection;
    const uint32_t known = u->table.count;
    unsigned misses = 0;

    TRY(sdb__updater_find(u, channel, &seat->columns, rows));
    if (u->table.is_frozen) {
        for (unsigned i = 0; i < all.count; i++) {
            seat->hits[i - misses] = seat->misses[misses] = all.rows[i];
            misses += u->numbers[all.rows[i]] == GROUP_ABSENT;
        }
        rows.selection = (struct selection){seat->misses, misses};
        if (misses) TRY(partition_rows(g, seat, channel, rows));
        rows.selection = (struct selection){seat->hits, all.count - misses};
    }
    if (rows.selection.count) TRY(sdb__updater_add(u, g->plan, channel, &seat->columns, &rows));
    judge_table(g, seat, all.count, rows.selection.count - (u->table.count - known));
    return SDB_OK;
}

static sdb_status add_group_batch(struct grouper *g, const struct group_batch *batch)
{
    const struct group_plan *plan = g->plan;
    struct group_rows rows = {.selection = batch->selection, .rank = 2 * batch->morsel,
                              .surrogates = batch->surrogates};
    struct group_seat *seat;

    if (!g->seats[batch->seat]) TRY(new_seat(g, batch->seat));
    seat = g->seats[batch->seat];
    assert(batch->morsel >= seat->morsel);
    seat->morsel = batch->morsel;
    seat->columns.batch = batch;
    memset(seat->columns.is_read, 0, g->max_width);
    rows.vectors = seat->columns.vectors;
    if (!batch->channel && plan->position_column != NO_COLUMN)
        number_rows(seat, batch, (unsigned)plan->position_column);
    for (unsigned i = 1; !batch->channel && i < plan->channel_count; i++)
        if (g->sources[i]) TRY(feed_source(g, seat, i));
    return seat->skips_table ? partition_rows(g, seat, batch->channel, rows)
                             : add_to_table(g, seat, batch->channel, rows);
}

sdb_status sdb__grouper_add(struct grouper *g, const struct group_batch *batch)
{
    return batch->selection.count ? sdb__grouper_status(g, add_group_batch(g, batch)) : SDB_OK;
}

/* Whether the table would fit after one more batch, even if no derived set had fewer groups. */
static bool has_room_for_sets(struct grouper *g, const struct group_seat *seat, uint64_t text_bytes)
{
    const struct group_table *table = &seat->updater.table;

    return group_table_bytes(table) + VECTOR_ROWS * table->record_size + text_bytes <
           seat_share(g) / 2 / g->plan->set_count;
}

sdb_status sdb__grouper_begin_sets(struct grouper *g, unsigned seat_number, uint64_t text_bytes,
                                   bool *out_derives)
{
    struct group_seat *seat = g->seats[seat_number];

    if (!seat) {
        TRY(sdb__grouper_status(g, new_seat(g, seat_number)));
        seat = g->seats[seat_number];
        seat->defers_sets = g->plan->set_parents && has_room_for_sets(g, seat, text_bytes);
    } else if (seat->defers_sets && !has_room_for_sets(g, seat, text_bytes)) {
        TRY(sdb__grouper_status(g, sdb__derive_grouping_sets(g, seat)));
    }
    *out_derives = seat->defers_sets;
    return SDB_OK;
}

/* ---- streams ------------------------------------------------------------------------------ */

struct channel_sink {
    struct grouper *grouper;
    unsigned channel;
    uint64_t first_morsel;
};

static sdb_status read_stream_column(const void *batch, unsigned column, struct vector *out)
{
    return stream_read(batch, column, out);
}

static sdb_status take_stream_batch(void *context, struct stream_batch *batch)
{
    const struct channel_sink *sink = context;

    return sdb__grouper_add(
        sink->grouper, &(struct group_batch){batch->seat, sink->channel,
                                             sink->first_morsel + batch->morsel, batch->selection,
                                             read_stream_column, batch, NULL});
}

sdb_status sdb__grouper_drain(struct grouper *g, const struct vector_stream *stream,
                              unsigned channel, uint64_t first_morsel)
{
    struct channel_sink sink = {g, channel, first_morsel};

    return sdb__stream_drain(g->run, stream,
                             &(struct stream_sink){.context = &sink, .take = take_stream_batch,
                                                   .width = g->plan->channels[channel].width});
}

struct empty_total {
    unsigned set_column;
    int64_t set;
};

static sdb_status read_empty_total(const void *context, unsigned column, struct vector *out)
{
    static const uint8_t is_null = 1;
    const struct empty_total *total = context;

    *out = (struct vector){.type = VECTOR_INT, .ints = &total->set,
                           .nulls = column == total->set_column ? NULL : &is_null};
    return SDB_OK;
}

/* A grouping set without keys has a group even if there are no rows. */
static sdb_status add_empty_totals(struct grouper *g)
{
    const struct group_plan *plan = g->plan;
    struct empty_total total = {plan->layout.key_count - 1, 0};

    for (; total.set < plan->set_count; total.set++)
        if (!memchr(&plan->sets[total.set * total.set_column], true, total.set_column))
            TRY(add_group_batch(g, &(struct group_batch){.channel = plan->channel_count - 1,
                                                         .selection = {sdb__vector_all, 1},
                                                         read_empty_total, &total}));
    return SDB_OK;
}

static sdb_status finish_grouper(struct grouper *g, struct vector_stream *out)
{
    if (g->plan->set_count && !g->seat_count) TRY(add_empty_totals(g));
    for (unsigned i = 0; i < STREAM_SEATS_MAX; i++)
        if (g->seats[i] && g->seats[i]->defers_sets) TRY(sdb__derive_grouping_sets(g, g->seats[i]));
    for (unsigned i = 1; i < g->plan->channel_count; i++) {
        struct vector_stream stream;

        if (!g->sources[i]) continue;
        TRY(sdb__grouper_finish(g->sources[i], &stream));
        TRY(sdb__grouper_drain(g, &stream, i, i * SOURCE_MORSEL));
        sdb__grouper_free(g->sources[i]);
        g->sources[i] = NULL;
    }
    for (unsigned i = 0; i < STREAM_SEATS_MAX; i++)
        for (unsigned channel = 0; g->seats[i] && channel < g->plan->channel_count; channel++)
            if (g->seats[i]->partitions[channel])
                TRY(sdb__row_partitions_finish(g->seats[i]->partitions[channel]));
    TRY(sdb__grouper_stream(g, out));
    /* The readers' tables take up to an eighth of the budget. */
    g->counted = g->pool.used_bytes +
                 (g->pool.used_bytes < g->budget / 8 ? g->pool.used_bytes : g->budget / 8);
    /* Buffers of fixed size may exceed a small budget, but must not starve the other operators. */
    if (g->counted > g->budget) g->counted = g->budget;
    g->run->memory += g->counted;
    return SDB_OK;
}

sdb_status sdb__grouper_finish(struct grouper *g, struct vector_stream *out)
{
    return sdb__grouper_status(g, finish_grouper(g, out));
}
