/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value.c: values turned into each other, and compared, as SQLite's documentation of datatypes has
 * it (sqlite.org/datatype3.html, sections 3 and 4).
 */
#include "engine/value/value.h"

#include <math.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/decimal.h"
#include "engine/base/status.h"
#include "engine/value/digits.h"

/* The integer that a real number is, if it is one: values at the ends of the range are left. */
static bool is_whole(double r, int64_t *out)
{
    if (!(r > -0x1p63 && r < 0x1p63)) return false;
    *out = (int64_t)r;
    return (double)*out == r;
}

struct value sdb__value_number(const struct value *v)
{
    struct value number = *v;

    if (value_is_bytes(v)) (void)sdb__numeral_read(v->data, v->size, &number);
    return number;
}

/* The integer with which a text begins. */
static int64_t read_integer(const uint8_t *text, size_t size)
{
    uint64_t sum = 0, most = INT64_MAX;
    bool negative = false;
    size_t i = 0;

    while (i < size && (text[i] == ' ' || (text[i] >= '\t' && text[i] <= '\r'))) i++;
    if (i < size && (text[i] == '-' || text[i] == '+')) negative = text[i++] == '-';
    most += negative;
    for (; i < size && text[i] >= '0' && text[i] <= '9'; i++) {
        uint64_t digit = (uint64_t)(text[i] - '0');

        if (sum > (most - digit) / 10) {
            sum = most;
            break;
        }
        sum = sum * 10 + digit;
    }
    return negative ? (int64_t)(0 - sum) : (int64_t)sum;
}

static int64_t cut_off(double r)
{
    if (r <= -0x1p63) return INT64_MIN;
    return r >= 0x1p63 ? INT64_MAX : (int64_t)r;
}

int64_t sdb__value_integer(const struct value *v)
{
    if (v->type == VALUE_INT) return v->i;
    if (v->type == VALUE_REAL) return cut_off(v->r);
    return v->type == VALUE_NULL ? 0 : read_integer(v->data, v->size);
}

double sdb__value_double(const struct value *v)
{
    struct value number = sdb__value_number(v);

    if (number.type == VALUE_INT) return (double)number.i;
    return number.type == VALUE_REAL ? number.r : 0;
}

int sdb__value_truth(const struct value *v)
{
    if (v->type == VALUE_NULL) return -1;
    return v->type == VALUE_INT ? v->i != 0 : sdb__value_double(v) != 0;
}

sdb_status sdb__value_to_text(struct arena *arena, const struct value *v, struct value *out)
{
    char room[NUMERAL_MOST], *text = room;
    size_t size;
    void *data;

    if (!value_is_number(v)) {
        *out = *v;
        if (v->type == VALUE_BLOB) out->type = VALUE_TEXT;
        return SDB_OK;
    }
    if (v->type == VALUE_INT) text = ascii_format_integer(v->i, room + sizeof room);
    size = v->type == VALUE_INT ? (size_t)(room + sizeof room - text)
                                : sdb__numeral_write(room, v->r);
    data = sdb__arena_alloc(arena, size);
    if (!data) return SDB_NOMEM;
    *out = value_text(memcpy(data, text, size), size);
    return SDB_OK;
}

sdb_slice sdb__value_slice(struct arena *arena, const struct value *v)
{
    struct value text;

    if (value_is_bytes(v)) return (sdb_slice){v->data, v->size};
    if (v->type == VALUE_NULL || sdb__value_to_text(arena, v, &text) != SDB_OK)
        return (sdb_slice){NULL, 0};
    return (sdb_slice){text.data, text.size};
}

/* A number, as a column that wants integers has it. */
static void prefer_integer(struct value *v)
{
    int64_t i;

    if (v->type == VALUE_REAL && is_whole(v->r, &i)) *v = value_int(i);
}

sdb_status sdb__value_turn(struct arena *arena, enum affinity affinity, struct value *v)
{
    struct value number;

    if (v->type == VALUE_NULL || v->type == VALUE_BLOB || affinity <= AFFINITY_BLOB) return SDB_OK;
    if (affinity == AFFINITY_TEXT)
        return v->type == VALUE_TEXT ? SDB_OK : sdb__value_to_text(arena, v, v);
    if (v->type == VALUE_TEXT) {
        if (sdb__numeral_read(v->data, v->size, &number) != NUMERAL_WHOLE) return SDB_OK;
        *v = number;
    }
    if (affinity != AFFINITY_REAL)
        prefer_integer(v);
    else if (v->type == VALUE_INT)
        *v = value_real((double)v->i);
    else if (v->r == 0)
        v->r = 0; /* without a sign, as SQLite stores it */
    return SDB_OK;
}

sdb_status sdb__value_cast(struct arena *arena, enum affinity affinity, struct value *v)
{
    bool was_number = value_is_number(v);

    if (v->type == VALUE_NULL) return SDB_OK;
    switch (affinity) {
    case AFFINITY_TEXT: return sdb__value_to_text(arena, v, v);
    case AFFINITY_INTEGER: *v = value_int(sdb__value_integer(v)); break;
    case AFFINITY_REAL: *v = value_real(sdb__value_double(v)); break;
    case AFFINITY_NUMERIC:
        *v = sdb__value_number(v);
        /* As in SQLite, a real stays one from 2^51 on, where it may have been rounded. */
        if (!was_number && v->type == VALUE_REAL && v->r >= -0x1p51 && v->r < 0x1p51)
            prefer_integer(v);
        break;
    default:
        TRY(sdb__value_to_text(arena, v, v));
        v->type = VALUE_BLOB;
        v->subtype = 0;
    }
    return SDB_OK;
}

/* An integer beside a real number, exactly: not every integer is a double. */
static int compare_mixed(int64_t i, double r)
{
    int64_t whole;

    if (r < -0x1p63) return 1;
    if (r >= 0x1p63) return -1;
    whole = (int64_t)r;
    if (i != whole) return i < whole ? -1 : 1;
    return ((double)i > r) - ((double)i < r);
}

static int compare_nocase(const struct value *a, const struct value *b)
{
    size_t common = a->size < b->size ? a->size : b->size;

    for (size_t i = 0; i < common; i++) {
        int x = a->data[i], y = b->data[i];

        if (x >= 'A' && x <= 'Z') x += 'a' - 'A';
        if (y >= 'A' && y <= 'Z') y += 'a' - 'A';
        if (x != y) return x - y;
        if (!x) break; /* as in SQLite, only the sizes count after a NUL */
    }
    return (a->size > b->size) - (a->size < b->size);
}

static size_t trimmed(const struct value *v)
{
    size_t size = v->size;

    while (size && v->data[size - 1] == ' ') size--;
    return size;
}

/* Which comes first: numbers are one kind. */
static int rank_of(const struct value *v)
{
    static const uint8_t ranks[] = {0, 1, 1, 2, 3};

    return ranks[v->type];
}

/* Texts that are no decimals come first, by their bytes. */
static int compare_decimal(const struct value *a, const struct value *b)
{
    struct decimal x, y;
    bool is_x = sdb__decimal_read(a->data, a->size, &x);
    bool is_y = sdb__decimal_read(b->data, b->size, &y);

    if (is_x && is_y) return sdb__decimal_compare(&x, &y);
    return is_x || is_y ? is_x - is_y : compare_bytes(a->data, a->size, b->data, b->size);
}

static __attribute__((noinline)) int compare_interval(const struct value *a, const struct value *b)
{
    uint8_t x[ORDERED_INTERVAL_SIZE], y[ORDERED_INTERVAL_SIZE];

    sdb__ordered_interval(a->data, a->size, x);
    sdb__ordered_interval(b->data, b->size, y);
    return memcmp(x, y, sizeof x);
}

int sdb__value_compare(const struct value *a, const struct value *b, enum ordered_text how)
{
    int rank = rank_of(a) - rank_of(b);

    if (rank || a->type == VALUE_NULL) return rank;
    if (value_is_number(a)) {
        if (a->type == VALUE_INT && b->type == VALUE_INT) return (a->i > b->i) - (a->i < b->i);
        if (a->type == VALUE_INT) return compare_mixed(a->i, b->r);
        if (b->type == VALUE_INT) return -compare_mixed(b->i, a->r);
        return (a->r > b->r) - (a->r < b->r);
    }
    if (a->type == VALUE_TEXT && how == ORDERED_NOCASE) return compare_nocase(a, b);
    if (a->type == VALUE_TEXT && how >= ORDERED_DECIMAL && how <= ORDERED_INTERVAL)
        return how == ORDERED_DECIMAL ? compare_decimal(a, b) : compare_interval(a, b);
    if (a->type == VALUE_TEXT && how == ORDERED_TIMESTAMP)
        return compare_bytes(a->data, ordered_timestamp_size(a->data, a->size), b->data,
                             ordered_timestamp_size(b->data, b->size));
    if (a->type == VALUE_TEXT && how == ORDERED_NESTED)
        return sdb__ordered_nested_compare(a->data, a->size, b->data, b->size);
    if (a->type == VALUE_TEXT && how == ORDERED_RTRIM)
        return compare_bytes(a->data, trimmed(a), b->data, trimmed(b));
    return compare_bytes(a->data, a->size, b->data, b->size);
}

sdb_status sdb__value_ordered(const sdb_allocator *a, struct buffer *to, const struct value *v,
                              enum ordered_text how)
{
    switch (v->type) {
    case VALUE_NULL: return sdb__ordered_nothing(a, to);
    case VALUE_INT: return sdb__ordered_int(a, to, v->i);
    case VALUE_REAL: return sdb__ordered_real(a, to, v->r);
    case VALUE_TEXT: return sdb__ordered_text(a, to, v->data, v->size, how);
    default: return sdb__ordered_bytes(a, to, v->data, v->size);
    }
}

char *sdb__string_keep(struct arena *arena, const void *text, size_t size)
{
    char *copy = sdb__arena_alloc(arena, size + 1);

    if (!copy) return NULL;
    if (size) memcpy(copy, text, size);
    copy[size] = '\0';
    return copy;
}

sdb_status sdb__value_keep(struct arena *arena, struct value *v)
{
    void *data;

    if (!value_is_bytes(v) || !v->size) return SDB_OK;
    data = sdb__arena_alloc(arena, v->size);
    if (!data) return SDB_NOMEM;
    v->data = memcpy(data, v->data, v->size);
    return SDB_OK;
}
