/* SPDX-License-Identifier: Apache-2.0 */
/*
 * catalog_shadow.c: when and how the catalog shows shadow tables.
 *
 * They are computed and read-only, so programs that copy, empty or drop every listed table must
 * not see them. But a shell's .dump saves a virtual table only through them, so they are listed to
 * a query in a transaction that has writable_schema on, or that looks definitions up by name.
 */
#include "sql-lite-frontend/pragma/catalog_shadow.h"

#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/connection.h"

void sdb__shadow_add(struct parse *p, const struct schema *schema, const struct table *owner,
                     const char *suffix, const char *columns, struct shadow_table **list)
{
    struct shadow_table *shadow = sdb__parse_array(p, 1, sizeof *shadow);
    struct sql_text name = {.allocator = schema->sql->allocator}, text = name;

    if (!shadow || p->status != SDB_OK) return;
    sdb__text_add(&name, owner->name);
    sdb__text_add(&name, "_");
    sdb__text_add(&name, suffix);
    p->status = sdb__text_keep(&name, p->arena, &shadow->name);
    if (p->status != SDB_OK || sdb__schema_table(schema, owner->database, shadow->name)) return;
    sdb__text_add(&text, "CREATE TABLE ");
    sdb__text_quote(&text, shadow->name, '\'');
    sdb__text_add(&text, columns);
    p->status = sdb__text_keep(&text, p->arena, &shadow->text);
    while (*list) list = &(*list)->next;
    if (p->status == SDB_OK) *list = shadow;
}

static const struct shadow_table *shadows_of(struct parse *p, const struct schema *schema,
                                             const struct table *owner)
{
    struct shadow_table *list = NULL;

    if (!table_is_virtual(owner) || !schema->sql || !schema->sql->guard.is_sqlite) return NULL;
    EACH_FEATURE(feature)
        if (p->status == SDB_OK && (*feature)->add_shadows)
            (*feature)->add_shadows(p, schema, owner, &list);
    return list;
}

static bool is_named(const struct expr *x, const char *name)
{
    return x->kind == EXPR_NAME && sdb__name_compare(x->name, name) == 0;
}

static bool is_table_name(const struct expr *x)
{
    return is_named(x, "name") || is_named(x, "tbl_name");
}

/* Whether a term of the condition matches the table's name with = or LIKE. */
static bool selects_by_name(const struct expr *x)
{
    if (x->kind == EXPR_CALL)
        return sdb__name_compare(x->name, "like") == 0 && x->list.count >= 2 &&
               is_table_name(x->list.first->next->expr);
    if (x->kind != EXPR_BINARY) return false;
    if (x->op == OP_AND) return selects_by_name(x->left) || selects_by_name(x->right);
    return x->op == OP_EQ && (is_table_name(x->left) || is_table_name(x->right));
}

static bool looks_up_definitions(const struct select *select)
{
    for (const struct item *item = select->result.first; item; item = item->next)
        if (item->expr && is_named(item->expr, "sql"))
            return select->where && selects_by_name(select->where);
    return false;
}

const struct shadow_table *sdb__shadow_listed(struct parse *p, const struct schema *schema,
                                              const struct table *owner)
{
    const struct sdb_sql *sql = schema->sql;

    if (!sql || !session_is_open(sql) || !p->statement || p->statement->kind != STATEMENT_SELECT)
        return NULL;
    const bool is_wanted =
        sql->pragmas.bears_mistakes || looks_up_definitions(p->statement->select);

    return is_wanted ? shadows_of(p, schema, owner) : NULL;
}

struct table *sdb__shadow_definition(struct parse *p, const struct schema *schema, int database,
                                     const char *name)
{
    const char *suffix = strrchr(name, '_');
    const size_t owner_size = suffix ? (size_t)(suffix - name) : 0;
    char *owner_name = suffix ? sdb__parse_array(p, owner_size + 1, 1) : NULL;
    const struct shadow_table *shadow;
    struct table *table;
    struct parse own;
    size_t size;

    if (!owner_name) return NULL;
    memcpy(owner_name, name, owner_size);
    table = sdb__schema_table(schema, database, owner_name);
    shadow = table ? shadows_of(p, schema, table) : NULL;
    while (shadow && sdb__name_compare(shadow->name, name) != 0) shadow = shadow->next;
    if (!shadow || p->status != SDB_OK) return NULL;
    parse_init(&own, p->arena, shadow->text);
    p->status = sdb__parse_statement(p->arena, shadow->text, strlen(shadow->text), &own, &size);
    if (p->status == SDB_OK) p->status = sdb__table_define(&own, own.statement->definition, &table);
    return p->status == SDB_OK ? table : NULL;
}
