/* SPDX-License-Identifier: Apache-2.0 */
/*
 * name_guard.h: detects that a reader needs something that only its main connection has.
 *
 * While a reader (api/reader_profile.h) works, its thread has a guard, and the lookups of tables,
 * functions and modules report their names here. So views, generated columns and the statements of
 * the data models need no checks of their own. A name that may mean something else on the main
 * connection *trips* the guard. No statement can be planned after that, so none is cached.
 *
 * Cost: without a guard, one test for each lookup.
 */
#ifndef SDB_SQL_EXPR_NAME_GUARD_H
#define SDB_SQL_EXPR_NAME_GUARD_H

#include <stdbool.h>

#include "engine/base/mem.h"

/* What only the main connection has. Each buffer is a sequence of NUL-terminated names. */
struct private_names {
    struct buffer tables; /* temporary tables, views and indexes */
    struct buffer functions, modules;
    bool has_attached, has_triggers;
};

struct name_guard {
    const struct private_names *names;
    bool is_for_statement; /* which must trip it before its first row, if at all */
    bool is_tripped;
};

/* Replaces the calling thread's guard, and returns the previous one. Either may be NULL. */
struct name_guard *sdb__name_guard_set(struct name_guard *guard);
bool sdb__guard_is_tripped(void);
/* Whether SQL that a scan would prepare later has to be planned with its statement. */
bool sdb__guard_is_for_statement(void);

/* The rest do nothing if the thread has no guard. */

void sdb__guard_trip(void);
/* A table or an index was looked for in all databases. */
void sdb__guard_table(const char *name, bool is_found);
/* The result may depend on any table of any database. */
void sdb__guard_all_tables(void);
/* A function is planned whose arguments may name tables when it runs, or become SQL then. */
void sdb__guard_late_tables(bool prepares_sql);
void sdb__guard_function(const char *name);
void sdb__guard_module(const char *name);
/* A change is planned, with the triggers that it fires. */
void sdb__guard_triggers(void);

#endif
