/* SPDX-License-Identifier: Apache-2.0 */
/* current_values.c: see current_values.h. */
#include "sql-lite-frontend/legacy/resolve/current_values.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/legacy/resolve/refused_definitions.h"
#include "sql-lite-frontend/method/drift.h"
#include "sql-lite-frontend/resolve/failed_values.h"
#include "sql-lite-frontend/resolve/generated_value.h"
#include "sql-lite-frontend/types/stored_value.h"

/* Returns false at the date modifiers that depend on the process's time zone. */
static bool ignores_time_zone(void *context, struct expr *x)
{
    static const char *const modifiers[] = {"localtime", "utc"};

    (void)context;
    if (x->kind != EXPR_VALUE || x->value.type != VALUE_TEXT) return true;
    for (size_t i = 0; i < sizeof modifiers / sizeof *modifiers; i++)
        if (x->value.size == strlen(modifiers[i]) &&
            ascii_ncasecmp((const char *)x->value.data, modifiers[i], x->value.size) == 0)
            return false;
    return true;
}

static bool is_parent_key(const struct schema *schema, const struct table *table, unsigned column)
{
    for (struct child_key key = {0}; sdb__schema_next_child(schema, table, &key);)
        for (const struct item *i = key.reference->target.first; i; i = i->next)
            if (sdb__table_column(table, i->name) == (int)column) return true;
    return false;
}

bool sdb__expr_only_changes_case(const struct table *table, const struct expr *x)
{
    if (x->kind != EXPR_CALL || x->list.count != 1 ||
        (sdb__name_compare(x->name, "lower") != 0 && sdb__name_compare(x->name, "upper") != 0))
        return false;
    const struct expr *text = x->list.first->expr;
    const int at = text->kind == EXPR_NAME ? sdb__table_column(table, text->name) : -1;

    return at >= 0 && table->columns[at].affinity == AFFINITY_TEXT &&
           !table->columns[at].generated && !strict_is_own(table->columns[at].strict);
}

bool sdb__column_keeps_values(const struct schema *schema, const struct table *table,
                              unsigned column)
{
    struct expr *x = table->columns[column].generated;

    return sdb__expr_has_outside_input(schema->sql, x) || sdb__expr_only_changes_case(table, x) ||
           !sdb__expr_walk(x, ignores_time_zone, NULL) || is_parent_key(schema, table, column);
}

sdb_status sdb__definition_check(const struct schema *schema, const struct table *table,
                                 const struct expr *x)
{
    struct arena arena = {.allocator = schema->arena.allocator};
    struct source source = {.schema = table->schema, .name = table->name, .reads_stored = true};
    struct parse p;
    struct resolver r = {.p = &p, .schema = schema};

    if (!x) return SDB_OK;
    parse_init(&p, &arena, table->text);
    struct select *over = sdb__resolve_table(&r, &source, NULL);

    if (p.status == SDB_OK) (void)sdb__resolve_definition(&r, over, x);
    sdb__arena_done(&arena);
    return p.status;
}

struct column_function {
    struct function function; /* stays first */
    const struct column *column;
};

/* The arguments are those of sdb__column_wrap, and then the expression. */
static sdb_status give_current_value(const struct call *call, const struct value *const *args,
                                     unsigned count, struct value *out)
{
    const struct column *column = ((const struct column_function *)call->function)->column;

    (void)count;
    *out = args[1]->type == VALUE_NULL ? *args[1] : *args[2];
    const sdb_status status = column_convert(column, call->arena, out);

    return status == SDB_END ? SDB_OK : status;
}

static bool note_use(void *source, struct expr *x)
{
    const struct source *s = source;

    if (x->kind == EXPR_COLUMN && x->source == s->number) s->columns[x->column].used = true;
    return true;
}

/* Resolves the column for `source` without its joins, which may have merged its inputs. */
static struct expr *resolve_alone(struct resolver *r, const struct source *source,
                                  const struct column *column)
{
    struct source alone = *source;
    struct select over = {.from.first = &alone};

    alone.next = NULL;
    alone.name = source->table->name;
    alone.columns = sdb__parse_array(r->p, source->column_count, sizeof *alone.columns);
    if (!alone.columns) return NULL;
    for (unsigned i = 0; i < source->column_count; i++) {
        alone.columns[i] = source->columns[i];
        alone.columns[i].merged = false;
    }
    return sdb__resolve_generated(r, &over, column);
}

bool sdb__current_value_resolve(struct resolver *r, struct expr *x, const struct source *source)
{
    const struct table *table = source->table;
    sdb_status status;

    if (source->reads_stored || x->column < 0 || x->column >= (int)table->column_count)
        return false;
    const struct column *column = &table->columns[x->column];

    if (!column->generated || !schema_complete(r->p, r->schema) ||
        sdb__column_keeps_values(r->schema, table, (unsigned)x->column))
        return false;
    ASIDE(status = sdb__definition_check(r->schema, table, column->generated));
    if (status == SDB_INVALID) return false; /* a migration keeps the stored values too */
    struct column_function *f = sdb__parse_array(r->p, 1, sizeof *f);
    struct expr *value = resolve_alone(r, source, column);

    if (!f || !value) return true;
    if (sdb__refused_reason(value)) return false;
    *f = (struct column_function){{.name = " current value ", .least = 3, .most = 3, .purity = PURE,
                                   .scalar = give_current_value}, column};
    (void)sdb__expr_walk(value, note_use, (void *)source);
    sdb__column_wrap(r->p, x, source, &f->function);
    x->list = sdb__parse_add(r->p, x->list, value, (struct token){0});
    return true;
}
