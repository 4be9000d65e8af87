/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_view.c: building and caching views.
 *
 * Opening a view scans the segment keys, without their values, and compares them with the cached
 * views. Most changes are at the end of the list, so a new view is derived from a cached one: it
 * undoes the tombstones of the segments after their common prefix, and applies those of its own.
 */
#include "index/inverted/store/inv_view.h"

#include "engine/base/mutant.h"

/* ---- deletion bitmaps --------------------------------------------------------------------- */

static void release_bitmap(const sdb_allocator *allocator, struct inv_bitmap *bitmap)
{
    if (bitmap && atomic_fetch_sub_explicit(&bitmap->refs, 1, memory_order_acq_rel) == 1)
        sdb__mem_free(allocator, bitmap);
}

/* Gives a member of a view under construction a bitmap that no other view uses. */
static sdb_status own_bitmap(const sdb_allocator *allocator, struct inv_member *member)
{
    const size_t size = ((size_t)member->stored->doc_count + 63) / 64 * sizeof(uint64_t);
    struct inv_bitmap *copy;

    if (member->deleted && (atomic_load(&member->deleted->refs) == 1 ||
                            MUTANT(shared_deletions_changed)))
        return SDB_OK;
    copy = sdb__mem_alloc(allocator, sizeof *copy + size);
    if (!copy) return SDB_NOMEM;
    atomic_init(&copy->refs, 1);
    if (member->deleted)
        memcpy(copy->words, member->deleted->words, size);
    else
        memset(copy->words, 0, size);
    release_bitmap(allocator, member->deleted);
    member->deleted = copy;
    return SDB_OK;
}

/* Deletes or restores one document of a view under construction. */
static sdb_status set_deleted(struct inv_view *view, sdb_txn *txn, size_t index, uint32_t ordinal,
                              bool deleted)
{
    struct inv_member *member = &view->members[index];

    if (inv_member_is_deleted(member, ordinal) == deleted)
        return inv_stored_corrupt(member->stored, "a document has two tombstones");
    TRY(inv_table_need(member->stored, txn, INV_TABLE_COLUMNS));
    TRY(own_bitmap(view->allocator, member));
    member->deleted->words[ordinal / 64] ^= UINT64_C(1) << (ordinal % 64);
    member->deleted_count += deleted ? 1 : UINT32_MAX;
    for (unsigned column = 0; column < view->column_count; column++) {
        const uint64_t tokens = inv_column_extent(member->stored, ordinal, column).tokens;

        view->column_tokens[column] += deleted ? -tokens : tokens;
    }
    return SDB_OK;
}

sdb_status sdb__inv_members_find(const struct inv_member *members, size_t count, sdb_txn *txn,
                                 int64_t rowid, size_t *out_member, uint32_t *out_ordinal)
{
    for (size_t i = count; i-- > 0;) {
        const sdb_status status = sdb__inv_stored_find(members[i].stored, txn, rowid, out_ordinal);

        *out_member = i;
        if (status != SDB_NOTFOUND) return status;
    }
    return SDB_NOTFOUND;
}

/* Applies or undoes the tombstones of members[index] on `view`. */
static sdb_status apply_tombstones(struct inv_view *view, sdb_txn *txn,
                                   const struct inv_member *members, size_t index, bool apply)
{
    struct inv_stored *stored = members[index].stored;
    const int64_t *rowids;

    if (stored->tombstone_count == 0) return SDB_OK;
    TRY(inv_table_need(stored, txn, INV_TABLE_TOMBSTONES));
    rowids = inv_table(stored, INV_TABLE_TOMBSTONES);
    for (uint32_t i = 0; i < stored->tombstone_count; i++) {
        uint32_t ordinal;
        size_t target;
        const sdb_status status =
            sdb__inv_members_find(members, index, txn, rowids[i], &target, &ordinal);

        if (status == SDB_NOTFOUND)
            return inv_stored_corrupt(stored, "a tombstone has no document");
        TRY(status);
        TRY(set_deleted(view, txn, target, ordinal, apply));
    }
    return SDB_OK;
}

/* ---- building ----------------------------------------------------------------------------- */

static struct inv_view *new_view(const sdb_allocator *allocator, size_t capacity,
                                 unsigned column_count)
{
    struct inv_view *view = sdb__mem_alloc(allocator, sizeof *view +
                                                          capacity * sizeof *view->members +
                                                          column_count * sizeof(uint64_t));

    if (!view) return NULL;
    *view = (struct inv_view){.refs = 1, .allocator = allocator, .column_count = column_count};
    view->column_tokens = memset(view->members + capacity, 0, column_count * sizeof(uint64_t));
    return view;
}

static void pop_member(struct inv_view *view)
{
    struct inv_member *member = &view->members[--view->count];

    release_bitmap(view->allocator, member->deleted);
    sdb__inv_stored_release(member->stored);
}

void sdb__inv_view_release(struct inv_view *view)
{
    if (!view || atomic_fetch_sub_explicit(&view->refs, 1, memory_order_acq_rel) > 1) return;
    while (view->count) pop_member(view);
    sdb__mem_free(view->allocator, view);
}

/* Makes an empty view equal to the first `count` members of `base`. */
static sdb_status copy_prefix(struct inv_view *view, sdb_txn *txn, const struct inv_view *base,
                              size_t count)
{
    memcpy(view->column_tokens, base->column_tokens, view->column_count * sizeof(uint64_t));
    for (; view->count < base->count; view->count++) {
        struct inv_member *member = &view->members[view->count];

        *member = base->members[view->count];
        (void)inv_stored_retain(member->stored);
        if (member->deleted) atomic_fetch_add(&member->deleted->refs, 1);
    }
    while (view->count > count) {
        const struct inv_stored *last = view->members[view->count - 1].stored;

        TRY(apply_tombstones(view, txn, base->members, view->count - 1, false));
        for (unsigned column = 0; column < view->column_count; column++)
            view->column_tokens[column] -= last->column_tokens[column];
        pop_member(view);
    }
    return SDB_OK;
}

static sdb_status push_member(struct inv_view *view, sdb_txn *txn, struct inv_stored *stored)
{
    view->members[view->count++] = (struct inv_member){.stored = inv_stored_retain(stored)};
    if (stored->index.column_count != view->column_count ||
        stored->index.detail != view->members[0].stored->index.detail)
        return inv_stored_corrupt(stored, "columns or detail differ from the other segments");
    for (unsigned column = 0; column < view->column_count; column++)
        view->column_tokens[column] += stored->column_tokens[column];
    return apply_tombstones(view, txn, view->members, view->count - 1, true);
}

/* Builds the view of the first `keep` members of `base`, followed by `count` segments. */
static sdb_status derive(const sdb_allocator *allocator, sdb_txn *txn, const struct inv_view *base,
                         size_t keep, struct inv_stored *const *segments, size_t count,
                         struct inv_view **out_view)
{
    const bool has_base = base && keep;
    const unsigned columns = count ? segments[0]->index.column_count : 0;
    struct inv_view *view = has_base ? new_view(allocator, base->count + count, base->column_count)
                                     : new_view(allocator, count, columns);
    sdb_status status = view ? SDB_OK : SDB_NOMEM;

    if (status == SDB_OK && has_base) status = copy_prefix(view, txn, base, keep);
    for (size_t i = 0; i < count && status == SDB_OK; i++)
        status = push_member(view, txn, segments[i]);
    if (status != SDB_OK) {
        sdb__inv_view_release(view);
        return status;
    }
    for (size_t i = 0; i < view->count; i++)
        view->doc_count += view->members[i].stored->doc_count - view->members[i].deleted_count;
    *out_view = view;
    return SDB_OK;
}

sdb_status sdb__inv_view_splice(struct inv_view **view, sdb_txn *txn, size_t first, size_t count,
                                struct inv_stored *added)
{
    struct inv_view *old = *view;
    struct inv_stored **rest =
        sdb__mem_alloc(old->allocator, (old->count - first + 1) * sizeof(struct inv_stored *));
    sdb_status status;
    size_t n = 0;

    if (!rest) return SDB_NOMEM;
    if (added) rest[n++] = added;
    for (size_t i = first + count; i < old->count; i++) rest[n++] = old->members[i].stored;
    status = derive(old->allocator, txn, old, first, rest, n, view);
    sdb__mem_free(old->allocator, rest);
    if (status == SDB_OK) sdb__inv_view_release(old);
    return status;
}

/* ---- listing ------------------------------------------------------------------------------ */

sdb_status sdb__inv_each_key(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice prefix,
                             sdb_status (*visit)(void *context, sdb_slice key), void *context)
{
    const sdb_range range = {.prefix = prefix};
    const unsigned tracking = sdb__model_untracked_begin(txn);
    sdb_cursor *cursor = NULL;
    sdb_status status = sdb_cursor_open(txn, keyspace, &range, &cursor);
    sdb_slice key;

    while (status == SDB_OK && (status = sdb_cursor_next(cursor, &key, NULL)) == SDB_OK)
        status = visit(context, key);
    sdb_cursor_close(cursor);
    sdb__model_untracked_end(txn, tracking);
    return status == SDB_END ? SDB_OK : status;
}

struct listing {
    struct model *model;
    sdb_txn *txn;
    struct inv_view *cached[2]; /* each may be NULL */
    size_t common[2];           /* the length of their common prefix with the list */
    size_t count;
    uint64_t last_rank;
    struct inv_stored **rest; /* the segments after the longer common prefix */
    size_t rest_count, rest_capacity;
};

static struct inv_stored *find_cached(const struct inv_view *view, uint64_t rank, uint64_t id)
{
    size_t low = 0, high = view ? view->count : 0;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        struct inv_stored *stored = view->members[middle].stored;

        if (stored->rank == rank) return stored->id == id ? stored : NULL;
        if (stored->rank < rank)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

static sdb_status list_segment(void *context, sdb_slice key)
{
    struct listing *l = context;
    const uint64_t rank = key.size == INV_SEGMENT_KEY_SIZE ? inv_key_number(key, 0) : 0;
    const uint64_t id = rank ? inv_key_number(key, 1) : 0;
    const size_t i = l->count++;
    struct inv_stored *stored;

    if (rank <= l->last_rank || id < rank || id > INT64_MAX)
        return inv_corrupt(l->model->keyspace, 0, "invalid segment key");
    l->last_rank = rank;
    for (unsigned c = 0; c < 2; c++) {
        const struct inv_view *view = l->cached[c];

        l->common[c] += view && l->common[c] == i && i < view->count &&
                        view->members[i].stored->id == id && view->members[i].stored->rank == rank;
    }
    if (l->common[0] > i || l->common[1] > i) return SDB_OK;
    TRY(sdb__mem_reserve(l->model->allocator, &l->rest, &l->rest_capacity, l->rest_count + 1,
                         sizeof(struct inv_stored *)));
    stored = find_cached(l->cached[0], rank, id);
    if (!stored) stored = find_cached(l->cached[1], rank, id);
    if (stored)
        (void)inv_stored_retain(stored);
    else
        TRY(sdb__inv_stored_open(l->txn, l->model->keyspace, l->model->allocator, rank, id,
                                 &stored));
    l->rest[l->rest_count++] = stored;
    return SDB_OK;
}

static struct inv_view *retain_view(struct inv_view *view)
{
    if (view) atomic_fetch_add_explicit(&view->refs, 1, memory_order_relaxed);
    return view;
}

static sdb_status list_and_build(struct listing *l, struct inv_view **out_view)
{
    static const uint8_t prefix = INV_KEY_SEGMENT;
    sdb_status status =
        sdb__inv_each_key(l->txn, l->model->keyspace, (sdb_slice){&prefix, 1}, list_segment, l);
    const unsigned best = l->common[1] > l->common[0] ||
                          (l->common[1] == l->count && l->cached[1] &&
                           l->cached[1]->count == l->count);
    struct inv_view *base = l->cached[best];

    if (status == SDB_OK && base && base->count == l->count && l->rest_count == 0)
        *out_view = retain_view(base);
    else if (status == SDB_OK)
        status = derive(l->model->allocator, l->txn, base, l->common[best], l->rest, l->rest_count,
                        out_view);
    for (size_t i = 0; i < l->rest_count; i++) sdb__inv_stored_release(l->rest[i]);
    sdb__mem_free(l->model->allocator, l->rest);
    return status;
}

/* Releases the view if it does not fit the caller's description of the index. */
static sdb_status match_index(struct inv_view *view, const struct inv_index *index,
                              struct inv_view **out_view)
{
    if (index && view->count && (view->column_count != index->column_count ||
                                 view->members[0].stored->index.detail != index->detail)) {
        sdb__inv_view_release(view);
        return inv_corrupt(index->keyspace, 0, "columns or detail differ from its definition");
    }
    *out_view = view;
    return SDB_OK;
}

sdb_status sdb__inv_view_load(struct model *model, sdb_txn *txn, const struct inv_index *index,
                              struct inv_view **out_view)
{
    struct listing listing = {.model = model, .txn = txn};
    struct inv_view *view = NULL;

    TRY(list_and_build(&listing, &view));
    return match_index(view, index, out_view);
}

/* ---- the cache ---------------------------------------------------------------------------- */

static void publish(struct model *model, uint64_t snapshot, struct inv_view *view)
{
    struct inv_shared *shared = model->state;
    struct inv_view *old = NULL;

    (void)pthread_mutex_lock(&model->lock);
    if (!sdb__model_is_dropped(model)) {
        const bool is_older = snapshot < shared->newest_snapshot;

        old = shared->views[is_older];
        shared->views[is_older] = retain_view(view);
        if (!is_older) shared->newest_snapshot = snapshot;
    }
    (void)pthread_mutex_unlock(&model->lock);
    sdb__inv_view_release(old);
}

sdb_status sdb__inv_view_open(struct model *model, sdb_txn *txn, const struct inv_index *index,
                              struct inv_view **out_view)
{
    struct inv_shared *shared = model->state;
    struct listing listing = {.model = model, .txn = txn};
    struct inv_view *view = NULL;
    sdb_status status;

    (void)pthread_mutex_lock(&model->lock);
    for (unsigned c = 0; c < 2; c++) listing.cached[c] = retain_view(shared->views[c]);
    (void)pthread_mutex_unlock(&model->lock);
    status = list_and_build(&listing, &view);
    if (status == SDB_OK && view != listing.cached[0] && view != listing.cached[1])
        publish(model, sdb__model_snapshot(txn), view);
    for (unsigned c = 0; c < 2; c++) sdb__inv_view_release(listing.cached[c]);
    return status == SDB_OK ? match_index(view, index, out_view) : status;
}

void sdb__inv_view_forget(struct model *model)
{
    struct inv_shared *shared = model->state;
    struct inv_view *old[2];

    (void)pthread_mutex_lock(&model->lock);
    for (unsigned c = 0; c < 2; c++) {
        old[c] = shared->views[c];
        shared->views[c] = NULL;
    }
    (void)pthread_mutex_unlock(&model->lock);
    for (unsigned c = 0; c < 2; c++) sdb__inv_view_release(old[c]);
}
