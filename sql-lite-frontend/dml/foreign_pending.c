/* SPDX-License-Identifier: Apache-2.0 */
/* foreign_pending.c: see foreign_pending.h. */
#include "sql-lite-frontend/dml/foreign_pending.h"

#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/dml/foreign_children.h"

enum { CHILD_SCANS_MAX = 4 }; /* for single keys; then one scan checks all rows */

/* One version of the name of a foreign key that has checks. */
struct pending_key {
    struct pending_key *next; /* in the stack */
    struct pending_key *older, *newer;
    int database;
    uint32_t child_id;
    unsigned position; /* among the child's foreign keys */
    unsigned count;    /* of its columns */
    const char *name;  /* see write_key_name */
    bool is_child;     /* its checks hold values of the child; otherwise of the parent */
    bool has_deferred;
    struct checker *checker; /* while checks are evaluated */
    struct key_type types[]; /* of those values, at the time of the first version; then texts */
};

struct pending_check {
    struct pending_check *next;
    struct pending_key *key;
    bool is_for_all_rows; /* then it has no values */
    struct value values[]; /* then their bytes */
};

/* ---- names of foreign keys ---------------------------------------------------------------- */

/* The child's columns and the parent table, a NUL, the parent's columns, and a NUL. */
static void write_key_name(struct sql_text *t, const struct table *child, const struct reference *r)
{
    for (unsigned i = 0; i < r->count; i++) {
        sdb__text_name(t, child->columns[r->columns[i]].name);
        sdb__text_add(t, " ");
    }
    sdb__text_name(t, r->parent);
    sdb__text_add_bytes(t, "", 1);
    for (const struct item *i = r->target.first; i; i = i->next) {
        sdb__text_name(t, i->name);
        sdb__text_add(t, " ");
    }
    sdb__text_add_bytes(t, "", 1);
}

static const char *target_of(const char *name)
{
    return name + strlen(name) + 1;
}

enum likeness { KEY_DIFFERS, KEY_HAS_OTHER_TARGET, KEY_IS_SAME };

static sdb_status compare_key_name(const struct sdb_sql *sql, const struct pending_key *key,
                                   const struct table *child, const struct reference *r,
                                   enum likeness *out)
{
    struct sql_text t = {.allocator = sql->allocator};
    const char *name;

    write_key_name(&t, child, r);
    name = (const char *)t.buffer.data;
    *out = KEY_DIFFERS;
    if (t.status == SDB_OK && sdb__name_compare(name, key->name) == 0)
        *out = sdb__name_compare(target_of(name), target_of(key->name)) ? KEY_HAS_OTHER_TARGET
                                                                        : KEY_IS_SAME;
    sdb__buffer_done(t.allocator, &t.buffer);
    return t.status;
}

/* *out is NULL if `child` has no such key. A new definition may spell out the parent's columns. */
static sdb_status find_by_name(const struct sdb_sql *sql, const struct pending_key *key,
                               const struct table *child, const struct reference **out)
{
    enum likeness best = KEY_DIFFERS, likeness;

    *out = NULL;
    for (const struct reference *r = child->references; r && best != KEY_IS_SAME; r = r->next) {
        TRY(compare_key_name(sql, key, child, r, &likeness));
        if (likeness <= best) continue;
        best = likeness;
        *out = r;
    }
    return SDB_OK;
}

static const struct reference *find_by_position(const struct pending_key *key,
                                                const struct table *child)
{
    const struct reference *r = child->references;

    for (unsigned i = 0; r && i < key->position; i++) r = r->next;
    return r && r->count == key->count ? r : NULL;
}

static unsigned position_of(const struct table *child, const struct reference *reference)
{
    unsigned position = 0;

    for (const struct reference *r = child->references; r != reference; r = r->next) position++;
    return position;
}

static sdb_status push_key(struct sdb_sql *sql, const struct table *child,
                           const struct reference *r, const struct key_type *types, bool is_child)
{
    struct sql_text t = {.allocator = sql->allocator};
    struct pending_key *key = NULL;
    const char *text;

    write_key_name(&t, child, r);
    for (unsigned i = 0; i < r->count; i++)
        sdb__text_add_bytes(&t, types[i].collation, strlen(types[i].collation) + 1);
    if (t.status == SDB_OK)
        key = sdb__mem_alloc(t.allocator, sizeof *key + r->count * sizeof *types + t.buffer.size);
    if (key) {
        *key = (struct pending_key){.next = sql->pending.keys, .database = child->database,
                                    .child_id = child->id, .position = position_of(child, r),
                                    .count = r->count, .is_child = is_child};
        key->name = memcpy(&key->types[r->count], t.buffer.data, t.buffer.size);
        text = target_of(key->name);
        for (unsigned i = 0; i < r->count; i++) {
            text += strlen(text) + 1;
            key->types[i] = types[i];
            key->types[i].collation = text;
        }
        sql->pending.keys = key;
        sql->pending.size.keys++;
    }
    sdb__buffer_done(t.allocator, &t.buffer);
    return key ? SDB_OK : SDB_NOMEM;
}

/* Makes a foreign key of the current schema the new version of `key`, unless it is that already. */
static sdb_status push_version(struct sdb_sql *sql, struct pending_key *key,
                               const struct table *child, const struct reference *r)
{
    enum likeness likeness;

    assert(!key->newer && r->count == key->count);
    TRY(compare_key_name(sql, key, child, r, &likeness));
    if (likeness == KEY_IS_SAME && child->id == key->child_id &&
        position_of(child, r) == key->position)
        return SDB_OK;
    TRY(push_key(sql, child, r, key->types, key->is_child));
    key->newer = sql->pending.keys;
    key->newer->older = key;
    key->newer->has_deferred = key->has_deferred;
    sql->pending.generation++;
    return SDB_OK;
}

static bool has_types(const struct pending_key *key, const struct key_type *types)
{
    for (unsigned i = 0; i < key->count; i++)
        if (!sdb__key_types_equal(key->types[i], types[i])) return false;
    return true;
}

static sdb_status is_current_name(const struct sdb_sql *sql, const struct pending_key *key,
                                  const struct link *l, bool *out)
{
    enum likeness likeness = KEY_DIFFERS;

    if (!key->newer && key->child_id == l->child->id && key->database == l->child->database)
        TRY(compare_key_name(sql, key, l->child, l->reference, &likeness));
    *out = likeness == KEY_IS_SAME;
    return SDB_OK;
}

static sdb_status find_or_push_key(struct sdb_sql *sql, struct pending_source *source)
{
    const struct link *l = source->link;
    struct pending_key *key;
    bool is_same;

    for (key = sql->pending.keys; key; key = key->next) {
        TRY(is_current_name(sql, key, l, &is_same));
        if (is_same && key->is_child == source->is_child && has_types(key, source->types)) break;
    }
    if (!key) TRY(push_key(sql, l->child, l->reference, source->types, source->is_child));
    source->key = key ? key : sql->pending.keys;
    source->generation = sql->pending.generation;
    return SDB_OK;
}

/* ---- the stacks --------------------------------------------------------------------------- */

/* `values` NULL: a check of all rows. */
static sdb_status push_check(struct sdb_sql *sql, struct pending_key *key,
                             const struct value *values, bool is_deferred)
{
    struct pending_checks *pending = &sql->pending;
    struct pending_check *check, **stack = is_deferred ? &pending->deferred : &pending->immediate;
    const unsigned count = values ? key->count : 0;
    size_t size = sizeof *check + count * sizeof *values;
    char *bytes;

    for (unsigned i = 0; i < count; i++) size += value_is_bytes(&values[i]) ? values[i].size : 0;
    check = sdb__mem_alloc(sql->allocator, size);
    if (!check) return SDB_NOMEM;
    *check = (struct pending_check){*stack, key, values == NULL};
    bytes = (char *)&check->values[count];
    for (unsigned i = 0; i < count; i++) {
        check->values[i] = values[i];
        if (!value_is_bytes(&values[i]) || !values[i].size) continue;
        check->values[i].data = memcpy(bytes, values[i].data, values[i].size);
        bytes += values[i].size;
    }
    *stack = check;
    ++*(is_deferred ? &pending->size.deferred : &pending->size.immediate);
    key->has_deferred |= is_deferred;
    return SDB_OK;
}

sdb_status sdb__pending_add(struct sdb_sql *sql, struct pending_source *source,
                            const struct value *key)
{
    if (!source->key || source->generation != sql->pending.generation)
        TRY(find_or_push_key(sql, source));
    return push_check(sql, source->key, key,
                      source->link->reference->actions.deferred || sql->defer_references);
}

static void pop_checks(const struct sdb_sql *sql, struct pending_check **stack, size_t *size,
                       size_t kept)
{
    for (; *size > kept; --*size) {
        struct pending_check *check = *stack;

        *stack = check->next;
        sdb__mem_free(sql->allocator, check);
    }
}

void sdb__pending_undo(struct sdb_sql *sql, struct pending_mark mark)
{
    struct pending_checks *pending = &sql->pending;

    pop_checks(sql, &pending->immediate, &pending->size.immediate, mark.immediate);
    pop_checks(sql, &pending->deferred, &pending->size.deferred, mark.deferred);
    for (; pending->size.keys > mark.keys; pending->size.keys--) {
        struct pending_key *key = pending->keys;

        assert(!key->newer && !key->checker);
        if (key->older) key->older->newer = NULL;
        pending->keys = key->next;
        pending->generation++;
        sdb__mem_free(sql->allocator, key);
    }
    pending->size.waived = mark.waived;
    assert(pending->size.waived <= pending->size.deferred);
}

void sdb__pending_waive(struct sdb_sql *sql)
{
    sql->pending.size.waived = sql->pending.size.deferred;
}

/* ---- evaluating checks -------------------------------------------------------------------- */

/* The statements for the checks of one foreign key, which are prepared when they are needed. */
struct checker {
    struct checker *next;
    struct pending_key *key;
    struct link link;
    sdb_stmt *parent;
    struct child_statement children, orphans;
    unsigned scans;
    bool trusts_parent; /* a parent row with a check's value is the parent of all its children */
    bool is_satisfied;  /* no row is an orphan, or the foreign key is gone */
};

sdb_status sdb__foreign_key_fail(struct sdb_sql *sql)
{
    sql->violation = SDB_VIOLATION_OTHER; /* OR FAIL may have met another constraint before */
    return FAIL(SDB_CONSTRAINT, "FOREIGN KEY constraint failed");
}

static sdb_status load_whole_schema(struct sdb_sql *sql)
{
    if (session_is_open(sql)) TRY(sdb__session_schema(sql, sql->txns));
    return sdb__schema_parse(sql->schema, NULL);
}

/*
 * Leaves link->reference NULL if the foreign key is gone. An older version is the right one after a
 * rollback through sdb/kv.h, of which the connection is not told.
 */
static sdb_status resolve_key(const struct sdb_sql *sql, const struct pending_key *key,
                              struct link *link)
{
    while (key->newer) key = key->newer;
    for (; key && !link->reference; key = key->older) {
        const struct table *child = sdb__schema_table_by_id(sql->schema, key->database,
                                                            key->child_id);
        const struct reference *reference = NULL;

        if (child) TRY(find_by_name(sql, key, child, &reference));
        if (reference) *link = sdb__link_resolve(sql->schema, child, reference);
    }
    return SDB_OK;
}

static sdb_status open_checker(struct sdb_sql *sql, struct pending_key *key, struct checker **list)
{
    struct checker *c = sdb__mem_zalloc(sql->allocator, 1, sizeof *c);

    if (!c) return SDB_NOMEM;
    c->next = *list;
    c->key = key;
    key->checker = *list = c;
    c->children = (struct child_statement){&c->link, key->types, .action = CHILDREN_FIND};
    c->orphans = (struct child_statement){&c->link, key->types, .action = CHILDREN_FIND_ORPHAN};
    TRY(resolve_key(sql, key, &c->link));
    c->is_satisfied = !c->link.reference;
    c->trusts_parent = c->link.has_parent_columns;
    /* A new table of the parent's name may compare the children in another way. */
    for (unsigned i = 0; c->trusts_parent && !key->is_child && i < key->count; i++)
        c->trusts_parent = sdb__key_types_equal(
            key->types[i], sdb__column_key_type(link_parent_column(&c->link, i)));
    return SDB_OK;
}

static void close_checkers(const struct sdb_sql *sql, struct checker *list)
{
    while (list) {
        struct checker *c = list;

        list = c->next;
        c->key->checker = NULL;
        nested_free(c->parent);
        sdb__children_done(&c->children);
        sdb__children_done(&c->orphans);
        sdb__mem_free(sql->allocator, c);
    }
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

/* These three functions return SDB_OK if they find a row, and SDB_END if not. */
static sdb_status find_any_orphan(struct sdb_sql *sql, struct checker *c)
{
    const sdb_status status = sdb__link_find_orphan(sql, &c->link);

    c->is_satisfied = status == SDB_END;
    return status;
}

static sdb_status find_orphan(struct sdb_sql *sql, struct checker *c,
                              const struct pending_check *check)
{
    if (c->is_satisfied) return SDB_END;
    if (check->is_for_all_rows) return find_any_orphan(sql, c);
    if (c->trusts_parent) {
        const sdb_status status = sdb__link_find_parent(sql, &c->link, &c->parent, check->values);

        if (status != SDB_END) return status == SDB_OK ? SDB_END : status;
    }
    if (c->scans++ == CHILD_SCANS_MAX && !is_child_indexed(&c->link)) TRY(find_any_orphan(sql, c));
    TRY(sdb__children_find(sql, &c->children, check->values)); /* usually none is left */
    return sdb__children_find(sql, &c->orphans, check->values);
}

static sdb_status find_violation(struct sdb_sql *sql, const struct pending_check *check,
                                 size_t count, struct checker **checkers)
{
    sdb_status status = SDB_END;

    for (; count && status == SDB_END; count--, check = check->next) {
        if (!check->key->checker) TRY(open_checker(sql, check->key, checkers));
        status = find_orphan(sql, check->key->checker, check);
    }
    return status;
}

/* Evaluates the newest `count` checks of a stack. */
static sdb_status evaluate_checks(struct sdb_sql *sql, const struct pending_check *top,
                                  size_t count)
{
    struct checker *checkers = NULL;
    sdb_status status;

    if (!count) return SDB_OK;
    TRY(load_whole_schema(sql));
    status = find_violation(sql, top, count, &checkers);
    close_checkers(sql, checkers);
    if (status == SDB_OK) return sdb__foreign_key_fail(sql);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__pending_settle(struct sdb_sql *sql, struct pending_mark mark)
{
    struct pending_checks *pending = &sql->pending;

    if (pending->size.immediate <= mark.immediate) return SDB_OK;
    TRY(evaluate_checks(sql, pending->immediate, pending->size.immediate - mark.immediate));
    pop_checks(sql, &pending->immediate, &pending->size.immediate, mark.immediate);
    return SDB_OK;
}

sdb_status sdb__pending_test(struct sdb_sql *sql)
{
    const struct pending_checks *pending = &sql->pending;

    if (!pending->keys) return SDB_OK;
    TRY(evaluate_checks(sql, pending->immediate, pending->size.immediate));
    return evaluate_checks(sql, pending->deferred, pending->size.deferred - pending->size.waived);
}

/* ---- changes of the schema ---------------------------------------------------------------- */

sdb_status sdb__pending_follow(struct sdb_sql *sql, bool is_rename)
{
    if (!sql->pending.keys || MUTANT(pending_check_misses_rename)) return SDB_OK;
    TRY(load_whole_schema(sql));
    for (struct pending_key *key = sql->pending.keys; key; key = key->next) {
        const struct table *child = sdb__schema_table_by_id(sql->schema, key->database,
                                                            key->child_id);
        const struct reference *reference = NULL;

        if (key->newer || !child) continue;
        if (is_rename)
            reference = find_by_position(key, child);
        else
            TRY(find_by_name(sql, key, child, &reference));
        if (reference) TRY(push_version(sql, key, child, reference));
    }
    return SDB_OK;
}

static sdb_status check_all_rows(struct sdb_sql *sql, const struct table *child,
                                 const struct reference *reference)
{
    const struct link link = sdb__link_resolve(sql->schema, child, reference);
    sdb_status status;
    bool is_same;

    if (link.parent && link.is_mismatch) return sdb__link_fail_mismatch(&link);
    for (struct pending_key *key = sql->pending.keys; key; key = key->next) {
        TRY(is_current_name(sql, key, &link, &is_same));
        if (is_same && key->has_deferred) return push_check(sql, key, NULL, true);
    }
    status = sdb__link_find_orphan(sql, &link);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    return FAIL(SDB_CONSTRAINT, "FOREIGN KEY constraint failed: a row of %s has no parent",
                child->name);
}

sdb_status sdb__pending_check_copy(struct sdb_sql *sql, const struct table *old)
{
    const struct reference *reference;
    const struct table *copy;

    TRY(load_whole_schema(sql));
    copy = sdb__schema_table(sql->schema, old->database, old->name);
    assert(copy);
    for (struct pending_key *key = sql->pending.keys; key; key = key->next) {
        if (key->newer || key->database != old->database || key->child_id != old->id) continue;
        TRY(find_by_name(sql, key, copy, &reference));
        if (reference) TRY(push_version(sql, key, copy, reference));
    }
    for (reference = copy->references; reference; reference = reference->next)
        TRY(check_all_rows(sql, copy, reference));
    for (struct child_key key = {0}; sdb__schema_next_child(sql->schema, copy, &key);)
        if (key.table != copy) TRY(check_all_rows(sql, key.table, key.reference));
    return SDB_OK;
}
