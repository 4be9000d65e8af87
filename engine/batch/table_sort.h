/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_sort.h: sorts the rows of a table as ORDER BY does, by normalized keys.
 *
 * Each value becomes an unsigned number with the same order: numbers and times by their bits, and
 * all others by their rank among the column's dictionary entries. A key is those numbers in a row,
 * each with only as many bits as its column's range needs.
 */
#ifndef SDB_ENGINE_BATCH_TABLE_SORT_H
#define SDB_ENGINE_BATCH_TABLE_SORT_H

#include "engine/batch/radix_sort.h"
#include "engine/batch/row_buffer.h"

struct sort_term {
    unsigned column;
    uint8_t collation; /* enum ordered_text */
    bool descending, nulls_last;
};

/* Below 0, 0 or above 0, as `a` comes before, with or after `b`. */
static inline int sort_term_compare(const struct sort_term *term, const struct value *a,
                                    const struct value *b)
{
    const int a_is_null = a->type == VALUE_NULL, b_is_null = b->type == VALUE_NULL;
    int order;

    if (a_is_null || b_is_null)
        return term->nulls_last ? a_is_null - b_is_null : b_is_null - a_is_null;
    order = sdb__value_compare(a, b, (enum ordered_text)term->collation);
    return term->descending ? (order < 0) - (order > 0) : (order > 0) - (order < 0);
}

/* The numbers that order the values of a column. */
struct ordinals {
    const struct vector *vector;
    uint32_t *ranks; /* by dictionary code, or else by row; 0 is NULL. NULL: the words are used */
    bool is_real;
    double scale;    /* not 0: the reals are integers divided by this, which are used instead */
};

SDB_MUST_USE sdb_status sdb__ordinals_make(const struct row_table *table, unsigned column,
                                           unsigned collation, sdb_workers *threads,
                                           struct ordinals *out);

static inline uint64_t ordinal_of_word(const void *word, bool is_real)
{
    const uint64_t sign = UINT64_C(1) << 63;
    uint64_t bits;

    memcpy(&bits, word, sizeof bits);
    if (!is_real) return bits ^ sign;
    return bits & sign ? sign - (bits ^ sign) : bits ^ sign; /* both zeros give `sign` */
}

/* The integer nearest to the product, which must fit. */
static inline int64_t scale_real(double real, double scale)
{
    return (int64_t)(real * scale + (real < 0 ? -0.5 : 0.5));
}

/* That of a NULL may be anything. With a scale, the row must not be NULL. */
static inline uint64_t ordinal_at(const struct ordinals *o, uint32_t row)
{
    if (o->scale != 0)
        return (uint64_t)scale_real(o->vector->reals[row], o->scale) ^ UINT64_C(1) << 63;
    if (!o->ranks) return ordinal_of_word(&o->vector->ints[row], o->is_real);
    return o->ranks[o->vector->type == VECTOR_DICTIONARY ? o->vector->codes[row] : row];
}

static inline bool ordinal_is_null(const struct ordinals *o, uint32_t row)
{
    return o->ranks ? !ordinal_at(o, row) : o->vector->nulls && o->vector->nulls[row];
}

struct sort_order {
    const struct sort_term *terms;
    unsigned count;
    unsigned partition_count, peer_count; /* the leading terms that decide each kind of break */
};

/* As sdb__radix_sort. Rows that tie stay in the table's order. */
SDB_MUST_USE sdb_status sdb__table_sort(const struct row_table *table,
                                        const struct sort_order *order, sdb_workers *threads,
                                        uint8_t *breaks, uint32_t **out_rows);

#endif
