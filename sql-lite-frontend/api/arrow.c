/* SPDX-License-Identifier: Apache-2.0 */
/*
 * arrow.c: rows as Arrow's columns (sdb/arrow.h).
 *
 * Idea: a column is built value by value in the form that Arrow has: a bit for each row that is
 *   there, and numbers, or the ends of texts and their bytes. The first batch is read before anyone
 *   asks, for it may say what types there are.
 * Invariants: I1 what is handed out owns itself, and its memory is no database's: a child
 *   outlives its parent if somebody has moved it out, as the interface allows.
 *   I2 a value is converted only if the conversion is exact. I3 the columns are described after the
 *   first step, which re-plans the statement if the schema has changed. I4 an error is final: the
 *   rows of the failed batch are gone, so continuing would skip them.
 * Costs: some 10 ns a value, and the memory of a batch.
 */
#include <sdb/arrow.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/c_locale.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/api/inherited.h"
#include "sql-lite-frontend/api/session.h"

enum { BATCH_ROWS = 65536, TEXT_MOST = 1 << 30 /* bytes of a column in a batch */ };
enum { DECIMAL128_MOST = 38 }; /* digits */

static const sdb_allocator *const memory = &sdb__mem_default;

/* A column that is being made. */
struct array {
    char format; /* l, g, u, z; b, D (a date), t (a timestamp), d; 0: nothing was there yet */
    struct strict strict; /* of those four */
    bool is_declared;     /* `format` comes from the column's declaration */
    char *name;
    uint8_t *there;   /* a bit a row */
    int64_t *numbers; /* or reals, bits, days; two for a decimal */
    int32_t *ends;    /* of texts, one more than rows */
    char *bytes;
    size_t size, capacity;
    int64_t nulls;
    struct arena texts; /* a value as its type stores it */
};

struct reader {
    sdb_stmt *stmt;
    uint64_t rows;
    struct array *columns;
    unsigned count;
    struct ArrowArray first; /* read ahead, for the types */
    bool has_first, is_over;
    bool has_row;            /* the statement's current row is not in a batch yet */
    uint64_t run;            /* stmt->run.runs of the execution that is being read */
    int failure;             /* the errno value that ended the stream (I4), or 0 */
    char error[400];
};

/* ---- a batch ------------------------------------------------------------------------------ */

static void forget_column(struct array *c)
{
    sdb__mem_free(memory, c->there);
    sdb__mem_free(memory, c->numbers);
    sdb__mem_free(memory, c->ends);
    sdb__mem_free(memory, c->bytes);
    if (c->texts.allocator) sdb__arena_done(&c->texts);
    *c = (struct array){.format = c->format, .strict = c->strict, .is_declared = c->is_declared,
                        .name = c->name};
}

static sdb_status begin_column(struct array *c, uint64_t rows)
{
    c->there = sdb__mem_zalloc(memory, rows / 8 + 1, 1);
    c->numbers = sdb__mem_zalloc(memory, rows + 1, (c->format == 'd' ? 2 : 1) * sizeof *c->numbers);
    c->ends = sdb__mem_zalloc(memory, rows + 2, sizeof *c->ends);
    c->texts.allocator = memory;
    c->capacity = 64;
    c->bytes = sdb__mem_alloc(memory, c->capacity);
    return c->there && c->numbers && c->ends && c->bytes ? SDB_OK : SDB_NOMEM;
}

static sdb_status add_bytes(struct array *c, sdb_slice text)
{
    if (text.size > INT32_MAX - c->size)
        return FAIL(SDB_LIMIT,
                    "column \"%s\" has a value larger than 1 GiB, the limit for Arrow export",
                    c->name);
    while (c->capacity - c->size < text.size) {
        char *larger = sdb__mem_resize(memory, c->bytes, 2 * c->capacity);

        if (!larger) return SDB_NOMEM;
        c->bytes = larger;
        c->capacity *= 2;
    }
    if (text.size) memcpy(c->bytes + c->size, text.data, text.size);
    c->size += text.size;
    return SDB_OK;
}

static char format_of(sdb_type type)
{
    return type == SDB_INTEGER ? 'l' : type == SDB_REAL ? 'g' : type == SDB_TEXT ? 'u' : 'z';
}

static sdb_status inexact(const struct array *c)
{
    return FAIL(SDB_INVALID,
                "column \"%s\" has a value that its Arrow type cannot represent; use CAST",
                c->name);
}

static bool fits_int64(double real)
{
    return real >= -0x1p63 && real < 0x1p63 && (double)(int64_t)real == real;
}

static sdb_status put_as_real(struct array *c, uint64_t row, int64_t integer)
{
    const double real = (double)integer;

    if (!fits_int64(real) || (int64_t)real != integer) return inexact(c);
    memcpy(&c->numbers[row], &real, sizeof real);
    return SDB_OK;
}

/* Whole numbers were followed by a real one: all are reals. */
static sdb_status widen(struct array *c, uint64_t rows)
{
    for (uint64_t i = 0; i < rows; i++) TRY(put_as_real(c, i, c->numbers[i]));
    c->format = 'g';
    return SDB_OK;
}

/* Validates as RFC 3629 does: no overlong forms, no surrogates, nothing above U+10FFFF. */
static bool is_utf8(sdb_slice text)
{
    static const uint32_t minimum[] = {0, 0x80, 0x800, 0x10000};
    const uint8_t *bytes = text.data;

    for (size_t at = 0; at < text.size;) {
        uint32_t code = bytes[at++];
        unsigned more;

        if (code < 0x80) continue;
        more = code >= 0xf0 ? 3 : code >= 0xe0 ? 2 : 1;
        if (code < 0xc0 || code > 0xf4 || text.size - at < more) return false;
        code &= 0x3fu >> more;
        for (const size_t end = at + more; at < end; at++) {
            if ((bytes[at] & 0xc0) != 0x80) return false;
            code = code << 6 | (bytes[at] & 0x3fu);
        }
        if (code < minimum[more] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000))
            return false;
    }
    return true;
}

/* The current value as text. A real is rounded to 15 digits there, so it must read back equal. */
static sdb_status read_text(const struct reader *r, unsigned number, sdb_slice *out)
{
    const sdb_type type = sdb_stmt_type(r->stmt, number);
    char digits[40];

    *out = sdb_stmt_text(r->stmt, number);
    if (type == SDB_TEXT || type == SDB_BLOB) return SDB_OK;
    if (!out->data || !out->size) return FAIL(SDB_NOMEM, "out of memory");
    if (type == SDB_INTEGER) return SDB_OK;
    (void)snprintf(digits, sizeof digits, "%.*s", (int)out->size, (const char *)out->data);
    return c_strtod(digits, NULL) == sdb_stmt_real(r->stmt, number) ? SDB_OK
                                                                    : inexact(&r->columns[number]);
}

/* Since 1970. False: it has a part of one. */
static bool to_microseconds(const struct value *v, int64_t *out)
{
    enum { FRACTION = 20, BEYOND = FRACTION + 6 }; /* where those digits begin */

    *out = (int64_t)sdb__strict_days(v->data) * 86400 + sdb__strict_seconds(v->data);
    for (uint32_t i = FRACTION; i < BEYOND; i++)
        *out = 10 * *out + (i < v->size ? v->data[i] - '0' : 0);
    for (uint32_t i = BEYOND; i < v->size; i++)
        if (v->data[i] != '0') return false;
    return true;
}

/* Its digits without the point, as a number of 128 bits. */
static void to_decimal128(const struct value *v, int64_t *out)
{
    __extension__ __int128 n = 0;

    for (uint32_t i = 0; i < v->size; i++)
        if (v->data[i] >= '0') n = 10 * n + (v->data[i] - '0');
    if (v->data[0] == '-') n = -n;
    memcpy(out, &n, sizeof n);
}

/* Of a STRICT table's type. A compound, or a damaged file, may have others in such a column. */
static sdb_status add_strict(const struct reader *r, unsigned number, uint64_t row)
{
    struct array *c = &r->columns[number];
    const sdb_type type = sdb_stmt_type(r->stmt, number);
    struct value v = value_int(sdb_stmt_int(r->stmt, number));
    sdb_status status;
    int32_t days;

    if (c->format != 'b') {
        sdb_slice text;

        TRY(read_text(r, number, &text));
        v = value_text(text.data, text.size);
    }
    sdb__arena_reset(&c->texts);
    status = type == SDB_BLOB || (c->format == 'b' && type != SDB_INTEGER)
                 ? SDB_END : sdb__strict_take(c->strict, &c->texts, &v);
    if (status == SDB_OK && c->format == 't' && !to_microseconds(&v, &c->numbers[row]))
        status = SDB_END;
    if (status == SDB_END) return inexact(c);
    TRY(status);
    if (c->format == 'b') ((uint8_t *)c->numbers)[row / 8] |= (uint8_t)(v.i << row % 8);
    if (c->format == 'd') to_decimal128(&v, &c->numbers[2 * row]);
    if (c->format != 'D') return SDB_OK;
    days = sdb__strict_days(v.data);
    memcpy((char *)c->numbers + row * sizeof days, &days, sizeof days);
    return SDB_OK;
}

/* Adds the present row's value as row `row`. `settled`: others have been told the type. */
static sdb_status add_value(const struct reader *r, unsigned number, uint64_t row, bool settled)
{
    struct array *c = &r->columns[number];
    sdb_type type = sdb_stmt_type(r->stmt, number);
    const double real = type == SDB_REAL ? sdb_stmt_real(r->stmt, number) : 0;
    sdb_slice text;

    c->ends[row + 1] = (int32_t)c->size;
    if (type == SDB_NULL) {
        c->nulls++;
        return SDB_OK;
    }
    if (!c->format) c->format = format_of(type);
    if (c->format == 'l' && type == SDB_REAL && !settled && !c->is_declared) TRY(widen(c, row));
    if ((c->format == 'l' && type != SDB_INTEGER && (type != SDB_REAL || !fits_int64(real))) ||
        (c->format == 'g' && type != SDB_INTEGER && type != SDB_REAL) ||
        (c->format == 'u' && type == SDB_BLOB))
        return FAIL(SDB_INVALID, "column \"%s\" has values of several types, but an Arrow column "
                    "has one; use CAST", c->name);
    c->there[row / 8] |= (uint8_t)(1u << row % 8);
    if (c->strict.type) return add_strict(r, number, row);
    if (c->format == 'l') {
        c->numbers[row] = sdb_stmt_int(r->stmt, number);
    } else if (c->format == 'g') {
        if (type == SDB_INTEGER) return put_as_real(c, row, sdb_stmt_int(r->stmt, number));
        memcpy(&c->numbers[row], &real, sizeof real);
    } else {
        TRY(read_text(r, number, &text));
        if (c->format == 'u' && !is_utf8(text))
            return FAIL(SDB_INVALID,
                        "column \"%s\" has text that is not valid UTF-8; CAST it AS BLOB", c->name);
        TRY(add_bytes(c, text));
        c->ends[row + 1] = (int32_t)c->size;
    }
    return SDB_OK;
}

static bool is_full(const struct reader *r)
{
    for (unsigned i = 0; i < r->count; i++)
        if (r->columns[i].size > TEXT_MOST) return true;
    return false;
}

static sdb_status next_row(struct reader *r)
{
    if (!r->has_row) return sdb_stmt_step(r->stmt);
    r->has_row = false;
    return SDB_OK;
}

/* Reads rows into the columns. */
static sdb_status read_rows(struct reader *r, bool settled, uint64_t *out_rows)
{
    sdb_status status = SDB_OK;
    uint64_t row = 0;

    if (r->stmt->state == STMT_READY || r->stmt->run.runs != r->run)
        return FAIL(SDB_INVALID, "the statement was reset while its Arrow stream was being read");
    for (unsigned i = 0; i < r->count; i++) TRY(begin_column(&r->columns[i], r->rows));
    while (row < r->rows && !is_full(r) && (status = next_row(r)) == SDB_OK) {
        for (unsigned i = 0; i < r->count; i++) TRY(add_value(r, i, row, settled));
        row++;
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
static sdb_status end_column(struct array *c, uint64_t rows, struct ArrowArray *out)
{
    bool texts = c->format == 'u' || c->format == 'z';

    TRY(begin_array(out, rows, texts ? 3 : 2, 0));
    out->null_count = c->nulls;
    out->buffers[0] = c->there;
    out->buffers[1] = texts ? (void *)c->ends : (void *)c->numbers;
    if (texts) out->buffers[2] = c->bytes;
    c->there = NULL;
    if (texts) {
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
    for (unsigned i = 0; i < r->count; i++)
        if (!r->columns[i].format && status == SDB_OK) r->columns[i].format = 'u';
    if (status == SDB_OK && rows) {
        status = begin_array(out, rows, 1, r->count);
        for (unsigned i = 0; i < r->count && status == SDB_OK; i++)
            status = end_column(&r->columns[i], rows, out->children[i]);
        if (status != SDB_OK) out->release(out);
    }
    for (unsigned i = 0; i < r->count; i++) forget_column(&r->columns[i]);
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
    char *both = sdb__mem_alloc(memory, format_size + name_size);

    *schema = (struct ArrowSchema){.flags = children ? 0 : ARROW_FLAG_NULLABLE,
                                   .release = release_schema, .private_data = both};
    if (!both) return SDB_NOMEM;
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

static int get_schema(struct ArrowArrayStream *stream, struct ArrowSchema *out)
{
    struct reader *r = stream->private_data;
    sdb_status status = begin_schema(out, "+s", "", r->count);

    for (unsigned i = 0; i < r->count && status == SDB_OK; i++) {
        const struct array *c = &r->columns[i];
        char own[16] = {c->format};

        if (c->format == 'd')
            (void)snprintf(own, sizeof own, "d:%d,%d", c->strict.precision, c->strict.places);
        if (c->format == 'D' || c->format == 't')
            (void)snprintf(own, sizeof own, "%s", c->format == 'D' ? "tdD" : "tsu:");
        status = begin_schema(out->children[i], own, c->name, 0);
    }
    if (status != SDB_OK) release_schema(out);
    return answer(r, status);
}

static int get_next(struct ArrowArrayStream *stream, struct ArrowArray *out)
{
    struct reader *r = stream->private_data;

    *out = (struct ArrowArray){0};
    if (!r->failure) r->failure = answer(r, session_check_process(r->stmt->sql));
    if (r->failure) return r->failure;
    if (!r->has_first) return r->failure = answer(r, read_batch(r, true, out));
    *out = r->first;
    r->has_first = false;
    return 0;
}

static const char *get_last_error(struct ArrowArrayStream *stream)
{
    struct reader *r = stream->private_data;

    return r->error[0] ? r->error : NULL;
}

static void free_reader(struct reader *r)
{
    if (r->has_first && r->first.release) r->first.release(&r->first);
    for (unsigned i = 0; r->columns && i < r->count; i++) sdb__mem_free(memory, r->columns[i].name);
    sdb__mem_free(memory, r->columns);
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
    switch (type && *type ? sdb__affinity_of(type) : AFFINITY_NONE) {
    case AFFINITY_INTEGER: return 'l';
    case AFFINITY_REAL: return 'g';
    case AFFINITY_TEXT: return 'u';
    case AFFINITY_BLOB: return 'z';
    default: return 0;
    }
}

/* So does the type of a STRICT table. A DECIMAL has to say its digits, and have few enough. */
static void take_strict(struct array *c, const struct fact *fact)
{
    struct strict type = {.type = fact->strict};

    if (type.type == STRICT_DECIMAL) {
        if (fact->of) type = fact->of->columns[fact->of_column].strict;
        if (!type.precision || type.precision > DECIMAL128_MOST) return;
    } else if (type.type < STRICT_BOOLEAN || type.type == STRICT_UUID) {
        return;
    }
    c->strict = type;
    c->format = "bDtd"[type.type - STRICT_BOOLEAN];
}

static sdb_status begin(struct reader *r)
{
    const sdb_status status = sdb_stmt_step(r->stmt); /* I3 */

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
        if (!r->columns[i].name) return SDB_NOMEM;
        if (!is_utf8((sdb_slice){r->columns[i].name, strlen(r->columns[i].name)}))
            return FAIL(SDB_INVALID, "the name of column %u is not valid UTF-8; rename it with AS",
                        i + 1);
    }
    TRY(read_batch(r, false, &r->first));
    r->has_first = true;
    return SDB_OK;
}

sdb_status sdb_stmt_arrow(sdb_stmt *stmt, uint64_t rows, struct ArrowArrayStream *out_stream)
{
    struct reader *r;
    sdb_status status;

    if (!stmt || !out_stream) return FAIL(SDB_INVALID, "sdb_stmt_arrow: an argument is NULL");
    if (rows > UINT32_MAX) return FAIL(SDB_LIMIT,
                                       "sdb_stmt_arrow: a batch must have fewer than 2^32 rows");
    if (!sdb_stmt_columns(stmt))
        return FAIL(SDB_INVALID, "sdb_stmt_arrow: the statement has no result columns");
    r = sdb__mem_zalloc(memory, 1, sizeof *r);
    if (!r) return SDB_NOMEM;
    sdb_stmt_reset(stmt);
    *r = (struct reader){.stmt = stmt, .rows = rows ? rows : BATCH_ROWS};
    status = begin(r);
    if (status != SDB_OK) {
        sdb_stmt_reset(stmt);
        free_reader(r);
        return status;
    }
    *out_stream = (struct ArrowArrayStream){get_schema, get_next, get_last_error, release_stream,
                                            r};
    return SDB_OK;
}
