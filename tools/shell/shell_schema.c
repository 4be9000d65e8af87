/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_schema.c: what tables there are, and all of them as SQL.
 *
 * Idea: a dump is made by SQL itself: a SELECT for each table puts its INSERTs together. SQLite's
 *   shell reads it (with --sqlite also where tables have what only sdb has), and this one reads
 *   SQLite's.
 */
#include <stdlib.h>
#include <string.h>

#include <sdb/connection.h>

#include "index/kv/core/missing_objects.h"
#include "sql-lite-frontend/legacy/api/dump_needs.h"
#include "sql-lite-frontend/sqlite3/vtab_copy.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "tools/common/bytebuf.h"
#include "tools/common/keys.h"
#include "tools/commands/commands.h"
#include "tools/common/escape.h"
#include "tools/common/files.h"
#include "tools/formats/plaintable.h"
#include "tools/shell/dump_select.h"
#include "tools/shell/shell.h"

static char statement_end[] = ";\n";

/* Prints a row's text, as it is, and what stands behind it. */
static int print_line(void *context, sdb_stmt *row)
{
    sdb_slice text = sdb_stmt_text(row, 0);
    const char *end = context;

    (void)escape_write(stdout, text.data, text.size);
    (void)fputs(end, stdout);
    if (ferror(stdout)) tool_output_failed();
    return ferror(stdout) || tool_interrupted();
}

/* Prints a definition with its semicolon, behind the comment that it may end in. */
static int print_terminated(sdb_slice sql)
{
    static const char *const ends[] = {";", "\n;", "*/;"};
    struct bytebuf text = {0};
    size_t i = 0;

    for (; i < 2; i++) {
        text.size = 0;
        bytebuf_add(&text, sql.data, sql.size);
        bytebuf_add_text(&text, ends[i]);
        if (text.failed || sdb_sql_is_whole(text.data, text.size)) break;
    }
    bytebuf_done(&text);
    return !escape_write(stdout, sql.data, sql.size) || puts(ends[i]) < 0 || tool_interrupted();
}

static int print_definition(void *context, sdb_stmt *row)
{
    (void)context;
    return print_terminated(sdb_stmt_text(row, 0));
}

/* Runs what was written; there may have been no memory to write it. */
static int run(struct shell *shell, const struct bytebuf *text, sdb_row_fn fn, void *context)
{
    sdb_status status;

    if (text->failed) return tool_fail(shell->tool, "out of memory");
    if (shell_sql_open(shell)) return STATUS_FAILED;
    if (shell->tool->backend)
        return shell->tool->backend->query(shell, bytebuf_text(text), fn, context);
    status = sdb_sql_exec_sqlite(shell->sql, bytebuf_text(text), fn, context);
    /* `fn` stopped it: after reporting an error, or at a failed write, which is reported later. */
    if (status == SDB_CANCELLED && !tool_interrupted()) return STATUS_FAILED;
    shell->met_damage = status == SDB_CORRUPT;
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(shell->tool, status);
}

/* `every`: the schemas of all databases, with their `place` and `prefix`, as in temp.name. */
static void add_schemas(struct bytebuf *to, const sdb_sql *sql)
{
    const char *name;

    bytebuf_add_text(to, "WITH every AS (SELECT 0 AS place, '' AS prefix, * FROM sqlite_schema");
    for (unsigned i = 1; (name = sdb_sql_database(sql, i, NULL)) != NULL; i++) {
        bytebuf_add_format(to, " UNION ALL SELECT %u, ", i);
        bytebuf_add_quoted_text(to, name, '\'');
        bytebuf_add_text(to, " || '.', * FROM ");
        bytebuf_add_quoted_text(to, name, '"');
        bytebuf_add_text(to, ".sqlite_schema");
    }
    bytebuf_add_text(to, ") ");
}

/* Adds a condition for the tables that are LIKE one of the operands, if there are any. */
static void add_patterns(struct bytebuf *to, const struct args *args)
{
    bytebuf_add_text(to, args->count ? "(" : "(1");
    for (size_t i = 0; i < args->count; i++) {
        const char *pattern = args->operand[i].text;

        bytebuf_add_format(to, "%s%stbl_name LIKE ", i ? " OR " : "",
                           strchr(pattern, '.') ? "prefix || " : "");
        bytebuf_add_quoted_text(to, pattern, '\'');
    }
    bytebuf_add_byte(to, ')');
}

/* Runs a SELECT of `every`, of those tables. */
static int run_of(struct shell *shell, const char *text, const char *order, const struct args *args,
                  sdb_row_fn fn, void *context)
{
    struct bytebuf select = {0};
    int done;

    if (shell_sql_open(shell)) return STATUS_FAILED;
    add_schemas(&select, shell->sql);
    bytebuf_add_text(&select, text);
    bytebuf_add_text(&select, " AND ");
    add_patterns(&select, args);
    bytebuf_add_format(&select, " ORDER BY %s", order);
    done = run(shell, &select, fn, context);
    bytebuf_done(&select);
    return done;
}

/* Names, to be printed side by side as `ls` does. */
struct names {
    struct bytebuf text; /* each ended by a NUL */
    size_t count, widest;
};

static int add_listed(void *context, sdb_stmt *row)
{
    struct names *names = context;
    sdb_slice name = sdb_stmt_text(row, 0);

    bytebuf_add(&names->text, name.data, name.size);
    bytebuf_add_byte(&names->text, '\0');
    names->count++;
    if (name.size > names->widest) names->widest = name.size;
    return 0;
}

static void print_names(const struct names *names)
{
    enum { LINE = 80 };
    size_t across = LINE / (names->widest + 2), down;
    const char **list = calloc(names->count + 1, sizeof *list), *at = names->text.data;

    if (!across) across = 1;
    down = (names->count + across - 1) / across;
    for (size_t i = 0; list && i < names->count; i++, at += strlen(at) + 1) list[i] = at;
    for (size_t i = 0; list && i < down; i++) {
        for (size_t k = i; k < names->count; k += down) {
            size_t size = strlen(list[k]);

            (void)escape_write(stdout, list[k], size);
            if (k + down < names->count) (void)printf("%*s", (int)(names->widest + 2 - size), "");
        }
        (void)putchar('\n');
    }
    free(list);
}

static int list_names(struct shell *shell, const char *text, const struct args *args)
{
    struct names names = {.count = 0};
    int done = run_of(shell, text, "1", args, add_listed, &names);

    if (!done) print_names(&names);
    bytebuf_done(&names.text);
    return done;
}

int shell_tables_run(struct shell *shell, const struct args *args)
{
    return list_names(shell, "SELECT prefix || name FROM every WHERE type IN ('table', 'view') "
                      "AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'", args);
}

int shell_indexes_run(struct shell *shell, const struct args *args)
{
    return list_names(shell, "SELECT prefix || name FROM every WHERE type = 'index'", args);
}

static int print_database(void *context, sdb_stmt *row)
{
    const struct shell *shell = context;
    sdb_slice name = sdb_stmt_text(row, 1), path = sdb_stmt_text(row, 2);
    sdb_db *db = NULL;

    (void)sdb_sql_database(shell->sql, (unsigned)sdb_stmt_int(row, 0), &db);
    (void)printf("%.*s: %.*s %s\n", (int)name.size, (const char *)name.data, (int)path.size,
                 (const char *)path.data,
                 sdb_is_readonly(db ? db : shell->db) ? "r/o" : "r/w");
    return 0;
}

int shell_databases_run(struct shell *shell, const struct args *args)
{
    struct bytebuf text = {0};
    int done;

    (void)args;
    bytebuf_add_text(&text, "PRAGMA database_list");
    done = run(shell, &text, print_database, shell);
    bytebuf_done(&text);
    return done;
}

/* Tables before what stands on them. */
#define INDEXES_VIEW \
    "(type = 'index' AND (place, tbl_name) IN (SELECT place, name FROM every WHERE type = 'view'))"
#define IN_ORDER "place, instr('table index view trigger', iif(" INDEXES_VIEW ", 'trigger', type))"

int shell_schema_run(struct shell *shell, const struct args *args)
{
    /* the database's name goes behind CREATE TABLE, or its like */
    static const char select[] =
        "SELECT substr(sql, 1, at) || CASE place WHEN 0 THEN '' WHEN 1 THEN prefix ELSE "
        "printf('\"%w\".', substr(prefix, 1, length(prefix) - 1)) END || substr(sql, at + 1) FROM "
        "(SELECT *, instr(sql, upper(type)) + length(type) AS at FROM every) WHERE sql NOT NULL";

    return run_of(shell, select, IN_ORDER, args, print_definition, NULL);
}

/* ---- a dump ------------------------------------------------------------------------------- */

struct dumping {
    bool names_dialects; /* each definition says its own; a later comment in it wins */
    struct shell *shell;
    struct bytebuf select;
    const char *table;
    struct bytebuf last; /* statements that need the whole schema */
    bool for_sqlite, is_damaged, has_keyspaces, has_autoincrement, is_declared;
    int done;
};

struct dumped_table {
    struct dumping *dump;
    sdb_stmt *all; /* SELECT * of the table, for its types; NULL unless the dump is for SQLite */
};

static int add_column(void *context, sdb_stmt *row)
{
    const struct dumped_table *table = context;

    dump_select_column(&table->dump->select, sdb_stmt_text(row, 1), sdb_stmt_int(row, 0) == 0,
                       table->all);
    return 0;
}

static int prepare_types(struct dumped_table *table, const char *name)
{
    struct bytebuf text = {0};
    sdb_status status = SDB_NOMEM;

    bytebuf_add_text(&text, "SELECT * FROM main.");
    bytebuf_add_quoted_text(&text, name, '"');
    if (!text.failed)
        status = sdb_stmt_prepare_sqlite(table->dump->shell->sql, text.data, text.size, &table->all,
                                         NULL);
    bytebuf_done(&text);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(table->dump->shell->tool, status);
}

/* `verb` begins the statement for each row. */
static int dump_rows(struct dumping *d, const char *verb, const char *table, bool is_view)
{
    struct bytebuf text = {0}, head = {0};
    struct dumped_table typed = {d, NULL};
    int done = d->for_sqlite ? prepare_types(&typed, table) : STATUS_DONE;

    bytebuf_add_text(&text, "PRAGMA main.table_info(");
    bytebuf_add_quoted_text(&text, table, '"');
    bytebuf_add_text(&text, ")");
    bytebuf_add_text(&head, verb);
    bytebuf_add_quoted_text(&head, table, '"');
    bytebuf_add_text(&head, is_view ? " INSERT VALUES(" : " VALUES(");
    d->select.size = 0;
    bytebuf_add_text(&d->select, "SELECT ");
    bytebuf_add_quoted_text(&d->select, bytebuf_text(&head), '\'');
    if (!done) done = run(d->shell, &text, add_column, &typed);
    sdb_stmt_free(typed.all);
    bytebuf_add_text(&d->select, " || ')' FROM main.");
    bytebuf_add_quoted_text(&d->select, table, '"');
    if (!done) done = run(d->shell, &d->select, print_line, statement_end);
    bytebuf_done(&text);
    bytebuf_done(&head);
    return done;
}

static int print_plain(const struct dumping *d, sdb_slice sql)
{
    struct bytebuf own = {0}, plain = {0};
    int done = STATUS_DONE;

    bytebuf_add(&own, sql.data, sql.size);
    plaintable_write(&plain, bytebuf_text(&own));
    if (own.failed || plain.failed)
        done = tool_fail(d->shell->tool, "out of memory");
    else
        (void)(escape_write(stdout, plain.data, plain.size) && puts(";"));
    bytebuf_done(&own);
    bytebuf_done(&plain);
    return done;
}

/* Prints an INSERT for each row of a step. */
static int dump_step(struct dumping *d, const struct vtab_step *step)
{
    struct bytebuf head = {0};

    if (!step->select) return STATUS_DONE;
    bytebuf_add_format(&head, "INSERT INTO %s VALUES(", step->into);
    bytebuf_clear(&d->select);
    for (unsigned i = 0; i < step->width; i++)
        bytebuf_add_format(&d->select, i ? ", v%u" : "WITH sdb_rows(v%u", i);
    bytebuf_add_format(&d->select, ") AS (%s) SELECT ", step->select);
    bytebuf_add_quoted_text(&d->select, bytebuf_text(&head), '\'');
    for (unsigned i = 0; i < step->width; i++) {
        char name[16];

        dump_select_value(&d->select,
                          (sdb_slice){name, (size_t)snprintf(name, sizeof name, "v%u", i)}, !i);
    }
    bytebuf_add_text(&d->select, " || ')' FROM sdb_rows");
    if (head.failed) d->select.failed = head.failed;
    bytebuf_done(&head);
    return run(d->shell, &d->select, print_line, statement_end);
}

static int read_truth(void *out, sdb_stmt *row)
{
    *(bool *)out = sdb_stmt_int(row, 0) != 0;
    return 0;
}

static int dump_builtin(struct dumping *d, const struct vtab_copy *copy, sdb_stmt *row)
{
    bool rebuilds = false;
    int done;

    /* If the content table cannot be read, the tokens still can. */
    if (copy->can_rebuild)
        (void)!sdb_sql_exec_sqlite(d->shell->sql, copy->can_rebuild, read_truth, &rebuilds);
    if (d->for_sqlite && copy->rows_are_tokens && !rebuilds && copy->fts3_version)
        return tool_fail(d->shell->tool, "the index of FTS4 table %s cannot be rebuilt from text, "
                         "so SQLite cannot load it", copy->name);
    if (d->for_sqlite && copy->rows_are_tokens && !rebuilds)
        return tool_fail(d->shell->tool, "the index of FTS5 table %s cannot be rebuilt from text, "
                         "so SQLite cannot load it from a dump; use 'sdb export'", copy->name);
    if (d->for_sqlite && copy->model)
        return tool_fail(d->shell->tool, "SQLite cannot load %s %s from a dump; use 'sdb export'",
                         copy->module, copy->name);
    (void)print_definition(NULL, row);
    done = dump_step(d, &copy->settings);
    if (rebuilds) bytebuf_add_format(&d->last, "%s;\n", copy->rebuild);
    return done || rebuilds ? done : dump_step(d, &copy->rows);
}

/* Writes what a query of a view or virtual table gives, as an ordinary table for SQLite. */
static int dump_result(struct dumping *d, const char *name)
{
    struct bytebuf select = {0};
    int done;

    plaintable_write_definition_query(&select, name);
    done = run(d->shell, &select, print_line, statement_end);
    bytebuf_done(&select);
    return done ? done : dump_rows(d, "INSERT INTO ", name, false);
}

/* A table of a program's module is written as sqlite3 does, so that loading needs no module. */
static int dump_virtual(struct dumping *d, const char *table, const char *definition, sdb_stmt *row)
{
    struct vtab_copy copy = {.schema = "main", .name = table, .source = d->shell->sql};
    int done = STATUS_DONE;

    if (!vtab_copy_init(&copy, definition))
        done = tool_fail(d->shell->tool, "out of memory");
    else if (copy.kind == VTAB_UNCOPYABLE)
        done = tool_fail(d->shell->tool, "%s: %s", table, sdb_errmsg());
    else if (copy.model && !copy.model->sqlite_columns && d->for_sqlite)
        done = dump_result(d, table);
    else if (vtab_is_builtin(&copy))
        done = dump_builtin(d, &copy, row);
    else
        plaintable_write_entry(&d->last, table, definition);
    vtab_copy_done(&copy);
    return done;
}

static int dump_on_demand_view(struct dumping *d, const char *name, const char *definition)
{
    const char *rest = definition + strlen("CREATE");

    (void)printf("%sCREATE DEFERRED", d->names_dialects ? DIALECT_SQLITE " " : "");
    (void)print_terminated((sdb_slice){rest, strlen(rest)});
    return dump_rows(d, "REFRESH MATERIALIZED VIEW ", name, true);
}

/* Returns false if the entry needs no special treatment. */
static bool dump_method(struct dumping *d, const char *name, sdb_stmt *row)
{
    const sdb_slice sql = sdb_stmt_text(row, 0);
    struct bytebuf text = {0};
    bool is_handled = true;
    sdb_status status;

    bytebuf_add(&text, sql.data, sql.size);
    if (text.failed)
        d->done = tool_fail(d->shell->tool, "out of memory");
    else if (vtab_is_definition(bytebuf_text(&text)))
        d->done = dump_virtual(d, name, bytebuf_text(&text), row);
    else if (d->for_sqlite && vtab_is_method_index(bytebuf_text(&text)))
        tool_note("sdb: skipped index %s: SQLite has no CREATE INDEX ... USING", name);
    else if (d->for_sqlite && sdb_stmt_int(row, 3))
        tool_note("sdb: skipped index %s, which is on a materialized view", name);
    else if (d->for_sqlite && plaintable_is_materialized(bytebuf_text(&text)))
        d->done = dump_result(d, name);
    else if (vtab_is_on_demand_view(bytebuf_text(&text)))
        d->done = dump_on_demand_view(d, name, bytebuf_text(&text));
    else if (d->for_sqlite && plaintable_is_standard(bytebuf_text(&text)))
        d->done = tool_fail(d->shell->tool, PLAINTABLE_STANDARD_MESSAGE, name);
    else if (d->for_sqlite &&
             (status = plaintable_check_answers(d->shell->sql, bytebuf_text(&text))) != SDB_OK)
        d->done = tool_fail_status(d->shell->tool, status);
    else
        is_handled = false;
    bytebuf_done(&text);
    return is_handled;
}

static bool uses_autoincrement(sdb_sql *sql, const char *table)
{
    sdb_column_facts facts = {.size = sizeof facts};

    return sdb_sql_describe(sql, "main", table, "_rowid_", &facts) == SDB_OK && facts.autoincrement;
}

/* sqlite_sequence is created with the first AUTOINCREMENT table, but outlives the last one. */
static void print_sequence_reset(const struct dumping *d)
{
    if (!d->has_autoincrement)
        (void)puts("PRAGMA writable_schema=ON;\n"
                   "CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);\n"
                   "PRAGMA writable_schema=OFF;");
    (void)puts("DELETE FROM sqlite_sequence;");
}

/* Asks for the exceptions of a dump, before the first table or view that needs them. */
static int declare_dump(struct dumping *d, const char *name)
{
    sdb_status status;

    if (d->is_declared) return STATUS_DONE;
    status = sdb__dump_needs_exceptions(d->shell->sql, name, &d->is_declared);
    if (status != SDB_OK) return tool_fail_status(d->shell->tool, status);
    if (d->is_declared) (void)puts("PRAGMA loading_dump=ON;");
    return STATUS_DONE;
}

/*
 * Rows can clash in a restore that computes generated columns differently, or grants no
 * exceptions. The table's ON CONFLICT clause must not drop them, so they get OR ABORT.
 */
static int dump_table_rows(struct dumping *d, const char *table, sdb_slice definition)
{
    struct bytebuf text = {0}, select = {0};
    bool may_drop_rows = false;
    int done;

    bytebuf_add(&text, definition.data, definition.size);
    bytebuf_add_text(&select, "SELECT 1 FROM pragma_table_xinfo(");
    bytebuf_add_quoted_text(&select, table, '\'');
    bytebuf_add_text(&select, ", 'main') WHERE ");
    if (!d->is_declared) bytebuf_add_text(&select, "hidden > 1 AND ");
    bytebuf_add_text(&select, "instr(lower(");
    bytebuf_add_quoted_text(&select, bytebuf_text(&text), '\'');
    bytebuf_add_text(&select, "), 'conflict')");
    select.failed |= text.failed;
    done = run(d->shell, &select, read_truth, &may_drop_rows);
    bytebuf_done(&text);
    bytebuf_done(&select);
    if (done) return done;
    return dump_rows(d, may_drop_rows ? "INSERT OR ABORT INTO " : "INSERT INTO ", table, false);
}

/* A definition, and a table's rows behind it. */
static int dump_one(void *context, sdb_stmt *row)
{
    struct dumping *d = context;
    sdb_slice name = sdb_stmt_text(row, 1), sql = sdb_stmt_text(row, 0);
    bool is_table = ((const char *)sdb_stmt_text(row, 2).data)[1] == 'a';
    struct bytebuf table = {0};

    bytebuf_add(&table, name.data, name.size);
    d->done = declare_dump(d, bytebuf_text(&table));
    if (d->done || dump_method(d, bytebuf_text(&table), row))
        is_table = false;
    else if (strcmp(bytebuf_text(&table), "sqlite_sequence") == 0)
        print_sequence_reset(d);
    else if (strcmp(bytebuf_text(&table), "sqlite_stat1") == 0)
        (void)puts("ANALYZE sqlite_schema;"); /* which does no more than to make it */
    else if (is_table && d->for_sqlite)
        d->done = print_plain(d, sql);
    else if (!d->names_dialects || fputs(DIALECT_SQLITE " ", stdout) >= 0)
        (void)print_definition(NULL, row);
    if (is_table && uses_autoincrement(d->shell->sql, bytebuf_text(&table)))
        d->has_autoincrement = true;
    if (is_table && !d->done) d->done = dump_table_rows(d, bytebuf_text(&table), sql);
    if (d->done && d->shell->met_damage) {
        tool_note("sdb: table %s is damaged; the dump continues with the next one",
                  bytebuf_text(&table));
        d->shell->met_damage = false;
        d->is_damaged = true;
        d->done = STATUS_DONE;
    }
    bytebuf_done(&table);
    return d->done;
}

static int print_statement(void *context, sdb_slice statement)
{
    struct dumping *d = context;

    d->has_keyspaces = true;
    if (!escape_write(stdout, statement.data, statement.size) || putchar('\n') < 0)
        tool_output_failed();
    return ferror(stdout) || tool_interrupted();
}

static void note_damage(void *context, const char *problem)
{
    struct dumping *d = context;

    d->is_damaged = true;
    tool_note("sdb: %s; the dump continues with the next keyspace", problem);
}

/* What a dump of the whole database has besides its schema and rows. */
static int dump_rest(struct dumping *d)
{
    struct shell *shell = d->shell;
    sdb_status status = sdb_sql_exec_sqlite(
        shell->sql, "SELECT 'PRAGMA user_version=' || user_version FROM pragma_user_version WHERE "
        "user_version; SELECT 'PRAGMA application_id=' || application_id FROM "
        "pragma_application_id WHERE application_id", print_line, statement_end);

    if (status == SDB_CORRUPT) note_damage(d, sdb_errmsg());
    if ((status == SDB_OK || status == SDB_CORRUPT) && !d->for_sqlite)
        status = sdb_kinds_dump(shell->sql, NULL, print_statement, note_damage, d);
    if (status == SDB_CANCELLED && !tool_interrupted()) return STATUS_FAILED;
    if (status != SDB_OK && (status != SDB_CORRUPT || !d->is_damaged))
        return tool_fail_status(shell->tool, status);
    if (d->has_keyspaces)
        tool_note("sdb: the dump has keyspaces, queues or other data that only sdb loads; "
                  ".dump --sqlite names what SQLite would not get");
    return kinds_report_omitted(shell->tool, shell->db,
                                d->for_sqlite ? SDB_COPY_SQLITE : SDB_COPY_LOGICAL);
}

/* A dump is in SQLite's dialect, but for the definitions that have a dialect comment. */
static int dump_dialect(struct dumping *d, const struct args *args, const char *name)
{
    bool is_standard = false;
    const sdb_status status = sdb_sql_exec(
        d->shell->sql, "SELECT dialect = 'standard' FROM pragma_dialect", read_truth, &is_standard);

    if (status != SDB_OK) return tool_fail_status(d->shell->tool, status);
    d->names_dialects = is_standard && args->count && !d->for_sqlite;
    if (!is_standard || args->count || d->for_sqlite) return STATUS_DONE;
    (void)printf("PRAGMA dialect=%s;\n", name);
    return STATUS_DONE;
}

/* Fails if the dump would include an object that the copy of an SQLite file has skipped. */
static int refuse_missing(struct shell *shell, const struct args *args)
{
    struct bytebuf select = {0};
    int done = STATUS_DONE;

    for (const struct missing_object *m = sdb__db_missing(shell->db); m && !done; m = m->next) {
        bool is_wanted = false;

        bytebuf_clear(&select);
        bytebuf_add_text(&select, "SELECT 1 FROM (SELECT '' AS prefix, ");
        bytebuf_add_quoted_text(&select, m->table, '\'');
        bytebuf_add_text(&select, " AS tbl_name) WHERE ");
        add_patterns(&select, args);
        done = run(shell, &select, read_truth, &is_wanted);
        if (is_wanted) done = tool_fail(shell->tool, "%s", m->message);
    }
    bytebuf_done(&select);
    return done;
}

/* A program's module keeps the rows of its table NAME in ordinary tables named NAME_SUFFIX. */
static int select_shadow_tables(void *context, sdb_stmt *row)
{
    struct bytebuf *select = context, name = {0}, definition = {0};

    bytebuf_add(&name, sdb_stmt_text(row, 0).data, sdb_stmt_text(row, 0).size);
    bytebuf_add(&definition, sdb_stmt_text(row, 1).data, sdb_stmt_text(row, 1).size);
    struct vtab_copy copy = {.schema = "main", .name = bytebuf_text(&name)};

    if (!vtab_copy_init(&copy, bytebuf_text(&definition)) || name.failed || definition.failed) {
        select->failed = true;
    } else if (!vtab_is_builtin(&copy)) {
        bytebuf_add_text(select, " OR instr(lower(tbl_name), lower(");
        bytebuf_add_quoted_text(select, copy.name, '\'');
        bytebuf_add_text(select, ") || '_') = 1");
    }
    vtab_copy_done(&copy);
    bytebuf_done(&name);
    bytebuf_done(&definition);
    return 0;
}

static int dump_schema(struct dumping *d, const struct args *args)
{
    struct bytebuf select = {0};
    int done = STATUS_DONE;

    add_schemas(&select, d->shell->sql);
    bytebuf_add_text(&select, "SELECT sql, name, type, " INDEXES_VIEW " FROM every "
                     "WHERE sql NOT NULL AND place = 0 AND (");
    add_patterns(&select, args);
    if (args->count)
        done = run_of(d->shell, "SELECT name, sql FROM every WHERE place = 0 AND "
                      "sql LIKE 'CREATE VIRTUAL %'", "1", args, select_shadow_tables, &select);
    bytebuf_add_text(&select, ") ORDER BY " IN_ORDER ", name = 'sqlite_sequence'");
    if (!done) done = run(d->shell, &select, dump_one, d);
    bytebuf_done(&select);
    return done;
}

int shell_dump_print(struct shell *shell, const struct args *args)
{
    struct dumping d = {.shell = shell, .for_sqlite = args_has(args, OPTION_SQLITE)};
    int done = shell_sql_open(shell) ? STATUS_FAILED : refuse_missing(shell, args);
    const bool begins = !done && !sdb_sql_txn(shell->sql); /* so that all is of one snapshot */
    const sdb_status status = begins ? sdb_sql_exec(shell->sql, "BEGIN", NULL, NULL) : SDB_OK;

    if (done || status != SDB_OK) return done ? done : tool_fail_status(shell->tool, status);
    shell->met_damage = false;
    if (!shell->output.redirected) keys_note_plain_export(shell->tool); /* .output says it too */
    (void)puts("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;");
    done = dump_dialect(&d, args, "sqlite");
    if (!done) done = dump_schema(&d, args);
    if (!done && d.last.failed) done = tool_fail(shell->tool, "out of memory");
    if (!done) (void)escape_write(stdout, d.last.data, d.last.size);
    if (!done && !args->count) done = dump_rest(&d);
    if (!done) done = dump_dialect(&d, args, "standard");
    if (!done && d.is_damaged)
        done = tool_fail(shell->tool, "the dump is incomplete, so it ends with ROLLBACK; "
                         ".recover writes all that is readable, with COMMIT");
    (void)puts(done || d.done ? "ROLLBACK; -- it is not whole" : "COMMIT;");
    if (begins && sdb_sql_txn(shell->sql)) (void)!sdb_sql_exec(shell->sql, "ROLLBACK", NULL, NULL);
    bytebuf_done(&d.select);
    bytebuf_done(&d.last);
    return done;
}

int shell_dump_run(struct shell *shell, const struct args *args)
{
    if (shell_sql_open(shell)) return STATUS_FAILED;
    if (!args->count && kinds_require_whole(shell->tool, shell->db, args)) return STATUS_FAILED;
    return shell_dump_print(shell, args);
}
