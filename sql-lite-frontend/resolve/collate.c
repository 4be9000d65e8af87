/* SPDX-License-Identifier: Apache-2.0 */
/* collate.c: the names of collations of the program's own (resolve.h). */
#include "sql-lite-frontend/expr/collate.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/expr/name_guard.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/connection.h"

enum { OWN_MOST = COLLATION_OWN - COLLATION_FIRST_OWN };

/* ---- names -------------------------------------------------------------------------------- */

/* Gives it one if it has none. If that fails r->p knows. */
static uint8_t number_of(struct resolver *r, const char *name)
{
    struct collations *c = r->schema->collations;

    sdb__guard_trip(); /* its function may first be looked for after some rows */
    for (unsigned i = 0; i < c->count; i++)
        if (sdb__name_compare(c->items[i].name, name) == 0)
            return (uint8_t)(COLLATION_FIRST_OWN + i);
    if (c->count == OWN_MOST) {
        sdb__parse_fail(r->p, SDB_LIMIT, 0,
                        "a connection can use at most %d user-defined collations",
                        OWN_MOST);
        return ORDERED_BYTES;
    }
    if (!c->items) c->items = sdb__arena_alloc(&c->arena, OWN_MOST * sizeof *c->items);
    name = c->items ? sdb__string_keep(&c->arena, name, strlen(name)) : NULL;
    if (!name) {
        r->p->status = SDB_NOMEM;
        return ORDERED_BYTES;
    }
    c->items[c->count] = (struct collation){.name = name};
    return (uint8_t)(COLLATION_FIRST_OWN + c->count++);
}

void sdb__collate_resolve(struct resolver *r, struct expr *x)
{
    if (!expr_collates(x)) return;
    if (sdb__collate_function(r->schema->functions, x->name) || sdb__watch_any(r))
        x->collation = number_of(r, x->name);
    else
        sdb__parse_fail(r->p, SDB_INVALID, x->at, NO_SUCH_COLLATION, x->name);
}

uint8_t sdb__collate_column(struct resolver *r, const struct column *column)
{
    return column->collation == COLLATION_OWN ? number_of(r, column->collation_text)
                                              : column->collation;
}

sdb_status sdb__collate_judge(const struct schema *schema, const struct column *column)
{
    if (column->collation != COLLATION_OWN ||
        sdb__collate_function(schema->functions, column->collation_text))
        return SDB_OK;
    return FAIL(SDB_INVALID, NO_SUCH_COLLATION, column->collation_text);
}

sdb_status sdb__collate_judge_key(const struct schema *schema, const struct part *parts,
                                  unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (parts[i].own_collation &&
            !sdb__collate_function(schema->functions, parts[i].own_collation))
            return FAIL(SDB_INVALID, NO_SUCH_COLLATION, parts[i].own_collation);
    return SDB_OK;
}

sdb_status sdb__collate_judge_table(const struct schema *schema, const struct table *table)
{
    for (unsigned i = 0; i < table->column_count; i++)
        TRY(sdb__collate_judge(schema, &table->columns[i]));
    for (const struct index *i = table->indexes; i; i = i->next)
        TRY(sdb__collate_judge_key(schema, i->parts, i->count));
    return sdb__collate_judge_key(schema, table->key, table->key_count);
}

uint8_t sdb__collate_part(const struct schema *schema, const struct part *part)
{
    for (unsigned i = 0; part->own_collation && i < schema->collations->count; i++)
        if (sdb__name_compare(schema->collations->items[i].name, part->own_collation) == 0)
            return (uint8_t)(COLLATION_FIRST_OWN + i);
    return part->collation;
}
