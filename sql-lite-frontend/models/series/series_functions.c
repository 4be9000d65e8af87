/* SPDX-License-Identifier: Apache-2.0 */
/* series_functions.c: the scalar functions for time series. They work on any table. */
#include "sql-lite-frontend/models/series/series_functions.h"

#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/datetime.h"
#include "sql-lite-frontend/func/analytics/call_cache.h"

static int shown_size(const struct value *v) { return (int)(v->size < 40 ? v->size : 40); }

sdb_status sdb__series_time_of(const char *function, const struct value *v, int64_t *out_time)
{
    enum time_parsed parsed = TIME_MALFORMED;

    *out_time = 0;
    if (v->type == VALUE_TEXT) parsed = sdb__time_parse(v->data, v->size, out_time);
    if (value_is_number(v)) {
        const double seconds = sdb__value_double(v), whole = floor(seconds);

        /* A double holds no more than the microseconds of a present-day time. */
        if (fabs(seconds) < 9e9)
            *out_time = (int64_t)whole * TIME_SECOND + 1000 * llround((seconds - whole) * 1e6);
        parsed = fabs(seconds) < 9e9 && time_is_valid(*out_time) ? TIME_OK : TIME_OUT_OF_RANGE;
    }
    if (parsed == TIME_OK) return SDB_OK;
    if (parsed == TIME_OUT_OF_RANGE)
        return FAIL(SDB_INVALID, "%s() takes times in " TIME_RANGE_TEXT "%s", function,
                    v->type == VALUE_TEXT ? "" : "; a number is seconds since 1970");
    if (v->type != VALUE_TEXT) return FAIL(SDB_INVALID, "%s() needs a timestamp", function);
    return FAIL(SDB_INVALID, "%s() needs a timestamp such as '2024-01-31 23:59:00', got '%.*s'",
                function, shown_size(v), (const char *)v->data);
}

/* The unit M means months in some systems, but minutes in an INTERVAL. */
static bool has_ambiguous_unit(const struct value *text)
{
    for (size_t i = 1; i < text->size; i++)
        if (text->data[i] == 'M' && !ascii_is_alpha(text->data[i - 1]) &&
            (i + 1 == text->size || !ascii_is_alpha(text->data[i + 1])))
            return true;
    return false;
}

/* Reads an INTERVAL of up to 20 years either way, as months or as nanoseconds. */
static bool read_bucket_interval(const struct value *v, struct time_buckets *out)
{
    struct interval span;

    if (v->type != VALUE_TEXT || has_ambiguous_unit(v) ||
        !sdb__interval_parse(v->data, v->size, &span) ||
        fabs(span.days * 86400e9) + fabs((double)span.micros * 1e3) > (double)TIME_WIDTH_MAX ||
        span.months < 0 || span.months > TIME_MONTHS_MAX)
        return false;
    *out = (struct time_buckets){span.days * TIME_DAY + span.micros * 1000, span.months,
                                 TIME_ORIGIN, NULL};
    return !out->width || !out->months;
}

static bool read_bucket_width(const struct value *v, struct time_buckets *out)
{
    return (v->type == VALUE_TEXT && sdb__time_parse_duration(v->data, v->size, out)) ||
           (read_bucket_interval(v, out) && (out->width > 0 || out->months));
}

static bool is_zone_argument(const struct value *v)
{
    return v->type == VALUE_TEXT && v->size && ascii_is_alpha(*v->data);
}

/* Days and months follow the local calendar. Other widths, even 24 hours, keep their length. */
static sdb_status localize_buckets(struct run *run, const struct value *width,
                                   const struct value *zone_name, struct time_buckets *buckets)
{
    const struct time_zone *zone;
    struct interval span;

    TRY(sdb__cached_zone(run, zone_name, &zone));
    if (width->type != VALUE_TEXT || buckets->width % TIME_DAY ||
        (sdb__interval_parse(width->data, width->size, &span) && span.micros))
        buckets->origin = sdb__time_zone_to_utc(zone, TIME_ORIGIN / TIME_SECOND) * TIME_SECOND;
    else
        buckets->zone = zone;
    return SDB_OK;
}

sdb_status sdb__series_buckets_of(struct run *run, const char *function, const struct value *width,
                                  const struct value *origin, struct time_buckets *out)
{
    struct time_buckets offset;
    int64_t first, last;

    *out = (struct time_buckets){.origin = TIME_ORIGIN};
    if (width->type == VALUE_INT && width->i > 0 && width->i <= TIME_WIDTH_MAX / TIME_SECOND)
        out->width = width->i * TIME_SECOND;
    else if (!read_bucket_width(width, out))
        return FAIL(SDB_INVALID, "%s() needs an interval of up to 20 years, such as '10s', '1h', "
                    "'7d' or '1 month'", function);
    if (!origin) return SDB_OK;
    if (is_zone_argument(origin)) return localize_buckets(run, width, origin, out);
    if (out->width && read_bucket_interval(origin, &offset) && !offset.months) {
        out->origin += offset.width;
        return SDB_OK;
    }
    TRY(sdb__series_time_of(function, origin, &out->origin));
    sdb__time_bucket(out, out->origin, &first, &last);
    return first == out->origin ? SDB_OK
                                : FAIL(SDB_INVALID, "%s() with months needs an origin that is the "
                                       "start of a month", function);
}

sdb_status sdb__series_time_text(struct arena *arena, int64_t time, struct value *out)
{
    char *text = sdb__arena_alloc(arena, TIME_TEXT_MAX);

    if (!text) return SDB_NOMEM;
    *out = value_text(text, sdb__time_format(time, text));
    return SDB_OK;
}

sdb_status sdb__series_time_like(struct arena *arena, int64_t time, const struct value *like,
                                 struct value *out)
{
    if (!value_is_number(like)) return sdb__series_time_text(arena, time, out);
    *out = time % TIME_SECOND ? value_real((double)time / 1e9) : value_int(time / TIME_SECOND);
    return SDB_OK;
}

/* time_bucket(interval, time[, origin, offset or zone]) */
SERIES_SCALAR(sdb__series_time_bucket)
{
    const char *name = call->function->name;
    struct time_buckets buckets;
    int64_t time, first, last;

    *out = value_null();
    TRY(sdb__series_buckets_of(call->run, name, args[0], count == 3 ? args[2] : NULL, &buckets));
    if (args[1]->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__series_time_of(name, args[1], &time));
    sdb__time_bucket(&buckets, time, &first, &last);
    return sdb__series_time_like(call->arena, first, args[1], out);
}

/* time_bucket_gapfill(interval, time[, zone][, start, end]). series_gapfill.c fills the gaps. */
SERIES_SCALAR(sdb__series_time_bucket_gapfill)
{
    if (count % 2 && !is_zone_argument(args[2]))
        return FAIL(SDB_INVALID, "time_bucket_gapfill() with %u arguments needs a time zone as "
                    "the third", count);
    return sdb__series_time_bucket(call, args, 2 + count % 2, out);
}

SERIES_SCALAR(sdb__series_fill_misused)
{
    (void)args;
    (void)count;
    (void)out;
    return FAIL(SDB_INVALID, "%s() needs a query that groups by time_bucket_gapfill(), and goes "
                "around an aggregate", call->function->name);
}

SERIES_SCALAR(sdb__series_epoch_ns)
{
    int64_t time;

    (void)count;
    *out = value_null();
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__series_time_of(call->function->name, args[0], &time));
    *out = value_int(time);
    return SDB_OK;
}
