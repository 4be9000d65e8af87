/* SPDX-License-Identifier: Apache-2.0 */
/* type_relation.c: see type_relation.h. */
#include "sql-lite-frontend/types/type_relation.h"

enum type_family {
    FAMILY_UNKNOWN, FAMILY_TEXT, FAMILY_NUMBER, FAMILY_DATETIME, FAMILY_TIME, FAMILY_INTERVAL,
    FAMILY_UUID, FAMILY_BLOB, FAMILY_NESTED
};

/* Within a family, a type converts to any of a higher rank. */
static const struct type_place {
    uint8_t family, rank;
} type_places[] = {
    [STRICT_NONE] = {FAMILY_UNKNOWN, 0},        [STRICT_ANY] = {FAMILY_UNKNOWN, 0},
    [STRICT_JSON] = {FAMILY_TEXT, 0},           [STRICT_TEXT] = {FAMILY_TEXT, 1},
    [STRICT_BOOLEAN] = {FAMILY_NUMBER, 0},      [STRICT_INT] = {FAMILY_NUMBER, 1},
    [STRICT_INTEGER] = {FAMILY_NUMBER, 2},      [STRICT_DECIMAL] = {FAMILY_NUMBER, 3},
    [STRICT_REAL] = {FAMILY_NUMBER, 4},         [STRICT_DATE] = {FAMILY_DATETIME, 0},
    [STRICT_TIMESTAMP] = {FAMILY_DATETIME, 1},  [STRICT_TIMESTAMPTZ] = {FAMILY_DATETIME, 2},
    [STRICT_TIME] = {FAMILY_TIME, 0},           [STRICT_INTERVAL] = {FAMILY_INTERVAL, 0},
    [STRICT_UUID] = {FAMILY_UUID, 0},           [STRICT_BLOB] = {FAMILY_BLOB, 0},
    [STRICT_LIST] = {FAMILY_NESTED, 0},         [STRICT_STRUCT] = {FAMILY_NESTED, 0}};

/* A result stays within the 38 digits of Arrow and Parquet if its operands do. */
struct strict sdb__decimal_result_type(struct strict a, struct strict b, int precision, int places)
{
    const int portable = STRICT_PRECISION_PORTABLE;

    if (!a.precision || !b.precision) return strict_of(STRICT_DECIMAL);
    if (precision > portable && a.precision <= portable && b.precision <= portable &&
        places < portable)
        precision = portable;
    return strict_decimal((unsigned)precision, (unsigned)places);
}

struct strict sdb__decimal_type_union(struct strict a, struct strict b, unsigned carry)
{
    const int places = a.places > b.places ? a.places : b.places;
    const int whole_a = a.precision - a.places, whole_b = b.precision - b.places;

    return sdb__decimal_result_type(
        a, b, (whole_a > whole_b ? whole_a : whole_b) + places + (int)carry, places);
}

struct strict sdb__decimal_type_for(struct strict number)
{
    enum { DIGITS_OF_INT64 = 19 };

    if (number.type == STRICT_DECIMAL) return number;
    return strict_decimal(strict_is_integer(number) ? DIGITS_OF_INT64 : 0, 0);
}

static struct strict wider_type(struct strict a, struct strict b)
{
    const struct strict wider = type_places[a.type].rank >= type_places[b.type].rank ? a : b;

    if (wider.type == STRICT_DECIMAL)
        return sdb__decimal_type_union(sdb__decimal_type_for(a), sdb__decimal_type_for(b), 0);
    /* The `places` of a blob is the format of its vectors. */
    return (struct strict){.type = wider.type, .places = a.places == b.places ? a.places : 0};
}

static enum type_family family_of(struct strict type)
{
    return type.flags & TYPE_UNCERTAIN ? FAMILY_UNKNOWN
                                       : (enum type_family)type_places[type.type].family;
}

enum type_relation sdb__type_relate(struct strict a, struct strict b, struct strict *out)
{
    const enum type_family first = family_of(a), second = family_of(b);
    struct strict ignored;

    if (!out) out = &ignored;
    if (first > second) return sdb__type_relate(b, a, out);
    if (second == FAMILY_NESTED) { /* type_nested.h has cast those that differ */
        *out = a.nested == b.nested ? b : strict_of(STRICT_NONE);
        return out->type ? TYPES_COMMON : TYPES_UNRELATED;
    }
    if (first == second && first != FAMILY_UNKNOWN) {
        *out = wider_type(a, b);
        return TYPES_COMMON;
    }
    if (first == FAMILY_UUID && second == FAMILY_BLOB) { /* of 16 bytes */
        *out = strict_of(STRICT_UUID);
        return TYPES_BY_VALUE;
    }
    *out = strict_of(first <= FAMILY_TEXT ? b.type : STRICT_NONE);
    return first <= FAMILY_TEXT ? TYPES_BY_VALUE : TYPES_UNRELATED;
}
