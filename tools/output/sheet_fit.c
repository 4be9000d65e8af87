/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sheet_fit.c: a table that fits a terminal (.mode fit).
 *
 * The first half of max_rows is kept, and the other half is a ring of the latest rows. Values are
 * formatted only at the end, so a row that is not shown costs one copy. If the table is too wide,
 * text columns shrink, and then columns in the middle are hidden. Whatever is left out is marked.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/tool.h"
#include "tools/output/screen.h"
#include "tools/output/sheet.h"

enum {
    FIT_CELL_BYTES = 8192,
    FIT_VECTOR_BYTES = 128 << 10, /* holds the largest vector */
    FIT_TEXT_WIDTH_MIN = 12,
    FIT_BORDER_WIDTH = 3, /* "│ " before a cell and a space after it */
    FIT_GAP_WIDTH = FIT_BORDER_WIDTH + 1
};

struct fit_cell {
    struct bytebuf text;
    size_t printed; /* bytes */
    sdb_type type;
    bool is_cut;
};

struct fit_column {
    size_t width, full_width;
    const char *vector_type; /* the statement's; NULL for another type */
    bool has_text, has_number, is_shown;
};

struct sheet_fit {
    struct fit_cell **rows; /* the names, then max_rows rows; allocated at first use */
    struct fit_column *columns;
    size_t count, max_rows, head_rows, kept_rows, shown_columns;
    size_t gap; /* the first hidden column, or `count` */
    size_t lines_per_row;
    struct screen screen;
    struct bytebuf *out;
    bool has_cut_cells;
};

/* ---- collecting --------------------------------------------------------------------------- */

/* The cells of row `number`, from 1; 0 is the header. NULL: out of memory. */
static struct fit_cell *fit_cells(struct sheet_fit *fit, uint64_t number)
{
    if (number > fit->max_rows)
        number = fit->head_rows + 1 +
                 (number - fit->head_rows - 1) % (fit->max_rows - fit->head_rows);
    if (!fit->rows[number]) fit->rows[number] = calloc(fit->count, sizeof(struct fit_cell));
    return fit->rows[number];
}

static bool fit_keep(struct fit_cell *cell, sdb_type type, sdb_slice text, size_t limit)
{
    const char *bytes = text.data;

    cell->type = type;
    cell->is_cut = text.size > limit;
    for (int i = 0; cell->is_cut && i < 3 && (bytes[limit] & 0xc0) == 0x80; i++) limit--;
    bytebuf_clear(&cell->text);
    bytebuf_add(&cell->text, bytes, cell->is_cut ? limit : text.size);
    return !cell->text.failed;
}

/* Runs after the first step, which can change the statement's columns. */
static bool fit_start(struct sheet *sheet)
{
    struct sheet_fit *fit = sheet->fit = calloc(1, sizeof *fit);

    assert(sheet->style->max_rows >= 2);
    if (!fit) return false;
    fit->count = sdb_stmt_columns(sheet->stmt);
    fit->max_rows = sheet->style->max_rows;
    fit->head_rows = (fit->max_rows + 1) / 2;
    fit->out = &sheet->text;
    fit->rows = (struct fit_cell **)calloc(fit->max_rows + 1, sizeof(struct fit_cell *));
    fit->columns = calloc(fit->count, sizeof *fit->columns);
    if (!fit->rows || !fit->columns || !fit_cells(fit, 0)) return false;
    for (unsigned i = 0; i < fit->count; i++) {
        const char *name = sdb_stmt_name(sheet->stmt, i);

        if (sheet_is_vector(sheet->stmt, i))
            fit->columns[i].vector_type = sdb_stmt_declared(sheet->stmt, i);
        if (!fit_keep(&fit->rows[0][i], SDB_TEXT, (sdb_slice){name, strlen(name)}, FIT_CELL_BYTES))
            return false;
    }
    return true;
}

void sheet_fit_row(struct sheet *sheet)
{
    struct fit_cell *cells =
        sheet->fit || fit_start(sheet) ? fit_cells(sheet->fit, sheet->rows) : NULL;
    bool is_kept = cells != NULL;

    for (unsigned i = 0; is_kept && i < sheet->fit->count; i++) {
        const sdb_type type = sdb_stmt_type(sheet->stmt, i);

        is_kept = fit_keep(&cells[i], type,
                           type == SDB_BLOB ? sdb_stmt_text(sheet->stmt, i) : sheet_cell(sheet, i),
                           sheet->fit->columns[i].vector_type ? FIT_VECTOR_BYTES : FIT_CELL_BYTES);
    }
    if (!is_kept) sheet->held.failed = BYTEBUF_NOMEM;
}

/* ---- layout ------------------------------------------------------------------------------- */

/* Finds how much of the cell, from `at`, goes on a line of `room` columns. Returns its end. */
static size_t fit_line_end(const struct fit_cell *cell, size_t at, size_t room, size_t *out_width)
{
    *out_width = 0;
    while (at < cell->text.size && cell->text.data[at] != '\n') {
        const struct glyph glyph = screen_glyph(cell->text.data + at, cell->text.size - at);

        if (*out_width + glyph.width > room) break;
        *out_width += glyph.width;
        at += glyph.size;
    }
    return at;
}

static void fit_measure(struct sheet_fit *fit, size_t row, size_t index)
{
    struct fit_column *column = &fit->columns[index];
    struct fit_cell *cell = &fit->rows[row][index];
    const bool is_number = cell->type == SDB_INTEGER || cell->type == SDB_REAL;

    if (cell->type == SDB_BLOB) {
        struct bytebuf text = {0};

        sheet_add_blob(&text, (sdb_slice){cell->text.data, cell->text.size},
                       cell->is_cut ? NULL : column->vector_type);
        if (text.failed) fit->out->failed = text.failed;
        bytebuf_done(&cell->text);
        cell->text = text;
    }
    column->has_number |= is_number;
    column->has_text |= row && !is_number && cell->type != SDB_NULL;
    for (size_t at = 0, line = 0; at <= cell->text.size && line < fit->lines_per_row; line++) {
        size_t width, needed;

        at = fit_line_end(cell, at, fit->screen.width, &width) + 1;
        if (!width || at <= cell->text.size) width++; /* room for an ellipsis */
        needed = is_number || width < FIT_TEXT_WIDTH_MIN ? width : FIT_TEXT_WIDTH_MIN;
        if (width > column->full_width) column->full_width = width;
        if (needed > column->width) column->width = needed;
    }
}

/* Shows columns from both ends at their minimum widths, then shares out the rest evenly. */
static void fit_choose_widths(struct sheet_fit *fit)
{
    size_t room = fit->screen.width - 1, before;

    for (size_t n = 0; n < fit->count; n++) {
        struct fit_column *column = &fit->columns[n % 2 ? fit->count - 1 - n / 2 : n / 2];
        const size_t overhead = FIT_BORDER_WIDTH + (n + 1 < fit->count ? FIT_GAP_WIDTH : 0U);

        if (column->width + overhead > room) {
            if (n) break;
            column->width = room - overhead;
        }
        column->is_shown = true;
        fit->shown_columns++;
        room -= column->width + FIT_BORDER_WIDTH;
    }
    while (fit->gap < fit->count && fit->columns[fit->gap].is_shown) fit->gap++;
    if (fit->gap < fit->count) {
        assert(room >= FIT_GAP_WIDTH);
        fit->columns[fit->gap].width = 1;
        room -= FIT_GAP_WIDTH;
    }
    do {
        before = room;
        for (size_t i = 0; i < fit->count && room; i++) {
            struct fit_column *column = &fit->columns[i];

            if (!column->is_shown || column->width >= column->full_width) continue;
            column->width++;
            room--;
        }
    } while (room < before);
}

/* ---- drawing ------------------------------------------------------------------------------ */

static void fit_color(const struct sheet_fit *fit, const char *color)
{
    if (fit->screen.has_color) bytebuf_add_text(fit->out, color);
}

static void fit_gray(const struct sheet_fit *fit, const char *text)
{
    fit_color(fit, COLOR_GRAY);
    bytebuf_add_text(fit->out, text);
    fit_color(fit, COLOR_RESET);
}

static void fit_rule(const struct sheet_fit *fit, const char *left, const char *dash,
                     const char *middle, const char *right)
{
    fit_color(fit, COLOR_GRAY);
    for (size_t i = 0; i < fit->count; i++) {
        if (!fit->columns[i].is_shown && i != fit->gap) continue;
        bytebuf_add_text(fit->out, i ? middle : left);
        for (size_t k = 0; k < fit->columns[i].width + 2; k++) bytebuf_add_text(fit->out, dash);
    }
    fit_gray(fit, right);
    bytebuf_add_byte(fit->out, '\n');
}

/* Draws the next line of a cell. Returns whether text remains. */
static bool fit_cell_line(struct sheet_fit *fit, const struct fit_column *column,
                          struct fit_cell *cell, bool is_last_line)
{
    const bool aligns_right = column->has_number && !column->has_text;
    size_t width, end = fit_line_end(cell, cell->printed, column->width, &width);
    const bool is_cut = end < cell->text.size ? is_last_line : cell->is_cut;
    int padding;

    if (is_cut) end = fit_line_end(cell, cell->printed, column->width - 1, &width);
    assert(width + is_cut <= column->width);
    padding = (int)(column->width - width - is_cut);
    bytebuf_add_format(fit->out, " %*s", aligns_right ? padding : 0, "");
    if (cell->type == SDB_NULL) fit_color(fit, COLOR_GRAY);
    while (cell->printed < end) {
        const struct glyph glyph =
            screen_glyph(cell->text.data + cell->printed, end - cell->printed);

        bytebuf_add_text(fit->out, glyph.text);
        cell->printed += glyph.size;
    }
    fit_color(fit, COLOR_RESET);
    if (is_cut) {
        fit_gray(fit, "…");
        fit->has_cut_cells = true;
        cell->is_cut = false;
        cell->printed = cell->text.size;
    } else if (end < cell->text.size && cell->text.data[end] == '\n') {
        cell->printed++;
    }
    bytebuf_add_format(fit->out, "%*s ", aligns_right ? 0 : padding, "");
    return cell->printed < cell->text.size || cell->is_cut;
}

static void fit_draw_row(struct sheet_fit *fit, uint64_t number)
{
    struct fit_cell *cells = fit_cells(fit, number);
    bool has_more = true;

    for (size_t line = 1; has_more; line++) {
        has_more = false;
        for (size_t i = 0; i < fit->count; i++) {
            if (i == fit->gap) fit_gray(fit, "│ … ");
            if (!fit->columns[i].is_shown) continue;
            fit_gray(fit, "│");
            if (!number) fit_color(fit, COLOR_BOLD);
            has_more |= fit_cell_line(fit, &fit->columns[i], &cells[i],
                                      !number || line >= fit->lines_per_row);
        }
        fit_gray(fit, "│");
        bytebuf_add_byte(fit->out, '\n');
    }
}

void sheet_add_row_count(struct bytebuf *to, const struct sheet *sheet)
{
    bytebuf_add_format(to, "%s %s%s", tool_number(sheet->rows), sheet->rows == 1 ? "row" : "rows",
                       sheet->has_failed ? " before the error" : "");
}

static void fit_footer(const struct sheet_fit *fit, const struct sheet *sheet)
{
    const bool hides_rows = sheet->rows > fit->kept_rows, hides_columns = fit->gap < fit->count;

    fit_color(fit, COLOR_GRAY);
    sheet_add_row_count(fit->out, sheet);
    if (hides_rows) bytebuf_add_format(fit->out, " (%s shown)", tool_number(fit->kept_rows));
    if (hides_columns)
        bytebuf_add_format(fit->out, ", %zu columns (%zu shown)", fit->count, fit->shown_columns);
    if (hides_rows || hides_columns || fit->has_cut_cells)
        bytebuf_add_text(fit->out, "; .pager on shows everything");
    fit_color(fit, COLOR_RESET);
    bytebuf_add_byte(fit->out, '\n');
}

static void fit_draw(struct sheet_fit *fit, const struct sheet *sheet)
{
    fit->screen = screen_of(fileno(sheet->out));
    fit->kept_rows = sheet->rows < fit->max_rows ? (size_t)sheet->rows : fit->max_rows;
    /* A single row may fill the table; several wrap only as far as they stay on the screen. */
    fit->lines_per_row = fit->kept_rows > 1 ? fit->screen.height / 2 / fit->kept_rows
                                            : fit->max_rows;
    if (!fit->lines_per_row || sheet->rows > fit->kept_rows) fit->lines_per_row = 1;
    for (size_t row = 0; row <= fit->kept_rows; row++)
        for (size_t i = 0; i < fit->count; i++) fit_measure(fit, row, i);
    fit_choose_widths(fit);
    fit_rule(fit, "┌", "─", "┬", "┐");
    if (sheet->style->headers) fit_draw_row(fit, 0);
    if (sheet->style->headers && sheet->rows) fit_rule(fit, "├", "─", "┼", "┤");
    for (uint64_t row = 1; row <= sheet->rows && !tool_interrupted(); row++) {
        fit_draw_row(fit, row);
        if (fit->out->failed) return;
        (void)fputs(bytebuf_text(fit->out), sheet->out);
        bytebuf_clear(fit->out);
        if (row != fit->head_rows || sheet->rows == fit->kept_rows) continue;
        fit_rule(fit, "│", "·", "│", "│");
        row += sheet->rows - fit->kept_rows;
    }
    fit_rule(fit, "└", "─", "┴", "┘");
    fit_footer(fit, sheet);
    if (!tool_interrupted()) (void)fputs(bytebuf_text(fit->out), sheet->out);
}

bool sheet_fit_end(struct sheet *sheet)
{
    bool has_memory = !sheet->held.failed && (sheet->fit || fit_start(sheet));
    struct sheet_fit *fit = sheet->fit;

    if (has_memory && !tool_interrupted() && (sheet->rows || !sheet->has_failed))
        fit_draw(fit, sheet);
    has_memory = has_memory && !sheet->text.failed;
    if (!has_memory) tool_note("sdb: out of memory while formatting the result");
    if (!fit) return false;
    for (size_t row = 0; fit->rows && row <= fit->max_rows && fit->rows[row]; row++) {
        for (size_t i = 0; i < fit->count; i++) bytebuf_done(&fit->rows[row][i].text);
        free(fit->rows[row]);
    }
    free((void *)fit->rows);
    free(fit->columns);
    free(fit);
    return has_memory;
}
