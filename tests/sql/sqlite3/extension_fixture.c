/* SPDX-License-Identifier: Apache-2.0 */
/* extension_fixture.c: a loadable extension, built against SQLite's own headers by extension.sh. */
#include <sqlite3ext.h>
#include <stddef.h>

SQLITE_EXTENSION_INIT1

int sqlite3_twice_init(sqlite3 *db, char **error, const sqlite3_api_routines *routines);
int failing_init(sqlite3 *db, char **error, const sqlite3_api_routines *routines);

/* It calls functions from the start, the middle and the end of the table. */
static void twice(sqlite3_context *context, int count, sqlite3_value **args)
{
    sqlite3 *db = sqlite3_context_db_handle(context);
    sqlite3_str *text = sqlite3_str_new(db);

    sqlite3_str_appendf(text, "%lld %s", 2 * sqlite3_value_int64(args[count - 1]),
                        sqlite3_db_name(db, 0));
    sqlite3_result_text(context, sqlite3_str_finish(text), -1, sqlite3_free);
}

int sqlite3_twice_init(sqlite3 *db, char **error, const sqlite3_api_routines *routines)
{
    SQLITE_EXTENSION_INIT2(routines)
    (void)error;
    return sqlite3_create_function(db, "twice", 1, SQLITE_UTF8, NULL, twice, NULL, NULL);
}

int failing_init(sqlite3 *db, char **error, const sqlite3_api_routines *routines)
{
    SQLITE_EXTENSION_INIT2(routines)
    (void)db;
    *error = sqlite3_mprintf("not %s", "today");
    return SQLITE_ERROR;
}
