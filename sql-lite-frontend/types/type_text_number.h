/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_text_number.h: comparisons of text with an integer or a real, in the standard dialect.
 *
 * SQLite converts the text only beside a numeric column, and otherwise sorts it after all numbers.
 * Here it is always read as a number. A constant is converted so that indexes still apply.
 */
#ifndef SDB_SQL_TYPES_TYPE_TEXT_NUMBER_H
#define SDB_SQL_TYPES_TYPE_TEXT_NUMBER_H

#include "sql-lite-frontend/types/type_param.h"

/* The type of all values of `x`, or STRICT_NONE. */
static inline unsigned certain_type(const struct expr *x)
{
    const struct strict type = sdb__expr_type(x);

    if (type.flags & TYPE_UNCERTAIN) return STRICT_NONE;
    return type.type == STRICT_INT ? STRICT_INTEGER : type.type;
}

static inline bool has_any_type(const struct expr *x)
{
    return certain_type(x) == STRICT_NONE || certain_type(x) == STRICT_ANY;
}

static inline bool spells_number(const struct parse *p, const struct expr *x)
{
    return is_spelled_number(sdb__expr_spelled_type(p, x));
}

/* Text such as '9.99', which an integer beside it must not round. */
static inline bool spells_fraction(const struct parse *p, const struct expr *x)
{
    return spells_number(p, x) && sdb__expr_spelled_type(p, x) != STRICT_INTEGER;
}

/* Whether `x` is text that is computed from such a literal or parameter, as nullif(?, '') is. */
bool sdb__text_may_spell_fraction(struct parse *p, struct expr *x);
/* Whether `x` is an integer or a real, or is computed from a plain column that declares one. */
bool sdb__expr_is_plain_number(const struct expr *x);
/* Converts *at, which the comparison `x` pairs with *other. */
void sdb__text_number_pair(const struct typing *t, const struct expr *x, struct expr **at,
                           struct expr **other);
/* The same for *left and a column of the subquery of `x`, which is an IN or an ANY. */
void sdb__text_number_search(const struct typing *t, const struct expr *x, struct expr **left,
                             unsigned column);
/* The same for `x op ANY(list)` or ALL, if the list's elements have type ANY. */
void sdb__text_number_quantified(struct parse *p, struct expr *call);
/* Sets x->is_mixed_member, if it returns the value of an operand that has it. */
void sdb__type_note_mixed_member(struct expr *x);

#endif
