/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rename_texts.c: texts in double quotes, which a new column would be taken for (rename.h).
 *
 * Idea: "c" is a text while the table has no column c. An index whose entries were made of that
 *   text would be wrong once there is one, so its definition is written anew with 'c'.
 *   One that says rowid, true or false stands in the way of a column of that name.
 * Not here: views, triggers and the table's own rules. RENAME COLUMN rewrites their strings with
 *   its other places (alter.c). After ADD COLUMN they mean the column, as in SQLite.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/rename.h"

struct search {
    const char *name;
    uint32_t from;            /* in the text */
    const struct expr *found; /* the first from there on */
};

static bool look(void *context, struct expr *x)
{
    struct search *s = context;

    if (x->kind == EXPR_NAME && x->at >= s->from &&
        (!s->found || x->at < s->found->at) && sdb__name_compare(x->name, s->name) == 0)
        s->found = x;
    return true;
}

static const struct expr *find_next(const struct index *index, const char *name, uint32_t from)
{
    struct search s = {name, from, NULL};

    for (unsigned i = 0; i < index->count; i++)
        (void)sdb__expr_walk(index->parts[i].expr, look, &s);
    (void)sdb__expr_walk(index->where, look, &s);
    return s.found;
}

/* As a whole part of a key even 'c' names a column. */
static bool is_part(const struct index *index, const struct expr *x)
{
    for (unsigned i = 0; i < index->count; i++) {
        const struct expr *part = index->parts[i].expr;

        if (part && (part->kind == EXPR_COLLATE ? part->left : part) == x) return true;
    }
    return false;
}

static sdb_status write_anew(struct sdb_stmt *stmt, const struct index *index, const char *name)
{
    struct entry entry = {index->id, "index", index->name, index->table->name,
                          sdb_keyspace_name(index->keyspace), NULL, false};
    struct sql_text to = {.allocator = stmt->run.allocator};
    const char *text = index->text, *end = text + strlen(text);
    int database = index->table->database;
    uint32_t from = 0, size;

    for (const struct expr *x; (x = find_next(index, name, from)) != NULL; from = x->at + size) {
        sdb__text_add_bytes(&to, text + from, x->at - from);
        if (is_part(index, x)) sdb__text_add(&to, "+");
        sdb__text_quote(&to, x->name, '\'');
        (void)sdb__token_read(text + x->at, end, &size);
    }
    sdb__text_add(&to, text + from);
    TRY(sdb__text_keep(&to, &stmt->arena, &entry.text));
    return sdb__schema_put(stmt->sql->databases[database].db, stmt->run.txns[database], &entry);
}

static bool is_text_always(const struct index *index, const char *name)
{
    const struct expr *x = find_next(index, name, 0);

    while (x && x->quoted) x = find_next(index, name, x->at + 1);
    return !x && !sdb__name_is_rowid(name);
}

sdb_status sdb__rename_texts(struct sdb_stmt *stmt, const struct table *table, const char *name)
{
    if (sdb__table_column(table, name) >= 0) return SDB_OK;
    for (const struct index *i = table->indexes; i; i = i->next) {
        if (!find_next(i, name, 0)) continue;
        if (!is_text_always(i, name)) return sdb__rename_refuse("index", i->name, name);
        TRY(write_anew(stmt, i, name));
    }
    return sdb__session_schema(stmt->sql, stmt->run.txns);
}
