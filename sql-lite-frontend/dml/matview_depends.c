/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_depends.c: finds the materialized views that read a table.
 *
 * Dependencies are not stored. The layout of a view follows from its resolved query, so whatever
 * that query reads must keep its name and its type.
 */
#include "sql-lite-frontend/dml/matview_query.h"
#include "sql-lite-frontend/schema/schema_entry.h"

/* Parses the next materialized view of a database, which a lazily loaded schema may not have. */
static sdb_status next_materialized(const struct schema *schema, int database, size_t *position,
                                    const struct made **out)
{
    const struct made_list *list = &schema->made[database];

    while (schema->has_materialized && *position < list->count) {
        *out = &list->items[(*position)++];
        if (!(*out)->keyspace || strcmp((*out)->entry.kind, "view") != 0) continue;
        return (*out)->state == PARSED ? SDB_OK : sdb__schema_parse(schema, (*out)->entry.name);
    }
    return SDB_END;
}

sdb_status sdb__matviews_next(const struct schema *schema, const struct table *table,
                              size_t *position, const struct table **out)
{
    for (const struct made *made;;) {
        TRY(next_materialized(schema, table->database, position, &made));
        *out = made->table;
        if (made->table->materialization != MATERIALIZED_CURRENT) continue;
        for (const struct source *s = made->definition->select->from.first; s; s = s->next)
            if (s->name && sdb__name_compare(s->name, table->name) == 0) return SDB_OK;
    }
}

/* Whether any token is the name. Without memory, it says yes. */
static bool text_has_name(struct arena *arena, const char *text, const char *name)
{
    const char *end = text + strlen(text);
    struct parse p;

    parse_init(&p, arena, text);
    for (struct token word; (word = next_word(&text, end)).size;) {
        const char *unquoted = sdb__parse_name(&p, word);

        if (p.status != SDB_OK || sdb__name_compare(unquoted, name) == 0) return true;
    }
    return false;
}

/* For sdb__select_walk. It empties each CTE that it enters, to enter it only once. */
static bool lacks_source(void *name, struct source *source)
{
    struct select *body;

    if (!source->with) return !source->name || sdb__name_compare(source->name, name) != 0;
    body = source->with->select;
    source->with->select = NULL;
    return sdb__select_walk(body, lacks_source, NULL, name);
}

static bool reads_unnamed_columns(const struct matview_query *query)
{
    if (*query->layout.shape == MATVIEW_SNAPSHOT) return true; /* perhaps, through other views */
    for (const struct item *i = query->output->result.first; i; i = i->next)
        if (i->is_star) return true;
    for (const struct source *s = query->input->from.first; s; s = s->next)
        if (s->natural || s->column_aliases) return true;
    return false;
}

static sdb_status find_dependence(const struct schema *schema, const struct table *view,
                                  const struct table *table, const char *column, bool *out)
{
    struct arena arena = {.allocator = schema->arena.allocator};
    struct matview_query query;
    const sdb_status status = sdb__matview_query(&arena, schema, view, NULL, 0, &query);

    if (status != SDB_OK) /* it may need a function that this connection lacks */
        *out = text_has_name(&arena, view->text, table->name);
    else
        *out = !sdb__select_walk(query.input, lacks_source, NULL, (void *)table->name) &&
               (!column || reads_unnamed_columns(&query) ||
                text_has_name(&arena, view->text, column));
    sdb__arena_done(&arena);
    return status == SDB_INVALID ? SDB_OK : status;
}

sdb_status sdb__matviews_allow(const struct schema *schema, const struct table *table,
                               const char *column, const char *verb)
{
    const struct made *made;
    size_t position = 0;
    sdb_status status;

    while ((status = next_materialized(schema, table->database, &position, &made)) == SDB_OK) {
        bool depends;

        if (made->entry.id == table->id) continue;
        TRY(find_dependence(schema, made->table, table, column, &depends));
        if (depends)
            return FAIL(SDB_INVALID, "cannot %s %s: materialized view \"%s\" depends on it; drop "
                        "that view first", verb, table->name, made->entry.name);
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__matviews_allow_blob(const struct schema *schema, const struct table *table,
                                    int column)
{
    const char *name = table->columns[column].name;
    const struct table *view;
    size_t position = 0;
    sdb_status status;

    while ((status = sdb__matviews_next(schema, table, &position, &view)) == SDB_OK) {
        bool depends;

        TRY(find_dependence(schema, view, table, name, &depends));
        if (depends)
            return FAIL(SDB_INVALID, "cannot open column %s for writing: materialized view \"%s\" "
                        "depends on it; use UPDATE", name, view->name);
    }
    return status == SDB_END ? SDB_OK : status;
}
