/* SPDX-License-Identifier: Apache-2.0 */
/* method_offer.h: what was offered to an access method, and the path that it has chosen. */
#ifndef SDB_SQL_PLAN_METHOD_OFFER_H
#define SDB_SQL_PLAN_METHOD_OFFER_H

#include "sql-lite-frontend/ops/op_method.h"
#include "sql-lite-frontend/plan/plan_method.h"

enum { OFFERS_MAX = 64 };

/* A term or an order as the query has it. */
struct offer {
    const struct expr *expr;
    const struct expr *column; /* the operand that the method knows */
    int only;                  /* as in struct term */
    int number;                /* the method's, for that column */
    bool usable, is_list;
    bool is_reversed;          /* an order is by a falling function of `expr` */
};

struct method_choice {
    struct method_choice *next;
    const struct source *source;
    struct method_plan plan;
    struct offer *offers; /* the terms, then the orders */
    bool uses_terms;
    const struct expr *limit, *threshold; /* for the codes of the plan; may be NULL */
};

static inline const struct expr *term_operand(const struct expr *x, unsigned number)
{
    const struct item *item = x->list.first;

    if (x->kind != EXPR_CALL) return number ? x->right : x->left;
    while (number--) item = item->next;
    return item->expr;
}

#endif
