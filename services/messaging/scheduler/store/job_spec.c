/* SPDX-License-Identifier: Apache-2.0 */
/* job_spec.c: checks the definitions of jobs, and computes their occurrences. */
#include "services/messaging/scheduler/store/job_spec.h"

#include <inttypes.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"

#define DURATION_MAX_MS (3650 * JOB_DAY_MS)

enum { HEADER_MAX = 4096, INTERVAL_MIN_MS = 10, MAX_RETRY_MS = 900000 };
enum { HEADERS_BYTES = 8192, TIMEOUT_MS = 30000, TASK_TIMEOUT_MS = 3600000 };

sdb_status sdb__job_check_name(const char *what, const char *name)
{
    bool is_valid = name && ascii_is_alnum(*name);

    for (size_t i = 0; is_valid && name[i]; i++)
        is_valid = i < SDB_JOB_NAME_MAX && (ascii_is_alnum(name[i]) || strchr("-_.:", name[i]));
    if (is_valid) return SDB_OK;
    return FAIL(SDB_INVALID, "a %s name has 1 to %d letters, digits and \"-_.:\", and starts with "
                "a letter or digit", what, SDB_JOB_NAME_MAX);
}

static sdb_status check_text(const char *what, const char *text, size_t max)
{
    const size_t size = strlen(text);

    if (size > max) return FAIL(SDB_LIMIT, "%s has %zu bytes; the limit is %zu", what, size, max);
    return utf8_is_valid(text, size) ? SDB_OK : FAIL(SDB_INVALID, "%s must be UTF-8", what);
}

static sdb_status check_header(const char *what, const char *text)
{
    for (const char *at = text; *at; at++)
        if (!ascii_is_print(*at)) return FAIL(SDB_INVALID, "%s must be printable ASCII", what);
    return check_text(what, text, HEADER_MAX);
}

/* These frame the request, or identify the attempt. */
static bool is_reserved_header(const char *line)
{
    static const char *const starts[] = {
        "host:", "connection:", "content-length:", "transfer-encoding:", "te:", "trailer:",
        "upgrade:", "expect:", "keep-alive:", "idempotency-key:", "sdb-job"};

    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (!ascii_ncasecmp(line, starts[i], strlen(starts[i]))) return true;
    return false;
}

static sdb_status check_header_lines(const sdb_job *spec)
{
    unsigned count = 0;

    TRY(check_text("the headers", spec->headers, HEADERS_BYTES));
    for (const char *line = spec->headers, *at = line; *line; line = ++at) {
        while (ascii_is_alnum(*at) || (*at && strchr("!#$%&'*+-.^_`|~", *at))) at++;
        if (at == line || *at != ':') return FAIL(SDB_INVALID, "a header's name is not valid");
        if (is_reserved_header(line) ||
            (*spec->authorization && !ascii_ncasecmp(line, "authorization:", 14)))
            return FAIL(SDB_INVALID, "the header %.*s is set by sdb", (int)(at - line), line);
        while (ascii_is_print(*at)) at++;
        if (*at != '\n')
            return FAIL(SDB_INVALID, "a header must be printable ASCII, and end in a line feed");
        if (++count > JOB_HEADERS_MAX)
            return FAIL(SDB_LIMIT, "a job may have at most %d headers", JOB_HEADERS_MAX);
    }
    return SDB_OK;
}

static sdb_status check_task(const char *name)
{
    static const char *const names[] = {"backup", "check", "checkpoint", "vacuum"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (!strcmp(name, names[i])) return SDB_OK;
    return FAIL(SDB_INVALID, "the task must be backup, check, checkpoint or vacuum");
}

static sdb_status check_request(const sdb_job *spec)
{
    static const char *const methods[] = {"POST", "PUT", "PATCH", "DELETE", "GET"};

    TRY(check_header("the URL", spec->target));
    TRY(check_header("content_type", spec->content_type));
    TRY(check_header("authorization", spec->authorization));
    TRY(check_header_lines(spec));
    if (strchr(spec->target, ' ') || (ascii_ncasecmp(spec->target, "http://", 7) != 0 &&
                                      ascii_ncasecmp(spec->target, "https://", 8) != 0))
        return FAIL(SDB_INVALID, "the URL must start with http:// or https:// and have no spaces");
    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
        if (strcmp(spec->method, methods[i]) == 0) return SDB_OK;
    return FAIL(SDB_INVALID, "the method must be GET, POST, PUT, PATCH or DELETE");
}

static sdb_status check_action(const sdb_job *spec)
{
    TRY(check_text("the payload", spec->payload, SDB_JOB_TEXT_MAX));
    if (spec->kind != SDB_JOB_HTTP &&
        (*spec->method || *spec->content_type || *spec->authorization || *spec->headers))
        return FAIL(SDB_INVALID, "method, content_type, authorization and headers are only for "
                    "HTTP jobs");
    if (job_is_task(spec)) return check_task(spec->payload);
    switch (spec->kind) {
    case SDB_JOB_SQL:
        if (!*spec->target) return FAIL(SDB_INVALID, "the job's SQL is empty");
        return check_text("the SQL", spec->target, SDB_JOB_TEXT_MAX);
    case SDB_JOB_QUEUE: return check_header("the queue name", spec->target);
    case SDB_JOB_HTTP: return check_request(spec);
    case SDB_JOB_CALLBACK: return sdb__job_check_name("callback", spec->target);
    default: return FAIL(SDB_INVALID, "unknown kind of job");
    }
}

sdb_status sdb__job_check_spec(const sdb_job *spec)
{
    const struct {
        const char *name;
        uint64_t value, min, max;
    } ranges[] = {
        {"the delay in ms", spec->delay_ms, 0, DURATION_MAX_MS},
        {"the start in Unix ms", spec->at_ms, 0, SDB_JOB_TIME_MAX_MS},
        {"the end in Unix ms", spec->until_ms, 0, SDB_JOB_TIME_MAX_MS},
        {"the interval in ms", spec->every_ms, spec->every_ms ? INTERVAL_MIN_MS : 0,
         DURATION_MAX_MS},
        {"the timeout in ms", spec->timeout_ms, 1, JOB_DAY_MS},
        {"max_attempts", spec->max_attempts, 1, SDB_JOB_ATTEMPTS_MAX},
        {"the retry delay in ms", spec->retry_ms, 1, DURATION_MAX_MS},
        {"the longest retry delay in ms", spec->max_retry_ms, spec->retry_ms, DURATION_MAX_MS},
        {"the grace period in ms", spec->grace_ms, 1, DURATION_MAX_MS},
        {"the retention in ms", spec->retention_ms, 1, DURATION_MAX_MS},
        {"the misfire policy", spec->misfire, 0, SDB_JOB_MISFIRE_ALL}};

    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
        if (ranges[i].value < ranges[i].min || ranges[i].value > ranges[i].max)
            return FAIL(SDB_INVALID, "%s must be between %" PRIu64 " and %" PRIu64 ", got %" PRIu64,
                        ranges[i].name, ranges[i].min, ranges[i].max, ranges[i].value);
    if (spec->every_ms && *spec->cron)
        return FAIL(SDB_INVALID, "a job has an interval or a cron expression, not both");
    TRY(check_text("the time zone", spec->time_zone, TIME_ZONE_NAME_MAX));
    return check_action(spec);
}

static void default_text(const char **text, const char *otherwise)
{
    if (!*text || !**text) *text = otherwise;
}

sdb_status sdb__job_normalize(sdb_job *spec, uint64_t now_ms)
{
    const bool is_http = spec->kind == SDB_JOB_HTTP;

    default_text(&spec->target, "");
    default_text(&spec->payload, "");
    default_text(&spec->cron, "");
    default_text(&spec->time_zone, "UTC");
    default_text(&spec->method, is_http ? "POST" : "");
    default_text(&spec->content_type, is_http && *spec->payload ? "application/json" : "");
    default_text(&spec->authorization, "");
    default_text(&spec->headers, "");
    if (!spec->timeout_ms) spec->timeout_ms = job_is_task(spec) ? TASK_TIMEOUT_MS : TIMEOUT_MS;
    if (!spec->max_attempts) spec->max_attempts = 5;
    if (!spec->retry_ms) spec->retry_ms = 1000;
    if (!spec->max_retry_ms)
        spec->max_retry_ms = spec->retry_ms > MAX_RETRY_MS ? spec->retry_ms : MAX_RETRY_MS;
    if (!spec->grace_ms) spec->grace_ms = 60000;
    if (!spec->retention_ms) spec->retention_ms = 30 * JOB_DAY_MS;
    if (spec->at_ms && spec->delay_ms)
        return FAIL(SDB_INVALID, "a job starts at a time or after a delay, not both");
    if (spec->delay_ms || (!spec->at_ms && !job_recurs(spec)))
        spec->at_ms = now_ms + spec->delay_ms;
    return sdb__job_check_spec(spec);
}

static bool is_past_end(const sdb_job *spec, uint64_t time_ms)
{
    return time_ms > (spec->until_ms ? spec->until_ms : SDB_JOB_TIME_MAX_MS);
}

sdb_status sdb__job_advance(const sdb_job *spec, enum cron_day_rule rule, uint64_t after_ms,
                            uint64_t *next_ms)
{
    uint64_t found_ms = 0;

    if (!*next_ms || *next_ms > after_ms) return SDB_OK;
    if (*spec->cron) {
        const sdb_status status =
            sdb__cron_next_ms(spec->cron, rule, spec->time_zone, after_ms, &found_ms);

        if (status < SDB_OK) return status;
    } else if (spec->every_ms) {
        found_ms = after_ms + spec->every_ms - (after_ms - *next_ms) % spec->every_ms;
    }
    *next_ms = is_past_end(spec, found_ms) ? 0 : found_ms;
    return SDB_OK;
}

static bool is_occurrence(const struct cron *cron, const struct time_zone *zone, uint64_t time_ms)
{
    const int64_t time_s = (int64_t)(time_ms / 1000);

    return time_ms && time_ms % 1000 == 0 && time_ms <= SDB_JOB_TIME_MAX_MS &&
           sdb__cron_next(cron, zone, time_s - 1) == time_s;
}

bool sdb__job_depends_on_day_rule(const sdb_job *spec)
{
    struct cron cron;
    sdb_status status = SDB_END;

    if (*spec->cron) ASIDE(status = sdb__cron_parse(spec->cron, CRON_LONE_STAR, &cron));
    if (status != SDB_OK || !cron.matches_either_day) return false;
    ASIDE(status = sdb__cron_parse(spec->cron, CRON_LEADING_STAR, &cron));
    return status != SDB_OK || !cron.matches_either_day;
}

/*
 * Follows the runs back from next_ms to an occurrence that only `lone` has. The search ends where
 * a run does not fit `lone`, because that run and all before it may be of another definition.
 */
static bool shows_lone_star(const struct cron *lone, const struct cron *leading,
                            const struct time_zone *zone, uint64_t next_ms,
                            const struct job_runs *runs)
{
    uint64_t later_ms = next_ms;

    if (!is_occurrence(lone, zone, later_ms)) return false;
    for (size_t i = 0; i < runs->count && is_occurrence(leading, zone, later_ms); i++) {
        const uint64_t scheduled_ms = runs->all[i].scheduled_ms;
        const uint64_t started_ms = runs->all[i].started_ms;
        /* A late run may have passed over the occurrences before its start. */
        const uint64_t after_ms = started_ms > scheduled_ms ? started_ms : scheduled_ms;

        /* Another attempt at the same occurrence, or a run on request. */
        if (scheduled_ms >= later_ms || scheduled_ms % 1000) continue;
        if (!is_occurrence(lone, zone, scheduled_ms)) return false;
        if (after_ms < later_ms &&
            sdb__cron_next(lone, zone, (int64_t)(after_ms / 1000)) != (int64_t)(later_ms / 1000))
            return false;
        later_ms = scheduled_ms;
    }
    return !is_occurrence(leading, zone, later_ms);
}

sdb_status sdb__job_infer_day_rule(const sdb_job *spec, uint64_t next_ms,
                                   const struct job_runs *runs, enum cron_day_rule *out_rule)
{
    struct cron lone, leading;
    struct time_zone *zone;
    sdb_status status;

    TRY(sdb__cron_parse(spec->cron, CRON_LONE_STAR, &lone));
    ASIDE(status = sdb__cron_parse(spec->cron, CRON_LEADING_STAR, &leading));
    *out_rule = status == SDB_OK ? CRON_LEADING_STAR : CRON_LONE_STAR;
    if (status != SDB_OK) return SDB_OK; /* no day matches both fields */
    /* The runner reports a missing zone, and leaves the occurrences as they are. */
    ASIDE(status = sdb__time_zone_load(&sdb__mem_default, spec->time_zone, &zone));
    if (status != SDB_OK) return status == SDB_INVALID ? SDB_OK : status;
    if (shows_lone_star(&lone, &leading, zone, next_ms, runs)) *out_rule = CRON_LONE_STAR;
    sdb__time_zone_free(zone);
    return SDB_OK;
}

sdb_status sdb__job_first(const sdb_job *spec, uint64_t now_ms, uint64_t *out_ms)
{
    /* A start in the past only sets the phase of a recurring job, unless it asks to catch up. */
    const bool keeps_start = spec->at_ms && (spec->at_ms >= now_ms || !job_recurs(spec) ||
                                             spec->misfire == SDB_JOB_MISFIRE_ALL);
    const uint64_t after_ms = keeps_start && spec->at_ms > 1 ? spec->at_ms - 1 : now_ms;

    *out_ms = *spec->cron || !spec->at_ms ? after_ms : spec->at_ms;
    if (job_recurs(spec)) TRY(sdb__job_advance(spec, CRON_LEADING_STAR, after_ms, out_ms));
    if (*out_ms && !is_past_end(spec, *out_ms)) return SDB_OK;
    return FAIL(SDB_INVALID, "the schedule ends before its first occurrence");
}
