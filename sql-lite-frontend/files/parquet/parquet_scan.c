/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_scan.c: scans the row groups of Parquet files.
 *
 * A scan holds all footers, and no descriptor. Each reader opens the file of its current row group,
 * and reads a column's pages only when that column is first asked for.
 */
#include "sql-lite-frontend/files/parquet/parquet_scan.h"

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/formats/parquet/parquet_reader.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/method/geometry_codec.h"
#include "sql-lite-frontend/types/typed_value.h"

enum { BATCH_BYTES = 8 << 20 }; /* batches of long rows have fewer than VECTOR_ROWS */

struct morsel {
    const struct set_file *file;
    size_t group;
    uint64_t first_row;           /* in the scan */
    struct vector_bounds *bounds; /* by needed column */
};

struct scan {
    struct file_set set;
    const bool *needed;
    unsigned *places; /* by column: its number among those that are needed */
    unsigned needed_count;
    struct morsel *morsels;
    size_t morsel_count;
};

struct column_state {
    struct parquet_reader *reader;
    bool is_started; /* in this morsel */
};

struct reader {
    struct scan *scan;
    const struct morsel *morsel;
    const struct set_file *open_file;
    struct parquet_source *source; /* of open_file */
    const struct morsel *announced; /* to the source */
    uint64_t row, row_count;       /* in the row group */
    unsigned count, batch_rows;
    struct value *values;          /* VECTOR_ROWS of them, from the first cast on */
    struct arena texts;            /* of the batch's casts */
    struct column_state columns[]; /* by needed column */
};

/*
 * Readers run on any thread, so this leaves the progress handler to the executor, except that the
 * statement's own thread must call it while it waits for S3.
 */
static sdb_status check_run(void *context)
{
    const struct file_set *set = context;
    const struct run *run = set->run;

    if (set->store && thread_self() == set->run_thread) return sdb__run_stop(run);
    if (atomic_load_explicit(&run->watch->interrupted, memory_order_relaxed))
        return FAIL(SDB_CANCELLED, "interrupted");
    if (run->deadline_ns && sdb__clock_now_ns() > run->deadline_ns)
        return FAIL(SDB_TIMEOUT, "interrupted; the statement exceeded its time limit");
    return SDB_OK;
}

sdb_status sdb__parquet_table_files(const struct instance *instance, struct run *run,
                                    struct file_set *out)
{
    const struct parquet_table *table = instance->self;
    const struct sdb_sql *sql = instance->sql;
    const struct geometry_codec *codec = geometry_codec_find();

    *out = (struct file_set){
        .column_max = sql->limits[SDB_LIMIT_COLUMNS], .run = run, .run_thread = thread_self(),
        .may_use_threads = sdb__db_options(sql->databases[DATABASE_MAIN].db)->scan_threads > 1};
    sdb__parquet_env_init(&out->env, instance->allocator, sql->options.memory_bytes);
    out->env.value_max = sql->limits[SDB_LIMIT_VALUE_BYTES];
    out->env.convert_geometry = codec ? codec->from_iso : NULL;
    out->env.reads_geometry = table->call.geometry;
    out->env.keeps_wkb = table->call.has_geometry_option && !table->call.geometry;
    out->env.check = run ? check_run : NULL;
    out->env.context = out;
    TRY(sdb__file_set_open(out, &table->call));
    if (!table->declaration || strcmp(table->declaration, out->declaration) == 0) return SDB_OK;
    return FAIL(SDB_INVALID, "%s: the columns have changed since the statement was prepared; "
                "prepare it again", table->call.path);
}

/* ---- the scan ----------------------------------------------------------------------------- */

/* A cast to a common type keeps the order. If a bound does not convert, both are unknown. */
static sdb_status cast_bounds(struct arena *arena, struct strict from, struct strict to,
                              struct vector_bounds *bounds)
{
    sdb_status status;

    ASIDE(status = sdb__typed_cast(arena, from, to, &bounds->min));
    if (status == SDB_OK) ASIDE(status = sdb__typed_cast(arena, from, to, &bounds->max));
    if (status != SDB_INVALID) return status;
    bounds->min = bounds->max = value_null();
    return SDB_OK;
}

static sdb_status compute_bounds(struct scan *scan, struct morsel *m)
{
    m->bounds = sdb__arena_alloc(&scan->set.arena, (scan->needed_count + 1) * sizeof *m->bounds);
    if (!m->bounds) return SDB_NOMEM;
    for (unsigned i = 0; i < scan->set.column_count; i++) {
        const struct file_column column = file_column_at(m->file, i);
        struct vector_bounds *bounds = &m->bounds[scan->places[i]];

        if (!scan->needed[i]) continue;
        if (!column.node)
            *bounds = vector_bounds_of(column.constant);
        else if (!sdb__parquet_bounds(&m->file->footer, m->group, column.node, &scan->set.arena,
                                      bounds))
            *bounds = (struct vector_bounds){.has_nulls = true, .has_values = true};
        else if (file_column_needs_cast(column, &scan->set.columns[i]))
            TRY(cast_bounds(&scan->set.arena, column.type, scan->set.columns[i].type, bounds));
    }
    return SDB_OK;
}

static sdb_status list_morsels(struct scan *scan, struct vector_scan_info *out_info)
{
    struct file_set *set = &scan->set;
    size_t groups = 1;
    uint64_t rows = 0;

    for (size_t i = 0; i < set->file_count; i++) groups += set->files[i].footer.group_count;
    scan->morsels = sdb__arena_alloc(&set->arena, groups * sizeof *scan->morsels);
    scan->places = sdb__arena_alloc(&set->arena, set->column_count * sizeof *scan->places);
    if (!scan->morsels || !scan->places) return SDB_NOMEM;
    for (unsigned i = 0; i < set->column_count; i++) {
        if (scan->needed[i]) TRY(sdb__file_set_check_column(set, i));
        scan->places[i] = scan->needed_count;
        scan->needed_count += scan->needed[i];
    }
    for (const struct set_file *file = set->files; file < set->files + set->file_count; file++) {
        for (size_t group = 0; group < file->footer.group_count; group++) {
            if (!file->footer.groups[group].rows) continue;
            scan->morsels[scan->morsel_count] = (struct morsel){file, group, rows, NULL};
            TRY(compute_bounds(scan, &scan->morsels[scan->morsel_count++]));
            rows += file->footer.groups[group].rows;
        }
    }
    *out_info = (struct vector_scan_info){scan->morsel_count, rows, true};
    return SDB_OK;
}

static void close_scan(void *self)
{
    struct scan *scan = self;

    sdb__file_set_close(&scan->set);
    sdb__mem_free(scan->set.env.parent, scan);
}

static sdb_status open_scan(const struct vector_request *request, void **out_scan,
                            struct vector_scan_info *out_info)
{
    const struct parquet_table *table = request->instance->self;
    struct scan *scan = sdb__mem_zalloc(request->instance->allocator, 1, sizeof *scan);
    sdb_status status;

    if (!scan) return SDB_NOMEM;
    scan->needed = request->needed;
    status = sdb__parquet_table_files(request->instance, request->run, &scan->set);
    if (status == SDB_OK)
        status = sdb__file_set_blame(&scan->set, table->call.path, list_morsels(scan, out_info));
    if (status == SDB_OK)
        *out_scan = scan;
    else
        close_scan(scan);
    return status;
}

bool sdb__parquet_scan_bounds(void *scan, uint64_t morsel, int column, struct vector_bounds *out,
                              enum ordered_text *out_order)
{
    const struct scan *s = scan;
    struct file_column where;

    if (column < 0 || !s->needed[column]) return false;
    where = file_column_at(s->morsels[morsel].file, (unsigned)column);
    if (file_column_needs_cast(where, &s->set.columns[column]))
        where.type = s->set.columns[column].type;
    *out = s->morsels[morsel].bounds[s->places[column]];
    *out_order = where.type.type == STRICT_DECIMAL ? ORDERED_DECIMAL : ORDERED_BYTES;
    return true;
}

static bool get_bounds(void *scan, uint64_t morsel, int column, struct vector_bounds *out)
{
    enum ordered_text order;

    if (!sdb__parquet_scan_bounds(scan, morsel, column, out, &order)) return false;
    if (order == ORDERED_BYTES) return true;
    out->decimal_min = out->min;
    out->decimal_max = out->max;
    out->min = out->max = value_null();
    return true;
}

/* ---- readers ------------------------------------------------------------------------------ */

static sdb_status open_reader(void *self, sdb_txn *txn, void **out_reader)
{
    struct scan *scan = self;
    struct reader *r = sdb__mem_zalloc(scan->set.env.parent, 1,
                                       sizeof *r + scan->needed_count * sizeof *r->columns);

    (void)txn;
    if (!r) return SDB_NOMEM;
    r->scan = scan;
    r->texts.allocator = &scan->set.env.allocator;
    *out_reader = r;
    return SDB_OK;
}

static void close_source(struct reader *r)
{
    if (r->source) r->source->close(r->source);
    r->source = NULL;
    r->open_file = NULL;
    r->announced = NULL;
}

static void close_reader(void *self)
{
    struct reader *r = self;

    for (unsigned i = 0; i < r->scan->needed_count; i++)
        sdb__parquet_reader_free(r->columns[i].reader);
    close_source(r);
    sdb__mem_free(r->texts.allocator, r->values);
    sdb__arena_done(&r->texts);
    sdb__mem_free(r->scan->set.env.parent, r);
}

static unsigned choose_batch_rows(const struct scan *scan, const struct morsel *m)
{
    const struct parquet_group *group = &m->file->footer.groups[m->group];
    double row_bytes = 0;

    for (unsigned i = 0; i < scan->set.column_count; i++) {
        const struct parquet_node *node = scan->needed[i] ? file_column_at(m->file, i).node : NULL;

        for (uint32_t k = 0; node && k < node->leaf_count; k++) {
            const struct parquet_chunk *chunk = &group->chunks[node->first_leaf + k];

            /* An item of a list takes some bytes of JSON, however well it is encoded. */
            row_bytes += ((double)chunk->uncompressed_size + 8 * (double)chunk->value_count) /
                         (double)group->rows;
        }
    }
    return row_bytes * VECTOR_ROWS <= BATCH_BYTES ? VECTOR_ROWS
                                                  : 1 + (unsigned)((BATCH_BYTES - 1) / row_bytes);
}

static sdb_status seek(void *self, uint64_t morsel)
{
    struct reader *r = self;

    r->morsel = &r->scan->morsels[morsel];
    r->row_count = r->morsel->file->footer.groups[r->morsel->group].rows;
    r->row = r->count = 0;
    r->batch_rows = choose_batch_rows(r->scan, r->morsel);
    for (unsigned i = 0; i < r->scan->needed_count; i++) r->columns[i].is_started = false;
    return SDB_OK;
}

static sdb_status next_batch(void *self, struct selection *out)
{
    struct reader *r = self;

    sdb__arena_reset(&r->texts);
    r->row += r->count;
    r->count = r->row_count - r->row < r->batch_rows ? (unsigned)(r->row_count - r->row)
                                                     : r->batch_rows;
    *out = (struct selection){sdb__vector_all, r->count};
    return r->count ? SDB_OK : SDB_END;
}

/* Tells the source which chunks of the row group the statement needs. */
static sdb_status announce_chunks(struct reader *r)
{
    struct file_set *set = &r->scan->set;
    const struct set_file *file = r->morsel->file;
    const struct parquet_chunk *chunks = file->footer.groups[r->morsel->group].chunks;
    struct parquet_range *ranges =
        sdb__mem_zalloc(&set->env.allocator, file->footer.leaf_count, sizeof *ranges);
    size_t count = 0;
    sdb_status status;

    if (!ranges) return SDB_NOMEM;
    for (unsigned i = 0; i < set->column_count; i++) {
        const struct parquet_node *node = r->scan->needed[i] ? file_column_at(file, i).node : NULL;

        for (uint32_t k = 0; node && k < node->leaf_count; k++) {
            const struct parquet_chunk *chunk = &chunks[node->first_leaf + k];

            if (chunk->state == CHUNK_READABLE)
                ranges[count++] = (struct parquet_range){chunk->offset, chunk->size};
        }
    }
    status = r->source->expect(r->source, ranges, count);
    sdb__mem_free(&set->env.allocator, ranges);
    if (status == SDB_OK) r->announced = r->morsel;
    return status;
}

static sdb_status start_column(struct reader *r, struct column_state *state,
                               const struct parquet_node *node)
{
    struct parquet_env *env = &r->scan->set.env;
    const struct set_file *file = r->morsel->file;

    if (r->open_file != file) {
        close_source(r);
        TRY(sdb__file_set_source(&r->scan->set, file, &r->source));
        if (r->source->size != file->size || r->source->version != file->version)
            return FAIL(SDB_IO, "the file has changed while the statement was running");
        r->open_file = file;
    }
    if (r->source->expect && r->announced != r->morsel) TRY(announce_chunks(r));
    if (!state->reader) state->reader = sdb__parquet_reader_new(env);
    if (!state->reader) return SDB_NOMEM;
    TRY(sdb__parquet_reader_start(state->reader, r->source, &file->footer, r->morsel->group, node));
    state->is_started = true;
    return SDB_OK;
}

static sdb_status cast_vector(struct reader *r, struct strict from, struct strict to,
                              struct selection s, struct vector_buffer *buffer, struct vector *v)
{
    if (!r->values) r->values = sdb__mem_alloc(r->texts.allocator, VECTOR_ROWS * sizeof *r->values);
    if (!r->values) return SDB_NOMEM;
    TRY(sdb__vector_to_values(v, s, &r->texts, r->values));
    for (unsigned i = 0; i < s.count; i++) {
        TRY(sdb__typed_cast(&r->texts, from, to, &r->values[i]));
        buffer->values[s.rows[i]] = r->values[i];
    }
    sdb__vector_from_values(buffer->values, s, buffer, v);
    return SDB_OK;
}

static sdb_status read_column(void *self, int column, struct selection s,
                              struct vector_buffer *buffer, struct vector *out)
{
    struct reader *r = self;
    struct column_state *state;
    struct file_column where;
    sdb_status status;

    if (column == ROWID) {
        for (unsigned i = 0; i < r->count; i++)
            buffer->ints[i] = (int64_t)(r->morsel->first_row + r->row + i + 1);
        *out = (struct vector){.type = VECTOR_INT, .ints = buffer->ints};
        return SDB_OK;
    }
    where = file_column_at(r->morsel->file, (unsigned)column);
    if (!where.node) {
        for (unsigned i = 0; i < s.count; i++) buffer->values[s.rows[i]] = where.constant;
        sdb__vector_from_values(buffer->values, s, buffer, out);
        return SDB_OK;
    }
    if (where.node->is_typed && !strict_is_nested(where.type))
        return FAIL(SDB_INVALID, "column %.100s holds a map, variant or interval, or fields "
                    "without distinct names; read_parquet(..., nested=false) reads it as JSON text",
                    where.node->name);
    state = &r->columns[r->scan->places[column]];
    status = state->is_started ? SDB_OK : start_column(r, state, where.node);
    if (status == SDB_OK)
        status = sdb__parquet_reader_read(state->reader, r->row, r->count, s, buffer, out);
    if (status == SDB_OK && file_column_needs_cast(where, &r->scan->set.columns[column]))
        status = sdb__parquet_blame(where.node, cast_vector(r, where.type,
                                                            r->scan->set.columns[column].type, s,
                                                            buffer, out));
    return status == SDB_OK ? status
                            : sdb__file_set_blame(&r->scan->set, r->morsel->file->path, status);
}

const struct vector_source sdb__parquet_vectors = {
    .open = open_scan, .close = close_scan, .bounds = get_bounds, .open_reader = open_reader,
    .close_reader = close_reader, .seek = seek, .next = next_batch, .read = read_column};
