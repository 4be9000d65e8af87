/* SPDX-License-Identifier: Apache-2.0 */
/*
 * topic_log.c: the log of one partition: its head, and its messages keyed by offset.
 *
 * Ids ascend with offsets, so a search over offsets finds an id or a time without a second index.
 * Reads of messages are untracked: every change to them also rewrites the head, which was read.
 */
#include "index/model/model.h"
#include "index/model/commit_signal.h"
#include "services/messaging/topic/store/topic_store.h"

sdb_status sdb__topic_select(struct topic_log *log, uint64_t partition)
{
    struct topic_key key;
    sdb_status status;

    if (partition >= log->topic.partitions)
        return FAIL(SDB_INVALID, "partition must be between 0 and %u, got %llu",
                    (unsigned)log->topic.partitions - 1, (unsigned long long)partition);
    log->partition = (unsigned)partition;
    status = sdb__topic_get(log->store, sdb__topic_log_key(&key, log, TOPIC_HEADS), &log->head,
                            sizeof log->head);
    return status == SDB_NOTFOUND ? topic_fail_damaged() : status;
}

sdb_status sdb__topic_save_head(const struct topic_log *log)
{
    struct topic_key key;

    TRY(sdb__signal_on_commit(log->store->txn, TOPIC_KEYSPACE));
    return sdb__topic_put(log->store, sdb__topic_log_key(&key, log, TOPIC_HEADS), &log->head,
                          sizeof log->head);
}

static sdb_slice entry_key(struct topic_key *key, const struct topic_log *log, uint64_t offset)
{
    (void)sdb__topic_log_key(key, log, TOPIC_MESSAGES);
    return sdb__topic_key_add_number(key, offset);
}

sdb_status sdb__topic_next_id(const struct topic_log *log, struct entry_id *out_id)
{
    *out_id = log->head.last_id;
    if (out_id->ms < log->store->now_ms) *out_id = (struct entry_id){log->store->now_ms, 0};
    else if (!entry_id_increment(out_id)) return FAIL(SDB_LIMIT, "the partition has no id left");
    return SDB_OK;
}

sdb_status sdb__topic_append(struct topic_log *log, struct entry_id id, const sdb_slice *texts,
                             size_t field_count, struct buffer *scratch)
{
    const struct topic_store *store = log->store;
    const uint64_t max_size = log->topic.max_message_bytes;
    uint8_t varint[VARINT_MAX], *to;
    struct topic_key key;
    size_t size = 0;

    for (size_t i = 0; i < 2 * field_count; i++) {
        size += sdb__varint_put(varint, texts[i].size) + texts[i].size;
        if (texts[i].size > max_size || size > max_size)
            return FAIL(SDB_LIMIT, "the message is larger than max_message_bytes (%llu)",
                        (unsigned long long)max_size);
    }
    if (sdb__buffer_reserve(store->allocator, scratch, size + 2 * sizeof varint) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a message");
    to = scratch->data + sdb__topic_encode(scratch->data, &id, sizeof id);
    for (size_t i = 0; i < 2 * field_count; i++) {
        to += sdb__varint_put(to, texts[i].size);
        if (texts[i].size) memcpy(to, texts[i].data, texts[i].size);
        to += texts[i].size;
    }
    TRY(sdb_put(store->txn, store->keyspace, entry_key(&key, log, log->head.next_offset),
                (sdb_slice){scratch->data, (size_t)(to - scratch->data)}));
    log->head.next_offset++;
    log->head.messages++;
    log->head.bytes += size;
    log->head.last_id = id;
    return SDB_OK;
}

sdb_status sdb__topic_decode_entry(uint64_t offset, sdb_slice value, struct topic_entry *out_entry)
{
    sdb_slice name, text;

    *out_entry = (struct topic_entry){.offset = offset};
    TRY(sdb__topic_decode(&value, &out_entry->id, sizeof out_entry->id));
    for (out_entry->fields = value; value.size; out_entry->field_count++)
        if (!topic_next_text(&value, &name) || !topic_next_text(&value, &text))
            return topic_fail_damaged();
    return SDB_OK;
}

sdb_slice sdb__topic_field(const struct topic_entry *entry, const char *name)
{
    sdb_slice rest = entry->fields, found, value;

    while (topic_next_text(&rest, &found) && topic_next_text(&rest, &value))
        if (topic_text_is(found, name)) return value;
    return (sdb_slice){NULL, 0};
}

sdb_status sdb__topic_get_entry(const struct topic_log *log, uint64_t offset,
                                struct topic_entry *out_entry)
{
    const unsigned tracking = sdb__model_untracked_begin(log->store->txn);
    struct topic_key key;
    sdb_slice value;
    const sdb_status status =
        sdb_get(log->store->txn, log->store->keyspace, entry_key(&key, log, offset), &value);

    sdb__model_untracked_end(log->store->txn, tracking);
    TRY(status);
    return sdb__topic_decode_entry(offset, value, out_entry);
}

sdb_status sdb__topic_walk(const struct topic_log *log, uint64_t offset, bool is_reverse,
                           topic_entry_fn *fn, void *context)
{
    const struct partition_head *head = &log->head;
    const uint64_t from = is_reverse || offset < head->first_offset ? head->first_offset : offset;
    const uint64_t to = is_reverse && offset < head->next_offset ? offset : head->next_offset;
    struct topic_key keys[2];
    const sdb_slice lower = entry_key(&keys[0], log, from), upper = entry_key(&keys[1], log, to);
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;

    if (from >= to) return SDB_OK;
    TRY(sdb_cursor_open(log->store->txn, log->store->keyspace,
                        &(sdb_range){.lower = &lower, .upper = &upper}, &cursor));
    while (status == SDB_OK) {
        const unsigned tracking = sdb__model_untracked_begin(log->store->txn);
        struct topic_entry entry;
        sdb_slice key, value;

        status = (is_reverse ? sdb_cursor_prev : sdb_cursor_next)(cursor, &key, &value);
        sdb__model_untracked_end(log->store->txn, tracking);
        if (status == SDB_OK && key.size != lower.size) status = topic_fail_damaged();
        if (status != SDB_OK) break;
        offset = __builtin_bswap64(get_u64((const uint8_t *)key.data + key.size - sizeof offset));
        status = sdb__topic_decode_entry(offset, value, &entry);
        if (status == SDB_OK) status = fn(context, &entry);
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status keep_offset(void *offset, const struct topic_entry *entry)
{
    *(uint64_t *)offset = entry->offset;
    return SDB_END;
}

sdb_status sdb__topic_peek(const struct topic_log *log, uint64_t offset, bool is_reverse,
                           struct topic_entry *out_entry)
{
    if (offset < log->head.first_offset) offset = log->head.first_offset;
    if (!is_reverse && offset < log->head.next_offset) {
        const sdb_status status = sdb__topic_get_entry(log, offset, out_entry);

        if (status != SDB_NOTFOUND) return status;
    }
    *out_entry = (struct topic_entry){.offset = UINT64_MAX};
    TRY(sdb__topic_walk(log, offset, is_reverse, keep_offset, &out_entry->offset));
    if (out_entry->offset == UINT64_MAX) return SDB_END;
    return sdb__topic_get_entry(log, out_entry->offset, out_entry);
}

sdb_status sdb__topic_walk_writing(const struct topic_log *log, uint64_t offset, topic_entry_fn *fn,
                                   void *context)
{
    for (;;) {
        struct topic_entry entry;
        sdb_status status = sdb__topic_peek(log, offset, false, &entry);

        if (status == SDB_OK) status = fn(context, &entry);
        if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
        offset = entry.offset + 1;
    }
}

/* Most readers are at *offset or near the end, so it gallops back from the end, then bisects. */
sdb_status sdb__topic_find_id(const struct topic_log *log, struct entry_id id, uint64_t *offset)
{
    uint64_t low = *offset, high = log->head.next_offset, probe = low, step = 1;

    if (entry_id_less(log->head.last_id, id)) low = high;
    while (low < high) {
        struct topic_entry entry;
        const sdb_status status = sdb__topic_peek(log, probe, false, &entry);

        if (status < SDB_OK) return status;
        if (status == SDB_OK && entry_id_less(entry.id, id)) low = entry.offset + 1;
        else high = probe;
        if (step < (high - low) / 8) {
            probe = high - step;
            step *= 8;
        } else {
            probe = low + (high - low) / 2;
        }
    }
    *offset = low;
    return SDB_OK;
}
