/* SPDX-License-Identifier: Apache-2.0 */
/*
 * model_state.c: a model's shared state and its ids.
 *
 * The id counter is never stored, so writers share no key for it. It starts above the highest
 * committed id, in each epoch. An id that was lost in a crash may be returned again, but nothing
 * stored refers to it, and what a process has cached is dropped with the epoch.
 */
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/core/model_caches.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/model/data_kind.h"
#include "index/model/model_private.h"

enum { ID_COUNTER = 0 };

static void clear_entry(struct attachment *attachment)
{
    struct model *model = &entry_of_attachment(attachment)->model;

    if (model->type->clear) model->type->clear(model);
}

static sdb_status schedule_entry(struct attachment *attachment, sdb_txn *txn)
{
    return sdb__model_schedule(&entry_of_attachment(attachment)->model, txn, MODEL_DUE);
}

/* SDB_END if the keyspace is empty, as it is until the model's creation has committed. */
static sdb_status find_committed_entry(struct model *model)
{
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_txn_begin(model->db, SDB_TXN_READ, &txn));
    status = sdb__kind_has_entries(txn, model->keyspace);
    sdb_txn_abort(txn);
    return status;
}

/* Only an owner knows whether the keyspace has changed since it was purged. */
static sdb_status purge_entry(struct attachment *attachment)
{
    struct model_entry *entry = entry_of_attachment(attachment);
    struct model *model = &entry->model;
    sdb_db *db = model->db;
    sdb_status status;
    uint64_t commit;

    if (!model->type->step || sdb__model_is_dropped(model)) return SDB_OK;
    (void)pthread_mutex_lock(&db->commit_lock);
    commit = model->keyspace->state->last_user_commit + 1;
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (!db->guest && entry->purged_commit == commit && !sdb__erasure_is_thorough(db))
        return SDB_OK;
    status = find_committed_entry(model);
    if (status == SDB_END) return SDB_OK;
    if (status == SDB_OK)
        status = model->type->purge ? model->type->purge(model)
                                    : sdb__model_maintain(model->keyspace, 0);
    if (status == SDB_OK) entry->purged_commit = commit;
    return sdb__model_is_dropped(model) ? SDB_OK : status;
}

static void free_entry(struct attachment *attachment)
{
    struct model_entry *entry = entry_of_attachment(attachment);
    const sdb_allocator *allocator = entry->model.allocator;

    clear_entry(attachment);
    (void)pthread_mutex_destroy(&entry->model.lock);
    sdb__mem_free(allocator, entry->model.state);
    sdb__mem_free(allocator, entry);
}

/* Uses a transaction of its own: the caller's may have deleted ids, and may yet roll back. */
static sdb_status read_last_id(sdb_keyspace *keyspace, const struct model_type *type,
                               uint64_t *out_id)
{
    sdb_status status;
    sdb_txn *txn;

    *out_id = 0;
    if (!type->last_id) return SDB_OK;
    TRY(sdb_txn_begin(keyspace->db, SDB_TXN_READ, &txn));
    status = type->last_id(txn, keyspace, out_id);
    sdb_txn_abort(txn);
    if (status == SDB_NOTFOUND && atomic_load(&keyspace->dropped)) return SDB_OK;
    if (status == SDB_OK && *out_id > INT64_MAX)
        return FAIL(SDB_CORRUPT, "%s \"%s\" is corrupt: a stored id is out of range", type->name,
                    keyspace->name);
    return status;
}

static sdb_status seed_ids(sdb_keyspace *keyspace, const struct model_type *type,
                           uint64_t *out_epoch)
{
    uint64_t last_id;

    *out_epoch = sdb__share_epoch(keyspace->db);
    TRY(read_last_id(keyspace, type, &last_id));
    if (last_id) (void)sdb__share_counter(keyspace, ID_COUNTER, COUNTER_RAISE, last_id);
    return SDB_OK;
}

static sdb_status attach(sdb_keyspace *keyspace, const struct model_type *type)
{
    sdb_db *db = keyspace->db;
    struct model_entry *entry;
    sdb_status status;
    uint64_t epoch;
    void *state;

    TRY(seed_ids(keyspace, type, &epoch));
    entry = sdb__mem_zalloc(db->allocator, 1, sizeof *entry);
    state = sdb__mem_zalloc(db->allocator, 1, type->state_size ? type->state_size : 1);
    if (!entry || !state) {
        sdb__mem_free(db->allocator, entry);
        sdb__mem_free(db->allocator, state);
        return SDB_NOMEM;
    }
    entry->attachment = (struct attachment){.keyspace = keyspace, .dropped = clear_entry,
                                            .free = free_entry, .schedule = schedule_entry,
                                            .purge = purge_entry};
    entry->model = (struct model){.type = type, .db = db, .keyspace = keyspace,
                                  .allocator = db->allocator, .state = state};
    (void)pthread_mutex_init(&entry->model.lock, NULL);
    atomic_init(&entry->id_epoch, epoch);
    status = sdb__attachment_add(&entry->attachment);
    if (status != SDB_OK) free_entry(&entry->attachment);
    return status == SDB_EXISTS ? SDB_OK : status; /* another thread was first */
}

sdb_status sdb__model_open(sdb_keyspace *keyspace, const struct model_type *type,
                           struct model **out_model)
{
    struct model *model;

    TRY(sdb__db_alive(keyspace->db));
    if (!atomic_load(&keyspace->state->attachment)) TRY(attach(keyspace, type));
    model = &entry_of_attachment(atomic_load(&keyspace->state->attachment))->model;
    if (model->type != type)
        return FAIL(SDB_INVALID, "keyspace \"%s\" is in use as a %s, not as a %s", keyspace->name,
                    model->type->name, type->name);
    *out_model = model;
    return SDB_OK;
}

sdb_status sdb__model_cache(struct model *model, sdb_cache **out_cache)
{
    return sdb__model_caches_open(model->db, MODEL_CACHE_DECODED, out_cache);
}

sdb_status sdb__model_segment_cache(struct model *model, sdb_cache **out_cache)
{
    return sdb__model_caches_open(model->db, MODEL_CACHE_SEGMENTS, out_cache);
}

/* It only affects how leaves split, so it is left to a later call if a commit has the lock. */
void sdb__model_expect_runs(struct model *model)
{
    sdb_db *db = model->db;

    if (entry_of_model(model)->expects_runs || pthread_mutex_trylock(&db->commit_lock) != 0) return;
    entry_of_model(model)->expects_runs = true;
    model->keyspace->tree.has_runs = true;
    (void)pthread_mutex_unlock(&db->commit_lock);
}

uint64_t sdb__model_snapshot(const sdb_txn *txn)
{
    return txn->snapshot.commit;
}

bool sdb__model_is_dropped(const struct model *model)
{
    return atomic_load(&model->keyspace->dropped) != 0;
}

/*
 * A counter that could not be seeded may give out ids that are in use, so they must not be
 * committed. The transactions of a follower never are. Only a guest can fail just the open ones.
 */
static void prevent_commits(const struct model *model, sdb_status cause)
{
    sdb_db *db = model->db;

    if (db->guest)
        sdb__guest_fail_all(db);
    else if (!db_is_follower(db))
        ASIDE(sdb__db_kill(db, FAIL(cause, "cannot read the last id of %s \"%s\": %s",
                                    model->type->name, model->keyspace->name,
                                    sdb_status_text(cause))));
}

/* Returns the counter's value before, from an epoch in which it is above all stored ids. */
static uint64_t count_ids(const struct model *model, enum counter_op op, uint64_t argument)
{
    _Atomic uint64_t *id_epoch = &entry_of_model(model)->id_epoch;
    uint64_t epoch = atomic_load(id_epoch);

    for (;;) {
        const uint64_t before = sdb__share_counter(model->keyspace, ID_COUNTER, op, argument);
        sdb_status status;

        if (epoch == sdb__share_epoch(model->db)) return before;
        ASIDE(status = seed_ids(model->keyspace, model->type, &epoch));
        if (status == SDB_OK) {
            atomic_store(id_epoch, epoch);
        } else if (epoch == sdb__share_epoch(model->db)) {
            prevent_commits(model, status);
            return before;
        } else {
            epoch = 0;
        }
    }
}

uint64_t sdb__model_next_id(struct model *model)
{
    return count_ids(model, COUNTER_ADD, 1) + 1;
}

void sdb__model_reserve_id(struct model *model, uint64_t id)
{
    (void)count_ids(model, COUNTER_RAISE, id);
}

uint64_t sdb__model_current_id(const struct model *model)
{
    return count_ids(model, COUNTER_ADD, 0);
}

sdb_status sdb__model_scan_ids(sdb_txn *txn, sdb_keyspace *keyspace, uint8_t prefix, uint64_t *id)
{
    const sdb_range range = {.prefix = {&prefix, 1}};
    sdb_cursor *cursor;
    sdb_status status;
    sdb_slice key;

    TRY(sdb_cursor_open(txn, keyspace, &range, &cursor));
    do {
        status = sdb_cursor_prev(cursor, &key, NULL);
    } while (status == SDB_OK && key.size < 1 + sizeof *id);
    if (status == SDB_OK) {
        const uint64_t found = __builtin_bswap64(get_u64((const uint8_t *)key.data + 1));

        if (found > *id) *id = found;
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- other processes ---------------------------------------------------------------------- */

uint64_t sdb__model_epoch(const struct model *model)
{
    return sdb__share_epoch(model->db);
}

uint64_t sdb__model_cache_id(const struct model *model)
{
    return sdb__model_epoch(model) << 32 | model->keyspace->tree.id;
}

uint64_t sdb__model_counter_add(struct model *model, enum model_counter which, uint64_t count)
{
    return sdb__share_counter(model->keyspace, which, COUNTER_ADD, count);
}

uint64_t sdb__model_counter_raise(struct model *model, enum model_counter which, uint64_t floor)
{
    return sdb__share_counter(model->keyspace, which, COUNTER_RAISE, floor);
}

void sdb__model_counter_return(struct model *model, enum model_counter which, uint64_t epoch,
                               uint64_t from, uint64_t to)
{
    if (from != to) sdb__share_swap(model->keyspace, which, epoch, from, to);
}

bool sdb__model_is_shared(const struct model *model)
{
    return model->db->host || sdb__model_has_others(model);
}

bool sdb__model_has_others(const struct model *model)
{
    return sdb__share_has_others(model->db) || db_is_replicated(model->db) ||
           atomic_load(&model->db->prepared.keyspace);
}

sdb_status sdb__model_fence(sdb_txn *txn)
{
    return sdb__share_fence(txn);
}

sdb_status sdb__model_is_fenced(sdb_txn *txn, bool *out_fenced)
{
    return sdb__share_is_fenced(txn, out_fenced);
}
