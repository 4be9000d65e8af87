/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cron.c: parses cron expressions and finds their next occurrence.
 *
 * The search runs in local time, once for each period in which the zone's offset is constant. A
 * local time that a clock change skips or repeats takes the offset before the change. In Berlin,
 * "30 2 * * *" thus runs at 03:30 in March, and at the first 02:30 in October. An expression that
 * matches all 24 hours runs whenever the clock shows a matching time.
 */
#include "services/messaging/scheduler/store/cron.h"

#include <sdb/scheduler.h>

#include "engine/base/ascii.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

#define BLANKS " \t\r\n"
#define LAST_S ((int64_t)(SDB_JOB_TIME_MAX_MS / 1000))
#define BIT(n) (UINT64_C(1) << (n))

enum { DAY_S = 86400, LONGEST_CHANGE_S = 2 * TIME_ZONE_OFFSET_MAX_S };

/* ---- occurrences -------------------------------------------------------------------------- */

static bool matches(const struct cron *cron, enum cron_field field, int value)
{
    return (cron->values[field] & BIT(value)) != 0;
}

static bool matches_day(const struct cron *cron, struct civil_date date)
{
    const bool by_number = matches(cron, CRON_DAY, date.day) ||
                           (date.day == date.days_in_month && matches(cron, CRON_DAY, 0));
    const bool by_weekday =
        matches(cron, CRON_WEEKDAY, date.weekday) ||
        (cron->nth_weekdays & BIT((date.day + 6) / 7 * 7 + date.weekday)) ||
        (date.day + 7 > date.days_in_month && (cron->nth_weekdays & BIT(date.weekday)));

    return cron->matches_either_day ? by_number || by_weekday : by_number && by_weekday;
}

/* The first matching second of a day from `second` on, or DAY_S. */
static int first_in_day(const struct cron *cron, int second)
{
    while (second < DAY_S) {
        if (!matches(cron, CRON_HOUR, second / 3600))
            second += 3600 - second % 3600;
        else if (!matches(cron, CRON_MINUTE, second / 60 % 60))
            second += 60 - second % 60;
        else if (!matches(cron, CRON_SECOND, second % 60))
            second++;
        else
            break;
    }
    return second;
}

/* The first Unix time in [from_s, end_s) that matches at a fixed offset, or CRON_NEVER. */
static int64_t first_match(const struct cron *cron, int32_t offset_s, int64_t from_s, int64_t end_s)
{
    if (end_s > LAST_S) end_s = LAST_S + 1;
    while (from_s < end_s) {
        const int second = (int)(((from_s + offset_s) % DAY_S + DAY_S) % DAY_S);
        const struct civil_date date = sdb__civil_date((from_s + offset_s - second) / DAY_S);
        int next = DAY_S;

        if (!matches(cron, CRON_MONTH, date.month))
            next = (date.days_in_month - date.day + 1) * DAY_S;
        else if (matches_day(cron, date))
            next = first_in_day(cron, second);
        from_s += next - second;
        if (next < DAY_S) break;
    }
    return from_s < end_s ? from_s : CRON_NEVER;
}

int64_t sdb__cron_next(const struct cron *cron, const struct time_zone *zone, int64_t after_s)
{
    const bool is_hourly = cron->values[CRON_HOUR] == BIT(24) - 1;
    int64_t start_s = after_s - LONGEST_CHANGE_S, best_s = CRON_NEVER;
    int32_t before_s = sdb__time_zone_offset(zone, start_s, NULL);

    for (int64_t end_s; start_s <= LAST_S && start_s < best_s; start_s = end_s) {
        const int32_t offset_s = sdb__time_zone_offset(zone, start_s, &end_s);
        const int32_t jump_s = is_hourly ? 0 : offset_s - before_s;
        int64_t from_s = start_s > after_s ? start_s : after_s + 1;
        int64_t found_s = first_match(cron, before_s, from_s, start_s + jump_s); /* skipped times */

        if (found_s < best_s) best_s = found_s;
        if (from_s < start_s - jump_s && !MUTANT(cron_repeats_in_autumn)) from_s = start_s - jump_s;
        found_s = first_match(cron, offset_s, from_s, end_s);
        if (found_s < best_s) best_s = found_s;
        before_s = offset_s;
    }
    return best_s;
}

int64_t sdb__cron_local_to_unix(const struct time_zone *zone, int64_t local_s)
{
    int64_t end_s;
    int32_t offset_s = sdb__time_zone_offset(zone, local_s - TIME_ZONE_OFFSET_MAX_S, &end_s);

    while (local_s - offset_s >= end_s) {
        const int64_t change_s = end_s;
        const int32_t next_s = sdb__time_zone_offset(zone, change_s, &end_s);

        if (local_s - next_s < change_s) break;
        offset_s = next_s;
    }
    return local_s - offset_s;
}

/* ---- parsing ------------------------------------------------------------------------------ */

static const struct field_syntax {
    const char *title;
    int min, max;
    const char *names; /* three letters for each value from `min` */
} syntaxes[CRON_FIELDS] = {{"second", 0, 59, ""},
                           {"minute", 0, 59, ""},
                           {"hour", 0, 23, ""},
                           {"day of month", 1, 31, ""},
                           {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                           {"day of week", 0, 7, "sunmontuewedthufrisat"}};

static bool accept_char(const char **at, char lower)
{
    if (ascii_to_lower(**at) != lower) return false;
    ++*at;
    return true;
}

static sdb_status read_value(const char **at, const struct field_syntax *syntax, int *out)
{
    const char *start = *at;

    for (size_t i = 0; syntax->names[3 * i]; i++) {
        if (ascii_ncasecmp(*at, syntax->names + 3 * i, 3) != 0) continue;
        *at += 3;
        *out = syntax->min + (int)i;
        return SDB_OK;
    }
    for (*out = 0; ascii_is_digit(**at) && *out <= syntax->max; ++*at)
        *out = *out * 10 + (**at - '0');
    if (*at > start && *out >= syntax->min && *out <= syntax->max) return SDB_OK;
    return FAIL(SDB_INVALID, "the %s must be between %d and %d%s", syntax->title, syntax->min,
                syntax->max, *syntax->names ? ", or a three-letter name" : "");
}

static sdb_status read_item(const char **at, enum cron_field field, struct cron *cron)
{
    const struct field_syntax *syntax = &syntaxes[field];
    const bool is_weekday = field == CRON_WEEKDAY;
    int first = syntax->min, last = is_weekday ? 6 : syntax->max, step = 1, week = 0;
    const struct field_syntax steps = {"step", 1, last - first + 1, ""}, weeks = {"week", 1, 5, ""};

    if (field == CRON_DAY && accept_char(at, 'l')) {
        cron->values[field] |= BIT(0);
        return SDB_OK;
    }
    if (!accept_char(at, '*') && !((is_weekday || field == CRON_DAY) && accept_char(at, '?'))) {
        TRY(read_value(at, syntax, &first));
        if (is_weekday && accept_char(at, '#')) TRY(read_value(at, &weeks, &week));
        if (is_weekday && (week || accept_char(at, 'l'))) {
            cron->nth_weekdays |= BIT(7 * week + first % 7);
            return SDB_OK;
        }
        if (accept_char(at, '-'))
            TRY(read_value(at, syntax, &last));
        else if (**at != '/')
            last = first;
        if (is_weekday && first && !last) last = 7; /* sat-sun */
        if (last < first) return FAIL(SDB_INVALID, "a range must ascend; use a list of two ranges");
    }
    if (accept_char(at, '/')) TRY(read_value(at, &steps, &step));
    for (int value = first; value <= last; value += step)
        cron->values[field] |= BIT(is_weekday ? value % 7 : value);
    return SDB_OK;
}

static sdb_status read_field(const char *at, size_t size, enum cron_field field, struct cron *cron)
{
    const char *end = at + size;

    do {
        TRY(read_item(&at, field, cron));
    } while (accept_char(&at, ','));
    return at == end ? SDB_OK : FAIL(SDB_INVALID, "unexpected \"%.*s\"", (int)(end - at), at);
}

static const char *next_field(const char *at)
{
    at += strcspn(at, BLANKS);
    return at + strspn(at, BLANKS);
}

static const char *expand_macro(const char *text)
{
    static const char *const macros[][2] = {
        {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
        {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
        {"@hourly", "0 * * * *"}};
    const size_t size = strcspn(text, BLANKS);

    for (size_t i = 0; !*next_field(text) && i < sizeof macros / sizeof *macros; i++)
        if (strlen(macros[i][0]) == size && ascii_ncasecmp(text, macros[i][0], size) == 0)
            return macros[i][1];
    return text;
}

sdb_status sdb__cron_parse(const char *text, enum cron_day_rule rule, struct cron *out_cron)
{
    unsigned count = 0;

    if (strlen(text) > CRON_TEXT_MAX)
        return FAIL(SDB_INVALID, "a cron expression has at most %d bytes", CRON_TEXT_MAX);
    text = expand_macro(text + strspn(text, BLANKS));
    if (*text == '@')
        return FAIL(SDB_INVALID, "the cron macros are @hourly, @daily, @weekly, @monthly, @yearly");
    for (const char *at = text; *at; at = next_field(at)) count++;
    if (count != 5 && count != 6)
        return FAIL(SDB_INVALID, "a cron expression has 5 fields (minute, hour, day, month, day of "
                    "week), or 6 with seconds first; got %u", count);
    *out_cron = (struct cron){{count == 5 ? BIT(0) : 0}, .matches_either_day = true};
    for (unsigned field = CRON_FIELDS - count; *text; field++, text = next_field(text)) {
        const size_t size = strcspn(text, BLANKS);

        if ((field == CRON_DAY || field == CRON_WEEKDAY) && strchr("*?", *text) &&
            (size == 1 || rule == CRON_LEADING_STAR))
            out_cron->matches_either_day = false;
        if (read_field(text, size, field, out_cron) == SDB_OK) continue;
        (void)sdb__status_add(SDB_INVALID, "cron field \"%.*s\"", size < 64 ? (int)size : 64, text);
        return SDB_INVALID;
    }
    if (first_match(out_cron, 0, 0, LAST_S) == CRON_NEVER)
        return FAIL(SDB_INVALID, "the cron expression never matches: its months have no such day");
    return SDB_OK;
}

sdb_status sdb__cron_next_ms(const char *text, enum cron_day_rule rule, const char *time_zone,
                             uint64_t after_ms, uint64_t *out_ms)
{
    struct time_zone *zone;
    struct cron parsed;
    int64_t next_s;

    if (!time_zone || !*time_zone) time_zone = "UTC";
    if (after_ms > SDB_JOB_TIME_MAX_MS) after_ms = SDB_JOB_TIME_MAX_MS;
    TRY(sdb__cron_parse(text, rule, &parsed));
    TRY(sdb__time_zone_load(&sdb__mem_default, time_zone, &zone));
    next_s = sdb__cron_next(&parsed, zone, (int64_t)(after_ms / 1000));
    sdb__time_zone_free(zone);
    if (next_s == CRON_NEVER) return SDB_END;
    *out_ms = (uint64_t)next_s * 1000;
    return SDB_OK;
}

sdb_status sdb_cron_next(const char *cron, const char *time_zone, uint64_t after_ms,
                         uint64_t *out_ms)
{
    if (!cron || !out_ms) return FAIL(SDB_INVALID, "sdb_cron_next: an argument is NULL");
    return sdb__cron_next_ms(cron, CRON_LEADING_STAR, time_zone, after_ms, out_ms);
}
