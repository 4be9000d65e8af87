/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_stream_state.c: stores Redis consumer groups, their consumers and their pending entries.
 *
 * Unlike the groups of sdb/topic.h, these hand out single entries and track each until it is
 * acknowledged. A consumer's record counts its pending entries.
 */
#include "services/protocols/resp/resp_stream.h"

enum { ID_BYTES = 16, SHORT_GROUP_SIZE = offsetof(struct stream_group_record, next_read) };

sdb_slice sdb__xgroup_key(struct topic_key *key, const struct stream_group *group,
                          enum topic_section section)
{
    (void)sdb__topic_log_key(key, &group->log, section);
    if (section != TOPIC_REDIS_GROUPS)
        key->size += sdb__varint_put(key->bytes + key->size, group->name.size);
    return sdb__topic_key_add(key, group->name);
}

static sdb_status check_name_size(sdb_slice name)
{
    if (name.size <= TOPIC_PART_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "a group or consumer name may have at most %d bytes", TOPIC_PART_MAX);
}

static sdb_status read_group_record(const struct topic_store *store, sdb_slice key,
                                    struct stream_group_record *out)
{
    sdb_slice value;

    *out = (struct stream_group_record){0};
    if (!store->keyspace) return SDB_NOTFOUND;
    TRY(sdb_get(store->txn, store->keyspace, key, &value));
    TRY(sdb__topic_decode(&value, out, SHORT_GROUP_SIZE));
    return value.size ? sdb__topic_decode(&value, &out->next_read, sizeof out->next_read) : SDB_OK;
}

sdb_status sdb__xgroup_open(struct resp_call *call, sdb_slice key, sdb_slice name,
                            struct stream_group *out_group)
{
    struct topic_key stored;
    sdb_status status;

    out_group->call = call;
    out_group->key = key;
    out_group->name = name;
    out_group->consumer_key.size = 0;
    out_group->is_consumer_changed = out_group->has_new_consumer = false;
    TRY(check_name_size(name));
    TRY(sdb__xstream_open(call, key, &out_group->log));
    status = read_group_record(
        &call->topics, sdb__xgroup_key(&stored, out_group, TOPIC_REDIS_GROUPS), &out_group->record);
    out_group->stored_record = out_group->record;
    out_group->exists = status == SDB_OK;
    return topic_errors_only(status);
}

/* A consumer whose seen_ms was cleared is deleted. */
static sdb_status save_consumer(struct stream_group *group)
{
    struct topic_store *store = group->log.store;
    const sdb_slice key = {group->consumer_key.bytes, group->consumer_key.size};

    if (!group->is_consumer_changed) return SDB_OK;
    group->is_consumer_changed = false;
    return group->consumer.seen_ms
               ? sdb__topic_put(store, key, &group->consumer, sizeof group->consumer)
               : topic_errors_only(sdb_del(store->txn, store->keyspace, key));
}

sdb_status sdb__xgroup_save(struct stream_group *group)
{
    struct topic_key key;

    TRY(save_consumer(group));
    if (group->has_new_consumer)
        TRY(sdb__resp_notify(group->call, 't', "xgroup-createconsumer", group->key));
    if (group->exists && !memcmp(&group->record, &group->stored_record, sizeof group->record))
        return SDB_OK;
    return sdb__topic_put(group->log.store, sdb__xgroup_key(&key, group, TOPIC_REDIS_GROUPS),
                          &group->record,
                          group->record.next_read ? sizeof group->record : SHORT_GROUP_SIZE);
}

sdb_status sdb__xgroup_destroy(struct stream_group *group)
{
    const struct topic_store *store = group->log.store;
    struct topic_key key;
    sdb_range range = {.prefix = sdb__xgroup_key(&key, group, TOPIC_REDIS_CONSUMERS)};

    TRY(sdb_del_range(store->txn, store->keyspace, &range));
    range.prefix = sdb__xgroup_key(&key, group, TOPIC_REDIS_PENDING);
    TRY(sdb_del_range(store->txn, store->keyspace, &range));
    return sdb_del(store->txn, store->keyspace, sdb__xgroup_key(&key, group, TOPIC_REDIS_GROUPS));
}

sdb_status sdb__xgroup_find_new(struct stream_group *group)
{
    struct entry_id id = group->record.last_id;
    struct topic_entry entry;

    if (entry_id_increment(&id)) TRY(sdb__topic_find_id(&group->log, id, &group->record.offset));
    else group->record.offset = group->log.head.next_offset;
    return sdb__topic_peek(&group->log, group->record.offset, false, &entry);
}

/* ---- consumers ---------------------------------------------------------------------------- */

sdb_status sdb__xgroup_use_consumer(struct stream_group *group, sdb_slice name)
{
    struct topic_key key, *cached = &group->consumer_key;
    sdb_slice wanted;

    TRY(check_name_size(name));
    (void)sdb__xgroup_key(&key, group, TOPIC_REDIS_CONSUMERS);
    wanted = sdb__topic_key_add(&key, name);
    if (key.size == cached->size && !memcmp(key.bytes, cached->bytes, key.size)) return SDB_OK;
    TRY(save_consumer(group));
    cached->size = 0;
    return topic_errors_only(sdb__topic_get(group->log.store, sdb__topic_key_add(cached, wanted),
                                            &group->consumer, sizeof group->consumer));
}

sdb_status sdb__xgroup_see_consumer(struct stream_group *group, sdb_slice name)
{
    TRY(sdb__xgroup_use_consumer(group, name));
    group->is_consumer_changed = true;
    group->has_new_consumer |= !group->consumer.seen_ms;
    group->consumer.seen_ms = group->log.store->now_ms;
    return SDB_OK;
}

/* ---- pending entries ---------------------------------------------------------------------- */

static sdb_slice pending_key(struct topic_key *key, const struct stream_group *group,
                             struct entry_id id)
{
    (void)sdb__xgroup_key(key, group, TOPIC_REDIS_PENDING);
    (void)sdb__topic_key_add_number(key, id.ms);
    return sdb__topic_key_add_number(key, id.sequence);
}

sdb_status sdb__xgroup_get_pending(struct stream_group *group, struct entry_id id,
                                   struct pending_entry *out_pending)
{
    const struct topic_store *store = group->log.store;
    struct topic_key key;
    sdb_slice value;
    sdb_status status;

    *out_pending = (struct pending_entry){.id = id};
    if (entry_id_less(group->record.max_pending_id, id)) return SDB_OK;
    status = sdb_get(store->txn, store->keyspace, pending_key(&key, group, id), &value);
    if (status != SDB_OK) return topic_errors_only(status);
    TRY(sdb__topic_decode(&value, &out_pending->record, sizeof out_pending->record));
    out_pending->consumer = value;
    return SDB_OK;
}

static sdb_status take_from_consumer(struct stream_group *group, sdb_slice consumer)
{
    TRY(sdb__xgroup_use_consumer(group, consumer));
    group->consumer.pending--;
    group->is_consumer_changed = true;
    return SDB_OK;
}

sdb_status sdb__xgroup_assign(struct stream_group *group, const struct pending_entry *pending,
                              sdb_slice consumer)
{
    const struct topic_store *store = group->log.store;
    struct topic_key key, value;

    if (pending->consumer.data) TRY(take_from_consumer(group, pending->consumer));
    TRY(sdb__xgroup_see_consumer(group, consumer));
    group->consumer.pending++;
    if (entry_id_less(group->record.max_pending_id, pending->id))
        group->record.max_pending_id = pending->id;
    value.size = sdb__topic_encode(value.bytes, &pending->record, sizeof pending->record);
    return sdb_put(store->txn, store->keyspace, pending_key(&key, group, pending->id),
                   sdb__topic_key_add(&value, consumer));
}

sdb_status sdb__xgroup_acknowledge(struct stream_group *group, const struct pending_entry *pending)
{
    struct topic_key key;

    TRY(take_from_consumer(group, pending->consumer));
    return sdb__topic_delete_known(group->log.store, pending_key(&key, group, pending->id));
}

static sdb_status next_pending(sdb_cursor *cursor, bool is_reverse, size_t key_size,
                               struct pending_entry *out_pending)
{
    const uint8_t *id;
    sdb_slice key;

    TRY((is_reverse ? sdb_cursor_prev : sdb_cursor_next)(cursor, &key, &out_pending->consumer));
    if (key.size != key_size) return topic_fail_damaged();
    id = (const uint8_t *)key.data + key.size - ID_BYTES;
    out_pending->id.ms = __builtin_bswap64(get_u64(id));
    out_pending->id.sequence = __builtin_bswap64(get_u64(id + ID_BYTES / 2));
    return sdb__topic_decode(&out_pending->consumer, &out_pending->record,
                             sizeof out_pending->record);
}

sdb_status sdb__xgroup_walk_pending(struct stream_group *group, struct entry_range range,
                                    const sdb_slice *consumer, pending_entry_fn *fn, void *context)
{
    struct topic_key keys[2];
    const sdb_slice lower = pending_key(&keys[0], group, range.first);
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;
    sdb_slice upper;

    if (entry_id_less(range.last, range.first)) return SDB_OK;
    if (consumer) {
        TRY(sdb__xgroup_use_consumer(group, *consumer));
        if (range.limit > group->consumer.pending) range.limit = group->consumer.pending;
    }
    (void)pending_key(&keys[1], group, range.last);
    upper = sdb__topic_key_add(&keys[1], (sdb_slice){"", 1});
    TRY(sdb_cursor_open(group->log.store->txn, group->log.store->keyspace,
                        &(sdb_range){.lower = &lower, .upper = &upper}, &cursor));
    while (status == SDB_OK && range.limit) {
        struct pending_entry pending;

        status = next_pending(cursor, range.is_reverse, lower.size, &pending);
        if (status != SDB_OK) break;
        if (consumer && compare_bytes(consumer->data, consumer->size, pending.consumer.data,
                                      pending.consumer.size))
            continue;
        range.limit--;
        status = fn(context, &pending);
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}
