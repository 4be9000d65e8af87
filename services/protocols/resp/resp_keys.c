/* SPDX-License-Identifier: Apache-2.0 */
/* resp_keys.c: the commands for keys of any type: deletion, renaming and expiry. */
#include "index/kv/core/database.h"
#include "services/protocols/resp/resp_field_expiry.h"
#include "services/protocols/resp/resp_stream.h"
#include "services/protocols/resp/resp_tracking.h"

enum { IF_NONE = 1 << 0, IF_ANY = 1 << 1, IF_GREATER = 1 << 2, IF_LESS = 1 << 3 };

static sdb_status run_del(struct resp_call *call)
{
    int64_t count = 0;

    for (size_t i = 1; i < call->count; i++) {
        bool existed;

        TRY(sdb__resp_delete_event(call, call->args[i], &existed));
        count += existed;
    }
    return sdb__reply_integer(call->reply, count);
}

static sdb_status run_exists(struct resp_call *call)
{
    int64_t count = 0;

    for (size_t i = 1; i < call->count; i++) {
        struct resp_entry entry;

        TRY(sdb__resp_find(call, call->args[i], &entry));
        count += entry.type != RESP_NONE;
    }
    return sdb__reply_integer(call->reply, count);
}

static sdb_status run_type(struct resp_call *call)
{
    struct resp_entry entry;

    TRY(sdb__resp_find(call, call->args[1], &entry));
    return sdb__reply_simple(call->reply, resp_type_name(entry.type));
}

/* HLEN, LLEN, SCARD, ZCARD and STRLEN. */
static sdb_status length_of(struct resp_call *call)
{
    struct resp_entry entry;
    uint64_t count;

    TRY(sdb__resp_open_key(call, call->args[1], (enum resp_type)call->command->variant, &entry));
    TRY(sdb__field_count_live(call, &entry, &count));
    return sdb__reply_integer(call->reply, (int64_t)count);
}

RESP_COMMAND(length_of)

static sdb_status run_rename(struct resp_call *call)
{
    sdb_slice from = call->args[1], to = call->args[2];
    bool needs_missing = call->command->variant, existed;
    struct resp_entry entry;

    TRY(sdb__resp_find(call, from, &entry));
    if (entry.type == RESP_NONE) return sdb__reply_error(call->reply, "ERR no such key");
    TRY(sdb__resp_find(call, to, &entry));
    if (needs_missing && entry.type != RESP_NONE) return sdb__reply_integer(call->reply, 0);
    if (from.size != to.size || memcmp(from.data, to.data, to.size) != 0) {
        TRY(sdb__resp_delete(call, to, &existed));
        TRY(sdb__resp_move(call, from, to));
        TRY(sdb__resp_notify(call, 'g', "rename_from", from));
        TRY(sdb__resp_notify(call, 'g', "rename_to", to));
    }
    if (needs_missing) return sdb__reply_integer(call->reply, 1);
    return sdb__reply_simple(call->reply, "OK");
}

int64_t sdb__resp_start_ms(const struct resp_call *call)
{
    return (int64_t)sdb__expiry_start_ms(&call->service->server->db->expiry);
}

uint64_t sdb__resp_report_ms(const struct resp_call *call, uint64_t expiry_ms, unsigned form)
{
    if (form & RESP_ABSOLUTE) return expiry_ms;
    return sdb__expiry_remaining_ms(&call->service->server->db->expiry, expiry_ms);
}

bool sdb__resp_deadline(const struct resp_call *call, int64_t time, unsigned form, int64_t *out_ms)
{
    int64_t base_ms = form & RESP_ABSOLUTE ? 0 : sdb__resp_start_ms(call);

    return !__builtin_mul_overflow(time, form & RESP_IN_MS ? 1 : 1000, &time) &&
           !__builtin_add_overflow(time, base_ms, out_ms);
}

unsigned sdb__resp_expiry_condition(sdb_slice word)
{
    static const char *const words[] = {"nx", "xx", "gt", "lt"};

    for (unsigned bit = 0; bit < 4; bit++)
        if (sdb__resp_is_word(word, words[bit])) return 1U << bit;
    return 0;
}

/* Returns false after replying with an error. */
static bool parse_conditions(struct resp_call *call, unsigned *out_conditions)
{
    unsigned conditions = 0;
    const char *error = NULL;

    for (size_t i = 3; i < call->count; i++) {
        const unsigned condition = sdb__resp_expiry_condition(call->args[i]);

        if (!condition) {
            (void)sdb__reply_error(call->reply, "ERR Unsupported option %.*s",
                                   QUOTE(call->args[i]));
            return false;
        }
        conditions |= condition;
    }
    if (conditions & IF_NONE && conditions != IF_NONE)
        error = "NX and XX, GT or LT options at the same time are not compatible";
    if (!error && conditions & IF_GREATER && conditions & IF_LESS)
        error = "GT and LT options at the same time are not compatible";
    if (error) (void)sdb__reply_error(call->reply, "ERR %s", error);
    *out_conditions = conditions;
    return !error;
}

/* A key without an expiry counts as expiring last. */
bool sdb__resp_conditions_hold(unsigned conditions, uint64_t old_ms, int64_t new_ms)
{
    if (!old_ms) return !(conditions & (IF_ANY | IF_GREATER));
    if (conditions & IF_GREATER) return new_ms > 0 && (uint64_t)new_ms > old_ms;
    if (conditions & IF_LESS) return new_ms < 0 || (uint64_t)new_ms < old_ms;
    return !(conditions & IF_NONE);
}

sdb_status sdb__resp_expire(struct resp_call *call, struct resp_entry *entry, int64_t expiry_ms)
{
    bool existed;

    if (expiry_ms <= sdb__resp_start_ms(call))
        return sdb__resp_delete_event(call, entry->key, &existed);
    TRY(sdb__resp_set_expiry(call, entry, (uint64_t)expiry_ms));
    return sdb__resp_notify(call, 'g', "expire", entry->key);
}

static sdb_status run_expire(struct resp_call *call)
{
    sdb_slice key = call->args[1];
    struct resp_entry entry;
    unsigned conditions;
    uint64_t old_ms;
    int64_t new_ms;

    if (!parse_conditions(call, &conditions)) return SDB_OK;
    if (!sdb__resp_parse_integer(call->args[2], &new_ms))
        return sdb__reply_error(call->reply, RESP_NOT_INTEGER);
    if (!sdb__resp_deadline(call, new_ms, call->command->variant, &new_ms))
        return sdb__reply_error(call->reply, RESP_BAD_EXPIRY, call->command->name);
    TRY(sdb__resp_find(call, key, &entry));
    TRY(sdb__resp_get_expiry(call, &entry, &old_ms));
    if (entry.type == RESP_NONE || !sdb__resp_conditions_hold(conditions, old_ms, new_ms))
        return sdb__reply_integer(call->reply, 0);
    TRY(sdb__resp_expire(call, &entry, new_ms));
    return sdb__reply_integer(call->reply, 1);
}

static sdb_status run_ttl(struct resp_call *call)
{
    unsigned form = call->command->variant;
    uint64_t time;
    struct resp_entry entry;

    TRY(sdb__resp_find(call, call->args[1], &entry));
    if (entry.type == RESP_NONE) return sdb__reply_integer(call->reply, -2);
    TRY(sdb__resp_get_expiry(call, &entry, &time));
    if (!time) return sdb__reply_integer(call->reply, -1);
    if (time > INT64_MAX) time = INT64_MAX;
    time = sdb__resp_report_ms(call, time, form);
    if (!(form & RESP_IN_MS)) time = (time + 500) / 1000;
    return sdb__reply_integer(call->reply, (int64_t)time);
}

static sdb_status run_persist(struct resp_call *call)
{
    struct resp_entry entry;
    uint64_t expiry_ms;

    TRY(sdb__resp_find(call, call->args[1], &entry));
    TRY(sdb__resp_get_expiry(call, &entry, &expiry_ms));
    if (entry.type == RESP_NONE || !expiry_ms) return sdb__reply_integer(call->reply, 0);
    TRY(sdb__resp_set_expiry(call, &entry, 0));
    TRY(sdb__resp_notify(call, 'g', "persist", entry.key));
    return sdb__reply_integer(call->reply, 1);
}

static sdb_status flush_keyspaces(struct resp_call *call)
{
    for (enum resp_part part = RESP_STRINGS; part <= RESP_PRIVATE; part++) {
        sdb_keyspace *keyspace;

        TRY(sdb__resp_open(call, part, &keyspace));
        if (!keyspace) continue;
        TRY(sdb_del_range(call->txn, keyspace, NULL));
    }
    call->service->must_remeasure = true;
    return SDB_OK;
}

/* FLUSHALL empties the numbered databases, and no other keyspace. */
static sdb_status flush_all(struct resp_call *call, sdb_status (*flush)(struct resp_call *call))
{
    const struct resp_selection selection = resp_selection_of(call);

    for (int number = 0; number < RESP_DATABASES; number++) {
        sdb__resp_use_database(call, number);
        TRY(flush(call));
    }
    sdb__resp_restore_selection(call, &selection);
    return SDB_OK;
}

static sdb_status run_flush(struct resp_call *call)
{
    if (call->count > 2 || (call->count == 2 && !sdb__resp_is_word(call->args[1], "sync") &&
                            !sdb__resp_is_word(call->args[1], "async")))
        return sdb__reply_error(call->reply, RESP_SYNTAX_ERROR);
    /* No commit can pass this one until the streams are deleted, so they go first. */
    TRY(call->command->variant ? flush_all(call, sdb__xstream_flush) : sdb__xstream_flush(call));
    TRY(call->command->variant ? flush_all(call, flush_keyspaces) : flush_keyspaces(call));
    if (call->service->has_trackers) sdb__tracking_note_change(call, (sdb_slice){NULL, 0}, 0);
    return sdb__reply_simple(call->reply, "OK");
}

const struct resp_command sdb__resp_key_commands[] = {
    {"del", run_del, -2, RESP_WRITE, 1, -1, 1, 0},
    {"exists", run_exists, -2, RESP_READ, 1, -1, 1, 0},
    {"expire", run_expire, -3, RESP_WRITE, 1, 1, 1, 0},
    {"expireat", run_expire, -3, RESP_WRITE, 1, 1, 1, RESP_ABSOLUTE},
    {"expiretime", run_ttl, 2, RESP_READ, 1, 1, 1, RESP_ABSOLUTE},
    {"flushall", run_flush, -1, RESP_WRITE, 0, 0, 0, true},
    {"flushdb", run_flush, -1, RESP_WRITE, 0, 0, 0, false},
    {"hlen", run_length_of, 2, RESP_READ, 1, 1, 1, RESP_HASH},
    {"llen", run_length_of, 2, RESP_READ, 1, 1, 1, RESP_LIST},
    {"persist", run_persist, 2, RESP_WRITE, 1, 1, 1, 0},
    {"pexpire", run_expire, -3, RESP_WRITE, 1, 1, 1, RESP_IN_MS},
    {"pexpireat", run_expire, -3, RESP_WRITE, 1, 1, 1, RESP_ABSOLUTE | RESP_IN_MS},
    {"pexpiretime", run_ttl, 2, RESP_READ, 1, 1, 1, RESP_ABSOLUTE | RESP_IN_MS},
    {"pttl", run_ttl, 2, RESP_READ, 1, 1, 1, RESP_IN_MS},
    {"rename", run_rename, 3, RESP_WRITE, 1, 2, 1, false},
    {"renamenx", run_rename, 3, RESP_WRITE, 1, 2, 1, true},
    {"scard", run_length_of, 2, RESP_READ, 1, 1, 1, RESP_UNSORTED_SET},
    {"strlen", run_length_of, 2, RESP_READ, 1, 1, 1, RESP_STRING},
    {"touch", run_exists, -2, RESP_READ, 1, -1, 1, 0},
    {"ttl", run_ttl, 2, RESP_READ, 1, 1, 1, 0},
    {"type", run_type, 2, RESP_READ, 1, 1, 1, 0},
    {"unlink", run_del, -2, RESP_WRITE, 1, -1, 1, 0},
    {"zcard", run_length_of, 2, RESP_READ, 1, 1, 1, RESP_SORTED_SET},
    {0}};
