/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_shadow.c: SQLite's shadow tables of a full-text table, as views that no schema lists.
 *
 * A query finds one if nothing else has its name. The last column of each view is its rowid.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/models/text/fts_table.h"
#include "sql-lite-frontend/parse/sql_text.h"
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
static void select_content(struct sql_text *text, const struct fts_table *table)
{
    const struct fts_config *config = &table->config;

    for (unsigned i = 0; i < config->column_count; i++) {
        char alias[24];

        if (config->content != FTS_CONTENT_STORED && !config->unindexed[i]) continue;
        (void)snprintf(alias, sizeof alias, " AS \"c%u", i);
        sdb__text_name(text, config->names[i]);
        sdb__text_add(text, alias);
        for (const char *at = config->names[i]; config->fts3_version && *at; at++)
            sdb__text_add_bytes(text, *at == '"' ? "\"\"" : at, *at == '"' ? 2 : 1);
        sdb__text_add(text, "\", ");
    }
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
        select_from_function(text, table, "1 AS id, block, 1 FROM fts5_totals");
    } else if (is_fts5 && !ascii_casecmp(suffix, "idx")) {
        /* It lists the pages of the segments in NAME_data, which has none. */
        sdb__text_add(text, "NULL AS segid, NULL AS term, NULL AS pgno, NULL WHERE 0");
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
