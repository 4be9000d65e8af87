/* SPDX-License-Identifier: Apache-2.0 */
/*
 * synced_store.c: keeps a keyspace and its version sets in step.
 *
 * A key's record has the digest of its visible value, and then its set. A single version is stored
 * without its value, which is the visible one. The key was edited if it has stamps or its digest
 * differs. Loading it turns that edit into a version first, so a merge never overwrites one.
 */
#include "services/replication/multileader/store/synced_store.h"

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/edit_stamp.h"

/* Seeds for the actors that every copy derives alike. */
enum { SEED_EXPIRED = 1, SEED_KEPT };

/* What has happened to a key since its record was written. */
struct local_edit {
    const sdb_allocator *allocator;
    sdb_sibling content;
    struct superseded *history; /* at first, one entry for each stamp */
    size_t history_count, capacity;
    size_t last;                /* the index of the stamp that was committed last */
    struct edit_stamp last_stamp;
    uint64_t latest_ms;
};

static uint64_t digest_of(const sdb_sibling *content)
{
    return content->is_deleted ? CONTENT_ABSENT : content_digest(content->value);
}

static sdb_dot derived_dot(uint64_t a, uint64_t b, uint64_t seed)
{
    const uint64_t both[] = {htole64(a), htole64(b)};

    return (sdb_dot){sdb__digest(both, sizeof both, seed) | 1, 1};
}

sdb_dot sdb__synced_unique_dot(void)
{
    return (sdb_dot){sdb__random_seed() | 1, 1};
}

sdb_status sdb__synced_timestamp(const struct version_store *store, const struct version_set *set,
                                 uint64_t unix_ms, uint64_t *out_timestamp)
{
    sdb_hlc clock = store->clock;

    if (clock.last < newest_timestamp(set)) clock.last = newest_timestamp(set);
    return sdb_hlc_now(&clock, unix_ms, out_timestamp);
}

/* ---- the visible value -------------------------------------------------------------------- */

/* The value is valid until the next call on the transaction. */
static sdb_status read_visible(struct synced_store *store, sdb_slice key, sdb_sibling *out)
{
    sdb_status status;

    *out = (sdb_sibling){.is_deleted = true};
    status = sdb_expiry_get(store->state.txn, store->data, key, &out->expiry_ms);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    out->is_deleted = false;
    return sdb_get(store->state.txn, store->data, key, &out->value);
}

static sdb_status write_visible(struct synced_store *store, sdb_slice key,
                                const sdb_sibling *content)
{
    sdb_sibling old;

    TRY(read_visible(store, key, &old));
    if (siblings_are_equal(&old, content) && old.expiry_ms == content->expiry_ms) return SDB_OK;
    if (!store->has_marker && !MUTANT(sync_stamps_its_own_writes))
        TRY(storage_set(&store->base, (sdb_slice){NO_STAMPS_KEY, 1}, NULL));
    store->has_marker = true;
    if (content->is_deleted) return sdb__del_known(store->state.txn, store->data, key);
    return sdb_put_expiring(store->state.txn, store->data, key, content->value, content->expiry_ms);
}

static sdb_status save(struct version_store *base, sdb_slice key, const struct version_set *set,
                       sdb_slice encoded)
{
    struct varint_writer record = {.allocator = base->rules.arena->allocator};
    const sdb_slice empty = {"", 0};
    struct storage_key room;
    sdb_siblings siblings;

    TRY(sdb__vset_siblings(base->rules, set, &siblings));
    if (set->count == 1) {
        struct key_version version = set->versions[0];
        const struct version_set stripped = {&version, 1, set->history, set->history_count};

        version.content.value = empty;
        TRY(sdb__vset_encode(base->rules.arena, &stripped, &encoded));
    }
    sdb__varint_write(&record, digest_of(&siblings.items[0]));
    sdb__varint_write_raw(&record, encoded.data, encoded.size);
    TRY(sdb__writer_keep(base->rules.arena, &record, &encoded));
    TRY(storage_set(base, sdb__tagged_key(&room, TAG_SET, key), &encoded));
    TRY(storage_set(base, sdb__tagged_key(&room, TAG_CONFLICT, key),
                    siblings.count > 1 ? &empty : NULL));
    return write_visible((struct synced_store *)base, key, &siblings.items[0]);
}

/* ---- local edits -------------------------------------------------------------------------- */

static sdb_status supersede(struct local_edit *edit, sdb_dot dot, uint64_t timestamp)
{
    TRY(sdb__mem_reserve(edit->allocator, &edit->history, &edit->capacity, edit->history_count + 1,
                         sizeof *edit->history));
    edit->history[edit->history_count++] = (struct superseded){dot, timestamp};
    return SDB_OK;
}

static sdb_status add_stamp(void *context, sdb_slice key, sdb_slice value)
{
    struct local_edit *edit = context;
    struct edit_stamp stamp;
    uint64_t actor;

    if (value.size != sizeof stamp || key.size < sizeof actor) return sdb__vstore_corrupt();
    memcpy(&stamp, value.data, sizeof stamp);
    stamp = (struct edit_stamp){be64toh(stamp.counter), be64toh(stamp.commit),
                                be64toh(stamp.unix_ms), be64toh(stamp.content)};
    actor = get_u64(slice_after(key, key.size - sizeof actor).data);
    if (!actor || !stamp.counter) return sdb__vstore_corrupt();
    if (stamp.commit >= edit->last_stamp.commit) {
        edit->last_stamp = stamp;
        edit->last = edit->history_count;
    }
    if (stamp.unix_ms > edit->latest_ms) edit->latest_ms = stamp.unix_ms;
    return supersede(edit, (sdb_dot){actor, stamp.counter}, SDB_HLC_FROM_MS(stamp.unix_ms));
}

static sdb_status take_stamps(struct version_store *base, sdb_slice key, struct local_edit *edit)
{
    uint8_t stamp_key[STAMP_KEY_MAX];
    const size_t size = sdb__stamp_prefix(key, stamp_key);

    TRY(storage_scan(base, (sdb_slice){stamp_key, size}, size, add_stamp, edit));
    for (size_t i = 0; i < edit->history_count; i++) {
        put_u64(stamp_key + size, edit->history[i].dot.actor);
        TRY(storage_set(base, (sdb_slice){stamp_key, size + sizeof(uint64_t)}, NULL));
    }
    return SDB_OK;
}

static bool last_stamp_matches(const struct local_edit *edit)
{
    if (!edit->history_count) return false;
    return edit->last_stamp.content == CONTENT_MERGED
               ? !edit->content.is_deleted
               : edit->last_stamp.content == digest_of(&edit->content);
}

/* A change without a stamp dates from the last range delete if it can, and otherwise from now. */
static sdb_status find_edit_time(struct version_store *base, const struct local_edit *edit,
                                 uint64_t *out_ms)
{
    sdb_slice stored = {NULL, 0};
    uint64_t range_ms = 0;
    sdb_status status;

    *out_ms = last_stamp_matches(edit) ? edit->latest_ms : base->unix_ms;
    if (last_stamp_matches(edit) || !edit->content.is_deleted) return SDB_OK;
    status = storage_get(base, (sdb_slice){RANGE_STAMP_KEY, 1}, &stored);
    if (status != SDB_NOTFOUND) TRY(status);
    if (stored.size == sizeof range_ms) memcpy(&range_ms, stored.data, sizeof range_ms);
    range_ms = be64toh(range_ms);
    if (range_ms || edit->history_count)
        *out_ms = range_ms > edit->latest_ms ? range_ms : edit->latest_ms;
    return SDB_OK;
}

/*
 * The version takes the dot of its stamp, so that a copy of this file agrees on it. In any doubt it
 * gets a new actor, which can cause a needless sibling but loses nothing.
 */
static sdb_status name_edit(struct version_store *base, const struct version_set *set,
                            struct local_edit *edit, struct key_version *version)
{
    const bool is_stamped = last_stamp_matches(edit);
    sdb_dot *stamp = is_stamped ? &edit->history[edit->last].dot : NULL;
    sdb_vclock known;
    uint64_t unix_ms;

    TRY(find_edit_time(base, edit, &unix_ms));
    if (MUTANT(sync_dates_edits_from_now)) unix_ms = base->unix_ms;
    TRY(sdb__synced_timestamp(base, set, unix_ms, &version->content.timestamp));
    /* It must be later than the version that a copy makes from fewer of these edits. */
    version->content.timestamp += edit->history_count - is_stamped;
    TRY(sdb__vset_clock(set, &known));
    if (!stamp || edit->last_stamp.unix_ms < edit->latest_ms ||
        stamp->counter <= sdb_vclock_get(&known, stamp->actor) || MUTANT(sync_ignores_stamp_dot)) {
        version->dot = sdb__synced_unique_dot();
        return SDB_OK;
    }
    version->dot = *stamp;
    if (--stamp->counter == 0) edit->history[edit->last] = edit->history[--edit->history_count];
    return SDB_OK;
}

static bool covers(const struct local_edit *edit, sdb_dot dot)
{
    for (size_t i = 0; i < edit->history_count; i++)
        if (edit->history[i].dot.actor == dot.actor && edit->history[i].dot.counter >= dot.counter)
            return true;
    return false;
}

/* An ordinary write has seen only the visible sibling. The others stay, with new dots if needed. */
static sdb_status replace_visible(struct version_store *base, struct version_set *set,
                                  const sdb_siblings *siblings, struct local_edit *edit,
                                  struct key_version version)
{
    struct version_set change = {
        .versions = sdb__arena_alloc(base->rules.arena, (set->count + 1) * sizeof version)};

    if (!change.versions) return SDB_NOMEM;
    for (size_t i = 0; i < set->count; i++) {
        if (siblings->count > 1 && !siblings_are_equal(&set->versions[i].content, siblings->items))
            change.versions[change.count++] = set->versions[i];
        else
            TRY(supersede(edit, set->versions[i].dot, version.content.timestamp));
    }
    for (size_t i = 0; i < change.count; i++) {
        sdb_dot *dot = &change.versions[i].dot;

        if (covers(edit, *dot)) *dot = derived_dot(dot->actor, dot->counter, SEED_KEPT);
    }
    change.versions[change.count++] = version;
    change.history = edit->history;
    change.history_count = edit->history_count;
    return sdb__vset_merge(base->rules, set, &change);
}

static sdb_status add_version(struct version_store *base, struct version_set *set,
                              struct local_edit *edit)
{
    struct key_version version = {.content = edit->content};
    sdb_siblings siblings;

    TRY(sdb__vset_siblings(base->rules, set, &siblings));
    if (!edit->history_count && !set->count) {
        /* It is older than the tracking, and copies that have the same value agree on its dot. */
        version.dot = derived_dot(digest_of(&edit->content), edit->content.expiry_ms, 0);
    } else if (!edit->history_count && edit->content.is_deleted &&
               is_gone(siblings.items[0].expiry_ms, base->unix_ms)) {
        const sdb_dot newest = set->versions[0].dot;

        version.dot = derived_dot(newest.actor, newest.counter, SEED_EXPIRED);
        version.content.timestamp = newest_timestamp(set) + 1;
    } else {
        TRY(name_edit(base, set, edit, &version));
    }
    return replace_visible(base, set, &siblings, edit, version);
}

static sdb_status load_with(struct version_store *base, sdb_slice key, struct local_edit *edit,
                            struct version_set *set)
{
    struct varint_reader record = {.failed = false};
    struct storage_key room;
    sdb_status status = storage_get(base, sdb__tagged_key(&room, TAG_SET, key), &record.rest);
    uint64_t digest = CONTENT_ABSENT;

    if (status != SDB_NOTFOUND) TRY(status);
    TRY(sdb__slice_keep(base->rules.arena, &record.rest));
    if (status == SDB_OK) digest = sdb__varint_read(&record, UINT64_MAX);
    status = sdb__vset_decode(base->rules, record.rest, set);
    if (status == SDB_INVALID || record.failed) return sdb__vstore_corrupt();
    TRY(status);
    TRY(take_stamps(base, key, edit));
    TRY(read_visible((struct synced_store *)base, key, &edit->content));
    TRY(sdb__slice_keep(base->rules.arena, &edit->content.value));
    if (!edit->history_count && digest == digest_of(&edit->content)) {
        if (set->count == 1) set->versions[0].content.value = edit->content.value;
        return SDB_OK;
    }
    TRY(sdb__sibling_check(base->rules.policy, key, &edit->content, SDB_MULTILEADER_VALUE_MAX));
    TRY(add_version(base, set, edit));
    return sdb__vstore_save(base, key, set);
}

static sdb_status load(struct version_store *base, sdb_slice key, struct version_set *out_set)
{
    struct local_edit edit = {.allocator = base->rules.arena->allocator};
    const sdb_status status = load_with(base, key, &edit, out_set);

    sdb__mem_free(edit.allocator, edit.history);
    return status;
}

/* ---- transactions ------------------------------------------------------------------------- */

void sdb__synced_use_txn(struct synced_store *store, sdb_txn *txn)
{
    store->state.txn = txn;
    store->has_marker = false;
    store->base.unix_ms = sdb__db_now_ms(store->db);
    /* A guest that spilled would send its writes in key order, perhaps before the marker. */
    if (store->db->guest) sdb__txn_hold(txn, UINT64_MAX / 2);
}

struct key_work {
    struct synced_store *store;
    store_work_fn *work;
    sdb_slice key;
    void *context;
};

static sdb_status run_in_txn(sdb_txn *txn, void *context)
{
    const struct key_work *unit = context;

    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    sdb__synced_use_txn(unit->store, txn);
    sdb__arena_reset(unit->store->base.rules.arena);
    return unit->work(&unit->store->base, unit->key, unit->context);
}

static sdb_status run(struct version_store *base, store_work_fn *work, sdb_slice key, void *context)
{
    struct key_work unit = {(struct synced_store *)base, work, key, context};
    sdb_txn *outer = unit.store->state.txn;
    sdb_status status;

    if (!unit.store->commits_each_key) return work(base, key, context);
    status = sdb_txn_run(unit.store->db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, run_in_txn, &unit,
                         0);
    unit.store->state.txn = outer;
    return status;
}

const struct store_methods sdb__synced_methods = {load, save, run};
