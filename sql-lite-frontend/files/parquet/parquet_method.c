/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_method.c: the table function read_parquet(), and its scan by rows.
 *
 * Statements that typed pipelines do not run read the same vectors through a cursor. It skips the
 * row groups whose statistics contradict a comparison with a literal; SQL still checks every row.
 */
#include <sdb/hook.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/files/import/file_source.h"
#include "sql-lite-frontend/files/parquet/parquet_scan.h"

static const struct vector_source *const source = &sdb__parquet_vectors;

struct cursor_column {
    struct vector_buffer *buffer; /* NULL: it is not needed */
    struct vector vector;
};

struct cursor {
    const sdb_allocator *allocator;
    struct vector_request request;
    struct vector_scan_info info;
    const struct method_path *path;
    void *scan, *reader;
    uint64_t next_morsel;
    bool is_in_morsel;
    struct selection left;          /* of the batch */
    unsigned column_count;          /* the rowid is the last */
    struct cursor_column columns[];
};

/* ---- the instance ------------------------------------------------------------------------- */

static sdb_status read_options(const struct instance *instance, struct parquet_call *call)
{
    const struct {
        const char *name;
        bool *value;
    } options[] = {{"filename", &call->filename},
                   {"hive_partitioning", &call->hive_partitioning},
                   {"binary_as_string", &call->binary_as_string},
                   {"decimal_as_real", &call->decimal_as_real},
                   {"mixed_types", &call->mixed_types},
                   {"nested", &call->nested},
                   {"geometry", &call->geometry},
                   {"verify_checksums", &call->verify_checksums}};
    const char *name, *value;

    TRY(sdb__file_path(instance, &call->path));
    call->options = instance->args + 1;
    call->verify_checksums = true;
    call->hive_partitioning = sdb__glob_is_pattern(call->path);
    for (unsigned number = 0; sdb__file_option(instance, number, &name, &value); number++) {
        const bool is_true = strcmp(value, "1") == 0 || ascii_casecmp(value, "true") == 0;
        size_t i = 0;

        call->option_count = number + 1;
        if (strcmp(name, "vector") == 0 || strcmp(name, "quote_json") == 0) continue;
        if (strcmp(name, "union_by_name") == 0 && is_true) continue; /* it is the only way */
        while (i < sizeof options / sizeof *options && strcmp(options[i].name, name) != 0) i++;
        if (i == sizeof options / sizeof *options)
            return FAIL(SDB_INVALID, "read_parquet has no option %s=%s; the options are filename, "
                        "hive_partitioning, binary_as_string, decimal_as_real, mixed_types, "
                        "nested, geometry, vector, quote_json and verify_checksums", name, value);
        if (!is_true && strcmp(value, "0") != 0 && ascii_casecmp(value, "false") != 0)
            return FAIL(SDB_INVALID, "read_parquet: %s must be true or false, got %s", name, value);
        *options[i].value = is_true;
        call->has_geometry_option |= options[i].value == &call->geometry;
    }
    return SDB_OK;
}

static sdb_status describe(struct instance *instance, struct parquet_table *table)
{
    const bool may_wait = sdb_s3_is_url(table->call.path);
    struct run preparation;
    struct file_set set;
    sdb_status status;

    if (may_wait) sdb__file_begin_preparation(instance->sql, &preparation);
    status = sdb__parquet_table_files(instance, may_wait ? &preparation : NULL, &set);
    if (status == SDB_OK) {
        for (size_t i = 0; i < set.file_count; i++) table->rows += set.files[i].footer.rows;
        table->declaration = sdb__mem_strdup(instance->allocator, set.declaration);
        status = table->declaration ? sdb__file_declare(instance, set.declaration) : SDB_NOMEM;
    }
    sdb__file_set_close(&set);
    return status;
}

static void close_table(struct instance *instance)
{
    struct parquet_table *table = instance->self;

    sdb__mem_free(instance->allocator, table->declaration);
    sdb__mem_free(instance->allocator, table);
}

static sdb_status open_table(struct instance *instance, bool is_new)
{
    struct parquet_table *table = sdb__mem_zalloc(instance->allocator, 1, sizeof *table);
    sdb_status status;

    (void)is_new;
    if (!table) return SDB_NOMEM;
    instance->self = table;
    status = read_options(instance, &table->call);
    if (status == SDB_OK) status = describe(instance, table);
    if (status != SDB_OK) close_table(instance);
    return status;
}

static uint64_t estimate(struct instance *instance)
{
    return ((const struct parquet_table *)instance->self)->rows;
}

/* A term with another table's column is left alone, so that a join reads the file only once. */
static sdb_status plan(struct instance *instance, struct method_path *path)
{
    path->verdict = PATH_FOUND;
    path->rows = path->cost = (double)estimate(instance) + 1;
    for (unsigned i = 0; i < path->term_count; i++) {
        struct method_term *term = &path->terms[i];

        term->used = term->usable && term->column >= 0 &&
                     (term->op == TERM_IS_NULL || term->op == TERM_NOT_NULL ||
                      (term->op <= TERM_GE && term->args[0]));
        if (term->used) path->description = "(skips row groups by their statistics)";
    }
    return SDB_OK;
}

/* ---- the cursor --------------------------------------------------------------------------- */

static bool excludes(const struct method_term *term, const struct vector_bounds *bounds,
                     enum ordered_text order)
{
    const struct value *value = term->args[0];
    int to_min, to_max;

    if (term->op == TERM_IS_NULL) return !bounds->has_nulls;
    if (!bounds->has_values) return true;
    if (term->op == TERM_NOT_NULL || bounds->min.type == VALUE_NULL) return false;
    if (value_is_number(value) ? !value_is_number(&bounds->min) : value->type != bounds->min.type)
        return false;
    if (term->collation == ORDERED_DECIMAL &&
        !sdb__value_compare(&bounds->min, &bounds->max, order))
        order = ORDERED_DECIMAL; /* a single value, as of a partition, is a bound in any order */
    if (term->collation == ORDERED_TIMESTAMP && order == ORDERED_BYTES) order = ORDERED_TIMESTAMP;
    if (value->type == VALUE_TEXT && term->collation != order) return false;
    to_min = sdb__value_compare(value, &bounds->min, order);
    to_max = sdb__value_compare(value, &bounds->max, order);
    switch (term->op) {
    case TERM_EQ: return to_min < 0 || to_max > 0;
    case TERM_LT: return to_min <= 0;
    case TERM_LE: return to_min < 0 || (!to_min && MUTANT(parquet_prunes_equal_minimum));
    case TERM_GT: return to_max >= 0;
    case TERM_GE: return to_max > 0;
    default: return false;
    }
}

static bool can_skip(const struct cursor *c, uint64_t morsel)
{
    for (unsigned i = 0; i < c->path->term_count; i++) {
        const struct method_term *term = &c->path->terms[i];
        struct vector_bounds bounds;
        enum ordered_text order;

        if (term->used &&
            sdb__parquet_scan_bounds(c->scan, morsel, term->column, &bounds, &order) &&
            excludes(term, &bounds, order))
            return true;
    }
    return false;
}

static void close_cursor(void *cursor)
{
    struct cursor *c = cursor;

    if (c->reader) source->close_reader(c->reader);
    if (c->scan) source->close(c->scan);
    for (unsigned i = 0; i < c->column_count; i++)
        sdb__mem_free(c->allocator, c->columns[i].buffer);
    sdb__mem_free(c->allocator, c);
}

static sdb_status open_cursor(struct instance *instance, const struct method_scan *scan,
                              struct cursor *c)
{
    c->allocator = instance->allocator;
    c->column_count = instance->column_count + 1;
    c->request = (struct vector_request){.run = scan->run, .instance = instance, .txn = scan->txn,
                                         .needed = scan->needed, .needs_rowids = true};
    for (unsigned i = 0; i < c->column_count; i++) {
        if (i < instance->column_count && !scan->needed[i]) continue;
        c->columns[i].buffer = sdb__mem_alloc(c->allocator, sizeof *c->columns[i].buffer);
        if (!c->columns[i].buffer) return SDB_NOMEM;
    }
    TRY(source->open(&c->request, &c->scan, &c->info));
    return source->open_reader(c->scan, scan->txn, &c->reader);
}

static sdb_status start(struct instance *instance, const struct method_scan *scan, void **cursor)
{
    struct cursor *c = *cursor;

    if (!c) {
        *cursor = c = sdb__mem_zalloc(
            instance->allocator, 1, sizeof *c + (instance->column_count + 1) * sizeof *c->columns);
        if (!c) return SDB_NOMEM;
        TRY(open_cursor(instance, scan, c));
    }
    c->path = scan->path;
    c->next_morsel = c->left.count = 0;
    c->is_in_morsel = false;
    return SDB_OK;
}

static sdb_status load_batch(struct cursor *c, bool needs_rowids)
{
    while (!c->is_in_morsel || source->next(c->reader, &c->left) == SDB_END) {
        while (c->next_morsel < c->info.morsel_count && can_skip(c, c->next_morsel))
            c->next_morsel++;
        if (c->next_morsel == c->info.morsel_count) return SDB_END;
        TRY(source->seek(c->reader, c->next_morsel++));
        c->is_in_morsel = true;
    }
    for (unsigned i = 0; i < c->column_count - !needs_rowids; i++)
        if (c->columns[i].buffer)
            TRY(source->read(c->reader, i + 1 < c->column_count ? (int)i : ROWID, c->left,
                             c->columns[i].buffer, &c->columns[i].vector));
    return SDB_OK;
}

static sdb_status next(void *cursor, struct method_batch *batch)
{
    struct cursor *c = cursor;
    struct selection rows;

    if (!c->left.count) TRY(load_batch(c, batch->needs_rowids));
    rows =
        (struct selection){c->left.rows, c->left.count < batch->want ? c->left.count : batch->want};
    for (unsigned i = 0; i + 1 < c->column_count; i++)
        if (batch->columns[i])
            TRY(sdb__vector_to_values(&c->columns[i].vector, rows, batch->texts,
                                      batch->columns[i]));
    for (unsigned i = 0; batch->needs_rowids && i < rows.count; i++)
        batch->rowids[i] = c->columns[c->column_count - 1].vector.ints[rows.rows[i]];
    c->left = (struct selection){rows.rows + rows.count, c->left.count - rows.count};
    batch->count = rows.count;
    return SDB_OK;
}

const struct method sdb__read_parquet = {
    .name = "read_parquet", .is_eponymous_only = true, .vectors = &sdb__parquet_vectors,
    .open = open_table, .close = close_table, .estimate = estimate, .plan = plan, .start = start,
    .next = next, .close_cursor = close_cursor, .resolve_call = sdb__file_resolve};
