/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ddl.c: CREATE and DROP.
 *
 * Idea: a definition is an entry of the schema, written in the transaction like any row, so it can
 *   be rolled back. The keyspaces behind it are made and dropped by commits of their own: made
 *   before, and dropped once the transaction has ended one way or the other (session.c). If the
 *   process dies in between, the next connection finds keyspaces that no entry names, and drops
 *   them. Who defines what writers of a table have to obey claims its rows (index/kv/txn/claim.c).
 */
#include <stdio.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/ddl/method_ddl.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/ddl/column_types.h"
#include "sql-lite-frontend/ddl/create_as.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/legacy/ddl/dump_index.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/legacy/resolve/refused_definitions.h"
#include "sql-lite-frontend/legacy/schema/outdated.h"
#include "sql-lite-frontend/ddl/index_checks.h"
#include "sql-lite-frontend/ddl/rename.h"
#include "sql-lite-frontend/ddl/standardize.h"
#include "sql-lite-frontend/dml/change_counters.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/method/default_option.h"
#include "sql-lite-frontend/method/drift.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/rowkey.h"

/* IF NOT EXISTS takes a table for a view, but neither of them for an index. */
static sdb_status name_taken(const struct definition *d, const char *kind, bool is_index)
{
    if (d->lenient && is_index == (d->on != NULL)) return SDB_END;
    if (d->to)
        return FAIL(SDB_INVALID, "there is already another table or index with this name: %s",
                    d->name);
    if (is_index == (d->on != NULL))
        return FAIL(SDB_INVALID, "%s %s already exists", kind, d->name);
    return FAIL(SDB_INVALID, "there is already %s named %s", is_index ? "an index" : "a table",
                d->name);
}

/* SQLite's shell creates temp.sqlite_parameters, under PRAGMA writable_schema. */
static bool is_reserved_name(const struct sdb_sql *sql, const struct definition *d)
{
    if (sql->pragmas.bears_mistakes && strcmp(d->name, "sqlite_parameters") == 0)
        return d->database != DATABASE_TEMP;
    return strncmp(d->name, "sqlite_", 7) == 0;
}

sdb_status sdb__ddl_judge_name(const struct sdb_sql *sql, const struct definition *d)
{
    const struct table *table = sdb__schema_table(sql->schema, d->database, d->name);

    if (is_reserved_name(sql, d))
        return FAIL(SDB_INVALID, "object name reserved for internal use: %s", d->name);
    if (table) return name_taken(d, table->is_view ? "view" : "table", false);
    if (sdb__schema_index(sql->schema, d->database, d->name))
        return name_taken(d, "index", true);
    return SDB_OK;
}

sdb_status sdb__ddl_text(const struct parse *p, const char **out)
{
    static const char *const heads[] = {"CREATE TABLE ", "CREATE INDEX ", "CREATE VIEW ",
                                        "CREATE TRIGGER "};
    const struct definition *d = p->statement->definition;
    const char *head = d->unique              ? "CREATE UNIQUE INDEX "
                       : d->materialization   ? "CREATE MATERIALIZED VIEW "
                       : d->method && !d->on && !d->method->is_engine
                           ? "CREATE VIRTUAL TABLE "
                           : heads[p->statement->kind - STATEMENT_CREATE_TABLE];
    const char *from = p->text + d->at, *end = p->at;
    struct sql_text t = {.allocator = p->arena->allocator};

    while (end > from && strchr("; \t\r\n", end[-1])) end--;
    sdb__text_add(&t, head);
    if (d->on || !d->method || d->method->is_engine) /* a module reads its own arguments */
        sdb__text_add(&t, dialect_comment(d->is_standard));
    if (d->is_unnamed) {
        sdb__text_word(&t, d->name);
        sdb__text_add(&t, " ");
    }
    sdb__text_add_bytes(&t, from, (size_t)(end - from));
    return sdb__text_keep(&t, p->arena, out);
}

/* ---- CREATE ------------------------------------------------------------------------------- */

enum { NO_ROWS = -1 };

/*
 * `engine`: where its rows, or entries, go; NO_ROWS: it has none.
 * `table_text`: of the table that the entry is or indexes; NULL if it has no keys, or old ones.
 */
static sdb_status put_entry(struct sdb_stmt *stmt, int database, const char *kind, const char *name,
                            const char *table, const char *text, int engine, const char *table_text)
{
    struct entry entry = {stmt->sql->schema->next_ids[database], kind, name, table, NULL, text,
                          sdb__time_keys_are_possible(table_text, strcmp(kind, "index") == 0)};
    sdb_keyspace *keyspace;

    TRY(sdb__database_may_write(&stmt->sql->databases[database]));
    if (!stmt->sql->depth && stmt->parse.statement->kind != STATEMENT_ALTER_TABLE)
        TRY(limit_judge(stmt->sql->limits, SDB_LIMIT_SCHEMA_OBJECTS,
                        stmt->sql->schema->made[database].count + 1));
    if (!entry.id)
        return FAIL(SDB_FULL, "cannot create %s \"%s\": the schema has run out of object ids", kind,
                    name);
    stmt->sql->schema->next_ids[database]++;
    if (engine != NO_ROWS) {
        TRY(sdb__ddl_keyspace(stmt, database, name, entry.id, engine, &keyspace));
        entry.keyspace = sdb_keyspace_name(keyspace);
    }
    return sdb__ddl_write_entry(stmt, database, &entry);
}

sdb_status sdb__ddl_put_entry(struct sdb_stmt *stmt, const struct definition *d, const char *table)
{
    const struct table *on = sdb__schema_table(stmt->sql->schema, d->database, table);
    const char *text;

    TRY(sdb__ddl_text(&stmt->parse, &text));
    /* A nested statement creates an existing index again, as ALTER TABLE may. */
    if (d->on && !stmt->sql->depth)
        TRY(sdb__method_add_default(sdb__method_of(stmt->sql, d->method, true), d->method,
                                    stmt->parse.arena, &text));
    return put_entry(stmt, d->database, d->on ? "index" : "table", d->name, table, text,
                     SDB_ENGINE_BTREE, on ? on->text : text);
}

sdb_status sdb__ddl_own_table(struct sdb_stmt *stmt, int database, const char *name,
                              const char *text)
{
    if (sdb__schema_table(stmt->sql->schema, database, name)) return SDB_OK;
    return put_entry(stmt, database, "table", name, name, text, SDB_ENGINE_BTREE, text);
}

sdb_status sdb__ddl_put_trigger(struct sdb_stmt *stmt, int database, const struct entry *old)
{
    return put_entry(stmt, database, "trigger", old->name, old->table, old->text, NO_ROWS, NULL);
}

sdb_status sdb__ddl_sequences(struct sdb_stmt *stmt, int database)
{
    return sdb__ddl_own_table(stmt, database, "sqlite_sequence",
                              "CREATE TABLE sqlite_sequence(name,seq)");
}

sdb_status sdb__ddl_judge_rules(struct sdb_stmt *stmt, int database, const char *table)
{
    struct sql_text t = {.allocator = stmt->run.allocator};

    sdb__text_add(&t, "DELETE FROM "); /* which needs them all, when it is planned */
    sdb__text_place(&t, stmt->sql->schema->names[database], table);
    return sdb__nested_judge(stmt->sql, &t, NULL);
}

static bool is_no_column(void *context, struct expr *x)
{
    (void)context;
    if (x->kind == EXPR_VALUE) return !x->name || x->value.type != VALUE_TEXT; /* sdb__parse_word */
    return x->kind != EXPR_NAME ||
           (!x->table && !x->quoted &&
            (sdb__name_compare(x->name, "true") == 0 || sdb__name_compare(x->name, "false") == 0));
}

/* What is in an index, or a computed column, must always say the same of a row. */
static bool is_steady(void *context, struct expr *x)
{
    struct sdb_sql *sql = context;
    const struct function *f;
    bool exists;

    if (x->kind != EXPR_CALL) return true;
    if (sdb__call_reads_clock(sql, x)) return sdb__dump_grants(sql, NULL);
    f = sdb__function_find(sql->functions, x->name, expr_arg_count(x), &exists);
    return !f || f->purity != IMPURE;
}

sdb_status sdb__ddl_judge_column(struct sdb_sql *sql, const struct column *c)
{
    if (!sdb__expr_walk(c->generated, is_steady, sql))
        return FAIL(SDB_INVALID, "non-deterministic functions prohibited in generated columns; "
                    "column \"%s\" calls one", c->name);
    if (c->standard && *c->standard_text == '(' && !sdb__expr_walk(c->standard, is_no_column, NULL))
        return FAIL(SDB_INVALID,
                    "default value of column [%s] is not constant; put a string in single quotes",
                    c->name);
    return SDB_OK;
}

/* Would it have other indexes, or other names for them, if its key were counted last? */
static bool counts_key(const struct table *table)
{
    unsigned count = 0;

    for (const struct index *i = table->indexes; i; i = i->next) count++;
    return table->without_rowid && (table->twin || table->key_number <= count);
}

static bool has_rules(const struct table *table)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (table->columns[i].generated ||
            (table->columns[i].standard && *table->columns[i].standard_text == '('))
            return true;
    return table->checks != NULL;
}

static bool is_plain(const struct column_definition *c, const char *name)
{
    return c && sdb__name_compare(c->name, name) == 0 && !*c->type && !c->constraints.first;
}

/* Scripts that restore a database make it themselves, behind PRAGMA writable_schema. */
static sdb_status create_sequences(struct sdb_stmt *stmt, const struct definition *d)
{
    const struct column_definition *c = d->columns;

    if (sdb__schema_table(stmt->sql->schema, d->database, d->name))
        return d->lenient ? SDB_OK : name_taken(d, "table", false);
    if (!is_plain(c, "name") || !is_plain(c->next, "seq") || c->next->next ||
        d->constraints.first || d->without_rowid || d->strict || d->is_typed || d->engine ||
        d->method)
        return FAIL(SDB_INVALID, "sqlite_sequence must be defined as sqlite_sequence(name,seq), "
                    "because AUTOINCREMENT uses it");
    return sdb__ddl_sequences(stmt, d->database);
}

/* Requests the feature bit of a new key with a TIMESTAMP. `index` NULL: the primary key. */
static sdb_status note_time_key(const struct sdb_stmt *stmt, int database,
                                const struct table *table, const struct index *index)
{
    TRY(sdb__database_may_write(&stmt->sql->databases[database]));
    return sdb__key_has_time(table, index)
               ? sdb__txn_need_feature(stmt->run.txns[database], FEATURE_SQL_TIME_KEYS) : SDB_OK;
}

static sdb_status create_table(struct sdb_stmt *stmt, const struct definition *d)
{
    struct parse own = {.arena = &stmt->arena};
    struct resolver r = {.p = &stmt->parse, .schema = stmt->sql->schema,
                         .guard = session_guard(stmt->sql)};
    struct table *table;
    const char *text;
    size_t size;
    sdb_status status = sdb__ddl_judge_name(stmt->sql, d);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (d->method && !d->method->is_engine) return sdb__method_create(stmt, d, d->name);
    if (d->select) {
        struct parse first = {.arena = &stmt->arena}; /* it is resolved twice */

        TRY(sdb__parse_within(&stmt->arena, stmt->text, stmt->size, UINT32_MAX, d->is_standard,
                              &first, &size));
        r.p = &first;
        first.param_types = stmt->param_types;
        r.at.queries = r.view_queries = 1; /* its columns are named like those of a view */
        sdb__resolve_select(&r, first.statement->definition->select, NULL, NULL);
        TRY(first.status);
        TRY(sdb__create_as_text(stmt, stmt->run.txns[d->database], d->name,
                                first.statement->definition->select, &text));
    } else {
        TRY(sdb__ddl_text(&stmt->parse, &text));
    }
    TRY(sdb__parse_statement(&stmt->arena, text, strlen(text), &own, &size));
    TRY(sdb__column_types_declare(&own, &text, 0, COLUMNS_MOST, d->is_standard));
    EACH_FEATURE(feature)
        if ((*feature)->adapt_table) TRY((*feature)->adapt_table(&own, &text));
    TRY(sdb__table_define(&own, own.statement->definition, &table));
    TRY(limit_judge(stmt->run.limits, SDB_LIMIT_COLUMNS, table->column_count));
    for (unsigned i = 0; i < table->column_count; i++)
        TRY(sdb__ddl_judge_column(stmt->sql, &table->columns[i]));
    TRY(sdb__collate_judge_table(stmt->sql->schema, table));
    table->text = text;
    TRY(put_entry(stmt, d->database, "table", d->name, d->name, text, table->engine, text));
    TRY(note_time_key(stmt, d->database, table, NULL));
    if (counts_key(table))
        TRY(sdb__txn_need_feature(stmt->run.txns[d->database], FEATURE_SQL_KEYS));
    for (const struct index *i = table->indexes; i; i = i->next) {
        TRY(put_entry(stmt, d->database, "index", i->name, d->name, NULL, table->engine, text));
        TRY(note_time_key(stmt, d->database, table, i));
    }
    if (table->autoincrement) TRY(sdb__ddl_sequences(stmt, d->database));
    if (table->spec) TRY(sdb__engine_create(stmt, d));
    if (!d->select && !has_rules(table)) return SDB_OK;
    TRY(sdb__ddl_reload(stmt));
    if (d->select) return sdb__ddl_fill_table(stmt, d);
    TRY(sdb__ddl_judge_rules(stmt, d->database, d->name));
    return sdb__refused_check_new(stmt, d, d->name);
}

/* What is stored names no other database: the next connection may have none of that name. */
sdb_status sdb__ddl_judge_view(const struct schema *schema, const struct parse *p)
{
    const struct definition *d = p->statement->definition;

    for (int i = 0; i < 2 && d->database != DATABASE_TEMP; i++) {
        const char *name = p->databases[i];

        if (name && sdb__schema_database(schema, name) != d->database)
            return FAIL(SDB_INVALID, "view %s cannot reference objects in database %s",
                        d->name, name);
    }
    return SDB_OK;
}

static sdb_status refresh_view(struct sdb_stmt *stmt, const struct definition *d)
{
    const struct table *view = sdb__schema_table(stmt->sql->schema, d->database, d->name);

    if (!view || !view->materialization)
        return FAIL(SDB_INVALID, "no such materialized view: %s", d->name);
    TRY(sdb__matview_build(stmt, view));
    if (!view->is_stale) return SDB_OK;
    return sdb__schema_mark(stmt->sql->databases[view->database].db, table_txn(&stmt->run, view),
                            stmt->sql->schema, view->database, view->id, INDEX_READY);
}

static sdb_status create_view(struct sdb_stmt *stmt, const struct definition *d)
{
    const char *text;
    sdb_status status = sdb__ddl_judge_name(stmt->sql, d);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    TRY(sdb__ddl_judge_view(stmt->sql->schema, &stmt->parse));
    TRY(sdb__ddl_text(&stmt->parse, &text));
    if (!d->materialization)
        return put_entry(stmt, d->database, "view", d->name, d->name, text, NO_ROWS, NULL);
    if (d->database == DATABASE_TEMP)
        return FAIL(SDB_INVALID, "a materialized view cannot be temporary");
    TRY(put_entry(stmt, d->database, "view", d->name, d->name, text, SDB_ENGINE_BTREE, NULL));
    TRY(sdb__ddl_reload(stmt));
    return refresh_view(stmt, d);
}

/* Reports that the table of a new index or trigger does not exist. */
static sdb_status no_such_target(const struct sdb_stmt *stmt, const struct definition *d)
{
    if (d->database == DATABASE_TEMP) return FAIL(SDB_INVALID, "no such table: %s", d->on);
    return FAIL(SDB_INVALID, "no such table: %s.%s",
                d->schema ? d->schema : stmt->sql->schema->names[DATABASE_MAIN], d->on);
}

/* Tables of the database's own are written without their indexes and triggers. */
static sdb_status judge_owner(const char *table, bool is_index)
{
    if (strncmp(table, "sqlite_", 7) != 0) return SDB_OK;
    return is_index ? FAIL(SDB_INVALID, "table %s may not be indexed", table)
                    : FAIL(SDB_INVALID, "cannot create trigger on system table");
}

sdb_status sdb__ddl_judge_time(const struct definition *d, const struct table *table)
{
    if ((d->time == TRIGGER_INSTEAD) == table->is_view) return SDB_OK;
    return FAIL(SDB_INVALID, "cannot create %s trigger on %s: %s",
                !table->is_view ? "INSTEAD OF" : d->time == TRIGGER_BEFORE ? "BEFORE" : "AFTER",
                table->is_view ? "view" : "table", table->name);
}

sdb_status sdb__ddl_qualify_target(struct sdb_stmt *stmt, int trigger_database, int table_database,
                                   const char **name)
{
    struct sql_text t = {.allocator = stmt->run.allocator};

    if (trigger_database == table_database) return SDB_OK;
    sdb__text_add(&t, stmt->sql->schema->names[table_database]);
    sdb__text_add(&t, ".");
    sdb__text_add(&t, *name);
    return sdb__text_keep(&t, &stmt->arena, name);
}

static sdb_status create_trigger(struct sdb_stmt *stmt, const struct definition *d)
{
    const struct table *table = sdb__schema_fires(stmt->sql->schema, d->database, d);
    const char *text, *target;

    if (sdb__schema_trigger(stmt->sql->schema, d->database, d->name))
        return d->lenient ? SDB_OK
                          : FAIL(SDB_INVALID, "trigger %s already exists", d->name);
    if (!table) return no_such_target(stmt, d);
    if (table->spec) TRY(sdb__method_allows(table, ALLOW_TRIGGERS));
    if (d->database != DATABASE_TEMP && d->database != table->database)
        return FAIL(SDB_INVALID, "trigger %s cannot reference objects in database %s", d->name,
                    table->schema);
    TRY(sdb__ddl_judge_time(d, table));
    TRY(judge_owner(table->name, false));
    TRY(sdb__ddl_text(&stmt->parse, &text));
    if (d->database == table->database) TRY(sdb__ddl_claim(stmt, table)); /* else it is its own */
    target = table->name;
    TRY(sdb__ddl_qualify_target(stmt, d->database, table->database, &target));
    return put_entry(stmt, d->database, "trigger", d->name, target, text, NO_ROWS, NULL);
}

static sdb_status keep_name(struct sdb_stmt *stmt, const char **name)
{
    char *copy = sdb__arena_alloc(&stmt->arena, strlen(*name) + 1);

    if (!copy) return SDB_NOMEM;
    *name = memcpy(copy, *name, strlen(*name) + 1);
    return SDB_OK;
}

static sdb_status unsteady(const char *name, const char *where)
{
    return FAIL(SDB_INVALID, "non-deterministic functions prohibited in %s; index \"%s\" calls one",
                where, name);
}

/* Will the schema be able to read it? */
static sdb_status judge_index(const struct sdb_stmt *stmt, const struct definition *d,
                              const struct table *table)
{
    struct parse own = stmt->parse;
    struct table alone = *table;
    struct index *index;

    alone.indexes = NULL;
    TRY(sdb__index_define(&own, d, &alone, &index));
    TRY(sdb__collate_judge_key(stmt->sql->schema, index->parts, index->count));
    TRY(sdb__index_check_values(stmt->sql, table, index));
    return note_time_key(stmt, d->database, table, index);
}

/* Appends a number to a generated name that is taken. */
static sdb_status make_name_unique(struct sdb_stmt *stmt, struct definition *d)
{
    const struct schema *schema = stmt->sql->schema;
    const char *stem = d->name;
    const size_t size = strlen(stem) + sizeof "4294967295";
    char *name = sdb__arena_alloc(&stmt->arena, size);

    if (!name) return SDB_NOMEM;
    for (unsigned number = 1; sdb__schema_index(schema, d->database, d->name) ||
                              sdb__schema_table(schema, d->database, d->name); number++) {
        (void)snprintf(name, size, "%s%u", stem, number);
        d->name = name;
    }
    return SDB_OK;
}

static sdb_status create_view_index(struct sdb_stmt *stmt, const struct definition *d,
                                    const struct table *view)
{
    const char *text;
    struct parse own = stmt->parse;
    struct table alone = *view;
    struct index *index;

    alone.indexes = NULL;
    TRY(limit_judge(stmt->run.limits, SDB_LIMIT_COLUMNS, d->keys.count));
    TRY(sdb__index_define(&own, d, &alone, &index));
    TRY(sdb__ddl_text(&stmt->parse, &text));
    TRY(put_entry(stmt, d->database, "index", d->name, view->name, text, SDB_ENGINE_BTREE, NULL));
    TRY(sdb__ddl_reload(stmt));
    return sdb__matview_build_index(stmt, d->database, d->name);
}

static sdb_status create_index(struct sdb_stmt *stmt, const struct definition *d)
{
    const struct table *table = sdb__schema_table(stmt->sql->schema, d->database, d->on);
    const char *text, *name;
    sdb_status status = sdb__ddl_judge_name(stmt->sql, d);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (!table) return no_such_target(stmt, d);
    if (table->materialization) return create_view_index(stmt, d, table);
    if (table->is_view) return FAIL(SDB_INVALID, "views may not be indexed");
    if (table->spec) TRY(sdb__method_allows(table, ALLOW_INDEXES));
    TRY(judge_owner(table->name, true));
    EACH_BUILTIN_METHOD(method)
        if ((*method)->adopt_index && (status = (*method)->adopt_index(stmt, d)) != SDB_END)
            return status;
    if (d->where && !sdb__expr_walk(d->where, is_steady, stmt->sql))
        return unsteady(d->name, "partial index WHERE clauses");
    for (const struct item *i = d->keys.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, is_steady, stmt->sql))
            return unsteady(d->name, "index expressions");
    TRY(limit_judge(stmt->run.limits, SDB_LIMIT_COLUMNS, d->keys.count));
    TRY(sdb__refused_check_new(stmt, d, table->name));
    TRY(judge_index(stmt, d, table));
    TRY(sdb__ddl_claim(stmt, table));
    if (d->method) return sdb__method_create(stmt, d, table->name);
    TRY(sdb__ddl_text(&stmt->parse, &text));
    name = table->name; /* the schema is read anew */
    TRY(keep_name(stmt, &name));
    TRY(put_entry(stmt, d->database, "index", d->name, name, text, table->engine, table->text));
    TRY(sdb__ddl_reload(stmt));
    status = sdb__ddl_pass(stmt, STATEMENT_CREATE_INDEX, d->name, d->database, name);
    return status == SDB_CONSTRAINT ? sdb__dump_fill_index(stmt, d) : status;
}

/* ---- DROP --------------------------------------------------------------------------------- */

sdb_status sdb__ddl_drop_entry(struct sdb_stmt *stmt, int database, uint32_t id,
                               sdb_keyspace *keyspace)
{
    if (keyspace) TRY(sdb__txn_claim(stmt->run.txns[database], keyspace));
    TRY(sdb__ddl_write_entry(stmt, database, &(const struct entry){.id = id}));
    if (keyspace && MUTANT(rows_dropped_before_the_commit) && !stmt->sql->marks)
        return sdb_keyspace_drop(keyspace);
    if (!keyspace) return SDB_OK;
    TRY(sdb__session_loosen(stmt->sql, database, keyspace));
    return sdb__method_drop_keyspaces(stmt, database, keyspace);
}

sdb_status sdb__ddl_forget(struct sdb_sql *sql, int database, const char *table,
                           const char *column, const char *name)
{
    struct sql_text t = {.allocator = sql->allocator};
    sdb_status status;

    if (!sdb__schema_table(sql->schema, database, table)) return SDB_OK;
    sdb__text_add(&t, "DELETE FROM ");
    sdb__text_place(&t, sql->schema->names[database], table);
    if (name) {
        sdb__text_add(&t, " WHERE ");
        sdb__text_add(&t, column);
        sdb__text_add(&t, " = ");
        sdb__text_quote(&t, name, '\'');
    }
    status = sdb__nested_run(sql, &t);
    return status == SDB_END ? SDB_OK : status;
}

/* Programs may do without what ANALYZE wrote; the others are needed. */
static bool is_needed(const char *table)
{
    return strncmp(table, "sqlite_", 7) == 0 && strcmp(table, "sqlite_stat1") != 0 &&
           strcmp(table, "sqlite_parameters") != 0;
}

/* In SQLite's dialect, dropping a table deletes its rows first, and that cascades. */
static sdb_status refuse_referenced(const struct sdb_stmt *stmt, const struct table *table)
{
    if (!stmt->parse.is_standard || !stmt->sql->pragmas.references) return SDB_OK;
    for (struct child_key key = {0}; sdb__schema_next_child(stmt->sql->schema, table, &key);)
        if (key.table != table)
            return FAIL(SDB_CONSTRAINT, "cannot drop %s: a foreign key of %s refers to it",
                        table->name, key.table->name);
    return SDB_OK;
}

static sdb_status drop_table(struct sdb_stmt *stmt, const struct definition *d, bool is_view)
{
    const struct table *table = sdb__schema_table(stmt->sql->schema, d->database, d->name);
    int database;

    if (!table || table->is_view != is_view) {
        if (d->lenient && !table) return SDB_OK;
        return FAIL(SDB_INVALID, table ? is_view ? "use DROP TABLE to delete table %s"
                                                 : "use DROP VIEW to delete view %s"
                                       : is_view ? "no such view: %s" : "no such table: %s",
                    d->name);
    }
    if (is_needed(table->name))
        return FAIL(SDB_INVALID, "table %s may not be dropped", table->name);
    if (d->materialization && !table->materialization)
        return FAIL(SDB_INVALID, "use DROP VIEW to delete view %s", table->name);
    TRY(sdb__matviews_allow(stmt->sql->schema, table, NULL, "drop"));
    TRY(refuse_referenced(stmt, table));
    database = table->database;
    if (table_is_virtual(table)) return sdb__method_drop(stmt, table);
    TRY(counted_emptying(&stmt->run, table)); /* first, since its triggers may use the sequence */
    if (table->autoincrement)
        TRY(sdb__ddl_forget(stmt->sql, database, "sqlite_sequence", "name", table->name));
    TRY(sdb__ddl_forget(stmt->sql, database, "sqlite_stat1", "tbl", table->name));
    table = sdb__schema_table(stmt->sql->schema, database, d->name);
    for (const struct index *i = table->indexes; i; i = i->next)
        TRY(sdb__ddl_drop_entry(stmt, database, i->id, i->keyspace));
    for (const struct trigger *t = table->triggers; t; t = t->next)
        TRY(sdb__ddl_drop_entry(stmt, t->database, t->id, NULL));
    if (table->spec) return sdb__method_drop(stmt, table);
    return sdb__ddl_drop_entry(stmt, database, table->id, table->keyspace);
}

static sdb_status drop_index(struct sdb_stmt *stmt, const struct definition *d)
{
    const struct index *index = sdb__schema_index(stmt->sql->schema, d->database, d->name);
    int database;

    if (!index && !sdb__index_is_table_key(stmt, d))
        return d->lenient ? SDB_OK : FAIL(SDB_INVALID, "no such index: %s", d->name);
    if (!index || !index->text)
        return FAIL(SDB_INVALID,
                    "index associated with UNIQUE or PRIMARY KEY constraint cannot be dropped");
    database = index->table->database;
    TRY(sdb__ddl_forget(stmt->sql, database, "sqlite_stat1", "idx", index->name));
    index = sdb__schema_index(stmt->sql->schema, database, d->name);
    return sdb__ddl_drop_entry(stmt, database, index->id, index->keyspace);
}

static sdb_status drop_trigger(struct sdb_stmt *stmt, const struct definition *d)
{
    const struct trigger *trigger =
        sdb__schema_trigger(stmt->sql->schema, d->database, d->name);

    if (!trigger)
        return d->lenient ? SDB_OK : FAIL(SDB_INVALID, "no such trigger: %s", d->name);
    if (trigger->table && trigger->database == trigger->table->database)
        TRY(sdb__ddl_claim(stmt, trigger->table));
    return sdb__ddl_drop_entry(stmt, trigger->database, trigger->id, NULL);
}

/* Finds the database of what is defined; of what is there already it may be any. */
static sdb_status find_database(const struct schema *schema, enum statement_kind kind,
                                struct definition *d)
{
    const struct table *table;

    d->database = sdb__schema_database(schema, d->schema);
    if (d->database == DATABASES_MOST)
        return FAIL(SDB_INVALID, "unknown database %s", d->schema);
    if (d->temporary) {
        if (d->schema && d->database != DATABASE_TEMP)
            return FAIL(SDB_INVALID, kind == STATEMENT_CREATE_TRIGGER
                        ? "temporary trigger may not have qualified name"
                        : "temporary table name must be unqualified");
        d->database = DATABASE_TEMP;
    }
    if (d->database != DATABASE_ANY || kind > STATEMENT_CREATE_TRIGGER) return SDB_OK;
    table = d->on ? sdb__schema_fires(schema, DATABASE_ANY, d) : NULL;
    d->database = table ? table->database : DATABASE_MAIN;
    return SDB_OK;
}

static sdb_status alter_table(struct sdb_stmt *stmt, const struct definition *d)
{
    TRY(sdb__alter_run(stmt));
    if (!stmt->sql->schema->log.changes.size && d->lenient) return SDB_OK;
    if (stmt->sql->schema->log.changes.size) TRY(sdb__ddl_reload(stmt));
    return sdb__refused_check_new(stmt, d, d->name);
}

static sdb_status run_definition(struct sdb_stmt *stmt)
{
    struct definition *d = stmt->parse.statement->definition;
    const enum statement_kind kind = (enum statement_kind)stmt->parse.statement->kind;

    if (d->lenient && kind >= STATEMENT_DROP_TABLE && kind <= STATEMENT_DROP_TRIGGER &&
        sdb__schema_database(stmt->sql->schema, d->schema) == DATABASES_MOST)
        return SDB_OK; /* nor is there the database */
    if (kind == STATEMENT_CREATE_INDEX || kind == STATEMENT_ALTER_TABLE)
        TRY(sdb__ddl_judge_callers(stmt));
    TRY(find_database(stmt->sql->schema, kind, d));
    if (d->materialization == MATERIALIZED_REFRESH) return refresh_view(stmt, d);
    if (d->is_unnamed) TRY(make_name_unique(stmt, d));
    if (stmt->parse.params && (stmt->parse.statement->kind != STATEMENT_CREATE_TABLE || !d->select))
        return FAIL(SDB_INVALID, kind == STATEMENT_CREATE_VIEW
                    ? "parameters are not allowed in views"
                    : kind == STATEMENT_CREATE_TRIGGER ? "trigger cannot use variables"
                    : "parameters are not allowed in table or index definitions");
    if (kind == STATEMENT_CREATE_TABLE && stmt->sql->pragmas.bears_mistakes &&
        strcmp(d->name, "sqlite_sequence") == 0)
        return create_sequences(stmt, d);
    switch (stmt->parse.statement->kind) {
    case STATEMENT_CREATE_TABLE: return create_table(stmt, d);
    case STATEMENT_CREATE_INDEX: return create_index(stmt, d);
    case STATEMENT_CREATE_VIEW: return create_view(stmt, d);
    case STATEMENT_CREATE_TRIGGER: return create_trigger(stmt, d);
    case STATEMENT_DROP_TRIGGER: return drop_trigger(stmt, d);
    case STATEMENT_ALTER_TABLE:
        return statement_standardizes(stmt->parse.statement) ? sdb__standardize_run(stmt)
                                                             : alter_table(stmt, d);
    case STATEMENT_ANALYZE: return sdb__analyze_run(stmt);
    case STATEMENT_DROP_TABLE: return drop_table(stmt, d, false);
    case STATEMENT_DROP_VIEW: return drop_table(stmt, d, true);
    default: return drop_index(stmt, d);
    }
}

sdb_status sdb__ddl_run(struct sdb_stmt *stmt)
{
    sdb__schema_log_clear(stmt->sql->schema);
    TRY(run_definition(stmt));
    if (stmt->sql->schema->log.changes.size) TRY(sdb__ddl_reload(stmt));
    return SDB_OK;
}
