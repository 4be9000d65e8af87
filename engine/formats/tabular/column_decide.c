/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_decide.c: chooses each column's type and conventions from its profile.
 *
 * A column has a type only if all its cells do. Where its cells allow two conventions that give
 * different values, the other columns of the file decide, and failing that the import stops. But
 * 1.234 has a decimal point in a file that commas separate, and 01.02.2024 has the day first.
 */
#include "engine/formats/tabular/column_type.h"

#include <float.h>
#include <stdio.h>

#include "engine/base/mutant.h"

enum { NOTICES_MAX = 20 };

struct decision {
    const sdb_import_options *options;
    char separator;
    bool is_final;
    unsigned marks, orders; /* that some column is certain of */
    unsigned notices_left;
    const struct reader_column *column;
    struct phrase name;
};

/* Describes the current column. `rest` continues the sentence after its name. */
#define EXPLAIN(d, rest, ...)                                                                      \
    do {                                                                                           \
        if (may_explain(d))                                                                        \
            IMPORT_DESCRIBE((d)->options, "column %s " rest, (d)->name.text, __VA_ARGS__);         \
    } while (0)

static bool may_explain(struct decision *d)
{
    if (!d->notices_left) return false;
    if (--d->notices_left) return true;
    IMPORT_DESCRIBE(d->options, "notices about further columns are not shown");
    return false;
}

static bool is_single(unsigned set)
{
    return set && !(set & (set - 1));
}

/* The class of all cells, or CLASS_TEXT. A wanted type has its class, whatever the cells are. */
static enum cell_class class_of(const struct reader_column *c)
{
    static const uint8_t classes[] = {
        [SDB_READER_TEXT] = CLASS_TEXT,   [SDB_READER_INTEGER] = CLASS_NUMBER,
        [SDB_READER_REAL] = CLASS_NUMBER, [SDB_READER_BOOLEAN] = CLASS_TRUTH,
        [SDB_READER_DATE] = CLASS_MOMENT, [SDB_READER_TIMESTAMP] = CLASS_MOMENT,
        [SDB_READER_BLOB] = CLASS_BLOB,   [SDB_READER_JSON] = CLASS_NESTED,
        [SDB_READER_DECIMAL] = CLASS_NUMBER, [SDB_READER_TIME] = CLASS_CLOCK,
        [SDB_READER_TIMESTAMPTZ] = CLASS_MOMENT};
    unsigned found = CLASSES;

    if (c->wanted != TYPE_INFERRED) return classes[c->wanted];
    for (unsigned i = 0; i < CLASSES; i++)
        if (c->profile.counts[i]) found = found == CLASSES ? i : CLASS_TEXT;
    return found == CLASSES ? CLASS_TEXT : found;
}

/* Only digits and dots, as in 192.168.100.200, are not enough to show a decimal comma. */
static bool shows_mark(const struct column_profile *p, char separator)
{
    return is_single(p->marks) &&
           (p->marks == MARK_POINT || p->fraction & MARK_COMMA || separator == ';');
}

static void gather_evidence(struct decision *d, const struct reader_column *columns, unsigned count)
{
    for (const struct reader_column *c = columns; c < columns + count; c++) {
        const enum cell_class class = class_of(c);

        if (class == CLASS_NUMBER && shows_mark(&c->profile, d->separator))
            d->marks |= c->profile.marks;
        if (class == CLASS_MOMENT && is_single(c->profile.orders)) d->orders |= c->profile.orders;
    }
}

/* ---- text --------------------------------------------------------------------------------- */

struct phrase sdb__column_type_option(const struct reader_column *c,
                                      const sdb_import_options *options, const char *type)
{
    const struct phrase name = sdb__import_excerpt(c->name, strlen(c->name));
    char value[sizeof name.text + sizeof "':timestamptz'"];

    (void)snprintf(value, sizeof value, "'%.*s:%s'", (int)strlen(name.text) - 2, name.text + 1,
                   type);
    return sdb__import_option(options, "types", value);
}

#define TYPE_OPTION(d, type) (sdb__column_type_option((d)->column, (d)->options, (type)).text)

/* The first cell that is not of the class `top`; NULL if there is none. */
static const struct example *first_misfit(const struct column_profile *p, unsigned top)
{
    const struct example *first = NULL;

    for (unsigned i = 0; i < CLASSES; i++)
        if (i != top && p->counts[i] && (!first || p->firsts[i].line < first->line))
            first = &p->firsts[i];
    return first;
}

/* As TEXT, the numbers or dates of such a column would sort and add up wrongly. */
static sdb_status fail_mixed_column(const struct decision *d, const char *noun,
                                    const struct example *misfit)
{
    const sdb_import_options *o = d->options;
    const unsigned long long line = misfit->line;
    struct phrase value = misfit->quoted;
    const struct text_cell cell = {value.text + 1, (uint32_t)strlen(value.text) - 2, CELL_PLAIN,
                                   false};
    const bool is_amount = sdb__cell_is_amount(&cell);

    if (strcmp(value.text, d->name.text) == 0)
        return IMPORT_FAIL(o, SDB_INVALID, "line %llu repeats the header among the %s of column "
                           "%s; remove it, or use %s to keep it", line, noun, d->name.text,
                           TYPE_OPTION(d, "text"));
    if (strncmp(value.text, "\"# ", 3) == 0)
        return IMPORT_FAIL(o, SDB_INVALID, "line %llu looks like a comment among the %s of column "
                           "%s; use %s to skip the first lines, remove it, or use %s to keep it",
                           line, noun, d->name.text, OPTION(o, "skip", "N"),
                           TYPE_OPTION(d, "text"));
    if (is_amount && strchr(value.text, '%'))
        return IMPORT_FAIL(o, SDB_INVALID, "column %s has percentages, such as %s on line %llu; "
                           "use %s to read 12%% as 0.12, or %s to keep the text", d->name.text,
                           value.text, line, TYPE_OPTION(d, "real"), TYPE_OPTION(d, "text"));
    if (is_amount)
        return IMPORT_FAIL(o, SDB_INVALID, "column %s has a currency, as in %s on line %llu; use "
                           "%s to drop it, or %s to keep it", d->name.text, value.text, line,
                           TYPE_OPTION(d, "decimal"), TYPE_OPTION(d, "text"));
    if (o->null_text)
        return IMPORT_FAIL(o, SDB_INVALID, "column %s is ambiguous: it has %s, but line %llu has "
                           "%s; correct that, or use %s to keep it", d->name.text, noun, line,
                           value.text, TYPE_OPTION(d, "text"));
    value.text[0] = value.text[strlen(value.text) - 1] = '\'';
    return IMPORT_FAIL(o, SDB_INVALID, "column %s is ambiguous: it has %s, but line %llu has %s; "
                       "use %s if that means a missing value, or %s to keep it", d->name.text, noun,
                       line, misfit->quoted.text, OPTION(o, "null", value.text),
                       TYPE_OPTION(d, "text"));
}

/* A column of mixed cells is TEXT, unless it is meant to have numbers or dates. */
static sdb_status check_text(const struct decision *d)
{
    static const char *const nouns[] = {"numbers", "dates", "booleans", "blobs", "JSON values",
                                        "times"};
    const struct column_profile *p = &d->column->profile;
    uint64_t typed = 0;
    unsigned top = 0;

    if (!d->is_final || d->column->is_undecided || p->is_text) return SDB_OK;
    for (unsigned i = 0; i < CLASS_TEXT; i++) {
        typed += p->counts[i];
        if (p->counts[i] > p->counts[top]) top = i;
    }
    const bool has_only_marks = p->texts && !(p->texts & (TEXT_WORD | TEXT_CODE)) &&
                                p->counts[top] == typed && (typed || p->texts & TEXT_AMOUNT);
    /* Integers beside 007 or 12a are codes themselves. */
    const bool is_quantity =
        top == CLASS_MOMENT || (top == CLASS_NUMBER && (p->fraction || !(p->texts & TEXT_CODE)));
    const struct example *misfit = first_misfit(p, top);

    if (misfit && (has_only_marks ||
                   (is_quantity && p->counts[top] * 2 >= typed + p->counts[CLASS_TEXT])))
        return fail_mixed_column(d, nouns[top], misfit);
    return SDB_OK;
}

/* ---- numbers ------------------------------------------------------------------------------ */

static sdb_status choose_mark(const struct decision *d, unsigned *out_mark)
{
    const struct column_profile *p = &d->column->profile;
    const bool has_only_points = p->doubtful == MARK_POINT;
    const bool expects_point =
        d->separator == ',' || (d->separator != ';' && (d->column->wanted == SDB_READER_REAL ||
                                                        d->column->wanted == SDB_READER_DECIMAL));

    if (is_single(p->marks))
        *out_mark = p->marks;
    else if (!p->doubtful || (has_only_points && expects_point && !(d->marks & MARK_COMMA)))
        *out_mark = MARK_POINT;
    else if (is_single(d->marks) && !(has_only_points && d->separator == ','))
        *out_mark = d->marks;
    else
        return IMPORT_FAIL(d->options, SDB_INVALID,
                           "column %s is ambiguous: %s on line %llu may "
                           "have a decimal mark or a thousands mark; use %s for numbers like "
                           "1,234.5, or %s for 1.234,5",
                           d->name.text, p->doubt.quoted.text, (unsigned long long)p->doubt.line,
                           OPTION(d->options, "decimal", "point"),
                           OPTION(d->options, "decimal", "comma"));
    return SDB_OK;
}

/* Might an inferred column hold phone numbers or addresses, which only look like numbers? */
static bool is_identifier(const struct decision *d)
{
    const struct column_profile *p = &d->column->profile;

    if (d->column->wanted != TYPE_INFERRED || d->options->decimal) return false;
    if (p->marks == MARK_COMMA) return !shows_mark(p, d->separator) && d->marks != MARK_COMMA;
    return !(p->number_traits & NUMBER_UNSPACED);
}

static void explain_mark(struct decision *d, unsigned mark)
{
    const struct column_profile *p = &d->column->profile;

    if (d->options->decimal) return;
    if (mark == MARK_COMMA)
        EXPLAIN(d, "is read with a decimal comma, like 1.234,5 (%s)",
                OPTION(d->options, "decimal", "point|comma"));
    else if (p->doubtful & MARK_COMMA)
        EXPLAIN(d, "is read with a decimal point, like 1,234.5 (%s)",
                OPTION(d->options, "decimal", "point|comma"));
}

static sdb_status decide_number(struct decision *d, struct column_format *format)
{
    const struct column_profile *p = &d->column->profile;
    unsigned mark, inexact;

    if (is_identifier(d)) {
        EXPLAIN(d,
                "is TEXT, because values like %s may be identifiers; if they are numbers, use %s",
                p->firsts[CLASS_NUMBER].quoted.text, OPTION(d->options, "decimal", "point|comma"));
        return SDB_OK;
    }
    TRY(choose_mark(d, &mark));
    explain_mark(d, mark);
    format->mark = (uint8_t)mark;
    if (format->type == SDB_READER_REAL && p->number_traits & NUMBER_WIDE &&
        (!format->keeps_integers || p->fraction & mark || p->number_traits & NUMBER_OVERFLOW) &&
        !d->column->may_round)
        return IMPORT_FAIL(d->options, SDB_INVALID, "column %s has long numbers, which its type "
                           "would round to %d digits; make it DECIMAL, or use %s to round them",
                           d->name.text, DBL_DIG, TYPE_OPTION(d, "real"));
    if (d->column->wanted != TYPE_INFERRED) return SDB_OK;
    format->type = p->fraction & mark ? SDB_READER_REAL : SDB_READER_INTEGER;
    inexact = format->type == SDB_READER_REAL ? NUMBER_WIDE | NUMBER_PADDED : NUMBER_OVERFLOW;
    if (!(p->number_traits & inexact)) return SDB_OK;
    format->type = p->number_traits & NUMBER_INFINITE ? SDB_READER_TEXT : SDB_READER_DECIMAL;
    return SDB_OK;
}

/* ---- dates -------------------------------------------------------------------------------- */

static sdb_status choose_order(const struct decision *d, unsigned *out_order)
{
    const struct column_profile *p = &d->column->profile;
    const unsigned first = p->orders & -(unsigned)p->orders;
    const unsigned second = p->orders & ~first;

    if (is_single(p->orders) || !(p->moment_traits & MOMENT_NOT_DOTTED) ||
        MUTANT(import_guesses_date_order))
        *out_order = first;
    else if (is_single(d->orders) && d->orders & p->orders)
        *out_order = d->orders;
    else
        return IMPORT_FAIL(d->options, SDB_INVALID, "column %s is ambiguous: %s on line %llu may "
                           "have the %s or the %s first; use %s or %s", d->name.text,
                           p->doubt.quoted.text, (unsigned long long)p->doubt.line,
                           first == ORDER_DMY ? "day" : "month",
                           second & ORDER_MDY ? "month" : "year",
                           OPTION(d->options, "date-order", first == ORDER_DMY ? "dmy" : "mdy"),
                           OPTION(d->options, "date-order", second & ORDER_MDY ? "mdy" : "ymd"));
    return SDB_OK;
}

static sdb_status decide_moment(struct decision *d, struct column_format *format)
{
    const unsigned traits = d->column->profile.moment_traits;
    const bool is_inferred = d->column->wanted == TYPE_INFERRED;
    unsigned order;

    /* An undecided column would lose the offset, and 1.2.10 may be a version. */
    if (is_inferred && d->column->is_undecided && traits & (MOMENT_ZONED | MOMENT_SHORT_YEAR))
        return SDB_OK;
    if (is_inferred && traits & MOMENT_ZONED && traits & MOMENT_LOCAL) {
        if (!d->is_final) return SDB_OK;
        return IMPORT_FAIL(d->options, SDB_INVALID, "column %s is ambiguous: only some of its "
                           "times have a UTC offset; use %s to take the others as UTC, or %s to "
                           "keep the text", d->name.text, TYPE_OPTION(d, "timestamptz"),
                           TYPE_OPTION(d, "text"));
    }
    TRY(choose_order(d, &order));
    if (d->column->profile.unsure & order && !d->options->century)
        return IMPORT_FAIL(d->options, SDB_INVALID, "column %s is ambiguous: it has two-digit "
                           "years between %d and %d; use %s or %s for those", d->name.text,
                           UNSURE_YEAR_FIRST, UNSURE_YEAR_LAST,
                           OPTION(d->options, "century", "1900"),
                           OPTION(d->options, "century", "2000"));
    format->order = (uint8_t)(d->options->century == 1900 ? order | ORDER_IN_1900 : order);
    if (is_inferred) format->type = traits & MOMENT_TIME ? SDB_READER_TIMESTAMP : SDB_READER_DATE;
    if (is_inferred && traits & MOMENT_ZONED && d->options->flags & SDB_IMPORT_TIME_TYPES)
        format->type = SDB_READER_TIMESTAMPTZ;
    if (traits & MOMENT_ORDERED && !d->options->date_order)
        EXPLAIN(d, "is read with the %s first (%s)",
                order == ORDER_DMY ? "day" : order == ORDER_MDY ? "month" : "year",
                OPTION(d->options, "date-order", "dmy|mdy|ymd"));
    return SDB_OK;
}

static void decide_clock(struct decision *d, struct column_format *format)
{
    const struct column_profile *p = &d->column->profile;

    if (p->has_clock)
        format->type = SDB_READER_TIME;
    else
        EXPLAIN(d, "is TEXT, because values like %s may be durations or scores; if they are times "
                "of day, use %s", p->firsts[CLASS_CLOCK].quoted.text,
                TYPE_OPTION(d, "time"));
}

/* ---- all columns -------------------------------------------------------------------------- */

static sdb_status decide(struct decision *d, struct column_format *format)
{
    const struct reader_column *c = d->column;
    const enum cell_class class = class_of(c);

    *format = (struct column_format){c->wanted == TYPE_INFERRED ? SDB_READER_TEXT : c->wanted,
                                     MARK_POINT, ORDER_DMY, c->format.keeps_integers,
                                     c->is_optional && sdb__profile_is_empty(&c->profile),
                                     c->wanted == TYPE_INFERRED && !c->profile.has_blank &&
                                         sdb__profile_is_empty(&c->profile),
                                     c->format.precision, c->format.places,
                                     c->format.ignores_offset, c->format.drops_time};
    if (class == CLASS_NUMBER) return decide_number(d, format);
    if (class == CLASS_MOMENT) return decide_moment(d, format);
    if (c->wanted != TYPE_INFERRED) return SDB_OK;
    if (class == CLASS_TRUTH) format->type = SDB_READER_BOOLEAN;
    if (class == CLASS_BLOB) format->type = SDB_READER_BLOB;
    if (class == CLASS_NESTED) format->type = SDB_READER_JSON;
    if (class == CLASS_CLOCK && d->options->flags & SDB_IMPORT_TIME_TYPES) decide_clock(d, format);
    return class == CLASS_TEXT ? check_text(d) : SDB_OK;
}

sdb_status sdb__columns_decide(struct reader_column *columns, unsigned count,
                               const sdb_import_options *options, char separator, bool is_final,
                               bool *out_has_changed)
{
    struct decision d = {options, separator, is_final,
                         .notices_left = is_final ? NOTICES_MAX + 1 : 0};

    *out_has_changed = false;
    if (!count) return SDB_OK;
    gather_evidence(&d, columns, count);
    for (struct reader_column *c = columns; c < columns + count; c++) {
        struct column_format format;

        d.column = c;
        d.name = sdb__import_excerpt(c->name, strlen(c->name));
        if (c->is_undecided && c->wanted == TYPE_INFERRED) /* if it is ambiguous, it stays text */
            ASIDE(decide(&d, &format));
        else
            TRY(decide(&d, &format));
        if (memcmp(&format, &c->format, sizeof format) != 0) *out_has_changed = true;
        c->format = format;
    }
    return SDB_OK;
}
