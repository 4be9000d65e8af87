/* SPDX-License-Identifier: Apache-2.0 */
/* sql_type.h: the static type of a column or an expression. schema/strict.h has the values. */
#ifndef SDB_SQL_PARSE_SQL_TYPE_H
#define SDB_SQL_PARSE_SQL_TYPE_H

#include <stdbool.h>
#include <stdint.h>

/* With STRICT_NONE and STRICT_ANY, only the value has a type. */
enum strict_type {
    STRICT_NONE, STRICT_INT, STRICT_INTEGER, STRICT_REAL, STRICT_TEXT, STRICT_BLOB, STRICT_ANY,
    STRICT_BOOLEAN, STRICT_DATE, STRICT_TIMESTAMP, STRICT_DECIMAL, STRICT_UUID, STRICT_JSON,
    STRICT_TIME, STRICT_TIMESTAMPTZ, STRICT_INTERVAL, STRICT_LIST, STRICT_STRUCT
};

enum { STRICT_PRECISION_MAX = 100, STRICT_PRECISION_PORTABLE = 38, STRICT_NAME_MAX = 20 };

enum strict_flag {
    TIME_OF_SERIES = 1,   /* a TIMESTAMP with 0, 3, 6 or 9 fraction digits */
    TIME_PADDED = 2,      /* a stored TIMESTAMP, whose fraction may end in zeros */
    TIME_UNCHECKED = 4,   /* no type: times in any form, as in a column table that is not STRICT */
    TYPE_UNCERTAIN = 8,   /* other values can occur, as in an INTEGER column that is not STRICT */
    DECIMAL_COMPUTED = 16 /* the result of arithmetic */
};

struct strict {
    uint8_t type;              /* enum strict_type */
    uint8_t precision, places; /* of DECIMAL; precision 0: any */
    uint8_t flags;             /* enum strict_flag */
    uint8_t hint;              /* without a type: the time type that arithmetic converts it to */
    unsigned nested : 24;      /* of a LIST or STRUCT: its number (schema/nested_type.h) */
};

static inline struct strict strict_of(unsigned type)
{
    return (struct strict){.type = (uint8_t)type};
}

static inline struct strict strict_decimal(unsigned precision, unsigned places)
{
    if (!precision || precision > STRICT_PRECISION_MAX) return strict_of(STRICT_DECIMAL);
    return (struct strict){.type = STRICT_DECIMAL, (uint8_t)precision, (uint8_t)places};
}

/* Whether SQLite lacks the type. */
static inline bool strict_is_own(struct strict t) { return t.type >= STRICT_BOOLEAN; }

static inline bool strict_is_nested(struct strict t) { return t.type >= STRICT_LIST; }

static inline bool strict_is_dynamic(struct strict t) { return !t.type || t.type == STRICT_ANY; }

static inline bool strict_is_integer(struct strict t)
{
    return t.type == STRICT_INT || t.type == STRICT_INTEGER || t.type == STRICT_BOOLEAN;
}

static inline bool strict_is_number(struct strict t)
{
    return strict_is_integer(t) || t.type == STRICT_REAL || t.type == STRICT_DECIMAL;
}

static inline bool strict_is_datetime(struct strict t)
{
    return t.type == STRICT_DATE || t.type == STRICT_TIMESTAMP || t.type == STRICT_TIMESTAMPTZ;
}

static inline bool strict_is_temporal(struct strict t)
{
    return strict_is_datetime(t) || t.type == STRICT_TIME || t.type == STRICT_INTERVAL;
}

#endif
