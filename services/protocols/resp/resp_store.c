/* SPDX-License-Identifier: Apache-2.0 */
/* resp_store.c: Redis keys in keyspaces. */
#include "services/protocols/resp/resp_store.h"

#include "engine/base/bytes.h"
#include "services/core/write_batch.h"
#include "services/protocols/resp/resp_stream.h"

enum { HEADER_SIZE = 16, FIELD_PREFIX_SIZE = 5, RANGE_DELETE_FIELDS = 256 };

static const sdb_slice empty = {"", 0};

static sdb_status open_keyspace(struct resp_call *call, enum resp_part part, bool creates)
{
    static const char prefix[] = "sdb/resp1/";
    char private_name[sizeof prefix + RESP_SPACE_NAME_MAX];
    const char *name = part == RESP_PRIVATE ? private_name : call->space;
    sdb_server *server = call->service->server;

    if (part == RESP_PRIVATE) {
        memcpy(private_name, prefix, sizeof prefix - 1);
        memcpy(private_name + sizeof prefix - 1, call->space, strlen(call->space) + 1);
    }
    call->keyspaces[part] = NULL;
    TRY(sdb__keyspace_check_local(server, call->space));
    if (creates) return sdb__write_keyspace(server, name, &call->keyspaces[part]);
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
    TRY(open_keyspace(call, part, true));
    return FAIL(SDB_CONFLICT, "the keyspace was created during the transaction");
}

sdb_status sdb__resp_private_key(struct resp_call *call, enum resp_tag tag, sdb_slice key,
                                 sdb_slice field, sdb_slice *out_key)
{
    struct buffer *to = &call->service->key;
    size_t prefix = tag == RESP_TAG_FIELD ? FIELD_PREFIX_SIZE : 1;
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

/* Reads an entry of the private keyspace. One whose key would be too long is not found. */
static sdb_status get_private(struct resp_call *call, enum resp_tag tag, sdb_slice key,
                              sdb_slice field, sdb_slice *out_value)
{
    sdb_keyspace *keyspace;
    sdb_slice stored;
    sdb_status status;

    TRY(sdb__resp_open(call, RESP_PRIVATE, &keyspace));
    if (!keyspace) return SDB_NOTFOUND;
    status = sdb__resp_private_key(call, tag, key, field, &stored);
    if (status != SDB_OK) return status == SDB_LIMIT ? SDB_NOTFOUND : status;
    return sdb_get(call->txn, keyspace, stored, out_value);
}

static sdb_status delete_private(struct resp_call *call, enum resp_tag tag, sdb_slice key,
                                 sdb_slice field)
{
    sdb_keyspace *keyspace;
    sdb_slice stored;

    TRY(get_private(call, tag, key, field, &stored));
    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &keyspace));
    TRY(sdb__resp_private_key(call, tag, key, field, &stored));
    return sdb_del(call->txn, keyspace, stored);
}

static sdb_status put_private(struct resp_call *call, enum resp_tag tag, sdb_slice key,
                              sdb_slice field, sdb_slice value, uint64_t expiry_ms)
{
    sdb_keyspace *keyspace;
    sdb_slice stored;

    TRY(sdb__resp_private_key(call, tag, key, field, &stored));
    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &keyspace));
    return sdb_put_expiring(call->txn, keyspace, stored, value,
                            expiry_ms == RESP_DEFAULT_EXPIRY ? 0 : expiry_ms);
}

static sdb_status lookup_hash(struct resp_call *call, sdb_slice key, struct resp_entry *out_entry)
{
    sdb_slice header;
    sdb_status status = get_private(call, RESP_TAG_HASH, key, empty, &header);

    *out_entry = (struct resp_entry){.type = RESP_NONE, .value = empty};
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (header.size != HEADER_SIZE) return FAIL(SDB_CORRUPT, "the header of a hash is damaged");
    out_entry->type = RESP_HASH;
    out_entry->fields = get_u64(header.data);
    out_entry->changes = get_u64((const uint8_t *)header.data + 8);
    return SDB_OK;
}

sdb_status sdb__resp_lookup(struct resp_call *call, sdb_slice key, struct resp_entry *out_entry)
{
    sdb_keyspace *strings;
    sdb_status status = SDB_NOTFOUND;

    *out_entry = (struct resp_entry){.type = RESP_STRING};
    TRY(sdb__resp_open(call, RESP_STRINGS, &strings));
    if (strings) status = sdb_get(call->txn, strings, key, &out_entry->value);
    if (status != SDB_NOTFOUND) return status;
    TRY(lookup_hash(call, key, out_entry));
    return out_entry->type == RESP_NONE ? sdb__xstream_lookup(call, key, out_entry) : SDB_OK;
}

sdb_status sdb__resp_get_expiry(struct resp_call *call, sdb_slice key, enum resp_type type,
                                uint64_t *out_expiry_ms)
{
    *out_expiry_ms = RESP_DEFAULT_EXPIRY;
    if (type == RESP_NONE) return SDB_OK;
    if (type == RESP_STREAM) return sdb__xstream_get_expiry(call, key, out_expiry_ms);
    if (type == RESP_HASH) TRY(sdb__resp_private_key(call, RESP_TAG_HASH, key, empty, &key));
    return sdb_expiry_get(call->txn,
                          call->keyspaces[type == RESP_HASH ? RESP_PRIVATE : RESP_STRINGS], key,
                          out_expiry_ms);
}

/* Visits the entries of `keyspace` whose keys are `start` followed by a name. */
static sdb_status walk_range(struct resp_call *call, sdb_keyspace *keyspace, sdb_slice start,
                             const struct resp_walk *walk)
{
    const sdb_allocator *allocator = call->service->server->allocator;
    size_t prefix_size = start.size + walk->prefix.size;
    sdb_slice key, value = empty, lower;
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

sdb_status sdb__resp_walk_fields(struct resp_call *call, sdb_slice key,
                                 const struct resp_walk *walk)
{
    sdb_keyspace *keyspace;
    sdb_slice start;

    TRY(sdb__resp_open(call, RESP_PRIVATE, &keyspace));
    if (!keyspace) return SDB_OK;
    TRY(sdb__resp_private_key(call, RESP_TAG_FIELD, key, empty, &start));
    return walk_range(call, keyspace, start, walk);
}

sdb_status sdb__resp_walk_keys(struct resp_call *call, enum resp_type type,
                               const struct resp_walk *walk)
{
    static const char tag = RESP_TAG_HASH;
    sdb_keyspace *keyspace;

    if (type == RESP_STREAM) return sdb__xstream_walk_keys(call, walk);
    TRY(sdb__resp_open(call, type == RESP_HASH ? RESP_PRIVATE : RESP_STRINGS, &keyspace));
    if (!keyspace) return SDB_OK;
    return walk_range(call, keyspace, (sdb_slice){&tag, type == RESP_HASH}, walk);
}

sdb_status sdb__resp_get_field(struct resp_call *call, sdb_slice key, sdb_slice field,
                               sdb_slice *out_value)
{
    return get_private(call, RESP_TAG_FIELD, key, field, out_value);
}

sdb_status sdb__resp_put_field(struct resp_call *call, sdb_slice key, sdb_slice field,
                               sdb_slice value, uint64_t expiry_ms)
{
    return put_private(call, RESP_TAG_FIELD, key, field, value, expiry_ms);
}

sdb_status sdb__resp_delete_field(struct resp_call *call, sdb_slice key, sdb_slice field)
{
    return delete_private(call, RESP_TAG_FIELD, key, field);
}

sdb_status sdb__resp_put_hash(struct resp_call *call, sdb_slice key, const struct resp_entry *hash,
                              uint64_t expiry_ms)
{
    uint8_t header[HEADER_SIZE];

    sdb__resp_touch(call, key);
    if (!hash->fields) return delete_private(call, RESP_TAG_HASH, key, empty);
    put_u64(header, hash->fields);
    put_u64(header + 8, hash->changes + 1);
    return put_private(call, RESP_TAG_HASH, key, empty, (sdb_slice){header, sizeof header},
                       expiry_ms);
}

static sdb_status delete_visited(struct resp_call *call, sdb_slice field, sdb_slice value,
                                 void *context)
{
    sdb_slice stored;

    (void)value;
    TRY(sdb__resp_private_key(call, RESP_TAG_FIELD, *(sdb_slice *)context, field, &stored));
    return sdb_del(call->txn, call->keyspaces[RESP_PRIVATE], stored);
}

/* Deletes the hash under `key`, hidden or not. */
static sdb_status delete_hash(struct resp_call *call, sdb_slice key, bool *out_existed)
{
    struct resp_walk walk = {.visit = delete_visited, .context = &key};
    struct resp_entry hash;
    sdb_range fields = {0};

    TRY(lookup_hash(call, key, &hash));
    *out_existed = hash.type == RESP_HASH;
    if (!*out_existed) return SDB_OK;
    TRY(delete_private(call, RESP_TAG_HASH, key, empty));
    if (hash.fields < RANGE_DELETE_FIELDS) return sdb__resp_walk_fields(call, key, &walk);
    TRY(sdb__resp_private_key(call, RESP_TAG_FIELD, key, empty, &fields.prefix));
    return sdb_del_range(call->txn, call->keyspaces[RESP_PRIVATE], &fields);
}

sdb_status sdb__resp_put_string(struct resp_call *call, sdb_slice key, sdb_slice value,
                                uint64_t expiry_ms)
{
    sdb_keyspace *strings;
    bool existed;

    TRY(sdb__resp_open_to_write(call, RESP_STRINGS, &strings));
    TRY(expiry_ms == RESP_DEFAULT_EXPIRY
            ? sdb_put(call->txn, strings, key, value)
            : sdb_put_expiring(call->txn, strings, key, value, expiry_ms));
    sdb__resp_touch(call, key);
    TRY(delete_hash(call, key, &existed));
    return sdb__xstream_delete(call, key, &existed);
}

sdb_status sdb__resp_delete(struct resp_call *call, sdb_slice key, bool *out_existed)
{
    sdb_status statuses[2] = {SDB_NOTFOUND, SDB_NOTFOUND};
    sdb_keyspace *strings;

    TRY(sdb__resp_open(call, RESP_STRINGS, &strings));
    TRY(delete_hash(call, key, out_existed));
    TRY(sdb__xstream_delete(call, key, out_existed));
    if (strings) statuses[0] = sdb_del(call->txn, strings, key);
    if (statuses[0] < 0) return statuses[0];
    statuses[1] = delete_private(call, RESP_TAG_LIMITER, key, empty);
    if (statuses[1] < 0) return statuses[1];
    *out_existed |= statuses[0] == SDB_OK || statuses[1] == SDB_OK;
    if (*out_existed) sdb__resp_touch(call, key);
    return SDB_OK;
}

/* Copies a borrowed value, which a change would invalidate. */
static sdb_status keep_value(struct resp_call *call, sdb_slice *value)
{
    struct buffer *copy = &call->service->value;

    copy->size = 0;
    if (sdb__buffer_append(call->service->server->allocator, copy, value->data, value->size) !=
        SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a value");
    value->data = copy->data;
    return SDB_OK;
}

struct hash_copy {
    sdb_slice key;
    uint64_t expiry_ms;
};

static sdb_status copy_visited(struct resp_call *call, sdb_slice field, sdb_slice value,
                               void *context)
{
    const struct hash_copy *copy = context;

    TRY(keep_value(call, &value));
    return sdb__resp_put_field(call, copy->key, field, value, copy->expiry_ms);
}

/* Stores the hash `from` under `to`, which may be the same key. */
static sdb_status copy_hash(struct resp_call *call, sdb_slice from, sdb_slice to,
                            uint64_t expiry_ms)
{
    struct hash_copy copy = {to, expiry_ms};
    struct resp_walk walk = {.needs_values = true, .visit = copy_visited, .context = &copy};
    struct resp_entry hash;

    TRY(lookup_hash(call, from, &hash));
    TRY(sdb__resp_walk_fields(call, from, &walk));
    return sdb__resp_put_hash(call, to, &hash, expiry_ms);
}

sdb_status sdb__resp_set_expiry(struct resp_call *call, sdb_slice key, enum resp_type type,
                                uint64_t expiry_ms)
{
    sdb_keyspace *strings;
    bool was_hash;

    if (type == RESP_STREAM) return sdb__xstream_move(call, key, key, expiry_ms);
    if (type == RESP_HASH) return copy_hash(call, key, key, expiry_ms);
    TRY(sdb__resp_open_to_write(call, RESP_STRINGS, &strings));
    TRY(sdb_expiry_set(call->txn, strings, key, expiry_ms));
    sdb__resp_touch(call, key);
    /* A hidden hash must not appear when the string expires. */
    return delete_hash(call, key, &was_hash);
}

sdb_status sdb__resp_move(struct resp_call *call, sdb_slice from, sdb_slice to)
{
    struct resp_entry entry;
    uint64_t expiry_ms;
    bool existed;

    TRY(sdb__resp_lookup(call, from, &entry));
    TRY(keep_value(call, &entry.value));
    TRY(sdb__resp_get_expiry(call, from, entry.type, &expiry_ms));
    if (entry.type == RESP_STREAM) return sdb__xstream_move(call, from, to, expiry_ms);
    TRY(entry.type == RESP_HASH ? copy_hash(call, from, to, expiry_ms)
                                : sdb__resp_put_string(call, to, entry.value, expiry_ms));
    return sdb__resp_delete(call, from, &existed);
}
