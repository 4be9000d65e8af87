/* SPDX-License-Identifier: Apache-2.0 */
/* changegroup.h: a changegroup, shared by changegroup.c and changegroup_build.c. */
#ifndef SDB_SQLITE3_SESSION_CHANGEGROUP_H
#define SDB_SQLITE3_SESSION_CHANGEGROUP_H

#include "sql-lite-frontend/sqlite3/session/change_index.h"

/* The change between sqlite3changegroup_change_begin and sqlite3changegroup_change_finish. */
struct change_draft {
    struct change_table *table;  /* owned, with the operation; NULL: there is no draft */
    struct change_bytes *fields; /* the old values by column, then the new; empty: undefined */
};

struct sqlite3_changegroup {
    struct change_index changes;
    bool is_patchset;
    bool has_changes; /* one has been added, which has settled `is_patchset` */
    sqlite3 *db;      /* whose tables the output follows; NULL: it follows the input */
    char *schema;
    struct change_draft draft;
};

/* Finds a table in the group, or else in its database. *out is NULL if it is in neither. */
int shim_group_find_table(sqlite3_changegroup *group, const char *name, struct indexed_table **out);
/* Adds the current change of `input`, and leaves that as it is. */
int shim_group_add(sqlite3_changegroup *group, const struct change_table *input);
void shim_group_discard_draft(sqlite3_changegroup *group);

#endif
