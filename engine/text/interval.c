/* SPDX-License-Identifier: Apache-2.0 */
/* interval.c: the text and arithmetic of intervals, by PostgreSQL's rules (datetime.h). */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/text/datetime.h"

/* ---- arithmetic --------------------------------------------------------------------------- */

bool sdb__interval_add(struct interval *span, struct interval other, int64_t times)
{
    return !__builtin_mul_overflow(other.months, times, &other.months) &&
           !__builtin_mul_overflow(other.days, times, &other.days) &&
           !__builtin_mul_overflow(other.micros, times, &other.micros) &&
           !__builtin_add_overflow(span->months, other.months, &span->months) &&
           !__builtin_add_overflow(span->days, other.days, &span->days) &&
           !__builtin_add_overflow(span->micros, other.micros, &span->micros);
}

static double round_to_millionths(double x) { return rint(x * 1e6) / 1e6; }

bool sdb__interval_scale(struct interval *span, double factor, double divisor)
{
    const double months = span->months * factor / divisor, days = span->days * factor / divisor;
    const double month_days = round_to_millionths(fmod(months, 1) * 30);
    const double seconds =
        round_to_millionths((fmod(days, 1) + fmod(month_days, 1)) * DATETIME_DAY_S);
    const double all_days = trunc(days) + trunc(month_days) + trunc(seconds / DATETIME_DAY_S);
    const double micros =
        rint((double)span->micros * factor / divisor + fmod(seconds, DATETIME_DAY_S) * 1e6);

    if (!(fabs(months) < 0x1p31 && fabs(all_days) < 0x1p31 && fabs(micros) < 0x1p63)) return false;
    *span = (struct interval){(int32_t)months, (int32_t)all_days, (int64_t)micros};
    return true;
}

/* ---- text --------------------------------------------------------------------------------- */

struct interval_reader {
    const char *at, *end;
};

static const struct {
    const char *names; /* each between spaces */
    struct interval length;
} interval_units[] = {
    {" day days d ", {0, 1, 0}},
    {" month months mon mons ", {1, 0, 0}},
    {" year years y yr yrs ", {12, 0, 0}},
    {" hour hours h hr hrs ", {0, 0, 3600000000}},
    {" minute minutes m min mins ", {0, 0, 60000000}},
    {" second seconds s sec secs ", {0, 0, 1000000}},
    {" week weeks w ", {0, 7, 0}},
    {" millisecond milliseconds ms msec msecs ", {0, 0, 1000}},
    {" microsecond microseconds us usec usecs ", {0, 0, 1}},
    {" quarter quarters ", {3, 0, 0}},
    {" decade decades ", {120, 0, 0}},
    {" century centuries ", {1200, 0, 0}},
    {" millennium millennia millenniums ", {12000, 0, 0}},
};

/* Skips white space. Returns whether anything follows. */
static bool interval_continues(struct interval_reader *r)
{
    while (r->at < r->end && ascii_is_space(*r->at)) r->at++;
    return r->at < r->end;
}

static bool interval_accept(struct interval_reader *r, char c)
{
    if (r->at == r->end || *r->at != c) return false;
    r->at++;
    return true;
}

static bool read_interval_count(struct interval_reader *r, int64_t *out)
{
    const char *start = r->at;

    for (*out = 0; r->at < r->end && ascii_is_digit(*r->at); r->at++)
        if (__builtin_mul_overflow(*out, 10, out) ||
            __builtin_add_overflow(*out, *r->at - '0', out))
            return false;
    return r->at > start;
}

/* Returns an optional fraction, in billionths. */
static int32_t read_interval_fraction(struct interval_reader *r)
{
    int32_t fraction = 0;

    if (!interval_accept(r, '.')) return 0;
    for (int32_t unit = 100000000; r->at < r->end && ascii_is_digit(*r->at); unit /= 10)
        fraction += unit * (*r->at++ - '0');
    return fraction;
}

static bool read_interval_unit(struct interval_reader *r, struct interval *out)
{
    char word[20] = " ";
    size_t size = 1;

    if (!interval_continues(r)) return false;
    while (r->at < r->end && ascii_is_alpha(*r->at) && size < sizeof word - 2)
        word[size++] = (char)ascii_to_lower(*r->at++);
    word[size] = ' ';
    for (size_t i = 0; i < sizeof interval_units / sizeof *interval_units; i++) {
        *out = interval_units[i].length;
        if (strstr(interval_units[i].names, word)) return true;
    }
    return false;
}

/* Reads what follows the hours and their colon. */
static bool read_interval_clock(struct interval_reader *r, struct interval *out)
{
    int64_t minutes, seconds = 0;

    if (!read_interval_count(r, &minutes) || minutes > 59) return false;
    if (interval_accept(r, ':')) {
        if (!read_interval_count(r, &seconds) || seconds > 59) return false;
        out->micros = read_interval_fraction(r) / 1000;
    }
    out->micros += (60 * minutes + seconds) * 1000000;
    return true;
}

static bool add_interval_term(struct interval_reader *r, struct interval *sum)
{
    const int sign = !interval_accept(r, '+') && interval_accept(r, '-') ? -1 : 1;
    struct interval unit = {0, 0, 3600000000}, rest = {0};
    int64_t count;

    if (!read_interval_count(r, &count)) return false;
    if (interval_accept(r, ':')) {
        if (!read_interval_clock(r, &rest)) return false;
    } else {
        const int32_t fraction = read_interval_fraction(r);

        if (!read_interval_unit(r, &unit)) return false;
        if (fraction) rest = unit;
        if (fraction && !sdb__interval_scale(&rest, fraction, 1e9)) return false;
        if (unit.months >= 12) rest = (struct interval){.months = rest.months};
    }
    return sdb__interval_add(sum, unit, sign * count) && sdb__interval_add(sum, rest, sign);
}

bool sdb__interval_parse(const void *text, size_t size, struct interval *out)
{
    struct interval_reader r = {text, size ? (const char *)text + size : text};
    struct interval sum = {0};
    bool is_past;

    *out = sum;
    if (!interval_continues(&r)) return false;
    while (ascii_is_space(r.end[-1])) r.end--;
    is_past = r.end - r.at > 4 && ascii_ncasecmp(r.end - 4, " ago", 4) == 0;
    if (is_past) r.end -= 4;
    while (interval_continues(&r))
        if (!add_interval_term(&r, &sum)) return false;
    return sdb__interval_add(out, sum, is_past ? -1 : 1);
}

size_t sdb__interval_write(struct interval span, char to[INTERVAL_TEXT_MAX])
{
    static const char *const units[] = {"year", "month", "day"};
    const int counts[] = {span.months / 12, span.months % 12, span.days};
    const int sign = span.micros < 0 ? -1 : 1;
    const struct datetime clock = {span.micros / 1000000 * sign,
                                   (int32_t)(span.micros % 1000000 * sign * 1000)};
    size_t size = 0;

    for (size_t i = 0; i < 3; i++)
        if (counts[i])
            size += (size_t)snprintf(to + size, INTERVAL_TEXT_MAX - size, "%d %s%s ", counts[i],
                                     units[i], counts[i] == 1 || counts[i] == -1 ? "" : "s");
    if (size && !span.micros) return size - 1;
    if (sign < 0) to[size++] = '-';
    return size + sdb__time_of_day_write(clock, to + size);
}
