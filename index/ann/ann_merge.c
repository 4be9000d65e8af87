/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_merge.c: the maintenance step, which moves pending changes into the partitions.
 *
 * A partition that grows too large is split, with a round of k-means on its neighbors, and one that
 * shrinks too far is dissolved. That is not enough when new rows replace old ones of another kind,
 * because sizes then stay as they are. So a sweep also visits all partitions in turn: it moves each
 * centroid to the mean of its entries, and each entry to its nearest centroid.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/ann/ann_store.h"
#include "index/kv/core/erasure.h"

enum {
    STEP_CHANGES = 1024,          /* a step ends after so many changes, */
    STEP_BYTES = 8 << 20,         /* or when it has handled so many bytes of codes */
    SPLIT_NEIGHBORS = 8,          /* partitions that exchange entries with one that is split */
    NEIGHBORHOOD_BYTES = 8 << 20, /* there are fewer if their codes take more */
    DISSOLVE_FRACTION = 8,        /* of the target size */
    SWEEP_RATE = 4,
    DIRECTORY_SPARE = 64
};

struct merger {
    struct ann_store store;
    sdb_txn *txn;
    struct ann_meta meta;
    struct ann_clusterer clusterer;
    sdb_cached *pinned;
    struct ann_directory *own;             /* a copy, once the layout has changed */
    const struct ann_directory *directory; /* `own`, or the pinned one */
    size_t capacity;                       /* of `own` */
    uint8_t *code, *centroid;              /* scratch */
    uint64_t work_bytes;
    bool erases;          /* secure delete is on */
    struct buffer shrunk; /* then the ids of the partitions that have lost a row */
};

static uint32_t merge_target_size(const struct merger *m)
{
    return sdb__ann_target_size(&m->store.shape, m->meta.entries);
}

/* ---- the directory ------------------------------------------------------------------------ */

static const uint8_t *centroid_at(const struct merger *m, size_t slot)
{
    return m->directory->centroids + slot * m->store.shape.centroid_bytes;
}

/* Makes the directory writable, with room for one more partition. */
static sdb_status own_directory(struct merger *m)
{
    struct ann_directory *copy;

    m->meta.layout_stamp = m->meta.stamp;
    if (m->own && m->own->count < m->capacity) return SDB_OK;
    TRY(sdb__ann_copy_directory(&m->store, m->directory, DIRECTORY_SPARE, &copy));
    sdb__mem_free(m->store.allocator, m->own);
    m->directory = m->own = copy;
    m->capacity = copy->count + DIRECTORY_SPARE;
    return SDB_OK;
}

static sdb_status set_centroid(struct merger *m, size_t slot, const uint8_t *centroid)
{
    const size_t size = m->store.shape.centroid_bytes;

    memcpy(m->own->centroids + slot * size, centroid, size);
    return sdb__ann_put(&m->store, m->txn, ann_partition_key(ANN_CENTROID, m->own->ids[slot]),
                        centroid, size);
}

/* The new partition is empty, and the last in the directory. */
static sdb_status add_partition(struct merger *m, const uint8_t *centroid)
{
    const uint32_t id = m->meta.next_partition;

    if (id == UINT32_MAX)
        return FAIL(SDB_LIMIT, "a vector index has used all partition numbers; REINDEX it");
    TRY(own_directory(m));
    m->meta.next_partition++;
    m->own->ids[m->own->count++] = id;
    TRY(set_centroid(m, m->own->count - 1, centroid));
    return sdb__ann_write_partition(&m->store, m->txn, id,
                                    (struct ann_partition){0, m->meta.stamp});
}

static sdb_status remove_partition(struct merger *m, uint32_t id)
{
    const size_t size = m->store.shape.centroid_bytes;
    size_t slot = 0, last;

    TRY(own_directory(m));
    while (slot < m->own->count && m->own->ids[slot] != id) slot++;
    if (slot == m->own->count) return sdb__ann_corrupt("a partition has no centroid");
    last = --m->own->count;
    m->own->ids[slot] = m->own->ids[last];
    memmove(m->own->centroids + slot * size, m->own->centroids + last * size, size);
    TRY(sdb__ann_del(&m->store, m->txn, ann_partition_key(ANN_CENTROID, id)));
    return sdb__ann_del(&m->store, m->txn, ann_partition_key(ANN_PARTITION, id));
}

/* ---- entries ------------------------------------------------------------------------------ */

static sdb_status partition_state(struct merger *m, uint32_t id, struct ann_partition *out)
{
    const sdb_status status = sdb__ann_read_partition(&m->store, m->txn, id, out);

    return status == SDB_NOTFOUND ? sdb__ann_corrupt("a partition is missing") : status;
}

static sdb_status resize_partition(struct merger *m, uint32_t id, int64_t change,
                                   uint32_t *out_size)
{
    struct ann_partition partition = {0};
    int64_t size;

    TRY(partition_state(m, id, &partition));
    size = partition.size + change;
    if (size < 0 || size > UINT32_MAX) return sdb__ann_corrupt("a partition has a wrong size");
    if (out_size) *out_size = (uint32_t)size;
    return sdb__ann_write_partition(&m->store, m->txn, id,
                                    (struct ann_partition){(uint32_t)size, m->meta.stamp});
}

static sdb_status read_entries(struct merger *m, uint32_t id, struct ann_entries **out)
{
    struct ann_partition partition = {0};

    TRY(partition_state(m, id, &partition));
    return sdb__ann_load_entries(&m->store, m->txn, id, partition.size, out);
}

static sdb_status add_entry(struct merger *m, uint32_t id, int64_t rowid, const uint8_t *code,
                            uint32_t *out_size)
{
    m->work_bytes += m->store.shape.code_bytes;
    TRY(sdb__ann_write_entry(&m->store, m->txn, id, rowid, code));
    return resize_partition(m, id, 1, out_size);
}

/* ---- splitting ---------------------------------------------------------------------------- */

enum { NEIGHBORHOOD = 2 + SPLIT_NEIGHBORS };
static_assert((int)NEIGHBORHOOD <= (int)ANN_REFINED_MAX, "sdb__ann_refine takes them all");

/* The two halves of a split, and then the partitions around them, with all their entries. */
struct neighborhood {
    size_t count;
    size_t slots[NEIGHBORHOOD];
    size_t ends[NEIGHBORHOOD]; /* of each one's entries, as they are stored */
    uint8_t *centroids;
    struct buffer rowids, codes;
    uint32_t *members;
    uint8_t *clusters; /* by entry: the partition that it should be in */
};

static void find_neighbors(struct merger *m, size_t slot, struct neighborhood *n)
{
    double scores[NEIGHBORHOOD] = {0};

    sdb__ann_centroid_point(&m->store.shape, centroid_at(m, slot), &m->clusterer.point);
    n->count = 2;
    for (size_t other = 0; other < m->directory->count; other++) {
        const double score = sdb__ann_score(&m->clusterer, centroid_at(m, other));
        const bool is_full = n->count == NEIGHBORHOOD;
        size_t at;

        if (other == slot || (is_full && score >= scores[n->count - 1])) continue;
        for (at = is_full ? n->count - 1 : n->count++; at > 2 && scores[at - 1] > score; at--) {
            n->slots[at] = n->slots[at - 1];
            scores[at] = scores[at - 1];
        }
        n->slots[at] = other;
        scores[at] = score;
    }
}

static sdb_status load_neighbor(struct merger *m, struct neighborhood *n, size_t k)
{
    const size_t size = m->store.shape.centroid_bytes;
    struct ann_entries *entries = NULL;
    sdb_status status;

    TRY(read_entries(m, m->directory->ids[n->slots[k]], &entries));
    memcpy(n->centroids + k * size, centroid_at(m, n->slots[k]), size);
    n->ends[k] = n->rowids.size / sizeof(int64_t) + entries->count;
    status = sdb__buffer_append(m->store.allocator, &n->rowids, entries->rowids,
                                entries->count * sizeof(int64_t));
    if (status == SDB_OK)
        status = sdb__buffer_append(m->store.allocator, &n->codes, entries->codes,
                                    entries->count * m->store.shape.code_bytes);
    sdb__mem_free(m->store.allocator, entries);
    return status;
}

/* Adds the second half to the directory, as an empty partition. */
static sdb_status load_neighborhood(struct merger *m, size_t slot, struct neighborhood *n)
{
    const sdb_allocator *a = m->store.allocator;

    find_neighbors(m, slot, n);
    n->centroids = sdb__mem_zalloc(a, NEIGHBORHOOD, m->store.shape.centroid_bytes);
    if (!n->centroids) return SDB_NOMEM;
    TRY(add_partition(m, n->centroids));
    n->slots[0] = slot;
    n->slots[1] = m->directory->count - 1;
    for (size_t k = 0; k < n->count; k++) {
        TRY(load_neighbor(m, n, k));
        if (k && n->codes.size > NEIGHBORHOOD_BYTES) n->count = k + 1;
    }
    n->members = sdb__mem_zalloc(a, n->ends[n->count - 1], sizeof *n->members + 1);
    if (!n->members) return SDB_NOMEM;
    n->clusters = (uint8_t *)(n->members + n->ends[n->count - 1]);
    return SDB_OK;
}

static void cluster_neighborhood(struct merger *m, struct neighborhood *n)
{
    size_t firsts;

    for (size_t i = 0; i < n->ends[0]; i++) n->members[i] = (uint32_t)i;
    firsts = sdb__ann_bisect(&m->clusterer, n->codes.data, n->members, n->ends[0], n->centroids);
    for (size_t i = firsts; i < n->ends[0]; i++) n->clusters[n->members[i]] = 1;
    for (size_t k = 2; k < n->count; k++)
        memset(n->clusters + n->ends[k - 1], (int)k, n->ends[k] - n->ends[k - 1]);
    sdb__ann_refine(&m->clusterer, n->codes.data, n->clusters, n->ends[n->count - 1], n->centroids,
                    n->count, n->members);
    m->work_bytes += n->codes.size;
}

static sdb_status store_neighborhood(struct merger *m, const struct neighborhood *n)
{
    const struct ann_shape *shape = &m->store.shape;
    uint32_t ids[NEIGHBORHOOD], sizes[NEIGHBORHOOD] = {0};

    for (size_t k = 0; k < n->count; k++) ids[k] = m->directory->ids[n->slots[k]];
    for (size_t k = 0, i = 0; k < n->count; k++)
        for (; i < n->ends[k]; i++) {
            int64_t rowid;

            sizes[n->clusters[i]]++;
            if (n->clusters[i] == k) continue;
            memcpy(&rowid, n->rowids.data + i * sizeof rowid, sizeof rowid);
            TRY(sdb__ann_remove_entry(&m->store, m->txn, ids[k], rowid));
            TRY(sdb__ann_write_entry(&m->store, m->txn, ids[n->clusters[i]], rowid,
                                     n->codes.data + i * shape->code_bytes));
        }
    for (size_t k = 0; k < n->count; k++) {
        TRY(set_centroid(m, n->slots[k], n->centroids + k * shape->centroid_bytes));
        TRY(sdb__ann_write_partition(&m->store, m->txn, ids[k],
                                     (struct ann_partition){sizes[k], m->meta.stamp}));
    }
    for (size_t k = 0; k < n->count; k++) /* last, because it moves slots */
        if (!sizes[k]) TRY(remove_partition(m, ids[k]));
    return SDB_OK;
}

static sdb_status split_partition(struct merger *m, size_t slot)
{
    const sdb_allocator *a = m->store.allocator;
    struct neighborhood n = {0};
    sdb_status status = load_neighborhood(m, slot, &n);

    if (status == SDB_OK) {
        cluster_neighborhood(m, &n);
        status = store_neighborhood(m, &n);
    }
    sdb__mem_free(a, n.centroids);
    sdb__mem_free(a, n.members);
    sdb__buffer_done(a, &n.rowids);
    sdb__buffer_done(a, &n.codes);
    return status;
}

/* ---- changes ------------------------------------------------------------------------------ */

static size_t nearest_slot(struct merger *m, const uint8_t *code)
{
    sdb__ann_decode(&m->store.shape, code, &m->clusterer.point);
    return sdb__ann_nearest(&m->clusterer, m->directory->centroids, m->directory->count, NULL);
}

static sdb_status dissolve_partition(struct merger *m, uint32_t id)
{
    struct ann_entries *entries = NULL;
    sdb_status status;

    TRY(read_entries(m, id, &entries));
    status = remove_partition(m, id);
    for (size_t i = 0; status == SDB_OK && i < entries->count; i++) {
        const uint8_t *code = entries->codes + i * m->store.shape.code_bytes;

        status = sdb__ann_remove_entry(&m->store, m->txn, id, entries->rowids[i]);
        if (status == SDB_OK)
            status = add_entry(m, m->directory->ids[nearest_slot(m, code)], entries->rowids[i],
                               code, NULL);
    }
    sdb__mem_free(m->store.allocator, entries);
    return status;
}

/* One step of Lloyd's algorithm, for one partition. */
static sdb_status recenter_entries(struct merger *m, size_t slot, const struct ann_entries *entries)
{
    const struct ann_shape *shape = &m->store.shape;
    const uint32_t id = m->directory->ids[slot];
    uint32_t size = (uint32_t)entries->count;

    sdb__ann_mean(&m->clusterer, entries->codes, NULL, entries->count, m->centroid);
    TRY(own_directory(m));
    TRY(set_centroid(m, slot, m->centroid));
    for (size_t i = 0; i < entries->count; i++) {
        const uint8_t *code = entries->codes + i * shape->code_bytes;
        const size_t nearest = nearest_slot(m, code);

        if (nearest == slot ||
            sdb__ann_score(&m->clusterer, centroid_at(m, nearest)) >=
                ann_clearly_below(sdb__ann_score(&m->clusterer, m->centroid)))
            continue;
        TRY(sdb__ann_remove_entry(&m->store, m->txn, id, entries->rowids[i]));
        TRY(add_entry(m, m->directory->ids[nearest], entries->rowids[i], code, NULL));
        size--;
    }
    m->work_bytes += entries->count * shape->code_bytes;
    if (!size) return remove_partition(m, id);
    if (size == entries->count) return SDB_OK;
    return sdb__ann_write_partition(&m->store, m->txn, id,
                                    (struct ann_partition){size, m->meta.stamp});
}

/* Each insertion pays for revisiting SWEEP_RATE entries, a partition at a time and all in turn. */
static sdb_status sweep(struct merger *m)
{
    struct ann_entries *entries = NULL;
    sdb_status status;
    size_t slot;

    m->meta.sweep_credit += SWEEP_RATE;
    if (m->meta.sweep_credit < merge_target_size(m) || MUTANT(vector_centroids_never_move))
        return SDB_OK;
    m->meta.sweep_credit = 0;
    if (m->directory->count < 2) return SDB_OK;
    slot = m->meta.sweep_slot < m->directory->count ? m->meta.sweep_slot : 0;
    m->meta.sweep_slot = (uint32_t)slot + 1;
    TRY(read_entries(m, m->directory->ids[slot], &entries));
    status = entries->count ? recenter_entries(m, slot, entries) : SDB_OK;
    sdb__mem_free(m->store.allocator, entries);
    return status;
}

static sdb_status merge_deletion(struct merger *m, int64_t rowid)
{
    uint32_t id = 0, size = 0;
    const sdb_status status = sdb__ann_read_location(&m->store, m->txn, rowid, &id);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (!MUTANT(vector_deletion_leaves_its_entry))
        TRY(sdb__ann_remove_entry(&m->store, m->txn, id, rowid));
    TRY(sdb__ann_remove_location(&m->store, m->txn, rowid));
    TRY(resize_partition(m, id, -1, &size));
    m->meta.entries--;
    if (m->erases) TRY(sdb__buffer_append(m->store.allocator, &m->shrunk, &id, sizeof id));
    if (size && (m->directory->count < 2 || size >= merge_target_size(m) / DISSOLVE_FRACTION))
        return SDB_OK;
    return dissolve_partition(m, id);
}

static sdb_status merge_insertion(struct merger *m, int64_t rowid, const uint8_t *code)
{
    uint32_t size = 0;
    size_t slot;

    if (!m->directory->count) {
        sdb__ann_mean(&m->clusterer, code, NULL, 1, m->centroid);
        TRY(add_partition(m, m->centroid));
    }
    slot = nearest_slot(m, code);
    TRY(add_entry(m, m->directory->ids[slot], rowid, code, &size));
    m->meta.entries++;
    if (size <= 2 * merge_target_size(m) || MUTANT(vector_partitions_never_split))
        return SDB_OK;
    return split_partition(m, slot);
}

/* A row's changes come in their order, and each replaces whatever the partitions hold. */
static sdb_status merge_change(struct merger *m, sdb_slice key, sdb_slice value)
{
    const bool is_insertion = ann_is_insertion(&m->store, value.size);
    struct ann_key own = {.size = ANN_PENDING_KEY_SIZE};
    int64_t rowid;

    TRY(sdb__ann_check_pending(&m->store, key, value));
    rowid = ann_key_rowid(key, 1);
    memcpy(own.bytes, key.data, own.size); /* writing invalidates both slices */
    if (is_insertion) memcpy(m->code, value.data, value.size);
    TRY(sdb__ann_del(&m->store, m->txn, own));
    TRY(merge_deletion(m, rowid));
    if (!is_insertion) return SDB_OK;
    TRY(merge_insertion(m, rowid, m->code));
    return sweep(m);
}

/* Sets m->centroid to the mean of the partition's present entries. */
static sdb_status compute_mean(struct merger *m, size_t slot)
{
    struct ann_entries *entries = NULL;

    TRY(read_entries(m, m->directory->ids[slot], &entries));
    sdb__ann_mean(&m->clusterer, entries->codes, NULL, entries->count, m->centroid);
    sdb__mem_free(m->store.allocator, entries);
    return SDB_OK;
}

static bool is_centered(const struct merger *m, size_t slot)
{
    return memcmp(m->centroid, centroid_at(m, slot), m->store.shape.centroid_bytes) == 0;
}

/* A centroid is a mean of earlier entries, and the first one is the first row's vector itself. */
static sdb_status recenter(struct merger *m, size_t slot)
{
    TRY(compute_mean(m, slot));
    if (is_centered(m, slot)) return SDB_OK;
    TRY(own_directory(m));
    return set_centroid(m, slot, m->centroid);
}

static sdb_status recenter_shrunk(struct merger *m)
{
    for (size_t slot = 0; m->shrunk.size && slot < m->directory->count; slot++) {
        const uint32_t id = m->directory->ids[slot];
        size_t at = 0;

        while (at < m->shrunk.size && memcmp(m->shrunk.data + at, &id, sizeof id) != 0)
            at += sizeof id;
        if (at < m->shrunk.size) TRY(recenter(m, slot));
    }
    return SDB_OK;
}

static sdb_status load_directory(struct merger *m)
{
    const struct ann_shape *shape = &m->store.shape;

    TRY(sdb__ann_read_meta(&m->store, m->txn, &m->meta));
    TRY(sdb__ann_pin_directory(&m->store, m->txn, &m->meta, &m->pinned));
    m->directory = m->pinned->value;
    TRY(sdb__ann_clusterer_init(&m->clusterer, m->store.allocator, shape));
    m->code = sdb__mem_alloc(m->store.allocator, shape->code_bytes + shape->centroid_bytes);
    if (!m->code) return SDB_NOMEM;
    m->centroid = m->code + shape->code_bytes;
    return SDB_OK;
}

static sdb_status start_merger(struct merger *m)
{
    TRY(load_directory(m));
    m->meta.stamp = sdb__model_next_id(m->store.model);
    m->erases = sdb__erasure_is_on(m->store.model->db);
    return SDB_OK;
}

static sdb_status merge_changes(struct merger *m, sdb_cursor *cursor, enum model_backlog *out)
{
    sdb_slice key, value;
    sdb_status status = sdb_cursor_next(cursor, &key, &value);
    size_t left = 0;

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    TRY(start_merger(m));
    status = sdb_cursor_first(cursor, &key, &value);
    for (size_t i = 0; status == SDB_OK && i < STEP_CHANGES && m->work_bytes < STEP_BYTES; i++) {
        TRY(merge_change(m, key, value));
        status = sdb_cursor_next(cursor, &key, &value);
    }
    for (; status == SDB_OK && left < ANN_MERGE_OVERDUE; left++)
        status = sdb_cursor_next(cursor, &key, NULL);
    if (status < SDB_OK) return status;
    *out = left == ANN_MERGE_OVERDUE ? MODEL_OVERDUE : left ? MODEL_DUE : MODEL_IDLE;
    TRY(recenter_shrunk(m));
    return sdb__ann_write_meta(&m->store, m->txn, &m->meta);
}

static struct merger new_merger(struct model *model, sdb_txn *txn)
{
    return (struct merger){.txn = txn, .store = {.model = model, .allocator = model->allocator,
                                                 .keyspace = model->keyspace}};
}

static void end_merger(struct merger *m)
{
    const sdb_allocator *allocator = m->store.allocator;

    sdb__ann_release_table(&m->store);
    sdb__ann_unpin(&m->store, m->pinned);
    sdb__ann_clusterer_done(&m->clusterer, allocator);
    sdb__mem_free(allocator, m->own);
    sdb__mem_free(allocator, m->code);
    sdb__buffer_done(allocator, &m->store.value);
    sdb__buffer_done(allocator, &m->shrunk);
}

sdb_status sdb__ann_merge_step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog)
{
    struct merger m = new_merger(model, txn);
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb__ann_cursor(&m.store, txn, ann_tag_key(ANN_PENDING), &cursor));
    status = merge_changes(&m, cursor, out_backlog);
    sdb_cursor_close(cursor);
    end_merger(&m);
    return status;
}

/* ---- secure delete ------------------------------------------------------------------------ */

/* The partition ids of one step. `next` is the lowest one after them, or UINT64_MAX. */
struct id_window {
    uint64_t first, next;
};

static sdb_status recenter_window(struct merger *m, struct id_window *window)
{
    enum { WINDOW_IDS = 64 };

    TRY(start_merger(m));
    window->next = UINT64_MAX;
    for (size_t slot = 0; slot < m->directory->count; slot++) {
        const uint32_t id = m->directory->ids[slot];

        if (id < window->first) continue;
        if (id < window->first + WINDOW_IDS) TRY(recenter(m, slot));
        else if (id < window->next) window->next = id;
    }
    return m->own ? sdb__ann_write_meta(&m->store, m->txn, &m->meta) : SDB_OK;
}

static sdb_status recenter_step(struct model *model, sdb_txn *txn, void *window)
{
    struct merger m = new_merger(model, txn);
    const sdb_status status = recenter_window(&m, window);

    end_merger(&m);
    return status;
}

/* Nothing records which partitions lost a row while secure delete was off. */
sdb_status sdb__ann_purge(struct model *model)
{
    struct id_window window = {0, 0};

    TRY(sdb__model_maintain(model->keyspace, 0));
    while (window.next != UINT64_MAX && sdb__erasure_is_thorough(model->db)) {
        window = (struct id_window){window.next, UINT64_MAX};
        TRY(sdb__model_run_as_step(model, recenter_step, &window));
    }
    return SDB_OK;
}

/* A pending insertion hides nothing unless its row has an entry or an earlier change. */
static sdb_status find_hiding_change(struct merger *m, sdb_cursor *cursor)
{
    int64_t previous = 0;

    TRY(sdb__ann_read_meta(&m->store, m->txn, &m->meta));
    for (bool is_first = true;; is_first = false) {
        sdb_slice key, value;
        uint32_t partition;

        TRY(sdb_cursor_next(cursor, &key, &value));
        TRY(sdb__ann_check_pending(&m->store, key, value));
        const int64_t rowid = ann_key_rowid(key, 1);

        if (!ann_is_insertion(&m->store, value.size) || (!is_first && rowid == previous))
            return SDB_OK;
        const sdb_status status = sdb__ann_read_location(&m->store, m->txn, rowid, &partition);

        if (status != SDB_NOTFOUND) return status;
        previous = rowid;
    }
}

sdb_status sdb__ann_find_deleted(struct model *model, sdb_txn *txn)
{
    struct merger m = new_merger(model, txn);
    sdb_cursor *cursor;

    TRY(sdb__ann_cursor(&m.store, txn, ann_tag_key(ANN_PENDING), &cursor));
    const sdb_status status = find_hiding_change(&m, cursor);

    sdb_cursor_close(cursor);
    end_merger(&m);
    return status;
}

static sdb_status put_means(struct merger *m, model_put_fn put, void *context)
{
    TRY(load_directory(m));
    for (size_t slot = 0; slot < m->directory->count; slot++) {
        const struct ann_key key = ann_partition_key(ANN_CENTROID, m->directory->ids[slot]);

        TRY(compute_mean(m, slot));
        if (!is_centered(m, slot))
            TRY(put(context, m->store.keyspace, ann_key_slice(&key),
                    (sdb_slice){m->centroid, m->store.shape.centroid_bytes}));
    }
    return SDB_OK;
}

/* Centroids only guide a search, so the index is correct with any value of them. */
sdb_status sdb__ann_recompute_centroids(struct model *model, sdb_txn *txn, model_put_fn put,
                                        void *context)
{
    struct merger m = new_merger(model, txn);
    const sdb_status status = put_means(&m, put, context);

    end_merger(&m);
    return status;
}
