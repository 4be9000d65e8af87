/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_keys.h: 64-bit keys for the values of a vector, for joins and grouping.
 *
 * Values that compare equal get the same key, whatever vector type holds them. An integer or a
 * whole real is its own key, a date's key is its day number, a timestamp's its microseconds, and
 * anything else is hashed. Equal keys prove equal values only between two vectors of the same
 * class, other than KEYS_HASHED.
 */
#ifndef SDB_ENGINE_BATCH_VECTOR_KEYS_H
#define SDB_ENGINE_BATCH_VECTOR_KEYS_H

#include "engine/batch/vector.h"

enum key_class { KEYS_HASHED, KEYS_INT, KEYS_DATE, KEYS_TIMESTAMP /* plus the form */ };

/* How values are compared. */
struct key_rule {
    uint8_t affinity;  /* enum affinity, applied first */
    uint8_t collation; /* enum ordered_text */
    bool matches_null; /* as IS does: NULL has a key too */
};

/* Converts a value as a comparison with that affinity does. Fails only with SDB_NOMEM. */
SDB_MUST_USE static inline sdb_status convert_for_comparison(struct arena *texts, uint8_t affinity,
                                                             struct value *v)
{
    if (affinity == AFFINITY_TEXT) return sdb__value_apply(texts, AFFINITY_TEXT, v);
    if (affinity < AFFINITY_NUMERIC || v->type != VALUE_TEXT) return SDB_OK;
    return sdb__value_apply(texts, AFFINITY_NUMERIC, v);
}

/* The keys of one batch. Zero-initialize it, and set the allocator of `texts`. */
struct vector_keys {
    const int64_t *keys;        /* by position; it may point into the vector */
    struct selection selection; /* the positions that have a key */
    uint8_t key_class;          /* enum key_class */
    struct arena texts;
    struct buffer collated;
    int64_t own_keys[VECTOR_ROWS];
    uint16_t own_rows[VECTOR_ROWS];
};

/* `s` may be out->selection. Fails only with SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__vector_keys(const struct vector *v, struct selection s,
                                         struct key_rule rule, struct vector_keys *out);

/* The key of a text in the BINARY collation, or of a blob. */
int64_t sdb__bytes_key(const uint8_t *data, size_t size);

/* The value at a position of a vector of tagged values or dictionary codes. */
static inline const struct value *vector_tagged_at(const struct vector *v, unsigned row)
{
    static const struct value null = {.type = VALUE_NULL};

    if (v->type != VECTOR_MIXED && v->nulls && v->nulls[row]) return &null;
    return v->type == VECTOR_DICTIONARY ? &v->dictionary->entries[v->codes[row]] : &v->values[row];
}

static inline bool vector_is_tagged(const struct vector *v)
{
    return v->type == VECTOR_MIXED || v->type >= VECTOR_DICTIONARY;
}

/* The positions of `s` that are not NULL. They are written to `room`, which may be s.rows. */
struct selection sdb__vector_drop_nulls(const struct vector *v, struct selection s, uint16_t *room);

#endif
