/* SPDX-License-Identifier: Apache-2.0 */
/*
 * time_zone.c: the reader of TZif files.
 *
 * A file has a header and data with 32-bit times, the same again with 64-bit times, and a footer.
 * The data lists the transitions between offsets. The footer is a POSIX TZ string, such as
 * "CET-1CEST,M3.5.0,M10.5.0/3", which applies after the last transition.
 */
#include "engine/text/time_zone.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/text/builtin_zones.h"
#include "engine/text/calendar.h"

#ifndef SDB_ZONEINFO_DIR
#define SDB_ZONEINFO_DIR "/usr/share/zoneinfo"
#endif

#ifdef SDB_BUILTIN_ZONES
#define KNOWN_ZONE_NAMES "an IANA name such as Europe/Berlin, with its capitals"
#else
#define KNOWN_ZONE_NAMES                                                                           \
    "a name from the installed tzdata such as Europe/Berlin (former names may need the package "   \
    "tzdata-legacy)"
#endif

enum { FILE_MAX = 65536, HEADER_SIZE = 44, TYPE_SIZE = 6, HOUR_S = 3600, DAY_S = 86400 };

/* The start or end of daylight saving time in each year. */
struct yearly_rule {
    enum { WEEKDAY_OF_MONTH, DAY_WITHOUT_LEAP_DAY, DAY_FROM_ZERO } form;
    int month, week, day;
    int32_t time_s; /* local time before the change */
};

struct time_zone {
    const sdb_allocator *allocator;
    int32_t initial_s, standard_s, daylight_s;
    bool has_daylight;
    struct yearly_rule start, end;
    size_t count;
    struct transition {
        int64_t at_s;
        int32_t offset_s;
    } transitions[];
};

struct civil_date sdb__civil_date(int64_t days)
{
    const struct calendar_date d = calendar_date_of(days);

    return (struct civil_date){(int)d.year, d.month, d.day, (int)((days % 7 + 11) % 7),
                               (int)(days_of(d.year, d.month + 1, 1) - (days - d.day + 1))};
}

/* ---- offsets ------------------------------------------------------------------------------ */

static int64_t rule_local_s(const struct yearly_rule *rule, int year)
{
    int64_t days;

    if (rule->form == WEEKDAY_OF_MONTH) {
        const struct civil_date first = sdb__civil_date(days_of(year, rule->month, 1));
        const int day = 1 + (rule->day - first.weekday + 7) % 7 + 7 * (rule->week - 1);

        days = days_of(year, rule->month, day > first.days_in_month ? day - 7 : day);
    } else if (rule->form == DAY_FROM_ZERO) {
        days = days_of(year, 1, 1 + rule->day);
    } else {
        days = rule->day <= 59 ? days_of(year, 1, rule->day) : days_of(year, 3, rule->day - 59);
    }
    return days * DAY_S + rule->time_s;
}

static int32_t footer_offset(const struct time_zone *zone, int64_t unix_s, int64_t *until_s)
{
    const int year = sdb__civil_date(unix_s / DAY_S).year;
    struct transition latest = {INT64_MIN, zone->standard_s};

    /* A rule's time can move it into a neighbouring year. In a tie the later year wins. */
    for (int each = year - 2; each <= year + 2; each++) {
        const struct transition changes[] = {
            {rule_local_s(&zone->start, each) - zone->standard_s, zone->daylight_s},
            {rule_local_s(&zone->end, each) - zone->daylight_s, zone->standard_s}};

        for (size_t i = 0; i < 2; i++) {
            if (changes[i].at_s <= unix_s && changes[i].at_s >= latest.at_s) latest = changes[i];
            if (changes[i].at_s > unix_s && changes[i].at_s < *until_s) *until_s = changes[i].at_s;
        }
    }
    return latest.offset_s;
}

int32_t sdb__time_zone_offset(const struct time_zone *zone, int64_t unix_s, int64_t *out_until_s)
{
    size_t next = 0;
    int64_t unused;

    if (!out_until_s) out_until_s = &unused;
    for (size_t end = zone->count; next < end;) {
        const size_t middle = next + (end - next) / 2;

        if (zone->transitions[middle].at_s <= unix_s)
            next = middle + 1;
        else
            end = middle;
    }
    *out_until_s = next < zone->count ? zone->transitions[next].at_s : INT64_MAX;
    if (next == zone->count && zone->has_daylight) return footer_offset(zone, unix_s, out_until_s);
    return next ? zone->transitions[next - 1].offset_s : zone->initial_s;
}

int64_t sdb__time_zone_to_utc(const struct time_zone *zone, int64_t local_s)
{
    int64_t from = local_s - TIME_ZONE_OFFSET_MAX_S, until, result = local_s;

    for (; from <= local_s + TIME_ZONE_OFFSET_MAX_S; from = until) {
        const int64_t instant = local_s - sdb__time_zone_offset(zone, from, &until);

        if (instant >= from) result = instant;
    }
    return result;
}

int64_t sdb__time_zone_reaches(const struct time_zone *zone, int64_t local_s)
{
    for (int64_t from = local_s - TIME_ZONE_OFFSET_MAX_S, until;; from = until) {
        const int64_t instant = local_s - sdb__time_zone_offset(zone, from, &until);

        if (instant < until) return instant > from ? instant : from;
    }
}

/* ---- the footer, whose final newline stops each of these readers -------------------------- */

static bool accept_char(const char **at, char c)
{
    if (**at != c) return false;
    ++*at;
    return true;
}

static bool read_number(const char **at, int min, int max, int *out)
{
    const char *start = *at;

    for (*out = 0; ascii_is_digit(**at) && *out <= max; ++*at) *out = *out * 10 + (**at - '0');
    return *at > start && *out >= min && *out <= max;
}

/* Reads [+-]hh[:mm[:ss]], multiplied by `sign`. */
static bool read_time(const char **at, int max_hours, int sign, int32_t *out_s)
{
    int hours, minutes = 0, seconds = 0;

    if (!accept_char(at, '+') && accept_char(at, '-')) sign = -sign;
    if (!read_number(at, 0, max_hours, &hours)) return false;
    if (accept_char(at, ':') && !read_number(at, 0, 59, &minutes)) return false;
    if (accept_char(at, ':') && !read_number(at, 0, 59, &seconds)) return false;
    *out_s = sign * (hours * HOUR_S + minutes * 60 + seconds);
    return true;
}

static bool skip_abbreviation(const char **at)
{
    const char *start = *at;

    if (accept_char(at, '<')) {
        while (ascii_is_alnum(**at) || **at == '+' || **at == '-') ++*at;
        return accept_char(at, '>');
    }
    while (ascii_is_alpha(**at)) ++*at;
    return *at > start;
}

static bool read_rule(const char **at, struct yearly_rule *rule)
{
    if (!accept_char(at, ',')) return false;
    if (accept_char(at, 'M')) {
        if (!read_number(at, 1, 12, &rule->month) || !accept_char(at, '.') ||
            !read_number(at, 1, 5, &rule->week) || !accept_char(at, '.') ||
            !read_number(at, 0, 6, &rule->day))
            return false;
    } else {
        rule->form = accept_char(at, 'J') ? DAY_WITHOUT_LEAP_DAY : DAY_FROM_ZERO;
        if (!read_number(at, rule->form == DAY_FROM_ZERO ? 0 : 1, 365, &rule->day)) return false;
    }
    rule->time_s = 2 * HOUR_S;
    return !accept_char(at, '/') || read_time(at, 167, 1, &rule->time_s);
}

static bool read_footer(const char *at, size_t size, struct time_zone *zone)
{
    if (size < 2 || !accept_char(&at, '\n') || !memchr(at, '\n', size - 1)) return false;
    if (*at == '\n') return true;
    /* POSIX counts offsets westward. */
    if (!skip_abbreviation(&at) || !read_time(&at, 24, -1, &zone->standard_s)) return false;
    if (*at == '\n') return true;
    zone->has_daylight = true;
    zone->daylight_s = zone->standard_s + HOUR_S;
    return skip_abbreviation(&at) && (*at == ',' || read_time(&at, 24, -1, &zone->daylight_s)) &&
           read_rule(&at, &zone->start) && read_rule(&at, &zone->end) && *at == '\n';
}

/* ---- the file ----------------------------------------------------------------------------- */

struct data_block {
    const uint8_t *times, *end;
    size_t leap_count, time_count, type_count;
};

static uint64_t get_big_u32(const uint8_t *at)
{
    return __builtin_bswap32(get_u32(at));
}

static bool read_block(const uint8_t *at, const uint8_t *end, uint64_t time_size,
                       struct data_block *out)
{
    uint64_t size;

    if (end - at < HEADER_SIZE || memcmp(at, "TZif", 4) != 0 || at[4] < '2') return false;
    *out = (struct data_block){at + HEADER_SIZE, NULL, get_big_u32(at + 28), get_big_u32(at + 32),
                               get_big_u32(at + 36)};
    size = get_big_u32(at + 20) + get_big_u32(at + 24) + out->leap_count * (time_size + 4) +
           out->time_count * (time_size + 1) + (uint64_t)out->type_count * TYPE_SIZE +
           get_big_u32(at + 40);
    if (size > (uint64_t)(end - out->times)) return false;
    out->end = out->times + size;
    return true;
}

static bool read_offset(const struct data_block *block, size_t type, int32_t *out_s)
{
    if (type >= block->type_count) return false;
    *out_s = (int32_t)get_big_u32(block->times + 9 * block->time_count + TYPE_SIZE * type);
    return *out_s >= -TIME_ZONE_OFFSET_MAX_S && *out_s <= TIME_ZONE_OFFSET_MAX_S;
}

static bool read_transitions(const struct data_block *block, struct time_zone *zone)
{
    for (size_t i = 0; i < zone->count; i++) {
        struct transition *each = &zone->transitions[i];

        each->at_s = (int64_t)__builtin_bswap64(get_u64(block->times + 8 * i));
        if (i && each->at_s <= each[-1].at_s) return false;
        if (!read_offset(block, block->times[8 * zone->count + i], &each->offset_s)) return false;
    }
    return read_offset(block, 0, &zone->initial_s);
}

static sdb_status new_zone(const sdb_allocator *allocator, size_t count, struct time_zone **out)
{
    *out = sdb__mem_zalloc(allocator, 1, sizeof **out + count * sizeof(struct transition));
    if (!*out) return SDB_NOMEM;
    (*out)->allocator = allocator;
    (*out)->count = count;
    return SDB_OK;
}

sdb_status sdb__time_zone_parse(const sdb_allocator *allocator, const void *data, size_t size,
                                struct time_zone **out_zone)
{
    const uint8_t *end = (const uint8_t *)data + size;
    struct data_block block;
    struct time_zone *zone;

    if (!read_block(data, end, 4, &block) || !read_block(block.end, end, 8, &block))
        return FAIL(SDB_INVALID, "not a complete TZif file of version 2 or later");
    if (block.leap_count) return FAIL(SDB_INVALID, "zones with leap seconds are not supported");
    TRY(new_zone(allocator, block.time_count, &zone));
    if (!read_transitions(&block, zone) ||
        !read_footer((const char *)block.end, (size_t)(end - block.end), zone)) {
        sdb__time_zone_free(zone);
        return FAIL(SDB_INVALID, "the TZif file is damaged");
    }
    *out_zone = zone;
    return SDB_OK;
}

/* Without dots a name stays in the directory. The capital excludes "localtime" and its like. */
static bool is_zone_name(const char *name)
{
    for (size_t i = 0; name[i]; i++)
        if (i == TIME_ZONE_NAME_MAX || !(ascii_is_alnum(name[i]) || strchr("/_+-", name[i])))
            return false;
    return ascii_is_upper(*name);
}

/* Returns 0 or an errno value. */
static int read_zone_file(const char *name, uint8_t *data, size_t *size)
{
    char path[sizeof SDB_ZONEINFO_DIR + 1 + TIME_ZONE_NAME_MAX];
    int fd, error = 0;

    if (!is_zone_name(name)) return ENOENT;
    (void)snprintf(path, sizeof path, SDB_ZONEINFO_DIR "/%s", name);
    fd = open(path, O_RDONLY | O_CLOEXEC);
#ifdef SDB_BUILTIN_ZONES
    if (fd < 0 && errno == ENOENT) return sdb__builtin_zone_read(name, data, FILE_MAX, size);
#endif
    if (fd < 0) return errno;
    for (ssize_t count; !error && (count = read(fd, data + *size, FILE_MAX - *size)) != 0;) {
        if (count > 0)
            *size += (size_t)count;
        else if (errno != EINTR)
            error = errno;
    }
    (void)close(fd);
    return error;
}

sdb_status sdb__time_zone_load(const sdb_allocator *allocator, const char *name,
                               struct time_zone **out_zone)
{
    sdb_status status;
    size_t size = 0;
    uint8_t *data;
    int error;

    if (strcmp(name, "UTC") == 0) return new_zone(allocator, 0, out_zone);
    data = sdb__mem_alloc(allocator, FILE_MAX);
    if (!data) return SDB_NOMEM;
    error = read_zone_file(name, data, &size);
    status = error ? SDB_IO : sdb__time_zone_parse(allocator, data, size, out_zone);
    sdb__mem_free(allocator, data);
    if (error == ENOENT || error == ENOTDIR || error == EISDIR)
        return FAIL(SDB_INVALID, "unknown time zone \"%.64s\"; use UTC, or " KNOWN_ZONE_NAMES,
                    name);
    if (error) return FAIL(SDB_IO, "cannot read the time zone %s (errno %d)", name, error);
    return status == SDB_INVALID ? sdb__status_add(status, "time zone %s", name) : status;
}

void sdb__time_zone_free(struct time_zone *zone)
{
    if (zone) sdb__mem_free(zone->allocator, zone);
}
