/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_probe.c: reads the pages that a commit will change, before it is logged.
 *
 * A logged commit that cannot be applied kills the handle, and fails again in every replay. One
 * damaged page would then lock the whole file. A leaf that takes buffered puts is not read, because
 * a replay does not use its stored image (engine/pager/change_buffer.c).
 *
 * Costs: a descent through the inner nodes for each operation. The leaves would be read anyway,
 * but those of a commit that exceeds the cache are read twice. The probe is skipped while the whole
 * database is cached, and the descent for a single put that fits at the end of the last leaf.
 */
#include "index/kv/txn/write_probe.h"

#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/mapped_read.h"
#include "index/btree/btree_append.h"
#include "index/btree/btree_buffered.h"
#include "index/btree/node.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/txn/commit.h"

struct write_probe {
    sdb_db *db;
    const struct write_set *writes;
    const sdb_keyspace *keyspace;
    const struct kv_op *op;
    struct change_plan *plan;
    uint64_t read_bytes;
    uint8_t *sound; /* a bit for each page id: a leaf that was read, and may have been evicted */
    size_t sound_size;
};

bool sdb__writes_will_buffer(const sdb_keyspace *keyspace, const struct write_set *writes,
                             const struct kv_op *op, uint64_t missing, struct change_plan *plan)
{
    sdb_db *db = keyspace->db;
    const uint64_t own_snapshots = writes->indexed;
    const bool keeps_versions =
        db->snapshot_count > own_snapshots || (writes->count > QUIET_MOST && db->shared);

    return db->looking && !keeps_versions && op->code == OP_PUT && !op->time && !keyspace->lsm &&
           sdb__btree_would_buffer(db->pager, plan, missing, op->key, op->value);
}

static bool is_sound_leaf(const struct write_probe *probe, uint64_t id)
{
    return id / 8 < probe->sound_size && (probe->sound[id / 8] >> id % 8 & 1);
}

/* Keeps a commit that exceeds the cache from reading a leaf again for each of its keys. */
static sdb_status note_sound_leaf(struct write_probe *probe, uint64_t id)
{
    struct pager *pager = probe->db->pager;
    const size_t old_size = probe->sound_size;
    struct page page;
    bool is_leaf;

    TRY(sdb__pager_latch_shared(pager, id, &page));
    is_leaf = node_level((struct node){page.data, sdb__pager_page_size(pager)}) == 0;
    sdb__pager_unlatch_shared(pager, &page);
    if (!is_leaf) return SDB_OK;
    TRY(sdb__mem_reserve(probe->db->allocator, &probe->sound, &probe->sound_size,
                         (size_t)(id / 8) + 1, 1));
    memset(probe->sound + old_size, 0, probe->sound_size - old_size);
    probe->sound[id / 8] |= (uint8_t)(1U << id % 8);
    return SDB_OK;
}

static sdb_status probe_key(struct write_probe *probe, const struct btree *tree, struct bytes key)
{
    uint64_t missing = PAGE_NONE;
    sdb_status status;

    if (key.size <= btree_key_most(sdb__pager_page_size(tree->pager))) {
        missing = sdb__btree_missing(tree, key, false);
        if (missing == PAGE_NONE || is_sound_leaf(probe, missing) ||
            sdb__writes_will_buffer(probe->keyspace, probe->writes, probe->op, missing,
                                    probe->plan))
            return SDB_OK;
    }
    probe->read_bytes += sdb__pager_page_size(tree->pager);
    status = sdb__btree_get(tree, key, sdb__btree_ignore, NULL);
    if (status == SDB_OK && missing != PAGE_NONE &&
        probe->read_bytes > sdb__cache_bytes(probe->db) / 4)
        status = note_sound_leaf(probe, missing);
    return status;
}

/* A range delete reads only the leaves at its two edges. */
static sdb_status probe_edges(void *context, const struct btree *tree)
{
    struct write_probe *probe = context;
    const struct bytes *upper = op_upper(probe->op);
    struct btree_leaf leaf = {.allocator = probe->db->allocator};
    sdb_status status;

    TRY(probe_key(probe, tree, probe->op->key));
    if (upper) return probe_key(probe, tree, *upper);
    status = sdb__btree_leaf_read(tree, (struct btree_place){.end = true}, true, 1, NULL, NULL,
                                  &leaf);
    sdb__btree_leaf_done(&leaf);
    return status;
}

/* Another operation could fill that leaf, or make the tree forget it. */
static bool is_lone_append(const struct write_probe *probe)
{
    const struct kv_op *op = probe->op;

    return probe->writes->count == 1 && !probe->writes->large && op->code == OP_PUT &&
           sdb__btree_last_leaf_takes(&probe->keyspace->tree, op->key,
                                      op->value.size + (op->time ? NODE_EXPIRY_HEAD : 0));
}

static sdb_status probe_op(void *context, const struct kv_op *op)
{
    struct write_probe *probe = context;
    sdb_keyspace *keyspace = sdb__keyspace_by_id(probe->db, op->keyspace);

    if (!keyspace || op->superseded) return SDB_OK;
    probe->keyspace = keyspace;
    probe->op = op;
    if (op->code == OP_DELRANGE) return sdb__keyspace_each_tree(keyspace, probe_edges, probe);
    if (!op_replaces(op->code) && op->code != OP_MERGE) return SDB_OK;
    if (keyspace->lsm && atomic_load(&keyspace->lsm->has_large))
        TRY(probe_key(probe, &keyspace->lsm->large->tree, op->key));
    return is_lone_append(probe) ? SDB_OK : probe_key(probe, &keyspace->tree, op->key);
}

sdb_status sdb__writes_probe(sdb_db *db, const struct write_set *writes)
{
    struct change_plan plan;
    struct write_probe probe = {.db = db, .writes = writes, .plan = &plan};
    sdb_status status;

    if (db->is_memory || sdb__pager_is_all_cached(db->pager)) return SDB_OK;
    plan.cells = 0;
    const bool is_mapped = pager_mmap_limit(db->pager) != 0;

    if (is_mapped) sdb__mapped_reads_suspend();
    status = sdb__commit_each_key(writes, probe_op, &probe);
    if (is_mapped) sdb__mapped_reads_resume();
    if (probe.sound) sdb__mem_free(db->allocator, probe.sound);
    return status;
}
