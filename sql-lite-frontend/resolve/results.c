/* SPDX-License-Identifier: Apache-2.0 */
/* results.c: what the columns of a select are, and are called (resolve.h). */
#include <stdio.h>
#include <string.h>

#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/resolve/compound_affinity.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/types/typed_expr.h"
#include "sql-lite-frontend/types/type_distance.h"
#include "sql-lite-frontend/types/type_vector.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/typing.h"

static const char *result_name(struct resolver *r, const struct item *item)
{
    const struct expr *x = item->expr;
    uint32_t size = item->size;
    char *name;

    if (item->name) return item->name;
    /* a query that another one reads has its columns called as they are without COLLATE */
    while (x->kind == EXPR_COLLATE && (r->at.queries > 1 || r->views)) x = x->left;
    x = expr_unchecked(x);
    if (x->kind == EXPR_COLUMN && x->name) return x->name;
    while (size && strchr(" \t\r\n", r->p->text[item->at + size - 1])) size--;
    name = sdb__parse_array(r->p, size + 1, 1);
    if (name) memcpy(name, r->p->text + item->at, size);
    return name;
}

/* Is it the number of a row? That has no collation, for it is never text. */
static bool is_number(const struct fact *fact)
{
    return fact && fact->of && !fact->of->without_rowid &&
           (fact->of_column == ROWID || fact->of_column == fact->of->rowid);
}

/* The result counts only if somebody wrote it: a change reads all columns, as does the catalog. */
static void count_lists(struct parse *p, const struct select *core)
{
    if (!core->is_part && !core->grouped && !core->value_names)
        sdb__parse_count(p, SDB_LIMIT_COLUMNS, core->column_count, core->at);
    sdb__parse_count(p, SDB_LIMIT_COLUMNS, core->group.count, core->at);
    sdb__parse_count(p, SDB_LIMIT_COLUMNS, core->order.count, core->at);
}

/* Does it only pick among the rows of its sources? */
static bool hands_on(const struct select *core)
{
    return !core->before && !core->order.count && !core->distinct && !core->aggregates &&
           !core->group.count && !core->windowed;
}

/* In a statement's own result, the rowid is named after the INTEGER PRIMARY KEY. */
static void name_rowid(const struct resolver *r, struct fact *fact, const struct fact *from)
{
    if (r->at.queries <= 1 && !r->views && is_number(from) && fact_is_rowid(from) &&
        !from->table && from->of_column >= 0)
        fact->name = from->of->columns[from->of_column].name;
}

/* `from` is the column that `x` reads, or NULL. */
static void trace_origin(struct fact *fact, const struct expr *x, const struct fact *from)
{
    if (x->kind == EXPR_SELECT && x->select->column_count == 1) from = x->select->columns;
    fact->origin = fact->inner_origin = !from ? fact : from->origin ? from->inner_origin : from;
}

static bool returns_geometry(const struct expr *x, const struct select *core)
{
    const struct fact *from = sdb__expr_fact(x, core);
    unsigned position = 0;

    if (x->kind == EXPR_SELECT && x->select->column_count == 1) from = x->select->columns;
    if (from) return from->is_geometry || (from->type && sdb__type_name_is_spatial(from->type));
    if (sdb__expr_is_choice(x)) {
        for (const struct item *i = x->list.first; i; i = i->next)
            if (sdb__choice_returns(x, position++) && returns_geometry(i->expr, core)) return true;
        return x->right && returns_geometry(x->right, core);
    }
    return x->kind == EXPR_CALL && x->function &&
           sdb__words_contain("st_* geometry", x->function->name) &&
           !sdb__words_contain("st_asbinary st_asewkb st_asmvt", x->function->name) &&
           sdb__expr_type(x).type == STRICT_BLOB;
}

/* A column of a compound holds geometries, distances or vectors if one of its arms does. */
static void note_model_values(struct fact *fact, const struct expr *x, const struct select *core,
                              unsigned column)
{
    const struct select *before = core->before;

    fact->is_geometry = returns_geometry(x, core);
    fact->is_distance = sdb__expr_has_distance(x, core);
    fact->vector_format = (uint8_t)sdb__vector_format_returned(x, core);
    if (!before || column >= before->column_count) return;
    fact->is_geometry |= before->columns[column].is_geometry;
    fact->is_distance |= before->columns[column].is_distance;
    fact->vector_format =
        (uint8_t)vector_format_of_both(fact->vector_format, before->columns[column].vector_format);
}

void sdb__resolve_facts(struct resolver *r, struct select *core)
{
    const struct items *list = core->values ? &core->values->items : &core->result;
    const struct item *last = core->values ? core->values->last->items.first : list->first;
    unsigned count = 0;
    bool written;

    core->column_count = list->count;
    core->columns = sdb__parse_array(r->p, list->count, sizeof *core->columns);
    for (const struct item *i = list->first; core->columns && i; i = i->next, count++) {
        struct fact *fact = &core->columns[count];
        const struct fact *from;

        if (core->values) {
            fact->name = core->value_names ? core->value_names[count]
                                           : sdb__values_column_name(r->p, count + 1);
        } else {
            fact->name = result_name(r, i);
        }
        from = sdb__expr_fact(i->expr, core);
        trace_origin(fact, i->expr, from);
        if (!i->name) name_rowid(r, fact, from);
        if (from) {
            fact->type = from->type;
            fact->of = from->of;
            fact->of_column = from->of_column;
        }
        fact->affinity = (uint8_t)sdb__expr_affinity(i->expr);
        fact->collation = (uint8_t)sdb__expr_collation(i->expr, &written);
        fact->strict = sdb__expr_type(i->expr);
        fact->keeps_fraction = i->expr->keeps_fraction ||
                               (core->before && count < core->before->column_count &&
                                core->before->columns[count].keeps_fraction);
        fact->is_mixed_member = i->expr->is_mixed_member ||
                                (core->before && count < core->before->column_count &&
                                 core->before->columns[count].is_mixed_member);
        note_model_values(fact, i->expr, core, count);
        if (!fact->strict.type && strict_is_plain_bits(i->expr->strict))
            fact->strict.places = PLACES_OF_BIT_FIELD;
        fact->drops_json = !from || from->drops_json || (!from->of && !hands_on(core));
        fact->own_affinity = (uint8_t)sdb__expr_affinity(last->expr);
        fact->own_collation = (uint8_t)sdb__expr_collation(last->expr, &written);
        last = last->next;
        fact->has_collation = sdb__expr_has_collation(i->expr) && !is_number(from);
        if (core->before && count < core->before->column_count &&
            core->before->columns[count].has_collation && !(core->is_standard && written)) {
            fact->collation = core->before->columns[count].collation; /* the first one's counts */
            fact->has_collation = true;
        }
    }
    if (core->values) sdb__resolve_values_types(r, core);
    if (core->values && r->p->status == SDB_OK) sdb__affinity_of_values(core);
    if (!core->before && r->p->status == SDB_OK) sdb__type_param_columns(r->p, core);
    count_lists(r->p, core);
    if (r->watch && r->watch->sees_select && r->p->status == SDB_OK)
        r->watch->sees_select(r->watch, core);
}

/*
 * SQLite names the columns of a subquery or CTE before it resolves them, so `b.id` in a join in
 * parentheses gives "id" and `oid` gives "oid". The standard dialect needs the written name only
 * for the merged column of a FULL JOIN, which is not a column once it is resolved.
 */
struct written_name *sdb__written_names(struct resolver *r, const struct select *core)
{
    struct written_name *names = NULL;
    unsigned count = 0;

    if (!core->is_standard && (r->at.queries <= r->view_queries + 1 || r->has_old_names))
        return NULL;
    for (const struct item *i = core->result.first; i; i = i->next) {
        const struct expr *x = i->expr;

        while (x->kind == EXPR_COLLATE && !core->is_standard) x = x->left;
        if (i->name || x->kind != EXPR_NAME || (core->is_standard && x->table)) continue;
        if (!names) names = sdb__parse_array(r->p, core->result.count + 1, sizeof *names);
        if (!names) return NULL;
        names[count++] = (struct written_name){i, x->name};
    }
    return names;
}

void sdb__name_as_written(struct select *core, const struct written_name *names)
{
    const struct item *item = core->result.first;

    for (unsigned i = 0; item; i++, item = item->next) {
        if (item != names->item) continue;
        if (item->expr->kind != EXPR_VALUE &&
            (!core->is_standard || expr_unchecked(item->expr)->kind != EXPR_COLUMN))
            core->columns[i].name = names->name;
        names++;
    }
}

/* The length of a name without a suffix such as ":1". */
static size_t stem_length(const char *name)
{
    const char *colon = strrchr(name, ':');

    return colon && !colon[1 + strspn(colon + 1, "0123456789")] ? (size_t)(colon - name)
                                                                : strlen(name);
}

static bool has_name(const struct fact *facts, unsigned count, const char *name)
{
    for (unsigned i = 0; i < count; i++)
        if (sdb__name_compare(facts[i].name, name) == 0) return true;
    return false;
}

void sdb__facts_tell_apart(struct parse *p, struct fact *facts, unsigned count)
{
    enum { IN_TURN = 4 }; /* beyond so many the place is taken: trying each would take long */

    for (unsigned i = 1; i < count && p->status == SDB_OK; i++) {
        const char *name = facts[i].name;

        for (unsigned tries = 1; has_name(facts, i, facts[i].name); tries++) {
            size_t size = strlen(name) + 12;
            char *other = sdb__parse_array(p, size, 1);

            if (!other) return;
            (void)snprintf(other, size, "%.*s:%u", (int)stem_length(name), name,
                           tries <= IN_TURN ? tries : tries + i);
            facts[i].name = other;
        }
    }
}
