/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geo_serial.c: SERIAL PRIMARY KEY in a new table that has a column such as geometry(Point).
 *
 * Such a definition was written for PostGIS, which numbers the rows. By SQLite's rules every key
 * would be NULL. The stored definition has INTEGER instead, so existing tables keep their meaning.
 * A plain `geometry` column does not count: that definition is valid in SQLite, whose rules apply.
 */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/models/geo/geo_sql.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/parse/sql_text.h"

static bool is_spatial_type(const char *type)
{
    const char *end = type + strlen(type), *at = strchr(type, '(');
    struct token modifier = {"", 0};

    if (!at) return false;
    at++;
    (void)sdb__token_next(&at, end, &modifier);
    if (!modifier.size || !ascii_is_alpha(*modifier.text)) return false;
    return sdb__phrase_match(type, end, "geometry") || sdb__phrase_match(type, end, "geography");
}

static bool is_serial_key(const struct definition *d, const struct column_definition *column)
{
    bool is_key = false;

    if (!*column->type || !sdb__words_contain("serial bigserial smallserial", column->type))
        return false;
    for (const struct constraint *c = column->constraints.first; c; c = c->next) {
        if (c->kind == CONSTRAINT_DEFAULT) return false;
        is_key |= c->kind == CONSTRAINT_PRIMARY;
    }
    for (const struct constraint *c = d->constraints.first; c; c = c->next)
        is_key |= c->kind == CONSTRAINT_PRIMARY && c->columns.count == 1 &&
                  c->columns.first->expr->kind == EXPR_NAME &&
                  sdb__name_compare(c->columns.first->expr->name, column->name) == 0;
    return is_key;
}

sdb_status sdb__geo_adapt_table(struct parse *p, const char **text)
{
    const struct definition *d = p->statement->definition;
    const struct column_definition *key = NULL;
    struct sql_text adapted = {.allocator = p->arena->allocator};
    bool is_spatial = false;
    struct token type;
    const char *at;
    size_t size;

    for (const struct column_definition *c = d->columns; c; c = c->next) {
        is_spatial |= is_spatial_type(c->type);
        if (is_serial_key(d, c)) key = c;
    }
    if (!key || !is_spatial || d->without_rowid) return SDB_OK;
    assert(p->text == *text);
    at = *text + key->at;
    (void)sdb__token_next(&at, p->end, &type); /* the name */
    (void)sdb__token_next(&at, p->end, &type);
    sdb__text_add_bytes(&adapted, *text, (size_t)(type.text - *text));
    sdb__text_add(&adapted, ascii_is_space(type.text[-1]) ? "INTEGER" : " INTEGER");
    if (ascii_is_alnum(*at)) sdb__text_add(&adapted, " "); /* the type was in quotes */
    sdb__text_add(&adapted, at);
    TRY(sdb__text_keep(&adapted, p->arena, text));
    *p = (struct parse){.arena = p->arena};
    return sdb__parse_statement(p->arena, *text, strlen(*text), p, &size);
}
