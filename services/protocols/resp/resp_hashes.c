/* SPDX-License-Identifier: Apache-2.0 */
/* resp_hashes.c: the commands on hashes. Fields are returned in byte order. */
#include "services/protocols/resp/resp_store.h"

enum { WITH_FIELDS = 1 << 0, WITH_VALUES = 1 << 1 };
enum { SET_AND_COUNT, SET_AND_CONFIRM, SET_IF_MISSING };
enum { GET_VALUE, GET_VALUES, GET_PRESENCE, GET_SIZE };

/* Reads a field of the hash in args[1]. Sets out_value->data to NULL if there is none. */
static sdb_status find_field(struct resp_call *call, const struct resp_entry *hash,
                             sdb_slice field, sdb_slice *out_value)
{
    sdb_status status = SDB_NOTFOUND;

    if (hash->fields) status = sdb__resp_get_field(call, call->args[1], field, out_value);
    if (status == SDB_OK && !out_value->size) out_value->data = "";
    if (status != SDB_NOTFOUND) return status;
    *out_value = (sdb_slice){NULL, 0};
    return SDB_OK;
}

static sdb_status run_hset(struct resp_call *call)
{
    unsigned variant = call->command->variant;
    sdb_slice key = call->args[1], old;
    struct resp_entry hash;
    uint64_t expiry_ms, old_count;

    if (call->count % 2) return sdb__resp_wrong_arity(call);
    TRY(sdb__resp_lookup(call, key, &hash));
    if (resp_is_wrong(&hash, RESP_HASH)) return sdb__reply_error(call->reply, RESP_WRONG_TYPE);
    TRY(sdb__resp_get_expiry(call, key, hash.type, &expiry_ms));
    old_count = hash.fields;
    for (size_t i = 2; i < call->count; i += 2) {
        TRY(find_field(call, &hash, call->args[i], &old));
        if (old.data && variant == SET_IF_MISSING) return sdb__reply_integer(call->reply, 0);
        hash.fields += !old.data;
        TRY(sdb__resp_put_field(call, key, call->args[i], call->args[i + 1], expiry_ms));
    }
    TRY(sdb__resp_put_hash(call, key, &hash, expiry_ms));
    if (variant == SET_AND_CONFIRM) return sdb__reply_simple(call->reply, "OK");
    return sdb__reply_integer(call->reply, (int64_t)(hash.fields - old_count));
}

static sdb_status run_hget(struct resp_call *call)
{
    unsigned variant = call->command->variant;
    struct resp_reply *reply = call->reply;
    struct resp_entry hash;
    sdb_slice value;

    TRY(sdb__resp_lookup(call, call->args[1], &hash));
    if (resp_is_wrong(&hash, RESP_HASH)) return sdb__reply_error(reply, RESP_WRONG_TYPE);
    if (variant == GET_VALUES) TRY(sdb__reply_begin(reply, RESP_ARRAY, call->count - 2));
    for (size_t i = 2; i < call->count; i++) {
        TRY(find_field(call, &hash, call->args[i], &value));
        if (variant == GET_PRESENCE) return sdb__reply_integer(reply, value.data != NULL);
        if (variant == GET_SIZE) return sdb__reply_integer(reply, (int64_t)value.size);
        TRY(value.data ? sdb__reply_bulk(reply, value) : sdb__reply_null(reply));
    }
    return SDB_OK;
}

static sdb_status run_hdel(struct resp_call *call)
{
    sdb_slice key = call->args[1];
    struct resp_entry hash;
    uint64_t expiry_ms, old_count;

    TRY(sdb__resp_lookup(call, key, &hash));
    if (resp_is_wrong(&hash, RESP_HASH)) return sdb__reply_error(call->reply, RESP_WRONG_TYPE);
    TRY(sdb__resp_get_expiry(call, key, hash.type, &expiry_ms));
    old_count = hash.fields;
    for (size_t i = 2; i < call->count && hash.fields; i++) {
        sdb_status status = sdb__resp_delete_field(call, key, call->args[i]);

        if (status != SDB_OK && status != SDB_NOTFOUND) return status;
        hash.fields -= status == SDB_OK;
    }
    if (hash.fields != old_count) TRY(sdb__resp_put_hash(call, key, &hash, expiry_ms));
    return sdb__reply_integer(call->reply, (int64_t)(old_count - hash.fields));
}

static sdb_status run_hlen(struct resp_call *call)
{
    struct resp_entry hash;

    TRY(sdb__resp_lookup(call, call->args[1], &hash));
    if (resp_is_wrong(&hash, RESP_HASH)) return sdb__reply_error(call->reply, RESP_WRONG_TYPE);
    return sdb__reply_integer(call->reply, (int64_t)hash.fields);
}

static sdb_status reply_field(struct resp_call *call, sdb_slice field, sdb_slice value,
                              void *context)
{
    ++*(uint64_t *)context;
    if (call->command->variant & WITH_FIELDS) TRY(sdb__reply_bulk(call->reply, field));
    return call->command->variant & WITH_VALUES ? sdb__reply_bulk(call->reply, value) : SDB_OK;
}

static sdb_status run_hgetall(struct resp_call *call)
{
    unsigned variant = call->command->variant;
    bool is_map = variant == (WITH_FIELDS | WITH_VALUES);
    uint64_t count = 0;
    struct resp_walk walk = {
        .needs_values = variant & WITH_VALUES, .visit = reply_field, .context = &count};
    struct resp_entry hash;

    TRY(sdb__resp_lookup(call, call->args[1], &hash));
    if (resp_is_wrong(&hash, RESP_HASH)) return sdb__reply_error(call->reply, RESP_WRONG_TYPE);
    TRY(sdb__reply_begin(call->reply, is_map ? RESP_MAP : RESP_ARRAY, hash.fields));
    if (hash.fields) TRY(sdb__resp_walk_fields(call, call->args[1], &walk));
    if (count == hash.fields) return SDB_OK;
    return FAIL(SDB_CORRUPT, "a hash has %llu fields, but its header says %llu",
                (unsigned long long)count, (unsigned long long)hash.fields);
}

static sdb_status run_hincrby(struct resp_call *call)
{
    bool is_float = call->command->variant & RESP_FLOAT;
    sdb_slice key = call->args[1], field = call->args[2], value;
    struct resp_entry hash;
    struct resp_sum sum;
    uint64_t expiry_ms;
    const char *error;

    TRY(sdb__resp_lookup(call, key, &hash));
    TRY(sdb__resp_get_expiry(call, key, hash.type, &expiry_ms));
    TRY(find_field(call, &hash, field, &value));
    error = sdb__resp_add(value.data ? &value : NULL, call->args[3], call->command->variant, &sum);
    if (sum.is_value_wrong)
        error = is_float ? "ERR hash value is not a float" : "ERR hash value is not an integer";
    if (!error && resp_is_wrong(&hash, RESP_HASH)) error = RESP_WRONG_TYPE;
    if (error) return sdb__reply_error(call->reply, "%s", error);
    hash.fields += !value.data;
    value = (sdb_slice){sum.text, sum.size};
    TRY(sdb__resp_put_field(call, key, field, value, expiry_ms));
    TRY(sdb__resp_put_hash(call, key, &hash, expiry_ms));
    if (is_float) return sdb__reply_bulk(call->reply, value);
    return sdb__reply_integer(call->reply, sum.integer);
}

const struct resp_command sdb__resp_hash_commands[] = {
    {"hdel", run_hdel, -3, RESP_WRITE, 1, 1, 1, 0},
    {"hexists", run_hget, 3, RESP_READ, 1, 1, 1, GET_PRESENCE},
    {"hget", run_hget, 3, RESP_READ, 1, 1, 1, GET_VALUE},
    {"hgetall", run_hgetall, 2, RESP_READ, 1, 1, 1, WITH_FIELDS | WITH_VALUES},
    {"hincrby", run_hincrby, 4, RESP_WRITE, 1, 1, 1, 0},
    {"hincrbyfloat", run_hincrby, 4, RESP_WRITE, 1, 1, 1, RESP_FLOAT | RESP_OF_FIELD},
    {"hkeys", run_hgetall, 2, RESP_READ, 1, 1, 1, WITH_FIELDS},
    {"hlen", run_hlen, 2, RESP_READ, 1, 1, 1, 0},
    {"hmget", run_hget, -3, RESP_READ, 1, 1, 1, GET_VALUES},
    {"hmset", run_hset, -4, RESP_WRITE, 1, 1, 1, SET_AND_CONFIRM},
    {"hset", run_hset, -4, RESP_WRITE, 1, 1, 1, SET_AND_COUNT},
    {"hsetnx", run_hset, 4, RESP_WRITE, 1, 1, 1, SET_IF_MISSING},
    {"hstrlen", run_hget, 3, RESP_READ, 1, 1, 1, GET_SIZE},
    {"hvals", run_hgetall, 2, RESP_READ, 1, 1, 1, WITH_VALUES},
    {0}};
