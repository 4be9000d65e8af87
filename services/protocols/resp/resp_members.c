/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_members.c: the stored members of a key, by name.
 *
 * Reads of members and of the rank index need no tracking: each change to them also rewrites the
 * key's header, which every command reads first.
 */
#include <assert.h>

#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "index/model/model.h"
#include "services/protocols/resp/resp_field_expiry.h"
#include "services/protocols/resp/resp_stream.h"

/* Beyond so many members, a range deletion is cheaper than deleting each. */
enum { SINGLE_DELETES_MAX = 64 };

static bool is_small_hash(const struct resp_entry *entry)
{
    return entry->type == RESP_HASH && !entry->id;
}

sdb_status sdb__member_key(struct resp_call *call, const struct resp_entry *entry,
                           unsigned section, sdb_slice name, sdb_slice *out_key)
{
    struct buffer *to = &call->service->key;
    const size_t size = RESP_MEMBER_PREFIX_SIZE + name.size;

    *out_key = RESP_EMPTY;
    if (is_small_hash(entry))
        return sdb__resp_private_key(call, RESP_TAG_FIELD, entry->key, name, out_key);
    assert(entry->id);
    if (size > SDB_KEY_MAX)
        return FAIL(SDB_LIMIT, "a field or member is longer than the limit of %u bytes",
                    SDB_KEY_MAX - RESP_MEMBER_PREFIX_SIZE -
                        (entry->type == RESP_SORTED_SET ? RESP_SCORE_SIZE : 0));
    if (sdb__buffer_reserve(call->service->server->allocator, to, size) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a key");
    resp_put_member_prefix(to->data, entry->id, section);
    if (name.size) memcpy(to->data + RESP_MEMBER_PREFIX_SIZE, name.data, name.size);
    *out_key = (sdb_slice){to->data, size};
    return SDB_OK;
}

sdb_status sdb__member_get(struct resp_call *call, const struct resp_entry *entry,
                           unsigned section, sdb_slice name, sdb_slice *out_value)
{
    sdb_keyspace *keyspace;
    sdb_status status;
    unsigned tracking;
    sdb_slice key;

    *out_value = (sdb_slice){NULL, 0};
    if (!entry->count) return SDB_OK;
    TRY(sdb__resp_open(call, RESP_PRIVATE, &keyspace));
    status = sdb__member_key(call, entry, section, name, &key);
    if (status != SDB_OK) return status == SDB_LIMIT ? SDB_OK : status;
    tracking = sdb__model_untracked_begin(call->txn);
    status = sdb_get(call->txn, keyspace, key, out_value);
    sdb__model_untracked_end(call->txn, tracking);
    if (status == SDB_OK && !out_value->size) out_value->data = "";
    if (status != SDB_NOTFOUND) return status;
    *out_value = (sdb_slice){NULL, 0};
    return SDB_OK;
}

/* Ids follow the clock, so that WATCH can tell a key from its namesake before a FLUSHDB. */
sdb_status sdb__member_new_id(struct resp_call *call, struct resp_entry *entry)
{
    const sdb_slice key = {&(char){RESP_TAG_LAST_ID}, 1};
    uint64_t id = sdb__clock_unix_ms() << 16;
    sdb_keyspace *keyspace;
    sdb_status status;
    sdb_slice last;
    uint8_t bytes[8];

    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &keyspace));
    status = sdb_get(call->txn, keyspace, key, &last);
    if (status < 0) return status;
    if (status == SDB_OK && last.size != sizeof bytes)
        return FAIL(SDB_CORRUPT, "the last id of the Redis keys is damaged");
    if (status == SDB_OK && get_u64(last.data) > id) id = get_u64(last.data);
    entry->id = entry->changes = id + 1;
    put_u64(bytes, entry->id);
    return sdb_put(call->txn, keyspace, key, (sdb_slice){bytes, sizeof bytes});
}

sdb_status sdb__member_put(struct resp_call *call, struct resp_entry *entry, unsigned section,
                           sdb_slice name, sdb_slice value)
{
    sdb_keyspace *keyspace;
    sdb_slice key;

    if (!entry->id && !is_small_hash(entry)) TRY(sdb__member_new_id(call, entry));
    TRY(sdb__member_key(call, entry, section, name, &key));
    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &keyspace));
    return sdb_put_expiring(call->txn, keyspace, key, value, entry->id ? 0 : entry->expiry_ms);
}

sdb_status sdb__member_delete(struct resp_call *call, const struct resp_entry *entry,
                              unsigned section, sdb_slice name)
{
    sdb_keyspace *keyspace;
    sdb_slice key;

    TRY(sdb__member_key(call, entry, section, name, &key));
    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &keyspace));
    return sdb__del_known(call->txn, keyspace, key);
}

sdb_status sdb__member_drop_all(struct resp_call *call, uint64_t id, uint64_t count)
{
    uint8_t prefix[RESP_MEMBER_PREFIX_SIZE];
    const sdb_range range = {.prefix = {prefix, sizeof prefix - 1}};
    sdb_status status = SDB_OK;
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;
    sdb_slice key;

    resp_put_member_prefix(prefix, id, 0);
    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &keyspace));
    TRY(sdb_cursor_open(call->txn, keyspace, &range, &cursor));
    for (int i = 0; i < SINGLE_DELETES_MAX && status == SDB_OK; i++) {
        status = sdb_cursor_next(cursor, &key, NULL);
        if (status == SDB_OK) status = sdb__resp_keep(call, &call->service->key, &key);
        if (status == SDB_OK) status = sdb_del(call->txn, keyspace, key);
    }
    sdb_cursor_close(cursor);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    status = sdb__lazy_free_add(call, id, count);
    return status == SDB_END ? sdb_del_range(call->txn, keyspace, &range) : status;
}

/* Visits the entries of `keyspace` whose keys are `start` followed by a name. */
static sdb_status walk_range(struct resp_call *call, sdb_keyspace *keyspace, sdb_slice start,
                             const struct resp_walk *walk)
{
    const sdb_allocator *allocator = call->service->server->allocator;
    size_t prefix_size = start.size + walk->prefix.size;
    sdb_slice key, value = RESP_EMPTY, lower;
    struct buffer bounds = {0};
    sdb_cursor *cursor = NULL;
    sdb_status status;
    bool is_stopped = false;

    if (prefix_size > SDB_KEY_MAX) return SDB_OK;
    status = sdb__buffer_reserve(allocator, &bounds, 1);
    for (int i = 0; i < 4 && status == SDB_OK; i++) {
        sdb_slice part = i == 1 ? walk->prefix : i == 3 ? walk->from : start;

        status = sdb__buffer_append(allocator, &bounds, part.data, part.size);
    }
    if (status == SDB_OK) {
        lower = (sdb_slice){bounds.data + prefix_size, bounds.size - prefix_size};
        status = sdb_cursor_open(call->txn, keyspace,
                                 &(sdb_range){{bounds.data, prefix_size}, &lower, NULL}, &cursor);
    }
    sdb__buffer_done(allocator, &bounds);
    while (status == SDB_OK) {
        status = sdb_cursor_next(cursor, &key, walk->needs_values ? &value : NULL);
        if (status != SDB_OK) break;
        key = (sdb_slice){(const uint8_t *)key.data + start.size, key.size - start.size};
        status = walk->visit(call, key, value, walk->context);
        is_stopped = status == SDB_END;
    }
    sdb_cursor_close(cursor);
    return status == SDB_END && !is_stopped ? SDB_OK : status;
}

struct live_walk {
    const struct resp_entry *hash;
    const struct resp_walk *walk;
};

static sdb_status visit_if_live(struct resp_call *call, sdb_slice field, sdb_slice value,
                                void *context)
{
    const struct live_walk *live = context;
    bool is_live;

    TRY(sdb__field_is_live(call, live->hash, field, &is_live));
    return is_live ? live->walk->visit(call, field, value, live->walk->context) : SDB_OK;
}

sdb_status sdb__resp_walk_names(struct resp_call *call, const struct resp_entry *entry,
                                const struct resp_walk *walk)
{
    const unsigned section =
        entry->type == RESP_SORTED_SET ? RESP_SECTION_SCORES : RESP_SECTION_MEMBERS;
    const struct resp_walk filter = {walk->prefix, walk->from, walk->needs_values, visit_if_live,
                                     &(struct live_walk){entry, walk}};
    sdb_keyspace *keyspace;
    sdb_slice start;

    if (!entry->count) return SDB_OK;
    TRY(sdb__resp_open(call, RESP_PRIVATE, &keyspace));
    TRY(sdb__member_key(call, entry, section, RESP_EMPTY, &start));
    return walk_range(call, keyspace, start, entry->expiring_fields ? &filter : walk);
}

sdb_status sdb__resp_walk_keys(struct resp_call *call, enum resp_type type,
                               const struct resp_walk *walk)
{
    static const char tag = RESP_TAG_HEADER;
    sdb_keyspace *keyspace;

    if (type == RESP_STREAM) return sdb__xstream_walk_keys(call, walk);
    TRY(sdb__resp_open(call, type == RESP_HASH ? RESP_PRIVATE : RESP_STRINGS, &keyspace));
    if (!keyspace) return SDB_OK;
    return walk_range(call, keyspace, (sdb_slice){&tag, type == RESP_HASH}, walk);
}
