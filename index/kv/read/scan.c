/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan.c
 *
 * Idea: a leaf and the versions of its keys are copied at one instant (under the leaf's latch);
 * what the snapshot sees in that range is then fixed for good, and is merged from the two copies
 * without any latch.
 *
 *     leaf      a=3   c=1   e=9          at snapshot 5:  a=2 (version), c=1, d=7 (version: deleted
 *     since),
 *     versions  a:2   d:7   e:absent                     e is not there yet
 *
 * Who seeks may want one entry, or all: so a scan copies a few cells first, twice as many each time
 * that it comes to their end, and in the end whole leaves. All parts of a copy are of the same
 * instant: the leaf has not changed since the first, or it is read again. Any number of deleted
 * keys may lie between a leaf's fences, so versions are copied in growing batches too, starting at
 * the scan's position. At the end of a batch the leaf is read again.
 *
 * A cell that leads to a layer of longer keys is entered when the scan comes to it, by seeking anew
 * from the root: the layer may be gone by then, and its keys be among the versions of the leaf
 * around it.
 * Invariants: I1 keys come strictly in order. I2 every key that the snapshot sees comes exactly
 *   once: a copy says all about the keys up to its fence or its last version, and the next begins
 *   where it ends.
 * Costs: a page copy a leaf (a few cells, at a seek), a key copy an entry; some dozens of
 * instructions for an entry with nothing special about it (sdb__scan_step). Not here: a
 * transaction's own changes (cursor.c); long runs of dead entries (scan_gaps.c).
 */
#include "index/kv/read/scan.h"

#include <limits.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/mapped_read.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/range.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/read.h"

enum { CELLS_FIRST = 4, CELLS_SHORT_RANGE = 16, CELLS_MOST = 32 };
enum { VERSIONS_FIRST = 8, VERSIONS_MAX = 256 };

void sdb__scan_init(struct scan *scan, sdb_keyspace *keyspace, const struct snapshot *snapshot)
{
    const sdb_allocator *allocator = keyspace->db->allocator;

    *scan = (struct scan){.keyspace = keyspace, .snapshot = snapshot, .tree = &keyspace->tree,
                          .leaf = {.allocator = allocator}, .cells_first = CELLS_FIRST,
                          .ahead = {.allocator = allocator}, .memory = {.allocator = allocator}};
}

/* A short range read tends to follow another: the next seek copies as many cells as this used. */
static void note_range_length(struct scan *scan)
{
    const struct btree_leaf *leaf = &scan->leaf;
    unsigned used = scan->walk.backward ? leaf->slot - scan->slot : scan->slot - leaf->slot;

    if (leaf->from == leaf->to) return;
    scan->cells_first = used > CELLS_FIRST && used <= CELLS_SHORT_RANGE ? used : CELLS_FIRST;
}

void sdb__scan_reset(struct scan *scan, sdb_keyspace *keyspace, const struct snapshot *snapshot)
{
    note_range_length(scan);
    scan->keyspace = keyspace;
    scan->snapshot = snapshot;
    scan->kind = SCAN_WHOLE;
    scan->tree = &keyspace->tree;
    scan->version_count = 0;
    scan->slot = scan->leaf.from = scan->leaf.to = 0; /* nothing is copied */
    scan->from_version = NULL;
    scan->key.size = 0;
    scan->has_lower = scan->has_upper = false;
    scan->gaps = NULL;
    scan->expiry = scan->steps = 0;
}

void sdb__scan_table(struct scan *scan, enum scan_kind kind, const struct lsm_table *table)
{
    scan->kind = kind;
    scan->tree = &table->tree;
    scan->frozen_at = &table->frozen_at;
}

void sdb__scan_limit(struct scan *scan, const struct bytes *lower, const struct bytes *upper)
{
    scan->has_lower = lower != NULL;
    if (lower) scan->lower = *lower;
    scan->has_upper = upper != NULL;
    if (upper) scan->upper = *upper;
}

void sdb__scan_rest(struct scan *scan)
{
    if (scan->lsm) sdb__lsm_scan_rest(scan);
    sdb__btree_ahead_stop(&scan->ahead);
    sdb__btree_leaf_unpin(&scan->leaf);
}

void sdb__scan_done(struct scan *scan)
{
    const sdb_allocator *allocator = scan->leaf.allocator; /* the keyspace may have been retired */

    if (scan->lsm) sdb__lsm_scan_done(scan);
    if (scan->remote) sdb__guest_scan_done(scan);
    sdb__btree_ahead_done(&scan->ahead);
    sdb__btree_leaf_done(&scan->leaf);
    sdb__arena_done(&scan->memory);
    sdb__mem_free(allocator, scan->versions);
    sdb__buffer_done(allocator, &scan->room);
    sdb__buffer_done(allocator, &scan->bound);
    sdb__buffer_done(allocator, &scan->key);
    sdb__buffer_done(allocator, &scan->previous);
    sdb__buffer_done(allocator, &scan->dead_key);
    sdb__dead_run_done(&scan->run, allocator);
}

static const sdb_allocator *allocator_of(const struct scan *scan)
{
    return scan->keyspace->db->allocator;
}

static sdb_status copy_bytes(struct scan *scan, const void *data, size_t size, struct bytes *out)
{
    void *copy = sdb__arena_alloc(&scan->memory, size ? size : 1);

    if (!copy) return SDB_NOMEM;
    if (size) memcpy(copy, data, size);
    *out = (struct bytes){copy, size};
    return SDB_OK;
}

/* Whether a value is gone for the snapshot. A gap that contains it depends on its expiry. */
static inline bool has_expired(struct scan *scan, uint64_t expiry)
{
    if (!is_gone(expiry, scan->snapshot->now_ms)) return false;
    if (expiry > scan->expiry && expiry != EXPIRY_DELETED) scan->expiry = expiry;
    return true;
}

/* Copies a version. SDB_END: the batch is full. */
static sdb_status add_version(void *context, struct bytes key, const struct version *version)
{
    struct scan *scan = context;
    struct scan_version *v;

    TRY(sdb__mem_reserve(allocator_of(scan), &scan->versions, &scan->version_capacity,
                         scan->version_count + 1, sizeof *scan->versions));
    v = &scan->versions[scan->version_count];
    if (scan->version_count == scan->version_limit) {
        *v = (struct scan_version){0};
        scan->version_count++;
        scan->has_more_versions = true;
        return SDB_END;
    }
    if (scan->kind == SCAN_TOP && version->commit > atomic_load(scan->frozen_at)) {
        *v = (struct scan_version){.kind = VERSION_ABSENT, .commit = UINT64_MAX, .is_later = true};
    } else {
        *v = (struct scan_version){.kind = version->kind, .extent = version->extent,
                                   .commit = version->commit, .expiry = version->expiry,
                                   .is_gone = has_expired(scan, version->expiry)};
        TRY(copy_bytes(scan, version->data, version->size, &v->value));
    }
    TRY(copy_bytes(scan, key.data, key.size, &v->key));
    scan->version_count++;
    return SDB_OK;
}

static void reverse_versions(struct scan *scan)
{
    for (size_t low = 0, high = scan->version_count; low + 1 < high; low++, high--) {
        struct scan_version swap = scan->versions[low];

        scan->versions[low] = scan->versions[high - 1];
        scan->versions[high - 1] = swap;
    }
}

/* Copies a batch of versions from the scan's position to the fence that it moves to. */
static sdb_status copy_versions(struct scan *scan, const struct btree_leaf *leaf)
{
    /* of a layer's keys: the key that is just `outer` is not in it */
    static const uint8_t least[1] = {0};
    struct version_walk walk = scan->walk;
    struct bytes fence = walk.backward ? node_lower(leaf->node) : node_upper(leaf->node);
    sdb_status status;

    if (walk.backward && leaf->outer_size && !fence.size) fence = (struct bytes){least, 1};
    sdb__arena_reset(&scan->memory);
    scan->bound.size = 0;
    TRY(sdb__buffer_append(allocator_of(scan), &scan->bound, leaf->outer, leaf->outer_size));
    TRY(sdb__buffer_append(allocator_of(scan), &scan->bound, fence.data, fence.size));
    fence = view(&scan->bound);
    walk.keyspace = scan->keyspace->tree.id;
    walk.snapshot = scan->snapshot->commit;
    walk.prefix = (struct bytes){leaf->outer, leaf->outer_size};
    walk.end = walk.backward || !node_is_last(leaf->node) ? &fence : NULL;
    status = sdb__versions_walk(&scan->keyspace->db->versions, &walk, add_version, scan);
    scan->steps += walk.steps;
    if (walk.backward) reverse_versions(scan);
    return status == SDB_END ? SDB_OK : status;
}

/* Called at an instant at which the leaf is as it was copied. */
static sdb_status gather(void *context, const struct btree_leaf *leaf)
{
    struct scan *scan = context;

    scan->version_count = 0;
    scan->has_more_versions = false;
    scan->has_no_versions =
        atomic_load_explicit(&scan->keyspace->db->versions.count, memory_order_acquire) == 0 ||
        scan->kind == SCAN_TABLE;
    return scan->has_no_versions ? SDB_OK : copy_versions(scan, leaf);
}

/*
 * Copies the leaf at `place`, at most `most` cells of it (0: all), and stands at one side of
 * place.key. For START_AFTER_PREFIX, the prefix is that key without its last byte: it names a layer
 * that the scan has left, or enters from its end.
 */
static sdb_status load(struct scan *scan, struct btree_place place, bool before,
                       enum version_side side, unsigned most)
{
    scan->walk.start = place.key;
    if (side == START_AFTER_PREFIX && place.key.size) scan->walk.start.size--;
    scan->prefetch_left = 0;
    scan->extent_stamp = sdb__extent_cache_stamp(scan->tree->pager);
    scan->maps_values = mapped_reads_are_on(scan->tree->pager);
    scan->walk.side = side;
    scan->walk.backward = before;
    if (!MUTANT(scan_led_by_an_old_place)) scan->at = UINT_MAX; /* it has passed nothing here */
    TRY(sdb__btree_leaf_read(scan->tree, place, before, most, gather, scan,
                             &scan->leaf));
    scan->slot = scan->leaf.slot;
    if (scan->leaf.found && side == START_AFTER_KEY) scan->slot++;
    scan->version = before ? scan->version_count : 0;
    return SDB_OK;
}

/* How many cells to copy this time. */
static unsigned next_cells(struct scan *scan)
{
    unsigned cells = scan->cells;

    scan->cells = cells < CELLS_MOST ? 2 * cells : 0;
    return cells;
}

/* Aims the prefetching at the leaf after the copied one, if read-ahead has listed it. */
static void aim_prefetch(struct scan *scan)
{
    const struct btree_ahead *ahead = &scan->ahead;
    struct pager *pager = scan->tree->pager;
    const unsigned next = ahead->count - (ahead->look_at - ahead->steps) + 1;
    struct optimistic seen;

    if (next == 0 || next >= ahead->count || ahead->ids[next - 1] != scan->leaf.source.id ||
        (!sdb__optimistic_look(pager, ahead->ids[next], &seen) &&
         !mapped_look_verified(pager, ahead->ids[next], &seen)))
        return;
    scan->prefetch = seen.data;
    scan->prefetch_left = scan->leaf.node.size;
}

/* Loads the leaf that follows in the direction of the scan. */
static sdb_status load_next(struct scan *scan, struct btree_place place, bool before)
{
    bool after_layer = !before && place.layers < scan->leaf.layers;

    if (scan->leaf.layers == 0)
        btree_ahead_step(scan->tree, place, before, &scan->ahead);
    TRY(load(scan, place, before, after_layer ? START_AFTER_PREFIX : START_BEFORE_KEY,
             next_cells(scan)));
    aim_prefetch(scan);
    return SDB_OK;
}

/* Reads the leaf again with the next batch of versions. The last one has just been passed. */
static sdb_status load_versions(struct scan *scan, bool before)
{
    const struct scan_version *last = &scan->versions[before ? scan->version : scan->version - 1];

    TRY(sdb__buffer_set(allocator_of(scan), &scan->room, last->key));
    if (scan->version_limit < VERSIONS_MAX) scan->version_limit *= 2;
    return load(scan, (struct btree_place){view(&scan->room), BTREE_NATURAL, false}, before,
                before ? START_BEFORE_KEY : START_AFTER_KEY, next_cells(scan));
}

/* Makes `key` the entry's key: that of a slot. Leaves room for the next one's (scan_step.c). */
static sdb_status set_slot_key(struct scan *scan, unsigned slot, struct buffer *key)
{
    struct node n = scan->leaf.node;
    size_t outer = scan->leaf.outer_size;

    TRY(sdb__buffer_reserve(allocator_of(scan), key,
                            outer + node_prefix_size(n) + node_suffix(n, slot).size + LEAF_SLACK));
    if (outer) memcpy(key->data, scan->leaf.outer, outer);
    key->size = outer + sdb__node_key(n, slot, key->data + outer);
    return SDB_OK;
}

static bool is_layer(const struct scan *scan, unsigned slot)
{
    enum node_kind kind;

    (void)node_payload(scan->leaf.node, slot, &kind);
    return kind == NODE_LAYER;
}

/*
 * True when a slot's value has expired for the snapshot. One that knows of no expiries costs a
 * branch. A dropped LSM keyspace that a new owner has restored is one tree, with tombstones in it.
 */
static bool slot_is_gone(struct scan *scan, unsigned slot)
{
    struct bytes payload;
    enum node_kind kind;

    if (!(scan->snapshot->now_ms |
          atomic_load_explicit(&scan->keyspace->dropped, memory_order_relaxed)) ||
        scan->kind != SCAN_WHOLE)
        return false;
    payload = node_payload(scan->leaf.node, slot, &kind);
    return has_expired(scan, node_take_expiry(&kind, &payload));
}

static sdb_status stand_at_slot(struct scan *scan, unsigned slot)
{
    TRY(set_slot_key(scan, slot, &scan->previous));
    scan_take_key(scan, scan->previous.size);
    scan->from_version = NULL;
    scan->at = slot;
    return SDB_OK;
}

/* Is a version something to stand at? */
static bool is_there(const struct scan *scan, const struct scan_version *v)
{
    return scan->kind != SCAN_WHOLE || (v->kind != VERSION_ABSENT && !v->is_gone);
}

static sdb_status stand_at_version(struct scan *scan, const struct scan_version *version)
{
    scan->previous.size = 0;
    TRY(sdb__buffer_append(allocator_of(scan), &scan->previous, version->key.data,
                           version->key.size));
    scan_take_key(scan, scan->previous.size);
    scan->from_version = version;
    return SDB_OK;
}

/* Memory for any key that leaf_after and leaf_before may write. */
static sdb_status ready_room(struct scan *scan)
{
    return sdb__buffer_reserve(allocator_of(scan), &scan->room,
                               scan->leaf.outer_size + scan->leaf.node.size / 8 + 8);
}

/* A slot's key in `room`, as a place of its own. */
static sdb_status slot_place(struct scan *scan, unsigned slot, struct btree_place *out)
{
    TRY(set_slot_key(scan, slot, &scan->room));
    *out = (struct btree_place){{scan->room.data, scan->room.size}, BTREE_NATURAL, false};
    return SDB_OK;
}

/*
 * The key of a slot, or of a version if that is further along in the direction of the scan: what
 * has been passed last. A slot or version that is not there (`has_…` false) does not count.
 */
static sdb_status passed_place(struct scan *scan, bool has_slot, unsigned slot, bool has_version,
                               size_t version, int direction, struct btree_place *out)
{
    struct bytes at = has_version ? scan->versions[version].key : (struct bytes){NULL, 0};

    scan->room.size = 0;
    if (has_slot) TRY(set_slot_key(scan, slot, &scan->room));
    if (has_version &&
        (!has_slot || direction * compare_bytes(at.data, at.size, scan->room.data,
                                                scan->room.size) > 0)) {
        scan->room.size = 0;
        TRY(sdb__buffer_append(allocator_of(scan), &scan->room, at.data, at.size));
    }
    *out = (struct btree_place){{scan->room.data, scan->room.size}, BTREE_NATURAL, false};
    return SDB_OK;
}

/*
 * Copies more of the leaf, now that the scan has come to cells that were left out; if the leaf has
 * changed, reads it whole, from where the scan is. There is a cell that was copied: it has been
 * passed.
 */
static sdb_status load_more(struct scan *scan, bool before)
{
    struct btree_place place = {{scan->key.data, scan->key.size}, BTREE_NATURAL, false};
    bool stands = scan->version_count == 0 && scan->slot > scan->leaf.from &&
                  !scan->from_version && scan->at == scan->slot - 1;

    if (before)
        TRY(passed_place(scan, scan->slot < scan->leaf.to, scan->slot,
                         scan->version < scan->version_count, scan->version, -1, &place));
    else if (!stands) /* where `key` says */
        TRY(passed_place(scan, scan->slot > scan->leaf.from, scan->slot - 1, scan->version > 0,
                         scan->version - 1, 1, &place));
    if (sdb__btree_leaf_more(scan->tree, before, next_cells(scan), &scan->leaf))
        return SDB_OK;
    return load(scan, place, before, before ? START_BEFORE_KEY : START_AFTER_KEY, 0);
}

static bool begins_with(struct bytes key, struct bytes prefix)
{
    return key.size >= prefix.size &&
           (prefix.size == 0 || memcmp(key.data, prefix.data, prefix.size) == 0);
}

sdb_status sdb__scan_pause(struct scan *scan, struct bytes key)
{
    scan->steps += DEAD_BATCH;
    TRY(sdb__buffer_set(allocator_of(scan), &scan->dead_key, key));
    return SCAN_PAUSED;
}

static sdb_status pause_at_slot(struct scan *scan, unsigned slot)
{
    TRY(set_slot_key(scan, slot, &scan->room));
    return sdb__scan_pause(scan, view(&scan->room));
}

/* Moves to the next entry of one tree, or pauses. */
static sdb_status move_forward(struct scan *scan)
{
    for (unsigned dead = 0;;) {
        bool has_slot = scan->slot < node_count(scan->leaf.node);
        bool has_version = scan->version < scan->version_count;
        const struct scan_version *v = has_version ? &scan->versions[scan->version] : NULL;
        struct btree_place place;
        int order = has_slot ? -1 : 1; /* slot's key against version's */

        if (scan->has_more_versions && scan->version + 1 == scan->version_count) {
            TRY(load_versions(scan, false));
            continue;
        }
        if (has_slot && scan->slot >= scan->leaf.to) {
            TRY(load_more(scan, false));
            continue;
        }
        if (!has_slot && !has_version) {
            TRY(ready_room(scan));
            if (!sdb__btree_leaf_after(&scan->leaf, scan->room.data, &place)) return SDB_END;
            TRY(load_next(scan, place, false));
            continue;
        }
        if (has_slot && has_version) {
            TRY(slot_place(scan, scan->slot, &place));
            order = compare_bytes(place.key.data, place.key.size, v->key.data, v->key.size);
        }
        if (has_slot && order <= 0 && is_layer(scan, scan->slot)) {
            TRY(slot_place(scan, scan->slot, &place));
            TRY(load(scan, place, false, START_BEFORE_KEY, 0));
            continue;
        }
        if (order >= 0) scan->version++;
        if (order < 0 || (order == 0 && v->is_later)) {
            if (!slot_is_gone(scan, scan->slot++)) return stand_at_slot(scan, scan->slot - 1);
            if (++dead == DEAD_BATCH) return pause_at_slot(scan, scan->slot - 1);
            continue;
        }
        if (order == 0) scan->slot++;
        if (is_there(scan, v)) return stand_at_version(scan, v);
        if (++dead == DEAD_BATCH) return sdb__scan_pause(scan, v->key);
    }
}

/*
 * Goes to the end of the layer whose cell's key is place.key, or, if the layer has gone meanwhile,
 * to where it was in the leaf around it, behind all versions that would be in it.
 */
static sdb_status enter_layer_end(struct scan *scan, struct btree_place place)
{
    unsigned layers = scan->leaf.layers;

    place.layers = layers + 1;
    place.end = true;
    TRY(load(scan, place, true, START_AFTER_PREFIX, 0));
    if (scan->leaf.layers > layers) scan->slot = node_count(scan->leaf.node);
    return SDB_OK;
}

/* Moves to the previous entry of one tree, or pauses. */
static sdb_status move_backward(struct scan *scan)
{
    for (unsigned dead = 0;;) {
        bool has_slot = scan->slot > 0, has_version = scan->version > 0;
        const struct scan_version *v = has_version ? &scan->versions[scan->version - 1] : NULL;
        struct btree_place place;
        int order = has_slot ? 1 : -1; /* slot's key against version's */

        if (scan->has_more_versions && scan->version == 1) {
            TRY(load_versions(scan, true));
            continue;
        }
        if (has_slot && scan->slot <= scan->leaf.from) {
            TRY(load_more(scan, true));
            continue;
        }
        if (!has_slot && !has_version) {
            TRY(ready_room(scan));
            if (!sdb__btree_leaf_before(&scan->leaf, scan->room.data, &place)) return SDB_END;
            TRY(load_next(scan, place, true));
            continue;
        }
        if (has_slot && (has_version || is_layer(scan, scan->slot - 1)))
            TRY(slot_place(scan, scan->slot - 1, &place));
        if (has_slot && has_version)
            order = compare_bytes(place.key.data, place.key.size, v->key.data, v->key.size);
        if (has_slot && is_layer(scan, scan->slot - 1) &&
            (order >= 0 || begins_with(v->key, (struct bytes){place.key.data,
                                                              place.key.size - 1}))) {
            TRY(enter_layer_end(scan, place));
            continue;
        }
        if (order <= 0) scan->version--;
        if (order > 0 || (order == 0 && v->is_later)) {
            if (!slot_is_gone(scan, --scan->slot)) return stand_at_slot(scan, scan->slot);
            if (++dead == DEAD_BATCH) return pause_at_slot(scan, scan->slot);
            continue;
        }
        if (order == 0) scan->slot--;
        if (is_there(scan, v)) return stand_at_version(scan, v);
        if (++dead == DEAD_BATCH) return sdb__scan_pause(scan, v->key);
    }
}

/* Sizes the first batches of a seek. */
static void start_batches(struct scan *scan)
{
    note_range_length(scan);
    scan->cells = scan->has_turned ? 1 : scan->cells_first;
    scan->has_turned = false;
    scan->version_limit = VERSIONS_FIRST;
}

static void begin_ahead(struct scan *scan, bool backward)
{
    const struct bytes *limit = backward ? &scan->lower : &scan->upper;
    const bool has_limit = backward ? scan->has_lower : scan->has_upper;

    sdb__btree_ahead_begin(scan->tree, has_limit ? limit : NULL, &scan->ahead);
}

static sdb_status seek_forward(struct scan *scan, struct bytes key, bool behind)
{
    if (scan_is_stacked(scan)) return sdb__lsm_scan_seek(scan, key, behind);
    begin_ahead(scan, false);
    start_batches(scan);
    TRY(load(scan, (struct btree_place){key, BTREE_NATURAL, false}, false,
             behind ? START_AFTER_KEY : START_BEFORE_KEY, next_cells(scan)));
    return move_forward(scan);
}

static sdb_status seek_backward(struct scan *scan, const struct bytes *key)
{
    if (scan_is_stacked(scan)) return sdb__lsm_scan_seek_before(scan, key);
    begin_ahead(scan, true);
    start_batches(scan);
    if (key) {
        TRY(load(scan, (struct btree_place){*key, BTREE_NATURAL, false}, true, START_BEFORE_KEY,
                 next_cells(scan)));
    } else {
        TRY(load(scan, (struct btree_place){{NULL, 0}, 0, true}, true, START_AFTER_PREFIX, 0));
        scan->slot = node_count(scan->leaf.node);
    }
    return move_backward(scan);
}

sdb_status sdb__scan_resume(struct scan *scan, bool backward)
{
    if (scan_is_stacked(scan)) return sdb__lsm_scan_next(scan);
    return backward ? move_backward(scan) : move_forward(scan);
}

sdb_status sdb__scan_restart(struct scan *scan, const struct bytes *key, bool backward)
{
    return backward ? seek_backward(scan, key) : seek_forward(scan, *key, false);
}

static inline sdb_status complete(struct scan *scan, bool backward, sdb_status status)
{
    return status == SCAN_PAUSED ? sdb__scan_pass_dead(scan, backward) : status;
}

sdb_status sdb__scan_next(struct scan *scan)
{
    if (scan->remote) return sdb__guest_step(scan);
    return complete(scan, false, sdb__scan_resume(scan, false));
}

sdb_status sdb__scan_prev(struct scan *scan)
{
    if (scan->remote) return sdb__guest_step(scan);
    return complete(scan, true, sdb__scan_resume(scan, true));
}

/* Versions are copied only for the side that the scan moves to. */
bool sdb__scan_turn(struct scan *scan)
{
    const bool backward = !scan->walk.backward;

    if (scan->remote || scan_is_stacked(scan) || scan->leaf.layers || scan->from_version ||
        (!scan->has_no_versions && !MUTANT(turn_ignores_versions)))
        return false;
    scan->walk.backward = backward;
    scan->leaf.slot = scan->slot = backward ? scan->at : scan->at + 1;
    scan->cells = scan->cells_first;
    scan->has_turned = true;
    scan->prefetch_left = 0;
    begin_ahead(scan, backward);
    sdb__btree_leaf_prefetch(&scan->leaf, scan->slot, backward);
    return true;
}

static bool seeks_as_guest(struct scan *scan)
{
    if (reads_as_guest(scan->keyspace, scan->snapshot)) return true;
    if (scan->remote) sdb__guest_scan_done(scan);
    return false;
}

sdb_status sdb__scan_seek(struct scan *scan, struct bytes key, bool behind)
{
    if (id_is_provisional(scan->keyspace->tree.id)) return SDB_END;
    if (seeks_as_guest(scan))
        return sdb__guest_seek(scan, behind ? SEEK_AFTER : SEEK_AT_OR_AFTER, &key);
    return complete(scan, false, seek_forward(scan, key, behind));
}

sdb_status sdb__scan_seek_before(struct scan *scan, const struct bytes *key)
{
    if (id_is_provisional(scan->keyspace->tree.id)) return SDB_END;
    if (seeks_as_guest(scan)) return sdb__guest_seek(scan, SEEK_BEFORE, key);
    return complete(scan, true, seek_backward(scan, key));
}

sdb_status sdb__scan_stand_with(struct scan *scan, const struct scan *tree)
{
    size_t room = tree->key.capacity > tree->previous.capacity ? tree->key.capacity
                                                               : tree->previous.capacity;

    if (scan->previous.capacity < room)
        TRY(sdb__buffer_reserve(allocator_of(scan), &scan->previous, room));
    if (tree->key.size) memcpy(scan->previous.data, tree->key.data, tree->key.size);
    scan->previous.size = tree->key.size;
    scan_take_key(scan, scan->previous.size);
    return SDB_OK;
}

enum scan_word sdb__scan_says(struct scan *scan, uint64_t *out_before)
{
    const struct scan_version *v = scan->from_version;
    struct bytes payload;
    enum node_kind kind;

    if (v && v->kind == VERSION_ABSENT) {
        *out_before = v->commit;
        return SCAN_OLDER;
    }
    if (v) return v->is_gone ? SCAN_DELETED : SCAN_VALUE;
    payload = node_payload(scan->leaf.node, scan->at, &kind);
    return has_expired(scan, node_take_expiry(&kind, &payload)) ? SCAN_DELETED : SCAN_VALUE;
}
