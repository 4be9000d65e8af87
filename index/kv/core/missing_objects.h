/* SPDX-License-Identifier: Apache-2.0 */
/*
 * missing_objects.h: what a handle lacks of the file that it stands for.
 *
 * A file in another format is read through a private copy, which leaves out what sdb cannot hold.
 * The rest can be queried. A backup or dump of that handle would pass for one of the file, so it
 * must fail.
 */
#ifndef SDB_INDEX_KV_CORE_MISSING_OBJECTS_H
#define SDB_INDEX_KV_CORE_MISSING_OBJECTS_H

#include <sdb/db.h>
#include <stdbool.h>

struct missing_object {
    struct missing_object *next;
    const char *table;   /* the object itself, or the table that it belongs to */
    const char *message; /* names the object, the cause and the way forward */
    bool lacks_rows;     /* the table is in the schema, but must not be read */
};

/* Puts a copy of `object` at the front of a list. */
SDB_MUST_USE sdb_status sdb__missing_add(struct missing_object **list,
                                         struct missing_object object);
void sdb__missing_free(struct missing_object *list);

/* Moves a list to a read-only handle that no other thread has yet. */
SDB_MUST_USE sdb_status sdb__db_set_missing(sdb_db *db, struct missing_object **list);
/* The handle's list, or NULL. `db` may be NULL. */
const struct missing_object *sdb__db_missing(sdb_db *db);
/* SDB_INVALID, with the message of a missing object, if there is one. */
SDB_MUST_USE sdb_status sdb__db_require_whole(sdb_db *db);

#endif
