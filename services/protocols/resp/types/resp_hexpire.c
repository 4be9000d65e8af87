/* SPDX-License-Identifier: Apache-2.0 */
/* resp_hexpire.c: HEXPIRE, HTTL, HPERSIST and their variants, as in Redis 7.4. */
#include "services/protocols/resp/resp_field_expiry.h"

/* The replies for one field. */
enum { FIELD_MISSING = -2, FIELD_PERSISTENT, FIELD_UNCHANGED, FIELD_CHANGED, FIELD_DELETED };

/* Checks "FIELDS count field..." from args[at] on, and begins the reply. */
static sdb_status begin_field_list(struct resp_call *call, size_t at)
{
    uint64_t count;

    if (!resp_arg_is(call, at, "fields"))
        return REFUSE(call,
                      "ERR Mandatory argument FIELDS is missing or not at the right position");
    TRY(sdb__resp_count_arg(call, at + 1, 1, "ERR Parameter `numFields` should be greater than 0",
                            &count));
    if (count != call->count - at - 2)
        return REFUSE(call, "ERR The `numfields` parameter must match the number of arguments");
    return sdb__reply_begin(call->reply, RESP_ARRAY, count);
}

struct field_change {
    struct resp_entry hash;
    unsigned condition;
    int64_t expiry_ms;
    bool persists, deletes, has_changed;
};

static sdb_status change_field_expiry(struct resp_call *call, struct field_change *change,
                                      sdb_slice field)
{
    struct resp_entry *hash = &change->hash;
    uint64_t old_ms;
    sdb_slice value;

    TRY(sdb__field_get(call, hash, field, &value));
    if (!value.data) return sdb__reply_integer(call->reply, FIELD_MISSING);
    TRY(sdb__field_get_expiry(call, hash, field, &old_ms));
    if (change->persists && !old_ms) return sdb__reply_integer(call->reply, FIELD_PERSISTENT);
    if (!sdb__resp_conditions_hold(change->condition, old_ms, change->expiry_ms))
        return sdb__reply_integer(call->reply, FIELD_UNCHANGED);
    change->has_changed = true;
    if (change->deletes) {
        TRY(sdb__field_remove(call, hash, field, value.size));
        return sdb__reply_integer(call->reply, FIELD_DELETED);
    }
    if (!hash->id) TRY(sdb__hash_give_id(call, hash));
    TRY(sdb__field_set_expiry(call, hash, field, (uint64_t)change->expiry_ms));
    return sdb__reply_integer(call->reply, FIELD_CHANGED);
}

static sdb_status change_field_list(struct resp_call *call, struct field_change *change, size_t at,
                                    const char *event)
{
    TRY(begin_field_list(call, at));
    for (size_t i = at + 2; i < call->count; i++)
        TRY(change_field_expiry(call, change, call->args[i]));
    return change->has_changed ? sdb__resp_save_event(call, &change->hash, event) : SDB_OK;
}

static sdb_status hexpire(struct resp_call *call)
{
    struct field_change change = {.condition = sdb__resp_expiry_condition(call->args[3])};
    int64_t time, now_ms;

    TRY(sdb__hash_open_to_write(call, &change.hash));
    TRY(sdb__resp_integer_arg(call, 2, &time));
    if (time < 0) return REFUSE(call, "ERR invalid expire time, must be >= 0");
    now_ms = sdb__resp_start_ms(call);
    if (!sdb__resp_deadline(call, time, call->command->variant, &change.expiry_ms) ||
        change.expiry_ms > FIELD_EXPIRY_MAX_MS)
        return REFUSE(call, RESP_BAD_EXPIRY, call->command->name);
    change.deletes = !time || change.expiry_ms <= now_ms;
    return change_field_list(call, &change, change.condition ? 4 : 3,
                             change.deletes ? "hdel" : "hexpire");
}

static sdb_status hpersist(struct resp_call *call)
{
    struct field_change change = {.persists = true};

    TRY(sdb__hash_open_to_write(call, &change.hash));
    return change_field_list(call, &change, 2, "hpersist");
}

/* Unlike TTL, it rounds seconds up. */
static sdb_status httl(struct resp_call *call)
{
    const unsigned form = call->command->variant;
    struct resp_entry hash;

    TRY(sdb__resp_open_key(call, call->args[1], RESP_HASH, &hash));
    TRY(begin_field_list(call, 2));
    for (size_t i = 4; i < call->count; i++) {
        uint64_t expiry_ms, time;
        sdb_slice value;

        TRY(sdb__field_get(call, &hash, call->args[i], &value));
        TRY(sdb__field_get_expiry(call, &hash, call->args[i], &expiry_ms));
        time = sdb__resp_report_ms(call, expiry_ms, form);
        if (!(form & RESP_IN_MS)) time = (time + 999) / 1000;
        if (!value.data) TRY(sdb__reply_integer(call->reply, FIELD_MISSING));
        else TRY(sdb__reply_integer(call->reply, expiry_ms ? (int64_t)time : FIELD_PERSISTENT));
    }
    return SDB_OK;
}

RESP_COMMAND(hexpire)
RESP_COMMAND(hpersist)
RESP_COMMAND(httl)

const struct resp_command sdb__resp_field_expiry_commands[] = {
    {"hexpire", run_hexpire, -6, RESP_WRITE, 1, 1, 1, 0},
    {"hexpireat", run_hexpire, -6, RESP_WRITE, 1, 1, 1, RESP_ABSOLUTE},
    {"hexpiretime", run_httl, -5, RESP_READ, 1, 1, 1, RESP_ABSOLUTE},
    {"hpersist", run_hpersist, -5, RESP_WRITE, 1, 1, 1, 0},
    {"hpexpire", run_hexpire, -6, RESP_WRITE, 1, 1, 1, RESP_IN_MS},
    {"hpexpireat", run_hexpire, -6, RESP_WRITE, 1, 1, 1, RESP_ABSOLUTE | RESP_IN_MS},
    {"hpexpiretime", run_httl, -5, RESP_READ, 1, 1, 1, RESP_ABSOLUTE | RESP_IN_MS},
    {"hpttl", run_httl, -5, RESP_READ, 1, 1, 1, RESP_IN_MS},
    {"httl", run_httl, -5, RESP_READ, 1, 1, 1, 0},
    {0}};
