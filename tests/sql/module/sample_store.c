/* SPDX-License-Identifier: Apache-2.0 */
/* sample_store.c: a writable virtual table that keeps its rows in a shadow table. */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sql/module/sample_modules.h"

enum { K, V, SECRET };
enum { OP_STARTS = SQLITE_INDEX_CONSTRAINT_FUNCTION + 2 };

struct store {
    sqlite3_vtab base;
    sqlite3 *db;
    struct probe *probe;
    char *schema, *name;
    sqlite3_stmt *remove; /* cached, as real modules do */
    bool is_keyed, leaves_gap;
};

struct store_cursor {
    sqlite3_vtab_cursor base;
    sqlite3_stmt *rows;
    bool has_row;
};

static void record(const struct store *store, const char *format, ...)
{
    char *events = store->probe->events;
    const size_t used = strlen(events);
    va_list list;

    va_start(list, format);
    (void)sqlite3_vsnprintf((int)(sizeof store->probe->events - used), events + used, format, list);
    va_end(list);
}

static int fault(struct store *store, const char *callback)
{
    if (!store->probe->fails || strcmp(store->probe->fails, callback) != 0) return SQLITE_OK;
    store->base.zErrMsg = sqlite3_mprintf("%s failed", callback);
    return SQLITE_IOERR_DELETE;
}

/* The format gets the schema, the name of the table, and `extra`. */
static int run(const struct store *store, const char *format, const char *extra)
{
    char *sql = sqlite3_mprintf(format, store->schema, store->name, extra);
    const int code = sql ? sqlite3_exec(store->db, sql, NULL, NULL, NULL) : SQLITE_NOMEM;

    sqlite3_free(sql);
    return code;
}

static int prepare(const struct store *store, sqlite3_stmt **out, const char *head,
                   const char *tail)
{
    char *sql = sqlite3_mprintf("%s \"%w\".\"%w_rows\" %s", head, store->schema, store->name, tail);
    const int code = sql ? sqlite3_prepare_v2(store->db, sql, -1, out, NULL) : SQLITE_NOMEM;

    sqlite3_free(sql);
    return code;
}

/* ---- definitions -------------------------------------------------------------------------- */

static int disconnect_store(sqlite3_vtab *vtab)
{
    struct store *store = (struct store *)vtab;

    store->probe->tables--;
    (void)sqlite3_finalize(store->remove);
    sqlite3_free(store->schema);
    sqlite3_free(store->name);
    free(store);
    return SQLITE_OK;
}

static bool has_option(int argc, const char *const *argv, const char *option)
{
    while (argc > 3 && strcmp(argv[argc - 1], option) != 0) argc--;
    return argc > 3;
}

static int configure(struct store *store, int argc, const char *const *argv)
{
    sqlite3 *db = store->db;
    int code = sqlite3_vtab_config(db, SQLITE_VTAB_CONSTRAINT_SUPPORT,
                                   !has_option(argc, argv, "plain"));

    if (code == SQLITE_OK)
        code = sqlite3_vtab_config(db, has_option(argc, argv, "direct") ? SQLITE_VTAB_DIRECTONLY
                                                                        : SQLITE_VTAB_INNOCUOUS);
    store->is_keyed = has_option(argc, argv, "keyed");
    store->leaves_gap = has_option(argc, argv, "gap");
    if (code != SQLITE_OK || has_option(argc, argv, "undeclared")) return code;
    return sqlite3_declare_vtab(db, store->is_keyed
        ? "CREATE TABLE x(k PRIMARY KEY, v, secret HIDDEN) WITHOUT ROWID"
        : "CREATE TABLE x(k, v, secret TEXT HIDDEN)");
}

static int construct(bool is_new, sqlite3 *db, void *context, int argc, const char *const *argv,
                     sqlite3_vtab **out, char **out_error)
{
    struct store *store = calloc(1, sizeof *store);
    int code;

    if (!store) return SQLITE_NOMEM;
    *store = (struct store){.db = db, .probe = context, .schema = sqlite3_mprintf("%s", argv[1]),
                            .name = sqlite3_mprintf("%s", argv[2])};
    store->probe->tables++;
    for (int i = 0; is_new && i < argc; i++) record(store, "<%s> ", argv[i]);
    code = configure(store, argc, argv);
    if (code == SQLITE_OK && is_new)
        code = run(store, "CREATE TABLE \"%w\".\"%w_rows\"(id INTEGER PRIMARY KEY, k UNIQUE, v, "
                   "secret)", NULL);
    if (code == SQLITE_OK && is_new && strcmp(store->name, "indexed") == 0)
        code = run(store, "CREATE INDEX \"%w\".by_v ON \"%w_rows\"(v)", NULL);
    if (code == SQLITE_OK) code = prepare(store, &store->remove, "DELETE FROM", store->is_keyed
                                          ? "WHERE k = ?" : "WHERE id = ?");
    if (code == SQLITE_OK && has_option(argc, argv, "refuse")) {
        *out_error = sqlite3_mprintf("%s is refused", argv[2]);
        code = SQLITE_PERM;
    }
    if (code == SQLITE_OK)
        *out = &store->base;
    else
        (void)disconnect_store(&store->base);
    return code;
}

static int create_store(sqlite3 *db, void *context, int argc, const char *const *argv,
                        sqlite3_vtab **out, char **out_error)
{
    return construct(true, db, context, argc, argv, out, out_error);
}

static int connect_store(sqlite3 *db, void *context, int argc, const char *const *argv,
                         sqlite3_vtab **out, char **out_error)
{
    return construct(false, db, context, argc, argv, out, out_error);
}

static int destroy_store(sqlite3_vtab *vtab)
{
    struct store *store = (struct store *)vtab;
    int code = fault(store, "destroy");

    if (code == SQLITE_OK) code = run(store, "DROP TABLE \"%w\".\"%w_rows\"", NULL);
    return code == SQLITE_OK ? disconnect_store(vtab) : code;
}

static int rename_store(sqlite3_vtab *vtab, const char *name)
{
    struct store *store = (struct store *)vtab;
    const int code = fault(store, "rename");

    return code ? code : run(store, "ALTER TABLE \"%w\".\"%w_rows\" RENAME TO \"%w_rows\"", name);
}

/* ---- reading ------------------------------------------------------------------------------ */

static const char *condition_of(const struct sqlite3_index_constraint *c)
{
    if (c->op == SQLITE_INDEX_CONSTRAINT_EQ && c->iColumn <= K)
        return c->iColumn == K ? "WHERE k = ?1" : "WHERE id = ?1";
    if (c->op == SQLITE_INDEX_CONSTRAINT_MATCH && c->iColumn == V) return "WHERE instr(v, ?1)";
    if (c->op == OP_STARTS && c->iColumn == V) return "WHERE instr(v, ?1) = 1";
    /* This one returns too many rows, and leaves the exact test to SQL. */
    return c->op == SQLITE_INDEX_CONSTRAINT_GT && c->iColumn == K ? "WHERE k >= ?1" : NULL;
}

static int plan_store(sqlite3_vtab *vtab, sqlite3_index_info *info)
{
    info->estimatedCost = 1000;
    info->estimatedRows = 1000;
    for (int i = 0; i < info->nConstraint && !info->idxStr; i++) {
        const struct sqlite3_index_constraint *c = &info->aConstraint[i];

        if (!c->usable || !condition_of(c)) continue;
        info->aConstraintUsage[i].argvIndex = ((struct store *)vtab)->leaves_gap ? 2 : 1;
        info->aConstraintUsage[i].omit = c->op != SQLITE_INDEX_CONSTRAINT_GT;
        info->idxStr = sqlite3_mprintf("%s", condition_of(c));
        info->needToFreeIdxStr = 1;
        info->estimatedCost = 10;
        info->estimatedRows = 10;
    }
    return fault((struct store *)vtab, "plan");
}

static int open_store(sqlite3_vtab *vtab, sqlite3_vtab_cursor **out)
{
    struct store *store = (struct store *)vtab;
    const int code = fault(store, "open");

    if (code != SQLITE_OK) return code;
    *out = sqlite3_malloc(sizeof(struct store_cursor));
    if (*out) memset(*out, 0, sizeof(struct store_cursor));
    store->probe->cursors += *out != NULL;
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

static int close_store(sqlite3_vtab_cursor *cursor)
{
    ((struct store *)cursor->pVtab)->probe->cursors--;
    (void)sqlite3_finalize(((struct store_cursor *)cursor)->rows);
    sqlite3_free(cursor);
    return SQLITE_OK;
}

static int advance(struct store_cursor *c, const char *callback)
{
    const int code = sqlite3_step(c->rows);

    c->has_row = code == SQLITE_ROW;
    if (!c->has_row && code != SQLITE_DONE) return code;
    return fault((struct store *)c->base.pVtab, callback);
}

static int filter_store(sqlite3_vtab_cursor *cursor, int number, const char *text, int argc,
                        sqlite3_value **argv)
{
    struct store_cursor *c = (struct store_cursor *)cursor;
    const struct store *store = (struct store *)cursor->pVtab;
    int code;

    (void)number;
    (void)sqlite3_finalize(c->rows);
    code = prepare(store, &c->rows, "SELECT k, v, secret, id FROM", text ? text : "");
    if (code == SQLITE_OK && argc) code = sqlite3_bind_value(c->rows, 1, argv[0]);
    if (text) record(store, "[%s] ", text);
    return code == SQLITE_OK ? advance(c, "filter") : code;
}

static int next_store(sqlite3_vtab_cursor *cursor)
{
    return advance((struct store_cursor *)cursor, "next");
}

static int store_has_ended(sqlite3_vtab_cursor *cursor)
{
    return !((struct store_cursor *)cursor)->has_row;
}

static int read_store(sqlite3_vtab_cursor *cursor, sqlite3_context *context, int column)
{
    if (column == SECRET && sqlite3_vtab_nochange(context))
        record((struct store *)cursor->pVtab, "skip ");
    else
        sqlite3_result_value(context,
                             sqlite3_column_value(((struct store_cursor *)cursor)->rows, column));
    return fault((struct store *)cursor->pVtab, "column");
}

static int store_rowid(sqlite3_vtab_cursor *cursor, sqlite3_int64 *out)
{
    *out = sqlite3_column_int64(((struct store_cursor *)cursor)->rows, SECRET + 1);
    return fault((struct store *)cursor->pVtab, "rowid");
}

static void tag(sqlite3_context *context, int argc, sqlite3_value **argv)
{
    (void)argc;
    sqlite3_result_text(context, sqlite3_mprintf("%s:%s", (const char *)sqlite3_user_data(context),
                                                 sqlite3_value_text(argv[0])), -1, sqlite3_free);
}

static void starts(sqlite3_context *context, int argc, sqlite3_value **argv)
{
    const char *text = (const char *)sqlite3_value_text(argv[0]);
    const char *prefix = (const char *)sqlite3_value_text(argv[1]);

    (void)argc;
    sqlite3_result_int(context, text && prefix && strncmp(text, prefix, strlen(prefix)) == 0);
}

static int find_function(sqlite3_vtab *vtab, int argc, const char *name, sqlite3_call_fn *out,
                         void **out_data)
{
    *out_data = ((struct store *)vtab)->name;
    *out = argc == 1 ? tag : starts;
    if (argc == 2 && sqlite3_stricmp(name, "starts") == 0) return OP_STARTS;
    return argc == 1 && sqlite3_stricmp(name, "upper") == 0;
}

/* ---- writing ------------------------------------------------------------------------------ */

static int put_row(struct store *store, sqlite3_value **argv)
{
    const bool replaces = sqlite3_vtab_on_conflict(store->db) == SQLITE_REPLACE;
    const bool inserts = sqlite3_value_type(argv[0]) == SQLITE_NULL;
    const bool keeps_secret = sqlite3_value_nochange(argv[2 + SECRET]);
    char *tail = inserts ? sqlite3_mprintf("VALUES(?2, ?3, ?4, ?5)")
                         : sqlite3_mprintf("SET id = %s, k = ?3, v = ?4, secret = %s WHERE %s = ?1",
                                           store->is_keyed ? "id" : "?2",
                                           keeps_secret ? "secret" : "?5",
                                           store->is_keyed ? "k" : "id");
    sqlite3_stmt *stmt = NULL;
    int code = prepare(store, &stmt, inserts ? replaces ? "REPLACE INTO" : "INSERT INTO"
                                             : replaces ? "UPDATE OR REPLACE" : "UPDATE", tail);

    sqlite3_free(tail);
    for (int i = 0; i < sqlite3_bind_parameter_count(stmt) && code == SQLITE_OK; i++)
        code = sqlite3_bind_value(stmt, i + 1, argv[i]);
    if (code == SQLITE_OK) (void)sqlite3_step(stmt);
    return code == SQLITE_OK ? sqlite3_finalize(stmt) : code;
}

static int update_store(sqlite3_vtab *vtab, int argc, sqlite3_value **argv, sqlite3_int64 *out)
{
    struct store *store = (struct store *)vtab;
    int code = fault(store, "update");

    for (int i = 0; i < argc; i++)
        record(store, "%s%s%s", i ? "," : "(",
               sqlite3_value_nochange(argv[i]) && i == 2 + SECRET ? "same"
               : sqlite3_value_type(argv[i]) == SQLITE_NULL
                   ? "NULL" : (const char *)sqlite3_value_text(argv[i]), i + 1 == argc ? ") " : "");
    if (code != SQLITE_OK) return code;
    if (argc == 1) {
        (void)sqlite3_bind_value(store->remove, 1, argv[0]);
        (void)sqlite3_step(store->remove);
        return sqlite3_reset(store->remove);
    }
    code = put_row(store, argv);
    *out = sqlite3_last_insert_rowid(store->db);
    if ((code & 0xff) == SQLITE_CONSTRAINT) vtab->zErrMsg = sqlite3_mprintf("duplicate key");
    return code;
}

static int event(sqlite3_vtab *vtab, const char *name)
{
    record((struct store *)vtab, "%s ", name);
    return fault((struct store *)vtab, name);
}

static int begin_store(sqlite3_vtab *vtab)
{
    return event(vtab, "begin");
}

static int sync_store(sqlite3_vtab *vtab)
{
    return event(vtab, "sync");
}

static int commit_store(sqlite3_vtab *vtab)
{
    return event(vtab, "commit");
}

static int roll_back_store(sqlite3_vtab *vtab)
{
    return event(vtab, "rollback");
}

static int is_shadow(const char *suffix)
{
    return strcmp(suffix, "rows") == 0;
}

const sqlite3_module store_module = {
    .iVersion = 3, .xCreate = create_store, .xConnect = connect_store, .xBestIndex = plan_store,
    .xDisconnect = disconnect_store, .xDestroy = destroy_store, .xOpen = open_store,
    .xClose = close_store, .xFilter = filter_store, .xNext = next_store, .xEof = store_has_ended,
    .xColumn = read_store, .xRowid = store_rowid, .xUpdate = update_store, .xBegin = begin_store,
    .xSync = sync_store, .xCommit = commit_store, .xRollback = roll_back_store,
    .xFindFunction = find_function, .xRename = rename_store, .xShadowName = is_shadow};
