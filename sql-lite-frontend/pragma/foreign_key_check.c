/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_key_check.c: the rows of PRAGMA foreign_key_check.
 *
 * Each foreign key has a query for its orphans. That query is planned when the operator reaches
 * the key, and only if the child table has a row. Test frameworks run the check after every test,
 * on schemas whose tables are nearly all empty, and only one plan is in memory at a time.
 */
#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/foreign_link.h"
#include "sql-lite-frontend/dml/references.h"
#include "sql-lite-frontend/exec/row_generator.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/pragma/catalog.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/connection.h"

enum { CHECK_WIDTH = 4 };

struct checked_key {
    struct checked_key *next;
    struct table *child;
    const struct reference *reference;
    unsigned number; /* in PRAGMA foreign_key_list */
};

struct key_list {
    struct row_generator generator;
    struct checked_key *first, *last;
    size_t count;
};

struct check_op {
    struct op op;
    const struct schema *schema;
    const struct checked_key *first, *next;
    /* The query of the present key. */
    struct arena arena;
    struct parse parse;
    struct planner planner;
    struct op *orphans;
};

/* ---- the query of one key ----------------------------------------------------------------- */

/* The result column with the child's rowid, under a name that none of its columns hides. */
static const char *rowid_term(const struct table *child)
{
    if (child->without_rowid) return ", NULL, ";
    if (sdb__table_column(child, "rowid") < 0) return ", c.rowid, ";
    if (sdb__table_column(child, "_rowid_") < 0) return ", c._rowid_, ";
    return sdb__table_column(child, "oid") < 0 ? ", c.oid, " : ", NULL, ";
}

static struct select *parse_query(struct check_op *c, const struct checked_key *key)
{
    const struct link link = sdb__link_resolve(c->schema, key->child, key->reference);
    struct sql_text t = {.allocator = c->arena.allocator};
    char number[40];

    sdb__text_add(&t, "SELECT ");
    sdb__text_quote(&t, key->child->name, '\'');
    sdb__text_add(&t, rowid_term(key->child));
    sdb__text_quote(&t, key->reference->parent, '\'');
    (void)snprintf(number, sizeof number, ", %u FROM ", key->number);
    sdb__text_add(&t, number);
    sdb__text_table(&t, key->child);
    sdb__text_add(&t, " AS c WHERE ");
    sdb__link_write_is_orphan(&t, &link);
    return sdb__text_select(&c->parse, &t);
}

static sdb_status open_query(struct check_op *c, const struct checked_key *key)
{
    struct resolver r = {.p = &c->parse, .schema = c->schema, .builtins_only = true};
    struct select *select;

    parse_init(&c->parse, &c->arena, "");
    c->planner = (struct planner){.p = &c->parse, .schema = c->schema, .run = c->op.eval.run,
                                  .retry.is_second_plan = true};
    select = parse_query(c, key);
    if (select) sdb__resolve_select(&r, select, NULL, NULL);
    c->planner.next_source = r.next_source + 1;
    if (c->parse.status == SDB_OK)
        c->orphans = sdb__plan_select(&c->planner, select, NULL, r.next_source);
    TRY(c->parse.status);
    assert(c->orphans->width == CHECK_WIDTH);
    return op_open(c->orphans);
}

static void close_query(struct op *op)
{
    struct check_op *c = (struct check_op *)op;

    sdb__ops_close(c->planner.ops);
    sdb__subqueries_close(c->planner.subqueries, op->eval.run);
    sdb__ops_done(c->planner.ops);
    c->planner.ops = c->orphans = NULL;
    c->planner.subqueries = NULL;
    sdb__arena_done(&c->arena);
    c->arena = (struct arena){.allocator = op->eval.run->allocator};
}

/* ---- the operator ------------------------------------------------------------------------- */

/* SDB_END: the table is empty. The keyspace of an access method does not show that. */
static sdb_status find_any_row(const struct run *run, const struct table *table)
{
    sdb_cursor *cursor;
    sdb_slice key;
    sdb_status status;

    if (table->spec) return SDB_OK;
    TRY(sdb_cursor_open(run->txns[table->database], table->keyspace, NULL, &cursor));
    status = sdb_cursor_first(cursor, &key, NULL);
    sdb_cursor_close(cursor);
    return status;
}

/* Opens the query of the next key whose child has rows. SDB_END: there is none. */
static sdb_status open_next_query(struct check_op *c)
{
    const struct table *empty = NULL;

    for (; c->next; c->next = c->next->next) {
        const struct checked_key *key = c->next;
        const sdb_status status =
            key->child == empty ? SDB_END : find_any_row(c->op.eval.run, key->child);

        if (status == SDB_END) {
            empty = key->child;
            continue;
        }
        TRY(status);
        TRY(run_check(c->op.eval.run));
        c->next = key->next;
        return open_query(c, key);
    }
    return SDB_END;
}

static sdb_status check_open(struct op *op)
{
    struct check_op *c = (struct check_op *)op;

    close_query(op);
    c->next = c->first;
    return SDB_OK;
}

static sdb_status next_orphans(struct op *op, unsigned want)
{
    struct check_op *c = (struct check_op *)op;
    sdb_status status;

    while ((status = c->orphans ? op_next(c->orphans, want) : SDB_END) == SDB_END) {
        close_query(op);
        TRY(open_next_query(c));
    }
    if (status == SDB_OK) sdb__op_copy(op, c->orphans);
    return status;
}

static sdb_status check_next(struct op *op, unsigned want)
{
    struct sdb_sql *sql = ((struct check_op *)op)->schema->sql;

    sql->running_checks++;
    const sdb_status status = next_orphans(op, want);

    sql->running_checks--;
    return status;
}

static struct op *plan_check(struct planner *planner, const struct row_generator *generator)
{
    static const struct op_kind kind = {.name = "foreign key check", check_open, check_next,
                                        close_query};
    const struct key_list *keys = (const struct key_list *)generator;
    struct check_op *c = sdb__op_new(planner, &kind, sizeof *c, CHECK_WIDTH, true);

    if (!c) return NULL;
    c->schema = planner->schema;
    c->first = keys->first;
    c->op.rows = (double)keys->count + 1;
    for (const struct checked_key *key = keys->first; key; key = key->next)
        sdb__planner_note_read(planner, key->child);
    return &c->op;
}

/* ---- the keys ----------------------------------------------------------------------------- */

static sdb_status add_keys(struct parse *p, const struct schema *schema, struct table *child,
                           struct key_list *keys)
{
    unsigned number = sdb__references_count(child);

    for (const struct reference *r = child->references; r; r = r->next) {
        const struct link link = sdb__link_resolve(schema, child, r);
        struct checked_key *key = sdb__parse_array(p, 1, sizeof *key);

        if (!key) return SDB_NOMEM;
        if (link.parent && link.is_mismatch) return sdb__link_fail_mismatch(&link);
        *key = (struct checked_key){.child = child, .reference = r, .number = --number};
        *(keys->last ? &keys->last->next : &keys->first) = key;
        keys->last = key;
        keys->count++;
        session_note_read(schema->sql, child->database);
    }
    return SDB_OK;
}

struct select *sdb__foreign_key_check(struct parse *p, const struct schema *schema, int database,
                                      const char *name)
{
    static const char *const columns[CHECK_WIDTH] = {"table", "rowid", "parent", "fkid"};
    const struct value sample[CHECK_WIDTH] = {value_text("", 0), value_int(0), value_text("", 0),
                                              value_int(0)};
    struct key_list *keys = sdb__parse_array(p, 1, sizeof *keys);

    if (!keys) return NULL;
    keys->generator = (struct row_generator){plan_check, CHECK_WIDTH};
    for (struct table *t = schema->tables; t && p->status == SDB_OK; t = t->next)
        if ((database == DATABASE_ANY || t->database == database) &&
            (!*name || sdb__name_compare(t->name, name) == 0))
            p->status = add_keys(p, schema, t, keys);
    return p->status == SDB_OK ? select_of_generator(p, columns, sample, &keys->generator) : NULL;
}
