/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reader_profile.h: what a reader needs to know of its main connection.
 *
 * A *reader* is a read-only connection that runs queries for a *main connection* to the same
 * database, on another thread. A *profile* is a copy of the main connection's settings, which the
 * reader adopts, and of its private names, which the reader avoids (expr/name_guard.h). Profiles
 * are reference-counted, and what readers use of them never changes.
 */
#ifndef SDB_SQL_API_READER_PROFILE_H
#define SDB_SQL_API_READER_PROFILE_H

#include <sdb/sql.h>

#include "sql-lite-frontend/expr/name_guard.h"

struct reader_profile;

/* ---- on the thread of the main connection; these leave sdb_errmsg() as it is --------------- */

/* NULL if no reader can stand in for `sql` at present, or without memory. */
struct reader_profile *sdb__reader_profile_new(const sdb_sql *sql);
/* Whether a profile of `sql` still describes it. */
bool sdb__reader_profile_is_current(struct reader_profile *profile, const sdb_sql *sql);

/* ---- on any thread ------------------------------------------------------------------------ */

/* Both accept NULL. */
void sdb__reader_profile_retain(struct reader_profile *profile);
void sdb__reader_profile_release(struct reader_profile *profile);
const struct private_names *sdb__reader_profile_names(const struct reader_profile *profile);

/* Makes a new, read-only connection a reader. */
SDB_MUST_USE sdb_status sdb__reader_profile_enroll(sdb_sql *reader);
/* Gives a reader the settings. Its statements are planned again when they next start. */
void sdb__reader_profile_apply(const struct reader_profile *profile, sdb_sql *reader);
/* Whether the statement is a query that does not write. */
bool sdb__reader_profile_admits(const sdb_stmt *stmt);

#endif
