/* SPDX-License-Identifier: Apache-2.0 */
/* extended_statements.c: builds the syntax tree of the statements that SQLite lacks. */
#include <sdb/sql.h>

#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/parse/sql_text.h"

const char sdb__default_value[] = "DEFAULT";

struct statement *sdb__parse_copy(struct parse *p, struct copy copy, struct select *select)
{
    struct statement *s = sdb__parse_plain(p, STATEMENT_COPY, (struct token){0});
    struct items columns = {0};

    s->copy = sdb__parse_alloc(p, sizeof *s->copy);
    *s->copy = copy;
    s->select = select;
    if (select || copy.is_from) return s;
    s->select = sdb__parse_select_source(p, copy.table);
    for (const struct item *i = copy.columns.first; i; i = i->next) {
        struct expr *x = sdb__parse_alloc(p, sizeof *x);

        *x = (struct expr){.kind = EXPR_NAME, .name = i->name, .at = i->at};
        columns = items_with(p, columns, x);
    }
    if (columns.count) s->select->result = columns;
    return s;
}

struct expr *sdb__parse_default(struct parse *p, struct token word, bool is_in_values)
{
    struct expr *x = sdb__parse_constant(p, value_null(), (uint32_t)(word.text - p->text));

    x->name = sdb__default_value;
    p->stray_defaults += is_in_values;
    return x;
}

void sdb__parse_take_defaults(struct parse *p, const struct select *rows)
{
    for (const struct rows *row = rows->before ? NULL : rows->values; row; row = row->next)
        for (const struct item *i = row->items.first; i; i = i->next)
            p->stray_defaults -= i->expr->name == sdb__default_value;
}

void sdb__parse_merge(struct parse *p, struct change *change)
{
    enum { CLAUSES_MAX = 100 };
    const uint32_t at = change->table->at;
    unsigned count = 0, actions = 0;

    for (const struct merge_clause *c = change->merge; c; c = c->next, count++) {
        if (!c->action) continue;
        if ((c->action->kind == STATEMENT_INSERT) != (c->match == MERGE_SOURCE_ONLY))
            sdb__parse_fail(p, SDB_INVALID, at, "WHEN NOT MATCHED takes INSERT; WHEN MATCHED and "
                            "WHEN NOT MATCHED BY SOURCE take UPDATE or DELETE");
        c->action->change->table = sdb__parse_alloc(p, sizeof *change->table);
        *c->action->change->table = *change->table;
        c->action->change->is_merge_action = true;
        actions++;
    }
    if (!actions)
        sdb__parse_fail(p, SDB_INVALID, at, "MERGE needs a clause with INSERT, UPDATE or DELETE");
    if (count > CLAUSES_MAX)
        sdb__parse_fail(p, SDB_LIMIT, at, "too many WHEN clauses; the limit is %d", CLAUSES_MAX);
}

void sdb__parse_name_index(struct parse *p, struct definition *d)
{
    struct sql_text name = {.allocator = p->arena->allocator};
    sdb_status status;

    if (p->status != SDB_OK) return;
    sdb__text_add(&name, d->on);
    for (const struct item *key = d->keys.first; key; key = key->next) {
        sdb__text_add(&name, "_");
        sdb__text_add(&name, key->expr->kind == EXPR_NAME ? key->expr->name : "expr");
    }
    sdb__text_add(&name, "_idx");
    status = sdb__text_keep(&name, p->arena, &d->name);
    if (status != SDB_OK) p->status = status;
}

void sdb__parse_operator_class(struct parse *p, struct method_spec *spec, struct token token)
{
    const char *at = token.text;
    const bool is_spatial = sdb__phrase_match(at, p->end, "gist_geometry_ops_nd") != NULL;

    if (p->status != SDB_OK) return;
    if (is_spatial ? sdb__name_compare(spec->name, "gist") != 0
                   : sdb__name_compare(spec->name, "hnsw") != 0 &&
                         sdb__name_compare(spec->name, "ivfflat") != 0)
        sdb__syntax_error(p, token, token);
    spec->operator_class = sdb__parse_name(p, next_word(&at, p->end));
}
