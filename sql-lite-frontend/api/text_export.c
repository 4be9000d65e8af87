/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_export.c: the CSV, JSON and xlsx of COPY TO and `sdb export`.
 *
 * The output is meant to load again with the same types: booleans are true and false, reals keep
 * all their digits, and in CSV an empty cell is NULL while "" is empty text.
 * Memory holds one row, except for xlsx.
 */
#include "sql-lite-frontend/api/text_export.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/formats/tabular/column_type.h"
#include "engine/formats/xlsx/xlsx_writer.h"
#include "engine/text/embedding.h"
#include "engine/text/formula_guard.h"
#include "engine/text/json.h"
#include "engine/text/text_cell.h"
#include "engine/text/text_writer.h"
#include "engine/text/utf8.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/types/nested_value.h"

enum { EXPORT_FLUSH_BYTES = 256 << 10 };

struct export_column {
    const char *name; /* unique in JSON */
    bool is_boolean, is_json, is_vector;
    bool has_json_members; /* it is a list or struct with the type JSON inside */
    bool has_null, has_text; /* in the rows so far */
    bool is_loose;        /* its values need not have its declared type */
    uint8_t reader_type;  /* from sdb__reader_type_of */
    uint8_t guessed_type; /* what an import would infer from its first time, or TYPE_INFERRED */
    enum xlsx_form text_form;
    sdb_type first_type; /* of its values; a real may count as an integer */
};

struct export_run {
    struct text_export *job;
    sdb_stmt *stmt;
    struct export_column *columns;
    unsigned count;
    struct arena arena;
    struct text_writer out;
    struct arena row_arena;
    struct xlsx_writer sheet;
};

bool sdb__export_choose(struct text_export *job, const char *format)
{
    static const struct {
        const char *name;
        enum export_format format;
        char separator;
    } formats[] = {{"csv", EXPORT_CSV, ','},        {"tsv", EXPORT_CSV, '\t'},
                   {"json", EXPORT_JSON, 0},        {"jsonl", EXPORT_JSON_LINES, 0},
                   {"ndjson", EXPORT_JSON_LINES, 0}, {"xlsx", EXPORT_XLSX, 0}};

    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
        if (ascii_casecmp(formats[i].name, format) != 0) continue;
        job->format = formats[i].format;
        job->separator = formats[i].separator;
        return true;
    }
    return false;
}

/* ---- cells -------------------------------------------------------------------------------- */

/* Any common separator is quoted, so that a reader that guesses the separator is not misled. */
static bool needs_csv_quotes(const struct text_export *job, const char *text, size_t size)
{
    if (!size || text[0] == ' ' || text[size - 1] == ' ' || text[0] == '\357') return true;
    for (size_t i = 0; i < size; i++) {
        const char byte = text[i];

        if (byte == job->separator || byte == '"' || byte == ',' || byte == ';' || byte == '|' ||
            (unsigned char)byte < ' ')
            return true;
    }
    return job->null_text &&
           cell_equals(&(struct text_cell){.text = text, .size = (uint32_t)size}, job->null_text);
}

static void export_csv_text(struct export_run *e, const char *text, size_t size)
{
    const char *quote = needs_csv_quotes(e->job, text, size) ? "\"" : "";

    write_text(&e->out, quote);
    if (!e->job->is_raw && formula_needs_guard(text, size)) {
        write_text(&e->out, "'");
        e->job->guarded++;
    }
    for (const char *found; size && (found = memchr(text, '"', size)); text = found + 1) {
        sdb__write_bytes(&e->out, text, (size_t)(found - text));
        write_text(&e->out, "\"\"");
        size -= (size_t)(found + 1 - text);
    }
    sdb__write_bytes(&e->out, text, size);
    write_text(&e->out, quote);
}

/* Numbers and booleans have the same form in all formats. Returns false for other values. */
static bool export_number(struct export_run *e, unsigned column, sdb_type type)
{
    if (type == SDB_REAL) {
        const double value = sdb_stmt_real(e->stmt, column);

        if (isinf(value))
            write_text(&e->out, value < 0 ? "-" CELL_INFINITY : CELL_INFINITY);
        else
            sdb__write_real(&e->out, value);
    } else if (type == SDB_INTEGER) {
        const int64_t value = sdb_stmt_int(e->stmt, column);

        if (e->columns[column].is_boolean && (value == 0 || value == 1))
            write_text(&e->out, value ? "true" : "false");
        else
            sdb__write_int(&e->out, value);
    }
    return type == SDB_REAL || type == SDB_INTEGER;
}

static void export_csv_row(struct export_run *e)
{
    const size_t from = e->out.buffer.size;

    for (unsigned i = 0; i < e->count; i++) {
        const sdb_type type = sdb_stmt_type(e->stmt, i);
        sdb_slice text;

        if (i) sdb__write_bytes(&e->out, &e->job->separator, 1);
        if (type == SDB_NULL && e->job->null_text) write_text(&e->out, e->job->null_text);
        if (type == SDB_NULL || export_number(e, i, type)) continue;
        text = sdb_stmt_text(e->stmt, i);
        if (type == SDB_TEXT) {
            export_csv_text(e, text.data, text.size);
        } else {
            write_text(&e->out, "\\x");
            sdb__write_hex(&e->out, text.data, text.size);
        }
    }
    /* Most readers skip a blank line, so a row of one NULL is written as empty text. */
    write_text(&e->out,
               e->out.buffer.size == from && !e->job->allows_blank_lines ? "\"\"\n" : "\n");
}

/* The text of a JSON column, if it is an object or array. Line ends in it are white space. */
static bool export_nested_json(struct text_writer *out, sdb_slice text)
{
    const uint8_t *bytes = text.data;
    struct json whole;

    if (!text.size || (*bytes != '{' && *bytes != '[') ||
        !sdb__json_whole(bytes, text.size, &whole))
        return false;
    for (size_t i = 0; i < text.size; i++)
        if (bytes[i] != '\n' && bytes[i] != '\r') sdb__write_bytes(out, bytes + i, 1);
    return true;
}

/* A list or struct stores a JSON member as a string. It is written as a JSON column would be. */
static void export_nested_member(struct export_run *e, struct strict type, struct json member)
{
    struct json_steps steps = {.of = member};
    struct value v = value_null();

    if (type.type == STRICT_JSON && *member.from == '"') {
        e->out.failed |= sdb__member_read(&e->row_arena, member, type, &v) != SDB_OK;
        if (e->out.failed || export_nested_json(&e->out, (sdb_slice){v.data, v.size})) return;
    }
    if (!strict_is_nested(type) || !strchr("[{", *member.from)) {
        sdb__write_bytes(&e->out, member.from, member_size(member));
        return;
    }
    sdb__write_bytes(&e->out, member.from, 1);
    for (unsigned i = 0; sdb__json_next(&steps); i++) {
        const struct nested_type *nested = sdb__nested_type(type);

        if (i) write_text(&e->out, ",");
        if (*member.from == '{') {
            sdb__write_bytes(&e->out, steps.key.from, member_size(steps.key));
            write_text(&e->out, ":");
        }
        export_nested_member(e, nested->fields[i % nested->count].type, steps.value);
    }
    sdb__write_bytes(&e->out, member.to - 1, 1);
}

/* Adds a suffix to the name that was just written, and writes the value. */
static void export_base64(struct export_run *e, const char *suffix, sdb_slice bytes)
{
    if (e->out.failed) return;
    e->out.buffer.size--; /* the closing quote */
    write_text(&e->out, suffix);
    write_text(&e->out, "\":");
    sdb__write_base64(&e->out, bytes.data, bytes.size);
}

/*
 * Programs rely on UTF-8 being in NAME and other bytes in NAME_base64, whatever their type. Where
 * an import would infer the wrong type from that, a second member can repeat the bytes.
 */
static void export_typed_copy(struct export_run *e, unsigned column, const char *suffix,
                              sdb_slice bytes)
{
    if (!e->job->keeps_byte_types) return;
    write_text(&e->out, ",");
    write_cstring(&e->out, e->columns[column].name);
    export_base64(e, suffix, bytes);
}

static void export_json_member(struct export_run *e, unsigned column)
{
    const sdb_type type = sdb_stmt_type(e->stmt, column);
    const bool has_bytes = type == SDB_TEXT || type == SDB_BLOB;
    const sdb_slice text = has_bytes ? sdb_stmt_text(e->stmt, column) : (sdb_slice){"", 0};
    struct json whole;

    write_cstring(&e->out, e->columns[column].name);
    if (type == SDB_BLOB && e->job->writes_hex_blobs) {
        write_text(&e->out, ":\"\\\\x");
        sdb__write_hex(&e->out, text.data, text.size);
        write_text(&e->out, "\"");
        return;
    }
    /* An import would parse a vector whose bytes happen to be UTF-8 as text. */
    if ((type == SDB_BLOB && e->columns[column].is_vector) ||
        !utf8_is_valid(text.data, text.size)) {
        export_base64(e, "_base64", text);
        if (type == SDB_TEXT) export_typed_copy(e, column, "_text_base64", text);
        return;
    }
    write_text(&e->out, ":");
    if (type == SDB_TEXT && e->columns[column].has_json_members &&
        sdb__json_whole(text.data, text.size, &whole)) {
        export_nested_member(e, e->stmt->columns[column].strict, whole);
        sdb__arena_reset(&e->row_arena);
        return;
    }
    if (type == SDB_TEXT && e->columns[column].is_json && export_nested_json(&e->out, text)) return;
    if (has_bytes)
        sdb__write_string(&e->out, text.data, text.size);
    else if (!export_number(e, column, type))
        write_text(&e->out, "null");
    if (type == SDB_BLOB) export_typed_copy(e, column, "_base64", text);
}

static void export_json_row(struct export_run *e)
{
    if (e->job->format == EXPORT_JSON) write_text(&e->out, e->job->rows ? ",\n" : "\n");
    for (unsigned i = 0; i < e->count; i++) {
        write_text(&e->out, i ? "," : "{");
        export_json_member(e, i);
    }
    write_text(&e->out, e->job->format == EXPORT_JSON ? "}" : "}\n");
}

static sdb_status export_sheet_cell(struct export_run *e, unsigned column)
{
    const sdb_type type = sdb_stmt_type(e->stmt, column);
    const struct buffer *text = &e->out.buffer;

    if (type == SDB_NULL) {
        sdb__xlsx_add_null(&e->sheet);
        return SDB_OK;
    }
    writer_reset(&e->out);
    if (!export_number(e, column, type)) {
        const sdb_slice bytes = sdb_stmt_text(e->stmt, column);

        if (type == SDB_TEXT)
            return sdb__xlsx_add_cell(&e->sheet, e->columns[column].text_form, bytes);
        write_text(&e->out, "\\x");
        sdb__write_hex(&e->out, bytes.data, bytes.size);
    }
    if (e->out.failed) return SDB_NOMEM;
    if (!ascii_is_alpha(*text->data))
        return sdb__xlsx_add_cell(&e->sheet, XLSX_NUMBER, (sdb_slice){text->data, text->size});
    sdb__xlsx_add_boolean(&e->sheet, *text->data == 't');
    return SDB_OK;
}

/* ---- values that an import would change --------------------------------------------------- */

static sdb_status name_exported_cell(const struct export_run *e, unsigned column, sdb_status status)
{
    if (status != SDB_INVALID && status != SDB_LIMIT) return status;
    return sdb__status_add(status, "column \"%.100s\", row %" PRIu64, e->columns[column].name,
                           e->job->rows + 1);
}

uint8_t sdb__reader_type_of(const char *declared, bool is_strict)
{
    static const uint8_t by_strict_type[] = {
        [STRICT_INT] = SDB_READER_INTEGER,     [STRICT_INTEGER] = SDB_READER_INTEGER,
        [STRICT_REAL] = SDB_READER_REAL,       [STRICT_TEXT] = SDB_READER_TEXT,
        [STRICT_BLOB] = TYPE_INFERRED,         [STRICT_ANY] = TYPE_INFERRED,
        [STRICT_BOOLEAN] = SDB_READER_BOOLEAN, [STRICT_DATE] = SDB_READER_DATE,
        [STRICT_TIMESTAMP] = SDB_READER_TIMESTAMP, [STRICT_DECIMAL] = SDB_READER_DECIMAL,
        [STRICT_UUID] = SDB_READER_TEXT,       [STRICT_JSON] = SDB_READER_TEXT,
        [STRICT_TIME] = SDB_READER_TIME,       [STRICT_TIMESTAMPTZ] = SDB_READER_TIMESTAMPTZ,
        [STRICT_INTERVAL] = TYPE_INFERRED};
    const enum affinity affinity = sdb__affinity_of(declared);
    struct strict strict;

    if (sdb__strict_find(declared, &strict) && strict.type && strict.type < sizeof by_strict_type)
        return is_strict || (strict.type != STRICT_TIME && strict.type != STRICT_TIMESTAMPTZ)
                   ? by_strict_type[strict.type] : TYPE_INFERRED;
    if (affinity == AFFINITY_TEXT) return SDB_READER_TEXT;
    if (affinity == AFFINITY_REAL) return SDB_READER_REAL;
    /* POINT and geometry(Point) have integer affinity, too. */
    if (affinity == AFFINITY_INTEGER && ascii_casecmp(declared, "point") != 0 &&
        !sdb__type_name_is_spatial(declared))
        return SDB_READER_INTEGER;
    if (ascii_casecmp(declared, "datetime") == 0) return SDB_READER_TIMESTAMP;
    if (ascii_casecmp(declared, "bool") == 0) return SDB_READER_BOOLEAN;
    return ascii_ncasecmp(declared, "numeric", 7) == 0 ? SDB_READER_DECIMAL : TYPE_INFERRED;
}

/* Reads the text as an import would. Only words, dates and times can stay text. */
static bool import_keeps_text(struct export_run *e, struct export_column *c, sdb_slice text)
{
    const struct text_cell cell = cell_trimmed((struct text_cell){
        text.data, (uint32_t)text.size, e->job->format == EXPORT_CSV ? CELL_QUOTED : CELL_STRING,
        false});
    struct column_format format = {.type = c->reader_type, .mark = MARK_POINT, .order = ORDER_YMD};
    struct parsed_cell parsed = {.class = CLASS_TEXT};
    struct value v = value_null();
    bool is_kept;

    if (cell.size)
        sdb__cell_parse(&(struct reader_column){.wanted = c->reader_type}, &cell, 0, &parsed);
    if (format.type == TYPE_INFERRED) {
        if (parsed.class == CLASS_TEXT || e->job->format == EXPORT_XLSX) return true;
        if (c->guessed_type == TYPE_INFERRED)
            c->guessed_type = parsed.class != CLASS_MOMENT         ? SDB_READER_TIME
                              : parsed.moment.traits & MOMENT_TIME ? SDB_READER_TIMESTAMP
                                                                   : SDB_READER_DATE;
        format.type = c->guessed_type;
    }
    is_kept = sdb__cell_convert(format, &cell, &parsed, &e->row_arena, &v) == SDB_OK &&
              v.type == VALUE_TEXT && v.size == text.size && memcmp(v.data, text.data, v.size) == 0;
    sdb__arena_reset(&e->row_arena);
    return is_kept;
}

/* An import converts a cell to the column's declared type, or refuses it. */
static bool import_keeps_value(struct export_run *e, unsigned column)
{
    struct export_column *c = &e->columns[column];
    const sdb_type type = sdb_stmt_type(e->stmt, column);

    if (type == SDB_TEXT)
        return c->reader_type == SDB_READER_TEXT ||
               import_keeps_text(e, c, sdb_stmt_text(e->stmt, column));
    switch (c->reader_type) {
    case TYPE_INFERRED: return true;
    case SDB_READER_INTEGER: return type == SDB_INTEGER;
    case SDB_READER_BOOLEAN:
        return type == SDB_INTEGER && (uint64_t)sdb_stmt_int(e->stmt, column) <= 1;
    case SDB_READER_DATE:
    case SDB_READER_TIMESTAMP: return false;
    default: return type != SDB_BLOB;
    }
}

/* Why the file cannot hold a value, or NULL. */
static const char *find_lost_bytes(struct export_run *e, unsigned column)
{
    const struct text_export *job = e->job;
    const bool is_csv = job->format == EXPORT_CSV;
    const sdb_type type = sdb_stmt_type(e->stmt, column);
    sdb_slice text;

    if (type != (is_csv ? SDB_TEXT : SDB_BLOB) || job->format == EXPORT_XLSX) return NULL;
    text = sdb_stmt_text(e->stmt, column);
    if (is_csv)
        return utf8_is_valid(text.data, text.size) ? NULL
                                                   : "the text is not UTF-8; CAST it AS BLOB";
    if (job->writes_hex_blobs || job->keeps_byte_types || e->columns[column].is_vector ||
        !utf8_is_valid(text.data, text.size))
        return NULL;
    return "JSON would have this blob as text; use --exact-blobs, or CAST it AS TEXT";
}

/* Why an import would give a value another type, or NULL. The formats have no schema. */
static const char *find_lost_type(struct export_run *e, unsigned column)
{
    struct export_column *c = &e->columns[column];
    const bool is_inferred = c->reader_type == TYPE_INFERRED;
    sdb_type type = sdb_stmt_type(e->stmt, column);

    if (type == SDB_NULL || (type == SDB_BLOB && e->job->keeps_byte_types)) return NULL;
    if (type == SDB_REAL && !(c->is_loose && is_inferred)) type = SDB_INTEGER;
    if (c->first_type == SDB_NULL) c->first_type = type;
    if (type != c->first_type) return "values of mixed types may load again as one type; use .dump";
    if (!c->is_loose || import_keeps_value(e, column)) return NULL;
    return is_inferred ? "an import may infer another type for this text; use .dump"
                       : "an import would convert this value to the column's declared type, or "
                         "refuse it; use .dump";
}

/* A row of one NULL is written as empty text, which only a column of another type cannot hold. */
static bool loses_null(struct export_run *e)
{
    struct export_column *c = e->columns;

    if (e->count != 1 || e->job->format != EXPORT_CSV || e->job->allows_blank_lines) return false;
    c->has_null |= sdb_stmt_type(e->stmt, 0) == SDB_NULL;
    c->has_text |= sdb_stmt_type(e->stmt, 0) == SDB_TEXT;
    return c->has_null && c->has_text &&
           (c->reader_type == SDB_READER_TEXT || c->reader_type == TYPE_INFERRED);
}

static sdb_status check_exported_row(struct export_run *e)
{
    if (loses_null(e))
        return name_exported_cell(e, 0, FAIL(SDB_INVALID, "CSV of one column would have NULL as "
                                             "empty text; add a column, or use coalesce()"));
    for (unsigned i = 0; i < e->count; i++) {
        const char *cause = e->job->is_exact ? find_lost_type(e, i) : NULL;

        if (!cause) cause = find_lost_bytes(e, i);
        if (cause) return name_exported_cell(e, i, FAIL(SDB_INVALID, "%s", cause));
    }
    return SDB_OK;
}

/* ---- columns ------------------------------------------------------------------------------ */

/* Whether an earlier column has the name. A new name must also differ from later columns. */
static bool is_name_taken(const struct export_run *e, unsigned column, const char *name,
                          bool is_new)
{
    for (unsigned i = 0; i < (is_new ? e->count : column); i++)
        if (strcmp(i < column ? e->columns[i].name : sdb_stmt_name(e->stmt, i), name) == 0)
            return true;
    return false;
}

/* Most JSON readers keep only one of two members with the same name. */
static const char *export_name(struct export_run *e, unsigned column)
{
    const char *name = sdb_stmt_name(e->stmt, column);
    const size_t size = strlen(name) + sizeof "_4294967295";
    unsigned number = 1;
    char *renamed;

    if (e->job->format == EXPORT_CSV || !is_name_taken(e, column, name, false))
        return sdb__string_keep(&e->arena, name, strlen(name));
    renamed = sdb__arena_alloc(&e->arena, size);
    if (!renamed) return NULL;
    for (unsigned i = 0; i < column; i++) number += strcmp(sdb_stmt_name(e->stmt, i), name) == 0;
    do {
        (void)snprintf(renamed, size, "%s_%u", name, number++);
    } while (is_name_taken(e, column, renamed, true));
    if (e->job->on_rename) e->job->on_rename(e->job->context, column, renamed);
    return renamed;
}

static bool has_base64_sibling(const struct export_run *e, const char *name)
{
    const size_t size = strlen(name);

    for (unsigned i = 0; i < e->count; i++) {
        const char *other = sdb_stmt_name(e->stmt, i);

        if (strncmp(other, name, size) == 0 &&
            (strcmp(other + size, "_base64") == 0 || strcmp(other + size, "_text_base64") == 0))
            return true;
    }
    return false;
}

/* What the text of a column with this type stands for in a workbook. */
static enum xlsx_form sheet_form_of(const char *declared)
{
    struct strict type;

    if (!declared || !sdb__strict_find_alias(declared, &type)) return XLSX_TEXT;
    if (type.type == STRICT_TIMESTAMP || type.type == STRICT_TIMESTAMPTZ) return XLSX_TIMESTAMP;
    if (type.type == STRICT_DECIMAL) return XLSX_NUMBER;
    return type.type == STRICT_DATE ? XLSX_DATE : type.type == STRICT_TIME ? XLSX_TIME : XLSX_TEXT;
}

static sdb_status describe_export(struct export_run *e)
{
    e->count = sdb_stmt_columns(e->stmt);
    e->columns = sdb__arena_alloc(&e->arena, (e->count + 1) * sizeof *e->columns);
    if (!e->columns) return SDB_NOMEM;
    for (unsigned i = 0; i < e->count; i++) {
        const char *declared = sdb_stmt_declared(e->stmt, i);
        const struct strict strict = e->stmt->columns[i].strict;
        struct export_column *column = &e->columns[i];

        if (!declared) declared = sdb_stmt_result_type(e->stmt, i).name;
        *column = (struct export_column){
            .text_form = sheet_form_of(declared), .first_type = SDB_NULL,
            .reader_type = declared ? sdb__reader_type_of(declared, strict.type) : TYPE_INFERRED,
            .guessed_type = TYPE_INFERRED, .has_json_members = sdb__nested_has_json(strict)};
        column->is_boolean = declared && ascii_ncasecmp(declared, "BOOL", 4) == 0;
        column->is_json = (declared && ascii_ncasecmp(declared, "JSON", 4) == 0) ||
                          strict_is_nested(type_or_shape(strict));
        column->is_vector =
            declared && sdb__embedding_find_checked_type(declared, &(struct embedding){0});
        column->is_loose = !column->is_vector &&
                           (strict_is_dynamic(strict) ||
                            (strict.flags & TYPE_UNCERTAIN && sdb_stmt_declared(e->stmt, i)));
        column->name = export_name(e, i);
        if (!column->name) return SDB_NOMEM;
        if (e->job->keeps_byte_types && has_base64_sibling(e, column->name))
            return FAIL(SDB_INVALID, "cannot mark the blobs of column \"%s\": another column has "
                        "its name plus _base64 or _text_base64; rename one with AS", column->name);
    }
    return SDB_OK;
}

/* ---- rows --------------------------------------------------------------------------------- */

static void export_header(struct export_run *e)
{
    if (e->job->format == EXPORT_JSON) write_text(&e->out, "[");
    if (e->job->format != EXPORT_CSV || e->job->omits_header) return;
    for (unsigned i = 0; i < e->count; i++) {
        if (i) sdb__write_bytes(&e->out, &e->job->separator, 1);
        export_csv_text(e, e->columns[i].name, strlen(e->columns[i].name));
    }
    write_text(&e->out, "\n");
}

static sdb_status flush_export(struct export_run *e)
{
    const struct buffer text = e->out.buffer;

    if (e->out.failed) return SDB_NOMEM;
    writer_reset(&e->out);
    return e->job->write(e->job->context, text.size ? (const char *)text.data : "", text.size);
}

static sdb_status write_workbook_bytes(void *run, const void *data, size_t size)
{
    const struct text_export *job = ((struct export_run *)run)->job;

    return job->write(job->context, data, size);
}

static sdb_status poll_workbook_export(void *run)
{
    const struct export_run *e = run;

    return atomic_load(&e->stmt->sql->watch.interrupted) ? FAIL(SDB_CANCELLED, "interrupted")
                                                         : SDB_OK;
}

/* `status` is that of the first step. */
static sdb_status export_sheet(struct export_run *e, sdb_status status)
{
    TRY(sdb__xlsx_writer_init(&e->sheet, e->count));
    TRY(sdb__xlsx_add_row(&e->sheet));
    for (const struct export_column *c = e->columns; c < e->columns + e->count; c++)
        TRY(sdb__xlsx_add_cell(&e->sheet, XLSX_TEXT, (sdb_slice){c->name, strlen(c->name)}));
    for (; status == SDB_OK; status = sdb_stmt_step(e->stmt)) {
        TRY(check_exported_row(e));
        TRY(sdb__xlsx_add_row(&e->sheet));
        for (unsigned i = 0; i < e->count; i++)
            TRY(name_exported_cell(e, i, export_sheet_cell(e, i)));
        e->job->rows++;
    }
    return status == SDB_END ? sdb__xlsx_writer_finish(&e->sheet) : status;
}

static sdb_status export_rows(struct export_run *e)
{
    sdb_status status = sdb_stmt_step(e->stmt); /* which may plan again, with other columns */

    if (status != SDB_END) TRY(status);
    TRY(describe_export(e));
    if (e->job->format == EXPORT_XLSX) return export_sheet(e, status);
    export_header(e);
    for (; status == SDB_OK; status = sdb_stmt_step(e->stmt)) {
        TRY(check_exported_row(e));
        (e->job->format == EXPORT_CSV ? export_csv_row : export_json_row)(e);
        e->job->rows++;
        if (e->out.buffer.size >= EXPORT_FLUSH_BYTES || e->out.failed) TRY(flush_export(e));
    }
    if (status != SDB_END) return status;
    if (e->job->format == EXPORT_JSON) write_text(&e->out, e->job->rows ? "\n]\n" : "]\n");
    return flush_export(e);
}

sdb_status sdb__export_text(struct text_export *job, sdb_stmt *stmt)
{
    const sdb_allocator *allocator = stmt->sql->allocator;
    struct export_run e = {
        job, stmt, .arena.allocator = allocator, .out.allocator = allocator,
        .row_arena.allocator = allocator,
        .sheet = {allocator, write_workbook_bytes, poll_workbook_export, .context = &e}};
    const sdb_status status = export_rows(&e);

    if (e.sheet.xml.allocator) sdb__xlsx_writer_done(&e.sheet);
    sdb__arena_done(&e.row_arena);
    writer_done(&e.out);
    sdb__arena_done(&e.arena);
    return status;
}
