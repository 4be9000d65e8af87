/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cell_parse.h: numbers, dates and booleans as spreadsheets and people write them.
 *
 * One cell may have several readings: 1,234 or 01/02/2024. Parsing returns the set of conventions
 * under which it is valid. The column's other cells narrow that set, and the value is computed
 * from the convention that is chosen.
 */
#ifndef SDB_ENGINE_FORMATS_TABULAR_CELL_PARSE_H
#define SDB_ENGINE_FORMATS_TABULAR_CELL_PARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "engine/base/bytes.h"
#include "engine/base/inline.h"

/* ---- numbers (parse_number.c) ------------------------------------------------------------- */

/* The decimal mark. The other one may separate thousands. */
enum { MARK_POINT = 1, MARK_COMMA = 2, MARK_ANY = MARK_POINT | MARK_COMMA };

enum {
    NUMBER_CODE = 1 << 0,      /* probably an identifier: 007, +4930123456, 12E34 */
    NUMBER_OVERFLOW = 1 << 1,  /* its digits do not fit an int64_t */
    NUMBER_WIDE = 1 << 2,      /* a double would lose digits */
    NUMBER_INFINITE = 1 << 3,
    NUMBER_GROUPED = 1 << 4,   /* it has, or may have, thousands marks */
    NUMBER_UNSPACED = 1 << 5,  /* it is not just digits grouped by spaces, like a phone number */
    NUMBER_DECORATED = 1 << 6, /* it is not written as -?digits[.digits] */
    NUMBER_PADDED = 1 << 7     /* 1.10, but not 1.0; set only in an undecided column */
};

enum { NUMBER_TEXT_MAX = 400 }; /* longer cells are text */

struct number {
    uint64_t digits;   /* all of them as one integer, unless NUMBER_OVERFLOW */
    int32_t exponent;
    uint16_t tail;     /* digits after the last mark */
    uint8_t marks;     /* MARK_…: the conventions under which it is valid */
    uint8_t fraction;  /* those under which it has a fraction or an exponent */
    uint8_t traits;    /* NUMBER_… */
    bool is_negative;
};

enum {
    NUMBER_DOUBLE_DIGITS = 15,    /* any number with so many survives a double */
    NUMBER_COMPUTED_PLACES = 9,   /* one with so many places is taken for a printed double */
    NUMBER_PLAIN_DIGITS_MAX = 19,
    NUMBER_EXACT_POWER_MAX = 22
};

extern const double sdb__number_powers[NUMBER_EXACT_POWER_MAX + 1]; /* of ten */

static INLINE const char *number_take_digits(const char *at, const char *end, uint64_t *digits)
{
    for (unsigned digit; at < end && (digit = (unsigned char)*at - (unsigned)'0') <= 9; at++)
        *digits = *digits * 10 + digit;
    return at;
}

/* The digits of a number, and how many stand before and after its point. */
struct plain_digits {
    uint64_t value;
    size_t head, tail;
};

/* Reads 1 to 8 bytes as one word, since a loop over them would end at an unpredictable place. */
static INLINE bool number_take_word(const uint8_t *text, size_t size, struct plain_digits *out)
{
    const uint64_t ones = UINT64_MAX / 0xff, pairs = UINT64_C(0x000000ff000000ff);
    const unsigned gap = 64 - 8 * (unsigned)size; /* which is filled with leading zeros */
    uint64_t word, others;

    if (size >= 4)
        word = (uint64_t)get_u32(text) << gap | (uint64_t)get_u32(text + size - 4) << 32;
    else
        word = ((uint64_t)*text | (uint64_t)text[size / 2] << size / 2 * 8) << gap |
               (uint64_t)text[size - 1] << 56;
    word ^= ones * '0' << gap;
    others = ((word + ones * (0x80 - 10)) | word) & ones * 0x80;
    *out = (struct plain_digits){.head = size};
    if (others) {
        const uint64_t before = (others >> 7) - 1;

        out->tail = (unsigned)__builtin_clzll(others) / 8;
        out->head = size - 1 - out->tail;
        if (others & (others - 1) || !out->tail || text[out->head] != '.') return false;
        word = (word & ~before << 8) | (word & before) << 8;
    }
    word = word * 10 + (word >> 8);
    out->value = ((word & pairs) * (100 + (UINT64_C(1000000) << 32)) +
                  (word >> 16 & pairs) * (1 + (UINT64_C(10000) << 32))) >> 32;
    return true;
}

static INLINE bool number_take_long(const char *text, size_t size, struct plain_digits *out)
{
    const char *const end = text + size, *point;

    *out = (struct plain_digits){0};
    point = number_take_digits(text, end, &out->value);
    out->head = (size_t)(point - text);
    if (point == end) return size <= NUMBER_PLAIN_DIGITS_MAX && out->value <= INT64_MAX;
    out->tail = size - 1 - out->head;
    if (*point != '.' || !out->tail || number_take_digits(point + 1, end, &out->value) != end)
        return false;
    /* For others, only the general parser can tell whether a double keeps their digits. */
    return size <= NUMBER_DOUBLE_DIGITS + 1 ||
           (size <= NUMBER_PLAIN_DIGITS_MAX + 1 && out->tail >= NUMBER_COMPUTED_PLACES &&
            out->value < UINT64_C(100000000000000000));
}

/* The first step of sdb__number_parse, for text like -12 or 3.25 that is not empty. */
static INLINE bool number_parse_plain(const char *text, size_t size, struct number *out)
{
    const bool is_negative = *text == '-';
    struct plain_digits d;

    text += is_negative;
    size -= is_negative;
    if (size - 1 < sizeof(uint64_t) ? !number_take_word((const uint8_t *)text, size, &d)
                                    : !number_take_long(text, size, &d))
        return false;
    if (!d.head || (*text == '0' && d.head > 1)) return false;
    *out = (struct number){.digits = d.value, .tail = (uint16_t)d.tail, .marks = MARK_ANY,
                           .traits = NUMBER_UNSPACED, .is_negative = is_negative};
    if (!d.tail) {
        if (SELDOM(d.head > NUMBER_DOUBLE_DIGITS)) out->traits |= NUMBER_WIDE;
        return true;
    }
    out->fraction = MARK_POINT;
    if (d.tail == 3 && d.head <= 3 && *text != '0')
        out->traits |= NUMBER_GROUPED;
    else
        out->marks = MARK_POINT;
    return true;
}

bool sdb__number_parse(const char *text, size_t size, struct number *out);
/* The value under the convention `mark`. `text` is what was parsed. */
double sdb__number_real(const struct number *n, const char *text, size_t size, unsigned mark);
/* The same under MARK_POINT, for a result of number_parse_plain. */
static INLINE double number_plain_real(const struct number *n, const char *text, size_t size)
{
    const double digits = (double)(int64_t)n->digits;

    if (n->digits >= UINT64_C(1) << 53) {
        const struct number copy = *n; /* so that the caller's can stay in registers */

        return sdb__number_real(&copy, text, size, MARK_POINT);
    }
    return (n->is_negative ? -digits : digits) / sdb__number_powers[n->tail];
}
/* Writes it as -?digits[.digits][e±digits]; `to` has room for size + 8 bytes. Returns the size. */
size_t sdb__number_write(const struct number *n, const char *text, size_t size, unsigned mark,
                         char *to);

/* Returns 1, 0, or -1 if it is not a boolean. `is_expected` adds yes, no, y, n, t, f, 1 and 0. */
int sdb__truth_parse(const char *text, size_t size, bool is_expected);

/* ---- dates and times (parse_time.c) ------------------------------------------------------- */

enum { ORDER_DMY = 1, ORDER_MDY = 2, ORDER_YMD = 4, ORDER_ANY = 7 };

/* Spreadsheets put the two-digit years of this range before 2000, and POSIX after. */
enum { UNSURE_YEAR_FIRST = 30, UNSURE_YEAR_LAST = 68 };
enum { ORDER_IN_1900 = 8 }; /* added to an order, it puts them before */

enum {
    MOMENT_TIME = 1 << 0,       /* it has a time of day */
    MOMENT_ZONED = 1 << 1,      /* that has a UTC offset */
    MOMENT_LOCAL = 1 << 2,      /* that has none */
    MOMENT_SHORT_YEAR = 1 << 4,
    MOMENT_ORDERED = 1 << 5,    /* it is not valid and the same in every order */
    MOMENT_NOT_DOTTED = 1 << 6, /* it is ordered, and not written with dots */
    MOMENT_RESPELLED = 1 << 7   /* it is not written as SQL stores it */
};

enum { MOMENT_TEXT_MAX = 32 };

struct moment {
    uint16_t fields[3]; /* of the date, as written; year, month, day unless MOMENT_ORDERED */
    uint8_t orders;     /* ORDER_…: those in which the date exists */
    uint8_t unsure;     /* ORDER_…: those in which its century is unsure */
    uint8_t traits;     /* MOMENT_… */
    uint8_t hour, minute, second;
    uint8_t fraction_size;
    bool is_clock;      /* the time has seconds, AM or PM, unlike a score or 3:25 minutes */
    int16_t offset_minutes;
    const char *fraction; /* its digits */
};

/*
 * `preferred` is the ORDER_… that the user has asked for, or 0. A two-digit year comes first only
 * if that says so, or between dashes.
 */
bool sdb__moment_parse(const char *text, size_t size, unsigned preferred, struct moment *out);
/* Writes the date, or with `has_time` the UTC timestamp. Returns the size; 0 if out of range. */
size_t sdb__moment_write(const struct moment *m, unsigned order, bool has_time,
                         char to[MOMENT_TEXT_MAX]);
/* Whether a cell is one of the words that programs write for a missing value, such as NA. */
bool sdb__is_missing_mark(const char *text, size_t size);
/* A time of day without a date. It may have an offset, which sdb__clock_write ignores. */
bool sdb__clock_parse(const char *text, size_t size, struct moment *out);
/* Writes the time of day alone. Returns the size. */
size_t sdb__clock_write(const struct moment *m, char to[MOMENT_TEXT_MAX]);

#endif
