/* SPDX-License-Identifier: Apache-2.0 */
/* references.c */
#include "sql-lite-frontend/dml/references.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/api/nested.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/time_keys.h"

/* One REFERENCES, with the tables that it is between. */
struct link {
    const struct table *child, *parent;
    const struct reference *reference;
    int parent_columns[REFERENCE_MOST];
    bool is_mismatch; /* there is no such key; new parents do not mind */
};

/* A link, seen from the table that is changed. */
struct references {
    struct references *next;
    struct run *run;
    struct link link;
    bool of_child;             /* the table that is changed is the child */
    sdb_stmt *find;            /* the row at the other side */
    sdb_stmt *remove, *change; /* ON DELETE, ON UPDATE */
};

/* Does a child have this key, and no parent? To be asked later, of what is there by then. */
struct doubt {
    struct doubt *next;
    uint32_t child;     /* the table, which may be renamed meanwhile */
    int database;       /* and where it is */
    unsigned reference; /* its number there */
    unsigned count;     /* of its columns */
    struct value key[]; /* then what they point to */
};

/* ---- links -------------------------------------------------------------------------------- */

/* Are these columns, in any order, all of a key? */
static bool is_key(const struct link *l, const struct part *parts, unsigned count)
{
    unsigned found = 0;

    for (unsigned i = 0; i < count; i++)
        for (unsigned k = 0; k < l->reference->count; k++)
            found += parts[i].column == l->parent_columns[k] && parts[i].column >= 0 &&
                     part_compares_as_column(l->parent, &parts[i]);
    return found == count && count == l->reference->count;
}

static bool is_unique(const struct link *l)
{
    const struct table *parent = l->parent;

    if (l->reference->count == 1 && parent->rowid >= 0 && l->parent_columns[0] == parent->rowid)
        return true;
    for (const struct index *i = parent->indexes; i; i = i->next)
        if (i->unique && !i->where && is_key(l, i->parts, i->count)) return true;
    return is_key(l, parent->key, parent->key_count);
}

/* The parent's columns: those that are named, or its primary key. */
static bool find_parent_columns(struct link *l)
{
    const struct table *parent = l->parent;
    const struct index *index = parent->indexes;
    const struct part *key = parent->key;
    unsigned count = parent->key_count, named = 0;

    for (const struct item *i = l->reference->target.first; i; i = i->next)
        l->parent_columns[named++] = sdb__table_column(parent, i->name);
    if (named) return is_unique(l);
    if (parent->rowid >= 0 && parent->columns[parent->rowid].is_key) {
        l->parent_columns[0] = parent->rowid;
        return l->reference->count == 1;
    }
    while (index && index->origin != ORIGIN_PRIMARY) index = index->next;
    if (index) {
        key = index->parts;
        count = index->count;
    }
    if (count != l->reference->count) return false;
    for (unsigned i = 0; i < count; i++) l->parent_columns[i] = key[i].column;
    return true;
}

static struct link link_of(const struct schema *schema, const struct table *child,
                           const struct reference *reference)
{
    struct link l = {.child = child, .reference = reference,
                     .parent = sdb__schema_table(schema, child->database, reference->parent)};

    l.is_mismatch = !l.parent || l.parent->is_view || l.parent->spec || !find_parent_columns(&l);
    return l;
}

static sdb_status mismatch(const struct link *l)
{
    if (!l->parent)
        return FAIL(SDB_INVALID, "no such table: %s.%s; a foreign key of \"%s\" references it",
                    l->child->schema, l->reference->parent, l->child->name);
    return FAIL(SDB_INVALID, "foreign key mismatch - \"%s\" referencing \"%s\"; the parent "
                "columns must exist and have a PRIMARY KEY or UNIQUE constraint", l->child->name,
                l->reference->parent);
}

unsigned sdb__references_count(const struct table *table)
{
    unsigned count = 0;

    for (const struct reference *r = table->references; r; r = r->next) count++;
    return count;
}

/* ---- texts -------------------------------------------------------------------------------- */

/* A column of the child, compared as the parent's is. */
static void add_child_column(struct sql_text *t, const struct link *l, unsigned i)
{
    const struct column *own = &l->child->columns[l->reference->columns[i]];
    const struct column *by = l->is_mismatch ? own : &l->parent->columns[l->parent_columns[i]];
    const char *collation = column_order_name(by);

    sdb__text_name(t, own->name);
    if (strcmp(collation, column_order_name(own)) == 0) return;
    /* Unless the parent is plain text, a typed child converts the key and compares by value. */
    if (strict_is_own(own->strict) && (strict_is_own(by->strict) || by->affinity > AFFINITY_TEXT))
        return;
    sdb__text_add(t, " COLLATE ");
    sdb__text_name(t, collation);
}

static void add_parameter(struct sql_text *t, unsigned number)
{
    char word[16];

    (void)snprintf(word, sizeof word, " = ?%u", number);
    sdb__text_add(t, word);
}

/* A column without a type keeps '1' as it is, though its parent has taken it for a number. */
static bool may_be_text(const struct link *l, unsigned i)
{
    return !l->is_mismatch &&
           l->parent->columns[l->parent_columns[i]].affinity >= AFFINITY_NUMERIC &&
           l->child->columns[l->reference->columns[i]].affinity <= AFFINITY_BLOB;
}

/* WHERE: the children with a key. */
static void add_children(struct sql_text *t, const struct link *l)
{
    for (unsigned i = 0; i < l->reference->count; i++) {
        char either[48];

        sdb__text_add(t, i ? " AND " : " WHERE ");
        add_child_column(t, l, i);
        (void)snprintf(either, sizeof either, " IN (?%u, ?%u || '')", i + 1, i + 1);
        if (may_be_text(l, i))
            sdb__text_add(t, either);
        else
            add_parameter(t, i + 1);
    }
}

static void add_parent(struct sql_text *t, const struct link *l)
{
    sdb__text_add(t, "SELECT 1 FROM ");
    sdb__text_table(t, l->parent);
    for (unsigned i = 0; i < l->reference->count; i++) {
        sdb__text_add(t, i ? " AND " : " WHERE ");
        sdb__text_name(t, l->parent->columns[l->parent_columns[i]].name);
        add_parameter(t, i + 1);
    }
}

/* UPDATE child SET columns = what the action says */
static void add_update(struct sql_text *t, const struct link *l, uint8_t action)
{
    sdb__text_add(t, "UPDATE OR ABORT "); /* whatever the child's constraints say */
    sdb__text_table(t, l->child);
    for (unsigned i = 0; i < l->reference->count; i++) {
        const struct column *c = &l->child->columns[l->reference->columns[i]];

        sdb__text_add(t, i ? ", " : " SET ");
        sdb__text_name(t, c->name);
        if (action == ACTION_CASCADE)
            add_parameter(t, l->reference->count + i + 1);
        else
            sdb__text_add(t, action == ACTION_SET_DEFAULT && c->standard_text ? " = " : " = NULL");
        if (action == ACTION_SET_DEFAULT && c->standard_text) sdb__text_add(t, c->standard_text);
    }
}

/* ---- statements within a statement -------------------------------------------------------- */

/* Runs it with a key, and perhaps a new one. END: it gives no row. */
static sdb_status run(struct sdb_sql *sql, sdb_stmt *stmt, const struct value *key,
                      const struct value *changed, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        TRY(sdb__stmt_bind(stmt, i + 1, key[i]));
        if (changed) TRY(sdb__stmt_bind(stmt, count + i + 1, changed[i]));
    }
    return sdb__nested_step(sql, stmt);
}

static sdb_status broken(struct run *run)
{
    if (run) run->broken = CONFLICT_ABORT;
    return FAIL(SDB_CONSTRAINT, "FOREIGN KEY constraint failed");
}

/* ---- doubts ------------------------------------------------------------------------------- */

static sdb_status doubt(struct references *r, const struct value *key)
{
    const struct link *l = &r->link;
    struct sdb_sql *sql = r->run->sql;
    size_t size = 0;
    unsigned count = l->reference->count;
    struct doubt *d, **list;
    char *room;

    for (unsigned i = 0; i < count; i++) size += value_is_bytes(&key[i]) ? key[i].size : 0;
    d = sdb__mem_zalloc(sql->allocator, 1, sizeof *d + count * sizeof *key + size);
    if (!d) return SDB_NOMEM;
    room = (char *)&d->key[count];
    d->child = l->child->id;
    d->database = l->child->database;
    d->count = count;
    for (unsigned i = 0; i < count; i++) {
        d->key[i] = key[i];
        if (!value_is_bytes(&key[i]) || !key[i].size) continue;
        d->key[i].data = memcpy(room, key[i].data, key[i].size);
        room += key[i].size;
    }
    for (const struct reference *i = l->child->references; i != l->reference; i = i->next)
        d->reference++;
    list = l->reference->actions.deferred || sql->defer_references ? &sql->deferred : &sql->doubts;
    d->next = *list;
    *list = d;
    return SDB_OK;
}

static void free_doubts(struct sdb_sql *sql, struct doubt **list)
{
    while (*list) {
        struct doubt *d = *list;

        *list = d->next;
        sdb__mem_free(sql->allocator, d);
    }
}

void sdb__references_forget(struct sdb_sql *sql, bool all)
{
    free_doubts(sql, &sql->doubts);
    if (all) free_doubts(sql, &sql->deferred);
}

/* The queries for the pending checks of one foreign key, prepared when first needed. */
struct checker {
    struct link link; /* reference NULL: the slot is free */
    sdb_stmt *parent, *child;
    unsigned searches; /* of the child table */
    bool is_satisfied; /* no child at all lacks its parent */
};

enum {
    CHECKERS = 64,   /* slots, chosen by a hash of the foreign key */
    SEARCHES_MAX = 4 /* full scans for single keys, before one scan checks all rows */
};

static void checker_done(struct checker *c)
{
    sdb_stmt_free(c->parent);
    sdb_stmt_free(c->child);
    *c = (struct checker){0};
}

/* Whether a search for children can use the rowid, the primary key or an index. */
static bool is_child_indexed(const struct link *l)
{
    const struct table *child = l->child;

    for (unsigned k = 0; k < l->reference->count; k++) {
        const int column = l->reference->columns[k];

        if (column == (child->without_rowid ? child->key[0].column : child->rowid)) return true;
        for (const struct index *i = child->indexes; i; i = i->next)
            if (!i->where && !i->spec && i->parts[0].column == column) return true;
    }
    return false;
}

static void add_orphans(struct sql_text *t, const struct link *l, unsigned number,
                        const char *equals);

/* OK: a child has the key. END: none has. */
static sdb_status find_child(struct sdb_sql *sql, struct checker *c, const struct value *key)
{
    struct sql_text t = {.allocator = sql->allocator};

    if (c->searches++ == SEARCHES_MAX && !c->link.is_mismatch && !is_child_indexed(&c->link)) {
        sdb_status status;

        add_orphans(&t, &c->link, 0, " = +c."); /* without affinity, like a parameter */
        status = sdb__nested_run(sql, &t);
        c->is_satisfied = status == SDB_END;
        if (status != SDB_OK) return status;
    }
    if (!c->child) {
        sdb__text_add(&t, "SELECT 1 FROM ");
        sdb__text_table(&t, c->link.child);
        add_children(&t, &c->link);
        TRY(sdb__nested_prepare(sql, &t, &c->child));
    }
    return run(sql, c->child, key, NULL, c->link.reference->count);
}

/* OK: it does not hold. END: it does, or the child's table is gone. */
static sdb_status ask(struct sdb_sql *sql, struct checker checkers[CHECKERS], const struct doubt *d)
{
    const struct table *child = sdb__schema_table_by_id(sql->schema, d->database, d->child);
    const struct reference *reference = child ? child->references : NULL;
    struct checker *c = &checkers[(d->child * 7 + d->reference) % CHECKERS];
    struct sql_text t = {.allocator = sql->allocator};
    sdb_status status;

    for (unsigned i = 0; reference && i < d->reference; i++) reference = reference->next;
    if (!reference || reference->count != d->count) return SDB_END;
    if (c->link.reference != reference) {
        checker_done(c);
        c->link = link_of(sql->schema, child, reference);
    }
    if (c->is_satisfied) return SDB_END;
    if (c->link.is_mismatch) return find_child(sql, c, d->key);
    if (!c->parent) {
        add_parent(&t, &c->link);
        TRY(sdb__nested_prepare(sql, &t, &c->parent));
    }
    status = run(sql, c->parent, d->key, NULL, d->count);
    if (status == SDB_END) return find_child(sql, c, d->key);
    return status == SDB_OK ? SDB_END : status;
}

static sdb_status check_all(struct sdb_sql *sql, const struct doubt *d)
{
    struct checker *checkers;
    sdb_status status = SDB_END;

    if (session_is_open(sql)) TRY(sdb__session_schema(sql, sql->txns));
    checkers = sdb__mem_zalloc(sql->allocator, CHECKERS, sizeof *checkers);
    if (!checkers) return SDB_NOMEM;
    for (; d && status == SDB_END; d = d->next) status = ask(sql, checkers, d);
    for (unsigned i = 0; i < CHECKERS; i++)
        if (checkers[i].link.reference) checker_done(&checkers[i]);
    sdb__mem_free(sql->allocator, checkers);
    return status == SDB_OK ? broken(NULL) : status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__references_test(struct sdb_sql *sql, bool all)
{
    if (sql->doubts) TRY(check_all(sql, sql->doubts));
    return all && sql->deferred ? check_all(sql, sql->deferred) : SDB_OK;
}

sdb_status sdb__references_settle(struct sdb_sql *sql, bool all)
{
    TRY(sdb__references_test(sql, all));
    sdb__references_forget(sql, all); /* not before: a savepoint may undo what has settled some */
    return SDB_OK;
}

sdb_status sdb__references_empty(struct sdb_sql *sql, const struct table *table)
{
    struct sql_text t = {.allocator = sql->allocator};
    sdb_stmt *stmt = NULL;
    struct child_key key = {0};
    sdb_status status;

    if (!sql->references || !sdb__schema_next_child(sql->schema, table, &key)) return SDB_OK;
    sdb__text_add(&t, "DELETE FROM ");
    sdb__text_table(&t, table);
    sql->no_triggers++;
    status = sdb__nested_prepare(sql, &t, &stmt);
    sql->no_triggers--;
    if (status == SDB_OK) status = run(sql, stmt, NULL, NULL, 0);
    sdb_stmt_free(stmt);
    return status == SDB_END ? sdb__references_settle(sql, false) : status;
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

/* A child has come, or has another key: is there a parent? */
static sdb_status note_child(struct references *r, const struct value *key)
{
    struct sql_text t = {.allocator = r->run->sql->allocator};
    sdb_status status;

    if (!r->find) {
        add_parent(&t, &r->link);
        TRY(sdb__nested_prepare(r->run->sql, &t, &r->find));
    }
    status = run(r->run->sql, r->find, key, NULL, r->link.reference->count);
    return status == SDB_END ? doubt(r, key) : status;
}

/* What is to be done with the children when the parent's key is gone, or (changed) another. */
static sdb_status prepare_action(struct references *r, uint8_t action, bool changed,
                                 sdb_stmt **out)
{
    struct sql_text t = {.allocator = r->run->sql->allocator};

    if (action > ACTION_RESTRICT && (action != ACTION_CASCADE || changed)) {
        if (action == ACTION_SET_DEFAULT)
            sdb__text_add(&t, dialect_comment(r->link.child->is_standard));
        add_update(&t, &r->link, action);
    } else {
        sdb__text_add(&t, action == ACTION_CASCADE ? "DELETE FROM " : "SELECT 1 FROM ");
        sdb__text_table(&t, r->link.child);
    }
    add_children(&t, &r->link);
    return sdb__nested_prepare(r->run->sql, &t, out);
}

/* END: an action has left no child with the key. A trigger may have had it pass over some. */
static sdb_status find_spared(struct references *r, const struct value *key)
{
    if (!r->link.child->triggers) return SDB_END;
    if (!r->find) TRY(prepare_action(r, ACTION_NONE, false, &r->find));
    return run(r->run->sql, r->find, key, NULL, r->link.reference->count);
}

/*
 * A parent has gone (changed NULL), or has another key: are there children? Their default may be
 * the very key that has gone.
 */
static sdb_status note_parent(struct references *r, const struct value *key,
                              const struct value *changed)
{
    const struct reference *ref = r->link.reference;
    uint8_t action = !session_has(r->run->sql, SDB_FEATURE_FOREIGN_KEY_ACTIONS) ? ACTION_NONE
                     : changed ? ref->actions.on_update : ref->actions.on_delete;
    sdb_stmt **stmt = action <= ACTION_RESTRICT ? &r->find : changed ? &r->change : &r->remove;
    int64_t before = r->run->sql->total_changes;
    sdb_status status;

    if (!*stmt) TRY(prepare_action(r, action, changed != NULL, stmt));
    if (action > ACTION_RESTRICT) TRY(session_descend(r->run->sql));
    status = run(r->run->sql, *stmt, key, action == ACTION_CASCADE ? changed : NULL, ref->count);
    if (action > ACTION_RESTRICT) r->run->sql->trigger_depth--;
    r->run->total_changes += r->run->sql->total_changes - before;
    if ((*stmt)->run.broken == CONFLICT_ROLLBACK) r->run->broken = CONFLICT_ROLLBACK;
    if (status == SDB_END && action > ACTION_RESTRICT) status = find_spared(r, key);
    if (status == SDB_END && action != ACTION_SET_DEFAULT) return SDB_OK;
    if (status != SDB_END) TRY(status);
    return action == ACTION_RESTRICT && !r->run->sql->defer_references ? broken(r->run)
                                                                       : doubt(r, key);
}

static sdb_status note(struct references *r, const struct value *old, const struct value *row)
{
    const struct link *l = &r->link;
    const int *columns = r->of_child ? l->reference->columns : l->parent_columns;
    struct value before[REFERENCE_MOST], after[REFERENCE_MOST];
    bool was = false, is = false;
    int order = 1;

    if (!r->of_child && !old) return SDB_OK;
    if (l->is_mismatch) return mismatch(l);
    if (old) was = take_key(old, columns, l->reference->count, before);
    if (row) is = take_key(row, columns, l->reference->count, after);
    if (was && is) TRY(compare_keys(r, before, after, &order));
    if (!order) return SDB_OK;
    if (r->of_child) return is ? note_child(r, after) : SDB_OK;
    return was ? note_parent(r, before, row ? after : NULL) : SDB_OK;
}

sdb_status sdb__references_note(struct references *references, const struct value *old,
                                const struct value *row)
{
    for (struct references *r = references; r; r = r->next) TRY(note(r, old, row));
    return SDB_OK;
}

/* ---- planning ----------------------------------------------------------------------------- */

/* May an UPDATE of these columns change what a row refers to? */
static bool is_set(const struct link *l, const int *targets, unsigned count)
{
    for (unsigned i = 0; i < l->reference->count; i++) {
        int column = l->reference->columns[i];

        if (l->child->columns[column].generated) return true;
        for (unsigned k = 0; k < count; k++)
            if (column == (targets[k] == ROWID ? l->child->rowid : targets[k])) return true;
    }
    return false;
}

static sdb_status add_one(struct planner *planner, struct link link, bool of_child,
                          struct references **list)
{
    struct references *r = sdb__plan_alloc(planner, 1, sizeof *r);

    if (!r) return SDB_NOMEM;
    r->run = planner->run;
    r->of_child = of_child;
    r->link = link;
    if (link.is_mismatch && planner->run->sql->no_triggers) return SDB_OK; /* it is dropped */
    if (link.is_mismatch && of_child) return mismatch(&link);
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
    if (!planner->run->sql->references) return SDB_OK; /* whoever turns it on plans anew */
    if (planner->run->sql->is_judging) return SDB_OK;
    for (const struct reference *r = table->references; r && status == SDB_OK; r = r->next) {
        const struct link link = link_of(planner->schema, table, r);

        if (!link.is_mismatch || !targets || is_set(&link, targets, target_count))
            status = add_one(planner, link, true, out);
    }
    if (status == SDB_OK) status = sdb__schema_parse(planner->schema, NULL);
    while (status == SDB_OK && sdb__schema_next_child(planner->schema, table, &key)) {
        const struct references *before = *out;

        status = add_one(planner, link_of(planner->schema, key.table, key.reference), false, out);
        if (*out != before) out = &(*out)->next; /* the newest child acts first */
    }
    if (status != SDB_OK && planner->p->status == SDB_OK) planner->p->status = status;
    return status;
}

void sdb__references_done(struct references *references)
{
    for (struct references *r = references; r; r = r->next) {
        sdb_stmt_free(r->find);
        sdb_stmt_free(r->remove);
        sdb_stmt_free(r->change);
        r->find = r->remove = r->change = NULL;
    }
}

/* ---- PRAGMA foreign_key_check ------------------------------------------------------------- */

/* The result column with the child's rowid, under a name that none of its columns hides. */
static const char *rowid_term(const struct table *child)
{
    if (child->without_rowid) return ", NULL, ";
    if (sdb__table_column(child, "rowid") < 0) return ", c.rowid, ";
    if (sdb__table_column(child, "_rowid_") < 0) return ", c._rowid_, ";
    return sdb__table_column(child, "oid") < 0 ? ", c.oid, " : ", NULL, ";
}

/* The rows of a child that refer to nothing. `equals` precedes the name of a child column. */
static void add_orphans(struct sql_text *t, const struct link *l, unsigned number,
                        const char *equals)
{
    char word[40];

    sdb__text_add(t, "SELECT ");
    sdb__text_quote(t, l->child->name, '\'');
    sdb__text_add(t, rowid_term(l->child));
    sdb__text_quote(t, l->reference->parent, '\'');
    (void)snprintf(word, sizeof word, ", %u FROM ", number);
    sdb__text_add(t, word);
    sdb__text_table(t, l->child);
    sdb__text_add(t, " AS c");
    for (unsigned i = 0; i < l->reference->count; i++) {
        sdb__text_add(t, i ? " AND c." : " WHERE c.");
        sdb__text_name(t, l->child->columns[l->reference->columns[i]].name);
        sdb__text_add(t, " IS NOT NULL");
    }
    if (!l->parent) return;
    sdb__text_add(t, " AND NOT EXISTS (SELECT 1 FROM ");
    sdb__text_table(t, l->parent);
    for (unsigned i = 0; i < l->reference->count; i++) {
        sdb__text_add(t, i ? " AND p." : " AS p WHERE p.");
        sdb__text_name(t, l->parent->columns[l->parent_columns[i]].name);
        sdb__text_add(t, equals);
        sdb__text_name(t, l->child->columns[l->reference->columns[i]].name);
    }
    sdb__text_add(t, ")");
}

/* A foreign key to check, and its number in PRAGMA foreign_key_list. */
struct checked_key {
    struct link link;
    unsigned number;
};

/*
 * Writes the UNION ALL of the queries for `count` keys. A compound has a limited number of terms,
 * so the queries form a tree of subqueries with at most FAN_OUT terms each.
 */
static void add_all_orphans(struct sql_text *t, const struct checked_key *keys, size_t count)
{
    enum { FAN_OUT = 64 };
    size_t group = 1;

    while (group * FAN_OUT < count) group *= FAN_OUT;
    for (size_t i = 0; i < count; i += group) {
        if (i) sdb__text_add(t, " UNION ALL ");
        if (group == 1) {
            add_orphans(t, &keys[i].link, keys[i].number, " = c.");
            continue;
        }
        sdb__text_add(t, "SELECT * FROM (");
        add_all_orphans(t, keys + i, count - i < group ? count - i : group);
        sdb__text_add(t, ")");
    }
}

/* Appends a struct checked_key for each foreign key of a table. */
static sdb_status list_keys(const sdb_allocator *allocator, const struct schema *schema,
                            const struct table *table, struct buffer *keys)
{
    unsigned number = sdb__references_count(table);

    for (const struct reference *r = table->references; r; r = r->next) {
        const struct checked_key key = {link_of(schema, table, r), --number};

        if (key.link.parent && key.link.is_mismatch) return mismatch(&key.link);
        TRY(sdb__buffer_append(allocator, keys, &key, sizeof key));
    }
    return SDB_OK;
}

struct select *sdb__references_check(struct parse *p, const struct schema *schema, int database,
                                     const char *name)
{
    struct sql_text t = {.allocator = p->arena->allocator};
    struct buffer keys = {0};

    for (const struct table *i = schema->tables; i && p->status == SDB_OK; i = i->next)
        if ((database == DATABASE_ANY || i->database == database) &&
            (!*name || sdb__name_compare(i->name, name) == 0))
            p->status = list_keys(t.allocator, schema, i, &keys);
    sdb__text_add(&t, "SELECT '' AS \"table\", 0 AS rowid, '' AS parent, 0 AS fkid WHERE 0");
    if (keys.size) sdb__text_add(&t, " UNION ALL ");
    add_all_orphans(&t, (const void *)keys.data, keys.size / sizeof(struct checked_key));
    sdb__buffer_done(t.allocator, &keys);
    return sdb__text_select(p, &t);
}
