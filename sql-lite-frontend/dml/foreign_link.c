/* SPDX-License-Identifier: Apache-2.0 */
/* foreign_link.c: see foreign_link.h. */
#include "sql-lite-frontend/dml/foreign_link.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/schema/time_keys.h"

/* Whether the parent columns, in any order, are all the parts of a key. */
static bool covers_key(const struct link *l, const struct part *parts, unsigned count)
{
    unsigned found = 0;

    for (unsigned i = 0; i < count; i++)
        for (unsigned k = 0; k < l->reference->count; k++)
            found += parts[i].column == l->parent_columns[k] &&
                     part_compares_as_column(l->parent, &parts[i]);
    return found == count && count == l->reference->count;
}

static bool has_unique_parent_key(const struct link *l)
{
    const struct table *parent = l->parent;

    if (l->reference->count == 1 && l->parent_columns[0] == parent->rowid) return true;
    for (const struct index *i = parent->indexes; i; i = i->next)
        if (i->unique && !i->where && covers_key(l, i->parts, i->count)) return true;
    return covers_key(l, parent->key, parent->key_count);
}

static bool find_named_columns(struct link *l)
{
    unsigned count = 0;

    for (const struct item *i = l->reference->target.first; i; i = i->next) {
        const int column = sdb__table_column(l->parent, i->name);

        if (column < 0) return false;
        l->parent_columns[count++] = column;
    }
    return true;
}

static bool find_primary_key_columns(struct link *l)
{
    const struct table *parent = l->parent;
    const struct index *index = parent->indexes;
    const struct part *key = parent->key;
    unsigned count = parent->key_count;

    if (parent->rowid >= 0 && parent->columns[parent->rowid].is_key) {
        l->parent_columns[0] = parent->rowid;
        return l->reference->count == 1;
    }
    while (index && index->origin != ORIGIN_PRIMARY) index = index->next;
    if (index) {
        key = index->parts;
        count = index->count;
    }
    if (count != l->reference->count) return false;
    for (unsigned i = 0; i < count; i++) l->parent_columns[i] = key[i].column;
    return true;
}

struct link sdb__link_resolve(const struct schema *schema, const struct table *child,
                              const struct reference *reference)
{
    const bool names_columns = reference->target.first != NULL;
    struct link l = {.child = child, .reference = reference,
                     .parent = sdb__schema_table(schema, child->database, reference->parent)};

    l.has_parent_columns = l.parent && !l.parent->is_view && !l.parent->spec &&
                           (names_columns ? find_named_columns(&l) : find_primary_key_columns(&l));
    l.is_mismatch = !l.has_parent_columns || (names_columns && !has_unique_parent_key(&l));
    return l;
}

sdb_status sdb__link_fail_mismatch(const struct link *link)
{
    if (!link->parent)
        return FAIL(SDB_INVALID, "no such table: %s.%s; a foreign key of \"%s\" references it",
                    link->child->schema, link->reference->parent, link->child->name);
    return FAIL(SDB_INVALID, "foreign key mismatch - \"%s\" referencing \"%s\"; the parent "
                "columns must exist and have a PRIMARY KEY or UNIQUE constraint",
                link->child->name, link->reference->parent);
}

struct key_type sdb__column_key_type(const struct column *column)
{
    return (struct key_type){(enum affinity)column->affinity, column->strict,
                             column_order_name(column)};
}

bool sdb__key_types_equal(struct key_type a, struct key_type b)
{
    return a.affinity == b.affinity && sdb__name_compare(a.collation, b.collation) == 0 &&
           (a.strict.type == b.strict.type ? a.strict.places == b.strict.places
                                           : !strict_is_own(a.strict) && !strict_is_own(b.strict));
}

/* ---- queries ------------------------------------------------------------------------------ */

void sdb__text_parameter(struct sql_text *t, unsigned number)
{
    char word[16];

    (void)snprintf(word, sizeof word, "?%u", number);
    sdb__text_add(t, word);
}

void sdb__text_stored_value(struct sql_text *t, const struct column *column)
{
    const bool is_typed = strict_is_own(column->strict) && !strict_is_nested(column->strict) &&
                          column->policy != POLICY_KEEP;

    sdb__text_add(t, is_typed ? "(c." : "(+c.");
    sdb__text_name(t, column->name);
    if (is_typed) sdb__text_add(t, column->strict.type == STRICT_BOOLEAN ? " + 0" : " || ''");
    sdb__text_add(t, ")");
}

static void write_parent_source(struct sql_text *t, const struct link *l)
{
    sdb__text_add(t, "SELECT 1 FROM ");
    sdb__text_table(t, l->parent);
    sdb__text_add(t, " AS p");
}

static void write_parent_term(struct sql_text *t, const struct link *l, unsigned i)
{
    sdb__text_add(t, i ? " AND p." : " WHERE p.");
    sdb__text_name(t, link_parent_column(l, i)->name);
    sdb__text_add(t, " = ");
}

sdb_status sdb__link_find_parent(struct sdb_sql *sql, const struct link *link, sdb_stmt **query,
                                 const struct value *key)
{
    if (!*query) {
        struct sql_text t = {.allocator = sql->allocator};

        write_parent_source(&t, link);
        for (unsigned i = 0; i < link->reference->count; i++) {
            write_parent_term(&t, link, i);
            sdb__text_parameter(&t, i + 1);
        }
        TRY(sdb__nested_prepare(sql, &t, query));
    }
    for (unsigned i = 0; i < link->reference->count; i++)
        TRY(nested_bind(*query, i + 1, key[i]));
    return sdb__nested_step(sql, *query);
}

static void write_has_key(struct sql_text *t, const struct link *link)
{
    for (unsigned i = 0; i < link->reference->count; i++) {
        sdb__text_add(t, i ? " AND c." : "c.");
        sdb__text_name(t, link_child_column(link, i)->name);
        sdb__text_add(t, " IS NOT NULL");
    }
}

void sdb__link_write_is_orphan(struct sql_text *t, const struct link *link)
{
    write_has_key(t, link);
    if (!link->has_parent_columns) return;
    sdb__text_add(t, " AND NOT EXISTS (");
    write_parent_source(t, link);
    for (unsigned i = 0; i < link->reference->count; i++) {
        const struct column *child = link_child_column(link, i);
        const struct column *parent = link_parent_column(link, i);

        write_parent_term(t, link, i);
        if (child->strict.type == parent->strict.type && child->affinity == parent->affinity) {
            sdb__text_add(t, "c.");
            sdb__text_name(t, child->name);
        } else if (strict_is_own(parent->strict) && child->affinity >= AFFINITY_NUMERIC) {
            sdb__text_add(t, "coalesce("); /* like a parameter, this is not known to be a number */
            sdb__text_stored_value(t, child);
            sdb__text_add(t, ", x'')");
        } else {
            sdb__text_stored_value(t, child);
        }
    }
    sdb__text_add(t, ")");
}

static sdb_status find_child_row(struct sdb_sql *sql, const struct link *link,
                                 void (*write_condition)(struct sql_text *, const struct link *))
{
    struct sql_text t = {.allocator = sql->allocator};

    sdb__text_add(&t, "SELECT 1 FROM ");
    sdb__text_table(&t, link->child);
    sdb__text_add(&t, " AS c WHERE ");
    write_condition(&t, link);
    return sdb__nested_run(sql, &t);
}

sdb_status sdb__link_find_orphan(struct sdb_sql *sql, const struct link *link)
{
    return find_child_row(sql, link, sdb__link_write_is_orphan);
}

sdb_status sdb__link_find_any_key(struct sdb_sql *sql, const struct link *link)
{
    return find_child_row(sql, link, write_has_key);
}
