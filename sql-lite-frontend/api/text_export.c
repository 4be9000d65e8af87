/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_export.c: the text formats of COPY TO and `sdb export`.
 *
 * The output is meant to load again with the same types: booleans are true and false, reals keep
 * all their digits, and in CSV an empty cell is NULL while "" is empty text. Memory holds one row.
 */
#include "sql-lite-frontend/api/text_export.h"

#include <math.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/formula_guard.h"
#include "engine/text/json.h"
#include "engine/text/text_cell.h"
#include "engine/text/text_writer.h"
#include "engine/text/utf8.h"
#include "sql-lite-frontend/api/session.h"

enum { EXPORT_FLUSH_BYTES = 256 << 10 };

struct export_column {
    const char *name; /* unique in JSON */
    bool is_boolean, is_json;
};

struct export_run {
    struct text_export *job;
    sdb_stmt *stmt;
    struct export_column *columns;
    unsigned count;
    struct arena arena;
    struct text_writer out;
};

bool sdb__export_choose(struct text_export *job, const char *format)
{
    static const struct {
        const char *name;
        enum export_format format;
        char separator;
    } formats[] = {{"csv", EXPORT_CSV, ','},        {"tsv", EXPORT_CSV, '\t'},
                   {"json", EXPORT_JSON, 0},        {"jsonl", EXPORT_JSON_LINES, 0},
                   {"ndjson", EXPORT_JSON_LINES, 0}};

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
            write_text(&e->out, value < 0 ? "-9.0e+999" : "9.0e+999");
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

    write_cstring(&e->out, e->columns[column].name);
    if (type == SDB_BLOB && e->job->writes_hex_blobs) {
        write_text(&e->out, ":\"\\\\x");
        sdb__write_hex(&e->out, text.data, text.size);
        write_text(&e->out, "\"");
        return;
    }
    if (!utf8_is_valid(text.data, text.size)) {
        export_base64(e, "_base64", text);
        if (type == SDB_TEXT) export_typed_copy(e, column, "_text_base64", text);
        return;
    }
    write_text(&e->out, ":");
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

static sdb_status describe_export(struct export_run *e)
{
    e->count = sdb_stmt_columns(e->stmt);
    e->columns = sdb__arena_alloc(&e->arena, (e->count + 1) * sizeof *e->columns);
    if (!e->columns) return SDB_NOMEM;
    for (unsigned i = 0; i < e->count; i++) {
        const char *declared = sdb_stmt_declared(e->stmt, i);
        struct export_column *column = &e->columns[i];

        if (!declared) declared = sdb_stmt_result_type(e->stmt, i).name;
        column->is_boolean = declared && ascii_ncasecmp(declared, "BOOL", 4) == 0;
        column->is_json = (declared && ascii_ncasecmp(declared, "JSON", 4) == 0) ||
                          strict_is_nested(e->stmt->columns[i].strict);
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

static sdb_status export_rows(struct export_run *e)
{
    sdb_status status = sdb_stmt_step(e->stmt); /* which may plan again, with other columns */

    if (status != SDB_END) TRY(status);
    TRY(describe_export(e));
    export_header(e);
    for (; status == SDB_OK; status = sdb_stmt_step(e->stmt)) {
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
    struct export_run e = {job, stmt, .arena.allocator = allocator, .out.allocator = allocator};
    const sdb_status status = export_rows(&e);

    writer_done(&e.out);
    sdb__arena_done(&e.arena);
    return status;
}
