/* SPDX-License-Identifier: Apache-2.0 */
/* vector_explain.c: the lines of EXPLAIN that say why a part of a query is not vectorized. */
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"

struct reason_op {
    struct op op;
    const char *part, *reason;
    const char *name; /* follows `part`; may be NULL */
};

static void reason_describe(const struct op *op, struct sql_text *to)
{
    const struct reason_op *own = (const struct reason_op *)op;

    sdb__text_add(to, "ROW BY ROW ");
    sdb__text_add(to, own->part);
    if (own->name) sdb__text_add(to, own->name);
    sdb__text_add(to, ": ");
    sdb__text_add(to, own->reason);
}

static void add_reason(struct planner *planner, const char *part, const char *name,
                       const char *reason)
{
    static const struct op_kind kind = {.name = "row by row", .close = sdb__op_nothing,
                                        .describe = reason_describe};
    struct reason_op *op = sdb__op_new(planner, &kind, sizeof *op, 0, false);

    if (!op) return;
    op->part = part;
    op->name = name;
    op->reason = reason;
}

void sdb__vector_explain_rows(struct planner *planner, const char *part, const char *reason)
{
    add_reason(planner, part, NULL, reason);
}

void sdb__vector_explain_source(struct planner *planner, const struct source *source,
                                const char *reason)
{
    add_reason(planner, "JOIN OF ",
               source->alias ? source->alias : source->name ? source->name : "(subquery)", reason);
}

void sdb__vector_explain_expression(struct planner *planner, const char *part,
                                    const struct expr *x)
{
    sdb__vector_explain_rows(planner, part,
                             sdb__expr_is_steady(x, true)
                                 ? "a subquery, row value, or user-defined function or collation"
                                 : "a function that is not deterministic");
}
