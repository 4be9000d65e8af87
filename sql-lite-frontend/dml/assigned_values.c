/* SPDX-License-Identifier: Apache-2.0 */
/* assigned_values.c: fills in DEFAULT, and applies the type rules, where columns get values. */
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/vector_column.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/type_standard.h"

/* `may_promote`: no GROUP BY or ORDER BY holds an untyped copy of the values. */
void sdb__change_type_values(struct parse *p, const struct table *table, const int *targets,
                             const struct items *values, bool may_promote)
{
    for (struct item *i = values->first; i && targets; i = i->next, targets++) {
        const struct column *column = *targets >= 0 ? &table->columns[*targets] : NULL;
        struct embedding vector;

        if (table->is_always_numbered && p->is_standard && p->limits && /* not a nested copy */
            (*targets < 0 || *targets == table->rowid) && !expr_is_null_literal(i->expr))
            sdb__parse_fail(p, SDB_INVALID, i->expr->at, "column %s is GENERATED ALWAYS AS "
                            "IDENTITY, and takes only DEFAULT", table->columns[table->rowid].name);
        if (column && column->policy == POLICY_ROUND) sdb__standard_assignment(p, &i->expr, column);
        if (column && may_promote) sdb__type_promote_assigned(p, i->expr, column->strict);
        if (column && (column_is_vector(column, &vector) || column_checks_vectors(column)))
            sdb__type_vector_param(p, i->expr);
        if (column && column->affinity == AFFINITY_INTEGER) sdb__type_assigned_integer(p, &i->expr);
        if (column) sdb__type_assigned_literal(p, i->expr, column->strict);
        if (column) sdb__type_assigned_arithmetic(p, &i->expr, column->strict);
        if (column && !strict_is_own(column->strict)) sdb__type_as_plain_time(p, &i->expr);
        if (column && column->affinity <= AFFINITY_BLOB) sdb__type_as_plain_number(p, &i->expr);
        if (column && column->affinity <= AFFINITY_BLOB && strict_is_dynamic(column->strict) &&
            !table_is_virtual(table))
            sdb__type_as_stored_number(p, &i->expr);
    }
}

static bool move_to(void *at, struct expr *x)
{
    x->at = *(const uint32_t *)at;
    return true;
}

void sdb__change_fill_defaults(struct resolver *r, const struct changer *c,
                               const struct items *values)
{
    const struct table *table = c->writer->table;
    unsigned place = 0;

    for (struct item *i = values->first; i && r->p->is_extended; i = i->next, place++) {
        uint32_t at = i->expr->at;
        struct resolver aside;
        int column = ROWID;

        if (i->expr->name != sdb__default_value) continue;
        i->expr->name = NULL;
        if (i->name) column = sdb__table_column(table, i->name);
        else if (place < c->target_count) column = c->targets[place];
        if (column < 0 || column == table->rowid || !table->columns[column].standard) continue;
        i->expr = sdb__expr_copy(r->p, table->columns[column].standard);
        if (r->p->status != SDB_OK) return;
        (void)sdb__expr_walk(i->expr, move_to, &at);
        aside = resolver_aside(r); /* under the rules for stored SQL */
        sdb__resolve_over(&aside, i->expr, sdb__parse_alloc(r->p, sizeof(struct select)));
    }
}
