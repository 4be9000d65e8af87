/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_vtab.h: an sqlite3_module as a module of sdb/module.h.
 *
 * shim_module.c registers modules. shim_vtab.c connects their tables and writes to them, and
 * shim_vtab_scan.c reads them.
 */
#ifndef SDB_SQLITE3_SHIM_VTAB_H
#define SDB_SQLITE3_SHIM_VTAB_H

#include "sql-lite-frontend/sqlite3/abi_vtab.h"
#include "sql-lite-frontend/sqlite3/shim.h"

struct shim_module {
    struct shim_module *next; /* in db->modules, until it is replaced or dropped */
    sqlite3 *db;
    const sqlite3_module *methods; /* NULL: it hides a built-in module that was dropped */
    void *context;
    sqlite3_free_fn done;
    unsigned references; /* from that list, and from each sdb_sql that has it */
    char name[];
};

/* The last answer of xFindFunction, which stays valid as long as the table is connected. */
struct shim_overload {
    struct shim_overload *next;
    unsigned arg_count;
    int result;
    sqlite3_call_fn fn;
    void *user_data;
    char name[];
};

struct shim_vtab {
    sqlite3 *db;
    const sqlite3_module *methods;
    sqlite3_vtab *vtab;  /* NULL after xDestroy */
    sdb_vtab_info *info; /* during xCreate or xConnect */
    bool is_declared, supports_constraints;
    struct shim_overload *overloads;
    struct shim_text plan_text; /* a copy of the last idxStr */
};

/* Goes before a callback of the program, and shim_vtab_result after it. */
static inline void shim_vtab_enter(const struct shim_vtab *table)
{
    table->db->module_calls++;
}

/* Converts the result of a callback, and consumes the table's zErrMsg. */
static inline sdb_status shim_vtab_result(const struct shim_vtab *table, int code)
{
    char *message = table->vtab ? table->vtab->zErrMsg : NULL;
    const sdb_status status = code == SQLITE_OK ? SDB_OK : shim_fail_callback(code, message);

    table->db->module_calls--;
    if (message) {
        sqlite3_free(message);
        table->vtab->zErrMsg = NULL;
    }
    return status;
}

/* Set the callbacks of `out` that correspond to those of `methods`. */
void shim_vtab_fill(const sqlite3_module *methods, sdb_module *out);
void shim_vtab_fill_scan(sdb_module *out);

/* Asks xFindFunction about a function. `result` is 0 if it is not overloaded. NULL: no memory. */
const struct shim_overload *shim_vtab_overload(struct shim_vtab *table, const char *name,
                                               unsigned arg_count);

/* Fails if the first statement of `text` uses a virtual table. The caller holds the mutex. */
int shim_refuse_virtual_tables(sqlite3 *db, const char *text, int size, unsigned flags);

#endif
