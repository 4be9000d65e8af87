/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crdt_routes.c: /v1/crdt reads and updates stored CRDTs as JSON, and /v1/crdt-state exchanges
 * their encodings with other replicas. Every route is a job, because its cost grows with the value.
 */
#include "engine/base/status.h"
#include "engine/cluster/crdt/crdt_operator.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/replication/crdt/crdt_service.h"
#include "services/protocols/rest/rest.h"

enum { KEYSPACE, KEY }; /* the captures */

/* ---- reading ------------------------------------------------------------------------------ */

struct reading {
    sdb_crdt *crdt;
    sdb_encoded encoded;
};

static void release_reading(struct api_job *job)
{
    struct reading *reading = job->data;

    sdb_crdt_free(reading->crdt);
    sdb_encoded_done(&reading->encoded);
}

static sdb_status load(struct api_job *job, sdb_crdt **out_crdt)
{
    sdb_keyspace *keyspace;
    sdb_txn *txn;
    sdb_slice state;
    sdb_status status;

    TRY(sdb__rest_open_keyspace(job->request, false, &keyspace));
    TRY(sdb_txn_begin(job->server->db, SDB_TXN_READ, &txn));
    status = sdb_get(txn, keyspace, job->request->captures[KEY], &state);
    if (status == SDB_OK) status = sdb_crdt_decode(state, 0, job->server->allocator, out_crdt);
    sdb_txn_abort(txn);
    return status == SDB_NOTFOUND ? FAIL(status, "no such key") : status;
}

static sdb_status step_read_value(struct api_job *job)
{
    struct reading *reading = job->data;

    TRY(load(job, &reading->crdt));
    TRY(sdb__crdt_json_write(&job->out, reading->crdt));
    TRY(sdb__api_job_check_size(job, job->out.buffer.size));
    return SDB_END;
}

static sdb_status step_read_state(struct api_job *job)
{
    struct reading *reading = job->data;
    sdb_slice since = {NULL, 0};

    TRY(sdb__api_query_bytes(job->request, "since", &job->arena, &since));
    if (since.data) TRY(sdb__crdt_json_read_version(since, &job->arena, &since));
    TRY(load(job, &reading->crdt));
    reading->encoded.allocator = job->server->allocator;
    TRY(since.data ? sdb_crdt_delta(reading->crdt, since, &reading->encoded)
                   : sdb_crdt_encode(reading->crdt, &reading->encoded));
    TRY(sdb__api_job_check_size(job, reading->encoded.size));
    sdb__write_bytes(&job->out, reading->encoded.data, reading->encoded.size);
    return SDB_END;
}

/* ---- writing: a request is validated first, so that a malformed one creates no keyspace ---- */

struct writing {
    sdb_crdt_type type;
    sdb_crdt_update update; /* all zero if the body is an encoded message */
};

static sdb_slice body_of(const struct api_job *job)
{
    return (sdb_slice){job->request->http->body, job->request->http->body_size};
}

static sdb_status write_key(struct api_job *job)
{
    const struct writing *writing = job->data;
    sdb_slice key = job->request->captures[KEY];
    sdb_keyspace *keyspace;
    sdb_status status;

    TRY(sdb__rest_open_keyspace(job->request, true, &keyspace));
    status = writing->update.size
                 ? sdb_crdt_update_key(job->txn, keyspace, key, writing->type, 0, &writing->update)
                 : sdb_merge(job->txn, keyspace, SDB_MERGE_CRDT, key, body_of(job));
    /* The transaction is older than a keyspace that was just created, and runs again. */
    return status == SDB_NOTFOUND ? FAIL(SDB_CONFLICT, "the keyspace has changed") : status;
}

static sdb_status step_update(struct api_job *job)
{
    struct writing *writing = job->data;

    TRY(sdb__crdt_json_read_update(body_of(job), &job->arena, &writing->type, &writing->update));
    TRY(sdb__crdt_check_arguments(writing->type, &writing->update));
    TRY(sdb__api_job_transaction(job, false, write_key));
    return SDB_END;
}

static sdb_status step_merge(struct api_job *job)
{
    TRY(sdb__crdt_check_message(job->server->allocator, body_of(job)));
    TRY(sdb__api_job_transaction(job, false, write_key));
    return SDB_END;
}

/* ---- routes ------------------------------------------------------------------------------- */

static const struct api_job_type value_job = {step_read_value, release_reading,
                                              sizeof(struct reading), false};
static const struct api_job_type state_job = {step_read_state, release_reading,
                                              sizeof(struct reading), false};
static const struct api_job_type update_job = {step_update, NULL, sizeof(struct writing), false};
static const struct api_job_type merge_job = {step_merge, NULL, sizeof(struct writing), false};

static const struct route_parameter state_parameters[] = {
    {"since", "string", "A replica's version; the reply is then the delta that it lacks"},
    {NULL, NULL, NULL},
};

#define VALUE_MEMBERS "\"type\":" SCHEMA_STRING ",\"value\":{},\"version\":" SCHEMA_STRING

static const char update_schema[] = SCHEMA_OBJECT(
    VALUE_MEMBERS ",\"op\":" SCHEMA_STRING ",\"path\":" SCHEMA_ARRAY(SCHEMA_STRING)
    ",\"amount\":" SCHEMA_INTEGER ",\"position\":" SCHEMA_INTEGER ",\"length\":" SCHEMA_INTEGER
    ",\"timestamp\":" SCHEMA_STRING);

static const struct route routes[] = {
    {"GET", "/v1/crdt/{keyspace}/{key...}", SDB_ROLE_READ, 0, sdb__api_job_handle, &value_job,
     .summary = "Read the type, value and version of a CRDT",
     .reply = {CONTENT_JSON, SCHEMA_OBJECT(VALUE_MEMBERS)}},
    {"POST", "/v1/crdt/{keyspace}/{key...}", SDB_ROLE_WRITE, 0, sdb__api_job_handle, &update_job,
     .summary = "Update a CRDT, creating it if needed", .body = {CONTENT_JSON, update_schema},
     .status = 204},
    {"GET", "/v1/crdt-state/{keyspace}/{key...}", SDB_ROLE_READ, 0, sdb__api_job_handle, &state_job,
     .summary = "Read the encoded state of a CRDT, or a delta", .query = state_parameters,
     .reply = {"application/octet-stream", NULL}},
    {"POST", "/v1/crdt-state/{keyspace}/{key...}", SDB_ROLE_WRITE, 0, sdb__api_job_handle,
     &merge_job, .summary = "Merge an encoded state, delta or operation into a CRDT",
     .body = {"application/octet-stream", NULL}, .status = 204},
    {.method = NULL},
};

const struct service sdb__service_crdt = {.name = "crdt", .routes = routes, .accepts_fences = true};
