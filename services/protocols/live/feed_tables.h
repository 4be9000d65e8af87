/* SPDX-License-Identifier: Apache-2.0 */
/* feed_tables.h: the tables that a change feed follows through schema changes. */
#ifndef SDB_SERVICES_PROTOCOLS_LIVE_FEED_TABLES_H
#define SDB_SERVICES_PROTOCOLS_LIVE_FEED_TABLES_H

#include <sdb/changes.h>
#include <stdbool.h>

#include "services/core/token_scope.h"

enum { FEED_NAMES_MAX = 64 };

/* A subscribed name, and the table that it is *bound* to at the feed's position. */
struct feed_table {
    const char *name;
    uint32_t entry_id;    /* in the schema; 0 while the name is not bound */
    uint32_t snapshot_id; /* of the keyspace, until the log has defined the table; then 0 */
    char keyspace[SDB_KEYSPACE_NAME_MAX + 1];
    bool has_rowid;
    bool is_renamed, is_denied; /* the table has another name; one outside the token's scope */
    bool is_changed;            /* the client must read it again; the caller clears this */
};

/* The caller sets `count` and the names, and zeroes the rest. */
struct feed_tables {
    struct feed_table items[FEED_NAMES_MAX];
    size_t count;
    uint64_t snapshot; /* the last commit of the schema that was read at first */
};

/* Binds the names to the current schema. SDB_INVALID if one is not that of a row table. */
sdb_status sdb__feed_tables_bind(struct feed_tables *tables, sdb_db *db);
/* Takes each change from the feed's position up to `snapshot`, before any is followed. */
void sdb__feed_tables_preview(struct feed_tables *tables, const sdb_change *change);
/* Takes each change of the log in order, and acts on those of the schema. */
sdb_status sdb__feed_tables_follow(struct feed_tables *tables, sdb_db *db,
                                   const struct token_scope *scope, uint64_t commit,
                                   const sdb_change *change);
/* The table whose rows a change affects, or NULL. */
const struct feed_table *sdb__feed_tables_find(const struct feed_tables *tables,
                                               const sdb_change *change);
/* After the last change of a commit: fails if it has left a name without a table. */
sdb_status sdb__feed_tables_check(const struct feed_tables *tables, uint64_t commit);

#endif
