/* SPDX-License-Identifier: Apache-2.0 */
/* resp_commands.c: the command table, and COMMAND, which describes it. */
#include "engine/base/ascii.h"
#include "services/protocols/resp/resp_command.h"

static sdb_status run_command(struct resp_call *call);

static const struct resp_command table_commands[] = {
    {"command", run_command, -1, RESP_NO_SCRIPT, 0, 0, 0, 0}, {0}};

static const struct resp_command *const groups[] = {
    sdb__resp_string_commands,   sdb__resp_counter_commands,     sdb__resp_key_commands,
    sdb__resp_hash_commands,     sdb__resp_scan_commands,        sdb__resp_multi_commands,
    sdb__resp_pubsub_commands,   sdb__resp_session_commands,     sdb__resp_info_commands,
    sdb__resp_entry_commands,    sdb__resp_pending_commands,     sdb__resp_xread_commands,
    sdb__resp_group_commands,    sdb__resp_list_commands,        sdb__resp_set_commands,
    sdb__resp_zset_commands,     sdb__resp_zset_range_commands,  sdb__resp_algebra_commands,
    sdb__resp_sampling_commands, sdb__resp_sort_commands,        sdb__resp_bitmap_commands,
    sdb__resp_geo_commands,      sdb__resp_hyperloglog_commands, sdb__resp_geo_search_commands,
    sdb__resp_copy_commands,     sdb__resp_script_commands,      sdb__resp_config_commands,
    sdb__resp_client_commands,   sdb__resp_tracking_commands,    table_commands,
    sdb__resp_xinfo_commands,    sdb__resp_dump_commands,        sdb__resp_field_expiry_commands,
    sdb__resp_wait_commands,     sdb__resp_lcs_commands,         NULL};

enum { COMMAND_NAME_MAX = 32, COMMAND_SLOTS = 1024 };

static const struct resp_command *command_slots[COMMAND_SLOTS]; /* a hash table */

static size_t first_slot(sdb_slice name)
{
    const uint8_t *bytes = name.data;
    size_t hash = 0;

    for (size_t i = 0; i < name.size; i++) hash = hash * 31 + (bytes[i] | 0x20U); /* any case */
    return hash % COMMAND_SLOTS;
}

static void fill_command_slots(void)
{
    for (size_t i = 0; groups[i]; i++) {
        for (const struct resp_command *command = groups[i]; command->name; command++) {
            size_t slot = first_slot((sdb_slice){command->name, strlen(command->name)});

            while (command_slots[slot]) slot = (slot + 1) % COMMAND_SLOTS;
            command_slots[slot] = command;
        }
    }
}

void sdb__resp_index_commands(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, fill_command_slots);
}

static const struct resp_command *find_command(sdb_slice name)
{
    size_t slot;

    if (name.size > COMMAND_NAME_MAX) return NULL;
    slot = first_slot(name);
    while (command_slots[slot] && !sdb__resp_is_word(name, command_slots[slot]->name))
        slot = (slot + 1) % COMMAND_SLOTS;
    return command_slots[slot];
}

static bool is_subcommand_entry(const struct resp_command *command)
{
    return strchr(command->name, '|') != NULL;
}

const struct resp_command *sdb__resp_resolve(const sdb_slice *args, size_t count)
{
    const struct resp_command *command = find_command(args[0]), *subcommand;
    char name[COMMAND_NAME_MAX];

    if (!command || is_subcommand_entry(command)) return NULL;
    if ((command->flags & RESP_SUBCOMMANDS) != RESP_SUBCOMMANDS || count < 2 ||
        args[0].size + args[1].size >= sizeof name)
        return command;
    memcpy(name, args[0].data, args[0].size);
    name[args[0].size] = '|';
    memcpy(name + args[0].size + 1, args[1].data, args[1].size);
    subcommand = find_command((sdb_slice){name, args[0].size + 1 + args[1].size});
    return subcommand ? subcommand : command;
}

sdb_status sdb__resp_wrong_arity(struct resp_call *call)
{
    return sdb__reply_error(call->reply, "ERR wrong number of arguments for '%s' command",
                            call->command->name);
}

sdb_status sdb__resp_unknown_subcommand(struct resp_call *call)
{
    sdb_slice name = call->args[1];

    return sdb__reply_error(call->reply,
                            "ERR unknown subcommand or wrong number of arguments for '%.*s'",
                            name.size < COMMAND_NAME_MAX ? (int)name.size : COMMAND_NAME_MAX,
                            (const char *)name.data);
}

static sdb_status describe(struct resp_reply *reply, const struct resp_command *command)
{
    const bool has_movable_keys =
        command && command->flags & (RESP_KEY_COUNT_AT_1 | RESP_KEY_COUNT_AT_2);
    const char *flag;

    if (!command) return sdb__reply_null(reply);
    flag = command->flags & (RESP_CONTAINER | RESP_SCRIPT) ? NULL
           : command->flags & RESP_WRITE   ? "write"
           : command->flags & RESP_READ    ? "readonly"
           : command->flags & RESP_NO_AUTH ? "no_auth"
                                           : NULL;
    (void)sdb__reply_begin(reply, RESP_ARRAY, 10);
    (void)sdb__reply_text(reply, command->name);
    (void)sdb__reply_integer(reply, command->arity);
    (void)sdb__reply_begin(reply, RESP_SET, (size_t)(flag != NULL) + has_movable_keys);
    if (flag) (void)sdb__reply_simple(reply, flag);
    if (has_movable_keys) (void)sdb__reply_simple(reply, "movablekeys");
    (void)sdb__reply_integer(reply, command->first_key);
    (void)sdb__reply_integer(reply, command->last_key);
    (void)sdb__reply_integer(reply, command->key_step);
    /* ACL categories, tips, key specifications and subcommands. */
    for (int i = 0; i < 4; i++) (void)sdb__reply_begin(reply, RESP_SET, 0);
    return reply->status;
}

static sdb_status reply_keys_of(struct resp_call *call)
{
    const size_t start = call->reply->bytes.size;
    struct resp_call named = *call;
    struct resp_keys keys;
    size_t count = 0;

    named.args += 2;
    named.count -= 2;
    named.command = sdb__resp_resolve(named.args, named.count);
    if (!named.command) return sdb__reply_error(call->reply, "ERR Invalid command specified");
    if (!resp_arity_fits(named.command, named.count) || !sdb__resp_find_keys(&named, &keys))
        return sdb__reply_error(call->reply, "ERR Invalid arguments specified for command");
    if (keys.extra) TRY(sdb__reply_bulk(call->reply, named.args[keys.extra]));
    for (size_t i = keys.first; i < keys.end; i += keys.step, count++)
        TRY(sdb__reply_bulk(call->reply, named.args[i]));
    return sdb__reply_end(call->reply, RESP_ARRAY, count + !!keys.extra, start);
}

static sdb_status run_command(struct resp_call *call)
{
    const size_t start = call->reply->bytes.size;
    const bool is_info = call->count == 1 || resp_arg_is(call, 1, "info");
    const bool is_list = call->count == 2 && resp_arg_is(call, 1, "list");
    size_t count = 0;

    if (call->count > 2 && resp_arg_is(call, 1, "getkeys")) return reply_keys_of(call);
    if (is_info && call->count > 2) {
        TRY(sdb__reply_begin(call->reply, RESP_ARRAY, call->count - 2));
        for (size_t i = 2; i < call->count; i++)
            TRY(describe(call->reply, find_command(call->args[i])));
        return SDB_OK;
    }
    if (!is_info && !is_list && (call->count != 2 || !resp_arg_is(call, 1, "count")))
        return sdb__resp_unknown_subcommand(call);
    for (size_t i = 0; groups[i]; i++) {
        for (const struct resp_command *command = groups[i]; command->name; command++) {
            if (is_subcommand_entry(command)) continue;
            if (is_list) TRY(sdb__reply_text(call->reply, command->name));
            if (is_info) TRY(describe(call->reply, command));
            count++;
        }
    }
    if (is_info || is_list) return sdb__reply_end(call->reply, RESP_ARRAY, count, start);
    return sdb__reply_integer(call->reply, (int64_t)count);
}
