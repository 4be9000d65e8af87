/* SPDX-License-Identifier: Apache-2.0 */
/* crdt_json.c: CRDT updates from JSON, and CRDT values as JSON. A map's field is "NAME:TYPE". */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/cluster/crdt/crdt_operator.h"
#include "engine/text/hex.h"
#include "engine/text/json_fields.h"
#include "engine/text/utf8.h"
#include "services/protocols/rest/query_values.h"
#include "services/replication/crdt/crdt_service.h"

/* ---- updates ------------------------------------------------------------------------------ */

enum { TYPE, OP, PATH, CONTEXT, VALUE, AMOUNT, POSITION, LENGTH, TIMESTAMP, MEMBERS };

/* The members from VALUE on that each action takes. */
static const struct {
    unsigned required, optional;
} arguments[] = {
    [SDB_CRDT_INCREMENT] = {0, 1 << AMOUNT},
    [SDB_CRDT_ADD] = {1 << VALUE, 0},
    [SDB_CRDT_REMOVE] = {1 << VALUE, 0},
    [SDB_CRDT_ASSIGN] = {1 << VALUE, 1 << TIMESTAMP},
    [SDB_CRDT_CLEAR] = {0, 0},
    [SDB_CRDT_SPLICE] = {1 << POSITION, 1 << LENGTH | 1 << VALUE},
};

static sdb_status parse_type(const char *name, sdb_crdt_type *out_type)
{
    for (*out_type = SDB_CRDT_G_COUNTER; *out_type <= SDB_CRDT_TEXT; ++*out_type)
        if (!strcmp(name, sdb_crdt_type_name(*out_type))) return SDB_OK;
    return FAIL(SDB_INVALID, "unknown type \"%.40s\": use g-counter, pn-counter, g-set, 2p-set, "
                             "or-set, lww-register, mv-register, map or text", name);
}

static sdb_status parse_action(const char *name, sdb_crdt_action *out_action)
{
    for (*out_action = SDB_CRDT_INCREMENT; *out_action <= SDB_CRDT_SPLICE; ++*out_action)
        if (!strcmp(name, sdb__crdt_action_name(*out_action))) return SDB_OK;
    return FAIL(SDB_INVALID,
                "unknown op \"%.40s\": use increment, add, remove, assign, clear or splice", name);
}

static sdb_status check_arguments(const struct json_field *members, sdb_crdt_action action)
{
    for (unsigned i = VALUE; i < MEMBERS; i++) {
        if (arguments[action].required >> i & 1)
            TRY(sdb__field_require(&members[i]));
        else if (members[i].value.from && !(arguments[action].optional >> i & 1))
            return FAIL(SDB_INVALID, "%s does not take \"%s\"", sdb__crdt_action_name(action),
                        members[i].name);
    }
    return SDB_OK;
}

static sdb_status read_path(struct json array, struct arena *arena, sdb_crdt_path *path)
{
    static const char expected[] = "\"path\" must be an array of strings like \"likes:g-counter\"";
    sdb_crdt_field *fields = sdb__arena_alloc(arena, SDB_CRDT_DEPTH_MAX * sizeof *fields);
    struct json_steps steps = {.of = array};

    if (!fields) return SDB_NOMEM;
    if (*array.from != '[') return FAIL(SDB_INVALID, expected);
    for (path->fields = fields; sdb__json_next(&steps); path->depth++, fields++) {
        char *colon;

        if (path->depth == SDB_CRDT_DEPTH_MAX)
            return FAIL(SDB_LIMIT, "a path has at most %d fields", SDB_CRDT_DEPTH_MAX);
        if (*steps.value.from != '"') return FAIL(SDB_INVALID, expected);
        TRY(sdb__field_text(&(struct json_field){"path", steps.value}, arena, &fields->name));
        colon = strrchr(fields->name, ':');
        if (!colon) return FAIL(SDB_INVALID, expected);
        *colon = '\0';
        TRY(parse_type(colon + 1, &fields->type));
    }
    return SDB_OK;
}

static sdb_status read_value(struct json json, struct arena *arena, sdb_slice *out_value)
{
    struct value value;
    sdb_status status;

    if (*json.from == '"') return sdb__fields_decode_string(json, arena, out_value);
    status = sdb__query_value_read(json, arena, &value);
    if (status == SDB_NOMEM) return status;
    if (status != SDB_OK || value.type != VALUE_BLOB)
        return FAIL(SDB_INVALID, "\"value\" must be a string, or {\"base64\":\"...\"} for bytes");
    *out_value = (sdb_slice){value.data, value.size};
    return SDB_OK;
}

sdb_status sdb__crdt_json_read_version(sdb_slice text, struct arena *arena, sdb_slice *out_version)
{
    uint8_t *bytes = sdb__arena_alloc(arena, text.size / 2 + 1);
    size_t size = 0;

    if (!bytes) return SDB_NOMEM;
    size = hex_decode(text.data, text.size, bytes);
    if (!size || 2 * size != text.size)
        return FAIL(SDB_INVALID, "not a CRDT version: use the \"version\" of a read");
    *out_version = (sdb_slice){bytes, size};
    return SDB_OK;
}

sdb_status sdb__crdt_json_read_timestamp(const struct json_field *field, uint64_t *out_timestamp)
{
    struct json json = field->value;
    int64_t number;

    if (!json.from) return SDB_OK;
    if (*json.from != '"' ||
        !sdb__fields_decode_integer(json.from + 1, json_size(json) - 2, &number) || number < 0)
        return FAIL(SDB_INVALID, "\"%s\" must be a string of digits, below 2^63", field->name);
    *out_timestamp = (uint64_t)number;
    return SDB_OK;
}

static sdb_status read_arguments(const struct json_field *members, struct arena *arena,
                                 sdb_crdt_update *update)
{
    struct json amount = members[AMOUNT].value;
    const char *version = NULL;

    if (members[PATH].value.from) TRY(read_path(members[PATH].value, arena, &update->path));
    if (members[VALUE].value.from) TRY(read_value(members[VALUE].value, arena, &update->value));
    if (amount.from && !sdb__fields_decode_integer(amount.from, json_size(amount), &update->amount))
        return FAIL(SDB_INVALID, "\"amount\" must be a 64-bit integer");
    TRY(sdb__field_number(&members[POSITION], 0, INT64_MAX, &update->position));
    TRY(sdb__field_number(&members[LENGTH], 0, INT64_MAX, &update->length));
    TRY(sdb__crdt_json_read_timestamp(&members[TIMESTAMP], &update->timestamp));
    TRY(sdb__field_text(&members[CONTEXT], arena, &version));
    if (!version) return SDB_OK;
    return sdb__crdt_json_read_version((sdb_slice){version, strlen(version)}, arena,
                                       &update->context);
}

sdb_status sdb__crdt_json_read_update(sdb_slice body, struct arena *arena, sdb_crdt_type *out_type,
                                      sdb_crdt_update *out_update)
{
    struct json_field members[MEMBERS] = {
        {.name = "type"},     {.name = "op"},     {.name = "path"},
        {.name = "version"},  {.name = "value"},  {.name = "amount"},
        {.name = "position"}, {.name = "length"}, {.name = "timestamp"}};
    const char *type = "", *action = "";

    *out_update = (sdb_crdt_update){.size = sizeof *out_update, .amount = 1};
    TRY(sdb__fields_of_body(body.data, body.size, members, MEMBERS));
    TRY(sdb__field_require(&members[TYPE]));
    TRY(sdb__field_require(&members[OP]));
    TRY(sdb__field_text(&members[TYPE], arena, &type));
    TRY(sdb__field_text(&members[OP], arena, &action));
    TRY(parse_type(type, out_type));
    TRY(parse_action(action, &out_update->action));
    TRY(check_arguments(members, out_update->action));
    return read_arguments(members, arena, out_update);
}

/* ---- values ------------------------------------------------------------------------------- */

/* One array or object being written. Nesting is bounded by SDB_CRDT_DEPTH_MAX. */
struct container {
    struct text_writer *out;
    sdb_crdt *crdt;
    sdb_crdt_field *fields; /* the path to it */
    size_t depth, count;
};

static sdb_status write_value(struct container *container, sdb_crdt_type type);

static sdb_status write_element(void *context, sdb_slice value)
{
    struct container *container = context;

    if (container->count++) write_text(container->out, ",");
    if (utf8_is_valid(value.data, value.size)) {
        sdb__write_string(container->out, value.data, value.size);
    } else {
        write_text(container->out, "{\"base64\":");
        sdb__write_base64(container->out, value.data, value.size);
        write_text(container->out, "}");
    }
    return SDB_OK;
}

static sdb_status write_field(void *context, sdb_crdt_field field)
{
    struct container *map = context, inner = {map->out, map->crdt, map->fields, map->depth + 1, 0};
    char name[SDB_CRDT_NAME_MAX + sizeof ":lww-register"];

    (void)snprintf(name, sizeof name, "%s:%s", field.name, sdb_crdt_type_name(field.type));
    if (map->count++) write_text(map->out, ",");
    write_cstring(map->out, name);
    write_text(map->out, ":");
    map->fields[map->depth] = field;
    return write_value(&inner, field.type);
}

static sdb_status write_value(struct container *container, sdb_crdt_type type)
{
    const sdb_crdt_path path = {container->fields, container->depth};
    struct text_writer *out = container->out;
    sdb_encoded text = {.allocator = out->allocator};
    int64_t number;

    switch (type) {
    case SDB_CRDT_G_COUNTER:
    case SDB_CRDT_PN_COUNTER:
        TRY(sdb_crdt_counter(container->crdt, &path, &number));
        sdb__write_int(out, number);
        break;
    case SDB_CRDT_LWW_REGISTER:
        TRY(sdb_crdt_values(container->crdt, &path, write_element, container));
        if (!container->count) write_text(out, "null");
        break;
    case SDB_CRDT_MAP:
        write_text(out, "{");
        TRY(sdb_crdt_fields(container->crdt, &path, write_field, container));
        write_text(out, "}");
        break;
    case SDB_CRDT_TEXT:
        TRY(sdb_crdt_text(container->crdt, &text));
        sdb__write_string(out, text.data, text.size);
        sdb_encoded_done(&text);
        break;
    default:
        write_text(out, "[");
        TRY(sdb_crdt_values(container->crdt, &path, write_element, container));
        write_text(out, "]");
    }
    return SDB_OK;
}

sdb_status sdb__crdt_json_write(struct text_writer *out, sdb_crdt *crdt)
{
    sdb_crdt_field fields[SDB_CRDT_DEPTH_MAX];
    sdb_encoded version = {.allocator = out->allocator};
    sdb_crdt_type type = sdb_crdt_type_of(crdt);

    sdb__write_format(out, "{\"type\":\"%s\",\"value\":", sdb_crdt_type_name(type));
    TRY(write_value(&(struct container){out, crdt, fields, 0, 0}, type));
    TRY(sdb_crdt_version(crdt, &version));
    write_text(out, ",\"version\":\"");
    sdb__write_hex(out, version.data, version.size);
    write_text(out, "\"}\n");
    sdb_encoded_done(&version);
    return SDB_OK;
}
