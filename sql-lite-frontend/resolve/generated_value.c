/* SPDX-License-Identifier: Apache-2.0 */
/* generated_value.c: see generated_value.h. */
#include "sql-lite-frontend/resolve/generated_value.h"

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
    return r->p->status == SDB_OK ? copy : NULL;
}

struct expr *sdb__resolve_rule(struct resolver *r, struct select *over, const struct expr *x)
{
    const bool outer = r->has_digit_booleans;
    struct expr *resolved;

    r->has_digit_booleans = true;
    resolved = sdb__resolve_definition(r, over, x);
    r->has_digit_booleans = outer;
    return resolved;
}

/* Resolves `x` as if the table's dates and timestamps were plain text. */
static struct expr *resolve_without_times(struct resolver *r, struct select *over,
                                          const struct expr *x)
{
    struct source *source = over->from.first;
    struct fact *typed = source->columns;
    struct fact *plain = sdb__parse_array(r->p, source->column_count, sizeof *plain);
    struct expr *resolved;

    if (!plain) return NULL;
    for (unsigned i = 0; i < source->column_count; i++) {
        plain[i] = typed[i];
        if (plain[i].strict.type == STRICT_DATE || plain[i].strict.type == STRICT_TIMESTAMP)
            plain[i].strict = strict_of(STRICT_TEXT);
    }
    source->columns = plain;
    resolved = sdb__resolve_rule(r, over, x);
    source->columns = typed;
    return resolved;
}

struct expr *sdb__resolve_generated(struct resolver *r, struct select *over,
                                    const struct column *column)
{
    struct expr *x = sdb__standard_cast_for(r->p, column->generated, column);
    const bool has_no_type = column->affinity <= AFFINITY_BLOB;

    if (!has_no_type && (column->policy == POLICY_ROUND || !strict_is_number(column->strict)))
        return sdb__resolve_rule(r, over, x);
    const struct expr *typed = sdb__resolve_definition(r, over, x);

    if (!typed) return NULL;
    const struct strict type = typed->strict;

    /* `year INT AS (day + 0)` keeps SQLite's meaning, or the table would refuse every row. */
    if (!has_no_type && strict_is_temporal(type)) return resolve_without_times(r, over, x);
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
    return sdb__resolve_rule(r, over, x);
}
