/* SPDX-License-Identifier: Apache-2.0 */
/*
 * csv_sniff.c: finds the separator and the header by trying each candidate on a sample.
 *
 * Under each separator, the table starts at the row that explains the most cells: the rows after it
 * have as many cells as it has, and those before it look like titles. Then the separator with the
 * most such rows wins. A tie goes to the one that leaves fewer other separators inside cells: in
 *
 *     name;price, net
 *     tea;2,50
 *
 * both give two columns, but 2,50 is a number and "tea;2" is not.
 */
#include "engine/formats/tabular/csv_sniff.h"

#include "engine/formats/tabular/cell_parse.h"

enum { TITLE_ROWS_MAX = 64 };

static const char separators[] = ",;\t|";

/* What is noted of a row that has text. */
struct shape {
    size_t offset;
    uint64_t line;
    unsigned count, filled; /* cells, and those that are not empty */
    unsigned typed;         /* numbers and dates */
    unsigned periods;       /* years and dates, which may name columns */
    unsigned mixed;         /* other cells that hold another separator */
    unsigned missing;       /* marks such as NA */
    uint64_t typed_columns; /* a bit for each, modulo 64 */
    bool is_comment;        /* it starts with '#' and more text */
    bool is_spaced;         /* a space follows that '#' */
    bool is_prose;          /* a space follows its first separator */
    bool has_stray_quote, has_escapes;
    bool is_bad, follows_gap, is_one_number;
    bool is_labelled;       /* it starts with '#', or its first cell ends with ':' */
    bool starts_empty, starts_typed, ends_empty;
    bool has_bare_quote; /* in an unquoted cell: a sign that the separator is wrong */
};

struct sample {
    const sdb_import_options *options;
    const char *at, *end;
    bool is_last;
    struct text_cell *cells;
    struct shape rows[SNIFF_ROWS];
    unsigned count;
    bool has_unquoted_null;
};

struct candidate {
    struct csv_guess guess;
    bool has_columns; /* its first row has more than one */
    int score;
    unsigned mixed;
    unsigned quote_faults; /* rows that are malformed or uneven, or have stray quotes */
    bool splits_numbers; /* in one column, it would cut numbers such as 2,50 in two */
};

static bool is_null_text(const struct sample *s, const struct text_cell *cell)
{
    return s->options->null_text && cell_equals(cell, s->options->null_text);
}

static void note_cell(const struct sample *s, struct shape *shape, struct text_cell cell,
                      unsigned column)
{
    struct number number;
    struct moment moment;
    bool is_typed = true;

    if (sdb__number_parse(cell.text, cell.size, &number))
        shape->periods += cell.size == 4 && number.digits >= 1800 && number.digits <= 2200;
    else if (sdb__moment_parse(cell.text, cell.size, 0, &moment))
        shape->periods++;
    else
        is_typed = false;
    shape->filled++;
    shape->typed += is_typed;
    shape->typed_columns |= (uint64_t)is_typed << column % 64;
    shape->missing +=
        !is_typed && (sdb__is_missing_mark(cell.text, cell.size) || is_null_text(s, &cell));
    if (!column) {
        shape->starts_typed = is_typed;
        shape->is_comment = *cell.text == '#' && cell.size > 1;
        shape->is_spaced = shape->is_comment && cell.text[1] == ' ';
        shape->is_labelled = *cell.text == '#' || cell.text[cell.size - 1] == ':';
    }
    for (const char *other = separators; !is_typed && cell.kind == CELL_PLAIN && *other; other++)
        shape->mixed += memchr(cell.text, *other, cell.size) != NULL;
}

static void note_row(struct sample *s, const struct csv_row *row, struct shape *shape)
{
    const struct text_cell *last = &row->cells[row->count - 1];
    struct number number;

    shape->count = row->count;
    shape->has_stray_quote = row->has_stray_quote;
    shape->has_escapes = row->has_escapes;
    shape->is_prose = row->count > 1 && row->cells[1].size && *row->cells[1].text == ' ';
    shape->starts_empty = !cell_trimmed(row->cells[0]).size;
    shape->ends_empty = !cell_trimmed(*last).size;
    for (unsigned i = 0; i < row->count; i++) {
        const struct text_cell cell = cell_trimmed(row->cells[i]);

        if (cell.size) note_cell(s, shape, cell, i);
        if (cell.size && cell.kind == CELL_PLAIN && memchr(cell.text, s->options->quote, cell.size))
            shape->has_bare_quote = true;
        if (!cell.size && cell.kind == CELL_PLAIN && row->count > 1 &&
            (i + 1 < row->count || shape->filled))
            s->has_unquoted_null = true;
        if (cell.size && cell.kind == CELL_PLAIN && is_null_text(s, &cell))
            s->has_unquoted_null = true;
    }
    shape->is_one_number =
        row->count == 2 && sdb__number_parse(row->cells[0].text,
                                             (size_t)(last->text + last->size - row->cells[0].text),
                                             &number);
}

static void read_sample(struct sample *s, const struct csv_dialect *dialect)
{
    const bool skips_titles = !(s->options->flags & SDB_IMPORT_SKIP_IS_EXACT);
    struct csv_row row = {.cells = s->cells};
    bool follows_gap = false;
    uint64_t line = 0;

    s->count = 0;
    s->has_unquoted_null = false;
    for (const char *at = s->at; at < s->end && s->count < SNIFF_ROWS; at += row.size) {
        const enum scan_result result = sdb__csv_scan(dialect, at, s->end, s->is_last, &row);
        struct shape *shape = &s->rows[s->count];

        if (result == SCAN_MORE) return;
        *shape = (struct shape){.offset = (size_t)(at - s->at), .line = line,
                                .is_bad = result != SCAN_DONE, .follows_gap = follows_gap};
        if (result == SCAN_LIMIT) {
            shape->count = SDB_IMPORT_COLUMNS_MAX + 1;
            s->count++;
            return;
        }
        if (result == SCAN_DONE) note_row(s, &row, shape);
        line += row.lines;
        /* After an explicit skip, a header without names is still the header. */
        follows_gap =
            !shape->is_bad && !shape->filled &&
            (s->count || skips_titles || (row.count == 1 && row.cells->kind == CELL_PLAIN));
        s->count += !follows_gap;
    }
}

/* ---- the header --------------------------------------------------------------------------- */

/* Does a row have the header's cells, give or take a trailing separator? */
static bool fits(const struct shape *row, const struct shape *header)
{
    return !row->is_bad && (row->count == header->count ||
                            (row->count == header->count + 1 && row->ends_empty) ||
                            (row->count + 1 == header->count && header->ends_empty));
}

/* As in country,2023,2024. */
static bool names_periods(const struct shape *row)
{
    return row->typed && row->typed == row->periods && !row->starts_typed;
}

/* Could the numbers or dates in row `h` be names? */
static bool has_typed_names(const struct sample *s, unsigned h)
{
    return names_periods(&s->rows[h]) && h + 1 < s->count && !names_periods(&s->rows[h + 1]);
}

/* A row like #id,name may be the header itself, so row `h` must be the better one. */
static bool is_comment_above(const struct sample *s, unsigned i, unsigned h)
{
    const struct shape *row = &s->rows[i], *header = &s->rows[h];

    if (!row->is_comment || header->is_comment || header->missing) return false;
    if (row->typed || (row->is_prose && !header->is_prose)) return true;
    return h + 1 < s->count && header[1].typed && header->filled >= header[1].filled;
}

/* Under #name,age the row Ann,unknown may be a header, or data with a word among its numbers. */
static bool may_be_header(const struct shape *comment, const struct shape *next)
{
    return comment->is_comment && !comment->is_spaced && !comment->is_prose && !comment->typed &&
           fits(next, comment) && comment->filled >= next->filled;
}

static bool is_title(const struct sample *s, unsigned i, unsigned h)
{
    const struct shape *row = &s->rows[i], *header = &s->rows[h];

    if ((row->is_labelled && !fits(row, header)) || is_comment_above(s, i, h)) return true;
    if (row->is_bad) return row->count == 0 && header->follows_gap;
    if (row->filled >= header->filled) return false;
    /* ",value" is the header of a table with row labels. */
    if (row->starts_empty && row->count == 2 && header->count == 2) return false;
    return row->filled * 2 <= header->filled || row->is_labelled || row->typed ||
           (header->follows_gap && !s->rows[h + 1].follows_gap);
}

static bool may_follow_titles(const struct sample *s, unsigned h)
{
    const struct shape *header = &s->rows[h];

    if (header->is_bad || header->filled < 2 || (header->typed && !has_typed_names(s, h)))
        return false;
    /* The first data row may be longer than the sample. */
    if (h + 1 < s->count ? !fits(header + 1, header) : s->is_last || !header->follows_gap)
        return false;
    for (unsigned i = 0; i < h; i++)
        if (!is_title(s, i, h)) return false;
    return true;
}

/* How well a table that starts at row `h` explains the sample, by cells and by rows. */
struct fit {
    int cells, rows;
    bool is_mostly_good;
};

static struct fit measure(const struct sample *s, unsigned h)
{
    struct fit fit = {0};
    int balance = 0;

    for (unsigned i = 0; i < s->count; i++) {
        const struct shape *row = &s->rows[i];
        const int count = (int)(row->count ? row->count : 1);

        if (i < h && fits(row, &s->rows[h])) { /* a title that a spreadsheet has padded */
            fit.cells += count + 1;
            fit.rows += 2;
        } else if (i < h) {
            fit.rows -= 1;
        } else if (fits(row, &s->rows[h])) {
            fit.cells += count;
            fit.rows += 2;
            balance++;
        } else {
            fit.cells -= 2 * count;
            fit.rows -= 4;
            balance--;
        }
    }
    fit.is_mostly_good = balance > 0;
    return fit;
}

static unsigned find_header(const struct sample *s, struct fit *out_fit)
{
    unsigned best = 0;

    *out_fit = measure(s, 0);
    if (s->options->flags & (SDB_IMPORT_SKIP_IS_EXACT | SDB_IMPORT_NO_HEADER)) return 0;
    for (unsigned h = 1; h < s->count && h <= TITLE_ROWS_MAX; h++) {
        struct fit fit;

        if (!may_follow_titles(s, h)) continue;
        fit = measure(s, h);
        if (!fit.is_mostly_good || fit.cells <= out_fit->cells) continue;
        best = h;
        *out_fit = fit;
    }
    return best;
}

/*
 * The first row is data if it has numbers or dates, either in the same columns as the later rows,
 * or with no more other text than those.
 */
static bool looks_like_data(const struct sample *s)
{
    const struct shape *first = s->rows;
    bool is_labelled = first->starts_empty && s->count > 1;
    unsigned texts = s->count == 1 ? first->filled : 0;
    uint64_t typed_columns = 0;

    for (const struct shape *row = first + 1; row < first + s->count; row++) {
        if (row->filled - row->typed > texts) texts = row->filled - row->typed;
        if (row->starts_empty) is_labelled = false;
        typed_columns |= row->typed_columns;
    }
    return first->typed && !is_labelled && !has_typed_names(s, 0) &&
           (first->typed_columns == typed_columns ||
            first->filled - first->typed - first->missing <= texts);
}

/* ---- the dialect -------------------------------------------------------------------------- */

static struct candidate try_dialect(struct sample *s, struct csv_dialect dialect)
{
    struct candidate c = {.guess.dialect = dialect};
    const struct shape *header;
    unsigned numbers = 0, others = 0;
    struct fit fit;

    read_sample(s, &dialect);
    if (!s->count) return c;
    c.guess.titles = find_header(s, &fit);
    header = &s->rows[c.guess.titles];
    c.guess.has_rows = true;
    c.guess.offset = header->offset;
    c.guess.lines = header->line;
    c.guess.title_offset = s->rows[0].offset;
    c.guess.title_may_be_header = c.guess.titles == 1 && may_be_header(s->rows, header);
    c.guess.looks_like_data = !c.guess.titles && looks_like_data(s);
    c.guess.may_name_years = c.guess.looks_like_data && s->count > 1 && header->filled > 1 &&
                             header->periods == header->filled && !header[1].periods;
    c.guess.has_unquoted_null = s->has_unquoted_null;
    c.guess.has_extra_cell = header + 1 < s->rows + s->count && header[1].count > header->count;
    c.has_columns = header->count > 1;
    c.score = fit.rows;
    for (const struct shape *row = header; row < s->rows + s->count; row++) {
        c.mixed += row->mixed;
        c.guess.escapes_quotes |= row->has_escapes && !row->has_stray_quote;
        c.quote_faults += row->is_bad || row->has_stray_quote || !fits(row, header);
        c.score -= 2 * row->has_bare_quote;
        numbers += row->is_one_number;
        others += row->count > 1 && !row->is_one_number;
        if (row > header && (row->count == header->count || !row->ends_empty) &&
            row->count >= header->count)
            c.guess.has_extra_cell = false;
    }
    c.splits_numbers = numbers && !others && !c.has_columns;
    return c;
}

/* Does the first line end with LF, and a later CR stand alone? */
static bool has_mixed_line_ends(const char *at, const char *end)
{
    const char *lf = memchr(at, '\n', (size_t)(end - at));

    if (!lf || (lf - at > 1 && memchr(at, '\r', (size_t)(lf - at - 1)))) return false;
    for (; (at = memchr(at, '\r', (size_t)(end - at))) != NULL && at + 1 < end; at++)
        if (at[1] != '\n') return true;
    return false;
}

/* Backslashes are escapes only if the sample is not valid without that. */
static struct candidate try_escapes(struct sample *s, struct csv_dialect dialect)
{
    const struct candidate doubled = try_dialect(s, dialect);
    struct candidate escaped;

    if (!dialect.refuses_backslash || (doubled.guess.has_rows && !doubled.quote_faults) ||
        !memmem(s->at, (size_t)(s->end - s->at), (const char[]){'\\', dialect.quote}, 2))
        return doubled;
    dialect.escape = '\\';
    escaped = try_dialect(s, dialect);
    return escaped.quote_faults < doubled.quote_faults && escaped.score >= doubled.score ? escaped
                                                                                         : doubled;
}

/* A lone CR among LFs is a line end or part of a cell, whichever gives even rows. */
static struct candidate try_separator(struct sample *s, char separator, bool has_lone_cr)
{
    const sdb_import_options *o = s->options;
    const bool may_escape = !(o->flags & (SDB_IMPORT_NO_QUOTES | SDB_IMPORT_NO_ESCAPE));
    struct csv_dialect dialect = {separator, (char)(o->flags & SDB_IMPORT_NO_QUOTES ? 0 : o->quote),
                                  o->line_end,
                                  (char)(may_escape && o->escape != o->quote ? o->escape : 0),
                                  .refuses_backslash = may_escape && !o->escape};
    struct candidate any = try_escapes(s, dialect), only_lf;

    if (!has_lone_cr) return any;
    dialect.line_end = '\n';
    only_lf = try_escapes(s, dialect);
    return only_lf.score > any.score ? only_lf : any;
}

static void compare(struct candidate *best, const struct candidate *other, char likely)
{
    const bool is_tied = best->has_columns && other->score == best->score;

    if (!other->has_columns || (is_tied && best->guess.dialect.separator == likely)) return;
    if (!best->has_columns || other->score > best->score || (is_tied && other->mixed < best->mixed))
        *best = *other;
    else if (is_tied && other->mixed == best->mixed)
        best->guess.rival = other->guess.dialect.separator;
}

void sdb__csv_sniff(const sdb_import_options *options, const char *at, const char *end,
                    bool is_last, struct text_cell *cells, struct csv_guess *out)
{
    const bool has_lone_cr = !options->line_end && has_mixed_line_ends(at, end);
    const char likely = options->likely_separator;
    const char first = (char)(options->separator ? options->separator : likely ? likely : ',');
    struct sample s = {
        .options = options, .at = at, .end = end, .is_last = is_last, .cells = cells};
    struct candidate best = try_separator(&s, first, has_lone_cr);

    for (const char *other = separators; !options->separator && *other; other++) {
        struct candidate c;

        if (*other == first || *other == options->quote || *other == options->line_end ||
            !memchr(at, *other, (size_t)(end - at)))
            continue;
        c = try_separator(&s, *other, has_lone_cr);
        compare(&best, &c, likely);
    }
    /* Excel does not quote 2,50 in a single column, because its separator is the semicolon. */
    if (best.splits_numbers && first == ',' && !options->separator && !likely)
        best = try_separator(&s, ';', has_lone_cr);
    *out = best.guess;
}
