/* SPDX-License-Identifier: Apache-2.0 */
/*
 * real_text.h: the text of a real, independent of the locale.
 *
 * One function chooses the digits, and sdb__real_write arranges them in a notation. All arguments
 * must be finite, except that of sdb__real_write_standard.
 */
#ifndef SDB_ENGINE_VALUE_REAL_TEXT_H
#define SDB_ENGINE_VALUE_REAL_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "engine/value/value.h"

enum { REAL_DIGITS_MAX = 17, REAL_TEXT_MAX = 32 };

/* number * 10^power. The number has no trailing zeros, and at most REAL_DIGITS_MAX digits. */
struct real_digits {
    uint64_t number;
    int power;
    bool is_negative;
};

enum real_form {
    REAL_DOUBLE,
    REAL_FLOAT, /* the value is a float, and is read back as one */
    /*
     * For text that is stored and compared as bytes: the double rounded to 15, 16 or 17 digits.
     * That is longer than REAL_DOUBLE for subnormal numbers and a few powers of two.
     */
    REAL_STORED
};

/* The fewest digits that read back as `r`, and the nearest such number. */
struct real_digits sdb__real_shortest(double r, enum real_form form);
/* `r` rounded to 1 to REAL_DIGITS_MAX digits. */
struct real_digits sdb__real_rounded(double r, int count);
/*
 * The digits of SQLite 3.54: 17, unless a run of zeros or nines shows that at most 14 read back.
 * They always read back as `r`. Zero has no sign.
 */
struct real_digits sdb__real_as_sqlite(double r);

struct real_notation {
    /* There is no exponent if the first digit stands for 10^plain_min to 10^plain_max. */
    int8_t plain_min, plain_max;
    bool keeps_whole_part;  /* nor above that, if no zero has to be appended; as in %g */
    bool has_point;         /* 1.0, and not 1 */
    bool has_point_before_e; /* 1.0e+20, and not 1e+20 */
    bool has_bare_exponent; /* e7 and e-7, and not e+07 and e-07 */
};

#define NOTATION_PRINTF ((struct real_notation){-4, 14, .keeps_whole_part = true})
#define NOTATION_JSON ((struct real_notation){-4, 14, .keeps_whole_part = true, .has_point = true})
#define NOTATION_SQLITE                                                                            \
    ((struct real_notation){-4, 16, .has_point = true, .has_point_before_e = true})

/* These return the size of the text, and write a NUL after it. */
size_t sdb__real_write(char to[REAL_TEXT_MAX], struct real_digits digits,
                       struct real_notation notation);
/* As DuckDB does: 0.1, 100.0, 1e+16, inf. */
size_t sdb__real_write_standard(char to[REAL_TEXT_MAX], double r);

static inline size_t real_write_shortest(char to[REAL_TEXT_MAX], double r,
                                         struct real_notation notation)
{
    return sdb__real_write(to, sdb__real_shortest(r, REAL_DOUBLE), notation);
}

/*
 * If *v is a finite real, makes it its shortest text in SQLite's notation. That is the decimal that
 * it was read from, if that had at most 15 digits. Other values stay. SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__real_to_shortest(struct arena *arena, struct value *v);

/* The nearest double. */
double sdb__real_of_digits(struct real_digits digits);

#endif
