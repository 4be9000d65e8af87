/* SPDX-License-Identifier: Apache-2.0 */
/* column_type.c: the work for each cell: parse it, add it to its column's profile, convert it. */
#include "engine/formats/tabular/column_type.h"

#include <stdlib.h>

#include "engine/base/ascii.h"
#include "engine/base/decimal.h"
#include "engine/text/hex.h"

enum { TEXTS_BEYOND_DOUBT = 1000 };

void sdb__profile_reset(struct reader_column *c, const sdb_import_options *options)
{
    const unsigned order = options_order(options);

    c->profile = (struct column_profile){.marks = MARK_ANY,
                                         .orders = (uint8_t)(order ? order : ORDER_ANY)};
    if (options->decimal) c->profile.marks = options->decimal == ',' ? MARK_COMMA : MARK_POINT;
    c->profile.is_text = c->wanted == SDB_READER_TEXT && !c->is_optional;
}

static uint64_t cell_count(const struct column_profile *p)
{
    uint64_t count = 0;

    for (int i = 0; i < CLASSES; i++) count += p->counts[i];
    return count;
}

bool sdb__profile_is_empty(const struct column_profile *p)
{
    return cell_count(p) == 0;
}

/* ---- parsing ------------------------------------------------------------------------------ */

bool sdb__is_missing_mark(const char *text, size_t size)
{
    static const char *const marks[] = {"NA",  "N/A", "n/a", "#N/A", "NULL", "null", "None",
                                        "NaN", "nan", "\\N", "-",    "?",    ".",    "#NV"};

    for (size_t i = 0; size <= strlen("None") && i < sizeof marks / sizeof *marks; i++)
        if (size == strlen(marks[i]) && memcmp(text, marks[i], size) == 0) return true;
    return false;
}

static bool is_blob(const struct text_cell *cell)
{
    if (cell->size % 2 || cell->text[0] != '\\' || cell->text[1] != 'x') return false;
    for (uint32_t i = 2; i < cell->size; i++)
        if (!ascii_is_xdigit(cell->text[i])) return false;
    return true;
}

static bool parse_truth(const struct text_cell *cell, bool is_expected, struct parsed_cell *out)
{
    const int truth = sdb__truth_parse(cell->text, cell->size, is_expected);

    out->truth = truth == 1;
    return truth >= 0;
}

/* A number with a currency before or after it, or a percentage: 12% is 0.12. */
static bool parse_amount(struct text_cell cell, struct number *out)
{
    static const char *const units[] = {"%", "$", "€", "£", "¥", "EUR", "USD", "CHF", "GBP"};
    const bool is_negative = *cell.text == '-';

    if (cell.size > NUMBER_TEXT_MAX) return false;
    if (is_negative) cell.text++, cell.size--;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        const uint32_t size = (uint32_t)strlen(units[i]);
        const bool is_percent = *units[i] == '%';
        struct text_cell rest = {cell.text, cell.size - size, cell.kind, false};

        if (cell.size <= size) continue;
        if (!is_percent && memcmp(cell.text, units[i], size) == 0)
            rest.text += size;
        else if (memcmp(cell.text + rest.size, units[i], size) != 0)
            continue;
        if (rest.size > 2 && memcmp(rest.text + rest.size - 2, "\xc2\xa0", 2) == 0) rest.size -= 2;
        rest = cell_trimmed(rest);
        if (!rest.size || !sdb__number_parse(rest.text, rest.size, out)) return false;
        if ((is_negative && out->is_negative) || (is_percent && out->exponent)) return false;
        if (is_percent) out->exponent = -2;
        out->is_negative |= is_negative;
        out->traits |= NUMBER_DECORATED;
        return true;
    }
    return false;
}

static bool parse_clock(const struct reader_column *c, const struct text_cell *cell,
                        struct moment *out)
{
    return sdb__clock_parse(cell->text, cell->size, out) &&
           (c->format.ignores_offset || !(out->traits & MOMENT_ZONED));
}

/* JSON says which values are numbers and booleans, but has no dates. */
static enum cell_class parse_json(const struct reader_column *c, const struct text_cell *cell,
                                  unsigned order, struct parsed_cell *out)
{
    enum { FINITE_EXPONENT_MAX = 290 };

    if (cell->kind == CELL_NESTED) return CLASS_NESTED;
    if (cell->kind == CELL_TRUTH) return parse_truth(cell, false, out) ? CLASS_TRUTH : CLASS_TEXT;
    if (cell->kind == CELL_NUMBER) {
        struct number *n = &out->number;

        if (c->wanted == SDB_READER_BOOLEAN && parse_truth(cell, true, out)) return CLASS_TRUTH;
        if (!sdb__number_parse(cell->text, cell->size, n) ||
            (n->traits & NUMBER_CODE && abs(n->exponent) > FINITE_EXPONENT_MAX))
            return CLASS_TEXT;
        number_of_json(n);
        return CLASS_NUMBER;
    }
    if (is_blob(cell)) return CLASS_BLOB;
    if (sdb__moment_parse(cell->text, cell->size, order, &out->moment)) return CLASS_MOMENT;
    return parse_clock(c, cell, &out->moment) ? CLASS_CLOCK : CLASS_TEXT;
}

static enum cell_class parse(const struct reader_column *c, const struct text_cell *cell,
                             unsigned order, struct parsed_cell *out)
{
    const bool is_inferred = c->wanted == TYPE_INFERRED;
    const bool expects_moment = c->profile.counts[CLASS_MOMENT] > 0;

    if (cell->kind == CELL_LITERAL) {
        if (is_inferred) return CLASS_TEXT;
    } else if (cell->kind >= CELL_STRING && (is_inferred || cell->kind != CELL_STRING)) {
        return parse_json(c, cell, order, out);
    }
    if (c->wanted == SDB_READER_BOOLEAN && parse_truth(cell, true, out)) return CLASS_TRUTH;
    /* No text is both a number and a date, so the order of these attempts affects only speed. */
    if (expects_moment && sdb__moment_parse(cell->text, cell->size, order, &out->moment))
        return CLASS_MOMENT;
    if (sdb__number_parse(cell->text, cell->size, &out->number))
        return is_inferred && out->number.traits & NUMBER_CODE ? CLASS_TEXT : CLASS_NUMBER;
    if (!expects_moment && sdb__moment_parse(cell->text, cell->size, order, &out->moment))
        return CLASS_MOMENT;
    if (parse_truth(cell, false, out)) return CLASS_TRUTH;
    if (parse_clock(c, cell, &out->moment)) return CLASS_CLOCK;
    if (c->is_requested && parse_amount(*cell, &out->number)) return CLASS_NUMBER;
    return is_blob(cell) ? CLASS_BLOB : CLASS_TEXT;
}

/* Notes what the value of a number would lose of its text. 1e5 is a code, unlike 1e+5 and 1.5e3. */
static APART void note_lost_digits(const struct text_cell *cell, struct parsed_cell *parsed)
{
    struct number *n = &parsed->number;
    uint32_t end = 0;

    while (end < cell->size && ascii_is_digit(cell->text[end])) end++;
    if (end && end + 1 < cell->size && ascii_to_lower(cell->text[end]) == 'e' &&
        ascii_is_digit(cell->text[end + 1]) && cell->kind != CELL_NUMBER)
        parsed->class = CLASS_TEXT;
    if (n->fraction && n->tail > 1 && n->digits % 10 == 0) n->traits |= NUMBER_PADDED;
}

void sdb__cell_parse(const struct reader_column *c, const struct text_cell *cell, unsigned order,
                     struct parsed_cell *out)
{
    out->class = (uint8_t)parse(c, cell, order, out);
    if (c->is_undecided && c->wanted == TYPE_INFERRED && out->class == CLASS_NUMBER)
        note_lost_digits(cell, out);
}

/* ---- profiles ----------------------------------------------------------------------------- */

static APART void set_example(struct example *example, const struct text_cell *cell, uint64_t line)
{
    *example = (struct example){line, sdb__import_excerpt(cell->text, cell->size)};
}

bool sdb__cell_is_amount(const struct text_cell *cell)
{
    struct number amount;

    return cell->size && parse_amount(*cell, &amount);
}

static unsigned kind_of_text(const struct text_cell *cell)
{
    const char *last = cell->text + cell->size - 1;

    if (!cell->size || cell->kind == CELL_LITERAL) return TEXT_CODE;
    if (sdb__is_missing_mark(cell->text, cell->size)) return TEXT_MISSING;
    if (*cell->text == '#' && (*last == '!' || *last == '?')) return TEXT_WORD;
    for (const char *at = cell->text; at <= last; at++)
        if (ascii_is_digit(*at)) return sdb__cell_is_amount(cell) ? TEXT_AMOUNT : TEXT_CODE;
    return TEXT_WORD;
}

void sdb__profile_add(struct column_profile *p, const struct text_cell *cell,
                      const struct parsed_cell *parsed, uint64_t line)
{
    const struct number *n = &parsed->number;
    const struct moment *m = &parsed->moment;
    unsigned class = parsed->class;
    bool is_doubtful = false;

    /* A cell that contradicts the conventions of earlier ones counts as text. */
    if (class == CLASS_NUMBER && (p->marks & n->marks || cell->kind == CELL_NUMBER)) {
        is_doubtful = n->marks == MARK_ANY && n->fraction && n->fraction != MARK_ANY;
        p->marks = cell->kind == CELL_NUMBER ? MARK_POINT : p->marks & n->marks;
        p->fraction |= n->fraction;
        p->number_traits |= n->traits;
        if (is_doubtful) p->doubtful |= n->fraction;
    } else if (class == CLASS_MOMENT && p->orders & m->orders) {
        is_doubtful = m->traits & MOMENT_ORDERED;
        p->orders &= m->orders;
        p->moment_traits |= m->traits;
        p->unsure |= m->unsure;
    } else if (class == CLASS_CLOCK) {
        p->has_clock |= m->is_clock;
    } else if (class == CLASS_NUMBER || class == CLASS_MOMENT) {
        class = CLASS_TEXT;
    }
    if (is_doubtful && !p->doubt.line) set_example(&p->doubt, cell, line);
    if (SELDOM(!p->counts[class]++)) set_example(&p->firsts[class], cell, line);
    if (class != CLASS_TEXT) return;
    /* After a code, the other kinds decide nothing. */
    if (!(p->texts & TEXT_CODE)) p->texts |= (uint8_t)kind_of_text(cell);
    if (p->counts[class] == TEXTS_BEYOND_DOUBT)
        p->is_text = p->texts & (TEXT_WORD | TEXT_CODE) && cell_count(p) < 2 * p->counts[class];
}

/* Everything that decides how a cell is added, or that only the first of its kind sets. */
static bool has_same_state(const struct column_profile *a, const struct column_profile *b)
{
    for (int i = 0; i < CLASSES; i++)
        if (!a->counts[i] != !b->counts[i]) return false;
    return a->marks == b->marks && a->orders == b->orders && a->fraction == b->fraction &&
           a->doubtful == b->doubtful && a->number_traits == b->number_traits &&
           a->moment_traits == b->moment_traits && a->has_clock == b->has_clock &&
           a->is_text == b->is_text && a->has_blank == b->has_blank &&
           a->texts == b->texts && a->unsure == b->unsure && a->doubt.line == b->doubt.line;
}

bool sdb__profile_only_counted(const struct column_profile *before,
                               const struct column_profile *grown,
                               const struct column_profile *now)
{
    const uint64_t texts = now->counts[CLASS_TEXT];

    return has_same_state(before, grown) && has_same_state(before, now) &&
           (texts >= TEXTS_BEYOND_DOUBT ||
            texts + grown->counts[CLASS_TEXT] - before->counts[CLASS_TEXT] < TEXTS_BEYOND_DOUBT);
}

/* ---- conversion --------------------------------------------------------------------------- */

static sdb_status convert_integer(const struct number *n, unsigned mark, struct value *out)
{
    uint64_t digits = n->digits;

    if (n->traits & (NUMBER_OVERFLOW | NUMBER_INFINITE)) return SDB_END;
    if (n->fraction & mark || n->exponent) { /* 3.00 and 1e3 fit a column declared INTEGER */
        int power = n->exponent - (n->fraction & mark ? n->tail : 0);

        for (; power < 0 && digits % 10 == 0; power++) digits /= 10;
        for (; power > 0 && digits <= INT64_MAX / 10; power--) digits *= 10;
        if (power) return SDB_END;
    }
    *out = value_int(n->is_negative ? (int64_t)(0 - digits) : (int64_t)digits);
    return SDB_OK;
}

static APART sdb_status convert_decimal(struct column_format format, const struct number *n,
                                        const struct text_cell *cell, unsigned mark,
                                        struct arena *arena, struct value *out)
{
    char plain[NUMBER_TEXT_MAX + 8], text[DECIMAL_TEXT];
    struct decimal decimal;

    if (n->traits & NUMBER_INFINITE) return SDB_END;
    if (!format.precision && !(n->traits & NUMBER_DECORATED) && (mark == MARK_POINT || !n->tail) &&
        (n->digits || !n->is_negative)) {
        *out = value_text(cell->text, cell->size);
        return SDB_OK;
    }
    if (!sdb__decimal_read(plain, sdb__number_write(n, cell->text, cell->size, mark, plain),
                           &decimal) ||
        (format.precision && !sdb__decimal_fit(&decimal, format.precision, format.places)))
        return SDB_END;
    *out = value_text(text, sdb__decimal_write(&decimal, text));
    return sdb__value_keep(arena, out);
}

static sdb_status convert_number(struct column_format format, const struct text_cell *cell,
                                 const struct number *n, struct arena *arena, struct value *out)
{
    const unsigned mark = cell->kind == CELL_NUMBER ? MARK_POINT : format.mark;

    if (!(n->marks & mark)) return SDB_END;
    if (format.type == SDB_READER_INTEGER) return convert_integer(n, mark, out);
    if (format.type == SDB_READER_DECIMAL)
        return convert_decimal(format, n, cell, mark, arena, out);
    if (format.type != SDB_READER_REAL) return SDB_END;
    if (format.keeps_integers && !(n->fraction & mark) && convert_integer(n, mark, out) == SDB_OK)
        return SDB_OK;
    /* Adding zero drops the sign of -0.0, as storing it would. */
    *out = value_real(sdb__number_real(n, cell->text, cell->size, mark) + 0.0);
    return SDB_OK;
}

static bool is_midnight_utc(const struct moment *m)
{
    for (unsigned i = 0; i < m->fraction_size; i++)
        if (m->fraction[i] != '0') return false;
    return !m->hour && !m->minute && !m->second && !m->offset_minutes;
}

static sdb_status convert_moment(struct column_format format, const struct text_cell *cell,
                                 const struct moment *m, struct arena *arena, struct value *out)
{
    const bool has_time = format.type == SDB_READER_TIMESTAMP;
    struct moment written;
    char *text;

    if (format.ignores_offset && m->offset_minutes) {
        written = *m;
        written.offset_minutes = 0;
        m = &written;
    }
    if ((!has_time && format.type != SDB_READER_DATE) || !(m->orders & format.order))
        return SDB_END;
    if (!has_time && !format.drops_time && !is_midnight_utc(m)) return SDB_END;
    if (!(m->traits & MOMENT_RESPELLED) && has_time == !!(m->traits & MOMENT_TIME)) {
        *out = value_text(cell->text, cell->size);
        return SDB_OK;
    }
    text = sdb__arena_alloc(arena, MOMENT_TEXT_MAX);
    if (!text) return SDB_NOMEM;
    *out = value_text(text, sdb__moment_write(m, format.order, has_time, text));
    return out->size ? SDB_OK : SDB_END;
}

/* Unlike a TIMESTAMP, these types have no trailing zeros in the fraction. */
static sdb_status convert_time_or_instant(struct column_format format, struct moment m,
                                          struct arena *arena, struct value *out)
{
    char *text = sdb__arena_alloc(arena, MOMENT_TEXT_MAX);
    size_t size;

    if (!text) return SDB_NOMEM;
    while (m.fraction_size && m.fraction[m.fraction_size - 1] == '0') m.fraction_size--;
    if (format.type == SDB_READER_TIME) {
        size = sdb__clock_write(&m, text);
    } else {
        size = m.orders & format.order ? sdb__moment_write(&m, format.order, true, text) : 0;
        if (!size) return SDB_END;
        for (const char *zone = "+00"; *zone;) text[size++] = *zone++;
    }
    *out = value_text(text, size);
    return SDB_OK;
}

static sdb_status convert_blob(const struct text_cell *cell, struct arena *arena, struct value *out)
{
    const uint32_t size = cell->size / 2 - 1;
    const char *hex = cell->text + 2;
    uint8_t *bytes = sdb__arena_alloc(arena, (size_t)size + 1);

    if (!bytes) return SDB_NOMEM;
    hex_decode(hex, 2 * (size_t)size, bytes);
    *out = value_blob(bytes, size);
    return SDB_OK;
}

sdb_status sdb__cell_convert(struct column_format format, const struct text_cell *cell,
                             const struct parsed_cell *parsed, struct arena *arena,
                             struct value *out)
{
    if ((format.type == SDB_READER_TIME && parsed->class == CLASS_CLOCK) ||
        (format.type == SDB_READER_TIMESTAMPTZ && parsed->class == CLASS_MOMENT))
        return convert_time_or_instant(format, parsed->moment, arena, out);
    switch (parsed->class) {
    case CLASS_NUMBER: return convert_number(format, cell, &parsed->number, arena, out);
    case CLASS_MOMENT: return convert_moment(format, cell, &parsed->moment, arena, out);
    case CLASS_TRUTH:
        *out = value_int(parsed->truth);
        return format.type == SDB_READER_BOOLEAN || (format.type == SDB_READER_INTEGER &&
                                                     cell->kind == CELL_TRUTH) ? SDB_OK : SDB_END;
    case CLASS_BLOB:
        return format.type == SDB_READER_BLOB ? convert_blob(cell, arena, out) : SDB_END;
    case CLASS_NESTED:
        *out = value_text(cell->text, cell->size);
        out->subtype = SUBTYPE_JSON;
        return format.type == SDB_READER_JSON ? SDB_OK : SDB_END;
    default: return SDB_END;
    }
}
