/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_aggregates.c: first(), last(), rate() and increase(), and the aggregates that combine the
 * summaries of a scan (series_rewrite.c).
 *
 * rate() and increase() need the values in time order, so they keep runs and sort them at the end.
 * A row is a run of one value, and a summary is a longer run. With a window, they extrapolate to
 * its edges by the rules of Prometheus. If a group has several series, each is computed by itself
 * and the results are added.
 */
#include <math.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/models/series/series_counter_watch.h"
#include "sql-lite-frontend/models/series/series_functions.h"
#include "sql-lite-frontend/schema/connection.h"

/* ---- first() and last() ------------------------------------------------------------------- */

static sdb_status edge_step(const struct call *call, struct edge_state *s,
                            const struct value *const *args, bool is_last)
{
    int64_t instant = 0;
    bool has_instant;

    if (args[0]->type == VALUE_NULL || args[1]->type == VALUE_NULL) return SDB_OK;
    /* Unless its column converts it, the text of a time may have any offset and separator. */
    has_instant = args[1]->type == VALUE_TEXT && call->collation != ORDERED_TIMESTAMP &&
                  sdb__time_parse(args[1]->data, args[1]->size, &instant) == TIME_OK;
    if (s->time.value.type != VALUE_NULL) {
        int order = instant < s->instant ? -1 : 1;

        if (!has_instant || !s->has_instant)
            TRY(collate_compare(call->run, args[1], &s->time.value, call->collation, &order));
        if ((order >= 0) != is_last) return SDB_OK;
    }
    s->instant = instant;
    s->has_instant = has_instant;
    TRY(sdb__kept_value_set(call, &s->time, args[1]));
    return sdb__kept_value_set(call, &s->value, args[0]);
}

SERIES_STEP(sdb__series_first_step)
{
    (void)count;
    return edge_step(call, state, args, false);
}

SERIES_STEP(sdb__series_last_step)
{
    (void)count;
    return edge_step(call, state, args, true);
}

/* As a window function it gets further rows, which overwrite the state's text. */
SERIES_FINISH(sdb__series_edge_finish)
{
    *out = ((const struct edge_state *)state)->value.value;
    return sdb__value_keep(call->arena, out);
}

/* ---- rate() and increase() ---------------------------------------------------------------- */

struct counter_run {
    int64_t series, first_time, last_time, count;
    double first, last, resets;
};

static int by_series_and_time(const void *left, const void *right)
{
    const struct counter_run *a = left, *b = right;

    if (a->series != b->series) return a->series < b->series ? -1 : 1;
    return (a->first_time > b->first_time) - (a->first_time < b->first_time);
}

static sdb_status add_run(const struct call *call, struct counter_state *s, struct counter_run run)
{
    if (s->count == s->capacity) {
        const size_t capacity = s->capacity ? 2 * s->capacity : 2;
        struct counter_run *runs;

        if (capacity * sizeof *runs > call->run->memory_most)
            return FAIL(SDB_LIMIT, "%s() has too many rows in one group for the statement's "
                        "memory", call->function->name);
        runs = sdb__arena_alloc(call->arena, capacity * sizeof *runs);
        if (!runs) return SDB_NOMEM;
        if (s->count) memcpy(runs, s->runs, s->count * sizeof *runs);
        s->runs = runs;
        s->capacity = capacity;
    }
    s->is_unsorted |= s->count && by_series_and_time(&run, &s->runs[s->count - 1]) < 0;
    s->runs[s->count++] = run;
    return SDB_OK;
}

/* The window is given by an interval, whose bucket it is, or by its start and end. */
static sdb_status set_window(const struct call *call, struct counter_state *s,
                             const struct value *const *args, unsigned count, int64_t time)
{
    const char *name = call->function->name;
    struct time_buckets buckets;

    if (count == 0 || s->has_window) return SDB_OK;
    s->has_window = true;
    if (count == 2) {
        TRY(sdb__series_time_of(name, args[0], &s->window_start));
        return sdb__series_time_of(name, args[1], &s->window_end);
    }
    TRY(sdb__series_buckets_of(call->run, name, args[0], NULL, &buckets));
    sdb__time_bucket(&buckets, time, &s->window_start, &s->window_end);
    s->window_end++;
    return SDB_OK;
}

/* The arguments from `window` on describe the window. */
static sdb_status add_sample(const struct call *call, struct counter_state *s, int64_t series,
                             const struct value *const *args, unsigned window, unsigned count)
{
    struct value number = *args[0];
    int64_t time;
    double value;

    if (args[0]->type == VALUE_NULL || args[1]->type == VALUE_NULL) return SDB_OK;
    if (value_is_bytes(args[0]) &&
        sdb__numeral_read(args[0]->data, args[0]->size, &number) != NUMERAL_WHOLE)
        return FAIL(SDB_INVALID, "%s() needs a number, got '%.*s'", call->function->name,
                    (int)(args[0]->size < 40 ? args[0]->size : 40),
                    args[0]->size ? (const char *)args[0]->data : "");
    value = sdb__value_double(&number);
    TRY(sdb__series_time_of(call->function->name, args[1], &time));
    TRY(set_window(call, s, args + window, count - window, time));
    return add_run(call, s, (struct counter_run){series, time, time, 1, value, value, 0});
}

SERIES_STEP(sdb__series_counter_step) { return add_sample(call, state, 0, args, 2, count); }

static SERIES_STEP(keyed_counter_step)
{
    return add_sample(call, state, args[2]->i, args, 3, count);
}

static SERIES_STEP(watched_counter_step)
{
    const unsigned columns = (unsigned)args[2]->i, window = 3 + 2 * columns;
    struct counter_state *s = state;

    assert(columns && window <= count);
    if (args[0]->type != VALUE_NULL && args[1]->type != VALUE_NULL)
        TRY(sdb__counter_watch_add(call, &s->watch, args + 3, columns));
    return add_sample(call, state, 0, args, window, count);
}

/* Joins the sorted runs of the series that begins at *at, and moves *at past them. */
static sdb_status join_runs(const struct call *call, const struct counter_state *s, size_t *at,
                            struct counter_run *out)
{
    *out = s->runs[(*at)++];
    for (; *at < s->count && s->runs[*at].series == out->series; ++*at) {
        const struct counter_run *run = &s->runs[*at];

        if (run->first_time <= out->last_time)
            return FAIL(SDB_INVALID, "%s() got a row twice, or rows of more than one series; group "
                        "by the tags, and combine the results in an outer query",
                        call->function->name);
        out->resets += run->resets + (run->first < out->last ? out->last : 0);
        out->count += run->count;
        out->last = run->last;
        out->last_time = run->last_time;
    }
    if (s->has_window && (out->first_time < s->window_start || out->last_time > s->window_end))
        return FAIL(SDB_INVALID, "%s() got rows outside its window", call->function->name);
    return SDB_OK;
}

static double seconds_between(int64_t from, int64_t to)
{
    return (double)time_between(from, to) / 1e9;
}

/*
 * A series that ends more than 1.1 sample intervals from an edge is taken to end half an interval
 * after its last sample. A counter is not extrapolated back beyond zero.
 */
static double extrapolate(const struct counter_state *s, const struct counter_run *all,
                          double increase)
{
    const double sampled = seconds_between(all->first_time, all->last_time);
    const double interval = sampled / (double)(all->count - 1);
    double before = seconds_between(s->window_start, all->first_time);
    double after = seconds_between(all->last_time, s->window_end);

    if (before >= 1.1 * interval) before = interval / 2;
    if (after >= 1.1 * interval) after = interval / 2;
    if (increase > 0 && all->first >= 0) before = fmin(before, sampled * all->first / increase);
    return increase * ((before + sampled + after) / sampled);
}

static sdb_status finish_counter(const struct call *call, struct counter_state *s, bool is_rate,
                                 struct value *out)
{
    *out = value_null();
    if (s->watch) TRY(sdb__counter_watch_check(call, s->watch));
    if (s->is_unsorted) qsort(s->runs, s->count, sizeof *s->runs, by_series_and_time);
    s->is_unsorted = false;
    for (size_t at = 0; at < s->count;) {
        struct counter_run all;
        double result;

        TRY(join_runs(call, s, &at, &all));
        if (all.count < 2) continue;
        result = all.last - all.first + all.resets;
        if (s->has_window) result = extrapolate(s, &all, result);
        if (is_rate)
            result /= s->has_window ? seconds_between(s->window_start, s->window_end)
                                    : seconds_between(all.first_time, all.last_time);
        *out = value_real(out->type == VALUE_NULL ? result : out->r + result);
    }
    return SDB_OK;
}

SERIES_FINISH(sdb__series_increase_finish) { return finish_counter(call, state, false, out); }
SERIES_FINISH(sdb__series_rate_finish) { return finish_counter(call, state, true, out); }

#define KEYED(word, finish)                                                                        \
    {.name = (word), 3, 5, PURE, NULL, keyed_counter_step, finish, sizeof(struct counter_state)}

const struct function sdb__series_keyed_rate = KEYED("rate", sdb__series_rate_finish);
const struct function sdb__series_keyed_increase = KEYED("increase", sdb__series_increase_finish);

#define WATCHED(word, finish)                                                                      \
    {.name = (word), 5, ARGS_MOST, PURE, NULL, watched_counter_step, finish,                       \
     sizeof(struct counter_state)}

const struct function sdb__series_watched_rate = WATCHED("rate", sdb__series_rate_finish);
const struct function sdb__series_watched_increase =
    WATCHED("increase", sdb__series_increase_finish);

/* ---- combining summaries ------------------------------------------------------------------ */

/* The blob may have been spilled, so it need not be aligned. */
static sdb_status unwrap(const struct value *v, void *out, size_t size)
{
    if (v->type != VALUE_BLOB || v->size != size)
        return FAIL(SDB_INVALID, "internal error: a series scan returned no summary");
    memcpy(out, v->data, size);
    return SDB_OK;
}

static SERIES_STEP(summary_step)
{
    struct series_summary summary;

    (void)call;
    (void)count;
    TRY(unwrap(args[0], &summary, sizeof summary));
    sdb__summary_add(state, &summary);
    return SDB_OK;
}

static SERIES_STEP(counter_summary_step)
{
    struct series_summary s;

    TRY(unwrap(args[0], &s, sizeof s));
    if (s.count == 0) return SDB_OK;
    TRY(set_window(call, state, args + 3, count - 3, s.first_time));
    return add_run(call, state,
                   (struct counter_run){args[2]->i, s.first_time, s.last_time, s.count,
                                        cell_double(s.is_real, s.first),
                                        cell_double(s.is_real, s.last), s.resets});
}

/* Summarizes the times as an integer metric. */
static SERIES_STEP(time_step)
{
    struct bucket_head head;

    (void)call;
    (void)count;
    TRY(unwrap(args[0], &head, sizeof head));
    sdb__summary_add(state, &(struct series_summary){.count = head.rows, .min.i = head.first_time,
                                                     .max.i = head.last_time});
    return SDB_OK;
}

#define FINISH_WITH(name, expression)                                                              \
    static SERIES_FINISH(name)                                                                     \
    {                                                                                              \
        const struct series_summary *s = state;                                                    \
                                                                                                   \
        (void)call;                                                                                \
        *out = expression;                                                                         \
        return SDB_OK;                                                                             \
    }
#define CELL(member) (s->count ? series_value(s->is_real, s->member) : value_null())

FINISH_WITH(count_finish, value_int(s->count))
FINISH_WITH(total_finish, value_real(sdb__summary_total(s)))
FINISH_WITH(avg_finish, s->count ? value_real(sdb__summary_total(s) / (double)s->count)
                                 : value_null())
FINISH_WITH(min_finish, CELL(min))
FINISH_WITH(max_finish, CELL(max))
FINISH_WITH(first_finish, CELL(first))
FINISH_WITH(last_finish, CELL(last))

static SERIES_FINISH(sum_finish)
{
    const struct series_summary *s = state;

    (void)call;
    if (!s->is_real && s->carry.i) return FAIL(SDB_LIMIT, "integer overflow");
    *out = s->is_real ? value_real(sdb__summary_total(s)) : CELL(sum);
    return SDB_OK;
}

static SERIES_FINISH(min_time_finish)
{
    const struct series_summary *s = state;

    *out = value_null();
    return s->count ? sdb__series_time_text(call->arena, s->min.i, out) : SDB_OK;
}

static SERIES_FINISH(max_time_finish)
{
    const struct series_summary *s = state;

    *out = value_null();
    return s->count ? sdb__series_time_text(call->arena, s->max.i, out) : SDB_OK;
}

#define COMBINE(step, finish)                                                                      \
    {.name = "series aggregate", 1, 2, PURE, NULL, step, finish, sizeof(struct series_summary)}
#define COUNTER(word, finish)                                                                      \
    {.name = (word), 3, 5, PURE, NULL, counter_summary_step, finish, sizeof(struct counter_state)}

const struct combiner sdb__series_combiners[] = {
    {"count", true, false, 0, COMBINE(time_step, count_finish)},
    {"min", true, false, 0, COMBINE(time_step, min_time_finish)},
    {"max", true, false, 0, COMBINE(time_step, max_time_finish)},
    {"count", false, false, 0, COMBINE(summary_step, count_finish)},
    {"sum", false, false, SUMMARY_SUM, COMBINE(summary_step, sum_finish)},
    {"total", false, false, SUMMARY_SUM, COMBINE(summary_step, total_finish)},
    {"avg", false, false, SUMMARY_SUM, COMBINE(summary_step, avg_finish)},
    {"min", false, false, SUMMARY_RANGE, COMBINE(summary_step, min_finish)},
    {"max", false, false, SUMMARY_RANGE, COMBINE(summary_step, max_finish)},
    {"first", false, true, SUMMARY_ENDS, COMBINE(summary_step, first_finish)},
    {"last", false, true, SUMMARY_ENDS, COMBINE(summary_step, last_finish)},
    {"rate", false, true, SUMMARY_ENDS | SUMMARY_RESETS, COUNTER("rate", sdb__series_rate_finish)},
    {"increase", false, true, SUMMARY_ENDS | SUMMARY_RESETS,
     COUNTER("increase", sdb__series_increase_finish)},
    {.replaces = NULL}};

static SERIES_SCALAR(summary_bucket)
{
    struct bucket_head head;

    (void)count;
    *out = value_null();
    if (args[1]->type == VALUE_NULL) return SDB_OK; /* the bare column of a group without rows */
    TRY(unwrap(args[1], &head, sizeof head));
    return sdb__series_time_text(call->arena, head.start, out);
}

const struct function sdb__series_summary_bucket = {.name = "time_bucket", 2, 4, PURE,
                                                    summary_bucket};
