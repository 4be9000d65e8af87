/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace_retire.c: the memory of keyspace handles. See keyspace_retire.h. */
#include "index/kv/core/keyspace_retire.h"

#include <string.h>

#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/lsm/lsm.h"

enum { VISITS_PER_DROP = 16 }; /* keyspaces that a sweep may visit for each dropped one */

/* ---- handles -------------------------------------------------------------------------------- */

/* A call on the dropped keyspace that had this state before may still read its atomic fields. */
static void clear_state(struct keyspace_state *state)
{
    _Atomic uint64_t *words = (void *)state;

    static_assert(sizeof *state % sizeof *words == 0, "the state consists of whole words");
    for (size_t i = 0; i < sizeof *state / sizeof *words; i++) atomic_store(&words[i], 0);
}

sdb_keyspace *sdb__keyspace_new(sdb_db *db, uint32_t id, struct bytes name, size_t name_room,
                                size_t prefix)
{
    const size_t size = offsetof(sdb_keyspace, name) + name_room + 1;
    struct keyspace_state *state = db->retired.spare_states;
    sdb_keyspace *keyspace;
    char *memory;

    ASSERT_HELD(&db->keyspace_lock);
    assert(name.size <= name_room && prefix % _Alignof(sdb_keyspace) == 0);
    memory = sdb__mem_zalloc(db->allocator, 1,
                             prefix + (size < sizeof *keyspace ? sizeof *keyspace : size));
    if (!memory) return NULL;
    keyspace = (sdb_keyspace *)(void *)(memory + prefix);
    if (name.size) memcpy(keyspace->name, name.data, name.size);
    const bool is_borrowed = name.size && strncmp(keyspace->name, "sql/", 4) != 0;

    if (state && is_borrowed) db->retired.spare_states = state->next_spare;
    else state = sdb__mem_alloc(db->allocator, sizeof *state);
    if (!state) {
        sdb__mem_free(db->allocator, memory);
        return NULL;
    }
    clear_state(state);
    keyspace->db = db;
    keyspace->tree.id = id;
    atomic_init(&keyspace->state, state);
    atomic_init(&keyspace->holds, is_borrowed ? KEYSPACE_BORROWED : 0);
    return keyspace;
}

void sdb__keyspace_free(sdb_keyspace *keyspace, size_t prefix)
{
    const sdb_allocator *allocator = keyspace->db->allocator;

    sdb__lsm_free(keyspace);
    if (!keyspace_is_tombstone(keyspace)) sdb__mem_free(allocator, keyspace->state);
    sdb__mem_free(allocator, (char *)keyspace - prefix);
}

void sdb__keyspace_recycle_state(sdb_keyspace *keyspace)
{
    struct retired_keyspaces *retired = &keyspace->db->retired;
    struct keyspace_state *state = atomic_exchange(&keyspace->state, &retired->no_state);

    ASSERT_HELD(&keyspace->db->keyspace_lock);
    assert(keyspace_is_borrowed(keyspace) && keyspace->dropped && !state->attachment);
    state->next_spare = retired->spare_states;
    retired->spare_states = state;
}

/* ---- names ---------------------------------------------------------------------------------- */

/* The index of the first name whose id is >= `id`. */
static size_t find_name(const struct retired_keyspaces *retired, uint32_t id)
{
    size_t low = 0, high = retired->name_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (retired->names[middle]->id < id) low = middle + 1;
        else high = middle;
    }
    return low;
}

static sdb_status keep_name(const sdb_keyspace *keyspace, uint64_t lsn)
{
    const sdb_allocator *allocator = keyspace->db->allocator;
    struct retired_keyspaces *r = &keyspace->db->retired;
    const size_t at = find_name(r, keyspace->tree.id), size = strlen(keyspace->name) + 1;
    struct retired_name *name;

    if (at < r->name_count && r->names[at]->id == keyspace->tree.id) return SDB_OK;
    TRY(sdb__mem_reserve(allocator, &r->names, &r->name_capacity, r->name_count + 1,
                         sizeof(struct retired_name *)));
    name = sdb__mem_alloc(allocator, sizeof *name + size);
    if (!name) return SDB_NOMEM;
    name->dropped = keyspace->dropped;
    name->lsn = lsn;
    name->id = keyspace->tree.id;
    memcpy(name->name, keyspace->name, size);
    memmove(r->names + at + 1, r->names + at,
            (r->name_count++ - at) * sizeof(struct retired_name *));
    r->names[at] = name;
    if (lsn < r->first_name_lsn || !r->first_name_lsn) r->first_name_lsn = lsn;
    return SDB_OK;
}

void sdb__keyspaces_forget_names(sdb_db *db, uint64_t first_lsn)
{
    struct retired_keyspaces *r = &db->retired;
    size_t kept = 0;

    (void)pthread_mutex_lock(&db->stream_lock);
    const bool has_streams = db->streams != NULL;

    (void)pthread_mutex_unlock(&db->stream_lock);
    if (has_streams) return; /* one may still be reading a segment that has been removed */
    (void)pthread_mutex_lock(&db->keyspace_lock);
    if (r->first_name_lsn && r->first_name_lsn <= first_lsn) {
        r->first_name_lsn = 0;
        for (size_t i = 0; i < r->name_count; i++) {
            struct retired_name *name = r->names[i];

            if (name->lsn <= first_lsn) {
                sdb__mem_free(db->allocator, name);
                continue;
            }
            if (name->lsn < r->first_name_lsn || !r->first_name_lsn) r->first_name_lsn = name->lsn;
            r->names[kept++] = name;
        }
        r->name_count = kept;
        r->losses++;
    }
    if (!r->name_count) {
        sdb__mem_free(db->allocator, r->names);
        r->names = NULL;
        r->name_capacity = 0;
    }
    (void)pthread_mutex_unlock(&db->keyspace_lock);
}

const char *sdb__keyspace_name_by_id(sdb_db *db, uint32_t id)
{
    const struct retired_keyspaces *retired = &db->retired;
    const char *name = "";

    (void)pthread_mutex_lock(&db->keyspace_lock);
    sdb_keyspace *keyspace = sdb__keyspace_by_id(db, id);
    const size_t at = find_name(retired, id);

    if (keyspace && keyspace->name[0]) {
        sdb__keyspace_borrow(keyspace);
        name = keyspace->name;
    } else if (at < retired->name_count && retired->names[at]->id == id) {
        retired->names[at]->lsn = UINT64_MAX;
        name = retired->names[at]->name;
    }
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return name;
}

/* ---- retiring ------------------------------------------------------------------------------- */

/* What one sweep knows, and what it leaves to be freed when it holds no lock. */
struct sweep {
    uint64_t oldest;   /* no snapshot is older */
    uint64_t name_lsn; /* for the names that it keeps; 0: no stream can need them */
    sdb_keyspace **retired;
    size_t count, capacity;
};

void sdb__keyspace_note_empty(sdb_keyspace *keyspace)
{
    assert(keyspace->dropped && !keyspace->state->is_empty);
    keyspace->state->is_empty = true;
    atomic_fetch_add(&keyspace->db->retired.waiting, 1);
}

static bool is_lsm_idle(struct lsm *lsm)
{
    (void)pthread_mutex_lock(&lsm->lock);
    const bool is_idle = !lsm->newest->pins && !lsm->newest->older && !lsm->merge && !lsm->loads;

    (void)pthread_mutex_unlock(&lsm->lock);
    return is_idle;
}

static bool may_retire(sdb_keyspace *keyspace, const struct sweep *sweep)
{
    /* A deposed owner's engine may still use its trees, under locks that a guest does not take. */
    if (keyspace->db->guest && keyspace->tree.pager) return false;
    return keyspace->state->is_empty && keyspace->dropped <= sweep->oldest &&
           (!(atomic_load(&keyspace->holds) & ~KEYSPACE_BORROWED) ||
            MUTANT(held_keyspace_retired)) &&
           (!keyspace->lsm || is_lsm_idle(keyspace->lsm));
}

static sdb_status keep_tombstone(sdb_keyspace *keyspace)
{
    struct retired_keyspaces *r = &keyspace->db->retired;
    const size_t at = sdb__keyspace_position(r->handles, r->handle_count, keyspace->tree.id);

    TRY(sdb__mem_reserve(keyspace->db->allocator, &r->handles, &r->handle_capacity,
                         r->handle_count + 1, sizeof(sdb_keyspace *)));
    memmove(r->handles + at + 1, r->handles + at,
            (r->handle_count++ - at) * sizeof(sdb_keyspace *));
    r->handles[at] = keyspace;
    return SDB_OK;
}

/* Records what must outlast the keyspace. The caller then takes it out of the table. */
static sdb_status begin_retiring(sdb_keyspace *keyspace, struct sweep *sweep)
{
    sdb_db *db = keyspace->db;

    TRY(sdb__mem_reserve(db->allocator, &sweep->retired, &sweep->capacity, sweep->count + 1,
                         sizeof(sdb_keyspace *)));
    if (keyspace_is_borrowed(keyspace)) TRY(keep_tombstone(keyspace));
    else if (keyspace->name[0] && sweep->name_lsn) TRY(keep_name(keyspace, sweep->name_lsn));
    else if (keyspace->name[0]) db->retired.losses++;
    if (keyspace->dropped > db->retired.last_drop) db->retired.last_drop = keyspace->dropped;
    keyspace->state->is_retired = true;
    sweep->retired[sweep->count++] = keyspace;
    return SDB_OK;
}

static void sweep_table(sdb_db *db, struct sweep *sweep)
{
    size_t kept = 0;

    ASSERT_HELD(&db->keyspace_lock);
    for (size_t i = 0; i < db->keyspace_count; i++) {
        sdb_keyspace *keyspace = db->keyspaces[i];
        sdb_status status = SDB_BUSY;

        if (may_retire(keyspace, sweep)) ASIDE(status = begin_retiring(keyspace, sweep));
        if (status != SDB_OK) db->keyspaces[kept++] = keyspace;
    }
    db->keyspace_count = kept;
    if (sweep->count) sdb__attachments_unlink_retired(db);
    const size_t left = atomic_fetch_sub(&db->retired.waiting, sweep->count) - sweep->count;

    db->retired.next_sweep = 2 * left + kept / VISITS_PER_DROP;
}

static void end_retiring(sdb_keyspace *keyspace)
{
    struct attachment *attachment = keyspace->state->attachment;
    sdb_db *db = keyspace->db;

    if (keyspace->lsm) sdb__keyspace_release(keyspace->lsm->large);
    sdb__lsm_free(keyspace);
    if (!keyspace_is_borrowed(keyspace)) {
        if (attachment) attachment->free(attachment);
        sdb__keyspace_free(keyspace, 0);
    } else if (!attachment) {
        (void)pthread_mutex_lock(&db->keyspace_lock);
        sdb__keyspace_recycle_state(keyspace);
        (void)pthread_mutex_unlock(&db->keyspace_lock);
    }
}

/* A guest's snapshots come from the owner, so its list of them is in no order. */
static uint64_t oldest_guest_snapshot(sdb_db *db)
{
    uint64_t oldest = UINT64_MAX;

    (void)pthread_mutex_lock(&db->snapshot_lock);
    for (const struct snapshot *s = db->oldest; s; s = s->after)
        if (s->commit < oldest) oldest = s->commit;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    return oldest;
}

void sdb__keyspaces_retire(sdb_db *db, bool is_forced)
{
    const size_t waiting = atomic_load(&db->retired.waiting);
    const bool is_guest = db->guest != NULL;
    struct sweep sweep = {.oldest = UINT64_MAX};

    if (!waiting || (!is_forced && waiting <= db->retired.next_sweep)) return;
    if (is_guest) {
        sweep.oldest = oldest_guest_snapshot(db);
        sweep.name_lsn = GUEST_NAME_LSN;
    } else {
        (void)pthread_mutex_lock(&db->commit_lock);
        if (db->wal) sweep.name_lsn = sdb__wal_end(db->wal);
    }
    (void)pthread_mutex_lock(&db->keyspace_lock);
    if (is_guest == (db->guest != NULL)) sweep_table(db, &sweep);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    if (!is_guest) (void)pthread_mutex_unlock(&db->commit_lock);
    for (size_t i = 0; i < sweep.count; i++) end_retiring(sweep.retired[i]);
    sdb__mem_free(db->allocator, sweep.retired);
}

void sdb__keyspaces_retired_done(sdb_db *db)
{
    struct retired_keyspaces *r = &db->retired;

    for (size_t i = 0; i < r->handle_count; i++) sdb__keyspace_free(r->handles[i], 0);
    for (size_t i = 0; i < r->name_count; i++) sdb__mem_free(db->allocator, r->names[i]);
    for (struct keyspace_state *state = r->spare_states, *next; state; state = next) {
        next = state->next_spare;
        sdb__mem_free(db->allocator, state);
    }
    sdb__mem_free(db->allocator, r->handles);
    sdb__mem_free(db->allocator, r->names);
}
