/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_time.c: the kernels of dates and timestamps, which compute on microseconds.
 *
 * Most functions of the calendar have no kernel. They run once for each day: see vector_periods.c.
 */
#include "sql-lite-frontend/batch/vector_calls.h"
#include "sql-lite-frontend/func/analytics/date_fields.h"
#include "sql-lite-frontend/types/typing.h"

#define MONDAY_MICROS (4 * DATETIME_DAY_US) /* 1970-01-05 */

/* A date or a timestamp. */
static sdb_status date_or_time_arg(struct worker *w, const struct node *node, unsigned arg,
                                   struct selection s, struct vector *out)
{
    TRY(sdb__vector_coded_arg(w, node, arg, VECTOR_TIMESTAMP, s, out));
    if (vector_is_tagged(out)) TRY(sdb__vector_coded_arg(w, node, arg, VECTOR_DATE, s, out));
    return out->type == VECTOR_DATE || out->type == VECTOR_TIMESTAMP ? SDB_OK : SDB_END;
}

/* The same, with a date as its midnight. */
static sdb_status time_arg(struct worker *w, const struct node *node, unsigned arg,
                           struct selection s, struct vector *out)
{
    struct node_state *own;

    TRY(date_or_time_arg(w, node, arg, s, out));
    if (out->type == VECTOR_TIMESTAMP) return SDB_OK;
    own = w->states[node->args[arg]->id];
    for (unsigned i = 0; i < s.count; i++) /* the slot of a NULL may overflow */
        own->ints[s.rows[i]] = (int64_t)((uint64_t)out->ints[s.rows[i]] * DATETIME_DAY_US);
    *out = (struct vector){.type = VECTOR_TIMESTAMP, .ints = own->ints, .nulls = out->nulls};
    return SDB_OK;
}

/* A kernel with one time as its input. */
struct time_loop {
    struct selection s; /* without NULLs */
    const int64_t *times;
    int64_t *results;
    struct node_state *state;
    uint8_t form;
};

static sdb_status begin_times(struct worker *w, const struct node *node, unsigned arg,
                              struct selection s, struct time_loop *loop, struct vector *out)
{
    struct node_state *state = w->states[node->id];
    struct vector v;

    TRY(time_arg(w, node, arg, s, &v));
    *loop = (struct time_loop){sdb__vector_begin_result(state, &v, NULL, s, out), v.ints,
                               state->buffer.ints, state, v.scale};
    return SDB_OK;
}

static bool are_within(const struct time_loop *loop, const int64_t *values, int64_t low,
                       int64_t high)
{
    return sdb__select_int_range(values, (struct int_range){low, high}, loop->s,
                                 loop->state->rows[1]) == loop->s.count;
}

/* Makes the results a TIMESTAMP or TIMESTAMPTZ, if they are in its range. */
static sdb_status end_times(const struct time_loop *loop, unsigned type, struct vector *out)
{
    out->type = VECTOR_TIMESTAMP;
    out->scale = type == STRICT_TIMESTAMPTZ ? TIMESTAMP_ZONED : TIMESTAMP_TRIMMED;
    return are_within(loop, out->ints, VECTOR_TIMESTAMP_MIN, VECTOR_TIMESTAMP_MAX) ? SDB_OK
                                                                                   : SDB_END;
}

static void truncate_times(const struct time_loop *loop, int64_t width, int64_t origin)
{
    const struct divisor unit = divisor_of(width);

    for (unsigned i = 0; i < loop->s.count; i++) {
        const unsigned row = loop->s.rows[i];

        loop->results[row] = floor_divide(loop->times[row] - origin, unit) * width + origin;
    }
}

static enum date_part unit_of(const struct node *node)
{
    const struct value *name = constant_arg(node, 0, VALUE_TEXT);

    return name ? sdb__date_part_named(name) : PART_UNKNOWN;
}

/* ---- parts and periods -------------------------------------------------------------------- */

static sdb_status date_trunc_kernel(KERNEL_PARAMS)
{
    const enum date_part unit = unit_of(node);
    const unsigned type = node_function(node)->returns;
    struct time_loop loop;

    if (node->arg_count != 2 || unit > PART_WEEK || type == STRICT_INTERVAL) return SDB_END;
    TRY(begin_times(w, node, 1, s, &loop, out));
    truncate_times(&loop, sdb__date_unit_lengths[unit], MONDAY_MICROS);
    return end_times(&loop, type, out);
}

/* The seconds of a difference of timestamps. */
static void interval_seconds(struct node_state *state, struct selection s, struct vector *out)
{
    const int64_t *micros = state->args[1].ints;

    s = sdb__vector_begin_result(state, &state->args[1], NULL, s, out);
    out->type = VECTOR_REAL;
    for (unsigned i = 0; i < s.count; i++) {
        const int64_t days = micros[s.rows[i]] / DATETIME_DAY_US;

        state->buffer.reals[s.rows[i]] =
            (double)(days * DATETIME_DAY_S) + (double)(micros[s.rows[i]] % DATETIME_DAY_US) / 1e6;
    }
}

static sdb_status date_part_kernel(KERNEL_PARAMS)
{
    const enum date_part part = unit_of(node);
    struct node_state *state = w->states[node->id];
    struct divisor unit, whole;
    struct time_loop loop;

    if (node->arg_count != 2 || (part > PART_HOUR && part != PART_EPOCH)) return SDB_END;
    if (node_function(node)->most == 2) { /* the variant for intervals */
        if (part != PART_EPOCH || state->args[1].type != VECTOR_INTERVAL) return SDB_END;
        interval_seconds(state, s, out);
        return SDB_OK;
    }
    TRY(begin_times(w, node, 1, s, &loop, out));
    if (part == PART_EPOCH) {
        out->type = VECTOR_REAL;
        for (unsigned i = 0; i < loop.s.count; i++) {
            const struct datetime t =
                datetime_of_units(loop.times[loop.s.rows[i]], MICROS_PER_SECOND);

            state->buffer.reals[loop.s.rows[i]] = (double)t.seconds + t.nanos / 1e9;
        }
        return SDB_OK;
    }
    unit = divisor_of(sdb__date_unit_lengths[part]);
    whole = divisor_of(sdb__date_unit_lengths[part < PART_SECOND ? PART_MINUTE : part + 1]);
    for (unsigned i = 0; i < loop.s.count; i++) {
        const int64_t t = loop.times[loop.s.rows[i]];

        loop.results[loop.s.rows[i]] = floor_divide(t - floor_divide(t, whole) * whole.value, unit);
    }
    return SDB_OK;
}

/* The function itself finds the first bucket, which checks the arguments and gives the origin. */
static sdb_status time_bucket_kernel(KERNEL_PARAMS)
{
    const int64_t low = days_of(1730, 1, 1) * DATETIME_DAY_US, /* it accepts 1700 to 2199 */
        high = days_of(2170, 1, 1) * DATETIME_DAY_US;
    uint8_t text[VECTOR_TEXT_MAX];
    struct time_loop loop;
    struct vector bucket;
    struct value first;
    int64_t width, origin;

    if (!sdb__vector_bucket_width(node, &width) || !width) return SDB_END;
    TRY(begin_times(w, node, 1, s, &loop, out));
    if (!loop.s.count || !are_within(&loop, loop.times, low, high)) return SDB_END;
    TRY(sdb__vector_eval_tagged(w, node, (struct selection){loop.s.rows, 1}, &bucket));
    first = sdb__vector_get(&bucket, *loop.s.rows, text);
    if (first.type != VALUE_TEXT ||
        !sdb__vector_parse(VECTOR_TIMESTAMP, TIMESTAMP_GROUPED, first.data, first.size, &origin))
        return SDB_END;
    truncate_times(&loop, width, origin);
    out->type = VECTOR_TIMESTAMP;
    if (width % MICROS_PER_SECOND || origin % MICROS_PER_SECOND) out->scale = TIMESTAMP_GROUPED;
    return SDB_OK;
}

/* ---- arithmetic --------------------------------------------------------------------------- */

static sdb_status shift_times(KERNEL_PARAMS, unsigned type, int sign)
{
    const struct value *text = constant_arg(node, 1, VALUE_TEXT);
    struct interval given, by = {0};
    struct time_loop loop;
    int64_t distance;

    if (type == STRICT_TIME || !text || !sdb__interval_parse(text->data, text->size, &given) ||
        !sdb__interval_add(&by, given, sign) ||
        fabs(by.days * 864e8) + fabs((double)by.micros) > 1e18)
        return SDB_END;
    distance = by.days * DATETIME_DAY_US + by.micros;
    TRY(begin_times(w, node, 0, s, &loop, out));
    for (unsigned i = 0; !by.months && i < loop.s.count; i++)
        loop.results[loop.s.rows[i]] = loop.times[loop.s.rows[i]] + distance;
    for (unsigned i = 0; by.months && i < loop.s.count; i++) {
        struct datetime t = datetime_of_units(loop.times[loop.s.rows[i]], MICROS_PER_SECOND);

        if (!sdb__datetime_add(&t, by)) return SDB_END;
        loop.results[loop.s.rows[i]] = datetime_micros(t);
    }
    return end_times(&loop, type, out);
}

static sdb_status time_shift_kernel(KERNEL_PARAMS)
{
    return shift_times(w, node, s, out, (unsigned)node->args[2]->value.i,
                       node_typed_op(node) == TYPED_TIME_ADD ? 1 : -1);
}

static sdb_status date_add_kernel(KERNEL_PARAMS)
{
    return shift_times(w, node, s, out, node_function(node)->returns, 1);
}

static sdb_status date_shift_kernel(KERNEL_PARAMS)
{
    struct time_loop loop = {.state = w->states[node->id]};
    struct vector date, days;

    TRY(date_or_time_arg(w, node, 0, s, &date));
    TRY(sdb__vector_arg(w, node, 1, s, &days));
    if (date.type != VECTOR_DATE || days.type != VECTOR_INT) return SDB_END;
    loop.s = sdb__vector_begin_result(loop.state, &date, &days, s, out);
    out->type = VECTOR_DATE;
    return sdb__compute_ints(node_typed_op(node) == TYPED_DATE_ADD ? ARITHMETIC_ADD
                                                                   : ARITHMETIC_SUB,
                             date.ints, days.ints, loop.s, loop.state->buffer.ints) &&
                   are_within(&loop, out->ints, VECTOR_DATE_MIN, VECTOR_DATE_MAX)
               ? SDB_OK : SDB_END;
}

static inline int64_t months_of(int64_t micros)
{
    const struct civil_date date = sdb__civil_date(floor_quotient(micros, DATETIME_DAY_US));

    return date.year * INT64_C(12) + date.month - 1;
}

/* The boundaries of a unit from one argument to another. */
static sdb_status count_boundaries(KERNEL_PARAMS, enum date_part part, unsigned from, unsigned to)
{
    const struct divisor unit =
        divisor_of(sdb__date_unit_lengths[part == PART_WEEK ? PART_DAY : part]);
    struct node_state *state = w->states[node->id];
    struct vector a, b;

    TRY(time_arg(w, node, from, s, &a));
    TRY(time_arg(w, node, to, s, &b));
    s = sdb__vector_begin_result(state, &a, &b, s, out);
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        const int64_t start = part < PART_MONTH ? a.ints[row] : months_of(a.ints[row]);
        const int64_t end = part < PART_MONTH ? b.ints[row] : months_of(b.ints[row]);
        const int64_t count = floor_divide(end, unit) - floor_divide(start, unit);

        state->buffer.ints[row] = part == PART_WEEK ? count / 7 : count;
    }
    return SDB_OK;
}

static sdb_status date_diff_kernel(KERNEL_PARAMS)
{
    const enum date_part unit = unit_of(node);

    if (node->arg_count != 3 || unit > PART_MILLENNIUM) return SDB_END;
    return count_boundaries(w, node, s, out, unit, 1, 2);
}

static sdb_status difference_kernel(KERNEL_PARAMS)
{
    const bool is_interval = node_typed_op(node) == TYPED_TIME_DIFF;

    TRY(count_boundaries(w, node, s, out, is_interval ? PART_MICROSECOND : PART_DAY, 1, 0));
    if (is_interval) out->type = VECTOR_INTERVAL;
    return SDB_OK;
}

/* ---- conversions -------------------------------------------------------------------------- */

sdb_status sdb__time_cast_kernel(struct worker *w, const struct node *node, enum strict_type to,
                                 struct selection s, struct vector *out)
{
    struct time_loop loop;

    *out = w->states[node->id]->args[0];
    if (to == STRICT_DATE && out->type == VECTOR_DATE) return SDB_OK;
    TRY(begin_times(w, node, 0, s, &loop, out));
    if (to != STRICT_DATE) {
        out->ints = loop.times;
        return end_times(&loop, to, out);
    }
    out->type = VECTOR_DATE;
    for (unsigned i = 0; i < loop.s.count; i++)
        loop.results[loop.s.rows[i]] = floor_quotient(loop.times[loop.s.rows[i]], DATETIME_DAY_US);
    return SDB_OK;
}

/* SQLite's date(), datetime(), julianday() and unixepoch(), which do not read "+00". */
static sdb_status sqlite_time_kernel(KERNEL_PARAMS)
{
    const char *name = node_function(node)->name;
    struct time_loop loop;

    if (node->arg_count != 1) return SDB_END;
    TRY(begin_times(w, node, 0, s, &loop, out));
    if (loop.form >= TIMESTAMP_ZONED) return SDB_END;
    if (strcmp(name, "date") == 0) return sdb__time_cast_kernel(w, node, STRICT_DATE, s, out);
    if (*name == 'd') {
        truncate_times(&loop, MICROS_PER_SECOND, 0);
        return end_times(&loop, STRICT_TIMESTAMP, out);
    }
    for (unsigned i = 0; i < loop.s.count; i++) {
        const unsigned row = loop.s.rows[i];
        const int64_t julian_ms = loop.times[row] / 1000 + INT64_C(210866760000000);

        if (*name == 'u')
            loop.results[row] = floor_quotient(loop.times[row], MICROS_PER_SECOND);
        else if (loop.times[row] % 1000)
            return SDB_END;
        else
            loop.state->buffer.reals[row] = (double)julian_ms / 864e5;
    }
    if (*name == 'j') out->type = VECTOR_REAL;
    return SDB_OK;
}

/* epoch_us(), epoch_ms(), to_timestamp() and make_timestamp(), between integers and times. */
static sdb_status epoch_kernel(KERNEL_PARAMS)
{
    const struct function *f = node_function(node);
    const int64_t unit = strcmp(f->name, "epoch_ms") == 0 ? 1000
                         : *f->name == 't'                ? MICROS_PER_SECOND
                                                          : 1;
    const int64_t exact = INT64_C(1) << 39; /* to_timestamp() multiplies doubles */
    struct time_loop loop = {.state = w->states[node->id]};
    const struct vector *v = &loop.state->args[0];

    if (node->arg_count != 1) return SDB_END;
    if (f->returns == STRICT_INTEGER) {
        TRY(begin_times(w, node, 0, s, &loop, out));
        for (unsigned i = 0; i < loop.s.count; i++)
            loop.results[loop.s.rows[i]] = loop.times[loop.s.rows[i]] / unit;
        return SDB_OK;
    }
    if (v->type != VECTOR_INT) return SDB_END;
    loop.s = sdb__vector_begin_result(loop.state, v, NULL, s, out);
    if ((unit == MICROS_PER_SECOND && !are_within(&loop, v->ints, -exact, exact)) ||
        !sdb__scale_ints(v->ints, unit, loop.s, loop.state->buffer.ints))
        return SDB_END;
    return end_times(&loop, f->returns, out);
}

static sdb_status to_micros_kernel(KERNEL_PARAMS)
{
    const int64_t type = node->args[1]->value.i;

    *out = w->states[node->id]->args[0];
    if (type == STRICT_TIME || (type == STRICT_INTERVAL && out->type != VECTOR_INTERVAL))
        return SDB_END;
    if (type != STRICT_INTERVAL) TRY(time_arg(w, node, 0, s, out));
    *out = (struct vector){.type = VECTOR_INT, .ints = out->ints, .nulls = out->nulls};
    return SDB_OK;
}

static sdb_status timezone_kernel(KERNEL_PARAMS)
{
    const struct value *name = constant_arg(node, 0, VALUE_TEXT);
    const unsigned type = node_function(node)->returns;
    const struct time_zone *zone;
    struct time_loop loop;

    if (!name) return SDB_END;
    TRY(begin_times(w, node, 1, s, &loop, out));
    if (!loop.s.count || (type == STRICT_TIMESTAMPTZ && loop.form >= TIMESTAMP_ZONED))
        return SDB_END;
    TRY(sdb__cached_zone(w->eval.run, name, &zone));
    for (unsigned i = 0; i < loop.s.count; i++) {
        struct datetime t = datetime_of_units(loop.times[loop.s.rows[i]], MICROS_PER_SECOND);

        t.seconds = type == STRICT_TIMESTAMPTZ
                        ? sdb__time_zone_to_utc(zone, t.seconds)
                        : t.seconds + sdb__time_zone_offset(zone, t.seconds, NULL);
        loop.results[loop.s.rows[i]] = datetime_micros(t);
    }
    return end_times(&loop, type, out);
}

/* The conversions that the resolver adds to comparisons and to SQLite's date functions. */
static sdb_status respelling_kernel(KERNEL_PARAMS)
{
    const struct function *f = node_function(node);
    const int form = sdb__time_conversion_form(f);

    *out = w->states[node->id]->args[0];
    if (strcmp(f->name, "in_utc") == 0) {
        out->scale %= TIMESTAMP_ZONED;
        return out->type == VECTOR_TIMESTAMP ? SDB_OK : SDB_END;
    }
    if (form < 0) return SDB_END;
    TRY(time_arg(w, node, 0, s, out));
    out->scale = (uint8_t)form;
    return SDB_OK;
}

const struct named_kernel sdb__time_kernels[] = {
    {"DATE_ADD", date_shift_kernel},   {"DATE_SUB", date_shift_kernel},
    {"DATE_DIFF", difference_kernel},  {"TIME_DIFF", difference_kernel},
    {"TIME_ADD", time_shift_kernel},   {"TIME_SUB", time_shift_kernel},
    {"TO_MICROS", to_micros_kernel},   {"date", sqlite_time_kernel},
    {"date_add", date_add_kernel},     {"date_diff", date_diff_kernel},
    {"date_part", date_part_kernel},   {"date_trunc", date_trunc_kernel},
    {"datediff", date_diff_kernel},    {"datetime", sqlite_time_kernel},
    {"datetrunc", date_trunc_kernel},  {"epoch_ms", epoch_kernel},
    {"epoch_us", epoch_kernel},        {"in_utc", respelling_kernel},
    {"julianday", sqlite_time_kernel}, {"make_timestamp", epoch_kernel},
    {"time_bucket", time_bucket_kernel}, {"timestamp", respelling_kernel},
    {"timezone", timezone_kernel},     {"to_timestamp", epoch_kernel},
    {"unixepoch", sqlite_time_kernel}, {NULL, NULL}};
