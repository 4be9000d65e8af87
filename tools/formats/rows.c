/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows.c
 *
 * Idea: one call gives the next row; what is wrong with a row is said with its place, and the next
 *   call
 * goes on after it, so that the caller alone decides whether one bad row spoils an import.
 * Invariants: I1 a row that is given has a key and a value within the limits of the library. I2
 *   `where` is set before any answer but ROWS_END.
 * Costs: memory for one row.
 * Not here: the columns of csv (rows_csv.c), and transactions (import.c).
 */
#include "tools/formats/rows.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "engine/platform/os.h"
#include "tools/common/encode.h"
#include "tools/common/tool.h"
#include "tools/formats/rows_text.h"

static const struct {
    const char *name;
    enum rows_format format;
} names[] = {
    {"csv", FORMAT_CSV},      {"tsv", FORMAT_TSV},     {"jsonl", FORMAT_JSONL},
    {"ndjson", FORMAT_JSONL}, {"lines", FORMAT_LINES}, {"txt", FORMAT_LINES},
    {"dump", FORMAT_DUMP},    {"sqlite", FORMAT_SQLITE}, {"sqlite3", FORMAT_SQLITE},
    {"db", FORMAT_SQLITE},    {"json", FORMAT_JSON},   {"hex", FORMAT_HEX},
    {"mdb", FORMAT_MDB},      {"mdb-print", FORMAT_MDB_PRINT},
    {"ldb", FORMAT_LDB},      {"ldb-scan", FORMAT_LDB_SCAN},
};

enum rows_format rows_format_named(const char *name)
{
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcasecmp(name, names[i].name) == 0) return names[i].format;
    return FORMAT_NONE;
}

/* Files that end in .mdb or .ldb are binary databases, not dumps. */
static enum rows_format format_of_extension(const char *extension)
{
    const enum rows_format format = rows_format_named(extension);

    return rows_format_is_text_dump(format) ? FORMAT_NONE : format;
}

enum rows_format rows_format_guess(const char *path)
{
    const char *base = path + os_name_offset(path);
    const char *dot = strrchr(base, '.'), *end = dot;
    enum rows_format format;
    char inner[8];

    if (!dot) return FORMAT_NONE;
    if (strcasecmp(dot, ".gz") != 0 && strcasecmp(dot, ".zst") != 0)
        return format_of_extension(dot + 1);
    while (dot > base && *--dot != '.') continue;
    if (*dot != '.' || dot == end) return FORMAT_NONE;
    (void)snprintf(inner, sizeof inner, "%.*s", (int)(end - dot - 1), dot + 1);
    format = format_of_extension(inner);
    return format == FORMAT_DUMP || format == FORMAT_SQLITE ? FORMAT_NONE : format;
}

enum rows_answer rows__bad(struct rows *rows, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(rows->reason, sizeof rows->reason, format, arguments);
    va_end(arguments);
    return ROWS_BAD;
}

enum rows_answer rows__fatal(struct rows *rows, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(rows->reason, sizeof rows->reason, format, arguments);
    va_end(arguments);
    return ROWS_FATAL;
}

static void set_where(struct rows *rows, uint64_t line)
{
    (void)snprintf(rows->where, sizeof rows->where, "line %llu", (unsigned long long)line);
}

/* Takes the library's error, which starts with the name of the source and perhaps a line. */
static enum rows_answer take_error(struct rows *rows, sdb_status status)
{
    const char *message = sdb_errmsg(), *name = rows->config.options.name;

    if (status == SDB_END) return ROWS_END;
    rows->where[0] = '\0';
    if (status == SDB_NOMEM) return rows__fatal(rows, "out of memory");
    if (strncmp(message, name, strlen(name)) == 0 && message[strlen(name)] == ':')
        message += strlen(name) + strlen(": ");
    (void)rows__fatal(rows, "%s", message);
    return status == SDB_CONSTRAINT ? ROWS_BAD : ROWS_FATAL;
}

enum rows_answer rows__read(struct rows *rows, sdb_reader_row *out_row)
{
    const sdb_status status = sdb_reader_next(rows->reader, out_row);

    if (status != SDB_OK) return take_error(rows, status);
    set_where(rows, out_row->line);
    return ROWS_ROW;
}

/* The next line, or element of a JSON array, into rows->line. ROWS_ROW when there is one. */
enum rows_answer rows__line(struct rows *rows, uint64_t *out_number)
{
    sdb_reader_row row;
    enum rows_answer answer;
    sdb_status status;

    if (rows->reader) {
        answer = rows__read(rows, &row);
        if (answer == ROWS_ROW) rows->line = (sdb_slice){row.values->as.text, row.values->size};
        return answer;
    }
    status = sdb_input_line(rows->input, &rows->line, out_number);
    if (status != SDB_OK) return take_error(rows, status);
    set_where(rows, *out_number);
    return ROWS_ROW;
}

static enum rows_answer lines_next(struct rows *rows, struct row *out_row)
{
    uint64_t number = 0;
    enum rows_answer answer = rows__line(rows, &number);

    if (answer != ROWS_ROW) return answer;
    if (number == 1 && !rows->has_line_end && memchr(rows->line.data, '\r', rows->line.size))
        return rows__fatal(rows, "the line contains a CR; use --line-end cr if that ends lines, "
                           "or --line-end lf if it is data");
    if (number == 1 && rows->config.is_guessed && rows__refuse_dump(rows) != ROWS_ROW)
        return ROWS_FATAL;
    bytebuf_clear(&rows->value);
    bytebuf_add_format(&rows->value, "%llu", (unsigned long long)number);
    if (rows->value.failed) return rows__fatal(rows, "out of memory");
    out_row->key = rows->line;
    out_row->value = (sdb_slice){bytebuf_text(&rows->value), rows->value.size};
    return ROWS_ROW;
}

/* ---- JSON lines --------------------------------------------------------------------------- */

/* What a line's members tell. Spans are empty until they are met. */
struct json_row {
    struct json_span key, key_base64, value, value_base64, other;
};

static enum rows_answer json_wrong(struct rows *rows, const struct json_error *error)
{
    return rows__bad(rows, "column %zu: %s", error->at + 1, error->what);
}

/* Takes a member into the span it belongs to. */
static enum rows_answer take_member(struct rows *rows, struct json_row *found,
                                    struct json_span name, struct json_span value)
{
    const struct rows_config *config = &rows->config;
    struct json_span *to = &found->other;

    if (config->key) {
        if (config->value && json_string_is(name, config->value)) to = &found->value;
        if (json_string_is(name, config->key)) to = &found->key;
    } else if (json_string_is(name, "key")) {
        to = &found->key;
    } else if (json_string_is(name, "key_base64")) {
        to = &found->key_base64;
    } else if (json_string_is(name, "value")) {
        to = &found->value;
    } else if (json_string_is(name, "value_base64")) {
        to = &found->value_base64;
    }
    if (to != &found->other && to->data)
        return rows__bad(rows, "duplicate field %.*s",
                         (int)(name.size < 64 ? name.size : 64), name.data);
    *to = value;
    return ROWS_ROW;
}

static enum rows_answer scan_members(struct rows *rows, struct json_row *found)
{
    struct json_walk walk;
    struct json_span name, value;
    struct json_error error;
    int more;

    if (!json_walk_begin(&walk, rows->line.data, rows->line.size, &error))
        return json_wrong(rows, &error);
    while ((more = json_walk_next(&walk, &name, &value, &error)) > 0) {
        enum rows_answer answer = take_member(rows, found, name, value);

        if (answer != ROWS_ROW) return answer;
    }
    return more < 0 ? json_wrong(rows, &error) : ROWS_ROW;
}

/* One half of the export's form: plain text, or base64. */
static enum rows_answer take_half(struct rows *rows, struct bytebuf *out, const char *name,
                                  struct json_span text, struct json_span base64)
{
    bytebuf_clear(out);
    if (!text.data == !base64.data)
        return rows__bad(rows, "expected exactly one of \"%s\" and \"%s_base64\"%s", name, name,
                         text.data ? "" : "; use --key FIELD to choose another key field");
    if (text.data && out == &rows->key && strchr("{[n", text.data[0]))
        return rows__bad(rows, "the key must be a string, number or boolean");
    if (text.data) {
        json_plain_text(out, text);
    } else if (base64.data[0] != '"' || memchr(base64.data, '\\', base64.size) ||
               !encode_from_base64(out, base64.data + 1, base64.size - 2)) {
        return rows__bad(rows, "\"%s_base64\" is not base64", name);
    }
    if (out->failed) return rows__fatal(rows, "out of memory");
    return ROWS_ROW;
}

/* Key and value where --key named a field. */
static enum rows_answer take_fields(struct rows *rows, const struct json_row *found,
                                    struct row *out_row)
{
    const struct rows_config *config = &rows->config;
    char first;

    if (!found->key.data) return rows__bad(rows, "no such field: \"%s\"", config->key);
    first = found->key.data[0];
    if (first == '{' || first == '[' || first == 'n')
        return rows__bad(rows, "field \"%s\" must be a string, number or boolean", config->key);
    bytebuf_clear(&rows->key);
    json_plain_text(&rows->key, found->key);
    out_row->value = rows->line;
    if (config->value) {
        if (!found->value.data) return rows__bad(rows, "no such field: \"%s\"", config->value);
        bytebuf_clear(&rows->value);
        json_plain_text(&rows->value, found->value);
        out_row->value = (sdb_slice){bytebuf_text(&rows->value), rows->value.size};
    }
    if (rows->key.failed || rows->value.failed)
        return rows__fatal(rows, "out of memory");
    out_row->key = (sdb_slice){bytebuf_text(&rows->key), rows->key.size};
    return ROWS_ROW;
}

static bool is_blank(sdb_slice line)
{
    const char *at = line.data, *end = at + line.size;

    while (at < end && (*at == ' ' || *at == '\t' || *at == '\r')) at++;
    return at == end;
}

static enum rows_answer jsonl_next(struct rows *rows, struct row *out_row)
{
    struct json_row found = {0};
    enum rows_answer answer;
    uint64_t number;

    do {
        answer = rows__line(rows, &number);
        if (answer != ROWS_ROW) return answer;
    } while (is_blank(rows->line));
    answer = scan_members(rows, &found);
    if (answer != ROWS_ROW) return answer;
    if (rows->config.key) return take_fields(rows, &found, out_row);
    answer = take_half(rows, &rows->key, "key", found.key, found.key_base64);
    if (answer == ROWS_ROW)
        answer = take_half(rows, &rows->value, "value", found.value, found.value_base64);
    if (answer == ROWS_ROW && found.other.data)
        answer = rows__bad(rows,
                           "found fields other than key and value; use --key FIELD to import the "
                           "whole line as the value");
    out_row->key = (sdb_slice){bytebuf_text(&rows->key), rows->key.size};
    out_row->value = (sdb_slice){bytebuf_text(&rows->value), rows->value.size};
    return answer;
}

/* ---- dumps -------------------------------------------------------------------------------- */

static enum rows_answer dump_next(struct rows *rows, struct row *out_row)
{
    struct dump_reader *dump = &rows->dump;
    enum dump_answer answer = dump_read(dump, &rows->source);

    (void)snprintf(rows->where, sizeof rows->where, "record %llu at byte %llu",
                   (unsigned long long)dump->record, (unsigned long long)dump->offset);
    if (rows->source.failed) return rows__fatal(rows, "%s", rows->source.problem);
    out_row->keyspace = dump->name;
    out_row->key = dump->key;
    out_row->value = dump->value;
    out_row->has_expiry = dump->expiries;
    out_row->expiry_ms = dump->expiry_ms;
    out_row->ttl_ms = dump->options.ttl_ms;
    switch (answer) {
    case DUMP_KEYSPACE: return ROWS_KEYSPACE;
    case DUMP_ENTRY: return ROWS_ROW;
    case DUMP_END: return ROWS_END;
    case DUMP_BAD: return rows__bad(rows, "%s", dump->reason);
    case DUMP_FATAL: break;
    }
    return rows__fatal(rows, "%s", dump->reason);
}

/* ---- all formats -------------------------------------------------------------------------- */

static sdb_status open_text(struct rows *rows, const char *path, bool rewindable)
{
    const enum rows_format format = rows->config.format;
    sdb_import_options *options = &rows->config.options;

    options->size = sizeof *options;
    options->name = path ? path : "standard input";
    /* The caller decides what a bad row means. Keys and values may be any bytes. */
    options->flags &= ~(unsigned)SDB_IMPORT_KEEP_GOING;
    if (rewindable) options->flags |= SDB_IMPORT_REWINDABLE;
    if (format != FORMAT_JSON) options->flags |= SDB_IMPORT_ANY_BYTES;
    if (!options->max_row_bytes) options->max_row_bytes = SDB_IMPORT_ROW_BYTES_MAX;
    if (format == FORMAT_LINES || format == FORMAT_JSONL || rows_format_is_text_dump(format)) {
        rows->has_line_end = options->line_end != 0;
        if (!options->line_end && format != FORMAT_JSONL) options->line_end = '\n';
        return sdb_input_open(path, options, &rows->input);
    }
    options->format = format == FORMAT_JSON ? SDB_IMPORT_JSON : SDB_IMPORT_CSV;
    options->flags |= format == FORMAT_JSON ? SDB_IMPORT_DOCUMENTS : SDB_IMPORT_TEXT;
    if (!rows->config.header) options->flags |= SDB_IMPORT_NO_HEADER;
    options->likely_separator = rows->config.separator;
    return sdb_reader_open(path, options, &rows->reader);
}

bool rows_open(struct rows *rows, const char *path, const struct rows_config *config,
               bool rewindable)
{
    sdb_status status;

    memset(rows, 0, sizeof *rows);
    rows->config = *config;
    if (config->format == FORMAT_DUMP) {
        if (source_open_for_import(&rows->source, path, rewindable, config->options.temp_folder))
            return true;
        (void)rows__fatal(rows, "%s", rows->source.problem);
        return false;
    }
    status = open_text(rows, strcmp(path, "-") == 0 ? NULL : path, rewindable);
    rows->has_failed = status != SDB_OK;
    if (rows->has_failed) (void)take_error(rows, status);
    /* What is wrong with the contents is for rows_next to say. */
    return status == SDB_OK || status == SDB_INVALID || status == SDB_LIMIT;
}

static void reset_text_dump(struct text_dump_reader *dump)
{
    bytebuf_done(&dump->last_key);
    bytebuf_done(&dump->tuple);
    memset(dump, 0, sizeof *dump);
}

void rows_close(struct rows *rows)
{
    reset_text_dump(&rows->text);
    sdb_reader_close(rows->reader);
    sdb_input_close(rows->input);
    dump_reader_done(&rows->dump);
    bytebuf_done(&rows->key);
    bytebuf_done(&rows->value);
    source_close(&rows->source);
}

bool rows_rewind(struct rows *rows)
{
    sdb_status status = SDB_OK;

    dump_reader_done(&rows->dump);
    memset(&rows->dump, 0, sizeof rows->dump);
    reset_text_dump(&rows->text);
    rows->begun = false;
    rows->is_rewound = true;
    if (rows->reader) status = sdb_reader_rewind(rows->reader);
    if (rows->input) status = sdb_input_rewind(rows->input);
    if (status != SDB_OK) (void)take_error(rows, status);
    if (rows->config.format != FORMAT_DUMP) return status == SDB_OK;
    if (source_rewind(&rows->source)) return true;
    (void)rows__fatal(rows, "%s", rows->source.problem);
    return false;
}

enum rows_answer rows_next(struct rows *rows, struct row *out_row)
{
    enum rows_answer answer;

    *out_row = (struct row){.keyspace = NULL};
    if (rows->has_failed) return ROWS_FATAL;
    switch (rows->config.format) {
    case FORMAT_CSV:
    case FORMAT_TSV: answer = rows__csv_next(rows, out_row); break;
    case FORMAT_JSON:
    case FORMAT_JSONL: answer = jsonl_next(rows, out_row); break;
    case FORMAT_LINES: answer = lines_next(rows, out_row); break;
    case FORMAT_DUMP: answer = dump_next(rows, out_row); break;
    case FORMAT_MDB:
    case FORMAT_MDB_PRINT: answer = rows__mdb_next(rows, out_row); break;
    case FORMAT_LDB:
    case FORMAT_LDB_SCAN: answer = rows__ldb_next(rows, out_row); break;
    case FORMAT_HEX: answer = rows__hex_next(rows, out_row); break;
    default: return rows__fatal(rows, "unknown format");
    }
    rows->begun = true;
    if (answer != ROWS_ROW) return answer;
    if (out_row->key.size > SDB_KEY_MAX)
        return rows__bad(rows, "the key has %s bytes; at most %s are allowed",
                         tool_number(out_row->key.size), tool_number(SDB_KEY_MAX));
    if (out_row->value.size > SDB_VALUE_MAX)
        return rows__bad(rows, "the value has %s bytes; at most %s are allowed",
                         tool_number(out_row->value.size), tool_number(SDB_VALUE_MAX));
    return ROWS_ROW;
}
