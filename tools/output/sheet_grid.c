/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sheet_grid.c: columns side by side.
 *
 * Idea: cells are cut into lines when they come, and held back until all are there, for the widest
 *   line tells how wide a column is. Of what comes behind HELD_BYTES of them the widths are known.
 * Invariants: I1 memory does not grow with the number of rows. I2 nothing is left out; what is
 *   wider than its column stands out of it. I3 what would move the cursor is written as ^X.
 * Costs: HELD_BYTES, and a row.
 */
#include <stdlib.h>
#include <string.h>
#include <wchar.h>

#include "engine/platform/os.h"
#include "engine/text/utf8.h"
#include "sql-lite-frontend/api/front_end.h"
#include "tools/common/encode.h"
#include "tools/common/escape.h"
#include "tools/output/sheet.h"

enum { HELD_BYTES = 16 << 20, PAGER_HELD_BYTES = 1 << 20, TAB = 8 };

/* What stands around cells; a rule is made of `dash`, which may be of several bytes. */
struct frame {
    const char *left, *middle, *right, *dash;
    struct {
        const char *left, *middle, *right;
    } top, head, bottom; /* rules; left NULL: there is none */
};

static const struct frame frames[SHEET_MODES] = {
    [SHEET_COLUMN] = {"", "  ", "", "-", {NULL, NULL, NULL}, {"", "  ", ""}, {NULL, NULL, NULL}},
    [SHEET_TABLE] = {"| ", " | ", " |", "-", {"+-", "-+-", "-+"}, {"+-", "-+-", "-+"},
                     {"+-", "-+-", "-+"}},
    [SHEET_MARKDOWN] = {"| ", " | ", " |", "-", {NULL, NULL, NULL}, {"|-", "-|-", "-|"},
                        {NULL, NULL, NULL}},
    [SHEET_BOX] = {"│ ", " │ ", " │", "─", {"┌─", "─┬─", "─┐"}, {"├─", "─┼─", "─┤"},
                   {"└─", "─┴─", "─┘"}},
};

bool sheet_is_grid(enum sheet_mode mode) { return frames[mode].left != NULL; }

/* Columns of a terminal that the first character takes, and its size. */
static size_t next_char(const char *text, size_t size, size_t *out_size)
{
    uint32_t code = 0;
    size_t length = utf8_decode(text, size, &code);
    int width = length ? wcwidth((os_wchar)code) : 1;

    *out_size = length ? length : 1;
    return width < 0 ? 1 : (size_t)width;
}

/* Columns that the first line of a text takes; *out_next: what is behind it, or NULL. */
static size_t line_columns(const char *text, size_t *out_size, const char **out_next)
{
    size_t size = strcspn(text, "\n"), columns = 0, length;

    for (size_t at = 0; at < size; at += length)
        columns += next_char(text + at, size - at, &length);
    *out_size = size;
    *out_next = text[size] ? text + size + 1 : NULL;
    return columns;
}

/* Adds a text, cut into lines of so many columns, and a NUL. */
static void hold(struct bytebuf *to, sdb_slice text, size_t most)
{
    const char *bytes = text.data;
    size_t columns = 0, length;

    for (size_t at = 0; at < text.size; at += length) {
        size_t width = next_char(bytes + at, text.size - at, &length);
        uint8_t first = (uint8_t)bytes[at];

        if (first == '\n' || (first == '\r' && at + 1 < text.size && bytes[at + 1] == '\n')) {
            if (first == '\n') bytebuf_add_byte(to, '\n');
            if (first == '\n') columns = 0;
            continue;
        }
        if (first == '\t') width = TAB - columns % TAB;
        if (first < ' ' && first != '\t') width = 2;
        if (columns && columns + width > most) {
            bytebuf_add_byte(to, '\n');
            columns = 0;
            if (first == '\t') width = TAB;
        }
        columns += width;
        if (first == '\t')
            bytebuf_add_format(to, "%*s", (int)width, "");
        else if (first < ' ')
            bytebuf_add_format(to, "^%c", first + '@');
        else
            bytebuf_add(to, bytes + at, length);
    }
    bytebuf_add_byte(to, '\0');
}

/* As `hold`. A Markdown cell is escaped and never wrapped, since each line is a row there. */
static void hold_cell(const struct sheet *sheet, struct bytebuf *to, sdb_slice text, size_t most)
{
    struct bytebuf escaped = {.limit = to->limit};

    if (sheet->style->mode != SHEET_MARKDOWN) {
        hold(to, text, most);
        return;
    }
    escape_markdown(&escaped, text.data, text.size);
    hold(to, (sdb_slice){escaped.data, escaped.size}, SIZE_MAX);
    if (escaped.failed) to->failed = escaped.failed;
    bytebuf_done(&escaped);
}

/* The width that was asked for; 0: none was. */
static int asked_width(const struct sheet *sheet, unsigned column)
{
    return column < SHEET_WIDTHS ? sheet->style->widths[column] : 0;
}

static void put_spaces(struct sheet *sheet, size_t count)
{
    bytebuf_add_format(&sheet->text, "%*s", (int)count, "");
}

/* Adds the next line of each cell; false: that was the last one of all of them. */
static bool put_line(struct sheet *sheet, bool centred)
{
    const struct frame *frame = &frames[sheet->style->mode];
    bool more = false;

    for (unsigned i = 0; i < sdb_stmt_columns(sheet->stmt); i++) {
        struct sheet_column *column = &sheet->columns[i];
        const char *text = column->rest;
        size_t size = 0, columns = text ? line_columns(text, &size, &column->rest) : 0;
        size_t pad = column->width > columns ? column->width - columns : 0;
        size_t before = asked_width(sheet, i) < 0 ? pad : centred ? pad / 2 : 0;

        more = more || column->rest;
        bytebuf_add_text(&sheet->text, i ? frame->middle : frame->left);
        put_spaces(sheet, before);
        bytebuf_add(&sheet->text, text, size);
        put_spaces(sheet, pad - before);
    }
    bytebuf_add_format(&sheet->text, "%s\n", frame->right);
    return more;
}

/* Adds a row of cells, each ended by a NUL. Returns what is behind them. */
static const char *put_cells(struct sheet *sheet, const char *cells, bool centred)
{
    for (unsigned i = 0; i < sdb_stmt_columns(sheet->stmt); i++) {
        sheet->columns[i].rest = cells;
        cells += strlen(cells) + 1;
    }
    while (put_line(sheet, centred)) continue;
    return cells;
}

static void put_rule(struct sheet *sheet, const char *left, const char *middle, const char *right)
{
    for (unsigned i = 0; left && i < sdb_stmt_columns(sheet->stmt); i++) {
        bytebuf_add_text(&sheet->text, i ? middle : left);
        for (size_t k = 0; k < sheet->columns[i].width; k++)
            bytebuf_add_text(&sheet->text, frames[sheet->style->mode].dash);
    }
    if (left) bytebuf_add_format(&sheet->text, "%s\n", right);
}

/* Learns how wide columns are from so many cells. */
static void learn_widths(struct sheet *sheet, const char *cell, size_t cells)
{
    unsigned count = sdb_stmt_columns(sheet->stmt);

    for (size_t i = 0; i < cells; i++, cell += strlen(cell) + 1) {
        size_t *width = &sheet->columns[i % count].width, size;
        const char *line = cell;

        while (line) {
            size_t columns = line_columns(line, &size, &line);

            sheet->parted = sheet->parted || line;
            if (columns > *width) *width = columns;
        }
    }
    for (unsigned i = 0; i < count; i++)
        if (asked_width(sheet, i)) sheet->columns[i].width = (size_t)abs(asked_width(sheet, i));
}

static void put_head(struct sheet *sheet)
{
    const struct frame *frame = &frames[sheet->style->mode];
    const struct sheet_style *style = sheet->style;
    unsigned count = sdb_stmt_columns(sheet->stmt);
    struct bytebuf names = {0};

    for (unsigned i = 0; i < count; i++) {
        const char *name = sdb_stmt_name(sheet->stmt, i);

        hold_cell(sheet, &names, (sdb_slice){name, strlen(name)}, SIZE_MAX);
    }
    if (names.failed) {
        sheet->text.failed = names.failed;
        return;
    }
    learn_widths(sheet, names.data, count);
    put_rule(sheet, frame->top.left, frame->top.middle, frame->top.right);
    if (style->mode != SHEET_COLUMN || style->headers) {
        (void)put_cells(sheet, names.data, style->mode != SHEET_COLUMN);
        put_rule(sheet, frame->head.left, frame->head.middle, frame->head.right);
    }
    bytebuf_done(&names);
}

/* What stands between rows of several lines. */
static void put_between(struct sheet *sheet)
{
    const struct frame *frame = &frames[sheet->style->mode];

    if (sheet->style->mode == SHEET_COLUMN)
        bytebuf_add_byte(&sheet->text, '\n');
    else if (frame->top.left)
        put_rule(sheet, frame->head.left, frame->head.middle, frame->head.right);
}

/* Puts what is held into the text. */
static void release(struct sheet *sheet)
{
    const char *cells = bytebuf_text(&sheet->held);

    if (!sheet->widths_known) {
        learn_widths(sheet, cells, sheet->held_rows * sdb_stmt_columns(sheet->stmt));
        put_head(sheet);
        sheet->widths_known = true;
    }
    for (size_t i = 0; i < sheet->held_rows && !sheet->text.failed; i++) {
        if (sheet->parted && sheet->put_rows++) put_between(sheet);
        cells = put_cells(sheet, cells, false);
    }
    sheet->held_rows = 0;
    sheet->held.size = 0;
}

void sheet_grid_row(struct sheet *sheet)
{
    const size_t most = sheet->is_on_screen && *sheet->style->pager ? PAGER_HELD_BYTES : HELD_BYTES;

    for (unsigned i = 0; i < sdb_stmt_columns(sheet->stmt); i++) {
        int width = abs(asked_width(sheet, i));
        size_t wrap = sheet->style->wrap ? sheet->style->wrap : SHEET_WRAP;

        hold_cell(sheet, &sheet->held, sheet_cell(sheet, i), width ? (size_t)width : wrap);
    }
    sheet->held_rows++;
    if (sheet->widths_known || sheet->held.size > most ||
        (sheet->takes_messages && sdb__stmt_is_on_last_message(sheet->stmt)))
        release(sheet);
}

void sheet_grid_end(struct sheet *sheet)
{
    const struct frame *frame = &frames[sheet->style->mode];

    if (!sheet->rows) return;
    release(sheet);
    if (!sheet->text.failed)
        put_rule(sheet, frame->bottom.left, frame->bottom.middle, frame->bottom.right);
}
