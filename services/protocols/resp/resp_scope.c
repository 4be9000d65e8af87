/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_scope.c: checks the keys of a command against the token's scope. A command that has no key
 * positions in its table, and is not listed here, is refused. The node that has the client's
 * connection checks, before it queues or forwards the command. The commands of a script, and the
 * keys in options, are checked where they run.
 */
#include "services/protocols/resp/resp_stream.h"
#include "sql-lite-frontend/expr/sql_feature.h"

static const char commands_without_data[] =
    "client* command config|get discard echo exec info multi ping readonly readwrite role "
    "script|exists script|load time unwatch wait";
/* These write the key in their first argument, and only read the others. */
static const char commands_storing_first[] =
    "geosearchstore pfmerge sdiffstore sinterstore sunionstore zdiffstore zinterstore zrangestore "
    "zunionstore";

/* Returns the bytes that every match of a glob pattern begins with. */
static sdb_slice scoped_pattern_prefix(sdb_slice pattern)
{
    size_t size = 0;

    while (size < pattern.size && !strchr("*?[\\", ((const char *)pattern.data)[size])) size++;
    return (sdb_slice){pattern.data, size};
}

static sdb_slice scoped_scan_pattern(const struct resp_call *call)
{
    sdb_slice pattern = {"", 0};

    for (size_t i = 2; i + 1 < call->count; i += 2)
        if (sdb__resp_is_word(call->args[i], "match")) pattern = call->args[i + 1];
    return pattern;
}

static sdb_status check_scoped_key(const struct resp_call *call, const struct token_scope *scope,
                                   sdb_slice key)
{
    struct scope_need need = {SCOPE_KEYSPACE, scope_name(call->space),
                              .writes = call->command->flags & RESP_WRITE, .prefix = key};

    if (resp_is_stream_command(call->command) && sdb__xstream_names_topic(call, key, &need.name))
        need.kind = SCOPE_TOPIC;
    return sdb__scope_check(scope, need);
}

static bool is_source_key(const struct resp_call *call, size_t at)
{
    const char *name = call->command->name;
    sdb_slice topic;

    /* Where streams are topics, a read grant on keys must not let COPY reach their messages. */
    if (strcmp(name, "copy") == 0)
        return at == 1 && !sdb__xstream_names_topic(call, call->args[at], &topic);
    if (strcmp(name, "bitop") == 0) return at > 2;
    return at > 1 && sdb__words_contain(commands_storing_first, name);
}

static sdb_status check_scoped_source(const struct resp_call *call, const struct token_scope *scope,
                                      sdb_slice key)
{
    return sdb__scope_check(
        scope, (struct scope_need){SCOPE_KEYSPACE, scope_name(call->space), .prefix = key});
}

static sdb_status check_scoped_keys(struct resp_call *call, const struct token_scope *scope)
{
    struct resp_keys keys;

    if (!sdb__resp_find_keys(call, &keys)) return FAIL(SDB_INVALID, "syntax error");
    if (!keys.first)
        return FAIL(SDB_DENIED, "a scoped token cannot use the '%s' command", call->command->name);
    if (keys.extra) TRY(check_scoped_key(call, scope, call->args[keys.extra]));
    for (size_t at = keys.first; at < keys.end; at += keys.step)
        TRY(is_source_key(call, at) ? check_scoped_source(call, scope, call->args[at])
                                    : check_scoped_key(call, scope, call->args[at]));
    return SDB_OK;
}

static sdb_status require_need(struct resp_call *call, struct scope_need need)
{
    const struct credential credential = call->connection->credential;
    const sdb_status status =
        credential.is_scoped ? sdb__auth_require(call->service->server, credential, need) : SDB_OK;

    return status == SDB_DENIED ? REFUSE(call, "NOPERM %s", sdb_errmsg()) : status;
}

sdb_status sdb__resp_require_key(struct resp_call *call, sdb_slice key, bool writes)
{
    const struct scope_need need = {SCOPE_KEYSPACE, scope_name(call->space), writes, key, false};

    return require_need(call, need);
}

sdb_status sdb__resp_require_stream(struct resp_call *call, sdb_slice key, bool writes)
{
    struct scope_need need = {SCOPE_KEYSPACE, scope_name(call->space), writes, key, false};

    if (sdb__xstream_names_topic(call, key, &need.name)) need.kind = SCOPE_TOPIC;
    return require_need(call, need);
}

sdb_status sdb__resp_check_scope(struct resp_call *call)
{
    const struct resp_connection *c = call->connection;
    const char *name = call->command->name;
    struct token_scope scope;

    if (!c->credential.is_scoped || call->command->flags & (RESP_NO_AUTH | RESP_SCRIPT) ||
        sdb__words_contain(commands_without_data, name))
        return SDB_OK;
    /* The commands of a block are checked as they are queued, against the present keyspace. */
    if (strcmp(name, "select") == 0)
        return c->in_multi ? FAIL(SDB_DENIED, "a scoped token cannot SELECT inside MULTI") : SDB_OK;
    TRY((call->service->origin ? sdb__auth_scope : sdb__auth_cached_scope)(call->service->server,
                                                                           c->credential, &scope));
    if (sdb__words_contain("dbsize flushdb randomkey", name))
        return check_scoped_key(call, &scope, (sdb_slice){"", 0});
    if (strcmp(name, "keys") == 0)
        return check_scoped_key(call, &scope, scoped_pattern_prefix(call->args[1]));
    if (strcmp(name, "scan") == 0)
        return check_scoped_key(call, &scope, scoped_pattern_prefix(scoped_scan_pattern(call)));
    return check_scoped_keys(call, &scope);
}
