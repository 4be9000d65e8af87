/* SPDX-License-Identifier: Apache-2.0 */
/*
 * packing.c
 *
 * Idea: a page says of which tree it is, and the table of keyspaces says how those are packed.
 * Invariants: I1 a node that is asked about is sound, or made by us.
 * Costs: a short lock and a binary search for each page that is written. Not here: the algorithms
 *   (engine/pager/pack.c).
 */
#include "index/kv/core/packing.h"

#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/partial_map.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/database.h"
#include "index/kv/core/dict.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/txn_state.h"

bool sdb__packing_is_known(uint32_t packing)
{
    uint32_t algorithm = packing & 0xff, level = packing >> 8 & 0xff;

    if (packing_engine(packing) > LSM_STRATEGIES) return false;
    if (packing_prefix(packing) && !packing_engine(packing)) return false;
    return algorithm == PACK_ZSTD ? level >= 1 && level <= PACK_ZSTD_LEVEL_MOST
                                  : algorithm <= PACK_LZ4 && level == 0;
}

sdb_status sdb__packing_of_options(const sdb_keyspace_options *options, uint32_t *out_packing)
{
    sdb_keyspace_options o = {0};

    if (options) {
        if (options->size < sizeof(size_t) + sizeof o.compression)
            return FAIL(
                SDB_INVALID,
                "keyspace options: size is not set: initialize with SDB_KEYSPACE_OPTIONS_INIT");
        memcpy(&o, options, options->size < sizeof o ? options->size : sizeof o);
    }
    if (o.compression < SDB_COMPRESSION_NONE || o.compression > SDB_COMPRESSION_ZSTD)
        return FAIL(SDB_INVALID, "keyspace options: unknown compression %d",
                    (int)o.compression);
    if (o.level && o.compression != SDB_COMPRESSION_ZSTD)
        return FAIL(SDB_INVALID, "keyspace options: only zstd has compression levels");
    if (o.level > SDB_COMPRESSION_LEVEL_MAX)
        return FAIL(
            SDB_INVALID,
            "keyspace options: compression level %u is invalid: it must be between 1 and %u",
            o.level, SDB_COMPRESSION_LEVEL_MAX);
    if (o.compression == SDB_COMPRESSION_ZSTD && !o.level) o.level = PACK_ZSTD_LEVEL;
    if (o.engine < SDB_ENGINE_BTREE || o.engine > SDB_ENGINE_LSM_TIERED)
        return FAIL(SDB_INVALID, "keyspace options: unknown engine %d", (int)o.engine);
    if (o.filter_prefix > SDB_FILTER_PREFIX_MAX)
        return FAIL(SDB_INVALID, "keyspace options: filter_prefix must be at most %u bytes, got %u",
                    SDB_FILTER_PREFIX_MAX, o.filter_prefix);
    if (o.filter_prefix && o.engine == SDB_ENGINE_BTREE)
        return FAIL(SDB_INVALID, "keyspace options: a B+tree has no filters: filter_prefix is for "
                    "LSM keyspaces");
    *out_packing = (uint32_t)o.compression | o.level << 8 |
                   (uint32_t)o.engine << PACKING_ENGINE | o.filter_prefix << PACKING_PREFIX;
    return SDB_OK;
}

struct packing sdb__packing_of_page(void *context, const uint8_t *data, uint32_t page_size)
{
    sdb_db *db = context;
    struct node n = {(uint8_t *)(uintptr_t)data, page_size};
    const struct dictionary *dictionary;
    uint32_t packing = sdb__keyspace_packing(db, node_tree(n), &dictionary);

    if (packing == 0 || sdb__filter_is_page(data)) return (struct packing){.algorithm = PACK_NONE};
    sdb__pager_need_feature(db->pager, FEATURE_DENSE);
    if (dictionary && !dictionary->level) dictionary = NULL; /* whoever only reads */
    return (struct packing){(uint8_t)packing, (uint8_t)(packing >> 8), dictionary};
}

sdb_status sdb__keyspace_apply_strategy(sdb_keyspace *keyspace, enum lsm_strategy strategy)
{
    keyspace->lsm->strategy = strategy;
    return sdb__keyspace_keep(keyspace);
}

sdb_status sdb_keyspace_set_engine(sdb_keyspace *keyspace, sdb_engine engine)
{
    if (!keyspace) return FAIL(SDB_INVALID, "sdb_keyspace_set_engine: keyspace is NULL");
    if (engine < SDB_ENGINE_BTREE || engine > SDB_ENGINE_LSM_TIERED)
        return FAIL(SDB_INVALID, "sdb_keyspace_set_engine: unknown engine %d", (int)engine);
    if (db_is_guest(keyspace->db))
        return GUEST_ADMIN(keyspace->db, ADMIN_SET_ENGINE, .keyspace = keyspace, .a = engine);
    TRY(sdb__keyspace_alive(keyspace));
    if (!keyspace->lsm != (engine == SDB_ENGINE_BTREE))
        return FAIL(SDB_INVALID,
                    "keyspace \"%s\" is %s and cannot be converted: copy it to a keyspace created "
                    "with the other engine",
                    keyspace->name, keyspace->lsm ? "an LSM tree" : "a B+tree");
    return engine == SDB_ENGINE_BTREE
               ? SDB_OK : sdb__keyspace_change(keyspace, OP_STRATEGY, engine - SDB_ENGINE_LSM);
}

/* ---- what a keyspace takes ---------------------------------------------------------------- */

struct taking {
    sdb_db *db;
    sdb_keyspace_stats *stats;
};

static void add_page(void *context, uint64_t id)
{
    struct taking *t = context;
    bool packed;

    t->stats->pages++;
    t->stats->stored_bytes += sdb__pager_page_bytes(t->db->pager, id, &packed);
    t->stats->compressed_pages += packed;
}

static sdb_status add_tree(void *context, const struct btree *tree)
{
    return sdb__btree_pages(tree, add_page, context);
}

/* Adds the pages up, under a snapshot: they stay as long if the keyspace is dropped meanwhile. */
static sdb_status walk_pages(sdb_keyspace *keyspace, struct taking *taking)
{
    struct snapshot snapshot;
    sdb_status status;

    sdb__snapshot_open(keyspace->db, &snapshot);
    status = sdb__keyspace_alive(keyspace);
    if (status == SDB_OK) status = sdb__pager_load_map(keyspace->db->pager);
    if (status == SDB_OK) status = sdb__keyspace_each_tree(keyspace, add_tree, taking);
    sdb__snapshot_close(keyspace->db, &snapshot);
    return status;
}

sdb_status sdb_keyspace_stat(sdb_keyspace *keyspace, sdb_keyspace_stats *out_stats)
{
    sdb_keyspace_stats s = {.size = sizeof s};
    const struct dictionary *dictionary;
    struct taking taking;

    if (!keyspace || !out_stats)
        return FAIL(SDB_INVALID, "sdb_keyspace_stat: an argument is NULL");
    if (out_stats->size < sizeof(size_t))
        return FAIL(SDB_INVALID, "sdb_keyspace_stat: set out_stats->size to "
                    "sizeof(sdb_keyspace_stats) first");
    TRY(sdb__db_alive(keyspace->db));
    if (db_is_guest(keyspace->db))
        return GUEST_ADMIN(keyspace->db, ADMIN_KEYSPACE_STAT, .keyspace = keyspace,
                           .result = out_stats);
    TRY(sdb__keyspace_hold_alive(keyspace));
    s.compression = (sdb_compression)(keyspace->state->packing & 0xff);
    s.level = keyspace->state->packing >> 8;
    (void)sdb__keyspace_packing(keyspace->db, keyspace->tree.id, &dictionary);
    s.dictionary_bytes = dictionary ? dictionary->size : 0;
    s.dictionaries = sdb__dict_count(keyspace->db, keyspace->tree.id);
    if (keyspace->lsm) {
        s.engine = (sdb_engine)(SDB_ENGINE_LSM + keyspace->lsm->strategy);
        s.merges = atomic_load(&keyspace->lsm->merges);
        s.merged_bytes = atomic_load(&keyspace->lsm->merged_bytes);
        s.put_bytes = atomic_load(&keyspace->lsm->put_bytes);
        s.held_up_ms = atomic_load(&keyspace->lsm->held_up_ns) / 1000000;
    }
    sdb__keyspace_release(keyspace);
    taking = (struct taking){keyspace->db, &s};
    TRY(walk_pages(keyspace, &taking));
    s.page_bytes = s.pages * sdb__pager_page_size(keyspace->db->pager);
    s.size = out_stats->size;
    memcpy(out_stats, &s, out_stats->size < sizeof s ? out_stats->size : sizeof s);
    return SDB_OK;
}
