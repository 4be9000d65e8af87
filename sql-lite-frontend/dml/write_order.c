/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_order.c: the order of rows in SQLite's dialect.
 *
 * SQLite has two ways to run an UPDATE or DELETE. With two passes, it collects the keys of the rows
 * and then changes them in key order. With one pass, it changes each row when its scan reaches it,
 * so the order is that of the index that it scans. It takes two passes whenever a change could
 * disturb the scan.
 *
 * sdb always reads all rows first, by the path that its own planner prefers. This file predicts
 * SQLite's order and makes it the ORDER BY of that query, which costs nothing if the path has the
 * same order. A statement whose result cannot depend on the order gets none.
 *
 * The prediction of the index uses the row counts that SQLite assumes without ANALYZE.
 */
#include "sql-lite-frontend/dml/write_order.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/resolve/extended_query.h"

/* ---- the effects of a change -------------------------------------------------------------- */

static void note_keys(const struct writer *w, struct row_effects *e)
{
    const struct table *table = w->table;
    bool has_replacing_key;

    e->changes_key = table->without_rowid
                         ? sdb__changes_reach_parts(table, e->changes, table->key, table->key_count)
                         : e->changes[table->column_count];
    e->changes_unique = e->changes_key;
    has_replacing_key = e->changes_key && table->rowid_conflict == CONFLICT_REPLACE;
    for (const struct index *i = table->indexes; i; i = i->next) {
        if (!i->unique || !(e->changes_key || sdb__changes_reach_index(e->changes, i))) continue;
        e->changes_unique = true;
        has_replacing_key |= i->conflict == CONFLICT_REPLACE;
    }
    e->may_replace = w->conflict == CONFLICT_DEFAULT
                         ? has_replacing_key : w->conflict == CONFLICT_REPLACE && e->changes_unique;
}

static bool is_fired_by(const struct changer *c, const struct row_effects *e,
                        const struct trigger *t)
{
    if (t->event == STATEMENT_DELETE && e->may_replace)
        return c->writer->eval.run->sql->pragmas.recursive_triggers;
    return sdb__trigger_is_fired(t, c->writer->table, (enum statement_kind)c->kind, c->targets,
                                 c->target_count);
}

static bool changes_parent_key(const struct table *table, const bool *changes,
                               const struct reference *key)
{
    for (const struct item *name = key->target.first; name; name = name->next) {
        const int column = sdb__table_column(table, name->name);

        if (column >= 0 && changes[column]) return true;
    }
    for (unsigned i = 0; !key->target.first && i < table->column_count; i++)
        if (table->columns[i].is_key && changes[i]) return true;
    return false;
}

static void note_foreign_keys(const struct schema *schema, const struct changer *c,
                              struct row_effects *e)
{
    const struct table *table = c->writer->table;
    const bool deletes = c->kind == STATEMENT_DELETE;
    struct child_key child = {0};

    for (const struct reference *key = table->references; key; key = key->next)
        for (unsigned i = 0; i < key->count; i++)
            e->has_foreign_keys |= deletes || e->changes[key->columns[i]];
    while (sdb__schema_next_child(schema, table, &child)) {
        const struct actions actions = child.reference->actions;
        const bool updates = changes_parent_key(table, e->changes, child.reference);

        e->has_foreign_keys |= deletes || updates;
        e->may_cascade |= (updates && actions.on_update > ACTION_RESTRICT) ||
                          ((deletes || e->may_replace) && actions.on_delete > ACTION_RESTRICT);
    }
}

bool sdb__row_effects(struct planner *planner, const struct changer *c, struct row_effects *out)
{
    const struct table *table = c->writer->table;

    assert(c->kind == STATEMENT_UPDATE || c->kind == STATEMENT_DELETE);
    *out = (struct row_effects){
        .changes = sdb__plan_alloc(planner, table->column_count + 1, sizeof(bool))};
    if (!out->changes) return false;
    sdb__writer_mark_changes(c->writer, c->targets, c->target_count, out->changes);
    note_keys(c->writer, out);
    for (const struct trigger *t = table->triggers; t; t = t->next)
        out->has_triggers |= is_fired_by(c, out, t);
    if (!planner->run->sql->pragmas.references || c->is_view || planner->run->sql->is_judging)
        return true;
    if (!schema_complete(planner->p, planner->schema)) return false;
    note_foreign_keys(planner->schema, c, out);
    return true;
}

bool sdb__table_cascades(const struct schema *schema, const struct table *table)
{
    struct child_key child = {0};

    while (sdb__schema_next_child(schema, table, &child))
        if (child.reference->actions.on_update > ACTION_RESTRICT ||
            child.reference->actions.on_delete > ACTION_RESTRICT)
            return true;
    return false;
}

/* ---- the index that SQLite scans ---------------------------------------------------------- */

/* SQLite's assumptions. A cost of 1 is one step of a binary search. */
#define TABLE_ROWS 1048576.0
#define SEARCH_COST 20.0
#define ROW_COST 3.03

struct covering {
    const struct source *source;
    const struct index *index;
};

static bool has_column(const struct index *index, int column)
{
    for (unsigned i = 0; i < index->count; i++)
        if (index->parts[i].column == column) return true;
    return false;
}

static bool is_in_index(void *context, struct expr *x)
{
    const struct covering *of = context;
    const struct table *table = of->source->table;
    const int column = sdb__from_column(x, of->source);

    /* SQLite overlooks the primary key's columns in the index of a UNIQUE constraint. */
    return column < 0 || has_column(of->index, column) ||
           (table->without_rowid && table->columns[column].is_key && of->index->text);
}

static const char *find_word(const char *text, const char *word)
{
    while (*text && ascii_ncasecmp(text, word, strlen(word)) != 0) text++;
    return *text ? text : NULL;
}

/* The size of a value in units of 4 bytes. Only text and blobs are larger than 1. */
static unsigned assumed_width(const struct table *table, int column)
{
    const struct column *c = column >= 0 ? &table->columns[column] : NULL;
    const char *length;
    unsigned long bytes;

    if (!c || c->affinity > AFFINITY_TEXT || !c->type || !*c->type) return 1;
    length = find_word(c->type, "char");
    if (!length) length = find_word(c->type, "blob(");
    bytes = length ? strtoul(length + strcspn(length, "0123456789"), NULL, 10) : 16;
    return bytes < 1016 ? (unsigned)bytes / 4 + 1 : 255;
}

/* The cost of reading an entry, from 1 to 3 by its share of a row. NULL: the table's own key. */
static double entry_cost(const struct table *table, const struct index *index)
{
    unsigned row = table->rowid < 0, entry = !table->without_rowid;

    if (!index && !table->without_rowid) return ROW_COST;
    for (unsigned i = 0; i < table->column_count; i++) {
        row += assumed_width(table, (int)i);
        if (!index || (table->without_rowid && table->columns[i].is_key &&
                       !has_column(index, (int)i)))
            entry += assumed_width(table, (int)i);
    }
    for (unsigned i = 0; index && i < index->count; i++)
        entry += assumed_width(table, index->parts[i].column);
    return exp2((1 + floor(15 * round(10 * log2(4.0 * entry)) / round(10 * log2(4.0 * row)))) / 10);
}

/* The rows that a path finds for one key. */
static double assumed_rows(const struct table *table, const struct choice *path)
{
    double rows = path->index && path->index->where ? TABLE_ROWS / 2 : TABLE_ROWS;

    if (path->equal_count == count_key_parts(table, path->index) &&
        (!path->index || (path->index->unique && !path->is)))
        return 1;
    if (path->equal_count) rows = fmax(11.0 - path->equal_count, 5) * (path->is ? 2 : 1);
    if (path->pattern || (path->lower && path->upper)) return fmax(rows / 64, 2);
    if (path->lower || path->upper) return fmax(rows / 4, 2);
    return path->not_null ? rows * 0.9 : rows;
}

/* SQLite drops IS NOT NULL on a NOT NULL column. Otherwise it is a bound in its collation. */
static bool skips_nulls(const struct table *table, const struct part *part)
{
    const struct column *column = part->column >= 0 ? &table->columns[part->column] : NULL;

    return column && !column->not_null &&
           part_has_collation(part, column->collation, column_collation(column));
}

static double assumed_cost(const struct from *f, struct index *index)
{
    const struct table *table = f->sources[0]->table;
    struct covering covering = {f->sources[0], index};
    struct choice path;
    double keys = 1, each = entry_cost(table, index);
    const bool is_bounded = sdb__from_key_terms(f, 0, index, &path);

    for (unsigned k = 0; path.lists >> k; k++)
        if (path.lists >> k & 1) keys *= fmax(key_list_of(path.equal_by[k])->values->among_rows, 1);
    if (index) {
        path.not_null = path.not_null && path.equal_count < index->count &&
                        skips_nulls(table, &index->parts[path.equal_count]);
        if (!is_bounded && !path.not_null && !index->where && !f->sources[0]->indexed_by &&
            !table->without_rowid)
            return INFINITY;
        if (!sdb__expr_walk(f->core->where, is_in_index, &covering)) each += ROW_COST;
    }
    return keys * (SEARCH_COST + assumed_rows(table, &path) * each);
}

/* NULL: the table's own key. Of two equal indexes, SQLite takes the newer. */
static const struct index *predict_index(struct from *f)
{
    const struct index *best = NULL;
    double least;

    sdb__from_add_key_lists(f);
    least = from_has_keys(f, 0, NULL) ? assumed_cost(f, NULL) : INFINITY;
    for (struct index *index = f->sources[0]->table->indexes; index; index = index->next) {
        const double cost = from_has_keys(f, 0, index) ? assumed_cost(f, index) : INFINITY;

        if (isinf(cost) || cost > least) continue;
        least = cost;
        best = index;
    }
    return best;
}

/* ---- ORDER BY ----------------------------------------------------------------------------- */

static void add_part(const struct from *f, struct resolver *r, struct select *search,
                     const struct part *part)
{
    const struct source *source = search->from.first;
    const unsigned column = part->column >= 0 ? (unsigned)part->column
                                              : source->table->column_count;
    struct expr *x = sdb__parse_alloc(r->p, sizeof *x);

    *x = (struct expr){.kind = EXPR_COLLATE, .collation = part->collation,
                       .name = part->own_collation, .at = source->at,
                       .left = part->expr ? sdb__from_over(f, source, part->expr)
                                          : sdb__source_column(r->p, source, column)};
    if (!x->left) return;
    sdb__collate_resolve(r, x);
    search->order = sdb__parse_add(r->p, search->order, x, (struct token){0});
    if (r->p->status == SDB_OK) search->order.last->descending = part->descending;
}

static void order_by(const struct from *f, struct resolver *r, struct select *search,
                     const struct index *index)
{
    const struct table *table = search->from.first->table;

    for (unsigned i = 0; index && i < index->count; i++) add_part(f, r, search, &index->parts[i]);
    if (!table->without_rowid) add_part(f, r, search, &(struct part){.column = ROWID});
    for (unsigned i = 0; table->without_rowid && i < table->key_count; i++)
        add_part(f, r, search, &table->key[i]);
}

static bool is_order_visible(const struct changer *c, const struct row_effects *e)
{
    const struct writer *w = c->writer;
    const struct hooks *hooks = &w->eval.run->sql->hooks;

    if (c->set || e->has_triggers || e->may_cascade || e->changes_unique || hooks->row ||
        hooks->before_row || w->conflict == CONFLICT_FAIL)
        return true;
    for (unsigned i = 0; i < w->table->column_count; i++)
        if (e->changes[i] && w->table->columns[i].null_conflict != CONFLICT_DEFAULT) return true;
    return c->kind == STATEMENT_DELETE && e->has_foreign_keys; /* RESTRICT within the table */
}

/* SQLite implements RETURNING by a trigger, and LIMIT by a subquery. */
static bool needs_two_passes(const struct changer *c, const struct change *change,
                             const struct row_effects *e)
{
    return e->has_triggers || e->has_foreign_keys || e->changes_key || e->may_replace ||
           (c->kind == STATEMENT_UPDATE && c->writer->conflict == CONFLICT_REPLACE) ||
           change->returning.count || change->limit || sdb__expr_has_select(change->where);
}

bool sdb__order_as_sqlite(struct planner *planner, struct resolver *r, struct changer *c,
                          const struct change *change, const struct row_effects *effects,
                          struct select *search)
{
    const struct table *table = c->writer->table;
    struct resolved *resolved = NULL;
    struct from f = {.planner = planner, .cells = c->cells, .rows = 1, .last_right = -1,
                     .wanted = INFINITY, .resolved = &resolved, .core = search};
    bool is_one_pass = !needs_two_passes(c, change, effects);
    const struct index *index = NULL;

    if (c->is_view || table->spec || c->is_joined || MUTANT(rows_changed_in_scan_order) ||
        (!change->returning.count && !is_order_visible(c, effects)))
        return false;
    if (search->limit || search->order.count) {
        c->sorts_by_key = search->limit != NULL;
        return false;
    }
    if (is_one_pass && table->indexes) {
        planner->next_source = r->next_source;
        if (!sdb__from_read(&f, search)) return false;
        f.named = f.count;
        index = predict_index(&f);
        r->next_source = planner->next_source;
    }
    if (index && sdb__changes_reach_index(effects->changes, index)) {
        is_one_pass = false;
        index = NULL;
    }
    order_by(&f, r, search, index);
    return is_one_pass;
}

/* ---- INSERT ------------------------------------------------------------------------------- */

/* SQLite inserts each row as it is computed, but computes all first for triggers and RETURNING. */
void sdb__order_insert(struct changer *c, struct select *select)
{
    if (!c->writer->has_sqlite_order || !c->is_direct || !sdb__select_reads_last_rowid(select))
        return;
    c->is_direct = c->reads_singly = !c->triggers && !c->returning;
}
