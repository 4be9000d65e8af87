/* SPDX-License-Identifier: Apache-2.0 */
/* param_literal.c: see param_literal.h. */
#include "sql-lite-frontend/types/param_literal.h"

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/type_standard.h"
#include "sql-lite-frontend/types/typed_value.h"

/* Sets of values. Text counts as what it spells. */
enum {
    CLASS_INTEGER = 1 << 0,
    CLASS_REAL = 1 << 1,
    CLASS_BLOB = 1 << 2,
    CLASS_NUMERAL = 1 << 3,
    CLASS_DATE = 1 << 4,          /* in the stored form */
    CLASS_TIMESTAMP = 1 << 5,     /* in the stored form */
    CLASS_OTHER_INSTANT = 1 << 6, /* a timestamp in another form, such as 2024-01-31T10:00Z */
    CLASS_OFFSET_INSTANT = 1 << 7, /* one that is not written in UTC */
    CLASS_TIME = 1 << 8,
    CLASS_INTERVAL = 1 << 9,
    CLASS_UUID = 1 << 10,
    CLASS_OTHER_TEXT = 1 << 11,
    CLASS_NUMBERS = CLASS_INTEGER | CLASS_REAL,
    CLASS_STORED_TIMES = CLASS_DATE | CLASS_TIMESTAMP,
    CLASS_ALL = (CLASS_OTHER_TEXT << 1) - 1,
    CLASS_TEXTS = CLASS_ALL & ~(CLASS_NUMBERS | CLASS_BLOB)
};

enum meeting {
    COMPARED,
    LISTED,  /* in IN, BETWEEN or the tests of a CASE */
    CHOSEN,  /* the result has the common type */
    RETURNED /* by nullif(), whose result has the type of one operand */
};

static unsigned class_of_text(const struct value *v)
{
    const bool is_stored = sdb__text_sorts_like_time(v);
    struct datetime written;

    switch (sdb__spelled_type(v)) {
    case STRICT_INTEGER:
    case STRICT_DECIMAL:
    case STRICT_REAL: return CLASS_NUMERAL;
    case STRICT_DATE: return is_stored ? CLASS_DATE : CLASS_OTHER_TEXT;
    case STRICT_TIMESTAMP:
        if (is_stored) return CLASS_TIMESTAMP;
        return sdb__time_literal_has_offset(v, &written) ? CLASS_OFFSET_INSTANT
                                                         : CLASS_OTHER_INSTANT;
    case STRICT_TIME: return CLASS_TIME;
    case STRICT_INTERVAL: return CLASS_INTERVAL;
    case STRICT_UUID: return CLASS_UUID;
    default: return CLASS_OTHER_TEXT;
    }
}

/* NULL is in no class, and so is usual beside every type. */
static unsigned class_of(const struct value *v)
{
    switch (v->type) {
    case VALUE_INT: return CLASS_INTEGER;
    case VALUE_REAL: return CLASS_REAL;
    case VALUE_BLOB: return CLASS_BLOB;
    case VALUE_TEXT: return class_of_text(v);
    default: return 0;
    }
}

bool sdb__param_fits_plan(const struct param_type *param)
{
    const struct value *v = param->value, *literal = &param->literal;

    if (literal->type != VALUE_NULL)
        return v->type == literal->type && sdb__value_compare(v, literal, ORDERED_BYTES) == 0;
    return !(class_of(v) & param->unusual_classes);
}

static unsigned usual_beside_time(struct strict type, enum meeting how, bool is_standard)
{
    const unsigned in_utc = CLASS_STORED_TIMES | CLASS_OTHER_INSTANT;

    if (type.hint) return CLASS_STORED_TIMES | CLASS_NUMBERS;
    if (!is_standard || type.type == STRICT_TIMESTAMPTZ || type.flags & TIME_OF_SERIES)
        return how == CHOSEN ? in_utc : in_utc | CLASS_OFFSET_INSTANT;
    return type.type == STRICT_DATE ? CLASS_DATE : in_utc; /* see written_time.h */
}

/* The classes of the values that a parameter can stand for beside `other`. */
static unsigned usual_beside(const struct expr *other, enum meeting how, bool is_standard)
{
    const struct strict type = other->strict;

    if (sdb__expr_is_decimal_literal(other) && how >= CHOSEN) return CLASS_ALL & ~CLASS_NUMERAL;
    if (!expr_is_typed(other) || strict_is_nested(type)) return CLASS_ALL;
    if (how == RETURNED) return 0;
    if (type.hint || strict_is_datetime(type)) return usual_beside_time(type, how, is_standard);
    switch (type.type) {
    case STRICT_BOOLEAN: return CLASS_INTEGER;
    case STRICT_DECIMAL: return how == CHOSEN ? CLASS_INTEGER : CLASS_NUMBERS | CLASS_NUMERAL;
    case STRICT_TIME: return CLASS_TIME;
    case STRICT_INTERVAL: return CLASS_TIME | CLASS_INTERVAL;
    case STRICT_UUID: return how == CHOSEN ? CLASS_UUID : CLASS_UUID | CLASS_BLOB;
    default:
        assert(type.type == STRICT_JSON);
        return (CLASS_TEXTS & ~CLASS_NUMERAL) | (how == COMPARED ? CLASS_NUMBERS : 0);
    }
}

/* Beside a decimal, a real counts as it is printed. */
static void replace_by_literal(struct parse *p, struct expr *x, struct param_type *param,
                               bool is_beside_decimal)
{
    struct value v = *param->value;
    char *spelling = NULL;

    if (value_is_bytes(&v)) {
        v.data = (const uint8_t *)sdb__string_keep(p->arena, (const char *)v.data, v.size);
        if (!v.data) p->status = SDB_NOMEM;
    } else if (v.type == VALUE_REAL && is_beside_decimal) {
        spelling = sdb__parse_array(p, NUMERAL_MOST + 1, 1);
        if (spelling) spelling[sdb__numeral_write(spelling, v.r)] = '\0';
    }
    if (p->status != SDB_OK) return;
    param->literal = v;
    *x = (struct expr){.kind = EXPR_VALUE, .value = v, .spelling = spelling, .at = x->at,
                       .is_standard = x->is_standard};
}

static void meet(struct parse *p, struct expr **const *slots, size_t count, enum meeting how)
{
    unsigned usual = CLASS_ALL;
    bool has_decimal = false;

    for (size_t i = 0; i < count; i++) {
        usual &= usual_beside(*slots[i], how, p->is_standard);
        has_decimal |= (*slots[i])->strict.type == STRICT_DECIMAL;
    }
    for (size_t i = 0; i < count && usual != CLASS_ALL; i++) {
        struct param_type *param = sdb__param_without_type(p, *slots[i]);

        if (!param) continue;
        param->unusual_classes |= (uint16_t)(CLASS_ALL & ~usual);
        if (class_of(param->value) & ~usual) replace_by_literal(p, *slots[i], param, has_decimal);
    }
}

void sdb__param_literal_column(struct parse *p, struct expr **const *slots, size_t count)
{
    if (p->param_types && p->status == SDB_OK) meet(p, slots, count, CHOSEN);
}

/* The left side of an IN or ANY, and the results of its subquery. */
static void meet_searched(struct parse *p, struct expr **left, struct select *select,
                          unsigned column)
{
    size_t count = 0;
    struct expr ***results =
        column < select->column_count ? sdb__column_slots(p, select, column, &count) : NULL;

    for (size_t i = 0; i < count; i++) meet(p, (struct expr **[]){left, results[i]}, 2, LISTED);
}

void sdb__param_literal_operands(struct parse *p, struct expr *x)
{
    struct expr ***slots;
    unsigned column = 0;
    size_t count;

    if (!p->param_types || p->status != SDB_OK) return;
    if (x->kind == EXPR_IN && x->select && x->left->kind == EXPR_ROW) {
        for (struct item *i = x->left->list.first; i; i = i->next)
            meet_searched(p, &i->expr, x->select, column++);
    } else if (x->kind == EXPR_IN && x->select) {
        meet_searched(p, &x->left, x->select, 0);
    }
    slots = sdb__compared_slots(p, x, &count);
    meet(p, slots, count, x->kind == EXPR_BINARY ? COMPARED : LISTED);
    slots = sdb__chosen_slots(p, x, &count);
    meet(p, slots, count, sdb__expr_calls(x, " nullif ") ? RETURNED : CHOSEN);
}
