/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_reader.c: the second phase of a grouper, which runs as its stream is read.
 *
 * If the threads' tables are the whole result, a morsel is a range of their records. Otherwise it
 * is a range of hashes, whose groups a reader builds in its own table. If that grows too large, the
 * reader halves the range, and reads the partition once for each part.
 */
#include "engine/base/mutant.h"
#include "sql-lite-frontend/batch/grouper_state.h"

enum {
    MORSEL_GROUPS = 16 * VECTOR_ROWS,
    UNPARTITIONED_GROUPS = 8 * VECTOR_ROWS, /* so many are merged as one morsel */
    READER_BYTES_MIN = 192 << 10,
    READER_CACHE_ENTRIES = 1 << 10
};

struct group_reader {
    struct grouper *grouper;
    struct group_reader *next_idle;
    struct group_columns columns;
    struct vector_buffer *buffers;
    struct partition_cursor cursors[STREAM_SEATS_MAX];
    struct arena texts;           /* of the batch */
    uint64_t next_hash, end_hash; /* the part of the morsel that is still to be built */
    uint64_t step;                /* so many hashes have fit into the table */
    const struct group_table *table;
    uint32_t at, end;             /* its records that are still to be returned */
    struct group_updater updater; /* what comes before it starts zeroed */
    struct group_record *groups[VECTOR_ROWS];
    struct value results[VECTOR_ROWS];
    const struct value *cells[VECTOR_ROWS];
    uint16_t rows[VECTOR_ROWS];
};

/* ---- building the groups of a range ------------------------------------------------------- */

static sdb_status check_reader(const struct group_reader *r)
{
    if (atomic_load_explicit(&r->grouper->run_copy.watch->interrupted, memory_order_relaxed))
        return FAIL(SDB_CANCELLED, "interrupted");
    return run_check(r->updater.run);
}

static sdb_status add_block(struct group_reader *r, const struct partition_cursor *cursor,
                            unsigned channel, struct hash_range range)
{
    const struct row_block *block = cursor->block;
    struct group_rows rows = {.selection = {sdb__vector_all, (unsigned)block->count},
                              .rank = block->rank, .hashes = block->hashes};

    if (range.last - range.first < UINT32_MAX >> PARTITION_BITS) {
        rows.selection = (struct selection){r->rows, 0};
        for (uint16_t row = 0; row < block->count; row++) {
            r->rows[rows.selection.count] = row;
            rows.selection.count += block->hashes[row] - range.first <= range.last - range.first;
        }
    }
    if (!rows.selection.count) return SDB_OK;
    sdb__partition_read(cursor, r->buffers, r->columns.vectors);
    TRY(sdb__updater_find(&r->updater, channel, &r->columns, rows));
    return sdb__updater_add(&r->updater, r->grouper->plan, channel, &r->columns, &rows);
}

static uint64_t reader_share(const struct grouper *g)
{
    const uint64_t share = g->budget / 8 / g->open_readers;

    return share > READER_BYTES_MIN ? share : READER_BYTES_MIN;
}

static bool is_too_large(const struct group_reader *r, struct hash_range range)
{
    return group_table_bytes(&r->updater.table) > reader_share(r->grouper) &&
           r->updater.table.count > 1 && range.first < range.last;
}

/* Adds the blocks of all seats in the order of their ranks. SDB_END: the table is too large. */
static sdb_status add_partition(struct group_reader *r, unsigned channel, struct hash_range range)
{
    const struct grouper *g = r->grouper;
    unsigned count = 0;

    for (unsigned i = 0; i < STREAM_SEATS_MAX; i++)
        if (g->seats[i] && g->seats[i]->partitions[channel])
            TRY(sdb__partition_first(&r->cursors[count++], g->seats[i]->partitions[channel],
                                     range.first >> (32 - PARTITION_BITS)));
    for (;;) {
        struct partition_cursor *first = NULL;

        for (struct partition_cursor *c = r->cursors; c < r->cursors + count; c++)
            if (c->block && (!first || c->block->rank < first->block->rank)) first = c;
        if (!first) return SDB_OK;
        TRY(check_reader(r));
        TRY(add_block(r, first, channel, range));
        if (is_too_large(r, range)) return SDB_END;
        TRY(sdb__partition_next(first));
    }
}

/* SDB_END: the table is too large. */
static sdb_status build_range(struct group_reader *r, struct hash_range range)
{
    const struct grouper *g = r->grouper;
    const struct group_combiner combiner = sdb__group_combiner(g->plan);
    struct group_table *table = &r->updater.table;

    sdb__group_table_reset(table);
    for (unsigned i = 0; i < g->plan->channel_count; i++) TRY(add_partition(r, i, range));
    for (unsigned i = 0; i < STREAM_SEATS_MAX; i++)
        if (g->seats[i] && g->seats[i]->updater.table.count)
            TRY(sdb__group_table_absorb(table, &g->seats[i]->updater.table, range, &combiner));
    return SDB_OK;
}

/* Without keys, the only group exists even without rows, and is in one partition of any number. */
static sdb_status build_only_group(struct group_reader *r)
{
    const struct group_rows row = {.selection = {sdb__vector_all, 1}};
    struct group_table *table = &r->updater.table;
    uint32_t hash, number;

    TRY(sdb__group_table_hash(table, &row));
    hash = table->hashes[0];
    r->next_hash = r->end_hash;
    TRY(build_range(r, (struct hash_range){hash, hash}));
    return table->count ? SDB_OK : sdb__group_table_find(table, &row, &number);
}

static sdb_status build_next_range(struct group_reader *r)
{
    for (;;) {
        const uint64_t left = r->end_hash - r->next_hash, size = r->step < left ? r->step : left;
        const sdb_status status = build_range(
            r, (struct hash_range){(uint32_t)r->next_hash, (uint32_t)(r->next_hash + size - 1)});

        if (status != SDB_END) {
            r->next_hash += MUTANT(partition_read_in_one_part) ? left : size;
            /* One large group must not leave all later ranges narrow. */
            if (size == r->step && size < left &&
                group_table_bytes(&r->updater.table) < reader_share(r->grouper) / 3)
                r->step *= 2;
            return status;
        }
        r->step = size / 2;
    }
}

/* ---- the stream --------------------------------------------------------------------------- */

static uint64_t morsels_of(const struct group_seat *seat)
{
    return seat ? (seat->updater.table.count + (uint64_t)MORSEL_GROUPS - 1) / MORSEL_GROUPS : 0;
}

static sdb_status seek_groups(void *reader, uint64_t morsel)
{
    struct group_reader *r = reader;
    const struct grouper *g = r->grouper;
    unsigned seat = 0;

    r->at = r->end = 0;
    r->next_hash = r->end_hash = 0;
    if (!g->is_merged) {
        r->next_hash = morsel << (32 - g->hash_bits);
        r->end_hash = (morsel + 1) << (32 - g->hash_bits);
        return SDB_OK;
    }
    while (morsel >= morsels_of(g->seats[seat])) morsel -= morsels_of(g->seats[seat++]);
    r->table = &g->seats[seat]->updater.table;
    r->at = (uint32_t)morsel * MORSEL_GROUPS;
    r->end = r->table->count - r->at < MORSEL_GROUPS ? r->table->count : r->at + MORSEL_GROUPS;
    return SDB_OK;
}

static sdb_status next_groups(void *reader, struct selection *out)
{
    struct group_reader *r = reader;
    const struct group_plan *plan = r->grouper->plan;
    unsigned count = 0;

    sdb__arena_reset(&r->texts);
    while (r->at == r->end) {
        if (r->next_hash == r->end_hash) return SDB_END;
        TRY(sdb__grouper_status(r->grouper, plan->layout.key_count ? build_next_range(r)
                                                                   : build_only_group(r)));
        r->table = &r->updater.table;
        r->at = 0;
        r->end = r->table->count;
    }
    for (; r->at < r->end && count < VECTOR_ROWS; r->at++) {
        struct group_record *group = group_at(r->table, r->at);

        r->groups[count] = group;
        count += group->rank != GROUP_MERGED &&
                 (!plan->keeps || plan->keeps(group_state(&plan->layout, group)));
    }
    *out = (struct selection){sdb__vector_all, count};
    return SDB_OK;
}

static sdb_status read_group_column(struct group_reader *r, unsigned column, struct selection s,
                                    struct vector_buffer *buffer, struct vector *out)
{
    const struct group_plan *plan = r->grouper->plan;
    const unsigned keys = plan->layout.key_count;
    const struct accumulator_context context = {&r->texts, r->updater.run};

    if (column < keys || column >= keys + plan->result_count) {
        const unsigned at = column < keys ? column : column - plan->result_count;

        for (unsigned i = 0; i < s.count; i++)
            r->cells[s.rows[i]] = &r->groups[s.rows[i]]->values[at];
        return sdb__cells_to_vector(r->cells, s, &r->texts, buffer, out);
    }
    for (unsigned i = 0; i < s.count; i++) {
        const struct accumulator *a = &plan->results[column - keys];
        const unsigned row = s.rows[i];

        TRY(a->kind->finish(a, &context, group_state(&plan->layout, r->groups[row]),
                            &r->results[row]));
        assert(r->results[row].type != CELL_SHORT); /* the next column reuses `results` */
        r->cells[row] = &r->results[row];
    }
    return sdb__cells_to_vector(r->cells, s, &r->texts, buffer, out);
}

static sdb_status read_groups(void *reader, int column, struct selection s,
                              struct vector_buffer *buffer, struct vector *out)
{
    struct group_reader *r = reader;

    return sdb__grouper_status(r->grouper, read_group_column(r, (unsigned)column, s, buffer, out));
}

static sdb_status new_group_reader(struct grouper *g)
{
    const sdb_allocator *a = &g->pool.allocator;
    struct group_reader *r = sdb__mem_alloc(a, sizeof *r);

    if (!r) return SDB_NOMEM;
    memset(r, 0, offsetof(struct group_reader, updater));
    r->grouper = g;
    r->texts.allocator = a;
    r->step = UINT64_C(1) << 32;
    r->columns.vectors = sdb__mem_alloc(a, g->max_width * sizeof(struct vector) + 1);
    r->buffers = sdb__mem_alloc(a, g->max_width * sizeof *r->buffers + 1);
    if (!r->columns.vectors || !r->buffers) return SDB_NOMEM;
    TRY(sdb__updater_init(&r->updater, g));
    r->updater.table.cache.max_entries = READER_CACHE_ENTRIES;
    g->idle_readers = r;
    return SDB_OK;
}

static sdb_status open_group_reader(void *scan, sdb_txn *txn, void **out_reader)
{
    struct grouper *g = scan;

    (void)txn;
    if (!g->idle_readers) TRY(sdb__grouper_status(g, new_group_reader(g)));
    *out_reader = g->idle_readers;
    g->idle_readers = g->idle_readers->next_idle;
    g->open_readers++;
    return SDB_OK;
}

static void close_group_reader(void *reader)
{
    struct group_reader *r = reader;
    struct grouper *g = r->grouper;

    run_free_caches(&r->updater.own_run);
    r->next_idle = g->idle_readers;
    g->idle_readers = r;
    g->open_readers--;
}

static sdb_status merge_ordered_tables(struct grouper *g)
{
    const struct group_combiner combiner = sdb__group_combiner(g->plan);

    for (unsigned i = 1; i < STREAM_SEATS_MAX; i++)
        for (unsigned earlier = 0; g->seats[i] && earlier < i; earlier++)
            if (g->seats[earlier])
                TRY(sdb__group_table_merge(&g->seats[earlier]->updater.table,
                                           &g->seats[i]->updater.table, &combiner));
    return SDB_OK;
}

sdb_status sdb__grouper_stream(struct grouper *g, struct vector_stream *out)
{
    static const struct vector_source source = {
        .open_reader = open_group_reader, .close_reader = close_group_reader,
        .seek = seek_groups,              .next = next_groups,
        .read = read_groups};
    uint64_t groups = 0, partitioned = 0, morsels = 0;
    bool are_ordered = true;

    for (unsigned i = 0; i < STREAM_SEATS_MAX; i++) {
        if (!g->seats[i]) continue;
        groups += g->seats[i]->updater.table.count;
        partitioned += g->seats[i]->partitioned_rows;
        morsels += morsels_of(g->seats[i]);
        are_ordered &= g->seats[i]->updater.table.is_ordered;
    }
    g->is_merged = groups && !partitioned && (are_ordered || g->seat_count == 1);
    if (g->is_merged) TRY(merge_ordered_tables(g));
    for (unsigned i = 0; !g->is_merged && i < STREAM_SEATS_MAX; i++)
        if (g->seats[i]) TRY(sdb__group_table_end_order(&g->seats[i]->updater.table));
    if (g->plan->layout.key_count && (partitioned || groups > UNPARTITIONED_GROUPS))
        g->hash_bits = PARTITION_BITS;
    *out = (struct vector_stream){
        .source = &source, .scan = g,
        .info = {g->is_merged ? morsels : UINT64_C(1) << g->hash_bits,
                 g->plan->layout.key_count ? groups + partitioned : 1, !g->is_serial}};
    return SDB_OK;
}
