/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_meaning.h: what a statement does, however it is spelled, for tools. */
#ifndef SDB_SQL_API_STMT_MEANING_H
#define SDB_SQL_API_STMT_MEANING_H

#include <sdb/sql.h>

enum stmt_meaning {
    MEANS_OTHER,
    MEANS_EXPLAIN,
    MEANS_VACUUM,
    MEANS_COMMIT,         /* also RELEASE, which may commit */
    MEANS_PROTECT_SCHEMA  /* it turns PRAGMA writable_schema off */
};

enum stmt_meaning sdb__stmt_meaning(const sdb_stmt *stmt);
/*
 * If the first statement of a text inserts a table's row into sqlite_schema, returns its VALUES
 * clause, and otherwise NULL. Such a statement may fail to prepare, so this reads its tokens.
 */
const char *sdb__schema_insert_values(const char *text, const char *end);

#endif
