/* SPDX-License-Identifier: Apache-2.0 */
/* shorthands.c: forms of the extended syntax that expand in place (extended_query.h). */
#include "sql-lite-frontend/resolve/extended_query.h"

/* ---- text that SQLite parses in another way ----------------------------------------------- */

bool sdb__resolve_typed_literal(struct resolver *r, struct expr *x, struct select *core)
{
    struct item *item = core && core->resolving_result ? core->result.first : NULL;
    struct token type, text;
    const char *at, *end;

    while (item && (x->at < item->at || x->at - item->at >= item->size)) item = item->next;
    if (!item || !item->name || x->table || !sdb__name_is_literal_type(x->name)) return false;
    at = r->p->text + x->at;
    end = r->p->text + item->at + item->size;
    (void)sdb__token_next(&at, end, &type);
    (void)sdb__token_next(&at, end, &text);
    if (type.size != strlen(x->name) || !text.size || *text.text != '\'') return false;
    item->name = NULL;
    *x = *sdb__parse_cast_to(r->p, OP_CAST, sdb__parse_literal(r->p, text), type);
    sdb__resolve_over(r, x, core);
    return true;
}

const char *sdb__column_hint(const struct resolver *r, const struct expr *x)
{
    /* The positions in a table's definition are not positions in the statement. */
    const bool has_text = !r->is_definition && !r->builtins_only && r->p->text + x->at < r->p->end;

    if (x->table) return "";
    if ((has_text && r->p->text[x->at] == '[' &&
         (strchr("0123456789'", *x->name) || strchr(x->name, ','))) ||
        sdb__name_compare(x->name, "array") == 0)
        return "; sdb does not support lists here: use list_value(), or PRAGMA dialect = standard";
    return "";
}

/* The right side of `a IN b` was parsed as a table or a list. NULL: it is no single value. */
static struct expr *searched_text(struct parse *p, const struct expr *in)
{
    const struct source *table = in->select ? in->select->from.first : NULL;
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    if (!in->select) return in->list.count == 1 ? in->list.first->expr : NULL;
    if (!table || !sdb__phrase_match(p->text + in->select->at, p->end, "in"))
        *x = (struct expr){.kind = EXPR_SELECT, .select = in->select, .at = in->at};
    else if (table->is_call)
        x = sdb__parse_named_call(p, table->name, table->args, table->at);
    else if (p->text[table->at] == '\'' && !table->schema)
        x = sdb__parse_constant(p, value_text(table->name, strlen(table->name)), table->at);
    else
        *x = (struct expr){.kind = EXPR_NAME, .table = table->schema, .name = table->name,
                           .at = table->at};
    return x;
}

void sdb__resolve_position(struct resolver *r, struct expr *x)
{
    struct expr **in = &x->list.first->expr, *text;

    if (r->is_definition || sdb__name_compare(x->name, "position") != 0 || resolver_defines(r, x))
        return;
    /* a IN b || c was parsed as (a IN b) || c. */
    while ((*in)->op == OP_CONCAT || (*in)->kind == EXPR_CAST) in = &(*in)->left;
    text = (*in)->kind == EXPR_IN ? searched_text(r->p, *in) : NULL;
    if (!text || r->p->status != SDB_OK) return;
    x->name = "instr";
    x->list = items_with(r->p, x->list, (*in)->left);
    *in = text;
}

/* ---- stars and column aliases ------------------------------------------------------------- */

const struct item *sdb__star_modifier(struct resolver *r, const struct expr *star,
                                      const struct select *core, const struct source *source,
                                      unsigned column)
{
    const struct fact *fact = &source->columns[column];
    const char *table = fact->table ? fact->table : source->alias ? source->alias : source->name;
    const struct item *found = NULL;

    for (struct item *i = star->list.first; i; i = i->next) {
        struct expr name = *i->expr;

        if (sdb__name_compare(name.name, fact->name) != 0 ||
            (name.table && (!table || sdb__name_compare(name.table, table) != 0)))
            continue;
        if (found)
            sdb__parse_fail(r->p, SDB_INVALID, name.at,
                            "column %s is excluded, replaced or renamed twice", name.name);
        if (i->is_star && name.left)
            sdb__parse_fail(r->p, SDB_INVALID, name.at, "ambiguous column name: %s", name.name);
        name.source = source->number;
        name.column = (int)column;
        sdb__watch_name(r, &name, core);
        i->is_star = true; /* it has matched */
        found = i;
    }
    return found;
}

void sdb__star_check_modifiers(struct resolver *r, const struct expr *star)
{
    for (const struct item *i = star->list.first; i; i = i->next) {
        if (i->is_star) continue;
        sdb__watch_miss(r);
        sdb__parse_fail(r->p, SDB_INVALID, i->expr->at, "no such column: %s", i->expr->name);
    }
}

void sdb__resolve_column_aliases(struct resolver *r, struct source *source)
{
    const struct item *alias = source->column_aliases;

    if (r->p->status != SDB_OK) return;
    for (unsigned i = 0; alias && i < source->column_count; i++, alias = alias->next)
        source->columns[i].name = alias->name;
    if (alias)
        sdb__parse_fail(r->p, SDB_INVALID, alias->at, "too many column aliases: %s has %u columns",
                        source->alias, source->column_count);
}

/* ---- GROUP BY ALL and ORDER BY ALL -------------------------------------------------------- */

static bool is_not_computed_over(void *core, struct expr *x)
{
    return x->owner != core;
}

static bool is_not_column_of(void *context, struct expr *x)
{
    const struct select *core = context;

    for (const struct source *s = core->from.first; s && x->kind == EXPR_COLUMN; s = s->next)
        if (s->number == x->source) return false;
    return true;
}

static bool is_implied_key(struct select *core, struct expr *x)
{
    return sdb__expr_walk_deep(x, is_not_computed_over, core) &&
           !sdb__expr_walk_deep(x, is_not_column_of, core);
}

/* Walks a copy of a result column, and cuts off its aggregates and keys. */
static bool has_one_value_per_group(void *context, struct expr *x)
{
    struct select *core = context;
    bool is_grouped = x->owner == core && !x->window;

    for (const struct item *i = core->result.first; i && !is_grouped; i = i->next)
        is_grouped = sdb__expr_same(i->expr, x) && is_implied_key(core, i->expr);
    if (is_grouped) *x = (struct expr){.kind = EXPR_VALUE};
    return is_not_column_of(core, x);
}

void sdb__expand_group_all(struct resolver *r, struct select *core)
{
    struct parse *p = r->p;
    const uint32_t at = core->group.first->expr->at;
    const struct items copies = sdb__items_copy(p, &core->result);
    int64_t place = 1;

    core->group = (struct items){0};
    sdb__parse_count(p, SDB_LIMIT_COLUMNS, copies.count, at);
    for (const struct item *i = copies.first; i && p->status == SDB_OK; i = i->next, place++)
        if (is_implied_key(core, i->expr))
            core->group = items_with(p, core->group, sdb__parse_constant(p, value_int(place), at));
        else if (!sdb__expr_walk_deep(i->expr, has_one_value_per_group, core))
            sdb__parse_fail(p, SDB_INVALID, i->at, "this expression mixes aggregated and other "
                            "columns; replace GROUP BY ALL with a list of terms");
}

void sdb__expand_order_all(struct parse *p, struct select *select, unsigned column_count)
{
    const struct item *all = select->order.first;
    struct item *terms = sdb__parse_array(p, column_count, sizeof *terms);

    if (!terms) return;
    select->order = (struct items){0};
    for (unsigned i = 0; i < column_count; i++) {
        terms[i] = *all;
        terms[i].expr = sdb__parse_constant(p, value_int(i + 1), all->expr->at);
        select->order = sdb__parse_append(select->order, (struct items){&terms[i], &terms[i], 1});
    }
}
