/* SPDX-License-Identifier: Apache-2.0 */
/* resp_hashes.c: the commands on hashes. Fields are returned in byte order. */
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_field_expiry.h"

enum { WITH_FIELDS = 1 << 0, WITH_VALUES = 1 << 1 };
enum { SET_AND_COUNT, SET_AND_CONFIRM, SET_IF_MISSING };
enum { GET_VALUE, GET_VALUES, GET_PRESENCE, GET_SIZE };

static sdb_status insert_field(struct resp_call *call, sdb_slice field, sdb_slice value, void *hash)
{
    return sdb__rank_insert(call, hash, field, value);
}

sdb_status sdb__hash_give_id(struct resp_call *call, struct resp_entry *hash)
{
    struct resp_entry large = {.type = RESP_HASH, .key = hash->key};
    sdb_status status;
    bool existed;

    TRY(sdb__resp_get_expiry(call, hash, &large.expiry_ms));
    TRY(sdb__member_new_id(call, &large));
    call->is_rearranging = true;
    status = sdb__rank_walk(call, hash, (struct resp_span){0, hash->count}, WALK_COPIES,
                            insert_field, &large);
    call->is_rearranging = false;
    TRY(status);
    TRY(sdb__resp_delete(call, hash->key, &existed));
    *hash = large;
    TRY(sdb__expiry_record(call, hash, true));
    return sdb__resp_save(call, hash);
}

/* The fields of a small hash each carry its expiry. */
sdb_status sdb__hash_open_to_write(struct resp_call *call, struct resp_entry *out_hash)
{
    TRY(sdb__resp_open_key(call, call->args[1], RESP_HASH, out_hash));
    TRY(sdb__field_remove_expired(call, out_hash, &(uint64_t){UINT64_MAX}));
    return out_hash->count ? sdb__resp_get_expiry(call, out_hash, &out_hash->expiry_ms) : SDB_OK;
}

/* `old` is the result of sdb__field_get. */
static sdb_status put_field(struct resp_call *call, struct resp_entry *hash, sdb_slice field,
                            sdb_slice old, sdb_slice value)
{
    if (old.data) {
        TRY(resp_check_room(call));
        hash->bytes += value.size - old.size;
        return sdb__member_put(call, hash, RESP_SECTION_MEMBERS, field, value);
    }
    /* A larger one is from an earlier release. It gets its id when it is renamed or expires. */
    if (!hash->id && hash->count == RESP_SMALL_HASH_MAX) {
        TRY(sdb__resp_save(call, hash));
        TRY(sdb__hash_give_id(call, hash));
    }
    return sdb__rank_insert(call, hash, field, value);
}

static sdb_status hset(struct resp_call *call)
{
    const unsigned variant = call->command->variant;
    struct resp_entry hash;
    uint64_t old_count;
    sdb_slice old;

    if (call->count % 2) return sdb__resp_wrong_arity(call);
    TRY(sdb__hash_open_to_write(call, &hash));
    old_count = hash.count;
    for (size_t i = 2; i < call->count; i += 2) {
        TRY(sdb__field_get(call, &hash, call->args[i], &old));
        if (old.data && variant == SET_IF_MISSING) return sdb__reply_integer(call->reply, 0);
        TRY(put_field(call, &hash, call->args[i], old, call->args[i + 1]));
        if (old.data) TRY(sdb__field_set_expiry(call, &hash, call->args[i], 0));
    }
    TRY(sdb__resp_save_event(call, &hash, "hset"));
    if (variant == SET_AND_CONFIRM) return sdb__reply_simple(call->reply, "OK");
    return sdb__reply_integer(call->reply, (int64_t)(hash.count - old_count));
}

static sdb_status hget(struct resp_call *call)
{
    const unsigned variant = call->command->variant;
    struct resp_reply *reply = call->reply;
    struct resp_entry hash;
    sdb_slice value;

    TRY(sdb__resp_open_key(call, call->args[1], RESP_HASH, &hash));
    if (variant == GET_VALUES) TRY(sdb__reply_begin(reply, RESP_ARRAY, call->count - 2));
    for (size_t i = 2; i < call->count; i++) {
        TRY(sdb__field_get(call, &hash, call->args[i], &value));
        if (variant == GET_PRESENCE) return sdb__reply_integer(reply, value.data != NULL);
        if (variant == GET_SIZE) return sdb__reply_integer(reply, (int64_t)value.size);
        TRY(value.data ? sdb__reply_bulk(reply, value) : sdb__reply_null(reply));
    }
    return SDB_OK;
}

static sdb_status hdel(struct resp_call *call)
{
    struct resp_entry hash;
    uint64_t old_count;
    sdb_slice old;

    TRY(sdb__hash_open_to_write(call, &hash));
    old_count = hash.count;
    for (size_t i = 2; i < call->count; i++) {
        TRY(sdb__field_get(call, &hash, call->args[i], &old));
        if (old.data) TRY(sdb__field_remove(call, &hash, call->args[i], old.size));
    }
    if (hash.count != old_count) TRY(sdb__resp_save_event(call, &hash, "hdel"));
    return sdb__reply_integer(call->reply, (int64_t)(old_count - hash.count));
}

static sdb_status reply_field(struct resp_call *call, sdb_slice field, sdb_slice value,
                              void *context)
{
    ++*(uint64_t *)context;
    if (call->command->variant & WITH_FIELDS) TRY(sdb__reply_bulk(call->reply, field));
    return call->command->variant & WITH_VALUES ? sdb__reply_bulk(call->reply, value) : SDB_OK;
}

static sdb_status hgetall(struct resp_call *call)
{
    const unsigned variant = call->command->variant;
    const bool is_map = variant == (WITH_FIELDS | WITH_VALUES);
    uint64_t count = 0, live;
    const struct resp_walk walk = {
        .needs_values = variant & WITH_VALUES, .visit = reply_field, .context = &count};
    struct resp_entry hash;

    TRY(sdb__resp_open_key(call, call->args[1], RESP_HASH, &hash));
    TRY(sdb__field_count_live(call, &hash, &live));
    TRY(sdb__reply_begin(call->reply, is_map ? RESP_MAP : RESP_ARRAY, live));
    TRY(sdb__resp_walk_names(call, &hash, &walk));
    if (count == live) return SDB_OK;
    return FAIL(SDB_CORRUPT, "a hash has %llu fields, but its header says %llu",
                (unsigned long long)count, (unsigned long long)live);
}

static sdb_status hincrby(struct resp_call *call)
{
    const unsigned form = call->command->variant;
    const bool is_float = form & RESP_FLOAT;
    struct resp_entry hash;
    struct resp_sum sum;
    sdb_slice old;
    const char *error = sdb__resp_add(NULL, call->args[3], form, &sum);

    if (error) return REFUSE(call, "%s", error);
    TRY(sdb__hash_open_to_write(call, &hash));
    TRY(sdb__field_get(call, &hash, call->args[2], &old));
    if (old.data) error = sdb__resp_add(&old, call->args[3], form, &sum);
    if (sum.is_value_wrong)
        error = is_float ? "ERR hash value is not a float" : "ERR hash value is not an integer";
    if (error) return REFUSE(call, "%s", error);
    TRY(put_field(call, &hash, call->args[2], old, (sdb_slice){sum.text, sum.size}));
    TRY(sdb__resp_save_event(call, &hash, call->command->name));
    if (is_float) return sdb__reply_bulk(call->reply, (sdb_slice){sum.text, sum.size});
    return sdb__reply_integer(call->reply, sum.integer);
}

RESP_COMMAND(hdel)
RESP_COMMAND(hget)
RESP_COMMAND(hgetall)
RESP_COMMAND(hincrby)
RESP_COMMAND(hset)

const struct resp_command sdb__resp_hash_commands[] = {
    {"hdel", run_hdel, -3, RESP_WRITE, 1, 1, 1, 0},
    {"hexists", run_hget, 3, RESP_READ, 1, 1, 1, GET_PRESENCE},
    {"hget", run_hget, 3, RESP_READ, 1, 1, 1, GET_VALUE},
    {"hgetall", run_hgetall, 2, RESP_READ, 1, 1, 1, WITH_FIELDS | WITH_VALUES},
    {"hincrby", run_hincrby, 4, RESP_WRITE, 1, 1, 1, 0},
    {"hincrbyfloat", run_hincrby, 4, RESP_WRITE, 1, 1, 1, RESP_FLOAT | RESP_OF_FIELD},
    {"hkeys", run_hgetall, 2, RESP_READ, 1, 1, 1, WITH_FIELDS},
    {"hmget", run_hget, -3, RESP_READ, 1, 1, 1, GET_VALUES},
    {"hmset", run_hset, -4, RESP_WRITE, 1, 1, 1, SET_AND_CONFIRM},
    {"hset", run_hset, -4, RESP_WRITE, 1, 1, 1, SET_AND_COUNT},
    {"hsetnx", run_hset, 4, RESP_WRITE, 1, 1, 1, SET_IF_MISSING},
    {"hstrlen", run_hget, 3, RESP_READ, 1, 1, 1, GET_SIZE},
    {"hvals", run_hgetall, 2, RESP_READ, 1, 1, 1, WITH_VALUES},
    {0}};
