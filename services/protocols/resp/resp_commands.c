/* SPDX-License-Identifier: Apache-2.0 */
/* resp_commands.c: the command table, and the commands that describe the server. */
#include <stdio.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "services/protocols/resp/resp.h"

static const struct resp_command *const groups[] = {
    sdb__resp_string_commands, sdb__resp_counter_commands, sdb__resp_key_commands,
    sdb__resp_hash_commands,   sdb__resp_scan_commands,    sdb__resp_multi_commands,
    sdb__resp_pubsub_commands, sdb__resp_session_commands, sdb__resp_info_commands,
    sdb__resp_entry_commands,  sdb__resp_pending_commands, sdb__resp_xread_commands,
    sdb__resp_group_commands,  NULL};

enum { COMMAND_NAME_MAX = 32 };

static size_t first_slot(sdb_slice name)
{
    const uint8_t *bytes = name.data;
    size_t hash = 0;

    for (size_t i = 0; i < name.size; i++) hash = hash * 31 + (size_t)ascii_to_lower(bytes[i]);
    return hash % RESP_COMMAND_SLOTS;
}

void sdb__resp_index_commands(struct resp_service *service)
{
    for (size_t i = 0; groups[i]; i++) {
        for (const struct resp_command *command = groups[i]; command->name; command++) {
            size_t slot = first_slot((sdb_slice){command->name, strlen(command->name)});

            while (service->commands[slot]) slot = (slot + 1) % RESP_COMMAND_SLOTS;
            service->commands[slot] = command;
        }
    }
}

const struct resp_command *sdb__resp_find_command(const struct resp_service *service,
                                                  sdb_slice name)
{
    size_t slot;

    if (name.size > COMMAND_NAME_MAX) return NULL;
    slot = first_slot(name);
    while (service->commands[slot] && !sdb__resp_is_word(name, service->commands[slot]->name))
        slot = (slot + 1) % RESP_COMMAND_SLOTS;
    return service->commands[slot];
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
    const char *flag;

    if (!command) return sdb__reply_null(reply);
    flag = command->flags & RESP_CONTAINER ? NULL
           : command->flags & RESP_WRITE   ? "write"
           : command->flags & RESP_READ    ? "readonly"
           : command->flags & RESP_NO_AUTH ? "no_auth"
                                           : NULL;
    (void)sdb__reply_begin(reply, RESP_ARRAY, 10);
    (void)sdb__reply_text(reply, command->name);
    (void)sdb__reply_integer(reply, command->arity);
    (void)sdb__reply_begin(reply, RESP_SET, flag != NULL);
    if (flag) (void)sdb__reply_simple(reply, flag);
    (void)sdb__reply_integer(reply, command->first_key);
    (void)sdb__reply_integer(reply, command->last_key);
    (void)sdb__reply_integer(reply, command->key_step);
    /* ACL categories, tips, key specifications and subcommands. */
    for (int i = 0; i < 4; i++) (void)sdb__reply_begin(reply, RESP_SET, 0);
    return reply->status;
}

static sdb_status run_command(struct resp_call *call)
{
    const struct resp_service *service = call->service;
    bool is_info = call->count == 1 || sdb__resp_is_word(call->args[1], "info");
    bool is_list = call->count == 2 && sdb__resp_is_word(call->args[1], "list");
    size_t count = 0;

    for (size_t i = 0; i < RESP_COMMAND_SLOTS; i++) count += service->commands[i] != NULL;
    if (is_info && call->count > 2) {
        TRY(sdb__reply_begin(call->reply, RESP_ARRAY, call->count - 2));
        for (size_t i = 2; i < call->count; i++)
            TRY(describe(call->reply, sdb__resp_find_command(service, call->args[i])));
        return SDB_OK;
    }
    if (call->count == 2 && sdb__resp_is_word(call->args[1], "count"))
        return sdb__reply_integer(call->reply, (int64_t)count);
    if (!is_info && !is_list) return sdb__resp_unknown_subcommand(call);
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, count));
    for (size_t i = 0; groups[i]; i++)
        for (const struct resp_command *command = groups[i]; command->name; command++)
            TRY(is_list ? sdb__reply_text(call->reply, command->name)
                        : describe(call->reply, command));
    return SDB_OK;
}

/* Every section is sent, whichever the client asks for. */
static sdb_status run_info(struct resp_call *call)
{
    const struct resp_service *service = call->service;
    uint64_t uptime_ns = sdb__loop_now_ns(service->server->loop) - service->started_ns;
    char text[512];

    (void)snprintf(text, sizeof text,
                   "# Server\r\nredis_version:%s\r\nsdb_version:%s\r\nredis_mode:standalone\r\n"
                   "process_id:%ld\r\nuptime_in_seconds:%llu\r\n\r\n"
                   "# Clients\r\nconnected_clients:%lld\r\n\r\n# Persistence\r\nloading:0\r\n\r\n"
                   "# Stats\r\ntotal_commands_processed:%lld\r\npubsub_channels:%zu\r\n"
                   "pubsub_patterns:%zu\r\n\r\n# Replication\r\nrole:master\r\n",
                   RESP_REDIS_VERSION, PACKAGE_VERSION, (long)getpid(),
                   (unsigned long long)(uptime_ns / NET_SECOND),
                   (long long)service->connection_count.value,
                   (long long)service->command_count.value, service->channels.count,
                   service->patterns.count);
    return sdb__reply_verbatim(call->reply, text);
}

static sdb_status run_time(struct resp_call *call)
{
    uint64_t now_ns = sdb__loop_unix_ns(call->service->server->loop);
    const uint64_t parts[] = {now_ns / NET_SECOND, now_ns % NET_SECOND / 1000};

    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, 2));
    for (int i = 0; i < 2; i++) TRY(sdb__reply_decimal(call->reply, parts[i]));
    return SDB_OK;
}

const struct resp_command sdb__resp_info_commands[] = {
    {"command", run_command, -1, 0, 0, 0, 0, 0},
    {"info", run_info, -1, 0, 0, 0, 0, 0},
    {"time", run_time, 1, 0, 0, 0, 0, 0},
    {0}};
