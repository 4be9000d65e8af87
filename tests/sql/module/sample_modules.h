/* SPDX-License-Identifier: Apache-2.0 */
/* sample_modules.h: modules written against SQLite's interface. */
#ifndef SDB_TESTS_SQL_MODULE_SAMPLE_MODULES_H
#define SDB_TESTS_SQL_MODULE_SAMPLE_MODULES_H

#include "sql-lite-frontend/sqlite3/abi_vtab.h"

/* The context of `series` and `store`, in which they record their calls. */
struct probe {
    char events[2000]; /* words that end with a space */
    char plan[200];    /* what the last xBestIndex of `series` was offered */
    int tables, cursors, steps, destructions;
    const char *fails; /* the callback of `store` that fails, such as "sync"; or NULL */
};

/* Returns the events since the last call. Valid until the next one. */
const char *probe_events(struct probe *probe);

/*
 * Eponymous only: series(start, stop) has the column `value`. `start` is required, and the default
 * of `stop` is endless. It handles ORDER BY value and LIMIT. Reading the value -13 fails.
 */
extern const sqlite3_module series_module;
enum { SERIES_HAS_STOP = 1 }; /* in its idxNum */

/*
 * A table (k UNIQUE, v, secret HIDDEN) that keeps its rows in NAME_rows, with cached statements. It
 * handles rowid =, k =, v MATCH and starts(v, prefix), and overloads upper(). Arguments: `plain`
 * for no constraint support, `direct`, `keyed` for WITHOUT ROWID, and the faults `undeclared`,
 * `refuse` and `gap` (in argvIndex).
 */
extern const sqlite3_module store_module;

/* A table (v) whose rows are this context. It aborts if its callbacks come in an illegal order. */
enum { MEMORY_ROWS = 12 };
struct memory_rows {
    int values[MEMORY_ROWS];
};
extern const sqlite3_module memory_module;

#endif
