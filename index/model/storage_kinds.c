/* SPDX-License-Identifier: Apache-2.0 */
/* storage_kinds.c: the kinds of data of the key-value store itself. */
#include <sdb/crdt.h>
#include <sdb/prepared.h>
#include <sdb/snapshot.h>

#include "engine/base/status.h"
#include "index/kv/core/edit_stamp.h"
#include "index/kv/core/keyspace_settings.h"
#include "index/model/data_kind.h"

enum { CRDT_MAGIC = 0xc1 };

static sdb_status list_keyspace(struct kind_scope *scope)
{
    return kind_item_named(scope, sdb_keyspace_name(scope->keyspace));
}

/* It has every keyspace that no other kind claims. */
const struct data_kind sdb__kind_keyspaces = {
    {"keyspaces", KIND_IN_SDB | SDB_COPY_SYNC,
     "use 'sdb backup' or 'sdb export FILE KEYSPACE TARGET' to copy them"},
    .keyspaces = (const char *const[]){NULL}, .is_cached = true, .list = list_keyspace};

static sdb_status stop_at_crdt(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    sdb_crdt *crdt = NULL;
    sdb_status status;

    (void)key;
    if (kind_tag(value) != CRDT_MAGIC) return SDB_OK;
    status = sdb_crdt_decode(value, 1, scope->db->allocator, &crdt);
    if (status != SDB_OK) return status == SDB_NOMEM ? status : SDB_OK;
    sdb_crdt_free(crdt);
    return SDB_END;
}

static sdb_status list_crdts(struct kind_scope *scope)
{
    const sdb_status status = sdb__kind_scan(scope, (sdb_slice){0}, stop_at_crdt);

    return status == SDB_END ? list_keyspace(scope) : status;
}

/* Without advice, a notice leaves them to their keyspace, and so needs no scan. */
const struct data_kind sdb__kind_crdts = {
    {"crdts", KIND_IN_SDB | SDB_COPY_SYNC, NULL}, .host = &sdb__kind_keyspaces, .list = list_crdts,
    .drop_advice = "they are values of their keyspace; delete their keys"};

static sdb_status list_dictionary(struct kind_scope *scope)
{
    sdb_keyspace_stats brief;

    TRY(sdb__keyspace_brief(scope->keyspace, &brief));
    return brief.dictionaries ? list_keyspace(scope) : SDB_OK;
}

const struct data_kind sdb__kind_dictionaries = {
    {"compression-dictionaries", SDB_COPY_BACKUP,
     "no entry depends on them; run 'sdb kv train' on the copy"},
    .host = &sdb__kind_keyspaces, .list = list_dictionary,
    .drop_advice = "they are removed with their keyspace"};

const struct data_kind sdb__kind_sync_state = {
    {"sync-state", KIND_IN_SDB | SDB_COPY_SYNC, "use 'sdb backup' to copy it"},
    .keyspaces = KIND_NAMES(SYNC_STATE_PREFIX), .is_restored_last = true};

static sdb_status list_snapshots(struct kind_scope *scope)
{
    sdb_snapshot_info last = {.name = ""}, next = {.size = sizeof next};
    sdb_status status;

    while ((status = sdb_snapshot_next(scope->db, last.name, &next)) == SDB_OK) {
        TRY(kind_item_named(scope, next.name));
        last = next;
    }
    return status;
}

const struct data_kind sdb__kind_snapshots = {
    {"snapshots", 0, "copy each with 'sdb backup --snapshot NAME'"},
    .list = list_snapshots, .drop_advice = "use 'sdb snapshot drop'"};

static sdb_status list_prepared(struct kind_scope *scope)
{
    sdb_prepared_info info = {.size = sizeof info};
    sdb_status status;

    while ((status = sdb_prepared_next(scope->db, *info.id ? info.id : NULL, &info)) == SDB_OK)
        TRY(kind_item_named(scope, info.id));
    return status;
}

const struct data_kind sdb__kind_prepared = {
    {"prepared-transactions", SDB_COPY_BACKUP, "finish them first, or " KIND_USE_BACKUP},
    .list = list_prepared, .drop_advice = "use COMMIT PREPARED or ROLLBACK PREPARED"};
