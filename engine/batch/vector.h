/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector.h: typed vectors, the values of one column for up to VECTOR_ROWS rows.
 *
 * SQL values are dynamically typed, so a vector's type describes one batch and not a column: the
 * next batch may have another type. Every type stands for exact SQL values, which sdb__vector_get
 * returns. VECTOR_MIXED can hold anything; the others are faster.
 *
 * A selection vector lists the positions that are still of interest, in increasing order. Values
 * stay at their positions, and a position outside the selection may hold anything.
 *
 * A vector does not own its memory. Its producer says how long the arrays and the text last.
 */
#ifndef SDB_ENGINE_BATCH_VECTOR_H
#define SDB_ENGINE_BATCH_VECTOR_H

#include "engine/value/value.h"

enum { VECTOR_ROWS = 1024, VECTOR_DATE_SIZE = 10, VECTOR_SCALE_MAX = 18 };
enum { VECTOR_TEXT_MAX = 32 }; /* room for the text that an integer stands for */

/* The range of VECTOR_DATE: 0000-01-01 and 9999-12-31. */
enum { VECTOR_DATE_MIN = -719528, VECTOR_DATE_MAX = 2932896 };

/* The range of VECTOR_TIMESTAMP, which covers the same days. */
#define VECTOR_DAY_MICROS INT64_C(86400000000)
#define VECTOR_TIMESTAMP_MIN (VECTOR_DATE_MIN * VECTOR_DAY_MICROS)
#define VECTOR_TIMESTAMP_MAX ((VECTOR_DATE_MAX + 1) * VECTOR_DAY_MICROS - 1)
#define VECTOR_INTERVAL_MAX (VECTOR_TIMESTAMP_MAX - VECTOR_TIMESTAMP_MIN) /* in magnitude */

/*
 * The `scale` of a VECTOR_TIMESTAMP is the form of what follows YYYY-MM-DD HH:MM:SS. Forms 1 to 6
 * have exactly that many fraction digits, and their values have no finer part. In every form, texts
 * sort as their times do.
 */
enum {
    TIMESTAMP_TRIMMED = 0, /* no trailing zeros, and no point without a fraction */
    TIMESTAMP_GROUPED = 7, /* the fewest of 0, 3 or 6 digits */
    TIMESTAMP_ZONED = 8    /* added to another form: the text ends in +00 */
};

/* An integer in a VECTOR_NUMERIC is less than this in magnitude, so that a double holds it. */
#define VECTOR_EXACT_LIMIT 9007199254740992.0

enum vector_type {
    VECTOR_MIXED,      /* `values`, of any types, NULL included; `nulls` is not used */
    VECTOR_INT,        /* `ints` */
    VECTOR_REAL,       /* `reals`; never NaN */
    VECTOR_NUMERIC,    /* `reals`, some of which stand for integers: see `is_int` */
    VECTOR_DATE,       /* `ints` are days since 1970-01-01, and stand for the text YYYY-MM-DD */
    VECTOR_TIMESTAMP,  /* `ints` are microseconds since 1970, and stand for text: see `scale` */
    VECTOR_INTERVAL,   /* `ints` are microseconds, and stand for a difference of timestamps */
    VECTOR_DECIMAL,    /* `ints` / 10^scale, and stand for text with exactly `scale` places */
    VECTOR_DICTIONARY, /* `codes` are indexes into `dictionary` */
    VECTOR_TEXT        /* `values`, all of them text except where `nulls` is set */
};

/* Values of any types, which may include NULL. They need not be sorted or distinct. */
struct vector_dictionary {
    const struct value *entries;
    uint32_t count;
    /* From sdb__vector_dictionary_id. Results are cached by it, so new entries need a new id. */
    uint64_t id;
};

struct vector {
    uint8_t type;  /* enum vector_type */
    uint8_t scale; /* of VECTOR_TIMESTAMP and VECTOR_DECIMAL; otherwise 0 */
    union {
        const int64_t *ints;
        const double *reals;
        const uint32_t *codes;
        const struct value *values;
    };
    /*
     * The validity mask: a byte for each position, 1 for NULL and otherwise 0. NULL: no nulls. The
     * slot of a NULL may hold anything, also an invalid code.
     */
    const uint8_t *nulls;
    /*
     * VECTOR_NUMERIC: a byte for each position, 1 for an integer and 0 for a real. NULL: exactly
     * the whole numbers below VECTOR_EXACT_LIMIT are integers, as in a DECIMAL or NUMERIC column.
     */
    const uint8_t *is_int;
    const struct vector_dictionary *dictionary;
};

/* Whether the elements are 8-byte numbers. */
static inline bool vector_has_words(const struct vector *v)
{
    return v->type >= VECTOR_INT && v->type <= VECTOR_DECIMAL;
}

/* Whether the elements are integers that stand for text. */
static inline bool vector_is_coded_text(const struct vector *v)
{
    return v->type >= VECTOR_DATE && v->type <= VECTOR_DECIMAL;
}

static inline bool vector_has_ints(const struct vector *v)
{
    return v->type == VECTOR_INT || vector_is_coded_text(v);
}

/* Whether equal elements of two vectors of words stand for the same value. */
static inline bool vector_same_form(const struct vector *a, const struct vector *b)
{
    return a->type == b->type && a->scale == b->scale;
}

/* Whether the values compare in a collation (enum ordered_text) as their `ints` do. */
static inline bool vector_orders_as_ints(const struct vector *v, unsigned collation)
{
    if (v->type == VECTOR_DECIMAL) return collation == ORDERED_DECIMAL;
    if (v->type == VECTOR_INTERVAL) return collation == ORDERED_INTERVAL;
    if (v->type != VECTOR_DATE && v->type != VECTOR_TIMESTAMP) return v->type == VECTOR_INT;
    return collation <= ORDERED_RTRIM || collation == ORDERED_TIMESTAMP;
}

/* Room for the arrays of one vector of any type. */
struct vector_buffer {
    union {
        int64_t ints[VECTOR_ROWS];
        double reals[VECTOR_ROWS];
        uint32_t codes[VECTOR_ROWS];
        struct value values[VECTOR_ROWS];
    };
    uint8_t nulls[VECTOR_ROWS], is_int[VECTOR_ROWS];
};

struct selection {
    const uint16_t *rows; /* increasing positions */
    unsigned count;
};

/* 0, 1, 2 and so on: the rows of a selection of everything. */
extern const uint16_t sdb__vector_all[VECTOR_ROWS];

/* The position after the last selected one. */
static inline unsigned selection_end(struct selection s)
{
    return s.count ? s.rows[s.count - 1] + 1u : 0;
}

/* Whether the positions are 0 to count - 1. */
static inline bool selection_is_dense(struct selection s) { return selection_end(s) == s.count; }

/* Bounds of the values of a column in a range of rows: a zone map entry. */
struct vector_bounds {
    /*
     * No value other than NULL is outside these, by sdb__value_compare with the BINARY collation.
     * They need not be values of the column. VALUE_NULL: that bound is unknown.
     */
    struct value min, max;
    bool has_nulls, has_values; /* false only if it is certain */
    uint64_t distinct;          /* an estimate; 0: unknown */
    struct value decimal_min, decimal_max; /* by the DECIMAL collation; both or neither are known */
};

/* The bounds of rows that all have one value. */
static inline struct vector_bounds vector_bounds_of(struct value v)
{
    return (struct vector_bounds){v, v, v.type == VALUE_NULL, v.type != VALUE_NULL, 1, v, v};
}

/* A number, not 0, that no other call in this process returns. Any thread may call it. */
uint64_t sdb__vector_dictionary_id(void);

/* Whether a real in a VECTOR_NUMERIC without `is_int` stands for an integer. */
static inline bool vector_is_whole(double r)
{
    return r > -VECTOR_EXACT_LIMIT && r < VECTOR_EXACT_LIMIT && (double)(int64_t)r == r;
}

/* The value at a position. Coded text is written to `text`, which the result then points to. */
struct value sdb__vector_get(const struct vector *v, unsigned row, uint8_t text[VECTOR_TEXT_MAX]);

/*
 * Sets out[i] to the value at s.rows[i]. Coded text is written to `texts`; other text is not
 * copied. Fails only with SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__vector_to_values(const struct vector *v, struct selection s,
                                              struct arena *texts, struct value *out);

/*
 * Makes *out a vector of the values at the selected positions, with the fastest type that holds
 * them, other than coded text and dictionaries. It points into `buffer` or to `values`, which may
 * be buffer->values.
 */
void sdb__vector_from_values(const struct value *values, struct selection s,
                             struct vector_buffer *buffer, struct vector *out);

/* Whether the text is exactly a valid date YYYY-MM-DD. If so, sets *out_days. */
bool sdb__vector_date_parse(const uint8_t *text, size_t size, int64_t *out_days);
/* `days` is clamped to the range of VECTOR_DATE. */
void sdb__vector_date_format(int64_t days, uint8_t to[VECTOR_DATE_SIZE]);

/* ---- coded text: `type` is one from VECTOR_DATE to VECTOR_DECIMAL ------------------------- */

extern const int64_t sdb__powers_of_ten[VECTOR_SCALE_MAX + 1];

/* Writes the text of an element, and returns its size. A time is clamped to its type's range. */
size_t sdb__vector_format(enum vector_type type, unsigned scale, int64_t n,
                          uint8_t to[VECTOR_TEXT_MAX]);
/* The scales at which some element has exactly this text, as a set of bits. If any, sets *out. */
uint32_t sdb__vector_forms(enum vector_type type, const uint8_t *text, size_t size, int64_t *out);
/* The same for one scale. */
bool sdb__vector_parse(enum vector_type type, unsigned scale, const uint8_t *text, size_t size,
                       int64_t *out);
/*
 * Converts tagged values or dictionary codes to `type`. False, with nothing changed: `v` has
 * neither, or the selected values have no common form. `v` may point into `buffer` and be `out`.
 */
bool sdb__vector_pack(const struct vector *v, struct selection s, enum vector_type type,
                      struct vector_buffer *buffer, struct vector *out);

#endif
