/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value.h: what stands in a column: nothing, an integer, a real number, text or bytes.
 *
 * Every value says of itself what it is; a column only says what it would rather have (affinity).
 * Text is UTF-8, taken as it is. What text and bytes point to is borrowed: who hands values on says
 * until when.
 */
#ifndef SDB_SQL_VALUE_H
#define SDB_SQL_VALUE_H

#include <assert.h>
#include <stdbool.h>
#include <sdb/kv.h>

#include "engine/base/mem.h"
#include "engine/base/ordered.h"

enum value_type { VALUE_NULL, VALUE_INT, VALUE_REAL, VALUE_TEXT, VALUE_BLOB };

enum {
    SUBTYPE_JSON = 1,
    SUBTYPE_POINTER, /* of a NULL whose `data` is an sdb_pointer */
    SUBTYPE_USER     /* `spare` is the number that a user-defined function chose */
};

struct value {
    union {
        int64_t i;
        double r;
        const uint8_t *data;
    };
    uint32_t size; /* of text and bytes */
    uint8_t type;
    uint8_t subtype; /* SUBTYPE_..., or 0 */
    uint16_t spare;
};
static_assert(sizeof(struct value) == 16, "columns are arrays of these");

/* What a column turns values into, if nothing is lost. In the order in which they win. */
enum affinity {
    AFFINITY_NONE,   /* of an expression: it does not care, and neither does who compares */
    AFFINITY_BLOB,   /* the same of a column */
    AFFINITY_TEXT,
    AFFINITY_NUMERIC,
    AFFINITY_INTEGER,
    AFFINITY_REAL
};

static inline struct value value_null(void)
{
    return (struct value){.type = VALUE_NULL};
}

static inline struct value value_int(int64_t i)
{
    return (struct value){.i = i, .type = VALUE_INT};
}

/* NaN is nothing. */
static inline struct value value_real(double r)
{
    return r == r ? (struct value){.r = r, .type = VALUE_REAL} : value_null();
}

static inline struct value value_text(const void *data, size_t size)
{
    return (struct value){.data = data, .size = (uint32_t)size, .type = VALUE_TEXT};
}

static inline struct value value_blob(const void *data, size_t size)
{
    return (struct value){.data = data, .size = (uint32_t)size, .type = VALUE_BLOB};
}

static inline bool value_is_number(const struct value *v)
{
    return v->type == VALUE_INT || v->type == VALUE_REAL;
}

static inline bool value_is_bytes(const struct value *v) { return v->type >= VALUE_TEXT; }

/* The subtype as SQL and user-defined functions see it. */
static inline unsigned value_subtype(const struct value *v)
{
    if (v->subtype == SUBTYPE_JSON) return v->type == VALUE_TEXT ? 'J' : 0;
    return v->subtype == SUBTYPE_POINTER ? 'p' : v->subtype == SUBTYPE_USER ? v->spare : 0;
}

/* How much of a text is a number. */
enum numeral { NUMERAL_NONE, NUMERAL_PART, NUMERAL_WHOLE };

/*
 * Reads the number with which a text begins, behind blanks: an integer if it is written as one and
 * fits, otherwise a real number; 0 if there is none. WHOLE: nothing but blanks follows.
 */
enum numeral sdb__numeral_read(const void *text, size_t size, struct value *out);
/* Writes a real as SQLite does (real_text.h), and a NUL. Returns the size of the text. */
enum { NUMERAL_MOST = 32 };
size_t sdb__numeral_write(char to[NUMERAL_MOST], double r);

/* As arithmetic takes it: a number, or nothing. Text that is none: as far as it is one, else 0. */
struct value sdb__value_number(const struct value *v);
/* As a whole number, cut off, within int64; 0 for nothing. */
int64_t sdb__value_integer(const struct value *v);
double sdb__value_double(const struct value *v);
/* 1, 0, or -1: nothing. */
int sdb__value_truth(const struct value *v);

/* A copy of a text with a NUL behind it; NULL: there is no memory. */
char *sdb__string_keep(struct arena *arena, const void *text, size_t size);
/* As text, of memory from the arena if need be; nothing stays. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__value_to_text(struct arena *arena, const struct value *v,
                                           struct value *out);
/* The same for programs: {NULL, 0} if it is nothing, or there is no memory. */
sdb_slice sdb__value_slice(struct arena *arena, const struct value *v);
SDB_MUST_USE sdb_status sdb__value_turn(struct arena *arena, enum affinity affinity,
                                        struct value *v);
/* Turns *v into what an affinity would have, if it can be: most are that already. SDB_NOMEM. */
SDB_MUST_USE static inline sdb_status sdb__value_apply(struct arena *arena, enum affinity affinity,
                                                       struct value *v)
{
    if (affinity == AFFINITY_TEXT   ? v->type == VALUE_TEXT
        : affinity == AFFINITY_REAL ? v->type == VALUE_REAL && v->r != 0 /* which may have a sign */
                                    : v->type == VALUE_INT)
        return SDB_OK;
    return sdb__value_turn(arena, affinity, v);
}
/* CAST: turns it in any case. */
SDB_MUST_USE sdb_status sdb__value_cast(struct arena *arena, enum affinity affinity,
                                        struct value *v);

/* Below 0, 0, above 0: nothing < numbers < text < bytes. */
int sdb__value_compare(const struct value *a, const struct value *b, enum ordered_text how);
/* Appends it as a part of a key that memcmp orders likewise. */
SDB_MUST_USE sdb_status sdb__value_ordered(const sdb_allocator *a, struct buffer *to,
                                           const struct value *v, enum ordered_text how);
/* Copies what text and bytes point to into the arena. */
SDB_MUST_USE sdb_status sdb__value_keep(struct arena *arena, struct value *v);

#endif
