/* SPDX-License-Identifier: Apache-2.0 */
/* replica_backlog.c: see replica_backlog.h. */
#include "services/replication/replica/replica_backlog.h"

#include "engine/base/clock.h"

struct backlog_entry {
    sdb_position position;
    uint64_t sequence, checksum, added_ns;
    size_t size;
    bool is_last;
    uint8_t data[];
};

void sdb__backlog_init(struct backlog *b, const sdb_allocator *allocator, uint64_t max_bytes)
{
    *b = (struct backlog){.allocator = allocator, .max_bytes = max_bytes};
    (void)pthread_mutex_init(&b->lock, NULL);
}

static void free_entry(struct backlog *b, struct backlog_entry *entry)
{
    b->bytes -= sizeof *entry + entry->size;
    sdb__mem_free(b->allocator, entry);
}

static void restart(struct backlog *b, uint64_t sequence, uint64_t checksum)
{
    while (b->first < b->end) free_entry(b, b->entries[b->first++]);
    b->first = b->end = 0;
    b->sequence = b->base_sequence = sequence;
    b->checksum = b->base_checksum = checksum;
}

void sdb__backlog_done(struct backlog *b)
{
    restart(b, 0, 0);
    sdb__mem_free(b->allocator, b->entries);
    (void)pthread_mutex_destroy(&b->lock);
}

void sdb__backlog_start(struct backlog *b, uint64_t sequence, uint64_t checksum)
{
    (void)pthread_mutex_lock(&b->lock);
    if (b->sequence <= sequence) restart(b, sequence, checksum);
    (void)pthread_mutex_unlock(&b->lock);
}

/* ---- adding ------------------------------------------------------------------------------- */

static void drop_oldest_commit(struct backlog *b)
{
    bool is_last;

    do {
        struct backlog_entry *entry = b->entries[b->first++];

        is_last = entry->is_last;
        b->base_sequence = entry->sequence;
        b->base_checksum = entry->checksum;
        free_entry(b, entry);
    } while (!is_last);
}

static bool append(struct backlog *b, const sdb_applied_entry *applied)
{
    const size_t bytes = sizeof(struct backlog_entry) + applied->entry.size;
    struct backlog_entry *entry;

    while (b->bytes + bytes > b->max_bytes && b->base_sequence < b->sequence) drop_oldest_commit(b);
    if (b->bytes + bytes > b->max_bytes) return false;
    if (b->end == b->capacity && b->first > b->end / 2) {
        b->end -= b->first;
        memmove(b->entries, b->entries + b->first, b->end * sizeof(struct backlog_entry *));
        b->first = 0;
    }
    if (sdb__mem_reserve(b->allocator, &b->entries, &b->capacity, b->end + 1,
                         sizeof(struct backlog_entry *)) != SDB_OK ||
        !(entry = sdb__mem_alloc(b->allocator, bytes)))
        return false;
    *entry = (struct backlog_entry){applied->position, applied->sequence, applied->checksum,
                                    sdb__clock_now_ns(), applied->entry.size, applied->is_last};
    memcpy(entry->data, applied->entry.data, entry->size);
    b->entries[b->end++] = entry;
    b->bytes += bytes;
    return true;
}

void sdb__backlog_add(struct backlog *b, const sdb_applied_entry *applied)
{
    (void)pthread_mutex_lock(&b->lock);
    if (applied->is_first) {
        while (b->end > b->first && !b->entries[b->end - 1]->is_last)
            free_entry(b, b->entries[--b->end]);
        b->is_skipping = applied->sequence != b->sequence + 1 || !applied->entry.size;
    }
    if (!b->is_skipping) b->is_skipping = !append(b, applied);
    if (applied->is_last && b->is_skipping) restart(b, applied->sequence, applied->checksum);
    if (applied->is_last) {
        b->sequence = applied->sequence;
        b->checksum = applied->checksum;
    }
    (void)pthread_mutex_unlock(&b->lock);
}

/* ---- reading ------------------------------------------------------------------------------ */

/* The index of the first entry of a commit after `sequence`, or b->end. */
static size_t find_after(const struct backlog *b, uint64_t sequence)
{
    size_t low = b->first, high = b->end;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (b->entries[middle]->sequence <= sequence)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static enum backlog_match match(const struct backlog *b, uint64_t sequence, uint64_t checksum)
{
    uint64_t own = b->base_checksum;

    if (sequence < b->base_sequence) return BACKLOG_TOO_OLD;
    if (sequence > b->sequence) return BACKLOG_AHEAD;
    if (sequence > b->base_sequence) own = b->entries[find_after(b, sequence) - 1]->checksum;
    return own == checksum ? BACKLOG_CONTINUES : BACKLOG_DIFFERS;
}

enum backlog_match sdb__backlog_match(struct backlog *b, uint64_t sequence, uint64_t checksum)
{
    enum backlog_match result;

    (void)pthread_mutex_lock(&b->lock);
    result = match(b, sequence, checksum);
    (void)pthread_mutex_unlock(&b->lock);
    return result;
}

uint64_t sdb__backlog_sequence(struct backlog *b)
{
    uint64_t sequence;

    (void)pthread_mutex_lock(&b->lock);
    sequence = b->sequence;
    (void)pthread_mutex_unlock(&b->lock);
    return sequence;
}

uint64_t sdb__backlog_time_ns(struct backlog *b, uint64_t sequence)
{
    uint64_t time_ns = 0;

    (void)pthread_mutex_lock(&b->lock);
    if (sequence > b->base_sequence && sequence <= b->sequence)
        time_ns = b->entries[find_after(b, sequence) - 1]->added_ns;
    (void)pthread_mutex_unlock(&b->lock);
    return time_ns;
}

void sdb__backlog_write(struct backlog *b, const struct pull *pull, uint64_t last, size_t max_bytes,
                        struct text_writer *out)
{
    size_t at;

    (void)pthread_mutex_lock(&b->lock);
    at = match(b, pull->sequence, pull->checksum) == BACKLOG_CONTINUES
             ? find_after(b, pull->sequence) : b->end;
    for (size_t i = at; pull->part && i < b->end && !b->entries[i]->is_last; i++)
        if (b->entries[i]->checksum == pull->part) at = i + 1;
    for (; at < b->end && b->entries[at]->sequence <= last && out->buffer.size < max_bytes; at++) {
        const struct backlog_entry *entry = b->entries[at];

        sdb__entry_frame_write(out, &(struct entry_frame){entry->position, entry->checksum,
                                                          {entry->data, entry->size}});
    }
    (void)pthread_mutex_unlock(&b->lock);
}
