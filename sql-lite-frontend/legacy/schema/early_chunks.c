/* SPDX-License-Identifier: Apache-2.0 */
/* early_chunks.c: see early_chunks.h. */
#include "sql-lite-frontend/legacy/schema/early_chunks.h"

#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/txn_hook.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/db/content_features.h"
#include "sql-lite-frontend/schema/chunks.h"

/* What a transaction has decided for one table. */
struct early_keyspace {
    struct txn_hook hook; /* stays first */
    sdb_db *db;
    bool is_creator, is_allowed;
    char name[SDB_KEYSPACE_NAME_MAX + 1];
};

static sdb_status file_has_chunk_bit(sdb_db *db, bool *out)
{
    uint32_t features = 0;

    TRY(sdb__db_content_features(db, &features));
    *out = features & FEATURE_SQL_CHUNKS;
    return SDB_OK;
}

/* SDB_EXISTS: it has a chunk. A later commit of one makes the drop fail. */
static sdb_status drop_empty_chunks(sdb_txn *reader, sdb_keyspace *chunks)
{
    sdb_cursor *cursor;
    sdb_slice key;

    TRY(sdb_cursor_open(reader, chunks, NULL, &cursor));
    const sdb_status status = sdb_cursor_next(cursor, &key, NULL);

    sdb_cursor_close(cursor);
    if (status != SDB_END) return status == SDB_OK ? SDB_EXISTS : status;
    return sdb__keyspace_drop_unchanged(chunks, sdb__txn_sight(reader), SDB_DURABILITY_NONE);
}

static sdb_status settle_early_keyspace(sdb_db *db, const char *name)
{
    bool has_bit = false;
    sdb_txn *reader;

    TRY(sdb_txn_begin(db, SDB_TXN_READ, &reader));
    sdb_keyspace *chunks = sdb__keyspace_find_seen(reader, name);
    sdb_status status = file_has_chunk_bit(db, &has_bit);

    if (status == SDB_OK && chunks && !has_bit) status = drop_empty_chunks(reader, chunks);
    sdb_txn_abort(reader);
    return status == SDB_OK || status == SDB_NOTFOUND
               ? SDB_OK : sdb__db_need_feature(db, FEATURE_SQL_CHUNKS);
}

static sdb_status notify_early_keyspace(struct txn_hook *hook, enum txn_hook_event event)
{
    struct early_keyspace *early = (struct early_keyspace *)hook;
    sdb_db *db = early->db;

    if (event != TXN_COMMITTED && event != TXN_ABORTED) return SDB_OK;
    /* If the file can no longer be written, the next sweep does this. */
    if (early->is_creator) ASIDE(settle_early_keyspace(db, early->name));
    sdb__mem_free(sdb__db_allocator(db), early);
    return SDB_OK;
}

static sdb_status decide_early_keyspace(const sdb_txn *txn, struct early_keyspace *early)
{
    sdb_keyspace *chunks;
    sdb_status status;

    /* A guest's request is pending even if the file has the bit. */
    TRY(file_has_chunk_bit(early->db, &early->is_allowed));
    if (early->is_allowed || db_is_replicated(early->db) || txn->remote.is_replicated)
        return SDB_OK;
    status = sdb__keyspace_make_held(early->db, early->name, NULL, SDB_DURABILITY_NONE, &chunks);
    if (status != SDB_OK) return status == SDB_EXISTS ? SDB_OK : status;
    sdb__keyspace_release(chunks);
    early->is_creator = early->is_allowed = true;
    return SDB_OK;
}

sdb_status sdb__early_chunks_allow(sdb_txn *txn, const sdb_keyspace *rows, bool *out_is_allowed)
{
    const void *key = sdb_keyspace_name(rows); /* other hooks use the keyspace itself */
    struct early_keyspace *early = (struct early_keyspace *)sdb__txn_hook_find(txn, key);
    sdb_db *db = sdb__keyspace_db(rows);

    if (!early) {
        early = sdb__mem_alloc(sdb__db_allocator(db), sizeof *early);
        if (!early) return SDB_NOMEM;
        *early = (struct early_keyspace){.hook = {key, notify_early_keyspace, NULL}, .db = db};
        sdb__chunk_keyspace_name(rows, early->name);
        sdb__txn_hook_add(txn, &early->hook);
        TRY(decide_early_keyspace(txn, early));
    }
    *out_is_allowed = early->is_allowed;
    return SDB_OK;
}

static bool names_chunk_keyspace(const char *name)
{
    const char *suffix = strrchr(name, *CHUNK_KEYSPACE_SUFFIX);

    return strncmp(name, "sql/", 4) == 0 && suffix && strcmp(suffix, CHUNK_KEYSPACE_SUFFIX) == 0;
}

sdb_status sdb__early_chunks_sweep(sdb_db *db, uint32_t mark)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "sql/";
    sdb_status status;
    bool has_bit;

    if (db_is_replicated(db) || !sdb__keyspaces_count(db, names_chunk_keyspace)) return SDB_OK;
    TRY(file_has_chunk_bit(db, &has_bit));
    if (has_bit) return SDB_OK;
    while ((status = sdb_keyspace_next(db, name, name)) == SDB_OK) {
        sdb_keyspace *chunks;

        if (!names_chunk_keyspace(name)) continue;
        status = sdb__keyspace_open_held(db, name, SDB_KEYSPACE_MUST_EXIST, &chunks);
        if (status == SDB_NOTFOUND) continue;
        TRY(status);
        const bool is_left_over = sdb__keyspace_is_before(chunks, mark);

        sdb__keyspace_release(chunks);
        if (is_left_over) TRY(settle_early_keyspace(db, name));
    }
    return status < SDB_OK ? status : SDB_OK;
}
