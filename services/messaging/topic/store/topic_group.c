/* SPDX-License-Identifier: Apache-2.0 */
/*
 * topic_group.c: consumer groups: cooperative rebalancing and offset commits.
 *
 * When a member polls, it releases the partitions beyond its share and takes free ones up to it.
 * A partition is thus never taken from a live member that is still processing a batch.
 *
 * Exactly-once does not depend on that. A commit is a compare-and-set on the group's offset, so of
 * two consumers that hold the same message, only one can commit it.
 *
 * Messages that are given back may precede some that another consumer has committed. So the offset
 * record is an ascending list of *bounds*, at which the state changes between committed and not.
 * The group's offset is the first bound, and usually the only one. With the bounds 1, 3 and 6, the
 * *runs* that are left to consume are 1 to 2, and 6 onwards.
 */
#include "services/messaging/topic/store/topic_group.h"

#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/heap_local.h"
#include "engine/base/mutant.h"
#include "index/kv/core/txn_expiry.h"
#include "index/model/commit_signal.h"
#include "index/model/model.h"

enum { DEFAULT_SESSION_MS = 30000 };

static sdb_slice group_key(struct topic_key *key, const struct topic_group *group)
{
    (void)sdb__topic_key(key, group->log.topic.id, TOPIC_GROUPS);
    return sdb__topic_key_add(key, topic_text(group->name));
}

static sdb_slice offset_key(struct topic_key *key, const struct topic_group *group)
{
    (void)sdb__topic_log_key(key, &group->log, TOPIC_OFFSETS);
    return sdb__topic_key_add(key, topic_text(group->name));
}

sdb_slice sdb__topic_push_key(struct topic_key *key, uint64_t topic_id, const char *group)
{
    (void)sdb__topic_key(key, topic_id, TOPIC_GROUPS);
    key->bytes[0] = TOPIC_PUSHES;
    return sdb__topic_key_add(key, topic_text(group));
}

/* ---- members ------------------------------------------------------------------------------ */

static void remove_member(struct topic_group *group, unsigned number)
{
    memmove(group->members + number - 1, group->members + number,
            (group->member_count - number) * sizeof *group->members);
    group->member_count--;
    for (unsigned i = 0; i < group->log.topic.partitions; i++) {
        if (group->owners[i] == number) group->owners[i] = 0;
        else if (group->owners[i] > number) group->owners[i]--;
    }
    group->has_changed = true;
}

sdb_status sdb__topic_group_decode(struct topic_group *group, sdb_slice value)
{
    uint64_t count, owner;

    if (!topic_next_number(&value, &count) || count > SDB_TOPIC_MEMBERS_MAX)
        return topic_fail_damaged();
    for (group->member_count = 0; group->member_count < count; group->member_count++) {
        struct group_member *member = &group->members[group->member_count];
        sdb_slice name;

        if (!topic_next_number(&value, &member->expiry_ms) || !topic_next_text(&value, &name) ||
            name.size > SDB_TOPIC_NAME_MAX)
            return topic_fail_damaged();
        memcpy(member->name, name.data, name.size);
        member->name[name.size] = '\0';
    }
    for (unsigned i = 0; i < group->log.topic.partitions; i++) {
        if (!topic_next_number(&value, &owner) || owner > count) return topic_fail_damaged();
        group->owners[i] = (uint16_t)owner;
    }
    return SDB_OK;
}

sdb_status sdb__topic_group_load(struct topic_store *store, const char *topic, const char *name,
                                 struct topic_group *out_group)
{
    struct topic_key key;
    sdb_slice value;
    sdb_status status;

    memset(out_group, 0, offsetof(struct topic_group, members));
    out_group->name = name;
    TRY(sdb__topic_check_name("group", name));
    TRY(sdb__topic_open(store, topic, &out_group->log));
    status = sdb_get(store->txn, store->keyspace, group_key(&key, out_group), &value);
    if (status != SDB_OK) return topic_errors_only(status);
    out_group->exists = true;
    TRY(sdb__topic_group_decode(out_group, value));
    for (unsigned number = out_group->member_count; number; number--)
        if (out_group->members[number - 1].expiry_ms <= store->expiry_now_ms)
            remove_member(out_group, number);
    return SDB_OK;
}

sdb_status sdb__topic_group_save(struct topic_group *group)
{
    const struct topic_store *store = group->log.store;
    struct topic_key key;
    uint8_t *value;
    size_t size;
    sdb_status status;

    if (group->exists && !group->has_changed) return SDB_OK;
    TRY(sdb__signal_on_commit(store->txn, TOPIC_KEYSPACE));
    size = (size_t)group->member_count * (SDB_TOPIC_NAME_MAX + 2 * VARINT_MAX);
    value = sdb__mem_alloc(store->allocator, size + (1 + group->log.topic.partitions) * VARINT_MAX);
    if (!value) return FAIL(SDB_NOMEM, "out of memory for a consumer group");
    size = sdb__varint_put(value, group->member_count);
    for (unsigned i = 0; i < group->member_count; i++) {
        const sdb_slice name = topic_text(group->members[i].name);

        size += sdb__varint_put(value + size, group->members[i].expiry_ms);
        size += sdb__varint_put(value + size, name.size);
        memcpy(value + size, name.data, name.size);
        size += name.size;
    }
    for (unsigned i = 0; i < group->log.topic.partitions; i++)
        size += sdb__varint_put(value + size, group->owners[i]);
    status = sdb_put(store->txn, store->keyspace, group_key(&key, group), (sdb_slice){value, size});
    sdb__mem_free(store->allocator, value);
    group->exists = true;
    group->has_changed = false;
    return status;
}

unsigned sdb__topic_group_find(const struct topic_group *group, const char *member)
{
    for (unsigned i = 0; member && i < group->member_count; i++)
        if (!strcmp(group->members[i].name, member)) return i + 1;
    return 0;
}

/* Older members get the remainder, so a new member moves as few partitions as possible. */
static void rebalance(struct topic_group *group, unsigned number)
{
    const unsigned partitions = (unsigned)group->log.topic.partitions, count = group->member_count;
    const unsigned share = (partitions + count - number) / count;
    unsigned owned = 0;

    for (unsigned i = 0; i < partitions; i++) {
        if (group->owners[i] != number || ++owned <= share) continue;
        group->owners[i] = 0;
        group->has_changed = true;
    }
    for (unsigned i = 0; i < partitions && owned < share; i++) {
        if (group->owners[i] && !MUTANT(topic_takes_owned_partition)) continue;
        group->owners[i] = (uint16_t)number;
        group->has_changed = true;
        owned++;
    }
}

sdb_status sdb__topic_group_join(struct topic_group *group, const sdb_topic_consumer *consumer)
{
    const uint64_t session_ms = consumer->session_ms ? consumer->session_ms : DEFAULT_SESSION_MS;
    /* A quarter is added, so that most polls need not write. */
    const uint64_t min_ms = group->log.store->now_ms + session_ms, max_ms = min_ms + session_ms / 4;
    unsigned number = sdb__topic_group_find(group, consumer->member);
    struct group_member *member;

    if (!consumer->member) return SDB_OK;
    TRY(sdb__topic_check_name("member", consumer->member));
    if (session_ms > SDB_TOPIC_SESSION_MAX_MS)
        return FAIL(SDB_INVALID, "session_ms must be at most %d", SDB_TOPIC_SESSION_MAX_MS);
    if (!number) {
        if (group->member_count >= SDB_TOPIC_MEMBERS_MAX)
            return FAIL(SDB_LIMIT, "a group may have at most %d members", SDB_TOPIC_MEMBERS_MAX);
        number = ++group->member_count;
        group->members[number - 1].expiry_ms = 0;
        memcpy(group->members[number - 1].name, consumer->member, strlen(consumer->member) + 1);
    }
    member = &group->members[number - 1];
    if (member->expiry_ms < min_ms || member->expiry_ms > max_ms) {
        sdb__txn_renews(group->log.store->txn, member->expiry_ms);
        sdb__txn_sets_deadline(group->log.store->txn, max_ms);
        member->expiry_ms = max_ms;
        group->has_changed = true;
    }
    rebalance(group, number);
    return SDB_OK;
}

/* ---- offsets ------------------------------------------------------------------------------ */

/* Sets group->epoch. `out_more` has the bounds after the offset, until the next read or write. */
static sdb_status read_bounds(struct topic_group *group, uint64_t *out_offset, sdb_slice *out_more)
{
    const struct topic_store *store = group->log.store;
    struct topic_key key;
    sdb_slice value;
    const sdb_status status = sdb_get(store->txn, store->keyspace, offset_key(&key, group), &value);

    *out_offset = group->epoch = 0;
    *out_more = (sdb_slice){NULL, 0};
    if (status != SDB_OK) return topic_errors_only(status);
    TRY(sdb__topic_decode(&value, out_offset, sizeof *out_offset));
    if (value.size) TRY(sdb__topic_decode(&value, &group->epoch, sizeof group->epoch));
    *out_more = value;
    return SDB_OK;
}

static sdb_status next_bound(sdb_slice *more, uint64_t previous, uint64_t *out_bound)
{
    return topic_next_number(more, out_bound) && *out_bound > previous ? SDB_OK
                                                                       : topic_fail_damaged();
}

/* Finds the first run that ends after `from`, and sets group->run_end. */
static sdb_status find_run(struct topic_group *group, uint64_t from, uint64_t *out_first)
{
    sdb_slice more;

    TRY(read_bounds(group, out_first, &more));
    while (more.size) {
        TRY(next_bound(&more, *out_first, &group->run_end));
        if (group->run_end > from) return SDB_OK;
        TRY(next_bound(&more, group->run_end, out_first));
    }
    group->run_end = UINT64_MAX;
    return SDB_OK;
}

/* Unlike sdb__topic_group_select, it does not skip what retention has removed. */
static sdb_status read_offset(struct topic_group *group, uint64_t partition, uint64_t *out_offset)
{
    TRY(sdb__topic_select(&group->log, partition));
    return find_run(group, 0, out_offset);
}

sdb_status sdb__topic_group_select(struct topic_group *group, uint64_t partition,
                                   uint64_t *out_offset)
{
    TRY(read_offset(group, partition, out_offset));
    while (group->run_end != UINT64_MAX) { /* retention or compaction may have emptied a run */
        struct topic_entry next;

        TRY(topic_errors_only(sdb__topic_peek(&group->log, *out_offset, false, &next)));
        if (next.offset < group->run_end) break;
        TRY(find_run(group, group->run_end, out_offset));
    }
    if (*out_offset < group->log.head.first_offset) *out_offset = group->log.head.first_offset;
    return SDB_OK;
}

/* Replaces all bounds by one. */
static sdb_status put_offset(struct topic_group *group, uint64_t offset)
{
    const uint64_t record[] = {offset, group->epoch};
    struct topic_key key;

    if (!group->exists) TRY(sdb__topic_group_save(group));
    return sdb__topic_put(group->log.store, offset_key(&key, group), record,
                          group->epoch ? sizeof record : sizeof offset);
}

struct bounds_writer {
    uint8_t *bytes;
    size_t size, count;
    uint64_t epoch;
};

/* Adds a bound, unless the offsets before it already have this state. */
static void change_state(struct bounds_writer *to, uint64_t bound, bool is_committed)
{
    if (is_committed == (to->count % 2 == 0)) return;
    to->size += sdb__varint_put(to->bytes + to->size, bound);
    if (!to->count++) to->size += sdb__varint_put(to->bytes + to->size, to->epoch);
}

static sdb_status write_bounds(struct bounds_writer *to, uint64_t bound, sdb_slice more,
                               const uint64_t range[2], bool is_committed)
{
    bool was_committed = true, has_range = false; /* the state before `bound` */

    for (;; was_committed = !was_committed) {
        if (bound > range[1] && !has_range) {
            change_state(to, range[0], is_committed);
            change_state(to, range[1], was_committed);
            has_range = true;
        }
        if (bound == UINT64_MAX) return was_committed ? topic_fail_damaged() : SDB_OK;
        if (bound < range[0] || has_range) change_state(to, bound, !was_committed);
        if (more.size) TRY(next_bound(&more, bound, &bound));
        else bound = UINT64_MAX;
    }
}

/* Sets the state of the offsets from `first` to before `end`, in the selected partition. */
static sdb_status mark_range(struct topic_group *group, uint64_t first, uint64_t end,
                             bool is_committed)
{
    const struct topic_store *store = group->log.store;
    struct topic_key key;
    uint64_t offset;
    sdb_slice more;

    if (first >= end || end == UINT64_MAX) return topic_fail_damaged();
    TRY(read_bounds(group, &offset, &more));
    HEAP_LOCAL(uint8_t, bytes, more.size + (size_t)4 * VARINT_MAX, store->allocator);
    struct bounds_writer to = {.bytes = bytes, .epoch = group->epoch};

    if (!bytes) return SDB_NOMEM;
    TRY(write_bounds(&to, offset, more, (uint64_t[]){first, end}, is_committed));
    assert(to.count % 2 == 1);
    return sdb_put(store->txn, store->keyspace, offset_key(&key, group),
                   (sdb_slice){bytes, to.size});
}

sdb_status sdb__topic_group_advance(struct topic_group *group, uint64_t offset)
{
    assert(offset <= group->run_end);
    return group->run_end == UINT64_MAX ? put_offset(group, offset)
                                        : mark_range(group, 0, offset, true);
}

/* ---- the public functions ----------------------------------------------------------------- */

struct group_change {
    sdb_status (*apply)(struct topic_group *group, const struct group_change *change);
    const char *topic, *group, *member;
    unsigned partition;
    uint64_t first, last;
    struct topic_take *take;
};

static sdb_status change_group(struct topic_store *store, void *context)
{
    const struct group_change *change = context;
    HEAP_LOCAL(struct topic_group, group, 1, store->allocator);

    if (!group) return SDB_NOMEM;
    TRY(sdb__topic_group_load(store, change->topic, change->group, group));
    return change->apply(group, change);
}

static sdb_status commit_range(struct topic_group *group, const struct group_change *change)
{
    const unsigned long long first = change->first, last = change->last;
    struct topic_entry next = {.offset = first};
    uint64_t offset;

    TRY(read_offset(group, change->partition, &offset));
    if (first > last || last >= group->log.head.next_offset)
        return FAIL(SDB_INVALID, "offsets %llu to %llu are not a published range of partition %u",
                    first, last, change->partition);
    if (first > offset) TRY(sdb__topic_group_select(group, change->partition, &offset));
    if (first > offset) TRY(topic_errors_only(sdb__topic_peek(&group->log, offset, false, &next)));
    if (next.offset < first)
        return FAIL(SDB_CONSTRAINT, "group %s must commit offset %llu of partition %u before %llu",
                    group->name, (unsigned long long)next.offset, change->partition, first);
    TRY(find_run(group, first, &offset));
    if ((first < offset && !MUTANT(topic_commits_twice)) || last >= group->run_end)
        return FAIL(SDB_CONSTRAINT, "group %s has already committed offset %llu of partition %u",
                    group->name, first < offset ? first : (unsigned long long)group->run_end,
                    change->partition);
    return sdb__topic_group_advance(group, last + 1);
}

sdb_status sdb_topic_commit(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                            unsigned partition, uint64_t first, uint64_t last)
{
    struct group_change change = {commit_range, topic, group, NULL, partition, first, last, NULL};

    return sdb__topic_transact(db, txn, SDB_TXN_WRITE, change_group, &change);
}

static sdb_status seek_group(struct topic_group *group, const struct group_change *change)
{
    uint64_t end;

    TRY(sdb__topic_select(&group->log, change->partition));
    end = group->log.head.next_offset;
    group->epoch = 0;
    return put_offset(group, change->first < end ? change->first : end);
}

sdb_status sdb_topic_seek(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                          unsigned partition, uint64_t offset)
{
    struct group_change change = {seek_group, topic, group, NULL, partition, .first = offset};

    return sdb__topic_transact(db, txn, SDB_TXN_WRITE, change_group, &change);
}

static sdb_status note_epoch(struct topic_group *group, const struct group_change *change)
{
    uint64_t offset;

    TRY(read_offset(group, change->take->partition, &offset));
    if (!group->epoch) {
        group->epoch = sdb__random_seed() | 1;
        TRY(put_offset(group, offset));
    }
    change->take->epoch = group->epoch;
    return SDB_OK;
}

sdb_status sdb__topic_note_take(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                                struct topic_take *take)
{
    struct group_change change = {note_epoch, topic, group, .take = take};

    return sdb__topic_transact(db, txn, SDB_TXN_WRITE, change_group, &change);
}

static sdb_status undo_take(struct topic_group *group, const struct group_change *change)
{
    const struct topic_take *take = change->take;
    struct topic_entry next = {0};
    uint64_t offset;

    TRY(read_offset(group, take->partition, &offset));
    /* In a compacted topic, the give-back of a later take can end beyond a gap. */
    if (offset > take->last + 1)
        TRY(topic_errors_only(sdb__topic_peek(&group->log, take->last + 1, false, &next)));
    if (group->epoch == take->epoch && (offset == take->last + 1 || next.offset == offset))
        return mark_range(group, take->first, offset, false);
    return FAIL(SDB_CONSTRAINT,
                "group %s has %s since it took offsets %llu to %llu of partition %u",
                group->name, group->epoch == take->epoch ? "gone on" : "been moved or dropped",
                (unsigned long long)take->first, (unsigned long long)take->last,
                group->log.partition);
}

sdb_status sdb__topic_give_back(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                                struct topic_take take)
{
    struct group_change change = {undo_take, topic, group, .take = &take};

    return sdb__topic_transact(db, txn, SDB_TXN_WRITE, change_group, &change);
}

static sdb_status reopen_take(struct topic_group *group, const struct group_change *change)
{
    const struct topic_take *take = change->take;
    struct topic_entry next;
    uint64_t offset;

    TRY(read_offset(group, take->partition, &offset));
    if (group->epoch != take->epoch) return SDB_OK;
    /* The gap after the take goes with it, so that deleted messages do not split a run. */
    TRY(topic_errors_only(sdb__topic_peek(&group->log, take->last + 1, false, &next)));
    return mark_range(group, take->first, next.offset == UINT64_MAX ? take->last + 1 : next.offset,
                      false);
}

sdb_status sdb__topic_reopen(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                             struct topic_take take)
{
    struct group_change change = {reopen_take, topic, group, .take = &take};

    return sdb__topic_transact(db, txn, SDB_TXN_WRITE, change_group, &change);
}

static sdb_status reopen_in_epoch(struct topic_group *group, const struct group_change *change)
{
    struct topic_take *take = change->take;
    uint64_t offset;

    TRY(read_offset(group, take->partition, &offset));
    if (take->last >= group->log.head.next_offset)
        return FAIL(SDB_INVALID, "offset %llu of partition %u has not been published",
                    (unsigned long long)take->last, group->log.partition);
    take->epoch = group->epoch;
    return take->epoch ? reopen_take(group, change) : SDB_OK;
}

sdb_status sdb__topic_reopen_current(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                                     struct topic_take *take)
{
    struct group_change change = {reopen_in_epoch, topic, group, .take = take};

    assert(take->first <= take->last);
    return sdb__topic_transact(db, txn, SDB_TXN_WRITE, change_group, &change);
}

static sdb_status leave_group(struct topic_group *group, const struct group_change *change)
{
    const unsigned number = sdb__topic_group_find(group, change->member);

    if (!number) return sdb__topic_check_name("member", change->member);
    remove_member(group, number);
    return sdb__topic_group_save(group);
}

sdb_status sdb_topic_leave(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                           const char *member)
{
    struct group_change change = {leave_group, topic, group, .member = member};

    return sdb__topic_transact(db, txn, SDB_TXN_WRITE, change_group, &change);
}

static sdb_status drop_group(struct topic_group *group, const struct group_change *change)
{
    struct topic_log *log = &group->log;
    const struct topic_store *store = log->store;
    struct topic_key key;

    if (!group->exists) return FAIL(SDB_NOTFOUND, "no such group: %s", change->group);
    /* Absent offsets are deleted too, so that a concurrent first commit of one conflicts. */
    for (log->partition = 0; log->partition < log->topic.partitions; log->partition++)
        TRY(sdb__model_lock_key(store->txn, store->keyspace, offset_key(&key, group)));
    TRY(sdb_del(store->txn, store->keyspace, group_key(&key, group)));
    return topic_errors_only(sdb_del(store->txn, store->keyspace,
                                     sdb__topic_push_key(&key, log->topic.id, group->name)));
}

sdb_status sdb_topic_drop_group(sdb_db *db, sdb_txn *txn, const char *topic, const char *group)
{
    struct group_change change = {drop_group, topic, .group = group};

    return sdb__topic_transact(db, txn, SDB_TXN_WRITE, change_group, &change);
}
