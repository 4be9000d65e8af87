/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_backup.c: the online backup API (sqlite3_backup_init and the related calls).
 *
 * Idea: the copy is made in one transaction on the destination. It reports two "pages": the first
 *   copies everything, the second commits. If the source has a new commit between the two, the copy
 *   starts again. sdb_kinds_copy_tables copies tables and indexes as they are stored; where it
 *   declines, they are created and filled with SQL. sdb_kinds_copy copies all other kinds of data.
 * Invariants: I1 the destination is written through a private connection, so the program's
 *   temporary and attached objects, triggers on them, authorizer, hooks and change counters are not
 *   involved. That connection borrows the program's functions and collations, which indexes and
 *   generated columns may need. I2 the source is read through the program's connection, with
 *   internal statements (shim.h), so the copy includes that connection's open transaction.
 *   I3 no module of the program is called: its tables are copied as definitions, and whatever it
 *   stores as ordinary tables. vtab_copy.h describes how FTS5 and R*Tree tables are copied.
 */
#include <sdb/encryption.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/convert.h>
#include <sdb/hook.h>
#include <sdb/kinds.h>

#include "engine/pager/mapped_read.h"
#include "index/kv/extras/db_access.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/sqlite3/shim.h"
#include "sql-lite-frontend/sqlite3/shim_key.h"
#include "sql-lite-frontend/sqlite3/vtab_copy.h"

struct sqlite3_backup {
    sqlite3 *to, *from;
    sqlite3 *writer;  /* the private connection (I1), while its transaction is open */
    char *schema;     /* the source database's name */
    char *to_schema;  /* the destination's, which is the writer's "main" */
    sqlite3_str *last; /* while copying: statements that need the whole schema */
    int left;         /* pages */
    uint64_t commits; /* of the source's main database, when it was copied */
    int code;
    bool is_export;   /* for sqlcipher_export: `to` is `from`, and nothing is replaced */
};

/* Reports the result `code` of a call on `db` on the destination, where the program looks. */
static int report(const sqlite3_backup *b, sqlite3 *db, int code)
{
    if (code == SQLITE_OK || !db || db == b->to) return code;
    shim_lock(b->to);
    (void)shim_fail(b->to, db->code == SQLITE_OK ? code : db->code, db->message);
    b->to->system_error = db->system_error;
    shim_unlock(b->to);
    return code;
}

/* Finalizes a query. Returns `code` if that is an error, else the result of its last step. */
static int finish_query(const sqlite3_backup *b, sqlite3_stmt *query, int code)
{
    sqlite3 *db = sqlite3_db_handle(query);
    int last = sqlite3_finalize(query);

    return code == SQLITE_OK ? report(b, db, last) : code;
}

static const char *text_at(sqlite3_stmt *query, int column)
{
    return (const char *)sqlite3_column_text(query, column);
}

/* ---- rows --------------------------------------------------------------------------------- */

/* The columns to copy, each with a comma before it, and a parameter for each. */
struct column_list {
    sqlite3_str *names, *parameters;
};

static void add_column(const struct column_list *list, const char *format, const char *name)
{
    sqlite3_str_appendf(list->names, format, name);
    sqlite3_str_appendall(list->parameters, ",?");
}

/* Lists the columns that INSERT can set, and the rowid if none of them is its alias. */
static int list_columns(const sqlite3_backup *b, const char *table, const struct column_list *list)
{
    enum { NAME = 1, TYPE = 2, KEY = 5, HIDDEN = 6, ALIASES = 3 };
    static const char *const aliases[ALIASES] = {"rowid", "_rowid_", "oid"};
    bool is_shadowed[ALIASES] = {false}, has_integer_key = false;
    sdb_column_facts rowid = {.size = sizeof rowid};
    int keys = 0, alias = 0;
    sdb_status status;
    sqlite3_stmt *s;
    int code = shim_prepare_internal(b->from, &s, "PRAGMA \"%w\".table_xinfo(%Q)", b->schema,
                                     table);

    if (code != SQLITE_OK) return report(b, b->from, code);
    while (sqlite3_step(s) == SQLITE_ROW) {
        const char *name = text_at(s, NAME);

        if (!name) return finish_query(b, s, shim_note(b->to, SDB_NOMEM));
        for (int i = 0; i < ALIASES; i++) is_shadowed[i] |= sqlite3_stricmp(name, aliases[i]) == 0;
        if (!sqlite3_column_int(s, HIDDEN)) add_column(list, ",\"%w\"", name);
        if (!sqlite3_column_int(s, KEY)) continue;
        keys++;
        has_integer_key = sqlite3_stricmp(text_at(s, TYPE), "integer") == 0;
    }
    code = finish_query(b, s, SQLITE_OK);
    while (alias < ALIASES && is_shadowed[alias]) alias++;
    if (code != SQLITE_OK || alias == ALIASES || (keys == 1 && has_integer_key)) return code;
    status = sdb_sql_describe(b->from->sql, b->schema, table, aliases[alias], &rowid);
    if (status == SDB_NOTFOUND) return SQLITE_OK; /* WITHOUT ROWID */
    if (status == SDB_OK && !rowid.engine) add_column(list, ",%s", aliases[alias]);
    return shim_note(b->to, status);
}

static int copy_row(sqlite3_stmt *select, sqlite3_stmt *insert)
{
    const int count = sqlite3_column_count(select);
    int code = SQLITE_OK;

    for (int i = 0; i < count && code == SQLITE_OK; i++) {
        const sdb_type type = sdb_stmt_type(select->stmt, (unsigned)i);
        sdb_slice bytes = {NULL, 0};

        if (type == SDB_TEXT || type == SDB_BLOB) {
            bytes = sdb_stmt_text(select->stmt, (unsigned)i);
            if (!bytes.size) bytes.data = ""; /* a null pointer would bind NULL */
        }
        if (type == SDB_INTEGER)
            code = sqlite3_bind_int64(insert, i + 1, sqlite3_column_int64(select, i));
        else if (type == SDB_REAL)
            code = sqlite3_bind_double(insert, i + 1, sqlite3_column_double(select, i));
        else if (type == SDB_TEXT)
            code = sqlite3_bind_text64(insert, i + 1, bytes.data, bytes.size, NULL, SQLITE_UTF8);
        else
            code = sqlite3_bind_blob64(insert, i + 1, bytes.data, bytes.size, NULL);
    }
    if (code == SQLITE_OK) code = sqlite3_step(insert);
    return code == SQLITE_DONE ? SQLITE_OK : code;
}

/* Finalizes both statements. */
static int transfer(const sqlite3_backup *b, sqlite3_stmt *select, sqlite3_stmt *insert, int code)
{
    while (code == SQLITE_OK && sqlite3_step(select) == SQLITE_ROW) code = copy_row(select, insert);
    (void)sqlite3_finalize(insert);
    return finish_query(b, select, report(b, b->writer, code));
}

static int copy_columns(const sqlite3_backup *b, const char *table, const char *names,
                        const char *parameters)
{
    sqlite3_stmt *select, *insert;
    int code = shim_prepare_internal(b->from, &select, "SELECT %s FROM \"%w\".\"%w\"", names,
                                     b->schema, table);

    if (code != SQLITE_OK) return report(b, b->from, code);
    /* If generated columns clash in the copy, an ON CONFLICT clause must not drop a row. */
    code = shim_prepare_internal(b->writer, &insert,
                                 "INSERT OR ABORT INTO main.\"%w\"(%s) VALUES(%s)", table, names,
                                 parameters);
    return transfer(b, select, insert, code);
}

static int copy_rows(const sqlite3_backup *b, const char *table)
{
    const struct column_list list = {sqlite3_str_new(NULL), sqlite3_str_new(NULL)};
    int code = list_columns(b, table, &list);
    char *names = sqlite3_str_finish(list.names), *parameters = sqlite3_str_finish(list.parameters);

    if (code == SQLITE_OK)
        code = names && parameters ? copy_columns(b, table, names + 1, parameters + 1)
                                   : shim_note(b->to, SDB_NOMEM);
    sqlite3_free(names);
    sqlite3_free(parameters);
    return code;
}

/* ---- virtual tables ----------------------------------------------------------------------- */

static int copy_step(const sqlite3_backup *b, const struct vtab_step *step)
{
    sqlite3_stmt *select, *insert = NULL;
    sqlite3_str *parameters;
    int code;

    if (!step->select) return SQLITE_OK;
    code = shim_prepare_internal(b->from, &select, "%s", step->select);
    if (code != SQLITE_OK) return report(b, b->from, code);
    parameters = sqlite3_str_new(NULL);
    for (unsigned i = 1; i < step->width; i++) sqlite3_str_appendall(parameters, ",?");
    code = sqlite3_str_errcode(parameters) != SQLITE_OK
               ? shim_note(b->writer, SDB_NOMEM)
               : shim_prepare_internal(b->writer, &insert, "INSERT INTO %s VALUES(?%s)", step->into,
                                       sqlite3_str_value(parameters));
    sqlite3_free(sqlite3_str_finish(parameters));
    return transfer(b, select, insert, code);
}

static int copy_builtin(const sqlite3_backup *b, const struct vtab_copy *copy, const char *text)
{
    sqlite3_int64 rebuilds = 0;
    int code = report(b, b->writer, shim_run_internal(b->writer, NULL, "%s", text));

    if (code == SQLITE_OK) code = copy_step(b, &copy->settings);
    if (code != SQLITE_OK) return code;
    /* If the content table cannot be read, the tokens still can. */
    if (copy->can_rebuild) (void)shim_run_internal(b->from, &rebuilds, "%s", copy->can_rebuild);
    if (!rebuilds) return copy_step(b, &copy->rows);
    sqlite3_str_appendf(b->last, "%s;", copy->rebuild);
    return SQLITE_OK;
}

static int copy_virtual(const sqlite3_backup *b, const char *name, const char *text)
{
    struct vtab_copy copy = {.schema = b->schema, .name = name, .source = b->from->sql};
    sqlite3 *writer = b->writer;
    int code;

    if (!vtab_copy_init(&copy, text))
        code = shim_note(b->to, SDB_NOMEM);
    else if (copy.kind == VTAB_UNCOPYABLE && !shim_has_module(b->from, copy.module))
        code = shim_note(b->to, SDB_INVALID);
    else if (vtab_is_builtin(&copy) && !shim_has_module(b->from, copy.module))
        code = copy_builtin(b, &copy, text);
    else
        code = report(b, writer,
                      shim_note(writer, vtab_create_without_module(writer->sql, &copy, text)));
    vtab_copy_done(&copy);
    return code;
}

/* The writer lacks the program's modules, so it drops such a table through a placeholder. */
static int drop_virtual(const sqlite3_backup *b, const char *name, const char *text)
{
    struct vtab_copy copy = {.schema = "main", .name = name, .source = b->writer->sql};
    sqlite3 *writer = b->writer;
    int code = shim_note(writer, vtab_copy_init(&copy, text) ? SDB_OK : SDB_NOMEM);

    if (code == SQLITE_OK && (!vtab_is_builtin(&copy) || shim_has_module(b->to, copy.module)))
        code = shim_note(writer, sdb_convert_placeholder(writer->sql, copy.module));
    if (code == SQLITE_OK) code = shim_run_internal(writer, NULL, "DROP TABLE main.\"%w\"", name);
    sdb_module_unregister(writer->sql, copy.module);
    vtab_copy_done(&copy);
    return code;
}

/* ---- views -------------------------------------------------------------------------------- */

static int copy_on_demand_view(const sqlite3_backup *b, const char *name, const char *text)
{
    sqlite3_stmt *select, *insert = NULL;
    sqlite3_str *parameters;
    int code = shim_run_internal(b->writer, NULL, "CREATE DEFERRED%s", text + strlen("CREATE"));

    if (code != SQLITE_OK) return report(b, b->writer, code);
    code = shim_prepare_internal(b->from, &select, "SELECT * FROM \"%w\".\"%w\"", b->schema, name);
    if (code != SQLITE_OK) return report(b, b->from, code);
    parameters = sqlite3_str_new(NULL);
    for (int i = 1; i < sqlite3_column_count(select); i++) sqlite3_str_appendall(parameters, ",?");
    code = sqlite3_str_errcode(parameters) != SQLITE_OK
               ? shim_note(b->writer, SDB_NOMEM)
               : shim_prepare_internal(b->writer, &insert, "REFRESH MATERIALIZED VIEW main.\"%w\" "
                                       "INSERT VALUES(?%s)", name, sqlite3_str_value(parameters));
    sqlite3_free(sqlite3_str_finish(parameters));
    return transfer(b, select, insert, code);
}

/* The view goes on using built-in functions, even if the writer has borrowed overrides of them. */
static int copy_current_view(const sqlite3_backup *b, const char *text)
{
    int code = shim_run_internal(b->writer, NULL, "PRAGMA writable_schema = ON");

    if (code == SQLITE_OK) code = shim_run_internal(b->writer, NULL, "%s", text);
    if (code == SQLITE_OK) code = shim_run_internal(b->writer, NULL, "PRAGMA writable_schema = 0");
    return report(b, b->writer, code);
}

/* ---- schema ------------------------------------------------------------------------------- */

static int drop_objects(const sqlite3_backup *b)
{
    sqlite3_stmt *s;
    int code = shim_prepare_internal(b->writer, &s, "SELECT type, name, sql FROM "
                                     "main.sqlite_schema WHERE type IN ('view', 'table') AND "
                                     "name <> 'sqlite_sequence' ORDER BY type DESC, rowid DESC");

    while (code == SQLITE_OK && sqlite3_step(s) == SQLITE_ROW)
        code = text_at(s, 1) && text_at(s, 2) && vtab_is_definition(text_at(s, 2))
                   ? drop_virtual(b, text_at(s, 1), text_at(s, 2))
                   : shim_run_internal(b->writer, NULL, "DROP %s main.\"%w\"", text_at(s, 0),
                                       text_at(s, 1));
    return finish_query(b, s, report(b, b->writer, code));
}

static int require_empty(const sqlite3_backup *b)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    sqlite3_int64 objects = 0;
    sdb_status status;
    int code = shim_run_internal(b->writer, &objects, "SELECT count(*) FROM main.sqlite_schema");

    if (code != SQLITE_OK) return report(b, b->writer, code);
    while ((status = sdb_keyspace_next(b->writer->database->db, name, name)) == SDB_OK)
        objects += strncmp(name, "sql/", 4) != 0;
    if (status != SDB_END) return shim_note(b->to, status);
    if (!objects) return SQLITE_OK;
    return shim_failf(b->to, SQLITE_ERROR, "sqlcipher_export: database %s is not empty",
                      b->to_schema);
}

static int copy_object(const sqlite3_backup *b, const char *type, const char *name,
                       const char *text)
{
    int code;

    if (!type || !name || !text) return shim_note(b->to, SDB_NOMEM);
    if (vtab_is_definition(text)) return copy_virtual(b, name, text);
    if (vtab_is_on_demand_view(text)) return copy_on_demand_view(b, name, text);
    if (sqlite3_strglob("CREATE MATERIALIZED *", text) == 0) return copy_current_view(b, text);
    /* CREATE refuses the names of the system tables. */
    if (strcmp(name, "sqlite_sequence") == 0) {
        code = shim_run_internal(b->writer, NULL, "DELETE FROM main.sqlite_sequence");
        if (code == SQLITE_ERROR) return SQLITE_OK; /* no AUTOINCREMENT table has created it */
    } else {
        if (strcmp(name, "sqlite_stat1") == 0) text = "ANALYZE main.sqlite_schema";
        code = shim_run_internal(b->writer, NULL, "%s", text);
    }
    if (code != SQLITE_OK) return report(b, b->writer, code);
    return strcmp(type, "table") == 0 ? copy_rows(b, name) : SQLITE_OK;
}

/* Tables and their rows come first, so that no trigger fires and each index is built once. */
static int copy_objects(const sqlite3_backup *b)
{
    sqlite3_stmt *s;
    int code = shim_prepare_internal(
        b->from, &s, "SELECT type, name, sql FROM \"%w\".sqlite_schema WHERE sql NOT NULL AND "
        "rootpage NOT NULL ORDER BY " /* a computed shadow table has none */
        "type <> 'table', type <> 'index' OR tbl_name IN (SELECT name FROM \"%w\".sqlite_schema "
        "WHERE type = 'view'), type <> 'view', name = 'sqlite_sequence'", b->schema, b->schema);

    if (code != SQLITE_OK) return report(b, b->from, code);
    while (code == SQLITE_OK && sqlite3_step(s) == SQLITE_ROW)
        code = copy_object(b, text_at(s, 0), text_at(s, 1), text_at(s, 2));
    return finish_query(b, s, code);
}

static int copy_schema(sqlite3_backup *b)
{
    enum { STATE_WRITING = 2 };
    sdb_status status = SDB_END;
    /* The query fixes the source's snapshot, and waits if another connection excludes readers. */
    int code = shim_run_internal(b->from, NULL, "SELECT 1 FROM \"%w\".sqlite_schema LIMIT 1",
                                 b->schema);

    if (code != SQLITE_OK) return report(b, b->from, code);
    if (sqlite3_txn_state(b->from, b->schema) != STATE_WRITING)
        status = sdb_kinds_copy_tables(b->from->sql, b->schema, b->writer->sql);
    if (status != SDB_END) return report(b, b->writer, shim_note(b->writer, status));
    b->last = sqlite3_str_new(NULL);
    code = copy_objects(b);
    if (code == SQLITE_OK && sqlite3_str_errcode(b->last) != SQLITE_OK)
        code = shim_note(b->to, SDB_NOMEM);
    if (code == SQLITE_OK)
        code = report(b, b->writer,
                      sqlite3_exec(b->writer, sqlite3_str_value(b->last), NULL, NULL, NULL));
    sqlite3_free(sqlite3_str_finish(b->last));
    return code;
}

static void warn_of_omission(void *db, const char *message)
{
    char line[WARNING_BYTES];

    shim_warn(db, sqlite3_snprintf(sizeof line, line, "the backup does not include the %s",
                                   message));
}

static int copy_other_kinds(const sqlite3_backup *b)
{
    const sdb_status status =
        sdb_kinds_copy(b->from->sql, b->schema, b->writer->sql, warn_of_omission, b->to);

    if (status == SDB_EXISTS || status == SDB_INVALID)
        return shim_fail(b->to, SQLITE_ERROR, sdb_errmsg());
    return report(b, b->writer, shim_note(b->writer, status));
}

/* Gives the writer the value that a numeric PRAGMA has in a database of `db`. */
static int copy_pragma(const sqlite3_backup *b, sqlite3 *db, const char *schema, const char *name)
{
    sqlite3_int64 wanted, current;
    int code = shim_run_internal(db, &wanted, "PRAGMA \"%w\".%s", schema, name);

    if (code != SQLITE_OK) return report(b, db, code);
    code = shim_run_internal(b->writer, &current, "PRAGMA main.%s", name);
    if (code == SQLITE_OK && current != wanted)
        code = shim_run_internal(b->writer, NULL, "PRAGMA main.%s = %lld", name, wanted);
    return report(b, b->writer, code);
}

static int copy_dialect(const sqlite3_backup *b)
{
    sqlite3_int64 is_standard;
    const int code = shim_run_internal(
        b->from, &is_standard, "SELECT dialect = 'standard' FROM pragma_dialect(%Q)", b->schema);

    if (code != SQLITE_OK) return report(b, b->from, code);
    return report(b, b->writer, shim_run_internal(b->writer, NULL, "PRAGMA dialect = %s",
                                                  is_standard ? "standard" : "sqlite"));
}

/* ---- the destination's transaction -------------------------------------------------------- */

/* Opens the writer, with those settings of the destination that affect what is stored, and how. */
static int open_writer(sqlite3_backup *b)
{
    static const char *const settings[] = {"synchronous", "cache_size", "max_page_count",
                                           "query_only"};
    sqlite3_int64 folds_case = 1;
    int code = shim_open_private(b->to, b->to_schema, &b->writer);

    for (size_t i = 0; i < sizeof settings / sizeof *settings && code == SQLITE_OK; i++)
        code = copy_pragma(b, b->to, b->to_schema, settings[i]);
    /* PRAGMA case_sensitive_like cannot be read, and a partial index may depend on it. */
    if (code == SQLITE_OK && !shim_has_function(b->to, "like"))
        code = shim_run_internal(b->to, &folds_case, "SELECT 'a' LIKE 'A'");
    if (code != SQLITE_OK) return code;
    code = shim_run_internal(b->writer, NULL, "PRAGMA case_sensitive_like = %d", !folds_case);
    if (code == SQLITE_OK)
        code = shim_run_internal(b->writer, NULL, "PRAGMA ignore_check_constraints = ON");
    if (code == SQLITE_OK) code = shim_run_internal(b->writer, NULL, "PRAGMA foreign_keys = 0");
    return report(b, b->writer, code);
}

/* Rolls back what was not committed. */
static void close_writer(sqlite3_backup *b)
{
    (void)sqlite3_close(b->writer);
    b->writer = NULL;
}

/* Where both connections define a name, the destination's wins: it will maintain the indexes. */
static int borrow_functions(const sqlite3_backup *b)
{
    int code = shim_lend_functions(b->from, b->writer);

    if (!sdb_sql_feature(b->from->sql, SDB_FEATURE_TRUSTED_SCHEMA, -1) ||
        !sdb_sql_feature(b->to->sql, SDB_FEATURE_TRUSTED_SCHEMA, -1))
        (void)sdb_sql_feature(b->writer->sql, SDB_FEATURE_TRUSTED_SCHEMA, 0);
    if (code == SQLITE_OK) code = shim_lend_collations(b->from, b->writer);
    if (code == SQLITE_OK) code = shim_lend_functions(b->to, b->writer);
    if (code == SQLITE_OK) code = shim_lend_collations(b->to, b->writer);
    if (code == SQLITE_OK) code = shim_lend_tokenizers(b->to, b->from, b->writer);
    return report(b, b->writer, code);
}

static uint64_t source_commits(const sqlite3_backup *b)
{
    return shim_txn_commits(b->from->database);
}

/* Copies one snapshot of the source. The caller holds both connections' mutexes. */
static int copy_snapshot(sqlite3_backup *b)
{
    const bool begins = sqlite3_get_autocommit(b->from);
    int code = borrow_functions(b);

    sdb__mapped_reads_suspend();
    b->commits = source_commits(b);
    if (code == SQLITE_OK && begins)
        code = report(b, b->from, shim_run_internal(b->from, NULL, "BEGIN"));
    if (code == SQLITE_OK) code = b->is_export ? require_empty(b) : drop_objects(b);
    if (code == SQLITE_OK) code = copy_pragma(b, b->from, b->schema, "inline_values");
    if (code == SQLITE_OK) code = copy_schema(b);
    if (code == SQLITE_OK) code = copy_other_kinds(b);
    if (code == SQLITE_OK && !b->is_export)
        code = copy_pragma(b, b->from, b->schema, "user_version");
    if (code == SQLITE_OK && !b->is_export)
        code = copy_pragma(b, b->from, b->schema, "application_id");
    if (code == SQLITE_OK) code = copy_dialect(b);
    sdb__mapped_reads_resume();
    if (begins && !sqlite3_get_autocommit(b->from)) {
        const int ended = shim_run_internal(b->from, NULL, "COMMIT");

        if (code == SQLITE_OK) code = report(b, b->from, ended);
    }
    return code;
}

static bool is_schema_encrypted(sqlite3 *db, const char *schema)
{
    shim_lock(db);
    const struct database *database = shim_database_named(db, schema);
    const bool is_encrypted = database && sdb_is_encrypted(database->db);

    shim_unlock(db);
    return is_encrypted;
}

static int refuse_decryption(sqlite3 *to, const char *to_schema, sqlite3 *from, const char *schema)
{
    /* Temporary tables hold rows of the main database. */
    const char *source = schema && sqlite3_stricmp(schema, "temp") == 0 ? "main" : schema;

    if (!is_schema_encrypted(from, source) || is_schema_encrypted(to, to_schema)) return SQLITE_OK;
    return shim_fail(to, SQLITE_ERROR, "the database is encrypted, but its backup would be plain "
                     "text: open the destination with a key, or decrypt with ATTACH ... KEY '' "
                     "and sqlcipher_export");
}

/* Runs before anything is written. Either database may have been replaced since the call began. */
static int protect_destination(const sqlite3_backup *b)
{
    const char *source = sqlite3_db_filename(b->from, b->schema);
    const int code =
        b->is_export ? SQLITE_OK : refuse_decryption(b->to, b->to_schema, b->from, b->schema);
    struct stat facts;

    if (code != SQLITE_OK || !source || !*source) return code;
    /* A source that was deleted, or that only a program's VFS can read, counts as private. */
    if (stat(source, &facts) != 0) facts = (struct stat){.st_mode = S_IRUSR | S_IWUSR};
    return shim_note(b->to, sdb__db_narrow_access(b->writer->database->db, &facts));
}

/* Callers repeat a busy step, but only they can end a stale read of the destination. */
static int check_busy_can_end(sqlite3 *to, int code)
{
    shim_lock(to);
    if (sdb__sql_has_stale_read(to->sql))
        code = shim_fail(to, SQLITE_ERROR, "destination database is in use; finish or close its "
                         "statements and blob handles");
    shim_unlock(to);
    return code;
}

/* The first page. On success the writer's transaction stays open. */
static int copy_all(sqlite3_backup *b)
{
    int code;

    shim_lock(b->to);
    code = sqlite3_get_autocommit(b->to)
               ? open_writer(b) : shim_fail(b->to, SQLITE_ERROR, "destination database is in use");
    shim_unlock(b->to);
    if (!b->writer) return code;
    if (code == SQLITE_OK && sqlite3_db_readonly(b->to, b->to_schema))
        code = shim_fail(b->to, SQLITE_READONLY, sqlite3_errstr(SQLITE_READONLY));
    if (code == SQLITE_OK)
        code = report(b, b->writer, shim_run_internal(b->writer, NULL, "BEGIN IMMEDIATE"));
    if ((code & 0xff) == SQLITE_BUSY) code = check_busy_can_end(b->to, code);
    if (code == SQLITE_OK) {
        shim_lock(b->from);
        shim_lock(b->to);
        code = protect_destination(b);
        if (code == SQLITE_OK) code = copy_snapshot(b);
        shim_unlock(b->to);
        shim_unlock(b->from);
    }
    if (code != SQLITE_OK) close_writer(b);
    return code;
}

static void warn_destination(void *db, const char *message)
{
    shim_warn(db, message);
}

/*
 * The second page. The erasure removes the destination's old contents and the source's deleted
 * rows, and its checkpoint makes the file complete without its log.
 */
static int commit_copy(const sqlite3_backup *b)
{
    const int code = shim_run_internal(b->writer, NULL, "COMMIT");

    if (code != SQLITE_OK) return code;
    sdb_sql_on_warning(b->writer->sql, warn_destination, b->to);
    return shim_note(b->writer, sdb_kinds_erase(b->writer->sql));
}

/* ---- the interface ------------------------------------------------------------------------ */

static void free_backup(sqlite3_backup *b)
{
    sqlite3_free(b->schema);
    sqlite3_free(b->to_schema);
    free(b);
}

sqlite3_backup *sqlite3_backup_init(sqlite3 *to, const char *to_schema, sqlite3 *from,
                                    const char *from_schema)
{
    sqlite3_backup *b;

    if (!to || !from || to == from) {
        if (to) (void)shim_fail(to, SQLITE_ERROR, "source and destination must be distinct");
        return NULL;
    }
    if (shim_is_inherited(to) || shim_is_inherited(from)) {
        (void)shim_fail_inherited(to);
        return NULL;
    }
    if (!from_schema) from_schema = "main";
    if (!to_schema) to_schema = "main";
    if (sqlite3_db_readonly(from, from_schema) < 0 || sqlite3_db_readonly(to, to_schema) < 0) {
        (void)shim_failf(to, SQLITE_ERROR, "unknown database %s",
                         sqlite3_db_readonly(to, to_schema) < 0 ? to_schema : from_schema);
        return NULL;
    }
    if (sqlite3_stricmp(to_schema, "temp") == 0) {
        (void)shim_fail(to, SQLITE_ERROR, "sdb cannot back up into the temp database");
        return NULL;
    }
    if (!sqlite3_get_autocommit(to)) {
        (void)shim_fail(to, SQLITE_ERROR, "destination database is in use");
        return NULL;
    }
    if (refuse_decryption(to, to_schema, from, from_schema) != SQLITE_OK) return NULL;
    b = shim_new(sizeof *b);
    if (b) *b = (sqlite3_backup){.to = to, .from = from, .left = 2,
                                 .schema = sqlite3_mprintf("%s", from_schema),
                                 .to_schema = sqlite3_mprintf("%s", to_schema)};
    if (b && b->schema && b->to_schema) {
        shim_lock(from);
        from->backups++;
        shim_unlock(from);
        return b;
    }
    if (b) free_backup(b);
    (void)shim_note(to, SDB_NOMEM);
    return NULL;
}

int sqlite3_backup_step(sqlite3_backup *backup, int pages)
{
    sqlite3_backup *b = backup;

    if (!b) return SQLITE_MISUSE;
    if (shim_is_inherited(b->to) || shim_is_inherited(b->from)) return shim_fail_inherited(b->to);
    /* sqlite3_deserialize may have replaced the destination's database. */
    if (b->writer && (b->commits != source_commits(b) ||
                      b->writer->database != shim_database_named(b->to, b->to_schema))) {
        close_writer(b);
        b->left = 2;
    }
    /* A step that was busy is tried again. Until then, sqlite3_backup_finish reports it. */
    if (b->left == 2 && pages) {
        const int code = copy_all(b);

        b->code = code;
        if ((code & 0xff) == SQLITE_BUSY) return code;
        b->left--;
        /* Commits are counted for main only, so other sources are copied in one step. */
        if (pages == 1 && sqlite3_stricmp(b->schema, "main") == 0) return code;
    }
    if (b->writer && pages) {
        b->code = report(b, b->writer, commit_copy(b));
        close_writer(b);
        b->left--;
    }
    return b->code == SQLITE_OK && !b->left ? SQLITE_DONE : b->code;
}

int sqlite3_backup_finish(sqlite3_backup *backup)
{
    int code = backup ? backup->code : SQLITE_OK;

    if (!backup) return code;
    if (!shim_is_inherited(backup->to)) close_writer(backup);
    shim_lock(backup->from);
    backup->from->backups--;
    shim_let_go(backup->from);
    free_backup(backup);
    return code;
}

int shim_export(sqlite3 *db, const char *target, const char *source)
{
    sqlite3_backup b = {.to = db, .from = db, .schema = sqlite3_mprintf("%s", source),
                        .to_schema = sqlite3_mprintf("%s", target), .left = 2, .is_export = true};
    const int code =
        b.schema && b.to_schema ? sqlite3_backup_step(&b, -1) : shim_note(db, SDB_NOMEM);

    sqlite3_free(b.schema);
    sqlite3_free(b.to_schema);
    return code == SQLITE_DONE ? SQLITE_OK : code;
}

int sqlite3_backup_remaining(sqlite3_backup *backup)
{
    return backup->left;
}

int sqlite3_backup_pagecount(sqlite3_backup *backup)
{
    (void)backup;
    return 2;
}
