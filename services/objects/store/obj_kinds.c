/* SPDX-License-Identifier: Apache-2.0 */
/* obj_kinds.c: buckets, and the drives that hold their shards, as kinds of data. */
#include "index/model/data_kind.h"
#include "services/objects/store/obj_store.h"

static sdb_status check_object_record(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    const int table = kind_tag(key);
    struct obj_record record;
    struct obj_key content;
    sdb_status status;

    if (table == OBJ_BUCKETS) return kind_tag(value) == OBJ_FORMAT ? SDB_OK : obj_damaged();
    if (table != OBJ_LATEST && table != OBJ_NONCURRENT && table != OBJ_PARTS) return SDB_OK;
    TRY(sdb__obj_decode(value, &record));
    if (record.is_marker || !record.size) return SDB_OK;
    status = sdb_get(scope->txn, scope->keyspace,
                     obj_id_key(&content, OBJ_CONTENTS, record.content), &value);
    return status == SDB_NOTFOUND ? FAIL(SDB_CORRUPT, "an object's content is missing") : status;
}

const struct data_kind sdb__kind_objects = {
    KIND_FACTS("objects"), .keyspaces = KIND_NAMES(OBJ_KEYSPACE),
    .catalog = {(const char[]){OBJ_BUCKETS}, 1}, .check = check_object_record};

static sdb_status report_drives(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    const char *table = value.data;

    (void)key;
    for (size_t at = 0, size; at < value.size; at += size + 1) {
        size = strnlen(table + at, value.size - at);
        if (size > 1) TRY(kind_item(scope, (sdb_slice){table + at + 1, size - 1}));
    }
    return SDB_OK;
}

static sdb_status list_object_drives(struct kind_scope *scope)
{
    return sdb__kind_scan(scope, (sdb_slice){&(char){OBJ_DRIVES}, 1}, report_drives);
}

const struct data_kind sdb__kind_object_drives = {
    {"object-drives", 0, "copy each drive's folder after the database, for example with rsync -a"},
    .host = &sdb__kind_objects, .list = list_object_drives, .blocks_host_drop = true,
    .is_in_other_files = true,
    .drop_advice = "delete the objects, and let the owner of the drives reclaim their shards"};
