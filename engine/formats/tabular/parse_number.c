/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parse_number.c: numbers with either decimal mark and with thousands marks, and booleans.
 *
 *     -12.5   1,234.5   1.234,5   1 234,5   1'234.5   12,34,567   12,50-   (12.50)   1.5e-3
 *
 * A number is runs of digits with marks between them. The last mark is the decimal mark, or all
 * marks separate thousands; 1,234 and 1.234 are valid both ways.
 */
#include "engine/formats/tabular/cell_parse.h"

#include <float.h>
#include <math.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "engine/text/text_cell.h"
#include "engine/value/digits.h"
#include "engine/value/value.h"

enum {
    DOUBLE_DIGITS = NUMBER_DOUBLE_DIGITS,
    DOUBLE_PRINTED_DIGITS = 17, /* a program prints a double with up to so many */
    EXACT_POWER_MAX = NUMBER_EXACT_POWER_MAX,
    EXPONENT_DIGITS_MAX = 3,
    PHONE_DIGITS_MIN = 7,
    NO_BREAK_SPACE = 1 /* stands for the marks of several bytes */
};

const double sdb__number_powers[EXACT_POWER_MAX + 1] = {
    1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11,
    1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};

/* The shape of the digits and marks. */
struct layout {
    const char *at, *end;
    unsigned digits, head; /* digits in all, and before the first mark */
    unsigned mark_count;
    char first_mark, last_mark;
    bool is_irregular; /* the marks before the last cannot separate thousands */
    bool has_exponent;
};

static unsigned take_digits(struct layout *l, struct number *n)
{
    const char *from = l->at;

    for (; l->at < l->end && ascii_is_digit(*l->at); l->at++) {
        if (n->digits > (uint64_t)INT64_MAX / 10) n->traits |= NUMBER_OVERFLOW;
        n->digits = n->digits * 10 + (uint64_t)(*l->at - '0');
    }
    l->digits += (unsigned)(l->at - from);
    return (unsigned)(l->at - from);
}

static bool take_text(struct layout *l, const char *text)
{
    const size_t size = strlen(text);

    if ((size_t)(l->end - l->at) < size || memcmp(l->at, text, size) != 0) return false;
    l->at += size;
    return true;
}

/* Returns the mark, or 0. */
static char take_mark(struct layout *l)
{
    if (l->at == l->end) return 0;
    if (*l->at == '.' || *l->at == ',' || *l->at == ' ' || *l->at == '\'') return *l->at++;
    /* No-break space, narrow no-break space, thin space, right single quotation mark. */
    return take_text(l, "\xc2\xa0") || take_text(l, "\xe2\x80\xaf") ||
                   take_text(l, "\xe2\x80\x89") || take_text(l, "\xe2\x80\x99")
               ? NO_BREAK_SPACE : 0;
}

static bool take_groups(struct layout *l, struct number *n)
{
    l->head = take_digits(l, n);
    for (char mark; (mark = take_mark(l)) != 0; l->mark_count++) {
        /* Indian notation has groups of two: 12,34,567. */
        if (l->mark_count && (l->last_mark != l->first_mark ||
                              (n->tail != 3 && (n->tail != 2 || mark != ',' || l->head > 2 ||
                                                l->last_mark != ','))))
            l->is_irregular = true;
        if (!l->mark_count) l->first_mark = mark;
        l->last_mark = mark;
        n->tail = (uint16_t)take_digits(l, n);
        if (!n->tail) return false;
    }
    return l->digits && !l->is_irregular;
}

static bool take_exponent(struct layout *l, struct number *n)
{
    bool is_negative, is_signed;
    int digits = 0;

    if (l->at == l->end || ascii_to_lower(*l->at) != 'e') return true;
    l->at++;
    is_negative = take_text(l, "-");
    is_signed = is_negative || take_text(l, "+");
    for (; l->at < l->end && ascii_is_digit(*l->at) && digits < EXPONENT_DIGITS_MAX; digits++)
        n->exponent = n->exponent * 10 + (*l->at++ - '0');
    if (is_negative) n->exponent = -n->exponent;
    if (!is_signed && !l->mark_count && l->digits > 1) n->traits |= NUMBER_CODE;
    n->traits |= NUMBER_DECORATED;
    l->has_exponent = true;
    return digits > 0;
}

/* Sets the conventions under which the marks make sense. `first` is the first digit or mark. */
static void read_marks(const struct layout *l, char first, struct number *n)
{
    const uint8_t last = l->last_mark == '.' ? MARK_POINT : l->last_mark == ',' ? MARK_COMMA : 0;
    const bool may_group = l->head >= 1 && l->head <= 3 && first != '0';

    if (!l->mark_count) {
        n->marks = MARK_ANY;
        n->fraction = l->has_exponent ? MARK_ANY : 0;
        return;
    }
    if (l->mark_count == 1 || (may_group && l->first_mark != l->last_mark))
        n->marks = n->fraction = last;
    if (may_group && l->first_mark == l->last_mark && n->tail == 3 && !l->has_exponent)
        n->marks |= MARK_ANY & ~last;
    if (n->marks != n->fraction || l->mark_count > 1) n->traits |= NUMBER_GROUPED;
    if (l->last_mark == ' ') n->traits &= (uint8_t)~NUMBER_UNSPACED;
    if (l->mark_count > 1 || l->last_mark != '.' || !l->head) n->traits |= NUMBER_DECORATED;
}

/* Would a double lose digits of this number, which has no exponent? */
static bool is_wide(const struct layout *l, const struct number *n, const char *text, size_t size)
{
    const unsigned places = n->fraction ? n->tail : 0;
    unsigned seen = 0, significant = 0;
    char written[NUMBER_TEXT_MAX + 8], printed[NUMBER_TEXT_MAX + 8];

    for (size_t i = 0; i < size; i++) {
        seen += ascii_is_digit(text[i]) && (seen || text[i] != '0');
        if (ascii_is_digit(text[i]) && (text[i] != '0' || !places)) significant = seen;
    }
    if (l->digits - places > DOUBLE_DIGITS) return seen - places > DOUBLE_DIGITS || !places;
    if (significant <= DOUBLE_DIGITS) return false;
    if (significant > DOUBLE_PRINTED_DIGITS) return true;
    /* With many places it is a printed double. With few it may be a large amount of money. */
    if (places >= NUMBER_COMPUTED_PLACES) return false;
    written[sdb__number_write(n, text, size, n->fraction, written)] = '\0';
    (void)c_snprintf(printed, sizeof printed, "%.*f", (int)places,
                     sdb__number_real(n, text, size, n->fraction));
    return strcmp(written, printed) != 0;
}

static bool is_word(const char *text, size_t size, const char *word)
{
    return strlen(word) == size && ascii_ncasecmp(text, word, size) == 0;
}

static APART bool parse_any(const char *text, size_t size, struct number *n)
{
    struct layout l = {.at = text, .end = text + size};
    const bool is_bracketed = size > 2 && *text == '(' && text[size - 1] == ')';
    const char *first;

    *n = (struct number){.traits = NUMBER_UNSPACED};
    if (is_bracketed) l.at++, l.end--;
    n->is_negative = is_bracketed || take_text(&l, "-") || take_text(&l, "\xe2\x88\x92");
    if (!n->is_negative) (void)take_text(&l, "+");
    if (!n->is_negative && l.at == text && size > 1 && text[size - 1] == '-') {
        n->is_negative = true;
        l.end--;
    }
    first = l.at;
    if ((first > text && *text != '-') || l.end < text + size) n->traits |= NUMBER_DECORATED;
    if (is_word(first, (size_t)(l.end - first), "inf") ||
        is_word(first, (size_t)(l.end - first), "infinity")) {
        n->marks = n->fraction = MARK_ANY;
        n->traits |= NUMBER_INFINITE;
        return true;
    }
    if (!take_groups(&l, n) || !take_exponent(&l, n) || l.at != l.end) return false;
    read_marks(&l, *first, n);
    if (n->digits > (uint64_t)INT64_MAX + n->is_negative) n->traits |= NUMBER_OVERFLOW;
    if (l.head > 1 && *first == '0') n->traits |= NUMBER_CODE | NUMBER_DECORATED;
    if (*text == '+' && !n->fraction && l.digits >= PHONE_DIGITS_MIN) n->traits |= NUMBER_CODE;
    if (!n->marks) return false;
    if (!l.has_exponent) {
        if (l.digits > DOUBLE_DIGITS && is_wide(&l, n, text, size)) n->traits |= NUMBER_WIDE;
    } else if (abs(n->exponent) + (int)l.digits > DBL_MAX_10_EXP - 8) {
        const double r = sdb__number_real(n, text, size, n->marks & MARK_POINT ? MARK_POINT
                                                                               : MARK_COMMA);

        if (is_word(first, (size_t)(l.end - first), CELL_INFINITY))
            n->traits |= NUMBER_INFINITE;
        else if (isinf(r) || (r == 0 && n->digits))
            n->traits |= NUMBER_CODE;
    }
    return true;
}

bool sdb__number_parse(const char *text, size_t size, struct number *out)
{
    if (!size || size > NUMBER_TEXT_MAX) return false;
    if (number_parse_plain(text, size, out)) return true;
    /* Only inf and infinity start with a letter, and a date has a dash after its year. */
    if (ascii_is_alpha(*text) ? ascii_to_lower(*text) != 'i'
                              : size > 5 && text[4] == '-' && ascii_is_digit(text[3]))
        return false;
    return parse_any(text, size, out);
}

size_t sdb__number_write(const struct number *n, const char *text, size_t size, unsigned mark,
                         char *to)
{
    const char point = mark == MARK_COMMA ? ',' : '.';
    size_t used = 0, i = 0, start;

    if (n->is_negative) to[used++] = '-';
    start = used;
    to[used++] = '0';
    for (; i < size; i++) {
        /* The E of EUR starts no exponent. */
        if (ascii_to_lower(text[i]) == 'e' && i + 1 < size && !ascii_is_alpha(text[i + 1])) break;
        if (ascii_is_digit(text[i]) && used == start + 1 && to[start] == '0') used--;
        if (ascii_is_digit(text[i])) to[used++] = text[i];
        if (text[i] == point) to[used++] = '.';
    }
    if (n->exponent) used += (size_t)snprintf(to + used, 6, "e%d", (int)n->exponent % 1000);
    return used;
}

double sdb__number_real(const struct number *n, const char *text, size_t size, unsigned mark)
{
    const double *const powers = sdb__number_powers;
    const int power = n->exponent - (n->fraction & mark ? n->tail : 0);
    char plain[NUMBER_TEXT_MAX + 8];
    struct value value;

    if (n->traits & NUMBER_INFINITE) return n->is_negative ? -HUGE_VAL : HUGE_VAL;
    /* Both operands are exact, so the result is correctly rounded. */
    if (!(n->traits & NUMBER_OVERFLOW) && n->digits < UINT64_C(1) << 53 &&
        abs(power) <= EXACT_POWER_MAX) {
        const double digits = n->is_negative ? -(double)n->digits : (double)n->digits;

        return power < 0 ? digits / powers[-power] : digits * powers[power];
    }
    if (!(n->traits & NUMBER_OVERFLOW) && n->digits && abs(power) <= EXACT_POWER_MAX &&
        sdb__digits_to_double(n->digits, power, &value.r))
        return n->is_negative ? -value.r : value.r;
    (void)sdb__numeral_read(plain, sdb__number_write(n, text, size, mark, plain), &value);
    return value.type == VALUE_INT ? (double)value.i : value.r;
}

int sdb__truth_parse(const char *text, size_t size, bool is_expected)
{
    enum { CERTAIN = 6 }; /* Excel writes the German and French words in those locales */
    static const char *const words[] = {"false", "true", "falsch", "wahr", "faux", "vrai", "0",
                                        "1",     "f",    "t",      "no",   "yes",  "n",    "y"};

    /* As programs write them; the bit makes a letter lower case. */
    if (size == 4 && (get_u32(text) | 0x20202020) == get_u32("true")) return 1;
    if (size == 5 && (get_u32(text) | 0x20202020) == get_u32("fals") && (text[4] | 0x20) == 'e')
        return 0;
    for (size_t i = 0; i < (is_expected ? sizeof words / sizeof *words : CERTAIN); i++)
        if (ascii_to_lower(*text) == *words[i] && is_word(text, size, words[i])) return (int)i % 2;
    return -1;
}
