/* SPDX-License-Identifier: Apache-2.0 */
/*
 * influxql_select.c: SELECT, over rows that are sorted by the tags of GROUP BY and by time.
 *
 * Each combination of those tags is a series of the result. It has a row for each point, or with
 * aggregates for each time bucket. Only one bucket is in memory.
 */
#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/series/series_time.h"
#include "services/protocols/metrics/influxql_query.h"

enum { SELECT_COLUMNS_MAX = 2000 };

struct iql_accumulator {
    struct iql_expr *call;
    int64_t count, time;     /* `time` is that of the selected point */
    struct iql_value value;  /* the sum, or the selected value; the least for spread() */
    struct iql_value most, previous;
    double mean, squares;
    struct buffer kept, kept_previous; /* a string's bytes, or the numbers of median() */
};

struct iql_selection {
    struct iql_query *q;
    struct iql_measurement *measurements;
    size_t measurement_count;
    struct iql_expr *fields[SELECT_COLUMNS_MAX], *tags;
    struct iql_accumulator calls[SELECT_COLUMNS_MAX];
    struct iql_value results[SELECT_COLUMNS_MAX];
    unsigned field_count, call_count, name_count;
    struct text_writer columns, head, next_head;
    int64_t bucket; /* the start of the one that is being accumulated */
    bool has_series;
};

/* ---- the columns of the result ------------------------------------------------------------ */

/* Finds the first name after `after` that the pattern selects in any measurement, or NULL. */
static sdb_status next_selected(struct iql_selection *s, struct iql_expr *pattern,
                                enum iql_cast cast, unsigned types, const char **after)
{
    const char *best = NULL;

    for (size_t i = 0; i < s->measurement_count; i++)
        for (unsigned j = 0; j < s->measurements[i].column_count; j++) {
            const struct iql_column *c = &s->measurements[i].columns[j];
            bool selects;

            if (best && strcmp(c->name, best) >= 0) break;
            if ((*after && strcmp(c->name, *after) <= 0) || !(types >> c->type & 1) ||
                (cast != IQL_ANY && c->is_tag != (cast == IQL_TAG)))
                continue;
            TRY(sdb__iql_selects(s->q, pattern, c->name, &selects));
            if (selects) best = c->name;
        }
    *after = best;
    return sdb__api_job_check(s->q->job);
}

static struct iql_expr *new_name(struct iql_selection *s, const char *name, enum iql_cast cast)
{
    struct iql_expr *x = sdb__iql_new(s->q, 1, sizeof *x);

    if (x) *x = (struct iql_expr){.kind = IQL_NAME, .name = name, .cast = cast};
    return x;
}

/* Keeps the tags in the order of their names. */
static sdb_status add_group_tag(struct iql_selection *s, const char *name)
{
    struct iql_expr **place = &s->tags, *x;

    while (*place && strcmp((*place)->name, name) < 0) place = &(*place)->next;
    if (*place && strcmp((*place)->name, name) == 0) return SDB_OK;
    x = new_name(s, name, IQL_TAG);
    if (!x) return SDB_NOMEM;
    x->next = *place;
    *place = x;
    return SDB_OK;
}

static sdb_status expand_groups(struct iql_selection *s)
{
    for (struct iql_expr *x = s->q->statement->groups; x; x = x->next) {
        const char *name = x->kind == IQL_NAME ? x->name : NULL;

        if (name) TRY(add_group_tag(s, name));
        while (x->kind != IQL_NAME) {
            TRY(next_selected(s, x, IQL_TAG, ~0u, &name));
            if (!name) break;
            TRY(add_group_tag(s, name));
        }
    }
    return SDB_OK;
}

static sdb_status count_terms(struct iql_selection *s, struct iql_expr *x)
{
    if (!x) return SDB_OK;
    if (x->kind == IQL_WILDCARD || x->kind == IQL_REGEX ||
        (x->kind == IQL_CALL && x->left->kind != IQL_NAME))
        return FAIL(SDB_INVALID, "unsupported expression with wildcard or regex field");
    if (x->kind == IQL_CALL) {
        if (s->call_count == SELECT_COLUMNS_MAX)
            return FAIL(SDB_LIMIT, "a SELECT can have at most %d calls", SELECT_COLUMNS_MAX);
        x->column = (int)s->call_count;
        s->calls[s->call_count++].call = x;
        return SDB_OK;
    }
    s->name_count += x->kind == IQL_NAME;
    TRY(count_terms(s, x->left));
    return count_terms(s, x->right);
}

static sdb_status add_result_field(struct iql_selection *s, struct iql_expr *x)
{
    if (!x) return SDB_NOMEM;
    if (s->field_count == SELECT_COLUMNS_MAX)
        return FAIL(SDB_LIMIT, "a SELECT can have at most %d fields", SELECT_COLUMNS_MAX);
    s->fields[s->field_count++] = x;
    return count_terms(s, x);
}

static unsigned accepted_types(enum iql_function function)
{
    const unsigned numbers = 1u << IQL_INTEGER | 1u << IQL_FLOAT;

    if (function == IQL_COUNT || function >= IQL_FIRST) return ~0u;
    return function >= IQL_MIN ? numbers | 1u << IQL_BOOLEAN : numbers;
}

/* mean(*) becomes mean(a) AS mean_a, mean(b) AS mean_b. */
static sdb_status add_expanded_call(struct iql_selection *s, const struct iql_expr *call,
                                    const char *name)
{
    struct text_writer alias = {.arena = &s->q->job->arena};
    struct iql_expr *x = sdb__iql_new(s->q, 1, sizeof *x);

    if (!x) return SDB_NOMEM;
    *x = *call;
    x->left = new_name(s, name, IQL_FIELD);
    sdb__write_format(&alias, "%s_", call->alias ? call->alias
                                                 : sdb__influxql_functions[call->function]);
    sdb__write_terminated(&alias, name, strlen(name));
    x->alias = (const char *)alias.buffer.data;
    return x->left && !alias.failed ? add_result_field(s, x) : SDB_NOMEM;
}

static sdb_status expand_field(struct iql_selection *s, struct iql_expr *x)
{
    const bool is_call = x->kind == IQL_CALL;
    struct iql_expr *pattern = is_call ? x->left : x;
    const char *name = NULL;

    if (x->kind == IQL_NAME && ascii_casecmp(x->name, "time") == 0)
        return x->alias ? FAIL(SDB_INVALID, "an alias for time is not supported") : SDB_OK;
    if (pattern->kind != IQL_WILDCARD && pattern->kind != IQL_REGEX) return add_result_field(s, x);
    for (;;) {
        const struct iql_expr *tag = s->tags;

        TRY(next_selected(s, pattern, is_call ? IQL_FIELD : pattern->cast,
                          is_call ? accepted_types(x->function) : ~0u, &name));
        if (!name) return SDB_OK;
        while (tag && strcmp(tag->name, name) != 0) tag = tag->next;
        if (is_call)
            TRY(add_expanded_call(s, x, name));
        else if (!tag || pattern->cast == IQL_FIELD)
            TRY(add_result_field(s, new_name(s, name, pattern->cast)));
    }
}

static void write_default_name(struct text_writer *to, const struct iql_expr *x)
{
    if (x->kind >= IQL_OR) {
        write_default_name(to, x->left);
        write_default_name(to, x->right);
    } else if (x->kind == IQL_NAME || x->kind == IQL_CALL) {
        if (to->buffer.size) write_text(to, "_");
        write_text(to, x->kind == IQL_CALL ? sdb__influxql_functions[x->function] : x->name);
    }
}

/* A name that is repeated gets the suffix _1, _2 and so on. */
static sdb_status name_columns(struct iql_selection *s)
{
    sdb_slice *names = sdb__iql_new(s->q, s->field_count, sizeof *names);

    if (!names) return SDB_NOMEM;
    write_text(&s->columns, ",\"columns\":[\"time\"");
    for (unsigned i = 0; i < s->field_count; i++) {
        struct text_writer name = {.arena = &s->q->job->arena};
        unsigned repeats = 0;

        write_text(&name, s->fields[i]->alias ? s->fields[i]->alias : "");
        if (!s->fields[i]->alias) write_default_name(&name, s->fields[i]);
        names[i] = (sdb_slice){name.buffer.data, name.buffer.size};
        if (name.failed) return SDB_NOMEM;
        if (!names[i].size) return FAIL(SDB_INVALID, "field must contain at least one variable");
        for (unsigned j = 0; j < i && !s->fields[i]->alias; j++)
            repeats += !compare_bytes(names[j].data, names[j].size, names[i].data, names[i].size);
        if (repeats) sdb__write_format(&name, "_%u", repeats);
        if (name.failed) return SDB_NOMEM;
        names[i].data = name.buffer.data;
        write_text(&s->columns, ",");
        sdb__write_string(&s->columns, name.buffer.data, name.buffer.size);
    }
    write_text(&s->columns, "]");
    return s->columns.failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status plan_selection(struct iql_selection *s)
{
    const struct iql_statement *statement = s->q->statement;

    TRY(expand_groups(s));
    for (struct iql_expr *x = statement->fields; x; x = x->next) TRY(expand_field(s, x));
    if (s->call_count && s->name_count)
        return FAIL(SDB_INVALID, "mixing aggregate and non-aggregate queries is not supported, "
                    "even with a selector");
    if (statement->interval && s->name_count)
        return FAIL(SDB_INVALID, "GROUP BY requires at least one aggregate function");
    return name_columns(s);
}

/* ---- rows of the result ------------------------------------------------------------------- */

static void write_iql_time(const struct iql_query *q, int64_t time)
{
    char text[TIME_TEXT_MAX];
    size_t size;

    if (q->epoch_unit) {
        sdb__write_int(&q->job->out, time / q->epoch_unit);
        return;
    }
    size = sdb__time_format(time_later(time, TIME_MIN), text);
    text[strlen("2024-01-31")] = 'T';
    while (time % TIME_SECOND && text[size - 1] == '0') size--;
    sdb__write_format(&q->job->out, "\"%.*sZ\"", (int)size, text);
}

static sdb_status write_iql_value(struct text_writer *out, struct iql_value v)
{
    if (v.type == IQL_FLOAT && isinf(v.real))
        return FAIL(SDB_INVALID, "a result is infinite, which JSON cannot express");
    if (v.type == IQL_STRING)
        sdb__write_string(out, v.text.data, v.text.size);
    else if (v.type == IQL_INTEGER)
        sdb__write_int(out, v.integer);
    else if (v.type == IQL_FLOAT && fabs(v.real) < 0x1p53 && v.real == trunc(v.real))
        sdb__write_int(out, (int64_t)v.real);
    else if (v.type == IQL_FLOAT)
        sdb__write_real(out, v.real);
    else
        write_text(out, v.type == IQL_NULL ? "null" : v.integer ? "true" : "false");
    return SDB_OK;
}

static sdb_status write_result_row(struct iql_selection *s, int64_t time)
{
    struct text_writer *out = &s->q->job->out;
    const sdb_status status = sdb__iql_begin_row(s->q, &s->head);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    write_iql_time(s->q, time);
    for (unsigned i = 0; i < s->field_count; i++) {
        struct iql_value v;

        TRY(sdb__iql_evaluate(s->q, s->fields[i], s->results, &v));
        write_text(out, ",");
        TRY(write_iql_value(out, v));
    }
    write_text(out, "]");
    return SDB_OK;
}

/* ---- aggregates --------------------------------------------------------------------------- */

static sdb_status keep_value(const struct iql_selection *s, struct buffer *room,
                             struct iql_value v, struct iql_value *out)
{
    *out = v;
    if (v.type != IQL_STRING) return SDB_OK;
    room->size = 0;
    TRY(sdb__buffer_append(s->q->job->server->allocator, room, v.text.data, v.text.size));
    out->text.data = v.text.size ? room->data : (const uint8_t *)"";
    return SDB_OK;
}

/* Of equal values the earliest is selected, and of equal times the greatest value. */
static bool is_better(const struct iql_accumulator *a, struct iql_value v, int64_t time)
{
    const enum iql_function function = a->call->function;
    const int order = sdb__iql_compare(v, a->value);

    if (function >= IQL_FIRST)
        return time == a->time ? order > 0 : (time < a->time) == (function == IQL_FIRST);
    return order ? (order > 0) == (function == IQL_MAX) : time < a->time;
}

static sdb_status accumulate(struct iql_selection *s, struct iql_accumulator *a)
{
    const struct iql_value v = sdb__iql_column(s->q, a->call->left->column);
    const enum iql_function function = a->call->function;
    const int64_t time = s->q->scan.time;
    const double real = v.type == IQL_STRING ? 0 : iql_real(v), distance = real - a->mean;

    if (v.type == IQL_NULL) return SDB_OK;
    a->count++;
    if (function == IQL_MEDIAN) {
        TRY(sdb__api_job_check_size(s->q->job, a->kept.size));
        return sdb__buffer_append(s->q->job->server->allocator, &a->kept, &real, sizeof real);
    }
    if (function == IQL_SPREAD && (a->count == 1 || sdb__iql_compare(v, a->most) > 0)) a->most = v;
    if (a->count == 1 || (function >= IQL_SPREAD && is_better(a, v, time))) {
        a->time = time;
        TRY(keep_value(s, &a->kept, v, &a->value));
    } else if (function == IQL_SUM && v.type == IQL_INTEGER) {
        a->value.integer = (int64_t)((uint64_t)a->value.integer + (uint64_t)v.integer);
    } else if (function == IQL_SUM || function == IQL_MEAN) {
        a->value = (struct iql_value){IQL_FLOAT, .real = iql_real(a->value) + real};
    }
    a->mean += distance / (double)a->count;
    a->squares += distance * (real - a->mean);
    return SDB_OK;
}

static int compare_reals(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static struct iql_value finish_call(struct iql_accumulator *a)
{
    double *numbers = (double *)(void *)a->kept.data;
    const size_t count = (size_t)a->count;
    struct iql_value v = {IQL_FLOAT, .real = 0};

    assert(count);
    switch (a->call->function) {
    case IQL_COUNT: return (struct iql_value){IQL_INTEGER, .integer = a->count};
    case IQL_MEAN: v.real = iql_real(a->value) / (double)count; return v;
    case IQL_STDDEV: v.real = count > 1 ? sqrt(a->squares / (double)(count - 1)) : NAN; return v;
    case IQL_MEDIAN:
        qsort(numbers, count, sizeof *numbers, compare_reals);
        v.real = numbers[(count - 1) / 2] + (numbers[count / 2] - numbers[(count - 1) / 2]) / 2;
        return v;
    case IQL_SPREAD:
        if (a->value.type == IQL_INTEGER)
            return (struct iql_value){
                IQL_INTEGER,
                .integer = (int64_t)((uint64_t)a->most.integer - (uint64_t)a->value.integer)};
        v.real = a->most.real - a->value.real;
        return v;
    default: return a->value;
    }
}

/* The number of fill() takes the type of the call's result, as in InfluxDB. */
static struct iql_value fill_number(const struct iql_query *q, const struct iql_expr *call)
{
    const struct iql_value given = q->statement->fill_value;
    const int column = call->left->column;
    enum iql_type type = column >= 0 ? q->scan.measurement->columns[column].type : given.type;

    if (call->function == IQL_COUNT) type = IQL_INTEGER;
    if (call->function >= IQL_MEAN && call->function <= IQL_STDDEV) type = IQL_FLOAT;
    if (type == given.type) return given;
    if (type == IQL_FLOAT) return (struct iql_value){type, .real = iql_real(given)};
    if (type == IQL_STRING) return (struct iql_value){type, .text = {"", 0}};
    if (type == IQL_BOOLEAN) return (struct iql_value){type, .integer = 0};
    return (struct iql_value){type, .integer = (int64_t)fmax(-0x1p62, fmin(given.real, 0x1p62))};
}

static struct iql_value fill_call(const struct iql_selection *s, const struct iql_accumulator *a)
{
    const struct iql_statement *statement = s->q->statement;

    if (statement->fill == IQL_FILL_NUMBER) return fill_number(s->q, a->call);
    if (statement->fill == IQL_FILL_PREVIOUS) return a->previous;
    if (statement->fill == IQL_FILL_NULL && statement->interval && a->call->function == IQL_COUNT &&
        a->call->left->column >= 0)
        return (struct iql_value){IQL_INTEGER, .integer = 0};
    return (struct iql_value){.type = IQL_NULL};
}

/* Without buckets, a single selector has the time of its point. */
static sdb_status finish_bucket(struct iql_selection *s)
{
    const bool has_own_time = !s->q->statement->interval && s->call_count == 1 &&
                              s->calls[0].call->function >= IQL_MIN;

    for (unsigned i = 0; i < s->call_count; i++) {
        struct iql_accumulator *a = &s->calls[i];

        if (a->count) TRY(keep_value(s, &a->kept_previous, finish_call(a), &a->previous));
        s->results[i] = a->count ? a->previous : fill_call(s, a);
        a->count = 0;
        a->kept.size = 0;
        a->mean = a->squares = 0;
    }
    return write_result_row(s, has_own_time ? s->calls[0].time : s->bucket);
}

static int64_t bucket_of(const struct iql_query *q, int64_t time)
{
    const struct iql_statement *statement = q->statement;

    if (!statement->interval) return q->scan.has_first ? q->scan.first : 0;
    return time_floor_from(time, statement->interval, statement->shift);
}

/* Writes the current bucket, and the empty ones before `end`. */
static sdb_status advance_buckets(struct iql_selection *s, int64_t end)
{
    const struct iql_statement *statement = s->q->statement;
    bool has_values = false;

    for (unsigned i = 0; i < s->call_count; i++) has_values |= s->calls[i].count > 0;
    while (s->bucket != end) {
        if (!has_values && (statement->fill == IQL_FILL_NONE || iql_is_series_full(s->q))) break;
        TRY(finish_bucket(s));
        s->bucket += statement->is_descending ? -statement->interval : statement->interval;
        has_values = false;
    }
    s->bucket = end;
    return SDB_OK;
}

/* ---- series ------------------------------------------------------------------------------- */

static sdb_status finish_series(struct iql_selection *s)
{
    const struct iql_statement *statement = s->q->statement;
    const struct iql_scan *scan = &s->q->scan;

    if (s->has_series && s->call_count && !statement->interval) TRY(finish_bucket(s));
    if (s->has_series && statement->interval)
        TRY(advance_buckets(s, !statement->is_descending
                                   ? bucket_of(s->q, scan->last) + statement->interval
                                   : (scan->has_first ? bucket_of(s->q, scan->first) : s->bucket) -
                                         statement->interval));
    for (unsigned i = 0; i < s->call_count; i++) s->calls[i].previous.type = IQL_NULL;
    s->has_series = false;
    sdb__iql_end_series(s->q);
    return SDB_OK;
}

/* Begins another series if the row has other tags. */
static sdb_status enter_series(struct iql_selection *s)
{
    const struct iql_scan *scan = &s->q->scan;
    struct text_writer *head = &s->next_head, previous = s->head;

    if (s->has_series && !s->tags) return SDB_OK;
    writer_reset(head);
    write_text(head, "\"name\":");
    write_cstring(head, scan->measurement->name);
    for (const struct iql_expr *tag = s->tags; tag; tag = tag->next) {
        const struct iql_value v = sdb__iql_column(s->q, tag->column);

        write_text(head, tag == s->tags ? ",\"tags\":{" : ",");
        write_cstring(head, tag->name);
        write_text(head, ":");
        sdb__write_string(head, v.type ? v.text.data : "", v.type ? v.text.size : 0);
        if (!tag->next) write_text(head, "}");
    }
    sdb__write_bytes(head, s->columns.buffer.data, s->columns.buffer.size);
    if (head->failed) return SDB_NOMEM;
    if (s->has_series && !compare_bytes(head->buffer.data, head->buffer.size, previous.buffer.data,
                                        previous.buffer.size))
        return SDB_OK;
    TRY(finish_series(s));
    s->head = *head;
    s->next_head = previous;
    s->has_series = true;
    s->bucket = bucket_of(s->q, s->q->statement->is_descending ? scan->last
                                : scan->has_first              ? scan->first : scan->time);
    return SDB_OK;
}

/* A point takes part only if it has one of the selected fields. */
static bool has_field(const struct iql_query *q, const struct iql_expr *x)
{
    if (x && x->kind == IQL_NAME)
        return x->column >= 0 && !q->scan.measurement->columns[x->column].is_tag &&
               sdb__iql_column(q, x->column).type != IQL_NULL;
    return x && (has_field(q, x->left) || has_field(q, x->right));
}

static sdb_status add_point(struct iql_selection *s)
{
    unsigned field = 0;

    while (field < s->field_count && !has_field(s->q, s->fields[field])) field++;
    if (field == s->field_count) return SDB_OK;
    TRY(enter_series(s));
    if (!s->call_count) return write_result_row(s, s->q->scan.time);
    if (s->q->statement->interval) TRY(advance_buckets(s, bucket_of(s->q, s->q->scan.time)));
    for (unsigned i = 0; i < s->call_count; i++) TRY(accumulate(s, &s->calls[i]));
    return SDB_OK;
}

static sdb_status select_from(struct iql_selection *s, struct iql_measurement *m)
{
    struct iql_query *q = s->q;
    sdb_status status = SDB_OK;

    TRY(sdb__iql_scan_begin(q, m));
    if (q->statement->interval && !q->scan.has_last) q->scan.last = q->now;
    for (unsigned i = 0; i < s->field_count; i++) sdb__iql_scan_need(q, s->fields[i]);
    for (struct iql_expr *tag = s->tags; tag; tag = tag->next) sdb__iql_scan_need(q, tag);
    for (unsigned i = 0; i < s->call_count; i++) {
        const struct iql_expr *call = s->calls[i].call;
        int *column = &call->left->column;

        if (*column >= 0 && m->columns[*column].is_tag) *column = -1;
        if (*column >= 0 && !(accepted_types(call->function) >> m->columns[*column].type & 1))
            return FAIL(SDB_INVALID, "unsupported %s() of field %.100s, which is not a number",
                        sdb__influxql_functions[call->function], call->left->name);
    }
    TRY(sdb__iql_scan_open(q, s->tags, false));
    while ((s->tags || !iql_is_series_full(q)) && (status = sdb__iql_scan_next(q)) == SDB_OK)
        TRY(add_point(s));
    return status < SDB_OK ? status : finish_series(s);
}

sdb_status sdb__iql_select(struct iql_query *q, struct iql_measurement *measurements, size_t count)
{
    const sdb_allocator *allocator = q->job->server->allocator;
    struct iql_selection *s = sdb__mem_zalloc(allocator, 1, sizeof *s);
    sdb_status status;

    if (!s) return SDB_NOMEM;
    s->q = q;
    s->measurements = measurements;
    s->measurement_count = count;
    s->columns.arena = &q->job->arena;
    s->head.allocator = s->next_head.allocator = allocator;
    status = plan_selection(s);
    for (size_t i = 0; i < count && status == SDB_OK; i++)
        status = select_from(s, &measurements[q->statement->is_descending ? count - 1 - i : i]);
    for (unsigned i = 0; i < s->call_count; i++) {
        sdb__buffer_done(allocator, &s->calls[i].kept);
        sdb__buffer_done(allocator, &s->calls[i].kept_previous);
    }
    writer_done(&s->head);
    writer_done(&s->next_head);
    sdb__mem_free(allocator, s);
    return status;
}
