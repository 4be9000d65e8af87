/* SPDX-License-Identifier: Apache-2.0 */
/* expiry_table.c: posts, removes and reads shared delays without a lock. */
#include "index/kv/core/expiry_table.h"

#include <assert.h>
#include <stddef.h>

#include "engine/base/mutant.h"

/* Any other tag is a serial number times EXPIRY_TABLE_ENTRIES, plus the entry's index. */
enum { ENTRY_FREE, ENTRY_RESERVED };
/* Asking whether a handle is alive takes a system call, so a hold must first cause this delay. */
enum { SUSPECT_DELAY_MS = 25 };

static void free_table_entry(const struct expiry_peer *peer, uint64_t tag)
{
    struct expiry_table *table = peer->table;

    if (peer->handle &&
        atomic_compare_exchange_strong(&table->tags[tag % EXPIRY_TABLE_ENTRIES], &tag, ENTRY_FREE))
        table->changes++;
}

static bool reserve_table_entry(struct expiry_table *table, size_t index, uint64_t source_ms)
{
    uint64_t tag = table->tags[index];

    if (tag == ENTRY_RESERVED || (tag != ENTRY_FREE && source_ms < table->entries[index].until_ms))
        return false;
    for (uint64_t end = table->end; end <= index;)
        if (atomic_compare_exchange_weak(&table->end, &end, index + 1)) break;
    return atomic_compare_exchange_strong(&table->tags[index], &tag, ENTRY_RESERVED);
}

/* A series of refusals of one write thus takes one entry. */
static void remove_earlier_retries(const struct expiry_peer *peer, struct expiry_delay delay,
                                   uint64_t new_tag)
{
    for (size_t i = 0; i < EXPIRY_TABLE_ENTRIES; i++) {
        const struct expiry_entry *entry = &peer->table->entries[i];
        const uint64_t tag = peer->table->tags[i];

        if (tag > ENTRY_RESERVED && tag < new_tag && entry->kind == DELAY_RETRY &&
            entry->limit_ms == delay.limit_ms && entry->until_ms <= delay.until_ms)
            free_table_entry(peer, tag);
    }
}

uint64_t sdb__expiry_table_post(const struct expiry_peer *peer, struct expiry_delay delay,
                                uint64_t source_ms)
{
    struct expiry_table *table = peer->table;

    assert(delay.until_ms != UINT64_MAX); /* the process may be stopped for good */
    for (size_t i = 0; peer->handle && i < EXPIRY_TABLE_ENTRIES; i++) {
        struct expiry_entry *entry = &table->entries[i];

        if (!reserve_table_entry(table, i, source_ms)) continue;
        const uint64_t tag = ++table->last_serial * EXPIRY_TABLE_ENTRIES + i;

        atomic_store_explicit(&entry->handle, peer->handle, memory_order_release);
        atomic_store_explicit(&entry->kind, delay.kind, memory_order_release);
        atomic_store_explicit(&entry->limit_ms, delay.limit_ms, memory_order_release);
        atomic_store_explicit(&entry->until_ms, delay.until_ms, memory_order_release);
        atomic_store_explicit(&entry->lag_ms, delay.lag_ms, memory_order_release);
        atomic_store_explicit(&table->tags[i], tag, memory_order_release);
        table->changes++;
        if (delay.kind == DELAY_RETRY) remove_earlier_retries(peer, delay, tag);
        return tag;
    }
    return 0;
}

/* The table may have been replaced by one in which another handle has the same tag. */
void sdb__expiry_table_remove(const struct expiry_peer *peer, uint64_t tag)
{
    if (tag && peer->table->entries[tag % EXPIRY_TABLE_ENTRIES].handle == peer->handle)
        free_table_entry(peer, tag);
}

void sdb__expiry_table_note_time(const struct expiry_peer *peer, uint64_t from_ms, uint64_t to_ms)
{
    if (!peer || !peer->handle) return;
    for (uint64_t reached_ms = peer->table->reached_ms; reached_ms < to_ms || to_ms < from_ms;)
        if (atomic_compare_exchange_weak(&peer->table->reached_ms, &reached_ms, to_ms)) break;
}

/* ---- reading ------------------------------------------------------------------------------ */

static bool delay_has_ended(const struct expiry_peer *peer, const struct expiry_entry *entry,
                            uint64_t source_ms)
{
    const uint64_t handle = entry->handle;

    if (source_ms >= entry->until_ms) return true;
    return entry->kind < DELAY_HOLD_KINDS && source_ms > entry->limit_ms &&
           source_ms - entry->limit_ms >= SUSPECT_DELAY_MS && handle != peer->handle &&
           !peer->is_alive(peer->context, handle);
}

static void lower_limit(uint64_t *limit_ms, uint64_t time_ms)
{
    if (time_ms < *limit_ms) *limit_ms = time_ms;
}

static void obey_delay(struct expiry_limits *limits, struct expiry_delay delay,
                       const struct expiry_query *query)
{
    if (delay.kind == DELAY_EXTENSION) {
        uint64_t last_ms = delay.until_ms - delay.lag_ms;

        lower_limit(&last_ms, query->deadline_ms);
        if (delay.limit_ms < last_ms && limits->end_ms < last_ms + delay.lag_ms)
            limits->end_ms = last_ms + delay.lag_ms;
        if (query->source_ms > delay.limit_ms + delay.lag_ms)
            delay.limit_ms = query->source_ms - delay.lag_ms;
    }
    if (delay.kind == DELAY_RETRY) lower_limit(&limits->retry_ms, delay.limit_ms);
    lower_limit(delay.kind == DELAY_RENEWAL ? &limits->renewal_ms : &limits->other_ms,
                delay.limit_ms);
}

static void read_table_entry(const struct expiry_peer *peer, uint64_t tag,
                             const struct expiry_query *query, struct expiry_limits *limits)
{
    const size_t index = tag % EXPIRY_TABLE_ENTRIES;
    const struct expiry_entry *entry = &peer->table->entries[index];
    const struct expiry_delay delay = {(enum expiry_delay_kind)entry->kind, entry->limit_ms,
                                       entry->until_ms, entry->lag_ms};

    if (entry->handle == peer->handle
            ? tag == query->own_tags[DELAY_HOLD] || tag == query->own_tags[DELAY_RENEWAL]
            : MUTANT(expiry_ignores_other_processes))
        return;
    if (delay_has_ended(peer, entry, query->source_ms)) free_table_entry(peer, tag);
    else if (peer->table->tags[index] == tag) obey_delay(limits, delay, query);
}

/*
 * A pass can miss both an entry and its replacement, so it is repeated after any change. A repeat
 * reads only the new entries, which keeps it short beside a fast writer.
 */
struct expiry_limits sdb__expiry_table_read(const struct expiry_peer *peer,
                                            const struct expiry_query *query)
{
    struct expiry_limits limits = {UINT64_MAX, UINT64_MAX, UINT64_MAX, query->deadline_ms};
    uint64_t seen[EXPIRY_TABLE_ENTRIES], changes;
    size_t seen_count = 0;

    if (!peer) return limits;
    do {
        changes = peer->table->changes;
        const uint64_t end = peer->table->end;

        for (size_t i = 0; i < end && i < EXPIRY_TABLE_ENTRIES; i++) {
            const uint64_t tag = peer->table->tags[i];

            if (i == seen_count) seen[seen_count++] = ENTRY_FREE;
            if (tag > ENTRY_RESERVED && tag != seen[i]) read_table_entry(peer, tag, query, &limits);
            seen[i] = tag;
        }
    } while (changes != peer->table->changes);
    return limits;
}
