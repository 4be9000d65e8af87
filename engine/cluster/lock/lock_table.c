/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lock_table.c: the rules of leased locks.
 *
 * An entry is a holder or a waiter, and has one deadline: the end of its lease, of its wait, or of
 * the time for which its place is kept. A waiter is attached while it has an unanswered request.
 * Only the first waiter can be granted the lock, and only while it is attached, so a client that is
 * reconnecting is not overtaken, and one that never returns delays the queue by keep_ms at most.
 *
 * Invariants: one counter numbers the grants of all locks, and is written with each grant, so a
 *   free lock needs no record. After each step, no free lock has an attached first waiter. A step
 *   allocates before it changes anything.
 * Costs: O(log entries) for a step, plus a pass over one queue to find an id or a request.
 * Source: leases, Gray and Cheriton 1989; sequencers and the grace period of Chubby, Burrows 2006.
 */
#include <inttypes.h>
#include <sdb/heap.h>
#include <sdb/trie.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/cluster/lock/lock_record.h"

/* The most that a step yields: it ends one entry, and grants the lock to the next. */
enum { MAX_WRITES = 4, MAX_REPLIES = 3 };

struct lock_entry {
    sdb_pairing_node deadline; /* first, so that a node of the heap leads here */
    struct named_lock *lock;
    struct lock_entry *previous, *next; /* in the queue */
    uint64_t request; /* the last one that has waited; a renewal clears it */
    bool is_attached;
    struct lock_record record;
};

struct named_lock {
    struct lock_entry *holder, *first, *last;
    size_t waiters;
    char name[];
};

struct sdb_lock_table {
    sdb_lock_table_options options;
    sdb_trie *locks; /* those with a holder or a waiter */
    sdb_pairing deadlines;
    uint64_t now_ms, last_token;
    sdb_lock_counts counts;

    sdb_lock_output output;
    sdb_lock_write writes[MAX_WRITES];
    sdb_lock_reply replies[MAX_REPLIES];
    char keys[MAX_WRITES][SDB_LOCK_KEY_MAX];
    uint8_t values[MAX_WRITES][LOCK_RECORD_MAX];
};

/* ---- output ------------------------------------------------------------------------------- */

static void write_counter(sdb_lock_table *table)
{
    const size_t i = table->output.write_count++;

    table->keys[i][0] = LOCK_KEY_COUNTER;
    put_u64(table->values[i], table->last_token);
    table->writes[i] = (sdb_lock_write){{table->keys[i], 1}, {table->values[i], sizeof(uint64_t)}};
}

/* A waiter whose place is not kept would not outlive the table, and has no record. */
static void write_entry(sdb_lock_table *table, const struct lock_entry *entry, bool is_delete)
{
    const struct lock_record *record = &entry->record;
    const uint64_t ticket = entry == entry->lock->holder ? 0 : record->number;
    const size_t i = table->output.write_count;

    if (ticket && !record->keep_ms) return;
    table->output.write_count++;
    table->writes[i] = (sdb_lock_write){
        {table->keys[i], sdb__lock_key_encode(entry->lock->name, ticket, table->keys[i])},
        {table->values[i], is_delete ? 0 : sdb__lock_record_encode(record, table->values[i])}};
}

static void reply(sdb_lock_table *table, uint64_t request, sdb_status status,
                  const struct lock_entry *holder)
{
    table->replies[table->output.reply_count++] = (sdb_lock_reply){
        request, status, holder ? holder->record.number : 0, holder ? holder->record.ttl_ms : 0};
}

/* ---- locks and queues --------------------------------------------------------------------- */

static sdb_slice slice_of_name(const char *name)
{
    return (sdb_slice){name, strlen(name)};
}

static void set_deadline(sdb_lock_table *table, struct lock_entry *entry, uint64_t delay_ms)
{
    sdb_pairing_move(&table->deadlines, &entry->deadline, table->now_ms + delay_ms);
}

/* Creates the lock too if needed. The caller makes the entry its holder or a waiter. */
static struct lock_entry *new_entry(sdb_lock_table *table, const char *name)
{
    const sdb_allocator *allocator = table->options.allocator;
    const sdb_slice key = slice_of_name(name);
    struct lock_entry *entry = sdb__mem_zalloc(allocator, 1, sizeof *entry);

    if (!entry) return NULL;
    entry->lock = sdb_trie_get(table->locks, key);
    if (!entry->lock) {
        entry->lock = sdb__mem_zalloc(allocator, 1, sizeof *entry->lock + key.size + 1);
        if (!entry->lock || sdb_trie_put(table->locks, key, entry->lock, NULL) != SDB_OK) {
            sdb__mem_free(allocator, entry->lock);
            sdb__mem_free(allocator, entry);
            return NULL;
        }
        memcpy(entry->lock->name, name, key.size);
    }
    sdb_pairing_put(&table->deadlines, &entry->deadline, UINT64_MAX);
    return entry;
}

static void enqueue(sdb_lock_table *table, struct lock_entry *entry)
{
    struct named_lock *lock = entry->lock;
    struct lock_entry *before = lock->last;

    while (before && before->record.number > entry->record.number) before = before->previous;
    entry->previous = before;
    entry->next = before ? before->next : lock->first;
    *(before ? &before->next : &lock->first) = entry;
    *(entry->next ? &entry->next->previous : &lock->last) = entry;
    lock->waiters++;
    table->counts.waiters++;
}

static void dequeue(sdb_lock_table *table, struct lock_entry *entry)
{
    struct named_lock *lock = entry->lock;

    *(entry->previous ? &entry->previous->next : &lock->first) = entry->next;
    *(entry->next ? &entry->next->previous : &lock->last) = entry->previous;
    lock->waiters--;
    table->counts.waiters--;
}

static void start_lease(sdb_lock_table *table, struct lock_entry *entry)
{
    entry->lock->holder = entry;
    table->counts.holders++;
    set_deadline(table, entry, entry->record.ttl_ms);
}

static void grant(sdb_lock_table *table, struct lock_entry *entry, uint64_t request)
{
    entry->record.number = ++table->last_token;
    table->counts.grants++;
    start_lease(table, entry);
    if (!MUTANT(lock_counter_not_stored)) write_counter(table);
    write_entry(table, entry, false);
    reply(table, request, SDB_OK, entry);
}

/* Returns false if the lock is held, or its first waiter is not attached. */
static bool grant_to_first(sdb_lock_table *table, struct named_lock *lock)
{
    struct lock_entry *first = lock->first;

    if (lock->holder || !first || !first->is_attached) return false;
    write_entry(table, first, true);
    dequeue(table, first);
    first->is_attached = false;
    grant(table, first, first->request);
    return true;
}

static void remove_entry(sdb_lock_table *table, struct lock_entry *entry)
{
    struct named_lock *lock = entry->lock;

    write_entry(table, entry, true);
    if (entry == lock->holder) {
        lock->holder = NULL;
        table->counts.holders--;
    } else {
        dequeue(table, entry);
    }
    sdb_pairing_remove(&table->deadlines, &entry->deadline);
    sdb__mem_free(table->options.allocator, entry);
    if (grant_to_first(table, lock) || lock->holder || lock->first) return;
    (void)sdb_trie_del(table->locks, slice_of_name(lock->name));
    sdb__mem_free(table->options.allocator, lock);
}

static bool is_entry(const struct lock_entry *entry, const char *id, uint64_t request)
{
    return request ? entry->request == request : id && *id && strcmp(entry->record.id, id) == 0;
}

/* Finds the holder or waiter with a request, or if that is 0, with an id. `lock` may be NULL. */
static struct lock_entry *find_entry(const struct named_lock *lock, const char *id,
                                     uint64_t request)
{
    struct lock_entry *entry = lock ? lock->first : NULL;

    if (lock && lock->holder && is_entry(lock->holder, id, request)) return lock->holder;
    while (entry && !is_entry(entry, id, request)) entry = entry->next;
    return entry;
}

static struct lock_entry *find_holder(const struct named_lock *lock, uint64_t token)
{
    return lock && lock->holder && lock->holder->record.number == token ? lock->holder : NULL;
}

/* ---- events ------------------------------------------------------------------------------- */

static void end_wait(sdb_lock_table *table, struct lock_entry *waiter)
{
    const bool keeps_place = waiter->is_attached && waiter->record.keep_ms;

    if (waiter->is_attached) reply(table, waiter->request, SDB_BUSY, NULL);
    waiter->is_attached = false;
    if (keeps_place)
        set_deadline(table, waiter, waiter->record.keep_ms);
    else
        remove_entry(table, waiter);
}

static void tick(sdb_lock_table *table)
{
    struct lock_entry *entry = (struct lock_entry *)table->deadlines.first;

    if (!entry || entry->deadline.rank > table->now_ms) return;
    if (entry == entry->lock->holder) {
        table->counts.expiries++;
        remove_entry(table, entry);
    } else {
        end_wait(table, entry);
    }
}

static void extend_lease(sdb_lock_table *table, struct lock_entry *holder, uint64_t request)
{
    /* After another request the client may know of the grant, so it cannot be abandoned. */
    if (holder->request != request) holder->request = 0;
    set_deadline(table, holder, holder->record.ttl_ms);
    reply(table, request, SDB_OK, holder);
}

static void attach(sdb_lock_table *table, struct lock_entry *waiter, const sdb_lock_event *event)
{
    if (waiter->is_attached) reply(table, waiter->request, SDB_CANCELLED, NULL);
    waiter->is_attached = true;
    waiter->request = event->request;
    if (grant_to_first(table, waiter->lock)) return;
    if (event->wait_ms)
        set_deadline(table, waiter, event->wait_ms);
    else
        end_wait(table, waiter);
}

static sdb_status check_acquire(const sdb_lock_event *event)
{
    TRY(sdb__lock_text_check("the owner of a lock", event->owner, SDB_LOCK_OWNER_MAX));
    if (!event->ttl_ms || event->ttl_ms > SDB_LOCK_MS_MAX || event->wait_ms > SDB_LOCK_MS_MAX ||
        event->keep_ms > SDB_LOCK_MS_MAX)
        return FAIL(SDB_INVALID, "ttl_ms must be at least 1, and ttl_ms, wait_ms and keep_ms at "
                    "most %d", SDB_LOCK_MS_MAX);
    if (event->keep_ms && (!event->id || !*event->id))
        return FAIL(SDB_INVALID, "keep_ms needs a request id");
    return SDB_OK;
}

static sdb_status check_room(const sdb_lock_table *table, const struct named_lock *lock)
{
    const sdb_lock_table_options *options = &table->options;

    if (table->counts.holders + table->counts.waiters >= options->max_entries)
        return FAIL(SDB_LIMIT, "there are already %zu lock holders and waiters (max_entries)",
                    options->max_entries);
    if (lock && lock->waiters >= options->max_waiters)
        return FAIL(SDB_LIMIT, "the lock already has %zu waiters (max_waiters)",
                    options->max_waiters);
    if (table->last_token + table->counts.waiters >= SDB_LOCK_TOKEN_MAX)
        return FAIL(SDB_LIMIT, "all fencing tokens up to %" PRIu64 " are used", SDB_LOCK_TOKEN_MAX);
    return SDB_OK;
}

static sdb_status add_entry(sdb_lock_table *table, const struct named_lock *lock,
                            const sdb_lock_event *event)
{
    struct lock_entry *entry;

    TRY(check_room(table, lock));
    entry = new_entry(table, event->name);
    if (!entry) return SDB_NOMEM;
    entry->record.ttl_ms = (uint32_t)event->ttl_ms;
    entry->record.keep_ms = (uint32_t)event->keep_ms;
    if (event->id) memcpy(entry->record.id, event->id, strlen(event->id));
    if (event->owner) memcpy(entry->record.owner, event->owner, strlen(event->owner));
    if (!lock) {
        grant(table, entry, event->request);
        return SDB_OK;
    }
    entry->record.number = lock->last ? lock->last->record.number + 1 : 1;
    enqueue(table, entry);
    write_entry(table, entry, false);
    attach(table, entry, event);
    return SDB_OK;
}

static sdb_status acquire(sdb_lock_table *table, const struct named_lock *lock,
                          const sdb_lock_event *event)
{
    struct lock_entry *entry = find_entry(lock, event->id, 0);

    TRY(check_acquire(event));
    if (entry && entry == entry->lock->holder)
        extend_lease(table, entry, event->request);
    else if (entry)
        attach(table, entry, event);
    else if (lock && !event->wait_ms && !event->keep_ms)
        reply(table, event->request, SDB_BUSY, NULL);
    else
        return add_entry(table, lock, event);
    return SDB_OK;
}

static sdb_status renew(sdb_lock_table *table, const struct named_lock *lock,
                        const sdb_lock_event *event)
{
    struct lock_entry *holder = find_holder(lock, event->token);

    if (event->min_token > SDB_LOCK_TOKEN_MAX / 2)
        return FAIL(SDB_INVALID, "min_token may be at most %" PRIu64, SDB_LOCK_TOKEN_MAX / 2);
    if (!holder) {
        reply(table, event->request, SDB_NOTFOUND, NULL);
        return SDB_OK;
    }
    if (event->min_token > table->last_token) {
        table->last_token = event->min_token;
        write_counter(table);
    }
    extend_lease(table, holder, event->request);
    return SDB_OK;
}

static void release(sdb_lock_table *table, const struct named_lock *lock,
                    const sdb_lock_event *event)
{
    struct lock_entry *entry =
        event->token ? find_holder(lock, event->token) : find_entry(lock, event->id, 0);

    reply(table, event->request, entry ? SDB_OK : SDB_NOTFOUND, NULL);
    if (!entry) return;
    if (entry->is_attached) reply(table, entry->request, SDB_CANCELLED, NULL);
    remove_entry(table, entry);
}

static sdb_status apply_request(sdb_lock_table *table, const sdb_lock_event *event)
{
    const struct named_lock *lock;
    struct lock_entry *entry;

    if (!event->request) return FAIL(SDB_INVALID, "a lock event needs a request number");
    TRY(sdb__lock_name_check(event->name));
    TRY(sdb__lock_text_check("a request id", event->id, SDB_LOCK_ID_MAX));
    lock = sdb_trie_get(table->locks, slice_of_name(event->name));
    switch (event->type) {
    case SDB_LOCK_ACQUIRE: return acquire(table, lock, event);
    case SDB_LOCK_RENEW: return renew(table, lock, event);
    case SDB_LOCK_RELEASE: release(table, lock, event); return SDB_OK;
    case SDB_LOCK_ABANDON:
        entry = find_entry(lock, NULL, event->request);
        if (entry) remove_entry(table, entry);
        return SDB_OK;
    default: return FAIL(SDB_INVALID, "unknown lock event type %d", (int)event->type);
    }
}

sdb_status sdb_lock_table_step(sdb_lock_table *table, uint64_t now_ms, const sdb_lock_event *event,
                               const sdb_lock_output **out_output)
{
    if (!table || !event || !out_output || event->size < sizeof *event)
        return FAIL(SDB_INVALID, "sdb_lock_table_step: an argument is NULL, or the size of the "
                                 "event is not set");
    if (now_ms > table->now_ms) table->now_ms = now_ms;
    table->output = (sdb_lock_output){table->writes, 0, table->replies, 0};
    if (event->type == SDB_LOCK_TICK)
        tick(table);
    else
        TRY(apply_request(table, event));
    *out_output = &table->output;
    return SDB_OK;
}

uint64_t sdb_lock_table_deadline(const sdb_lock_table *table)
{
    return table->deadlines.first ? table->deadlines.first->rank : UINT64_MAX;
}

/* ---- the table ---------------------------------------------------------------------------- */

sdb_status sdb_lock_table_new(const sdb_lock_table_options *options, sdb_lock_table **out_table)
{
    sdb_lock_table_options own = {0};
    sdb_lock_table *table;

    if (!out_table || (options && options->size < sizeof options->size))
        return FAIL(SDB_INVALID, "sdb_lock_table_new: out_table is NULL, or the size of the "
                                 "options is not set");
    if (options) memcpy(&own, options, options->size < sizeof own ? options->size : sizeof own);
    if (!own.allocator) own.allocator = &sdb__mem_default;
    if (!own.max_entries) own.max_entries = 100000;
    if (!own.max_waiters) own.max_waiters = 1024;
    table = sdb__mem_zalloc(own.allocator, 1, sizeof *table);
    if (!table || sdb_trie_new(own.allocator, &table->locks) != SDB_OK) {
        sdb__mem_free(own.allocator, table);
        return SDB_NOMEM;
    }
    table->options = own;
    *out_table = table;
    return SDB_OK;
}

void sdb_lock_table_free(sdb_lock_table *table)
{
    sdb_slice name = {"", 0};
    void *found;

    if (!table) return;
    while (sdb_trie_seek(table->locks, name, 1, &name, &found)) {
        struct named_lock *lock = found;

        for (struct lock_entry *entry = lock->first, *next; entry; entry = next) {
            next = entry->next;
            sdb__mem_free(table->options.allocator, entry);
        }
        sdb__mem_free(table->options.allocator, lock->holder);
        sdb__mem_free(table->options.allocator, lock);
    }
    sdb_trie_free(table->locks);
    sdb__mem_free(table->options.allocator, table);
}

static sdb_status fail_damaged(void)
{
    return FAIL(SDB_CORRUPT, "a lock record is damaged, repeated, or from a newer version");
}

sdb_status sdb_lock_table_restore(sdb_lock_table *table, uint64_t now_ms, sdb_slice key,
                                  sdb_slice value)
{
    char name[SDB_LOCK_NAME_MAX + 1];
    const struct named_lock *lock;
    struct lock_record record;
    struct lock_entry *entry;
    uint64_t ticket;

    if (!table) return FAIL(SDB_INVALID, "sdb_lock_table_restore: table is NULL");
    if (now_ms > table->now_ms) table->now_ms = now_ms;
    if (key.size == 1 && *(const char *)key.data == LOCK_KEY_COUNTER) {
        if (value.size != sizeof(uint64_t) || get_u64(value.data) > SDB_LOCK_TOKEN_MAX)
            return fail_damaged();
        if (get_u64(value.data) > table->last_token) table->last_token = get_u64(value.data);
        return SDB_OK;
    }
    if (!sdb__lock_key_decode(key, name, &ticket) || !sdb__lock_record_decode(value, &record))
        return fail_damaged();
    lock = sdb_trie_get(table->locks, slice_of_name(name));
    if (ticket ? ticket != record.number || !record.keep_ms : lock && lock->holder)
        return fail_damaged();
    entry = new_entry(table, name);
    if (!entry) return SDB_NOMEM;
    entry->record = record;
    if (ticket) {
        enqueue(table, entry);
        set_deadline(table, entry, record.keep_ms);
    } else {
        start_lease(table, entry);
        if (MUTANT(lease_ends_at_failover)) set_deadline(table, entry, 0);
    }
    return SDB_OK;
}

sdb_status sdb_lock_table_seek(const sdb_lock_table *table, const char *name, int is_after,
                               sdb_lock_info *out_info)
{
    const struct named_lock *lock;
    void *found;

    if (!sdb_trie_seek(table->locks, slice_of_name(name), is_after, NULL, &found)) return SDB_END;
    lock = found;
    *out_info = (sdb_lock_info){.name = lock->name, .owner = "", .waiters = lock->waiters};
    if (lock->holder) {
        out_info->owner = lock->holder->record.owner;
        out_info->token = lock->holder->record.number;
        out_info->ttl_ms = lock->holder->record.ttl_ms;
        out_info->deadline_ms = lock->holder->deadline.rank;
    }
    return SDB_OK;
}

sdb_lock_counts sdb_lock_table_counts(const sdb_lock_table *table)
{
    return table->counts;
}
