/* SPDX-License-Identifier: Apache-2.0 */
/* nested.c */
#include "sql-lite-frontend/api/nested.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/parse/token.h"

void sdb__text_add_bytes(struct sql_text *t, const char *what, size_t size)
{
    if (t->status == SDB_OK && size)
        t->status = sdb__buffer_append(t->allocator, &t->buffer, what, size);
}

void sdb__text_add(struct sql_text *t, const char *what)
{
    sdb__text_add_bytes(t, what, strlen(what));
}

void sdb__text_quote(struct sql_text *t, const char *what, char quote)
{
    sdb__text_add_bytes(t, &quote, 1);
    for (; *what; what++) {
        sdb__text_add_bytes(t, what, 1);
        if (*what == quote) sdb__text_add_bytes(t, &quote, 1);
    }
    sdb__text_add_bytes(t, &quote, 1);
}

void sdb__text_word(struct sql_text *t, const char *name)
{
    if (sdb__token_is_name(name))
        sdb__text_add(t, name);
    else
        sdb__text_name(t, name);
}

void sdb__text_place(struct sql_text *t, const char *schema, const char *name)
{
    sdb__text_name(t, schema);
    sdb__text_add(t, ".");
    sdb__text_name(t, name);
}

sdb_status sdb__text_keep(struct sql_text *t, struct arena *arena, const char **out)
{
    char *copy = NULL;

    sdb__text_add_bytes(t, "", 1);
    if (t->status == SDB_OK) copy = sdb__arena_alloc(arena, t->buffer.size);
    if (copy) *out = memcpy(copy, t->buffer.data, t->buffer.size);
    sdb__buffer_done(t->allocator, &t->buffer);
    return t->status == SDB_OK && !copy ? SDB_NOMEM : t->status;
}

struct select *sdb__text_select(struct parse *p, struct sql_text *t)
{
    struct parse inner = {0};
    const char *text = NULL;
    sdb_status status = sdb__text_keep(t, p->arena, &text);
    size_t size;

    if (p->status == SDB_OK) p->status = status;
    if (p->status == SDB_OK)
        p->status = sdb__parse_statement(p->arena, text, strlen(text), &inner, &size);
    if (p->status != SDB_OK) return NULL;
    p->text = inner.text; /* it is what places in the expressions are counted in */
    return inner.statement->select;
}

sdb_status sdb__nested_text(struct sdb_sql *sql, const char *text, size_t size, sdb_stmt **out)
{
    sdb_status status;

    sql->depth++;
    status = sdb_stmt_prepare(sql, text, size, out, NULL);
    sql->depth--;
    return status;
}

sdb_status sdb__nested_prepare(struct sdb_sql *sql, struct sql_text *t, sdb_stmt **out)
{
    sdb_status status = t->status;

    if (status == SDB_OK)
        status = sdb__nested_text(sql, (const char *)t->buffer.data, t->buffer.size, out);
    sdb__buffer_done(t->allocator, &t->buffer);
    return status;
}

sdb_status sdb__nested_judge(struct sdb_sql *sql, struct sql_text *t, const struct trigger *trigger)
{
    sdb_stmt *stmt = NULL;
    sdb_status status;

    sql->is_judging = true;
    sql->judged = trigger;
    status = sdb__nested_prepare(sql, t, &stmt);
    sql->is_judging = false;
    sdb_stmt_free(stmt);
    return status;
}

sdb_status sdb__nested_step(struct sdb_sql *sql, sdb_stmt *stmt)
{
    sdb_status status;

    if (++sql->depth > DEPTH_MOST + 1) /* the last action may look for a parent */
        status = FAIL(SDB_LIMIT, "foreign keys lead from row to row more than %d deep", DEPTH_MOST);
    else
        status = sdb_stmt_step(stmt);
    sdb_stmt_reset(stmt);
    sql->depth--;
    return status;
}

sdb_status sdb__nested_run(struct sdb_sql *sql, struct sql_text *t)
{
    sdb_stmt *stmt = NULL;
    sdb_status status = sdb__nested_prepare(sql, t, &stmt);

    if (status == SDB_OK) status = sdb__nested_step(sql, stmt);
    sdb_stmt_free(stmt);
    return status;
}
