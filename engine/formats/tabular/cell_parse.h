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
    NUMBER_DECORATED = 1 << 6  /* it is not written as -?digits[.digits] */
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

bool sdb__number_parse(const char *text, size_t size, struct number *out);
/* The value under the convention `mark`. `text` is what was parsed. */
double sdb__number_real(const struct number *n, const char *text, size_t size, unsigned mark);
/* Writes it as -?digits[.digits][e±digits]; `to` has room for size + 8 bytes. Returns the size. */
size_t sdb__number_write(const struct number *n, const char *text, size_t size, unsigned mark,
                         char *to);

/* Returns 1, 0, or -1 if it is not a boolean. `is_expected` adds yes, no, y, n, t, f, 1 and 0. */
int sdb__truth_parse(const char *text, size_t size, bool is_expected);

/* ---- dates and times (parse_time.c) ------------------------------------------------------- */

enum { ORDER_DMY = 1, ORDER_MDY = 2, ORDER_YMD = 4, ORDER_ANY = 7 };

enum {
    MOMENT_TIME = 1 << 0,       /* it has a time of day */
    MOMENT_ZONED = 1 << 1,      /* that has a UTC offset */
    MOMENT_LOCAL = 1 << 2,      /* that has none */
    MOMENT_SHIFTED = 1 << 3,    /* the offset is not 0 */
    MOMENT_SHORT_YEAR = 1 << 4,
    MOMENT_ORDERED = 1 << 5,    /* it is not valid and the same in every order */
    MOMENT_NOT_DOTTED = 1 << 6, /* it is ordered, and not written with dots */
    MOMENT_RESPELLED = 1 << 7   /* it is not written as SQL stores it */
};

enum { MOMENT_TEXT_MAX = 32 };

struct moment {
    uint16_t fields[3]; /* of the date, as written; year, month, day unless MOMENT_ORDERED */
    uint8_t orders;     /* ORDER_…: those in which the date exists */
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
/* A time of day without a date or an offset. */
bool sdb__clock_parse(const char *text, size_t size, struct moment *out);
/* Writes the time of day alone. Returns the size. */
size_t sdb__clock_write(const struct moment *m, char to[MOMENT_TEXT_MAX]);

#endif
