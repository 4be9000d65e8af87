/* SPDX-License-Identifier: Apache-2.0 */
/* search_routes.c: the routes under /v1/search. Each is a job around a call of <sdb/search.h>. */
#include <inttypes.h>

#include "engine/text/base64.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/web/search/search_query.h"
#include "services/web/search/search_server.h"

enum { PUBLIC_LIMIT_MAX = 100, PUBLIC_OFFSET_MAX = 1000, PUBLIC_TIMEOUT_MS = 2000 };

struct search_job {
    sdb_search *index;
    uint64_t added;
};

enum index_use { INDEX_UNUSED, INDEX_EXISTING, INDEX_CREATED };

struct search_action {
    struct api_job_type type; /* first, because it is the route's argument */
    enum index_use use;
    /* One of these is set. `write` runs in a transaction. */
    sdb_status (*run)(struct api_job *job, sdb_search *index, sdb_slice *out_reply);
    sdb_status (*write)(struct api_job *job);
};

/* A name with a NUL becomes one that is refused. */
static const char *name_of(const struct api_request *request)
{
    const sdb_slice name = request->captures[0];

    return strlen(name.data) == name.size ? name.data : "";
}

static sdb_slice body_of(const struct api_job *job)
{
    const struct http_request *http = job->request->http;

    return http->body_size ? (sdb_slice){http->body, http->body_size} : text_slice("");
}

static sdb_search *index_of(const struct api_job *job)
{
    return ((struct search_job *)job->data)->index;
}

sdb_status sdb__site_open_named(const struct api_request *request, unsigned flags,
                                sdb_search **out_index)
{
    return sdb_search_open(request->server->db, name_of(request), flags, out_index);
}

static int is_interrupted(void *job, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return sdb__api_job_check(job) != SDB_OK;
}

static sdb_status run_action(struct api_job *job)
{
    const struct search_action *action = job->request->route->argument;
    struct search_server *service = job->request->state;
    struct search_job *data = job->data;
    sdb_slice reply = text_slice("");

    if (action->use != INDEX_UNUSED)
        TRY(sdb__site_open_named(job->request,
                                 action->use == INDEX_EXISTING ? SDB_KEYSPACE_MUST_EXIST : 0,
                                 &data->index));
    sdb_search_on_progress(data->index, is_interrupted, job);
    TRY(action->write ? sdb__api_job_transaction(job, false, action->write)
                      : action->run(job, data->index, &reply));
    TRY(sdb__api_job_check_size(job, reply.size));
    sdb__write_bytes(&job->out, reply.data, reply.size);
    metric_add(&service->added, (int64_t)data->added);
    return SDB_END;
}

static void close_index(struct api_job *job) { sdb_search_close(index_of(job)); }

static sdb_status list_indexes(struct api_job *job, sdb_search *index, sdb_slice *out_reply)
{
    char name[SEARCH_NAME_MAX + 1] = "";
    sdb_status status;
    size_t count = 0;

    write_text(&job->out, "{\"indexes\":[");
    while ((status = sdb__site_next_index(job->server->db, name)) == SDB_OK) {
        index = NULL;
        status = sdb_search_open(job->server->db, name, SDB_KEYSPACE_MUST_EXIST, &index);
        if (status == SDB_OK) status = sdb_search_status(index, out_reply);
        if (status == SDB_OK && count++) write_text(&job->out, ",");
        if (status == SDB_OK) write_text(&job->out, out_reply->data);
        sdb_search_close(index);
        TRY(ok_if_missing(status));
        TRY(sdb__api_job_check(job));
    }
    *out_reply = text_slice("]}");
    return ok_if_missing(status);
}

static sdb_status put_index(struct api_job *job, sdb_search *index, sdb_slice *out_reply)
{
    const sdb_slice body = body_of(job);
    struct json options = {0};

    (void)index;
    (void)out_reply;
    if (body.size) TRY(sdb__fields_parse(body.data, body.size, &options));
    for (struct json_steps steps = {.of = options};
         json_has_members(options) && sdb__json_next(&steps);)
        if (sdb__json_is_key(steps.key, "public", strlen("public")) && *steps.value.from == 't' &&
            job->request->credential.role < SDB_ROLE_ADMIN)
            return FAIL(SDB_DENIED, "only the admin role can make an index public");
    job->has_committed = true;
    return sdb_search_create(job->server->db, name_of(job->request), body);
}

static sdb_status drop_index(struct api_job *job, sdb_search *index, sdb_slice *out_reply)
{
    (void)index;
    (void)out_reply;
    job->has_committed = true;
    return sdb_search_drop(job->server->db, name_of(job->request));
}

static sdb_status get_status(struct api_job *job, sdb_search *index, sdb_slice *out_reply)
{
    (void)job;
    return sdb_search_status(index, out_reply);
}

static sdb_status get_problems(struct api_job *job, sdb_search *index, sdb_slice *out_reply)
{
    (void)job;
    return sdb_search_problems(index, out_reply);
}

static sdb_status get_document(struct api_job *job, sdb_search *index, sdb_slice *out_reply)
{
    return sdb_search_get(index, job->request->captures[1], out_reply);
}

static sdb_status query(struct api_job *job, sdb_search *index, sdb_slice *out_reply)
{
    return sdb_search_query(index, NULL, job->request->http->query, out_reply);
}

/* A URL is too short for most vectors, so the body has it: as a blob, or else as a JSON array. */
static sdb_status query_near(struct api_job *job, sdb_search *index, sdb_slice *out_reply)
{
    const struct http_request *http = job->request->http;
    const char *type = http_request_header(http, "content-type");
    struct value vector = value_text(body_of(job).data, body_of(job).size);
    struct text_writer text = {.arena = &job->arena};
    char *digits;

    if (type && ascii_casecmp(type, "application/octet-stream") == 0) vector.type = VALUE_BLOB;
    TRY(sdb__embedding_cast(&(struct embedding){.format = EMBEDDING_FLOAT32}, &job->arena,
                            &vector));
    digits = sdb__arena_alloc(&job->arena, BASE64_LENGTH((size_t)vector.size) + 1);
    if (!digits) return SDB_NOMEM;
    if (http->query && *http->query) sdb__write_format(&text, "%s&", http->query);
    write_text(&text, "vector=");
    sdb__write_terminated(&text, digits, sdb__base64_write_url(vector.data, vector.size, digits));
    if (text.failed) return SDB_NOMEM;
    return sdb_search_query(index, NULL, (const char *)text.buffer.data, out_reply);
}

static sdb_status suggest(struct api_job *job, sdb_search *index, sdb_slice *out_reply)
{
    return sdb_search_suggest(index, NULL, job->request->http->query, out_reply);
}

/* A client without a token cannot tell a private index from a missing one. */
static sdb_status query_public(struct api_job *job, sdb_search *index, sdb_slice *out_reply)
{
    struct search_job *data = job->data;
    struct query_parameters p;
    const sdb_status status =
        sdb__site_open_named(job->request, SDB_KEYSPACE_MUST_EXIST, &data->index);

    (void)index;
    if (status == SDB_NOTFOUND || (status == SDB_OK && !data->index->options.is_public))
        return FAIL(SDB_NOTFOUND, "there is no public search index of this name");
    TRY(status);
    TRY(sdb__site_parameters(NULL, job->request->http->query, &job->arena, &p));
    if (p.limit > PUBLIC_LIMIT_MAX || p.offset > PUBLIC_OFFSET_MAX)
        return FAIL(SDB_INVALID, "a public query may have a limit of at most %d and an offset of "
                    "at most %d", PUBLIC_LIMIT_MAX, PUBLIC_OFFSET_MAX);
    if (job->timeout_ms > PUBLIC_TIMEOUT_MS) job->timeout_ms = PUBLIC_TIMEOUT_MS;
    sdb_search_on_progress(data->index, is_interrupted, job);
    metric_add(&((struct search_server *)job->request->state)->queries, 1);
    return query(job, data->index, out_reply);
}

static void get_page_file(struct api_request *request)
{
    static const char policy[] = "default-src 'none'; script-src 'self'; style-src 'self'; "
                                 "connect-src 'self'; img-src 'self'; base-uri 'none'; "
                                 "form-action 'none'; frame-ancestors 'none'";

    if (!sdb__embedded_send(request, sdb__search_files, policy))
        sdb__api_error(request, 404, SDB_NOTFOUND, "the search page has no such file");
}

static sdb_status add_documents(struct api_job *job)
{
    struct search_job *data = job->data;

    TRY(sdb_search_add(job->txn, data->index, body_of(job), &data->added));
    sdb__write_format(&job->out, "{\"added\":%" PRIu64 "}", data->added);
    return SDB_OK;
}

static sdb_status delete_document(struct api_job *job)
{
    return sdb_search_delete(job->txn, index_of(job), job->request->captures[1]);
}

static sdb_status start_crawl(struct api_job *job)
{
    const struct search_server *service = job->request->state;

    return sdb__crawl_start(job->txn, index_of(job), body_of(job), &service->access);
}

static sdb_status pause_crawl(struct api_job *job)
{
    return sdb__crawl_stop(job->txn, index_of(job), NULL);
}

static void handle_query(struct api_request *request)
{
    metric_add(&((struct search_server *)request->state)->queries, 1);
    sdb__scatter_query(request, false);
}

static void handle_suggest(struct api_request *request) { sdb__scatter_query(request, true); }

static const struct route_parameter query_parameters[] = {
    {"q", "string", "The query; an empty one matches all documents"},
    {"match", "string", "Whether all words (the default) or any word must match"},
    {"prefix", "boolean", "Whether the last word also matches the words that start with it"},
    {"offset", "integer", "The hits to skip"},
    {"limit", "integer", "The hits to return; default 10"},
    {"filter", "string", "NAME:VALUE, NAME!=VALUE or a comparison such as year>=2000; repeatable"},
    {"facet", "string", "The members whose values are counted, separated by commas"},
    {"facet_limit", "integer", "The values to return for each facet; default 10"},
    {"sort", "string", "Members, separated by commas; a leading - reverses the order of one"},
    {"strict", "string", "true refuses a member that no document has, and report lists it"},
    {"typos", "boolean", "Whether a query without matches is corrected; default true"},
    {"highlight", "boolean", "Whether hits have a title and a snippet; default true"},
    {"local", "boolean", "Leaves out the other nodes of a distributed index"},
    {"vector", "string", "Also ranks by nearness to it: a JSON array, or 32-bit floats in base64"},
    {"neighbors", "integer", "How many of the nearest documents match; default 100"},
    {"effort", "number", "Trades speed for the recall of the nearest documents; default 1"},
    {NULL, NULL, NULL}};

static const struct route_parameter suggest_parameters[] = {
    {"q", "string", "The text whose last word is completed"},
    {"limit", "integer", "The suggestions to return; default 10"},
    {"local", "boolean", "Leaves out the other nodes of a distributed index"},
    {NULL, NULL, NULL}};

#define ACTION(...)                                                                                \
    (&(const struct search_action){{run_action, close_index, sizeof(struct search_job), false},    \
                                   __VA_ARGS__})
#define JOB(...) 0, sdb__api_job_handle, ACTION(__VA_ARGS__)
#define OBJECT(properties) {CONTENT_JSON, SCHEMA_OBJECT(properties)}
#define ANY SCHEMA_OBJECT("")
#define NUMBER "{\"type\":\"number\"}"
#define STRINGS "{\"type\":[\"string\",\"array\"],\"items\":" SCHEMA_STRING "}"
#define STATUS                                                                                     \
    "\"name\":" SCHEMA_STRING ",\"documents\":" SCHEMA_INTEGER ",\"options\":" ANY ",\"crawl\":" ANY
#define HIT                                                                                        \
    SCHEMA_OBJECT("\"id\":" SCHEMA_STRING ",\"document\":" ANY ",\"title\":" SCHEMA_STRING         \
                  ",\"snippet\":" SCHEMA_STRING ",\"score\":" NUMBER)
#define NODES ",\"nodes\":" SCHEMA_INTEGER ",\"missing\":" SCHEMA_ARRAY(ANY)
#define RESULT                                                                                     \
    "\"total\":" SCHEMA_INTEGER ",\"corrected\":" SCHEMA_STRING ",\"hits\":" SCHEMA_ARRAY(HIT)     \
    ",\"absent\":" SCHEMA_ARRAY(SCHEMA_STRING) ",\"unknown\":" SCHEMA_ARRAY(SCHEMA_STRING)         \
    ",\"facets\":" ANY
#define INDEX "/v1/search/{index}"

const struct route sdb__site_routes[] = {
    {"GET", "/v1/search", SDB_ROLE_READ, JOB(INDEX_UNUSED, .run = list_indexes),
     .summary = "List the search indexes",
     .reply = OBJECT("\"indexes\":" SCHEMA_ARRAY(SCHEMA_OBJECT(STATUS)))},
    {"GET", INDEX, SDB_ROLE_READ, JOB(INDEX_EXISTING, .run = get_status),
     .summary = "The options of a search index and the state of its crawl",
     .reply = OBJECT(STATUS)},
    {"PUT", INDEX, SDB_ROLE_WRITE, JOB(INDEX_UNUSED, .run = put_index),
     .summary = "Create a search index, or replace its options", .status = 204,
     .body = OBJECT("\"fields\":" ANY ",\"tokenizer\":" SCHEMA_STRING ",\"pagerank\":" NUMBER
                    ",\"recency\":" NUMBER ",\"half_life_days\":" NUMBER
                    ",\"distributed\":" SCHEMA_BOOLEAN ",\"public\":" SCHEMA_BOOLEAN
                    ",\"strict\":" SCHEMA_BOOLEAN ",\"vector\":" ANY)},
    {"DELETE", INDEX, SDB_ROLE_WRITE, JOB(INDEX_UNUSED, .run = drop_index),
     .summary = "Delete a search index", .status = 204},
    {"GET", INDEX "/query", SDB_ROLE_READ, 0, handle_query, ACTION(INDEX_EXISTING, .run = query),
     .summary = "Search an index", .query = query_parameters,
     .reply = OBJECT(RESULT NODES)},
    {"POST", INDEX "/query", SDB_ROLE_READ, ROUTE_READS, sdb__api_job_handle,
     ACTION(INDEX_EXISTING, .run = query_near),
     .summary = "Search an index with a vector: a JSON array, or 32-bit floats as an octet stream",
     .query = query_parameters, .body = {CONTENT_JSON, SCHEMA_ARRAY(NUMBER)},
     .reply = OBJECT(RESULT)},
    {"GET", INDEX "/suggest", SDB_ROLE_READ, 0, handle_suggest,
     ACTION(INDEX_EXISTING, .run = suggest), .summary = "Complete the last word of a query",
     .query = suggest_parameters, .reply = OBJECT("\"suggestions\":" SCHEMA_ARRAY(ANY) NODES)},
    {"POST", INDEX "/documents", SDB_ROLE_WRITE, JOB(INDEX_CREATED, .write = add_documents),
     .summary = "Add or replace documents: an object, an array or JSON Lines",
     .body = {CONTENT_JSON, "{\"type\":[\"object\",\"array\"]}"},
     .reply = OBJECT("\"added\":" SCHEMA_INTEGER)},
    {"GET", INDEX "/documents/{id...}", SDB_ROLE_READ, JOB(INDEX_EXISTING, .run = get_document),
     .summary = "Read a document of a search index", .reply = OBJECT("")},
    {"DELETE", INDEX "/documents/{id...}", SDB_ROLE_WRITE,
     JOB(INDEX_EXISTING, .write = delete_document),
     .summary = "Delete a document of a search index", .status = 204},
    {"POST", INDEX "/crawl", SDB_ROLE_ADMIN, JOB(INDEX_CREATED, .write = start_crawl),
     .summary = "Start a crawl; without a body, resume or repeat the last one", .status = 202,
     .body = OBJECT("\"url\":" STRINGS ",\"scope\":" STRINGS ",\"exclude\":" STRINGS
                    ",\"folder\":" SCHEMA_STRING ",\"base_url\":" SCHEMA_STRING
                    ",\"max_pages\":" SCHEMA_INTEGER ",\"max_depth\":" SCHEMA_INTEGER
                    ",\"delay_ms\":" SCHEMA_INTEGER ",\"timeout_ms\":" SCHEMA_INTEGER
                    ",\"retry_ms\":" SCHEMA_INTEGER ",\"repeat_ms\":" SCHEMA_INTEGER
                    ",\"part\":" SCHEMA_INTEGER ",\"parts\":" SCHEMA_INTEGER
                    ",\"sitemaps\":{}")},
    {"DELETE", INDEX "/crawl", SDB_ROLE_ADMIN, JOB(INDEX_EXISTING, .write = pause_crawl),
     .summary = "Pause a crawl", .status = 204},
    {"GET", INDEX "/problems", SDB_ROLE_READ, JOB(INDEX_EXISTING, .run = get_problems),
     .summary = "The URLs that the last crawl could not index",
     .reply = OBJECT("\"problems\":" SCHEMA_ARRAY(ANY))},
    {"GET", "/search/{index}", SDB_ROLE_NONE, ROUTE_PUBLIC | ROUTE_ANY_QUERY, get_page_file,
     "search.html", .summary = "The search page of a public index", .reply = {"text/html", NULL}},
    {"GET", "/search-page/{file}", SDB_ROLE_NONE, ROUTE_PUBLIC | ROUTE_ANY_QUERY, get_page_file,
     NULL, .summary = "A script or style sheet of the search page", .reply = {"*/*", NULL}},
    {"GET", "/search/{index}/query", SDB_ROLE_NONE, ROUTE_PUBLIC | ROUTE_READS, sdb__api_job_handle,
     ACTION(INDEX_UNUSED, .run = query_public), .summary = "Search a public index",
     .query = query_parameters, .reply = OBJECT(RESULT)},
    {.method = NULL}};
