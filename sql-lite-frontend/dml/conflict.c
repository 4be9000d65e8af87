/* SPDX-License-Identifier: Apache-2.0 */
/*
 * conflict.c: in which order unique keys are tried, and which ON CONFLICT is for which (writer.h).
 *
 * A row may be in the way of several others. What ON CONFLICT names comes first, in that order; who
 * removes others comes last, for one that fails or ignores the row spares them that.
 *
 * Within each of these groups, the standard order takes the row's own key and then the indexes from
 * the oldest. SQLite's order takes the indexes from the newest, and counts the key of a WITHOUT
 * ROWID table among them. It tries the rowid before them, unless that alone replaces.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/time_keys.h"

static bool part_has_named_collation(const struct writer *w, const struct part *part, uint8_t named)
{
    return sdb__part_is_time(w->table, part) ? time_collation(named) == ORDERED_TIMESTAMP
                                             : named == sdb__collate_part(w->planner->schema, part);
}

/* Does an expression of ON CONFLICT name a part of a key? NULL: the row's number. */
static bool is_part(const struct writer *w, const struct expr *x, const struct part *part)
{
    if (part && part->expr) return x == part->expr;
    if (x->kind == EXPR_COLLATE) {
        if (!part || !part_has_named_collation(w, part, x->collation)) return false;
        x = x->left;
    }
    if (x->kind != EXPR_COLUMN) return false;
    if (part) return x->column == part->column;
    return x->column == w->table->rowid || x->column == (int)w->table->column_count; /* rowid */
}

bool sdb__upsert_is_for(const struct writer *w, const struct upsert *upsert,
                        const struct index *index)
{
    const struct part *parts = index ? index->parts : w->table->key;
    unsigned count = index ? index->count : w->table->without_rowid ? w->table->key_count : 1;
    unsigned met = 0;

    if (index && index->where && upsert->target_where != index->where) return false;
    for (const struct item *item = upsert->target.first; item; item = item->next)
        for (unsigned i = 0; i < count; i++)
            met += is_part(w, item->expr, parts ? &parts[i] : NULL);
    return met == count && upsert->target.count == count;
}

/* In SQLite's order, a target that fits several keys is only for the first of them. */
static bool names_key(const struct writer *w, const struct upsert *upsert,
                      const struct index *index)
{
    if (!sdb__upsert_is_for(w, upsert, index)) return false;
    for (unsigned i = 0; w->has_sqlite_order && i < w->trial_count; i++)
        if (sdb__upsert_is_for(w, upsert, w->update_trials[i].index))
            return w->update_trials[i].index == index;
    return true;
}

static struct upsert *upsert_for(const struct writer *w, const struct index *index)
{
    for (struct upsert *u = w->upserts; u; u = u->next)
        if (!u->target.first || names_key(w, u, index)) return u;
    return NULL;
}

/* A list of unique keys, each at most once. */
struct trials {
    struct trial *items;
    unsigned count;
};

static void add_trial(struct trials *list, struct trial trial)
{
    for (unsigned i = 0; i < list->count; i++)
        if (list->items[i].index == trial.index) return;
    list->items[list->count++] = trial;
}

/* How many indexes SQLite creates before the key of a WITHOUT ROWID table. */
static unsigned count_older_than_key(const struct table *table)
{
    unsigned count = 0;

    if (table->key_count > 1 || table->key->descending ||
        sdb__name_compare(table->columns[table->key->column].type, "INTEGER") != 0 || table->twin)
        return table->key_number - 1;
    /* It takes an INTEGER PRIMARY KEY for the rowid until the end of the definition. */
    for (const struct index *i = table->indexes; i; i = i->next) count += !i->text;
    return count;
}

/* The keys of the table in the order that applies within a group. */
static void list_keys(const struct table *table, bool is_sqlite, struct trials *keys)
{
    const unsigned older = is_sqlite && table->without_rowid ? count_older_than_key(table) : 0;
    const struct trial own = {0};
    unsigned at = 0;

    for (const struct index *i = table->indexes; i; i = i->next, at++) {
        if (at == older) keys->items[keys->count++] = own;
        if (i->unique) keys->items[keys->count++] = (struct trial){.index = i, .at = at};
    }
    add_trial(keys, own);
    for (unsigned i = 0; is_sqlite && i < keys->count / 2; i++) {
        const struct trial first = keys->items[i];

        keys->items[i] = keys->items[keys->count - 1 - i];
        keys->items[keys->count - 1 - i] = first;
    }
}

/* Adds the keys that `list` lacks. */
static void add_others(const struct table *table, const struct trials *keys, bool rowid_first,
                       struct trials *list)
{
    if (rowid_first) add_trial(list, (struct trial){0});
    for (int replaces = 0; replaces < 2; replaces++)
        for (const struct trial *t = keys->items; t < keys->items + keys->count; t++) {
            const uint8_t own = t->index ? t->index->conflict : table->rowid_conflict;

            if ((own == CONFLICT_REPLACE) == replaces) add_trial(list, *t);
        }
}

/* Is an ON CONFLICT for any key? */
static bool is_for_some(const struct writer *w, const struct upsert *upsert)
{
    if (!upsert->target.first || sdb__upsert_is_for(w, upsert, NULL)) return true;
    for (const struct index *i = w->table->indexes; i; i = i->next)
        if (i->unique && sdb__upsert_is_for(w, upsert, i)) return true;
    return false;
}

void sdb__writer_order(struct writer *w, struct parse *p)
{
    const struct table *table = w->table;
    const bool is_sqlite = w->has_sqlite_order && !table->is_view && !table->spec;
    const bool rowid_first = is_sqlite && !table->without_rowid &&
                             (w->upserts || w->conflict != CONFLICT_DEFAULT ||
                              table->rowid_conflict != CONFLICT_REPLACE);
    struct trials keys = {0}, plain = {0}, upserted = {0};
    size_t count = 1;

    for (const struct index *i = table->indexes; i; i = i->next) count++;
    keys.items = sdb__plan_alloc(w->planner, 3 * count, sizeof *keys.items);
    if (!keys.items) return;
    plain.items = keys.items + count;
    upserted.items = plain.items + count;
    list_keys(table, is_sqlite, &keys);
    add_others(table, &keys, rowid_first, &plain);
    w->trials = w->update_trials = plain.items;
    w->trial_count = plain.count;
    if (!w->upserts) return;
    for (const struct upsert *u = w->upserts; u; u = u->next) {
        if (!is_for_some(w, u))
            sdb__parse_fail(p, SDB_INVALID, u->target.first->expr->at,
                            "ON CONFLICT clause does not match any PRIMARY KEY or UNIQUE "
                            "constraint");
        for (unsigned i = 0; u->target.first && i < keys.count; i++)
            if (names_key(w, u, keys.items[i].index)) add_trial(&upserted, keys.items[i]);
    }
    add_others(table, &keys, rowid_first, &upserted);
    assert(upserted.count == plain.count);
    for (unsigned i = 0; i < upserted.count; i++)
        upserted.items[i].upsert = upsert_for(w, upserted.items[i].index);
    w->trials = upserted.items;
    if (!is_sqlite) w->update_trials = w->trials;
}
