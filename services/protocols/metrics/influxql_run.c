/* SPDX-License-Identifier: Apache-2.0 */
/*
 * influxql_run.c: /query of InfluxDB 1: its parameters, its reply, and all statements but SELECT.
 *
 * A request that changes something is one transaction. In one that only reads, a statement that
 * fails gets the error as its result, and ends the request.
 */
#include <stdlib.h>
#include <time.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/text/regex.h"
#include "engine/value/value.h"
#include "index/series/series_time.h"
#include "services/protocols/metrics/influxql_query.h"

/* ---- the reply ---------------------------------------------------------------------------- */

sdb_status sdb__iql_begin_row(struct iql_query *q, const struct text_writer *head)
{
    struct text_writer *out = &q->job->out;

    TRY(sdb__api_job_check(q->job));
    TRY(sdb__api_job_check_size(q->job, out->buffer.size));
    if (head->failed) return SDB_NOMEM;
    if (iql_is_series_full(q)) return SDB_END;
    if (q->skipped < q->statement->offset) {
        q->skipped++;
        return SDB_END;
    }
    if (!q->row_count) {
        write_text(out, q->series_count++ ? ",{" : ",\"series\":[{");
        sdb__write_bytes(out, head->buffer.data, head->buffer.size);
    }
    write_text(out, q->row_count++ ? ",[" : ",\"values\":[[");
    return SDB_OK;
}

void sdb__iql_end_series(struct iql_query *q)
{
    if (q->row_count) write_text(&q->job->out, "]}");
    q->row_count = 0;
    q->skipped = 0;
}

/* A row of SHOW. `second` may be NULL. */
struct shown_row {
    const char *first, *second;
};

static int compare_shown(const void *left, const void *right)
{
    const struct shown_row *a = left, *b = right;
    const int order = strcmp(a->first, b->first);

    return order || !a->second ? order : strcmp(a->second, b->second);
}

static sdb_status add_shown(struct iql_query *q, const char *first, const char *second)
{
    const struct shown_row row = {first, second};

    if (!first) return SDB_NOMEM;
    TRY(sdb__api_job_check_size(q->job, q->shown.size + q->job->arena.used_bytes / 4));
    return sdb__buffer_append(q->job->server->allocator, &q->shown, &row, sizeof row);
}

/* Writes the collected rows as one series, sorted and without repeats. `name` may be NULL. */
static sdb_status write_shown(struct iql_query *q, const char *name, const char *columns)
{
    struct shown_row *rows = (struct shown_row *)(void *)q->shown.data;
    const size_t count = q->shown.size / sizeof *rows;
    struct text_writer head = {.arena = &q->job->arena}, *out = &q->job->out;

    q->shown.size = 0;
    if (count) qsort(rows, count, sizeof *rows, compare_shown);
    if (name) write_text(&head, "\"name\":");
    if (name) write_cstring(&head, name);
    sdb__write_format(&head, "%s\"columns\":[%s]", name ? "," : "", columns);
    for (size_t i = 0; i < count; i++) {
        const sdb_status status = i && !compare_shown(&rows[i - 1], &rows[i])
                                      ? SDB_END : sdb__iql_begin_row(q, &head);

        if (status == SDB_END) continue;
        TRY(status);
        write_cstring(out, rows[i].first);
        if (rows[i].second) write_text(out, ",");
        if (rows[i].second) write_cstring(out, rows[i].second);
        write_text(out, "]");
    }
    sdb__iql_end_series(q);
    return SDB_OK;
}

/* ---- measurements ------------------------------------------------------------------------- */

static const char *keep_text(struct iql_query *q, const char *text)
{
    return sdb__string_keep(&q->job->arena, text, strlen(text));
}

static bool may_list(const struct iql_query *q, const char *table)
{
    return !q->job->request->credential.is_scoped ||
           sdb__scope_lists(&q->job->connection->scope, SCOPE_TABLE, table);
}

struct measurement_search {
    struct iql_query *q;
    struct iql_expr *pattern;
    const char *bucket;
    bool has_bucket, is_taken; /* another bucket has the table with the pattern's name */
};

static sdb_status add_measurement(struct iql_query *q, const char *name, const char *table)
{
    struct iql_measurement m = {.name = keep_text(q, name), keep_text(q, table)};
    sdb_status status;

    if (!m.name || !m.table) return SDB_NOMEM;
    status = sdb__iql_describe(q, &m);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    return sdb__buffer_append(q->job->server->allocator, &q->measurements, &m, sizeof m);
}

static sdb_status visit_measurement(void *context, const struct influx_owner *owner)
{
    struct measurement_search *search = context;
    bool selects = false;

    search->is_taken |= ascii_casecmp(owner->table, search->pattern->name) == 0;
    if (strcmp(owner->bucket, search->bucket) != 0) return SDB_OK;
    search->has_bucket = true;
    if (!*owner->table) return SDB_OK;
    TRY(sdb__iql_selects(search->q, search->pattern, owner->measurement, &selects));
    if (selects && search->pattern->kind == IQL_NAME)
        TRY(metrics_check_scope(search->q->job, scope_name(owner->table), false));
    return selects && may_list(search->q, owner->table)
               ? add_measurement(search->q, owner->measurement, owner->table) : SDB_OK;
}

static int compare_measurements(const void *left, const void *right)
{
    const struct iql_measurement *a = left, *b = right;
    const int order = strcmp(a->name, b->name);

    return order ? order : ascii_casecmp(a->table, b->table);
}

/* A series table that no bucket has claimed can be read by its name from any database. */
static sdb_status search_measurements(struct iql_query *q, struct iql_expr *pattern)
{
    const char *database = pattern->database        ? pattern->database
                           : q->statement->database ? q->statement->database : q->database;
    struct measurement_search search = {.q = q, pattern};
    const size_t before = q->measurements.size;

    if (!*database) return FAIL(SDB_INVALID, "database name required");
    TRY(sdb__influx_bucket_name(&q->job->arena, database,
                                pattern->alias ? pattern->alias : q->policy, &search.bucket));
    TRY(sdb__influx_each_owner(q->txn, q->owners, visit_measurement, &search));
    if (pattern->kind == IQL_NAME && !search.is_taken && q->measurements.size == before &&
        q->statement->command != IQL_DROP_MEASUREMENT && may_list(q, pattern->name))
        TRY(add_measurement(q, pattern->name, pattern->name));
    if (search.has_bucket || q->measurements.size > before ||
        q->statement->command == IQL_DROP_DATABASE)
        return SDB_OK;
    return FAIL(SDB_INVALID, "database not found: %.300s", search.bucket);
}

static sdb_status find_measurements(struct iql_query *q, struct iql_measurement **out,
                                    size_t *out_count)
{
    struct iql_expr all = {.kind = IQL_WILDCARD, .name = ""};
    size_t count;

    q->measurements.size = 0;
    for (struct iql_expr *x = q->statement->sources ? q->statement->sources : &all; x; x = x->next)
        TRY(search_measurements(q, x));
    *out = (struct iql_measurement *)(void *)q->measurements.data;
    count = q->measurements.size / sizeof **out;
    if (count) qsort(*out, count, sizeof **out, compare_measurements);
    *out_count = 0;
    for (size_t i = 0; i < count; i++)
        if (!*out_count || compare_measurements(*out + *out_count - 1, *out + i))
            (*out)[(*out_count)++] = (*out)[i];
    return SDB_OK;
}

/* ---- statements --------------------------------------------------------------------------- */

static sdb_status visit_database(void *context, const struct influx_owner *owner)
{
    struct iql_query *q = context;

    if (*owner->table ? !may_list(q, owner->table) : q->job->request->credential.is_scoped)
        return SDB_OK;
    return add_shown(q, keep_text(q, owner->bucket), NULL);
}

static sdb_status show_keys(struct iql_query *q, const struct iql_measurement *m, bool of_tags)
{
    static const char *const types[] = {"", "boolean", "integer", "float", "string"};

    for (const struct iql_column *c = m->columns; c < m->columns + m->column_count; c++)
        if (c->is_tag == of_tags) TRY(add_shown(q, c->name, of_tags ? NULL : types[c->type]));
    return write_shown(q, m->name, of_tags ? "\"tagKey\"" : "\"fieldKey\",\"fieldType\"");
}

static void write_escaped(struct text_writer *to, sdb_slice text, const char *special)
{
    for (const char *at = text.data; text.size; text.size--, at++) {
        if (strchr(special, *at)) write_text(to, "\\");
        sdb__write_bytes(to, at, 1);
    }
}

static sdb_status show_series(struct iql_query *q, const struct iql_measurement *m)
{
    struct text_writer key = {.arena = &q->job->arena};

    write_escaped(&key, scope_name(m->name), ", ");
    for (unsigned i = 0; i < m->column_count; i++) {
        const struct iql_value v = sdb__iql_column(q, m->columns[i].is_tag ? (int)i : -1);

        if (v.type == IQL_NULL) continue;
        write_text(&key, ",");
        write_escaped(&key, scope_name(m->columns[i].name), ", =");
        write_text(&key, "=");
        write_escaped(&key, v.text, ", =");
    }
    sdb__write_terminated(&key, "", 0);
    return add_shown(q, key.failed ? NULL : (const char *)key.buffer.data, NULL);
}

static sdb_status show_tag_values(struct iql_query *q, const struct iql_measurement *m)
{
    for (unsigned i = 0; i < m->column_count; i++) {
        const struct iql_value v = sdb__iql_column(q, m->columns[i].is_tag ? (int)i : -1);
        bool selects = false;
        const char *text;

        for (struct iql_expr *x = q->statement->fields; x && v.type && !selects; x = x->next)
            TRY(sdb__iql_selects(q, x, m->columns[i].name, &selects));
        if (!selects) continue;
        text = sdb__string_keep(&q->job->arena, v.text.data, v.text.size);
        TRY(text ? add_shown(q, m->columns[i].name, text) : SDB_NOMEM);
    }
    return SDB_OK;
}

static sdb_status visit_each_series(struct iql_query *q, struct iql_measurement *m)
{
    const enum iql_command command = q->statement->command;
    sdb_status status;

    TRY(sdb__iql_scan_begin(q, m));
    TRY(sdb__iql_scan_open(q, NULL, true));
    while ((status = sdb__iql_scan_next(q)) == SDB_OK)
        TRY(command == IQL_DELETE        ? sdb__iql_delete_series(q)
            : command == IQL_SHOW_SERIES ? show_series(q, m) : show_tag_values(q, m));
    if (status != SDB_END) return status;
    return command == IQL_SHOW_TAG_VALUES ? write_shown(q, m->name, "\"key\",\"value\"") : SDB_OK;
}

static sdb_status drop_measurement(struct iql_query *q, const struct iql_measurement *m)
{
    struct text_writer sql = {.arena = &q->job->arena};

    write_text(&sql, "DROP TABLE ");
    sdb__metrics_write_name(&sql, m->table);
    sdb__write_terminated(&sql, "", 0);
    if (sql.failed) return SDB_NOMEM;
    return sdb_sql_exec_sqlite(q->job->connection->sql, (const char *)sql.buffer.data, NULL, NULL);
}

static sdb_status run_on_measurement(struct iql_query *q, struct iql_measurement *m)
{
    switch (q->statement->command) {
    case IQL_SHOW_MEASUREMENTS: return add_shown(q, m->name, NULL);
    case IQL_SHOW_TAG_KEYS: return show_keys(q, m, true);
    case IQL_SHOW_FIELD_KEYS: return show_keys(q, m, false);
    case IQL_DROP_DATABASE:
    case IQL_DROP_MEASUREMENT: return drop_measurement(q, m);
    default: return visit_each_series(q, m);
    }
}

static sdb_status run_iql_statement(struct iql_query *q)
{
    const enum iql_command command = q->statement->command;
    struct iql_measurement *measurements = NULL;
    size_t count = 0;

    if (command == IQL_CREATE_DATABASE)
        return sdb__influx_create_bucket(q->txn, q->owners, q->statement->database);
    if (command == IQL_SHOW_DATABASES) {
        TRY(sdb__influx_each_owner(q->txn, q->owners, visit_database, q));
        return write_shown(q, "databases", "\"name\"");
    }
    TRY(find_measurements(q, &measurements, &count));
    if (command == IQL_SELECT) return sdb__iql_select(q, measurements, count);
    for (size_t i = 0; i < count; i++) TRY(run_on_measurement(q, &measurements[i]));
    if (command == IQL_DROP_DATABASE)
        return sdb__influx_drop_bucket(q->txn, q->owners, q->statement->database);
    return command == IQL_SHOW_SERIES ? write_shown(q, NULL, "\"key\"")
                                      : write_shown(q, "measurements", "\"name\"");
}

static sdb_status run_iql_statements(struct api_job *job)
{
    struct iql_query *q = job->data;
    unsigned number = 0;

    if (job->txn) q->txn = job->txn;
    write_text(&job->out, "{\"results\":[");
    for (q->statement = q->statements; q->statement; q->statement = q->statement->next) {
        sdb_status status;
        size_t start;

        sdb__write_format(&job->out, "%s{\"statement_id\":%u", number ? "," : "", number);
        number++;
        start = job->out.buffer.size;
        q->series_count = q->row_count = q->shown.size = 0;
        status = run_iql_statement(q);
        if (status == SDB_INVALID && !job->txn) {
            job->out.buffer.size = start;
            write_text(&job->out, ",\"error\":");
            write_cstring(&job->out, sdb_errmsg());
            write_text(&job->out, "}");
            break;
        }
        sdb_stmt_free(q->scan.stmt);
        q->scan.stmt = NULL;
        TRY(status);
        write_text(&job->out, q->series_count ? "]}" : "}");
    }
    write_text(&job->out, "]}\n");
    return SDB_OK;
}

/* ---- the request -------------------------------------------------------------------------- */

/* A parameter of the URL, or of the form in the body. It is empty if there is none. */
static sdb_status read_form_value(struct api_job *job, const char *name, const char **out)
{
    const struct http_request *http = job->request->http;
    sdb_slice value = {"", 0};

    TRY(sdb__api_query_bytes(job->request, name, &job->arena, &value));
    if (!value.size && http->body_size) {
        char *room = sdb__arena_alloc(&job->arena, http->body_size + 1);
        sdb_status status;

        if (!room) return SDB_NOMEM;
        status = sdb__url_query_get(http->body, name, room, http->body_size + 1, &value.size);
        if (status < SDB_OK) return FAIL(SDB_INVALID, "%s has a malformed %% escape", name);
        value = status == SDB_OK ? (sdb_slice){room, value.size} : (sdb_slice){"", 0};
    }
    *out = value.data;
    return strlen(*out) == value.size ? SDB_OK : FAIL(SDB_INVALID, "%s contains NUL", name);
}

static sdb_status read_iql_request(struct api_job *job, struct iql_query *q)
{
    const char *accepted = http_request_header(job->request->http, "accept");
    const char *text = "", *epoch = "", *parameters = "";
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_REALTIME, &now);
    q->now = (int64_t)now.tv_sec * TIME_SECOND + now.tv_nsec;
    q->job = job;
    if (accepted && strstr(accepted, "/csv") && !strstr(accepted, "json"))
        return FAIL(SDB_INVALID, "CSV replies are not supported; accept application/json");
    TRY(read_form_value(job, "q", &text));
    TRY(read_form_value(job, "db", &q->database));
    TRY(read_form_value(job, "rp", &q->policy));
    TRY(read_form_value(job, "epoch", &epoch));
    TRY(read_form_value(job, "params", &parameters));
    if (*epoch) TRY(sdb__influx_time_unit("epoch", epoch, true, &q->epoch_unit));
    TRY(sdb__influxql_parse(text, scope_name(parameters), &job->arena, &q->statements));
    return q->statements ? SDB_OK : FAIL(SDB_INVALID, "missing required parameter \"q\"");
}

static sdb_status step_query(struct api_job *job)
{
    const struct credential credential = job->request->credential;
    struct iql_query *q = job->data;
    bool writes = false, changes_schema = false;
    sdb_status status;

    TRY(read_iql_request(job, q));
    for (const struct iql_statement *s = q->statements; s; s = s->next) {
        writes |= s->command >= IQL_DELETE && s->command <= IQL_DROP_MEASUREMENT;
        changes_schema |= s->command > IQL_DELETE && s->command <= IQL_DROP_MEASUREMENT;
    }
    if (writes && job->request->route->method[0] == 'G')
        return FAIL(SDB_INVALID, "CREATE, DROP and DELETE are not supported with GET; use POST");
    if ((writes && credential.role < SDB_ROLE_WRITE) || (changes_schema && credential.is_scoped))
        return FAIL(SDB_DENIED, "the token's role or scope does not allow this statement");
    if (writes) TRY(sdb__api_job_require_leader(job));
    status = sdb_keyspace_open(job->server->db, INFLUX_KEYSPACE,
                               writes ? 0 : SDB_KEYSPACE_MUST_EXIST, &q->owners);
    if (status != SDB_NOTFOUND) TRY(status);
    if (writes) {
        status = sdb__api_job_transaction(job, false, run_iql_statements);
    } else {
        TRY(sdb_txn_begin(job->server->db, SDB_TXN_READ, &q->txn));
        status = run_iql_statements(job);
        sdb_txn_abort(q->txn);
    }
    return status == SDB_OK ? SDB_END : status;
}

static void release_query(struct api_job *job)
{
    struct iql_query *q = job->data;

    sdb_stmt_free(q->scan.stmt);
    for (size_t at = 0; at < q->regexes.size; at += sizeof(void *)) {
        struct regex *regex;

        memcpy((void *)&regex, q->regexes.data + at, sizeof(void *));
        sdb__regex_free(regex);
    }
    sdb__buffer_done(job->server->allocator, &q->regexes);
    sdb__buffer_done(job->server->allocator, &q->measurements);
    sdb__buffer_done(job->server->allocator, &q->shown);
}

const struct api_job_type sdb__influxql_job = {step_query, release_query, sizeof(struct iql_query),
                                               true};
