/* SPDX-License-Identifier: Apache-2.0 */
/* column_lookup.c: finds the column that a name or USING means in FROM (from_columns.h). */
#include <assert.h>

#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/resolve/failed_values.h"
#include "sql-lite-frontend/resolve/from_columns.h"
#include "sql-lite-frontend/types/typed_expr.h"

/* ---- qualifiers --------------------------------------------------------------------------- */

const char *sdb__column_schema(const struct source *source, unsigned column)
{
    if (source_is_group(source)) return source->columns[column].schema;
    if (source->table) return source->table->schema;
    if (!source->name || source->with) return "*";
    return source->column_count ? source->columns[0].schema : NULL; /* only a view has one */
}

/* A schema table has two names. With a database name, the temporary one has all four. */
static bool names_schema_table(const struct source *source, const struct expr *x)
{
    static const char main_names[] = "sqlite_master sqlite_schema";
    static const char temp_names[] = "sqlite_temp_master sqlite_temp_schema";

    if (source->alias || source->with || !source->select || !source->name) return false;
    if (sdb__words_contain(temp_names, source->name))
        return sdb__words_contain(temp_names, x->table) ||
               (x->schema && sdb__words_contain(main_names, x->table));
    if (!sdb__words_contain(main_names, source->name)) return false;
    return sdb__words_contain(main_names, x->table) ||
           (source->schema && sdb__name_compare(source->schema, "temp") == 0 &&
            sdb__words_contain(temp_names, x->table));
}

bool sdb__column_is_of(const struct source *source, unsigned column, const struct expr *x)
{
    const char *table =
        source_is_group(source) ? source->columns[column].table : source_qualifier(source);
    const char *schema = x->schema ? sdb__column_schema(source, column) : NULL;

    assert(x->table);
    if (!table || (schema && sdb__name_compare(schema, x->schema) != 0)) return false;
    return sdb__name_compare(table, x->table) == 0 || names_schema_table(source, x);
}

/* ---- matching ----------------------------------------------------------------------------- */

void sdb__lookup_set(struct column_lookup *lookup, const struct source *source, unsigned column)
{
    lookup->count = 1;
    lookup->first = (struct column_match){source, column, NULL};
    lookup->last = &lookup->first;
}

void sdb__lookup_append(struct parse *p, struct column_lookup *lookup, const struct source *source,
                        unsigned column)
{
    struct column_match *match = sdb__parse_array(p, 1, sizeof *match);

    assert(lookup->count);
    if (!match) return;
    *match = (struct column_match){source, column, NULL};
    lookup->last = lookup->last->next = match;
}

static void add_column_match(struct parse *p, struct column_lookup *lookup,
                             const struct source *source, unsigned column, const char *name)
{
    if (lookup->count && (lookup->last->source == source || sdb__using_column(source, name) < 0))
        lookup->count++;
    else if (!lookup->count || (source->join & JOIN_FULL) == JOIN_RIGHT)
        sdb__lookup_set(lookup, source, column);
    else if (source->join & JOIN_RIGHT)
        sdb__lookup_append(p, lookup, source, column);
}

/* `own` is the column's name in its table. */
static bool column_has_name(const struct fact *fact, const char *own, const char *name, bool hidden)
{
    if (fact->hidden != hidden) return false;
    if (fact_is_rowid(fact)) return sdb__name_is_rowid(name);
    return !((*own ^ *name) & ~('a' ^ 'A')) && sdb__name_compare(own, name) == 0;
}

static void look_in_table(struct parse *p, const struct expr *x, const struct select *core,
                          const struct source *source, bool hidden, struct column_lookup *out)
{
    for (unsigned i = 0; i < source->column_count; i++) {
        const struct fact *fact = &source->columns[i];

        if (!column_has_name(fact, fact->name, x->name, hidden)) continue;
        if (x->table && !sdb__column_is_of(source, i, x)) return;
        if (!x->table && fact->is_argument && core->resolving_args) return;
        /* The columns of new, old and excluded are marked as merged, and need their qualifier. */
        if (x->table || !fact->merged || source->using.first || source->natural)
            add_column_match(p, out, source, i, x->name);
        return;
    }
}

/* The tables of a group come before its alias. */
static void look_in_group(struct resolver *r, const struct expr *x, const struct source *source,
                          bool hidden, struct column_lookup *out)
{
    const bool is_limited = group_has_sqlite_limits(r, source->select);
    const struct item *item = source->select->result.first;
    bool is_found = false;

    for (unsigned i = 0; item; i++, item = item->next) {
        if (!column_has_name(&source->columns[i], item->name, x->name, hidden)) continue;
        if (x->table ? !sdb__column_is_of(source, i, x) : !is_limited && group_omits(source, i))
            continue;
        add_column_match(r->p, out, source, i, x->name);
        is_found = true;
        if (is_limited && fact_is_using_term(&source->columns[i])) break;
    }
    if (is_found || hidden || !x->table || x->schema || !source->alias ||
        sdb__name_compare(source->alias, x->table) != 0)
        return;
    for (unsigned i = 0; i < source->column_count; i++) {
        if (sdb__name_compare(source->columns[i].name, x->name) != 0) continue;
        add_column_match(r->p, out, source, i, x->name);
        return;
    }
}

void sdb__column_lookup(struct resolver *r, const struct expr *x, const struct select *core,
                        bool hidden, struct column_lookup *out)
{
    assert(!out->count);
    for (const struct source *s = core->from.first; s; s = s->next) {
        if (source_is_group(s) && s->columns) look_in_group(r, x, s, hidden, out);
        else look_in_table(r->p, x, core, s, hidden, out);
    }
}

void sdb__column_fail_ambiguous(struct parse *p, const struct expr *x)
{
    sdb__parse_fail(p, SDB_INVALID, x->at, "ambiguous column name: %s%s%s",
                    x->table ? x->table : "", x->table ? "." : "", x->name);
}

/* ---- reading ------------------------------------------------------------------------------ */

static void take_column(struct expr *x, const struct source *source, unsigned column)
{
    struct fact *fact = &source->columns[column];

    fact->used = true;
    if (source->with && column < source->with->fact_count) source->with->facts[column].used = true;
    x->kind = EXPR_COLUMN;
    x->source = source->number;
    x->column = (int)column;
    x->affinity = fact->affinity;
    x->collation = fact->collation;
    x->strict = fact->strict;
    x->keeps_fraction = fact->keeps_fraction;
    x->is_mixed_member = fact->is_mixed_member;
    x->param_type = fact->param_type;
    x->name = fact_is_rowid(fact) && !source_is_group(source) ? "rowid" : fact->name;
}

struct expr *sdb__source_column(struct parse *p, const struct source *source, unsigned column)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    take_column(x, source, column);
    return x;
}

static void read_match(struct resolver *r, struct expr *x, const struct select *core,
                       const struct column_match *match, bool asks)
{
    take_column(x, match->source, match->column);
    if (asks && !sdb__ask_column(r, match->source, match->column, x->at))
        *x = (struct expr){.kind = EXPR_VALUE, .at = x->at, .value = value_null()};
    sdb__check_failed_column(r, x, core);
}

/*
 * Has the merged column `x` compare like its first operand. REAL becomes NUMERIC if another operand
 * can supply an integer, which compares alike and promises less about the value.
 */
static void compare_like_first(struct parse *p, struct expr *x, const struct column_match *first)
{
    const struct fact *fact = &first->source->columns[first->column];
    uint8_t affinity = x->is_standard ? AFFINITY_NONE : fact->affinity;
    struct expr *inner;

    for (const struct column_match *m = first; m; m = m->next) {
        const struct fact *other = &m->source->columns[m->column];

        if (strict_is_own(other->strict)) return; /* the type decides */
        if (affinity == AFFINITY_REAL && other->affinity != affinity) affinity = AFFINITY_NUMERIC;
    }
    if (x->is_standard && fact->collation == ORDERED_BYTES) return;
    inner = sdb__expr_clone(p, x);
    if (p->status != SDB_OK) return;
    *x = (struct expr){.kind = EXPR_COLLATE, .was_column = true, .collation = fact->collation,
                       .affinity = affinity, .strict = inner->strict, .left = inner, .at = x->at,
                       .keeps_fraction = inner->keeps_fraction, .is_standard = inner->is_standard,
                       .is_mixed_member = inner->is_mixed_member};
}

void sdb__column_read(struct resolver *r, struct expr *x, const struct select *core,
                      const struct column_lookup *lookup, bool asks)
{
    struct items operands = {0};
    bool exists;

    assert(lookup->count);
    if (!lookup->first.next) {
        read_match(r, x, core, &lookup->first, asks);
        return;
    }
    for (const struct column_match *m = &lookup->first; m; m = m->next) {
        struct expr *operand = sdb__parse_alloc(r->p, sizeof *operand);

        if (r->p->status != SDB_OK) return;
        *operand = (struct expr){.at = x->at, .is_standard = core->is_standard};
        read_match(r, operand, core, m, asks);
        operands = sdb__parse_add(r->p, operands, operand, (struct token){0});
    }
    *x = (struct expr){.kind = EXPR_CALL, .name = "coalesce", .list = operands, .at = x->at,
                       .function = sdb__function_find(NULL, "coalesce", 2, &exists),
                       .is_standard = core->is_standard};
    if (r->p->status == SDB_OK) sdb__resolve_strict(r, x);
    if (r->p->status == SDB_OK) compare_like_first(r->p, x, &lookup->first);
}

/* ---- USING and NATURAL ----------------------------------------------------------------------- */

int sdb__using_column(const struct source *source, const char *name)
{
    if (!source->using.first && !source->natural) return -1;
    for (unsigned i = 0; i < source->column_count; i++)
        if (source->columns[i].merged && sdb__name_compare(source->columns[i].name, name) == 0)
            return (int)i;
    return -1;
}

int sdb__using_candidate(const struct source *source, const char *name, bool takes_hidden)
{
    for (unsigned i = 0; i < source->column_count; i++) {
        const struct fact *fact = &source->columns[i];

        if ((!fact->hidden || (fact->is_argument && takes_hidden)) &&
            sdb__name_compare(fact->name, name) == 0)
            return (int)i;
    }
    return -1;
}

void sdb__using_merge(struct parse *p, const struct source *source, unsigned column,
                      struct column_lookup *out)
{
    const char *name = source->columns[column].name;

    sdb__lookup_set(out, source, column);
    for (const struct source *s = source->next; s; s = s->next) {
        const int other = s->join & JOIN_RIGHT ? sdb__using_column(s, name) : -1;

        if (other < 0) continue;
        if (s->join & JOIN_LEFT) sdb__lookup_append(p, out, s, (unsigned)other);
        else sdb__lookup_set(out, s, (unsigned)other);
    }
}

/* In the standard dialect, a join reaches back only to the last comma. */
static const struct source *left_side_start(const struct select *core, const struct source *right)
{
    const struct source *start = core->from.first;

    for (const struct source *s = start; core->is_standard && s != right; s = s->next)
        if (s->join == JOIN_INNER && !s->on && !s->using.first && !s->natural && !s->match)
            start = s;
    return start;
}

/* SQLite takes the first of several columns on the left, unless the query has a RIGHT JOIN. */
static bool needs_unique_left(const struct select *core)
{
    for (const struct source *s = core->from.first; s; s = s->next)
        if (s->join & JOIN_RIGHT) return true;
    return core->is_standard;
}

/* Only a group in the standard dialect can show two columns of one name. */
static bool has_second_column(const struct source *source, unsigned column)
{
    for (unsigned i = column + 1; source_is_group(source) && i < source->column_count; i++)
        if (!source->columns[i].hidden && !group_omits(source, i) &&
            sdb__name_compare(source->columns[i].name, source->columns[column].name) == 0)
            return true;
    return false;
}

/*
 * After a RIGHT JOIN, SQLite still compares by the affinity and collation of the leftmost column.
 * Where the right one has the same, it stands in alone, so that its indexes can be used.
 */
static bool replaces_left(const struct select *core, const struct column_lookup *left,
                          const struct source *source, unsigned column)
{
    const struct fact *first = &left->first.source->columns[left->first.column];

    if (source->join & JOIN_LEFT) return false;
    return core->is_standard || (first->affinity == source->columns[column].affinity &&
                                 first->collation == source->columns[column].collation);
}

static void find_left_operand(struct parse *p, const struct select *core,
                              const struct source *right, const char *name,
                              struct column_lookup *out)
{
    for (const struct source *s = left_side_start(core, right); s != right; s = s->next) {
        const int found = sdb__using_candidate(s, name, !right->natural);
        const unsigned column = (unsigned)found;

        if (found < 0) continue;
        if (out->count && !s->columns[column].merged) {
            out->count += needs_unique_left(core);
        } else if (!out->count || (s->join & JOIN_RIGHT && replaces_left(core, out, s, column))) {
            sdb__lookup_set(out, s, column);
        } else if (s->join & JOIN_RIGHT) {
            sdb__lookup_append(p, out, s, column);
        }
        out->count += has_second_column(s, column);
        if (out->count > 1) return;
    }
}

/* Returns false if the left side has no such column. `written` is NULL for NATURAL. */
static bool join_by_column(struct resolver *r, struct select *core, struct source *right,
                           unsigned column, const struct item *written)
{
    const char *name = right->columns[column].name;
    const uint32_t at = written ? written->at : right->at;
    struct expr *x = sdb__parse_alloc(r->p, sizeof *x), *y = sdb__parse_alloc(r->p, sizeof *y);
    struct column_lookup left = {0}, own;

    find_left_operand(r->p, core, right, name, &left);
    if (!left.count) return false;
    if ((left.count > 1 || has_second_column(right, column)) && !r->has_old_names)
        sdb__parse_fail(r->p, SDB_INVALID, at, "ambiguous reference to %s in USING()", name);
    if (r->p->status != SDB_OK) return true;
    if (written) {
        sdb__watch_column(r, left.first.source, (int)left.first.column, at);
        sdb__watch_column(r, right, (int)column, at);
    }
    x->at = y->at = at;
    sdb__lookup_set(&own, right, column);
    sdb__column_read(r, x, core, &left, false);
    sdb__column_read(r, y, core, &own, false);
    right->columns[column].merged = true;
    x = sdb__parse_binary(r->p, right->match == JOIN_ASOF && written && !written->next ? OP_GE
                                                                                       : OP_EQ,
                          x, y);
    x->is_standard = core->is_standard;
    if (r->p->status == SDB_OK) sdb__resolve_strict(r, x);
    right->on = right->on ? sdb__parse_binary(r->p, OP_AND, right->on, x) : x;
    return true;
}

void sdb__resolve_using(struct resolver *r, struct select *core, struct source *right)
{
    for (const struct item *i = right->using.first; i && r->p->status == SDB_OK; i = i->next) {
        const int column = sdb__using_candidate(right, i->name, true);

        if (column >= 0 && (right->columns[column].merged || /* it is named twice */
                            join_by_column(r, core, right, (unsigned)column, i)))
            continue;
        sdb__watch_miss(r);
        sdb__parse_fail(r->p, SDB_INVALID, i->at,
                        "cannot join using column %s - column not present in both tables", i->name);
    }
    for (unsigned i = 0; right->natural && i < right->column_count && r->p->status == SDB_OK; i++)
        if (sdb__using_candidate(right, right->columns[i].name, false) == (int)i)
            (void)join_by_column(r, core, right, i, NULL);
}
