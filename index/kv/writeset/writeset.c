/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeset.c
 *
 * Idea: operations are encoded once, in the log's form, into chunks; an index leads to the
 * newest one of each key. An operation that a later one replaces is marked, and unmarked again
 * when a savepoint is rolled back. Puts and deletions wait for the index until somebody asks,
 * unless their key was just looked up there. A large set passes over those on keyspaces that it
 * was never asked for, as the indexes of a table are not.
 * Should it be after all, the index is made anew, and passes over nothing from then on.
 * Invariants: I1 an operation lies whole in one chunk. I2 of the operations of an
 *   indexed key, the newest and what lies below merges is not superseded, and the index leads to
 *   it. I3 an operation that a later
 *   range covers is superseded, and the index does not lead to it. I4 while operations are passed
 *   over, no merge and no range is in memory. I5 the transaction sees no key in a gap (gaps.h).
 * Costs: a copy of key and value; for an indexed set one look into a table. A range has the entries
 *   be put in order, and removes those in it.
 * Not here: reading (writeset_find.c); spilling (writeset_spill.c); the set of deleted ranges
 *   (writeset_ranges.c); dropping superseded operations (writeset_compact.c, writeset_settle.c);
 *   savepoints (writeset_savepoint.c).
 */
#include "index/kv/writeset/writeset.h"

#include <assert.h>
#include <string.h>
#include <sdb/kv.h>

#include "engine/base/inline.h"
#include "engine/base/memory_limit.h"
#include "engine/base/clear.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/writeset/writeset_inner.h"

enum { CHUNK_FIRST = 4096, CHUNK_MOST = 256 * 1024, CHUNK_SLACK = 8 };
enum { CHUNK_SHARE = 64 }; /* of the memory limit, which is checked only when a chunk is full */
/* Many large values share chunks that get huge pages (mem.c). These are checked by count, too. */
enum { CHUNK_HUGE = 4 * 1024 * 1024, HUGE_SHARE = 16, HUGE_OP_MIN = 4096, OPS_PER_CHECK = 4096 };

void sdb__writes_init(struct write_set *w, const sdb_allocator *allocator, bool indexed)
{
    clear_memory(w, sizeof *w);
    w->allocator = w->nodes.allocator = allocator;
    w->indexed = indexed;
    atomic_init(&w->index.list.random, (uint64_t)(uintptr_t)w);
}

void sdb__writes_lend(struct write_set *w, struct write_room *room)
{
    struct write_chunk *chunk = (struct write_chunk *)(void *)room->bytes;

    assert(!w->indexed && !w->first);
    chunk->next = NULL;
    chunk->used = 0;
    chunk->capacity = sizeof room->bytes - sizeof *chunk;
    w->first = w->last = chunk;
    w->chunks = 1;
    w->chunk_bytes = chunk->capacity;
    w->lent = true;
}

void sdb__writes_may_spill(struct write_set *w, struct pager *pager, uint64_t limit_bytes,
                           _Atomic uint64_t *spilled_bytes)
{
    w->spilled_bytes = spilled_bytes;
    w->pager = pager;
    w->limit_bytes = limit_bytes;
}

void sdb__writes_empty(struct write_set *w)
{
    if (w->first && w->first->capacity > CHUNK_MOST) {
        free_chunks(w, w->first);
        w->first = NULL;
    } else if (w->first) {
        free_chunks(w, w->first->next);
        w->first->next = NULL;
        w->first->used = 0;
    }
    w->last = w->first;
    if (w->sorted) sdb__mem_free(w->allocator, w->sorted);
    w->sorted = NULL;
    w->ranges = NULL;
    w->found = NULL;
    w->has_replaced = w->has_missed = false;
    w->undone_count = 0;
    w->unordered_bytes = w->compacted_memory = 0;
    w->epoch++;
    w->undo_count = w->range_ops = w->late_count = w->passed_count = 0;
    w->late_keyspaces = w->passed_keyspaces = 0;
    w->marks_known = w->mark_count;
    sdb__write_index_empty(&w->index, w->allocator);
    sdb__arena_reset(&w->nodes);
}

/* Chooses the chunk for the next transaction, which is likely to be as large as this one. */
static void keep_fitting_chunk(struct write_set *w)
{
    const bool fits = !w->spill && w->last->capacity < CHUNK_MOST &&
                      w->last->capacity / CHUNK_SLACK <= w->bytes &&
                      (!w->pager || w->last->capacity <= w->limit_bytes / CHUNK_SHARE);
    struct write_chunk **link = &w->first;

    if (fits) {
        while (*link != w->last) link = &(*link)->next;
        *link = NULL;
    }
    free_chunks(w, w->first);
    w->first = fits ? w->last : NULL;
}

void sdb__writes_reset(struct write_set *w)
{
    if (w->chunk_bytes > CHUNK_FIRST && !w->lent) keep_fitting_chunk(w);
    w->mark_count = 0;
    if (w->gaps) sdb__gaps_clear(&w->gaps);
    sdb__writes_empty(w);
    sdb__spill_free(w->spill);
    w->spill = NULL;
    w->count = w->spilled = 0;
    w->bytes = w->dropped_bytes = w->asked_keyspaces = w->range_keyspaces = 0;
    w->large = w->merges = 0;
    w->may_not_rise = w->deletes_rows = false;
    w->bounds.used = w->id_ones = w->id_zeros = 0;
}

void sdb__writes_done(struct write_set *w)
{
    if (w->lent) { /* it has no more than chunks */
        free_chunks(w, w->first->next);
        return;
    }
    free_chunks(w, w->first);
    sdb__spill_free(w->spill);
    sdb__gaps_clear(&w->gaps);
    sdb__arena_done(&w->nodes);
    sdb__mem_free(w->allocator, w->index.buckets);
    sdb__mem_free(w->allocator, w->sorted);
    sdb__mem_free(w->allocator, w->undo);
    sdb__mem_free(w->allocator, w->marks);
    *w = (struct write_set){.allocator = w->allocator};
}

static inline bool has_room(const struct write_set *w, size_t size)
{
    return w->last && w->last->capacity - w->last->used >= size;
}

static inline bool is_check_due(const struct write_set *w)
{
    return w->count % OPS_PER_CHECK == OPS_PER_CHECK - 1;
}

static bool must_spill(const struct write_set *w, size_t size)
{
    return w->pager && w->count > w->spilled && sdb__writes_memory(w) + size > w->limit_bytes;
}

/* Makes sure that the last chunk has `size` bytes left. May compact or spill the set first. */
static sdb_status make_room(struct write_set *w, size_t size)
{
    struct write_chunk *chunk;
    size_t capacity;

    if (has_room(w, size) && (w->last->capacity != CHUNK_HUGE || !is_check_due(w)))
        return SDB_OK;
    if (w->indexed &&
        (must_spill(w, size) || sdb__writes_compaction_is_due(w, sdb__writes_memory(w))))
        TRY(sdb__writes_compact(w));
    if (must_spill(w, size)) TRY(sdb__writes_spill(w));
    if (has_room(w, size)) return SDB_OK;
    capacity = w->last ? w->last->capacity * 2 : CHUNK_FIRST;
    if (capacity > CHUNK_MOST) capacity = CHUNK_MOST;
    if (w->indexed && size >= HUGE_OP_MIN && w->chunk_bytes >= CHUNK_HUGE / 2 &&
        w->limit_bytes / HUGE_SHARE >= CHUNK_HUGE)
        capacity = CHUNK_HUGE;
    if (capacity < size) capacity = size;
    chunk = sdb__mem_alloc(w->allocator, sizeof *chunk + capacity);
    if (!chunk) return SDB_NOMEM;
    if (capacity == CHUNK_MOST) sdb__mem_populate(w->allocator, chunk->data, capacity);
    *chunk = (struct write_chunk){.capacity = capacity};
    if (w->last)
        w->last->next = chunk;
    else
        w->first = chunk;
    w->last = chunk;
    w->chunks++;
    w->chunk_bytes += capacity;
    return SDB_OK;
}

struct kv_op sdb__writes_op(const uint8_t *at)
{
    struct kv_op op = {0};

    writes_read_op(at, &op);
    return op;
}

/* Where the index will lead to an operation. */
struct index_place {
    struct write_entry *entry;
    uint32_t hash;
    bool is_new;
    struct write_link *below; /* where a merge that finds something remembers it */
};

/*
 * Memory for what the index will need, so that nothing can fail once the operation is written.
 * `entry` is that of its key, or NULL to look it up by place->hash.
 */
static inline __attribute__((always_inline)) sdb_status
prepare_index(struct write_set *w, const struct kv_op *op, struct write_entry *entry,
              struct index_place *place)
{
    if (!entry) entry = sdb__write_index_find(&w->index, op->keyspace, op->key, place->hash);
    place->below = NULL;
    if (w->mark_count && w->undo_count == w->undo_capacity)
        TRY(sdb__mem_reserve(w->allocator, &w->undo, &w->undo_capacity, w->undo_count + 1,
                             sizeof *w->undo));
    place->is_new = !entry;
    if (!entry) {
        if (w->index.count == w->index.capacity)
            TRY(sdb__write_index_grow(&w->index, w->allocator));
        entry = sdb__arena_alloc(&w->nodes, sizeof *entry);
        if (!entry) return SDB_NOMEM;
        entry->link = (struct write_link){NULL, NULL};
        entry->is_created = op->code != OP_DEL;
    } else if (w->merge_subsumes && op_is_sequence(op) &&
               sdb__writes_op(entry->link.at).code == OP_MERGE) {
        place->below = entry->link.before;
    } else if (op->code == OP_MERGE) {
        place->below = sdb__arena_alloc(&w->nodes, sizeof *place->below);
        if (!place->below) return SDB_NOMEM;
    }
    place->entry = entry;
    return SDB_OK;
}

/* Lets the index lead to the operation at `at`, which ends at `end`. */
static inline __attribute__((always_inline)) void
set_index(struct write_set *w, const struct index_place *place, const struct kv_op *op, uint8_t *at,
          const uint8_t *end)
{
    struct write_entry *entry = place->entry;
    struct write_link *link = &entry->link;

    if (w->mark_count) w->undo[w->undo_count++] = (struct write_undo){entry, *link, false};
    if (place->is_new) {
        const size_t head = (*at & ~OP_SUPERSEDED) == OP_TIMED ? OP_TIMED_HEAD : 0;
        const uint8_t *key = end - op->value.size - head - op->key.size;

        sdb__write_index_add(&w->index, entry, op->keyspace, (struct bytes){key, op->key.size},
                             place->hash);
    } else if (place->below == link->before) { /* it replaces only the last operation */
        *link->at |= OP_SUPERSEDED;
        w->has_replaced = true;
    } else if (place->below) {
        *place->below = *link;
    } else {
        set_superseded(link, true);
        w->has_replaced = true;
    }
    if (op->code == OP_DEL) w->undone_count += entry->is_created;
    *link = (struct write_link){at, place->below};
}

static APART size_t write_long_head(uint8_t *to, const struct kv_op *op, size_t *out_timed_size)
{
    uint8_t timed[OP_TIMED_HEAD];
    const size_t timed_size = sdb__op_timed_head(timed, op->code, op->time);
    const size_t size = sdb__op_head(to, timed_size ? OP_TIMED : op->code, op->keyspace,
                                     op->key.size, timed_size + op->value.size);

    if (timed_size) memcpy(to + size + op->key.size, timed, timed_size);
    *out_timed_size = timed_size;
    return size;
}

/* Encodes an operation behind the others; there is room. Returns where it stands. */
static INLINE uint8_t *write_op(struct write_set *w, const struct kv_op *op)
{
    const struct bytes key = op->key, value = op->value;
    uint8_t *const at = w->last->data + w->last->used;
    size_t head = 4, timed_size = 0;

    if (op->code < OP_TTL && !op->time && (op->keyspace | key.size | value.size) < 0x80) {
        /* as sdb__op_head would: each varint is one byte */
        put_u32(at, op->code | op->keyspace << 8 | (uint32_t)(key.size << 16 | value.size << 24));
    } else {
        size_t written;

        head = write_long_head(at, op, &written);
        timed_size = written;
    }
    const size_t size = head + key.size + timed_size + value.size;

    w->last->used += size;
    w->bytes += size;
    w->count++;
    w->id_ones |= op->keyspace;
    w->id_zeros |= ~op->keyspace;
    w->epoch++;
    if (key.size == sizeof(uint64_t)) memcpy(at + head, key.data, sizeof(uint64_t));
    else if (key.size) memcpy(at + head, key.data, key.size);
    if (value.size) memcpy(at + size - value.size, value.data, value.size);
    return at;
}

sdb_status sdb__writes_add(struct write_set *w, enum op_code code, uint32_t keyspace,
                           struct bytes key, struct bytes value, bool is_large)
{
    const struct kv_op op = {.code = code, .keyspace = keyspace, .key = key, .value = value};

    return sdb__writes_add_timed(w, &op, is_large);
}

/* Has the index know the operations that wait, but for those that it may pass over. */
static sdb_status index_late(struct write_set *w)
{
    const uint64_t wanted = w->count - w->spilled < PASSED_FROM ? UINT64_MAX : w->asked_keyspaces;

    while (w->late_count) {
        uint8_t *at = w->late->data + w->late_at;
        struct index_place place = {0};
        struct kv_op op;
        size_t size;

        if (w->late_at == w->late->used) {
            w->late = w->late->next;
            w->late_at = 0;
            continue;
        }
        size = sdb__op_read(at, w->late->data + w->late->used, &op);
        know_marks(w, w->count - w->late_count);
        if (wanted & keyspace_bit(op.keyspace)) {
            place.hash = write_hash(op.keyspace, op.key);
            TRY(prepare_index(w, &op, NULL, &place));
            set_index(w, &place, &op, at, at + size);
        } else {
            w->passed_keyspaces |= keyspace_bit(op.keyspace);
            w->passed_count++;
        }
        w->late_at += size;
        w->late_count--;
    }
    w->late_keyspaces = 0;
    if (!w->passed_keyspaces) w->unordered_bytes = 0;
    know_marks(w, w->count);
    return SDB_OK;
}

/*
 * Has all operations in memory wait again: what savepoints undo has to be in the order of the
 * operations, so those that were passed over cannot just be added.
 */
static void unindex(struct write_set *w)
{
    const uint64_t keyspaces = w->index.keyspaces;

    assert(!w->merges && !w->range_ops);
    for (struct write_chunk *chunk = w->first; chunk; chunk = chunk->next)
        for (uint8_t *at = chunk->data, *end = at + chunk->used; at < end;) {
            struct kv_op op;

            if (!MUTANT(index_anew_keeps_marks)) *at &= (uint8_t)~OP_SUPERSEDED;
            at += sdb__op_read(at, end, &op);
        }
    sdb__write_index_empty(&w->index, w->allocator);
    sdb__arena_reset(&w->nodes);
    w->index.keyspaces = w->late_keyspaces = keyspaces;
    w->ranges = NULL;
    w->found = NULL;
    w->unordered_bytes = w->chunk_bytes;
    w->epoch++;
    w->asked_keyspaces = UINT64_MAX;
    w->passed_keyspaces = 0;
    w->undo_count = w->marks_known = w->passed_count = w->late_at = w->undone_count = 0;
    w->late_count = w->count - w->spilled;
    w->late = w->first;
}

/* Has the index know all operations on keyspaces with these bits. */
static sdb_status index_all(struct write_set *w, uint64_t keyspaces)
{
    w->asked_keyspaces |= keyspaces;
    if (w->passed_keyspaces & keyspaces) unindex(w);
    return index_late(w);
}

sdb_status sdb__writes_index_all(struct write_set *w)
{
    return index_all(w, UINT64_MAX);
}

sdb_status sdb__writes_ready(struct write_set *w, uint32_t keyspace)
{
    w->asked_keyspaces |= keyspace_bit(keyspace);
    return writes_are_late(w, keyspace) ? index_all(w, keyspace_bit(keyspace)) : SDB_OK;
}

/* May the index learn of it later? What merges and ranges come upon has to be known at once. */
static bool may_wait(const struct write_set *w, const struct kv_op *op)
{
    return (op->code == OP_PUT || op->code == OP_DEL) && !w->merges && !w->range_ops;
}

/* The entry that the last read has found, if the operation replaces it and none is waiting. */
static INLINE struct write_entry *found_entry(const struct write_set *w, const struct kv_op *op)
{
    struct write_entry *entry = w->found;

    return entry && !w->late_count && op_replaces(op->code) &&
                   (!entry->removed || MUTANT(write_reuses_removed_entry)) &&
                   write_entry_is_for(entry, op->keyspace, op->key) ? entry : NULL;
}

/* Whether the last read has probably looked for the operation's key, and none is waiting. */
static INLINE bool was_missed(struct write_set *w, const struct kv_op *op)
{
    if (!w->has_missed || w->late_count || write_hash(op->keyspace, op->key) != w->missed_hash)
        return false;
    w->has_missed = false;
    return !(w->passed_keyspaces & keyspace_bit(op->keyspace));
}

/* Returns true if the key is above all that the set has had in its keyspace. */
static INLINE bool raise_bound(struct write_set *w, const struct kv_op *op)
{
    const bool is_above = (op->code != OP_DEL || !MUTANT(write_bound_misses_delete)) &&
                          write_bounds_add(&w->bounds, op->keyspace, op->key);

    if (!is_above || op->code != OP_PUT) w->may_not_rise = true;
    return is_above;
}

/* Adds an operation that the index learns of at once. `entry` is its key's, or else `hash`. */
static APART sdb_status add_indexed(struct write_set *w, const struct kv_op *op,
                                    struct write_entry *entry, uint32_t hash)
{
    struct index_place place = {.hash = hash};

    if (entry) w->may_not_rise = true;
    else (void)raise_bound(w, op);
    TRY(prepare_index(w, op, entry, &place));
    uint8_t *at = write_op(w, op);

    set_index(w, &place, op, at, w->last->data + w->last->used);
    return SDB_OK;
}

/* Adds a put or deletion that is indexed later, if ever. */
static INLINE void add_late(struct write_set *w, const struct kv_op *op, size_t size)
{
    const uint64_t bit = keyspace_bit(op->keyspace);

    /* A deletion also stands for the put that it may replace, taken to be of average size. */
    if (!raise_bound(w, op))
        w->unordered_bytes +=
            size + (op->code == OP_DEL ? w->chunk_bytes / (w->count - w->spilled + 1) : 0);
    write_index_note(&w->index, op->keyspace);
    if (!w->late_count && (w->passed_keyspaces & bit)) {
        w->passed_count++;
    } else {
        w->late_keyspaces |= bit;
        if (!w->late_count++) {
            w->late = w->last;
            w->late_at = w->last->used;
        }
    }
    (void)write_op(w, op);
}

/* There is room for `size` bytes, which is at least what the operation takes. */
static INLINE sdb_status add_op(struct write_set *w, const struct kv_op *op, size_t size)
{
    struct write_entry *entry;

    if (!w->indexed) {
        (void)write_op(w, op);
        return SDB_OK;
    }
    assert(!w->sorted);
    entry = found_entry(w, op);
    if (entry) return add_indexed(w, op, entry, 0);
    if (SELDOM(!may_wait(w, op))) {
        TRY(index_all(w, UINT64_MAX));
        return add_indexed(w, op, NULL, write_hash(op->keyspace, op->key));
    }
    if (was_missed(w, op)) return add_indexed(w, op, NULL, w->missed_hash);
    add_late(w, op, size);
    return SDB_OK;
}

static APART sdb_status add_with_upkeep(struct write_set *w, const struct kv_op *op, bool is_large,
                                        size_t size)
{
    TRY(make_room(w, size));
    const uint8_t *at = w->last->data + w->last->used;

    TRY(add_op(w, op, size));
    if (w->gaps && op->code != OP_DEL && !MUTANT(put_leaves_gap))
        sdb__gaps_remove_key(&w->gaps, op->keyspace, sdb__writes_op(at).key);
    w->large += is_large;
    w->merges += op->code == OP_MERGE;
    return SDB_OK;
}

sdb_status sdb__writes_add_timed(struct write_set *w, const struct kv_op *op, bool is_large)
{
    const size_t size = OP_HEAD_MOST + op->key.size + OP_TIMED_HEAD + op->value.size;

    if (SELDOM(w->gaps || is_large || op->code == OP_MERGE || !has_room(w, size) ||
               is_check_due(w)))
        return add_with_upkeep(w, op, is_large, size);
    return add_op(w, op, size);
}

/* ---- ranges ------------------------------------------------------------------------------- */

/*
 * The first entry of the index, which is in order, in a range, behind `after` if that is given;
 * NULL: no more.
 */
static struct skip_node *entry_in(const struct write_set *w, uint32_t keyspace, struct bytes lower,
                                  const struct bytes *upper, const struct skip_node *after)
{
    struct skip_node *entry = after ? skip_next(after)
                                    : sdb__skip_seek(&w->index.list, keyspace, lower.data,
                                                     lower.size);

    if (!entry || entry->group != keyspace) return NULL;
    if (upper && compare_bytes(entry->key, entry->key_size, upper->data, upper->size) >= 0)
        return NULL;
    return entry;
}

/* Takes the entries in a range out of the index; the memory to undo it is there. */
static void hide_entries(struct write_set *w, uint32_t keyspace, struct bytes lower,
                         const struct bytes *upper)
{
    struct skip_node *node;

    while ((node = entry_in(w, keyspace, lower, upper, NULL)) != NULL) {
        struct write_entry *entry = write_entry_of(node);

        set_superseded(&entry->link, true);
        w->has_replaced = true;
        if (w->mark_count) w->undo[w->undo_count++] = (struct write_undo){entry, entry->link, true};
        sdb__write_index_remove(&w->index, entry);
    }
}

sdb_status sdb__writes_add_range(struct write_set *w, uint32_t keyspace, struct bytes lower,
                                 const struct bytes *upper)
{
    const struct kv_op op = {.code = OP_DELRANGE, .keyspace = keyspace, .key = lower,
                          .value = upper ? *upper : (struct bytes){NULL, 0}};
    const struct skip_node *entry = NULL;
    size_t hidden = 0;
    struct kv_op written;

    TRY(make_room(w, OP_HEAD_MOST + lower.size + op.value.size));
    w->range_keyspaces |= keyspace_bit(keyspace);
    w->may_not_rise = true;
    if (!w->indexed) {
        (void)write_op(w, &op);
        w->range_ops++;
        return SDB_OK;
    }
    TRY(index_all(w, UINT64_MAX));
    TRY(sdb__write_ranges_reserve(w));
    if (write_index_may_have(&w->index, keyspace))
        TRY(sdb__write_index_order(&w->index, keyspace, w->allocator, &w->nodes));
    while (w->mark_count && (entry = entry_in(w, keyspace, lower, upper, entry)) != NULL) hidden++;
    if (hidden)
        TRY(sdb__mem_reserve(w->allocator, &w->undo, &w->undo_capacity, w->undo_count + hidden,
                             sizeof *w->undo));
    written = sdb__writes_op(write_op(w, &op));
    hide_entries(w, keyspace, lower, upper);
    sdb__write_ranges_add(w, &written);
    w->range_ops++;
    return SDB_OK;
}
