/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sqlitefile.c
 *
 * Idea: both sides speak the same SQL, so a definition is copied as it is written (but for what
 *   only sdb's tables have: plaintable.h), and rows by a SELECT on one side and an INSERT on the
 *   other. Indexes, views and triggers come behind the rows: the first are made faster then, the
 *   last must not see them come.
 * Invariants: I1 each side has one transaction.
 * Costs: memory for the definitions, and a row.
 * Virtual tables come first, since they decide which shadow tables are left out.
 */
#include "tools/formats/sqlitefile.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/sql.h>

#include "sql-lite-frontend/sqlite3/vtab_copy.h"
#include "tools/common/bytebuf.h"
#include "tools/formats/plaintable.h"
#include "tools/common/files.h"
#include "tools/common/progress.h"
#include "tools/common/regexp_function.h"

#if HAVE_SQLITE_FILES
#include "tools/formats/sqlitefile_copy.h"

enum { POLL = 1000 }; /* rows between looks at the clock, and for Ctrl-C */

#define SCHEMA                                                                                     \
    "SELECT type, name, sql, tbl_name FROM sqlite_schema WHERE sql NOT NULL AND name NOT LIKE "    \
    "'sqlite\\_%' ESCAPE '\\' ORDER BY instr('table index view trigger', iif(type = 'index' AND "  \
    "tbl_name IN (SELECT name FROM sqlite_schema WHERE type = 'view'), 'trigger', type))"

int sqlitefile_fail(const struct copy *c)
{
    int code = sqlite3_errcode(c->lite), error = code == SQLITE_FULL ? ENOSPC : 0;

    if (code == SQLITE_IOERR &&
        sqlite3_file_control(c->lite, "main", SQLITE_FCNTL_LAST_ERRNO, &error) != SQLITE_OK)
        error = 0;
    if (error && !c->import)
        return tool_fail(c->tool, "cannot write \"%s\": %s", c->path, strerror(error));
    return tool_fail(c->tool, "%s: %s", c->path, sqlite3_errmsg(c->lite));
}

/* ---- lists: of texts, from whichever side is read ----------------------------------------- */

/* Called for each row of a SELECT, with its texts; false: there is no memory. */
typedef bool (*take_fn)(struct copy *c, const char *const *texts);

static int read_lite(struct copy *c, const char *select, unsigned columns, take_fn take)
{
    sqlite3_stmt *stmt;
    bool good = true;
    int answer;

    if (sqlite3_prepare_v2(c->lite, select, -1, &stmt, NULL) != SQLITE_OK)
        return sqlitefile_fail(c);
    while (good && (answer = sqlite3_step(stmt)) == SQLITE_ROW) {
        const char *texts[4] = {NULL};

        for (unsigned i = 0; i < columns; i++)
            texts[i] = (const char *)sqlite3_column_text(stmt, (int)i);
        good = take(c, texts);
    }
    (void)sqlite3_finalize(stmt);
    if (!good) return tool_fail(c->tool, "out of memory");
    return answer == SQLITE_DONE ? STATUS_DONE : sqlitefile_fail(c);
}

static int read_sdb(struct copy *c, const char *select, unsigned columns, take_fn take)
{
    sdb_stmt *stmt;
    sdb_status status = sdb_stmt_prepare_sqlite(c->sql, select, SDB_SQL_WHOLE, &stmt, NULL);
    bool good = true;

    if (status != SDB_OK) return tool_fail_status(c->tool, status);
    while (good && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        char *texts[4] = {NULL};

        for (unsigned i = 0; i < columns; i++) {
            sdb_slice text = sdb_stmt_text(stmt, i);

            texts[i] = strndup(text.size ? text.data : "", text.size);
            good = good && texts[i];
        }
        good = good && take(c, (const char *const *)texts);
        for (unsigned i = 0; i < columns; i++) free(texts[i]);
    }
    sdb_stmt_free(stmt);
    if (!good) return tool_fail(c->tool, "out of memory");
    return status == SDB_END ? STATUS_DONE : tool_fail_status(c->tool, status);
}

static int read_texts(struct copy *c, const char *select, unsigned columns, take_fn take)
{
    return (c->import ? read_lite : read_sdb)(c, select, columns, take);
}

/* Runs a statement where things are copied to. */
static int run(const struct copy *c, const char *text)
{
    sdb_status status;

    if (!c->import)
        return sqlite3_exec(c->lite, text, NULL, NULL, NULL) == SQLITE_OK ? STATUS_DONE
                                                                          : sqlitefile_fail(c);
    status = sdb_sql_exec_sqlite(c->sql, text, NULL, NULL);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(c->tool, status);
}

static bool take_object(struct copy *c, const char *const *texts)
{
    struct object *objects = realloc(c->objects, (c->count + 1) * sizeof *objects), *o;

    if (!objects) return false;
    c->objects = objects;
    o = &objects[c->count++];
    *o = (struct object){strdup(texts[0]), strdup(texts[1]), strdup(texts[2]),
                         .table = strdup(texts[3] ? texts[3] : texts[1])};
    return o->type && o->name && o->sql && o->table;
}

static bool take_column(struct copy *c, const char *const *texts)
{
    char **columns = realloc(c->columns, (c->column_count + 1) * sizeof *columns);

    if (!columns) return false;
    c->columns = columns;
    columns[c->column_count] = strdup(texts[0]);
    return columns[c->column_count++] != NULL;
}

static void forget_columns(struct copy *c)
{
    for (size_t i = 0; i < c->column_count; i++) free(c->columns[i]);
    c->column_count = 0;
}

/* ---- rows --------------------------------------------------------------------------------- */

/* Writes the SELECT and the INSERT that copy a table. */
static void write_copying(const struct copy *c, const char *table, struct bytebuf *select,
                          struct bytebuf *insert)
{
    bytebuf_add_text(insert, "INSERT OR ABORT INTO "); /* ON CONFLICT must not drop a row */
    bytebuf_add_quoted_text(insert, table, '"');
    for (size_t i = 0; i < c->column_count; i++) {
        bytebuf_add_text(select, i ? "," : "SELECT ");
        bytebuf_add_quoted_text(select, c->columns[i], '"');
        bytebuf_add_text(insert, i ? "," : "(");
        bytebuf_add_quoted_text(insert, c->columns[i], '"');
    }
    bytebuf_add_text(select, " FROM ");
    bytebuf_add_quoted_text(select, table, '"');
    for (size_t i = 0; i < c->column_count; i++) bytebuf_add_text(insert, i ? ",?" : ") VALUES(?");
    bytebuf_add_byte(insert, ')');
}

static bool counts_row(struct copy *c)
{
    if (++c->rows % POLL) return true;
    progress_at(&c->progress, c->rows, 0);
    return !tool_interrupted();
}

static sdb_status bind_from_lite(sdb_stmt *to, sqlite3_stmt *from, int i)
{
    unsigned number = (unsigned)i + 1;

    switch (sqlite3_column_type(from, i)) {
    case SQLITE_INTEGER: return sdb_stmt_bind_int(to, number, sqlite3_column_int64(from, i));
    case SQLITE_FLOAT: return sdb_stmt_bind_real(to, number, sqlite3_column_double(from, i));
    case SQLITE_TEXT: {
        const char *text = (const char *)sqlite3_column_text(from, i);

        return sdb_stmt_bind_text(to, number, text, (size_t)sqlite3_column_bytes(from, i));
    }
    case SQLITE_BLOB: {
        const void *blob = sqlite3_column_blob(from, i);

        return sdb_stmt_bind_blob(to, number, blob ? blob : "",
                                  (size_t)sqlite3_column_bytes(from, i));
    }
    default: return sdb_stmt_bind_null(to, number);
    }
}

static int copy_in(struct copy *c, const char *select, const char *insert)
{
    sqlite3_stmt *from = NULL;
    sdb_stmt *to = NULL;
    sdb_status status = sdb_stmt_prepare_sqlite(c->sql, insert, SDB_SQL_WHOLE, &to, NULL);
    int answer = SQLITE_DONE, done = STATUS_DONE;

    if (status == SDB_OK && sqlite3_prepare_v2(c->lite, select, -1, &from, NULL) != SQLITE_OK)
        done = sqlitefile_fail(c);
    while (!done && status == SDB_OK && (answer = sqlite3_step(from)) == SQLITE_ROW) {
        for (int i = 0; i < sqlite3_column_count(from) && status == SDB_OK; i++)
            status = bind_from_lite(to, from, i);
        if (status == SDB_OK) status = sdb_stmt_step(to);
        if (status == SDB_END) status = SDB_OK;
        sdb_stmt_reset(to);
        if (status == SDB_OK && !counts_row(c)) done = tool_fail(c->tool, "interrupted");
    }
    if (!done && status != SDB_OK)
        done = tool_fail_status(c->tool, status);
    else if (!done && answer != SQLITE_DONE)
        done = sqlitefile_fail(c);
    (void)sqlite3_finalize(from);
    sdb_stmt_free(to);
    return done;
}

/* SQLite's date functions take UTC without an offset, and cannot read "+00". */
static sdb_slice text_for_sqlite(sdb_stmt *from, unsigned i)
{
    const char *type = sdb_stmt_result_type(from, i).name;
    sdb_slice text = sdb_stmt_text(from, i);

    if (type && strcmp(type, "TIMESTAMPTZ") == 0 && text.size > strlen("+00"))
        text.size -= strlen("+00");
    return text;
}

static int bind_from_sdb(sqlite3_stmt *to, sdb_stmt *from, unsigned i)
{
    int number = (int)i + 1;
    sdb_slice text;

    switch (sdb_stmt_type(from, i)) {
    case SDB_NULL: return sqlite3_bind_null(to, number);
    case SDB_INTEGER: return sqlite3_bind_int64(to, number, sdb_stmt_int(from, i));
    case SDB_REAL: return sqlite3_bind_double(to, number, sdb_stmt_real(from, i));
    case SDB_TEXT:
        text = text_for_sqlite(from, i);
        return sqlite3_bind_text64(to, number, text.size ? text.data : "", text.size, SQLITE_STATIC,
                                   SQLITE_UTF8);
    default:
        text = sdb_stmt_text(from, i);
        return sqlite3_bind_blob64(to, number, text.size ? text.data : "", text.size,
                                   SQLITE_STATIC);
    }
}

static int copy_out(struct copy *c, const char *select, const char *insert)
{
    sqlite3_stmt *to = NULL;
    sdb_stmt *from = NULL;
    sdb_status status = sdb_stmt_prepare_sqlite(c->sql, select, SDB_SQL_WHOLE, &from, NULL);
    int done = status == SDB_OK ? STATUS_DONE : tool_fail_status(c->tool, status);

    if (!done && sqlite3_prepare_v2(c->lite, insert, -1, &to, NULL) != SQLITE_OK)
        done = sqlitefile_fail(c);
    while (!done && (status = sdb_stmt_step(from)) == SDB_OK) {
        bool good = true;

        for (unsigned i = 0; i < sdb_stmt_columns(from) && good; i++)
            good = bind_from_sdb(to, from, i) == SQLITE_OK;
        if (!good || sqlite3_step(to) != SQLITE_DONE) done = sqlitefile_fail(c);
        (void)sqlite3_reset(to);
        if (!done && !counts_row(c)) done = tool_fail(c->tool, "interrupted");
    }
    if (!done && status != SDB_END) done = tool_fail_status(c->tool, status);
    (void)sqlite3_finalize(to);
    sdb_stmt_free(from);
    return done;
}

static bool is_sound(const struct copy *c, const char *select)
{
    sqlite3_stmt *lite = NULL;
    sdb_stmt *stmt = NULL;
    bool sound = c->import ? sqlite3_prepare_v2(c->lite, select, -1, &lite, NULL) == SQLITE_OK
                           : sdb_stmt_prepare_sqlite(c->sql, select, SDB_SQL_WHOLE, &stmt,
                                                     NULL) == SDB_OK;

    (void)sqlite3_finalize(lite);
    sdb_stmt_free(stmt);
    return sound;
}

static bool has_column(const struct copy *c, const char *name)
{
    size_t i = 0;

    while (i < c->column_count && strcasecmp(c->columns[i], name) != 0) i++;
    return i < c->column_count;
}

/* Has the numbers of rows copied as well, if the table has some, by a name that no column has. */
static bool add_numbers(struct copy *c, const char *table)
{
    static const char *const names[] = {"rowid", "_rowid_", "oid"};
    struct bytebuf select = {0};
    unsigned i = 0;
    bool good;

    while (i < 3 && has_column(c, names[i])) i++;
    if (i == 3) return true;
    bytebuf_add_text(&select, "SELECT ");
    bytebuf_add_text(&select, names[i]);
    bytebuf_add_text(&select, " FROM ");
    bytebuf_add_quoted_text(&select, table, '"');
    good = !select.failed && (!is_sound(c, bytebuf_text(&select)) || take_column(c, &names[i]));
    bytebuf_done(&select);
    return good;
}

static int copy_rows(struct copy *c, const char *table, bool keeps_rowids)
{
    struct bytebuf select = {0}, insert = {0}, columns = {0};
    int done;

    forget_columns(c);
    bytebuf_add_text(&columns, "SELECT name FROM pragma_table_xinfo(");
    bytebuf_add_quoted_text(&columns, table, '\'');
    bytebuf_add_text(&columns, ") WHERE hidden = 0");
    done = read_texts(c, bytebuf_text(&columns), 1, take_column);
    if (!done && keeps_rowids && !add_numbers(c, table)) done = tool_fail(c->tool, "out of memory");
    write_copying(c, table, &select, &insert);
    if (!done && (select.failed || insert.failed))
        done = tool_fail(c->tool, "out of memory");
    if (!done)
        done = (c->import ? copy_in : copy_out)(c, bytebuf_text(&select), bytebuf_text(&insert));
    bytebuf_done(&select);
    bytebuf_done(&insert);
    bytebuf_done(&columns);
    return done;
}

static int copy_table_rows(struct copy *c, const struct object *table)
{
    const bool is_checked = c->import && plaintable_has_checked_column(table->sql);
    int done = is_checked ? run(c, "PRAGMA ignore_check_constraints = ON") : STATUS_DONE;

    if (!done) done = copy_rows(c, table->name, true);
    return !done && is_checked ? run(c, "PRAGMA ignore_check_constraints = OFF") : done;
}

int sqlitefile_copy_query(struct copy *c, const char *select, const char *insert)
{
    return (c->import ? copy_in : copy_out)(c, select, insert);
}

int sqlitefile_copy_result(struct copy *c, const char *name)
{
    struct bytebuf select = {0};
    int done;

    forget_columns(c);
    plaintable_write_definition_query(&select, name);
    done = select.failed ? tool_fail(c->tool, "out of memory")
                         : read_sdb(c, bytebuf_text(&select), 1, take_column);
    bytebuf_done(&select);
    if (!done) done = run(c, c->columns[0]);
    return done ? done : copy_rows(c, name, false);
}

/* ---- all of it ---------------------------------------------------------------------------- */

int sqlitefile_skip(const struct copy *c, struct object *o, const char *reason)
{
    const char *kind = vtab_is_definition(o->sql) ? "virtual table" : o->type;

    assert(c->import);
    if (!c->keeps_going)
        return tool_fail(c->tool, "cannot import %s %s: %s; --keep-going imports the rest", kind,
                         o->name, reason);
    tool_note("sdb: skipped %s %s: %s", kind, o->name, reason);
    o->is_skipped = true;
    return STATUS_DONE;
}

/* The table or view without which the target cannot hold an index, view or trigger, or NULL. */
static const char *find_lacking(const struct copy *c, const struct object *o)
{
    const bool is_index = strcmp(o->type, "index") == 0;

    for (const struct object *other = c->objects; other < c->objects + c->count; other++) {
        const bool is_on_it = other != o && strcasecmp(o->table, other->name) == 0;

        if (other->is_skipped && !is_index && tool_has_word(o->sql, other->name))
            return other->name;
        if (other->is_not_stored && is_on_it) return other->name;
    }
    return NULL;
}

/* Numbers that programs keep in a file: a PRAGMA on both sides. */
static int copy_number(struct copy *c, const char *name)
{
    char text[80];
    int done;

    forget_columns(c);
    (void)snprintf(text, sizeof text, "PRAGMA %s", name);
    done = read_texts(c, text, 1, take_column);
    if (done || !c->column_count || strcmp(c->columns[0], "0") == 0) return done;
    (void)snprintf(text, sizeof text, "PRAGMA %s = %.20s", name, c->columns[0]);
    return run(c, text);
}

static int define_plain(const struct copy *c, const struct object *table)
{
    struct bytebuf text = {0};
    int done;

    plaintable_write(&text, table->sql);
    done = text.failed ? tool_fail(c->tool, "out of memory")
                       : run(c, bytebuf_text(&text));
    bytebuf_done(&text);
    return done;
}

/* The system's SQLite may lack a function or JSONB. Only a UNIQUE index affects results. */
static int export_index(const struct copy *c, const struct object *index)
{
    const int code = sqlite3_exec(c->lite, index->sql, NULL, NULL, NULL);

    if (code == SQLITE_OK) return STATUS_DONE;
    if (code != SQLITE_ERROR) return sqlitefile_fail(c);
    if (strstr(index->sql, "CREATE UNIQUE ") == index->sql)
        return tool_fail(c->tool, "SQLite %s cannot build the unique index %s: %s",
                         sqlite3_libversion(), index->name, sqlite3_errmsg(c->lite));
    tool_note("sdb: skipped index %s, which SQLite %s cannot build: %s", index->name,
              sqlite3_libversion(), sqlite3_errmsg(c->lite));
    return STATUS_DONE;
}

/* ---- other objects ------------------------------------------------------------------------ */

static int export_definition(const struct copy *c, const struct object *o)
{
    const int code = sqlite3_exec(c->lite, o->sql, NULL, NULL, NULL);

    if (code == SQLITE_NOMEM) return tool_fail(c->tool, "out of memory");
    if (code != SQLITE_ERROR) return code == SQLITE_OK ? STATUS_DONE : sqlitefile_fail(c);
    return tool_fail(c->tool, "SQLite cannot create %s %s: %s; change or drop it in a copy of the "
                     "database, and export that", o->type, o->name, sqlite3_errmsg(c->lite));
}

static int skip_dependent(const struct copy *c, struct object *o, const char *lacking)
{
    char reason[300];

    (void)snprintf(reason, sizeof reason, "it depends on %.256s", lacking);
    return sqlitefile_skip(c, o, reason);
}

static int copy_object(struct copy *c, struct object *o)
{
    bool table = strcmp(o->type, "table") == 0;
    const char *lacking;
    sdb_status status;
    int done;

    if (o->is_not_stored || vtab_is_definition(o->sql)) return STATUS_DONE;
    if (vtab_is_method_index(o->sql)) {
        tool_note("sdb: skipped index %s: SQLite has no CREATE INDEX ... USING", o->name);
        return STATUS_DONE;
    }
    if (plaintable_is_materialized(o->sql)) {
        c->tables++;
        return sqlitefile_copy_result(c, o->name);
    }
    lacking = table ? NULL : find_lacking(c, o);
    if (lacking) return skip_dependent(c, o, lacking);
    if (!c->import && plaintable_is_standard(o->sql))
        return tool_fail(c->tool, PLAINTABLE_STANDARD_MESSAGE, o->name);
    status = c->import ? SDB_OK : plaintable_check_answers(c->sql, o->sql);
    if (status != SDB_OK) return tool_fail_status(c->tool, status);
    if (!c->import && strcmp(o->type, "index") == 0) return export_index(c, o);
    done = c->import ? run(c, o->sql) : table ? define_plain(c, o) : export_definition(c, o);
    if (done || !table) return done;
    c->tables++;
    return copy_table_rows(c, o);
}

/* What AUTOINCREMENT remembers; the table is there once a table has needed it. */
static int copy_sequences(struct copy *c)
{
    static const char names[] = "SELECT name FROM sqlite_schema WHERE name = 'sqlite_sequence'";
    int done;

    forget_columns(c);
    done = read_lite(c, names, 1, take_column);
    if (!done) done = read_sdb(c, names, 1, take_column);
    if (done || c->column_count < 2) return done;
    done = run(c, "DELETE FROM sqlite_sequence");
    return done ? done : copy_rows(c, "sqlite_sequence", true);
}

static int copy_all(struct copy *c)
{
    int done = read_texts(c, SCHEMA, 4, take_object);

    if (!done) done = run(c, "PRAGMA foreign_keys = 0; BEGIN");
    for (size_t i = 0; i < c->count && !done; i++)
        if (vtab_is_definition(c->objects[i].sql))
            done = sqlitefile_copy_virtual(c, &c->objects[i]);
    for (size_t i = 0; i < c->count && !done; i++) done = copy_object(c, &c->objects[i]);
    for (size_t i = 0; i < c->count && !done; i++)
        if (c->objects[i].is_deferred) done = sqlitefile_copy_virtual(c, &c->objects[i]);
    if (!done && c->last.failed) done = tool_fail(c->tool, "out of memory");
    if (!done) done = run(c, bytebuf_text(&c->last));
    if (!done) done = copy_sequences(c);
    if (!done) done = copy_number(c, "user_version");
    if (!done) done = copy_number(c, "application_id");
    if (!done) progress_last(&c->progress, "committing");
    return done ? done : run(c, "COMMIT");
}

static void report(const struct copy *c, double seconds, bool json)
{
    if (json)
        (void)printf("{\"tables\":%llu,\"rows\":%llu,\"seconds\":%.6f}\n",
                     (unsigned long long)c->tables, (unsigned long long)c->rows, seconds);
    else
        (void)printf("%s %s row%s of %s table%s %s %s: %s\n", c->import ? "imported" : "exported",
                     tool_number(c->rows), c->rows == 1 ? "" : "s", tool_number(c->tables),
                     c->tables == 1 ? "" : "s", c->import ? "from" : "to", c->path,
                     tool_duration(seconds));
}

static int copy_file(struct copy *c, sdb_db *db, bool json)
{
    sdb_status status = sdb_sql_open(db, NULL, &c->sql);
    double seconds;
    int done;

    if (status == SDB_OK) status = regexp_define(NULL, c->sql);
    /* An export reads all tables in one snapshot. */
    if (status == SDB_OK && !c->import) status = sdb_sql_exec(c->sql, "BEGIN", NULL, NULL);
    progress_begin(&c->progress, c->import ? "importing" : "exporting", PROGRESS_ROWS);
    done = status == SDB_OK ? copy_all(c) : tool_fail_status(c->tool, status);
    seconds = progress_end(&c->progress);
    sdb_sql_close(c->sql);
    forget_columns(c);
    free(c->columns);
    bytebuf_done(&c->last);
    for (size_t i = 0; i < c->count; i++) {
        free(c->objects[i].type);
        free(c->objects[i].name);
        free(c->objects[i].sql);
        free(c->objects[i].table);
    }
    free(c->objects);
    if (!done) report(c, seconds, json);
    return done;
}

/* Through LD_LIBRARY_PATH, libsqlite3 may be sdb's own, which would write sdb's format. */
static int require_real_sqlite(const struct tool *tool)
{
    if (strcmp(sqlite3_sourceid(), SDB_SQL_SOURCE) != 0) return STATUS_DONE;
    return tool_fail(tool, "libsqlite3.so.0 is sdb's drop-in library here; remove it from "
                     "LD_LIBRARY_PATH, or use 'sdb convert' or '.dump --sqlite'");
}

int sqlitefile_import(struct tool *tool, sdb_db **db, const char *source, bool keeps_going,
                      bool json)
{
    struct copy c = {.tool = tool, .path = source, .import = true, .keeps_going = keeps_going};
    int done = require_real_sqlite(tool);

    if (done) return done;
    if (sqlite3_open_v2(source, &c.lite, SQLITE_OPEN_READONLY, NULL) != SQLITE_OK ||
        sqlite3_exec(c.lite, "BEGIN; SELECT 1 FROM sqlite_schema", NULL, NULL, NULL) != SQLITE_OK)
        done = sqlitefile_fail(&c);
    if (!done && !*db) done = tool_open(tool, tool->path, TOOL_MAKE, db);
    if (!done) done = copy_file(&c, *db, json);
    (void)sqlite3_close(c.lite);
    return done;
}

/* SQLite would take what an earlier file has left there for changes of the new one. */
static int fail_beside(const struct tool *tool, const char *target)
{
    static const char *const ends[] = {"-wal", "-journal"};
    struct stat facts;
    char path[4096];

    for (unsigned i = 0; i < 2; i++) {
        if (snprintf(path, sizeof path, "%s%s", target, ends[i]) >= (int)sizeof path)
            return tool_fail(tool, "file name too long: %.40s...", target);
        if (stat(path, &facts) == 0 && facts.st_size)
            return tool_fail(tool,
                             "%s exists, so %s is in use or was not closed; open and close it with "
                             "sqlite3, or remove both files", path, target);
    }
    return STATUS_DONE;
}

int sqlitefile_export(struct tool *tool, sdb_db *db, const char *target, bool force, bool json)
{
    struct copy c = {.tool = tool, .path = target};
    char *part;
    int done = STATUS_DONE, fd;

    if (strcmp(target, "-") == 0)
        return tool_misuse(tool,
                           "cannot write an SQLite file to standard output; give a file name");
    if (require_real_sqlite(tool) || fail_beside(tool, target)) return STATUS_FAILED;
    fd = tool_begin_file(tool, target, force, &part);
    if (fd < 0) return STATUS_FAILED;
    if (sqlite3_open_v2(part, &c.lite, SQLITE_OPEN_READWRITE, NULL) != SQLITE_OK)
        done = sqlitefile_fail(&c);
    /* A failed export is removed, so it needs no journal, which a full disk would leave behind. */
    if (!done) done = run(&c, "PRAGMA journal_mode = OFF");
    if (!done) done = copy_file(&c, db, json);
    if (sqlite3_close(c.lite) != SQLITE_OK && !done)
        done = tool_fail(tool, "cannot close \"%s\"", target);
    (void)close(fd); /* now, for SQLite would lose its locks */
    return tool_end_file(tool, part, target, force, done);
}

#else

static int fail_without(const struct tool *tool, const char *instead)
{
    return tool_fail(tool, "this sdb was built without libsqlite3; instead, run: %s", instead);
}

int sqlitefile_import(struct tool *tool, sdb_db **db, const char *source, bool keeps_going,
                      bool json)
{
    (void)db, (void)source, (void)keeps_going, (void)json;
    return fail_without(tool, "sdb convert FILE.sqlite");
}

int sqlitefile_export(struct tool *tool, sdb_db *db, const char *target, bool force, bool json)
{
    (void)db, (void)target, (void)force, (void)json;
    return fail_without(tool, "sdb FILE.sdb .dump --sqlite | sqlite3 FILE.sqlite");
}
#endif
