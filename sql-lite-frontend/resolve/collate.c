/* SPDX-License-Identifier: Apache-2.0 */
/* collate.c: collations of the program's own: their names (resolve.h), and their use. */
#include "sql-lite-frontend/expr/collate.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/connection.h"

#define MISSING "no such collation sequence: %s"

enum { OWN_MOST = COLLATION_OWN - COLLATION_FIRST_OWN };

static const struct function *function_of(const struct own_function *functions, const char *name)
{
    char whole[COLLATION_MOST + sizeof "collate "];
    const struct function *function;
    bool exists;

    if (strlen(name) > COLLATION_MOST) return NULL;
    (void)snprintf(whole, sizeof whole, "collate %s", name);
    function = sdb__function_find(functions, whole, 1, &exists);
    return function && function->scalar ? function : NULL;
}

/* ---- names -------------------------------------------------------------------------------- */

/* Gives it one if it has none. If that fails r->p knows. */
static uint8_t number_of(struct resolver *r, const char *name)
{
    struct collations *c = r->schema->collations;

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
    if (function_of(r->schema->functions, x->name) || sdb__watch_any(r))
        x->collation = number_of(r, x->name);
    else
        sdb__parse_fail(r->p, SDB_INVALID, x->at, MISSING, x->name);
}

uint8_t sdb__collate_column(struct resolver *r, const struct column *column)
{
    return column->collation == COLLATION_OWN ? number_of(r, column->collation_text)
                                              : column->collation;
}

sdb_status sdb__collate_judge(const struct schema *schema, const struct column *column)
{
    if (column->collation != COLLATION_OWN ||
        function_of(schema->functions, column->collation_text))
        return SDB_OK;
    return FAIL(SDB_INVALID, MISSING, column->collation_text);
}

sdb_status sdb__collate_judge_key(const struct schema *schema, const struct part *parts,
                                  unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (parts[i].own_collation && !function_of(schema->functions, parts[i].own_collation))
            return FAIL(SDB_INVALID, MISSING, parts[i].own_collation);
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
    return part->is_old_time ? ORDERED_TIMESTAMP : part->collation;
}

/* ---- texts -------------------------------------------------------------------------------- */

sdb_status sdb__collate_find(const struct run *run, const char *name, const struct function **out)
{
    *out = function_of(run->sql->functions, name);
    return *out ? SDB_OK : FAIL(SDB_INVALID, MISSING, name);
}

static sdb_status find_numbered(struct run *run, unsigned collation, const struct function **out)
{
    struct collation *c;

    assert(collation - COLLATION_FIRST_OWN < run->sql->collations.count);
    c = &run->sql->collations.items[collation - COLLATION_FIRST_OWN];
    if (!c->function) TRY(sdb__collate_find(run, c->name, &c->function));
    *out = c->function;
    return SDB_OK;
}

/* What is compared instead of a text; it may point into the arena. */
static sdb_status place_of(struct run *run, struct arena *arena, const struct value *text,
                           const struct function *function, struct value *out)
{
    *out = value_null();
    return function->scalar(&(struct call){run, arena, ORDERED_BYTES, function}, &text, 1, out);
}

sdb_status sdb__collate_texts(struct run *run, const struct function *function,
                              const struct value *a, const struct value *b, int *out)
{
    struct arena arena = {.allocator = run->allocator};
    struct value x, y;
    sdb_status status = place_of(run, &arena, a, function, &x);

    if (status == SDB_OK) status = place_of(run, &arena, b, function, &y);
    if (status == SDB_OK) *out = sdb__value_compare(&x, &y, ORDERED_BYTES);
    sdb__arena_done(&arena);
    return status;
}

sdb_status sdb__collate_compare(struct run *run, const struct value *a, const struct value *b,
                                unsigned collation, int *out)
{
    const struct function *function;

    if (a->type != VALUE_TEXT || b->type != VALUE_TEXT) {
        *out = sdb__value_compare(a, b, ORDERED_BYTES);
        return SDB_OK;
    }
    TRY(find_numbered(run, collation, &function));
    return sdb__collate_texts(run, function, a, b, out);
}

sdb_status sdb__collate_key(struct run *run, struct buffer *to, const struct value *v,
                            unsigned collation)
{
    const uint8_t tag = ORDERED_TAG_TEXT; /* whatever its place is (I1) */
    struct arena arena = {.allocator = run->allocator};
    struct value place = *v;
    sdb_status status = SDB_OK;

    if (v->type == VALUE_TEXT) {
        const struct function *function;

        TRY(find_numbered(run, collation, &function));
        TRY(sdb__buffer_append(run->allocator, to, &tag, sizeof tag));
        status = place_of(run, &arena, v, function, &place);
    }
    if (status == SDB_OK) status = sdb__value_ordered(run->allocator, to, &place, ORDERED_BYTES);
    sdb__arena_done(&arena);
    return status;
}
