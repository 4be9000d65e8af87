/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sheet.c
 *
 * Idea: a row is put together in memory and written at once. Modes differ in how a cell is written
 *   and in what stands around it.
 * Costs: memory for a row.
 * Source: the forms are those of SQLite's shell 3.40. Blobs that are no text are base64 in JSON, as
 *   everywhere here; there they break it.
 * Not here: columns side by side (sheet_grid.c).
 */
#include "tools/output/sheet.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/keyword_list.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/api/stmt_display.h"
#include "tools/common/encode.h"
#include "tools/common/escape.h"
#include "tools/common/tool.h"
#include "tools/output/screen.h"
#include "tools/common/tool_feature.h"

static const struct {
    const char *name, *between, *behind;
} modes[SHEET_MODES] = {
    [SHEET_ASCII] = {"ascii", "\x1f", "\x1e"}, [SHEET_BOX] = {"box", NULL, NULL},
    [SHEET_COLUMN] = {"column", NULL, NULL},   [SHEET_CSV] = {"csv", ",", "\r\n"},
    [SHEET_HTML] = {"html", NULL, NULL},       [SHEET_INSERT] = {"insert", NULL, NULL},
    [SHEET_JSON] = {"json", NULL, NULL},       [SHEET_LINE] = {"line", NULL, "\n"},
    [SHEET_LIST] = {"list", "|", "\n"},        [SHEET_MARKDOWN] = {"markdown", NULL, NULL},
    [SHEET_QUOTE] = {"quote", ",", "\n"},      [SHEET_TABLE] = {"table", NULL, NULL},
    [SHEET_TABS] = {"tabs", "\t", "\n"},       [SHEET_TCL] = {"tcl", " ", "\n"},
};

enum sheet_mode sheet_mode_named(const char *name)
{
    /* The order in which sqlite3 resolves an abbreviation. */
    static const enum sheet_mode order[SHEET_MODES] = {
        SHEET_LINE, SHEET_COLUMN, SHEET_LIST, SHEET_HTML, SHEET_TCL, SHEET_CSV, SHEET_TABS,
        SHEET_INSERT, SHEET_QUOTE, SHEET_ASCII, SHEET_MARKDOWN, SHEET_TABLE, SHEET_BOX, SHEET_JSON};

    if (strcmp(name, "lines") == 0) return SHEET_LINE;
    if (strcmp(name, "columns") == 0) return SHEET_COLUMN;
    for (int i = 0; *name && i < SHEET_MODES; i++)
        if (strncmp(modes[order[i]].name, name, strlen(name)) == 0) return order[i];
    return SHEET_MODES;
}

const char *sheet_mode_name(enum sheet_mode mode) { return modes[mode].name; }

void sheet_choose(struct sheet_style *style, enum sheet_mode mode)
{
    style->mode = mode;
    style->fits = false;
    if (mode == SHEET_COLUMN && !style->headers_set) style->headers = true; /* from now on */
    if (modes[mode].between)
        (void)snprintf(style->between, sizeof style->between, "%s", modes[mode].between);
    if (modes[mode].behind)
        (void)snprintf(style->behind, sizeof style->behind, "%s", modes[mode].behind);
}

/* ---- cells -------------------------------------------------------------------------------- */

/* Whether a blob is shown as text. Markdown is read by people, wherever it is written. */
static bool formats_blob(const struct sheet *sheet, unsigned column)
{
    const enum sheet_mode mode = sheet->style->mode;

    if (sheet->is_on_screen) return sheet_is_grid(mode) || mode == SHEET_LINE;
    return mode == SHEET_MARKDOWN && sheet_is_vector(sheet->stmt, column);
}

sdb_slice sheet_cell(struct sheet *sheet, unsigned column)
{
    const char *null = sheet->style->null;
    const sdb_type type = sdb_stmt_type(sheet->stmt, column);

    if (type == SDB_NULL) return (sdb_slice){null, strlen(null)};
    if (type == SDB_BLOB && formats_blob(sheet, column)) {
        bytebuf_clear(&sheet->blob);
        sheet_add_blob(&sheet->blob, sdb_stmt_text(sheet->stmt, column),
                       sdb_stmt_declared(sheet->stmt, column));
        if (sheet->blob.failed) sheet->text.failed = sheet->blob.failed;
        return (sdb_slice){sheet->blob.data, sheet->blob.size};
    }
    return stmt_display_text(sheet->stmt, column);
}

/* In the statement's dialect, except where that text would not read back: infinity and -0.0. */
static void add_real(struct bytebuf *to, sdb_stmt *stmt, unsigned column)
{
    const double real = sdb_stmt_real(stmt, column);
    const sdb_slice text = sdb_stmt_text(stmt, column);

    if (isinf(real) || real == 0)
        encode_real(to, real);
    else if (text.data)
        bytebuf_add(to, text.data, text.size);
    else
        to->failed = true;
}

/* Adds a value as SQL writes it. */
static void add_literal(struct bytebuf *to, sdb_stmt *stmt, unsigned column)
{
    sdb_type type = sdb_stmt_type(stmt, column);
    sdb_slice text = type == SDB_NULL ? (sdb_slice){"NULL", 4} : sdb_stmt_text(stmt, column);

    if (type == SDB_REAL) {
        add_real(to, stmt, column);
    } else if (type == SDB_TEXT && text.size && memchr(text.data, '\0', text.size)) {
        bytebuf_add_text(to, "CAST("); /* for no text of SQL has a zero byte */
        sheet_add_blob(to, text, NULL);
        bytebuf_add_text(to, " AS TEXT)");
    } else if (type == SDB_TEXT) {
        bytebuf_add_quoted(to, text.data, text.size, '\'');
    } else if (type == SDB_BLOB) {
        sheet_add_blob(to, text, NULL);
    } else {
        bytebuf_add(to, text.data, text.size);
    }
}

/* In quotes if it is empty, or has what may mean something to somebody. */
static void add_csv(struct bytebuf *to, sdb_slice text, const char *between)
{
    const uint8_t *at = text.data;
    size_t plain = 0, size = strlen(between);

    while (plain < text.size && at[plain] > ' ' && at[plain] < 127 && at[plain] != '"' &&
           at[plain] != '\'' && !(size && at[plain] == (uint8_t)between[0]))
        plain++;
    if (text.size && plain == text.size)
        bytebuf_add(to, text.data, text.size);
    else
        bytebuf_add_quoted(to, text.data, text.size, '"');
}

char sheet_escape(char byte)
{
    switch (byte) {
    case '\n': return 'n';
    case '\t': return 't';
    case '\r': return 'r';
    case '"':
    case '\\': return byte;
    default: return 0;
    }
}

static void add_tcl(struct bytebuf *to, sdb_slice text)
{
    const uint8_t *at = text.data;

    bytebuf_add_byte(to, '"');
    for (size_t i = 0; i < text.size; i++) {
        if (sheet_escape((char)at[i]))
            bytebuf_add_format(to, "\\%c", sheet_escape((char)at[i]));
        else if (at[i] < ' ' || at[i] > 126)
            bytebuf_add_format(to, "\\%03o", at[i]);
        else
            bytebuf_add_byte(to, (char)at[i]);
    }
    bytebuf_add_byte(to, '"');
}

static void add_html(struct bytebuf *to, sdb_slice text, const char *tag)
{
    const char *at = text.data;

    bytebuf_add_format(to, "<%s>", tag);
    for (size_t i = 0; i < text.size; i++) {
        const char *name = at[i] == '<' ? "&lt;" : at[i] == '>' ? "&gt;" : at[i] == '&' ? "&amp;"
                         : at[i] == '"' ? "&quot;" : at[i] == '\'' ? "&#39;" : NULL;

        if (name)
            bytebuf_add_text(to, name);
        else
            bytebuf_add_byte(to, at[i]);
    }
    bytebuf_add_format(to, "</%s>\n", tag);
}

static enum value_form form_of(const sdb_stmt *stmt, unsigned column)
{
    const char *type = sdb_stmt_result_type(stmt, column).name;
    enum value_form form = type && strpbrk(type, "])") ? FORM_JSON : FORM_SQL; /* list or struct */

    EACH_TOOL_WITH(feature, value_form)
        if (form == FORM_SQL) form = (*feature)->value_form(stmt, column);
    return form;
}

void sheet_add_json_member(struct bytebuf *to, sdb_stmt *stmt, unsigned column)
{
    const char *name = sdb_stmt_name(stmt, column);
    sdb_type type = sdb_stmt_type(stmt, column);
    enum value_form form =
        stmt_is_standard_boolean(stmt, column) ? FORM_BOOLEAN : form_of(stmt, column);
    sdb_slice text = sdb_stmt_text(stmt, column);

    if (form == FORM_SQL && (type == SDB_TEXT || type == SDB_BLOB)) {
        encode_json_member(to, name, text.data, text.size);
        return;
    }
    encode_json(to, name, strlen(name));
    bytebuf_add_byte(to, ':');
    if (type == SDB_REAL)
        add_real(to, stmt, column);
    else if (type == SDB_NULL)
        bytebuf_add_text(to, "null");
    else if (form == FORM_BOOLEAN)
        bytebuf_add_text(to, sdb_stmt_int(stmt, column) ? "true" : "false");
    else /* an integer, or JSON text */
        bytebuf_add(to, text.data, text.size);
}

/* ---- rows --------------------------------------------------------------------------------- */

/* A cell, or in the first line a column's name, in one of the modes with separators. */
static void add_cell(struct sheet *sheet, unsigned column, bool is_name)
{
    const char *name = sdb_stmt_name(sheet->stmt, column);
    sdb_slice text = is_name ? (sdb_slice){name, strlen(name)} : sheet_cell(sheet, column);
    bool is_null = !is_name && sdb_stmt_type(sheet->stmt, column) == SDB_NULL;
    struct bytebuf *to = &sheet->text;

    if (sheet->style->guards && !is_null && formula_needs_guard(text.data, text.size) &&
        (sheet->style->mode == SHEET_CSV || sheet->style->mode == SHEET_TABS)) {
        bytebuf_clear(&sheet->held);
        bytebuf_add_byte(&sheet->held, '\'');
        bytebuf_add(&sheet->held, text.data, text.size);
        text = (sdb_slice){sheet->held.data, sheet->held.size};
    }
    switch (sheet->style->mode) {
    case SHEET_CSV:
        if (is_null)
            bytebuf_add(to, text.data, text.size);
        else
            add_csv(to, text, sheet->style->between);
        break;
    case SHEET_QUOTE:
        if (is_name)
            bytebuf_add_quoted(to, text.data, text.size, '\'');
        else
            add_literal(to, sheet->stmt, column);
        break;
    case SHEET_TCL: add_tcl(to, text); break;
    case SHEET_HTML: add_html(to, text, is_name ? "TH" : "TD"); break;
    default: bytebuf_add(to, text.data, text.size);
    }
}

static void add_row(struct sheet *sheet, bool is_name)
{
    unsigned count = sdb_stmt_columns(sheet->stmt);
    bool html = sheet->style->mode == SHEET_HTML;

    if (html) bytebuf_add_text(&sheet->text, "<TR>");
    for (unsigned i = 0; i < count; i++) {
        if (i && !html) bytebuf_add_text(&sheet->text, sheet->style->between);
        add_cell(sheet, i, is_name);
    }
    bytebuf_add_text(&sheet->text, html ? "</TR>\n" : sheet->style->behind);
}

static bool is_keyword(const char *name)
{
    for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++)
        if (strcasecmp(keywords[i], name) == 0) return true;
    return false;
}

/* A name as it is where it can only be one, else in quotes. */
static void add_name(struct bytebuf *to, const char *name)
{
    size_t plain = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789");

    if (*name && !name[plain] && (*name < '0' || *name > '9') && !is_keyword(name))
        bytebuf_add_text(to, name);
    else
        bytebuf_add_quoted_text(to, name, '"');
}

static void add_insert(struct sheet *sheet)
{
    unsigned count = sdb_stmt_columns(sheet->stmt);
    struct bytebuf *to = &sheet->text;

    bytebuf_add_text(to, "INSERT INTO ");
    add_name(to, *sheet->style->table ? sheet->style->table : "table");
    for (unsigned i = 0; i < count && sheet->style->headers; i++) {
        bytebuf_add_byte(to, i ? ',' : '(');
        add_name(to, sdb_stmt_name(sheet->stmt, i));
    }
    bytebuf_add_text(to, sheet->style->headers ? ") VALUES(" : " VALUES(");
    for (unsigned i = 0; i < count; i++) {
        if (i) bytebuf_add_byte(to, ',');
        add_literal(to, sheet->stmt, i);
    }
    bytebuf_add_text(to, ");\n");
}

/* In a file or pipe, names are aligned by their bytes, as in sqlite3. */
static size_t width_of_name(const struct sheet *sheet, unsigned column)
{
    const char *name = sdb_stmt_name(sheet->stmt, column);

    return sheet->is_on_screen ? screen_text_width(name, strlen(name)) : strlen(name);
}

static void add_lines(struct sheet *sheet)
{
    if (sheet->rows > 1) bytebuf_add_text(&sheet->text, sheet->style->behind);
    for (unsigned i = 0; i < sdb_stmt_columns(sheet->stmt); i++) {
        sdb_slice cell = sheet_cell(sheet, i);
        const int padding = (int)sheet->name_width - (int)width_of_name(sheet, i);

        bytebuf_add_format(&sheet->text, "%*s%s = ", padding > 0 ? padding : 0, "",
                           sdb_stmt_name(sheet->stmt, i));
        bytebuf_add(&sheet->text, cell.data, cell.size);
        bytebuf_add_text(&sheet->text, sheet->style->behind);
    }
}

static void add_object(struct sheet *sheet)
{
    bytebuf_add_text(&sheet->text, sheet->rows > 1 ? ",\n{" : "[{");
    for (unsigned i = 0; i < sdb_stmt_columns(sheet->stmt); i++) {
        if (i) bytebuf_add_byte(&sheet->text, ',');
        sheet_add_json_member(&sheet->text, sheet->stmt, i);
    }
    bytebuf_add_byte(&sheet->text, '}');
}

void sheet_begin(struct sheet *sheet, const struct sheet_style *style, sdb_stmt *stmt, FILE *out)
{
    unsigned count = sdb_stmt_columns(stmt);

    *sheet = (struct sheet){.style = style, .stmt = stmt, .out = out, .name_width = 5};
    sheet->columns = calloc(count + 1, sizeof *sheet->columns);
    sheet->text.limit = (size_t)16 << 30; /* the largest value, each byte escaped */
    sheet->held.limit = sheet->blob.limit = sheet->text.limit;
    sheet->is_on_screen = isatty(fileno(out));
    sheet->takes_messages = sdb__stmt_takes_messages(stmt);
    sheet->fits = sheet->is_on_screen && style->fits && !*style->pager && !sheet->takes_messages;
    if (sheet->is_on_screen && style->fits && !sheet->fits) {
        sheet->boxed = *style;
        sheet->boxed.mode = SHEET_BOX;
        sheet->style = &sheet->boxed;
    }
    for (unsigned i = 0; i < count; i++)
        if (width_of_name(sheet, i) > sheet->name_width)
            sheet->name_width = width_of_name(sheet, i);
}

bool sheet_row(struct sheet *sheet)
{
    enum sheet_mode mode = sheet->style->mode;

    if (!sheet->columns) return false;
    sheet->rows++;
    bytebuf_clear(&sheet->text);
    if (sheet->fits) {
        sheet_fit_row(sheet);
    } else if (sheet_is_grid(mode)) {
        sheet_grid_row(sheet);
    } else if (mode == SHEET_JSON) {
        add_object(sheet);
    } else if (mode == SHEET_LINE) {
        add_lines(sheet);
    } else if (mode == SHEET_INSERT) {
        add_insert(sheet);
    } else {
        if (sheet->rows == 1 && sheet->style->headers) add_row(sheet, true);
        add_row(sheet, false);
    }
    if (sheet->text.failed || sheet->held.failed) return false;
    return sheet_write(sheet, sheet->text.data, sheet->text.size) && sheet_flush_messages(sheet);
}

bool sheet_end(struct sheet *sheet)
{
    const bool has_unwritten = sheet->rows - sheet->held_rows > sheet->flushed_rows;
    bool good = true;

    bytebuf_clear(&sheet->text);
    if (sheet->fits) {
        good = sheet_fit_end(sheet);
    } else if (sheet->takes_messages && has_unwritten) {
        good = false;
    } else if (!sheet->is_on_screen || !tool_interrupted()) {
        if (sheet->style->mode == SHEET_JSON && sheet->rows) bytebuf_add_text(&sheet->text, "]\n");
        if (sheet_is_grid(sheet->style->mode)) sheet_grid_end(sheet);
        if (sheet->style == &sheet->boxed && (sheet->rows || !sheet->has_failed)) {
            sheet_add_row_count(&sheet->text, sheet);
            bytebuf_add_byte(&sheet->text, '\n');
        }
        good = sheet_write(sheet, sheet->text.data, sheet->text.size) &&
               sheet_flush_messages(sheet);
    }
    if (sheet->takes_messages)
        sdb__stmt_withhold_rows(sheet->stmt, sheet->rows - sheet->flushed_rows);
    bytebuf_done(&sheet->blob);
    bytebuf_done(&sheet->text);
    bytebuf_done(&sheet->held);
    free(sheet->columns);
    return sheet_close_output(sheet) && good;
}
