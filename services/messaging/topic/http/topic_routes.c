/* SPDX-License-Identifier: Apache-2.0 */
/* topic_routes.c: the HTTP routes of topics. Writes run in a write batch, and reads on a worker. */
#include "services/core/json_schema.h"
#include "services/protocols/rest/query_values.h"
#include "services/messaging/topic/http/topic_service.h"

/* ---- publishing --------------------------------------------------------------------------- */

/* `fields` are NAME and NAME_base64. */
static sdb_status parse_part(const struct json_field fields[2], struct arena *arena,
                             sdb_slice *out_bytes)
{
    const char *text;

    if (!fields[1].value.from) return sdb__topic_parse_bytes(fields[0].value, arena, out_bytes);
    if (fields[0].value.from)
        return FAIL(SDB_INVALID, "give either \"%s\" or \"%s\"", fields[0].name, fields[1].name);
    TRY(sdb__field_text(&fields[1], arena, &text));
    return sdb__query_decode_base64(topic_text(text), arena, out_bytes);
}

static sdb_status parse_message(struct json object, struct arena *arena,
                                sdb_topic_message *out_message)
{
    struct json_field fields[] = {{.name = "value"},     {.name = "value_base64"},
                                  {.name = "key"},       {.name = "key_base64"},
                                  {.name = "partition"}, {.name = "headers"}};

    *out_message = (sdb_topic_message){0};
    TRY(sdb__fields_find(object, fields, sizeof fields / sizeof *fields));
    TRY(parse_part(fields, arena, &out_message->value));
    TRY(parse_part(fields + 2, arena, &out_message->key));
    return sdb__topic_parse_extras(fields + 4, arena, out_message);
}

sdb_status sdb__topic_parse_batch(struct json array, struct arena *arena,
                                  sdb_topic_message **out_messages, size_t *out_count)
{
    struct json_steps items = {.of = array};
    sdb_topic_message *messages = NULL;
    size_t count = 0, capacity = 0;

    if (!array.from || *array.from != '[')
        return FAIL(SDB_INVALID, "\"messages\" must be an array");
    for (; sdb__json_next(&items); count++) {
        sdb_status status;

        if (count == SDB_TOPIC_BATCH_MAX)
            return FAIL(SDB_LIMIT, "a batch may have at most %d messages", SDB_TOPIC_BATCH_MAX);
        if (count == capacity) {
            const sdb_topic_message *full = messages;

            capacity = 4 * capacity + 8;
            messages = sdb__arena_alloc(arena, capacity * sizeof *messages);
            if (!messages) return SDB_NOMEM;
            if (full) memcpy(messages, full, count * sizeof *messages);
        }
        status = parse_message(items.value, arena, &messages[count]);
        if (status != SDB_OK) return sdb__status_add(status, "messages[%zu]", count);
    }
    *out_messages = messages;
    *out_count = count;
    return SDB_OK;
}

static sdb_status publish(struct topic_change *change)
{
    struct json_field fields[] = {{.name = "messages"}, {.name = "producer"}, {.name = "sequence"}};
    struct text_writer *out = change->out;
    sdb_topic_message *messages = NULL;
    sdb_topic_producer producer;
    size_t count = 0;
    sdb_status status;

    TRY(sdb__fields_find(change->body, fields, sizeof fields / sizeof *fields));
    TRY(sdb__topic_parse_producer(fields + 1, &change->arena, &producer));
    TRY(sdb__topic_parse_batch(fields[0].value, &change->arena, &messages, &count));
    status = sdb_topic_publish(change->db, change->txn, change->topic,
                               producer.name ? &producer : NULL, messages, count);
    if (status != SDB_EXISTS) TRY(status);
    write_text(out, "{\"messages\":[");
    for (size_t i = 0; i < count && status == SDB_OK; i++) {
        write_text(out, i ? ",{\"partition\":" : "{\"partition\":");
        sdb__write_int(out, messages[i].partition);
        write_text(out, ",\"offset\":");
        sdb__write_int(out, (int64_t)messages[i].offset);
        write_text(out, "}");
    }
    write_text(out, status == SDB_OK ? "],\"duplicate\":false}\n" : "],\"duplicate\":true}\n");
    return SDB_OK;
}

/* ---- other changes ------------------------------------------------------------------------ */

static sdb_status create_topic(struct topic_change *change)
{
    sdb_topic_options options;
    sdb_keyspace *keyspace;

    TRY(sdb__topic_parse_options(change->body, &options));
    TRY(sdb__write_keyspace(change->request->server, TOPIC_KEYSPACE, &keyspace));
    return sdb_topic_create(change->db, change->txn, change->topic,
                            json_has_members(change->body) ? &options : NULL);
}

static sdb_status drop_topic(struct topic_change *change)
{
    return sdb_topic_drop(change->db, change->txn, change->topic);
}

static sdb_status drop_group(struct topic_change *change)
{
    return sdb_topic_drop_group(change->db, change->txn, change->topic, change->group);
}

static sdb_status leave_group(struct topic_change *change)
{
    return sdb_topic_leave(change->db, change->txn, change->topic, change->group,
                           topic_capture(change->request, 2));
}

static sdb_status seek_group(struct topic_change *change)
{
    return sdb__topic_seek_json(change->db, change->txn, change->topic, change->group,
                                change->body);
}

struct change_type {
    sdb_status (*apply)(struct topic_change *change);
};

sdb_status sdb__topic_begin_change(struct api_request *request, struct topic_change *out_change)
{
    const struct http_request *http = request->http;

    *out_change = (struct topic_change){request, request->server->db,
                                        .topic = topic_capture(request, 0),
                                        .group = topic_capture(request, 1),
                                        .arena.allocator = request->server->allocator};
    return http->body_size ? sdb__fields_parse(http->body, http->body_size, &out_change->body)
                           : sdb__fields_parse("{}", 2, &out_change->body);
}

static sdb_status apply_change(struct api_request *request, sdb_txn *txn, struct text_writer *out)
{
    const struct change_type *type = request->route->argument;
    struct topic_change change;
    sdb_status status;

    TRY(sdb__topic_begin_change(request, &change));
    change.txn = txn;
    change.out = out;
    status = type->apply(&change);
    sdb__arena_done(&change.arena);
    return status;
}

void sdb__topic_handle_change(struct api_request *request)
{
    sdb__api_write(request, apply_change, NULL);
}

/* ---- routes ------------------------------------------------------------------------------- */

#define INTEGER(name) "\"" name "\":" SCHEMA_INTEGER
#define STRING(name) "\"" name "\":" SCHEMA_STRING
#define BOOLEAN(name) "\"" name "\":" SCHEMA_BOOLEAN
#define LIST(name, members) "\"" name "\":" SCHEMA_ARRAY(SCHEMA_OBJECT(members))
#define JSON(members) {CONTENT_JSON, SCHEMA_OBJECT(members)}

#define OPTIONS                                                                                    \
    INTEGER("partitions") "," INTEGER("max_message_bytes") "," INTEGER("retention_ms") ","         \
    INTEGER("retention_messages") "," INTEGER("retention_bytes") "," INTEGER("compact_after_ms")   \
    "," INTEGER("tombstone_ms")
#define POSITION INTEGER("partition") "," INTEGER("offset")
#define TOPIC                                                                                      \
    STRING("name") ",\"options\":" SCHEMA_OBJECT(OPTIONS) ","                                      \
    LIST("partitions", INTEGER("partition") "," INTEGER("first_offset") "," INTEGER("next_offset") \
                       "," INTEGER("messages") "," INTEGER("bytes"))
#define GROUP                                                                                      \
    STRING("name") "," BOOLEAN("push") ","                                                         \
    LIST("partitions", POSITION "," INTEGER("lag") "," STRING("member"))
#define CONTENT                                                                                    \
    STRING("key") "," STRING("key_base64") ",\"value\":{}," STRING("value_base64")                 \
    ",\"headers\":{\"type\":\"object\"}"
#define MESSAGES LIST("messages", POSITION "," INTEGER("time_ms") "," CONTENT)
#define RANGES LIST("commit", INTEGER("partition") "," INTEGER("first") "," INTEGER("last"))

/* The flags, handler and argument of a route. */
#define WRITES(fn) ROUTE_WRITE_BATCH, sdb__topic_handle_change, &(const struct change_type){fn}
#define READS(fn) 0, sdb__api_job_handle, &(const struct api_job_type){.step = (fn)}

#define TOPIC_PATH "/v1/topics/{topic}"
#define GROUP_PATH TOPIC_PATH "/groups/{group}"

static const struct route_parameter list_parameters[] = {
    {"after", "string", "Continue after this name, the last of the previous page"},
    {"limit", "integer", "At most this many, up to 1000; the default is 100"},
    {NULL, NULL, NULL}};

static const struct route_parameter read_parameters[] = {
    {"partition", "integer", "The default is 0"},
    {"offset", "integer", "Start at this offset; the default is the oldest message"},
    {"time_ms", "integer", "Skip the messages before this Unix time"},
    {"limit", "integer", "At most this many messages, up to 10000; the default is 100"},
    {"wait_ms", "integer", "Wait this long for a message, up to 60000"},
    {NULL, NULL, NULL}};

const struct route sdb__topic_routes[] = {
    {"GET", "/v1/topics", SDB_ROLE_READ, READS(sdb__topic_list_step), .summary = "List topics",
     .query = list_parameters, .reply = JSON(LIST("topics", TOPIC) "," BOOLEAN("more")),
     .scope = {.rule = SCOPE_BY_HANDLER}},
    {"PUT", TOPIC_PATH, SDB_ROLE_WRITE, WRITES(create_topic),
     .summary = "Create a topic, or replace its options", .body = JSON(OPTIONS), .status = 204,
     .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"GET", TOPIC_PATH, SDB_ROLE_READ, READS(sdb__topic_show_step),
     .summary = "Show a topic's options and partitions", .reply = JSON(TOPIC),
     .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"DELETE", TOPIC_PATH, SDB_ROLE_WRITE, WRITES(drop_topic),
     .summary = "Delete a topic with its messages and groups", .status = 204,
     .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"POST", TOPIC_PATH "/messages", SDB_ROLE_WRITE, WRITES(publish),
     .summary = "Publish a batch of messages atomically",
     .body = JSON(LIST("messages", INTEGER("partition") "," CONTENT) "," STRING("producer") ","
                  INTEGER("sequence")),
     .reply = JSON(LIST("messages", POSITION) "," BOOLEAN("duplicate")),
     .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"GET", TOPIC_PATH "/messages", SDB_ROLE_READ, 0, sdb__topic_handle_wait,
     &(const struct api_job_type){.step = sdb__topic_read_step},
     .summary = "Read a partition from an offset or a time", .query = read_parameters,
     .reply = JSON(MESSAGES "," INTEGER("next_offset")), .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"GET", TOPIC_PATH "/groups", SDB_ROLE_READ, READS(sdb__topic_list_step),
     .summary = "List a topic's consumer groups", .query = list_parameters,
     .reply = JSON(LIST("groups", GROUP) "," BOOLEAN("more")),
     .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"GET", GROUP_PATH, SDB_ROLE_READ, READS(sdb__topic_show_step),
     .summary = "Show a group's offsets, lag and members", .reply = JSON(GROUP),
     .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"DELETE", GROUP_PATH, SDB_ROLE_WRITE, WRITES(drop_group),
     .summary = "Delete a group with its offsets and its push subscription", .status = 204,
     .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"POST", GROUP_PATH "/poll", SDB_ROLE_WRITE, ROUTE_WRITE_BATCH | ROUTE_TAKES,
     sdb__topic_handle_wait, &(const struct change_type){sdb__topic_apply_poll},
     .summary = "Join a group, commit the previous batch, and get the next one",
     .body = JSON(STRING("member") "," INTEGER("session_ms") "," INTEGER("limit") ","
                  INTEGER("wait_ms") "," BOOLEAN("auto_commit") "," RANGES),
     .reply = JSON(MESSAGES "," RANGES), .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"POST", GROUP_PATH "/commit", SDB_ROLE_WRITE, WRITES(sdb__topic_apply_commit),
     .summary = "Commit ranges of offsets", .body = JSON(RANGES), .status = 204,
     .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"POST", GROUP_PATH "/seek", SDB_ROLE_WRITE, WRITES(seek_group),
     .summary = "Move a group to an offset, a time or the end",
     .body = JSON(POSITION "," INTEGER("time_ms") "," BOOLEAN("end")), .status = 204,
     .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"DELETE", GROUP_PATH "/members/{member}", SDB_ROLE_WRITE, WRITES(leave_group),
     .summary = "Leave a group", .status = 204, .scope = {SCOPE_BY_NAME, SCOPE_TOPIC}},
    {"PUT", GROUP_PATH "/push", SDB_ROLE_ADMIN, WRITES(sdb__topic_apply_subscribe),
     .summary = "Post the group's messages to a URL",
     .body = JSON(STRING("url") "," STRING("authorization") "," INTEGER("limit") ","
                  INTEGER("max_attempts")), .status = 204},
    {.method = NULL},
};
