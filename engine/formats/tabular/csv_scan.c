/* SPDX-License-Identifier: Apache-2.0 */
/*
 * csv_scan.c: the CSV tokenizer: RFC 4180, and the stray quotes of real files.
 *
 * A bit mask marks the separators, quotes and line ends in 32 bytes, and the loop visits only
 * those. Cells point into the text.
 *
 * A quote opens a cell only at its start, or after spaces. In a quoted cell, a quote that is
 * neither doubled nor followed by a separator or line end is stray:
 *
 *     "12" pizza",3      the cell still ends with a quote on this line       12" pizza
 *     "Big" Al,3         it does not, so the quotes are part of the text     "Big" Al
 *     "3"1,3             malformed: it may have been meant as 31
 *
 * A stray quote in a cell that spans lines is always malformed. Most likely the opening quote was
 * never closed, and accepting it would merge rows.
 */
#include "engine/formats/tabular/csv_scan.h"

#include <string.h>
#include <sdb/import.h>

#include "engine/base/ascii.h"
#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/formats/tabular/byte_mask.h"

struct scanner {
    struct csv_dialect dialect;
    struct byte_set special;   /* separator, quote and line ends */
    struct byte_set in_quotes; /* quote, escape and line ends */
    const char *begin, *end;
    bool is_last;
    struct csv_row *row;
};

static bool is_line_end(const struct scanner *s, char c)
{
    return c == s->special.bytes[2] || c == s->special.bytes[3];
}

/* Skips spaces, and the CR of a CR LF if only LF ends lines. */
static const char *skip_padding(const struct scanner *s, const char *at)
{
    while (at < s->end && *at == ' ' && s->dialect.separator != ' ') at++;
    if (at < s->end && *at == '\r' && s->dialect.line_end == '\n' &&
        (at + 1 == s->end || at[1] == '\n'))
        at++;
    return at;
}

static bool ends_cell(const struct scanner *s, const char *at)
{
    return at == s->end || *at == s->dialect.separator || is_line_end(s, *at);
}

/* Ends the row at a line end, or at the end of the text. */
static INLINE enum scan_result finish(const struct scanner *s, const char *at)
{
    const bool may_be_pair = at < s->end && *at == '\r' && !s->dialect.line_end;

    if (!s->is_last && at + may_be_pair == s->end) return SCAN_MORE;
    if (at < s->end) {
        at += 1 + (may_be_pair && at + 1 < s->end && at[1] == '\n');
        s->row->lines++;
    }
    s->row->size = (size_t)(at - s->begin);
    return SCAN_DONE;
}

static INLINE const char *next_line_end(const struct scanner *s, const char *at)
{
    const char *ends = s->special.bytes + 2;

    return mask_find(at, s->end, (struct byte_set){{ends[0], ends[1], ends[0], ends[1]}});
}

/* A malformed row ends with its first line, whatever its quotes say. */
static enum scan_result reject(const struct scanner *s, const char *problem)
{
    s->row->lines = 0;
    s->row->problem = problem;
    return finish(s, next_line_end(s, s->begin)) == SCAN_DONE ? SCAN_BAD : SCAN_MORE;
}

static struct text_cell make_cell(const char *from, const char *to, enum cell_kind kind)
{
    return (struct text_cell){from, (uint32_t)(to - from), (uint8_t)kind, false};
}

/* An unquoted cell that ends its row. */
static struct text_cell last_cell(const struct scanner *s, const char *from, const char *to)
{
    return make_cell(from, to - (to > from && to[-1] == '\r' && s->dialect.line_end == '\n'),
                     CELL_PLAIN);
}

/* The cell that opens at `open` has a stray quote. Sets *out_stop to the byte after the cell. */
static enum scan_result scan_stray(const struct scanner *s, const char *open, const char *stray,
                                   struct text_cell *out_cell, const char **out_stop)
{
    const char *at = stray + 1, *separator = NULL, *inner = stray;

    if (s->dialect.escape || (s->dialect.refuses_backslash && stray[-1] == '\\'))
        return reject(s, "unexpected text after a closing quote");
    s->row->has_stray_quote = true;
    for (; (at = mask_find(at, s->end, s->special)) < s->end && !is_line_end(s, *at); at++) {
        if (*at == s->dialect.separator) {
            if (!separator) separator = at;
            if (at + 1 < s->end && at[1] == s->dialect.quote) break; /* another cell opens */
        } else if (!ends_cell(s, skip_padding(s, at + 1))) {
            inner = at;
        } else if (stray[1] == ' ' && inner != stray && inner[-1] == ' ') {
            break; /* "one" and "two" */
        } else {
            *out_cell = make_cell(open + 1, at, CELL_QUOTED);
            out_cell->is_escaped = s->row->has_escapes = true;
            *out_stop = skip_padding(s, at + 1);
            return SCAN_DONE;
        }
    }
    if (at < s->end && *at == s->dialect.quote) at = skip_padding(s, at + 1);
    if (at == s->end && !s->is_last) return SCAN_MORE;
    if (ascii_is_alnum(stray[1]) && s->dialect.separator != '\t')
        return reject(s, "unexpected text after a closing quote");
    *out_stop = separator ? separator : at;
    *out_cell = separator ? make_cell(open, separator, CELL_PLAIN) : last_cell(s, open, at);
    return SCAN_DONE;
}

static APART enum scan_result scan_quoted(const struct scanner *s, const char *open,
                                          struct text_cell *out_cell, const char **out_stop)
{
    const char *at = open + 1;
    uint64_t lines = 0;
    bool is_escaped = false;

    for (; (at = mask_find(at, s->end, s->in_quotes)) < s->end; at++) {
        if (*at == s->dialect.escape) {
            is_escaped = true;
            at += at + 1 < s->end && (at[1] == *at || at[1] == s->dialect.quote);
        } else if (*at != s->dialect.quote) {
            lines += *at != '\r' || at[1] != '\n' || s->dialect.line_end;
        } else if (at + 1 < s->end && at[1] == s->dialect.quote) {
            is_escaped = true;
            at++;
        } else {
            break;
        }
    }
    if (at >= s->end) return s->is_last ? reject(s, "unterminated quoted field") : SCAN_MORE;
    *out_stop = skip_padding(s, at + 1);
    if (!ends_cell(s, *out_stop)) {
        if (lines && !MUTANT(import_merges_rows_at_stray_quote))
            return reject(s, "unterminated quoted field");
        return scan_stray(s, open, at, out_cell, out_stop);
    }
    *out_cell = make_cell(open + 1, at, CELL_QUOTED);
    out_cell->is_escaped = is_escaped;
    s->row->has_escapes |= is_escaped;
    s->row->lines += lines;
    return SCAN_DONE;
}

/*
 * Does the quote at `at` open the cell that starts at `start`? After spaces it does only if it is
 * closed on the same line, at the end of a cell.
 */
static APART bool opens_cell(const struct scanner *s, const char *start, const char *at)
{
    const char *before = at;

    if (at == start) return true;
    while (before > start && before[-1] == ' ') before--;
    if (before > start) return false;
    while ((at = mask_find(at + 1, s->end, s->in_quotes)) + 1 < s->end &&
           (*at == s->dialect.escape || (*at == s->dialect.quote && at[1] == *at)))
        at += at[1] == *at || at[1] == s->dialect.quote;
    return at < s->end && *at == s->dialect.quote && ends_cell(s, skip_padding(s, at + 1));
}

/* The special bytes of a row, in order. */
struct special_bytes {
    const char *block;
    uint32_t mask; /* those of the block that are left */
};

/* Returns the next one, or `end`. */
static INLINE const char *next_special(struct special_bytes *b, const char *end,
                                       struct byte_set special)
{
    const char *at;

    while (!b->mask) {
        if (SELDOM(end - b->block <= MASK_BYTES)) return end;
        b->block += MASK_BYTES;
        b->mask = mask_of(b->block, end, special);
    }
    at = b->block + (unsigned)__builtin_ctz(b->mask);
    b->mask &= b->mask - 1;
    return at;
}

/*
 * Reads a cell that opens with a quote at its start, if it has no other quote and no line end, and
 * ends right after its closing quote. Returns the byte after it, or NULL.
 */
static INLINE const char *pass_simple_quoted(const struct scanner *s, struct special_bytes *b,
                                             struct byte_set special)
{
    const char *at;

    while ((at = next_special(b, s->end, special)) < s->end && *at == special.bytes[0]) continue;
    if (at + 1 >= s->end || *at != special.bytes[1]) return NULL;
    return next_special(b, s->end, special) == at + 1 && at[1] != *at ? at + 1 : NULL;
}

static INLINE enum scan_result scan_row(const struct scanner *s)
{
    const struct byte_set special = s->special;
    const char *const end = s->end, separator = s->dialect.separator, quote = s->dialect.quote;
    const size_t wanted = s->dialect.cells_wanted;
    struct text_cell *cell = s->row->cells;
    struct text_cell *const full = cell + (wanted ? wanted : SDB_IMPORT_COLUMNS_MAX);
    struct special_bytes b = {s->begin, mask_of(s->begin, end, special)};
    const char *start = s->begin, *at, *stop;

    for (;;) {
        at = next_special(&b, end, special);
        if (!SELDOM(at == end || *at != separator)) {
            *cell++ = make_cell(start, at, CELL_PLAIN);
        } else if (at == end || *at != quote || !quote) {
            *cell++ = last_cell(s, start, at);
            break;
        } else if (at == start && !s->dialect.escape &&
                   (stop = pass_simple_quoted(s, &b, special)) != NULL) {
            *cell++ = make_cell(start + 1, stop - 1, CELL_QUOTED);
            if (*(at = stop) != separator) break;
        } else if (opens_cell(s, start, at)) {
            const char *after;
            const enum scan_result result = scan_quoted(s, at, cell++, &after);

            if (result != SCAN_DONE) return result;
            if ((at = after) == end || *at != separator) break;
            b = (struct special_bytes){at + 1, mask_of(at + 1, end, special)};
        } else {
            continue;
        }
        start = at + 1;
        if (cell < full) continue;
        if (!wanted) return SCAN_LIMIT;
        s->row->is_cut = true;
        at = next_line_end(s, start);
        break;
    }
    s->row->count = (unsigned)(cell - s->row->cells);
    return finish(s, at);
}

enum scan_result sdb__csv_scan(const struct csv_dialect *dialect, const char *at, const char *end,
                               bool is_last, struct csv_row *row)
{
    const char first = (char)(dialect->line_end ? dialect->line_end : '\n');
    const char second = (char)(dialect->line_end ? dialect->line_end : '\r');
    const char quote = (char)(dialect->quote ? dialect->quote : first);
    const char escape = (char)(dialect->escape ? dialect->escape : quote);
    const struct scanner s = {*dialect, {{dialect->separator, quote, first, second}},
                              {{quote, escape, first, second}}, at, end, is_last, row};

    *row = (struct csv_row){.cells = row->cells};
    return scan_row(&s);
}

/* An escape before any other character is text, as in C:\temp. Returns the new size. */
static uint32_t remove_escapes(const struct text_cell *cell, const struct csv_dialect *d, char *to)
{
    uint32_t size = 0;

    for (const char *at = cell->text, *end = at + cell->size; at < end; at++) {
        if (at + 1 < end && (*at == d->escape || *at == d->quote))
            at += at[1] == *at || at[1] == d->quote ||
                  (*at == d->escape && (at[1] == '\n' || at[1] == '\r'));
        to[size++] = *at;
    }
    return size;
}

void sdb__csv_unescape(struct text_cell *cell, const struct csv_dialect *dialect, char *to)
{
    const char *at = cell->text, *const end = at + cell->size, quote = dialect->quote;
    size_t size = 0;

    if (dialect->escape) {
        *cell = (struct text_cell){to, remove_escapes(cell, dialect, to), cell->kind, false};
        return;
    }
    while (at < end) {
        const char *found = cell->is_escaped ? memchr(at, quote, (size_t)(end - at)) : NULL;
        const size_t kept = (size_t)((found ? found + 1 : end) - at);

        if (to + size != at) memmove(to + size, at, kept);
        size += kept;
        at += kept;
        at += at < end && *at == quote;
    }
    *cell = (struct text_cell){to, (uint32_t)size, cell->kind, false};
}
