/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_export.c: SQLCipher's way to encrypt or decrypt a database, which is ATTACH ... KEY and
 * then sqlcipher_export. The copy is that of the backup API. A connection gets the function with
 * its first ATTACH, so that the others pay nothing for it.
 */
#include <sdb/attach.h>

#include "sql-lite-frontend/sqlite3/shim_key.h"

static void export_database(sqlite3_context *context, int count, sqlite3_value **args)
{
    sqlite3 *db = sqlite3_context_db_handle(context);
    const char *target = (const char *)sqlite3_value_text(args[0]);
    const char *source = count > 1 ? (const char *)sqlite3_value_text(args[1]) : "main";
    int code;

    if (!target || !source)
        code = shim_fail(db, SQLITE_ERROR, "sqlcipher_export: a database name is NULL");
    else if (sqlite3_db_readonly(db, source) < 0)
        code = shim_failf(db, SQLITE_ERROR, "unknown database %s", source);
    else if (sqlite3_stricmp(source, target) == 0)
        code = shim_fail(db, SQLITE_ERROR, "source and destination must be distinct");
    else if (!sqlite3_get_autocommit(db))
        code = shim_fail(db, SQLITE_ERROR, "cannot run sqlcipher_export within a transaction");
    else
        code = shim_export(db, target, source);
    if (code == SQLITE_OK) return;
    sqlite3_result_error(context, db->message, -1);
    sqlite3_result_error_code(context, code);
}

static int define_export(sqlite3 *db)
{
    int code = SQLITE_OK;

    if (shim_has_function(db, "sqlcipher_export")) return code;
    for (int args = 1; args <= 2 && code == SQLITE_OK; args++)
        code = sqlite3_create_function(db, "sqlcipher_export", args,
                                       SQLITE_UTF8 | SQLITE_DIRECTONLY, NULL, export_database, NULL,
                                       NULL);
    return code;
}

int shim_open_attached(sqlite3 *db, struct place *place, struct database **out)
{
    int code = define_export(db);

    if (code != SQLITE_OK) return code;
    if (sdb_sql_attach_key(db->sql, &place->key)) return shim_find_database(db, place, out);
    place->key = db->key;
    code = shim_find_database(db, place, out);
    if (code != SQLITE_NOTADB || !db->key || sdb_file_is_encrypted(place->name)) return code;
    place->key = NULL;
    place->readonly = true; /* so that nothing is written as plain text */
    return shim_find_database(db, place, out);
}
