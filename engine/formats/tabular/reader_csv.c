/* SPDX-License-Identifier: Apache-2.0 */
/* reader_csv.c: the header and the rows of delimited text. */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/formats/tabular/csv_sniff.h"
#include "engine/formats/tabular/row_reader.h"
#include "engine/formats/xlsx/xlsx_range.h"

/* Whether a row that is wrong has a backslash before a quote, which was not taken as an escape. */
static bool may_have_escape(const sdb_reader *r, const struct csv_row *row)
{
    const struct csv_dialect *dialect = &r->layout.dialect;

    return dialect->refuses_backslash && !dialect->escape &&
           memmem(r->input.data + r->input.at - row->size, row->size,
                  (const char[]){'\\', dialect->quote}, 2);
}

static APART sdb_status fail_quotes(const sdb_reader *r, const struct csv_row *row)
{
    const sdb_import_options *o = reader_options(r);

    if (may_have_escape(r, row))
        return READER_BAD_ROW(r, "a backslash precedes a quote; use %s if it escapes the quote, or "
                              "%s if it is text", OPTION(o, "escape", "'\\'"),
                              OPTION(o, "escape", "none"));
    return READER_BAD_ROW(r, "%s; if quotes are ordinary characters here, use %s", row->problem,
                          OPTION(o, "quote", "none"));
}

/* Scans the next row and moves past it. The result is SDB_CONSTRAINT if it is malformed. */
static INLINE sdb_status scan(sdb_reader *r, struct csv_row *row)
{
    struct sdb_input *in = &r->input;
    enum scan_result result = SCAN_MORE;

    row->cells = r->cells;
    for (;;) {
        if (in->at < in->end)
            result = sdb__csv_scan(&r->layout.dialect, in->data + in->at, in->data + in->end,
                                   in->is_last, row);
        if (result != SCAN_MORE) break;
        if (in->is_last) return SDB_END;
        TRY(sdb__input_extend(in));
    }
    r->line = in->line;
    if (result == SCAN_LIMIT)
        return IMPORT_FAIL(&in->options, SDB_LIMIT, "line %llu: more than 4,096 columns",
                           (unsigned long long)r->line);
    if (row->size > in->options.max_row_bytes + 2) return sdb__input_fail_long_row(in);
    in->at += row->size;
    in->line += in->stream.is_sheet ? 1 : row->lines;
    return result == SCAN_DONE ? SDB_OK : fail_quotes(r, row);
}

/* The window is not read again after a row has been scanned, so cells are rewritten in place. */
static void finish_cells(sdb_reader *r, const struct csv_row *row)
{
    const bool may_ignore =
        (row->count == r->column_count || row->is_cut) && !r->input.stream.is_sheet;
    char *const data = r->input.data;

    for (unsigned i = 0; i < row->count; i++) {
        struct text_cell *cell = &row->cells[i];

        if (cell->is_escaped && !(may_ignore && reader_ignores_text(r, i)))
            sdb__csv_unescape(cell, &r->layout.dialect, data + (cell->text - data));
        if (r->layout.trims && cell->kind == CELL_PLAIN) *cell = cell_trimmed(*cell);
    }
}

/* ---- the start of the file ---------------------------------------------------------------- */

/* Excel reads and writes "sep=;" as a first line. Returns that separator, or 0. */
static char take_separator_line(struct sdb_input *in)
{
    const char *from = in->data + in->at, *end = in->data + in->end;
    const char *at = from + (from < end && *from == '"');
    char separator;

    if (end - at < 6 || ascii_ncasecmp(at, "sep=", 4) != 0) return 0;
    separator = at[4];
    at += 5 + (*from == '"' && at[5] == '"');
    if (at == end || (*at != '\r' && *at != '\n') || ascii_is_alnum(separator) ||
        (!ascii_is_print(separator) && separator != '\t') || separator == in->options.quote ||
        separator == in->options.line_end)
        return 0;
    at += 1 + (*at == '\r' && at + 1 < end && at[1] == '\n');
    in->at += (size_t)(at - from);
    in->line++;
    return separator;
}

static sdb_status guess_layout(sdb_reader *r, struct csv_guess *guess)
{
    struct sdb_input *in = &r->input;
    sdb_import_options options = in->options;
    const char stated = take_separator_line(in);

    if (!options.separator) options.separator = stated;
    if (in->stream.is_sheet) {
        options.separator = ',';
        options.quote = '"';
        options.line_end = '\n';
        options.flags = (options.flags & ~(unsigned)SDB_IMPORT_NO_QUOTES) | SDB_IMPORT_NO_ESCAPE;
        if (options.range) options.flags |= SDB_IMPORT_SKIP_IS_EXACT;
    }
    for (;;) {
        sdb__csv_sniff(&options, in->data + in->at, in->data + in->end, in->is_last, r->cells,
                       guess);
        if (guess->has_rows || in->is_last) break;
        TRY(sdb__input_extend(in));
    }
    if (guess->title_may_be_header && !guess->rival) {
        char above[sizeof "18446744073709551615"], with[sizeof above];

        (void)snprintf(above, sizeof above, "%llu", (unsigned long long)options.skip);
        (void)snprintf(with, sizeof with, "%llu",
                       (unsigned long long)options.skip + guess->lines);
        return IMPORT_FAIL(&options, SDB_INVALID, "the first row starts with '#', and may be a "
                           "comment or the header; use %s if it is a comment, or else %s",
                           OPTION(&options, "skip", with), OPTION(&options, "skip", above));
    }
    if (guess->rival)
        return IMPORT_FAIL(&options, SDB_INVALID, "the separator is ambiguous: both %s and %s give "
                           "even rows; use %s or %s", SEPARATOR(guess->dialect.separator),
                           SEPARATOR(guess->rival),
                           OPTION(&options, "separator", SEPARATOR(guess->dialect.separator)),
                           OPTION(&options, "separator", SEPARATOR(guess->rival)));
    return SDB_OK;
}

static uint64_t count_sheet_rows(const char *text, size_t size)
{
    bool is_quoted = false;
    uint64_t rows = 0;

    for (size_t i = 0; i < size; i++) {
        is_quoted ^= text[i] == '"';
        rows += text[i] == '\n' && !is_quoted;
    }
    return rows;
}

static void skip_titles(sdb_reader *r, const struct csv_guess *guess)
{
    struct sdb_input *in = &r->input;
    const char *title = in->data + in->at + guess->title_offset;
    size_t size = 0;

    while (guess->title_offset + size < guess->offset && title[size] != '\n' && title[size] != '\r')
        size++;
    if (in->stream.is_sheet) { /* these quotes and commas are not in the workbook */
        while (size && strchr(",\"", title[size - 1])) size--;
        for (; size && strchr(",\"", *title); title++) size--;
    }
    in->line += in->stream.is_sheet ? count_sheet_rows(in->data + in->at, guess->offset)
                                    : guess->lines;
    in->at += guess->offset;
    if (guess->titles)
        IMPORT_DESCRIBE(&in->options, "skipped %u title row%s above the header %s %llu, starting "
                        "with %s (%s)", guess->titles, plural(guess->titles),
                        in->stream.is_sheet ? "in row" : "on line",
                        (unsigned long long)in->line, EXCERPT(title, size),
                        OPTION(&in->options, "skip", "N"));
}

/* Does the row have words, and only words, where the table has numbers or times? */
static bool contradicts_target(const sdb_reader *r, const struct csv_row *row)
{
    const char *null_text = reader_options(r)->null_text;
    bool has_word = false;

    for (unsigned i = 0; i < row->count && i < r->target.count; i++) {
        const struct reader_column column = {.wanted = r->target.columns[i].type};
        const struct text_cell cell = cell_trimmed(row->cells[i]);
        struct parsed_cell parsed;

        if (column.wanted == SDB_READER_TEXT || column.wanted == TYPE_INFERRED || !cell.size ||
            (null_text && cell_equals(&cell, null_text)))
            continue;
        sdb__cell_parse(&column, &cell, 0, &parsed);
        if (parsed.class != CLASS_TEXT) return false;
        has_word = true;
    }
    return has_word;
}

/* The mark is described in xlsx.h. */
static bool is_sheet_literal(const sdb_reader *r, const struct text_cell *cell)
{
    return r->input.stream.is_sheet && cell->kind == CELL_QUOTED &&
           memcmp(cell->text + cell->size, "\" ", 2) == 0;
}

static bool is_exported_header(const sdb_reader *r, const struct csv_row *row)
{
    return r->line == 1 && is_sheet_literal(r, row->cells);
}

static sdb_status decide_header(const sdb_reader *r, const struct csv_guess *guess,
                                const struct csv_row *row, bool *out)
{
    const sdb_import_options *o = reader_options(r);
    unsigned named = 0;

    *out = !(o->flags & SDB_IMPORT_NO_HEADER);
    if (o->flags & (SDB_IMPORT_NO_HEADER | SDB_IMPORT_HEADER | SDB_IMPORT_TEXT) ||
        is_exported_header(r, row) || (!guess->looks_like_data && !r->target.is_positional))
        return SDB_OK;
    for (unsigned i = 0; i < row->count; i++) {
        const struct text_cell name = cell_trimmed(row->cells[i]);

        named += sdb__target_find(r->target, name.text, name.size) != NULL;
    }
    *out = named == row->count;
    if (guess->may_name_years && !r->target.count)
        return IMPORT_FAIL(o, SDB_INVALID, "line %llu has only years or dates, so it may be a "
                           "header or data; use %s or %s", (unsigned long long)r->line,
                           OPTION(o, "header", NULL), OPTION(o, "no-header", NULL));
    if (*out || guess->looks_like_data || !contradicts_target(r, row)) return SDB_OK;
    *out = true;
    if (named) return SDB_OK;
    return IMPORT_FAIL(o, SDB_INVALID, "line %llu names no column of the table, and does not fit "
                       "its types; use the option HEADER if it is a header, or NULL 'text' if it "
                       "has a missing value", (unsigned long long)r->line);
}

/* Is there a space after every separator? */
static bool is_padded(const struct csv_row *row)
{
    unsigned padded = 0;

    for (const struct text_cell *cell = row->cells + 1; cell < row->cells + row->count; cell++) {
        if (cell->kind == CELL_QUOTED ? cell->text[-2] == ' ' : cell->size && *cell->text == ' ')
            padded++;
        else if (cell->size)
            return false;
    }
    return padded > 0;
}

/* Are all names in quotes, some without need? */
static bool is_all_quoted(const struct csv_row *row)
{
    bool is_needless = false;

    for (const struct text_cell *cell = row->cells; cell < row->cells + row->count; cell++) {
        uint32_t plain = 0;

        if (cell->kind != CELL_QUOTED) return false;
        while (plain < cell->size && !strchr(",;|\t\"\r\n", cell->text[plain])) plain++;
        is_needless |= plain && plain == cell->size;
    }
    return is_needless;
}

static sdb_status take_header(sdb_reader *r, struct csv_row *row)
{
    const sdb_import_options *o = reader_options(r);
    const bool is_typed = r->phase != PHASE_TEXT;

    if (row->has_stray_quote)
        return IMPORT_FAIL(o, SDB_INVALID, "line %llu: the header has text after a closing quote; "
                           "if quotes are ordinary characters here, use %s",
                           (unsigned long long)r->line, OPTION(o, "quote", "none"));
    finish_cells(r, row);
    r->layout.min_cells = 1;
    for (unsigned i = 0; i < row->count; i++) {
        struct text_cell *name = &row->cells[i];

        if (is_typed && !(o->flags & SDB_IMPORT_NO_TRIM)) *name = cell_trimmed(*name);
        if (is_typed && !(o->flags & SDB_IMPORT_RAW)) (void)sdb__cell_unguard(name);
        if (name->size) r->layout.min_cells = i + 1;
    }
    return sdb__columns_from_header(r, r->target.is_positional ? NULL : row->cells, row->count);
}

/* The first row that is not malformed gives the number of columns. */
static sdb_status count_columns(sdb_reader *r, sdb_status status, struct csv_row *row)
{
    for (unsigned i = 0; status == SDB_CONSTRAINT && i < SNIFF_ROWS; i++) {
        const struct sdb_input *in = &r->input;

        /* Only within the window, because a pipe cannot go back for the malformed rows. */
        if (in->at == in->end ||
            sdb__csv_scan(&r->layout.dialect, in->data + in->at, in->data + in->end, in->is_last,
                          row) == SCAN_MORE)
            break;
        status = scan(r, row);
    }
    TRY(status);
    r->layout.min_cells = row->count;
    return sdb__columns_from_header(r, NULL, row->count);
}

static sdb_status read_first_row(sdb_reader *r, const struct csv_guess *guess)
{
    struct sdb_input *in = &r->input;
    struct file_layout *layout = &r->layout;
    const unsigned flags = in->options.flags;
    struct csv_row row = {0};
    const sdb_status status = scan(r, &row);

    if (status != SDB_OK && (status != SDB_CONSTRAINT || !(flags & SDB_IMPORT_NO_HEADER)))
        return status;
    /* An exported workbook has no rows that were only formatted. */
    if (status == SDB_OK && is_exported_header(r, &row))
        in->options.flags |= SDB_IMPORT_KEEP_EMPTY_ROWS;
    layout->has_cr = in->data[in->at - 1] == '\r' || (row.size > 1 && in->data[in->at - 2] == '\r');
    layout->doubles_cr = in->end - in->at >= 2 && memcmp(in->data + in->at - 1, "\r\r\n", 3) == 0;
    TRY(decide_header(r, guess, &row, &layout->has_header));
    layout->has_extra_cell = guess->has_extra_cell && layout->has_header;
    layout->trims = flags & SDB_IMPORT_TRIM;
    if (status == SDB_OK && !(flags & (SDB_IMPORT_NO_TRIM | SDB_IMPORT_ANY_BYTES)) &&
        (layout->has_header || r->phase != PHASE_TEXT) && is_padded(&row))
        layout->trims = true;
    layout->quotes_all = status == SDB_OK && !in->stream.is_sheet && is_all_quoted(&row) &&
                         !guess->has_unquoted_null;
    if (!layout->has_header) return count_columns(r, status, &row);
    layout->header_digest = sdb__digest(in->data + in->at - row.size, row.size, 0);
    layout->data_offset = in->offset + in->at;
    layout->data_line = in->line;
    return take_header(r, &row);
}

/* Fixed-width exports leave a NUL here and there, but no other control characters. */
static bool looks_binary(const struct sdb_input *in)
{
    const char *at = in->data + in->at, *end = in->data + in->end;
    const char *first = memchr(at, 0, (size_t)(end - at));

    if (!first) return false;
    for (size_t controls = 0; first < end; first++)
        if (*first > 0 && *first < '\t' && ++controls > 2) return true;
    return false;
}

/* Skips to the next of the characters `stops` that no backslash precedes, or to `end`. */
static const char *skip_unescaped(const char *at, const char *end, const char *stops)
{
    for (; at < end && !strchr(stops, *at); at++) at += *at == '\\' && at + 1 < end;
    return at;
}

/* Does the first line that is not a comment start like: air,room=hall celsius=19.5 */
static bool looks_like_line_protocol(const struct sdb_input *in)
{
    const char *at = in->data + in->at, *end = in->data + in->end;

    while (at < end && strchr("#\r\n", *at)) {
        at = skip_unescaped(at, end, "\r\n");
        at += at < end;
    }
    at = skip_unescaped(at, end, ", =\"\t;|\r\n");
    while (at < end && *at == ',') { /* a tag */
        at = skip_unescaped(at + 1, end, ", =\r\n");
        if (at == end || *at != '=') return false;
        at = skip_unescaped(at + 1, end, ", \r\n");
    }
    if (at == end || *at != ' ') return false;
    do { /* a field */
        at = skip_unescaped(at + 1, end, ", =\r\n");
        if (end - at < 2 || *at++ != '=' || !strchr("0123456789-\"tTfF", *at)) return false;
        if (*at == '"') at = skip_unescaped(at + 1, end, "\"");
        at = skip_unescaped(at, end, ", \t;|\r\n");
    } while (at < end && *at == ',');
    for (at += at < end && *at == ' '; at < end && ascii_is_digit(*at);) at++;
    return at == end || *at == '\r' || *at == '\n';
}

/* Refuses binary data and line protocol, unless an option states the encoding or the layout. */
static sdb_status refuse_other_format(const struct sdb_input *in)
{
    const sdb_import_options *o = &in->options;

    if (o->flags & SDB_IMPORT_TEXT || in->stream.is_sheet) return SDB_OK;
    if (!o->encoding_name && looks_binary(in))
        return IMPORT_FAIL(o, SDB_INVALID, "the file has NUL bytes, so it does not look like text; "
                           "to read it anyway, use %s", OPTION(o, "encoding", "utf-8"));
    if (!o->separator && !(o->flags & (SDB_IMPORT_HEADER | SDB_IMPORT_NO_HEADER)) &&
        looks_like_line_protocol(in))
        return IMPORT_FAIL(o, SDB_INVALID, "the file looks like InfluxDB's line protocol; load it "
                           "with sdb import --format influx, or use %s if it is CSV",
                           OPTION(o, "separator", "C"));
    return SDB_OK;
}

/* The rows above those that were asked for are blank lines, which keep the row numbers right. */
static sdb_status skip_unwanted_sheet_rows(struct sdb_input *in)
{
    struct xlsx_range range;

    TRY(sdb__xlsx_range_parse(in->options.range, &range));
    for (; in->line < range.first_row || in->line <= in->options.skip; in->at++, in->line++) {
        while (in->at == in->end && !in->is_last) TRY(sdb__input_extend(in));
        if (in->at == in->end || in->data[in->at] != '\n') break;
    }
    return SDB_OK;
}

sdb_status sdb__csv_begin(sdb_reader *r)
{
    struct sdb_input *in = &r->input;
    struct file_layout *layout = &r->layout;
    struct csv_guess guess;
    sdb_status status;

    TRY(refuse_other_format(in));
    if (in->stream.is_sheet) TRY(skip_unwanted_sheet_rows(in));
    TRY(guess_layout(r, &guess));
    layout->dialect = guess.dialect;
    if (guess.escapes_quotes) in->options.flags |= SDB_IMPORT_QUOTES;
    layout->data_offset = in->offset + in->at;
    layout->data_line = in->line;
    if (!guess.has_rows) return SDB_OK;
    skip_titles(r, &guess);
    layout->header_offset = in->offset + in->at;
    layout->header_line = in->line;
    status = read_first_row(r, &guess);
    if (status != SDB_OK) return status == SDB_CONSTRAINT ? SDB_INVALID : status;
    return sdb__input_seek(in, layout->data_offset, layout->data_line);
}

sdb_status sdb__csv_verify(sdb_reader *r)
{
    struct sdb_input *in = &r->input;
    struct csv_row row = {0};
    sdb_status status;

    if (!r->layout.has_header) return SDB_OK;
    TRY(sdb__input_seek(in, r->layout.header_offset, r->layout.header_line));
    status = scan(r, &row);
    if (status < SDB_OK && status != SDB_CONSTRAINT) return status;
    if (status != SDB_OK ||
        sdb__digest(in->data + in->at - row.size, row.size, 0) != r->layout.header_digest)
        return sdb__reader_fail_changed(r);
    return SDB_OK;
}

/* ---- rows --------------------------------------------------------------------------------- */

static bool is_blank_line(const struct csv_row *row)
{
    return row->count == 1 && row->cells->kind == CELL_PLAIN && !cell_trimmed(*row->cells).size;
}

static bool has_only_empty_cells(const sdb_reader *r, const struct csv_row *row)
{
    for (const struct text_cell *cell = row->cells; cell < row->cells + row->count; cell++)
        if (cell->size || (cell->kind == CELL_QUOTED && !r->layout.quotes_all)) return false;
    return true;
}

static bool is_filler(const sdb_reader *r, char c)
{
    const struct csv_dialect *dialect = &r->layout.dialect;

    return c == dialect->separator || c == ' ' || c == '\t' || c == '\r' || c == '\n' ||
           (c && c == dialect->line_end) || (r->layout.quotes_all && c == dialect->quote);
}

/* Puts back the row that was just scanned and finds the next text after it, maybe by reading. */
static sdb_status find_next_text(sdb_reader *r, const struct csv_row *row)
{
    struct sdb_input *in = &r->input;
    size_t distance = row->size;

    in->at -= row->size;
    in->line = r->line;
    for (;;) {
        while (in->at + distance < in->end && is_filler(r, in->data[in->at + distance])) distance++;
        if (in->at + distance < in->end || in->is_last) break;
        if (distance > in->options.max_row_bytes)
            return IMPORT_FAIL(&in->options, SDB_LIMIT, "line %llu: the empty rows from here on "
                               "are together longer than a row may be; remove them, or use %s",
                               (unsigned long long)r->line,
                               OPTION(&in->options, "max-row-size", "SIZE"));
        TRY(sdb__input_extend(in));
    }
    r->pass.next_text = in->at + distance < in->end ? input_offset(in) + distance : UINT64_MAX;
    return SDB_OK;
}

/*
 * Decides on a row whose first cell is empty or alone. *out_is_data is false if the row is skipped,
 * or has been put back to be scanned again.
 *
 * An empty row is a row of NULLs, as sdb and other programs write it. A workbook's empty rows are
 * only layout. So are those after the last data of a report, which is a file with titles or a
 * footer, and the blank lines that end a file of one column. At the end of any other file, such a
 * row may be either.
 */
static sdb_status judge_empty_row(sdb_reader *r, const struct csv_row *row, bool *out_is_data)
{
    const struct sdb_input *in = &r->input;
    const bool is_blank = is_blank_line(row);

    *out_is_data = false;
    if (is_blank && r->column_count > 1) return SDB_OK;
    if (is_blank && r->layout.doubles_cr && row->size == 2 && in->data[in->at - 2] == '\r')
        return SDB_OK; /* the rest of the previous line end */
    if (in->options.flags & SDB_IMPORT_KEEP_EMPTY_ROWS || r->phase == PHASE_TEXT) {
        *out_is_data = in->options.flags & SDB_IMPORT_KEEP_EMPTY_ROWS || !is_blank ||
                       row->cells->size;
        return SDB_OK;
    }
    if (!is_blank && !has_only_empty_cells(r, row)) {
        *out_is_data = true;
        return SDB_OK;
    }
    const bool may_be_layout = is_blank || r->layout.header_line > 1 || in->options.skip_footer;

    if (in->options.flags & SDB_IMPORT_SKIP_EMPTY_ROWS) {
        tally_add(&r->pass.empty_rows, r->line);
        return SDB_OK;
    }
    if (may_be_layout && !in->stream.is_sheet && r->pass.next_text < input_offset(in))
        return find_next_text(r, row);
    *out_is_data = !in->stream.is_sheet && !(may_be_layout && r->pass.next_text == UINT64_MAX);
    if (*out_is_data) {
        r->pass.null_line = r->line;
        r->pass.null_rows++;
    } else if (r->column_count) {
        tally_add(&r->pass.empty_rows, r->line);
    }
    return SDB_OK;
}

/* Many writers of TSV quote nothing. Two quotes of theirs hide the rows between them in a cell. */
static bool may_hide_rows(const sdb_reader *r, const struct csv_row *row)
{
    const char *end = r->input.data + r->input.at;
    uint64_t tabs = 0, lines = 0;

    if (r->layout.dialect.separator != '\t' || r->column_count < 2 || row->has_escapes ||
        reader_options(r)->flags & SDB_IMPORT_QUOTES)
        return false;
    for (const char *at = end - row->size; at < end; at++) {
        tabs += *at == '\t';
        if (at + 1 < end && *at != '\n' && (*at != '\r' || at[1] == '\n')) continue;
        if (tabs != ++lines * (r->column_count - 1)) return false;
    }
    return lines > 1;
}

static bool starts_with_total(const struct text_cell *cell)
{
    static const char *const words[] = {"total", "totals", "grand total", "sum",
                                        "summe", "gesamt", "gesamtsumme"};
    const int first = cell->size ? ascii_to_lower(*cell->text) : 0;

    if (first != 't' && first != 'g' && first != 's') return false;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        const size_t size = first == *words[i] ? strlen(words[i]) : SIZE_MAX;

        if (cell->size >= size && ascii_ncasecmp(cell->text, words[i], size) == 0 &&
            (cell->size == size || cell->text[size] == ':' || cell->text[size] == ' '))
            return true;
    }
    return false;
}

/* A total has a label, and then only amounts and empty cells. */
static bool is_total(const struct csv_row *row)
{
    const struct text_cell *cell = row->cells, *const end = cell + row->count;

    while (!cell->size && cell + 1 < end) cell++;
    if (!starts_with_total(cell)) return false;
    while (++cell < end) {
        uint32_t at = 0;

        while (at < cell->size && !ascii_is_digit(cell->text[at])) at++;
        if (at == cell->size && at > 1) return false;
    }
    return true;
}

sdb_status sdb__csv_check_last_row(const sdb_reader *r)
{
    const sdb_import_options *o = reader_options(r);

    /* An export may end with a row of NULLs. Spreadsheets leave several, or write CR LF. */
    if (r->pass.null_rows > (r->layout.has_cr ? 0 : 1))
        return IMPORT_FAIL(o, SDB_INVALID, "the last row, on line %llu, has only empty cells; use "
                           "%s if a spreadsheet has left such rows, or %s if they are rows of "
                           "NULLs", (unsigned long long)r->pass.null_line,
                           OPTION(o, "skip-empty-rows", NULL), OPTION(o, "keep-empty-rows", NULL));
    if (r->pass.total_line && r->pass.rows > 1 && r->column_count > 1 && !o->skip_footer &&
        !(o->flags & SDB_IMPORT_NO_FOOTER))
        return IMPORT_FAIL(o, SDB_INVALID, "the last row, on line %llu, looks like a total; use %s "
                           "to leave it out, or %s to keep it",
                           (unsigned long long)r->pass.total_line, OPTION(o, "skip-footer", "1"),
                           OPTION(o, "skip-footer", "0"));
    return SDB_OK;
}

static sdb_status fail_width(const sdb_reader *r, unsigned count)
{
    const sdb_import_options *o = reader_options(r);
    const char *first = r->layout.has_header ? "header" : "first row";

    if (r->phase == PHASE_TEXT || o->flags & SDB_IMPORT_KEEP_GOING)
        return READER_BAD_ROW(r, "found %u column%s, but the %s has %u", count, plural(count),
                              first, r->column_count);
    if (count > r->column_count)
        return READER_BAD_ROW(r, "found %u columns, but the %s on line %llu has %u when split at "
                              "%s; use %s if that is wrong, %s to skip title rows, or %s to skip "
                              "such rows", count, first, (unsigned long long)r->layout.header_line,
                              r->column_count, SEPARATOR(r->layout.dialect.separator),
                              OPTION(o, "separator", "C"), OPTION(o, "skip", "N"),
                              OPTION(o, "keep-going", NULL));
    return READER_BAD_ROW(r,
                          "found %u column%s, but the %s has %u: %s; use %s to skip a footer, %s "
                          "to fill short rows with NULL, or %s to skip them",
                          count, plural(count), first, r->column_count,
                          EXCERPT(r->cells->text, r->cells->size), OPTION(o, "skip-footer", "N"),
                          OPTION(o, "pad-rows", NULL), OPTION(o, "keep-going", NULL));
}

static sdb_status even_out(sdb_reader *r, unsigned count)
{
    const bool is_ragged = reader_options(r)->flags & SDB_IMPORT_RAGGED;

    if (r->layout.has_extra_cell && count == r->column_count + 1 &&
        !cell_trimmed(r->cells[count - 1]).size)
        return SDB_OK;
    if (is_ragged && r->phase == PHASE_TEXT) {
        r->cell_count = count;
        return SDB_OK;
    }
    if (count > r->column_count || (count < r->layout.min_cells && !is_ragged))
        return fail_width(r, count);
    if (count < r->layout.min_cells) tally_add(&r->pass.padded_rows, r->line);
    while (count < r->column_count) r->cells[count++] = (struct text_cell){.text = ""};
    return SDB_OK;
}

/* Like JSON, a sheet says which cells are numbers and booleans: the unquoted ones. */
static void type_sheet_cells(const sdb_reader *r, const struct csv_row *row)
{
    const char *null_text = reader_options(r)->null_text;

    for (struct text_cell *cell = row->cells; cell < row->cells + row->count; cell++) {
        const bool is_literal = is_sheet_literal(r, cell);

        if ((!cell->size && !is_literal) || (null_text && cell_equals(cell, null_text)))
            cell->kind = CELL_NULL;
        else if (is_literal) cell->kind = CELL_LITERAL;
        else if (cell->kind == CELL_QUOTED) cell->kind = CELL_STRING;
        else cell->kind = ascii_is_alpha(*cell->text) ? CELL_TRUTH : CELL_NUMBER;
    }
}

/* Whether the row that was just scanned has a line end after it. */
static bool ends_line(const sdb_reader *r)
{
    const char last = r->input.data[r->input.at - 1], line_end = r->layout.dialect.line_end;

    return line_end ? last == line_end : last == '\n' || last == '\r';
}

sdb_status sdb__csv_next(sdb_reader *r)
{
    const bool is_first_pass = r->phase != PHASE_FINAL; /* only that reports on the rows */
    struct csv_row row;

    for (bool is_data = false; !is_data;) {
        if (reader_is_at_stop(r)) return SDB_END;
        TRY(scan(r, &row));
        if ((row.cells->size && row.count > 1) || row.is_cut) break;
        TRY(judge_empty_row(r, &row, &is_data));
    }
    if (r->pass.null_line != r->line) r->pass.null_line = r->pass.null_rows = 0;
    if (row.count > r->column_count && !r->layout.has_extra_cell && may_have_escape(r, &row))
        return fail_quotes(r, &row);
    /* The last row may lack a line end, so that one inside it counts as its only one. */
    if (row.lines > 1 || (r->input.at == r->input.end && row.lines && !ends_line(r))) {
        r->pass.has_irregular_lines = true;
        if (may_hide_rows(r, &row))
            return READER_BAD_ROW(r, "a quoted cell spans lines that look like rows; use %s if "
                                  "quotes are ordinary characters here, or %s if it is one cell",
                                  OPTION(reader_options(r), "quote", "none"),
                                  OPTION(reader_options(r), "quote", "'\"'"));
    }
    if (row.has_escapes || r->layout.trims) finish_cells(r, &row);
    if (r->phase != PHASE_TEXT && is_first_pass) r->pass.total_line = is_total(&row) ? r->line : 0;
    if (r->phase != PHASE_TEXT && r->input.stream.is_sheet) type_sheet_cells(r, &row);
    r->cell_count = r->column_count;
    return row.count == r->column_count || row.is_cut ? SDB_OK : even_out(r, row.count);
}
