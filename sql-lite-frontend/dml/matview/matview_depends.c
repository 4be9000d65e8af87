/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_depends.c: finds the materialized views that read a table.
 *
 * Dependencies are not stored. The layout of a view follows from its resolved query, so whatever
 * that query reads must keep its name and its type.
 */
#include "sql-lite-frontend/dml/matview/matview_query.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/schema/column_note.h"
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

static const struct source *first_source(const struct schema *schema, const struct table *view)
{
    return sdb__lookup_entry(schema, view, NULL)->definition->select->from.first;
}

bool sdb__matview_reads(const struct schema *schema, const struct table *view,
                        const struct table *table)
{
    for (const struct source *s = first_source(schema, view); s; s = s->next)
        if (s->name && sdb__name_compare(s->name, table->name) == 0) return true;
    return false;
}

bool sdb__matview_reads_stale_table(const struct schema *schema, const struct table *view)
{
    for (const struct source *s = first_source(schema, view); s; s = s->next) {
        const struct table *table = s->name && sdb__schema_parse(schema, s->name) == SDB_OK
                                        ? sdb__schema_table(schema, view->database, s->name) : NULL;

        if (!table || table->is_stale) return true;
    }
    return false;
}

sdb_status sdb__matviews_next(const struct schema *schema, const struct table *table,
                              size_t *position, const struct table **out)
{
    for (const struct made *made;;) {
        TRY(next_materialized(schema, table->database, position, &made));
        *out = made->table;
        if (made->table->materialization == MATERIALIZED_CURRENT &&
            sdb__matview_reads(schema, made->table, table))
            return SDB_OK;
    }
}

/* Whether any token is the name. Without memory, it says yes. */
static bool text_has_name(struct arena *arena, const char *text, const char *name)
{
    const char *end = text + strlen(text);
    const bool has_lists = sdb__dialect_is_standard(text, end, false);
    struct parse p;

    parse_init(&p, arena, text);
    for (struct token word; sdb__token_next(&text, end, &word) != TOKEN_END;) {
        const char *unquoted;

        /* The tokenizer takes [x, y] for a quoted name, and the :x of {a:x} for a parameter. */
        if (*word.text == ':' || *word.text == '{' || (has_lists && *word.text == '[')) {
            text = word.text + 1;
            continue;
        }
        unquoted = sdb__parse_name(&p, word);
        if (p.status != SDB_OK || sdb__name_compare(unquoted, name) == 0) return true;
    }
    return false;
}

struct dependence {
    struct arena arena;
    const struct schema *schema;
    const struct table *table;
    const char *column;
    bool reads_table, needs_column;
};

static void note_view_text(struct dependence *d, const char *text)
{
    const char *const words[] = {d->column, "pivot", "unpivot", "describe", "summarize"};

    for (size_t i = 0; i < sizeof words / sizeof *words && !d->needs_column; i++)
        d->needs_column = text_has_name(&d->arena, text, words[i]);
}

static void note_stars(struct dependence *d, const struct select *select)
{
    for (; select; select = select->before)
        for (const struct item *i = select->result.first; i; i = i->next)
            d->needs_column |= i->is_star;
}

static bool note_subquery_stars(void *dependence, struct expr *x)
{
    note_stars(dependence, x->select);
    return true;
}

/* For sdb__select_walk. It empties each CTE that it enters, to enter it only once. */
static bool note_view_source(void *context, struct source *source)
{
    struct dependence *d = context;
    const struct table *named;

    d->needs_column |= source->natural || source->column_aliases;
    if (source->with) {
        struct select *body = source->with->select;

        source->with->select = NULL;
        note_stars(d, body);
        return sdb__select_walk(body, note_view_source, note_subquery_stars, d);
    }
    note_stars(d, source->select);
    if (!source->name) return true;
    named = sdb__schema_table(d->schema, d->table->database, source->name);
    if (named && named->is_view) note_view_text(d, named->text);
    if (sdb__name_compare(source->name, d->table->name) != 0) return true;
    d->reads_table = true;
    for (unsigned i = 0; i < source->column_count && !d->needs_column; i++)
        d->needs_column =
            source->columns[i].used && sdb__name_compare(source->columns[i].name, d->column) == 0;
    return true;
}

static sdb_status find_dependence(const struct schema *schema, const struct table *view,
                                  const struct table *table, const char *column, bool *out)
{
    struct dependence d = {{.allocator = schema->arena.allocator}, schema, table, column,
                           .needs_column = !column};
    struct matview_query query;
    const sdb_status status = sdb__matview_query(&d.arena, schema, view, NULL, 0, &query);

    if (status == SDB_OK) {
        note_view_text(&d, view->text);
        note_stars(&d, query.input);
        note_stars(&d, query.output);
        (void)sdb__select_walk(query.input, note_view_source, note_subquery_stars, &d);
        *out = d.reads_table && d.needs_column;
    } else { /* it may need a function that this connection lacks */
        *out = text_has_name(&d.arena, view->text, table->name);
    }
    sdb__arena_done(&d.arena);
    return status == SDB_INVALID ? SDB_OK : status;
}

static sdb_status refuse_dependents(const struct schema *schema, const struct table *table,
                                    const char *column, const char *verb, bool skips_maintained)
{
    const struct made *made;
    size_t position = 0;
    sdb_status status;

    while ((status = next_materialized(schema, table->database, &position, &made)) == SDB_OK) {
        bool depends;

        if (made->entry.id == table->id ||
            (skips_maintained && made->table->materialization == MATERIALIZED_CURRENT))
            continue;
        TRY(find_dependence(schema, made->table, table, column, &depends));
        if (depends)
            return FAIL(SDB_INVALID, "cannot %s %s: materialized view \"%s\" depends on it; drop "
                        "that view first", verb, table->name, made->entry.name);
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__matviews_allow(const struct schema *schema, const struct table *table,
                               const char *column, const char *verb)
{
    return refuse_dependents(schema, table, column, verb, false);
}

sdb_status sdb__matviews_allow_type(const struct schema *schema, const struct table *table,
                                    int column, const char *verb)
{
    const struct table *view;
    size_t position = 0;
    sdb_status status;

    if (!strict_has_note(table->columns[column].strict))
        return sdb__matviews_allow(schema, table, NULL, verb);
    TRY(refuse_dependents(schema, table, table->columns[column].name, verb, true));
    while ((status = sdb__matviews_next(schema, table, &position, &view)) == SDB_OK)
        TRY(sdb__matviews_allow(schema, view, NULL, verb));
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
