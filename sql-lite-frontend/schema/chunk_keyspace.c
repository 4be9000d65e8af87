/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chunk_keyspace.c: which rows may have chunks, and the life of a table's chunk keyspace.
 *
 * The keyspace is created by a commit of its own when the table gets its first large value. No
 * schema entry names it, so that changes no schema and conflicts with no writer. Each writer of a
 * chunk requests the feature bit, which its commit stores.
 */
#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/keyspace.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/schema/chunks.h"

void sdb__chunk_keyspace_name(const sdb_keyspace *rows, char out[SDB_KEYSPACE_NAME_MAX + 1])
{
    const char *name = sdb_keyspace_name(rows);
    /* SQL never creates a name that needs to be cut. */
    const size_t size = strnlen(name, SDB_KEYSPACE_NAME_MAX + 1 - sizeof CHUNK_KEYSPACE_SUFFIX);

    memcpy(out, name, size);
    memcpy(out + size, CHUNK_KEYSPACE_SUFFIX, sizeof CHUNK_KEYSPACE_SUFFIX);
}

sdb_keyspace *sdb__chunk_keyspace(const sdb_txn *txn, const sdb_keyspace *rows)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    sdb__chunk_keyspace_name(rows, name);
    return sdb__keyspace_find_seen(txn, name);
}

/*
 * A row that expires would leave its chunks behind. The engine decodes sqlite_sequence itself. Each
 * chunk repeats the row's key. Tables with an access method store their rows in their own way.
 */
static bool may_have_chunks(const struct chunked_row *row)
{
    assert(!row->table->spec && !row->table->is_view);
    return row->key.size <= CHUNK_ROW_KEY_MAX && !sdb__keyspace_may_expire(row->table->keyspace) &&
           strcmp(row->table->name, "sqlite_sequence") != 0;
}

/* PRAGMA inline_values, which is for programs that decode records themselves. */
static sdb_status read_inline_setting(sdb_txn *txn, bool *out_is_on)
{
    static const char name[] = "inline_values";
    sdb_keyspace *settings = sdb__keyspace_find_seen(txn, SQL_SETTINGS);
    sdb_slice value = {0};
    const sdb_status status =
        settings ? sdb_get(txn, settings, (sdb_slice){name, sizeof name - 1}, &value)
                 : SDB_NOTFOUND;

    *out_is_on = status == SDB_OK && value.size == sizeof(uint64_t) && get_u64(value.data) != 0;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status create_chunk_keyspace(struct chunked_row *row)
{
    sdb_db *db = sdb__keyspace_db(row->table->keyspace);
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_status status;

    sdb__chunk_keyspace_name(row->table->keyspace, name);
    /* No sync: commits survive in order, so the commit of the first chunk makes it durable. */
    status = sdb__keyspace_make_held(db, name, NULL, SDB_DURABILITY_NONE, &row->chunks);
    if (status == SDB_EXISTS)
        status = sdb__keyspace_open_held(db, name, SDB_KEYSPACE_MUST_EXIST, &row->chunks);
    if (status == SDB_OK) sdb__keyspace_release(row->chunks); /* the snapshot keeps it valid */
    return status == SDB_NOTFOUND ? FAIL(SDB_CONFLICT, "another transaction has dropped table "
                                         "\"%s\": retry this transaction", row->table->name)
                                  : status;
}

sdb_status sdb__chunks_prepare(struct chunked_row *row, bool *out_is_allowed)
{
    bool is_inline;

    *out_is_allowed = false;
    TRY(read_inline_setting(row->txn, &is_inline));
    if (is_inline || !may_have_chunks(row)) return SDB_OK;
    TRY(sdb__txn_need_feature(row->txn, FEATURE_SQL_CHUNKS));
    *out_is_allowed = true;
    if (!row->chunks) row->chunks = sdb__chunk_keyspace(row->txn, row->table->keyspace);
    if (!row->chunks) return create_chunk_keyspace(row);
    /* A keyspace that was dropped after the snapshot hides any later one of its name. */
    *out_is_allowed = !atomic_load(&row->chunks->dropped);
    return SDB_OK;
}

sdb_status sdb__keyspace_drop_with_chunks(sdb_keyspace *rows, sdb_durability durability)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_keyspace *chunks;
    sdb_status status;

    sdb__chunk_keyspace_name(rows, name);
    /* If `rows` is gone already, the name may belong to a later table. */
    status = sdb__keyspace_companion_held(rows, name, &chunks);
    if (status == SDB_OK) {
        status = sdb__keyspace_drop(chunks, durability);
        sdb__keyspace_release(chunks);
    }
    if (status != SDB_NOTFOUND) TRY(status);
    return sdb__keyspace_drop(rows, durability);
}
