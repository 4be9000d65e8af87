/* SPDX-License-Identifier: Apache-2.0 */
/* resp_copy.c: the commands that copy or measure a key of any type: COPY, MOVE, OBJECT, MEMORY. */
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_stream.h"

/* ---- copying ------------------------------------------------------------------------------ */

/* The entries with one prefix, which get another. */
struct prefix_copy {
    sdb_keyspace *from, *to;
    sdb_slice old_prefix, new_prefix;
    uint64_t expiry_ms;
};

static sdb_status copy_entry(struct resp_call *call, const struct prefix_copy *copy, sdb_slice key,
                             sdb_slice value)
{
    struct buffer *name = &call->service->name;
    sdb_slice prefix = copy->new_prefix;

    TRY(sdb__resp_keep(call, &call->service->value, &value));
    TRY(sdb__resp_keep(call, name, &prefix));
    if (sdb__buffer_append(call->service->server->allocator, name,
                           (const uint8_t *)key.data + copy->old_prefix.size,
                           key.size - copy->old_prefix.size) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a key");
    return sdb_put_expiring(call->txn, copy->to, (sdb_slice){name->data, name->size}, value,
                            copy->expiry_ms);
}

static sdb_status copy_prefix(struct resp_call *call, const struct prefix_copy *copy)
{
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(call->txn, copy->from, &(sdb_range){.prefix = copy->old_prefix}, &cursor));
    do {
        status = sdb_cursor_next(cursor, &key, &value);
        if (status == SDB_OK) status = copy_entry(call, copy, key, value);
    } while (status == SDB_OK);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* The prefix of all sections, in the arena. */
static sdb_status member_prefix(struct resp_call *call, const struct resp_entry *entry,
                                sdb_slice *out_prefix)
{
    TRY(sdb__member_key(call, entry, RESP_SECTION_MEMBERS, RESP_EMPTY, out_prefix));
    out_prefix->size -= entry->id != 0;
    return sdb__resp_copy_text(call, out_prefix);
}

/* In these three, the source is selected at first, and the target afterwards. */

static sdb_status copy_members(struct resp_call *call, struct resp_entry entry, const char *space,
                               sdb_slice key)
{
    struct prefix_copy copy = {.from = call->keyspaces[RESP_PRIVATE],
                               .expiry_ms = entry.id ? 0 : entry.expiry_ms};

    TRY(member_prefix(call, &entry, &copy.old_prefix));
    sdb__resp_use_space(call, space);
    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &copy.to));
    entry.key = key;
    entry.changes = 0;
    if (entry.id) TRY(sdb__member_new_id(call, &entry));
    TRY(member_prefix(call, &entry, &copy.new_prefix));
    TRY(copy_prefix(call, &copy));
    TRY(sdb__expiry_record(call, &entry, true));
    return sdb__resp_save(call, &entry);
}

static sdb_status copy_stream(struct resp_call *call, const struct resp_entry *entry,
                              const char *space, sdb_slice key)
{
    struct topic_key old_prefix, new_prefix;
    struct topic_log from, to;
    struct prefix_copy copy = {0};

    TRY(sdb__xstream_open(call, entry->key, &from));
    sdb__resp_use_space(call, space);
    TRY(sdb__xstream_open(call, key, &to));
    if (to.topic.id) return FAIL(SDB_INVALID, "a topic named '%.*s' exists", QUOTE(key));
    TRY(sdb__xstream_create(call, key, &to));
    copy.from = copy.to = call->topics.keyspace;
    copy.old_prefix = sdb__topic_key(&old_prefix, from.topic.id, TOPIC_HEADS);
    copy.new_prefix = sdb__topic_key(&new_prefix, to.topic.id, TOPIC_HEADS);
    copy.old_prefix.size--;
    copy.new_prefix.size--;
    TRY(copy_prefix(call, &copy));
    return sdb__xstream_move(call, key, key, entry->expiry_ms);
}

static sdb_status copy_contents(struct resp_call *call, sdb_slice from, const char *space,
                                sdb_slice key)
{
    struct resp_entry entry;

    TRY(sdb__resp_lookup(call, from, &entry));
    TRY(sdb__resp_keep(call, &call->service->value, &entry.value));
    if (!entry.id) TRY(sdb__resp_get_expiry(call, &entry, &entry.expiry_ms));
    if (entry.type == RESP_STREAM) return copy_stream(call, &entry, space, key);
    if (!resp_is_plain_string(&entry)) return copy_members(call, entry, space, key);
    sdb__resp_use_space(call, space);
    return sdb__resp_put_string(call, key, entry.value, entry.expiry_ms);
}

struct key_copy {
    struct resp_selection source;
    char space[RESP_SPACE_NAME_MAX + 1];
    sdb_slice key;
    bool replaces, moves;
};

static sdb_status copy_between(struct resp_call *call, const struct key_copy *copy)
{
    const sdb_slice from = call->args[1];
    struct resp_entry source, target;
    bool existed;

    TRY(sdb__resp_find(call, from, &source));
    sdb__resp_use_space(call, copy->space);
    TRY(sdb__resp_require_key(call, copy->key, true));
    TRY(sdb__resp_find(call, copy->key, &target));
    if (source.type == RESP_NONE || (target.type != RESP_NONE && !copy->replaces))
        return sdb__reply_integer(call->reply, 0);
    TRY(resp_check_room(call));
    TRY(sdb__resp_delete(call, copy->key, &existed));
    sdb__resp_use_space(call, copy->source.space);
    TRY(copy_contents(call, from, copy->space, copy->key));
    if (copy->moves) {
        sdb__resp_use_space(call, copy->source.space);
        TRY(sdb__resp_delete(call, from, &existed));
        TRY(sdb__resp_notify(call, 'g', "move_from", from));
        sdb__resp_use_space(call, copy->space);
    }
    TRY(sdb__resp_notify(call, 'g', copy->moves ? "move_to" : "copy_to", copy->key));
    return sdb__reply_integer(call->reply, 1);
}

static sdb_status database_arg(struct resp_call *call, size_t at, struct key_copy *copy)
{
    int64_t number;

    TRY(sdb__resp_integer_arg(call, at, &number));
    if (number < 0 || number >= RESP_DATABASES) return REFUSE(call, "ERR DB index is out of range");
    sdb__resp_database_name(call->service, (int)number, copy->space);
    return SDB_OK;
}

/* COPY and MOVE. */
static sdb_status copy_key(struct resp_call *call)
{
    struct key_copy copy = {resp_selection_of(call), .moves = call->command->variant};
    sdb_status status;

    memcpy(copy.space, call->space, sizeof copy.space);
    copy.key = call->args[copy.moves ? 1 : 2];
    if (copy.moves) TRY(database_arg(call, 2, &copy));
    for (size_t i = 3; i < call->count; i++) {
        if (resp_arg_is(call, i, "replace")) copy.replaces = true;
        else if (i + 1 < call->count && resp_arg_is(call, i, "db"))
            TRY(database_arg(call, ++i, &copy));
        else return REFUSE(call, RESP_SYNTAX_ERROR);
    }
    if (strcmp(copy.space, call->space) == 0 && resp_is_same(copy.key, call->args[1]))
        return REFUSE(call, "ERR source and destination objects are the same");
    status = copy_between(call, &copy);
    sdb__resp_restore_selection(call, &copy.source);
    return status;
}

/* ---- measuring ---------------------------------------------------------------------------- */

static sdb_status add_field_size(struct resp_call *call, sdb_slice field, sdb_slice value,
                                 void *sum)
{
    (void)call;
    *(uint64_t *)sum += field.size + value.size;
    return SDB_OK;
}

sdb_status sdb__resp_measure(struct resp_call *call, const struct resp_entry *entry,
                             uint64_t *out_bytes)
{
    const uint64_t sample = entry->count < RESP_SMALL_HASH_MAX ? entry->count : RESP_SMALL_HASH_MAX;
    uint64_t bytes = resp_is_plain_string(entry) ? entry->count : entry->bytes;

    if (entry->type == RESP_HASH && !entry->id && sample) {
        TRY(sdb__rank_walk(call, entry, (struct resp_span){0, sample}, 0, add_field_size, &bytes));
        bytes = bytes * entry->count / sample;
    }
    if (entry->type != RESP_STRING) bytes += entry->count * RESP_MEMBER_PREFIX_SIZE;
    *out_bytes = entry->key.size + bytes;
    return SDB_OK;
}

static sdb_status memory_usage(struct resp_call *call)
{
    struct resp_entry entry;
    uint64_t bytes;

    if (call->count != 3 && (call->count != 5 || !resp_arg_is(call, 3, "samples")))
        return REFUSE(call, RESP_SYNTAX_ERROR);
    TRY(sdb__resp_find(call, call->args[2], &entry));
    if (entry.type == RESP_NONE) return sdb__reply_null(call->reply);
    TRY(sdb__resp_measure(call, &entry, &bytes));
    return sdb__reply_integer(call->reply, (int64_t)bytes);
}

enum { OBJECT_ENCODING, OBJECT_REFERENCES, OBJECT_USE };

/* The encodings are the names under which Redis has the same costs. */
static sdb_status describe_object(struct resp_call *call)
{
    static const char *const encodings[RESP_TYPE_COUNT] = {
        "", "raw", "hashtable", "stream", "quicklist", "hashtable", "skiplist"};
    struct resp_entry entry;
    int64_t number;

    TRY(sdb__resp_find(call, call->args[2], &entry));
    if (entry.type == RESP_NONE) return sdb__reply_null(call->reply);
    if (call->command->variant == OBJECT_REFERENCES) return sdb__reply_integer(call->reply, 1);
    if (call->command->variant == OBJECT_USE)
        return REFUSE(call, "ERR sdb does not record when or how often a key is used");
    if (!resp_is_plain_string(&entry) || entry.count > 44)
        return sdb__reply_text(call->reply, encodings[entry.type]);
    return sdb__reply_text(call->reply,
                           sdb__resp_parse_integer(entry.value, &number) ? "int" : "embstr");
}

RESP_COMMAND(copy_key)
RESP_COMMAND(describe_object)
RESP_COMMAND(memory_usage)

const struct resp_command sdb__resp_copy_commands[] = {
    {"copy", run_copy_key, -3, RESP_WRITE, 1, 2, 1, false},
    {"memory", sdb__resp_unknown_subcommand, -2, RESP_SUBCOMMANDS, 0, 0, 0, 0},
    {"memory|usage", run_memory_usage, -3, RESP_READ, 2, 2, 1, 0},
    {"move", run_copy_key, 3, RESP_WRITE, 1, 1, 1, true},
    {"object", sdb__resp_unknown_subcommand, -2, RESP_SUBCOMMANDS, 0, 0, 0, 0},
    {"object|encoding", run_describe_object, 3, RESP_READ, 2, 2, 1, OBJECT_ENCODING},
    {"object|freq", run_describe_object, 3, RESP_READ, 2, 2, 1, OBJECT_USE},
    {"object|idletime", run_describe_object, 3, RESP_READ, 2, 2, 1, OBJECT_USE},
    {"object|refcount", run_describe_object, 3, RESP_READ, 2, 2, 1, OBJECT_REFERENCES},
    {0}};
