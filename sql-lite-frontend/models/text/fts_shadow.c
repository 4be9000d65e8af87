/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_shadow.c: SQLite's shadow tables of a full-text table, as views.
 *
 * A query finds one if nothing else has its name. The last column of each view is its rowid.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/models/text/fts_table.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/pragma/catalog_shadow.h"
#include "sql-lite-frontend/resolve/resolve.h"

static void select_from_function(struct sql_text *text, const struct fts_table *table,
                                 const char *start)
{
    sdb__text_add(text, start);
    sdb__text_add(text, "(");
    sdb__text_quote(text, table->instance->name, '\'');
    sdb__text_add(text, ", ");
    sdb__text_quote(text, table->instance->schema, '\'');
    sdb__text_add(text, ")");
}

/* FTS5 calls the columns c0, c1 and so on. FTS3 appends their names. */
static void add_content_name(struct sql_text *text, const struct fts_config *config,
                             unsigned column)
{
    char start[24];

    (void)snprintf(start, sizeof start, "\"c%u", column);
    sdb__text_add(text, start);
    for (const char *at = config->names[column]; config->fts3_version && *at; at++)
        sdb__text_add_bytes(text, *at == '"' ? "\"\"" : at, *at == '"' ? 2 : 1);
    sdb__text_add(text, "\"");
}

static bool is_content_column(const struct fts_config *config, unsigned column)
{
    return config->content == FTS_CONTENT_STORED || config->unindexed[column];
}

/* A table with stored content and locale=1 has a column lN for each indexed column. */
static bool has_locale_column(const struct fts_config *config, unsigned column)
{
    return config->locale && config->content == FTS_CONTENT_STORED && !config->unindexed[column];
}

static void select_locales(struct sql_text *text, const struct fts_table *table)
{
    for (unsigned i = 0; i < table->config.column_count; i++) {
        char rest[40];

        if (!has_locale_column(&table->config, i)) continue;
        sdb__text_add(text, "fts5_get_locale(");
        sdb__text_name(text, table->instance->name);
        (void)snprintf(rest, sizeof rest, ", %u) AS l%u, ", i, i);
        sdb__text_add(text, rest);
    }
}

static void select_content(struct sql_text *text, const struct fts_table *table)
{
    const struct fts_config *config = &table->config;

    for (unsigned i = 0; i < config->column_count; i++) {
        if (!is_content_column(config, i)) continue;
        sdb__text_name(text, config->names[i]);
        sdb__text_add(text, " AS ");
        add_content_name(text, config, i);
        sdb__text_add(text, ", ");
    }
    select_locales(text, table);
    if (config->language) {
        sdb__text_name(text, config->language);
        sdb__text_add(text, " AS langid, ");
    }
    sdb__text_add(text, config->fts3_version ? "docid AS rowid FROM " : "rowid FROM ");
    sdb__text_place(text, table->instance->schema, table->instance->name);
}

/* Writes what follows SELECT. False: the table has no such shadow table. */
static bool select_shadow(struct sql_text *text, const struct fts_table *table, const char *suffix)
{
    const bool is_fts5 = !table->config.fts3_version;

    if (!ascii_casecmp(suffix, "content") && fts_has_records(table)) {
        sdb__text_add(text, is_fts5 ? "rowid AS id, " : "docid, ");
        select_content(text, table);
    } else if (!ascii_casecmp(suffix, "docsize") && table->config.columnsize) {
        sdb__text_add(text, is_fts5 ? "id, sz" : "id AS docid, sz AS size");
        select_from_function(text, table, ", id AS rowid FROM fts5_sizes");
    } else if (is_fts5 && !ascii_casecmp(suffix, "config")) {
        select_from_function(text, table, "*, NULL FROM (SELECT k, v FROM fts5_config");
        sdb__text_add(text, " UNION ALL VALUES('version', 4))");
    } else if (is_fts5 && !ascii_casecmp(suffix, "data")) {
        select_from_function(text, table, "id, block, id AS rowid FROM fts5_blocks");
    } else if (is_fts5 && !ascii_casecmp(suffix, "idx")) {
        select_from_function(text, table, "1 AS segid, term, 2 * (id & 0x7fffffff) AS pgno, NULL "
                                          "FROM fts5_blocks");
        sdb__text_add(text, " WHERE term NOT NULL");
    } else {
        return false;
    }
    return true;
}

static struct table *shadow_view(struct resolver *r, const struct table *owner, const char *name)
{
    struct sql_text text = {.allocator = r->schema->sql->allocator};
    struct table *view = sdb__parse_array(r->p, 1, sizeof *view);
    struct method_ref ref = {.table = owner};
    struct opened *opened;
    bool exists;

    if (!view) return NULL;
    r->p->status = sdb__instance_get(r->schema->sql, &ref, false, &opened);
    if (r->p->status != SDB_OK) return NULL;
    *view = (struct table){.name = name, .schema = owner->schema, .database = owner->database,
                           .is_view = true};
    sdb__text_add(&text, "CREATE VIEW shadow AS SELECT ");
    exists = sdb__fts_is_method(opened->instance.method) &&
             select_shadow(&text, opened->instance.self, strrchr(name, '_') + 1);
    sdb__instance_put(opened);
    r->p->status = sdb__text_keep(&text, r->p->arena, &view->text);
    return exists && r->p->status == SDB_OK ? view : NULL;
}

struct table *sdb__fts_find_shadow(struct resolver *r, struct source *source)
{
    const char *suffix = strrchr(source->name, '_');
    const size_t size = suffix ? (size_t)(suffix - source->name) : 0;
    char *name = suffix ? sdb__parse_array(r->p, size + 1, 1) : NULL;
    const struct table *owner;

    if (!name) return NULL;
    memcpy(name, source->name, size);
    owner = schema_use(r->p, r->schema, sdb__resolve_place(r, source), name);
    if (!owner || !owner->spec ||
        !sdb__fts_is_method(sdb__method_of(r->schema->sql, owner->spec, false)))
        return NULL;
    return shadow_view(r, owner, source->name);
}

/* ---- definitions -------------------------------------------------------------------------- */

static const char *declare_content(struct parse *p, const struct fts_table *table)
{
    const struct fts_config *config = &table->config;
    struct sql_text text = {.allocator = table->instance->allocator};
    const char *columns = NULL;

    sdb__text_add(&text, config->fts3_version ? "(docid" : "(id");
    sdb__text_add(&text, " INTEGER PRIMARY KEY");
    for (unsigned i = 0; i < config->column_count; i++) {
        if (!is_content_column(config, i)) continue;
        sdb__text_add(&text, ", ");
        add_content_name(&text, config, i);
    }
    for (unsigned i = 0; i < config->column_count; i++) {
        char name[24];

        (void)snprintf(name, sizeof name, ", l%u", i);
        if (has_locale_column(config, i)) sdb__text_add(&text, name);
    }
    sdb__text_add(&text, config->language ? ", langid)" : ")");
    p->status = sdb__text_keep(&text, p->arena, &columns);
    return columns;
}

void sdb__fts_add_shadows(struct parse *p, const struct schema *schema, const struct table *owner,
                          struct shadow_table **list)
{
    struct method_ref ref = {.table = owner};
    const struct fts_table *table;
    struct opened *opened;

    if (!sdb__fts_is_method(sdb__method_of(schema->sql, owner->spec, false))) return;
    p->status = sdb__instance_get(schema->sql, &ref, false, &opened);
    if (p->status != SDB_OK) return;
    if (!sdb__fts_is_method(opened->instance.method)) { /* a module that was since dropped */
        sdb__instance_put(opened);
        return;
    }
    table = opened->instance.self;
    if (fts_has_records(table))
        sdb__shadow_add(p, schema, owner, "content", declare_content(p, table), list);
    if (table->config.columnsize)
        sdb__shadow_add(p, schema, owner, "docsize",
                        table->config.fts3_version ? "(docid INTEGER PRIMARY KEY, size BLOB)"
                                                   : "(id INTEGER PRIMARY KEY, sz BLOB)", list);
    if (!table->config.fts3_version) {
        sdb__shadow_add(p, schema, owner, "data", "(id INTEGER PRIMARY KEY, block BLOB)", list);
        sdb__shadow_add(p, schema, owner, "idx",
                        "(segid, term, pgno, PRIMARY KEY(segid, term)) WITHOUT ROWID", list);
        sdb__shadow_add(p, schema, owner, "config", "(k PRIMARY KEY, v) WITHOUT ROWID", list);
    } else if (table->config.content == FTS_CONTENT_NONE) {
        sdb__shadow_add(p, schema, owner, "segdir", SHADOW_UNREADABLE, list);
    }
    sdb__instance_put(opened);
}
