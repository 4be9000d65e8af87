/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prepared_routes.c: lists, commits and aborts prepared transactions, and prepares changes of keys.
 * SQL and Cypher are prepared by their own routes. Every call may wait, so it runs on a worker.
 */
#include "services/cluster/prepared/prepared_routes.h"

#include <inttypes.h>
#include <sdb/prepared.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/core/api_job.h"
#include "services/protocols/rest/query_values.h"

static sdb_status step_list(struct api_job *job)
{
    sdb_prepared_info info = {.size = sizeof info};
    const char *separator = "";
    sdb_status status;

    write_text(&job->out, "{\"prepared\":[");
    for (; (status = sdb_prepared_next(job->server->db, info.id, &info)) == SDB_OK;
         separator = ",\n") {
        sdb__write_format(&job->out, "%s{\"id\":", separator);
        write_cstring(&job->out, info.id);
        sdb__write_format(&job->out, ",\"prepared_ms\":%" PRIu64 ",\"changes\":%" PRIu64
                          ",\"bytes\":%" PRIu64 "}", info.prepared_ms, info.changes, info.bytes);
    }
    write_text(&job->out, "]}\n");
    return status;
}

static sdb_status read_id(struct api_job *job, const char **out_id)
{
    const sdb_slice id = job->request->captures[0];

    *out_id = id.data;
    if (strlen(id.data) != id.size)
        return FAIL(SDB_INVALID, "a transaction identifier cannot contain NUL");
    return sdb__api_job_require_leader(job);
}

/* ---- preparing changes of keys ------------------------------------------------------------ */

static sdb_status read_bytes(struct api_job *job, const struct json_field *field, sdb_slice *out)
{
    struct value value = value_null();

    TRY(sdb__field_require(field));
    TRY(sdb__query_value_read(field->value, job->data, &value));
    if (value.type != VALUE_BLOB && *field->value.from != '"')
        return FAIL(SDB_INVALID, "\"%s\" must be a string or {\"base64\":...}", field->name);
    *out = (sdb_slice){value.data, value.size};
    return SDB_OK;
}

/* A check without a value requires that the key is absent. */
static sdb_status check_key(struct api_job *job, sdb_keyspace *keyspace, sdb_slice key,
                            const sdb_slice *expected)
{
    sdb_slice found = {NULL, 0};
    const sdb_status status = sdb_get(job->txn, keyspace, key, &found);

    if (status < SDB_OK) return status;
    if (expected ? status == SDB_OK &&
                       compare_bytes(found.data, found.size, expected->data, expected->size) == 0
                 : status == SDB_NOTFOUND)
        return SDB_OK;
    job->http_status = 412;
    return FAIL(SDB_CONSTRAINT, "the key does not have the expected value");
}

static sdb_status run_operation(struct api_job *job, struct json item)
{
    enum { OP, KEYSPACE, KEY, VALUE, FIELDS };
    struct json_field fields[FIELDS] = {
        {.name = "op"}, {.name = "keyspace"}, {.name = "key"}, {.name = "value"}};
    const char *op = "", *name = "";
    sdb_slice key = {NULL, 0}, value = {NULL, 0};
    sdb_keyspace *keyspace;
    sdb_status status;

    TRY(sdb__fields_find(item, fields, FIELDS));
    TRY(sdb__field_text(&fields[OP], job->data, &op));
    TRY(sdb__field_text(&fields[KEYSPACE], job->data, &name));
    if (strcmp(op, "put") != 0 && strcmp(op, "delete") != 0 && strcmp(op, "check") != 0)
        return FAIL(SDB_INVALID, "\"op\" must be \"put\", \"delete\" or \"check\"");
    TRY(read_bytes(job, &fields[KEY], &key));
    if (*op == 'd' && fields[VALUE].value.from)
        return FAIL(SDB_INVALID, "a delete has no \"value\"");
    if (*op == 'p' || fields[VALUE].value.from) TRY(read_bytes(job, &fields[VALUE], &value));
    if (!sdb__keyspace_is_public(name))
        return FAIL(SDB_DENIED, "the keyspace \"%s\" is private to SQL or to the server", name);
    TRY(sdb__keyspace_check_local(job->server, name));
    TRY(sdb_keyspace_open(job->server->db, name, 0, &keyspace)); /* a lock needs it too */
    if (*op == 'p') return sdb_put(job->txn, keyspace, key, value);
    if (*op == 'c') return check_key(job, keyspace, key, fields[VALUE].value.from ? &value : NULL);
    status = sdb_del(job->txn, keyspace, key);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status run_operations(struct api_job *job)
{
    const struct http_request *http = job->request->http;
    struct json_field operations = {.name = "operations"};
    struct json_steps item;

    TRY(sdb__fields_of_body(http->body, http->body_size, &operations, 1));
    if (!operations.value.from || *operations.value.from != '[')
        return FAIL(SDB_INVALID, "\"operations\" must be an array");
    item = (struct json_steps){.of = operations.value};
    for (size_t index = 0; sdb__json_next(&item); index++) {
        struct arena *arena = job->data;
        sdb_status status;

        TRY(sdb__api_job_check(job));
        arena->allocator = job->server->allocator;
        status = run_operation(job, item.value);
        sdb__arena_done(arena);
        if (status != SDB_OK) return sdb__status_add(status, "operation %zu", index);
    }
    return SDB_OK;
}

static sdb_status step_prepare(struct api_job *job)
{
    TRY(read_id(job, &job->prepare_id));
    TRY(sdb__api_job_transaction(job, true, run_operations));
    return SDB_END;
}

/* ---- finishing ---------------------------------------------------------------------------- */

static sdb_status finish(struct api_job *job, sdb_status (*call)(sdb_db *db, const char *id))
{
    const char *id;
    sdb_status status;

    TRY(read_id(job, &id));
    status = call(job->server->db, id);
    if (status == SDB_READONLY) TRY(sdb__api_job_require_leader(job));
    TRY(status);
    job->has_committed = true; /* the reply also waits for synchronous replicas */
    return SDB_END;
}

static sdb_status step_commit(struct api_job *job)
{
    return finish(job, sdb_prepared_commit);
}

static sdb_status step_abort(struct api_job *job)
{
    return finish(job, sdb_prepared_abort);
}

/* ---- routes ------------------------------------------------------------------------------- */

static const struct api_job_type list_job = {step_list, NULL, 0, false};
static const struct api_job_type prepare_job = {step_prepare, NULL, sizeof(struct arena), false};
static const struct api_job_type commit_job = {step_commit, NULL, 0, false};
static const struct api_job_type abort_job = {step_abort, NULL, 0, false};

static const char list_schema[] =
    "{\"type\":\"object\",\"properties\":{\"prepared\":{\"type\":\"array\",\"items\":{"
    "\"type\":\"object\",\"properties\":{\"id\":{\"type\":\"string\"},"
    "\"prepared_ms\":{\"type\":\"integer\"},\"changes\":{\"type\":\"integer\"},"
    "\"bytes\":{\"type\":\"integer\"}}}}}}";
static const char operations_schema[] =
    "{\"type\":\"object\",\"required\":[\"operations\"],\"properties\":{\"operations\":{"
    "\"type\":\"array\",\"items\":{\"type\":\"object\",\"required\":[\"op\",\"keyspace\",\"key\"],"
    "\"properties\":{\"op\":{\"enum\":[\"put\",\"delete\",\"check\"]},"
    "\"keyspace\":{\"type\":\"string\"},\"key\":{\"type\":[\"string\",\"object\"]},"
    "\"value\":{\"type\":[\"string\",\"object\",\"null\"]}}}}}}";

static const struct route routes[] = {
    {"GET", "/v1/prepared", SDB_ROLE_READ, 0, sdb__api_job_handle, &list_job,
     .summary = "List the prepared transactions", .reply = {CONTENT_JSON, list_schema}},
    {"PUT", "/v1/prepared/{id}", SDB_ROLE_WRITE, 0, sdb__api_job_handle, &prepare_job,
     .summary = "Prepare a transaction that checks, sets and deletes keys",
     .body = {CONTENT_JSON, operations_schema}, .status = 204},
    {"POST", "/v1/prepared/{id}/commit", SDB_ROLE_WRITE, 0, sdb__api_job_handle, &commit_job,
     .summary = "Commit a prepared transaction", .status = 204},
    {"POST", "/v1/prepared/{id}/abort", SDB_ROLE_WRITE, 0, sdb__api_job_handle, &abort_job,
     .summary = "Roll back a prepared transaction", .status = 204},
    {.method = NULL},
};

const struct service sdb__service_prepared = {.name = "prepared", .routes = routes};
