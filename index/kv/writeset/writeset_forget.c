/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeset_forget.c: finds the deletions in memory that may be forgotten (forgetting.h).
 *
 *     put a   put b   savepoint   put c   delete b   delete c   delete d
 *
 * Only the deletion of c is a candidate. The savepoint needs the put of b, which the deletion must
 * therefore hide, and d was never put. The index tells these apart, so a keyspace with operations
 * that the index has passed over has no candidates.
 *
 * Costs: nothing unless a deletion has replaced a put; then a pass, and a sort of the candidates.
 */
#include <assert.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/writeset/placed.h"
#include "index/kv/writeset/writeset.h"

static struct write_entry *entry_of_op(const struct write_set *w, const struct kv_op *op)
{
    return sdb__write_index_find(&w->index, op->keyspace, op->key,
                                 write_hash(op->keyspace, op->key));
}

static void note_first_key(struct write_set *w)
{
    const struct write_chunk *chunk = w->first;

    while (chunk && !chunk->used) chunk = chunk->next;
    if (!chunk || w->spilled) return;
    const struct kv_op first = sdb__writes_op(chunk->data);

    w->forgetting.first_hash = write_hash(first.keyspace, first.key);
}

static void visit_revived(const struct write_set *w, const struct revived_ops *revived,
                          bool is_visited)
{
    for (size_t i = 0; i < revived->count; i++) {
        const struct kv_op op = sdb__writes_op(revived->ops[i]);
        struct write_entry *entry = entry_of_op(w, &op);

        if (entry) entry->is_visited = is_visited;
    }
}

static bool is_candidate(const struct write_set *w, const struct kv_op *op, const uint8_t *at)
{
    if (op->code != OP_DEL || op->superseded || (w->passed_keyspaces & keyspace_bit(op->keyspace)))
        return false;
    const struct write_entry *entry = entry_of_op(w, op);

    return entry && entry->link.at == at && entry->is_created &&
           (!entry->is_visited || MUTANT(forgetting_ignores_savepoints));
}

sdb_status sdb__writes_list_undone(struct write_set *w, const struct revived_ops *revived,
                                   struct undone_keys *out_undone)
{
    *out_undone = (struct undone_keys){0};
    if (!w->forgetting.txn) return SDB_OK;
    note_first_key(w);
    if (!w->undone_count) return SDB_OK;
    const size_t capacity = w->undone_count < w->index.count ? w->undone_count : w->index.count;

    if (!capacity) return SDB_OK;
    out_undone->deletions = sdb__mem_alloc(w->allocator, capacity * sizeof(struct placed));
    if (!out_undone->deletions) return SDB_NOMEM;
    visit_revived(w, revived, true);
    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next)
        for (const uint8_t *at = chunk->data, *end = at + chunk->used; at < end;) {
            struct kv_op op = {0};
            const size_t size = sdb__op_read(at, end, &op);

            if (is_candidate(w, &op, at)) {
                assert(out_undone->count < capacity);
                out_undone->deletions[out_undone->count++] = sdb__placed_make(&op, at, size, 0);
                out_undone->bytes += size;
            }
            at += size;
        }
    visit_revived(w, revived, false);
    return SDB_OK;
}

static uint8_t *code_of(const struct placed *deletion)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the set owns the operation */
    return (uint8_t *)(uintptr_t)deletion->at;
}

void sdb__writes_forget(struct write_set *w, struct undone_keys *undone)
{
    if (!undone->count) return;
    sdb__placed_sort(undone->deletions, undone->count);
    for (const struct placed *p = undone->deletions; p < undone->deletions + undone->count; p++) {
        const struct bytes key = {p->key, p->key_size};

        if (w->spill && !write_bounds_exclude(&w->spill->largest, p->keyspace, key) &&
            sdb__spill_may_hold(w->spill, w->spill->run_count, p->keyspace, key))
            continue;
        if (sdb__may_forget(&w->forgetting, p->keyspace, key)) *code_of(p) |= OP_SUPERSEDED;
    }
    sdb__forgetting_end_pass(&w->forgetting);
}

void sdb__writes_undone_done(const struct write_set *w, struct undone_keys *undone)
{
    for (size_t i = 0; i < undone->count; i++)
        *code_of(&undone->deletions[i]) &= (uint8_t)~OP_SUPERSEDED;
    sdb__mem_free(w->allocator, undone->deletions);
}
