/* SPDX-License-Identifier: Apache-2.0 */
/*
 * literal_slot.h: a literal whose value may be replaced in a finished plan.
 *
 * The node of such a literal and all its copies point to one slot. Whatever reads the value while
 * the statement is resolved or planned must pin the slot, which makes the value part of the plan's
 * identity. exec/compile/varying_literals.h says which literals have slots.
 */
#ifndef SDB_SQL_EXPR_LITERAL_SLOT_H
#define SDB_SQL_EXPR_LITERAL_SLOT_H

#include "sql-lite-frontend/parse/ast.h"
#include "sql-lite-frontend/parse/literal.h"

/* A place from which the plan reads the value when it runs. */
struct literal_use {
    struct literal_use *next;
    struct value *value;
};

struct literal_slot {
    struct literal_slot *next;  /* in the order of the text */
    struct literal_use *uses;
    struct value value;         /* as written, with its sign */
    const struct expr *operand; /* that it is compared or computed with; NULL: it is assigned */
    uint32_t at, size;          /* in the text */
    uint8_t class;              /* enum literal_class */
    bool is_negated, is_arithmetic;
    bool is_pinned;
    bool takes_any;             /* a literal of another class or sign may replace it */
};

static inline void expr_pin_literal(const struct expr *x)
{
    if (x->slot) x->slot->is_pinned = true;
}

#endif
