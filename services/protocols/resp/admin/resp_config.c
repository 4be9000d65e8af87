/* SPDX-License-Identifier: Apache-2.0 */
/* resp_config.c: CONFIG GET, which also answers what clients ask at start-up, and CONFIG SET. */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "services/core/settings.h"
#include "services/protocols/resp/resp_store.h"

#define ALL_EVENT_CLASSES "g$lshzxetd"

enum { CONFIG_TEXT_MAX = 32 };
enum parameter { PARAMETER_EVENTS, PARAMETER_MAX_BYTES, PARAMETER_POLICY, PARAMETER_COUNT };

static const char *const parameter_names[PARAMETER_COUNT] = {"notify-keyspace-events", "maxmemory",
                                                             "maxmemory-policy"};

static const char *parse_events(sdb_slice text, char *to)
{
    static const char letters[] = ALL_EVENT_CLASSES "KE";
    const bool has_all = memchr(text.data, 'A', text.size);

    for (const char *at = text.data; at < (const char *)text.data + text.size; at++)
        if (*at != 'A' && !memchr(letters, *at, sizeof letters - 1))
            return "Invalid event class character. Use 'Ag$lshzxeKEtd'; sdb lacks 'm' and 'n'.";
    for (size_t i = 0; letters[i]; i++)
        if ((has_all && i < strlen(ALL_EVENT_CLASSES)) || memchr(text.data, letters[i], text.size))
            *to++ = letters[i];
    *to = '\0';
    return NULL;
}

static const char *parse_size(sdb_slice text, uint64_t *out_bytes)
{
    static const struct {
        const char *name;
        uint64_t bytes;
    } units[] = {{"", 1},        {"b", 1},        {"k", 1000},       {"kb", 1 << 10},
                 {"m", 1000000}, {"mb", 1 << 20}, {"g", 1000000000}, {"gb", 1 << 30}};
    const char *bytes = text.data;
    size_t digits = 0;
    int64_t number;

    while (digits < text.size && ascii_is_digit(bytes[digits])) digits++;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        if (sdb__resp_is_word((sdb_slice){bytes + digits, text.size - digits}, units[i].name) &&
            sdb__resp_parse_integer((sdb_slice){bytes, digits}, &number) &&
            !__builtin_mul_overflow((uint64_t)number, units[i].bytes, out_bytes))
            return NULL;
    return "argument must be a memory value";
}

/* Returns NULL, or why the value is refused. */
static const char *parse_parameter(enum parameter parameter, sdb_slice text,
                                   struct resp_config *config)
{
    if (parameter == PARAMETER_EVENTS) return parse_events(text, config->events);
    if (parameter == PARAMETER_MAX_BYTES) return parse_size(text, &config->max_bytes);
    for (enum resp_policy policy = RESP_NO_EVICTION; policy < RESP_POLICY_COUNT; policy++) {
        if (!sdb__resp_is_word(text, resp_policy_name(policy))) continue;
        config->policy = policy;
        return NULL;
    }
    return "argument(s) must be one of the following: noeviction, allkeys-lru, allkeys-lfu";
}

static sdb_slice parameter_key(enum parameter parameter, char to[CONFIG_TEXT_MAX])
{
    (void)snprintf(to, CONFIG_TEXT_MAX, "%c%s", RESP_TAG_CONFIG, parameter_names[parameter]);
    return topic_text(to);
}

sdb_status sdb__resp_read_config(struct resp_call *call, struct resp_config *out_config)
{
    sdb_keyspace *shared;

    *out_config = (struct resp_config){0};
    TRY(sdb__resp_open_shared(call, false, &shared));
    for (enum parameter i = PARAMETER_EVENTS; shared && i < PARAMETER_COUNT; i++) {
        char key[CONFIG_TEXT_MAX];
        sdb_slice text;
        const sdb_status status = sdb_get(call->txn, shared, parameter_key(i, key), &text);

        if (status < 0) return status;
        if (status == SDB_OK && text.size && parse_parameter(i, text, out_config))
            return FAIL(SDB_CORRUPT, "the stored value of %s is not valid", parameter_names[i]);
    }
    return SDB_OK;
}

static sdb_status config_set(struct resp_call *call)
{
    struct resp_service *service = call->service;
    struct resp_config checked = service->config;
    char key[CONFIG_TEXT_MAX];
    sdb_keyspace *shared;

    if (call->count % 2) return REFUSE(call, RESP_SYNTAX_ERROR);
    for (int stores = 0; stores < 2; stores++) {
        for (size_t at = 2; at < call->count; at += 2) {
            enum parameter i = PARAMETER_EVENTS;
            const char *problem;

            while (!resp_arg_is(call, at, parameter_names[i]))
                if (++i == PARAMETER_COUNT)
                    return REFUSE(call, "ERR Unknown option or number of arguments for CONFIG SET "
                                        "- '%.*s'", QUOTE(call->args[at]));
            problem = parse_parameter(i, call->args[at + 1], &checked);
            if (problem)
                return REFUSE(call,
                              "ERR CONFIG SET failed (possibly related to argument '%s') - %s",
                              parameter_names[i], problem);
            if (!stores) continue;
            TRY(sdb__resp_open_shared(call, true, &shared));
            TRY(sdb_put(call->txn, shared, parameter_key(i, key), call->args[at + 1]));
        }
    }
    service->has_set_config = true;
    service->must_remeasure |= !resp_has_same_limit(&checked, &service->config);
    return sdb__reply_simple(call->reply, "OK");
}

/* Adds a parameter to the reply if a pattern asks for it. */
static void offer_parameter(struct resp_call *call, const char *name, const char *value,
                            size_t *count)
{
    for (size_t i = 2; i < call->count; i++) {
        if (!resp_arg_is(call, i, name) && !sdb__resp_glob_matches(call->args[i], topic_text(name)))
            continue;
        (void)sdb__reply_text(call->reply, name);
        (void)sdb__reply_text(call->reply, value);
        ++*count;
        return;
    }
}

static void offer_number(struct resp_call *call, const char *name, uint64_t value, size_t *count)
{
    char text[CONFIG_TEXT_MAX];

    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)value);
    offer_parameter(call, name, text, count);
}

static sdb_status config_get(struct resp_call *call)
{
    const size_t start = call->reply->bytes.size, classes = strlen(ALL_EVENT_CLASSES);
    const struct resp_service *service = call->service;
    struct resp_config config;
    char *events = config.events;
    size_t count = 0;

    TRY(sdb__resp_read_config(call, &config));
    if (strncmp(events, ALL_EVENT_CLASSES, classes) == 0) *(events += classes - 1) = 'A';
    offer_parameter(call, parameter_names[PARAMETER_EVENTS], events, &count);
    offer_number(call, parameter_names[PARAMETER_MAX_BYTES], config.max_bytes, &count);
    offer_parameter(call, parameter_names[PARAMETER_POLICY], resp_policy_name(config.policy),
                    &count);
    offer_parameter(call, "appendonly", "yes", &count);
    offer_parameter(call, "appendfsync", sdb__setting_text(service->server, "durability"), &count);
    offer_parameter(call, "save", "", &count);
    offer_parameter(call, "cluster-enabled", "no", &count);
    offer_number(call, "databases", RESP_DATABASES, &count);
    offer_number(call, "timeout", 0, &count);
    offer_number(call, "maxclients", service->server->max_connections, &count);
    offer_number(call, "proto-max-bulk-len", service->max_request, &count);
    offer_number(call, "lua-time-limit", service->script_timeout_ns / NET_MS, &count);
    return sdb__reply_end(call->reply, RESP_MAP, count, start);
}

RESP_COMMAND(config_get)
RESP_COMMAND(config_set)

const struct resp_command sdb__resp_config_commands[] = {
    {"config", sdb__resp_unknown_subcommand, -2, RESP_SUBCOMMANDS, 0, 0, 0, 0},
    {"config|get", run_config_get, -3, RESP_READ | RESP_NO_SCRIPT, 0, 0, 0, 0},
    {"config|set", run_config_set, -4, RESP_WRITE | RESP_NO_SCRIPT | RESP_CURSOR, 0, 0, 0, 0},
    {0}};
