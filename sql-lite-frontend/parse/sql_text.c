/* SPDX-License-Identifier: Apache-2.0 */
#include "sql-lite-frontend/parse/sql_text.h"

#include <string.h>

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
