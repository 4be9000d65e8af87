/* SPDX-License-Identifier: Apache-2.0 */
/* resp_strings.c: the commands on strings. */
#include "services/protocols/resp/resp_store.h"

enum {
    IF_MISSING = 1 << 0,
    IF_EXISTS = 1 << 1,
    RETURN_OLD = 1 << 2,
    KEEP_EXPIRY = 1 << 3,
    RETURN_FLAG = 1 << 4 /* replies 1 or 0 instead of OK or null */
};

struct set_options {
    unsigned flags;
    uint64_t expiry_ms;
};

static sdb_status reply_value(struct resp_call *call, const struct resp_entry *entry)
{
    sdb_slice value = entry->value;

    if (resp_is_wrong(entry, RESP_STRING)) return sdb__reply_error(call->reply, RESP_WRONG_TYPE);
    if (entry->type == RESP_NONE) return sdb__reply_null(call->reply);
    if (entry->id) TRY(sdb__string_read(call, entry, 0, entry->count, &value));
    return sdb__reply_bulk(call->reply, value);
}

static sdb_status run_get(struct resp_call *call)
{
    struct resp_entry entry;

    TRY(sdb__resp_lookup(call, call->args[1], &entry));
    return reply_value(call, &entry);
}

static sdb_status run_mget(struct resp_call *call)
{
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, call->count - 1));
    for (size_t i = 1; i < call->count; i++) {
        struct resp_entry entry;

        TRY(sdb__resp_lookup(call, call->args[i], &entry));
        if (resp_is_wrong(&entry, RESP_STRING)) entry.type = RESP_NONE;
        TRY(reply_value(call, &entry));
    }
    return SDB_OK;
}

static sdb_status put_and_notify(struct resp_call *call, sdb_slice key, sdb_slice value,
                                 uint64_t expiry_ms)
{
    TRY(sdb__resp_put_string(call, key, value, expiry_ms));
    return sdb__resp_notify(call, '$', "set", key);
}

static sdb_status set(struct resp_call *call, sdb_slice value, struct set_options options)
{
    struct resp_entry old = {.type = RESP_NONE};
    sdb_slice key = call->args[1];
    unsigned flags = options.flags;
    bool applies;

    if (flags) TRY((flags & RETURN_OLD ? sdb__resp_lookup : sdb__resp_find)(call, key, &old));
    if (flags & RETURN_OLD) {
        TRY(reply_value(call, &old));
        if (resp_is_wrong(&old, RESP_STRING)) return SDB_OK;
    }
    applies = !(flags & (old.type == RESP_NONE ? IF_EXISTS : IF_MISSING));
    if (flags & KEEP_EXPIRY) TRY(sdb__resp_get_expiry(call, &old, &options.expiry_ms));
    if (applies) TRY(put_and_notify(call, key, value, options.expiry_ms));
    if (applies && !(flags & KEEP_EXPIRY) && options.expiry_ms != RESP_DEFAULT_EXPIRY)
        TRY(sdb__resp_notify(call, 'g', "expire", key));
    if (flags & RETURN_OLD) return SDB_OK;
    if (flags & RETURN_FLAG) return sdb__reply_integer(call->reply, applies);
    return applies ? sdb__reply_simple(call->reply, "OK") : sdb__reply_null(call->reply);
}

/* Returns false after replying with an error. */
static bool parse_expiry(struct resp_call *call, sdb_slice text, unsigned form, uint64_t *out_ms)
{
    int64_t time;

    if (!sdb__resp_parse_integer(text, &time)) {
        (void)sdb__reply_error(call->reply, RESP_NOT_INTEGER);
        return false;
    }
    if (time <= 0 || !sdb__resp_deadline(call, time, form, &time)) {
        (void)sdb__reply_error(call->reply, RESP_BAD_EXPIRY, call->command->name);
        return false;
    }
    *out_ms = (uint64_t)time;
    return true;
}

/* Returns the form of time that an option introduces, or -1. */
static int expiry_form(sdb_slice option)
{
    static const char *const words[] = {[0] = "ex", [RESP_IN_MS] = "px", [RESP_ABSOLUTE] = "exat",
                                        [RESP_ABSOLUTE | RESP_IN_MS] = "pxat"};

    for (int form = 0; form < 4; form++)
        if (sdb__resp_is_word(option, words[form])) return form;
    return -1;
}

static sdb_status run_set(struct resp_call *call)
{
    struct set_options options = {0, RESP_DEFAULT_EXPIRY};
    const sdb_slice *time = NULL;
    int form = -1;

    for (size_t i = 3; i < call->count; i++) {
        sdb_slice option = call->args[i];
        int given = expiry_form(option);

        if (sdb__resp_is_word(option, "nx")) options.flags |= IF_MISSING;
        else if (sdb__resp_is_word(option, "xx")) options.flags |= IF_EXISTS;
        else if (sdb__resp_is_word(option, "get")) options.flags |= RETURN_OLD;
        else if (sdb__resp_is_word(option, "keepttl")) options.flags |= KEEP_EXPIRY;
        else if (given < 0 || (time && given != form) || i + 1 == call->count)
            return sdb__reply_error(call->reply, RESP_SYNTAX_ERROR);
        if (given < 0) continue;
        form = given;
        time = &call->args[++i];
    }
    if ((options.flags & IF_MISSING && options.flags & IF_EXISTS) ||
        (time && options.flags & KEEP_EXPIRY))
        return sdb__reply_error(call->reply, RESP_SYNTAX_ERROR);
    if (time && !parse_expiry(call, *time, (unsigned)form, &options.expiry_ms)) return SDB_OK;
    return set(call, call->args[2], options);
}

/* SETNX and GETSET. */
static sdb_status run_set_with_flags(struct resp_call *call)
{
    struct set_options options = {call->command->variant, RESP_DEFAULT_EXPIRY};

    return set(call, call->args[2], options);
}

static sdb_status run_setex(struct resp_call *call)
{
    struct set_options options = {0};

    if (!parse_expiry(call, call->args[2], call->command->variant, &options.expiry_ms))
        return SDB_OK;
    return set(call, call->args[3], options);
}

static sdb_status run_mset(struct resp_call *call)
{
    bool needs_missing = call->command->variant & IF_MISSING;

    if (call->count % 2 == 0) return sdb__resp_wrong_arity(call);
    for (size_t i = 1; needs_missing && i < call->count; i += 2) {
        struct resp_entry entry;

        TRY(sdb__resp_find(call, call->args[i], &entry));
        if (entry.type != RESP_NONE) return sdb__reply_integer(call->reply, 0);
    }
    for (size_t i = 1; i < call->count; i += 2)
        TRY(put_and_notify(call, call->args[i], call->args[i + 1], RESP_DEFAULT_EXPIRY));
    if (needs_missing) return sdb__reply_integer(call->reply, 1);
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status run_getdel(struct resp_call *call)
{
    struct resp_entry entry;
    bool existed;

    TRY(sdb__resp_lookup(call, call->args[1], &entry));
    TRY(reply_value(call, &entry));
    return entry.type == RESP_STRING ? sdb__resp_delete_event(call, entry.key, &existed) : SDB_OK;
}

static sdb_status run_getex(struct resp_call *call)
{
    bool persists = call->count == 3 && sdb__resp_is_word(call->args[2], "persist");
    int form = call->count == 4 ? expiry_form(call->args[2]) : -1;
    struct resp_entry entry;
    uint64_t expiry_ms = 0;

    if (call->count > 2 && !persists && form < 0)
        return sdb__reply_error(call->reply, RESP_SYNTAX_ERROR);
    TRY(sdb__resp_lookup(call, call->args[1], &entry));
    if (entry.type != RESP_STRING || call->count == 2) return reply_value(call, &entry);
    if (form >= 0 && !parse_expiry(call, call->args[3], (unsigned)form, &expiry_ms)) return SDB_OK;
    TRY(reply_value(call, &entry));
    if (!persists) return sdb__resp_expire(call, &entry, (int64_t)expiry_ms);
    TRY(sdb__resp_get_expiry(call, &entry, &expiry_ms));
    if (!expiry_ms) return SDB_OK;
    TRY(sdb__resp_set_expiry(call, &entry, 0));
    return sdb__resp_notify(call, 'g', "persist", entry.key);
}

static sdb_status getrange(struct resp_call *call)
{
    struct resp_entry entry;
    int64_t first, last, size;
    sdb_slice part;

    TRY(sdb__resp_integer_arg(call, 2, &first));
    TRY(sdb__resp_integer_arg(call, 3, &last));
    TRY(sdb__resp_open_key(call, call->args[1], RESP_STRING, &entry));
    size = (int64_t)entry.count;
    if (first < 0 && first > last) return sdb__reply_text(call->reply, "");
    if (first < 0) first = first + size < 0 ? 0 : first + size;
    if (last < 0) last = last + size < 0 ? 0 : last + size;
    if (last >= size) last = size - 1;
    if (first > last) return sdb__reply_text(call->reply, "");
    TRY(sdb__string_read(call, &entry, (uint64_t)first, (size_t)(last - first + 1), &part));
    return sdb__reply_bulk(call->reply, part);
}

static sdb_status splice(struct resp_call *call, struct resp_entry *entry, uint64_t offset,
                         sdb_slice part)
{
    TRY(sdb__string_write(call, entry, offset, part, false));
    TRY(sdb__resp_notify(call, '$', call->command->name, entry->key));
    return sdb__reply_integer(call->reply, (int64_t)entry->count);
}

static sdb_status append(struct resp_call *call)
{
    struct resp_entry entry;

    TRY(sdb__resp_open_key(call, call->args[1], RESP_STRING, &entry));
    TRY(splice(call, &entry, entry.count, call->args[2]));
    call->has_joined = !entry.id;
    call->service->value.size = entry.id ? 0 : entry.count;
    return SDB_OK;
}

static sdb_status setrange(struct resp_call *call)
{
    struct resp_entry entry;
    int64_t offset;

    TRY(sdb__resp_integer_arg(call, 2, &offset));
    if (offset < 0) return REFUSE(call, "ERR offset is out of range");
    TRY(sdb__resp_open_key(call, call->args[1], RESP_STRING, &entry));
    if (!call->args[3].size) return sdb__reply_integer(call->reply, (int64_t)entry.count);
    return splice(call, &entry, (uint64_t)offset, call->args[3]);
}

RESP_COMMAND(append)
RESP_COMMAND(getrange)
RESP_COMMAND(setrange)

sdb_status sdb__resp_join_appends(struct resp_call *call, sdb_slice commands, size_t *at,
                                  size_t *count)
{
    struct resp_service *service = call->service;
    struct buffer *joined = &service->value;
    const size_t stored = joined->size;
    struct resp_entry entry;
    uint64_t expiry_ms;
    sdb_slice key;

    if (call->command->run != run_append || !call->has_joined || service->chunks_strings)
        return SDB_OK;
    key = call->args[1];
    TRY(sdb__resp_keep(call, &service->name, &key));
    for (; *at < commands.size; *at += service->request.size, ++*count) {
        TRY(sdb__resp_load_command(call, commands, *at));
        if (call->command->run != run_append || !resp_is_same(call->args[1], key) ||
            joined->size + call->args[2].size > service->max_request)
            break;
        if (sdb__buffer_append(service->server->allocator, joined, call->args[2].data,
                               call->args[2].size) != SDB_OK)
            return FAIL(SDB_NOMEM, "out of memory for a value");
        TRY(sdb__resp_notify(call, '$', "append", key));
        TRY(sdb__reply_integer(call->reply, (int64_t)joined->size));
    }
    if (joined->size == stored) return SDB_OK;
    TRY(sdb__resp_find(call, key, &entry));
    TRY(sdb__resp_get_expiry(call, &entry, &expiry_ms));
    return sdb__resp_put_string(call, key, (sdb_slice){joined->data, joined->size}, expiry_ms);
}

const struct resp_command sdb__resp_string_commands[] = {
    {"append", run_append, 3, RESP_WRITE, 1, 1, 1, 0},
    {"get", run_get, 2, RESP_READ, 1, 1, 1, 0},
    {"getdel", run_getdel, 2, RESP_WRITE, 1, 1, 1, 0},
    {"getex", run_getex, -2, RESP_WRITE, 1, 1, 1, 0},
    {"getrange", run_getrange, 4, RESP_READ, 1, 1, 1, 0},
    {"getset", run_set_with_flags, 3, RESP_WRITE, 1, 1, 1, RETURN_OLD},
    {"mget", run_mget, -2, RESP_READ, 1, -1, 1, 0},
    {"mset", run_mset, -3, RESP_WRITE, 1, -1, 2, 0},
    {"msetnx", run_mset, -3, RESP_WRITE, 1, -1, 2, IF_MISSING},
    {"psetex", run_setex, 4, RESP_WRITE, 1, 1, 1, RESP_IN_MS},
    {"set", run_set, -3, RESP_WRITE, 1, 1, 1, 0},
    {"setex", run_setex, 4, RESP_WRITE, 1, 1, 1, 0},
    {"setnx", run_set_with_flags, 3, RESP_WRITE, 1, 1, 1, IF_MISSING | RETURN_FLAG},
    {"setrange", run_setrange, 4, RESP_WRITE, 1, 1, 1, 0},
    {"substr", run_getrange, 4, RESP_READ, 1, 1, 1, 0},
    {0}};
