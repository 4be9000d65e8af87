/* SPDX-License-Identifier: Apache-2.0 */
/* column_group.c: builds, stores and loads row groups: a descriptor, and a segment a column. */
#include <inttypes.h>

#include "index/column/column_store.h"
#include "index/kv/core/above.h"

enum { VALUE_RAW_BYTES = 9, FLAG_NULLS = 1, FLAG_VALUES = 2 };
enum { PARALLEL_BYTES_MIN = 256 * 1024 }; /* smaller groups are encoded by one thread */

/* ---- building ----------------------------------------------------------------------------- */

sdb_status sdb__group_builder_init(const sdb_allocator *allocator, struct group_builder *builder,
                                   unsigned columns)
{
    struct segment_builder *all = sdb__mem_zalloc(allocator, columns + 1, sizeof *all);

    if (!all) return SDB_NOMEM;
    *builder = (struct group_builder){.columns = all + 1, .column_count = columns,
                                      .bytes_limit = GROUP_BYTES_MAX};
    return SDB_OK;
}

void sdb__group_builder_done(const sdb_allocator *allocator, struct group_builder *builder)
{
    if (!builder->columns) return;
    for (int i = COLUMN_ROWID; i < (int)builder->column_count; i++)
        sdb__segment_builder_done(allocator, &builder->columns[i]);
    sdb__mem_free(allocator, builder->columns - 1);
    *builder = (struct group_builder){0};
}

static inline sdb_status add_value(const sdb_allocator *allocator, struct segment_builder *column,
                                   const struct value *v)
{
    const size_t size = value_is_bytes(v) ? v->size : 0;

    if (column->count == column->capacity ||
        column->bytes.size + size + FSST_SYMBOL_MAX > column->bytes.capacity)
        TRY(sdb__segment_reserve(allocator, column, 1, size));
    segment_add(column, v);
    return SDB_OK;
}

sdb_status sdb__group_add_row(const sdb_allocator *allocator, struct group_builder *builder,
                              int64_t rowid, const struct value *row)
{
    const struct value number = value_int(rowid);
    sdb_status status = add_value(allocator, &builder->columns[COLUMN_ROWID], &number);
    uint64_t bytes = 0;

    for (unsigned i = 0; i < builder->column_count && status == SDB_OK; i++) {
        status = add_value(allocator, &builder->columns[i], &row[i]);
        bytes += VALUE_RAW_BYTES + (value_is_bytes(&row[i]) ? row[i].size : 0);
    }
    builder->raw_bytes += bytes;
    if (status == SDB_OK)
        builder->rows++;
    else
        sdb__group_truncate(builder, builder->rows);
    return status;
}

static size_t string_bytes(const struct vector *v, unsigned first, unsigned count)
{
    size_t bytes = 0;

    if (v->type == VECTOR_DATE) return (size_t)count * VECTOR_DATE_SIZE;
    if (vector_is_coded_text(v)) return (size_t)count * VECTOR_TEXT_MAX;
    if (v->type != VECTOR_TEXT && v->type != VECTOR_MIXED && v->type != VECTOR_DICTIONARY) return 0;
    for (unsigned i = first; i < first + count; i++) {
        const struct value *value;

        if (v->type != VECTOR_MIXED && v->nulls && v->nulls[i]) continue;
        value = v->type == VECTOR_DICTIONARY ? &v->dictionary->entries[v->codes[i]] : &v->values[i];
        bytes += value_is_bytes(value) ? value->size : 0;
    }
    return bytes;
}

static void add_vector(struct segment_builder *column, const struct vector *v, unsigned first,
                       unsigned count)
{
    struct segment_builder copy = *column; /* which the compiler can keep in registers */
    uint8_t date[VECTOR_TEXT_MAX];

    if ((v->type == VECTOR_INT || v->type == VECTOR_REAL) && !v->nulls) {
        memset(copy.types + copy.count, v->type == VECTOR_INT ? VALUE_INT : VALUE_REAL, count);
        memcpy(copy.words + copy.count, v->ints + first, count * sizeof *v->ints);
        column->count += count;
        return;
    }
    for (unsigned i = first; i < first + count; i++) {
        const struct value value = v->type == VECTOR_MIXED || (v->type == VECTOR_TEXT && !v->nulls)
                                       ? v->values[i] : sdb__vector_get(v, i, date);

        segment_add(&copy, &value);
    }
    *column = copy;
}

sdb_status sdb__group_add_vectors(const sdb_allocator *allocator, struct group_builder *builder,
                                  int64_t rowid, const struct vector *columns, unsigned first,
                                  unsigned count)
{
    struct segment_builder *rowids = &builder->columns[COLUMN_ROWID];
    uint64_t total = builder->raw_bytes;

    for (unsigned i = 0; i < builder->column_count; i++) {
        const size_t bytes = string_bytes(&columns[i], first, count);

        total += (uint64_t)count * VALUE_RAW_BYTES + bytes;
        if (total > builder->bytes_limit) return SDB_END;
        TRY(sdb__segment_reserve(allocator, &builder->columns[i], count, bytes));
    }
    TRY(sdb__segment_reserve(allocator, rowids, count, 0));
    for (unsigned i = 0; i < count; i++)
        segment_add(rowids, &(struct value){.i = rowid + i, .type = VALUE_INT});
    for (unsigned i = 0; i < builder->column_count; i++)
        add_vector(&builder->columns[i], &columns[i], first, count);
    builder->rows += count;
    builder->raw_bytes = total;
    return SDB_OK;
}

void sdb__group_truncate(struct group_builder *builder, uint32_t rows)
{
    builder->rows = rows;
    builder->raw_bytes = 0;
    for (int i = COLUMN_ROWID; builder->columns && i < (int)builder->column_count; i++) {
        struct segment_builder *column = &builder->columns[i];

        if (!rows) column->bytes.size = column->count = 0;
        while (column->count > rows)
            column->bytes.size -= segment_builder_value(column, --column->count).size;
        if (i != COLUMN_ROWID)
            builder->raw_bytes += (uint64_t)rows * VALUE_RAW_BYTES + column->bytes.size;
    }
}

/* ---- storing ------------------------------------------------------------------------------ */

static void describe_segment(struct output *out, unsigned id, size_t size,
                             const struct segment_summary *summary)
{
    const struct vector_bounds *bounds = &summary->bounds;

    output_varint(out, id);
    output_varint(out, size);
    output_byte(out, summary->kind);
    output_byte(out, summary->encoding);
    output_byte(out, (bounds->has_nulls ? FLAG_NULLS : 0) | (bounds->has_values ? FLAG_VALUES : 0));
    output_varint(out, bounds->distinct);
    output_value(out, &bounds->min);
    output_value(out, &bounds->max);
    if (summary->kind != SEGMENT_DECIMAL) return;
    output_value(out, &bounds->decimal_min);
    output_value(out, &bounds->decimal_max);
}

/* The segments of a group, from `first_column` on. */
struct group_encoding {
    const struct group_builder *builder;
    const struct column_layout *layout;
    int first_column;
    size_t count;
    struct encoded_segment {
        struct output bytes;
        struct segment_summary summary;
    } *segments;
};

/* The last columns go first: in most tables they hold the long text, which takes longest. */
static sdb_status encode_segment(void *context, size_t index, unsigned seat)
{
    const struct group_encoding *e = context;
    const size_t number = e->count - 1 - index;
    struct encoded_segment *segment = &e->segments[number];
    const int column = e->first_column + (int)number;
    struct segment_builder values = e->builder->columns[column];

    (void)seat;
    if (column != COLUMN_ROWID) values.coded_kind = e->layout->columns[column].coded_kind;
    sdb__segment_write(&segment->bytes, &values, &segment->summary);
    return segment->bytes.status;
}

static sdb_status encode_segments(struct model *model, struct group_encoding *e)
{
    sdb_fan fan = SDB_FAN_INIT;
    sdb_workers *workers = NULL;
    const sdb_status status = e->builder->raw_bytes < PARALLEL_BYTES_MIN
                                  ? SDB_END : sdb__db_scanners(model->db, &workers);

    if (status < SDB_OK) return status;
    for (size_t i = 0; i < e->count; i++) e->segments[i].bytes.allocator = model->allocator;
    fan.count = e->count;
    fan.part = encode_segment;
    fan.context = e;
    return sdb_fan_run(workers, &fan);
}

static sdb_status store_group(struct model *model, sdb_txn *txn, const struct column_layout *layout,
                              const struct group_encoding *e, struct output *descriptor)
{
    const struct group_builder *builder = e->builder;
    const uint64_t id = sdb__model_next_id(model);
    struct column_key key;

    output_varint(descriptor, id);
    output_varint(descriptor, (uint64_t)group_rowid(builder, 0));
    output_varint(descriptor, builder->rows);
    output_varint(descriptor, builder->raw_bytes);
    for (size_t i = 0; i < e->count; i++) {
        const struct encoded_segment *segment = &e->segments[i];
        const unsigned column = column_id(layout, e->first_column + (int)i);

        key = segment_key(column, id);
        describe_segment(descriptor, column, segment->bytes.buffer.size, &segment->summary);
        TRY(sdb_put(txn, model->keyspace, key_slice(&key), output_slice(&segment->bytes)));
    }
    TRY(descriptor->status);
    key = rowid_key(KEY_GROUP, group_rowid(builder, builder->rows - 1));
    return sdb_put(txn, model->keyspace, key_slice(&key), output_slice(descriptor));
}

sdb_status sdb__group_write(struct model *model, sdb_txn *txn, const struct column_layout *layout,
                            const struct group_builder *builder)
{
    const bool has_gaps =
        group_rowid(builder, builder->rows - 1) - group_rowid(builder, 0) >= builder->rows;
    struct group_encoding e = {builder, layout, has_gaps ? COLUMN_ROWID : 0,
                               layout->count + has_gaps, NULL};
    struct output descriptor = {.allocator = model->allocator};
    sdb_status status;

    e.segments = sdb__mem_zalloc(model->allocator, e.count, sizeof *e.segments);
    if (!e.segments) return SDB_NOMEM;
    status = encode_segments(model, &e);
    if (status == SDB_OK) status = store_group(model, txn, layout, &e, &descriptor);
    for (size_t i = 0; i < e.count; i++)
        sdb__buffer_done(model->allocator, &e.segments[i].bytes.buffer);
    sdb__mem_free(model->allocator, e.segments);
    sdb__buffer_done(model->allocator, &descriptor.buffer);
    return status;
}

sdb_status sdb__group_delete(struct model *model, sdb_txn *txn, const struct column_layout *layout,
                             const struct row_group *group)
{
    struct column_key key;

    for (int i = COLUMN_ROWID; i < (int)layout->count; i++) {
        key = segment_key(column_id(layout, i), group->id);
        if (group->segments[i].size) TRY(sdb__del_known(txn, model->keyspace, key_slice(&key)));
    }
    key = rowid_key(KEY_GROUP, group->last);
    return sdb__del_known(txn, model->keyspace, key_slice(&key));
}

/* ---- loading ------------------------------------------------------------------------------ */

static struct stored_segment parse_segment_entry(struct input *in, uint32_t rows)
{
    struct stored_segment segment = {.size = (uint32_t)input_varint(in, UINT32_MAX)};
    unsigned flags;

    segment.kind = (uint8_t)input_byte(in);
    segment.encoding = (uint8_t)input_byte(in);
    flags = input_byte(in);
    segment.bounds.has_nulls = flags & FLAG_NULLS;
    segment.bounds.has_values = flags & FLAG_VALUES;
    segment.bounds.distinct = input_varint(in, rows);
    segment.bounds.min = input_value(in);
    segment.bounds.max = input_value(in);
    if (segment.kind == SEGMENT_DECIMAL) {
        segment.bounds.decimal_min = input_value(in);
        segment.bounds.decimal_max = input_value(in);
        (void)input_require(in, segment.bounds.decimal_min.type == VALUE_TEXT &&
                                    segment.bounds.decimal_max.type == VALUE_TEXT);
    }
    (void)input_require(in, segment.size && segment.kind < SEGMENT_KIND_COUNT &&
                                segment.encoding < ENCODING_COUNT &&
                                flags <= (FLAG_NULLS | FLAG_VALUES));
    return segment;
}

/* What holds for the segments that are not stored. */
static void imply_segments(const struct column_layout *layout, struct row_group *group)
{
    group->segments[COLUMN_ROWID] = (struct stored_segment){
        .bounds = {.min = value_int(group->first), .max = value_int(group->last),
                   .has_values = true, .distinct = group->rows}};
    for (unsigned i = 0; i < layout->count; i++)
        group->segments[i] =
            (struct stored_segment){.bounds = vector_bounds_of(layout->columns[i].missing)};
}

static void parse_segment_entries(struct input *in, const struct column_layout *layout,
                                  struct row_group *group)
{
    int column = COLUMN_ROWID;
    unsigned lowest = 0;

    while (in->at < in->end && !in->failed) {
        const unsigned id = (unsigned)input_varint(in, layout->last_id);
        const struct stored_segment segment = parse_segment_entry(in, group->rows);

        (void)input_require(in, id >= lowest);
        lowest = id + 1;
        while (column < (int)layout->count && column_id(layout, column) < id) column++;
        if (column < (int)layout->count && column_id(layout, column) == id)
            group->segments[column] = segment;
        else
            group->has_dropped_columns = true;
    }
}

sdb_status sdb__group_parse(sdb_slice key, sdb_slice record, const struct column_layout *layout,
                            struct arena *arena, struct row_group *out)
{
    struct stored_segment *segments = sdb__arena_alloc(arena,
                                                       (layout->count + 1) * sizeof *segments);
    const char *copy = sdb__string_keep(arena, record.size ? record.data : "", record.size);
    struct input in = input_of((sdb_slice){copy, record.size});
    const struct stored_segment *rowids = segments;

    if (!segments || !copy) return SDB_NOMEM;
    if (key.size != ROWID_KEY_SIZE || key_number(key, 1) > COLUMN_ROWID_MAX)
        return sdb__column_corrupt("row group key");
    *out = (struct row_group){.last = (int64_t)key_number(key, 1), .segments = segments + 1};
    out->id = input_varint(&in, COLUMN_ROWID_MAX);
    out->first = (int64_t)input_varint(&in, (uint64_t)out->last);
    out->rows = (uint32_t)input_varint(&in, GROUP_ROWS_MAX);
    out->raw_bytes = input_varint(&in, COLUMN_ROWID_MAX / GROUP_ROWS_MAX);
    imply_segments(layout, out);
    parse_segment_entries(&in, layout, out);
    if (in.failed || !out->first || !out->rows ||
        (rowids->size ? rowids->kind != SEGMENT_INT || out->last - out->first < out->rows
                      : out->last - out->first + 1 != out->rows))
        return sdb__column_corrupt("row group descriptor");
    return SDB_OK;
}

sdb_status sdb__group_load_segment(const struct column_view *view, sdb_txn *txn,
                                   const struct row_group *group, int column, struct segment **out)
{
    const struct model *model = view->model;
    const struct stored_segment *expected = &group->segments[column];
    const struct column_key key = segment_key(column_id(&view->layout, column), group->id);
    struct buffer stored = {0};
    sdb_status status = sdb__model_get_immutable(txn, model->keyspace, key_slice(&key), &stored);
    const bool is_missing = status == SDB_NOTFOUND;

    if (status == SDB_OK && (stored.size != expected->size || stored.data[0] != expected->kind))
        status = SDB_NOTFOUND;
    if (status == SDB_OK) {
        status = sdb__segment_open(model->allocator, (sdb_slice){stored.data, stored.size},
                                   group->rows, out);
        if (status == SDB_CORRUPT) status = SDB_NOTFOUND;
    }
    sdb__buffer_done(model->allocator, &stored);
    if (status != SDB_NOTFOUND) return status;
    if (is_missing && sdb__txn_has_changed(txn))
        return FAIL(SDB_INVALID, "rows of a column table were removed while a query read them");
    return FAIL(SDB_CORRUPT, "a column table has a missing or corrupt segment, for column %d and "
                "rowids %" PRId64 " to %" PRId64 "; restore a backup", column + 1, group->first,
                group->last);
}
