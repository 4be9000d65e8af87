/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_schema.c: copies the objects of a SQLite file by running their definitions.
 *
 * Objects are created in the file's order, and a table is filled right after it is created. So its
 * triggers, which come later, do not fire, and its indexes are built once. Virtual tables go first,
 * because they decide which shadow tables are needed. CHECK and foreign keys are not evaluated: the
 * rows are the user's, valid or not.
 *
 * The file is untrusted: a definition is run only if it parses as a plain CREATE of its object.
 */
#include <stdio.h>
#include <sdb/function.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/files/convert/conversion.h"
#include "sql-lite-frontend/parse/parse.h"
#include "sql-lite-frontend/api/session.h"

enum { AT_USER_VERSION = 60, AT_APPLICATION_ID = 68, PLACEHOLDERS_MAX = 1000 };

struct conversion sdb__convert_begin(struct sqlite_file *file, const sdb_convert_options *options)
{
    struct conversion c = {.file = file, .arena.allocator = file->allocator};

    if (options)
        memcpy(&c.options, options,
               options->size < sizeof c.options ? options->size : sizeof c.options);
    return c;
}

sdb_status sdb__convert_poll(struct conversion *c)
{
    const uint64_t total = c->file->page_count, done = c->file->pages_read;

    if (c->options.progress &&
        c->options.progress(c->options.context, done < total ? done : total, total))
        return FAIL(SDB_CANCELLED, "interrupted");
    return SDB_OK;
}

static int poll_statement(void *conversion)
{
    return sdb__convert_poll(conversion) != SDB_OK;
}

/* ---- the application's functions and collations ------------------------------------------- */

static sdb_status call_placeholder(sdb_call *call)
{
    return FAIL(SDB_INVALID, "it needs the application's %s", (char *)sdb_call_context(call));
}

/* In an SQLite file, a name such as reverse() is the application's function, and not sdb's. */
static sdb_status hide_analytic_functions(struct conversion *c)
{
    sdb_function function = {.size = sizeof function, .flags = SDB_FUNCTION_PURE,
                             .args = SDB_ARGS_ANY, .each = call_placeholder};
    char what[64];

    for (size_t i = 0; sdb__analytic_lists[i]; i++)
        for (const struct function *f = sdb__analytic_lists[i]; f->name; f++) {
            (void)snprintf(what, sizeof what, "function %.50s", f->name);
            function.name = f->name;
            function.context = sdb__string_keep(&c->arena, what, strlen(what));
            TRY(function.context ? sdb_sql_define(c->sql, &function) : SDB_NOMEM);
        }
    return SDB_OK;
}

/* Defines what the last error found missing. SDB_INVALID, with that error: it is something else. */
static sdb_status define_placeholder(struct conversion *c)
{
    static const char *const kinds[][3] = {{"no such function: ", "", "function "},
                                           {"no such collation sequence: ", "collate ",
                                            "collation "}};
    sdb_function function = {.size = sizeof function, .flags = SDB_FUNCTION_PURE,
                             .each = call_placeholder};

    for (size_t i = 0; i < 2 && c->placeholders++ < PLACEHOLDERS_MAX; i++) {
        const char *missing = strstr(sdb_errmsg(), kinds[i][0]);
        char name[300], what[sizeof name];

        if (!missing) continue;
        missing += strlen(kinds[i][0]);
        (void)snprintf(name, sizeof name, "%s%.255s", kinds[i][1], missing);
        (void)snprintf(what, sizeof what, "%s%.255s", kinds[i][2], missing);
        if (strstr(name, "; this build")) *strstr(name, "; this build") = '\0';
        if (strstr(name, "; did you mean")) *strstr(name, "; did you mean") = '\0';
        if (strstr(what, "; did you mean")) *strstr(what, "; did you mean") = '\0';
        function.name = name;
        function.args = i ? 1 : SDB_ARGS_ANY;
        function.context = sdb__string_keep(&c->arena, what, strlen(what));
        return function.context ? sdb_sql_define(c->sql, &function) : SDB_NOMEM;
    }
    return SDB_INVALID;
}

static sdb_status run_once(struct conversion *c, const char *text)
{
    sdb_stmt *stmt;
    sdb_status status;

    TRY(sdb_stmt_prepare(c->sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    status = sdb_stmt_step(stmt);
    sdb_stmt_free(stmt);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__convert_run(struct conversion *c, const char *text)
{
    sdb_status status;

    while ((status = run_once(c, text)) == SDB_INVALID) TRY(define_placeholder(c));
    return status;
}

sdb_status sdb__convert_prepare(struct conversion *c, struct sql_text *text, sdb_stmt **out)
{
    sdb_status status = text->status;

    while (status == SDB_OK) {
        status = sdb_stmt_prepare(c->sql, (const char *)text->buffer.data, text->buffer.size, out,
                                  NULL);
        if (status != SDB_INVALID) break;
        status = define_placeholder(c);
    }
    sdb__buffer_done(text->allocator, &text->buffer);
    return status;
}

/* ---- reading sqlite_schema ---------------------------------------------------------------- */

static const char *keep_text(struct conversion *c, struct value text)
{
    return sdb__string_keep(&c->arena, text.data, text.size);
}

static sdb_status add_object(void *context, const struct sqlite_row *row)
{
    struct conversion *c = context;
    const struct value type = sqlite_column(row, 0), name = sqlite_column(row, 1);
    const struct value table = sqlite_column(row, 2);
    const struct value root = sqlite_column(row, 3), sql = sqlite_column(row, 4);
    const int64_t page = sdb__value_integer(&root);
    struct source_object o = {.root = (uint32_t)page};

    if (sql.type == VALUE_NULL) return SDB_OK; /* the index of a constraint */
    if (!value_is_bytes(&type) || !value_is_bytes(&name) || !value_is_bytes(&sql) || page < 0 ||
        page > c->file->page_count)
        return sdb__sqlite_damaged(0, "invalid row in sqlite_schema");
    o.type = keep_text(c, type);
    o.name = keep_text(c, name);
    o.sql = keep_text(c, sql);
    o.table = value_is_bytes(&table) ? keep_text(c, table) : o.name;
    if (!o.type || !o.name || !o.table || !o.sql) return SDB_NOMEM;
    TRY(sdb__mem_reserve(c->file->allocator, &c->objects, &c->capacity, c->count + 1, sizeof o));
    c->objects[c->count++] = o;
    return SDB_OK;
}

struct source_object *sdb__convert_table(const struct conversion *c, const char *name,
                                         const char *suffix)
{
    const size_t size = strlen(name);

    for (size_t i = 0; i < c->count; i++) {
        struct source_object *o = &c->objects[i];

        if (o->root && strcmp(o->type, "table") == 0 && ascii_ncasecmp(o->name, name, size) == 0 &&
            ascii_casecmp(o->name + size, suffix) == 0)
            return o;
    }
    return NULL;
}

/* ---- objects ------------------------------------------------------------------------------ */

static bool defines(const struct statement *s, const struct source_object *o)
{
    static const char *const types[] = {"table", "index", "view", "trigger"};
    const struct definition *d = s->definition;
    const bool is_table = s->kind == STATEMENT_CREATE_TABLE;

    if (s->explain || s->analyze || s->kind < STATEMENT_CREATE_TABLE ||
        s->kind > STATEMENT_CREATE_TRIGGER)
        return false;
    if (d->temporary || d->schema || (is_table && d->select) ||
        (d->method && (!is_table || d->method->is_engine)))
        return false;
    return ascii_casecmp(o->type, types[s->kind - STATEMENT_CREATE_TABLE]) == 0 &&
           ascii_casecmp(o->name, d->name) == 0;
}

sdb_status sdb__convert_end_table(struct conversion *c, const char *name, sdb_status status)
{
    struct sql_text drop = {.allocator = c->file->allocator};
    const char *text = NULL;

    c->tables += status == SDB_OK;
    if (status != SDB_INVALID && status != SDB_LIMIT) return status;
    sdb__text_add(&drop, "DROP TABLE ");
    sdb__text_place(&drop, "main", name);
    TRY(sdb__text_keep(&drop, &c->arena, &text));
    ASIDE(run_once(c, text));
    return status;
}

static void record_missing(struct conversion *c, const struct source_object *o)
{
    const bool is_table = strcmp(o->type, "table") == 0;
    char message[512];

    (void)snprintf(message, sizeof message, "sdb cannot read the SQLite file's %.350s; use SQLite, "
                   "or leave it out with 'sdb convert --force'", sdb_errmsg());
    if (c->missing_status == SDB_OK)
        c->missing_status = sdb__missing_add(
            &c->missing, (struct missing_object){.table = is_table ? o->name : o->table,
                                                 .message = message, .lacks_rows = is_table});
}

bool sdb__convert_skips(struct conversion *c, const struct source_object *o)
{
    if (!(c->options.flags & SDB_CONVERT_SKIP_UNSUPPORTED)) return false;
    (void)sdb__status_add(SDB_INVALID, "%.40s \"%.100s\"", o->type, o->name);
    if (c->is_private) record_missing(c, o);
    if (c->options.skipped) c->options.skipped(c->options.context, sdb_errmsg());
    return true;
}

static sdb_status create_object(struct conversion *c, const struct source_object *o,
                                struct arena *arena)
{
    const struct statement *statement;
    struct parse parse;
    size_t size;

    TRY(sdb__parse_statement(arena, o->sql, strlen(o->sql), &parse, &size));
    statement = parse.statement;
    if (!defines(statement, o))
        return sdb__sqlite_damaged(0, "a definition does not match its row in sqlite_schema");
    if (statement->definition->method)
        return sdb__convert_virtual(c, o, statement->definition->method);
    TRY(sdb__convert_run(c, o->sql));
    if (statement->kind != STATEMENT_CREATE_TABLE) return SDB_OK;
    /* A private copy keeps the definition, so that a program that reads every table fails. */
    if (c->is_private) return sdb__convert_rows(c, o);
    return sdb__convert_end_table(c, o->name, sdb__convert_rows(c, o));
}

static sdb_status copy_object(struct conversion *c, struct source_object *o)
{
    struct arena arena = {.allocator = c->file->allocator};
    const unsigned refusals = sdb__stack_refusals();
    sdb_status status = sdb__convert_poll(c);

    o->is_done = true;
    if (status == SDB_OK) status = create_object(c, o, &arena);
    sdb__arena_done(&arena);
    if (status == SDB_OK || status == SDB_CANCELLED) return status;
    if (status == SDB_CONSTRAINT) status = sdb__status_add(SDB_CORRUPT, "the file is damaged");
    /* What is too deep for this thread is not unsupported, so it must not be left out. */
    if ((status != SDB_INVALID && status != SDB_LIMIT) || sdb__stack_refusals() != refusals)
        return sdb__status_add(status, "%.40s \"%.100s\"", o->type, o->name);
    if (sdb__convert_skips(c, o)) return SDB_OK;
    return sdb__status_add(SDB_INVALID, "unsupported %.40s \"%.100s\"", o->type, o->name);
}

sdb_status sdb__convert_dependency(struct conversion *c, const char *name)
{
    struct source_object *o = sdb__convert_table(c, name, "");

    return o && o->root && !o->is_done ? copy_object(c, o) : SDB_OK;
}

/* SQL reserves the names of these tables. `create` is the statement that makes one anyway. */
static sdb_status copy_system_table(struct conversion *c, const char *name, const char *create,
                                    const char *clear)
{
    const struct source_object *o = sdb__convert_table(c, name, "");
    const uint64_t rows = c->rows;

    if (!o) return SDB_OK;
    TRY(sdb_sql_exec(c->sql, create, NULL, NULL));
    TRY(sdb_sql_exec(c->sql, clear, NULL, NULL));
    TRY(sdb__convert_rows(c, o));
    c->rows = rows;
    return SDB_OK;
}

static sdb_status copy_number(struct conversion *c, const char *pragma, size_t offset)
{
    const int32_t number = (int32_t)get_be32(c->file->header + offset);
    char text[64];

    (void)snprintf(text, sizeof text, "PRAGMA %s = %d", pragma, number);
    return number ? sdb_sql_exec(c->sql, text, NULL, NULL) : SDB_OK;
}

/* These indexes were left empty. The first writer that has their collations builds them. */
static sdb_status mark_unbuilt_indexes(struct conversion *c)
{
    const struct schema *schema;

    TRY(sdb__session_look(c->sql));
    schema = c->sql->schema;
    TRY(sdb__schema_parse(schema, NULL));
    for (const struct table *t = schema->tables; t; t = t->next)
        for (const struct index *i = t->indexes; i; i = i->next)
            if (index_has_labels(i))
                TRY(sdb__schema_mark(c->db, sdb_sql_txn(c->sql), schema, DATABASE_MAIN, i->id,
                                     INDEX_STALE));
    return SDB_OK;
}

static sdb_status copy_all(struct conversion *c)
{
    if (c->file->page_count) TRY(sdb__sqlite_scan(c->file, 1, true, add_object, c));
    /* sqlite_stat4 and its predecessors are statistics that sdb does not use. */
    for (size_t i = 0; i < c->count; i++)
        c->objects[i].is_done = ascii_ncasecmp(c->objects[i].name, "sqlite_stat", 11) == 0 ||
                                ascii_casecmp(c->objects[i].name, "sqlite_sequence") == 0;
    TRY(sdb_sql_exec(c->sql, "PRAGMA ignore_check_constraints = ON; BEGIN", NULL, NULL));
    for (size_t i = 0; i < c->count; i++)
        if (!c->objects[i].is_done && !c->objects[i].root &&
            strcmp(c->objects[i].type, "table") == 0)
            TRY(copy_object(c, &c->objects[i]));
    for (size_t i = 0; i < c->count; i++)
        if (!c->objects[i].is_done) TRY(copy_object(c, &c->objects[i]));
    TRY(copy_system_table(c, "sqlite_sequence",
                          "PRAGMA writable_schema = ON;"
                          "CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq)",
                          "DELETE FROM sqlite_sequence"));
    TRY(copy_system_table(c, "sqlite_stat1", "ANALYZE sqlite_schema", "DELETE FROM sqlite_stat1"));
    TRY(copy_number(c, "user_version", AT_USER_VERSION));
    TRY(copy_number(c, "application_id", AT_APPLICATION_ID));
    TRY(mark_unbuilt_indexes(c));
    return sdb_sql_exec(c->sql, "COMMIT", NULL, NULL);
}

sdb_status sdb__convert_copy(struct conversion *c, sdb_db *db)
{
    sdb_status status;

    c->db = db;
    TRY(sdb_sql_open(db, NULL, &c->sql));
    c->sql->is_converting = true;
    TRY(hide_analytic_functions(c));
    if (c->options.progress) sdb_sql_on_progress(c->sql, poll_statement, c);
    status = copy_all(c);
    sdb__status_aside_begin();
    sdb_sql_close(c->sql);
    sdb__status_aside_end();
    sdb__mem_free(c->file->allocator, c->objects);
    sdb__arena_done(&c->arena);
    return status;
}
