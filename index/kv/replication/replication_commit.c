/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_commit.c: one local commit, made of several write sets and the replication record.
 *
 * It has been validated before it gets here. As in commit.c, a failure before it is logged changes
 * nothing, and a failure while it is applied disables the handle. The log gets the results of
 * merges, and the merges themselves only as superseded operations.
 */
#include "index/kv/core/optional_log.h"
#include "index/kv/replication/replication_state.h"

#include <assert.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/sharing.h"
#include "index/kv/txn/commit_steps.h"
#include "wal/wal_stage.h"

enum { SETS_MAX = 5, PIECES_MAX = 16 };

/* The non-empty write sets in the order in which they are applied. */
struct set_list {
    const struct write_set *sets[SETS_MAX];
    struct prepared *extents[SETS_MAX];
    size_t count, op_count, range_count, chunks;
    uint64_t bytes;
    bool is_spilled;
};

static void add_set(struct set_list *list, const struct write_set *w, struct prepared *extents)
{
    if (!w || !w->count) return;
    list->sets[list->count] = w;
    list->extents[list->count++] = extents;
    list->op_count += w->count;
    list->range_count += w->range_ops;
    list->chunks += w->chunks;
    list->bytes += w->bytes;
    list->is_spilled |= w->spill != NULL;
}

static sdb_status next_piece(struct write_walk *walk, uint8_t **out_ops, size_t *out_size)
{
    TRY(sdb__writes_next(walk, out_ops, out_size));
    if (walk->w->merges && walk->w->spill) sdb__merge_hide(*out_ops, *out_size);
    return SDB_OK;
}

/* ---- the log ------------------------------------------------------------------------------ */

struct body_reader {
    const struct set_list *list;
    size_t set;
    struct write_walk walk;
    uint8_t *at; /* what is left of a piece */
    size_t left;
    bool has_failed;
};

static sdb_status refill(struct body_reader *b)
{
    sdb_status status;

    while ((status = next_piece(&b->walk, &b->at, &b->left)) == SDB_END &&
           b->set + 1 < b->list->count) {
        sdb__writes_walk_done(&b->walk);
        b->walk = (struct write_walk){.w = b->list->sets[++b->set]};
    }
    b->has_failed = status != SDB_OK;
    return status;
}

static sdb_status read_body(void *context, uint8_t *to, size_t size)
{
    struct body_reader *b = context;

    while (size) {
        size_t some;

        if (!b->left) TRY(refill(b));
        some = b->left < size ? b->left : size;
        memcpy(to, b->at, some);
        b->at += some;
        b->left -= some;
        to += some;
        size -= some;
    }
    return SDB_OK;
}

/*
 * The other sets go before the staged data, with which they share no key.
 * SDB_END: the stage cannot be used, and nothing was appended.
 */
static sdb_status append_staged(struct local_commit *c, const struct set_list *list,
                                const uint8_t head[BODY_HEAD])
{
    const sdb_allocator *allocator = c->r->db->allocator;
    struct buffer start = {0};
    sdb_status status;

    assert(list->sets[0] == c->data && !c->merged->count);
    if (BODY_HEAD + list->bytes - c->data->bytes > WAL_STAGE_HEAD_MAX) return SDB_END;
    status = sdb__buffer_append(allocator, &start, head, BODY_HEAD);
    for (size_t i = 1; i < list->count; i++)
        for (const struct write_chunk *chunk = list->sets[i]->first; chunk && status == SDB_OK;
             chunk = chunk->next)
            status = sdb__buffer_append(allocator, &start, chunk->data, chunk->used);
    if (status == SDB_OK)
        status = sdb__wal_stage_append(c->staged, (struct wal_piece){start.data, start.size},
                                       &c->lsn);
    sdb__buffer_done(allocator, &start);
    return status;
}

static sdb_status append(struct local_commit *c, const struct set_list *list)
{
    sdb_db *db = c->r->db;
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_relaxed);
    uint8_t head[BODY_HEAD];
    struct wal_piece pieces[PIECES_MAX] = {{head, sizeof head}};
    size_t count = 1;

    if (!wal) return SDB_OK;
    put_u64(head, db->last_commit + 1);
    put_u64(head + 8, db->commit_ms);
    if (c->staged) {
        const sdb_status status = append_staged(c, list, head);

        if (status != SDB_END) return status;
    }
    if (list->is_spilled || list->chunks >= PIECES_MAX) {
        struct body_reader b = {list, 0, {.w = list->sets[0]}, head, sizeof head, false};
        const sdb_status status =
            sdb__wal_append_from(wal, BODY_HEAD + list->bytes, read_body, &b, &c->lsn);

        sdb__writes_walk_done(&b.walk);
        return b.has_failed ? sdb__db_kill(db, status) : status;
    }
    for (size_t i = 0; i < list->count; i++)
        for (const struct write_chunk *chunk = list->sets[i]->first; chunk; chunk = chunk->next)
            if (chunk->used) pieces[count++] = (struct wal_piece){chunk->data, chunk->used};
    return sdb__wal_append(wal, pieces, count, &c->lsn);
}

/* ---- the trees ---------------------------------------------------------------------------- */

static sdb_status apply_set(sdb_db *db, const struct write_set *w, struct prepared *extents,
                            uint64_t commit, bool keep)
{
    struct write_walk walk = {.w = w};
    sdb_status status = SDB_END;
    uint8_t *ops;
    size_t size;

    if (extents && w->count > QUIET_MOST && !w->spill)
        status = sdb__apply_sorted(db, w, commit, keep);
    if (status != SDB_END) return status;
    while ((status = next_piece(&walk, &ops, &size)) == SDB_OK &&
           (status = sdb__apply(db, ops, size, commit, keep, extents)) == SDB_OK)
        continue;
    sdb__writes_walk_done(&walk);
    return status == SDB_END ? SDB_OK : status;
}

/* An install creates and drops many keyspaces. Lookups see none of that until it is published. */
static sdb_status apply_catalog(sdb_db *db, const struct write_set *w, uint64_t commit, bool keep)
{
    (void)pthread_mutex_lock(&db->keyspace_lock);
    db->names_commit = commit;
    db->version_before_names = atomic_load(&db->catalog_version);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return apply_set(db, w, NULL, commit, keep);
}

static void become_visible(void *context)
{
    struct local_commit *c = context;

    (void)pthread_mutex_lock(&c->r->lock);
    c->r->record = c->record;
    (void)pthread_mutex_unlock(&c->r->lock);
    if (c->visible) c->visible(c->context);
}

/* A large commit becomes visible before its data, the sets with extents, has been applied. */
static sdb_status apply(struct local_commit *c, const struct set_list *list,
                        struct large_commit *large, bool keep)
{
    sdb_db *db = c->r->db;
    const uint64_t commit = db->last_commit + 1;
    sdb_status status = SDB_OK;
    bool announces = false;

    assert(c->record.local_commit == commit);
    atomic_store(&db->unapplied.repeating, commit); /* any entry may change a key twice */
    for (size_t i = 0; i < list->count && status == SDB_OK; i++)
        if (list->sets[i] == c->catalog)
            status = apply_catalog(db, c->catalog, commit, keep);
        else if (!large || !list->extents[i])
            status = apply_set(db, list->sets[i], list->extents[i], commit, keep);
    if (status != SDB_OK) large = NULL;
    if (large) {
        large->publishes_early = c->publishes_early;
        large->published = become_visible;
        large->context = c;
        sdb__large_commit_begin(large, commit, keep, &announces);
    }
    for (size_t i = 0; large && i < list->count && status == SDB_OK; i++)
        if (list->extents[i]) status = apply_set(db, list->sets[i], list->extents[i], commit, keep);
    const bool is_published = large && large->is_published;

    /* With SDB_NOMEM, the next apply would be told to try again. */
    if (status != SDB_OK) (void)sdb__db_kill(db, is_published ? SDB_IO : status);
    else if (!is_published) db->last_commit = commit;
    if (large) sdb__large_commit_end(large);
    sdb__snapshot_publish(db, db->last_commit);
    if (status != SDB_OK) return SDB_IO;
    if (!is_published) become_visible(c);
    return SDB_OK;
}

/* ---- the commit --------------------------------------------------------------------------- */

sdb_status sdb__local_begin(sdb_db *db, struct local_commit *c)
{
    TRY(sdb__commit_admit(db));
    if (!c->data) return SDB_OK;
    TRY(sdb__commit_write_extents(db, c->data, &c->data_extents));
    sdb__commit_bring(db, c->data);
    return SDB_OK;
}

bool sdb__local_lock(sdb_db *db, pthread_mutex_t *mutex, const struct write_set *w,
                     const struct read_set *reads)
{
    bool is_lent = false;

    if (pthread_mutex_trylock(mutex) == 0) return false;
    atomic_fetch_add_explicit(&db->commits_waiting, 1, memory_order_relaxed);
    if (w) is_lent = sdb__commit_lock_or_borrow_with(db, mutex, w, reads);
    else (void)pthread_mutex_lock(mutex);
    atomic_fetch_sub_explicit(&db->commits_waiting, 1, memory_order_relaxed);
    return is_lent;
}

/* An entry does not say whether it is a phase of a prepared transaction, but its spans do. */
static struct large_commit *unless_phase(const sdb_db *db, struct large_commit *large)
{
    const sdb_keyspace *records = db->prepared.keyspace;

    for (size_t i = 0; large && records && i < large->span_count; i++)
        if (large->spans[i].keyspace == records->tree.id) return NULL;
    return large;
}

/* Decides whether it leaves versions, and whether its ranges make it a large commit. */
static sdb_status ready_versions(sdb_db *db, struct local_commit *c, bool *out_keep,
                                 struct large_commit **out_large)
{
    sdb_status status;

    *out_large = c->large ? NULL : c->spare;
    status = sdb__ready_versions_or_large(db, c->data, c->merged, out_keep, out_large);
    if (*out_large) c->large = *out_large;
    *out_large = unless_phase(db, *out_large);
    if (status != SDB_OK || !*out_large || !c->defers_large) return status;
    sdb__snapshot_publish(db, db->last_commit);
    return SDB_END;
}

/* The count for sdb__snapshot_apply, which leaves no versions for a low one without readers. */
static uint64_t weight_of(const sdb_db *db, const struct local_commit *c,
                          const struct set_list *list, bool is_large)
{
    if (is_large && c->publishes_early) return UINT64_MAX;
    return is_large && sdb__commit_may_leave_many(db, c->data) ? 1 : list->op_count;
}

static sdb_status commit_list(sdb_db *db, struct local_commit *c, const struct set_list *list)
{
    struct large_commit *large = unless_phase(db, c->large);
    const bool may_leave_many = c->data && !large && sdb__commit_may_leave_many(db, c->data);
    sdb_status status;
    bool keep = false;

    TRY(sdb__db_alive(db));
    if (c->data && !c->is_own) TRY(sdb__commit_check_versions(db, c->data));
    if (!c->is_step) TRY(db_set_log_optional(db, false));
    if (c->merged) TRY(sdb__commit_write_extents(db, c->merged, &c->merged_extents));
    TRY(sdb__pager_reserve(db->pager, RESERVE_PAGES * (list->op_count + 2) +
                                          RESERVE_RANGE * list->range_count));
    if (may_leave_many) TRY(ready_versions(db, c, &keep, &large));
    status = c->with && c->with->fn ? c->with->fn(c->with->context) : SDB_OK;
    if (status == SDB_OK && c->data && c->data->merges && !c->data->spill)
        for (struct write_chunk *chunk = c->data->first; chunk; chunk = chunk->next)
            sdb__merge_hide(chunk->data, chunk->used);
    db->commit_ms = c->time_ms ? c->time_ms : sdb__db_now_ms(db);
    if (status == SDB_OK && db->host)
        status = sdb__host_before_log(db, c->data ? c->data : list->sets[0],
                                      SDB_DURABILITY_DEFAULT, c->with && c->with->tells_host);
    if (status == SDB_OK) status = append(c, list);
    if (status != SDB_OK) {
        if (may_leave_many) sdb__snapshot_publish(db, db->last_commit);
        return status;
    }
    if (!c->is_step) db->last_user_commit = db->last_commit + 1;
    if (large) atomic_store(&db->unapplied.long_commit, db->last_commit + 1);
    if (!may_leave_many)
        keep = sdb__snapshot_apply(db, weight_of(db, c, list, large != NULL), UINT64_MAX);
    return apply(c, list, large, keep);
}

sdb_status sdb__local_commit(sdb_replication *r, struct local_commit *c)
{
    sdb_db *db = r->db;
    const sdb_keyspace *keyspace = atomic_load(&db->replication_keyspace);
    struct set_list list = {0};
    struct write_set record;
    struct write_room room;
    sdb_status status;

    assert(sdb__commit_lock_is_held(db));
    assert(!db->unapplied.paced);
    c->r = r;
    c->record.local_commit = db->last_commit + 1;
    sdb__writes_init(&record, db->allocator, false);
    sdb__writes_lend(&record, &room);
    status = sdb__record_write(&c->record, keyspace ? keyspace->tree.id : c->record_keyspace,
                               &record);
    add_set(&list, c->catalog, NULL);
    add_set(&list, c->data, &c->data_extents);
    add_set(&list, c->merged, &c->merged_extents);
    add_set(&list, c->tags, NULL);
    add_set(&list, &record, NULL);
    if (status == SDB_OK) status = commit_list(db, c, &list);
    sdb__writes_done(&record);
    return status;
}

sdb_status sdb__local_done(sdb_db *db, struct local_commit *c, sdb_status status)
{
    sdb__commit_drop_extents(db, &c->data_extents);
    sdb__commit_drop_extents(db, &c->merged_extents);
    return status == SDB_IO ? sdb__db_kill(db, status) : status;
}

sdb_status sdb__local_commit_alone(sdb_replication *r, struct local_commit *c,
                                   sdb_durability durability)
{
    sdb_status status = sdb__local_begin(r->db, c);

    if (status == SDB_OK) {
        sdb__commit_lock(r->db);
        status = sdb__local_commit(r, c);
        (void)pthread_mutex_unlock(&r->db->commit_lock);
    }
    TRY(sdb__local_done(r->db, c, status));
    return sdb__commit_conclude(r->db, c->lsn, durability);
}

sdb_status sdb__record_store(sdb_replication *r, const struct replication_record *record,
                             sdb_durability durability)
{
    return sdb__local_commit_alone(r, &(struct local_commit){.record = *record, .is_step = true},
                                   durability);
}
