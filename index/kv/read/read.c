/* SPDX-License-Identifier: Apache-2.0 */
/*
 * read.c: single values.
 *
 * Idea: while the key's leaf does not change, the tree's value and the version store agree; what
 * the snapshot sees is copied out then. Only a large value is read later, and an open snapshot
 * keeps it from going away.
 * Invariants: I1 a large value is read only under a snapshot that was open when it was found.
 * Costs: one descent, and one copy of a small value. A large one is pinned in the cache, or in
 * the file's mapping.
 */
#include <assert.h>
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/range.h"
#include "index/kv/core/sharing.h"
#include "index/kv/read/read.h"

struct value_range {
    uint64_t offset;
    size_t size;
};

struct reading {
    sdb_db *db;
    uint32_t keyspace;
    struct bytes key;
    const struct snapshot *snapshot;
    uint64_t now_ms;
    uint64_t expiry; /* of what was found */
    const struct btree_value *current; /* the tree's; NULL: none */
    struct buffer *value;
    struct copying *copy; /* not NULL: where it goes instead */
    bool pins;            /* a large value goes to `pinned` instead */
    bool omits_large;     /* sdb__get_unless_large */
    bool is_extent, found;
    const struct btree_expected *place; /* of the key in a B+tree; may be NULL */
    const struct value_range *range; /* of a large value; NULL: all of it */
    struct value_pin pinned;         /* if the cache or the mapping has that */
    struct extent extent;            /* not set if all of it is pinned and wanted */
    uint64_t extent_id; /* PAGE_NONE for an old version */
    /* of an LSM keyspace */
    const struct lsm_table *top; /* while it is asked */
    uint64_t before; /* not 0: trees frozen before that commit may know more */
    uint64_t from;   /* the commit since which there is the view that was asked */
};

/* Copies what a key has, or had: NULL, nothing. */
static void copy_inline(struct copying *c, const uint8_t *data, size_t size)
{
    c->found = true;
    c->size = size;
    if (size && size <= c->capacity) memcpy(c->to, data, size);
}

static sdb_status copy_out(struct reading *r, const void *data, size_t size)
{
    r->found = true;
    if (r->copy) copy_inline(r->copy, data, size);
    if (!r->value) return SDB_OK;
    r->value->size = 0;
    return sdb__buffer_append(r->db->allocator, r->value, data, size);
}

static sdb_status find_extent(struct reading *r, const struct btree_value *value)
{
    struct pager *pager = r->db->pager;

    r->extent_id = value->extent;
    if (r->range ? r->range->size != 0 : r->value != NULL) {
        if (mapped_reads_are_on(pager))
            r->pinned.mapped = mapped_pin_extent(pager, value->extent, value->size);
        if (!r->pinned.mapped)
            r->pinned.cached = r->range ? sdb__extent_cache_find_range(pager, value->extent,
                                                                       r->range->offset,
                                                                       r->range->size)
                                        : sdb__extent_cache_find(pager, value->extent);
    }
    if (value_is_pinned(&r->pinned) && !r->range) return SDB_OK;
    return sdb__pager_extent_find(pager, value->extent, value->size, &r->extent);
}

/* Takes the version if there is one, otherwise the tree's value. */
static sdb_status take_version(void *context, struct bytes key, const struct version *version)
{
    struct reading *r = context;
    const struct btree_value *current = r->current;

    (void)key;
    /* a change of a later top: this one has what it had */
    if (version && r->top && version->commit > atomic_load(&r->top->frozen_at)) version = NULL;
    r->before = version ? (version->kind == VERSION_ABSENT ? version->commit : 0)
                        : current ? 0 : UINT64_MAX;
    r->expiry = version ? version->expiry : current ? current->expiry : 0;
    if (is_gone(r->expiry, r->now_ms) && !MUTANT(expired_value_read)) return SDB_OK;
    if (version) {
        if (version->kind == VERSION_ABSENT) return SDB_OK;
        if (version->kind == VERSION_INLINE) return copy_out(r, version->data, version->size);
        if (r->omits_large && version->extent.size >= LARGE_VALUE_MIN) return copy_out(r, NULL, 0);
        r->extent = version->extent;
        r->extent_id = PAGE_NONE;
    } else {
        if (!current) return SDB_OK;
        if (!current->is_extent) return copy_out(r, current->data.data, current->data.size);
        if (r->omits_large && current->size >= LARGE_VALUE_MIN) return copy_out(r, NULL, 0);
        TRY(find_extent(r, current));
    }
    r->is_extent = r->found = true;
    return SDB_OK;
}

static sdb_status take_value(void *context, const struct btree_value *value)
{
    struct reading *r = context;

    r->current = value;
    r->found = r->is_extent = false; /* of an earlier call, in vain */
    value_unpin(r->db->allocator, &r->pinned);
    if (!r->snapshot) return take_version(r, r->key, NULL);
    return sdb__versions_read(&r->db->versions, r->keyspace, r->key, r->snapshot->commit,
                              take_version, r);
}

static sdb_status load_extent(struct reading *r)
{
    const size_t size = (size_t)r->extent.size;

    if (r->pins)
        return sdb__extent_cache_load(r->db->pager, r->extent_id, &r->extent, 0, size,
                                      &r->pinned.cached);
    TRY(sdb__buffer_reserve(r->db->allocator, r->value, size));
    TRY(sdb__pager_extent_read(r->db->pager, &r->extent, r->value->data));
    r->value->size = size;
    return SDB_OK;
}

/* Reads the extent that was found; if it is not what it was, a vacuum may have moved it. */
static sdb_status read_extent(sdb_keyspace *keyspace, struct reading *r)
{
    while (!value_is_pinned(&r->pinned)) {
        const uint64_t place = r->extent.place;

        r->pinned.mapped = sdb__mapped_load_extent(r->db->pager, r->extent_id, &r->extent);
        if (r->pinned.mapped) break;
        const sdb_status status = load_extent(r);

        if (status != SDB_CORRUPT) return status;
        TRY(sdb__btree_get(&keyspace->tree, r->key, take_value, r));
        if (!r->found || !r->is_extent)
            return FAIL(SDB_CORRUPT,
                        "%s: a large value disappeared while being read: run sdb check, then "
                        "restore a backup",
                        keyspace->db->path);
        if (!value_is_pinned(&r->pinned) && r->extent.place == place) return status;
    }
    if (r->pins) return SDB_OK;
    const struct bytes bytes = pinned_bytes(r->db, &r->pinned);

    return copy_out(r, bytes.data, bytes.size);
}

/* The same of a tree that does not change any more. */
static sdb_status take_settled(void *context, const struct btree_value *value)
{
    struct reading *r = context;

    r->current = value;
    r->found = r->is_extent = false;
    return take_version(r, r->key, NULL);
}

/* Continues a search below the top, as long as older tables may know more. */
static inline sdb_status search_tables(struct lsm *lsm, struct lsm_search *s, struct reading *r)
{
    sdb_status status = SDB_OK;
    struct lsm_table *table;

    while (status == SDB_OK && r->before &&
           (table = sdb__lsm_next_table(s, r->before, &status)) != NULL) {
        if (!table->live && !table->filter_root) sdb__lsm_note_blind(lsm, s->view);
        status = sdb__btree_get(&table->tree, r->key, take_settled, r);
    }
    return status;
}

/* Asks the trees of an LSM keyspace, from the newest on, until one says something. */
static sdb_status search(struct lsm *lsm, struct reading *r)
{
    const bool needs_newest = r->copy && !MUTANT(copy_from_older_view); /* see copy_lsm */
    struct lsm_view *view = sdb__lsm_enter(lsm, needs_newest ? NULL : r->snapshot);
    struct lsm_search s = lsm_search_of(view, r->key);
    sdb_status status;

    r->top = view->top;
    r->from = view->from;
    if (view->top->live && !sdb__live_ask(view->top->live, s.hash))
        status = take_value(r, NULL); /* but there may be versions */
    else
        status = sdb__btree_get(&view->top->tree, r->key, take_value, r);
    r->top = NULL;
    if (!view->top->live) sdb__lsm_note_blind(lsm, view);
    if (r->before) sdb__lsm_note_get(lsm, view);
    if (status == SDB_OK) status = search_tables(lsm, &s, r);
    sdb__lsm_leave(lsm, view);
    return status;
}

sdb_status sdb__read_shadowed(sdb_keyspace *keyspace, struct bytes key,
                              const struct snapshot *snapshot, uint64_t commit,
                              struct buffer *value, uint64_t *out_expiry)
{
    struct reading r = {.db = keyspace->db, .key = key, .value = value, .before = commit};
    struct lsm_view *view = sdb__lsm_enter(keyspace->lsm, snapshot);
    struct lsm_search s = lsm_search_of(view, key);
    sdb_status status = SDB_OK;

    if (atomic_load(&view->top->frozen_at) < commit) /* it had become a table by then */
        status = sdb__btree_get(&view->top->tree, key, take_settled, &r);
    if (status == SDB_OK) status = search_tables(keyspace->lsm, &s, &r);
    sdb__lsm_leave(keyspace->lsm, view);
    *out_expiry = r.expiry;
    return status == SDB_OK && !r.found ? SDB_NOTFOUND : status;
}

/* Finds r->key. *keyspace becomes the one that has it: an LSM keyspace keeps large values apart. */
static inline sdb_status locate(sdb_keyspace **keyspace, struct reading *r)
{
    struct lsm *lsm = (*keyspace)->lsm;

    r->keyspace = (*keyspace)->tree.id;
    if (lsm) {
        TRY(search(lsm, r));
        if (r->found || !atomic_load(&lsm->has_large)) return r->found ? SDB_OK : SDB_NOTFOUND;
        *keyspace = lsm->large;
        r->keyspace = lsm->large->tree.id;
    }
    TRY(r->place ? sdb__btree_get_expected(&(*keyspace)->tree, r->place, r->key, take_value, r)
                 : sdb__btree_get(&(*keyspace)->tree, r->key, take_value, r));
    return r->found ? SDB_OK : SDB_NOTFOUND;
}

sdb_status sdb__read_entry(sdb_keyspace *keyspace, struct bytes key,
                           const struct snapshot *snapshot, uint64_t now_ms, struct buffer *value,
                           uint64_t *out_expiry)
{
    struct reading r = {.db = keyspace->db, .key = key, .snapshot = snapshot, .now_ms = now_ms,
                        .value = value};
    struct snapshot own;
    sdb_status status;

    if (id_is_provisional(keyspace->tree.id)) return SDB_NOTFOUND;
    if (reads_as_guest(keyspace, snapshot))
        return sdb__guest_read(keyspace, key, snapshot, value, out_expiry);
    status = locate(&keyspace, &r);
    if (status == SDB_OK && r.is_extent && value && !snapshot && !value_is_pinned(&r.pinned)) {
        sdb__snapshot_open(keyspace->db, &own); /* once more, with something to hold it (I1) */
        status = sdb__read_entry(keyspace, key, &own, now_ms, value, out_expiry);
        sdb__snapshot_close(keyspace->db, &own);
        return status;
    }
    if (status == SDB_OK && r.is_extent && value) status = read_extent(keyspace, &r);
    if (status == SDB_OK && out_expiry) *out_expiry = r.expiry;
    value_unpin(r.db->allocator, &r.pinned);
    return status;
}

sdb_status sdb__read_unless_large(sdb_keyspace *keyspace, struct bytes key, uint64_t now_ms,
                                  struct buffer *value, struct stored_value *out_stored)
{
    struct reading r = {.db = keyspace->db, .key = key, .now_ms = now_ms, .value = value,
                        .range = &(struct value_range){0, 0}};

    TRY(locate(&keyspace, &r));
    *out_stored = (struct stored_value){r.is_extent ? r.extent_id : PAGE_NONE, r.extent.size,
                                        r.expiry};
    return SDB_OK;
}

bool sdb__read_find_uncached(sdb_keyspace *keyspace, struct bytes key,
                             const struct snapshot *snapshot, struct extent *out_extent)
{
    struct reading r = {.db = keyspace->db, .key = key, .snapshot = snapshot,
                        .now_ms = snapshot->now_ms, .range = &(struct value_range){0, SIZE_MAX}};
    const bool is_uncached =
        locate(&keyspace, &r) == SDB_OK && r.is_extent && !value_is_pinned(&r.pinned);

    value_unpin(r.db->allocator, &r.pinned);
    *out_extent = r.extent;
    return is_uncached;
}

sdb_status sdb__read_pinned_at(sdb_keyspace *keyspace, const struct btree_expected *place,
                               struct bytes key, const struct snapshot *snapshot, bool omits_large,
                               struct read_value *value, uint64_t *out_expiry)
{
    struct reading r = {.db = keyspace->db, .key = key, .snapshot = snapshot,
                        .now_ms = snapshot->now_ms, .value = &value->copy, .pins = true,
                        .omits_large = omits_large, .place = place};
    sdb_status status;

    assert(!value_is_pinned(&value->pinned));
    if (id_is_provisional(keyspace->tree.id)) return SDB_NOTFOUND;
    if (reads_as_guest(keyspace, snapshot))
        return omits_large
                   ? sdb__guest_read_unless_large(keyspace, key, snapshot, &value->copy, out_expiry)
                   : sdb__guest_read(keyspace, key, snapshot, &value->copy, out_expiry);
    status = locate(&keyspace, &r);
    if (status == SDB_OK && r.is_extent) status = read_extent(keyspace, &r);
    if (status == SDB_OK && out_expiry) *out_expiry = r.expiry;
    value->pinned = r.pinned;
    return status;
}

sdb_status sdb__read_committed(sdb_keyspace *keyspace, struct bytes key,
                               const struct snapshot *snapshot, struct buffer *value)
{
    return sdb__read_entry(keyspace, key, snapshot, snapshot->now_ms, value, NULL);
}

sdb_status sdb__txn_may_read(sdb_txn *txn, const sdb_keyspace *keyspace)
{
    uint64_t dropped = atomic_load_explicit(&keyspace->dropped, memory_order_acquire);

    assert(sdb__thread_may_wait());
    TRY(sdb__db_alive(txn->db));
    if (!txn->has_snapshot) {
        if (txn_has_ended(txn)) return txn_fail_ended();
        return FAIL(SDB_INVALID, "a batch cannot read: begin the transaction with SDB_TXN_WRITE");
    }
    if (keyspace->db != txn->db)
        return FAIL(SDB_INVALID,
                    "keyspace \"%s\" belongs to a different database than the transaction",
                    keyspace->name);
    if (writes_change_catalog(&txn->writes)) {
        const sdb_status status = sdb__txn_keyspace_state(txn, keyspace);

        if (status != SDB_END) return status;
    }
    if (dropped && (txn->snapshot.commit >= dropped || id_is_provisional(keyspace->tree.id)))
        return sdb__keyspace_gone(keyspace);
    if (txn->flags && !txn->has_read) txn->has_read = true; /* only writers are renewed */
    return SDB_OK;
}

sdb_status sdb__key_judge(sdb_slice key)
{
    if (key.size <= SDB_KEY_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "a key can have at most %u bytes, got %zu", SDB_KEY_MAX, key.size);
}

sdb_status sdb__get_part(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key, uint64_t offset,
                         size_t size, sdb_slice *out_part, struct large_value *out_value)
{
    struct kv_op op;

    *out_value = (struct large_value){0};
    TRY(sdb__txn_may_read(txn, keyspace));
    TRY(sdb__key_judge(key));
    TRY(sdb__writes_ready(&txn->writes, keyspace->tree.id));
    if (sdb__writes_find(&txn->writes, keyspace->tree.id, bytes_of(key), &op) != SDB_END)
        return sdb__txn_get(txn, keyspace, key, out_part, NULL);
    reads_add_key(&txn->reads, keyspace->tree.id, bytes_of(key));
    return reads_as_guest(keyspace, &txn->snapshot)
               ? sdb__guest_read_part(txn, keyspace, key, offset, size, out_part, out_value)
               : sdb__read_part(txn, keyspace, key, offset, size, out_part, out_value);
}

sdb_status sdb__read_part(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key, uint64_t offset,
                          size_t size, sdb_slice *out_part, struct large_value *out_value)
{
    const size_t lead = offset % IO_BLOCK; /* direct I/O needs aligned offsets */
    struct read_value *value = &txn->value;
    struct value_range range = {offset, size};
    struct reading r = {.db = txn->db, .key = bytes_of(key), .snapshot = &txn->snapshot,
                        .now_ms = txn->snapshot.now_ms, .value = &value->copy, .range = &range};
    sdb_status loaded = SDB_OK;

    rotate_values(txn);
    /* until the extent has stayed in place during a read: a vacuum may move it */
    for (uint64_t place = 0;; place = r.extent.place) {
        sdb_keyspace *holder = keyspace;
        const sdb_status status = locate(&holder, &r);

        if (value_is_pinned(&r.pinned) || r.extent.place != place) {
            value_unpin(r.db->allocator, &value->pinned);
            value->pinned = r.pinned;
            r.pinned = (struct value_pin){0};
        }
        if (status != SDB_OK || !r.is_extent) {
            *out_part = slice_of(view(&value->copy));
            *out_value = (struct large_value){0, r.expiry}; /* see REQUEST_PART */
            return status;
        }
        if (size && offset >= r.extent.size)
            return FAIL(SDB_INVALID, "the offset is beyond the value");
        if (size && size > r.extent.size - offset) size = (size_t)(r.extent.size - offset);
        /* A mapped extent is verified whole, which a small part does not justify. */
        if (!value_is_pinned(&value->pinned) && size > r.extent.size / 2)
            value->pinned.mapped = sdb__mapped_load_extent(r.db->pager, r.extent_id, &r.extent);
        if (value_is_pinned(&value->pinned) || !size) break;
        if (loaded != SDB_OK && r.extent.place == place) return loaded;
        loaded = sdb__extent_cache_load(r.db->pager, r.extent_id, &r.extent, offset - lead,
                                        lead + size, &value->pinned.cached);
        if (loaded != SDB_CORRUPT) TRY(loaded);
    }
    if (value->pinned.cached) offset -= value->pinned.cached->offset;
    *out_part = (sdb_slice){size ? pinned_bytes(r.db, &value->pinned).data + offset : NULL, size};
    *out_value = (struct large_value){r.extent.size, r.extent.checksum};
    return SDB_OK;
}

void sdb__copy_begin(struct copying *c, sdb_keyspace *keyspace, struct bytes key, void *to,
                     size_t capacity)
{
    *c = (struct copying){.keyspace = keyspace, .key = key, .to = to, .capacity = capacity,
                          .visible = sdb__snapshot_visible(keyspace->db)};
}

sdb_status sdb__copy_version(void *context, struct bytes key, const struct version *version)
{
    struct copying *c = context;
    const struct btree_value *value = c->current;
    uint64_t expiry = version ? version->expiry : value ? value->expiry : 0;

    (void)key;
    c->found = c->is_extent = false;
    c->has_expired = expiry && is_gone(expiry, sdb__expiry_now_ms(&c->keyspace->db->expiry));
    if (c->has_expired) return SDB_OK;
    if (version ? version->kind == VERSION_INLINE : value && !value->is_extent) {
        copy_inline(c, version ? version->data : value->data.data,
                    version ? version->size : value->data.size);
    } else if (version ? version->kind == VERSION_EXTENT : value != NULL) {
        c->found = c->is_extent = true;
        c->size = (size_t)(version ? version->extent.size : value->size);
    }
    return SDB_OK;
}

sdb_status sdb__copy_value(void *context, const struct btree_value *value)
{
    struct copying *c = context;

    c->current = value;
    return sdb__versions_read(&c->keyspace->db->versions, c->keyspace->tree.id, c->key, c->visible,
                              sdb__copy_version, c);
}

/* A large value, with a snapshot to hold it. */
static sdb_status copy_large(struct copying *c)
{
    sdb_db *db = c->keyspace->db;
    struct read_value value = {0};
    struct snapshot snapshot;
    sdb_status status;

    sdb__snapshot_open(db, &snapshot);
    status = sdb__read_pinned(c->keyspace, c->key, &snapshot, false, &value, NULL);
    sdb__snapshot_close(db, &snapshot);
    if (status == SDB_OK) {
        const struct bytes found = read_value_bytes(db, &value);

        copy_inline(c, found.data, found.size);
    }
    c->found = status != SDB_NOTFOUND;
    read_value_release(db->allocator, &value, 0);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/*
 * True if a commit that may repeat a key was published during the copy. It keeps no versions for a
 * reader without a snapshot, which may thus have got a value that the same commit replaces later.
 * Any commit may also have renewed a value that the reader has found expired at a later time.
 */
bool sdb__copy_is_overtaken(const struct copying *c)
{
    const sdb_db *db = c->keyspace->db;

    return (c->has_expired || atomic_load(&db->last_multiple) > c->visible) &&
           sdb__snapshot_visible(db) > c->visible && !MUTANT(overtaken_copy_kept);
}

sdb_status sdb__copy_end(struct copying *c, sdb_status status, size_t *out_size)
{
    if (status == SDB_OK && c->is_extent && c->size <= c->capacity) status = copy_large(c);
    sdb__snapshot_await(c->keyspace->db, c->keyspace->tree.id, c->key);
    if (status == SDB_OK && sdb__copy_is_overtaken(c)) status = copy_large(c);
    TRY(sdb__keyspace_alive(c->keyspace)); /* perhaps it was dropped meanwhile */
    if (status != SDB_OK) return status;
    if (!c->found) return SDB_NOTFOUND;
    *out_size = c->size;
    if (c->size > c->capacity)
        return FAIL(SDB_LIMIT, "the value has %zu bytes, but the buffer holds only %zu", c->size,
                    c->capacity);
    return SDB_OK;
}

/*
 * The same from an LSM keyspace, without a snapshot, for which others would have to keep versions.
 * That needs one where values may be in two places, while ranges are cut out of trees, and if the
 * newest view is too new. An older view is no use: the one for this reader's commit may be gone.
 */
static sdb_status copy_lsm(struct copying *c)
{
    const sdb_keyspace *keyspace = c->keyspace;
    struct lsm *lsm = keyspace->lsm;
    const struct snapshot now = {.commit = c->visible,
                                 .now_ms = atomic_load(&keyspace->state->expiring)
                                               ? sdb__expiry_now_ms(&keyspace->db->expiry) : 0};
    struct reading r = {.db = keyspace->db, .keyspace = keyspace->tree.id, .key = c->key,
                        .snapshot = &now, .now_ms = now.now_ms, .copy = c};
    uint64_t cuts = atomic_load(&lsm->cuts);

    TRY(search(lsm, &r));
    c->found = r.found;
    c->has_expired = !r.found && r.expiry > EXPIRY_DELETED;
    c->is_extent = (!r.found && atomic_load(&lsm->has_large)) || cuts % 2 ||
                   atomic_load(&lsm->cuts) != cuts || r.from > c->visible;
    if (c->is_extent) c->size = 0; /* not known yet */
    return SDB_OK;
}

/* The same with a key that lies where the value goes: by way of a copy of it. */
static sdb_status copy_over_key(sdb_keyspace *keyspace, sdb_slice key, void *buffer,
                                size_t capacity, size_t *out_size)
{
    const sdb_allocator *allocator = keyspace->db->allocator;
    void *own = sdb__mem_alloc(allocator, key.size);
    sdb_status status;

    if (!own) return SDB_NOMEM;
    status = sdb_get_copy(keyspace, (sdb_slice){memcpy(own, key.data, key.size), key.size}, buffer,
                          capacity, out_size);
    sdb__mem_free(allocator, own);
    return status;
}

static inline sdb_status get_copy(sdb_keyspace *keyspace, sdb_slice key, void *buffer,
                                  size_t capacity, size_t *out_size)
{
    uintptr_t from = (uintptr_t)key.data, to = (uintptr_t)buffer;
    struct copying c;
    sdb_status status = SDB_NOTFOUND;

    if (keyspace->db->guest)
        return sdb__guest_get_copy(keyspace, bytes_of(key), buffer, capacity, out_size);
    if (key.size && from < to + capacity && to < from + key.size)
        return copy_over_key(keyspace, key, buffer, capacity, out_size);
    sdb__copy_begin(&c, keyspace, bytes_of(key), buffer, capacity);
    if (keyspace->lsm) {
        status = sdb__keyspace_hold_alive(keyspace);
        if (status == SDB_OK) {
            status = copy_lsm(&c);
            sdb__keyspace_release(keyspace);
        }
    } else if (!atomic_load_explicit(&keyspace->dropped, memory_order_acquire)) {
        status = sdb__btree_get(&keyspace->tree, bytes_of(key), sdb__copy_value, &c);
    }
    return sdb__copy_end(&c, status, out_size);
}

sdb_status sdb_get_copy(sdb_keyspace *keyspace, sdb_slice key, void *buffer, size_t capacity,
                        size_t *out_size)
{
    if (!keyspace || !out_size || (!buffer && capacity))
        return FAIL(SDB_INVALID, "sdb_get_copy: an argument is NULL");
    assert(sdb__thread_may_wait());
    TRY(sdb__db_alive(keyspace->db));
    TRY(sdb__io_check_current(keyspace->db->io, true));
    TRY(sdb__key_judge(key));
    const bool holds_file = db_begin_read(keyspace->db);
    const sdb_status status = get_copy(keyspace, key, buffer, capacity, out_size);

    if (holds_file) sdb__share_end_read(keyspace->db);
    return status;
}

/* ---- several keys ------------------------------------------------------------------------- */

enum { EXPECTED_MOST = 16 }; /* leaves that are waited for together */

/* sdb_get in a B+tree, of a key that the transaction has not changed. */
static sdb_status get_expected(sdb_txn *txn, sdb_keyspace *keyspace,
                               const struct btree_expected *place, struct bytes key,
                               bool omits_large, sdb_slice *out_value)
{
    struct reading r = {.db = txn->db, .keyspace = keyspace->tree.id, .key = key,
                        .snapshot = &txn->snapshot, .now_ms = txn->snapshot.now_ms,
                        .value = &txn->value.copy, .pins = true, .omits_large = omits_large};
    sdb_status status = sdb__btree_get_expected(&keyspace->tree, place, key, take_value, &r);

    if (status == SDB_OK && r.is_extent) status = read_extent(keyspace, &r);
    value_unpin(r.db->allocator, &txn->value.pinned);
    txn->value.pinned = r.pinned;
    TRY(status);
    if (!MUTANT(expected_key_not_noted)) reads_add_key(&txn->reads, keyspace->tree.id, key);
    *out_value = slice_of(read_value_bytes(txn->db, &txn->value));
    return r.found ? SDB_OK : SDB_NOTFOUND;
}

/* A bit for each key that the tree has to tell, not the transaction's own changes. */
static unsigned find_unchanged(const struct write_set *w, uint32_t keyspace,
                               const struct bytes *keys, unsigned count)
{
    uint32_t hashes[EXPECTED_MOST];
    unsigned unchanged = 0;

    if (!writes_may_change(w, keyspace) || MUTANT(changed_key_expected)) return (1u << count) - 1;
    if (w->spill || writes_may_cover(w, keyspace)) return 0;
    for (unsigned i = 0; i < count; i++) hashes[i] = write_hash(keyspace, keys[i]);
    sdb__write_index_expect(&w->index, hashes, count);
    for (unsigned i = 0; i < count; i++)
        if (!sdb__write_index_find(&w->index, keyspace, keys[i], hashes[i])) unchanged |= 1u << i;
    return unchanged;
}

/* sdb__get_each of up to EXPECTED_MOST keys. */
static sdb_status get_together(sdb_txn *txn, sdb_keyspace *keyspace, uint8_t (*keys)[8],
                               unsigned count, bool omits_large, take_fn take, void *context)
{
    struct btree_expected places[EXPECTED_MOST];
    struct bytes all[EXPECTED_MOST], some[EXPECTED_MOST];
    unsigned expected = 0, n = 0, beyond = 0;
    sdb_slice value;

    for (unsigned i = 0; i < count; i++) all[i] = (struct bytes){keys[i], sizeof *keys};
    if (count > 1 && !keyspace->lsm && !txn->db->guest) {
        struct write_set *w = &txn->writes;
        const uint32_t id = keyspace->tree.id;

        if (writes_are_late(w, id))
            while (beyond < count && sdb__writes_end_before(w, id, all[beyond])) beyond++;
        if (beyond < count) TRY(sdb__writes_ready(w, id));
        expected = beyond < count ? find_unchanged(w, id, all, count) : (1u << count) - 1;
    }
    for (unsigned i = 0; i < count; i++)
        if (expected >> i & 1) some[n++] = all[i];
    if (n) sdb__btree_expect_keys(&keyspace->tree, some, n, places);
    for (unsigned i = 0, k = 0; i < count; i++) {
        TRY(expected >> i & 1
                ? get_expected(txn, keyspace, &places[k++], all[i], omits_large, &value)
                : (omits_large ? sdb__get_unless_large : sdb_get)(txn, keyspace, slice_of(all[i]),
                                                                  &value));
        TRY(take(context, slice_of(all[i]), value));
    }
    return SDB_OK;
}

sdb_status sdb__get_each(sdb_txn *txn, sdb_keyspace *keyspace, uint8_t (*keys)[8], unsigned count,
                         bool omits_large, take_fn take, void *context)
{
    TRY(sdb__txn_may_read(txn, keyspace));
    for (unsigned n; count; keys += n, count -= n) {
        n = count < EXPECTED_MOST ? count : EXPECTED_MOST;
        TRY(get_together(txn, keyspace, keys, n, omits_large, take, context));
    }
    return SDB_OK;
}
