/* SPDX-License-Identifier: Apache-2.0 */
/* kind_upkeep.c: checks, vacuums and drops each kind of data. */
#include <stdio.h>

#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/kinds/kind_walk.h"
#include "sql-lite-frontend/pragma/secure_delete.h"
#include "sql-lite-frontend/method/drift.h"
#include "sql-lite-frontend/schema/chunk_audit.h"

enum { PROBLEMS_MAX = 100 /* for each keyspace */, PROBLEM_BYTES = 2048, POLL_ENTRIES = 1024 };

/* Runs a statement that ends with a quoted name. */
static sdb_status run_on_name(sdb_sql *sql, const char *head, const char *name, sdb_row_fn fn,
                              void *context)
{
    struct sql_text text = {.allocator = sql->allocator};
    sdb_status status;

    sdb__text_add(&text, head);
    sdb__text_name(&text, name);
    sdb__text_add_bytes(&text, "", 1);
    status = text.status ? text.status : sdb_sql_exec_sqlite(sql, (char *)text.buffer.data, fn,
                                                             context);
    sdb__buffer_done(sql->allocator, &text.buffer);
    return status;
}

/* ---- check -------------------------------------------------------------------------------- */

struct kind_check {
    sdb_problem_fn problem;
    sdb_omission_fn skipped;
    void *context;
    uint64_t entries, problems, problem_limit;
    char message[PROBLEM_BYTES];
};

#define REPORT(check, ...)                                                                         \
    ((void)snprintf((check)->message, PROBLEM_BYTES, __VA_ARGS__), (check)->problems++,            \
     (check)->problem((check)->context, (check)->message))

static int report_lines(void *context, sdb_stmt *row)
{
    const sdb_slice result = sdb_stmt_text(row, 0);
    struct kind_check *check = context;
    const char *text = result.data;

    if (result.size == 2 && memcmp(text, "ok", 2) == 0) return 0;
    for (size_t at = 0, size; at < result.size; at += size + 1) {
        const char *end = memchr(text + at, '\n', result.size - at);

        size = end ? (size_t)(end - text) - at : result.size - at;
        if (size) REPORT(check, "%.*s", (int)size, text + at);
    }
    return 0;
}

static void report_chunk_problem(void *context, const char *problem)
{
    REPORT((struct kind_check *)context, "%s", problem);
}

static sdb_status check_table_chunks(struct kind_scope *scope, const struct table *table)
{
    sdb_status status;

    if (table->is_view || table->spec) return SDB_OK;
    status = sdb__table_check_chunks(scope->txn, table, &scope->sql->watch, report_chunk_problem,
                                     scope->context);
    return status == SDB_CORRUPT ? SDB_OK : status;
}

/* `rest` says what has been checked anyway, if the connection lacks a function or a tokenizer. */
static sdb_status run_quick_check(struct kind_scope *scope, const struct table *table,
                                  enum drift_check drift, const char *rest)
{
    struct kind_check *check = scope->context;
    sdb_status status;

    scope->sql->drift_check = (uint8_t)drift;
    status = run_on_name(scope->sql, "PRAGMA main.quick_check=", table->name, report_lines, check);
    scope->sql->drift_check = DRIFT_CHECK_ALL;
    if (status == SDB_CORRUPT) REPORT(check, "%s", sdb_errmsg());
    if (status != SDB_INVALID) return status == SDB_CORRUPT ? SDB_OK : status;
    (void)snprintf(check->message, PROBLEM_BYTES, "only the %s of table %s were checked: %s",
                   rest, table->name, sdb_errmsg());
    check->skipped(check->context, check->message);
    return SDB_OK;
}

/* PRAGMA quick_check calls the access methods of a table and its indexes, and checks its chunks. */
static sdb_status check_methods(struct kind_scope *scope, const struct table *table)
{
    bool has_method = table->spec && sdb__kind_of_table(table) != &sdb__kind_module_tables;
    const char *missing = table->spec ? sdb__feature_hint(table->spec->name) : "";
    struct kind_check *check = scope->context;
    bool may_drift = false;

    for (const struct index *index = table->indexes; index; index = index->next) {
        has_method = has_method || index->spec;
        may_drift = may_drift || (!table->is_view && sdb__index_drift(scope->sql, index));
        if (index->spec && !*missing) missing = sdb__feature_hint(index->spec->name);
    }
    if (*missing) {
        (void)snprintf(check->message, PROBLEM_BYTES, "table %s was not fully checked%s",
                       table->name, missing);
        check->skipped(check->context, check->message);
    }
    if (!*missing && (has_method || table->materialization))
        return run_quick_check(scope, table, DRIFT_CHECK_ALL, "pages");
    TRY(check_table_chunks(scope, table));
    return may_drift && !*missing
               ? run_quick_check(scope, table, DRIFT_CHECK_ONLY, "pages and large values") : SDB_OK;
}

static sdb_status check_record(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    struct sql_text shown = {.allocator = scope->sql->allocator};
    const struct watch *watch = &scope->sql->watch;
    struct kind_check *check = scope->context;
    sdb_status status;

    if (++check->entries % POLL_ENTRIES == 0 && watch->progress && watch->progress(watch->context))
        return FAIL(SDB_CANCELLED, "interrupted");
    status = scope->kind->check(scope, key, value);
    if (status != SDB_CORRUPT) return status;
    sdb__kind_add_shown(&shown, key);
    if (shown.status == SDB_OK)
        REPORT(check, "%s: key %.*s of \"%s\": %s", scope->kind->facts.name, (int)shown.buffer.size,
               (char *)shown.buffer.data, sdb_keyspace_name(scope->keyspace), sdb_errmsg());
    sdb__buffer_done(shown.allocator, &shown.buffer);
    if (check->problems < check->problem_limit) return shown.status;
    return FAIL(SDB_CORRUPT, "stopped after %d problems", PROBLEMS_MAX);
}

static sdb_status check_records(struct kind_scope *scope)
{
    struct kind_check *check = scope->context;
    sdb_status status;

    if (!scope->kind->check) return SDB_OK;
    check->problem_limit = check->problems + PROBLEMS_MAX;
    status = sdb__kind_scan(scope, (sdb_slice){0}, check_record);
    if (status != SDB_CORRUPT) return status;
    REPORT(check, "%s: %s", scope->kind->facts.name, sdb_errmsg());
    return SDB_OK;
}

sdb_status sdb_kinds_check(sdb_sql *sql, sdb_problem_fn problem, sdb_omission_fn skipped,
                           void *context)
{
    struct kind_check check = {.problem = problem, .skipped = skipped, .context = context};
    struct kind_walk walk;
    sdb_status status;

    if (!problem || !skipped) return FAIL(SDB_INVALID, "sdb_kinds_check: a callback is NULL");
    session_begin_statement(sql); /* an earlier interrupt does not concern this call */
    status = sdb__walk_begin(&walk, sql, NULL);
    walk.scope.context = &check;
    if (status == SDB_OK) status = sdb__walk_all_keyspaces(&walk, check_records);
    if (status == SDB_OK) status = sdb__walk_tables(&walk, check_methods);
    if (status == SDB_CORRUPT) REPORT(&check, "%s", sdb_errmsg());
    if (status == SDB_OK && check.problems) status = FAIL(SDB_CORRUPT, "the database is damaged");
    return sdb__walk_end(&walk, status);
}

/* ---- vacuum ------------------------------------------------------------------------------- */

sdb_status sdb_kinds_vacuum(sdb_sql *sql)
{
    if (!sql || session_is_open(sql))
        return FAIL(SDB_INVALID, "sdb_kinds_vacuum needs a connection without a transaction");
    TRY(sdb__database_may_write(&sql->databases[DATABASE_MAIN]));
    return sdb__kinds_vacuum(sql, DATABASE_MAIN);
}

sdb_status sdb_kinds_erase(sdb_sql *sql)
{
    if (!sql || session_is_open(sql))
        return FAIL(SDB_INVALID, "sdb_kinds_erase needs a connection without a transaction");
    TRY(sdb__database_may_write(&sql->databases[DATABASE_MAIN]));
    return sdb__secure_delete_erase(sql, DATABASE_MAIN);
}

/* ---- drop --------------------------------------------------------------------------------- */

static sdb_status collect_name(void *context, const sdb_kind *kind, sdb_slice name)
{
    struct sql_text *names = context;

    (void)kind;
    sdb__text_add_bytes(names, name.data, name.size);
    sdb__text_add_bytes(names, "", 1);
    return names->status;
}

static sdb_status drop_from_schema(struct kind_scope *scope, const char *name)
{
    struct table *table;

    TRY(sdb__session_look(scope->sql));
    TRY(sdb__schema_use(scope->sql->schema, DATABASE_MAIN, name, &table));
    if (!table) return run_on_name(scope->sql, "DROP INDEX IF EXISTS main.", name, NULL, NULL);
    return run_on_name(scope->sql, table->is_view ? "DROP VIEW main." : "DROP TABLE main.", name,
                       NULL, NULL);
}

static sdb_status drop_items(struct kind_walk *walk, const struct data_kind *kind)
{
    struct sql_text names = {.allocator = sdb__db_allocator(walk->scope.db)};
    sdb_status status = sdb__walk_items(walk, kind, collect_name, &names);

    if (status == SDB_OK && names.buffer.size && kind->drop_advice)
        status = FAIL(SDB_INVALID, "cannot drop %s: %s", kind->facts.name, kind->drop_advice);
    for (size_t at = 0; status == SDB_OK && at < names.buffer.size;) {
        const char *name = (const char *)names.buffer.data + at;

        status = (kind->drop ? kind->drop : drop_from_schema)(&walk->scope, name);
        at += strlen(name) + 1;
    }
    sdb__buffer_done(names.allocator, &names.buffer);
    return status;
}

static sdb_status drop_kind(struct kind_walk *walk, const struct data_kind *kind)
{
    const struct data_kind *guest;

    for (size_t i = 0; (guest = sdb__kind_at(i)); i++)
        if (guest->host == kind && (guest->drop || guest->blocks_host_drop))
            TRY(drop_items(walk, guest));
    if (kind->drop || kind->drop_advice || kind->methods) return drop_items(walk, kind);
    assert(kind->keyspaces);
    return sdb__walk_keyspaces(walk, kind, sdb__restore_remove);
}

sdb_status sdb_kind_drop(sdb_sql *sql, const char *kind)
{
    const struct data_kind *found;
    struct kind_walk walk;
    sdb_status status;

    if (!sql) return FAIL(SDB_INVALID, "the connection is NULL");
    TRY(sdb__kind_named(kind, &found));
    TRY(sdb__session_may_write(sql));
    TRY(sdb_sql_exec(sql, "BEGIN", NULL, NULL));
    status = sdb__walk_begin(&walk, sql, NULL);
    status = sdb__walk_end(&walk, status == SDB_OK ? drop_kind(&walk, found) : status);
    if (status == SDB_OK) status = sdb_sql_exec(sql, "COMMIT", NULL, NULL);
    if (session_is_open(sql)) ASIDE(sdb_sql_exec(sql, "ROLLBACK", NULL, NULL));
    return status;
}
