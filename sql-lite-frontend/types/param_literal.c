/* SPDX-License-Identifier: Apache-2.0 */
/* param_literal.c: see param_literal.h. */
#include "sql-lite-frontend/types/param_literal.h"

#include "engine/base/ascii.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/type_standard.h"
#include "sql-lite-frontend/types/typed_value.h"
#include "sql-lite-frontend/types/written_time.h"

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
    CLASS_NULL = 1 << 12,
    CLASS_NUMBERS = CLASS_INTEGER | CLASS_REAL,
    CLASS_STORED_TIMES = CLASS_DATE | CLASS_TIMESTAMP,
    CLASS_INSTANTS = CLASS_STORED_TIMES | CLASS_OTHER_INSTANT | CLASS_OFFSET_INSTANT,
    CLASS_ALL = CLASS_NULL - 1, /* without NULL, which is usual beside every type */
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

static unsigned class_of(const struct value *v)
{
    switch (v->type) {
    case VALUE_INT: return CLASS_INTEGER;
    case VALUE_REAL: return CLASS_REAL;
    case VALUE_BLOB: return CLASS_BLOB;
    case VALUE_TEXT: return class_of_text(v);
    default: return CLASS_NULL;
    }
}

/* Whether `type` holds a real or a numeral, and is also its common type with the literal. */
static bool decimal_holds(struct strict type, const struct value *v)
{
    char printed[NUMERAL_MOST];
    const bool is_real = v->type == VALUE_REAL;
    const char *text = is_real ? printed : (const char *)v->data;
    const size_t size = is_real ? sdb__numeral_write(printed, v->r) : v->size;
    const char *point = memchr(text, '.', size);
    const size_t places = point ? (size_t)(text + size - point - 1) : 0;

    if (size > REAL_EXACT_DIGITS) return false;
    for (size_t i = *text == '-'; i < size; i++)
        if (!ascii_is_digit(text[i]) && text + i != point) return false;
    /* The precision of a text literal also counts its sign and its point. */
    return places <= type.places && size - places + type.places < type.precision;
}

struct param_match {
    const struct param_match *next;
    const struct param_type *other;
    bool was_equal;
};

static bool have_one_binding(const struct param_type *a, const struct param_type *b)
{
    return a->bound.type == b->bound.type && a->bound.places == b->bound.places &&
           a->bound.nested.nested == b->bound.nested.nested && a->value->type == b->value->type &&
           sdb__value_compare(a->value, b->value, ORDERED_BYTES) == 0;
}

bool sdb__params_are_equal(struct parse *p, const struct expr *x, const struct expr *y)
{
    const bool is_same = param_index(p, x) == param_index(p, y);

    if (is_same || !p->param_types) return is_same;
    struct param_type *a = &p->param_types[param_index(p, x)];
    const struct param_type *b = &p->param_types[param_index(p, y)];
    struct param_match *match = sdb__parse_array(p, 1, sizeof *match);

    if (!match) return false;
    *match = (struct param_match){a->matches, b, have_one_binding(a, b)};
    a->matches = match;
    return match->was_equal;
}

bool sdb__param_fits_plan(const struct param_type *param)
{
    const struct value *v = param->value, *literal = &param->literal;

    for (const struct param_match *m = param->matches; m; m = m->next)
        if (have_one_binding(param, m->other) != m->was_equal) return false;
    if (literal->type != VALUE_NULL)
        return v->type == literal->type && sdb__value_compare(v, literal, ORDERED_BYTES) == 0;
    if (param->unusual_classes && class_of(v) & param->unusual_classes) return false;
    return !param->limit.precision || decimal_holds(param->limit, v);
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

/* The classes for which a cast to `type` does what the rules do to the literal of `v`. */
static unsigned classes_of_cast(struct strict type, enum meeting how, const struct value *v)
{
    const unsigned own = class_of(v);

    if (how == RETURNED || type.flags & ~TIME_PADDED) return 0;
    if (strict_is_datetime(type)) return own & CLASS_INSTANTS ? CLASS_INSTANTS : 0;
    return type.type == STRICT_DECIMAL && type.precision && how == CHOSEN &&
                   own & (CLASS_REAL | CLASS_NUMERAL) && decimal_holds(type, v)
               ? own : 0;
}

/* The type to which all unusual parameters can be cast: that of the only other operand, or none. */
static struct strict find_cast_type(struct parse *p, struct expr **const *slots, size_t count,
                                    enum meeting how, unsigned usual)
{
    const struct strict none = {0};
    const struct expr *other = NULL;

    for (size_t i = 0; i < count; i++) {
        if (sdb__param_is_literal(p, *slots[i]) && sdb__param_without_type(p, *slots[i])) continue;
        if (other) return none;
        other = *slots[i];
    }
    for (size_t i = 0; other && i < count; i++) {
        const struct param_type *param = sdb__param_without_type(p, *slots[i]);

        if (param && class_of(param->value) & CLASS_ALL & ~usual &&
            (param->limit.precision || !classes_of_cast(other->strict, how, param->value)))
            return none;
    }
    return other ? other->strict : none;
}

static void cast_param(struct parse *p, struct expr **at, struct param_type *param,
                       struct strict type, enum meeting how)
{
    const unsigned served = classes_of_cast(type, how, param->value);

    assert(served);
    param->unusual_classes |= (uint16_t)((CLASS_ALL | CLASS_NULL) & ~served);
    type.flags = 0;
    if (type.type == STRICT_DECIMAL) {
        param->limit = type;
        sdb__expr_coerce(p, at, strict_of(STRICT_DECIMAL)); /* a real counts as it is printed */
        if (served == CLASS_REAL) type.flags = DECIMAL_COMPUTED; /* like a literal with a point */
    }
    sdb__written_time_cast(p, at, type);
    sdb__expr_coerce(p, at, type);
}

/* `may_cast` is false in subqueries and compounds, whose literals have other rules. */
static void meet(struct parse *p, struct expr **const *slots, size_t count, enum meeting how,
                 bool may_cast)
{
    unsigned usual = CLASS_ALL;
    bool has_decimal = false;
    struct strict type = {0};

    for (size_t i = 0; i < count; i++) {
        usual &= usual_beside(*slots[i], how, p->is_standard);
        has_decimal |= (*slots[i])->strict.type == STRICT_DECIMAL;
    }
    if (usual == CLASS_ALL) return;
    if (may_cast) type = find_cast_type(p, slots, count, how, usual);
    for (size_t i = 0; i < count; i++) {
        struct param_type *param = sdb__param_without_type(p, *slots[i]);

        if (!param) continue;
        const bool is_unusual = class_of(param->value) & CLASS_ALL & ~usual;

        if (is_unusual && type.type) {
            cast_param(p, slots[i], param, type, how);
            continue;
        }
        param->unusual_classes |= (uint16_t)(CLASS_ALL & ~usual);
        if (is_unusual) replace_by_literal(p, *slots[i], param, has_decimal);
    }
}

void sdb__param_literal_column(struct parse *p, struct expr **const *slots, size_t count)
{
    if (p->param_types && p->status == SDB_OK) meet(p, slots, count, CHOSEN, false);
}

/* The left side of an IN or ANY, and the results of its subquery. */
static void meet_searched(struct parse *p, struct expr **left, struct select *select,
                          unsigned column)
{
    size_t count = 0;
    struct expr ***results =
        column < select->column_count ? sdb__column_slots(p, select, column, &count) : NULL;

    for (size_t i = 0; i < count; i++)
        meet(p, (struct expr **[]){left, results[i]}, 2, LISTED, false);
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
    meet(p, slots, count, x->kind == EXPR_BINARY ? COMPARED : LISTED, true);
    slots = sdb__chosen_slots(p, x, &count);
    meet(p, slots, count, sdb__expr_calls(x, " nullif ") ? RETURNED : CHOSEN, true);
}
