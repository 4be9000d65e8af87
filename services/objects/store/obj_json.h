/* SPDX-License-Identifier: Apache-2.0 */
/* obj_json.h: the JSON form of bucket settings, which SQL and HTTP share. */
#ifndef SDB_SERVICES_OBJECTS_STORE_OBJ_JSON_H
#define SDB_SERVICES_OBJECTS_STORE_OBJ_JSON_H

#include <sdb/objects.h>

#include "engine/text/json_fields.h"

static inline const char *obj_versioning_name(sdb_versioning versioning)
{
    if (versioning == SDB_VERSIONING_OFF) return "off";
    return versioning == SDB_VERSIONING_ENABLED ? "enabled" : "suspended";
}

/*
 * Creates the bucket if needed, with `storage`, and applies the members "storage", "versioning" and
 * "lifecycle". After a failure the caller rolls back.
 */
sdb_status sdb__obj_configure(sdb_db *db, sdb_txn *txn, const char *name, sdb_storage_class storage,
                              struct json settings, struct arena *arena);

#endif
