/* SPDX-License-Identifier: Apache-2.0 */
/* obj_json.c: applies bucket settings that are given as JSON. */
#include "services/objects/store/obj_json.h"

#include "engine/base/status.h"

sdb_status sdb__obj_configure(sdb_db *db, sdb_txn *txn, const char *name, sdb_storage_class storage,
                              struct json settings, struct arena *arena)
{
    enum { STORAGE, VERSIONING, LIFECYCLE, COUNT };
    struct json_field fields[COUNT] = {{.name = "storage"}, {.name = "versioning"},
                                       {.name = "lifecycle"}};
    const struct json *rules = &fields[LIFECYCLE].value;
    sdb_versioning versioning = SDB_VERSIONING_OFF;
    const char *storage_name = NULL;
    sdb_bucket bucket;
    sdb_status status;
    bool is_versioned;

    TRY(sdb__fields_find(settings, fields, COUNT));
    TRY(sdb__field_text(&fields[STORAGE], arena, &storage_name));
    status = sdb_bucket_create(db, txn, name, storage);
    if (status != SDB_EXISTS) TRY(status);
    TRY(sdb_bucket_get(db, txn, name, &bucket));
    storage = bucket.storage;
    if (storage_name) TRY(sdb_storage_class_parse(storage_name, &storage));
    is_versioned = bucket.versioning == SDB_VERSIONING_ENABLED;
    TRY(sdb__field_flag(&fields[VERSIONING], &is_versioned));
    if (is_versioned) versioning = SDB_VERSIONING_ENABLED;
    else if (bucket.versioning) versioning = SDB_VERSIONING_SUSPENDED;
    /* Programs create their buckets at each start, which must not make writers conflict. */
    if (versioning != bucket.versioning || storage != bucket.storage)
        TRY(sdb_bucket_update(db, txn, name, versioning, storage));
    if (!rules->from) return SDB_OK;
    return sdb_bucket_config_set(db, txn, name, SDB_BUCKET_LIFECYCLE,
                                 (sdb_slice){rules->from, json_size(*rules)});
}
