/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_state.c: the stored record, the handle, roles, and observers.
 *
 * The record holds the number of the commit that stored it. If the database's last commit is
 * another one, the file was written without replication, and its history no longer holds.
 */
#include "index/kv/replication/replication_state.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/record_version.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/recovery/db_history.h"
#include "index/kv/txn/commit.h"

enum { RECORD_VERSION = 1, RECORD_BYTES = 2 + 6 * 8 + LABEL_BYTES };
enum { KEPT_STREAM_BYTES = 1024 * 1024 };

static const uint8_t record_key[] = {RECORD_KEY};

/* ---- the record --------------------------------------------------------------------------- */

static sdb_status decode_record(const sdb_db *db, struct bytes bytes,
                                struct replication_record *out_record)
{
    const uint8_t *value = bytes.data;

    TRY(record_check_version(value, bytes.size, RECORD_VERSION, "the replication record"));
    if (bytes.size != RECORD_BYTES || value[0] != RECORD_VERSION)
        return FAIL(SDB_CORRUPT, "%s: its replication record is corrupt", db->path);
    *out_record = (struct replication_record){
        .flags = value[1], .position = {get_u64(value + 2), get_u64(value + 10)},
        .sequence = get_u64(value + 18), .checksum = get_u64(value + 26),
        .time_ms = get_u64(value + 34), .local_commit = get_u64(value + 42)};
    memcpy(out_record->label, value + 50, LABEL_BYTES);
    return SDB_OK;
}

sdb_status sdb__record_load(sdb_db *db, struct replication_record *out_record)
{
    sdb_keyspace *keyspace = atomic_load(&db->replication_keyspace);
    uint8_t value[RECORD_BYTES];
    sdb_status status;
    size_t size = 0;

    if (!keyspace) return SDB_NOTFOUND;
    status = sdb_get_copy(keyspace, (sdb_slice){record_key, 1}, value, sizeof value, &size);
    if (status != SDB_LIMIT) TRY(status);
    return decode_record(db, (struct bytes){value, size}, out_record);
}

sdb_status sdb__record_write(const struct replication_record *record, uint32_t keyspace,
                             struct write_set *writes)
{
    uint8_t value[RECORD_BYTES] = {RECORD_VERSION, (uint8_t)record->flags};

    put_u64(value + 2, record->position.term);
    put_u64(value + 10, record->position.index);
    put_u64(value + 18, record->sequence);
    put_u64(value + 26, record->checksum);
    put_u64(value + 34, record->time_ms);
    put_u64(value + 42, record->local_commit);
    memcpy(value + 50, record->label, LABEL_BYTES);
    return sdb__writes_add(writes, OP_PUT, keyspace, (struct bytes){record_key, 1},
                           (struct bytes){value, sizeof value}, false);
}

static void set_point(const struct replication_record *record, struct history_point *point)
{
    point->is_replicated = true;
    point->sequence = record->sequence;
    point->checksum = record->checksum;
}

void sdb__replication_point(sdb_db *db, struct history_point *point)
{
    sdb_replication *r = atomic_load(&db->replication);

    if (!r) return;
    (void)pthread_mutex_lock(&r->lock);
    if (r->record.local_commit == sdb__snapshot_visible(db)) set_point(&r->record, point);
    (void)pthread_mutex_unlock(&r->lock);
}

sdb_status sdb__replication_decode_point(const sdb_db *db, const struct kv_op *put,
                                         struct history_point *point)
{
    struct replication_record record = {0};

    if (put->key.size != 1 || put->key.data[0] != RECORD_KEY) return SDB_OK;
    TRY(decode_record(db, put->value, &record));
    set_point(&record, point);
    return SDB_OK;
}

/* ---- the handle --------------------------------------------------------------------------- */

void sdb__arrival_reset(sdb_replication *r)
{
    struct arrival *a = &r->arrival;

    if (!a->is_active) return;
    if (a->stage.joined) sdb__join_reset(a->stage.joined);
    a->is_active = a->must_retry = false;
    a->stream.size = a->taken = 0;
    if (a->stream.capacity > KEPT_STREAM_BYTES) sdb__buffer_done(r->db->allocator, &a->stream);
    sdb__stage_reset(&a->stage);
}

static void free_state(sdb_replication *r)
{
    const sdb_allocator *allocator = r->db->allocator;

    sdb__stage_done(&r->arrival.stage);
    sdb__join_done(&r->joined);
    sdb__buffer_done(allocator, &r->arrival.stream);
    sdb__buffer_done(allocator, &r->key);
    sdb__buffer_done(allocator, &r->entry);
    sdb__body_done(&r->log_body);
    sdb_trie_free(r->pending_keys);
    sdb__mem_free(allocator, r->log_keyspaces);
    sdb__mem_free(allocator, r->transfer_folder);
    (void)pthread_cond_destroy(&r->finished);
    (void)pthread_mutex_destroy(&r->lock);
    (void)pthread_mutex_destroy(&r->apply_lock);
    sdb__mem_free(allocator, r);
}

sdb_status sdb__replication_find(sdb_db *db, sdb_replication **out)
{
    sdb_replication *r;
    sdb_status status;

    *out = atomic_load(&db->replication_memory);
    if (*out) return SDB_OK;
    r = sdb__mem_zalloc(db->allocator, 1, sizeof *r);
    if (!r || !sdb__cond_init(&r->finished)) {
        sdb__mem_free(db->allocator, r);
        return SDB_NOMEM;
    }
    r->db = db;
    r->log_body.allocator = db->allocator;
    (void)pthread_mutex_init(&r->apply_lock, NULL);
    (void)pthread_mutex_init(&r->lock, NULL);
    sdb__stage_init(&r->arrival.stage, db);
    sdb__stage_init(&r->joined.stage, db);
    status = sdb_trie_new(db->allocator, &r->pending_keys);
    if (status == SDB_OK && atomic_compare_exchange_strong(&db->replication_memory, out, r))
        *out = r;
    else
        free_state(r);
    return status;
}

void sdb__replication_free(sdb_db *db)
{
    sdb_replication *r = atomic_load(&db->replication_memory);

    if (!r) return;
    sdb_replication_close(r);
    free_state(r);
}

void sdb__replication_set_role(sdb_replication *r, sdb_replication_role role)
{
    (void)pthread_mutex_lock(&r->lock);
    r->role = role;
    atomic_store(&r->db->is_follower, role == SDB_ROLE_FOLLOWER);
    /* No transaction of an earlier term can commit now. A new leader holds all three locks. */
    if (role != SDB_ROLE_FOLLOWER && r->proposed_features && !r->first_pending) {
        atomic_fetch_and(&r->db->needed_features, r->stored_features | ~r->proposed_features);
        r->proposed_features = 0;
    }
    (void)pthread_mutex_unlock(&r->lock);
}

sdb_status sdb__replication_protect(sdb_db *db)
{
    struct replication_record record;
    const sdb_status status = db->readonly ? SDB_NOTFOUND : sdb__record_load(db, &record);
    sdb_replication *r;

    if (status == SDB_NOTFOUND) return SDB_OK;
    /* A member whose record is damaged or newer can still be read and detached. */
    if (status != SDB_CORRUPT && status != SDB_INVALID) TRY(status);
    if ((status == SDB_OK && !(record.flags & RECORD_PROTECTED)) || MUTANT(member_file_unprotected))
        return SDB_OK;
    TRY(sdb__replication_find(db, &r));
    sdb__replication_set_role(r, SDB_ROLE_FOLLOWER);
    atomic_store(&db->replication, r);
    return SDB_OK;
}

/* A primary goes on numbering its commits, so that its history continues at the next open. */
void sdb_replication_close(sdb_replication *r)
{
    struct waiter_list finished = {0};
    bool was_leader;

    if (!r || r->db->inherited) return;
    (void)pthread_mutex_lock(&r->apply_lock);
    sdb__arrival_reset(r);
    sdb__join_reset(&r->joined);
    atomic_store(&r->piece_min_bytes, 0);
    r->observer_count = 0;
    r->has_log_keyspaces = false;
    sdb__commit_lock(r->db);
    was_leader = r->role == SDB_ROLE_LEADER;
    if (was_leader) sdb__replication_set_role(r, SDB_ROLE_FOLLOWER);
    sdb__pending_finish_all(r, SDB_IN_DOUBT, "replication was stopped", &finished);
    atomic_store(&r->is_open, false);
    atomic_store(&r->loop_thread, 0);
    (void)pthread_mutex_unlock(&r->db->commit_lock);
    (void)pthread_mutex_unlock(&r->apply_lock);
    if (was_leader) sdb__replication_new_epoch(r->db);
    sdb__waiters_call(r, &finished);
}

sdb_replication *sdb_replication_of(sdb_db *db)
{
    sdb_replication *r = db ? atomic_load(&db->replication) : NULL;

    return r && atomic_load(&r->is_open) ? r : NULL;
}

sdb_status sdb__replication_check(sdb_replication *r)
{
    if (!r) return FAIL(SDB_INVALID, "the replication handle is NULL");
    TRY(sdb__db_alive(r->db));
    if (atomic_load(&r->is_open)) return SDB_OK;
    return FAIL(SDB_INVALID, "replication of %s has been closed", r->db->path);
}

/* ---- roles -------------------------------------------------------------------------------- */

void sdb__replication_new_epoch(sdb_db *db)
{
    atomic_fetch_add(&db->role_epoch, 1);
    sdb__maintenance_clear(&db->maintenance);
}

void sdb__replication_note_abort(sdb_db *db, uint64_t snapshot)
{
    if (db_is_follower(db) ||
        snapshot < atomic_load(&atomic_load(&db->replication_memory)->oldest_writer))
        sdb__replication_new_epoch(db);
}

sdb_status sdb__replication_refuse(sdb_db *db)
{
    sdb_replication *r = atomic_load(&db->replication_memory);
    char hint[HINT_MAX + 1];

    if (!atomic_load(&r->is_open))
        return FAIL(SDB_READONLY, "%s belongs to a cluster or is a replica, and changing it would "
                    "make it diverge: write through its server, or take it out with "
                    "`sdb replica detach`", db->path);
    (void)pthread_mutex_lock(&r->lock);
    memcpy(hint, r->hint, sizeof hint);
    (void)pthread_mutex_unlock(&r->lock);
    return FAIL(SDB_READONLY, "not committed, because this member is not the leader%s%s",
                *hint ? ": " : "", hint);
}

/*
 * The new epoch begins before a commit that every later writer must have seen. A writer therefore
 * takes its ids from counters that have been seeded with all that the last leader stored.
 */
static sdb_status lead_locked(sdb_replication *r, sdb_replication_role role, uint64_t term,
                              struct waiter_list *finished)
{
    struct replication_record record = r->record;
    sdb_db *db = r->db;

    if (term < record.position.term)
        return FAIL(SDB_INVALID, "cannot lead term %" PRIu64 " after applying term %" PRIu64, term,
                    record.position.term);
    if (role == SDB_ROLE_LEADER && !r->options.replicate)
        return FAIL(SDB_INVALID, "a leader needs options.replicate");
    sdb__commit_lock(db);
    sdb__replication_set_role(r, SDB_ROLE_FOLLOWER);
    if (term != r->term || role != SDB_ROLE_LEADER)
        sdb__pending_finish_all(r, SDB_BUSY, sdb__discarded_message, finished);
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (!r->first_pending) sdb__arrival_reset(r);
    if (role == SDB_ROLE_PRIMARY) TRY(sdb__replication_drop_pieces(r));
    TRY(sdb__prepared_load(db));
    if (!MUTANT(promotion_keeps_id_counters)) sdb__replication_new_epoch(db);
    record.flags = role == SDB_ROLE_PRIMARY ? 0 : record.flags | RECORD_PROTECTED;
    if (role == SDB_ROLE_PRIMARY) record.position.term = term;
    TRY(sdb__record_store(r, &record, NULL,
                          role == SDB_ROLE_PRIMARY ? SDB_DURABILITY_FULL : SDB_DURABILITY_NONE));
    sdb__commit_lock(db);
    atomic_store(&r->oldest_writer, db->last_commit);
    if (!r->first_pending) atomic_store(&r->keyspace_mark, sdb__keyspaces_mark(db));
    if (term != r->term) sdb__expiry_catch_up(&db->expiry);
    r->term = term;
    sdb__replication_set_role(r, role);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return SDB_OK;
}

sdb_status sdb_replication_lead(sdb_replication *r, sdb_replication_role role, uint64_t term)
{
    struct waiter_list finished = {0};
    sdb_status status;

    TRY(sdb__replication_check(r));
    if (role != SDB_ROLE_LEADER && role != SDB_ROLE_PRIMARY)
        return FAIL(SDB_INVALID, "the role must be SDB_ROLE_LEADER or SDB_ROLE_PRIMARY");
    (void)pthread_mutex_lock(&r->apply_lock);
    status = lead_locked(r, role, term, &finished);
    (void)pthread_mutex_unlock(&r->apply_lock);
    sdb__waiters_call(r, &finished);
    return status;
}

uint32_t sdb__replication_take_mark(sdb_db *db)
{
    sdb_replication *r = atomic_load(&db->replication);

    return r && !db_is_follower(db) && !sdb__db_has_prepared(db)
               ? atomic_exchange(&r->keyspace_mark, 0) : 0;
}

void sdb_replication_follow(sdb_replication *r, const char *hint)
{
    struct replication_record record;
    sdb_replication_role role;

    if (!r || !atomic_load(&r->is_open) || r->db->inherited) return;
    (void)pthread_mutex_lock(&r->lock);
    (void)snprintf(r->hint, sizeof r->hint, "%s", hint ? hint : "");
    role = r->role;
    (void)pthread_mutex_unlock(&r->lock);
    if (role == SDB_ROLE_FOLLOWER) return;
    sdb__replication_set_role(r, SDB_ROLE_FOLLOWER);
    sdb__replication_new_epoch(r->db);
    if (role != SDB_ROLE_PRIMARY) return;
    (void)pthread_mutex_lock(&r->apply_lock);
    record = r->record;
    record.flags |= RECORD_PROTECTED;
    /* If this fails, the next apply stores it. */
    ASIDE(sdb__record_store(r, &record, NULL, SDB_DURABILITY_FULL));
    (void)pthread_mutex_unlock(&r->apply_lock);
}

/* ---- information -------------------------------------------------------------------------- */

static sdb_replication_info info_of(const struct replication_record *record)
{
    sdb_replication_info info = {
        .role = record->flags & RECORD_PROTECTED ? SDB_ROLE_FOLLOWER : SDB_ROLE_PRIMARY,
        .applied = record->position, .sequence = record->sequence, .checksum = record->checksum,
        .time_ms = record->time_ms, .was_modified = (record->flags & RECORD_MODIFIED) != 0};

    memcpy(info.label, record->label, LABEL_BYTES);
    return info;
}

void sdb_replication_stat(sdb_replication *r, sdb_replication_info *out_info)
{
    sdb_replication_info info;

    (void)pthread_mutex_lock(&r->lock);
    info = info_of(&r->record);
    info.role = r->role;
    info.pending_commits = r->last_serial - r->finished_serial;
    info.pending_bytes = r->pending_bytes;
    (void)pthread_mutex_unlock(&r->lock);
    sdb__mem_give(out_info, &info, sizeof info);
}

sdb_status sdb_replication_peek(sdb_db *db, sdb_replication_info *out_info)
{
    struct replication_record record;
    sdb_replication_info info;
    sdb_status status;

    if (!db || !out_info) return FAIL(SDB_INVALID, "sdb_replication_peek: an argument is NULL");
    TRY(sdb__db_alive(db));
    if (db->guest) return sdb__guest_refuse(db, "read the state of replication");
    sdb__commit_lock(db);
    status = sdb__record_load(db, &record);
    if (status == SDB_OK && record.local_commit != db->last_commit) record.flags |= RECORD_MODIFIED;
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (status == SDB_NOTFOUND) return FAIL(SDB_NOTFOUND, "%s is not replicated", db->path);
    TRY(status);
    info = info_of(&record);
    sdb__mem_give(out_info, &info, sizeof info);
    return SDB_OK;
}

sdb_status sdb_replication_set_label(sdb_replication *r, const uint8_t label[16])
{
    struct replication_record record;
    sdb_status status;

    TRY(sdb__replication_check(r));
    (void)pthread_mutex_lock(&r->apply_lock);
    record = r->record;
    memcpy(record.label, label, LABEL_BYTES);
    status = sdb__record_store(r, &record, NULL, SDB_DURABILITY_FULL);
    (void)pthread_mutex_unlock(&r->apply_lock);
    return status;
}

sdb_status sdb_replication_sync(sdb_replication *r, sdb_position *out_position)
{
    sdb_replication_info info = {.size = sizeof info};

    TRY(sdb__replication_check(r));
    sdb_replication_stat(r, &info);
    TRY(sdb_sync(r->db));
    if (out_position) *out_position = info.applied;
    return SDB_OK;
}

sdb_status sdb__replication_need_features(sdb_replication *r, uint32_t features)
{
    if (sdb__format_level_of(features) > sdb__format_level_own())
        return FAIL(SDB_INVALID, "replicated data needs a newer version of sdb: upgrade this "
                                 "member");
    if (features & ~r->stored_features) TRY(sdb__db_mark_feature(r->db, features));
    r->stored_features |= features;
    return SDB_OK;
}

/* ---- observers ---------------------------------------------------------------------------- */

sdb_status sdb_replication_observe(sdb_replication *r, sdb_observer_fn fn, void *context,
                                   sdb_replication_info *out_start)
{
    bool has_room;

    TRY(sdb__replication_check(r));
    if (!fn) return FAIL(SDB_INVALID, "sdb_replication_observe: fn is NULL");
    (void)pthread_mutex_lock(&r->apply_lock);
    has_room = r->observer_count < OBSERVERS_MAX;
    if (has_room) {
        r->observers[r->observer_count].fn = fn;
        r->observers[r->observer_count++].context = context;
        if (out_start) sdb_replication_stat(r, out_start);
    }
    (void)pthread_mutex_unlock(&r->apply_lock);
    return has_room ? SDB_OK
                    : FAIL(SDB_LIMIT, "replication has at most %d observers", OBSERVERS_MAX);
}

void sdb_replication_unobserve(sdb_replication *r, sdb_observer_fn fn, void *context)
{
    (void)pthread_mutex_lock(&r->apply_lock);
    for (size_t i = 0; i < r->observer_count; i++)
        if (r->observers[i].fn == fn && r->observers[i].context == context)
            r->observers[i] = r->observers[--r->observer_count];
    (void)pthread_mutex_unlock(&r->apply_lock);
}

void sdb__replication_announce(sdb_replication *r, sdb_position position,
                               const struct entry_head *head, sdb_slice entry)
{
    const sdb_applied_entry applied = {
        .position = position, .entry = entry, .sequence = head->sequence,
        .checksum = head->checksum, .time_ms = head->time_ms,
        .is_first = (head->flags & ENTRY_FIRST) != 0, .is_last = (head->flags & ENTRY_LAST) != 0};

    for (size_t i = 0; i < r->observer_count; i++)
        r->observers[i].fn(r->observers[i].context, &applied);
}

sdb_status sdb__replication_read_stored(sdb_db *db, sdb_replication_info *out_info)
{
    struct replication_record record;

    TRY(sdb__record_load(db, &record));
    out_info->time_ms = record.time_ms;
    memcpy(out_info->label, record.label, LABEL_BYTES);
    return SDB_OK;
}
