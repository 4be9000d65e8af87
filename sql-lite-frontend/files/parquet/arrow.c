/* SPDX-License-Identifier: Apache-2.0 */
/*
 * arrow.c: rows as Arrow's columns (sdb/arrow.h).
 *
 * Idea: each column of a batch is built in Arrow's layout (arrow_column.h). The first batch is read
 *   before anyone asks, for it may say what types there are.
 * Invariants: I1 what is handed out owns itself, and its memory is no database's: a child
 *   outlives its parent if somebody has moved it out, as the interface allows.
 *   I2 a value is converted only if the conversion is exact. I3 the columns are described after the
 *   first step, which re-plans the statement if the schema has changed. I4 an error is final: the
 *   rows of the failed batch are gone, so continuing would skip them.
 * Costs: some 10 ns a value, less for numbers from a typed pipeline; and the memory of a batch.
 */
#include <sdb/arrow_resume.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_convert.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/files/parquet/arrow_column.h"
#include "sql-lite-frontend/batch/vector_plan.h"
#include "sql-lite-frontend/schema/nested_type.h"
#include "engine/text/embedding.h"

enum { BATCH_ROWS = 65536, TEXT_MOST = 1 << 30 /* bytes of text in a batch */ };
enum { FIRST_ROWS = 16, GROWN_ROWS_MAX = 1 << 30 };
enum { FLAG_NANOS = 1 << 30 }; /* an internal flag beside those of sdb_stmt_arrow_resume */
enum { METADATA_BYTES = 3 * sizeof(int32_t) + sizeof TYPE_HINT_KEY + TYPE_HINT_SIZE };
enum { DECIMAL128_MOST = 38 }; /* digits */

static const sdb_allocator *const memory = &sdb__mem_default;

struct reader {
    sdb_stmt *stmt;
    uint64_t rows, bytes; /* a batch ends at so many rows, or after so many bytes of text */
    uint64_t capacity;    /* rows that the buffers of the current batch can hold */
    unsigned flags;       /* of sdb_stmt_arrow_resume */
    struct arrow_column *columns;
    unsigned count;
    struct ArrowArray first; /* read ahead, for the types */
    bool has_first, is_over;
    bool has_row;            /* the statement's current row is not in a batch yet */
    uint64_t run;            /* stmt->run.runs of the execution that is being read */
    int failure;             /* the errno value that ended the stream (I4), or 0 */
    char error[400];
};

/* ---- a batch ------------------------------------------------------------------------------ */

static bool is_full(const struct reader *r)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < r->count; i++) bytes += r->columns[i].size;
    return bytes > r->bytes;
}

static sdb_status next_row(struct reader *r)
{
    if (!r->has_row) return sdb_stmt_step(r->stmt);
    r->has_row = false;
    return SDB_OK;
}

/*
 * Takes whole vectors from a typed pipeline, once its present batch of rows is used up. It leaves
 * room for one more row, so that the statement is on a row whenever the caller has control.
 */
static sdb_status read_vectors(struct reader *r, bool settled, uint64_t *row)
{
    sdb_stmt *stmt = r->stmt;
    const struct vector *vectors = NULL;
    sdb_status status = SDB_OK;
    struct selection s = {0};

    if (!stmt->rows || stmt->kept || stmt->row + 1 < stmt->rows->count) return SDB_OK;
    stmt->steps = true;
    stmt->sql->running++;
    while (status == SDB_OK && r->capacity - *row > VECTOR_ROWS && !is_full(r) &&
           (status = sdb__op_next_vectors(stmt->rows, &vectors, &s)) == SDB_OK) {
        for (unsigned i = 0; i < r->count && status == SDB_OK; i++)
            status = sdb__arrow_column_add_vector(&r->columns[i], &vectors[i], s, *row, settled);
        *row += s.count;
        if (status == SDB_OK) status = run_check(&stmt->run);
    }
    stmt->sql->running--;
    stmt->steps = false;
    if (status >= SDB_OK) return SDB_OK;
    sdb__stmt_stop(stmt, false);
    return status;
}

/* Doubles a full first batch: up to r->rows, or further if later rows could change a type. */
static sdb_status grow_first_batch(struct reader *r)
{
    const uint64_t rows = r->capacity;
    const uint64_t max = rows < r->rows ? r->rows : GROWN_ROWS_MAX;
    bool is_inferred = false;

    assert(!r->has_first);
    for (unsigned i = 0; r->flags & SDB_ARROW_INFER_FROM_ALL && i < r->count; i++)
        is_inferred |= sdb__arrow_column_is_inferred(&r->columns[i]);
    if (rows >= max || (rows >= r->rows && !is_inferred)) return SDB_OK;
    r->capacity = 2 * rows < max ? 2 * rows : max;
    for (unsigned i = 0; i < r->count; i++)
        TRY(sdb__arrow_column_grow(&r->columns[i], rows, r->capacity));
    return SDB_OK;
}

/* Reads rows into the columns. */
static sdb_status read_rows(struct reader *r, bool settled, uint64_t *out_rows)
{
    sdb_status status = SDB_OK;
    uint64_t row = 0;

    if (r->stmt->state == STMT_READY || r->stmt->run.runs != r->run)
        return FAIL(SDB_INVALID, "the statement was reset while its Arrow stream was being read");
    r->capacity = settled || r->rows < FIRST_ROWS ? r->rows : FIRST_ROWS;
    for (unsigned i = 0; i < r->count; i++)
        TRY(sdb__arrow_column_begin(&r->columns[i], r->capacity));
    while (row < r->capacity && (status = next_row(r)) == SDB_OK) {
        for (unsigned i = 0; i < r->count; i++)
            TRY(sdb__arrow_column_add(&r->columns[i], *sdb__method_column(r->stmt, i), row,
                                      settled));
        row++;
        if (is_full(r)) break;
        if (row == r->capacity && !settled) TRY(grow_first_batch(r));
        TRY(read_vectors(r, settled, &row));
    }
    r->is_over = status == SDB_END;
    *out_rows = row;
    return status == SDB_END ? SDB_OK : status;
}

/* ---- what Arrow is handed ----------------------------------------------------------------- */

static void release_array(struct ArrowArray *array)
{
    for (int64_t i = 0; i < array->n_children; i++) {
        if (array->children[i]->release) array->children[i]->release(array->children[i]);
        sdb__mem_free(memory, array->children[i]);
    }
    for (int64_t i = 0; i < array->n_buffers; i++)
        sdb__mem_free(memory, (void *)(uintptr_t)array->buffers[i]);
    sdb__mem_free(memory, array->children);
    sdb__mem_free(memory, array->buffers);
    array->release = NULL;
}

static sdb_status begin_array(struct ArrowArray *array, uint64_t rows, int64_t buffers,
                              int64_t children)
{
    *array = (struct ArrowArray){.length = (int64_t)rows, .release = release_array};
    array->buffers = sdb__mem_zalloc(memory, (size_t)buffers, sizeof *array->buffers);
    if (!array->buffers) return SDB_NOMEM;
    array->n_buffers = buffers;
    array->children = sdb__mem_zalloc(memory, (size_t)children + 1, sizeof *array->children);
    for (; array->children && array->n_children < children; array->n_children++) {
        array->children[array->n_children] = sdb__mem_zalloc(memory, 1, sizeof **array->children);
        if (!array->children[array->n_children]) return SDB_NOMEM;
    }
    return array->children ? SDB_OK : SDB_NOMEM;
}

/* Hands a column's memory over. */
static sdb_status end_column(struct arrow_column *c, uint64_t rows, struct ArrowArray *out)
{
    bool texts = c->format == 'u' || c->format == 'z';

    TRY(begin_array(out, rows, texts ? 3 : c->format == 'S' ? 1 : 2, c->child_count));
    for (unsigned i = 0; i < c->child_count; i++)
        TRY(end_column(&c->children[i], c->children[i].length, out->children[i]));
    out->null_count = c->nulls;
    out->buffers[0] = c->there;
    c->there = NULL;
    if (c->format == 'S') return SDB_OK;
    out->buffers[1] = texts || c->format == 'L' ? (void *)c->ends : (void *)c->numbers;
    if (c->format == 'L') {
        c->ends = NULL;
    } else if (texts) {
        out->buffers[2] = c->bytes;
        c->ends = NULL;
        c->bytes = NULL;
    } else {
        c->numbers = NULL;
    }
    return SDB_OK;
}

/* The next batch; one without `release` if there are no more rows. */
static sdb_status read_batch(struct reader *r, bool settled, struct ArrowArray *out)
{
    uint64_t rows = 0;
    sdb_status status = r->is_over ? SDB_OK : read_rows(r, settled, &rows);

    *out = (struct ArrowArray){0};
    for (unsigned i = 0; i < r->count && status == SDB_OK; i++) {
        struct arrow_column *c = &r->columns[i];

        if (!settled) status = sdb__arrow_column_settle(c, rows);
        if (c->is_duration) status = sdb__arrow_column_to_durations(c, rows, settled);
    }
    if (status == SDB_OK && rows) {
        status = begin_array(out, rows, 1, r->count);
        for (unsigned i = 0; i < r->count && status == SDB_OK; i++)
            status = end_column(&r->columns[i], rows, out->children[i]);
        if (status != SDB_OK) out->release(out);
    }
    for (unsigned i = 0; i < r->count; i++) sdb__arrow_column_clear(&r->columns[i]);
    return status;
}

static void release_schema(struct ArrowSchema *schema)
{
    for (int64_t i = 0; i < schema->n_children; i++) {
        if (schema->children[i]->release) schema->children[i]->release(schema->children[i]);
        sdb__mem_free(memory, schema->children[i]);
    }
    sdb__mem_free(memory, schema->children);
    sdb__mem_free(memory, schema->private_data);
    schema->release = NULL;
}

static sdb_status begin_schema(struct ArrowSchema *schema, const char *format, const char *name,
                               unsigned children)
{
    const size_t format_size = strlen(format) + 1, name_size = strlen(name) + 1;
    char *both = sdb__mem_alloc(memory, METADATA_BYTES + format_size + name_size);

    *schema = (struct ArrowSchema){.flags = children ? 0 : ARROW_FLAG_NULLABLE,
                                   .release = release_schema, .private_data = both};
    if (!both) return SDB_NOMEM;
    both += METADATA_BYTES;
    schema->format = memcpy(both, format, format_size);
    schema->name = memcpy(both + format_size, name, name_size);
    schema->children = sdb__mem_zalloc(memory, children + 1u, sizeof *schema->children);
    for (; schema->children && schema->n_children < children; schema->n_children++) {
        struct ArrowSchema *child = sdb__mem_zalloc(memory, 1, sizeof *child);

        if (!child) return SDB_NOMEM;
        schema->children[schema->n_children] = child;
    }
    return schema->children ? SDB_OK : SDB_NOMEM;
}

/* ---- the stream --------------------------------------------------------------------------- */

static int answer(struct reader *r, sdb_status status)
{
    if (status == SDB_OK) return 0;
    (void)snprintf(r->error, sizeof r->error, "%s",
                   status == SDB_NOMEM && !sdb_errno() ? "out of memory" : sdb_errmsg());
    return status == SDB_NOMEM ? ENOMEM : status == SDB_INVALID ? EINVAL : EIO;
}

/* Metadata is the number of entries, then each key and value after its size. */
static void write_hint_metadata(const char *hint, struct ArrowSchema *out)
{
    const char *const texts[] = {"", TYPE_HINT_KEY, hint};
    char *at = out->private_data;

    out->metadata = at;
    for (unsigned i = 0; i < 3; i++) {
        const size_t size = strlen(texts[i]);

        memcpy(at, &(int32_t){i ? (int32_t)size : 1}, sizeof(int32_t));
        memcpy(at + sizeof(int32_t), texts[i], size);
        at += sizeof(int32_t) + size;
    }
}

static sdb_status write_column_schema(const struct arrow_column *c, struct ArrowSchema *out)
{
    char own[16] = {c->format};

    if (c->format == 'd')
        (void)snprintf(own, sizeof own, "d:%d,%d", c->strict.precision, c->strict.places);
    if (c->format == 'D') (void)snprintf(own, sizeof own, "tdD");
    if (c->format == 'i') (void)snprintf(own, sizeof own, c->is_duration ? "tDu" : "tin");
    if (c->format == 'T') (void)snprintf(own, sizeof own, c->has_nanos ? "ttn" : "ttu");
    if (c->format == 't')
        (void)snprintf(own, sizeof own, "ts%c:%s", c->has_nanos ? 'n' : 'u',
                       c->strict.type == STRICT_TIMESTAMPTZ ? "UTC" : "");
    if (c->child_count) (void)snprintf(own, sizeof own, c->format == 'L' ? "+l" : "+s");
    TRY(begin_schema(out, own, c->name, c->child_count));
    out->flags = ARROW_FLAG_NULLABLE;
    if (*c->type_hint && (c->format == 'u' || c->format == 'z' || c->vector_format))
        write_hint_metadata(c->type_hint, out);
    for (unsigned i = 0; i < c->child_count; i++)
        TRY(write_column_schema(&c->children[i], out->children[i]));
    return SDB_OK;
}

static int get_schema(struct ArrowArrayStream *stream, struct ArrowSchema *out)
{
    struct reader *r = stream->private_data;
    sdb_status status = begin_schema(out, "+s", "", r->count);

    for (unsigned i = 0; i < r->count && status == SDB_OK; i++)
        status = write_column_schema(&r->columns[i], out->children[i]);
    if (status != SDB_OK) release_schema(out);
    return answer(r, status);
}

static int get_next(struct ArrowArrayStream *stream, struct ArrowArray *out)
{
    struct reader *r = stream->private_data;

    *out = (struct ArrowArray){0};
    if (!r->failure) r->failure = answer(r, sdb__arrow_next(stream, out));
    return r->failure;
}

static const char *get_last_error(struct ArrowArrayStream *stream)
{
    struct reader *r = stream->private_data;

    return r->error[0] ? r->error : NULL;
}

static void free_arrow_columns(struct arrow_column *columns, unsigned count)
{
    for (unsigned i = 0; columns && i < count; i++) {
        sdb__mem_free(memory, columns[i].name);
        free_arrow_columns(columns[i].children, columns[i].child_count);
    }
    sdb__mem_free(memory, columns);
}

static void free_reader(struct reader *r)
{
    if (r->has_first && r->first.release) r->first.release(&r->first);
    free_arrow_columns(r->columns, r->count);
    sdb__mem_free(memory, r);
}

static void release_stream(struct ArrowArrayStream *stream)
{
    struct reader *r = stream->private_data;

    sdb_stmt_reset(r->stmt);
    free_reader(r);
    stream->release = NULL;
}

/* What a column was declared as says its type, if it is one of Arrow's. */
static char declared_format(const char *type)
{
    if (type && sdb__type_name_is_spatial(type)) return 0; /* geometry(Point) is no integer */
    switch (type && *type ? sdb__affinity_of(type) : AFFINITY_NONE) {
    case AFFINITY_INTEGER: return 'l';
    case AFFINITY_REAL: return 'g';
    case AFFINITY_TEXT: return 'u';
    case AFFINITY_BLOB: return 'z';
    default: return 0;
    }
}

/* So does the type of a STRICT table. A DECIMAL has to say its digits, and have few enough. */
static void take_strict(struct arrow_column *c, const struct fact *fact)
{
    static const char formats[] = {
        [STRICT_BOOLEAN] = 'b', [STRICT_DATE] = 'D', [STRICT_TIMESTAMP] = 't',
        [STRICT_DECIMAL] = 'd', [STRICT_TIME] = 'T', [STRICT_TIMESTAMPTZ] = 't',
        [STRICT_INTERVAL] = 'i', [STRICT_LIST] = 'L', [STRICT_STRUCT] = 'S'};
    const struct strict type = type_or_shape(fact->strict);

    c->has_documents = strict_has_shape(fact->strict);
    c->vector_format = fact->vector_format;
    sdb__type_hint_write(type, fact->type, fact->vector_format, c->type_hint);
    if (type.type == STRICT_UUID || type.type == STRICT_JSON) c->format = 'u';
    if (c->vector_format) {
        c->format = 'L';
    } else if (type.type == STRICT_DECIMAL &&
               (!type.precision || type.precision > DECIMAL128_MOST)) {
        if (type.precision || type.flags != DECIMAL_COMPUTED) return;
        c->format = 'g'; /* its scale depends on a value, such as a parameter */
        c->strict = type;
    } else if (formats[type.type]) {
        c->format = formats[type.type];
        c->strict = type;
    }
}

/* The format of an expression. Its values may differ, as in a sum over a table without STRICT. */
static char expected_format(struct strict type)
{
    static const char formats[] = {[STRICT_INT] = 'l', [STRICT_INTEGER] = 'l', [STRICT_REAL] = 'g',
                                   [STRICT_TEXT] = 'u', [STRICT_BLOB] = 'z'};

    if (type.type >= sizeof formats) return 0;
    return formats[type.type];
}

static sdb_status describe_elements(struct arrow_column *c)
{
    c->children = sdb__mem_zalloc(memory, 1, sizeof *c->children);
    if (!c->children) return SDB_NOMEM;
    c->child_count = 1;
    c->children->format = c->vector_format == EMBEDDING_FLOAT64 ? 'g' : 'f';
    c->children->is_declared = true;
    c->children->name = sdb__mem_strdup(memory, "item");
    return c->children->name ? SDB_OK : SDB_NOMEM;
}

/* Fields without names are called v1, v2 and so on. */
static sdb_status describe_children(struct arrow_column *c)
{
    const struct nested_type *type;

    if (c->vector_format) return describe_elements(c);
    if (!strict_is_nested(c->strict)) return SDB_OK;
    type = sdb__nested_type(c->strict);
    if (!sdb__parquet_is_utf8(type->name, strlen(type->name)))
        return FAIL(SDB_INVALID, "a field name in column \"%s\" is not valid UTF-8", c->name);
    c->children = sdb__mem_zalloc(memory, type->count, sizeof *c->children);
    if (!c->children) return SDB_NOMEM;
    while (c->child_count < type->count) {
        const struct nested_field *field = &type->fields[c->child_count];
        struct arrow_column *child = &c->children[c->child_count++];
        char name[16] = "item";

        if (c->format == 'S') (void)snprintf(name, sizeof name, "v%u", c->child_count);
        child->name = sdb__mem_strdup(memory, *field->name ? field->name : name);
        if (!child->name) return SDB_NOMEM;
        child->format = expected_format(field->type);
        take_strict(child, &(struct fact){.strict = field->type});
        child->is_declared = child->format != 0;
        child->has_nanos = c->has_nanos;
        TRY(describe_children(child));
    }
    return SDB_OK;
}

static sdb_status begin(struct reader *r, bool resumes)
{
    const sdb_status status = resumes && r->stmt->state == STMT_ROWS    ? SDB_OK
                              : resumes && r->stmt->state == STMT_READY ? SDB_END
                              : sdb_stmt_step(r->stmt); /* I3 */

    if (status != SDB_OK && status != SDB_END) return status;
    r->has_row = status == SDB_OK;
    r->is_over = status == SDB_END;
    r->run = r->stmt->run.runs;
    r->count = sdb_stmt_columns(r->stmt);
    r->columns = sdb__mem_zalloc(memory, r->count + 1u, sizeof *r->columns);
    if (!r->columns) return SDB_NOMEM;
    for (unsigned i = 0; i < r->count; i++) {
        r->columns[i].name = sdb__mem_strdup(memory, sdb_stmt_name(r->stmt, i));
        r->columns[i].format = declared_format(sdb_stmt_declared(r->stmt, i));
        take_strict(&r->columns[i], &r->stmt->columns[i]);
        r->columns[i].is_declared = r->columns[i].format != 0;
        if (!r->columns[i].is_declared)
            r->columns[i].expected = expected_format(r->stmt->columns[i].strict);
        r->columns[i].has_nanos = r->flags & FLAG_NANOS;
        r->columns[i].is_duration =
            r->columns[i].format == 'i' && r->flags & SDB_ARROW_INTERVALS_AS_DURATIONS;
        if (!r->columns[i].name) return SDB_NOMEM;
        if (!sdb__parquet_is_utf8(r->columns[i].name, strlen(r->columns[i].name)))
            return FAIL(SDB_INVALID, "the name of column %u is not valid UTF-8; rename it with AS",
                        i + 1);
        TRY(describe_children(&r->columns[i]));
    }
    TRY(read_batch(r, false, &r->first));
    r->has_first = true;
    return SDB_OK;
}

sdb_status sdb_stmt_arrow(sdb_stmt *stmt, uint64_t rows, struct ArrowArrayStream *out_stream)
{
    return sdb__arrow_open(stmt, rows, TEXT_MOST, false, out_stream);
}

sdb_status sdb__arrow_next(struct ArrowArrayStream *stream, struct ArrowArray *out)
{
    struct reader *r = stream->private_data;

    *out = (struct ArrowArray){0};
    TRY(session_check_process(r->stmt->sql));
    if (!r->has_first) return read_batch(r, true, out);
    *out = r->first;
    r->has_first = false;
    return SDB_OK;
}

const struct arrow_column *sdb__arrow_columns(const struct ArrowArrayStream *stream)
{
    return ((const struct reader *)stream->private_data)->columns;
}

static sdb_status open_arrow_stream(sdb_stmt *stmt, uint64_t rows, uint64_t bytes, bool resumes,
                                    unsigned flags, struct ArrowArrayStream *out_stream)
{
    struct reader *r;
    sdb_status status;

    if (!stmt || !out_stream) return FAIL(SDB_INVALID, "sdb_stmt_arrow: an argument is NULL");
    if (rows > UINT32_MAX) return FAIL(SDB_LIMIT,
                                       "sdb_stmt_arrow: a batch must have fewer than 2^32 rows");
    if (!sdb_stmt_columns(stmt))
        return FAIL(SDB_INVALID, "sdb_stmt_arrow: the statement has no result columns");
    TRY(sdb__stmt_check_may_drop_rows(stmt, "a conversion to Arrow, Parquet or a data frame"));
    r = sdb__mem_zalloc(memory, 1, sizeof *r);
    if (!r) return SDB_NOMEM;
    if (!resumes) sdb_stmt_reset(stmt);
    *r = (struct reader){.stmt = stmt, .rows = rows ? rows : BATCH_ROWS, .bytes = bytes,
                         .flags = flags};
    status = begin(r, resumes);
    if (status != SDB_OK) {
        sdb_stmt_reset(stmt);
        free_reader(r);
        return status;
    }
    *out_stream = (struct ArrowArrayStream){get_schema, get_next, get_last_error, release_stream,
                                            r};
    return SDB_OK;
}

sdb_status sdb__arrow_open(sdb_stmt *stmt, uint64_t rows, uint64_t bytes, bool uses_nanos,
                           struct ArrowArrayStream *out_stream)
{
    return open_arrow_stream(stmt, rows, bytes, false, uses_nanos ? FLAG_NANOS : 0, out_stream);
}

sdb_status sdb_stmt_arrow_resume(sdb_stmt *stmt, uint64_t rows, unsigned flags,
                                 struct ArrowArrayStream *out_stream)
{
    if (flags & ~(unsigned)(SDB_ARROW_INFER_FROM_ALL | SDB_ARROW_INTERVALS_AS_DURATIONS))
        return FAIL(SDB_INVALID, "sdb_stmt_arrow_resume: unknown flags %#x", flags);
    if (stmt) TRY(session_check_process(stmt->sql));
    return open_arrow_stream(stmt, rows, TEXT_MOST, true, flags, out_stream);
}
