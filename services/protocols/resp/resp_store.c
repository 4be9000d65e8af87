/* SPDX-License-Identifier: Apache-2.0 */
/* resp_store.c: Redis keys in keyspaces. */
#include "services/protocols/resp/resp_store.h"

#include <assert.h>

#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "index/kv/read/keyspace_lookup.h"
#include "services/core/sharded.h"
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_field_expiry.h"
#include "services/protocols/resp/resp_rank_cache.h"
#include "services/protocols/resp/resp_stream.h"

enum { RANGE_DELETE_FIELDS = 256 };

static sdb_status open_keyspace(struct resp_call *call, enum resp_part part, bool creates)
{
    static const char prefix[] = RESP_PRIVATE_PREFIX;
    char private_name[sizeof prefix + RESP_SPACE_NAME_MAX];
    const char *name = part == RESP_PRIVATE ? private_name : call->space;
    sdb_server *server = call->service->server;

    if (part == RESP_PRIVATE) {
        memcpy(private_name, prefix, sizeof prefix - 1);
        memcpy(private_name + sizeof prefix - 1, call->space, strlen(call->space) + 1);
    }
    call->keyspaces[part] = NULL;
    if (part == RESP_PRIVATE && !creates && call->txn && (call->txn_flags & SDB_TXN_WRITE))
        TRY(sdb__keyspace_check_local_in(server, call->txn, call->space)); /* see resp_sharding.c */
    else
        TRY(sdb__keyspace_check_local(server, call->space));
    if (creates) return sdb__write_keyspace(server, name, &call->keyspaces[part]);
    if (part == RESP_PRIVATE) return sdb__keyspace_lookup(server->db, name, &call->keyspaces[part]);
    return sdb_keyspace_open(server->db, name, SDB_KEYSPACE_MUST_EXIST, &call->keyspaces[part]);
}

/* Handles are looked up in each transaction, since another interface may drop a keyspace. */
sdb_status sdb__resp_open(struct resp_call *call, enum resp_part part, sdb_keyspace **out_keyspace)
{
    if (!call->is_open[part]) {
        sdb_status status = open_keyspace(call, part, false);

        if (status != SDB_OK && status != SDB_NOTFOUND) return status;
        if (status == SDB_OK && !call->txn)
            TRY(sdb_txn_begin(call->service->server->db, call->txn_flags, &call->txn));
        call->is_open[part] = true;
    }
    *out_keyspace = call->keyspaces[part];
    return SDB_OK;
}

sdb_status sdb__resp_open_to_write(struct resp_call *call, enum resp_part part,
                                   sdb_keyspace **out_keyspace)
{
    TRY(sdb__resp_open(call, part, out_keyspace));
    if (*out_keyspace) return SDB_OK;
    assert(call->txn);
    TRY(open_keyspace(call, part, true));
    *out_keyspace = call->keyspaces[part];
    return SDB_OK;
}

sdb_status sdb__resp_open_shared(struct resp_call *call, bool writes, sdb_keyspace **out_keyspace)
{
    sdb_server *server = call->service->server;
    const sdb_status status = sdb__keyspace_lookup(server->db, RESP_SHARED_KEYSPACE, out_keyspace);

    if (status == SDB_OK)
        return call->txn ? SDB_OK : sdb_txn_begin(server->db, call->txn_flags, &call->txn);
    *out_keyspace = NULL;
    if (status != SDB_NOTFOUND) return status;
    return writes ? sdb__write_keyspace(server, RESP_SHARED_KEYSPACE, out_keyspace) : SDB_OK;
}

sdb_status sdb__resp_private_key(struct resp_call *call, enum resp_tag tag, sdb_slice key,
                                 sdb_slice field, sdb_slice *out_key)
{
    struct buffer *to = &call->service->key;
    size_t prefix = tag == RESP_TAG_FIELD ? RESP_FIELD_PREFIX_SIZE : 1;
    size_t size = prefix + key.size + field.size;

    if (size > SDB_KEY_MAX)
        return FAIL(SDB_LIMIT, "key and field together are longer than the limit of %zu bytes",
                    SDB_KEY_MAX - prefix);
    if (sdb__buffer_reserve(call->service->server->allocator, to, size) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a key");
    to->data[0] = (uint8_t)tag;
    if (tag == RESP_TAG_FIELD) put_u32(to->data + 1, (uint32_t)key.size);
    if (key.size) memcpy(to->data + prefix, key.data, key.size);
    if (field.size) memcpy(to->data + prefix + key.size, field.data, field.size);
    *out_key = (sdb_slice){to->data, size};
    return SDB_OK;
}

sdb_status sdb__resp_keep(struct resp_call *call, struct buffer *scratch, sdb_slice *value)
{
    if (sdb__buffer_reserve(call->service->server->allocator, scratch, value->size + 1) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a value");
    if (value->size) memmove(scratch->data, value->data, value->size);
    scratch->size = value->size;
    value->data = scratch->data;
    return SDB_OK;
}

/* ---- finding keys ------------------------------------------------------------------------- */

/* Reads an entry of the private keyspace. One whose key would be too long is not found. */
static sdb_status get_private(struct resp_call *call, enum resp_tag tag, sdb_slice key,
                              sdb_slice *out_value)
{
    sdb_keyspace *keyspace;

    TRY(sdb__resp_open(call, RESP_PRIVATE, &keyspace));
    if (!keyspace || key.size >= SDB_KEY_MAX) return SDB_NOTFOUND;
    TRY(sdb__resp_private_key(call, tag, key, RESP_EMPTY, &key));
    return sdb_get(call->txn, keyspace, key, out_value);
}

static sdb_status delete_private(struct resp_call *call, enum resp_tag tag, sdb_slice key)
{
    sdb_keyspace *keyspace;

    TRY(sdb__resp_open(call, RESP_PRIVATE, &keyspace));
    if (!keyspace || key.size >= SDB_KEY_MAX) return SDB_NOTFOUND;
    TRY(sdb__resp_private_key(call, tag, key, RESP_EMPTY, &key));
    return sdb_del(call->txn, keyspace, key);
}

sdb_status sdb__resp_find_header(struct resp_call *call, sdb_slice key,
                                 struct resp_entry *out_entry)
{
    sdb_slice header;
    const sdb_status status = get_private(call, RESP_TAG_HEADER, key, &header);

    *out_entry = (struct resp_entry){.key = key, .value = RESP_EMPTY};
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (resp_decode_header(key, header, out_entry)) return SDB_OK;
    return FAIL(SDB_CORRUPT, "the header of a Redis key is damaged");
}

static void keep_in_held(struct resp_held *held, const struct resp_entry *entry)
{
    const sdb_slice key = held->entry.key;

    held->entry = *entry;
    held->entry.key = key;
    held->is_known = true;
}

static sdb_status look_up_key(struct resp_call *call, sdb_slice key, bool reads_long_value,
                              struct resp_entry *entry)
{
    struct large_value large = {0};
    sdb_keyspace *strings;
    sdb_status status = SDB_NOTFOUND;

    assert(!call->held || resp_is_same(key, call->held->entry.key));
    if (call->held && call->held->is_known) {
        *entry = call->held->entry;
        return SDB_OK;
    }
    *entry = (struct resp_entry){.type = RESP_STRING, .key = key};
    TRY(sdb__resp_open(call, RESP_STRINGS, &strings));
    if (strings)
        status = reads_long_value
                     ? sdb_get(call->txn, strings, key, &entry->value)
                     : sdb__get_part(call->txn, strings, key, 0, 0, &entry->value, &large);
    if (status == SDB_OK) {
        entry->count = large.size ? large.size : entry->value.size;
        return SDB_OK;
    }
    if (status != SDB_NOTFOUND) return status;
    TRY(sdb__resp_find_header(call, key, entry));
    if (call->held && entry->id) keep_in_held(call->held, entry);
    return entry->type == RESP_NONE ? sdb__xstream_lookup(call, key, entry) : SDB_OK;
}

sdb_status sdb__resp_lookup(struct resp_call *call, sdb_slice key, struct resp_entry *out_entry)
{
    return look_up_key(call, key, true, out_entry);
}

sdb_status sdb__resp_find(struct resp_call *call, sdb_slice key, struct resp_entry *out_entry)
{
    return look_up_key(call, key, false, out_entry);
}

sdb_status sdb__resp_open_key(struct resp_call *call, sdb_slice key, enum resp_type type,
                              struct resp_entry *out_entry)
{
    TRY(sdb__resp_find(call, key, out_entry));
    if (resp_is_wrong(out_entry, type)) return REFUSE(call, RESP_WRONG_TYPE);
    if (type != RESP_STRING) out_entry->type = type; /* an empty string is not a missing one */
    return SDB_OK;
}

sdb_status sdb__resp_get_expiry(struct resp_call *call, const struct resp_entry *entry,
                                uint64_t *out_expiry_ms)
{
    const bool is_hash = entry->type == RESP_HASH;
    sdb_slice key = entry->key;

    *out_expiry_ms = entry->id ? entry->expiry_ms : RESP_DEFAULT_EXPIRY;
    if (entry->id || entry->type == RESP_NONE) return SDB_OK;
    if (entry->type == RESP_STREAM) return sdb__xstream_get_expiry(call, key, out_expiry_ms);
    if (is_hash) TRY(sdb__resp_private_key(call, RESP_TAG_HEADER, key, RESP_EMPTY, &key));
    return sdb_expiry_get(call->txn, call->keyspaces[is_hash ? RESP_PRIVATE : RESP_STRINGS], key,
                          out_expiry_ms);
}

/* ---- headers ------------------------------------------------------------------------------ */

static sdb_status store_header(struct resp_call *call, const struct resp_entry *entry)
{
    uint8_t header[RESP_EXTENDED_HEADER_SIZE];
    sdb_keyspace *keyspace;
    sdb_slice key;

    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &keyspace));
    TRY(sdb__resp_private_key(call, RESP_TAG_HEADER, entry->key, RESP_EMPTY, &key));
    return sdb_put_expiring(call->txn, keyspace, key,
                            (sdb_slice){header, resp_encode_header(entry, header)},
                            resp_header_expiry(entry));
}

/* A held key that its own commands created has no stored header yet. */
static sdb_status delete_empty_key(struct resp_call *call, const struct resp_entry *entry)
{
    sdb_status status;

    if (call->held) call->held->is_known = call->held->is_changed = false;
    sdb__rank_cache_discard(call);
    if (entry->height) TRY(sdb__member_drop_all(call, entry->id, 0));
    TRY(sdb__expiry_record(call, entry, false));
    status = delete_private(call, RESP_TAG_HEADER, entry->key);
    return status == SDB_NOTFOUND && call->held ? SDB_OK : status;
}

sdb_status sdb__resp_save(struct resp_call *call, struct resp_entry *entry)
{
    sdb__resp_touch(call, entry->key);
    if (!entry->count) return delete_empty_key(call, entry);
    if (entry->expiring_fields || entry->first_field_ms) TRY(sdb__field_update_header(call, entry));
    if (entry->type == RESP_LIST || entry->type == RESP_SORTED_SET)
        call->service->may_unblock = true;
    /* WATCH must tell a new key from an earlier one of its name, which had as many changes. */
    if (entry->height || !entry->changes) sdb__rank_cache_new_version(call, entry);
    else entry->changes++;
    if (!call->held) return store_header(call, entry);
    keep_in_held(call->held, entry);
    call->held->is_changed = true;
    return SDB_OK;
}

sdb_status sdb__resp_hold(struct resp_call *call, sdb_slice key, struct resp_held *out_held)
{
    assert(!call->held);
    TRY(sdb__resp_keep(call, &call->service->held_key, &key));
    *out_held = (struct resp_held){.entry.key = key};
    call->held = out_held;
    return SDB_OK;
}

sdb_status sdb__resp_release(struct resp_call *call, sdb_status status)
{
    const struct resp_held *held = call->held;

    call->held = NULL;
    if (status == SDB_OK) status = sdb__rank_cache_flush(call);
    if (status == SDB_OK && held->is_changed) status = store_header(call, &held->entry);
    sdb__rank_cache_discard(call);
    return status == SDB_NOTFOUND ? FAIL(SDB_CONFLICT, "the keyspace was dropped") : status;
}

sdb_status sdb__resp_save_event(struct resp_call *call, struct resp_entry *entry, const char *event)
{
    static const char classes[RESP_TYPE_COUNT] = {
        [RESP_STRING] = '$', [RESP_HASH] = 'h', [RESP_LIST] = 'l', [RESP_UNSORTED_SET] = 's',
        [RESP_SORTED_SET] = 'z'};

    TRY(sdb__resp_save(call, entry));
    TRY(sdb__resp_notify(call, classes[entry->type], event, entry->key));
    return entry->count ? SDB_OK : sdb__resp_notify(call, 'g', "del", entry->key);
}

sdb_status sdb__resp_replace(struct resp_call *call, struct resp_entry *entry, const char *event)
{
    bool existed;

    if (!entry->count) return sdb__resp_delete_event(call, entry->key, &existed);
    TRY(sdb__resp_delete(call, entry->key, &existed));
    return sdb__resp_save_event(call, entry, event);
}

/* ---- deleting and replacing --------------------------------------------------------------- */

static sdb_status delete_field(struct resp_call *call, sdb_slice field, sdb_slice value, void *hash)
{
    (void)value;
    return sdb__member_delete(call, hash, RESP_SECTION_MEMBERS, field);
}

/* Deletes the key if it has a header, hidden or not. */
static sdb_status delete_with_members(struct resp_call *call, sdb_slice key, bool *out_existed)
{
    struct resp_entry entry;
    const struct resp_walk walk = {.visit = delete_field, .context = &entry};
    sdb_range fields = {0};

    TRY(sdb__resp_find_header(call, key, &entry));
    *out_existed = entry.type != RESP_NONE;
    if (!*out_existed) return SDB_OK;
    TRY(delete_private(call, RESP_TAG_HEADER, key));
    TRY(sdb__expiry_record(call, &entry, false));
    if (entry.id)
        return sdb__member_drop_all(
            call, entry.id, entry.count / (entry.type == RESP_STRING ? RESP_CHUNK_SIZE : 1));
    if (entry.count < RANGE_DELETE_FIELDS) return sdb__resp_walk_names(call, &entry, &walk);
    TRY(sdb__member_key(call, &entry, RESP_SECTION_MEMBERS, RESP_EMPTY, &fields.prefix));
    return sdb_del_range(call->txn, call->keyspaces[RESP_PRIVATE], &fields);
}

sdb_status sdb__resp_put_string(struct resp_call *call, sdb_slice key, sdb_slice value,
                                uint64_t expiry_ms)
{
    sdb_keyspace *strings, *headers;
    bool existed;

    TRY(resp_check_room(call));
    TRY(sdb__resp_open_to_write(call, RESP_STRINGS, &strings));
    TRY(expiry_ms == RESP_DEFAULT_EXPIRY
            ? sdb_put(call->txn, strings, key, value)
            : sdb_put_expiring(call->txn, strings, key, value, expiry_ms));
    sdb__resp_touch(call, key);
    TRY(sdb__resp_open(call, RESP_PRIVATE, &headers));
    if (headers) TRY(delete_with_members(call, key, &existed));
    return sdb__xstream_delete(call, key, &existed);
}

sdb_status sdb__resp_delete(struct resp_call *call, sdb_slice key, bool *out_existed)
{
    sdb_status statuses[2] = {SDB_NOTFOUND, SDB_NOTFOUND};
    sdb_keyspace *strings;

    TRY(sdb__resp_open(call, RESP_STRINGS, &strings));
    TRY(delete_with_members(call, key, out_existed));
    TRY(sdb__xstream_delete(call, key, out_existed));
    if (strings) statuses[0] = sdb_del(call->txn, strings, key);
    if (statuses[0] < 0) return statuses[0];
    statuses[1] = delete_private(call, RESP_TAG_LIMITER, key);
    if (statuses[1] < 0) return statuses[1];
    *out_existed |= statuses[0] == SDB_OK || statuses[1] == SDB_OK;
    if (*out_existed) sdb__resp_touch(call, key);
    return SDB_OK;
}

sdb_status sdb__resp_delete_event(struct resp_call *call, sdb_slice key, bool *out_existed)
{
    TRY(sdb__resp_delete(call, key, out_existed));
    return *out_existed ? sdb__resp_notify(call, 'g', "del", key) : SDB_OK;
}

/* ---- expiring and renaming ---------------------------------------------------------------- */

/* Gives a key with a header another name or expiry. */
static sdb_status relabel(struct resp_call *call, struct resp_entry *entry, sdb_slice key,
                          uint64_t expiry_ms)
{
    if (!entry->id) TRY(sdb__hash_give_id(call, entry));
    TRY(sdb__expiry_record(call, entry, false));
    if (!resp_is_same(key, entry->key)) {
        TRY(delete_private(call, RESP_TAG_HEADER, entry->key));
        sdb__resp_touch(call, entry->key);
    }
    entry->key = key;
    entry->expiry_ms = expiry_ms;
    TRY(sdb__expiry_record(call, entry, true));
    return sdb__resp_save(call, entry);
}

static sdb_status rewrite_field(struct resp_call *call, sdb_slice field, sdb_slice value,
                                void *hash)
{
    return sdb__member_put(call, hash, RESP_SECTION_MEMBERS, field, value);
}

/* The same for a hash that stays without an id. */
static sdb_status relabel_small_hash(struct resp_call *call, struct resp_entry *hash, sdb_slice key,
                                     uint64_t expiry_ms)
{
    struct resp_entry copy = *hash;
    bool existed;

    copy.key = key;
    copy.expiry_ms = expiry_ms;
    TRY(sdb__rank_walk(call, hash, (struct resp_span){0, hash->count}, WALK_COPIES, rewrite_field,
                       &copy));
    if (!resp_is_same(key, hash->key)) TRY(sdb__resp_delete(call, hash->key, &existed));
    return sdb__resp_save(call, &copy);
}

static sdb_status relabel_any(struct resp_call *call, struct resp_entry *entry, sdb_slice key,
                              uint64_t expiry_ms)
{
    if (entry->type == RESP_STREAM) return sdb__xstream_move(call, entry->key, key, expiry_ms);
    if (!entry->id && entry->count <= RESP_SMALL_HASH_MAX)
        return relabel_small_hash(call, entry, key, expiry_ms);
    return relabel(call, entry, key, expiry_ms);
}

sdb_status sdb__resp_set_expiry(struct resp_call *call, struct resp_entry *entry,
                                uint64_t expiry_ms)
{
    sdb_keyspace *strings;
    bool was_hidden;

    if (resp_is_plain_string(entry)) TRY(sdb__string_prefer_chunks(call, entry));
    if (!resp_is_plain_string(entry)) return relabel_any(call, entry, entry->key, expiry_ms);
    TRY(sdb__resp_open_to_write(call, RESP_STRINGS, &strings));
    TRY(sdb_expiry_set(call->txn, strings, entry->key, expiry_ms));
    sdb__resp_touch(call, entry->key);
    /* A hidden key must not appear when the string expires. */
    return delete_with_members(call, entry->key, &was_hidden);
}

sdb_status sdb__resp_move(struct resp_call *call, sdb_slice from, sdb_slice to)
{
    struct resp_entry entry;
    uint64_t expiry_ms;
    bool existed;

    TRY(sdb__resp_lookup(call, from, &entry));
    TRY(sdb__resp_keep(call, &call->service->value, &entry.value));
    TRY(sdb__resp_get_expiry(call, &entry, &expiry_ms));
    if (!resp_is_plain_string(&entry)) return relabel_any(call, &entry, to, expiry_ms);
    TRY(sdb__resp_put_string(call, to, entry.value, expiry_ms));
    return sdb__resp_delete(call, from, &existed);
}
