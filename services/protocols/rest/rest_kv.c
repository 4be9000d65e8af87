/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rest_kv.c: /v1/kv: keys, scans and the list of keyspaces.
 *
 * The loop answers a read of a cached value itself. Other small values go to a reader or the
 * writer, and everything else is a job.
 */
#include "services/protocols/rest/rest_kv.h"

#include <inttypes.h>

#include "engine/base/bytes.h"
#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/text/duration.h"
#include "index/kv/core/database.h"
#include "index/kv/read/cached_read.h"
#include "services/core/api_job.h"
#include "services/core/leadership.h"
#include "services/core/sharded.h"
#include "services/core/write_batch.h"
#include "services/protocols/rest/rest.h"

enum { KEYSPACE, KEY }; /* the captures */
enum { SMALL_VALUE_BYTES = 32 * 1024 };

static sdb_status check_keyspace_name(const struct api_request *request)
{
    const char *name = request->captures[KEYSPACE].data;
    sdb_status status;

    if (strlen(name) != request->captures[KEYSPACE].size)
        return FAIL(SDB_INVALID, "a keyspace's name may not contain NUL characters");
    if (!sdb__keyspace_is_public(name))
        return FAIL(SDB_DENIED, "keyspaces that start with sql/ or sdb/ are reserved");
    status = sdb__keyspace_check_local(request->server, name);
    if (status != SDB_INVALID || !(request->route->flags & ROUTE_SHARDED)) return status;
    return FAIL(SDB_BUSY, "the keyspace %s has just been sharded; try again", name);
}

/* Returns SDB_NOTFOUND if the keyspace is missing and `creates` is false. */
static sdb_status open_keyspace(const struct api_request *request, bool creates,
                                sdb_keyspace **out_keyspace)
{
    const char *name = request->captures[KEYSPACE].data;
    sdb_status status;

    TRY(check_keyspace_name(request));
    status = sdb_keyspace_open(request->server->db, name, creates ? 0 : SDB_KEYSPACE_MUST_EXIST,
                               out_keyspace);
    if (status == SDB_INVALID) TRY(check_keyspace_name(request)); /* it may be sharded by now */
    return status == SDB_NOTFOUND ? FAIL(status, "no such keyspace: %s", name) : status;
}

sdb_status sdb__rest_open_keyspace(const struct api_request *request, bool creates,
                                   sdb_keyspace **out_keyspace)
{
    return open_keyspace(request, creates, out_keyspace);
}

static sdb_status describe_missing_key(sdb_status status)
{
    return status == SDB_NOTFOUND ? FAIL(status, "no such key") : status;
}

/* ---- reading ------------------------------------------------------------------------------ */

struct reader {
    sdb_txn *txn;
    sdb_slice unsent; /* of a large value */
    sdb_cursor *cursor;
    struct kv_scan_query query;
    uint64_t count;
};

static void release_reader(struct api_job *job)
{
    struct reader *reader = job->data;

    sdb_cursor_close(reader->cursor);
    sdb_txn_abort(reader->txn);
}

static sdb_status load_value(struct api_job *job)
{
    struct reader *reader = job->data;
    const sdb_slice key = job->request->captures[KEY];
    sdb_keyspace *keyspace = NULL;
    size_t size = 0;

    TRY(open_keyspace(job->request, false, &keyspace));
    if (sdb_get_copy(keyspace, key, NULL, 0, &size) == SDB_LIMIT)
        TRY(sdb__api_job_check_size(job, size));
    TRY(sdb_txn_begin(job->server->db, SDB_TXN_READ, &reader->txn));
    TRY(describe_missing_key(sdb_get(reader->txn, keyspace, key, &reader->unsent)));
    job->length = reader->unsent.size;
    return SDB_OK;
}

static sdb_status step_large_value(struct api_job *job)
{
    sdb_slice *unsent = &((struct reader *)job->data)->unsent;

    if (!job->is_streaming) TRY(load_value(job));
    if (unsent->size <= API_JOB_PART_BYTES) {
        sdb__write_bytes(&job->out, unsent->data, unsent->size);
        return SDB_END;
    }
    sdb__write_bytes(&job->out, unsent->data, API_JOB_PART_BYTES);
    *unsent = (sdb_slice){(const char *)unsent->data + API_JOB_PART_BYTES,
                          unsent->size - API_JOB_PART_BYTES};
    return SDB_OK;
}

struct small_value {
    struct api_request *request;
    size_t size;
    char bytes[SMALL_VALUE_BYTES];
};

static sdb_status read_small_value(void *context)
{
    struct small_value *value = context;
    sdb_keyspace *keyspace = NULL;

    TRY(open_keyspace(value->request, false, &keyspace));
    return describe_missing_key(sdb_get_copy(keyspace, value->request->captures[KEY], value->bytes,
                                             sizeof value->bytes, &value->size));
}

static void after_small_value(void *context, sdb_status status)
{
    struct small_value *value = context;
    const sdb_allocator *allocator = value->request->server->allocator;

    if (status == SDB_OK)
        sdb__http_reply(value->request->http, 200, CONTENT_BYTES, value->bytes, value->size);
    else if (status == SDB_LIMIT && value->size > sizeof value->bytes)
        sdb__api_job_handle(value->request);
    else
        sdb__api_fail(value->request, status);
    sdb__mem_free(allocator, value);
}

/* A sharded keyspace has no local keys, so a value that is found needs no check for that. */
static bool answer_from_cache(struct api_request *request)
{
    const sdb_slice name = request->captures[KEYSPACE];
    HEAP_LOCAL(char, bytes, SMALL_VALUE_BYTES, request->server->allocator);
    sdb_keyspace *keyspace = NULL;
    size_t size = 0;

    if (!bytes || strlen(name.data) != name.size || !sdb__keyspace_is_public(name.data) ||
        sdb__keyspace_cached(request->server->db, name.data, &keyspace) != SDB_OK ||
        sdb__get_cached(keyspace, request->captures[KEY], bytes, SMALL_VALUE_BYTES, &size) !=
            SDB_OK)
        return false;
    sdb__http_reply(request->http, 200, CONTENT_BYTES, bytes, size);
    return true;
}

static void get_key(struct api_request *request)
{
    struct small_value *value;

    if (answer_from_cache(request)) return;
    value = sdb__mem_alloc(request->server->allocator, sizeof *value);
    if (!value) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    value->request = request;
    value->size = 0;
    request->read =
        (struct server_read){.run = read_small_value, .done = after_small_value, .context = value};
    sdb__read_submit(request->server, &request->read);
}

/* `after` narrows the range from the side at which the scan starts. */
static sdb_status read_bounds(const struct api_request *request, struct arena *arena,
                              struct kv_scan_query *query)
{
    sdb_slice after = {NULL, 0}, *lower = &query->lower, *upper = &query->upper;

    TRY(sdb__api_query_bytes(request, "from", arena, lower));
    TRY(sdb__api_query_bytes(request, "to", arena, upper));
    TRY(sdb__api_query_bytes(request, "after", arena, &after));
    if (!after.data) return SDB_OK;
    if (!query->is_reversed) {
        after.size++; /* with its NUL, it is the next possible key */
        if (compare_bytes(after.data, after.size, lower->data, lower->size) > 0) *lower = after;
    } else if (!upper->data ||
               compare_bytes(after.data, after.size, upper->data, upper->size) < 0) {
        *upper = after;
    }
    return SDB_OK;
}

sdb_status sdb__kv_read_scan_query(const struct api_request *request, struct arena *arena,
                                   struct kv_scan_query *out_query)
{
    *out_query = (struct kv_scan_query){.limit = UINT64_MAX};
    TRY(sdb__api_query_number(request, "limit", 0, INT64_MAX, &out_query->limit));
    TRY(sdb__api_query_flag(request, "reverse", &out_query->is_reversed));
    TRY(sdb__api_query_flag(request, "keys_only", &out_query->keys_only));
    TRY(sdb__api_query_flag(request, "count", &out_query->counts));
    if (out_query->counts && out_query->limit != UINT64_MAX)
        return FAIL(SDB_INVALID, "count and limit cannot be combined");
    TRY(sdb__api_query_bytes(request, "prefix", arena, &out_query->prefix));
    return read_bounds(request, arena, out_query);
}

void sdb__kv_write_entry(struct text_writer *out, uint64_t index, sdb_slice key,
                         const sdb_slice *value)
{
    write_text(out, index ? ",\n{" : "\n{");
    sdb__write_bytes_member(out, "key", key);
    if (value) {
        write_text(out, ",");
        sdb__write_bytes_member(out, "value", *value);
    }
    write_text(out, "}");
}

void sdb__kv_write_scan_end(struct text_writer *out, const struct kv_scan_query *query,
                            uint64_t count, bool has_more)
{
    if (query->counts)
        sdb__write_format(out, "{\"count\":%" PRIu64 "}\n", count);
    else
        sdb__write_format(out, "%s],\"more\":%s}\n", count ? "\n" : "",
                          has_more ? "true" : "false");
}

/* Returns SDB_END after a count. */
static sdb_status begin_scan(struct api_job *job)
{
    struct reader *reader = job->data;
    const struct kv_scan_query *query = &reader->query;
    sdb_keyspace *keyspace = NULL;
    sdb_range range;

    TRY(sdb__kv_read_scan_query(job->request, &job->arena, &reader->query));
    range = (sdb_range){query->prefix, &query->lower, query->upper.data ? &query->upper : NULL};
    TRY(open_keyspace(job->request, false, &keyspace));
    TRY(sdb_txn_begin(job->server->db, SDB_TXN_READ, &reader->txn));
    if (query->counts) {
        TRY(sdb_count(reader->txn, keyspace, &range, &reader->count));
        sdb__kv_write_scan_end(&job->out, query, reader->count, false);
        return SDB_END;
    }
    write_text(&job->out, KV_SCAN_OPENING);
    return sdb_cursor_open(reader->txn, keyspace, &range, &reader->cursor);
}

static sdb_status step_scan(struct api_job *job)
{
    struct reader *reader = job->data;

    if (!job->is_streaming) TRY(begin_scan(job));
    while (!api_job_is_full(job)) {
        const bool is_past_limit = reader->count == reader->query.limit;
        sdb_slice key, value = {NULL, 0};
        sdb_slice *wanted = reader->query.keys_only || is_past_limit ? NULL : &value;
        const sdb_status status = reader->query.is_reversed
                                      ? sdb_cursor_prev(reader->cursor, &key, wanted)
                                      : sdb_cursor_next(reader->cursor, &key, wanted);

        if (status != SDB_OK && status != SDB_END) return status;
        if (status == SDB_END || is_past_limit) {
            sdb__kv_write_scan_end(&job->out, &reader->query, reader->count, status != SDB_END);
            return SDB_END;
        }
        TRY(sdb__api_job_check_size(job, value.size));
        sdb__kv_write_entry(&job->out, reader->count++, key, wanted);
    }
    return SDB_OK;
}

struct listing {
    char last_name[SDB_KEYSPACE_NAME_MAX + 1];
    size_t count;
};

static sdb_status step_keyspaces(struct api_job *job)
{
    struct listing *listing = job->data;
    char *name = listing->last_name;
    struct token_scope scope;

    TRY(sdb__auth_scope(job->server, job->request->credential, &scope));
    if (!job->is_streaming) write_text(&job->out, "{\"keyspaces\":[");
    while (!api_job_is_full(job)) {
        const sdb_status status = sdb__keyspace_next_with_sharded(job->server, name);

        if (status == SDB_END) write_text(&job->out, "]}\n");
        TRY(status);
        if (!sdb__keyspace_is_public(name) || !sdb__scope_lists(&scope, SCOPE_KEYSPACE, name))
            continue;
        if (listing->count++) write_text(&job->out, ",");
        write_cstring(&job->out, name);
    }
    return SDB_OK;
}

/* ---- writing ------------------------------------------------------------------------------ */

struct change {
    const struct api_request *request;
    sdb_keyspace *keyspace;
    struct kv_change_query query;
};

sdb_status sdb__kv_read_change_query(const struct api_request *request,
                                     struct kv_change_query *out_query)
{
    const char *condition = http_request_header(request->http, "if-none-match");
    char ttl[80];
    const sdb_status found = sdb__url_query_get(request->http->query, "ttl", ttl, sizeof ttl, NULL);
    uint64_t ttl_ms = 0;

    *out_query = (struct kv_change_query){.is_delete = !request->route->body.type,
                                          .must_be_new = condition != NULL};
    /* A condition that was silently ignored would overwrite data. */
    if (http_request_header(request->http, "if-match") ||
        (condition && (out_query->is_delete || strcmp(condition, "*") != 0)))
        return FAIL(SDB_INVALID, "the only supported condition is If-None-Match: * on a PUT");
    if (found != SDB_NOTFOUND)
        TRY(sdb__duration_or_seconds("ttl", ttl, found == SDB_OK ? strlen(ttl) : 0, MAX_TTL_SECONDS,
                                     &ttl_ms));
    if (ttl_ms) out_query->expiry_ms = sdb__expiry_start_ms(&request->server->db->expiry) + ttl_ms;
    return SDB_OK;
}

static sdb_status read_change(const struct api_request *request, struct change *out_change)
{
    *out_change = (struct change){.request = request};
    TRY(sdb__kv_read_change_query(request, &out_change->query));
    return check_keyspace_name(request);
}

static sdb_status apply_put(const struct change *change, sdb_txn *txn, int *out_http_status)
{
    const sdb_slice key = change->request->captures[KEY];
    const sdb_slice value = {change->request->http->body, change->request->http->body_size};
    sdb_status status = SDB_NOTFOUND;
    uint64_t expiry_ms;

    if (change->query.must_be_new) status = sdb_expiry_get(txn, change->keyspace, key, &expiry_ms);
    if (status == SDB_OK) {
        *out_http_status = 412;
        return FAIL(SDB_EXISTS, "the key already exists");
    }
    if (status != SDB_NOTFOUND) return status;
    status = change->query.expiry_ms
                 ? sdb_put_expiring(txn, change->keyspace, key, value, change->query.expiry_ms)
                 : sdb_put(txn, change->keyspace, key, value);
    return status == SDB_NOTFOUND ? FAIL(SDB_CONFLICT, "the keyspace has changed") : status;
}

static sdb_status put_large_value(struct api_job *job)
{
    struct change change;

    TRY(read_change(job->request, &change));
    TRY(open_keyspace(job->request, true, &change.keyspace));
    return apply_put(&change, job->txn, &job->http_status);
}

static sdb_status step_put(struct api_job *job)
{
    TRY(sdb__api_job_transaction(job, false, put_large_value));
    return SDB_END;
}

static sdb_status change_small_value(struct api_request *request, sdb_txn *txn,
                                     struct text_writer *out)
{
    struct change change;
    sdb_status status;

    (void)out;
    TRY(read_change(request, &change));
    if (!change.query.is_delete) {
        TRY(sdb__write_keyspace(request->server, request->captures[KEYSPACE].data,
                                &change.keyspace));
        return apply_put(&change, txn, &request->http_status);
    }
    status = open_keyspace(request, false, &change.keyspace);
    if (status == SDB_OK) status = sdb_del(txn, change.keyspace, request->captures[KEY]);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static void put_after_barrier(void *context, sdb_status status)
{
    if (status == SDB_OK)
        sdb__api_job_handle(context);
    else
        sdb__api_fail(context, status);
}

static void change_key(struct api_request *request)
{
    if (request->http->body_size <= SMALL_VALUE_BYTES) {
        sdb__api_write(request, change_small_value, NULL);
        return;
    }
    /* A refusal because the key exists commits nothing, so it needs current data. */
    request->wait = (struct durable_wait){.done = put_after_barrier, .context = request};
    sdb__read_barrier(request->server, &request->wait);
}

/* ---- routes ------------------------------------------------------------------------------- */

static const struct api_job_type value_job = {step_large_value, release_reader,
                                              sizeof(struct reader), false};
static const struct api_job_type scan_job = {step_scan, release_reader, sizeof(struct reader),
                                             false};
static const struct api_job_type keyspaces_job = {step_keyspaces, NULL, sizeof(struct listing),
                                                  false};
static const struct api_job_type put_job = {step_put, NULL, 0, false};

static const struct route_parameter put_parameters[] = {
    {"ttl", "integer", "Seconds after which the value expires"},
    {NULL, NULL, NULL},
};

static const struct route_parameter scan_parameters[] = {
    {"prefix", "string", "Only keys with this prefix"},
    {"from", "string", "Lower bound, inclusive"},
    {"to", "string", "Upper bound, exclusive"},
    {"after", "string", "Continue after this key, the last of the previous page"},
    {"limit", "integer", "At most this many entries"},
    {"reverse", "boolean", "Descending order"},
    {"keys_only", "boolean", "Omit the values"},
    {"count", "boolean", "Return only the number of keys"},
    {NULL, NULL, NULL},
};

static const char scan_schema[] =
    "{\"type\":\"object\",\"properties\":{\"entries\":{\"type\":\"array\",\"items\":{"
    "\"type\":\"object\",\"properties\":{\"key\":{\"type\":\"string\"},"
    "\"key_base64\":{\"type\":\"string\"},\"value\":{\"type\":\"string\"},"
    "\"value_base64\":{\"type\":\"string\"}}}},\"more\":{\"type\":\"boolean\"},"
    "\"count\":{\"type\":\"integer\"}}}";

enum { KEY_WRITE = ROUTE_WRITE_BATCH | ROUTE_SHARDED };

static const struct route routes[] = {
    {"GET", "/v1/kv/{keyspace}/{key...}", SDB_ROLE_READ, ROUTE_SHARDED, get_key, &value_job,
     .summary = "Read the value of a key", .reply = {CONTENT_BYTES, NULL},
     .scope = {SCOPE_BY_KEY, SCOPE_KEYSPACE}},
    {"PUT", "/v1/kv/{keyspace}/{key...}", SDB_ROLE_WRITE, KEY_WRITE, change_key, &put_job,
     .summary = "Set a key, creating the keyspace if needed; If-None-Match: * sets only a new key",
     .query = put_parameters, .body = {CONTENT_BYTES, NULL}, .status = 204,
     .scope = {SCOPE_BY_KEY, SCOPE_KEYSPACE}},
    {"DELETE", "/v1/kv/{keyspace}/{key...}", SDB_ROLE_WRITE, KEY_WRITE, change_key, NULL,
     .summary = "Delete a key, if it exists", .status = 204,
     .scope = {SCOPE_BY_KEY, SCOPE_KEYSPACE}},
    {"GET", "/v1/kv/{keyspace}", SDB_ROLE_READ, ROUTE_SHARDED, sdb__api_job_handle, &scan_job,
     .summary = "Scan a keyspace in key order", .query = scan_parameters,
     .reply = {CONTENT_JSON, scan_schema}, .scope = {SCOPE_BY_PREFIX, SCOPE_KEYSPACE}},
    {"POST", "/v1/kv/{keyspace}", SDB_ROLE_WRITE, 0, sdb__api_job_handle, &sdb__rest_put_batch_job,
     .summary = "Set many keys, all or none; entries are those of a scan", .status = 204,
     .body = {CONTENT_JSON, "{\"type\":\"object\",\"required\":[\"entries\"],\"properties\":{"
                            "\"entries\":{\"type\":\"array\",\"items\":{\"type\":\"object\"}}}}"},
     .scope = {SCOPE_BY_BODY, SCOPE_KEYSPACE}},
    {"GET", "/v1/kv", SDB_ROLE_READ, 0, sdb__api_job_handle, &keyspaces_job,
     .summary = "List the keyspaces",
     .reply = {CONTENT_JSON, "{\"type\":\"object\",\"properties\":{\"keyspaces\":{"
                             "\"type\":\"array\",\"items\":{\"type\":\"string\"}}}}"},
     .scope = {.rule = SCOPE_BY_HANDLER}},
    {.method = NULL},
};

const struct service sdb__service_kv = {
    .name = "kv", .routes = routes, .accepts_fences = true};
