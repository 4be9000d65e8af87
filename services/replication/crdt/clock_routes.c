/* SPDX-License-Identifier: Apache-2.0 */
/*
 * clock_routes.c: /v1/clocks. The vector clock routes are pure functions of their request, in which
 * a clock is an object of actor names and counters. The hybrid logical clock belongs to this node.
 */
#include <inttypes.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/replication/crdt/crdt_service.h"

enum { ACTOR_NAME_MAX = 255, HLC_BODY_MAX = 1024 };

/* ---- vector clocks ------------------------------------------------------------------------ */

struct operands {
    sdb_vclock first, second;
    const char *names[SDB_VCLOCK_ACTORS_MAX]; /* actor n has the name at n - 1 */
    size_t name_count;
};

static sdb_status read_actor(struct api_job *job, struct json string, uint64_t *out_actor)
{
    struct operands *operands = job->data;
    const char *name = "";
    size_t i = 0;

    TRY(sdb__field_text(&(struct json_field){"actor", string}, &job->arena, &name));
    if (!*name || strlen(name) > ACTOR_NAME_MAX)
        return FAIL(SDB_INVALID, "an actor's name must be 1 to %d bytes", ACTOR_NAME_MAX);
    while (i < operands->name_count && strcmp(name, operands->names[i]) != 0) i++;
    if (i == SDB_VCLOCK_ACTORS_MAX)
        return FAIL(SDB_LIMIT, "a request names at most %d actors", SDB_VCLOCK_ACTORS_MAX);
    if (i == operands->name_count) operands->names[operands->name_count++] = name;
    *out_actor = i + 1;
    return SDB_OK;
}

static sdb_status read_clock(struct api_job *job, const struct json_field *field, sdb_vclock *clock)
{
    const struct operands *operands = job->data;
    struct json_steps steps = {.of = field->value};
    bool is_listed[SDB_VCLOCK_ACTORS_MAX] = {false};

    if (!steps.of.from || *steps.of.from != '{')
        return FAIL(SDB_INVALID, "\"%s\" must be a clock such as {\"ann\":2}", field->name);
    while (sdb__json_next(&steps)) {
        struct json_field counter = {.value = steps.value};
        sdb_dot dot = {0};

        TRY(read_actor(job, steps.key, &dot.actor));
        counter.name = operands->names[dot.actor - 1];
        if (is_listed[dot.actor - 1])
            return FAIL(SDB_INVALID, "\"%s\" lists \"%s\" twice", field->name, counter.name);
        is_listed[dot.actor - 1] = true;
        TRY(sdb__field_number(&counter, 0, SDB_DOT_COUNTER_MAX, &dot.counter));
        TRY(sdb_vclock_advance(clock, dot));
    }
    return SDB_OK;
}

static sdb_status read_members(const struct api_request *request, struct json_field *members,
                               size_t count)
{
    return sdb__fields_of_body(request->http->body, request->http->body_size, members, count);
}

static sdb_status read_clocks(struct api_job *job, const char *first, const char *second)
{
    struct operands *operands = job->data;
    struct json_field members[] = {{.name = first}, {.name = second}};

    TRY(read_members(job->request, members, 2));
    TRY(read_clock(job, &members[0], &operands->first));
    return read_clock(job, &members[1], &operands->second);
}

static sdb_status reply_with_first(struct api_job *job)
{
    const struct operands *operands = job->data;

    write_text(&job->out, "{\"clock\":{");
    for (size_t i = 0; i < operands->first.count; i++) {
        if (i) write_text(&job->out, ",");
        write_cstring(&job->out, operands->names[operands->first.entries[i].actor - 1]);
        sdb__write_format(&job->out, ":%" PRIu64, operands->first.entries[i].counter);
    }
    write_text(&job->out, "}}\n");
    return SDB_END;
}

static sdb_status step_compare(struct api_job *job)
{
    static const char *const orders[] = {"equal", "before", "after", "concurrent"};
    const struct operands *operands = job->data;

    TRY(read_clocks(job, "a", "b"));
    sdb__write_format(&job->out, "{\"order\":\"%s\"}\n",
                      orders[sdb_vclock_compare(&operands->first, &operands->second)]);
    return SDB_END;
}

static sdb_status step_merge(struct api_job *job)
{
    struct operands *operands = job->data;

    TRY(read_clocks(job, "a", "b"));
    TRY(sdb_vclock_merge(&operands->first, &operands->second));
    return reply_with_first(job);
}

static sdb_status step_prune(struct api_job *job)
{
    struct operands *operands = job->data;

    TRY(read_clocks(job, "clock", "stable"));
    (void)sdb_vclock_prune(&operands->first, &operands->second);
    return reply_with_first(job);
}

static sdb_status step_tick(struct api_job *job)
{
    struct operands *operands = job->data;
    struct json_field members[] = {{.name = "clock"}, {.name = "actor"}};
    uint64_t actor = 0;

    TRY(read_members(job->request, members, 2));
    TRY(read_clock(job, &members[0], &operands->first));
    TRY(sdb__field_require(&members[1]));
    TRY(read_actor(job, members[1].value, &actor));
    TRY(sdb_vclock_tick(&operands->first, actor));
    return reply_with_first(job);
}

/* ---- the hybrid logical clock, on the loop thread ------------------------------------------ */

struct node_clock {
    const sdb_allocator *allocator;
    sdb_hlc hlc;
};

static sdb_status next_timestamp(const struct api_request *request, uint64_t *out_timestamp)
{
    struct node_clock *clock = request->state;
    struct json_field after = {.name = "after"};
    uint64_t observed = 0, wall_ms = sdb__clock_unix_ms();

    if (request->http->body_size > HLC_BODY_MAX)
        return FAIL(SDB_LIMIT, "the body may have at most %d bytes", HLC_BODY_MAX);
    TRY(read_members(request, &after, 1));
    TRY(sdb__crdt_json_read_timestamp(&after, &observed));
    if (sdb_hlc_observe(&clock->hlc, wall_ms, observed) != SDB_OK)
        return sdb__status_add(SDB_INVALID, "\"after\""); /* SDB_LIMIT would be a 413 */
    return sdb_hlc_now(&clock->hlc, wall_ms, out_timestamp);
}

static void issue_timestamp(struct api_request *request)
{
    struct text_writer out = {.allocator = request->server->allocator};
    uint64_t timestamp = 0;
    sdb_status status = next_timestamp(request, &timestamp);

    if (status != SDB_OK) {
        sdb__api_fail(request, status);
        return;
    }
    sdb__write_format(&out, "{\"timestamp\":\"%" PRIu64 "\",\"ms\":%" PRIu64 ",\"counter\":%u}\n",
                      timestamp, SDB_HLC_MS(timestamp), SDB_HLC_COUNTER(timestamp));
    sdb__api_reply(request, 200, &out);
}

static sdb_status start(sdb_server *server, void **out_state)
{
    struct node_clock *clock = sdb__mem_zalloc(server->allocator, 1, sizeof *clock);

    if (!clock) return SDB_NOMEM;
    clock->allocator = server->allocator;
    *out_state = clock;
    return SDB_OK;
}

static void free_clock(void *state)
{
    struct node_clock *clock = state;

    sdb__mem_free(clock->allocator, clock);
}

/* ---- routes ------------------------------------------------------------------------------- */

static const struct api_job_type compare_job = {step_compare, NULL, sizeof(struct operands), false};
static const struct api_job_type merge_job = {step_merge, NULL, sizeof(struct operands), false};
static const struct api_job_type prune_job = {step_prune, NULL, sizeof(struct operands), false};
static const struct api_job_type tick_job = {step_tick, NULL, sizeof(struct operands), false};

#define CLOCK(name) "\"" name "\":{\"type\":\"object\",\"additionalProperties\":" SCHEMA_INTEGER "}"
#define JSON_OBJECT(members) {CONTENT_JSON, SCHEMA_OBJECT(members)}

static const struct route routes[] = {
    {"POST", "/v1/clocks/compare", SDB_ROLE_READ, ROUTE_LOCAL, sdb__api_job_handle, &compare_job,
     .summary = "Compare two vector clocks", .body = JSON_OBJECT(CLOCK("a") "," CLOCK("b")),
     .reply = JSON_OBJECT("\"order\":" SCHEMA_STRING)},
    {"POST", "/v1/clocks/merge", SDB_ROLE_READ, ROUTE_LOCAL, sdb__api_job_handle, &merge_job,
     .summary = "Merge two vector clocks", .body = JSON_OBJECT(CLOCK("a") "," CLOCK("b")),
     .reply = JSON_OBJECT(CLOCK("clock"))},
    {"POST", "/v1/clocks/prune", SDB_ROLE_READ, ROUTE_LOCAL, sdb__api_job_handle, &prune_job,
     .summary = "Remove the entries of a vector clock that every replica has seen",
     .body = JSON_OBJECT(CLOCK("clock") "," CLOCK("stable")), .reply = JSON_OBJECT(CLOCK("clock"))},
    {"POST", "/v1/clocks/tick", SDB_ROLE_READ, ROUTE_LOCAL, sdb__api_job_handle, &tick_job,
     .summary = "Add an actor's event to a vector clock",
     .body = JSON_OBJECT(CLOCK("clock") ",\"actor\":" SCHEMA_STRING),
     .reply = JSON_OBJECT(CLOCK("clock"))},
    {"POST", "/v1/clocks/hlc", SDB_ROLE_WRITE, ROUTE_LOCAL, issue_timestamp, NULL,
     .summary = "Issue a timestamp from this node's hybrid logical clock",
     .body = JSON_OBJECT("\"after\":" SCHEMA_STRING),
     .reply = JSON_OBJECT("\"timestamp\":" SCHEMA_STRING ",\"ms\":" SCHEMA_INTEGER
                          ",\"counter\":" SCHEMA_INTEGER)},
    {.method = NULL},
};

const struct service sdb__service_clocks = {
    .name = "clocks", .routes = routes, .start = start, .free = free_clock};
