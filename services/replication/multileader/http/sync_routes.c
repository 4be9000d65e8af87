/* SPDX-License-Identifier: Apache-2.0 */
/* sync_routes.c: /v1/sync: the sync protocol, and JSON routes for keyspaces and their conflicts. */
#include <inttypes.h>
#include <sdb/kinds.h>
#include <sdb/multileader.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/core/api_job.h"
#include "services/replication/multileader/http/sync_service.h"

enum { KEYSPACE, KEY }; /* the captures */
enum { DEFAULT_PAGE_KEYS = 100, PAGE_BYTES = 1 << 20 };

void sdb__write_siblings(struct text_writer *out, const sdb_siblings *siblings)
{
    write_text(out, "\"siblings\":[");
    for (size_t i = 0; i < siblings->count; i++) {
        const sdb_sibling *sibling = &siblings->items[i];

        write_text(out, i ? ",{" : "{");
        if (sibling->is_deleted)
            write_text(out, "\"deleted\":true");
        else
            sdb__write_bytes_member(out, "value", sibling->value);
        sdb__write_format(out, ",\"time_ms\":%" PRIu64 "}", SDB_HLC_MS(sibling->timestamp));
    }
    write_text(out, "],\"context\":");
    write_cstring(out, siblings->context);
}

static sdb_status serve(void *context, sdb_slice request, sdb_slice *out_reply)
{
    struct api_job *job = context;
    sdb_encoded *reply = job->data;
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    TRY(sdb__api_job_check(job));
    TRY(sdb_multileader_request_keyspace(request, name));
    TRY(sdb__keyspace_check_local(job->server, name));
    reply->allocator = job->server->allocator;
    TRY(sdb_multileader_serve(job->server->db, request, reply));
    job->has_committed = true;
    *out_reply = sdb_encoded_slice(reply);
    return SDB_OK;
}

static void release_reply(struct api_job *job)
{
    sdb_encoded_done(job->data);
}

/* Unlike a plain database, this endpoint stops when the job is cancelled or out of time. */
#define ENDPOINT_OF(job) (&(const sdb_endpoint){.call = serve, .context = (job)})

static sdb_status read_name(const struct api_job *job, const char **out_name)
{
    *out_name = job->request->captures[KEYSPACE].data;
    if (strlen(*out_name) == job->request->captures[KEYSPACE].size) return SDB_OK;
    return FAIL(SDB_INVALID, "a keyspace's name may not contain NUL characters");
}

static sdb_slice body_of(const struct api_job *job)
{
    return (sdb_slice){job->request->http->body, job->request->http->body_size};
}

static sdb_status step_protocol(struct api_job *job)
{
    sdb_slice reply;

    TRY(serve(job, body_of(job), &reply));
    sdb__write_bytes(&job->out, reply.data, reply.size);
    return SDB_END;
}

static sdb_status step_list(struct api_job *job)
{
    sdb_synced_keyspace keyspace = {.name = ""};
    sdb_status status;

    write_text(&job->out, "{\"keyspaces\":[");
    for (size_t i = 0; (status = sdb_multileader_next(ENDPOINT_OF(job), &keyspace)) == 0; i++) {
        write_text(&job->out, i ? ",{\"name\":" : "{\"name\":");
        write_cstring(&job->out, keyspace.name);
        sdb__write_format(&job->out, ",\"policy\":\"%s\",\"conflicts\":%" PRIu64 "}",
                          sdb_conflict_policy_name(keyspace.policy), keyspace.conflicts);
    }
    write_text(&job->out, "]}\n");
    job->has_committed = false;
    return status;
}

static sdb_status step_enable(struct api_job *job)
{
    struct json_field field = {.name = "policy"};
    sdb_conflict_policy policy = SDB_POLICY_UNSET;
    const char *name, *policy_name = NULL;

    TRY(read_name(job, &name));
    TRY(sdb__fields_of_body(body_of(job).data, body_of(job).size, &field, 1));
    TRY(sdb__field_text(&field, &job->arena, &policy_name));
    if (policy_name) TRY(sdb_conflict_policy_parse(policy_name, &policy));
    TRY(sdb_multileader_enable(ENDPOINT_OF(job), name, policy));
    return SDB_END;
}

static sdb_status step_disable(struct api_job *job)
{
    const char *name;

    TRY(read_name(job, &name));
    TRY(sdb_multileader_disable(ENDPOINT_OF(job), name));
    return SDB_END;
}

static void write_omission(void *out, const char *message)
{
    sdb__write_format(out, "%s\n", message);
}

static sdb_status step_omitted(struct api_job *job)
{
    const char *name;

    TRY(read_name(job, &name));
    TRY(sdb_keyspace_omitted(job->server->db, name, write_omission, &job->out));
    return SDB_END;
}

struct conflict_listing {
    struct text_writer *out;
    sdb_slice after;
    uint64_t count, limit;
};

static sdb_status write_conflict(void *context, sdb_slice key, const sdb_siblings *siblings)
{
    struct conflict_listing *listing = context;
    const sdb_slice after = listing->after;

    if (after.data && compare_bytes(key.data, key.size, after.data, after.size) == 0) return SDB_OK;
    if (listing->count == listing->limit || listing->out->buffer.size >= PAGE_BYTES) return SDB_END;
    write_text(listing->out, listing->count++ ? ",\n{" : "\n{");
    sdb__write_bytes_member(listing->out, "key", key);
    write_text(listing->out, ",");
    sdb__write_siblings(listing->out, siblings);
    write_text(listing->out, "}");
    return SDB_OK;
}

static sdb_status step_conflicts(struct api_job *job)
{
    struct conflict_listing listing = {.out = &job->out, .limit = DEFAULT_PAGE_KEYS};
    sdb_status status;
    const char *name;

    TRY(read_name(job, &name));
    TRY(sdb__api_query_number(job->request, "limit", 1, INT64_MAX, &listing.limit));
    TRY(sdb__api_query_bytes(job->request, "after", &job->arena, &listing.after));
    write_text(&job->out, "{\"conflicts\":[");
    status = sdb_multileader_conflicts(ENDPOINT_OF(job), name, listing.after, write_conflict,
                                       &listing);
    sdb__write_format(&job->out, "],\"more\":%s}\n", status == SDB_END ? "true" : "false");
    return status == SDB_OK ? SDB_END : status;
}

static sdb_status step_resolve(struct api_job *job)
{
    const struct api_request *request = job->request;
    const sdb_sibling choice = {.value = body_of(job), .is_deleted = !request->route->body.type};
    const char *name;

    TRY(read_name(job, &name));
    TRY(sdb_multileader_resolve(ENDPOINT_OF(job), name, request->captures[KEY],
                                http_request_header(request->http, "sdb-context"), &choice));
    return SDB_END;
}

#define JOB(step)                                                                                  \
    sdb__api_job_handle,                                                                           \
        &(const struct api_job_type){(step), release_reply, sizeof(sdb_encoded), false}

static const struct route_parameter page_parameters[] = {
    {"after", "string", "Continue after this key, the last of the previous page"},
    {"limit", "integer", "At most this many keys; default 100"},
    {NULL, NULL, NULL},
};

static const struct route routes[] = {
    {"POST", SDB_MULTILEADER_ROUTE, SDB_ROLE_WRITE, 0, JOB(step_protocol),
     .summary = "Answer one request of the sync protocol", .body = {CONTENT_OCTETS, NULL},
     .reply = {CONTENT_OCTETS, NULL}},
    {"GET", "/v1/sync", SDB_ROLE_READ, 0, JOB(step_list), .summary = "List the synced keyspaces",
     .reply = {CONTENT_JSON, SCHEMA_ANY_OBJECT}},
    {"PUT", "/v1/sync/{keyspace}", SDB_ROLE_WRITE, 0, JOB(step_enable),
     .summary = "Start to track the edits of a keyspace",
     .body = {CONTENT_JSON, "{\"type\":\"object\",\"properties\":{\"policy\":{\"enum\":["
                            "\"siblings\",\"lww\",\"crdt\"]}}}"}, .status = 204},
    {"DELETE", "/v1/sync/{keyspace}", SDB_ROLE_WRITE, 0, JOB(step_disable),
     .summary = "Discard the versions and hidden siblings of a keyspace", .status = 204},
    {"GET", "/v1/sync/{keyspace}/omitted", SDB_ROLE_READ, 0, JOB(step_omitted),
     .summary = "Name the keys that a sync leaves out, such as Redis hashes",
     .reply = {"text/plain; charset=utf-8", NULL}},
    /* Listing a key that was edited gives it a version, which only the leader can store. */
    {"GET", "/v1/sync/{keyspace}/conflicts", SDB_ROLE_READ, ROUTE_LEADER, JOB(step_conflicts),
     .summary = "List the keys that have siblings", .query = page_parameters,
     .reply = {CONTENT_JSON, SCHEMA_ANY_OBJECT}},
    {"PUT", "/v1/sync/{keyspace}/conflicts/{key...}", SDB_ROLE_WRITE, 0, JOB(step_resolve),
     .summary = "Replace the siblings of a key; with Sdb-Context, only if they are unchanged",
     .body = {CONTENT_OCTETS, NULL}, .status = 204},
    {"DELETE", "/v1/sync/{keyspace}/conflicts/{key...}", SDB_ROLE_WRITE, 0, JOB(step_resolve),
     .summary = "Delete a key and all its siblings", .status = 204},
    {.method = NULL},
};

const struct service sdb__service_sync = {.name = "sync", .routes = routes};
