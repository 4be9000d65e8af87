/* SPDX-License-Identifier: Apache-2.0 */
/*
 * xlsx_sheet.c: writes the rows of a worksheet.
 *
 * A sheet lists only the cells that are in use, and the dimension that it states may be wrong. So a
 * first pass finds the columns and rows that have values, and a second one writes them.
 */
#include <math.h>
#include <sdb/import.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/formats/xlsx/xlsx_range.h"
#include "engine/formats/xlsx/xlsx_workbook.h"
#include "engine/value/value.h"

enum { SHEET_FLUSH_BYTES = 64 << 10, SHEET_CELL_BYTES_MAX = 4 << 20 };

enum sheet_cell_type {
    SHEET_NUMBER, SHEET_SHARED, SHEET_BOOLEAN, SHEET_ERROR, SHEET_ISO_TIME, SHEET_TEXT
};

struct sheet_cell {
    enum sheet_cell_type type;
    enum xlsx_form form;
    bool has_formula, has_value, is_in_phonetics;
    bool is_wanted; /* it is in the range */
};

/* Rows and columns count from 1. */
struct sheet_pass {
    struct xlsx_workbook *book;
    const struct xlsx_request *request;
    struct xlsx_report *report;
    bool is_writing, is_in_data;
    uint64_t first_column, last_column, rows_wanted; /* from the first pass */
    uint64_t widest_row, shared_bytes;
    struct xlsx_range range;
    uint64_t row, column;
    uint64_t filled_rows;
    uint64_t filled_column; /* the last with a value in this row; 0: none yet */
    struct sheet_cell cell;
    struct text_writer value, out;
    uint64_t rows_written, bytes_written;
};

/* ---- output ------------------------------------------------------------------------------- */

static sdb_status flush_sheet(struct sheet_pass *s, size_t threshold)
{
    if (s->out.failed) return SDB_NOMEM;
    if (s->out.buffer.size <= threshold) return SDB_OK;
    s->bytes_written += s->out.buffer.size;
    TRY(sdb__xlsx_check_expansion(s->request->size, s->bytes_written, true));
    TRY(s->request->write(s->request->context, s->out.buffer.data, s->out.buffer.size));
    writer_reset(&s->out);
    return SDB_OK;
}

static void write_repeated(struct text_writer *out, const char *text, uint64_t count)
{
    while (count--) write_text(out, text);
}

static bool writes_row(const struct sheet_pass *s)
{
    return s->is_writing && s->filled_rows < s->rows_wanted;
}

static void tally_cell(const struct sheet_pass *s, struct xlsx_tally *tally)
{
    if (writes_row(s) && !tally->count++) tally->first_row = s->row;
}

/* A space that was typed far to the right of a table must not make it too wide to read. */
static bool is_stray_blank(const struct sheet_pass *s)
{
    if (s->column < s->range.first_column + SDB_IMPORT_COLUMNS_MAX) return false;
    for (size_t i = 0; i < s->value.buffer.size; i++)
        if (!ascii_is_space(s->value.buffer.data[i])) return false;
    return true;
}

static sdb_status end_sheet_cell(struct sheet_pass *s)
{
    const char *quote = s->cell.type == SHEET_SHARED || s->cell.type >= SHEET_ISO_TIME ? "\"" : "";
    const bool is_literal = s->book->is_export && *quote && s->cell.form == XLSX_TEXT;

    if (s->value.is_too_long) return FAIL(SDB_LIMIT, "a cell has more than 4 MiB");
    if (s->value.failed) return SDB_NOMEM;
    if (!s->cell.is_wanted || is_stray_blank(s)) return SDB_OK;
    if (s->cell.type == SHEET_ERROR) tally_cell(s, &s->report->errors);
    if (s->cell.has_formula && !s->cell.has_value) tally_cell(s, &s->report->uncomputed);
    if (!s->value.buffer.size && !is_literal) return SDB_OK;
    if (s->column <= s->filled_column || s->row <= s->rows_written)
        return sdb__xlsx_fail_damaged("its cells are out of order");
    if (!s->first_column || s->column < s->first_column) s->first_column = s->column;
    if (s->column > s->last_column) {
        s->last_column = s->column;
        s->widest_row = s->row;
    }
    if (writes_row(s)) {
        if (!s->filled_column) write_repeated(&s->out, "\n", s->row - 1 - s->rows_written);
        write_repeated(&s->out, ",",
                       s->column - (s->filled_column ? s->filled_column : s->first_column));
        write_text(&s->out, quote);
        sdb__write_bytes(&s->out, s->value.buffer.data, s->value.buffer.size);
        write_text(&s->out, is_literal ? "\" " : quote);
    }
    s->filled_column = s->column;
    return flush_sheet(s, SHEET_FLUSH_BYTES);
}

static bool is_row_wanted(const struct sheet_pass *s)
{
    return s->row > s->request->skip && s->row >= s->range.first_row && s->row <= s->range.last_row;
}

static sdb_status end_sheet_row(struct sheet_pass *s)
{
    /* In an export, a row without cells is a row of NULLs. */
    if (!s->filled_column && s->book->is_export && is_row_wanted(s) && s->filled_rows &&
        s->row == s->rows_written + 1)
        s->filled_column = s->first_column;
    if (!s->filled_column) return SDB_OK;
    if (writes_row(s)) {
        write_repeated(&s->out, ",", s->last_column - s->filled_column);
        write_text(&s->out, "\n");
    }
    s->rows_written = s->row;
    s->filled_rows++;
    s->filled_column = 0;
    return flush_sheet(s, SHEET_FLUSH_BYTES);
}

/* ---- values ------------------------------------------------------------------------------- */

static sdb_status take_shared_string(struct sheet_pass *s, const char *text)
{
    const struct xlsx_workbook *book = s->book;
    const uint64_t index = sdb__xlsx_index(text);
    uint32_t start, size;

    if (index >= book->string_count) return sdb__xlsx_fail_damaged("a cell's text is missing");
    start = index ? book->string_ends[index - 1] : 0;
    size = book->string_ends[index] - start;
    if (size) sdb__write_bytes(&s->value, book->strings.buffer.data + start, size);
    if (!s->is_writing) s->shared_bytes += size;
    return sdb__xlsx_check_expansion(s->request->size, s->shared_bytes, true);
}

static sdb_status take_sheet_number(struct sheet_pass *s, const char *text)
{
    struct value number;

    if (sdb__numeral_read(text, strlen(text), &number) != NUMERAL_WHOLE ||
        !isfinite(sdb__value_double(&number)))
        return FAIL(SDB_INVALID, "row %llu has a numeric cell that is not a number",
                    (unsigned long long)s->row);
    if (!s->is_writing)
        write_text(&s->value, text);
    else if (number.type == VALUE_INT && s->cell.form == XLSX_NUMBER)
        sdb__write_int(&s->value, number.i);
    else
        sdb__xlsx_write_number(&s->value, sdb__value_double(&number), s->cell.form,
                               s->book->counts_from_1904);
    return SDB_OK;
}

/* An export has all the digits of a number, in a text cell if a spreadsheet would round them. */
static bool is_exported_number(const struct sheet_pass *s, const char *text)
{
    struct value number;

    return s->book->is_export && s->cell.form == XLSX_NUMBER && !s->cell.has_value &&
           (s->cell.type == SHEET_NUMBER || s->cell.type == SHEET_TEXT) &&
           !text[strspn(text, "0123456789+-.e")] &&
           sdb__numeral_read(text, strlen(text), &number) == NUMERAL_WHOLE;
}

/* Only text may come in several runs. */
static sdb_status take_sheet_value(struct sheet_pass *s, const char *text)
{
    const enum sheet_cell_type type = s->cell.type;

    if (!s->cell.is_wanted || (type != SHEET_TEXT && (!*text || s->cell.has_value))) return SDB_OK;
    if (is_exported_number(s, text)) {
        s->cell.type = SHEET_NUMBER;
        s->cell.has_value = true;
        write_text(&s->value, text);
        return SDB_OK;
    }
    s->cell.has_value = true;
    if (type == SHEET_SHARED) return take_shared_string(s, text);
    if (type == SHEET_NUMBER) return take_sheet_number(s, text);
    if (type == SHEET_BOOLEAN) write_text(&s->value, strchr("1tT", *text) ? "true" : "false");
    if (type == SHEET_ISO_TIME) sdb__xlsx_write_iso_time(&s->value, text);
    if (type == SHEET_TEXT) sdb__xlsx_write_text(&s->value, text);
    return SDB_OK;
}

/* ---- elements ----------------------------------------------------------------------------- */

static sdb_status start_sheet_cell(struct sheet_pass *s, const char **attributes)
{
    static const char *const types[] = {"n", "s", "b", "e", "d"}; /* by enum sheet_cell_type */
    const char *type = sdb__xlsx_attribute(attributes, "t");
    const uint64_t style = sdb__xlsx_index(sdb__xlsx_attribute(attributes, "s"));
    const struct buffer *forms = &s->book->forms.buffer;
    const char *reference = sdb__xlsx_attribute(attributes, "r");
    const uint64_t column = sdb__xlsx_take_column(&reference);

    if (s->book->lacks_styles && style && style != UINT64_MAX)
        return sdb__xlsx_fail_damaged("its styles, which tell dates from numbers, are missing");
    s->column = column ? column : s->column + 1;
    if (s->column > SHEET_COLUMNS_MAX) return sdb__xlsx_fail_damaged("a cell is past column XFD");
    s->cell = (struct sheet_cell){.form = style < forms->size ? forms->data[style] : XLSX_NUMBER};
    s->cell.is_wanted = is_row_wanted(s) && s->column >= s->range.first_column &&
                        s->column <= s->range.last_column;
    while (*type && s->cell.type < SHEET_TEXT && strcmp(types[s->cell.type], type) != 0)
        s->cell.type++;
    writer_reset(&s->value);
    return SDB_OK;
}

static sdb_status start_sheet_row(struct sheet_pass *s, const char *number)
{
    s->row = *number ? sdb__xlsx_index(number) : s->row + 1;
    s->column = 0;
    if (s->row && s->row <= SHEET_ROWS_MAX) return SDB_OK;
    return sdb__xlsx_fail_damaged("a row has an invalid number");
}

static sdb_status on_sheet_start(void *context, const char *name, const char **attributes)
{
    struct sheet_pass *s = context;

    if (!s->is_in_data) s->is_in_data = strcmp(name, "sheetData") == 0;
    else if (strcmp(name, "c") == 0) return start_sheet_cell(s, attributes);
    else if (strcmp(name, "f") == 0) s->cell.has_formula = true;
    else if (strcmp(name, "rPh") == 0) s->cell.is_in_phonetics = true;
    else if (strcmp(name, "row") == 0)
        return start_sheet_row(s, sdb__xlsx_attribute(attributes, "r"));
    return SDB_OK;
}

static sdb_status on_sheet_end(void *context, const char *name, const char *text)
{
    struct sheet_pass *s = context;

    if (!s->is_in_data) return SDB_OK;
    if (strcmp(name, "v") == 0 || (strcmp(name, "t") == 0 && !s->cell.is_in_phonetics))
        return take_sheet_value(s, text);
    if (strcmp(name, "c") == 0) return end_sheet_cell(s);
    if (strcmp(name, "row") == 0) return end_sheet_row(s);
    s->cell.is_in_phonetics &= strcmp(name, "rPh") != 0;
    s->is_in_data = strcmp(name, "sheetData") != 0;
    return SDB_OK;
}

static sdb_status write_sheet(struct sheet_pass *s)
{
    static const struct xlsx_handler handler = {on_sheet_start, on_sheet_end, .is_sheet = true};
    const uint64_t footer = s->request->skip_footer;

    TRY(sdb__xlsx_range_parse(s->request->range, &s->range));
    TRY(sdb__xlsx_parse(&s->book->package, s->book->sheet_part, &handler, s));
    if (s->request->range && !s->filled_rows)
        return FAIL(SDB_INVALID, "sheet %s has no values in the range %.40s", s->report->sheet,
                    s->request->range);
    if (s->last_column - s->first_column >= SDB_IMPORT_COLUMNS_MAX)
        return FAIL(SDB_LIMIT, "cell %s makes the sheet wider than 4,096 columns; clear it, or "
                    "give a range", sdb__xlsx_cell_name(s->widest_row, s->last_column).text);
    s->cell = (struct sheet_cell){0};
    s->rows_wanted = !footer ? UINT64_MAX : s->filled_rows > footer ? s->filled_rows - footer : 0;
    s->row = s->column = s->filled_rows = s->filled_column = s->rows_written = 0;
    s->is_writing = true;
    TRY(sdb__xlsx_parse(&s->book->package, s->book->sheet_part, &handler, s));
    return flush_sheet(s, 0);
}

sdb_status sdb__xlsx_convert(const struct xlsx_request *request, struct xlsx_report *out_report)
{
    struct xlsx_workbook book;
    struct sheet_pass s = {
        .book = &book, .request = request, .report = out_report,
        .out.allocator = request->allocator,
        .value = {request->allocator, .has_max_size = true, .max_size = SHEET_CELL_BYTES_MAX}};
    sdb_status status;

    memset(out_report, 0, sizeof *out_report);
    status = sdb__xlsx_workbook_open(&book, request, out_report);
    if (status == SDB_OK) status = write_sheet(&s);
    sdb__xlsx_workbook_close(&book);
    writer_done(&s.value);
    writer_done(&s.out);
    return status;
}
