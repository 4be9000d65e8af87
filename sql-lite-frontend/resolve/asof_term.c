/* SPDX-License-Identifier: Apache-2.0 */
/* asof_term.c: see asof_term.h. */
#include "sql-lite-frontend/resolve/asof_term.h"

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/resolve/extended_query.h"

struct sides_read {
    int right;
    unsigned sides;
};

static bool note_side_read(void *context, struct expr *x)
{
    struct sides_read *read = context;

    if (x->kind == EXPR_COLUMN)
        read->sides |= x->source == read->right ? READS_RIGHT : READS_OTHERS;
    return true;
}

unsigned sdb__sides_read_by(struct expr *x, int right)
{
    struct sides_read read = {right, 0};

    (void)sdb__expr_walk_deep(x, note_side_read, &read);
    return read.sides;
}

bool sdb__asof_term(struct expr *x, int right, struct asof_term *out)
{
    const enum expr_op op = (enum expr_op)x->op;

    if (x->kind != EXPR_BINARY || op < OP_EQ || op > OP_GE || op == OP_NE) return false;
    *out = sdb__sides_read_by(x->left, right) == READS_RIGHT
               ? (struct asof_term){.key = x->left, .probe = x->right, .op = op}
               : (struct asof_term){.key = x->right, .probe = x->left, .op = turned(op)};
    out->affinity = (uint8_t)sdb__compare_affinity(x->left, x->right);
    out->collation = (uint8_t)sdb__compare_collation(x->left, x->right);
    return sdb__sides_read_by(out->key, right) == READS_RIGHT &&
           sdb__sides_read_by(out->probe, right) == READS_OTHERS;
}

struct items sdb__asof_columns(struct parse *p, const struct source *source)
{
    struct items list = {0};

    for (unsigned i = 0; i < source->column_count; i++)
        list = items_with(p, list, source->columns[i].used
                                       ? sdb__source_column(p, source, i)
                                       : sdb__parse_constant(p, value_null(), source->at));
    return list;
}
