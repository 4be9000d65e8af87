/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_shim.c: the calls of libsdb-sqlite3, in any order that SQLite bears.
 *
 * Idea: three connections, of which two share a database in memory, and a few statements, a blob
 *   and a backup that outlive what happens around them: schemas change, transactions end, functions
 *   are replaced, connections are closed. Any call may fail. In the end all that was handed over
 *   has been given back once, and the shared database can be written and is sound.
 * The input: three bytes a call: which (`calls`), on which connection and statement, and a number.
 * Not here: handles that were freed; threads; any text as SQL (fuzz_sql.c).
 */
#include <stdbool.h>
#include <stdlib.h>
#include <sdb/access.h>

#include "sql-lite-frontend/sqlite3/abi.h"
#include "tests/fuzz/nibble.h"

enum { CONNECTIONS = 3, STATEMENTS = 4, CALLS_MOST = 100, APART = CONNECTIONS - 1 };

#define COUNT(list) (sizeof(list) / sizeof *(list))

static const char tables[] =
    "CREATE TABLE t(a INTEGER PRIMARY KEY, b UNIQUE, c TEXT); CREATE TABLE n(i);"
    "INSERT INTO t VALUES(1, x'00010203', 'one'), (2, 2.5, 'two'), (3, NULL, 'three');"
    "INSERT INTO n SELECT p.c || t.a FROM t, t p, t q, t r, t s LIMIT 200"; /* many batches */

static const char *const texts[] = {
    "SELECT * FROM t", "SELECT i, ?1 FROM n", "SELECT ?1, :name, c FROM t WHERE b > ?3 OR a = 1",
    "SELECT f(c) FROM t", "SELECT g(c) FROM t GROUP BY a", "SELECT g(c) OVER (ORDER BY a) FROM t",
    "SELECT c FROM t ORDER BY c COLLATE own", "SELECT * FROM v", "SELECT * FROM x.e",
    "SELECT * FROM sqlite_schema", "INSERT INTO t(b, c) VALUES(?, ?) RETURNING *",
    "INSERT OR ROLLBACK INTO t(a) VALUES(7), (1)", "REPLACE INTO t(a, b) VALUES(1, f('b'))",
    "UPDATE t SET c = f(a)", "DELETE FROM t WHERE a = 1", "DELETE FROM n",
    "BEGIN", "BEGIN IMMEDIATE", "COMMIT", "ROLLBACK", "SAVEPOINT p", "RELEASE p", "ROLLBACK TO p",
    "CREATE INDEX i ON t(c)", "DROP INDEX i", "DROP TABLE t", "DROP TABLE n", tables,
    "ALTER TABLE t ADD COLUMN d DEFAULT 4", "ALTER TABLE t DROP COLUMN c",
    "CREATE VIEW v AS SELECT * FROM t, n", "CREATE TEMP TABLE t AS SELECT * FROM t",
    "CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO n VALUES(f(new.a)); END",
    "ATTACH ':memory:' AS x; CREATE TABLE x.e AS SELECT * FROM n", "DETACH x",
    "PRAGMA table_info(t)", "PRAGMA integrity_check", "EXPLAIN QUERY PLAN SELECT * FROM t",
    "ANALYZE", "VACUUM", " -- nothing", "SELECT FROM",
    "PRAGMA writable_schema = ON", "DELETE FROM sqlite_schema WHERE tbl_name = 't'",
    "UPDATE sqlite_schema SET sql = replace(f(sql), 'DEFAULT 4', 'DEFAULT 5 NOT NULL')"};

static struct world {
    sqlite3 *dbs[CONNECTIONS];
    sqlite3_stmt *stmts[STATEMENTS];
    sqlite3_value *value; /* a copy of the column that was read last */
    sqlite3_blob *blob;
    sqlite3_backup *backup;
    sqlite3 *target; /* of the backup: nobody else may use it meanwhile */
    int lent;        /* what the library has to give back */
    int nested;      /* statements that functions have run */
    bool is_nested, has_image;
} world;

struct call {
    sqlite3 **db;
    sqlite3_stmt **stmt; /* which may be NULL, and of another connection */
    int number;
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *text_of(int number)
{
    return texts[(size_t)number % COUNT(texts)];
}

/* Reads bytes (-1: up to a NUL), for a sanitizer to see. */
static void touch(const void *data, int size)
{
    const volatile char *at = data;

    for (int i = 0; at && i != size && (at[i] || size > 0); i++) continue;
}

/* ---- what the library calls --------------------------------------------------------------- */

static void *lend(int number)
{
    int *memory = malloc(sizeof *memory);

    if (!memory) abort();
    *memory = number;
    world.lent++;
    return memory;
}

static void take_back(void *memory)
{
    world.lent--;
    free(memory);
}

/* Gives its argument; or fails; or first runs a statement of its own. */
static void scalar(sqlite3_context *context, int count, sqlite3_value **args)
{
    int way = *(int *)sqlite3_user_data(context);

    if (way >= 128 && !world.is_nested && world.nested++ < CALLS_MOST) {
        world.is_nested = true;
        (void)sqlite3_exec(sqlite3_context_db_handle(context), text_of(way - 128), NULL, NULL,
                           NULL);
        world.is_nested = false;
    }
    touch(sqlite3_value_text(args[count - 1]), -1);
    sqlite3_result_value(context, args[0]);
    if (way == 1) sqlite3_result_error(context, "no", -1);
    if (way == 2) sqlite3_result_blob(context, lend(0), sizeof(int), take_back);
    if (way == 4) sqlite3_result_zeroblob(context, sqlite3_value_numeric_type(args[0]) * 10);
    if (way == 5) sqlite3_result_text16(context, sqlite3_value_text16(args[0]), -1, SQLITE_STATIC);
    if (way == 6 && world.value) sqlite3_result_value(context, world.value);
    if (way == 7) sqlite3_result_text64(context, lend(0), UINT64_MAX, take_back, SQLITE_UTF16);
    if (way == 8)
        sqlite3_result_text16le(context, sqlite3_value_text16be(args[0]), -1, SQLITE_STATIC);
    if (way == 9) sqlite3_result_error16(context, sqlite3_value_text16le(args[0]), -1);
    if (way == 10) sqlite3_set_last_insert_rowid(sqlite3_context_db_handle(context), way);
}

static void gather(sqlite3_context *context, int count, sqlite3_value **args)
{
    int **sum = sqlite3_aggregate_context(context, sizeof *sum);

    if (sum && !*sum) *sum = lend(0);
    if (sum) **sum += sqlite3_value_bytes(args[count - 1]);
    if (*(int *)sqlite3_user_data(context) == 1) sqlite3_result_error_toobig(context);
}

static void so_far(sqlite3_context *context)
{
    sqlite3_result_text(context, "some", -1, SQLITE_STATIC);
}

static void finish(sqlite3_context *context)
{
    int **sum = sqlite3_aggregate_context(context, 0);

    if (sum && *sum) sqlite3_result_blob(context, *sum, sizeof **sum, take_back);
}

static int compare(void *context, int a_size, const void *a, int b_size, const void *b)
{
    touch(context, sizeof(int));
    return a_size != b_size ? a_size - b_size : a_size ? memcmp(b, a, (size_t)a_size) : 0;
}

static int refuse(void *context)
{
    return context != NULL;
}

static void updated(void *context, int how, const char *schema, const char *table,
                    sqlite3_int64 row)
{
    (void)context, (void)how, (void)row;
    touch(schema, -1);
    touch(table, -1);
}

static void logged(void *context, int code, const char *message)
{
    (void)context, (void)code;
    touch(message, -1);
}

static void needed(void *context, sqlite3 *db, int encoding, const void *name)
{
    (void)sqlite3_create_collation16(db, name, encoding + 2, context, compare);
}

/* The first thing that a new connection does. */
static int start(sqlite3 *db, char **error, const void *routines)
{
    (void)error, (void)routines;
    return sqlite3_collation_needed16(db, &world, needed);
}

static void traced(void *context, const char *text)
{
    (void)context;
    touch(text, -1);
}

/* With a context: columns are read as NULL. */
static int authorize(void *context, int action, const char *what, const char *detail,
                     const char *schema, const char *within)
{
    const char *const all[] = {what, detail, schema, within};

    for (size_t i = 0; i < COUNT(all); i++) touch(all[i], -1);
    return context && action == SDB_READ ? SDB_IGNORE : SDB_ALLOW;
}

static int see_row(void *context, int count, char **values, char **names)
{
    for (int i = 0; i < count; i++) {
        touch(values[i], -1);
        touch(names[i], -1);
    }
    return refuse(context);
}

/* ---- calls -------------------------------------------------------------------------------- */

static void get_table(struct call c)
{
    char **cells, *error;
    int rows, columns;

    (void)sqlite3_get_table(*c.db, text_of(c.number), &cells, &rows, &columns, &error);
    for (int i = 0; i < (rows + 1) * columns; i++) touch(cells[i], -1);
    sqlite3_free_table(cells);
    sqlite3_free(error);
}

static void call_exec(struct call c)
{
    char *error;

    if (c.number / 50 == 3) {
        get_table(c);
        return;
    }
    (void)sqlite3_exec(*c.db, text_of(c.number), see_row, c.number > 200 ? &world : NULL, &error);
    sqlite3_free(error);
}

static void call_finalize(struct call c)
{
    (void)sqlite3_finalize(*c.stmt);
    *c.stmt = NULL;
}

static void call_prepare(struct call c)
{
    call_finalize(c);
    (void)sqlite3_prepare_v2(*c.db, text_of(c.number), -1, c.stmt, NULL);
}

static void call_step(struct call c)
{
    while (sqlite3_step(*c.stmt) == SQLITE_ROW && c.number--) continue;
}

static void call_reset(struct call c)
{
    (void)(c.number % 2 && *c.stmt ? sqlite3_clear_bindings : sqlite3_reset)(*c.stmt);
}

static void call_bind(struct call c)
{
    static const uint16_t wide[] = {'a', 0xd83d, 0xde00, 0xd800, 0};
    int at = c.number % 5, size = c.number / 35 - 1;

    switch (c.number / 5 % 7) {
    case 0: (void)sqlite3_bind_int(*c.stmt, at, size); break;
    case 1: (void)sqlite3_bind_double(*c.stmt, at, size * 1e300); break;
    case 2: (void)sqlite3_bind_text(*c.stmt, at, "a'\xf0\x9f\x98\x80", size, SQLITE_STATIC); break;
    case 3: (void)sqlite3_bind_text16(*c.stmt, at, wide, size, SQLITE_TRANSIENT); break;
    case 4: (void)sqlite3_bind_blob(*c.stmt, at, lend(size), sizeof(int), take_back); break;
    case 5: (void)sqlite3_bind_zeroblob(*c.stmt, at, size * 100); break;
    default: (void)sqlite3_bind_null(*c.stmt, at);
    }
    if (c.number >= 245 && world.value) (void)sqlite3_bind_value(*c.stmt, at, world.value);
}

static void call_column(struct call c)
{
    static const char *(*const names[])(sqlite3_stmt *, int) = {
        sqlite3_column_name,       sqlite3_column_decltype,    sqlite3_column_database_name,
        sqlite3_column_table_name, sqlite3_column_origin_name, sqlite3_bind_parameter_name};
    sqlite3_stmt *s = *c.stmt;
    int at = c.number % 6 - 1, size = sqlite3_column_bytes(s, at);

    if (sqlite3_column_type(s, at) != SQLITE_NULL && at >= sqlite3_data_count(s)) abort();
    (void)sqlite3_column_int(s, at);
    (void)sqlite3_column_double(s, at);
    touch(sqlite3_column_blob(s, at), size);
    touch(sqlite3_column_text(s, at), size + 1);
    size = sqlite3_column_bytes16(s, at);
    touch(sqlite3_column_text16(s, at), size + 2);
    touch(sqlite3_column_name16(s, at), 2);
    for (size_t i = 0; i < COUNT(names); i++) touch(names[i](s, at), -1);
    sqlite3_value_free(world.value);
    world.value = sqlite3_value_dup(sqlite3_column_value(s, at));
    if (sqlite3_value_type(world.value) != sqlite3_column_type(s, at)) abort();
    (void)sqlite3_value_numeric_type(world.value);
    touch(sqlite3_value_text(world.value), sqlite3_value_bytes(world.value) + 1);
}

/* The names of all its databases, as far as the connection's limit lets a text have them. */
static void list_databases(struct call c)
{
    sqlite3_str *str = sqlite3_str_new(*c.db);
    const char *name, *key;

    for (int i = 0; (name = sqlite3_db_name(*c.db, i)); i++) {
        const char *file = sqlite3_db_filename(*c.db, name);

        sqlite3_str_appendf(str, "%*Q", c.number - 128, name);
        for (int k = 0; (key = sqlite3_uri_key(file, k)); k++) {
            sqlite3_str_appendall(str, sqlite3_uri_parameter(file, key));
            sqlite3_str_appendchar(str, (int)sqlite3_uri_int64(file, key, c.number), ' ');
            if (!sqlite3_uri_boolean(file, key, c.number % 3)) sqlite3_str_reset(str);
        }
    }
    touch(sqlite3_str_value(str), sqlite3_str_length(str) + 1);
    sqlite3_free(sqlite3_str_finish(str));
}

static void call_ask(struct call c)
{
    const char *type = NULL, *collation = NULL;

    for (sqlite3_stmt *s = NULL; (s = sqlite3_next_stmt(*c.db, s));) {
        sqlite3_free(sqlite3_expanded_sql(s));
        (void)sqlite3_stmt_readonly(s);
        if (!sqlite3_incomplete(sqlite3_sql(s)) && !sqlite3_complete(sqlite3_sql(s))) abort();
        if (c.number % 16 == 15) (void)sqlite3_stmt_explain(s, c.number % 3);
        (void)sqlite3_bind_parameter_index(s, ":name");
    }
    touch(sqlite3_errmsg16(*c.db), 2);
    touch(sqlite3_db_filename(*c.db, c.number % 2 ? "x" : "main"), -1);
    list_databases(c);
    (void)sqlite3_txn_state(*c.db, NULL);
    (void)sqlite3_table_column_metadata(*c.db, NULL, "t", c.number % 2 ? NULL : "c", &type,
                                        &collation, NULL, NULL, NULL);
    touch(type, -1);
    touch(collation, -1);
    if (c.number > 200) (void)sqlite3_wal_checkpoint(*c.db, c.number % 2 ? "x" : NULL);
}

/* Number 3 takes them away. */
static void call_define(struct call c)
{
    void *context = lend(0);

    (void)sqlite3_create_function_v2(*c.db, "f", 1, SQLITE_UTF8, lend(c.number),
                                     c.number == 3 ? NULL : scalar, NULL, NULL, take_back);
    (void)sqlite3_create_window_function(*c.db, "g", 1, SQLITE_UTF8, lend(c.number), gather, finish,
                                         so_far, gather, take_back);
    if (sqlite3_create_collation_v2(*c.db, "own", SQLITE_UTF8 + c.number / 32, context, compare,
                                    take_back))
        take_back(context);
    if (c.number == 3) (void)sqlite3_create_collation(*c.db, "own", SQLITE_UTF8, NULL, NULL);
}

static void call_watch(struct call c)
{
    void *context = c.number & 8 ? &world : NULL;

    switch (c.number % 8) {
    case 0: (void)sqlite3_commit_hook(*c.db, refuse, context); break;
    case 1: sqlite3_progress_handler(*c.db, 1, refuse, context); break;
    case 2: (void)sqlite3_update_hook(*c.db, context ? NULL : updated, NULL); break;
    case 3: (void)sqlite3_trace(*c.db, context ? NULL : traced, NULL); break;
    case 4: (void)sqlite3_set_authorizer(*c.db, authorize, context); break;
    case 5: (void)sqlite3_limit(*c.db, c.number / 16 - 1, context ? 20 : 1000); break;
    case 6: (void)sqlite3_extended_result_codes(*c.db, !context); break;
    default: sqlite3_interrupt(*c.db);
    }
}

static void call_blob(struct call c)
{
    int at = c.number / 4 % 8 - 1, size = c.number / 32 - 1;
    char part[8] = "written";

    switch (c.number % 4) {
    case 0:
        (void)sqlite3_blob_close(world.blob);
        (void)sqlite3_blob_open(*c.db, "main", "t", size > 2 ? "b" : "c", at, size, &world.blob);
        break;
    case 1: (void)sqlite3_blob_read(world.blob, part, size, at); break;
    case 2: (void)sqlite3_blob_write(world.blob, part, size, at); break;
    default: (void)sqlite3_blob_reopen(world.blob, at);
    }
}

static void end_backup(void)
{
    (void)sqlite3_backup_finish(world.backup);
    world.backup = NULL;
    world.target = NULL;
}

static void call_backup(struct call c)
{
    sqlite3 *to = world.dbs[c.number % CONNECTIONS];

    if (world.backup) {
        if (sqlite3_backup_step(world.backup, c.number % 3 - 1) != SQLITE_OK) end_backup();
    } else if (to) {
        world.backup = sqlite3_backup_init(to, "main", *c.db, c.number > 200 ? "x" : "main");
        if (world.backup) world.target = to;
    }
}

/* Seldom, for it goes through files. */
static void call_image(struct call c)
{
    sqlite3_int64 size;
    unsigned char *image;

    if (world.has_image || c.number / 2 != 50) return;
    world.has_image = true;
    image = sqlite3_serialize(*c.db, "main", &size, 0);
    if (image)
        (void)sqlite3_deserialize(*c.db, "main", image, size >> c.number % 2, size,
                                  SQLITE_DESERIALIZE_FREEONCLOSE);
}

static void call_close(struct call c)
{
    if ((c.number % 2 ? sqlite3_close_v2 : sqlite3_close)(*c.db) == SQLITE_OK) *c.db = NULL;
}

static void (*const calls[])(struct call) = {
    call_exec, call_prepare, call_step,  call_column, call_bind,   call_reset, call_finalize,
    call_ask,  call_define,  call_watch, call_blob,   call_backup, call_image, call_close};

/* ---- the run ------------------------------------------------------------------------------ */

static sqlite3 *connect_to(bool shared, const char *text)
{
    sqlite3 *db;

    if (sqlite3_open_v2(shared ? "file:fuzz?mode=memory&cache=shared" : ":memory:", &db,
                        SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_URI, NULL) ||
        sqlite3_exec(db, text, NULL, NULL, NULL))
        abort();
    call_define((struct call){.db = &db});
    return db;
}

static int is_unsound(void *context, int count, char **values, char **names)
{
    (void)context, (void)count, (void)names;
    return strcmp(values[0], "ok");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input in = {data, size};
    sqlite3 *witness;

    world = (struct world){0};
    (void)sqlite3_config(SQLITE_CONFIG_LOG, logged, NULL);
    (void)sqlite3_auto_extension((void (*)(void))start);
    witness = connect_to(true, tables);
    for (int i = 0; i < CALLS_MOST && in.size; i++) {
        unsigned which = nibble(&in, COUNT(calls)), on = nibble(&in, CONNECTIONS * STATEMENTS);
        struct call c = {&world.dbs[on / STATEMENTS], &world.stmts[on % STATEMENTS],
                         (int)nibble(&in, 256)};

        if (!*c.db) *c.db = connect_to(on / STATEMENTS != APART, "");
        if (*c.db == world.target || sqlite3_db_handle(*c.stmt) == world.target ||
            calls[which] == call_blob)
            end_backup();
        calls[which](c);
    }
    end_backup();
    for (int i = 0; i < CONNECTIONS; i++) (void)sqlite3_close_v2(world.dbs[i]);
    for (int i = 0; i < STATEMENTS; i++) (void)sqlite3_finalize(world.stmts[i]);
    (void)sqlite3_blob_close(world.blob);
    sqlite3_value_free(world.value);
    if (sqlite3_exec(witness, "CREATE TABLE z(a); PRAGMA integrity_check", is_unsound, NULL, NULL))
        abort();
    if (sqlite3_close(witness) != SQLITE_OK || world.lent) abort();
    return 0;
}
