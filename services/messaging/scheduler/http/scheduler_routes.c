/* SPDX-License-Identifier: Apache-2.0 */
/* scheduler_routes.c: /v1/jobs. Writes run in a write batch, and reads on a worker. */
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "services/messaging/scheduler/sql/job_settings.h"
#include "services/messaging/scheduler/sql/job_sql.h"
#include "services/messaging/scheduler/store/job_json.h"
#include "services/messaging/scheduler/store/job_spec.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/core/settings.h"
#include "services/core/write_batch.h"
#include "services/messaging/scheduler/http/scheduler_service.h"

enum { DEFAULT_PAGE = 100, MAX_PAGE = 1000, PAGE_BYTES = 1 << 20 };

/* A name with a NUL byte becomes "", which is refused. */
static const char *job_name(const struct api_request *request)
{
    const sdb_slice name = request->captures[0];

    return memchr(name.data, 0, name.size) ? "" : name.data;
}

/* Writes an object without the NULL cells. The first cell is never NULL. */
static void write_row(struct text_writer *out, const char *columns, struct job_row row)
{
    for (size_t i = 0; i < row.count; i++) {
        const struct job_cell cell = row.cells[i];
        const size_t size = strcspn(columns, ",");

        if (!cell.text || *cell.text) {
            sdb__write_format(out, "%c\"%.*s\":", i ? ',' : '{', (int)size, columns);
            if (cell.text)
                write_cstring(out, cell.text);
            else
                sdb__write_int(out, (int64_t)cell.number);
        }
        columns += size + strspn(columns + size, ", ");
    }
    write_text(out, "}");
}

static sdb_status write_job(void *out, const sdb_job_info *info)
{
    write_row(out, JOB_COLUMNS, sdb__job_row(info));
    write_text(out, "\n");
    return SDB_OK;
}

/* ---- writes ------------------------------------------------------------------------------- */

struct job_command {
    sdb_status (*run)(sdb_db *db, sdb_txn *txn, const char *name);
};

/* Those of a connection of /v1/sql. */
static sdb_status describe_server_settings(const sdb_server *server, struct arena *arena,
                                           const char **out_text)
{
    const bool has_keys = sdb__setting_number(server, "sql.foreign_keys") != 0;
    const struct job_settings settings = {
        .pragmas = {.references = has_keys, .has_set_references = has_keys}};

    return sdb__job_settings_write(&settings, arena, out_text);
}

static sdb_status schedule(const struct api_request *request, sdb_txn *txn, struct arena *arena)
{
    const struct scheduler *scheduler = request->state;
    const char *settings = NULL;
    sdb_keyspace *keyspace;
    struct json definition;
    struct url url;
    sdb_job spec;

    TRY(sdb__fields_parse(request->http->body, request->http->body_size, &definition));
    TRY(sdb__job_from_json(definition, arena, &spec));
    if (spec.kind == SDB_JOB_HTTP) {
        TRY(sdb__url_parse(spec.target, &url));
        TRY(sdb__outbound_precheck(scheduler->outbound, url.host, url.port));
    }
    if (job_is_task(&spec) && spec.payload) TRY(sdb__scheduler_check_task(scheduler, spec.payload));
    TRY(sdb__write_keyspace(request->server, JOB_KEYSPACE, &keyspace));
    if (spec.kind == SDB_JOB_SQL) TRY(describe_server_settings(request->server, arena, &settings));
    return sdb__job_schedule_next(request->server->db, txn, job_name(request), &spec, settings,
                                  &(uint64_t){0});
}

static sdb_status change_job(struct api_request *request, sdb_txn *txn, struct text_writer *out)
{
    const struct job_command *command = request->route->argument;
    struct arena arena = {.allocator = request->server->allocator};
    sdb_db *db = request->server->db;
    const sdb_status status =
        command ? command->run(db, txn, job_name(request)) : schedule(request, txn, &arena);

    sdb__arena_done(&arena);
    if (status != SDB_OK || !request->route->reply.type) return status;
    return sdb_job_get(db, txn, job_name(request), write_job, out);
}

static void handle_change(struct api_request *request)
{
    sdb__api_write(request, change_job, NULL);
}

/* ---- reads -------------------------------------------------------------------------------- */

struct page {
    struct api_job *work;
    const char *state; /* "" for any */
    uint64_t count, limit;
};

static sdb_status get_job(struct api_job *work)
{
    TRY(sdb_job_get(work->server->db, NULL, job_name(work->request), write_job, &work->out));
    return SDB_END;
}

static sdb_status add_job(void *context, const sdb_job_info *info)
{
    struct page *page = context;
    struct text_writer *out = &page->work->out;

    TRY(sdb__api_job_check(page->work));
    if (*page->state && strcmp(page->state, sdb_job_state_name(info->state)) != 0) return SDB_OK;
    if (page->count == page->limit || out->buffer.size > PAGE_BYTES) return SDB_END;
    write_text(out, page->count++ ? ",\n" : "\n");
    write_row(out, JOB_COLUMNS, sdb__job_row(info));
    return SDB_OK;
}

static sdb_status check_state(const char *name)
{
    for (sdb_job_state state = 0; state <= SDB_JOB_SKIPPED; state++)
        if (!*name || strcmp(name, sdb_job_state_name(state)) == 0) return SDB_OK;
    return FAIL(SDB_INVALID, "the state must be scheduled, running, retrying, paused, succeeded, "
                "failed or skipped");
}

static sdb_status list_jobs(struct api_job *work)
{
    struct page page = {work, .limit = DEFAULT_PAGE};
    sdb_slice after = {"", 0}, state = after;
    sdb_status status;

    TRY(sdb__api_query_number(work->request, "limit", 1, MAX_PAGE, &page.limit));
    TRY(sdb__api_query_bytes(work->request, "after", &work->arena, &after));
    TRY(sdb__api_query_bytes(work->request, "state", &work->arena, &state));
    page.state = state.data;
    TRY(check_state(page.state));
    write_text(&work->out, "{\"jobs\":[");
    status = sdb_job_list(work->server->db, NULL, after.data, add_job, &page);
    if (status != SDB_END) TRY(status);
    sdb__write_format(&work->out, "\n],\"more\":%s}\n", status == SDB_END ? "true" : "false");
    return SDB_END;
}

static sdb_status add_attempt(void *context, const sdb_job_attempt *attempt)
{
    struct page *page = context;

    write_text(&page->work->out, page->count++ ? ",\n" : "\n");
    write_row(&page->work->out, JOB_ATTEMPT_COLUMNS, sdb__job_attempt_row(attempt));
    return SDB_OK;
}

static sdb_status get_history(struct api_job *work)
{
    struct page page = {.work = work};

    write_text(&work->out, "{\"attempts\":[");
    TRY(sdb_job_history(work->server->db, NULL, job_name(work->request), add_attempt, &page));
    write_text(&work->out, "\n]}\n");
    return SDB_END;
}

/* ---- the table ---------------------------------------------------------------------------- */

#define STRING(name) ",\"" #name "\":" SCHEMA_STRING
#define INTEGER(name) ",\"" #name "\":" SCHEMA_INTEGER
#define SHARED_MEMBERS                                                                             \
    STRING(cron) STRING(time_zone) STRING(misfire) INTEGER(max_attempts) STRING(method)            \
    STRING(content_type)
#define DEFINITION_SCHEMA                                                                          \
    SCHEMA_OBJECT("\"payload\":{},\"at\":{},\"until\":{}" STRING(sql) STRING(queue) STRING(url)    \
                  STRING(callback) STRING(in) STRING(every) STRING(grace) STRING(timeout)          \
                  STRING(retry) STRING(max_retry) STRING(retention) STRING(authorization)          \
                  STRING(task) ",\"headers\":" SCHEMA_OBJECT("") SHARED_MEMBERS)
#define JOB_SCHEMA                                                                                 \
    SCHEMA_OBJECT("\"name\":" SCHEMA_STRING STRING(state) INTEGER(next_ms) INTEGER(last_ms)        \
                  INTEGER(successes) INTEGER(failures) STRING(error) STRING(kind) STRING(target)   \
                  STRING(payload) INTEGER(at_ms) INTEGER(every_ms) INTEGER(until_ms)               \
                  INTEGER(grace_ms) INTEGER(timeout_ms) INTEGER(retry_ms) INTEGER(max_retry_ms)    \
                  INTEGER(retention_ms) SHARED_MEMBERS)
#define ATTEMPT_SCHEMA                                                                             \
    SCHEMA_OBJECT("\"scheduled_ms\":" SCHEMA_INTEGER INTEGER(started_ms) INTEGER(ended_ms)         \
                  INTEGER(attempt) INTEGER(fence) STRING(outcome) STRING(message))

#define WRITES SDB_ROLE_WRITE, ROUTE_WRITE_BATCH, handle_change
#define COMMAND(fn) WRITES, &(const struct job_command){fn}
#define READS(fn) SDB_ROLE_READ, 0, sdb__api_job_handle, &(const struct api_job_type){.step = (fn)}

static const struct route_parameter list_parameters[] = {
    {"state", "string", "Only jobs in this state"},
    {"after", "string", "Continue after this name, the last of the previous page"},
    {"limit", "integer", "At most this many jobs, up to 1000; the default is 100"},
    {NULL, NULL, NULL}};

const struct route sdb__scheduler_routes[] = {
    {"GET", "/v1/jobs", READS(list_jobs), .summary = "List jobs", .query = list_parameters,
     .reply = {CONTENT_JSON,
               SCHEMA_OBJECT("\"jobs\":" SCHEMA_ARRAY(JOB_SCHEMA) ",\"more\":" SCHEMA_BOOLEAN)}},
    {"PUT", "/v1/jobs/{name}", WRITES, .summary = "Create or replace a job",
     .body = {CONTENT_JSON, DEFINITION_SCHEMA}, .reply = {CONTENT_JSON, JOB_SCHEMA}},
    {"GET", "/v1/jobs/{name}", READS(get_job), .summary = "Show a job, without its authorization",
     .reply = {CONTENT_JSON, JOB_SCHEMA}},
    {"DELETE", "/v1/jobs/{name}", COMMAND(sdb_job_delete),
     .summary = "Delete a job and its history", .status = 204},
    {"GET", "/v1/jobs/{name}/history", READS(get_history),
     .summary = "List the last attempts of a job, newest first",
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"attempts\":" SCHEMA_ARRAY(ATTEMPT_SCHEMA))}},
    {"POST", "/v1/jobs/{name}/pause", COMMAND(sdb_job_pause), .summary = "Pause a job",
     .reply = {CONTENT_JSON, JOB_SCHEMA}},
    {"POST", "/v1/jobs/{name}/resume", COMMAND(sdb_job_resume), .summary = "Resume a paused job",
     .reply = {CONTENT_JSON, JOB_SCHEMA}},
    {"POST", "/v1/jobs/{name}/run", COMMAND(sdb_job_run_now), .summary = "Make a job due now",
     .status = 202, .reply = {CONTENT_JSON, JOB_SCHEMA}},
    {.method = NULL},
};
