/* SPDX-License-Identifier: Apache-2.0 */
/* generated_value.c: see generated_value.h. */
#include "sql-lite-frontend/resolve/generated_value.h"

#include "sql-lite-frontend/legacy/resolve/refused_definitions.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/types/type_standard.h"

struct expr *sdb__resolve_definition(struct resolver *r, struct select *over, const struct expr *x)
{
    struct expr *copy = sdb__expr_copy(r->p, x);
    struct resolver aside = resolver_aside(r);
    const char *alias = over->from.first->alias;

    over->from.first->alias = NULL; /* there the table has its own name */
    sdb__resolve_over(&aside, copy, over);
    over->from.first->alias = alias;
    r->next_source = aside.next_source;
    if (r->p->status != SDB_OK) return NULL;
    const char *reason = r->is_lenient ? NULL : sdb__expr_refusal(copy);

    return reason ? sdb__refused_definition(r, over, x, reason) : copy;
}

struct expr *sdb__resolve_generated(struct resolver *r, struct select *over,
                                    const struct column *column)
{
    struct expr *x = sdb__standard_cast_for(r->p, column->generated, column);
    const bool has_no_type = column->affinity <= AFFINITY_BLOB;

    if (!has_no_type && (column->policy == POLICY_ROUND || !strict_is_number(column->strict)))
        return sdb__resolve_definition(r, over, x);
    struct expr *typed = sdb__resolve_definition(r, over, x);

    if (!typed || sdb__refused_reason(typed)) return typed;
    const struct strict type = typed->strict;

    if (!has_no_type && strict_is_temporal(type))
        return sdb__refused_definition(r, over, x, "a generated column of numbers cannot hold a "
                                       "time; use year(), date_diff() or unixepoch()");
    /* Exact arithmetic can have more places than the column, even where 15 digits would fit. */
    if (type.type == STRICT_DECIMAL && type.flags == DECIMAL_COMPUTED &&
        (column->strict.precision ? !type.precision || type.places > column->strict.places
                                  : column->strict.type && column->strict.type <= STRICT_INTEGER))
        x = sdb__expr_clone(r->p, &(struct expr){.kind = EXPR_CAST, .name = column->type,
                                                 .affinity = column->affinity, .left = x,
                                                 .at = x->at});
    /* A column without a type would compare a decimal as text, so it gets a real. */
    if (has_no_type &&
        (type.flags == DECIMAL_COMPUTED ||
         sdb__key_type(over->from.first->table, x).type == STRICT_DECIMAL ||
         (type.type == STRICT_DECIMAL && !(type.flags & ~DECIMAL_UNDECIDED) &&
          x->kind != EXPR_COLLATE)))
        x = sdb__expr_clone(r->p, &(struct expr){.kind = EXPR_CAST, .affinity = AFFINITY_REAL,
                                                 .left = x, .at = x->at});
    return sdb__resolve_definition(r, over, x);
}
