/* SPDX-License-Identifier: Apache-2.0 */
/* strict.c */
#include "sql-lite-frontend/schema/strict.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <sdb/id.h>

#include "engine/base/ascii.h"
#include "engine/base/decimal.h"
#include "engine/base/status.h"
#include "engine/text/calendar.h"
#include "sql-lite-frontend/parse/token.h"

enum { DATE_SIZE = 10, MINUTE_SIZE = 16, SECOND_SIZE = 19, TIMESTAMP_MOST = 29 };
enum { PRECISION_MOST = 100 }; /* digits of a DECIMAL(p, s) */

static sdb_status take_boolean(struct strict type, struct arena *arena, struct value *v)
{
    (void)type;
    (void)arena;
    return v->i == 0 || v->i == 1 ? SDB_OK : SDB_END;
}

/* Is the text written like the pattern, in which 0 is any digit? */
static bool is_like(const uint8_t *text, const char *pattern)
{
    for (; *pattern; pattern++, text++)
        if (*pattern == '0' ? *text < '0' || *text > '9' : *text != (uint8_t)*pattern) return false;
    return true;
}

static int two_digits(const uint8_t *text)
{
    return 10 * (text[0] - '0') + text[1] - '0';
}

static bool is_date(const uint8_t *text)
{
    static const uint8_t days[] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int year, month, day;

    if (!is_like(text, "0000-00-00")) return false;
    year = 100 * two_digits(text) + two_digits(text + 2);
    month = two_digits(text + 5);
    day = two_digits(text + 8);
    if (month < 1 || month > 12 || day < 1 || day > days[month - 1]) return false;
    return month != 2 || day < 29 || (year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
}

static sdb_status take_date(struct strict type, struct arena *arena, struct value *v)
{
    (void)type;
    (void)arena;
    return v->size == DATE_SIZE && is_date(v->data) ? SDB_OK : SDB_END;
}

int32_t sdb__strict_days(const uint8_t *text)
{
    return (int32_t)days_of(100 * two_digits(text) + two_digits(text + 2), two_digits(text + 5),
                            two_digits(text + 8));
}

int32_t sdb__strict_seconds(const uint8_t *text)
{
    return 3600 * two_digits(text + 11) + 60 * two_digits(text + 14) + two_digits(text + 17);
}

static bool is_minute(const uint8_t *text)
{
    return is_like(text, "00:00") && two_digits(text) < 24 && two_digits(text + 3) < 60;
}

/* Takes Z, +02:00, +0200 or +02 off the end of a time. Returns its minutes before UTC. */
static int take_zone(const uint8_t *text, uint32_t *size)
{
    uint8_t zone[] = "00:00";
    uint32_t at = MINUTE_SIZE, rest;

    while (at < *size && text[at] != 'Z' && text[at] != '+' && text[at] != '-') at++;
    if (at >= *size) return 0;
    rest = *size - at - 1;
    if (text[at] == 'Z' ? rest != 0 : rest != 2 && rest != 4 && rest != 5) return 0;
    memcpy(zone, text + at + 1, rest == 4 ? 2 : rest);
    if (rest == 4) memcpy(zone + 3, text + at + 3, 2);
    if (!is_minute(zone)) return 0;
    *size = at;
    return (text[at] == '-' ? -1 : 1) * (60 * two_digits(zone) + two_digits(zone + 3));
}

/* Has a TIMESTAMP be so many minutes earlier. False: its year is none of four digits then. */
static bool move_back(char *text, int minutes)
{
    const uint8_t *own = (const uint8_t *)text;
    time_t at = (time_t)sdb__strict_days(own) * 86400 + sdb__strict_seconds(own) - 60 * minutes;
    char moved[64];
    struct tm t;

    if (!gmtime_r(&at, &t) || t.tm_year < -1900 || t.tm_year > 9999 - 1900) return false;
    (void)snprintf(moved, sizeof moved, "%04d-%02d-%02d %02d:%02d", t.tm_year + 1900, t.tm_mon + 1,
                   t.tm_mday, t.tm_hour, t.tm_min);
    memcpy(text, moved, MINUTE_SIZE);
    return true;
}

static sdb_status take_timestamp(struct strict type, struct arena *arena, struct value *v)
{
    const uint8_t *text = v->data;
    uint32_t size = v->size;
    const int zone = take_zone(text, &size);
    char *own;

    (void)type;
    if (size < DATE_SIZE || size > TIMESTAMP_MOST || !is_date(text)) return SDB_END;
    if (size > DATE_SIZE && (size < MINUTE_SIZE || !is_minute(text + 11) ||
                             (text[DATE_SIZE] != ' ' && text[DATE_SIZE] != 'T')))
        return SDB_END;
    if (size > MINUTE_SIZE &&
        (size < SECOND_SIZE || !is_like(text + MINUTE_SIZE, ":00") || two_digits(text + 17) > 59))
        return SDB_END;
    if (size > SECOND_SIZE && (size == SECOND_SIZE + 1 || text[SECOND_SIZE] != '.')) return SDB_END;
    for (uint32_t at = SECOND_SIZE + 1; at < size; at++)
        if (!is_like(text + at, "0")) return SDB_END;
    own = sdb__arena_alloc(arena, TIMESTAMP_MOST);
    if (!own) return SDB_NOMEM;
    memcpy(own + DATE_SIZE, " 00:00:00", SECOND_SIZE - DATE_SIZE);
    memcpy(own, text, size);
    own[DATE_SIZE] = ' ';
    if (zone && !move_back(own, zone)) return SDB_END;
    *v = value_text(own, size < SECOND_SIZE ? SECOND_SIZE : size);
    return SDB_OK;
}

static sdb_status take_uuid(struct strict type, struct arena *arena, struct value *v)
{
    char *text = sdb__arena_alloc(arena, SDB_UUID_TEXT);
    sdb_status status = SDB_OK;
    sdb_id id;

    (void)type;
    if (!text) return SDB_NOMEM;
    if (v->type == VALUE_BLOB && v->size != sizeof id.bytes) return SDB_END;
    if (v->type == VALUE_BLOB)
        memcpy(id.bytes, v->data, sizeof id.bytes);
    else
        ASIDE(status = sdb_uuid_parse((const char *)v->data, v->size, &id));
    if (status != SDB_OK) return SDB_END;
    sdb_uuid_text(&id, text);
    *v = value_text(text, SDB_UUID_TEXT - 1);
    return SDB_OK;
}

static sdb_status take_decimal(struct strict type, struct arena *arena, struct value *v)
{
    struct decimal d;
    char *text;

    if (!sdb__decimal_read(v->data, v->size, &d)) return SDB_END;
    if (type.precision) {
        for (; d.places > type.places; d.places--, d.count -= d.count > 0)
            if (d.count && d.digits[d.count - 1]) return SDB_END;
        for (; d.places < type.places; d.places++)
            if (d.count && d.count < DECIMAL_MOST) d.digits[d.count++] = 0;
        if (d.count > type.precision) return SDB_END;
    }
    text = sdb__arena_alloc(arena, DECIMAL_TEXT);
    if (!text) return SDB_NOMEM;
    *v = value_text(text, sdb__decimal_write(&d, text));
    return SDB_OK;
}

/* By enum strict_type. */
static const struct {
    const char *name;
    enum affinity affinity;
    uint8_t fits, fits_too; /* enum value_type */
    sdb_status (*take)(struct strict type, struct arena *arena, struct value *v);
} types[] = {
    {"", AFFINITY_NONE, 0, 0, NULL},
    {"INT", AFFINITY_INTEGER, VALUE_INT, VALUE_INT, NULL},
    {"INTEGER", AFFINITY_INTEGER, VALUE_INT, VALUE_INT, NULL},
    {"REAL", AFFINITY_REAL, VALUE_REAL, VALUE_REAL, NULL},
    {"TEXT", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, NULL},
    {"BLOB", AFFINITY_BLOB, VALUE_BLOB, VALUE_BLOB, NULL},
    {"ANY", AFFINITY_BLOB, 0, 0, NULL},
    {"BOOLEAN", AFFINITY_INTEGER, VALUE_INT, VALUE_INT, take_boolean},
    {"DATE", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, take_date},
    {"TIMESTAMP", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, take_timestamp},
    {"DECIMAL", AFFINITY_TEXT, VALUE_TEXT, VALUE_TEXT, take_decimal},
    {"UUID", AFFINITY_TEXT, VALUE_TEXT, VALUE_BLOB, take_uuid}};

/* (10, 2) or (10), behind DECIMAL. */
static bool read_digits(const char *text, struct strict *out)
{
    int precision, places = 0, end = 0, end_short = 0;

    if (sscanf(text, " ( %3d , %3d ) %n", &precision, &places, &end) < 2 &&
        sscanf(text, " ( %3d ) %n", &precision, &end_short) < 1)
        return false;
    end = end ? end : end_short;
    out->precision = (uint8_t)precision;
    out->places = (uint8_t)places;
    return end && !text[end] && precision >= 1 && precision <= PRECISION_MOST && places >= 0 &&
           places <= precision;
}

bool sdb__strict_find(const char *name, struct strict *out)
{
    size_t size = strcspn(name, " (");

    *out = (struct strict){0};
    for (uint8_t i = 1; i < sizeof types / sizeof *types; i++)
        if (strlen(types[i].name) == size && ascii_ncasecmp(name, types[i].name, size) == 0)
            out->type = i;
    if (size == 4 && ascii_ncasecmp(name, "JSON", size) == 0) out->type = STRICT_TEXT;
    if (!out->type || !name[size]) return out->type;
    return types[out->type].take == take_decimal && read_digits(name + size, out);
}

enum affinity sdb__strict_affinity(struct strict type)
{
    return types[type.type].affinity;
}

enum ordered_text sdb__strict_collation(struct strict type)
{
    return types[type.type].take == take_decimal ? ORDERED_DECIMAL : ORDERED_BYTES;
}

sdb_status sdb__strict_take(struct strict type, struct arena *arena, struct value *v)
{
    if (v->type == VALUE_NULL || !types[type.type].fits) return SDB_OK;
    if (v->type != types[type.type].fits && v->type != types[type.type].fits_too) return SDB_END;
    return types[type.type].take ? types[type.type].take(type, arena, v) : SDB_OK;
}
