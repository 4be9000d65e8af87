/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chunk_keyspace.c: which rows may have chunks, and the life of a table's chunk keyspace.
 *
 * The keyspace is created by a commit of its own when the table gets its first large value. No
 * schema entry names it, so that changes no schema and conflicts with no writer. Each writer of a
 * chunk requests the feature bit, which its commit stores.
 *
 * If that value is rolled back, the keyspace stays, empty. Release 0.5.0 takes its existence for a
 * sign of the bit, so it is dropped again if the file lacks that and nothing else is writing.
 */
#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/txn_features.h"
#include "index/kv/core/txn_hook.h"
#include "index/kv/db/content_features.h"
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

/* A chunk keyspace that was created before the file had the feature bit. */
struct early_keyspace {
    struct txn_hook hook; /* stays first */
    sdb_db *db;
    char name[SDB_KEYSPACE_NAME_MAX + 1];
};

/* A commit of chunks stores the bit first, and conflicts with the drop if it follows the check. */
static sdb_status drop_unless_used(sdb_db *db, const char *name)
{
    sdb_keyspace *chunks;
    uint32_t features;
    sdb_status status;
    sdb_txn *reader;

    TRY(sdb_txn_begin(db, SDB_TXN_READ, &reader));
    chunks = sdb__keyspace_find_seen(reader, name);
    status = sdb__db_content_features(db, &features);
    if (status == SDB_OK && chunks && !(features & FEATURE_SQL_CHUNKS))
        status = sdb__keyspace_drop_unchanged(chunks, sdb__txn_sight(reader), SDB_DURABILITY_NONE);
    sdb_txn_abort(reader);
    return status;
}

static sdb_status notify_early_keyspace(struct txn_hook *hook, enum txn_hook_event event)
{
    struct early_keyspace *early = (struct early_keyspace *)hook;
    sdb_db *db = early->db;

    if (event != TXN_COMMITTED && event != TXN_ABORTED) return SDB_OK;
    /* The drop would make another writer conflict. If it fails, the keyspace stays empty. */
    if (sdb__db_has_no_other_writer(db)) ASIDE(drop_unless_used(db, early->name));
    sdb__mem_free(sdb__db_allocator(db), early);
    return SDB_OK;
}

/* Has the transaction's end look at the table's chunk keyspace, once for each table. */
static sdb_status watch_early_keyspace(const struct chunked_row *row)
{
    const sdb_keyspace *rows = row->table->keyspace;
    sdb_db *db = sdb__keyspace_db(rows);
    struct early_keyspace *early;

    if (sdb__txn_hook_find(row->txn, row->chunks)) return SDB_OK;
    early = sdb__mem_alloc(sdb__db_allocator(db), sizeof *early);
    if (!early) return SDB_NOMEM;
    *early = (struct early_keyspace){.hook = {row->chunks, notify_early_keyspace, NULL}, .db = db};
    sdb__chunk_keyspace_name(rows, early->name);
    sdb__txn_hook_add(row->txn, &early->hook);
    return SDB_OK;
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
    TRY(sdb__txn_try_feature(row->txn, FEATURE_SQL_CHUNKS, out_is_allowed));
    if (!*out_is_allowed) return SDB_OK; /* a member or replica could not read chunks */
    if (!row->chunks) row->chunks = sdb__chunk_keyspace(row->txn, row->table->keyspace);
    if (!row->chunks) TRY(create_chunk_keyspace(row));
    if (sdb__txn_pending_features(row->txn) & FEATURE_SQL_CHUNKS) TRY(watch_early_keyspace(row));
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
