/* SPDX-License-Identifier: Apache-2.0 */
/*
 * star_columns.c: expands * and table.*, and the implied * of a group (from_columns.h).
 *
 * The two dialects lay out a group differently. For (a FULL JOIN b USING (k)), with brackets around
 * the columns that * leaves out:
 *
 *     SQLite      k, a.x, [a.k], [a.rowid], [b.k], b.y, [b.rowid]
 *     standard    a.x, k, [a.k], [a.rowid], [b.k], b.y, [b.rowid]
 *
 * SQLite puts a *using term*, which is the bare name, before the table that precedes the join.
 * The standard layout keeps the left column's place, and adds a column only if the values differ.
 */
#include <assert.h>

#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/resolve/from_columns.h"

/* Whether a RIGHT or FULL JOIN follows, and a join that follows merges this name. */
static bool is_merged_later(const struct source *source, const char *name)
{
    bool has_right = false, is_merged = false;

    for (const struct source *s = source->next; s; s = s->next)
        has_right = has_right || s->join & JOIN_RIGHT;
    for (const struct source *s = source->next; s && has_right; s = s->next)
        is_merged = is_merged || sdb__using_column(s, name) >= 0;
    return is_merged;
}

/* Whether the qualifier of `source` can also mean another table. */
static bool shares_qualifier(const struct select *core, const struct source *source)
{
    const char *name = source_qualifier(source);

    for (const struct source *s = core->from.first; s && name; s = s->next)
        if (source_is_group(s) || (s != source && source_qualifier(s) &&
                                   sdb__name_compare(source_qualifier(s), name) == 0))
            return true;
    return false;
}

/* Resolves by name where SQLite does. With `is_merged`, the value is that of the bare name. */
static struct expr *star_column(struct resolver *r, const struct select *core,
                                const struct source *source, unsigned column, bool is_merged)
{
    const bool is_group = source_is_group(source);
    const bool is_limited = group_has_sqlite_limits(r, is_group ? source->select : core);
    struct expr name = {.kind = EXPR_NAME, .name = source->columns[column].name, .at = core->at};
    struct expr *x = sdb__parse_alloc(r->p, sizeof *x);
    struct column_lookup lookup = {0};

    is_merged = is_merged && is_merged_later(source, name.name);
    if (is_limited && (is_merged || (is_group && core->from.count == 1))) {
        sdb__column_lookup(r, &name, core, false, &lookup);
    } else if (!is_merged && (is_limited || (source->table && !source->alias)) &&
               shares_qualifier(core, source)) {
        name.table = source_qualifier(source);
        name.schema = is_group ? NULL : sdb__column_schema(source, column);
        sdb__column_lookup(r, &name, core, false, &lookup);
    } else if (is_merged) {
        sdb__using_merge(r->p, source, column, &lookup);
    } else {
        sdb__lookup_set(&lookup, source, column);
    }
    if (lookup.count > 1) sdb__column_fail_ambiguous(r->p, &name);
    if (!lookup.count)
        sdb__parse_fail(r->p, SDB_INVALID, name.at, "no such column: %s", name.name);
    if (r->p->status != SDB_OK) return x;
    x->at = core->at;
    x->schema = source->table ? source->table->schema : NULL;
    x->table = is_group ? source->columns[column].table : source_qualifier(source);
    sdb__column_read(r, x, core, &lookup, true);
    return x;
}

static bool star_includes(const struct resolver *r, const struct expr *star,
                          const struct source *source, unsigned column)
{
    if (source->columns[column].hidden) return false;
    if (!star->table) return !source->columns[column].merged && !group_omits(source, column);
    if (source_is_group(source) && source->alias && !group_has_sqlite_limits(r, source->select) &&
        sdb__name_compare(source->alias, star->table) == 0)
        return !group_omits(source, column);
    return sdb__column_is_of(source, column, star);
}

static struct items add_star_item(struct parse *p, struct items list, struct expr *x,
                                  const char *name)
{
    list = items_with_name(p, list, x, name);
    list.last->is_star = true;
    return list;
}

static struct items columns_of_star(struct resolver *r, const struct expr *star,
                                    struct select *core)
{
    struct items list = {0};

    for (const struct source *s = core->from.first; s; s = s->next)
        for (unsigned i = 0; i < s->column_count && r->p->status == SDB_OK; i++) {
            const char *name = s->columns[i].name;
            const struct item *modifier;
            struct expr *x;

            if (!star_includes(r, star, s, i)) continue;
            sdb__watch_qualifier(r, s, star);
            modifier = star->list.first ? sdb__star_modifier(r, star, core, s, i) : NULL;
            if (modifier && modifier->expr->left)
                list = add_star_item(r->p, list, modifier->expr->left, name);
            if (modifier && (modifier->expr->left || !modifier->name)) continue;
            x = star_column(r, core, s, i, !star->table);
            x->at = star->at;
            list = add_star_item(r->p, list, x, modifier ? modifier->name : name);
        }
    if (r->p->status != SDB_OK) return list;
    if (!list.count && !star->list.first) list = sdb__expand_struct_star(r->p, star, core);
    if (star->list.first)
        sdb__star_check_modifiers(r, star);
    else if (!list.count && star->table)
        sdb__parse_fail(r->p, SDB_INVALID, star->at, "no such table: %s", star->table);
    else if (!list.count)
        sdb__parse_fail(r->p, SDB_INVALID, star->at, "no tables specified");
    return list;
}

void sdb__expand_stars(struct resolver *r, struct select *core)
{
    struct items list = {0};

    for (struct item *i = core->result.first, *next; i && r->p->status == SDB_OK; i = next) {
        struct items more = {i, i, 1};

        next = i->next;
        i->next = NULL;
        if (i->expr->star && i->expr->kind == EXPR_NAME) more = columns_of_star(r, i->expr, core);
        if (more.count) list = sdb__parse_append(list, more);
    }
    if (core->result.count && !list.count)
        sdb__parse_fail(r->p, SDB_INVALID, core->at, "EXCLUDE leaves no result columns");
    core->result = list;
}

/* ---- groups ---------------------------------------------------------------------------------- */

struct group_layout {
    struct resolver *r;
    struct select *group;
    struct items results;
    struct fact *labels; /* one for each result: name, schema, table, hidden and merged */
    unsigned capacity;
};

static void add_group_result(struct group_layout *g, struct expr *x, const char *name,
                             struct fact label)
{
    if (g->r->p->status != SDB_OK) return;
    assert(g->results.count < g->capacity);
    g->labels[g->results.count] = label;
    g->results = items_with_name(g->r->p, g->results, x, name);
    g->results.last->is_star = true;
}

/* `inner` is the column's result item if `source` is itself a group. */
static void add_table_column(struct group_layout *g, const struct source *source, unsigned column,
                             const struct item *inner, bool is_omitted)
{
    const struct fact *fact = &source->columns[column];
    struct fact label = {.name = fact->name, .schema = sdb__column_schema(source, column),
                         .table = inner ? fact->table : source_qualifier(source),
                         .hidden = fact->hidden, .merged = is_omitted};
    struct column_lookup rowid;
    struct expr *x;

    if (inner && fact_is_using_term(fact)) label.table = NULL;
    if (!fact->hidden) {
        x = star_column(g->r, g->group, source, column, false);
    } else {
        /* SQLite shows a rowid through one pair of parentheses only, and no other hidden column. */
        if (!fact_is_rowid(fact) || (inner && !g->group->is_standard)) return;
        label.name = g->group->is_standard ? "rowid" : "_ROWID_";
        x = sdb__parse_alloc(g->r->p, sizeof *x);
        sdb__lookup_set(&rowid, source, column);
        sdb__column_read(g->r, x, g->group, &rowid, true);
    }
    add_group_result(g, x, inner ? inner->name : label.name, label);
}

static const struct item *first_inner_item(const struct source *source)
{
    return source_is_group(source) ? source->select->result.first : NULL;
}

/* ---- the standard layout ------------------------------------------------------------------ */

static void lay_out_standard(struct group_layout *g, const struct source *source)
{
    const struct item *inner = first_inner_item(source);

    for (unsigned i = 0; i < source->column_count; i++, inner = inner ? inner->next : NULL) {
        const struct fact *fact = &source->columns[i];
        bool is_omitted = fact->merged || group_omits(source, i);
        struct column_lookup merged = {0};

        if (!is_omitted && !fact->hidden) sdb__using_merge(g->r->p, source, i, &merged);
        if (merged.count && merged.last->source != source) {
            struct expr *x = sdb__parse_alloc(g->r->p, sizeof *x);

            sdb__column_read(g->r, x, g->group, &merged, true);
            add_group_result(g, x, fact->name, (struct fact){.name = fact->name});
            is_omitted = true;
        }
        add_table_column(g, source, i, inner, is_omitted);
    }
}

/* ---- SQLite's layout ---------------------------------------------------------------------- */

static void add_using_term(struct group_layout *g, const char *name)
{
    struct expr *x = sdb__parse_alloc(g->r->p, sizeof *x);
    struct column_lookup lookup = {0};

    if (g->r->p->status != SDB_OK) return;
    *x = (struct expr){.kind = EXPR_NAME, .name = name, .at = g->group->at};
    sdb__column_lookup(g->r, x, g->group, false, &lookup);
    if (!lookup.count) sdb__column_lookup(g->r, x, g->group, true, &lookup);
    if (lookup.count > 1) sdb__column_fail_ambiguous(g->r->p, x);
    if (!lookup.count) sdb__parse_fail(g->r->p, SDB_INVALID, x->at, "no such column: %s", name);
    if (g->r->p->status == SDB_OK) sdb__column_read(g->r, x, g->group, &lookup, true);
    add_group_result(g, x, name, (struct fact){.name = name, .schema = "", .table = ""});
}

static void lay_out_as_sqlite(struct group_layout *g, const struct source *source)
{
    const struct source *next = source->next;
    const struct item *inner = first_inner_item(source);

    for (const struct item *i = next ? next->using.first : NULL; i; i = i->next)
        add_using_term(g, i->name);
    for (unsigned i = 0; next && next->natural && i < next->column_count; i++)
        if (next->columns[i].merged) add_using_term(g, next->columns[i].name);
    for (unsigned i = 0; i < source->column_count; i++, inner = inner ? inner->next : NULL) {
        const struct fact *fact = &source->columns[i];

        add_table_column(g, source, i, inner,
                         fact->merged || group_omits(source, i) ||
                             (next && sdb__using_column(next, fact->name) >= 0));
    }
}

/*
 * Whether the using term for `name` is unambiguous, and precedes every column of that name.
 * Otherwise SQLite refuses the group or the bare name.
 */
static bool term_covers_name(struct resolver *r, const struct select *group, const char *name)
{
    const struct source *first = group->from.first;
    struct column_lookup lookup = {0};

    sdb__column_lookup(r, &(struct expr){.kind = EXPR_NAME, .name = name}, group, false, &lookup);
    while (sdb__using_candidate(first, name, true) < 0) first = first->next;
    return lookup.count == 1 && sdb__using_column(first->next, name) >= 0;
}

static bool takes_sqlite_layout(struct resolver *r, const struct select *group)
{
    if (group->is_standard || r->is_materialized) return false;
    if (group_has_sqlite_limits(r, group)) return true;
    for (const struct source *s = group->from.first; s; s = s->next)
        for (unsigned i = 0; i < s->column_count; i++)
            if (s->columns[i].merged && !term_covers_name(r, group, s->columns[i].name))
                return false;
    return true;
}

/* Makes the names unique. A column that has to give way to a using term is left out of *. */
static void name_as_sqlite(struct group_layout *g)
{
    const unsigned count = g->results.count;
    const char **before = (const char **)sdb__parse_array(g->r->p, count, sizeof *before);

    if (!before) return;
    for (unsigned i = 0; i < count; i++) before[i] = g->labels[i].name;
    sdb__facts_tell_apart(g->r->p, g->labels, count);
    for (unsigned term = 0; term < count; term++) {
        const struct item *item = g->results.first;

        if (!fact_is_using_term(&g->labels[term])) continue;
        for (unsigned i = 0; item; i++, item = item->next)
            if (i > term && g->labels[i].name != before[i] &&
                sdb__name_compare(g->labels[term].name == before[term] ? before[i] : item->name,
                                  before[term]) == 0)
                g->labels[i].merged = true;
    }
}

struct fact *sdb__group_expand(struct resolver *r, struct select *group)
{
    const bool is_sqlite = takes_sqlite_layout(r, group);
    struct group_layout g = {.r = r, .group = group};

    assert(group->grouped);
    for (const struct source *s = group->from.first; s; s = s->next)
        g.capacity += 2 * s->column_count + s->using.count;
    g.labels = sdb__parse_array(r->p, g.capacity, sizeof *g.labels);
    for (const struct source *s = group->from.first; s && r->p->status == SDB_OK; s = s->next)
        (is_sqlite ? lay_out_as_sqlite : lay_out_standard)(&g, s);
    if (r->p->status == SDB_OK && !group->is_standard && !r->is_materialized) name_as_sqlite(&g);
    group->result = g.results;
    return r->p->status == SDB_OK ? g.labels : NULL;
}

void sdb__group_label(struct select *group, const struct fact *labels)
{
    for (unsigned i = 0; i < group->column_count; i++) {
        struct fact *fact = &group->columns[i];

        fact->name = labels[i].name;
        fact->schema = labels[i].schema;
        fact->table = labels[i].table;
        fact->hidden = labels[i].hidden;
        fact->merged = labels[i].merged;
    }
}
