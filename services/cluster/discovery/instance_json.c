/* SPDX-License-Identifier: Apache-2.0 */
/* instance_json.c: reads a registration, and writes an instance. */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/cluster/discovery/discovery.h"

enum { MIN_MS = 100, MAX_MS = 86400000, MAX_TIMEOUT_MS = 60000, MAX_THRESHOLD = 100 };
enum { DEFAULT_INTERVAL_MS = 5000, DEFAULT_TIMEOUT_MS = 2000, DEFAULT_FAILURES = 3 };

/* ---- reading ------------------------------------------------------------------------------ */

/* A name whose last label starts with a digit is a mistyped IP address. */
static bool is_host_name(const char *name)
{
    if (strlen(name) > URL_HOST_MAX) return false;
    for (;;) {
        size_t size = 0;

        while (ascii_is_alnum(name[size]) || name[size] == '-' || name[size] == '_') size++;
        if (!size || size > CATALOG_NAME_MAX) return false;
        if (name[size] != '.') return !name[size] && !ascii_is_digit(*name);
        name += size + 1;
    }
}

/* A container's default host name is one label of hexadecimal digits. */
static bool is_valid_address(const char *address)
{
    struct net_address parsed;
    const size_t size = strspn(address, "0123456789abcdef");

    return sdb__address_from_host(address, 0, &parsed) || is_host_name(address) ||
           (size == 12 && !address[size]);
}

static sdb_status read_tags(const struct json_field *field, struct arena *arena,
                            struct catalog_instance *instance)
{
    struct json_steps item = {.of = field->value};

    if (!field->value.from) return SDB_OK;
    if (*field->value.from != '[') return FAIL(SDB_INVALID, "\"tags\" must be an array of strings");
    while (sdb__json_next(&item)) {
        const char **tag = &instance->tags[instance->tag_count];

        if (instance->tag_count++ == CATALOG_MAX_TAGS)
            return FAIL(SDB_LIMIT, "an instance may have at most %d tags", CATALOG_MAX_TAGS);
        TRY(sdb__field_text(&(struct json_field){"tags[]", item.value}, arena, tag));
        if (!**tag || strlen(*tag) > CATALOG_NAME_MAX)
            return FAIL(SDB_INVALID, "a tag must have 1 to %d bytes", CATALOG_NAME_MAX);
    }
    return SDB_OK;
}

static sdb_status read_meta(const struct json_field *field, struct arena *arena,
                            struct catalog_instance *instance)
{
    struct json_steps member = {.of = field->value};

    if (!field->value.from) return SDB_OK;
    if (*field->value.from != '{')
        return FAIL(SDB_INVALID, "\"meta\" must be an object whose values are strings");
    while (sdb__json_next(&member)) {
        const char **pair;

        if (instance->meta_count == CATALOG_MAX_META)
            return FAIL(SDB_LIMIT, "\"meta\" may have at most %d members", CATALOG_MAX_META);
        pair = instance->meta[instance->meta_count];
        TRY(sdb__field_text(&(struct json_field){"meta", member.key}, arena, &pair[0]));
        TRY(sdb__field_text(&(struct json_field){"meta.*", member.value}, arena, &pair[1]));
        for (size_t i = 0; i < instance->meta_count; i++)
            if (strcmp(instance->meta[i][0], pair[0]) == 0)
                return FAIL(SDB_INVALID, "\"meta\" has a member twice");
        instance->meta_count++;
    }
    return SDB_OK;
}

/* Makes the target of a check from the instance's own address and port. */
static sdb_status use_own_address(struct catalog_instance *instance, const char *scheme,
                                  const char *path, struct arena *arena)
{
    const bool is_v6 = strchr(instance->address, ':') != NULL;
    const size_t capacity = strlen(instance->address) + strlen(path) + 32;
    char *target = sdb__arena_alloc(arena, capacity);

    if (!target) return SDB_NOMEM;
    (void)snprintf(target, capacity, "%s%s%s%s:%u%s", scheme, is_v6 ? "[" : "", instance->address,
                   is_v6 ? "]" : "", instance->port, path);
    instance->check.target = target;
    return SDB_OK;
}

static sdb_status read_target(const struct json_field *http, const struct json_field *tcp,
                              struct arena *arena, struct catalog_instance *instance)
{
    struct check_spec *check = &instance->check;

    if (!http->value.from == !tcp->value.from)
        return FAIL(SDB_INVALID, "\"check\" needs exactly one of \"http\" and \"tcp\"");
    check->type = http->value.from ? CHECK_HTTP : CHECK_TCP;
    if (tcp->value.from && *tcp->value.from == 't') return use_own_address(instance, "", "", arena);
    TRY(sdb__field_text(check->type == CHECK_HTTP ? http : tcp, arena, &check->target));
    if (check->type == CHECK_TCP || *check->target != '/') return SDB_OK;
    return use_own_address(instance, "http://", check->target, arena);
}

static sdb_status read_check(const struct json_field *field, struct arena *arena,
                             struct catalog_instance *instance)
{
    struct json_field fields[] = {{.name = "http"},       {.name = "tcp"},
                                  {.name = "interval_ms"}, {.name = "timeout_ms"},
                                  {.name = "successes"},  {.name = "failures"}};
    uint64_t interval_ms = DEFAULT_INTERVAL_MS, timeout_ms = DEFAULT_TIMEOUT_MS;
    uint64_t successes = 1, failures = DEFAULT_FAILURES;

    if (!field->value.from) return SDB_OK;
    if (*field->value.from != '{') return FAIL(SDB_INVALID, "\"check\" must be an object");
    TRY(sdb__fields_find(field->value, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_number(&fields[2], MIN_MS, MAX_MS, &interval_ms));
    TRY(sdb__field_number(&fields[3], MIN_MS / 10, MAX_TIMEOUT_MS, &timeout_ms));
    TRY(sdb__field_number(&fields[4], 1, MAX_THRESHOLD, &successes));
    TRY(sdb__field_number(&fields[5], 1, MAX_THRESHOLD, &failures));
    instance->check = (struct check_spec){CHECK_NONE, "", (uint32_t)interval_ms,
                                          (uint32_t)timeout_ms, (uint8_t)successes,
                                          (uint8_t)failures};
    return read_target(&fields[0], &fields[1], arena, instance);
}

sdb_status sdb__instance_parse(const char *body, size_t size, struct arena *arena,
                               struct catalog_instance *out_instance)
{
    struct json_field fields[] = {{.name = "address"}, {.name = "port"}, {.name = "weight"},
                                  {.name = "ttl_ms"},  {.name = "tags"}, {.name = "meta"},
                                  {.name = "check"}};
    uint64_t port = 0, weight = 1, ttl_ms = 0;

    *out_instance = (struct catalog_instance){.address = "", .check.target = "", .output = ""};
    TRY(sdb__fields_of_body(body, size, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_require(&fields[0]));
    TRY(sdb__field_require(&fields[1]));
    TRY(sdb__field_text(&fields[0], arena, &out_instance->address));
    if (!is_valid_address(out_instance->address))
        return FAIL(SDB_INVALID, "\"address\" must be an IP address or a host name, without "
                                 "brackets or a port");
    TRY(sdb__field_number(&fields[1], 1, UINT16_MAX, &port));
    TRY(sdb__field_number(&fields[2], 0, UINT16_MAX, &weight));
    TRY(sdb__field_number(&fields[3], MIN_MS, MAX_MS, &ttl_ms));
    out_instance->port = (uint16_t)port;
    out_instance->weight = (uint16_t)weight;
    out_instance->ttl_ms = (uint32_t)ttl_ms;
    TRY(read_tags(&fields[4], arena, out_instance));
    TRY(read_meta(&fields[5], arena, out_instance));
    return read_check(&fields[6], arena, out_instance);
}

/* ---- writing ------------------------------------------------------------------------------ */

static void write_check(struct text_writer *out, const struct catalog_instance *instance)
{
    const struct check_spec *check = &instance->check;

    write_text(out, check->type == CHECK_HTTP ? ",\"check\":{\"http\":" : ",\"check\":{\"tcp\":");
    write_cstring(out, check->target);
    sdb__write_format(out, ",\"interval_ms\":%u,\"timeout_ms\":%u,\"successes\":%u,"
                      "\"failures\":%u}", check->interval_ms, check->timeout_ms, check->successes,
                      check->failures);
    if (!*instance->output) return;
    write_text(out, ",\"reason\":");
    write_cstring(out, instance->output);
}

void sdb__instance_write(struct text_writer *out, const char *id,
                         const struct catalog_instance *instance)
{
    static const char *const health_names[] = {"passing", "starting", "failing"};

    sdb__write_format(out, "{\"id\":\"%s\",\"address\":", id);
    write_cstring(out, instance->address);
    sdb__write_format(out, ",\"port\":%u,\"weight\":%u,\"health\":\"%s\",\"tags\":[",
                      instance->port, instance->weight, health_names[instance->health]);
    for (size_t i = 0; i < instance->tag_count; i++) {
        if (i) write_text(out, ",");
        write_cstring(out, instance->tags[i]);
    }
    write_text(out, "],\"meta\":{");
    for (size_t i = 0; i < instance->meta_count; i++) {
        if (i) write_text(out, ",");
        write_cstring(out, instance->meta[i][0]);
        write_text(out, ":");
        write_cstring(out, instance->meta[i][1]);
    }
    write_text(out, "}");
    if (instance->ttl_ms) sdb__write_format(out, ",\"ttl_ms\":%u", instance->ttl_ms);
    if (instance->check.type != CHECK_NONE) write_check(out, instance);
    write_text(out, "}");
}
