/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_time.c: dates and times, as SQLite has them (sqlite.org/lang_datefunc.html).
 *
 * Idea: a moment is a number of milliseconds since 1970 in UTC, in the Gregorian calendar for all
 *   times, from 4714 before our era to 9999. What cannot be read, or lies outside, is nothing.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "engine/platform/os.h"
#include "engine/value/digits.h"
#include "engine/text/calendar.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/parse/token.h"
#include "sql-lite-frontend/schema/connection.h"

#define ARGS                                                                                       \
    const struct call *call, const struct value *const *args, unsigned count, struct value *out

#define DAY_MS INT64_C(86400000)
#define JULIAN_MS INT64_C(210866760000000) /* 1970-01-01 in Julian days */
#define LAST_MS INT64_C(253402300799999)   /* 9999-12-31 23:59:59.999 */

struct parts {
    int64_t year;
    int month, day, hour, minute, ms; /* ms: with the seconds */
};

struct moment {
    int64_t ms;
    double number; /* as it was given; a modifier says what it counts */
    bool is_number, good;
    bool parts; /* of seconds are written, too: 'subsec' */
    int past;   /* days that its date was behind the end of its month: 'floor' takes them back */
    /* 31 April stays as it was written until a modifier moves the moment. */
    struct parts written;
    bool has_written_date, has_read_zone;
    enum { ZONE_UNKNOWN, ZONE_UTC, ZONE_LOCAL } zone; /* 'utc' and 'localtime' convert only once */
};

/* ---- the calendar ------------------------------------------------------------------------- */

static struct parts parts_of(int64_t ms)
{
    int64_t days = (ms >= 0 ? ms : ms - DAY_MS + 1) / DAY_MS, rest = ms - days * DAY_MS;
    const struct calendar_date date = calendar_date_of(days);

    return (struct parts){date.year, date.month, date.day, (int)(rest / 3600000),
                          (int)(rest / 60000 % 60), (int)(rest % 60000)};
}

static int64_t ms_of(const struct parts *p)
{
    return days_of(p->year, p->month, p->day) * DAY_MS + p->hour * INT64_C(3600000) +
           p->minute * INT64_C(60000) + p->ms;
}

static struct parts parts_as_written(const struct moment *m)
{
    struct parts p = parts_of(m->ms);

    if (m->has_written_date) {
        p.year = m->written.year;
        p.month = m->written.month;
        p.day = m->written.day;
    }
    return p;
}

static void move_to(struct moment *m, int64_t ms)
{
    m->ms = ms;
    m->has_written_date = false;
}

static bool is_in_range(int64_t ms)
{
    return ms >= -JULIAN_MS && ms <= LAST_MS;
}

/* Days that a date is behind the end of its month: 2 of 30 February. */
static int days_past(int64_t year, int64_t month, int day)
{
    int64_t length = days_of(year, month + 1, 1) - days_of(year, month, 1);

    return day > length ? (int)(day - length) : 0;
}

/* ---- reading ------------------------------------------------------------------------------ */

/* `digits` digits, up to `most`, then `behind` unless that is 0. */
static bool take(const char **text, int digits, int most, char behind, int *out)
{
    const char *s = *text;

    for (*out = 0; digits; digits--, s++) {
        if (*s < '0' || *s > '9') return false;
        *out = *out * 10 + *s - '0';
    }
    if (*out > most || (behind && *s++ != behind)) return false;
    *text = s;
    return true;
}

static void skip_blanks(const char **text)
{
    while (**text == ' ' || (**text >= '\t' && **text <= '\r')) ++*text;
}

/* HH:MM[:SS[.SSS]], perhaps with a zone, whose offset is taken off. */
static bool read_clock(const char **text, struct parts *p, int64_t *offset_ms, bool *out_has_zone)
{
    int second = 0, hour, minute;
    double part = 0, place = 1;

    *offset_ms = 0;
    if (!take(text, 2, 24, ':', &p->hour) || !take(text, 2, 59, 0, &p->minute)) return false;
    if (**text == ':') {
        ++*text;
        if (!take(text, 2, 59, 0, &second)) return false;
        if (**text == '.' && (*text)[1] >= '0' && (*text)[1] <= '9')
            for (++*text; **text >= '0' && **text <= '9'; ++*text)
                part += (**text - '0') * (place /= 10);
    }
    if (p->hour == 24 && (p->minute || second || part > 0)) return false;
    if (part > 0.999) part = 0.999; /* 23:59:59.999999 is still that day */
    p->ms = second * 1000 + (int)(part * 1000 + 0.5);
    skip_blanks(text);
    *out_has_zone = **text != '\0';
    if (**text == 'Z' || **text == 'z') {
        ++*text;
    } else if (**text == '+' || **text == '-') {
        int sign = *(*text)++ == '-' ? -1 : 1;

        if (!take(text, 2, 14, ':', &hour) || !take(text, 2, 59, 0, &minute)) return false;
        *offset_ms = sign * (hour * 60 + minute) * INT64_C(60000);
    }
    skip_blanks(text);
    return !**text;
}

static bool read_date(const char *text, struct moment *out)
{
    struct parts p = {.year = 2000, .month = 1, .day = 1};
    int64_t offset = 0;
    const char *s = text;
    int year, sign = 1;
    bool has_date = true, has_zone = false;

    if (*s == '-') {
        sign = -1;
        s++;
    }
    if (take(&s, 4, 9999, '-', &year) && take(&s, 2, 12, '-', &p.month) &&
        take(&s, 2, 31, 0, &p.day) && p.month && p.day) {
        p.year = sign * year;
        while (*s == 'T' || ascii_is_space(*s)) s++;
        if (*s && !read_clock(&s, &p, &offset, &has_zone)) return false;
    } else {
        s = text;
        p.month = p.day = 1;
        has_date = false;
        if (!read_clock(&s, &p, &offset, &has_zone)) return false;
    }
    if (p.hour == 24) p = parts_of(ms_of(&p));
    *out = (struct moment){.ms = ms_of(&p) - offset, .good = true,
                           .past = days_past(p.year, p.month, p.day), .written = p,
                           .has_written_date = has_date && !offset,
                           .zone = has_zone ? ZONE_UTC : ZONE_UNKNOWN};
    return true;
}

static void set_number(struct moment *m, double number)
{
    *m = (struct moment){.number = number, .is_number = true};
    m->good = number >= 0 && number < 5373484.5;
    if (m->good) m->ms = (int64_t)(number * (double)DAY_MS + 0.5) - JULIAN_MS;
}

static void set_unix(struct moment *m, double seconds)
{
    double julian_ms = seconds * 1000 + (double)JULIAN_MS;

    m->good = julian_ms >= 0 && julian_ms < (double)(JULIAN_MS + LAST_MS + 1);
    if (m->good) m->ms = (int64_t)(julian_ms + 0.5) - JULIAN_MS;
}

int64_t sdb__run_now_ms(struct run *run)
{
    struct timespec now;

    if (!run->now_ms) {
        (void)clock_gettime(CLOCK_REALTIME, &now);
        run->now_ms = now.tv_sec * INT64_C(1000) + now.tv_nsec / 1000000;
    }
    return run->now_ms;
}

static bool is_subsec(const char *text)
{
    return sdb__name_compare(text, "subsec") == 0 || sdb__name_compare(text, "subsecond") == 0;
}

enum { SHORT_TEXT = 64 };

/* An argument that is not NULL as a C string: in `room` if it fits, else in the arena. */
static sdb_status string_of(const struct call *call, const struct value *arg, char room[SHORT_TEXT],
                            char **out)
{
    struct value text;

    TRY(sdb__value_to_text(call->arena, arg, &text));
    *out = text.size < SHORT_TEXT ? room : sdb__arena_alloc(call->arena, (size_t)text.size + 1);
    if (!*out) return SDB_NOMEM;
    if (text.size) memcpy(*out, text.data, text.size);
    (*out)[text.size] = '\0';
    return SDB_OK;
}

static bool read_moment(const struct call *call, const char *text, struct moment *out)
{
    struct value number;

    if (read_date(text, out)) return true;
    if (sdb__name_compare(text, "now") == 0 || is_subsec(text)) {
        *out = (struct moment){.ms = sdb__run_now_ms(call->run), .good = true,
                               .parts = is_subsec(text), .zone = ZONE_UTC};
        return true;
    }
    if (sdb__numeral_read(text, strlen(text), &number) != NUMERAL_WHOLE) return false;
    set_number(out, sdb__value_double(&number));
    return true;
}

/* ---- modifiers ---------------------------------------------------------------------------- */

/* Outside 1970 to 2037, SQLite takes the offset of the same day in a year from 2000 to 2003. */
static int64_t local_offset_ms(int64_t ms)
{
    if (ms < 0 || ms > days_of(2038, 1, 18) * DAY_MS) {
        struct parts p = parts_of(ms);

        p.year = 2000 + p.year % 4;
        ms = ms_of(&p);
    }
    return sdb__os_local_offset((time_t)(ms / 1000)) * INT64_C(1000);
}

static bool start_of(struct moment *m, const char *what)
{
    struct parts p = parts_as_written(m);

    p.hour = p.minute = p.ms = 0;
    if (strcmp(what, "day") != 0) p.day = 1;
    if (strcmp(what, "year") == 0)
        p.month = 1;
    else if (strcmp(what, "month") != 0 && strcmp(what, "day") != 0)
        return false;
    m->ms = ms_of(&p);
    m->written = p;
    m->has_written_date = true;
    return true;
}

/* The last millisecond of the day, month or year. */
static bool end_of(struct moment *m, const char *what)
{
    struct parts p;

    if (!start_of(m, what)) return false;
    p = m->written;
    if (*what == 'm') m->past = 0;
    if (*what == 'y') p.month = 12;
    if (*what != 'd') p.day = (int)(days_of(p.year, p.month + 1, 1) - days_of(p.year, p.month, 1));
    p.hour = 23;
    p.minute = 59;
    p.ms = 59999;
    m->ms = ms_of(&p);
    m->written = p;
    return true;
}

/* False: the moment was or is outside the calendar's years. */
static bool add_months(struct moment *m, int64_t months)
{
    struct parts p = parts_as_written(m);
    const int64_t month = p.year * 12 + p.month - 1 + months;
    const bool was_in_range = m->has_written_date || is_in_range(m->ms);

    m->past = days_past(p.year, p.month + months, p.day);
    p.month += (int)months;
    move_to(m, ms_of(&p));
    return was_in_range && month >= -4713 * 12 && month < 10000 * 12;
}

/* ±N days, months … */
static bool add_units(struct moment *m, double n, const char *unit)
{
    static const struct {
        const char *name;
        double most, ms;
        int months;
    } units[] = {{"second", 4.6427e14, 1000, 0},    {"minute", 7.7379e12, 60000, 0},
                 {"hour", 1.2897e11, 3600000, 0},   {"day", 5373485, 86400000, 0},
                 {"month", 176546, 30 * 864e5, 1},  {"year", 14713, 365 * 864e5, 12}};
    size_t size = strlen(unit);

    if (size > 1 && unit[size - 1] == 's') size--;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (strlen(units[i].name) != size || strncmp(units[i].name, unit, size) != 0) continue;
        if (!(n > -units[i].most && n < units[i].most)) return false;
        m->past = 0;
        if (units[i].months) {
            if (!add_months(m, (int64_t)n * units[i].months)) return false;
            n -= (double)(int64_t)n;
        }
        move_to(m, m->ms + (int64_t)(n * units[i].ms + (n < 0 ? -0.5 : 0.5)));
        return true;
    }
    return false;
}

/* HH:MM[:SS], which is added, or taken off. */
static bool add_clock(struct moment *m, const char *text, int sign)
{
    struct parts p = {.year = 1970, .month = 1, .day = 2}; /* so that no zone makes it negative */
    int64_t offset;
    bool has_zone;

    if (!read_clock(&text, &p, &offset, &has_zone)) return false;
    move_to(m, m->ms + sign * ((ms_of(&p) - offset) % DAY_MS));
    return true;
}

/* YYYY-MM-DD[ HH:MM[:SS]]: so many years, months, days … */
static bool add_span(struct moment *m, const char *text, int sign)
{
    int year, month, day;

    if (!(take(&text, 4, 9999, '-', &year) || take(&text, 5, 14712, '-', &year)) ||
        !take(&text, 2, 11, '-', &month) || !take(&text, 2, 30, 0, &day) ||
        (*text && !ascii_is_space(*text)) || !add_months(m, sign * (year * INT64_C(12) + month)))
        return false;
    m->ms += sign * day * DAY_MS;
    return !*text || add_clock(m, text + 1, sign);
}

/* ±HH:MM[:SS], ±YYYY-MM-DD[ HH:MM[:SS]], or a number with a unit. */
static bool add_some(struct moment *m, const char *text)
{
    int sign = *text == '-' ? -1 : 1;
    const char *s = text + (*text == '-' || *text == '+');
    char *end;
    double n;

    if (strlen(s) >= 5 && s[2] == ':') return add_clock(m, s, sign);
    if (s > text && strspn(s, "0123456789") >= 4 && (s[4] == '-' || (s[4] && s[5] == '-')))
        return add_span(m, s, sign);
    if (!((*s >= '0' && *s <= '9') || (*s == '.' && s > text)) || s[1] == 'x') return false;
    n = sign * c_strtod(s, &end);
    if (end == s) return false;
    s = end;
    skip_blanks(&s);
    return s != end && add_units(m, n, s);
}

static bool next_weekday(struct moment *m, const char *text)
{
    const int64_t today = ((m->ms + JULIAN_MS + DAY_MS / 2) / DAY_MS + 1) % 7; /* 0: Sunday */
    struct value number;
    int64_t day;

    if (sdb__numeral_read(text, strlen(text), &number) != NUMERAL_WHOLE) return false;
    day = sdb__value_integer(&number);
    if (day < -6 || day > 6 || (double)day != sdb__value_double(&number)) return false;
    skip_blanks(&text);
    move_to(m, m->ms + (*text == '-' ? -((today + day + 7) % 7) : (day - today + 7) % 7) * DAY_MS);
    return true;
}

/* In an hour that the clocks skip, the guesses alternate. SQLite takes the third. */
static int64_t local_to_utc_ms(int64_t local_ms)
{
    int64_t guess = local_ms;

    for (int i = 0; i < 3; i++) guess = local_ms - local_offset_ms(guess);
    return guess;
}

/* `first`: it stands right behind the time. */
static bool modify(struct moment *m, const char *text, bool first)
{
    if (strcmp(text, "unixepoch") == 0 || strcmp(text, "auto") == 0) {
        if (!first) return false;
        if (!m->is_number) return *text == 'a';
        if (*text == 'a' && m->number > (double)(LAST_MS - 999) / 1000) return false;
        if (*text == 'u' || !m->good) set_unix(m, m->number);
        return m->good;
    }
    if (strcmp(text, "julianday") == 0) return first && m->is_number && m->good;
    if (is_subsec(text)) return m->parts = true;
    if (!m->good) return false;
    /* A shift by days or less may leave the range, if a later one returns to it. */
    if (!ascii_is_alpha(*text)) return add_some(m, text) && llabs(m->ms) < INT64_MAX / 2;
    if (!m->has_written_date && !is_in_range(m->ms)) return false;
    if (strcmp(text, "floor") == 0) {
        move_to(m, m->ms - m->past * DAY_MS);
    } else if (strcmp(text, "ceiling") == 0) {
        move_to(m, m->ms);
        m->past = 0;
    } else if (strcmp(text, "localtime") == 0) {
        if (m->zone != ZONE_LOCAL) move_to(m, m->ms + local_offset_ms(m->ms));
        m->zone = ZONE_LOCAL;
        m->has_read_zone = true;
    } else if (strcmp(text, "utc") == 0) {
        if (m->zone == ZONE_UTC) return true;
        move_to(m, local_to_utc_ms(m->ms));
        m->zone = ZONE_UTC;
        m->has_read_zone = true;
        m->past = 0;
    } else if (strncmp(text, "start of ", 9) == 0) {
        return start_of(m, text + 9);
    } else {
        if (strncmp(text, "end of ", 7) == 0) return end_of(m, text + 7);
        return strncmp(text, "weekday ", 8) == 0 && next_weekday(m, text + 8);
    }
    return true;
}

/* The time that arguments mean; out->good is false if they mean none. */
static sdb_status moment_of(const struct call *call, const struct value *const *args,
                            unsigned count, struct moment *out)
{
    char room[SHORT_TEXT] = "now", *text = room;
    struct moment m;

    *out = (struct moment){0};
    for (unsigned i = 0; i < count; i++)
        if (args[i]->type == VALUE_NULL) return SDB_OK;
    if (count && value_is_number(args[0])) {
        set_number(&m, sdb__value_double(args[0]));
    } else {
        if (count) TRY(string_of(call, args[0], room, &text));
        if (!read_moment(call, text, &m)) return SDB_OK;
    }
    for (unsigned i = 1; i < count; i++) {
        TRY(string_of(call, args[i], room, &text));
        for (char *at = text; *at; at++) *at = (char)ascii_to_lower(*at);
        if (!modify(&m, text, i == 1)) return SDB_OK;
    }
    if (m.has_read_zone && call->run->sql && call->run->sql->is_migrating)
        call->run->sql->has_read_zone = true;
    if (count == 1 && m.written.day > 28) m.has_written_date = false; /* as in SQLite */
    if (is_in_range(m.ms)) *out = m;
    return SDB_OK;
}

/* ---- functions ---------------------------------------------------------------------------- */

static double julian_of(int64_t ms)
{
    return (double)(ms + JULIAN_MS) / (double)DAY_MS;
}

/* The ISO week of a day, whose year may be another. */
static int iso_week(int64_t days, int *out_year)
{
    int64_t thursday = days + 3 - (days + 3) % 7; /* 1970-01-01 was one */
    struct parts p =
        parts_of((days < -3 ? thursday - 7 * ((days + 3) % 7 != 0) : thursday) * DAY_MS);

    *out_year = (int)p.year;
    return (int)((days_of(p.year, p.month, p.day) - days_of(p.year, 1, 1)) / 7) + 1;
}

/* As %0*d or, if `pad` is a space, %*d. Returns the size. */
static int put_padded(char *to, int64_t number, int width, char pad)
{
    char room[ASCII_INTEGER_MAX], *const end = room + sizeof room;
    const char *from = ascii_format_integer(number, end);
    int size = 0;

    if (number < 0) to[size++] = *from++;
    while (size + (end - from) < width) to[size++] = pad;
    while (from < end) to[size++] = *from++;
    return size;
}

static int put_two(char *to, char before, int number)
{
    const int size = before != 0;

    *to = before;
    return size + put_padded(to + size, number, 2, '0');
}

/* The letters that depend on the day of the week or of the year. */
static int format_calendar(char to[32], char letter, int64_t ms, const struct parts *p)
{
    const int64_t days = (ms >= 0 ? ms : ms - DAY_MS + 1) / DAY_MS;
    const int of_year = (int)(days_of(p->year, p->month, p->day) - days_of(p->year, 1, 1));
    int week_day = (int)(((ms + JULIAN_MS + DAY_MS / 2) / DAY_MS + 1) % 7), iso;

    switch (letter) {
    case 'G': (void)iso_week(days, &iso); return put_padded(to, iso, 4, '0');
    case 'g': (void)iso_week(days, &iso); return put_two(to, 0, iso % 100);
    case 'j': return put_padded(to, of_year + 1, 3, '0');
    case 'u': return put_padded(to, week_day ? week_day : 7, 1, '0');
    case 'U': return put_two(to, 0, (of_year + 7 - week_day) / 7);
    case 'V': return put_two(to, 0, iso_week(days, &iso));
    case 'w': return put_padded(to, week_day, 1, '0');
    case 'W': return put_two(to, 0, (of_year + 7 - (week_day + 6) % 7) / 7);
    default: return -1;
    }
}

/* One letter behind a percent sign. Returns its size; -1: there is no such letter. */
static int format_one(char to[32], char letter, const struct moment *m, const struct parts *p)
{
    int size;

    switch (letter) {
    case 'd': return put_two(to, 0, p->day);
    case 'e': return put_padded(to, p->day, 2, ' ');
    case 'f':
        size = put_two(to, 0, p->ms / 1000);
        to[size++] = '.';
        return size + put_padded(to + size, p->ms % 1000, 3, '0');
    case 'F':
        size = put_padded(to, p->year, 4, '0');
        size += put_two(to + size, '-', p->month);
        return size + put_two(to + size, '-', p->day);
    case 'H': return put_two(to, 0, p->hour);
    case 'I': return put_two(to, 0, (p->hour + 11) % 12 + 1);
    case 'J': return c_snprintf(to, 32, "%.16g", julian_of(m->ms));
    case 'k': return put_padded(to, p->hour, 2, ' ');
    case 'l': return put_padded(to, (p->hour + 11) % 12 + 1, 2, ' ');
    case 'm': return put_two(to, 0, p->month);
    case 'M': return put_two(to, 0, p->minute);
    case 'p': return snprintf(to, 32, "%s", p->hour < 12 ? "AM" : "PM");
    case 'P': return snprintf(to, 32, "%s", p->hour < 12 ? "am" : "pm");
    case 'R': case 'T':
        size = put_two(to, 0, p->hour);
        size += put_two(to + size, ':', p->minute);
        return letter == 'R' ? size : size + put_two(to + size, ':', p->ms / 1000);
    case 's':
        if (m->parts) return c_snprintf(to, 32, "%.3f", (double)m->ms / 1000);
        return put_padded(to, (m->ms >= 0 ? m->ms : m->ms - 999) / 1000, 1, '0');
    case 'S': return put_two(to, 0, p->ms / 1000);
    case 'Y': return put_padded(to, p->year, 4, '0');
    case '%': *to = '%'; return 1;
    default: return format_calendar(to, letter, m->ms, p);
    }
}

/* strftime, with another's format. */
static sdb_status format(const struct call *call, const char *form, size_t size,
                         const struct moment *m, struct value *out)
{
    char *data = sdb__arena_alloc(call->arena, 16 * size + 1); /* 32 for a conversion */
    const struct parts parts = parts_as_written(m);
    size_t to = 0;

    if (!data) return SDB_NOMEM;
    for (size_t i = 0; i < size; i++) {
        int more;

        if (form[i] != '%') {
            data[to++] = form[i];
            continue;
        }
        more = ++i < size ? format_one(data + to, form[i], m, &parts) : -1;
        if (more < 0) return SDB_OK;
        to += (size_t)more;
    }
    *out = value_text(data, to);
    return SDB_OK;
}

/* `precise`: with parts of seconds. A leading minus sign is for negative years only. */
static sdb_status formatted(ARGS, const char *form, const char *precise)
{
    struct moment m;

    TRY(moment_of(call, args, count, &m));
    if (!m.good) return SDB_OK;
    if (m.parts) form = precise;
    if (*form == '-') { /* unlike %Y, these functions write 4 digits after the sign */
        m.written = parts_as_written(&m);
        m.has_written_date = true;
        form += m.written.year >= 0;
        m.written.year = llabs(m.written.year);
    }
    return format(call, form, strlen(form), &m, out);
}

static sdb_status f_date(ARGS)
{
    return formatted(call, args, count, out, "-%Y-%m-%d", "-%Y-%m-%d");
}

static sdb_status f_time(ARGS)
{
    return formatted(call, args, count, out, "%H:%M:%S", "%H:%M:%f");
}

static sdb_status f_datetime(ARGS)
{
    return formatted(call, args, count, out, "-%Y-%m-%d %H:%M:%S", "-%Y-%m-%d %H:%M:%f");
}

static sdb_status f_strftime(ARGS)
{
    struct value form;
    struct moment m;

    TRY(sdb__value_to_text(call->arena, args[0], &form));
    if (form.type == VALUE_NULL) return SDB_OK;
    TRY(moment_of(call, args + 1, count - 1, &m));
    if (!m.good) return SDB_OK;
    form = text_to_nul(form);
    if (form.size > 1 << 24) return FAIL(SDB_LIMIT,
                                         "strftime(): the format exceeds the limit of 16 MiB");
    return format(call, (const char *)form.data, form.size, &m, out);
}

static sdb_status f_julianday(ARGS)
{
    struct moment m;

    TRY(moment_of(call, args, count, &m));
    if (m.good) *out = value_real(julian_of(m.ms));
    return SDB_OK;
}

static sdb_status f_unixepoch(ARGS)
{
    struct moment m;

    TRY(moment_of(call, args, count, &m));
    if (!m.good) return SDB_OK;
    *out = m.parts ? value_real((double)m.ms / 1000)
                   : value_int((m.ms >= 0 ? m.ms : m.ms - 999) / 1000);
    return SDB_OK;
}

/* From the second time to the first, as a modifier has it: ±YYYY-MM-DD HH:MM:SS.SSS */
static sdb_status f_timediff(ARGS)
{
    struct moment a, b, moved;
    char text[64];
    int64_t months, rest;
    struct parts p, q;
    int sign;

    (void)count;
    TRY(moment_of(call, args, 1, &a));
    TRY(moment_of(call, args + 1, 1, &b));
    if (!a.good || !b.good) return SDB_OK;
    move_to(&b, b.ms);
    sign = a.ms < b.ms ? -1 : 1;
    p = parts_of(a.ms);
    q = parts_of(b.ms);
    months = sign * ((p.year - q.year) * 12 + p.month - q.month);
    for (;; months--) { /* whole ones that do not lead past the first */
        moved = b;
        (void)add_months(&moved, sign * months);
        rest = sign * (a.ms - moved.ms);
        if (rest >= 0) break;
    }
    *out =
        value_text(text, (size_t)snprintf(text, sizeof text, "%c%04d-%02d-%02d %02d:%02d:%02d.%03d",
                                          sign < 0 ? '-' : '+', (int)(months / 12),
                                          (int)(months % 12), (int)(rest / DAY_MS),
                                          (int)(rest / 3600000 % 24), (int)(rest / 60000 % 60),
                                          (int)(rest / 1000 % 60), (int)(rest % 1000)));
    return sdb__value_keep(call->arena, out);
}

const struct function sdb__functions_time[] = {
    {.name = "current_date", 0, 0, PURE_IN_RUN, f_date},
    {.name = "current_time", 0, 0, PURE_IN_RUN, f_time},
    {.name = "current_timestamp", 0, 0, PURE_IN_RUN, f_datetime},
    {.name = "date", 0, ARGS_MOST, PURE_IN_RUN, f_date, .drifts_from = DRIFTS_BY_MODIFIER},
    {.name = "datetime", 0, ARGS_MOST, PURE_IN_RUN, f_datetime, .drifts_from = DRIFTS_BY_MODIFIER},
    {.name = "julianday", 0, ARGS_MOST, PURE_IN_RUN, f_julianday,
     .drifts_from = DRIFTS_BY_MODIFIER},
    {.name = "strftime", 1, ARGS_MOST, PURE_IN_RUN, f_strftime, .drifts_from = DRIFTS_BY_MODIFIER},
    {.name = "time", 0, ARGS_MOST, PURE_IN_RUN, f_time, .drifts_from = DRIFTS_BY_MODIFIER},
    {.name = "timediff", 2, 2, PURE_IN_RUN, f_timediff},
    {.name = "unixepoch", 0, ARGS_MOST, PURE_IN_RUN, f_unixepoch,
     .drifts_from = DRIFTS_BY_MODIFIER},
    {.name = NULL},
};
