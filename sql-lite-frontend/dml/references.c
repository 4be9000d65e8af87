/* SPDX-License-Identifier: Apache-2.0 */
/* references.c */
#include "sql-lite-frontend/dml/references.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/dml/foreign_children.h"
#include "sql-lite-frontend/dml/foreign_pending.h"
#include "sql-lite-frontend/schema/time_keys.h"

/* A link, seen from the table that is changed. */
struct references {
    struct references *next;
    struct run *run;
    struct link link;
    bool of_child;   /* the table that is changed is the child */
    bool is_uniform; /* each child column has the affinity, type and collation of its parent */
    bool may_use_counters; /* its actions may fire triggers, and sqlite_sequence exists */
    sdb_stmt *find_parent;
    struct child_statement find, remove, change; /* the last two: ON DELETE, ON UPDATE */
    struct pending_source pending;
    struct key_type types[]; /* of the key columns in the table that is changed */
};

unsigned sdb__references_count(const struct table *table)
{
    unsigned count = 0;

    for (const struct reference *r = table->references; r; r = r->next) count++;
    return count;
}

sdb_status sdb__references_empty(struct run *run, const struct table *table)
{
    struct sdb_sql *sql = run->sql;
    struct sql_text t = {.allocator = sql->allocator};
    sdb_stmt *stmt = NULL;
    struct child_key key = {0};
    const struct pending_mark mark = sql->pending.size;
    sdb_status status;

    if (!sql->pragmas.references || !sdb__schema_next_child(sql->schema, table, &key))
        return SDB_OK;
    sdb__text_add(&t, "DELETE FROM ");
    sdb__text_table(&t, table);
    sql->no_triggers++;
    status = sdb__nested_prepare(sql, &t, &stmt);
    sql->no_triggers--;
    if (status == SDB_OK) status = sdb__nested_step(sql, stmt);
    if (status == SDB_CONSTRAINT && stmt && stmt->run.broken == CONFLICT_ROLLBACK)
        run->broken = CONFLICT_ROLLBACK;
    nested_free(stmt);
    return status == SDB_END ? sdb__pending_settle(sql, mark) : status;
}

/* ---- changes ------------------------------------------------------------------------------ */

/* The columns of a key; false: one of them is nothing, and it refers to nothing. */
static bool take_key(const struct value *row, const int *columns, unsigned count,
                     struct value *out)
{
    bool whole = true;

    for (unsigned i = 0; i < count; i++) {
        out[i] = row[columns[i]];
        whole = whole && out[i].type != VALUE_NULL;
    }
    return whole;
}

/* As the parent's columns are compared. */
static sdb_status compare_keys(const struct references *r, const struct value *a,
                               const struct value *b, int *out)
{
    *out = 0;
    for (unsigned i = 0; i < r->link.reference->count && !*out; i++) {
        const struct column *by = &r->link.parent->columns[r->link.parent_columns[i]];
        const bool is_own = by->collation == COLLATION_OWN;
        const struct function *function;

        *out = sdb__value_compare(&a[i], &b[i], is_own ? ORDERED_BYTES : column_order(by));
        if (!*out || !is_own || a[i].type != VALUE_TEXT || b[i].type != VALUE_TEXT) continue;
        TRY(sdb__collate_find(r->run, by->collation_text, &function));
        TRY(sdb__collate_texts(r->run, function, &a[i], &b[i], out));
    }
    return SDB_OK;
}

static bool are_identical(const struct value *a, const struct value *b, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (a[i].type != b[i].type || sdb__value_compare(&a[i], &b[i], ORDERED_BYTES) != 0)
            return false;
    return true;
}

/* A child has come, or has another key: is there a parent? */
static sdb_status note_child(struct references *r, const struct value *key)
{
    const sdb_status status = sdb__link_find_parent(r->run->sql, &r->link, &r->find_parent, key);

    return status == SDB_END ? sdb__pending_add(r->run->sql, &r->pending, key) : status;
}

/*
 * Runs CASCADE, SET NULL or SET DEFAULT. *out_is_complete: no child can have the key any more. One
 * can if a trigger or another action intervened, or if its column converts the new key to the old.
 */
static sdb_status run_action(struct references *r, const struct value *key,
                             const struct value *changed, bool *out_is_complete)
{
    struct sdb_sql *sql = r->run->sql;
    const int64_t before = sql->total_changes;
    sdb_stmt *stmt;
    sdb_status status;

    TRY(sdb__children_bind(sql, changed ? &r->change : &r->remove, key, changed, &stmt));
    TRY(session_descend(sql));
    status = sdb__nested_step(sql, stmt);
    sql->trigger_depth--;
    r->run->total_changes += sql->total_changes - before;
    if (status == SDB_CONSTRAINT) {
        r->run->broken = stmt->run.broken;
        r->run->total_changes -= sql->changes; /* like a trigger's step, only a whole one counts */
    }
    if (status != SDB_END) return status;
    *out_is_complete = !r->link.child->triggers && !(stmt->changer && stmt->changer->is_stale) &&
                       (!changed || r->is_uniform);
    return SDB_OK;
}

static uint8_t delete_action(const struct actions *actions)
{
    return !actions->on_delete && MUTANT(refused_delete_cascades) ? ACTION_CASCADE
                                                                  : actions->on_delete;
}

/* SDB_OK: another parent has the key, as the data of an earlier release may. SDB_END: none has. */
static sdb_status find_equal_parent(struct references *r, const struct value *key)
{
    const struct table *parent = r->link.parent;
    bool may_have_one = parent->has_exact_key;

    for (const struct index *i = parent->indexes; i; i = i->next)
        may_have_one |= i->state == INDEX_DUPLICATES;
    return may_have_one ? sdb__link_find_parent(r->run->sql, &r->link, &r->find_parent, key)
                        : SDB_END;
}

/*
 * A parent has gone (changed NULL), or has another key: are there children? Their default may be
 * the very key that has gone.
 */
static sdb_status note_parent(struct references *r, const struct value *key,
                              const struct value *changed, bool may_act)
{
    const struct reference *ref = r->link.reference;
    struct sdb_sql *sql = r->run->sql;
    const uint8_t action = !may_act || !session_has(sql, SDB_FEATURE_FOREIGN_KEY_ACTIONS)
                               ? ACTION_NONE
                               : changed ? ref->actions.on_update : delete_action(&ref->actions);
    bool is_complete = false;
    sdb_status status = find_equal_parent(r, key);

    if (status != SDB_END) return status;
    if (action > ACTION_RESTRICT) TRY(run_action(r, key, changed, &is_complete));
    if (action == ACTION_SET_DEFAULT) return sdb__pending_add(sql, &r->pending, key);
    status = is_complete ? SDB_END : sdb__children_find(sql, &r->find, key);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (action != ACTION_RESTRICT || sql->defer_references)
        return sdb__pending_add(sql, &r->pending, key);
    r->run->broken = CONFLICT_ABORT;
    return sdb__foreign_key_fail(sql);
}

static sdb_status note(struct references *r, const struct value *old, const struct value *row,
                       bool may_act)
{
    const struct link *l = &r->link;
    const int *columns = r->of_child ? l->reference->columns : l->parent_columns;
    const unsigned count = l->reference->count;
    struct value before[REFERENCE_MOST], after[REFERENCE_MOST];
    bool was = false, is = false;
    int order = 1;

    if (!r->of_child && !old) return SDB_OK;
    if (l->is_mismatch) return sdb__link_fail_mismatch(l);
    if (old) was = take_key(old, columns, count, before);
    if (row) is = take_key(row, columns, count, after);
    if (r->of_child) /* 1 and 1.0 are equal, but a text parent tells them apart */
        return is && !(was && are_identical(before, after, count)) ? note_child(r, after) : SDB_OK;
    if (was && is) TRY(compare_keys(r, before, after, &order));
    return was && order ? note_parent(r, before, row ? after : NULL, may_act) : SDB_OK;
}

sdb_status sdb__references_note(struct references *references, const struct value *old,
                                const struct value *row)
{
    struct references *r = references;
    sdb_status status = SDB_OK;

    while (r && (status = note(r, old, row, true)) == SDB_OK) r = r->next;
    if (!r || status != SDB_CONSTRAINT || r->run->broken != CONFLICT_FAIL) return status;
    /* RAISE(FAIL) in an action keeps the changed row, so the remaining keys must hold for it. */
    for (; r; r = r->next) TRY(note(r, old, row, false));
    return status;
}

sdb_status sdb__references_need_rows(const struct references *references)
{
    /* With foreign keys, SQLite reports each row to the update hook. */
    if (references && references->run->sql->hooks.row) return SDB_OK;
    for (const struct references *r = references; r; r = r->next) {
        const struct link *l = &r->link;

        if (r->of_child) continue;
        if (l->is_mismatch) return SDB_OK;
        if (l->child == l->parent && l->reference->actions.on_delete == ACTION_NONE) continue;
        const sdb_status status = sdb__link_find_any_key(r->run->sql, l);

        if (status != SDB_END) return status;
    }
    return SDB_END;
}

/* ---- planning ----------------------------------------------------------------------------- */

/* Whether an UPDATE of `targets` may change a column, which may be ROWID. */
static bool sets_column(const struct table *table, int column, const int *targets, unsigned count)
{
    if (column >= 0 && table->columns[column].generated) return true;
    for (unsigned k = 0; k < count; k++)
        if (column == (targets[k] == ROWID ? table->rowid : targets[k])) return true;
    return false;
}

/* May an UPDATE of these columns change what a row refers to? */
static bool is_set(const struct link *l, const int *targets, unsigned count)
{
    for (unsigned i = 0; i < l->reference->count; i++)
        if (sets_column(l->child, l->reference->columns[i], targets, count)) return true;
    return false;
}

/* False if no action on the table, or on its descendants, can run a trigger. */
static bool may_reach_trigger(const struct schema *schema, const struct table *table)
{
    enum { TABLES_MAX = 64 }; /* beyond that, it may */
    const struct table *tables[TABLES_MAX] = {table};
    unsigned count = 1;

    for (unsigned i = 0; i < count; i++) {
        if (tables[i]->triggers) return true;
        for (struct child_key key = {0}; sdb__schema_next_child(schema, tables[i], &key);) {
            unsigned at = 0;

            while (at < count && tables[at] != key.table) at++;
            if (at == TABLES_MAX) return true;
            if (at == count) tables[count++] = key.table;
        }
    }
    return false;
}

static struct child_statement plan_action(const struct references *r, uint8_t action,
                                          enum child_action cascade)
{
    return (struct child_statement){&r->link, r->types,
                                    .action = action == ACTION_CASCADE    ? cascade
                                              : action == ACTION_SET_NULL ? CHILDREN_SET_NULL
                                                                          : CHILDREN_SET_DEFAULT};
}

static sdb_status add_one(struct planner *planner, struct link link, bool of_child,
                          struct references **list)
{
    const unsigned count = link.reference->count;
    struct references *r;

    if (link.is_mismatch && planner->run->sql->no_triggers) return SDB_OK; /* it is dropped */
    if (link.is_mismatch && of_child) return sdb__link_fail_mismatch(&link);
    r = sdb__plan_alloc(planner, 1, sizeof *r + count * sizeof *r->types);
    if (!r) return SDB_NOMEM;
    r->run = planner->run;
    r->of_child = of_child;
    r->link = link;
    r->is_uniform = true;
    r->may_use_counters =
        !of_child && !link.is_mismatch &&
        sdb__schema_table(planner->schema, link.child->database, "sqlite_sequence") &&
        may_reach_trigger(planner->schema, link.child);
    planner->uses_counters |= r->may_use_counters;
    for (unsigned i = 0; i < count && !link.is_mismatch; i++) {
        const struct key_type child = sdb__column_key_type(link_child_column(&link, i));
        const struct key_type parent = sdb__column_key_type(link_parent_column(&link, i));

        r->types[i] = of_child ? child : parent;
        r->is_uniform = r->is_uniform && sdb__key_types_equal(child, parent);
    }
    r->find = (struct child_statement){&r->link, r->types, .action = CHILDREN_FIND};
    r->remove = plan_action(r, delete_action(&link.reference->actions), CHILDREN_DELETE);
    r->change = plan_action(r, link.reference->actions.on_update, CHILDREN_SET_KEY);
    r->pending = (struct pending_source){&r->link, r->types, .is_child = of_child};
    r->next = *list;
    *list = r;
    return SDB_OK;
}

sdb_status sdb__references_plan(struct planner *planner, const struct table *table,
                                const int *targets, unsigned target_count, struct references **out)
{
    struct child_key key = {0};
    sdb_status status = SDB_OK;

    *out = NULL;
    /* Enabling PRAGMA foreign_keys replans the statement. */
    if (!planner->run->sql->pragmas.references) return SDB_OK;
    if (planner->run->sql->is_judging) return SDB_OK;
    for (const struct reference *r = table->references; r && status == SDB_OK; r = r->next) {
        const struct link link = sdb__link_resolve(planner->schema, table, r);

        if (!link.is_mismatch || !targets || is_set(&link, targets, target_count))
            status = add_one(planner, link, true, out);
    }
    if (status == SDB_OK) status = sdb__schema_parse(planner->schema, NULL);
    while (status == SDB_OK && sdb__schema_next_child(planner->schema, table, &key)) {
        const struct references *before = *out;

        status = add_one(planner, sdb__link_resolve(planner->schema, key.table, key.reference),
                         false, out);
        if (*out != before) out = &(*out)->next; /* the newest child acts first */
    }
    if (status != SDB_OK && planner->p->status == SDB_OK) planner->p->status = status;
    return status;
}

/* Whether REPLACE may delete a row because of a key that the changer writes. */
static bool may_replace(const struct changer *c)
{
    const struct writer *w = c->writer;

    for (const struct trial *t = w->trials; t < w->trials + w->trial_count; t++) {
        const uint8_t own = t->index ? t->index->conflict : w->table->rowid_conflict;
        const struct part *parts = t->index ? t->index->parts : w->table->key;
        const unsigned count = t->index ? t->index->count : w->table->key_count;
        bool is_written = c->kind == STATEMENT_INSERT || (t->index && t->index->where) ||
                          sets_column(w->table, w->table->rowid, c->targets, c->target_count);

        for (unsigned i = 0; i < count && !is_written; i++)
            is_written = parts[i].column == EXPRESSION ||
                         sets_column(w->table, parts[i].column, c->targets, c->target_count);
        if (is_written && (w->conflict == CONFLICT_DEFAULT ? own : w->conflict) == CONFLICT_REPLACE)
            return true;
    }
    return false;
}

static bool may_update_parent(const struct changer *c, const struct link *l)
{
    for (unsigned i = 0; i < l->reference->count; i++) {
        const int column = l->parent_columns[i];

        if (c->kind == STATEMENT_UPDATE &&
            sets_column(l->parent, column, c->targets, c->target_count))
            return true;
        for (const struct upserting *u = c->upserts; u && u < c->upserts + c->upsert_count; u++)
            if (sets_column(l->parent, column, u->targets, u->upsert->sets.count) &&
                sdb__change_may_upsert(c, u->upsert))
                return true;
    }
    return false;
}

/* Whether DO UPDATE fires a trigger, or sets a column on either side of a foreign key. */
static bool upsert_has_effects(const struct changer *c, const struct upsert *upsert)
{
    const struct upserting *u = c->upserts;

    if (!upsert->sets.count) return false;
    while (u->upsert != upsert) u++;
    for (const struct references *r = c->writer->references; r; r = r->next)
        for (unsigned i = 0; !r->link.is_mismatch && i < r->link.reference->count; i++)
            if (sets_column(c->writer->table,
                            r->of_child ? r->link.reference->columns[i] : r->link.parent_columns[i],
                            u->targets, upsert->sets.count))
                return true;
    return u->triggers != NULL;
}

bool sdb__references_precede_insert(const struct changer *c, const struct change *change)
{
    const struct writer *w = c->writer;
    const struct rows *rows = change->select ? change->select->values : NULL;

    if (c->kind != STATEMENT_INSERT || c->triggers || c->returning ||
        (change->select && (!rows || rows->next)))
        return false;
    for (const struct trial *t = w->trials; t < w->trials + w->trial_count; t++) {
        const uint8_t own = t->index ? t->index->conflict : w->table->rowid_conflict;

        if (!t->index && !w->table->without_rowid &&
            !sets_column(w->table, w->table->rowid, c->targets, c->target_count))
            continue; /* an automatic rowid is never taken */
        if (t->upsert ? upsert_has_effects(c, t->upsert)
                      : writer_policy(w, own) == CONFLICT_REPLACE)
            return false;
    }
    return true;
}

static sdb_status list_action(struct sdb_sql *sql, struct child_statement *statement,
                              bool is_update, struct buffer *actions)
{
    static const struct value nulls[REFERENCE_MOST];
    const struct planned_action *listed = (const void *)actions->data;
    struct planned_action action = {statement->link->reference, is_update, NULL};
    sdb_stmt *stmt;
    sdb_status status;

    for (size_t i = 0; i < actions->size / sizeof action; i++)
        if (listed[i].reference == action.reference && listed[i].is_update == is_update)
            return SDB_OK;
    ASIDE(status = sdb__children_bind(sql, statement, nulls, nulls, &stmt));
    if (status == SDB_NOMEM) return status;
    /* Any other error is that of a statement which runs the action, and is reported then. */
    if (status == SDB_OK && stmt->is_planned) action.changers = stmt->planner.changers;
    return sdb__buffer_append(sql->allocator, actions, &action, sizeof action);
}

sdb_status sdb__references_list_actions(const struct changer *changer, struct buffer *actions)
{
    for (struct references *r = changer->writer->references; r; r = r->next) {
        const struct actions *own = &r->link.reference->actions;

        if (!r->may_use_counters) continue;
        if (delete_action(own) > ACTION_RESTRICT &&
            (changer->kind == STATEMENT_DELETE || may_replace(changer)))
            TRY(list_action(r->run->sql, &r->remove, false, actions));
        if (own->on_update > ACTION_RESTRICT && may_update_parent(changer, &r->link))
            TRY(list_action(r->run->sql, &r->change, true, actions));
    }
    return SDB_OK;
}

uint64_t sdb__references_sum(const struct references *references,
                             uint64_t (*measure)(const struct sdb_stmt *stmt))
{
    uint64_t sum = 0;

    for (const struct references *r = references; r; r = r->next) {
        const struct child_statement *const children[] = {&r->find, &r->remove, &r->change};

        if (r->find_parent) sum += measure(r->find_parent);
        for (size_t i = 0; i < sizeof children / sizeof *children; i++)
            for (unsigned k = 0; k < CHILD_VARIANTS; k++)
                if (children[i]->variants[k].stmt) sum += measure(children[i]->variants[k].stmt);
    }
    return sum;
}

void sdb__references_done(struct references *references)
{
    for (struct references *r = references; r; r = r->next) {
        nested_free(r->find_parent);
        r->find_parent = NULL;
        sdb__children_done(&r->find);
        sdb__children_done(&r->remove);
        sdb__children_done(&r->change);
    }
}
