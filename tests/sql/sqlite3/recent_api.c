/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recent_api.c: prints what the C interfaces do that SQLite has added after 3.40. It runs on SQLite
 * too, whose output is recent_api.txt.
 */
#include "tests/sql/sqlite3/recent_api.h"

#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/abi_vtab.h"

enum { CONFIG_TRUSTED_SCHEMA = 1017, CONFIG_ATTACH_CREATE = 1020, CONFIG_ATTACH_WRITE,
       CONFIG_COMMENTS };

void show_number(const char *what, long long number)
{
    (void)printf("%s = %lld\n", what, number);
}

void run_script(sqlite3 *db, const char *script)
{
    if (sqlite3_exec(db, script, NULL, NULL, NULL) == SQLITE_OK) return;
    (void)fprintf(stderr, "%s: %s\n", script, sqlite3_errmsg(db));
    exit(1);
}

sqlite3 *open_with(const char *script)
{
    sqlite3 *db;

    if (sqlite3_open(":memory:", &db) != SQLITE_OK) exit(1);
    run_script(db, script);
    return db;
}

static int print_row(void *context, int count, char **values, char **names)
{
    (void)context;
    (void)names;
    for (int i = 0; i < count; i++)
        (void)printf("%s%s", i ? "|" : " [", values[i] ? values[i] : "NULL");
    (void)printf("]");
    return 0;
}

void show_rows(sqlite3 *db, const char *script)
{
    (void)printf("%s:", script);
    (void)printf(" -> %d\n", sqlite3_exec(db, script, print_row, NULL, NULL));
}

/* ---- connections -------------------------------------------------------------------------- */

static void print_freed(void *text)
{
    (void)printf("freed %s\n", (const char *)text);
}

static void show_client_data(void)
{
    static char first[] = "first", second[] = "second", other[] = "other";
    sqlite3 *db = open_with("");

    SHOW(sqlite3_set_clientdata(db, "a", first, print_freed));
    SHOW(sqlite3_set_clientdata(db, "A", other, print_freed));
    SHOW(sqlite3_set_clientdata(db, "a", second, print_freed));
    SHOW(sqlite3_get_clientdata(db, "a") == second && sqlite3_get_clientdata(db, "A") == other);
    SHOW(sqlite3_set_clientdata(db, "A", NULL, print_freed));
    SHOW(sqlite3_get_clientdata(db, "A") == NULL);
    SHOW(sqlite3_close(db));
}

static void show_connection_state(void)
{
    sqlite3 *db = open_with("");
    char *long_text = sqlite3_mprintf("%.3000c", 'x');
    sqlite3_int64 now, most;
    int frames, written;

    SHOW(sqlite3_is_interrupted(db));
    sqlite3_interrupt(db);
    SHOW(sqlite3_is_interrupted(db));
    show_rows(db, "SELECT 1");
    SHOW(sqlite3_is_interrupted(db));
    SHOW(sqlite3_set_errmsg(db, SQLITE_CONSTRAINT_CHECK, "mine"));
    SHOW(sqlite3_set_errmsg(db, SQLITE_CONSTRAINT_CHECK, NULL));
    (void)printf("%d %d %s\n", sqlite3_errcode(db), sqlite3_extended_errcode(db),
                 sqlite3_errmsg(db));
    SHOW(sqlite3_set_errmsg(db, SQLITE_ERROR, long_text));
    SHOW(strlen(sqlite3_errmsg(db)));
    SHOW(sqlite3_set_errmsg(NULL, SQLITE_ERROR, "x"));
    SHOW(sqlite3_setlk_timeout(db, -1, 1));
    SHOW(sqlite3_setlk_timeout(db, -2, 0));
    SHOW(sqlite3_db_status64(db, 13, &now, &most, 1));
    SHOW(now + most);
    SHOW(sqlite3_db_status64(db, 14, &now, &most, 0));
    SHOW(sqlite3_wal_checkpoint_v2(db, "main", SQLITE_CHECKPOINT_NOOP, &frames, &written));
    SHOW(sqlite3_wal_checkpoint_v2(db, "none", SQLITE_CHECKPOINT_NOOP, &frames, &written));
    SHOW(sqlite3_wal_checkpoint_v2(db, "main", -2, &frames, &written));
    sqlite3_free(long_text);
    (void)sqlite3_close(db);
}

static void show_options(void)
{
    sqlite3 *db = open_with("CREATE VIEW v AS SELECT 1 /* kept */ + 1;"
                            "ATTACH 'old.db' AS old; CREATE TABLE old.t(a); DETACH old");

    for (int what = 1018; what <= CONFIG_COMMENTS; what++) {
        int state = -1;
        const int code = sqlite3_db_config(db, what, -1, &state);

        (void)printf("option %d: %d %d\n", what, code, state);
    }
    SHOW(sqlite3_db_config(db, CONFIG_ATTACH_CREATE, 0, NULL));
    show_rows(db, "ATTACH 'new.db' AS new");
    show_rows(db, "ATTACH 'old.db' AS old; INSERT INTO t VALUES(1); DETACH old");
    SHOW(sqlite3_db_config(db, CONFIG_ATTACH_WRITE, 0, NULL));
    show_rows(db, "ATTACH 'old.db' AS old; SELECT a FROM t; INSERT INTO t VALUES(2)");
    show_rows(db, "VACUUM INTO 'copy.db'");
    for (int on = 1; on >= 0; on--) {
        SHOW(sqlite3_db_config(db, CONFIG_COMMENTS, on, NULL));
        show_rows(db, "SELECT 1 -- why");
        show_rows(db, "SELECT /* why */ 1");
        show_rows(db, "SELECT '--', 4 / 2 - 1, * FROM v");
    }
    (void)sqlite3_close(db);
}

static void show_limits(void)
{
    enum { PARSER_DEPTH = 12, SCHEMA, TRIGGER_STEPS };
    sqlite3 *db = open_with("CREATE TABLE t(a); CREATE VIEW v AS SELECT 1");
    char *deep = sqlite3_mprintf("SELECT %.200c1%.200c", '(', ')');

    SHOW(sqlite3_limit(db, TRIGGER_STEPS, 2) >= 65000);
    show_rows(db, "CREATE TRIGGER a AFTER INSERT ON t BEGIN SELECT 1; SELECT 2; END");
    show_rows(db, "CREATE TRIGGER b AFTER INSERT ON t BEGIN SELECT 1; SELECT 2; SELECT 3; END");
    SHOW(sqlite3_limit(db, SCHEMA, 3) >= 10000000);
    SHOW(sqlite3_exec(db, "CREATE INDEX i ON t(a)", NULL, NULL, NULL) != SQLITE_OK);
    (void)printf("%.23s\n", sqlite3_errmsg(db));
    SHOW(sqlite3_exec(db, deep, NULL, NULL, NULL));
    SHOW(sqlite3_limit(db, PARSER_DEPTH, 100) > 200);
    SHOW(sqlite3_exec(db, deep, NULL, NULL, NULL));
    (void)printf("%.15s\n", sqlite3_errmsg(db));
    SHOW(sqlite3_limit(db, TRIGGER_STEPS + 1, -1));
    sqlite3_free(deep);
    (void)sqlite3_close(db);
}

/* ---- statements --------------------------------------------------------------------------- */

static void show_explain(void)
{
    sqlite3 *db = open_with("CREATE TABLE t(a)");
    sqlite3_stmt *stmt;

    (void)sqlite3_prepare_v2(db, " /**/ EXPLAIN INSERT INTO t VALUES(?)", -1, &stmt, NULL);
    SHOW(sqlite3_bind_int(stmt, 1, 7));
    SHOW(sqlite3_stmt_explain(stmt, 3));
    SHOW(sqlite3_stmt_explain(stmt, 0));
    SHOW(sqlite3_stmt_isexplain(stmt) + sqlite3_column_count(stmt));
    SHOW(sqlite3_step(stmt));
    SHOW(sqlite3_reset(stmt));
    SHOW(sqlite3_stmt_explain(stmt, 2));
    while (sqlite3_step(stmt) == SQLITE_ROW) continue;
    (void)printf("%d %s\n", sqlite3_stmt_isexplain(stmt), sqlite3_sql(stmt));
    (void)sqlite3_finalize(stmt);
    show_rows(db, "SELECT a FROM t");
    (void)sqlite3_prepare_v2(db, "SELECT a FROM t", -1, &stmt, NULL);
    SHOW(sqlite3_stmt_explain(stmt, 2));
    SHOW(sqlite3_step(stmt));
    (void)printf("%s: %s\n", sqlite3_column_name(stmt, 3), sqlite3_column_text(stmt, 3));
    SHOW(sqlite3_stmt_explain(stmt, 0));
    (void)sqlite3_finalize(stmt);
    (void)sqlite3_prepare_v2(db, "BEGIN", -1, &stmt, NULL);
    SHOW(sqlite3_stmt_explain(stmt, 1));
    while (sqlite3_step(stmt) == SQLITE_ROW) continue;
    SHOW(sqlite3_get_autocommit(db));
    (void)sqlite3_finalize(stmt);
    (void)sqlite3_prepare(db, "SELECT 1", -1, &stmt, NULL);
    SHOW(sqlite3_stmt_explain(stmt, 1));
    (void)sqlite3_finalize(stmt);
    (void)sqlite3_close(db);
}

static int logged;

static void count_log(void *context, int code, const char *message)
{
    (void)context;
    (void)code;
    (void)message;
    logged++;
}

/* Returns its first argument as a dynamic string, handed over as the second says. */
static void return_str(sqlite3_context *context, int count, sqlite3_value **args)
{
    sqlite3_str *str = sqlite3_str_new(sqlite3_context_db_handle(context));
    const int ownership = sqlite3_value_int(args[1]);

    (void)count;
    sqlite3_str_appendf(str, "%s%s", sqlite3_value_text(args[0]), sqlite3_value_text(args[0]));
    sqlite3_str_truncate(str, -1);
    sqlite3_str_truncate(str, 3);
    sqlite3_result_str(context, str, ownership);
    if (ownership == SQLITE_FINISH) return;
    (void)printf(" (%d left)", sqlite3_str_length(str));
    sqlite3_str_free(str);
}

static void show_prepared(sqlite3 *db, const char *text, unsigned flags)
{
    sqlite3_stmt *stmt;
    int code;

    logged = 0;
    code = sqlite3_prepare_v3(db, text, -1, flags, &stmt, NULL);
    (void)printf("%s with %#x: %d, logged %d\n", text, flags, code, logged);
    (void)sqlite3_finalize(stmt);
}

static void show_functions(void)
{
    enum { RESULT_SUBTYPE = 0x1000000, SELFORDER1 = 0x2000000, UTF8_ZT = 16 };
    static const char *const names[] = {"plain", "direct", "innocuous"};
    static const int flags[] = {RESULT_SUBTYPE | SELFORDER1, SQLITE_DIRECTONLY, SQLITE_INNOCUOUS};
    sqlite3 *db = open_with("");
    sqlite3_stmt *stmt;

    for (int i = 0; i < 3; i++)
        SHOW(sqlite3_create_function(db, names[i], 2, SQLITE_UTF8 | flags[i], NULL, return_str,
                                     NULL, NULL));
    show_rows(db, "SELECT plain('ab', 0), plain('a', 1), plain('abcd', 2), quote(plain('', 2))");
    for (int i = 0; i < 3; i++) show_prepared(db, "SELECT direct(1, 2)", 0);
    show_prepared(db, "SELECT direct(1, 2)", SQLITE_PREPARE_FROM_DDL);
    show_prepared(db, "SELECT * FROM dbstat", SQLITE_PREPARE_FROM_DDL | SQLITE_PREPARE_DONT_LOG);
    show_prepared(db, "SELECT plain(1, 2)", SQLITE_PREPARE_FROM_DDL);
    SHOW(sqlite3_db_config(db, CONFIG_TRUSTED_SCHEMA, 0, NULL));
    show_prepared(db, "SELECT plain(1, 2)", SQLITE_PREPARE_FROM_DDL);
    show_prepared(db, "SELECT plain(1, 2)", 0);
    show_prepared(db, "SELECT innocuous(1, 2)", SQLITE_PREPARE_FROM_DDL);
    (void)sqlite3_prepare_v2(db, "SELECT ?", -1, &stmt, NULL);
    SHOW(sqlite3_bind_text64(stmt, 1, "text", 4, SQLITE_STATIC, UTF8_ZT));
    SHOW(sqlite3_step(stmt));
    (void)puts((const char *)sqlite3_column_text(stmt, 0));
    (void)sqlite3_finalize(stmt);
    (void)sqlite3_limit(db, 0, 50);
    show_rows(db, "SELECT plain('A text that is too long when it is doubled', 2)");
    (void)sqlite3_close(db);
}

/* ---- text --------------------------------------------------------------------------------- */

static void show_text(void)
{
    static const char *const scripts[] = {
        "", " /**/ ", "--", "/*", ";", "; -- x", "SELECT ((", "SELECT )) [", "(; '", "(; (\"",
        "CREATE TRIGGER `", "CREATE TEMP TRIGGER ;", "EXPLAIN CREATE TRIGGER ; END", "SELECT '(';"};
    static const char *const formats[] = {"%#q", "%#Q", "%j", "%J", "%.3J", "%12J|", "%-#12Q|"};
    static const char *const texts[] = {NULL, "a'\\b", "'\\\n\x01\"\t\b"};
    char line[100];

    for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++)
        (void)printf("incomplete <%s> %llx\n", scripts[i], sqlite3_incomplete(scripts[i]));
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        for (size_t j = 0; j < sizeof texts / sizeof *texts; j++)
            (void)printf("%s <%s>\n", formats[i],
                         sqlite3_snprintf(sizeof line, line, formats[i], texts[j]));
}

/* ---- modules and extensions --------------------------------------------------------------- */

static int connect_checked(sqlite3 *db, void *context, int count, const char *const *args,
                           sqlite3_vtab **out, char **out_error)
{
    (void)context;
    (void)count;
    (void)args;
    (void)out_error;
    *out = calloc(1, sizeof **out);
    if (!*out) return SQLITE_NOMEM;
    if (sqlite3_vtab_config(db, SQLITE_VTAB_USES_ALL_SCHEMAS) != SQLITE_OK) return SQLITE_ERROR;
    return sqlite3_declare_vtab(db, "CREATE TABLE x(a)");
}

static int disconnect_checked(sqlite3_vtab *table)
{
    free(table);
    return SQLITE_OK;
}

static int check_table(sqlite3_vtab *table, const char *schema, const char *name, int is_quick,
                       char **out_problem)
{
    (void)table;
    if (strcmp(name, "sound") != 0)
        *out_problem = sqlite3_mprintf("%s.%s is damaged, quick %d", schema, name, is_quick);
    return SQLITE_OK;
}

static void show_integrity(void)
{
    struct sqlite3_module_v4 module = {
        {.xCreate = connect_checked, .xConnect = connect_checked, .xDisconnect = disconnect_checked,
         .xDestroy = disconnect_checked}, check_table};

    for (module.base.iVersion = 3; module.base.iVersion <= 4; module.base.iVersion++) {
        sqlite3 *db = open_with("");

        SHOW(sqlite3_create_module(db, "checked", &module.base, NULL));
        show_rows(db, "CREATE VIRTUAL TABLE sound USING checked; PRAGMA integrity_check");
        run_script(db, "CREATE VIRTUAL TABLE t USING checked");
        show_rows(db, "SELECT substr(integrity_check, -26) FROM pragma_integrity_check");
        show_rows(db, "SELECT substr(quick_check, -26) FROM pragma_quick_check");
        (void)sqlite3_close(db);
    }
}

typedef void (*routine)(void);

/* The two slots of carray are NULL in a SQLite without it. */
static int show_routines(sqlite3 *db, char **error, const routine *routines)
{
    enum { FIRST_RECENT = 266 };
    const routine wanted[] = {
        (routine)sqlite3_is_interrupted, (routine)sqlite3_stmt_explain,
        (routine)sqlite3_get_clientdata, (routine)sqlite3_set_clientdata,
        (routine)sqlite3_setlk_timeout, (routine)sqlite3_set_errmsg, (routine)sqlite3_db_status64,
        (routine)sqlite3_str_truncate, (routine)sqlite3_str_free, NULL, NULL,
        (routine)sqlite3_incomplete, (routine)sqlite3_result_str};

    (void)db;
    (void)error;
    for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++)
        if (wanted[i])
            (void)printf("slot %zu: %d\n", FIRST_RECENT + i,
                         routines[FIRST_RECENT + i] == wanted[i]);
    return SQLITE_OK;
}

static void show_fp_digits(void)
{
    enum { DBCONFIG_FP_DIGITS = 1023 };
    static const int requests[] = {0, 17, 3, 24};
    sqlite3 *db = open_with("");

    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        int digits = 0;

        SHOW(sqlite3_db_config(db, DBCONFIG_FP_DIGITS, requests[i], &digits));
        SHOW(digits);
        show_rows(db, "SELECT 0.1 + 0.2, (1.1 * 1.1) || '', 49.47, 1e16");
    }
    (void)sqlite3_close(db);
}

int main(void)
{
    int has_rowid = 1;

    SHOW(sqlite3_config(SQLITE_CONFIG_LOG, count_log, NULL));
    SHOW(sqlite3_config(30, &has_rowid));
    SHOW(has_rowid);
    SHOW(sqlite3_libversion_number());
    (void)puts(sqlite3_libversion());
    SHOW(sqlite3_auto_extension((routine)show_routines));
    SHOW(sqlite3_close(open_with("")));
    sqlite3_reset_auto_extension();
    show_client_data();
    show_connection_state();
    show_options();
    show_limits();
    show_explain();
    show_functions();
    show_text();
    show_integrity();
    show_sessions();
    show_fts5();
    show_fp_digits();
    return 0;
}
