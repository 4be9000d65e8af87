/* SPDX-License-Identifier: Apache-2.0 */
/* resp_clients.c: the commands that list, close and unblock the connections of this node. */
#include <stdio.h>

#include "engine/net/address.h"
#include "services/protocols/resp/resp_command.h"

struct client_filter {
    const sdb_slice *address;
    size_t first_id, end_id; /* the arguments that are ids */
    int type;                /* 0 for any */
    bool skips_caller;
};

enum { TYPE_NORMAL = 1, TYPE_PUBSUB, TYPE_OTHER };

struct resp_connection *sdb__resp_find_connection(const struct resp_service *service, uint64_t id)
{
    struct resp_connection *c = service->connections;

    while (c && c->id != id) c = c->next;
    return c;
}

static bool passes_filter(const struct resp_call *call, const struct client_filter *filter,
                          const struct resp_connection *c)
{
    char address[NET_ADDRESS_TEXT_MAX];
    bool has_id = !filter->end_id;
    int64_t id;

    for (size_t i = filter->first_id; i < filter->end_id && !has_id; i++)
        has_id = sdb__resp_parse_integer(call->args[i], &id) && (uint64_t)id == c->id;
    if (!has_id || c->is_quitting || !resp_may_manage(call->connection, c)) return false;
    if (filter->skips_caller && c == call->connection) return false;
    if (filter->type && filter->type != (resp_subscription_count(c) ? TYPE_PUBSUB : TYPE_NORMAL))
        return false;
    return !filter->address ||
           topic_text_is(*filter->address,
                         sdb__address_format(sdb__stream_peer(c->stream), address));
}

static sdb_status client_type_arg(struct resp_call *call, size_t at, int *out_type)
{
    *out_type = resp_arg_is(call, at, "normal")   ? TYPE_NORMAL
                : resp_arg_is(call, at, "pubsub") ? TYPE_PUBSUB
                                                  : TYPE_OTHER;
    if (*out_type != TYPE_OTHER || resp_arg_is(call, at, "master") ||
        resp_arg_is(call, at, "replica") || resp_arg_is(call, at, "slave"))
        return SDB_OK;
    return REFUSE(call, "ERR Unknown client type '%.*s'", QUOTE(call->args[at]));
}

/* A keyspace without a number appears as database -1. */
static sdb_status describe_client(const struct resp_connection *c, struct buffer *text)
{
    const struct resp_service *service = c->service;
    const uint64_t now_ns = sdb__loop_now_ns(service->server->loop);
    char line[RESP_NAME_MAX + 512], address[NET_ADDRESS_TEXT_MAX];
    const char *state = c->blocked                   ? "b"
                        : c->in_multi                ? "x"
                        : resp_subscription_count(c) ? "P"
                                                     : "";
    const int size = snprintf(
        line, sizeof line,
        "id=%llu addr=%s name=%s age=%llu idle=%llu flags=%s%s db=%d sub=%zu psub=%zu multi=%lld "
        "qbuf=0 qbuf-free=0 argv-mem=0 obl=0 oll=0 omem=%zu tot-mem=%zu cmd=%s user=default "
        "resp=%d\n",
        (unsigned long long)c->id, sdb__address_format(sdb__stream_peer(c->stream), address),
        c->name ? c->name : "", (unsigned long long)((now_ns - c->accepted_ns) / NET_SECOND),
        (unsigned long long)((now_ns - c->active_ns) / NET_SECOND), state,
        c->tracker ? "t" : *state ? "" : "N",
        c->space ? sdb__resp_database_number(service, c->space) : 0, c->channels.count,
        c->patterns.count, c->in_multi ? (long long)c->queued_count : -1,
        sdb__stream_queued(c->stream), sizeof *c + c->queued.size + sdb__stream_queued(c->stream),
        c->last_command ? c->last_command->name : "NULL", c->is_resp3 ? 3 : 2);

    if (sdb__buffer_append(service->server->allocator, text, line, (size_t)size) == SDB_OK)
        return SDB_OK;
    return FAIL(SDB_NOMEM, "out of memory for a reply");
}

/* CLIENT LIST and CLIENT INFO. */
static sdb_status client_list(struct resp_call *call)
{
    const struct resp_connection *only = call->command->variant ? call->connection : NULL;
    struct buffer *text = &call->service->value;
    struct client_filter filter = {0};

    if (call->count == 4 && resp_arg_is(call, 2, "type"))
        TRY(client_type_arg(call, 3, &filter.type));
    else if (call->count > 3 && resp_arg_is(call, 2, "id") && call->count < 1000)
        filter = (struct client_filter){.first_id = 3, .end_id = call->count};
    else if (call->count > 2) return REFUSE(call, RESP_SYNTAX_ERROR);
    text->size = 0;
    for (const struct resp_connection *c = call->service->connections; c; c = c->next)
        if (only ? c == only : passes_filter(call, &filter, c)) TRY(describe_client(c, text));
    return sdb__reply_verbatim(call->reply, (sdb_slice){text->data, text->size});
}

static sdb_status read_kill_filter(struct resp_call *call, struct client_filter *filter)
{
    uint64_t id;

    for (size_t i = 2; i < call->count; i += 2) {
        if (i + 1 == call->count) return REFUSE(call, RESP_SYNTAX_ERROR);
        if (resp_arg_is(call, i, "id")) {
            TRY(sdb__resp_count_arg(call, i + 1, 1, "ERR client-id should be greater than 0", &id));
            filter->first_id = i + 1;
            filter->end_id = i + 2;
        } else if (resp_arg_is(call, i, "type")) {
            TRY(client_type_arg(call, i + 1, &filter->type));
        } else if (resp_arg_is(call, i, "addr")) {
            filter->address = &call->args[i + 1];
        } else if (resp_arg_is(call, i, "skipme") &&
                   (resp_arg_is(call, i + 1, "yes") || resp_arg_is(call, i + 1, "no"))) {
            filter->skips_caller = resp_arg_is(call, i + 1, "yes");
        } else {
            return REFUSE(call, RESP_SYNTAX_ERROR "; the filters are ID, TYPE, ADDR and SKIPME");
        }
    }
    return SDB_OK;
}

static sdb_status client_kill(struct resp_call *call)
{
    struct client_filter filter = {.skips_caller = call->count > 3};
    int64_t count = 0;

    if (call->count == 3) filter.address = &call->args[2];
    else TRY(read_kill_filter(call, &filter));
    for (struct resp_connection *c = call->service->connections; c; c = c->next) {
        if (!passes_filter(call, &filter, c)) continue;
        count++;
        if (c == call->connection) c->is_quitting = true;
        else sdb__stream_abort(c->stream);
    }
    if (call->count > 3) return sdb__reply_integer(call->reply, count);
    return count ? sdb__reply_simple(call->reply, "OK") : REFUSE(call, "ERR No such client");
}

static sdb_status client_unblock(struct resp_call *call)
{
    const bool with_error = resp_arg_is(call, 3, "error");
    struct resp_connection *c;
    bool is_blocked;
    int64_t id;

    if (call->count > 4 || (call->count == 4 && !with_error && !resp_arg_is(call, 3, "timeout")))
        return REFUSE(call, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    TRY(sdb__resp_integer_arg(call, 2, &id));
    c = sdb__resp_find_connection(call->service, (uint64_t)id);
    is_blocked = c && c->blocked && resp_may_manage(call->connection, c);
    if (is_blocked) sdb__resp_time_out(c, with_error);
    return sdb__reply_integer(call->reply, is_blocked);
}

static sdb_status run_client_reply(struct resp_call *call)
{
    struct resp_connection *c = call->connection;

    if (resp_arg_is(call, 2, "on")) c->reply_mode = RESP_REPLY_ON;
    else if (resp_arg_is(call, 2, "off")) c->reply_mode = RESP_REPLY_OFF;
    else if (!resp_arg_is(call, 2, "skip")) return sdb__reply_error(call->reply, RESP_SYNTAX_ERROR);
    else if (c->reply_mode != RESP_REPLY_OFF) c->reply_mode = RESP_REPLY_SKIP;
    c->is_muted = c->reply_mode != RESP_REPLY_ON;
    return sdb__reply_simple(call->reply, "OK");
}

RESP_COMMAND(client_kill)
RESP_COMMAND(client_list)
RESP_COMMAND(client_unblock)

const struct resp_command sdb__resp_client_commands[] = {
    {"client|info", run_client_list, 2, RESP_SESSION, 0, 0, 0, true},
    {"client|kill", run_client_kill, -3, RESP_SESSION, 0, 0, 0, 0},
    {"client|list", run_client_list, -2, RESP_SESSION, 0, 0, 0, false},
    {"client|reply", run_client_reply, 3, RESP_SESSION, 0, 0, 0, 0},
    {"client|unblock", run_client_unblock, -3, RESP_SESSION, 0, 0, 0, 0},
    {0}};
