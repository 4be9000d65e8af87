/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rebuild.c: copies a table to a new definition, with the statements that a user would run.
 *
 * The old table takes a scratch name and loses its triggers and created indexes. The new one is
 * created and filled, and gets them back. Views, foreign keys and sqlite_sequence refer to a table
 * by name, and are not touched. The steps are part of one statement, so a failure undoes them all.
 */
#include "sql-lite-frontend/ddl/rebuild.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/column_types.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/ddl/rename.h"
#include "sql-lite-frontend/dml/foreign_pending.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/schema_entry.h"

#define SCRATCH "sdb table before ALTER"

struct rebuild {
    struct sdb_stmt *stmt;
    const struct schema *schema; /* the one before, which has `old` */
    const struct table *old;
    struct table *new;
    const char *text;
    const struct conversion *conversion;
    const char *rowid; /* a name under which rowids are copied; NULL: they are not */
};

static struct sql_text new_text(const struct sdb_stmt *stmt, const char *start)
{
    struct sql_text t = {.allocator = stmt->run.allocator};

    sdb__text_add(&t, start);
    return t;
}

/* Begins a statement that has the conversion, in the dialect of that. */
static struct sql_text converting_text(const struct rebuild *r, const char *start)
{
    const bool is_standard = r->conversion && r->conversion->is_standard;
    struct sql_text t = new_text(r->stmt, dialect_comment(is_standard));

    sdb__text_add(&t, start);
    return t;
}

static sdb_status run_text(const struct sdb_stmt *stmt, struct sql_text *t)
{
    const sdb_status status = sdb__nested_run(stmt->sql, t);

    return status == SDB_END ? SDB_OK : status;
}

static sdb_status has_row(const struct sdb_stmt *stmt, struct sql_text *t, bool *out)
{
    const sdb_status status = sdb__nested_run(stmt->sql, t);

    *out = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

/* ---- foreign keys ------------------------------------------------------------------------- */

sdb_status sdb__check_orphans(struct sdb_stmt *stmt, const struct table *child, const char *parent,
                              enum orphans which)
{
    static const char *const conditions[] = {"0", "fkid = 0"};
    struct sql_text t = new_text(stmt, "SELECT 1 FROM pragma_foreign_key_check(");
    bool found;

    sdb__text_quote(&t, child->name, '\'');
    sdb__text_add(&t, ", ");
    sdb__text_quote(&t, child->schema, '\'');
    sdb__text_add(&t, ") WHERE ");
    sdb__text_add(&t, conditions[which]);
    if (parent) {
        sdb__text_add(&t, " AND parent COLLATE NOCASE = ");
        sdb__text_quote(&t, parent, '\'');
    }
    TRY(has_row(stmt, &t, &found));
    if (!found) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "FOREIGN KEY constraint failed: a row of %s has no parent",
                child->name);
}

sdb_status sdb__check_children(struct sdb_stmt *stmt, const struct schema *schema,
                               const struct table *parent, enum orphans which)
{
    for (struct child_key key = {0}; sdb__schema_next_child(schema, parent, &key);)
        TRY(sdb__check_orphans(stmt, key.table, parent->name, which));
    return SDB_OK;
}

/* ---- before anything changes -------------------------------------------------------------- */

static void add_value(struct sql_text *t, const struct rebuild *r, unsigned column)
{
    if (r->conversion && r->conversion->column == (int)column)
        sdb__text_add(t, r->conversion->text);
    else
        sdb__text_name(t, r->old->columns[column].name);
}

static const char *rowid_name(const struct table *table)
{
    static const char *const names[] = {"rowid", "_rowid_", "oid"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (sdb__table_column(table, names[i]) < 0) return names[i];
    return NULL;
}

/* The table, and the views that read it directly or through others. */
struct reader_name {
    const struct reader_name *next;
    const char *name;
};

static bool names_reader(const struct rebuild *r, const struct reader_name *list,
                         const struct table *table)
{
    struct renaming names = {.stmt = r->stmt};

    if (table->database != r->old->database) return false;
    for (const struct reader_name *i = list; i; i = i->next)
        if (i->name == table->name) return false;
    for (const struct reader_name *i = list; i; i = i->next)
        if (sdb__rename_count(&names, table->text, i->name)) return true;
    return false;
}

/* A virtual table such as a rollup, or FTS5 with external content, relies on rowids and values. */
static sdb_status check_dependents(const struct rebuild *r)
{
    const struct reader_name first = {NULL, r->old->name}, *list = &first, *before = NULL;
    const struct table *t = r->schema->tables;

    if (!r->conversion && (r->rowid || (r->new->rowid >= 0 && r->new->rowid == r->old->rowid)))
        return SDB_OK;
    while (t && !table_is_virtual(t)) t = t->next;
    if (!t) return SDB_OK;
    while (list != before)
        for (before = list, t = r->schema->tables; t; t = t->next) {
            struct reader_name *view;

            if ((!t->is_view && !table_is_virtual(t)) || !names_reader(r, list, t)) continue;
            if (!t->is_view)
                return FAIL(SDB_INVALID, "virtual table \"%s\" reads %s; drop it first and "
                            "recreate it afterwards", t->name, r->old->name);
            view = sdb__arena_alloc(&r->stmt->arena, sizeof *view);
            if (!view) return SDB_NOMEM;
            *view = (struct reader_name){list, t->name};
            list = view;
        }
    return r->stmt->parse.status;
}

/* An INSERT would accept NULL in a new primary key, or put a rowid in its place. */
static sdb_status check_key_values(const struct rebuild *r)
{
    for (unsigned i = 0; !r->new->spec && i < r->old->column_count; i++) { /* a tag may be NULL */
        const bool is_converted = r->conversion && r->conversion->column == (int)i;
        struct sql_text t;
        bool found;

        if (!r->new->columns[i].is_key || (r->old->columns[i].is_key && !is_converted)) continue;
        t = converting_text(r, "SELECT 1 FROM ");
        sdb__text_table(&t, r->old);
        sdb__text_add(&t, " WHERE (");
        add_value(&t, r, i);
        sdb__text_add(&t, ") IS NULL");
        TRY(has_row(r->stmt, &t, &found));
        if (found)
            return FAIL(SDB_CONSTRAINT, "NOT NULL constraint failed: %s.%s, which is part of the "
                        "primary key", r->old->name, r->old->columns[i].name);
    }
    return SDB_OK;
}

static sdb_status prepare(struct rebuild *r)
{
    struct sdb_stmt *stmt = r->stmt;
    struct parse p;
    size_t size;

    TRY(sdb__schema_parse(r->schema, NULL));
    TRY(sdb__parse_statement(&stmt->arena, r->text, strlen(r->text), &p, &size));
    TRY(sdb__column_types_normalize(&p, &r->text));
    TRY(sdb__table_define(&p, p.statement->definition, &r->new));
    if (!r->new->spec && !r->new->without_rowid && r->new->rowid < 0) r->rowid = rowid_name(r->new);
    TRY(sdb__ddl_judge_name(stmt->sql, &(struct definition){.name = SCRATCH,
                                                            .database = r->old->database}));
    TRY(check_dependents(r));
    return check_key_values(r);
}

/* ---- the steps ---------------------------------------------------------------------------- */

/* The position of the name in a stored CREATE TABLE or CREATE INDEX. */
static const char *defined_name(const char *text)
{
    const char *end = text + strlen(text);
    struct token word;

    do {
        word = next_word(&text, end);
    } while (word.size && !is_word(word, "TABLE") && !is_word(word, "INDEX"));
    return next_word(&text, end).text;
}

static sdb_status run_definition(const struct rebuild *r, const char *text)
{
    const char *name = defined_name(text);
    struct sql_text t = new_text(r->stmt, "");

    sdb__text_add_bytes(&t, text, (size_t)(name - text));
    sdb__text_name(&t, r->old->schema);
    sdb__text_add(&t, ".");
    sdb__text_add(&t, name);
    return run_text(r->stmt, &t);
}

static sdb_status put_renamed(const struct rebuild *r, const struct entry *entry)
{
    const int database = r->old->database;

    return sdb__schema_put(r->stmt->sql->databases[database].db, r->stmt->run.txns[database],
                           entry);
}

static sdb_status set_index_aside(const struct rebuild *r, const struct index *index)
{
    struct entry entry = {.id = index->id, .kind = "index", .table = SCRATCH};
    struct sql_text name;

    if (index->text)
        return sdb__ddl_drop_entry(r->stmt, r->old->database, index->id, index->keyspace);
    name = new_text(r->stmt, "sqlite_autoindex_" SCRATCH);
    sdb__text_add(&name, strrchr(index->name, '_'));
    TRY(sdb__text_keep(&name, &r->stmt->arena, &entry.name));
    entry.keyspace = sdb_keyspace_name(index->keyspace);
    return put_renamed(r, &entry);
}

static sdb_status set_table_aside(const struct rebuild *r)
{
    const struct table *old = r->old;
    struct entry entry = {.id = old->id, .kind = "table", .name = SCRATCH, .table = SCRATCH,
                          .keyspace = sdb_keyspace_name(old->keyspace)};
    const char *body = defined_name(old->text);
    struct sql_text text;

    for (const struct trigger *t = old->triggers; t; t = t->next)
        TRY(sdb__ddl_drop_entry(r->stmt, t->database, t->id, NULL));
    for (const struct index *i = old->indexes; i; i = i->next) TRY(set_index_aside(r, i));
    (void)next_word(&body, body + strlen(body));
    text = new_text(r->stmt, "CREATE TABLE ");
    sdb__text_add(&text, dialect_comment(old->is_standard));
    sdb__text_name(&text, SCRATCH);
    sdb__text_add(&text, body);
    TRY(sdb__text_keep(&text, &r->stmt->arena, &entry.text));
    return put_renamed(r, &entry);
}

static void add_copied_columns(struct sql_text *t, const struct rebuild *r, bool as_values)
{
    const char *separator = "";

    for (unsigned i = 0; i < r->old->column_count; i++) {
        if (r->old->columns[i].generated) continue;
        sdb__text_add(t, separator);
        if (as_values) add_value(t, r, i);
        else sdb__text_name(t, r->old->columns[i].name);
        separator = ", ";
    }
    if (!r->rowid) return;
    sdb__text_add(t, ", ");
    sdb__text_add(t, r->rowid);
}

static sdb_status copy_rows(const struct rebuild *r)
{
    struct sql_text t = converting_text(r, "INSERT OR ABORT INTO ");
    bool has_lost_rows;

    sdb__text_table(&t, r->old);
    sdb__text_add(&t, " (");
    add_copied_columns(&t, r, false);
    sdb__text_add(&t, ") SELECT ");
    add_copied_columns(&t, r, true);
    sdb__text_add(&t, " FROM ");
    sdb__text_place(&t, r->old->schema, SCRATCH);
    sdb__text_add(&t, " AS ");
    sdb__text_name(&t, r->old->name);
    TRY(run_text(r->stmt, &t));
    /* A series table may merge rows with the same tags and time. */
    t = new_text(r->stmt, "SELECT 1 FROM (SELECT count(*) AS n FROM ");
    sdb__text_place(&t, r->old->schema, SCRATCH);
    sdb__text_add(&t, ") WHERE n > (SELECT count(*) FROM ");
    sdb__text_table(&t, r->old);
    sdb__text_add(&t, ")");
    TRY(has_row(r->stmt, &t, &has_lost_rows));
    if (!has_lost_rows) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "rows of %s would replace each other under the new definition",
                r->old->name);
}

/* Outside a STRICT row table, a column may store a number for a text, or a real for a decimal. */
static sdb_status check_conversion_is_exact(const struct rebuild *r)
{
    const char *column = r->old->columns[r->conversion->column].name;
    struct sql_text t = converting_text(r, "SELECT (");
    bool differs;

    sdb__text_add(&t, r->conversion->text);
    sdb__text_add(&t, ")::");
    sdb__text_add(&t, r->conversion->exact_type);
    sdb__text_add(&t, " FROM ");
    sdb__text_place(&t, r->old->schema, SCRATCH);
    sdb__text_add(&t, " EXCEPT SELECT ");
    sdb__text_name(&t, column);
    sdb__text_add(&t, "::");
    sdb__text_add(&t, r->conversion->exact_type);
    sdb__text_add(&t, " FROM ");
    sdb__text_table(&t, r->old);
    TRY(has_row(r->stmt, &t, &differs));
    if (!differs) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "%s.%s would not store every value exactly under that type; choose "
                "another, or convert the values with USING", r->old->name, column);
}

/* In the order in which they were created, which is the reverse of their list. */
static sdb_status restore_triggers(const struct rebuild *r)
{
    struct sdb_sql *sql = r->stmt->sql;

    TRY(sdb__session_schema(sql, r->stmt->run.txns));
    sdb__schema_log_clear(sql->schema);
    for (const struct trigger *done = NULL, *t; done != r->old->triggers; done = t) {
        for (t = r->old->triggers; t->next != done;) t = t->next;
        TRY(sdb__ddl_put_trigger(
            r->stmt, t->database,
            &sdb__lookup_find(r->schema, t->database, NAME_TRIGGER, t->name)->entry));
    }
    return SDB_OK;
}

static sdb_status run_steps(const struct rebuild *r)
{
    const struct table *old = r->old;
    struct sql_text drop;

    TRY(set_table_aside(r));
    TRY(run_definition(r, r->text));
    TRY(copy_rows(r));
    if (r->conversion && r->conversion->exact_type) TRY(check_conversion_is_exact(r));
    drop = new_text(r->stmt, "DROP TABLE ");
    sdb__text_place(&drop, old->schema, SCRATCH);
    TRY(run_text(r->stmt, &drop));
    if (old->autoincrement && !r->new->autoincrement)
        TRY(sdb__ddl_forget(r->stmt->sql, old->database, "sqlite_sequence", "name", old->name));
    for (const struct index *i = old->indexes; i; i = i->next)
        if (i->text) TRY(run_definition(r, i->text));
    return restore_triggers(r);
}

/* Hooks and foreign keys must not take the copies for new rows. */
static sdb_status run_unobserved(const struct rebuild *r)
{
    struct sdb_sql *sql = r->stmt->sql;
    const struct hooks hooks = sql->hooks;
    const bool checks_foreign_keys = sql->pragmas.references, calls_method = r->stmt->calls_method;
    sdb_status status;

    sql->hooks.row = NULL;
    sql->hooks.before_row = NULL;
    sql->pragmas.references = false;
    r->stmt->calls_method = true; /* allows nested definitions */
    status = run_steps(r);
    r->stmt->calls_method = calls_method;
    sql->pragmas.references = checks_foreign_keys;
    sql->hooks = hooks;
    if (status != SDB_OK || (!checks_foreign_keys && !sql->pending.keys)) return status;
    return sdb__pending_check_copy(sql, r->old);
}

sdb_status sdb__rebuild_table(struct sdb_stmt *stmt, const struct table *table, const char *text,
                              const struct conversion *conversion)
{
    const struct definition *d = stmt->parse.statement->definition;
    struct schema *schema = stmt->sql->schema;
    struct rebuild r = {stmt, schema, table, NULL, text, conversion, NULL};
    sdb_status status;

    if (d->alter == ALTER_TYPE)
        TRY(sdb__matviews_allow_type(schema, table, conversion->column, "rebuild"));
    else if (d->alter != ALTER_ADD_CONSTRAINT || d->constraints.first->kind != CONSTRAINT_UNIQUE)
        TRY(sdb__matviews_allow(schema, table, NULL, "rebuild"));
    schema->uses++; /* keeps `table` valid while the steps reload the schema */
    status = prepare(&r);
    if (status == SDB_OK) status = run_unobserved(&r);
    if (status == SDB_OK && schema->has_materialized) status = sdb__matviews_rebuild(stmt, table);
    sdb__schema_free(schema, stmt->sql->allocator);
    return status;
}
