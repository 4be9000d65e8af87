/* SPDX-License-Identifier: Apache-2.0 */
/* spilled_rows.c: keeps the spilled rows of a join, and scans them a partition at a time. */
#include "sql-lite-frontend/batch/spilled_rows.h"

#include "engine/base/mutant.h"

enum { CHUNK_INDEX_ROW_BYTES = 72 }; /* the most that a hash table and its row lists take */

sdb_status sdb__spilled_new(struct execution *e, uint64_t relations, bool has_keys,
                            struct spilled_rows **out)
{
    const struct sdb_sql *sql = e->run->sql;
    struct spilled_rows *rows = execution_alloc(e, 1, sizeof *rows);

    if (!rows) return SDB_NOMEM;
    TRY(sdb__spill_file_new(sql->databases[DATABASE_MAIN].db, sql->options.file_bytes,
                            &rows->file));
    sdb__memory_pool_init(&rows->pool, &e->pool.allocator, UINT64_MAX);
    rows->max_bytes = sdb__vector_memory_left(e) / 8;
    rows->relations = relations;
    for (unsigned r = 0; r < e->query->relation_count; r++) {
        rows->offsets[r] = rows->width;
        if (relations & relation_bit(r)) rows->width += e->query->relations[r].stored_count;
    }
    rows->width += has_keys;
    rows->next = e->spills;
    *out = e->spills = rows;
    return SDB_OK;
}

void sdb__spilled_free(struct spilled_rows *rows)
{
    if (!rows || !rows->file) return;
    sdb__spill_file_free(rows->file);
    rows->file = NULL;
    sdb__memory_pool_done(&rows->pool);
}

struct spilled_seat *sdb__spilled_seat(struct spilled_rows *rows, const struct worker *w)
{
    const struct execution *e = w->execution;
    const uint64_t share = rows->max_bytes / e->worker_count;
    struct spilled_seat **seat = &rows->seats[w->builder - e->builders];

    if (*seat) return (*seat)->partitions ? *seat : NULL;
    *seat = sdb__mem_zalloc(&rows->pool.allocator, 1,
                            sizeof **seat + rows->width * sizeof(struct vector));
    if (!*seat) return NULL;
    (*seat)->partitions =
        sdb__row_partitions_new(&rows->pool.allocator, rows->width,
                                share > JOIN_BYTES_MIN ? share : JOIN_BYTES_MIN, rows->file);
    return (*seat)->partitions ? *seat : NULL;
}

sdb_status sdb__spilled_finish(struct spilled_rows *rows)
{
    uint64_t classes = 0;

    for (unsigned i = 0; i < WORKERS_MAX; i++) {
        struct spilled_seat *seat = rows->seats[i];

        if (!seat) continue;
        TRY(sdb__row_partitions_finish(seat->partitions));
        rows->seats[rows->seat_count++] = seat;
        rows->rows += seat->rows;
        rows->has_null_key |= seat->has_null_key;
        classes |= seat->key_classes;
    }
    rows->key_class = (uint8_t)(__builtin_popcountll(classes) == 1 ? __builtin_ctzll(classes)
                                                                   : KEYS_HASHED);
    return SDB_OK;
}

/* ---- reading a partition ------------------------------------------------------------------ */

static sdb_status init_spilled_cursor(struct execution *e, const struct spilled_rows *rows,
                                      struct spilled_cursor *c)
{
    assert(rows->file);
    c->rows = rows;
    c->seats = execution_alloc(e, rows->seat_count, sizeof *c->seats);
    c->buffers = execution_alloc(e, rows->width, sizeof *c->buffers);
    c->vectors = execution_alloc(e, rows->width, sizeof *c->vectors);
    return c->seats && c->buffers && c->vectors ? SDB_OK : SDB_NOMEM;
}

/* SDB_END: the partition is empty. */
static sdb_status seek_partition(struct spilled_cursor *c, uint64_t partition)
{
    bool has_rows = false;

    c->current = NULL;
    c->count = 0;
    for (unsigned i = 0; i < c->rows->seat_count; i++) {
        TRY(sdb__partition_first(&c->seats[i], c->rows->seats[i]->partitions, (unsigned)partition));
        has_rows |= c->seats[i].block != NULL;
    }
    return has_rows ? SDB_OK : SDB_END;
}

/* After the last block, c->count is 0. */
static sdb_status next_spilled_block(struct spilled_cursor *c)
{
    if (c->current) TRY(sdb__partition_next(c->current));
    c->current = NULL;
    for (struct partition_cursor *seat = c->seats; seat < c->seats + c->rows->seat_count; seat++)
        if (seat->block && (!c->current || seat->block->rank < c->current->block->rank))
            c->current = seat;
    c->count = c->current ? (unsigned)c->current->block->count : 0;
    if (c->current) sdb__partition_read(c->current, c->buffers, c->vectors);
    return SDB_OK;
}

/* ---- chunks of the build side ------------------------------------------------------------- */

static const struct join_step *spilled_step(const struct worker *w)
{
    const struct pipeline *p = w->pipeline;

    return p->step_count && p->steps->spilled ? p->steps : NULL;
}

/* Replaces the chunk by the rows from the build cursor's current block on. */
static sdb_status load_chunk(struct worker *w, const struct join_step *step)
{
    struct spilled_scan *scan = w->spilled;
    struct spilled_cursor *build = &scan->build;
    struct execution *e = w->execution;
    const sdb_allocator *a = &scan->pool.allocator;
    const uint64_t share = e->chunk_bytes / e->worker_count;
    const uint64_t most = share > JOIN_BYTES_MIN ? share : JOIN_BYTES_MIN;
    const unsigned width = build->rows->width;
    struct table_builder builder = {.batches.allocator = a, .texts.allocator = a};

    sdb__memory_pool_done(&scan->pool);
    sdb__memory_pool_init(&scan->pool, &e->pool.allocator, UINT64_MAX);
    for (uint64_t rows = 0;
         build->count && scan->pool.used_bytes + rows * CHUNK_INDEX_ROW_BYTES < most;) {
        TRY(sdb__vector_check(w));
        TRY(sdb__vector_table_append(&builder, 0, build->vectors, width,
                                     (struct selection){sdb__vector_all, build->count}));
        rows += build->count;
        TRY(next_spilled_block(build));
    }
    scan->is_last_chunk = !build->count;
    TRY(sdb__vector_table_finish(&builder, 1, width, step->role == ROLE_LEFT, &scan->table));
    assert(scan->table.columns[width - 1].vector.type == VECTOR_INT);
    TRY(sdb__join_index_build(&scan->side.index, a, scan->table.columns[width - 1].vector.ints,
                              scan->table.rows));
    return sdb__join_index_list(&scan->side.index, a, NULL);
}

void sdb__spilled_merge_matches(struct worker *w, struct selection s, uint8_t *is_matched)
{
    const struct spilled_scan *scan = w->spilled;
    const bool is_semi = w->pipeline->steps->role == ROLE_SEMI || w->pipeline->steps->asof;

    if (!spilled_has_chunks(scan)) return;
    for (unsigned i = 0; i < s.count; i++) {
        const uint64_t row = scan->first_row + s.rows[i];
        uint8_t *byte = &scan->matched.data[row / 8], *own = &is_matched[s.rows[i]];
        const bool had_match = *byte >> row % 8 & 1 && !MUTANT(join_chunk_forgets_matches);

        assert(row / 8 < scan->matched.size);
        *byte |= (uint8_t)(*own << row % 8);
        *own = is_semi ? *own && !had_match : *own || had_match || !scan->is_last_chunk;
    }
}

struct selection sdb__spilled_unmatched(const struct worker *w, struct selection s, uint16_t *room)
{
    unsigned count = 0;

    for (unsigned i = 0; i < s.count; i++) {
        const uint64_t row = w->spilled->first_row + s.rows[i];

        room[count] = s.rows[i];
        count += !(w->spilled->matched.data[row / 8] >> row % 8 & 1);
    }
    return (struct selection){room, count};
}

/* Gives each row of the current batch a bit. */
static sdb_status extend_matches(struct worker *w)
{
    struct spilled_scan *scan = w->spilled;
    struct buffer *bits = &scan->matched;
    const size_t size = (size_t)((scan->first_row + scan->probe.count) / 8) + 1;

    if (size <= bits->size) return SDB_OK;
    TRY(sdb__buffer_reserve(&w->execution->pool.allocator, bits, size));
    memset(bits->data + bits->size, 0, size - bits->size);
    bits->size = size;
    return SDB_OK;
}

/* ---- a worker's scan ---------------------------------------------------------------------- */

sdb_status sdb__spilled_begin_scan(struct worker *w)
{
    const struct join_step *step = spilled_step(w);
    struct execution *e = w->execution;
    struct spilled_scan *scan = w->spilled = execution_alloc(e, 1, sizeof *scan);

    if (!scan) return SDB_NOMEM;
    sdb__memory_pool_init(&scan->pool, &e->pool.allocator, UINT64_MAX);
    scan->is_first_chunk = scan->is_last_chunk = true;
    TRY(init_spilled_cursor(e, w->pipeline->spilled, &scan->probe));
    if (!step) return SDB_OK;
    scan->side = *step->build;
    scan->side.key_class = step->spilled->key_class;
    return init_spilled_cursor(e, step->spilled, &scan->build);
}

void sdb__spilled_end_scan(struct worker *w)
{
    sdb__buffer_done(&w->execution->pool.allocator, &w->spilled->matched);
    sdb__memory_pool_done(&w->spilled->pool);
    w->spilled = NULL;
}

sdb_status sdb__spilled_seek(struct worker *w)
{
    const struct join_step *step = spilled_step(w);
    struct spilled_scan *scan = w->spilled;
    sdb_status status;

    scan->first_row = scan->matched.size = 0;
    scan->is_first_chunk = scan->is_last_chunk = true;
    TRY(seek_partition(&scan->probe, w->morsel));
    if (!step) return SDB_OK;
    status = seek_partition(&scan->build, w->morsel);
    if (status != SDB_END || step->role == ROLE_INNER || step->role == ROLE_SEMI) TRY(status);
    TRY(next_spilled_block(&scan->build));
    return load_chunk(w, step);
}

sdb_status sdb__spilled_next(struct worker *w)
{
    const struct join_step *step = spilled_step(w);
    struct spilled_scan *scan = w->spilled;

    scan->first_row += scan->probe.count;
    TRY(next_spilled_block(&scan->probe));
    if (!scan->probe.count && !scan->is_last_chunk) {
        scan->is_first_chunk = false;
        scan->first_row = 0;
        TRY(load_chunk(w, step));
        TRY(seek_partition(&scan->probe, w->morsel));
        TRY(next_spilled_block(&scan->probe));
    }
    if (!scan->probe.count) return SDB_END;
    w->scanned.selection = (struct selection){sdb__vector_all, scan->probe.count};
    return spilled_has_chunks(scan) && step->role != ROLE_INNER ? extend_matches(w) : SDB_OK;
}
