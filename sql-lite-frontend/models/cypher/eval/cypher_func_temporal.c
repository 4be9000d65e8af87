/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_func_temporal.c: date(), datetime(), duration() and the other temporal functions. */
#include <time.h>

#include "engine/base/ascii.h"
#include "engine/text/calendar.h"
#include "index/kv/core/txn_state.h"
#include "sql-lite-frontend/models/cypher/eval/cypher_temporal.h"

#define TEMPORAL_CALL struct cy_eval *e, const struct cy_call *call, struct value *out

enum temporal_clock { OF_STATEMENT, OF_TRANSACTION, OF_REALTIME };

static enum temporal_kind result_kind(const struct cy_call *call)
{
    return (enum temporal_kind)(__builtin_ctz(call->function->types) - CY_DATETIME);
}

/* ---- clocks ------------------------------------------------------------------------------- */

static int64_t realtime_ms(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t sdb__cy_statement_ms(struct cy_context *context)
{
    if (!context->run->now_ms) context->run->now_ms = realtime_ms();
    return context->run->now_ms;
}

/* A transaction reads its clock once, at first use. */
static int64_t transaction_ms(struct cy_context *context)
{
    sdb_txn *txn = context->graph ? sdb__graph_txn(context->graph) : context->run->txns[0];

    if (!txn) return sdb__cy_statement_ms(context);
    if (!txn->own_ms) txn->own_ms = sdb__db_now_ms(txn->db);
    return (int64_t)txn->own_ms;
}

/* `zone` may be NULL. */
static sdb_status read_clock(TEMPORAL_CALL, const struct value *zone)
{
    const enum temporal_clock clock = (enum temporal_clock)call->function->variant;
    const int64_t ms = clock == OF_REALTIME      ? realtime_ms()
                       : clock == OF_TRANSACTION ? transaction_ms(e->context)
                                                 : sdb__cy_statement_ms(e->context);
    struct temporal t = {.nanos = (int32_t)temporal_mod(ms, 1000) * 1000000};

    if (zone) TRY(sdb__cy_read_zone(e, zone, &t));
    TRY(sdb__cy_set_instant(e, &t, temporal_div(ms, 1000)));
    return sdb__cy_temporal_as(e, t, result_kind(call), out);
}

static sdb_status f_clock(TEMPORAL_CALL)
{
    return read_clock(e, call, out, call->count ? &call->args[0] : NULL);
}

/* ---- constructors ------------------------------------------------------------------------- */

static sdb_status parse_temporal(struct cy_eval *e, enum temporal_kind kind,
                                 const struct value *text, struct value *out)
{
    static const char *const examples[TEMPORAL_KINDS] = {
        "2024-01-31T23:59:00+01:00", "2024-01-31T23:59:00", "2024-01-31", "23:59:00+01:00",
        "23:59:00", "P1Y2M3DT4H5M6S"};
    struct temporal t;
    int32_t written;

    if (!sdb__temporal_parse(kind, text->data, text->size, &t))
        return CY_FAIL(e, CY_E_VALUE, "'%.*s' is not a valid %s such as '%s'",
                       token_shown((struct token){(const char *)text->data, text->size}),
                       text->size ? (const char *)text->data : "", sdb__temporal_names[kind],
                       examples[kind]);
    written = t.offset_s;
    TRY(sdb__cy_resolve_zone(e, &t));
    if (written != TEMPORAL_NO_OFFSET && written != t.offset_s)
        return CY_FAIL(e, CY_E_VALUE, "time zone %s does not have this offset at that time",
                       t.zone);
    return sdb__cy_temporal(e, &t, out);
}

static sdb_status f_point(TEMPORAL_CALL)
{
    const enum temporal_kind kind = result_kind(call);
    const struct value *v = &call->args[0];
    struct value entry[2], map;

    if (!call->count) return read_clock(e, call, out, NULL);
    if (cy_is(v, T_STRING)) return parse_temporal(e, kind, v, out);
    if (cy_is(v, T_MAP)) {
        const struct value zone = sdb__cy_map_get(v, "timezone", strlen("timezone"));

        if (cy_count(v) == 2 && !cy_is_null(&zone)) return read_clock(e, call, out, &zone);
        return sdb__cy_point_of_map(e, kind, v, NULL, out);
    }
    entry[0] = kind == TEMPORAL_DATE || cy_is(v, T_DATE) ? value_text("date", 4)
               : temporal_has_date(kind) ? value_text("datetime", 8) : value_text("time", 4);
    entry[1] = *v;
    TRY(sdb__cy_pack(e, CY_MAP, entry, 2, &map));
    return sdb__cy_point_of_map(e, kind, &map, NULL, out);
}

static sdb_status f_duration(TEMPORAL_CALL)
{
    const struct value *v = &call->args[0];

    *out = *v;
    if (cy_is(v, T_STRING)) return parse_temporal(e, TEMPORAL_DURATION, v, out);
    return cy_is(v, T_MAP) ? sdb__cy_duration_of_map(e, v, out) : SDB_OK;
}

/* Seconds and nanoseconds, or only milliseconds. */
static sdb_status f_from_epoch(TEMPORAL_CALL)
{
    const int64_t first = call->args[0].i;
    const int64_t nanos = call->count > 1 ? call->args[1].i : temporal_mod(first, 1000) * 1000000;
    struct temporal t = {0};

    if (nanos < 0 || nanos >= TEMPORAL_SECOND_NS)
        return CY_FAIL(e, CY_E_RANGE, "the nanoseconds must be between 0 and 999999999");
    t.nanos = (int32_t)nanos;
    TRY(sdb__cy_set_instant(e, &t, call->count > 1 ? first : temporal_div(first, 1000)));
    return sdb__cy_temporal(e, &t, out);
}

/* ---- truncation --------------------------------------------------------------------------- */

enum truncation {
    TO_MILLENNIUM, TO_CENTURY, TO_DECADE, TO_YEAR, TO_WEEK_YEAR, TO_QUARTER, TO_MONTH, TO_WEEK,
    TO_DAY, TO_HOUR, TO_MINUTE, TO_SECOND, TO_MILLISECOND, TO_MICROSECOND, TRUNCATION_COUNT
};

static const struct {
    const char *name;
    int32_t step; /* in years, seconds or nanoseconds */
} truncations[TRUNCATION_COUNT] = {
    {"millennium", 1000}, {"century", 100}, {"decade", 10}, {"year", 1}, {"weekYear", 0},
    {"quarter", 0}, {"month", 0}, {"week", 0}, {"day", TEMPORAL_DAY_S}, {"hour", 3600},
    {"minute", 60}, {"second", 1}, {"millisecond", 1000000}, {"microsecond", 1000}};

static void truncate_point(struct temporal *t, enum truncation unit)
{
    const struct temporal_date date = sdb__temporal_date(t->days);
    const int32_t step = truncations[unit].step;

    if (unit <= TO_YEAR) t->days = days_of(date.year / step * step, 1, 1);
    if (unit == TO_WEEK_YEAR) t->days -= 7 * (date.week - 1) + date.day_of_week - 1;
    if (unit == TO_QUARTER) t->days -= date.day_of_quarter - 1;
    if (unit == TO_MONTH) t->days -= date.day - 1;
    if (unit == TO_WEEK) t->days -= date.day_of_week - 1;
    if (unit <= TO_SECOND) t->seconds -= unit < TO_DAY ? t->seconds : t->seconds % step;
    t->nanos -= unit <= TO_SECOND ? t->nanos : t->nanos % step;
}

static sdb_status f_truncate(TEMPORAL_CALL)
{
    const enum temporal_kind kind = result_kind(call);
    const struct value *name = &call->args[0];
    struct temporal t = {.kind = TEMPORAL_DATETIME};
    struct value map;
    unsigned unit = 0;

    while (unit < TRUNCATION_COUNT &&
           (name->size != strlen(truncations[unit].name) ||
            ascii_ncasecmp((const char *)name->data, truncations[unit].name, name->size) != 0))
        unit++;
    if (call->count > 1) {
        t = cy_temporal_of(&call->args[1]);
    } else {
        t.nanos = (int32_t)(sdb__cy_statement_ms(e->context) % 1000) * 1000000;
        TRY(sdb__cy_set_instant(e, &t, sdb__cy_statement_ms(e->context) / 1000));
    }
    if (unit == TRUNCATION_COUNT || (unit < TO_DAY && !temporal_has_date(kind)) ||
        (unit > TO_DAY && !temporal_has_time(kind)))
        return CY_FAIL(e, CY_E_VALUE, "%s() has no unit '%.*s'", call->function->name,
                       token_shown((struct token){(const char *)name->data, name->size}),
                       name->size ? (const char *)name->data : "");
    if ((temporal_has_date(kind) && !temporal_has_date(t.kind)) ||
        ((unit > TO_DAY || !temporal_has_date(kind)) && !temporal_has_time(t.kind)))
        return CY_FAIL(e, CY_E_VALUE, "%s() cannot truncate a %s to this unit",
                       call->function->name, sdb__temporal_names[t.kind]);
    truncate_point(&t, (enum truncation)unit);
    if (call->count > 2)
        map = call->args[2];
    else
        TRY(sdb__cy_pack(e, CY_MAP, NULL, 0, &map));
    return sdb__cy_point_of_map(e, kind, &map, &t, out);
}

#define POINT_FUNCTIONS(prefix, type)                                                              \
    {.name = #prefix, 0, 1, {T_STRING | T_MAP | T_POINT}, (type), f_point, OF_STATEMENT},          \
    {.name = #prefix ".statement", 0, 1, {T_STRING}, (type), f_clock, OF_STATEMENT},               \
    {.name = #prefix ".transaction", 0, 1, {T_STRING}, (type), f_clock, OF_TRANSACTION},           \
    {.name = #prefix ".realtime", 0, 1, {T_STRING}, (type), f_clock, OF_REALTIME},                 \
    {.name = #prefix ".truncate", 1, 3, {T_STRING, T_POINT, T_MAP}, (type), f_truncate}
#define BETWEEN_FUNCTION(text, unit)                                                               \
    {.name = (text), 2, 2, {T_POINT, T_POINT}, T_DURATION, sdb__cy_duration_between, (unit)}

const struct cy_function sdb__cy_temporal_functions[] = {
    POINT_FUNCTIONS(date, T_DATE),
    POINT_FUNCTIONS(datetime, T_DATETIME),
    POINT_FUNCTIONS(localdatetime, T_LOCAL_DATETIME),
    POINT_FUNCTIONS(time, T_TIME),
    POINT_FUNCTIONS(localtime, T_LOCAL_TIME),
    {.name = "datetime.fromEpoch", 2, 2, {T_INT, T_INT}, T_DATETIME, f_from_epoch},
    {.name = "datetime.fromEpochMillis", 1, 1, {T_INT}, T_DATETIME, f_from_epoch},
    {.name = "duration", 1, 1, {T_STRING | T_MAP | T_DURATION}, T_DURATION, f_duration},
    BETWEEN_FUNCTION("duration.between", BETWEEN_ALL),
    BETWEEN_FUNCTION("duration.inMonths", BETWEEN_MONTHS),
    BETWEEN_FUNCTION("duration.inDays", BETWEEN_DAYS),
    BETWEEN_FUNCTION("duration.inSeconds", BETWEEN_SECONDS),
    {.name = NULL},
};
